//! Upstreams by host name, fallback upstreams, and the query log's account of changed answers.

use super::encrypted::{SERVER, certify, encrypted};
use crate::support::client::dig;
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
            said(&node.ctl(&["settings", "set", "resolver.upstreams", &dead])).contains("used by 0 of 1"),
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
