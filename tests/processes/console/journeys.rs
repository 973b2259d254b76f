//! A household and an operator set up a cluster without a terminal. With `GRAPEVINE_PICTURES=DIRECTORY`, each step is
//! photographed at 1280 and 390 pixels.

use std::path::PathBuf;

use crate::operation::http::curl;
use crate::resolver::filters::{REAL, Registry, SAFE, await_outcome, hour_in};
use crate::support::browser::{Browser, ENTER};
use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::upstream::assert_outcomes;
use crate::zones::views::clients::{INSIDE, OUTSIDE, expect};

use super::views::create_view;
use super::wording::assert_worded;
use super::{cluster_with_pages, logged_in, page_of};

const KID: &str = "127.0.0.17";

/// A node as `init` leaves it: without zones or upstreams.
pub(super) fn empty_node(scene: &Scene) -> Node {
    let mut node = scene.node("home").flag("--http", free_address().to_string());
    node.start();
    node
}

/// Checks the page after a step, on a desktop and on a phone.
fn step(browser: &Browser, name: &str) {
    assert_worded(browser);
    for width in [390, 1280] {
        browser.resize(width, 1300);
        let overflow = "return document.documentElement.scrollWidth > document.documentElement.clientWidth";
        until(&format!("{name} to fit into {width} pixels"), || browser.script(overflow) == false);
        if let Some(directory) = std::env::var_os("GRAPEVINE_PICTURES") {
            browser.script("scrollTo(0, 0)");
            browser.picture(&PathBuf::from(directory).join(format!("{name}-{width}.png")));
        }
    }
}

/// Undoes the last change, and checks the outcome of a question before and after that.
fn undo(browser: &Browser, node: &Node, question: &str, [changed, restored]: [&str; 2]) {
    await_outcome(node, question, changed);
    browser.click("#tray button >> Undo");
    browser.await_text("#tray", "Undone");
    await_outcome(node, question, restored);
}

#[test]
fn a_household_gives_a_childs_device_evening_hours_and_safe_search() {
    let scene = Scene::new();
    let node = empty_node(&scene);
    let (registry, browser) = (Registry::start(&node), logged_in(&node, "admin", "cluster"));
    browser.set_time_zone("Etc/GMT-6");
    browser.click(".views a >> Now");
    browser.await_text("#setup", "as the DNS server in the DHCP settings");
    step(&browser, "household-1-steps");

    browser.click("#setup button >> Choose who resolves");
    browser.fill("#own-upstreams", &format!("192.0.2.300{ENTER}"));
    browser.await_text("dialog .field-error", "192.0.2.300");
    step(&browser, "household-2-error");
    browser.fill("#own-upstreams", &format!("{}{ENTER}", registry.upstream.address));
    await_outcome(&node, "www.example", REAL);
    browser.click("#setup button >> Etc/GMT-6");
    browser.await_text("#setup", "Time zone: done");
    browser.click("#setup button >> Choose a list");
    browser.await_text("dialog[open]", "GPL-3.0");
    step(&browser, "household-3-catalogue");
    browser.click("dialog button >> Close");

    browser.click(".views a >> Queries");
    browser.click("main button >> Keep queries");
    browser.await_text("#tray", "Undo");
    browser.click(".views a >> Blocking");
    browser.fill("#list-source", &format!("{}/ads.txt{ENTER}", registry.url));
    await_outcome(&node, &format!("ads.example A {KID}"), "NXDOMAIN");
    browser.click("#lists button >> Disable");
    undo(&browser, &node, "ads.example", [REAL, "NXDOMAIN"]);
    until("the hits", || browser.script("return Number(document.querySelector('.hits')?.innerText) > 0") == true);

    browser.click("#devices button >> New device");
    browser.fill("dialog input", "tablet");
    browser.fill("dialog [name=address]", &format!("{KID}{ENTER}"));
    browser.select("[aria-label='Group of tablet']", "a new group…");
    browser.fill("dialog input", &format!("kids{ENTER}"));
    browser.await_text("#groups", "tablet");

    browser.click("[aria-label='Safe search for kids']");
    browser.click("dialog button >> Turn on");
    await_outcome(&node, &format!("search.example A {KID}"), SAFE);
    browser.click("[aria-label='YouTube for kids']");
    // The cluster is six hours ahead of UTC.
    browser.fill("dialog [name=from]", &hour_in(5));
    browser.fill("dialog [name=to]", &hour_in(8));
    step(&browser, "household-4-schedule");
    browser.click("dialog button >> Turn on");
    await_outcome(&node, &format!("video.example A {KID}"), "NXDOMAIN");
    assert_outcomes(node.dns, &[("video.example", REAL), ("search.example", REAL)]);
    browser.click("#filters button >> a service for kids");
    browser.select("dialog select", "Epic Games");
    browser.click("dialog button >> Turn on");
    undo(&browser, &node, &format!("games.example A {KID}"), ["NXDOMAIN", REAL]);
    step(&browser, "household-5-blocking");

    browser.fill("[aria-label='How long']", &format!("7{ENTER}"));
    browser.await_text("[role=timer]", "6:5");
    undo(&browser, &node, &format!("ads.example A {KID}"), [REAL, "NXDOMAIN"]);
    browser.script("location.hash = 'queries?client=tablet'");
    browser.await_text(".why", "blocked by the list ads");
    step(&browser, "household-6-queries");
    browser.click(".why button >> the device tablet");
    await_outcome(&node, &format!("ads.example A {KID}"), REAL);
    assert_eq!(node.told(&["group", "list"]).lines().count(), 2, "kids is the only group");
    undo(&browser, &node, &format!("ads.example A {KID}"), [REAL, "NXDOMAIN"]);
    browser.click(".views a >> Now");
    browser.await_text(".diary", "for tablet");
    step(&browser, "household-7-now");
}

