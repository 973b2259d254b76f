//! The refresh job for secondary zones, whose primary is outside the cluster.
//!
//! One node for each zone runs the SOA timers (RFC 1034 §4.3.5) and transfers new versions. All nodes serve them, like
//! other whole zones. A node that receives a NOTIFY (RFC 1996) checks the primary itself. Two nodes that transfer the
//! same version do no harm.
//!
//! If no primary answers within the SOA's EXPIRE time, all nodes answer with an error. The refreshing node records the
//! start of the outage in the metazone, so that the timer continues when another node takes over. While that fact
//! exists, the other nodes try too, because only its own route may have failed.
//!
//! A member zone that no consumed catalog zone (RFC 9432) lists any more is deleted.

use std::collections::{HashMap, HashSet};
use std::iter::from_fn;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::member_zones::{abandoned_zones, all_secondary_zones, reassigned_members};
use grapevine_configuration::secondary::{MirrorState, SecondaryZone};
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_control::job_schedule::{Backoff, Limits};
use grapevine_dns::rendezvous::choose_member;
use grapevine_dns::zone::Name;
use grapevine_io::audit::AuditJournal;
use grapevine_io::host::unix_time;
use grapevine_io::metrics::Metrics;
use grapevine_io::serve::Notification;
use grapevine_node::node::Command;
use grapevine_replication::{EditSource, SharedFactKind};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};

use super::incoming_zone::SkippedRecords;
use super::primary::SKIP_TIME;
use super::refresh::{RefreshError, Refreshed, Refresher, delete_members};

/// The maximum number of concurrent transfers, in total and per primary. Primaries allow few: BIND allows 10 for all
/// secondaries. An unresponsive primary leaves slots for the zones of others.
const MAX_TRANSFERS: usize = 16;
const MAX_FROM_PRIMARY: usize = 4;
/// The bounds of the refresh interval, regardless of the SOA.
const LEAST_REFRESH: Duration = Duration::from_secs(5);
const MOST_REFRESH: Duration = Duration::from_hours(24);
/// The first retry interval while there is no SOA. It grows with each failure: the primary may be starting.
const FIRST_RETRY: Duration = Duration::from_secs(1);
const LAST_RETRY: Duration = Duration::from_secs(30);
/// How long the last attempt before the expiry may take, so that a primary that has returned prevents it.
const LAST_ATTEMPT: Duration = Duration::from_secs(2);

/// How long a transfer can take that began before a zone left its catalog.
const LONGEST_TRANSFER: Duration = Duration::from_hours(1);

/// Refreshes the secondary zones.
pub(crate) struct RefreshJob {
    refresher: Refresher,
    /// The zones for which a NOTIFY has arrived, and those that a catalog zone has changed.
    requests: tokio::sync::Mutex<(mpsc::Receiver<Notification>, mpsc::UnboundedReceiver<Name>)>,
    by_catalog: mpsc::UnboundedSender<Name>,
    /// The zones whose next version may have any serial (RFC 9432 §5.6).
    renewed: Mutex<HashSet<Name>>,
    /// The snapshot that the secondary zones were last read from.
    known: Mutex<ClusterSnapshot>,
    gone: Arc<Mutex<Gone>>,
    states: watch::Sender<Arc<Vec<MirrorState>>>,
}

/// The state that a secondary zone's owner keeps.
#[derive(Clone, Default)]
pub(crate) struct Followed {
    /// When a primary last answered or this node took the zone over, and how long no primary had answered before that.
    contact: Option<(Instant, Duration)>,
    /// The records that were last skipped.
    left_out: Option<SkippedRecords>,
    serial: Option<u32>,
    problem: Option<String>,
    retry: Option<Duration>,
    /// The primaries that timed out or were skipped, if the last refresh failed.
    silent: HashSet<SocketAddr>,
    /// Whether the next version may have any serial.
    is_renewed: bool,
}

/// The zones that have left their catalogs.
#[derive(Default)]
struct Gone {
    /// Each with the time, and the source for its deletion.
    zones: HashMap<Name, (Instant, EditSource)>,
    /// The generation of the served zones that they were last compared with.
    seen: Option<u64>,
}

