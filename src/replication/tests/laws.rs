//! The laws of replication, on random histories: merging is a join, the order of delivery does not matter, serials only
//! rise, and the served zone is always valid. Also the laws of declarations, which keep records that were never
//! declared.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Soa, Zone, ZoneContent};
use proptest::prelude::*;

use grapevine_replication::migration::Converted;
use grapevine_replication::{
    ActorId, Batch, Declaration, EditMode, EditOrigin, EditRequest, EditSource, Hlc, SavedZone, StoredState,
    ZoneReplica, ZoneState, is_declared,
};

const ACTORS: usize = 3;

/// One step of a history.
#[derive(Clone, Debug)]
enum Step {
    /// An actor edits its present state.
    Edit { actor: usize, request: Request, wall_ms: u64 },
    /// An actor receives an earlier batch if it has the dependencies.
    Deliver { actor: usize, pick: prop::sample::Index },
}

#[derive(Clone, Debug)]
enum Request {
    Add { owner: u8, rtype: u8, data: u8, ttl: u32 },
    Remove { owner: u8, rtype: u8, data: u8 },
    Ttl { owner: u8, rtype: u8, ttl: u32 },
    Soa { refresh: u32 },
    Sign { plan: u8 },
    Serial { ahead: u32 },
    Declare { records: Vec<(u8, u8, u8)>, prune: bool },
}

fn request() -> impl Strategy<Value = Request> {
    prop_oneof![
        4 => (0..3u8, 0..4u8, 0..3u8, 1..5u32).prop_map(|(owner, rtype, data, ttl)| Request::Add { owner, rtype, data, ttl }),
        3 => (0..3u8, 0..4u8, 0..3u8).prop_map(|(owner, rtype, data)| Request::Remove { owner, rtype, data }),
        1 => (0..3u8, 0..4u8, 1..5u32).prop_map(|(owner, rtype, ttl)| Request::Ttl { owner, rtype, ttl }),
        1 => (1..5u32).prop_map(|refresh| Request::Soa { refresh }),
        1 => (0..9u32).prop_map(|ahead| Request::Serial { ahead }),
        1 => (0..3u8).prop_map(|plan| Request::Sign { plan }),
        2 => (records(0..4), any::<bool>()).prop_map(|(records, prune)| Request::Declare { records, prune }),
    ]
}

/// Owners, types and data of some records.
fn records(rtypes: std::ops::Range<u8>) -> impl Strategy<Value = Vec<(u8, u8, u8)>> {
    prop::collection::vec((0..3u8, rtypes, 0..3u8), 0..6)
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        3 => (0..ACTORS, request(), 0..1_000_000u64).prop_map(|(actor, request, wall_ms)| Step::Edit { actor, request, wall_ms }),
        2 => (0..ACTORS, any::<prop::sample::Index>()).prop_map(|(actor, pick)| Step::Deliver { actor, pick }),
    ];
    prop::collection::vec(step, 1..40)
}

fn origin() -> Name {
    "z.example.".parse().expect("a name")
}

fn key(owner: u8, rtype: u8, data: u8) -> RecordKey {
    let owner = match owner {
        0 => origin(),
        n => origin().child(format!("n{n}").as_bytes()).expect("a short name"),
    };
    // Letters in upper and lower case, so that some rdata differ only in that.
    let target = origin().child(&[b"aAb"[data as usize]]).expect("a short name");
    let mut wire = target.as_wire().to_vec();
    wire[1] = b"aAb"[data as usize];
    match rtype {
        0 => RecordKey { owner, rtype: RecordType::A, rdata: Rdata::new([192, 0, 2, data].as_slice()) },
        1 => RecordKey { owner, rtype: RecordType::CNAME, rdata: Rdata::new(wire) },
        2 => RecordKey { owner, rtype: RecordType::NS, rdata: Rdata::new(wire) },
        _ => RecordKey { owner, rtype: RecordType::TXT, rdata: Rdata::new([1, b'a' + data].as_slice()) },
    }
}

fn soa(refresh: u32) -> Soa {
    let name = Rdata::new(origin().as_wire());
    Soa { ttl: 60, mname: name.clone(), rname: name, serial: 10, refresh, retry: 1, expire: 1, minimum: 1 }
}

