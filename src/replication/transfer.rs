//! A zone's whole state as a sequence of chunks, for checkpoints and for nodes that lack many batches.
//!
//! Each chunk is compressed and self-contained. It has the blocks from one part of the state's table, and the first
//! chunk also has the header. Chunks are created on demand, from a clone of the state that later edits do not change.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::codec;
use grapevine_dns::zone::{Block, MAX_NAME, Name, ZoneNodes, is_wire_at_or_below};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::digest::Accumulator;
use crate::owner_state::OwnerState;
use crate::soa::SoaRegisters;
use crate::state::{StateHead, ZoneState};
use crate::{Batch, Hlc, IncarnationId, Stamp, VersionVector, packed};

/// The bytes of content in a chunk: large enough to compress well, small enough to lose little when a connection
/// breaks.
const CHUNK_BYTES: usize = 512 << 10;

#[derive(Serialize, Deserialize)]
struct Chunk {
    header: Option<TransferHeader>,
    /// A sequence of blocks.
    #[serde(with = "serde_bytes")]
    nodes: Vec<u8>,
}

#[derive(Serialize, Deserialize)]
struct TransferHeader {
    zone: Name,
    incarnation: IncarnationId,
    version: VersionVector,
    soa: SoaRegisters,
    base: i64,
    chunks: u32,
}

/// The highest absolute value of a state's base. Floors and batch counts are below 2^56.
const MAX_BASE: i64 = 1 << 57;

/// The chunks are not a valid state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a zone's state does not decode: {0}")]
pub struct StateError(String);

/// A state as chunks. A received state keeps its chunks; otherwise each chunk is encoded on demand.
#[derive(Clone, Debug)]
pub struct StateChunks {
    state: Arc<ZoneState>,
    count: u32,
    received: Option<Arc<[Vec<u8>]>>,
    /// The recent batches that the sender has sent with it, in causal order.
    pub(super) log: Vec<Arc<Batch>>,
}

impl StateChunks {
    /// A received state with its chunks.
    pub fn received(state: ZoneState, chunks: Vec<Vec<u8>>, log: Vec<Arc<Batch>>) -> StateChunks {
        StateChunks { state: Arc::new(state), count: chunks.len() as u32, received: Some(chunks.into()), log }
    }

    /// The number of chunks.
    pub fn count(&self) -> u32 {
        self.count
    }

    /// The state.
    pub fn state(&self) -> &ZoneState {
        &self.state
    }

    /// The chunk with this index.
    pub fn get(&self, index: u32) -> Option<Vec<u8>> {
        if index >= self.count {
            return None;
        }
        if let Some(received) = &self.received {
            return received.get(index as usize).cloned();
        }
        let state = &*self.state;
        let header = (index == 0).then(|| TransferHeader {
            zone: state.zone.clone(),
            incarnation: state.incarnation,
            version: state.version.clone(),
            soa: state.soa.clone(),
            base: state.base,
            chunks: self.count,
        });
        let mut nodes = Vec::with_capacity(CHUNK_BYTES + CHUNK_BYTES / 4);
        let part = state.served().blocks_of_part(index as usize, self.count as usize);
        for block in part.filter(|block| state.is_live(block)) {
            block.append_to(&mut nodes);
        }
        Some(lz4_flex::block::compress_prepend_size(&codec::encode(&Chunk { header, nodes })))
    }

    /// All chunks in order.
    pub fn iter(&self) -> impl Iterator<Item = Vec<u8>> + '_ {
        (0..self.count).filter_map(|index| self.get(index))
    }
}

impl ZoneState {
    /// The present state, to be encoded later.
    pub fn chunks(&self) -> StateChunks {
        let count = self.served().size().div_ceil(CHUNK_BYTES) as u32;
        StateChunks { state: Arc::new(self.clone()), count, received: None, log: Vec::new() }
    }

    /// Encodes the whole state.
    pub fn encode(&self) -> Vec<Vec<u8>> {
        self.chunks().iter().collect()
    }

    /// Decodes the chunks of [`ZoneState::encode`]. Every record is checked like those in batches.
    pub fn decode<'a>(chunks: impl IntoIterator<Item = &'a [u8]>) -> Result<ZoneState, StateError> {
        let mut decoder = StateDecoder::default();
        for chunk in chunks {
            decoder.push(chunk)?;
        }
        decoder.finish()
    }
}

/// A state of which some chunks have arrived.
#[derive(Debug, Default)]
pub struct StateDecoder {
    begun: Option<Begun>,
    seen: u32,
}

/// The header and the content so far. Each block is processed completely when it arrives, because the peer needs time
/// to make the next chunk.
#[derive(Debug)]
struct Begun {
    head: StateHead,
    genesis: Stamp,
    chunks: u32,
    nodes: ZoneNodes,
    /// The digest of the blocks without own data.
    sum: Accumulator,
    apex: OwnerState,
}

