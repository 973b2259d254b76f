//! Works out an edit by records: changes that apply one after another to the present zone become records to add and to
//! remove.
//!
//! A saved file does not need this: its changes are independent of each other.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::observation::NameAddresses;
use grapevine_dns::zone::rdata::canonical;
use grapevine_dns::zone::{
    Change, Name, NameEntry, Prerequisite, Rdata, Record, RecordKey, RecordType, Soa, address_record, coexistence,
    serial_gt, served_serial,
};

use crate::EditError;
use crate::owner_cache::OwnerCache;
use crate::state::ZoneState;

/// The RRsets that an edit changes, after the changes so far.
struct EditDraft<'s> {
    state: &'s ZoneState,
    owners: OwnerCache<'s>,
    rrsets: BTreeMap<(Name, RecordType), DraftRrset>,
    soa: Option<Change>,
}

#[derive(Clone, Debug, Default)]
struct DraftRrset {
    /// The records by their canonical form, each with the number of its addition. Concurrent edits can leave several
    /// spellings of one record.
    records: BTreeMap<Vec<u8>, Vec<(usize, Rdata)>>,
    /// The number of records.
    count: usize,
    /// The number of additions so far.
    additions: usize,
    /// The TTL set by the edit, or the present one.
    ttl: Option<u32>,
    /// Whether the edit adds a record that is not served. It can be stored already, and be shadowed.
    adds_unserved: bool,
}

impl DraftRrset {
    fn insert(&mut self, canonical: Vec<u8>, rdata: Rdata) {
        self.records.entry(canonical).or_default().push((self.additions, rdata));
        self.additions += 1;
        self.count += 1;
    }

    /// Removes all spellings of a record.
    fn remove(&mut self, canonical: &[u8]) {
        self.count -= self.records.remove(canonical).map_or(0, |spellings| spellings.len());
    }

    fn clear(&mut self) {
        self.records.clear();
        self.count = 0;
    }

    /// The records in the order of their addition.
    fn rdatas(&self) -> Vec<&Rdata> {
        let mut records: Vec<_> = self.records.values().flatten().collect();
        records.sort_unstable_by_key(|(addition, _)| addition);
        records.into_iter().map(|(_, rdata)| rdata).collect()
    }
}

impl ZoneState {
    /// The records to add and remove, and the TTLs to set. Refuses records that a zone file could not have together.
    pub(super) fn resolve(&self, steps: &[Change]) -> Result<Vec<Change>, EditError> {
        let mut draft = EditDraft::new(self);
        for step in steps {
            draft.take(step)?;
        }
        draft.check().map_err(EditError::Invalid)?;
        Ok(draft.difference())
    }

    /// Like [`ZoneState::resolve`] for a dynamic update: checks its prerequisites, and leaves out changes that the zone
    /// cannot have (RFC 2136 §3.2, §3.4.2).
    pub(super) fn resolve_update(
        &self,
        prerequisites: &[Prerequisite],
        steps: &[Change],
    ) -> Result<Vec<Change>, EditError> {
        if let Some(unmet) = prerequisites.iter().find(|prerequisite| !self.meets(prerequisite)) {
            return Err(EditError::Unmet(unmet.clone()));
        }
        let mut draft = EditDraft::new(self);
        for step in steps {
            if draft.can_have(step) {
                draft.take(step)?;
            }
        }
        // Clients cannot see CHECK and HIDE records, so these outlast the deletion of their name.
        draft.rrsets.retain(|(_, rtype), _| !rtype.is_directive());
        // In a view, the translation of the update has hidden inherited records, or copied their health check.
        let is_translated = |step: &&Change| match step {
            Change::Add(Record { owner, rtype, .. }) | Change::Remove(RecordKey { owner, rtype, .. }) => {
                rtype.is_directive() && owner.has_view()
            }
            _ => false,
        };
        steps.iter().filter(is_translated).try_for_each(|step| draft.take(step))?;
        draft.check().map_err(EditError::Invalid)?;
        Ok(draft.difference())
    }

