//! Turns a requested edit into a batch, based on the present state.

use std::collections::BTreeSet;

use hashbrown::{DefaultHashBuilder, HashSet};
use indexmap::IndexMap;

use super::edit_error::{EditError, refuse_reserved};
use super::owner_cache::OwnerCache;
use super::owner_state::{OwnerState, RrsetState};
use super::state::ZoneState;
use super::{Batch, Dot, EditOrigin, EditSource, Hlc, SoaChange, TtlWrite};
use crate::zone::{Change, Name, Prerequisite, RecordKey, RecordType, receivable, serial_gt, served_serial};

/// What a client says about its edit, besides the changes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EditTerms {
    /// The RRsets that the changes state as a whole, to be compared with what others state at the same time.
    pub whole: BTreeSet<(Name, RecordType)>,
    /// The serial that the client has seen. If another one is served, the edit is refused.
    pub expect: Option<u32>,
    /// The records that the client has seen, and that the edit replaces or removes. If one is not there any more, the edit is refused.
    pub seen: Vec<RecordKey>,
}

/// How the changes of an edit are carried out.
#[derive(Clone, Copy, Debug)]
pub enum EditMode<'a> {
    /// All of them are relative to the present zone, and name single records.
    Together,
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
    /// How they are carried out.
    pub mode: EditMode<'a>,
    /// A serial that a person wrote.
    pub serial: Option<u32>,
    /// Where it comes from. Texts longer than [`super::MAX_SOURCE_TEXT`] are shortened.
    pub source: &'a EditSource,
}

impl ZoneState {
    /// Creates the batch of an edit; `None` if it changes nothing.
    pub fn prepare(&self, edit: &EditRequest<'_>, dot: Dot, hlc: Hlc) -> Result<Option<Batch>, EditError> {
        edit.changes.iter().filter_map(Change::rtype).try_for_each(refuse_reserved)?;
        self.refuse_packed(edit)?;
        let mut batch = self.empty_batch(dot, hlc, edit.source);
        let mut requested = RequestedRrsets::default();
        let none = BTreeSet::new();
        let whole = match edit.mode {
            EditMode::OnTerms(terms) => {
                self.expect(terms.expect)?;
                self.check_seen(&terms.seen)?;
                &terms.whole
            }
            _ => &none,
        };
        let resolved = match edit.mode {
            EditMode::Together => None,
            EditMode::InOrder | EditMode::OnTerms(_) => Some(self.resolve(edit.changes)?),
            EditMode::Update(prerequisites) => Some(self.resolve_update(prerequisites, edit.changes)?),
        };
        let owners = OwnerCache::new(self);
        for change in resolved.as_deref().unwrap_or(edit.changes) {
            self.prepare_change(change, &owners, &mut batch, &mut requested);
        }
        for change in edit.changes {
            match change {
                Change::SignBy(plan) => self.sign_by(plan, &mut batch),
                Change::Observe(change) => self.observe(change, &owners, &mut batch),
                _ => {}
            }
        }
        self.retire_placeholder(&mut batch, &mut requested);
        if self.zone.has_view() {
            self.keep_overlay_ns(edit.changes, &requested)?
        } else {
            self.keep_apex_ns(&requested)?
        }
        match (edit.mode, edit.source.origin) {
            (EditMode::Together, EditOrigin::File | EditOrigin::System) => {
                self.note_replacements(edit.changes, &owners, &requested, &mut batch)
            }
            _ => self.note_statements(whole, &none, &requested, &mut batch),
        }
        self.prepare_ttls(&mut batch, requested.rrsets);
        self.finish_batch(batch, edit.serial)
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

    /// Refuses the edit of a client if somebody has changed what it is about.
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
        let empty = batch.adds.is_empty()
            && batch.removes.is_empty()
            && batch.ttls.is_empty()
            && batch.soa == SoaChange::default()
            && batch.floor.is_none();
        if empty {
            return Ok(None);
        }
        batch.check().map_err(|error| EditError::Invalid(error.to_string()))?;
        // What is in the zone already stays.
        let owners = OwnerCache::new(self);
        let mut refused =
            batch.adds.iter().filter_map(|key| Some((key, receivable::refusal(key.rtype, key.rdata.as_wire())?)));
        match refused.find(|(key, _)| owners.stamps(key).is_empty()) {
            Some((key, why)) => Err(unreceivable(&key.owner, key.rtype, &why)),
            None => Ok(Some(batch)),
        }
    }

    pub(super) fn prepare_change(
        &self,
        change: &Change,
        owners: &OwnerCache<'_>,
        batch: &mut Batch,
        requested: &mut RequestedRrsets,
    ) {
        match change {
            Change::Add(record) => {
                let (key, live) = (record.key(), owners.live(&record.owner));
                if live.stamps_of(&key).is_empty() {
                    if requested.added.insert(key.clone()) {
                        // Every added record comes with the TTL of its RRset, so that the TTL survives any concurrent
                        // edit.
                        let rrset = requested.rrset(&record.owner, record.rtype);
                        rrset.ttl = Some(record.ttl);
                        rrset.gained += 1;
                        batch.adds.push(key);
                    }
                } else if ttl_differs(&live, record.rtype, record.ttl) {
                    requested.rrset(&record.owner, record.rtype).ttl = Some(record.ttl);
                }
            }
            Change::Remove(key) => {
                let live = owners.live(&key.owner);
                let stamps = live.stamps_of(key);
                if !stamps.is_empty() && requested.removed.insert(key.clone()) {
                    let dots = stamps.iter().map(|stamp| stamp.dot).collect();
                    batch.adds.extend(self.mark_of_removal(key, &live));
                    batch.removes.push((key.clone(), dots));
                    requested.rrset(&key.owner, key.rtype).lost += 1;
                }
            }
            Change::Ttl { owner, rtype, ttl } => {
                if ttl_differs(&owners.live(owner), *rtype, *ttl) {
                    requested.rrset(owner, *rtype).ttl = Some(*ttl);
                }
            }
            Change::Soa(soa) => batch.soa = self.soa.difference(soa),
            // [`ZoneState::resolve`] has replaced these changes.
            Change::AddDefault(_)
            | Change::RemoveRrset { .. }
            | Change::RemoveOwner { .. }
            | Change::SignBy(_)
            | Change::Observe(_) => {}
        }
    }

