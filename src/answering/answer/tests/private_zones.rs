//! The zones that say what is blocked answer only clients that may transfer them.

use std::assert_matches;
use std::net::IpAddr;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::migration::PolicyRecord;
use grapevine_configuration::policy::{POLICY_ZONE, group_origin, list_origin};
use grapevine_dns::zone::Name;

use super::fixture::{Ask, CLIENT, Reply, content, server, zones};
use crate::answer::{Context, Outcome, TransferAcl, answer};

/// The zones of a cluster that blocks names, and others that look like them.
fn blocking() -> ClusterSnapshot {
    let policy: Name = POLICY_ZONE.parse().expect("a name");
    let owner = |list: &str| PolicyRecord::Source(list).owner(&policy).expect("a name");
    let group = PolicyRecord::Group("kids").owner(&policy).expect("a name");
    let records = format!(
        "{} TXT https://lists.example.net/ads.txt\n{} TXT https://ann:secret@lists.example.net/\n\
         {group} TXT 192.0.2.17\nads.example.rpz. CNAME .\nwww.rpz. A 192.0.2.9",
        owner("ads"),
        owner("paid")
    );
    zones([
        content(POLICY_ZONE, &records),
        content("paid.list.", "ads.example.paid.list. CNAME ."),
        content("kids.group.", "games.example.kids.group. CNAME ."),
        content("example.group.", "www.example.group. A 192.0.2.1"),
        content("printers.list.", "www.printers.list. A 192.0.2.2"),
        content("policy.example.", "ads.example.policy.example. CNAME ."),
        content("example.net.", "alias.example.net. CNAME www.rpz."),
    ])
}

#[test]
fn what_is_blocked_is_told_only_to_those_who_may_transfer_it() {
    let zones = blocking();
    for (name, rtype) in [
        ("rpz.", "SOA"),
        ("rpz.", "DS"),
        ("WWW.RPZ.", "A"),
        ("missing.rpz.", "A"),
        ("ads.rpz-list.rpz.", "TXT"),
        ("kids.rpz-group.rpz.", "ANY"),
        ("paid.list.", "SOA"),
        ("ads.example.paid.list.", "CNAME"),
    ] {
        // Names in these zones are never looked for elsewhere.
        let recursive = Ask { flags: 0x100, may_resolve: true, ..Ask::new(name, rtype) };
        for ask in [Ask::new(name, rtype), Ask::new(name, rtype).tcp(), recursive] {
            assert_eq!(ask.of(&zones).status(), "REFUSED", "{name} {rtype}");
        }
        assert_ne!(Ask::new(name, rtype).allowed().of(&zones).status(), "REFUSED", "{name} {rtype}");
    }
    for other in ["www.example.group.", "www.printers.list.", "ads.example.policy.example."] {
        assert_eq!(Ask::new(other, "A").of(&zones).status(), "NOERROR aa", "{other}");
    }
}

#[test]
fn the_zone_of_a_group_is_private_and_does_not_hide_the_public_domain() {
    let zones = blocking();
    for name in ["kids.group.", "games.example.kids.group."] {
        let ask = || Ask::new(name, "CNAME");
        for ask in [ask(), ask().tcp(), Ask { flags: 0x100, ..ask() }, Ask { may_resolve: true, ..ask() }] {
            assert_eq!(ask.of(&zones).status(), "REFUSED", "{name}");
        }
        assert_eq!(ask().allowed().of(&zones).status(), "NOERROR aa", "{name}");
        let outcome = Ask { flags: 0x100, may_resolve: true, ..ask() }.outcome(&zones, &mut Vec::new());
        assert_matches!(&outcome, Outcome::Deferred(it) if *it.name == *ask().name, "{name}: {outcome:?}");
    }
}

#[test]
fn the_url_of_a_private_list_is_only_in_transfers() {
    let secret = |rtype| Ask::new("Paid.rpz-list.rpz.", rtype).allowed().of(&blocking()).status();
    assert_eq!((secret("TXT").as_str(), secret("ANY").as_str()), ("REFUSED", "REFUSED"));
}

#[test]
fn no_alias_leads_clients_into_a_zone_that_says_what_is_blocked() {
    let reply = Ask::new("alias.example.net.", "A").allowed().of(&blocking());
    assert_eq!(reply.answers(), ["alias.example.net. CNAME www.rpz."]);
}

/// Rules for one client and one zone.
#[derive(Debug)]
struct OneRule;

impl TransferAcl for OneRule {
    fn may_transfer(&self, client: IpAddr, zone: &Name) -> bool {
        client == CLIENT && zone.to_string() == "paid.list."
    }
}

#[test]
fn a_rule_about_one_zone_is_enough_for_its_secondary() {
    let (server, zones) = (server(), blocking());
    let status = |name| {
        let ask = Ask::new(name, "SOA").tcp();
        let context = Context { transfer_acl: Some(&OneRule), ..Context::new(&server, ask.transport, CLIENT) };
        let mut response = Vec::new();
        assert_matches!(answer(&zones, &ask.bytes(), &context, &mut response), Outcome::Respond);
        Reply::read(response).status()
    };
    assert_eq!((status("paid.list.").as_str(), status("rpz.").as_str()), ("NOERROR aa", "REFUSED"));
}

#[test]
fn only_zones_of_known_lists_and_groups_are_private() {
    let (zones, name) = (blocking(), |text: &str| text.parse::<Name>().expect("a name"));
    let ads = list_origin("ads").expect("a name");
    for private in [&name(POLICY_ZONE), &ads, &group_origin("kids").expect("a name")] {
        assert!(zones.state().is_managed(private), "{private}");
    }
    for other in ["example.group.", "printers.list.", "a.kids.group.", "group.", "x.rpz.", "policy.example.", "."] {
        assert!(!zones.state().is_managed(&name(other)), "{other}");
    }
    assert!(!ClusterSnapshot::default().state().is_managed(&ads));
}
