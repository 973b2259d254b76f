//! The controls of the Local names page do what they say, as DNS queries show.

use super::{answer, cluster_with_pages, is_blocked, keep, logged_in, undo, visit};
use crate::support::browser::ENTER;

#[test]
fn a_local_name_can_be_added_changed_and_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "local");
    for (typed, name) in [("printer.lan 192.168.1.30", "printer.lan"), ("192.168.1.30 bücher.lan", "xn--bcher-kva.lan")]
    {
        browser.fill("Name", &format!("{typed}{ENTER}"));
        undo(&browser, typed, || answer(node, name) == "192.168.1.30");
    }
    browser.submit(&[("Name", "http://nas.lan:5000/"), ("IPv4 address", "192.168.1.9")], "Add name");
    keep(&browser, "the address", || answer(node, "nas.lan") == "192.168.1.9");
    browser.select("Type", "TXT");
    browser.submit(&[("Name", "key.lan"), ("Text", "v=DKIM1; p=abc")], "Add name");
    undo(&browser, "the text", || answer(node, "key.lan TXT") == "\"v=DKIM1; p=abc\"");
    browser.select("Type", "PTR");
    for address in ["192.168.1.81", "fd00::81"] {
        browser.submit(&[("Name", address), ("Host name", "pc.lan")], "Add name");
        undo(&browser, address, || answer(node, &format!("-x {address}")) == "pc.lan.");
    }
    browser.press("Edit nas.lan A");
    browser.submit(&[("Value", "192.168.1.10")], "Save");
    undo(&browser, "the other address", || answer(node, "nas.lan") == "192.168.1.10");
    browser.await_text("main", "192.168.1.9");
    browser.press("Delete nas.lan A");
    undo(&browser, "the removal", || answer(node, "nas.lan") != "192.168.1.9");

    let is_local = |name| is_blocked(node, "127.0.0.1", name);
    browser.press("Add domain");
    browser.submit(&[("Domain", "*.office.example")], "Add domain");
    keep(&browser, "the domain", || is_local("a.guest.office.example"));
    browser.press("Add domain");
    browser.select("Mode", "Forwarded");
    browser.submit(&[("Domain", "guest.office.example")], "Add domain");
    undo(&browser, "the exception", || !is_local("a.guest.office.example"));
    browser.press("Remove office.example");
    undo(&browser, "the removal", || !is_local("a.office.example"));

    node.told(&["device", "set", "192.168.1.7", "tv"]);
    browser.click("link", "settings");
    browser.submit(&[("Device domain > Domain", "lan")], "Save changes");
    keep(&browser, "the name of the device", || answer(node, "tv.lan") == "192.168.1.7");
    visit(&browser, "local", "tv.lan");
}
