//! Deployments: a declaration states the whole wanted content of a zone, and applies by the rule of `kubectl apply`.
//!
//! Records that only the last declaration had are removed, declared records that the zone lacks are added, and records
//! that were never declared stay. An RRset that lost a declared record by hand is reset to the declaration. The stamps
//! of the records and the marks of [`crate::marks`] tell what was declared, so this information replicates with the
//! zone. Concurrent declarations are combined until the next one.

use std::collections::BTreeSet;

use grapevine_dns::zone::rdata::{canonical, may_spell_differently};
use grapevine_dns::zone::{
    Block, Change, CheckRecord, Name, NameEntry, Rdata, Record, RecordKey, RecordType, Rrset, Zone, serial_gt,
};

use crate::marks::deployed_mark;
use crate::owner_state::{OwnerState, RrsetState};
use crate::replica::check_content;
use crate::state::ZoneState;
use crate::statements::{MAX_STATEMENTS, StatedRrset};
use crate::{ActorId, Batch, Dot, EditError, EditOrigin, EditSource, Hlc, Replica, StageError, TtlWrite, packed};

/// A declaration of one zone.
#[derive(Clone, Copy, Debug)]
pub struct Declaration<'a> {
    /// All declared records.
    pub content: &'a Zone,
    /// Records that count as declared before, although an edit has added them.
    pub previous: Option<&'a Zone>,
    /// Whether to remove records that were never declared as well.
    pub prune: bool,
    /// The serial that the client has seen. If another one is served, the declaration is refused.
    pub expect: Option<u32>,
    /// Where it comes from.
    pub source: &'a EditSource,
}

/// The effect of a declaration on the current zone.
#[derive(Clone, Debug)]
pub struct Declared {
    /// The batch; `None` if the zone needs no change.
    pub batch: Option<Batch>,
    /// The changes to the zone, removals first unless a file was saved. Empty if the batch only marks records as declared.
    pub changes: Vec<Change>,
    /// The removed records that were never declared, and that a declared CNAME or DNAME excludes, or the reverse.
    pub displaced: Vec<RecordKey>,
}

impl Replica {
    /// Works out a declaration for the present zone without changing anything.
    pub fn declare(&self, declaration: &Declaration<'_>, actor: ActorId, wall_ms: u64) -> Result<Declared, StageError> {
        let origin = declaration.content.origin();
        let zone = self.serving(origin).ok_or(StageError::NoSuchZone)?;
        check_content(declaration.content)?;
        let dot = zone.next_dot(actor);
        if self.is_staged(origin) || dot.seq != zone.state().version().get(actor) + 1 {
            return Err(StageError::Busy);
        }
        let expect = declaration.expect.filter(|expect| !zone.is_unedited_since(*expect));
        let declaration = Declaration { expect, ..*declaration };
        Ok(zone.state().declare(&declaration, dot, self.hlc.next_declaring(wall_ms))?)
    }
}

impl ZoneState {
    /// Creates the batch of a declaration. `hlc` comes from [`Hlc::next_declaring`].
    pub fn declare(&self, declaration: &Declaration<'_>, dot: Dot, hlc: Hlc) -> Result<Declared, EditError> {
        let Declaration { content, previous, prune, expect, source } = *declaration;
        self.expect(expect)?;
        let is_dname = |node: &NameEntry<'_>| node.get(RecordType::DNAME).is_some();
        let dnames = content.iter().filter(|node| content.has_cuts() && is_dname(node)).map(NameEntry::name).collect();
        let batch = self.empty_batch(dot, hlc, source);
        let mut draft = DeclarationDraft {
            state: self,
            content,
            previous,
            prune,
            dnames,
            batch,
            needed: false,
            changes: Vec::new(),
            displaced: Vec::new(),
            stated: 0,
        };
        // The file of a large blocklist does not have its packed rules.
        let is_spared = |owner: &&Name| source.origin == EditOrigin::File && self.served().is_in_set(owner.as_wire());
        let mut owners = self.owners_to_compare(content);
        // No client lists the changes of a saved file, and the order of memory is faster.
        let is_listed = source.origin != EditOrigin::File;
        if is_listed {
            owners.sort_unstable();
        }
        owners.iter().filter(|owner| !is_spared(owner)).for_each(|owner| draft.owner(owner));
        if is_listed {
            draft.changes.sort_by_key(|change| matches!(change, Change::Add(_)));
        }
        draft.finish()
    }

