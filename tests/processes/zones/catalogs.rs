//! Catalog zones (RFC 9432): other name servers add and remove the cluster's zones by themselves, and the cluster those of a
//! primary.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fs, thread};

use crate::support::client::{dig, read_message};
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

const CATALOG: &str = "catalog.example";

/// A name server that takes its zones from a catalog.
struct Consumer {
    program: StockProgram,
    at: SocketAddr,
    _scene: Scene,
}

impl Consumer {
    fn start(name: &'static str, at: SocketAddr, primary: SocketAddr) -> Consumer {
        let scene = Scene::new();
        let home = scene.path("");
        let (directory, port, from) = (text(&home), at.port(), primary.port());
        let (arguments, config): (&[&str], String) = match name {
            "named" => (
                &["-g", "-4", "-n", "1", "-c", "conf"],
                format!(
                    "options {{ directory \"{directory}\"; pid-file none; session-keyfile none; lock-file none; notify no;
                     recursion no; dnssec-validation no; listen-on port {port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};
                     catalog-zones {{ zone \"{CATALOG}\" default-primaries {{ 127.0.0.1 port {from}; }}
                     min-update-interval 1; }}; }};\ncontrols {{ }};
                     zone \"{CATALOG}\" {{ type secondary; file \"cat\"; primaries {{ 127.0.0.1 port {from}; }}; }};\n"
                ),
            ),
            "knotd" => (
                &["-c", "conf"],
                format!(
                    "server:\n  listen: 127.0.0.1@{port}\n  rundir: {directory}\nlog:\n  - target: stderr\n    any: info
database:\n  storage: {directory}\nremote:\n  - id: primary\n    address: 127.0.0.1@{from}
acl:\n  - id: anybody\n    action: notify
template:\n  - id: default\n    storage: {directory}
  - id: member\n    master: primary\n    acl: anybody\n    storage: {directory}
zone:\n  - domain: {CATALOG}\n    master: primary\n    acl: anybody\n    catalog-role: interpret\n    catalog-template: member\n"
                ),
            ),
            _ => (
                &["--config-dir=.", "--daemon=no", "--guardian=no"],
                format!(
                    "launch=gsqlite3\ngsqlite3-database={directory}/zones\nlocal-address=127.0.0.1\nlocal-port={port}
socket-dir={directory}\nsecondary=yes\ncache-ttl=0\nquery-cache-ttl=0\nnegquery-cache-ttl=0
zone-cache-refresh-interval=0\nxfr-cycle-interval=1\n"
                ),
            ),
        };
        fs::write(scene.path("conf"), &config).expect("it is ours");
        if name == "pdns_server" {
            fs::write(scene.path("pdns.conf"), config).expect("it is ours");
            let place = format!("--config-dir={directory}");
            let database = format!("{directory}/zones");
            for (program, arguments) in [
                ("sqlite3", &[&database, ".read /usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql"][..]),
                ("pdnsutil", &[&place, "create-slave-zone", CATALOG, &primary.to_string()]),
                ("pdnsutil", &[&place, "set-kind", CATALOG, "consumer"]),
            ] {
                let done = run(program, arguments);
                assert!(done.status.success(), "{}", said(&done));
            }
        }
        Consumer { program: StockProgram::start(name, &home, arguments, &[]), at, _scene: scene }
    }
}

fn serial(at: SocketAddr, zone: &str) -> Option<u32> {
    dig(at, &["+short", zone, "SOA"]).split(' ').nth(2)?.parse().ok()
}

#[test]
fn other_servers_take_their_zones_from_a_catalog() {
    // No node restarts beside the consumers, because they back off for minutes after a failed transfer.
    let consumers = ["named", "knotd", "pdns_server"].map(|name| (name, free_address()));
    let notified = consumers.map(|(_, at)| format!("--also-notify={at}"));
    let cluster = Cluster::start_sharing(2, &notified.each_ref().map(String::as_str));
    let service = cluster.service.expect("a shared address");
    cluster.nodes[0].told(&["zone", "catalog", CATALOG]);
    until("the catalog on all nodes", || cluster.nodes.iter().all(|node| serial(node.dns, CATALOG).is_some()));
    let consumers = consumers.map(|(name, at)| Consumer::start(name, at, service));
    let mut dropped = 0;
    let mut await_zone = |what: &str, zone: &str, is_served: bool| {
        for consumer in &consumers {
            until(what, || {
                // PowerDNS drops an update if one of its threads has locked its database. It catches up with the next version.
                if consumer.program.log().matches("Catalog-Zone update failed").count() > dropped {
                    dropped += 1;
                    cluster.nodes[0].told(&["zone", "add", &format!("other{dropped}.example")]);
                }
                serial(consumer.at, zone).is_some() == is_served
            });
        }
    };
    await_zone("the zone that existed", ORIGIN, true);
    let another = ZONE.replace(ORIGIN, "new.example");
    cluster.nodes[1].save("new.example", &another);
    await_zone("a new zone", "new.example", true);
    cluster.nodes[0].told(&["zone", "remove", "new.example"]);
    await_zone("the end of a deleted zone", "new.example", false);
}

