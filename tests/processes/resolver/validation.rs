//! Which upstreams and names are validated: the default `auto`, exemptions, negative trust anchors and upgrades.

use std::fs;
use std::process::Stdio;

use crate::faults::upgrades::{PREVIOUS, release};
use crate::support::harness::*;
use crate::support::internet::{Internet, UNBOUND};

/// Upstreams of `relay.py`. The routers know internal names, and strip signatures while the file `strip` exists.
const ROUTER: &str = "127.54.0.16";
const PUBLIC_ROUTER: &str = "198.18.80.1";
const NO_DNSSEC: &str = "127.54.0.11";
const LIAR: &str = "127.54.0.10";
const NO_KEYS: &str = "127.54.0.17";
const DNS64: &str = "127.54.0.18";
const FILTER: &str = "127.54.0.19";
const NO_ROOT: &str = "127.54.0.20";
const SLOW_NAMES: &str = "127.54.0.21";
/// The addresses of nodes.
const FIRST: &str = "127.0.0.1";
const SECOND: &str = "127.0.0.2";
/// A name whose zone has expired signatures.
const EXPIRED: &str = "www.expired.alfa";
/// A name of the routers that its signed public zone denies.
const INTERNAL: &str = "intranet.good.alfa";

fn with_routers(name: &str) -> Internet {
    let mut internet = Internet::start(name);
    let relay = internet.exec("python3", &["relay.py", UNBOUND]).stdout(Stdio::null()).spawn().expect("it runs");
    internet.servers.push(relay);
    until("the relay", || internet.dig(PUBLIC_ROUTER, &["+short", "www.good.alfa"]).contains("192.0.2.1"));
    internet
}

fn strip_signatures(internet: &Internet, strips: bool) {
    let file = internet.path("internet/strip");
    if strips { fs::write(file, "") } else { fs::remove_file(file) }.expect("it is ours");
}

/// `secure`, `insecure`, or the response code of a failure.
fn verdict(internet: &Internet, node: &str, name: &str) -> String {
    let answer = internet.dig(node, &[name]);
    let rcode = answer.split_once("status: ").and_then(|(_, rest)| rest.split_once(',')).expect(&answer).0;
    match rcode {
        "NOERROR" if answer.contains(" ad;") => "secure",
        "NOERROR" => "insecure",
        rcode => rcode,
    }
    .to_owned()
}

/// The output of a command in one line.
fn output(node: &Node, line: &str) -> String {
    let output = node.ctl(&Vec::from_iter(line.split(' ')));
    assert!(output.status.success(), "{line}: {}", said(&output));
    Vec::from_iter(said(&output).split_whitespace()).join(" ")
}

/// The first command that a text offers, without the program's name.
fn offered(text: &str) -> String {
    text.split_once("`grapevine ").and_then(|(_, rest)| rest.split_once('`')).expect(text).0.to_owned()
}

