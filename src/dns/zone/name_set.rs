//! The name set of a large blocklist: its `CNAME .` rules, packed into few records.
//!
//! The set replicates and is stored like any other records, but a rule costs little more than the bytes of its name.
//! Users and secondaries never see these records. They get the rules that the set stands for.
//!
//! ```text
//! rpz-set.ORIGIN         the head: the number of bits in a shard's index (1 byte), and of the rules (4 bytes)
//! XXXXXX.rpz-set.ORIGIN  a shard; its label is `1 << bits | index` in hex
//!                        the number of its names (1 byte), a byte of each one's hash, their lengths, and the names
//! ```
//!
//! A name is in wire form without the origin. The two upper bits of its first length byte say whether the rule matches the
//! name itself and the names below it. Concurrent refreshes leave several heads and shards, which count together.

use std::borrow::Cow;

use super::name_entry::BlockWriter;
use super::set_head::SetHead;
use super::{
    Block, Labels, Name, NameEntry, NameHash, Rdata, RecordType, Rrset, RrsetBuf, WILDCARD, Zone, ZoneNodes,
    is_wire_at_or_below, label_at, wire_name_len,
};

/// The rdata of the CNAME record that a packed rule stands for: NXDOMAIN in RPZ.
pub const NO_NAME: &[u8] = b"\0";
const SET_LABEL: &[u8] = b"\x07rpz-set";
/// Only the zones of blocklists have a set.
const LISTS: &[u8] = b"\x04list\0";
/// A shard has at most this many names on average. More would save little memory, and make each refresh rewrite more.
const SHARD_NAMES: usize = 32;
/// The index of a shard and the bit above it fit six hex digits.
const MAX_BITS: u32 = 23;
const SHARD_LABEL: usize = 7;
const ITSELF: u8 = 0x40;
const BELOW: u8 = 0x80;

/// A packed name, with the rules for itself and its wildcard.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct PackedName<'z>(&'z [u8]);

/// The packed rule that matches a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PackedRule {
    /// The position in the name at which the rule's name begins. Unless it is 0, the rule is a wildcard.
    pub start: usize,
}

/// FNV-1a over the labels from right to left, so a name's hash continues that of its parent. It is a stored format.
#[derive(Clone, Copy)]
struct SetHash(u64);

impl SetHash {
    const ROOT: SetHash = SetHash(0xcbf2_9ce4_8422_2325);

    #[inline]
    fn child(self, label: &[u8]) -> SetHash {
        SetHash(label.iter().fold(self.0, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)))
    }

    /// The tag in the lowest byte, and the shard's index in the highest bits.
    #[inline]
    fn finish(self) -> u32 {
        ((self.0 ^ self.0 >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u32
    }
}

#[inline]
fn shard_label(hash: u32, bits: u32) -> [u8; SHARD_LABEL] {
    let number = ((1 << 32 | u64::from(hash)) >> (32 - bits)) as usize;
    std::array::from_fn(|at| if at == 0 { 6 } else { b"0123456789abcdef"[number >> (24 - 4 * at) & 15] })
}

/// The tags, the lengths and the names of a shard.
#[inline]
fn columns(shard: &[u8]) -> Option<(&[u8], &[u8], &[u8])> {
    let (count, rest) = shard.split_first()?;
    let (tags, rest) = rest.split_at_checked(usize::from(*count))?;
    let (lengths, names) = rest.split_at_checked(usize::from(*count))?;
    Some((tags, lengths, names))
}

/// The flags of a name in a shard, or 0.
#[inline]
fn flags_in(shard: &[u8], tag: u8, name: &[u8]) -> u8 {
    let Some((tags, lengths, names)) = columns(shard) else { return 0 };
    let mut candidates = memchr::memchr_iter(tag, tags).filter(|at| usize::from(lengths[*at]) == name.len());
    let flags = candidates.find_map(|at| {
        let start = lengths[..at].iter().map(|length| usize::from(*length)).sum();
        let (first, rest) = names.get(start..start + name.len())?.split_first()?;
        (first & !(ITSELF | BELOW) == name[0] && *rest == name[1..]).then_some(first & (ITSELF | BELOW))
    });
    flags.unwrap_or_default()
}

impl<'z> PackedName<'z> {
    /// The bytes of its labels, with dots between them.
    fn text(self) -> impl Iterator<Item = u8> + 'z {
        let mut left = self.0.first().map_or(0, |first| first & !(ITSELF | BELOW));
        self.0.iter().skip(1).map(move |byte| {
            let (next, shown) = left.checked_sub(1).map_or((*byte, b'.'), |next| (next, *byte));
            left = next;
            shown
        })
    }

    /// The valid owners of its rules below an origin, in wire form.
    fn owners(self, origin: &Name) -> impl Iterator<Item = Vec<u8>> {
        let (first, rest) = self.0.split_first().map_or((0, &[][..]), |(first, rest)| (*first, rest));
        let present = [(ITSELF, &[][..]), (BELOW, WILDCARD)].into_iter().filter(move |(flag, _)| first & flag != 0);
        let owners =
            present.map(move |(_, prefix)| [prefix, &[first & !(ITSELF | BELOW)], rest, origin.as_wire()].concat());
        let is_valid = |owner: &Vec<u8>| {
            wire_name_len(owner) == Ok(owner.len())
                && is_wire_at_or_below(owner, origin.as_wire())
                && !owner.iter().any(u8::is_ascii_uppercase)
        };
        owners.filter(is_valid)
    }
}

