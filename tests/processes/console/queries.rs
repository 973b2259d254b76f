//! The controls of the Query log page, checked against the queries that the test has sent.

use hickory_server::proto::rr::RecordType;

use crate::resolver::filters::hour_in;
use crate::support::browser::{ENTER, TAB};
use crate::support::client::lookup;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::frame::follow;
use super::{answer, cluster_with_pages, is_blocked, logged_in, shows_only, undo, visit};

const KID: &str = "127.0.0.17";
const OTHER: &str = "127.0.0.19";

#[test]
fn the_log_has_the_addresses_of_that_time_and_can_be_filtered() {
    let cluster = cluster_with_pages(2);
    let [node, other] = [0, 1].map(|index| &cluster.nodes[index]);
    let browser = logged_in(node, "admin", "queries");
    browser.select("Retention on disk", "30 days");
    browser.select("Client addresses", "Anonymised");
    browser.select("Client addresses", "Full addresses");
    browser.press("Turn on query log");
    browser.await_text("toast", "Turned on");
    assert!(other.told(&["settings"]).contains("30d"));
    command(node, "block ads.example");
    assert_eq!(answer(other, &format!("-b {OTHER} www.example.test")), "192.0.2.80");
    assert!(is_blocked(node, KID, "ads.example"));
    command(node, "record set example.test www A 192.0.2.81");
    visit(&browser, "queries?last=day", "ads.example");
    browser.press("Details of www.example.test");
    until("both answers", || browser.shows("main", "got 192.0.2.80") && browser.shows("main", "192.0.2.81"));
    browser.press("Query all nodes");
    browser.await_text("dialog", "All 2 nodes");
    browser.press("Close");

    browser.select("Status", "Blocked");
    shows_only(&browser, "ads.example", "www");
    browser.press("Reset");
    browser.fill("Client", &format!("{OTHER}{ENTER}"));
    shows_only(&browser, "www", "ads.example");
    browser.fill("Client", ENTER);
    follow(&browser, KID, "#queries?client=", "1 query, 1 blocked");
    follow(&browser, "View rules", "#blocking", "Custom rules");
    visit(&browser, "queries", "www");
    browser.click("switch", "Top lists");
    follow(&browser, "Top domains > www.example.test", "#queries?name=www", "1 query, 0 blocked");
    browser.select("Time range", "Custom…");
    browser.tab_to("field", "Until");
    browser.keys(&format!("01012020{TAB}1000A"));
    browser.await_text("main", "No queries found");

    browser.press("Look up a name");
    browser.select("Type", "MX");
    browser.submit(&[("Domain", "https://example.test/"), ("Client", KID)], "Query all nodes");
    browser.await_text("dialog", "MX 10 mail");
}

#[test]
fn new_and_older_queries_are_shown_on_request() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, "settings set queries.keep 1d");
    // Queries of the same millisecond are on one page.
    answer(node, "oldest.example.test");
    (0..130).for_each(|number| drop(lookup(node.dns, &format!("n{number}.example.test."), RecordType::A)));
    let browser = logged_in(node, "queries", "queries");
    browser.await_text("main", "n129");
    assert!(!browser.shows("main", "oldest"));
    browser.press("Load older queries");
    browser.await_text("main", "oldest.example.test");
    answer(node, "newest.example.test");
    browser.press("Show new queries");
    browser.await_text("main", "newest.example.test");
    browser.click("switch", "Live updates");
    answer(node, "live.example.test");
    browser.await_text("main", "live.example.test");
}

#[test]
fn a_blocked_name_can_be_allowed_for_everybody_with_or_without_its_domain() {
    let cluster = cluster_with_pages(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    std::fs::write(&file, "||shop.example^\n").expect("the directory is ours");
    command(node, &format!("settings set queries.keep 1d\nblocklist add ads {}", text(&file)));
    until("the list", || is_blocked(node, KID, "ads.shop.example"));
    let browser = logged_in(node, "admin", &format!("queries?client={KID}"));
    browser.await_text("main", "by the list ads");
    browser.press("Allow for all clients");
    undo(&browser, "the name", || {
        !is_blocked(node, OTHER, "ads.shop.example") && is_blocked(node, OTHER, "shop.example")
    });
    browser.click("switch", "Whole domain shop.example");
    browser.press("Allow for all clients");
    undo(&browser, "the domain", || !is_blocked(node, OTHER, "www.shop.example"));
}

#[test]
fn allow_reports_the_rule_that_still_wins_and_offers_no_public_suffix() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, "settings set queries.keep 1d\ngroup add kids 127.0.0.16/28\nblock games.co.uk --group kids");
    let is_allowed = || !is_blocked(node, KID, "games.co.uk");
    assert!(!is_allowed());
    let browser = logged_in(node, "admin", &format!("queries?client={KID}"));
    browser.await_text("main", "Stays blocked for 127.0.0.17: a rule for group kids wins");
    assert!(!browser.shows("main", "Whole domain"));
    browser.press("Allow for all clients");
    browser.await_text("toast", "It is still blocked");
    assert!(!is_allowed());
    browser.press("Allow for group");
    browser.await_text("toast", "Allowed games.co.uk for group kids");
    assert!(is_allowed());
    browser.press("Block for device");
    undo(&browser, "the rule of the device", || !is_allowed() && !is_blocked(node, OTHER, "games.co.uk"));
}

#[test]
fn allow_promises_nothing_against_a_schedule_or_for_an_anonymous_client() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(
        node,
        &format!("settings set queries.keep 1d\nblock games.example --from {} --to {}", hour_in(23), hour_in(2)),
    );
    assert!(is_blocked(node, KID, "games.example"));
    let browser = logged_in(node, "admin", &format!("queries?client={KID}"));
    browser.await_text("main", "Stays blocked for 127.0.0.17: a rule for all clients wins");

    visit(&browser, "settings/queries", "Client addresses");
    browser.select("Detail", "Anonymised");
    browser.await_text("Unsaved changes", "statistics are deleted");
    browser.press("Save anyway");
    browser.await_text("toast", "Saved");
    assert!(is_blocked(node, KID, "games.example"));
    visit(&browser, "queries", "games.example");
    browser.press("Details of games.example");
    browser.await_text("main", "Anonymous client");
    assert!(!browser.shows("main", "Allow for device") && !browser.shows("main", "Unblocks"));
}

#[test]
fn allow_wins_over_a_bedtime() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(
        node,
        &format!(
            "settings set queries.keep 1d\ngroup add kids {KID}\nblock * --group kids --from {} --to {}",
            hour_in(23),
            hour_in(2)
        ),
    );
    assert!(is_blocked(node, KID, "school.example"));
    let browser = logged_in(node, "admin", &format!("queries?client={KID}"));
    browser.await_text("main", "Unblocks it");
    assert!(!browser.shows("main", "Stays blocked"));
    browser.press("Allow for all clients");
    undo(&browser, "the rule", || !is_blocked(node, KID, "school.example"));
}
