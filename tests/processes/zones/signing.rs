//! Zones that the cluster signs, under the eyes of programs that validate.

use std::collections::BTreeSet;
use std::fs;

use crate::support::client::dig;
use crate::support::cluster::{Cluster, await_level};
use crate::support::harness::{Node, ORIGIN, Scene, free_address, run, said, text, until, wait_for};
use crate::support::stock::StockProgram;
use crate::zones::signed::{Resolver, Signer, all_serve, cluster};

/// Records for each kind of answer.
pub(super) const RECORDS: [&str; 10] = [
    "www 300 A 192.0.2.80",
    "alias 300 CNAME www",
    "*.wild 300 TXT any",
    "a.b.c 300 TXT deep",
    "sub 300 NS ns.sub",
    "ns.sub 300 A 192.0.2.9",
    "old 300 DNAME wild",
    "b\\\\.d 300 TXT dot",
    "Upper 300 A 192.0.2.81",
    "svc 300 SVCB 1 Svc.Example.Test. alpn=h2",
];

/// The names that are asked, each for a type, and what `delv` says after it has validated the answer.
const ANSWERS: [(&str, &str, &str); 13] = [
    ("", "SOA", "fully validated"),
    ("www.", "A", "fully validated"),
    ("www.", "MX", "negative response, fully validated"),
    ("missing.", "A", "negative response, fully validated"),
    ("alias.", "A", "fully validated"),
    ("x.wild.", "TXT", "fully validated"),
    ("x.wild.", "A", "negative response, fully validated"),
    ("wild.", "A", "negative response, fully validated"),
    ("b.c.", "A", "negative response, fully validated"),
    ("sub.", "DS", "negative response, fully validated"),
    ("x.old.", "TXT", "fully validated"),
    ("upper.", "A", "fully validated"),
    ("svc.", "SVCB", "fully validated"),
];

#[test]
fn a_zone_whose_name_is_too_long_for_hashes_is_signed_with_nsec() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    node.start();
    // 223 bytes: a hash takes 33 more.
    let zone = format!("{0}.{0}.{0}.{1}.", "a".repeat(63), "b".repeat(29));
    node.told(&["zone", "add", &zone, "--ns", "ns.test"]);
    let refused = node.ctl(&["dnssec", "sign", &zone, "--denial", "nsec3"]);
    assert!(refused.status.code() == Some(4) && said(&refused).contains("--denial nsec"), "{refused:?}");
    assert!(node.told(&["dnssec", "list"]).contains("signs no zone"), "nothing is stored");
    node.told(&["dnssec", "sign", &zone]);
    let refused = node.ctl(&["dnssec", "sign", &zone, "--denial", "nsec3"]);
    assert!(refused.status.code() == Some(4) && said(&refused).contains("too long"), "{refused:?}");
    node.terminate();
    node.start();
    until("the signed zone", || dig(node.dns, &[&zone, "SOA", "+dnssec"]).contains("RRSIG"));
}