impl Zone {
    /// Whether some of its rules are packed.
    pub fn has_name_set(&self) -> bool {
        self.set_head.is_some()
    }

    /// Reads the heads again, after a change of the set's records.
    pub(super) fn read_set_head(&mut self) {
        let owner = [SET_LABEL, self.origin().as_wire()].concat();
        let heads =
            self.get(&owner).and_then(|entry| entry.get(RecordType::NAME_SET)).filter(|_| owner.ends_with(LISTS));
        self.set_head = heads.map(|heads| {
            let mut head = SetHead { levels: 0, rules: 0, ttl: heads.ttl, hash: NameHash::of(&owner) };
            for (bits, rules) in heads.rdatas().filter_map(|rdata| Some((*rdata.first()?, *rdata[1..].first_chunk()?)))
            {
                head.levels |= 1 << u32::from(bits).min(MAX_BITS);
                head.rules = head.rules.max(u32::from_be_bytes(rules));
            }
            head
        });
    }

    /// The number of records, with the packed rules instead of the set's records.
    pub fn unpacked_count(&self) -> usize {
        self.set_head.map_or(self.record_count(), |head| self.record_count() - self.set_records + head.rules as usize)
    }

    /// The most specific packed rule for a name in lower case. `name` ends where the origin or the root would begin.
    #[inline]
    pub fn packed_rule(&self, name: &[u8]) -> Option<PackedRule> {
        let (head, mut labels) = (self.set_head.as_ref()?, Labels::NONE);
        labels.read_before(name, name.len());
        let (mut hash, mut found) = (SetHash::ROOT, None);
        for (depth, start) in labels.rev().enumerate() {
            hash = hash.child(label_at(name, start));
            // A list has no rule for a top-level domain.
            if depth > 0
                && self.flags_of(head, hash.finish(), &name[start..]) & if start == 0 { ITSELF } else { BELOW } != 0
            {
                found = Some(PackedRule { start });
            }
        }
        found
    }

    #[inline]
    fn flags_of(&self, head: &SetHead, hash: u32, name: &[u8]) -> u8 {
        let (mut levels, mut flags) = (head.levels, 0);
        while levels != 0 {
            let label = shard_label(hash, levels.trailing_zeros());
            let is_shard = |owner: &[u8]| owner.starts_with(&label) && self.is_in_set(owner);
            let shards = self.find_by(head.hash.child(&label), is_shard).and_then(|it| it.get(RecordType::NAME_SET));
            flags |=
                shards.map_or(0, |all| all.rdatas().fold(0, |flags, shard| flags | flags_in(shard, hash as u8, name)));
            levels &= levels - 1;
        }
        flags
    }

    /// Whether a packed rule stands for the record at this owner.
    pub fn is_packed(&self, owner: &[u8]) -> bool {
        let start = if owner.starts_with(WILDCARD) { WILDCARD.len() } else { 0 };
        let rule = owner.strip_suffix(self.origin().as_wire()).and_then(|name| self.packed_rule(name));
        rule == Some(PackedRule { start }) && self.lacks_records(owner)
    }

    /// Whether packed rules make a name an empty non-terminal. `name` ends where the origin would begin. It scans the set, which
    /// takes a few milliseconds for a million names.
    pub fn has_packed_rules_below(&self, name: &[u8]) -> bool {
        let Some(text) = name.get(1..) else { return false };
        let (finder, owner) = (memchr::memmem::Finder::new(text), [name, self.origin().as_wire()].concat());
        let shards = self.set_shards().filter(|shard| finder.find(shard.as_bytes()).is_some());
        let names = shards.flat_map(Zone::packed_names).filter(|packed| packed.0.ends_with(text));
        names.flat_map(|packed| packed.owners(self.origin())).any(|it| is_wire_at_or_below(&it, &owner))
    }

