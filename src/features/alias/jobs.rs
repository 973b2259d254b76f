//! The jobs that resolve the targets of ALIAS records, and remove the observations of deleted ones.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::group_commit::GroupCommit;
use super::legacy::{self, LegacyAlias};
use super::target::TargetResolver;
use crate::alias::{AliasEnd, AliasFollower, AliasStep, TargetLook, alias_end, stale_alias_observations};
use crate::clock::Now;
use crate::cluster::jobs::{Job, Owner};
use crate::cluster::{Cluster, CommandFailed};
use crate::cluster_state::ClusterSnapshot;
use crate::inquiry::ALIASES;
use crate::jobs::Limits;
use crate::observation::{AliasObservation, Observation, replace_observations};
use crate::replica::following_zones;
use crate::wall_clock::wall_ms;
use crate::zone::{Alias, Name, Zone, ZoneSet};

/// The most aliases that are updated concurrently, and thus in one version.
const MAX_UPDATES: usize = 1024;
const MAX_LEGACY_UPDATES: usize = 64;
/// The bounds of the interval between lookups of a target, regardless of its TTL.
const LEAST_PAUSE: Duration = Duration::from_secs(5);
const MOST_PAUSE: Duration = Duration::from_secs(3600);
/// The retry interval after an inconclusive lookup.
const TRY_AGAIN: Duration = Duration::from_secs(10);
/// The retry interval for a target without addresses.
const MISSING_PAUSE: Duration = Duration::from_secs(30);
/// The pause of a job that waits for the node.
const SOON: Duration = Duration::from_millis(250);

/// An alias with its zone.
type ZoneAlias = (Name, Alias);

/// Resolves the targets of aliases, and records their addresses.
pub(crate) struct AliasJob {
    cluster: Cluster,
    resolver: TargetResolver,
    commit: GroupCommit,
    /// The legacy form needs edits of its own, which must not fill the node's queue.
    legacy_permits: Semaphore,
    began: Instant,
}

/// The state that an alias's owner keeps.
#[derive(Clone, Debug, Default)]
pub(crate) struct FollowedAlias {
    follower: AliasFollower,
    /// The input of the last run, with the effect of its edit.
    seen: Option<AliasInput>,
    /// Why the last lookup found no addresses.
    problem: Option<&'static str>,
}

/// Everything in the cluster that the result for an alias depends on.
#[derive(Clone, PartialEq, Eq, Debug)]
struct AliasInput {
    end: AliasEnd,
    observations: Vec<AliasObservation>,
    records: BTreeSet<IpAddr>,
    /// Whether a member would misread observations.
    is_legacy: bool,
}

impl Job for AliasJob {
    type Key = ZoneAlias;
    type State = FollowedAlias;
    type Error = CommandFailed;
    const NAME: &'static str = "ALIAS update";
    const HAS_PUBLIC_ERRORS: bool = true;
    const LIMITS: Limits = Limits { total: MAX_UPDATES, per_lane: MAX_UPDATES };
    const CAPABILITY: Option<&'static str> = Some(ALIASES);

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<ZoneAlias> {
        let with = editable(zones, Zone::has_aliases).into_iter();
        with.flat_map(|zone| zone.aliases().map(|alias| (zone.origin().clone(), alias))).collect()
    }

    fn owner(&self, (zone, alias): &ZoneAlias) -> Owner {
        Owner::hashed(&(zone, &alias.owner))
    }

    fn label((_, alias): &ZoneAlias) -> Option<String> {
        Some(alias.owner.to_string())
    }

    fn problem(state: &FollowedAlias) -> Option<String> {
        state.problem.map(str::to_owned)
    }

    fn has_changed(&self, key: &ZoneAlias, state: &FollowedAlias, zones: &ClusterSnapshot) -> bool {
        state.seen.is_some() && self.input(key, zones) != state.seen
    }

    async fn run(&self, key: &ZoneAlias, state: &mut FollowedAlias) -> Result<Duration, CommandFailed> {
        state.seen = None;
        let zones = Arc::clone(&self.cluster.zones.load());
        let end = alias_end(&zones, &key.0, &key.1);
        let found = match &end {
            AliasEnd::Inside(found) => found.clone(),
            AliasEnd::Outside(name) => self.resolver.look(&zones, key, name.clone()).await,
        };
        let pause;
        (pause, state.problem) = match &found {
            TargetLook::Addresses([None, _] | [_, None], _) => {
                (TRY_AGAIN, Some("one address family of its target fails"))
            }
            TargetLook::Addresses(_, ttl) => ((*ttl).clamp(LEAST_PAUSE, MOST_PAUSE), None),
            // Behind an outside CNAME, changes of our own zones do not trigger a run.
            TargetLook::Own(addresses) if !addresses.is_empty() => {
                (if matches!(end, AliasEnd::Inside(_)) { MOST_PAUSE } else { LEAST_PAUSE }, None)
            }
            TargetLook::Own(_) | TargetLook::Missing => (MISSING_PAUSE, Some("its target has no addresses")),
            TargetLook::Silent => (TRY_AGAIN, Some("the lookup of its target fails")),
            TargetLook::Circular => (MISSING_PAUSE, Some("its target leads into a loop")),
        };
        let zones = ClusterSnapshot::clone(&self.cluster.zones.load());
        // Until the node knows its members, it cannot choose the form.
        let input = self
            .input(key, &zones)
            .filter(|input| input.end == end && !self.cluster.status_handle.last_members().rejoining);
        let Some(mut input) = input else { return Ok(SOON) };
        let wait = self.record(key, &zones, &found, &mut input, &mut state.follower).await?;
        state.seen = Some(input);
        Ok(wait.unwrap_or(pause).min(pause))
    }
}

