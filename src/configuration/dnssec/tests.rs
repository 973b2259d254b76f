//! Signed versions, built at once and step by step.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Name, Rdata, RecordType, RrsetBuf, Soa, Zone, ZoneSet};
use p256::ecdsa::signature::Verifier;
use p256::ecdsa::{Signature, VerifyingKey};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::zone_signer::{SignatureTable, ZoneSigner};
use super::*;

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

pub(super) fn key(number: u8) -> ZoneKey {
    ZoneKey::new(Algorithm::Ecdsa, &[number; 32], true).expect("a key")
}

pub(super) fn current(number: u8) -> Vec<PlannedKey> {
    vec![PlannedKey { is_for: KeyUse::Current, key: key(number) }]
}

/// The time at which the zone is signed.
pub(super) const NOW_S: u32 = 1_800_000_000;

pub(super) fn plan(from_serial: u32, keys: Vec<PlannedKey>) -> SigningPlan {
    SigningPlan { from_serial, ..SigningPlan::new(name("example."), NOW_S, keys, Denial::Nsec) }
}

fn signer(denial: Denial) -> Arc<ZoneSigner> {
    let plan = SigningPlan { denial, ..plan(1, current(1)) };
    Arc::new(ZoneSigner::new(plan, Arc::new(SignatureTable::new(10))))
}

fn zone(serial: u64) -> Zone {
    let root = Rdata::new([0_u8].as_slice());
    let soa =
        Soa { ttl: 300, mname: root.clone(), rname: root, serial: 0, refresh: 1, retry: 1, expire: 1, minimum: 60 };
    let mut zone = Zone::new(name("example."), soa, serial);
    zone.set(&name("example."), vec![set(RecordType::NS, b"\x02ns\x07example\0")]);
    zone
}

fn set(rtype: RecordType, rdata: &[u8]) -> RrsetBuf {
    RrsetBuf::new(rtype, 300, [&Rdata::new(rdata)])
}

/// Everything in a signed version, as text.
fn shown(signed_zone: &Zone) -> BTreeSet<String> {
    let records = signed_zone.iter().flat_map(|entry| {
        entry.rrsets().flat_map(move |rrset| {
            rrset.rdatas().map(move |rdata| format!("{} {} {rdata:02x?}", entry.name(), rrset.rtype))
        })
    });
    records.collect()
}

#[test]
fn each_step_leads_to_the_view_of_the_whole_zone() {
    let names: Vec<Name> = ["a", "b", "*.b", "c.b", "cut", "ns.cut", "x.y.cut", "d", "e.f.g", "g", "zz"]
        .map(|label| name(&format!("{label}.example.")))
        .to_vec();
    for (seed, denial) in (0..).zip([Denial::Nsec, Denial::Nsec3]) {
        take_steps(&names, denial, &mut StdRng::seed_from_u64(seed));
    }
}

fn take_steps(names: &[Name], denial: Denial, mut rng: &mut StdRng) {
    let mut old = zone(1);
    let mut signed_zone = signed_zone::build(&old, signer(denial));
    for serial in 2..600 {
        let mut new = old.clone();
        for _ in 0..rng.random_range(1..4) {
            let owner = names.choose(&mut rng).expect("there are some");
            let content = match rng.random_range(0..5) {
                0 | 1 => Vec::new(),
                2 if owner.to_string().starts_with("cut") => vec![set(RecordType::NS, b"\x02ns\x03cut\x07example\0")],
                3 if owner.to_string().starts_with("d.") => vec![set(RecordType::DNAME, b"\x01b\x07example\0")],
                _ => vec![set(RecordType::A, &[192, 0, 2, rng.random()]), set(RecordType::TXT, b"\x01x")],
            };
            new.set(owner, content);
        }
        new.set_soa(new.soa().clone(), serial);
        signed_zone = signed_zone::update(&signed_zone, &old, &new, signer(denial));
        let built = signed_zone::build(&new, signer(denial));
        assert_eq!(shown(&signed_zone), shown(&built), "{denial} {serial}");
        let count = |signed_zone: &Zone| (signed_zone.record_count(), signed_zone.has_nsec(), signed_zone.has_nsec3());
        assert_eq!(count(&signed_zone), count(&built));
        old = new;
    }
}

