//! Writes old forms while a member runs release 135870b.

use std::collections::{BTreeMap, BTreeSet};

use super::forms::{Form, plain};
use super::read::setting_change;
use super::setting_log::order;
use crate::dnssec::SigningKeys;
use crate::settings::{ClusterSetting, Setting};
use crate::tables::cell::is_cell;
use crate::tables::kind::Fields;
use crate::tables::merge::Image;
use crate::tables::slot::Decoded;
use crate::tables::{Format, Kind, RowChange, RowId, Schema, TableDraft, TableError, Tables};
use crate::zone::RecordKey;

/// The most bytes of the value of a setting.
const MAX_VALUE: usize = 16 << 10;
/// The log of settings keeps about this many bytes. The last change of each setting always stays.
const LOG_BYTES: usize = 24 << 10;

impl Tables {
    /// Whether the cluster has switched from the old forms to cells.
    pub fn is_switched(&self) -> bool {
        self.get::<Format>(&Format {}.key()).is_some()
    }

    pub(in crate::tables) fn writes_old_form(&self, schema: &Schema) -> bool {
        Form::of(schema.table).is_some() && !self.is_switched()
    }

    /// Whether a setting is too long for the old form before and after a change. It then stays in cells, so that elements can
    /// still be removed.
    pub(in crate::tables) fn exceeds_old_form(&self, change: &ClusterSetting) -> bool {
        let has_cells = self.records(&RowId { table: Setting::TABLE, key: change.key.clone() }).any(is_cell);
        has_cells
            && [&change.before, &change.value].iter().all(|value| value.as_ref().is_some_and(|it| it.len() > MAX_VALUE))
    }

    /// The keys with cells that old nodes lack, although they know the kind.
    pub fn hidden_from_old_nodes(&self) -> impl Iterator<Item = RowId> {
        let is_hidden = |id: &RowId| match Form::of(id.table) {
            Some(_) => self.records(id).any(is_cell),
            None => id.schema().is_policy() && self.has_key(id),
        };
        self.ids().filter(is_hidden)
    }

    /// Whether old nodes see the whole configuration, and will see its changes.
    pub fn suits_old_nodes(&self) -> bool {
        !self.is_switched() && self.hidden_from_old_nodes().next().is_none()
    }

    /// Whether any row is stored in an old form.
    pub fn has_old_forms(&self) -> bool {
        self.ids().any(|id| !self.records(&id).all(is_cell))
    }
}

impl TableDraft {
    /// Ends the upgrade: changes are written as cells from now on.
    pub fn switch(&mut self) -> Result<(), TableError> {
        self.change(&RowChange::put(&Format {})).map(drop)
    }

    /// Returns to the old forms, because an old node has joined. The rows that have cells are rewritten, except those that the old
    /// forms cannot hold.
    pub fn switch_back(&mut self) -> Result<(), TableError> {
        self.change(&RowChange::discard::<Format>(&Format {}.key()))?;
        let tables = self.tables.clone();
        let mut counts = BTreeMap::<&str, usize>::new();
        let has_old_form = |id: &RowId| !tables.records(id).all(is_cell);
        tables.ids().filter(has_old_form).for_each(|id| *counts.entry(id.table).or_default() += 1);
        for id in tables.hidden_from_old_nodes().filter(|id| !id.schema().is_policy()) {
            let decoded = Decoded::new(id.schema(), tables.records(&id), tables.context());
            let rewrite =
                |image: Option<Image>| image.and_then(|it| Some((self.old_form(&id, &it.fields).ok()?, it.author)));
            let rows: Option<Vec<_>> = decoded.images(id.schema()).into_iter().map(rewrite).collect();
            let Some(rows) = rows.filter(|_| decoded.unreadable.is_empty()) else { continue };
            // An outdated old form is always replaced, because it can have a revoked password.
            if !has_old_form(&id) && !rows.is_empty() {
                let count = counts.entry(id.table).or_default();
                if *count >= max_rows(id.table) {
                    continue;
                }
                *count += 1;
            }
            let added = Vec::from_iter(rows.iter().map(|(record, _)| record.clone()));
            self.kept_authors.extend(rows);
            self.edit(&Vec::from_iter(tables.records(&id).cloned()), &added);
        }
        Ok(())
    }

