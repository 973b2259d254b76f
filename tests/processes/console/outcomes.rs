//! The console stores what the user meant, and reports all that a change has done.

use super::settings::value;
use super::wording::assert_worded;
use super::{answer, cluster_with_pages, is_blocked, keep, logged_in, undo, visit};
use crate::support::browser::{Browser, ENTER, TAB};
use crate::support::client::dig;
use crate::support::harness::*;
use crate::zones::views::clients::command;

const CLIENT: &str = "127.0.0.17";

fn drop_file(browser: &Browser, name: &str, content: &str) {
    browser.script(&format!(
        "const dataTransfer = new DataTransfer();
        dataTransfer.items.add(new File([{content:?}], {name:?}));
        dispatchEvent(new DragEvent('drop', {{ dataTransfer }}))"
    ));
}

#[test]
fn pasted_records_and_zones_are_read_as_their_source_means_them() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "zones/example.test.");
    browser.submit(&[("Name", "www"), ("IPv4 address", "192.0.2.7"), ("TTL (s)", "88")], "Add record");
    browser.await_text("toast", "also changes the TTL of 1 other A record");
    browser.select("Type", "TXT");
    for (name, text) in [
        ("a", r#"( "v=DKIM1; k=rsa; " "p=MIIB" )"#),
        ("c", r#"v=DKIM1; k=rsa; " "p=MIIB"#),
        ("b", r#"b IN TXT ( "v=DKIM1; k=rsa; "   "p=MIIB" )  ; ----- DKIM key b for example.test"#),
    ] {
        browser.submit(&[("Name", name), ("Text", text)], "Add record");
        keep(&browser, text, || answer(node, &format!("{name}.example.test TXT")) == r#""v=DKIM1; k=rsa; " "p=MIIB""#);
    }
    browser.select("Type", "MX");
    browser.submit(&[("Name", "shop"), ("Mail server", "20 mail.example.net")], "Add record");
    keep(&browser, "the mail server", || answer(node, "shop.example.test MX") == "20 mail.example.net.");

    visit(&browser, "history", "A 192.0.2.7; new TTL");

    visit(&browser, "zones", "Import");
    browser.press("Import");
    let zone = "$TTL 60\n@ SOA ns hostmaster 1 7200 900 604800 60\n@ NS ns.example.\nwww A 192.0.2.5";
    browser.submit(&[("Or paste a zone", zone)], "Preview import");
    browser.await_text("dialog", "does not name its zone");
    browser.fill("Zone", &format!("new.test{TAB}"));
    browser.await_text("dialog", "The zone is new");
    browser.press("Import zone");
    until("the zone", || answer(node, "www.new.test") == "192.0.2.5");
}

#[test]
fn useless_input_is_converted_or_refused_and_errors_offer_an_action() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "users");
    browser.press("Add token");
    browser.select("Role", "Edit zones and blocking");
    browser.submit(&[("Name", "ci"), ("Only in these zones", "192.168.1.0/24")], "Create token");
    browser.await_text("dialog", "is not a zone");
    browser.submit(&[("Only in these zones", "https://example.test/")], "Create token");
    browser.press("Close");
    browser.await_text("API tokens", "(only example.test)");

    visit(&browser, "settings/access", "Access rules");
    browser.press("Add rule");
    browser.submit(&[("Address or network", "192.168.1.300"), ("Zone", ORIGIN)], "Add rule");
    browser.await_text("dialog", "is not an IP address");
    browser.press("Cancel");

    // The node has an upstream from its flag.
    visit(&browser, "settings", "Upstream servers");
    let upstream = free_address().to_string();
    browser.press("Add upstream");
    browser.keys(&format!("{upstream}{ENTER}"));
    browser.await_text("toast", "Saved Upstream servers");
    browser.await_text("toast", "from the flag --upstream");
    let stored = value(node, "resolver.upstreams");
    assert!(stored.contains(&upstream) && !stored.contains(','), "{stored}");

    visit(&browser, "local", "Records");
    browser.fill("Name", &format!("nas.example.test 10.0.0.9{ENTER}"));
    browser.await_text("dialog", "is in the zone example.test");
    browser.press("Add to the zone");
    keep(&browser, "the record", || answer(node, "nas.example.test") == "10.0.0.9");

    command(node, &format!("view add inside {CLIENT}"));
    visit(&browser, "views", "inside");
    browser.press("Add record to inside");
    browser.submit(&[("Zone", "shop.example"), ("Name", "www"), ("IPv4 address", "10.0.0.8")], "Add record");
    browser.press("Add as local name");
    keep(&browser, "the local name", || answer(node, &format!("-b {CLIENT} www.shop.example")) == "10.0.0.8");

    for (text, result, page) in
        [("www.shop", "Localwww.shop*", "10.0.0.8"), ("time zone", "SettingTime zone", "resolver.time-zone")]
    {
        browser.fill("Search", text);
        browser.navigate(|| browser.click("option", result));
        browser.await_text("main", page);
    }
}

#[test]
fn an_import_shows_what_it_replaces_first_and_its_undo_names_all_parts() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, "local add nas.lan A 10.0.0.1");
    let browser = logged_in(node, "admin", "settings/backup");
    browser.await_text("main", "Migration");
    browser.resize(1280, 300);
    drop_file(&browser, "dnsmasq.conf", "no-hosts\nhost-record=nas.lan,10.0.0.9\nhost-record=ads.example,0.0.0.0\n");
    browser.await_text("dialog", "Added local name nas.lan A 10.0.0.9");
    let first = word(&browser.script("return document.querySelector('dialog tbody tr').innerText"));
    assert!(first.starts_with("Replaced") && first.contains("nas.lan A 10.0.0.1"), "{first}");
    let scrolled =
        "const it = document.querySelector('dialog'); return [it.scrollHeight > it.clientHeight, it.scrollTop]";
    assert_eq!(browser.script(scrolled), serde_json::json!([true, 0]), "a long preview opens at its top");
    browser.resize(1280, 900);
    browser.press("Import");
    keep(&browser, "the import", || answer(node, "nas.lan") == "10.0.0.9");

    command(node, "record add imported exact.example CNAME .");
    assert!(is_blocked(node, CLIENT, "exact.example") || answer(node, "ads.example") == "0.0.0.0");
    browser.fill("Search", "exact.example");
    browser.navigate(|| browser.click("option", "Ruleexact.example"));
    browser.press("Remove exact.example for all clients, imported");
    undo(&browser, "the removal", || !node.told(&["zone", "show", "imported"]).contains("exact.example"));

    command(node, "record remove imported exact.example");
    visit(&browser, "history", "nas.lan A 10.0.0.9");
    browser.press("Undo Removed local name nas.lan A 10.0.0.1");
    until("the undo, or a question", || browser.shows("toast", "nas.lan") || browser.shows("dialog", "Confirmation"));
    if browser.shows("dialog", "Confirmation") {
        browser.press("Continue anyway");
    }
    browser.await_text("toast", "Added local name nas.lan A 10.0.0.9");
    assert_eq!(answer(node, "nas.lan"), "10.0.0.1");
    let has_undo = "[...document.querySelectorAll('main li')].filter(it => /Undone/.test(it.innerText)).map(it => !!it.querySelector('button'))";
    until("two undone changes", || browser.locate(has_undo) == serde_json::json!([false, false]));
}

