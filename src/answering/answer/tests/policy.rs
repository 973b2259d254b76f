//! Policy zones.

use std::assert_matches;
use std::net::IpAddr;
use std::sync::Arc;

use domain::base::Message;
use grapevine_configuration::devices::ClientDevice;
use grapevine_dns::net::{Dns64, HardwareAddress};

use super::fixture::*;
use crate::answer::{
    BlockedReply, Context, FindsDevices, NotYetKnown, Outcome, Policies, PolicyEffect, Server, Transport, answer,
};

const RD: u16 = 0x0100;

/// The outcome for a client that may resolve other names, with the response.
fn ask(name: &str, rtype: &str, transport: Transport) -> (Outcome, Reply) {
    ask_with(BlockedReply::NoName, name, rtype, transport)
}

/// The same with another answer for blocked names.
fn ask_with(blocked: BlockedReply, name: &str, rtype: &str, transport: Transport) -> (Outcome, Reply) {
    let first = content(
        "rpz.",
        "rpz. NS localhost.
         gone.test.rpz. CNAME .
         *.gone.test.rpz. CNAME .
         fine.gone.test.rpz. CNAME rpz-passthru.
         empty.test.rpz. CNAME *.
         drop.test.rpz. CNAME rpz-drop.
         tcp.test.rpz. CNAME rpz-tcp-only.
         local.test.rpz. A 192.0.2.250
         garden.test.rpz. CNAME mail.example.
         *.walled.test.rpz. CNAME *.example.
         long.test.rpz. CNAME *.elsewhere.
         away.test.rpz. CNAME www.elsewhere.",
    );
    let second = content("list.", "list. NS localhost.\nfine.gone.test.list. CNAME .\n*.more.test.list. CNAME .");
    let zones = zones([example(), first, second]);
    let policies = ["missing.", "rpz.", "list."].map(|name| name.parse().expect("a name")).to_vec();
    let server = Server { policies: Policies::new(policies), blocked, ..server() };
    let context = Context { may_resolve: true, ..Context::new(&server, transport, CLIENT) };
    let mut response = Vec::new();
    let outcome =
        answer(&zones, &Ask { flags: RD, ..Ask::new(name, rtype) }.edns(1232).bytes(), &context, &mut response);
    (outcome, Reply::read(response))
}

fn udp(name: &str, rtype: &str) -> (String, Reply) {
    let (outcome, reply) = ask(name, rtype, Transport::Udp);
    let outcome = match outcome {
        Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_) => reply.status(),
        Outcome::Drop(_) => "dropped".to_owned(),
        Outcome::Deferred(question) => format!("resolves {:?}", String::from_utf8_lossy(&question.name)),
        Outcome::Transfer(_) | Outcome::Message | Outcome::Unidentified => panic!("an ordinary query"),
    };
    (outcome, reply)
}

#[test]
fn the_first_zone_that_has_a_name_or_a_wildcard_above_it_decides() {
    for (name, expected) in [
        ("gone.test.", "NXDOMAIN"),
        ("GONE.Test.", "NXDOMAIN"),
        ("a.b.gone.test.", "NXDOMAIN"),
        ("a.more.test.", "NXDOMAIN"),
        ("more.test.", "resolves \"\\u{4}more\\u{4}test\\0\""),
        ("fine.gone.test.", "resolves \"\\u{4}fine\\u{4}gone\\u{4}test\\0\""),
        ("empty.test.", "NOERROR"),
        ("drop.test.", "dropped"),
        ("tcp.test.", "NOERROR tc"),
        ("away.test.", "resolves \"\\u{3}www\\telsewhere\\0\""),
    ] {
        assert_eq!(udp(name, "A").0, expected, "{name}");
    }
    assert_matches!(ask("tcp.test.", "A", Transport::Tcp).0, Outcome::Deferred(_));
}

#[test]
fn a_wildcard_matches_names_that_are_too_long_for_the_policy_zone() {
    // They have 245 to 255 bytes.
    for length in 41..=51 {
        let long = format!("{0}.{0}.{0}.{1}", "a".repeat(63), "b".repeat(length));
        for domain in ["gone", "more"] {
            assert_eq!(udp(&format!("{long}.{domain}.test."), "A").0, "NXDOMAIN", "{length}");
        }
        assert!(udp(&format!("{long}.drop.test."), "A").0.starts_with("resolves"), "that rule is for one name");
    }
}

