//! The oracle's list of all batches that any node ever made, what each author had seen, and the resulting state.
//!
//! It does not use the replica's rules for merging. A record exists if an addition has added it that no removal had
//! seen. A TTL or SOA field has a value that no later write had seen. This is calculated from the whole history each
//! time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Name, RecordKey, RecordType, metazone_name};
use grapevine_replication::{
    Batch, Dot, IncarnationId, Summary, VersionVector, Write, ZoneReplica, ZoneState, metazone_genesis,
};

/// The state of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// It is on its way to disk.
    Asked,
    /// The client was told that it is stored.
    Acknowledged,
    /// It was refused, or nobody was told, or the only disks with it are lost: it can appear or not.
    Unsure,
}

struct Entry {
    batch: Arc<Batch>,
    machine: usize,
    ticket: Option<u64>,
    fate: Fate,
}

/// Whether a statement is true, as far as the ledger can tell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    Yes,
    No,
    Either,
}

/// The batches that have changed a record.
#[derive(Default)]
struct Touched {
    adds: Vec<usize>,
    removes: Vec<usize>,
}

/// The first content of each zone.
struct Genesis {
    dot: Dot,
    records: BTreeSet<RecordKey>,
    ttls: BTreeMap<(Name, RecordType), u32>,
    refresh: u32,
}

pub struct Ledger {
    entries: Vec<Entry>,
    by_dot: BTreeMap<(IncarnationId, Dot), Vec<usize>>,
    /// The batches of a request. A node makes and stores them together.
    by_ticket: BTreeMap<u64, Vec<usize>>,
    /// Pairs of batches for the same request, which two separated nodes have made.
    repeated: Vec<[usize; 2]>,
    by_record: BTreeMap<(IncarnationId, RecordKey), Touched>,
    ttls: BTreeMap<(IncarnationId, Name, RecordType), Vec<usize>>,
    refreshes: BTreeMap<IncarnationId, Vec<usize>>,
    genesis: BTreeMap<IncarnationId, Genesis>,
    /// Deleted incarnations of zones.
    ended: BTreeSet<IncarnationId>,
}

impl Default for Ledger {
    fn default() -> Ledger {
        let mut ledger = Ledger {
            entries: Vec::new(),
            by_dot: BTreeMap::new(),
            by_ticket: BTreeMap::new(),
            repeated: Vec::new(),
            by_record: BTreeMap::new(),
            ttls: BTreeMap::new(),
            refreshes: BTreeMap::new(),
            genesis: BTreeMap::new(),
            ended: BTreeSet::new(),
        };
        ledger.begin(metazone_genesis());
        ledger
    }
}

impl Ledger {
    /// Records the batches that a node is about to store, if it has made them. Returns the new ones.
    pub fn staged(&mut self, machine: usize, name: &str, writes: &[Write]) -> Vec<Arc<Batch>> {
        let (mut news, first) = (Vec::new(), self.entries.len());
        for write in writes {
            match write {
                Write::Checkpoint { incarnation, state, .. } if !self.genesis.contains_key(incarnation) => {
                    let state = state.state();
                    assert_eq!(state.version().total(), 1, "a zone is first stored as it begins");
                    self.begin(state.clone());
                }
                Write::Journal { batch, .. } if batch.source.node == name && !self.knows(batch) => {
                    self.enter(machine, batch.clone(), first);
                    news.push(batch.clone());
                }
                _ => {}
            }
        }
        news
    }

    fn knows(&self, batch: &Batch) -> bool {
        let known = self.by_dot.get(&(batch.incarnation, batch.dot)).into_iter().flatten();
        known.into_iter().any(|index| *self.entries[*index].batch == *batch)
    }

