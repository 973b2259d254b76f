//! Mirrored zones: zones that follow a primary outside the cluster.
//!
//! One node for each zone follows the timers of the SOA (RFC 1034 §4.3.5) and transfers new versions. All nodes serve
//! them, like other whole zones. A node that receives a notification (RFC 1996) looks at the primary itself. Two nodes that
//! transfer the same version do no harm.
//!
//! If no primary answers for as long as the SOA says (EXPIRE), all nodes answer with an error. The node that follows the zone
//! notes in the cluster's catalog since when no primary answers, so that the time goes on when another node follows the zone.
//!
//! A zone that leaves the mirrored catalogs (RFC 9432) is deleted.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::incoming_zone::SkippedRecords;
use super::refresh::{Refreshed, Refresher};
use crate::audit::AuditJournal;
use crate::metrics::Metrics;
use crate::node::{Command, Configure};
use crate::ports::{CommandRequest, Published, RecentStatus, StatusHandle};
use crate::rendezvous::choose_member;
use crate::replica::{EditOrigin, EditSource, EntryEdit, Observation};
use crate::secondary::{MirrorState, MirroredZone, abandoned_zones, all_mirrored_zones};
use crate::zone::Name;

/// How often the node looks for work.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The most transfers at once, and from one primary. Primaries allow few: BIND 10 to all secondaries together. One that does
/// not answer leaves room for the zones of others.
const MAX_TRANSFERS: usize = 16;
const MAX_FROM_PRIMARY: usize = 4;
/// The bounds of the time between two looks at a primary, whatever the SOA says.
const LEAST_REFRESH: Duration = Duration::from_secs(5);
const MOST_REFRESH: Duration = Duration::from_secs(24 * 3600);
/// How long to wait after a failure before there is a SOA. The pauses become longer: the primary may be starting.
const FIRST_RETRY: Duration = Duration::from_secs(1);
const LAST_RETRY: Duration = Duration::from_secs(30);

/// How long a transfer can take that began before a zone left its catalog.
const LONGEST_TRANSFER: Duration = Duration::from_secs(3600);

/// Follows the primaries of the mirrored zones.
pub struct Mirrors {
    /// The zones that are served.
    pub zones: Arc<Published>,
    /// The node's status.
    pub status_handle: StatusHandle,
    /// Receives commands for the node.
    pub commands: mpsc::Sender<CommandRequest>,
    /// Zones whose primary has announced a change.
    pub notified: mpsc::Receiver<Name>,
    /// Receives the state of the zones that this node follows.
    pub states: watch::Sender<Arc<Vec<MirrorState>>>,
    /// The counters.
    pub metrics: Arc<Metrics>,
    /// Notes the use of keys.
    pub audit: Arc<AuditJournal>,
}

/// One zone that this node follows.
struct Followed {
    next: Instant,
    /// Whether the primary has announced a change since the last transfer began.
    is_notified: bool,
    /// Whether the next version may have any serial.
    begins_anew: bool,
    is_running: bool,
    /// When a primary last answered, or this node began to follow the zone.
    contact: Instant,
    /// How long no primary had answered before that.
    silent_before: Duration,
    /// The records that were left out last.
    left_out: Option<SkippedRecords>,
    state: MirrorState,
}

/// The zones that left their catalogs and do not stay, with the times, and what the history says about that.
type Gone = HashMap<Name, (Instant, EditSource)>;

/// A zone and the result of a look at its primaries.
type Looked = (MirroredZone, Result<Refreshed, String>);