/// Checks that each node gives valid answers of all kinds, and that all have the same signed zone. Returns its records.
pub(super) fn await_valid(nodes: &[&Node], scene: &Scene) -> BTreeSet<String> {
    let anchors = scene.path("anchors");
    let keys = dig(nodes[0].dns, &[ORIGIN, "DNSKEY", "+short"]);
    let words: Vec<&str> = keys.lines().find(|key| key.starts_with("257 ")).expect("a key").split(' ').collect();
    let anchor = format!(
        "trust-anchors {{ {ORIGIN} static-key {} {} {} \"{}\"; }};\n",
        words[0],
        words[1],
        words[2],
        words[3..].concat()
    );
    fs::write(&anchors, anchor).expect("the directory is ours");
    for node in nodes {
        for (name, rtype, expected) in ANSWERS {
            let (address, port) = (format!("@{}", node.dns.ip()), node.dns.port().to_string());
            let (name, root) = (format!("{name}{ORIGIN}"), format!("+root={ORIGIN}"));
            let answer = run("delv", &[&address, "-p", &port, "-a", text(&anchors), &root, &name, rtype]);
            assert!(said(&answer).contains(&format!("; {expected}")), "{name} {rtype}: {}", said(&answer));
        }
    }
    let transfer = |node: &&Node| {
        let zone = dig(node.dns, &[ORIGIN, "AXFR", "+noall", "+answer", "+onesoa"]);
        zone.lines().map(str::to_owned).collect::<BTreeSet<String>>()
    };
    // A step of the keys can come between two transfers.
    let records = wait_for("the same records and signatures on all nodes", || {
        let mut transferred: BTreeSet<BTreeSet<String>> = nodes.iter().map(transfer).collect();
        let records = transferred.pop_first().expect("one zone");
        if transferred.is_empty() { Ok(records) } else { Err("they differ") }
    });
    let file = scene.path("transferred");
    fs::write(&file, records.iter().map(|line| format!("{line}\n")).collect::<String>())
        .expect("the directory is ours");
    for (program, arguments) in
        [("kzonecheck", &["-o", ORIGIN][..]), ("ldns-verify-zone", &[]), ("dnssec-verify", &["-q", "-z", "-o", ORIGIN])]
    {
        let checked = run(program, &[arguments, &[text(&file)]].concat());
        assert!(checked.status.success(), "{program}: {}", said(&checked));
    }
    records
}

#[test]
fn every_node_signs_alike_and_every_answer_is_valid() {
    let scene = Scene::new();
    let mut cluster = Cluster::start(3);
    for record in RECORDS {
        cluster.nodes[0].told(&["record", "add", ORIGIN, record, "--wait", "all"]);
    }
    let told = cluster.nodes[1].told(&["dnssec", "sign", ORIGIN]);
    assert!(told.contains(&format!("{ORIGIN}. IN DS ")), "{told}");
    let nodes = |cluster: &Cluster| -> BTreeSet<String> { await_valid(&cluster.running().collect::<Vec<_>>(), &scene) };
    let first = nodes(&cluster);

    cluster.nodes[2].told(&["record", "add", ORIGIN, "new 300 A 192.0.2.82", "--wait", "all"]);
    cluster.nodes[0].told(&["record", "remove", ORIGIN, "alias", "--wait", "all"]);
    cluster.nodes[1].told(&["record", "add", ORIGIN, "alias 300 CNAME new", "--wait", "all"]);
    let second = nodes(&cluster);
    let signed = |records: &BTreeSet<String>| -> BTreeSet<String> {
        records.iter().filter(|record| record.contains("RRSIG\tA ")).cloned().collect()
    };
    assert!(signed(&first).is_subset(&signed(&second)), "only what changed is signed anew");

    let shown = cluster.nodes[0].told(&["zone", "show", ORIGIN, "--signed"]);
    assert_eq!(shown.lines().count(), second.len(), "it has all records and signatures");

    // The zone as people edit it has no signatures, and a restarted node has the keys.
    assert!(!cluster.nodes[0].told(&["zone", "show", ORIGIN]).contains("RRSIG"));
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    assert_eq!(nodes(&cluster), second);
    let status = cluster.nodes[0].told(&["dnssec", "list"]);
    assert!(status.contains("is signed. The next signatures are"), "{status}");

    cluster.nodes[1].told(&["dnssec", "sign", ORIGIN, "--denial", "nsec3"]);
    let has = |records: &BTreeSet<String>, rtype: &str| {
        records.iter().any(|record| record.split_whitespace().nth(3) == Some(rtype))
    };
    let hashed = nodes(&cluster);
    assert!(has(&second, "NSEC") && has(&hashed, "NSEC3") && !has(&hashed, "NSEC"));
    cluster.nodes[2].told(&["record", "add", ORIGIN, "x.y.z 300 A 192.0.2.83", "--wait", "all"]);
    cluster.nodes[0].told(&["record", "remove", ORIGIN, "a.b.c", "--wait", "all"]);
    cluster.nodes[0].told(&["record", "add", ORIGIN, "a.b.c 300 TXT again", "--wait", "all"]);
    nodes(&cluster);

    let own = said(&cluster.nodes[0].ctl(&["record", "add", ORIGIN, "@ 60 CDS 0 0 0 00"]));
    assert!(own.contains("makes such records itself"), "{own}");
    cluster.nodes[0].told(&["record", "remove", ORIGIN, "@", "CDS", "--wait", "all"]);
    let ending = cluster.nodes[2].told(&["dnssec", "unsign", ORIGIN, "--yes"]);
    assert!(ending.contains("--now"), "nobody can tell whether the parent zone has a DS record: {ending}");
    nodes(&cluster);
    cluster.nodes[2].told(&["dnssec", "unsign", ORIGIN, "--now", "--yes"]);
    let left = |node: &Node| dig(node.dns, &[ORIGIN, "AXFR", "+noall", "+answer"]);
    until("the signatures to leave", || cluster.nodes.iter().all(|node| !left(node).contains("RRSIG")));
    assert!(!left(&cluster.nodes[0]).contains("NSEC"));
    assert!(cluster.nodes[0].told(&["dnssec", "list"]).contains("signs no zone"));
}

