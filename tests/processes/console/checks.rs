//! The controls of the Health checks page do what they say, as DNS queries show.

use hickory_server::proto::rr::RecordType;

use super::wording::assert_worded;
use super::{answer, cluster_with_pages, keep, logged_in, undo};
use crate::support::harness::*;
use crate::support::web_server::{Behaviour, WebServer};

#[test]
fn a_check_can_be_added_permitted_changed_and_removed() {
    let (cluster, port, [dead, alive]) = (cluster_with_pages(1), free_address().port(), ["127.0.68.1", "127.0.68.2"]);
    let await_answer = |expected: &[&str]| cluster.await_answer("www.example.test.", RecordType::A, expected);
    let _servers =
        [(dead, 503), (alive, 200)].map(|(it, status)| WebServer::start(it, port, Behaviour::Status(status)));
    cluster.nodes[0].told(&["record", "set", ORIGIN, "www", "A", dead, alive]);
    let browser = logged_in(&cluster.nodes[0], "admin", "checks");
    browser.press("Add check");
    browser.select("Protocol", "HTTP");
    browser.submit(&[("Name", "www.example.test"), ("Port", &port.to_string()), ("Options", "interval=1s")], "Save");
    browser.await_text("dialog", "has private addresses");
    browser.press("Allow probes");
    await_answer(&[alive]);
    cluster.nodes[0].told(&["settings", "remove", "checks.networks", &format!("{alive}/32"), "--yes"]);
    browser.await_text("main", "chooses “Allow probes”");
    assert_worded(&browser);
    browser.press("Allow probes*");
    until("the permission", || cluster.nodes[0].told(&["settings", "show", "checks.networks"]).contains(alive));
    browser.await_text("main", "HTTP status 503");
    browser.await_text("main", "node1");

    let has_both = || answer(&cluster.nodes[0], "www.example.test").lines().count() == 2;
    keep(&browser, "one address", || !has_both());
    browser.press("Remove www.example.test");
    undo(&browser, "the removal", has_both);
    browser.press("Edit www.example.test");
    browser.select("Protocol", "TCP");
    browser.press("Save");
    keep(&browser, "the other probe", has_both);
    browser.press("Start maintenance*");
    keep(&browser, "the maintenance", || !has_both());
    await_answer(&[alive]);
    browser.press(&format!("Start maintenance of {alive}"));
    browser.await_text("dialog", "last working address");
    browser.press("Continue anyway");
    undo(&browser, "the second maintenance", has_both);
    browser.await_text("toast", "Undone: Started the maintenance of");
    browser.await_text("main", "Start maintenance");
    browser.press("End maintenance*");
    undo(&browser, "its end", has_both);
    browser.press("Remove www.example.test");
    browser.await_text("main", "No health checks");
    assert!(!cluster.nodes[0].told(&["zone", "show", ORIGIN]).contains("CHECK"));
}
