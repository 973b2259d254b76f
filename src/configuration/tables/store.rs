//! All tables in one version of the metazone. The maps are persistent, so the next version costs only what has changed.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use grapevine_dns::zone::{NameEntry, Rdata, RecordKey, Zone};
use rpds::{RedBlackTreeMapSync as Map, RedBlackTreeSetSync as Set};

use super::cell::{PRESENCE, table_at};
use super::kind::{Kind, Schema};
use super::registry::{OldForms, Registry};
use super::slot::{Context, CredentialId, Decoded, Row, Slot, StoredRow, Trouble};
use crate::encryption::KeySealer;

/// A table and a key in it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RowId {
    /// The name of the table.
    pub table: &'static str,
    /// The key.
    pub key: String,
    noun: &'static str,
}

impl RowId {
    /// The id of a row of this kind.
    pub fn of<K: Kind>(key: &str) -> RowId {
        RowId { table: K::TABLE, key: key.to_owned(), noun: K::NOUN }
    }

    pub(super) fn in_table(schema: &Schema, key: String) -> RowId {
        RowId { table: schema.table, key, noun: schema.noun }
    }

    /// Whether the row is of this kind.
    pub fn is<K: Kind>(&self) -> bool {
        self.table == K::TABLE
    }
}

impl fmt::Display for RowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.noun, self.key)
    }
}

/// See the module.
#[derive(Clone)]
pub struct Tables {
    pub(super) registry: &'static Registry,
    pub(crate) sealer: Arc<KeySealer>,
    /// The generation of the sealer with which the cells were decrypted.
    generation: u64,
    metazone: Option<Arc<Zone>>,
    /// Rises with each change of the blocking configuration, and of the cluster keys.
    policy_version: u64,
    slots: BTreeMap<&'static str, Map<String, Arc<Slot>>>,
    aliases: Map<(&'static str, String), String>,
    credentials: Map<CredentialId, RowId>,
    troubles: BTreeMap<Trouble, Set<RowId>>,
    tombstones: Set<(u64, RowId)>,
    /// The numbers of records in the tables of later releases.
    later: BTreeMap<String, usize>,
    /// Credentials that are stored, but do not apply.
    revoked: Arc<BTreeSet<CredentialId>>,
}

impl Tables {
    /// Empty tables of a node with these cluster keys.
    pub fn new(registry: &'static Registry, sealer: Arc<KeySealer>) -> Tables {
        let (metazone, policy_version, slots, aliases, credentials, troubles, tombstones, later, revoked) =
            Default::default();
        let generation = sealer.generation();
        Tables {
            registry,
            sealer,
            generation,
            metazone,
            policy_version,
            slots,
            aliases,
            credentials,
            troubles,
            tombstones,
            later,
            revoked,
        }
    }

    /// The same without rows.
    pub(crate) fn emptied(&self) -> Tables {
        Tables::new(self.registry, Arc::clone(&self.sealer))
    }

    /// The schema of a row's table.
    pub fn schema(&self, id: &RowId) -> &'static Schema {
        self.registry.named(id.table).expect("ids are made only for registered tables")
    }

    /// The tables and keys that a record of the metazone belongs to.
    pub(super) fn places(&self, record: &RecordKey) -> Vec<(&'static Schema, String)> {
        self.registry.places(record, &self.sealer)
    }

    /// Moves to another version of the metazone. Returns the rows that may have changed.
    pub fn advance(&mut self, metazone: Option<&Arc<Zone>>) -> BTreeSet<RowId> {
        let mut changed = BTreeSet::new();
        if self.generation != self.sealer.generation() || metazone.is_none() {
            changed.extend(self.ids());
            let policy_version =
                self.policy_version + u64::from(self.generation != self.sealer.generation() || !changed.is_empty());
            *self = Tables { revoked: Arc::clone(&self.revoked), policy_version, ..self.emptied() };
        }
        let before = std::mem::replace(&mut self.metazone, metazone.cloned());
        let (mut removed, mut added, old_forms) = (Vec::new(), Vec::new(), self.registry.old_forms);
        let records = |entry| records(entry, old_forms);
        match (&before, metazone) {
            (Some(before), Some(after)) if Arc::ptr_eq(before, after) => {}
            (Some(before), Some(after)) => {
                let mut notes = BTreeSet::new();
                for (old, new) in before.differing(after) {
                    notes.extend(old.or(new).filter(|entry| old_forms.has_author(entry.owner())).map(NameEntry::name));
                    let [old, new] =
                        [old, new].map(|entry| entry.into_iter().flat_map(records).collect::<BTreeSet<_>>());
                    removed.extend(old.difference(&new).cloned());
                    added.extend(new.difference(&old).cloned());
                }
                added.extend(old_forms.with_authors_at(after, &notes));
            }
            (None, Some(after)) => added.extend(after.iter().flat_map(records)),
            (_, None) => {}
        }
        changed.append(&mut self.apply(&removed, &added));
        changed
    }

