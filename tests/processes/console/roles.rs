//! Users see only the controls and the history that their role permits.

use crate::operation::http::curl;
use crate::support::browser::{Browser, ENTER};
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{PASSWORD, cluster_with_pages, logged_in, page_of, visit};

/// The labels of the buttons in a view, once it shows a text.
fn buttons(browser: &Browser, view: &str, ready: &str) -> Vec<String> {
    visit(browser, view, ready);
    let found = browser.locate(
        "[...document.querySelectorAll('main :is(button, [role=switch], .setting input):enabled')].map(nameOf)",
    );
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
    let browser = logged_in(node, "read", "dashboard");
    for (view, ready) in [
        ("dashboard", "paused"),
        ("zones", "example.test"),
        ("zones/example.test.", "192.0.2.80"),
        ("blocking", "a.example"),
        ("history", "a.example"),
        ("clients", "127.0.0.8"),
        ("users", "no access"),
        ("settings", "Allowed networks"),
        ("cluster", "Topology"),
        ("checks", "127.0.68.1"),
        ("local", "nas.lan"),
        ("views", "10.0.0.0/8"),
    ] {
        let mut labels = buttons(&browser, view, ready);
        labels.retain(|label| label != "Export");
        assert_eq!(labels, [""; 0], "{view}");
    }
}

#[test]
fn an_editor_of_one_zone_has_controls_only_there() {
    let cluster = cluster_with_pages(1);
    cluster.nodes[0].told(&["zone", "add", "other.test"]);
    let browser = logged_in(&cluster.nodes[0], "edit:example.test", "dashboard");
    assert_eq!(buttons(&browser, "zones/other.test.", "SOA"), ["Export"]);
    let own = buttons(&browser, "zones/example.test.", "192.0.2.80").join(" ");
    assert!(own.contains("Edit as text") && !own.contains("Sign"), "{own}");
}

#[test]
fn a_new_user_is_a_viewer_and_only_administrators_see_credentials_in_the_history() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "users");
    browser.press("Add user");
    browser.submit(&[("User name", "ann"), ("Password", PASSWORD)], "Save");
    browser.await_text("Users", "Viewer");
    browser.press("Edit ann");
    browser.select("Role", "Editor with query log");
    browser.fill("Only in these zones", &format!("example.test{ENTER}"));
    until("the scope", || node.told(&["user", "list"]).contains("edit:example.test.+queries"));

    for (scope, sees_rows) in [("read", false), ("admin", true)] {
        let header = format!("Authorization: Bearer {}", node.told(&["token", "add", scope, "--scope", scope]).trim());
        let (_, changes) = curl(&page_of(node), "v1/changes", &["-H", &header]);
        assert_eq!(changes.contains(r#""table":"user""#), sees_rows, "{scope}");
        assert!(!changes.contains("argon2"), "{changes}");
    }
}
