//! Reports concurrent [statements](crate::statements) that differ: to their clients, and in the list of conflicts.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Change, Name, NameEntry, RecordType, Soa, Zone};

use crate::history::Authorship;
use crate::owner_state::LiveRecord;
use crate::state::ZoneState;
use crate::statements::{MAX_STATEMENTS, StatedRrset, declared};
use crate::{ActorId, Batch, Dot, SoaChange, Stamp, VersionVector, ZoneReplica};

/// The stated TTL and the records of an RRset.
type DraftContent<'c> = (Option<u32>, Vec<&'c [u8]>);

/// A statement whose mark is live.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LiveStatement {
    /// The statement.
    pub statement: StatedRrset,
    /// The edits that made it, the oldest first.
    pub stamps: Vec<Stamp>,
    /// More about the newest of them, if it is recent.
    pub made: Option<Authorship>,
}

/// A statement that differs from what another client stated at the same time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rival {
    /// The client's own statement.
    pub own: StatedRrset,
    /// The conflicting statement.
    pub other: StatedRrset,
    /// The other edit.
    pub made: Authorship,
}

/// The statements of one edit, to be compared with concurrent ones of other clients.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Stated {
    /// The version that the edit was based on, and the edit itself.
    pub version: VersionVector,
    /// Single RRsets.
    pub rrsets: BTreeMap<(Name, RecordType), StatedRrset>,
    /// All RRsets of a declared zone.
    pub zone: Option<Zone>,
    /// Whether the edit is the retry of an earlier one. Then edits that had seen it are no rivals.
    pub is_retry: bool,
}

impl Stated {
    /// The same after the edit was made.
    pub fn after(mut self, batch: &Batch) -> Stated {
        let made = batch.statements().into_iter();
        self.rrsets.extend(made.map(|made| ((made.owner.clone(), made.rtype), made)));
        self.version = batch.version_after();
        self
    }

    fn about(&self, owner: &Name, rtype: RecordType) -> Option<StatedRrset> {
        let single = self.rrsets.get(&(owner.clone(), rtype)).cloned();
        single.or_else(|| declared(self.zone.as_ref()?, owner, rtype))
    }

    /// The edit's statement that another one contradicts: other records of the same type, or any beside a CNAME.
    fn contradicted_by(&self, other: &StatedRrset) -> Option<StatedRrset> {
        let same = self.about(&other.owner, other.rtype).filter(|own| own != other);
        if same.is_some() || other.rdatas.is_empty() || other.rtype.may_accompany_cname() {
            return same;
        }
        let single =
            self.rrsets.range((other.owner.clone(), RecordType(0))..=(other.owner.clone(), RecordType(u16::MAX)));
        let declared_there = self.zone.as_ref().and_then(|zone| zone.get(other.owner.as_wire()));
        let types = single.map(|((_, rtype), _)| *rtype);
        let types = types.chain(declared_there.into_iter().flat_map(NameEntry::rrsets).map(|rrset| rrset.rtype));
        let excludes = |rtype: &RecordType| {
            *rtype != other.rtype && !rtype.may_accompany_cname() && [*rtype, other.rtype].contains(&RecordType::CNAME)
        };
        let mut own = types.filter(excludes).filter_map(|rtype| self.about(&other.owner, rtype));
        own.find(|own| !own.rdatas.is_empty())
    }
}

impl ZoneState {
    /// The statements that an edit is about to make about these RRsets, even if they already have that content.
    pub fn stated(&self, whole: &BTreeSet<(Name, RecordType)>, changes: &[Change]) -> Stated {
        let default = || self.soa().ttl;
        let mut contents: BTreeMap<(Name, RecordType), DraftContent<'_>> = BTreeMap::new();
        for change in changes {
            let (rrset, ttl, rdata) = match change {
                Change::Add(record) => ((record.owner.clone(), record.rtype), Some(record.ttl), &record.rdata),
                Change::AddDefault(key) => ((key.owner.clone(), key.rtype), None, &key.rdata),
                _ => continue,
            };
            if whole.contains(&rrset) {
                let content = contents.entry(rrset).or_default();
                content.0 = ttl.or(content.0);
                content.1.push(rdata.as_wire());
            }
        }
        let rrsets = contents.into_iter().take(MAX_STATEMENTS).map(|((owner, rtype), (ttl, rdatas))| {
            let ttl = ttl.or_else(|| self.rrset(&owner, rtype)?.ttl()).unwrap_or_else(default);
            let statement = StatedRrset::new(&owner, rtype, Some(ttl), rdatas.into_iter());
            ((owner, rtype), statement)
        });
        Stated { version: self.version().clone(), rrsets: rrsets.collect(), ..Stated::default() }
    }
}

