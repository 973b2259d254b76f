//! One resource record, and the part of it that identifies it.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Name, RecordType};

/// A class (RFC 1035 §3.2.4). Zones are all of class IN.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Class(pub u16);

impl Class {
    /// The Internet.
    pub const IN: Class = Class(1);
    /// Chaosnet, used for queries about the server itself.
    pub const CH: Class = Class(3);
    /// Any class, in queries only.
    pub const ANY: Class = Class(255);
}

/// Rdata in uncompressed wire form, at most 65,535 bytes. Embedded names keep their case.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Rdata(RdataBytes);

/// The longest rdata that needs no allocation. Addresses and the replica's marks about them fit.
const INLINE: usize = 22;

#[derive(Clone, PartialEq, Eq, Hash)]
enum RdataBytes {
    /// The length, and the bytes padded with zeros.
    Inline(u8, [u8; INLINE]),
    Shared(Arc<[u8]>),
}

impl Ord for Rdata {
    fn cmp(&self, other: &Rdata) -> Ordering {
        self.as_wire().cmp(other.as_wire())
    }
}

impl PartialOrd for Rdata {
    fn partial_cmp(&self, other: &Rdata) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// In messages and on disk the bytes are copied in one piece. The result is the same as that of encoding them one by one,
/// which takes most of the time of a large edit.
impl Serialize for Rdata {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.as_wire())
    }
}

impl<'de> Deserialize<'de> for Rdata {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Rdata, D::Error> {
        serde_bytes::ByteBuf::deserialize(deserializer).map(Rdata::new)
    }
}

impl Rdata {
    /// Takes wire bytes unchecked; see [`super::rdata::check`].
    pub fn new(wire: impl AsRef<[u8]>) -> Rdata {
        let (wire, mut inline) = (wire.as_ref(), [0; INLINE]);
        let Some(used) = inline.get_mut(..wire.len()) else { return Rdata(RdataBytes::Shared(wire.into())) };
        used.copy_from_slice(wire);
        Rdata(RdataBytes::Inline(wire.len() as u8, inline))
    }

    /// The wire bytes.
    #[inline]
    pub fn as_wire(&self) -> &[u8] {
        match &self.0 {
            RdataBytes::Inline(length, bytes) => &bytes[..usize::from(*length)],
            RdataBytes::Shared(bytes) => bytes,
        }
    }
}

impl fmt::Debug for Rdata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&data_encoding::HEXLOWER.encode(self.as_wire()))
    }
}

/// The identity of a record: everything except the TTL.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RecordKey {
    /// The owner name.
    pub owner: Name,
    /// The type.
    pub rtype: RecordType,
    /// The data.
    pub rdata: Rdata,
}

/// A record of class IN.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Record {
    /// The owner name.
    pub owner: Name,
    /// The type.
    pub rtype: RecordType,
    /// Time to live in seconds, at most 2^31 - 1 (RFC 2181 §8).
    pub ttl: u32,
    /// The data.
    pub rdata: Rdata,
}

impl RecordKey {
    /// The record with this TTL.
    pub fn with_ttl(self, ttl: u32) -> Record {
        Record { owner: self.owner, rtype: self.rtype, ttl, rdata: self.rdata }
    }
}

impl Record {
    /// The record without its TTL.
    pub fn key(&self) -> RecordKey {
        RecordKey { owner: self.owner.clone(), rtype: self.rtype, rdata: self.rdata.clone() }
    }
}
