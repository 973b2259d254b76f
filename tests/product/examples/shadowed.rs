//! Records that exclude each other after a merge.

use super::fixture::*;
use crate::world::Node;

#[test]
fn an_undo_among_shadowed_records_removes_only_what_its_change_has_added() {
    let cluster = Cluster::start(2);
    let [one, other] = [&cluster.nodes[0], &cluster.nodes[1]];
    let add = |node: &Node, record: &str| {
        node.run(&format!("record add {ORIGIN} app {record}"));
        word(&node.get("/v1/changes?limit=1")[0]["id"])
    };
    other.isolate();
    let (address, _, text) = (add(one, "A 192.0.2.1"), add(other, "CNAME cdn.public.net."), add(one, "TXT one"));
    cluster.scene.world.heal();
    cluster.await_equal();
    other.told(&["undo", "--id", &text, "--yes"]);
    cluster.await_answer("app.example.test.", "CNAME", &["cdn.public.net."]);
    assert!(other.get("/v1/conflicts").to_string().contains("192.0.2.1"));
    other.told(&["undo", "--id", &address, "--yes"]);
    other.told(&["record", "remove", ORIGIN, "app", "CNAME"]);
    assert_eq!(other.ask("127.0.0.1", "app.example.test.", "A").rcode, "NXDOMAIN");
}

#[test]
fn an_undo_reports_the_shadowed_record_that_it_does_not_restore() {
    for rtype in ["", " A"] {
        let cluster = Cluster::start(2);
        cluster.partition([
            &["record add example.test app A 192.0.2.1"],
            &["record add example.test app CNAME cdn.public.net."],
        ]);
        cluster.nodes[0].run(&format!("record remove example.test app{rtype}"));
        let said = cluster.nodes[0].ctl(&["undo", "--yes"]).said();
        assert!(said.contains("were shadowed: app.example.test. A 192.0.2.1"), "{said}");
        cluster.await_answer("app.example.test.", "CNAME", &["cdn.public.net."]);
    }
}

#[test]
fn a_name_that_a_merge_leaves_below_a_dname_is_reported_until_it_is_removed() {
    let cluster = Cluster::start(2);
    cluster.partition([&["record add example.test d DNAME public.net."], &["record add example.test a.d A 192.0.2.1"]]);
    let node = &cluster.nodes[0];
    let reason = "a.d.example.test. lies below the DNAME at d.example.test., so it cannot exist; remove one";
    until("the report", || node.status()["held"].to_string().contains(reason));
    node.run("record remove example.test a.d");
    cluster.await_files(ORIGIN);
}

#[test]
fn an_undo_does_not_restore_a_conflict_of_local_names() {
    let cluster = Cluster::start(2);
    cluster.partition([&["local add nas.lan A 10.0.0.1"], &["local add nas.lan CNAME cdn.public.net."]]);
    assert_eq!(cluster.nodes[0].get("/v1/conflicts")["configuration"][0]["name"], "nas.lan.");
    cluster.nodes[0].run("local remove nas.lan A");
    let output = cluster.nodes[0].ctl(&["undo", "--yes"]);
    assert!(!output.is_ok() && output.said().contains("cannot have a CNAME beside"), "{}", output.said());
}
