//! Plants a marker in a view, and looks for it over HTTP.

use serde_json::{Value, json};

use super::fixture::*;
use crate::world::Response;

/// The marker's name and its address. The HTTP client, 10.77.8.8, is inside the view's networks.
const MARKERS: [&str; 2] = ["secret", "10.66.66.66"];

const PLANT: &str = "settings set dns.reverse-names true
    settings set devices.forwarders 127.1.0.53
    access add 127.1.0.2 transfer all
    zone catalog members.test
    dnssec sign example.test
    view add inside 127.1.0.0/16 10.77.8.8
    record add example.test secret A 10.66.66.66 --view inside --note secret
    record add example.test ns2 A 10.66.66.66 --view inside
    record add example.test secret CHECK tcp:1 --view inside --yes
    record add example.test secret-loop ALIAS secret-loop --view inside --yes
    record add example.test own ALIAS secret --view inside
    record add example.test public ALIAS ns2
    record add example.test sly ALIAS ns2.example.test.@inside.
    record add example.test slyer CNAME ns2.example.test.@inside.
    zone add secret.test --view inside
    dnssec sign secret.test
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
fn no_http_route_shows_the_marker_without_the_scope_read() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(PLANT);
    for file in ["inside/secret.held", "inside/secret.1"] {
        node.save_zone(file, "secret A 10.66.66.66.\n");
    }
    until("the held files", || node.status()["held"].as_array().is_some_and(|held| held.len() == 2));
    let token = |scope: &str| node.told(&["token", "add", scope, "--scope", scope]);
    let get = |token: &str, path: &str| node.http_as(token, "GET", path, "").body;
    assert!(get(&token("read"), "/v1/zones/example.test.@inside/records").contains(MARKERS[1]));

    let document: Value = serde_json::from_str(&get("", "/v1/openapi.json")).expect("JSON");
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
    let weak = token("records");
    for route in routes.map(|(path, _)| path.as_str()).chain(others) {
        let names =
            [ORIGIN, "example.test.@inside", "ns2.example.test", "ns2.example.test.@inside", "www.corp.example"];
        let parameter = route.split('/').find(|part| part.starts_with('{'));
        let paths = parameter.map_or(vec![route.to_owned(), format!("{route}?text=sec&q=*")], |it| {
            names.map(|name| route.replace(it, name)).into()
        });
        for (path, token) in paths.iter().flat_map(|path| [(path, ""), (path, &weak)]) {
            assert_no_marker(path, &get(token, path));
        }
    }
}

#[test]
fn a_token_for_one_type_cannot_displace_a_cname() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all("view add inside\nrecord add example.test c CNAME www");
    let token = node.run_all("token add acme --scope records:example.test.@inside:*.example.test.@inside:TXT");
    for (name, status) in [("www", 200), ("c", 403)] {
        let body = format!(r#"{{"verb": "add", "lines": "{name} TXT x"}}"#);
        let response = node.http_as(&token, "POST", "/v1/zones/example.test.@inside/records", &body);
        assert_eq!(response.status, status, "{response:?}");
    }
}

#[test]
fn no_refusal_of_an_undo_names_a_view_to_a_token_for_records() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run("view add inside 127.1.0.0/16");
    node.run_all("zone add secret.test --view inside\nrecord add example.test db A 10.0.0.9 --view inside");
    let token = node.told(&["token", "add", "acme", "--scope", "records"]);
    let changes: Value = serde_json::from_str(&node.told(&["change", "list", "--json"])).expect("JSON");
    for number in 1..=changes[0]["number"].as_u64().expect("a number") {
        let body = json!({"number": number, "dry_run": true}).to_string();
        let Response { status, body: refusal, .. } = node.http_as(&token, "POST", "/v1/undo", &body);
        assert!(status != 200 && !refusal.contains("inside") && !refusal.contains("secret"), "{refusal}");
    }
}
