//! One rule for all commands and routes: a change without an effect, or with a loss that it does not name, needs a confirmation.

use std::fs;

use grapevine_control::cli::Exit;
use serde_json::json;

use super::fixture::*;
use super::without_effect::assert_refused;

/// A digest whose value the nodes compute.
fn digest() -> String {
    format!("@ ZONEMD 0 1 1 {}", "00".repeat(48))
}

#[test]
fn a_record_that_is_never_served_is_stored_only_with_a_confirmation() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run_all(&format!(
        "record add {ORIGIN} sub NS ns.sub\nzone add lab.{ORIGIN} --ns ns.example.net.\nrecord add {ORIGIN} app A 10.0.0.1\n\
         record add {ORIGIN} web CNAME www\ndnssec sign {ORIGIN}"
    ));
    for (record, reason) in [
        ("pc.sub A 192.0.2.7", "sub.example.test. is delegated"),
        ("sub TXT hello", "sub.example.test. is delegated"),
        ("pc.lab A 192.0.2.7", "which hides this record"),
        ("app CHECK tcp:80", "private addresses that are not probed"),
        ("www HIDE A", "no effect outside a view"),
        ("loop ALIAS loop", "leads to itself"),
        ("self CNAME self", "leads to itself"),
        (&digest(), "ZONEMD record is not served"),
    ] {
        let line = format!("record add {ORIGIN} {record}");
        assert_refused(node, &line, reason);
        let words = Vec::from_iter(line.split(' '));
        assert_eq!(node.ctl(&words).exit, Exit::Usage, "{line}");
        assert!(node.ctl(&[&words[..], &["--dry-run"]].concat()).said().contains(reason), "{line}");
        let confirmed = node.ctl(&[&words[..], &["--yes"]].concat());
        assert!(confirmed.is_ok() && confirmed.said().contains(reason), "{line}: {}", confirmed.said());
        let owner = record.split(' ').next().expect("an owner");
        assert!(node.run(&format!("record list {ORIGIN} {owner}")).contains(record.split(' ').nth(1).expect("a type")));
    }
}

#[test]
fn glue_and_preparations_need_no_confirmation() {
    let Cluster { nodes, .. } = Cluster::start(1);
    nodes[0].run_all(&format!(
        "record add {ORIGIN} sub NS ns.sub\nrecord add {ORIGIN} ns.sub A 192.0.2.53\n\
         record add {ORIGIN} other NS second.sub\nrecord add {ORIGIN} second.sub A 192.0.2.54\n\
         record add {ORIGIN} later CHECK tcp:80\nview add inside\n\
         access add later-key update later.test\ntoken add ci --scope records:later.test\nzone mirror later.test 192.0.2.99"
    ));
    assert!(
        nodes[0].query("pc.sub.example.test", "A").0.windows(4).any(|it| it == [192, 0, 2, 53]),
        "the referral has the glue"
    );
}

#[test]
fn a_delegation_or_a_zone_that_hides_names_needs_a_confirmation() {
    let cluster = Cluster::start(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("home.test.zone"));
    node.run_all(&format!("record add {ORIGIN} pc.lab A 192.0.2.7\nlocal add nas.home.test A 10.0.0.1"));
    assert_refused(node, &format!("record add {ORIGIN} lab NS ns.example.net."), "hides 1 record");
    assert_refused(node, &format!("zone add lab.{ORIGIN} --ns ns.example.net."), "hides the records");
    assert_refused(node, "zone add home.test --ns ns.example.net.", "nas.home.test");
    fs::write(&file, "$ORIGIN home.test.\n@ 60 SOA ns.example.net. h 1 2h 15m 2w 5m\n@ 60 NS ns.example.net.\n")
        .expect("writable");
    assert_refused(node, &format!("apply {}", text(&file)), "nas.home.test");
    assert_eq!(node.lookup("pc.lab.example.test", "A"), ["192.0.2.7"]);

    let moved = node.ctl(&["record", "batch", ORIGIN, "remove pc.lab\nadd lab NS ns.example.net."]);
    assert!(moved.is_ok(), "{}", moved.said());
    node.run(&format!("apply {} --yes", text(&file)));
    assert!(node.zone("home.test").is_some());
}

#[test]
fn rules_tokens_and_signatures_with_a_flaw_need_a_confirmation() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    assert_refused(node, &format!("access add key update {ORIGIN} www.other.test"), "never matches");
    assert_refused(node, &format!("token add ci --scope records:{ORIGIN}:www.other.test"), "never matches");
    node.run(&format!("record add {ORIGIN} {}", digest()));
    assert_refused(node, &format!("dnssec sign {ORIGIN}"), "ZONEMD");
    assert_eq!(node.lookup(ORIGIN, "ZONEMD").len(), 1);
    node.run(&format!("dnssec sign {ORIGIN} --yes"));
    assert!(!node.lookup(ORIGIN, "DNSKEY").is_empty());
}