#[test]
fn the_zones_in_the_catalog_of_a_primary_are_mirrored() {
    let scene = Scene::new();
    let mut mirror = scene.node("mirror").flag("--cluster", "other");
    mirror.start();
    let mut primary = scene.node("primary").flag("--also-notify", mirror.dns);
    primary.save(ORIGIN, ZONE);
    primary.start();
    primary.told(&["zone", "catalog", CATALOG]);
    until("the catalog", || serial(primary.dns, CATALOG).is_some());
    mirror.told(&["zone", "mirror", CATALOG, &primary.dns.to_string(), "--catalog"]);
    until("its zone", || {
        serial(mirror.dns, ORIGIN).is_some() && serial(mirror.dns, ORIGIN) == serial(primary.dns, ORIGIN)
    });
    primary.save("new.example", &ZONE.replace(ORIGIN, "new.example"));
    until("a new zone", || serial(mirror.dns, "new.example").is_some());
    let refused = mirror.ctl(&["zone", "remove", "new.example", "--yes"]);
    assert!(said(&refused).contains("would return"), "{}", said(&refused));
    mirror.told(&["zone", "adopt", ORIGIN, "--yes"]);
    mirror.told(&["record", "add", ORIGIN, "own A 192.0.2.9"]);
    for zone in [ORIGIN, "new.example"] {
        primary.told(&["zone", "remove", zone, "--yes"]);
    }
    until("the end of a zone that left the catalog", || serial(mirror.dns, "new.example").is_none());
    assert_eq!(dig(mirror.dns, &["+short", "own.example.test"]).trim(), "192.0.2.9");
}

#[test]
fn an_outer_cluster_answers_for_all_zones_and_holds_no_keys() {
    let scene = Scene::new();
    let mut outer = scene.node("outer").flag("--cluster", "other");
    outer.start();
    let inner = scene.serving_node("inner");
    inner.save("internal.example", &ZONE.replace(ORIGIN, "internal.example"));
    until("the other zone", || serial(inner.dns, "internal.example").is_some());
    let (at, notified) = (inner.dns.to_string(), outer.dns.to_string());
    let publish = |arguments: &[&str]| inner.told(&[&["zone", "publish", "edge"], arguments].concat());
    for _ in 0..2 {
        // Whoever has lost the command gets it again.
        let told = publish(&[ORIGIN, "--notify", &notified, "--at", &at]);
        let (_, offer) = told.split_once("zone follow '").expect("the command for the other side");
        outer.told(&["zone", "follow", offer.trim().trim_end_matches('\'')]);
    }
    until("the zone", || serial(outer.dns, ORIGIN).is_some());
    inner.told(&["dnssec", "sign", ORIGIN]);
    until("its signatures", || dig(outer.dns, &["+dnssec", "www.example.test"]).contains("RRSIG"));
    let keys = outer.told(&["dnssec", "list"]);
    assert!(!keys.contains("KSK") && !keys.contains("CSK"), "{keys}");
    let refused = outer.ctl(&["record", "add", ORIGIN, "own A 192.0.2.9"]);
    assert!(!refused.status.success(), "{}", said(&refused));
    inner.told(&["record", "add", ORIGIN, "new A 192.0.2.8"]);
    until("an edit", || dig(outer.dns, &["+short", "new.example.test"]).contains("192.0.2.8"));
    assert_eq!(serial(outer.dns, "internal.example"), None, "a zone that was not published");
    publish(&["internal.example"]);
    until("a second zone", || serial(outer.dns, "internal.example").is_some());
    publish(&["internal.example", "--remove"]);
    until("its end", || serial(outer.dns, "internal.example").is_none());
    until("no drift", || inner.zone("edge.catalog.invalid").is_some_and(|catalog| catalog["drift"] == 0));
    publish(&["--remove", "--yes"]);
    assert!(!inner.told(&["tsig", "list"]).contains("edge"));
    assert!(!inner.told(&["access", "list"]).contains("edge"));
    for (node, arguments, reason) in [
        (&outer, &["follow", "edge.catalog.invalid"][..], "copy all of it"),
        (&inner, &["publish", "edge", "absent.example"], "absent.example"),
        (&inner, &["publish", "", ORIGIN], "cannot be part of a name"),
        (&inner, &["publish", "edge"], "ZONE"),
        (&inner, &["publish", "edge", ORIGIN, "--notify", "192.0.2.7#k"], "the address of a secondary"),
    ] {
        let refused = node.ctl(&[&["zone"], arguments].concat());
        assert!(!refused.status.success() && said(&refused).contains(reason), "{}", said(&refused));
    }
}

