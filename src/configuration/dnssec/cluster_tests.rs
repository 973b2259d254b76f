//! Simulates sixty days of a cluster that signs a zone, with key rollovers, node failures, partitions and clock skew. A
//! validator must accept every answer of every node, with cached data of any age.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use grapevine_dns::clock::Now;
use grapevine_dns::zone::Name;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::parent::ParentAnswer;
use super::rollover::KEY_TTL;
use super::*;

const NODES: usize = 5;
/// The TTLs of a DS record, and of the zone's records.
const DS_TTL: u32 = 86_400;
const RECORD_TTL: u32 = 86_400;
/// How long a secondary can have an old version, and a resolver between the nodes and the parent an old answer.
const SECONDARY_S: u32 = 7200;
const UPSTREAM_TTL: u32 = 10_800;
const START_S: u32 = 1_800_000_000;
const STEP_S: u32 = 1800;
const DAY_S: u32 = 86_400;
const DAYS: u32 = 60;
/// A clock that differs from most others by more than this creates no plans.
const CLOCK_DIFFERENCE_S: i64 = 600;
/// The number of clusters in a normal test. `GRAPEVINE_SIM_SEEDS` sets another one.
const SEEDS: u64 = 8;
/// With this seed, most clocks jump while a new key waits that no node has seen appear.
const REGRESSION: u64 = 341;

/// Data that caches may still hold, with the time when they last fetched it.
struct Cached<T> {
    seen: BTreeMap<T, u32>,
    ttl: u32,
}

impl<T: Ord + Clone> Cached<T> {
    fn see(&mut self, now_s: u32, new: impl IntoIterator<Item = T>) {
        self.seen.extend(new.into_iter().map(|new| (new, now_s)));
        let ttl = self.ttl;
        self.seen.retain(|_, seen_s| *seen_s + ttl >= now_s);
    }
}

/// The tags of keys.
type Tags = BTreeSet<u16>;

struct SimNode {
    zone: SimZone,
    is_up: bool,
    /// Nodes in the same partition reach each other.
    part: usize,
    clock_s: i64,
    key_timer: ChangeTimer,
    /// Its fact on the parent.
    fact: Option<ParentFact>,
    parent_timer: ChangeTimer,
    alone_since_s: Option<u32>,
}

/// A version of the zone.
#[derive(Clone, Debug)]
struct SimZone {
    /// The number of edits of each node.
    edits: [u32; NODES],
    /// The plans that it has, by the author and the number of the edit, and those that it had before.
    plans: BTreeMap<(usize, u32), SigningPlan>,
    replaced: BTreeSet<(usize, u32)>,
}

impl SimZone {
    fn merge(&mut self, other: &SimZone) {
        self.edits = std::array::from_fn(|author| self.edits[author].max(other.edits[author]));
        self.replaced.extend(&other.replaced);
        self.plans.extend(other.plans.clone());
        self.plans.retain(|edit, _| !self.replaced.contains(edit));
    }
}

impl SimNode {
    fn serial(&self) -> u32 {
        self.zone.edits.iter().sum()
    }

    fn plan(&self) -> SigningPlan {
        SigningPlan::joined(self.zone.plans.values()).expect("the zone is signed")
    }

    fn now_s(&self, now_s: u32) -> u32 {
        (i64::from(now_s) + self.clock_s) as u32
    }

    fn now(&self, now_s: u32) -> Now {
        Now { mono: Duration::from_secs(now_s.into()), wall_ms: u64::from(self.now_s(now_s)) * 1000 }
    }
}

struct World {
    rng: StdRng,
    nodes: Vec<SimNode>,
    now_s: u32,
    parent: Vec<Vec<u8>>,
    /// A resolver's cached DS records, and since when.
    upstream: (Vec<Vec<u8>>, u32),
    /// Whether the parent takes the DS records from the zone as soon as they change (RFC 8078).
    is_parent_quick: bool,
    log: VecDeque<String>,
}