/// Deletes zones that arrive after they have left their catalogs, because their transfer had already begun. Only the node that
/// has transferred a catalog knows which zones have left it.
pub(crate) struct LateZonesJob {
    cluster: Cluster,
    gone: Arc<Mutex<Gone>>,
}

impl RefreshJob {
    /// `states` receives the states of the zones that this node has failed to refresh.
    pub(crate) fn new(
        cluster: Cluster,
        (metrics, audit): (Arc<Metrics>, Arc<AuditJournal>),
        notified: mpsc::Receiver<Notification>,
        states: watch::Sender<Arc<Vec<MirrorState>>>,
    ) -> (RefreshJob, LateZonesJob) {
        let refresher = Refresher { cluster: cluster.clone(), metrics, audit, timeouts: Default::default() };
        let ((by_catalog, requests), gone) = (mpsc::unbounded_channel(), Arc::<Mutex<Gone>>::default());
        let late = LateZonesJob { cluster, gone: Arc::clone(&gone) };
        let (requests, renewed, known) = ((notified, requests).into(), Mutex::default(), Mutex::default());
        (RefreshJob { refresher, requests, by_catalog, renewed, known, gone, states }, late)
    }

    /// The task that notices the return of unreachable primaries.
    pub(super) fn probes(&self) -> impl Future<Output = ()> + use<> {
        let (timeouts, cluster) = (Arc::clone(&self.refresher.timeouts), self.refresher.cluster.clone());
        async move { timeouts.probe(&cluster).await }
    }

    /// Applies a new version of a catalog zone to its member zones.
    fn note_members(&self, Refreshed { look_at, gone, .. }: Refreshed) {
        if !gone.is_empty() {
            let mut known = self.gone.lock();
            known.zones.extend(gone.into_iter().map(|(zone, source)| (zone, (Instant::now(), source))));
            known.seen = None;
        }
        for (zone, is_renewed) in look_at {
            self.renewed.lock().extend(is_renewed.then(|| zone.clone()));
            // The job owns the receiver.
            let _ = self.by_catalog.send(zone);
        }
    }

    /// How long no primary of a zone has answered, according to the node that has refreshed it so far.
    fn silence(&self, zone: &Name) -> Duration {
        let configuration = self.refresher.cluster.configuration();
        let since = configuration.silent().get(zone).and_then(|since| since.last().copied());
        since.map_or(Duration::ZERO, |since| unix_time().saturating_sub(Duration::from_secs(since)))
    }

    /// Records for all nodes how long no primary of a zone has answered, and whether the zone has expired as a result
    /// (RFC 1034 §4.3.5).
    fn note_silence(&self, zone: &Name, silence: Option<Duration>, is_expired: bool) {
        let configuration = self.refresher.cluster.configuration();
        let noted = configuration.silent().get(zone).into_iter().flatten();
        let noted: Vec<String> = noted.map(|since| format!("{zone} {since}")).collect();
        match silence {
            Some(silence) if noted.is_empty() => {
                let since = unix_time().saturating_sub(silence).as_secs();
                self.configure(SharedFactKind::Silent, Vec::new(), vec![format!("{zone} {since}")]);
            }
            None if !noted.is_empty() => self.configure(SharedFactKind::Silent, noted, Vec::new()),
            _ => {}
        }
        let was_expired = configuration.expired().contains(zone);
        if is_expired && !was_expired {
            tracing::error!(%zone, "no primary of a secondary zone has answered until it expired; queries get SERVFAIL");
            self.configure(SharedFactKind::Expired, Vec::new(), vec![zone.to_string()]);
        } else if !is_expired && was_expired {
            self.configure(SharedFactKind::Expired, vec![zone.to_string()], Vec::new());
        }
    }

    /// The same after a failure, on one node. Those of other nodes would keep renewing the fact, and with it the attempts of all.
    async fn note_failure(&self, zone: &Name, silence: Duration, is_expired: bool) {
        let status = self.refresher.cluster.status_handle.members().await;
        if choose_member(zone, status.names_alive()) == Some(&status.name) {
            self.note_silence(zone, Some(silence), is_expired);
        }
    }

    fn configure(&self, kind: SharedFactKind, remove: Vec<String>, add: Vec<String>) {
        // If the node is busy, the next look at the primary repeats it.
        let _ = self.refresher.cluster.commands.try_send((Command::facts(kind, remove, add), oneshot::channel().0));
    }
}