fn pair(internet: &Internet, upstream: &str) -> [Node; 2] {
    let first = internet.node(FIRST, &["--upstream", upstream]);
    let second = internet.node(SECOND, &["--upstream", upstream, "--join", &first.gossip.to_string()]);
    until("the cluster level", || {
        first.sees_alive(2) && first.status()["level"] == grapevine_configuration::system_tables::LEVEL
    });
    [first, second]
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_forwarder_is_validated_from_the_first_query_except_for_private_names() {
    let internet = with_routers("default");
    let node = internet.node(FIRST, &["--upstream", ROUTER]);
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "SERVFAIL");
    for (name, expected) in [
        ("www.good.alfa", "secure"),
        (INTERNAL, "SERVFAIL"),
        ("nas.lan", "insecure"),
        ("nas.fritz.box", "insecure"),
        ("nas.internal", "insecure"),
        ("nas", "insecure"),
    ] {
        assert_eq!(verdict(&internet, FIRST, name), expected, "{name}");
    }
    assert!(!output(&node, "status").contains("DNSSEC"));
    output(&node, "settings set resolver.validate false");
    assert_eq!(verdict(&internet, FIRST, INTERNAL), "insecure");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn an_upstream_without_signatures_is_used_with_a_remark_unless_validation_is_required() {
    let internet = with_routers("unsigned");
    let node = internet.node(FIRST, &[]);
    let remark = format!("{NO_DNSSEC}:53 supplies no DNSSEC signatures, so its answers are not validated");
    assert!(output(&node, &format!("settings set resolver.upstreams {NO_DNSSEC}")).contains(&remark));
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "insecure");
    assert!(output(&node, "status --check").contains(&remark));

    assert!(output(&node, "settings set resolver.validate true").contains("its answers fail"));
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "SERVFAIL");
    assert!(!node.ctl(&["upstream", "accept-unsigned"]).status.success());
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "SERVFAIL");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn an_upstream_that_starts_stripping_fails_on_all_nodes_until_it_is_accepted() {
    let internet = with_routers("stripping");
    let [mut first, mut second] = pair(&internet, ROUTER);
    let metazone = |node: &Node| output(node, "zone show catalog.grapevine.invalid");
    let before = metazone(&first);
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "secure");
    assert!(output(&first, "upstream accept-unsigned").contains("nothing was changed"));
    until("the stored verdict", || metazone(&first) != before && metazone(&first) == metazone(&second));
    [&mut first, &mut second].into_iter().for_each(Node::terminate);
    strip_signatures(&internet, true);
    [&mut first, &mut second].into_iter().for_each(Node::start);
    until("the cluster", || first.sees_alive(2) && second.sees_alive(2));

    for node in [FIRST, SECOND] {
        assert_eq!(verdict(&internet, node, "www.good.alfa"), "SERVFAIL", "{node}");
    }
    let command = offered(&internet.dig(SECOND, &["www.good.alfa"]));
    until("the warning", || output(&first, "status").contains(&command));
    assert!(!output(&first, "explain www.good.alfa").contains("nta add"));
    until("the failure of the upstream", || {
        internet.dig(SECOND, &["www.good.bravo"]);
        output(&second, "status").contains("resolution fails")
    });
    assert!(!output(&second, "status").contains("clock"));
    assert!(output(&second, "metrics").contains("grapevine_upstreams_stripping 1"));
    assert!(output(&second, &command).contains(ROUTER));
    assert_eq!(verdict(&internet, SECOND, "www.good.alfa"), "insecure");
    until("the other node", || verdict(&internet, FIRST, "www.good.alfa") == "insecure");
    assert_eq!(verdict(&internet, FIRST, INTERNAL), "insecure");
    until("the end of the warning", || !output(&first, "status").contains(&command));
    assert!(output(&second, "metrics").contains("grapevine_upstreams_stripping 0"));

    // Signatures end the acceptance, also for cached answers.
    let mut numbers = 0..;
    let mut await_validation = |node| {
        strip_signatures(&internet, false);
        until("validation", || {
            internet.dig(node, &[&format!("n{}.good.alfa", numbers.next().expect("it is endless"))]);
            verdict(&internet, node, INTERNAL) == "SERVFAIL"
        });
    };
    second.terminate();
    let before = metazone(&first);
    await_validation(FIRST);
    until("the stored verdict", || metazone(&first) != before);
    // The node that has accepted the upstream needs signatures of its own.
    strip_signatures(&internet, true);
    second.start();
    until("the other node's verdict", || metazone(&first) == metazone(&second));
    assert_eq!(verdict(&internet, SECOND, INTERNAL), "insecure");
    await_validation(SECOND);
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn an_upstream_that_withholds_keys_keeps_working() {
    let internet = with_routers("incomplete");
    let node = internet.node(FIRST, &[]);
    output(&node, &format!("settings set resolver.upstreams {NO_KEYS}"));
    // The AD bit is that of the upstream, which runs on the same machine.
    assert_eq!(["www.good.alfa", "www.plain.alfa"].map(|name| verdict(&internet, FIRST, name)), ["secure", "insecure"]);
    assert!(output(&node, "status").contains("its answers are not validated"));
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn one_command_takes_over_the_dns64_of_an_upstream() {
    for was_validated in [false, true] {
        let internet = with_routers("dns64");
        let mut node = internet.node(FIRST, &["--upstream", DNS64]);
        if was_validated {
            let before = output(&node, "zone show catalog.grapevine.invalid");
            assert_eq!(verdict(&internet, FIRST, EXPIRED), "SERVFAIL");
            until("the stored verdict", || output(&node, "zone show catalog.grapevine.invalid") != before);
        }
        node.terminate();
        fs::write(internet.path("internet/dns64"), "").expect("it is ours");
        node.start();
        let address = || internet.dig(FIRST, &["+short", "www.plain.alfa", "AAAA"]).trim().to_owned();
        assert_eq!(address(), if was_validated { "" } else { "64:ff9b::c000:201" });
        internet.dig(FIRST, &["www.good.alfa"]);
        until("the remark", || output(&node, "status").contains("DNS64"));
        assert_eq!(output(&node, "status").contains("not validated"), !was_validated);
        output(&node, &offered(&output(&node, "status")));
        assert!(address().starts_with("64:ff9b::"));
        assert!(internet.dig(FIRST, &[EXPIRED]).contains("Signature Expired"));
        assert!(!output(&node, "status").contains("DNS64"));
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn an_unvalidated_upstream_answers_only_while_the_validated_ones_fail() {
    let internet = with_routers("slow");
    let node = internet.node(FIRST, &[]);
    let both = format!("{SLOW_NAMES} {NO_DNSSEC}");
    for (order, upstreams, fallback) in
        [("fastest", &*both, "[]"), ("given", &both, "[]"), ("given", SLOW_NAMES, NO_DNSSEC)]
    {
        output(&node, &format!("settings set resolver.order {order}"));
        output(&node, &format!("settings set resolver.upstreams {upstreams}"));
        output(&node, &format!("settings set resolver.fallback {fallback}"));
        assert!(internet.dig(FIRST, &["slow.good.alfa"]).contains(" ad;"), "{order}: {upstreams}");
        assert_eq!(verdict(&internet, FIRST, "www.good.bravo"), "secure", "{order}: {upstreams}");
        strip_signatures(&internet, true);
        assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "insecure", "{order}: {upstreams}");
        strip_signatures(&internet, false);
    }
    output(&node, &format!("settings set resolver.upstreams {NO_DNSSEC} {SLOW_NAMES}"));
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "insecure", "the user has put it first");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn the_first_query_goes_to_the_upstream_that_can_be_validated() {
    let internet = with_routers("first");
    let _node = internet.node(FIRST, &["--upstream", NO_DNSSEC, "--upstream", ROUTER]);
    until("a validated answer", || verdict(&internet, FIRST, "www.good.alfa") == "secure");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn an_expired_answer_without_validation_does_not_replace_a_bogus_one() {
    let internet = with_routers("stale");
    let node = internet.node(FIRST, &[]);
    output(&node, "settings set resolver.max-ttl 1");
    output(&node, &format!("settings set resolver.upstreams {SLOW_NAMES}"));
    strip_signatures(&internet, true);
    output(&node, &format!("settings set resolver.fallback {ROUTER}"));
    assert_eq!(verdict(&internet, FIRST, "nas.expired.alfa"), "insecure");
    strip_signatures(&internet, false);
    until("the bogus answer", || verdict(&internet, FIRST, "nas.expired.alfa") == "SERVFAIL");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_new_router_that_fails_the_probe_can_be_accepted() {
    let internet = with_routers("noroot");
    let mut node = internet.node(FIRST, &["--upstream", NO_ROOT]);
    let before = output(&node, "zone show catalog.grapevine.invalid");
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "secure");
    until("the stored verdict", || output(&node, "zone show catalog.grapevine.invalid") != before);
    node.terminate();
    strip_signatures(&internet, true);
    node.start();
    output(&node, &offered(&internet.dig(FIRST, &["www.good.alfa"])));
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "insecure");
    assert!(output(&node, "change list").contains("without DNSSEC signatures"));
    assert!(said(&node.ctl(&["undo", "--yes"])).contains("is validated again"));
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn no_other_upstream_resolves_a_name_that_a_filter_blocks() {
    let internet = with_routers("filter");
    let node = internet.node(FIRST, &[]);
    output(&node, &format!("settings set resolver.upstreams {FILTER}"));
    output(&node, &format!("settings set resolver.fallback {UNBOUND}"));
    // So many that an upstream with bogus answers would count as failing.
    for number in 0..10 {
        assert_eq!(verdict(&internet, FIRST, &format!("ads{number}.good.alfa")), "SERVFAIL");
    }
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "secure");
    // The address of a block page looks like a forgery.
    output(&node, "settings set resolver.order given");
    output(&node, &format!("settings set resolver.upstreams {LIAR} {UNBOUND}"));
    assert_eq!(verdict(&internet, FIRST, "www.good.bravo"), "SERVFAIL");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_bogus_answer_is_not_retried_at_an_unvalidated_upstream() {
    let internet = with_routers("retried");
    let node = internet.node(FIRST, &[]);
    output(&node, "settings set resolver.order given");
    for (upstreams, fallback) in [(format!("{LIAR} {NO_DNSSEC}"), "[]"), (LIAR.to_owned(), NO_DNSSEC)] {
        output(&node, &format!("settings set resolver.upstreams {upstreams}"));
        output(&node, &format!("settings set resolver.fallback {fallback}"));
        // So many that the first upstream counts as failing.
        for number in 0..10 {
            assert_eq!(verdict(&internet, FIRST, &format!("n{number}.good.alfa")), "SERVFAIL", "{upstreams}");
        }
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn invalid_signatures_never_end_validation() {
    let internet = with_routers("invalid");
    // The public root's keys do not fit this root.
    let config = internet.path("empty.toml");
    fs::write(&config, "").expect("it is ours");
    let node = internet.node(FIRST, &["--upstream", ROUTER, "--config", text(&config)]);
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "SERVFAIL");
    assert!(output(&node, "upstream accept-unsigned").contains("nothing was changed"));
    assert_eq!(verdict(&internet, FIRST, "www.plain.alfa"), "SERVFAIL");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn only_a_route_to_a_public_address_is_validated() {
    let internet = with_routers("routes");
    let node = internet.node(FIRST, &["--upstream", UNBOUND]);
    for (upstream, expected) in [(ROUTER, "insecure"), (PUBLIC_ROUTER, "SERVFAIL")] {
        output(&node, &format!("settings set resolver.routes good.alfa={upstream}"));
        assert_eq!(verdict(&internet, FIRST, INTERNAL), expected, "{upstream}");
    }
    assert_eq!(verdict(&internet, FIRST, "www.good.alfa"), "secure");
    output(&node, &format!("settings add resolver.routes .={ROUTER}"));
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "SERVFAIL", "a route for the root is the default");

    for line in [
        "link add lan type veth peer name other",
        "address add 198.18.80.1/24 dev lan",
        "link set other up",
        "link set lan up",
    ] {
        assert!(internet.exec("ip", &Vec::from_iter(line.split(' '))).status().expect("ip runs").success(), "{line}");
    }
    until("the exemption of the node's own network", || verdict(&internet, FIRST, INTERNAL) == "insecure");
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_negative_trust_anchor_applies_to_cached_answers_on_all_nodes_until_it_ends() {
    let internet = with_routers("anchors");
    let [first, second] = pair(&internet, ROUTER);
    let have = |expected: &str| [FIRST, SECOND].iter().all(|node| verdict(&internet, node, EXPIRED) == expected);
    assert!(have("SERVFAIL"));
    let explanation = output(&first, &format!("explain {EXPIRED}"));
    assert!(explanation.contains("An internal name needs a route"), "{explanation}");
    let command = offered(&explanation);
    output(&first, &command);
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "insecure");
    until("the anchor", || have("insecure"));
    assert_eq!(verdict(&internet, FIRST, "www.bogus.alfa"), "SERVFAIL");
    assert!(output(&second, "nta list").contains(EXPIRED));
    output(&second, &format!("nta remove {EXPIRED}"));
    until("the removal", || have("SERVFAIL"));

    output(&first, "nta add expired.alfa");
    until("the anchor of the domain", || have("insecure"));
    output(&first, "nta add expired.alfa --for 1s");
    until("the expiry", || have("SERVFAIL"));
    assert!(output(&first, "nta list").contains("there are no"));
    for wrong in [
        "add .",
        "add *.alfa",
        "add http://alfa/",
        "add alfa --for 8d",
        "add alfa --for 0s",
        "add alfa --for soon",
        "remove alfa",
    ] {
        assert!(!first.ctl(&Vec::from_iter(["nta"].into_iter().chain(wrong.split(' ')))).status.success(), "{wrong}");
    }
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_negative_trust_anchor_applies_to_full_recursion() {
    let internet = Internet::start("rootanchor");
    let node = internet.node(FIRST, &["--upstream", "root", "--config", &internet.validating()]);
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "SERVFAIL");
    output(&node, "nta add expired.alfa");
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "insecure");
    output(&node, "nta remove expired.alfa");
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "SERVFAIL");
}

/// A node that the previous release has given these settings, after its upgrade.
fn upgraded(internet: &Internet, settings: &[String]) -> Node {
    let mut node = internet.node(FIRST, &[]);
    node.terminate();
    fs::remove_dir_all(&node.data).expect("it is ours");
    *node.wrapper.last_mut().expect("the program") = release(PREVIOUS);
    node.start();
    settings.iter().for_each(|setting| drop(output(&node, &format!("settings set {setting}"))));
    node.terminate();
    *node.wrapper.last_mut().expect("the program") = PROGRAM.to_owned();
    node.start();
    node
}

#[test]
#[ignore = "needs root, needs history: runs the previous release in a network namespace"]
fn an_upgraded_cluster_with_a_private_forwarder_validates_only_after_a_command() {
    let internet = with_routers("inherited");
    let mut node = upgraded(&internet, &[format!("resolver.upstreams {ROUTER}")]);
    for _ in 0..2 {
        assert_eq!(verdict(&internet, FIRST, INTERNAL), "insecure");
        // Signatures in an answer change nothing.
        assert!(internet.dig(FIRST, &["+dnssec", "www.good.alfa"]).contains("RRSIG"));
        assert_eq!(verdict(&internet, FIRST, "nas.good.alfa"), "insecure");
        until("the stored exemption", || !output(&node, "status --check").contains("all members are upgraded"));
        node.terminate();
        node.start();
    }
    output(&node, &offered(&output(&node, "status")));
    assert_eq!(verdict(&internet, FIRST, INTERNAL), "SERVFAIL");
    assert!(!output(&node, "status").contains("DNSSEC"));
}

#[test]
#[ignore = "needs root, needs history: runs the previous release in a network namespace"]
fn an_upgrade_validates_a_public_forwarder_and_keeps_the_existing_routes_exempt() {
    let internet = with_routers("existing");
    let settings =
        [format!("resolver.upstreams {PUBLIC_ROUTER}"), format!("resolver.routes good.alfa={PUBLIC_ROUTER}")];
    let mut node = upgraded(&internet, &settings);
    assert_eq!(verdict(&internet, FIRST, INTERNAL), "insecure");
    assert_eq!(verdict(&internet, FIRST, EXPIRED), "SERVFAIL");
    output(&node, &format!("settings add resolver.routes good.bravo={PUBLIC_ROUTER}"));
    output(&node, &format!("settings set resolver.upstreams {ROUTER}"));
    node.terminate();
    node.start();
    for (name, expected) in [(INTERNAL, "insecure"), ("www.good.bravo", "secure"), (EXPIRED, "SERVFAIL")] {
        assert_eq!(verdict(&internet, FIRST, name), expected, "{name}");
    }
    let list = said(&node.ctl(&["upstream", "list"]));
    let is_validated = |domain| list.lines().find(|line| line.contains(domain)).map(|line| line.ends_with("yes"));
    assert_eq!([" good.alfa. ", " good.bravo. ", " . "].map(is_validated), [false, true, true].map(Some), "{list}");
}
