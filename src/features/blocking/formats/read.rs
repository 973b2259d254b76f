//! Detects whether a blocklist is written for ad blockers or for name servers, then parses it line by line.

use std::net::IpAddr;

use super::browser_rule::{self, is_typical};
use super::convert::ConvertError;
use super::disabled::{DisabledRules, disables};
use super::omitted::LineResult;
use super::rules::Rules;
use super::server_line;

/// The number of lines inspected to detect a list's format.
pub(super) const LOOKED_AT: usize = 1000;

/// Adds the rules of a line, if it has this format.
type LineReader = fn(&str, &mut Rules) -> LineResult;

/// Reads a list. `disabling` are lines of other lists that disable rules. If the text is not a list, the error
/// describes it.
pub(super) fn read(text: &str, disabling: &[String]) -> Result<Rules, ConvertError> {
    if text.trim_start().starts_with('<') {
        return Err(ConvertError::WebPage);
    }
    let is_for_browsers = text.lines().map(str::trim).take(LOOKED_AT).any(|line| is_header(line) || is_typical(line));
    let text = &*if is_for_browsers { text.into() } else { server_line::without_comments(text) };
    let mut rules = Rules { are_ranked: is_for_browsers, ..Rules::default() };
    // Growing in steps would copy them. Unused memory only costs address space.
    rules.names.reserve(memchr::memchr_iter(b'\n', text.as_bytes()).count().min(text.len() / 4) + 1);
    rules.text.reserve(text.len());
    read_disabled(text, disabling, &mut rules);
    let readers: [LineReader; 2] = if is_for_browsers {
        [browser_rule::add, server_line::add]
    } else {
        [server_line::add, server_line::add_expression]
    };
    let mut lines = text.lines().map(str::trim);
    while let Some(line) = lines.next() {
        let line = &*server_line::statement(line, &mut lines);
        if is_comment(line, is_for_browsers) {
            continue;
        }
        if is_for_browsers && disables(line) || rules.disabled.has_rule(line) {
            rules.void += 1;
            continue;
        }
        let [first, second] = readers;
        if let Err(reason) = rules.add_all(|rules| first(line, rules))
            && rules.add_all(|rules| second(line, rules)).is_err()
        {
            rules.left_out.add(line, reason);
        }
    }
    let partial: Vec<String> = rules.disabled.partial(&rules).map(str::to_owned).collect();
    for line in partial {
        rules.left_out.add(&line, "another answer can only be disabled for a whole rule");
    }
    if rules.names.is_empty() && rules.patterns.is_empty() && rules.void == 0 {
        let example = rules.left_out.example().map(|line| format!("; its lines are such as {line}"));
        return Err(ConvertError::NoRules(example.unwrap_or_default()));
    }
    let is_hosts_file = || rules.names.len() > 1 && text.lines().take(LOOKED_AT).any(is_hosts_line);
    rules.form = match () {
        () if is_for_browsers => "rules of an ad blocker",
        () if rules.names.is_empty() => "regular expressions",
        () if is_hosts_file() => "a hosts file",
        () => text.lines().take(LOOKED_AT).find_map(server_line::server_of).map_or("names", |server| server.form),
    };
    Ok(rules)
}

/// Collects the disabled rules from a list's own lines and from those of other lists.
fn read_disabled(text: &str, others: &[String], rules: &mut Rules) {
    let (mut disabled, has_modifiers) = (DisabledRules::default(), rules.are_ranked && text.contains('$'));
    for line in text.lines().take_while(|_| has_modifiers).map(str::trim).filter(|line| disables(line)) {
        match disabled.add(line, rules) {
            Ok(()) => rules.disabling.push(line.to_owned()),
            Err(reason) => rules.left_out.add(line, reason),
        }
    }
    for line in others {
        // The list that has the line says so if it is wrong.
        let _ = disabled.add(line, rules);
    }
    rules.disabled = disabled;
}

/// The first line of many lists for ad blockers, such as `[Adblock Plus 2.0]`.
fn is_header(line: &str) -> bool {
    line.starts_with('[') && line.ends_with(']') && line.to_ascii_lowercase().contains("block")
}

/// In Adblock-style lists, `##` also begins a generic element-hiding rule.
fn is_comment(line: &str, is_for_browsers: bool) -> bool {
    line.is_empty()
        || line.starts_with(['!', ';'])
        || line.starts_with("//")
        || is_header(line)
        || line.starts_with('#') && !(is_for_browsers && browser_rule::is_hiding(line))
}

