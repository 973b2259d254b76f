//! The frame around all views, the links of the first page, and the history.

use std::fmt::Write;

use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, is_blocked, logged_in, page_of, visit};

/// Follows a link, and waits for the view's address and a text.
#[track_caller]
pub(super) fn follow(browser: &Browser, link: &str, place: &str, text: &str) {
    browser.click(link);
    wait_for(place, || {
        let hash = word(&browser.script("return location.hash"));
        if hash.starts_with(place) { Ok(()) } else { Err(hash) }
    });
    browser.await_text("main", text);
}

#[test]
fn the_links_of_the_first_page_and_the_search_lead_to_their_subjects() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, "record add example.test app A 192.0.2.7\nzone add other.test");
    let browser = logged_in(node, "admin", "now");
    for (link, place, text) in [
        ("main a >> Change that", "#queries", "The query log is off"),
        ("main a >> All changes", "#changes", "Show what"),
        ("main a.name >> node1", "#cluster", "One node"),
        (".diary a >> app.example.test", "#zones/example", "192.0.2.7"),
        (".diary a >> other.test", "#zones/other", "other.test has"),
        (".vine a .grape", "#changes", "Show what"),
    ] {
        follow(&browser, link, place, text);
        follow(&browser, ".mark", "#now", "What happened");
    }
    browser.fill("#find", "app.ex");
    follow(&browser, "#found li >> 192.0.2.7", "#zones/example", "192.0.2.7");
    assert!(!browser.shows("main tbody", "192.0.2.80"));

    visit(&browser, "cluster", "Single keys");
    browser.click("main [type=checkbox]");
    browser.script("document.activeElement.blur()");
    browser.keys("2");
    assert_eq!(browser.script("return location.hash"), "#cluster");
}

#[test]
fn the_history_can_be_filtered_paged_and_undone() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "zones/example.test.");
    browser.fill("#new-record", &format!("first A 192.0.2.7{ENTER}{ENTER}"));
    browser.await_text("#tray", "is saved");
    let mut lines = String::new();
    (0..52).for_each(|number| writeln!(lines, "record add example.test n{number} A 192.0.2.8").expect("a string"));
    command(node, &lines);
    follow(&browser, "main a >> History", "#changes?text=", "n51");
    assert!(!browser.shows(".diary", "first"));
    browser.click("main button >> Older changes");
    browser.await_text(".diary", "first.example.test");

    for (field, typed, shown, hidden) in
        [("Zone, name or setting", "n17", "n17", "n51"), ("Author", "ops", "first", "n17")]
    {
        browser.fill("[aria-label='Zone, name or setting']", ENTER);
        browser.fill(&format!("[aria-label='{field}']"), &format!("{typed}{ENTER}"));
        until(typed, || browser.shows(".diary", shown) && !browser.shows(".diary", hidden));
    }
    browser.click(".diary button >> first.example.test");
    until("the undo", || answer(node, "first.example.test").is_empty());
    browser.script("document.querySelector('main [type=date]').focus()");
    browser.keys("01012020");
    browser.await_text("main", "Nothing was found");
}

#[test]
fn a_change_in_the_cluster_does_not_cancel_the_request_for_more_rows() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let records = String::from_iter((100..210).map(|number| format!("n{number} A 192.0.2.8\n")));
    node.told(&["record", "add", ORIGIN, &records]);
    (100..210)
        .for_each(|number| node.save(&format!("z{number}.test"), &ZONE.replace(ORIGIN, &format!("z{number}.test"))));
    until("all zones", || node.status()["zones"].as_array().is_some_and(|zones| zones.len() > 110));
    let browser = logged_in(node, "admin", "now");
    // Requests for a later page never return, so the reload after a change overtakes them.
    browser.script(
        "const send = fetch;
        window.fetch = (url, options) => /(before|after)=|skip=100/.test(url) ? new Promise(() => {}) : send(url, options)",
    );
    for (view, more) in [("zones", "100 more"), ("changes", "Older changes"), ("zones/example.test.", "100 more")] {
        visit(&browser, view, more);
        let shown = || {
            browser
                .script("return document.querySelector('main').innerText.match(/\\b[nz]\\d{3}\\b/g)?.length")
                .as_u64()
        };
        let before = shown().expect("a first page");
        browser.click(&format!("main button >> {more}"));
        node.told(&["record", "add", ORIGIN, &format!("other TXT {view}")]);
        until(&format!("more rows in {view}"), || shown() > Some(before + 5));
    }
}

#[test]
fn a_refusal_outside_a_form_has_a_dialog() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "changes");
    command(node, "group add kids 127.0.0.8\nblocklist add ads http://127.0.0.1:9/ads.txt --group kids");
    browser.click(".diary button >> added the group kids");
    browser.await_text("dialog[open]", "That did not work");
    browser.click("dialog button >> Close");
    assert!(node.told(&["group", "list"]).contains("kids"));
}

#[test]
fn undo_does_not_offer_the_previous_change_during_a_save() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "blocking");
    let blocked = || ["one.example", "two.example"].map(|name| is_blocked(node, "127.0.0.1", name));
    browser.fill("#block-name", &format!("one.example{ENTER}"));
    browser.await_text("#tray", "Undo");

    // The node makes the next change, but its response is delayed.
    browser.script(
        "const send = fetch, arrival = new Promise(resolve => window.deliver = resolve);
        window.fetch = (url, options) => send(url, options).then(it => options.method === 'POST' ? arrival.then(() => it) : it)",
    );
    browser.fill("#block-name", &format!("two.example{ENTER}"));
    until("both rules", || blocked() == [true, true]);
    assert!(!browser.shows("#tray", "Undo"));
    browser.script("document.activeElement.blur()");
    browser.keys("u");
    browser.script("deliver()");
    browser.await_text("#tray", "Undo");

    // A refused change leaves the offer as it was.
    browser.fill("#block-name", &format!("not..a name{ENTER}"));
    browser.await_text("main", "empty label");
    browser.click("#tray button >> Undo");
    until("the undo of the second rule only", || blocked() == [true, false]);
}

#[test]
fn the_page_offers_the_other_nodes_and_another_release_of_itself() {
    // The link to another node keeps the port.
    let port = free_address().port();
    let mut cluster =
        Cluster::start_each(2, |index| vec!["--http".to_owned(), format!("127.0.0.{}:{port}", 2 - index)]);
    let browser = Browser::start(false);
    browser.open(&page_of(&cluster.nodes[0]));
    browser.await_text("h1", "2 of 2 nodes");
    cluster.nodes[0].kill();
    browser.click("#news a >> node2");
    browser.await_text("h1", "1 of 2 nodes");
    assert!(dig(cluster.nodes[1].dns, &["www.example.test"]).contains("192.0.2.80"));

    browser
        .script("return import('/console/api.js').then(({ live }) => void (live.session.page = window.old = 'old'))");
    cluster.nodes[1].terminate();
    cluster.nodes[1].start();
    browser.click("#news button >> Load it");
    until("the new page", || browser.script("return window.old").is_null());
}

#[test]
fn the_first_page_of_a_large_cluster_links_to_all_nodes() {
    let port = free_address().to_string();
    let cluster = Cluster::start_each(13, |index| {
        ["--http", &port].map(str::to_owned)[..if index == 0 { 2 } else { 0 }].to_vec()
    });
    let browser = Browser::start(false);
    browser.open(&page_of(&cluster.nodes[0]));
    follow(&browser, "main a >> All 13 nodes", "#cluster", "node13");
}
