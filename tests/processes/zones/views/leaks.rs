//! Plants a marker in a view, and looks for it from outside.

use std::fs;

use serde_json::json;

use super::clients::*;
use crate::operation::http::{curl, with_anonymous_http};
use crate::operation::shared_settings::outsider;
use crate::support::harness::*;

/// The marker's name and its address. The HTTP client and the existing secondary are inside the view's networks.
const MARKERS: [&str; 2] = ["secret", "10.66.66.66"];
const PLANT: &str = "settings set dns.reverse-names true
    settings set devices.forwarders 127.1.0.53
    access add 127.1.0.2 transfer all
    zone catalog members.test
    dnssec sign example.test
    view add inside 127.1.0.0/16 127.0.0.1
    record add example.test secret A 10.66.66.66 --view inside --note secret
    record add example.test ns2 A 10.66.66.66 --view inside
    record add example.test secret CHECK tcp:1 --view inside --yes
    record add example.test secret-loop ALIAS secret-loop --view inside --yes
    record add example.test own ALIAS secret --view inside
    record add example.test public ALIAS ns2
    record add example.test sly ALIAS ns2.example.test.@inside.
    record add example.test slyer CNAME ns2.example.test.@inside.
    zone add secret.test --view inside
    local add www.corp.example A 10.66.66.66 --view inside";

fn assert_no_marker(request: &str, response: &str) {
    for marker in MARKERS.iter().filter(|marker| !request.contains(*marker)) {
        assert!(
            !response.contains(marker),
            "{request}: {}",
            &response[response.find(marker).unwrap_or(0).saturating_sub(200)..]
        );
    }
}

#[test]
fn no_query_and_no_transfer_from_outside_finds_the_marker() {
    let scene = Scene::new();
    let (upstream, node) = (outsider(&scene), scene.serving_node("one"));
    command(&upstream, "record add corp.example back CNAME ns2.example.test.");
    command(&node, &format!("settings set resolver.upstreams {}\n{PLANT}", upstream.dns));
    for query in [
        "own.example.test",
        "+rec www.corp.example",
        "+rec back.corp.example",
        "example.test NS",
        "-x 10.66.66.66",
        "+dnssec sed.example.test",
    ] {
        until(query, || {
            MARKERS.iter().any(|marker| dig_from(node.dns, INSIDE, &format!("+nocmd {query}")).contains(marker))
        });
        assert_no_marker(query, &dig_from(node.dns, OUTSIDE, query));
    }
    expect(node.dns, INSIDE, "-x 192.0.2.2", "");
    expect(node.dns, OUTSIDE, "public.example.test", "192.0.2.2");
    for query in [
        "ns2.example.test.@inside",
        "www.corp.example.@inside",
        "sly.example.test",
        "slyer.example.test",
        "+subnet=127.1.0.1 ns2.example.test",
    ] {
        assert_no_marker(query, &dig_from(node.dns, OUTSIDE, &format!("+rec {query}")));
    }
    until("the lower negative TTL", || dig_from(node.dns, OUTSIDE, "+short example.test SOA").ends_with(" 60\n"));

    let base = serial(node.dns, OUTSIDE);
    assert!(serial(node.dns, INSIDE) > base && serial(node.dns, "127.1.0.2") == base);
    let whole = [ORIGIN, "example.test.@inside", "members.test", "catalog.grapevine.invalid"]
        .map(|zone| format!("{zone} AXFR"));
    for query in whole.into_iter().chain((base - 8..base + 8).map(|serial| format!("{ORIGIN} IXFR={serial}"))) {
        ["127.1.0.2", INSIDE].iter().for_each(|client| assert_no_marker(&query, &dig_from(node.dns, client, &query)));
    }
    assert!(dig_from(node.dns, "127.1.0.2", "secret.test AXFR").contains("failed"));

    for (subnet, address, scope) in [
        ("127.1.5.0/24", "10.66.66.66", "/24/16"),
        ("127.2.0.0/24", "192.0.2.2", "/24/15"),
        ("127.0.0.0/24", "192.0.2.2", "/24/32"),
        ("0/0", "192.0.2.2", "/0/0"),
    ] {
        let response = dig_from(node.dns, "127.1.0.53", &format!("+subnet={subnet} ns2.example.test"));
        assert!(response.contains(address) && response.contains(scope), "{response}");
    }
}

