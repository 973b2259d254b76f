//! The page itself: it is checked, quick, usable by everybody, follows the cluster, and takes no text for markup.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{add_person, cluster_with_pages, logged_in, page_of, public_cluster, type_password, visit};

const PAGES: [&str; 20] = [
    "dashboard",
    "queries?client=127.0.0.17",
    "zones",
    "zones/example.test.",
    "local",
    "views",
    "checks",
    "blocking",
    "clients",
    "cluster",
    "history",
    "users",
    "settings",
    "settings/cache",
    "settings/authoritative",
    "settings/access",
    "settings/queries",
    "settings/encryption",
    "settings/backup",
    "settings/all",
];
/// The most bytes that the dashboard may transfer, with its API responses and all headers.
const MAX_TRANSFER: u64 = 100_000;
/// How soon the page is usable on a processor that is six times slower, in milliseconds. It takes a third of that if no other test runs
/// beside this one.
const USABLE_MS: f64 = 3000.0;

fn scripts() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

#[test]
fn the_scripts_pass_the_formatter_the_type_checker_and_the_linter() {
    let run = |tool: &str, arguments: &[&str]| {
        let found = Command::new(installed_packages("console").join("node_modules/.bin").join(tool))
            .args(arguments)
            .current_dir(scripts())
            .output();
        let found = found.expect("npm installed it");
        assert!(found.status.success(), "{tool}\n{}", said(&found));
    };
    run(
        "prettier",
        &["--config", "features/console/prettier.json", "--check", "**/*.js", "features/console/frame/pages.css"],
    );
    run("tsc", &["-p", "features/console/jsconfig.json"]);
    let rules = r#"{"eqeqeq": 2, "no-var": 2, "prefer-const": 2, "no-eval": 2, "no-implied-eval": 2, "no-script-url": 2, "no-shadow": 2,
        "no-dupe-keys": 2, "no-self-compare": 2, "no-unreachable": 2, "no-constant-condition": 2, "no-fallthrough": 2}"#;
    run("eslint", &["--no-config-lookup", "--rule", rules, "**/*.js"]);
}

#[test]
fn every_page_is_accessible_and_fits_a_phone() {
    let cluster = cluster_with_pages(2);
    cluster.nodes[0].save("broken.example", "www A\n");
    add_person(&cluster.nodes[0], "ops", "admin");
    cluster.nodes[0].told(&["settings", "set", "queries.keep", "7d"]);
    cluster.nodes[0].told(&["block", "ads.example"]);
    cluster.nodes[0].told(&["record", "add", ORIGIN, "pool A 127.0.68.1\npool CHECK tcp:80", "--yes"]);
    let long = "a-long-label-".repeat(4) + "x";
    command(
        &cluster.nodes[0],
        &format!("record add example.test {long} TXT {}\nlocal add {long}.{long}.lan A 10.0.0.9", "k".repeat(250)),
    );
    command(
        &cluster.nodes[0],
        &format!("device set 127.0.0.17 {long}\ngroup add kids {long}\nview add inside 10.0.0.0/8\ntsig add xfr"),
    );
    until("the person on both", || cluster.nodes[1].told(&["user", "list"]).contains("ops"));
    dig(cluster.nodes[1].dns, &["+rec", "-b", "127.0.0.17", "ads.example"]);
    let axe = std::fs::read_to_string(installed_packages("console").join("node_modules/axe-core/axe.min.js"))
        .expect("npm installed it");
    for (dark, width) in [(false, 1280), (true, 390)] {
        let browser = Browser::start(dark);
        browser.open(&page_of(&cluster.nodes[1]));
        type_password(&browser, "ops");
        browser.resize(width, 900);
        for view in PAGES {
            visit(&browser, view, "");
            browser.await_no_text("main", "Loading…");
            // The page permits no script but its own, so this one comes from the driver.
            browser.script(&axe);
            let found = browser.script("return axe.run().then(found => found.violations)");
            let found: Vec<String> = found.as_array().expect("a list").iter().map(describe).collect();
            assert!(found.is_empty(), "{view}, dark: {dark}, {width} pixels\n{}", found.join("\n"));
            let overflow = "return document.documentElement.scrollWidth > document.documentElement.clientWidth";
            assert_eq!(browser.script(overflow), false, "{view}: {width} pixels are enough");
        }
    }
}

fn describe(violation: &Value) -> String {
    let places: Vec<String> =
        violation["nodes"].as_array().into_iter().flatten().map(|node| node["html"].to_string()).collect();
    format!("{}: {}", violation["help"], places.join(" "))
}

