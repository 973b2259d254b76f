//! Everything that is decided for all nodes, changed on several nodes at once.

use std::assert_matches;
use std::collections::BTreeSet;

use grapevine_configuration::access::{Rule, TsigKey};
use grapevine_configuration::blocking::{
    BlockingChange, ChangeOutcome, GroupClients, ListPurpose, RuleScope, Subject, listed_names, new_policy_zone,
};
use grapevine_configuration::cluster_state::{ClusterChange, ClusterSnapshot, EntryChange};
use grapevine_configuration::policy::{GroupMember, Hours, POLICY_ZONE};
use grapevine_configuration::secondary::CatalogZone;
use grapevine_configuration::settings::{ClusterSetting, strings};
use grapevine_configuration::tables::RowChange;
use grapevine_configuration::users::{Token, TokenScope, User};
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::random_tests::rounds;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::world::{World, name, sealer};
use super::*;

const GROUPS: [&str; 2] = ["kids", "Guests"];

impl World {
    fn decide(&mut self, at: usize, change: &ClusterChange) -> Result<Applied, CommandError> {
        self.tickets += 1;
        let ticket = Ticket(10_000 + self.tickets);
        let decide = ConfigChange { change: change.clone(), wait: None, source: EditSource::new(EditOrigin::Api) };
        self.tell(at, Event::Command { ticket, command: Command::Config(decide) });
        self.done.remove(&ticket).expect("it is answered at once")
    }

    /// The same as the API does it: a policy zone that is missing is made first.
    fn decide_anyway(&mut self, at: usize, change: &ClusterChange) -> Result<Applied, CommandError> {
        match self.decide(at, change) {
            Err(CommandError::NoSuchZone(zone)) => {
                self.tickets += 1;
                let ticket = Ticket(20_000 + self.tickets);
                let source = EditSource::new(EditOrigin::Api);
                let command = Command::Create { content: Box::new(new_policy_zone(&zone)), source };
                self.tell(at, Event::Command { ticket, command });
                self.decide(at, change)
            }
            answer => answer,
        }
    }

    fn snapshot(&self, at: usize) -> ClusterSnapshot {
        ClusterSnapshot::sealed_by(sealer()).next(self.published[&at].clone())
    }

    /// A node's configuration as text.
    fn decided(&self, at: usize) -> BTreeSet<String> {
        let zones = self.snapshot(at);
        let blocking = zones.state().blocking();
        let mut all: BTreeSet<String> = blocking.lists.iter().map(|list| format!("list {}", list.name)).collect();
        for group in &blocking.groups {
            all.extend(group.clients.iter().map(|client| format!("{} has {client}", group.name)));
        }
        all.extend(blocking.devices.iter().map(|device| format!("device {}", device.name)));
        let names = zones.get(&name(POLICY_ZONE)).into_iter().flat_map(|zone| listed_names(zone));
        all.extend(names.map(|listed| listed.name));
        let configuration = zones.state().configuration();
        let tables = configuration.tables();
        all.extend(tables.all::<TsigKey>().map(|key| format!("key {}", key.name)));
        all.extend(configuration.rules().iter().map(|rule| format!("rule {rule}")));
        all.extend(tables.all::<Token>().map(|token| format!("token {}", token.name)));
        all.extend(tables.all::<User>().map(|user| format!("person {}", user.name)));
        all.extend(configuration.mirrors().map(|mirror| format!("mirror {}", mirror.origin)));
        all.extend(configuration.catalogs().iter().map(|origin| format!("catalog {origin}")));
        all.extend(
            strings(configuration.settings().value(SERVICE).as_deref()).map(|address| format!("address {address}")),
        );
        all
    }
}

fn client(number: u32) -> ipnet::IpNet {
    std::net::IpAddr::from(std::net::Ipv4Addr::from(0x0a00_0000 + number)).into()
}

/// A change of any kind.
#[derive(Debug)]
enum AnyChange {
    Typed(ClusterChange),
    /// An element of a list among the settings.
    Element {
        add: Option<String>,
        remove: Option<String>,
    },
}

/// The setting with service addresses.
const SERVICE: &str = "dns.service";
/// The kinds of entries that people add and remove one by one.
const ENTRIES: [&str; 6] = ["key", "rule", "mirror", "catalog", "token", "person"];

/// Adds an entry with this name, or removes it.
fn entry(kind: &str, text: &str, adds: bool) -> EntryChange {
    match kind {
        "key" if adds => {
            EntryChange::AddKeys(vec![TsigKey::new(text, "hmac-sha256", "MDEyMzQ1Njc4OTAxMjM0NQ==").expect("a key")])
        }
        "key" => RowChange::remove::<TsigKey>(text).into(),
        "rule" if adds => EntryChange::add_rule(&text.parse().expect("a rule")),
        "rule" => RowChange::remove::<Rule>(text).into(),
        "mirror" if adds => EntryChange::Follow(format!("{text} 192.0.2.1").parse().expect("a zone and its primary")),
        "mirror" => EntryChange::StopFollowing(name(text)),
        "token" if adds => RowChange::insert(&Token::new(text.to_owned(), TokenScope::Read, text)).into(),
        "token" => RowChange::remove::<Token>(text).into(),
        "person" if adds => {
            let rights = "edit+queries".parse().expect("rights");
            RowChange::insert(&User { name: text.to_owned(), rights, hash: "$argon2id$x".to_owned() }).into()
        }
        "person" => RowChange::remove::<User>(text).into(),
        _ if adds => RowChange::put(&CatalogZone { origin: name(text) }).into(),
        _ => RowChange::discard::<CatalogZone>(text).into(),
    }
}

