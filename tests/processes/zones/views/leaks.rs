//! Plants a marker in a view, and looks for it from outside.

use std::fs;

use serde_json::Value;

use super::clients::*;
use crate::operation::http::{curl, with_http};
use crate::operation::shared_settings::outsider;
use crate::support::harness::*;

/// The marker's name and its address. The HTTP client and the existing secondary are inside the view's networks.
const MARKERS: [&str; 2] = ["secret", "10.66.66.66"];
const PLANT: &str = "settings set dns.reverse-names true
    settings set devices.forwarders 127.1.0.53
    access add 127.1.0.2 transfer all
    zone catalog members.test
    dnssec sign example.test
    view add inside 127.1.0.0/16 127.0.0.1
    record add example.test secret A 10.66.66.66 --view inside --note secret
    record add example.test ns2 A 10.66.66.66 --view inside
    record add example.test secret CHECK tcp:1 --view inside
    record add example.test secret-loop ALIAS secret-loop --view inside
    record add example.test own ALIAS secret --view inside
    record add example.test public ALIAS ns2
    record add example.test sly ALIAS ns2.example.test.@inside.
    record add example.test slyer CNAME ns2.example.test.@inside.
    zone add secret.test --view inside
    local add www.corp.example A 10.66.66.66 --view inside";

fn assert_no_marker(request: &str, response: &str) {
    for marker in MARKERS.iter().filter(|marker| !request.contains(*marker)) {
        assert!(
            !response.contains(marker),
            "{request}: {}",
            &response[response.find(marker).unwrap_or(0).saturating_sub(200)..]
        );
    }
}

#[test]
fn no_query_and_no_transfer_from_outside_finds_the_marker() {
    let scene = Scene::new();
    let (upstream, node) = (outsider(&scene), scene.serving_node("one"));
    command(&upstream, "record add corp.example back CNAME ns2.example.test.");
    command(&node, &format!("settings set resolver.upstreams {}\n{PLANT}", upstream.dns));
    for query in [
        "own.example.test",
        "+rec www.corp.example",
        "+rec back.corp.example",
        "example.test NS",
        "-x 10.66.66.66",
        "+dnssec sed.example.test",
    ] {
        until(query, || {
            MARKERS.iter().any(|marker| dig_from(node.dns, INSIDE, &format!("+nocmd {query}")).contains(marker))
        });
        assert_no_marker(query, &dig_from(node.dns, OUTSIDE, query));
    }
    expect(node.dns, INSIDE, "-x 192.0.2.2", "");
    expect(node.dns, OUTSIDE, "public.example.test", "192.0.2.2");
    for query in [
        "ns2.example.test.@inside",
        "www.corp.example.@inside",
        "sly.example.test",
        "slyer.example.test",
        "+subnet=127.1.0.1 ns2.example.test",
    ] {
        assert_no_marker(query, &dig_from(node.dns, OUTSIDE, &format!("+rec {query}")));
    }
    until("the lower negative TTL", || dig_from(node.dns, OUTSIDE, "+short example.test SOA").ends_with(" 60\n"));

    let base = serial(node.dns, OUTSIDE);
    assert!(serial(node.dns, INSIDE) > base && serial(node.dns, "127.1.0.2") == base);
    let whole = [ORIGIN, "example.test.@inside", "members.test", "catalog.grapevine.invalid"]
        .map(|zone| format!("{zone} AXFR"));
    for query in whole.into_iter().chain((base - 8..base + 8).map(|serial| format!("{ORIGIN} IXFR={serial}"))) {
        ["127.1.0.2", INSIDE].iter().for_each(|client| assert_no_marker(&query, &dig_from(node.dns, client, &query)));
    }
    assert!(dig_from(node.dns, "127.1.0.2", "secret.test AXFR").contains("failed"));

    for (subnet, address, scope) in [
        ("127.1.5.0/24", "10.66.66.66", "/24/16"),
        ("127.2.0.0/24", "192.0.2.2", "/24/15"),
        ("127.0.0.0/24", "192.0.2.2", "/24/32"),
        ("0/0", "192.0.2.2", "/0/0"),
    ] {
        let response = dig_from(node.dns, "127.1.0.53", &format!("+subnet={subnet} ns2.example.test"));
        assert!(response.contains(address) && response.contains(scope), "{response}");
    }
}

