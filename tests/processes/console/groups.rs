//! The controls for groups, devices, rules and content filters, checked with DNS queries before and after Undo.

use crate::resolver::filters::{REAL, Registry, SAFE, hour_in};
use crate::support::harness::*;
use crate::support::web_server::{Behaviour, WebServer};
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, is_blocked, keep, logged_in, shows_only, undo, visit};

const KID: &str = "127.0.0.17";
const OTHER: &str = "127.0.0.19";

#[test]
fn a_group_gets_its_own_rules_lists_and_pauses() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let (registry, browser) = (Registry::start(node), logged_in(node, "admin", "blocking"));
    command(node, &format!("blocklist add ads {}/ads.txt", registry.url));
    let is_only_kid_free = || !is_blocked(node, KID, "ads.example") && is_blocked(node, OTHER, "ads.example");
    visit(&browser, "clients", "No groups");
    browser.press("Add group");
    browser.submit(&[("Name", "kids"), ("Clients", KID)], "Save");
    keep(&browser, "the group", || node.told(&["group", "list"]).contains(KID));
    browser.press("Edit kids");
    browser.click("switch", "Ignore the rules*");
    browser.press("Save");
    undo(&browser, "the exemption", is_only_kid_free);
    browser.press("Pause blocking… kids");
    browser.select("Unit", "Hours");
    browser.submit(&[("Duration", "10")], "Pause blocking");
    browser.await_text("main", "resumes in 10 h");
    undo(&browser, "the pause", is_only_kid_free);

    let is_bedtime = || is_blocked(node, KID, "any.example") && !is_blocked(node, OTHER, "any.example");
    browser.press("Bedtime… kids");
    browser.submit(&[("From", &hour_in(23)), ("To", &hour_in(2))], "Save");
    keep(&browser, "the bedtime", is_bedtime);
    browser.await_text("Groups", ":00 to ");
    browser.press("Bedtime… kids");
    browser.press("Remove period 1");
    browser.press("Save");
    keep(&browser, "its end", || !is_bedtime());

    visit(&browser, "blocking", "Custom rules");
    browser.select("Action", "Allow");
    browser.select("Add rule > Applies to", "Group kids");
    browser.submit(&[("Domain", "ads.example")], "Add rule");
    undo(&browser, "the rule", is_only_kid_free);
    browser.press("Schedule");
    browser.click("switch", "Mon");
    browser.submit(&[("Domain", "ads.example"), ("From", "9 pm"), ("To", "7")], "Add rule");
    undo(&browser, "the schedule", || node.told(&["zone", "show", "kids.group"]).contains("2100-0700-tue"));
    browser.select("Type", "Allowlist");
    browser.select("Add list > Applies to", "Group kids");
    browser.submit(&[("URL", &format!("{}/ads.txt", registry.url))], "Add list");
    undo(&browser, "the allowlist", is_only_kid_free);
}

#[test]
fn a_device_keeps_its_group_in_the_picker_and_is_renamed_only_on_request() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, &format!("device set {KID} tablet\ndevice set {OTHER} tv\ngroup add kids tablet"));
    let browser = logged_in(node, "admin", "clients");
    browser.await_text("Devices", "tablet");
    command(node, "group add adults 127.0.0.20");
    browser.await_text("Devices", "adults");
    assert_eq!(browser.value("Group of tablet"), "kids");
    let has = |name: &str, address: &str| {
        node.told(&["device", "list"]).lines().any(|it| it.starts_with(name) && it.contains(address))
    };
    for (name, address, confirmation) in [("phone", KID, "Rename device"), ("tv", "127.0.0.21", "Merge devices")] {
        browser.press("Add device");
        browser.submit(&[("Name", name), ("MAC or IP address", address)], "Save");
        browser.press(confirmation);
        undo(&browser, name, || has(name, address));
    }
    browser.press("Forget tv");
    undo(&browser, "the removal", || !has("tv", OTHER));
}

