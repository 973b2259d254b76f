//! DNS64 against RFC 6147 and RFC 8880, and beside Unbound.

use std::assert_matches;

use super::import_oracle::start_unbound;
use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::upstream::{Outcome, Upstream, assert_outcomes};
use crate::zones::views::clients::command;

fn upstream() -> Upstream {
    Upstream::start(|name, rtype| {
        match (name.trim_end_matches(".example"), rtype) {
            ("gone", "AAAA") => "NXDOMAIN",
            ("broken" | "broken-empty", "AAAA") | ("dead", _) | ("no-a", "A") => "SERVFAIL",
            ("mute", "AAAA") => "silent",
            ("dual", "AAAA") => "AAAA 2001:db8::7",
            ("mapped", "AAAA") => "AAAA ::ffff:198.18.0.9",
            ("mixed", "AAAA") => "AAAA ::ffff:198.18.0.9;AAAA 2001:db8::7",
            ("embedded", "AAAA") => "AAAA fd00:64::a00:9",
            ("alias", _) => "CNAME plain.example.",
            ("empty" | "broken-empty", _) => "",
            ("inner", "A") => "A 10.0.0.9",
            (_, "A") => "A 198.18.0.1",
            (_, "PTR") => "PTR plain.example.",
            _ => "",
        }
        .to_owned()
    })
}

#[test]
fn each_section_of_the_rfcs_holds() {
    const SYNTHETIC: &str = "64:ff9b::c612:1";
    let (scene, upstream, unbound) = (Scene::new(), upstream(), free_address());
    let (node, config) = (scene.serving_node("one"), scene.path("main.conf"));
    std::fs::write(
        &config,
        format!(
            "server: module-config: \"dns64 iterator\"\nforward-zone: name: . forward-addr: 127.0.0.1@{}\n",
            upstream.address.port()
        ),
    )
    .expect("ours");
    node.told(&["resolver", "import", text(&config)]);
    let _unbound = start_unbound(&scene.path(""), unbound);
    until("Unbound", || Outcome::of(unbound, "localhost").rcode.is_some());
    let reverse = format!("1.0.0.0.2.1.6.c.{}b.9.f.f.4.6.0.0.ip6.arpa PTR", "0.".repeat(16));
    // Unbound 1.17 keeps mapped addresses, waits longer, and lacks RFC 8880.
    for (section, question, outcome, is_like_unbound) in [
        ("5.1.1", "dual.example AAAA", "2001:db8::7", true),
        ("5.1.2", "gone.example AAAA", "NXDOMAIN", false),
        ("5.1.2", "broken.example AAAA", SYNTHETIC, true),
        ("5.1.4", "mapped.example AAAA", SYNTHETIC, false),
        ("5.1.4", "mixed.example AAAA", "2001:db8::7", false),
        ("5.1.5", "alias.example AAAA", SYNTHETIC, true),
        ("5.1.6", "empty.example AAAA", "NODATA", true),
        ("5.1.6", "broken-empty.example AAAA", "NODATA", false),
        ("5.1.6", "no-a.example AAAA", "SERVFAIL", false),
        ("5.1.7", "plain.example AAAA", SYNTHETIC, true),
        ("5.3.1", &reverse, "plain.example.", true),
        ("5.3.3", "plain.example A", "198.18.0.1", true),
        ("8880 7.1", "ipv4only.arpa AAAA", "64:ff9b::c000:aa 64:ff9b::c000:ab", false),
        ("8880 7.1", "ipv4only.arpa A", "192.0.0.170 192.0.0.171", false),
        ("8880 7.1", "ipv4only.arpa TXT", "NODATA", false),
        ("8880 7.1", "x.ipv4only.arpa A", "NXDOMAIN", false),
        ("8880 7.2", "170.0.0.192.in-addr.arpa PTR", "ipv4only.arpa.", false),
        ("5.1.3", "mute.example AAAA", SYNTHETIC, false),
        ("5.1.6", "dead.example AAAA", "SERVFAIL", true),
    ] {
        for server in [node.dns].into_iter().chain(is_like_unbound.then_some(unbound)) {
            assert_eq!(
                Outcome::of(server, question).to_string(),
                outcome,
                "section {section}, {question}, at {server}"
            );
        }
    }
    command(&node, "settings set resolver.min-ttl 3600");
    assert_matches!(Outcome::of(node.dns, "new.example AAAA").ttl, Some(20..=30), "5.1.7: the negative TTL is 30");
    assert_eq!(dig(node.dns, &["+rec", "+short", "+cd", "+dnssec", "plain.example", "AAAA"]), "", "5.5");
    assert!(!upstream.has_seen("ipv4only.arpa"));
}

#[test]
fn a_private_prefix_works_with_rebinding_protection_and_exceptions() {
    let (scene, upstream) = (Scene::new(), upstream());
    let node = scene.serving_node("one");
    command(
        &node,
        &format!(
            "settings set resolver.upstreams {}\nsettings set resolver.dns64 fd00:64::/96\n\
             settings set resolver.no-rebinding true",
            upstream.address
        ),
    );
    command(&node, "zone add own.example\nrecord add own.example v4 86400 A 198.18.0.1");
    assert_matches!(Outcome::of(node.dns, "v4.own.example AAAA").ttl, Some(..=3600), "5.1.7: the negative TTL");
    command(&node, "settings set resolver.dns64-exclude *.old.example 2001:db8::/32");
    assert_outcomes(
        node.dns,
        &[
            ("plain.example AAAA", "fd00:64::c612:1"),
            ("inner.example AAAA", "NODATA"),
            ("embedded.example AAAA", "NODATA"),
            ("www.old.example AAAA", "NODATA"),
            ("dual.example AAAA", "fd00:64::c612:1"),
        ],
    );
    command(
        &node,
        "settings add resolver.dns64-exclude ::ffff:198.18.0.0/120\n\
         settings add resolver.private-domains *.inner.example",
    );
    assert_outcomes(node.dns, &[("plain.example AAAA", "NODATA"), ("inner.example AAAA", "fd00:64::a00:9")]);
}
