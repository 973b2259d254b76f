//! Translates a dynamic update of a view's zone (RFC 2136 §3.4.2) into changes of its overlay.
//!
//! An inherited RRset is copied when a part of it changes, and hidden when it is deleted. A copy that equals the base again is
//! dropped. Addresses are copied with their health check and their observations.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use grapevine_dns::observation::{Observation, replace_observations};
use grapevine_dns::zone::rdata::canonical;
use grapevine_dns::zone::{
    ADDRESS_FAMILY, Change, Name, NameEntry, Rdata, Record, RecordType, Rrset, Soa, Zone, type_bitmap,
};

use super::compose::inherited;
use super::table::ViewRefusal;

/// The TTL and the canonical rdata of an RRset.
type Content = (u32, BTreeSet<Vec<u8>>);

/// One name of the base in a view, after the changes so far.
struct NameUpdate<'z> {
    owner: Name,
    base: NameEntry<'z>,
    /// The data of the overlay's HIDE records here.
    hides: Vec<&'z [u8]>,
    /// The alias's addresses and the verdicts of the base, once its addresses are copied.
    observations: Vec<Observation>,
    base_zone: &'z Zone,
    /// Whether the overlay has had records of the address family.
    has_addresses: bool,
    /// The health check of the overlay.
    own_check: Option<Content>,
    own: BTreeMap<RecordType, Content>,
    inherited: Vec<Rrset<'z>>,
    /// The overlay's records before the update.
    before: Option<NameEntry<'z>>,
    /// The types that the update changes, each with whether it deletes records of the base.
    touched: BTreeMap<RecordType, bool>,
    changes: Vec<Change>,
}

/// The changes of an overlay for those of an update, whose owners are qualified.
pub fn overlay_changes(changes: Vec<Change>, base: &Zone, overlay: &Zone) -> Result<Vec<Change>, ViewRefusal> {
    let (mut names, mut others) = (BTreeMap::new(), Vec::new());
    let additions = changes.iter().filter(|it| base.has_cuts() && matches!(it, Change::Add(_)));
    let added = BTreeSet::from_iter(additions.filter_map(Change::owner).cloned());
    for change in changes {
        let owner = change.owner().unwrap_or(overlay.origin()).clone();
        let Some(in_base) = base.get(owner.without_view().as_wire()) else {
            others.push(change);
            continue;
        };
        if owner == *overlay.origin()
            && change.rtype() == Some(RecordType::NS)
            && overlay.apex().get(RecordType::NS).is_none()
        {
            return Err(ViewRefusal::Inherited(base.origin().clone(), RecordType::NS));
        }
        names.entry(owner.clone()).or_insert_with(|| NameUpdate::new(owner, (base, in_base), overlay)).apply(change);
    }
    if let Some(name) = names.values().find(|it| it.is_delegated_dname()) {
        return Err(ViewRefusal::DelegatedDname(name.owner.clone()));
    }
    let has_dname = |name: &Name| match names.get(name) {
        Some(updated) => updated.has(RecordType::DNAME),
        None => inherited(base.get(name.without_view().as_wire()), overlay.get(name.as_wire()))
            .any(|it| it.rtype == RecordType::DNAME),
    };
    for owner in added {
        let mut above = successors(owner.parent(), Name::parent).take_while(|it| it.is_at_or_below(overlay.origin()));
        if let Some(dname) = above.find(has_dname) {
            return Err(ViewRefusal::BelowDname(owner, dname));
        }
    }
    Ok(names.into_values().flat_map(NameUpdate::finish).chain(others).collect())
}

/// The inherited RRsets that an ordinary edit of an overlay displaces by the CNAME rule, as removals. Its client needs the
/// permission for them too.
pub fn displaced_by_cname(changes: &[Change], base: &Zone, overlay: &Zone) -> Vec<Change> {
    let additions = changes.iter().filter(|it| matches!(it, Change::Add(_) | Change::AddDefault(_)));
    let removals = additions.filter_map(|it| it.owner().zip(it.rtype())).flat_map(|(owner, rtype)| {
        let others =
            inherited(base.get(owner.without_view().as_wire()), overlay.get(owner.as_wire())).map(|it| it.rtype);
        let displaced =
            others.filter(move |other| !other.is_directive() && [rtype, *other].contains(&RecordType::CNAME));
        displaced.map(|rtype| Change::RemoveRrset { owner: owner.clone(), rtype })
    });
    removals.collect()
}

