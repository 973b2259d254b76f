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