#[test]
fn a_zone_can_have_two_keys_of_another_algorithm() {
    let scene = Scene::new();
    let cluster = Cluster::start(2);
    for record in RECORDS {
        cluster.nodes[0].told(&["record", "add", ORIGIN, record, "--wait", "all"]);
    }
    cluster.nodes[0].told(&["dnssec", "sign", ORIGIN, "--algorithm", "ed25519", "--zone-key"]);
    let valid = || await_valid(&cluster.running().collect::<Vec<_>>(), &scene);
    let count = |records: &BTreeSet<String>, what: &str| records.iter().filter(|record| record.contains(what)).count();
    let first = valid();
    assert_eq!((count(&first, "\tDNSKEY\t"), count(&first, "\tRRSIG\tSOA 15 ")), (2, 1));
    cluster.nodes[1].told(&["dnssec", "roll", ORIGIN, "--zone-key"]);
    let second = valid();
    assert_eq!((count(&second, "\tDNSKEY\t"), count(&second, "\tRRSIG\tSOA 15 ")), (3, 2));
    let told = cluster.nodes[0].told(&["dnssec", "roll", ORIGIN, "--every", "90d"]);
    assert!(told.contains("Its key is rolled every 90 days"), "{told}");
}

#[test]
fn signatures_stay_until_the_parent_zone_has_forgotten_the_key() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    let plain = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    node.save("test", "$TTL 60\n@ SOA ns1 host 1 2 3 4 60\n NS ns1\nns1 A 127.0.0.1\nexample NS ns1\n");
    until("the parent zone", || dig(cluster.nodes[1].dns, &["+short", "test", "NS"]).contains("ns1.test"));
    let told = cluster.nodes[1].told(&["dnssec", "sign", ORIGIN]);
    let (_, ds) = told.rsplit_once(" IN ").expect("a record");
    assert!(plain(told.clone()).contains("The parent zone has no DS record"), "{told}");
    node.told(&["record", "add", "test", &format!("example {}", ds.trim()), "--wait", "all"]);
    // The zone's TTL is an hour, and its secondaries look every two hours.
    let early = plain(node.told(&["dnssec", "list"]));
    assert!(early.contains("The parent zone has a DS record already"), "{early}");

    let ending = plain(node.told(&["dnssec", "unsign", ORIGIN, "--yes"]));
    assert!(ending.contains("Remove the DS records from the parent zone"), "{ending}");
    let records = |rtype: &str| dig(cluster.nodes[1].dns, &["+short", ORIGIN, rtype]);
    until("the other node to sign", || records("CDS").trim() == "0 0 0 00");
    assert_eq!(records("DNSKEY").lines().count(), 1);
    assert!(said(&node.ctl(&["dnssec", "roll", ORIGIN])).contains("`grapevine dnssec sign"));
    let stays = plain(node.told(&["dnssec", "sign", ORIGIN]));
    assert!(stays.contains("The parent zone has the key's"), "{stays}");
    until("the other node to sign", || records("CDS").contains(" 13 2 "));

    // The zone of the cluster that is closest above is not always the parent.
    node.told(&["record", "add", "test", "sub NS elsewhere.example.", "--wait", "all"]);
    node.save("a.sub.test", "$TTL 60\n@ SOA ns1.test. host 1 2 3 4 60\n NS ns1.test.\n");
    until("the zone below", || dig(cluster.nodes[1].dns, &["+short", "a.sub.test", "NS"]).contains("ns1.test"));
    let below = plain(node.told(&["dnssec", "sign", "a.sub.test"]));
    assert!(below.contains("cannot find out which DS records"), "{below}");

    node.told(&["record", "remove", "test", "example", "DS", "--wait", "all"]);
    let refused = plain(said(&node.ctl(&["dnssec", "unsign", ORIGIN])));
    assert!(refused.contains("caches can have one until 20"), "{refused}");
    let ending = plain(node.told(&["dnssec", "unsign", ORIGIN, "--yes"]));
    assert!(ending.contains("The signatures are removed on 20") && !records("DNSKEY").is_empty(), "{ending}");
}

