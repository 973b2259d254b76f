//! Signatures that expire while they are cached, and a clock that is behind after the start.

use std::net::SocketAddr;

use domain::base::iana::ExtendedErrorCode;

use super::tree::Tree;
use super::verdict::Verdict;
use super::zone::{ADDRESS, DAY, Flaw, HOUR, Zone};
use crate::support::harness::{Node, until};

fn ask(node: &Node, name: &str) -> Verdict {
    Verdict::of(node.dns, name, "A")
}

/// The answer is accepted only because the clock can be wrong.
fn assert_provisional(node: &Node, name: &str) {
    let verdict = ask(node, name);
    assert!(verdict.word() == "insecure" && verdict.ttl <= 5 && verdict.records[0].ends_with(ADDRESS), "{verdict:?}");
}

#[test]
fn signatures_that_expire_in_the_cache_end_answers_and_keys_as_in_unbound() {
    let short = Zone::new("short.").valid(-HOUR, 600);
    let mut tree = Tree::start(&[Zone::new("."), short, Zone::new("child.short."), Zone::new("long.")]);
    let (reference, node) = (tree.reference(), tree.node("node", &tree.forwarder.to_string(), "tls"));
    for name in ["www.short.", "nope.short.", "x.wild.short.", "www.child.short."] {
        let verdict = ask(&node, name);
        assert!(verdict.word() == "secure" && verdict.ttl <= 600, "{name}: {verdict:?}");
    }
    assert_eq!(Verdict::of(reference, "www.short.", "A").word(), "secure");
    tree.set_clock("+11m");
    until("the expiry", || ask(&node, "www.short.").word() == "bogus");
    for name in ["www.short.", "nope.short.", "x.wild.short.", "mail.short.", "www.child.short.", "mail.child.short."] {
        assert_eq!(ask(&node, name).error, Some(ExtendedErrorCode::SIGNATURE_EXPIRED), "{name}");
        assert_eq!(Verdict::of(reference, name, "A").word(), "bogus", "{name}");
    }
    assert_eq!(ask(&node, "www.long.").word(), "secure");
}

#[test]
fn a_stale_answer_ends_with_its_signature() {
    let mut tree = Tree::start(&[Zone::new("."), Zone::new("short.").valid(-HOUR, 600)]);
    let node = tree.node("node", &tree.forwarder.to_string(), "tls");
    node.told(&["settings", "set", "resolver.max-ttl", "1"]);
    until("the short TTL", || matches!(ask(&node, "www.short."), Verdict { is_authentic: true, ttl: ..=1, .. }));
    tree.servers.clear();
    until("a stale answer", || ask(&node, "www.short.").error == Some(ExtendedErrorCode::STALE_ANSWER));
    tree.set_clock("+11m");
    until("its end", || ask(&node, "www.short.").records.is_empty());
}

#[test]
fn a_clock_of_last_week_resolves_over_every_transport_until_it_has_been_right() {
    let tree = Tree::start(&[
        Zone::new("."),
        Zone::new("ntp."),
        Zone::new("forged.").with(Flaw::ChangedAddress),
        Zone::new("expired.").valid(-30 * DAY, -10 * DAY),
        Zone::new("early.").valid(DAY, 20 * DAY),
    ]);
    for (name, upstream) in [
        ("plain", tree.forwarder.to_string()),
        ("dot", format!("tls://{}#resolver.nic", tree.tls)),
        ("doh", format!("https://{}/dns-query#resolver.nic", tree.https)),
    ] {
        tree.set_clock("-7d");
        let node = tree.node(name, &upstream, "tls");
        assert_provisional(&node, "www.ntp.");
        assert_eq!(ask(&node, "www.forged.").error, Some(ExtendedErrorCode::DNSSEC_BOGUS));
        assert_eq!(ask(&node, "www.expired.").error, Some(ExtendedErrorCode::SIGNATURE_EXPIRED));
        tree.set_clock("+0");
        until("AD", || ask(&node, "www.ntp.").is_authentic);
        assert_eq!(ask(&node, "www.early.").error, Some(ExtendedErrorCode::SIGNATURE_NOT_YET_VALID));
        tree.set_clock("-7d");
        assert_eq!(ask(&node, "mail.ntp.").error, Some(ExtendedErrorCode::SIGNATURE_NOT_YET_VALID));
    }
}

