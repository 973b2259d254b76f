//! ALIAS records: a zone's own name has the addresses of a name at a provider, on all nodes and for every client.

use std::time::Duration;

use hickory_server::proto::rr::RecordType;
use serde_json::{Value, json};

use crate::operation::http::{curl, with_http};
use crate::operation::shared_settings::outsider;
use crate::support::client::{dig, lookup};
use crate::support::harness::*;

const SHOP: &str = "shop.test";

/// Two nodes that resolve through another server, and that server. The first node has the API at this URL.
fn shop(scene: &Scene) -> (Node, Vec<Node>, String) {
    let outside = outsider(scene);
    let (first, url) = with_http(scene, "one");
    let mut first = first.flag("--upstream", outside.dns);
    first.start();
    let mut second = scene.node("two").joining(&first).flag("--upstream", outside.dns);
    second.start();
    let nodes = vec![first, second];
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
    nodes[0].told(&["zone", "add", SHOP, "--ns", "ns.test"]);
    until("the zone on both nodes", || nodes.iter().all(|node| !addresses(node, "SOA").is_empty()));
    (outside, nodes, url)
}

fn addresses(node: &Node, rtype: &str) -> Vec<String> {
    let mut found: Vec<String> = dig(node.dns, &["+short", SHOP, rtype]).lines().map(str::to_owned).collect();
    found.sort();
    found
}

fn await_address(nodes: &[Node], expected: &[&str]) {
    until(&format!("{expected:?} on all nodes"), || nodes.iter().all(|node| addresses(node, "A") == expected));
}

#[test]
fn an_alias_has_the_addresses_of_its_target_and_people_see_only_the_alias() {
    let scene = Scene::new();
    let (outside, nodes, _) = shop(&scene);
    let target = lookup(outside.dns, "www.corp.example.", RecordType::A).remove(0);
    let added = nodes[1].ctl(&["record", "add", SHOP, "@", "ALIAS", "www.corp.example."]);
    assert!(added.status.success() && !said(&added).contains("warning"), "{added:?}");
    await_address(&nodes, &[&target]);

    // The file has the alias alone, and deploying it changes nothing.
    let file = nodes[0].zones.join("shop.test.zone");
    let saved = wait_for("the file", || {
        let text = std::fs::read_to_string(&file).unwrap_or_default();
        if text.contains("ALIAS") { Ok(text) } else { Err(text) }
    });
    assert!(!saved.contains(&target), "{saved}");
    let shown = nodes[0].told(&["zone", "show", SHOP]);
    assert!(shown.contains(&format!("; shop.test. has the addresses of www.corp.example. now: {target}")), "{shown}");
    let serial = addresses(&nodes[0], "SOA");
    let copy = scene.path("shop.test.zone");
    std::fs::write(&copy, &shown).expect("the directory is ours");
    let applied = nodes[0].told(&["apply", text(&copy), "--prune"]);
    assert!(!applied.contains("- shop.test."), "{applied}");
    std::fs::write(&file, format!("{saved}new A 192.0.2.7\n")).expect("the directory is ours");
    until("the saved record", || !lookup(nodes[1].dns, "new.shop.test.", RecordType::A).is_empty());
    await_address(&nodes, &[&target]);
    let log = nodes[0].told(&["zone", "log", SHOP]);
    assert!(log.contains("ALIAS") && !log.contains(&target), "{log}");
    let why = nodes[0].told(&["explain", SHOP, "A"]);
    assert!(why.contains("addresses of www.corp.example."), "{why}");

    // A client that has seen everything but the address may go on.
    let seen = serial[0].split(' ').nth(2).expect("a serial").to_owned();
    let late = nodes[0].ctl(&["record", "add", SHOP, "late A 192.0.2.8", "--expect", &seen]);
    assert_eq!(late.status.code(), Some(4), "somebody has added a record since: {late:?}");

    // Addresses of people replace it, and it returns after them.
    nodes[0].told(&["record", "add", SHOP, "@ 60 A 192.0.2.99"]);
    await_address(&nodes, &["192.0.2.99"]);
    nodes[1].told(&["record", "remove", SHOP, "@ A 192.0.2.99"]);
    until_within_a_minute("the alias again", || addresses(&nodes[0], "A") == [&target[..]]);
    nodes[0].told(&["record", "remove", SHOP, "@", "ALIAS"]);
    until("no address", || nodes.iter().all(|node| addresses(node, "A").is_empty()));

    let circular = nodes[0].ctl(&["record", "add", SHOP, "@", "ANAME", "shop.test.", "--yes"]);
    assert!(circular.status.success() && said(&circular).contains("forms a loop"), "{circular:?}");
    let here = nodes[0].ctl(&["record", "set", SHOP, "@", "ALIAS", "www.provider.invalid."]);
    assert!(said(&here).contains("which has no address") && said(&here).contains("resolver.routes"), "{here:?}");
    nodes[0].told(&["record", "set", SHOP, "@", "ALIAS", "missing.corp.example."]);
    until("the notice", || {
        let notices = nodes[1].status()["overview"]["problems"].to_string();
        notices.contains("shop.test. is an alias of missing.corp.example.")
            && notices.contains("the alias is not answered")
    });
}

/// Each name has at most one edit a minute, and caches hold the former address.
fn until_within_a_minute(what: &str, mut look: impl FnMut() -> bool) {
    wait_within(Duration::from_mins(3), what, || if look() { Ok(()) } else { Err("not so") });
}

