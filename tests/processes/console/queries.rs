//! The controls of the Queries page, checked against the queries that the test has sent.

use hickory_server::proto::rr::RecordType;

use crate::support::browser::ENTER;
use crate::support::client::lookup;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::frame::follow;
use super::{answer, cluster_with_pages, is_blocked, logged_in, undo, visit};

const KID: &str = "127.0.0.17";
const OTHER: &str = "127.0.0.19";

#[test]
fn the_log_has_the_addresses_of_that_time_and_can_be_filtered() {
    let cluster = cluster_with_pages(2);
    let [node, other] = [0, 1].map(|index| &cluster.nodes[index]);
    let browser = logged_in(node, "admin", "queries");
    browser.select("main [name=time]", "seven days");
    browser.select("main [name=addresses]", "whole addresses");
    browser.click("main button >> Keep queries");
    browser.await_text("#tray", "The query log is on");
    assert!(other.told(&["settings"]).contains("7d"));
    command(node, "block ads.example");
    assert_eq!(answer(other, &format!("-b {OTHER} www.example.test")), "192.0.2.80");
    assert!(is_blocked(node, KID, "ads.example"));
    command(node, "record set example.test www A 192.0.2.81");
    visit(&browser, "queries?last=day", "ads.example");
    browser.await_text("main tbody", "192.0.2.80");
    browser.click("main .cell >> www.example.test");
    until("both answers", || browser.shows(".why", ": 192.0.2.80") && browser.shows(".why", "192.0.2.81"));
    browser.click(".why button >> Ask all nodes");
    browser.await_text("[data-key=result]", "All 2 nodes");
    follow(&browser, ".why a >> Block it", "#blocking?name=www", "Own rules");

    let shows_only = |shown: &str, hidden: &str| {
        until(shown, || browser.shows("main section", shown) && !browser.shows("main section", hidden));
    };
    visit(&browser, "queries", "ads.example");
    browser.select("[aria-label=Result]", "what was blocked");
    shows_only("ads.example", "www");
    browser.select("[aria-label=Result]", "all answers");
    browser.fill("[aria-label^=Client]", &format!("{OTHER}{ENTER}"));
    shows_only("www", "ads.example");
    browser.fill("[aria-label^=Client]", ENTER);
    follow(&browser, &format!("main tbody a >> {KID}"), "#queries?client=", "127.0.0.17 asked");
    visit(&browser, "queries", "www");
    browser.select("[aria-label=Form]", "the most frequent names");
    follow(&browser, "main a.name >> www", "#queries?name=www", "asked 1");

    browser.fill("main [aria-label=Name]", &format!("mail.example.test{ENTER}"));
    browser.select("[aria-label=Time]", "last week");
    until("the period", || word(&browser.script("return location.hash")).contains("last=week"));
    browser.click("main button >> Look at the last month");
    browser.await_no_text("main", "Look at the last month");
    browser.click("main button >> Ask all nodes");
    browser.await_text("[data-key=result]", "192.0.2.25");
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
    browser.click("main button >> Older");
    browser.await_text("main", "oldest.example.test");
    answer(node, "newest.example.test");
    browser.click("main button >> new quer");
    browser.await_text("main", "newest.example.test");
}

#[test]
fn a_blocked_name_can_be_allowed_for_everybody_with_or_without_its_domain() {
    let cluster = cluster_with_pages(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    std::fs::write(&file, "||shop.example^\n").expect("the directory is ours");
    command(node, &format!("settings set queries.keep 1d\nblocklist add ads {}", text(&file)));
    until("the list", || is_blocked(node, KID, "ads.shop.example"));
    let browser = logged_in(node, "admin", &format!("queries?client={KID}"));
    browser.await_text("main tbody", "by the list ads");
    browser.click(".why button >> Ask all nodes");
    browser.await_text("[data-key=result]", "NXDOMAIN");
    browser.click(".why button.plain >> everybody");
    undo(&browser, "the name", || {
        !is_blocked(node, OTHER, "ads.shop.example") && is_blocked(node, OTHER, "shop.example")
    });
    browser.click(".why button >> All of shop.example");
    undo(&browser, "the domain", || !is_blocked(node, OTHER, "www.shop.example"));
}
