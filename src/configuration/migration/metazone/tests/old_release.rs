//! Writes the old forms as earlier releases did, so that tests have data to read.

use grapevine_dns::zone::RecordKey;

use super::super::forms::{FORMS, Form, OWNERS, txt};
use crate::access::{Rule, TsigKey};
use crate::migration::policy::marker;
use crate::settings::{ClusterSetting, Setting};
use crate::tables::cell::is_cell;
use crate::tables::kind::{Fields, from_fields};
use crate::tables::slot::Decoded;
use crate::tables::{Kind, RowId, TableDraft};
use crate::users::{Token, User};

/// The text of a row in its old form.
pub(super) fn text_of(table: &str, fields: &Fields) -> String {
    let text = match table {
        Token::TABLE => from_fields(fields).map(|Token { name, scope, hash }| format!("{name} {scope} {hash}")),
        User::TABLE => from_fields(fields).map(|User { name, rights, hash }| format!("{name} {rights} {hash}")),
        TsigKey::TABLE => from_fields::<TsigKey>(fields).map(|key| key.to_string()),
        Rule::TABLE => from_fields(fields).map(|Rule { text }| text),
        other => panic!("no test writes the old form of {other}"),
    };
    text.expect("a valid row")
}

impl Form {
    pub(super) fn of(table: &str) -> Option<&'static Form> {
        FORMS.iter().find(|form| form.table == table)
    }

    /// The record with a text as it is stored.
    pub(super) fn record(&self, text: &str) -> RecordKey {
        let index = FORMS.iter().position(|form| form.table == self.table).expect("all forms are listed");
        txt(OWNERS[index].clone(), text)
    }
}

impl TableDraft {
    /// Replaces the rows that have cells by their old forms.
    pub(crate) fn rewrite_as_old_forms(&mut self) {
        let tables = self.tables.clone();
        for id in tables.ids().filter(|id| tables.records(id).any(is_cell)) {
            let Some(form) = Form::of(id.table) else { continue };
            let images =
                Decoded::new(tables.schema(&id), tables.records(&id), tables.context()).images(tables.schema(&id));
            let texts = images.iter().flatten().map(|image| text_of(id.table, &image.fields));
            let stored =
                texts.map(|text| if form.is_sealed { tables.sealer.seal_text(&text).expect("a key") } else { text });
            let records: Vec<RecordKey> = stored.map(|text| form.record(&text)).collect();
            self.edit(&Vec::from_iter(tables.records(&id).cloned()), &records);
        }
    }

    /// Appends a change to the old log of settings.
    pub(crate) fn append_old_setting(&mut self, change: &ClusterSetting) {
        let change = ClusterSetting { changed_ms: self.tables.next_change_ms(change.changed_ms), ..change.clone() };
        let text = serde_json::to_string(&change).expect("strings and numbers are valid JSON");
        self.edit(&[], &[Form::of(Setting::TABLE).expect("settings have an old form").record(&text)]);
    }

    /// Replaces the cells of a row by the marker of its conversion into records of the zone `rpz`.
    pub(crate) fn mark_as_converted(&mut self, id: &RowId) {
        self.edit(&Vec::from_iter(self.tables.records(id).cloned()), &[marker(self.tables.schema(id), &id.key)]);
    }
}
