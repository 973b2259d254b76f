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
use super::{answer, cluster_with_pages, logged_in, page_of, visit};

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
    browser.press("Undo");
    browser.await_text("toast", "Undone");
    await_outcome(node, question, restored);
}

#[test]
fn a_household_gives_a_childs_device_evening_hours_and_safe_search() {
    let scene = Scene::new();
    let node = empty_node(&scene);
    let (registry, browser) = (Registry::start(&node), logged_in(&node, "admin", "cluster"));
    browser.set_time_zone("Etc/GMT-6");
    browser.click("link", "Dashboard");
    browser.await_text("Setup", "as the DNS server");
    step(&browser, "household-1-steps");
    browser.press("Choose upstreams");
    browser.submit(&[("Other servers", "192.0.2.300")], "Save");
    browser.await_text("dialog", "192.0.2.300");
    step(&browser, "household-2-error");
    browser.fill("Other servers", &format!("{}{ENTER}", registry.upstream.address));
    await_outcome(&node, "www.example", REAL);
    browser.press("Use Etc/GMT-6");
    browser.await_no_text("Setup", "Time zone");
    browser.click("link", "Query log");
    browser.press("Turn on query log");
    browser.await_text("toast", "Turned on");

    browser.click("link", "Blocking");
    browser.fill("URL", &format!("{}/ads.txt{ENTER}", registry.url));
    await_outcome(&node, &format!("ads.example A {KID}"), "NXDOMAIN");
    browser.click("switch", "ads");
    undo(&browser, &node, "ads.example", [REAL, "NXDOMAIN"]);
    until("the hits", || {
        browser.script("return Number(document.querySelector('[data-label^=Hits]')?.innerText) > 0") == true
    });
    browser.click("link", "Clients");
    browser.press("Add device");
    browser.submit(&[("Name", "Kid's tablet"), ("MAC or IP address", KID)], "Save");
    browser.select("Group of kids-tablet", "New group…");
    browser.submit(&[("Name", "Kids")], "Save");
    browser.await_text("Groups", "kids-tablet");
    step(&browser, "household-3-clients");

    browser.click("link", "Blocking");
    browser.select("Safe search and services > Applies to", "Group kids");
    browser.click("switch", "Safe search");
    await_outcome(&node, &format!("search.example A {KID}"), SAFE);
    browser.press("Schedule… YouTube");
    step(&browser, "household-4-schedule");
    // The cluster is six hours ahead of UTC.
    browser.submit(&[("From", &hour_in(5)), ("To", &hour_in(8))], "Save");
    await_outcome(&node, &format!("video.example A {KID}"), "NXDOMAIN");
    assert_outcomes(node.dns, &[("video.example", REAL), ("search.example", REAL)]);
    browser.press("Block another service…");
    browser.select("Service", "Epic Games");
    browser.press("Block service");
    undo(&browser, &node, &format!("games.example A {KID}"), ["NXDOMAIN", REAL]);
    step(&browser, "household-5-blocking");
    browser.press("Pause");
    browser.press("Custom…");
    browser.click("switch", "Also pause*");
    browser.submit(&[("Duration", "7")], "Pause blocking");
    browser.await_text("main", "resumes in 7 min");
    undo(&browser, &node, &format!("ads.example A {KID}"), [REAL, "NXDOMAIN"]);

    browser.click("link", "Clients");
    browser.click("link", "kids-tablet");
    browser.await_text("main", "Blocked by the list ads");
    step(&browser, "household-6-queries");
    browser.press("Allow for device");
    await_outcome(&node, &format!("ads.example A {KID}"), REAL);
    assert_eq!(node.told(&["group", "list"]).lines().count(), 2, "kids is the only group");
    undo(&browser, &node, &format!("ads.example A {KID}"), [REAL, "NXDOMAIN"]);
    browser.click("link", "Dashboard");
    browser.await_text("Recent changes", "Device kids-tablet");
    step(&browser, "household-7-dashboard");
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
    let browser = logged_in(&node, "admin", "dashboard");
    browser.click("link", "Import from another product");
    browser.press("Import…");
    browser.choose_file("File", text(&file));
    browser.press("Preview import");
    browser.await_text("dialog", "did not come with it");
    browser.press("1 option to import");
    browser.await_text("dialog", "address");
    step(&browser, "household-import");
    browser.await_text("dialog", "Added local name nas.lan A 10.0.0.9");
    assert_outcomes(node.dns, &[("nas.lan", REAL)]);
    browser.press("Import");
    await_outcome(&node, "nas.lan", "10.0.0.9");
    await_outcome(&node, "ads.example", "NXDOMAIN");
    // An upload does not read the node's files.
    assert_outcomes(node.dns, &[("secret.lan", REAL)]);
    browser.press("Undo");
    browser.await_text("dialog", "clients in 10.0.0.0/8");
    browser.press("Continue anyway");
    await_outcome(&node, "nas.lan", REAL);
}

