//! Zone files that are saved while their zones change.

use std::fs;

use super::fixture::*;

#[test]
fn a_file_that_is_saved_right_after_the_deletion_of_its_zone_creates_it_again() {
    for (is_missing, address) in [(false, "192.0.2.80"), (false, "192.0.2.81"), (true, "192.0.2.80")] {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[0];
        if is_missing {
            node.kill();
            fs::remove_file(node.file(ORIGIN)).expect("the file exists");
            node.start();
            until("the missing file to be reported", || node.status()["held"][0].is_object());
        }
        node.told(&["zone", "remove", ORIGIN, "--yes"]);
        node.save_zone(ORIGIN, &ZONE.replace("192.0.2.80", address));
        cluster.await_answer("www.example.test.", "A", &[address]);
        cluster.await_files(ORIGIN);
    }
}
