//! The set of names that one rule blocks or allows, and its syntax.

use std::fmt;
use std::net::IpAddr;

use grapevine_dns::text::{expression_within, name_within};
use grapevine_dns::zone::{Name, NameError};
use ipnet::IpNet;

use super::expressions::{ExpressionError, check_expression, expression_of};

/// A set of names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Subject {
    /// This name and its subdomains. The name `*` stands for all names.
    Domain(Name),
    /// All names that match a regular expression.
    Matching(String),
}

/// Why a text is neither a name nor a regular expression that can be blocked.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum SubjectError {
    /// It has Pi-hole's options.
    #[error("an expression has no options such as ;{options}; write {rule}")]
    Options {
        /// The expression without them.
        rule: String,
        /// The options.
        options: String,
    },
    /// It is a wildcard below this name.
    #[error("write {0}; its subdomains are included")]
    Wildcard(String),
    /// Its wildcards are misplaced, or cover a top-level domain.
    #[error("a name with wildcards is like ads-*.example.net, and no whole top-level domain")]
    Pattern,
    /// It is an IP address or a network.
    #[error("names are blocked, and not addresses")]
    Address,
    /// It has characters that host names do not have.
    #[error("a name has letters, digits, hyphens and dots, such as ads.example.net")]
    Characters,
    /// It contains no name.
    #[error("a name is like ads.example.net")]
    Empty,
    /// It contains this name, for example in a URL.
    #[error("write {0}")]
    NotBare(String),
    /// It is this single label.
    #[error("a name has a dot, such as {0}.com; write {0}. for the whole top-level domain")]
    SingleLabel(String),
    /// It is not a domain name.
    #[error(transparent)]
    Name(#[from] NameError),
    /// The regular expression is refused.
    #[error(transparent)]
    Expression(#[from] ExpressionError),
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Domain(name) => write!(f, "{}", name.to_string().trim_end_matches('.')),
            Subject::Matching(expression) => write!(f, "/{expression}/"),
        }
    }
}

impl Subject {
    /// The name of the rule for all names, in wire form.
    pub(super) const ALL: &[u8] = b"\x01*\0";

    /// Whether the subject stands for all names. As a block rule, it yields to every allow rule and allowlist of its clients.
    pub fn is_all(&self) -> bool {
        matches!(self, Subject::Domain(name) if name.as_wire() == Subject::ALL)
    }

    /// A string that parses to the same names.
    pub fn to_text(&self) -> String {
        match self {
            // A top-level domain needs its dot.
            Subject::Domain(name) if name.label_count() < 2 && !self.is_all() => name.to_string(),
            _ => self.to_string(),
        }
    }

    /// Parses a name, a wildcard pattern, or a regular expression. An error explains the syntax.
    pub fn read(text: &str) -> Result<Subject, SubjectError> {
        if text == "*" {
            return Ok(Subject::Domain(Name::from_valid_wire(Subject::ALL)));
        }
        // Only an expression has a backslash before its dots.
        let expression = expression_within(text).or_else(|| text.contains('\\').then_some(text));
        let expression = match (expression, text.strip_prefix("*.")) {
            (Some(expression), _) => match expression.split_once(';') {
                Some((rule, options)) => {
                    return Err(SubjectError::Options { rule: rule.to_owned(), options: options.to_owned() });
                }
                None => expression.to_owned(),
            },
            (None, Some(name)) if !name.contains('*') && name.contains('.') => {
                return Err(SubjectError::Wildcard(name.to_owned()));
            }
            _ if text.contains('*') => expression_of(&format!("||{text}^")).ok_or(SubjectError::Pattern)?,
            _ => return read_name(text).map(Subject::Domain),
        };
        check_expression(&expression)?;
        Ok(Subject::Matching(expression))
    }
}

/// Parses a name, or extracts it from pasted input.
fn read_name(text: &str) -> Result<Name, SubjectError> {
    if text.parse::<IpAddr>().is_ok() || text.parse::<IpNet>().is_ok() {
        return Err(SubjectError::Address);
    }
    let name = name_within(text);
    let name = if name.is_ascii() { name.to_owned() } else { idna::domain_to_ascii(name).unwrap_or_default() };
    let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if !name.bytes().all(is_usual) || name == "." {
        return Err(SubjectError::Characters);
    }
    if name.is_empty() || text.is_ascii() && name != text {
        return Err(if name.is_empty() { SubjectError::Empty } else { SubjectError::NotBare(name) });
    }
    if !name.contains('.') {
        return Err(SubjectError::SingleLabel(name.to_owned()));
    }
    Ok(name.parse()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pasted_text_is_a_name_or_leads_to_one() {
        let read = |text: &str| read_name(text).map(|name| name.to_string());
        assert_eq!(read("ads.example.net"), Ok("ads.example.net.".to_owned()));
        assert_eq!(read("zip."), Ok("zip.".to_owned()));
        assert_eq!(read("b\u{fc}cher.example"), Ok("xn--bcher-kva.example.".to_owned()));
        for text in [
            "https://a.example/x?y",
            "||a.example^",
            "@@||a.example^",
            "a.example,b.example",
            "a.example/",
            "a.example:443",
            "a.example #ads",
            "0.0.0.0 a.example",
            "user@a.example",
            "a.example b.example",
        ] {
            assert_eq!(read(text), Err(SubjectError::NotBare("a.example".to_owned())), "{text}");
        }
        for text in ["", "/", "a..b", ".", "192.0.2.1", "192.0.2.0/24", "2001:db8::1", "a\\b.example"] {
            assert!(read(text).is_err_and(|advice| !advice.to_string().starts_with("write")), "{text}");
        }
        assert!(read("facebook").is_err_and(|advice| advice.to_string().contains("facebook.com")));
    }

    #[test]
    fn names_with_wildcards_and_expressions_stand_for_all_that_match() {
        let matching = |expression: &str| Ok(Subject::Matching(expression.to_owned()));
        assert_eq!(Subject::read("ads-*.example.net"), matching(r"(^|\.)ads-.*\.example\.net$"));
        assert_eq!(Subject::read("/^ads[0-9]+/"), matching("^ads[0-9]+"));
        let advice = "write example.net; its subdomains are included".to_owned();
        assert_eq!(Subject::read("*.example.net").map_err(|error| error.to_string()), Err(advice));
        assert_eq!(Subject::read(r"(\.|^)ads\.example$"), matching(r"(\.|^)ads\.example$"));
        assert_eq!(Subject::read(r"ads\.example"), matching(r"ads\.example"));
        assert!(
            Subject::read(r"^ads\.;querytype=A").is_err_and(|advice| advice.to_string().ends_with(r"write ^ads\."))
        );
        for text in ["*", "zip.", "ads.example.net", "ads-*.example.net", "/^ads[0-9]+/"] {
            let subject = Subject::read(text).expect("it is right");
            assert_eq!(Subject::read(&subject.to_text()), Ok(subject), "{text}");
        }
        for text in ["*.com*", "/(/", "/.*/"] {
            assert!(Subject::read(text).is_err(), "{text}");
        }
    }
}
