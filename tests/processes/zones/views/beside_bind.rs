//! Random zones with random views beside BIND, which gets a full copy for each view from a model.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddr;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::clients::*;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

/// Each view with its network and a client, in BIND's order. The last one is the base.
const VIEWS: [[&str; 3]; 3] =
    [["lab", "127.1.2.0/24", "127.1.2.3"], ["inside", "127.1.0.0/16", INSIDE], ["world", "any", OUTSIDE]];
const NAMES: [&str; 9] = ["@", "a", "b", "*", "*.a", "b.a", "c.b.a", "cut", "x.cut"];
const TYPES: [&str; 6] = ["A", "AAAA", "HTTPS", "TXT", "MX", "CNAME"];
const HEAD: &str = "$TTL 60\n@ SOA ns.other. host 1 3600 3600 86400 60\n@ NS ns.other.\nend A 192.0.2.200\n";
const ZONES: usize = 8;

/// The data by owner and type.
type Records = BTreeMap<(&'static str, &'static str), String>;

fn random_records(rng: &mut StdRng, is_view: bool) -> Records {
    let mut records = Records::new();
    for _ in 0..rng.random_range(1..14) {
        let (name, number) = (*NAMES.choose(rng).expect("some"), rng.random_range(1..9));
        let (rtype, data) = match *TYPES.choose(rng).expect("some") {
            rtype if is_view && number < 3 => ("HIDE", if number == 1 { rtype } else { "" }.to_owned()),
            _ if name == "cut" && number < 6 => ("NS", format!("ns{number}.other.")),
            "A" => ("A", format!("192.0.2.{number}")),
            "AAAA" => ("AAAA", format!("2001:db8::{number}")),
            "TXT" => ("TXT", number.to_string()),
            "CNAME" if name == "@" => continue,
            "CNAME" => ("CNAME", "end".to_owned()),
            rtype => (rtype, format!("{number} end")),
        };
        records.retain(|(owner, other), _| *owner != name || ![rtype, other].contains(&"CNAME"));
        records.insert((name, rtype), data);
    }
    records
}

/// The oracle. It shares no code with the program.
fn full_copy(base: &Records, view: &Records) -> Records {
    let mut full = base.clone();
    for ((name, rtype), data) in view {
        full.retain(|(owner, other), _| {
            owner != name
                || match *rtype {
                    "HIDE" => !data.is_empty() && data != other,
                    "CNAME" => false,
                    "A" | "AAAA" | "HTTPS" => !["A", "AAAA", "HTTPS", "CNAME"].contains(other),
                    _ => ![rtype, &"CNAME"].contains(&other),
                }
        });
    }
    full.extend(view.clone().into_iter().filter(|((_, rtype), _)| *rtype != "HIDE"));
    full
}

fn lines(records: &Records) -> String {
    records.iter().map(|((name, rtype), data)| format!("{name} 60 {rtype} {data}\n")).collect()
}

fn write(scene: &Scene, path: &str, content: &str) {
    let path = scene.path(path);
    fs::create_dir_all(path.parent().expect("a directory"))
        .and_then(|()| fs::write(&path, content))
        .expect("the directory is ours");
}

fn start_named(scene: &Scene, at: SocketAddr, statements: &str) -> StockProgram {
    let options = format!(
        "options {{ directory {:?}; pid-file none; session-keyfile none;
lock-file none; recursion no; notify no; check-names primary ignore;
dnssec-validation no; minimal-responses yes; listen-on port {} {{ 127.0.0.1; }};
listen-on-v6 {{ none; }}; }}; controls {{ }};",
        text(&scene.path("bind")),
        at.port()
    );
    write(scene, "bind/conf", &(options + statements));
    StockProgram::start("named", &scene.path("bind"), &["-g", "-4", "-n", "1", "-c", "conf"], &[])
}

/// The response code, the flags and the records of each response, without the SOA's serial.
fn responses(server: SocketAddr, client: &str, origin: &str) -> Vec<BTreeSet<String>> {
    let names =
        NAMES.iter().chain(&["none", "none.a", "none.b.a"]).map(|name| format!("{name}.{origin}").replace("@.", ""));
    let queries: String = names.flat_map(|name| TYPES.map(|rtype| format!(" {name} {rtype}"))).collect();
    let output = dig_from(server, client, &format!("+noedns +noall +comments +question +answer +authority {queries}"));
    let stable = |line: &str| {
        [", id:", ", ADDITIONAL", " host."]
            .iter()
            .fold(line, |line, end| line.split(end).next().unwrap_or(line))
            .to_owned()
    };
    output
        .split(";; Got answer:")
        .skip(1)
        .map(|it| it.lines().filter(|line| !line.is_empty()).map(stable).collect())
        .collect()
}

fn assert_same_answers(node: &Node, bind: SocketAddr) {
    for (origin, [.., client]) in (0..ZONES).flat_map(|zone| VIEWS.map(|view| (format!("z{zone}.test"), view))) {
        wait_for(&format!("BIND's answers in {origin} for {client}"), || {
            let [own, theirs] = [node.dns, bind].map(|server| responses(server, client, &origin));
            if own == theirs && own.len() == 72 {
                Ok(())
            } else {
                Err(own.into_iter().zip(theirs).find(|(own, theirs)| own != theirs))
            }
        });
    }
}

