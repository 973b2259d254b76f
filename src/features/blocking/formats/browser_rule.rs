//! Adblock-style rules, such as `||ads.example^$important`, as AdGuard's "DNS filtering syntax" defines them. Only
//! rules for whole names apply: the others are cosmetic, have paths, or are limited to some pages or requests.

use grapevine_configuration::blocking::{MAX_EXPRESSIONS, expression_of};

use super::excluding::excluding;
use super::omitted::LineResult;
use super::rules::{Covers, ListAction, NO_PATTERN, Rules};
use super::usable_name::usable;

/// The markers of element-hiding rules.
const HIDING: [&str; 8] = ["##", "#@#", "#?#", "#@?#", "#$#", "#@$#", "#%#", "$$"];
/// The maximum number of masks per list that can match within a label, as `ample.org|` does for example.org. Further
/// ones match whole domains, which leaves room for regular expressions.
const MAX_MASKS: usize = MAX_EXPRESSIONS - 1000;

/// Whether the line occurs only in Adblock-style lists.
pub(super) fn is_typical(line: &str) -> bool {
    let is_expression = || line.len() > 2 && line.starts_with('/') && split_modifiers(line).0.ends_with('/');
    line.starts_with("||") || line.starts_with("@@") || line.starts_with('!') || is_expression() || is_mask(line)
}

/// Whether the line is a name with an end anchor or modifiers, such as `|ads.example^` or `ads.example$important`.
fn is_mask(line: &str) -> bool {
    let (pattern, modifiers) = split_modifiers(line);
    let pattern = pattern.trim_prefix('|');
    let name = pattern.trim_end_matches(['^', '|']);
    let is_marked = name.len() < pattern.len() || modifiers.starts_with(|first: char| first.is_ascii_lowercase());
    let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte);
    is_marked && name.contains('.') && name.bytes().all(is_usual)
}

/// Whether the line is an element-hiding rule.
pub(super) fn is_hiding(line: &str) -> bool {
    line.bytes().any(|byte| matches!(byte, b'#' | b'$')) && HIDING.iter().any(|mark| line.contains(mark))
}

/// Adds a rule.
pub(super) fn add(line: &str, rules: &mut Rules) -> LineResult {
    if is_hiding(line) {
        return Err("it is an element hiding rule");
    }
    let (rule, modifiers) = split_modifiers(line);
    let (pattern, mut action) =
        rule.strip_prefix("@@").map_or((rule, ListAction::Block), |pattern| (pattern, ListAction::Allow));
    let (mut is_important, mut is_qname_only, mut excluded) = (false, false, "");
    for modifier in modifiers.split_terminator(',') {
        match modifier.split_once('=').unwrap_or((modifier, "")) {
            ("", "") => {}
            ("important", "") => is_important = true,
            // All kinds of requests of a browser. There is no such exception.
            ("all", "") if !line.starts_with("@@") => {}
            ("denyallow", domains) => excluded = domains,
            ("dnsrewrite", answer) => {
                action = rewritten(answer, rules)?;
                if rules.disabled.has_answer(pattern, action) {
                    rules.void += 1;
                    return Ok(());
                }
            }
            // AdGuard Home checks each CNAME target like a query for that type.
            ("dnstype", types) if types.eq_ignore_ascii_case("~CNAME") => is_qname_only = true,
            ("client" | "ctag" | "dnstype", _) => return Err("it applies to some clients or record types only"),
            _ => return Err("it has a modifier that DNS filtering does not know"),
        }
    }
    let action = if is_important { action.important() } else { action };
    // A name without any mark stands for itself.
    let is_mask = pattern.len() < line.len();
    let add = |rules: &mut Rules| add_excluding(pattern, excluded, is_mask, action, rules);
    if is_qname_only { rules.add_for_qname(add) } else { add(rules) }
}

/// Adds the names that a pattern matches, except those below the domains of `denyallow`.
fn add_excluding(pattern: &str, excluded: &str, is_mask: bool, action: ListAction, rules: &mut Rules) -> LineResult {
    if !excluded.is_empty()
        && let Some(expression) = excluding(pattern, excluded)?
    {
        return rules.add_pattern(&expression, action);
    }
    match pattern.strip_prefix("://") {
        // The address of a page, where the name begins.
        Some(name) => add_pattern(&format!("|{name}"), is_mask, action, rules),
        None => add_pattern(pattern, is_mask, action, rules),
    }
}