impl StateDecoder {
    /// The number of chunks so far.
    pub fn seen(&self) -> u32 {
        self.seen
    }

    /// Adds the next chunk. After an error the decoder is useless.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), StateError> {
        let chunk: Chunk = unpack(bytes)?;
        if let Some(header) = chunk.header {
            if self.begun.is_some() {
                return Err(StateError("there are two headers".to_owned()));
            }
            self.begun = Some(read_header(header)?);
        }
        let Begun { head, genesis, nodes, sum, apex: at_apex, .. } =
            self.begun.as_mut().ok_or_else(|| StateError("the first chunk has no header".to_owned()))?;
        for block in Block::of_row(&chunk.nodes) {
            let block = block.map_err(|reason| StateError(reason.to_owned()))?;
            let name = || Name::from_valid_wire(block.owner());
            if !is_wire_at_or_below(block.owner(), head.zone.as_wire()) {
                return Err(StateError(format!("{} is not in zone {}", name(), head.zone)));
            }
            let apex = block.owner() == head.zone.as_wire();
            packed::check_block(&block, apex, *genesis)
                .map_err(|reason| StateError(format!("{}: {reason}", name())))?;
            if apex {
                *at_apex = packed::unpack(&block, *genesis);
            } else {
                if block.extra().is_empty() {
                    sum.add(packed::entry(&block));
                }
                nodes.push(block);
            }
        }
        self.seen += 1;
        Ok(())
    }

    /// The state, if all chunks have arrived.
    pub fn finish(self) -> Result<ZoneState, StateError> {
        let Some(Begun { head, nodes, sum, apex, .. }) = self.begun.filter(|begun| begun.chunks == self.seen) else {
            return Err(StateError("chunks are missing".to_owned()));
        };
        let served = nodes.finish();
        if served.has_duplicates() {
            return Err(StateError(format!("zone {} has two nodes of one name", head.zone)));
        }
        Ok(ZoneState::from_zone(head, served, &apex, sum))
    }
}

fn read_header(header: TransferHeader) -> Result<Begun, StateError> {
    let TransferHeader { zone, incarnation, version, soa, base, chunks } = header;
    if !(-MAX_BASE..=MAX_BASE).contains(&base) {
        return Err(StateError(format!("a serial out of range in zone {zone}")));
    }
    soa.check().map_err(|reason| StateError(format!("zone {zone}: {reason}")))?;
    let nodes = ZoneNodes::new(zone.clone(), soa.read(0), 0);
    let (head, genesis) = (StateHead { zone, incarnation, version, soa, base }, incarnation.genesis_stamp());
    Ok(Begun { head, genesis, chunks, nodes, sum: Accumulator::default(), apex: OwnerState::default() })
}

/// Gives every write in a chunk another time, and removes records of the reserved type, whose owners are added to
/// `removed`.
pub(crate) fn convert(bytes: &[u8], time: fn(Hlc) -> Hlc, removed: &mut BTreeSet<Name>) -> Result<Vec<u8>, StateError> {
    let mut chunk: Chunk = unpack(bytes)?;
    if let Some(header) = &mut chunk.header {
        header.soa.convert(time);
    }
    let mut nodes = Vec::with_capacity(chunk.nodes.len());
    for block in Block::of_row(&chunk.nodes) {
        let block = block.map_err(|reason| StateError(reason.to_owned()))?;
        let converted = packed::convert(&block, time, removed).map_err(|error| StateError(error.to_string()))?;
        converted.iter().for_each(|block| block.append_to(&mut nodes));
    }
    Ok(lz4_flex::block::compress_prepend_size(&codec::encode(&Chunk { nodes, ..chunk })))
}