/// A change that adds something new, and how [`World::decided`] names it.
fn addition(rng: &mut StdRng, number: u32) -> (AnyChange, String) {
    let (change, what) = match rng.random_range(0..9) {
        0 => {
            let change = BlockingChange::SetList {
                name: format!("list{number}"),
                source: "https://lists.example/".to_owned(),
                purpose: ListPurpose::Block,
                groups: Vec::new(),
                hours: None,
            };
            (change, format!("list list{number}"))
        }
        1 => {
            let group = GROUPS[rng.random_range(0..2)];
            let clients = GroupClients::But { add: vec![GroupMember::Network(client(number))], remove: Vec::new() };
            let change =
                BlockingChange::SetGroup { name: group.to_owned(), clients, exempt: None, moves_clients: false };
            (change, format!("{} has {}", group.to_lowercase(), client(number)))
        }
        2 | 3 => {
            let kind = ENTRIES[rng.random_range(0..ENTRIES.len())];
            let rest = if kind == "rule" { " update all" } else { "" };
            let text = format!("e{number}.example.{rest}");
            return (AnyChange::Typed(entry(kind, &text, true).into()), format!("{kind} {text}"));
        }
        4 | 5 => {
            let address = client(number).addr().to_string();
            return (AnyChange::Element { add: Some(address.clone()), remove: None }, format!("address {address}"));
        }
        8 => {
            let [.., a, b] = number.to_be_bytes();
            let mark = GroupMember::Hardware(HardwareAddress([0, 0, 0x5e, 0, a, b]));
            let name = format!("d{number}");
            let what = format!("device {name}");
            (BlockingChange::NameDevice { mark, addresses: Vec::new(), name }, what)
        }
        kind => {
            let hours = (kind == 6 && number.is_multiple_of(2)).then(|| Hours::read("20", "7", None).expect("hours"));
            let text = if kind == 6 { format!("n{number}.example") } else { format!("/^n{number}x/") };
            let names = vec![Subject::read(&text).expect("names")];
            (
                BlockingChange::Names { place: RuleScope::Everybody, names, action: Some(ListPurpose::Block), hours },
                text,
            )
        }
    };
    (AnyChange::Typed(change.into()), what)
}

/// A change that takes something away that the node knows.
fn removal(rng: &mut StdRng, known: &BTreeSet<String>) -> Option<(AnyChange, String)> {
    let all: Vec<&String> = known.iter().collect();
    let one = (*all.get(rng.random_range(0..all.len().max(1)))?).clone();
    let known = ENTRIES.iter().find_map(|kind| Some((*kind, one.strip_prefix(kind)?.strip_prefix(' ')?)));
    if let Some(device) = one.strip_prefix("device ") {
        return Some((AnyChange::Typed(BlockingChange::ForgetDevice(device.to_owned()).into()), one));
    }
    let change = match (one.strip_prefix("list "), one.split_once(" has "), one.strip_prefix("address "), known) {
        (Some(list), ..) => BlockingChange::RemoveList(list.to_owned()),
        (_, Some((group, client)), ..) => {
            let clients =
                GroupClients::But { add: Vec::new(), remove: vec![GroupMember::read(client).expect("a client")] };
            BlockingChange::SetGroup { name: group.to_owned(), clients, exempt: None, moves_clients: false }
        }
        (_, _, Some(address), _) => {
            return Some((AnyChange::Element { add: None, remove: Some(address.to_owned()) }, one));
        }
        (.., Some((kind, text))) => {
            let change = entry(kind, text, false);
            return Some((AnyChange::Typed(change.into()), one));
        }
        _ => {
            let names = vec![Subject::read(&one).expect("names")];
            BlockingChange::Names { place: RuleScope::Everybody, names, action: None, hours: None }
        }
    };
    Some((AnyChange::Typed(change.into()), one))
}

impl World {
    fn change(&mut self, at: usize, change: &AnyChange) -> Result<Applied, CommandError> {
        let (add, remove) = match change {
            AnyChange::Typed(change) => return self.decide_anyway(at, change),
            AnyChange::Element { add, remove } => (add, remove),
        };
        let zones = self.snapshot(at);
        let before = zones.state().configuration().settings().value(SERVICE);
        let kept = strings(before.as_deref()).filter(|element| Some(element) != remove.as_ref());
        let value = kept.chain(add.clone()).map(toml::Value::String).collect();
        let change = ClusterSetting {
            key: SERVICE.to_owned(),
            value: Some(toml::Value::Array(value).to_string()),
            before,
            changed_ms: self.now().wall_ms,
            who: format!("person {at}"),
            node: format!("ns{at}"),
            unites: true,
        };
        let edit =
            grapevine_configuration::settings::ListEdit::between(change.before.as_deref(), change.value.as_deref());
        self.decide(at, &EntryChange::Set { change, edit, default: None }.into())
    }
}

