//! Translates edits of records whose content has moved into tables: the blocking configuration in the zone `rpz`, and the local names in
//! the zone `imported`. Scripts for release 135870b edit them as records.

use std::collections::BTreeSet;

use axum::http::StatusCode;

use super::diagnostic::{Diagnostic, WarningCode};
use super::state::Transactions;
use crate::admin::{ApiError, Caller, Needs};
use crate::blocking::{Subscription, policy_zone, row_of};
use crate::cluster::{request_of, set_of};
use crate::cluster_state::{ClusterSnapshot, EntryChange};
use crate::encryption::{shown_url, without_secrets};
use crate::local::{LocalEdit, LocalRecord};
use crate::master::record_to_text;
use crate::node::{Declare, Part, Transaction};
use crate::tables::Tables;
use crate::zone::rdata::{joined_strings, txt};
use crate::zone::{Change, Name, Record, RecordKey, RecordType, Zone};

/// The policy zone into which `resolver import` writes.
pub(crate) const IMPORTED_ZONE: &str = "imported.";

/// The most rows or names in one warning.
const MAX_NAMED: usize = 5;

impl Transactions {
    /// Translates the old forms in what a user has written. Returns warnings that say so.
    pub(super) fn translate(
        &self,
        caller: &Caller,
        transaction: &mut Transaction,
    ) -> Result<Vec<Diagnostic>, ApiError> {
        let (zones, mut warnings, mut added) = (self.cluster.zones.load(), Vec::new(), Vec::new());
        let (policy, imported): (Name, Name) = (policy_zone(), IMPORTED_ZONE.parse().expect("a name"));
        // A retry must take the same path, so this does not depend on the state.
        let may_be_old = |part: &&Part| match part {
            Part::Records { zone, changes, .. } => {
                *zone == imported || *zone == policy && changes.iter().any(|it| row_of(it).is_some())
            }
            _ => false,
        };
        if let Some(part) = transaction.parts.iter().find(may_be_old).filter(|_| set_of(&transaction.source).is_none())
        {
            let id = transaction.source.request.as_ref().map(|request| request.id.clone());
            transaction.source.request = Some(request_of(id, format!("{part:?}").as_bytes())?);
        }
        for part in &mut transaction.parts {
            match part {
                Part::Records { zone, changes, terms, .. } if *zone == policy => {
                    let rows = self.policy_rows(caller, &zones, changes, &mut warnings)?;
                    // Each change of these rows raises the serial, so none is overwritten.
                    terms.expect = terms.expect.or(rows.as_ref().and(zones.get(zone)).map(|it| it.soa().serial));
                    added.extend(rows);
                }
                Part::Records { zone, changes, .. } if *zone == imported => {
                    let edit = local_edit(&zones, zone, changes, &mut warnings);
                    edit.iter().try_for_each(|_| self.permissions.check_right(caller, Needs::Admin, None))?;
                    added.extend(edit);
                }
                Part::Declare(declare) if *declare.content.origin() == policy => {
                    warnings.extend(self.without_rendered(caller, &zones, declare));
                }
                _ => {}
            }
        }
        // An import without blocked names creates no zone.
        transaction.parts.retain(|it| !matches!(it, Part::Records { zone, changes, .. } if *zone == imported && changes.is_empty() && zones.get(zone).is_none()));
        transaction.parts.extend(added.into_iter().map(|change| Part::Config(change.into())));
        Ok(warnings)
    }

    /// Takes the changes of rows out of an edit of `rpz`. A row that also has records is left to those.
    fn policy_rows(
        &self,
        caller: &Caller,
        zones: &ClusterSnapshot,
        changes: &mut Vec<Change>,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Option<EntryChange>, ApiError> {
        let (state, origin) = (zones.state(), policy_zone());
        let row = |change: &Change| row_of(change).filter(|_| change.rtype().is_none_or(|it| it == RecordType::TXT));
        let may_change = caller.may(Needs::Editor, Some(&origin));
        let of_rows = Vec::from_iter(
            changes.extract_if(.., |it| may_change && row(it).is_some_and(|id| state.is_only_in_table(&id))),
        );
        let removals = changes.iter().filter(|it| !matches!(it, Change::Add(_) | Change::AddDefault(_)));
        let kept = listed(removals.filter_map(row).filter(|id| state.tables().has_key(id)));
        let kept = kept.map(|rows| format!("the cluster's configuration still has {rows}; use the commands for it"));
        warnings.extend(WarningCode::NoEffect.about(&origin, kept).into_iter().map(Diagnostic::restricted));
        let Some(names) = listed(of_rows.iter().filter_map(row)) else { return Ok(None) };
        let rows = state.tables().edit_policy_records(&of_rows).map_err(|unread| {
            let reasons = Vec::from_iter(unread.iter().take(MAX_NAMED).map(|it| format!("{}: {}", it.record, it.why)));
            ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("nothing was changed:\n{}", reasons.join("\n")))
        })?;
        let text = format!("the edit applies to {names} in the cluster's configuration");
        warnings.extend(WarningCode::Translated.about(&origin, [text]));
        Ok(Some(EntryChange::Rows(rows)))
    }