    fn begin(&mut self, state: ZoneState) {
        let (incarnation, refresh) = (state.incarnation(), state.soa().refresh);
        let (actor, seq) = state.version().iter().next().expect("a genesis is a batch");
        let zone = ZoneReplica::new(state, false);
        let records = live_records(&zone);
        let sets = zone.snapshot().iter().flat_map(|node| node.rrsets().map(move |set| (node.name(), set)));
        let ttls = sets.map(|(owner, set)| ((owner, set.rtype), set.ttl)).collect();
        self.genesis.insert(incarnation, Genesis { dot: Dot { actor, seq }, records, ttls, refresh });
    }

    /// `first` is the first batch that is stored with this one.
    fn enter(&mut self, machine: usize, batch: Arc<Batch>, first: usize) {
        let (index, incarnation) = (self.entries.len(), batch.incarnation);
        let request = batch
            .source
            .request
            .as_ref()
            .filter(|_| batch.source.copy_id().is_none())
            .map(|request| request.id.parse().expect("requests are tickets"));
        let earlier: &[usize] = request.and_then(|request| self.by_ticket.get(&request)).map_or(&[], Vec::as_slice);
        let of_zone = earlier.iter().find(|earlier| self.entries[**earlier].batch.incarnation == incarnation);
        self.repeated.extend(of_zone.map(|earlier| [*earlier, index]));
        // Nobody waits for a repetition under this ticket.
        let ticket = request.filter(|_| earlier.iter().all(|earlier| *earlier >= first));
        self.by_dot.entry((incarnation, batch.dot)).or_default().push(index);
        if let Some(ticket) = ticket {
            self.by_ticket.entry(ticket).or_default().push(index);
        }
        for key in &batch.adds {
            self.by_record.entry((incarnation, key.clone())).or_default().adds.push(index);
        }
        for (key, _) in &batch.removes {
            self.ended.extend(listed_incarnation(key));
            self.by_record.entry((incarnation, key.clone())).or_default().removes.push(index);
        }
        for write in &batch.ttls {
            self.ttls.entry((incarnation, write.owner.clone(), write.rtype)).or_default().push(index);
        }
        if batch.soa.refresh.is_some() {
            self.refreshes.entry(incarnation).or_default().push(index);
        }
        self.entries.push(Entry { batch, machine, ticket, fate: Fate::Asked });
    }

    /// An edit without a client counts as acknowledged once it is on disk.
    pub fn stored(&mut self, writes: &[Write]) {
        for write in writes {
            let Write::Journal { batch, .. } = write else { continue };
            let Some(same_dot) = self.by_dot.get(&(batch.incarnation, batch.dot)) else { continue };
            for index in same_dot {
                let entry = &mut self.entries[*index];
                if entry.ticket.is_none() && entry.fate == Fate::Asked && *entry.batch == **batch {
                    entry.fate = Fate::Acknowledged;
                }
            }
        }
    }

    /// The client of an edit was told the result. Returns the batch.
    pub fn settle(&mut self, ticket: u64, stored: bool) -> Option<Arc<Batch>> {
        let batches = self.by_ticket.get(&ticket)?;
        for index in batches {
            self.entries[*index].fate = if stored { Fate::Acknowledged } else { Fate::Unsure };
        }
        Some(self.entries[*batches.last()?].batch.clone())
    }

    /// A machine has ended: its pending edits can appear or not.
    pub fn ended(&mut self, machine: usize) {
        for entry in self.entries.iter_mut().filter(|entry| entry.machine == machine && entry.fate == Fate::Asked) {
            entry.fate = Fate::Unsure;
        }
    }

    /// Disks are lost. Batches that no other disk has are not expected any more. Returns the number of acknowledged
    /// edits among them.
    pub fn only_these_remain(&mut self, disks: &[Vec<Summary>]) -> u64 {
        let mut lost = 0;
        for entry in &mut self.entries {
            if entry.fate == Fate::Acknowledged && !disks.iter().any(|held| is_in(&entry.batch, held)) {
                entry.fate = Fate::Unsure;
                lost += 1;
            }
        }
        lost
    }

