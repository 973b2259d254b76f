//! Upstreams by host name, fallback upstreams, and the query log's account of changed answers.

use std::io::Write;
use std::net::TcpStream;

use hickory_server::proto::op::{Message, MessageType, OpCode, Query};
use hickory_server::proto::rr::{Name, RecordType};

use super::encrypted::{SERVER, certify, encrypted};
use crate::support::client::{dig, read_message};
use crate::support::harness::*;
use crate::support::upstream::{Outcome, Upstream, assert_outcomes};
use crate::zones::views::clients::command;

#[test]
fn an_encrypted_upstream_is_found_by_its_host_name() {
    let scene = Scene::new();
    certify(&scene);
    let upstream = scene.node("upstream").flag("--cluster", "upstream");
    upstream.save("corp.example", &outside_zone());
    let ((_upstream, tls, https), (node, ..)) = (encrypted(&scene, upstream), encrypted(&scene, scene.node("one")));
    let bootstrap = Upstream::with_address("127.0.0.1");
    command(&node, &format!("settings set resolver.bootstrap {}", bootstrap.address));
    for upstream in [format!("tls://{SERVER}:{}", tls.port()), format!("https://{SERVER}:{}/dns-query", https.port())] {
        command(&node, &format!("settings set resolver.upstreams {upstream}"));
        assert_outcomes(node.dns, &[("www.corp.example", "192.0.2.80")]);
        assert!(command(&node, "upstream list").contains(&upstream));
    }
    assert!(bootstrap.has_seen(SERVER) && !bootstrap.has_seen("www.corp.example"));
    let address = bootstrap.address;
    drop(bootstrap);
    command(&node, "settings set resolver.min-ttl 30");
    assert_outcomes(node.dns, &[("www.corp.example", "192.0.2.80")]);
    let bootstrap = Upstream::with_address("127.0.0.1");
    command(&node, &format!("settings set resolver.bootstrap {address} {}", bootstrap.address));
    command(&node, &format!("settings add resolver.routes corp.example=tls://other.example:{}", tls.port()));
    assert!(dig(node.dns, &["+rec", "www.corp.example"]).contains("certificate is for another name"));

    let designation = dig(node.dns, &["+rec", "+noall", "+answer", "+additional", "_dns.resolver.arpa", "SVCB"]);
    assert!(designation.contains("ipv4hint=127.0.0.1") && designation.contains("A\t127.0.0.1"), "{designation}");
}

#[test]
fn a_cache_miss_delays_no_other_query_on_its_connection() {
    let upstream = Upstream::start(|name, _| if name == "mute.example" { "silent" } else { "A 192.0.2.1" }.to_owned());
    let scene = Scene::new();
    let node = scene.serving_node("one");
    command(&node, &format!("settings set resolver.upstreams {}", upstream.address));
    let framed = |(id, name): (u16, &str)| {
        let mut query = Message::new(id, MessageType::Query, OpCode::Query);
        query.metadata.recursion_desired = true;
        query.add_query(Query::query(Name::from_ascii(name).expect("a name"), RecordType::A));
        let query = query.to_vec().expect("a query");
        [&(query.len() as u16).to_be_bytes()[..], &query].concat()
    };
    // More misses than the node resolves at a time for one connection.
    let misses = Vec::from_iter((0..250).map(|number| format!("h{number}.example.")));
    let names = ["mute.example.", "www.example.test."].into_iter().chain(misses.iter().map(String::as_str));
    let mut stream = TcpStream::connect(node.dns).expect("a connection");
    stream.write_all(&Vec::from_iter((0..).zip(names).flat_map(framed))).expect("it is open");
    stream.shutdown(std::net::Shutdown::Write).expect("it is open");
    let responses = std::iter::from_fn(|| read_message(&mut stream).ok());
    let mut ids = Vec::from_iter(responses.map(|response| u16::from_be_bytes([response[0], response[1]])));
    assert_eq!((ids.first(), ids.last()), (Some(&1), Some(&0)), "{ids:?}");
    ids.sort_unstable();
    assert_eq!(ids, Vec::from_iter(0..252));
}

#[test]
fn the_ds_query_of_a_zone_in_a_local_only_domain_is_not_forwarded() {
    let upstream = Upstream::start(|_, _| "NXDOMAIN".to_owned());
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let zone = "zone add corp.lan --ns ns.example.test";
    command(&node, &format!("settings set resolver.upstreams {}\n{zone}\nlocal domain add lan", upstream.address));
    assert_outcomes(node.dns, &[("corp.lan DS", "NODATA"), ("example.test DS", "NXDOMAIN")]);
    assert!(!upstream.has_seen("corp.lan"));
}

