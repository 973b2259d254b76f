//! `--json` of `tsig show`: one JSON document, with a key that clients can use.

use serde_json::Value;

use crate::support::client::dig;
use crate::support::harness::{Node, Scene};

fn output(node: &Node, command: &[&str]) -> Value {
    serde_json::from_str(&node.told(&[command, &["--json"]].concat())).expect("one JSON document")
}

#[test]
fn the_key_that_tsig_show_prints_as_json_signs_a_query() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    node.told(&["tsig", "add", "deploy"]);
    let key = output(&node, &["tsig", "show", "deploy"]);
    let parts = ["algorithm", "name", "secret"].map(|field| key[field].as_str().expect("a string"));
    let response = dig(node.dns, &["-y", &parts.join(":"), "www.example.test"]);
    assert!(response.contains("status: NOERROR") && response.contains("TSIG PSEUDOSECTION"), "{response}");
}