#[test]
fn a_blocked_name_is_remembered_by_clients_and_the_reason_is_given() {
    let (_, reply) = udp("gone.test.", "A");
    assert_eq!(reply.authority(), ["gone.test. SOA localhost. nobody.invalid. 1 3600 1200 604800 10"]);
    assert!(reply.bytes.ends_with(b"\0\x0f\0\x06\0\x0frpz."), "the extended error Blocked: {:?}", reply.bytes);
}

/// The TTLs of the records in the first two sections.
fn ttls(reply: &Reply) -> Vec<u32> {
    let message = Message::from_slice(&reply.bytes).expect("a message");
    let records = message.answer().expect("a section").chain(message.authority().expect("a section"));
    records.map(|record| record.expect("a record").ttl().as_secs()).collect()
}

#[test]
fn clients_forget_the_answer_of_a_policy_zone_within_seconds() {
    let sinkhole = BlockedReply::Addresses { v4: Some([0, 0, 0, 0].into()), v6: None };
    for (name, rtype, expected) in [
        ("gone.test.", "A", &[10][..]),
        ("gone.test.", "AAAA", &[10]),
        ("empty.test.", "A", &[10]),
        ("local.test.", "A", &[10]),
        ("local.test.", "AAAA", &[10]),
        ("mail.walled.test.", "CNAME", &[10]),
        // The record of the own zone behind the alias keeps its TTL.
        ("garden.test.", "A", &[10, 3600]),
    ] {
        assert_eq!(ttls(&ask_with(sinkhole, name, rtype, Transport::Tcp).1)[..expected.len()], *expected, "{name}");
    }
}

#[test]
fn canary_domains_do_not_exist_where_names_are_blocked() {
    let rules = |lines: &str| content("rpz.", &format!("rpz. NS localhost.\n{lines}"));
    let canary = "use-application-dns.net.";
    for (lines, name, expected) in [
        ("ads.test.rpz. CNAME .", canary, "NXDOMAIN"),
        ("ads.test.rpz. CNAME .", "Mask.iCloud.com.", "NXDOMAIN"),
        ("use-application-dns.net.rpz. CNAME .", canary, "NXDOMAIN"),
        ("use-application-dns.net.rpz. CNAME *.", canary, "NXDOMAIN"),
        ("use-application-dns.net.rpz. A 0.0.0.0", canary, "NXDOMAIN"),
        ("ads.test.rpz. CNAME .\nuse-application-dns.net.rpz. CNAME rpz-passthru.", canary, "real"),
        ("ads.test.rpz. CNAME .\n32.200.2.0.192.rpz-client-ip.rpz. CNAME rpz-passthru.", canary, "real"),
        ("", canary, "real"),
    ] {
        // A pause is shorter than the time for which browsers remember the answer.
        for pause in ["", "\nrpz-pause.rpz. TXT 1970-01-01T00:01:40Z"] {
            if lines.is_empty() && !pause.is_empty() {
                continue;
            }
            let zones = zones([rules(&format!("{lines}{pause}"))]);
            let policies = Policies::new(vec!["rpz.".parse().expect("a name")]);
            let blocked = BlockedReply::Addresses { v4: Some([0, 0, 0, 0].into()), v6: None };
            let server = Server { policies, blocked, ..server() };
            let context = Context { may_resolve: true, ..Context::new(&server, Transport::Udp, CLIENT) };
            let mut response = Vec::new();
            let query = Ask { flags: RD, ..Ask::new(name, "A") }.bytes();
            let told = match answer(&zones, &query, &context, &mut response) {
                Outcome::Blocked(zone) => {
                    assert_eq!(zone.to_string(), "rpz.");
                    Reply::read(response).status()
                }
                Outcome::Deferred(_) => "real".to_owned(),
                other => format!("{other:?}"),
            };
            assert_eq!(told, expected, "{name} with {lines:?}");
        }
    }
}