    /// The owner of the set's head. It is valid if the zone has a set.
    pub fn set_owner(&self) -> Name {
        Name::from_valid_wire(&[SET_LABEL, self.origin().as_wire()].concat())
    }

    /// The number of records and packed rules for whose owners another version has no rule.
    pub fn rules_missing_in(&self, other: &Zone) -> usize {
        let missing = self.plain_entries().filter(|entry| other.lacks_rule(entry.owner()));
        missing.flat_map(NameEntry::rrsets).map(Rrset::count).sum::<usize>() + self.packed_rules_missing_in(other)
    }

    /// The same for the packed rules alone.
    pub fn packed_rules_missing_in(&self, other: &Zone) -> usize {
        let missing = |shard: &Block| {
            let theirs = Vec::from_iter(other.block(shard.owner()).into_iter().flat_map(Zone::packed_names));
            // Both versions of a shard have their names in the same order. Only the others need a lookup.
            let mut rest = &theirs[..];
            let is_changed = |name: &PackedName<'_>| {
                rest.iter().position(|it| it == name).map(|at| rest = &rest[at + 1..]).is_none()
            };
            let owners = Zone::packed_names(shard).filter(is_changed).flat_map(|name| self.packed_owners(name));
            owners.filter(|owner| other.lacks_rule(owner)).count()
        };
        self.shards_unlike(other).map(missing).sum()
    }

    /// Whether another version has the same packed rules, or both have none.
    pub fn has_same_name_set(&self, other: &Zone) -> bool {
        self.shards_unlike(other).chain(other.shards_unlike(self)).next().is_none()
    }

    /// The shards that another version lacks in this form.
    fn shards_unlike<'z>(&'z self, other: &'z Zone) -> impl Iterator<Item = &'z Block> {
        let differing = self.has_name_set().then(|| self.differing(other)).into_iter().flatten();
        differing.filter_map(|(own, _)| Some(own?.block())).filter(|block| self.is_shard(block))
    }

    fn is_shard(&self, block: &Block) -> bool {
        self.is_in_set(block.owner()) && !block.owner().starts_with(SET_LABEL)
    }

    fn lacks_rule(&self, owner: &[u8]) -> bool {
        self.lacks_records(owner) && !self.is_packed(owner)
    }

    fn lacks_records(&self, owner: &[u8]) -> bool {
        self.get(owner).is_none_or(|entry| entry.rrsets().len() == 0)
    }

    /// Whether this owner is that of the set's head or of a shard.
    #[inline]
    pub fn is_in_set(&self, owner: &[u8]) -> bool {
        let relative = &owner[..owner.len() - self.origin().as_wire().len()];
        self.has_name_set()
            && relative.ends_with(SET_LABEL)
            && matches!(relative.len() - SET_LABEL.len(), 0 | SHARD_LABEL)
    }

    /// The blocks of the set's shards.
    pub fn set_shards(&self) -> impl Iterator<Item = &Block> {
        let all = self.has_name_set().then(|| self.blocks()).into_iter().flatten();
        all.filter(|block| self.is_shard(block))
    }

    /// The names in a shard.
    pub fn packed_names(shard: &Block) -> impl Iterator<Item = PackedName<'_>> {
        let versions = shard.entry().get(RecordType::NAME_SET).into_iter().flat_map(|all| all.rdatas());
        versions.filter_map(columns).flat_map(|(_, lengths, mut names)| {
            lengths.iter().map_while(move |length| names.split_off(..usize::from(*length)).map(PackedName))
        })
    }

    /// The TTL of the packed rules.
    pub fn packed_ttl(&self) -> u32 {
        self.set_head.map_or(0, |head| head.ttl)
    }

    /// The owners of a packed name's rules. Other records at an owner replace its rule.
    fn packed_owners(&self, name: PackedName<'_>) -> impl Iterator<Item = Vec<u8>> {
        name.owners(self.origin()).filter(|owner| self.lacks_records(owner))
    }

    /// The owners of all packed rules in alphabetical order, except that a wildcard follows its name.
    pub fn sorted_packed_owners(&self) -> impl Iterator<Item = Vec<u8>> {
        let mut names = Vec::with_capacity(self.set_shards().flat_map(Zone::packed_names).count());
        names.extend(self.set_shards().flat_map(Zone::packed_names));
        names.sort_unstable_by(|a, b| a.text().cmp(b.text()));
        let mut names = names.into_iter().peekable();
        let owners_of_next = move || {
            let name = names.next()?;
            let mut owners = Vec::from_iter(self.packed_owners(name));
            // Concurrent refreshes can leave a name in several shards, with different rules.
            while let Some(same) = names.next_if(|next| next.text().eq(name.text())) {
                owners.extend(self.packed_owners(same));
                owners.sort_unstable_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
                owners.dedup();
            }
            Some(owners)
        };
        std::iter::from_fn(owners_of_next).flatten()
    }

    /// The records that a shard stands for.
    pub fn unpack_shard(&self, shard: &Block) -> Vec<Block> {
        let mut writer = BlockWriter::default();
        let mut owners = Vec::from_iter(Zone::packed_names(shard).flat_map(|name| self.packed_owners(name)));
        owners.sort_unstable();
        owners.dedup();
        owners.iter().map(|owner| self.rule_block(owner, &mut writer)).collect()
    }

    /// The record that a packed rule stands for.
    fn rule_block(&self, owner: &[u8], writer: &mut BlockWriter) -> Block {
        writer.begin(owner);
        writer.records(RecordType::CNAME, self.packed_ttl(), [NO_NAME].into_iter());
        writer.finish(b"")
    }

    /// The names that are neither in the set nor its records.
    pub fn plain_entries(&self) -> impl Iterator<Item = NameEntry<'_>> {
        self.iter().filter(|entry| !self.is_in_set(entry.owner()))
    }

    /// All names as users see them, in no particular order. Only one shard is unpacked at a time.
    pub fn unpacked_blocks(&self) -> impl Iterator<Item = Cow<'_, Block>> {
        let packed = self.set_shards().flat_map(|shard| self.unpack_shard(shard));
        self.plain_entries().map(|entry| Cow::Borrowed(entry.block())).chain(packed.map(Cow::Owned))
    }

    /// Like [`Zone::unpacked_blocks`]: the other names in canonical order, then the packed rules in alphabetical order.
    pub fn sorted_unpacked_blocks(&self) -> impl Iterator<Item = Cow<'_, Block>> {
        let (mut plain, mut writer) = (self.sorted(), BlockWriter::default());
        plain.retain(|entry| !self.is_in_set(entry.owner()));
        let packed = self.sorted_packed_owners().map(move |owner| Cow::Owned(self.rule_block(&owner, &mut writer)));
        plain.into_iter().map(|entry| Cow::Borrowed(entry.block())).chain(packed)
    }

    /// One name as users see it.
    pub fn unpacked_block(&self, owner: &[u8]) -> Option<Cow<'_, Block>> {
        if is_wire_at_or_below(owner, self.origin().as_wire()) && self.is_packed(owner) {
            return Some(Cow::Owned(self.rule_block(owner, &mut BlockWriter::default())));
        }
        self.get(owner).filter(|_| !self.is_in_set(owner)).map(|entry| Cow::Borrowed(entry.block()))
    }

    /// The zone with a record for each packed rule. It can take ten times the memory.
    pub fn unpacked(&self) -> Zone {
        self.rebuilt(self.unpacked_blocks().map(Cow::into_owned))
    }

    /// Like [`Zone::unpacked`], for a comparison with another version. It lacks most of the rules that both have.
    pub fn unpacked_beside(&self, other: &Zone) -> Zone {
        let levels = |zone: &Zone| zone.set_head.map(|head| (head.levels, head.ttl));
        if levels(self).is_none_or(|(levels, _)| levels.count_ones() > 1) || levels(self) != levels(other) {
            return self.unpacked();
        }
        let packed = self.shards_unlike(other).flat_map(|shard| self.unpack_shard(shard));
        let mut zone = self.rebuilt(self.plain_entries().map(|entry| entry.block().clone()).chain(packed));
        for replaced in other.plain_entries().filter(|it| it.rrsets().len() > 0 && self.is_packed(it.owner())) {
            let rule = RrsetBuf::new(RecordType::CNAME, self.packed_ttl(), [&Rdata::new(NO_NAME)]);
            zone.set(&replaced.name(), vec![rule]);
        }
        zone
    }

    /// The zone without its packed rules.
    pub fn without_name_set(&self) -> Zone {
        self.rebuilt(self.plain_entries().map(|entry| entry.block().clone()))
    }

    fn rebuilt(&self, blocks: impl Iterator<Item = Block>) -> Zone {
        if !self.has_name_set() {
            return self.clone();
        }
        let mut nodes = ZoneNodes::new(self.origin().clone(), self.soa().clone(), self.serial());
        // Concurrent refreshes can leave a name in shards of two sizes.
        let mut seen = self.set_head.filter(|head| head.levels.count_ones() > 1).map(|_| hashbrown::HashSet::new());
        let is_new = |block: &Block| seen.as_mut().is_none_or(|seen| seen.insert(block.owner().to_vec()));
        blocks.filter(|block| block.rrset_count() > 0).filter(is_new).for_each(|block| nodes.push(block));
        let mut zone = nodes.finish();
        zone.set_version(self.version());
        zone.last_edit = self.last_edit;
        zone
    }
}

