//! A batch: one atomic edit of one zone by one actor. Nodes exchange batches.

use grapevine_dns::zone::{Name, Rdata, RdataError, RecordKey, RecordType, Soa, rdata, wire_name_len};
use serde::{Deserialize, Serialize};

use crate::{ClientRequest, Dot, EditSource, Hlc, IncarnationId, MAX_SOURCE_TEXT, Stamp, VersionVector};

/// The longest TTL in seconds (RFC 2181 §8).
pub const MAX_TTL: u32 = i32::MAX as u32;
/// The most by which a floor may exceed the number of batches so far. Serials have 64 bits, so there is still room for
/// every edit that could ever be made.
const MAX_FLOOR: u64 = 1 << 56;

/// The estimated memory for a record besides its name and data.
const KEY_OVERHEAD: usize = 48;

/// One atomic edit. It is immutable, and its dot identifies it for ever.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Batch {
    /// The zone's name.
    pub zone: Name,
    /// The incarnation of the zone.
    pub incarnation: IncarnationId,
    /// The author and the number of the batch.
    pub dot: Dot,
    /// The batches that its author had seen. This one applies only after them.
    pub deps: VersionVector,
    /// The time, to decide between concurrent edits.
    pub hlc: Hlc,
    /// Records that are added, under this batch's dot.
    pub adds: Vec<RecordKey>,
    /// Records that are removed, each with the dots that the author had seen.
    pub removes: Vec<(RecordKey, Vec<Dot>)>,
    /// New TTLs of RRsets. Each replaces the values that the author had seen.
    pub ttls: Vec<TtlWrite>,
    /// SOA fields that change.
    pub soa: SoaChange,
    /// A serial that a user wrote. The zone's serial is at least this from now on.
    pub floor: Option<u64>,
    /// The serial under which the author served the zone after this batch. It only serves to notice a serial with two
    /// contents.
    pub serial: u64,
    /// Where the edit comes from, for users and for repeated requests. It does not affect the zone.
    pub source: EditSource,
}

/// Why a batch is malformed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BatchError {
    /// An owner is outside the zone.
    #[error("{owner} is not in zone {zone}")]
    OutOfZone {
        /// The owner.
        owner: Name,
        /// The zone.
        zone: Name,
    },
    /// A record is an SOA record or has a meta type.
    #[error("a record of type {rtype} at {owner}")]
    ForbiddenType {
        /// Its owner.
        owner: Name,
        /// Its type.
        rtype: RecordType,
    },
    /// The rdata of a record is invalid.
    #[error("{owner}: {error}")]
    Rdata {
        /// Its owner.
        owner: Name,
        /// The cause.
        error: RdataError,
    },
    /// A TTL is out of range.
    #[error("a TTL beyond 2147483647 seconds")]
    Ttl,
    /// A name in the SOA record is malformed.
    #[error("a malformed name in the SOA")]
    SoaName,
    /// A field of its source is too long.
    #[error("a text about its source of more than {MAX_SOURCE_TEXT} bytes")]
    SourceTooLong,
    /// Its lowest serial is out of range.
    #[error("a serial out of range")]
    Serial,
}

/// A new TTL for one RRset.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TtlWrite {
    /// The owner.
    pub owner: Name,
    /// The type.
    pub rtype: RecordType,
    /// The new TTL in seconds; `None` if the RRset is removed.
    pub ttl: Option<u32>,
    /// The earlier writes that it replaces.
    pub replaces: Vec<Dot>,
}

/// The SOA fields that an edit sets. The serial is computed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SoaChange {
    /// TTL of the SOA record in seconds.
    pub ttl: Option<u32>,
    /// The primary's name, wire form.
    pub mname: Option<Rdata>,
    /// The mailbox, wire form.
    pub rname: Option<Rdata>,
    /// Refresh in seconds.
    pub refresh: Option<u32>,
    /// Retry in seconds.
    pub retry: Option<u32>,
    /// Expire in seconds.
    pub expire: Option<u32>,
    /// Negative TTL bound in seconds.
    pub minimum: Option<u32>,
}

