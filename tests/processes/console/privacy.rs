//! The switch for a private zone, and its rules.

use std::fs;

use crate::support::harness::*;
use crate::zones::views::clients::{INSIDE, OUTSIDE, command, expect};

use super::wording::assert_worded;
use super::{cluster_with_pages, logged_in, visit};

#[test]
fn a_zone_becomes_private_for_the_clients_of_the_resolver_and_public_again() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    command(node, "settings set resolver.allow 127.1.0.0/16 --yes");
    let browser = logged_in(node, "admin", "zones/example.test.");
    browser.click("switch", "Private zone");
    assert_worded(&browser);
    browser.press("Make private");
    browser.await_text("Access", "the clients of the resolver");
    expect(node.dns, INSIDE, "www.example.test", "192.0.2.80");
    expect(node.dns, OUTSIDE, "www.example.test", "");
    browser.click("switch", "Private zone");
    browser.press("Make public");
    expect(node.dns, OUTSIDE, "www.example.test", "192.0.2.80");

    // The import would serve the zone to the clients that BIND refuses.
    let files = ["named.conf", "db"].map(|name| cluster.scene.path(name));
    fs::write(&files[0], "zone \"lab.test\" { type primary; file \"db\"; allow-query { 10/8; }; };").expect("a file");
    fs::write(&files[1], ZONE.replace(ORIGIN, "lab.test")).expect("a file");
    visit(&browser, "zones", "example.test");
    browser.press("Import");
    browser.choose_file("Zone files", &files.each_ref().map(|file| text(file)).join("\n"));
    browser.await_text("dialog", "grapevine zone import");
    assert!(node.zone("lab.test").is_none());
}