    /// The apex, and every other owner that may differ from the declaration.
    fn owners_to_compare(&self, content: &Zone) -> Vec<Name> {
        let is_apex = |owner: &[u8]| owner == self.zone.as_wire();
        let here = self.live_blocks().filter(|block| !is_apex(block.owner()) && !self.is_as_declared(block, content));
        let is_here = |owner| self.served().block(owner).is_some_and(|block| self.is_live(block));
        let new = content.iter().map(NameEntry::owner).filter(|owner| !is_apex(owner) && !is_here(owner));
        let mut owners: Vec<Name> = here.map(Block::owner).chain(new).map(Name::from_valid_wire).collect();
        owners.push(self.zone.clone());
        owners
    }

    /// Whether all live records at an owner are served, were declared together and are declared again. That holds for
    /// nearly all owners of a large zone, and they need no further comparison.
    fn is_as_declared(&self, block: &Block, content: &Zone) -> bool {
        packed::sole_stamp(block, self.genesis).is_some_and(|stamp| stamp.is_declared(self.genesis))
            && content.get(block.owner()).is_some_and(|node| node.rrsets().eq(block.rrsets()))
    }
}

/// The batch of a declaration under construction.
struct DeclarationDraft<'a> {
    state: &'a ZoneState,
    content: &'a Zone,
    previous: Option<&'a Zone>,
    prune: bool,
    /// The owners of declared DNAME records. Nothing may exist below them (RFC 6672 §2.4).
    dnames: Vec<Name>,
    batch: Batch,
    /// Whether the batch has notes that the next declaration needs. Then the serial rises even if the served records
    /// stay the same. Other notes are only written along with something else.
    needed: bool,
    changes: Vec<Change>,
    displaced: Vec<RecordKey>,
    /// The number of statements with marks.
    stated: usize,
}