    /// Whether a record exists in a state with the batches of `version`.
    pub fn is_live(&self, incarnation: IncarnationId, key: &RecordKey, version: &VersionVector) -> Verdict {
        let none = Touched::default();
        let touched = self.by_record.get(&(incarnation, key.clone())).unwrap_or(&none);
        let within = |index: &&usize| version.contains(self.entries[**index].batch.dot);
        let removed_by = |dot: Dot, sure: bool| {
            touched
                .removes
                .iter()
                .filter(within)
                .map(|index| &self.entries[*index])
                .any(|entry| entry.batch.deps.contains(dot) && (!sure || entry.fate == Fate::Acknowledged))
        };
        let (mut surely, mut perhaps) = (false, false);
        let mut consider = |dot: Dot, fate: Fate| {
            surely |= fate == Fate::Acknowledged && !removed_by(dot, false);
            perhaps |= !removed_by(dot, true);
        };
        if let Some(genesis) = self.genesis.get(&incarnation).filter(|genesis| genesis.records.contains(key)) {
            consider(genesis.dot, Fate::Acknowledged);
        }
        for entry in touched.adds.iter().filter(within).map(|index| &self.entries[*index]) {
            consider(entry.batch.dot, entry.fate);
        }
        match (surely, perhaps) {
            (true, _) => Verdict::Yes,
            (false, false) => Verdict::No,
            (false, true) => Verdict::Either,
        }
    }

    /// A record of a request that two nodes carried out, and that was removed by edits which had seen only one of the two
    /// additions. It must not be live because of the other addition, as long as a node `knows` the two as batches. After
    /// an exchange of whole states no node may.
    pub fn returned(
        &self,
        incarnation: IncarnationId,
        version: &VersionVector,
        knows: impl Fn([Dot; 2]) -> bool,
    ) -> Option<&RecordKey> {
        let contained = |index: &&usize| version.contains(self.entries[**index].batch.dot);
        let is_removed = |key: &RecordKey, added: usize| {
            let dot = self.entries[added].batch.dot;
            let removes = &self.by_record[&(incarnation, key.clone())].removes;
            removes.iter().filter(contained).any(|index| self.entries[*index].batch.deps.contains(dot))
        };
        // A batch that was lost before anybody knew it has left its number to a later one.
        let is_last = |index: &usize| {
            let batch = &self.entries[*index].batch;
            batch.incarnation == incarnation && self.by_dot[&(incarnation, batch.dot)].last() == Some(index)
        };
        let pairs = self.repeated.iter().filter(|pair| pair.iter().all(|index| is_last(index) && contained(&index)));
        let is_known = |pair: &&[usize; 2]| knows(pair.map(|index| self.entries[index].batch.dot));
        pairs.filter(is_known).find_map(|[one, other]| {
            self.entries[*one].batch.adds.iter().find(|key| {
                let adds = &self.by_record[&(incarnation, (*key).clone())].adds;
                let is_otherwise_live =
                    || adds.iter().filter(contained).any(|add| add != one && add != other && !is_removed(key, *add));
                key.rtype != RecordType::RESERVED
                    && adds.contains(other)
                    && is_removed(key, *one) != is_removed(key, *other)
                    && !is_otherwise_live()
            })
        })
    }

    /// Whether this incarnation was deleted. Then a node that did not know can list it again, and nothing is expected
    /// of its edits.
    pub fn has_ended(&self, incarnation: IncarnationId) -> bool {
        self.ended.contains(&incarnation)
    }

    /// Every incarnation that ever began.
    pub fn incarnations(&self) -> impl Iterator<Item = IncarnationId> {
        self.genesis.keys().copied()
    }

    /// Every record that was ever in a zone.
    pub fn records(&self, incarnation: IncarnationId) -> BTreeSet<&RecordKey> {
        let least = (
            incarnation,
            RecordKey {
                owner: Name::root(),
                rtype: RecordType(0),
                rdata: grapevine_dns::zone::Rdata::new([].as_slice()),
            },
        );
        let touched = self.by_record.range(least..).map(|(key, _)| key);
        let touched = touched.take_while(|(other, _)| *other == incarnation).map(|(_, key)| key);
        touched.chain(self.genesis.get(&incarnation).into_iter().flat_map(|genesis| &genesis.records)).collect()
    }

