//! The PowerDNS API on several nodes.

use super::fixture::*;

#[test]
fn a_deleted_zone_is_gone_on_all_nodes_before_the_response() {
    let Cluster { nodes, .. } = Cluster::start(3);
    let deleted = nodes[0].control("DELETE", "/api/v1/servers/localhost/zones/example.test.", "");
    assert_eq!(deleted.status, 204, "{deleted:?}");
    for node in &nodes {
        assert_eq!(node.lookup("www.example.test.", "A"), [""; 0], "on {}", node.name);
    }
}

#[test]
fn the_deletion_of_a_zone_logs_its_warnings() {
    let node = Scene::new().serving_node("node1");
    node.run_all("view add inside 10.77.1.0/24\nrecord add example.test www A 10.66.0.1 --view inside");
    assert_eq!(node.control("DELETE", "/api/v1/servers/localhost/zones/example.test.", "").status, 204);
    assert!(node.log().lines().any(|line| line.contains("has a warning") && line.contains("inside")), "{}", node.log());
}
