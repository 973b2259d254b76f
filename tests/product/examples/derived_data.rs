//! Data that is derived from records, lookups or devices follows its inputs, and a missing result is not an empty one.

use std::fs;
use std::time::Duration;

use super::fixture::*;
use super::list_input::publish;
use crate::world::{Node, PRIMARY, UPSTREAM};

const INSIDE: &str = "10.1.0.9";

fn start() -> (Cluster, Node) {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let node = cluster.nodes[0].clone();
    (cluster, node)
}

/// The addresses of a name in the example zone, or the response code.
fn addresses(node: &Node, client: &str, label: &str) -> String {
    let answer = node.ask(client, &format!("{label}.{ORIGIN}"), "A");
    if answer.rcode == "NOERROR" { answer.data("A").join(" ") } else { answer.rcode }
}

#[test]
fn an_alias_whose_lookup_fails_keeps_its_addresses_or_fails() {
    for is_signed in [false, true] {
        let (_cluster, node) = start();
        node.world.outside().records = vec!["old.provider.example. 1 A 203.0.113.1".to_owned()];
        node.run_all(&format!("view add inside {INSIDE}/32\nrecord add {ORIGIN} in A 10.0.0.1 --view inside"));
        if is_signed {
            node.run_all(&format!("dnssec sign {ORIGIN}"));
        }
        node.run_all(&format!(
            "record add {ORIGIN} app ALIAS old.provider.example.\nrecord add {ORIGIN} none ALIAS none.provider.example."
        ));
        for client in [CLIENT, INSIDE] {
            assert_eq!(["app", "none"].map(|it| addresses(&node, client, it)), ["203.0.113.1", ""]);
        }
        node.run_all(&format!("record remove {ORIGIN} none ALIAS"));
        node.world.outside().dead.insert(UPSTREAM.parse().expect("an address"));
        node.run_all(&format!(
            "record set {ORIGIN} app ALIAS new.provider.example.\nrecord add {ORIGIN} fresh ALIAS new.provider.example.
             record add {ORIGIN} own ALIAS new.provider.example. --view inside"
        ));
        until("the failure", || node.status()["overview"]["problems"].to_string().matches("has failed").count() == 3);
        for client in [CLIENT, INSIDE] {
            assert_eq!(["app", "fresh"].map(|it| addresses(&node, client, it)), ["203.0.113.1", "SERVFAIL"]);
        }
        assert_eq!(addresses(&node, INSIDE, "own"), "SERVFAIL");

        node.world.outside().records = vec!["new.provider.example. 1 A 203.0.113.2".to_owned()];
        node.world.outside().dead.clear();
        until("the new target", || {
            ["app", "fresh", "own"].iter().all(|it| addresses(&node, INSIDE, it) == "203.0.113.2")
        });
        assert_eq!(node.ask(INSIDE, "own.example.test", "AAAA").rcode, "NOERROR");
        node.world.outside().records.clear();
        until("the end of the target", || addresses(&node, CLIENT, "app").is_empty());
    }
}

#[test]
fn an_alias_keeps_only_the_addresses_of_its_own_target_beyond_an_hour() {
    let (_cluster, node) = start();
    node.world.outside().records = vec!["old.provider.example. 1 A 203.0.113.1".to_owned()];
    node.run_all(&format!(
        "record add {ORIGIN} moved ALIAS old.provider.example.\nrecord add {ORIGIN} same ALIAS old.provider.example."
    ));
    node.world.outside().failing_types = ["A", "AAAA"].map(str::to_owned).into();
    let said = node.ctl(&["record", "set", ORIGIN, "moved", "ALIAS", "new.provider.example."]).said();
    assert!(said.contains("its former addresses are served for up to 1h"), "{said}");
    node.world.run_for(Duration::from_mins(50));
    node.kill();
    node.start();
    let both = || ["moved", "same"].map(|it| addresses(&node, CLIENT, it));
    assert_eq!(both(), ["203.0.113.1"; 2]);
    assert_eq!(node.ask(CLIENT, "moved.example.test", "AAAA").rcode, "NOERROR");
    node.world.run_for(Duration::from_secs(700));
    assert_eq!(both(), ["SERVFAIL", "203.0.113.1"]);
}

