//! The tables on replicas of an observed-remove set, which is all that they assume about replication.

mod examples;
mod model;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Change, Rdata, Record, RecordKey, Soa, Zone, ZoneContent, ZoneDelta, metazone_name};

use super::*;
use crate::access::TsigKey;
use crate::encryption::KeySealer;
use crate::registry::TABLES;
use crate::settings::{ClusterSetting, ListEdit, Setting, list};
use crate::users::{Token, TokenScope, User};

/// A node's name, and the number of its edit.
type Dot = (&'static str, u64);

#[derive(Clone)]
pub(crate) struct Replica {
    name: &'static str,
    pub(crate) records: BTreeMap<RecordKey, BTreeSet<Dot>>,
    seen: BTreeSet<Dot>,
    pub(crate) tables: Tables,
    /// Whether the replica writes the old forms.
    is_old: bool,
}

fn soa() -> Soa {
    Soa::from_rdata(0, &[0; 22]).expect("an SOA")
}

fn record(RecordKey { owner, rtype, rdata }: RecordKey) -> Record {
    Record { owner, rtype, ttl: 0, rdata }
}

impl Replica {
    /// A replica that writes the old forms.
    pub(crate) fn old() -> Replica {
        let tables = Tables::new(&TABLES, Arc::new(KeySealer::new(vec![[1; 32]])));
        Replica { name: "ns1", records: BTreeMap::new(), seen: BTreeSet::new(), tables, is_old: true }
    }

    /// The same replica after its upgrade.
    pub(crate) fn switched(mut self) -> Replica {
        self.is_old = false;
        self
    }

    /// Another node with the same state.
    pub(crate) fn fork(&self, name: &'static str) -> Replica {
        Replica { name, ..self.clone() }
    }

    pub(crate) fn edit<T>(
        &mut self,
        change: impl FnOnce(&mut TableDraft) -> Result<T, TableError>,
    ) -> Result<RowDelta, TableError> {
        let number = self.seen.len() as u64 + 1;
        let mut draft = TableDraft::new(self.tables.clone(), Author::new(1000 * number, self.name, "ann"));
        change(&mut draft)?;
        if self.is_old {
            draft.rewrite_as_old_forms();
        }
        Ok(self.commit(draft.finish()))
    }

    /// Makes an edit that cannot fail.
    fn maintain(&mut self, change: impl FnOnce(&mut TableDraft)) {
        let mut draft = TableDraft::new(self.tables.clone(), Author::default());
        change(&mut draft);
        self.commit(draft.finish());
    }

    pub(super) fn commit(&mut self, changes: Vec<Change>) -> RowDelta {
        let dot = (self.name, self.seen.len() as u64 + 1);
        let mut edit = ZoneDelta { before: soa(), after: soa(), removed: Vec::new(), added: Vec::new() };
        for change in changes {
            match change {
                Change::Remove(key) => edit.removed.extend(self.records.remove_entry(&key).map(|(key, _)| record(key))),
                Change::Add(added) => {
                    self.records.entry(added.key()).or_insert_with(|| BTreeSet::from([dot]));
                    edit.added.push(added);
                }
                other => panic!("{other:?}"),
            }
        }
        self.seen.insert(dot);
        self.publish();
        let mut delta = RowDelta::default();
        delta.append(&edit, &TABLES);
        delta
    }

    pub(crate) fn change(&mut self, change: &RowChange) -> RowDelta {
        self.edit(|draft| draft.change(change)).expect("a valid change")
    }

    pub(crate) fn undo(&mut self, delta: &RowDelta) -> Result<RowDelta, TableError> {
        self.edit(|draft| draft.undo(delta))
    }

    /// Changes a setting as the API does.
    pub(crate) fn set(&mut self, key: &str, value: Option<String>) -> RowDelta {
        self.set_after_reading(key, self.value(key), value)
    }

    /// The same for a request that has read the value `before`, which may be outdated by now.
    pub(super) fn set_after_reading(&mut self, key: &str, before: Option<String>, value: Option<String>) -> RowDelta {
        let (who, node) = ("ann".to_owned(), self.name.to_owned());
        let edit = ListEdit::between(before.as_deref(), value.as_deref());
        let change = ClusterSetting { key: key.to_owned(), value, before, changed_ms: 1, who, node, unites: true };
        let is_old = self.is_old;
        let set = |draft: &mut TableDraft| {
            if is_old {
                draft.append_old_setting(&change);
                return Ok(String::new());
            }
            draft.set(&change, &edit, None)
        };
        self.edit(set).expect("a valid change")
    }

    pub(crate) fn value(&self, key: &str) -> Option<String> {
        self.tables.get::<Setting>(key)?.value.value()
    }

    pub(crate) fn merge(&mut self, other: &Replica) {
        let none = BTreeSet::new();
        for key in self.records.keys().chain(other.records.keys()).cloned().collect::<BTreeSet<_>>() {
            let [own, theirs] = [&*self, other].map(|side| side.records.get(&key).unwrap_or(&none));
            let dots: BTreeSet<Dot> = &(own & theirs) | &(&(own - &other.seen) | &(theirs - &self.seen));
            if dots.is_empty() {
                self.records.remove(&key)
            } else {
                self.records.insert(key, dots)
            };
        }
        self.seen.extend(&other.seen);
        self.publish();
    }

    pub(super) fn metazone(&self) -> Arc<Zone> {
        let mut content = ZoneContent::new(metazone_name(), soa());
        for key in self.records.keys() {
            content.add(record(key.clone()));
        }
        Arc::new(Zone::from_content(&content))
    }

    pub(super) fn publish(&mut self) {
        self.tables.advance(Some(&self.metazone()));
    }

    /// Each way to log in as a user: the hash, and the scope.
    pub(crate) fn logins(&self, name: &str) -> Vec<String> {
        self.tables.rows::<User>(name).map(|user| format!("{} {}", user.hash, user.rights)).collect()
    }

    /// Whether a stored record contains a text.
    pub(super) fn reveals(&self, text: &str) -> bool {
        let contains = |rdata: &Rdata| rdata.as_wire().windows(text.len()).any(|window| window == text.as_bytes());
        self.records.keys().any(|key| contains(&key.rdata))
    }
}

pub(crate) fn user(name: &str, rights: &str, hash: &str) -> User {
    User { name: name.to_owned(), rights: rights.parse().expect("a scope"), hash: hash.to_owned() }
}

pub(crate) fn token(name: &str, secret: &str) -> Token {
    Token::new(name.to_owned(), TokenScope::Read, secret)
}

pub(crate) fn key(name: &str, byte: u8) -> TsigKey {
    TsigKey::generate(name.parse().expect("a name"), None, [byte; 64])
}

/// A list of networks in TOML.
pub(crate) fn networks(numbers: impl IntoIterator<Item = u32>) -> Option<String> {
    Some(list(&Vec::from_iter(numbers.into_iter().map(|it| format!("\"{}\"", std::net::Ipv4Addr::from(it))))))
}
