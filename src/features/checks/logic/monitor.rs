//! One member's part of the health checks: its probes, their schedule, and the verdicts that it writes.
//!
//! Probers keep their results to themselves. One whose results oppose the verdict asks the address's other probers for theirs,
//! and writes a new verdict if enough agree. So nothing is sent or stored while all is well.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::clock::Now;
use grapevine_dns::observation::{NameAddresses, Observation, ProbeFailure, Verdict, replace_observations};
use grapevine_dns::rendezvous::weight;
use grapevine_dns::zone::{Change, Name, Zone, ZoneSet};

use super::verdict::{flaps_after, votes_needed};
use super::{CheckedName, ProbeNetworks, ProbeTarget, Probers, TargetId, Vote, probed_zones};

/// The delay between the first probes of an address's probers, so that they do not all write the same verdict.
const STAGGER: Duration = Duration::from_millis(150);

/// Changes of observations to write, by zone.
pub type Conclusions = BTreeMap<Name, Vec<Change>>;

/// See the module.
#[derive(Debug, Default)]
pub struct CheckMonitor {
    /// The zones, the members and the networks that `targets` are derived from.
    zones: Vec<Arc<Zone>>,
    probers: Probers,
    networks: ProbeNetworks,
    targets: HashMap<TargetId, Watched>,
    /// The targets without a running probe, by the time of their next one.
    due: BTreeSet<(Duration, TargetId)>,
    /// The number of times that members became unreachable. They may find addresses dead on their own.
    partitions: u64,
    /// When that last happened.
    partitioned: Duration,
    /// The start of the latest probe that has reached its server.
    reached: Duration,
    /// The targets about which each member is to be asked.
    questions: BTreeMap<String, BTreeSet<TargetId>>,
    conclusions: Conclusions,
}

/// A target that this member probes.
#[derive(Debug)]
struct Watched {
    target: ProbeTarget,
    names: Vec<Arc<CheckedName>>,
    /// All its probers, in the order of their rank.
    probers: Vec<String>,
    /// Otherwise this member sends no probe, and votes for "works". Members with different settings thus reach a stable verdict.
    is_permitted: bool,
    progress: Progress,
}

/// The state of a target that outlasts changes of the zones and of the members.
#[derive(Debug, Default)]
struct Progress {
    /// When the next probe is due. `None` while one runs.
    next: Option<Duration>,
    started: Duration,
    vote: Option<Vote>,
    /// When the first of its consecutive failures ended.
    failing_since: Duration,
    /// Whether the latest result may still lead to a verdict.
    is_open: bool,
    /// Whether the address counted as dead for all its names after the last probe.
    was_dead: bool,
    /// The last of [`CheckMonitor::partitions`] in which this member has confirmed that the address works.
    confirmed: u64,
}

impl CheckMonitor {
    /// Takes the current written zones, members and permitted networks.
    pub fn update(&mut self, zones: &ClusterSnapshot, probers: Probers, networks: ProbeNetworks, now: Duration) {
        let checked = probed_zones(zones);
        let has_same_zones = checked.len() == self.zones.len()
            && checked.iter().zip(&self.zones).all(|(new, old)| has_same_targets(old, new));
        self.zones = checked.into_iter().cloned().collect();
        if has_same_zones && probers == self.probers && networks == self.networks {
            return;
        }
        if !probers.unreachable.is_subset(&self.probers.unreachable) {
            (self.partitions, self.partitioned) = (self.partitions + 1, now);
        }
        (self.probers, self.networks) = (probers, networks);
        let mut targets = self.own_targets();
        self.due.clear();
        for (id, watched) in &mut targets {
            let rank = watched.probers.iter().position(|name| *name == self.probers.me).unwrap_or_default();
            let first = || Progress { next: Some(now + STAGGER * rank as u32), ..Progress::default() };
            let known = self.targets.remove(id).filter(|known| known.is_permitted == watched.is_permitted);
            watched.progress = known.map_or_else(first, |known| known.progress);
            // The interval may have become shorter.
            watched.progress.next = watched.progress.next.map(|next| next.min(now + watched.target.probe.interval));
            self.due.extend(watched.progress.next.map(|next| (next, *id)));
        }
        self.targets = targets;
    }

    fn own_targets(&self) -> HashMap<TargetId, Watched> {
        let mut targets = HashMap::<TargetId, Watched>::new();
        for (zone, owner) in self.zones.iter().flat_map(|zone| zone.checked_names().map(move |owner| (zone, owner))) {
            let Some(addresses) = zone.get(owner.as_wire()).map(|entry| NameAddresses::of(zone, entry)) else {
                continue;
            };
            let Some(probe) = addresses.check.as_ref().and_then(|check| check.probe.as_ref()) else { continue };
            let name = Arc::new(CheckedName::new(zone.origin(), owner, probe));
            for address in addresses.all() {
                let probers = self.probers.of_address(address);
                if !probers.contains(&self.probers.me.as_str()) {
                    continue;
                }
                let (id, target) = name.target(address);
                let watched = targets.entry(id).or_insert_with(|| Watched {
                    target: target.clone(),
                    names: Vec::new(),
                    probers: probers.into_iter().map(str::to_owned).collect(),
                    is_permitted: self.networks.permit(address).is_ok(),
                    progress: Progress::default(),
                });
                if target.probe.interval < watched.target.probe.interval {
                    watched.target = target;
                }
                watched.names.push(Arc::clone(&name));
            }
        }
        targets
    }

