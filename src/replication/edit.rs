//! Turns a requested edit into a batch, based on the present state.

use std::collections::BTreeSet;

use grapevine_dns::observation::{AliasObservation, Observation};
use grapevine_dns::zone::{
    AnswerSize, Change, Name, Prerequisite, RecordKey, RecordType, Rrset, Soa, receivable, serial_gt, served_serial,
};

use crate::edit_error::{EditError, refuse_reserved};
use crate::owner_cache::OwnerCache;
use crate::owner_order::OwnerOrder;
use crate::rrset_edit::RrsetEdit;
use crate::state::ZoneState;
use crate::statements::{MAX_STATEMENTS, Stating};
use crate::{Batch, Dot, EditOrigin, EditSource, Hlc, SoaChange};

/// The client's options for an edit, besides the changes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EditTerms {
    /// The RRsets that the changes state as a whole, to be compared with what others state at the same time.
    pub whole: BTreeSet<(Name, RecordType)>,
    /// The serial that the client has seen. If another one is served, the edit is refused.
    pub expect: Option<u32>,
    /// The records that the client has seen, and that the edit replaces or removes. If one is not there any more, the edit is refused.
    pub seen: Vec<RecordKey>,
    /// The signing plans that the author of a new one has seen. If the zone has others, the edit is refused.
    pub plans: Option<Vec<Vec<u8>>>,
    /// Whether the edit acts like a deployment: added records become declared, and removed ones cease to be.
    pub is_declaring: bool,
    /// The time of the edit that it reverts. The records which that edit has only uncovered are shadowed again, and not removed.
    pub reverts: Option<Hlc>,
}

impl EditTerms {
    /// The terms of an edit that states each RRset in which it both removes and adds records.
    pub fn replacing(changes: &[Change]) -> EditTerms {
        let rrsets = |is_wanted: fn(&&Change) -> bool| {
            BTreeSet::from_iter(changes.iter().filter(is_wanted).filter_map(|it| it.owner().cloned().zip(it.rtype())))
        };
        let whole = &rrsets(|it| matches!(it, Change::Add(_))) & &rrsets(|it| matches!(it, Change::Remove(_)));
        EditTerms { whole, ..EditTerms::default() }
    }
}

/// How the changes of an edit are executed.
#[derive(Clone, Copy, Debug)]
pub enum EditMode<'a> {
    /// All of them are relative to the present zone, and name single records.
    Unordered,
    /// Like `Unordered`, with the effect of [`EditTerms::is_declaring`].
    Declaring,
    /// One after another. The edit is refused if the zone could not have all records.
    InOrder,
    /// Like `InOrder`, on a client's terms.
    OnTerms(&'a EditTerms),
    /// One after another, if these prerequisites are met. Changes that the zone cannot have are left out (RFC 2136 §3.4.2).
    Update(&'a [Prerequisite]),
}

/// A requested edit without its author and time.
#[derive(Clone, Debug)]
pub struct EditRequest<'a> {
    /// The changes.
    pub changes: &'a [Change],
    /// How they are executed.
    pub mode: EditMode<'a>,
    /// A serial that a user wrote.
    pub serial: Option<u32>,
    /// Where it comes from. Texts longer than [`crate::MAX_SOURCE_TEXT`] are shortened.
    pub source: &'a EditSource,
}

