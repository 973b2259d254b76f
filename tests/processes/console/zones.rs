//! The controls of the list of zones and of one zone, checked with DNS queries before and after Undo.

use std::fmt::Write;

use crate::resolver::large_lists::{is_packed, write_list};
use crate::support::browser::{ENTER, TAB};
use crate::support::client::dig;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{answer, cluster_with_pages, keep, logged_in, shows_only, undo, visit};

#[test]
fn a_zone_is_created_by_name_from_a_primary_or_from_a_file_and_deleted() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "zones");
    browser.press("New zone");
    browser.submit(&[("Name", "192.168.1.0/24")], "Create zone");
    let records = || {
        Vec::from_iter(
            dig(node.dns, &["+noall", "+answer", "+short", "1.168.192.in-addr.arpa", "AXFR"])
                .lines()
                .map(|it| it.replace(" 1 ", " 2 ")),
        )
    };
    browser.await_text("Records", "SOA");
    let of_console = records();
    command(node, "zone remove 1.168.192.in-addr.arpa --yes\nzone add 1.168.192.in-addr.arpa");
    assert!(of_console.len() == 4 && of_console == records(), "{of_console:?}");
    browser.click("link", "Breadcrumb > Zones");
    browser.press("New zone");
    browser.submit(&[("Name", "https://new.test/"), ("Name servers", "dns")], "Create zone");
    undo(&browser, "the zone", || answer(node, "new.test NS") == "dns.new.test.");

    let mut primary = cluster.scene.node("primary").flag("--allow-transfer", "127.0.0.0/8");
    primary.save("corp.example", &outside_zone());
    primary.start();
    visit(&browser, "zones", "example.test");
    browser.press("New zone");
    browser.select("Type", "Secondary");
    browser.submit(
        &[("Name", "corp.example"), ("Primary servers", &primary.dns.to_string()), ("TSIG key", "missing")],
        "Create zone",
    );
    browser.await_text("dialog", "missing");
    browser.submit(&[("TSIG key", "")], "Create zone");
    keep(&browser, "the transfer", || answer(node, "www.corp.example") == "192.0.2.80");

    visit(&browser, "zones/example.test.", "192.0.2.80");
    browser.download_to(&cluster.scene.path(""));
    browser.press("Import");
    browser.press("Cancel");
    browser.press("Export");
    let file = cluster.scene.path("example.test.zone");
    let content = wait_for("the file", || std::fs::read_to_string(&file));
    browser.press("Delete…");
    browser.press("Delete zone");
    undo(&browser, "the deletion", || node.zone(ORIGIN).is_none());

    for (zone, content) in [
        (ORIGIN, content.replace("192.0.2.80", "192.0.2.81")),
        ("copy.test", ZONE.replace("$ORIGIN", ";").replace("192.0.2.80", "192.0.2.81")),
    ] {
        std::fs::write(&file, content).expect("the directory is ours");
        visit(&browser, if zone == ORIGIN { "zones/example.test." } else { "zones" }, "Import");
        browser.press("Import");
        browser.choose_file("Zone files", text(&file));
        browser.await_text("dialog", "Import of");
        browser.fill("Zone", &format!("{zone}{TAB}"));
        until("the preview", || {
            browser.shows("dialog", &format!("www.{zone}")) && browser.shows("dialog", "192.0.2.81")
        });
        browser.press("Import zone");
        undo(&browser, zone, || answer(node, &format!("www.{zone}")) == "192.0.2.81");
    }
}