impl World {
    fn new(seed: u64) -> World {
        let mut rng = StdRng::seed_from_u64(seed);
        let now_s = START_S;
        let is_shared = rng.random_bool(0.3);
        let wanted = [(Algorithm::Ecdsa, true), (Algorithm::Ecdsa, false)];
        let keys = new_keys(&[], &wanted[..1 + usize::from(is_shared)], &mut || rng.random());
        // The others are signed for the first time.
        let is_for = if rng.random_bool(0.7) { KeyUse::Current } else { KeyUse::Next };
        let keys = keys.into_iter().map(|key| PlannedKey { is_for, key }).collect();
        let mut plan = SigningPlan::new("example.".parse().expect("a name"), now_s, keys, Denial::Nsec);
        plan.roll_days = rng.random_bool(0.3).then_some(20);
        let plans = BTreeMap::from([((0, 0), plan.clone())]);
        let zone = SimZone { edits: [0; NODES], plans, replaced: BTreeSet::new() };
        let node = |_| SimNode {
            zone: zone.clone(),
            is_up: true,
            part: 0,
            clock_s: 0,
            key_timer: ChangeTimer::default(),
            fact: None,
            parent_timer: ChangeTimer::default(),
            alone_since_s: None,
        };
        let is_parent_quick = rng.random_bool(0.3);
        World {
            is_parent_quick,
            parent: ds(&plan),
            upstream: (ds(&plan), now_s),
            nodes: (0..NODES).map(node).collect(),
            rng,
            now_s,
            log: VecDeque::new(),
        }
    }

    fn note(&mut self, what: String) {
        self.log.push_back(format!("day {:.1}: {what}", f64::from(self.now_s - START_S) / f64::from(DAY_S)));
        if self.log.len() > 40 {
            self.log.pop_front();
        }
    }

    /// The live nodes that a node reaches, itself included.
    fn reached(&self, index: usize) -> Vec<usize> {
        let part = self.nodes[index].part;
        (0..NODES).filter(|other| self.nodes[*other].is_up && self.nodes[*other].part == part).collect()
    }

    fn synchronise(&mut self) {
        for index in 0..NODES {
            let reached = self.reached(index);
            if !self.nodes[index].is_up || reached[0] != index {
                continue;
            }
            let mut zone = self.nodes[index].zone.clone();
            reached.iter().for_each(|other| zone.merge(&self.nodes[*other].zone));
            let fact = ParentFact::joined(reached.iter().filter_map(|other| self.nodes[*other].fact.clone()));
            for other in reached {
                // Some get it later.
                if self.rng.random_bool(0.9) {
                    self.nodes[other].zone = zone.clone();
                    self.nodes[other].fact.clone_from(&fact);
                }
            }
        }
    }

    fn put(&mut self, index: usize, plan: SigningPlan) {
        let node = &mut self.nodes[index];
        let plan = SigningPlan { from_serial: node.serial() + 1, ..plan };
        let zone = &mut node.zone;
        zone.edits[index] += 1;
        let plans = BTreeMap::from([((index, zone.edits[index]), plan)]);
        zone.replaced.extend(std::mem::replace(&mut zone.plans, plans).into_keys());
        self.synchronise();
    }

    /// Whether a node's clock agrees with half of the others that it reaches.
    fn has_right_clock(&self, index: usize) -> bool {
        let mut others = self.reached(index);
        others.retain(|other| *other != index);
        let agreeing = others
            .iter()
            .filter(|other| (self.nodes[**other].clock_s - self.nodes[index].clock_s).abs() <= CLOCK_DIFFERENCE_S);
        2 * agreeing.count() >= others.len()
    }

    /// The DS records that a node finds: at the parent's own servers, or at a resolver that has a cache.
    fn find_records(&mut self) -> Option<ParentAnswer> {
        if self.now_s - self.upstream.1 > UPSTREAM_TTL {
            self.upstream = (self.parent.clone(), self.now_s);
        }
        match self.rng.random_range(0..6) {
            0 => None,
            1 => Some(ParentAnswer { ds: self.upstream.0.clone(), ttl: None, is_direct: false }),
            _ => {
                let ttl = (!self.parent.is_empty()).then_some(DS_TTL);
                Some(ParentAnswer { ds: self.parent.clone(), ttl, is_direct: true })
            }
        }
    }

    /// Queries the DS records, and records them if they have changed.
    fn look_at_parent(&mut self, index: usize) -> Option<ParentRecords> {
        let (now_s, found) = (self.now_s, self.find_records()?);
        let has_right_clock = self.has_right_clock(index);
        let node = &mut self.nodes[index];
        let (clock_s, origin) = (node.now_s(now_s), "example.".parse().expect("a name"));
        if let Some(next) =
            ParentFact::next(node.fact.as_ref(), &origin, &found, KEY_TTL, clock_s).filter(|_| has_right_clock)
        {
            node.fact = Some(next);
        }
        let fact = node.fact.as_ref()?;
        let age_s = node.parent_timer.age_s(fact.since_s, node.now(now_s));
        (fact.ds == found.ds).then(|| fact.records(found.is_direct, age_s))
    }