impl ZoneState {
    /// Creates the batch of an edit; `None` if it changes nothing.
    pub fn prepare(&self, edit: &EditRequest<'_>, dot: Dot, hlc: Hlc) -> Result<Option<Batch>, EditError> {
        edit.changes.iter().filter_map(Change::rtype).try_for_each(refuse_reserved)?;
        self.refuse_packed(edit)?;
        let mut batch = self.empty_batch(dot, hlc, edit.source);
        let stating = match (edit.mode, edit.source.origin) {
            (EditMode::OnTerms(terms), _) => {
                self.expect(terms.expect)?;
                self.check_seen(&terms.seen)?;
                terms.plans.iter().try_for_each(|plans| self.check_plans(plans))?;
                Stating::Whole(&terms.whole)
            }
            (EditMode::Unordered | EditMode::Declaring, EditOrigin::File) => Stating::Replacements,
            (EditMode::Unordered, EditOrigin::System) => Stating::ContestedReplacements,
            _ => Stating::Nothing,
        };
        let resolved = match edit.mode {
            EditMode::Unordered | EditMode::Declaring => None,
            EditMode::OnTerms(EditTerms { reverts: Some(time), .. }) => Some(self.resolve_undo(edit.changes, *time)?),
            EditMode::InOrder | EditMode::OnTerms(_) => Some(self.resolve(edit.changes)?),
            EditMode::Update(prerequisites) => Some(self.resolve_update(prerequisites, edit.changes)?),
        };
        let changes = resolved.as_deref().unwrap_or(edit.changes);
        let soa = changes.iter().rev().find_map(|change| if let Change::Soa(soa) = change { Some(soa) } else { None });
        batch.soa = soa.map_or_default(|soa| self.soa.difference(soa));
        let mut implied = Vec::from_iter(self.retire_placeholder(changes, &mut batch.soa));
        if let Stating::Whole(whole) = stating {
            // A statement resolves a conflict even if it changes no record.
            implied
                .extend(whole.iter().map(|(owner, rtype)| Change::RemoveRrset { owner: owner.clone(), rtype: *rtype }));
        }
        let servers = self.prepare_rrsets(changes, &implied, stating, &mut batch);
        self.keep_apex_ns(soa, servers)?;
        let (owners, mut disinherited) = (OwnerCache::new(self), BTreeSet::new());
        for change in edit.changes {
            match change {
                Change::SignBy(plan) => self.sign_by(plan, &mut batch),
                Change::Observe(change) => self.observe(change, &owners, &mut batch),
                Change::Disinherit(key) => drop(disinherited.insert(key)),
                _ => {}
            }
        }
        if !batch.is_empty() {
            batch.removes.extend(disinherited.into_iter().map(|key| (key.clone(), Vec::new())));
        }
        self.finish_batch(batch, edit.serial)
    }

    /// Resolves the changes, without the removals of records that an edit before `time` has added. The history has the difference
    /// of the served records, in which an uncovered record looks like an added one.
    fn resolve_undo(&self, steps: &[Change], time: Hlc) -> Result<Vec<Change>, EditError> {
        let (owners, genesis) = (OwnerCache::new(self), self.incarnation.genesis_stamp());
        let additions = steps.iter().filter(|change| matches!(change, Change::Add(_)));
        let covered = BTreeSet::from_iter(additions.filter_map(Change::owner));
        // The records of a restored zone all have its first stamp.
        let is_uncovered = |key: &RecordKey| {
            covered.contains(&key.owner) && owners.stamps(key).iter().all(|it| it.hlc < time && *it != genesis)
        };
        let mut changes = self.resolve(steps)?;
        changes.retain(|change| !matches!(change, Change::Remove(key) if is_uncovered(key)));
        Ok(changes)
    }

    /// The packed rules of a blocklist change only with the list.
    fn refuse_packed(&self, edit: &EditRequest<'_>) -> Result<(), EditError> {
        let prerequisites = if let EditMode::Update(all) = edit.mode { all } else { &[] };
        let mut owners =
            edit.changes.iter().filter_map(Change::owner).chain(prerequisites.iter().map(Prerequisite::name));
        match owners.find(|owner| self.served().has_name_set() && self.served().is_packed(owner.as_wire())) {
            Some(owner) => Err(EditError::Invalid(format!(
                "{owner} is a packed rule of a large blocklist, which only a refresh changes; add an allow or block rule \
                 for the name instead"
            ))),
            None => Ok(()),
        }
    }

