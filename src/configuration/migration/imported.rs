//! Local names as earlier releases store them: records of the policy zone `imported`.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Change, Name, NameEntry, Rdata, Record, RecordKey, RecordType, Zone, address_in};

use crate::local::{
    DomainMode, LocalDomain, LocalDraft, LocalEdit, LocalMatch, LocalRecord, LocalSource, MAX_ADDED_RECORDS,
    is_exception,
};
use crate::policy::{IMPORTED_ZONE, imported_zone, special_label};
use crate::settings::{SettingLog, strings};
use crate::tables::{Row, Tables};

/// Whether the records of one name in a policy zone are a local name, and not a way to block or to allow it.
pub(super) fn is_local_entry(entry: &NameEntry<'_>) -> bool {
    let (mut has_null, mut has_other) = (false, false);
    for (rtype, rdata) in entry.rrsets().flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset.rtype, rdata))) {
        match address_in(rtype, rdata) {
            _ if rtype == RecordType::CNAME => return !is_action(rdata),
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
pub fn is_imported(zone: &Name, tables: &Tables) -> bool {
    let policies = || SettingLog::new(tables).value("resolver.policies");
    *zone == imported_zone() && strings(policies().as_deref()).any(|it| it.parse::<Name>().is_ok_and(|it| it == *zone))
}

/// The name that an owner in `imported` stands for. `None` for the apex, the rule for all names, and special labels.
pub(super) fn local_name(owner: &Name) -> Option<Name> {
    let name: Name = owner.to_string().strip_suffix(IMPORTED_ZONE)?.parse().ok()?;
    let is_general = name.is_root() || name.is_wildcard() && name.label_count() == 1;
    (!is_general && special_label(owner.as_wire(), &imported_zone()).is_none()).then_some(name)
}

/// The rows of a local name.
pub(super) fn stored_rows<'t>(name: &Name, tables: &'t Tables) -> Vec<Row<'t, LocalRecord>> {
    tables.with_prefix(&format!("{name} "))
}

/// The records that the rows have for a local name.
pub(super) fn rows_of(name: &Name, tables: &Tables) -> Vec<Record> {
    stored_rows(name, tables).iter().filter_map(|row| row.record()).collect()
}

/// Whether a conversion has written a row, and not a user.
pub(super) fn is_converted(row: &Row<'_, LocalRecord>) -> bool {
    row.author.is_none_or(|author| author.who.is_empty())
}

/// The records of `imported` for a name in wire form, if they match it better than the local names that were `found`.
/// `policy_entry` returns the name's rule in a policy zone that is in use.
pub fn closer_imported_name<'z>(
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
    policy_entry(ORIGIN).filter(is_local_entry).filter(|entry| !is_exception(*entry, name)).filter(is_closer)
}

/// The removal of local names from the zone `imported`, and the edit that adds them to the rows. The rows keep the RRsets that
/// users have written. `only` limits it to these names.
///
/// Rows need far more memory than records. So more than [`MAX_ADDED_RECORDS`] stay in the zone until a command changes them.
pub fn imported_names(zone: &Zone, tables: &Tables, only: Option<&BTreeSet<&Name>>) -> (Vec<Change>, LocalEdit) {
    if !is_imported(zone.origin(), tables) {
        return Default::default();
    }
    let entries: Vec<_> = match only {
        Some(names) => names.iter().filter_map(|name| entry_of(zone, name)).filter(is_local_entry).collect(),
        None => zone.iter().filter(is_local_entry).take(MAX_ADDED_RECORDS + 1).collect(),
    };
    if entries.len() > MAX_ADDED_RECORDS {
        return Default::default();
    }
    let (mut removals, mut all, mut wildcards) = (Vec::new(), LocalEdit::default(), BTreeMap::new());
    for entry in entries {
        let Some(name) = local_name(&entry.name()).filter(|name| !is_exception(entry, name.as_wire())) else {
            continue;
        };
        let stored = stored_rows(&name, tables);
        let is_replaced = |rtype| {
            let mut types = stored.iter().filter_map(|row| Some((row.record()?.rtype, is_converted(row))));
            types.any(|(of_row, is_converted)| {
                of_row == rtype && !is_converted || [of_row, rtype].contains(&RecordType::CNAME)
            })
        };
        let added = records_as(&name, entry).filter(|record| !is_replaced(record.rtype)).map(Change::Add);
        let mut edit = LocalEdit { records: added.collect(), ..LocalEdit::default() };
        if is_valid(&edit, tables) {
            removals.push(Change::RemoveOwner { owner: entry.name() });
            all.records.append(&mut edit.records);
            wildcards.extend(name.parent().filter(|_| name.is_wildcard() && stored.is_empty()).map(|it| (it, entry)));
        }
    }
    if !wildcards.is_empty() {
        exempt_rules(zone, tables, &wildcards, &mut all);
    }
    if all.records.len() + all.domains.len() > MAX_ADDED_RECORDS { Default::default() } else { (removals, all) }
}