#[test]
fn another_products_configuration_is_previewed_imported_and_undone() {
    let scene = Scene::new();
    let (node, file) = (empty_node(&scene), scene.path("dnsmasq.conf"));
    let (registry, secret) = (Registry::start(&node), scene.path("secret"));
    node.told(&["settings", "set", "resolver.upstreams", &registry.upstream.address.to_string()]);
    std::fs::write(&secret, "host-record=secret.lan,10.0.0.1\n").expect("the directory is ours");
    let config = format!("address=/ads.example/\nhost-record=nas.lan,10.0.0.9\nconf-file={}\n", text(&secret));
    std::fs::write(&file, config).expect("the directory is ours");
    let browser = logged_in(&node, "admin", "now");
    browser.click("#setup button >> Import");
    until("the dialog", || browser.shows("dialog[open]", "Import from another product"));
    browser.choose_file("#backup", text(&file));
    browser.await_text("dialog[open]", "did not come with it");
    browser.click("dialog summary >> to import");
    browser.await_text("dialog details[open]", "address");
    step(&browser, "household-import");
    assert_outcomes(node.dns, &[("nas.lan", REAL)]);
    browser.click("dialog button.main");
    await_outcome(&node, "nas.lan", "10.0.0.9");
    await_outcome(&node, "ads.example", "NXDOMAIN");
    // An upload does not read the node's files.
    assert_outcomes(node.dns, &[("secret.lan", REAL)]);
    browser.click("#tray button >> Undo");
    browser.await_text("dialog[open]", "If you continue, clients in 10.0.0.0/8");
    browser.click("dialog button.main >> Do it all the same");
    await_outcome(&node, "nas.lan", REAL);
}

