//! Recognises passwords and tokens in URLs. A URL with one is stored encrypted.
//!
//! The names and hashes of stored rows derive from [`without_credentials`], so its result must not change. Texts for users
//! go through `redacted_url`, which also hides secrets of unknown forms.

use std::ops::Range;

/// The placeholder for a secret.
pub const HIDDEN: &str = "…";
/// The placeholder in records, where non-ASCII characters would be escaped as numbers.
pub(crate) const HIDDEN_IN_RECORDS: &str = "...";
/// Words in the names of parameters that have a secret, in lower case and without punctuation.
const SECRET_WORDS: [&str; 8] =
    ["token", "secret", "password", "passwd", "passphrase", "apikey", "signature", "credential"];
/// The suffixes of such names. Elsewhere in a name they mean something else.
const SECRET_ENDS: [&str; 10] = ["key", "auth", "authorization", "sig", "pass", "pwd", "pw", "session", "sid", "jwt"];
/// Dummy passwords that services use when the user name is a token.
const NO_PASSWORDS: [&str; 2] = ["", "x-oauth-basic"];
/// The minimum length of a random string, and how often it must alternate between letters and digits.
const RANDOM_LENGTH: usize = 16;
const RANDOM_TURNS: usize = 4;

/// The prefix of an encrypted URL. No URL has a space.
pub const SEAL_MARK: &str = " sealed:";

/// Whether the text has an encrypted URL.
pub fn is_sealed_url(text: &str) -> bool {
    text.contains(SEAL_MARK)
}

/// The text with `…` for each password and each token in its URLs: before the host, in parameters, and, as far as they
/// can be distinguished from names, in paths.
pub fn without_credentials(text: &str) -> String {
    let mut shown = String::new();
    let mut from = 0;
    for secret in secrets(text) {
        // A URL within a parameter can be a part of a secret.
        if secret.start >= from {
            shown.push_str(&text[from..secret.start]);
            shown.push_str(HIDDEN);
        }
        from = from.max(secret.end);
    }
    shown + &text[from..]
}

/// The remote URLs in a text without their schemes, each with its position.
pub(super) fn urls(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices("://").filter(|(at, _)| !text[..*at].ends_with("file")).map(|(at, mark)| {
        let start = at + mark.len();
        (start, text[start..].split(|c: char| c.is_whitespace() || "\"<>`".contains(c)).next().unwrap_or_default())
    })
}

/// The ranges of all secrets, in order.
fn secrets(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    for (start, url) in urls(text) {
        let host = userinfo(url).map_or(0, |(length, secret)| {
            found.push(start + secret.start..start + secret.end);
            length
        });
        let query = url[host..].find(['?', '#']).map_or(url.len(), |at| host + at);
        let parts = |from: usize, to: usize, marks: &'static [char]| {
            url[from..to].split(marks).scan(from, |next, part| {
                let place = *next;
                *next += part.len() + 1;
                Some((place, part))
            })
        };
        let mut is_named = false;
        for (place, part) in parts(host, query, &['/', ';']).chain(parts(query, url.len(), &['?', '#', '&', ';'])) {
            let value = part.find('=').map_or(0, |equals| equals + 1);
            let has_secret = is_named || value > 0 && is_secret_name(&part[..value]) || is_random(&part[value..]);
            // The name of the host is no secret: the connection shows it too.
            if place > host && has_secret && value < part.len() && !is_hidden(&part[value..]) {
                found.push(start + place + value..start + place + part.len());
            }
            // `/token/0a1b2c/list.txt`
            is_named = place > host && value == 0 && !has_secret && ends_with_secret_word(part);
        }
    }
    found.sort_by_key(|secret| (secret.start, secret.end));
    found
}

/// The length of the part before the host, and the range of the secret in it.
fn userinfo(url: &str) -> Option<(usize, Range<usize>)> {
    let authority = url.split(['/', '?', '#']).next().unwrap_or_default();
    let is_port = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    // A password with a slash should have it escaped. Users forget that.
    let is_cut = !authority.starts_with('[') && authority.split_once(':').is_some_and(|(_, port)| !is_port(port));
    let end = authority.rfind('@').or_else(|| url.find('@').filter(|_| is_cut))?;
    let secret = match url[..end].split_once(':') {
        Some((user, password)) if !NO_PASSWORDS.contains(&password) && !is_random(user) => user.len() + 1..end,
        _ => 0..end,
    };
    (!secret.is_empty() && !is_hidden(&url[secret.clone()])).then_some((end + 1, secret))
}

