//! A change of the cluster's configuration.

use grapevine_dns::zone::{Name, metazone_name};

use super::entry_change::EntryChange;
use crate::blocking::BlockingChange;

/// A change of the cluster's configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterChange {
    /// A change of blocking: of names, lists, groups or pauses.
    Blocking(BlockingChange),
    /// Something in the metazone.
    Entry(Box<EntryChange>),
}

impl From<BlockingChange> for ClusterChange {
    fn from(change: BlockingChange) -> ClusterChange {
        ClusterChange::Blocking(change)
    }
}

impl From<EntryChange> for ClusterChange {
    fn from(change: EntryChange) -> ClusterChange {
        ClusterChange::Entry(Box::new(change))
    }
}

impl ClusterChange {
    /// Whether the change can edit both the metazone and the policy zone.
    pub fn edits_two_zones(&self) -> bool {
        matches!(self, ClusterChange::Blocking(change) if change.has_rows())
    }

    /// The zone that the change edits.
    pub fn zone(&self) -> Name {
        match self {
            ClusterChange::Blocking(change) => change.zone(),
            ClusterChange::Entry(_) => metazone_name(),
        }
    }
}