    /// The maintenance that each node runs once a minute in a real cluster.
    fn look_after(&mut self, index: usize) {
        let (now_s, reached) = (self.now_s, self.reached(index));
        let plan = self.nodes[index].plan();
        if plan.keys.is_empty() {
            return;
        }
        let parent = self.look_at_parent(index);
        let node = &mut self.nodes[index];
        let situation = Situation {
            now_s: node.now_s(now_s),
            age_s: node.key_timer.age_s(plan.changed_s, node.now(now_s)),
            is_responsible: reached[0] == index,
            is_complete: reached.len() == NODES,
            parent: parent.as_ref(),
            memory: Memory { caches_s: RECORD_TTL, secondaries_s: SECONDARY_S },
        };
        let next = next_plan(&plan, &situation, &mut || self.rng.random());
        if let Some((next, what)) = next.filter(|_| self.has_right_clock(index)) {
            self.note(format!("node {index}: {what}: {:?}", next.keys));
            self.put(index, next);
        }
    }

    /// A user unsigns the zone. The signatures are removed now only if no cache can have a DS record.
    fn end_signing(&mut self, index: usize, plan: &SigningPlan) {
        let parent = self.look_at_parent(index).filter(|parent| parent.is_direct);
        let is_safe = ParentRecords::departure(parent.as_ref()) == Departure::Safe;
        let keys = if is_safe { Vec::new() } else { end(plan) };
        self.note(format!("node {index}: a user ends the signing, safe: {is_safe}"));
        let now_s = self.nodes[index].now_s(self.now_s);
        self.put(index, plan.with_keys(keys, now_s));
    }

    /// Users roll keys, and update the parent zone as a node advises.
    fn act(&mut self) {
        let live: Vec<usize> = (0..NODES).filter(|index| self.nodes[*index].is_up).collect();
        let Some(&index) = live.choose(&mut self.rng) else { return };
        let plan = self.nodes[index].plan();
        if plan.keys.is_empty() {
            return;
        }
        if self.rng.random_range(0..2000) == 0 && !plan.is_ending() {
            return self.end_signing(index, &plan);
        }
        if self.rng.random_range(0..150) == 0 && !plan.has(KeyUse::Next) && !plan.has(KeyUse::Past) {
            let algorithm = self.rng.random_bool(0.3).then_some(Algorithm::Ed25519);
            let is_named = plan.keys.iter().all(|planned| planned.key.is_named()) || self.rng.random_bool(0.5);
            let wanted = wanted_keys(&plan, algorithm, is_named);
            let new = new_keys(&plan.keys, &wanted, &mut || self.rng.random());
            let next = plan.with_keys(begin(&plan, new), self.nodes[index].now_s(self.now_s));
            self.note(format!("node {index}: a user wants a new key: {:?}", next.keys));
            self.put(index, next);
        }
        if self.parent != ds(&plan) && (self.is_parent_quick || self.rng.random_range(0..60) == 0) {
            let both = !self.is_parent_quick && self.rng.random_bool(0.3) && self.parent.len() == 1;
            self.parent = if both { [self.parent.clone(), ds(&plan)].concat() } else { ds(&plan) };
            self.note(format!("the parent follows node {index}: {:?}", plan.keys));
        }
    }

    /// Nodes come and go, the network partitions, and clocks jump.
    fn disturb(&mut self) {
        let index = self.rng.random_range(0..NODES);
        match self.rng.random_range(0..400) {
            0 => self.nodes[index].is_up = false,
            1..6 => self.nodes[index].is_up = true,
            6 => {
                let cut = self.rng.random_range(1..NODES);
                (0..NODES).for_each(|index| self.nodes[index].part = usize::from(index >= cut));
                self.note(format!("the network breaks at {cut}"));
            }
            7..12 => self.nodes.iter_mut().for_each(|node| node.part = 0),
            12 => {
                let (wrong, most) = (self.rng.random_range(0..4), self.rng.random_bool(0.3));
                let difference = [1, -1, 365, -365][wrong] * i64::from(DAY_S);
                let difference = if most { difference.clamp(-i64::from(DAY_S), i64::MAX) } else { difference };
                let count = if most { 3 } else { 1 };
                self.nodes.iter_mut().take(count).for_each(|node| node.clock_s = difference);
                self.note(format!("{count} clocks are wrong by {difference}"));
            }
            13..20 => self.nodes.iter_mut().for_each(|node| node.clock_s = 0),
            _ => {}
        }
        for index in 0..NODES {
            let is_alone = self.reached(index).len() < NODES;
            let node = &mut self.nodes[index];
            // After a restart a node has seen nothing.
            if !node.is_up {
                (node.key_timer, node.parent_timer) = Default::default();
            }
            node.alone_since_s = if is_alone { node.alone_since_s.or(Some(self.now_s)) } else { None };
        }
    }
}

