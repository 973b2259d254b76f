//! The controls for users, API tokens and TSIG keys, checked with logins, API requests and signed queries.

use crate::operation::http::curl;
use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::harness::*;

use super::{PASSWORD, add_person, cluster_with_pages, keep, logged_in, page_of, undo};

/// Presses the Copy button in the dialog, and returns what the clipboard gets.
pub(super) fn copied(browser: &Browser) -> String {
    browser.script("navigator.clipboard.writeText = async text => void (window.copied = text)");
    browser.click("dialog button >> Copy");
    browser.await_text("dialog[open]", "Copied");
    word(&browser.script("return window.copied"))
}

#[test]
fn a_user_can_be_removed_and_can_log_out() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    add_person(node, "ann", "read");
    let login = format!(r#"{{"name": "ann", "password": {PASSWORD:?}}}"#);
    let can_log_in = || curl(&page_of(node), "v1/session", &["-d", &login]).0 == "200";
    let browser = logged_in(node, "admin", "cluster");
    browser.click("[data-key='person ann'] button");
    browser.select("dialog select", "Administrator");
    browser.click("dialog button.main");
    undo(&browser, "the role", || node.told(&["user", "list"]).matches("admin").count() == 2);

    browser.click("[data-key='person ann'] button");
    browser.click("dialog button.bad");
    browser.click("dialog[aria-label] button >> Cancel");
    assert!(can_log_in());
    browser.click("dialog button.bad");
    browser.click("dialog[aria-label] button.main");
    until("the removal", || !can_log_in());

    browser.click("[data-key='person ops'] button");
    browser.select("dialog select", "Viewer");
    browser.click("dialog button.main");
    browser.click("dialog[aria-label] button.main");
    until("the own role", || !node.told(&["user", "list"]).contains("admin"));

    // A check of the session is under way during the logout, and must not report an ended session.
    browser.script(
        "const send = fetch, turn = new Promise(resolve => window.release = resolve);
        window.fetch = (url, options) => url === '/v1/session' ? window.check = turn.then(() => send(url, options)) : send(url, options);
        dispatchEvent(new Event('reconnected'));
        window.fetch = send",
    );
    browser.click(".who summary");
    browser.click(".who button >> Log out");
    browser.await_text("#log-in", "Log in");
    browser.script("release(); return check.then(() => fetch('/v1/session')).then(it => it.text())");
    browser.click("#log-in");
    browser.click("dialog button >> Cancel");
    assert!(browser.script("return fetch('/v1/session').then(it => it.json())")["who"].is_null());
}

#[test]
fn a_new_token_has_its_scope_until_it_is_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["zone", "add", "other.test"]);
    let browser = logged_in(node, "admin", "cluster");
    browser.click("main button >> New token");
    browser.fill("dialog input", "ci");
    browser.select("dialog select", "Edit zones");
    browser.fill("dialog [name=zones]", &format!("example.test{ENTER}"));
    let header = format!("Authorization: Bearer {}", copied(&browser));
    browser.click("dialog button >> Close");
    let record = r#"{"verb": "add", "lines": "ci A 192.0.2.9"}"#;
    let edit = |zone: &str| curl(&page_of(node), &format!("v1/zones/{zone}/records"), &["-H", &header, "-d", record]).0;
    assert_eq!([ORIGIN, "other.test"].map(edit), ["200", "403"]);
    browser.await_text("[data-key='token ci']", "(only example.test)");

    browser.click("[data-key='token ci'] button");
    browser.click("dialog button.main");
    until("the revocation", || edit(ORIGIN) == "401");
}

#[test]
fn a_new_tsig_key_authenticates_queries_until_it_is_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "cluster");
    browser.click("main button >> TSIG keys");
    browser.fill("dialog input", &format!("xfr{ENTER}"));
    browser.click("dialog summary >> Secret");
    let key = format!("hmac-sha256:xfr:{}", copied(&browser));
    browser.click("dialog button >> Cancel");
    keep(&browser, "the key", || node.told(&["tsig", "list"]).contains("xfr"));
    let is_accepted = || dig(node.dns, &["-y", &key, "www.example.test"]).contains("192.0.2.80");
    assert!(is_accepted());

    node.told(&["access", "add", "xfr", "transfer", ORIGIN]);
    browser.click("main button >> TSIG keys");
    browser.click("dialog button >> Remove");
    browser.await_text("dialog[aria-label]", "Its access rules stay");
    browser.click("dialog[aria-label] button.main");
    until("the removal", || !is_accepted());
}
