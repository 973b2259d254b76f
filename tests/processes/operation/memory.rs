//! The memory of a node.

use crate::support::cluster::Cluster;
use crate::support::harness::*;

#[test]
fn a_small_node_takes_no_huge_pages() {
    let cluster = Cluster::start_each(1, |_| Vec::new());
    let status = format!("/proc/{}/status", cluster.nodes[0].id());
    until("small pages", || std::fs::read_to_string(&status).expect("it runs").contains("THP_enabled:\t0"));
}
