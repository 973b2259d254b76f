//! The controls that resolve conflicts: between a draft and another user's edit, and between the sides of a partition.

use hickory_server::proto::rr::RecordType;

use crate::support::browser::{Browser, TAB};
use crate::support::client::{dig, lookup};
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::network::Net;
use crate::zones::views::clients::command;

use super::cluster::two_machines;
use super::{add_person, answer, cluster_with_pages, healthy_cluster, logged_in, type_password, undo, visit};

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
    browser.press("Edit www A");
    browser.keys(address);
}

#[test]
fn a_draft_can_yield_to_another_edit_or_stand_beside_it() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "edit", "zones/example.test.");
    change_www(&browser, "192.0.2.81");
    command(node, "record set example.test www A 192.0.2.98");
    browser.press("Show the conflict in www");
    browser.press("Keep this value");
    browser.await_no_text("main", "192.0.2.81");
    assert_eq!(www(node), "192.0.2.98");

    change_www(&browser, "192.0.2.82");
    command(node, "record set example.test www A 192.0.2.99");
    browser.press("Keep both");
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
    let browser = logged_in(node, "edit", "history");
    browser.press("Keep app.example.test. 3600 IN A 192.0.2.9");
    undo(&browser, "the address", || answer(other, "app.example.test") == "192.0.2.9");
    assert_eq!(www(other), "192.0.2.81 192.0.2.82");
    browser.press("Keep www*");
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
    let browser = logged_in(&two, "admin", "history");
    browser.press("Delete other version");
    until("the removal", || one.told(&["conflict", "list"]) == "no conflicts\n");
    assert_eq!(www(&one), "192.0.2.99");

    std::fs::remove_file(two.file(ORIGIN)).expect("the node has the file");
    browser.press("Delete zone…");
    browser.press("Delete zone");
    until("the deletion", || one.zone(ORIGIN).is_none());
    browser.press("Undo Deleted zone example.test");
    until("the zone", || www(&one) == "192.0.2.99");
}

#[test]
fn a_form_does_not_overwrite_what_another_user_has_changed_meanwhile() {
    let cluster = cluster_with_pages(1);
    let (node, browser) = (&cluster.nodes[0], logged_in(&cluster.nodes[0], "admin", "zones/example.test."));
    browser.press("Edit www A");
    browser.fill("TTL of www A", "77");
    command(node, "record set example.test www 500 A 192.0.2.80");
    browser.await_text("Records", "(TTL 500)");
    browser.press("Keep this value");

    command(node, "local add nas.lan A 10.0.0.1");
    visit(&browser, "local", "nas.lan");
    browser.press("Edit nas.lan A");
    command(node, "local set nas.lan A 10.0.0.2");
    browser.submit(&[("Value", "10.0.0.3")], "Save");
    browser.await_text("dialog", "Another user");
    assert_eq!(answer(node, "nas.lan"), "10.0.0.2");

    add_person(node, "ann", "admin");
    visit(&browser, "users", "ann");
    browser.press("Edit ann");
    command(node, "user set scope ann read");
    browser.submit(&[("Password", "battery staple")], "Save");
    browser.await_text("toast", "Saved the user");
    assert_eq!(node.told(&["user", "list"]).matches("admin").count(), 1);
}

#[test]
fn an_edit_in_the_table_conflicts_with_one_across_a_partition() {
    let mut cluster = healthy_cluster(2);
    cluster.nodes[1].terminate();
    let browser = logged_in(&cluster.nodes[0], "edit", "zones/example.test.");
    browser.await_text("banner", "1 stopped");
    change_www(&browser, "192.0.2.81");
    browser.press("Save changes");
    browser.await_text("toast", "Saved on 1 of 2 nodes");
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    command(&cluster.nodes[1], "record set example.test www A 192.0.2.82 --wait local");
    cluster.nodes[0].start();
    visit(&browser, "history", "was changed concurrently");
}

