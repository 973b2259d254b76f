//! Turns an edit of local names into changes of rows.

use std::collections::{BTreeMap, BTreeSet};

use super::table::{DEFAULT_TTL, LocalDomain, LocalRecord};
use crate::master::{MAX_TTL, rdata_to_text};
use crate::tables::{Kind, RowChange, RowDelta, Tables};
use crate::zone::{Change, Name, RecordKey, RecordType, ViewName};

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
    /// The edit that removes all local names of a view.
    pub fn clearing(view: &ViewName, tables: &Tables) -> LocalEdit {
        let in_view = |name: &Name| (name.view().as_ref() == Some(view)).then(|| name.clone());
        let owners = BTreeSet::from_iter(tables.all::<LocalRecord>().filter_map(|row| in_view(&row.name)));
        let removed_domains = tables.all::<LocalDomain>().filter_map(|row| in_view(&row.name)).collect();
        LocalEdit {
            records: owners.into_iter().map(|owner| Change::RemoveOwner { owner }).collect(),
            domains: Vec::new(),
            removed_domains,
        }
    }

    /// The name of each record and each domain rule that the edit adds.
    pub fn added_names(&self) -> impl Iterator<Item = &Name> {
        let added = self.records.iter().filter(|change| matches!(change, Change::Add(_) | Change::AddDefault(_)));
        added.filter_map(Change::owner).chain(self.domains.iter().map(|domain| &domain.name))
    }

    /// The changes of rows. Records that are removed and added again are not touched.
    pub fn row_changes(&self, tables: &Tables) -> Result<Vec<RowChange>, LocalRefusal> {
        let mut by_name = BTreeMap::<&Name, Vec<&Change>>::new();
        for change in &self.records {
            by_name.entry(change.owner().ok_or(LocalRefusal::Type(RecordType::SOA))?).or_default().push(change);
        }
        let mut rows = Vec::new();
        for (name, changes) in by_name {
            let stored = tables.with_prefix::<LocalRecord>(&format!("{name} "));
            let before: NameDraft = stored.iter().map(|row| (row.data.clone(), row.ttl)).collect();
            let mut after = before.clone();
            changes.into_iter().try_for_each(|change| apply(&mut after, &before, change))?;
            let row = |(data, ttl): (&String, &u32)| LocalRecord { name: name.clone(), data: data.clone(), ttl: *ttl };
            // A removal must be able to reduce a conflict that a merge has left.
            if after.keys().any(|data| !before.contains_key(data)) {
                check(name, after.iter().map(row))?;
            }
            let removed = before.iter().filter(|(data, _)| !after.contains_key(*data));
            rows.extend(removed.map(|it| RowChange::discard::<LocalRecord>(&row(it).key())));
            let written = after.iter().filter(|(data, ttl)| before.get(*data) != Some(ttl));
            rows.extend(written.map(|it| RowChange::put(&row(it))));
        }
        rows.extend(self.removed_domains.iter().map(|name| RowChange::discard::<LocalDomain>(&name.to_string())));
        for domain in &self.domains {
            match &domain.name {
                name if name.without_view().is_root() => return Err(LocalRefusal::Root(name.clone())),
                name if name.is_wildcard() => return Err(LocalRefusal::WildcardDomain(name.clone())),
                _ => rows.push(RowChange::put(domain)),
            }
        }
        Ok(rows)
    }
}

/// Checks that an undo restores no record beside a later one that replaces it. The tables only compare single rows.
pub fn check_undo(change: &RowDelta, before: &Tables, after: &Tables) -> Result<(), LocalRefusal> {
    let (removed, added) = (change.removed(before), change.added(before));
    let is_gone = |record: &LocalRecord| before.get::<LocalRecord>(&record.key()).is_none();
    let restored = removed.all::<LocalRecord>().filter(|row| is_gone(row)).map(|row| &row.value.name);
    for name in restored.collect::<BTreeSet<&Name>>() {
        let [written, result] = [&added, after].map(|tables| tables.with_prefix::<LocalRecord>(&format!("{name} ")));
        if written.iter().any(|row| is_gone(row)) || check(name, result.iter().map(|row| row.value.clone())).is_err() {
            return Err(LocalRefusal::ChangedSince(name.clone()));
        }
    }
    Ok(())
}

fn apply(draft: &mut NameDraft, before: &NameDraft, change: &Change) -> Result<(), LocalRefusal> {
    let prefix = change.rtype().map(|rtype| format!("{rtype} ")).unwrap_or_default();
    let data = |key: &RecordKey| LocalRecord::new(key, 0).data;
    let ttl_in = |draft: &NameDraft| {
        draft.range(prefix.clone()..).next().filter(|(data, _)| data.starts_with(&prefix)).map(|(_, ttl)| *ttl)
    };
    let (key, ttl) = match change {
        Change::Add(record) => (record.key(), record.ttl),
        Change::AddDefault(key) => (key.clone(), ttl_in(draft).or(ttl_in(before)).unwrap_or(DEFAULT_TTL)),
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
    if ttl_in(draft) != Some(ttl) {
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
