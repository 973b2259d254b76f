//! Chooses the incarnation of a zone that is served, and makes sure that its serial never goes back.
//!
//! A name can have several incarnations: two separated groups of nodes created it with different contents, or one group
//! deleted and recreated it while the other went on editing. All nodes choose the same one. But nodes that served
//! another one may have served it under a higher serial. Such a node continues to serve the old one until it has raised
//! the serial of the new one, with an ordinary edit. In the same way it notes the serial of a zone that was deleted
//! elsewhere, if the serial here is higher.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Name, Zone, ZoneSet, serial_gt, served_serial};

use crate::state::ZoneState;
use crate::wanted::Wanted;
use crate::whole::precedence;
use crate::{IncarnationId, Replica, Stub, Write, ZoneReplica};

impl Replica {
    /// The incarnation that all nodes choose for a name: the latest generation, then one that is no outdated copy, then the
    /// highest serial, then the latest signature, then the highest id.
    pub fn serving(&self, origin: &Name) -> Option<&ZoneReplica> {
        let rank = |(generation, zone): &(u64, &ZoneReplica)| (*generation, !self.is_outdated_copy(zone));
        self.metazone()
            .of(origin)
            .filter(|member| !self.yields(member))
            .filter_map(|member| Some((member.generation, self.listed_zone(member.incarnation)?)))
            .max_by(|one, other| rank(one).cmp(&rank(other)).then_with(|| precedence(one.1.state(), other.1.state())))
            .map(|(_, zone)| zone)
    }

    /// The names under which this node serves an older incarnation than [`Replica::serving`], or none.
    pub fn held_back(&self) -> &BTreeSet<Name> {
        &self.held_back
    }

    /// The newest versions of whole zones that are held back, each with the higher serial of an earlier one.
    pub fn held_back_versions(&self) -> impl Iterator<Item = (&Zone, u32)> {
        self.held_back.iter().filter_map(|origin| {
            let zone = self.serving(origin).filter(|zone| self.is_whole_version(zone))?;
            Some((&**zone.snapshot(), served_serial(self.serial_to_exceed(origin, zone.state().incarnation())?)))
        })
    }

    /// Takes the edits that this node has to make.
    pub fn take_wanted(&mut self) -> BTreeSet<Wanted> {
        std::mem::take(&mut self.wanted)
    }

    /// Returns one of them that cannot be made yet.
    pub fn postpone(&mut self, wanted: Wanted) {
        self.wanted.insert(wanted);
    }

    /// Whether an incarnation waits for an edit by this node or another one.
    pub fn is_unsettled(&self) -> bool {
        // A retired incarnation that is served until the next one arrives needs no edit.
        let mut retired = self.retired.iter().map(|(id, zone)| self.in_service.get(zone.state().zone()) == Some(id));
        retired.any(|in_service| !in_service) || !self.waiting.is_empty() || !self.contested.is_empty()
    }

    /// Serves the right incarnation of a name. Returns the writes that delete old ones.
    pub(super) fn serve(&mut self, origin: &Name) -> Vec<Write> {
        if let Some(zone) = self.choose(origin) {
            Arc::make_mut(&mut self.served).insert(zone);
        }
        self.delete_unlisted()
    }

    /// Serves the right incarnation of each listed name. Returns the writes that delete old ones.
    pub(super) fn serve_all(&mut self) -> Vec<Write> {
        let origins: BTreeSet<Name> = self.metazone().members().map(|member| member.origin.clone()).collect();
        self.in_service.retain(|origin, _| origins.contains(origin));
        self.held_back.retain(|origin| origins.contains(origin));
        self.waiting.retain(|origin| origins.contains(origin));
        self.contested.retain(|origin| origins.contains(origin));
        let mut zones: Vec<Arc<Zone>> = origins.iter().filter_map(|origin| self.choose(origin)).collect();
        zones.push(self.metazone_snapshot().clone());
        self.served = Arc::new(ZoneSet::new(zones));
        self.delete_unlisted()
    }

