//! Rules of lists and imports that are taken exactly, approximated with a report, or refused.

use std::fs;

use serde_json::json;

use super::fixture::*;
use crate::world::Node;

pub(super) fn publish(node: &Node, url: &str, content: &str) {
    node.world.outside().lists.insert(url.to_owned(), content.to_owned());
}

fn is_blocked(node: &Node, name: &str) -> bool {
    node.blocks(CLIENT, name, &[])
}

#[test]
fn a_list_has_thousands_of_partial_patterns_and_reports_the_narrowed_ones() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let node = &cluster.nodes[0];
    let patterns = String::from_iter((0..9001).map(|number| format!("ads{number}.example^\n")));
    publish(node, "http://l.test/ads", &format!("@@good-ads7.example^\n{patterns}"));
    node.run_all("blocklist add ads http://l.test/ads");
    until("the list", || is_blocked(node, "ads9000.example"));
    let names =
        ["my-ads8998.example", "x.ads7.example", "so-good-ads7.example", "my-ads9000.example", "ads7.example.net"];
    assert_eq!(names.map(|name| is_blocked(node, name)), [true, true, false, false, false]);
    let check = node.run_all("blocklist check http://l.test/ads");
    assert!(
        check.contains("2 partial patterns narrowed") && check.contains("ads9000.example^: it matches only"),
        "{check}"
    );
}

#[test]
fn a_top_level_domain_is_blocked_only_by_an_explicit_rule() {
    for padding in [0, 10_000] {
        let cluster = Cluster::start_each(1, |_| forwarding());
        let node = &cluster.nodes[0];
        let others = String::from_iter((0..padding).map(|number| format!("||n{number}.example^\n")));
        let rules = "||youtube^\n||*.zip^\n@@||good.zip^\n||*.xyz^$denyallow=abc.xyz\nword\n.mov\n";
        publish(node, "http://l.test/ads", &(others + rules));
        node.run_all("blocklist add ads http://l.test/ads");
        until("the list", || is_blocked(node, "www.youtube"));
        let names = ["a.b.zip", "spam.xyz", "www.good.zip", "www.abc.xyz", "a.word", "a.mov"];
        assert_eq!(names.map(|name| is_blocked(node, name)), [true, true, false, false, false, false]);
    }
}

#[test]
fn filters_are_checked_against_the_registry_and_follow_its_setting() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let node = &cluster.nodes[0];
    for mirror in ["one", "two"] {
        let registry =
            json!({"blocked_services": [{"id": "video", "name": "Video", "rules": [format!("||{mirror}.example^")]}]});
        for url in ["services.json", "services.json#video"] {
            publish(node, &format!("http://{mirror}.test/{url}"), &registry.to_string());
        }
    }
    node.run_all("settings set resolver.filter-source http://one.test");
    let enable = |name| json!({"changes": [{"filter": {"name": name, "enabled": true}}]}).to_string();
    assert_eq!(["vidoe", "video"].map(|name| node.control("POST", "/v1/changes", &enable(name)).status), [400, 200]);
    until("the filter", || is_blocked(node, "one.example"));
    publish(
        node,
        "http://own.test/services.json#video",
        r#"{"blocked_services":[{"id":"video","name":"V","rules":["||own.example^"]}]}"#,
    );
    node.run_all("blocklist add video-mine http://own.test/services.json#video");
    until("the user's own list", || is_blocked(node, "own.example"));
    node.run_all("settings set resolver.filter-source http://two.test");
    until("the new mirror", || is_blocked(node, "two.example") && !is_blocked(node, "one.example"));
    assert!(node.run_all("blocklist list --json").contains("http://two.test/services.json"));
}

#[test]
fn an_import_lifts_only_its_own_block_and_keeps_its_groups_apart() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let node = &cluster.nodes[0];
    let import = |name: &str, content: &str| {
        fs::write(cluster.scene.path(name), content).expect("it is ours");
        node.ctl(&["resolver", "import", text(&cluster.scene.path(name))]).said()
    };
    publish(node, "http://l.test/ads", "||ads.ok.corp.example^\n");
    node.run_all(
        "blocklist add ads http://l.test/ads\ngroup add kids 10.0.0.1\nsettings add resolver.allow 10.0.0.0/8",
    );
    import("dnsmasq.conf", "no-hosts\naddress=/corp.example/\nserver=/ok.corp.example/#\n");
    until("the list", || is_blocked(node, "ads.ok.corp.example"));
    assert_eq!(["x.corp.example", "www.ok.corp.example"].map(|name| is_blocked(node, name)), [true, false]);

    let client = "{name: kids, ids: [10.0.0.2], use_global_settings: false, filtering_enabled: false}";
    for _ in 0..2 {
        let said = import(
            "AdGuardHome.yaml",
            &format!("schema_version: 28\ndns: {{}}\nclients: {{persistent: [{client}]}}\n"),
        );
        assert!(said.contains("kids-2"), "{said}");
    }
    assert!(!node.run_all("group list").contains("kids-3"));
    assert_eq!(["10.0.0.1", "10.0.0.2"].map(|client| node.blocks(client, "ads.ok.corp.example", &[])), [true, false]);

    let rules = "['||*^$client=10.0.0.3', '@@||school.example^$client=10.0.0.3']";
    import("AdGuardHome.yaml", &format!("schema_version: 28\ndns: {{}}\nuser_rules: {rules}\n"));
    assert_eq!(["games.example", "school.example"].map(|name| node.blocks("10.0.0.3", name, &[])), [true, false]);

    let domains = String::from_iter((0..101).map(|number| format!("local=/site{number}.example/\n")));
    assert!(import("dnsmasq.conf", &(domains + "no-hosts\n")).contains("101 local-only domains"));
}

#[test]
fn the_powerdns_api_takes_zone_text_without_an_soa_and_with_long_strings() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let create = |zone: String| {
        let body = json!({"name": "new.test.", "kind": "Native", "zone": zone});
        node.control("POST", "/api/v1/servers/localhost/zones", &body.to_string())
    };
    assert!(create("www 60 A 192.0.2.1\nbad 60 A x\n".to_owned()).body.contains("line 2 "));
    assert_eq!(create(format!("www 60 A 192.0.2.1\nkey 60 IN TXT \"{}\"\n", "k".repeat(300))).status, 201);
    assert_eq!(node.lookup("www.new.test", "A"), ["192.0.2.1"]);
    assert_eq!(node.lookup("key.new.test", "TXT")[0].matches('k').count(), 300);
}
