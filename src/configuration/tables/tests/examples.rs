//! Single facts about merging, undo, secrets, later releases and cost.

use std::assert_matches;

use grapevine_dns::codec::golden::Golden;
use grapevine_replication::MissedChange;

use super::super::cell::{Cell, Register};
use super::*;
use crate::access::{Logout, Rule, TsigKey};
use crate::devices::Device;
use crate::dnssec::SigningKeys;
use crate::policy::{Group, ListFile, ListRefresh, Pause, RestrictedList, Subscription};
use crate::secondary::{CatalogZone, SecondaryZone};
use crate::settings::{Setting, SettingChange};
use crate::system_tables::{ClusterLevel, DeletedZone, Irreversible};
use crate::users::{Token, User};

const LIST: &str = "resolver.upstreams";

/// Two separated nodes that both have these rows.
fn partition(rows: &[RowChange]) -> [Replica; 2] {
    let mut one = Replica::old().switched();
    rows.iter().for_each(|row| drop(one.change(row)));
    [one.fork("ns1"), one.fork("ns2")]
}

#[test]
fn concurrent_changes_of_different_fields_both_apply_without_a_conflict() {
    let [mut one, mut other] = partition(&[RowChange::insert(&user("eve", "admin", "h0"))]);
    one.change(&RowChange::put(&user("eve", "read", "h0")));
    other.change(&RowChange::put(&user("eve", "admin", "h1")));
    one.merge(&other);
    assert_eq!(one.logins("eve"), ["h1 read"]);
    assert_eq!(one.tables.with_trouble(Trouble::Conflict).count(), 0);
}

#[test]
fn concurrent_passwords_all_work_and_are_a_conflict_until_the_next_change() {
    let [mut one, mut other] = partition(&[RowChange::insert(&user("eve", "edit", "h0"))]);
    one.change(&RowChange::put(&user("eve", "admin", "h1")));
    other.change(&RowChange::put(&user("eve", "read", "h2")));
    one.merge(&other);
    assert_eq!(one.logins("eve"), ["h2 read", "h1 read"]);
    assert!(one.tables.has_trouble::<User>("eve", Trouble::Conflict));
    let resolution = one.change(&RowChange::put(&user("eve", "read", "h3")));
    assert_eq!(one.logins("eve"), ["h3 read"]);
    assert!(!one.tables.has_trouble::<User>("eve", Trouble::Conflict));
    assert_matches!(one.undo(&resolution), Err(TableError::Ambiguous(_)));
}

#[test]
fn a_change_of_the_scope_keeps_concurrent_passwords() {
    let [mut one, mut other] = partition(&[]);
    one.change(&RowChange::insert(&user("eve", "read", "h1")));
    other.change(&RowChange::insert(&user("eve", "read", "h2")));
    one.merge(&other);
    one.change(&RowChange::update(&user("eve", "edit", "h2")));
    assert_eq!(BTreeSet::from_iter(one.logins("eve")), ["h1 edit", "h2 edit"].map(str::to_owned).into());
}

#[test]
fn a_replaced_key_does_not_return_by_a_concurrent_undo_and_the_same_key_added_twice_is_one() {
    let [mut one, mut other] = partition(&[RowChange::insert(&key("k.", 1))]);
    for change in
        [RowChange::remove::<TsigKey>("k."), RowChange::insert(&key("k.", 2)), RowChange::insert(&key("same.", 3))]
    {
        one.change(&change);
    }
    other.change(&RowChange::insert(&key("same.", 3)));
    let removal = other.change(&RowChange::remove::<TsigKey>("k."));
    other.undo(&removal).expect("an undo");
    one.merge(&other);
    assert_eq!(
        Vec::from_iter(one.tables.all::<TsigKey>().map(|row| row.value.clone())),
        [key("k.", 2), key("same.", 3)]
    );
}