#[test]
fn signatures_that_were_valid_last_week_do_not_lock_a_node_out() {
    let old = |origin, days: i64| Zone::new(origin).valid(-days * DAY - HOUR, 20 * DAY);
    // The signatures of `recent` look new, as a replay from last week would. Then only `com` shows the time.
    let tree = Tree::start(&[old(".", 30), old("old.", 30), old("recent.", 7), Zone::new("com."), Zone::new("ntp.")]);
    let without_witness = Tree::start(&[old(".", 30), old("old.", 30), Zone::new("ntp.")]);
    for (tree, first) in [(tree, "www.recent."), (without_witness, "www.old.")] {
        tree.set_clock("-7d");
        let node = tree.node("node", &tree.forwarder.to_string(), "tls");
        assert_eq!(ask(&node, first).word(), "secure");
        assert_provisional(&node, "www.ntp.");
    }
}

#[test]
fn a_certificate_that_is_not_yet_valid_needs_the_right_name_and_issuer_and_none_may_have_expired() {
    let tree = Tree::start(&[Zone::new("."), Zone::new("ntp.")]);
    tree.certify("other");
    for (name, clock, host, authority, problem) in [
        ("name", "-7d", "other.nic", "tls", "for another name"),
        ("issuer", "-7d", "resolver.nic", "other", "certificate"),
        ("expiry", "+40d", "resolver.nic", "tls", "certificate has expired"),
    ] {
        tree.set_clock(clock);
        let node = tree.node(name, &format!("tls://{}#{host}", tree.tls), authority);
        assert!(ask(&node, "www.ntp.").records.is_empty(), "{name}");
        until(problem, || node.told(&["upstream", "list"]).contains(problem));
    }
}

/// libfaketime does not reach the confined process of full recursion, so the signatures are from next week.
#[test]
#[ignore = "needs root: its root server has port 53"]
fn full_recursion_accepts_signatures_that_are_not_yet_valid_until_the_clock_has_been_right() {
    let server = SocketAddr::from(([127, 0, 0, 55], 53));
    let early = |origin| Zone::new(origin).valid(7 * DAY, 20 * DAY);
    let zones = [
        early("."),
        early("ntp."),
        Zone::new("plain.").with(Flaw::Unsigned),
        early("forged.").with(Flaw::ChangedAddress),
        Zone { algorithm: "ED448", ..early("forged448.").with(Flaw::ChangedAddress) },
        Zone::new("expired.").valid(-DAY, -60),
    ];
    {
        let tree = Tree::start_at(&zones, server);
        let node = tree.node("node", "root", "tls");
        assert_provisional(&node, "www.ntp.");
        assert_provisional(&node, "www.plain.");
        assert_eq!(ask(&node, "www.forged.").error, Some(ExtendedErrorCode::DNSSEC_BOGUS));
        assert_eq!(ask(&node, "www.forged448.").error, Some(ExtendedErrorCode::DNSSEC_BOGUS));
        assert_eq!(ask(&node, "www.expired.").error, Some(ExtendedErrorCode::SIGNATURE_EXPIRED));
    }
    until("the end of the first server", || Verdict::try_of(server, ".", "SOA").is_none());
    let tree = Tree::start_at(&[Zone::new("."), Zone::new("good."), early("ntp."), zones[5].clone()], server);
    let node = tree.node("node", "root", "tls");
    assert_eq!(ask(&node, "www.good.").word(), "secure");
    assert_eq!(ask(&node, "www.ntp.").error, Some(ExtendedErrorCode::SIGNATURE_NOT_YET_VALID));
    assert_eq!(ask(&node, "www.expired.").error, Some(ExtendedErrorCode::SIGNATURE_EXPIRED));
}

#[test]
fn the_clock_of_a_signer_may_be_minutes_ahead() {
    let tree = Tree::start(&[Zone::new("."), Zone::new("good."), Zone::new("ahead.").valid(400, DAY)]);
    let node = tree.node("node", &tree.forwarder.to_string(), "tls");
    assert_eq!(["www.good.", "www.ahead."].map(|name| ask(&node, name).word()), ["secure"; 2]);
}