#[test]
fn the_api_needs_a_header_and_a_retry_needs_none() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let (node, path) = (&nodes[0], format!("/v1/zones/{ORIGIN}/records"));
    let body = json!({ "verb": "add", "lines": "www HIDE A", "request": "one" }).to_string();
    let set = json!({ "changes": [{ "rule": format!("key update {ORIGIN} www.other.test") }] }).to_string();
    for (path, body) in [(&path[..], &body), ("/v1/changes", &set)] {
        let before = node.get("/v1/changes");
        assert_eq!((node.control("POST", path, body).status, node.get("/v1/changes")), (428, before.clone()));
        assert_eq!(node.request(None, ("POST", path), &[("x-grapevine-confirm", "true")], body).status, 200);
        assert_ne!(node.get("/v1/changes"), before);
    }
    assert_eq!(node.control("POST", &path, &body).status, 200);
}

#[test]
fn secondary_zones_views_and_settings_have_the_same_questions() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run_all(&format!(
        "view add inside 10.0.0.0/8\nlocal add nas.office A 10.0.0.9\nlocal add nas.lan A 10.0.0.9 --view inside\n\
         record add {ORIGIN} pc.branch A 192.0.2.7\nrecord add {ORIGIN} pc.lab A 10.0.0.7 --view inside\n\
         zone add kid.{ORIGIN} --ns ns.example.net.\nblock ads.example\nrecord add {ORIGIN} app A 10.0.0.1\n\
         check add app.{ORIGIN} tcp:80\nrecord add {ORIGIN} ad NS ns.example.net.\n\
         settings set resolver.routes ad.{ORIGIN}=10.0.0.53\nzone add shop.test --ns ns.example.net.\n\
         record add shop.test @ ALIAS www.{ORIGIN}."
    ));
    for (line, reason) in [
        ("zone mirror office 192.0.2.99", "nas.office"),
        ("zone mirror branch.%Z 192.0.2.99", "hides the records"),
        ("zone add lan --ns ns.example.net.", "nas.lan"),
        ("zone add lab.%Z --ns ns.example.net.", "@inside"),
        ("record add %Z lab NS ns.example.net.", "@inside"),
        ("record add %Z pc.kid A 10.0.0.8 --view inside", "which hides this record"),
        ("record remove %Z ad NS", "the route for ad."),
        ("zone set %Z private", "the alias shop.test."),
        ("settings set resolver.policies other.rpz", "stop applying"),
        ("settings reset checks.networks", "10.0.0.1 of app."),
        ("access add key update %Z all CHECK", "CHECK never matches"),
        ("token add web --scope records:%Z:all:CHECK", "CHECK never matches"),
        ("access add 192.0.2.1 update %Z self", "has no key"),
        ("token add web --scope edit:https://%Z/", "not a URL"),
    ] {
        assert_refused(node, &line.replace("%Z", ORIGIN), reason);
    }
}

#[test]
fn an_undo_asks_before_it_hides_names() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run_all(&format!("record add {ORIGIN} sub NS ns.example.net.\nrecord remove {ORIGIN} sub NS"));
    let serial = node.serial(ORIGIN).expect("a zone");
    node.run(&format!("record add {ORIGIN} pc.sub A 192.0.2.7"));
    assert_refused(node, &format!("zone undo {ORIGIN} {serial}"), "hides 1 record");
    node.run(&format!("zone undo {ORIGIN} {serial} --yes"));
    assert!(node.lookup("pc.sub.example.test", "A").is_empty());
}

#[test]
fn deployments_and_imports_ask_before_their_first_change() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let write = |name: &str, content: &str| {
        fs::write(cluster.scene.path(name), content).expect("writable");
        text(&cluster.scene.path(name)).to_owned()
    };
    let head = "@ 60 SOA ns.example.net. h 1 2h 15m 2w 5m\n@ 60 NS ns.example.net.\n";
    node.run_all("local add nas.b.test A 10.0.0.9\nallow good.example");
    let (first, second) = (write("a.test.zone", &format!("{head}pc.kid 60 A 192.0.2.7\n")), write("b.test.zone", head));
    assert_refused(node, &format!("apply {first} {second}"), "nas.b.test");
    for kind in ["type primary; file \"b.test.zone\";", "type secondary; primaries { 192.0.2.99; };"] {
        let zones =
            format!("zone \"a.test\" {{ type primary; file \"a.test.zone\"; }};\nzone \"b.test\" {{ {kind} }};\n");
        assert_refused(node, &format!("zone import {}", write("named.conf", &zones)), "nas.b.test");
    }
    for (name, reason) in [("good.example", "rule that allows"), ("www.example.test", "answers for that name")] {
        let file = write("dnsmasq.conf", &format!("no-hosts\naddress=/{name}/\n"));
        assert_refused(node, &format!("resolver import {file}"), reason);
    }

    let child = write("kid.a.test.zone", &format!("{head}pc 60 A 192.0.2.7\n"));
    for apply in ["apply", "apply --together"] {
        assert_refused(node, &format!("{apply} {first} {child}"), "hides the records");
    }
    node.run(&format!("apply {first}"));
    node.run(&format!("apply {} {child}", write("a.test.zone", head)));
    assert_eq!(node.lookup("pc.kid.a.test", "A"), ["192.0.2.7"]);
}