#[test]
fn a_merge_without_primaries_is_reported_and_does_not_apply() {
    let zone = |primaries: &str| RowChange::put(&format!("a. {primaries}").parse::<SecondaryZone>().expect("a zone"));
    let [mut one, mut other] = partition(&[zone("192.0.2.1,192.0.2.2")]);
    one.change(&zone("192.0.2.1"));
    other.change(&zone("192.0.2.2"));
    one.merge(&other);
    assert!(
        one.tables.get::<SecondaryZone>("a.").is_none()
            && one.tables.has_trouble::<SecondaryZone>("a.", Trouble::Invalid)
    );
    one.change(&zone("192.0.2.2"));
    assert_eq!(one.tables.get::<SecondaryZone>("a.").map(|zone| zone.to_string()).as_deref(), Some("a. 192.0.2.2:53"));
}

#[test]
fn concurrent_changes_of_a_long_list_all_survive_in_order() {
    let [mut one, _] = partition(&[]);
    one.set(LIST, networks(1..=400));
    let mut other = one.fork("ns2");
    one.set(LIST, networks([1000].into_iter().chain(2..=400)));
    other.set(LIST, networks((1..=200).chain([2000]).chain(201..=400).chain([3000])));
    one.merge(&other);
    assert_eq!(
        one.value(LIST),
        networks([1000].into_iter().chain(2..=200).chain([2000]).chain(201..=400).chain([3000]))
    );
}

#[test]
fn an_addition_keeps_the_reset_or_the_order_that_arrived_after_its_request_read_the_list() {
    for (arrived, result) in [(None, networks([4])), (networks([3, 1, 2]), networks([3, 1, 2, 4]))] {
        let [mut one, _] = partition(&[]);
        one.set(LIST, networks([1, 2, 3]));
        one.set(LIST, arrived);
        one.set_after_reading(LIST, networks([1, 2, 3]), networks([1, 2, 3, 4]));
        assert_eq!(one.value(LIST), result);
    }
}

#[test]
fn concurrent_changes_of_a_list_with_a_default_merge_by_element() {
    let set = |replica: &mut Replica, value: Option<&[u32]>| {
        let ([key, who, node], before) = ([LIST, "ann", replica.name].map(str::to_owned), replica.value(LIST));
        let value = value.and_then(|numbers| networks(numbers.iter().copied()));
        let default = networks([1, 2]);
        let [seen, wanted] = [&before, &value].map(|it| it.as_deref().or(default.as_deref()));
        let edit = ListEdit::between(seen, wanted);
        let change = ClusterSetting { key, value: value.clone(), before, changed_ms: 1, who, node, unites: true };
        replica.edit(|draft| draft.set(&change, &edit, default.as_deref())).expect("a change");
        assert_eq!(replica.value(LIST), value);
    };
    let merged = |shared: &[Option<&[u32]>], first: &[Option<&[u32]>], second: &[Option<&[u32]>]| {
        let [mut one, _] = partition(&[]);
        shared.iter().for_each(|value| set(&mut one, *value));
        let mut other = one.fork("ns2");
        first.iter().for_each(|value| set(&mut one, *value));
        second.iter().for_each(|value| set(&mut other, *value));
        one.merge(&other);
        one.value(LIST)
    };
    assert_eq!(merged(&[], &[Some(&[2])], &[Some(&[1, 2, 3])]), networks([2, 3]));
    assert_eq!(merged(&[], &[Some(&[2])], &[Some(&[1, 2, 3]), None]), networks([2]));
    assert_eq!(merged(&[Some(&[1, 2, 3])], &[None], &[Some(&[1, 2, 3, 4])]), networks([1, 2, 4]));
    assert_eq!(merged(&[Some(&[1, 2, 3]), None], &[Some(&[5])], &[]), networks([5]));
    assert_eq!(merged(&[Some(&[1, 2, 3])], &[None], &[None]), None);
}

#[test]
fn the_change_of_a_list_is_undone_in_place_and_later_elements_stay() {
    for count in [5, 500] {
        let [mut one, _] = partition(&[]);
        let first = one.set(LIST, networks(1..=count));
        let removal = one.set(LIST, networks((1..=count).filter(|number| *number != 3)));
        one.set(LIST, networks((1..=count + 1).filter(|number| *number != 3)));
        let undone = |delta: &RowDelta| {
            delta.added(&one.tables).all::<SettingChange>().next().expect("an entry").undone(one.value(LIST).as_ref())
        };
        assert_eq!(undone(&removal), Some(networks(1..=count + 1)));
        assert_eq!(undone(&first), None, "it would unset the later element too");
    }
}

