//! The expectations for every acknowledged edit and for every snapshot that a node publishes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, RecordType, Zone, ZoneSet, metazone_name};
use grapevine_node::node::{Applied, Ticket};
use grapevine_replication::{
    Dot, HistoryPage, HistoryQuery, IncarnationId, Replica, Summary, VersionHash, VersionVector, Write, ZoneReplica,
};

use crate::agreement::Agreement;
use crate::ledger::{Ledger, Verdict, live_records};
use crate::people::Saves;
use crate::secondary::Secondary;
use crate::versions::Versions;

/// One in this many snapshots is compared with the ledger record by record.
const CHECK_ONE_IN: u64 = 8;

#[derive(Default)]
pub struct Oracle {
    pub ledger: Ledger,
    /// The changes that clients have requested, without a result yet.
    requested: BTreeMap<Ticket, Vec<Change>>,
    /// Edits without a result yet.
    edits: BTreeSet<Ticket>,
    /// The highest serial that each machine has served for each zone, including earlier runs.
    serials: BTreeMap<(usize, Name), (u64, Option<IncarnationId>)>,
    /// The highest serial that a client was told, by incarnation.
    told: BTreeMap<IncarnationId, u64>,
    published: u64,
    pub agreement: Agreement,
    pub secondary: Secondary,
    pub versions: Versions,
    /// The beginnings of alarms that the faults of the run cause.
    pub provoked: Vec<&'static str>,
    pub alarms: BTreeMap<&'static str, u64>,
    pub acknowledged: u64,
    pub refused: u64,
    /// Acknowledged edits that were lost with the only disks that had them.
    pub gone_with_disks: u64,
    /// Incarnations that were lost with the only disks that had them.
    lost_incarnations: BTreeSet<IncarnationId>,
    pub violations: Vec<String>,
    /// The records that people and tools had seen when they saved zone files.
    pub saves: Saves,
}

impl Oracle {
    /// A client requests changes.
    pub fn ask(&mut self, ticket: Ticket, changes: &[Change]) {
        self.requested.insert(ticket, changes.to_vec());
        self.edits.insert(ticket);
    }

    /// A node is about to store something.
    pub fn staged(&mut self, machine: usize, name: &str, writes: &[Write]) {
        self.saves.staged(writes);
        for batch in self.ledger.staged(machine, name, writes) {
            self.violations.extend(self.saves.wrong(&batch));
            let ticket = batch.source.request.as_ref().and_then(|request| request.id.parse().ok()).map(Ticket);
            let Some(changes) = ticket.and_then(|ticket| self.requested.remove(&ticket)) else { continue };
            for change in changes {
                let (key, missing) = match change {
                    Change::Add(record) => {
                        let key = record.key();
                        (key.clone(), (!batch.adds.contains(&key)).then_some(Verdict::No))
                    }
                    Change::Remove(key) => {
                        let removes = batch.removes.iter().any(|(removed, _)| *removed == key);
                        (key, (!removes).then_some(Verdict::Yes))
                    }
                    _ => continue,
                };
                if missing.is_some_and(|wrong| self.ledger.is_live(batch.incarnation, &key, &batch.deps) == wrong) {
                    self.violations.push(format!("node {machine} left {key:?} out of {:?}", batch.dot));
                }
            }
        }
    }

    /// The disk has stored something.
    pub fn stored(&mut self, writes: &[Write]) {
        self.ledger.stored(writes);
    }

    /// A client gets the result of its edit.
    pub fn done(&mut self, ticket: Ticket, result: Option<Applied>) {
        match result {
            Some(_) => self.acknowledged += 1,
            None => self.refused += 1,
        }
        self.versions.done(ticket, result.is_some());
        // New zones that are requested together are listed by one batch, so only edits have their own batch.
        let is_edit = self.edits.remove(&ticket);
        self.requested.remove(&ticket);
        let batch = self.ledger.settle(ticket.0, result.is_some());
        match (result, batch) {
            // A client that creates or deletes a zone gets the serial of that zone and not of the metazone.
            (Some(applied), Some(batch)) if applied.changed && batch.zone != metazone_name() => {
                if batch.floor.is_some_and(|floor| applied.serial < floor) {
                    self.violations.push(format!("{ticket:?} asked for a serial and got {}", applied.serial));
                }
                let told = self.told.entry(batch.incarnation).or_default();
                *told = applied.serial.max(*told);
            }
            (Some(applied), None) if applied.changed && is_edit => {
                self.violations.push(format!("{ticket:?} was acknowledged and never stored"));
            }
            _ => {}
        }
    }