#[test]
fn an_upload_saves_only_what_its_preview_has_shown() {
    let cluster = cluster_with_pages(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("new.test.zone"));
    std::fs::write(&file, "$TTL 60\n@ SOA ns hostmaster 1 7200 900 604800 60\n@ NS ns.example.\n").expect("it is ours");
    let browser = logged_in(node, "admin", "zones");
    browser.press("Import");
    browser.choose_file("Zone files", text(&file));
    browser.await_text("dialog", "The zone is new");
    browser.fill("Zone", &format!("example.test{ENTER}"));
    browser.await_text("dialog", "www.example.test");
    let previews =
        "return performance.getEntriesByType('resource').filter(it => /example.*test$/.test(it.name)).length";
    assert_eq!(browser.script(previews), 1, "Enter loads one preview");
    command(node, "record add example.test late A 192.0.2.7");
    browser.press("Import zone");
    browser.await_text("dialog", "has changed since the preview");
    assert!(browser.shows("dialog", "late") && answer(node, "www.example.test") == "192.0.2.80");
    browser.press("Import zone");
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
    let has_ttl =
        |name: &str, ttl: &str| dig(node.dns, &["+noall", "+answer", name]).split_whitespace().nth(1) == Some(ttl);
    browser.press("Edit www A");
    browser.submit(&[("Value of www A", "192.0.2.300")], "Save changes");
    browser.press("Show the error in www");
    browser.await_text("Records", "not an IPv4 address");
    browser.fill("Value of www A", "192.0.2.30");
    browser.fill("Name of www A", "web.example.test");
    browser.fill("TTL of www A", &format!("77{ENTER}"));
    undo(&browser, "the edit", || has_ttl("web.example.test", "77") && answer(node, "www.example.test").is_empty());
    for cancel in ["Revert www A", "Discard"] {
        browser.press("Delete www A");
        browser.press(cancel);
        browser.await_no_text("main", "unsaved");
    }
    assert_eq!(answer(node, "www.example.test"), "192.0.2.80");
    browser.press("Delete www A");
    browser.press("Edit @ SOA");
    browser.submit(&[("Value of @ SOA", "ns1 admin 1 8000 900 604800 60")], "Save changes");
    undo(&browser, "both edits", || {
        answer(node, "www.example.test").is_empty() && answer(node, "example.test SOA").contains(" 8000 ")
    });

    browser.submit(&[("Name", "grün"), ("IPv4 address", "192.0.2.7"), ("TTL (s)", "88")], "Add record");
    undo(&browser, "the record", || has_ttl("xn--grn-ioa.example.test", "88"));
    let key = format!("v=DKIM1; p={}", "k".repeat(300));
    browser.select("Type", "TXT");
    browser.submit(&[("Name", "s._domainkey"), ("Text", &key)], "Add record");
    browser.press("\"v=DKIM1*");
    browser.await_text("Records", "kkk\" \"kkk");
    assert_eq!(answer(node, "s._domainkey.example.test TXT").replace("\" \"", ""), format!("\"{key}\""));
}

#[test]
fn the_text_editor_refuses_a_zone_that_would_freeze_the_page() {
    let cluster = cluster_with_pages(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    write_list(&file, 0..50_000);
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list", || is_packed(node));
    let browser = logged_in(node, "admin", "zones/ads.list.");
    browser.await_text("Records", "100,004");
    browser.press("Edit as text");
    browser.await_text("dialog", "too large for the text editor");
}

#[test]
fn long_lists_of_zones_records_and_checks_are_paged_and_filtered() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "dashboard");
    let mut lines = String::new();
    for number in 100..205 {
        writeln!(lines, "n{number} A 192.0.2.9\nn{number} CHECK tcp:80").expect("a string");
        node.save(&format!("z{number}.test"), "$TTL 60\n@ SOA ns hostmaster 1 7200 900 604800 60\n@ NS ns.example.\n");
    }
    node.told(&["record", "add", ORIGIN, &lines]);
    until("the zones", || node.status()["zones"].as_array().is_some_and(|all| all.len() > 105));
    command(node, "dnssec sign z204.test");
    visit(&browser, "zones", "106");
    browser.select("Sort by", "Name");
    shows_only(&browser, "z100.test", "z204.test");
    browser.press("Load more");
    browser.await_text("main", "z204.test");
    browser.select("Show", "Signed");
    shows_only(&browser, "z204.test", "z100.test");
    browser.select("Show", "All zones");
    browser.fill("Filter*", "z177");
    shows_only(&browser, "z177.test", "z100.test");

    visit(&browser, "checks", "n100");
    shows_only(&browser, "n100", "n204");
    browser.press("Load more");
    browser.await_text("main", "n204");
    browser.fill("Filter*", "n177");
    shows_only(&browser, "n177", "n100");

    visit(&browser, "zones/example.test.", "n100");
    shows_only(&browser, "n100", "n177");
    browser.press("Load more");
    browser.await_text("main", "n177");
    browser.select("Record type", "TXT");
    shows_only(&browser, "first", "n100");
    browser.fill("Filter records", "nothing");
    browser.await_text("main", "No records found");
}