    /// The number of targets that this member probes.
    pub fn target_count(&self) -> usize {
        self.targets.len()
    }

    /// Whether this member withholds verdicts, because it reaches neither another member nor a checked server.
    pub fn is_cut_off(&self) -> bool {
        let mut permitted = self.targets.values().filter(|watched| watched.is_permitted).peekable();
        let is_unreached = |vote: Vote| vote.failure.is_some_and(|failure| !failure.has_connected());
        self.probers.is_isolated()
            && permitted.peek().is_some()
            && permitted.all(|it| it.progress.vote.is_some_and(is_unreached))
    }

    /// When the next probe is due.
    pub fn next_due(&self) -> Option<Duration> {
        self.due.first().map(|(at, _)| *at)
    }

    /// The probe that has been due for longest. [`CheckMonitor::on_result`] or [`CheckMonitor::on_inconclusive`] must follow.
    pub fn start_probe(&mut self, zones: &ZoneSet, now: Now) -> Option<(TargetId, ProbeTarget)> {
        loop {
            self.next_due().filter(|at| *at <= now.mono)?;
            let (_, id) = self.due.pop_first()?;
            let watched = self.targets.get_mut(&id)?;
            (watched.progress.next, watched.progress.started) = (None, now.mono);
            if watched.is_permitted {
                return Some((id, watched.target.clone()));
            }
            watched.progress.vote = Some(Vote::UNPROBED);
            self.on_result(id, None, zones, now);
        }
    }

    /// Takes the result of a probe. `zones` are the current written zones.
    pub fn on_result(&mut self, id: TargetId, failure: Option<ProbeFailure>, zones: &ZoneSet, now: Now) {
        let Some(watched) = self.schedule_next(id, now.mono) else { return };
        let is_dead = watched.verdicts(zones).all(|(.., verdict)| verdict.is_some_and(|it| it.failure.is_some()));
        // Others have found that the address works, such as on the other side of a partition. Earlier failures no longer count.
        let is_overruled = std::mem::replace(&mut watched.progress.was_dead, is_dead) && !is_dead;
        let before = watched.progress.vote.filter(|vote| !is_overruled || vote.failure.is_none());
        watched.progress.vote = Some(Vote::after(before, failure, now.wall_ms / 1000));
        watched.progress.is_open = true;
        if before.is_none_or(|vote| vote.failure.is_none()) {
            watched.progress.failing_since = now.mono;
        }
        if watched.is_permitted && failure.is_none_or(ProbeFailure::has_connected) {
            let started = watched.progress.started;
            self.reached = self.reached.max(started);
        }
        self.confirm(id, zones);
        if self.conclude(id, None, zones, now) {
            let others = self.targets[&id].probers.iter().filter(|name| **name != self.probers.me);
            for name in others {
                self.questions.entry(name.clone()).or_default().insert(id);
            }
        }
    }

    /// Notes that a probe failed because of this machine, such as for lack of file descriptors. The member abstains.
    pub fn on_inconclusive(&mut self, id: TargetId, now: Duration) {
        if let Some(watched) = self.schedule_next(id, now) {
            watched.progress.vote = None;
        }
    }

    /// Returns the target, unless it was removed or added again while its probe ran.
    fn schedule_next(&mut self, id: TargetId, now: Duration) -> Option<&mut Watched> {
        let watched = self.targets.get_mut(&id).filter(|watched| watched.progress.next.is_none())?;
        let mut pause = watched.target.probe.interval;
        if watched.progress.vote.is_none() {
            // Spreads the probes of checks that were defined together over the interval.
            pause -= pause / 2 * (weight(&id, &self.probers.me) % 1000) as u32 / 1000;
        }
        let next = now.max(watched.progress.started + pause);
        watched.progress.next = Some(next);
        self.due.insert((next, id));
        Some(watched)
    }

    /// This member's vote on a target.
    pub fn vote(&self, id: TargetId) -> Option<Vote> {
        self.targets.get(&id)?.progress.vote
    }

    /// Takes the targets for which each member's votes are needed.
    pub fn take_questions(&mut self) -> BTreeMap<String, BTreeSet<TargetId>> {
        std::mem::take(&mut self.questions)
    }

    /// Takes another member's vote on a target.
    pub fn on_vote(&mut self, id: TargetId, member: &str, vote: Vote, zones: &ZoneSet, now: Now) {
        self.conclude(id, Some((member, vote)), zones, now);
    }

