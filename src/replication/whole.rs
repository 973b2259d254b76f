//! Whole zones: made elsewhere, and never merged record by record.
//!
//! Such zones are signed, or follow a primary outside the cluster. A signature fits exactly one content and one serial, so
//! neither may change here, and a secondary has exactly the serials of its primary. A new
//! version is another incarnation of the same generation, and its first state never changes. One edit of the metazone
//! lists it and removes the version before. If several nodes receive new versions at once, the one with the highest
//! serial wins everywhere, and the others are removed from the metazone.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use grapevine_dns::zone::{Change, Name, Zone, serial_gt, served_serial};

use crate::replica::check_content;
use crate::serial_falls::with_fall_counted;
use crate::state::ZoneState;
use crate::{
    Author, Changed, EditError, IncarnationId, ListedZone, Metazone, MetazoneDraft, Replica, StageError, Staged,
    Wanted, Write, ZoneReplica,
};

/// The number of serials (RFC 1982). That far above, the served serial is the same again.
const SERIAL_ROUND: u64 = 1 << 32;

/// The outcome of replacing the served version with another.
#[derive(Debug, Default)]
pub struct Replacement {
    /// The writes to store; `None` if exactly this version is served already.
    pub staged: Option<Staged>,
    /// Whether the version replaces different content with the same serial, which secondaries do not notice.
    pub same_serial: bool,
}

/// Where a new version of a whole zone comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WholeSource {
    /// A program that signs it.
    Signer,
    /// A primary outside the cluster. It need not be signed.
    Primary,
    /// The same, but the zone has expired, or comes from another primary now: its serial may be any.
    PrimaryAnew,
}

impl WholeSource {
    fn is_primary(self) -> bool {
        self != WholeSource::Signer
    }
}

/// Orders two incarnations of one generation. All nodes serve the greater one.
pub(super) fn precedence(one: &ZoneState, other: &ZoneState) -> Ordering {
    let signed = || one.served().signed_since().cmp(&other.served().signed_since());
    let ids = || one.incarnation().cmp(&other.incarnation());
    one.serial().cmp(&other.serial()).then_with(signed).then_with(ids)
}

impl Replica {
    /// The incarnation that is served under a name, or will be as soon as possible. Until a listed one has arrived,
    /// that is the previous one.
    pub fn current(&self, origin: &Name) -> Option<&ZoneReplica> {
        self.metazone().of(origin).next()?;
        let before = || self.retired.get(self.in_service.get(origin)?);
        self.serving(origin).or_else(before)
    }

    /// Whether this is a whole zone, so that single records cannot be edited here.
    pub fn is_whole(&self, origin: &Name) -> bool {
        self.current(origin).is_some_and(|zone| self.is_whole_version(zone))
    }

    /// Whether this is a version of a whole zone.
    pub fn is_whole_version(&self, zone: &ZoneReplica) -> bool {
        zone.snapshot().is_signed() || self.metazone().is_mirrored(zone.state().incarnation())
    }

    /// Drafts that a whole zone gets no versions from elsewhere any more. If it is not signed, it is edited by records from then on.
    ///
    /// The incarnation is listed with the next generation, so a concurrent version neither removes nor outranks it.
    pub fn draft_adoption(&self, draft: &mut MetazoneDraft, origin: &Name) {
        let (metazone, mut changes) = (self.metazone(), Vec::new());
        let served = self.serving(origin).and_then(|zone| metazone.get(zone.state().incarnation()));
        // A concurrent primary zone can be served in place of the transferred one.
        let has_transfer = served.is_some() && metazone.of(origin).any(|it| metazone.is_mirrored(it.incarnation));
        if let Some(member) = served.or(metazone.of(origin).next()).filter(|_| has_transfer || self.is_whole(origin)) {
            let adopted = ListedZone { generation: self.next_generation(origin) + 1, ..member.clone() };
            changes.extend(Metazone::list(&adopted).into_iter().chain(metazone.remove(member)));
            changes.extend(metazone.is_deployed(member.incarnation).then(|| Metazone::list_as_deployed(&adopted)));
        }
        draft.extend(changes);
    }

    /// The removal of the transferred versions of a zone, if the metazone also lists an adopted or new zone with its name.
    pub fn draft_removal_of_transfers(&self, origin: &Name) -> Option<MetazoneDraft> {
        let metazone = self.metazone();
        let (transfers, others): (Vec<_>, Vec<_>) =
            metazone.of(origin).partition(|it| metazone.is_mirrored(it.incarnation));
        let mut draft =
            MetazoneDraft::of_entries(transfers.iter().flat_map(|listed| metazone.remove(listed)).collect());
        draft.note(format!("transferred versions of zone {origin} dropped"));
        (!transfers.is_empty() && !others.is_empty()).then_some(draft)
    }