impl<'z> NameUpdate<'z> {
    fn new(owner: Name, (base_zone, base): (&'z Zone, NameEntry<'z>), overlay: &'z Zone) -> NameUpdate<'z> {
        let own = overlay.get(owner.as_wire());
        NameUpdate {
            owner,
            base,
            hides: own.and_then(|own| own.get(RecordType::HIDE)).into_iter().flat_map(Rrset::rdatas).collect(),
            observations: Vec::new(),
            base_zone,
            has_addresses: own.is_some_and(|own| ADDRESS_FAMILY.iter().any(|it| own.get(*it).is_some())),
            own_check: own.and_then(|own| own.get(RecordType::CHECK)).map(content),
            own: own.into_iter().flat_map(NameEntry::overlay_rrsets).map(|it| (it.rtype, content(it))).collect(),
            inherited: inherited(Some(base), own).filter(|it| !it.rtype.is_directive()).collect(),
            before: own,
            touched: BTreeMap::new(),
            changes: Vec::new(),
        }
    }

    fn apply(&mut self, change: Change) {
        match &change {
            Change::Add(Record { rtype, ttl, rdata, .. }) => {
                let mut types = self.inherited.iter().map(|it| &it.rtype).chain(self.own.keys());
                if types.any(|other| (*other == RecordType::CNAME) != (*rtype == RecordType::CNAME)) {
                    return;
                }
                self.detach(*rtype);
                // The client's own record is no copy, which a concurrent deletion would remove.
                if self.base.holds(*rtype, rdata.as_wire()) {
                    self.changes.retain(
                        |it| !matches!(it, Change::Disinherit(key) if (&key.rtype, &key.rdata) == (rtype, rdata)),
                    );
                }
                let own = self.own.entry(*rtype).or_default();
                own.0 = *ttl;
                let is_single = matches!(*rtype, RecordType::CNAME | RecordType::DNAME);
                own.1.retain(|_| !is_single);
                own.1.insert(canonical(*rtype, rdata.as_wire()).to_vec());
                *self.touched.entry(*rtype).or_default() |= is_single && self.base.get(*rtype).is_some();
            }
            Change::Remove(key) => self.remove(key.rtype, Some(&canonical(key.rtype, key.rdata.as_wire()))),
            Change::RemoveRrset { rtype, .. } => self.remove(*rtype, None),
            Change::RemoveOwner { .. } => {
                let types = Vec::from_iter(self.inherited.iter().map(|it| it.rtype).chain(self.own.keys().copied()));
                types.into_iter().for_each(|rtype| self.remove(rtype, None));
            }
            _ => {}
        }
        self.changes.push(change);
    }

    /// Copies the inherited records of a type and its family. The view's first addresses get the health check of the base.
    fn detach(&mut self, rtype: RecordType) {
        if ADDRESS_FAMILY.contains(&rtype) && !std::mem::replace(&mut self.has_addresses, true) {
            let all = self.base_zone.observation_marks(&self.base.name()).iter().filter_map(Observation::from_mark);
            self.observations = all.filter(|it| it.is_about_alias() || matches!(it, Observation::Verdict(_))).collect();
            if let Some(check) = self.base.get(RecordType::CHECK).filter(|_| self.own_check.is_none()) {
                self.changes.extend(check.records(&self.owner).map(Change::Add));
                self.own_check = Some(content(check));
            }
        }
        for rrset in self.inherited.extract_if(.., |it| is_related(it.rtype, rtype)) {
            self.changes
                .extend(rrset.records(&self.owner).flat_map(|it| [Change::Disinherit(it.key()), Change::Add(it)]));
            self.own.insert(rrset.rtype, content(rrset));
        }
    }

    /// Deletes one record of a type, or all.
    fn remove(&mut self, rtype: RecordType, rdata: Option<&[u8]>) {
        if matches!(rtype, RecordType::SOA | RecordType::NS) && self.base.get(RecordType::SOA).is_some() {
            return;
        }
        let inherited = self.inherited.iter().find(|it| it.rtype == rtype);
        match inherited.filter(|_| rdata.is_none_or(|rdata| self.base.holds(rtype, rdata))) {
            Some(rrset) if rdata.is_some() && rrset.count() > 1 => self.detach(rtype),
            Some(_) => {
                self.inherited.retain(|it| it.rtype != rtype);
                self.touched.insert(rtype, true);
            }
            None => {}
        }
        let Some((_, own)) = self.own.get_mut(&rtype) else { return };
        let removed = match rdata {
            Some(rdata) => BTreeSet::from_iter(own.take(rdata)),
            None => std::mem::take(own),
        };
        *self.touched.entry(rtype).or_default() |= removed.iter().any(|it| self.base.holds(rtype, it));
        self.own.retain(|_, (_, rdatas)| !rdatas.is_empty());
    }

    /// Whether the name has both records that only the apex may have (RFC 6672 §2.3). The overlay's would displace the inherited one.
    fn is_delegated_dname(&self) -> bool {
        self.has(RecordType::NS) && self.has(RecordType::DNAME) && self.base.get(RecordType::SOA).is_none()
    }

    fn has(&self, rtype: RecordType) -> bool {
        self.own.contains_key(&rtype) || self.inherited.iter().any(|it| it.rtype == rtype)
    }

    fn finish(mut self) -> Vec<Change> {
        let hide = |rtype| {
            let (ttl, rdata) = (Soa::inherited().ttl, Rdata::new(type_bitmap(vec![rtype])));
            Record { owner: self.owner.clone(), rtype: RecordType::HIDE, ttl, rdata }
        };
        // Updates write one HIDE record for each type. Others stay, and so the copies beside them must.
        let is_single = |data: &&[u8]| self.base.rrsets().any(|it| hide(it.rtype).rdata.as_wire() == *data);
        let (may_inherit, mut hidden) = (self.hides.iter().all(is_single), BTreeSet::new());
        // A check that differs from the base's can be a user's, and needs the addresses beside it.
        let has_other_check =
            self.own_check.is_some() && self.own_check != self.base.get(RecordType::CHECK).map(content);
        for (rtype, deletes_base) in self.touched {
            let in_base = Vec::from_iter(self.base.rrsets().filter(|it| is_related(it.rtype, rtype)));
            let is_copy = self.own.keys().filter(|it| is_related(**it, rtype)).count() == in_base.len()
                && in_base.iter().all(|it| self.own.get(&it.rtype) == Some(&content(*it)))
                && !(has_other_check && ADDRESS_FAMILY.contains(&rtype));
            if is_copy && may_inherit && !in_base.is_empty() {
                self.observations.retain(|_| !ADDRESS_FAMILY.contains(&rtype));
                self.changes.extend(in_base.iter().map(|it| Change::Remove(hide(it.rtype).key())));
                let is_copied =
                    |it: &Rrset<'_>| ADDRESS_FAMILY.contains(&rtype) && self.own_check == Some(content(*it));
                let check = self.base.get(RecordType::CHECK).filter(is_copied);
                let copies = in_base.into_iter().chain(check).flat_map(|it| it.records(&self.owner));
                self.changes.extend(copies.map(|record| Change::Remove(record.key())));
                self.changes.retain(|it| !matches!(it, Change::Disinherit(key) if is_related(key.rtype, rtype)));
                continue;
            }
            let is_deleted = |it: &Record| {
                self.own.get(&rtype).is_none_or(|own| !own.1.contains(&canonical(rtype, it.rdata.as_wire())))
            };
            let deleted =
                self.base.get(rtype).filter(|_| deletes_base).into_iter().flat_map(|it| it.records(&self.owner));
            // An earlier deletion is not repeated, because it may have been undone concurrently.
            let was_served = |it: &Record| {
                self.before.is_none_or(|own| !own.displaces(rtype) || own.holds(rtype, it.rdata.as_wire()))
            };
            let deleted = Vec::from_iter(
                deleted.filter(is_deleted).filter(was_served).map(|record| Change::Disinherit(record.key())),
            );
            // Also beside a copy, which concurrent updates can empty.
            hidden.extend((!deleted.is_empty()).then_some(rtype));
            self.changes.extend(deleted);
            // The records that the deleted ones have displaced must not return.
            let displaces = |own: RecordType, it| is_related(own, it) || [own, it].contains(&RecordType::CNAME);
            let returns = |it: &RecordType| {
                !it.is_directive()
                    && displaces(rtype, *it)
                    && !self.own.keys().any(|own| displaces(*own, *it))
                    && !self.inherited.iter().any(|rrset| rrset.rtype == *it)
            };
            hidden.extend(self.base.rrsets().map(|it| it.rtype).filter(returns));
        }
        self.changes.extend(hidden.into_iter().map(hide).map(Change::Add));
        if !self.observations.is_empty() {
            self.changes.push(replace_observations(&self.owner, [], self.observations));
        }
        self.changes
    }
}

fn is_related(one: RecordType, other: RecordType) -> bool {
    one == other || ADDRESS_FAMILY.contains(&one) && ADDRESS_FAMILY.contains(&other)
}

fn content(rrset: Rrset<'_>) -> Content {
    (rrset.ttl, rrset.rdatas().map(|rdata| canonical(rrset.rtype, rdata).to_vec()).collect())
}
