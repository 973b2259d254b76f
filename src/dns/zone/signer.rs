//! Signatures that are made when they are needed, for zones that this cluster signs.

use std::fmt::Debug;
use std::iter::successors;
use std::sync::Arc;

use smallvec::SmallVec;

use super::{Name, NameEntry, RecordType, Rrset, Zone, wire_parent};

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

    /// Whether a name of this zone is a zone cut.
    pub fn is_cut(&self, entry: NameEntry<'_>) -> bool {
        entry.get(RecordType::NS).is_some() && entry.owner() != self.origin().as_wire()
    }

    /// The nearest name with a DNAME above a name in wire form.
    pub fn dname_above(&self, name: &[u8]) -> Option<NameEntry<'_>> {
        let above = successors(wire_parent(name).filter(|_| self.has_cuts()), |name| wire_parent(name));
        above.filter_map(|it| self.get(it)).find(|it| it.get(RecordType::DNAME).is_some())
    }

    /// Whether a name is at or below a zone cut.
    pub fn is_delegated(&self, name: &Name) -> bool {
        successors(Some(name.as_wire()), |name| wire_parent(name))
            .filter_map(|it| self.get(it))
            .any(|it| self.is_cut(it))
    }
}

fn is_authoritative(zone: &Zone, node: NameEntry<'_>, rtype: RecordType) -> bool {
    let is_own = || rtype == RecordType::DS || !zone.is_cut(node);
    match rtype {
        RecordType::NSEC | RecordType::NSEC3 => true,
        // Every name with authoritative data has an NSEC record, if the zone has any.
        _ if zone.has_nsec() => node.get(RecordType::NSEC).is_some() && is_own(),
        _ => !is_wire_occluded(zone, node.owner()) && is_own(),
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
    entry.get(RecordType::DNAME).is_some() || zone.is_cut(entry)
}