fn ds(plan: &SigningPlan) -> Vec<Vec<u8>> {
    let named = plan.keys_for(KeyUse::Current).filter(|key| key.is_named());
    let mut ds: Vec<Vec<u8>> = named.map(|key| key.ds(&plan.origin)).collect();
    ds.sort();
    ds
}

/// The keys in a plan, those that sign the keys, and those that sign the records.
fn served(plan: &SigningPlan) -> ((Tags, Tags), Tags) {
    let table = std::sync::Arc::new(zone_signer::SignatureTable::new(1));
    let signer = zone_signer::ZoneSigner::new(plan.clone(), table);
    let signing = |rtype| signer.keys_for(rtype).map(ZoneKey::tag).collect::<Tags>();
    let all = plan.keys.iter().map(|planned| planned.key.tag()).collect();
    ((all, signing(grapevine_dns::zone::RecordType::DNSKEY)), signing(grapevine_dns::zone::RecordType::A))
}

/// Whether a validator accepts an answer.
fn is_valid(ds: &[Vec<u8>], (keys, of_keys): &(Tags, Tags), of_records: &Tags) -> bool {
    let is_named = |tag: &u16| ds.iter().any(|ds| ds.starts_with(&tag.to_be_bytes()));
    ds.is_empty()
        || keys.iter().any(|tag| is_named(tag) && of_keys.contains(tag))
            && of_records.iter().any(|tag| keys.contains(tag))
}

#[test]
fn no_answer_of_any_node_is_invalid_for_sixty_days() {
    let mut changes = 0_u64;
    let seeds = std::env::var("GRAPEVINE_SIM_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(SEEDS);
    for seed in (0..seeds).chain([REGRESSION]) {
        let mut world = World::new(seed);
        let (mut parents, mut keys, mut records) = (
            Cached { seen: BTreeMap::new(), ttl: DS_TTL },
            Cached { seen: BTreeMap::new(), ttl: KEY_TTL },
            Cached { seen: BTreeMap::new(), ttl: RECORD_TTL },
        );
        let first = world.nodes[0].plan().keys;
        let was_unsigned = world.nodes[0].plan().is_first();
        for _ in 0..DAYS * DAY_S / STEP_S {
            world.now_s += STEP_S;
            world.disturb();
            world.synchronise();
            world.act();
            (0..NODES)
                .filter(|index| world.nodes[*index].is_up)
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|index| world.look_after(index));
            let now_s = world.now_s;
            let live = world.nodes.iter().filter(|node| node.is_up);
            let (mut answers, mut versions) = (Vec::new(), BTreeMap::new());
            for (node, plan) in live.map(|node| (node, node.plan())) {
                let known = versions.entry(node.zone.edits).or_insert_with(|| plan.clone());
                assert_eq!(*known, plan, "seed {seed}: one version has two signed contents: {:#?}", world.log);
                let is_now = |period: &period::Period| period.inception <= now_s && now_s <= period.expiration;
                if plan.keys.is_empty() || plan.periods.iter().all(is_now) {
                    answers.push(served(&plan));
                } else {
                    let alone_s = node.alone_since_s.map_or(0, |since_s| now_s - since_s);
                    assert!(alone_s > 6 * DAY_S, "seed {seed}: {:?} {:#?}", plan.periods, world.log);
                }
            }
            if was_unsigned && now_s <= START_S + SECONDARY_S {
                answers.push(((Tags::new(), Tags::new()), Tags::new()));
            }
            parents.see(now_s, [world.parent.clone()]);
            keys.see(now_s, answers.iter().map(|(keys, _)| keys.clone()));
            records.see(now_s, answers.into_iter().map(|(_, records)| records));
            for (ds, keys) in parents.seen.keys().flat_map(|ds| keys.seen.keys().map(move |keys| (ds, keys))) {
                let wrong = records.seen.keys().find(|records| !is_valid(ds, keys, records));
                assert_eq!(wrong, None, "seed {seed}: {ds:?} {keys:?} {:#?}", world.log);
            }
        }
        changes += u64::from(world.nodes[0].plan().keys != first);
    }
    assert!(2 * changes > seeds, "keys changed with {changes} of {seeds} seeds");
}

