//! Imports from products that do not run here. The expected answers follow from their source code.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::support::harness::*;
use crate::support::upstream::{Outcome, Upstream, assert_outcomes};
use crate::zones::views::clients::command;

const REAL: &str = "192.0.2.1";

/// Returns the output with warnings, in one line.
fn import(node: &Node, name: &str, content: &str, flags: &[&str]) -> String {
    let file = node.home.join(name);
    std::fs::write(&file, content).expect("the directory is ours");
    let output = node.ctl(&[&["resolver", "import", text(&file), "--yes"], flags].concat());
    assert!(output.status.success(), "{}", said(&output));
    Vec::from_iter(said(&output).split_whitespace()).join(" ")
}

#[track_caller]
fn assert_mentions(output: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(output.contains(part), "{part}: {output}"));
}

/// The model is urlfilter's: of the matching rules, that of the highest class decides.
#[test]
fn random_adguard_rules_keep_their_precedence() {
    type Matches = fn(&str, &str) -> bool;
    let forms: [(&str, Matches); 5] = [
        ("||%^", |name, it| format!(".{name}").ends_with(&format!(".{it}"))),
        ("|%^", |name, it| name == it),
        ("%^", |name, it| name.ends_with(it)),
        ("||*.%^", |name, it| name.ends_with(&format!(".{it}"))),
        ("||%", |name, it| format!(".{name}").contains(&format!(".{it}"))),
    ];
    let names = ["a.net", "b.a.net", "c.b.a.net", "ba.net", "a.net.org", "d.a.net"];
    let upstream = Upstream::with_address(REAL);
    for seed in 0..rounds(25) as u64 {
        let (mut rng, scene) = (StdRng::seed_from_u64(seed), Scene::new());
        let rules = [(); 5].map(|()| {
            (
                forms[rng.random_range(0..5)],
                names[rng.random_range(0..4)],
                *[0, 0, 1, 1, 2, 3].choose(&mut rng).expect("a class"),
                *[0, 0, 1, 2].choose(&mut rng).expect("a scope"),
            )
        });
        let lines = rules.map(|((form, _), name, class, scope)| {
            let modifiers = Vec::from_iter(
                (class >= 2)
                    .then_some("important")
                    .into_iter()
                    .chain([None, Some("client=127.0.0.8/30"), Some("client='Kid 1'")][scope]),
            )
            .join(",");
            format!("{}{}${modifiers}", ["", "@@"][class % 2], form.replace('%', name)).trim_end_matches('$').to_owned()
        });
        let node = scene.serving_node("one");
        let config = format!(
            "dns: {{upstream_dns: ['{}']}}\nuser_rules: {lines:?}\n\
             clients: [{{name: Kid 1, ids: [127.0.0.8]}}]\nschema_version: 12",
            upstream.address
        );
        let is_reported =
            import(&node, "AdGuardHome.yaml", &config, &[]).contains("an allow rule that matches the same name wins");
        for (name, client, depth) in names.iter().flat_map(|name| [(name, 1, 0), (name, 9, 1), (name, 8, 2)]) {
            let class = rules
                .iter()
                .filter(|((_, matches), it, _, scope)| matches(name, it) && *scope <= depth)
                .map(|it| it.2)
                .max();
            let is_blocked = Outcome::of(node.dns, &format!("{name} A 127.0.0.{client}")).data.is_empty();
            assert!(
                is_blocked == matches!(class, Some(0 | 2)) || is_reported && class == Some(2),
                "{lines:?}: {name} for client {client}"
            );
        }
    }
}

#[test]
fn the_settings_of_adguard_home_apply_when_the_import_returns() {
    let (scene, main, router, dead) =
        (Scene::new(), Upstream::with_address(REAL), Upstream::with_address("10.0.0.5"), free_address());
    let (node, main, router) = (scene.serving_node("one"), main.address.port(), router.address);
    let config = format!(
        "dns:\n  upstream_dns: ['localhost:{main}', '[/lan/]{router}', '[/www.lan/]#', \
         '[//]{router}', 'sdns://AQ']\n  fallback_dns: ['{dead}']\n  \
        disallowed_clients: [127.0.0.9]\n  cache_ttl_min: 900\n  novelty: 1\n\
        querylog: {{enabled: true, interval: 168h}}\n\
        user_rules: ['||ads.example^', '||own.example^$dnsrewrite=10.0.0.7', '/(/', '||b.w.example^$dnsrewrite=10.9.9.9']\n\
        users: [{{name: a, password: SECRET}}]\nfiltering:\n  blocking_mode: refused\n  \
        rewrites: [{{domain: '*.w.example', answer: 10.0.0.8}}, {{domain: a.w.example, answer: A}}]\nschema_version: 29"
    );
    let output = import(&node, "AdGuardHome.yaml", &config, &[]);
    assert_outcomes(
        node.dns,
        &[
            ("nas.lan", "10.0.0.5"),
            ("www.lan", REAL),
            ("printer", "10.0.0.5"),
            ("x.ads.example", "REFUSED"),
            ("x.own.example", "10.0.0.7"),
            ("b.w.example", "10.0.0.8"),
            ("a.w.example", REAL),
            ("www.lan A 127.0.0.9", "REFUSED"),
        ],
    );
    assert!(Outcome::of(node.dns, "www.lan").ttl > Some(800) && command(&node, "query list").contains("nas.lan"));
    assert_mentions(
        &output,
        &["dns.novelty unknown option", "sdns://", "/(/", &format!("no answer from the upstream {dead}")],
    );
    assert!(!output.contains("SECRET"));
}

