//! The controls for users, API tokens and TSIG keys, checked with logins, API requests and signed queries.

use crate::operation::http::curl;
use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::harness::*;

use super::{PASSWORD, add_person, cluster_with_pages, keep, logged_in, page_of, undo};

/// Presses the Copy button in the dialog, and returns what the clipboard gets.
pub(super) fn copied(browser: &Browser) -> String {
    browser.script("navigator.clipboard.writeText = async text => void (window.copied = text)");
    browser.press("Copy");
    browser.await_text("dialog", "Copied");
    browser.press("Close");
    word(&browser.script("return window.copied"))
}

#[test]
fn a_user_can_be_removed_and_can_log_out() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    add_person(node, "ann", "read");
    let login = format!(r#"{{"name": "ann", "password": {PASSWORD:?}}}"#);
    let can_log_in = || curl(&page_of(node), "v1/session", &["-d", &login]).0 == "200";
    let browser = logged_in(node, "admin", "users");
    browser.press("Edit ann");
    browser.select("Role", "Administrator");
    browser.press("Save");
    undo(&browser, "the role", || node.told(&["user", "list"]).matches("admin").count() == 2);
    browser.press("Remove ann");
    browser.press("Cancel");
    assert!(can_log_in());
    browser.press("Remove ann");
    browser.press("Remove user");
    until("the removal", || !can_log_in());

    browser.press("Edit ops");
    browser.select("Role", "Viewer");
    browser.press("Save");
    browser.press("Change role");
    until("the own role", || !node.told(&["user", "list"]).contains("admin"));

    // A check of the session is under way during the logout, and must not report an ended session.
    browser.script(
        "const send = fetch, turn = new Promise(resolve => window.release = resolve);
        window.fetch = (url, options) => url === '/v1/session' ? window.check = turn.then(() => send(url, options)) : send(url, options);
        dispatchEvent(new Event('reconnected'));
        window.fetch = send",
    );
    browser.press("ops");
    browser.press("Log out");
    browser.await_text("dialog", "requires a login");
    browser.press("Cancel");
    browser.script("release(); return check.then(() => fetch('/v1/session')).then(it => it.text())");
    browser.press("Log in");
    browser.press("Cancel");
    assert!(browser.script("return fetch('/v1/session').then(it => it.json())")["who"].is_null());
}

#[test]
fn a_new_token_has_its_scope_until_it_is_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["zone", "add", "other.test"]);
    let browser = logged_in(node, "admin", "users");
    browser.press("Add token");
    browser.select("Role", "Edit zones and blocking");
    browser.submit(&[("Name", "ci"), ("Only in these zones", ORIGIN)], "Create token");
    let header = format!("Authorization: Bearer {}", copied(&browser));
    let record = r#"{"verb": "add", "lines": "ci A 192.0.2.9"}"#;
    let edit = |zone: &str| curl(&page_of(node), &format!("v1/zones/{zone}/records"), &["-H", &header, "-d", record]).0;
    assert_eq!([ORIGIN, "other.test"].map(edit), ["200", "403"]);
    browser.await_text("API tokens", "(only example.test)");
    browser.press("Remove ci");
    browser.press("Remove token");
    until("the revocation", || edit(ORIGIN) == "401");
}

#[test]
fn tsig_keys_and_access_rules_permit_transfers_and_updates() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["settings", "set", "dns.allow-transfer", "[]", "--yes"]);
    let browser = logged_in(node, "admin", "users");
    browser.click("link", "Updates and transfers");
    browser.press("Add key");
    browser.submit(&[("Name", "xfr")], "Add key");
    keep(&browser, "the key", || node.told(&["tsig", "list"]).contains("xfr"));
    browser.press("Show secret of xfr");
    let secret = copied(&browser);
    let is_accepted = |key: &str, question: [&str; 2]| {
        dig(node.dns, &["-y", &format!("{key}:{secret}"), question[0], question[1]]).contains("192.0.2.80")
    };
    let (www, may_transfer) = (["www.example.test", "A"], || is_accepted("hmac-sha256:xfr", [ORIGIN, "AXFR"]));
    assert!(is_accepted("hmac-sha256:xfr", www) && !may_transfer());
    browser.press("Add key");
    browser.select("Algorithm", "hmac-sha512");
    browser.submit(&[("Name", "other"), ("Secret", &secret)], "Add key");
    undo(&browser, "the existing secret", || is_accepted("hmac-sha512:other", www));

    browser.press("Add rule");
    browser.select("Permission", "Zone transfers");
    browser.select("Client", "TSIG key xfr");
    browser.submit(&[("Zone", ORIGIN)], "Add rule");
    keep(&browser, "the rule", may_transfer);
    browser.press("Remove rule xfr*");
    undo(&browser, "its removal", || !may_transfer());
    browser.press("Add rule");
    browser.select("Client", "An address or network");
    browser.submit(
        &[
            ("Address or network", "127.0.0.0/24"),
            ("Zone", ORIGIN),
            ("Names", "*.dyn.example.test"),
            ("Record types", "A, AAAA"),
        ],
        "Add rule",
    );
    browser.await_text("Access rules", "A,AAAA");
    let update = |name: &str| {
        let (file, server) = (cluster.scene.path("update"), format!("server {} {}", node.dns.ip(), node.dns.port()));
        std::fs::write(&file, format!("{server}\nzone {ORIGIN}\nadd {name}.example.test 60 A 192.0.2.5\nsend\n"))
            .expect("a file");
        run("nsupdate", &[text(&file)]).status.success()
    };
    assert_eq!(["pc.dyn", "www"].map(update), [true, false]);

    browser.press("Remove key xfr");
    browser.await_text("dialog", "Its access rules stay");
    browser.press("Remove key");
    until("the removal", || !is_accepted("hmac-sha256:xfr", www));
}

#[test]
fn a_viewer_changes_the_own_password_on_a_phone() {
    let cluster = cluster_with_pages(1);
    let (node, browser) = (&cluster.nodes[0], logged_in(&cluster.nodes[0], "read", "dashboard"));
    let log_in = |password: &str| {
        curl(&page_of(node), "v1/session", &["-d", &format!(r#"{{"name": "ops", "password": "{password}"}}"#)]).0
    };
    browser.resize(390, 844);
    browser.press("Menu");
    browser.press("Change password");
    browser.submit(
        &[("Current password", PASSWORD), ("New password", "battery staple"), ("Repeat new password", "battery")],
        "Change password",
    );
    browser.await_text("dialog", "differ");
    browser.fill("Repeat new password", &format!("battery staple{ENTER}"));
    browser.await_text("toast", "Changed your password");
    assert_eq!(["battery staple", PASSWORD].map(log_in), ["200", "401"]);
    assert_eq!(browser.script("return fetch('/v1/session').then(it => it.json())")["who"], "ops");
}
