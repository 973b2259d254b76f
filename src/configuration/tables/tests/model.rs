//! Random changes on three replicas with partitions, checked against what each author had seen.
//!
//! The oracle knows nothing about cells. It observes *facts*, such as "this password works", before and after each change. For a
//! list it also knows the intent, because a lost update looks like a deliberate removal.
//! `GRAPEVINE_TABLE_SEQUENCES` sets the number of sequences.

use grapevine_dns::random_tests::rounds;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::access::{Rule, TsigKey};
use crate::registry::TABLES;
use crate::settings::{Setting, elements, list};
use crate::users::{Token, User};

const NAMES: [&str; 3] = ["ns1", "ns2", "ns3"];
const SCOPES: [&str; 3] = ["read", "edit", "admin"];
const LIST: &str = "dns.allow-transfer";

#[derive(Clone, Copy, Debug)]
enum Action {
    AddToken,
    RemoveToken,
    AddKey,
    RemoveKey,
    AddRule,
    RemoveRule,
    AddUser(usize),
    Scope(usize),
    Password,
    RemoveUser,
    AddElement(u32),
    RemoveElement(u32),
    ReverseList,
    /// A request reads the list. The next addition or removal on this node is that request, so changes can arrive in between.
    ReadList,
    /// Undoes the change that this node made so many changes ago.
    Undo(usize),
    Pull(usize),
    Reseal,
}

fn steps(count: usize) -> impl Strategy<Value = Vec<(usize, Action)>> {
    use Action::*;
    let simple =
        [AddToken, RemoveToken, AddKey, RemoveKey, AddRule, RemoveRule, Password, RemoveUser, ReverseList, Reseal];
    let action = prop_oneof![
        10 => prop::sample::select(simple.to_vec()),
        2 => (0..3_usize).prop_map(AddUser),
        3 => (0..3_usize).prop_map(Scope),
        1 => Just(ReadList),
        2 => (1..5_u32).prop_map(AddElement),
        2 => (1..5_u32).prop_map(RemoveElement),
        4 => (0..3_usize).prop_map(Undo),
        4 => (0..3_usize).prop_map(Pull),
    ];
    prop::collection::vec((0..3_usize, action), 0..count)
}

/// Only changes of the list. Among those of all tables, they rarely race.
fn list_steps(count: usize) -> impl Strategy<Value = Vec<(usize, Action)>> {
    use Action::*;
    let action = prop_oneof![
        Just(ReadList),
        (1..9_u32).prop_map(AddElement),
        (1..9_u32).prop_map(RemoveElement),
        (0..3_usize).prop_map(Pull),
    ];
    prop::collection::vec((0..3_usize, action), 0..count)
}

/// A subject, and something that is true of it.
type Fact = (String, String);

struct Event {
    dot: Dot,
    seen: BTreeSet<Dot>,
    gained: BTreeSet<Fact>,
    lost: BTreeSet<Fact>,
}

struct World {
    replicas: [Replica; 3],
    /// Whether ns3 runs the old release. It stays away until the end.
    has_old_node: bool,
    made: [Vec<RowDelta>; 3],
    /// The value of the list that a waiting request has read.
    read: [Option<Option<String>>; 3],
    events: Vec<Event>,
    serial: u8,
}

fn facts(tables: &Tables) -> BTreeSet<Fact> {
    let mut facts = BTreeSet::new();
    facts.extend(tables.all::<Token>().map(|token| ("token".to_owned(), token.hash.clone())));
    facts.extend(tables.all::<TsigKey>().map(|key| ("key".to_owned(), key.secret_text())));
    facts.extend(tables.all::<Rule>().map(|rule| ("rule".to_owned(), rule.text.clone())));
    for user in tables.all::<User>() {
        // A hash begins with the number of its account.
        let account = user.hash.split('-').next().expect("a number");
        let level = SCOPES.iter().position(|scope| *scope == user.rights.to_string()).expect("a known scope");
        let permissions = SCOPES[..=level].iter().map(|scope| format!("account {account} may {scope}"));
        facts.extend(permissions.chain([format!("password {}", user.hash)]).map(|fact| ("user".to_owned(), fact)));
    }
    let elements = tables.get::<Setting>(LIST).map_or_default(|list| list.elements.clone());
    facts.extend(elements.into_iter().map(|element| (element, String::new())));
    facts
}

