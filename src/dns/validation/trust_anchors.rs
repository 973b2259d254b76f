//! The keys that chains of trust begin with.

use super::public_key::{PublicKey, SHA256};
use crate::zone::{Name, RecordType};

/// Trusted keys, each as the rdata of a DS record with its zone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TrustAnchors(Vec<(Name, Vec<u8>)>);

impl TrustAnchors {
    /// Adds a DS or DNSKEY record.
    pub fn add(&mut self, zone: &Name, rtype: RecordType, rdata: &[u8]) {
        let ds = match rtype {
            RecordType::DS => Some(rdata.to_vec()),
            _ => PublicKey::read(rdata).and_then(|key| key.ds(zone, SHA256)),
        };
        self.0.extend(ds.map(|ds| (zone.clone(), ds)));
    }

    /// The closest zone at or above a name that has an anchor. Zones further up have no say about the name.
    pub fn closest(&self, name: &Name) -> Option<&Name> {
        self.0
            .iter()
            .map(|(zone, _)| zone)
            .filter(|zone| name.is_at_or_below(zone))
            .max_by_key(|zone| zone.label_count())
    }

    /// The DS records of a zone.
    pub(super) fn of<'a>(&'a self, zone: &Name) -> impl Iterator<Item = &'a [u8]> {
        self.0.iter().filter(move |(owner, _)| owner == zone).map(|(_, ds)| &ds[..])
    }
}
