//! The jobs that resolve the targets of ALIAS records, and remove the observations of deleted ones.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_control::job_schedule::Limits;
use grapevine_dns::observation::{Observation, replace_observations};
use grapevine_dns::zone::{Alias, Change, Name, Zone};
use grapevine_io::gossip::SystemClock;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::target::TargetResolver;
use crate::alias::logic::{AliasEnd, AliasFollower, AliasStep, TargetLookup, alias_end, stale_alias_observations};

/// The most aliases that are updated concurrently, and thus in one version.
const MAX_UPDATES: usize = 1024;
/// The bounds of the interval between lookups of a target, regardless of its TTL.
const LEAST_PAUSE: Duration = Duration::from_secs(5);
const MOST_PAUSE: Duration = Duration::from_hours(1);
/// The retry interval after an inconclusive lookup.
const TRY_AGAIN: Duration = Duration::from_secs(10);
/// The retry interval for a target without addresses.
const MISSING_PAUSE: Duration = Duration::from_secs(30);
/// The pause of a job that waits for the node.
const SOON: Duration = Duration::from_millis(250);
/// How long the first change of a group waits for others.
const GATHERING: Duration = Duration::from_millis(20);

/// An alias with its zone.
type ZoneAlias = (Name, Alias);

/// Resolves the targets of aliases, and records their addresses.
pub(crate) struct AliasJob {
    cluster: Cluster,
    resolver: TargetResolver,
    commit: GroupCommit,
    clock: SystemClock,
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
    observations: Vec<Observation>,
}

impl Job for AliasJob {
    type Key = ZoneAlias;
    type State = FollowedAlias;
    type Error = CommandFailed;
    const NAME: &'static str = "ALIAS update";
    const HAS_PUBLIC_ERRORS: bool = true;
    const LIMITS: Limits = Limits { total: MAX_UPDATES, per_lane: MAX_UPDATES };

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<ZoneAlias> {
        let with = zones.observable(Zone::has_aliases);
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
            TargetLookup::Addresses([None, _] | [_, None], _) => {
                (TRY_AGAIN, Some("one address family of its target fails"))
            }
            TargetLookup::Addresses(_, ttl) => ((*ttl).clamp(LEAST_PAUSE, MOST_PAUSE), None),
            // Behind an outside CNAME, changes of our own zones do not trigger a run.
            TargetLookup::Own(addresses) if !addresses.is_empty() => {
                (if matches!(end, AliasEnd::Inside(_)) { MOST_PAUSE } else { LEAST_PAUSE }, None)
            }
            TargetLookup::Own(_) | TargetLookup::Missing => (MISSING_PAUSE, Some("its target has no addresses")),
            TargetLookup::Silent => (TRY_AGAIN, Some("the lookup of its target fails")),
            TargetLookup::Circular => (MISSING_PAUSE, Some("its target leads into a loop")),
        };
        let zones = ClusterSnapshot::clone(&self.cluster.zones.load());
        // Until the node knows its members, it takes itself for the owner of every alias.
        let input = self
            .input(key, &zones)
            .filter(|input| input.end == end && !self.cluster.status_handle.last_members().rejoining);
        let Some(mut input) = input else { return Ok(SOON) };
        let wait = self.record(key, &found, &mut input, &mut state.follower).await?;
        state.seen = Some(input);
        Ok(wait.unwrap_or(pause).min(pause))
    }
}

impl AliasJob {
    pub(super) fn new(cluster: Cluster, resolver: TargetResolver) -> AliasJob {
        AliasJob { cluster, resolver, commit: GroupCommit::default(), clock: SystemClock::start() }
    }

    /// `None` if the alias has been removed or changed.
    fn input(&self, (origin, alias): &ZoneAlias, zones: &ClusterSnapshot) -> Option<AliasInput> {
        let zone = zones.get(origin)?;
        zone.get(alias.owner.as_wire()).filter(|entry| entry.alias().as_ref() == Some(alias))?;
        Some(AliasInput { end: alias_end(zones, origin, alias), observations: zone.about_alias(&alias.owner) })
    }

    /// Records the result of a lookup, and updates `input` with its effect. Returns the time to wait if it is too early for that.
    async fn record(
        &self,
        (origin, alias): &ZoneAlias,
        found: &TargetLookup,
        input: &mut AliasInput,
        follower: &mut AliasFollower,
    ) -> Result<Option<Duration>, CommandFailed> {
        let now = self.clock.now();
        let wanted = match follower.step(alias, &input.observations, found, now) {
            AliasStep::Replace(wanted) => wanted,
            AliasStep::Keep => return Ok(None),
            AliasStep::Wait(early) => return Ok(Some(early)),
        };
        let replaced = std::mem::replace(&mut input.observations, wanted.clone());
        let change = replace_observations(&alias.owner, replaced, wanted);
        self.commit.observe(&self.cluster, origin, change).await?;
        follower.note_stored(now);
        Ok(None)
    }
}

/// Removes the observations of deleted aliases.
pub(crate) struct AliasCleanupJob(pub(crate) Cluster);

impl Job for AliasCleanupJob {
    type Key = Name;
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "ALIAS cleanup";
    const HAS_PUBLIC_ERRORS: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Name> {
        let observed = zones.observable(Zone::has_observations);
        observed.filter(|zone| !stale_alias_observations(zone).is_empty()).map(|zone| zone.origin().clone()).collect()
    }

    fn owner(&self, origin: &Name) -> Owner {
        Owner::hashed(origin)
    }

    fn label(origin: &Name) -> Option<String> {
        Some(origin.to_string())
    }

    async fn run(&self, origin: &Name, (): &mut ()) -> Result<Duration, CommandFailed> {
        let changes = self.0.zones.load().get(origin).map(|zone| stale_alias_observations(zone));
        self.0.observe(origin, changes.unwrap_or_default()).await?;
        Ok(SOON)
    }
}

/// Writes concurrent observations of a zone as one version, with one open group for each zone.
///
/// Many aliases can have the same target. A version for each would be slow, and would exceed the history that IXFR needs.
#[derive(Default)]
struct GroupCommit(Mutex<HashMap<Name, Group>>);

#[derive(Default)]
struct Group {
    changes: Vec<Change>,
    result: Arc<OnceCell<Result<(), CommandFailed>>>,
}

impl GroupCommit {
    /// Returns when the change is stored. It is not cancel safe: one caller writes for the whole group.
    async fn observe(&self, cluster: &Cluster, zone: &Name, change: Change) -> Result<(), CommandFailed> {
        let result = {
            let mut groups = self.0.lock();
            let group = groups.entry(zone.clone()).or_default();
            group.changes.push(change);
            Arc::clone(&group.result)
        };
        let write = async {
            tokio::time::sleep(GATHERING).await;
            let group = self.0.lock().remove(zone).unwrap_or_default();
            cluster.observe(zone, group.changes).await
        };
        result.get_or_init(|| write).await.clone()
    }
}