/// Collects the names of a set.
#[derive(Debug, Default)]
pub struct NameSetBuilder {
    /// Each name after its length.
    names: Vec<u8>,
    count: usize,
}

impl NameSetBuilder {
    /// Reserves memory for this number of names, with these bytes in all.
    pub fn with_capacity(names: usize, bytes: usize) -> NameSetBuilder {
        NameSetBuilder { names: Vec::with_capacity(names + bytes), count: 0 }
    }

    /// Adds the rules for a name and for its wildcard. The name has two labels or more, in lower-case wire form without the
    /// origin, and is added only once.
    pub fn add(&mut self, name: &[u8], matches_itself: bool, matches_below: bool) {
        self.count += 1;
        let flags = (u8::from(matches_itself) * ITSELF) | (u8::from(matches_below) * BELOW);
        self.names.extend([name.len() as u8, name[0] | flags]);
        self.names.extend_from_slice(&name[1..]);
    }

    /// The hash and the position of each name. It is built last, when the caller has freed its own copy of the names.
    fn index(&self) -> Vec<(u32, u32)> {
        let (mut index, mut at, mut name) = (Vec::with_capacity(self.count), 0, Vec::new());
        while let Some(length) = self.names.get(at) {
            self.names[at + 1..][..usize::from(*length)].clone_into(&mut name);
            name[0] &= !(ITSELF | BELOW);
            let mut labels = Labels::NONE;
            labels.read_before(&name, name.len());
            let hash = labels.rev().fold(SetHash::ROOT, |hash, start| hash.child(label_at(&name, start)));
            index.push((hash.finish(), at as u32));
            at += 1 + name.len();
        }
        index
    }