impl World {
    /// Makes a change. `None` if it does not fit the state.
    fn change(&mut self, at: usize, action: Action) -> Option<RowDelta> {
        self.serial += 1;
        let (replica, serial) = (&mut self.replicas[at], self.serial);
        let eve = replica.tables.get::<User>("eve").map(|user| user.value.clone());
        let mut listed = replica.tables.get::<Setting>(LIST).map_or_default(|list| list.elements.clone());
        let rule = Rule { text: "k. update all".to_owned() };
        let change = match action {
            Action::AddToken => RowChange::insert(&token("ci", &serial.to_string())),
            Action::RemoveToken => RowChange::remove::<Token>("ci"),
            Action::AddKey => RowChange::insert(&key("k.", serial)),
            Action::RemoveKey => RowChange::remove::<TsigKey>("k."),
            Action::AddRule => RowChange::insert(&rule),
            Action::RemoveRule => RowChange::remove::<Rule>(&rule.text),
            Action::AddUser(scope) => RowChange::insert(&user("eve", SCOPES[scope], &format!("{serial}-0"))),
            Action::Scope(scope) => RowChange::put(&user("eve", SCOPES[scope], &eve?.hash)),
            Action::Password => {
                let eve = eve?;
                RowChange::put(&User { hash: format!("{}-{serial}", eve.hash.split('-').next()?), ..eve })
            }
            Action::RemoveUser => RowChange::remove::<User>("eve"),
            Action::AddElement(number) | Action::RemoveElement(number) => {
                let before = self.read[at].take().unwrap_or_else(|| replica.value(LIST));
                let mut listed = elements(before.as_deref()).expect("a list");
                listed.retain(|element| *element != number.to_string());
                listed.extend(matches!(action, Action::AddElement(_)).then(|| number.to_string()));
                return Some(replica.set_after_reading(LIST, before, Some(list(&listed))));
            }
            Action::ReadList => {
                self.read[at] = Some(replica.value(LIST));
                return None;
            }
            Action::ReverseList => {
                listed.reverse();
                let delta = replica.set(LIST, Some(list(&listed)));
                assert_eq!(replica.value(LIST), Some(list(&listed)), "the order is kept");
                return Some(delta);
            }
            Action::Undo(ago) => return replica.undo(self.made[at].iter().rev().nth(ago)?).ok(),
            Action::Pull(_) | Action::Reseal => return None,
        };
        replica.edit(|draft| draft.change(&change)).ok()
    }

    fn step(&mut self, at: usize, action: Action) {
        let is_old = |at| self.has_old_node && at == 2;
        match action {
            Action::Pull(from) if !is_old(at) && !is_old(from) => {
                let other = self.replicas[from].clone();
                return self.replicas[at].merge(&other);
            }
            Action::Reseal if !is_old(at) => {
                let newest = self.replicas[at].tables.sealer.generation() as u8 + 2;
                let roots = (1..=newest).rev().map(|byte| [byte; 32]).collect();
                self.replicas[at].tables.sealer.rotate(roots);
                self.replicas.iter_mut().for_each(Replica::publish);
                let before = facts(&self.replicas[at].tables);
                // In the old form, this writes a key anew. A rotation needs all members, so that never happens in a partition.
                if !self.has_old_node && self.replicas[at].records.keys().all(cell::is_cell) {
                    self.replicas[at].maintain(|draft| draft.reseal(Trouble::OldKey));
                }
                return assert_eq!(facts(&self.replicas[at].tables), before);
            }
            // The old forms cannot tell a new account from a new password, or an undo from an addition.
            Action::AddUser(_) | Action::Undo(_) if is_old(at) => return,
            _ => {}
        }
        let (seen, before) = (self.replicas[at].seen.clone(), facts(&self.replicas[at].tables));
        let read = self.read[at].clone().and_then(|value| elements(value.as_deref()));
        let Some(delta) = self.change(at, action) else { return };
        let after = facts(&self.replicas[at].tables);
        let mut undone = Replica { is_old: false, ..self.replicas[at].clone() };
        if !delta.writes::<Setting>(&undone.tables) && undone.undo(&delta).is_ok() {
            assert_eq!(facts(&undone.tables), before, "an undo restores the state");
        }
        let dot = (NAMES[at], seen.len() as u64 + 1);
        let (gained, mut lost) = (&after - &before, &before - &after);
        if let Action::AddElement(number) | Action::RemoveElement(number) = action {
            let element = (number.to_string(), String::new());
            assert!(
                gained.union(&lost).all(|fact| *fact == element),
                "{action:?} gains {gained:?}, and loses {lost:?}"
            );
            // The removal counts even if another one was faster.
            let is_removal =
                matches!(action, Action::RemoveElement(_)) && read.is_some_and(|it| it.contains(&element.0));
            lost.extend(is_removal.then_some(element));
        }
        self.events.push(Event { dot, seen, gained, lost });
        self.made[at].push(delta);
    }