#[test]
fn a_zone_stays_signed_when_its_serial_begins_anew() {
    let cluster = Cluster::start(2);
    cluster.nodes[0].told(&["dnssec", "sign", ORIGIN]);
    let keys = |node: &Node| dig(node.dns, &[ORIGIN, "DNSKEY", "+short"]);
    let serial =
        |node: &Node| dig(node.dns, &[ORIGIN, "SOA", "+short"]).split(' ').nth(2).and_then(|word| word.parse().ok());
    let key = keys(&cluster.nodes[0]);
    assert!(key.starts_with("257 "), "{key}");
    // Secondaries follow such steps (RFC 1982).
    let first: u32 = serial(&cluster.nodes[0]).expect("a serial");
    for (old, new) in [(first, first.wrapping_add((1 << 31) - 1)), (first.wrapping_add((1 << 31) - 1), 1)] {
        until("the file to have the serial", || cluster.nodes[0].read_file(ORIGIN).contains(&old.to_string()));
        let saved = cluster.nodes[0].read_file(ORIGIN).replace(&old.to_string(), &new.to_string());
        cluster.nodes[0].save(ORIGIN, &saved);
        // The next save must be based on the new version.
        until("the node to rewrite the file", || cluster.nodes[0].read_file(ORIGIN) != saved);
        until("the new serial", || cluster.nodes.iter().all(|node| serial(node) == Some(new)));
        assert!(cluster.nodes.iter().all(|node| keys(node) == key), "serial {new}");
    }
    assert!(cluster.nodes[1].told(&["dnssec", "list"]).contains("is signed"));
}

#[test]
fn a_zone_with_two_rsa_keys_moves_here_and_changes_its_algorithm() {
    let scene = Scene::new();
    let signer = Signer::with_two_keys(&scene, &["-a", "RSASHA256", "-b", "2048"]);
    let nodes = cluster(&scene, 2, &signer.sign(11));
    all_serve(&nodes, 11);
    let files = signer.files();
    let only_one = nodes[0].ctl(&["dnssec", "sign", ORIGIN, "--key", &files[0]]);
    assert!(said(&only_one).contains("give their files, too"), "{}", said(&only_one));
    signer.resolver(&nodes).always_validates(|| {
        // One of them by accident twice.
        nodes[1].told(&["dnssec", "sign", ORIGIN, "--key", &files[0], "--key", &files[1], "--key", &files[1]]);
        nodes[0].told(&["record", "add", ORIGIN, "new 60 A 192.0.2.7", "--wait", "all"]);
        nodes[0].told(&["dnssec", "roll", ORIGIN, "--algorithm", "ecdsa"]);
        nodes[1].told(&["record", "add", ORIGIN, "last 60 A 192.0.2.8", "--wait", "all"]);
    });
    assert_eq!(dig(nodes[0].dns, &[ORIGIN, "DNSKEY", "+short"]).lines().count(), 4);
}

/// A small zone that another server signs.
const FOREIGN: &str = "$TTL 60\n@ IN SOA ns1 hostmaster 11 7200 900 86400 60\n@ IN NS ns1\nns1 IN A 127.0.0.1\n\
                       www IN A 192.0.2.11\n";

