//! Concurrent changes of groups, devices, lists and pauses, and their move from the zone `rpz` into the tables.

use grapevine_dns::zone::metazone_name;

use super::change::{BlockingChange, GroupClients};
use super::config::{ClientGroup, ListPurpose};
use super::tests::{Decisions, NOW_MS, device, group, list, members};
use crate::policy::{Group, GroupMember, Subscription, policy_zone};
use crate::registry::TABLES;
use crate::tables::{Author, RowId, TableDraft, Trouble};

pub(super) const RECORDS: &str = "kids.rpz-group TXT 192.0.2.1 192.0.2.2\nguests.rpz-group TXT 192.0.2.9\n\
                       ads.rpz-list TXT https://ads.example/\nads.rpz-scope TXT kids guests\n";

/// The same configuration as records, and in the tables.
fn starts() -> [Decisions; 2] {
    let mut in_tables = Decisions::with("");
    in_tables.make(group("kids", &["192.0.2.1", "192.0.2.2"]));
    in_tables.make(group("guests", &["192.0.2.9"]));
    in_tables.make(list("ads", &["kids", "guests"]));
    [Decisions::with(RECORDS), in_tables]
}

fn merged(start: &Decisions, changes: [BlockingChange; 2]) -> Decisions {
    let mut merged = start.clone();
    for (node, change) in ["1", "2"].into_iter().zip(changes) {
        let mut side = start.clone();
        side.node = node;
        merged.commit(&side.check(&change).expect("a valid change"));
    }
    merged
}

fn kids(add: &[&str], remove: &[&str], exempt: Option<bool>) -> BlockingChange {
    let read = |all: &[&str]| all.iter().map(|client| GroupMember::read(client).expect("a client")).collect();
    BlockingChange::SetGroup {
        name: "kids".to_owned(),
        clients: GroupClients::But { add: read(add), remove: read(remove) },
        exempt,
        moves_clients: false,
    }
}

fn ads_for(group: &str) -> BlockingChange {
    BlockingChange::SetListGroups { name: "ads".to_owned(), groups: vec![group.to_owned()] }
}

fn conflicts(decided: &Decisions) -> usize {
    decided.snapshot().state().tables().with_trouble(Trouble::Conflict).count()
}

#[test]
fn a_group_merges_by_field_and_by_client_even_if_both_sides_move_it() {
    for start in starts() {
        let decided = merged(&start, [kids(&[], &["192.0.2.1"], Some(true)), kids(&["192.0.2.3"], &[], None)]);
        assert_eq!(members(&decided, "kids"), ["192.0.2.2/32", "192.0.2.3/32"]);
        assert!(decided.snapshot().state().blocking().group("kids").is_some_and(|kids| kids.is_exempt));
        assert_eq!(conflicts(&decided), 0);
    }
}

#[test]
fn the_removal_of_a_group_or_a_list_wins_over_a_concurrent_change() {
    for start in starts() {
        let decided = merged(&start, [BlockingChange::RemoveGroup("kids".to_owned()), kids(&["192.0.2.3"], &[], None)]);
        assert!(decided.snapshot().state().blocking().group("kids").is_none());
        let decided = merged(&start, [BlockingChange::RemoveList("ads".to_owned()), ads_for("kids")]);
        assert!(decided.snapshot().state().blocking().lists.is_empty() && decided.ignored().is_empty());
    }
}

#[test]
fn a_list_that_loses_all_its_groups_is_a_conflict_and_does_not_apply_to_all_clients() {
    for start in starts() {
        let mut decided = merged(&start, [ads_for("kids"), ads_for("guests")]);
        let zones = decided.snapshot();
        assert!(zones.state().blocking().lists.is_empty());
        assert!(zones.state().tables().has_trouble::<Subscription>("ads", Trouble::Invalid));
        assert_eq!(decided.make(BlockingChange::RemoveList("ads".to_owned())), "list ads removed\n");
        assert!(!decided.snapshot().state().tables().has_trouble::<Subscription>("ads", Trouble::Invalid));
    }
}

#[test]
fn two_sources_of_a_list_are_a_conflict_until_it_is_set_again() {
    let from = |source: &str| BlockingChange::SetList {
        name: "new".to_owned(),
        source: source.to_owned(),
        purpose: ListPurpose::Block,
        groups: Vec::new(),
        hours: None,
    };
    let mut decided = merged(&Decisions::with(""), [from("https://a.example/"), from("https://b.example/")]);
    assert_eq!(
        (conflicts(&decided), &decided.snapshot().state().blocking().lists[0].source[..]),
        (1, "https://b.example/")
    );
    decided.make(from("https://b.example/"));
    assert_eq!(conflicts(&decided), 0);
    assert!(!decided.snapshot().state().blocking().lists[0].wanted.is_empty(), "it is downloaded again");
}

