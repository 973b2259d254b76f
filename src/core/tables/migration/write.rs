//! Writes old forms while a member runs release 135870b.

use std::collections::BTreeSet;

use super::forms::{Form, plain};
use super::read::setting_change;
use super::setting_log::order;
use crate::tables::cell::{Author, is_cell};
use crate::tables::kind::Fields;
use crate::tables::slot::Decoded;
use crate::tables::{
    Format, Kind, RowChange, RowId, Schema, Setting, SettingChange, SigningKeys, TableDraft, TableError, Tables,
    Trouble,
};
use crate::vocabulary::ClusterSetting;
use crate::zone::RecordKey;

/// The most rows of one kind, which are one RRset.
const MAX_ROWS: usize = 1000;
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

    /// The keys with cells that old nodes lack, although they know the kind.
    fn hidden_from_old_nodes(&self) -> impl Iterator<Item = RowId> {
        let is_known = |id: &RowId| Form::of(id.table).is_some() || id.table == SettingChange::TABLE;
        self.ids().filter(move |id| is_known(id) && self.records(id).any(is_cell))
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

    /// Returns to the old forms, because an old node has joined. The rows that have cells are rewritten.
    pub fn switch_back(&mut self) -> Result<(), TableError> {
        self.change(&RowChange::discard::<Format>(&Format {}.key()))?;
        let tables = self.tables.clone();
        for id in tables.hidden_from_old_nodes() {
            if id.table == SettingChange::TABLE {
                self.edit(&Vec::from_iter(tables.records(&id).filter(|record| is_cell(record)).cloned()), &[]);
                continue;
            }
            let troubles = tables.slot(&id).map(|slot| &slot.troubles);
            if troubles.is_some_and(|it| it.contains(&Trouble::Later) || it.contains(&Trouble::Locked)) {
                return Err(TableError::Later(id));
            }
            let images = Decoded::new(id.schema(), tables.records(&id), tables.context()).images(id.schema());
            self.edit(&Vec::from_iter(self.tables.records(&id).cloned()), &[]);
            for image in images.into_iter().flatten() {
                self.add_old_form(&id, &image.fields, image.author)?;
            }
        }
        Ok(())
    }

    /// Replaces everything under a key by a row in its old form, or by nothing.
    pub(in crate::tables) fn write_old_form(
        &mut self,
        id: &RowId,
        fields: Option<&Fields>,
        author: Author,
    ) -> Result<(), TableError> {
        self.edit(&Vec::from_iter(self.tables.records(id).cloned()), &[]);
        fields.map_or(Ok(()), |fields| self.add_old_form(id, fields, author))
    }

    fn add_old_form(&mut self, id: &RowId, fields: &Fields, author: Author) -> Result<(), TableError> {
        let text = Form::of(id.table).and_then(|form| Some((form, (form.write)(fields)?)));
        let (form, text) = text.ok_or_else(|| TableError::Later(id.clone()))?;
        if id.table == Setting::TABLE {
            check_length(&serde_json::from_str(&text).map_err(|_| TableError::Later(id.clone()))?)?;
        }
        let record = self.old_record(form, text)?;
        self.kept_authors.insert(record.clone(), author);
        self.edit(&[], &[record]);
        if self.tables.key_count(id.table) > MAX_ROWS && id.table != SigningKeys::TABLE {
            let tables = &self.tables;
            let is_old = |other: &RowId| other.table == id.table && !tables.records(other).all(is_cell);
            if tables.ids().filter(is_old).count() > MAX_ROWS {
                return Err(TableError::OldLimit(format!("the limit is {MAX_ROWS} {}s", id.schema().noun)));
            }
        }
        Ok(())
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
        let text = serde_json::to_string(change).expect("strings and numbers are valid JSON");
        let ids: Vec<RowId> = tables.ids().filter(|id| id.table == Setting::TABLE).collect();
        let read =
            |record| Some((setting_change(record, &tables.sealer)?, plain(record, &tables.sealer)?.len(), record));
        let mut log: Vec<_> = ids.iter().flat_map(|id| tables.records(id)).filter_map(read).collect();
        log.sort_by(|(a, ..), (b, ..)| order(b).cmp(&order(a)));
        let mut bytes = text.len() + log.iter().map(|(_, length, _)| length).sum::<usize>();
        let mut seen = BTreeSet::from([&change.key]);
        let removable: Vec<_> = log.iter().filter(|(entry, ..)| !seen.insert(&entry.key)).collect();
        let own = RowId { table: Setting::TABLE, key: change.key.clone() };
        let mut removed: Vec<RecordKey> = tables.records(&own).filter(|record| is_cell(record)).cloned().collect();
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

fn check_length(change: &ClusterSetting) -> Result<(), TableError> {
    if change.value.as_ref().is_some_and(|value| value.len() > MAX_VALUE) {
        return Err(TableError::OldLimit(format!("the value of {} is limited to {MAX_VALUE} bytes", change.key)));
    }
    Ok(())
}
