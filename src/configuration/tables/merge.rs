//! Merges the cells of one key into rows. The result depends only on the set of cells, so all nodes agree.
//!
//! Each field and each list element is a multi-value register (Shapiro et al. 2011). A tombstone wins over concurrent values.

use std::collections::BTreeSet;

use hashbrown::HashMap;
use serde_json::Value;

use super::cell::{Author, Cell, Override, PRESENCE, Register, digest};
use super::kind::{Field, Fields, Merge, Schema};

/// A row, before it is typed.
#[derive(Clone, Debug)]
pub(crate) struct Image {
    pub(super) instance: String,
    pub(crate) fields: Fields,
    pub(super) author: Author,
    pub(super) overruled: Vec<Overruled>,
}

/// A concurrent value of a field, which does not apply as it was written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Overruled {
    /// The field.
    pub field: &'static str,
    /// The value.
    pub value: Value,
}

/// The instance, the field and the element of a [`Register`].
type RegisterKey<'c> = (&'c str, &'c str, Option<&'c str>);

/// The cells of one key.
pub(crate) struct Registers<'c> {
    schema: &'c Schema,
    /// In the order of the cells. Sorting them would be the largest cost of a change of a long list.
    registers: Vec<(RegisterKey<'c>, Vec<&'c Cell>)>,
    positions: HashMap<RegisterKey<'c>, usize>,
}

