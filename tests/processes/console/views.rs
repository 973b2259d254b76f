//! The controls of the Views page do what they say, as DNS queries show.

use super::frame::follow;
use super::wording::assert_worded;
use super::{answer, cluster_with_pages, keep, logged_in, undo, visit};
use crate::support::browser::{Browser, ENTER};
use crate::zones::views::clients::{INSIDE, OUTSIDE, command};

/// Creates the view `inside`, in which `www` of a zone is 10.0.0.80.
pub(super) fn create_view(browser: &Browser, zone: &str) {
    browser.click("main button >> New view");
    browser.fill("[name=Name]", "inside");
    browser.fill("[name=Networks]", &format!("{INSIDE}{ENTER}"));
    browser.click("main button >> Add record");
    browser.fill("[name=Zone]", zone);
    browser.fill("[name=Record]", &format!("www A 10.0.0.80{ENTER}"));
    browser.await_text("#tray", "is added");
}

#[test]
fn a_view_can_be_created_given_a_record_changed_and_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let is_inside = |client: &str| answer(node, &format!("-b {client} www.example.test")) == "10.0.0.80";
    let browser = logged_in(node, "admin", "views");
    create_view(&browser, "example.test");
    keep(&browser, "the record", || is_inside(INSIDE) && !is_inside(OUTSIDE));
    browser.click("main button >> Networks");
    browser.fill("[name=Networks]", &format!("{OUTSIDE}{ENTER}"));
    undo(&browser, "the networks", || is_inside(OUTSIDE) && !is_inside(INSIDE));
    browser.click("main button >> Remove");
    browser.click("dialog button.main");
    undo(&browser, "the removal", || !is_inside(INSIDE));

    follow(&browser, "main a >> example.test", "#zones/", "example.test in the view inside has");
    command(node, "local add nas.lan.@inside A 10.0.0.9");
    visit(&browser, "views", "local names (1)");
    follow(&browser, "main a >> local names", "#local", "nas.lan in the view inside");
    visit(&browser, "changes", "added the local name nas.lan in the view inside");
    assert_worded(&browser);
}
