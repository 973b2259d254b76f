//! Large blocklists, whose rules are packed. Clients, secondaries and users still get one record for each rule.

use std::ops::Range;
use std::path::Path;

use serde_json::Value;

use crate::operation::http::{curl, with_http};
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::zones::views::clients::command;

/// Replaces a list that blocks these domains, with one exception.
pub(crate) fn write_list(file: &Path, numbers: Range<usize>) {
    let rules = String::from_iter(numbers.map(|number| format!("||n{number}.example^\n")));
    std::fs::write(file.with_extension("new"), format!("! ads\n@@||good.n5000.example^\n{rules}")).expect("it is ours");
    std::fs::rename(file.with_extension("new"), file).expect("the directory is ours");
}

pub(crate) fn is_blocked(node: &Node, name: &str) -> bool {
    dig(node.dns, &["+rec", name]).contains("NXDOMAIN")
}

/// Whether the list's file on a node lacks its blocked names, and has its exception.
pub(crate) fn is_packed(node: &Node) -> bool {
    std::fs::read_to_string(node.file("ads.list")).is_ok_and(|file| file.len() < 1000 && file.contains("good.n5000"))
}

#[test]
fn a_packed_list_is_replicated_refreshed_shown_and_transferred() {
    let flags = ["--upstream", &free_address().to_string(), "--allow-transfer", "127.0.0.0/8"].map(str::to_owned);
    let mut cluster = Cluster::start_each(2, |_| flags.to_vec());
    let file = cluster.scene.path("ads.txt");
    write_list(&file, 0..12_000);
    cluster.nodes[0].told(&["blocklist", "add", "ads", text(&file)]);
    let other = &cluster.nodes[1];
    until("the list", || is_blocked(other, "www.n11999.example") && is_packed(other));
    assert!(is_blocked(other, "n5000.example") && !is_blocked(other, "good.n5000.example"));
    assert!(command(other, "explain www.n7.example").contains("*.n7.example"));
    assert_eq!(dig(other.dns, &["+short", "www.n7.example.ads.list", "CNAME"]).trim(), ".");

    // The SOA and NS records, and two for each rule.
    let records = 2 + 2 * 12_001;
    assert_eq!(other.zone("ads.list").expect("the zone")["records"], records);
    for question in ["AXFR", "IXFR=0"] {
        let transfer = dig(other.dns, &["+noall", "+answer", "ads.list", question]);
        assert!(transfer.lines().count() == records + 1 && !transfer.contains("rpz-set"), "{question}");
    }
    let shown = command(other, "zone show ads.list");
    assert!(shown.matches("CNAME").count() == records - 2 && !shown.contains("rpz-set"));
    let listed = command(other, "record list ads.list n11999.example");
    assert!(listed.contains("n11999.example") && listed.contains("CNAME"), "{listed}");

    // The file has only the other records, with or without its marker.
    assert!(said(&other.ctl(&["record", "remove", "ads.list", "n9.example"])).contains("is a packed rule"));
    for (name, skipped) in [("a.n9.example", 0), ("b.n9.example", 1)] {
        let lines = String::from_iter(other.read_file("ads.list").split_inclusive('\n').skip(skipped));
        other.save("ads.list", &format!("{lines}{name} CNAME rpz-passthru.\n"));
        until("the save", || !is_blocked(&cluster.nodes[0], name));
        cluster.await_files("ads.list");
        assert!(is_blocked(other, "www.n9.example") && is_blocked(other, "n10.example"));
    }
    command(other, "undo --yes");
    until("the undo", || is_blocked(other, "b.n9.example"));

    write_list(&file, 100..20_000);
    until("the new list", || is_blocked(other, "n19999.example") && !is_blocked(other, "n99.example"));
    write_list(&file, 100..20_005);
    until("five more domains", || is_blocked(other, "n20004.example"));
    let log = command(other, "zone log ads.list");
    assert!(!log.contains("TYPE") && log.contains("(-0 +10)"), "{log}");
    let serial = other.zone("ads.list").expect("the zone")["serial"].to_string();
    assert!(said(&other.ctl(&["zone", "undo", "ads.list", &serial])).contains("changed the packed rules"));
    write_list(&file, 10_000..30_000);
    until("the refusal", || command(other, "blocklist list").contains("blocklist refresh ads"));
    cluster.nodes[1].kill();
    cluster.nodes[1].start();
    let other = &cluster.nodes[1];
    assert!(is_blocked(other, "n19999.example"));

    write_list(&file, 4990..5010);
    command(other, "blocklist refresh ads");
    until("the small list", || !is_blocked(other, "n100.example") && other.read_file("ads.list").contains("n5009"));
    assert!(is_blocked(other, "n5009.example"));
    assert!(cluster.nodes.iter().all(|node| node.status()["held"] == serde_json::json!([])));
}

