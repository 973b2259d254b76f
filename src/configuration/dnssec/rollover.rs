//! Key rollover, during which every answer stays valid. Caches hold old and new answers, keys and DS records in any
//! combination, so both keys sign until no cache needs the old one.
//!
//! ```text
//! first ───▶ next ──no cache or secondary has unsigned answers──▶ current
//! begin ───▶ next + current ──2 hours──▶ current + past ──the parent and caches have only the new DS record──▶ current
//! end ─────▶ past ──no cache has a DS record──▶ unsigned
//! ```
//!
//! If the parent zone has no DS record for the key, its step is skipped. In an algorithm rollover the two hours are two
//! days, because some validators require signatures for every algorithm in the DS RRset.

use super::key::{Algorithm, ZoneKey};
use super::parent::{ParentRecords, UNKNOWN_TTL_S};
use super::plan::{KeyUse, PlannedKey, SigningPlan};

/// The DNSKEY TTL.
pub(super) const KEY_TTL: u32 = 3600;
/// After this time, caches and secondaries have a new key.
const KNOWN_AFTER_S: u32 = 2 * KEY_TTL;

/// How long other servers can hold earlier answers of a zone, in seconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Memory {
    /// Caches, because of the longest TTL in the zone.
    pub caches_s: u32,
    /// Secondaries that missed a NOTIFY.
    pub secondaries_s: u32,
}

/// The next step of a key rollover.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RolloverStep {
    /// The seconds until it is due.
    pub in_s: u32,
    /// The keys after it. `None` if the zone gets a new one.
    pub keys: Option<Vec<PlannedKey>>,
}

/// The new keys that a rollover needs, each with its algorithm and whether it is a KSK. A zone with a separate KSK and
/// ZSK gets one new key, or two in an algorithm rollover.
pub fn wanted_keys(plan: &SigningPlan, algorithm: Option<Algorithm>, is_named: bool) -> Vec<(Algorithm, bool)> {
    let present = plan.present_keys().map(ZoneKey::algorithm).next().unwrap_or_default();
    // New keys are not made for the algorithms that only others sign with.
    let present_or_usual =
        if matches!(present, Algorithm::Ecdsa | Algorithm::Ed25519) { present } else { Algorithm::Ecdsa };
    let algorithm = algorithm.unwrap_or(present_or_usual);
    let is_shared = plan.present_keys().any(|key| !key.is_named());
    if algorithm != present && is_shared {
        vec![(algorithm, true), (algorithm, false)]
    } else {
        vec![(algorithm, is_named)]
    }
}

/// The keys at the start of a rollover. If the current keys were never offered to the parent, the new ones replace
/// them.
pub fn begin(plan: &SigningPlan, new: Vec<ZoneKey>) -> Vec<PlannedKey> {
    let is_replaced = |old: &ZoneKey| plan.is_first() && new.iter().any(|new| new.is_named() == old.is_named());
    let old = plan.keys.iter().map(|old| match is_replaced(&old.key) {
        true => PlannedKey { is_for: KeyUse::Past, ..old.clone() },
        false => old.clone(),
    });
    let old: Vec<PlannedKey> = old.collect();
    old.into_iter().chain(new.into_iter().map(|key| PlannedKey { is_for: KeyUse::Next, key })).collect()
}

/// The keys of a zone that becomes unsigned once the parent's DS records are gone.
pub fn end(plan: &SigningPlan) -> Vec<PlannedKey> {
    plan.keys.iter().map(|planned| PlannedKey { is_for: KeyUse::Past, ..planned.clone() }).collect()
}

/// The next automatic step, if any. The current keys are `age_s` old. `parent` has the parent's DS records, if known.
pub(super) fn next_step(
    plan: &SigningPlan,
    age_s: u32,
    parent: Option<&ParentRecords>,
    memory: Memory,
) -> Option<RolloverStep> {
    let left_s = |wait_s: u32| wait_s.saturating_sub(age_s);
    let forgotten_in_s = left_s(UNKNOWN_TTL_S.max(memory.caches_s));
    let step = |in_s, keys| Some(RolloverStep { in_s, keys: Some(keys) });
    if plan.has(KeyUse::Next) {
        let known = |key: &ZoneKey| plan.keys_for(KeyUse::Current).any(|old| old.algorithm() == key.algorithm());
        let in_s = if plan.is_first() {
            left_s(memory.caches_s.saturating_add(memory.secondaries_s))
        } else if plan.keys_for(KeyUse::Next).all(known) {
            left_s(KNOWN_AFTER_S)
        } else {
            forgotten_in_s
        };
        return step(in_s, with_next(plan));
    }
    if plan.is_ending() {
        let parent = parent.filter(|parent| parent.ds.is_empty())?;
        // A cache can say for a while that there is no DS record, although there is one.
        let known_in_s = if parent.is_direct { 0 } else { left_s(UNKNOWN_TTL_S) };
        return step(parent.settled_in_s.max(known_in_s), Vec::new());
    }
    if plan.has(KeyUse::Past) {
        if plan.keys_for(KeyUse::Past).all(|key| !key.is_named()) {
            return step(forgotten_in_s, finish(plan));
        }
        let is_replaced = |parent: &&ParentRecords| {
            !parent.names_one(plan, KeyUse::Past) && (parent.ds.is_empty() || parent.names_one(plan, KeyUse::Current))
        };
        return step(parent.filter(is_replaced)?.settled_in_s.max(forgotten_in_s), finish(plan));
    }
    // Two members without contact can have given the zone a key each.
    let parent = parent.filter(|parent| parent.names_one(plan, KeyUse::Current))?;
    let stays = |planned: &&PlannedKey| !planned.key.is_named() || parent.names(plan, &planned.key);
    let keys: Vec<PlannedKey> = plan.keys.iter().filter(stays).cloned().collect();
    if keys.len() < plan.keys.len() { step(parent.settled_in_s.max(forgotten_in_s), keys) } else { None }
}

/// The keys once the new ones have replaced the old ones.
fn with_next(plan: &SigningPlan) -> Vec<PlannedKey> {
    let is_replaced = |old: &ZoneKey| plan.keys_for(KeyUse::Next).any(|new| new.is_named() == old.is_named());
    let moved = |planned: &PlannedKey| {
        let is_for = match planned.is_for {
            KeyUse::Next => KeyUse::Current,
            KeyUse::Current if is_replaced(&planned.key) => KeyUse::Past,
            is_for => is_for,
        };
        PlannedKey { is_for, ..planned.clone() }
    };
    plan.keys.iter().map(moved).collect()
}

/// The keys without the retired ones.
pub fn finish(plan: &SigningPlan) -> Vec<PlannedKey> {
    plan.keys.iter().filter(|planned| planned.is_for != KeyUse::Past).cloned().collect()
}
