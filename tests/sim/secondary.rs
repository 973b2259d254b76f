//! A secondary server that transfers zones from a random node each time, and relies on serials.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Name, Zone};
use grapevine_replication::{HistoryPage, HistoryQuery, IncarnationId, VersionHash, VersionVector, find_serial};

/// How many of its older versions the secondary tries to update at each transfer.
const OLDER: usize = 3;

/// One transfer.
struct Transfer {
    machine: usize,
    incarnation: IncarnationId,
    version: VersionVector,
    zone: Arc<Zone>,
}

/// One serial with two contents, and their incarnations and versions.
pub struct Ambiguity {
    pub origin: Name,
    pub serial: u32,
    pub contents: [(IncarnationId, VersionVector); 2],
}

/// Its transfers, by zone and serial.
#[derive(Default)]
pub struct Secondary {
    transfers: BTreeMap<(Name, u32), Vec<Transfer>>,
    pub taken: u64,
    /// How many of its older versions it could have updated by a difference.
    pub incremental: u64,
    /// Serials that it saw with two contents. That is only allowed while the nodes had different versions.
    pub ambiguous: Vec<Ambiguity>,
    /// Serials that a node has reported.
    told: BTreeSet<(Name, u32)>,
    /// Versions from machines whose disks were lost before any other machine knew that they were served.
    lost: BTreeSet<(IncarnationId, VersionHash)>,
}

impl Secondary {
    /// A node reports a serial with two contents.
    pub fn hear(&mut self, zone: Name, serial: u32) {
        self.told.insert((zone, serial));
    }

    /// A machine's disk is lost. Others know that these versions were served.
    pub fn disk_is_lost(&mut self, machine: usize, known: &BTreeSet<(IncarnationId, VersionHash)>) {
        for taken in self.transfers.values().flatten().filter(|taken| taken.machine == machine) {
            let taken = (taken.incarnation, taken.version.hash());
            if !known.contains(&taken) {
                self.lost.insert(taken);
            }
        }
    }

    /// Serials that it saw with two contents and that no node reported although one knew both.
    pub fn unrecorded(&self) -> impl Iterator<Item = &Ambiguity> {
        let is_recorded = |seen: &Ambiguity| self.told.contains(&(seen.origin.clone(), seen.serial));
        let is_lost = |(incarnation, version): &(IncarnationId, VersionVector)| {
            self.lost.contains(&(*incarnation, version.hash()))
        };
        self.ambiguous.iter().filter(move |seen| !is_recorded(seen) && !seen.contents.iter().any(is_lost))
    }

    /// Asks a machine for the difference to older versions, which it may have from other machines. The difference must
    /// begin with the content that the secondary has, unless the machine does not know all edits in that. Returns a
    /// violation.
    pub fn update(
        &mut self,
        machine: usize,
        (incarnation, version): (IncarnationId, &VersionVector),
        zone: &Zone,
        history: impl Fn(&HistoryQuery) -> HistoryPage,
    ) -> Option<String> {
        let (origin, newest) = (zone.origin(), zone.soa().serial);
        let page =
            |older_than| Some(history(&HistoryQuery { set: None, zone: Some(origin.clone()), older_than, limit: 10 }));
        let older = self.transfers.range((origin.clone(), 0)..(origin.clone(), newest)).rev().take(OLDER);
        for ((_, serial), taken) in older {
            let Ok(Some(found)) = find_serial(zone, *serial, None, page) else { continue };
            self.incremental += 1;
            let is_known = |taken: &&Transfer| taken.incarnation == incarnation && version.includes(&taken.version);
            if taken.iter().filter(is_known).any(|taken| taken.zone.to_content() != found.to_content()) {
                return Some(format!("node {machine} took serial {serial} of {origin} for another content"));
            }
        }
        None
    }

    /// Transfers a zone from a machine. A serial can stand for two contents only if neither version had seen the other.
    /// Returns a violation.
    pub fn transfer(
        &mut self,
        machine: usize,
        incarnation: IncarnationId,
        version: &VersionVector,
        zone: &Arc<Zone>,
    ) -> Option<String> {
        self.taken += 1;
        let (origin, serial) = (zone.origin().clone(), zone.soa().serial);
        let earlier = self.transfers.entry((origin.clone(), serial)).or_default();
        if earlier.iter().any(|earlier| earlier.version == *version && Arc::ptr_eq(&earlier.zone, zone)) {
            return None;
        }
        let mut wrong = None;
        for other in earlier.iter().filter(|other| other.zone.to_content() != zone.to_content()) {
            let diverged = !version.includes(&other.version) && !other.version.includes(version);
            if diverged || incarnation != other.incarnation {
                let contents = [(incarnation, version.clone()), (other.incarnation, other.version.clone())];
                self.ambiguous.push(Ambiguity { origin: origin.clone(), serial, contents });
            } else {
                wrong = Some(format!(
                    "node {} and then node {machine} handed out {origin} at serial {serial} with different contents",
                    other.machine
                ));
            }
        }
        earlier.push(Transfer { machine, incarnation, version: version.clone(), zone: zone.clone() });
        wrong
    }
}
