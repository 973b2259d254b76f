//! Translates old forms into cells.

use grapevine_dns::zone::RecordKey;
use serde_json::Value;

use super::authors::author_of;
use super::forms::{Form, plain};
use super::setting_log;
use crate::access::TsigKey;
use crate::encryption::KeySealer;
use crate::settings::{ClusterSetting, Setting, SettingChange};
use crate::tables::cell::{Author, Cell, PRESENCE, Register, digest};
use crate::tables::kind::{Fields, Merge, to_fields};
use crate::tables::order::GAP;
use crate::tables::slot::Context;
use crate::tables::{Kind, Schema};

/// The tables and keys that a record belongs to. One that cannot be decrypted has the empty key.
pub(crate) fn places(record: &RecordKey, sealer: &KeySealer) -> Vec<(&'static str, String)> {
    let Some(form) = Form::at(record.owner.as_wire()) else { return Vec::new() };
    match plain(record, sealer) {
        None => vec![(form.table, String::new())],
        Some(_) if form.table == Setting::TABLE => {
            let keys = |it: ClusterSetting| {
                [(form.table, it.key.clone()), (SettingChange::TABLE, SettingChange::whole(it).key())]
            };
            setting_change(record, sealer).into_iter().flat_map(keys).collect()
        }
        Some(text) => (form.read)(&text).into_iter().map(|(key, ..)| (form.table, key)).collect(),
    }
}

pub(super) fn setting_change(record: &RecordKey, sealer: &KeySealer) -> Option<ClusterSetting> {
    serde_json::from_str(&plain(record, sealer)?).ok()
}

/// The cells that the old forms of one key stand for.
pub(crate) fn cells(schema: &Schema, records: &[&RecordKey], context: Context<'_>) -> Vec<Cell> {
    let changes = || records.iter().filter_map(|record| setting_change(record, context.sealer));
    if schema.is::<Setting>() {
        return setting_log::cells(schema, changes().collect());
    }
    if schema.is::<SettingChange>() {
        let of_change = |change| row_cells(schema, "", &to_fields(&SettingChange::whole(change)), &Author::default());
        return changes().flat_map(of_change).collect();
    }
    let mut latest_ms = 0;
    let of_record = |record: &&RecordKey| {
        let text = plain(record, context.sealer)?;
        let (_, instance, fields) = (Form::at(record.owner.as_wire())?.read)(&text)?;
        let mut author = author_of(record, context);
        // Of keys with the same name, old nodes use the last one in the order of the records.
        if schema.is::<TsigKey>() && records.len() > 1 {
            latest_ms = author.at_ms.max(latest_ms + 1);
            author.at_ms = latest_ms;
        }
        let (cells, old_record) = (row_cells(schema, &instance, &fields, &author), digest(&text));
        Some(cells.into_iter().map(move |cell| Cell { old_record, ..cell }))
    };
    records.iter().filter_map(of_record).flatten().collect()
}

pub(crate) fn old_cell(register: Register, value: Option<String>, author: &Author) -> Cell {
    Cell { register, value, author: author.clone(), is_old: true, ..Cell::default() }
}

pub(crate) fn row_cells(schema: &Schema, instance: &str, fields: &Fields, author: &Author) -> Vec<Cell> {
    let cell = |field, element, value| old_cell(Register::new(instance, field, element), Some(value), author);
    let mut cells = vec![cell(PRESENCE, None, String::new())];
    for field in schema.fields {
        match (field.merge, fields.get(field.name)) {
            (Merge::List, Some(Value::Array(elements))) => {
                let positions = (0..).map(|index: i64| (index * GAP).to_string());
                cells.extend(elements.iter().zip(positions).map(|(it, at)| cell(field.name, Some(it.to_string()), at)));
            }
            (_, value) => cells.extend(value.map(|value| cell(field.name, None, value.to_string()))),
        }
    }
    cells
}
