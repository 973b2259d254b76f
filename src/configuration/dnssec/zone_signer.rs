//! Generates RRSIG records (RFC 4034 §3), and caches them in a table of fixed size.

use std::hash::Hash;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arc_swap::ArcSwapOption;
use grapevine_dns::zone::{Labels, Name, RecordType, Rrset, RrsetSigner, Signatures, WILDCARD, signed_bytes};
use siphasher::sip128::{Hasher128, SipHasher13};

use super::key::ZoneKey;
use super::period::{Period, part_of};
use super::plan::SigningPlan;

/// The maximum number of cached signatures per zone. Each takes about 200 bytes.
const MAX_REMEMBERED: usize = 1 << 21;
/// The number of slots per bucket. A signature can be in two buckets.
const PLACES: usize = 4;

/// The signatures of an RRset, by a hash of what they cover.
type Remembered = (u128, Signatures);

/// A cache of signatures by what they cover. If all slots for a new one are taken, it evicts another.
pub(crate) struct SignatureTable(Vec<ArcSwapOption<Remembered>>);

impl SignatureTable {
    /// A table for about this many signatures.
    pub(super) fn new(signatures: usize) -> SignatureTable {
        let slots = PLACES * signatures.clamp(1, MAX_REMEMBERED / PLACES).next_power_of_two();
        SignatureTable((0..slots).map(|_| ArcSwapOption::empty()).collect())
    }

    /// Whether this many signatures would hardly evict each other, or the table cannot be larger.
    pub(super) fn suffices_for(&self, signatures: usize) -> bool {
        self.room() >= MAX_REMEMBERED.min(2 * signatures)
    }

    /// A larger table with the same entries.
    pub(super) fn grown(&self, signatures: usize) -> SignatureTable {
        let table = SignatureTable::new(signatures);
        for known in self.0.iter().filter_map(ArcSwapOption::load_full) {
            table.get(known.0, || known.1.clone());
        }
        table
    }

    /// The entry cached under this hash, or else the result of `make`.
    fn get(&self, hash: u128, make: impl FnOnce() -> Signatures) -> Signatures {
        let known = |place: &ArcSwapOption<Remembered>| {
            place.load().as_ref().filter(|known| known.0 == hash).map(|known| known.1.clone())
        };
        // With a choice of two groups, even one that is full pushes out nothing.
        let groups = [hash, hash >> 64].map(|half| self.group(half as usize));
        groups.into_iter().flatten().find_map(known).unwrap_or_else(|| {
            let made = make();
            let free = groups.into_iter().flatten().find(|place| place.load().is_none());
            let other = &groups[0][(hash >> 32) as usize % PLACES];
            free.unwrap_or(other).store(Some(Arc::new((hash, made.clone()))));
            made
        })
    }

    /// The capacity, in signatures.
    pub(super) fn room(&self) -> usize {
        self.0.len()
    }

    fn group(&self, number: usize) -> &[ArcSwapOption<Remembered>] {
        let first = number % (self.0.len() / PLACES) * PLACES;
        &self.0[first..first + PLACES]
    }
}

impl std::fmt::Debug for SignatureTable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SignatureTable({})", self.0.len())
    }
}

/// Signs the RRsets of one zone.
#[derive(Debug)]
pub(crate) struct ZoneSigner {
    /// The signer's name in signatures: the origin without a view.
    origin: Name,
    pub(super) plan: SigningPlan,
    /// The hash of the public keys.
    keys_hash: u64,
    expiration_s: u32,
    pub(super) table: Arc<SignatureTable>,
    /// Whether the signatures are generated ahead of demand.
    pub(super) is_prepared: AtomicBool,
}

impl ZoneSigner {
    pub(super) fn new(plan: SigningPlan, table: Arc<SignatureTable>) -> ZoneSigner {
        let (origin, expiration_s) = (plan.origin.without_view(), plan.expiration_s());
        let mut hasher = SipHasher13::new();
        plan.keys.iter().for_each(|planned| planned.key.dnskey().hash(&mut hasher));
        let (keys_hash, is_prepared) = (hasher.finish128().h1, AtomicBool::new(false));
        ZoneSigner { origin, plan, keys_hash, expiration_s, table, is_prepared }
    }

    /// Whether this is the signer for a plan.
    pub(super) fn is_for(&self, plan: &SigningPlan) -> bool {
        self.is_like(plan) && self.plan.periods == plan.periods
    }

    /// Whether the zone has the same records with this plan, apart from their signatures.
    pub(super) fn is_like(&self, plan: &SigningPlan) -> bool {
        self.plan.keys == plan.keys && self.plan.gone == plan.gone && self.plan.denial == plan.denial
    }

    /// The keys that sign records of this type. KSKs sign only the key records if ZSKs of their algorithm sign the
    /// rest.
    pub(super) fn keys_for(&self, rtype: RecordType) -> impl Iterator<Item = &ZoneKey> {
        let is_about_keys = matches!(rtype, RecordType::DNSKEY | RecordType::CDNSKEY | RecordType::CDS);
        let has_help = |named: &ZoneKey| {
            let mut others = self.plan.keys.iter().map(|planned| &planned.key);
            others.any(|other| !other.is_named() && other.algorithm() == named.algorithm())
        };
        let signs = move |key: &&ZoneKey| !key.is_named() || is_about_keys || !has_help(key);
        self.plan.keys.iter().map(|planned| &planned.key).filter(signs)
    }

    /// The rdata of an RRSIG record.
    fn signature(&self, key: &ZoneKey, owner: &[u8], rrset: Rrset<'_>) -> Vec<u8> {
        let Period { inception, expiration } = self.plan.periods[part_of(owner)];
        // A wildcard does not count (RFC 4034 §3.1.3).
        let labels = Labels::of(owner).count() - usize::from(owner.starts_with(WILDCARD));
        let mut rrsig = rrset.rtype.0.to_be_bytes().to_vec();
        rrsig.extend([key.algorithm().number(), labels as u8]);
        for number in [rrset.ttl, expiration, inception] {
            rrsig.extend(number.to_be_bytes());
        }
        rrsig.extend(key.tag().to_be_bytes());
        rrsig.extend(self.origin.as_wire().to_ascii_lowercase());
        let signature = key.sign(&signed_bytes(&rrsig, owner, rrset));
        rrsig.extend(signature);
        rrsig
    }
}

impl RrsetSigner for ZoneSigner {
    fn sign(&self, owner: &[u8], rrset: Rrset<'_>) -> Signatures {
        let mut hasher = SipHasher13::new();
        (owner, rrset.rtype.0, rrset.ttl, rrset.as_wire()).hash(&mut hasher);
        (self.plan.periods[part_of(owner)], self.keys_hash).hash(&mut hasher);
        let make = || self.keys_for(rrset.rtype).map(|key| self.signature(key, owner, rrset).into()).collect();
        self.table.get(hasher.finish128().as_u128(), make)
    }

    fn mark(&self, owner: &[u8]) -> u64 {
        let mut hasher = SipHasher13::new();
        (self.plan.periods[part_of(owner)], self.keys_hash).hash(&mut hasher);
        hasher.finish128().h1
    }

    fn expiration_s(&self) -> u32 {
        self.expiration_s
    }
}
