//! The derived zone for given written records and observations.

use std::net::IpAddr;
use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::codec::golden::Golden;
use crate::master::{ZoneFile, rdata_to_text};
use crate::variants;
use crate::zone::{Change, CheckRecord, Name, RecordType, Zone};

fn name(text: &str) -> Name {
    Name::parse(text.as_bytes(), Some(&"shop.example.".parse().expect("a name"))).expect("a name")
}

fn ip(last: u8) -> IpAddr {
    IpAddr::from([192, 0, 2, last])
}

fn written(lines: &str, observations: &[(&str, Observation)]) -> Arc<Zone> {
    let text = format!("$TTL 30\n@ SOA a. b. 1 2 3 4 5\n NS a.\n{lines}\n");
    let file = ZoneFile::parse("shop", text.as_bytes(), &name("@"), &mut |_| Err(String::new()));
    let mut zone = file.expect("a zone").zone().clone();
    for (owner, observation) in observations {
        let Change::Observe(change) = replace_observations(&name(owner), [], [observation.clone()]) else { panic!() };
        zone.change_observations(&change);
    }
    Arc::new(zone)
}

fn verdict(last: u8, probe: &str, failure: Option<ProbeFailure>) -> Observation {
    let Ok(CheckRecord::Probe { probe, .. }) = probe.parse() else { panic!("{probe} is no probe") };
    let (address, probe, nodes) = (ip(last), probe.fingerprint(), vec!["ns1".to_owned(), "ns2".to_owned()]);
    Observation::Verdict(Verdict { address, probe, failure, since_s: Some(7), nodes, flaps: 1 })
}

fn dead(last: u8) -> (&'static str, Observation) {
    ("www", verdict(last, "tcp:80", Some(ProbeFailure::Refused)))
}

fn alias(target: &str, state: AliasTarget, addresses: &[u8]) -> (&'static str, Observation) {
    let addresses = addresses.iter().copied().map(ip).collect();
    ("www", Observation::Alias(AliasObservation { target: name(target), state, addresses }))
}

/// The derived records of `www`, without the common prefix of addresses.
fn served(lines: &str, observations: &[(&str, Observation)]) -> String {
    let zone = derive(&written(lines, observations), None);
    let Some(entry) = zone.get(name("www").as_wire()) else { return "NXDOMAIN".to_owned() };
    let rrsets = entry.rrsets().filter(|rrset| rrset.rtype != RecordType::ALIAS);
    let texts = rrsets.flat_map(|rrset| rrset.rdatas().map(move |rdata| rdata_to_text(rrset.rtype, rdata)));
    texts.collect::<Vec<_>>().join(" ").replace("192.0.2.", "").replace(".shop.example.", "")
}

#[test]
fn a_checked_name_has_its_working_addresses_or_its_backup_or_all() {
    let works = ("www", verdict(1, "tcp:80", None));
    let of_other_probe = ("www", verdict(1, "tcp:81", Some(ProbeFailure::Refused)));
    for (check, observations, expected) in [
        ("tcp:80", vec![], "1 2"),
        ("tcp:80", vec![dead(1)], "2"),
        ("tcp:80 interval=1s backup=192.0.2.9", vec![dead(1)], "2"),
        ("tcp:80", vec![dead(1), works], "1 2"),
        ("tcp:80", vec![of_other_probe], "1 2"),
        ("tcp:80", vec![dead(1), dead(2)], "1 2"),
        ("tcp:80 backup=192.0.2.9", vec![dead(1), dead(2)], "9"),
        ("tcp:80 backup=192.0.2.9", vec![dead(1), dead(2), dead(9)], "9"),
        ("tcp:80 backup=192.0.2.8,192.0.2.9", vec![dead(1), dead(2), dead(9)], "8"),
        ("tcp:80 backup=2001:db8::9", vec![dead(1), dead(2)], "1 2 2001:db8::9"),
        ("tcp:80\n AAAA 2001:db8::1", vec![dead(1), dead(2)], "1 2 2001:db8::1"),
        ("tcp:80 backup=192.0.2.9\n AAAA 2001:db8::1", vec![dead(1), dead(2)], "9 2001:db8::1"),
        ("maintenance=192.0.2.1\n CHECK maintenance=192.0.2.2\n AAAA 2001:db8::1", vec![], "2001:db8::1"),
        ("maintenance=192.0.2.1", vec![], "2"),
        ("maintenance=192.0.2.1\n CHECK tcp:80", vec![dead(2)], "2"),
        ("maintenance=192.0.2.1\n CHECK maintenance=192.0.2.2", vec![], "1 2"),
        ("maintenance=192.0.2.9\n CHECK tcp:80 backup=192.0.2.9", vec![dead(1), dead(2)], "1 2"),
    ] {
        let lines = format!("www A 192.0.2.1\n A 192.0.2.2\n CHECK {check}");
        assert_eq!(served(&lines, &observations), expected, "{check} with {observations:?}");
    }
    assert_eq!(served("www A 192.0.2.1\n A 192.0.2.2", &[dead(1)]), "1 2", "the check was removed");
    assert_eq!(served("www CHECK tcp:80", &[]), "NXDOMAIN");
    assert_eq!(served("www CHECK tcp:80 backup=192.0.2.9", &[]), "NXDOMAIN");
    assert_eq!(served("www CNAME other\n CHECK tcp:80 backup=192.0.2.9", &[]), "other");
    assert_eq!(served("www ALIAS missing\n CHECK tcp:80 backup=192.0.2.9", &[]), "9");
    assert_eq!(served(r"www TYPE65470 \# 1 ff", &[]), r"\# 1 ff", "other data under the same type number");
}

