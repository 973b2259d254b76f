//! Decides the maintenance of a signed zone: signature renewal and the steps of key rollovers. All members decide
//! alike, and one of them acts.

use super::key::{Algorithm, ZoneKey};
use super::parent::ParentRecords;
use super::plan::{KeyUse, PlannedKey, SigningPlan};
use super::rollover::{self, Memory, RolloverStep, begin, wanted_keys};

/// If signatures should have been renewed this long ago, every member does it. Renewing twice is harmless.
const OVERDUE_S: i32 = 86_400;
/// The tolerated clock skew against the member that last changed the keys.
const CLOCK_DIFFERENCE_S: i32 = 3600;
const DAY_S: u32 = 86_400;

/// A member's view of a signed zone.
#[derive(Clone, Copy, Debug)]
pub struct Situation<'s> {
    /// The time in seconds since 1970.
    pub now_s: u32,
    /// The age of the keys in seconds, from a [`ChangeTimer`](super::ChangeTimer).
    pub age_s: u32,
    /// Whether this member is responsible for the zone.
    pub is_responsible: bool,
    /// Whether all members have the current keys.
    pub is_complete: bool,
    /// The parent's DS records, if known.
    pub parent: Option<&'s ParentRecords>,
    /// How long other servers can hold earlier answers.
    pub memory: Memory,
}

/// The next automatic rollover step, once all members are reachable. `None` if there is none, or if a user has to do
/// something first.
pub fn next_step(plan: &SigningPlan, situation: &Situation<'_>) -> Option<RolloverStep> {
    let age_s = situation.age_s;
    rollover::next_step(plan, age_s, situation.parent, situation.memory).or_else(|| {
        let days = plan.roll_days.filter(|_| !plan.has(KeyUse::Next) && !plan.has(KeyUse::Past))?;
        Some(RolloverStep { in_s: u32::from(days).saturating_mul(DAY_S).saturating_sub(age_s), keys: None })
    })
}

/// The next plan, and the reason for it. `None` if there is nothing to do now.
pub fn next_plan(
    plan: &SigningPlan,
    situation: &Situation<'_>,
    random: &mut dyn FnMut() -> [u8; 32],
) -> Option<(SigningPlan, &'static str)> {
    let now_s = situation.now_s;
    let late_s = now_s.wrapping_sub(plan.renewal_s()) as i32;
    if !situation.is_responsible && late_s < OVERDUE_S {
        return None;
    }
    let age_s = now_s.wrapping_sub(plan.changed_s) as i32;
    let with = |keys| SigningPlan { is_known: situation.is_complete, ..plan.with_keys(keys, now_s) };
    let is_settled = !plan.has(KeyUse::Next) && !plan.has(KeyUse::Past);
    // All waiting times begin again.
    if plan.is_joined || age_s < -CLOCK_DIFFERENCE_S {
        return Some((with(plan.keys.clone()), "the waiting times of its keys begin again"));
    }
    if situation.is_complete {
        if !plan.is_known && !is_settled {
            return Some((with(plan.keys.clone()), "all members have the keys now"));
        }
        match next_step(plan, situation).filter(|step| step.in_s == 0) {
            Some(RolloverStep { keys: Some(keys), .. }) => {
                return Some((with(keys), "the keys of the zone have changed"));
            }
            Some(RolloverStep { keys: None, .. }) => {
                let is_shared = plan.keys_for(KeyUse::Current).any(|key| !key.is_named());
                let new = new_keys(&plan.keys, &wanted_keys(plan, None, !is_shared), random);
                return Some((with(begin(plan, new)), "the zone gets a new key"));
            }
            None => {}
        }
    }
    if plan.is_unstored {
        return Some((plan.renewed(now_s), "concurrent changes of its signing are merged"));
    }
    (late_s >= 0).then(|| (plan.renewed(now_s), "signatures are renewed"))
}

/// New keys for a zone. Their tags differ from those of its other keys, because some validators match keys by tag
/// alone.
pub fn new_keys(
    known: &[PlannedKey],
    wanted: &[(Algorithm, bool)],
    random: &mut dyn FnMut() -> [u8; 32],
) -> Vec<ZoneKey> {
    let mut new = Vec::<ZoneKey>::new();
    while let Some((algorithm, is_named)) = wanted.get(new.len()) {
        // Nearly all numbers are keys.
        let Some(key) = ZoneKey::new(*algorithm, &random(), *is_named) else { continue };
        let tags = known.iter().map(|planned| planned.key.tag()).chain(new.iter().map(ZoneKey::tag));
        if tags.into_iter().all(|tag| tag != key.tag()) {
            new.push(key);
        }
    }
    new
}
