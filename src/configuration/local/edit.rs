//! Turns edits of local names into changes of rows.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::master::{MAX_TTL, rdata_to_text};
use grapevine_dns::zone::{Change, Name, RecordKey, RecordType, ViewName};

use super::table::{DEFAULT_TTL, LocalDomain, LocalRecord, LocalStatement};
use crate::tables::{Kind, RowChange, RowDelta, Tables, Trouble};

/// The most records and domains that one change adds. Other edits of the node wait for it.
pub const MAX_ADDED_RECORDS: usize = 20_000;
/// The most bytes in the records of one name, so that each RRset fits into a response.
const MAX_NAME_BYTES: usize = 60_000;
/// The bytes of a record in a response, besides its rdata.
const RECORD_HEADER: usize = 12;

/// One atomic edit.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LocalEdit {
    /// The changes of records, in order.
    pub records: Vec<Change>,
    /// The domain rules to add or change.
    pub domains: Vec<LocalDomain>,
    /// The domains whose rules to remove.
    pub removed_domains: Vec<Name>,
}

/// Why an edit is refused. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum LocalRefusal {
    /// The type only works in a zone.
    #[error("a local name cannot have {0} records; put the name into a zone")]
    Type(RecordType),
    /// The name is the root, or the wildcard below it.
    #[error("{0} would affect all names; write a full name, such as nas.lan")]
    Root(Name),
    /// The name is a URL, a mail address or a pattern.
    #[error("{0} is not a domain name; write it like nas.lan or *.apps.lan")]
    NoHostName(Name),
    /// A domain rule has a wildcard.
    #[error("{0} is a wildcard; write the domain without the asterisk, because its rule covers all names below it")]
    WildcardDomain(Name),
    /// The name would have a CNAME and another record.
    #[error("{0} cannot have a CNAME beside another record; remove the other record first")]
    Cname(Name),
    /// The target of a CNAME is an IP address or a URL.
    #[error("the target of the CNAME at {0} must be a host name; for an address, add an A or AAAA record")]
    Target(Name),
    /// An undo would restore a record beside the one that has replaced it.
    #[error("the local name {0} has changed since; undo the later change first")]
    ChangedSince(Name),
    /// The TTL is too high (RFC 2181 §8).
    #[error("the TTL {0} is above the maximum of {MAX_TTL}")]
    Ttl(u32),
    /// The name's records are too large.
    #[error("the records of {0} exceed {MAX_NAME_BYTES} bytes; remove some")]
    TooLarge(Name),
}

/// Checks that a local name can have this record.
pub fn check_local_record(record: &RecordKey) -> Result<(), LocalRefusal> {
    use RecordType as T;
    let is_no_name = |to: &str| to.contains(':') || to.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    match record.rtype {
        rtype @ (T::SOA | T::NS | T::DS | T::DNAME | T::ALIAS | T::CHECK | T::HIDE) => Err(LocalRefusal::Type(rtype)),
        rtype if rtype.is_meta() || rtype.belongs_to_signing() => Err(LocalRefusal::Type(rtype)),
        T::CNAME if is_no_name(&rdata_to_text(T::CNAME, record.rdata.as_wire())) => {
            Err(LocalRefusal::Target(record.owner.clone()))
        }
        _ => Ok(()),
    }
}

/// The TTLs of a name's records, by their type and data.
type NameDraft = BTreeMap<String, u32>;

impl LocalEdit {
    /// The name of each record and each domain rule that the edit adds.
    pub fn added_names(&self) -> impl Iterator<Item = &Name> {
        self.added_owners().chain(self.domains.iter().map(|domain| &domain.name))
    }

    /// The name of each record that the edit adds.
    pub fn added_owners(&self) -> impl Iterator<Item = &Name> {
        let added = self.records.iter().filter(|change| matches!(change, Change::Add(_) | Change::AddDefault(_)));
        added.filter_map(Change::owner)
    }
}

/// The local names that a series of edits has changed. Their rows are written at the end, so the time is linear in the edits.
#[derive(Debug, Default)]
pub struct LocalDraft {
    names: BTreeMap<Name, NameDraft>,
    /// `None` removes the rule.
    domains: BTreeMap<Name, Option<LocalDomain>>,
    /// The RRsets that are replaced or removed as a whole, by name and type.
    stated: BTreeSet<String>,
}