#[test]
fn the_pause_that_ends_later_applies_without_a_conflict() {
    let pause = |seconds| BlockingChange::Pause { group: None, seconds };
    let mut start = Decisions::with("");
    start.make(pause(10));
    for changes in [[pause(900), pause(60)], [pause(900), BlockingChange::Resume(None)]] {
        let decided = merged(&start, changes);
        assert_eq!(
            (decided.snapshot().state().blocking().paused_until_s, conflicts(&decided)),
            (NOW_MS / 1000 + 900, 0)
        );
    }
}

#[test]
fn an_address_with_two_names_is_reported() {
    let decided = merged(&Decisions::with(""), [device("192.0.2.5", "pad", &[]), device("192.0.2.5", "tv", &[])]);
    assert_eq!(decided.ignored(), ["device tv: 192.0.2.5 is also the device pad, which counts"]);
}

#[test]
fn only_a_change_of_a_row_itself_moves_it_out_of_the_zone() {
    let names = |decided: &Decisions| decided.snapshot().get(&policy_zone()).expect("the zone").record_count() - 2;
    let mut decided = Decisions::with(RECORDS);
    decided.make(kids(&["192.0.2.1"], &[], None));
    decided.make(BlockingChange::Pause { group: Some("kids".to_owned()), seconds: 60 });
    decided.make(BlockingChange::RefreshLists(Vec::new()));
    assert_eq!(names(&decided), 4);
    let groups = TABLES.listed().find(|schema| schema.is::<Group>()).expect("the table");
    assert_eq!(
        Vec::from_iter(decided.snapshot().state().listing(groups).into_iter().map(|row| row.key)),
        ["guests", "kids"]
    );
    decided.make(kids(&["192.0.2.3"], &[], None));
    assert_eq!((names(&decided), members(&decided, "kids").len()), (3, 3));

    // A record that is written later adds to the row, until the next change moves it too.
    let written = Decisions::with("kids.rpz-group TXT 192.0.2.4").snapshot();
    let empty = Decisions::with("").snapshot();
    let [empty, written] = [&empty, &written].map(|zones| zones.get(&policy_zone()).expect("the zone"));
    decided.apply(policy_zone(), &empty.diff(written));
    assert_eq!(members(&decided, "kids").len(), 4);
    decided.make(kids(&[], &["192.0.2.4"], None));
    assert_eq!((names(&decided), members(&decided, "kids").len()), (3, 3));
}

#[test]
fn changes_that_are_concurrent_with_a_conversion_into_records_apply() {
    let [_, mut away] = starts();
    let mut converted = away.clone();
    let rewrite = |decided: &mut Decisions| decided.commit(&decided.check(&BlockingChange::Convert).expect("an edit"));
    let mut marks = TableDraft::new(converted.snapshot().state().tables().clone(), Author::default());
    ["kids", "guests"].iter().for_each(|name| marks.mark_as_converted(&RowId::of::<Group>(name)));
    converted.apply(metazone_name(), &marks.finish());
    for change in [kids(&["192.0.2.3"], &["192.0.2.1"], Some(true)), BlockingChange::RemoveGroup("guests".to_owned())] {
        let edits = away.check(&change).expect("a valid change");
        away.commit(&edits);
        converted.commit(&edits);
    }
    // The records arrive last.
    rewrite(&mut converted);
    let zones = ["", &RECORDS[..RECORDS.find("ads.").expect("a list")]].map(|text| Decisions::with(text).snapshot());
    let [empty, written] = zones.each_ref().map(|zones| zones.get(&policy_zone()).expect("the zone"));
    converted.apply(policy_zone(), &empty.diff(written));
    let meaning = |decided: &Decisions| {
        let blocking = decided.snapshot().state().blocking().clone();
        let group = |it: &ClientGroup| {
            (it.name.clone(), std::collections::BTreeSet::from_iter(it.clients.clone()), it.is_exempt)
        };
        (Vec::from_iter(blocking.groups.iter().map(group)), blocking.lists.clone(), blocking.ignored.clone())
    };
    assert_eq!(meaning(&converted), meaning(&away));
    rewrite(&mut converted);
    assert_eq!(meaning(&converted), meaning(&away));
    assert_eq!(converted.snapshot().state().tables().with_trouble(Trouble::Late).count(), 0);
}
