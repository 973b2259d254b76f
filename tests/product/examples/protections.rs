//! A protection, or logged data, ends only when the user names it.

use std::time::Duration;

use data_encoding::BASE64;
use serde_json::json;

use super::fixture::*;
use crate::world::{Message, Node, PRIMARY};

const SECRET: &[u8] = b"a secret of the tests";

fn add_key(node: &Node, name: &str) {
    node.told(&["tsig", "add", name, "--secret", &BASE64.encode(SECRET)]);
}

/// Whether an update with a key is accepted from an address.
fn may_update(node: &Node, zone: &str, key: &str, client: &str) -> bool {
    let update = Message::update(zone, true, &format!("{key}.{zone}"), "TXT", client);
    node.world.run_for(Duration::from_secs(1));
    let update = update.signed(key, SECRET, node.world.unix_time().as_secs());
    node.exchange(client, &[update])[0].answer().rcode == "NOERROR"
}

/// Lets the primary, which knows no key, serve a zone.
fn serve(scene: &Scene, origin: &str, more: &[&str]) {
    let head = ["SOA ns.test. host.test. 1 5 5 86400 60", "NS ns.test."].map(|it| format!("{origin} 60 {it}"));
    let records = head.into_iter().chain(more.iter().map(|it| (*it).to_owned())).collect();
    scene.world.outside().zones.insert(origin.to_owned(), records);
}

#[test]
fn a_secondary_zone_keeps_its_key_with_other_primaries_and_after_a_merge_has_left_it_none() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    serve(&cluster.scene, "m.test.", &[]);
    add_key(node, "xfr");
    node.run("zone mirror m.test 192.0.2.201 192.0.2.202 --key xfr");
    cluster.await_equal();
    cluster.apart(|side, node| drop(node.run(&format!("zone mirror m.test 192.0.2.20{}", side + 1))));
    let config = cluster.scene.path("named.conf");
    std::fs::write(&config, format!("zone m.test {{ type secondary; primaries {{ {PRIMARY}; }}; }};"))
        .expect("writable");
    for command in [format!("zone mirror m.test {PRIMARY}"), format!("zone import {}", text(&config))] {
        node.run(&command);
        until("the unsigned response", || node.run("zone mirror").contains("not signed with the key"));
        assert_eq!(node.serial("m.test"), None);
    }
    let contradiction = json!({ "primaries": [PRIMARY], "key": "xfr", "no_key": true }).to_string();
    assert_eq!(node.control("POST", "/v1/zones/m.test/mirror", &contradiction).status, 422);
    node.run(&format!("zone mirror m.test {PRIMARY} --no-key"));
    until("the zone", || node.serial("m.test").is_some());
}

#[test]
fn a_catalog_zone_stays_one_with_other_primaries() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    serve(&cluster.scene, "cat.test.", &["version.cat.test. 60 TXT 2", "a.zones.cat.test. 60 PTR m.test."]);
    serve(&cluster.scene, "m.test.", &[]);
    node.run_all(&format!("zone mirror cat.test 192.0.2.201 --catalog\nzone mirror cat.test {PRIMARY}"));
    until("the member", || node.serial("m.test").is_some());
    node.run(&format!("zone mirror cat.test {PRIMARY} --no-catalog"));
    assert!(!node.run("zone mirror").contains("m.test"));
}

