//! A node and Unbound validate the same answers. `GRAPEVINE_SEED` selects other trees.

use std::collections::BTreeMap;

use domain::base::iana::ExtendedErrorCode;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::tree::Tree;
use super::verdict::Verdict;
use super::zone::{DAY, Denial, Flaw, Zone};
use crate::support::harness::rounds;

/// Algorithms 5, 7, 8, 10, 13, 14 and 15.
const ALGORITHMS: [&str; 7] =
    ["RSASHA1", "RSASHA1-NSEC3-SHA1", "RSASHA256", "RSASHA512", "ECDSAP256SHA256", "ECDSAP384SHA384", "ED25519"];
const DENIALS: [Denial; 4] =
    [Denial::Nsec, Denial::Nsec3 { iterations: 0 }, Denial::Nsec3 { iterations: 150 }, Denial::OptOut];
const FLAWS: [Flaw; 16] = [
    Flaw::Unsigned,
    Flaw::WithoutDs,
    Flaw::UnknownAlgorithm,
    Flaw::UnknownDigest,
    Flaw::WrongDs,
    Flaw::RemovedDs,
    Flaw::RemovedKeys,
    Flaw::ChangedAddress,
    Flaw::AddedAddress,
    Flaw::RemovedAddress,
    Flaw::RemovedName,
    Flaw::RemovedDenials,
    Flaw::StrippedAddress,
    Flaw::StrippedDenials,
    Flaw::StrippedZone,
    Flaw::ForeignSigner,
];
/// The number of zones in the longest chain of delegations.
const DEPTH: usize = 12;

/// The queries for each zone: names relative to it, and their types. Three cases are left out, because Unbound 1.17 is wrong
/// about them. It refuses a query for the CNAME of a DNAME, and accepts NODATA for a wildcard that is the next name in an NSEC record;
/// Unbound 1.26 agrees with the node there. Both refuse NODATA from an insecure zone behind a wildcard CNAME of an ancestor.
const QUERIES: [(&str, &str); 19] = [
    ("", "SOA DS DNSKEY A"),
    ("www.", "A AAAA TXT MX AFSDB KX SRV DS ANY"),
    ("mail.", "A"),
    ("nope.", "A DS"),
    ("a.b.nope.", "A"),
    ("below.www.", "A"),
    ("empty.", "A DS"),
    ("b.empty.", "A"),
    ("x.wild.", "A AAAA"),
    ("x.y.wild.", "A"),
    ("*.wild.", "A"),
    ("host.wild.", "A"),
    ("empty.wild.", "A"),
    ("x.empty.wild.", "A"),
    ("alias.", "A AAAA CNAME"),
    ("dangling.", "A"),
    ("x.aliases.", "A"),
    ("www.moved.", "A AAAA"),
    ("alias.moved.", "A"),
];

/// A chain of good zones with all algorithms and denials, a zone for each flaw, and some zones below those.
fn generate(rng: &mut StdRng) -> Vec<Zone> {
    let add = |zones: &mut Vec<Zone>, parent: usize, flaw: Flaw, rng: &mut StdRng| {
        let (number, between) = (zones.len(), if rng.random_bool(0.3) { "between." } else { "" });
        let origin = format!("z{number}.{between}{}", zones[parent].origin.trim_start_matches('.'));
        let (algorithm, digest) = (ALGORITHMS[number % ALGORITHMS.len()], *[1, 2, 4].choose(rng).expect("not empty"));
        // Algorithm 5 is from before NSEC3.
        let denial = if algorithm == "RSASHA1" { Denial::Nsec } else { *DENIALS.choose(rng).expect("not empty") };
        zones.push(Zone { algorithm, digest, denial, flaw, ..Zone::new(&origin) });
        number
    };
    let mut zones = vec![Zone { algorithm: "RSASHA256", ..Zone::new(".") }];
    for parent in 0..DEPTH {
        add(&mut zones, parent, Flaw::None, rng);
    }
    for flaw in FLAWS {
        add(&mut zones, rng.random_range(0..=DEPTH), flaw, rng);
    }
    for period in [[-20 * DAY, -2 * DAY], [2 * DAY, 20 * DAY]] {
        let number = add(&mut zones, rng.random_range(0..=DEPTH), Flaw::None, rng);
        zones[number].period = period;
    }
    zones.push(Zone { denial: Denial::Nsec3 { iterations: 151 }, ..Zone::new("costly.") });
    for parent in [zones.len() - 1].into_iter().chain([(); 5].map(|()| rng.random_range(DEPTH..zones.len()))) {
        add(&mut zones, parent, *[Flaw::None, Flaw::Unsigned].choose(rng).expect("not empty"), rng);
    }
    zones.push(Zone::new("unsigned.").with(Flaw::Unsigned));
    for number in 1..zones.len() {
        zones[number].neighbour = zones[rng.random_range(1..zones.len())].origin.clone();
    }
    zones
}

