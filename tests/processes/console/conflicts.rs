//! The controls that resolve conflicts: between a draft and another user's edit, and between the sides of a partition.

use crate::support::browser::Browser;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, logged_in, undo};

fn www(node: &Node) -> String {
    let mut addresses = Vec::from_iter(answer(node, "www.example.test").lines().map(str::to_owned));
    addresses.sort();
    addresses.join(" ")
}

/// Runs commands on each of two nodes while the other one is down.
fn partition(cluster: &mut Cluster, lines: [&str; 2]) {
    cluster.nodes[1].kill();
    command(&cluster.nodes[0], lines[0]);
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    command(&cluster.nodes[1], lines[1]);
    cluster.nodes[0].start();
    cluster.await_equal();
}

fn change_www(browser: &Browser, address: &str) {
    browser.click("tr[data-key^='www.example.test. A '] .cell");
    browser.keys(address);
}

#[test]
fn a_draft_can_yield_to_another_edit_or_stand_beside_it() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "edit", "zones/example.test.");
    change_www(&browser, "192.0.2.81");
    command(node, "record set example.test www A 192.0.2.98");
    browser.click(".sides button >> Keep theirs");
    browser.await_no_text("main", "192.0.2.81");
    assert_eq!(www(node), "192.0.2.98");

    change_www(&browser, "192.0.2.82");
    command(node, "record set example.test www A 192.0.2.99");
    browser.click(".sides button >> Serve both");
    undo(&browser, "both addresses", || www(node) == "192.0.2.82 192.0.2.99");
    assert_eq!(www(node), "192.0.2.99");
}

#[test]
fn the_edits_of_both_sides_of_a_partition_can_be_chosen() {
    let mut cluster = cluster_with_pages(2);
    partition(
        &mut cluster,
        [
            "record set example.test www A 192.0.2.81 --wait local\nrecord add example.test app A 192.0.2.9 --wait local",
            "record set example.test www A 192.0.2.82 --wait local\nrecord add example.test app CNAME mail --wait local",
        ],
    );
    let [node, other] = [0, 1].map(|index| &cluster.nodes[index]);
    let browser = logged_in(node, "edit", "changes");
    browser.click("[data-key^=shadow] button >> Serve this instead");
    undo(&browser, "the address", || answer(other, "app.example.test") == "192.0.2.9");
    assert_eq!(www(other), "192.0.2.81 192.0.2.82");
    browser.click("[data-key^=contest] button >> Serve this instead");
    undo(&browser, "one address", || !www(other).contains(' '));
}

#[test]
fn a_zone_that_was_created_twice_loses_one_version_and_a_held_file_is_applied() {
    let scene = Scene::new();
    let mut one = scene.serving_node("one");
    let mut two = scene.node("two").flag("--http", free_address());
    two.save(ORIGIN, &ZONE.replace("192.0.2.80", "192.0.2.99").replace("2026010100", "2026010105"));
    two.start();
    one.terminate();
    one = one.joining(&two);
    one.start();
    let browser = logged_in(&two, "admin", "changes");
    browser.click("main button >> Drop the one that is not served");
    until("the removal", || one.told(&["conflict", "list"]) == "no conflicts\n");
    assert_eq!(www(&one), "192.0.2.99");

    std::fs::remove_file(two.file(ORIGIN)).expect("the node has the file");
    browser.click("main .note button >> Delete the zone");
    browser.click("dialog button.main");
    until("the deletion", || one.zone(ORIGIN).is_none());
    browser.click(".diary button >> deleted example.test");
    until("the zone", || www(&one) == "192.0.2.99");
}