impl LocalDraft {
    /// Checks an edit and adds it.
    pub fn apply(&mut self, edit: &LocalEdit, tables: &Tables) -> Result<(), LocalRefusal> {
        // An RRset that one edit replaces keeps its TTL.
        let earlier_ttl = |change| Ok(ttl_in(self.records_of(change, tables)?, &type_prefix(change)));
        let earlier_ttls = edit.records.iter().map(earlier_ttl).collect::<Result<Vec<_>, _>>()?;
        for (change, earlier_ttl) in edit.records.iter().zip(earlier_ttls) {
            apply(self.records_of(change, tables)?, earlier_ttl, change)?;
            if let Change::RemoveRrset { owner, rtype } = change {
                self.stated.insert(format!("{owner} {rtype}"));
            }
        }
        self.domains.extend(edit.removed_domains.iter().map(|name| (name.clone(), None)));
        for domain in &edit.domains {
            match &domain.name {
                name if name.without_view().is_root() => return Err(LocalRefusal::Root(name.clone())),
                name if name.is_wildcard() => return Err(LocalRefusal::WildcardDomain(name.clone())),
                name => self.domains.insert(name.clone(), Some(domain.clone())),
            };
        }
        Ok(())
    }

    /// Removes all local names of a view.
    pub fn clear(&mut self, view: &ViewName, tables: &Tables) {
        let in_view = |name: &Name| (name.view().as_ref() == Some(view)).then(|| name.clone());
        let names = tables.all::<LocalRecord>().map(|row| &row.value.name).chain(self.names.keys());
        self.names.extend(Vec::from_iter(names.filter_map(in_view).map(|name| (name, NameDraft::new()))));
        let domains = tables.all::<LocalDomain>().map(|row| &row.value.name).chain(self.domains.keys());
        self.domains.extend(Vec::from_iter(domains.filter_map(in_view).map(|name| (name, None))));
    }

    /// Checks the result, and returns the changes of rows. Records that are removed and added again are not touched.
    pub fn finish(self, tables: &Tables) -> Result<Vec<RowChange>, LocalRefusal> {
        let mut rows = Vec::new();
        for (name, after) in &self.names {
            let before = stored(name, tables);
            let row = |(data, ttl): (&String, &u32)| LocalRecord { name: name.clone(), data: data.clone(), ttl: *ttl };
            // A removal must be able to reduce a conflict that a merge has left.
            if after.keys().any(|data| !before.contains_key(data)) {
                check(name, after.iter().map(row))?;
            }
            let removed = before.iter().filter(|(data, _)| !after.contains_key(*data));
            rows.extend(removed.map(|it| RowChange::discard::<LocalRecord>(&row(it).key())));
            let written = after.iter().filter(|(data, ttl)| before.get(*data) != Some(ttl));
            rows.extend(written.map(|it| RowChange::put(&row(it))));
            rows.extend(statements(name, [&before, after], |rrset| self.stated.contains(rrset), tables));
        }
        rows.extend(self.domains.iter().map(|(name, domain)| {
            domain.as_ref().map_or_else(|| RowChange::discard::<LocalDomain>(&name.to_string()), RowChange::put)
        }));
        Ok(rows)
    }

    fn records_of(&mut self, change: &Change, tables: &Tables) -> Result<&mut NameDraft, LocalRefusal> {
        let name = change.owner().ok_or(LocalRefusal::Type(RecordType::SOA))?;
        Ok(self.names.entry(name.clone()).or_insert_with(|| stored(name, tables)))
    }
}

fn stored(name: &Name, tables: &Tables) -> NameDraft {
    tables.with_prefix::<LocalRecord>(&format!("{name} ")).iter().map(|row| (row.data.clone(), row.ttl)).collect()
}

/// Checks that an undo restores no record beside a later one that replaces it. The tables only compare single rows.
pub fn check_undo(change: &RowDelta, before: &Tables, after: &Tables) -> Result<(), LocalRefusal> {
    let (removed, added) = (change.removed(before), change.added(before));
    let is_gone = |record: &LocalRecord| before.get::<LocalRecord>(&record.key()).is_none();
    let restored = removed.all::<LocalRecord>().filter(|row| is_gone(row)).map(|row| &row.value.name);
    for name in restored.collect::<BTreeSet<&Name>>() {
        let [written, result] = [&added, after].map(|tables| tables.with_prefix::<LocalRecord>(&format!("{name} ")));
        if written.iter().any(|row| is_gone(row)) {
            return Err(LocalRefusal::ChangedSince(name.clone()));
        }
        check(name, result.iter().map(|row| row.value.clone()))?;
    }
    Ok(())
}

