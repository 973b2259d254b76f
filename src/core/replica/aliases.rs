//! The addresses that names have by their ALIAS records. One member keeps them in the zone as ordinary A and AAAA records, so that
//! every server answers with them. Before that it notes in the catalog which ones they are: edits by people and programs pass over
//! them, so no deployment removes them or brings former ones back.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::sync::Arc;

use super::catalog::{NoteKind, catalog_notes_of};
use super::spared_addresses::{FOLLOWING, SparedAddresses, address_in};
use super::{EditOrigin, EditSource, Replica};
use crate::zone::{Name, NameEntry, RecordType, RrsetBuf, Zone, ZoneSet};

/// What is known about the target of an alias. Times are in seconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum AliasTarget {
    /// It has answered.
    Answers,
    /// Nobody has answered about it since then.
    Silent(u64),
    /// It has not existed since then.
    Missing(u64),
    /// The alias leads back to itself.
    Circular,
}

/// The addresses of one alias: `ZONE OWNER TARGET STATE ADDRESS…`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AliasNote {
    /// The zone.
    pub zone: Name,
    /// The name with the alias.
    pub owner: Name,
    /// The target that was looked up last. Somebody may have changed the alias since.
    pub target: Name,
    /// The state of this target.
    pub state: AliasTarget,
    /// The addresses that are or were the alias's, the latest first.
    pub addresses: Vec<IpAddr>,
}

impl fmt::Display for AliasTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AliasTarget::Answers => f.write_str("answers"),
            AliasTarget::Silent(since_s) => write!(f, "silent={since_s}"),
            AliasTarget::Missing(since_s) => write!(f, "missing={since_s}"),
            AliasTarget::Circular => f.write_str("circular"),
        }
    }
}

impl fmt::Display for AliasNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {} {}", self.zone, self.owner, self.target, self.state)?;
        self.addresses.iter().try_for_each(|address| write!(f, " {address}"))
    }
}

impl FromStr for AliasNote {
    type Err = ();

    fn from_str(text: &str) -> Result<AliasNote, ()> {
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
        Ok(AliasNote { zone, owner, target, state, addresses: words.filter_map(|word| word.parse().ok()).collect() })
    }
}

/// The notes about the aliases of a zone. If separated members have written several about one, they are joined.
pub fn alias_notes(zones: &ZoneSet, zone: &Name) -> BTreeMap<Name, AliasNote> {
    let mut notes = BTreeMap::<Name, AliasNote>::new();
    for note in catalog_notes_of(zones, NoteKind::Alias, zone).iter().filter_map(|text| text.parse::<AliasNote>().ok())
    {
        match notes.get_mut(&note.owner) {
            Some(known) => {
                known.state = known.state.min(note.state);
                let more = note.addresses.into_iter().filter(|address| !known.addresses.contains(address));
                let more: Vec<IpAddr> = more.collect();
                known.addresses.extend(more);
            }
            None => drop(notes.insert(note.owner.clone(), note)),
        }
    }
    notes
}

/// The source of an edit that follows the target of an alias.
pub fn following_edit(target: &Name) -> EditSource {
    EditSource { note: format!("{FOLLOWING}{target}"), ..EditSource::new(EditOrigin::System) }
}

/// All addresses of a name: those that people wrote, and those of an alias.
pub fn addresses_at(node: NameEntry<'_>) -> BTreeSet<IpAddr> {
    let all = node.rrsets().flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset.rtype, rdata)));
    all.filter_map(|(rtype, rdata)| address_in(rtype, rdata)).collect()
}

/// A zone as people write it: without the addresses that its aliases have.
pub fn without_alias_addresses(zones: &ZoneSet, zone: &Arc<Zone>) -> Arc<Zone> {
    if !zone.has_aliases() {
        return Arc::clone(zone);
    }
    let mut written = None::<Zone>;
    for (owner, note) in alias_notes(zones, zone.origin()) {
        let Some(block) = zone.block(owner.as_wire()) else { continue };
        let is_own = |rtype, rdata: &[u8]| address_in(rtype, rdata).is_some_and(|it| note.addresses.contains(&it));
        if !block.rrsets().any(|rrset| rrset.rdatas().any(|rdata| is_own(rrset.rtype, rdata))) {
            continue;
        }
        let mut left = Vec::new();
        for rrset in block.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
            let mut kept = RrsetBuf::new(rrset.rtype, rrset.ttl, []);
            rrset.rdatas().filter(|rdata| !is_own(rrset.rtype, rdata)).for_each(|rdata| kept.push(rdata));
            left.extend((kept.as_rrset().count() > 0).then_some(kept));
        }
        written.get_or_insert_with(|| Zone::clone(zone)).set_with(&owner, &left, block.extra());
    }
    written.map_or_else(|| Arc::clone(zone), Arc::new)
}

impl Replica {
    /// The addresses of the aliases in a zone.
    pub(super) fn spared_addresses(&self, zone: &Zone) -> SparedAddresses {
        if !zone.has_aliases() {
            return SparedAddresses::default();
        }
        let notes = alias_notes(self.served(), zone.origin()).into_iter();
        let is_alias = |owner: &Name| zone.get(owner.as_wire()).is_some_and(|node| node.alias().is_some());
        let of = |note: AliasNote| note.addresses.into_iter().collect();
        SparedAddresses(notes.filter(|(owner, _)| is_alias(owner)).map(|(owner, note)| (owner, of(note))).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_golden_notes_of_aliases() {
        let mut golden = crate::codec::golden::Golden::lasting("aliases");
        let name = |text: &str| text.parse::<Name>().expect("a name");
        for state in [AliasTarget::Answers, AliasTarget::Silent(7), AliasTarget::Missing(8), AliasTarget::Circular] {
            let addresses = vec![IpAddr::from([192, 0, 2, 1]), "2001:db8::1".parse().expect("an address")];
            let (zone, owner, target) =
                (name("shop.example."), name("www.shop.example."), name("www.provider.example."));
            let note = AliasNote { zone, owner, target, state, addresses };
            golden.text(&format!("AliasNote, {state}"), &note.to_string());
            assert_eq!(note.to_string().parse(), Ok(note));
        }
        golden.check();
        assert!("shop.example.".parse::<AliasNote>().is_err());
    }
}