#[test]
fn signatures_are_right_and_always_the_same() {
    let mut zone = zone(1);
    zone.set(&name("*.b.example."), vec![set(RecordType::A, &[192, 0, 2, 1])]);
    zone.set(&name("cut.example."), vec![set(RecordType::NS, b"\x02ns\x03cut\x07example\0")]);
    zone.set(&name("ns.cut.example."), vec![set(RecordType::A, &[192, 0, 2, 2])]);
    let signed_zone = signed_zone::build(&zone, signer(Denial::Nsec));
    let signatures = |owner: &str, rtype| {
        let entry = signed_zone.get(name(owner).as_wire()).expect("it exists");
        signed_zone.made_signatures(entry, entry.get(rtype).expect("it is there")).to_vec()
    };
    let [rrsig] = &signatures("*.b.example.", RecordType::A)[..] else { panic!("one signature") };
    let period = plan(1, current(1)).periods[period::part_of(name("*.b.example.").as_wire())];
    let times = [period.expiration.to_be_bytes(), period.inception.to_be_bytes()].concat();
    assert_eq!((rrsig[3], &rrsig[8..16]), (2, &times[..]), "labels and times");
    let (head, signature) = rrsig.split_at(rrsig.len() - 64);
    let record = b"\x01*\x01b\x07example\0\0\x01\0\x01\0\0\x01\x2c\0\x04\xc0\0\x02\x01";
    let verifying = VerifyingKey::from_sec1_bytes(&[&[4], &key(1).dnskey()[4..]].concat()).expect("a key");
    let signature = Signature::from_slice(signature).expect("a signature");
    assert!(verifying.verify(&[head, record].concat(), &signature).is_ok());
    assert_eq!(signatures("*.b.example.", RecordType::A), std::slice::from_ref(rrsig));

    assert_eq!(signatures("cut.example.", RecordType::NS), Vec::<Arc<[u8]>>::new());
    assert_eq!(signatures("cut.example.", RecordType::NSEC).len(), 1);
    assert_eq!(signatures("ns.cut.example.", RecordType::A), Vec::<Arc<[u8]>>::new());
    assert_eq!(signatures("example.", RecordType::SOA).len(), 1);
}

#[test]
fn keys_of_each_algorithm_sign_alike_every_time() {
    for algorithm in [Algorithm::Ecdsa, Algorithm::Ed25519] {
        let key = ZoneKey::new(algorithm, &[7; 32], false).expect("a key");
        assert_eq!(ZoneKey::parse(&key.text()), Some(key.clone()));
        assert_eq!((key.sign(b"x").len(), key.sign(b"x")), (64, key.sign(b"x")));
        assert!(!key.is_named() && key.dnskey().starts_with(&[1, 0, 3, algorithm.number()]));
    }
    assert_eq!("Ed25519".parse(), Ok(Algorithm::Ed25519));
    assert!("rsasha256".parse::<Algorithm>().is_err(), "only for keys that were made elsewhere");
}

#[test]
fn the_key_that_the_parent_names_leaves_the_records_to_another_one() {
    let two = new_keys(&[], &[(Algorithm::Ecdsa, true), (Algorithm::Ecdsa, false)], &mut || rand::random());
    let tags: Vec<u16> = two.iter().map(ZoneKey::tag).collect();
    let keys = two.into_iter().map(|key| PlannedKey { is_for: KeyUse::Current, key }).collect();
    let signer = ZoneSigner::new(plan(1, keys), Arc::new(SignatureTable::new(1)));
    let signing = |rtype| signer.keys_for(rtype).map(ZoneKey::tag).collect::<Vec<_>>();
    assert_eq!((signing(RecordType::DNSKEY), signing(RecordType::A)), (tags.clone(), tags[1..].to_vec()));
}

