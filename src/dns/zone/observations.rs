//! The observation marks of a zone, beside its written records. [`crate::observation`] gives them their meaning.

use std::sync::Arc;

use rpds::RedBlackTreeMapSync;

use super::{Name, Rdata, RecordType, Zone, served_serial};

/// The first bytes of an observation mark. Other marks begin with a record type, and no record has type 0.
pub const OBSERVATION_PREFIX: [u8; 2] = [0, 0];

/// Whether a replicated entry is an observation mark.
pub fn is_observation_mark(rtype: RecordType, rdata: &Rdata) -> bool {
    rtype == RecordType::RESERVED && rdata.as_wire().starts_with(&OBSERVATION_PREFIX)
}

impl Zone {
    /// Whether any name has observations.
    pub fn has_observations(&self) -> bool {
        !self.observations.is_empty()
    }

    /// The observation marks of a name, sorted.
    pub fn observation_marks(&self, owner: &Name) -> &[Rdata] {
        self.observations.get(owner).map_or(&[], |marks| marks)
    }

    /// The names with observations, in canonical order.
    pub fn observed_names(&self) -> impl Iterator<Item = &Name> {
        self.observations.keys()
    }

    /// Replaces the observation marks of a name.
    pub fn set_observation_marks(&mut self, owner: &Name, mut marks: Vec<Rdata>) {
        marks.sort_unstable();
        marks.dedup();
        if self.observation_marks(owner) == marks {
            return;
        }
        if marks.is_empty() {
            self.observations.remove_mut(owner);
        } else {
            self.observations.insert_mut(owner.clone(), marks.into());
        }
    }

    /// Applies a change to this copy of the zone.
    #[cfg(any(test, feature = "testing"))]
    pub fn change_observations(&mut self, change: &super::ObservationChange) {
        let super::ObservationChange { owner, remove, add } = change;
        let kept = self.observation_marks(owner).iter().filter(|mark| !remove.contains(mark));
        self.set_observation_marks(owner, kept.chain(add).cloned().collect());
    }

    /// The names whose observations differ in another version.
    pub fn differing_observations(&self, other: &Zone) -> Vec<Name> {
        if self.observations.ptr_eq(&other.observations) {
            return Vec::new();
        }
        let (mut names, mut theirs) = (Vec::new(), other.observations.iter().peekable());
        for (owner, marks) in &self.observations {
            while let Some((only_there, _)) = theirs.next_if(|(name, _)| *name != owner && *name < owner) {
                names.push(only_there.clone());
            }
            if theirs.next_if(|(name, _)| *name == owner).is_none_or(|(_, there)| there != marks) {
                names.push(owner.clone());
            }
        }
        names.extend(theirs.map(|(name, _)| name.clone()));
        names
    }

    /// The serial after the last edit that this node has applied. Only observations have followed it.
    pub fn edited_serial(&self) -> u64 {
        self.last_edit.map_or(self.serial(), |(serial, _)| serial)
    }

    /// The version after that edit.
    pub fn edited_version(&self) -> [u8; 8] {
        self.last_edit.map_or(self.version(), |(_, version)| version)
    }

    /// Notes the serial and the version after the last edit, or `None` if they are the zone's own.
    pub fn set_last_edit(&mut self, last_edit: Option<(u64, [u8; 8])>) {
        self.last_edit = last_edit;
    }

    /// Whether this is the served serial, or only observations have followed it.
    pub fn is_unedited_since(&self, serial: u32) -> bool {
        u64::from(served_serial(self.serial()).wrapping_sub(serial)) <= self.serial() - self.edited_serial()
    }

    /// The zone that this one is derived from. `None` if it is not derived.
    pub fn derived_from(&self) -> Option<&Arc<Zone>> {
        self.written.as_ref()
    }

    /// The written overlay, if this is the served zone of a view.
    pub fn overlay(&self) -> Option<&Arc<Zone>> {
        self.derived_from().filter(|written| written.is_overlay())
    }

    /// Gives the zone the observations of another form of the same version.
    pub fn share_observations(&mut self, other: &Zone) {
        self.observations = other.observations.clone();
    }

    /// Marks the zone as derived from another one.
    pub fn set_derived_from(&mut self, written: Arc<Zone>) {
        (self.observations, self.written) = (written.observations.clone(), Some(written));
    }
}

/// The sorted marks of each name that has any. Clones share them.
pub(super) type ObservationMarks = RedBlackTreeMapSync<Name, Arc<[Rdata]>>;