/// Exempts the names that have rules in the zone from the converted `wildcards`, which are listed by their domains. In the zone,
/// the closest record decides, but local names come before all rules.
fn exempt_rules(zone: &Zone, tables: &Tables, wildcards: &BTreeMap<Name, NameEntry<'_>>, edit: &mut LocalEdit) {
    let wildcard_above = |name: &Name| name.parent()?.ancestors().find_map(|domain| wildcards.get(&domain));
    let is_free = |name: &Name| rows_of(name, tables).is_empty();
    for entry in zone.iter().filter(|entry| entry.rrsets().len() > 0) {
        let is_rule = |name: &Name| !is_local_entry(&entry) || is_exception(entry, name.as_wire());
        let Some(name) = local_name(&entry.name()).filter(is_rule) else { continue };
        let domain = name.parent().filter(|_| name.is_wildcard());
        let Some(wildcard) = wildcard_above(domain.as_ref().unwrap_or(&name)).filter(|_| is_free(&name)) else {
            continue;
        };
        let mut exemption = LocalEdit::default();
        if let Some(domain) = domain {
            let rule_at = |name: Name| tables.get::<LocalDomain>(&name.to_string()).map(|rule| rule.mode);
            let mode = domain.ancestors().find_map(rule_at).unwrap_or(DomainMode::Forward);
            // A domain rule also covers the domain itself, which the wildcard rule does not.
            if is_free(&domain) && entry_of(zone, &domain).is_none() {
                exemption.records.extend(records_as(&domain, *wildcard).map(Change::Add));
            }
            exemption.domains.push(LocalDomain { name: domain, mode });
        } else {
            let rdata = Rdata::new(name.as_wire());
            exemption.records.push(Change::AddDefault(RecordKey { owner: name, rtype: RecordType::CNAME, rdata }));
        }
        if is_valid(&exemption, tables) {
            edit.records.append(&mut exemption.records);
            edit.domains.append(&mut exemption.domains);
        }
    }
}

fn is_valid(edit: &LocalEdit, tables: &Tables) -> bool {
    let mut draft = LocalDraft::default();
    draft.apply(edit, tables).is_ok() && draft.finish(tables).is_ok()
}

/// The records that the zone has for a local name.
pub(super) fn entry_of<'z>(zone: &'z Zone, name: &Name) -> Option<NameEntry<'z>> {
    let owner = [name.as_wire().strip_suffix(b"\0")?, zone.origin().as_wire()].concat();
    zone.get(&owner).filter(|entry| entry.rrsets().len() > 0)
}

fn records_as(name: &Name, entry: NameEntry<'_>) -> impl Iterator<Item = Record> {
    entry.rrsets().flat_map(move |rrset| {
        rrset.rdatas().map(move |rdata| Record {
            owner: name.clone(),
            rtype: rrset.rtype,
            ttl: rrset.ttl,
            rdata: Rdata::new(rdata),
        })
    })
}
