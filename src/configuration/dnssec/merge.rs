//! Merges the signing plans that members have created concurrently.

use grapevine_dns::zone::serial_gt;

use super::key::ZoneKey;
use super::plan::{CommandTimes, KeyUse, PlannedKey, SigningPlan, fingerprint};

impl SigningPlan {
    /// The plan for the version with this serial.
    pub fn for_serial<'p>(plans: impl IntoIterator<Item = &'p SigningPlan>, serial: u32) -> Option<SigningPlan> {
        let plans = Vec::from_iter(plans.into_iter().filter(|plan| !serial_gt(plan.from_serial, serial)));
        // Only a later plan can sign with the same keys again. Any other was concurrent with their end.
        let is_ended = |plan: &SigningPlan| {
            plans.iter().any(|end| end.ends(plan) && !serial_gt(plan.from_serial, end.from_serial))
        };
        SigningPlan::joined(plans.iter().copied().filter(|plan| !is_ended(plan)))
    }

    /// Whether this plan ends the signing with a key of the other one.
    fn ends(&self, other: &SigningPlan) -> bool {
        self.keys.is_empty() && other.keys.iter().any(|it| self.has_removed(&it.key))
    }

    fn has_key(&self, key: &ZoneKey) -> bool {
        self.keys.iter().any(|planned| planned.key == *key)
    }

    fn has_removed(&self, key: &ZoneKey) -> bool {
        self.gone.contains(&fingerprint(key.dnskey()))
    }

    fn shares_key_with(&self, other: &SigningPlan) -> bool {
        other.keys.iter().any(|planned| self.has_key(&planned.key))
    }

    /// This plan without the keys that any of the others has removed.
    fn without_removed(&self, others: &[&SigningPlan]) -> SigningPlan {
        let is_removed = |planned: &PlannedKey| others.iter().any(|other| other.has_removed(&planned.key));
        let (removed, keys): (Vec<_>, Vec<_>) = self.keys.iter().cloned().partition(is_removed);
        let gone = self.gone.iter().cloned().chain(removed.iter().map(|it| fingerprint(it.key.dnskey()))).collect();
        SigningPlan { keys, gone, ..self.clone() }
    }

    /// Applies a later change of the same keys: their uses, and their removal.
    fn take_keys_of(&mut self, other: &SigningPlan) {
        let own = self.keys.iter().filter(|it| !other.has_key(&it.key) && !other.has_removed(&it.key));
        let keys = Vec::from_iter(other.keys.iter().filter(|it| self.has_key(&it.key)).chain(own).cloned());
        let SigningPlan { from_serial, periods, denial, roll_days, set_ms, .. } = *self;
        let (set_ms, is_joined) = (CommandTimes { keys: other.set_ms.keys, ..set_ms }, keys != other.keys);
        *self = SigningPlan { from_serial, periods, denial, roll_days, keys, set_ms, is_joined, ..other.clone() };
    }

    /// Takes the denial of existence and the rollover interval from another plan, if a later command has set them there.
    fn take_later_commands_of(&mut self, other: &SigningPlan) {
        if other.set_ms.denial > self.set_ms.denial {
            (self.denial, self.set_ms.denial) = (other.denial, other.set_ms.denial);
        }
        if other.set_ms.roll_days > self.set_ms.roll_days {
            (self.roll_days, self.set_ms.roll_days) = (other.roll_days, other.set_ms.roll_days);
        }
    }

    /// Merges the concurrent plans in a version of a zone. The end of signing wins over the plans that still have one of its keys.
    pub fn concurrent(plans: &[SigningPlan]) -> Option<SigningPlan> {
        let newest = plans.iter().max_by(|a, b| a.precedence(b))?;
        let whole = Vec::from_iter(plans.iter().filter(|plan| !plans.iter().any(|end| end.ends(plan))));
        let plans = Vec::from_iter(whole.iter().map(|it| it.without_removed(&whole)).filter(|it| !it.keys.is_empty()));
        // Plans that have removed each other's keys must not leave the zone without any.
        let Some(mut joined) = SigningPlan::joined(&plans) else { return SigningPlan::joined(whole) };
        // The commands in a plan count even if the other side has replaced all its keys.
        whole.iter().for_each(|other| joined.take_later_commands_of(other));
        // A renewal of signatures can have the higher serial, but does not revert a change of the keys.
        let changed = plans.iter().filter(|it| it.recency() > joined.recency());
        if let Some(changed) = changed.max_by_key(|it| it.recency()) {
            joined.take_keys_of(changed);
        }
        // An end that still waits for caches wins over a rollover of its keys, unless a later command has cancelled it.
        let overrides = |ending: &SigningPlan, other: &SigningPlan| {
            let has_new_key = other.keys.iter().any(|planned| !ending.has_key(&planned.key));
            other.shares_key_with(ending) && (other.set_ms.ending < ending.set_ms.ending || has_new_key)
        };
        let mut ends = plans.iter().filter(|it| it.is_ending() && it.set_ms.ending == joined.set_ms.ending);
        if ends.any(|ending| plans.iter().any(|other| overrides(ending, other))) && !joined.is_ending() {
            joined.keys.iter_mut().for_each(|planned| planned.is_for = KeyUse::Past);
            joined.is_joined = true;
        }
        Some(SigningPlan { is_unstored: joined.parameters() != newest.parameters(), ..joined })
    }

    /// Merges several plans. A later one supersedes an earlier one. If partitioned members created plans, the keys of
    /// all are kept, and the last command for each parameter counts.
    pub fn joined<'p>(plans: impl IntoIterator<Item = &'p SigningPlan>) -> Option<SigningPlan> {
        let mut known: Vec<&SigningPlan> = plans.into_iter().collect();
        known.sort_by(|a, b| b.precedence(a));
        let mut plan = (*known.first()?).clone();
        for planned in known.iter().flat_map(|plan| &plan.keys) {
            if !plan.has_key(&planned.key) && !known.iter().any(|plan| plan.has_removed(&planned.key)) {
                plan.keys.push(planned.clone());
                plan.is_joined = true;
            }
        }
        // Any other plan belongs to an earlier signing of the zone.
        known.retain(|other| other.shares_key_with(&plan));
        for other in known {
            plan.set_ms.ending = plan.set_ms.ending.max(other.set_ms.ending);
            if other.set_ms.keys > plan.set_ms.keys && other.shares_key_with(&plan) {
                plan.take_keys_of(other);
            }
            plan.take_later_commands_of(other);
        }
        Some(plan)
    }

    /// Orders plans by serial. Two members can create one for the same serial.
    fn precedence(&self, other: &SigningPlan) -> std::cmp::Ordering {
        let by_serial =
            serial_gt(self.from_serial, other.from_serial).cmp(&serial_gt(other.from_serial, self.from_serial));
        by_serial.then_with(|| (self.recency(), self.to_string()).cmp(&(other.recency(), other.to_string())))
    }

    /// Orders the changes of keys. A command wins over an automatic step, whose keys all members have.
    pub fn recency(&self) -> (u64, u32, bool) {
        (self.set_ms.keys, self.changed_s, !self.is_known)
    }
}