#[test]
fn an_old_key_stays_while_the_parent_names_it() {
    let origin: Name = "example.".parse().expect("a name");
    let key = |number: u8| ZoneKey::new(Algorithm::Ecdsa, &[number; 32], true).expect("a key");
    let current = |number| vec![PlannedKey { is_for: KeyUse::Current, key: key(number) }];
    let first = SigningPlan::new(origin.clone(), 0, current(1), Denial::Nsec);
    let advance = |plan: &SigningPlan, age_s, parent: Option<&ParentRecords>| {
        let step = rollover::next_step(plan, age_s, parent, Memory::default());
        step.filter(|step| step.in_s == 0).and_then(|step| step.keys)
    };
    assert_eq!(advance(&first, 9_000_000, None), None);
    let both = first.with_keys(begin(&first, vec![key(2)]), 0);
    assert_eq!(advance(&both, KEY_TTL, None), None, "caches can have the old keys alone");
    let changed = both.with_keys(advance(&both, 2 * KEY_TTL, None).expect("caches know the new key"), 0);
    let after = |days: u32, ds: &[u8]| {
        let ds = ds.iter().map(|number| key(*number).ds(&origin)).collect();
        let settled_in_s = (2 * DAY_S).saturating_sub(days * DAY_S);
        advance(
            &changed,
            days * DAY_S,
            Some(&ParentRecords { ds, settled_in_s, forgotten_after_s: 0, is_direct: true }),
        )
    };
    assert_eq!(after(30, &[1]), None);
    assert_eq!(after(30, &[1, 2]), None);
    assert_eq!(after(30, &[3]), None, "the parent has a wrong record");
    assert_eq!(after(1, &[2]), None);
    assert_eq!(after(2, &[2]), Some(current(2)));
    assert_eq!(after(2, &[]), Some(current(2)), "nobody validates");
    assert_eq!(advance(&changed, 9_000_000, None), None, "the parent is unknown");
    let ending = first.with_keys(end(&first), 0);
    let no_parent =
        |settled_in_s, is_direct| ParentRecords { ds: Vec::new(), settled_in_s, forgotten_after_s: 0, is_direct };
    assert_eq!(advance(&ending, 0, Some(&no_parent(1, true))), None, "a cache can have the record");
    assert_eq!(advance(&ending, 0, Some(&no_parent(0, true))), Some(Vec::new()));
    assert_eq!(advance(&ending, 0, Some(&no_parent(0, false))), None, "the answer of a cache can be old");
    assert_eq!(advance(&ending, 2 * DAY_S, Some(&no_parent(0, false))), Some(Vec::new()));
}

#[test]
fn the_parent_is_offered_a_first_key_once_no_cache_has_unsigned_answers() {
    let origin: Name = "example.".parse().expect("a name");
    let key = |number: u8| ZoneKey::new(Algorithm::Ecdsa, &[number; 32], true).expect("a key");
    let first = vec![PlannedKey { is_for: KeyUse::Next, key: key(1) }];
    let plan = SigningPlan::new(origin, 0, first, Denial::Nsec);
    let memory = Memory { caches_s: 3600, secondaries_s: 1800 };
    let step = |plan: &SigningPlan, age_s| rollover::next_step(plan, age_s, None, memory).expect("a step");
    assert_eq!((ds(&plan).len(), step(&plan, 400).in_s), (0, 5000));
    let offered = plan.with_keys(step(&plan, 5400).keys.expect("the same key"), 0);
    assert_eq!(ds(&offered), [key(1).ds(&plan.origin)]);
    // A key that nobody was offered is replaced without the parent.
    let replaced = plan.with_keys(begin(&plan, vec![key(2)]), 0);
    let uses = |plan: &SigningPlan| plan.keys.iter().map(|planned| planned.is_for).collect::<Vec<_>>();
    assert_eq!(uses(&replaced), [KeyUse::Past, KeyUse::Next]);
    let then = plan.with_keys(step(&replaced, 5400).keys.expect("both"), 0);
    assert_eq!((uses(&then), ds(&then)), (vec![KeyUse::Past, KeyUse::Current], vec![key(2).ds(&plan.origin)]));
}
