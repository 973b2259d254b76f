//! Renews signatures before they expire, and advances key rollovers.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneKind};
use grapevine_configuration::dnssec::{
    ChangeTimer, KeyUse, Memory, ParentFact, ParentRecords, SigningPlan, Situation, next_plan, next_step,
};
use grapevine_control::api::ApiError;
use grapevine_control::cluster::jobs::Job;
use grapevine_control::transaction::{Diagnostic, WarningCode};
use grapevine_dns::clock::Now;
use grapevine_dns::rendezvous::choose_member;
use grapevine_dns::zone::{Name, metazone_name, serial_gt};
use grapevine_io::host::random;
use grapevine_node::node::NodeStatus;
use grapevine_replication::EditSource;
use tokio::time::{Instant, sleep};

use super::handlers::refused;
use super::state::{DnssecFeature, now_s};

/// How often the plans are checked. A changed plan or a due step triggers an earlier check.
const LOOK_EVERY: Duration = Duration::from_mins(1);
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// How long a command waits for a renewal.
const RENEWAL_TIME: Duration = Duration::from_secs(3);
/// The intervals of DS queries to the parent: normally, and while a change is pending.
const ASK_PARENT_EVERY: Duration = Duration::from_mins(10);
const ASK_PARENT_SOON: Duration = Duration::from_secs(10);
/// The number of parents queried concurrently.
const PARENTS_AT_ONCE: usize = 16;
/// Most caches keep no record for longer, in seconds.
const MAX_TTL: u32 = 7 * 86_400;
/// Secondaries that missed a NOTIFY refresh within this time.
const MAX_REFRESH: u32 = 86_400;
/// How long the parent of a deleted zone is watched, in seconds. After that, the zone has probably moved.
const WATCHED_S: u32 = 7 * 86_400;
/// If a clock differs from most others by more than this, its node creates no plans.
const MAX_CLOCK_DIFFERENCE_MS: i64 = 600_000;

/// This node's observations of a signed zone.
#[derive(Clone, Default)]
struct Observed {
    /// The timestamp of the last key change, and its age.
    changed_s: u32,
    timer: ChangeTimer,
    /// When the parent was last queried.
    asked: Option<Instant>,
    /// When the keys change next.
    step: Option<Instant>,
}

impl Observed {
    /// Returns the age of the keys in seconds.
    fn see(&mut self, plan: &SigningPlan, now: Now) -> u32 {
        if self.changed_s != plan.changed_s {
            (self.changed_s, self.asked, self.step) = (plan.changed_s, None, None);
        }
        self.timer.age_s(plan.changed_s, now)
    }

    /// Whether to query the parent again.
    fn is_due(&self, is_urgent: bool) -> bool {
        let pause = if is_urgent { ASK_PARENT_SOON } else { ASK_PARENT_EVERY };
        self.asked.is_none_or(|asked| asked.elapsed() >= pause) || self.step.is_some_and(|step| step <= Instant::now())
    }
}

impl DnssecFeature {
    /// Waits for the renewal of a restored zone whose signatures have expired since its deletion.
    pub(super) async fn await_renewal(&self, origin: &Name, limit: Option<Duration>) -> Vec<Diagnostic> {
        let has_expired =
            || matches!(self.present_plan(origin), Ok(Some(plan)) if serial_gt(now_s(), plan.expiration_s()));
        let deadline = Instant::now() + limit.unwrap_or(RENEWAL_TIME).min(RENEWAL_TIME);
        while has_expired() && Instant::now() < deadline {
            sleep(CHECK_EVERY / 4).await;
        }
        let warning =
            || format!("the signatures of {origin} have expired; validating clients get SERVFAIL until their renewal");
        WarningCode::AffectsClients.about(origin, has_expired().then(warning))
    }

