//! Files that several zones have, such as links to one file for parked domains.
//!
//! A text with relative names says something else for each zone. So the changes of each save are merged into each of them. Grapevine
//! does not write it: an edit of one zone would change the others. A marker in it names a version of one zone only and is ignored,
//! unless the file was marked before it got a hard link and no other zone reads it.

use grapevine_dns::master::Marker;
use grapevine_dns::zone::{Name, Zone};

use super::file::{Accepted, File, FileState};
use super::{FileEffect, Hold, HoldReason, SavedText, Text, WorkingCopy, marker_of};

/// The other zones that have the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SharedFile {
    /// The zones. There is none if only a file outside the directory is linked to this one.
    pub with: Vec<Name>,
    /// Whether the zone's own file is a link, so that it can be removed without taking the text from the others.
    pub is_link: bool,
    /// Whether the file exists.
    pub exists: bool,
}

impl File {
    /// The text that the file has, if Grapevine wrote it before the other zones had it.
    pub(super) fn written_text(&self) -> Option<Text> {
        let accepted = self.accepted.filter(|_| self.agrees)?;
        let zone = Box::new(Zone::clone(self.shown(accepted.marker?)?));
        Some(Text { hash: accepted.hash, marker: None, zone })
    }

    /// The last accepted text, if the file is shared.
    pub(super) fn shared_text(&self) -> Option<Text> {
        self.shared.as_ref().and_then(|_| self.declared.as_deref().cloned().or_else(|| self.written_text()))
    }

    /// Whether others would lose their text with this file.
    pub(super) fn is_needed_by_others(&self) -> bool {
        self.shared.as_ref().is_some_and(|shared| !shared.is_link)
    }
}

impl WorkingCopy {
    /// Records which other zones have this zone's file now. Returns whether that may have begun or ended a hold.
    pub fn share(&mut self, origin: &Name, shared: Option<SharedFile>) -> bool {
        if shared.is_none() && !self.is_shared(origin) {
            return false;
        }
        let file = self.file(origin);
        let is_freed = shared.is_none() && file.hold().is_some_and(|hold| hold.cause == HoldReason::Drift);
        if shared.is_none() {
            // The file can be written again.
            file.declared = None;
        }
        if is_freed {
            file.state = FileState::Settled;
        }
        let gets_no_file = shared.as_ref().is_some_and(|shared| !shared.exists);
        file.shared = shared;
        is_freed || gets_no_file && !self.compare_shared(origin).is_empty()
    }

    /// Records the text of a shared file that was accepted in the node's last run.
    pub fn remember_shared(&mut self, text: Text) {
        let file = self.file(text.zone.origin());
        if file.shared.is_some() {
            file.accepted.get_or_insert(Accepted { hash: text.hash, marker: None });
            file.declared = Some(Box::new(text));
        }
    }

    /// Whether other zones have this zone's file.
    pub fn is_shared(&self, origin: &Name) -> bool {
        self.files.get(origin).is_some_and(|file| file.shared.is_some())
    }

    /// True for a shared file, unless it has this zone's marker and no other zone reads it. Then its saves follow the usual rules.
    pub fn ignores_marker(&self, origin: &Name) -> bool {
        let Some(File { shared: Some(shared), accepted, .. }) = self.files.get(origin).map(Box::as_ref) else {
            return false;
        };
        !shared.with.is_empty() || accepted.is_none_or(|accepted| accepted.marker.is_none())
    }

    /// The marker of a text, unless it names a version of another zone. A program that replaces a link starts from the common
    /// text, and its new file can be read long after the zone has a file of its own.
    pub(super) fn own_marker(&mut self, origin: &Name, marker: Option<Marker>) -> Option<Marker> {
        let served = self.served(origin).map(|served| marker_of(&served));
        let (is_ignored, file) = (self.ignores_marker(origin), self.file(origin));
        if is_ignored {
            file.common_marker = marker.or(file.common_marker);
            return None;
        }
        let is_own = |marker: &Marker| served == Some(*marker) || file.shown(*marker).is_some();
        marker.filter(|marker| file.common_marker != Some(*marker) || is_own(marker))
    }

    /// Compares the zone with its shared file, and reports or clears the difference.
    pub(super) fn compare_shared(&mut self, origin: &Name) -> Vec<FileEffect> {
        let Some(served) = self.served(origin) else { return Vec::new() };
        let Some(file) = self.files.get_mut(origin).filter(|file| served.serial() >= file.applied) else {
            return Vec::new();
        };
        let text = file.shared_text();
        // In a directory that several views have, the zone gets no file.
        let Some(shared) = file.shared.as_ref().filter(|it| text.is_some() || !it.exists) else { return Vec::new() };
        let is_free =
            file.hold().map_or(matches!(file.state, FileState::Settled), |hold| hold.cause == HoldReason::Drift);
        if !is_free {
            return Vec::new();
        }
        if text.as_ref().is_some_and(|text| served.has_same_content(&text.zone)) {
            file.state = FileState::Settled;
        } else {
            let hold = Hold::shared(origin, text.as_ref().map(|text| text.hash), &shared.with);
            drop(self.hold(origin, hold, text.map(SavedText::again)));
        }
        vec![FileEffect::Shown]
    }
}
