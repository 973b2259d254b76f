//! Records that operators and their scripts edit directly on running nodes.

use super::fixture::*;

#[test]
fn an_edit_that_waited_for_all_is_answered_by_every_node_at_once() {
    let cluster = Cluster::start(5);
    for i in 0..20 {
        let (author, owner, address) = (&cluster.nodes[i % 5], format!("new{i}"), format!("10.1.0.{i}"));
        let told = author.told(&["record", "add", ORIGIN, &owner, "300", "A", &address, "--wait", "all"]);
        assert!(told.contains(&format!("+ {owner}.{ORIGIN}. 300 IN A {address}\n")), "{told}");
        assert!(told.contains("stored on 5 of 5 members"), "{told}");
        for node in &cluster.nodes {
            let answer = node.lookup(&format!("{owner}.{ORIGIN}"), "A");
            assert_eq!(answer, [&address[..]], "{} right after the edit on {}", node.name, author.name);
        }
    }
    cluster.await_equal();
    cluster.await_files(ORIGIN);
}