#[test]
fn the_verdicts_about_generated_zones_are_those_of_unbound() {
    let first: u64 = std::env::var("GRAPEVINE_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    for seed in first..first + rounds(4) {
        let zones = generate(&mut StdRng::seed_from_u64(seed));
        let mut tree = Tree::start(&zones);
        let (reference, node) = (tree.reference(), tree.node("node", &tree.forwarder.to_string(), "tls"));
        let (mut counts, mut differences) = (BTreeMap::<_, u32>::new(), Vec::new());
        for zone in &zones[1..] {
            for (name, rtype) in QUERIES.iter().flat_map(|(name, types)| types.split(' ').map(move |it| (name, it))) {
                let name = format!("{name}{}", zone.origin);
                let [expected, found] = [reference, node.dns].map(|server| Verdict::of(server, &name, rtype));
                *counts.entry(expected.word()).or_default() += 1;
                let is_equal = (expected.rcode, expected.word()) == (found.rcode, found.word())
                    && (expected.records == found.records || rtype == "ANY");
                // NSD itself fails for some damaged zones.
                let needs_reason =
                    || found.word() == "bogus" && Verdict::of(tree.forwarder, &name, rtype).word() != "bogus";
                if !is_equal || found.reason.is_empty() && needs_reason() {
                    differences.push(format!("{name} {rtype} in {zone:?}\n  Unbound: {expected:?}\n  node: {found:?}"));
                }
            }
        }
        assert!(differences.is_empty(), "seed {seed}, {} differences:\n{}", differences.len(), differences.join("\n"));
        assert!(counts.len() == 3 && counts.values().all(|count| *count > 100), "seed {seed}: {counts:?}");
    }
}

#[test]
fn every_transport_validates_and_the_extended_error_names_the_problem_and_the_zone() {
    let flawed = |origin, flaw| Zone { algorithm: "ED25519", ..Zone::new(origin).with(flaw) };
    let broken = [
        (flawed("changed.", Flaw::ChangedAddress), ExtendedErrorCode::DNSSEC_BOGUS),
        (flawed("stripped.", Flaw::StrippedAddress), ExtendedErrorCode::RRSIGS_MISSING),
        (flawed("foreign.", Flaw::ForeignSigner), ExtendedErrorCode::RRSIGS_MISSING),
        (flawed("rekeyed.", Flaw::WrongDs), ExtendedErrorCode::DNSKEY_MISSING),
        (flawed("denied.", Flaw::RemovedAddress), ExtendedErrorCode::NSEC_MISSING),
        (Zone::new("expired.").valid(-20 * DAY, -60), ExtendedErrorCode::SIGNATURE_EXPIRED),
        (Zone::new("early.").valid(DAY, 20 * DAY), ExtendedErrorCode::SIGNATURE_NOT_YET_VALID),
    ];
    let good = [Zone::new("."), Zone::new("good.")];
    let tree = Tree::start(&Vec::from_iter(good.into_iter().chain(broken.iter().map(|(zone, _)| zone.clone()))));
    for (name, upstream) in [
        ("plain", tree.forwarder.to_string()),
        ("dot", format!("tls://{}#resolver.nic", tree.tls)),
        ("doh", format!("https://{}/dns-query#resolver.nic", tree.https)),
    ] {
        let node = tree.node(name, &upstream, "tls");
        for (zone, code) in &broken {
            let verdict = Verdict::of(node.dns, &format!("www.{}", zone.origin), "A");
            assert_eq!((verdict.word(), verdict.error), ("bogus", Some(*code)), "{name}: {verdict:?}");
            assert!(verdict.reason.contains(&zone.origin), "{name}: {verdict:?}");
            assert_eq!(Verdict::of(node.dns, "www.good.", "A").word(), "secure", "{name}");
        }
    }
}