    /// Replaces everything under a key by a row in its old form, or by nothing.
    pub(in crate::tables) fn write_old_form(&mut self, id: &RowId, fields: Option<&Fields>) -> Result<(), TableError> {
        let tables = self.tables.clone();
        let is_old = |other: &RowId| other.table == id.table && !tables.records(other).all(is_cell);
        let is_full = || {
            tables.key_count(id.table) >= max_rows(id.table)
                && tables.ids().filter(is_old).count() >= max_rows(id.table)
        };
        if fields.is_some() && tables.slot(id).is_none() && is_full() {
            return Err(TableError::OldLimit(format!("the limit is {} {}s", max_rows(id.table), id.schema().noun)));
        }
        let added = fields.map(|fields| self.old_form(id, fields)).transpose()?;
        self.edit(&Vec::from_iter(tables.records(id).cloned()), added.as_slice());
        Ok(())
    }

    fn old_form(&self, id: &RowId, fields: &Fields) -> Result<RecordKey, TableError> {
        let text = Form::of(id.table).and_then(|form| Some((form, (form.write)(fields)?)));
        let (form, text) = text.ok_or_else(|| TableError::Later(id.clone()))?;
        if id.table == Setting::TABLE {
            check_length(&serde_json::from_str(&text).map_err(|_| TableError::Later(id.clone()))?)?;
        }
        self.old_record(form, text)
    }

    fn old_record(&self, form: &Form, text: String) -> Result<RecordKey, TableError> {
        let seals = form.is_secret(&text) && (form.is_sealed || self.seals_urls);
        match self.tables.sealer.seal_text(&text).filter(|_| seals) {
            None if form.is_sealed => Err(TableError::NoKey),
            sealed => Ok(form.record(&sealed.unwrap_or(text))),
        }
    }

    /// Appends a change to the old log of settings, and drops the oldest ones from a full log.
    pub(in crate::tables) fn append_old_setting(&mut self, change: &ClusterSetting) -> Result<(), TableError> {
        check_length(change)?;
        let (tables, form) = (self.tables.clone(), Form::of(Setting::TABLE).expect("settings have an old form"));
        let own = RowId { table: Setting::TABLE, key: change.key.clone() };
        let mut removed: Vec<RecordKey> = tables.records(&own).filter(|record| is_cell(record)).cloned().collect();
        // The log lacks the changes that the cells stand for, so the entry replaces the whole value.
        let is_long = change.before.as_ref().is_some_and(|before| before.len() > MAX_VALUE);
        let before = if is_long { &change.value } else { &change.before }.clone();
        let change = &ClusterSetting { before, unites: change.unites && removed.is_empty(), ..change.clone() };
        let text = serde_json::to_string(change).expect("strings and numbers are valid JSON");
        let ids: Vec<RowId> = tables.ids().filter(|id| id.table == Setting::TABLE).collect();
        let read =
            |record| Some((setting_change(record, &tables.sealer)?, plain(record, &tables.sealer)?.len(), record));
        let mut log: Vec<_> = ids.iter().flat_map(|id| tables.records(id)).filter_map(read).collect();
        log.sort_by(|(a, ..), (b, ..)| order(b).cmp(&order(a)));
        let mut bytes = text.len() + log.iter().map(|(_, length, _)| length).sum::<usize>();
        let mut seen = BTreeSet::from([&change.key]);
        let removable: Vec<_> = log.iter().filter(|(entry, ..)| !seen.insert(&entry.key)).collect();
        for (_, length, record) in removable.into_iter().rev() {
            if bytes > LOG_BYTES {
                bytes -= length;
                removed.push((*record).clone());
            }
        }
        self.edit(&removed, &[self.old_record(form, text)?]);
        Ok(())
    }
}

/// The most rows of one kind, which are one RRset. Each signed zone has up to ten plans.
fn max_rows(table: &str) -> usize {
    if table == SigningKeys::TABLE { 60_000 } else { 1000 }
}

fn check_length(change: &ClusterSetting) -> Result<(), TableError> {
    if change.value.as_ref().is_some_and(|value| value.len() > MAX_VALUE) {
        return Err(TableError::OldLimit(format!("the value of {} is limited to {MAX_VALUE} bytes", change.key)));
    }
    Ok(())
}
