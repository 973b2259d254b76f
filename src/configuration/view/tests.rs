//! Laws of views, on random input.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use grapevine_dns::master::{ZoneFile, render};
use grapevine_dns::observation::{AliasObservation, AliasTarget, Observation, replace_observations};
use grapevine_dns::zone::{Change, Name, Prerequisite, Rdata, Record, RecordType, Soa, Zone, ZoneSet, metazone_name};
use ipnet::IpNet;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::dnssec::{Algorithm, Denial, KeyUse, PlannedKey, Signer, SigningPlan, ZoneKey};

const HEAD: &str = "@ SOA ns.other. host 7 1 1 1 60\n@ NS ns.other.\n";

fn file(origin: &str, text: &[u8]) -> ZoneFile {
    ZoneFile::parse("zone", text, &origin.parse().expect("a name"), &mut |_| Err(String::new())).expect("a zone")
}

fn zone(origin: &str, lines: &str) -> Zone {
    file(origin, format!("$TTL 60\n{lines}").as_bytes()).zone().clone()
}

fn view(name: &str, networks: Vec<IpNet>) -> View {
    View { name: name.parse().expect("a name"), networks }
}

fn signer(denial: Option<Denial>) -> Signer {
    let (signer, key) = (Signer::default(), ZoneKey::new(Algorithm::Ecdsa, &[1; 32], true).expect("a key"));
    let plan = |denial| {
        SigningPlan::new(
            "example.".parse().expect("a name"),
            1_800_000_000,
            vec![PlannedKey { is_for: KeyUse::Current, key }],
            denial,
        )
    };
    signer.set_plans(Vec::from_iter(denial.map(plan).map(|plan| SigningPlan { from_serial: 1, ..plan })));
    signer
}

/// The served zones of the base and of the view.
fn serve(state: &mut ViewZones, signer: &Signer, base: &Zone, overlay: &Zone) -> [Arc<Zone>; 2] {
    let zones =
        ZoneSet::new([Zone::new(metazone_name(), Soa::inherited(), 1), base.clone(), overlay.clone()].map(Arc::new));
    let (public, views) = state.of(&Arc::new(zones), &Views::new([&view("in", Vec::new())]), signer);
    assert!(public.get(overlay.origin()).is_none());
    [&*public, &views[0]].map(|zones| Arc::clone(zones.get(base.origin()).expect("it is served")))
}

#[test]
fn the_differences_to_any_zone_compose_to_that_zone_and_its_chain() {
    const NAMES: [&str; 8] = ["a", "b", "*.b", "c.b", "cut", "ns.cut", "x.y.cut", "e.f.g"];
    const DATA: [&str; 9] = [
        "",
        "",
        "A 192.0.2.1",
        "A 192.0.2.1\n AAAA ::1",
        "A 192.0.2.2\n TXT a",
        "TXT a\n HTTPS 1 .",
        "CNAME a",
        "NS ns.cut",
        "9 TXT a",
    ];
    for denial in [None, Some(Denial::Nsec), Some(Denial::Nsec3)] {
        let (mut rng, mut state, cluster) = (StdRng::seed_from_u64(69), ViewZones::default(), signer(denial));
        let (mut data, mut text) = ([[""; 8]; 2], b"; by hand\n$TTL 60\n".to_vec());
        for step in 0..400 {
            data[rng.random_range(0..2)][rng.random_range(0..8)] = DATA.choose(&mut rng).expect("some");
            let lines = |data: [&str; 8]| {
                String::from_iter(
                    NAMES.iter().zip(data).filter(|it| !it.1.is_empty()).map(|(name, data)| format!("{name} {data}\n")),
                )
            };
            let head = if step % 20 < 3 { HEAD.replace("7 1", "100000012 5") } else { HEAD.replace('7', "100000008") };
            let (base, full) =
                (zone("example.", &(HEAD.to_owned() + &lines(data[0]))), zone("example.", &(head + &lines(data[1]))));
            let overlay = differences(&base, &full).in_view(&"in".parse().expect("a name")).expect("short names");
            let expected = signer(denial).signed_zones(&Arc::new(ZoneSet::new([Arc::new(full)])));
            assert_eq!(
                serve(&mut state, &cluster, &base, &overlay)[1].to_content(),
                expected.iter().next().expect("one").to_content()
            );

            text = file("example.@in", &text).patch(&overlay, None).pop().map_or(text, |(_, patched)| patched);
            for text in [&text, &render(&overlay, None)] {
                assert!(*file("example.@in", text).zone() == overlay, "{}", String::from_utf8_lossy(text));
            }
        }
    }
}

#[test]
fn a_view_shares_the_memory_of_its_base_after_any_number_of_edits() {
    let (mut state, signer) = (ViewZones::default(), signer(Some(Denial::Nsec)));
    let overlay = zone("example.@in", "h1 A 10.0.0.1\nlab NS ns.lab\nns.lab A 10.0.0.2\n");
    let mut base = zone("example.", &format!("{HEAD}$GENERATE 1-1000 h$ A 192.0.2.1\nx.lab TXT x\n"));
    for host in (2..600).step_by(2) {
        base.set(&format!("h{host}.example.").parse().expect("a name"), Vec::new());
        let [public, own] = serve(&mut state, &signer, &base, &overlay);
        assert!(own.blocks().filter(|it| public.block(it.owner()).is_none_or(|other| !it.is_same(other))).count() < 20);
    }
}

