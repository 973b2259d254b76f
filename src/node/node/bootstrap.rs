//! The first minutes of a node: whether its zone files or the cluster's zones are right.
//!
//! A node answers from its zone files as soon as they are read; such zones are *provisional*. A node that joins nobody
//! then starts a cluster and imports them. A node that joins waits until it has compared its zones with a member's: the
//! cluster's zones win, and files of zones that the cluster never had are imported. If several joining nodes find only
//! each other, the one with the lowest address starts the cluster. So does a node whose seeds name only itself, and one that discovers
//! nobody in its LAN. Their zones yield to a cluster that appears later: see `yielding` in the crate `replication`.
//!
//! A node that has been in a cluster and has lost its store is *returning*. Its files may be outdated, and a new cluster made from
//! them would bring deleted zones back. So it waits for a member of its cluster, and starts a new one only on a command. It does
//! not report its zones either, so that new nodes do not count it as one of them and start a cluster around it.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Change, Name, Zone, ZoneSet};
use grapevine_membership::swim::Membership;
use grapevine_replication::{
    Batch, EditOrigin, Metazone, SharedFactKind, change_shared_facts, check_content, check_receivable, copy_fact,
};

use super::outbox::Timer;
use super::state::NodeState;
use super::sync::peers::Peers;
use super::{Command, CommandError, NodeConfig, Severity};

/// How often a joining node checks whether it has to start the cluster, and a failed import is tried again.
pub(super) const CHECK_PERIOD: Duration = Duration::from_secs(1);
/// The least time that a joining node waits for a running cluster.
const GRACE: Duration = Duration::from_secs(3);
/// The same if it has no other seeds and hears nobody. Members in the LAN answer within milliseconds.
const LISTEN: Duration = Duration::from_millis(100);
/// The time without any member after which a joining node warns. It warns again after twice that time, and so on.
const WARN_ALONE: Duration = Duration::from_secs(5);

/// The most former peers that a message lists.
const MAX_NAMED: usize = 3;

/// A node's progress into a cluster.
#[derive(Debug, Default)]
pub(super) struct Bootstrap {
    /// Whether the node looks for a cluster, by seeds or in its LAN.
    joins: bool,
    /// The value of `waited` since which all seeds are known.
    has_seeds_since: Option<Duration>,
    /// Whether the node waits for [`super::Event::SettingsApplied`].
    awaits_settings: bool,
    /// The members of the cluster that the node was in before it lost its store.
    former_peers: Vec<SocketAddr>,
    is_done: bool,
    /// The zones in the files, from the first reading until they are imported or lose to the cluster's zones.
    files: Option<Vec<Zone>>,
    /// Whether any of them has a marker.
    has_markers: bool,
    /// Whether this node has started its cluster.
    is_founder: bool,
    provisional: Arc<ZoneSet>,
    waited: Duration,
    warn_at: Duration,
}

impl Bootstrap {
    pub(super) fn new(config: &NodeConfig, former_peers: Vec<SocketAddr>, is_done: bool) -> Bootstrap {
        let joins = config.joins || config.settings.discover;
        Bootstrap { joins, former_peers, is_done, warn_at: WARN_ALONE, ..Bootstrap::default() }
    }

    /// See [`super::Node::await_settings`].
    pub(super) fn await_settings(&mut self) -> bool {
        self.awaits_settings = !self.is_done && (self.joins || self.is_returning());
        self.awaits_settings
    }

    /// Notes whether all seeds are known.
    pub(super) fn note_seeds(&mut self, are_all: bool) {
        self.has_seeds_since = are_all.then_some(self.has_seeds_since.unwrap_or(self.waited));
    }

    /// Whether the replica's zones are right, not the files.
    pub(super) fn is_done(&self) -> bool {
        self.is_done
    }

    /// Whether the node has lost its store and waits for the cluster that it was in.
    pub(super) fn is_returning(&self) -> bool {
        !self.is_done && !self.former_peers.is_empty()
    }

    /// The status message of a returning node, with the remedies.
    fn problem(&self) -> Option<String> {
        self.is_returning().then(|| {
            let named: Vec<String> = self.former_peers.iter().take(MAX_NAMED).map(ToString::to_string).collect();
            format!(
                "this node was in a cluster and has lost its store. It answers from its zone files, which may be outdated, and \
                 accepts no edits until it reaches a member that has the cluster's zones (last known: {}). Start one, or name one \
                 with --join. If no such member is left, `grapevine member new-cluster` starts a new cluster from these files",
                named.join(", ")
            )
        })
    }

    /// Whether a command that comes now is made or can wait: most nodes have reached their cluster in a moment.
    pub(super) fn accepts_commands(&self) -> bool {
        self.is_done || self.waited < GRACE
    }

    /// The zones to serve: the replica's, and those of the files that the replica lacks.
    pub(super) fn served(&self, replicated: &Arc<ZoneSet>) -> Arc<ZoneSet> {
        if self.is_done && self.provisional.is_empty() && !self.awaits_settings {
            return replicated.clone();
        }
        let mut zones =
            ZoneSet::new(self.provisional.iter().chain(replicated.iter().filter(|_| self.is_done)).cloned());
        zones.is_incomplete = self.awaits_settings || !self.is_done && (self.joins || self.is_returning());
        Arc::new(zones)
    }

