//! The controls of the Cluster page and of the first steps: settings, members, invitations and backups.

use serde_json::Value;

use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::network::Net;

use super::access::copied;
use super::journeys::empty_node;
use super::{add_person, cluster_with_pages, keep, logged_in, type_password, undo, visit};

/// The value of a setting, as the API reports it.
fn value(node: &Node, key: &str) -> String {
    let report: Value = serde_json::from_str(&node.told(&["settings", "--json"])).expect("JSON");
    let setting = report["settings"].as_array().expect("a list").iter().find(|it| it["key"] == key);
    setting.expect("a setting")["value"].to_string()
}

/// Accepts the warnings about a change, if it has any.
fn accept(browser: &Browser) {
    until("the change, or a question", || browser.shows("#tray", "Undo ") || browser.shows("dialog[open]", "Before"));
    if !browser.shows("#tray", "Undo ") {
        browser.click("dialog[aria-label] button.main");
    }
}

#[test]
fn each_word_of_the_sentences_changes_its_setting() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "cluster");
    let assert_undone = |key: &str, wanted: &str| {
        accept(&browser);
        undo(&browser, key, || value(node, key).contains(wanted));
    };
    for (key, option, wanted) in [
        ("resolver.order", "in this order", "given"),
        ("resolver.validate", "by the nodes", "true"),
        ("queries.addresses", "shortened addresses", "networks"),
        ("queries.disk", "on disk", "true"),
    ] {
        assert!(!value(node, key).contains(wanted), "{key}");
        browser.select(&format!("[aria-label='Change {key}']"), option);
        assert_undone(key, wanted);
    }
    for (control, key, typed) in [
        ("main button >> Change queries.keep", "queries.keep", "3d"),
        ("main button >> Change queries.size", "queries.size", "64MiB"),
        ("#add-resolver-routes", "resolver.routes", "corp.internal.=127.0.0.2:5"),
        ("#add-resolver-allow", "resolver.allow", "198.51.100.0/24"),
    ] {
        browser.click(control);
        browser.fill("#value", &format!("{typed}{ENTER}"));
        assert_undone(key, typed);
    }
    node.told(&["settings", "set", "resolver.allow", "127.0.0.17", "127.0.0.18", "--yes"]);
    browser.click("main .word >> 127.0.0.18");
    browser.click("dialog button.main >> Remove");
    browser.click("dialog button.main >> Do it all the same");
    undo(&browser, "the refusal", || dig(node.dns, &["+rec", "-b", "127.0.0.18", "a.example"]).contains("REFUSED"));
}

#[test]
fn the_cluster_page_invites_saves_a_backup_and_forgets_members() {
    let mut cluster = cluster_with_pages(2);
    let browser = logged_in(&cluster.nodes[0], "admin", "cluster");
    browser.click("#new");
    let invitation = copied(&browser);
    assert!(invitation.starts_with("grapevine join 127.0.0.1 --token ") && invitation.len() > 50, "{invitation}");
    browser.click("dialog button >> Close");

    browser.download_to(&cluster.scene.path("downloads"));
    browser.click("main button >> Download a backup");
    let backup = wait_for("the file", || {
        let files = std::fs::read_dir(cluster.scene.path("downloads")).into_iter().flatten().flatten();
        files.map(|file| file.path()).find(|path| path.extension().is_some_and(|it| it == "backup")).ok_or("none")
    });
    let shown = said(&run(PROGRAM, &["restore", "--list", text(&backup)]));
    assert!(shown.contains(ORIGIN), "{shown}");
    browser.click("main button >> Import from another product");
    browser.await_text("dialog[open]", "A backup of Pi-hole");
    browser.click("dialog button >> Cancel");

    for (view, is_killed) in [("cluster", true), ("now", false)] {
        visit(&browser, view, "node2");
        if is_killed {
            cluster.nodes[1].kill();
        } else {
            cluster.nodes[1].terminate();
            // The page can still show the earlier failure, whose button has the same label.
            browser.await_text("main", "node2 was stopped at");
        }
        browser.click("main button >> Forget node2");
        browser.click("dialog button.main");
        until("the removal", || !cluster.nodes[0].told(&["status"]).contains("node2 "));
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
    let browser = logged_in(&node, "admin", "now");
    browser.click("#setup button >> Choose who resolves");
    browser.select("dialog select", "Cloudflare");
    browser.click("dialog [type=checkbox]");
    browser.click("dialog button.main");
    until("the upstreams", || value(&node, "resolver.upstreams").contains("cloudflare-dns.com"));
    assert!(!value(&node, "resolver.allow-local").contains("true"));
    undo(&browser, "the upstreams", || value(&node, "resolver.upstreams").contains("cloudflare-dns.com"));

    let is_subscribed = || node.told(&["blocklist", "list"]).contains("hagezi");
    browser.click("#setup button >> Choose a list");
    browser.click("dialog button >> HaGeZi Multi Light");
    undo(&browser, "the list", is_subscribed);
    visit(&browser, "blocking", "Add the");
    browser.click("main button >> choose a well-known list");
    browser.click("dialog button >> HaGeZi Multi Normal");
    keep(&browser, "the list", is_subscribed);

    visit(&browser, "now", "Blocklist: done");
    browser.click("#setup button >> Invite another machine");
    assert!(copied(&browser).starts_with("grapevine join "));
    browser.click("dialog button >> Close");
    browser.click("#setup button >> Hide these steps");
    browser.click("main .empty a >> New zone");
    browser.await_text("dialog[open]", "Name of the zone");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_virtual_ip_is_added_handed_over_and_takes_the_console_along() {
    const VIRTUAL_IP: &str = "10.98.0.53";
    let (scene, net) = (Scene::new(), Net::new(3));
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
    browser.click("#log-in");
    browser.click("dialog a >> https://");
    until("HTTPS", || browser.script("return location.protocol") == "https:");
    browser.click("#log-in");
    type_password(&browser, "ops");
    browser.click("#add-dns-service");
    browser.fill("#value", &format!("{VIRTUAL_IP}{ENTER}"));
    accept(&browser);

    for (view, remedy) in
        [("cluster", "[aria-label^='Take some again']"), ("now", "main .note button >> Take some again")]
    {
        let before = wait_for("a holder", || holder().ok_or("none"));
        visit(&browser, "cluster", "Service addresses");
        browser.click(&format!("[aria-label='Hand over the addresses of {}']", nodes[before].name));
        until("the other holder", || holder() == Some(1 - before));
        visit(&browser, view, "Take some again");
        browser.click(remedy);
        until("the end of the drain", || !nodes[before].told(&["status"]).contains("drained"));
        // Until then, the next round would find this node's button.
        browser.await_no_text("main", "Take some again");
    }

    browser.open(&format!("https://{VIRTUAL_IP}:8053/"));
    browser.await_text("h1", "2 of 2 nodes");
    let last = wait_for("a holder", || holder().ok_or("none"));
    nodes[last].kill();
    browser.await_text("#news", &format!("You are now on {}", nodes[1 - last].name));
    browser.click("#news button >> Close");
    browser.await_no_text("#news", "You are now on");
}
