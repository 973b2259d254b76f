//! Local names as earlier releases store them: records of the policy zone `imported`.

use std::net::IpAddr;

use crate::blocking::{IMPORTED_ZONE, imported_zone, special_label};
use crate::local::{LocalDraft, LocalEdit, LocalMatch, LocalRecord, LocalSource, is_exception};
use crate::settings::{SettingLog, strings};
use crate::tables::Tables;
use crate::zone::{Change, Name, NameEntry, Rdata, Record, RecordType, Zone};

/// The most records that are converted. Rows need far more memory than records, so a larger zone is read as it is.
const MAX_CONVERTED: usize = 40_000;

/// Whether the records of one name in a policy zone are a local name, and not a way to block or to allow it.
pub(super) fn is_local_data<'r>(records: impl Iterator<Item = (RecordType, &'r [u8])>) -> bool {
    let (mut has_null, mut has_other) = (false, false);
    for (rtype, rdata) in records {
        let address = match rtype {
            RecordType::A => <[u8; 4]>::try_from(rdata).ok().map(IpAddr::from),
            RecordType::AAAA => <[u8; 16]>::try_from(rdata).ok().map(IpAddr::from),
            RecordType::CNAME => return !is_action(rdata),
            _ => None,
        };
        match address {
            Some(address) if address.is_unspecified() || address.is_loopback() => has_null = true,
            Some(_) => return true,
            None => has_other = true,
        }
    }
    has_other && !has_null
}

/// Whether the target of a CNAME record is an action of RPZ, or a walled garden.
fn is_action(target: &[u8]) -> bool {
    let actions: [&[u8]; 4] = [b"\0", b"\x08rpz-drop\0", b"\x0crpz-tcp-only\0", b"\x0crpz-passthru\0"];
    target.starts_with(b"\x01*") || actions.iter().any(|action| action.eq_ignore_ascii_case(target))
}

/// Whether a zone is `imported`, and the cluster uses it as a policy zone.
pub(super) fn is_imported(zone: &Name, tables: &Tables) -> bool {
    let policies = || SettingLog::new(tables).value("resolver.policies");
    *zone == imported_zone() && strings(policies().as_deref()).any(|it| it.parse::<Name>().is_ok_and(|it| it == *zone))
}

/// The name that an owner in `imported` stands for. `None` for the apex, the rule for all names, and special labels.
pub(super) fn local_name(owner: &Name) -> Option<Name> {
    let name: Name = owner.to_string().strip_suffix(IMPORTED_ZONE)?.parse().ok()?;
    let is_general = name.is_root() || name.is_wildcard() && name.label_count() == 1;
    (!is_general && special_label(owner.as_wire(), &imported_zone()).is_none()).then_some(name)
}

/// The records that the rows have for a local name.
pub(super) fn rows_of(name: &Name, tables: &Tables) -> Vec<Record> {
    tables.with_prefix::<LocalRecord>(&format!("{name} ")).iter().filter_map(|row| row.record()).collect()
}

/// The records of `imported` for a name in wire form, if they match it better than the local names that were `found`.
/// `policy_entry` returns the name's rule in a policy zone that is in use.
pub(crate) fn closer_imported_name<'z>(
    policy_entry: impl FnOnce(&[u8]) -> Option<NameEntry<'z>>,
    name: &[u8],
    rtype: RecordType,
    found: &LocalMatch<'_>,
) -> Option<NameEntry<'z>> {
    const ORIGIN: &[u8] = b"\x08imported\0";
    // Of two wildcards, the longer one is closer.
    let closeness = |entry: NameEntry<'_>, suffix: usize| match entry.name().is_wildcard() {
        true => entry.owner().len() - suffix,
        false => usize::MAX,
    };
    let is_closer = |old: &NameEntry<'_>| {
        found.records.is_none_or(|(source, new)| {
            let is_replaced = source == LocalSource::Written
                && (old.get(rtype).is_none() || [rtype, RecordType::CNAME].iter().any(|it| new.get(*it).is_some()));
            let (old, new) = (closeness(*old, ORIGIN.len()), closeness(new, 1));
            old > new || old == new && !is_replaced
        })
    };
    policy_entry(ORIGIN)
        .filter(|entry| is_local_data(entry.rrsets().flat_map(|it| it.rdatas().map(move |rdata| (it.rtype, rdata)))))
        .filter(|entry| !is_exception(*entry, name))
        .filter(is_closer)
}

/// The removal of the local names from a zone, and the edit that adds them to the rows. The rows keep the RRsets that they have.
pub(crate) fn imported_names(zone: &Zone, tables: &Tables) -> (Vec<Change>, LocalEdit) {
    let (mut removals, mut all) = (Vec::new(), LocalEdit::default());
    for entry in is_imported(zone.origin(), tables).then(|| zone.iter()).into_iter().flatten() {
        let records = || entry.rrsets().flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset, rdata)));
        let is_local = is_local_data(records().map(|(rrset, rdata)| (rrset.rtype, rdata)));
        let Some(name) = is_local.then(|| local_name(&entry.name())).flatten() else { continue };
        let stored = rows_of(&name, tables);
        let is_replaced =
            |rtype| stored.iter().any(|it| it.rtype == rtype || [it.rtype, rtype].contains(&RecordType::CNAME));
        let added = records().filter(|(rrset, _)| !is_replaced(rrset.rtype)).map(|(rrset, rdata)| {
            Change::Add(Record { owner: name.clone(), rtype: rrset.rtype, ttl: rrset.ttl, rdata: Rdata::new(rdata) })
        });
        let mut edit = LocalEdit { records: added.collect(), ..LocalEdit::default() };
        if !is_exception(entry, name.as_wire()) && LocalDraft::default().apply(&edit, tables).is_ok() {
            removals.push(Change::RemoveOwner { owner: entry.name() });
            all.records.append(&mut edit.records);
        }
    }
    if all.records.len() > MAX_CONVERTED { Default::default() } else { (removals, all) }
}