fn is_hosts_line(line: &str) -> bool {
    let mut words = line.split_ascii_whitespace();
    words.next().is_some_and(|word| word.parse::<IpAddr>().is_ok()) && words.next().is_some()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use grapevine_configuration::blocking::PatternAction;
    use rustix::time::{ClockId, clock_gettime};

    use super::*;
    use crate::blocking::formats::rules::{Covers, ListAction, NameRule};

    fn read(text: &str) -> Result<Rules, String> {
        super::read(text, &[]).map_err(|error| error.to_string())
    }

    fn left_out(rules: &Rules) -> Vec<&str> {
        rules.left_out.lines.iter().map(|line| &line.text[..]).collect()
    }

    /// The rules of a list: `*.name` with all below, `name` alone, `+` before exceptions, `!` before rules that
    /// override exceptions, `name=address`, and expressions between slashes.
    fn told(text: &str) -> Vec<String> {
        let read = read(text).unwrap_or_else(|error| panic!("{text}: {error}"));
        let aliases = read.aliases.clone();
        let name = |rule: NameRule| {
            let name = rule.name(&read.text);
            let name = match rule.covers {
                Covers::Name => name.to_owned(),
                Covers::Below => format!("below {name}"),
                Covers::Domain => format!("*.{name}"),
                Covers::Redirected => format!("redirected {name}"),
            };
            match rule.action {
                ListAction::Allow => format!("+{name}"),
                ListAction::AllowAlways => format!("+!{name}"),
                ListAction::Alias(target) => format!("{name}={}", aliases[target.0 as usize]),
                ListAction::Answer(address) => format!("{name}={}", read.addresses[address.0 as usize]),
                ListAction::Rewrite(address) => format!("!{name}={}", read.addresses[address.0 as usize]),
                ListAction::Block => name,
                ListAction::BlockAlways | ListAction::Refuse => format!("!{name}"),
                ListAction::NoData => format!("!{name}="),
                ListAction::Skip => unreachable!("no line has this action"),
            }
        };
        let names: Vec<String> = read.names.iter().copied().map(name).collect();
        let patterns = read.patterns.into_iter().map(|rule| match rule.action {
            PatternAction::Block => format!("/{}/", rule.expression),
            action => format!("{action:?} /{}/", rule.expression),
        });
        names.into_iter().chain(patterns).collect()
    }

    #[test]
    fn rules_for_names_count_and_those_for_parts_of_pages_do_not() {
        let list = "[Adblock Plus 2.0]\n! cdn.example.com breaks\n# www.example.org\n||a.example^\n@@||b.example^\n";
        assert_eq!(told(list), ["*.a.example", "+*.b.example"]);
        assert_eq!(told("|a.example^$dnsrewrite=safe.example\n|b.example^\n"), ["a.example=safe.example", "b.example"]);
        for (rule, expected) in [
            ("||c.example^$important", &["!*.c.example"][..]),
            ("@@||c.example^$important", &["+!*.c.example"]),
            ("||c.example^$all", &["*.c.example"]),
            ("||c.example^$denyallow=com", &["*.c.example"]),
            ("||c.example^$dnsrewrite=192.0.2.1", &["!*.c.example=192.0.2.1"]),
            ("|c.example^$dnsrewrite=NOERROR;A;192.0.2.1", &["!c.example=192.0.2.1"]),
            ("|c.example^$dnsrewrite=NXDOMAIN;;", &["!c.example"]),
            ("|c.example^$dnsrewrite=REFUSED", &["!c.example"]),
            ("||c.example^$dnsrewrite=NOERROR;;", &["!*.c.example="]),
            ("|c.example^$dnsrewrite=NOERROR", &["!c.example="]),
            ("|c.example^$dnsrewrite=0.0.0.0", &["!c.example"]),
            ("|c.example^$dnsrewrite=NOERROR;CNAME;safe.example", &["c.example=safe.example"]),
            ("||c.example^$dnsrewrite=Safe.example", &["*.c.example=safe.example"]),
            ("||c.example^|", &["*.c.example"]),
            ("||c.example", &["*.c.example"]),
            ("||*.c.example^", &["below c.example"]),
            ("|c.example^", &["c.example"]),
            ("ample.org|", &[r"/ample\.org$/"]),
            ("c.example^", &[r"/c\.example$/"]),
            ("c.example$important", &[r"BlockAlways /c\.example/"]),
            ("@@c.example", &[r"Allow /c\.example/"]),
            ("c.example^$dnsrewrite=192.0.2.1", &["!*.c.example=192.0.2.1"]),
            ("0.0.0.0 c.example", &["c.example"]),
            ("c.example", &["c.example"]),
            ("||logger-*.c.example^", &[r"/(^|\.)logger-.*\.c\.example$/"]),
            ("ads-*.example.com", &[r"/(^|\.)ads-.*\.example\.com$/"]),
            ("||t.delfi.", &[r"/(^|\.)t\.delfi\./"]),
            ("@@||clk*.c.example^|", &[r"Allow /(^|\.)clk.*\.c\.example$/"]),
            ("@@ds.c.example^", &[r"Allow /ds\.c\.example$/"]),
            (r"/^ads[0-9]+\./", &[r"/^ads[0-9]+\./"]),
            (r"@@/^ads7\.c$/$important", &[r"AllowAlways /^ads7\.c$/"]),
            (r"@@/^ads7\.c$/", &[r"Allow /^ads7\.c$/"]),
        ] {
            assert_eq!(told(&format!("! list\n{rule}\n")), expected, "{rule}");
        }
        for rule in [
            "video.example.com##.promoted",
            "news.example.org#@#.banner",
            "shop.example.com#?#div:has(> .ad)",
            "yahoo.com###ad",
            "##.ad",
            "||c.example^$third-party",
            "||c.example^$dnstype=AAAA",
            "||c.example^$document",
            "@@||c.example^$doc",
            "@@||c.example^$all",
            "||c.example^$denyallow=c.example",
            "||c.example^$dnsrewrite=NOERROR;TXT;hello",
            "ads-*.c.example^$dnsrewrite=192.0.2.1",
            "com^",
            "xyz$important",
            "0.0.0.0 c.example$badfilter",
            "||c*.example^$third-party",
            "||c.example/ads/*",
            "/ads/banner.",
            r"/^192\.0\.2\.[0-9]+:/",
            "||192.0.2.1^",
            "||rpz-important^",
            "||*^",
            "/.*/",
            "-banner-ad.",
            "see www.example.org for more",
        ] {
            let read = read(&format!("! list\n||a.example^\n{rule}\n")).expect("a list");
            let rules = read.names.len() + read.patterns.len();
            assert_eq!((rules, left_out(&read)), (1, vec![rule]), "{rule}");
        }
    }

    #[test]
    fn hosts_files_and_lists_of_names_are_read_as_their_publishers_mean_them() {
        let hosts = "127.0.0.1 localhost\n::1 ip6-localhost\n0.0.0.0 Ads.Example b.example # two\n:: c.example\n";
        assert_eq!(told(hosts), ["ads.example", "b.example", "c.example"]);
        assert_eq!(read(hosts).map(|read| (read.form, read.left_out.count)), Ok(("a hosts file", 0)));
        let titled = read("### Title\n0.0.0.0 a.example\n0.0.0.0 b.example\n");
        assert_eq!(titled.map(|read| read.left_out.count), Ok(0));
        assert_eq!(read("0.0.0.0 com a.example\n").map(|read| (read.names.len(), read.left_out.count)), Ok((1, 1)));
        let house = "192.0.2.120 www.example.com # safe search\n2001:db8::1 nas.example.org\n";
        assert_eq!(told(house), ["www.example.com=192.0.2.120", "nas.example.org=2001:db8::1"]);
        assert_eq!(told("0.0.0.0 *.a.example\n"), ["*.a.example"]);
        assert_eq!(told("*.a.example\nb\u{fc}cher.example\r\n"), ["*.a.example", "xn--bcher-kva.example"]);
        assert_eq!(told("a.example\nads*.b.example\n"), ["a.example", r"/(^|\.)ads.*\.b\.example$/"]);
        for line in [
            "address=/a.example/0.0.0.0",
            "address=/a.example/#",
            "local-zone: a.example. static",
            "server=/a.example/",
            "local-zone: \"a.example\" always_nxdomain",
            "zone \"a.example\" { type master; file \"null.zone\"; };",
        ] {
            assert_eq!(told(line), ["*.a.example"], "{line}");
        }
        let unbound = "server:\n  local-zone: a.example. static\n";
        assert_eq!(read(unbound).map(|read| (read.form, read.left_out.count)), Ok(("a configuration of Unbound", 0)));
        assert_eq!(read("address=/a.example/#").map(|read| read.form), Ok("a configuration of dnsmasq"));
        assert_eq!(told("local-data: \"a.example A 0.0.0.0\""), ["a.example"]);
        assert_eq!(told("local-data: 'a.example 60 IN A 192.0.2.1'"), ["a.example=192.0.2.1"]);
        for kind in ["redirect", "inform_redirect"] {
            assert_eq!(told(&format!("local-zone: \"a.example\" {kind}\n")), ["redirected a.example"]);
        }
        for record in ["CNAME", "cname", "300 IN CNAME", "in cname"] {
            let line = format!("local-data: \"a.example {record} safe.example.\"");
            assert_eq!(told(&line), ["a.example=safe.example"], "{line}");
        }
        assert_eq!(
            told("cname=a.example,b.example,safe.example"),
            ["a.example=safe.example", "b.example=safe.example"]
        );
        assert_eq!(told("address=/a.example/b.example/::"), ["*.a.example", "*.b.example"]);
        assert_eq!(told("server=/a.example/#"), ["+*.a.example"]);
        for open in [
            "server=/corp.example/192.0.2.1",
            "local-zone: \"corp.example\" transparent",
            "local-zone: \"corp.example\" ipset",
            "local-zone: \"corp.example\" block_a",
            "local-data: \"corp.example MX 10 mail.corp.example.\"",
            "local-data: \"corp.example. SOA localhost. nobody.invalid. 1 2 3 4 5\"",
            "zone corp.example { type forward; forwarders { 192.0.2.1; }; };",
        ] {
            let read = read(&format!("a.example\n{open}\n"));
            assert_eq!(read.map(|read| (read.names.len(), read.left_out.count)), Ok((1, 1)), "{open}");
        }
    }

    #[test]
    fn lists_of_regular_expressions_are_read() {
        let list =
            "# for a name server\n^ad([sxv]?[0-9]*|system)[_.-]([^.[:space:]]+\\.){1,}\n^stat(s|istics)?[0-9]*[_.-]\n";
        let read = read(list).expect("a list");
        assert_eq!((read.form, read.patterns.len(), read.left_out.count), ("regular expressions", 2, 0));
    }

    #[test]
    fn control_characters_do_not_reach_terminals() {
        let read = read("a.example\nb\u{1b}[31m c d\n").expect("a list");
        assert_eq!(read.left_out.example().as_deref(), Some("b\u{fffd}[31m c d"));
    }

    #[test]
    fn masks_alone_show_that_a_list_is_for_ad_blockers() {
        for (line, expected) in [
            ("ads.c1.example^", r"/ads\.c1\.example$/"),
            ("a2.example^$important", r"BlockAlways /a2\.example$/"),
            ("a2.example$important", r"BlockAlways /a2\.example/"),
            (r"/^ads[0-9]+\./", r"/^ads[0-9]+\./"),
        ] {
            assert_eq!(told(line), [expected], "{line}");
        }
        let many: String = (0..200).map(|number| format!("ads{number}.example^\n")).collect();
        let names = told(&many);
        assert_eq!((names.len(), names.iter().filter(|name| name.starts_with("*.")).count()), (200, 0));
    }

    #[test]
    fn zones_in_comments_of_bind_do_not_count() {
        let zone = |name: &str| format!("zone \"{name}\" {{\n  type master;\n  file \"null\";\n}};\n");
        let (a, b, c) = (zone("a.example"), zone("b.example"), zone("c.example"));
        assert_eq!(told(&format!("# all /* of them\n{a}/* {b}\n{b}*/ {c}")), ["*.a.example", "*.c.example"]);
    }

    #[test]
    fn a_list_can_disable_its_own_rules() {
        let list = "! list\n||a.example^\n||b.example^\n||a.example^$badfilter\n||b.example^$badfilter,important\n\
            @@/^a$/\n@@/^a$/$badfilter\n";
        assert_eq!(told(list), ["*.b.example"]);
        let answers = "||a.example^$dnsrewrite=192.0.2.5\n||a.example^$dnsrewrite=192.0.2.6\n||b.example^\n";
        for (line, expected) in [
            ("@@||a.example^$dnsrewrite=192.0.2.5", &["!*.a.example=192.0.2.6", "*.b.example"][..]),
            ("@@||a.example^$dnsrewrite=NOERROR;A;192.0.2.6", &["!*.a.example=192.0.2.5", "*.b.example"]),
            ("@@||a.example^$dnsrewrite", &["*.b.example"]),
        ] {
            assert_eq!(told(&format!("{answers}{line}\n")), expected, "{line}");
        }
        let part = "@@||www.a.example^$dnsrewrite";
        assert_eq!(left_out(&read(&format!("{answers}{part}\n")).expect("a list")), [part]);
    }

    #[test]
    fn rewrites_and_their_exceptions_take_linear_time() {
        let cpu_time = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).expect("it is positive");
        let [small, large] = [2_000, 20_000].map(|count| {
            let lines = |n| format!("||a{n}.example^$dnsrewrite=t{n}.example\n@@||b{n}.example^$dnsrewrite\n");
            let (text, start) = (String::from_iter((0..count).map(lines)), cpu_time());
            assert_eq!(read(&text).expect("a list").names.len(), count);
            cpu_time() - start
        });
        // Quadratic work takes a hundred times as long.
        assert!(large < 40 * small, "{small:?}, and {large:?} for ten times as many");
    }

    #[test]
    fn what_is_no_list_is_refused() {
        let page = "<!DOCTYPE html>\n<p>See\nwww.example.org\n</p>\n";
        for text in ["", "\0\u{1}", "# only.a.comment\n", "Moved to www.example.org today\n", page] {
            assert!(read(text).is_err(), "{text}");
        }
        assert!(read("zip\nmov\n").is_err_and(|error| error.contains("such as zip")));
    }
}