#[test]
fn an_offer_has_the_dns_address_of_each_member() {
    let cluster = Cluster::start(2);
    let [one, two] = [0, 1].map(|index| &cluster.nodes[index]);
    assert_ne!(one.dns.port(), two.dns.port());
    until("both addresses", || {
        let offer = one.told(&["zone", "publish", "edge", "all"]);
        [one, two].iter().all(|node| offer.contains(&node.dns.to_string()))
    });
}

/// Lets a primary serve a version of a catalog with these records.
fn save_catalog(primary: &Node, catalog: &str, serial: u32, records: &str) {
    let head =
        format!("$TTL 0\n@ SOA invalid. invalid. {serial} 3600 3600 86400 0\n@ NS invalid.\nversion TXT \"2\"\n");
    primary.save(catalog, &(head + records));
}

#[test]
fn a_notify_takes_about_as_long_as_a_query_however_large_the_catalog_is() {
    let scene = Scene::new();
    let [mut mirror, mut primary] = [scene.node("mirror").flag("--cluster", "other"), scene.node("primary")];
    let members = String::from_iter((0..5000).map(|index| format!("m{index}.zones PTR m{index}.test.\n")));
    save_catalog(&primary, CATALOG, 1, &members);
    primary.start();
    mirror.start();
    mirror.told(&["zone", "mirror", CATALOG, &primary.dns.to_string(), "--catalog"]);
    until("the catalog", || serial(mirror.dns, CATALOG).is_some());
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a socket");
    socket.set_read_timeout(Some(Duration::from_secs(30))).expect("a timeout");
    let exchange = |opcode: u8| {
        let message = [&[0, 1, opcode << 3, 0, 0, 1, 0, 0, 0, 0, 0, 0], &b"\x02m7\x04test\0\0\x06\0\x01"[..]].concat();
        let (began, mut response) = (Instant::now(), [0; 512]);
        socket.send_to(&message, mirror.dns).and_then(|_| socket.recv(&mut response)).expect("a response");
        (began.elapsed(), response[3] & 15)
    };
    let (mut queries, mut notifications): (Vec<_>, Vec<_>) = (0..200).map(|_| (exchange(0), exchange(4))).unzip();
    assert!(notifications.iter().all(|(_, rcode)| *rcode == 0), "{notifications:?}");
    queries.sort();
    notifications.sort();
    // Other tests slow down some exchanges, but not the fastest.
    let (query, notify) = (queries[10].0, notifications[10].0);
    assert!(notify < query + Duration::from_millis(5), "a query takes {query:?}, and a NOTIFY {notify:?}");
}

#[test]
fn a_zone_that_moves_to_another_catalog_is_served_all_the_time() {
    let (old, new) = ("old.example", "new.example");
    let scene = Scene::new();
    let mut mirror = scene.node("mirror").flag("--cluster", "other");
    mirror.start();
    let mut primary = scene.node("primary").flag("--also-notify", mirror.dns);
    let member = format!("a.zones PTR {ORIGIN}.\n");
    let moving = |to: &str| format!("{member}coo.a.zones PTR {to}.\n");
    save_catalog(&primary, old, 1, &member);
    save_catalog(&primary, new, 1, "");
    primary.save(ORIGIN, ZONE);
    primary.start();
    for catalog in [old, new] {
        mirror.told(&["zone", "mirror", catalog, &primary.dns.to_string(), "--catalog"]);
    }
    for zone in [old, new, ORIGIN] {
        until("both catalogs and the zone", || {
            serial(mirror.dns, zone).is_some() && serial(mirror.dns, zone) == serial(primary.dns, zone)
        });
    }
    let publish = |catalog: &str, version: u32, records: &str| {
        save_catalog(&primary, catalog, version, records);
        until("the version of the catalog", || serial(mirror.dns, catalog) == Some(version));
        assert!(serial(mirror.dns, ORIGIN).is_some(), "{catalog} {version}: {}", mirror.log());
    };
    // The order of RFC 9432: the next catalog lists the zone before the old one drops it.
    publish(old, 2, &moving(new));
    publish(new, 2, &member);
    publish(old, 3, "");
    // The other order. Until the next catalog lists the zone, nothing refreshes it.
    publish(new, 3, &moving(old));
    publish(new, 4, "");
    let status = mirror.told(&["status", "--all"]);
    assert!(status.contains(&format!("nothing refreshes {ORIGIN}. any more")), "{status}");
    publish(old, 4, &member);
    until("nothing to report", || mirror.ctl(&["status", "--check"]).status.success());
    // Without a word about the next catalog, the zone stays with the one that had it first.
    publish(new, 5, &member);
    let status = mirror.told(&["status", "--all"]);
    assert!(status.contains(&format!("{ORIGIN}., and it follows {old}.")), "{status}");
    publish(old, 5, "");
    save_catalog(&primary, new, 6, "");
    until("the end of the zone that left both", || serial(mirror.dns, ORIGIN).is_none());
}

