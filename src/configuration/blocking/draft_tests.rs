//! A series of changes in one draft has the same result as the same changes one at a time, each read back from its stored form.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use grapevine_dns::random_tests::rounds;
use grapevine_dns::zone::{Name, metazone_name};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::change::{BlockingChange, GroupClients, RuleScope};
use super::config::{ClientGroup, ListPurpose};
use super::listed_names::listed_names;
use super::subject::Subject;
use super::tests::Decisions;
use crate::devices::NamedDevice;
use crate::policy::{GroupMember, Hours};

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
    let place = if rng.random_bool(0.5) { RuleScope::Everybody } else { RuleScope::Group(group.clone()) };
    let exempt = rng.random_bool(0.3).then(|| rng.random());
    let addresses: Vec<IpAddr> = add.iter().filter_map(GroupMember::address).collect();
    match rng.random_range(0..14) {
        0 | 1 => BlockingChange::Names { place, names, action: Some(purpose), hours },
        2 => BlockingChange::Names { place, names, action: None, hours },
        3 => BlockingChange::SetGroup {
            name: group,
            clients: GroupClients::All([add, remove].concat()),
            exempt,
            moves_clients: false,
        },
        4 | 5 => BlockingChange::SetGroup {
            name: group,
            clients: GroupClients::But { add, remove: Vec::new() },
            exempt,
            moves_clients: false,
        },
        6 => BlockingChange::SetGroup {
            name: group,
            clients: GroupClients::But { add, remove },
            exempt,
            moves_clients: false,
        },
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

/// Everything that decides answers. The order of clients and addresses does not.
fn meaning(decisions: &Decisions) -> impl PartialEq + std::fmt::Debug {
    let zones = decisions.snapshot();
    let blocking = zones.state().blocking();
    let group = |group: &ClientGroup| {
        (group.name.clone(), group.clients.iter().cloned().collect::<BTreeSet<_>>(), group.is_exempt)
    };
    let device = |device: &NamedDevice| (device.name.clone(), device.marks().collect::<BTreeSet<_>>());
    let mut names: BTreeMap<Name, _> =
        zones.iter().map(|zone| (zone.origin().clone(), Vec::from_iter(listed_names(zone)))).collect();
    names.retain(|zone, names| !names.is_empty() && *zone != metazone_name());
    (
        Vec::from_iter(blocking.groups.iter().map(group)),
        Vec::from_iter(blocking.devices.iter().map(device)),
        blocking.lists.clone(),
        names,
    )
}

#[test]
fn a_draft_accepts_and_means_the_same_as_single_changes() {
    let (mut accepted, seeds) = (0, rounds(40));
    for seed in 0..seeds {
        // In every other sequence, the changes move these records into the tables.
        let records = if seed % 2 == 0 { super::merge_tests::RECORDS } else { "" };
        let (mut rng, mut singly) = (StdRng::seed_from_u64(seed), Decisions::with(records));
        for _ in 0..3 {
            let (mut together, mut changes) = (singly.clone(), Vec::new());
            for _ in 0..20 {
                changes.push(random_change(&mut rng));
                let single = singly.check(&changes[changes.len() - 1]);
                assert_eq!(together.check_all(None, &changes).is_ok(), single.is_ok(), "seed {seed}: {changes:#?}");
                match single {
                    Ok(edits) => singly.commit(&edits),
                    Err(_) => drop(changes.pop()),
                }
            }
            accepted += changes.len();
            together.commit(&together.check_all(None, &changes).expect("each was accepted"));
            assert_eq!(meaning(&together), meaning(&singly), "seed {seed}: {changes:#?}");
        }
    }
    assert!(accepted as u64 > 25 * seeds, "{accepted}");
}