#[test]
fn a_blocked_name_can_have_no_data_or_an_address_instead() {
    let reply = |blocked, rtype| {
        let (outcome, reply) = ask_with(blocked, "gone.test.", rtype, Transport::Udp);
        assert_matches!(outcome, Outcome::Blocked(zone) if zone.to_string() == "rpz.");
        (reply.status(), reply.answers().join(" "), reply.authority().len())
    };
    let nothing = |status: &str| (status.to_owned(), String::new(), 1);
    assert_eq!(reply(BlockedReply::NoName, "A"), nothing("NXDOMAIN"));
    assert_eq!(reply(BlockedReply::NoData, "A"), nothing("NOERROR"));
    let sinkhole = BlockedReply::Addresses { v4: Some([0, 0, 0, 0].into()), v6: None };
    assert_eq!(reply(sinkhole, "A"), ("NOERROR".to_owned(), "gone.test. A 0.0.0.0".to_owned(), 0));
    assert_eq!(reply(sinkhole, "AAAA"), nothing("NOERROR"));
}

#[test]
fn an_exception_in_one_list_counts_for_all() {
    let list = |name: &str, action: &str| {
        let rules = format!("ads.test.{name} CNAME {action}\nnews.test.{name} CNAME .\nbad.test.{name} CNAME {action}");
        let important = "bad.test.rpz-important.a.list. CNAME .\n\
            46.rpz-pattern.a.list. TXT block:^ad[0-9]+[.]\n06.rpz-pattern.a.list. TXT allow:^ad7[.]\n";
        content(name, &format!("{name} NS localhost.\n{rules}\n{}", if action == "." { important } else { "" }))
    };
    let lists = "a.rpz-list.rpz. TXT https://a.example\nb.rpz-list.rpz. TXT https://b.example";
    let zones = zones([content("rpz.", lists), list("a.list.", "."), list("b.list.", "rpz-passthru.")]);
    let server = server();
    let context = Context { may_resolve: true, ..Context::new(&server, Transport::Udp, CLIENT) };
    let ask = |name: &str| answer(&zones, &Ask { flags: RD, ..Ask::new(name, "A") }.bytes(), &context, &mut Vec::new());
    assert_matches!(ask("ads.test."), Outcome::Deferred(_));
    assert_matches!(ask("news.test."), Outcome::Blocked(_));
    assert_matches!(ask("bad.test."), Outcome::Blocked(_), "the rule is important");
    assert_matches!(ask("ad12.example.org."), Outcome::Blocked(zone) if zone.to_string() == "a.list.");
    assert_matches!(ask("ad7.example.org."), Outcome::Deferred(_));
}

#[test]
fn a_wildcard_as_the_target_keeps_the_name_that_was_asked_for() {
    let chain = ["mail.walled.test. CNAME mail.walled.test.example."];
    assert_eq!(udp("mail.walled.test.", "A").1.answers(), chain);
    assert_eq!(udp("mail.walled.test.", "CNAME").1.answers(), chain);
    assert_eq!(udp("long.test.", "A").0, "resolves \"\\u{4}long\\u{4}test\\telsewhere\\0\"");
}

#[test]
fn other_records_are_the_answer() {
    assert_eq!(udp("local.test.", "A").1.answers(), ["local.test. A 192.0.2.250"]);
    assert_eq!(udp("local.test.", "AAAA").0, "NOERROR");
    let chain = ["garden.test. CNAME mail.example.", "mail.example. A 192.0.2.2"];
    assert_eq!(udp("garden.test.", "A").1.answers(), chain);
    assert_eq!(udp("mail.example.", "A").0, "NOERROR aa", "own zones are not subject to policies");
}

#[test]
fn the_rule_that_decides_is_known() {
    let zones = zones([content(
        "rpz.",
        "rpz. NS localhost.
         *.gone.test.rpz. CNAME .
         gone.test.rpz. CNAME .
         fine.gone.test.rpz. CNAME rpz-passthru.
         local.test.rpz. A 192.0.2.250
         00.rpz-pattern.rpz. TXT block:(^|\\.)ads-.*\\.test$
         00.rpz-pattern.rpz. TXT allow:^x[0-9]
         32.9.2.0.192.rpz-client-ip.rpz. CNAME rpz-drop.",
    )]);
    let policies = Policies::new(vec!["rpz.".parse().expect("a name")]);
    let rule = |name: &str, client: &str| {
        let found = policies.rule(
            &zones,
            (&name.parse().expect("a name"), false),
            client.parse().expect("an address"),
            None,
            0,
        );
        found.map(|found| (found.rule, found.effect))
    };
    for (name, expected) in [
        ("gone.test.", Some(("gone.test", PolicyEffect::Blocked))),
        ("A.b.gone.test.", Some(("*.gone.test", PolicyEffect::Blocked))),
        ("fine.gone.test.", Some(("fine.gone.test", PolicyEffect::Allowed))),
        ("local.test.", Some(("local.test", PolicyEffect::Replaced))),
        ("ads-1.test.", Some(("ads-*.test", PolicyEffect::Blocked))),
        ("x1.other.", Some(("/^x[0-9]/", PolicyEffect::Allowed))),
        ("other.test.", None),
        ("mask.icloud.com.", Some(("mask.icloud.com", PolicyEffect::Canary))),
    ] {
        let expected = expected.map(|(rule, effect)| (rule.to_owned(), effect));
        assert_eq!(rule(name, "192.0.2.1"), expected, "{name}");
    }
    let of_client = rule("other.test.", "192.0.2.9");
    assert_eq!(of_client, Some(("32.9.2.0.192.rpz-client-ip".to_owned(), PolicyEffect::Blocked)));
}

