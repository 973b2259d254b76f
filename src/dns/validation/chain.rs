//! The chain of trust from an anchor down to a name (RFC 4035 §5.2). Each label is one link, which a query for DS decides.

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::base::iana::Rcode;

use super::denial::{Denials, Proof};
use super::failure::{Failure, Problem};
use super::public_key::{PublicKey, SHA1, supported_digest_type};
use super::response::Response;
use super::signature::Period;
use super::trust_anchors::TrustAnchors;
use super::zone_keys::{Budget, ZoneKeys};
use crate::zone::{Name, RecordType};

/// The most signature verifications for a DS or DNSKEY response. A denial needs three.
const MAX_VERIFICATIONS: u32 = 12;

/// The links from a trust anchor down to a name. Without any, the name is insecure.
#[derive(Clone, Debug, Default)]
pub struct Chain {
    pub(super) end: ZoneTrust,
    pub(super) period: Period,
}

/// The state of trust in a zone.
#[derive(Clone, Debug, Default)]
pub(super) enum ZoneTrust {
    Signed(Arc<ZoneKeys>),
    #[default]
    Unsigned,
    /// Its algorithms, digests or key sizes cannot be verified, so it counts as unsigned.
    Unsupported,
}

/// The proven facts about one name in a chain.
#[derive(Clone, Debug)]
pub struct Link {
    /// The zone that begins at the name, if one does.
    zone: Option<ZoneTrust>,
    /// The period of the signatures that prove it.
    pub period: Period,
    /// How long it may be cached, in seconds.
    pub ttl: u32,
}

/// The statement of a parent zone or a trust anchor about a name.
#[derive(Debug)]
pub enum Delegation {
    /// A signed zone begins there. The link needs its DNSKEY records.
    Signed(DsSet),
    /// No keys are needed.
    Complete(Link),
}

/// The trusted DS records of a zone that can be used.
#[derive(Debug)]
pub struct DsSet {
    zone: Name,
    records: BTreeSet<Vec<u8>>,
    is_anchor: bool,
    period: Period,
    ttl: u32,
}

impl Chain {
    /// Adds the link of the anchor, or that of the next label.
    pub fn extend(&mut self, link: &Link) {
        self.period.narrow(&link.period);
        if let Some(zone) = &link.zone {
            self.end = zone.clone();
        }
    }

    /// Whether the chain ends in a signed zone. Otherwise all names below are insecure, and need no links.
    pub fn is_secure(&self) -> bool {
        matches!(self.end, ZoneTrust::Signed(_))
    }

    /// Reads the response to a query for DS at the next label.
    pub fn delegation(&self, name: &Name, response: &Response, now_s: i64) -> Result<Delegation, Failure> {
        let complete = |zone, period, ttl| Ok(Delegation::Complete(Link { zone, period, ttl }));
        let ZoneTrust::Signed(keys) = &self.end else { return complete(None, Period::default(), 0) };
        if !is_answer(response) {
            return Err(Problem::Unavailable.of(name));
        }
        if !response.has_signatures() {
            return Err(Problem::Stripped.of(&keys.zone));
        }
        let budget = &mut Budget::new(MAX_VERIFICATIONS);
        if let Some(ds) = response.answer(name, RecordType::DS) {
            let verified = keys.verify_exact(ds, now_s, budget)?;
            return Ok(Delegation::new(name, ds.records.as_rrset().rdatas(), false, verified.period, verified.ttl));
        }
        // No zone begins at an alias. That needs no further proof, because the names below then need the same keys.
        let dname = response.dnames_above(name).find(|dname| dname.owner.is_at_or_below(&keys.zone));
        if let Some(alias) = dname.or_else(|| response.answer(name, RecordType::CNAME)) {
            let verified = keys.verify(alias, now_s, budget)?;
            return complete(None, verified.period, verified.ttl);
        }
        let mut denials = Denials::verify(response, keys, now_s, budget)?;
        let proof = denials.no_ds(name).ok_or_else(|| denials.failure())?;
        let ttl = denials.rrsets.iter().map(|rrset| rrset.ttl).min().unwrap_or(0);
        complete((proof == Proof::Insecure).then_some(ZoneTrust::Unsigned), denials.period, ttl)
    }
}

