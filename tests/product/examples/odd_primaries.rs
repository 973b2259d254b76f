//! Primaries that answer in other ways than the RFCs say, as old servers, firewalls and damaged journals make them do.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};

use super::fixture::*;
use crate::world::{Node, Reply, Script, World};

const A: u16 = 1;
const NS: u16 = 2;
const CNAME: u16 = 5;
const SOA: u16 = 6;
const TXT: u16 = 16;
const IXFR: u16 = 251;
const AXFR: u16 = 252;
const IN: u16 = 1;
const CH: u16 = 3;

/// A query as the primary reads it.
struct Query {
    id: u16,
    rtype: u16,
    question: Vec<u8>,
}

type Respond = fn(&Query, &str, u32) -> Reply;

/// A primary of one zone.
struct OddPrimary {
    at: IpAddr,
    zone: &'static str,
    respond: Respond,
    serial: AtomicU32,
    has_udp: bool,
    /// How often it reported its serial over UDP.
    told: AtomicUsize,
}

impl OddPrimary {
    fn new(at: IpAddr, zone: &'static str, serial: u32, respond: Respond) -> OddPrimary {
        OddPrimary { at, zone, respond, serial: serial.into(), has_udp: true, told: AtomicUsize::new(0) }
    }

    /// Runs one at a new address.
    fn start(zone: &'static str, serial: u32, respond: Respond) -> Arc<OddPrimary> {
        let world = World::current();
        let servers = &mut world.outside().scripted;
        let primary = Arc::new(OddPrimary::new([203, 0, 113, 1 + servers.len() as u8].into(), zone, serial, respond));
        servers.insert(primary.at, primary.clone());
        primary
    }
}

impl Script for OddPrimary {
    fn respond_to_datagram(&self, query: &[u8]) -> Option<Vec<u8>> {
        self.has_udp.then(|| {
            self.told.fetch_add(1, Ordering::SeqCst);
            message(&Query::parse(query), 0, &[soa(self.zone, self.serial.load(Ordering::SeqCst))])
        })
    }

    fn respond_on_stream(&self, query: &[u8]) -> Reply {
        (self.respond)(&Query::parse(query), self.zone, self.serial.load(Ordering::SeqCst))
    }
}

impl Query {
    fn parse(message: &[u8]) -> Query {
        let end = 12 + message[12..].iter().position(|byte| *byte == 0).expect("a name ends") + 1;
        let rtype = u16::from_be_bytes([message[end], message[end + 1]]);
        Query { id: u16::from_be_bytes([message[0], message[1]]), rtype, question: message[12..end + 4].to_vec() }
    }
}

fn wire(name: &str) -> Vec<u8> {
    let labels = name.split('.').filter(|label| !label.is_empty());
    labels.flat_map(|label| [&[label.len() as u8], label.as_bytes()].concat()).chain([0]).collect()
}

fn record(owner: &str, rtype: u16, class: u16, rdata: &[u8]) -> Vec<u8> {
    let head = [rtype.to_be_bytes(), class.to_be_bytes(), [0, 0], [0, 60], (rdata.len() as u16).to_be_bytes()].concat();
    [wire(owner), head, rdata.to_vec()].concat()
}

fn soa(zone: &str, serial: u32) -> Vec<u8> {
    let numbers = [serial, 5, 5, 86_400, 60].map(u32::to_be_bytes).concat();
    record(zone, SOA, IN, &[wire(zone), wire(zone), numbers].concat())
}

fn address(owner: &str, last: u32) -> Vec<u8> {
    record(owner, A, IN, &[192, 0, 2, last as u8])
}

fn message(query: &Query, code: u16, records: &[Vec<u8>]) -> Vec<u8> {
    let head = [query.id, 0x8400 | code, 1, records.len() as u16, 0, 0].map(u16::to_be_bytes).concat();
    [head, query.question.clone(), records.concat()].concat()
}

/// The records of a version without its SOA. The address of `www` ends with the serial.
fn records(zone: &str, serial: u32) -> Vec<Vec<u8>> {
    vec![record(zone, NS, IN, &wire(&format!("www.{zone}"))), address(&format!("www.{zone}"), serial)]
}