#[test]
fn an_update_key_of_the_powerdns_api_counts_only_from_the_networks_of_its_zone() {
    let node = &Cluster::start(1).nodes[0];
    let request = |method, kind: &str, values: &[&str]| {
        let path = format!("/api/v1/servers/localhost/zones/example.test./metadata/{kind}");
        node.control(method, &path, &json!({ "metadata": values }).to_string())
    };
    let set = |kind, values: &[&str]| assert_eq!(request("PUT", kind, values).status, 200);
    let accepted = |key| ["127.0.0.1", "10.1.0.1", "10.2.0.1"].map(|client| may_update(node, ORIGIN, key, client));
    let (keys, networks) = ("TSIG-ALLOW-DNSUPDATE", "ALLOW-DNSUPDATE-FROM");
    ["one", "two"].iter().for_each(|key| add_key(node, key));
    set(keys, &["one"]);
    assert_eq!(accepted("one"), [true, false, false]);
    set(networks, &["10.1.0.0/16"]);
    set(keys, &["one", "two"]);
    assert_eq!(["one", "two"].map(accepted), [[false, true, false]; 2]);
    assert!(request("GET", keys, &[]).body.contains(r#"["one","two"]"#));
    assert_eq!(request("PUT", networks, &["near"]).status, 422);
    set(networks, &["10.2.0.0/16"]);
    set(keys, &["two"]);
    assert_eq!(["one", "two"].map(accepted), [[false; 3], [false, false, true]]);
    let unsigned = Message::update(ORIGIN, true, "new.example.test", "A", "192.0.2.1");
    assert_eq!(node.exchange("10.2.0.1", &[unsigned])[0].answer().rcode, "REFUSED");
    let reader = node.told(&["token", "add", "reader", "--scope", "read"]);
    let listed = node.http_as(&reader, "GET", "/api/v1/servers/localhost/zones/example.test./metadata", "");
    assert!(listed.status == 200 && !listed.body.contains("10.2."), "{listed:?}");
    assert_eq!(request("DELETE", networks, &[]).status, 204);
    assert_eq!(accepted("two"), [true, false, false]);
    node.run("zone remove example.test --yes");
    assert_eq!(node.get("/v1/access"), json!([]));
}

#[test]
fn an_imported_key_counts_only_from_the_addresses_that_reach_its_view() {
    for (clients, allowed, option, expected) in [
        ("10/8", "key k", "", [true, true, false]),
        ("10/8", "key k", " --view in", [true, true, false]),
        ("10.1/16", "any", " --view in", [true, false, false]),
        ("key k", "10.2/16", "", [false, true, false]),
        ("!10.2/16; key k", "key k", "", [true, false, true]),
        ("!{ !10.1/16; any; }; key k", "key k", "", [true, false, false]),
        ("{ !10.1/16; key k; }", "key k", "", [false, true, true]),
        ("key k", "key k", "", [true; 3]),
        ("localnets", "key k", " --view in", [false; 3]),
    ] {
        let cluster = Cluster::start(1);
        let (node, path) = (&cluster.nodes[0], |name| cluster.scene.path(name));
        let config = format!(
            "key k {{ algorithm hmac-sha256; secret \"{}\"; }};
             view in {{ match-clients {{ {clients}; }}; zone a.test {{ type primary; file in; allow-update {{ {allowed}; }}; }}; }};
             view out {{ zone a.test {{ type primary; file out; }}; }};",
            BASE64.encode(SECRET)
        );
        let zone = "@ 60 SOA ns.test. host.test. 1 60 60 600 60\n@ 60 NS ns.test.\n";
        for (name, content) in
            [("named.conf", &config[..]), ("out", zone), ("in", &format!("{zone}www 60 A 10.0.0.1\n"))]
        {
            std::fs::write(path(name), content).expect("writable");
        }
        node.run(&format!("zone import {} --yes{option}", text(&path("named.conf"))));
        let accepted = ["10.1.0.1", "10.2.0.1", "192.0.2.9"].map(|client| may_update(node, "a.test", "k", client));
        assert_eq!(accepted, expected, "{config}{option}: {}", node.run("access list"));
    }
}

#[test]
fn a_setting_that_deletes_logged_queries_needs_a_confirmation() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run_all("settings set queries.disk true\nsettings set queries.keep 7d");
    node.ask("192.0.2.1", "www.example.test", "A");
    let is_logged = || node.run("query list").contains("192.0.2.1");
    until("the query", is_logged);
    let adguard = cluster.scene.path("AdGuardHome.yaml");
    std::fs::write(&adguard, "dns:\n  anonymize_client_ip: true\nschema_version: 29\n").expect("writable");
    let import = format!("resolver import {}", text(&adguard));
    for command in [
        "settings set queries.keep off",
        "settings set queries.keep 1h",
        "settings reset queries.keep",
        "settings undo queries.keep",
        "settings set queries.size 2MiB",
        "settings set queries.disk false",
        "settings set queries.addresses networks",
        "undo",
        &import,
    ] {
        let refused = node.ctl(&Vec::from_iter(command.split(' ')));
        assert!(!refused.is_ok() && refused.said().contains("--yes"), "{command}: {}", refused.said());
    }
    let upload =
        json!({ "name": "AdGuardHome.yaml", "content": BASE64.encode(&std::fs::read(&adguard).expect("it exists")) });
    for (route, body) in [("/v1/settings", json!({ "key": "queries.keep", "value": ["off"] })), ("/v1/import", upload)]
    {
        assert_eq!(node.control("POST", route, &body.to_string()).status, 428, "{route}");
    }
    node.run("settings set queries.keep 30d");
    assert!(is_logged());
    let preview = node.ctl(&["resolver", "import", text(&adguard), "--dry-run"]);
    assert!(preview.is_ok() && preview.said().contains("an undo does not restore them"), "{}", preview.said());
    node.run(&format!("{import} --yes"));
    until("the deletion", || !is_logged());
}
