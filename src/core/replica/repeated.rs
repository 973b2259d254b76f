//! Requests that two separated nodes have both executed.
//!
//! A client that gets no answer sends its request again, to another node. If the first node is cut off, the second one
//! cannot know that it has made the edit already, and makes it too. Both add the same records, so this is harmless until
//! one of them is removed by an edit that has seen only one of the additions: the other addition would bring the record
//! back when the nodes meet. So the nodes then remove it again, with an ordinary edit. Until then,
//! usually for a few milliseconds, the record is served.

use std::collections::BTreeSet;

use super::owner_cache::OwnerCache;
use super::{Replica, ZoneReplica};
use crate::zone::{Change, Name, RecordKey, RecordType};

impl ZoneReplica {
    /// Records that were added twice by one request, and of which only one addition was removed since.
    fn half_removed(&self) -> BTreeSet<RecordKey> {
        let (state, mut half_removed) = (self.state(), BTreeSet::new());
        let owners = OwnerCache::new(state);
        for [one, other] in self.repeated() {
            let has_one_left = |key: &&RecordKey| match owners.stamps(key)[..] {
                [left] => left.dot == one.dot || left.dot == other.dot,
                _ => false,
            };
            // Marks are not served, and the next declaration removes them.
            let is_record = |key: &&RecordKey| key.rtype != RecordType::RESERVED;
            let others: BTreeSet<&RecordKey> = other.adds.iter().collect();
            let added_twice = one.adds.iter().filter(is_record).filter(|key| others.contains(key));
            half_removed.extend(added_twice.filter(has_one_left).cloned());
        }
        let is_apex_ns = |key: &RecordKey| key.rtype == RecordType::NS && key.owner == *state.zone();
        if half_removed.iter().filter(|key| is_apex_ns(key)).count() == state.rdatas(state.zone(), RecordType::NS).len()
        {
            // A zone keeps its last name servers.
            half_removed.retain(|key| !is_apex_ns(key));
        }
        half_removed
    }
}

impl Replica {
    /// The edit that removes the records which a repeated request has brought back to a zone; empty if there are none.
    pub fn withdrawal(&self, origin: &Name) -> Vec<Change> {
        let half_removed = self.serving(origin).map(ZoneReplica::half_removed).unwrap_or_default();
        half_removed.into_iter().map(Change::Remove).collect()
    }
}
