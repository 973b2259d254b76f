//! Input that is valid but cannot work gets a warning, and its advice helps.

use std::fs;

use super::fixture::*;
use crate::world::Node;

fn output(node: &Node, line: &str) -> String {
    Vec::from_iter(node.ctl(&Vec::from_iter(line.split(' '))).said().split_whitespace()).join(" ")
}

#[test]
fn names_that_never_match_get_a_warning() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    for (line, warning) in [
        (
            "token add a --scope records:example.test:_acme-challenge.www:TXT",
            "such as _acme-challenge.www.example.test.",
        ),
        ("token add b --scope records:example.test:*.dev", "such as *.dev.example.test."),
        ("token add c --scope records:example.test:a.example.test,b.example.test", "not a list"),
        ("token add e --scope records:www.example.test", "write records:example.test.:www.example.test."),
        ("record add example.test mx MX 10 mail.@", "so write mail"),
        ("settings add resolver.private-networks ::ffff:10.0.0.0/104", "matches no A record"),
        ("settings set resolver.dns64 ::ffff:0:0/96", "has no effect"),
        ("access add 192.0.2.1 update example.test @ A", "such as example.test."),
        ("record add example.test _sip._tls.@ TXT a", "literal @"),
        ("settings add queries.ignore-clients nobody", "no device has that name"),
        ("settings add resolver.private-domains a*.example", "has no effect"),
    ] {
        let output = output(&node, line);
        assert!(output.contains(warning), "{line}: {output}");
    }
    let file = scene.path("new.test.zone");
    fs::write(&file, "$TTL 60\n@ SOA a. b. 1 1 1 1 1\n@ NS a.\nwww.@ A 192.0.2.1\n").expect("ours");
    assert!(output(&node, &format!("apply {}", text(&file))).contains("literal @"));
    assert!(!output(&node, "token add d --scope records:example.test:*.dev.example.test").contains("warning"));
}

#[test]
fn an_ordinary_zone_is_neither_taken_over_nor_removed_as_a_catalog() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.told(&["record", "add", ORIGIN, "eu.zones A 192.0.2.7"]);
    for line in ["zone catalog example.test", "zone catalog example.test --remove"] {
        assert!(output(&node, line).contains("is an ordinary zone"), "{line}");
    }
    assert!(node.lookup("eu.zones.example.test", "A") == ["192.0.2.7"]);
    node.run_all("zone add cat.test\nzone catalog cat.test");
    assert_eq!(node.lookup("version.cat.test", "TXT"), ["\"2\""]);
    assert!(node.run("zone show cat.test").contains(ORIGIN));
}

#[test]
fn a_zone_with_another_purpose_is_not_treated_as_a_catalog() {
    let node = &Cluster::start(1).nodes.remove(0);
    node.run_all("zone mirror mirror.test 192.0.2.53\nzone add empty.test\nzone add parked.test");
    for record in ["A 192.0.2.1", "NS parked.test.", "MX 10 mail.example."] {
        node.run(&format!("record add parked.test @ {record}"));
    }
    node.run_all("zone add app.test\nrecord add app.test version TXT 1.4.2");
    node.run_all("zone add mail.test\nrecord add mail.test @ TXT v=spf1\nzone add manual.test");
    node.run_all("record add manual.test version TXT 2\nrecord add manual.test abc.zones PTR app.test.");
    node.run("apply p0.example tests/product/inputs/p0.example.zone");
    for (arguments, reason) in [
        ("mirror.test", "is a secondary zone"),
        ("rpz", "is reserved"),
        ("parked.test", "is an ordinary zone"),
        ("p0.example", "is signed elsewhere"),
        ("app.test", "is an ordinary zone"),
        ("mail.test", "is an ordinary zone"),
        ("manual.test", "has members of its own, such as abc.zones.manual.test"),
        ("app.test --remove", "is an ordinary zone"),
        ("empty.test --remove", "is no catalog"),
    ] {
        let refused = node.ctl(&Vec::from_iter(format!("zone catalog {arguments}").split(' ')));
        assert!(!refused.is_ok() && refused.stderr.contains(reason), "{arguments}: {}", refused.said());
    }
    assert!(node.zone("empty.test").is_some());
}

#[test]
fn a_catalog_that_has_not_arrived_gets_a_warning() {
    let cluster = Cluster::start(2);
    cluster.await_equal();
    // The node that generates the catalogs cannot store them.
    let arrivals = [0, 1].map(|index| {
        let (catalog, node, other) = (format!("cat{index}.test"), &cluster.nodes[index], &cluster.nodes[1 - index]);
        other.set_disk_full(true);
        let warnings = node.ctl(&["zone", "catalog", &catalog]).stderr;
        let has_arrived = node.zone(&catalog).is_some();
        assert_eq!(warnings.contains("does not serve the catalog yet"), !has_arrived, "{warnings}");
        other.set_disk_full(false);
        until("the catalog", || cluster.running().all(|node| node.zone(&catalog).is_some()));
        has_arrived
    });
    assert!(arrivals.contains(&false));
}