fn genesis() -> ZoneState {
    let mut content = ZoneContent::new(origin(), soa(1));
    let ns = key(0, 2, 0);
    content.add(Record { owner: ns.owner, rtype: ns.rtype, ttl: 9, rdata: ns.rdata });
    ZoneState::genesis(&Zone::from_content(&content), 1, 10)
}

fn change(request: &Request) -> Vec<Change> {
    match request.clone() {
        Request::Add { owner, rtype, data, ttl } => {
            let key = key(owner, rtype, data);
            vec![Change::Add(Record { owner: key.owner, rtype: key.rtype, ttl, rdata: key.rdata })]
        }
        Request::Remove { owner, rtype, data } => vec![Change::Remove(key(owner, rtype, data))],
        Request::Ttl { owner, rtype, ttl } => {
            let key = key(owner, rtype, 0);
            vec![Change::Ttl { owner: key.owner, rtype: key.rtype, ttl }]
        }
        Request::Soa { refresh } => vec![Change::Soa(soa(refresh))],
        Request::Sign { plan } => vec![Change::SignBy(vec![plan])],
        Request::Serial { .. } | Request::Declare { .. } => Vec::new(),
    }
}

/// A zone with those of these records that a zone file can contain together.
fn declared(records: &[(u8, u8, u8)]) -> Zone {
    let mut content = ZoneContent::new(origin(), soa(1));
    for (owner, rtype, data) in [(0, 2, 0)].iter().chain(records) {
        let key = key(*owner, *rtype, *data);
        let mut beside = content.rrsets.keys().filter(|(owner, _)| *owner == key.owner);
        // Of two spellings of a name, the first counts.
        let is_alone = key.rtype != RecordType::CNAME || (beside.clone().count() == 0 && *owner != 0);
        if is_alone && beside.all(|(_, rtype)| *rtype != RecordType::CNAME) && (*rtype != 2 || *data != 1) {
            content.add(Record { owner: key.owner, rtype: key.rtype, ttl: 7, rdata: key.rdata });
        }
    }
    Zone::from_content(&content)
}

/// Declares a zone's content; returns the batch if one is needed.
fn declare(replica: &mut ZoneReplica, actor: u8, content: &Zone, prune: bool) -> Option<Arc<Batch>> {
    let dot = replica.next_dot(ActorId([actor; 16]));
    let hlc = replica.state().newest_hlc().next_declaring(0);
    let declaration =
        Declaration { content, previous: None, prune, expect: None, source: &EditSource::new(EditOrigin::File) };
    let batch = Arc::new(replica.state().declare(&declaration, dot, hlc).expect("a legal zone").batch?);
    let position = replica.take_position();
    assert_eq!(replica.commit(vec![(position, batch.clone())]).errors, []);
    Some(batch)
}

/// The records that a zone serves, without the SOA.
fn served(zone: &Zone) -> BTreeSet<RecordKey> {
    zone.to_content().records().map(|record| record.key()).collect()
}

/// Runs a history. Returns the final state of each actor and all batches.
fn play(steps: &[Step]) -> (Vec<ZoneReplica>, Vec<Arc<Batch>>) {
    let mut replicas = vec![ZoneReplica::new(genesis(), false); ACTORS];
    let mut batches: Vec<Arc<Batch>> = Vec::new();
    for step in steps {
        match step {
            Step::Edit { actor, request, wall_ms } => {
                let replica = &mut replicas[*actor];
                if let Request::Declare { records, prune } = request {
                    batches.extend(declare(replica, *actor as u8, &declared(records), *prune));
                    continue;
                }
                let serial = match request {
                    Request::Serial { ahead } => Some(replica.state().soa().serial + ahead),
                    _ => None,
                };
                let changes = change(request);
                let request = EditRequest {
                    mode: EditMode::Unordered,
                    changes: &changes,
                    serial,
                    source: &EditSource::new(EditOrigin::Api),
                };
                let dot = replica.next_dot(ActorId([*actor as u8; 16]));
                let hlc = replica.state().newest_hlc().next(*wall_ms).max(Hlc(2 * batches.len() as u64));
                // Removing the last NS record is refused, so it is not an edit.
                let Ok(Some(batch)) = replica.state().prepare(&request, dot, hlc) else { continue };
                let batch = Arc::new(batch);
                let position = replica.take_position();
                let committed = replica.commit(vec![(position, batch.clone())]);
                assert_eq!(committed.errors, [], "an edit of the present state applies");
                batches.push(batch);
            }
            Step::Deliver { actor, pick } if !batches.is_empty() => {
                let before = replicas[*actor].state().serial();
                let ingested = replicas[*actor].ingest(pick.get(&batches).clone());
                assert_eq!(ingested.alarm, None);
                assert!(replicas[*actor].state().serial() >= before);
            }
            Step::Deliver { .. } => {}
        }
    }
    (replicas, batches)
}

