//! Sets of changes that are refused or change nothing.

use crate::operation::http::{curl, with_http};
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, until};

/// The lines of the list about changes that people made, without numbers and times.
fn listed(node: &Node) -> Vec<String> {
    let list = node.told(&["change", "list"]);
    list.lines().map(|line| line.splitn(3, "  ").last().expect("three columns").to_owned()).collect()
}

#[test]
fn a_refused_set_leaves_no_zone_and_a_needless_setting_no_change() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    let token = node.told(&["token", "add", "ci", "--scope", "admin"]);
    let bearer = format!("Authorization: Bearer {}", token.trim());
    let send = |changes: &str| {
        let body = format!(r#"{{"changes":[{changes}]}}"#);
        let (status, answer) = curl(&at, "/v1/changes", &["-H", &bearer, "-d", &body]);
        (status, serde_json::from_str::<serde_json::Value>(&answer).unwrap_or_else(|_| answer.into()))
    };
    let block = r#"{"block":{"names":["ads.test"]}}"#;
    let refused = send(&format!(r#"{block},{{"delete":"nowhere.test."}}"#));
    assert_eq!(refused.0, "404", "{refused:?}");
    assert!(node.zone("rpz").is_none(), "a refused set made a policy zone");
    let made = send(block);
    assert!(made.0 == "200" && made.1["changed"] == true, "{made:?}");
    until("the policy zone", || node.zone("rpz").is_some());

    let setting = r#"{"setting":{"key":"dns.rotate","value":["true"]}}"#;
    assert_eq!(send(setting).1["changed"], true);
    until("the setting", || node.told(&["settings"]).contains("dns.rotate = true"));
    let before = listed(&node);
    let again = send(setting);
    assert!(again.0 == "200" && again.1["changed"] == false && again.1["set"].is_null(), "{again:?}");
    assert_eq!(listed(&node), before);
}
