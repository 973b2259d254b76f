//! Notes about zone files, stored in the same write as the edit that a file asks for.
//!
//! After a crash both are there or neither, so a saved file is neither lost nor applied twice. If an edit is taken
//! back, the previous note is restored.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_dns::zone::Name;
use grapevine_replication::{FileNote, Write};

use super::waiter::Waiter;
use crate::node::Ticket;

/// The notes on disk, and the notes on their way there.
#[derive(Debug, Default)]
pub(super) struct FileNotes {
    stored: BTreeMap<Name, Arc<[u8]>>,
    /// Notes of commands that are not staged yet.
    waiting: BTreeMap<Ticket, FileNote>,
    /// Notes being written, in order.
    under_way: Vec<(Ticket, FileNote)>,
}

impl FileNotes {
    /// Begins with the notes that the store kept.
    pub(super) fn new(saved: &[FileNote]) -> FileNotes {
        let stored = saved.iter().filter_map(|note| Some((note.zone.clone(), note.note.clone()?))).collect();
        FileNotes { stored, ..FileNotes::default() }
    }

    /// Keeps a note until its command is staged.
    pub(super) fn hold(&mut self, ticket: Ticket, note: FileNote) {
        self.waiting.insert(ticket, note);
    }

    /// Drops the note of a command that was answered before it was staged.
    pub(super) fn drop_waiting(&mut self, ticket: Ticket) {
        self.waiting.remove(&ticket);
    }

    /// Whether one of these commands brings a note.
    pub(super) fn are_brought_by(&self, waiters: &[Waiter]) -> bool {
        waiters.iter().any(|waiter| waiter.ticket.is_some_and(|ticket| self.waiting.contains_key(&ticket)))
    }

    /// The writes for the notes of commands that are staged now.
    pub(super) fn stage(&mut self, waiters: &[Waiter]) -> Vec<Write> {
        let start = self.under_way.len();
        for ticket in waiters.iter().filter_map(|waiter| waiter.ticket) {
            self.under_way.extend(self.waiting.remove(&ticket).map(|note| (ticket, note)));
        }
        self.under_way[start..].iter().map(|(_, note)| Write::FileNote(note.clone())).collect()
    }

    /// The notes of these commands are on disk.
    pub(super) fn note_stored(&mut self, waiters: &[Waiter]) {
        for FileNote { zone, note } in self.take(waiters) {
            match note {
                Some(note) => self.stored.insert(zone, note),
                None => self.stored.remove(&zone),
            };
        }
    }

    /// The writes that restore the notes from before these commands, which are refused.
    pub(super) fn undo(&mut self, waiters: &[Waiter]) -> Vec<Write> {
        let undone = self.take(waiters);
        undone.into_iter().map(|note| Write::FileNote(self.latest(note.zone))).collect()
    }

    /// The note about a zone's file once all writes under way are done.
    fn latest(&self, zone: Name) -> FileNote {
        let under_way = self.under_way.iter().rev().find(|(_, note)| note.zone == zone);
        match under_way {
            Some((_, note)) => note.clone(),
            None => FileNote { note: self.stored.get(&zone).cloned(), zone },
        }
    }

    fn take(&mut self, waiters: &[Waiter]) -> Vec<FileNote> {
        let is_theirs = |of: Ticket| waiters.iter().any(|waiter| waiter.ticket == Some(of));
        self.under_way.extract_if(.., |(ticket, _)| is_theirs(*ticket)).map(|(_, note)| note).collect()
    }
}

#[cfg(test)]
mod tests;