/// Lets a cluster follow a running server, and then sign the zone with the server's key.
fn moves_here_from(scene: &Scene, server: std::net::SocketAddr, key: impl FnOnce() -> String) {
    let is_signed = |at| dig(at, &[ORIGIN, "DNSKEY", "+short"]).contains("257 3 13");
    until("the signed zone", || is_signed(server));
    let anchor = dig(server, &[ORIGIN, "DNSKEY", "+noall", "+answer"]);
    let mut first = scene.node("n1");
    first.start();
    let mut second = scene.node("n2").joining(&first);
    second.start();
    let nodes = [first, second];
    nodes[0].told(&["zone", "mirror", ORIGIN, &server.to_string()]);
    until("the copy of the zone", || nodes.iter().all(|node| is_signed(node.dns)));
    Resolver::start(&scene.path(""), &anchor, &nodes).always_validates(|| {
        let file = scene.path("exported");
        fs::write(&file, key()).expect("the directory is ours");
        nodes[1].told(&["dnssec", "sign", ORIGIN, "--key", text(&file)]);
        nodes[0].told(&["record", "add", ORIGIN, "new 60 A 192.0.2.7", "--wait", "all"]);
    });
    assert!(dig(nodes[0].dns, &[&format!("new.{ORIGIN}"), "+dnssec"]).contains("RRSIG"));
}

#[test]
fn a_signed_zone_moves_here_from_a_running_powerdns() {
    let (scene, at) = (Scene::new(), free_address());
    let home = text(&scene.path("")).to_owned();
    fs::write(scene.path("zone"), FOREIGN).expect("the directory is ours");
    let zone = format!("zone \"{ORIGIN}\" {{ type master; file \"{home}/zone\"; }};\n");
    fs::write(scene.path("named.conf"), zone).expect("the directory is ours");
    let config = format!(
        "launch=bind\nbind-config={home}/named.conf\nbind-dnssec-db={home}/dnssec.db\nlocal-address=127.0.0.1\n\
         local-port={}\nsocket-dir={home}\nallow-axfr-ips=127.0.0.1\n",
        at.port()
    );
    fs::write(scene.path("pdns.conf"), config).expect("the directory is ours");
    let place = format!("--config-dir={home}");
    let pdnsutil = |arguments: &[&str]| {
        let output = run("pdnsutil", &[&[&place[..]], arguments].concat());
        assert!(output.status.success(), "{}", said(&output));
        String::from_utf8(output.stdout).expect("text")
    };
    pdnsutil(&["create-bind-db", &format!("{home}/dnssec.db")]);
    pdnsutil(&["secure-zone", ORIGIN]);
    let _server = StockProgram::start("pdns_server", &scene.path(""), &[&place, "--daemon=no"], &[]);
    moves_here_from(&scene, at, || pdnsutil(&["export-zone-key", ORIGIN, "1"]));
}

#[test]
fn a_signed_zone_moves_here_from_a_running_knot() {
    let (scene, at) = (Scene::new(), free_address());
    let home = text(&scene.path("")).to_owned();
    fs::write(scene.path("zone"), FOREIGN).expect("the directory is ours");
    let config = format!(
        "server:\n  rundir: \"{home}\"\n  listen: 127.0.0.1@{}\ndatabase:\n  storage: \"{home}\"\nacl:\n  - id: all\n\
         \x20   address: 127.0.0.1\n    action: transfer\npolicy:\n  - id: one\n    single-type-signing: on\nzone:\n\
         \x20 - domain: {ORIGIN}\n    storage: \"{home}\"\n    file: zone\n    zonefile-sync: -1\n    serial-policy: increment\n\
         \x20   dnssec-signing: on\n    dnssec-policy: one\n    acl: all\n",
        at.port()
    );
    fs::write(scene.path("knot.conf"), config).expect("the directory is ours");
    let _server = StockProgram::start("knotd", &scene.path(""), &["-c", "knot.conf"], &[]);
    moves_here_from(&scene, at, || {
        let mut keys = fs::read_dir(scene.path("keys/keys")).expect("Knot has keys");
        fs::read_to_string(keys.next().expect("one").expect("it can be read").path()).expect("text")
    });
}