#[test]
fn an_operator_turns_a_zone_file_into_a_signed_zone_with_a_view_and_a_check() {
    let scene = Scene::new();
    let (node, file) = (empty_node(&scene), scene.path("corp.example.zone"));
    let zone = "$TTL 300\n@ SOA ns1 hostmaster 1 7200 900 604800 300\n@ NS ns1\nns1 A 192.0.2.1\nwww A 192.0.2.80\n";
    std::fs::write(&file, [zone.as_bytes(), b"latin TXT caf\xe9\n"].concat()).expect("the directory is ours");
    let answer = |question: &[&str]| dig(node.dns, &[&["+short"], question].concat()).trim().to_owned();
    let browser = logged_in(&node, "admin", "zones");
    browser.press("Import");
    browser.choose_file("Zone files", text(&file));
    browser.await_text("dialog", "192.0.2.80");
    step(&browser, "operator-1-upload");
    browser.press("Import zone");
    until("the byte", || answer(&["latin.corp.example", "TXT"]) == r#""caf\233""#);

    for (name, rtype, fields, expected) in [
        ("mx", "MX", &[("Mail server", "mail.example.net")][..], "10 mail.example.net."),
        ("_ldap._tcp", "SRV", &[("Port", "389"), ("Target", "www")], "0 0 389 www.corp.example."),
        ("caa", "CAA", &[("Value", "ca.example.net")], "0 issue \"ca.example.net\""),
        ("txt", "TXT", &[("Text", "say \"hi\"; bye")], r#""say \"hi\"; bye""#),
        ("spf", "TXT", &[("Text", "\"v=spf1 -all\"")], "\"v=spf1 -all\""),
        ("web", "HTTPS", &[("ALPN", "h3, h2")], "1 . alpn=\"h3,h2\""),
    ] {
        browser.fill("Name", name);
        browser.select("Type", rtype);
        step(&browser, &format!("operator-2-{rtype}"));
        browser.submit(fields, "Add record");
        until(rtype, || answer(&[&format!("{name}.corp.example"), rtype]) == expected);
        browser.await_text("toast", "Added");
    }
    browser.submit(&[("Name", "app A 192.0.2.300")], "Add record");
    browser.await_text("Add record", "not an IPv4 address");
    browser.submit(&[("Name", "app A 192.0.2.30")], "Add record");
    until("the corrected record", || answer(&["app.corp.example"]) == "192.0.2.30");

    browser.press("Sign zone");
    browser.await_text("DNSSEC", "Next step");
    step(&browser, "operator-3-signed");

    browser.click("link", "Views");
    create_view(&browser, "corp.example");
    expect(node.dns, INSIDE, "www.corp.example", "10.0.0.80");
    expect(node.dns, OUTSIDE, "www.corp.example", "192.0.2.80");
    step(&browser, "operator-4-view");
    browser.click("link", "Health checks");
    browser.press("Add check");
    browser.submit(&[("Name", "app.corp.example")], "Save");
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
        browser.click("field", "Zone file");
        browser.script(&format!("const it = document.activeElement; it.value = it.value.replace({old:?}, {new:?})"));
        browser.press("Preview changes");
    };
    browser.press("Edit as text");
    browser.click("field", "Zone file");
    node.told(&["record", "add", ORIGIN, "other A 192.0.2.7"]);
    replace("192.0.2.80", "192.0.2.81\nwww.example.tset. A 192.0.2.1");
    browser.await_text("dialog", "www.example.tset. is not in the zone");
    browser.await_text("dialog", "those changes stay");
    browser.press("Save changes");
    await_outcome(node, "www.example.test", "192.0.2.81");
    assert_outcomes(node.dns, &[("other.example.test", "192.0.2.7")]);
    undo(&browser, node, "www.example.test", ["192.0.2.81", "192.0.2.80"]);
    assert!(!node.told(&["status"]).contains("declared"));

    browser.press("Edit as text");
    browser.click("field", "Zone file");
    node.told(&["record", "set", ORIGIN, "other A 192.0.2.8"]);
    replace("192.0.2.7\n", "192.0.2.9\n");
    browser.await_text("dialog", "has changed other.example.test. A");
    assert_eq!(browser.script("return document.querySelector('dialog textarea').value.includes('192.0.2.9')"), true);
    browser.script("window.confirm = () => !(window.asked = true); location.hash = 'zones'");
    until("the question", || browser.script("return window.asked") == true);
    assert!(browser.shows("dialog", "has changed other.example.test. A"));
}

#[test]
fn bad_addresses_get_a_message_and_unsaved_records_one_question() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "edit", "nowhere");
    browser.await_text("main", "There is no page");
    for place in ["zones/%E0%A4%A", "zones/missing.example"] {
        visit(&browser, place, "Zones /");
        browser.await_no_text("main", "Loading…");
        assert!(browser.shows("main", "zone"));
        browser.click("link", "Breadcrumb > Zones");
        browser.await_text("Zones", "example.test");
    }
    browser.click("link", "example.test");
    browser.press("Delete www A");
    browser.script("window.questions = 0; window.confirm = () => ++window.questions > 1; history.back()");
    until("the question", || browser.script("return window.questions") == 1);
    assert!(browser.shows("main", "1 unsaved change") && browser.script("return location.hash") != "#zones");
    browser.click("link", "History");
    browser.await_text("Changes", "Author");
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
    let browser = logged_in(&node, "admin", "clients");
    browser.press("Rename tablet");
    browser.submit(&[("Name", "phone")], "Save");
    until("the new name", || node.told(&["device", "list"]).lines().any(|it| it.contains("phone") && it.contains(KID)));
}