#[test]
fn an_operator_turns_a_zone_file_into_a_signed_zone_with_a_view_and_a_check() {
    let scene = Scene::new();
    let (node, file) = (empty_node(&scene), scene.path("corp.example.zone"));
    let zone = "$TTL 300\n@ SOA ns1 hostmaster 1 7200 900 604800 300\n@ NS ns1\nns1 A 192.0.2.1\nwww A 192.0.2.80\n";
    std::fs::write(&file, zone).expect("the directory is ours");
    let answer = |question: &[&str]| dig(node.dns, &[&["+short"], question].concat()).trim().to_owned();
    let browser = logged_in(&node, "admin", "zones");
    browser.click("#new");
    browser.choose_file("dialog input[type=file]", text(&file));
    browser.await_text("dialog .diff", "192.0.2.80");
    step(&browser, "operator-1-upload");
    browser.click("dialog button.main");

    for (name, rtype, fields, expected) in [
        ("mx", "MX", &[("Mail server", "mail.example.net")][..], "10 mail.example.net."),
        ("_ldap._tcp", "SRV", &[("Port", "389"), ("Target", "www")], "0 0 389 www.corp.example."),
        ("caa", "CAA", &[("Value", "ca.example.net")], "0 issue \"ca.example.net\""),
        ("txt", "TXT", &[("Text", "say \"hi\"; bye")], r#""say \"hi\"; bye""#),
        ("spf", "TXT", &[("Text", "\"v=spf1 -all\"")], "\"v=spf1 -all\""),
        ("web", "HTTPS", &[("Protocols (ALPN)", "h3, h2")], "1 . alpn=\"h3,h2\""),
    ] {
        browser.click("main button >> field by field");
        browser.fill("dialog [name=name]", name);
        browser.select("dialog select", rtype);
        fields.iter().for_each(|(label, value)| browser.fill(&format!("dialog [name='{label}']"), value));
        step(&browser, &format!("operator-2-{rtype}"));
        browser.click("dialog button.main");
        browser.click("#pending button.main");
        until(rtype, || answer(&[&format!("{name}.corp.example"), rtype]) == expected);
        browser.await_text("#tray", "is saved");
    }
    browser.fill("#new-record", &format!("app A 192.0.2.300{ENTER}"));
    browser.await_text("main .note.bad", "not an IPv4 address");
    browser.click("#pending button >> Correct app");
    browser.fill("#new-record", &format!("app A 192.0.2.30{ENTER}{ENTER}"));
    until("the corrected record", || answer(&["app.corp.example"]) == "192.0.2.30");

    browser.click("main button >> Sign");
    browser.await_text("#dnssec", "corp.example. IN DS ");
    browser.await_text("#dnssec", "Next step");
    browser.click("#dnssec button >> Copy");
    browser.await_text("#dnssec", "Copied");
    step(&browser, "operator-3-signed");

    browser.click(".views a >> Views");
    create_view(&browser, "corp.example");
    expect(node.dns, INSIDE, "www.corp.example", "10.0.0.80");
    expect(node.dns, OUTSIDE, "www.corp.example", "192.0.2.80");
    step(&browser, "operator-4-view");
    browser.click(".views a >> Checks");
    browser.click("main button >> New check");
    browser.fill("#check-name", "app.corp.example");
    browser.fill("#check-probe", &format!("tcp:80{ENTER}"));
    browser.await_text("main", "192.0.2.30");
    step(&browser, "operator-5-check");
    assert!(dig(node.dns, &["+dnssec", "app.corp.example"]).contains("RRSIG"));
}

#[test]
fn a_text_edit_keeps_the_edits_of_others_and_declares_nothing() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "edit", "zones/example.test.");
    let replace = |old: &str, new: &str| {
        browser.click("dialog textarea");
        browser.script(&format!("const it = document.activeElement; it.value = it.value.replace({old:?}, {new:?})"));
        browser.click("dialog button >> Show the difference");
    };
    browser.click("main button >> Edit as text");
    browser.click("dialog textarea");
    node.told(&["record", "add", ORIGIN, "other A 192.0.2.7"]);
    replace("192.0.2.80", "192.0.2.81\nwww.example.tset. A 192.0.2.1");
    browser.await_text("dialog[open]", "www.example.tset. is not in the zone");
    browser.await_text("dialog[open]", "those changes stay");
    browser.click("dialog button >> Save on all nodes");
    await_outcome(node, "www.example.test", "192.0.2.81");
    assert_outcomes(node.dns, &[("other.example.test", "192.0.2.7")]);
    undo(&browser, node, "www.example.test", ["192.0.2.81", "192.0.2.80"]);
    assert!(!node.told(&["status"]).contains("declared"));

    browser.click("main button >> Edit as text");
    browser.click("dialog textarea");
    node.told(&["record", "set", ORIGIN, "other A 192.0.2.8"]);
    replace("192.0.2.7\n", "192.0.2.9\n");
    browser.await_text("dialog .field-error", "has changed other.example.test. A");
    assert_eq!(browser.script("return document.querySelector('dialog textarea').value.includes('192.0.2.9')"), true);
    browser.script("window.confirm = () => !(window.asked = true); location.hash = 'zones'");
    until("the question", || browser.script("return window.asked") == true);
    assert!(browser.shows("dialog[open]", "has changed other.example.test. A"));
}