#[test]
#[ignore = "runs alone: measures the time to load"]
fn the_page_is_usable_at_once_also_on_a_slow_phone() {
    let cluster = public_cluster(2, &[]);
    let browser = Browser::start(false);
    browser.resize(390, 844);
    browser.slow_down(6);
    let load = || {
        browser.open(&page_of(&cluster.nodes[0]));
        until("the first state", || browser.shows("main", "all 2 nodes"));
        let time = "return performance.getEntriesByType('navigation')[0].domContentLoadedEventEnd";
        browser.script(time).as_f64().expect("a time")
    };
    let best = (0..5).map(|_| load()).fold(f64::MAX, f64::min);
    assert!(best < USABLE_MS, "{best} ms");
    browser.press("Menu");
    browser.click("link", "Zones");
    until("the next view", || browser.shows("Zones", "example.test"));
}

#[test]
fn two_people_who_change_one_record_both_see_it() {
    let cluster = cluster_with_pages(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes were asked for") };
    add_person(one, "ops", "edit");
    let browser = Browser::start(false);
    browser.open(&format!("{}#zones/example.test.", page_of(one)));
    type_password(&browser, "ops");
    browser.press("Edit www A");
    browser.keys("192.0.2.81");
    two.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.99"]);
    until("both versions", || browser.shows("Records", "192.0.2.99") && browser.shows("Records", "192.0.2.81"));
    browser.press("Use my value");
    until("the chosen one", || dig(two.dns, &["+short", "www.example.test"]).trim() == "192.0.2.81");

    // A refusal marks the place, and what was typed stays.
    browser.click("field", "Name");
    browser.keys(&format!("oops A 192.0.2.300{ENTER}"));
    until("the reason", || browser.shows("Add record", "not an IPv4 address"));
    assert_eq!(browser.value("Name"), "oops A 192.0.2.300");
}

#[test]
fn the_page_follows_the_cluster_and_settles_what_is_to_be_decided() {
    let mut cluster = public_cluster(3, &[]);
    add_person(&cluster.nodes[0], "ops", "admin");
    let browser = Browser::start(false);
    browser.open(&page_of(&cluster.nodes[0]));
    until("the sentence", || browser.shows("main", "DNS is working on all 3 nodes"));
    // An edit on another node appears without a reload, and text is no markup.
    cluster.nodes[1].told(&["record", "add", ORIGIN, "<b>x</b>", "TXT", "<img src=x onerror=document.title=1>"]);
    until("the edit", || browser.shows("main", "onerror"));
    assert_eq!(browser.script("return document.querySelectorAll('main img, main b b').length"), 0);

    cluster.nodes[2].save(ORIGIN, "www A\n");
    browser.click("link", "Review files");
    browser.press("Restore file");
    type_password(&browser, "ops");
    until("the file to be restored", || cluster.nodes[2].read_file(ORIGIN).contains("192.0.2.80"));

    cluster.nodes[2].kill();
    until("the dead node", || browser.shows("banner", "1 down"));
    // Without any node the figures say how old they are, and the way to the others is there.
    cluster.nodes[0].kill();
    until("the warning", || browser.shows("main", "No connection") && browser.shows("main", "Open node2"));
    cluster.nodes[0].start();
    until("the state again", || !browser.shows("main", "No connection"));
}

#[test]
fn a_console_for_people_with_names_shows_nothing_before() {
    let scene = Scene::new();
    let address = free_address();
    let mut node = scene.node("one").flag("--http", address);
    node.save(ORIGIN, ZONE);
    node.start();
    add_person(&node, "ann", "read");
    let browser = Browser::start(false);
    browser.open(&format!("http://{address}/"));
    until("the question", || browser.shows("dialog", "requires a login"));
    assert!(!browser.script("return document.body.innerHTML").to_string().contains("example.test"));
    assert_eq!(node.metric("http_refused"), 0, "a visit of the login page is no refused request");
    type_password(&browser, "ann");
    until("the state", || browser.shows("main", "1 zone is served"));
}

#[test]
fn the_dashboard_transfers_less_than_100_kb() {
    let cluster = cluster_with_pages(3);
    command(&cluster.nodes[0], "settings set queries.keep 1d");
    let browser = logged_in(&cluster.nodes[0], "admin", "users");
    browser.disable_cache();
    browser.open(&page_of(&cluster.nodes[0]));
    browser.await_text("main", "Top clients");
    browser.await_text("Setup", "Router");
    let sizes = browser
        .script("return performance.getEntries().flatMap(it => it.transferSize ? [[it.name, it.transferSize]] : [])");
    // A poll repeats its URL.
    let sizes =
        std::collections::BTreeMap::from_iter(serde_json::from_value::<Vec<(String, u64)>>(sizes).expect("pairs"));
    let total: u64 = sizes.values().sum();
    println!("{total} bytes");
    assert!((MAX_TRANSFER / 4..MAX_TRANSFER).contains(&total), "{total} bytes: {sizes:?}");
}