fn is_hidden(text: &str) -> bool {
    text == HIDDEN || text == HIDDEN_IN_RECORDS
}

fn is_secret_name(name: &str) -> bool {
    ends_with_secret_word(name) || SECRET_WORDS.iter().any(|word| in_short(name).contains(word))
}

fn ends_with_secret_word(name: &str) -> bool {
    let name = in_short(name);
    SECRET_WORDS.iter().chain(&SECRET_ENDS).any(|word| name.ends_with(word))
}

fn in_short(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_lowercase()
}

/// Whether a string is probably random: long, with alternating letters and digits. Hashes, UUIDs and tokens are. So is
/// an escaped URL with a password.
fn is_random(text: &str) -> bool {
    if text.contains("%40") && text.to_ascii_lowercase().contains("%3a%2f%2f") {
        return true;
    }
    let kinds: Vec<bool> = text.bytes().filter(u8::is_ascii_alphanumeric).map(|byte| byte.is_ascii_digit()).collect();
    let turns = kinds.array_windows().filter(|[a, b]| a != b).count();
    kinds.len() >= RANDOM_LENGTH && turns >= RANDOM_TURNS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_tokens_in_urls_are_not_shown() {
        for (url, shown) in [
            ("http://ann:secret@lists.example/a.txt", "http://ann:…@lists.example/a.txt"),
            ("https://ann:a:b@c@lists.example/", "https://ann:…@lists.example/"),
            ("https://ann:a/b?c#d@lists.example/", "https://ann:…@lists.example/"),
            ("https://ann:p%40ss@[2001:db8::1]:8443/", "https://ann:…@[2001:db8::1]:8443/"),
            ("https://sometoken@lists.example/", "https://…@lists.example/"),
            ("https://sometoken:@lists.example/", "https://…@lists.example/"),
            ("https://sometoken:x-oauth-basic@lists.example/", "https://…@lists.example/"),
            ("https://lists.example/?id=7&Token=abc&x=1", "https://lists.example/?id=7&Token=…&x=1"),
            ("https://lists.example/?api_key=a=b#key=c", "https://lists.example/?api_key=…#key=…"),
            ("https://lists.example/?access_key_id=a&X-Sig=b", "https://lists.example/?access_key_id=a&X-Sig=…"),
            ("https://lists.example/?X-Amz-Credential=a/b/c", "https://lists.example/?X-Amz-Credential=…"),
            ("https://a.example/?url=https%3a%2F%2Fann%3Ax%40b.example", "https://a.example/?url=…"),
            ("https://lists.example/?password=", "https://lists.example/?password="),
            ("https://lists.example/token/abc/list.txt", "https://lists.example/token/…/list.txt"),
            ("https://lists.example/f81d4fae-7dec-11d0-a765-00a0c91e6bf6/a", "https://lists.example/…/a"),
            ("https://lists.example/9e107d9d372bb6826bd81d3542a419d6.txt", "https://lists.example/…"),
            ("https://lists.example/?9e107d9d372bb6826bd81d3542a419d6", "https://lists.example/?…"),
            ("https://a.example/?url=https://ann:secret@b.example/", "https://a.example/?url=https://ann:…@b.example/"),
        ] {
            assert_eq!(without_credentials(url), shown);
            assert_eq!(without_credentials(shown), shown, "it can be done again");
        }
    }

    #[test]
    fn the_rest_of_a_text_stays() {
        for text in [
            "",
            "no URL: ann:secret@example",
            "https://lists.example/hosts.txt",
            "https://ann:...@lists.example/?token=...",
            "https://192.0.2.1:8443/q?x=1#dns.example.net",
            "https://[2001:db8::1]/?q=ann@example.net",
            "https://lists.example/password-list/master/alternates/fakenews-gambling/hosts-2026-01-01.txt?hostformat=hosts&mimetype=plaintext",
            "https://lists.example/filters/filter_15_DnsFilter/filter.txt",
            "file://ns1/srv/9e107d9d372bb6826bd81d3542a419d6/list.txt",
            "://",
        ] {
            assert_eq!(without_credentials(text), text);
        }
        let two = "from \"https://a:b@a.example/\" to https://c:d@ü.example/?key=ü: 7 rules";
        assert_eq!(without_credentials(two), "from \"https://a:…@a.example/\" to https://c:…@ü.example/?key=… 7 rules");
    }
}