#[test]
fn an_undo_keeps_later_changes_of_other_fields_and_refuses_those_of_its_own() {
    let [mut one, _] = partition(&[]);
    let added = one.change(&RowChange::insert(&user("eve", "admin", "h0")));
    let password = one.change(&RowChange::put(&user("eve", "admin", "h1")));
    let demotion = one.change(&RowChange::put(&user("eve", "read", "h1")));
    assert_matches!(one.undo(&added), Err(TableError::ChangedSince(_)));
    one.undo(&password).expect("the scope is another field");
    assert_eq!(one.logins("eve"), ["h0 read"]);
    let removal = one.change(&RowChange::remove::<User>("eve"));
    assert_matches!(one.undo(&demotion), Err(TableError::ChangedSince(_)));
    for delta in [&removal, &demotion, &added] {
        one.undo(delta).expect("the later changes are undone");
    }
    assert_eq!(one.logins("eve"), [""; 0]);
}

#[test]
fn the_undo_of_a_removal_never_reverts_another_change_of_the_user() {
    let [mut one, mut other] = partition(&[RowChange::insert(&user("eve", "admin", "h0"))]);
    let removal = one.change(&RowChange::remove::<User>("eve"));
    let mut again = one.clone();
    other.change(&RowChange::put(&user("eve", "read", "h1")));
    one.merge(&other);
    again.undo(&removal).expect("an undo");
    again.change(&RowChange::put(&user("eve", "read", "h0")));
    again.change(&RowChange::remove::<User>("eve"));
    for mut node in [one, again] {
        assert_matches!(node.undo(&removal), Err(TableError::Ambiguous(_)));
    }
}

#[test]
fn an_undo_does_not_revert_the_same_change_by_another_user() {
    let [mut one, _] = partition(&[RowChange::insert(&user("eve", "admin", "h0"))]);
    one.set(LIST, networks([1, 2, 3]));
    let mut other = one.fork("ns2");
    let [demotion, _] = [&mut one, &mut other].map(|side| side.change(&RowChange::put(&user("eve", "read", "h0"))));
    one.set(LIST, networks([3]));
    other.set(LIST, networks([2, 3]));
    one.merge(&other);
    assert_matches!(one.undo(&demotion), Err(TableError::Ambiguous(_)));
    assert_eq!(one.tables.removed_twice::<Setting>(LIST).len(), 1);
}

#[test]
fn the_same_undo_on_both_sides_of_a_partition_restores_one_row() {
    let [mut one, _] = partition(&[RowChange::insert(&token("ci", "x"))]);
    let removal = one.change(&RowChange::remove::<Token>("ci"));
    let mut other = one.fork("ns2");
    [&mut one, &mut other].into_iter().for_each(|side| drop(side.undo(&removal).expect("an undo")));
    one.merge(&other);
    assert_eq!((one.tables.all::<Token>().count(), one.tables.with_trouble(Trouble::Conflict).count()), (1, 0));
}

#[test]
fn secrets_are_sealed_follow_a_rotation_and_are_not_restored_after_it() {
    let [mut one, _] = partition(&[RowChange::insert(&key("k.", 7)), RowChange::insert(&key("gone.", 8))]);
    let url = Some("[\"https://dns.example/q?token=hush\", \"192.0.2.1\"]".to_owned());
    one.set(LIST, url.clone());
    let removal = one.change(&RowChange::remove::<TsigKey>("gone."));
    assert!(!one.reveals("hush") && !one.reveals(&key("k.", 7).secret_text()) && one.reveals("192.0.2.1"));
    let mut unrotated = one.clone();
    one.tables.sealer.rotate(vec![[2; 32], [1; 32]]);
    one.publish();
    one.maintain(|draft| draft.reseal(Trouble::OldKey));
    one.tables.sealer.rotate(vec![[2; 32]]);
    [&mut one, &mut unrotated].into_iter().for_each(Replica::publish);
    assert_eq!((one.value(LIST), one.tables.get::<TsigKey>("k.").as_deref()), (url, Some(&key("k.", 7))));
    assert_eq!(one.undo(&removal), Err(TableError::Rotated("key")));
    assert!(
        unrotated.tables.has_trouble::<TsigKey>("k.", Trouble::Locked)
            && unrotated.tables.get::<TsigKey>("k.").is_none()
    );
    unrotated.change(&RowChange::put(&key("k.", 9)));
    assert!(!unrotated.tables.has_trouble::<TsigKey>("k.", Trouble::Locked));
}