    /// A machine's process ended.
    pub fn ended(&mut self, machine: usize) {
        self.ledger.ended(machine);
    }

    /// A machine has another disk, so it can serve older versions than before.
    pub fn went_back(&mut self, machine: usize) {
        self.serials.retain(|(other, _), _| *other != machine);
    }

    /// A machine's disk and its content are lost. Others know that these versions were served.
    pub fn disk_is_lost(&mut self, machine: usize, known: &BTreeSet<(IncarnationId, VersionHash)>) {
        self.secondary.disk_is_lost(machine, known);
    }

    /// Whether no machine may have a listed incarnation. Either it was on lost disks, or all machines have deleted it, and one
    /// crashed before it knew that its own listing was stored. `grapevine conflict list` shows such a listing.
    pub fn may_be_held_by_nobody(&self, incarnation: IncarnationId) -> bool {
        self.lost_incarnations.contains(&incarnation) || self.ledger.has_ended(incarnation)
    }

    /// These are all existing disks.
    pub fn only_these_remain(&mut self, disks: &[Vec<Summary>]) {
        self.gone_with_disks += self.ledger.only_these_remain(disks);
        let held: BTreeSet<IncarnationId> = disks.iter().flatten().map(|held| held.incarnation).collect();
        self.lost_incarnations.extend(self.ledger.incarnations().filter(|incarnation| !held.contains(incarnation)));
        self.told.clear();
    }

    /// A node reports an alarm.
    pub fn alarm(&mut self, machine: usize, message: &str) {
        if let Some(known) = self.provoked.iter().find(|known| message.contains(**known)) {
            *self.alarms.entry(known).or_default() += 1;
        } else if !message.contains("cannot be stored") {
            self.violations.push(format!("node {machine}: {message}"));
        }
    }

    pub fn published(&mut self, machine: usize, replica: &Replica, before: &ZoneSet, after: &ZoneSet) {
        for zone in after.iter_in_tests() {
            if before.get(zone.origin()).is_some_and(|old| Arc::ptr_eq(old, zone)) {
                continue;
            }
            self.agreement.published(machine, zone);
            if let Some(reason) = illegal(zone) {
                self.violations.push(format!("node {machine} serves an illegal zone {}: {reason}", zone.origin()));
            }
            let wrong = self.versions.wrong(zone).map(|wrong| format!("node {machine}: {wrong}"));
            self.violations.extend(wrong);
            // Before a node has joined, its files can contain a newer zone than the cluster still has.
            if zone.version() != [0; 8] {
                self.check_serial(machine, replica, zone);
            }
            let Some(held) = replica_of(replica, zone) else { continue };
            self.published += 1;
            if self.published.is_multiple_of(CHECK_ONE_IN) {
                self.check_against_book(machine, held);
            }
        }
    }

    fn check_serial(&mut self, machine: usize, replica: &Replica, zone: &Zone) {
        let incarnation = replica_of(replica, zone).map(|held| held.state().incarnation());
        let (highest, shown) = self.serials.entry((machine, zone.origin().clone())).or_default();
        if zone.serial() < *highest {
            let (origin, serial) = (zone.origin(), zone.serial());
            self.violations.push(format!(
                "node {machine} served {origin} at serial {highest} ({shown:?}) and then at {serial} ({incarnation:?})"
            ));
            *highest = 0;
        }
        (*highest, *shown) = (zone.serial().max(*highest), incarnation);
    }

    /// Whether a zone has exactly the records that the ledger expects at its version.
    pub fn check_against_book(&mut self, machine: usize, zone: &ZoneReplica) {
        let (state, live) = (zone.state(), live_records(zone));
        let (incarnation, version, origin) = (state.incarnation(), state.version(), state.zone());
        if self.ledger.has_ended(incarnation) {
            return;
        }
        for key in self.ledger.records(incarnation) {
            let wrong = match (self.ledger.is_live(incarnation, key, version), live.contains(key)) {
                (Verdict::Yes, false) => "was added, and is gone though no removal had seen it",
                (Verdict::No, true) => "was removed, and is back",
                _ => continue,
            };
            self.violations.push(format!("node {machine}, zone {origin}: {key:?} {wrong}"));
        }
        let known = self.ledger.records(incarnation);
        for key in live.iter().filter(|key| !known.contains(key)) {
            self.violations.push(format!("node {machine}, zone {origin}: nobody ever added {key:?}"));
        }
        drop(known);
        for node in zone.snapshot().iter() {
            let owner = node.name();
            for set in node.rrsets().filter(|set| set.rtype != RecordType::SOA) {
                if !self.ledger.may_have_ttl(incarnation, &owner, set.rtype, set.ttl, version) {
                    let (rtype, ttl) = (set.rtype, set.ttl);
                    self.violations.push(format!("node {machine}: {owner} {rtype} has a TTL of {ttl}, long replaced"));
                }
            }
        }
        let refresh = state.soa().refresh;
        if !self.ledger.may_have_refresh(incarnation, refresh, version) {
            self.violations.push(format!("node {machine}: {origin} has a refresh of {refresh}, long replaced"));
        }
    }