fn deliver(batches: impl IntoIterator<Item = Arc<Batch>>) -> ZoneReplica {
    let mut replica = ZoneReplica::new(genesis(), false);
    for batch in batches {
        let before = replica.snapshot().serial();
        assert_eq!(replica.ingest(batch).alarm, None);
        assert!(replica.snapshot().serial() >= before, "the served serial went back");
        assert_legal(replica.snapshot());
    }
    replica
}

fn assert_legal(zone: &Zone) {
    let apex = zone.apex();
    assert_eq!(apex.get(RecordType::SOA).map(|soa| soa.count()), Some(1));
    assert!(apex.get(RecordType::NS).is_some_and(|ns| ns.count() > 0));
    for node in zone.iter() {
        for rrset in node.rrsets() {
            assert!(rrset.count() > 0);
            if rrset.rtype == RecordType::CNAME {
                assert_eq!((rrset.count(), node.rrsets().len()), (1, 1), "{} has a CNAME and more", node.name());
            }
        }
    }
}

fn merged(a: &ZoneState, b: &ZoneState) -> ZoneState {
    let mut state = a.clone();
    state.merge(b);
    state
}

fn assert_same(a: &ZoneState, b: &ZoneState) {
    assert_eq!(a, b);
    assert_eq!((a.digest(), a.serial(), a.record_count()), (b.digest(), b.serial(), b.record_count()));
}

/// The batch as release `eff50b8` would have made it: its time can be odd.
fn in_format_3(batch: &Batch) -> Arc<Batch> {
    let Hlc(time) = batch.hlc;
    Arc::new(Batch { hlc: Hlc(time >> 16 << 16 | (time & 0xffff) >> 1), ..batch.clone() })
}