#[test]
fn fallback_upstreams_see_only_the_queries_without_a_response() {
    let main = Upstream::start(|name, _| {
        match name {
            "mute.example" => "silent",
            "bogus.example" => "SERVFAIL",
            _ => "A 192.0.2.1",
        }
        .to_owned()
    });
    let (scene, fallback) = (Scene::new(), Upstream::with_address("192.0.2.2"));
    let node = scene.serving_node("one");
    command(
        &node,
        &format!(
            "settings set resolver.upstreams {}\nsettings set resolver.fallback {}",
            main.address, fallback.address
        ),
    );
    assert_outcomes(
        node.dns,
        &[
            ("a.example", "192.0.2.1"),
            ("bogus.example", "SERVFAIL"),
            ("mute.example", "192.0.2.2"),
            ("b.example", "192.0.2.1"),
        ],
    );
    assert!(!["a.example", "bogus.example", "b.example"].iter().any(|name| fallback.has_seen(name)));
    let itself = format!("localhost:{}", node.dns.port());
    for dead in [free_address().to_string(), itself] {
        assert!(
            said(&node.ctl(&["settings", "set", "resolver.upstreams", &dead, "--yes"])).contains("used by 0 of 1"),
            "{dead}"
        );
    }
    assert_outcomes(node.dns, &[("d.example", "192.0.2.1")]);
    command(&node, &format!("settings set resolver.upstreams {}", main.address));
    drop(main);
    assert_outcomes(node.dns, &[("c.example", "192.0.2.2")]);
    until("the warning", || said(&node.ctl(&["status"])).contains("it uses resolver.fallback"));
}

#[test]
fn the_query_log_keeps_the_cause_of_each_changed_answer_and_omits_what_is_ignored() {
    let (scene, upstream) = (Scene::new(), Upstream::with_address("10.0.0.9"));
    let node = scene.serving_node("one");
    command(
        &node,
        &format!(
            "settings set resolver.upstreams {}\nsettings set queries.keep 1d\ndevice set 127.0.0.8 monitor",
            upstream.address
        ),
    );
    command(
        &node,
        "settings set queries.ignore-clients monitor ::ffff:127.0.0.9\n\
         settings set queries.ignore-names *.quiet.example time*.example",
    );
    for (change, question, cause) in [
        ("settings set resolver.no-rebinding true", "a.example", "resolver.private-domains a.example"),
        ("settings set resolver.no-ipv6 true", "b.example AAAA", "resolver.no-ipv6"),
        ("settings set resolver.dns64 fd00::/96", "c.example AAAA", "resolver.dns64"),
        ("settings set resolver.domain-needed true", "printer", "resolver.domain-needed"),
        ("local add d.example A 192.0.2.1", "d.example", "local name"),
        ("local add g.example A 192.0.2.1\nsettings set resolver.dns64 fd00::/96", "g.example AAAA", "resolver.dns64"),
        ("record add rpz e.example A 192.0.2.1", "e.example", "rewrite in rpz."),
        ("record add rpz f.example CNAME safe.example.", "f.example", "rewrite in rpz."),
    ] {
        command(&node, change);
        Outcome::of(node.dns, question);
        command(&node, "undo --yes");
        let log = command(&node, &format!("query list --why {}", question.trim_end_matches(" AAAA")));
        assert!(Vec::from_iter(log.split_whitespace()).join(" ").contains(cause), "{change}: {log}");
    }
    assert!(said(&node.ctl(&["device", "set", "monitor", "probe"])).contains("queries.ignore-clients 127.0.0.8"));
    for question in [
        "hidden.example A 127.0.0.8",
        "hidden.example A 127.0.0.9",
        "hidden.Quiet.example",
        "timehidden.example",
        "shown.example",
    ] {
        Outcome::of(node.dns, question);
    }
    let log = command(&node, "query list") + &command(&node, "top --updates 1");
    assert!(log.contains("shown.example") && !log.contains("hidden"), "{log}");
}

#[test]
fn a_referral_behind_a_route_is_reported_with_the_delegated_zone() {
    let scene = Scene::new();
    let mut parent = scene.node("parent").flag("--cluster", "parent");
    parent
        .save("corp.internal", "$TTL 60\n@ SOA ns host 1 60 60 86400 60\n@ NS ns\nns A 10.0.0.1\nlab NS ns.example.\n");
    parent.start();
    let mut node = scene.node("n1");
    node.start();
    node.told(&["settings", "add", "resolver.routes", &format!("corp.internal={}", parent.dns)]);
    let explained =
        Vec::from_iter(said(&node.ctl(&["explain", "host.lab.corp.internal"])).split_whitespace()).join(" ");
    assert!(explained.contains("refers to the name servers of lab.corp.internal"), "{explained}");
}