#[test]
fn the_narrowest_network_wins_and_a_scope_is_the_widest_prefix_within_one_view() {
    let (mut rng, address) = (StdRng::seed_from_u64(69), |last: u8| IpAddr::from([255, 255, 255, last]));
    for _ in 0..50 {
        let mut network = |_| IpNet::new_assert(address(rng.random()), rng.random_range(25..=32)).trunc();
        let all = ["a", "b", "c"].map(|name| view(name, (0..3).map(&mut network).collect()));
        let expected = |client: IpAddr| {
            let networks = all.iter().enumerate().flat_map(|(at, view)| view.networks.iter().map(move |it| (at, it)));
            networks.filter(|(_, it)| it.contains(&client)).min_by_key(|(_, it)| 32 - it.prefix_len()).map(|(at, _)| at)
        };
        let (views, clients) = (Views::new(&all), Vec::from_iter((0..=255).map(address).map(|it| (it, expected(it)))));
        for (client, view) in &clients {
            let is_uniform = |length| {
                clients.iter().all(|(other, its)| its == view || !IpNet::new_assert(*client, length).contains(other))
            };
            let scope = views.scope(*client);
            assert!(views.of_address(*client) == *view && is_uniform(scope) && (scope == 24 || !is_uniform(scope - 1)));
        }
    }
    let all = Views::new([&view("all", vec![IpNet::default()])]);
    assert_eq!(
        [address(1), Ipv4Addr::UNSPECIFIED.into(), "::1".parse().expect("an address")].map(|it| all.of_address(it)),
        [Some(0), None, None]
    );
}

#[test]
fn qualified_names_are_printed_as_they_are_parsed() {
    for (text, plain) in [("www.example.@in-1.", "www.example."), ("@in.", "."), (r"a\@in.", r"a\@in.")] {
        let name: Name = text.parse().expect("a name");
        assert_eq!([name.to_string(), name.without_view().to_string()], [text, plain]);
    }
}

#[test]
fn the_cache_of_signatures_grows_with_an_overlay() {
    let (mut state, signer, base) = (ViewZones::default(), signer(Some(Denial::Nsec)), zone("example.", HEAD));
    serve(&mut state, &signer, &base, &zone("example.@in", ""));
    let [_, own] = serve(&mut state, &signer, &base, &zone("example.@in", "$GENERATE 1-100 h$ A 10.0.0.1\n"));
    let sign = || Vec::from_iter(own.iter().filter_map(|it| own.made_signatures(it, it.rrsets().next()?).pop()));
    assert!(sign().iter().zip(sign()).filter(|(first, second)| Arc::ptr_eq(first, second)).count() > 95);
}

#[test]
fn delegations_and_dnames_displace_each_other_with_their_ds_records() {
    let cut = format!("NS ns.other.\n DS 1 13 2 {}", "0".repeat(64));
    for (in_base, own, count) in [(&*cut, "DNAME other.", 1), ("DNAME other.", "NS ns.other.", 1), (&cut, "HIDE NS", 0)]
    {
        let (base, overlay) =
            (zone("example.", &format!("{HEAD}a {in_base}\n")), zone("example.@in", &format!("a {own}\n")));
        assert_eq!(
            serve(&mut ViewZones::default(), &signer(None), &base, &overlay)[1].record_count(),
            2 + count,
            "{own}"
        );
    }
}

#[test]
fn prerequisites_see_the_written_records_of_the_base_and_the_addresses_of_its_aliases() {
    let name = |label: &str| format!("{label}.example.").parse::<Name>().expect("a name");
    let lines = "a A 192.0.2.1\n A 192.0.2.2\n CHECK maintenance=192.0.2.2\nb ALIAS other.\n";
    let found = AliasObservation {
        target: "other.".parse().expect("a name"),
        state: AliasTarget::Answers,
        addresses: [IpAddr::from([192, 0, 2, 3])].into(),
    };
    let Change::Observe(change) = replace_observations(&name("b"), [], [Observation::Alias(found)]) else { panic!() };
    let mut base = zone("example.", &format!("{HEAD}{lines}"));
    base.change_observations(&change);
    let zones = ZoneSet::new([Arc::new(base)]);
    let is_met = |own, it| overlay_prerequisites(vec![it], &zones, &zone("example.@in", own)).is_ok();
    let exactly = |label, last: &[u8]| {
        let rdatas = last.iter().map(|last| Rdata::new([192, 0, 2, *last].as_slice()));
        Prerequisite::RrsetIs(name(label), RecordType::A, rdatas.collect())
    };
    assert!(is_met("", exactly("a", &[1, 2])) && !is_met("", exactly("a", &[1])));
    assert!(is_met("", exactly("b", &[3])) && !is_met("", exactly("b", &[1])));
    for own in ["b HIDE A\n", "b HIDE ALIAS\n"] {
        assert!(is_met(own, Prerequisite::RrsetMissing(name("b"), RecordType::A)), "{own}");
    }
}

#[test]
fn an_update_adds_a_dname_or_a_delegation_only_if_it_deletes_the_other() {
    let (owner, overlay) = ("a.example.@in".parse::<Name>().expect("a name"), zone("example.@in", ""));
    for (old, new) in [(RecordType::NS, RecordType::DNAME), (RecordType::DNAME, RecordType::NS)] {
        let base = zone("example.", &format!("{HEAD}a {old} other.\n"));
        let rdata = Rdata::new(b"\x05other\0".as_slice());
        let add = Change::Add(Record { owner: owner.clone(), rtype: new, ttl: 60, rdata });
        let refusal = |changes| overlay_changes(changes, &base, &overlay).err();
        assert_eq!(refusal(vec![add.clone()]), Some(ViewRefusal::DelegatedDname(owner.clone())));
        assert_eq!(refusal(vec![add, Change::RemoveRrset { owner: owner.clone(), rtype: old }]), None);
    }
}
