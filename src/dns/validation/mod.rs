//! DNSSEC validation (RFC 4035 §5, RFC 5155 §8, RFC 6840). The caller sends the queries, caches the results and reads the clock.
//!
//! ```text
//! answer      the parts of a response that need a proof, and the verdict
//!  ├─ chain       the chain of trust: one link for each label from one of the `trust_anchors` down to a name
//!  ├─ denial      what the records of `nsec` and `nsec3` prove
//!  ├─ zone_keys   verifies an RRset: its `signature`, with a `public_key`
//!  ├─ response    the RRsets of a message
//!  └─ failure     why an answer is bogus
//! ```
//!
//! An expired signature is invalid. One that is not yet valid is only reported, in a [`Period`]: the caller decides whether
//! it trusts its clock.
//!
//! No library does this job. The validator of `domain` 0.13 treats P-384 and Ed25519 as unsigned, and caches signatures beyond their
//! expiry. That of hickory 0.26 has no rule for the unsigned CNAME of a DNAME, and does not know types such as AFSDB and KX, whose
//! canonical form it needs. It has no negative trust anchors, and compares inception and expiration with the clock in one step.

mod answer;
mod chain;
mod denial;
mod failure;
mod nsec;
mod nsec3;
mod public_key;
mod response;
mod signature;
#[cfg(test)]
mod tests;
mod trust_anchors;
mod zone_keys;

pub use answer::{Claims, Security, Verdict};
pub use chain::{Chain, Delegation, DsSet, Link};
pub use failure::{Failure, Problem};
pub use nsec3::MAX_ITERATIONS;
pub use public_key::PublicKey;
pub use response::Response;
pub use signature::{Period, Signature};
pub use trust_anchors::TrustAnchors;
