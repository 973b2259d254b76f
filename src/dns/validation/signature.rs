//! RRSIG records (RFC 4034 §3), and the time in which they are valid.

use crate::zone::{Name, RecordType, Rrset, WILDCARD, signed_bytes, wire_name_len};

/// The position of the signer's name in the rdata.
const SIGNER: usize = 18;

/// An RRSIG record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Signature {
    pub(super) rdata: Vec<u8>,
    pub(super) signer: Name,
}

impl Signature {
    /// `None` if the rdata is malformed.
    pub fn read(rdata: &[u8]) -> Option<Signature> {
        let rest = rdata.get(SIGNER..)?;
        Some(Signature { rdata: rdata.to_vec(), signer: Name::from_valid_wire(&rest[..wire_name_len(rest).ok()?]) })
    }

    pub(super) fn covered(&self) -> RecordType {
        RecordType(u16::from_be_bytes(self.field(0)))
    }

    /// The algorithm and the tag of its key.
    pub fn key_id(&self) -> (u8, u16) {
        (self.rdata[2], u16::from_be_bytes(self.field(16)))
    }

    pub(super) fn original_ttl(&self) -> u32 {
        u32::from_be_bytes(self.field(4))
    }

    /// Its times have 32 bits, and mean the moment that is closest to the present (RFC 4034 §3.1.5).
    pub(super) fn period(&self, now_s: i64) -> Period {
        let time = |at| now_s + i64::from(u32::from_be_bytes(self.field(at)).wrapping_sub(now_s as u32) as i32);
        Period { inception_s: time(12), expiration_s: time(8), newest_signer: self.signer.clone() }
    }

    /// The name that was signed: the owner, or the wildcard that it was expanded from (RFC 4035 §5.3.2). `None` if the
    /// number of labels is impossible.
    pub(super) fn signed_owner(&self, owner: &Name) -> Option<Name> {
        match owner.label_count().checked_sub(self.rdata[3].into())? {
            0 => Some(owner.clone()),
            expanded => {
                let encloser = owner.ancestors().nth(expanded).filter(|name| name.is_at_or_below(&self.signer))?;
                Name::from_wire(&[WILDCARD, encloser.as_wire()].concat()).ok()
            }
        }
    }

    /// The bytes that were signed, and the cryptographic signature. The owner is in wire form and lower case.
    pub fn message_and_value(&self, owner: &[u8], rrset: Rrset<'_>) -> (Vec<u8>, &[u8]) {
        let head = [&self.rdata[..SIGNER], self.signer.as_wire()].concat();
        (signed_bytes(&head, owner, rrset), &self.rdata[head.len()..])
    }

    fn field<const LENGTH: usize>(&self, at: usize) -> [u8; LENGTH] {
        std::array::from_fn(|index| self.rdata[at + index])
    }
}

/// The time in which all of several signatures are valid, in seconds since 1970. It includes both ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Period {
    /// The latest inception.
    pub inception_s: i64,
    /// The earliest expiration.
    pub expiration_s: i64,
    /// The zone of the signature with the latest inception.
    pub newest_signer: Name,
}

/// The period of no signatures, which is endless.
impl Default for Period {
    fn default() -> Period {
        Period { inception_s: i64::MIN, expiration_s: i64::MAX, newest_signer: Name::root() }
    }
}

impl Period {
    /// Adds further signatures.
    pub(super) fn narrow(&mut self, other: &Period) {
        if other.inception_s > self.inception_s {
            (self.inception_s, self.newest_signer) = (other.inception_s, other.newest_signer.clone());
        }
        self.expiration_s = self.expiration_s.min(other.expiration_s);
    }

    /// The seconds until its end, which no TTL may exceed (RFC 4035 §5.3.3).
    pub(super) fn remaining_s(&self, now_s: i64) -> u32 {
        self.expiration_s.saturating_sub(now_s).clamp(0, u32::MAX.into()) as u32
    }
}
