//! URLs as logs, messages and listings show them. Providers put account identifiers anywhere into a path or a query, so
//! both are hidden, except for the parts that are known to be harmless.

use super::secret_url::{HIDDEN, HIDDEN_IN_RECORDS, SEAL_MARK, urls, without_credentials};

/// Publishers of lists whose paths grant no access.
const PUBLIC_HOSTS: [&str; 2] = ["raw.githubusercontent.com", "adguardteam.github.io"];
/// Path segments that many servers share. RFC 8484 §3 has the first.
const USUAL_SEGMENTS: [&str; 2] = ["dns-query", "hosts"];
/// The extensions of the file names of lists.
const EXTENSIONS: [&str; 8] = ["txt", "hosts", "list", "rpz", "zone", "conf", "json", "gz"];
/// The punctuation of a sentence around a URL.
const PUNCTUATION: [char; 7] = [':', ',', ';', '.', ')', ']', '\''];

/// A URL, encrypted or not, as users may see it.
pub fn shown_url(text: &str) -> String {
    match text.split_once(SEAL_MARK) {
        None => without_secrets(text),
        Some((shown, _)) => without_secrets(&shown.replace(HIDDEN_IN_RECORDS, HIDDEN)),
    }
}

/// The text with `…` for each part of its URLs that can be a secret.
pub fn without_secrets(text: &str) -> String {
    let text = without_credentials(text);
    let (mut shown, mut from) = (String::new(), 0);
    for (start, url) in urls(&text) {
        // A URL within a parameter is hidden with it.
        if start >= from {
            let url = url.trim_end_matches(PUNCTUATION);
            shown.push_str(&text[from..start]);
            shown.push_str(&redacted(url));
            from = start + url.len();
        }
    }
    shown + &text[from..]
}

/// Redacts a URL without its scheme. The connection shows the host anyway, and the server never gets the fragment.
fn redacted(url: &str) -> String {
    let (request, fragment) = split_before(url, '#');
    let (location, query) = split_before(request, '?');
    let (host, path) = split_before(location, '/');
    let path = if PUBLIC_HOSTS.contains(&host) { path.to_owned() } else { redacted_path(path) };
    let query = query
        .strip_prefix('?')
        .map_or_default(|query| format!("?{}", Vec::from_iter(query.split('&').map(redacted_parameter)).join("&")));
    format!("{host}{path}{query}{fragment}")
}

fn split_before(text: &str, mark: char) -> (&str, &str) {
    text.split_at(text.find(mark).unwrap_or(text.len()))
}

fn redacted_path(path: &str) -> String {
    let is_file =
        |name: &str| name.rsplit_once('.').is_some_and(|(stem, end)| is_words(stem) && EXTENSIONS.contains(&end));
    let is_harmless = |segment: &str| segment.is_empty() || USUAL_SEGMENTS.contains(&segment) || is_file(segment);
    let mut segments =
        Vec::from_iter(path.split('/').map(|segment| if is_harmless(segment) { segment } else { HIDDEN }));
    segments.dedup_by(|one, other| *one == HIDDEN && *other == HIDDEN);
    segments.join("/")
}

fn redacted_parameter(parameter: &str) -> String {
    match parameter.split_once('=') {
        // Base64 ends in `=` too.
        Some((name, value)) if is_words(name) && value.contains(|it| it != '=') => format!("{name}={HIDDEN}"),
        _ if parameter.is_empty() => String::new(),
        _ => HIDDEN.to_owned(),
    }
}

/// Whether a name has only lower-case words. Generated identifiers have digits or capitals.
fn is_words(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_lowercase() || b"-_.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_parameters_are_hidden_whatever_their_form() {
        for (url, shown) in [
            ("https://dns.example:443/abcdef", "https://dns.example:443/…"),
            ("https://192.0.2.1/q7Zk2m9X/laptop?token=Hs8#dns.example", "https://192.0.2.1/…?token=…#dns.example"),
            ("https://dns.example/dns-query/ann", "https://dns.example/dns-query/…"),
            ("https://ann:secret@lists.example/u/ann/ads.txt", "https://ann:…@lists.example/…/ads.txt"),
            ("https://lists.example/4711.txt", "https://lists.example/…"),
            ("https://lists.example/?id=7&q7Zk&abcd==", "https://lists.example/?id=…&…&…"),
            ("https://a.example/?url=https://b.example/ann", "https://a.example/?url=…"),
            ("https://raw.githubusercontent.com/a/b/c?t=1", "https://raw.githubusercontent.com/a/b/c?t=…"),
            (
                "[\"https://a.example/ü\", \"https://b.example/y\"]",
                "[\"https://a.example/…\", \"https://b.example/…\"]",
            ),
            ("from https://a.example/x: 7 rules", "from https://a.example/…: 7 rules"),
        ] {
            assert_eq!(without_secrets(url), shown);
            assert_eq!(without_secrets(shown), shown, "it can be done again");
        }
    }

    #[test]
    fn harmless_urls_stay() {
        for text in [
            "://",
            "tls://192.0.2.1:853#dns.example.net",
            "https://[2001:db8::1]",
            "https://[2001:db8::1]:443/dns-query",
            "https://lists.example/ads.txt, and https://lists.example/hosts.",
            "file://ns1/srv/4711/list.txt",
        ] {
            assert_eq!(without_secrets(text), text);
        }
    }
}
