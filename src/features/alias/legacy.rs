//! Writes aliases in their legacy form, as A and AAAA records with a note in the catalog, and converts them into observations.
//!
//! A note is written before its records and removed after them, so no node ever takes them for written records.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::cluster::{Cluster, CommandFailed};
use crate::node::{Command, Configure, Edit};
use crate::observation::AliasObservation;
use crate::replica::{AliasNote, EditOrigin, EditSource, EntryEdit, NoteKind, catalog_notes, following_zones};
use crate::zone::{Alias, Change, Name, Record, RecordKey, RecordType, ZoneSet, address_record};

/// How many addresses a note lists, former ones included.
const REMEMBERED: usize = 600;

/// The legacy form of one alias.
pub(super) struct LegacyAlias<'a> {
    origin: &'a Name,
    alias: &'a Alias,
    /// Its notes with their texts. There are several after a network partition.
    notes: Vec<(String, AliasNote)>,
    /// The addresses in the name's records that the notes list.
    own: BTreeSet<IpAddr>,
    /// The other addresses in its records.
    written: BTreeSet<IpAddr>,
    /// The record types of `own` that have another TTL than the alias gives them.
    outdated_ttls: Vec<RecordType>,
}

impl<'a> LegacyAlias<'a> {
    /// `records` has the addresses in the name's A and AAAA records.
    pub(super) fn read(
        zones: &ZoneSet,
        origin: &'a Name,
        alias: &'a Alias,
        records: &BTreeSet<IpAddr>,
    ) -> LegacyAlias<'a> {
        let notes = notes_about(zones, origin, &alias.owner);
        let is_noted = |address: &IpAddr| notes.iter().any(|(_, note)| note.addresses.contains(address));
        let (own, written): (BTreeSet<_>, _) = records.iter().copied().partition(is_noted);
        let entry = zones.get(origin).and_then(|zone| zone.get(alias.owner.as_wire()));
        let types: BTreeSet<RecordType> =
            own.iter().map(|address| address_record(&alias.owner, *address).rtype).collect();
        let is_outdated =
            |rtype: &RecordType| entry.and_then(|it| it.get(*rtype)).is_some_and(|it| it.ttl != alias.address_ttl());
        LegacyAlias {
            origin,
            alias,
            notes,
            own,
            written,
            outdated_ttls: types.into_iter().filter(is_outdated).collect(),
        }
    }

    /// Whether the alias has no legacy form.
    pub(super) fn is_absent(&self) -> bool {
        self.notes.is_empty()
    }

    /// Whether its records have the right TTL, and are not beside written ones of the same family.
    pub(super) fn is_tidy(&self) -> bool {
        self.outdated_ttls.is_empty() && !self.own.iter().any(|address| self.is_overridden(address))
    }

    /// The observations that it amounts to.
    pub(super) fn observations(&self) -> Vec<AliasObservation> {
        let observation = |(_, note): &(String, AliasNote)| AliasObservation {
            target: note.target.clone(),
            state: note.state,
            addresses: self.own.clone(),
        };
        self.notes.iter().map(observation).collect()
    }

    fn is_overridden(&self, address: &IpAddr) -> bool {
        self.written.iter().any(|written| written.is_ipv4() == address.is_ipv4())
    }

    /// Writes an observation in the legacy form, with a further change. Returns the addresses in the name's records.
    pub(super) async fn write(
        &self,
        cluster: &Cluster,
        wanted: &AliasObservation,
        further: Change,
    ) -> Result<BTreeSet<IpAddr>, CommandFailed> {
        let Alias { owner, target, .. } = self.alias;
        let served: BTreeSet<IpAddr> = wanted.addresses.iter().filter(|it| !self.is_overridden(it)).copied().collect();
        let former: BTreeSet<&IpAddr> = self.notes.iter().flat_map(|(_, note)| &note.addresses).collect();
        let is_noted = |note: &AliasNote| {
            (&note.target, note.state) == (target, wanted.state) && served.iter().all(|it| former.contains(it))
        };
        if !matches!(&self.notes[..], [(_, note)] if is_noted(note)) {
            let others = self.own.iter().chain(former.iter().copied().filter(|it| !self.own.contains(it)));
            let addresses =
                served.iter().chain(others.filter(|it| !served.contains(it))).copied().take(REMEMBERED).collect();
            let note = AliasNote {
                zone: self.origin.clone(),
                owner: owner.clone(),
                target: target.clone(),
                state: wanted.state,
                addresses,
            };
            replace_notes(cluster, &self.notes, Some(note)).await?;
        }
        let ttl = self.alias.address_ttl();
        let added = served.difference(&self.own).map(|address| {
            let RecordKey { owner, rtype, rdata } = address_record(owner, *address);
            Change::Add(Record { owner, rtype, ttl, rdata })
        });
        let stays = |rtype: &&RecordType| served.iter().any(|address| address_record(owner, *address).rtype == **rtype);
        let retimed = self.outdated_ttls.iter().filter(stays).map(|rtype| Change::Ttl {
            owner: owner.clone(),
            rtype: *rtype,
            ttl,
        });
        let changes = removals(owner, self.own.difference(&served)).chain(added).chain(retimed).chain([further]);
        edit(cluster, self.origin, target, changes.collect()).await?;
        Ok(&self.written | &served)
    }

    /// Replaces the records by an observation in one edit. Returns the addresses in the name's records.
    pub(super) async fn replace_by(
        &self,
        cluster: &Cluster,
        observation: Change,
    ) -> Result<BTreeSet<IpAddr>, CommandFailed> {
        let changes = removals(&self.alias.owner, self.own.iter()).chain([observation]).collect();
        edit(cluster, self.origin, &self.alias.target, changes).await?;
        replace_notes(cluster, &self.notes, None).await?;
        Ok(self.written.clone())
    }
}

