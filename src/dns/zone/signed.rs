//! Zones that were signed elsewhere (RFC 4034, RFC 5155). A signature over the SOA identifies them. It fits exactly one
//! serial and content.

use super::canonical_form::append_canonical;
use super::{Change, RecordType, Rrset, Zone};

/// The position of the signature's inception in an RRSIG's rdata (RFC 4034 §3.1).
const INCEPTION: std::ops::Range<usize> = 12..16;
/// The position of the TTL that the signed RRset had.
const ORIGINAL_TTL: std::ops::Range<usize> = 4..8;
/// The first label of a signaling name for DNSSEC bootstrapping (RFC 9615 §3.2).
const SIGNAL_LABEL: &[u8] = b"\x07_dsboot";

impl RecordType {
    /// Records in which BIND notes how far it has signed a zone (its option `sig-signing-type`). They mean nothing elsewhere.
    pub const SIGNING_STATE: RecordType = RecordType(65534);

    /// Whether records of this type exist only because the zone is signed, or describe the whole signed zone as ZONEMD
    /// does.
    pub fn belongs_to_signing(self) -> bool {
        matches!(
            self,
            RecordType::RRSIG
                | RecordType::NSEC
                | RecordType::NSEC3
                | RecordType::NSEC3PARAM
                | RecordType::DNSKEY
                | RecordType::CDS
                | RecordType::CDNSKEY
                | RecordType::ZONEMD
        )
    }

    /// Whether this type is RRSIG and the rdata a signature over an SOA.
    pub fn signs_soa(self, rdata: &[u8]) -> bool {
        self == RecordType::RRSIG && rdata.starts_with(&RecordType::SOA.0.to_be_bytes())
    }
}

impl Zone {
    /// Whether a signature covers the zone's SOA.
    pub fn is_signed(&self) -> bool {
        self.signed_since().is_some()
    }

    /// Whether the answers from a served zone have signatures: its own, or those that the cluster makes.
    pub fn is_served_signed(&self) -> bool {
        self.is_signed() || self.signer().is_some()
    }

    /// The latest inception of a signature over the SOA, in seconds since 1970; `None` if there is no such signature.
    pub fn signed_since(&self) -> Option<u32> {
        let signatures = self.apex().get(RecordType::RRSIG)?;
        let of_soa = signatures.rdatas().filter(|rdata| RecordType::RRSIG.signs_soa(rdata));
        of_soa.filter_map(|rdata| Some(u32::from_be_bytes(rdata.get(INCEPTION)?.try_into().ok()?))).max()
    }

    /// Whether an RRset exists only because this zone is signed. The CDS and CDNSKEY records at a signaling name are about
    /// another zone.
    pub fn is_from_signing(&self, owner: &[u8], rtype: RecordType) -> bool {
        let is_signaling_name = owner.starts_with(SIGNAL_LABEL) && owner != self.origin().as_wire();
        rtype.belongs_to_signing() && !(is_signaling_name && matches!(rtype, RecordType::CDS | RecordType::CDNSKEY))
    }

    /// The changes that remove everything added by signing.
    pub fn without_signatures(&self) -> Vec<Change> {
        let owners = self.iter().flat_map(|node| node.rrsets().map(move |rrset| (node, rrset.rtype)));
        let of_signing = owners
            .filter(|(node, rtype)| self.is_from_signing(node.owner(), *rtype) || *rtype == RecordType::SIGNING_STATE);
        of_signing.map(|(node, rtype)| Change::RemoveRrset { owner: node.name(), rtype }).collect()
    }
}

/// The bytes that a signature covers: its own data up to the signer's name, and the records in canonical form and order, with the
/// TTL that it states (RFC 4034 §3.1.8.1, §6).
pub fn signed_bytes(rrsig: &[u8], owner: &[u8], rrset: Rrset<'_>) -> Vec<u8> {
    let mut bytes = rrsig.to_vec();
    append_canonical(&mut bytes, owner, rrset, &rrsig[ORIGINAL_TTL]);
    bytes
}

/// The types with signatures at a name, for its NSEC record (RFC 4034 §4.1.2).
pub fn type_bitmap(types: impl IntoIterator<Item = RecordType>) -> Vec<u8> {
    let mut types: Vec<u16> = types.into_iter().map(|rtype| rtype.0).collect();
    types.sort_unstable();
    types.dedup();
    let mut bitmap = Vec::new();
    for window in types.chunk_by(|a, b| a >> 8 == b >> 8) {
        let mut bits = [0_u8; 32];
        window.iter().for_each(|rtype| bits[usize::from(rtype & 0xff) / 8] |= 0x80 >> (rtype % 8));
        let length = 1 + usize::from(window[window.len() - 1] & 0xff) / 8;
        bitmap.extend([(window[0] >> 8) as u8, length as u8]);
        bitmap.extend(&bits[..length]);
    }
    bitmap
}

/// The key tag of DNSKEY rdata.
pub fn key_tag(dnskey: &[u8]) -> u16 {
    let sum: u32 =
        dnskey.chunks(2).map(|pair| u32::from(pair[0]) << 8 | pair.get(1).map_or(0, |low| u32::from(*low))).sum();
    (sum + (sum >> 16)) as u16
}

#[cfg(test)]
mod tests {
    use super::super::{Name, Rdata, Record, Soa, ZoneContent};
    use super::*;

    fn signature(covered: RecordType, inception: u32) -> Rdata {
        let mut rdata = covered.0.to_be_bytes().to_vec();
        rdata.extend([13, 1, 0, 0, 0, 60, 0xff, 0xff, 0xff, 0xff]);
        rdata.extend(inception.to_be_bytes());
        rdata.extend([0, 1, 0, 9]);
        Rdata::new(rdata)
    }

    #[test]
    fn a_zone_is_signed_if_a_signature_covers_its_soa() {
        let origin: Name = "example.".parse().expect("a name");
        let root = Rdata::new([0u8].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial: 7, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut content = ZoneContent::new(origin.clone(), soa);
        let mut add = |rdata| {
            content.add(Record { owner: origin.clone(), rtype: RecordType::RRSIG, ttl: 60, rdata });
            Zone::from_content(&content)
        };
        assert!(!add(signature(RecordType::NS, 5)).is_signed());
        assert_eq!(add(signature(RecordType::SOA, 6)).signed_since(), Some(6));
        let twice = add(signature(RecordType::SOA, 9));
        assert_eq!(twice.signed_since(), Some(9), "while keys roll there are two signatures");
        assert_eq!(
            twice.without_signatures(),
            [Change::RemoveRrset { owner: origin.clone(), rtype: RecordType::RRSIG }]
        );
    }
}
