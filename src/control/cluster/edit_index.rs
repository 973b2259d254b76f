//! Maps a zone's records to the edits that wrote them. The local history has most of them. A node that joined later
//! received older edits as a snapshot, so it queries the other members.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::master::record_to_text;
use grapevine_dns::zone::{Name, served_serial};
use grapevine_node::inquiry::{EditId, FindEdits, KnownEdit};
use grapevine_replication::{ActorId, Authorship, Cause, Dot, HistoryEntry, Standing};

use super::authorship::by;
use super::handle::{Cluster, STRIDE};
use crate::api::ApiError;
use crate::cluster::BlamedRecord;

/// The maximum number of edits per request.
const MAX_ASKED: usize = 1000;

/// The edits that added certain records, as far as they are known.
#[derive(Debug, Default)]
pub struct EditIndex {
    by_dot: BTreeMap<Dot, EditEntry>,
    /// The entry in which the zone, or the served incarnation, was created.
    first: Option<EditEntry>,
    /// Edits that only other members know.
    elsewhere: BTreeMap<Dot, KnownEdit>,
}

#[derive(Clone, Debug)]
struct EditEntry {
    what: String,
    serial: Option<u32>,
    made: Option<Authorship>,
}

impl EditIndex {
    /// Finds these edits.
    pub async fn find(cluster: &Cluster, zone: &Name, mut wanted: BTreeSet<Dot>) -> Result<EditIndex, ApiError> {
        let mut edits = EditIndex::search(cluster, zone, &mut wanted).await?;
        let missing: Vec<EditId> = wanted.into_iter().map(id_of).take(MAX_ASKED).collect();
        if !missing.is_empty() {
            let answers =
                cluster.members.ask_all(&*cluster.node_status().await, FindEdits(zone.clone(), missing)).await;
            let found = answers.replies.into_iter().flat_map(|(_, found)| found);
            edits.elsewhere = found.map(|edit| (dot_of(&edit.id), edit)).collect();
        }
        Ok(edits)
    }

    /// Searches the history from the newest entry, until all edits are found or the history ends. Only the others stay
    /// in `wanted`.
    async fn search(cluster: &Cluster, zone: &Name, wanted: &mut BTreeSet<Dot>) -> Result<EditIndex, ApiError> {
        let mut edits = EditIndex::default();
        let mut older_than = None;
        while !wanted.is_empty() {
            let page = cluster.read_history(Some(zone), older_than, STRIDE).await?;
            let Some((last, _)) = page.entries.last() else { break };
            older_than = Some(*last);
            for (_, entry) in &page.entries {
                edits.take_in(entry, wanted);
            }
            // Entries before the served incarnation contain nothing of it.
            if edits.first.is_some() || !page.more {
                break;
            }
        }
        Ok(edits)
    }

    fn take_in(&mut self, entry: &HistoryEntry, wanted: &mut BTreeSet<Dot>) {
        let made = entry.cause.made().cloned();
        let found = EditEntry { what: entry.cause.to_string(), serial: entry.after.map(served_serial), made };
        match (&entry.cause, &found.made) {
            (Cause::Edit(_), Some(made)) if wanted.remove(&made.dot) => {
                self.by_dot.insert(made.dot, found);
            }
            (Cause::Created(_) | Cause::Switched(_), _) if self.first.is_none() => {
                // Otherwise this node received a later version, and another one knows the first serial.
                if let Some(dot) = entry.first_content().filter(|dot| wanted.remove(dot)) {
                    self.by_dot.insert(dot, found.clone());
                }
                self.first = Some(found);
            }
            _ => {}
        }
    }

    /// A record with the known details of its edit.
    pub fn blame(&self, standing: &Standing) -> BlamedRecord {
        let newest = standing.stamps.last().expect("a live record has a write");
        let (dot, written_ms) = (newest.dot, newest.hlc.wall_ms());
        let edited = self.by_dot.get(&dot);
        let found = edited.or(self.first.as_ref().filter(|_| written_ms == 0));
        let elsewhere = self.elsewhere.get(&dot);
        let made = standing.made.as_ref().or_else(|| found.and_then(|found| found.made.as_ref()));
        BlamedRecord {
            record: record_to_text(&standing.record),
            served: standing.served,
            written_ms,
            actor: dot.actor.to_string(),
            count: dot.seq,
            edit: made.map(by).or_else(|| elsewhere.map(|edit| edit.by.clone())),
            what: found.map(|found| found.what.clone()),
            serial: edited.and_then(|found| found.serial).or_else(|| elsewhere.map(|edit| edit.serial)),
        }
    }
}

impl Cluster {
    /// The edits of another member's request that are in this node's history.
    pub async fn known_edits(&self, zone: &Name, wanted: &[EditId]) -> Vec<KnownEdit> {
        let mut wanted: BTreeSet<Dot> = wanted.iter().take(MAX_ASKED).map(dot_of).collect();
        // The other member treats an error like an unknown edit.
        let found = EditIndex::search(self, zone, &mut wanted).await.unwrap_or_default();
        let known = |(dot, entry): (Dot, EditEntry)| {
            Some(KnownEdit { id: id_of(dot), by: by(entry.made.as_ref()?), serial: entry.serial? })
        };
        found.by_dot.into_iter().filter_map(known).collect()
    }
}

/// The edits that records come from.
pub fn edits_of<'a>(standings: impl IntoIterator<Item = &'a Standing>) -> BTreeSet<Dot> {
    standings.into_iter().filter_map(|standing| Some(standing.stamps.last()?.dot)).collect()
}

/// The id of an edit, as reports show it.
pub fn id_of(dot: Dot) -> EditId {
    EditId { actor: dot.actor.0, count: dot.seq }
}

fn dot_of(id: &EditId) -> Dot {
    Dot { actor: ActorId(id.actor), seq: id.count }
}
