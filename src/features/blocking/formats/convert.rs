//! Converts a blocklist to a policy zone.
//!
//! The input is a response policy zone (RPZ) or a list of [`Rules`]. Rules that override exceptions are repeated below
//! `rpz-important`, so that they keep their precedence across lists. [`super::targets`] describes the part for CNAME targets.

use std::collections::HashMap;
use std::net::IpAddr;

use grapevine_configuration::blocking::{
    ListPurpose, NamePattern, PASSTHRU, POLICY_TTL, answers_owner, disabled_owner, expression_owner,
    expression_strings, policy_soa, targets_origin,
};
use grapevine_dns::text::plural;
use grapevine_dns::zone::rdata::txt;
use grapevine_dns::zone::{MAX_NAME, NO_NAME, Name, NameSetBuilder, RecordType, Zone, ZoneBuilder};

use super::disabled::{MAX_SHARED, domains_of};
use super::omitted::OmittedLines;
use super::policy_zone;
use super::read::read;
use super::rules::{Covers, ListAction, NameRule, Rules};
use super::targets::{patterns_without_targets, rules_for_targets};

/// The maximum size of a list: a few million names.
pub const MAX_LIST_BYTES: u64 = 256 << 20;
/// The no-break space, common in web pages.
const NO_BREAK_SPACE: char = '\u{a0}';
/// The CNAME target for the RPZ action NODATA.
const NO_DATA: &[u8] = b"\x01*\0";
/// A list with this many names gets a name set. As records, they would take a few megabytes.
const MIN_PACKED: usize = 10_000;
/// The label below which rules that override exceptions are repeated.
pub(super) const IMPORTANT: &str = "rpz-important";

/// A list as a policy zone.
#[derive(Debug)]
pub struct ConvertedList {
    /// The policy zone.
    pub zone: Zone,
    /// The number of its rules.
    pub rules: usize,
    /// The list's format and a summary of skipped lines, for users.
    pub read: String,
    /// The skipped lines.
    pub left_out: OmittedLines,
    /// The partial patterns that match only whole domains.
    pub narrowed: OmittedLines,
}

/// Why a file cannot be converted into a policy zone.
#[derive(Debug, thiserror::Error)]
pub enum ConvertError {
    /// It is a policy zone, and was added as an allowlist.
    #[error("it is a policy zone, which has its own allow rules: add it without --allow")]
    ZoneAsAllowlist,
    /// It is HTML.
    #[error("it is a web page, not a list")]
    WebPage,
    /// It is a policy zone with this first error.
    #[error("it is a policy zone with an error; details: {0}")]
    InvalidZone(String),
    /// It has no rules. The text describes the skipped lines or records, if there are any.
    #[error("there is no rule for names in it{0}")]
    NoRules(String),
}

/// Builds the policy zone of a list. `disabling` are lines of other lists that disable rules. If `may_pack`, a large list gets a
/// name set.
pub fn convert(
    origin: &Name,
    mut whole: String,
    purpose: ListPurpose,
    disabling: &[String],
    may_pack: bool,
) -> Result<ConvertedList, ConvertError> {
    // Users copy lines from web pages.
    if whole.contains(NO_BREAK_SPACE) {
        whole = whole.replace(NO_BREAK_SPACE, " ");
    }
    if memchr::memchr_iter(b'\r', whole.as_bytes()).any(|at| whole.as_bytes().get(at + 1) != Some(&b'\n')) {
        whole = whole.replace("\r\n", "\n").replace('\r', "\n");
    }
    let text = whole.as_str();
    let allows = purpose == ListPurpose::Allow;
    if let Some(form) = policy_zone::form_of(text) {
        let list =
            if allows { Err(ConvertError::ZoneAsAllowlist) } else { policy_zone::take_over(origin, text, form) }?;
        let is_packed = may_pack && list.rules >= MIN_PACKED;
        return Ok(ConvertedList { zone: if is_packed { policy_zone::packed(&list.zone) } else { list.zone }, ..list });
    }
    // An allowlist takes precedence over all blocklists, so these must not disable its rules.
    let mut list = read(text, if allows { &[] } else { disabling })?;
    drop(whole);
    if allows {
        list.allow_all();
    }
    list.group_by_name();
    let names = list.names.chunk_by(|a, b| a.has_name_of(b, &list.text)).count();
    let exceptions = list.names.iter().filter(|rule| rule.action.is_exception()).count();
    let exceptions = match exceptions {
        _ if allows => ", all of them allowed".to_owned(),
        0 => String::new(),
        count => format!(", {count} of them exceptions"),
    };
    let (left_out, narrowed) = (std::mem::take(&mut list.left_out), std::mem::take(&mut list.narrowed));
    let approximated = match narrowed.count {
        0 => String::new(),
        count => format!("; {} narrowed to whole domains", plural(count, "partial pattern")),
    };
    Ok(ConvertedList {
        rules: names + list.patterns.len(),
        read: format!("{}{exceptions}{approximated}{}", list.form, left_out.told("line")),
        left_out,
        narrowed,
        zone: zone_of(origin, list, may_pack && !allows && names >= MIN_PACKED),
    })
}