/// The whole zone with more records in one message.
fn whole_with(query: &Query, zone: &str, serial: u32, more: &[Vec<u8>]) -> Reply {
    let ends = [soa(zone, serial)];
    Reply::Messages(vec![message(query, 0, &[&ends[..], &records(zone, serial), more, &ends].concat())])
}

/// The response to AXFR, or another one to IXFR.
fn unless_ixfr(query: &Query, zone: &str, serial: u32, reply: Reply) -> Reply {
    assert!([IXFR, AXFR].contains(&query.rtype));
    if query.rtype == IXFR { reply } else { whole_with(query, zone, serial, &[]) }
}

fn code(query: &Query, zone: &str, serial: u32, code: u16) -> Reply {
    unless_ixfr(query, zone, serial, Reply::Messages(vec![message(query, code, &[])]))
}

fn www(node: &Node, zone: &str) -> String {
    node.lookup(&format!("www.{zone}"), "A").join(" ")
}

#[test]
fn a_zone_comes_as_a_whole_whatever_its_primary_says_about_differences() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.start();
    let cases: [(&'static str, Respond); 12] = [
        ("formerr.example.", |query, zone, serial| code(query, zone, serial, 1)),
        ("servfail.example.", |query, zone, serial| code(query, zone, serial, 2)),
        ("notimp.example.", |query, zone, serial| code(query, zone, serial, 4)),
        ("refused.example.", |query, zone, serial| code(query, zone, serial, 5)),
        ("notauth.example.", |query, zone, serial| code(query, zone, serial, 9)),
        ("empty.example.", |query, zone, serial| code(query, zone, serial, 0)),
        ("closed.example.", |query, zone, serial| unless_ixfr(query, zone, serial, Reply::Close)),
        ("silent.example.", |query, zone, serial| unless_ixfr(query, zone, serial, Reply::Silence)),
        ("garbage.example.", |query, zone, serial| {
            unless_ixfr(query, zone, serial, Reply::Messages(vec![vec![0xa5; 100]]))
        }),
        ("alone.example.", |query, zone, serial| {
            unless_ixfr(query, zone, serial, Reply::Messages(vec![message(query, 0, &[soa(zone, serial)])]))
        }),
        ("unfit.example.", |query, zone, serial| {
            let steps = [soa(zone, serial), soa(zone, 7), address(&format!("gone.{zone}"), 1), soa(zone, serial)];
            unless_ixfr(query, zone, serial, Reply::Messages(vec![message(query, 0, &steps)]))
        }),
        ("gap.example.", |query, zone, serial| {
            let steps = [soa(zone, serial), soa(zone, 7), soa(zone, 1), soa(zone, 2), soa(zone, serial)];
            unless_ixfr(query, zone, serial, Reply::Messages(vec![message(query, 0, &steps)]))
        }),
    ];
    let primaries = cases.map(|(zone, respond)| (zone, OddPrimary::start(zone, 7, respond)));
    for (zone, primary) in &primaries {
        node.told(&["zone", "mirror", zone, &primary.at.to_string()]);
    }
    for version in [7, 8] {
        primaries.iter().for_each(|(_, primary)| primary.serial.store(version, Ordering::SeqCst));
        for (zone, _) in &primaries {
            wait_for("the version", || {
                let found = www(&node, zone);
                if found == format!("192.0.2.{version}") {
                    Ok(())
                } else {
                    Err((zone, found, node.told(&["zone", "mirror"])))
                }
            });
        }
    }
}

