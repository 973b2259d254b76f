//! Finds the changes that later ones have undone. The undos are remembered, because paging through the history would otherwise
//! read all newer entries for each page.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use grapevine_control::api::ApiError;
use grapevine_replication::{ChangeKey, ChangeKind, HistoryEntry, change_key};

use super::state::HistoryFeature;

/// With more undos than this, the index starts again. That drops those which the history no longer has.
const MAX_UNDOS: usize = 100_000;

/// The changes that the entries so far have undone.
#[derive(Default)]
pub(crate) struct UndoneChanges(BTreeSet<ChangeKey>);

/// The undos among some consecutive entries.
#[derive(Default)]
pub(super) struct UndoIndex {
    /// The numbers of these entries.
    covered: Range<u64>,
    undos: BTreeMap<u64, Undo>,
}

#[derive(Clone, Copy)]
struct Undo {
    key: ChangeKey,
    target: ChangeKey,
}

impl UndoneChanges {
    /// Takes the next older entry, and returns whether it is undone.
    pub(crate) fn visit(&mut self, entry: &HistoryEntry) -> bool {
        Undo::of(entry).into_iter().for_each(|undo| self.add(undo));
        entry.change_id().is_some_and(|id| self.0.contains(&change_key(id)))
    }

    /// An undo that was undone cancels nothing.
    fn add(&mut self, Undo { key, target }: Undo) {
        if !self.0.contains(&key) {
            self.0.insert(target);
        }
    }
}

impl Undo {
    fn of(entry: &HistoryEntry) -> Option<Undo> {
        let made = entry.cause.made().filter(|_| entry.kind() == Some(ChangeKind::Undo))?;
        Some(Undo { key: change_key(entry.change_id()?), target: made.source.undoes()? })
    }
}

impl HistoryFeature {
    /// The changes that the entries with this number or a higher one have undone.
    pub(crate) async fn undone_from(&self, first: u64) -> Result<UndoneChanges, ApiError> {
        let mut index = self.undos.lock().await;
        if index.undos.len() > MAX_UNDOS {
            *index = UndoIndex::default();
        }
        let Range { start, end } = index.covered;
        let lowest = if end == 0 { first } else { end };
        let newest = self.read_undos(lowest..u64::MAX, &mut index.undos).await?;
        index.covered = if end == 0 { first } else { start }..newest.map_or(end, |newest| newest + 1);
        if first < start {
            self.read_undos(first..start, &mut index.undos).await?;
            index.covered.start = first;
        }
        let mut undone = UndoneChanges::default();
        index.undos.range(first..).rev().for_each(|(_, undo)| undone.add(*undo));
        Ok(undone)
    }

    /// Adds the undos among the entries with these numbers. Returns the highest number that exists.
    async fn read_undos(&self, numbers: Range<u64>, undos: &mut BTreeMap<u64, Undo>) -> Result<Option<u64>, ApiError> {
        let mut newest = None;
        let visit = |number, entry: HistoryEntry| {
            if numbers.contains(&number) {
                newest.get_or_insert(number);
                undos.extend(Undo::of(&entry).map(|undo| (number, undo)));
            }
            (number <= numbers.start).then_some(())
        };
        self.cluster.search_history(None, Some(numbers.end), visit).await?;
        Ok(newest)
    }
}
