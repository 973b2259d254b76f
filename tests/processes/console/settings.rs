//! The forms of the Settings page.

use serde_json::Value;

use crate::resolver::filters::{REAL, Registry};
use crate::support::browser::ENTER;
use crate::support::client::dig;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::journeys::empty_node;
use super::{answer, cluster_with_pages, keep, logged_in, shows_only, undo, visit};

/// The value of a setting, as the API reports it.
pub(super) fn value(node: &Node, key: &str) -> String {
    let report: Value = serde_json::from_str(&node.told(&["settings", "--json"])).expect("JSON");
    let setting = report["settings"].as_array().expect("a list").iter().find(|it| it["key"] == key);
    setting.expect("a setting")["value"].to_string()
}

#[test]
fn each_kind_of_control_changes_its_setting() {
    let cluster = cluster_with_pages(1);
    let (node, browser) = (&cluster.nodes[0], logged_in(&cluster.nodes[0], "admin", "settings"));
    let has = |wanted: &[(&str, &str)]| wanted.iter().all(|(key, part)| value(node, key).contains(part));
    browser.select("Order", "In the listed order");
    browser.select("Validate upstreams", "Always");
    browser.press("Add forwarder");
    browser.fill("Domain or network 1", "*.corp.internal");
    browser.fill("Forward to 1", "127.0.0.2:5, 127.0.0.3:5");
    browser.press("Add network");
    browser.keys("198.51.100.0/24");
    // Another user's edit of the same list stays.
    command(node, "settings add resolver.allow 203.0.113.0/24");
    browser.await_text("Unsaved changes", "4 unsaved changes");
    browser.press("Save changes");
    let route = "corp.internal.=127.0.0.2:5,127.0.0.3:5";
    let wanted = [
        ("resolver.order", "given"),
        ("resolver.validate", "true"),
        ("resolver.routes", route),
        ("resolver.allow", "198.51"),
        ("resolver.allow", "203.0"),
    ];
    undo(&browser, "the settings", || has(&wanted));

    browser.click("link", "Settings > Query log");
    browser.select("Detail", "Anonymised");
    browser.click("switch", "Store on disk");
    browser.submit(&[("Keep queries for", "3d"), ("Maximum size", "much")], "Show the error in Query log size");
    browser.await_text("Query log size", "much");
    browser.fill("Maximum size", &format!("64MiB{ENTER}"));
    undo(&browser, "the query log", || {
        has(&[
            ("queries.addresses", "networks"),
            ("queries.disk", "true"),
            ("queries.keep", "3d"),
            ("queries.size", "64MiB"),
        ])
    });
}

#[test]
fn upstreams_are_edited_in_place_and_the_last_one_goes_only_after_a_warning() {
    let scene = Scene::new();
    let node = &empty_node(&scene);
    let (upstream, dead) = (Registry::start(node), free_address());
    let address = upstream.upstream.address.to_string();
    // With a route, the node keeps its resolver.
    command(
        node,
        &format!("settings set resolver.routes a.internal={dead}\nsettings set resolver.upstreams {dead} {address}"),
    );
    assert_eq!(answer(node, "www.example"), REAL);
    let browser = logged_in(node, "admin", "settings");
    browser.await_text("Upstream servers", " ms");
    browser.submit(&[("Upstream 1", "127.0.0.9:5")], "Save changes");
    keep(&browser, "the first upstream", || value(node, "resolver.upstreams").starts_with(r#""[\"127.0.0.9:5"#));
    browser.select("Provider presets", "Quad9 (DoT)");
    browser.press("Remove tls://9.9.9.9*");
    assert_eq!(browser.value("Upstream 3"), "tls://149.112.112.112#dns.quad9.net");
    browser.press("Discard");

    visit(&browser, "settings/cache", "Cached answers");
    for domain in ["https://www.example/", ""] {
        assert_eq!(answer(node, "www.example"), REAL);
        assert!(node.told(&["cache", "show", "www.example"]).contains(REAL));
        browser.submit(&[("Domain*", domain)], "Flush cache");
        until("the flush", || !node.told(&["cache", "show", "www.example"]).contains(REAL));
    }

    visit(&browser, "settings", "Upstream servers");
    browser.press("Remove 127.0.0.9:5");
    browser.press(&format!("Remove {address}"));
    browser.await_text("Unsaved changes", "clients lose recursive resolution");
    browser.press("Save anyway");
    undo(&browser, "the removal", || answer(node, "other.example") != REAL);
}

#[test]
fn every_setting_has_a_form_whose_value_the_node_accepts() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["block", "ads.example"]);
    node.told(&["settings", "set", "resolver.routes", "a.internal=127.0.0.2:5,127.0.0.3:5", "b.internal=127.0.0.2:5"]);
    // One value of each type: an empty list, a duration, a size, a number, a switch, and a string with a comma.
    for (key, value) in [
        ("dns.allow-transfer", "[]"),
        ("dns.tcp.idle-timeout", "90s"),
        ("queries.size", "64MiB"),
        ("dns.rrl.slip", "3"),
        ("dns.rotate", "true"),
        ("resolver.blocked", "0.0.0.0,::"),
    ] {
        node.told(&["settings", "set", key, value, "--yes"]);
    }
    let browser = logged_in(node, "admin", "settings/all");
    browser.await_text("main", "resolver.routes");
    let report = browser.script(r#"return import("/console/api.js").then(api => api.get("/v1/settings"))"#);
    let settings = report["settings"].as_array().expect("a list");
    // WebDriver limits the time of a script, so each one makes a single request.
    for setting in settings.iter().filter(|it| it["value"].is_string()) {
        let outcome = browser.script(&format!(
            r#"const key = {key};
            const rows = document.querySelectorAll(`[aria-label="${{key}}"] :is(.entry, label):has(input)`);
            const read = it => it.type === "checkbox" ? it.checked : it.value;
            const value = [...rows].map(row => [...row.querySelectorAll("input")].map(read).join("="));
            return import("/console/api.js").then(api => api.post("/v1/settings", {{ key, value, dry_run: true }}))"#,
            key = setting["key"],
        ));
        assert_eq!(outcome["change"]["value"], setting["value"], "{setting}");
    }

    let is_refused = |client| dig(node.dns, &["+rec", "-b", client, "ads.example"]).contains("REFUSED");
    browser.fill("Filter settings", "resolver.allow");
    shows_only(&browser, "resolver.allow", "dns.rotate");
    browser.submit(&[("resolver.allow > Entry 1", "127.0.0.17, 127.0.0.18")], "Save anyway");
    keep(&browser, "the refusal of other clients", || is_refused("127.0.0.19"));
    assert!(!is_refused("127.0.0.17") && !is_refused("127.0.0.18"));
    browser.press("Reset resolver.allow*");
    browser.press("Save changes");
    until("the default", || !is_refused("127.0.0.19"));
}
