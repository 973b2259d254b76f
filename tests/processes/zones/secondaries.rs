//! BIND, Knot, NSD and PowerDNS as secondaries of a cluster. Their only primary is the service address, so every query and every
//! transfer reaches any of the nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::{DEADLINE, Node, ORIGIN, PROGRAM, Scene, ZONE, free_address, run, text, until, wait_for};
use crate::support::stock::{NameServer, Role};

/// The number of edits. `GRAPEVINE_SECONDARY_EDITS=<n>` sets another one.
const EDITS: u64 = 30;
/// The number of names that are edited.
const NAMES: usize = 40;

/// Name servers that transfer differences.
const INCREMENTAL: [&str; 3] = ["named", "knotd", "nsd"];
/// The number of edits for PowerDNS, which transfers the whole zone each time.
const WHOLE_EDITS: u64 = 10;

/// The records of a version, as `dig` prints them.
type Records = BTreeSet<String>;

/// The zone as a server transfers it, with its serial.
fn transferred(at: SocketAddr) -> Option<(u32, Records)> {
    let records: Records = records(at, &["axfr"]).into_iter().collect();
    Some((serial(records.iter().find(|record| is_soa(record))?)?, records))
}

/// The records of a transfer in their order, with single spaces.
fn records(at: SocketAddr, question: &[&str]) -> Vec<String> {
    let output = dig(at, &[&[ORIGIN, "+noall", "+answer", "+onesoa"], question].concat());
    let lines = output.lines().filter(|line| !line.starts_with(';') && !line.is_empty());
    lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

/// Whether this is an SOA record, and not a signature over one.
fn is_soa(record: &str) -> bool {
    record.split(' ').nth(3) == Some("SOA")
}

fn serial(soa: &str) -> Option<u32> {
    soa.split(' ').nth(6)?.parse().ok()
}

/// Makes one random edit on a node. All nodes serve it afterwards.
fn edit(node: &Node, random: &mut StdRng) {
    let (owner, last) = (format!("h{}", random.random_range(0..NAMES)), random.random_range(1..250).to_string());
    let address = format!("192.0.2.{last}");
    let ttl = if random.random_bool(0.2) { "60" } else { "300" };
    let action: &[&str] = match random.random_range(0..4) {
        0 => &["remove", ORIGIN, &owner],
        1 => &["set", ORIGIN, &owner, ttl, "TXT", &last],
        _ => &["add", ORIGIN, &owner, "A", &address],
    };
    node.told(&[&["record"], action, &["--wait", "all"]].concat());
}

/// Starts secondaries of a cluster, and edits the zone. Checks that they only serve versions of it, and that they follow it
/// while nodes die. Returns the number of transfers of the whole zone before that.
fn follow(names: &[&'static str], edits: u64, is_signed: bool) -> u64 {
    let addresses: Vec<SocketAddr> = names.iter().map(|_| free_address()).collect();
    let flags: Vec<String> =
        addresses.iter().flat_map(|address| ["--also-notify".to_owned(), address.to_string()]).collect();
    let mut cluster = Cluster::start_sharing(3, &flags.iter().map(String::as_str).collect::<Vec<_>>());
    let service = cluster.service.expect("it has one");
    wait_for("the service address", || transferred(service).ok_or("no zone"));
    if is_signed {
        cluster.nodes[0].told(&["dnssec", "sign", ORIGIN]);
    }
    let start = |(name, at): (&&'static str, SocketAddr)| {
        NameServer::start(name, at, (ORIGIN, ""), Role::Secondary(service), &cluster.nodes[0].home)
    };
    let secondaries: Vec<NameServer> = names.iter().zip(addresses).map(start).collect();
    for secondary in &secondaries {
        wait_for("the first transfer", || transferred(secondary.at).ok_or(secondary.name));
    }
    let seed = rand::random();
    eprintln!("seed {seed}");
    let (mut random, mut ours) = (StdRng::seed_from_u64(seed), BTreeMap::new());
    let mut copy = transferred(service).expect("a zone");
    ours.insert(copy.0, copy.1.clone());
    for step in 0..edits {
        edit(&cluster.nodes[random.random_range(0..3)], &mut random);
        let (serial, records) = transferred(service).expect("a zone");
        ours.insert(serial, records.clone());
        if random.random_bool(0.5) {
            apply(&mut copy, service);
            assert_eq!(copy, (serial, records), "a secondary that asks any node has the zone after each step");
        }
        let secondary = &secondaries[step as usize % secondaries.len()];
        if let Some((serial, records)) = transferred(secondary.at) {
            assert_eq!(ours.get(&serial), Some(&records), "{} has what was served as {serial}", secondary.name);
        }
    }
    let last = ours.last_key_value().expect("many versions");
    for secondary in &secondaries {
        await_version(secondary, (*last.0, last.1.clone()));
    }
    let count = |metric: &str| -> u64 { cluster.nodes.iter().map(|node| node.metric(metric)).sum() };
    let whole = count("transfers") - count("transfers_incremental");
    // Nobody but the last node can notify the secondaries, and they refresh the zone in two hours.
    for killed in 0..2 {
        cluster.nodes[killed].kill();
        let author = &cluster.nodes[2];
        author.told(&["record", "add", ORIGIN, &format!("after{killed}"), "A", "192.0.2.9"]);
        let now = transferred(author.dns).expect("a zone");
        secondaries.iter().for_each(|secondary| await_version(secondary, now.clone()));
    }
    whole
}

#[test]
fn stock_secondaries_follow_random_edits_by_differences_from_any_node() {
    let edits = std::env::var("GRAPEVINE_SECONDARY_EDITS").map_or(EDITS, |text| text.parse().expect("a number"));
    let whole = follow(&INCREMENTAL, edits, false);
    // This test has transferred the whole zone twice and after each edit, and each secondary began with the whole zone.
    // A busy secondary may have to begin twice.
    assert!(whole <= edits + 2 + 2 * INCREMENTAL.len() as u64, "{whole} transfers of the whole zone");
}

#[test]
fn a_zone_that_the_cluster_signs_is_the_same_on_secondaries_that_ask_any_node() {
    let whole = follow(&INCREMENTAL, WHOLE_EDITS, true);
    assert!(whole <= WHOLE_EDITS + 2 + 2 * INCREMENTAL.len() as u64, "{whole} transfers of the whole zone");
}

#[test]
fn powerdns_follows_random_edits_from_any_node() {
    follow(&["pdns_server"], WHOLE_EDITS, false);
}

fn await_version(secondary: &NameServer, expected: (u32, Records)) {
    wait_for("a secondary to have the zone", || {
        let version = transferred(secondary.at);
        if version.as_ref() == Some(&expected) {
            Ok(())
        } else {
            Err((secondary.name, version.map(|found| found.0), expected.0))
        }
    });
}

/// Updates a copy of the zone as RFC 1995 §4 says.
fn apply((serial_now, content): &mut (u32, Records), service: SocketAddr) {
    let question = format!("ixfr={serial_now}");
    let over_udp = records(service, &[&question, "+notcp"]);
    // The SOA alone means that the difference does not fit, or that there is none.
    let difference = if over_udp.len() > 1 { over_udp } else { records(service, &[&question]) };
    let Some(newest) = difference.first().and_then(|soa| serial(soa)) else { panic!("no answer") };
    let is_whole = difference.get(1).is_some_and(|record| !is_soa(record));
    if newest == *serial_now {
        return;
    }
    assert!(!is_whole, "the serial has stood for one content");
    let mut is_removed = false;
    for record in &difference[1..difference.len() - 1] {
        if is_soa(record) {
            is_removed = !is_removed;
        }
        let fits = if is_removed { content.remove(record) } else { content.insert(record.clone()) };
        assert!(fits, "{record} does not fit: {difference:#?}");
    }
    *serial_now = newest;
}

/// The code of NOTIFY in the third byte of a message, and the flag of a response.
const NOTIFY: u8 = 4 << 3;
const RESPONSE: u8 = 1 << 7;

#[test]
#[ignore = "needs root: uses port 53"]
fn one_node_notifies_a_name_server_of_the_zone_that_is_no_node() {
    // An address of this machine that no other test uses.
    let id = std::process::id().to_be_bytes();
    let address = Ipv4Addr::new(127, id[1] | 1, id[2], id[3] | 1);
    let server = UdpSocket::bind((address, 53)).expect("a free address");
    server.set_read_timeout(Some(DEADLINE)).expect("a time");
    let cluster = Cluster::start(3);
    let glue = format!("ns3 A {address}");
    cluster.nodes[0].told(&["record", "add", ORIGIN, &glue, "--wait", "all"]);
    cluster.nodes[1].told(&["record", "add", ORIGIN, "@", "NS", "ns3", "--wait", "all"]);
    let mut message = [0; 512];
    let mut is_notified = false;
    // First comes the notification, and then the question for the serial. It gets no answer with an SOA.
    loop {
        let (length, node) = server.recv_from(&mut message).expect("a message");
        let is_notify = message[2] & (RESPONSE | NOTIFY) == NOTIFY;
        assert!(is_notify || is_notified, "a question before the notification");
        is_notified = true;
        message[2] |= RESPONSE;
        server.send_to(&message[..length], node).expect("loopback");
        if !is_notify {
            break;
        }
    }
    let senders = cluster.nodes.iter().filter(|node| node.metric("notifies_sent") > 0).count();
    assert_eq!(senders, 1, "one node notifies it");
}

/// A secondary can have other records under a serial that the restored cluster has used again.
#[test]
fn all_nodes_send_full_transfers_after_a_restore() {
    let (scene, lost_serial) = (Scene::new(), 2026010101);
    let (lost, backup) = (scene.serving_node("lost"), scene.path("backup"));
    lost.told(&["settings", "add", "dns.allow-transfer", "127.0.0.1"]);
    lost.told(&["backup", text(&backup)]);
    lost.told(&["record", "add", ORIGIN, "lost", "A", "192.0.2.9"]);
    assert_eq!(transferred(lost.dns).map(|(serial, _)| serial), Some(lost_serial));
    drop(lost);

    let mut first = scene.node("first");
    assert!(run(PROGRAM, &["restore", text(&backup), "--data", text(&first.data)]).status.success());
    first.start();
    until("the record of the restore", || !first.data.join("restored").exists());
    let mut second = scene.node("second").joining(&first);
    second.start();
    until("the zone on both", || first.file(ORIGIN).exists() && second.file(ORIGIN).exists());
    first.told(&["record", "add", ORIGIN, "new", "A", "192.0.2.210", "--wait", "all"]);
    // The lost node can have used this serial too, if a user had raised it.
    let (serial, _) = transferred(first.dns).expect("the zone");
    assert!(serial > lost_serial);
    until("the edit in the file", || first.read_file(ORIGIN).contains(&serial.to_string()));
    first.sed(ORIGIN, &format!("/; serial/s/{serial}/{}/; s/192.0.2.210/192.0.2.211/", serial + 1));
    for node in [&first, &second] {
        until("the saved version", || transferred(node.dns).is_some_and(|(now, _)| now == serial + 1));
        let sent = records(node.dns, &[&format!("ixfr={serial}")]).concat();
        assert!(sent.contains("192.0.2.211") && sent.contains("192.0.2.80"), "{sent}");
    }
}

/// A reverted virtual machine uses serials again, and does not know that.
#[test]
fn a_save_or_a_deployment_that_only_raises_the_serial_causes_a_full_transfer() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    node.told(&["settings", "add", "dns.allow-transfer", "127.0.0.1"]);
    node.told(&["record", "add", ORIGIN, "new", "A", "192.0.2.9"]);
    let is_full = |serial: u32| records(node.dns, &[&format!("ixfr={serial}")]).concat().contains("192.0.2.80");
    assert!(!is_full(2026010100));

    until("the edit in the file", || node.read_file(ORIGIN).contains("2026010101"));
    node.sed(ORIGIN, "/; serial/s/2026010101/2026010200/");
    until("the new serial", || dig(node.dns, &[ORIGIN, "SOA"]).contains("2026010200"));
    node.told(&["record", "add", ORIGIN, "later", "A", "192.0.2.10"]);
    assert!(is_full(2026010101) && !is_full(2026010200));

    let deployed = scene.path("example.test.zone");
    std::fs::write(&deployed, ZONE.replace("2026010100", "2026010300")).expect("the directory is ours");
    node.told(&["apply", text(&deployed)]);
    assert!(dig(node.dns, &[ORIGIN, "SOA"]).contains("2026010300") && is_full(2026010201));
}
