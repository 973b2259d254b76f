//! Signatures that are made when they are needed, for zones that this cluster signs.

use std::fmt::Debug;
use std::sync::Arc;

use smallvec::SmallVec;

use super::{NameEntry, RecordType, Rrset, Zone};

/// The data of the RRSIG records that cover an RRset: one for each key that signs.
pub type Signatures = SmallVec<Arc<[u8]>, 2>;

/// Signs RRsets. The same RRset always has the same signatures, on every node.
pub trait RrsetSigner: Debug + Send + Sync {
    /// The signatures of an RRset. `owner` is in wire form.
    fn sign(&self, owner: &[u8], rrset: Rrset<'_>) -> Signatures;
    /// Two signers with the same mark for a name make the same signatures there.
    fn mark(&self, owner: &[u8]) -> u64;
    /// When the first of the signatures expire, in seconds since 1970.
    fn expiration_s(&self) -> u32;
}

impl Zone {
    /// The signatures of an RRset at this name, if the cluster signs the zone. Addresses of delegated name servers and the
    /// delegations themselves have none (RFC 4035 §2.2).
    pub fn made_signatures(&self, node: NameEntry<'_>, rrset: Rrset<'_>) -> Signatures {
        match self.signer() {
            Some(signer) if is_authoritative(self, node, rrset.rtype) => signer.sign(node.owner(), rrset),
            _ => Signatures::new(),
        }
    }
}

fn is_authoritative(zone: &Zone, node: NameEntry<'_>, rtype: RecordType) -> bool {
    let is_cut = || node.get(RecordType::NS).is_some() && node.owner() != zone.origin().as_wire();
    match rtype {
        RecordType::NSEC | RecordType::NSEC3 => true,
        // Every name with authoritative data has an NSEC record, if the zone has any.
        _ if zone.has_nsec() => node.get(RecordType::NSEC).is_some() && (rtype == RecordType::DS || !is_cut()),
        _ => !is_wire_occluded(zone, node.owner()) && (rtype == RecordType::DS || !is_cut()),
    }
}

/// Whether a name is below a delegation or a DNAME, so that the zone does not answer for it. It is in wire form and lower case.
pub fn is_wire_occluded(zone: &Zone, name: &[u8]) -> bool {
    let (origin, mut above) = (zone.origin().as_wire(), name);
    while zone.has_cuts() && above.len() > origin.len() {
        above = &above[1 + usize::from(above[0])..];
        if zone.get(above).is_some_and(|entry| hides_names_below(zone, entry)) {
            return true;
        }
    }
    false
}

/// Whether a name hides what is below it in only one of two versions of a zone.
pub fn moves_cut(old: &Zone, before: Option<NameEntry<'_>>, new: &Zone, after: Option<NameEntry<'_>>) -> bool {
    let hides = |zone: &Zone, entry: Option<NameEntry<'_>>| entry.is_some_and(|entry| hides_names_below(zone, entry));
    hides(old, before) != hides(new, after)
}

/// Whether the data below this name belongs elsewhere: to another zone, or to the target of a DNAME.
pub fn hides_names_below(zone: &Zone, entry: NameEntry<'_>) -> bool {
    let is_apex = entry.owner() == zone.origin().as_wire();
    entry.get(RecordType::DNAME).is_some() || !is_apex && entry.get(RecordType::NS).is_some()
}
