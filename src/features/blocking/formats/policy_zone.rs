//! Imports lists that are already response policy zones (RPZ).

use std::borrow::Cow;
use std::net::IpAddr;

use grapevine_configuration::blocking::{PASSTHRU, POLICY_TTL, policy_soa};
use grapevine_dns::master::{ZoneFile, soa_owner};
use grapevine_dns::zone::{
    MAX_NAME, NO_NAME, Name, NameEntry, NameSetBuilder, RecordType, Soa, WILDCARD, Zone, ZoneBuilder,
    is_wire_at_or_below, rdata,
};

use super::convert::{ConvertError, ConvertedList, IMPORTANT, MAX_LIST_BYTES};
use super::omitted::OmittedLines;
use super::read::LOOKED_AT;

/// The RPZ triggers on addresses and name servers, which need more than the qname.
const OTHER_TRIGGERS: [&[u8]; 4] = [b"rpz-ip", b"rpz-client-ip", b"rpz-nsdname", b"rpz-nsip"];

/// How a text is recognised as a policy zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ZoneForm {
    /// It has an SOA record.
    Whole,
    /// It begins with other records.
    Records,
}

/// The form of a policy zone. `None` if the text is another list.
pub(super) fn form_of(text: &str) -> Option<ZoneForm> {
    let is_comment = |line: &str| line.trim().is_empty() || line.starts_with([';', '#', '!', '$']);
    let lines = || text.lines().take(LOOKED_AT).filter(|line| !is_comment(line));
    let is_soa = |line| record_of(line).is_some_and(|(rtype, data)| rtype == "SOA" && !data.is_empty());
    let is_rule = |line| match record_of(line) {
        Some((rtype, data)) if rtype == "CNAME" => !data.is_empty(),
        Some((rtype, data)) => (rtype == "A" || rtype == "AAAA") && data.parse::<IpAddr>().is_ok(),
        None => false,
    };
    match () {
        () if lines().any(is_soa) => Some(ZoneForm::Whole),
        () if lines().next().is_some_and(is_rule) => Some(ZoneForm::Records),
        () => None,
    }
}

/// The type in upper case and the first word of the rdata, if the line can be a record.
fn record_of(line: &str) -> Option<(String, &str)> {
    let line = line.split([';', '#']).next()?;
    let has_owner = !line.starts_with([' ', '\t']);
    let words = line.split_ascii_whitespace().skip(usize::from(has_owner));
    // The TTL and the class are optional.
    let is_optional =
        |word: &&str| word.starts_with(|first: char| first.is_ascii_digit()) || word.eq_ignore_ascii_case("IN");
    let mut words = words.skip_while(is_optional);
    Some((words.next()?.to_ascii_uppercase(), words.next().unwrap_or_default()))
}

/// Completes bare records to a valid zone.
fn completed(origin: &Name, records: &str) -> String {
    let records = records.lines().filter(|line| !line.starts_with(['#', '!']));
    let soa = format!("{origin} SOA localhost. nobody.invalid. 1 1h 10m 1d {POLICY_TTL}");
    let mut text = format!("$TTL {POLICY_TTL}\n{soa}\n{origin} NS localhost.\n");
    text.extend(records.flat_map(|line| [line, "\n"]));
    text
}

/// Reads a policy zone. Its publisher may have given it another name.
pub(super) fn take_over(origin: &Name, text: &str, form: ZoneForm) -> Result<ConvertedList, ConvertError> {
    let text = &*if form == ZoneForm::Records { completed(origin, text).into() } else { Cow::Borrowed(text) };
    let own = soa_owner(text.as_bytes()).unwrap_or_else(|| origin.clone());
    let file = ZoneFile::parse_list(text.as_bytes(), &own, MAX_LIST_BYTES as usize).map_err(|found| {
        let details = found.first().map_or_else(String::new, |diagnostic| diagnostic.to_string());
        ConvertError::InvalidZone(details)
    })?;
    let zone = file.zone();
    let (mut left_out, mut rules) = (OmittedLines::default(), 0);
    let outside = file.warnings().iter().filter(|warning| warning.is_out_of_zone);
    outside.for_each(|warning| left_out.add(&warning.source_line, "its name is too long, or not in the zone"));
    let mut builder = ZoneBuilder::default();
    builder.reserve(zone.name_count(), 64 * zone.name_count());
    for entry in zone.iter() {
        let relative = &entry.owner()[..entry.owner().len() - own.as_wire().len()];
        if !relative.is_empty() && entry.rrsets().next().is_some() {
            if let Some(reason) = unsupported(relative, origin) {
                left_out.add(entry.name().to_string().trim_end_matches(&format!(".{own}")), reason);
                continue;
            }
            // Most publishers have a second record for the subdomains of a name.
            let name = relative.strip_prefix(WILDCARD).map(|name| [name, own.as_wire()].concat());
            let is_second = name.is_some_and(|name| zone.get(&name).is_some_and(|name| name.rrsets().next().is_some()));
            rules += usize::from(!is_second);
        }
        let owner = [relative, origin.as_wire()].concat();
        for rrset in entry.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
            for rdata in rrset.rdatas() {
                // An alias for the name itself is the old form of `rpz-passthru.`.
                let is_pass = rrset.rtype == RecordType::CNAME
                    && rdata.strip_suffix(b"\0").is_some_and(|target| target.eq_ignore_ascii_case(relative));
                builder.add(&owner, rrset.rtype, rrset.ttl, if is_pass { PASSTHRU } else { rdata });
            }
        }
    }
    let told = left_out.told("record");
    if rules == 0 {
        return Err(ConvertError::NoRules(told));
    }
    // The contact marks the zone as that of a list.
    let zone = builder.finish(origin.clone(), Soa { rname: policy_soa().rname, ..zone.soa().clone() });
    Ok(ConvertedList { zone, rules, read: format!("a policy zone{told}"), left_out, narrowed: OmittedLines::default() })
}