/// The changes of statements for an undo, which states the RRsets in which it replaces records.
pub fn statements_of_undo(change: &RowDelta, before: &Tables, after: &Tables) -> Vec<RowChange> {
    let (removed, added) = (change.removed(before), change.added(before));
    let is_replaced = |rrset: &str| {
        [&removed, &added].iter().all(|it| !it.with_prefix::<LocalRecord>(&format!("{rrset} ")).is_empty())
    };
    let names = BTreeSet::from_iter(added.all::<LocalRecord>().map(|row| &row.value.name));
    names
        .into_iter()
        .flat_map(|it| statements(it, [&stored(it, before), &stored(it, after)], is_replaced, before))
        .collect()
}

/// Stores a statement for each stated RRset of a name, and discards those of RRsets that lose a record otherwise.
fn statements(
    name: &Name,
    [before, after]: [&NameDraft; 2],
    is_stated: impl Fn(&str) -> bool,
    tables: &Tables,
) -> Vec<RowChange> {
    let types = BTreeSet::from_iter(before.keys().chain(after.keys()).filter_map(|data| data.split(' ').next()));
    let change = |rtype: &str| {
        let of =
            |all: &NameDraft| BTreeSet::from_iter(all.keys().filter(|it| it.split(' ').next() == Some(rtype)).cloned());
        let (rrset, before, after) = (format!("{name} {rtype}"), of(before), of(after));
        if !is_stated(&rrset) || after.is_empty() {
            return (!after.is_superset(&before)).then(|| RowChange::discard::<LocalStatement>(&rrset));
        }
        let is_needed = before != after || tables.has_trouble::<LocalStatement>(&rrset, Trouble::Conflict);
        let records = blake3::hash(Vec::from_iter(after).join("\n").as_bytes()).to_hex()[..16].to_owned();
        is_needed.then(|| RowChange::put(&LocalStatement { rrset, records }))
    };
    types.into_iter().filter_map(change).collect()
}

/// The start of the data of the records that a change concerns.
fn type_prefix(change: &Change) -> String {
    change.rtype().map_or_default(|rtype| format!("{rtype} "))
}

fn ttl_in(draft: &NameDraft, prefix: &str) -> Option<u32> {
    draft.range(prefix.to_owned()..).next().filter(|(data, _)| data.starts_with(prefix)).map(|(_, ttl)| *ttl)
}

fn apply(draft: &mut NameDraft, earlier_ttl: Option<u32>, change: &Change) -> Result<(), LocalRefusal> {
    let prefix = type_prefix(change);
    let data = |key: &RecordKey| LocalRecord::new(key, 0).data;
    let (key, ttl) = match change {
        Change::Add(record) => (record.key(), record.ttl),
        Change::AddDefault(key) => (key.clone(), ttl_in(draft, &prefix).or(earlier_ttl).unwrap_or(DEFAULT_TTL)),
        Change::Remove(key) => {
            draft.remove(&data(key));
            return Ok(());
        }
        Change::RemoveRrset { .. } | Change::RemoveOwner { .. } => {
            draft.retain(|data, _| !data.starts_with(&prefix));
            return Ok(());
        }
        _ => return Err(LocalRefusal::Type(RecordType::SOA)),
    };
    check_local_record(&key)?;
    if ttl > MAX_TTL {
        return Err(LocalRefusal::Ttl(ttl));
    }
    if draft.len() > MAX_NAME_BYTES / RECORD_HEADER {
        return Err(LocalRefusal::TooLarge(key.owner));
    }
    // An RRset has one TTL (RFC 2181 §5.2).
    if ttl_in(draft, &prefix) != Some(ttl) {
        draft.iter_mut().filter(|(data, _)| data.starts_with(&prefix)).for_each(|(_, other)| *other = ttl);
    }
    draft.insert(data(&key), ttl);
    Ok(())
}

fn check(name: &Name, rows: impl Iterator<Item = LocalRecord>) -> Result<(), LocalRefusal> {
    let records = Vec::from_iter(rows.filter_map(|row| row.record()));
    let bytes: usize = records.iter().map(|record| RECORD_HEADER + record.rdata.as_wire().len()).sum();
    if name.without_view().labels().skip(usize::from(name.is_wildcard())).flatten().any(|byte| b":*@".contains(byte)) {
        Err(LocalRefusal::NoHostName(name.clone()))
    } else if name.without_view().label_count() == usize::from(name.is_wildcard()) {
        Err(LocalRefusal::Root(name.clone()))
    } else if records.len() > 1 && records.iter().any(|record| record.rtype == RecordType::CNAME) {
        Err(LocalRefusal::Cname(name.clone()))
    } else if bytes > MAX_NAME_BYTES {
        Err(LocalRefusal::TooLarge(name.clone()))
    } else {
        Ok(())
    }
}
