//! Parses lines of hosts files, domain lists and other resolvers' configurations.

use std::borrow::Cow;
use std::net::IpAddr;

use super::omitted::LineResult;
use super::rules::{Covers, ListAction, Rules};
use super::usable_name::is_own_name;

/// Characters that occur only in regular expressions.
const OF_EXPRESSIONS: [char; 6] = ['^', '(', '[', '\\', '$', '+'];

/// The maximum number of lines in a BIND statement.
const MAX_STATEMENT: usize = 20;

/// Unbound's `local-zone` types that answer only from local data.
const EMPTY_ZONES: [&str; 9] = [
    "always_deny",
    "always_nodata",
    "always_null",
    "always_nxdomain",
    "always_refuse",
    "deny",
    "inform_deny",
    "refuse",
    "static",
];

/// Adds the rules of a line.
pub(super) fn add(line: &str, rules: &mut Rules) -> LineResult {
    if line == "server:" {
        // The beginning of a section of Unbound's configuration.
        return Ok(());
    }
    // A `#` within a word belongs to it.
    let comment = line.match_indices('#').find(|(at, _)| line[..*at].ends_with([' ', '\t'])).map(|(at, _)| at);
    let line = comment.map_or(line, |at| &line[..at]).trim_end();
    // Most lines are a name or an address with a name.
    if let Some(server) = server_of(line) {
        return (server.add)(line, rules);
    }
    let mut words = line.split_ascii_whitespace();
    let first = words.next().unwrap_or_default();
    let Ok(address) = first.parse::<IpAddr>() else {
        if words.next().is_some() {
            return Err("it is a sentence, not a rule");
        }
        if first.starts_with('.') && first.ends_with('.') {
            return Err("it is a part of an address");
        }
        // Publishers of lists with wildcards mean the name too.
        let is_domain = first.starts_with('.') || first.contains('*');
        return if is_domain {
            rules.add_domain(first, ListAction::Block)
        } else {
            rules.add(first, Covers::Name, ListAction::Block)
        };
    };
    let action = rules.address(address);
    let mut words = words.peekable();
    let mut complete = words.peek().map(|_| ()).ok_or("it is an address without a name");
    for word in words.filter(|word| !is_own_name(word)) {
        let is_domain = word.starts_with("*.");
        let added = if is_domain { rules.add_domain(word, action) } else { rules.add(word, Covers::Name, action) };
        complete = complete.and(added);
    }
    if let Err(reason) = complete {
        rules.left_out.add(line, reason);
    }
    Ok(())
}

/// Adds a regular expression that is alone on its line. Options after a semicolon are not supported.
pub(super) fn add_expression(line: &str, rules: &mut Rules) -> LineResult {
    let is_expression = line.contains(OF_EXPRESSIONS) && !line.contains([' ', '\t', ';', '/']);
    if is_expression { rules.add_pattern(line, ListAction::Block) } else { Err("it is not a pattern for names") }
}

/// A name server whose configuration can be a list.
pub(super) struct ListServer {
    /// The format of a list for this server, for users.
    pub(super) form: &'static str,
    /// The line prefixes that identify it.
    prefixes: &'static [&'static str],
    add: fn(&str, &mut Rules) -> LineResult,
}

const SERVERS: &[ListServer] = &[
    ListServer { form: "a configuration of Unbound", prefixes: &["local-zone:", "local-data:"], add: add_of_unbound },
    ListServer {
        form: "a configuration of dnsmasq",
        prefixes: &["address=/", "server=/", "local=/", "cname="],
        add: add_of_dnsmasq,
    },
    ListServer { form: "a configuration of BIND", prefixes: &["zone "], add: add_of_bind },
];

/// The server that a line is for, if it shows that.
pub(super) fn server_of(line: &str) -> Option<&'static ListServer> {
    let line = line.trim_start();
    SERVERS.iter().find(|server| server.prefixes.iter().any(|prefix| line.starts_with(prefix)))
}