/// The way to a primary on which the transfers of [`ORIGIN`] stop until they are released.
struct SlowWay {
    at: SocketAddr,
    is_asked: Arc<AtomicBool>,
    is_free: Arc<AtomicBool>,
}

impl SlowWay {
    fn to(primary: SocketAddr) -> SlowWay {
        let (at, datagrams, listener) = free_sockets();
        let (is_asked, is_free) = <(Arc<AtomicBool>, Arc<AtomicBool>)>::default();
        thread::spawn(move || {
            let (mut buffer, onward) = ([0; 4096], UdpSocket::bind("127.0.0.1:0").expect("a socket"));
            while let Ok((length, client)) = datagrams.recv_from(&mut buffer) {
                onward.send_to(&buffer[..length], primary).expect("it is there");
                let length = onward.recv(&mut buffer).expect("an answer");
                datagrams.send_to(&buffer[..length], client).expect("it waits");
            }
        });
        let way = SlowWay { at, is_asked, is_free };
        let (is_asked, is_free) = (Arc::clone(&way.is_asked), Arc::clone(&way.is_free));
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (is_asked, is_free) = (Arc::clone(&is_asked), Arc::clone(&is_free));
                thread::spawn(move || pass_on(client, primary, &is_asked, &is_free));
            }
        });
        way
    }
}

/// Passes on the messages of a connection in both directions, until one end closes it.
fn pass_on(mut client: TcpStream, primary: SocketAddr, is_asked: &AtomicBool, is_free: &AtomicBool) -> io::Result<()> {
    let mut onward = TcpStream::connect(primary)?;
    let (mut answers, mut back) = (onward.try_clone()?, client.try_clone()?);
    thread::spawn(move || io::copy(&mut answers, &mut back));
    loop {
        let query = read_message(&mut client)?;
        // The types IXFR and AXFR.
        let is_transfer = [251, 252].iter().any(|kind| {
            let question = [b"\x07example\x04test\0\0", &[*kind][..]].concat();
            query.get(12..).is_some_and(|rest| rest.to_ascii_lowercase().starts_with(&question))
        });
        if is_transfer {
            is_asked.store(true, Ordering::Relaxed);
            until("the transfer to be released", || is_free.load(Ordering::Relaxed));
        }
        onward.write_all(&[&(query.len() as u16).to_be_bytes()[..], &query].concat())?;
    }
}

#[test]
fn a_zone_that_is_still_on_its_way_when_it_leaves_the_catalog_does_not_stay() {
    let scene = Scene::new();
    let mut mirror = scene.node("mirror").flag("--cluster", "other");
    mirror.start();
    let mut primary = scene.node("primary").flag("--also-notify", mirror.dns);
    save_catalog(&primary, CATALOG, 1, &format!("a.zones PTR {ORIGIN}.\n"));
    primary.save(ORIGIN, ZONE);
    primary.start();
    let way = SlowWay::to(primary.dns);
    mirror.told(&["zone", "mirror", CATALOG, &way.at.to_string(), "--catalog"]);
    until("the transfer of the zone", || way.is_asked.load(Ordering::Relaxed));
    save_catalog(&primary, CATALOG, 2, "");
    until("the catalog without the zone", || serial(mirror.dns, CATALOG) == Some(2));
    way.is_free.store(true, Ordering::Relaxed);
    until("the late zone to be deleted", || mirror.log().contains("a zone that was on its way is deleted"));
    until("its end", || serial(mirror.dns, ORIGIN).is_none());
}
