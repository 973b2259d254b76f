//! Input that is valid but cannot work gets a warning, and its advice helps.

use crate::support::client::dig;
use crate::support::harness::*;

fn output(node: &Node, line: &str) -> String {
    Vec::from_iter(said(&node.ctl(&Vec::from_iter(line.split(' ')))).split_whitespace()).join(" ")
}

#[test]
fn a_zone_below_a_signed_one_needs_a_delegation() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.told(&["record", "add", ORIGIN, "old.lab A 192.0.2.1"]);
    assert!(output(&node, "zone add lab.example.test --yes").contains("hides the records"));
    let signed = output(&node, "dnssec sign example.test");
    until("the notice", || output(&node, "status").contains("does not delegate lab.example.test."));
    let record =
        signed.split_once("record add example.test. '").and_then(|(_, rest)| rest.split('\'').next()).expect(&signed);
    node.told(&["record", "add", ORIGIN, record]);
    until("the proof of the delegation", || {
        dig(node.dns, &["+dnssec", "lab.example.test", "DS"]).contains(" NS RRSIG")
    });
    assert!(!output(&node, "status").contains("does not delegate"));
    assert!(
        output(&node, "record add example.test new.lab TXT a").contains("lab.example.test., which hides this record")
    );
    assert!(output(&node, "record remove example.test lab NS").contains("does not delegate lab.example.test."));
}

#[test]
fn a_catalog_member_is_followed_once_the_clashing_zone_is_removed() {
    let scene = Scene::new();
    let (node, mut primary) = (scene.serving_node("one"), scene.node("primary").flag("--cluster", "other"));
    primary.start();
    for line in [
        "zone add example.test",
        "record add example.test far A 192.0.2.9",
        "zone add cat.test",
        "record add cat.test version TXT 2",
        "record add cat.test a.zones PTR example.test.",
        "access add 127.0.0.1 transfer all",
    ] {
        primary.told(&Vec::from_iter(line.split(' ')));
    }
    node.told(&["zone", "mirror", "cat.test", &primary.dns.to_string(), "--catalog"]);
    until("the notice", || output(&node, "status").contains("serves its own zone of that name"));
    node.told(&["zone", "remove", ORIGIN, "--yes"]);
    until("the primary's zone", || dig(node.dns, &["far.example.test"]).contains("192.0.2.9"));
}
