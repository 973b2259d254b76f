//! Baselines of zone files, stored in the same write as the edit that a file asks for.
//!
//! After a crash both are there or neither, so a saved file is neither lost nor applied twice. If an edit is taken
//! back, the previous baseline is restored.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_dns::zone::Name;
use grapevine_replication::{FileBaseline, Write};

use super::waiter::Waiter;
use crate::node::Ticket;

/// The baselines on disk, and the baselines on their way there.
#[derive(Debug, Default)]
pub(super) struct FileBaselines {
    stored: BTreeMap<Name, Arc<[u8]>>,
    /// Baselines of commands that are not staged yet.
    waiting: BTreeMap<Ticket, FileBaseline>,
    /// Baselines being written, in order.
    under_way: Vec<(Ticket, FileBaseline)>,
}

impl FileBaselines {
    /// Begins with the baselines that the store kept.
    pub(super) fn new(saved: &[FileBaseline]) -> FileBaselines {
        let stored =
            saved.iter().filter_map(|baseline| Some((baseline.zone.clone(), baseline.baseline.clone()?))).collect();
        FileBaselines { stored, ..FileBaselines::default() }
    }

    /// Keeps a baseline until its command is staged.
    pub(super) fn hold(&mut self, ticket: Ticket, baseline: FileBaseline) {
        self.waiting.insert(ticket, baseline);
    }

    /// Drops the baseline of a command that was answered before it was staged.
    pub(super) fn drop_waiting(&mut self, ticket: Ticket) {
        self.waiting.remove(&ticket);
    }

    /// Whether one of these commands brings a baseline.
    pub(super) fn are_brought_by(&self, waiters: &[Waiter]) -> bool {
        waiters.iter().any(|waiter| waiter.ticket.is_some_and(|ticket| self.waiting.contains_key(&ticket)))
    }

    /// The writes for the baselines of commands that are staged now.
    pub(super) fn stage(&mut self, waiters: &[Waiter]) -> Vec<Write> {
        let start = self.under_way.len();
        for ticket in waiters.iter().filter_map(|waiter| waiter.ticket) {
            self.under_way.extend(self.waiting.remove(&ticket).map(|baseline| (ticket, baseline)));
        }
        self.under_way[start..].iter().map(|(_, baseline)| Write::FileBaseline(baseline.clone())).collect()
    }

    /// The baselines of these commands are on disk.
    pub(super) fn note_stored(&mut self, waiters: &[Waiter]) {
        for FileBaseline { zone, baseline } in self.take(waiters) {
            match baseline {
                Some(baseline) => self.stored.insert(zone, baseline),
                None => self.stored.remove(&zone),
            };
        }
    }

    /// The writes that restore the baselines from before these commands, which are refused.
    pub(super) fn undo(&mut self, waiters: &[Waiter]) -> Vec<Write> {
        let undone = self.take(waiters);
        undone.into_iter().map(|baseline| Write::FileBaseline(self.latest(baseline.zone))).collect()
    }

    /// The baseline of a zone's file once all writes under way are done.
    fn latest(&self, zone: Name) -> FileBaseline {
        let under_way = self.under_way.iter().rev().find(|(_, baseline)| baseline.zone == zone);
        match under_way {
            Some((_, baseline)) => baseline.clone(),
            None => FileBaseline { baseline: self.stored.get(&zone).cloned(), zone },
        }
    }

    fn take(&mut self, waiters: &[Waiter]) -> Vec<FileBaseline> {
        let is_theirs = |of: Ticket| waiters.iter().any(|waiter| waiter.ticket == Some(of));
        self.under_way.extract_if(.., |(ticket, _)| is_theirs(*ticket)).map(|(_, baseline)| baseline).collect()
    }
}

#[cfg(test)]
mod tests;