    /// Refuses the edit of a client that has seen another version than the one served.
    pub(super) fn expect(&self, expected: Option<u32>) -> Result<(), EditError> {
        let served = served_serial(self.serial());
        match expected.filter(|expected| *expected != served) {
            Some(expected) => Err(EditError::Outdated { expected, served }),
            None => Ok(()),
        }
    }

    /// Refuses a client's edit if the data that it is based on has changed.
    fn check_seen(&self, seen: &[RecordKey]) -> Result<(), EditError> {
        let owners = OwnerCache::new(self);
        match seen.iter().find(|key| owners.stamps(key).is_empty()) {
            Some(gone) => Err(EditError::Changed(gone.clone())),
            None => Ok(()),
        }
    }

    pub(super) fn empty_batch(&self, dot: Dot, hlc: Hlc, source: &EditSource) -> Batch {
        Batch {
            zone: self.zone.clone(),
            incarnation: self.incarnation,
            dot,
            deps: self.version.clone(),
            hlc,
            adds: Vec::new(),
            removes: Vec::new(),
            ttls: Vec::new(),
            soa: SoaChange::default(),
            floor: None,
            serial: 0,
            source: source.bounded(),
        }
    }

    /// Sets the serials of a batch; `None` if it changes nothing.
    pub(super) fn finish_batch(&self, mut batch: Batch, serial: Option<u32>) -> Result<Option<Batch>, EditError> {
        batch.floor = self.floor(serial)?;
        batch.serial = batch.floor.unwrap_or(0).max(self.serial() + 1);
        if batch.is_empty() {
            return Ok(None);
        }
        let kept = Vec::from_iter(batch.adds.iter().filter_map(|key| self.former_addresses(key)));
        batch.adds.extend(kept);
        batch.check().map_err(|error| EditError::Invalid(error.to_string()))?;
        self.check_sizes(&batch)?;
        // Records that are already in the zone stay.
        let owners = OwnerCache::new(self);
        let mut refused =
            batch.adds.iter().filter_map(|key| Some((key, receivable::refusal(key.rtype, key.rdata.as_wire())?)));
        match refused.find(|(key, _)| owners.stamps(key).is_empty()) {
            Some((key, why)) => Err(unreceivable(&key.owner, key.rtype, &why)),
            None => Ok(Some(batch)),
        }
    }

    /// Refuses a batch that adds a record to an RRset which then exceeds a DNS message. The nodes' own edits pass, because they
    /// repeat acknowledged ones.
    fn check_sizes(&self, batch: &Batch) -> Result<(), EditError> {
        if batch.source.origin == EditOrigin::System || self.served().is_hidden() {
            return Ok(());
        }
        // The additions to an RRset follow each other.
        let adds = Vec::from_iter(batch.adds.iter().filter(|key| key.rtype != RecordType::RESERVED));
        for added in adds.chunk_by(|one, other| (one.rtype, &one.owner) == (other.rtype, &other.owner)) {
            let RecordKey { owner, rtype, .. } = added[0];
            let present = self.served().rrset(owner, *rtype).into_iter().flat_map(Rrset::rdatas);
            let added = added.iter().map(|key| key.rdata.as_wire());
            if AnswerSize::of(owner.as_wire(), present.clone().chain(added.clone())).fits() {
                continue;
            }
            let mut rdatas = BTreeSet::from_iter(present);
            let has_new = added.clone().any(|rdata| !rdatas.contains(rdata));
            for (key, _) in batch.removes.iter().filter(|(key, _)| (key.rtype, &key.owner) == (*rtype, owner)) {
                rdatas.remove(key.rdata.as_wire());
            }
            rdatas.extend(added);
            if let Some(why) =
                AnswerSize::compressed(owner.as_wire(), *rtype, rdatas).refusal(*rtype).filter(|_| has_new)
            {
                return Err(EditError::Invalid(format!("{rtype} at {owner}: {why}")));
            }
        }
        Ok(())
    }

