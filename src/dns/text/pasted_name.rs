//! Extracts domain names from pasted input: URLs, email addresses, hosts file lines and Adblock-style rules.

use std::net::IpAddr;

use crate::zone::{Name, NameError};

/// Why a text is not a name to query.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum QueryNameError {
    /// It is an IP address.
    #[error("{text} is an address; its name is the PTR record of {name}")]
    Address {
        /// The address.
        text: String,
        /// Its reverse name.
        name: Name,
    },
    /// It is a wildcard or a regular expression.
    #[error("{0} stands for many names; ask about one of them")]
    Pattern(String),
    /// It contains no name.
    #[error("a name is like www.example.net")]
    Empty,
    /// It is not a domain name.
    #[error("{name:?} is no name: {error}")]
    Invalid {
        /// The text.
        name: String,
        /// The cause.
        error: NameError,
    },
}

/// The name in a pasted text. A text that is only a name is returned as it is.
pub fn name_within(text: &str) -> &str {
    let name = text.split_once("://").map_or(text, |(_, rest)| rest);
    // A line of a hosts file has an address before the name.
    let mut words = name.split_ascii_whitespace().skip_while(|word| word.parse::<IpAddr>().is_ok());
    let name = words.next().unwrap_or_default().trim_start_matches(['@', '|', '<', '"']);
    let name = name.split(['/', '?']).next().unwrap_or_default().rsplit('@').next().unwrap_or_default();
    name.split(['^', ':', ',', '$', '<', '>', '"', '#']).next().unwrap_or_default()
}

/// The regular expression in a text, between slashes or, as Pi-hole has it, without them.
pub fn expression_within(text: &str) -> Option<&str> {
    if let Some(expression) = text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
        return Some(expression);
    }
    // Ad blockers write `||ads.example^`, and URLs can contain anything.
    let is_rule = text.starts_with(['|', '@']) || text.contains("://") || text.contains(char::is_whitespace);
    let is_expression = text.starts_with('^') || text.ends_with('$') || text.contains(['(', '[', '{', '+', '|']);
    (is_expression && !is_rule).then_some(text)
}

/// Parses the name that a user wants to look up.
pub fn asked_name(text: &str) -> Result<Name, QueryNameError> {
    let text = text.trim();
    if let Ok(address) = text.parse::<IpAddr>() {
        let name = crate::net::reverse_zones(address.into()).pop().expect("an address has a name");
        return Err(QueryNameError::Address { text: text.to_owned(), name });
    }
    // Names can have escaped letters, and those of classless reverse zones have slashes (RFC 2317).
    let is_name = text.contains('\\') || text.trim_end_matches('.').ends_with(".arpa");
    let name = if is_name { text } else { name_within(text) };
    // `*.example.net` is a name too, and patterns have their wildcards elsewhere.
    if expression_within(text).is_some() || name.trim_start_matches("*.").contains('*') {
        return Err(QueryNameError::Pattern(text.to_owned()));
    }
    if name.is_empty() {
        return Err(QueryNameError::Empty);
    }
    name.parse().map_err(|error| QueryNameError::Invalid { name: name.to_owned(), error })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_are_about_the_name_in_what_was_pasted() {
        let asked = |text: &str| asked_name(text).map(|name| name.to_string());
        for text in [
            "www.example.net",
            "https://www.example.net/x*?y=a@b.example",
            "https://ann@www.example.net:8443/",
            "||www.example.net^$third-party",
            "0.0.0.0 www.example.net # ads",
            "ann@www.example.net",
            "www.example.net/",
            " www.example.net. ",
        ] {
            assert_eq!(asked(text), Ok("www.example.net.".to_owned()), "{text}");
        }
        for name in [".", "*.example.net.", "_25._tcp.mx.example.", r"ann\.lee.example.", "0/25.2.0.192.in-addr.arpa."]
        {
            assert_eq!(asked(name).as_deref(), Ok(name));
        }
        assert_eq!(asked("http://b\u{fc}cher.example/"), Ok("xn--bcher-kva.example.".to_owned()));
    }

    #[test]
    fn what_is_no_name_is_refused_with_the_way_out() {
        let advice = |text: &str| asked_name(text).expect_err(text).to_string();
        assert!(advice("192.0.2.1").contains("PTR record of 1.2.0.192.in-addr.arpa."));
        assert!(advice("2001:db8::1").contains("8.b.d.0.1.0.0.2.ip6.arpa."));
        for text in [r"(\.|^)ads\.example$", "/^ads[0-9]+/", "ads-*.example.net", "^ad([sxv]?[0-9]*)[_.-]"] {
            assert!(advice(text).contains("many names"), "{text}");
        }
        for text in ["", "https://", "a..b"] {
            assert!(asked_name(text).is_err(), "{text}");
        }
    }
}