/// The growth of a node's peak memory during a job, in MB.
fn memory_growth(node: &Node, job: impl FnOnce()) -> u64 {
    let file = |name: &str| format!("/proc/{}/{name}", node.id());
    let peak_kb = || -> u64 {
        let status = std::fs::read_to_string(file("status")).expect("it runs");
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).expect("a line");
        line.split_whitespace().nth(1).and_then(|it| it.parse().ok()).expect("a number")
    };
    std::fs::write(file("clear_refs"), "5").expect("the peak can be reset");
    let before = peak_kb();
    job();
    peak_kb().saturating_sub(before) / 1000
}

/// external-dns reads every zone that the PowerDNS API lists.
#[test]
fn the_apis_send_all_rules_of_a_packed_list_with_little_memory() {
    const NAMES: usize = 50_000;
    let scene = Scene::new();
    let ((node, at), file) = (with_http(&scene, "one"), scene.path("ads.txt"));
    let mut node = node.flag("--upstream", free_address());
    node.start();
    write_list(&file, 0..NAMES);
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list", || is_packed(&node));
    let key = format!("X-API-Key: {}", node.told(&["token", "add", "reader", "--scope", "read"]).trim());
    let get = |path: &str, accept: &str| {
        let (status, body) = curl(&at, path, &["-H", &key, "-H", &format!("Accept: {accept}"), "--max-time", "120"]);
        assert_eq!(status, "200", "{path}: {body}");
        body
    };
    let json = |path: &str| serde_json::from_str::<Value>(&get(path, "application/json")).expect("JSON");
    let names_in = |list: &Value| Vec::from_iter(list.as_array().expect("a list").iter().map(|it| word(&it["name"])));
    let zone = "/api/v1/servers/localhost/zones/ads.list.";
    let named = |name: &str| names_in(&json(&format!("{zone}?rrset_name={name}"))["rrsets"]);
    assert_eq!(named("N7.example.ads.list"), ["n7.example.ads.list."]);
    assert_eq!(named("*.n7.example.ads.list."), ["*.n7.example.ads.list."]);
    for absent in ["www.n7.example.ads.list.", "rpz-set.ads.list.", "a%5C003ads.list.", "a..b", "list."] {
        assert_eq!(named(absent), [""; 0], "{absent}");
    }

    let mut domains = Vec::from_iter((0..NAMES).map(|number| format!("n{number}.example")));
    domains.push("good.n5000.example".to_owned());
    domains.sort();
    let owners = domains.iter().flat_map(|name| [format!("{name}.ads.list."), format!("*.{name}.ads.list.")]);
    let mut owners = Vec::from_iter(owners.chain(["ads.list."; 2].map(str::to_owned)));
    owners.sort();
    let has_all_owners = |mut found: Vec<String>| {
        found.sort();
        found == owners
    };
    let growth = memory_growth(&node, || {
        assert!(names_in(&json("/v1/zones/ads.list/names")) == domains);
        assert!(has_all_owners(names_in(&json(zone)["rrsets"])));
        let exported = get(&format!("{zone}/export"), "text/plain");
        assert!(has_all_owners(exported.lines().filter_map(|it| Some(it.split_once('\t')?.0.to_owned())).collect()));
        assert!(json(&format!("{zone}/export"))["zone"] == exported);
    });
    assert!(growth < 40, "{growth} MB");
}
