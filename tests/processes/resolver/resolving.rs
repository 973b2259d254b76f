//! Names outside the cluster's zones, in a small signed Internet of its own (`tests/internet`), through a local Unbound or
//! from its root.

use std::process::Stdio;
use std::time::{Duration, Instant};

use crate::support::harness::*;
use crate::support::internet::{Internet, UNBOUND};

/// The good one of the upstreams of `relay.py`. The others have a fault each.
const GOOD: &str = "127.54.0.1";
/// How soon another upstream must have answered. On an idle machine it takes 0.3 seconds.
const FAIL_OVER: Duration = Duration::from_secs(5);

#[test]
#[ignore = "needs root: makes a network namespace"]
fn every_odd_name_of_a_small_internet_is_resolved() {
    let internet = Internet::start("odd");
    let config = internet.validating();
    let _plain = internet.node("127.0.0.1", &["--upstream", UNBOUND]);
    let _validating = internet.node("127.0.0.2", &["--upstream", UNBOUND, "--config", &config]);
    let _from_root = internet.node("127.0.0.3", &["--upstream", "root", "--config", &config]);
    // At the same time, because some names take 9 seconds.
    let checks = ["127.0.0.1", "127.0.0.2", "127.0.0.3"].map(|server| {
        let check = ["check.py", &format!("node={server}")].map(str::to_owned);
        let mut command = internet.exec("python3", &check.each_ref().map(String::as_str));
        command.stdout(Stdio::piped()).spawn().expect("the check runs")
    });
    for check in checks {
        let output = check.wait_with_output().expect("the check ends");
        let shown = said(&output);
        assert!(shown.contains("node: 52 passed, 0 failed"), "{shown}");
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn the_process_that_resolves_from_the_root_is_confined_and_starts_again() {
    let internet = Internet::start("fromroot");
    let config = internet.validating();
    let node = internet.node("127.0.0.1", &["--upstream", "root", "--config", &config]);
    let resolves = |name: &str| internet.dig("127.0.0.1", &["+dnssec", name]).contains("192.0.2.7");
    assert!(resolves("h1.plain.bravo"));
    let found = || said(&run("pgrep", &["--parent", &node.id()])).trim().to_owned();
    let first = found();
    let status = std::fs::read_to_string(format!("/proc/{first}/status")).expect("it runs");
    for line in ["CapPrm:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2"] {
        assert!(status.contains(line), "{line} is missing:\n{status}");
    }
    assert!(run("kill", &["-KILL", &first]).status.success());
    until("another process", || resolves("h2.plain.bravo"));
    assert_ne!(found(), first);
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_faster_forwarder_gets_no_names_that_full_recursion_resolves() {
    let mut internet = Internet::start("precedence");
    let (forwarder, log) = ("127.55.0.1", internet.path("forwarder.log"));
    let flags = format!(
        "--keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces --user=root \
         --listen-address={forwarder} --server={UNBOUND} --address=/plain.bravo/192.0.2.99 \
         --log-queries --log-facility={}",
        text(&log)
    );
    let dnsmasq = internet.exec("dnsmasq", &Vec::from_iter(flags.split(' '))).spawn().expect("it runs");
    internet.servers.push(dnsmasq);
    let address =
        |server: &str, host: u32| internet.dig(server, &["+short", &format!("h{host}.plain.bravo")]).trim().to_owned();
    until("the forwarder", || address(forwarder, 0) == "192.0.2.99");
    let config = internet.validating();
    let settings = std::fs::read_to_string(&config).expect("it is ours").replace("validate = true\n", "");
    std::fs::write(&config, settings).expect("it is ours");
    let _node = internet.node("127.0.0.1", &["--upstream", forwarder, "--upstream", "root", "--config", &config]);
    // The forwarder answers while the recursion is slow to start. Each name is new, so that no answer is cached.
    let mut hosts = 0..;
    let mut is_recursive = || address("127.0.0.1", hosts.next().expect("it is endless")) == "192.0.2.7";
    until("ten recursive answers in a row", || (0..10).all(|_| is_recursive()));

    // Recursion fails for a bogus name, and the forwarder's responses are lost. So the node begins to probe it.
    let rule = format!(
        "add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; \
         add rule inet t c ip saddr {forwarder} th sport 53 drop"
    );
    assert!(internet.exec("nft", &[&rule]).status().expect("nft runs").success());
    internet.dig("127.0.0.1", &["www.bogus.alfa"]);
    assert_eq!(address("127.0.0.1", 9999), "192.0.2.7");
    let queries = || std::fs::read_to_string(&log).expect("dnsmasq logs").to_lowercase();
    let probes = || queries().lines().filter(|line| line.contains("query[") && !line.contains("bogus")).count();
    let before = probes();
    until("six more probes", || probes() >= before + 6);
    assert!(!queries().contains("h9999"), "{}", queries());
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn an_upstream_with_any_fault_is_passed_over() {
    let mut internet = Internet::start("faults");
    let config = internet.validating();
    let relay = internet.exec("python3", &["relay.py", UNBOUND]).stdout(Stdio::null()).spawn().expect("it runs");
    internet.servers.push(relay);
    until("the relay", || internet.dig(GOOD, &["+short", "www.good.alfa"]).contains("192.0.2.1"));
    for fault in 2..=14 {
        let faulty = format!("127.54.0.{fault}");
        let ip = format!("127.0.1.{fault}");
        let _node = internet.node(&ip, &["--upstream", &faulty, "--upstream", GOOD, "--config", &config]);
        let began = Instant::now();
        let answer = internet.dig(&ip, &["+dnssec", "www.good.alfa"]);
        assert!(began.elapsed() < FAIL_OVER, "{faulty} held up the answer for {:?}", began.elapsed());
        assert!(answer.contains("192.0.2.1") && answer.contains(" ad;"), "{faulty}:\n{answer}");
        let answer = internet.dig(&ip, &["nope.good.alfa"]);
        assert!(answer.contains("NXDOMAIN"), "{faulty}:\n{answer}");
        let answer = internet.dig(&ip, &["+short", "big.good.alfa", "TXT"]);
        assert!(answer.len() > 4000, "{faulty}:\n{answer}");
    }
}

/// The TTL of the first record in the answer.
fn ttl(internet: &Internet, name: &str) -> u32 {
    let answer = internet.dig("127.0.0.1", &["+noall", "+answer", name]);
    answer.split_whitespace().nth(1).and_then(|ttl| ttl.parse().ok()).unwrap_or_else(|| panic!("{name}: {answer}"))
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn validation_bounds_the_ttl_and_accepts_any_queries_and_the_cname_of_a_dname() {
    let mut internet = Internet::start("validated");
    let relay = internet.exec("python3", &["relay.py", UNBOUND]).stdout(Stdio::null()).spawn().expect("it runs");
    internet.servers.push(relay);
    until("the relay", || internet.dig(GOOD, &["+short", "www.plain.alfa"]).contains("192.0.2."));
    let _node = internet.node("127.0.0.1", &["--upstream", "127.54.0.15", "--config", &internet.validating()]);
    assert!(ttl(&internet, "www.good.alfa") <= 300);
    for (question, record) in [
        (["good.alfa", "ANY"], "answer section"),
        (["www.good.alfa", "ANY"], "answer section"),
        (["host.dname.good.alfa", "CNAME"], "host.tree.good.bravo."),
    ] {
        let answer = internet.dig("127.0.0.1", &question).to_lowercase();
        assert!(answer.contains("noerror") && answer.contains(" ad;") && answer.contains(record), "{answer}");
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_flush_empties_the_cache_of_full_recursion_and_fails_no_running_query() {
    let internet = Internet::start("flushed");
    let node = internet.node("127.0.0.1", &["--upstream", "root", "--config", &internet.validating()]);
    until("the TTL to fall", || ttl(&internet, "x.hour.plain.bravo") <= 3597);
    let mut slow = internet.exec("dig", &["@127.0.0.1", "+tries=1", "+time=10", "+short", "www.slower.alfa"]);
    let mut slow = slow.stdout(Stdio::piped()).spawn().expect("dig runs");
    until("the end of a slow query", || {
        node.told(&["cache", "flush", "plain.bravo"]);
        assert!(ttl(&internet, "x.hour.plain.bravo") > 3597);
        slow.try_wait().expect("dig runs").is_some()
    });
    assert_eq!(said(&slow.wait_with_output().expect("dig has ended")).trim(), "192.0.2.40");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn only_networks_that_may_resolve_get_answers_about_other_zones() {
    let internet = Internet::start("allowed");
    let (server, friend, stranger) = ("198.18.50.1", "198.18.60.1", "198.18.70.1");
    let _node = internet
        .node(server, &["--upstream", UNBOUND, "--allow-resolve", "198.18.60.0/24", "--allow-resolve", "127.0.0.0/8"]);
    let ask = |from: &str, arguments: &[&str]| internet.dig(server, &[&["-b", from], arguments].concat());
    for transport in ["+notcp", "+tcp"] {
        let answer = ask(friend, &[transport, "www.good.alfa"]);
        assert!(answer.contains("192.0.2.1") && answer.contains("flags: qr rd ra"), "{answer}");
        let answer = ask(friend, &[transport, "outside.example.test"]);
        assert!(answer.contains("www.good.alfa.") && answer.contains("192.0.2.1"), "an alias is followed:\n{answer}");
        let answer = ask(friend, &[transport, "+norec", "www.good.alfa"]);
        assert!(answer.contains("REFUSED"), "without RD only the node's own zones count:\n{answer}");

        let answer = ask(stranger, &[transport, "www.good.alfa"]);
        assert!(answer.contains("REFUSED") && !answer.contains(" ra"), "{answer}");
        let answer = ask(stranger, &[transport, "outside.example.test"]);
        assert!(answer.contains("www.good.alfa.") && !answer.contains("192.0.2.1"), "{answer}");
        assert!(ask(stranger, &[transport, "www.example.test"]).contains("192.0.2.80"));
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_cluster_asks_the_upstreams_once_for_all_its_nodes() {
    const NAMES: u64 = 100;
    let internet = Internet::start("shared");
    let first = internet.node("127.0.2.1", &["--upstream", UNBOUND]);
    let seed = first.gossip.to_string();
    let mut nodes = vec![first];
    for number in 2..=5 {
        nodes.push(internet.node(&format!("127.0.2.{number}"), &["--upstream", UNBOUND, "--join", &seed]));
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(5)));
    // With `auto`, the verdict about the upstream would flush the first answers.
    nodes[0].told(&["settings", "set", "resolver.validate", "true"]);
    let names: Vec<String> = (0..NAMES).map(|number| format!("h{number}.plain.bravo")).collect();
    let ask_all = || {
        for node in &nodes {
            let mut arguments = vec!["+noall", "+answer"];
            arguments.extend(names.iter().map(String::as_str));
            let answers = internet.dig(&node.dns.ip().to_string(), &arguments);
            assert_eq!(answers.matches("192.0.2.7").count() as u64, NAMES, "{}:\n{answers}", node.name);
        }
    };
    let sum = |metric: &str| nodes.iter().map(|node| node.metric(metric)).sum::<u64>();
    let asked = || sum("upstream_queries");
    ask_all();
    let (once, slow, shared) = (asked(), sum("owners_passed_over"), sum("resolved_by_members"));
    // A node whose question the owner does not answer in time, as on a busy machine, asks the upstream itself.
    assert!((NAMES..=NAMES * 11 / 10 + slow).contains(&once), "{once} queries for {NAMES} names, {slow} slow answers");
    assert!(shared + slow >= NAMES * 4 * 9 / 10, "{shared} answers of owners, {slow} slow ones");

    let cached = nodes[3].told(&["cache", "show", "h7.plain.bravo"]);
    assert!(cached.contains("NOERROR") && cached.contains("192.0.2.7"), "{cached}");
    let flushed = nodes[0].told(&["cache", "flush", "plain.bravo"]);
    assert!(flushed.contains("500 answers removed on 5 members"), "{flushed}");
    assert!(nodes[3].told(&["cache", "show", "h7.plain.bravo"]).contains("no answer"));
    ask_all();
    assert!(asked() >= once + NAMES, "after the flush every name is asked again");
    nodes[1].told(&["block", "h7.plain.bravo", "good.alfa"]);
    for node in &nodes {
        let ask = |name: &str| internet.dig(&node.dns.ip().to_string(), &[name]);
        assert!(ask("h7.plain.bravo").contains("NXDOMAIN") && ask("www.good.alfa").contains("(Blocked)"));
        assert!(ask("h8.plain.bravo").contains("192.0.2.7"));
    }
    nodes[2].told(&["allow", "www.good.alfa"]);
    assert!(internet.dig("127.0.2.5", &["www.good.alfa"]).contains("192.0.2.1"), "the longer name counts");
    let upstreams = nodes[0].told(&["upstream", "list"]);
    assert!(upstreams.contains(UNBOUND) && upstreams.contains("100 answers"), "{upstreams}");
}