#[test]
fn urls_wildcards_expressions_and_international_names_work_as_typed() {
    let cluster = cluster_with_pages(1);
    let (node, browser) = (&cluster.nodes[0], logged_in(&cluster.nodes[0], "admin", "blocking"));
    for (typed, name) in [
        (r"/^ad[0-9]{1,3}\./", "ad12.example"),
        ("https://Shop.example:8443/a,b?c", "shop.example"),
        ("*.games.example", "www.games.example"),
        ("0.0.0.0 bücher.example", "xn--bcher-kva.example"),
        ("*.example", "any.example"),
    ] {
        browser.submit(&[("Domain", typed)], "Add rule");
        undo(&browser, node, name, ["NXDOMAIN", "SERVFAIL"]);
    }

    browser.click("link", "Zones");
    browser.press("New zone");
    browser.submit(&[("Name", "bücher.test")], "Create zone");
    browser.await_text("Records", "ns1.xn--bcher-kva.test.");
    browser.submit(&[("Name", "@ TXT v=spf1 -all")], "Add record");
    until("one string", || answer(node, "xn--bcher-kva.test TXT") == "\"v=spf1 -all\"");
    browser.submit(&[("Name", "@ CAA 0 issue “ca.example”")], "Add record");
    browser.await_text("page", "typographic quote");
}