    /// The zone to serve under a name: the incarnation chosen by all nodes, or the present one until that may replace
    /// it.
    pub(super) fn choose(&mut self, origin: &Name) -> Option<Arc<Zone>> {
        let Some(next) = self.serving(origin) else {
            // It is listed but has not arrived. Until then the old incarnation is served, unless it was deleted: the new
            // one may never arrive, and other nodes do not have the old one any more.
            let is_expected = self.metazone().of(origin).any(|member| !self.yields(member));
            let is_live = |zone: &&ZoneReplica| !self.is_deleted_at(origin, zone) || self.has_returned(origin, zone);
            let present = self.in_service.get(origin).and_then(|id| self.retired.get(id));
            let old = present.into_iter().chain(self.highest_other(origin, None)).find(is_live);
            let old = old.filter(|_| is_expected).map(|zone| zone.snapshot().clone());
            self.note_contested(origin);
            if old.is_none() {
                self.in_service.remove(origin);
                self.held_back.remove(origin);
            } else {
                self.held_back.insert(origin.clone());
            }
            return old;
        };
        let (id, snapshot) = (next.state().incarnation(), next.snapshot().clone());
        // The usual case of an edit: this incarnation is served already.
        if self.in_service.get(origin) != Some(&id)
            && let Some(meanwhile) = self.hold_back(origin, id, snapshot.soa().serial)
        {
            self.held_back.insert(origin.clone());
            return self.served.get(origin).cloned().or(meanwhile);
        }
        self.waiting.remove(origin);
        let was_held_back = self.held_back.remove(origin);
        let before = self.in_service.insert(origin.clone(), id);
        if before != Some(id) || was_held_back {
            self.root.note_served(id);
            let copy = before.and_then(|before| self.listed_zone(before)).filter(|zone| self.is_outdated_copy(zone));
            self.displaced.extend(copy.filter(|_| before != Some(id)).cloned());
        }
        self.note_contested(origin);
        Some(snapshot)
    }

    /// Checks whether an incarnation with serial `now` may be served, because another one had a higher serial here. If
    /// not, requests an edit that raises it, and returns the zone to serve meanwhile.
    fn hold_back(&mut self, origin: &Name, id: IncarnationId, now: u32) -> Option<Option<Arc<Zone>>> {
        let last = self.serial_to_exceed(origin, id)?;
        // The primary of a mirrored zone may have begun anew, with a lower serial. That is the next round of serials.
        let is_newer = self.zones.get(&id).is_some_and(|zone| zone.state().serial() > last);
        if is_newer && self.metazone().is_mirrored(id) {
            return None;
        }
        let last = served_serial(last);
        let wanted = last.wrapping_add(1);
        // If serials are half the number space apart, neither is higher (RFC 1982 §3.2).
        if serial_gt(now, last) || !serial_gt(wanted, now) {
            return None;
        }
        let whole = self.zones.get(&id).is_some_and(|zone| self.is_whole_version(zone));
        if whole && now == last {
            return None;
        }
        let other = self.highest_other(origin, Some(id)).filter(|zone| self.may_stand_in(origin, zone));
        let meanwhile = other.map(|zone| zone.snapshot().clone());
        // A raised serial could outrank the next version of a secondary zone, which is on its way.
        let is_awaited = |id| self.metazone().is_mirrored(id) && self.listed_zone(id).is_none();
        let newest = self.next_generation(origin);
        let awaits_transfer =
            self.metazone().of(origin).any(|it| it.generation == newest && is_awaited(it.incarnation));
        if whole {
            // No edit by this node may raise its serial.
            self.waiting.remove(origin);
            self.wanted.insert(Wanted::NewVersion { zone: origin.clone() });
            // This can be the node that drops the outdated versions.
            self.note_contested(origin);
        } else if !awaits_transfer {
            self.wanted.insert(Wanted::Raise { zone: origin.clone(), serial: wanted });
            self.waiting.insert(origin.clone());
        }
        Some(meanwhile)
    }

    /// The highest serial of the name's other incarnations here, and of its deleted ones.
    fn serial_to_exceed(&self, origin: &Name, id: IncarnationId) -> Option<u64> {
        let other = self.highest_other(origin, Some(id)).map(|zone| zone.state().serial());
        other.max(self.metazone().deleted_serial(origin))
    }