#[test]
fn a_transfer_with_odd_messages_and_records_is_taken_as_far_as_it_can_be_served() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.start();
    let cases: [(&'static str, Respond); 9] = [
        ("outside.example.", |query, zone, serial| {
            let server = record(zone, NS, IN, &wire("ns.other.example"));
            whole_with(query, zone, serial, &[server, address("ns.other.example", 54)])
        }),
        ("class.example.", |query, zone, serial| {
            whole_with(query, zone, serial, &[record(&format!("www.{zone}"), A, CH, &[192, 0, 2, 99])])
        }),
        ("broken.example.", |query, zone, serial| {
            let short = record(&format!("short.{zone}"), A, IN, &[192, 0, 2]);
            whole_with(query, zone, serial, &[short, record(&format!("none.{zone}"), TXT, IN, &[])])
        }),
        ("twice.example.", |query, zone, serial| whole_with(query, zone, serial, &records(zone, serial))),
        ("unknown.example.", |query, zone, serial| {
            whole_with(query, zone, serial, &[record(&format!("new.{zone}"), 65_280, IN, &[1, 2, 3])])
        }),
        ("both.example.", |query, zone, serial| {
            let alias = format!("alias.{zone}");
            whole_with(
                query,
                zone,
                serial,
                &[record(&alias, CNAME, IN, &wire(&format!("www.{zone}"))), address(&alias, 9)],
            )
        }),
        ("after.example.", |query, zone, serial| {
            let after = [soa(&zone.to_uppercase(), serial), address(&format!("after.{zone}"), 9)];
            let records = [&[soa(zone, serial)][..], &records(zone, serial), &after].concat();
            Reply::Messages(vec![message(query, 0, &records)])
        }),
        ("spread.example.", |query, zone, serial| {
            // One record a message, with an empty one, and with another ID and no question from the second message on.
            let all = [&[soa(zone, serial)][..], &records(zone, serial), &[soa(zone, serial)]].concat();
            let later = Query { id: query.id.wrapping_add(1), ..Query::parse(&message(query, 0, &[])) };
            let bare = |records: &[Vec<u8>]| {
                let head = [later.id, 0x8400, 0, records.len() as u16, 0, 0].map(u16::to_be_bytes).concat();
                [head, records.concat()].concat()
            };
            let rest = all[1..].iter().map(|record| bare(std::slice::from_ref(record)));
            Reply::Messages([message(query, 0, &all[..1]), bare(&[])].into_iter().chain(rest).collect())
        }),
        ("questions.example.", |query, zone, serial| {
            let all = [&[soa(zone, serial)][..], &records(zone, serial), &[soa(zone, serial)]].concat();
            let head = [query.id, 0x8400, 2, all.len() as u16, 0, 0].map(u16::to_be_bytes).concat();
            Reply::Messages(vec![[head, query.question.repeat(2), all.concat()].concat()])
        }),
    ];
    for (zone, respond) in cases {
        let primary = OddPrimary::start(zone, 7, respond);
        node.told(&["zone", "mirror", zone, &primary.at.to_string()]);
    }
    for (zone, _) in cases {
        wait_for("the zone", || {
            let found = www(&node, zone);
            if found == "192.0.2.7" { Ok(()) } else { Err((zone, found, node.told(&["zone", "mirror"]))) }
        });
    }
    for left_out in ["ns.other.example. A", "www.class.example. A", "short.broken.example. A and 1 more"] {
        until("the log to name the record", || node.log().contains(left_out));
    }
    assert!(node.query("after.after.example", "A").records().is_empty());
    assert!(node.lookup("alias.both.example", "A").concat().contains("192.0.2."));
}

#[test]
fn a_zone_whose_transfers_are_refused_is_up_to_date_while_its_serial_is_the_same() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.start();
    let zone = "known.example.";
    let first = OddPrimary::start(zone, 7, |query, zone, serial| whole_with(query, zone, serial, &[]));
    node.told(&["zone", "mirror", zone, &first.at.to_string()]);
    until("the first version", || www(&node, zone) == "192.0.2.7");
    let refuses = |query: &Query, _: &str, _| Reply::Messages(vec![message(query, 5, &[])]);
    let second = OddPrimary::start(zone, 7, refuses);
    node.told(&["zone", "mirror", zone, &second.at.to_string()]);
    until("two looks at the serial", || second.told.load(Ordering::SeqCst) > 1);
    assert!(node.ctl(&["status", "--check"]).is_ok(), "{}", node.told(&["status"]));
    second.serial.store(8, Ordering::SeqCst);
    until("the reason why the new version does not come", || {
        let status = node.told(&["status", "--all"]);
        status.contains("does not follow its primary") && status.contains("REFUSED")
    });
}