/// The zone for the rules of a list, which are grouped by name.
fn zone_of(origin: &Name, mut list: Rules, is_packed: bool) -> Zone {
    let mut builder = ZoneBuilder::default();
    if let Some(part) = targets_origin(origin) {
        add_names(&mut builder, None, &part, rules_for_targets(&list), &list);
        add_patterns(&mut builder, &part, patterns_without_targets(&list));
    }
    let mut set =
        is_packed.then(|| NameSetBuilder::with_capacity(list.names.len(), list.text.len() + list.names.len()));
    if !is_packed {
        builder.reserve(2 * list.names.len(), 64 * list.names.len());
    }
    builder.add(origin.as_wire(), RecordType::NS, POLICY_TTL, policy_soa().mname.as_wire());
    if let Some(owner) = answers_owner(origin).filter(|_| list.names.iter().any(|rule| rule.action.is_answer())) {
        builder.add(owner.as_wire(), RecordType::TXT, POLICY_TTL, txt(&["yes"]).as_wire());
    }
    add_names(&mut builder, set.as_mut(), origin, std::mem::take(&mut list.names), &list);
    add_patterns(&mut builder, origin, &list.patterns);
    if let Some(owner) = disabled_owner(origin) {
        for line in list.disabling.iter().take(MAX_SHARED) {
            builder.add(owner.as_wire(), RecordType::TXT, POLICY_TTL, txt(&[line]).as_wire());
        }
    }
    drop(list);
    let plain = builder.finish(origin.clone(), policy_soa());
    set.map_or_else(|| plain.clone(), |set| set.finish(&plain, POLICY_TTL))
}

/// Adds rules of a list below an origin. With a name set, the plain blocks go there.
fn add_names(
    builder: &mut ZoneBuilder,
    mut set: Option<&mut NameSetBuilder>,
    origin: &Name,
    mut names: Vec<NameRule>,
    list: &Rules,
) {
    if list.are_ranked {
        drop_outranked(&mut names, &list.text);
    }
    let (mut owner, root) = (Vec::new(), Name::root());
    for rules in names.chunk_by(|a, b| a.has_name_of(b, &list.text)) {
        let (name, mut packed) = (rules[0].name(&list.text), [false; 2]);
        let is_redirected = rules.iter().any(|rule| rule.covers == Covers::Redirected);
        for wildcard in [false, true] {
            let is_meant = |rule: &&NameRule| match rule.covers {
                Covers::Name => !wildcard || is_redirected,
                Covers::Below => wildcard,
                Covers::Domain | Covers::Redirected => true,
            };
            let actions = rules.iter().filter(is_meant).map(|rule| rule.action);
            let Some(first) = actions.clone().min() else { continue };
            // A name set has no top-level domains.
            if set.is_some() && first == ListAction::Block && name.contains('.') {
                packed[usize::from(wildcard)] = true;
                continue;
            }
            // A name has one action, or several addresses.
            let addresses = actions.filter(|action| {
                use ListAction::{Answer, Rewrite};
                *action != first && matches!((first, action), (Answer(_), Answer(_)) | (Rewrite(_), Rewrite(_)))
            });
            let labels: &[&str] = if first < ListAction::Allow { &["", IMPORTANT] } else { &[""] };
            for label in labels {
                set_owner(&mut owner, wildcard, name, label, origin);
                if owner.len() > MAX_NAME {
                    continue;
                }
                let actions = [first].into_iter().chain(addresses.clone());
                actions.for_each(|action| add_action(builder, &owner, action, list));
            }
        }
        if let Some(set) = set.as_mut().filter(|_| packed != [false; 2]) {
            set_owner(&mut owner, false, name, "", &root);
            set.add(&owner[..owner.len() - 1], packed[0], packed[1]);
        }
    }
}

fn add_patterns<'p>(builder: &mut ZoneBuilder, origin: &Name, patterns: impl IntoIterator<Item = &'p NamePattern>) {
    for rule in patterns {
        let Some(owner) = expression_owner(&rule.expression, origin) else { break };
        builder.add(owner.as_wire(), RecordType::TXT, POLICY_TTL, txt(&expression_strings(rule)).as_wire());
    }
}