    /// Removes and adds records. Returns the rows that they belong to.
    pub(super) fn apply(&mut self, removed: &[RecordKey], added: &[RecordKey]) -> BTreeSet<RowId> {
        let mut changed = BTreeMap::<RowId, BTreeSet<RecordKey>>::new();
        for (record, is_added) in removed.iter().map(|it| (it, false)).chain(added.iter().map(|it| (it, true))) {
            let places = self.places(record);
            if let (Some(table), []) = (table_at(record.owner.as_wire()), &places[..]) {
                let count = self.later.entry(table.to_owned()).or_default();
                *count = if is_added { *count + 1 } else { count.saturating_sub(1) };
            }
            for (schema, key) in places {
                let id = RowId::in_table(schema, key);
                let records = changed
                    .entry(id)
                    .or_insert_with_key(|id| self.slot(id).map_or_default(|slot| slot.records.clone()));
                if is_added {
                    records.insert(record.clone())
                } else {
                    records.remove(record)
                };
            }
        }
        let ids = changed.keys().cloned().collect();
        for (id, records) in changed {
            let slot = (!records.is_empty()).then(|| Slot::new(self.schema(&id), &id.key, records, self.context()));
            self.replace(id, slot);
        }
        ids
    }

    fn replace(&mut self, id: RowId, slot: Option<Slot>) {
        self.policy_version += u64::from(self.schema(&id).is_policy());
        let table = self.slots.entry(id.table).or_default();
        if let Some(old) = table.get(&id.key) {
            for row in &old.rows {
                row.value.alias().map(|alias| self.aliases.remove_mut(&(id.table, alias)));
                row.credential.map(|credential| self.credentials.remove_mut(&credential));
            }
            for trouble in &old.troubles {
                self.troubles.entry(*trouble).or_default().remove_mut(&id);
            }
            old.oldest_tombstone_ms.map(|at_ms| self.tombstones.remove_mut(&(at_ms, id.clone())));
        }
        let Some(slot) = slot else {
            table.remove_mut(&id.key);
            return;
        };
        for row in &slot.rows {
            row.value.alias().into_iter().for_each(|alias| self.aliases.insert_mut((id.table, alias), id.key.clone()));
            row.credential.into_iter().for_each(|credential| self.credentials.insert_mut(credential, id.clone()));
        }
        slot.troubles.iter().for_each(|trouble| self.troubles.entry(*trouble).or_default().insert_mut(id.clone()));
        slot.oldest_tombstone_ms.into_iter().for_each(|at_ms| self.tombstones.insert_mut((at_ms, id.clone())));
        table.insert_mut(id.key, Arc::new(slot));
    }

    /// Hides exactly these credentials. Returns the rows that this changes.
    pub fn hide(&mut self, revoked: &BTreeSet<CredentialId>) -> BTreeSet<RowId> {
        let changed = self.revoked.symmetric_difference(revoked).filter_map(|id| self.credentials.get(id));
        let changed = changed.cloned().collect();
        self.revoked = Arc::new(revoked.clone());
        changed
    }

    /// The rows with a key. There are several only after concurrent changes.
    pub fn rows<K: Kind>(&self, key: &str) -> impl Iterator<Item = Row<'_, K>> + use<'_, K> {
        let slot = self.slots.get(K::TABLE).and_then(|table| table.get(key));
        slot.into_iter().flat_map(|slot| self.typed(slot))
    }