    /// Stages a version of a whole zone, with exactly the serial of its SOA. It replaces the served version, or creates
    /// the zone. `changes` are made in the same edit of the metazone.
    pub fn stage_replace(
        &mut self,
        content: &Zone,
        from: WholeSource,
        mut changes: Vec<Change>,
        by: Author,
    ) -> Result<Replacement, StageError> {
        if self.is_metazone_staged() {
            return Err(StageError::Busy);
        }
        let origin = content.origin();
        let Some((state, same_serial)) = self.next_version(content, from)? else {
            return Ok(Replacement::default());
        };
        let incarnation = state.incarnation();
        let before = self.current(origin).map(|zone| served_serial(zone.state().serial()));
        let outdated = self.outdated_by(origin, incarnation);
        let listed = ListedZone { origin: origin.clone(), generation: self.next_generation(origin), incarnation };
        changes.extend(Metazone::list(&listed));
        changes.extend(from.is_primary().then(|| Metazone::list_as_mirrored(&listed)));
        changes.extend(outdated.iter().flat_map(|member| self.metazone().remove(member)));
        let given = content.soa().serial;
        let note = match before {
            Some(before) => format!("version {given} replaced {before}"),
            None => format!("zone {origin} created as a whole"),
        };
        let staged = self.stage_incarnation(state, &changes, by.noting(note))?;
        Ok(Replacement { staged: Some(staged), same_serial })
    }

    /// Whether [`Replica::stage_replace`] would change anything.
    pub fn may_replace(&self, content: &Zone, from: WholeSource) -> Result<bool, StageError> {
        Ok(self.next_version(content, from)?.is_some())
    }

    /// Checks a new version of a whole zone. Returns its state and [`Replacement::same_serial`]; `None` if it is served already.
    fn next_version(&self, content: &Zone, from: WholeSource) -> Result<Option<(ZoneState, bool)>, StageError> {
        let origin = content.origin();
        if !content.is_signed() && from == WholeSource::Signer {
            let reason = format!("zone {origin} has no signature over its SOA, so its records are edited one by one");
            return Err(if self.is_whole(origin) { StageError::Whole } else { EditError::Invalid(reason).into() });
        }
        // A zone that is edited here does not become a mirror by itself.
        let rank = |it: &&ListedZone| (it.generation, self.metazone().is_mirrored(it.incarnation));
        let is_adopted = self.metazone().of(origin).max_by_key(rank).is_some_and(|it| !rank(&it).1);
        if from.is_primary() && (is_adopted || self.current(origin).is_some_and(|zone| !self.is_whole_version(zone))) {
            return Err(StageError::ZoneExists);
        }
        check_content(content)?;
        let current = self.current(origin);
        let begins_anew = from == WholeSource::PrimaryAnew || from == WholeSource::Primary && current.is_none();
        let serial = if begins_anew { self.any_serial(content) } else { self.exact_serial(content)? };
        let generation = self.next_generation(origin);
        let mut state = ZoneState::genesis(content, generation, serial);
        let same_serial = current.is_some_and(|zone| zone.state().serial() == serial);
        if let Some(current) = current.filter(|_| same_serial) {
            if current.state().incarnation() == state.incarnation() {
                return Ok(None);
            }
            if begins_anew {
                // The serial has come round once more, so this version is the newer one on all nodes.
                state = ZoneState::genesis(content, generation, serial + SERIAL_ROUND);
            } else if !self.is_whole_version(current) || precedence(&state, current.state()).is_lt() {
                let given = content.soa().serial;
                return Err(StageError::OldSerial { given, served: given });
            }
        }
        Ok(Some((state, same_serial)))
    }

    /// Stages the removal of versions that lost to the one served; `None` if there are none.
    pub fn stage_drop_outdated(&mut self, origin: &Name, by: Author) -> Result<Option<Staged>, StageError> {
        let outdated = self.outdated(origin);
        let dropped = BTreeSet::from_iter(outdated.iter().chain(self.yielding(origin)).chain(self.superseded(origin)));
        let changes = Vec::from_iter(dropped.into_iter().flat_map(|listed| self.metazone().remove_listing(listed)));
        if changes.is_empty() {
            return Ok(None);
        }
        self.stage_metazone(&changes, by.noting(format!("older versions of zone {origin} dropped"))).map(Some)
    }

    /// Whether a version that lost has the same serial as the one served.
    pub fn is_tied(&self, origin: &Name) -> bool {
        let Some(best) = self.serving(origin) else { return false };
        let serial = |member: &ListedZone| self.zones.get(&member.incarnation).map(|zone| zone.state().serial());
        self.outdated(origin).iter().any(|member| serial(member) == Some(best.state().serial()))
    }

    /// The 64-bit serial that is served as exactly the one of the whole zone, and is not below any known serial of the
    /// name.
    pub(super) fn exact_serial(&self, content: &Zone) -> Result<u64, StageError> {
        let given = content.soa().serial;
        let shown = self.last_serial(content.origin()).map(served_serial);
        match shown.filter(|&shown| given != shown && !serial_gt(given, shown)) {
            Some(served) => Err(StageError::OldSerial { given, served }),
            None => Ok(self.any_serial(content)),
        }
    }

