//! The simulations that run a range of seeds. `scripts/check` selects them by the name of this module.

use grapevine_sim::runs::run_small;

use crate::{anycast, observations, service_addresses};

#[test]
fn service_addresses_have_a_holder_whatever_happens_to_the_nodes() {
    let expected = ["addresses taken", "crashes", "planned stops", "splits", "stops for a while"];
    run_small(service_addresses::run, &[212], &expected);
}

#[test]
fn a_node_announces_an_address_only_while_it_can_serve_it() {
    let expected = [
        "completed drains",
        "moments without a route",
        "restarts with a known fault",
        "returns for lack of another route",
    ];
    run_small(anycast::run, &[], &expected);
}

#[test]
fn answers_follow_from_the_written_records_and_the_outside_world() {
    run_small(observations::run, &[244, 310], &["observations", "restarts", "incremental transfers"]);
}