impl ZoneReplica {
    /// The RRsets that several clients stated differently, at most `limit`, each with all statements about it.
    pub fn contested_rrsets(&self, limit: usize) -> Vec<Vec<LiveStatement>> {
        let (state, mut found) = (self.state(), Vec::new());
        for place in state.contested_owners() {
            let live = state.live(&place);
            for rtype in live.contested() {
                let marks = live.statements().filter(|(_, about)| *about == rtype);
                found.push(marks.filter_map(|(mark, _)| self.live_statement(&place, mark)).collect());
                if found.len() >= limit {
                    return found;
                }
            }
        }
        found
    }

    fn live_statement(&self, place: &Name, mark: &LiveRecord) -> Option<LiveStatement> {
        let statement = StatedRrset::read(self.state().zone(), place, mark.rdata.as_wire())?;
        let newest = mark.stamps.last().and_then(|stamp| self.batch(stamp.dot));
        let made = newest.map(|batch| Authorship::by(batch));
        Some(LiveStatement { statement, stamps: mark.stamps.to_vec(), made })
    }

    /// The declared SOA and the served one, if another edit has changed a field that the declaration states otherwise. Their
    /// serials do not count.
    fn other_soa(&self, stated: &Stated, batch: &Batch) -> Option<[StatedRrset; 2]> {
        let zone = stated.zone.as_ref().filter(|_| batch.soa != SoaChange::default())?;
        let serial = self.state().soa().serial;
        let both = [zone.soa().clone(), self.state().soa()].map(|soa| {
            let (ttl, rdata) = (soa.ttl, Soa { serial, ..soa }.to_rdata());
            StatedRrset::new(zone.origin(), RecordType::SOA, Some(ttl), std::iter::once(rdata.as_wire()))
        });
        (both[0] != both[1]).then_some(both)
    }

    /// The newest edit of `actor` that is concurrent with `version`, and can be its rival.
    pub fn possible_rival(&self, actor: ActorId, version: &VersionVector) -> Option<Dot> {
        let edits = Vec::from_iter(version.iter().filter_map(|(actor, seq)| self.log().get(Dot { actor, seq })));
        let is_unseen = |dot: &Dot| !version.contains(*dot) && !edits.iter().any(|edit| edit.deps.contains(*dot));
        let dots = (1..=self.state().version().get(actor)).rev().map(|seq| Dot { actor, seq });
        let unseen = dots.take_while(is_unseen).map_while(|dot| self.log().get(dot));
        let mut concurrent = unseen.filter(|batch| !batch.deps.includes(version));
        concurrent.find(|batch| !batch.statements().is_empty() || batch.soa != SoaChange::default()).map(|it| it.dot)
    }

    /// The conflicting statements made since an edit, or concurrently. After thousands of other edits, only
    /// [`ZoneReplica::contested_rrsets`] tells it.
    pub fn rivals(&self, stated: &Stated) -> Vec<Rival> {
        let since = self.delta(&stated.version).unwrap_or_default();
        let mut found: BTreeMap<(Name, RecordType), Rival> = BTreeMap::new();
        for batch in since.into_iter().filter(|batch| !stated.is_retry || !batch.deps.includes(&stated.version)) {
            for other in batch.statements() {
                if let Some(own) = stated.contradicted_by(&other) {
                    let made = Authorship::by(&batch);
                    found.insert((other.owner.clone(), other.rtype), Rival { own, other, made });
                }
            }
            if let Some([own, other]) = self.other_soa(stated, &batch) {
                let made = Authorship::by(&batch);
                found.insert((other.owner.clone(), other.rtype), Rival { own, other, made });
            }
        }
        found.into_values().collect()
    }
}
