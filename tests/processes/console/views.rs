//! The controls of the Views page do what they say, as DNS queries show.

use super::frame::follow;
use super::wording::assert_worded;
use super::{answer, cluster_with_pages, keep, logged_in, undo, visit};
use crate::support::browser::{Browser, ENTER};
use crate::zones::views::clients::{INSIDE, OUTSIDE, command};

/// Creates the view `inside`, in which `www` of a zone is 10.0.0.80.
pub(super) fn create_view(browser: &Browser, zone: &str) {
    browser.press("Add view");
    browser.submit(&[("Name", "inside"), ("Networks", INSIDE)], "Save");
    browser.press("Add record to inside");
    browser.submit(&[("Zone", zone), ("Name", "www"), ("IPv4 address", "10.0.0.80")], "Add record");
    browser.await_text("toast", "10.0.0.80");
}

#[test]
fn a_view_can_be_created_given_a_record_changed_and_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let is_inside = |client: &str| answer(node, &format!("-b {client} www.example.test")) == "10.0.0.80";
    let browser = logged_in(node, "admin", "views");
    create_view(&browser, "example.test");
    keep(&browser, "the record", || is_inside(INSIDE) && !is_inside(OUTSIDE));
    browser.press("Edit inside");
    browser.fill("Networks", &format!("{OUTSIDE}{ENTER}"));
    undo(&browser, "the networks", || is_inside(OUTSIDE) && !is_inside(INSIDE));
    browser.press("Remove inside");
    browser.press("Remove view");
    undo(&browser, "the removal", || !is_inside(INSIDE));

    follow(&browser, "example.test", "#zones/", "example.test (view inside)");
    command(node, "local add nas.lan.@inside A 10.0.0.9");
    visit(&browser, "views", "1 local name");
    follow(&browser, "1 local name", "#local", "nas.lan (view inside)");
    visit(&browser, "history", "Added local name nas.lan (view inside)");
    assert_worded(&browser);
}