#[test]
fn a_zone_that_is_signed_elsewhere_moves_here_and_changes_its_key_without_an_invalid_answer() {
    let scene = Scene::new();
    let signer = Signer::new(&scene);
    let nodes = cluster(&scene, 3, &signer.sign(11));
    all_serve(&nodes, 11);
    let refused = nodes[0].ctl(&["dnssec", "sign", ORIGIN]);
    assert!(!refused.status.success() && said(&refused).contains("--key"), "{}", said(&refused));
    signer.resolver(&nodes).always_validates(|| {
        let key = scene.path("keys").join(format!("{}.private", signer.key));
        let told = nodes[1].told(&["dnssec", "sign", ORIGIN, "--key", text(&key)]);
        let tag = signer.key.rsplit('+').next().expect("a tag").trim_start_matches('0');
        assert!(told.contains(&format!("IN DS {tag} 13 2 ")), "{told}");
        for number in 1..=6 {
            let record = format!("new{number} 60 A 192.0.2.{number}");
            nodes[number % 3].told(&["record", "add", ORIGIN, &record, "--wait", "all"]);
        }
        nodes[2].told(&["dnssec", "roll", ORIGIN]);
        let keys = dig(nodes[0].dns, &[ORIGIN, "DNSKEY", "+short"]);
        assert_eq!(keys.lines().count(), 2, "{keys}");
        let again = nodes[0].ctl(&["dnssec", "roll", ORIGIN]);
        assert!(said(&again).contains("is in a key rollover"), "{}", said(&again));
        nodes[0].told(&["record", "add", ORIGIN, "last 60 A 192.0.2.7", "--wait", "all"]);
    });
}

#[test]
fn answers_of_two_providers_are_valid_with_the_keys_that_either_serves() {
    let scene = Scene::new();
    let mut ours = scene.node("ours");
    // Caches and secondaries forget it within three seconds.
    ours.save(ORIGIN, &FOREIGN.replace("$TTL 60", "$TTL 2").replace("7200 900 86400 60", "1 1 86400 2"));
    ours.start();
    ours.told(&["dnssec", "sign", ORIGIN]);
    let keys = |node: &Node| -> BTreeSet<String> {
        dig(node.dns, &[ORIGIN, "DNSKEY", "+short"]).lines().map(|key| key.replace(' ', "")).collect()
    };
    let our_key = dig(ours.dns, &[ORIGIN, "DNSKEY", "+noall", "+answer"]);

    let signer = Signer::new(&scene);
    let public = fs::read_to_string(scene.path("keys").join(format!("{}.key", signer.key))).expect("it was made");
    let their_key = public.lines().last().expect("a record").to_owned();
    let (_, rdata) = their_key.split_once("DNSKEY ").expect("a record");
    let added = said(&ours.ctl(&["record", "add", ORIGIN, &format!("@ 2 DNSKEY {}", rdata.trim())]));
    assert!(!added.contains("warning"), "{added}");
    let other = cluster(&scene, 1, &signer.sign_with(11, &our_key)).remove(0);
    until("both to serve both keys", || keys(&ours).len() == 2 && keys(&ours) == keys(&other));
    assert!(ours.told(&["dnssec", "list"]).contains("of another provider"));

    let nodes = [ours, other];
    Resolver::start(&scene.path("keys"), &format!("{our_key}{their_key}\n"), &nodes).always_validates(|| {
        for number in 1..=6 {
            nodes[0].told(&["record", "add", ORIGIN, &format!("new{number} 2 A 192.0.2.{number}")]);
        }
    });
    until("the parent zone to be offered both", || dig(nodes[0].dns, &[ORIGIN, "CDS", "+short"]).lines().count() == 2);
}