    /// Adds the set to a zone that has none.
    pub fn finish(self, plain: &Zone, ttl: u32) -> Zone {
        let (mut index, names) = (self.index(), self.names);
        let name = |(_, at): &(u32, u32)| &names[*at as usize + 1..][..usize::from(names[*at as usize])];
        let rules: u32 = index.iter().map(|it| (name(it)[0] & (ITSELF | BELOW)).count_ones()).sum();
        index.sort_unstable_by(|a, b| a.0.cmp(&b.0).then_with(|| name(a).cmp(name(b))));
        let bits = index.len().div_ceil(SHARD_NAMES).next_power_of_two().ilog2().min(MAX_BITS);
        let head = [SET_LABEL, plain.origin().as_wire()].concat();
        let mut nodes = ZoneNodes::new(plain.origin().clone(), plain.soa().clone(), plain.serial());
        plain.blocks().filter(|block| block.rrset_count() > 0).for_each(|block| nodes.push(block.clone()));
        let mut writer = BlockWriter::default();
        let mut push = |owner: &[u8], mut rdatas: Vec<Vec<u8>>| {
            rdatas.sort_unstable();
            writer.begin(owner);
            writer.records(RecordType::NAME_SET, ttl, rdatas.iter().map(Vec::as_slice));
            nodes.push(writer.finish(b""));
        };
        for shard in index.chunk_by(|a, b| shard_label(a.0, bits) == shard_label(b.0, bits)) {
            let rdata = |part: &[(u32, u32)]| {
                let columns = part.iter().map(|it| it.0 as u8).chain(part.iter().map(|it| name(it).len() as u8));
                let mut rdata = Vec::from_iter([part.len() as u8].into_iter().chain(columns));
                part.iter().for_each(|it| rdata.extend_from_slice(name(it)));
                rdata
            };
            // Only chosen collisions fill a record.
            push(&[&shard_label(shard[0].0, bits)[..], &head].concat(), shard.chunks(128).map(rdata).collect());
        }
        push(&head, vec![[&[bits as u8][..], &rules.to_be_bytes()].concat()]);
        nodes.finish()
    }
}

#[cfg(test)]
mod tests;
