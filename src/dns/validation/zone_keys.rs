//! Verifies RRsets with the keys of a zone (RFC 4035 §5.3), within a budget.

use super::failure::{Failure, Problem};
use super::public_key::PublicKey;
use super::response::SignedRrset;
use super::signature::{Period, Signature};
use crate::zone::Name;

/// The most signatures in a response that may fail. Colliding key tags cause a few; KeyTrap (CVE-2023-50387) needs thousands.
const MAX_FAILURES: u32 = 8;

/// The trusted keys of a zone.
#[derive(Debug)]
pub(super) struct ZoneKeys {
    pub(super) zone: Name,
    pub(super) keys: Vec<PublicKey>,
}

/// The signature verifications that a response may still cause.
#[derive(Debug)]
pub(super) struct Budget {
    verifications: u32,
    failures: u32,
}

impl Budget {
    pub(super) fn new(verifications: u32) -> Budget {
        Budget { verifications, failures: MAX_FAILURES }
    }
}

/// The facts that a good signature proves about its RRset.
#[derive(Debug)]
pub(super) struct Verified {
    pub(super) period: Period,
    /// The TTL that the signature permits (RFC 4035 §5.3.3).
    pub(super) ttl: u32,
    /// The wildcard that the RRset was expanded from.
    pub(super) wildcard: Option<Name>,
}

impl ZoneKeys {
    /// Looks for one good signature (RFC 6840 §5.11). One that is not yet valid is the last choice.
    pub(super) fn verify(&self, rrset: &SignedRrset, now_s: i64, budget: &mut Budget) -> Result<Verified, Failure> {
        let own = rrset.signatures.iter().filter(|signature| signature.signer == self.zone);
        let mut signatures = Vec::from_iter(own.map(|signature| (signature, signature.period(now_s))));
        signatures.sort_by_key(|(_, period)| (period.inception_s > now_s, -period.expiration_s));
        let mut problem = if signatures.is_empty() { Problem::SignatureMissing } else { Problem::UnknownKey };
        for (signature, period) in signatures {
            if !self.keys.iter().any(|key| key.id() == signature.key_id()) {
                continue;
            }
            if period.expiration_s < now_s {
                problem = if problem == Problem::UnknownKey { Problem::Expired(period.expiration_s) } else { problem };
                continue;
            }
            let owner = signature.signed_owner(&rrset.owner).filter(|_| period.inception_s <= period.expiration_s);
            if let Some(owner) = owner
                && self.have_made(signature, &owner, rrset, budget)?
            {
                let ttl = rrset.ttl.min(signature.original_ttl()).min(period.remaining_s(now_s));
                return Ok(Verified { period, ttl, wildcard: (owner != rrset.owner).then_some(owner) });
            }
            problem = Problem::SignatureInvalid;
        }
        Err(problem.of(&self.zone))
    }

    /// The same for an RRset that no wildcard can stand for. An expanded NSEC record would deny names that exist.
    pub(super) fn verify_exact(
        &self,
        rrset: &SignedRrset,
        now_s: i64,
        budget: &mut Budget,
    ) -> Result<Verified, Failure> {
        let verified = self.verify(rrset, now_s, budget)?;
        if verified.wildcard.is_some() { Err(Problem::SignatureInvalid.of(&self.zone)) } else { Ok(verified) }
    }

    /// Whether one of the keys has made a signature.
    fn have_made(
        &self,
        signature: &Signature,
        owner: &Name,
        rrset: &SignedRrset,
        budget: &mut Budget,
    ) -> Result<bool, Failure> {
        let spend = |count: u32| count.checked_sub(1).ok_or_else(|| Problem::TooMuchWork.of(&self.zone));
        let (message, value) = signature.message_and_value(owner.as_wire(), rrset.records.as_rrset());
        for key in self.keys.iter().filter(|key| key.id() == signature.key_id()) {
            budget.verifications = spend(budget.verifications)?;
            if key.verifies(&message, value) {
                return Ok(true);
            }
            budget.failures = spend(budget.failures)?;
        }
        Ok(false)
    }
}
