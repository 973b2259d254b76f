//! The list of the background jobs.

use super::fixture::*;

#[test]
fn an_alias_without_addresses_counts_as_failing() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.told(&["record", "add", ORIGIN, "shop ALIAS absent.example.test."]);
    until("the problem", || {
        node.told(&["job", "list"]).contains("ALIAS update: shop.example.test.: its target has no")
    });
}