impl AliasJob {
    pub(super) fn new(cluster: Cluster, resolver: TargetResolver) -> AliasJob {
        let legacy_permits = Semaphore::new(MAX_LEGACY_UPDATES);
        AliasJob { cluster, resolver, commit: GroupCommit::default(), legacy_permits, began: Instant::now() }
    }

    /// `None` if the alias has been removed or changed.
    fn input(&self, (origin, alias): &ZoneAlias, zones: &ClusterSnapshot) -> Option<AliasInput> {
        let zone = zones.get(origin)?;
        let entry = zone.get(alias.owner.as_wire()).filter(|entry| entry.alias().as_ref() == Some(alias))?;
        Some(AliasInput {
            end: alias_end(zones, origin, alias),
            observations: zone.alias_observations(&alias.owner),
            records: entry.addresses(),
            is_legacy: self.cluster.status_handle.last_members().without_observations.is_some(),
        })
    }

    /// Records the result of a lookup, and updates `input` with its effect. Returns the time to wait if it is too early for that.
    async fn record(
        &self,
        (origin, alias): &ZoneAlias,
        zones: &ZoneSet,
        found: &TargetLook,
        input: &mut AliasInput,
        follower: &mut AliasFollower,
    ) -> Result<Option<Duration>, CommandFailed> {
        let now = Now { mono: self.began.elapsed(), wall_ms: wall_ms() };
        let legacy = LegacyAlias::read(zones, origin, alias, &input.records);
        let current = [input.observations.clone(), legacy.observations()].concat();
        let is_converted =
            if input.is_legacy { input.observations.is_empty() && legacy.is_tidy() } else { legacy.is_absent() };
        let wanted = match follower.step(alias, &current, found, now) {
            AliasStep::Replace(wanted) => wanted,
            AliasStep::Keep | AliasStep::Wait(_) if !is_converted => current[0].clone(),
            AliasStep::Keep => return Ok(None),
            AliasStep::Wait(early) => return Ok(Some(early)),
        };
        let replaced = std::mem::take(&mut input.observations).into_iter().map(Observation::Alias);
        let _permit =
            if input.is_legacy || !legacy.is_absent() { self.legacy_permits.acquire().await.ok() } else { None };
        if input.is_legacy {
            let removal = replace_observations(&alias.owner, replaced, []);
            input.records = legacy.write(&self.cluster, &wanted, removal).await?;
        } else {
            let change = replace_observations(&alias.owner, replaced, [Observation::Alias(wanted.clone())]);
            match legacy.is_absent() {
                true => self.commit.observe(&self.cluster, origin, change).await?,
                false => input.records = legacy.replace_by(&self.cluster, change).await?,
            }
            input.observations.push(wanted);
        }
        follower.note_stored(now);
        // A conversion may have put off a change.
        Ok((!is_converted).then_some(LEAST_PAUSE))
    }
}

/// Removes the observations of deleted aliases, and the records and notes of their legacy form.
pub(crate) struct AliasCleanupJob(pub(crate) Cluster);

/// The remains of deleted aliases.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum AliasRemains {
    /// All observations in a zone.
    Observations(Name),
    /// The legacy form in a zone, at one name.
    Legacy(Name, Name),
}

impl Job for AliasCleanupJob {
    type Key = AliasRemains;
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "ALIAS cleanup";
    const HAS_PUBLIC_ERRORS: bool = true;
    const CAPABILITY: Option<&'static str> = Some(ALIASES);

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<AliasRemains> {
        let stale = editable(zones, Zone::has_observations)
            .into_iter()
            .filter(|zone| !stale_alias_observations(zone).is_empty());
        let legacy = legacy::without_alias(zones).into_iter().map(|note| AliasRemains::Legacy(note.zone, note.owner));
        stale.map(|zone| AliasRemains::Observations(zone.origin().clone())).chain(legacy).collect()
    }

    fn owner(&self, key: &AliasRemains) -> Owner {
        match key {
            AliasRemains::Observations(zone) => Owner::hashed(zone),
            AliasRemains::Legacy(zone, owner) => Owner::hashed(&(zone, owner)),
        }
    }

    fn label(key: &AliasRemains) -> Option<String> {
        let (AliasRemains::Observations(name) | AliasRemains::Legacy(_, name)) = key;
        Some(name.to_string())
    }

    async fn run(&self, key: &AliasRemains, (): &mut ()) -> Result<Duration, CommandFailed> {
        let zones = self.0.zones.load().zones().clone();
        match key {
            AliasRemains::Observations(origin) => {
                let changes = zones.get(origin).map(|zone| stale_alias_observations(zone));
                self.0.observe(origin, changes.unwrap_or_default()).await?;
            }
            AliasRemains::Legacy(origin, owner) => legacy::clean_up(&self.0, &zones, origin, owner).await?,
        }
        Ok(SOON)
    }
}

/// The zones with a property, except secondary zones and those that are signed elsewhere.
fn editable(zones: &ZoneSet, has: fn(&Zone) -> bool) -> Vec<&Arc<Zone>> {
    let mut with: Vec<_> = zones.iter().filter(|zone| has(zone) && !zone.is_hidden() && !zone.is_signed()).collect();
    if !with.is_empty() {
        let following = following_zones(zones);
        with.retain(|zone| !following.contains(zone.origin()));
    }
    with
}