    fn meets(&self, prerequisite: &Prerequisite) -> bool {
        // The SOA is not among the records of the state.
        let is_soa = |name: &Name, rtype: RecordType| *name == self.zone && rtype == RecordType::SOA;
        let has =
            |name: &Name, rtype: RecordType| is_soa(name, rtype) || !self.for_prerequisite(name, rtype).is_empty();
        let in_use = |name: &Name| *name == self.zone || self.live(name).iter().any(|(rtype, _)| has(name, rtype));
        match prerequisite {
            Prerequisite::NameInUse(name) => in_use(name),
            Prerequisite::NameNotInUse(name) => !in_use(name),
            Prerequisite::RrsetExists(name, rtype) => has(name, *rtype),
            Prerequisite::RrsetMissing(name, rtype) => !has(name, *rtype),
            Prerequisite::RrsetIs(name, rtype, wanted) => {
                let canonical = |rdatas: &BTreeSet<Rdata>| -> BTreeSet<Vec<u8>> {
                    rdatas.iter().map(|rdata| canonical(*rtype, rdata.as_wire()).to_vec()).collect()
                };
                let present = if is_soa(name, *rtype) {
                    let soa = Soa { serial: served_serial(self.serial()), ..self.soa() };
                    BTreeSet::from([soa.to_rdata()])
                } else {
                    self.for_prerequisite(name, *rtype)
                };
                canonical(&present) == canonical(wanted)
            }
        }
    }

    /// The written rdata, or else the addresses of an alias. Dead addresses count, because the update can delete them.
    fn for_prerequisite(&self, owner: &Name, rtype: RecordType) -> BTreeSet<Rdata> {
        let (zone, mut rdatas) = (self.served(), self.rdatas(owner, rtype));
        rdatas.retain(|_| !rtype.is_directive());
        let alias = zone.get(owner.as_wire()).filter(|entry| rdatas.is_empty() && entry.alias().is_some());
        let addresses = alias.into_iter().flat_map(|entry| NameAddresses::of(zone, entry).answered());
        let records = addresses.map(|address| address_record(owner, address));
        rdatas.extend(records.filter(|record| record.rtype == rtype).map(|record| record.rdata));
        rdatas
    }

    /// The rdata of an RRset.
    pub(super) fn rdatas(&self, owner: &Name, rtype: RecordType) -> BTreeSet<Rdata> {
        self.rrset(owner, rtype).into_iter().flat_map(|rrset| rrset.records).map(|record| record.rdata).collect()
    }
}

impl<'s> EditDraft<'s> {
    fn new(state: &'s ZoneState) -> Self {
        EditDraft { state, owners: OwnerCache::new(state), rrsets: BTreeMap::new(), soa: None }
    }

    /// Whether a step of a dynamic update is executed. Others are ignored without an error.
    fn can_have(&mut self, step: &Change) -> bool {
        let zone = &self.state.zone;
        match step {
            // The client cannot see shadowed records, so a conflict with them is refused later, and not ignored.
            Change::Add(Record { owner, .. }) if self.had_data_beside_cname(owner) => true,
            Change::Add(Record { owner, rtype: RecordType::CNAME, .. }) => {
                if owner == zone {
                    return false;
                }
                // A client takes an ALIAS for addresses that it has just deleted, so that conflict is refused later.
                let others = self
                    .types(owner)
                    .into_iter()
                    .filter(|rtype| ![RecordType::CNAME, RecordType::ALIAS].contains(rtype) && !rtype.is_directive());
                let is_alone = others.into_iter().all(|rtype| self.count(owner, rtype) == 0);
                if is_alone {
                    // A name has one alias, so the new one replaces it.
                    self.rrset(owner, RecordType::CNAME).clear();
                }
                is_alone
            }
            Change::Add(Record { owner, .. }) if self.count(owner, RecordType::CNAME) > 0 => false,
            // It replaces the present one (RFC 6672 §5.2).
            Change::Add(Record { owner, rtype: RecordType::DNAME, .. }) => {
                self.rrset(owner, RecordType::DNAME).clear();
                true
            }
            Change::Soa(soa) => serial_gt(soa.serial, served_serial(self.state.serial())),
            // The last name server stays.
            Change::Remove(RecordKey { owner, rtype: RecordType::NS, rdata }) if owner == zone => {
                let gone = canonical(RecordType::NS, rdata.as_wire());
                self.rrset(owner, RecordType::NS).records.keys().any(|other| *other != gone)
            }
            Change::RemoveRrset { owner, rtype } => {
                !(owner == zone && matches!(*rtype, RecordType::NS | RecordType::SOA))
            }
            _ => true,
        }
    }

    /// Whether a merge has left a CNAME beside other data.
    fn had_data_beside_cname(&self, owner: &Name) -> bool {
        let live = self.owners.live(owner);
        !live.records(RecordType::CNAME).is_empty()
            && live
                .iter()
                .any(|(rtype, it)| rtype != RecordType::CNAME && !rtype.may_accompany_cname() && !it.records.is_empty())
    }