    /// Whether an RRset can have a TTL: one that was written, and that no acknowledged write has replaced.
    pub fn may_have_ttl(
        &self,
        incarnation: IncarnationId,
        owner: &Name,
        rtype: RecordType,
        ttl: u32,
        version: &VersionVector,
    ) -> bool {
        let first = self.genesis.get(&incarnation).and_then(|genesis| genesis.ttls.get(&(owner.clone(), rtype)));
        let writes = self.ttls.get(&(incarnation, owner.clone(), rtype));
        let value = |batch: &Batch| {
            let write = batch.ttls.iter().find(|write| write.owner == *owner && write.rtype == rtype);
            write.and_then(|write| write.ttl)
        };
        self.may_stand(incarnation, first == Some(&ttl), writes, version, |batch| value(batch) == Some(ttl))
    }

    /// The same for the refresh time of the SOA record.
    pub fn may_have_refresh(&self, incarnation: IncarnationId, refresh: u32, version: &VersionVector) -> bool {
        let first = self.genesis.get(&incarnation).is_some_and(|genesis| genesis.refresh == refresh);
        let writes = self.refreshes.get(&incarnation);
        self.may_stand(incarnation, first, writes, version, |batch| batch.soa.refresh == Some(refresh))
    }

    fn may_stand(
        &self,
        incarnation: IncarnationId,
        first_fits: bool,
        writes: Option<&Vec<usize>>,
        version: &VersionVector,
        fits: impl Fn(&Batch) -> bool,
    ) -> bool {
        let writes = writes.into_iter().flatten().map(|index| &self.entries[*index]);
        let within: Vec<&Entry> = writes.filter(|entry| version.contains(entry.batch.dot)).collect();
        let replaced =
            |dot: Dot| within.iter().any(|entry| entry.fate == Fate::Acknowledged && entry.batch.deps.contains(dot));
        let genesis = self.genesis.get(&incarnation).map(|genesis| genesis.dot);
        (first_fits && !genesis.is_some_and(replaced))
            || within.iter().any(|entry| fits(&entry.batch) && !replaced(entry.batch.dot))
    }
}

/// Whether a disk with these versions has the batch, as far as versions tell.
fn is_in(batch: &Batch, held: &[Summary]) -> bool {
    held.iter().any(|held| held.incarnation == batch.incarnation && held.version.contains(batch.dot))
}

/// The incarnation in a record of the metazone: `g<generation>-<incarnation>.zones.<metazone> PTR <origin>`.
fn listed_incarnation(key: &RecordKey) -> Option<IncarnationId> {
    if key.rtype != RecordType::PTR || !key.owner.is_at_or_below(&metazone_name()) {
        return None;
    }
    let label = std::str::from_utf8(key.owner.labels().next()?).ok()?;
    let (_, incarnation) = label.split_once('-')?;
    Some(IncarnationId(data_encoding::HEXLOWER.decode(incarnation.as_bytes()).ok()?.try_into().ok()?))
}

/// All live records of a zone, served or shadowed, and the replica's own marks, without the SOA.
pub fn live_records(zone: &ZoneReplica) -> BTreeSet<RecordKey> {
    let mut live = BTreeSet::new();
    for node in zone.snapshot().iter() {
        let owner = node.name();
        for set in node.rrsets().filter(|set| set.rtype != RecordType::SOA) {
            live.extend(set.rdatas().map(|rdata| RecordKey {
                owner: owner.clone(),
                rtype: set.rtype,
                rdata: grapevine_dns::zone::Rdata::new(rdata),
            }));
        }
    }
    live.extend(zone.state().shadowed());
    live.extend(zone.state().marks());
    live
}
