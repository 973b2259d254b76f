//! Aliases as releases before 0.2.0 can have stored them: A and AAAA records in the zone, listed by a fact in the metazone.
//!
//! A node converts them into observations when it starts. They are not written records, so they are removed from each version that
//! users see, also from those in the history.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::str::FromStr;
use std::sync::Arc;

use grapevine_dns::observation::{AliasObservation, AliasTarget, Observation, replace_observations};
use grapevine_dns::zone::{
    Change, Name, Record, RecordKey, RecordType, RrsetBuf, Zone, ZoneSet, address_in, address_record,
};

use crate::{
    Cause, ChangeKind, HistoryEntry, HistoryPage, SharedFactKind, following_zones, shared_facts, shared_facts_of,
};

/// The addresses of one alias: `ZONE OWNER TARGET STATE ADDRESS…`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AliasFact {
    /// The zone.
    pub zone: Name,
    /// The name with the alias.
    pub owner: Name,
    /// The target that was looked up last. A user may have changed the alias since.
    pub target: Name,
    /// The state of this target.
    pub state: AliasTarget,
    /// The addresses that are or were the alias's, the latest first.
    pub addresses: Vec<IpAddr>,
}

impl FromStr for AliasFact {
    type Err = ();

    fn from_str(text: &str) -> Result<AliasFact, ()> {
        let mut words = text.split(' ');
        let mut next = || words.next().ok_or(());
        let mut name = || next()?.parse::<Name>().map_err(drop);
        let (zone, owner, target) = (name()?, name()?, name()?);
        let state = next()?;
        let state = match state.split_once('=') {
            Some(("silent", since_s)) => AliasTarget::Silent(since_s.parse().map_err(drop)?),
            Some(("missing", since_s)) => AliasTarget::Missing(since_s.parse().map_err(drop)?),
            _ if state == "circular" => AliasTarget::Circular,
            _ => AliasTarget::Answers,
        };
        Ok(AliasFact { zone, owner, target, state, addresses: words.filter_map(|word| word.parse().ok()).collect() })
    }
}

/// For each zone with wanted facts: the changes that replace their records by observations, and the texts of the facts.
pub fn alias_conversions(
    zones: &ZoneSet,
    is_wanted: impl Fn(&AliasFact) -> bool,
) -> BTreeMap<Name, (Vec<Change>, Vec<String>)> {
    let (mut conversions, mut following) = (BTreeMap::<Name, (Vec<Change>, Vec<String>)>::new(), None);
    for text in shared_facts(zones, SharedFactKind::Alias) {
        let Some(AliasFact { zone, owner, target, state, addresses }) = text.parse().ok().filter(&is_wanted) else {
            continue;
        };
        let is_secondary = following.get_or_insert_with(|| following_zones(zones)).contains(&zone);
        let editable = zones.get(&zone).filter(|zone| !zone.is_signed() && !is_secondary);
        let (changes, facts) = conversions.entry(zone).or_default();
        facts.push(text);
        let Some(zone) = editable else { continue };
        // A new CNAME can shadow the records, so the served zone need not have them.
        changes.extend(addresses.iter().map(|address| Change::Remove(address_record(&owner, *address))));
        let has_alias = zone.get(owner.as_wire()).is_some_and(|entry| entry.alias().is_some());
        if has_alias && zone.alias_observations(&owner).is_empty() {
            let addresses = addresses.into_iter().filter(|it| zone.has(&address_record(&owner, *it))).collect();
            let observation = Observation::Alias(AliasObservation { target, state, addresses });
            changes.push(replace_observations(&owner, [], [observation]));
        }
    }
    conversions
}

/// A zone without the address records that the facts list.
pub fn without_alias_addresses(zones: &ZoneSet, zone: &Arc<Zone>) -> Arc<Zone> {
    let texts = if zone.has_aliases() {
        shared_facts_of(zones, SharedFactKind::Alias, |it| it == zone.origin())
    } else {
        Vec::new()
    };
    let facts: Vec<AliasFact> = texts.iter().filter_map(|text| text.parse().ok()).collect();
    let noted = facts.iter().flat_map(|fact| fact.addresses.iter().map(|it| address_record(&fact.owner, *it)));
    let records: BTreeSet<RecordKey> = noted.filter(|record| zone.has(record)).collect();
    if records.is_empty() {
        return Arc::clone(zone);
    }
    let mut written = Zone::clone(zone);
    remove_records(&mut written, &records);
    Arc::new(written)
}

/// The same for all zones.
pub fn written_zones(zones: &Arc<ZoneSet>) -> Arc<ZoneSet> {
    let mut all = Arc::clone(zones);
    for zone in zones.iter().filter(|zone| zone.has_aliases()) {
        let written = without_alias_addresses(zones, zone);
        if !Arc::ptr_eq(zone, &written) {
            Arc::make_mut(&mut all).insert(written);
        }
    }
    all
}

