//! Converts Adblock-style rules with the `denyallow` modifier to regular expressions that omit the excluded names.
//!
//! An exception would be wrong: it would also apply to the rules of other lists.

use std::collections::BTreeMap;

use grapevine_configuration::blocking::{MAX_EXPRESSION, NamePattern};

use super::usable_name::usable_domain;

/// The regular expression for the names that match a pattern, without these domains. `domains` is separated by `|`.
/// `None` if the pattern matches none of their names.
pub(super) fn excluding(pattern: &str, domains: &str) -> Result<Option<String>, &'static str> {
    let domains = domains.to_ascii_lowercase();
    if !domains.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.|".contains(&byte)) {
        return Err("it excludes something that is not a name");
    }
    let domains: Vec<&str> = domains.split('|').filter(|domain| !domain.is_empty()).collect();
    let expression = expression_without(pattern, &domains)?;
    if expression.as_ref().is_some_and(|expression| expression.len() > MAX_EXPRESSION) {
        return Err("it excludes too many names");
    }
    Ok(expression)
}

fn expression_without(pattern: &str, domains: &[&str]) -> Result<Option<String>, &'static str> {
    if let Some(label) = pattern.strip_prefix("/^").and_then(|rest| rest.strip_suffix(r"\./")) {
        return after_label(label, domains).map(Some);
    }
    let name =
        pattern.strip_prefix("||").ok_or("names can only be excluded from a rule for a domain or a first label")?;
    let (name, optional) = name.strip_prefix("*.").map_or((name, "?"), |domain| (domain, ""));
    let name = usable_domain(name.trim_end_matches(['^', '|']))?;
    if domains.iter().any(|domain| below(&name, domain).is_some()) {
        return Err("it excludes all its names");
    }
    let excluded: Vec<&str> = domains.iter().filter_map(|domain| below(domain, &name)).collect();
    let expression = || format!(r"^(?:{}\.){optional}{}$", names_except(&excluded), name.replace('.', r"\."));
    Ok((!excluded.is_empty()).then(expression))
}

/// The labels of a name below a domain. They are empty for the domain itself.
fn below<'n>(name: &'n str, domain: &str) -> Option<&'n str> {
    let above = name.strip_suffix(domain)?;
    if above.is_empty() { Some(above) } else { above.strip_suffix('.') }
}

/// The regular expression for names whose first label matches, and that are not in these domains.
fn after_label(label: &str, domains: &[&str]) -> Result<String, &'static str> {
    let is_simple = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_()[]{}|?*+,".contains(&byte));
    let start = format!(r"^(?:{label})\.");
    match NamePattern::compile([&start[..]]) {
        // The rest of a name tells only whether the name is below a domain.
        Ok(set) if is_simple && !domains.iter().any(|domain| set.is_match(domain.as_bytes())) => {
            Ok(format!("{start}{}$", names_except(domains)))
        }
        _ => Err("names cannot be excluded from this regular expression"),
    }
}

/// A regular expression for all names that are neither one of these domains nor below one.
fn names_except(domains: &[&str]) -> String {
    let mut above: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for domain in domains {
        let (rest, label) = domain.rsplit_once('.').unwrap_or(("", domain));
        above.entry(label).or_default().push(rest);
    }
    // The empty text is no label.
    let labels: Vec<&str> = above.keys().copied().chain([""]).collect();
    let mut choices = vec![format!(r"(?:.*\.)?{}", text_except(&labels))];
    let partly = above.iter().filter(|(_, rest)| !rest.contains(&""));
    choices.extend(partly.map(|(label, rest)| format!(r"(?:{}\.)?{label}", names_except(rest))));
    format!("(?:{})", choices.join("|"))
}

/// A regular expression for all strings without a dot that are not one of these.
fn text_except(texts: &[&str]) -> String {
    let mut rests: BTreeMap<char, Vec<&str>> = BTreeMap::new();
    for text in texts {
        let mut letters = text.chars();
        if let Some(first) = letters.next() {
            rests.entry(first).or_default().push(letters.as_str());
        }
    }
    // A hyphen comes first in this order, where it stands for itself.
    let firsts: String = rests.keys().collect();
    let mut choices = vec![format!("[^{firsts}.][^.]*")];
    choices.extend(rests.iter().map(|(first, rests)| format!("{first}{}", text_except(rests))));
    let end = if texts.contains(&"") { "" } else { "?" };
    format!("(?:{}){end}", choices.join("|"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_excluded_domains_do_not_match_and_all_other_names_do() {
        for (pattern, domains, matching, others) in [
            (
                "||f.example^",
                "ok.f.example|OKAY.f.example|a.b-c.f.example|other.example",
                &["f.example", "x.f.example", "o.f.example", "okk.f.example", "b-c.f.example", "b.b-c.f.example"][..],
                &[
                    "ok.f.example",
                    "www.ok.f.example",
                    "okay.f.example",
                    "x.a.b-c.f.example",
                    "f.example.org",
                    "xf.example",
                ][..],
            ),
            (
                r"/^metrics?\./",
                "apple.com",
                &["metrics.example", "metric.apple.example", "metrics.com", "metrics.pineapple.com"],
                &["metrics.apple.com", "metrics.a.apple.com", "ads.apple.com", "x.metrics.example"],
            ),
        ] {
            let expression = excluding(pattern, domains).expect("it can be excluded").expect("it is");
            assert_eq!(grapevine_configuration::blocking::check_expression(&expression), Ok(()), "{expression}");
            let set = NamePattern::compile([&expression[..]]).expect("it is right");
            for (names, expected) in [(matching, true), (others, false)] {
                for name in names {
                    assert_eq!(set.is_match(name.as_bytes()), expected, "{expression}: {name}");
                }
            }
        }
        assert_eq!(excluding("||f.example^", "example.org"), Ok(None));
        let many: Vec<String> = (0..999).map(|number| format!("name{number}.f.example")).collect();
        assert_eq!(excluding("||f.example^", &many.join("|")), Err("it excludes too many names"));
        for (pattern, domains) in [
            ("||f.example^", "example"),
            ("||f.example^", "f.example"),
            ("||ads-*.example^", "ads-1.example"),
            (r"/metrics/", "apple.com"),
            (r"/^metrics\./", "metrics.example"),
            (r"/^a.b\./", "apple.com"),
        ] {
            assert!(excluding(pattern, domains).is_err(), "{pattern} {domains}");
        }
    }
}
