//! An immutable zone, laid out for fast answers. A copy shares all data with the original, and a change to the copy
//! copies only the parts that it changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::canonical_form::CanonicalForm;
use super::canonical_order::canonical_key;
use super::name_entry::{Block, BlockWriter, NameEntry, in_order};
use super::observations::ObservationMarks;
use super::ordered_names::OrderedNames;
use super::rrset::RrsetBuf;
use super::set_head::SetHead;
use super::table::{NameSlot, NameTable};
use super::{
    Name, NameHash, Rdata, RecordKey, RecordType, Rrset, RrsetContent, RrsetSigner, Soa, ZoneContent, nsec3_chain,
    served_serial, wire_parent,
};

/// The label of a wildcard with its length byte (RFC 4592 §2.1.1).
pub const WILDCARD: &[u8] = b"\x01*";

/// A zone. Cheap to clone; clones and successors share their data.
#[derive(Clone, Debug)]
pub struct Zone {
    origin: Name,
    origin_hash: NameHash,
    soa: Soa,
    serial: u64,
    table: NameTable,
    /// The number of names that exist: with RRsets, or with such names below them.
    names: usize,
    /// The bytes of all blocks.
    bytes: usize,
    record_count: usize,
    /// The number of names below the apex with NS, and of names with DNAME. While it is zero, no name is occluded.
    cuts: usize,
    wildcards: usize,
    /// The number of records of the name set, and its head.
    pub(super) set_records: usize,
    pub(super) set_head: Option<SetHead>,
    /// The owners of ALIAS records.
    pub(super) aliases: OrderedNames,
    /// The owners of CHECK records.
    pub(super) checks: OrderedNames,
    /// The owners of LUA records.
    pub(super) scripts: OrderedNames,
    pub(super) observations: ObservationMarks,
    /// The serial and the version after the last edit, if observations have followed it.
    pub(super) last_edit: Option<(u64, [u8; 8])>,
    /// The zone that this one is derived from.
    pub(super) written: Option<Arc<Zone>>,
    /// The last version whose digest was computed, with its canonical form.
    pub(super) last_digest: Option<Arc<(Zone, CanonicalForm)>>,
    /// Owners of NSEC records, in order; empty in an unsigned zone.
    nsec: OrderedNames,
    /// The NSEC3PARAM record that names the NSEC3 chain in use, if any.
    nsec3_param: Option<Rdata>,
    /// Owners of the NSEC3 records of that chain, in order of their hashes.
    nsec3: OrderedNames,
    hidden: bool,
    /// Whether the text that the zone was read from says that it is private. The node clears it when it takes the content.
    pub is_marked_private: bool,
    version: [u8; 8],
    /// Makes the signatures, if the cluster signs the zone.
    signer: Option<Arc<dyn RrsetSigner>>,
}

impl Zone {
    /// A zone with only an SOA. `serial` replaces the serial in `soa`.
    pub fn new(origin: Name, soa: Soa, serial: u64) -> Zone {
        Zone::from_blocks(origin, soa, serial, Vec::new())
    }

    /// Builds a zone from its content, with the serial of the SOA.
    pub fn from_content(content: &ZoneContent) -> Zone {
        let mut rrsets = content.rrsets.iter().peekable();
        let (mut blocks, mut writer) = (Vec::new(), BlockWriter::default());
        while let Some((owner, _)) = rrsets.peek().map(|(key, _)| *key) {
            writer.begin(owner.as_wire());
            while let Some(((_, rtype), rrset)) = rrsets.next_if(|((next, _), _)| next == owner) {
                writer.rrset(RrsetBuf::new(*rtype, rrset.ttl, &rrset.rdatas).as_rrset());
            }
            blocks.push(writer.finish(b""));
        }
        Zone::from_blocks(content.origin.clone(), content.soa.clone(), content.soa.serial.into(), blocks)
    }

    /// Builds a zone from the blocks of distinct names at or below its origin. `serial` replaces the serial in `soa`,
    /// and `soa` replaces any SOA in the blocks.
    pub fn from_blocks(origin: Name, soa: Soa, serial: u64, blocks: Vec<Block>) -> Zone {
        let mut nodes = ZoneNodes::new(origin, soa, serial);
        nodes.reserve(blocks.len());
        blocks.into_iter().for_each(|block| nodes.push(block));
        nodes.finish()
    }