#[test]
fn a_deployment_asks_before_it_replaces_records_that_were_never_declared() {
    let cluster = Cluster::start(1);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("a.test.zone"));
    let apply = |records: &str| {
        let head = "@ 60 SOA ns.example.net. h 1 2h 15m 2w 5m\n@ 60 NS ns.example.net.\n";
        fs::write(&file, format!("{head}{records}\n")).expect("writable");
        format!("apply {}", text(&file))
    };
    node.run(&apply("old 60 A 192.0.2.1\ndrift 60 A 192.0.2.1"));
    node.run_all("record add a.test own A 192.0.2.2\nrecord remove a.test drift\nrecord add a.test drift CNAME own");
    let declared = "old 60 CNAME x.example.net.\ndrift 60 A 192.0.2.1";
    node.run(&apply(declared));
    let line = apply(&format!("{declared}\nown 60 CNAME x.example.net."));
    assert_refused(node, &line, "such as own.a.test. A");
    node.run(&format!("{line} --yes"));
    assert_eq!(node.lookup("own.a.test", "CNAME"), ["x.example.net."]);
}

#[test]
fn indirect_losses_need_a_confirmation_and_appear_in_dry_runs() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run_all(&format!(
        "record add {ORIGIN} app A 10.0.0.1 10.0.0.2\ncheck maintenance app.{ORIGIN} 10.0.0.1\nblock ads.example\n\
         zone add shop.test --ns ns.example.net.\nrecord add shop.test via CNAME www.{ORIGIN}.\n\
         record add shop.test @ ALIAS via"
    ));
    assert_refused(node, &format!("record remove {ORIGIN} app A 10.0.0.2"), "last working address");
    node.run(&format!("record remove {ORIGIN} app A"));
    assert_refused(node, &format!("zone set {ORIGIN} private"), "the alias shop.test.");
    let request = json!({ "key": "resolver.policies", "value": ["other.rpz"], "dry_run": true }).to_string();
    assert!(node.control("POST", "/v1/settings", &request).body.contains("stop applying"));
    let pending = node.ctl(&["settings", "add", "dns.also-notify", "192.0.2.7#later"]);
    assert!(pending.is_ok() && pending.said().contains("no such TSIG key"), "{}", pending.said());
}

#[test]
fn a_declared_file_is_held_before_it_replaces_records_that_were_never_declared() {
    let scene = Scene::new();
    let (directory, head) =
        (scene.path("declared"), "@ 60 SOA ns.example.net. h 1 2h 15m 2w 5m\n@ 60 NS ns.example.net.\n");
    fs::create_dir(&directory).expect("writable");
    fs::write(directory.join("a.test.zone"), head).expect("writable");
    let node = scene.world.add_node("one", &format!("declared = [{:?}]", text(&directory)));
    node.start();
    until("the zone", || node.serial("a.test").is_some());
    node.run("record add a.test own A 192.0.2.2");
    fs::write(directory.join("a.test.zone"), format!("{head}own 60 CNAME x.example.net.\n")).expect("writable");
    until("the held file", || node.status()["held"].to_string().contains("such as own.a.test. A"));
    assert_eq!(node.lookup("own.a.test", "A"), ["192.0.2.2"]);
    node.run("zone approve a.test");
    assert_eq!(node.lookup("own.a.test", "CNAME"), ["x.example.net."]);
}

#[test]
fn the_dry_run_of_a_change_set_reports_the_loss_by_a_setting() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run("settings add dns.allow-transfer 10.9.0.0/16");
    let set = |dry_run: bool| {
        let changes = json!([{"setting": {"key": "dns.allow-transfer", "value": ["192.0.2.0/24"]}}]);
        node.control("POST", "/v1/changes", &json!({"changes": changes, "dry_run": dry_run}).to_string())
    };
    let (preview, refusal) = (set(true), set(false));
    assert_eq!((preview.status, refusal.status), (200, 428), "{}", preview.body);
    assert!(preview.body.contains("\"loss\""), "{}", preview.body);
}
