//! Health checks with real probes: what clients, secondaries and operators see.

use std::collections::BTreeSet;
use std::fs;

use hickory_server::proto::rr::RecordType;
use serde_json::{Value, json};

use super::signing::{RECORDS, await_valid};
use crate::operation::http::{curl, with_http};
use crate::support::client::{dig, lookup};
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::stock::{NameServer, Role, StockProgram};
use crate::support::web_server::{Behaviour, WebServer};

const WWW: &str = "www.example.test.";
const ONE: &str = "127.0.68.1";
const TWO: &str = "127.0.68.2";
const BACKUP: &str = "127.0.68.9";

/// Gives `www` these addresses and a check with the shortest interval, and permits its probes.
fn check(node: &Node, addresses: &[&str], probe: &str) {
    node.told(&[&["record", "set", ORIGIN, "www", "30", "A"], addresses].concat());
    node.told(&["check", "set", WWW, probe, "--interval", "1s", "--yes", "--wait", "all"]);
}

/// Waits until the addresses of `www` have these reasons, or without one these states.
fn await_states(node: &Node, expected: &[&str]) {
    wait_for(&format!("{expected:?}"), || {
        let report: Value = serde_json::from_str(&node.told(&["check", "show", WWW, "--json"])).expect("JSON");
        let state = |it: &Value| word(&it[if it["reason"].is_null() { "state" } else { "reason" }]);
        let found: Vec<String> = report["addresses"].as_array().expect("a list").iter().map(state).collect();
        if found == expected { Ok(()) } else { Err(report) }
    });
}

/// A server with a self-signed certificate that was issued for nine days, at this offset from now.
fn tls_server(cluster: &Cluster, (address, port): (&str, u16), offset: &str, options: &str) -> StockProgram {
    let (home, at) = (cluster.scene.path(address), format!("{address}:{port}"));
    fs::create_dir(&home).expect("the directory is ours");
    let [key, certificate] = ["key", "certificate"].map(|name| home.join(name));
    let request = format!("openssl req -x509 -newkey ec -pkeyopt {options} -nodes -days 9 -subj /CN=www");
    let files = ["-keyout", text(&key), "-out", text(&certificate)];
    let made = run("faketime", &[&["-f", offset][..], &Vec::from_iter(request.split(' ')), &files].concat());
    assert!(made.status.success(), "{}", said(&made));
    StockProgram::start(
        "openssl",
        &home,
        &["s_server", "-www", "-accept", &at, "-key", "key", "-cert", "certificate"],
        &[],
    )
}

fn serial(node: &Node) -> String {
    node.zone(ORIGIN).expect("the zone")["serial"].to_string()
}

#[test]
fn a_dead_address_leaves_signed_answers_and_secondaries_but_not_the_written_zone() {
    let (at, port) = (free_address(), free_address().port());
    let cluster = Cluster::start_each(3, |_| vec!["--also-notify".to_owned(), at.to_string()]);
    let node = &cluster.nodes[0];
    let [one, two, _backup] = [ONE, TWO, BACKUP].map(|it| WebServer::start(it, port, Behaviour::Status(200)));
    node.told(&["record", "add", ORIGIN, &RECORDS.join("\n")]);
    node.told(&["dnssec", "sign", ORIGIN]);
    node.told(&["settings", "set", "dns.reverse-names", "true"]);
    check(node, &[ONE, TWO], &format!("http:{port}/healthz backup={BACKUP}"));
    await_states(node, &["up"; 3]);
    assert!(one.requests()[0].starts_with(&format!("get /healthz http/1.1\nhost: www.example.test:{port}\n")));
    let _bind = NameServer::start("named", at, (ORIGIN, ""), Role::Secondary(node.dns), &cluster.scene.path(""));
    until("the first transfer", || lookup(at, WWW, RecordType::A) == [ONE, TWO]);
    until("the check in the file", || node.read_file(ORIGIN).contains("CHECK"));
    let written = || (node.read_file(ORIGIN), node.told(&["change", "list"]).lines().count());
    let (before, seen) = (written(), serial(node));

    drop(one);
    cluster.await_answer(WWW, RecordType::A, &[TWO]);
    for command in [&["check", "list"][..], &["explain", WWW], &["status"], &["metrics"]] {
        let shown = cluster.nodes[2].told(command).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(shown.contains(ONE) && shown.contains("connection refused"), "{command:?}: {shown}");
    }
    assert_eq!(dig(node.dns, &["+short", "+rec", "-x", ONE]).trim(), WWW);
    drop(two);
    cluster.await_answer(WWW, RecordType::A, &[BACKUP]);
    let records = await_valid(&Vec::from_iter(&cluster.nodes), &cluster.scene);
    assert!(!records.iter().any(|record| record.contains("65470")), "{records:#?}");
    until("the same zone at the secondary", || {
        let transfer = |at| BTreeSet::from_iter(dig(at, &[ORIGIN, "AXFR", "+short"]).lines().map(str::to_owned));
        transfer(at) == transfer(node.dns)
    });
    assert_eq!(written(), before);
    node.told(&["record", "add", ORIGIN, "late A 192.0.2.8", "--expect", &seen]);
}