    /// A copy without observations that keeps sharing its memory while names are added.
    pub fn fork(&self) -> Zone {
        let mut fork = Zone { observations: ObservationMarks::default(), written: None, ..self.clone() };
        fork.table.postpone_doubling();
        fork
    }

    /// The content of the zone.
    pub fn to_content(&self) -> ZoneContent {
        let mut content = ZoneContent::new(self.origin.clone(), self.soa.clone());
        for node in self.iter() {
            let owner = node.name();
            for rrset in node.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
                let rdatas: BTreeSet<Rdata> = rrset.rdatas().map(Rdata::new).collect();
                content.rrsets.insert((owner.clone(), rrset.rtype), RrsetContent { ttl: rrset.ttl, rdatas });
            }
        }
        content
    }

    /// The apex.
    pub fn origin(&self) -> &Name {
        &self.origin
    }

    /// The hash of the apex. The hashes of all names in the zone continue it.
    pub fn origin_hash(&self) -> NameHash {
        self.origin_hash
    }

    /// The SOA as served.
    pub fn soa(&self) -> &Soa {
        &self.soa
    }

    /// The serial in 64 bits. It never goes back, and is served modulo 2^32.
    pub fn serial(&self) -> u64 {
        self.serial
    }

    /// The number of records, the SOA included.
    pub fn record_count(&self) -> usize {
        self.record_count
    }

    /// The number of names, empty non-terminals included.
    pub fn name_count(&self) -> usize {
        self.names
    }

    /// The approximate memory of its blocks in bytes.
    pub fn size(&self) -> usize {
        self.bytes
    }

    /// Whether some name in the zone is a zone cut or has a DNAME, so that names below may be occluded.
    pub fn has_cuts(&self) -> bool {
        self.cuts > 0
    }

    /// Whether some owner starts with `*`.
    pub fn has_wildcards(&self) -> bool {
        self.wildcards > 0
    }

    /// Whether the zone has NSEC records.
    #[inline]
    pub fn has_nsec(&self) -> bool {
        !self.nsec.is_empty()
    }

    /// Whether the zone has an NSEC3 chain in use.
    #[inline]
    pub fn has_nsec3(&self) -> bool {
        !self.nsec3.is_empty()
    }

    /// The rdata of the NSEC3PARAM record that names the chain in use.
    pub fn nsec3_param(&self) -> Option<&[u8]> {
        self.nsec3_param.as_ref().map(Rdata::as_wire)
    }

    /// The NSEC owner at a lower-cased wire-form name or the last one before it: the one that matches or covers the
    /// name (RFC 4035 §5.4). The chain is a ring.
    pub fn nsec_at_or_before(&self, wire: &[u8]) -> Option<(&Name, NameEntry<'_>)> {
        self.nsec.at_or_before(wire).and_then(|name| Some((name, self.get(name.as_wire())?)))
    }

    /// Like [`Zone::nsec_at_or_before`] for the NSEC3 chain, by the hashed owner name (RFC 5155 §3).
    pub fn nsec3_at_or_before(&self, wire: &[u8]) -> Option<(&Name, NameEntry<'_>)> {
        self.nsec3.at_or_before(wire).and_then(|name| Some((name, self.get(name.as_wire())?)))
    }

    /// Whether the zone can only be transferred and refuses ordinary queries, as the metazone does (RFC 9432 §7).
    pub fn is_hidden(&self) -> bool {
        self.hidden
    }

    /// Whether a lower-cased wire-form name is at or below `ext` in a hidden zone. The metazone has the cluster's credentials
    /// and settings there. No answer, transfer or report may contain these names.
    pub fn is_internal(&self, wire: &[u8]) -> bool {
        let is_ext = |name: &[u8]| name.strip_prefix(b"\x03ext") == Some(self.origin.as_wire());
        self.hidden && std::iter::successors(Some(wire), |name| wire_parent(name)).any(is_ext)
    }

    /// The same zone without its [internal](Zone::is_internal) names.
    pub fn disclosed(&self) -> Zone {
        let mut zone = self.clone();
        if self.hidden {
            let internal = self.blocks().filter(|block| self.is_internal(block.owner()));
            internal.for_each(|block| zone.replace(block.owner(), None));
        }
        zone
    }

    /// The short hash of this version's vector; zeros for a zone that is not replicated.
    pub fn version(&self) -> [u8; 8] {
        self.version
    }

    /// The data at a lower-cased wire-form name, if the name exists.
    pub fn get(&self, wire: &[u8]) -> Option<NameEntry<'_>> {
        self.table.get(wire).filter(|entry| entry.exists()).map(node)
    }

    /// Like [`Zone::get`], for a name whose hash is known.
    #[inline]
    pub fn find(&self, hash: NameHash, wire: &[u8]) -> Option<NameEntry<'_>> {
        self.find_by(hash, |owner| owner == wire)
    }

    #[inline]
    pub(super) fn find_by(&self, hash: NameHash, is_owner: impl Fn(&[u8]) -> bool) -> Option<NameEntry<'_>> {
        self.table.find(hash, is_owner).filter(|entry| entry.exists()).map(node)
    }

    /// Makes the signatures of the zone, if the cluster signs it.
    pub fn signer(&self) -> Option<&Arc<dyn RrsetSigner>> {
        self.signer.as_ref()
    }

    /// Uses another signer, or none.
    pub fn set_signer(&mut self, signer: Option<Arc<dyn RrsetSigner>>) {
        self.signer = signer;
    }

    /// The RRset of an owner and a type.
    pub fn rrset(&self, owner: &Name, rtype: RecordType) -> Option<Rrset<'_>> {
        self.get(owner.as_wire())?.get(rtype)
    }

    /// Whether the zone has a record, whatever its TTL.
    pub fn has(&self, record: &RecordKey) -> bool {
        self.get(record.owner.as_wire()).is_some_and(|node| node.holds(record.rtype, record.rdata.as_wire()))
    }

    /// The wildcard directly below a name whose hash is known.
    #[inline]
    pub fn wildcard_below(&self, hash: NameHash, wire: &[u8]) -> Option<NameEntry<'_>> {
        let is_meant = |owner: &[u8]| owner.strip_prefix(WILDCARD).is_some_and(|parent| parent == wire);
        self.find_by(hash.child(WILDCARD), is_meant)
    }

    /// The bytes at a name. They may be there although the name does not exist, with data of the replica alone.
    pub fn block(&self, wire: &[u8]) -> Option<&Block> {
        self.table.get(wire).map(|entry| &entry.block)
    }

    /// The data at the apex, which always exists.
    #[inline]
    pub fn apex(&self) -> NameEntry<'_> {
        self.find(self.origin_hash, self.origin.as_wire()).expect("a zone is made with its SOA at the apex")
    }

    /// All names in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = NameEntry<'_>> {
        self.table.iter().filter(|entry| entry.exists()).map(node)
    }

    /// The data of each name in this version and in another one, without most of the names that are equal in both.
    pub(super) fn pairs_of_unlike_shards<'z>(
        &'z self,
        other: &'z Zone,
    ) -> impl Iterator<Item = (Option<NameEntry<'z>>, Option<NameEntry<'z>>)> {
        let existing = |entry: Option<&'z NameSlot>| entry.filter(|entry| entry.exists()).map(node);
        self.table.pairs_of_unlike_shards(&other.table).map(move |(ours, theirs)| (existing(ours), existing(theirs)))
    }

    /// All names in canonical order, the apex first.
    pub fn sorted(&self) -> Vec<NameEntry<'_>> {
        let (mut keys, mut nodes) = (Vec::with_capacity(self.bytes), Vec::with_capacity(self.names));
        for node in self.iter() {
            let start = keys.len();
            canonical_key(node.owner(), &mut keys);
            nodes.push((start..keys.len(), node));
        }
        nodes.sort_unstable_by(|a, b| keys[a.0.clone()].cmp(&keys[b.0.clone()]));
        nodes.into_iter().map(|(_, node)| node).collect()
    }

    /// The bytes at every name, also at names that do not exist, in no particular order.
    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.table.iter().map(|entry| &entry.block)
    }

    /// One of `parts` parts of [`Zone::blocks`], all of about the same size.
    pub fn blocks_of_part(&self, index: usize, parts: usize) -> impl Iterator<Item = &Block> {
        let shards = self.table.shard_count();
        let range = index * shards / parts..(index + 1) * shards / parts;
        range.flat_map(|shard| self.table.shard(shard)).map(|entry| &entry.block)
    }

    /// Whether two blocks have the same name. Such a zone is invalid.
    pub fn has_duplicates(&self) -> bool {
        self.table.has_duplicates()
    }

    /// Excludes the zone from ordinary answers; see [`Zone::is_hidden`].
    pub fn set_hidden(&mut self, hidden: bool) {
        self.hidden = hidden;
    }

    /// Updates the lists of the names with ALIAS, CHECK and LUA records.
    fn index_types(&mut self, owner: &[u8], old: &ZoneTally, new: &ZoneTally) {
        for (names, had, has) in [
            (&mut self.aliases, old.alias, new.alias),
            (&mut self.checks, old.check, new.check),
            (&mut self.scripts, old.script, new.script),
        ] {
            if had != has {
                names.set(&Name::from_valid_wire(owner), has);
            }
        }
    }

    /// Sets the version; see [`Zone::version`].
    pub fn set_version(&mut self, version: [u8; 8]) {
        (self.version, self.last_edit) = (version, None);
    }

    /// Replaces the SOA. `serial` replaces the serial in it.
    pub fn set_soa(&mut self, soa: Soa, serial: u64) {
        let origin = self.origin.clone();
        let known = self.block(origin.as_wire()).cloned();
        let rrsets = known.iter().flat_map(Block::rrsets).collect();
        self.replace_apex(soa, serial, rrsets, known.as_ref().map_or(b"", Block::extra));
    }

    /// Replaces the SOA like [`Zone::set_soa`], and everything else at the apex like [`Zone::set_with`].
    pub fn set_apex(&mut self, soa: Soa, serial: u64, rrsets: &[RrsetBuf], extra: &[u8]) {
        self.replace_apex(soa, serial, in_order(rrsets).into_vec(), extra);
    }

    /// Replaces all RRsets of an owner in the zone, except the SOA. An empty list removes them.
    pub fn set(&mut self, owner: &Name, rrsets: Vec<RrsetBuf>) {
        self.set_with(owner, &rrsets, b"");
    }

    /// The same content without the data of the replica.
    pub fn as_written(&self) -> Zone {
        let mut zone = self.clone();
        zone.set_version([0; 8]);
        zone.observations = ObservationMarks::default();
        for block in self.blocks().filter(|block| !block.extra().is_empty()) {
            let rrsets: Vec<Rrset<'_>> = block.rrsets().collect();
            let bare = (!rrsets.is_empty()).then(|| Block::new(block.owner(), &rrsets, b""));
            zone.replace(block.owner(), bare);
        }
        zone
    }

    /// Like [`Zone::set`], with data of the replica. That is stored even without any RRset.
    pub fn set_with(&mut self, owner: &Name, rrsets: &[RrsetBuf], extra: &[u8]) {
        debug_assert!(owner.is_at_or_below(&self.origin));
        if *owner == self.origin {
            return self.set_apex(self.soa.clone(), self.serial, rrsets, extra);
        }
        let mut ordered = in_order(rrsets);
        ordered.retain(|rrset| rrset.rtype != RecordType::SOA);
        if ordered.is_empty() && extra.is_empty() {
            self.replace(owner.as_wire(), None);
        } else {
            self.replace(owner.as_wire(), Some(Block::new(owner.as_wire(), &ordered, extra)));
        }
    }

    fn replace_apex(&mut self, mut soa: Soa, serial: u64, rrsets: Vec<Rrset<'_>>, extra: &[u8]) {
        soa.serial = served_serial(serial);
        let set = RrsetBuf::new(RecordType::SOA, soa.ttl, [&soa.to_rdata()]);
        let mut rrsets: Vec<Rrset<'_>> = rrsets.into_iter().filter(|set| set.rtype != RecordType::SOA).collect();
        let place = rrsets.partition_point(|rrset| rrset.rtype < RecordType::SOA);
        rrsets.insert(place, set.as_rrset());
        let origin = self.origin.clone();
        self.replace(origin.as_wire(), Some(Block::new(origin.as_wire(), &rrsets, extra)));
        self.soa = soa;
        self.serial = serial;
    }

    /// Replaces the block of a name, and updates all counts.
    fn replace(&mut self, owner: &[u8], block: Option<Block>) {
        let hash = NameHash::of(owner);
        let before = self.table.find(hash, |known| known == owner);
        let (existed, children) = before.map_or((false, 0), |entry| (entry.exists(), entry.children));
        let old = before.map_or_default(|entry| self.tally(&entry.block));
        let block = block.or_else(|| (children > 0).then(|| Block::new(owner, &[], b"")));
        let new = block.as_ref().map_or_default(|block| self.tally(block));
        self.bytes = self.bytes - old.bytes + new.bytes;
        self.record_count = self.record_count - old.records + new.records;
        self.cuts = self.cuts - old.cuts + new.cuts;
        self.wildcards = self.wildcards - old.wildcards + new.wildcards;
        self.set_records = self.set_records - old.set_records + new.set_records;
        self.index_types(owner, &old, &new);
        if old.nsec != new.nsec {
            self.nsec.set(&Name::from_valid_wire(owner), new.nsec);
        }
        if old.nsec3 != new.nsec3 {
            self.nsec3.set(&Name::from_valid_wire(owner), new.nsec3);
        }
        let entry = block.map(|block| NameSlot { children, ..NameSlot::hashed(hash.bits() as u32, block) });
        let exists = entry.as_ref().is_some_and(NameSlot::exists);
        match entry {
            Some(entry) => self.table.put(entry),
            None if old.bytes > 0 => self.table.remove(owner),
            None => {}
        }
        self.came_or_went(owner, existed, exists);
        if owner == self.origin.as_wire() {
            self.choose_nsec3_chain();
        }
        if self.set_records + old.set_records > 0 {
            self.read_set_head();
        }
    }

    /// Collects the owners of the NSEC3 chain that the apex names. Reads the whole zone only if the chain has changed.
    fn choose_nsec3_chain(&mut self) {
        let named = self.apex().get(RecordType::NSEC3PARAM).and_then(nsec3_chain::in_use);
        if named == self.nsec3_param() {
            return;
        }
        self.nsec3_param = named.map(Rdata::new);
        let chain = self.iter().filter(|node| self.is_in_nsec3_chain(node.get(RecordType::NSEC3)));
        self.nsec3 = OrderedNames::from_unsorted(chain.map(NameEntry::name).collect());
    }

    fn is_in_nsec3_chain(&self, nsec3: Option<Rrset<'_>>) -> bool {
        let (Some(param), Some(nsec3)) = (self.nsec3_param(), nsec3) else { return false };
        nsec3.rdatas().any(|rdata| nsec3_chain::has_record(param, rdata))
    }

    /// Changes the number of existing names directly below a name. The name itself may begin or cease to exist by that.
    fn count_children(&mut self, owner: &[u8], change: i64) {
        let before = self.table.get(owner);
        let existed = before.is_some_and(NameSlot::exists);
        let known = before.map(|entry| (entry.block.clone(), entry.children));
        let (block, children) = known.unwrap_or_else(|| {
            let bare = Block::new(owner, &[], b"");
            self.bytes += bare.as_bytes().len();
            (bare, 0)
        });
        let entry = NameSlot::new(block, children.saturating_add_signed(change as i32));
        let exists = entry.exists();
        if exists || !entry.block.extra().is_empty() {
            self.table.put(entry);
        } else {
            self.bytes -= entry.block.as_bytes().len();
            self.table.remove(owner);
        }
        self.came_or_went(owner, existed, exists);
    }

    fn came_or_went(&mut self, owner: &[u8], existed: bool, exists: bool) {
        if existed == exists {
            return;
        }
        self.names = if exists { self.names + 1 } else { self.names - 1 };
        if owner != self.origin.as_wire()
            && let Some(parent) = wire_parent(owner)
        {
            self.count_children(parent, if exists { 1 } else { -1 });
        }
    }

    fn tally(&self, block: &Block) -> ZoneTally {
        let mut tally = ZoneTally { bytes: block.as_bytes().len(), ..ZoneTally::default() };
        let below_apex = block.owner().len() > self.origin.as_wire().len();
        for rrset in block.rrsets() {
            tally.records += rrset.count();
            match rrset.rtype {
                RecordType::NS if below_apex => tally.cuts = 1,
                RecordType::DNAME => tally.cuts = 1,
                RecordType::ALIAS => tally.alias = true,
                RecordType::CHECK => tally.check = true,
                RecordType::LUA => tally.script = true,
                RecordType::NAME_SET => tally.set_records = rrset.count(),
                RecordType::NSEC => tally.nsec = true,
                RecordType::NSEC3 => tally.nsec3 = self.is_in_nsec3_chain(Some(rrset)),
                _ => {}
            }
        }
        tally.wildcards = usize::from(tally.records > 0 && block.owner().starts_with(WILDCARD));
        tally
    }
}

