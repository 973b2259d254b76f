//! The controls of the view Local do what they say, as DNS queries show.

use super::{answer, cluster_with_pages, keep, logged_in, undo};
use crate::support::browser::ENTER;

#[test]
fn a_local_name_can_be_added_changed_and_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "local");
    browser.click("#new");
    browser.fill("#local-record", &format!("key.lan TXT v=DKIM1; p=abc{ENTER}"));
    undo(&browser, "the text", || answer(node, "key.lan TXT") == "\"v=DKIM1; p=abc\"");
    browser.click("#new");
    browser.fill("#local-record", &format!("nas.lan A 192.168.1.9{ENTER}"));
    keep(&browser, "the address", || answer(node, "nas.lan") == "192.168.1.9");
    browser.click("main button >> Change");
    browser.fill("#local-record", &format!("nas.lan A 192.168.1.10{ENTER}"));
    undo(&browser, "the other address", || answer(node, "nas.lan") == "192.168.1.10");
    browser.await_text("main", "192.168.1.9");
    browser.click("main button >> Remove");
    undo(&browser, "the removal", || answer(node, "nas.lan") != "192.168.1.9");
}
