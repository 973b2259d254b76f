//! List settings near their size limit of 4 MiB.

use serde_json::json;

use super::fixture::*;

const KEY: &str = "resolver.private-domains";

/// A request that sets this many domains of 200 bytes below a top-level domain of three letters.
fn request(count: usize, tld: &str) -> String {
    let label = "a".repeat(62);
    let domains = Vec::from_iter((0..count).map(|number| format!("n{number:06}.{label}.{label}.{label}.{tld}")));
    json!({ "key": KEY, "value": domains }).to_string()
}

#[test]
#[ignore = "only with --all: takes over a minute"]
fn one_request_sets_a_list_up_to_the_limit() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    let (node, other) = (&cluster.nodes[0], &cluster.nodes[1]);
    let has_all = |tld: &str| other.told(&["settings", "show", KEY]).matches(&format!(".{tld}")).count() == 20_000;
    for tld in ["one", "two"] {
        let response = node.control("POST", "/v1/settings", &request(20_000, tld));
        assert_eq!(response.status, 200, "{:.200}", response.body);
        until("the list on the other node", || has_all(tld));
    }
    let refused = node.control("POST", "/v1/settings", &request(21_000, "six"));
    assert!(refused.status == 422 && refused.body.contains("longer than 4194304 bytes"), "{:.200}", refused.body);
    let refused = node.control("POST", "/v1/settings", &request(42_000, "ten"));
    assert!(refused.status == 413 && refused.body.contains("smaller parts"), "{:.200}", refused.body);
    assert!(other.log().lines().all(|line| line.len() < 10_000), "the log has a whole value");
    node.told(&["settings", "undo"]);
    until("the first list on the other node", || has_all("one"));
}