#[test]
fn the_serial_decides_which_plan_counts_on_every_node() {
    let unnamed = ZoneKey::new(Algorithm::Ecdsa, &[3; 32], false).expect("a key");
    let first = plan(5, current(1));
    let two = [current(1), vec![PlannedKey { is_for: KeyUse::Next, key: unnamed }]].concat();
    let second = SigningPlan { from_serial: 9, ..first.with_keys(two, NOW_S + 1) };
    let ended = SigningPlan { from_serial: 20, ..second.with_keys(Vec::new(), NOW_S + 2) };
    let plans = [first.clone(), second.clone(), ended.clone()];
    let chosen = |serial| SigningPlan::for_serial(&plans, serial);
    assert_eq!([4, 5, 8].map(chosen), [None, Some(first.clone()), Some(first.clone())]);
    assert_eq!([9, 19, 20].map(chosen), [Some(second.clone()), Some(second), Some(ended)]);
    for plan in &plans {
        assert_eq!(plan.to_string().parse().as_ref(), Ok(plan));
    }

    // Two members without contact made a key each.
    let apart = [2, 4].map(|number| {
        let keys = [current(1), current(number)].concat();
        SigningPlan { from_serial: 7, ..first.with_keys(keys, NOW_S + u32::from(number)) }
    });
    let joined = SigningPlan::for_serial(&[&[first], &apart[..]].concat(), 8).expect("a plan");
    assert_eq!((joined.keys.len(), joined.is_joined), (3, true));

    let signing = Signer::default();
    let texts: Vec<String> = plans.iter().map(ToString::to_string).collect();
    signing.set_plans(signing.read(&texts).into_iter().flatten().collect());
    let served = |serial| {
        let zones = Arc::new(ZoneSet::new([Arc::new(zone(serial))]));
        signing.signed_zones(&zones).get(&name("example.")).expect("it is served").clone()
    };
    assert!(served(4).signer().is_none() && served(5).signer().is_some() && served(20).signer().is_none());
    let newest = served(10);
    let plain = signing.plain(&newest).expect("the newest version");
    assert_eq!(plain.serial(), 10);
    assert!(signing.earlier(&newest, zone(4)).is_none(), "it was not signed");
    assert!(signing.earlier(&newest, zone(6)).is_none(), "it had other keys");
    assert_eq!(signing.earlier(&newest, zone(10)).map(|old| shown(&old)), Some(shown(&newest)));
    assert!(signing.signed(&name("example.")).is_some());
    signing.signed_zones(&Arc::default());
    assert!(signing.signed(&name("example.")).is_none(), "the zone was deleted");
    let unsigned = served(20);
    assert!(signing.earlier(&unsigned, zone(10)).is_none(), "a difference would leave the signatures there");
    assert_eq!(signing.earlier(&unsigned, zone(21)).map(|old| old.serial()), Some(21));
}

#[test]
fn each_day_a_part_of_the_signatures_is_renewed() {
    const DAY_S: u32 = 86_400;
    let (mut now, mut renewed) = (plan(1, current(1)), Vec::new());
    for day in 1..40 {
        let next = now.renewed(NOW_S + day * DAY_S);
        renewed.push(now.periods.iter().zip(&next.periods).filter(|(old, new)| old != new).count());
        now = next;
        let left_s = now.expiration_s() - (NOW_S + day * DAY_S);
        assert!((7 * DAY_S..=14 * DAY_S).contains(&left_s), "day {day}: {left_s}");
    }
    assert!(renewed.iter().all(|parts| *parts <= 1), "{renewed:?}");
}

#[test]
fn the_golden_text_of_a_plan() {
    let mut golden = grapevine_dns::codec::golden::Golden::lasting("signing");
    let keys = [current(1), vec![PlannedKey { is_for: KeyUse::Next, key: key(2) }]].concat();
    let plan = SigningPlan { roll_days: Some(90), changed_s: NOW_S, ..plan(7, current(3)).with_keys(keys, NOW_S) };
    golden.text("a plan", &plan.to_string());
    golden.text("the part of a name", &period::part_of(name("www.example.").as_wire()).to_string());
    golden.check();
}

#[test]
fn records_of_another_signer_are_replaced() {
    let mut zone = zone(1);
    let apex = name("example.");
    let foreign = [RecordType::NS, RecordType::DNSKEY, RecordType::NSEC3PARAM, RecordType::RRSIG];
    let plain = zone.clone();
    zone.set(&apex, foreign.map(|rtype| set(rtype, b"\x02ns\x07example\0")).to_vec());
    zone.set(&name("hash.example."), vec![set(RecordType::NSEC3, b"\x01")]);
    let expected = shown(&signed_zone::build(&plain, signer(Denial::Nsec)));
    assert_eq!(shown(&signed_zone::build(&zone, signer(Denial::Nsec))), expected);
    assert_eq!(
        shown(&signed_zone::update(
            &signed_zone::build(&plain, signer(Denial::Nsec)),
            &plain,
            &zone,
            signer(Denial::Nsec)
        )),
        expected
    );
}

