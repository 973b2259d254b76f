//! The permissions that the routes of all features require.

use axum::http::Method;
use grapevine_control::admin::{names_in, needed};
use grapevine_control::api::Needs;
use grapevine_dns::zone::Name;

use crate::features::routes;

#[test]
fn every_request_needs_the_least_right_that_is_safe() {
    let of = |needs: Needs, zone: &str| (needs, Some(zone.parse().expect("a name")));
    let routes = routes();
    for (method, path, expected) in [
        (Method::GET, "/", (Needs::Nobody, None)),
        (Method::GET, "/readyz", (Needs::Nobody, None)),
        (Method::GET, "/metrics", (Needs::Monitor, None)),
        (Method::GET, "/v1/status", (Needs::Reader, None)),
        (Method::GET, "/v1/tsig", (Needs::Admin, None)),
        (Method::GET, "/v1/backup", (Needs::Admin, None)),
        (Method::GET, "//v1/backup", (Needs::Admin, None)),
        (Method::POST, "/v1/zones/a.example./records", of(Needs::RecordEditor, "a.example.")),
        (Method::POST, "/v1/zones/0%2f25.2.0.192.in-addr.arpa/delete", of(Needs::Editor, "0/25.2.0.192.in-addr.arpa.")),
        (Method::POST, "/v1/zones/a%zz/delete", of(Needs::Editor, "a%zz.")),
        (Method::POST, "/v1/zones/a%ff/delete", (Needs::Admin, None)),
        (Method::POST, "/v1/zones/a.example./approve", of(Needs::Editor, "a.example.")),
        (Method::POST, "/v1/zones/a.example./drop", of(Needs::Editor, "a.example.")),
        (Method::PUT, "/api/v1/servers/localhost/zones/a.example.", of(Needs::Editor, "a.example.")),
        (Method::DELETE, "/api/v1/servers/localhost/zones/a.example.", of(Needs::Editor, "a.example.")),
        (Method::POST, "/v1/zones/a.example./mirror", (Needs::Admin, None)),
        (Method::POST, "/v1/members/ns1/forget", (Needs::Admin, None)),
        (Method::GET, "/v1/blocking", (Needs::PolicyReader, None)),
        (Method::POST, "/v1/zones/kids.group/block", of(Needs::Editor, "kids.group.")),
        (Method::POST, "/v1/groups/remove", of(Needs::PolicyEditor, "rpz.")),
        (Method::DELETE, "/", (Needs::Admin, None)),
        (Method::GET, "/api/v1/servers/localhost/zones", (Needs::Reader, None)),
        (Method::POST, "/api/v1/servers/localhost/zones", (Needs::Editor, None)),
        (Method::PATCH, "/api/v1/servers/localhost/zones/a.example.", of(Needs::RecordEditor, "a.example.")),
        (Method::PATCH, "/api/v1/servers/localhost/zones/a%3D2Fb.example.", of(Needs::RecordEditor, "a/b.example.")),
    ] {
        assert_eq!(needed(&routes, &method, path), expected, "{method} {path}");
    }
}

#[test]
fn the_zone_of_a_reading_request_is_found_however_it_is_written() {
    for path in [
        "/v1/zones/rpz/show",
        "/v1/zones/RPZ./log",
        "/v1/zones/%72pz/diff",
        "/v1/zones/\\114pz/blame",
        "/v1/ask/rpz",
        "/v1/explain/https:%2F%2Frpz%2Fx",
        "/v1/explain/https:%2F%2Frpz%2F%zz",
        "/v1/resolver/cache/rpz",
        "/api/v1/servers/localhost/zones/rpz.",
        "/api/v1/servers/localhost/zones/=72pz/export",
    ] {
        let names: Vec<String> = names_in(&routes(), path).iter().map(Name::to_string).collect();
        assert!(names.iter().any(|name| name == "rpz."), "{path}: {names:?}");
    }
    assert!(names_in(&routes(), "/v1/zones").is_empty() && names_in(&routes(), "/metrics").is_empty());
}