    fn take(&mut self, step: &Change) -> Result<(), EditError> {
        match step {
            Change::Add(record) => self.add(&record.key(), Some(record.ttl))?,
            Change::AddDefault(key) => self.add(key, None)?,
            Change::Remove(key) => {
                self.rrset(&key.owner, key.rtype).remove(&canonical(key.rtype, key.rdata.as_wire()));
            }
            Change::Ttl { owner, rtype, ttl } => {
                let rrset = self.rrset(owner, *rtype);
                if rrset.count > 0 {
                    rrset.ttl = Some(*ttl);
                }
            }
            Change::RemoveRrset { owner, rtype } => self.rrset(owner, *rtype).clear(),
            Change::RemoveOwner { owner } => {
                let apex = *owner == self.state.zone;
                for rtype in self.types(owner).into_iter().filter(|rtype| !(apex && *rtype == RecordType::NS)) {
                    self.rrset(owner, rtype).clear();
                }
            }
            Change::Soa(_) => self.soa = Some(step.clone()),
            // The batch gets it from the edit.
            Change::SignBy(_) | Change::Observe(_) | Change::Contest(_) | Change::Disinherit(_) => {}
        }
        Ok(())
    }

    fn add(&mut self, key: &RecordKey, ttl: Option<u32>) -> Result<(), EditError> {
        // Rdata is compared before the batch is checked, so it must be valid here.
        grapevine_dns::zone::rdata::check(key.rtype, key.rdata.as_wire())
            .map_err(|error| EditError::Invalid(format!("{}: {error}", key.owner)))?;
        let new = canonical(key.rtype, key.rdata.as_wire());
        let served = self.state.served().rrset(&key.owner, key.rtype);
        // Of several CNAME or DNAME records, one is served. Other RRsets are shadowed as a whole.
        let is_served =
            served.is_some_and(|it| it.rdatas().nth(1).is_some() || it.rdatas().any(|it| it == key.rdata.as_wire()));
        let rrset = self.rrset(&key.owner, key.rtype);
        rrset.adds_unserved |= !is_served;
        rrset.ttl = ttl.or(rrset.ttl);
        if !rrset.records.contains_key(&new) {
            rrset.insert(new, key.rdata.clone());
        }
        Ok(())
    }

    /// The RRset after the changes so far.
    fn rrset(&mut self, owner: &Name, rtype: RecordType) -> &mut DraftRrset {
        self.rrsets.entry((owner.clone(), rtype)).or_insert_with(|| {
            let (live, mut draft) = (self.owners.live(owner), DraftRrset::default());
            if let Some(rrset) = live.get(rtype).filter(|rrset| !rrset.records.is_empty()) {
                draft.ttl = rrset.ttl();
                for record in &rrset.records {
                    draft.insert(canonical(rtype, record.rdata.as_wire()), record.rdata.clone());
                }
            }
            draft
        })
    }

    /// The types that the owner has, or had before the edit.
    fn types(&self, owner: &Name) -> BTreeSet<RecordType> {
        let all = (owner.clone(), RecordType(0))..=(owner.clone(), RecordType(u16::MAX));
        let drafted = self.rrsets.range(all).map(|(key, _)| key.1);
        self.owners.live(owner).iter().map(|(rtype, _)| rtype).chain(drafted).collect()
    }

    /// The number of records of a type after the edit.
    fn count(&self, owner: &Name, rtype: RecordType) -> usize {
        match self.rrsets.get(&(owner.clone(), rtype)) {
            Some(rrset) => rrset.count,
            None => self.owners.live(owner).get(rtype).map_or(0, |rrset| rrset.records.len()),
        }
    }

    fn exists(&self, owner: &Name) -> bool {
        self.types(owner).into_iter().any(|rtype| self.count(owner, rtype) > 0)
    }

    /// Checks every owner that gains a record. An owner that only loses records may keep a conflict, because settling
    /// half of it is better than nothing.
    fn check(&self) -> Result<(), String> {
        let mut owners = BTreeSet::new();
        for ((owner, rtype), rrset) in &self.rrsets {
            let before = self.state.rdatas(owner, *rtype);
            let adds_shadowed = rrset.adds_unserved && rrset.count > 0;
            if !adds_shadowed && rrset.rdatas().into_iter().all(|rdata| before.contains(rdata)) {
                continue;
            }
            if !owner.is_at_or_below(&self.state.zone) {
                return Err(format!("{owner} is not in zone {}", self.state.zone));
            }
            coexistence::too_many(owner, *rtype, rrset.count).map_or(Ok(()), Err)?;
            if *rtype == RecordType::DNAME
                && self.state.served().get(owner.as_wire()).is_some_and(NameEntry::has_children)
            {
                self.check_below(owner)?;
            }
            owners.insert(owner);
        }
        owners.into_iter().try_for_each(|owner| self.check_owner(owner))
    }