    fn check(mut self) {
        for (at, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
            let other = self.replicas[from].clone();
            self.replicas[at].merge(&other);
        }
        let mut restarted = Tables::new(&TABLES, Arc::clone(&self.replicas[0].tables.sealer));
        restarted.advance(Some(&self.replicas[0].metazone()));
        let end = facts(&restarted);
        assert!(self.replicas.iter().all(|replica| facts(&replica.tables) == end), "all nodes agree");
        for event in &self.events {
            for fact in event.lost.iter().filter(|fact| end.contains(*fact)) {
                // An old node leaves no tombstone, so it removes only what it has seen.
                let is_by_old_node = self.has_old_node && event.dot.0 == "ns3";
                let is_later = |other: &Event| {
                    other.seen.contains(&event.dot) || is_by_old_node && !event.seen.contains(&other.dot)
                };
                let is_restored = |other: &Event| is_later(other) && other.gained.contains(fact);
                assert!(self.events.iter().any(is_restored), "{fact:?} was revoked by {:?}", event.dot);
            }
            for fact in event.gained.iter().filter(|fact| !end.contains(*fact)) {
                let is_unseen = |other: &&Event| other.dot != event.dot && !event.seen.contains(&other.dot);
                let mut others = self.events.iter().filter(is_unseen);
                let is_single = ["user", "key"].contains(&fact.0.as_str());
                let opposes = |other: &Event| {
                    other.lost.iter().chain(other.gained.iter().filter(|_| is_single)).any(|it| it.0 == fact.0)
                };
                assert!(others.any(opposes), "{fact:?} was added by {:?}, and is lost", event.dot);
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: std::env::var("GRAPEVINE_TABLE_SEQUENCES").map_or(rounds(300), |count| count.parse().expect("a number")),
        rng_seed: RngSeed::Fixed(1),
        max_shrink_iters: 5000,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn revocations_win_additions_survive_and_undo_restores(
        before_upgrade in steps(8),
        has_old_node: bool,
        steps in prop_oneof![steps(40), list_steps(40)],
    ) {
        let mut world = World {
            replicas: [Replica::old(), Replica::old(), Replica::old()],
            has_old_node: false,
            made: Default::default(),
            read: Default::default(),
            events: Vec::new(),
            serial: 1,
        };
        for (_, action) in before_upgrade.into_iter().filter(|(_, it)| !matches!(it, Action::Pull(_) | Action::Reseal | Action::Undo(_))) {
            world.step(0, action);
        }
        let old = world.replicas[0].clone();
        let switched = old.clone().switched();
        world.replicas = [switched.fork("ns1"), switched.fork("ns2"), if has_old_node { old } else { switched }.fork("ns3")];
        world.has_old_node = has_old_node;
        steps.into_iter().for_each(|(at, action)| world.step(at, action));
        world.check();
    }
}
