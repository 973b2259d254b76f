//! The controls for groups, devices, rules and content filters, checked with DNS queries before and after Undo.

use crate::resolver::filters::{REAL, Registry, SAFE, hour_in};
use crate::support::browser::ENTER;
use crate::support::harness::*;
use crate::support::web_server::{Behaviour, WebServer};
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, is_blocked, keep, logged_in, undo};

const KID: &str = "127.0.0.17";
const OTHER: &str = "127.0.0.19";

#[test]
fn a_group_gets_its_own_rules_lists_and_pauses() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let (registry, browser) = (Registry::start(node), logged_in(node, "admin", "blocking"));
    command(node, &format!("blocklist add ads {}/ads.txt", registry.url));
    let is_only_kid_free = || !is_blocked(node, KID, "ads.example") && is_blocked(node, OTHER, "ads.example");
    browser.click("#groups #new");
    browser.fill("dialog input", "kids");
    browser.fill("dialog textarea", KID);
    browser.click("dialog button.main");
    keep(&browser, "the group", || node.told(&["group", "list"]).contains(KID));
    browser.click("#groups button >> kids");
    browser.click("dialog [type=checkbox]");
    browser.click("dialog button.main");
    undo(&browser, "the exemption", is_only_kid_free);

    browser.select("[data-key=rule] [aria-label=What]", "Allow");
    browser.select("[data-key=rule] [aria-label=Whom]", "kids");
    browser.fill("#block-name", &format!("ads.example{ENTER}"));
    undo(&browser, "the rule", is_only_kid_free);
    browser.select("[data-key=rule] [aria-label=Days]", "on weekends");
    browser.fill("#block-name", &format!("ads.example{ENTER}"));
    undo(&browser, "the schedule", || node.told(&["zone", "show", "kids.group"]).contains("sat-sun"));

    browser.select("#lists [aria-label='Kind of list']", "allowlist");
    browser.select("#lists [aria-label=Whom]", "kids");
    browser.fill("#list-source", &format!("{}/ads.txt", registry.url));
    browser.click("#lists form button >> Add");
    undo(&browser, "the allowlist", is_only_kid_free);

    browser.select("[data-key=pause] [aria-label=Unit]", "hours");
    browser.select("[data-key=pause] [aria-label=Whom]", "kids");
    browser.click("[data-key=pause] button");
    browser.await_text("[role=timer]", "9:59:");
    undo(&browser, "the pause", is_only_kid_free);
}

#[test]
fn a_device_keeps_its_group_in_the_picker_and_is_renamed_only_on_request() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, &format!("device set {KID} tablet\ndevice set {OTHER} tv\ngroup add kids tablet"));
    let browser = logged_in(node, "admin", "blocking");
    browser.await_text("#devices", "tablet");
    command(node, "group add adults 127.0.0.20");
    browser.await_text("#devices", "adults");
    assert_eq!(browser.script("return document.querySelector(\"[aria-label='Group of tablet']\").value"), "kids");

    for (name, address, question) in [("phone", KID, "is the device tablet"), ("tv", "127.0.0.21", "Another device is")]
    {
        browser.click("#devices button >> New device");
        browser.fill("dialog input", name);
        browser.fill("dialog [name=address]", &format!("{address}{ENTER}"));
        browser.await_text("dialog[aria-label]", question);
        browser.click("dialog[aria-label] button.main");
        undo(&browser, name, || {
            node.told(&["device", "list"]).lines().any(|it| it.starts_with(name) && it.contains(address))
        });
    }
}

#[test]
fn a_list_is_refreshed_on_request() {
    let cluster = cluster_with_pages(1);
    let (node, at) = (&cluster.nodes[0], free_address());
    let serve = |files| WebServer::start("127.0.0.1", at.port(), Behaviour::Files(files));
    let browser = logged_in(node, "admin", "now");
    command(node, &format!("blocklist add ads http://{at}/ads.txt"));
    browser.await_text("main", "cannot be downloaded");
    let server = serve(&[("ads.txt", "0.0.0.0 old.example\n")]);
    browser.click("main .note button >> Try again");
    until("the list", || is_blocked(node, KID, "old.example"));
    drop(server);
    let _server = serve(&[("ads.txt", "0.0.0.0 new.example\n")]);
    browser.click(".views a >> Blocking");
    browser.click("#lists button >> Refresh");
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
    browser.click("[aria-label='Safe search for kids'][aria-pressed=true]");
    browser.click("dialog button >> Turn off");
    undo(&browser, "the end of the filter", is_unfiltered);

    browser.click("[aria-label='YouTube for kids']");
    browser.click("dialog button >> Add a period");
    for (period, from, to) in [(1, 5, 7), (2, 23, 2)] {
        browser.fill(&format!("dialog .period:nth-child({period}) [name=from]"), &hour_in(from));
        browser.fill(&format!("dialog .period:nth-child({period}) [name=to]"), &hour_in(to));
    }
    browser.click("dialog [value=sun]");
    browser.click("dialog button.main");
    until("both periods", || node.told(&["filter", "list"]).contains("mon, tue, wed, thu, fri, sat"));
    undo(&browser, "the second period", || is_blocked(node, KID, "video.example"));

    let is_removed =
        || is_unfiltered() && node.zone("kids.group").is_none() && !node.told(&["group", "list"]).contains("kids");
    browser.select("[aria-label='Group of tablet']", "teens");
    browser.click("dialog button.main >> Move it, and remove kids");
    until("the move", || node.told(&["group", "list"]).lines().any(|it| it.contains("teens") && it.contains("tablet")));
    undo(&browser, "the removal", is_removed);
    until("safe search", || !is_unfiltered());
    browser.click("#groups button >> kids");
    browser.click("dialog button >> Remove the group");
    browser.click("dialog[aria-label] button.main");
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
    for (view, section, first, last) in [
        ("Blocking", "#rules", "n100", "n204"),
        ("Blocking", "#devices", "pc100", "pc204"),
        ("Local", "main", "n100", "n204"),
    ] {
        browser.click(&format!(".views a >> {view}"));
        browser.await_text(section, first);
        assert!(!browser.shows(section, last));
        browser.click(&format!("{section} button >> 100 more"));
        browser.await_text(section, last);
        if section != "#devices" {
            browser.fill(&format!("{section} [aria-label='Text in the name']"), last);
            until("the filter", || browser.shows(section, last) && !browser.shows(section, first));
        }
    }
}