    fn check_owner(&self, owner: &Name) -> Result<(), String> {
        let zone = &self.state.zone;
        if self.count(owner, RecordType::CNAME) > 0 {
            let types = self.types(owner).into_iter().filter(|rtype| self.count(owner, *rtype) > 0);
            let apex = (owner == zone).then_some(RecordType::SOA);
            coexistence::beside_cname(owner, types.chain(apex)).map_or(Ok(()), Err)?;
        }
        if owner != zone && self.count(owner, RecordType::DNAME) > 0 && self.count(owner, RecordType::NS) > 0 {
            return Err(coexistence::delegated_dname(owner));
        }
        let mut above =
            std::iter::successors(owner.parent(), Name::parent).take_while(|name| name.is_at_or_below(zone));
        match above.find(|name| self.count(name, RecordType::DNAME) > 0) {
            Some(dname) => Err(coexistence::below_dname(owner, &dname)),
            None => Ok(()),
        }
    }

    /// Checks that no former name remains below a new DNAME. This scans the zone.
    fn check_below(&self, dname: &Name) -> Result<(), String> {
        let below = self.state.owners().filter(|owner| owner != dname && owner.is_at_or_below(dname));
        match below.filter(|owner| self.exists(owner)).min() {
            Some(owner) => Err(coexistence::below_dname(&owner, dname)),
            None => Ok(()),
        }
    }

    /// The difference between the state and the draft.
    fn difference(self) -> Vec<Change> {
        let default_ttl = self.state.soa().ttl;
        let mut changes: Vec<Change> = self.soa.into_iter().collect();
        for ((owner, rtype), rrset) in self.rrsets {
            let before = self.state.rdatas(&owner, rtype);
            let key = |rdata: &Rdata| RecordKey { owner: owner.clone(), rtype, rdata: rdata.clone() };
            let rdatas = rrset.rdatas();
            let after: BTreeSet<&Rdata> = rdatas.iter().copied().collect();
            let gone = before.iter().filter(|rdata| !after.contains(rdata));
            changes.extend(gone.map(|rdata| Change::Remove(key(rdata))));
            let ttl = rrset.ttl.unwrap_or(default_ttl);
            if rdatas.iter().any(|rdata| before.contains(rdata)) {
                changes.push(Change::Ttl { owner: owner.clone(), rtype, ttl });
            }
            let new = rdatas.into_iter().filter(|rdata| !before.contains(rdata));
            changes.extend(new.map(|rdata| Change::Add(key(rdata).with_ttl(ttl))));
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Zone, ZoneContent};

    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn record(owner: &str, rtype: RecordType, target: &str) -> Record {
        Record { owner: name(owner), rtype, ttl: 60, rdata: Rdata::new(name(target).as_wire()) }
    }

    fn state(records: impl IntoIterator<Item = Record>) -> ZoneState {
        let mut content = ZoneContent::new(name("z."), Soa { expire: 1, ..Soa::inherited() });
        for record in records.into_iter().chain([record("z.", RecordType::NS, "ns.")]) {
            content.add(record);
        }
        ZoneState::genesis(&Zone::from_content(&content), 1, 1)
    }

    #[test]
    fn an_update_replaces_a_dname_and_ignores_one_beside_a_cname() {
        let [old, new] = ["old.", "new."].map(|target| record("d.z.", RecordType::DNAME, target));
        let state = state([old.clone(), record("c.z.", RecordType::CNAME, "x.")]);
        let steps = [new.clone(), record("c.z.", RecordType::DNAME, "new.")].map(Change::Add);
        assert_eq!(state.resolve_update(&[], &steps), Ok(vec![Change::Remove(old.key()), Change::Add(new)]));
    }

    #[test]
    fn many_dnames_are_added_to_a_large_zone_unless_a_name_is_below_one() {
        let state = state((0..20_000).map(|number| record(&format!("h{number}.hosts.z."), RecordType::PTR, "x.")));
        let dname = |owner: &str| Change::Add(record(owner, RecordType::DNAME, "x."));
        let many = Vec::from_iter((0..5000).map(|number| dname(&format!("d{number}.z."))));
        assert_eq!(state.resolve(&many).map(|changes| changes.len()), Ok(5000));
        let below = |owner, dname| Err(EditError::Invalid(coexistence::below_dname(&name(owner), &name(dname))));
        assert_eq!(state.resolve(&[dname("hosts.z.")]), below("h0.hosts.z.", "hosts.z."));
        let new_name = Change::Add(record("a.d.z.", RecordType::PTR, "x."));
        assert_eq!(state.resolve(&[dname("d.z."), new_name]), below("a.d.z.", "d.z."));
    }
}