    /// If a record is a new alias, the observation that keeps the name's addresses until the first lookup has ended.
    fn former_addresses(&self, key: &RecordKey) -> Option<RecordKey> {
        let entry = (key.rtype == RecordType::ALIAS).then(|| self.served().get(key.owner.as_wire()))??;
        let addresses = Some(entry.addresses()).filter(|it| !it.is_empty() && entry.alias().is_none())?;
        let rdata = Observation::Alias(AliasObservation::former(addresses)).to_mark();
        Some(RecordKey { owner: key.owner.clone(), rtype: RecordType::RESERVED, rdata })
    }

    /// Adds the changes to the batch, RRset by RRset. If they change the NS RRset of the apex, returns its new size.
    fn prepare_rrsets(
        &self,
        changes: &[Change],
        implied: &[Change],
        stating: Stating<'_>,
        batch: &mut Batch,
    ) -> Option<usize> {
        let mut order = OwnerOrder::with_capacity(changes.len() / 2);
        let mut sorted = order.sort(changes.iter().chain(implied).filter_map(|change| Some((change.owner()?, change))));
        let (mut statements, mut servers) = (0, None);
        let owners = order.into_owners();
        batch.ttls.reserve_exact(owners.len());
        batch.removes.reserve_exact(changes.iter().filter(|change| matches!(change, Change::Remove(_))).count());
        batch.adds.reserve_exact(changes.len() + owners.len().min(MAX_STATEMENTS));
        for (owner, changes) in owners.into_iter().zip(sorted.chunk_by_mut(|a, b| a.0 == b.0)) {
            let live = self.live(owner);
            changes.sort_by_key(|(_, change)| change.rtype());
            for changes in changes.chunk_by(|a, b| a.1.rtype() == b.1.rtype()) {
                let Some(rtype) = changes[0].1.rtype() else { continue };
                let mut edit = RrsetEdit::new(owner, rtype, &live);
                changes.iter().for_each(|(_, change)| edit.prepare(change, self, batch));
                batch.ttls.extend(edit.ttl_write());
                let stating = if statements < MAX_STATEMENTS { stating } else { Stating::Nothing };
                statements += usize::from(self.note_statement(&edit, stating, batch));
                if rtype == RecordType::NS && *owner == self.zone && edit.has_effect() {
                    servers = Some(edit.rdatas.len());
                }
            }
        }
        servers
    }

    /// The floor for a serial written by a user; `None` if it is not above the one served.
    fn floor(&self, wanted: Option<u32>) -> Result<Option<u64>, EditError> {
        let (now, Some(wanted)) = (self.serial(), wanted) else { return Ok(None) };
        let current = served_serial(now);
        if serial_gt(wanted, current) {
            return Ok(Some(now + u64::from(wanted.wrapping_sub(current))));
        }
        if wanted > current {
            return Err(EditError::SerialJump { wanted, current });
        }
        Ok(None)
    }

    /// Refuses an edit that leaves no NS record at the apex. An overlay needs one only beside an SOA record of its own. The
    /// arguments are the SOA and the number of NS records after the edit, if it changes them.
    fn keep_apex_ns(&self, soa: Option<&Soa>, servers: Option<usize>) -> Result<(), EditError> {
        let zone = &self.zone;
        if servers == Some(0) && !zone.has_view() {
            return Err(EditError::Invalid(format!("zone {zone} would lose its last NS record at the apex")));
        }
        let servers = servers.or_else(|| soa.map(|_| self.live(zone).records(RecordType::NS).len()));
        if servers == Some(0) && zone.has_view() && !soa.unwrap_or(&self.soa()).is_inherited() {
            return Err(EditError::Invalid(format!("{zone} needs NS records of its own beside its SOA record")));
        }
        Ok(())
    }
}

/// The refusal of a record with which a secondary would refuse the whole zone.
pub(super) fn unreceivable(owner: &Name, rtype: RecordType, why: &str) -> EditError {
    EditError::Invalid(format!("{rtype} at {owner}: {why}; some secondaries refuse a zone with it"))
}
