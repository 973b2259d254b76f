//! The digest over all zones, and when each zone last changed.

use std::collections::BTreeMap;

use crate::digest::Accumulator;
use crate::{Digest, IncarnationId, VersionHash};

/// Counts the changes of zones since this process started. Other nodes count differently.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct ChangeNumber(u64);

/// The contribution of an incarnation: its id, the digest of its content, and its version.
type Print = [u8; 40];

/// The digest over all incarnations. It covers their versions, so an edit that restores earlier content still changes it.
#[derive(Clone, Debug, Default)]
pub(super) struct Root {
    prints: BTreeMap<IncarnationId, (Print, ChangeNumber)>,
    sum: Accumulator,
    last_change: ChangeNumber,
}

impl Root {
    pub(super) fn digest(&self) -> Digest {
        self.sum.finish(b"")
    }

    pub(super) fn last_change(&self) -> ChangeNumber {
        self.last_change
    }

    pub(super) fn last_change_of(&self, incarnation: IncarnationId) -> Option<ChangeNumber> {
        self.prints.get(&incarnation).map(|(_, change)| *change)
    }

    /// Counts it as a change that an incarnation is served from now on. The digest stays.
    pub(super) fn note_served(&mut self, incarnation: IncarnationId) {
        if let Some((_, change)) = self.prints.get_mut(&incarnation) {
            self.last_change.0 += 1;
            *change = self.last_change;
        }
    }

    /// Replaces the contribution of an incarnation. `None` removes it.
    pub(super) fn set(&mut self, incarnation: IncarnationId, fingerprint: Option<(Digest, VersionHash)>) {
        let new = fingerprint.map(|(digest, version)| {
            let mut print = [0; 40];
            print[..16].copy_from_slice(&incarnation.0);
            print[16..32].copy_from_slice(&digest.0);
            print[32..].copy_from_slice(&version);
            print
        });
        if self.prints.get(&incarnation).map(|(old, _)| *old) == new {
            return;
        }
        self.last_change.0 += 1;
        if let Some((old, _)) = self.prints.remove(&incarnation) {
            self.sum.remove([&old, b""]);
        }
        if let Some(new) = new {
            self.sum.add([&new, b""]);
            self.prints.insert(incarnation, (new, self.last_change));
        }
    }
}
