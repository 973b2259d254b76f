//! `--json` of `undo` and `pause`: one JSON document, with the same effect as the plain command.

use serde_json::{Value, json};

use super::fixture::*;
use crate::world::Node;

fn output(node: &Node, command: &[&str]) -> Value {
    serde_json::from_str(&node.told(&[command, &["--json"]].concat())).expect("one JSON document")
}

#[test]
fn undo_prints_the_change_and_its_inverse_as_json() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    let address = || node.lookup("app.example.test", "A").join(" ");
    node.told(&["record", "add", ORIGIN, "app", "A", "192.0.2.7"]);
    let id = output(&node, &["change", "list"])[0]["id"].clone();
    let planned = output(&node, &["undo", "--dry-run"]);
    assert_eq!((&planned[0]["id"], &planned[0]["dry_run"]), (&id, &json!(true)), "{planned}");
    assert_eq!(address(), "192.0.2.7");
    let undone = output(&node, &["undo", "--id", id.as_str().expect("an id")]);
    assert_eq!(undone[0]["zones"][0]["changes"], json!(["- app.example.test. IN A 192.0.2.7"]), "{undone}");
    assert_eq!(address(), "");

    node.told(&["settings", "set", "dns.rotate", "true"]);
    assert_eq!(output(&node, &["undo"])[0]["description"], "dns.rotate = true");
}

#[test]
fn pause_prints_each_pause_with_its_group_and_its_end() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    node.told(&["group", "set", "kids", "192.0.2.17"]);
    assert_eq!(output(&node, &["pause"]), json!([]));
    assert_eq!(output(&node, &["pause", "10m"])["changed"], true);
    node.told(&["pause", "70m", "--group", "kids"]);
    let pauses = output(&node, &["pause"]);
    assert_eq!((&pauses[0]["group"], &pauses[1]["group"]), (&Value::Null, &json!("kids")));
    let [first_ms, second_ms] = [0, 1].map(|index| pauses[index]["until_ms"].as_u64().expect("a time"));
    assert_eq!((second_ms - first_ms) / 600_000, 6, "the second ends an hour later: {pauses}");
    output(&node, &["pause", "--end"]);
    assert_eq!(output(&node, &["pause"]), json!([pauses[1]]));
}