#[test]
fn no_http_route_shows_the_marker_without_the_scope_read() {
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    command(&node, PLANT);
    for file in ["inside/secret.held", "inside/secret.1"] {
        fs::write(node.file(file), "secret A 10.66.66.66.\n").expect("the directory is ours");
    }
    until("the held files", || node.status()["held"].as_array().is_some_and(|held| held.len() == 2));
    let bearer =
        |scope: &str| format!("Authorization: Bearer {}", node.told(&["token", "add", scope, "--scope", scope]).trim());
    assert!(curl(&url, "/v1/zones/example.test.@inside/records", &["-H", &bearer("read")]).1.contains(MARKERS[1]));

    let document: Value = serde_json::from_str(&curl(&url, "/v1/openapi.json", &[]).1).expect("JSON");
    let routes = document["paths"]
        .as_object()
        .expect("routes")
        .iter()
        .filter(|(path, route)| route["get"].is_object() && !path.contains("openapi"));
    let others = [
        "/metrics",
        "/v1/events",
        "/api/v1/servers/localhost/zones",
        "/api/v1/servers/localhost/zones/{id}",
        "/api/v1/servers/localhost/search-data",
    ];
    let weak = bearer("records");
    for route in routes.map(|(path, _)| path.as_str()).chain(others) {
        let names =
            [ORIGIN, "example.test.@inside", "ns2.example.test", "ns2.example.test.@inside", "www.corp.example"];
        let parameter = route.split('/').find(|part| part.starts_with('{'));
        let paths = parameter.map_or(vec![route.to_owned(), format!("{route}?text=sec&q=*")], |it| {
            names.map(|name| route.replace(it, name)).into()
        });
        for (path, header) in paths.iter().flat_map(|path| [(path, "X-None: 1"), (path, &weak)]) {
            assert_no_marker(path, &curl(&url, path, &["-g", "--max-time", "3", "-H", header]).1);
        }
    }
}

#[test]
fn a_secondary_gets_a_valid_zone_and_the_catalog_of_its_view_and_no_difference_to_another() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    command(&node, &format!("{PLANT}\naccess add {INSIDE} transfer all --view inside"));
    until("the view's member", || dig_from(node.dns, INSIDE, "members.test AXFR").contains("secret.test."));
    assert_no_marker("", &dig_from(node.dns, "127.1.0.2", "members.test AXFR"));
    command(&node, "zone add two.test\nrecord add two.test dn DNAME other. --view inside");
    let known = dig_from(node.dns, INSIDE, "+short two.test SOA");
    for host in 0..6 {
        command(&node, &format!("record add two.test h{host}.dn TXT below"));
    }
    let own = dig_from(node.dns, INSIDE, "two.test AXFR");
    assert!(own.contains("DNAME") && !own.contains("below"), "{own}");
    let moved =
        dig_from(node.dns, "127.1.0.2", &format!("two.test IXFR={}", known.split(' ').nth(2).expect("a serial")));
    assert_eq!(moved.matches("SOA").count(), 1, "{moved}");
    command(&node, "access add 127.1.0.53 update all --view inside\nrecord add two.test c CNAME secret. --view inside");
    assert_no_marker("", &dig_from(node.dns, "127.1.0.53", "+rec +subnet=127.9.0.0/24 c.two.test SOA"));
    command(&node, "view remove inside");
    assert!(dig_from(node.dns, INSIDE, "two.test AXFR").contains("failed"));
}

#[test]
fn an_alias_in_the_base_ignores_an_upstream_that_returns_the_addresses_of_a_view() {
    let scene = Scene::new();
    let (upstream, node) = (outsider(&scene), scene.serving_node("one"));
    command(&upstream, "record add corp.example both A 10.66.66.66\nrecord add corp.example both A 10.0.0.1");
    command(&node, &format!("settings set resolver.upstreams {}\nview add inside", upstream.dns));
    command(&node, "local add both.corp.example A 10.66.66.66 --view inside");
    command(&node, "record add example.test public ALIAS both.corp.example.");
    expect(node.dns, OUTSIDE, "public.example.test", "10.0.0.1");
}

#[test]
fn a_token_for_one_type_cannot_displace_a_cname() {
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    command(&node, "view add inside\nrecord add example.test c CNAME www");
    let token = command(&node, "token add acme --scope records:example.test.@inside:*.example.test.@inside:TXT");
    let header = format!("Authorization: Bearer {}", token.trim());
    for (name, status) in [("www", "200"), ("c", "403")] {
        let body = format!(r#"{{"verb": "add", "lines": "{name} TXT x"}}"#);
        let response = curl(&url, "/v1/zones/example.test.@inside/records", &["-H", &header, "--json", &body]);
        assert_eq!(response.0, status, "{response:?}");
    }
}
