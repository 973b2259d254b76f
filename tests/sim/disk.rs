//! A machine's simulated store: atomic groups of writes that are pending until they are synced, and the faults of a
//! disk.

use std::collections::VecDeque;
use std::sync::Arc;

use grapevine_dns::zone::{Rdata, metazone_name};
use grapevine_membership::report::{DiskFault, WriteFailure};
use grapevine_node::node::PersistId;
use grapevine_replication::{Batch, HistoryPage, HistoryQuery, Replica, StoredState, Summary, Write};
use rand::RngExt;
use rand::rngs::StdRng;

use super::room;
use grapevine_replication::kept::Kept;

/// The fault of a disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Fault {
    #[default]
    None,
    /// No write succeeds, but some writes that were reported as failed are on disk all the same.
    Full,
    /// Nothing is written.
    ReadOnly,
}

const FULL: &str = "no space left on device";

/// The content that survives a crash, and the pending writes.
#[derive(Clone, Default)]
pub struct Disk {
    pub kept: Kept,
    unsynced: VecDeque<(PersistId, Vec<Write>)>,
    /// The bytes that fit; `None` if there is always room.
    pub capacity: Option<usize>,
    /// The most bytes that were pending at once while the room was limited.
    pub most_pending: usize,
    /// It contains something that was reported as not stored.
    pub keeps_more: bool,
}

impl Disk {
    /// Adds a pending group.
    pub fn begin(&mut self, id: PersistId, writes: Vec<Write>) {
        self.unsynced.push_back((id, writes));
        if self.capacity.is_some() {
            self.most_pending = self.most_pending.max(self.pending());
        }
    }

    /// Completes the oldest group, successfully or not, depending on the fault. Returns the group if it is reported as
    /// stored.
    pub fn sync(&mut self, fault: Fault, rng: &mut StdRng) -> (PersistId, Result<Vec<Write>, WriteFailure>) {
        let (id, writes) = self.unsynced.pop_front().expect("a group was begun for each sync");
        let result = match fault {
            Fault::None if !self.has_room_for(&writes) => Err(WriteFailure::disk_full(FULL)),
            Fault::None => {
                self.commit(writes.clone());
                Ok(writes)
            }
            Fault::Full => {
                if rng.random_bool(0.3) {
                    self.commit(writes);
                    self.keeps_more = true;
                }
                Err(WriteFailure::disk_full(FULL))
            }
            Fault::ReadOnly => {
                Err(WriteFailure { fault: Some(DiskFault::ReadOnly), reason: "read-only file system".to_owned() })
            }
        };
        (id, result)
    }

    /// Whether these writes fit. The history gives way to them.
    fn has_room_for(&mut self, writes: &[Write]) -> bool {
        let Some(capacity) = self.capacity else { return true };
        let needed = room::needed(writes);
        while self.used() + needed > capacity {
            if !room::forget_oldest(&mut self.kept) {
                return false;
            }
        }
        true
    }

    /// The bytes of everything that is stored.
    pub fn used(&self) -> usize {
        room::used(&self.kept)
    }

    /// The bytes of all pending groups.
    fn pending(&self) -> usize {
        self.unsynced.iter().map(|(_, writes)| room::needed(writes)).sum()
    }

    /// A power cut. The first few pending groups may have reached the disk, each of them completely. Returns whether
    /// any were lost, and whether any were stored without being reported.
    pub fn crash(&mut self, fault: Fault, rng: &mut StdRng) -> (bool, bool) {
        let all = self.unsynced.len();
        let kept = if fault == Fault::None { rng.random_range(0..=all) } else { 0 };
        let unsynced = std::mem::take(&mut self.unsynced);
        for (_, writes) in unsynced.into_iter().take(kept) {
            if self.has_room_for(&writes) {
                self.commit(writes);
            }
        }
        (kept < all, kept > 0)
    }

    /// The process ends normally: all groups are written.
    pub fn flush(&mut self) {
        for (_, writes) in std::mem::take(&mut self.unsynced) {
            if self.has_room_for(&writes) {
                self.commit(writes);
            }
        }
    }

    pub fn has_unsynced(&self) -> bool {
        !self.unsynced.is_empty()
    }

    /// A copy of the files in another directory, with all synced groups. The store detects that and gives up its actor.
    pub fn moved(&self) -> Disk {
        let mut moved = self.copy();
        moved.kept.facts.actor = None;
        moved
    }

    /// A copy of the files as they are on disk.
    pub fn copy(&self) -> Disk {
        Disk { unsynced: VecDeque::new(), capacity: None, ..self.clone() }
    }

    pub fn commit(&mut self, writes: Vec<Write>) {
        self.kept.keep(writes);
    }

    pub fn read(&self) -> StoredState {
        self.kept.read()
    }

    /// Entries of the history, the newest first.
    pub fn history(&self, query: &HistoryQuery) -> HistoryPage {
        self.kept.history(query)
    }

    /// The batches that a node would have after a start with this disk.
    pub fn holds(&self) -> Vec<Summary> {
        Replica::load(self.read(), &()).0.summaries()
    }

    /// The journalled batches.
    pub fn batches(&self) -> impl Iterator<Item = &Arc<Batch>> {
        self.kept.zones.values().flat_map(|zone| zone.journal.values())
    }
}

/// The changes of a metazone batch: added and removed zones, and the stubs.
fn listing(batch: &Batch) -> String {
    let text = |rdata: &Rdata| -> String {
        rdata.as_wire().iter().map(|byte| if byte.is_ascii_graphic() { char::from(*byte) } else { ' ' }).collect()
    };
    let adds = batch.adds.iter().map(|key| format!(" +{}", text(&key.rdata)));
    let removes = batch.removes.iter().map(|(key, _)| format!(" -{}", text(&key.rdata)));
    adds.chain(removes).collect()
}

/// A group as one line, for traces.
pub fn describe(writes: &[Write]) -> String {
    let one = |write: &Write| match write {
        Write::Journal { position, batch } => {
            let what = if batch.zone == metazone_name() { listing(batch) } else { String::new() };
            format!("{:?}@{position} {:?}:{}{what}", batch.incarnation, batch.dot.actor, batch.dot.seq)
        }
        Write::Checkpoint { incarnation, position, keep_from, state, .. } => {
            format!("{incarnation:?} whole {:?} @{position}, journal from {keep_from}", state.state().version())
        }
        Write::Forget { incarnation, .. } => format!("{incarnation:?} gone"),
        Write::History { entry, .. } => format!("history of {}", entry.zone),
        Write::Erase { incarnation, positions, .. } => format!("{incarnation:?} without {positions:?}"),
        Write::Facts(facts) => format!("facts of generation {}", facts.generation),
        Write::FileBaseline(baseline) => format!("a note about the file of {}", baseline.zone),
    };
    writes.iter().map(one).collect::<Vec<_>>().join(", ")
}