/// The name in wire form, below a label and the origin.
fn set_owner(owner: &mut Vec<u8>, wildcard: bool, name: &str, label: &str, origin: &Name) {
    owner.clear();
    let labels =
        name.as_bytes().split(|byte| *byte == b'.').chain([label.as_bytes()]).filter(|label| !label.is_empty());
    for label in wildcard.then_some(&b"*"[..]).into_iter().chain(labels) {
        owner.push(label.len() as u8);
        owner.extend_from_slice(label);
    }
    owner.extend_from_slice(origin.as_wire());
}

fn add_action(builder: &mut ZoneBuilder, owner: &[u8], action: ListAction, list: &Rules) {
    match action {
        ListAction::Alias(target) => {
            let mut name = Vec::new();
            set_owner(&mut name, false, &list.aliases[target.0 as usize], "", &Name::root());
            builder.add(owner, RecordType::CNAME, POLICY_TTL, &name)
        }
        ListAction::Allow | ListAction::AllowAlways => builder.add(owner, RecordType::CNAME, POLICY_TTL, PASSTHRU),
        ListAction::Block | ListAction::BlockAlways | ListAction::Refuse => {
            builder.add(owner, RecordType::CNAME, POLICY_TTL, NO_NAME)
        }
        ListAction::Skip => builder.add(owner, RecordType::TXT, POLICY_TTL, txt(&["none"]).as_wire()),
        ListAction::NoData => builder.add(owner, RecordType::CNAME, POLICY_TTL, NO_DATA),
        ListAction::Answer(address) | ListAction::Rewrite(address) => match list.addresses[address.0 as usize] {
            IpAddr::V4(address) => builder.add(owner, RecordType::A, POLICY_TTL, &address.octets()),
            IpAddr::V6(address) => builder.add(owner, RecordType::AAAA, POLICY_TTL, &address.octets()),
        },
    };
}

/// Removes the rules for names below a domain whose own rule takes precedence, such as an exception. In a policy zone
/// the longest name would win.
fn drop_outranked(rules: &mut Vec<NameRule>, text: &str) {
    let is_above = |rule: &&NameRule| rule.covers != Covers::Name && rule.action < ListAction::Block;
    let mut strong: HashMap<&str, ListAction> = HashMap::new();
    // The first rule for a name is its strongest.
    for rule in rules.iter().filter(is_above) {
        strong.entry(rule.name(text)).or_insert(rule.action);
    }
    if strong.is_empty() {
        return;
    }
    rules.retain(|rule| {
        let mut above = domains_of(rule.name(text)).skip(1).filter_map(|domain| strong.get(domain));
        !above.any(|first| *first < rule.action && !(first.is_answer() && rule.action.is_answer()))
    });
}

#[cfg(test)]
mod tests {
    use grapevine_dns::master::render;

    use super::*;

    fn converted(text: &str) -> Vec<String> {
        let ConvertedList { zone, .. } = convert(
            &"ads.list.".parse().expect("a name"),
            grapevine_dns::text::into_text(text.into()),
            ListPurpose::Block,
            &[],
            true,
        )
        .expect("a zone");
        let text = String::from_utf8(render(&zone, None)).expect("text");
        let records = text.lines().filter(|line| line.contains("CNAME"));
        records.map(|line| line.split_ascii_whitespace().collect::<Vec<_>>().join(" ")).collect()
    }

    #[test]
    fn every_usual_form_is_read() {
        let hosts = "# ads\n127.0.0.1 localhost\n::1 ip6-localhost\n0.0.0.0 Ads.Example.net b.example.net # two\n";
        let names = "\u{feff}b.example.net\r\nads.example.net\nads.example.net\n";
        for list in [hosts, names, "# ads\rb.example.net\n# more\rads.example.net\r"] {
            let records = converted(list);
            assert_eq!(records.len(), 2, "{records:?}");
            assert!(records[0].starts_with("ads.example.net") && records[0].ends_with("CNAME ."), "{records:?}");
        }
        let rules =
            "[Adblock Plus]\n! title\n||ads.example.net^\n||x.example^$third-party\n@@||good.example^\n/banner/\n";
        let records = converted(rules);
        assert_eq!(records.len(), 4, "{records:?}");
        assert_eq!(records.iter().filter(|record| record.ends_with("rpz-passthru.")).count(), 2, "{records:?}");
        let zone =
            "$TTL 60\n@ SOA localhost. root.localhost. 5 1h 1h 1h 1h\n NS localhost.\nads.example.net CNAME *.\n";
        assert_eq!(converted(zone).len(), 1);
    }

