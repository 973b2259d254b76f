//! A change that cannot take effect, or that loses something, asks first or stores nothing.

use std::fs;

use super::fixture::*;
use crate::world::{Node, UPSTREAM};

/// An address at which no server responds.
const SILENT: &str = "198.51.100.99";

/// Runs a command that must fail with this text, and leave no change.
#[track_caller]
pub(super) fn assert_refused(node: &Node, line: &str, reason: &str) {
    let before = node.get("/v1/changes");
    let output = node.ctl(&Vec::from_iter(line.split(' ')));
    assert!(!output.is_ok() && output.said().contains(reason), "{line}: {}", output.said());
    assert_eq!(node.get("/v1/changes"), before, "{line}");
}

fn with_upstream() -> Cluster {
    let cluster = Cluster::start(1);
    let mut outside = cluster.scene.world.outside();
    outside.silent.insert(SILENT.parse().expect("an address"));
    outside.records.extend(["one", "two"].map(|name| format!("{name}.public.net. 60 A 203.0.113.1")));
    drop(outside);
    cluster.nodes[0]
        .run_all(&format!("settings set resolver.upstreams {UPSTREAM}\nsettings add resolver.allow 10.0.0.0/8"));
    cluster
}

#[test]
fn a_switch_to_silent_upstreams_needs_a_confirmation_and_then_ends_plaintext() {
    let cluster = with_upstream();
    let (node, switch) = (&cluster.nodes[0], format!("settings set resolver.upstreams tls://{SILENT}#dns.example"));
    assert_refused(node, &switch, "none of the new upstreams responds");
    assert_eq!(node.ask("10.1.0.1", "one.public.net", "A").rcode, "NOERROR");
    node.run(&format!("{switch} --yes"));
    assert_eq!(node.ask("10.1.0.1", "two.public.net", "A").rcode, "SERVFAIL");
}

#[test]
fn a_value_that_can_match_nothing_needs_a_confirmation_once() {
    let cluster = with_upstream();
    let node = &cluster.nodes[0];
    assert_refused(node, "settings add resolver.private-domains a.net,b.net", "has no effect");
    assert_refused(node, &format!("settings add resolver.routes example.test={UPSTREAM}"), "example.test");
    node.run_all(
        "settings add resolver.private-domains a.net,b.net --yes\nsettings add resolver.private-domains plex.direct",
    );
    assert!(node.ctl(&["settings", "add", "queries.ignore-clients", "tablet"]).is_ok(), "the device can come later");
}

#[test]
fn imported_upstreams_replace_those_of_the_cluster_after_a_confirmation() {
    let cluster = with_upstream();
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("dnsmasq.conf"));
    let import = format!("resolver import {}", text(&file));
    let upstreams = || node.run("settings show resolver.upstreams");
    fs::write(&file, format!("no-resolv\nno-hosts\nserver={UPSTREAM}\n")).expect("writable");
    node.run(&import);
    node.run("settings add resolver.upstreams 198.51.100.77");
    assert_refused(node, &import, "the cluster's upstreams 198.51.100.77");
    node.run(&format!("{import} --yes"));
    assert!(upstreams().contains(UPSTREAM) && !upstreams().contains("100.77"), "{}", upstreams());

    node.run("local add nas.lan A 10.0.0.1");
    fs::write(&file, "no-hosts\nhost-record=nas.lan,10.0.0.2\n").expect("writable");
    assert_refused(node, &import, "nas.lan. A 10.0.0.1");
    fs::write(&file, format!("no-resolv\nno-hosts\nserver={SILENT}\n")).expect("writable");
    assert_refused(node, &import, "none of the new upstreams responds");
    fs::write(&file, "no-hosts\naddress=/ads.example/\nconf-file=absent.conf\n").expect("writable");
    assert_refused(node, &import, "absent.conf");
    assert!(node.run(&format!("{import} --dry-run")).starts_with("1 item lost or replaced"));
}

#[test]
fn a_check_of_private_addresses_probes_them_or_is_not_stored() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run_all("record add example.test app 30 A 10.9.0.1\nrecord add example.test app 30 A 10.9.0.2");
    cluster.scene.world.outside().dead.insert("10.9.0.2".parse().expect("an address"));
    let (token, add) = (node.run("token add ci --scope edit"), "check add app.example.test tcp:80 --backup 10.9.0.3");
    assert_refused(node, &format!("{add} --token {}", token.trim()), "checks.networks");
    assert!(node.ctl(&Vec::from_iter(add.split(' '))).said().contains("added 10.9.0.1/32 10.9.0.2/32 10.9.0.3/32"));
    cluster.await_answer("app.example.test", "A", &["10.9.0.1"]);
}

#[test]
fn an_offer_needs_an_address_that_leads_to_the_other_cluster() {
    let cluster = with_upstream();
    let node = &cluster.nodes[0];
    assert_refused(node, "zone publish edge example.test --at 0.0.0.0:53", "--at");
    let printed = node.run("zone publish edge example.test");
    let offer = printed.split('\'').nth(1).expect("the offer").replace("edge", "other");
    assert_refused(node, &format!("zone follow {offer}"), "this node itself");
    let (key, _) = offer.split_once('@').expect("its addresses");
    assert_refused(node, &format!("zone follow {key}@{SILENT}:53"), "cannot connect");
}

#[test]
fn an_import_asks_before_it_leaves_out_hosts_zones_or_a_protection() {
    let cluster = with_upstream();
    let node = &cluster.nodes[0];
    node.run("settings set resolver.no-rebinding false");
    for (name, content, loss) in [
        ("dnsmasq.conf", "address=/ads.example/\ndomain=lan\nexpand-hosts\n", "/etc/hosts"),
        ("dnsmasq.conf", "no-hosts\nstop-dns-rebind\n", "keeps resolver.no-rebinding = false"),
        (
            "unbound.conf",
            "server:\n local-zone: ads.example refuse\nrpz:\n name: feed\n primary: 192.0.2.1\n",
            "zone mirror feed",
        ),
        (
            "unbound.conf",
            "server:\n local-zone: ads.example refuse\nauth-zone:\n name: corp.test\n zonefile: z\n",
            "corp.test.zone",
        ),
        (
            "AdGuardHome.yaml",
            "schema_version: 29\nuser_rules: ['||ads.example^', '||192.0.2.1^']\n",
            "filtered by address",
        ),
    ] {
        let file = cluster.scene.path(name);
        fs::write(&file, content).expect("writable");
        assert_refused(node, &format!("resolver import {}", text(&file)), loss);
    }
}