#[test]
fn a_rule_counts_in_its_hours_and_clients_forget_the_answer_before() {
    let rules = "games.test.2000-0700.rpz-time.rpz. CNAME .
        *.games.test.2000-0700.rpz-time.rpz. CNAME .
        rpz-time.rpz. TXT 2000-0700
        social.rpz-list.rpz. TXT https://social.example
        social.rpz-hours.rpz. TXT 0900-1700-mon";
    let list = content("social.list.", "social.list. NS localhost.\nchat.test.social.list. CNAME .");
    let zones = zones([content("rpz.", &format!("rpz. NS localhost.\n{rules}")), list]);
    let policies = Policies::new(vec!["rpz.".parse().expect("a name")]);
    let policies = policies.in_time_zone("Europe/Berlin".parse().expect("a time zone"));
    let server = Server { policies, ..server() };
    let ask = |name: &str, now_s: u64| {
        let context = Context { may_resolve: true, now_s, ..Context::new(&server, Transport::Udp, CLIENT) };
        let query = Ask { flags: RD, ..Ask::new(name, "A") }.bytes();
        match answer(&zones, &query, &context, &mut Vec::new()) {
            Outcome::Deferred(question) => Some(question.max_ttl),
            Outcome::Blocked(_) => None,
            other => panic!("{other:?}"),
        }
    };
    // 1970-01-05, a Monday, at 00:00 UTC. In Berlin it is one o'clock.
    let monday = 4 * 86_400;
    assert_eq!(
        [5 * 3600, 6 * 3600 + 1].map(|second| ask("a.games.test.", monday + second)),
        [None, Some(13 * 3600 - 1)]
    );
    assert_eq!(ask("games.test.", monday + 19 * 3600), None);
    assert_eq!([7, 8, 15].map(|hour| ask("chat.test.", monday + hour * 3600)), [Some(3600), None, None]);
    assert_eq!(ask("chat.test.", monday + 16 * 3600), Some((6 * 24 + 16) * 3600), "until the next Monday");
    assert_eq!(ask("other.test.", monday), Some(u32::MAX));
    let name = "a.games.test.".parse().expect("a name");
    let rule = server.policies.rule(&zones, (&name, false), CLIENT, None, monday).expect("a rule");
    let hours = rule.hours.map(|hours| hours.to_string());
    assert_eq!((&rule.rule[..], hours.as_deref()), ("*.games.test", Some("from 20:00 to 07:00")));
}

/// Knows one device.
#[derive(Debug)]
struct OneDevice;

impl FindsDevices for OneDevice {
    fn device_of(
        &self,
        client: IpAddr,
        hardware: Option<HardwareAddress>,
    ) -> Result<Option<Arc<ClientDevice>>, NotYetKnown> {
        let known = HardwareAddress([0, 0, 0x5e, 0, 0x53, 1]);
        let addresses = vec!["192.0.2.17".parse().expect("an address"), "2001:db8::17".parse().expect("an address")];
        let is_known = addresses.contains(&client) || hardware == Some(known);
        if client == IpAddr::from([192, 0, 2, 77]) {
            return Err(NotYetKnown);
        }
        Ok(is_known.then(|| Arc::new(ClientDevice::new(known, addresses))))
    }
}