/// Decompresses and decodes data from a peer.
pub(super) fn unpack<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, StateError> {
    // Checks the claimed size before allocating memory.
    let claimed = bytes.first_chunk::<4>().map_or(0, |size| u32::from_le_bytes(*size) as usize);
    if claimed > codec::MAX_DECODED || claimed / 255 > bytes.len() + MAX_NAME {
        return Err(StateError("it claims to be larger than any message is".to_owned()));
    }
    let plain = lz4_flex::block::decompress_size_prepended(bytes).map_err(|error| StateError(error.to_string()))?;
    codec::decode(&plain).map_err(|error| StateError(error.to_string()))
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Rdata, Record, RecordType, Soa, Zone, ZoneContent};

    use super::*;
    use crate::{ActorId, EditOrigin, EditSource, Replica, SavedZone, StoredState, Write};

    fn content() -> ZoneContent {
        let origin: Name = "corp.example.".parse().expect("a name");
        let name = Rdata::new(origin.as_wire());
        let (mname, rname) = (name.clone(), name);
        let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        ZoneContent::new(origin, soa)
    }

    fn state() -> ZoneState {
        ZoneState::genesis(&Zone::from_content(&content()), 1, 1)
    }

    fn put(chunk: &Chunk) -> Vec<u8> {
        lz4_flex::block::compress_prepend_size(&codec::encode(chunk))
    }

    fn decode(state: &ZoneState) -> Result<ZoneState, StateError> {
        let chunks = state.encode();
        ZoneState::decode(chunks.iter().map(|chunk| &**chunk))
    }

    #[test]
    fn a_state_with_a_serial_out_of_range_is_refused() {
        assert_eq!(decode(&state()).expect("a sane state"), state());
        for base in [i64::MAX, i64::MIN, MAX_BASE + 1] {
            let mut state = state();
            state.base = base;
            assert!(decode(&state).is_err(), "{base}");
        }
    }

    #[test]
    fn a_state_with_a_malformed_soa_is_refused() {
        let bad = Rdata::new([63_u8, b'x'].as_slice());
        let name = Rdata::new([0_u8].as_slice());
        let soa = Soa { ttl: 1, mname: bad, rname: name, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let dot = crate::Dot { actor: ActorId([1; 16]), seq: 1 };
        let mut state = state();
        state.soa = SoaRegisters::genesis(&soa, dot);
        assert!(decode(&state).is_err());
    }

    #[test]
    fn a_state_that_is_new_here_is_kept_in_the_chunks_in_which_it_came() {
        let mut content = content();
        let (owner, rdata) = (content.origin.clone(), Rdata::new(content.origin.as_wire()));
        content.add(Record { owner, rtype: RecordType::NS, ttl: 60, rdata });
        let (mut giver, mut taker) =
            (Replica::load(StoredState::default(), &()).0, Replica::load(StoredState::default(), &()).0);
        let source = EditSource::new(EditOrigin::File);
        let made =
            giver.stage_create(&[Zone::from_content(&content)], &Default::default(), &source, ActorId([1; 16]), 1);
        giver.commit(made.expect("it is new"));
        taker.merge(giver.get(giver.metazone_id()).expect("the metazone").state().chunks());
        let state = giver.serving(&content.origin).expect("the zone").state();
        // Another version could divide it in this way: the names after the header.
        let Chunk { header, nodes } = unpack(&state.encode()[0]).expect("a chunk");
        let header = header.map(|header| TransferHeader { chunks: 2, ..header });
        let came = vec![put(&Chunk { header, nodes: Vec::new() }), put(&Chunk { header: None, nodes })];
        let decoded = ZoneState::decode(came.iter().map(|chunk| &**chunk)).expect("a state");
        let writes = taker.merge(StateChunks::received(decoded, came.clone(), Vec::new())).writes;
        let kept = writes.iter().find_map(|write| match write {
            Write::Checkpoint { incarnation, position, state, .. } => Some((*incarnation, *position, state)),
            _ => None,
        });
        let (incarnation, position, chunks) = kept.expect("a checkpoint");
        assert!(chunks.iter().eq(came) && chunks.count() == 2);
        let forgets = |write: &Write| matches!(write, Write::Forget { incarnation: gone, .. } if *gone == incarnation);
        assert!(
            writes.iter().position(forgets) < writes.iter().position(|write| matches!(write, Write::Checkpoint { .. }))
        );
        assert!(writes.iter().any(forgets), "what a failing disk kept of it without a state is not to come back");
        let checkpoint = Some((position, chunks.iter().map(Arc::from).collect()));
        let zones = vec![SavedZone { incarnation, checkpoint, journal: Vec::new() }];
        let (again, alarms) = Replica::load(StoredState { zones, ..StoredState::default() }, &());
        assert_eq!(alarms, Vec::<String>::new());
        assert_eq!(
            again.listed_zone(incarnation).or(again.retired.get(&incarnation)).map(|zone| zone.state()),
            Some(state)
        );
    }

    #[test]
    fn a_state_of_many_chunks_arrives_and_a_repeated_or_missing_chunk_is_refused() {
        let mut content = content();
        for i in 0..40_000 {
            let owner = format!("host-with-a-long-name-{i}.corp.example.").parse().expect("a name");
            let rdata = Rdata::new([10, 0, (i / 256) as u8, i as u8].as_slice());
            content.add(Record { owner, rtype: RecordType::A, ttl: 60, rdata });
        }
        let state = ZoneState::genesis(&Zone::from_content(&content), 1, 1);
        let chunks = state.encode();
        assert!(chunks.len() > 3, "{}", chunks.len());
        assert_eq!(decode(&state), Ok(state));
        let refused = |order: &[usize]| ZoneState::decode(order.iter().map(|&at| &*chunks[at])).is_err();
        let all: Vec<usize> = (0..chunks.len()).collect();
        assert!(refused(&all[1..]) && refused(&all[..all.len() - 1]));
        assert!(refused(&[&all[..all.len() - 1], &[1]].concat()));
    }
}