/// A zone under construction from the blocks of distinct names at or below its origin.
#[derive(Debug)]
pub struct ZoneNodes {
    /// The zone without its blocks, but with all counts.
    zone: Zone,
    entries: Vec<NameSlot>,
    /// The number of names with RRsets directly below a name. Successive names mostly have the same parent.
    parents: Vec<(Name, u32)>,
    nsec: Vec<Name>,
}

impl ZoneNodes {
    /// Begins without names. `serial` replaces the serial in `soa`, and `soa` replaces any SOA in the blocks.
    pub fn new(origin: Name, soa: Soa, serial: u64) -> ZoneNodes {
        let zone = Zone {
            table: NameTable::new(),
            origin_hash: NameHash::of(origin.as_wire()),
            origin,
            soa,
            serial,
            names: 0,
            bytes: 0,
            record_count: 0,
            cuts: 0,
            wildcards: 0,
            set_records: 0,
            set_head: None,
            aliases: OrderedNames::default(),
            checks: OrderedNames::default(),
            scripts: OrderedNames::default(),
            observations: ObservationMarks::default(),
            last_edit: None,
            written: None,
            last_digest: None,
            nsec: OrderedNames::default(),
            nsec3_param: None,
            nsec3: OrderedNames::default(),
            hidden: false,
            is_marked_private: false,
            version: [0; 8],
            signer: None,
        };
        ZoneNodes { zone, entries: Vec::new(), parents: Vec::new(), nsec: Vec::new() }
    }

