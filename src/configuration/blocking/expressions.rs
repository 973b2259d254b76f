//! Wildcard and regular expression rules: their syntax in lists, and their encoding in policy zones.
//!
//! ```text
//! 4f.rpz-pattern  TXT "block" "^ads[0-9]+[.]"   the label is the hash of the expression
//! ```

use grapevine_dns::zone::{Name, Zone, rdata};

use super::name_pattern::{NamePattern, PatternAction};
use crate::policy::{hashed_owner, hashed_texts};

/// The maximum number of such rules per list. The largest public lists have a few hundred.
pub const MAX_EXPRESSIONS: usize = 10_000;
/// The label that their records are below.
const LABEL: &str = "rpz-pattern";
/// The maximum length of a regular expression, which fits in one record.
pub const MAX_EXPRESSION: usize = 4096;
/// The names of the actions in records.
const ACTIONS: [(PatternAction, &str); 4] = [
    (PatternAction::AllowAlways, "allow!"),
    (PatternAction::BlockAlways, "block!"),
    (PatternAction::Allow, "allow"),
    (PatternAction::Block, "block"),
];
/// Improbable names. A regular expression that matches one of them would match nearly all names.
const UNLIKELY: [&str; 8] = [
    "qzxjvk7w3.com",
    "qzxjvk7w3.net",
    "qzxjvk7w3.org",
    "qzxjvk7w3.de",
    "qzxjvk7w3.co.uk",
    "www.qzxjvk7w3.com",
    "www.qzxjvk7w3.example",
    "qzxjvk7w3",
];

/// Why a regular expression cannot be a rule.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum ExpressionError {
    /// It exceeds the length limit.
    #[error("it has more than {MAX_EXPRESSION} letters")]
    TooLong,
    /// It does not compile.
    #[error(transparent)]
    Invalid(#[from] regex::Error),
    /// It matches this name, which no rule is meant for.
    #[error("it matches nearly all names, such as {0}")]
    TooBroad(&'static str),
}

/// Checks that a regular expression is valid, and does not match nearly all names.
pub fn check_expression(expression: &str) -> Result<(), ExpressionError> {
    if expression.len() > MAX_EXPRESSION {
        return Err(ExpressionError::TooLong);
    }
    let set = NamePattern::compile([expression])?;
    match UNLIKELY.iter().find(|name| set.is_match(name.as_bytes())) {
        Some(name) => Err(ExpressionError::TooBroad(name)),
        None => Ok(()),
    }
}

/// The regular expression for an Adblock-style pattern: `||` begins a label, `|` begins or ends the name, `^` ends it,
/// and `*` is any string. `None` if it has characters that are invalid in names, or covers all of a top-level domain.
pub fn expression_of(pattern: &str) -> Option<String> {
    let (start, rest) = match (pattern.strip_prefix("||"), pattern.strip_prefix('|')) {
        (Some(rest), _) => (r"(^|\.)", rest),
        (None, Some(rest)) => ("^", rest),
        (None, None) => ("", pattern),
    };
    let text = rest.trim_end_matches(['^', '|']);
    let end = if text.len() < rest.len() { "$" } else { "" };
    let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte);
    let is_whole_domain = !text.rsplit_once('.').is_some_and(|(above, _)| above.contains(char::is_alphanumeric));
    if !text.bytes().all(is_usual) || end == "$" && is_whole_domain {
        return None;
    }
    Some(format!("{start}{}{end}", text.to_ascii_lowercase().replace('.', r"\.").replace('*', ".*")))
}

/// The owner of the record for a regular expression.
pub fn expression_owner(expression: &str, policy_zone: &Name) -> Option<Name> {
    hashed_owner(blake3::hash(expression.as_bytes()).as_bytes()[0], LABEL, policy_zone)
}

/// The strings of the record for a rule.
pub fn expression_strings(pattern: &NamePattern) -> [&str; 2] {
    let (_, action) = ACTIONS.iter().find(|(action, _)| *action == pattern.action).expect("all actions have names");
    [action, &pattern.expression]
}

/// The regular expression rules below an origin in order of precedence, and the number of records in an unknown format.
pub(super) fn read_all(zone: &Zone, origin: &Name) -> (Vec<NamePattern>, usize) {
    let (mut rules, mut unknown) = (Vec::new(), 0);
    for record in hashed_texts(zone, LABEL, origin) {
        match read(record) {
            Some(rule) => rules.push(rule),
            None => unknown += 1,
        }
    }
    rules.sort_unstable();
    rules.dedup();
    (rules, unknown)
}

