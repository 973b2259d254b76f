//! Turns the lookups of one alias's target into observations.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use grapevine_dns::clock::Now;
use grapevine_dns::observation::{AliasObservation, AliasTarget, Observation, replace_observations};
use grapevine_dns::zone::{Alias, Change, Zone};

use super::choice::{AnsweredAddresses, TargetLookup};

/// The minimum interval between two versions of a zone for one alias with a target outside the cluster.
const CHANGE_EVERY: Duration = Duration::from_mins(1);
/// How long a name keeps its former addresses while the lookups of a new target fail. It leaves time to correct a mistake, but
/// the former target may soon be released, and serve another customer.
pub const FORMER_ADDRESS_TIME: Duration = Duration::from_hours(1);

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
    /// The current observations are right.
    Keep,
    /// They have just changed, and may change again after this time.
    Wait(Duration),
    /// These replace all current ones.
    Replace(Vec<Observation>),
}

impl AliasFollower {
    /// Decides about a lookup. `current` is the result of [`Zone::about_alias`].
    pub fn step(&mut self, alias: &Alias, current: &[Observation], look: &TargetLookup, now: Now) -> AliasStep {
        let lookups = current.iter().filter_map(|it| if let Observation::Alias(it) = it { Some(it) } else { None });
        let (own, others): (Vec<_>, Vec<_>) = lookups.partition(|it| it.target == alias.target);
        let (before, now_s) = (own.iter().map(|it| it.state).min(), now.wall_ms / 1000);
        let (state, has_several) = (look.target(before, now_s), own.len() + others.len() > 1);
        let (of_own, of_others) = (addresses_of(&own), addresses_of(&others));
        let mut former = match before {
            None => of_others,
            Some(AliasTarget::Silent(_)) => &of_own & &of_others,
            Some(_) => BTreeSet::new(),
        };
        // A successful lookup settles concurrent observations, so their addresses do not accumulate.
        let served = if has_several && state == AliasTarget::Answers { BTreeSet::new() } else { &of_own - &former };
        // Secondaries cannot report a failed lookup, so the former addresses stay for a while.
        let is_recent =
            matches!(state, AliasTarget::Silent(since_s) if now_s < since_s + FORMER_ADDRESS_TIME.as_secs());
        former.retain(|address| is_recent && look.has_failed(address.is_ipv6()));
        let addresses = &self.answered.wanted(&served, look, now.mono) | &former;

        let unknown = Observation::UnknownIpv6(alias.target.clone());
        let was_unknown = current.contains(&unknown);
        let is_unknown = look.has_failed(true) && (was_unknown || served.is_empty());
        let mut wanted = vec![Observation::Alias(AliasObservation { target: alias.target.clone(), state, addresses })];
        wanted.extend((!former.is_empty()).then(|| Observation::Alias(AliasObservation::former(former))));
        wanted.extend(is_unknown.then_some(unknown));
        wanted.sort_by_cached_key(Observation::to_mark);
        self.is_outside = !matches!(look, TargetLookup::Own(_) | TargetLookup::Circular);
        if current == wanted {
            return AliasStep::Keep;
        }
        let is_urgent = has_several || served.is_empty() || is_unknown != was_unknown || *look == TargetLookup::Missing;
        let may_wait = self.is_outside && !is_urgent;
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

fn addresses_of(lookups: &[&AliasObservation]) -> BTreeSet<IpAddr> {
    lookups.iter().flat_map(|it| &it.addresses).copied().collect()
}

/// The changes that remove the observations of aliases that no longer exist.
pub fn stale_alias_observations(zone: &Zone) -> Vec<Change> {
    let without_alias =
        zone.observed_names().filter(|owner| zone.get(owner.as_wire()).and_then(|it| it.alias()).is_none());
    let stale = without_alias.map(|owner| (owner, zone.about_alias(owner))).filter(|(_, all)| !all.is_empty());
    stale.map(|(owner, all)| replace_observations(owner, all, [])).collect()
}
