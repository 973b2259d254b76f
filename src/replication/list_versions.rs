//! New versions of a packed blocklist as new incarnations.
//!
//! A refresh that changes one name in a hundred rewrites half of the shards of a name set. As a batch, with the old and the
//! new shards, that is as large as the whole set, and stays in the log and the journal. An incarnation is stored and
//! transferred in chunks, and leaves nothing of the one before. Unlike a whole zone, it can still be edited.

use grapevine_dns::zone::{Name, NameEntry, Zone};

use crate::replica::{check_content, check_receivable};
use crate::state::ZoneState;
use crate::{Author, ListedZone, Metazone, Replica, StageError, Staged, ZoneReplica, signing_plans};

/// The most bytes of changed names, old and new, in a refresh that is an edit.
const MAX_EDIT_BYTES: usize = 256 << 10;

impl Replica {
    /// Whether this version of a list differs too much from the served one for an edit, or has no base for an edit: the
    /// last version is listed but has not arrived, and may be lost with its node. A node that has no version at all cannot
    /// check the new one, so it needs `is_approved`.
    pub fn is_new_list_version(&self, content: &Zone, is_approved: bool) -> bool {
        let origin = content.origin();
        let Some(served) = self.current(origin).map(ZoneReplica::snapshot) else {
            return is_approved && content.has_name_set() && self.metazone().of(origin).next().is_some();
        };
        // The plan of a zone that is about to be signed must stay.
        if !signing_plans(served).is_empty() {
            return false;
        }
        if self.serving(origin).is_none() {
            return content.has_name_set() || served.has_name_set();
        }
        let size = |name: Option<NameEntry<'_>>| name.map_or(0, |name| name.block().as_bytes().len());
        let mut bytes = 0;
        content.has_name_set()
            && served.differing(content).any(|(old, new)| {
                bytes += size(old) + size(new);
                bytes > MAX_EDIT_BYTES
            })
    }

    /// Stages an incarnation with this content. It replaces the served one, all other packed ones, and those that are not here.
    pub fn stage_list_version(&mut self, content: &Zone, by: Author) -> Result<Staged, StageError> {
        check_content(content)?;
        check_receivable(content)?;
        let origin = content.origin();
        let serving = self.serving(origin).map(|zone| zone.state().incarnation());
        let after_deletion = self.metazone().stub(origin).map_or(0, |stub| stub.generation + 1);
        let generation = self.next_generation(origin).max(after_deletion);
        // A version that has not arrived may have the next serial and this content, and so the same ID.
        let serials = self.last_serial(origin).unwrap_or_default() + 1..;
        let mut states = serials.map(|serial| ZoneState::genesis(content, generation, serial));
        let state = states.find(|state| !self.metazone().contains(state.incarnation())).ok_or(StageError::Busy)?;
        let listed = ListedZone { origin: origin.clone(), generation, incarnation: state.incarnation() };
        let goes = |member: &&ListedZone| {
            let is_packed = self.listed_zone(member.incarnation).is_none_or(|zone| zone.snapshot().has_name_set());
            is_packed || Some(member.incarnation) == serving
        };
        let mut changes = Metazone::list(&listed);
        changes.push(Metazone::list_as_deployed(&listed));
        changes.extend(self.metazone().of(origin).filter(goes).flat_map(|member| self.metazone().remove(member)));
        self.stage_incarnation(state, &changes, by)
    }

    /// Whether a refresh of this list was concurrent with another one, or with the list's deletion. While a version is
    /// missing, nothing is known: it may be the newest.
    pub fn is_contested_list(&self, origin: &Name) -> bool {
        self.serving(origin).is_some_and(|best| {
            let is_packed = |zone: &ZoneReplica| zone.snapshot().has_name_set();
            is_packed(best)
                && self.metazone().of(origin).all(|member| self.listed_zone(member.incarnation).is_some())
                && (self.was_deleted(best.state().incarnation())
                    || signing_plans(best.snapshot()).is_empty() && self.listed_where(origin, is_packed).len() > 1)
        })
    }

    /// Settles a contested list: the deletion wins unless the list is still subscribed, and otherwise the served version.
    ///
    /// That version is listed anew. If the others were only removed, two nodes that disagree could remove all of them.
    pub fn stage_settle_list(&mut self, origin: &Name, is_subscribed: bool, by: Author) -> Result<Staged, StageError> {
        let best = self.serving(origin).ok_or(StageError::NoSuchZone)?;
        if !is_subscribed && self.was_deleted(best.state().incarnation()) {
            return self.stage_delete(origin, by);
        }
        let content = Zone::clone(best.snapshot());
        self.stage_list_version(&content, by.noting("concurrent refreshes settled".to_owned()))
    }

    /// Whether a state that arrives may be a version of a list that was replaced here. The usual one is newer and unedited.
    pub(super) fn may_be_replaced_list(&self, state: &ZoneState) -> bool {
        let current = self.current(state.zone()).filter(|zone| zone.snapshot().has_name_set());
        current.is_some_and(|zone| state.version().total() > 1 || state.serial() < zone.state().serial())
    }
}