impl Job for RefreshJob {
    type Key = SecondaryZone;
    type State = Followed;
    type Error = RefreshError;
    const NAME: &'static str = "secondary zone refresh";
    const LIMITS: Limits = Limits { total: MAX_TRANSFERS, per_lane: MAX_FROM_PRIMARY };
    const BACKOFF: Backoff = Backoff { first: FIRST_RETRY, longest: LAST_RETRY };
    const HAS_OWN_NOTICE: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<SecondaryZone> {
        let before = std::mem::replace(&mut *self.known.lock(), zones.clone());
        // The serials of another catalog's primary are unrelated (RFC 9432 §5.6).
        let look_at = reassigned_members(&before, zones).into_iter().map(|zone| (zone, true)).collect();
        self.note_members(Refreshed { look_at, ..Refreshed::default() });
        all_secondary_zones(zones)
    }

    fn owner(&self, zone: &SecondaryZone) -> Owner {
        let is_silent = self.refresher.cluster.configuration().silent().contains_key(&zone.origin);
        if is_silent { Owner::Ready } else { Owner::hashed(&zone.origin) }
    }

    fn label(zone: &SecondaryZone) -> Option<String> {
        Some(zone.origin.to_string())
    }

    fn lane(zone: &SecondaryZone) -> Option<SocketAddr> {
        zone.primaries.first().copied()
    }

    /// A zone that was deleted and is listed again has no version to serve meanwhile. A merge can replace a version that has expired.
    /// Another zone can have reached a silent primary.
    fn has_changed(&self, zone: &SecondaryZone, state: &Followed, zones: &ClusterSnapshot) -> bool {
        let served = zones.get(&zone.origin).map(|zone| zone.soa().serial);
        served != state.serial && (served.is_none() || state.problem.is_some())
            || state.silent.iter().any(|primary| !self.refresher.timeouts.is_failing(primary))
    }

    fn retry_after(state: &Followed) -> Option<Duration> {
        state.retry
    }

    async fn requested(&self) -> Vec<SecondaryZone> {
        let (notified, by_catalog) = &mut *self.requests.lock().await;
        let accept = |Notification { zone, primaries }| {
            primaries.into_iter().for_each(|primary| self.refresher.timeouts.clear(primary));
            zone
        };
        tokio::select! {
            Some(first) = notified.recv() => from_fn(|| notified.try_recv().ok()).chain([first]).map(accept).collect(),
            Some(first) = by_catalog.recv() => {
                let wanted: HashSet<Name> = from_fn(|| by_catalog.try_recv().ok()).chain([first]).collect();
                let all = all_secondary_zones(&self.refresher.cluster.zones.load());
                all.into_iter().filter(|zone| wanted.contains(&zone.origin)).collect()
            }
        }
    }

    fn publish(&self, states: Vec<(&SecondaryZone, &Followed)>) {
        let state = |(zone, state): (&SecondaryZone, &Followed)| MirrorState {
            origin: zone.origin.clone(),
            serial: state.serial,
            problem: state.problem.clone(),
        };
        let mut states: Vec<MirrorState> =
            states.into_iter().filter(|(_, it)| it.problem.is_some()).map(state).collect();
        states.sort_by(|a, b| a.origin.cmp(&b.origin));
        self.states.send_replace(Arc::new(states));
    }