/// Removes the address records of aliases from an older version of a zone. Their facts may be gone, so the history decides:
/// by the edit that added a record, or if that is unknown, by a later one that removed it. `history` returns the entries
/// before the one with a number, the newest first.
/// `cleaned_up` has such records that later edits removed: they outlast their ALIAS record for a moment.
pub fn remove_former_alias_addresses(
    zone: &mut Zone,
    cleaned_up: &[RecordKey],
    mut history: impl FnMut(Option<u64>) -> Option<HistoryPage>,
) {
    let beside_alias = zone.aliases().filter_map(|alias| Some((zone.get(alias.owner.as_wire())?.addresses(), alias)));
    let records =
        beside_alias.flat_map(|(addresses, it)| addresses.into_iter().map(move |a| address_record(&it.owner, a)));
    let records = records.chain(cleaned_up.iter().filter(|record| zone.has(record)).cloned());
    let (mut open, mut legacy) = (records.collect::<BTreeSet<RecordKey>>(), BTreeSet::new());
    let mut older_than = None;
    while !open.is_empty()
        && let Some(page) = history(older_than)
    {
        page.entries.iter().for_each(|(_, entry)| classify(entry, zone.serial(), &mut open, &mut legacy));
        older_than = page.entries.last().map(|(number, _)| *number);
        if !page.more || older_than.is_none() {
            break;
        }
    }
    remove_records(zone, &legacy);
}

/// Applies the next older entry to the `open` records of the version with this serial.
fn classify(entry: &HistoryEntry, serial: u64, open: &mut BTreeSet<RecordKey>, legacy: &mut BTreeSet<RecordKey>) {
    let is_later = entry.before.is_some_and(|before| before >= serial) || entry.after > Some(serial);
    let (Cause::Edit(made), Some(delta)) = (&entry.cause, &entry.delta) else {
        if !is_later && matches!(entry.cause, Cause::Created(_) | Cause::Switched(_)) {
            open.clear();
        }
        return;
    };
    let classified: Vec<RecordKey> = match is_later {
        true => delta.removed.iter().map(Record::key).filter(|record| open.contains(record)).collect(),
        false => delta.new_records().filter(|record| open.remove(record)).collect(),
    };
    if matches!(made.source.kind, ChangeKind::LegacyAlias | ChangeKind::AdoptedAliases) {
        legacy.extend(classified);
    } else {
        classified.iter().for_each(|record| _ = legacy.remove(record));
    }
}

fn remove_records(zone: &mut Zone, records: &BTreeSet<RecordKey>) {
    for owner in records.iter().map(|record| &record.owner).collect::<BTreeSet<_>>() {
        let Some(block) = zone.block(owner.as_wire()).cloned() else { continue };
        let is_removed = |rtype, rdata: &[u8]| {
            address_in(rtype, rdata).is_some_and(|address| records.contains(&address_record(owner, address)))
        };
        let mut left = Vec::new();
        for rrset in block.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
            let mut kept = RrsetBuf::new(rrset.rtype, rrset.ttl, []);
            rrset.rdatas().filter(|rdata| !is_removed(rrset.rtype, rdata)).for_each(|rdata| kept.push(rdata));
            left.push(kept);
        }
        zone.set_with(owner, &left, block.extra());
    }
}

impl HistoryPage {
    /// The address records of legacy aliases that its entries have removed.
    pub fn removed_alias_addresses(&self) -> impl Iterator<Item = RecordKey> {
        let legacy = self.entries.iter().filter(|(_, entry)| entry.is_derived() && !entry.is_observation());
        legacy.flat_map(|(_, entry)| &entry.delta).flat_map(|delta| &delta.removed).map(Record::key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_golden_facts_of_aliases() {
        let mut golden = grapevine_dns::codec::golden::Golden::lasting("aliases");
        let name = |text: &str| text.parse::<Name>().expect("a name");
        let states = [AliasTarget::Answers, AliasTarget::Silent(7), AliasTarget::Missing(8), AliasTarget::Circular];
        for (state, word) in states.into_iter().zip(["answers", "silent=7", "missing=8", "circular"]) {
            let addresses = vec![IpAddr::from([192, 0, 2, 1]), "2001:db8::1".parse().expect("an address")];
            let (zone, owner, target) =
                (name("shop.example."), name("www.shop.example."), name("www.provider.example."));
            let fact = AliasFact { zone, owner, target, state, addresses };
            let text = format!("shop.example. www.shop.example. www.provider.example. {word} 192.0.2.1 2001:db8::1");
            golden.text(&format!("AliasFact, {word}"), &text);
            assert_eq!(text.parse(), Ok(fact));
        }
        golden.check();
        assert!("shop.example.".parse::<AliasFact>().is_err());
    }
}
