//! The frame around all pages, the links of the dashboard, and the history.

use std::fmt::Write;

use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, healthy_cluster, is_blocked, logged_in, page_of, visit};

/// Follows a link, and waits for the view's address and a text.
#[track_caller]
pub(super) fn follow(browser: &Browser, link: &str, place: &str, text: &str) {
    browser.click("link", link);
    wait_for(place, || {
        let hash = word(&browser.script("return location.hash"));
        if hash.starts_with(place) { Ok(()) } else { Err(hash) }
    });
    browser.await_text("main", text);
}

#[test]
fn the_links_of_the_first_page_and_the_search_lead_to_their_subjects() {
    let cluster = healthy_cluster(1);
    let node = &cluster.nodes[0];
    command(node, "record add example.test app A 192.0.2.7\nzone add other.test");
    let browser = logged_in(node, "admin", "dashboard");
    for (link, place, text) in [
        ("Set up the query log", "#queries", "The query log is off"),
        ("View history", "#history", "Author"),
        ("Nodes > View cluster", "#cluster", "Topology"),
        ("app.example.test", "#zones/example", "192.0.2.7"),
        ("other.test", "#zones/other", "Primary zone"),
    ] {
        follow(&browser, link, place, text);
        follow(&browser, "Grapevine", "#dashboard", "Recent changes");
    }
    browser.fill("Search", "app.ex");
    // The results for a shorter text have other places in the list.
    browser.await_text("page", "Look up app.ex");
    browser.click("option", "Recordapp.example.test*");
    browser.await_text("Records", "192.0.2.7");
    assert!(!browser.shows("Records", "192.0.2.80"));
    follow(&browser, "banner > 1 *", "#dashboard", "Recent changes");
    visit(&browser, "history?text=app", "app.example.test");
    visit(&browser, "zones?new=1", "Zones");
    browser.press("Cancel");

    browser.press("ops");
    browser.press("Keyboard shortcuts");
    browser.click("switch", "Single-key shortcuts");
    browser.press("Close");
    browser.await_no_text("page", "Single-key");
    browser.keys("2");
    assert_eq!(browser.script("return location.hash"), "#zones");
}

#[test]
fn the_history_can_be_filtered_paged_and_undone() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "zones/example.test.");
    browser.submit(&[("Name", "first A 192.0.2.7")], "Add record");
    browser.await_text("toast", "Added");
    let mut lines = String::new();
    (0..52).for_each(|number| writeln!(lines, "record add example.test n{number} A 192.0.2.8").expect("a string"));
    command(node, &lines);
    follow(&browser, "main > History", "#history?text=", "n51");
    assert!(!browser.shows("main", "first"));
    browser.press("Load more");
    browser.await_text("main", "first.example.test");

    for (field, typed, shown, hidden) in
        [("Zone, name or setting", "n17", "n17", "n51"), ("Author", "ops", "first", "n17")]
    {
        browser.fill("Zone, name or setting", ENTER);
        browser.fill(field, &format!("{typed}{ENTER}"));
        until(typed, || browser.shows("main", shown) && !browser.shows("main", hidden));
    }
    browser.press("Details");
    browser.await_text("main", "IN A 192.0.2.7");
    browser.press("Undo Added first.example.test");
    until("the undo", || answer(node, "first.example.test").is_empty());
    browser.tab_to("field", "Until");
    browser.keys("01012020");
    browser.await_text("main", "No changes found");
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
    let browser = logged_in(node, "admin", "dashboard");
    for view in ["zones", "history", "zones/example.test."] {
        visit(&browser, view, "Load more");
        // The responses wait until the change has arrived.
        browser.script(
            "const send = fetch, arrival = new Promise(resolve => window.deliver = resolve);
            window.fetch = (url, options) => send(url, options).then(it => arrival.then(() => it))",
        );
        let shown = || {
            browser
                .script("return document.querySelector('main').innerText.match(/\\b[nz]\\d{3}\\b/g)?.length")
                .as_u64()
        };
        let before = shown().expect("a first page");
        browser.press("Load more");
        node.told(&["record", "add", ORIGIN, &format!("other TXT {view}")]);
        let newest = "return import('/console/api.js').then(({ live }) => live.state.changes[0].changes.join())";
        until("the change", || word(&browser.script(newest)).ends_with(&format!("\"{view}\"")));
        browser.script("deliver()");
        until(&format!("more rows in {view}"), || shown() > Some(before + 5));
    }
}

#[test]
fn a_refusal_outside_a_form_has_a_dialog() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "history");
    command(node, "group add kids 127.0.0.8\nblocklist add ads http://127.0.0.1:9/ads.txt --group kids");
    browser.press("Undo Added group kids");
    browser.await_text("dialog", "Error");
    browser.press("Close");
    assert!(node.told(&["group", "list"]).contains("kids"));
}

#[test]
fn undo_does_not_offer_the_previous_change_during_a_save() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "blocking");
    let blocked = || ["one.example", "two.example"].map(|name| is_blocked(node, "127.0.0.1", name));
    browser.fill("Domain", &format!("one.example{ENTER}"));
    browser.await_text("toast", "Undo");

    // The node makes the next change, but its response is delayed.
    browser.script(
        "const send = fetch, arrival = new Promise(resolve => window.deliver = resolve);
        window.fetch = (url, options) => send(url, options).then(it => options.method === 'POST' ? arrival.then(() => it) : it)",
    );
    browser.fill("Domain", &format!("two.example{ENTER}"));
    until("both rules", || blocked() == [true, true]);
    assert!(!browser.shows("toast", "Undo"));
    browser.script("document.activeElement.blur()");
    browser.keys("u");
    browser.script("deliver()");
    browser.await_text("toast", "Undo");

    // A refused change leaves the offer as it was.
    browser.fill("Domain", &format!("not..a name{ENTER}"));
    browser.await_text("main", "empty label");
    browser.press("Undo");
    until("the undo of the second rule only", || blocked() == [true, false]);
}

#[test]
fn the_page_offers_the_other_nodes_and_another_release_of_itself() {
    // The link to another node keeps the port.
    let port = free_address().port();
    let mut cluster = Cluster::start_each(2, |index| {
        ["--http", &format!("127.0.0.{}:{port}", 2 - index), "--config", ANONYMOUS].map(str::to_owned).into()
    });
    let browser = Browser::start(false);
    browser.open(&page_of(&cluster.nodes[0]));
    browser.await_text("banner", "2 of 2 nodes");
    // A frozen node closes no connection.
    cluster.nodes[0].signal("STOP");
    browser.click("link", "Open node2");
    browser.await_text("main", "node1 is down");
    assert!(dig(cluster.nodes[1].dns, &["www.example.test"]).contains("192.0.2.80"));

    browser
        .script("return import('/console/api.js').then(({ live }) => void (live.session.page = window.old = 'old'))");
    cluster.nodes[1].terminate();
    cluster.nodes[1].start();
    browser.press("Reload");
    until("the new page", || browser.script("return window.old").is_null());
}
