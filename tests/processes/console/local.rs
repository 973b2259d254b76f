//! The controls of the view Local do what they say, as DNS queries show.

use hickory_server::proto::rr::RecordType;

use super::{cluster_with_pages, logged_in};
use crate::support::browser::ENTER;

#[test]
fn a_local_name_can_be_added_and_removed() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "admin", "local");
    browser.click("#new");
    browser.fill("#local-record", &format!("nas.lan A 192.168.1.9{ENTER}"));
    cluster.await_answer("nas.lan.", RecordType::A, &["192.168.1.9"]);
    browser.click("main button >> Remove");
    browser.await_text("main", "No local name");
    cluster.await_answer("nas.lan.", RecordType::A, &[]);
    browser.click("#new");
    browser.fill("#local-record", &format!("key.lan TXT v=DKIM1; p=abc{ENTER}"));
    cluster.await_answer("key.lan.", RecordType::TXT, &["v=DKIM1; p=abc"]);
}