impl Link {
    /// Its approximate size in memory.
    pub fn size(&self) -> usize {
        let keys = if let Some(ZoneTrust::Signed(zone)) = &self.zone { &zone.keys[..] } else { &[] };
        size_of::<Link>() + keys.iter().map(PublicKey::size).sum::<usize>()
    }
}

impl Delegation {
    /// The start of a chain, at a zone with anchors.
    pub fn of_anchor(anchors: &TrustAnchors, zone: &Name) -> Delegation {
        Delegation::new(zone, anchors.of(zone), true, Period::default(), u32::MAX)
    }

    fn new<'a>(
        zone: &Name,
        all: impl Iterator<Item = &'a [u8]>,
        is_anchor: bool,
        period: Period,
        ttl: u32,
    ) -> Delegation {
        let usable = Vec::from_iter(all.filter_map(|ds| Some((supported_digest_type(ds)?, ds))));
        // SHA-1 must not weaken a better digest (RFC 4509 §3). Each anchor is trusted by itself.
        let accepts_sha1 = is_anchor || usable.iter().all(|(digest_type, _)| *digest_type == SHA1);
        let usable = usable.into_iter().filter(|(digest_type, _)| accepts_sha1 || *digest_type != SHA1);
        let records = BTreeSet::from_iter(usable.map(|(_, ds)| ds.to_vec()));
        if records.is_empty() {
            return Delegation::Complete(Link { zone: Some(ZoneTrust::Unsupported), period, ttl });
        }
        Delegation::Signed(DsSet { zone: zone.clone(), records, is_anchor, period, ttl })
    }
}

impl DsSet {
    /// Reads the response to a query for the zone's DNSKEY records. One of those that the DS records name must sign all.
    pub fn link(self, response: &Response, now_s: i64) -> Result<Link, Failure> {
        let zone = &self.zone;
        // Below the anchor, the DS records have just shown that signatures arrive.
        if self.is_anchor && !response.has_signatures() {
            return Err(Problem::Stripped.of(zone));
        }
        if !is_answer(response) {
            return Err(Problem::Unavailable.of(zone));
        }
        let missing = if self.is_anchor { Problem::AnchorKeyMissing } else { Problem::KeyMissing }.of(zone);
        let Some(rrset) = response.answer(zone, RecordType::DNSKEY) else { return Err(missing) };
        let mut keys = Vec::from_iter(rrset.records.as_rrset().rdatas().filter_map(PublicKey::read));
        keys.retain(PublicKey::is_zone_key);
        let digest_types = BTreeSet::from_iter(self.records.iter().filter_map(|ds| supported_digest_type(ds)));
        let is_named = |key: &&PublicKey| {
            digest_types
                .iter()
                .filter_map(|digest_type| key.ds(zone, *digest_type))
                .any(|ds| self.records.contains(&ds))
        };
        let named = ZoneKeys { zone: zone.clone(), keys: keys.iter().filter(is_named).cloned().collect() };
        if named.keys.is_empty() {
            return Err(missing);
        }
        if named.keys.iter().all(PublicKey::is_too_short) {
            return Ok(Link { zone: Some(ZoneTrust::Unsupported), period: self.period, ttl: self.ttl });
        }
        let verified = named.verify_exact(rrset, now_s, &mut Budget::new(MAX_VERIFICATIONS));
        let mut verified = verified.map_err(|it| if it.problem == Problem::UnknownKey { missing } else { it })?;
        verified.period.narrow(&self.period);
        // A short key of another algorithm cannot be the only one that signs the zone (RFC 4035 §2.2).
        let is_needed = |key: &PublicKey| named.keys.iter().all(|it| it.id().0 == key.id().0);
        let trust = if keys.iter().any(|key| key.is_too_short() && is_needed(key)) {
            ZoneTrust::Unsupported
        } else {
            keys.retain(PublicKey::is_supported);
            ZoneTrust::Signed(Arc::new(ZoneKeys { zone: self.zone, keys }))
        };
        Ok(Link { zone: Some(trust), period: verified.period, ttl: verified.ttl.min(self.ttl) })
    }
}

fn is_answer(response: &Response) -> bool {
    matches!(response.rcode(), Rcode::NOERROR | Rcode::NXDOMAIN)
}
