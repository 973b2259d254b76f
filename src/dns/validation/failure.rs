//! Why an answer is bogus, as an extended error (RFC 8914) and as text.

use std::fmt;
use std::time::{Duration, UNIX_EPOCH};

use domain::base::iana::ExtendedErrorCode;

use crate::zone::Name;

/// A failed validation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The problem.
    pub problem: Problem,
    /// The zone whose keys, signatures or proofs have the problem.
    pub zone: Name,
}

/// A problem with the data of a zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Problem {
    /// A response has no signature at all.
    Stripped,
    /// An RRset has no signature of its zone.
    SignatureMissing,
    /// No signature fits the data.
    SignatureInvalid,
    /// The signatures expired at this time, in seconds since 1970.
    Expired(i64),
    /// The inception of a signature is in the future.
    NotYetValid,
    /// The signatures are from keys that the zone does not publish.
    UnknownKey,
    /// No key fits a DS record.
    KeyMissing,
    /// No key fits the trust anchor.
    AnchorKeyMissing,
    /// Nothing proves that a name or an RRset does not exist.
    DenialMissing,
    /// The validation exceeds a limit on its work.
    TooMuchWork,
    /// There is no usable response to a query for DS or DNSKEY records.
    Unavailable,
}

impl Problem {
    /// This problem in a zone.
    pub fn of(self, zone: &Name) -> Failure {
        Failure { problem: self, zone: zone.clone() }
    }

    /// Its extended error.
    pub fn code(self) -> ExtendedErrorCode {
        match self {
            Problem::Stripped | Problem::SignatureMissing => ExtendedErrorCode::RRSIGS_MISSING,
            Problem::SignatureInvalid | Problem::TooMuchWork => ExtendedErrorCode::DNSSEC_BOGUS,
            Problem::Expired(_) => ExtendedErrorCode::SIGNATURE_EXPIRED,
            Problem::NotYetValid => ExtendedErrorCode::SIGNATURE_NOT_YET_VALID,
            Problem::UnknownKey | Problem::KeyMissing | Problem::AnchorKeyMissing => ExtendedErrorCode::DNSKEY_MISSING,
            Problem::DenialMissing => ExtendedErrorCode::NSEC_MISSING,
            Problem::Unavailable => ExtendedErrorCode::DNSSEC_INDETERMINATE,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let zone = if self.zone.is_root() { "the root zone".to_owned() } else { self.zone.to_string() };
        match self.problem {
            Problem::Stripped | Problem::SignatureMissing => {
                write!(f, "{zone} is signed, but the answer lacks the signatures; something on the way may remove them")
            }
            Problem::SignatureInvalid => write!(f, "the signatures of {zone} are wrong"),
            Problem::Expired(at_s) => {
                let at = UNIX_EPOCH + Duration::from_secs(at_s.try_into().unwrap_or(0));
                write!(f, "the signatures of {zone} expired at {}", humantime::format_rfc3339_seconds(at))
            }
            Problem::NotYetValid => {
                write!(f, "the signatures of {zone} are not valid yet, or the clock of this machine is wrong")
            }
            Problem::UnknownKey => write!(f, "the signatures of {zone} are from a key that it does not publish"),
            Problem::KeyMissing => write!(f, "{zone} does not have the keys that its parent zone names"),
            Problem::AnchorKeyMissing => write!(
                f,
                "{zone} is not signed with the trusted keys: something on the way changes answers, or the setting \
                 resolver.trust-anchor is wrong"
            ),
            Problem::DenialMissing => write!(f, "the answer from {zone} lacks the NSEC or NSEC3 records that prove it"),
            Problem::TooMuchWork => write!(f, "the validation of {zone} needs too many signatures, hashes or queries"),
            Problem::Unavailable => write!(f, "the query for the DS or DNSKEY records of {zone} failed"),
        }
    }
}