    /// Whether an incarnation may be served until another one can be. It may not if its serial is below that of a
    /// deleted one.
    fn may_stand_in(&self, origin: &Name, zone: &ZoneReplica) -> bool {
        let in_service = self.in_service.get(origin) == Some(&zone.state().incarnation());
        in_service || !self.is_deleted_at(origin, zone)
    }

    /// Whether a zone of this name was deleted at the serial of this incarnation or at a higher one.
    fn is_deleted_at(&self, origin: &Name, zone: &ZoneReplica) -> bool {
        self.metazone().stub(origin).is_some_and(|stub| stub.serial >= zone.state().serial())
    }

    /// Whether this is the served incarnation, and was created after the last deletion. A whole zone can return with the serial
    /// at which it was deleted. A retired incarnation has no generation, but the id of an unedited one is derived from it.
    fn has_returned(&self, origin: &Name, zone: &ZoneReplica) -> bool {
        let (id, serial) = (zone.state().incarnation(), zone.state().serial());
        let id_after = |stub: Stub| ZoneState::genesis(zone.snapshot(), stub.generation + 1, serial).incarnation();
        self.in_service.get(origin) == Some(&id) && self.metazone().stub(origin).map(id_after) == Some(id)
    }

    /// The incarnation with the highest serial among those of a name that are here, except one.
    fn highest_other(&self, origin: &Name, but: Option<IncarnationId>) -> Option<&ZoneReplica> {
        let listed = self.metazone().of(origin).filter_map(|member| self.listed_zone(member.incarnation));
        let retired = self.retired.values().filter(|zone| zone.state().zone() == origin);
        let others = listed.chain(retired).filter(|zone| Some(zone.state().incarnation()) != but);
        others.max_by_key(|zone| zone.state().serial())
    }

    /// Deletes incarnations that are not listed any more, once their serial is safe: the next one is served above it,
    /// or the metazone has it.
    pub(super) fn delete_unlisted(&mut self) -> Vec<Write> {
        let mut gone = Vec::new();
        for (incarnation, zone) in &self.retired {
            let (origin, serial) = (zone.state().zone(), zone.state().serial());
            let listed = self.metazone().of(origin).next().is_some();
            let safe = match self.in_service.get(origin) {
                Some(id) => self.metazone().contains(*id),
                None => self.is_deleted_at(origin, zone),
            };
            if safe {
                gone.push(*incarnation);
            } else if !listed {
                self.wanted.insert(Wanted::Remember { zone: origin.clone(), serial });
            }
        }
        if self.is_metazone_staged() {
            self.forgotten.extend(&gone);
        }
        let removed = gone.into_iter().filter_map(|id| self.retired.remove_entry(&id));
        removed.map(|(incarnation, zone)| Write::Forget { zone: zone.state().zone().clone(), incarnation }).collect()
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Rdata, Record, RecordType, Soa, Zone, ZoneContent};

    use super::*;
    use crate::{
        ActorId, Author, Batch, EditOrigin, EditSource, IncarnationId, SavedZone, StoredState, WholeSource, Write,
    };

    fn zone() -> Name {
        "corp.example.".parse().expect("a name")
    }