impl<'c> Registers<'c> {
    pub(crate) fn new(schema: &'c Schema, all: impl IntoIterator<Item = &'c Cell> + Clone) -> Registers<'c> {
        let presence = all.clone().into_iter().filter(|cell| cell.register.field == PRESENCE);
        let instances: BTreeSet<&str> = presence.map(|cell| cell.register.instance.as_str()).collect();
        let (mut registers, mut positions) = (Vec::<(_, Vec<_>)>::new(), HashMap::new());
        for cell in all {
            let Register { instance, field, element } = &cell.register;
            // The row was rewritten in an old form, which has no instances, while this cell was written.
            let instance = instances.get(instance.as_str()).copied().unwrap_or_default();
            let key = (instance, field.as_str(), element.as_deref());
            let position = *positions.entry(key).or_insert(registers.len());
            match registers.get_mut(position) {
                Some((_, cells)) => cells.push(cell),
                None => registers.push((key, vec![cell])),
            }
        }
        Registers { schema, registers, positions }
    }

    /// All cells of a register, also those that are overridden.
    pub(super) fn stored(&self, register: &Register) -> &[&'c Cell] {
        let wanted = (register.instance.as_str(), register.field.as_str(), register.element.as_deref());
        self.positions.get(&wanted).map_or(&[], |index| &self.registers[*index].1)
    }

    /// All cells of an instance.
    pub(super) fn cells_of(&self, instance: Option<&str>) -> impl Iterator<Item = &'c Cell> {
        let of_instance = self.registers.iter().filter(move |((own, ..), _)| Some(*own) == instance);
        of_instance.flat_map(|(_, cells)| cells).copied()
    }

    /// The digest by which a cell is overridden. An old node writes all fields with each change, also for another account with
    /// the same name. So a permission overrides only the very record that its author saw.
    pub(crate) fn digest(&self, cell: &Cell) -> [u8; 8] {
        let is_permission =
            self.schema.field(&cell.register.field).is_some_and(|it| matches!(it.merge, Merge::Lowest(_)));
        if is_permission { digest(&(&cell.value, cell.old_record)) } else { cell.digest() }
    }

    /// The concurrent cells of a register, the latest last.
    pub(super) fn current(&self, register: &Register) -> Vec<&'c Cell> {
        self.current_among(&register.field, self.stored(register))
    }

    fn current_among(&self, field: &str, stored: &[&'c Cell]) -> Vec<&'c Cell> {
        let all_apply = self.schema.field(field).is_some_and(|field| matches!(field.merge, Merge::All));
        let is_overridden = |cell: &Cell| {
            if !cell.is_old && !all_apply {
                return false;
            }
            let digest = self.digest(cell);
            let applies = |entry: &Override| entry.0 == digest && !cell.overrides.contains(entry);
            let mut others = stored.iter().filter(|other| cell.is_old || other.value != cell.value);
            others.any(|other| other.overrides.iter().any(applies))
        };
        let mut current: Vec<&Cell> = stored.iter().copied().filter(|cell| !is_overridden(cell)).collect();
        if current.is_empty() {
            current.extend(stored.iter().filter(|cell| !cell.is_old));
        }
        if !current.iter().all(|cell| cell.is_copy()) {
            current.retain(|cell| !cell.is_copy());
        }
        current.sort_by_key(|cell| (&cell.author, &cell.value));
        current
    }

    /// The latest cell of a register, unless it has a tombstone.
    fn live(&self, field: &str, stored: &[&'c Cell]) -> Option<&'c Cell> {
        let current = self.current_among(field, stored);
        current.last().copied().filter(|_| current.iter().all(|cell| cell.value.is_some()))
    }

    /// The instances that exist, the latest first.
    pub(super) fn instances(&self) -> Vec<&str> {
        let presence = self.registers.iter().filter(|((_, field, _), _)| *field == PRESENCE);
        let live =
            presence.filter_map(|((instance, ..), cells)| Some((&self.live(PRESENCE, cells)?.author, *instance)));
        let mut live = Vec::from_iter(live);
        live.sort_unstable();
        live.into_iter().rev().map(|(_, instance)| instance).collect()
    }

    /// The elements of a list in their order, each in JSON and with its position.
    pub(super) fn elements(&self, instance: &str, field: &str) -> Vec<(&str, i64)> {
        let of_list = self.registers.iter().filter(|(key, _)| key.0 == instance && key.1 == field);
        let mut elements = Vec::new();
        for ((.., element), cells) in of_list {
            if let Some((element, cell)) = element.zip(self.live(field, cells)) {
                let position = cell.value.as_deref().and_then(|text| text.parse().ok()).unwrap_or(i64::MAX);
                elements.push((position, cell.author.at_ms, element));
            }
        }
        elements.sort_unstable();
        elements.into_iter().map(|(position, _, element)| (element, position)).collect()
    }

    /// The rows, and `None` for each instance that this release cannot read.
    ///
    /// An unknown field may restrict a row, such as an expiry date. So the row does not apply, unless the name of the field
    /// begins with `_`.
    pub(crate) fn rows(&self) -> Vec<Option<Image>> {
        let instances = self.instances();
        let is_unknown =
            |field: &str| field != PRESENCE && !field.starts_with('_') && self.schema.field(field).is_none();
        let is_readable =
            |instance: &str| !self.registers.iter().any(|((own, field, _), _)| *own == instance && is_unknown(field));
        let of_instance = |instance: &&str| match self.images(instance, &instances).filter(|_| is_readable(instance)) {
            Some(images) => images.into_iter().map(Some).collect(),
            None => vec![None],
        };
        let mut rows: Vec<Option<Image>> = instances.iter().flat_map(of_instance).collect();
        // Both sides of a partition can add the same row.
        rows.dedup_by(|one, other| {
            one.as_ref().zip(other.as_ref()).is_some_and(|(one, other)| one.fields == other.fields)
        });
        rows
    }

    fn images(&self, instance: &str, instances: &[&str]) -> Option<Vec<Image>> {
        let author = self.cells_of(Some(instance)).map(|cell| &cell.author).max()?.clone();
        let mut image = Image { instance: instance.to_owned(), fields: Fields::new(), author, overruled: Vec::new() };
        let mut alternatives = Vec::new();
        for Field { name, merge, is_flag, .. } in self.schema.fields {
            if *is_flag {
                image.fields.insert((*name).to_owned(), false.into());
            }
            let mut values = match merge {
                Merge::List => {
                    let elements =
                        self.elements(instance, name).into_iter().map(|(text, _)| text.parse::<Value>().ok());
                    image.fields.insert((*name).to_owned(), elements.collect::<Option<Value>>()?);
                    continue;
                }
                Merge::Lowest(_) => self.values(instances, name)?,
                Merge::Highest => {
                    let highest = |(one, _): &(Value, _), (other, _): &(Value, _)| {
                        (one.as_u64(), one.as_str()).cmp(&(other.as_u64(), other.as_str()))
                    };
                    self.values(&[instance], name)?.into_iter().max_by(highest).into_iter().collect()
                }
                Merge::Latest | Merge::All => self.values(&[instance], name)?,
            };
            // A new value from an old node can belong to another account, which the other values must not open.
            let is_old = matches!(merge, Merge::All) && values.iter().any(|(_, cell)| cell.is_old);
            values.sort_by_key(|(_, cell)| is_old && cell.is_old);
            // The type decides whether it can do without the field.
            let Some((latest, _)) = values.last() else { continue };
            let value = match merge {
                Merge::Lowest(lower) => values.iter().try_fold(latest.clone(), |low, (other, _)| lower(&low, other))?,
                _ => latest.clone(),
            };
            for (other, cell) in values.into_iter().filter(|(other, _)| *other != value) {
                if matches!(merge, Merge::All)
                    && (cell.is_old || !is_old)
                    && !alternatives.contains(&(*name, other.clone()))
                {
                    alternatives.push((*name, other.clone()));
                }
                image.overruled.push(Overruled { field: name, value: other });
            }
            image.fields.insert((*name).to_owned(), value);
        }
        let mut images = vec![image.clone()];
        for (name, value) in alternatives {
            image.fields.insert(name.to_owned(), value);
            images.push(image.clone());
        }
        Some(images)
    }

    /// The concurrent values of a field in these instances. `None` if one is not JSON.
    fn values(&self, instances: &[&str], field: &str) -> Option<Vec<(Value, &'c Cell)>> {
        let cells = instances.iter().flat_map(|instance| self.current(&Register::new(instance, field, None)));
        cells.map(|cell| Some((cell.value.as_ref()?.parse().ok()?, cell))).collect()
    }
}