/// Splits the modifiers from a rule. In a regular expression, `$` is the end of the name.
pub(super) fn split_modifiers(line: &str) -> (&str, &str) {
    let Some(expression) = line.trim_start_matches('@').strip_prefix('/') else {
        return line.split_once('$').unwrap_or((line, ""));
    };
    let start = line.len() - expression.len();
    expression.rfind("/$").map_or((line, ""), |end| (&line[..=start + end], &line[start + end + 2..]))
}

/// The action of the modifier `dnsrewrite`: an address or another name, or a response code with one of them. A response
/// code alone blocks the name, and overrides other rewrites.
pub(super) fn rewritten(answer: &str, rules: &mut Rules) -> Result<ListAction, &'static str> {
    let of_address = |address: &str, rules: &mut Rules| {
        address.parse().map(|address| match rules.address(address) {
            ListAction::Answer(address) => ListAction::Rewrite(address),
            _ => ListAction::Refuse,
        })
    };
    match answer.split(';').collect::<Vec<_>>()[..] {
        ["NOERROR"] | ["NOERROR", "", ""] => Ok(ListAction::NoData),
        ["SERVFAIL" | "NXDOMAIN" | "REFUSED"] | ["SERVFAIL" | "NXDOMAIN" | "REFUSED", _, _] => Ok(ListAction::Refuse),
        ["NOERROR", "CNAME", name] => rules.alias(name),
        ["NOERROR", "A" | "AAAA", address] => of_address(address, rules).map_err(|_| "it has a wrong address"),
        [answer] => of_address(answer, rules).or_else(|_| rules.alias(answer)),
        _ => Err("a list can only answer with addresses and other names"),
    }
}

/// Adds the names that a pattern matches. A mask matches any part of a name, unless it is anchored.
fn add_pattern(pattern: &str, is_mask: bool, action: ListAction, rules: &mut Rules) -> LineResult {
    if let Some(expression) = pattern.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
        let is_for_names = !expression.contains(['/', ':']) || expression.contains("(?:");
        return if is_for_names { rules.add_pattern(expression, action) } else { Err("it is about a path or a port") };
    }
    let text = pattern.trim_end_matches(['^', '|']);
    let is_mask = is_mask || text.len() < pattern.len() || text.starts_with('|');
    // Some go on in any way: `t.delfi.` in all top-level domains, `||irs.gov-` in the same label, and `|example` in both.
    let is_open =
        text.ends_with(['.', '-']) || text.len() == pattern.len() && text.starts_with('|') && !text.contains('.');
    // Some begin within a label, such as `-ads.example^`.
    let is_part = is_open || text.trim_start_matches('|').starts_with(['-', '.']);
    if is_part || text.contains('*') && text.trim_start_matches("||*.").contains('*') {
        return match expression_of(pattern).filter(|_| is_mask || is_open && text.contains('*')) {
            Some(expression) => rules.add_pattern(&expression, action),
            None if is_part => Err(NO_PATTERN),
            None => rules.add_domain(text, action),
        };
    }
    match (text.strip_prefix("||"), text.strip_prefix('|')) {
        (Some(name), _) => match name.strip_prefix("*.") {
            Some(name) => rules.add_explicit(name, Covers::Below, action),
            None => rules.add_explicit(name, Covers::Domain, action),
        },
        (None, Some(name)) => rules.add(name, Covers::Name, action),
        (None, None) if !is_mask => rules.add(text, Covers::Name, action),
        (None, None) if action.is_answer() || rules.patterns.len() >= MAX_MASKS => {
            rules.add(text, Covers::Domain, action)?;
            rules.narrowed.add(pattern, "it matches only this domain and its subdomains, and no part of a label");
            Ok(())
        }
        (None, None) => {
            usable(text)?;
            rules.add_pattern(&expression_of(pattern).ok_or(NO_PATTERN)?, action)
        }
    }
}
