//! A store in memory without faults. Each write has the same effect as in the real store.
//!
//! The simulation, the oracles of fuzzing and the tests of the node use it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::{
    Batch, Facts, FileBaseline, HistoryEntry, HistoryHead, HistoryPage, HistoryQuery, IncarnationId, SavedZone,
    StoredState, Write,
};
use grapevine_dns::zone::Name;

/// The most entries in the history of a name.
const MAX_ENTRIES: usize = 1000;

/// The stored data of all zones.
#[derive(Clone, Default)]
pub struct Kept {
    /// The facts about the node.
    pub facts: Facts,
    /// The stored incarnations.
    pub zones: BTreeMap<IncarnationId, KeptZone>,
    /// The history of each zone.
    pub histories: BTreeMap<Name, KeptHistory>,
    /// The number of the newest entry in any history.
    last_entry: u64,
    file_baselines: BTreeMap<Name, Arc<[u8]>>,
}

/// The stored data of one incarnation of a zone.
#[derive(Clone, Default)]
pub struct KeptZone {
    /// The position and the chunks of the last stored state.
    pub checkpoint: Option<(u64, Vec<Arc<[u8]>>)>,
    /// The batches, by their positions.
    pub journal: BTreeMap<u64, Arc<Batch>>,
}

/// The stored history of a name.
#[derive(Clone)]
pub struct KeptHistory {
    head: HistoryHead,
    /// By the number of the entry.
    pub entries: VecDeque<(u64, Arc<HistoryEntry>)>,
}

impl Kept {
    /// Applies these writes.
    pub fn keep(&mut self, writes: Vec<Write>) {
        for write in writes {
            match write {
                Write::Journal { position, batch } => {
                    self.zones.entry(batch.incarnation).or_default().journal.insert(position, batch);
                }
                Write::Erase { incarnation, positions, .. } => {
                    let zone = self.zones.entry(incarnation).or_default();
                    zone.journal.retain(|position, _| !positions.contains(position));
                }
                Write::Checkpoint { incarnation, position, state, keep_from, .. } => {
                    let zone = self.zones.entry(incarnation).or_default();
                    zone.checkpoint = Some((position, state.iter().map(Arc::from).collect()));
                    zone.journal = zone.journal.split_off(&keep_from);
                }
                Write::Forget { incarnation, .. } => drop(self.zones.remove(&incarnation)),
                Write::History { entry, head } => self.keep_history(entry, head),
                Write::Facts(facts) => self.facts = facts,
                Write::FileBaseline(FileBaseline { zone, baseline: Some(baseline) }) => {
                    drop(self.file_baselines.insert(zone, baseline))
                }
                Write::FileBaseline(FileBaseline { zone, baseline: None }) => drop(self.file_baselines.remove(&zone)),
            }
        }
    }

    fn keep_history(&mut self, entry: Arc<HistoryEntry>, head: HistoryHead) {
        let new = || KeptHistory { head: HistoryHead { count: 0, ..head.clone() }, entries: VecDeque::new() };
        let history = self.histories.entry(entry.zone.clone()).or_insert_with(new);
        // An entry that exists already was written again because another write in its group had failed.
        if head.count > history.head.count {
            self.last_entry += 1;
            history.entries.push_back((self.last_entry, entry));
            history.head = head;
        }
        if history.entries.len() > MAX_ENTRIES {
            history.entries.pop_front();
        }
    }

    /// Entries of the history, the newest first.
    pub fn history(&self, query: &HistoryQuery) -> HistoryPage {
        let wanted = self.histories.iter().filter(|(zone, _)| query.zone.as_ref().is_none_or(|it| it == *zone));
        let mut kept = Vec::from_iter(wanted.flat_map(|(_, history)| &history.entries));
        kept.retain(|(_, entry)| query.set.is_none() || query.set == entry.set_key());
        kept.sort_by_key(|(number, _)| *number);
        let mut older = kept.into_iter().rev().filter(|(number, _)| query.older_than.is_none_or(|than| *number < than));
        let entries = older.by_ref().take(query.limit).map(|(number, entry)| (*number, (**entry).clone())).collect();
        HistoryPage { entries, more: older.next().is_some() }
    }

    /// The state that a node reads at its start.
    pub fn read(&self) -> StoredState {
        let zones = self.zones.iter().map(|(incarnation, zone)| SavedZone {
            incarnation: *incarnation,
            checkpoint: zone.checkpoint.clone(),
            journal: zone.journal.iter().map(|(position, batch)| (*position, batch.clone())).collect(),
        });
        let histories = self.histories.iter().map(|(zone, history)| (zone.clone(), history.head.clone()));
        let last_edits = self.histories.iter().filter_map(|(zone, history)| {
            Some((zone.clone(), history.entries.iter().fold(None, |last, (_, entry)| entry.last_edit(last))?))
        });
        let baselines = self.file_baselines.iter();
        let file_baselines =
            baselines.map(|(zone, baseline)| FileBaseline { zone: zone.clone(), baseline: Some(baseline.clone()) });
        StoredState {
            former_peers: Vec::new(),
            private_zones: Default::default(),
            is_restored: false,
            predates_validation: false,
            facts: self.facts.clone(),
            zones: zones.collect(),
            histories: histories.collect(),
            last_edits: last_edits.collect(),
            file_baselines: file_baselines.collect(),
        }
    }
}