#[test]
fn each_misbehaving_server_gets_its_reason_and_no_response_is_shown() {
    let (cluster, port) = (Cluster::start(1), free_address().port());
    let cases = [
        ("127.0.68.1", Behaviour::Endless("HTTP/1.1 200 OK\r\n\r\n"), "up"),
        ("127.0.68.2", Behaviour::Endless("HTTP/1.1 200 OK\r\nsecret: "), "invalid HTTP response"),
        ("127.0.68.3", Behaviour::Endless("SSH-2.0-secret\r\n"), "invalid HTTP response"),
        ("127.0.68.4", Behaviour::Silent, "response timed out"),
        ("127.0.68.5", Behaviour::Status(302), "HTTP status 302"),
    ];
    let servers = cases.map(|(address, behaviour, _)| WebServer::start(address, port, behaviour));
    check(&cluster.nodes[0], &cases.map(|case| case.0), &format!("http:{port}"));
    await_states(&cluster.nodes[0], &cases.map(|case| case.2));
    cluster.await_answer(WWW, RecordType::A, &[ONE]);
    assert!(!servers[4].requests().concat().contains("/moved"));
    assert!(!cluster.nodes[0].told(&["check", "list", "--json"]).contains("secret"));
}

#[test]
fn certificates_are_verified_as_far_as_the_check_says() {
    let (cluster, port) = (Cluster::start(1), free_address().port());
    let _servers = [(ONE, "-1d"), (TWO, "-30d")]
        .map(|(address, offset)| tls_server(&cluster, (address, port), offset, "ec_paramgen_curve:P-256"));
    for (verify, expected) in [
        ("none", ["up", "up"]),
        ("expiry", ["up", "certificate expired"]),
        ("full", ["certificate not trusted", "certificate expired"]),
    ] {
        check(&cluster.nodes[0], &[ONE, TWO], &format!("https:{port} verify={verify}"));
        await_states(&cluster.nodes[0], &expected);
    }
}

#[test]
fn a_token_for_records_writes_no_check_and_reaches_no_unlisted_address() {
    let (scene, port) = (Scene::new(), free_address().port());
    let (mut node, url) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    let [listed, unlisted] = [ONE, TWO].map(|it| WebServer::start(it, port, Behaviour::Status(200)));
    check(&node, &[ONE], &format!("tcp:{port}"));
    let token = node.told(&["token", "add", "weak", "--scope", "records:example.test:all:all"]);
    let weak = |words: &[&str]| {
        node.command(&[words, &["--server", &url, "--token", token.trim()]].concat()).output().expect("it runs")
    };
    let (file, before) = (scene.path("example.test.zone"), serial(&node));
    fs::write(&file, node.told(&["zone", "show", ORIGIN]) + "note CHECK tcp:22\n").expect("the directory is ours");
    for command in [
        &["check", "set", WWW, "tcp:22"][..],
        &["check", "remove", WWW],
        &["record", "add", ORIGIN, r"note TYPE65470 \# 6 7463703a3232"],
        &["record", "remove", ORIGIN, "www"],
        &["apply", text(&file)],
        &["apply", "--together", text(&file)],
        &["zone", "rollback", ORIGIN, "2026010100", "--yes"],
        &["zone", "undo", ORIGIN, &before],
    ] {
        assert!(said(&weak(command)).contains("--scope edit"), "{command:?}: {}", said(&weak(command)));
    }
    let rrset =
        json!({"name": WWW, "type": "CHECK", "ttl": 30, "changetype": "REPLACE", "records": [{"content": "tcp:22"}]});
    let options =
        ["-X", "PATCH", "-H", &format!("X-API-Key: {}", token.trim()), "-d", &json!({"rrsets": [rrset]}).to_string()];
    assert_eq!(curl(&url, "/api/v1/servers/localhost/zones/example.test.", &options).0, "403");
    assert_eq!(serial(&node), before);

    let added = weak(&["record", "add", ORIGIN, &format!("www A {TWO}\nwww AAAA ::ffff:{TWO}"), "--yes"]);
    assert!(said(&added).contains("settings add checks.networks 127.0.68.2/32"), "{}", said(&added));
    let probes = listed.requests().len();
    until("further probes", || listed.requests().len() > probes + 2);
    assert!(unlisted.requests().is_empty());
    assert_eq!(lookup(node.dns, WWW, RecordType::A), [ONE, TWO]);
}

