//! The controls for signing, settings, undo and downloads do what they say, as DNS queries show.

use std::collections::BTreeSet;

use hickory_server::proto::rr::RecordType;

use crate::operation::http::curl;
use crate::support::browser::ENTER;
use crate::support::client::{dig, lookup, resolve};
use crate::support::harness::*;

use super::wording::assert_worded;
use super::{cluster_with_pages, is_blocked, logged_in, page_of};

fn is_signed(node: &Node) -> bool {
    dig(node.dns, &["+dnssec", "www.example.test"]).contains("RRSIG")
}

#[test]
fn a_zone_can_be_signed_and_its_signing_can_be_ended() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "zones/example.test.");
    browser.await_text("main", "192.0.2.80");
    assert!(!is_signed(node));
    browser.click("main .actions button >> Sign");
    until("the signatures", || is_signed(node));
    browser.await_text("#dnssec", "example.test. IN DS ");
    browser.await_text("main", "DS records for the parent zone");

    // The node cannot query the parent zone, so it warns, and the signatures stay for the validating clients.
    browser.click("main .actions button >> End signing");
    browser.await_text("dialog[open]", "In a terminal");
    assert_worded(&browser);
    browser.click("dialog summary");
    browser.await_text("dialog[open]", "grapevine dnssec unsign");
    browser.click("dialog button.main >> Do it all the same");
    browser.await_text("#tray", "The signing of example.test ends");
    assert!(is_signed(node));
}

#[test]
fn a_secondary_zone_can_be_taken_over() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let scene = Scene::new();
    let mut primary = scene.node("primary").flag("--allow-transfer", "127.0.0.0/8");
    primary.save("corp.example", &outside_zone());
    primary.start();
    node.told(&["zone", "mirror", "corp.example", &primary.dns.to_string()]);
    until("the transfer", || !lookup(node.dns, "www.corp.example.", RecordType::A).is_empty());
    let browser = logged_in(node, "admin", "zones/corp.example.");
    browser.click("main .actions button >> Take it over");
    browser.click("dialog button.main >> Take it over");
    browser.await_text("#tray", "is edited here now");
    browser.fill("#new-record", &format!("app A 192.0.2.7{ENTER}{ENTER}"));
    cluster.await_answer("app.corp.example.", RecordType::A, &["192.0.2.7"]);
}

#[test]
fn a_request_with_an_optional_body_works_without_one() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let token = format!("Authorization: Bearer {}", node.told(&["token", "add", "ci", "--scope", "admin"]).trim());
    let post = |verb: &str| curl(&page_of(node), &format!("v1/zones/{ORIGIN}/{verb}"), &["-X", "POST", "-H", &token]);
    for verb in ["adopt", "sign", "unsign"] {
        let (status, answer) = post(verb);
        assert_eq!(status, "200", "{verb}: {answer}");
    }
    assert_eq!(post("mirror").0, "400", "its body is required");
}

#[test]
fn the_views_show_the_restored_state_after_undo() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "blocking");
    let undo = |changed: &str| {
        browser.await_text("main", changed);
        browser.click("#tray button >> Undo");
        until("the view to show the restored state", || !browser.shows("main", changed));
    };
    browser.await_text("main", "Blocking is on");
    browser.fill("#block-name", &format!("ads.example{ENTER}"));
    until("the block", || is_blocked(node, "127.0.0.1", "ads.example"));
    undo("ads.example");
    assert!(!is_blocked(node, "127.0.0.1", "ads.example"));

    node.told(&["block", "ads.example"]);
    browser.click(".views a >> Cluster");
    browser.click("main button >> settings");
    browser.click("[data-key='resolver.blocked'] .word");
    browser.fill("#value", &format!("192.0.2.99{ENTER}"));
    until("the new answer", || dig(node.dns, &["+rec", "+short", "ads.example"]).trim() == "192.0.2.99");
    undo("192.0.2.99");
    until("the old answer", || is_blocked(node, "127.0.0.1", "ads.example"));

    browser.click(".views a >> Queries");
    browser.click("main button >> Keep queries");
    until("the form to go", || !browser.shows("main", "Keep queries"));
    browser.click("#tray button >> Undo");
    browser.await_text("main", "Keep queries");

    browser.click(".views a >> Zones");
    browser.click("main a >> example.test");
    browser.fill("#new-record", &format!("app A 192.0.2.7{ENTER}{ENTER}"));
    browser.await_text("#tray", "is saved");
    undo("192.0.2.7");
    cluster.await_answer("app.example.test.", RecordType::A, &[]);
}