#[test]
fn an_import_keeps_what_exists_and_skips_only_what_the_cluster_refuses() {
    let (scene, main, router) = (Scene::new(), Upstream::with_address(REAL), Upstream::with_address("10.0.0.5"));
    let node = scene.serving_node("one");
    command(
        &node,
        &format!(
            "settings set resolver.blocked nodata\nsettings add resolver.routes lan={}\n\
             device set 00:00:5e:00:53:01 tv\nblock ads.example",
            main.address
        ),
    );
    let [main, router, own] = [main.address, router.address, node.dns].map(|it| format!("127.0.0.1#{}", it.port()));
    let config = format!(
        "[dns]\nupstreams = ['{own}', '{main}']\nhosts = ['10.0.0.9 nas.home', 'odd']\n\
         revServers = ['true,10.0.0.0/24,{router},lan']\n\
        [dhcp]\nhosts = ['00:00:5e:00:53:02,tv']\n"
    );
    let output = import(&node, "pihole.toml", &config, &[]);
    assert_outcomes(
        node.dns,
        &[
            ("ads.example", "NODATA"),
            ("pc.lan", REAL),
            ("printer", "10.0.0.5"),
            ("nas.home", "10.0.0.9"),
            ("a.example", REAL),
        ],
    );
    assert_mentions(
        &output,
        &[
            "is this node itself",
            "keeps resolver.blocked",
            "keeps its route lan.",
            "odd a line of a hosts file",
            "is tv-2",
        ],
    );
}

#[test]
fn protection_never_gets_weaker_silently() {
    let (scene, upstream) = (Scene::new(), Upstream::with_address(REAL));
    let node = scene.serving_node("one");
    let settings = format!(
        r##"{{"dnsServerDomain": "a", "forwarders": ["{}"], "recursion": "UseSpecifiedNetworkACL", "blockListUrls": ["# ads", "file:///a"],
        "recursionNetworkACL": ["127.0.0.9", "!127.0.0.8/29", "127.0.0.10", "10.0.0.0/8"]}}"##,
        upstream.address
    );
    import(&node, "settings.json", &settings, &[]);
    assert_outcomes(node.dns, &[("a.example A 127.0.0.9", REAL), ("a.example A 127.0.0.10", "REFUSED")]);
    let unbound = "server: tls-upstream: yes access-control: 10.1.0.0/16 allow\nforward-zone: name: . \
         forward-host: dns.example.net forward-addr: 2001:db8::1@853#b.example";
    let output = import(&node, "unbound.conf", unbound, &["--dry-run"]);
    assert_mentions(
        &output,
        &[
            "tls://dns.example.net:853",
            "tls://[2001:db8::1]:853#b.example",
            "the imported ones replace them",
            "keeps answering 10.0.0.0/8",
        ],
    );
    let unbound =
        "server: tls-upstream: yes access-control: 127.0.0.12\nallow\nforward-zone: name: . forward-first: yes";
    assert_mentions(&import(&node, "unbound.conf", unbound, &[]), &["keeps refusing 127.0.0.12", "is unencrypted"]);
    assert_outcomes(node.dns, &[("a.example A 127.0.0.12", "REFUSED")]);
}

#[test]
fn adguard_prefers_rules_to_hosts_lines_and_a_client_to_its_network() {
    let (scene, upstream) = (Scene::new(), Upstream::with_address(REAL));
    let node = scene.serving_node("one");
    command(&node, "local add own.net A 10.0.0.2");
    let config = serde_json::json!({
        "dns": {"upstream_dns": [upstream.address], "disallowed_clients": ["192.0.0.0/8"]},
        "user_rules": ["10.0.0.1 a.net b.net c.net", "@@||a.net^", "||b.net^", "own.net"],
        "clients": {"persistent": [
            {"name": "all", "ids": ["127.1.0.0/16"], "use_global_settings": false, "filtering_enabled": false},
            {"name": "kid", "ids": ["127.1.0.5"]},
        ]},
    });
    let output = import(
        &node,
        "AdGuardHome.yaml",
        &format!("dns: {}\nuser_rules: {}\nclients: {}", config["dns"], config["user_rules"], config["clients"]),
        &[],
    );
    assert!(!output.contains("192.168.0.0/16"), "{output}");
    assert_outcomes(
        node.dns,
        &[
            ("a.net", REAL),
            ("c.net", "10.0.0.1"),
            ("own.net", "10.0.0.2"),
            ("b.net A 127.1.0.5", "NXDOMAIN"),
            ("b.net A 127.1.0.6", REAL),
        ],
    );
}