/// The same zone with its NXDOMAIN rules in a name set. Those with another TTL than the first one stay records.
pub(super) fn packed(zone: &Zone) -> Zone {
    let Ok(important) = format!("{IMPORTANT}.{}", zone.origin()).parse::<Name>() else { return zone.clone() };
    let ttl_of = |entry: NameEntry<'_>| {
        let rule =
            entry.get(RecordType::CNAME).filter(|rrset| rrset.rdatas().eq([NO_NAME]) && entry.rrsets().len() == 1);
        let name = entry.owner().strip_prefix(WILDCARD).unwrap_or(entry.owner());
        let is_top_level = name.len() == 1 + usize::from(name[0]) + zone.origin().as_wire().len();
        let is_usual = !is_top_level && !name.starts_with(WILDCARD) && !is_wire_at_or_below(name, important.as_wire());
        rule.filter(|_| is_usual).map(|rrset| rrset.ttl)
    };
    let Some(ttl) = zone.iter().find_map(ttl_of) else { return zone.clone() };
    let is_packed = |owner: &[u8]| zone.get(owner).and_then(ttl_of) == Some(ttl);
    let (mut set, mut plain) = (NameSetBuilder::default(), Vec::new());
    for entry in zone.iter().filter(|entry| entry.rrsets().len() > 0) {
        let (owner, below) = (entry.owner(), entry.owner().strip_prefix(WILDCARD));
        let relative = |name: &[u8]| name[..name.len() - zone.origin().as_wire().len()].to_vec();
        match below {
            _ if ttl_of(entry) != Some(ttl) => plain.push(entry.block().clone()),
            None => set.add(&relative(owner), true, is_packed(&[WILDCARD, owner].concat())),
            Some(name) if !is_packed(name) => set.add(&relative(name), false, true),
            Some(_) => {}
        }
    }
    set.finish(&Zone::from_blocks(zone.origin().clone(), zone.soa().clone(), zone.serial(), plain), ttl)
}