#[test]
fn an_alias_fails_aaaa_queries_until_a_lookup_of_its_target_has_a_result() {
    let (_cluster, node) = start();
    let records =
        ["old.lb.example. 1 A 203.0.113.1", "old.lb.example. 1 AAAA 2001:db8::1", "new.lb.example. 1 A 203.0.113.2"];
    node.world.outside().records = records.map(str::to_owned).into();
    node.run_all(&format!("record add {ORIGIN} app ALIAS old.lb.example."));
    let fail = |types: &[&str]| node.world.outside().failing_types = types.iter().map(|it| (*it).to_owned()).collect();
    let ipv6 = || node.ask(CLIENT, "app.example.test", "AAAA");
    fail(&["A", "AAAA"]);
    node.run_all(&format!("record set {ORIGIN} app ALIAS new.lb.example."));
    assert_eq!(ipv6().data("AAAA"), ["2001:db8::1"]);

    fail(&["AAAA"]);
    until("the new target", || addresses(&node, CLIENT, "app") == "203.0.113.2");
    assert_eq!(ipv6().rcode, "SERVFAIL");
    until("the notice", || node.status()["overview"]["problems"].to_string().contains("AAAA queries get SERVFAIL"));
    let said = node.ctl(&["record", "add", ORIGIN, "fresh", "ALIAS", "new.lb.example."]).said();
    assert!(said.contains("AAAA queries get SERVFAIL"), "{said}");

    fail(&[]);
    until("the result", || ipv6().rcode == "NOERROR" && ipv6().records.is_empty());
    // A later failure leaves that result.
    fail(&["AAAA"]);
    node.kill();
    node.start();
    node.world.run_for(Duration::from_mins(2));
    assert_eq!(ipv6().rcode, "NOERROR");
}

#[test]
fn an_alias_without_addresses_in_a_secondary_zone_fails_and_its_reverse_names_expire() {
    let (_cluster, node) = start();
    let records = [
        "far.test. 60 SOA ns.test. hm.test. 1 10 10 60 60",
        "far.test. 60 NS ns.test.",
        "bare.far.test. 60 ALIAS www.example.test.",
        "flat.far.test. 60 ALIAS www.example.test.",
        "flat.far.test. 60 A 192.0.2.80",
    ];
    node.world.outside().zones.insert("far.test.".to_owned(), records.map(str::to_owned).into());
    node.run_all(&format!("zone mirror far.test {PRIMARY}"));
    until("the transfer", || node.lookup("flat.far.test", "A") == ["192.0.2.80"]);
    let questions = [("bare", "A"), ("bare", "AAAA"), ("bare", "TXT"), ("flat", "AAAA")];
    let rcodes = questions.map(|(label, rtype)| node.ask(CLIENT, &format!("{label}.far.test"), rtype).rcode);
    assert_eq!(rcodes, ["SERVFAIL", "SERVFAIL", "NOERROR", "NOERROR"]);
    until("the report", || node.run("zone mirror").contains("address queries for bare.far.test. fail"));

    // The synthesized names of its addresses expire with the zone.
    node.run_all("settings set dns.reverse-names true");
    let has_name = || node.lookup("80.2.0.192.in-addr.arpa", "PTR").contains(&"flat.far.test.".to_owned());
    until("the reverse name", has_name);
    node.world.outside().dead.insert(PRIMARY.parse().expect("an address"));
    wait_within(Duration::from_mins(5), "the expiry", || if has_name() { Err(()) } else { Ok(()) });
}

/// The digest of the example in RFC 8976, appendix A.1.
const DIGEST: &str = "c68090d90a7aed716bc459f9340e3d7c1370d4d24b7e2fc3a1ddc0b9a87153b9a9713b3c9ae5cc27777f98b8e730044c";

