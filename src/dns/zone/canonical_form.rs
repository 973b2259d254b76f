//! Records in canonical form and order (RFC 4034 §6), which signatures and digests cover.

use std::sync::Arc;

use super::rdata::signed_form;
use super::{Block, Class, Name, RecordType, Rrset, canonical_cmp};

/// The most names in a chunk. A change of one encodes all of them again.
const CHUNK: usize = 64;

/// The input of a zone's digest (RFC 8976 §3.3.1). Sorting and encoding a zone take much longer than hashing it. So the bytes lie in
/// chunks, and a clone shares those that it does not change.
#[derive(Clone, Debug)]
pub(super) struct CanonicalForm {
    origin: Name,
    /// The first one begins with the apex, and none is empty.
    chunks: Vec<Arc<Chunk>>,
}

#[derive(Debug)]
struct Chunk {
    names: Vec<Block>,
    bytes: Vec<u8>,
}

impl CanonicalForm {
    /// The names are sorted, and include the apex.
    pub(super) fn new(origin: &Name, names: &[Block]) -> CanonicalForm {
        CanonicalForm { origin: origin.clone(), chunks: encode(origin, names) }
    }

    /// The bytes, chunk by chunk.
    pub(super) fn pieces(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.chunks.iter().map(|chunk| &chunk.bytes[..])
    }

    /// Adds, replaces or removes a name.
    pub(super) fn set(&mut self, owner: &[u8], block: Option<&Block>) {
        let index = self.chunks[1..].partition_point(|chunk| canonical_cmp(chunk.names[0].owner(), owner).is_le());
        let mut names = self.chunks[index].names.clone();
        names.retain(|name| name.owner() != owner);
        if let Some(block) = block {
            let place = names.partition_point(|name| canonical_cmp(name.owner(), owner).is_lt());
            names.insert(place, block.clone());
        }
        self.chunks.splice(index..=index, encode(&self.origin, &names));
    }
}

/// Chunks of equal size with these sorted names.
fn encode(origin: &Name, names: &[Block]) -> Vec<Arc<Chunk>> {
    let chunk = |names: &[Block]| {
        let mut bytes = Vec::new();
        for block in names {
            let is_apex = block.owner() == origin.as_wire();
            for rrset in block.rrsets().filter(|rrset| !is_apex || rrset.rtype != RecordType::ZONEMD) {
                append_canonical(&mut bytes, block.owner(), rrset, &rrset.ttl.to_be_bytes());
            }
        }
        bytes.shrink_to_fit();
        Arc::new(Chunk { names: names.to_vec(), bytes })
    };
    let count = names.len().div_ceil(CHUNK).max(1);
    names.chunks(names.len().div_ceil(count).max(1)).map(chunk).collect()
}

/// Appends the records in canonical form and order, with this TTL in wire form (RFC 4034 §6).
pub(super) fn append_canonical(bytes: &mut Vec<u8>, owner: &[u8], rrset: Rrset<'_>, ttl: &[u8]) {
    let mut rdatas: Vec<Vec<u8>> = rrset.rdatas().map(|rdata| signed_form(rrset.rtype, rdata)).collect();
    rdatas.sort_unstable();
    rdatas.dedup();
    for rdata in rdatas {
        bytes.extend_from_slice(owner);
        bytes.extend(rrset.rtype.0.to_be_bytes());
        bytes.extend(Class::IN.0.to_be_bytes());
        bytes.extend(ttl);
        bytes.extend((rdata.len() as u16).to_be_bytes());
        bytes.extend(rdata);
    }
}