/// Why a name in wire form without the root cannot be a QNAME trigger below an origin. `None` if it can.
fn unsupported(relative: &[u8], origin: &Name) -> Option<&'static str> {
    let name = relative.trim_prefix(WILDCARD);
    // Labels are encoded like character strings.
    match rdata::strings(name).last() {
        Some(last) if OTHER_TRIGGERS.contains(&last) => Some("a list cannot match addresses or name servers"),
        Some(_) if relative.len() + origin.as_wire().len() > MAX_NAME => Some("its name is too long"),
        Some(_) => None,
        None => Some("a list cannot match all names"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn taken_over(records: &str) -> Result<(usize, usize, String), String> {
        let text = format!("$ORIGIN rpz.example.\n$TTL 60\n@ SOA a. b. 5 1h 1h 1h 1h\n NS a.\n{records}");
        let list = take_over(&"ads.list.".parse().expect("a name"), &text, form_of(&text).expect("a zone"));
        let list = list.map_err(|error| error.to_string())?;
        Ok((list.rules, list.zone.record_count() - 2, list.read))
    }

    #[test]
    fn rules_for_names_are_taken_and_the_rest_is_told() {
        let whole =
            "ads.example CNAME .\n*.ads.example CNAME .\n*.b.example CNAME .\ngood.example CNAME rpz-passthru.\n";
        assert_eq!(taken_over(whole), Ok((3, 4, "a policy zone".to_owned())));
        assert_eq!(taken_over(&format!("{whole}*.zip CNAME .\n")), Ok((4, 5, "a policy zone".to_owned())));
        for other in [
            "* CNAME .",
            "32.1.2.0.192.rpz-ip CNAME .",
            "32.1.2.0.192.rpz-ip CNAME rpz-passthru.",
            "8.0.0.0.127.rpz-client-ip CNAME rpz-passthru.",
            "ns.a.example.rpz-nsdname CNAME .",
        ] {
            let (rules, records, read) = taken_over(&format!("{whole}{other}\n")).expect("a list");
            let name = other.split(' ').next().expect("a word");
            assert_eq!((rules, records), (3, 4), "{other}");
            assert!(read.contains(&format!("1 record left out, such as {name}")), "{read}");
            assert!(taken_over(&format!("{other}\n")).is_err_and(|error| error.contains(name)), "{other}");
        }
        let outside = taken_over(&format!("{whole}abs.example.com. CNAME .\n"));
        assert!(outside.as_ref().is_ok_and(|(rules, _, read)| *rules == 3 && read.contains("left out")), "{outside:?}");
    }

    #[test]
    fn a_list_generates_no_more_text_than_it_may_have() {
        assert_eq!(taken_over("$GENERATE 1-9 ads$.example CNAME .\n"), Ok((9, 9, "a policy zone".to_owned())));
        let large = format!("$GENERATE 1-30000 $.example TXT \"{}\"\n", "${0,255} ".repeat(40));
        let error = taken_over(&large).expect_err("it is too long");
        assert!(error.ends_with("the list:5:11: error: $GENERATE makes more than 268435456 bytes of text"), "{error}");
    }

    #[test]
    fn a_rule_that_is_too_long_below_the_name_of_the_list_is_skipped() {
        let long = vec!["a".repeat(59); 4].join(".");
        for head in ["", "$ORIGIN rpz.\n"] {
            let text = format!(
                "{head}$TTL 60\n@ SOA a. b. 1 1 1 1 1\n NS a.\nads.example A 192.0.2.1\n{long}.example A 192.0.2.2\n A 192.0.2.3\n"
            );
            let list = take_over(&"ads.list.".parse().expect("a name"), &text, ZoneForm::Whole).expect("a list");
            assert_eq!((list.rules, list.zone.record_count() - 2, list.left_out.count), (1, 1, 1), "{head}");
            assert!(list.left_out.lines[0].reason.contains("too long"), "{head}");
        }
    }

    #[test]
    fn a_zone_is_known_by_its_records() {
        for (text, expected) in [
            ("@ SOA a. b. 1 2 3 4 5", Some(ZoneForm::Whole)),
            ("; list\n$TTL 60\nrpz.example. 300 in soa a. b. (\n1 2 3 4 5 )", Some(ZoneForm::Whole)),
            ("@ NS a.\n  IN SOA a. b. 1 2 3 4 5", Some(ZoneForm::Whole)),
            ("# list\na.example CNAME .", Some(ZoneForm::Records)),
            ("a.example 60 IN A 192.0.2.1", Some(ZoneForm::Records)),
            ("0.0.0.0 a.example # our soa zone", None),
            ("local-data: \"a.example SOA a. b. 1 2 3 4 5\"", None),
            ("a.example", None),
            ("This a list", None),
        ] {
            assert_eq!(form_of(text), expected, "{text}");
        }
    }

    #[test]
    fn records_without_their_zone_keep_their_meaning() {
        let text = "# list\nd1.example CNAME garden.example.\n*.d2.example CNAME rpz-passthru.\nads.d2.example CNAME .\n\
            d3.example 60 IN CNAME rpz-tcp-only.\nd4.example CNAME d4.example.\n";
        let list = take_over(&"ads.list.".parse().expect("a name"), text, ZoneForm::Records).expect("a list");
        let zone = String::from_utf8(grapevine_dns::master::render(&list.zone, None)).expect("text");
        let records: Vec<Vec<&str>> = zone.lines().map(|line| line.split_ascii_whitespace().collect()).collect();
        for (name, target) in [
            ("d1.example", "garden.example."),
            ("*.d2.example", "rpz-passthru."),
            ("ads.d2.example", "."),
            ("d3.example", "rpz-tcp-only."),
            ("d4.example", "rpz-passthru."),
        ] {
            assert!(
                records.iter().any(|words| words.first() == Some(&name) && words.last() == Some(&target)),
                "{zone}"
            );
        }
        assert_eq!((list.rules, &list.read[..]), (5, "a policy zone"));
    }

    #[test]
    fn a_zone_without_a_stated_ttl_is_complete() {
        let text = "@ SOA a. b. 5 1h 1h 1h 1h\n NS a.\nads.example CNAME .\n";
        let list = take_over(&"ads.list.".parse().expect("a name"), text, ZoneForm::Whole).expect("a list");
        assert_eq!((list.left_out.count, &list.read[..]), (0, "a policy zone"));
    }
}