/// Creates that zone with another serial and digest, and returns a function that queries its ZONEMD record.
fn add_rfc_example<'n>(node: &'n Node, serial: u32, digest: &str) -> impl Fn(&str) -> String + use<'n> {
    let zone = format!(
        "$TTL 3600\n@ 86400 SOA ns1 admin {serial} 1800 900 604800 86400\n@ 86400 NS ns1\n@ 86400 NS ns2\n\
         @ 86400 ZONEMD {serial} 1 1 {digest}\nns1 A 203.0.113.63\nns2 AAAA 2001:db8::63\n"
    );
    node.save_zone("example", &zone);
    until("the zone", || node.serial("example").is_some());
    |client| node.ask(client, "example", "ZONEMD").data("ZONEMD").concat().to_lowercase()
}

#[test]
fn a_right_zone_digest_keeps_its_serial_and_the_first_edit_has_a_new_one() {
    let (_cluster, node) = start();
    let digest = add_rfc_example(&node, 2_018_031_900, DIGEST);
    node.world.run_for(Duration::from_secs(10));
    assert!(digest(CLIENT).starts_with("2018031900 ") && digest(CLIENT).contains(DIGEST), "{}", digest(CLIENT));
    node.run_all("record add example www A 192.0.2.1");
    let edited = digest(CLIENT);
    assert!(edited.starts_with("2018031901 ") && !edited.contains(DIGEST), "{edited}");
    node.world.run_for(Duration::from_secs(10));
    assert_eq!(digest(CLIENT), edited);
}

#[test]
fn each_version_and_each_view_has_its_own_zone_digest() {
    let (_cluster, node) = start();
    let digest = add_rfc_example(&node, 2_018_031_899, &"00".repeat(48));
    until("the version with the right digest", || digest(CLIENT).contains(DIGEST));
    node.kill();
    node.start();
    node.world.run_for(Duration::from_secs(10));
    assert!(digest(CLIENT).starts_with("2018031900 ") && digest(CLIENT).contains(DIGEST), "{}", digest(CLIENT));

    node.run_all(&format!("view add inside {INSIDE}/32\nrecord add example in A 10.0.0.1 --view inside"));
    let serial = node.ask(INSIDE, "example", "SOA").data("SOA")[0].split(' ').nth(2).expect("a serial").to_owned();
    assert!(digest(INSIDE).starts_with(&serial) && !digest(INSIDE).contains(DIGEST), "{}", digest(INSIDE));
}

#[test]
fn a_secondary_or_pre_signed_zone_neither_hides_a_view_nor_lowers_its_serial() {
    let (cluster, node) = start();
    node.run_all(&format!(
        "zone add p0.example --ns ns.public.net.\nview add inside {INSIDE}/32
         record add p0.example www A 10.0.0.80 --view inside"
    ));
    let deploy = |serial: u32| {
        let (path, signed) = (cluster.scene.path("signed"), include_str!("../inputs/p0.example.zone"));
        fs::write(&path, signed.replacen(" 1 3600 ", &format!(" {serial} 3600 "), 1)).expect("it is written");
        node.ctl(&["apply", "p0.example", text(&path), "--force"])
    };
    let refused = deploy(200_000_000);
    assert!(!refused.is_ok() && refused.said().contains("zone remove p0.example.@inside."), "{}", refused.said());
    assert_eq!(node.ask(INSIDE, "www.p0.example", "A").data("A"), ["10.0.0.80"]);
    node.run_all("zone remove p0.example --yes");
    let refused = node.ctl(&["zone", "mirror", "p0.example", PRIMARY]);
    assert!(!refused.is_ok() && refused.said().contains("would no longer be served"), "{}", refused.said());

    node.run_all("zone remove p0.example.@inside. --yes");
    let refused = deploy(50);
    assert!(!refused.is_ok() && refused.said().contains("would fall from 1000000"), "{}", refused.said());
    assert!(deploy(200_000_000).is_ok());
    assert!(node.ask(INSIDE, "p0.example", "SOA").data("SOA")[0].contains(" 200000000 "));
}

