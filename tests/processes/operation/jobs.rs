//! The list of the background jobs of all nodes.

use serde_json::Value;

use crate::support::cluster::Cluster;
use crate::support::harness::*;

fn report(node: &Node) -> Value {
    serde_json::from_str(&node.told(&["job", "list", "--json"])).expect("JSON")
}

/// The nodes on which the refresh of a secondary zone fails, with the errors.
fn failing(report: &Value) -> Vec<(String, String)> {
    let nodes = report["nodes"].as_object().expect("nodes");
    let jobs = nodes.iter().flat_map(|(node, jobs)| jobs.as_array().expect("jobs").iter().map(move |job| (node, job)));
    let failing = jobs.filter(|(_, job)| job["name"] == "secondary zone refresh" && job["failing"] == 1);
    failing.map(|(node, job)| (node.clone(), word(&job["error"]))).collect()
}

#[test]
fn every_node_lists_a_failing_job_with_its_owner_and_its_error() {
    let mut cluster = Cluster::start(3);
    let (primary, _, _) = free_sockets();
    cluster.nodes[0].told(&["zone", "mirror", "absent.example", &primary.to_string()]);
    for node in &cluster.nodes {
        let (owner, error) = wait_for("one node to fail", || {
            let report = report(node);
            let is_complete = report["nodes"].as_object().is_some_and(|nodes| nodes.len() == 3);
            failing(&report).pop().filter(|_| is_complete).ok_or(report)
        });
        assert!(error.contains("absent.example"), "{error}");
        until("the text to name it", || {
            node.told(&["job", "list"]).contains(&format!("{owner}: secondary zone refresh: absent.example"))
        });
    }
    cluster.nodes[2].signal("STOP");
    let listed = cluster.nodes[0].ctl(&["job", "list"]);
    cluster.nodes[2].signal("CONT");
    assert!(listed.status.success() && said(&listed).contains("node3 did not answer"), "{}", said(&listed));
    cluster.nodes[2].terminate();
    until("the stopped member", || report(&cluster.nodes[0])["down"][0] == "node3");
}