    /// The row with a key.
    pub fn get<K: Kind>(&self, key: &str) -> Option<Row<'_, K>> {
        self.rows(key).next()
    }

    /// The row with this [`Kind::alias`].
    pub fn find<K: Kind>(&self, alias: &str) -> Option<Row<'_, K>> {
        let key = self.aliases.get(&(K::TABLE, alias.to_owned()))?;
        self.rows::<K>(key).find(|row| row.alias().as_deref() == Some(alias))
    }

    /// The rows of a table that have an alias.
    pub fn aliased<K: Kind>(&self) -> impl Iterator<Item = Row<'_, K>> {
        let from = self.aliases.range((K::TABLE, String::new())..);
        from.take_while(|((table, _), _)| *table == K::TABLE).filter_map(|(_, key)| self.get(key))
    }

    /// All rows of a table, in the order of their keys.
    pub fn all<K: Kind>(&self) -> impl Iterator<Item = Row<'_, K>> {
        self.slots.get(K::TABLE).into_iter().flat_map(Map::values).flat_map(|slot| self.typed(slot))
    }

    /// The rows whose keys begin with a prefix.
    pub fn with_prefix<K: Kind>(&self, prefix: &str) -> Vec<Row<'_, K>> {
        let slots = self.slots.get(K::TABLE).into_iter().flat_map(|table| table.range(prefix.to_owned()..));
        slots.take_while(|(key, _)| key.starts_with(prefix)).flat_map(|(_, slot)| self.typed(slot)).collect()
    }

    fn typed<'t, K: Kind>(&'t self, slot: &'t Slot) -> impl Iterator<Item = Row<'t, K>> {
        self.applying(slot).filter_map(StoredRow::typed)
    }

    fn applying<'t>(&'t self, slot: &'t Slot) -> impl Iterator<Item = &'t StoredRow> {
        slot.rows.iter().filter(|row| row.credential.is_none_or(|id| !self.revoked.contains(&id)))
    }

    /// The rows of a table of any kind, each with its key.
    pub(super) fn untyped(&self, table: &str) -> impl Iterator<Item = (&String, &StoredRow)> {
        let slots = self.slots.get(table).into_iter().flat_map(Map::iter);
        slots.flat_map(|(key, slot)| self.applying(slot).map(move |row| (key, row)))
    }

    /// The row with this key, also if it does not apply because of [`Trouble::Invalid`].
    pub fn unchecked<K: Kind>(&self, key: &str) -> Option<K> {
        let id = RowId::of::<K>(key);
        let images = Decoded::new(self.schema(&id), self.records(&id), self.context()).images(self.schema(&id));
        let value = (self.schema(&id).read)(&images.into_iter().flatten().next()?.fields)?;
        (&*value as &dyn Any).downcast_ref().cloned()
    }

    /// The elements of the lists of a row that several changes have removed concurrently, in JSON.
    pub fn removed_twice<K: Kind>(&self, key: &str) -> BTreeSet<String> {
        let id = RowId::of::<K>(key);
        let cells = Decoded::new(self.schema(&id), self.records(&id), self.context()).cells.into_iter();
        let removed = cells
            .filter(|(cell, _)| cell.value.is_none() && !cell.is_old)
            .filter_map(|(cell, _)| cell.register.element);
        let mut seen = BTreeSet::new();
        removed.filter(|element| !seen.insert(element.clone())).collect()
    }

    /// The keys with a trouble.
    pub fn with_trouble(&self, trouble: Trouble) -> impl Iterator<Item = &RowId> {
        self.troubles.get(&trouble).into_iter().flatten()
    }

    /// Whether a key has a trouble.
    pub fn has_trouble<K: Kind>(&self, key: &str, trouble: Trouble) -> bool {
        self.troubles.get(&trouble).is_some_and(|ids| ids.contains(&RowId::of::<K>(key)))
    }

    /// The number of rows under a key with [`Trouble::Locked`].
    pub fn locked_rows(&self, id: &RowId) -> usize {
        // The keys of old forms are encrypted too, so they all have the empty one.
        if id.key.is_empty() { self.records(id).count() } else { 1 }
    }

    /// The tables that only a later release knows.
    pub fn later_tables(&self) -> impl Iterator<Item = &str> {
        self.later.iter().filter(|(_, count)| **count > 0).map(|(table, _)| table.as_str())
    }

    /// The keys with tombstones from before a time.
    pub fn with_tombstones_before(&self, time_ms: u64) -> impl Iterator<Item = &RowId> {
        self.tombstones.iter().take_while(move |(at_ms, _)| *at_ms < time_ms).map(|(_, id)| id)
    }

    /// A number that rises whenever the groups, devices, lists or pauses may have changed.
    pub fn policy_version(&self) -> u64 {
        self.policy_version
    }

    /// Decrypts a URL from the zone `rpz`. It stays encrypted if no cluster key fits.
    pub fn open_url(&self, text: &str) -> String {
        self.sealer.open_url(text).unwrap_or_else(|| text.to_owned())
    }

    /// Whether this version of a credential is stored, even if it is hidden.
    pub fn has_credential(&self, id: &CredentialId) -> bool {
        self.credentials.contains_key(id)
    }

    /// The credentials that a later version lacks, among the rows that have changed.
    pub fn revoked_in(&self, later: &Tables, changed: &BTreeSet<RowId>) -> BTreeSet<CredentialId> {
        let rows = changed.iter().filter_map(|id| self.slot(id)).flat_map(|slot| &slot.rows);
        rows.filter_map(|row| row.credential).filter(|id| !later.has_credential(id)).collect()
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = RowId> {
        let tables = self.slots.iter().filter_map(|(table, slots)| Some((self.registry.named(table)?, slots)));
        tables.flat_map(|(schema, slots)| slots.keys().map(|key| RowId::in_table(schema, key.clone())))
    }

    /// The fields of a row that have concurrent values.
    pub fn conflicting_fields(&self, id: &RowId) -> BTreeSet<&'static str> {
        self.slot(id)
            .into_iter()
            .flat_map(|slot| &slot.rows)
            .flat_map(|row| &row.overruled)
            .map(|it| it.field)
            .collect()
    }

    /// Whether a key is in use, also by a row that does not apply.
    pub fn has_key(&self, id: &RowId) -> bool {
        let is_hidden = |trouble: &Trouble| matches!(trouble, Trouble::Invalid | Trouble::Later);
        self.slot(id).is_some_and(|slot| !slot.rows.is_empty() || slot.troubles.iter().any(is_hidden))
    }

    /// Whether the addition of a row has lost to a concurrent removal.
    pub fn has_lost_addition(&self, id: &RowId) -> bool {
        let cells = || Decoded::new(self.schema(id), self.records(id), self.context()).cells;
        !self.has_key(id) && cells().iter().any(|(it, _)| it.register.field == PRESENCE && it.value.is_some())
    }

    /// Whether a key is in use, or has the tombstone of a row.
    pub fn has_had_key(&self, id: &RowId) -> bool {
        self.slot(id).is_some()
    }

    pub(super) fn slot(&self, id: &RowId) -> Option<&Slot> {
        self.slots.get(id.table)?.get(&id.key).map(|slot| &**slot)
    }

    pub(crate) fn records(&self, id: &RowId) -> impl Iterator<Item = &RecordKey> + use<'_> {
        self.slot(id).into_iter().flat_map(|slot| &slot.records)
    }

    pub(crate) fn context(&self) -> Context<'_> {
        Context { old_forms: self.registry.old_forms, sealer: &self.sealer, metazone: self.metazone.as_deref() }
    }
}

/// The records at a name of the metazone, if they belong to a table.
fn records<'z>(entry: NameEntry<'z>, old_forms: &dyn OldForms) -> impl Iterator<Item = RecordKey> + use<'z> {
    let is_ours = table_at(entry.owner()).is_some() || old_forms.table_at(entry.owner()).is_some();
    entry.rrsets().filter(move |_| is_ours).flat_map(move |rrset| {
        let owner = entry.name();
        rrset.rdatas().map(move |rdata| RecordKey {
            owner: owner.clone(),
            rtype: rrset.rtype,
            rdata: Rdata::new(rdata),
        })
    })
}

/// Without the rows, which have secrets.
impl fmt::Debug for Tables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.slots.iter().map(|(table, slots)| (table, slots.size()))).finish()
    }
}