#[test]
fn clients_of_powerdns_make_and_keep_aliases() {
    let scene = Scene::new();
    let (_outside, nodes, url) = shop(&scene);
    let token = nodes[0].told(&["token", "add", "external-dns", "--scope", "edit"]);
    let key = format!("X-API-Key: {}", token.trim());
    let path = format!("/api/v1/servers/localhost/zones/{SHOP}.");
    let send = |method: &str, body: &Value| curl(&url, &path, &["-X", method, "-H", &key, "--data", &body.to_string()]);
    // external-dns turns each CNAME at an apex into this, with a note of its own beside it.
    let rrset = |name: &str, rtype: &str, content: &str| {
        json!({"name": name, "type": rtype, "ttl": 300, "changetype": "REPLACE", "comments": [],
            "records": [{"content": content, "disabled": false, "set-ptr": false}]})
    };
    let heritage = "\"heritage=external-dns,external-dns/owner=default\"";
    let body = json!({"rrsets": [
        rrset("shop.test.", "ALIAS", "www.corp.example."),
        rrset("shop.test.", "TXT", heritage),
        rrset("app.shop.test.", "CNAME", "www.corp.example."),
    ]});
    assert_eq!(send("PATCH", &body).0, "204");
    until("the address", || nodes.iter().all(|node| addresses(node, "A").len() == 1));
    let read = || serde_json::from_str::<Value>(&send("GET", &Value::Null).1).expect("JSON");
    let types = |zone: &Value| -> Vec<String> {
        let rrsets = zone["rrsets"].as_array().expect("a list").iter();
        rrsets.filter(|rrset| rrset["name"] == "shop.test.").map(|rrset| word(&rrset["type"])).collect()
    };
    let zone = read();
    assert!(types(&zone).contains(&"ALIAS".to_owned()) && !types(&zone).contains(&"A".to_owned()), "{zone}");
    let gone = json!({"rrsets": [{"name": "shop.test.", "type": "ALIAS", "changetype": "DELETE"}]});
    assert_eq!(send("PATCH", &gone).0, "204");
    until("no address", || nodes.iter().all(|node| addresses(node, "A").is_empty()));
}

#[test]
fn an_adopted_alias_follows_its_target_and_records_without_effect_are_reported() {
    let scene = Scene::new();
    let (primary, node) = (outsider(&scene), scene.serving_node("one"));
    let records = "app ALIAS www\nflat ALIAS www\nfixed ALIAS www\nfixed 300 A 192.0.2.9\nlua TYPE65402 \\# 3 000100";
    primary.told(&["record", "add", "corp.example", records, "--yes"]);
    let overrides = "near ALIAS www\nnear 60 A 192.0.2.7\nfar ALIAS note.example.test.\nfar 60 A 192.0.2.6";
    primary.told(&["zone", "add", "example.test", "--ns", "ns.test"]);
    primary.told(&["record", "add", "corp.example", overrides, "--yes"]);
    primary.told(&["settings", "set", "dns.also-notify", &node.dns.to_string()]);
    node.told(&["zone", "mirror", "corp.example", &primary.dns.to_string()]);
    let await_answer = |label: &str, address: &str| {
        until(label, || lookup(node.dns, &format!("{label}.corp.example."), RecordType::A) == [address]);
    };
    await_answer("app", "192.0.2.80");
    primary.told(&["record", "batch", "corp.example", "remove flat\nadd flat A 192.0.2.8"]);
    await_answer("flat", "192.0.2.8");
    let transferred = node.zone("corp.example").expect("the zone")["serial"].to_string();
    let (adopted, status) = (said(&node.ctl(&["zone", "adopt", "corp.example"])), node.status().to_string());
    assert!(
        adopted.contains("app.corp.example. follows") && adopted.contains("flat.corp.example. was an alias"),
        "{adopted}"
    );
    for shown in [adopted, status] {
        assert!(shown.contains("LUA record") && shown.contains("its own A records override"), "{shown}");
    }
    await_answer("near", "192.0.2.7");
    let log = node.told(&["zone", "log", "corp.example"]);
    node.told(&["zone", "undo", "corp.example", log.split_whitespace().next().expect("a serial")]);
    assert!(
        node.told(&["zone", "show", "corp.example"]).lines().any(|it| it.ends_with(".2.6") && !it.starts_with(';'))
    );
    node.told(&["record", "remove", "corp.example", "app", "A"]);
    for address in ["192.0.2.81", "192.0.2.82"] {
        node.told(&["record", "set", "corp.example", "www", "A", address]);
        await_answer("app", address);
        await_answer("fixed", "192.0.2.9");
        node.told(&["zone", "rollback", "corp.example", &transferred, "--yes"]);
    }
}

#[test]
fn many_aliases_of_one_target_share_their_lookups_and_versions() {
    let scene = Scene::new();
    let (outside, nodes, _) = shop(&scene);
    let serial = || nodes[0].zone(SHOP).expect("the zone")["serial"].as_u64().expect("a number");
    nodes[0].told(&["settings", "set", "resolver.dns64", "64:ff9b::/96"]);
    let aliases: String = (0..400).map(|number| format!("a{number} ALIAS www.corp.example.\n")).collect();
    let before = serial();
    nodes[0].told(&["record", "add", SHOP, &aliases]);
    until("all addresses", || dig(nodes[0].dns, &[SHOP, "AXFR"]).matches("192.0.2.80").count() == 400);
    assert!(serial() - before < 100, "{} versions", serial() - before);
    let metrics = outside.told(&["metrics"]);
    let counts = metrics.lines().filter(|line| line.starts_with("grapevine_queries_total"));
    let queries: u64 = counts.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum();
    assert!((2..100).contains(&queries), "{queries} queries");
}
