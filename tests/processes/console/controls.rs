//! The controls for signing, undo and downloads do what they say, as DNS queries show.

use std::collections::BTreeSet;

use hickory_server::proto::rr::RecordType;

use crate::operation::http::curl;
use crate::support::browser::{Browser, ENTER};
use crate::support::client::{dig, lookup, resolve};
use crate::support::harness::*;

use super::access::copied;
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
    browser.press("Sign zone");
    until("the signatures", || is_signed(node));
    browser.await_text("toast", "Signed");
    assert!(!browser.shows("toast", "Undo"));
    browser.press("DS record");
    assert!(copied(&browser).starts_with("example.test. IN DS "));
    // The node cannot query the parent zone, so it warns, and the signatures stay for the validating clients.
    browser.press("Turn off…");
    browser.press("Turn off");
    browser.await_text("dialog", "DS record at the parent");
    assert_worded(&browser);
    browser.press("Details");
    browser.await_text("dialog", "grapevine dnssec unsign");
    browser.press("Continue anyway");
    browser.await_text("toast", "Started to turn off DNSSEC");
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
    browser.press("Convert to primary…");
    browser.press("Convert zone");
    browser.await_text("toast", "to a primary zone");
    assert!(!browser.shows("toast", "Undo"));
    browser.submit(&[("Name", "app A 192.0.2.7")], "Add record");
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
        browser.press("Undo");
        until("the view to show the restored state", || !browser.shows("main", changed));
    };
    browser.fill("Domain", &format!("ads.example{ENTER}"));
    until("the block", || is_blocked(node, "127.0.0.1", "ads.example"));
    undo("ads.example");
    assert!(!is_blocked(node, "127.0.0.1", "ads.example"));

    node.told(&["block", "ads.example"]);
    browser.click("link", "Settings");
    browser.select("Response", "0.0.0.0");
    browser.press("Save changes");
    until("the new answer", || dig(node.dns, &["+rec", "+short", "ads.example"]).trim() == "0.0.0.0");
    undo("Changed by ops");
    until("the old answer", || is_blocked(node, "127.0.0.1", "ads.example"));

    browser.click("link", "Query log");
    browser.press("Turn on query log");
    until("the form to go", || !browser.shows("main", "Turn on query log"));
    browser.press("Undo");
    browser.press("Continue anyway");
    browser.await_text("main", "Turn on query log");

    browser.click("link", "Zones");
    browser.click("link", "example.test");
    browser.submit(&[("Name", "app A 192.0.2.7")], "Add record");
    browser.await_text("toast", "Added");
    undo("192.0.2.7");
    cluster.await_answer("app.example.test.", RecordType::A, &[]);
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
    browser.press("Export CSV");
    let file = wait_for("the file", || {
        let file = std::fs::read_to_string(cluster.scene.path("queries.csv")).unwrap_or_default();
        if file.is_empty() { Err("it is not there") } else { Ok(file) }
    });
    let name_in = |row: &str| row.split(',').nth(4).expect("a name").trim_matches('"').to_owned();
    let rows: Vec<String> = file.lines().skip(1).map(name_in).collect();
    assert_eq!(rows.len(), names.len());
    assert!(rows.into_iter().collect::<BTreeSet<_>>() == names);
}

#[test]
fn the_test_browser_repeats_a_click_that_a_layout_shift_has_diverted() {
    let browser = Browser::start(false);
    browser.open("data:text/html,<main><button>Wanted</button><button>Other</button></main>");
    browser.script(
        "const [wanted, other] = document.querySelectorAll('button');
        window.clicks = [];
        for (const button of [wanted, other]) button.onclick = () => clicks.push(button.textContent);
        wanted.addEventListener('mousemove', () => wanted.before(other), { once: true })",
    );
    browser.press("Wanted");
    assert_eq!(browser.script("return clicks.join()"), "Wanted");
}
