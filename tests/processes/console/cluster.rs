//! The controls of the Cluster page and of the first steps: members, service addresses, invitations and backups.

use crate::support::browser::Browser;
use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::network::Net;

use super::access::copied;
use super::journeys::empty_node;
use super::settings::value;
use super::{add_person, cluster_with_pages, keep, logged_in, type_password, undo, visit};

const VIRTUAL_IP: &str = "10.98.0.53";

/// Starts a node on each of the first two machines, adds the administrator `ops`, and moves the test to the third machine.
pub(super) fn two_machines(scene: &Scene, net: &Net) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..2 {
        let mut node = scene.node(&format!("ns{}", index + 1)).flag("--http", format!("10.98.0.{}:8053", index + 1));
        net.place(&mut node, index, 53);
        match nodes.first() {
            Some(first) => node = node.joining(first),
            None => node.save(ORIGIN, ZONE),
        }
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
    add_person(&nodes[0], "ops", "admin");
    net.enter(2);
    nodes
}

#[test]
fn the_cluster_page_invites_saves_a_backup_and_forgets_members() {
    let mut cluster = cluster_with_pages(2);
    let browser = logged_in(&cluster.nodes[0], "admin", "cluster");
    browser.press("Add node");
    let invitation = copied(&browser);
    let start = format!("grapevine join {} --token ", cluster.nodes[0].gossip);
    assert!(invitation.starts_with(&start) && invitation.len() > 50, "{invitation}");

    browser.download_to(&cluster.scene.path("downloads"));
    visit(&browser, "settings/backup", "Migration");
    browser.press("Download backup");
    let backup = wait_for("the file", || {
        let files = std::fs::read_dir(cluster.scene.path("downloads")).into_iter().flatten().flatten();
        files.map(|file| file.path()).find(|path| path.extension().is_some_and(|it| it == "backup")).ok_or("none")
    });
    let shown = said(&run(PROGRAM, &["restore", "--list", text(&backup)]));
    assert!(shown.contains(ORIGIN), "{shown}");
    for (view, is_killed) in [("cluster", true), ("dashboard", false)] {
        visit(&browser, view, "node2");
        if is_killed {
            cluster.nodes[1].kill();
            browser.await_text("Topology", "1 alive, 1 down");
            browser.await_text("Member events", "Failed");
            browser.await_text("Member events", "Suspected");
        } else {
            cluster.nodes[1].terminate();
            // The page can still show the earlier failure, whose button has the same label.
            browser.await_text("main", "node2 was stopped at");
        }
        browser.press(if is_killed { "Nodes > Remove… node2" } else { "Remove… node2" });
        browser.press("Remove node");
        until("the removal", || !cluster.nodes[0].told(&["status"]).contains("node2 "));
        if is_killed {
            browser.await_text("Member events", "removed by an administrator");
        }
        cluster.nodes[1].start();
        until("the return", || cluster.nodes.iter().all(|node| node.sees_alive(2)));
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn the_first_steps_subscribe_to_a_list_choose_a_provider_and_can_be_hidden() {
    // The node must reach neither the real provider nor the real list.
    let (scene, net) = (Scene::new(), Net::new(1));
    net.enter(0);
    let node = empty_node(&scene);
    let browser = logged_in(&node, "admin", "dashboard");
    browser.press("Choose upstreams");
    browser.select("Provider", "Cloudflare (DoT)");
    browser.click("switch", "Allow clients*");
    browser.press("Save");
    until("the upstreams", || value(&node, "resolver.upstreams").contains("cloudflare-dns.com"));
    assert!(!value(&node, "resolver.allow-local").contains("true"));
    undo(&browser, "the upstreams", || value(&node, "resolver.upstreams").contains("cloudflare-dns.com"));

    let is_subscribed = || node.told(&["blocklist", "list"]).contains("hagezi");
    browser.press("Choose a list");
    browser.select("List", "HaGeZi Multi Light");
    browser.press("Add list");
    undo(&browser, "the list", is_subscribed);
    node.told(&["group", "add", "kids"]);
    visit(&browser, "blocking", "Blocklists");
    browser.press("Choose a well-known list");
    browser.await_text("dialog", "GPL-3.0");
    browser.select("Applies to", "Group kids");
    browser.press("Add list");
    keep(&browser, "the list", || node.told(&["group", "list"]).contains("hagezi"));
    visit(&browser, "dashboard", "Second node");
    assert!(!browser.shows("Setup", "Blocklist"));
    browser.press("Add node");
    assert!(copied(&browser).starts_with("grapevine join "));
    browser.press("Hide setup");
    browser.await_no_text("main", "Second node");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_virtual_ip_is_added_handed_over_and_takes_the_console_along() {
    let (scene, net) = (Scene::new(), Net::new(3));
    let nodes = two_machines(&scene, &net);
    // During a handover, both nodes have the address for a moment.
    let holder = || {
        let index = net.holder(VIRTUAL_IP)?;
        let identity =
            dig(format!("{VIRTUAL_IP}:53").parse().expect("an address"), &["+short", "CH", "TXT", "id.server"]);
        identity.contains(&nodes[index].name).then_some(index)
    };
    let browser = Browser::start(false);
    browser.resize(1280, 900);
    browser.open("http://10.98.0.1:8053/#cluster");
    browser.click("link", "https://*");
    until("HTTPS", || browser.script("return location.protocol") == "https:");
    type_password(&browser, "ops");
    browser.press("Add address");
    browser.submit(&[("IP address", VIRTUAL_IP)], "Add address");
    keep(&browser, "a holder", || holder().is_some());
    browser.press(&format!("Remove {VIRTUAL_IP}"));
    browser.press("Continue anyway");
    undo(&browser, "the removal", || net.holder(VIRTUAL_IP).is_none());
    for page in ["cluster", "dashboard"] {
        let before = wait_for("a holder", || holder().ok_or("none"));
        visit(&browser, "cluster", &format!("VIP {VIRTUAL_IP}"));
        browser.press(&format!("Drain {}", nodes[before].name));
        until("the other holder", || holder() == Some(1 - before));
        browser.await_text("Service addresses", &format!("{} since", nodes[1 - before].name));
        visit(&browser, page, "End drain");
        browser.press("End drain*");
        until("the end of the drain", || !nodes[before].told(&["status"]).contains("drained"));
        // Until then, the next round would find this node's button.
        browser.await_no_text("main", "End drain");
    }

    browser.open(&format!("https://{VIRTUAL_IP}:8053/#zones/example.test."));
    type_password(&browser, "ops");
    browser.fill("Name", "typed");
    let last = wait_for("a holder", || holder().ok_or("none"));
    // The browser's connection stays open.
    net.plug(last, false);
    browser.await_text("toast", &format!("You are now connected to {}", nodes[1 - last].name));
    assert_eq!(browser.value("Name"), "typed");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_user_at_the_virtual_ip_drains_its_holder_and_stays_connected() {
    let (scene, net) = (Scene::new(), Net::new(3));
    let nodes = two_machines(&scene, &net);
    nodes[0].told(&["settings", "set", "dns.service", VIRTUAL_IP]);
    let first = wait_for("a holder", || net.holder(VIRTUAL_IP).ok_or("none"));
    let (drained, other) = (&nodes[first].name, &nodes[1 - first].name);
    let browser = Browser::start(false);
    browser.resize(1280, 900);
    browser.open(&format!("https://{VIRTUAL_IP}:8053/#cluster"));
    type_password(&browser, "ops");
    browser.press(&format!("Drain {drained}"));
    until("the handover", || net.holder(VIRTUAL_IP) == Some(1 - first));
    browser.await_text("page", &format!("Connected to {other}"));
    browser.await_text("Nodes", "Drained");
    let dns = format!("{VIRTUAL_IP}:53").parse().expect("an address");
    assert_eq!(dig(dns, &["+short", "www.example.test"]).trim(), "192.0.2.80");
    until("the outcome", || browser.shows("toast", "Drained") || browser.shows("toast", "now connected"));
    assert!(!browser.shows("page", "did not respond"));
    browser.press("End drain*");
    until("the end of the drain", || !nodes[first].told(&["status"]).contains("drained"));
}

/// A test cannot start so many nodes, so the page gets a state with copies of a real member.
#[test]
fn the_topology_of_300_nodes_names_only_those_with_a_problem() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "admin", "cluster");
    browser.script(
        r#"return import("/console/api.js").then(({ live }) => {
            const copy = (_, index) => ({ ...live.state.members[0], name: `ns${index}`, site: `site${index % 3}`,
                this_node: index === 0, state: index === 277 ? "suspect" : "alive" });
            const state = { ...live.state, members: Array.from({ length: 300 }, copy) };
            Object.defineProperty(live, "state", { get: () => state, set() {} });
        })"#,
    );
    browser.await_text("Topology", "ns277: Suspect");
    assert!(browser.shows("Topology", "99 alive, 1 suspect") && !browser.shows("Topology", "ns276"));
    assert!(browser.shows("Nodes", "ns277") && !browser.shows("Nodes", "ns99"));
    assert_eq!(browser.locate("region('Topology').offsetHeight < innerHeight"), true);
    browser.press("Nodes > Load more");
    browser.await_text("Nodes", "ns99");
}