impl DeclarationDraft<'_> {
    fn owner(&mut self, owner: &Name) {
        let (live, declared) = (self.state.live(owner), self.content.get(owner.as_wire()));
        let mut types: BTreeSet<RecordType> = live.iter().map(|(rtype, _)| rtype).collect();
        types.extend(declared.into_iter().flat_map(NameEntry::rrsets).map(|rrset| rrset.rtype));
        types.remove(&RecordType::SOA);
        for rtype in types {
            self.rrset(owner, rtype, &live, declared);
        }
        for (mark, rtype, rdata) in live.marks() {
            let key = RecordKey { owner: owner.clone(), rtype: RecordType::RESERVED, rdata: mark.rdata.clone() };
            self.batch.removes.push((key, mark.dots()));
            self.needed |= !live.holds(rtype, rdata);
        }
        let content = self.content;
        let is_stated = |owner: &Name, rtype| content.rrset(owner, rtype).is_some();
        self.state.forget_removed(owner, &live, is_stated, &mut self.batch);
    }

    fn rrset(&mut self, owner: &Name, rtype: RecordType, live: &OwnerState, declared: Option<NameEntry<'_>>) {
        let wanted = declared.and_then(|node| node.get(rtype));
        let mut missing: BTreeSet<&[u8]> = wanted.into_iter().flat_map(Rrset::rdatas).collect();
        let (none, key) = (RrsetState::default(), |rdata| RecordKey { owner: owner.clone(), rtype, rdata });
        let rrset = live.get(rtype).unwrap_or(&none);
        let has_no_room = self.leaves_no_room(owner, rtype, declared);
        let is_reset = self.prune || has_no_room || live.lost().any(|(_, lost, _)| lost == rtype);
        // An edit that has replaced a declared record is reverted by every declaration.
        let displaces = has_no_room && !self.prune && live.lost().next().is_none();
        let marks = live.marks().filter(|(_, marked, _)| *marked == rtype);
        let marked: BTreeSet<&[u8]> = marks.map(|(_, _, rdata)| rdata).collect();
        // Of records that differ only in letter case (RFC 4343), only one is served.
        let spelled = wanted.filter(|_| may_spell_differently(rtype)).into_iter().flat_map(Rrset::rdatas);
        let spelled: BTreeSet<Vec<u8>> = spelled.map(|rdata| canonical(rtype, rdata)).collect();
        let is_respelled = |rdata| !spelled.is_empty() && spelled.contains(&canonical(rtype, rdata));
        let (mut gone, mut written) = (0, false);
        for record in &rrset.records {
            let (rdata, key) = (record.rdata.as_wire(), key(record.rdata.clone()));
            let is_stamped = record.stamps.iter().any(|stamp| stamp.is_declared(self.state.genesis));
            let is_marked = marked.contains(rdata);
            // A maintenance is no replacement for a declared probe.
            let is_maintenance = || rtype == RecordType::CHECK && CheckRecord::is_maintenance(rdata);
            let is_reset = is_reset && (self.prune || !is_maintenance());
            let was_declared = is_stamped || is_marked || self.previous.is_some_and(|it| it.has(&key));
            if missing.remove(rdata) {
                if !is_stamped {
                    // The record is declared from now on, and its stamp shows that.
                    self.needed |= !is_marked;
                    self.batch.removes.push((key.clone(), record.dots()));
                    self.batch.adds.push(key);
                    written = true;
                }
            } else if is_reset || was_declared || is_respelled(rdata) {
                self.displaced.extend((displaces && !was_declared).then(|| key.clone()));
                self.changes.push(Change::Remove(key.clone()));
                self.batch.removes.push((key, record.dots()));
                gone += 1;
            }
        }
        let ttl = wanted.map(|wanted| wanted.ttl);
        let differs = ttl.is_some() && !rrset.records.is_empty() && rrset.ttl() != ttl;
        if differs && missing.is_empty() {
            self.changes.extend(ttl.map(|ttl| Change::Ttl { owner: owner.clone(), rtype, ttl }));
        }
        let earlier = self.state.marks_about(owner, rtype, live);
        let is_contested = wanted.is_some() && earlier.len() > 1;
        self.needed |= is_contested;
        // Generated content, such as the zones of blocklists, is no client's statement.
        let may_state = self.stated < MAX_STATEMENTS && self.batch.source.origin != EditOrigin::System;
        if may_state && (gone > 0 || differs || !missing.is_empty() || is_contested) {
            let statement = StatedRrset::new(owner, rtype, ttl, wanted.into_iter().flat_map(Rrset::rdatas));
            self.batch.adds.extend(statement.mark(&self.state.zone));
            self.batch.removes.extend(earlier);
            self.stated += 1;
        }
        written |= differs || !missing.is_empty();
        for (rdata, ttl) in missing.into_iter().map(Rdata::new).zip(std::iter::repeat(ttl.unwrap_or_default())) {
            self.batch.adds.push(key(rdata.clone()));
            self.changes.push(Change::Add(Record { owner: owner.clone(), rtype, ttl, rdata }));
        }
        // Every added record comes with the TTL of its RRset. The TTL is removed with the last record.
        if written || (wanted.is_none() && gone > 0 && gone == rrset.records.len()) {
            self.batch.ttls.push(TtlWrite { owner: owner.clone(), rtype, ttl, replaces: rrset.ttl_dots() });
        }
    }

    /// Whether the declaration excludes other records of a type at an owner: beside a CNAME, or beside or below a
    /// DNAME.
    fn leaves_no_room(&self, owner: &Name, rtype: RecordType, declared: Option<NameEntry<'_>>) -> bool {
        let has = |rtype| declared.is_some_and(|node| node.get(rtype).is_some());
        let at_owner = match rtype {
            RecordType::CNAME => {
                declared.into_iter().flat_map(NameEntry::rrsets).any(|rrset| !rrset.rtype.may_accompany_cname())
            }
            RecordType::DNAME => has(RecordType::DNAME) || declared.is_some_and(NameEntry::has_children),
            _ => false,
        };
        at_owner
            || (has(RecordType::CNAME) && !rtype.may_accompany_cname())
            || self.dnames.iter().any(|dname| owner != dname && owner.is_at_or_below(dname))
    }

    fn finish(mut self) -> Result<Declared, EditError> {
        let soa = self.content.soa();
        self.batch.soa = self.state.soa.difference(soa);
        let (mut changes, displaced) = (self.changes, self.displaced);
        if self.batch.soa != Default::default() {
            changes.insert(0, Change::Soa(soa.clone()));
        }
        let serial = Some(soa.serial).filter(|serial| serial_gt(*serial, self.state.soa().serial));
        if changes.is_empty() && serial.is_none() && !self.needed {
            return Ok(Declared { batch: None, changes, displaced });
        }
        let deployed = deployed_mark(&self.state.zone);
        if self.state.stamps(&deployed).is_empty() {
            self.batch.adds.push(deployed);
        }
        Ok(Declared { batch: self.state.finish_batch(self.batch, serial)?, changes, displaced })
    }
}

#[cfg(test)]
mod tests;
