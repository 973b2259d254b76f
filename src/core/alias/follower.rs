//! Turns the lookups of one alias's target into observations.

use std::collections::BTreeSet;
use std::time::Duration;

use super::choice::{AnsweredAddresses, TargetLookup};
use crate::clock::Now;
use crate::observation::{AliasObservation, AliasTarget, Observation, replace_observations};
use crate::zone::{Alias, Change, Zone};

/// The minimum interval between two versions of a zone for one alias with a target outside the cluster.
const CHANGE_EVERY: Duration = Duration::from_secs(60);

/// The state that the member keeps which resolves an alias.
#[derive(Clone, Debug, Default)]
pub struct AliasFollower {
    answered: AnsweredAddresses,
    /// Whether the last lookup left the cluster's own zones.
    is_outside: bool,
    /// When this member last changed the observation, if the target was outside.
    changed: Option<Duration>,
}

/// The consequence of a lookup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AliasStep {
    /// The current observation is right.
    Keep,
    /// It has just changed, and may change again after this time.
    Wait(Duration),
    /// This one replaces all current ones.
    Replace(AliasObservation),
}

impl AliasFollower {
    /// Decides about a lookup. `current` has the alias's observations, several after a network partition.
    pub fn step(&mut self, alias: &Alias, current: &[AliasObservation], look: &TargetLookup, now: Now) -> AliasStep {
        let of_target = || current.iter().filter(|it| it.target == alias.target);
        let (before, now_s) = (of_target().map(|it| it.state).min(), now.wall_ms / 1000);
        let state = look.target(before, now_s);
        // A successful lookup settles concurrent observations, so their addresses do not accumulate.
        let is_settling = current.len() > 1 && state == AliasTarget::Answers;
        let served: BTreeSet<_> = of_target().filter(|_| !is_settling).flat_map(|it| &it.addresses).copied().collect();
        let mut addresses = self.answered.wanted(&served, look, now.mono);
        // Secondaries cannot report a failed lookup, so the addresses of a former target stay until there is a result.
        if before.is_none() && *look == TargetLookup::Silent {
            addresses.extend(current.iter().flat_map(|it| &it.addresses));
        }
        let wanted = AliasObservation { target: alias.target.clone(), state, addresses };
        self.is_outside = !matches!(look, TargetLookup::Own(_) | TargetLookup::Circular);
        if current == std::slice::from_ref(&wanted) {
            return AliasStep::Keep;
        }
        // The addresses may be those of a former target, or the target is gone.
        let is_urgent = wanted.addresses != served
            && (matches!(before, Some(AliasTarget::Silent(_))) || *look == TargetLookup::Missing);
        let may_wait = current.len() == 1 && !served.is_empty() && self.is_outside && !is_urgent;
        match self.changed.map(|changed| (changed + CHANGE_EVERY).saturating_sub(now.mono)) {
            Some(early) if may_wait && !early.is_zero() => AliasStep::Wait(early),
            _ => AliasStep::Replace(wanted),
        }
    }

    /// Notes that a replacement is stored.
    pub fn note_stored(&mut self, now: Now) {
        self.changed = self.is_outside.then_some(now.mono);
    }
}

/// The changes that remove the observations of aliases that no longer exist.
pub fn stale_alias_observations(zone: &Zone) -> Vec<Change> {
    let without_alias =
        zone.observed_names().filter(|owner| zone.get(owner.as_wire()).and_then(|it| it.alias()).is_none());
    let stale = without_alias.map(|owner| (owner, zone.alias_observations(owner))).filter(|(_, all)| !all.is_empty());
    stale.map(|(owner, all)| replace_observations(owner, all.into_iter().map(Observation::Alias), [])).collect()
}