#[test]
fn a_zone_that_the_program_cannot_sign_takes_no_other_along() {
    let long = name(&format!("{0}.{0}.{0}.{1}.", "a".repeat(63), "b".repeat(29)));
    assert!(!Denial::Nsec3.fits(&long) && Denial::Nsec3.fits(&long.parent().expect("it has labels")));
    let long_zone = Zone::new(long.clone(), zone(1).soa().clone(), 1);
    let signing = Signer::default();
    let unusable = SigningPlan { origin: long.clone(), denial: Denial::Nsec3, ..plan(0, current(1)) };
    signing.set_plans(vec![plan(0, current(1)), unusable.clone()]);
    let zones = Arc::new(ZoneSet::new([zone(1), long_zone].map(Arc::new)));
    for _ in 0..2 {
        let served = signing.signed_zones(&zones);
        assert!(served.get(&name("example.")).expect("the zone").signer().is_some());
        assert!(served.get(&long).expect("the zone").signer().is_none());
        assert_eq!(signing.failed(), std::slice::from_ref(&long));
    }
    // A stored plan is read as one that fits.
    let read: SigningPlan = unusable.to_string().parse().expect("a plan");
    assert_eq!(read.denial, Denial::Nsec);
    signing.set_plans(vec![read]);
    assert!(signing.signed_zones(&zones).get(&long).expect("the zone").signer().is_some());
    assert!(signing.failed().is_empty());
}

#[test]
fn keys_of_another_provider_are_served_beside_ours() {
    let (plain, apex) = (zone(1), name("example."));
    let other = key(7).dnskey().to_vec();
    let zone_key = ZoneKey::new(Algorithm::Ecdsa, &[8; 32], false).expect("a key").dnskey().to_vec();
    let with = |records: &[(RecordType, &[&[u8]])]| {
        let mut zone = plain.clone();
        let sets = records.iter().map(|(rtype, rdatas)| {
            RrsetBuf::new(*rtype, 60, &rdatas.iter().map(|rdata| Rdata::new(*rdata)).collect::<Vec<_>>())
        });
        zone.set(&apex, sets.chain([set(RecordType::NS, b"\x02ns\x07example\0")]).collect());
        zone
    };
    let served = |zone: &Zone, plan: SigningPlan| {
        let signer = Arc::new(ZoneSigner::new(plan, Arc::new(SignatureTable::new(1))));
        let signed_zone = signed_zone::build(zone, Arc::clone(&signer));
        let updated = signed_zone::update(&signed_zone::build(&plain, Arc::clone(&signer)), &plain, zone, signer);
        assert_eq!(shown(&updated), shown(&signed_zone));
        [RecordType::DNSKEY, RecordType::CDNSKEY, RecordType::CDS].map(|rtype| -> Vec<Vec<u8>> {
            let rrset = signed_zone.apex().get(rtype);
            rrset.iter().flat_map(|rrset| rrset.rdatas()).map(<[u8]>::to_vec).collect()
        })
    };
    let ds = |number: u8| key(number).ds(&apex);
    let own = || key(1).dnskey().to_vec();
    let shared = with(&[(RecordType::DNSKEY, &[&other, &zone_key])]);
    let [keys, named, digests] = served(&shared, plan(1, current(1)));
    assert_eq!(keys.iter().collect::<BTreeSet<_>>(), [&own(), &other, &zone_key].into_iter().collect::<BTreeSet<_>>());
    assert_eq!((named.contains(&other), named.len(), digests.contains(&ds(7)), digests.len()), (true, 2, true, 2));

    // The other provider goes on alone.
    let ending = SigningPlan { keys: end(&plan(1, current(1))), ..plan(1, Vec::new()) };
    assert_eq!(served(&shared, ending)[1..], [vec![other.clone()], vec![ds(7)]]);

    // A DS record for a key that is not in the zone.
    let cds = with(&[(RecordType::DNSKEY, &[&zone_key]), (RecordType::CDS, &[&ds(9), &[0, 0, 0, 0, 0]])]);
    assert_eq!(served(&cds, plan(1, current(1)))[2].iter().collect::<BTreeSet<_>>().len(), 2);

    // Remainders: of a signed file, of the cluster's own keys, of another algorithm, and without a key.
    let rsa = [&[1, 1, 3, 8][..], &[3; 200]].concat();
    let rolled = plan(1, [current(1), current(7)].concat()).with_keys(current(1), NOW_S);
    for (records, plan, expected) in [
        (
            &[(RecordType::DNSKEY, &[&other[..]][..]), (RecordType::RRSIG, &[&[0, 2]])][..],
            plan(1, current(1)),
            Unserved::Former,
        ),
        (&[(RecordType::DNSKEY, &[&other])], SigningPlan { from_serial: 1, ..rolled }, Unserved::OwnWork),
        (&[(RecordType::DNSKEY, &[&rsa])], plan(1, current(1)), Unserved::OtherAlgorithm(8)),
        (&[(RecordType::CDS, &[&ds(9)])], plan(1, current(1)), Unserved::NoOtherKey),
    ] {
        let (zone, (rtype, rdatas)) = (with(records), records[0]);
        assert_eq!(plan.unserved(&zone, &apex, rtype, rdatas[0]), Some(expected));
        assert_eq!(served(&zone, plan), [vec![own()], vec![own()], vec![ds(1)]]);
    }
}

