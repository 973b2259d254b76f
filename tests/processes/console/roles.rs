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
    command(
        node,
        "record add example.test pool A 127.0.68.1\nrecord add example.test pool CHECK tcp:80 --yes\npause 1h",
    );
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

    let token =
        format!("Authorization: Bearer {}", cluster.nodes[0].told(&["token", "add", "ci", "--scope", "edit"]).trim());
    let edit = |zone| serde_json::json!({ "records": { "zone": zone, "lines": "add both A 192.0.2.9" } });
    let body = serde_json::json!({ "changes": [edit(ORIGIN), edit("other.test")] }).to_string();
    assert_eq!(curl(&page_of(&cluster.nodes[0]), "v1/changes", &["-H", &token, "-d", &body]).0, "200");
    command(
        &cluster.nodes[0],
        "record add example.test pool A 127.0.68.1\ncheck add pool.example.test tcp:80 --yes\nblock a.example\n\
         view add inside 10.0.0.0/8\nrecord add example.test in A 10.0.0.1 --view inside\nzone remove other.test --yes\n\
         local add nas.lan A 10.0.0.9\ngroup add kids\nrecord add example.test own A 192.0.2.9",
    );
    let offered = buttons(&browser, "history", "own.example.test");
    assert!(offered.iter().any(|it| it == "Undo Added own.example.test"), "{offered:?}");
    let refused = browser.script(
        r#"return Promise.all(["api", "phrases"].map(it => import(`/console/${it}.js`))).then(async ([api, words]) => {
            const offered = words.groupChanges(await api.get("/v1/changes")).filter(words.isReversible);
            const tryUndo = parts => api.post("/v1/undo", { id: parts[0].id, dry_run: true })
                .then(() => [], error => error.status === 403 ? [error.message] : []);
            return (await Promise.all(offered.map(tryUndo))).flat().join();
        })"#,
    );
    assert_eq!(refused, "");
    assert!(browser.shows("Main", "Zones") && !browser.shows("Main", "Users") && !browser.shows("Main", "Query log"));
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