/// Adds a cell as a later release would write it.
fn write_later(replica: &mut Replica, table: &'static str, row: &User, field: &str, value: &str) -> RowDelta {
    let register = Register::new(&row.password_id(), field, None);
    let author = Author::new(1 << 40, "ns9", "bob");
    let cell = Cell {
        register,
        value: Some(value.to_owned()),
        author,
        overrides: Vec::new(),
        is_old: false,
        old_record: [0; 8],
    };
    let stored = cell.encode(&Schema { table, ..Schema::of::<User>() }, &row.key(), None).expect("it is not sealed");
    replica.commit(vec![Change::Add(record(stored))])
}

#[test]
fn fields_and_tables_of_a_later_release_are_kept_and_never_misread() {
    let eve = user("eve", "admin", "h0");
    let [mut one, _] = partition(&[RowChange::insert(&eve)]);
    write_later(&mut one, "user", &eve, "_language", "\"de\"");
    one.change(&RowChange::put(&user("eve", "edit", "h0")));
    assert!(one.logins("eve") == ["h0 edit"] && one.reveals("_language"));
    for (field, value) in [("expires", "7"), ("rights", "\"auditor\"")] {
        let mut node = one.clone();
        write_later(&mut node, "user", &eve, field, value);
        assert!(node.logins("eve").is_empty() && node.tables.has_trouble::<User>("eve", Trouble::Later), "{field}");
        assert_matches!(node.edit(|draft| draft.change(&RowChange::put(&eve))), Err(TableError::Later(_)));
        node.change(&RowChange::remove::<User>("eve"));
        assert_eq!(node.tables.with_trouble(Trouble::Later).count(), 0, "it can be revoked");
    }
    let later = write_later(&mut one, "site", &eve, "networks", "[]");
    assert_eq!(Vec::from_iter(one.tables.later_tables()), ["site"]);
    assert_eq!(one.undo(&later), Err(TableError::LaterChange));
}

#[test]
fn tombstones_expire_and_take_concurrent_changes_of_their_rows_along() {
    let [mut one, mut other] = partition(&[RowChange::insert(&user("eve", "admin", "h0"))]);
    let marker = Replica::old().switched().records.len();
    one.change(&RowChange::remove::<User>("eve"));
    other.change(&RowChange::put(&user("eve", "admin", "h1")));
    one.merge(&other);
    one.maintain(|draft| draft.expire_tombstones(1));
    assert!(one.records.len() > marker);
    one.maintain(|draft| draft.expire_tombstones(u64::MAX));
    assert_eq!((one.records.len(), one.tables.with_tombstones_before(u64::MAX).count()), (marker, 0));
}

#[test]
fn the_edit_for_one_change_does_not_grow_with_the_table_or_the_list() {
    let sizes = [100, 2000].map(|count| {
        let [mut one, _] = partition(&[]);
        let tokens = (0..count).map(|number| RowChange::insert(&token(&format!("t{number}"), &number.to_string())));
        one.edit(|draft| tokens.into_iter().try_for_each(|token| draft.change(&token).map(drop))).expect("no limit");
        one.set(LIST, networks(1..count));
        let before = one.records.clone();
        one.change(&RowChange::insert(&token("ci", "x")));
        one.set(LIST, networks(0..count));
        one.records.keys().filter(|record| !before.contains_key(record)).count()
    });
    assert_eq!(sizes[0], sizes[1]);
}

#[test]
fn the_log_of_settings_is_bounded_and_keeps_the_last_change_of_each() {
    let [mut one, _] = partition(&[]);
    let change = |key: &str, number: u32| {
        let [key, who, node] = [key, "ann", "ns1"].map(str::to_owned);
        ClusterSetting { key, value: Some(number.to_string()), before: None, changed_ms: 1, who, node, unites: true }
    };
    let changes = [change("a", 0)].into_iter().chain((0..250).map(|number| change("b", number)));
    one.edit(|draft| changes.into_iter().try_for_each(|it| draft.set(&it, &ListEdit::default(), None).map(drop)))
        .expect("changes");
    let log: Vec<_> = one.tables.all::<SettingChange>().collect();
    assert_eq!((log.len(), &log[0].change.key[..], one.value("b").as_deref()), (201, "a", Some("249")));
}