#[test]
fn every_setting_can_be_saved_unchanged_and_a_list_can_be_edited() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["block", "ads.example"]);
    node.told(&["settings", "set", "resolver.routes", "a.internal=127.0.0.2:5,127.0.0.3:5", "b.internal=127.0.0.2:5"]);
    // One value of each type: an empty list, a duration, a size, a number, a switch, and a string with a comma.
    for (key, value) in [
        ("dns.allow-transfer", "[]"),
        ("dns.tcp.idle-timeout", "90s"),
        ("queries.size", "64MiB"),
        ("dns.rrl.slip", "3"),
        ("dns.rotate", "true"),
        ("resolver.blocked", "0.0.0.0,::"),
    ] {
        node.told(&["settings", "set", key, value, "--yes"]);
    }
    let values = || -> Vec<(String, serde_json::Value)> {
        let report: serde_json::Value = serde_json::from_str(&node.told(&["settings", "--json"])).expect("JSON");
        let settings = report["settings"].as_array().expect("a list").iter();
        settings.map(|setting| (word(&setting["key"]), setting["value"].clone())).collect()
    };
    let before = values();
    let browser = logged_in(node, "admin", "cluster");
    browser.click(&format!("main button >> All {} settings", before.len()));
    // The node would wait for its upstream, which never answers.
    for (key, _) in before.iter().filter(|(key, _)| key != "resolver.upstreams") {
        browser.click(&format!("[data-key='{key}'] .word"));
        browser.keys(ENTER);
        browser.await_text("#tray", &format!("{key} "));
    }
    assert_eq!(values(), before);

    let is_refused = |client| dig(node.dns, &["+rec", "-b", client, "ads.example"]).contains("REFUSED");
    browser.click("[data-key='resolver.allow'] .word");
    browser.fill("#value", &format!("127.0.0.17, 127.0.0.18{ENTER}"));
    browser.click("dialog button.main >> Do it all the same");
    until("the other clients to be refused", || is_refused("127.0.0.19"));
    assert!(!is_refused("127.0.0.17") && !is_refused("127.0.0.18"));
    browser.await_text("[data-key='resolver.allow']", "127.0.0.18");
    browser.click("[data-key='resolver.allow'] .word");
    browser.click("dialog button >> Use the default");
    until("the default", || !is_refused("127.0.0.19"));
}

#[test]
fn the_download_has_all_queries_that_match_the_filter() {
    /// More than two pages of the API.
    const QUERIES: usize = 2300;
    let cluster = cluster_with_pages(2);
    let node = &cluster.nodes[0];
    node.told(&["settings", "set", "queries.keep", "1d"]);
    node.told(&["block", "ads.example"]);
    cluster.await_equal();
    let mut names: BTreeSet<String> = (0..QUERIES).map(|number| format!("n{number}.ads.example")).collect();
    for (name, node) in names.iter().zip(cluster.nodes.iter().cycle()) {
        until("an answer", || resolve(node.dns, name, RecordType::A).is_some());
    }
    lookup(node.dns, "www.example.test.", RecordType::A);
    // A spreadsheet would take this name for a formula.
    assert!(is_blocked(node, "127.0.0.1", "-1.ads.example"));
    names.insert("'-1.ads.example".to_owned());

    let browser = logged_in(node, "queries", "queries?name=ads.example");
    browser.download_to(&cluster.scene.path(""));
    browser.click("main button >> Download");
    let file = wait_for("the file", || {
        let file = std::fs::read_to_string(cluster.scene.path("queries.csv")).unwrap_or_default();
        if file.is_empty() { Err("it is not there") } else { Ok(file) }
    });
    let name_in = |row: &str| row.split(',').nth(3).expect("a name").trim_matches('"').to_owned();
    let rows: Vec<String> = file.lines().skip(1).map(name_in).collect();
    assert_eq!(rows.len(), names.len());
    assert!(rows.into_iter().collect::<BTreeSet<_>>() == names);
}
