//! Authenticated denial of existence (RFC 4035 §5.4, RFC 5155 §8). The rules are the same for NSEC and NSEC3.

use super::failure::{Failure, Problem};
use super::nsec::{NsecRecords, Types};
use super::nsec3::Nsec3Records;
use super::response::{Response, SignedRrset};
use super::signature::Period;
use super::zone_keys::{Budget, ZoneKeys};
use crate::zone::{Name, RecordType};

/// The verified NSEC and NSEC3 records of one zone in a response. All names that they are asked about are in that zone.
#[derive(Debug)]
pub(super) struct Denials {
    pub(super) zone: Name,
    nsec: NsecRecords,
    nsec3: Nsec3Records,
    /// With the TTLs that their signatures permit.
    pub(super) rrsets: Vec<SignedRrset>,
    pub(super) period: Period,
}

/// A successful proof.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Proof {
    Secure,
    /// The name can be in an unsigned zone, or the zone has too many iterations.
    Insecure,
}

/// A zone's statement about a name without records.
enum Absence {
    /// It does not exist. The wildcard is that of its closest encloser.
    Covered { wildcard: Name, proof: Proof },
    /// It is below an unsigned delegation.
    Delegated,
}

impl Denials {
    /// Verifies the records in the authority section, except those that other zones have signed.
    pub(super) fn verify(
        response: &Response,
        keys: &ZoneKeys,
        now_s: i64,
        budget: &mut Budget,
    ) -> Result<Denials, Failure> {
        let (zone, (nsec, nsec3, rrsets, period)) = (&keys.zone, Default::default());
        let mut denials = Denials { zone: zone.clone(), nsec, nsec3, rrsets, period };
        for rrset in response.authority.iter().filter(|rrset| rrset.is_denial()) {
            let is_own = rrset.signatures.is_empty() || rrset.signatures.iter().any(|it| it.signer == *zone);
            let Some(rdata) = rrset.first().filter(|_| is_own && rrset.owner.is_at_or_below(zone)) else { continue };
            let verified = keys.verify_exact(rrset, now_s, budget)?;
            match rrset.rtype {
                RecordType::NSEC => denials.nsec.add(zone, &rrset.owner, rdata),
                _ => denials.nsec3.add(zone, &rrset.owner, rdata),
            }
            denials.period.narrow(&verified.period);
            denials.rrsets.push(SignedRrset { ttl: verified.ttl, ..rrset.clone() });
        }
        Ok(denials)
    }

    /// Why there is no proof.
    pub(super) fn failure(&self) -> Failure {
        if self.nsec3.are_exhausted() { Problem::TooMuchWork } else { Problem::DenialMissing }.of(&self.zone)
    }

    /// Whether the records are of type NSEC. They show an empty non-terminal only by a gap, which some servers take for NXDOMAIN.
    pub(super) fn are_nsec(&self) -> bool {
        self.nsec3.is_empty()
    }

    /// Proves NXDOMAIN: neither the name nor a wildcard for it exists.
    pub(super) fn no_name(&mut self, name: &Name) -> Option<Proof> {
        if self.nsec3.have_too_many_iterations() {
            return Some(Proof::Insecure);
        }
        match self.absence(name)? {
            Absence::Covered { wildcard, proof } => self.cover(&wildcard).map(|_| proof),
            Absence::Delegated => Some(Proof::Insecure),
        }
    }

    /// Proves NODATA: the name, or the wildcard for it, has no RRset of this type.
    pub(super) fn no_data(&mut self, name: &Name, rtype: RecordType) -> Option<Proof> {
        if self.nsec3.have_too_many_iterations() {
            return Some(Proof::Insecure);
        }
        if let Some(types) = self.types_at(name) {
            return lacks(&types, name, rtype);
        }
        let Absence::Covered { wildcard, proof } = self.absence(name)? else { return Some(Proof::Insecure) };
        match self.types_at(&wildcard) {
            Some(types) => (lacks(&types, &wildcard, rtype)? == Proof::Secure).then_some(proof),
            // With opt-out, an unsigned delegation and the empty non-terminals above it have no records (RFC 5155 §8.6).
            None => (proof == Proof::Insecure).then_some(proof),
        }
    }

    /// Proves that a wildcard applies to a name, because no closer name exists (RFC 4035 §5.3.4, RFC 5155 §8.8).
    pub(super) fn expansion(&mut self, name: &Name, wildcard: &Name) -> Option<Proof> {
        if self.nsec3.have_too_many_iterations() {
            return Some(Proof::Insecure);
        }
        self.cover(&name.ancestors().nth(name.label_count() - wildcard.label_count())?)
    }

    /// Proves that a name has no DS record. The proof is insecure if an unsigned zone can begin there (RFC 6840 §4.4).
    pub(super) fn no_ds(&mut self, name: &Name) -> Option<Proof> {
        let proof = self.no_data(name, RecordType::DS).or_else(|| self.no_name(name))?;
        let is_cut = proof == Proof::Secure && self.types_at(name).is_some_and(|types| types.is_delegation());
        Some(if is_cut { Proof::Insecure } else { proof })
    }

    /// The closest encloser proof (RFC 5155 §8.3).
    fn absence(&mut self, name: &Name) -> Option<Absence> {
        let depth = name.label_count().checked_sub(self.zone.label_count())?;
        let names = Vec::from_iter(name.ancestors().take(depth + 1));
        let closest = names.iter().position(|name| self.exists(name))?;
        let (encloser, next_closer) = (&names[closest], &names[closest.checked_sub(1)?]);
        if let Some(types) = self.types_at(encloser).filter(Types::hides_names_below) {
            return types.is_unsigned_delegation().then_some(Absence::Delegated);
        }
        Some(Absence::Covered { wildcard: encloser.child(b"*").ok()?, proof: self.cover(next_closer)? })
    }

    fn exists(&mut self, name: &Name) -> bool {
        if self.are_nsec() { self.nsec.show(name) } else { self.nsec3.types_at(name).is_some() }
    }

    fn types_at(&mut self, name: &Name) -> Option<Types> {
        if self.are_nsec() { self.nsec.types_at(name) } else { self.nsec3.types_at(name) }
    }

    /// Proves that a name does not exist, whatever wildcards there are.
    fn cover(&mut self, name: &Name) -> Option<Proof> {
        if self.are_nsec() {
            return self.nsec.cover(name).then_some(Proof::Secure);
        }
        self.nsec3.cover(name).map(|is_opt_out| if is_opt_out { Proof::Insecure } else { Proof::Secure })
    }
}

/// Whether the types at a name prove NODATA. At a zone cut, only the parent knows about DS, and only the child about the
/// other types (RFC 6840 §4.1, §4.3).
fn lacks(types: &Types, name: &Name, rtype: RecordType) -> Option<Proof> {
    if types.has(rtype) || types.has(RecordType::CNAME) {
        None
    } else if rtype == RecordType::DS {
        (!types.has(RecordType::SOA) || name.is_root()).then_some(Proof::Secure)
    } else if types.is_delegation() {
        types.is_unsigned_delegation().then_some(Proof::Insecure)
    } else {
        Some(Proof::Secure)
    }
}
