//! The replica's own data about an owner, stored with its RRsets in one block of memory.
//!
//! At nearly every owner, all live records are served, and all have the same stamp. Then the served RRsets are the live
//! ones, and only the stamp is stored beside them, or nothing if it is the stamp of the zone's first content. So even a
//! zone of a million names needs little memory for it.

use std::collections::BTreeSet;

use grapevine_dns::codec::{self, DecodeError};
use grapevine_dns::zone::rdata::{check, may_spell_differently};
use grapevine_dns::zone::{Block, Name, Rdata, RdataError, RecordKey, RecordType, Rrset, Zone};

use crate::edit_error::{EditError, refuse_reserved};
use crate::owner_state::{LiveRecord, OwnerState, RrsetState, Stamps};
use crate::projection::project;
use crate::{ActorId, Dot, Hlc, MAX_TTL, Stamp};

/// All served records are live with one stamp, which follows. If there are no bytes at all, it is that of the first
/// content.
const UNIFORM: u8 = 1;
/// The complete live content follows.
const FULL: u8 = 2;
/// The bytes of a stamp: time, actor, number.
const STAMP: usize = 32;

/// Why a block of a received or stored state is malformed.
#[derive(Debug, thiserror::Error)]
pub(super) enum BlockError {
    /// Its live records cannot be decoded.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A record has a reserved type.
    #[error(transparent)]
    Reserved(#[from] EditError),
    /// The rdata of a record is invalid.
    #[error(transparent)]
    Rdata(#[from] RdataError),
    /// Its stamp is truncated.
    #[error("a stamp is cut short")]
    TruncatedStamp,
    /// It has this unknown encoding.
    #[error("a node of an unknown kind, {0}")]
    UnknownKind(u8),
    /// The apex does not have the full encoding.
    #[error("the apex is not told in full")]
    ShortApex,
    /// The records of this type are not sorted.
    #[error("{0} is out of order")]
    RecordOrder(RecordType),
    /// Its RRsets are not sorted.
    #[error("types are out of order")]
    TypeOrder,
    /// The served records differ from the live ones.
    #[error("what is served there is not what is live")]
    NotLive,
    /// A record is an SOA record or has this meta type.
    #[error("a record of type {0}")]
    ForbiddenType(RecordType),
    /// The TTL of this type is out of range.
    #[error("a TTL of {0} out of range")]
    Ttl(RecordType),
}

/// The data stored with the RRsets of an owner that is not the apex. All its live records are served except `shadowed`.
pub(super) fn pack(live: &OwnerState, shadowed: usize, genesis: Stamp) -> Vec<u8> {
    match uniform_stamp(live).filter(|_| shadowed == 0) {
        Some(stamp) if stamp == genesis => Vec::new(),
        Some(stamp) => pack_stamp(stamp),
        None => pack_in_full(live),
    }
}

fn pack_stamp(stamp: Stamp) -> Vec<u8> {
    let mut extra = Vec::with_capacity(1 + STAMP);
    extra.push(UNIFORM);
    extra.extend_from_slice(&stamp.hlc.0.to_be_bytes());
    extra.extend_from_slice(&stamp.dot.actor.0);
    extra.extend_from_slice(&stamp.dot.seq.to_be_bytes());
    extra
}

/// The same if served and live records differ, as at the apex.
pub(super) fn pack_in_full(live: &OwnerState) -> Vec<u8> {
    if live.is_empty() {
        return Vec::new();
    }
    codec::encode_after(Vec::with_capacity(8 * STAMP), &(FULL, live))
}

/// The common stamp of all records and TTLs, if there is only one.
fn uniform_stamp(live: &OwnerState) -> Option<Stamp> {
    let first = live.stamps().next()?;
    let plain = |rrset: &RrsetState| {
        !rrset.records.is_empty()
            && rrset.ttls.len() == 1
            && rrset.ttls[0].0 == first
            && rrset.records.iter().all(|record| record.stamps[..] == [first])
    };
    live.with_marks().all(|(_, rrset)| plain(rrset)).then_some(first)
}

/// The live content of a block's owner.
pub(super) fn unpack(block: &Block, genesis: Stamp) -> OwnerState {
    try_unpack(block, genesis).expect("a block of a state was packed here or checked when it came")
}

fn try_unpack(block: &Block, genesis: Stamp) -> Result<OwnerState, BlockError> {
    let stamp = match block.extra().split_first() {
        None => genesis,
        Some((&UNIFORM, stamp)) => read_stamp(stamp).ok_or(BlockError::TruncatedStamp)?,
        Some((&FULL, live)) => return Ok(codec::decode(live)?),
        Some((kind, _)) => return Err(BlockError::UnknownKind(*kind)),
    };
    let mut live = OwnerState::default();
    for rrset in block.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
        let record = |rdata| LiveRecord { rdata: Rdata::new(rdata), stamps: [stamp].into() };
        let records = rrset.rdatas().map(record).collect();
        let ttls = [(stamp, rrset.ttl)].into();
        live.insert(rrset.rtype, RrsetState { records, ttls });
    }
    Ok(live)
}

fn read_stamp(bytes: &[u8]) -> Option<Stamp> {
    let bytes: &[u8; STAMP] = bytes.try_into().ok()?;
    let (hlc, rest) = bytes.split_first_chunk::<8>()?;
    let (actor, seq) = rest.split_first_chunk::<16>()?;
    let seq = u64::from_be_bytes(seq.try_into().ok()?);
    Some(Stamp { hlc: Hlc(u64::from_be_bytes(*hlc)), dot: Dot { actor: ActorId(*actor), seq } })
}

/// The common stamp of a block's live content, if all of it is served and has the same stamp. The owner is not the
/// apex.
pub(super) fn sole_stamp(block: &Block, genesis: Stamp) -> Option<Stamp> {
    match block.extra().split_first() {
        None => Some(genesis),
        Some((&UNIFORM, stamp)) => read_stamp(stamp),
        Some(_) => None,
    }
}

/// A substitute for the stamp of the first content, for functions that only know the served zone.
const SOME_GENESIS: Stamp = Stamp { hlc: Hlc(0), dot: Dot { actor: ActorId([0; 16]), seq: 0 } };

/// The live content of the apex of a served version. `None` if it was not replicated.
pub(super) fn live_at_apex(block: &Block) -> Option<OwnerState> {
    try_unpack(block, SOME_GENESIS).ok().filter(|_| !block.extra().is_empty())
}

/// The stamps of a record in a served version; `None` if the version lacks it.
fn stamps(zone: &Zone, record: &RecordKey) -> Option<Stamps> {
    let live = try_unpack(zone.block(record.owner.as_wire())?, SOME_GENESIS).ok()?;
    let found = live.get(record.rtype)?.records.iter().find(|live| live.rdata == record.rdata);
    found.map(|live| live.stamps.clone())
}

/// Whether a declaration added a record of a served zone.
pub fn is_declared(zone: &Zone, record: &RecordKey) -> bool {
    let is_declared = |stamp: &Stamp| stamp.hlc == SOME_GENESIS.hlc || stamp.is_declared(SOME_GENESIS);
    stamps(zone, record).is_some_and(|stamps| stamps.iter().any(is_declared))
}

/// Whether the next declaration of a served zone removes this record if it lacks it: a declaration added the record, or
/// users have changed what one added.
pub fn is_bound_to_declaration(zone: &Zone, record: &RecordKey) -> bool {
    let live = zone.block(record.owner.as_wire()).and_then(|block| try_unpack(block, SOME_GENESIS).ok());
    let is_changed = |live: OwnerState| {
        live.marks().any(|(_, rtype, rdata)| rtype == record.rtype && rdata == record.rdata.as_wire())
            || live.lost().any(|(_, rtype, _)| rtype == record.rtype)
    };
    is_declared(zone, record) || live.is_some_and(is_changed)
}

/// Whether a record was added, perhaps again, between two served versions of a zone.
pub fn is_added_since(before: &Zone, now: &Zone, record: &RecordKey) -> bool {
    match (stamps(before, record), stamps(now, record)) {
        (Some(before), Some(now)) => now.iter().all(|stamp| !before.contains(stamp)),
        (before, now) => before.is_none() && now.is_some(),
    }
}

/// The bytes of an owner that go into the digest. They depend only on its live content.
pub(super) fn entry(block: &Block) -> [&[u8]; 2] {
    match block.extra() {
        full @ [FULL, ..] => [block.owner(), full],
        _ => [block.as_bytes(), b""],
    }
}

/// The time of the latest write in a block.
pub(super) fn newest_hlc(block: &Block, genesis: Stamp) -> Hlc {
    match block.extra() {
        [] => genesis.hlc,
        _ => unpack(block, genesis).stamps().map(|stamp| stamp.hlc).max().unwrap_or_default(),
    }
}

/// Whether all records of a block without own data are served: none of them excludes another.
pub(super) fn serves_all(block: &Block, genesis: Stamp) -> bool {
    // A single RRset, or several of which none excludes another.
    let peaceful = |rrset: Rrset<'_>| !matches!(rrset.rtype, RecordType::CNAME | RecordType::SOA);
    let simple = (block.rrset_count() == 1 || block.rrsets().all(peaceful))
        && block.rrsets().all(|rrset| {
            let mut pairs = rrset.rdatas().zip(rrset.rdatas().skip(1));
            rrset.count() == 1 || (!may_spell_differently(rrset.rtype) && pairs.all(|(a, b)| a < b))
        });
    simple || {
        let live = unpack(block, genesis);
        let projected = project(&live, None);
        projected.shadowed == 0 && projected.rrsets.iter().map(|rrset| rrset.as_rrset()).eq(block.rrsets())
    }
}

/// Checks a block from a peer or from disk. At the apex it must have the complete live content. Returns the reason if
/// it is invalid.
pub(super) fn check_block(block: &Block, apex: bool, genesis: Stamp) -> Result<(), BlockError> {
    match block.extra().split_first() {
        Some((&FULL, live)) => check_in_full(&codec::decode(live)?),
        _ if apex => Err(BlockError::ShortApex),
        None => check_served(block, genesis),
        Some((&UNIFORM, stamp)) => {
            read_stamp(stamp).ok_or(BlockError::TruncatedStamp)?;
            check_served(block, genesis)
        }
        Some((kind, _)) => Err(BlockError::UnknownKind(*kind)),
    }
}

/// Gives every write in a block another time, and removes records of the reserved type, whose owner is added to `removed`.
/// `None` if nothing stays live.
pub(super) fn convert(
    block: &Block,
    time: fn(Hlc) -> Hlc,
    removed: &mut BTreeSet<Name>,
) -> Result<Option<Block>, BlockError> {
    let served: Vec<Rrset<'_>> = block.rrsets().filter(|rrset| rrset.rtype != RecordType::RESERVED).collect();
    let mut is_shorter = served.len() < usize::from(block.rrset_count());
    let (extra, is_live) = match block.extra().split_first() {
        None => (Vec::new(), !served.is_empty()),
        Some((&UNIFORM, stamp)) => {
            let stamp = read_stamp(stamp).ok_or(BlockError::TruncatedStamp)?;
            (pack_stamp(Stamp { hlc: time(stamp.hlc), ..stamp }), !served.is_empty())
        }
        Some((&FULL, live)) => {
            let mut live: OwnerState = codec::decode(live)?;
            is_shorter |= live.get(RecordType::RESERVED).is_some();
            live.change(RecordType::RESERVED, |rrset| *rrset = RrsetState::default());
            live.convert(time);
            (pack_in_full(&live), !live.is_empty())
        }
        Some((kind, _)) => return Err(BlockError::UnknownKind(*kind)),
    };
    removed.extend(is_shorter.then(|| Name::from_valid_wire(block.owner())));
    Ok(is_live.then(|| Block::new(block.owner(), &served, &extra)))
}

/// Checks a block whose live records are all served, without unpacking it, because a large zone has a million of them.
fn check_served(block: &Block, genesis: Stamp) -> Result<(), BlockError> {
    for rrset in block.rrsets() {
        refuse_reserved(rrset.rtype)?;
        check_write(rrset.rtype, rrset.ttl)?;
        for rdata in rrset.rdatas() {
            check(rrset.rtype, rdata)?;
        }
        if !rrset.rdatas().zip(rrset.rdatas().skip(1)).all(|(one, next)| one < next) {
            return Err(BlockError::RecordOrder(rrset.rtype));
        }
    }
    if block.rrset_count() == 0 || !serves_all(block, genesis) {
        return Err(BlockError::NotLive);
    }
    Ok(())
}

/// Checks the complete live content of an owner.
fn check_in_full(live: &OwnerState) -> Result<(), BlockError> {
    for (rtype, rrset) in live.with_marks() {
        rrset.ttls.iter().try_for_each(|(_, ttl)| check_write(rtype, *ttl))?;
        for record in &rrset.records {
            check_write(rtype, 0)?;
            check(rtype, record.rdata.as_wire())?;
        }
        let in_order = rrset.records.is_sorted_by(|a, b| a.rdata < b.rdata)
            && rrset.records.iter().all(|record| !record.stamps.is_empty() && record.stamps.is_sorted())
            && rrset.ttls.is_sorted();
        if rrset.is_empty() || !in_order {
            return Err(BlockError::RecordOrder(rtype));
        }
    }
    if live.is_empty() {
        return Err(BlockError::NotLive);
    }
    if !live.with_marks().is_sorted_by(|a, b| a.0 < b.0) {
        return Err(BlockError::TypeOrder);
    }
    Ok(())
}

/// Checks the type and the TTL of a record.
fn check_write(rtype: RecordType, ttl: u32) -> Result<(), BlockError> {
    if rtype.is_meta() || rtype == RecordType::SOA {
        return Err(BlockError::ForbiddenType(rtype));
    }
    if ttl > MAX_TTL {
        return Err(BlockError::Ttl(rtype));
    }
    Ok(())
}
