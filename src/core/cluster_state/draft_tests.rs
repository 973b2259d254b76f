//! A series of changes in one draft has the same result as the same changes one at a time, each read back from the records.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::tests::{Decisions, NOW_MS};
use super::*;
use crate::vocabulary::{GroupMember, Hours};
use crate::zone::Name;

fn random_change(rng: &mut StdRng) -> BlockingChange {
    let mut pick = |words: &[&str]| words[rng.random_range(0..words.len())].to_owned();
    let (group, list, device) =
        (pick(&["kids", "guests", "work"]), pick(&["ads", "adult"]), pick(&["tv", "pad", "pc"]));
    let singles = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "00:00:5e:00:53:01", "00:00:5e:00:53:02"];
    let member = |text: String| GroupMember::read(&text).expect("a member");
    let mark = member(pick(&singles));
    let [add, remove] =
        [(); 2].map(|()| vec![member(pick(&[&singles[..], &["tv", "pad", "192.0.2.0/24", "new"]].concat()))]);
    let names = vec![Subject::read(&pick(&["a.example", "b.example", "/^ads/"])).expect("a subject")];
    let hours = rng.random_bool(0.3).then(|| Hours::read("20:00", "07:00", None).expect("hours"));
    let purpose = if rng.random_bool(0.5) { ListPurpose::Block } else { ListPurpose::Allow };
    let place = if rng.random_bool(0.5) { ForWhom::Everybody } else { ForWhom::Group(group.clone()) };
    let exempt = rng.random_bool(0.3).then(|| rng.random());
    let addresses: Vec<IpAddr> = add.iter().filter_map(GroupMember::address).collect();
    match rng.random_range(0..14) {
        0 | 1 => BlockingChange::Names { place, names, action: Some(purpose), hours },
        2 => BlockingChange::Names { place, names, action: None, hours },
        3 => BlockingChange::SetGroup { name: group, clients: GroupClients::All([add, remove].concat()), exempt },
        4 | 5 => {
            BlockingChange::SetGroup { name: group, clients: GroupClients::But { add, remove: Vec::new() }, exempt }
        }
        6 => BlockingChange::SetGroup { name: group, clients: GroupClients::But { add, remove }, exempt },
        7 => BlockingChange::RemoveGroup(group),
        8 | 9 => BlockingChange::NameDevice { mark, addresses, name: device },
        10 => BlockingChange::ForgetDevice(device),
        11 | 12 => {
            let groups = rng.random_bool(0.5).then_some(group).into_iter().collect();
            BlockingChange::SetList { name: list, source: "https://lists.example/a".to_owned(), purpose, groups, hours }
        }
        _ => BlockingChange::RemoveList(list),
    }
}

/// Everything that decides answers. The order of a group's clients does not.
fn meaning(decisions: &Decisions) -> impl PartialEq + std::fmt::Debug {
    let zones = decisions.snapshot();
    let blocking = zones.state().blocking();
    let group = |group: &ClientGroup| {
        (group.name.clone(), group.clients.iter().cloned().collect::<BTreeSet<_>>(), group.is_exempt)
    };
    let names: BTreeMap<Name, _> = zones.iter().map(|zone| (zone.origin().clone(), listed_names(zone))).collect();
    (blocking.groups.iter().map(group).collect::<Vec<_>>(), blocking.devices.clone(), blocking.lists.clone(), names)
}

#[test]
fn a_draft_accepts_and_means_the_same_as_single_changes() {
    let mut accepted = 0;
    for seed in 0..40 {
        let (mut rng, mut singly) = (StdRng::seed_from_u64(seed), Decisions::with(""));
        for _ in 0..3 {
            let (mut together, zones, mut changes) = (singly.clone(), singly.snapshot(), Vec::new());
            let draft_of = |changes: &[BlockingChange]| {
                let mut draft = BlockingDraft::new(zones.state().blocking().clone(), zones.zones().clone(), NOW_MS);
                changes.iter().try_for_each(|change| draft.apply(change, zones.get(&change.zone()))).map(|()| draft)
            };
            for _ in 0..20 {
                changes.push(random_change(&mut rng));
                let change = &changes[changes.len() - 1];
                let single = singly.check(change);
                assert_eq!(draft_of(&changes).is_ok(), single.is_ok(), "seed {seed}: {changes:#?}");
                match single {
                    Ok(checked) => singly.apply(change.zone(), &checked.records),
                    Err(_) => drop(changes.pop()),
                }
            }
            accepted += changes.len();
            for (zone, checked) in draft_of(&changes).expect("each was accepted").finish() {
                together.apply(zone, &checked.records);
            }
            assert_eq!(meaning(&together), meaning(&singly), "seed {seed}: {changes:#?}");
        }
    }
    assert!(accepted > 1000, "{accepted}");
}
