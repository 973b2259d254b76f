//! Aliases that lead from the zones of others to the cluster's own, and back.

use hickory_server::proto::rr::RecordType;

use crate::support::client::resolve;
use crate::support::harness::*;

/// So many addresses do not fit into a datagram.
const ADDRESSES: usize = 100;

#[test]
fn aliases_are_followed_through_all_zones_and_a_flush_renews_them_on_all_nodes() {
    let scene = Scene::new();
    let mut outside = scene.node("outside").flag("--cluster", "outside");
    // It does not follow them itself: it knows neither the other zone nor a resolver.
    let aliases = "vpn CNAME app.own.example.\nmany CNAME many.own.example.\nloop CNAME loop.own.example.\n";
    outside.save("corp.example", &format!("{}{aliases}", outside_zone()));
    outside.start();
    let mut first = scene.node("n1").flag("--upstream", outside.dns);
    let many: String = (0..ADDRESSES).map(|number| format!("many A 192.0.2.{number}\n")).collect();
    let own = "app CNAME www.corp.example.\nloop CNAME loop.corp.example.\n";
    let head = "$TTL 300\n@ SOA ns1 host 1 3600 600 86400 60\n@ NS ns1\nns1 A 192.0.2.1\n";
    first.save("own.example", &format!("{head}{own}{many}"));
    first.start();
    let mut second = scene.node("n2").joining(&first).flag("--upstream", outside.dns);
    second.start();
    until("the cluster", || first.sees_alive(2) && second.sees_alive(2));
    until("the zone on both nodes", || second.zone("own.example").is_some());

    let ask = |node: &Node, arguments: &[&str]| {
        let port = node.dns.port().to_string();
        said(&run("dig", &[&["@127.0.0.1", "-p", &port], arguments].concat()))
    };
    let short = |node: &Node, name: &str| ask(node, &["+short", name]);
    for node in [&first, &second] {
        assert_eq!(short(node, "vpn.corp.example"), "app.own.example.\nwww.corp.example.\n192.0.2.80\n");
        assert!(ask(node, &["+ignore", "many.corp.example"]).contains("flags: qr tc rd ra"));
        assert_eq!(short(node, "many.corp.example").lines().count(), 1 + ADDRESSES, "over TCP");
        let answer = ask(node, &["loop.corp.example"]);
        assert!(answer.contains("SERVFAIL") && answer.contains("loop"), "{answer}");
    }

    outside.sed("corp.example", "s/192.0.2.80/192.0.2.81/");
    let changed = || {
        resolve(outside.dns, "www.corp.example.", RecordType::A)
            .is_some_and(|answer| answer.answers.iter().any(|record| record.data.to_string() == "192.0.2.81"))
    };
    until("the changed address", changed);
    first.told(&["cache", "flush", "www.corp.example"]);
    for node in [&first, &second] {
        assert!(short(node, "vpn.corp.example").ends_with("\n192.0.2.81\n"));
    }
}

#[test]
fn a_client_that_may_not_resolve_is_told_so_and_the_log_has_the_remedy_once() {
    let scene = Scene::new();
    let mut node = scene.node("n1").flag("--upstream", "127.0.0.9:9").flag("--allow-resolve", "192.0.2.1/32");
    node.start();
    let port = node.dns.port().to_string();
    for _ in 0..3 {
        let answer = said(&run("dig", &["@127.0.0.1", "-p", &port, "www.corp.example"]));
        assert!(answer.contains("REFUSED") && answer.contains("(Prohibited)"), "{answer}");
    }
    let remedy = "grapevine settings add resolver.allow 127.0.0.0/24";
    until("the remedy", || node.log().contains(remedy));
    assert_eq!(node.log().matches(remedy).count(), 1);
}
