//! Monitoring without a token: the metrics and `status --check`.

use std::fs;

use crate::operation::http::{curl, with_http};
use crate::support::harness::*;

/// The value of a sample without labels.
fn total(at: &str, name: &str) -> Option<u64> {
    let page = curl(at, "/metrics", &[]).1;
    page.lines().find_map(|line| line.strip_prefix(&format!("grapevine_{name} "))?.parse().ok())
}

#[test]
fn a_scrape_without_a_token_has_the_totals_that_the_alerts_need() {
    let (scene, closed) = (Scene::new(), free_address());
    let (mut node, at) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    node.told(&["settings", "set", "checks.networks", "127.0.0.0/8"]);
    node.told(&["record", "add", ORIGIN, "app", "A", &closed.ip().to_string()]);
    node.told(&["record", "add", ORIGIN, "app", "CHECK", &format!("tcp:{}", closed.port()), "interval=1s"]);
    node.told(&["record", "add", ORIGIN, "shop", "ALIAS", "missing.example.test."]);
    node.told(&["dnssec", "sign", ORIGIN]);
    for (name, value) in
        [("zones", 1), ("alias_up", 0), ("check_name_up", 0), ("zone_conflicts", 0), ("zone_shadowed", 0)]
    {
        until(name, || total(&at, name) == Some(value));
    }
    let times = ["zone_signatures_expire_timestamp_seconds", "check_address_down_timestamp_seconds"];
    until("the times", || times.iter().all(|name| total(&at, name).is_some_and(|time| time > 0)));
    assert!(!curl(&at, "/metrics", &[]).1.contains(ORIGIN));
    let bearer = format!("Authorization: Bearer {}", node.told(&["token", "add", "scrape", "--scope", "read"]).trim());
    assert!(curl(&at, "/metrics", &["-H", &bearer]).1.contains("grapevine_zone_serial{zone=\"example.test.\"}"));

    node.told(&["check", "maintenance", "app.example.test", &closed.ip().to_string(), "--yes"]);
    until("no alert for an address in maintenance", || total(&at, times[1]).is_none());
}

#[test]
fn a_check_without_a_token_has_counts_and_its_exit_code() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    let check = || {
        let output = run(PROGRAM, &["status", "--check", "--server", &at]);
        (output.status.code(), said(&output))
    };
    until("a healthy node", || check() == (Some(0), "1 node serves 1 zone\n".to_owned()));
    node.save(ORIGIN, "www A\n");
    let (_, report) = wait_for("the held file", || Some(check()).filter(|it| it.0 == Some(1)).ok_or("healthy"));
    assert!(
        report.starts_with("1 node serves 1 zone; 1 thing needs attention\n") && !report.contains(ORIGIN),
        "{report}"
    );
    assert_eq!(node.metric("http_refused"), 0);
    node.terminate();
    assert_eq!(check().0, Some(3));
}

#[test]
fn an_explicit_setting_opens_or_closes_everything() {
    let paths = ["/readyz", "/metrics", "/v1/summary", "/v1/status", "/v1/zones/example.test/show"];
    for (setting, readable) in [("http.anonymous = false", 1), ("", 3), ("http.anonymous = true", 5)] {
        let scene = Scene::new();
        let (mut node, at) = with_http(&scene, "one");
        fs::write(node.home.join("grapevine.toml"), setting).expect("the directory is ours");
        node.save(ORIGIN, ZONE);
        node.start();
        until("the zone", || node.zone(ORIGIN).is_some() && curl(&at, "/readyz", &[]).0 == "200");
        for (index, path) in paths.iter().enumerate() {
            assert_eq!(curl(&at, path, &[]).0, if index < readable { "200" } else { "401" }, "{setting}: {path}");
        }
        assert_eq!(curl(&at, "/metrics", &[]).1.contains(ORIGIN), readable == paths.len(), "{setting}");
    }
}