/// A former primary that resolves the zone's names now.
struct Resolver(&'static str);

impl Script for Resolver {
    fn respond_to_datagram(&self, query: &[u8]) -> Option<Vec<u8>> {
        let mut response = message(&Query::parse(query), 0, &[soa(self.0, 7)]);
        response[2..4].copy_from_slice(&[0x80, 0x80]);
        Some(response)
    }

    fn respond_on_stream(&self, query: &[u8]) -> Reply {
        Reply::Messages(vec![message(&Query::parse(query), 9, &[])])
    }
}

#[test]
fn a_serial_without_the_aa_bit_does_not_refresh_a_zone() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.start();
    let zone = "retired.example.";
    let primary = OddPrimary::start(zone, 7, |query, zone, serial| whole_with(query, zone, serial, &[]));
    node.told(&["zone", "mirror", zone, &primary.at.to_string()]);
    until("the first version", || www(&node, zone) == "192.0.2.7");
    scene.world.outside().scripted.insert(primary.at, Arc::new(Resolver(zone)));
    until("the failed refresh", || node.told(&["zone", "mirror"]).contains("NOTAUTH"));
}

#[test]
fn the_newest_version_among_several_primaries_is_served() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.start();
    let zone = "several.example.";
    let [slow, quick] = [7, 8]
        .map(|serial| OddPrimary::start(zone, serial, |query, zone, serial| whole_with(query, zone, serial, &[])));
    let nobody = "203.0.113.254";
    node.told(&["zone", "mirror", zone, nobody, &slow.at.to_string(), &quick.at.to_string()]);
    until("the newest version", || www(&node, zone) == "192.0.2.8");
    quick.serial.store(9, Ordering::SeqCst);
    until("the next one", || www(&node, zone) == "192.0.2.9");
    assert!(node.ctl(&["status", "--check"]).is_ok(), "{}", node.told(&["status"]));
}

#[test]
fn what_a_broken_primary_sends_changes_nothing() {
    let cluster = Cluster::start(2);
    let responses: [(&str, &str, Respond); 6] = [
        ("half.example.", "unexpected end of file", |query, zone, _| {
            Reply::Last(message(query, 0, &[vec![soa(zone, 8)], records(zone, 8)].concat()))
        }),
        ("other.example.", "is not in the zone", |query, _, _| whole_with(query, "elsewhere.example.", 8, &[])),
        ("lower.example.", "serial 6 is lower than 7", |query, zone, _| whole_with(query, zone, 6, &[])),
        ("garbage.example.", "malformed", |_, _, _| Reply::Last(vec![0xa5; 100])),
        ("closed.example.", "unexpected end of file", |_, _, _| Reply::Close),
        ("silent.example.", "no answer within 15 s", |_, _, _| Reply::Silence),
    ];
    for (zone, _, respond) in responses {
        let primary = OddPrimary::start(zone, 7, |query, zone, serial| whole_with(query, zone, serial, &[]));
        cluster.nodes[0].told(&["zone", "mirror", zone, &primary.at.to_string()]);
        until("the first transfer", || cluster.running().all(|node| node.serial(zone).is_some()));
        let broken = OddPrimary { has_udp: false, ..OddPrimary::new(primary.at, zone, 7, respond) };
        cluster.scene.world.outside().scripted.insert(primary.at, Arc::new(broken));
    }
    for (zone, reason, _) in responses {
        for node in &cluster.nodes {
            wait_for("the reason in the status", || {
                let status = node.status()["not_refreshed"].to_string();
                let shown = node.told(&["zone", "mirror"]);
                let line = shown.lines().find(|line| line.starts_with(zone)).unwrap_or_default().to_owned();
                if status.contains(zone) && line.contains(reason) { Ok(()) } else { Err((zone, status, line)) }
            });
            assert_eq!(node.serial(zone), Some(7), "{zone}");
            assert_eq!(www(node, zone), "192.0.2.7");
        }
    }
    let status = cluster.nodes[1].told(&["status"]);
    for (zone, ..) in responses {
        assert!(status.contains(zone), "{zone} is not in {status}");
    }
}
