//! Users see only the controls and the history that their role permits.

use crate::operation::http::curl;
use crate::support::browser::{Browser, ENTER};
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{PASSWORD, cluster_with_pages, logged_in, page_of};

/// The labels of the buttons in a view, once it shows a text.
fn buttons(browser: &Browser, view: &str, ready: &str) -> Vec<String> {
    browser.script(&format!("location.hash = {view:?}"));
    browser.await_text("main", ready);
    let found = browser.script("return [...document.querySelectorAll('main button:enabled')].map(it => it.innerText)");
    found.as_array().expect("a list").iter().map(word).collect()
}

#[test]
fn a_viewer_has_no_control_that_changes_anything() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(
        node,
        "group add kids 127.0.0.8\nblock a.example\nlocal add nas.lan A 10.0.0.9\nview add inside 10.0.0.0/8",
    );
    command(node, "record add example.test pool A 127.0.68.1\nrecord add example.test pool CHECK tcp:80\npause 1h");
    let browser = logged_in(node, "read", "now");
    for (view, ready) in [
        ("now", "paused"),
        ("zones", "example.test"),
        ("zones/example.test.", "192.0.2.80"),
        ("blocking", "a.example"),
        ("changes", "Show what"),
        ("cluster", "The nodes ask"),
        ("checks", "127.0.68.1"),
        ("local", "nas.lan"),
        ("views", "10.0.0.0/8"),
    ] {
        let mut labels = buttons(&browser, view, ready);
        labels.retain(|label| label != "Download" && !label.starts_with("All "));
        assert_eq!(labels, [""; 0], "{view}");
    }
}

#[test]
fn an_editor_of_one_zone_has_controls_only_there() {
    let cluster = cluster_with_pages(1);
    cluster.nodes[0].told(&["zone", "add", "other.test"]);
    let browser = logged_in(&cluster.nodes[0], "edit:example.test", "now");
    assert_eq!(buttons(&browser, "zones/other.test.", "SOA"), ["Download"]);
    let own = buttons(&browser, "zones/example.test.", "192.0.2.80").join(" ");
    assert!(own.contains("Edit as text") && !own.contains("Sign"), "{own}");
}

#[test]
fn a_new_user_is_a_viewer_and_only_administrators_see_credentials_in_the_history() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "cluster");
    browser.click("main button >> New user");
    browser.keys("ann");
    browser.fill("dialog [type=password]", &format!("{PASSWORD}{ENTER}"));
    browser.click("[data-key='person ann'] button >> Viewer");
    browser.select("dialog select", "Editor, with the query log");
    browser.fill("dialog [name=zones]", &format!("example.test{ENTER}"));
    until("the scope", || node.told(&["user", "list"]).contains("edit:example.test.+queries"));

    for (scope, sees_rows) in [("read", false), ("admin", true)] {
        let header = format!("Authorization: Bearer {}", node.told(&["token", "add", scope, "--scope", scope]).trim());
        let (_, changes) = curl(&page_of(node), "v1/changes", &["-H", &header]);
        assert_eq!(changes.contains(r#""table":"user""#), sees_rows, "{scope}");
        assert!(!changes.contains("argon2"), "{changes}");
    }
}
