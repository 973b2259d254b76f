//! Compares name sets with the records that they stand for.

use std::collections::BTreeSet;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::codec::golden::Golden;
use crate::zone::Soa;

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn relative(text: &str) -> Vec<u8> {
    name(text).as_wire().strip_suffix(b"\0").expect("the root").to_vec()
}

fn empty() -> Zone {
    let (mname, rname) = (Rdata::new(NO_NAME), Rdata::new(NO_NAME));
    Zone::new(
        name("ads.list."),
        Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 },
        1,
    )
}

/// The same random rules as records and as a set.
fn both(count: usize, seed: u64) -> (Zone, Zone) {
    let (mut random, mut plain, mut set) = (StdRng::seed_from_u64(seed), empty(), NameSetBuilder::default());
    for number in 0..count {
        let text = format!("{}n{}.example", "a.".repeat(number % 3), number / 3);
        let (itself, below) = [(true, false), (false, true), (true, true)][random.random_range(0..3)];
        set.add(&relative(&text), itself, below);
        for (_, prefix) in [(itself, ""), (below, "*.")].into_iter().filter(|(is_set, _)| *is_set) {
            let rule = RrsetBuf::new(RecordType::CNAME, 300, [&Rdata::new(NO_NAME)]);
            plain.set(&name(&format!("{prefix}{text}.ads.list.")), vec![rule]);
        }
    }
    (plain, set.finish(&empty(), 300))
}

#[test]
fn a_set_stands_for_exactly_its_records() {
    for count in [0, 1, 32, 33, 3000] {
        let (plain, packed) = both(count, 1);
        assert_eq!(packed.unpacked(), plain, "{count}");
        assert_eq!((packed.written_count(), packed.without_name_set()), (plain.record_count(), empty()));
        assert!(packed.record_count() <= 3 + count / 16);
    }
}

#[test]
fn sorted_and_single_names_are_those_of_the_unpacked_zone() {
    let (_, mut packed) = both(3000, 1);
    let address = RrsetBuf::new(RecordType::A, 60, [&Rdata::new([192, 0, 2, 1].as_slice())]);
    packed.set(&name("n7.example.ads.list."), vec![address]);
    let whole = packed.unpacked();
    let blocks = Vec::from_iter(packed.sorted_unpacked_blocks().map(Cow::into_owned).filter(|it| it.rrset_count() > 0));
    assert_eq!(blocks.len(), whole.blocks().filter(|it| it.rrset_count() > 0).count());
    assert_eq!(packed.rebuilt(blocks.iter().cloned()), whole);
    for block in &blocks {
        assert_eq!(packed.unpacked_block(block.owner()).as_deref(), Some(block));
    }
    let text = |owner: Vec<u8>| Name::from_valid_wire(&owner).to_string().replace("*.", "");
    assert!(packed.sorted_packed_owners().map(text).is_sorted());
}

#[test]
fn versions_are_compared_without_unpacking_their_common_rules() {
    let with_record = |mut zone: Zone, owner: &str| {
        zone.set(&name(owner), vec![RrsetBuf::new(RecordType::A, 60, [&Rdata::new([192, 0, 2, 1].as_slice())])]);
        zone
    };
    let versions = [(3000, 1), (2990, 1), (3000, 2), (100, 1)].map(|(count, seed)| both(count, seed).1);
    let edited = ["n7.example.ads.list.", "*.n7.example.ads.list."].map(|it| with_record(versions[0].clone(), it));
    let all = Vec::from_iter(versions.into_iter().chain(edited).chain([both(3000, 1).0]));
    let lines = |old: Zone, new: Zone| BTreeSet::from_iter(old.diff(&new).iter().map(|change| format!("{change:?}")));
    for (old, new) in all.iter().flat_map(|old| all.iter().map(move |new| (old, new))) {
        assert_eq!(lines(old.unpacked_beside(new), new.unpacked_beside(old)), lines(old.unpacked(), new.unpacked()));
        let (whole, other) = (old.unpacked(), new.unpacked());
        let is_missing = |entry: &NameEntry<'_>| entry.rrsets().len() > 0 && other.lacks_records(entry.owner());
        assert_eq!(old.rules_missing_in(new), whole.iter().filter(is_missing).count());
    }
    assert!(all[0].unpacked_beside(&all[1]).record_count() < 500);
}

#[test]
fn the_most_specific_rule_matches() {
    let (plain, packed) = both(3000, 2);
    let has =
        |text: &str| plain.get(name(&format!("{text}.ads.list.")).as_wire()).is_some_and(|it| it.rrsets().len() > 0);
    for (number, depth) in (0..1100).flat_map(|number| (0..5).map(move |depth| (number, depth))) {
        let text = format!("{}n{number}.example", "a.".repeat(depth));
        let wildcard = (1..=depth).map(|labels| 2 * labels).find(|start| has(&format!("*.{}", &text[*start..])));
        let expected = if has(&text) { Some(0) } else { wildcard };
        assert_eq!(packed.packed_rule(&relative(&text)).map(|rule| rule.start), expected, "{text}");
    }
}

#[test]
fn the_sets_of_concurrent_refreshes_count_together() {
    for (counts, seed) in [([40, 50], 3), ([40, 400], 4)] {
        let [(one, mut merged), (_, other)] = counts.map(|count| both(count, seed));
        let mut content = merged.to_content();
        for record in other.to_content().records() {
            content.add(record);
        }
        merged = Zone::from_content(&content);
        assert_eq!(merged.unpacked(), other.unpacked());
        assert!(one.record_count() < merged.written_count());
    }
}

#[test]
fn damaged_records_have_no_invalid_names() {
    let (mut random, (_, mut packed)) = (StdRng::seed_from_u64(5), both(20, 5));
    let shard = packed.set_shards().next().expect("a shard").clone();
    let whole = shard.rrsets().flat_map(|rrset| rrset.rdatas()).next().expect("a record");
    for _ in 0..2000 {
        let mut rdata = whole[..random.random_range(1..=whole.len())].to_vec();
        let at = random.random_range(0..rdata.len());
        rdata[at] = random.random();
        packed.set(&shard.entry().name(), vec![RrsetBuf::new(RecordType::NAME_SET, 300, [&Rdata::new(&rdata[..])])]);
        packed.packed_rule(&relative("a.n3.example"));
        let unpacked = packed.unpacked();
        assert!(unpacked.iter().all(|entry| entry.name().is_at_or_below(unpacked.origin())));
    }
}

#[test]
fn the_golden_set() {
    let mut golden = Golden::stored("name_set");
    let blocks = Vec::from_iter(both(40, 6).1.sorted().into_iter().flat_map(|entry| entry.block().as_bytes().to_vec()));
    golden.bytes("two shards", &blocks);
    golden.check();
}
