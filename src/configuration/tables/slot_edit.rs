//! Turns the change of one row into changes of cells. Only the registers that differ are written, so concurrent changes of
//! other fields and elements survive.

use std::collections::{BTreeSet, HashMap, HashSet};

use grapevine_dns::zone::RecordKey;
use serde_json::Value;

use super::cell::{Author, Cell, Override, PRESENCE, Register, digest};
use super::kind::{Fields, Merge, Schema};
use super::merge::Registers;
use super::order;
use super::ordered_set::OrderedSet;
use super::registry::OldForms;
use super::slot::Decoded;

/// The most earlier values that a cell overrides. A password stays revoked through this many changes in one partition.
const MAX_OVERRIDES: usize = 16;

/// The change of the cells of one key.
pub(super) struct SlotEdit<'d> {
    schema: &'d Schema,
    decoded: &'d Decoded<'d>,
    registers: Registers<'d>,
    author: Author,
    /// The stored cells that go, by their addresses in `decoded`.
    replaced: HashSet<*const Cell>,
    removes_old_forms: bool,
    cells: Vec<Cell>,
}

impl<'d> SlotEdit<'d> {
    pub(crate) fn new(schema: &'d Schema, decoded: &'d Decoded<'d>, author: &Author) -> SlotEdit<'d> {
        // A clock that is behind does not make this an earlier change.
        let latest_ms = decoded.cells.iter().map(|(cell, _)| cell.author.at_ms).max().unwrap_or(0);
        let author = Author { at_ms: author.at_ms.max(latest_ms.saturating_add(1)), ..author.clone() };
        let (registers, replaced) = (decoded.registers(schema), HashSet::new());
        SlotEdit { schema, decoded, registers, author, replaced, removes_old_forms: false, cells: Vec::new() }
    }

    /// Writes a row. If `keeps_all`, a field whose concurrent values all apply keeps them, unless it gets a new one.
    pub(super) fn write(&mut self, wanted: Option<&str>, fields: &Fields, dropped: &[Value], keeps_all: bool) {
        let instances = Vec::from_iter(self.registers.instances().into_iter().map(str::to_owned));
        let existing = instances.iter().find(|it| Some(it.as_str()) == wanted).or(instances.first()).cloned();
        let fresh = format!("{}-{}", self.author.at_ms, self.author.node);
        let instance = existing.as_deref().or(wanted).unwrap_or(&fresh);
        self.remove_except(existing.as_deref());
        if existing.is_none() {
            let presence = Register::new(instance, PRESENCE, None);
            self.cells.retain(|cell| cell.register != presence);
            self.set(presence, Some(String::new()));
        }
        for field in self.schema.fields {
            let value = fields.get(field.name).unwrap_or(&Value::Null);
            if let (Merge::List, Value::Array(elements)) = (field.merge, value) {
                self.write_list(instance, field.name, elements, dropped, existing.is_some());
                continue;
            }
            let register = Register::new(instance, field.name, None);
            if field.is_flag && *value == false && self.registers.stored(&register).is_empty() {
                continue;
            }
            let value = Some(value.to_string());
            if keeps_all && matches!(field.merge, Merge::All) && self.keep_values(&register, &value, &instances) {
                continue;
            }
            let current = self.registers.current(&register);
            if existing.is_none() || current.is_empty() || current.iter().any(|cell| cell.value != value) {
                self.set(register, value);
            }
        }
    }

    /// If a field has this value in any instance, copies its values from the other instances, which are removed.
    fn keep_values(&mut self, register: &Register, value: &Option<String>, instances: &[String]) -> bool {
        let of = |instance: &String| self.registers.current(&Register::new(instance, &register.field, None));
        let is_present = instances.iter().flat_map(of).any(|cell| cell.value == *value);
        let others = instances.iter().filter(|instance| is_present && **instance != register.instance).flat_map(of);
        let copies: Vec<Cell> =
            others.map(|cell| Cell { register: register.clone(), is_old: false, ..cell.clone() }).collect();
        self.cells.extend(copies);
        is_present
    }

    fn write_list(&mut self, instance: &str, field: &str, elements: &[Value], dropped: &[Value], exists: bool) {
        let stored = if exists { self.registers.elements(instance, field) } else { Vec::new() };
        let stored: HashMap<String, i64> = stored.into_iter().map(|(text, at)| (text.to_owned(), at)).collect();
        let mut kept = HashSet::new();
        let texts: Vec<String> = elements.iter().map(Value::to_string).filter(|it| kept.insert(it.clone())).collect();
        let present: Vec<Option<i64>> = texts.iter().map(|text| stored.get(text).copied()).collect();
        for ((text, position), present) in texts.into_iter().zip(order::positions(&present)).zip(present) {
            if present != Some(position) {
                self.set(Register::new(instance, field, Some(text)), Some(position.to_string()));
            }
        }
        let gone = stored.into_keys().chain(dropped.iter().map(Value::to_string)).filter(|text| !kept.contains(text));
        for text in BTreeSet::from_iter(gone) {
            self.set(Register::new(instance, field, Some(text)), None);
        }
    }

    fn set(&mut self, register: Register, value: Option<String>) {
        let stored = self.registers.stored(&register);
        self.replaced.extend(stored.iter().map(|cell| std::ptr::from_ref(*cell)));
        // Old forms stay, because they carry the identity of the row.
        let kept = stored.iter().filter(|cell| cell.is_old && !self.removes_old_forms);
        let mut overrides: Vec<Override> = kept.map(|cell| (self.registers.digest(cell), [0; 8])).collect();
        let mut cell = Cell { register, value, author: self.author.clone(), ..Cell::default() };
        overrides.extend(self.earlier_values(&cell).into_iter().take(MAX_OVERRIDES));
        cell.overrides = OrderedSet::from_iter(overrides).into_vec();
        self.cells.push(cell);
    }

    /// The values that a new cell revokes in a field whose concurrent values all apply, the latest first. A
    /// concurrent undo can write one of them again. The tombstone of a row keeps them, for an undo of the removal.
    fn earlier_values(&self, new: &Cell) -> Vec<Override> {
        let Register { instance, field, .. } = &new.register;
        let is_removal = field == PRESENCE && new.value.is_none();
        let all =
            self.schema.fields.iter().find(|it| matches!(it.merge, Merge::All) && (is_removal || it.name == field));
        let Some(all) = all else { return Vec::new() };
        let [values, presence] =
            [all.name, PRESENCE].map(|it| self.registers.stored(&Register::new(instance, it, None)));
        let overridden = values.iter().chain(presence).flat_map(|cell| cell.overrides.iter().copied());
        let replaced =
            values.iter().filter(|cell| cell.value != new.value).map(|cell| (cell.digest(), digest(&self.author)));
        OrderedSet::from_iter(replaced.chain(overridden)).into_vec()
    }

    pub(super) fn remove_all(&mut self, old_forms: &dyn OldForms) {
        self.remove_except(None);
        if self.schema.role.is_configuration() && old_forms.lacks_instances(self.schema) {
            self.bury("");
        }
    }

    /// Removes all instances but one. Their tombstones stay.
    fn remove_except(&mut self, kept: Option<&str>) {
        let is_kept_old =
            |instance| self.registers.stored(&Register::new(instance, PRESENCE, None)).iter().any(|it| it.is_old);
        self.removes_old_forms = !kept.is_some_and(is_kept_old);
        let of_kept: HashSet<*const Cell> = self.registers.cells_of(kept).map(std::ptr::from_ref).collect();
        let is_tombstone = |cell: &Cell| cell.register.field == PRESENCE && cell.value.is_none();
        let others = self.decoded.cells.iter().map(|(cell, _)| cell).filter(|cell| !is_tombstone(cell));
        self.replaced.extend(others.map(std::ptr::from_ref).filter(|cell| !of_kept.contains(cell)));
        if self.schema.role.is_configuration() {
            let exists = |cell: &&Cell| cell.register.field == PRESENCE && cell.value.is_some();
            let instances = self.decoded.cells.iter().map(|(cell, _)| cell).filter(exists);
            let instances = instances.map(|cell| cell.register.instance.as_str());
            instances.filter(|instance| Some(*instance) != kept).for_each(|instance| self.bury(instance));
        }
    }

    fn bury(&mut self, instance: &str) {
        let register = Register::new(instance, PRESENCE, None);
        if self.cells.iter().all(|cell| cell.register != register) {
            self.set(register, None);
        }
    }

    /// The records that go, and the new cells. Records that cannot be read go too.
    pub(super) fn finish(self) -> (Vec<RecordKey>, Vec<Cell>) {
        let Decoded { cells, old, unreadable } = self.decoded;
        let replaced = cells.iter().filter(|(cell, _)| self.replaced.contains(&std::ptr::from_ref(cell)));
        let old = old.iter().copied().filter(|_| self.removes_old_forms);
        let removed = replaced.filter_map(|(_, record)| *record).chain(old).chain(unreadable.iter().map(|(_, it)| *it));
        (removed.cloned().collect(), self.cells)
    }
}