/// Has each browser replace the same record on its node, within a short outage of the link between the nodes.
fn save_at_once(net: &Net, nodes: &[Node], browsers: &[Browser]) {
    command(&nodes[0], "record set example.test www A 192.0.2.80 192.0.2.90 --wait all");
    for (browser, host) in browsers.iter().zip(1..) {
        browser.await_no_text("main", "changed concurrently");
        browser.await_text("Records", "192.0.2.80");
        change_www(browser, &format!("192.0.2.8{host}"));
        // The page holds its request back until the outage. The node first waits half of the timeout for the other node's files,
        // so the default would outlast the failure detection.
        browser.script(
            "const send = fetch;
            delete window.release;
            const hurried = options => ({ ...options, body: JSON.stringify({ ...JSON.parse(options.body), timeout: '3s' }) });
            window.fetch = (url, options) => options?.method !== 'POST' ? send(url, options)
                : new Promise(resolve => window.release = resolve).then(() => (window.fetch = send)(url, hurried(options)))",
        );
        browser.press("Save changes");
        until("the request", || browser.script("return 'release' in window") == true);
    }
    // Packets to a wrong MAC address are lost without an error, so the nodes keep waiting for each other.
    (0..2).for_each(|it| net.ip(it, &format!("neigh replace 10.98.0.{} lladdr 02:00:00:00:00:99 dev eth", 2 - it)));
    browsers.iter().for_each(|browser| drop(browser.script("release()")));
    for (node, host) in nodes.iter().zip(1..) {
        until("the edit", || {
            lookup(node.dns, "www.example.test.", RecordType::A).contains(&format!("192.0.2.8{host}"))
        });
    }
    (0..2).for_each(|it| net.ip(it, &format!("neigh del 10.98.0.{} dev eth", 2 - it)));
    for browser in browsers {
        browser.await_text("main", "www.example.test. A was changed concurrently");
        browser.await_text("toast", "Saved 1 change");
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn two_users_who_save_one_record_on_two_nodes_are_both_told() {
    let (scene, net) = (Scene::new(), Net::new(3));
    let nodes = two_machines(&scene, &net);
    until("the cluster level", || {
        nodes.iter().all(|node| node.status()["level"] == grapevine_configuration::system_tables::LEVEL)
    });
    add_person(&nodes[0], "ann", "edit");
    let browsers = [(1, "ops"), (2, "ann")].map(|(host, user)| {
        let browser = Browser::start(false);
        browser.open(&format!("https://10.98.0.{host}:8053/#zones/example.test."));
        type_password(&browser, user);
        browser
    });
    // On a busy machine, the outage can last until a node declares the other one down. That is a partition, which has its own tests.
    let failures = || nodes.iter().map(|node| node.log().matches(" is down").count()).sum::<usize>();
    let stays_connected = |_| {
        until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
        let before = failures();
        save_at_once(&net, &nodes, &browsers);
        failures() == before
    };
    assert!((0..5).any(stays_connected), "each outage was a partition");
    for browser in &browsers {
        browser.await_text("toast", "Conflict in www");
    }
    browsers[1].press("Keep www.example.test. 300 IN A 192.0.2.82, www.example.test. 300 IN A 192.0.2.90");
    until("the choice", || www(&nodes[0]) == "192.0.2.82 192.0.2.90");
    browsers[0].await_no_text("main", "changed concurrently");
}

#[test]
fn edits_in_an_rrset_keep_its_hidden_records_and_its_new_ttl() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, "record add example.test www A 192.0.2.71");
    let browser = logged_in(node, "edit", "zones/example.test.?text=2.71");
    change_www(&browser, "192.0.2.75");
    until("the whole RRset", || {
        browser.script("return performance.getEntries().some(it => it.name.includes('types=A'))") == true
    });
    command(node, "record remove example.test www A 192.0.2.71");
    browser.press("Use my value");
    until("both records", || www(node) == "192.0.2.75 192.0.2.80");
    browser.await_text("toast", "Saved");

    visit(&browser, "zones/example.test.", "192.0.2.80");
    change_www(&browser, &format!("192.0.2.76{TAB}77"));
    change_www(&browser, "192.0.2.70");
    browser.press("Save changes");
    until("both edits", || www(node) == "192.0.2.70 192.0.2.76");
    assert!(dig(node.dns, &["www.example.test"]).contains("\t77\t"));
}