#[test]
fn a_device_has_its_group_also_behind_a_forwarder() {
    let rules = "kids.rpz-group.rpz. TXT tablet\ntablet.rpz-device.rpz. TXT 00:00:5e:00:53:01
        phones.rpz-group.rpz. TXT 192.0.2.99\nguests.rpz-group.rpz. TXT new\nold.rpz-device.rpz. TXT 192.0.2.50";
    let blocks = |group: &str| {
        content(
            &format!("{group}.group."),
            &format!("{group}.group. NS localhost.\n{group}.test.{group}.group. CNAME ."),
        )
    };
    let zones = zones([content("rpz.", &format!("rpz. NS localhost.\n{rules}")), blocks("kids"), blocks("guests")]);
    let server = Server { forwarders: vec!["198.51.100.1/32".parse().expect("a network")], ..server() };
    let ask = |name: &str, client: &str, option: Option<(u16, &[u8])>| {
        let client = client.parse().expect("an address");
        let context =
            Context { may_resolve: true, devices: Some(&OneDevice), ..Context::new(&server, Transport::Udp, client) };
        let query = Ask { flags: RD, ..Ask::new(name, "A") };
        let query = option.map_or(query.clone(), |(code, data)| query.option(code, data)).bytes();
        let mut response = Vec::new();
        let outcome = answer(&zones, &query, &context, &mut response);
        (matches!(outcome, Outcome::Blocked(_)), response)
    };
    let is_blocked = |name: &str, client: &str, option| ask(name, client, option).0;
    for client in ["192.0.2.17", "2001:db8::17"] {
        assert!(is_blocked("kids.test.", client, None) && !is_blocked("guests.test.", client, None), "{client}");
    }
    assert!(
        !is_blocked("kids.test.", "192.0.2.18", None) && is_blocked("guests.test.", "192.0.2.18", None),
        "it is new"
    );
    assert!(!is_blocked("guests.test.", "192.0.2.50", None), "it has a name");
    // A trusted forwarder names its clients. Nobody else can.
    let (subnet, hardware) = ([0, 1, 32, 0, 192, 0, 2, 17], [0, 0, 0x5e, 0, 0x53, 1]);
    for option in [(8, &subnet[..]), (65001, &hardware)] {
        assert!(is_blocked("kids.test.", "198.51.100.1", Some(option)), "{option:?}");
        assert!(!is_blocked("kids.test.", "198.51.100.2", Some(option)), "{option:?}");
    }
    // A thread that may wait is told to find out first.
    let client = [192, 0, 2, 77].into();
    let context =
        Context { may_resolve: true, devices: Some(&OneDevice), ..Context::new(&server, Transport::Udp, client) };
    let query = Ask { flags: RD, ..Ask::new("guests.test.", "A") }.bytes();
    let outcome = |may_wait| answer(&zones, &query, &Context { may_wait, ..context }, &mut Vec::new());
    assert_matches!((outcome(true), outcome(false)), (Outcome::Unidentified, Outcome::Blocked(_)));
    let (_, response) = ask("kids.test.", "198.51.100.1", Some((8, &subnet)));
    let tailored = [0, 8, 0, 8, 0, 1, 32, 32, 192, 0, 2, 17];
    assert!(response.windows(12).any(|bytes| bytes == tailored), "the forwarder must not give it to others");
}

#[test]
fn names_of_the_cluster_have_translated_addresses_for_clients_without_ipv4() {
    let zones = zones([content(
        "corp.test.",
        "corp.test. NS localhost.\nnas.corp.test. A 192.0.2.7\nnas.corp.test. TXT x\nboth.corp.test. A 192.0.2.8\nboth.corp.test. AAAA 2001:db8::8",
    )]);
    let server = Server { dns64: "64:ff9b::/96".parse().ok().map(Dns64::new).map(Arc::new), ..server() };
    let ask = |name: &str, may_resolve| {
        let context = Context { may_resolve, ..Context::new(&server, Transport::Udp, CLIENT) };
        let mut response = Vec::new();
        answer(&zones, &Ask { flags: RD, ..Ask::new(name, "AAAA") }.bytes(), &context, &mut response);
        Reply::read(response).answers()
    };
    assert_eq!(ask("nas.corp.test.", true), ["nas.corp.test. AAAA 64:ff9b::c000:207"]);
    assert_eq!(ask("both.corp.test.", true), ["both.corp.test. AAAA 2001:db8::8"]);
    assert_eq!(ask("nas.corp.test.", false), [""; 0], "another server asks");
}
