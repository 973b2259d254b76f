//! The set of private zones. `ZonePrivacy` in the crate `configuration` has the design.

use std::collections::BTreeSet;
use std::sync::Arc;

use rpds::HashTrieSetSync;

use super::Name;

/// The names of the private zones. A copy is cheap.
#[derive(Clone, Debug, Default)]
pub struct PrivateZones {
    rows: HashTrieSetSync<Name>,
    /// See [`super::ZoneSet::remembered_private`].
    remembered: Arc<BTreeSet<Name>>,
}

impl PrivateZones {
    /// Whether a zone is private, or the overlay of a private one. The zone need not exist.
    #[inline]
    pub fn contains(&self, origin: &Name) -> bool {
        !self.is_empty() && self.look_up(origin)
    }

    /// Whether no zone is private.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.remembered.is_empty()
    }

    fn look_up(&self, origin: &Name) -> bool {
        if origin.has_view() {
            return self.look_up(&origin.without_view());
        }
        self.rows.contains(origin) || self.remembered.contains(origin)
    }

    /// Whether this is an unchanged copy of another value. It takes constant time.
    pub fn is_copy_of(&self, other: &PrivateZones) -> bool {
        self.rows.ptr_eq(&other.rows) && self.remembered == other.remembered
    }

    /// All of them.
    pub fn origins(&self) -> BTreeSet<Name> {
        self.rows.iter().chain(self.remembered.iter()).cloned().collect()
    }

    /// Follows the row of a zone.
    pub fn set(&mut self, origin: Name, is_private: bool) {
        if is_private {
            self.rows.insert_mut(origin);
        } else {
            self.rows.remove_mut(&origin);
        }
    }

    /// The zones that are private although no row says so.
    pub fn remembered(&self) -> &Arc<BTreeSet<Name>> {
        &self.remembered
    }

    /// Replaces those zones.
    pub fn remember(&mut self, origins: &Arc<BTreeSet<Name>>) {
        self.remembered = Arc::clone(origins);
    }
}

/// Why a text that says "private" is refused for a public zone. Only `zone set` checks that no other server keeps answering for it.
pub fn marked_but_public(origin: &Name) -> String {
    format!(
        "the text says `[private]`, but the zone {origin} is public; run `grapevine zone set {origin} private`, or remove that \
         comment"
    )
}