/// The notes about names that have no alias any more.
pub(super) fn without_alias(zones: &ZoneSet) -> Vec<AliasNote> {
    let notes = catalog_notes(zones, NoteKind::Alias).into_iter().filter_map(|text| text.parse::<AliasNote>().ok());
    notes.filter(|note| !has_alias(zones, &note.zone, &note.owner)).collect()
}

/// Removes the records of a deleted alias, and then its notes.
pub(super) async fn clean_up(
    cluster: &Cluster,
    zones: &ZoneSet,
    origin: &Name,
    owner: &Name,
) -> Result<(), CommandFailed> {
    let notes = notes_about(zones, origin, owner);
    if notes.is_empty() || has_alias(zones, origin, owner) {
        return Ok(());
    }
    // A new CNAME can shadow the records, so the served zone need not have them.
    let noted: BTreeSet<&IpAddr> = notes.iter().flat_map(|(_, note)| &note.addresses).collect();
    let changes: Vec<Change> = removals(owner, noted.into_iter()).collect();
    let is_editable =
        zones.get(origin).is_some_and(|zone| !zone.is_signed()) && !following_zones(zones).contains(origin);
    if is_editable && !changes.is_empty() {
        edit(cluster, origin, owner, changes).await?;
    }
    replace_notes(cluster, &notes, None).await
}

fn has_alias(zones: &ZoneSet, origin: &Name, owner: &Name) -> bool {
    zones.get(origin).and_then(|zone| zone.get(owner.as_wire())?.alias()).is_some()
}

fn notes_about(zones: &ZoneSet, origin: &Name, owner: &Name) -> Vec<(String, AliasNote)> {
    let start = format!("{origin} {owner} ");
    let texts = catalog_notes(zones, NoteKind::Alias).into_iter().filter(|text| text.starts_with(&start));
    texts.filter_map(|text| text.parse().ok().map(|note| (text, note))).collect()
}

fn removals<'a>(owner: &Name, addresses: impl Iterator<Item = &'a IpAddr>) -> impl Iterator<Item = Change> {
    addresses.map(|address| Change::Remove(address_record(owner, *address)))
}

async fn replace_notes(
    cluster: &Cluster,
    old: &[(String, AliasNote)],
    new: Option<AliasNote>,
) -> Result<(), CommandFailed> {
    let (remove, add) =
        (old.iter().map(|(text, _)| text.clone()).collect(), Vec::from_iter(new.map(|note| note.to_string())));
    let (edit, source) = (EntryEdit { kind: NoteKind::Alias, remove, add }, EditSource::new(EditOrigin::System));
    cluster.execute(Command::Configure(Configure { edit, source })).await.map(drop)
}

async fn edit(cluster: &Cluster, zone: &Name, target: &Name, changes: Vec<Change>) -> Result<(), CommandFailed> {
    let edit = Edit { zone: zone.clone(), changes, serial: None, source: EditSource::legacy_alias(target) };
    cluster.execute(Command::Edit(edit)).await.map(drop)
}
