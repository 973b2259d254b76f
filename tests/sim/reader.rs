//! A reader of the history. It remembers served zones, and later requests them from any node.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use grapevine_dns::zone::Zone;
use grapevine_node::node::{NoVersion, Ticket};
use grapevine_replication::{FoundVersion, IncarnationId};

/// How many versions it remembers.
const MAX_SEEN: usize = 64;

/// A version and its incarnation.
type Seen = (IncarnationId, Arc<Zone>);

/// The versions that it has seen, and its open requests.
#[derive(Default)]
pub struct Reader {
    seen: VecDeque<Seen>,
    wanted: BTreeMap<Ticket, Seen>,
    pub found: u64,
    pub missed: u64,
}

impl Reader {
    /// Remembers a version.
    pub fn see(&mut self, incarnation: IncarnationId, zone: &Arc<Zone>) {
        self.seen.push_back((incarnation, zone.clone()));
        if self.seen.len() > MAX_SEEN {
            self.seen.pop_front();
        }
    }

    /// Selects a version to request, by number.
    pub fn choose(&mut self, ticket: Ticket, number: usize) -> Option<Arc<Zone>> {
        let seen = self.seen.get(number % self.seen.len().max(1))?.clone();
        let zone = seen.1.clone();
        self.wanted.insert(ticket, seen);
        Some(zone)
    }

    /// Compares the answer with the remembered version. Returns the incarnation and the difference.
    pub fn get(
        &mut self,
        ticket: Ticket,
        result: Result<Arc<FoundVersion>, NoVersion>,
    ) -> Option<(IncarnationId, String)> {
        let (incarnation, seen) = self.wanted.remove(&ticket)?;
        let Ok(found) = result else {
            self.missed += 1;
            return None;
        };
        self.found += 1;
        let same = found.zone == *seen && found.zone.soa() == seen.soa() && found.zone.version() == seen.version();
        (!same).then(|| (incarnation, format!("{} at {} is found with another content", seen.origin(), seen.serial())))
    }
}