impl SoaChange {
    /// An SOA record with these fields set.
    pub fn applied_to(&self, soa: Soa) -> Soa {
        Soa {
            ttl: self.ttl.unwrap_or(soa.ttl),
            mname: self.mname.clone().unwrap_or(soa.mname),
            rname: self.rname.clone().unwrap_or(soa.rname),
            serial: soa.serial,
            refresh: self.refresh.unwrap_or(soa.refresh),
            retry: self.retry.unwrap_or(soa.retry),
            expire: self.expire.unwrap_or(soa.expire),
            minimum: self.minimum.unwrap_or(soa.minimum),
        }
    }
}

impl Batch {
    /// Whether the batch was made for a request with the same content.
    pub fn answers(&self, request: &ClientRequest) -> bool {
        self.source.request.as_ref().is_some_and(|own| own.hash == request.hash)
    }

    /// The stamp of this batch's writes, for comparing them with others.
    pub fn stamp(&self) -> Stamp {
        Stamp { hlc: self.hlc, dot: self.dot }
    }

    /// The author's version after this batch.
    pub fn version_after(&self) -> VersionVector {
        let mut version = self.deps.clone();
        version.advance(self.dot);
        version
    }

    /// The same without its changes, which is enough to recognise its request. It is never applied.
    pub fn receipt(&self) -> Batch {
        let (zone, deps, source) = (self.zone.clone(), self.deps.clone(), self.source.clone());
        let (adds, removes, ttls, soa) = Default::default();
        Batch { zone, deps, source, adds, removes, ttls, soa, floor: None, ..*self }
    }

    /// Whether the batch changes nothing, as a receipt.
    pub(super) fn is_empty(&self) -> bool {
        self.adds.is_empty()
            && self.removes.is_empty()
            && self.ttls.is_empty()
            && self.soa == SoaChange::default()
            && self.floor.is_none()
    }

    /// Whether neither author had seen the other batch.
    pub fn is_concurrent_with(&self, other: &Batch) -> bool {
        self.dot != other.dot && !self.deps.contains(other.dot) && !other.deps.contains(self.dot)
    }

    /// The approximate memory in bytes.
    pub fn weight(&self) -> usize {
        let of = |key: &RecordKey| KEY_OVERHEAD + key.owner.as_wire().len() + key.rdata.as_wire().len();
        let removes = self.removes.iter().map(|(key, dots)| of(key) + dots.len() * size_of::<Dot>());
        let ttls = self.ttls.iter().map(|write| KEY_OVERHEAD + write.owner.as_wire().len());
        self.adds.iter().map(of).chain(removes).chain(ttls).sum()
    }

    /// Checks that names are in the zone, rdata fits its type and TTLs are in range. Returns the reason if not.
    pub fn check(&self) -> Result<(), BatchError> {
        let ttl_owners = self.ttls.iter().map(|write| (&write.owner, write.rtype));
        for (owner, rtype) in self.keys().chain(ttl_owners) {
            if !owner.is_at_or_below(&self.zone) {
                return Err(BatchError::OutOfZone { owner: owner.clone(), zone: self.zone.clone() });
            }
            if rtype == RecordType::SOA || rtype.is_meta() {
                return Err(BatchError::ForbiddenType { owner: owner.clone(), rtype });
            }
        }
        for key in &self.adds {
            rdata::check(key.rtype, key.rdata.as_wire())
                .map_err(|error| BatchError::Rdata { owner: key.owner.clone(), error })?;
        }
        let ttls = self.ttls.iter().filter_map(|write| write.ttl).chain(self.soa.ttl);
        if ttls.into_iter().any(|ttl| ttl > MAX_TTL) {
            return Err(BatchError::Ttl);
        }
        let names = self.soa.mname.iter().chain(&self.soa.rname);
        if names.into_iter().any(|name| wire_name_len(name.as_wire()) != Ok(name.as_wire().len())) {
            return Err(BatchError::SoaName);
        }
        if !self.source.is_bounded() {
            return Err(BatchError::SourceTooLong);
        }
        if self.floor.is_some_and(|floor| floor > MAX_FLOOR) {
            return Err(BatchError::Serial);
        }
        Ok(())
    }

    fn keys(&self) -> impl Iterator<Item = (&Name, RecordType)> {
        let removed = self.removes.iter().map(|(key, _)| key);
        self.adds.iter().chain(removed).map(|key| (&key.owner, key.rtype))
    }
}
