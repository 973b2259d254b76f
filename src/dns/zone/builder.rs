//! Builds a zone from records in any order.

use hashbrown::HashTable;

use super::name_entry::{Block, BlockWriter};
use super::rrset_drafts::{Added, RrsetDrafts, RrsetList};
use super::table::{NameSlot, hash, in_table_order};
use super::{Name, RecordType, Soa, Zone, ZoneNodes};

/// The most records that memory is reserved for: enough for a very large zone, and a limit for a text of empty lines.
const MOST_RESERVED: usize = 4 << 20;
/// The bytes that a block usually has beyond the text of its record: its lengths, and the origin.
const BLOCK_OVERHEAD: usize = 48;
/// Beyond this many owners, the index gets its final size at once.
const SMALL_INDEX: u32 = 4096;
/// The number of blocks that are fetched from memory together, so that their cache misses overlap.
const PREFETCHED: usize = 64;

/// A zone under construction. The records of an owner usually follow each other, so they are packed into its block as
/// soon as another owner follows. An owner that returns is unpacked once, and stays a draft until the end.
#[derive(Debug, Default)]
pub struct ZoneBuilder {
    /// The first owners. The others are in ascending order, so a sorted file needs hardly any index.
    index: HashTable<u32>,
    owners: Vec<DraftOwner>,
    /// The owners' blocks, one after another.
    blocks: BlockWriter,
    /// The owner of the latest record, and whether its block is still to be packed.
    current: usize,
    is_new: bool,
    /// The records of that owner while it is new.
    newest: RrsetDrafts,
    /// The records of the owners that have returned.
    returned: RrsetDrafts,
}

#[derive(Debug)]
struct DraftOwner {
    /// The start of its block.
    start: usize,
    hash: u32,
    /// Its RRsets. The list is empty while its block has them all.
    drafts: RrsetList,
}

impl ZoneBuilder {
    /// Reserves memory for this many records and bytes of their text, so that it need not grow in steps. Unused memory
    /// only costs address space.
    pub fn reserve(&mut self, records: usize, bytes: usize) {
        let records = records.min(MOST_RESERVED);
        self.owners.reserve(records);
        self.blocks.reserve(bytes + records * BLOCK_OVERHEAD);
    }

    /// Adds a record, unless the same data is there already. `owner` is in lower-cased wire form, and `rdata` has at
    /// most 65,535 bytes.
    pub fn add(&mut self, owner: &[u8], rtype: RecordType, ttl: u32, rdata: &[u8]) -> Added<'_> {
        if self.owners.is_empty() || self.name(self.current) != owner {
            self.switch_to(owner);
        }
        let drafts = if self.is_new { &mut self.newest } else { &mut self.returned };
        drafts.add(&mut self.owners[self.current].drafts, rtype, ttl, rdata)
    }

    /// Builds the zone. All records must lie in it, and none may be an SOA.
    pub fn finish(mut self, origin: Name, soa: Soa) -> Zone {
        self.pack_newest();
        // Frees memory that the zone needs.
        self.index = HashTable::new();
        let (serial, mut writer) = (soa.serial.into(), BlockWriter::default());
        let mut nodes = ZoneNodes::new(origin, soa, serial);
        nodes.reserve(self.owners.len());
        for chunk in in_table_order(self.owners.iter().map(|owner| owner.hash)).chunks(PREFETCHED) {
            let blocks = chunk.iter().map(|&index| self.block(index as usize));
            std::hint::black_box(blocks.fold(0, |all, bytes| all | bytes[0] | bytes[bytes.len() - 1]));
            for index in chunk.iter().map(|&index| index as usize) {
                let DraftOwner { hash, drafts, .. } = self.owners[index];
                let block = if drafts.is_empty() {
                    Block::of(self.block(index))
                } else {
                    writer.begin(self.name(index));
                    self.returned.write(drafts, &mut writer);
                    writer.finish(b"")
                };
                nodes.push_slot(NameSlot::hashed(hash, block));
            }
        }
        drop(self);
        nodes.finish()
    }

    /// Makes another owner the current one.
    fn switch_to(&mut self, name: &[u8]) {
        self.pack_newest();
        let hash = hash(name);
        let known = self.find(name, hash);
        (self.current, self.is_new) = (known.unwrap_or(self.owners.len()), known.is_none());
        if self.is_new {
            self.owners.push(DraftOwner { start: self.blocks.bytes().len(), hash, drafts: RrsetList::default() });
            self.blocks.append(name);
        } else if self.owners[self.current].drafts.is_empty() {
            for rrset in Block::of(self.block(self.current)).rrsets() {
                for rdata in rrset.rdatas() {
                    self.returned.add(&mut self.owners[self.current].drafts, rrset.rtype, rrset.ttl, rdata);
                }
            }
        }
    }

    /// Completes the block of the current owner, if that is new.
    fn pack_newest(&mut self) {
        if self.is_new {
            self.newest.write(std::mem::take(&mut self.owners[self.current].drafts), &mut self.blocks);
            self.newest.clear();
        }
    }

    /// The position of an owner that was added before.
    fn find(&mut self, name: &[u8], hash: u32) -> Option<usize> {
        let count = self.owners.len() as u32;
        if count > 0 && self.name(count as usize - 1) >= name {
            let hash_of = |&index: &u32| spread(self.owners[index as usize].hash);
            if count > SMALL_INDEX {
                self.index.reserve(self.owners.capacity() - self.index.len(), hash_of);
            }
            for index in self.index.len() as u32..count {
                self.index.insert_unique(hash_of(&index), index, hash_of);
            }
        }
        let is_same = |&index: &u32| self.owners[index as usize].hash == hash && self.name(index as usize) == name;
        self.index.find(spread(hash), is_same).map(|&index| index as usize)
    }

    fn name(&self, owner: usize) -> &[u8] {
        let block = &self.blocks.bytes()[self.owners[owner].start..];
        &block[1..=usize::from(block[0])]
    }

    fn block(&self, owner: usize) -> &[u8] {
        let all = self.blocks.bytes();
        &all[self.owners[owner].start..self.owners.get(owner + 1).map_or(all.len(), |next| next.start)]
    }
}