#[test]
fn a_device_keeps_the_group_of_its_former_address_after_a_restart() {
    let (_cluster, node) = start();
    let lease = |leases: &[(u8, u8)]| {
        let lines =
            leases.iter().map(|(device, last)| format!("0 00:00:5e:00:53:0{device} 10.0.0.{last} d{device} *\n"));
        node.save("leases", &lines.collect::<String>());
    };
    let is_blocked = |last: u8, name: &str| node.blocks(&format!("10.0.0.{last}"), name, &[]);
    let restart = || {
        node.world.run_for(Duration::from_secs(5));
        node.kill();
        node.start();
    };
    lease(&[(1, 31), (2, 41)]);
    until("the devices", || node.run("device list").contains("10.0.0.41"));
    node.run_all("settings add resolver.allow 10.0.0.0/24");
    node.run_all("group add kids 10.0.0.31\nblock --group kids games.example\nblock --device 10.0.0.41 chat.example");
    lease(&[(1, 32), (2, 42)]);
    let both_apply = || is_blocked(32, "games.example") && is_blocked(42, "chat.example");
    until("the rules at the new addresses", both_apply);
    restart();
    until("the rules after the restart", both_apply);

    lease(&[(1, 32), (3, 31)]);
    until("another device to take the address", || !is_blocked(32, "games.example"));
    lease(&[(1, 32), (3, 33)]);
    restart();
    until("the group of that device", || is_blocked(33, "games.example") && !is_blocked(32, "games.example"));
}

#[test]
fn an_address_has_all_its_synthesized_names() {
    let (_cluster, node) = start();
    let hosts = String::from_iter((0..400).map(|host| format!("site{host} A 198.18.0.7\n")));
    node.told(&["record", "add", ORIGIN, &hosts]);
    node.run_all("settings set dns.reverse-names true");
    until("all names", || node.lookup("7.0.18.198.in-addr.arpa", "PTR").len() == 400);
}

#[test]
fn an_rrset_that_exceeds_a_message_is_refused() {
    let (cluster, node) = start();
    let pool = |hosts: std::ops::Range<u32>| {
        String::from_iter(hosts.map(|host| format!("pool 60 A 10.9.{}.{}\n", host / 256, host % 256)))
    };
    node.told(&["record", "add", ORIGIN, &pool(0..4000)]);
    let path = cluster.scene.path("large.zone");
    fs::write(&path, format!("$TTL 60\n@ SOA ns.test. hm 1 2 3 4 5\n@ NS ns.test.\n{}", pool(0..5000)))
        .expect("it is written");
    let commands: [&[&str]; 3] = [
        &["record", "add", ORIGIN, &pool(4000..5000)],
        &["apply", ORIGIN, text(&path), "--force"],
        &["apply", "new.test", text(&path)],
    ];
    for command in commands {
        let refused = node.ctl(command);
        assert!(!refused.is_ok() && refused.said().contains("a DNS message has at most"), "{:.300}", refused.said());
    }
    assert_eq!(node.lookup("pool.example.test", "A").len(), 4000);
    node.told(&["record", "set", ORIGIN, &pool(1000..5000)]);
    let names = String::from_iter(
        (0..1500).map(|it| format!("list 60 PTR h{it}.a-long-domain-that-a-message-compresses.test.\n")),
    );
    node.told(&["record", "add", ORIGIN, &names]);
}

#[test]
fn a_refresh_accepts_a_shrunk_list_only_after_its_refusal() {
    for killed in [None, Some(0), Some(1)] {
        let cluster = Cluster::start_each(2, |_| forwarding());
        let serve = |count| {
            let rules = String::from_iter((0..count).map(|it| format!("n{it}.example\n")));
            publish(&cluster.nodes[0], "http://l.test/ads", &rules);
        };
        let node = &cluster.nodes[killed.map_or(0, |killed| 1 - killed)];
        serve(1000);
        node.run("blocklist add ads http://l.test/ads");
        until("the list", || node.get("/v1/blocklists")[0]["read_ms"].is_u64());
        cluster.await_equal();
        killed.inspect(|killed| cluster.nodes[*killed].kill());
        serve(2);
        node.ctl(&["blocklist", "refresh", "ads"]);
        until("the refusal", || node.run("blocklist list").contains("`grapevine blocklist refresh ads` accepts it"));
        assert!(node.blocks(CLIENT, "n999.example", &[]));
        node.run("blocklist refresh ads");
        until("the shorter list", || !node.blocks(CLIENT, "n999.example", &[]));
    }
}