/// Strips BIND's multi-line comments.
pub(super) fn without_comments(text: &str) -> Cow<'_, str> {
    if !text.contains("/*") || !text.lines().any(|line| line.trim_start().starts_with("zone ")) {
        return Cow::Borrowed(text);
    }
    let (mut kept, mut rest) = (String::with_capacity(text.len()), text);
    while let Some((before, comment)) = rest.split_once("/*") {
        let line = before.rsplit('\n').next().unwrap_or_default();
        // Within a comment of one line it begins no other.
        let is_within = line.contains('#') || line.contains("//");
        let end = if is_within { comment.find('\n') } else { comment.find("*/").map(|end| end + 2) };
        kept.push_str(before);
        rest = &comment[end.unwrap_or(comment.len())..];
    }
    kept.push_str(rest);
    Cow::Owned(kept)
}

/// The statement that begins on a line. BIND statements can span lines, up to the closing brace.
pub(super) fn statement<'l>(line: &'l str, rest: &mut (impl Iterator<Item = &'l str> + Clone)) -> Cow<'l, str> {
    if !line.starts_with("zone ") || line.contains('}') {
        return Cow::Borrowed(line);
    }
    let following = rest.clone().take(MAX_STATEMENT);
    let Some(end) = following.take_while(|line| !line.starts_with("zone ")).position(|line| line.contains('}')) else {
        return Cow::Borrowed(line);
    };
    let more: Vec<&str> = rest.take(end + 1).collect();
    Cow::Owned(format!("{line} {}", more.join(" ")))
}

/// The words of a line, without quotes and braces.
fn words(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|letter: char| letter.is_ascii_whitespace() || "\"';{}".contains(letter));
    words.filter(|word| !word.is_empty())
}

/// Adds an Unbound zone or record.
fn add_of_unbound(line: &str, rules: &mut Rules) -> LineResult {
    let mut words = words(line);
    let (keyword, name) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    if keyword == "local-zone:" {
        return match words.next().unwrap_or_default() {
            "redirect" | "inform_redirect" => rules.add_explicit(name, Covers::Redirected, ListAction::Block),
            kind if EMPTY_ZONES.contains(&kind) => rules.add_explicit(name, Covers::Domain, ListAction::Block),
            _ => Err("a zone of this type blocks nothing"),
        };
    }
    // The TTL and the class are optional.
    let mut record = words.skip_while(|word| word.starts_with(|first: char| first.is_ascii_digit()) || is(word, "IN"));
    let (rtype, data) = (record.next().unwrap_or_default(), record.next().unwrap_or_default());
    let action = match () {
        () if is(rtype, "CNAME") => rules.alias(data)?,
        () if is(rtype, "A") || is(rtype, "AAAA") => rules.address(data.parse().map_err(|_| "it has a wrong address")?),
        () => return Err("records of this type are not supported"),
    };
    rules.add(name, Covers::Name, action)
}

fn is(word: &str, keyword: &str) -> bool {
    word.eq_ignore_ascii_case(keyword)
}

/// Adds the domains or aliases of a dnsmasq line.
fn add_of_dnsmasq(line: &str, rules: &mut Rules) -> LineResult {
    let (key, value) = line.split_once('=').unwrap_or_default();
    if key == "cname" {
        let mut names: Vec<&str> = value.split(',').map(str::trim).collect();
        // A TTL can follow.
        names.pop_if(|last| last.parse::<u32>().is_ok());
        let action = rules.alias(names.pop().unwrap_or_default())?;
        return names.into_iter().try_for_each(|name| rules.add(name, Covers::Name, action));
    }
    let (names, target) = value.trim_start_matches('/').rsplit_once('/').ok_or("a slash is missing")?;
    let action = match (key, target) {
        (_, "") | ("address", "#") => ListAction::Block,
        ("address", address) => rules.address(address.parse().map_err(|_| "it has a wrong address")?),
        // The usual servers.
        (_, "#") => ListAction::Allow,
        _ => return Err("other servers for a domain block nothing"),
    };
    names.split('/').try_for_each(|name| match name.contains(['.', '*']) {
        true => rules.add_domain(name, action),
        false => rules.add_explicit(name, Covers::Domain, action),
    })
}

/// Adds a BIND zone, if it is an empty local one.
fn add_of_bind(line: &str, rules: &mut Rules) -> LineResult {
    let mut words = words(line).skip(1);
    let name = words.next().unwrap_or_default();
    if !words.any(|word| matches!(word, "master" | "primary")) {
        return Err("a zone of other servers blocks nothing");
    }
    rules.add_domain(name, ListAction::Block)
}
