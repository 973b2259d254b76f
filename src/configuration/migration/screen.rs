//! Keeps new records in old forms out of the zones `rpz` and `imported`.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, NameEntry, Record, RecordKey, RecordType, Soa, Zone};
use grapevine_replication::is_row_owner;

use super::imported::{entry_of, is_imported, is_local_entry, local_name, rows_of};
use super::policy::{PolicyRecord, PolicyRecords};
use crate::policy::{imported_zone, policy_zone};
use crate::tables::Tables;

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
    let before = stored.map_or_else(|| Zone::new(origin.clone(), Soa::inherited(), 0), Zone::fork);
    let after = before.preview(changes);
    let new = changes.iter().filter_map(added).filter(|key| !before.has(key));
    let repeated = repeated_rows(&before, &after, new, changes.iter().filter_map(Change::owner), tables)?;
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
        let empty = Zone::new(content.origin().clone(), Soa::inherited(), 0);
        let (before, keys) =
            (stored.unwrap_or(&empty), Vec::from_iter(content.to_content().records().map(|it| it.key())));
        let new = keys.iter().filter(|key| !before.has(key)).cloned();
        let repeated = repeated_rows(before, content, new, keys.iter().map(|key| &key.owner), tables)?;
        let repeated = Vec::from_iter(repeated.into_iter().map(Change::Remove));
        if !repeated.is_empty() {
            *content = content.preview(&repeated);
        }
    }
    Ok(())
}

/// Whether the zone `imported` still has local names.
pub fn has_imported_names(zone: &Zone, tables: &Tables) -> bool {
    is_imported(zone.origin(), tables)
        && zone.iter().any(|entry| is_local_entry(&entry) && local_name(&entry.name()).is_some())
}

/// The owner of an old form that a deployed zone has, and that was not stored.
pub fn dropped_old_form(deployed: &Zone, stored: &Zone) -> Option<Name> {
    let entries = is_screened(deployed.origin()).then(|| deployed.iter())?;
    let mut owners = entries.filter(|entry| entry.rrsets().len() > 0).map(NameEntry::name);
    owners.find(|owner| {
        is_old_form(deployed, owner) && stored.get(owner.as_wire()).is_none_or(|it| it.rrsets().len() == 0)
    })
}

/// Whether the zone `rpz` has records that will become rows.
pub fn has_convertible_rows(zone: &Arc<Zone>, tables: &Tables) -> bool {
    let mut records = PolicyRecords::default();
    records.advance(Some(zone));
    records.rows(tables).convertible().next().is_some()
}

/// Whether two versions of a zone differ in old forms.
pub fn has_old_forms(one: &Zone, other: &Zone, tables: &Tables) -> bool {
    !old_form_changes(one, other, tables).is_empty()
}

/// An earlier version of a zone with the old forms of the present one, so that a rollback leaves the rows alone. `None` if it has
/// the same ones.
pub fn with_old_forms_of(present: &Zone, earlier: &Zone, tables: &Tables) -> Option<Zone> {
    let changes = old_form_changes(earlier, present, tables);
    (!changes.is_empty()).then(|| earlier.preview(&changes))
}

/// A local name that an edit of `imported` from `before` to `after` has changed, and that is a row by now. An undo of the edit
/// would not affect it.
pub fn converted_name(before: &Zone, after: &Zone, present: &Zone, tables: &Tables) -> Option<Name> {
    let changes =
        if is_imported(present.origin(), tables) { old_form_changes(before, after, tables) } else { Vec::new() };
    let mut names = changes.iter().filter_map(Change::owner).filter_map(local_name);
    names.find(|name| entry_of(present, name).is_none() && !rows_of(name, tables).is_empty())
}

fn old_form_changes(from: &Zone, to: &Zone, tables: &Tables) -> Vec<Change> {
    let mut changes = if may_have_old_forms(from.origin(), tables) { from.diff(to) } else { Vec::new() };
    changes.retain(|change| change.owner().is_some_and(|owner| is_old_form(from, owner) || is_old_form(to, owner)));
    changes
}

/// Whether a zone is `rpz` or `imported`. It spares the edits of other zones the cost of reading the tables.
pub fn is_screened(origin: &Name) -> bool {
    *origin == policy_zone() || *origin == imported_zone()
}

fn may_have_old_forms(origin: &Name, tables: &Tables) -> bool {
    *origin == policy_zone() || is_imported(origin, tables)
}

/// Whether the records of an owner in a zone define a group, a device, a list, a pause or a local name.
pub fn is_old_form(zone: &Zone, owner: &Name) -> bool {
    match zone.origin() {
        origin if *origin == policy_zone() => is_row_owner(owner),
        origin => {
            *origin == imported_zone()
                && zone.get(owner.as_wire()).is_some_and(|entry| is_local_entry(&entry))
                && local_name(owner).is_some()
        }
    }
}

/// The old forms among the `new` records of an edit of `owners`. The error is about the first one that the rows lack.
fn repeated_rows<'o>(
    before: &Zone,
    after: &Zone,
    new: impl Iterator<Item = RecordKey>,
    mut owners: impl Iterator<Item = &'o Name>,
    tables: &Tables,
) -> Result<BTreeSet<RecordKey>, String> {
    let (origin, keys) = (after.origin(), BTreeSet::from_iter(new.filter(|key| is_old_form(after, &key.owner))));
    // The removal of a rule's address can leave other records, which are a local name then.
    let has_new = BTreeSet::from_iter(keys.iter().map(|key| &key.owner));
    if let Some(owner) = owners.find(|it| is_old_form(after, it) && !is_old_form(before, it) && !has_new.contains(it)) {
        return Err(refusal(owner));
    }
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
    format!("{things} cannot be changed by records such as {owner}; leave such records out, and use {commands}")
}