#[test]
fn signals_for_bootstrapping_are_served_and_signed() {
    let (plain, signal, other) = (zone(1), name("_dsboot.customer.test._signal.ns.example."), name("www.example."));
    let (cds, cdnskey, mut zone) = (key(7).ds(&name("customer.test.")), key(7).dnskey().to_vec(), zone(2));
    for owner in [&signal, &other] {
        zone.set(owner, vec![set(RecordType::CDS, &cds), set(RecordType::CDNSKEY, &cdnskey)]);
    }
    for denial in [Denial::Nsec, Denial::Nsec3] {
        let built = signed_zone::build(&zone, signer(denial));
        let updated = signed_zone::update(&signed_zone::build(&plain, signer(denial)), &plain, &zone, signer(denial));
        let of_signal = |zone: &Zone| Vec::from_iter(shown(zone).into_iter().filter(|it| it.starts_with("_dsboot.")));
        assert_eq!(of_signal(&updated), of_signal(&built));
        let entry = built.get(signal.as_wire()).expect("it exists");
        for (rtype, rdata) in [(RecordType::CDS, &cds[..]), (RecordType::CDNSKEY, &cdnskey[..])] {
            let rrset = entry.get(rtype).expect("it is served");
            assert_eq!(Vec::from_iter(rrset.rdatas()), [rdata]);
            assert_eq!(built.made_signatures(entry, rrset).len(), 1);
        }
        assert!(built.get(other.as_wire()).is_none());
    }
    let unserved = |owner: &Name| plan(1, current(1)).unserved(&zone, owner, RecordType::CDS, &cds);
    assert_eq!([&signal, &other].map(unserved), [None, Some(Unserved::OwnWork)]);
    assert_eq!(zone.without_signatures().len(), 2, "only the RRsets of the other name");
}

#[test]
fn a_long_rollover_interval_does_not_wrap_around() {
    let situation = Situation {
        now_s: NOW_S,
        age_s: 100,
        is_responsible: true,
        is_complete: true,
        parent: None,
        memory: Memory::default(),
    };
    let in_s =
        |days| next_step(&SigningPlan { roll_days: Some(days), ..plan(1, current(1)) }, &situation).map(|it| it.in_s);
    assert_eq!([14, 49_711].map(in_s), [Some(14 * 86_400 - 100), Some(u32::MAX - 100)]);
}

#[test]
fn a_short_rollover_interval_skips_no_waiting_time() {
    let ds = vec![key(1).ds(&name("example."))];
    let parent = ParentRecords { ds, settled_in_s: 0, forgotten_after_s: 0, is_direct: true };
    let in_s = |uses: &[KeyUse], parent| {
        let keys = (1..).zip(uses).map(|(number, is_for)| PlannedKey { is_for: *is_for, key: key(number) });
        let memory = Memory { caches_s: 5 * 86_400, secondaries_s: 0 };
        let situation =
            Situation { now_s: NOW_S, age_s: 3 * 86_400, is_responsible: true, is_complete: true, parent, memory };
        next_step(&SigningPlan { roll_days: Some(1), ..plan(1, keys.collect()) }, &situation).map(|it| it.in_s)
    };
    assert_eq!(in_s(&[KeyUse::Current], Some(&parent)), Some(0));
    for uses in [&[KeyUse::Next][..], &[KeyUse::Current, KeyUse::Past], &[KeyUse::Current, KeyUse::Current]] {
        assert_eq!(in_s(uses, Some(&parent)), Some(2 * 86_400), "{uses:?}");
    }
    for parent in [Some(&parent), None] {
        assert_eq!(in_s(&[KeyUse::Past, KeyUse::Current], parent), None, "it waits for the new DS record");
    }
}
