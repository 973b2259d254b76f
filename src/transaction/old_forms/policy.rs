//! The groups, devices, lists and pauses as TXT records of the zone `rpz`.

use std::collections::BTreeSet;

use axum::http::StatusCode;

use super::{MAX_NAMED, Translation, listed};
use crate::admin::{ApiError, Caller, Needs};
use crate::blocking::{Subscription, policy_zone, row_of, translate_edit};
use crate::cluster_state::{ClusterSnapshot, EntryChange};
use crate::encryption::{shown_url, without_credentials, without_secrets};
use crate::master::record_to_text;
use crate::node::Declare;
use crate::tables::{IgnoredRecord, RowChange, Tables};
use crate::transaction::{Diagnostic, Transactions, WarningCode};
use crate::zone::rdata::{joined_strings, txt};
use crate::zone::{Change, Record, RecordType, Zone};

/// Takes all changes out of an edit, if they concern only rows without stored records. Other edits stay edits of records.
pub(super) fn edit(
    caller: &Caller,
    zones: &ClusterSnapshot,
    changes: &mut Vec<Change>,
) -> Result<Translation, ApiError> {
    let (state, origin) = (zones.state(), policy_zone());
    let row = |change: &Change| row_of(change).filter(|_| change.rtype().is_none_or(|it| it == RecordType::TXT));
    let is_of_rows = changes.iter().all(|change| row(change).is_some_and(|id| state.is_only_in_table(&id)));
    if !is_of_rows || !caller.may(Needs::Editor, Some(&origin)) {
        let removals = changes.iter().filter(|it| !matches!(it, Change::Add(_) | Change::AddDefault(_)));
        let kept = listed(removals.filter_map(row).filter(|id| state.tables().has_key(id)));
        let kept = kept.map(|rows| format!("the cluster's configuration still has {rows}; use the commands for it"));
        return Ok(Translation { warnings: not_removed(kept), ..Translation::default() });
    }
    let written = std::mem::take(changes);
    let changes = translate_edit(state.tables(), &written).map_err(|unread| refusal(&unread))?;
    let text = listed(written.iter().filter_map(row)).map(|rows| {
        format!("these records stand for {rows}, so the edit changes or removes that in the cluster's configuration")
    });
    Ok(Translation { written, changes, warnings: WarningCode::Translated.about(&origin, text) })
}

fn refusal(unread: &[IgnoredRecord]) -> ApiError {
    let reasons = Vec::from_iter(unread.iter().take(MAX_NAMED).map(|it| format!("{}: {}", it.record, it.why)));
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("nothing was changed:\n{}", reasons.join("\n")))
}

fn not_removed(text: Option<String>) -> Vec<Diagnostic> {
    WarningCode::IgnoredInput.about(&policy_zone(), text).into_iter().map(Diagnostic::restricted).collect()
}

impl Transactions {
    /// Removes the records from a deployment that only repeat a row, so that deploying the zone's own text changes nothing.
    /// If it prunes, and has only some of a row's records or others, its records replace the row.
    pub(super) fn policy_deployment(
        &self,
        caller: &Caller,
        zones: &ClusterSnapshot,
        declare: &mut Declare,
    ) -> Result<Translation, ApiError> {
        let (state, origin) = (zones.state(), policy_zone());
        let (mut content, mut replaced, mut omitted, mut written) =
            (None, BTreeSet::new(), BTreeSet::new(), Vec::new());
        for (id, records) in state.tables().policy_records().into_iter().filter(|(id, _)| state.is_only_in_table(id)) {
            let keys = records.iter().map(|record| self.shown(caller, record).unwrap_or_else(|| record.clone()).key());
            let (repeated, missing): (Vec<_>, Vec<_>) = keys.partition(|key| declare.content.has(key));
            let is_defined =
                declare.content.get(records[0].owner.as_wire()).is_some_and(|it| it.get(RecordType::TXT).is_some());
            if declare.prune && !missing.is_empty() {
                if is_defined && caller.may(Needs::Editor, Some(&origin)) {
                    replaced.insert(id);
                    written.extend(missing.into_iter().map(Change::Remove));
                    continue;
                }
                omitted.insert(id);
            }
            for key in repeated {
                content.get_or_insert_with(|| declare.content.to_content()).remove(key);
            }
        }
        if !replaced.is_empty() {
            let records = Vec::from_iter(declare.content.to_content().records().map(Change::Add));
            let added = records.into_iter().filter(|it| row_of(it).is_some_and(|id| replaced.contains(&id)));
            let edit = Vec::from_iter(written.iter().cloned().chain(added));
            state.tables().edit_policy_records(&edit).map_err(|unread| refusal(&unread))?;
        }
        if let Some(content) = content {
            *declare.content = Zone::from_content(&content);
        }
        let kept = listed(omitted.iter())
            .map(|rows| format!("the cluster's configuration keeps {rows}; use the commands to remove that"));
        let text = listed(replaced.iter())
            .map(|rows| format!("these records replace {rows}, so a later deployment without them removes that"));
        let rows = Vec::from_iter(replaced.into_iter().map(RowChange::discard_id));
        let changes = Vec::from_iter((!rows.is_empty()).then(|| EntryChange::Rows(rows).into()));
        let warnings = [not_removed(kept), WarningCode::Translated.about(&origin, text)].concat();
        Ok(Translation { written, changes, warnings })
    }

    /// A comment stands for a list that no record can show.
    pub(super) fn policy_lines(&self, caller: &Caller, tables: &Tables) -> Vec<String> {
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
        let shown = if caller.sees_secrets() { without_credentials(&text) } else { without_secrets(&text) };
        match self.urls.sealer.seal_url_behind(&text, &shown).filter(|_| self.urls.keys.is_secret()) {
            _ if text == Subscription::LOCKED_SOURCE => None,
            Some(sealed) => Some(Record { rdata: txt(&[sealed]), ..record.clone() }),
            None => (caller.sees_secrets() || shown == text).then(|| record.clone()),
        }
    }
}