#[test]
fn an_included_file_is_not_confused_with_another_of_its_name() {
    let scene = Scene::new();
    let (node, other) = (scene.serving_node("one"), scene.path("unbound.conf"));
    let config = format!("include: {other:?}");
    assert_mentions(&import(&node, "unbound.conf", &config, &[]), &["the files are not here"]);
    std::fs::write(&other, "server: local-data: 'a.lan A 10.0.0.1'").expect("the directory is ours");
    assert_mentions(&import(&node, "unbound.conf", &config, &["--dry-run"]), &["a.lan"]);
    assert_mentions(&import(&node, "dnsmasq.conf", "addn-hosts=/etc/hosts", &["--dry-run"]), &["on this machine"]);
}

#[test]
fn of_two_unbound_clauses_for_one_name_the_last_counts() {
    let (scene, first, last) = (Scene::new(), Upstream::with_address("192.0.2.2"), Upstream::with_address(REAL));
    let node = scene.serving_node("one");
    let clause = |it: &Upstream| format!("forward-zone:\n name: .\n forward-addr: 127.0.0.1@{}\n", it.address.port());
    let output = import(&node, "unbound.conf", &format!("server:\n{}{}", clause(&first), clause(&last)), &[]);
    assert_mentions(&output, &["only the last clause"]);
    assert_outcomes(node.dns, &[("a.example", REAL), ("b.example", REAL)]);
    assert!(!command(&node, "upstream list").contains(&first.address.to_string()));
}

#[test]
fn the_clusters_rules_stay_and_their_opposites_are_reported() {
    let (scene, upstream) = (Scene::new(), Upstream::with_address(REAL));
    let node = scene.serving_node("one");
    command(&node, "block a.example\nallow b.example\ndevice set 127.0.0.8 tablet\nblock --device tablet c.example");
    let rules = ["@@||a.example^", "||b.example^", "@@||c.example^$client=127.0.0.8", "||d.example^", "@@||e.example^"];
    let config = format!(
        "dns: {{upstream_dns: ['{}']}}\nuser_rules: {rules:?}\nschema_version: 29\nfiltering:\n  rewrites:\n  \
         - {{domain: '*.e.example', answer: 0.0.0.0}}\n  - {{domain: '*.f.example', answer: 0.0.0.0}}\n  \
         - {{domain: g.example, answer: www.f.example}}",
        upstream.address
    );
    assert_mentions(
        &import(&node, "AdGuardHome.yaml", &config, &[]),
        &["allow a.example` replaces it", "allow --device 127.0.0.8 c.example`", "which an allow rule overrides here"],
    );
    assert_outcomes(
        node.dns,
        &[
            ("a.example", "NXDOMAIN"),
            ("b.example", REAL),
            ("c.example A 127.0.0.8", "NXDOMAIN"),
            ("d.example", "NXDOMAIN"),
            ("g.example", "0.0.0.0"),
        ],
    );
}

#[test]
fn the_directory_that_debians_service_adds_to_dnsmasq_is_read() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    std::fs::create_dir(node.home.join("dnsmasq.d")).expect("the directory is ours");
    for (name, text) in [
        ("lan", "host-record=nas.lan,10.0.0.9\nptr-record=_ipp._tcp.lan,My Printer._ipp._tcp.lan"),
        ("lan.dpkg-old", "host-record=nas.lan,10.0.0.8"),
    ] {
        std::fs::write(node.home.join("dnsmasq.d").join(name), text).expect("the directory is ours");
    }
    assert_mentions(&import(&node, "dnsmasq.conf", "no-resolv", &[]), &["Debian's service does"]);
    assert_outcomes(node.dns, &[("nas.lan", "10.0.0.9")]);
    assert!(command(&node, "local list").to_lowercase().contains("printer._ipp._tcp.lan"));
}

#[test]
fn unbounds_private_trust_anchors_and_overridden_stub_zones_are_reported() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    std::fs::write(node.home.join("corp.key"), "corp.example. IN DS 1 13 2 00").expect("the directory is ours");
    let config = "server:\n trust-anchor-file: corp.key\nforward-zone:\n name: corp.example\n forward-tls-upstream: yes\n \
        forward-addr: 192.0.2.1#dns.example\nstub-zone:\n name: corp.example\n stub-addr: 192.0.2.2";
    let output = import(&node, "unbound.conf", config, &["--dry-run"]);
    assert_mentions(&output, &["only the root zone has a trust anchor", "=tls://192.0.2.1:853#dns.example\"]"]);
    assert!(!output.contains("resolver.validate = true"), "{output}");
}