    #[test]
    fn the_zone_of_a_list_tells_the_number_of_its_rules() {
        let special = "@@||good.example^\n||bad.example^$important\n|one.example^\n/^ads[0-9]+/\n||x.example^$badfilter\n\
                       @@|n1.example^\n";
        for (names, may_pack) in [(3, true), (MIN_PACKED, true), (MIN_PACKED, false)] {
            let text = String::from_iter((0..names).map(|name| format!("||n{name}.example^\n"))) + special;
            let origin = "ads.list.".parse().expect("a name");
            let list = convert(&origin, text, ListPurpose::Block, &[], may_pack).expect("a zone");
            assert_eq!(
                [list.rules, grapevine_configuration::blocking::rule_count(&list.zone)],
                [names + 4; 2],
                "{names} {may_pack}"
            );
        }
    }

    #[test]
    fn a_policy_zone_of_another_name_and_long_rules_are_taken_over() {
        let zone = "$ORIGIN rpz.example.\n$TTL 60\n@ SOA a. b. 5 1h 1h 1h 1h\n NS a.\nads.example.net CNAME .\n";
        let records = converted(zone);
        assert!(records[0].starts_with("ads.example.net ") && records.len() == 1, "{records:?}");
        let list = format!("a.example\n{}.example\n", vec!["a"; 120].join("."));
        let list = convert(&"ads.list.".parse().expect("a name"), list.to_owned(), ListPurpose::Block, &[], true)
            .expect("a zone");
        assert_eq!((list.rules, list.read.starts_with("names; 1 line left out")), (1, true), "{}", list.read);
    }

    #[test]
    fn an_exception_and_a_real_address_win_over_a_block() {
        let list =
            "! list\n||a.example^\n@@||a.example^\n0.0.0.0 b.example\n192.0.2.1 b.example\n2001:db8::1 b.example\n";
        let ConvertedList { zone, rules, read, .. } =
            convert(&"ads.list.".parse().expect("a name"), list.to_owned(), ListPurpose::Block, &[], true)
                .expect("a zone");
        assert_eq!(
            (zone.record_count(), rules, &read[..]),
            (2 + 2 + 2 + 1, 2, "rules of an ad blocker, 1 of them exceptions")
        );
    }

    #[test]
    fn all_names_of_a_list_to_allow_are_allowed() {
        let origin = "good.list.".parse().expect("a name");
        for text in ["a.example\n", "0.0.0.0 a.example\n", "! list\n|a.example^\n", "192.0.2.1 a.example\n"] {
            let list = convert(&origin, text.to_owned(), ListPurpose::Allow, &[], true).expect("a list");
            let zone = String::from_utf8(render(&list.zone, None)).expect("text");
            assert!(zone.contains("rpz-passthru.") && list.read.contains("all of them allowed"), "{text}: {zone}");
        }
        let zone = "@ SOA localhost. root.localhost. 5 1h 1h 1h 1h\n NS localhost.\na.example CNAME .\n";
        assert!(convert(&origin, zone.to_owned(), ListPurpose::Allow, &[], true).is_err());
    }

    #[test]
    fn other_lists_disable_no_rule_of_an_allowlist() {
        let (origin, disabling) = ("mine.list.".parse().expect("a name"), ["||a.example^$badfilter".to_owned()]);
        let rules =
            |purpose| convert(&origin, "||a.example^\n".to_owned(), purpose, &disabling, true).expect("a list").rules;
        assert_eq!([ListPurpose::Allow, ListPurpose::Block].map(rules), [1, 0]);
    }

    #[test]
    fn an_exception_holds_for_all_below_it_unless_a_rule_is_important() {
        let list = "! list\n||x.good.example^\n@@||good.example^\n||bad.example^$important\n@@||y.bad.example^\n";
        let records = converted(list);
        let names: Vec<&str> = records.iter().filter_map(|record| record.split(' ').next()).collect();
        let marks = ["bad.example.rpz-important", "*.bad.example.rpz-important"];
        let expected = ["bad.example", "*.bad.example", "good.example", "*.good.example"];
        assert_eq!(names, [&expected[..], &marks].concat(), "{records:?}");
    }

    #[test]
    fn a_rule_can_say_that_a_name_has_no_data() {
        let records = converted("! list\n|a.example^$dnsrewrite=NOERROR;;\n|b.example^$dnsrewrite=NXDOMAIN;;\n");
        let targets = records.iter().filter(|record| !record.contains("rpz-important"));
        let targets: Vec<_> = targets.filter_map(|record| record.rsplit(' ').next()).collect();
        assert_eq!(targets, ["*.", "."], "{records:?}");
    }

    #[test]
    fn a_page_with_an_error_is_no_list() {
        let origin = "ads.list.".parse().expect("a name");
        for text in ["", "<html><body>Not found</body></html>", "\0\u{1}\u{2}", "@ SOA broken"] {
            assert!(convert(&origin, text.to_owned(), ListPurpose::Block, &[], true).is_err(), "{text}");
        }
    }
}
