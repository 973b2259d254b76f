//! Changes a setting, and logs the change.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::settings::{ClusterSetting, ListEdit, Setting, SettingChange, elements};
use crate::tables::cell::is_cell;
use crate::tables::kind::Kind;
use crate::tables::{RowChange, RowId, TableDraft, TableError, Tables};

/// The log keeps this many changes, and the last one of each setting.
const MAX_CHANGES: usize = 200;
/// The same for the elements in the differences of long lists.
const MAX_ELEMENTS: usize = 10_000;

impl Tables {
    /// The time for a change of a setting. A clock that is behind does not make it an earlier change.
    pub fn next_change_ms(&self, now_ms: u64) -> u64 {
        let newest = self.all::<SettingChange>().last();
        now_ms.max(newest.map_or(0, |newest| newest.change.changed_ms.saturating_add(1)))
    }
}

impl TableDraft {
    /// Changes a setting. Returns the description.
    ///
    /// The values in `change` are those that the user saw and wanted, and may be outdated. So a list changes only by `edit`.
    /// `default` is the value that nodes use if the cluster has none.
    pub fn set(
        &mut self,
        change: &ClusterSetting,
        edit: &ListEdit,
        default: Option<&str>,
    ) -> Result<String, TableError> {
        let change = ClusterSetting { changed_ms: self.tables.next_change_ms(change.changed_ms), ..change.clone() };
        let mut setting = Setting::after(&change);
        let default = || elements(default).unwrap_or_default();
        if change.value.is_none() {
            setting.elements = default();
        } else if !setting.head.is_single() {
            let present = self.tables.get::<Setting>(&change.key).filter(|it| it.head.value.is_some());
            setting.elements = edit.apply(present.map_or_else(default, |it| it.elements.clone()));
        }
        let author = self.author.clone();
        self.author.at_ms = change.changed_ms;
        let removed = Vec::from_iter(edit.removed.iter().cloned().map(Value::String));
        let description = self.change_dropping(&RowChange::put(&setting), &removed)?;
        self.change(&RowChange::put(&SettingChange::new(&change)))?;
        self.author = author;
        self.trim_log();
        Ok(description)
    }

    fn trim_log(&mut self) {
        let tables = self.tables.clone();
        let (mut seen, mut size) = (BTreeSet::new(), 0);
        let log: Vec<&SettingChange> = tables.all::<SettingChange>().map(|row| row.value).collect();
        for (count, entry) in log.into_iter().rev().enumerate() {
            size += entry.removed.len() + entry.added.len();
            if !seen.insert(&entry.change.key) && (count >= MAX_CHANGES || size > MAX_ELEMENTS) {
                // An old form also holds the value.
                let id = RowId::of::<SettingChange>(&entry.key());
                self.edit(&Vec::from_iter(tables.records(&id).filter(|record| is_cell(record)).cloned()), &[]);
            }
        }
    }
}