#[test]
fn a_logged_query_keeps_the_rule_of_its_time_and_is_exported_as_the_command_prints_it() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, &format!("settings set queries.keep 1d\ngroup add kids {CLIENT}\nblock shop.example --group kids"));
    assert!(is_blocked(node, CLIENT, "xn--bcher-kva.shop.example"));
    dig(node.dns, &["www.example.test"]);
    command(node, "unblock shop.example --group kids\nblock shop.example");
    let browser = logged_in(node, "admin", &format!("queries?client={CLIENT}"));
    for text in [
        "bücher.shop.example",
        "Blocked by a rule for group kids at",
        "The rule was *.shop.example.",
        "Since then: Removed the rule for shop.example, group kids",
        "Now: blocked by a rule for all clients",
    ] {
        browser.await_text("main", text);
    }
    assert_worded(&browser);
    browser.download_to(&cluster.scene.path(""));
    browser.press("Export CSV");
    let printed = node.told(&["query", "list", "--csv", "--client", CLIENT]);
    assert!(printed.contains("bücher.shop.example"), "{printed}");
    wait_for("the same file", || {
        let file = std::fs::read_to_string(cluster.scene.path("queries.csv")).unwrap_or_default();
        if file == printed { Ok(()) } else { Err((file, &printed)) }
    });
    browser.click("switch", "Top lists");
    browser.await_text("Top domains", "bücher.shop.example");
    browser.click("switch", "Top lists");
    browser.press("Reset");
    browser.select("Status", "Answered");
    until("the filter", || browser.shows("main", "www.example.test") && !browser.shows("main", "shop.example"));
}

#[test]
fn a_phone_shows_long_names_whole_and_has_large_buttons() {
    let cluster = cluster_with_pages(1);
    let (node, long) = (&cluster.nodes[0], "a-long-label-".repeat(4) + "x");
    command(node, &format!("record add example.test {long} A 192.0.2.1\ngroup add kids {CLIENT}"));
    command(node, "settings set resolver.routes corp.internal=192.168.100.200:5353");
    let browser = logged_in(node, "admin", "users");
    browser.resize(390, 844);
    let find = |selector: &str, test: &str| {
        browser.script(&format!(
            "return [...document.querySelectorAll({selector:?})].filter(it => {test}).map(it => it.outerHTML).join()"
        ))
    };
    for (page, ready, selector) in [
        ("zones/example.test.", "192.0.2.1", ".records td:first-child"),
        ("dashboard", "DHCP", "[aria-label=Setup] small"),
        ("settings", "Forward to", ".pair input"),
    ] {
        visit(&browser, page, ready);
        assert_eq!(find(selector, "it.scrollWidth > it.clientWidth"), "", "{page}");
    }
    visit(&browser, "clients", "kids");
    assert_eq!(find("td button", "Math.min(it.offsetWidth, it.offsetHeight) < 44"), "");
}
