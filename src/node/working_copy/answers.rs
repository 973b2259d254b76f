//! The later steps of a save: the node has answered, some time has passed, or a user has decided.

use std::time::Duration;

use grapevine_dns::zone::Name;
use grapevine_membership::report::Decision;
use grapevine_replication::{EditOrigin, EditSource};

use super::file::FileState;
use super::machine::RETRY;
use super::{DirectoryKind, FileEffect, Hold, HoldReason, SavedText, WorkingCopy};
use crate::node::{Applied, CommandError, Part};

impl WorkingCopy {
    /// Handles the node's answer to a command for a text.
    pub(super) fn answered(&mut self, origin: &Name, result: Result<Applied, CommandError>) -> Vec<FileEffect> {
        let Some(file) = self.files.get_mut(origin) else { return Vec::new() };
        let (saved, baseline, decides) = match std::mem::take(&mut file.state) {
            FileState::Asked { saved: Some(saved), baseline, decides } => (saved, *baseline, decides),
            // The next publication shows the deletion of the zone.
            FileState::Asked { saved: None, baseline, decides } if result.is_ok() => {
                file.state = FileState::Asked { saved: None, baseline, decides };
                return Vec::new();
            }
            FileState::Asked { saved: None, .. } => {
                let error = result.err().map_or_default(|error| error.to_string());
                return vec![FileEffect::Reply(Err(error)), FileEffect::Reload(Duration::ZERO)];
            }
            other => {
                file.state = other;
                return Vec::new();
            }
        };
        let applied = match result {
            Ok(applied) => applied,
            Err(error) => return self.refused(saved, &error, decides),
        };
        let taken_out = file.taken_out_by(&saved.text);
        file.baseline = baseline;
        let next = file.next.take();
        let mut effects = self.accept(&saved, Some(&applied), None);
        if !taken_out.is_empty() {
            self.file(origin).taken_out = taken_out;
            effects.push(FileEffect::Shown);
        }
        if decides {
            effects.push(FileEffect::Reply(Ok("the zone now equals the file".to_owned())));
        }
        effects.extend(next.into_iter().flat_map(|next| self.decide(next, false)));
        effects
    }

    fn refused(&mut self, saved: Box<SavedText>, error: &CommandError, decides: bool) -> Vec<FileEffect> {
        let (origin, hash) = (saved.origin().clone(), saved.text.hash);
        // A newer text has precedence over a text that was refused.
        if let Some(next) = self.file(&origin).next.take() {
            return self.decide(next, false);
        }
        let (hold, again) = match error {
            CommandError::ZoneExists(_)
            | CommandError::NotInitialised
            | CommandError::Busy
            | CommandError::HasChanged(_)
            | CommandError::NoSuchZone(_)
            | CommandError::Replaced(_)
            | CommandError::Disowned => {
                self.file(&origin).state = FileState::Waiting { saved };
                let reply = decides.then(|| FileEffect::Reply(Err(error.to_string())));
                return reply.into_iter().chain([FileEffect::Wait(RETRY)]).collect();
            }
            CommandError::NotStored(_) => (Hold::new(HoldReason::NotStored, Some(hash), error.to_string()), true),
            CommandError::Shrinks { lost, records } => (Hold::shrunk(&origin, hash, *lost, *records), false),
            CommandError::Displaces(..) => {
                let reason = format!("{error}; to delete them: `grapevine zone approve {origin}`");
                (Hold::new(HoldReason::Shrunk, Some(hash), reason), false)
            }
            // The reason may be gone already.
            _ if self.file(&origin).has_news && !decides => {
                let hold = self.file(&origin).checked_again.take();
                return self.decide_again(saved, hold);
            }
            _ => (Hold::new(HoldReason::Refused, Some(hash), error.to_string()), false),
        };
        let reply = decides.then(|| FileEffect::Reply(Err(format!("the file is still held: {}", hold.reason))));
        let mut effects = self.hold(&origin, hold, Some(saved));
        effects.extend(reply);
        effects.extend(again.then_some(FileEffect::Wait(RETRY)));
        effects
    }

