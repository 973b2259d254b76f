//! The controls of the list of zones and of one zone, checked with DNS queries before and after Undo.

use std::fmt::Write;

use crate::resolver::large_lists::{is_packed, write_list};
use crate::support::browser::ENTER;
use crate::support::client::dig;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, keep, logged_in, undo, visit};

#[test]
fn a_zone_is_created_by_name_from_a_primary_or_from_a_file_and_deleted() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "zones");
    browser.click("#new");
    browser.fill("#new-zone", "new.test");
    browser.fill("dialog [name=server]", &format!("dns{ENTER}"));
    undo(&browser, "the zone", || answer(node, "new.test NS") == "dns.new.test.");

    let mut primary = cluster.scene.node("primary").flag("--allow-transfer", "127.0.0.0/8");
    primary.save("corp.example", &outside_zone());
    primary.start();
    visit(&browser, "zones", "example.test");
    browser.click("#new");
    browser.fill("#new-zone", "corp.example");
    browser.click("dialog summary");
    browser.fill("dialog [name=primary]", &format!("{}{ENTER}", primary.dns));
    keep(&browser, "the transfer", || answer(node, "www.corp.example") == "192.0.2.80");

    visit(&browser, "zones/example.test.", "192.0.2.80");
    browser.download_to(&cluster.scene.path(""));
    browser.click("main button >> Download");
    let file = cluster.scene.path("example.test.zone");
    let content = wait_for("the file", || std::fs::read_to_string(&file));
    browser.click("main button >> Delete the zone");
    browser.click("dialog button.main");
    undo(&browser, "the deletion", || node.zone(ORIGIN).is_none());

    for (zone, content) in [
        (ORIGIN, content.replace("192.0.2.80", "192.0.2.81")),
        ("copy.test", ZONE.replace("$ORIGIN", ";").replace("192.0.2.80", "192.0.2.81")),
    ] {
        std::fs::write(&file, content).expect("the directory is ours");
        visit(&browser, "zones", "example.test");
        browser.click("#new");
        browser.choose_file("dialog input[type=file]", text(&file));
        browser.await_text("dialog[open]", "A zone from");
        browser.fill("dialog input", &format!("{zone}\u{e004}"));
        until("the preview", || browser.shows("dialog .lead", zone) && browser.shows("dialog .diff", "192.0.2.81"));
        browser.click("dialog button.main");
        undo(&browser, zone, || answer(node, &format!("www.{zone}")) == "192.0.2.81");
    }
}

#[test]
fn an_upload_saves_only_what_its_preview_has_shown() {
    let cluster = cluster_with_pages(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("new.test.zone"));
    std::fs::write(&file, "$TTL 60\n@ SOA ns hostmaster 1 7200 900 604800 60\n@ NS ns.example.\n").expect("it is ours");
    let browser = logged_in(node, "admin", "zones");
    browser.click("#new");
    browser.choose_file("dialog input[type=file]", text(&file));
    browser.await_text("dialog[open]", "new.test is new");
    browser.fill("dialog input", &format!("example.test{ENTER}"));
    browser.await_text("dialog .diff", "www.example.test");
    let previews =
        "return performance.getEntriesByType('resource').filter(it => /example.*test$/.test(it.name)).length";
    assert_eq!(browser.script(previews), 1, "Enter loads one preview");
    command(node, "record add example.test late A 192.0.2.7");
    browser.click("dialog button.main");
    browser.await_text("dialog .field-error", "has changed since the preview");
    assert!(browser.shows("dialog .diff", "late") && answer(node, "www.example.test") == "192.0.2.80");
    browser.click("dialog button.main");
    undo(&browser, "the upload", || answer(node, "late.example.test").is_empty());

    for content in [
        "$ORIGIN .\ncorp.example 60 IN SOA a. b. 1 2 3 4 5\n$ORIGIN corp.example.",
        "$ORIGIN corp.example.\n@ SOA a. b. 1 2 3 4 5\n$ORIGIN lab.corp.example.",
        "@ SOA a. b. 1 2 3 4 5\n$ORIGIN lab.corp.example.",
        "$ORIGIN example.\ncorp.example. SOA a. b. 1 2 3 4 5",
    ] {
        let script =
            format!("return import('/console/upload.js').then(it => it.originOf('db.corp.example', {content:?}))");
        assert_eq!(word(&browser.script(&script)).trim_end_matches('.'), "corp.example", "{content}");
    }
}

