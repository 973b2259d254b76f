//! The state of one zone file.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::master::Marker;
use grapevine_dns::zone::{Name, RecordKey, Zone};

use super::baseline::Baseline;
use super::{Hold, HoldReason, SavedText, SharedFile, Text, TextHash, marker_of};

/// The number of versions that are kept in memory of those that a file contained recently. Most saves are made from one
/// of them.
const MAX_SHOWN: usize = 4;

/// All information about one zone file.
#[derive(Debug, Default)]
pub(super) struct File {
    /// The part that survives restarts.
    pub(super) baseline: Baseline,
    /// The text that was accepted or written last. `None` if this node has never accepted or written the file.
    pub(super) accepted: Option<Accepted>,
    /// The zone that the file contained at the start of the node, when it was offered to the cluster, and its marker.
    pub(super) offered: Option<Box<(Zone, Option<Marker>)>>,
    /// The text of a file that is never written: one in a declared directory, or one that other zones have too.
    pub(super) declared: Option<Box<Text>>,
    /// The other zones that have the file.
    pub(super) shared: Option<SharedFile>,
    /// The marker in the text that the zone has, or last had, in common with others.
    pub(super) common_marker: Option<Marker>,
    shown: VecDeque<Arc<Zone>>,
    /// The zone's serial after this file's last edit. A published version with a lower serial lacks the edit and must
    /// not be written into the file.
    pub(super) applied: u64,
    /// Whether the file is known to equal the version of the zone that its marker names.
    pub(super) agrees: bool,
    /// Whether parts of the file may be older than others, because a crash interrupted a write.
    pub(super) is_half_written: bool,
    pub(super) state: FileState,
    /// A text that was saved while an earlier one was being handled.
    pub(super) next: Option<Box<SavedText>>,
    /// The hold whose reason is being checked again. The file stays in the list of held files in the meantime.
    pub(super) checked_again: Option<Box<Hold>>,
    /// The records that the last save took out together with the marker, see [`super::kept`].
    pub(super) taken_out: Vec<RecordKey>,
    /// Whether the zone or the cluster's settings have changed since the node was asked.
    pub(super) has_news: bool,
}

/// A text in the file that needs no further action.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Accepted {
    pub(super) hash: TextHash,
    pub(super) marker: Option<Marker>,
}

/// The current step in handling a file.
#[derive(Debug, Default)]
pub(super) enum FileState {
    /// Nothing to do. Changes of the zone are written into the file.
    #[default]
    Settled,
    /// The file is missing or has errors. A program may still be writing it, so it is read again later.
    Suspect { since: Duration, hash: Option<TextHash> },
    /// The version that a text was made from is being looked up by its marker.
    Seeking { saved: Box<SavedText>, marker: Marker },
    /// The node was asked to execute the command for a text.
    Asked { saved: Option<Box<SavedText>>, baseline: Box<Baseline>, decides: bool },
    /// The node accepts no edits yet, or not this one.
    Waiting { saved: Box<SavedText> },
    /// The text was never part of the cluster's zone. It is copied to another file, and then the zone replaces it.
    Replaced { saved: Box<SavedText> },
    /// The file is held. Its text is kept until a user decides.
    Held { hold: Box<Hold>, saved: Option<Box<SavedText>> },
}

impl File {
    /// The file of a zone that this node had before its restart.
    pub(super) fn remembered(baseline: Baseline) -> File {
        let accepted = Some(Accepted { hash: baseline.text, marker: baseline.marker() });
        File { baseline, accepted, ..File::default() }
    }

    pub(super) fn is_known(&self) -> bool {
        self.accepted.is_some()
    }

    /// Whether the zone was written to this file, or offered to the cluster from it.
    pub(super) fn was_the_zones(&self) -> bool {
        self.is_known() || self.offered.is_some()
    }

    pub(super) fn hold(&self) -> Option<&Hold> {
        match &self.state {
            FileState::Held { hold, .. } => Some(hold),
            FileState::Settled | FileState::Suspect { .. } => None,
            _ => self.checked_again.as_deref(),
        }
    }

    /// Whether the node refuses the text, or may do so: a change of the zone or of the settings can remove the reason.
    pub(super) fn may_be_refused(&self) -> bool {
        match &self.state {
            FileState::Held { hold, .. } => hold.cause == HoldReason::Refused,
            state => matches!(state, FileState::Asked { saved: Some(_), .. }),
        }
    }

    /// Records that the file contains this version of the zone.
    pub(super) fn shows(&mut self, zone: &Arc<Zone>) {
        self.shown.retain(|shown| marker_of(shown) != marker_of(zone));
        self.shown.push_back(Arc::clone(zone));
        self.shown.drain(..self.shown.len().saturating_sub(MAX_SHOWN));
    }

    /// Records that this version is served. After a repair its content can differ from before.
    pub(super) fn is_served(&mut self, zone: &Zone) {
        let differs = |shown: &Arc<Zone>| !shown.has_same_content(zone);
        self.agrees &= !self.shown(marker_of(zone)).is_some_and(differs);
    }

    /// A version that the file contained recently.
    pub(super) fn shown(&self, marker: Marker) -> Option<&Arc<Zone>> {
        self.shown.iter().rev().find(|zone| marker_of(zone) == marker)
    }

    /// Whether a text with this marker and without any change restores an older version: the text that it replaces had
    /// a newer one.
    pub(super) fn is_put_back_to(&self, marker: Marker) -> bool {
        let last = self.accepted.and_then(|accepted| accepted.marker);
        last.is_some_and(|last| last != marker && grapevine_dns::zone::serial_gt(last.serial, marker.serial))
    }
}

impl SavedText {
    pub(super) fn origin(&self) -> &Name {
        self.text.zone.origin()
    }
}