    /// Adds the writes for the requested TTLs. The TTL of an RRset is removed with its last record.
    fn prepare_ttls(&self, batch: &mut Batch, requested: ByRrset<RequestedRrset>) {
        for ((owner, rtype), request) in requested {
            let set = self.rrset(&owner, rtype);
            if request.ttl.is_none() && !request.empties(set.as_ref()) {
                continue;
            }
            let replaces = set.map(|set| set.ttls.iter().map(|(stamp, _)| stamp.dot).collect()).unwrap_or_default();
            batch.ttls.push(TtlWrite { owner, rtype, ttl: request.ttl, replaces });
        }
    }

    /// The floor for a serial written by a person; `None` if it is not above the one served.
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

    /// An overlay needs NS records only beside an SOA record of its own.
    fn keep_overlay_ns(&self, changes: &[Change], requested: &RequestedRrsets) -> Result<(), EditError> {
        let soa = changes.iter().rev().find_map(|change| if let Change::Soa(soa) = change { Some(soa) } else { None });
        let (request, unchanged) =
            (requested.rrsets.get(&(self.zone.clone(), RecordType::NS)), RequestedRrset::default());
        let has_none = request.unwrap_or(&unchanged).empties(self.rrset(&self.zone, RecordType::NS).as_ref());
        if has_none && (soa.is_some() || request.is_some()) && !soa.unwrap_or(&self.soa()).is_inherited() {
            return Err(EditError::Invalid(format!("{} needs NS records of its own beside its SOA record", self.zone)));
        }
        Ok(())
    }

    fn keep_apex_ns(&self, requested: &RequestedRrsets) -> Result<(), EditError> {
        let request = requested.rrsets.get(&(self.zone.clone(), RecordType::NS)).filter(|request| request.lost > 0);
        if request.is_some_and(|request| request.empties(self.rrset(&self.zone, RecordType::NS).as_ref())) {
            return Err(EditError::Invalid(format!("zone {} would lose its last NS record at the apex", self.zone)));
        }
        Ok(())
    }
}

fn ttl_differs(live: &OwnerState, rtype: RecordType, ttl: u32) -> bool {
    live.get(rtype).is_some_and(|rrset| !rrset.records.is_empty() && rrset.ttl() != Some(ttl))
}

/// The refusal of a record with which a secondary would refuse the whole zone.
pub(super) fn unreceivable(owner: &Name, rtype: RecordType, why: &str) -> EditError {
    EditError::Invalid(format!("{rtype} at {owner}: {why}; some secondaries refuse a zone with it"))
}

/// Values by RRset, in the order of an edit. Sorting a million names would take most of its time.
pub(super) type ByRrset<T> = IndexMap<(Name, RecordType), T, DefaultHashBuilder>;

/// The RRsets that an edit changes.
#[derive(Default)]
pub(super) struct RequestedRrsets {
    added: HashSet<RecordKey>,
    removed: HashSet<RecordKey>,
    rrsets: ByRrset<RequestedRrset>,
}

/// The requested changes of one RRset.
#[derive(Default)]
struct RequestedRrset {
    ttl: Option<u32>,
    gained: usize,
    lost: usize,
}

impl RequestedRrsets {
    fn rrset(&mut self, owner: &Name, rtype: RecordType) -> &mut RequestedRrset {
        self.rrsets.entry((owner.clone(), rtype)).or_default()
    }

    /// The RRsets about which the edit decides: it removes records, or sets the TTL alone.
    pub(super) fn decided(&self) -> impl Iterator<Item = &(Name, RecordType)> {
        let decides = |request: &RequestedRrset| request.lost > 0 || request.gained == 0;
        self.rrsets.iter().filter(move |(_, request)| decides(request)).map(|(rrset, _)| rrset)
    }

    pub(super) fn has(&self, rrset: &(Name, RecordType)) -> bool {
        self.rrsets.contains_key(rrset)
    }

    /// Whether the edit adds a record to an RRset.
    pub(super) fn gains(&self, rrset: &(Name, RecordType)) -> bool {
        self.rrsets.get(rrset).is_some_and(|request| request.gained > 0)
    }

    /// The new TTL of an RRset, if it has one.
    pub(super) fn ttl(&self, owner: &Name, rtype: RecordType) -> Option<u32> {
        self.rrsets.get(&(owner.clone(), rtype)).and_then(|request| request.ttl)
    }
}

impl RequestedRrset {
    /// Whether the RRset has no records after the edit.
    fn empties(&self, set: Option<&RrsetState>) -> bool {
        self.gained == 0 && self.lost == set.map_or(0, |set| set.records.len())
    }
}