#[test]
fn a_list_is_refreshed_on_request() {
    let cluster = cluster_with_pages(1);
    let (node, at) = (&cluster.nodes[0], free_address());
    let serve = |files| WebServer::start("127.0.0.1", at.port(), Behaviour::Files(files));
    let browser = logged_in(node, "admin", "dashboard");
    command(node, &format!("blocklist add ads http://{at}/ads.txt"));
    browser.await_text("main", "cannot be downloaded");
    let server = serve(&[("ads.txt", "0.0.0.0 old.example\n")]);
    browser.press("Retry");
    until("the list", || is_blocked(node, KID, "old.example"));
    drop(server);
    let _server = serve(&[("ads.txt", "0.0.0.0 new.example\n")]);
    browser.click("link", "Blocking");
    browser.press("Update ads");
    until("the new content", || is_blocked(node, KID, "new.example") && !is_blocked(node, KID, "old.example"));
}

#[test]
fn a_filter_has_several_periods_and_ends_with_its_group() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let (registry, browser) = (Registry::start(node), logged_in(node, "admin", "blocking"));
    command(node, &format!("settings set resolver.routes example={}", registry.upstream.address));
    command(node, &format!("device set {KID} tablet\ngroup add kids tablet\ngroup add teens {OTHER}"));
    command(node, "filter add safe-search --group kids\nblock game.example --group kids");
    let is_unfiltered = || answer(node, &format!("-b {KID} search.example")) == REAL;
    until("safe search", || answer(node, &format!("-b {KID} search.example")).ends_with(SAFE));
    browser.select("Safe search and services > Applies to", "Group kids");
    browser.await_text("Safe search and services", "Always");
    browser.click("switch", "Safe search");
    undo(&browser, "the end of the filter", is_unfiltered);

    browser.press("Schedule… YouTube");
    browser.press("Add period");
    browser.click("switch", "Sun");
    browser.submit(
        &[
            ("From", &hour_in(5)),
            ("To", &hour_in(7)),
            ("Period 2 > From", &hour_in(23)),
            ("Period 2 > To", &hour_in(2)),
        ],
        "Save",
    );
    until("both periods", || node.told(&["filter", "list"]).contains("mon, tue, wed, thu, fri, sat"));
    undo(&browser, "the second period", || is_blocked(node, KID, "video.example"));

    let is_removed =
        || is_unfiltered() && node.zone("kids.group").is_none() && !node.told(&["group", "list"]).contains("kids");
    visit(&browser, "clients", "tablet");
    browser.select("Group of tablet", "teens");
    until("the move", || node.told(&["group", "list"]).lines().any(|it| it.contains("teens") && it.contains("tablet")));
    undo(&browser, "the move", is_unfiltered);
    browser.press("Remove kids");
    undo(&browser, "the removal", is_removed);
}

#[test]
fn long_lists_of_rules_devices_and_local_names_are_paged_and_filtered() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "blocking");
    let changes = Vec::from_iter((100..205).flat_map(|number| {
        [
            serde_json::json!({ "block": { "names": [format!("n{number}.example")] } }),
            serde_json::json!({ "device": { "device": format!("02:00:5e:00:53:{number:02x}"), "name": format!("pc{number}") } }),
            serde_json::json!({ "local": { "verb": "add", "lines": format!("n{number}.lan A 10.0.0.9") } }),
        ]
    }));
    let request = serde_json::json!({ "changes": changes });
    browser.script(&format!("return import('/console/api.js').then(api => api.post('/v1/changes', {request}))"));
    for (page, first, last) in [("blocking", "n100", "n204"), ("clients", "pc100", "pc204"), ("local", "n100", "n204")]
    {
        visit(&browser, page, first);
        assert!(!browser.shows("main", last));
        browser.press("Load more");
        browser.await_text("main", last);
        browser.fill("Filter*", last);
        shows_only(&browser, last, first);
    }
}
