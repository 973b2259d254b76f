//! The NSEC or NSEC3 chain, for authenticated denial of existence.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use data_encoding::BASE32HEX_NOPAD;
use grapevine_dns::zone::{
    MAX_NAME, Name, Rdata, RecordType, Rrset, RrsetBuf, Zone, nsec3_hash, type_bitmap, wire_name_len,
};

/// The method of authenticated denial of existence.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Denial {
    /// NSEC (RFC 4034 §4), which allows zone enumeration.
    #[default]
    Nsec,
    /// NSEC3 (RFC 5155), without salt or extra iterations (RFC 9276).
    Nsec3,
}

/// The NSEC3 parameters: SHA-1, no flags, no iterations, no salt.
const PARAMETERS: [u8; 5] = [1, 0, 0, 0, 0];
/// The length of a hash.
const HASH: usize = 20;
/// The length of a label with a hash in base32, with its length byte.
const HASH_LABEL: usize = 33;

impl Denial {
    /// Whether the names of its records are short enough below this origin.
    pub fn fits(self, origin: &Name) -> bool {
        self == Denial::Nsec || HASH_LABEL + origin.as_wire().len() <= MAX_NAME
    }

    /// The type of its records.
    pub(super) fn rtype(self) -> RecordType {
        match self {
            Denial::Nsec => RecordType::NSEC,
            Denial::Nsec3 => RecordType::NSEC3,
        }
    }

    /// The NSEC3PARAM record at the apex, if the zone uses NSEC3.
    pub(super) fn parameters(self) -> Option<RrsetBuf> {
        let parameters = || RrsetBuf::new(RecordType::NSEC3PARAM, 0, [&Rdata::new(PARAMETERS)]);
        (self == Denial::Nsec3).then(parameters)
    }

    /// The owner of a name's chain record. The name is in wire form and lower case.
    pub(super) fn place<'n>(self, origin: &Name, name: &'n [u8]) -> Cow<'n, [u8]> {
        match self {
            Denial::Nsec => Cow::Borrowed(name),
            Denial::Nsec3 => Cow::Owned(place_of_hash(origin, &nsec3_hash(name, 0, &[]))),
        }
    }

    /// The record of a name with these types. `next` is the owner of the next record.
    pub(super) fn record(self, zone: &Zone, next: &[u8], types: &[RecordType]) -> RrsetBuf {
        let is_cut = types.contains(&RecordType::NS) && !types.contains(&RecordType::SOA);
        // Only the delegation itself is known here, not the addresses of its name servers.
        let shown = |rtype: &RecordType| !is_cut || matches!(*rtype, RecordType::NS | RecordType::DS);
        let shown = types.iter().copied().filter(shown);
        let rdata = match self {
            Denial::Nsec => [next, &type_bitmap(shown.chain([RecordType::RRSIG, RecordType::NSEC]))].concat(),
            Denial::Nsec3 => {
                let is_signed = !types.is_empty() && (!is_cut || types.contains(&RecordType::DS));
                let bitmap = type_bitmap(shown.chain(is_signed.then_some(RecordType::RRSIG)));
                [&PARAMETERS[..], &[HASH as u8], &hash_at(next), &bitmap].concat()
            }
        };
        RrsetBuf::new(self.rtype(), nsec_ttl(zone), [&Rdata::new(rdata)])
    }

    /// Copies a record with another next owner.
    pub(super) fn pointing_to(self, record: Rrset<'_>, next: &[u8]) -> Option<RrsetBuf> {
        let old = record.rdatas().next()?;
        let rdata = match self {
            Denial::Nsec => [next, &old[wire_name_len(old).ok()?..]].concat(),
            Denial::Nsec3 => {
                let (head, rest) = old.split_at_checked(PARAMETERS.len() + 1)?;
                [head, &hash_at(next), rest.get(HASH..)?].concat()
            }
        };
        Some(RrsetBuf::new(self.rtype(), record.ttl, [&Rdata::new(rdata)]))
    }

    /// The owner of the next record in the chain.
    pub(super) fn next(self, signed_zone: &Zone, place: &[u8]) -> Option<Vec<u8>> {
        let record = signed_zone.get(place)?.get(self.rtype())?.rdatas().next()?;
        Some(match self {
            Denial::Nsec => record[..wire_name_len(record).ok()?].to_vec(),
            Denial::Nsec3 => place_of_hash(signed_zone.origin(), record.get(PARAMETERS.len() + 1..)?.get(..HASH)?),
        })
    }

    /// The record at this owner, or the last one before it.
    pub(super) fn before(self, signed_zone: &Zone, place: &[u8]) -> Option<Name> {
        let found = match self {
            Denial::Nsec => signed_zone.nsec_at_or_before(place),
            Denial::Nsec3 => signed_zone.nsec3_at_or_before(place),
        };
        found.map(|(name, _)| name.clone())
    }
}

fn place_of_hash(origin: &Name, hash: &[u8]) -> Vec<u8> {
    let label = BASE32HEX_NOPAD.encode(hash).to_ascii_lowercase();
    [&[label.len() as u8], label.as_bytes(), origin.as_wire()].concat()
}

/// The hash that the first label of an owner encodes.
fn hash_at(place: &[u8]) -> Vec<u8> {
    let label = place.get(1..1 + usize::from(place[0])).unwrap_or_default().to_ascii_uppercase();
    BASE32HEX_NOPAD.decode(&label).unwrap_or_default()
}

/// The TTL of negative answers (RFC 9077 §3.2).
pub(super) fn nsec_ttl(zone: &Zone) -> u32 {
    zone.soa().minimum.min(zone.soa().ttl)
}

impl fmt::Display for Denial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Denial::Nsec => "nsec",
            Denial::Nsec3 => "nsec3",
        })
    }
}

impl FromStr for Denial {
    type Err = ();

    fn from_str(text: &str) -> Result<Denial, ()> {
        [Denial::Nsec, Denial::Nsec3].into_iter().find(|denial| denial.to_string() == text).ok_or(())
    }
}
