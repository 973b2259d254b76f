//! The first minutes of a node: whether its zone files or the cluster's zones are right.
//!
//! A node answers from its zone files as soon as they are read; such zones are *provisional*. A node that joins nobody
//! then starts a cluster and imports them. A node that joins waits until it has compared its zones with a member's: the
//! cluster's zones win, and files of zones that the cluster never had are imported. If several joining nodes find only
//! each other, the one with the lowest address starts the cluster.
//!
//! A node that has been in a cluster and has lost its store is *returning*. Its files may be outdated, and a new cluster made from
//! them would bring deleted zones back. So it waits for a member of its cluster, and starts a new one only on a command. It does
//! not report its zones either, so that new nodes do not count it as one of them and start a cluster around it.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::outbox::Timer;
use super::state::NodeState;
use super::sync::peers::Peers;
use super::{CommandError, Severity};
use crate::replica::{Catalog, check_content, check_receivable};
use crate::zone::{Name, Zone, ZoneSet};

/// How often a joining node checks whether it has to start the cluster, and a failed import is tried again.
pub(super) const CHECK_PERIOD: Duration = Duration::from_secs(1);
/// The least time that a joining node waits for a running cluster.
const GRACE: Duration = Duration::from_secs(3);
/// The time without any member after which a joining node warns. It warns again after twice that time, and so on.
const WARN_ALONE: Duration = Duration::from_secs(5);

/// The most former peers that a message lists.
const MAX_NAMED: usize = 3;

/// A node's progress into a cluster.
#[derive(Debug)]
pub(super) struct Bootstrap {
    joins: bool,
    /// The members of the cluster that the node was in before it lost its store.
    former_peers: Vec<SocketAddr>,
    is_done: bool,
    /// The zones in the files, from the first reading until they are imported or lose to the cluster's zones.
    files: Option<Vec<Zone>>,
    provisional: Arc<ZoneSet>,
    waited: Duration,
    warn_at: Duration,
}

impl Bootstrap {
    pub(super) fn new(joins: bool, former_peers: Vec<SocketAddr>, is_done: bool) -> Bootstrap {
        let (provisional, waited) = (Arc::default(), Duration::ZERO);
        Bootstrap { joins, former_peers, is_done, files: None, provisional, waited, warn_at: WARN_ALONE }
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
    pub(super) fn problem(&self) -> Option<String> {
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
        if !self.is_done {
            return self.provisional.clone();
        }
        if self.provisional.is_empty() {
            return replicated.clone();
        }
        let imported = |zone: &&Arc<Zone>| replicated.get(zone.origin()).is_none();
        Arc::new(ZoneSet::new(replicated.iter().chain(self.provisional.iter().filter(imported)).cloned()))
    }

    /// The zones that are served from files alone.
    pub(super) fn provisional(&self) -> impl Iterator<Item = &Arc<Zone>> {
        self.provisional.iter()
    }

    /// Whether this zone is served from its file alone.
    pub(super) fn is_provisional(&self, origin: &Name) -> bool {
        self.provisional.get(origin).is_some()
    }

    /// Stops serving files of zones that the catalog lists by now, or lists as deleted.
    pub(super) fn end_provisional(&mut self, catalog: &Catalog) {
        if self.is_done {
            self.keep_provisional(|origin| catalog.of(origin).next().is_none() && catalog.stub(origin).is_none());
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
    pub(super) fn end_bootstrap(&mut self) -> Option<Vec<Zone>> {
        let files = self.bootstrap.files.take().filter(|_| !self.bootstrap.is_done)?;
        self.bootstrap.is_done = true;
        self.facts.initialised = true;
        self.persist_facts();
        let unknown: Vec<Zone> = files.into_iter().filter(|content| self.may_import(content)).collect();
        let origins: BTreeSet<&Name> = unknown.iter().map(Zone::origin).collect();
        self.bootstrap.keep_provisional(|origin| origins.contains(origin));
        Some(unknown)
    }

    fn may_import(&mut self, content: &Zone) -> bool {
        if let Err(error) = check_content(content).and_then(|()| check_receivable(content)) {
            self.out.report(Severity::Warn, format!("a zone file is not imported: {error}"));
            return false;
        }
        // A zone that the cluster deleted is known too: an old file must not bring it back.
        let (origin, catalog) = (content.origin(), self.replica.catalog());
        let (exists, is_deleted) = (catalog.of(origin).next().is_some(), catalog.stub(origin).is_some());
        if is_deleted && !exists {
            let message = format!("zone {origin} was deleted in this cluster, so its file here is not imported");
            self.out.report(Severity::Warn, message);
        }
        let refused = self.refuses_new_zone(content).filter(|_| !exists && !is_deleted);
        if let Some(refused) = &refused {
            self.out.report(Severity::Warn, format!("the file of zone {origin} is not imported: {refused}"));
        }
        !exists && !is_deleted && refused.is_none()
    }

    /// Decides, once a second, whether this node has to start the cluster that it was told to join: only nodes without
    /// zones are there, and this is the first of them.
    pub(super) fn may_start_cluster(&mut self, peers: &Peers) -> bool {
        self.bootstrap.waited += CHECK_PERIOD;
        self.out.arm(CHECK_PERIOD, Timer::Bootstrap);
        if let Some(problem) = self.bootstrap.problem() {
            if self.bootstrap.waited >= self.bootstrap.warn_at {
                self.bootstrap.warn_at *= 2;
                self.out.report(Severity::Warn, problem);
            }
            return false;
        }
        let alive = self.alive();
        if alive.is_empty()
            && self.membership.duplicate().is_none()
            && self.bootstrap.joins
            && self.bootstrap.waited >= self.bootstrap.warn_at
        {
            self.bootstrap.warn_at *= 2;
            let message = "no node to join has answered yet. Check that one runs at a --join address, that UDP and \
                           TCP reach it, and that both have the same key and cluster name";
            self.out.report(Severity::Warn, message.to_owned());
        }
        let are_all_new =
            alive.iter().all(|addr| peers.get(*addr).is_some_and(|peer| peer.root.is_some() && !peer.initialised));
        if are_all_new && !alive.is_empty() {
            self.levels.founded_at = Some(self.out.now().mono);
        }
        let is_first = alive.iter().all(|addr| *addr > self.config.gossip);
        let starts = self.bootstrap.waited >= GRACE && !alive.is_empty() && are_all_new && is_first;
        if starts {
            self.out.report(Severity::Info, "no member has zones yet: this node starts the cluster".to_owned());
        }
        starts
    }
}