#[test]
fn no_decision_is_lost_when_nodes_that_were_separated_meet_again() {
    let (mut restarts, seeds) = (0, rounds(8));
    for seed in 0..seeds {
        let (mut world, mut rng) = (World::new(3), StdRng::seed_from_u64(seed));
        let (mut added, mut removed, mut number) = (BTreeSet::new(), BTreeSet::new(), 0);
        for round in 0..6 {
            world.cut = round % 2 == 0;
            for _ in 0..20 {
                let at = rng.random_range(0..3);
                number += 1;
                let wanted = match rng.random_range(0..12) {
                    0..=2 => removal(&mut rng, &world.decided(at)),
                    3 => {
                        restarts += 1;
                        let disk = world.disks[at].clone();
                        world.restart(at, disk);
                        world.settle();
                        continue;
                    }
                    _ => None,
                };
                let is_addition = wanted.is_none();
                let (change, what) = wanted.unwrap_or_else(|| addition(&mut rng, number));
                match world.change(at, &change) {
                    Ok(_) if is_addition => drop(added.insert(what)),
                    Ok(_) => drop(removed.insert(what)),
                    // The last client of a group, or a group that nobody has made here.
                    Err(CommandError::Decision(_)) if !is_addition => {}
                    Err(error) => panic!("seed {seed}: {change:?}: {error}"),
                }
                if rng.random_bool(0.3) {
                    world.pass(rng.random_range(0..300));
                }
            }
            world.cut = false;
            world.run_until(World::is_equal);
            world.pass(100);

            let decided = world.decided(0);
            assert!((1..3).all(|at| world.decided(at) == decided), "seed {seed}, round {round}");
            let lost: Vec<&String> = added.difference(&removed).filter(|what| !decided.contains(*what)).collect();
            assert!(lost.is_empty(), "seed {seed}, round {round}: {lost:?} of {decided:?}");
            assert!(world.snapshot(0).state().ignored().is_empty(), "{:?}", world.snapshot(0).state().ignored());
        }
        assert!(added.len() > 50 && !removed.is_empty());
        // A pause counts within a second, whatever else is under way.
        let at = rng.random_range(0..3);
        world.change(at, &addition(&mut rng, 0).0).expect("a change");
        world.decide(at, &BlockingChange::Pause { group: None, seconds: 600 }.into()).expect("a pause");
        world.pass(1_000);
        let now_s = world.now().wall_ms / 1000;
        assert!((0..3).all(|at| world.snapshot(at).state().blocking().paused_until_s > now_s), "seed {seed}");
    }
    assert!(2 * restarts > 5 * seeds, "{restarts}");
}

#[test]
fn changes_that_arrive_together_are_based_on_each_other() {
    let mut world = World::new(1);
    let pause = BlockingChange::Pause { group: None, seconds: 600 };
    world.decide_anyway(0, &pause.into()).expect("a pause");
    let zones = world.snapshot(0);
    let end_s = world.now().wall_ms / 1000 + 600;
    assert_eq!(zones.state().blocking().paused_until_s, end_s);

    // The disk holds the first one while the others wait.
    world.hung.insert(0, Vec::new());
    let set = |clients: GroupClients| BlockingChange::SetGroup {
        name: "kids".to_owned(),
        clients,
        exempt: None,
        moves_clients: false,
    };
    let changes = (1..=5)
        .map(|number| set(GroupClients::But { add: vec![GroupMember::Network(client(number))], remove: Vec::new() }));
    for (number, change) in changes.enumerate() {
        let decide = ConfigChange { change: change.into(), wait: None, source: EditSource::new(EditOrigin::Api) };
        world.tell(0, Event::Command { ticket: Ticket(number as u64), command: Command::Config(decide) });
    }
    for _ in 0..10 {
        world.release_disk(0);
        world.settle();
    }
    assert!((0..5).all(|number| world.done.remove(&Ticket(number)).is_some_and(|done| done.is_ok())));
    assert_eq!(world.snapshot(0).state().blocking().groups[0].clients.len(), 5);
    let said = world.decide(0, &BlockingChange::RemoveGroup("KIDS".to_owned()).into()).expect("it is there");
    assert_eq!(
        said.detail.and_then(|set| Some(set.parts[0].1.detail.as_ref()?.said.clone())),
        Some(vec![ChangeOutcome::Done("group kids removed\n".to_owned())])
    );
    let refused = world.decide(0, &BlockingChange::RemoveGroup("kids".to_owned()).into());
    assert_matches!(refused, Err(CommandError::Decision(_)), "{refused:?}");
}