#[test]
fn records_are_changed_deleted_and_discarded_in_the_table() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "edit", "zones/example.test.");
    let www = "tr[data-key^='www.example.test. A '] .cell";
    let has_ttl =
        |name: &str, ttl: &str| dig(node.dns, &["+noall", "+answer", name]).split_whitespace().nth(1) == Some(ttl);
    browser.click(www);
    browser.fill("[aria-label=TTL]", &format!("77{ENTER}"));
    undo(&browser, "the TTL", || has_ttl("www.example.test", "77"));

    for way_back in ["main button >> Keep it", "#pending button >> Discard"] {
        browser.click(www);
        browser.click("[aria-label='Delete www A']");
        browser.click(way_back);
        browser.await_no_text("#pending", "www");
    }
    assert_eq!(answer(node, "www.example.test"), "192.0.2.80");
    browser.click(www);
    browser.click("[aria-label='Delete www A']");
    browser.click("#pending button.main");
    undo(&browser, "the deletion", || answer(node, "www.example.test").is_empty());

    browser.click("main button >> field by field");
    for (name, typed) in [("name", "grün"), ("ttl", "88"), ("IPv4 address", "192.0.2.7")] {
        browser.fill(&format!("dialog [name='{name}']"), typed);
    }
    browser.click("dialog button.main");
    browser.fill("#new-record", &format!("bücher A 192.0.2.8{ENTER}"));
    browser.await_text("#pending", "192.0.2.8");
    browser.click("#pending button.main");
    undo(&browser, "both records", || {
        has_ttl("xn--grn-ioa.example.test", "88") && answer(node, "xn--bcher-kva.example.test") == "192.0.2.8"
    });
}

#[test]
fn the_text_editor_refuses_a_zone_that_would_freeze_the_page() {
    let cluster = cluster_with_pages(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    write_list(&file, 0..50_000);
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list", || is_packed(node));
    let browser = logged_in(node, "admin", "zones/ads.list.");
    browser.await_text("h1", "100,004");
    browser.click("main button >> Edit as text");
    browser.await_text("dialog[open]", "too large for the text editor");
}

#[test]
fn long_lists_of_zones_records_and_checks_are_paged_and_filtered() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "now");
    let mut lines = String::new();
    for number in 100..205 {
        writeln!(lines, "n{number} A 192.0.2.9\nn{number} CHECK tcp:80").expect("a string");
        node.save(&format!("z{number}.test"), "$TTL 60\n@ SOA ns hostmaster 1 7200 900 604800 60\n@ NS ns.example.\n");
    }
    node.told(&["record", "add", ORIGIN, &lines]);
    until("the zones", || node.status()["zones"].as_array().is_some_and(|all| all.len() > 105));
    command(node, "dnssec sign z204.test");
    let shows_only =
        |shown: &str, hidden: &str| until(shown, || browser.shows("main", shown) && !browser.shows("main", hidden));

    visit(&browser, "zones", "106");
    browser.select("[aria-label=Order]", "by name");
    shows_only("z100.test", "z204.test");
    browser.click("main button >> 100 more");
    browser.await_text("main", "z204.test");
    browser.select("[aria-label=Kind]", "signed zones");
    shows_only("z204.test", "z100.test");
    browser.select("[aria-label=Kind]", "all zones");
    browser.fill("[aria-label='Text in the name']", "z177");
    shows_only("z177.test", "z100.test");

    visit(&browser, "checks", "n100");
    shows_only("n100", "n204");
    browser.click("main button >> 100 more");
    browser.await_text("main", "n204");
    browser.fill("[aria-label='Text in the name']", "n177");
    shows_only("n177", "n100");

    visit(&browser, "zones/example.test.", "n100");
    shows_only("n100", "n177");
    browser.click("main button >> 100 more");
    browser.await_text("main", "n177");
    browser.select("[aria-label=Type]", "mail and texts");
    shows_only("first", "n100");
    browser.fill("[aria-label^='Text in the name']", "first");
    shows_only("first", "10 mail");
    browser.fill("[aria-label=Author]", &format!("nobody{ENTER}"));
    browser.await_text("main", "Nothing was found");
}