    /// Repeats an action that was not possible earlier.
    pub(super) fn retry(&mut self, origin: &Name) -> Vec<FileEffect> {
        let Some(file) = self.files.get_mut(origin) else { return Vec::new() };
        match &file.state {
            FileState::Waiting { saved } => {
                let saved = saved.clone();
                self.decide(saved, false)
            }
            FileState::Held { hold, saved: Some(saved) } => match (&hold.cause, saved.text.marker) {
                (HoldReason::UnknownVersion, Some(marker)) => vec![FileEffect::Find(marker)],
                (HoldReason::NotStored | HoldReason::Refused, _) => {
                    let (saved, hold) = (saved.clone(), hold.clone());
                    self.decide_again(saved, Some(hold))
                }
                _ => Vec::new(),
            },
            FileState::Asked { .. } => {
                file.has_news = true;
                Vec::new()
            }
            _ => Vec::new(),
        }
    }

    /// Decides again what to do with a text that was refused. Until the node has answered, `hold` is shown.
    fn decide_again(&mut self, saved: Box<SavedText>, hold: Option<Box<Hold>>) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        let effects = self.decide(saved, false);
        let file = self.file(&origin);
        if !matches!(file.state, FileState::Held { .. }) {
            file.checked_again = hold;
        }
        effects
    }

    /// Executes a user's decision about a held file.
    pub(super) fn decided(&mut self, origin: &Name, decision: Decision) -> Vec<FileEffect> {
        let Some(FileState::Held { hold, saved }) = self.files.get(origin).map(|file| &file.state) else {
            let message = format!("no file of zone {origin} is held; `grapevine status` lists those that are");
            return vec![FileEffect::Reply(Err(message))];
        };
        let (cause, reason, saved) = (hold.cause.clone(), hold.reason.clone(), saved.clone());
        match (decision, cause, saved) {
            (Decision::Reject, HoldReason::Unwritable | HoldReason::NotStored, _) => {
                vec![FileEffect::Reply(Err(reason))]
            }
            (Decision::Reject, HoldReason::Missing, _) if self.kind == DirectoryKind::Declared => {
                self.files.remove(origin);
                vec![FileEffect::Reply(Ok("the zone stays, and this directory no longer declares it".to_owned()))]
            }
            (Decision::Reject, ..) if self.kind == DirectoryKind::Declared => vec![FileEffect::Reply(Err(
                "the file belongs to a declared directory, where Grapevine writes nothing: restore it there".to_owned(),
            ))],
            (Decision::Reject, ..) if self.is_shared(origin) => vec![FileEffect::Reply(Err(
                "other zones or a hard link share the file, so Grapevine does not write it: correct it there"
                    .to_owned(),
            ))],
            (Decision::Reject, ..) => vec![FileEffect::Restore],
            (Decision::Approve, HoldReason::Missing, _) => {
                let command = Part::Delete(origin.clone()).into_command(EditSource::new(EditOrigin::File));
                let file = self.file(origin);
                file.state = FileState::Asked { saved: None, baseline: Box::new(file.baseline.clone()), decides: true };
                vec![FileEffect::Ask(Box::new(command))]
            }
            (Decision::Approve, cause, Some(saved)) if cause.is_approvable() => {
                let (is_served, is_marked) = (self.served(origin).is_some(), saved.text.marker.is_some());
                let mut effects = match (&cause, self.kind) {
                    (_, DirectoryKind::Declared) if is_served => self.declare(saved, true),
                    (HoldReason::Drift, DirectoryKind::Edited) if is_served => self.revert(saved),
                    (HoldReason::Restored | HoldReason::UnknownVersion, DirectoryKind::Edited)
                        if is_served && is_marked =>
                    {
                        self.revert(saved)
                    }
                    (HoldReason::Restored | HoldReason::UnknownVersion, DirectoryKind::Edited) if is_served => {
                        self.declare(saved, true)
                    }
                    _ => self.decide(saved, true),
                };
                match &mut self.file(origin).state {
                    FileState::Asked { decides, .. } => *decides = true,
                    FileState::Held { hold, .. } => {
                        let message = format!("the file is still held: {}", hold.reason);
                        effects.push(FileEffect::Reply(Err(message)));
                    }
                    _ => effects.push(FileEffect::Reply(Ok("the zone equals the file already".to_owned()))),
                }
                effects
            }
            (Decision::Approve, HoldReason::Errors, _) => vec![FileEffect::Reply(Err(
                "a file with errors cannot be approved: correct it and save, or reject it".to_owned(),
            ))],
            (Decision::Approve, ..) => vec![FileEffect::Reply(Err(reason))],
        }
    }
}