/// Writes new random zones: the differences for Grapevine, and the full copies for BIND. Returns BIND's views.
fn write_zones(scene: &Scene, rng: &mut StdRng) -> String {
    let mut views = VIEWS.map(|[view, network, _]| format!("view {view} {{ match-clients {{ {network}; }};\n"));
    for zone in 0..ZONES {
        let base = random_records(rng, false);
        write(scene, &format!("git/z{zone}.test.zone"), &(HEAD.to_owned() + &lines(&base)));
        for ([view, network, _], statement) in VIEWS.into_iter().zip(&mut views) {
            let own = if network == "any" { Records::new() } else { random_records(rng, true) };
            write(scene, &format!("git/{view}/z{zone}.test.zone"), &lines(&own));
            write(scene, &format!("bind/{view}{zone}"), &(HEAD.to_owned() + &lines(&full_copy(&base, &own))));
            statement.push_str(&format!("zone z{zone}.test {{ type primary; file \"{view}{zone}\"; }};\n"));
        }
    }
    views.map(|statement| statement + "};\n").concat()
}

#[test]
fn random_views_have_the_answers_of_bind_and_valid_signatures() {
    let (mut cluster, mut rng) = (Cluster::start(2), StdRng::seed_from_u64(69));
    command(&cluster.nodes[0], "settings set dns.minimal-responses true");
    for [view, network, client] in &VIEWS[..2] {
        command(
            &cluster.nodes[0],
            &format!("view add {view} {network}\naccess add {client} transfer all --view {view}"),
        );
    }
    for round in 0..3 {
        let (scene, at) = (&cluster.scene, free_address());
        let _bind = start_named(scene, at, &write_zones(scene, &mut rng));
        command(&cluster.nodes[0], &format!("apply --yes --together --wait all {}", text(&scene.path("git"))));
        for zone in (2..ZONES).filter(|_| round == 0) {
            command(&cluster.nodes[0], &format!("dnssec sign z{zone}.test {}", ["", "--denial nsec3"][zone % 2]));
        }
        if round == 2 {
            cluster.nodes[1].kill();
            cluster.nodes[1].start();
        }
        assert_same_answers(&cluster.nodes[1], at);
        for (origin, [.., client]) in (2..ZONES).flat_map(|zone| VIEWS.map(|view| (format!("z{zone}.test"), view))) {
            write(scene, "transferred", &dig_from(cluster.nodes[1].dns, client, &format!("+onesoa {origin} AXFR")));
            let verified = run("ldns-verify-zone", &[text(&scene.path("transferred"))]);
            assert!(verified.status.success(), "{origin} for {client}: {}", said(&verified));
        }
    }
}

#[test]
fn imported_views_have_the_answers_of_bind_and_one_undo_reverts_them() {
    let (scene, at) = (Scene::new(), free_address());
    let views = write_zones(&scene, &mut StdRng::seed_from_u64(70));
    let _bind = start_named(&scene, at, &views.replace("127.1.0.0/16;", "!127.1.7.7; { !127.1.8/24; 127.1/16; };"));
    let node = scene.serving_node("one");
    command(&node, &format!("settings set dns.minimal-responses true\nzone import {}", text(&scene.path("bind/conf"))));
    assert_same_answers(&node, at);
    for client in ["127.1.7.7", "127.1.7.8", "127.1.8.1"] {
        assert_eq!(responses(node.dns, client, "z0.test"), responses(at, client, "z0.test"), "{client}");
    }
    assert!(!command(&node, "zone show z0.test --view inside").contains("192.0.2.200"));
    command(&node, "undo --yes");
    let left = command(&node, "view list\nzone list");
    assert!(left.contains("no views") && !left.contains("z0"), "{left}");
}

#[test]
fn bind_and_knot_each_follow_the_view_of_their_key() {
    let (scene, at) = (Scene::new(), [free_address(), free_address()]);
    let node = scene.serving_node("one");
    let secrets = [("a", at[0]), ("b", at[1])].map(|(view, at)| {
        command(
            &node,
            &format!(
                "view add {view}\ntsig add {view}\naccess add {view} transfer {ORIGIN} --view {view}
settings add dns.also-notify {at}#{view}"
            ),
        );
        command(&node, &format!("tsig show {view}"))
            .split('"')
            .find(|word| word.ends_with('='))
            .expect("a secret")
            .to_owned()
    });
    command(
        &node,
        "view add near 127.0.0.1\nrecord add example.test www TXT near --view near\ndnssec sign example.test",
    );
    let (port, home) = (node.dns.port(), scene.path("knot"));
    let _bind = start_named(
        &scene,
        at[0],
        &format!(
            "key a {{ algorithm hmac-sha256; secret {:?}; }};
zone {ORIGIN} {{ type secondary; primaries {{ 127.0.0.1 port {port} key a; }}; }};",
            secrets[0]
        ),
    );
    write(
        &scene,
        "knot/conf",
        &format!(
            "server:\n  listen: 127.0.0.1@{}\n  rundir: {home}\ndatabase:\n  storage: {home}
key:\n  - id: b\n    algorithm: hmac-sha256\n    secret: {}
remote:\n  - id: node\n    address: 127.0.0.1@{port}\n    key: b
acl:\n  - id: node\n    key: b\n    action: notify
zone:\n  - domain: {ORIGIN}\n    storage: {home}\n    master: node\n    acl: node\n",
            at[1].port(),
            secrets[1],
            home = text(&home)
        ),
    );
    let _knot = StockProgram::start("knotd", &home, &["-c", "conf"], &[]);
    for (edit, texts) in [
        ("record add example.test www TXT 0", "00"),
        ("record add example.test www TXT 1 --view a", "10"),
        ("record add example.test www TXT 2 --view b", "12"),
        ("zone remove example.test --view a", "02"),
        ("record set example.test www TXT 3", "32"),
        ("record add example.test www TXT 4 --view a", "42"),
    ] {
        command(&node, edit);
        at.iter()
            .zip(texts.chars())
            .for_each(|(at, data)| expect(*at, OUTSIDE, "www.example.test TXT", &format!("\"{data}\"")));
    }
}