    pub(super) fn reserve(&mut self, blocks: usize) {
        self.entries.reserve(blocks);
    }

    /// Adds the next block.
    pub fn push(&mut self, block: Block) {
        self.push_slot(NameSlot::new(block, 0));
    }

    /// Adds a block whose name is hashed already.
    pub(super) fn push_slot(&mut self, entry: NameSlot) {
        self.count(&entry);
        self.entries.push(entry);
    }

    fn count(&mut self, entry: &NameSlot) {
        let (zone, owner) = (&mut self.zone, entry.block.owner());
        let tally = zone.tally(&entry.block);
        zone.bytes += tally.bytes;
        if entry.block.rrset_count() == 0 {
            return;
        }
        zone.names += 1;
        zone.record_count += tally.records;
        zone.cuts += tally.cuts;
        zone.wildcards += tally.wildcards;
        zone.set_records += tally.set_records;
        zone.index_types(owner, &ZoneTally::default(), &tally);
        if tally.nsec {
            self.nsec.push(Name::from_valid_wire(owner));
        }
        let Some(parent) = wire_parent(owner).filter(|_| owner != zone.origin.as_wire()) else { return };
        match self.parents.last_mut() {
            Some((last, count)) if last.as_wire() == parent => *count += 1,
            _ => self.parents.push((Name::from_valid_wire(parent), 1)),
        }
    }