#[test]
fn the_golden_cells_of_each_kind() {
    let a = record(RecordKey {
        owner: "a.".parse().expect("a name"),
        rtype: grapevine_dns::zone::RecordType::A,
        rdata: Rdata::new([192, 0, 2, 1].as_slice()),
    });
    let sessions = crate::access::EndedSessions { user: "eve".to_owned(), first_ms: 1, last_ms: 2, expires_s: 3 };
    let clients = |texts: &[&str]| texts.iter().filter_map(|text| crate::policy::GroupMember::read(text)).collect();
    let [mut one, _] = partition(&[
        RowChange::put(&crate::migration::Format {}),
        RowChange::put(&CatalogZone { origin: "cat.example.".parse().expect("a name") }),
        RowChange::put(&DeletedZone {
            origin: "a.".parse().expect("a name"),
            generation: 1,
            incarnation: "0a".to_owned(),
            seen: vec![([1; 16], 2)],
            missed: vec![
                MissedChange::Add(a.clone()),
                MissedChange::Remove(a.key()),
                MissedChange::Ttl(a.owner.clone(), a.rtype, 60),
            ],
            is_restored: true,
            deletions: Vec::new(),
            restored: Vec::new(),
        }),
        RowChange::put(&Device { name: "tv".to_owned(), addresses: clients(&["00:00:5e:00:53:01", "192.0.2.1"]) }),
        RowChange::put(&Group {
            name: "kids".to_owned(),
            clients: clients(&["tv", "new", "2001:db8::/64"]),
            is_exempt: true,
        }),
        RowChange::put(&ListRefresh { list: "ads".to_owned(), requested: "2026-01-31T18:00:00.000Z".to_owned() }),
        RowChange::put(&Pause { group: Pause::ALL_CLIENTS.to_owned(), until_s: 7 }),
        RowChange::put(&Subscription {
            name: "ads".to_owned(),
            source: "https://ann:secret@lists.example/".to_owned(),
            is_allowlist: true,
            is_for_all: false,
            groups: vec!["kids".to_owned()],
            hours: crate::policy::Hours::of_label("2000-0700-sat-sun"),
            is_off: false,
        }),
        RowChange::put(&Irreversible { what: "keys rotated".to_owned(), at_ms: 7 }),
        RowChange::put(&ListFile { source: "file://ns1/etc/hosts".to_owned() }),
        RowChange::put(&Logout { sessions }),
        RowChange::put(&Rule { text: "k. update all".to_owned() }),
        RowChange::put(&"a. 192.0.2.1 key=k".parse::<SecondaryZone>().expect("a zone")),
        RowChange::put(&SigningKeys { plan: "a plan".to_owned() }),
        RowChange::put(&token("ci", "x")),
        RowChange::put(&key("k.", 1)),
        RowChange::put(&user("Eve", "edit+queries", "h0")),
        RowChange::put(&user("Eve", "edit+queries", "h1")),
    ]);
    one.set(LIST, networks([1, 2]));
    one.set(LIST, networks([2]));
    one.change(&RowChange::put(&ClusterLevel { level: 8 }));
    one.change(&RowChange::put(&RestrictedList::new("ads", "https://lists.example/ads.txt")));
    let mut golden = Golden::lasting("tables");
    for id in one.tables.ids() {
        for (number, RecordKey { owner, rtype, rdata }) in one.tables.records(&id).enumerate() {
            golden.bytes(&format!("{owner} {rtype} {number}"), rdata.as_wire());
        }
    }
    golden.check();
}

#[test]
fn a_name_is_one_word() {
    for name in ["ops", "ann.lee@example.net", "Jürgen"] {
        assert_eq!(User::misnamed(name), None);
    }
    for name in ["", "a b", "a\n", "<b>", &"x".repeat(64)] {
        assert!(User::misnamed(name).is_some(), "{name}");
    }
}