/// Whether two versions of a policy zone have the same rules.
pub(super) fn has_same_expressions(before: &Zone, after: &Zone) -> bool {
    (0..=u8::MAX).all(|hash| {
        let Some(owner) = hashed_owner(hash, LABEL, after.origin()) else { return true };
        match (before.get(owner.as_wire()), after.get(owner.as_wire())) {
            (Some(before), Some(after)) => before.block().is_same(after.block()) || before.serves_same(after),
            (before, after) => before.is_none() && after.is_none(),
        }
    })
}

/// `None` for an unknown format.
pub(super) fn read(record: &[u8]) -> Option<NamePattern> {
    let (&length, rest) = record.split_first()?;
    let (action, expression) = rest.split_at_checked(length.into())?;
    let (action, _) = ACTIONS.iter().find(|(_, name)| name.as_bytes() == action)?;
    Some(NamePattern { action: *action, expression: rdata::joined_strings(expression)? })
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::RecordType;

    use super::*;

    #[test]
    fn the_patterns_of_ad_blockers_match_the_names_that_they_mean() {
        for (pattern, matching, others) in [
            (
                "||ads-*.example^",
                &["ads-1.example", "a.ads-2.b.example"][..],
                &["bads-1.example", "ads-1.example.org"][..],
            ),
            ("||t.delfi.", &["t.delfi.lt", "a.t.delfi.ee"], &["at.delfi.lt", "delfi.lt"]),
            ("-ds.metric.example^", &["a5-ds.metric.example"], &["a-ds.metric.example.org"]),
            ("|ads*.example.com|", &["ads1.example.com"], &["a.ads1.example.com"]),
            ("||s*.adduplex.example^", &["s1.adduplex.example"], &["adduplex.example"]),
        ] {
            let expression = expression_of(pattern).unwrap_or_else(|| panic!("{pattern}"));
            assert_eq!(check_expression(&expression), Ok(()), "{expression}");
            let set = NamePattern::compile([&expression[..]]).expect("it is right");
            for name in matching {
                assert!(set.is_match(name.as_bytes()), "{expression}: {name}");
            }
            for name in others {
                assert!(!set.is_match(name.as_bytes()), "{expression}: {name}");
            }
        }
        for pattern in ["||*.com^", "||*^", "||ads.example/x*", "*.zip^", "||c*m^"] {
            assert_eq!(expression_of(pattern), None, "{pattern}");
        }
        for expression in ["", ".", "^.*$", "[a-z]+", r"\.com$", "(", "a{9999}{9999}"] {
            assert!(check_expression(expression).is_err(), "{expression}");
        }
    }

    #[test]
    fn rules_with_expressions_come_back_from_their_records() {
        let origin: Name = "ads.list.".parse().expect("a name");
        let rule = |action, expression: &str| NamePattern { action, expression: expression.to_owned() };
        let long = format!("^{}$", "a".repeat(600));
        let mut rules = vec![rule(PatternAction::Block, r"^ads[0-9]+\."), rule(PatternAction::AllowAlways, &long)];
        rules.sort_unstable();
        let root = grapevine_dns::zone::Rdata::new([0].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa =
            grapevine_dns::zone::Soa { ttl: 0, mname, rname, serial: 0, refresh: 0, retry: 0, expire: 0, minimum: 0 };
        let mut zone = Zone::new(origin.clone(), soa, 1);
        let empty = zone.clone();
        for rule in &rules {
            let record = grapevine_dns::zone::rdata::txt(&expression_strings(rule));
            let texts = grapevine_dns::zone::RrsetBuf::new(RecordType::TXT, 300, [&record]);
            zone.set(&expression_owner(&rule.expression, &origin).expect("it is short"), vec![texts]);
        }
        assert_eq!(read_all(&zone, &origin), (rules, 0));
        assert_eq!(read_all(&empty, &origin), (Vec::new(), 0));
        assert!(has_same_expressions(&zone, &zone.clone()) && !has_same_expressions(&empty, &zone));
    }

    #[test]
    fn the_golden_record_of_a_rule_with_an_expression() {
        let mut golden = grapevine_dns::codec::golden::Golden::lasting("policy_patterns");
        let rule = NamePattern { action: PatternAction::Block, expression: "^ads[0-9]+[.]".to_owned() };
        let zone = "rpz.example.".parse().expect("a name");
        golden.text("the owner", &expression_owner(&rule.expression, &zone).expect("it is short").to_string());
        for (action, name) in ACTIONS {
            golden.text(&format!("{action:?}"), name);
        }
        golden.check();
    }
}