    /// Builds the zone.
    pub fn finish(self) -> Zone {
        let ZoneNodes { mut zone, entries, parents, nsec } = self;
        zone.nsec = OrderedNames::from_unsorted(nsec);
        zone.table = NameTable::from_entries(entries);
        parents.into_iter().for_each(|(parent, count)| zone.count_children(parent.as_wire(), i64::from(count)));
        zone.set_soa(zone.soa.clone(), zone.serial);
        zone
    }
}

/// The contribution of one name to a zone's counts.
#[derive(Default)]
struct ZoneTally {
    bytes: usize,
    records: usize,
    cuts: usize,
    wildcards: usize,
    set_records: usize,
    alias: bool,
    check: bool,
    script: bool,
    nsec: bool,
    nsec3: bool,
}

fn node(entry: &NameSlot) -> NameEntry<'_> {
    NameEntry { block: &entry.block, children: entry.children }
}

/// Zones are equal if they serve the same records.
impl PartialEq for Zone {
    fn eq(&self, other: &Zone) -> bool {
        // Without an SOA record, there is no serial to compare.
        let is_same =
            || if self.inherits_soa() { self.has_same_content(other) } else { self.differing(other).next().is_none() };
        self.origin == other.origin && self.names == other.names && is_same()
    }
}

impl From<ZoneContent> for Zone {
    fn from(content: ZoneContent) -> Zone {
        Zone::from_content(&content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a valid name")
    }

    fn empty() -> Zone {
        let root = Rdata::new([0u8].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial: 0, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        Zone::new(name("example."), soa, 7)
    }

    fn a(last: u8) -> Vec<RrsetBuf> {
        vec![RrsetBuf::new(RecordType::A, 60, [&Rdata::new([192, 0, 2, last].as_slice())])]
    }

    #[test]
    fn empty_non_terminals_come_and_go_with_what_is_below() {
        let mut zone = empty();
        zone.set(&name("a.b.c.example."), a(1));
        zone.set(&name("x.b.c.example."), a(2));
        assert!(zone.get(name("c.example.").as_wire()).is_some_and(|node| node.rrsets().len() == 0));
        assert_eq!((zone.name_count(), zone.record_count()), (5, 3));
        let mut fewer = zone.clone();
        fewer.set(&name("a.b.c.example."), Vec::new());
        assert_eq!((fewer.name_count(), fewer.record_count()), (4, 2));
        let mut none = fewer.clone();
        none.set(&name("x.b.c.example."), Vec::new());
        assert_eq!((none.name_count(), none.record_count()), (1, 1));
        assert_eq!(none.size(), empty().size());
        assert_eq!((zone.name_count(), zone.record_count()), (5, 3), "the older snapshot is as it was");
    }

    #[test]
    fn what_the_replica_keeps_at_a_name_does_not_make_it_exist() {
        let mut zone = empty();
        zone.set_with(&name("a.b.example."), &[], b"kept");
        assert_eq!((zone.name_count(), zone.record_count()), (1, 1));
        assert!(zone.get(name("a.b.example.").as_wire()).is_none());
        assert_eq!(zone.block(name("a.b.example.").as_wire()).map(Block::extra), Some(&b"kept"[..]));
        zone.set_with(&name("x.a.b.example."), &a(1), b"");
        assert_eq!(zone.name_count(), 4);
        zone.set(&name("x.a.b.example."), Vec::new());
        assert_eq!(zone.name_count(), 1);
        assert_eq!(zone.block(name("a.b.example.").as_wire()).map(Block::extra), Some(&b"kept"[..]));
    }

    #[test]
    fn a_zone_made_in_one_go_is_the_one_made_name_by_name() {
        let mut zone = empty();
        for i in 0..5000u32 {
            zone.set(&name(&format!("n{i}.{}.d{}.example.", i % 7, i % 900)), a(i as u8));
        }
        zone.set(&name("*.example."), a(1));
        let again = Zone::from_content(&zone.to_content());
        assert_eq!(zone, again);
        let counts = |zone: &Zone| (zone.record_count(), zone.name_count(), zone.wildcards, zone.cuts, zone.bytes);
        assert_eq!(counts(&zone), counts(&again));
        assert_eq!(again.to_content(), zone.to_content());
        assert!(zone.get(name("n5000.example.").as_wire()).is_none());
        let children = |zone: &Zone| zone.sorted().iter().map(|node| (node.name(), node.children)).collect::<Vec<_>>();
        assert_eq!(children(&zone), children(&again));
        let parts: usize = (0..13).map(|part| zone.blocks_of_part(part, 13).count()).sum();
        assert_eq!(parts, zone.blocks().count());
    }
}