    /// The zones that are served from files alone.
    pub(super) fn provisional(&self) -> impl Iterator<Item = &Arc<Zone>> {
        self.provisional.iter()
    }

    /// Whether this zone is served from its file alone.
    pub(super) fn is_provisional(&self, origin: &Name) -> bool {
        self.provisional.get(origin).is_some()
    }

    /// Stops serving files of zones that the metazone lists by now, or lists as deleted.
    pub(super) fn end_provisional(&mut self, metazone: &Metazone) {
        if self.is_done {
            self.keep_provisional(|origin| metazone.of(origin).next().is_none() && metazone.stub(origin).is_none());
        }
    }

    fn keep_provisional(&mut self, is_kept: impl Fn(&Name) -> bool) {
        if self.provisional.iter().any(|zone| !is_kept(zone.origin())) {
            let kept = self.provisional.iter().filter(|zone| is_kept(zone.origin()));
            self.provisional = Arc::new(ZoneSet::new(kept.cloned()));
        }
    }
}

impl NodeState {
    /// Serves the zone files, unless the node has zones already.
    pub(super) fn serve_provisionally(&mut self, files: &[Zone]) {
        if !self.bootstrap.is_done && self.bootstrap.provisional.is_empty() {
            self.bootstrap.provisional = Arc::new(ZoneSet::new(files.iter().map(|zone| Arc::new(zone.as_written()))));
            self.publish();
        }
    }

    /// Serves the zone files and keeps them for their import. Returns whether this node starts a cluster from them at once.
    pub(super) fn serve_files(&mut self, files: Vec<Zone>) -> bool {
        if self.bootstrap.is_done {
            return false;
        }
        self.serve_provisionally(&files);
        self.bootstrap.has_markers = files.iter().any(|zone| zone.version() != [0; 8]);
        self.bootstrap.files = Some(files);
        if let Some(problem) = self.bootstrap.problem() {
            self.out.report(Severity::Warn, problem);
        }
        !self.bootstrap.joins && !self.bootstrap.is_returning()
    }

    /// Checks an operator's command to start a cluster from the zone files.
    pub(super) fn check_new_cluster(&self, peers: &Peers) -> Result<(), CommandError> {
        let has_zones = |addr: &SocketAddr| peers.get(*addr).is_some_and(|peer| peer.initialised);
        if self.bootstrap.is_done || self.alive().iter().any(has_zones) {
            return Err(CommandError::HasCluster);
        }
        if self.bootstrap.files.is_none() { Err(CommandError::NotInitialised) } else { Ok(()) }
    }

    /// Ends the bootstrap, once the files are read: from now on the replica's zones are right. Returns the zones to
    /// import.
    pub(super) fn end_bootstrap(&mut self, is_founder: bool) -> Option<Vec<Zone>> {
        let files = self.bootstrap.files.take().filter(|_| !self.bootstrap.is_done)?;
        (self.bootstrap.is_done, self.bootstrap.is_founder) = (true, is_founder);
        self.facts.initialised = true;
        self.persist_facts();
        let unknown: Vec<Zone> = files.into_iter().filter(|content| self.may_import(content)).collect();
        let origins: BTreeSet<&Name> = unknown.iter().map(Zone::origin).collect();
        self.bootstrap.keep_provisional(|origin| origins.contains(origin));
        Some(unknown)
    }

    /// Lets the node answer about all names.
    pub(super) fn end_wait_for_settings(&mut self) {
        self.bootstrap.awaits_settings = false;
        self.publish();
    }

    /// The facts by which imported zones yield to a cluster that this node does not know yet.
    pub(super) fn import_facts(&self, zones: &[Zone]) -> Vec<Change> {
        let Bootstrap { joins, is_founder, .. } = self.bootstrap;
        // Among nodes that discover each other, the founder need not be the one with the files.
        let is_young = self.replica.metazone().members().next().is_none() && self.config.settings.discover
            || !self.replica.facts(SharedFactKind::Tentative).is_empty();
        let fact = format!("{} {}", self.config.name, self.out.now().wall_ms);
        let tentative = change_shared_facts(SharedFactKind::Tentative, &[], &[fact]);
        tentative.into_iter().filter(|_| joins && (is_founder || is_young)).chain(self.copy_facts(zones)).collect()
    }