impl Mirrors {
    /// Runs until `stop`.
    pub async fn run(mut self, stop: CancellationToken) {
        let mut followed = HashMap::<MirroredZone, Followed>::new();
        let mut wanted = HashMap::<Name, bool>::new();
        let (mut running, mut members) = (JoinSet::<Looked>::new(), RecentStatus::new(self.status_handle.clone()));
        let (mut mirrors, mut gone, mut seen) = (HashSet::new(), Gone::new(), None);
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                Some(zone) = self.notified.recv() => {
                    wanted.entry(zone).or_default();
                }
                Some(Ok((mirror, mut result))) = running.join_next(), if !running.is_empty() => {
                    if let Ok(refreshed) = &mut result && !refreshed.gone.is_empty() {
                        let (now, left) = (Instant::now(), std::mem::take(&mut refreshed.gone));
                        gone.extend(left.into_iter().map(|(zone, source)| (zone, (now, source))));
                        seen = None;
                    }
                    wanted.extend(self.note_result(&mut followed, &mirror, result));
                }
                () = sleep(LOOK_EVERY) => {}
            };
            let generation = self.zones.load().generation();
            if seen != Some(generation) {
                mirrors = all_mirrored_zones(&self.zones.load()).into_iter().collect();
                seen = Some(generation);
                gone.retain(|_, (at, _)| at.elapsed() < LONGEST_TRANSFER);
                self.delete_late(&mut gone, &mirrors);
            }
            if mirrors.is_empty() && followed.is_empty() {
                continue;
            }
            let node_status = members.get().await;
            let is_mine = |mirror: &MirroredZone| {
                choose_member(&mirror.origin, node_status.names_alive()) == Some(&node_status.name)
            };
            let count = followed.len();
            followed.retain(|mirror, followed| {
                followed.is_running || mirrors.contains(mirror) && (followed.is_notified || is_mine(mirror))
            });
            if followed.len() < count {
                self.show(&followed);
            }
            for mirror in &mirrors {
                let is_wanted = wanted.get(&mirror.origin).copied();
                if is_wanted.is_some() || !followed.contains_key(mirror) && is_mine(mirror) {
                    let entry = followed.entry(mirror.clone()).or_insert_with(|| self.follow(&mirror.origin));
                    entry.is_notified |= is_wanted.is_some();
                    entry.begins_anew |= is_wanted == Some(true);
                }
            }
            wanted.clear();
            self.start_due(&mut followed, &mut running);
        }
    }

    /// Deletes zones that came after they had left their catalogs: a transfer had begun before that, here or on another node.
    fn delete_late(&self, gone: &mut Gone, mirrors: &HashSet<MirroredZone>) {
        if gone.is_empty() {
            return;
        }
        // One that is listed again may leave in another way.
        mirrors.iter().for_each(|mirror| drop(gone.remove(&mirror.origin)));
        for zone in abandoned_zones(&self.zones.load()) {
            if let Some((_, source)) = gone.get(&zone) {
                tracing::info!(%zone, reason = source.note, "a zone that was on its way is deleted");
                // If the node is busy, the next version of any zone repeats it.
                let command = Command::Delete { zone, source: source.clone() };
                let _ = self.commands.try_send((command, oneshot::channel().0));
            }
        }
    }

    fn follow(&self, origin: &Name) -> Followed {
        let serial = self.zones.load().get(origin).map(|zone| zone.soa().serial);
        Followed {
            next: Instant::now(),
            is_notified: false,
            begins_anew: false,
            is_running: false,
            contact: Instant::now(),
            silent_before: self.silence(origin),
            left_out: None,
            state: MirrorState { origin: origin.clone(), serial, problem: None },
        }
    }

    /// Looks at the primaries of the zones that are due, those first that have waited longest.
    fn start_due(&self, followed: &mut HashMap<MirroredZone, Followed>, running: &mut JoinSet<Looked>) {
        let (now, zones) = (Instant::now(), self.zones.load());
        let mut at_primary = HashMap::<Option<SocketAddr>, usize>::new();
        let mut due = Vec::new();
        for (mirror, entry) in followed {
            // A zone that was deleted and is listed again has no version to wait with.
            let is_lost = entry.state.serial.is_some() && zones.get(&mirror.origin).is_none();
            if entry.is_running {
                *at_primary.entry(mirror.primaries.first().copied()).or_default() += 1;
            } else if entry.is_notified || is_lost || entry.next <= now {
                due.push((mirror, entry));
            }
        }
        due.sort_by_key(|(_, entry)| entry.next);
        for (mirror, entry) in due {
            let at_primary = at_primary.entry(mirror.primaries.first().copied()).or_default();
            if running.len() >= MAX_TRANSFERS || *at_primary >= MAX_FROM_PRIMARY {
                continue;
            }
            *at_primary += 1;
            (entry.is_running, entry.is_notified) = (true, false);
            let refresher = Refresher {
                zones: self.zones.clone(),
                commands: self.commands.clone(),
                audit: self.audit.clone(),
                metrics: self.metrics.clone(),
            };
            let (mirror, begins_anew) = (mirror.clone(), entry.begins_anew);
            running.spawn(async move { (mirror.clone(), refresher.refresh(mirror, begins_anew).await) });
        }
    }

    /// How long no primary of a zone has answered, according to the node that has followed it so far.
    fn silence(&self, zone: &Name) -> Duration {
        let since = self.zones.load().state().decisions().silent().get(zone).and_then(|since| since.first().copied());
        since.map_or(Duration::ZERO, |since| unix_time().saturating_sub(Duration::from_secs(since)))
    }

    /// Notes for all nodes how long no primary of a zone has answered, and whether the zone has expired by that (RFC 1034
    /// §4.3.5).
    fn note_silence(&self, zone: &Name, silence: Option<Duration>, is_expired: bool) {
        let decisions = Arc::clone(self.zones.load().state().decisions());
        let noted = decisions.silent().get(zone).into_iter().flatten();
        let noted: Vec<String> = noted.map(|since| format!("{zone} {since}")).collect();
        match silence {
            Some(silence) if noted.is_empty() => {
                let since = unix_time().saturating_sub(silence).as_secs();
                self.configure(Observation::Silent, Vec::new(), vec![format!("{zone} {since}")]);
            }
            None if !noted.is_empty() => self.configure(Observation::Silent, noted, Vec::new()),
            _ => {}
        }
        let was_expired = decisions.expired().contains(zone);
        if is_expired && !was_expired {
            tracing::error!(%zone, "no primary of a mirrored zone has answered until it expired; queries get SERVFAIL");
            self.configure(Observation::Expired, Vec::new(), vec![zone.to_string()]);
        } else if !is_expired && was_expired {
            self.configure(Observation::Expired, vec![zone.to_string()], Vec::new());
        }
    }

    fn configure(&self, kind: Observation, remove: Vec<String>, add: Vec<String>) {
        let source = EditSource::new(EditOrigin::System);
        let command = Command::Configure(Configure { edit: EntryEdit { kind, remove, add }, source });
        // If the node is busy, the next look at the primary repeats it.
        let _ = self.commands.try_send((command, oneshot::channel().0));
    }

    /// Returns the zones to look at now.
    fn note_result(
        &self,
        followed: &mut HashMap<MirroredZone, Followed>,
        mirror: &MirroredZone,
        result: Result<Refreshed, String>,
    ) -> Vec<(Name, bool)> {
        let zones = self.zones.load();
        let soa = zones.get(&mirror.origin).map(|zone| zone.soa());
        let seconds = |seconds: u32| Duration::from_secs(seconds.into()).clamp(LEAST_REFRESH, MOST_REFRESH);
        let waited = followed.get(mirror).map_or(Duration::ZERO, |entry| entry.contact.elapsed());
        let pause = match &result {
            Ok(_) => soa.map_or(LEAST_REFRESH, |soa| seconds(soa.refresh)),
            Err(_) => soa.map_or(waited.clamp(FIRST_RETRY, LAST_RETRY), |soa| seconds(soa.retry)),
        };
        if let Some(entry) = followed.get_mut(mirror) {
            if let Ok(refreshed) = &result {
                (entry.contact, entry.silent_before) = (Instant::now(), Duration::ZERO);
                // It may have been requested once more meanwhile.
                entry.begins_anew &= entry.is_notified;
                if let Some(left_out) = refreshed.left_out.as_ref().filter(|new| entry.left_out.as_ref() != Some(*new))
                {
                    tracing::warn!(zone = %mirror.origin, %left_out, "records that no zone can have were left out");
                    entry.left_out = Some(left_out.clone());
                }
            }
            let silence = result.is_err().then(|| entry.silent_before + entry.contact.elapsed());
            let expire = soa.map(|soa| Duration::from_secs(soa.expire.into()));
            self.note_silence(
                &mirror.origin,
                silence,
                silence.zip(expire).is_some_and(|(silence, expire)| silence >= expire),
            );
            let problem = result.as_ref().err().cloned();
            if let Some(problem) = problem.as_ref().filter(|problem| entry.state.problem.as_ref() != Some(*problem)) {
                let served = if soa.is_some() { "its last version is served" } else { "it is not served yet" };
                tracing::warn!(zone = %mirror.origin, problem, "a mirrored zone was not refreshed; {served}");
            }
            entry.state = MirrorState { serial: soa.map(|soa| soa.serial), problem, ..entry.state.clone() };
            (entry.next, entry.is_running) = (Instant::now() + pause, false);
        }
        self.show(followed);
        result.map(|refreshed| refreshed.look_at).unwrap_or_default()
    }

    /// Tells people about the zones that this node follows.
    fn show(&self, followed: &HashMap<MirroredZone, Followed>) {
        let mut states: Vec<MirrorState> = followed.values().map(|followed| followed.state.clone()).collect();
        states.sort_by(|a, b| a.origin.cmp(&b.origin));
        self.states.send_replace(Arc::new(states));
    }
}

/// The time since 1970.
fn unix_time() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}