    async fn run(&self, zone: &SecondaryZone, state: &mut Followed) -> Result<Duration, RefreshError> {
        let origin = &zone.origin;
        if state.problem.is_some() {
            // Another node may have reached a primary since this one failed, which restarts the EXPIRE timer.
            let noted = self.silence(origin);
            state.contact.take_if(|(contact, before)| noted < *before + contact.elapsed());
        }
        let (contact, silent_before) = *state.contact.get_or_insert_with(|| (Instant::now(), self.silence(origin)));
        state.is_renewed |= self.renewed.lock().remove(origin);
        let soa = || self.refresher.cluster.zones.load().get(origin).map(|zone| zone.soa().clone());
        let silence = || silent_before + contact.elapsed();
        let left = || soa().map(|soa| Duration::from_secs(soa.expire.into()).saturating_sub(silence()));
        let failing = || zone.primaries.iter().copied().filter(|primary| self.refresher.timeouts.is_failing(primary));
        // A probe can reach a primary after this attempt has skipped it.
        let mut silent = HashSet::<SocketAddr>::from_iter(failing());
        let mut refresh = pin!(self.refresher.refresh(zone, state.is_renewed));
        // The zone expires on time, also during an attempt. An EXPIRE below REFRESH counts only after a failure.
        let limit = left().filter(|left| state.problem.is_some() || !left.is_zero()).unwrap_or(Duration::MAX);
        let (result, was_late) = match timeout(limit.max(LAST_ATTEMPT), &mut refresh).await {
            Ok(result) => (result, false),
            Err(_) => {
                self.note_failure(origin, silence(), true).await;
                (refresh.await, true)
            }
        };
        silent.extend(failing());
        state.silent = if matches!(result, Err(RefreshError::Primaries(_))) { silent } else { HashSet::new() };
        let (soa, left) = (soa(), left());
        let bounded = |seconds: u32| Duration::from_secs(seconds.into()).clamp(LEAST_REFRESH, MOST_REFRESH);
        (state.serial, state.retry) = soa.as_ref().map(|soa| (soa.serial, bounded(soa.retry))).unzip();
        match result {
            Ok(mut refreshed) => {
                (state.contact, state.problem, state.is_renewed) =
                    (Some((Instant::now(), Duration::ZERO)), None, false);
                if let Some(left_out) = refreshed.left_out.take().filter(|new| state.left_out.as_ref() != Some(new)) {
                    tracing::warn!(zone = %origin, %left_out, "records that no zone can have were left out");
                    state.left_out = Some(left_out);
                }
                self.note_silence(origin, None, false);
                self.note_members(refreshed);
                // The fact about the expiry may not be published yet. The next refresh removes it then.
                Ok(soa.filter(|_| !was_late).map_or(LEAST_REFRESH, |soa| bounded(soa.refresh)))
            }
            // A primary zone does not expire.
            Err(error @ RefreshError::Displaced) => {
                (state.contact, state.problem) = (None, Some(error.to_string()));
                self.note_silence(origin, None, false);
                Err(error)
            }
            Err(error) => {
                let (is_expired, problem) = (left == Some(Duration::ZERO), error.to_string());
                if !is_expired {
                    state.retry = state.retry.min(left);
                }
                // A primary that was skipped may have returned already.
                if !state.silent.is_empty() {
                    state.retry = state.retry.min(Some(SKIP_TIME));
                }
                self.note_failure(origin, silence(), is_expired).await;
                if state.problem.replace(problem.clone()).as_ref() != Some(&problem) {
                    let served = if soa.is_some() { "its last version is served" } else { "it is not served yet" };
                    tracing::warn!(zone = %origin, problem, "a secondary zone was not refreshed; {served}");
                }
                Err(error)
            }
        }
    }
}

impl LateZonesJob {
    /// The zones to delete, each with the source for the history.
    fn deletions(&self) -> Vec<(Name, EditSource)> {
        let (mut gone, zones) = (self.gone.lock(), self.cluster.zones.load());
        gone.zones.retain(|_, (at, _)| at.elapsed() < LONGEST_TRANSFER);
        if gone.zones.is_empty() || gone.seen.replace(zones.generation()) == Some(zones.generation()) {
            return Vec::new();
        }
        // One that is listed again may leave in another way.
        all_secondary_zones(&zones).iter().for_each(|zone| drop(gone.zones.remove(&zone.origin)));
        let with_source = |zone: Name| gone.zones.get(&zone).map(|(_, source)| (zone, source.clone()));
        abandoned_zones(&zones).into_iter().filter_map(with_source).collect()
    }
}

impl Job for LateZonesJob {
    type Key = ();
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "removal of former catalog members";

    /// A zone can also arrive after its catalog was removed.
    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, CommandFailed> {
        let mut result = Ok(Duration::from_millis(250));
        for (zone, source) in self.deletions() {
            tracing::info!(%zone, reason = source.note, "a zone that was on its way is deleted");
            if let Err(error) = delete_members(&self.cluster, &[zone].into(), &source).await {
                self.gone.lock().seen = None;
                result = result.and(Err(error));
            }
        }
        result
    }
}