    /// The facts that these zones are copies, if this node has started its cluster from files with markers.
    pub(super) fn copy_facts<'z>(&self, zones: impl IntoIterator<Item = &'z Zone>) -> Vec<Change> {
        let is_rebuilt = self.bootstrap.is_founder && self.bootstrap.has_markers;
        let is_copy = |zone: &&Zone| is_rebuilt && self.replica.metazone().stub(zone.origin()).is_none();
        zones.into_iter().filter(is_copy).map(copy_fact).collect()
    }

    /// The command after which no zone is tentative, if these batches of this node are a user's edit.
    pub(super) fn establish(&self, batches: &[Arc<Batch>]) -> Option<Command> {
        let is_import =
            |it: &Batch| it.source.origin == EditOrigin::File && it.incarnation == self.replica.metazone_id();
        batches.iter().find(|batch| batch.source.origin != EditOrigin::System && !is_import(batch))?;
        let remove = Some(self.replica.facts(SharedFactKind::Tentative)).filter(|facts| !facts.is_empty())?;
        Some(Command::facts(SharedFactKind::Tentative, remove, Vec::new()))
    }

    fn may_import(&mut self, content: &Zone) -> bool {
        if let Err(error) = check_content(content).and_then(|()| check_receivable(content)) {
            self.out.report(Severity::Warn, format!("a zone file is not imported: {error}"));
            return false;
        }
        // A zone that the cluster deleted is known too: an old file must not bring it back.
        let (origin, metazone) = (content.origin(), self.replica.metazone());
        let (exists, is_deleted) = (metazone.of(origin).next().is_some(), metazone.stub(origin).is_some());
        if is_deleted && !exists {
            let message = format!("zone {origin} was deleted in this cluster, so its file here is not imported");
            self.out.report(Severity::Warn, message);
        }
        let checked = self.check_new_zone(content).and_then(|()| self.check_privacy(content));
        let refused = checked.err().filter(|_| !exists && !is_deleted);
        if let Some(refused) = &refused {
            self.out.report(Severity::Warn, format!("the file of zone {origin} is not imported: {refused}"));
        }
        !exists && !is_deleted && refused.is_none()
    }

    /// Why the node waits for its cluster, with the remedies.
    pub(super) fn bootstrap_problem(&self) -> Option<String> {
        let (bootstrap, me) = (&self.bootstrap, self.config.gossip);
        let is_alone = self.membership.alive_count() == 0 && self.membership.duplicate().is_none();
        if bootstrap.is_done || bootstrap.is_returning() || !bootstrap.joins || bootstrap.waited < GRACE || !is_alone {
            return bootstrap.problem();
        }
        let seeds =
            self.swim.read(|membership| Vec::from_iter(membership.seeds().iter().copied().filter(|it| *it != me)));
        let cause = match seeds.iter().find(|seed| me.ip().is_loopback() && !seed.ip().is_loopback()) {
            Some(seed) => format!(
                "this node gossips on the loopback address {me}, from which it cannot reach {seed}. Give it a key with \
                 --key-file, and leave --gossip out or set it to an address of the network"
            ),
            None if seeds.is_empty() => "this node has no gossip address yet, or a --join name does not resolve; the log has the cause".to_owned(),
            None => "no node to join has answered yet. Check that one runs at a --join address, that UDP and TCP reach it, and \
                     that both have the same key and cluster name"
                .to_owned(),
        };
        Some(format!("{cause}. If there is no cluster yet, `grapevine member new-cluster` starts one on this node"))
    }

    /// Sets the timer for [`NodeState::may_start_cluster`].
    pub(super) fn arm_bootstrap(&mut self) {
        self.out.arm(self.check_period(), Timer::Bootstrap);
    }

    fn check_period(&self) -> Duration {
        if self.config.settings.discover && self.bootstrap.waited < GRACE { LISTEN / 10 } else { CHECK_PERIOD }
    }

    /// Decides whether this node has to start the cluster that it looks for: only nodes without zones are there, and this is the
    /// first of them.
    pub(super) fn may_start_cluster(&mut self, peers: &Peers) -> bool {
        self.bootstrap.waited += self.check_period();
        self.arm_bootstrap();
        if let Some(problem) = self.bootstrap_problem().filter(|_| self.bootstrap.waited >= self.bootstrap.warn_at) {
            self.bootstrap.warn_at *= 2;
            self.out.report(Severity::Warn, problem);
        }
        let (alive, me, waited) = (self.alive(), self.config.gossip, self.bootstrap.waited);
        let is_new = |addr: &SocketAddr| peers.get(*addr).is_some_and(|peer| peer.root.is_some() && !peer.initialised);
        if self.bootstrap.is_returning() || self.membership.duplicate().is_some() || !alive.iter().all(is_new) {
            return false;
        }
        if !alive.is_empty() {
            self.levels.founded_at = Some(self.out.now().mono);
        }
        // A node that is not among its own seeds was told to join others.
        let has_heard_all =
            |it: &Membership| !it.has_silent_seed() && (it.seeds().is_empty() || it.seeds().contains(&me));
        let has_listened =
            self.bootstrap.has_seeds_since.is_some_and(|since| waited >= since + LISTEN || !alive.is_empty());
        let has_waited = has_listened && self.swim.read(has_heard_all) || waited >= GRACE && !alive.is_empty();
        let starts = has_waited && self.bootstrap.files.is_some() && alive.iter().all(|addr| *addr > me);
        if starts {
            self.out.report(Severity::Info, "no member has zones yet: this node starts the cluster".to_owned());
        }
        starts
    }
}