    /// Takes the changes to write. If that fails, the next probes lead to them again.
    pub fn take_conclusions(&mut self) -> Conclusions {
        std::mem::take(&mut self.conclusions)
    }

    /// Reverses the verdicts that this member's vote and another one suffice for. Returns whether others need more votes.
    fn conclude(&mut self, id: TargetId, other: Option<(&str, Vote)>, zones: &ZoneSet, now: Now) -> bool {
        let Some(watched) = self.targets.get_mut(&id).filter(|watched| watched.progress.is_open) else { return false };
        let Some(own) = watched.progress.vote else { return false };
        // The fault may be an isolated member's own, unless it has reached a server since.
        let has_reached = self.reached > watched.progress.failing_since.max(self.partitioned);
        let is_suspect = own.failure.is_some() && self.probers.is_isolated() && !has_reached;
        let (address, interval, now_s) = (watched.target.address, watched.target.probe.interval, now.wall_ms / 1000);
        let (mut needs_votes, mut has_concluded) = (false, false);
        for (name, zone, current) in watched.verdicts(zones).filter(|(.., it)| own.opposes(it.as_ref(), interval)) {
            let current = current.as_ref();
            let second = other.filter(|(_, vote)| vote.opposes(current, interval)).map(|(member, _)| member);
            let mut nodes: Vec<String> =
                second.into_iter().chain([self.probers.me.as_str()]).map(str::to_owned).collect();
            nodes.sort();
            let needed = votes_needed(current, watched.probers.len(), self.probers.quorum());
            let reversed = if nodes.len() >= needed && !is_suspect {
                let (failure, flaps) = (own.failure, flaps_after(current, now_s));
                Some(Verdict { address, probe: name.fingerprint, failure, since_s: Some(now_s), nodes, flaps })
            } else if watched.probers.len() == 1 && current.is_some_and(|works| works.nodes == nodes) {
                // This member cannot find the address dead. It withdraws its "works", which would win after the partition.
                None
            } else {
                needs_votes = true;
                continue;
            };
            has_concluded = true;
            self.conclusions.entry(name.zone.clone()).or_default().push(replacement(zone, name, address, reversed));
        }
        watched.progress.is_open = !has_concluded;
        needs_votes
    }

    /// Records once in each network partition that an address works. That wins over the other side's concurrent "dead".
    fn confirm(&mut self, id: TargetId, zones: &ZoneSet) {
        let is_partitioned = !self.probers.unreachable.is_empty();
        let Some(watched) = self.targets.get_mut(&id).filter(|it| is_partitioned && it.is_permitted) else { return };
        let is_passing = watched.progress.vote.is_some_and(|vote| vote.failure.is_none());
        if !is_passing || watched.progress.confirmed == self.partitions {
            return;
        }
        watched.progress.confirmed = self.partitions;
        for (name, zone, current) in watched.verdicts(zones) {
            let (address, probe, nodes) = (watched.target.address, name.fingerprint, vec![self.probers.me.clone()]);
            let works = match current {
                Some(Verdict { failure: Some(_), .. }) => continue,
                Some(works) => Verdict { nodes, ..works },
                None => Verdict { address, probe, failure: None, since_s: None, nodes, flaps: 0 },
            };
            self.conclusions.entry(name.zone.clone()).or_default().push(replacement(zone, name, address, Some(works)));
        }
    }
}

impl Watched {
    /// Each of its names with its zone and its current verdict.
    fn verdicts<'a>(
        &'a self,
        zones: &'a ZoneSet,
    ) -> impl Iterator<Item = (&'a CheckedName, &'a Zone, Option<Verdict>)> {
        self.names.iter().filter_map(|name| {
            let zone = zones.get(&name.zone)?;
            Some((&**name, &**zone, zone.verdict(&name.owner, self.target.address, name.fingerprint)))
        })
    }
}

/// The change that replaces all verdicts on an address at a name.
fn replacement(zone: &Zone, name: &CheckedName, address: IpAddr, verdict: Option<Verdict>) -> Change {
    let known = zone.verdicts(&name.owner, address).into_iter().map(Observation::Verdict);
    replace_observations(&name.owner, known, verdict.map(Observation::Verdict))
}

/// Whether two versions of a zone have the same addresses to probe. Most new versions only have other verdicts or other names.
fn has_same_targets(old: &Arc<Zone>, new: &Arc<Zone>) -> bool {
    if Arc::ptr_eq(old, new) {
        return true;
    }
    let targets = |zone: &Zone, owner: &Name| {
        let entry = zone.get(owner.as_wire())?;
        let check = entry.applied_check()?;
        Some((check, entry.addresses(), entry.alias().and_then(|alias| zone.alias_observation(&alias))))
    };
    let edited = old.differing(new).filter_map(|(before, after)| before.or(after)).map(|entry| entry.name());
    old.origin() == new.origin()
        && edited.chain(old.differing_observations(new)).all(|owner| targets(old, &owner) == targets(new, &owner))
}
