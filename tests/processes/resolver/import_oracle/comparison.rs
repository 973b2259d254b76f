//! Compares the answers of a program with those of a node.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::Value;

use super::config::{Config, NAMES, UPSTREAMS};
use super::excuses::Difference;
use super::{dnsmasq, unbound};
use crate::support::harness::*;
use crate::support::stock::StockProgram;
use crate::support::upstream::{Outcome, Upstream};

/// How many seconds two caches may have aged differently.
const TTL_SLACK: u32 = 25;
/// The most differences that are printed for one configuration.
const MAX_SHOWN: usize = 5;

#[test]
#[ignore = "only with --all: an import oracle"]
fn every_difference_from_dnsmasq_is_reported() {
    compare(dnsmasq::generate, dnsmasq::start);
}

#[test]
#[ignore = "only with --all: an import oracle"]
fn every_difference_from_unbound_is_reported() {
    compare(unbound::generate, unbound::start);
}

fn compare(generate: fn(&mut Config), start: fn(&Path, SocketAddr) -> StockProgram) {
    let number = |name, default| std::env::var(name).map_or(default, |it| it.parse::<u64>().expect("a number"));
    let (first, count) = (number("GRAPEVINE_IMPORT_SEED", 1), number("GRAPEVINE_IMPORT_CONFIGS", 12));
    let upstreams = Vec::from_iter((0..2 * UPSTREAMS).map(|index| upstream(index % UPSTREAMS)));
    let (questions, mut explained, mut failed) = (questions(), 0, Vec::new());
    for seed in first..first + count {
        let scene = Scene::new();
        let mut config = Config::new(seed, &scene.path("old"), upstreams.iter().map(|it| it.address.port()).collect());
        generate(&mut config);
        config.write();
        let (node, at) = (scene.serving_node("new"), free_address());
        let program = start(&config.directory, at);
        let report: Value = serde_json::from_str(&node.told(&[
            "resolver",
            "import",
            "--json",
            "--yes",
            text(&config.directory.join("main.conf")),
        ]))
        .expect("JSON");
        let reported = report["options"]["reported"].as_array().expect("a list").iter();
        let reported = Vec::from_iter(
            reported.map(|it| (it["place"].as_str().map_or_default(|place| config.line(place)), word(&it["reason"]))),
        );
        wait_for("the program", || Outcome::of(at, "localhost").rcode.ok_or_else(|| (seed, program.log())));
        let differences = questions.iter().filter_map(|question| difference(question, at, node.dns));
        let (known, open): (Vec<_>, Vec<_>) =
            differences.partition(|it| reported.iter().any(|(line, reason)| it.is_explained_by(line, reason)));
        explained += known.len();
        if !open.is_empty() {
            failed.push(seed);
            println!("seed {seed}: {:?}", config.files);
            for Difference { name, rtype, old, new } in open.iter().take(MAX_SHOWN) {
                println!("  {name} {rtype}: {old} {:?} there, {new} {:?} here", old.ttl, new.ttl);
            }
        }
    }
    println!("{count} configurations, {} queries, {explained} reported differences", count * questions.len() as u64);
    assert!(failed.is_empty(), "{} configurations have unreported differences: {failed:?}", failed.len());
}

/// Its answers show its number. Names that begin with `x` or `y` have private addresses, and those with `b` have no IPv6.
fn upstream(number: usize) -> Upstream {
    Upstream::start(move |name, rtype| match (rtype, name.chars().next()) {
        ("A", Some('x')) => "A 10.9.9.9".to_owned(),
        ("A", Some('y')) => "A 127.0.0.2".to_owned(),
        ("A", _) => format!("A 198.18.{number}.1"),
        ("AAAA", first) if first != Some('b') => format!("AAAA 2001:2::{number}"),
        ("TXT" | "PTR", _) => format!("{rtype} upstream{number}."),
        ("MX", _) => format!("MX 1 upstream{number}."),
        ("HTTPS", _) => format!("HTTPS 1 upstream{number}."),
        _ => String::new(),
    })
}

fn questions() -> Vec<String> {
    let names = NAMES
        .iter()
        .flat_map(|name| [(*name).to_owned(), format!("x.{name}")])
        .chain(["printer", "printer.lan", "y.example"].map(str::to_owned));
    let mut questions =
        Vec::from_iter(names.flat_map(|name| ["A", "AAAA", "TXT", "MX"].map(|rtype| format!("{name} {rtype}"))));
    questions.extend(NAMES.map(|name| format!("alias.{name} A")));
    let rare_types = ["HTTPS", "CAA", "NAPTR", "NS", "SOA"];
    questions
        .extend(NAMES[..3].iter().chain(&NAMES[5..7]).flat_map(|name| rare_types.map(|it| format!("{name} {it}"))));
    questions.extend(["www.home.arpa A", "www.test A", "alias.x A", "ip-10-0-0-7.b.example A"].map(str::to_owned));
    questions.push(format!("1.{}d.f.ip6.arpa PTR", "0.".repeat(29)));
    questions.extend(
        ["1.0.0.10", "2.0.0.10", "7.0.0.10", "1.1.0.10", "1.0.19.198"].map(|it| format!("{it}.in-addr.arpa PTR")),
    );
    questions.extend(["_s._tcp.lan SRV", "www.other A 127.0.0.9", "www.other A 127.0.0.10"].map(str::to_owned));
    questions
}

fn difference(question: &str, program: SocketAddr, node: SocketAddr) -> Option<Difference<'_>> {
    // dnsmasq applies its minimum TTL only to answers from its cache.
    let [first, cached, new] = [program, program, node].map(|server| Outcome::of(server, question));
    let old = if cached.data == first.data && !cached.data.is_empty() { cached } else { first };
    let mut words = question.split(' ');
    let (name, rtype) = (words.next()?, words.next()?);
    // The programs' default TTLs for local records are not imported, and blocked answers have their own.
    let ttls = old.ttl.zip(new.ttl).filter(|(old, new)| rtype == "A" && ![0, 3600].contains(old) && *new > 10);
    let is_same = (old.rcode, &old.data) == (new.rcode, &new.data)
        && ttls.is_none_or(|(old, new)| old.abs_diff(new) <= TTL_SLACK);
    (!is_same).then_some(Difference { name, rtype, old, new })
}