#[test]
fn undo_reverts_a_dnssec_command_unless_the_parent_zone_or_caches_forbid_it() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let records = |rtype: &str| dig(node.dns, &["+short", ORIGIN, rtype]);
    node.save("test", "$TTL 60\n@ SOA ns1 host 1 2 3 4 60\n NS ns1\nns1 A 127.0.0.1\nexample NS ns1\n");
    until("the parent zone", || dig(node.dns, &["+short", "test", "NS"]).contains("ns1.test"));
    node.told(&["dnssec", "sign", ORIGIN]);
    node.told(&["undo"]);
    until("the signatures to go", || records("DNSKEY").is_empty());

    let told = node.told(&["dnssec", "sign", ORIGIN]);
    let changes: serde_json::Value = serde_json::from_str(&node.told(&["change", "list", "--json"])).expect("JSON");
    let signing =
        changes.as_array().and_then(|all| all.iter().find(|change| change["who"] != "")).expect("it is listed");
    let (_, ds) = told.rsplit_once(" IN ").expect("a record");
    node.told(&["record", "add", "test", &format!("example {}", ds.trim())]);
    let refused = node.ctl(&["undo", &signing["number"].to_string()]);
    assert!(!refused.status.success() && !records("DNSKEY").is_empty(), "{}", said(&refused));

    node.told(&["dnssec", "unsign", ORIGIN, "--yes"]);
    until("the request to delete the DS record", || records("CDS").trim() == "0 0 0 00");
    node.told(&["undo"]);
    until("the key to stay", || records("CDS").trim() != "0 0 0 00" && !records("DNSKEY").is_empty());
}

#[test]
fn of_simultaneous_commands_none_is_lost_silently() {
    let cluster = Cluster::start(3);
    let node = &cluster.nodes[0];
    await_level(&cluster.nodes);
    for number in 0..18 {
        let zone = &*format!("z{number}.example");
        node.told(&["zone", "add", zone]);
        node.told(&["dnssec", "sign", zone]);
        let commands: [&[&str]; 3] = [
            &["dnssec", "roll", zone],
            &["dnssec", "sign", zone, "--denial", "nsec3"],
            &["dnssec", "roll", zone, "--every", "90d"],
        ];
        // The commands run on one node, or each on another.
        let target = |index: usize| &cluster.nodes[index * number % 3];
        let outputs = std::thread::scope(|scope| {
            let started = [0, 1, 2].map(|index| scope.spawn(move || target(index).ctl(commands[index])));
            started.map(|command| command.join().expect("the command ends"))
        });
        cluster.await_equal();
        let count = |rtype| dig(node.dns, &["+short", zone, rtype]).lines().count();
        let is_scheduled = node.told(&["dnssec", "show", zone]).contains("rolled every 90 days");
        for (output, has_effect) in outputs.iter().zip([count("DNSKEY") == 2, count("NSEC3PARAM") == 1, is_scheduled]) {
            assert_eq!(output.status.success(), has_effect, "{zone}: {}", said(output));
            assert!(has_effect || said(output).contains("repeat the command"), "{}", said(output));
        }
    }
}

#[test]
fn a_simultaneous_takeover_does_not_revert_the_denial_of_existence() {
    for other in [0, 0, 0, 1, 1, 1] {
        let scene = Scene::new();
        // It signs with NSEC3.
        let signer = Signer::new(&scene);
        let nodes = cluster(&scene, 2, &signer.sign(11));
        all_serve(&nodes, 11);
        await_level(&nodes);
        let key = scene.path("keys").join(format!("{}.private", signer.key));
        let command = ["dnssec", "sign", ORIGIN, "--key", text(&key)];
        let output = std::thread::scope(|scope| {
            let output = scope.spawn(|| nodes[0].ctl(&[&command[..], &["--denial", "nsec"]].concat()));
            scope.spawn(|| nodes[other].ctl(&command));
            output.join().expect("the command ends")
        });
        let is_refused = ["has keys already", "repeat the command"].iter().any(|text| said(&output).contains(text));
        assert!(output.status.success() || is_refused, "{}", said(&output));
        nodes[other].told(&["record", "add", ORIGIN, "new 60 A 192.0.2.7", "--wait", "all"]);
        let has_nsec = |node: &Node| dig(node.dns, &["+short", ORIGIN, "NSEC3PARAM"]).is_empty();
        until("the denial of existence", || nodes.iter().all(|node| has_nsec(node) == output.status.success()));
    }
}
