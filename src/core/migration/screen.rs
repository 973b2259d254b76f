//! Keeps new records in old forms out of the zones `rpz` and `imported`.

use std::collections::{BTreeMap, BTreeSet};

use super::imported::{is_imported, is_local_data, local_name, rows_of};
use super::policy::{PolicyRecord, PolicyRecords};
use crate::blocking::policy_zone;
use crate::tables::Tables;
use crate::zone::{Change, Name, Record, RecordKey, RecordType, Zone};

/// Takes the additions out of an edit that only repeat a row. `stored` is the present version of the zone. The error has the command
/// for a change that would define or change a row.
pub fn screen_changes(
    origin: &Name,
    stored: Option<&Zone>,
    changes: &mut Vec<Change>,
    tables: &Tables,
) -> Result<(), String> {
    if !may_have_old_forms(origin, tables) {
        return Ok(());
    }
    let added = |change: &Change| match change {
        Change::Add(record) => Some(record.key()),
        Change::AddDefault(key) => Some(key.clone()),
        _ => None,
    };
    let new = changes.iter().filter_map(added).filter(|key| stored.is_none_or(|zone| !zone.has(key)));
    let repeated = repeated_rows(origin, new, tables)?;
    let is_stored =
        |owner: &Name| stored.and_then(|zone| zone.get(owner.as_wire())).is_some_and(|it| it.rrsets().len() > 0);
    let has_rule = BTreeSet::from_iter(
        changes.iter().filter_map(added).filter(|key| !repeated.contains(key)).map(|key| key.owner),
    );
    let removed = changes.iter().filter(|change| added(change).is_none()).filter_map(Change::owner);
    for owner in removed.filter(|owner| !is_stored(owner) && !has_rule.contains(*owner)) {
        let has_row = match PolicyRecord::at(owner.as_wire()).filter(|_| *origin == policy_zone()) {
            Some(record) => tables.has_key(&record.row()),
            None => local_name(owner).is_some_and(|name| !rows_of(&name, tables).is_empty()),
        };
        if has_row {
            return Err(refusal(owner));
        }
    }
    changes.retain(|change| added(change).is_none_or(|key| !repeated.contains(&key)));
    Ok(())
}

/// The same for a whole zone that is deployed.
pub fn screen_zone(stored: Option<&Zone>, content: &mut Zone, tables: &Tables) -> Result<(), String> {
    if may_have_old_forms(content.origin(), tables) {
        let keys = content.to_content().records().map(|record| record.key()).collect::<Vec<_>>();
        let new = keys.into_iter().filter(|key| stored.is_none_or(|zone| !zone.has(key)));
        let repeated = Vec::from_iter(repeated_rows(content.origin(), new, tables)?.into_iter().map(Change::Remove));
        if !repeated.is_empty() {
            *content = content.preview(&repeated);
        }
    }
    Ok(())
}

/// Whether two versions of a zone differ in old forms.
pub fn has_old_forms(one: &Zone, other: &Zone, tables: &Tables) -> bool {
    !old_form_changes(one, other, tables).is_empty()
}

/// An earlier version of a zone with the old forms of the present one, so that a rollback leaves the rows alone.
pub fn with_old_forms_of(present: &Zone, earlier: Zone, tables: &Tables) -> Zone {
    let changes = old_form_changes(&earlier, present, tables);
    if changes.is_empty() { earlier } else { earlier.preview(&changes) }
}

fn old_form_changes(from: &Zone, to: &Zone, tables: &Tables) -> Vec<Change> {
    let origin = from.origin();
    let is_old = |owner: &Name| {
        let is_in = |zone: &Zone| {
            let rrsets = zone.get(owner.as_wire()).into_iter().flat_map(|entry| entry.rrsets());
            is_old_form(origin, owner, rrsets.flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset.rtype, rdata))))
        };
        is_in(from) || is_in(to)
    };
    let mut changes = if may_have_old_forms(origin, tables) { from.diff(to) } else { Vec::new() };
    changes.retain(|change| change.owner().is_some_and(is_old));
    changes
}

fn may_have_old_forms(origin: &Name, tables: &Tables) -> bool {
    *origin == policy_zone() || is_imported(origin, tables)
}

fn is_old_form<'r>(origin: &Name, owner: &Name, records: impl Iterator<Item = (RecordType, &'r [u8])>) -> bool {
    match *origin == policy_zone() {
        true => PolicyRecord::at(owner.as_wire()).is_some(),
        false => is_local_data(records) && local_name(owner).is_some(),
    }
}

/// The old forms among new records. The error is about the first one that the rows lack.
fn repeated_rows(
    origin: &Name,
    new: impl Iterator<Item = RecordKey>,
    tables: &Tables,
) -> Result<BTreeSet<RecordKey>, String> {
    let mut by_owner = BTreeMap::<Name, Vec<RecordKey>>::new();
    new.for_each(|key| by_owner.entry(key.owner.clone()).or_default().push(key));
    by_owner.retain(|owner, keys| is_old_form(origin, owner, keys.iter().map(|key| (key.rtype, key.rdata.as_wire()))));
    let keys = BTreeSet::from_iter(by_owner.into_values().flatten());
    let differing = if *origin != policy_zone() {
        let is_row = |key: &RecordKey| {
            let rows = local_name(&key.owner).map_or_default(|name| rows_of(&name, tables));
            rows.iter().any(|Record { rtype, rdata, .. }| (*rtype, rdata) == (key.rtype, &key.rdata))
        };
        keys.iter().find(|key| !is_row(key))
    } else if keys.is_empty() {
        None
    } else {
        let (none, added) =
            (PolicyRecords::default(), Vec::from_iter(keys.iter().map(|key| Change::Add(key.clone().with_ttl(0)))));
        let (before, after) = (none.rows(tables), none.rows_after(&added, tables));
        let unread = BTreeSet::from_iter(after.ignored.iter().map(|ignored| &ignored.record));
        let is_row =
            |record: PolicyRecord<'_>| before.has_same(&after, &record.row()) && !unread.contains(&record.to_string());
        keys.iter()
            .find(|key| key.rtype != RecordType::TXT || !PolicyRecord::at(key.owner.as_wire()).is_some_and(is_row))
    };
    differing.map(|key| refusal(&key.owner)).map_or(Ok(keys), Err)
}

fn refusal(owner: &Name) -> String {
    let (things, commands) = match PolicyRecord::at(owner.as_wire()).filter(|_| owner.is_at_or_below(&policy_zone())) {
        Some(PolicyRecord::Group(_)) => ("groups", "`grapevine group add` and `grapevine group remove`"),
        Some(PolicyRecord::Device(_)) => ("devices", "`grapevine device set` and `grapevine device remove`"),
        Some(PolicyRecord::Pause(_)) => ("pauses", "`grapevine pause`"),
        Some(_) => ("blocklists", "`grapevine blocklist add` and `grapevine blocklist remove`"),
        None => ("local names", "`grapevine local add` and `grapevine local remove`"),
    };
    format!("{things} cannot be changed by records such as {owner}; use {commands}")
}