#[test]
fn maintenance_outlasts_a_new_probe_and_one_undo_reverts_a_check_with_its_networks() {
    let (cluster, port) = (Cluster::start(1), free_address().port());
    let (node, _servers) = (&cluster.nodes[0], [ONE, TWO].map(|it| WebServer::start(it, port, Behaviour::Status(200))));
    check(node, &[ONE, TWO], &format!("tcp:{port}"));
    node.told(&["undo", "--yes"]);
    assert!(!node.ctl(&["check", "show", WWW]).status.success());
    until("the former setting", || !node.told(&["settings", "show", "checks.networks"]).contains(ONE));
    node.told(&["check", "maintenance", WWW, ONE]);
    check(node, &[ONE, TWO], &format!("http:{port}"));
    cluster.await_answer(WWW, RecordType::A, &[TWO]);
    for (command, expected) in [
        (&["check", "add", WWW, "tcp:1"][..], "already has"),
        (&["check", "add", "www", "tcp:1"], "in no zone"),
        (&["check", "add", "none.example.test", "tcp:1"], "no addresses"),
        (&["check", "maintenance", WWW, BACKUP], "not an address"),
        (&["check", "maintenance", WWW, TWO], "last working address"),
        (&["check", "maintenance", WWW, TWO, "--yes"], "no working address left"),
    ] {
        let shown = said(&node.ctl(command));
        assert!(shown.contains(expected), "{command:?}: {shown}");
    }
    node.told(&["check", "maintenance", WWW, ONE, "--end"]);
    cluster.await_answer(WWW, RecordType::A, &[ONE]);
}

#[test]
fn a_version_1_certificate_with_a_p521_key_is_judged_by_its_expiry() {
    let (cluster, port) = (Cluster::start(1), free_address().port());
    let _server = tls_server(&cluster, (ONE, port), "-30d", "ec_paramgen_curve:P-521 -config /dev/null");
    for (verify, expected) in [("none", "up"), ("expiry", "certificate expired")] {
        check(&cluster.nodes[0], &[ONE], &format!("https:{port} verify={verify}"));
        await_states(&cluster.nodes[0], &[expected]);
    }
}

#[test]
fn dynamic_updates_see_the_addresses_of_aliases_and_no_checks() {
    let cluster = Cluster::start(1);
    let (node, script) = (&cluster.nodes[0], cluster.scene.path("script"));
    node.told(&["access", "add", "127.0.0.0/8", "update", ORIGIN]);
    node.told(&[
        "record",
        "batch",
        ORIGIN,
        &format!("set www A {ONE}\nadd www CHECK tcp:1\nadd app ALIAS www"),
        "--yes",
    ]);
    cluster.await_answer("app.example.test.", RecordType::A, &[ONE]);
    let update = |lines: &str| {
        fs::write(&script, format!("server 127.0.0.1 {}\nzone {ORIGIN}\n{lines}\nsend\n", node.dns.port()))
            .expect("ours");
        said(&run("nsupdate", &[text(&script)])).trim().to_owned()
    };
    assert_eq!(update("prereq nxrrset app.example.test A"), "update failed: YXRRSET");
    assert_eq!(
        update("update delete app.example.test A\nupdate add app.example.test 30 CNAME a."),
        "update failed: REFUSED"
    );
    assert_eq!(update(&format!("prereq yxrrset app.example.test A {ONE}\nupdate delete {WWW}")), "");
    cluster.await_answer(WWW, RecordType::A, &[]);
    until("the alias's metric", || {
        node.told(&["metrics"]).lines().any(|it| it.starts_with("grapevine_alias_up{") && it.ends_with(" 0"))
    });
    assert!(!node.told(&["metrics"]).contains("check_name_up{"), "a check without effect raises no alert");
    assert_eq!(update(&format!("prereq nxdomain {WWW}\nupdate add {WWW} 30 A {TWO}")), "");
    assert!(node.told(&["check", "show", WWW]).contains(TWO));
}