    /// Maintains the zones that this node is responsible for. Returns when the next step of one is due.
    async fn look_after_signed_zones(
        &self,
        observed: &mut HashMap<Name, Observed>,
        failed: &mut Option<StepFailed>,
    ) -> Duration {
        let plans = self.present_plans();
        for plan in &plans {
            observed.entry(plan.origin.clone()).or_default().see(plan, self.clock.now());
        }
        let node_status = self.cluster.node_status().await;
        let is_mine = |zone: &Name| choose_member(zone, node_status.names_alive()) == Some(&node_status.name);
        self.finish_interrupted(&is_mine).await;
        self.repeat_merged_ends(&is_mine).await;
        let parents = self.ask_parents(&plans, &is_mine, observed).await;
        if plans.is_empty() {
            return LOOK_EVERY;
        }
        let is_complete = !node_status.rejoining
            && node_status.missing().next().is_none()
            && self.cluster.is_served_everywhere(&metazone_name(), &mut Vec::new()).await;
        for plan in plans {
            let Some(observed) = observed.get_mut(&plan.origin) else { continue };
            let situation = Situation {
                now_s: now_s(),
                age_s: observed.see(&plan, self.clock.now()),
                is_responsible: is_mine(&plan.origin),
                is_complete,
                parent: parents.get(&plan.origin),
                memory: self.memory(&plan),
            };
            let Some((next, what)) = next_plan(&plan, &situation, &mut random) else {
                let step = next_step(&plan, &situation).filter(|_| is_complete);
                let at = step.map(|step| Instant::now() + Duration::from_secs(step.in_s.into()));
                observed.step = at.or(observed.step);
                continue;
            };
            observed.step = None;
            let changed = async {
                self.check_clock(&node_status).await?;
                let source = EditSource::dnssec("", !next.keys.is_empty(), "");
                self.replace_plan(&plan.origin, |present| (present == Some(&plan)).then(|| next.clone()), source).await
            };
            match changed.await {
                Ok(Some(_)) => tracing::info!(zone = %plan.origin, "{what}"),
                Ok(None) => observed.step = Some(Instant::now() + CHECK_EVERY),
                Err(error) => {
                    tracing::error!(zone = %plan.origin, "{what}, but this failed: {error}");
                    // Anonymous clients can read the error.
                    let first = match plan.origin.has_view() {
                        true => "a zone in a view; see the log".to_owned(),
                        false => format!("{}: {error}", plan.origin),
                    };
                    failed.get_or_insert(StepFailed { first, zones: 0 }).zones += 1;
                }
            }
        }
        let steps = observed.values().filter_map(|observed| observed.step);
        let longest = if node_status.rejoining { CHECK_EVERY } else { LOOK_EVERY };
        steps.map(|step| step.saturating_duration_since(Instant::now())).fold(longest, Duration::min)
    }

    /// Queries the parents of this node's share of the zones that are or were signed, more often while a change is
    /// pending.
    async fn ask_parents(
        &self,
        plans: &[SigningPlan],
        is_mine: &(dyn Fn(&Name) -> bool + Sync),
        observed: &mut HashMap<Name, Observed>,
    ) -> HashMap<Name, ParentRecords> {
        let (facts, now_s) = (self.parent_facts(), now_s());
        let changing = plans.iter().filter(|plan| plan.keys.iter().any(|planned| planned.is_for != KeyUse::Current));
        let unsettled = facts.values().filter(|fact| fact.settled_s > now_s || fact.unsigned_s.is_some());
        let urgent: HashSet<&Name> =
            changing.map(|plan| &plan.origin).chain(unsettled.map(|fact| &fact.origin)).collect();
        let mut all = BTreeSet::from_iter(plans.iter().map(|plan| plan.origin.clone()));
        for zone in self.cluster.zones.load().of_kinds(ZoneKind::is_zone).filter(|zone| zone.is_signed()) {
            all.insert(zone.origin().clone());
        }
        observed.retain(|zone, _| all.contains(zone) || facts.contains_key(zone));
        let is_due = |zone: &Name| observed.get(zone).is_none_or(|observed| observed.is_due(urgent.contains(zone)));
        let due = all.iter().chain(facts.keys()).filter(|zone| is_mine(zone) && is_due(zone));
        let due: BTreeSet<Name> = due.cloned().collect();
        let known = &facts;
        let look = |zone: Name| async move {
            let answer = self.look_at_parent(&zone, known.get(&zone)).await;
            (zone, answer)
        };
        let answers: Vec<_> = stream::iter(due).map(look).buffer_unordered(PARENTS_AT_ONCE).collect().await;
        let (mut parents, mut changed) = (HashMap::new(), Vec::new());
        for (zone, answer) in answers {
            let observed = observed.entry(zone.clone()).or_default();
            (observed.asked, observed.step) = (Some(Instant::now()), None);
            let known = facts.get(&zone);
            let (fact, records) = answer.map_or((known.cloned(), None), |(fact, records)| (Some(fact), Some(records)));
            let fact = fact.and_then(|fact| self.with_signatures(fact, records.as_ref()));
            if fact.as_ref() != known {
                changed.push((zone.clone(), fact));
            }
            parents.extend(records.map(|records| (zone, records)));
        }
        self.replace_facts(changed).await;
        parents
    }