/// A hash in which all bits are significant, for the index.
fn spread(hash: u32) -> u64 {
    u64::from(hash).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{Rdata, Record, ZoneContent};
    use super::*;

    fn soa() -> Soa {
        let root = Rdata::new([0u8].as_slice());
        let (mname, rname) = (root.clone(), root);
        Soa { ttl: 60, mname, rname, serial: 7, refresh: 1, retry: 1, expire: 1, minimum: 1 }
    }

    proptest! {
        #[test]
        fn a_zone_has_each_record_once_whatever_their_order(
            records in proptest::collection::vec((0..6u8, 0..3u16, 1..3u32, 0..40u8), 0..300),
        ) {
            let origin: Name = "example.".parse().expect("a name");
            let (mut builder, mut content) = (ZoneBuilder::default(), ZoneContent::new(origin.clone(), soa()));
            for (owner, rtype, ttl, data) in records {
                let owner = origin.child(&[b'a' + owner]).expect("a short name");
                let (rtype, rdata) = (RecordType(65280 + rtype), Rdata::new([data].as_slice()));
                let added = builder.add(owner.as_wire(), rtype, ttl, rdata.as_wire());
                let (of_set, repeats) = (added.ttl, added.repeats.is_some());
                let is_new = content.add(Record { owner: owner.clone(), rtype, ttl, rdata });
                prop_assert_eq!((of_set, !repeats), (content.rrsets[&(owner, rtype)].ttl, is_new));
            }
            prop_assert_eq!(builder.finish(origin, soa()).to_content(), content);
        }
    }

    #[test]
    fn data_that_differs_in_case_alone_is_a_repetition_however_many_there_are() {
        let origin: Name = "example.".parse().expect("a name");
        let mut builder = ZoneBuilder::default();
        for number in 0..40u8 {
            let data = [&[2, b'A', b'a' + number][..], b"\x00"].concat();
            assert_eq!(builder.add(origin.as_wire(), RecordType::NS, 60, &data).repeats, None);
            assert_eq!(
                builder.add(origin.as_wire(), RecordType::NS, 60, &data.to_ascii_lowercase()).repeats,
                Some(&data[..])
            );
        }
        assert_eq!(builder.finish(origin, soa()).record_count(), 41);
    }
}
