//! ZONEMD records (RFC 8976). A digest fits one version, so each served version gets its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use ring::digest::{Context, SHA384, SHA512};

use super::canonical_form::CanonicalForm;
use super::{Block, NameEntry, Rdata, RecordType, RrsetBuf, Zone};

/// The most records of a zone whose digest is computed. Each edit hashes all of them, and delays other edits meanwhile.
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
    pub fn update_digests(&mut self) {
        let (other, mut form) = (self.last_digest.take(), None);
        let Some(digests) = self.apex().get(RecordType::ZONEMD) else { return };
        let serial = self.soa().serial.to_be_bytes();
        let current = |rdata: &[u8]| {
            if !self.can_compute_digest(rdata) {
                return rdata.starts_with(&serial).then(|| Rdata::new(rdata));
            }
            let method = &rdata[4..6];
            let mut hash = Context::new(if method == SIMPLE_SHA384 { &SHA384 } else { &SHA512 });
            let form = form.get_or_insert_with(|| self.canonical_form(other.as_deref()));
            form.pieces().for_each(|piece| hash.update(piece));
            Some(Rdata::new([&serial, method, hash.finish().as_ref()].concat()))
        };
        let rdatas = BTreeSet::from_iter(digests.rdatas().filter_map(current));
        let others = self.apex().rrsets().filter(|rrset| rrset.rtype != RecordType::ZONEMD).map(RrsetBuf::from);
        let updated = (!rdatas.is_empty()).then(|| RrsetBuf::new(RecordType::ZONEMD, digests.ttl, &rdatas));
        let rrsets = Vec::from_iter(others.chain(updated));
        let marks = self.block(self.origin().as_wire()).map_or(&[][..], Block::extra).to_vec();
        self.set_apex(self.soa().clone(), self.serial(), &rrsets, &marks);
        self.last_digest = form.map(|form| Arc::new((self.fork(), form)));
    }

    /// `other` is any version of the same zone with its form. It saves work, and does not affect the result.
    fn canonical_form(&self, other: Option<&(Zone, CanonicalForm)>) -> CanonicalForm {
        other.and_then(|(zone, form)| self.updated_form(zone, form.clone())).unwrap_or_else(|| {
            let names = self.sorted().into_iter().filter_map(|entry| self.digested(entry));
            CanonicalForm::new(self.origin(), &Vec::from_iter(names.cloned()))
        })
    }

    /// `None` if encoding all names is cheaper, or if a DNAME changes which of them count.
    fn updated_form(&self, other: &Zone, mut form: CanonicalForm) -> Option<CanonicalForm> {
        let has_dname = |entry: Option<NameEntry<'_>>| entry.is_some_and(|it| it.get(RecordType::DNAME).is_some());
        let most = form.pieces().len();
        for (count, (old, new)) in other.differing(self).enumerate() {
            if count > most || has_dname(old) != has_dname(new) {
                return None;
            }
            form.set(old.or(new)?.owner(), new.and_then(|entry| self.digested(entry)));
        }
        Some(form)
    }

    /// The digest covers the records of a transfer, which omits the names below a DNAME (§3.3.1).
    fn digested<'z>(&self, entry: NameEntry<'z>) -> Option<&'z Block> {
        self.dname_above(entry.owner()).is_none().then(|| entry.block())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::zone::{Name, Soa};

    fn set(zone: &mut Zone, label: &str, rtype: Option<RecordType>, ttl: u32) {
        let owner: Name = format!("{label}.example.").parse().expect("a name");
        zone.set(
            &owner,
            Vec::from_iter(rtype.map(|rtype| RrsetBuf::new(rtype, ttl, [&Rdata::new([1, b'X', 0].as_slice())]))),
        );
    }

    fn hosts(count: u32) -> Zone {
        let (mname, rname) = (Rdata::new([0].as_slice()), Rdata::new([0].as_slice()));
        let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut zone = Zone::new("example.".parse().expect("a name"), soa, 1);
        (0..count).for_each(|host| set(&mut zone, &format!("{host}.{}", host % 3), Some(RecordType::PTR), 60));
        zone
    }

    #[test]
    fn an_edit_encodes_only_the_chunk_of_its_name() {
        let mut zone = hosts(1000);
        let before = (zone.clone(), zone.canonical_form(None));
        set(&mut zone, "500.2", Some(RecordType::PTR), 30);
        let after = zone.canonical_form(Some(&before));
        assert_eq!(before.1.pieces().zip(after.pieces()).filter(|(old, new)| !std::ptr::eq(*old, *new)).count(), 1);
    }

    proptest! {
        #[test]
        fn any_other_version_leads_to_the_same_bytes(
            count in 0..300u32,
            steps in prop::collection::vec((0..400u32, 0..12u8), 1..60),
        ) {
            let (mut zone, mut form) = (hosts(count), None);
            for (host, kind) in steps {
                let (parent, label) = ((host % 3).to_string(), format!("{host}.{}", host % 3));
                match kind {
                    0 => set(&mut zone, &parent, Some(RecordType::DNAME), 60),
                    1 | 2 => set(&mut zone, &parent, None, 60),
                    3..=6 => set(&mut zone, &label, None, 60),
                    _ => set(&mut zone, &label, Some(RecordType::PTR), kind.into()),
                }
                zone.set_soa(zone.soa().clone(), zone.serial() + 1);
                let bytes = |form: &CanonicalForm| Vec::from_iter(form.pieces()).concat();
                let next = zone.canonical_form(form.as_ref());
                prop_assert_eq!(bytes(&next), bytes(&zone.canonical_form(None)));
                form = Some((zone.clone(), next));
            }
        }
    }
}