    /// The same, also if clients see a lower serial than before.
    fn any_serial(&self, content: &Zone) -> u64 {
        let given = content.soa().serial;
        let Some(last) = self.last_serial(content.origin()) else { return given.into() };
        let serial = last + u64::from(given.wrapping_sub(served_serial(last)));
        with_fall_counted(serial, last, || self.metazone().has_had_overlay(content.origin()))
    }

    /// The highest known serial of a name.
    pub(super) fn last_serial(&self, origin: &Name) -> Option<u64> {
        let current = self.current(origin).map(|zone| zone.state().serial());
        let served = self.served.get(origin).map(|zone| zone.serial());
        current.max(served).max(self.metazone().deleted_serial(origin))
    }

    pub(super) fn next_generation(&self, origin: &Name) -> u64 {
        let listed = self.metazone().of(origin).map(|member| member.generation).max();
        listed.unwrap_or_else(|| self.metazone().stub(origin).map_or(1, |stub| stub.generation + 1))
    }

    /// The versions that a new one replaces in the metazone: the served one and others that are here. A listed version
    /// that has not arrived may be newer, so it stays.
    fn outdated_by(&self, origin: &Name, new: IncarnationId) -> Vec<ListedZone> {
        let serving = self.serving(origin).map(|zone| zone.state().incarnation());
        let goes = |zone: &ZoneReplica| self.is_whole_version(zone) || Some(zone.state().incarnation()) == serving;
        self.listed_where(origin, |zone| zone.state().incarnation() != new && goes(zone))
    }

    /// The listed versions of a whole zone that lost.
    fn outdated(&self, origin: &Name) -> Vec<ListedZone> {
        let several = self.metazone().of(origin).nth(1).is_some();
        let Some(best) = self.serving(origin).filter(|best| several && self.is_whole_version(best)) else {
            return Vec::new();
        };
        let best = best.state().incarnation();
        self.listed_where(origin, |zone| self.is_whole_version(zone) && zone.state().incarnation() != best)
    }

    fn superseded(&self, origin: &Name) -> impl Iterator<Item = &ListedZone> {
        let served = self.serving(origin).and_then(|zone| self.metazone().get(zone.state().incarnation()));
        served.into_iter().flat_map(|member| self.metazone().superseded_by(member))
    }

    pub(super) fn listed_where(&self, origin: &Name, so: impl Fn(&ZoneReplica) -> bool) -> Vec<ListedZone> {
        let is_meant = |member: &&ListedZone| self.listed_zone(member.incarnation).is_some_and(&so);
        self.metazone().of(origin).filter(is_meant).cloned().collect()
    }

    /// Requests an edit if the metazone lists versions that lost, or if a merge has brought records or the zone back.
    pub(super) fn note_contested(&mut self, origin: &Name) {
        let zone = || origin.clone();
        let may_be_unused =
            |id| self.was_deleted(id) || self.metazone().is_mirrored(id) && self.metazone().stub(origin).is_some();
        if self.serving(origin).is_some_and(|served| may_be_unused(served.state().incarnation())) {
            self.wanted.insert(Wanted::DeleteIfUnused { zone: zone() });
        }
        let is_outdated = !self.outdated(origin).is_empty()
            || self.superseded(origin).next().is_some()
            || self.is_contested_list(origin)
            || self.yielding(origin).next().is_some();
        let outdated = is_outdated.then(|| Wanted::DropOutdated { zone: zone() });
        let is_wrong = !self.withdrawal(origin).is_empty() || !self.stranded_updates(origin).update.is_empty();
        let returned = is_wrong.then(|| Wanted::Withdraw { zone: zone() });
        if outdated.is_some() || returned.is_some() {
            self.contested.insert(zone());
            self.wanted.extend(outdated.into_iter().chain(returned));
        } else if !self.contested.is_empty() {
            self.contested.remove(origin);
        }
    }

    /// Whether a whole zone had replaced this incarnation here. This node may have edited it before, and has forgotten
    /// the numbers of its edits.
    pub(super) fn was_replaced(&self, state: &ZoneState) -> bool {
        !state.served().is_signed() && !self.metazone().is_mirrored(state.incarnation()) && self.is_whole(state.zone())
    }

    /// Adds a version that was stored without an edit of the metazone, because another node had listed it before.
    pub(super) fn adopt_listed(&mut self, zone: ZoneReplica, changed: &mut Changed) {
        let incarnation = zone.state().incarnation();
        if self.wants(incarnation) {
            self.adopt(zone);
            self.after_change(incarnation, changed);
        } else if !self.retired.contains_key(&incarnation) {
            changed.writes.push(Write::Forget { zone: zone.state().zone().clone(), incarnation });
        }
    }
}
