//! The writes that the replica requests from the store, and the data that it gets back at the start.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_dns::zone::{Name, ZoneDelta};
use serde::{Deserialize, Serialize};

use crate::{ActorId, Batch, HistoryEntry, HistoryHead, IncarnationId, StateChunks, VersionHash};

/// The format of the rows that this version writes. It rises when an older version could misread them.
pub const STORE_FORMAT: u32 = 5;

/// Writes that are stored together or not at all.
#[derive(Clone, Debug)]
pub struct WriteSet<Id> {
    /// Identifies the set in its report.
    pub id: Id,
    /// The writes.
    pub writes: Vec<Write>,
}

/// One write. Writes in one set are stored together or not at all.
#[derive(Clone, Debug)]
pub enum Write {
    /// A batch at its position in the journal of its incarnation. A position may be written again: with the same batch
    /// after a failure, or with another one after a refused edit. The positions of refused edits may stay empty.
    Journal {
        /// Its position in the order of application.
        position: u64,
        /// The batch.
        batch: Arc<Batch>,
    },
    /// Delete journal entries that may be on disk although the store reported a failure.
    Erase {
        /// The zone's name.
        zone: Name,
        /// Which incarnation.
        incarnation: IncarnationId,
        /// The positions of the refused edits.
        positions: Vec<u64>,
    },
    /// The whole state of an incarnation, replacing any earlier one. It contains the journal entries before `position`.
    Checkpoint {
        /// The zone's name.
        zone: Name,
        /// Which incarnation.
        incarnation: IncarnationId,
        /// The number of journal entries that the state contains.
        position: u64,
        /// The state. The store encodes it.
        state: StateChunks,
        /// Journal entries before this position may be deleted.
        keep_from: u64,
        /// Whether the last checkpoint and the journal lead to this state, so that a crash may lose the write.
        is_compaction: bool,
    },
    /// Delete the checkpoint and the journal of an incarnation.
    Forget {
        /// The zone's name.
        zone: Name,
        /// Which incarnation.
        incarnation: IncarnationId,
    },
    /// A change of a served zone, for the history.
    History {
        /// The change.
        entry: Arc<HistoryEntry>,
        /// The end of the zone's history after it.
        head: HistoryHead,
    },
    /// The facts about this node, replacing the earlier ones.
    Facts(Facts),
    /// The baseline of a zone's file, replacing the earlier one.
    FileBaseline(FileBaseline),
}

/// The estimated memory of a write besides its records.
const WRITE_OVERHEAD: usize = 256;

impl Write {
    /// The zone that it is about; `None` for the node's own facts.
    pub fn zone(&self) -> Option<&Name> {
        match self {
            Write::Journal { batch, .. } => Some(&batch.zone),
            Write::Erase { zone, .. } | Write::Checkpoint { zone, .. } | Write::Forget { zone, .. } => Some(zone),
            Write::History { entry, .. } => Some(&entry.zone),
            Write::FileBaseline(baseline) => Some(&baseline.zone),
            Write::Facts(_) => None,
        }
    }

    /// The approximate memory in bytes. It costs less than making the write did.
    pub fn bytes(&self) -> usize {
        let more = match self {
            Write::Journal { batch, .. } => batch.weight(),
            Write::Erase { positions, .. } => 8 * positions.len(),
            Write::Checkpoint { state, .. } => state.state().served().size(),
            Write::History { entry, .. } => entry.delta.as_ref().map_or(0, ZoneDelta::weight),
            Write::FileBaseline(baseline) => baseline.baseline.as_ref().map_or(0, |baseline| baseline.len()),
            Write::Facts(_) | Write::Forget { .. } => 0,
        };
        WRITE_OVERHEAD + more
    }
}

/// The baseline of a zone's file, from the working copy. It is stored in the same write as the edit made from the file, so a
/// crash can neither lose a save nor apply it twice.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileBaseline {
    /// The zone.
    pub zone: Name,
    /// The baseline, in the format of the working copy; `None` if there is none.
    pub baseline: Option<Arc<[u8]>>,
}

/// Facts about a node that it needs after a restart.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Facts {
    /// The actor of this store, after the first local edit.
    pub actor: Option<ActorId>,
    /// The last generation of the node in its membership identity.
    pub generation: u64,
    /// Whether the node has joined its cluster's zones or started a cluster. Then the stored zones are right, not the
    /// files.
    pub initialised: bool,
    /// Gossip addresses of the last known members, to find the cluster again.
    pub peers: Vec<SocketAddr>,
}

/// For each history that ends with observations: the serial and the version before them.
pub type LastEdits = Vec<(Name, (u64, VersionHash))>;

/// The contents of a store at the start.
#[derive(Clone, Debug, Default)]
pub struct StoredState {
    /// The node's facts; the default for a new store.
    pub facts: Facts,
    /// Every incarnation.
    pub zones: Vec<SavedZone>,
    /// The end of the history of each name.
    pub histories: Vec<(Name, HistoryHead)>,
    /// The versions before the latest observations.
    pub last_edits: LastEdits,
    /// The baselines of zone files.
    pub file_baselines: Vec<FileBaseline>,
    /// For a store without a cluster's zones: the members that the node had before it lost its previous store. They are
    /// recorded outside the store.
    pub former_peers: Vec<SocketAddr>,
    /// The zones that were private in the node's last run. They are recorded outside the store too.
    pub private_zones: BTreeSet<Name>,
    /// Whether the store was just restored from a backup, and so is older than that record.
    pub is_restored: bool,
    /// Whether the store is from a release that did not validate forwarded answers by default.
    pub predates_validation: bool,
}

/// One incarnation in the store.
#[derive(Clone, Debug)]
pub struct SavedZone {
    /// Which incarnation.
    pub incarnation: IncarnationId,
    /// The chunks of the last checkpoint, and the number of journal entries that it contains.
    pub checkpoint: Option<(u64, Vec<Arc<[u8]>>)>,
    /// The journal entries by position. Some may be contained in the checkpoint.
    pub journal: Vec<(u64, Arc<Batch>)>,
}