#[test]
fn an_alias_has_the_observed_addresses_unless_written_ones_replace_them() {
    let (answers, silent) = (AliasTarget::Answers, AliasTarget::Silent(7));
    for (lines, observations, expected) in [
        ("www ALIAS lb", vec![alias("lb", answers, &[1, 2])], "1 2"),
        ("www ALIAS lb", vec![alias("former", answers, &[1])], "1"),
        ("www ALIAS lb", vec![alias("former", answers, &[1]), alias("lb", silent, &[])], ""),
        (
            "www ALIAS lb",
            vec![alias("lb", answers, &[1]), alias("lb", answers, &[2]), alias("lb", silent, &[3])],
            "1 2",
        ),
        ("www ALIAS lb\n A 192.0.2.7", vec![alias("lb", answers, &[1])], "7"),
        ("www ALIAS lb\n AAAA 2001:db8::7", vec![alias("lb", answers, &[1])], "1 2001:db8::7"),
        ("www ALIAS lb\n CHECK tcp:80", vec![alias("lb", answers, &[1, 2]), dead(1)], "2"),
        ("www CNAME other", vec![alias("lb", answers, &[1])], "other"),
        ("", vec![alias("lb", answers, &[1])], "NXDOMAIN"),
    ] {
        assert_eq!(served(lines, &observations), expected, "{lines} with {observations:?}");
    }
}

#[test]
fn mx_and_srv_records_lose_dead_targets_but_not_the_last_one() {
    let lines = "www MX 10 A\n MX 20 b\n SRV 0 0 1 a";
    let dead = |target| ("www", Observation::DeadTarget(name(target)));
    assert_eq!(served(lines, &[dead("a")]), "20 b 0 0 1 a");
    assert_eq!(served(lines, &[dead("a"), dead("b")]), "10 A 20 b 0 0 1 a");
}

#[test]
fn only_a_marked_version_has_a_computed_digest() {
    let lines = format!("@ ZONEMD 1 1 1 {}", "00".repeat(48));
    let (plain, marked) = (written(&lines, &[]), written(&lines, &[("@", Observation::ComputedDigest)]));
    assert!(Arc::ptr_eq(&derive(&plain, None), &plain) && has_wrong_digest(&plain));
    let computed = Arc::new(Zone::from_content(&derive(&marked, None).to_content()));
    assert!(computed.has_digest() && !has_wrong_digest(&computed));
}

proptest! {
    #[test]
    fn any_other_derived_version_leads_to_the_same_zone(
        versions in prop::collection::vec((prop::bits::u16::ANY, prop::bits::u8::ANY), 2..6),
    ) {
        let lines = [
            "www A 192.0.2.1", "www A 192.0.2.2", "www CHECK tcp:80 backup=192.0.2.9", "www ALIAS lb", "www MX 1 a", "www MX 2 b",
            "x.www TXT x", "a.b.c CHECK tcp:80", "@ A 192.0.2.1", "@ A 192.0.2.2", "@ CHECK maintenance=192.0.2.1",
        ];
        let observations =
            [dead(1), dead(2), dead(3), alias("lb", AliasTarget::Answers, &[3, 4]), ("www", Observation::DeadTarget(name("a")))];
        let mut derived = None;
        for (has_line, has_observation) in versions {
            let lines: Vec<_> = (0..lines.len()).filter(|bit| has_line >> bit & 1 == 1).map(|bit| lines[bit]).collect();
            let chosen = (0..observations.len()).filter(|bit| has_observation >> bit & 1 == 1);
            let zone = written(&lines.join("\n"), &chosen.map(|bit| observations[bit].clone()).collect::<Vec<_>>());
            let (next, from_scratch) = (derive(&zone, derived.as_ref()), derive(&zone, None));
            prop_assert_eq!((next.to_content(), next.name_count()), (from_scratch.to_content(), from_scratch.name_count()));
            prop_assert!(!next.has_checks());
            derived = Some(next);
        }
    }
}

#[test]
fn the_golden_observations() {
    let mut golden = Golden::lasting("observations");
    for (label, observation) in [
        ("an alias", alias("lb", AliasTarget::Answers, &[1, 2]).1),
        (
            "a verdict",
            verdict(1, "https:8443/healthz status=200 host=a.example verify=full", Some(ProbeFailure::Status(503))),
        ),
        ("a dead target", Observation::DeadTarget(name("mail"))),
        ("a computed digest", Observation::ComputedDigest),
        ("unknown IPv6 addresses", Observation::UnknownIpv6(name("lb"))),
    ] {
        golden.bytes(label, observation.to_mark().as_wire());
        assert_eq!(Observation::from_mark(&observation.to_mark()), Some(observation));
    }
    variants!(golden, AliasTarget { Answers, Silent(7), Missing(8), Circular });
    variants!(golden, ProbeFailure {
        Refused, Unreachable, ConnectTimeout, ResponseTimeout, Closed, NotHttp, Status(503), Tls, CertificateExpired,
        CertificateNotYetValid, CertificateName, CertificateUntrusted,
    });
    golden.check();
}
