//! ZONEMD records (RFC 8976). A digest fits one version, so each served version gets its own.

use std::collections::BTreeSet;

use sha2::{Digest, Sha384, Sha512};

use super::signed::append_canonical;
use super::{Block, Rdata, RecordType, RrsetBuf, Zone};

/// The most records of a zone whose digest is computed. Each edit reads all of them, and delays other edits meanwhile.
const MAX_RECORDS: usize = 100_000;
/// The scheme SIMPLE with a hash algorithm, as they follow the serial in the rdata (§2.2).
const SIMPLE_SHA384: &[u8] = &[1, 1];
const SIMPLE_SHA512: &[u8] = &[1, 2];

impl Zone {
    /// Whether the apex has a ZONEMD record.
    pub fn has_digest(&self) -> bool {
        self.apex().get(RecordType::ZONEMD).is_some()
    }

    /// Whether the digest in this ZONEMD rdata is computed for each version.
    pub fn can_compute_digest(&self, rdata: &[u8]) -> bool {
        matches!(rdata.get(4..6), Some(SIMPLE_SHA384 | SIMPLE_SHA512))
            && self.record_count() <= MAX_RECORDS
            && !self.has_name_set()
            && !self.is_signed()
    }

    /// Computes the ZONEMD records for the present content. Those that cannot be computed stay only if they have its serial.
    pub(crate) fn update_digests(&mut self) {
        let Some(digests) = self.apex().get(RecordType::ZONEMD) else { return };
        let serial = self.soa().serial.to_be_bytes();
        let current = |rdata: &[u8]| {
            if !self.can_compute_digest(rdata) {
                return rdata.starts_with(&serial).then(|| Rdata::new(rdata));
            }
            let method = &rdata[4..6];
            let digest = if method == SIMPLE_SHA384 { self.digest::<Sha384>() } else { self.digest::<Sha512>() };
            Some(Rdata::new([&serial, method, &digest].concat()))
        };
        let rdatas = BTreeSet::from_iter(digests.rdatas().filter_map(current));
        let others = self.apex().rrsets().filter(|rrset| rrset.rtype != RecordType::ZONEMD).map(RrsetBuf::from);
        let updated = (!rdatas.is_empty()).then(|| RrsetBuf::new(RecordType::ZONEMD, digests.ttl, &rdatas));
        let rrsets = Vec::from_iter(others.chain(updated));
        let marks = self.block(self.origin().as_wire()).map_or(&[][..], Block::extra).to_vec();
        self.set_apex(self.soa().clone(), self.serial(), &rrsets, &marks);
    }

    /// The digest of the records in a transfer, which omits the names below a DNAME (§3.3.1).
    fn digest<D: Digest>(&self) -> Vec<u8> {
        let (mut hasher, mut bytes) = (D::new(), Vec::new());
        for node in self.sorted().into_iter().filter(|node| self.dname_above(node.owner()).is_none()) {
            let is_apex = node.owner() == self.origin().as_wire();
            for rrset in node.rrsets().filter(|rrset| !is_apex || rrset.rtype != RecordType::ZONEMD) {
                append_canonical(&mut bytes, node.owner(), rrset, &rrset.ttl.to_be_bytes());
            }
            hasher.update(&bytes);
            bytes.clear();
        }
        hasher.finalize().to_vec()
    }
}