#[test]
fn a_secondary_gets_a_valid_zone_and_the_catalog_of_its_view_and_no_difference_to_another() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    command(&node, &format!("{PLANT}\naccess add {INSIDE} transfer all --view inside"));
    until("the view's member", || dig_from(node.dns, INSIDE, "members.test AXFR").contains("secret.test."));
    assert_no_marker("", &dig_from(node.dns, "127.1.0.2", "members.test AXFR"));
    command(&node, "zone add two.test\nrecord add two.test dn DNAME other. --view inside");
    let known = dig_from(node.dns, INSIDE, "+short two.test SOA");
    for host in 0..6 {
        command(&node, &format!("record add two.test h{host}.dn TXT below"));
    }
    let own = dig_from(node.dns, INSIDE, "two.test AXFR");
    assert!(own.contains("DNAME") && !own.contains("below"), "{own}");
    let moved =
        dig_from(node.dns, "127.1.0.2", &format!("two.test IXFR={}", known.split(' ').nth(2).expect("a serial")));
    assert_eq!(moved.matches("SOA").count(), 1, "{moved}");
    command(&node, "access add 127.1.0.53 update all --view inside\nrecord add two.test c CNAME secret. --view inside");
    assert_no_marker("", &dig_from(node.dns, "127.1.0.53", "+rec +subnet=127.9.0.0/24 c.two.test SOA"));
    command(&node, "view remove inside");
    assert!(dig_from(node.dns, INSIDE, "two.test AXFR").contains("failed"));
}

#[test]
fn an_alias_in_the_base_ignores_an_upstream_that_returns_the_addresses_of_a_view() {
    let scene = Scene::new();
    let (upstream, node) = (outsider(&scene), scene.serving_node("one"));
    command(&upstream, "record add corp.example both A 10.66.66.66\nrecord add corp.example both A 10.0.0.1");
    command(&node, &format!("settings set resolver.upstreams {}\nview add inside", upstream.dns));
    command(&node, "local add both.corp.example A 10.66.66.66 --view inside");
    command(&node, "record add example.test public ALIAS both.corp.example.");
    expect(node.dns, OUTSIDE, "public.example.test", "10.0.0.1");
}

