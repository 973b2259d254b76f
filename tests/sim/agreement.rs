//! Checks the number of members that a node counts as serving its version of a zone. `grapevine wait` relies on it.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Name, Zone};
use grapevine_node::node::NodeStatus;

/// One in this many events is followed by a check. A view is expensive.
const CHECK_ONE_IN: u64 = 64;
/// Nodes with more zones are not checked.
const MAX_ZONES: usize = 16;

/// The machines that have ever served each version.
#[derive(Default)]
pub struct Agreement {
    /// By origin, and by version in hex.
    served_by: BTreeMap<(Name, String), BTreeSet<usize>>,
    events: u64,
}

impl Agreement {
    pub fn published(&mut self, machine: usize, zone: &Zone) {
        let version = data_encoding::HEXLOWER.encode(&zone.version());
        self.served_by.entry((zone.origin().clone(), version)).or_default().insert(machine);
    }

    /// Counts an event of a node with this many zones, and returns whether its view is to be checked.
    pub fn is_due(&mut self, zones: usize) -> bool {
        self.events += 1;
        self.events.is_multiple_of(CHECK_ONE_IN) && zones <= MAX_ZONES
    }

    /// Describes a zone for which a node counts a member that never served this version.
    pub fn wrong(&self, node_status: &NodeStatus) -> Option<String> {
        node_status.zones.iter().find_map(|zone| {
            let served = self.served_by.get(&(zone.origin.clone(), zone.version.clone())).map_or(0, BTreeSet::len);
            let (name, same, origin) = (&node_status.name, zone.same_on, &zone.origin);
            (same > served.max(1))
                .then(|| format!("{name} counts {same} nodes with its {origin}, but {served} have served it"))
        })
    }
}