    /// A record that a repeated request has brought back to a zone.
    pub fn returned(&self, zone: &ZoneReplica, knows: impl Fn([Dot; 2]) -> bool) -> Option<String> {
        let (incarnation, version) = (zone.state().incarnation(), zone.state().version());
        if self.ledger.has_ended(incarnation) {
            return None;
        }
        let returned = self.ledger.returned(incarnation, version, knows)?;
        Some(format!("a repeated request has brought {returned:?} back to {}", zone.state().zone()))
    }

    /// Whether serials are at least as high as clients were told.
    pub fn check_told(&mut self, replica: &Replica) {
        for (incarnation, told) in &self.told {
            let Some(zone) = replica.get(*incarnation) else { continue };
            let (origin, serial) = (zone.state().zone(), zone.state().serial());
            // A client was told the serial of the served incarnation. If a name has several, nothing can be checked.
            let only = replica.metazone().of(origin).count() == 1 && replica.metazone().stub(origin).is_none();
            if serial < *told && only {
                self.violations.push(format!("{origin} is at serial {serial}; a client was told {told}"));
            }
        }
    }

    /// Whether nodes have reported all serials that the secondary saw with two contents. Two incarnations of a name are
    /// reported as a conflict instead. There is no report for a deleted incarnation, or for content that was lost with
    /// the only disk.
    pub fn check_untold(&mut self, replica: &Replica) {
        for seen in self.secondary.unrecorded() {
            let [(first, _), (second, _)] = &seen.contents;
            let is_conflict = first != second && replica.metazone().of(&seen.origin).count() > 1;
            let is_gone = |(incarnation, version): &(IncarnationId, VersionVector)| {
                let held = replica.get(*incarnation).map(|zone| zone.state().version());
                self.ledger.has_ended(*incarnation) || held.is_none_or(|held| !held.includes(version))
            };
            if !is_conflict && !seen.contents.iter().any(is_gone) {
                let (origin, serial) = (&seen.origin, seen.serial);
                self.violations
                    .push(format!("the secondary saw serial {serial} of {origin} with two contents, and nobody told"));
            }
        }
    }

    /// The secondary transfers a zone from a machine with this history.
    pub fn transfer(
        &mut self,
        machine: usize,
        replica: &Replica,
        zone: &Arc<Zone>,
        history: impl Fn(&HistoryQuery) -> HistoryPage,
    ) {
        if let Some(held) = replica_of(replica, zone) {
            let version: &VersionVector = held.state().version();
            let incarnation = held.state().incarnation();
            self.violations.extend(self.secondary.update(machine, (incarnation, version), zone, history));
            self.violations.extend(self.secondary.transfer(machine, incarnation, version, zone));
        }
    }
}

/// The incarnation in a snapshot, if the replica still has that version.
pub fn replica_of<'a>(replica: &'a Replica, zone: &Zone) -> Option<&'a ZoneReplica> {
    let metazone = replica.get(replica.metazone_id()).filter(|metazone| metazone.state().zone() == zone.origin());
    metazone.or_else(|| replica.serving(zone.origin())).filter(|held| held.state().version().hash() == zone.version())
}

fn illegal(zone: &Zone) -> Option<String> {
    let apex = zone.apex();
    if apex.get(RecordType::SOA).map(|soa| soa.count()) != Some(1) || apex.get(RecordType::NS).is_none() {
        return Some("not one SOA, or no NS".to_owned());
    }
    for node in zone.iter() {
        let Some(cname) = node.get(RecordType::CNAME) else { continue };
        if cname.count() != 1
            || node.rrsets().any(|rrset| rrset.rtype != RecordType::CNAME && !rrset.rtype.may_accompany_cname())
        {
            return Some(format!("{} has a CNAME and other data", node.name()));
        }
    }
    None
}

/// The name of one of the run's zones.
pub fn origin(text: &str) -> Name {
    text.parse().expect("a name")
}