/// A node with an HTTP listener, [`ZONE`] and the view `inside`.
fn with_view(scene: &Scene) -> (Node, String) {
    let (mut node, url) = with_anonymous_http(scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    command(&node, ADD_INSIDE);
    (node, url)
}

#[test]
fn a_token_for_records_deploys_a_file_in_the_directory_of_a_view_to_that_view_or_not_at_all() {
    let scene = Scene::new();
    let (node, url) = with_view(&scene);
    command(&node, "record add example.test own A 10.0.0.1 --view inside");
    let apply = |directory: &str, scope: &str| {
        let (home, token) =
            (scene.path(directory), node.told(&["token", "add", &format!("t{}", scope.len()), "--scope", scope]));
        fs::create_dir_all(home.join("ci")).expect("the directory is ours");
        fs::write(home.join("example.test.zone"), format!("{ZONE}secret A {}\n", MARKERS[1]))
            .expect("the directory is ours");
        let words = ["apply", "../example.test.zone", "--server", &url, "--token", token.trim()];
        node.command(&words).current_dir(home.join("ci")).output().expect("it runs")
    };
    let refused = apply("inside", "records:example.test");
    assert!(!refused.status.success() && said(&refused).contains("--view inside"), "{}", said(&refused));
    let deployed = apply("inside", "records:example.test,example.test.@inside:all:all");
    assert!(deployed.status.success(), "{}", said(&deployed));
    expect(node.dns, INSIDE, "secret.example.test", MARKERS[1]);
    expect(node.dns, OUTSIDE, "secret.example.test", "");
    assert!(apply("public", "records:example.test:all").status.success());
    expect(node.dns, OUTSIDE, "secret.example.test", MARKERS[1]);
}

#[test]
fn the_export_of_a_view_never_becomes_a_zone_for_all_clients() {
    let scene = Scene::new();
    let (node, url) = with_view(&scene);
    command(&node, "zone add lab.test --view inside\nrecord add lab.test db A 10.66.66.66 --view inside");
    let (export, file) = (command(&node, "zone show lab.test --view inside"), scene.path("export"));
    for content in [export.clone(), format!("\u{feff}{}", export.replace('\n', "\r\n")), format!("$TTL 5\n\n{export}")]
    {
        fs::write(&file, content).expect("the directory is ours");
        let mut apply = node.command(&["apply", "lab.test", "-", "--control", text(&node.data)]);
        let piped = apply.stdin(fs::File::open(&file).expect("the export")).output().expect("it runs");
        assert!(!piped.status.success() && said(&piped).contains("--view"), "{}", said(&piped));
    }
    let bearer = format!("Authorization: Bearer {}", node.told(&["token", "add", "ci", "--scope", "edit"]).trim());
    let body = json!({"content": export}).to_string();
    assert_eq!(curl(&url, "/v1/zones/lab.test/declare", &["-H", &bearer, "-d", &body]).0, "422");
    command(&node, "record add example.test db A 10.66.66.66 --view inside");
    assert!(
        !node.ctl(&["record", "add", ORIGIN, &command(&node, "zone show example.test --view inside")]).status.success()
    );
    node.save("lab.test", &export);
    until("the held file", || node.status()["held"].to_string().contains("belong to a view"));
    assert!(!curl(&url, "/v1/status", &[]).1.contains("inside"));
    expect(node.dns, OUTSIDE, "db.lab.test", "");
    expect(node.dns, INSIDE, "db.lab.test", MARKERS[1]);
}

#[test]
fn an_import_serves_a_zone_only_to_the_clients_that_bind_answers() {
    let scene = Scene::new();
    let (primary, file) = (scene.serving_node("primary"), scene.path("named.conf"));
    fs::write(scene.path("db"), ZONE).expect("the directory is ours");
    let zone = "zone example.test { type primary; file db; allow-transfer { none; }; };";
    let in_view = format!("view lan {{ match-clients {{ 127.1/16; }}; allow-query {{ 127.1/16; }}; {zone} }};");
    let secondary = format!("secondary; primaries {{ 127.0.0.1 port {}; }};", primary.dns.port());
    let import = format!("zone import {}", text(&file));
    for (at, (configuration, flags)) in [
        (format!("options {{ allow-query {{ 127.1/16; }}; }}; {zone}"), String::new()),
        (
            format!("template t {{ ALLOW-QUERY {{ 127.1/16; }}; }}; {}", zone.replace("file", "template t; file")),
            String::new(),
        ),
        (format!("options {{ allow-query {{ localnets; 127.1/16; }}; }}; {zone}"), "--yes".to_owned()),
        (in_view.replace("127.1/16", "!127.9/16; any"), String::new()),
        (in_view.replace("primary;", &secondary), String::new()),
        (in_view.clone(), format!("--from {}", primary.dns)),
        (in_view, String::new()),
    ]
    .into_iter()
    .enumerate()
    {
        let mut node = scene.node(&format!("node{at}"));
        node.start();
        fs::write(&file, configuration).expect("the directory is ours");
        if flags == "--yes" {
            assert_refused(&node, &import, "no query rule can describe localnets");
            assert!(node.zone(ORIGIN).is_none());
        }
        command(&node, &format!("{import} {flags}"));
        expect(node.dns, INSIDE, "www.example.test", "192.0.2.80");
        assert!(dig_from(node.dns, OUTSIDE, "www.example.test").contains("REFUSED"), "{at}");
    }
}

#[test]
fn a_failing_check_in_a_view_is_named_to_its_readers_and_counted_for_all_others() {
    let scene = Scene::new();
    let (node, url) = with_view(&scene);
    let check =
        format!("check add secret.example.test tcp:{} --interval 1s --yes --view inside", free_address().port());
    command(&node, &format!("record add example.test secret A 127.0.68.66 --view inside\n{check}"));
    let name = "secret.example.test.@inside.";
    until("the problem", || said(&node.ctl(&["status"])).contains(&format!("{name} has no working address")));
    assert!(!node.ctl(&["status", "--check"]).status.success());
    for (scope, is_named) in [("read", true), ("records:example.test.@inside", true), ("records", false), ("", false)] {
        let token =
            (!scope.is_empty()).then(|| node.told(&["token", "add", &format!("t{}", scope.len()), "--scope", scope]));
        let header = token.map_or("X-None: 1".to_owned(), |token| format!("Authorization: Bearer {}", token.trim()));
        let [status, metrics] = ["/v1/status", "/metrics"].map(|path| curl(&url, path, &["-H", &header]).1);
        assert_eq!(
            [&status, &metrics].map(|it| it.contains("secret") || it.contains("68.66")),
            [is_named; 2],
            "{scope}"
        );
        assert!(status.contains("\"is_well\":false") && status.contains("\"kind\":\"hidden\"") != is_named, "{status}");
        for gauge in ["names", "addresses"] {
            assert!(
                metrics.contains(&format!("grapevine_check_hidden_{gauge}_down {}\n", u8::from(!is_named))),
                "{metrics}"
            );
        }
    }
}

#[test]
fn a_held_file_names_no_view_and_no_private_zone_to_anonymous_clients() {
    let scene = Scene::new();
    let (node, url) = with_view(&scene);
    command(&node, "zone add secret.test --view inside\nrecord add example.test own A 10.0.0.1 --view inside");
    until("the view's files", || ["secret.test", ORIGIN].iter().all(|it| node.file(&format!("inside/{it}")).exists()));
    // Otherwise the overlay differs from its file once that is shared, which is a third hold.
    until("the record in its file", || node.read_file("inside/example.test").contains("10.0.0.1"));
    node.save("secret.test", &node.read_file("inside/secret.test"));
    node.sed(ORIGIN, "$a $INCLUDE inside/example.test.zone");
    until("both holds", || node.status()["held"].as_array().is_some_and(|held| held.len() == 2));
    for path in ["/v1/status", "/v1/zones/example.test", "/v1/zones/example.test/wait?converged=true"] {
        let (whole, public) = (node.get(path), curl(&url, path, &[]).1);
        assert!(whole.contains("inside/") && public.contains("\"approvable\""), "{path}: {whole}\n{public}");
        assert!(!public.contains("inside") && !public.contains("secret"), "{path}: {public}");
    }
}
