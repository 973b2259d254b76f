//! The controls of the Views page do what they say, as DNS queries show.

use super::{cluster_with_pages, logged_in};
use crate::support::browser::ENTER;
use crate::zones::views::clients::{INSIDE, OUTSIDE, expect};

#[test]
fn a_view_can_be_created_and_given_a_record() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "admin", "views");
    browser.click("#new");
    browser.fill("[name=Name]", "inside");
    browser.fill("[name=Networks]", &format!("{INSIDE}{ENTER}"));
    browser.click("main button >> Add record");
    browser.fill("[name=Zone]", "example.test");
    browser.fill("[name=Record]", &format!("www A 10.0.0.80{ENTER}"));
    expect(cluster.nodes[0].dns, INSIDE, "www.example.test", "10.0.0.80");
    expect(cluster.nodes[0].dns, OUTSIDE, "www.example.test", "192.0.2.80");
    browser.click("main a >> example.test");
    browser.await_text("main", "10.0.0.80");
}