    /// Removes the records from a deployment of `rpz` that only repeat a row, so that deploying the zone's own text changes nothing.
    fn without_rendered(&self, caller: &Caller, zones: &ClusterSnapshot, declare: &mut Declare) -> Vec<Diagnostic> {
        let (origin, mut content, mut omitted) = (policy_zone(), None, BTreeSet::new());
        for (id, records) in
            zones.state().tables().policy_records().into_iter().filter(|(id, _)| zones.state().is_only_in_table(id))
        {
            for key in records.iter().map(|record| self.shown(caller, record).unwrap_or_else(|| record.clone()).key()) {
                match declare.content.has(&key) {
                    true => drop(content.get_or_insert_with(|| declare.content.to_content()).remove(key)),
                    false => drop(omitted.insert(id.clone())),
                }
            }
        }
        if let Some(content) = content {
            *declare.content = Zone::from_content(&content);
        }
        let kept = listed(omitted.into_iter().filter(|_| declare.prune));
        let kept =
            kept.map(|rows| format!("pruning removes nothing from the cluster's configuration, which keeps {rows}"));
        WarningCode::NoEffect.about(&origin, kept).into_iter().map(Diagnostic::restricted).collect()
    }

    /// The rows of the blocking configuration as lines for the zone `rpz`, as far as the caller may read them.
    pub(crate) fn policy_lines(&self, caller: &Caller, tables: &Tables) -> Vec<String> {
        let mut lines = Vec::new();
        for (id, records) in tables.policy_records().into_iter().filter(|(id, _)| caller.has(id.schema().read_by)) {
            let list = id.schema().is::<Subscription>().then(|| tables.get::<Subscription>(&id.key)).flatten();
            let shown = records.iter().map(|record| self.shown(caller, record)).collect::<Option<Vec<_>>>();
            match (shown, list) {
                (_, Some(list)) if list.is_off => {
                    lines.push(format!("; {id} is disabled: {}\n", shown_url(&list.source)))
                }
                (Some(records), _) => {
                    lines.extend(records.iter().map(|record| format!("{}\n", record_to_text(record))))
                }
                (None, _) => lines.push(format!("; {id} has a URL with a secret that cannot be shown\n")),
            }
        }
        lines
    }

    /// The record with its secret encrypted. `None` if that is impossible, and the caller may not read it.
    fn shown(&self, caller: &Caller, record: &Record) -> Option<Record> {
        let text = joined_strings(record.rdata.as_wire()).unwrap_or_default();
        match self.urls.sealer.seal_url(&text).filter(|_| self.urls.keys.is_secret()) {
            _ if text == Subscription::LOCKED_SOURCE => None,
            Some(sealed) => Some(Record { rdata: txt(&[sealed]), ..record.clone() }),
            None => (caller.sees_secrets() || without_secrets(&text) == text).then(|| record.clone()),
        }
    }
}

/// Takes the changes of local names out of an edit of `imported`. A name that still has records there is left to those.
fn local_edit(
    zones: &ClusterSnapshot,
    origin: &Name,
    changes: &mut Vec<Change>,
    warnings: &mut Vec<Diagnostic>,
) -> Option<EntryChange> {
    let local = BTreeSet::from_iter(zones.state().tables().all::<LocalRecord>().map(|row| &row.value.name));
    let local_name = |change: &Change| {
        let name: Name = change.owner()?.to_string().strip_suffix(IMPORTED_ZONE)?.parse().ok()?;
        local.contains(&name).then_some(name)
    };
    let is_stored = |owner: &Name| {
        zones.get(origin).and_then(|zone| zone.get(owner.as_wire())).is_some_and(|it| it.rrsets().next().is_some())
    };
    let is_moved = |change: &mut Change| {
        local_name(change).is_some() && !change.owner().is_some_and(is_stored) && !is_rule(change)
    };
    let moved = Vec::from_iter(changes.extract_if(.., is_moved));
    let deciding = listed(changes.iter().filter_map(local_name));
    let deciding = deciding.map(|names| format!("the local name {names} still decides; see `grapevine local list`"));
    warnings.extend(WarningCode::Overridden.about(origin, deciding).into_iter().map(Diagnostic::restricted));
    let text = format!("the edit applies to the local name {}", listed(moved.iter().filter_map(local_name))?);
    warnings.extend(WarningCode::Translated.about(origin, [text]));
    let records = moved.into_iter().filter_map(|change| with_owner(local_name(&change)?, change)).collect();
    Some(EntryChange::Local(LocalEdit { records, domains: Vec::new(), removed_domains: Vec::new() }))
}

/// Whether a change adds a rule that blocks or allows its name: a CNAME to the root, to `*.` or to an `rpz-` label.
fn is_rule(change: &Change) -> bool {
    let (Change::Add(Record { rtype, rdata, .. }) | Change::AddDefault(RecordKey { rtype, rdata, .. })) = change else {
        return false;
    };
    let target = Name::from_wire(rdata.as_wire()).ok().filter(|_| *rtype == RecordType::CNAME);
    target
        .is_some_and(|it| it.label_count() <= 1 && it.labels().all(|label| label == b"*" || label.starts_with(b"rpz-")))
}

fn with_owner(owner: Name, change: Change) -> Option<Change> {
    Some(match change {
        Change::Add(record) => Change::Add(Record { owner, ..record }),
        Change::AddDefault(key) => Change::AddDefault(RecordKey { owner, ..key }),
        Change::Remove(key) => Change::Remove(RecordKey { owner, ..key }),
        Change::RemoveRrset { rtype, .. } => Change::RemoveRrset { owner, rtype },
        Change::RemoveOwner { .. } => Change::RemoveOwner { owner },
        Change::Ttl { rtype, ttl, .. } => Change::Ttl { owner, rtype, ttl },
        _ => return None,
    })
}

/// The first distinct items, separated by commas. `None` if there are none.
fn listed(items: impl Iterator<Item = impl ToString>) -> Option<String> {
    let all = BTreeSet::from_iter(items.map(|item| item.to_string()));
    let more = (all.len() > MAX_NAMED).then(|| format!("{} more", all.len() - MAX_NAMED));
    all.into_iter().take(MAX_NAMED).chain(more).reduce(|list, item| format!("{list}, {item}"))
}