#[test]
fn bad_addresses_get_a_message_and_unsaved_records_one_question() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "edit", "nowhere");
    browser.await_text("#news", "There is no page");
    for place in ["zones/%E0%A4%A", "zones/missing.example"] {
        browser.script(&format!("location.hash = {place:?}"));
        browser.await_text("main", "Show all zones");
        browser.click("main a >> Show all zones");
    }
    browser.click("main a >> example.test");
    browser.fill("#new-record", &format!("app A 192.0.2.7{ENTER}"));
    browser.await_text("#pending", "192.0.2.7");
    browser.script("window.questions = 0; window.confirm = () => ++window.questions > 1; history.back()");
    until("the question", || browser.script("return window.questions") == 1);
    assert!(browser.shows("#pending", "192.0.2.7") && browser.script("return location.hash") != "#zones");
    browser.click(".views a >> Changes");
    browser.await_text(".views [aria-current]", "Changes");
    assert_eq!(browser.script("return window.questions"), 2);
}

#[test]
fn concurrent_text_edits_of_the_soa_record_conflict() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let zone = |timers: &str| format!("$TTL 60\n@ SOA ns hostmaster 1 {timers} 604800 60\n@ NS ns\nns A 192.0.2.1\n");
    node.save("soa.test", &zone("7200 900"));
    until("the zone", || node.told(&["zone", "list"]).contains("soa.test"));
    let header = format!("Authorization: Bearer {}", node.told(&["token", "add", "ci", "--scope", "edit"]).trim());
    let edit = |timers: &str| {
        let body = serde_json::json!({ "base": zone("7200 900"), "content": zone(timers) }).to_string();
        curl(&page_of(node), "v1/zones/soa.test./text", &["-H", &header, "--json", &body]).1
    };
    let preview =
        serde_json::json!({ "base": zone("7200 900"), "content": zone("8000 900"), "dry_run": true }).to_string();
    assert!(
        curl(&page_of(node), "v1/zones/soa.test./text", &["-H", &header, "--json", &preview]).1.contains(" 8000 900 ")
    );
    edit("8000 900");
    assert!(edit("7200 1000").contains("has changed soa.test. SOA"));
    assert!(dig(node.dns, &["+short", "soa.test", "SOA"]).contains(" 8000 900 "));
}

#[test]
fn a_device_that_is_named_by_its_address_has_it_after_a_restart() {
    let scene = Scene::new();
    let mut node = empty_node(&scene);
    node.told(&["device", "set", KID, "tablet"]);
    node.kill();
    node.start();
    let browser = logged_in(&node, "admin", "blocking");
    browser.click("#devices button >> tablet");
    browser.fill("dialog input", &format!("phone{ENTER}"));
    until("the new name", || node.told(&["device", "list"]).lines().any(|it| it.contains("phone") && it.contains(KID)));
}

#[test]
fn international_names_and_expressions_with_commas_work_as_typed() {
    let cluster = cluster_with_pages(1);
    let (node, browser) = (&cluster.nodes[0], logged_in(&cluster.nodes[0], "admin", "blocking"));
    browser.fill("#block-name", &format!(r"/^ad[0-9]{{1,3}}\./{ENTER}"));
    await_outcome(node, "ad12.example", "NXDOMAIN");
    browser.click(".views a >> Local");
    browser.click("main button >> New name");
    browser.fill("#local-record", &format!("bücher.lan A 10.0.0.9{ENTER}"));
    await_outcome(node, "xn--bcher-kva.lan", "10.0.0.9");
    browser.click(".views a >> Zones");
    browser.click("main button >> New zone");
    browser.fill("#new-zone", &format!("bücher.test{ENTER}"));
    until("the zone", || {
        dig(node.dns, &["+short", "+noidnout", "xn--bcher-kva.test", "NS"]).contains("ns1.xn--bcher-kva.test.")
    });
    browser.fill("#new-record", &format!("@ TXT v=spf1 -all{ENTER}"));
    browser.await_text("main", "Put the text of @ in quotes");
    browser.fill("#new-record", &format!("@ CAA 0 issue “ca.example”{ENTER}"));
    browser.await_text("main", "typographic quote");
}