/// Converts a state and batches of format 3, as two nodes would that have nothing else.
fn converted(state: &ZoneState, batches: &[Arc<Batch>]) -> (ZoneState, Vec<Arc<Batch>>) {
    let incarnation = state.incarnation();
    let checkpoint = Some((0, state.encode().iter().map(|chunk| Arc::from(&**chunk)).collect()));
    let journal = (0..).zip(batches.iter().cloned()).collect();
    let zones = vec![
        SavedZone { incarnation, checkpoint, journal: Vec::new() },
        SavedZone { incarnation, checkpoint: None, journal },
    ];
    let stored = Converted::from_format_3(StoredState { zones, ..StoredState::default() }).stored;
    let [state, batches] = <[SavedZone; 2]>::try_from(stored.zones).expect("two as before");
    let (_, chunks) = state.checkpoint.expect("it had one");
    let state = ZoneState::decode(chunks.iter().map(|chunk| &**chunk)).expect("a state");
    (state, batches.journal.into_iter().map(|(_, batch)| batch).collect())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    fn delivery_order_and_repetition_never_matter(steps in steps(), shuffle in any::<prop::sample::Index>()) {
        let (_, batches) = play(&steps);
        let forwards = deliver(batches.iter().cloned());
        let backwards = deliver(batches.iter().rev().cloned());
        let mut turned = batches.clone();
        if !turned.is_empty() {
            turned.rotate_left(shuffle.index(batches.len()));
        }
        let twice = deliver(turned.iter().chain(&batches).cloned());
        assert_same(forwards.state(), backwards.state());
        assert_same(forwards.state(), twice.state());
        prop_assert_eq!(forwards.snapshot(), backwards.snapshot());
        prop_assert_eq!(forwards.snapshot(), twice.snapshot());
    }

    #[test]
    fn merge_is_commutative_associative_and_idempotent(steps in steps()) {
        let (replicas, _) = play(&steps);
        let [a, b, c] = &replicas[..] else { unreachable!("three actors") };
        let (a, b, c) = (a.state(), b.state(), c.state());
        assert_same(&merged(a, b), &merged(b, a));
        assert_same(&merged(&merged(a, b), c), &merged(a, &merged(b, c)));
        assert_same(&merged(a, a), a);
        assert_same(&merged(&merged(a, b), b), &merged(a, b));
    }

    #[test]
    fn merging_states_equals_delivering_batches(steps in steps()) {
        let (replicas, batches) = play(&steps);
        let by_merge = replicas.iter().skip(1).fold(replicas[0].state().clone(), |all, one| merged(&all, one.state()));
        assert_same(&by_merge, deliver(batches).state());
    }

    #[test]
    fn serials_rise_with_every_edit_and_exceed_both_sides_of_a_merge(steps in steps()) {
        let (replicas, _) = play(&steps);
        let (a, b) = (replicas[0].state(), replicas[1].state());
        let both = merged(a, b);
        prop_assert!(both.serial() >= a.serial() && both.serial() >= b.serial());
        if !a.version().includes(b.version()) && !b.version().includes(a.version()) {
            prop_assert!(both.serial() > a.serial() && both.serial() > b.serial());
        }
    }

    #[test]
    fn what_is_served_is_legal_and_says_what_it_leaves_out(steps in steps()) {
        let (replicas, _) = play(&steps);
        for replica in &replicas {
            assert_legal(replica.snapshot());
            prop_assert_eq!(replica.shadowed(), replica.state().shadowed().len());
            let rebuilt = ZoneReplica::new(replica.state().clone(), false);
            prop_assert_eq!(rebuilt.snapshot(), replica.snapshot(), "the incremental snapshot is the whole one");
        }
    }

    #[test]
    fn a_state_survives_encoding(steps in steps()) {
        let (replicas, _) = play(&steps);
        for replica in &replicas {
            let chunks = replica.state().encode();
            let decoded = ZoneState::decode(chunks.iter().map(|chunk| &**chunk)).expect("what was encoded decodes");
            assert_same(&decoded, replica.state());
        }
    }

    #[test]
    fn nodes_that_convert_format_3_without_each_other_agree_afterwards(steps in steps(), split in 0..100usize) {
        let by_hand: Vec<Step> = steps
            .into_iter()
            .filter(|step| !matches!(step, Step::Edit { request: Request::Declare { .. }, .. }))
            .collect();
        let (_, batches) = play(&by_hand);
        let old: Vec<Arc<Batch>> = batches.iter().map(|batch| in_format_3(batch)).collect();
        let all = deliver(old.iter().cloned());
        // One node has some edits, another one has others, and a third one has only batches.
        let (first, others) = old.split_at(split * old.len() / 100);
        let (one, _) = converted(deliver(first.iter().cloned()).state(), &[]);
        let (whole, batches) = converted(all.state(), &old);
        let (_, missing) = converted(&genesis(), others);
        let mut met = ZoneReplica::new(one.clone(), false);
        missing.into_iter().for_each(|batch| drop(met.ingest(batch)));
        assert_same(met.state(), &whole);
        assert_same(deliver(batches).state(), &whole);
        assert_same(&merged(&one, &whole), &whole);
        prop_assert_eq!((whole.version(), whole.serial()), (all.state().version(), all.state().serial()));
        prop_assert_eq!(whole.served().to_content(), all.state().served().to_content());
        let first_content = served(genesis().served());
        for key in served(whole.served()).difference(&first_content) {
            prop_assert!(!is_declared(whole.served(), key), "nobody has declared {:?}", key);
        }
    }

    #[test]
    fn a_declared_zone_says_what_is_declared_and_a_second_time_nothing_changes(
        steps in steps(),
        records in records(0..4),
    ) {
        let (mut replicas, _) = play(&steps);
        let content = declared(&records);
        declare(&mut replicas[0], 0, &content, false);
        let now = served(replicas[0].snapshot());
        prop_assert!(served(&content).is_subset(&now), "{:?} of {:?}", now, served(&content));
        assert_legal(replicas[0].snapshot());
        prop_assert_eq!(declare(&mut replicas[0], 1, &content, false), None);
        declare(&mut replicas[0], 0, &content, true);
        prop_assert_eq!(served(replicas[0].snapshot()), served(&content));
        prop_assert_eq!(replicas[0].state().shadowed_count(), 0);
    }

    /// Only addresses and texts, which do not conflict with other records: the rule of `kubectl apply` for each RRset.
    #[test]
    fn declarations_and_edits_by_hand_do_what_their_rule_says(
        steps in prop::collection::vec((0..3u8, (0..3u8, 0..2u8, 0..3u8), records(0..2)), 1..30),
    ) {
        let mut replica = ZoneReplica::new(genesis(), false);
        let plain = |(owner, rtype, data): (u8, u8, u8)| key(owner, 3 * rtype, data);
        let (mut live, mut last) = (served(replica.snapshot()), served(replica.snapshot()));
        for (kind, one, records) in steps {
            let key = plain(one);
            let change = match kind {
                0 => Change::Remove(key.clone()),
                _ => Change::Add(Record { owner: key.owner.clone(), rtype: key.rtype, ttl: 7, rdata: key.rdata.clone() }),
            };
            if kind == 2 {
                let wanted = declared(&records.iter().map(|&(owner, rtype, data)| (owner, 3 * rtype, data)).collect::<Vec<_>>());
                declare(&mut replica, 0, &wanted, false);
                let wanted = served(&wanted);
                let lost: BTreeSet<_> = last.difference(&live).map(|key| (key.owner.clone(), key.rtype)).collect();
                live.retain(|key| {
                    wanted.contains(key) || !(last.contains(key) || lost.contains(&(key.owner.clone(), key.rtype)))
                });
                live.extend(wanted.iter().cloned());
                last = wanted;
            } else {
                let source = EditSource::new(EditOrigin::Api);
                let request = EditRequest { mode: EditMode::Unordered, changes: &[change], serial: None, source: &source };
                let hlc = replica.state().newest_hlc().next(0);
                let dot = replica.next_dot(ActorId([0; 16]));
                if let Some(batch) = replica.state().prepare(&request, dot, hlc).expect("a legal edit") {
                    let position = replica.take_position();
                    replica.commit(vec![(position, Arc::new(batch))]);
                }
                if kind == 0 { live.remove(&key) } else { live.insert(key) };
            }
            prop_assert_eq!(served(replica.snapshot()), live.clone());
        }
    }

    #[test]
    fn after_concurrent_declarations_the_next_one_counts(
        declarations in prop::collection::vec(records(0..2), 3),
        by_hand in records(0..1),
    ) {
        let mut replicas = vec![ZoneReplica::new(genesis(), false); 2];
        let plain = |records: &[(u8, u8, u8)]| declared(&records.iter().map(|r| (r.0, 3 * r.1, r.2)).collect::<Vec<_>>());
        // At a name that no declaration contains.
        let hand = |data| RecordKey { owner: origin().child(b"hand").expect("a name"), ..key(0, 0, data) };
        let changes: Vec<Change> = by_hand.iter().map(|&(_, _, data)| hand(data)).map(|key| {
            Change::Add(Record { owner: key.owner, rtype: key.rtype, ttl: 7, rdata: key.rdata })
        }).collect();
        let source = EditSource::new(EditOrigin::Api);
        let request = EditRequest { mode: EditMode::Unordered, changes: &changes, serial: None, source: &source };
        let dot = replicas[0].next_dot(ActorId([0; 16]));
        if let Some(batch) = replicas[0].state().prepare(&request, dot, Hlc(2)).expect("a legal edit") {
            let position = replicas[0].take_position();
            replicas[0].commit(vec![(position, Arc::new(batch))]);
        }
        for (actor, records) in declarations[..2].iter().enumerate() {
            declare(&mut replicas[actor], actor as u8, &plain(records), false);
        }
        let other = replicas[1].state().clone();
        replicas[0].merge(&other);
        declare(&mut replicas[0], 0, &plain(&declarations[2]), false);
        let mut expected = served(&plain(&declarations[2]));
        expected.extend(by_hand.iter().map(|&(_, _, data)| hand(data)));
        prop_assert_eq!(served(replicas[0].snapshot()), expected);
    }

    #[test]
    fn garbage_is_no_state(bytes in prop::collection::vec(any::<u8>(), 0..300), flip in any::<prop::sample::Index>()) {
        let _ = ZoneState::decode([&bytes[..]]);
        let mut chunk = genesis().encode()[0].to_vec();
        let at = flip.index(chunk.len());
        chunk[at] ^= 0x41;
        let _ = ZoneState::decode([&chunk[..]]);
    }
}