    fn content() -> Zone {
        let primary = Rdata::new(zone().as_wire());
        let (mname, rname) = (primary.clone(), primary.clone());
        let soa = Soa { ttl: 60, mname, rname, serial: 7, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut content = ZoneContent::new(zone(), soa);
        content.add(Record { owner: zone(), rtype: RecordType::NS, ttl: 60, rdata: primary });
        content.into()
    }

    fn source() -> EditSource {
        EditSource::new(EditOrigin::File)
    }

    /// The batches of another node that created the same zone alone and deleted it.
    fn made_and_deleted_elsewhere() -> Vec<Arc<Batch>> {
        let (mut other, actor) = (Replica::load(StoredState::default(), &()).0, ActorId([2; 16]));
        let made = other.stage_create(&[content()], &Default::default(), &source(), actor, 1).expect("it is new");
        let mut news = other.commit(made).news;
        let deleted = other.stage_delete(&zone(), Author { source: source(), actor, wall_ms: 2 }).expect("it is there");
        news.extend(other.commit(deleted).news);
        news
    }

    /// The stored data of a replica without pending writes.
    fn saved(replica: &mut Replica) -> StoredState {
        let ids: Vec<IncarnationId> = replica.summaries().iter().map(|summary| summary.incarnation).collect();
        let keep = |incarnation| match replica.get_mut(incarnation).expect("it is here").checkpoint(None) {
            Write::Checkpoint { incarnation, position, state, .. } => {
                let chunks = state.iter().map(Arc::from).collect();
                SavedZone { incarnation, checkpoint: Some((position, chunks)), journal: Vec::new() }
            }
            other => panic!("{other:?}"),
        };
        let zones = ids.into_iter().map(keep).collect();
        let histories = replica.heads.iter().map(|(name, head)| (name.clone(), head.clone())).collect();
        StoredState { zones, histories, ..StoredState::default() }
    }

    #[test]
    fn a_new_version_of_a_secondary_zone_visits_no_other_zone() {
        let mut replica = Replica::load(StoredState::default(), &()).0;
        let transfer = |replica: &mut Replica, serial| {
            let mut version = content().to_content();
            version.soa.serial = serial;
            let by = Author { source: source(), actor: ActorId([1; 16]), wall_ms: 1 };
            let replaced = replica.stage_replace(&version.into(), WholeSource::Primary, vec![], by);
            replica.commit(replaced.expect("it is newer").staged.expect("it is another version")).writes
        };
        transfer(&mut replica, 7);
        let first = replica.in_service[&zone()];
        // A pass over all zones would remove this name.
        replica.waiting.insert(Name::root());
        let writes = transfer(&mut replica, 8);
        assert!(replica.waiting.contains(&Name::root()));
        assert_eq!(replica.served().get(&zone()).map(|zone| zone.serial()), Some(8));
        assert!(writes.iter().any(|it| matches!(it, Write::Forget { incarnation, .. } if *incarnation == first)));
        assert!(writes.iter().any(|it| matches!(it, Write::History { entry, .. } if entry.after == Some(8))));
    }

    #[test]
    fn what_was_served_is_served_on_after_a_restart() {
        let mut replica = Replica::load(StoredState::default(), &()).0;
        let made =
            replica.stage_create(&[content()], &Default::default(), &source(), ActorId([1; 16]), 1).expect("it is new");
        replica.commit(made);
        for batch in made_and_deleted_elsewhere() {
            replica.ingest(batch);
        }
        let stub = replica.metazone().stub(&zone()).expect("the other node left one");
        let served = replica.served().get(&zone()).cloned().expect("this node's listing was not seen by the deletion");
        assert!(stub.serial >= served.serial(), "so another incarnation would have to rise above it first");
        let mut again = Replica::load(saved(&mut replica), &()).0;
        assert_eq!(again.served().get(&zone()), Some(&served));
        assert_eq!(again.take_wanted(), [Wanted::DeleteIfUnused { zone: zone() }].into(), "no serial is raised");
    }

    #[test]
    fn an_incarnation_that_was_removed_while_its_listing_was_on_its_way_to_disk_is_stored_again() {
        let mut replica = Replica::load(StoredState::default(), &()).0;
        let made =
            replica.stage_create(&[content()], &Default::default(), &source(), ActorId([1; 16]), 1).expect("it is new");
        let mut elsewhere = made_and_deleted_elsewhere().into_iter();
        replica.ingest(elsewhere.next().expect("the listing"));
        let state = ZoneState::genesis(&content(), 1, 7);
        let id = state.incarnation();
        replica.merge(state.chunks());
        let forgets = |write: &Write| matches!(write, Write::Forget { incarnation, .. } if *incarnation == id);
        assert!(replica.ingest(elsewhere.next().expect("the deletion")).writes.iter().any(forgets));
        let stores = |write: &Write| matches!(write, Write::Checkpoint { incarnation, .. } if *incarnation == id);
        assert!(replica.commit(made).writes.iter().any(stores));
        assert!(replica.serving(&zone()).is_some(), "this node's listing was not seen by the deletion");
    }
}