    /// The fact with the time since which the zone is unsigned. It is dropped when the parent's DS records are gone, or
    /// the zone was deleted long ago.
    fn with_signatures(&self, fact: ParentFact, parent: Option<&ParentRecords>) -> Option<ParentFact> {
        if self.has_signatures(&fact.origin) {
            return Some(ParentFact { unsigned_s: None, ..fact });
        }
        let since_s = fact.unsigned_s.unwrap_or_else(now_s);
        let is_old = now_s().saturating_sub(since_s) > WATCHED_S;
        let has_moved = is_old && self.cluster.zones.load().get(&fact.origin).is_none();
        let has_keys_of_base = self.has_signatures(&fact.origin.without_view());
        let is_over = has_moved || has_keys_of_base || parent.is_some_and(|parent| parent.ds.is_empty());
        (!is_over).then_some(ParentFact { unsigned_s: Some(since_s), ..fact })
    }

    /// How long caches and secondaries can hold earlier answers, if that decides the rollover timing.
    pub(super) fn memory(&self, plan: &SigningPlan) -> Memory {
        if plan.keys.iter().all(|planned| planned.is_for == KeyUse::Current) {
            return Memory::default();
        }
        let zones = self.cluster.zones.load();
        let base = plan.origin.without_view();
        let parts = Vec::from_iter(zones.overlays_of(&base).chain(zones.get(&base)));
        let ttls = parts.iter().flat_map(|zone| zone.iter()).flat_map(|entry| entry.rrsets().map(|rrset| rrset.ttl));
        let refresh = parts.iter().map(|zone| zone.soa().refresh).max().unwrap_or_default();
        Memory { caches_s: ttls.max().unwrap_or_default().min(MAX_TTL), secondaries_s: refresh.min(MAX_REFRESH) }
    }

    /// An error if this node's clock differs from most others. Its signatures could be invalid.
    pub(super) async fn check_clock(&self, node_status: &NodeStatus) -> Result<(), ApiError> {
        let clocks = self.cluster.clocks(node_status).await;
        let agreeing = clocks.values().filter(|ahead| ahead.abs() <= MAX_CLOCK_DIFFERENCE_MS).count();
        // Of two clocks nobody knows which one is wrong, and without new signatures the zone fails.
        if 2 * agreeing >= clocks.len() {
            return Ok(());
        }
        Err(refused(format!(
            "the clock of {} differs from most others; synchronise it, such as with chrony",
            node_status.name
        )))
    }
}

/// Renews signatures and advances key rollovers. Each member runs it for all zones, because it takes over a step that the
/// responsible member has missed.
pub(crate) struct RenewalJob(pub(crate) Arc<DnssecFeature>);

/// The job's state between runs.
#[derive(Clone, Default)]
pub(crate) struct Renewal {
    observed: HashMap<Name, Observed>,
    /// The version of the metazone at the last run, and the end of that run.
    seen: Option<(Option<[u8; 8]>, Instant)>,
    pause: Duration,
}

/// The first step of a run that failed. The zone keeps its plan.
#[derive(Debug, thiserror::Error)]
#[error("{first} (failing zones: {zones})")]
pub(crate) struct StepFailed {
    first: String,
    zones: usize,
}

impl Job for RenewalJob {
    type Key = ();
    type State = Renewal;
    type Error = StepFailed;
    const NAME: &'static str = "DNSSEC renewal";
    const HAS_PUBLIC_ERRORS: bool = true;
    const DELAY: Duration = CHECK_EVERY;

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    fn has_changed(&self, (): &(), state: &Renewal, zones: &ClusterSnapshot) -> bool {
        state.seen.is_some_and(|(version, at)| version != metazone_version(zones) && at.elapsed() >= CHECK_EVERY)
    }

    /// One failing zone must not delay the steps of others.
    fn retry_after(state: &Renewal) -> Option<Duration> {
        Some(state.pause.max(CHECK_EVERY))
    }

    async fn run(&self, (): &(), state: &mut Renewal) -> Result<Duration, StepFailed> {
        let (version, mut failed) = (metazone_version(&self.0.cluster.zones.load()), None);
        state.pause = self.0.look_after_signed_zones(&mut state.observed, &mut failed).await.max(CHECK_EVERY);
        state.seen = Some((version, Instant::now()));
        failed.map_or(Ok(state.pause), Err)
    }
}

fn metazone_version(zones: &ClusterSnapshot) -> Option<[u8; 8]> {
    zones.get(&metazone_name()).map(|metazone| metazone.version())
}
