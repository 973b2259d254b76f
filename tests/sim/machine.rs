//! One machine: its running node, its disk, its clock, and its faults.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::clock::Now;
use grapevine_dns::zone::{ZoneContent, ZoneSet};
use grapevine_membership::freshness::Freshness;
use grapevine_node::node::{InboundId, Node, RequestId, Ticket};
use grapevine_replication::{IncarnationId, Replica, VersionHash};
use rand::RngExt;
use rand::rngs::StdRng;

use crate::desk::Desk;
use crate::disk::{Disk, Fault};
use crate::network::addr_of;

/// The time at which every simulation begins, in milliseconds since 1970.
const EPOCH_MS: i64 = 1_790_000_000_000;

/// The role of a machine in the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It is a member, or will be one again after its next start.
    Member,
    /// It will never come back.
    Gone,
}

pub struct Machine {
    pub node: Option<Node>,
    pub standing: Standing,
    /// Whether it runs the previous release.
    pub is_old: bool,
    /// Whether its present process looks for a cluster, and whether it had members before its start.
    pub joins: bool,
    pub had_peers: bool,
    pub name: String,
    pub addr: SocketAddr,
    pub served: Arc<ZoneSet>,
    /// The zone files at its start.
    pub files: Vec<ZoneContent>,
    /// Whether a node has written them.
    pub has_markers: bool,
    /// Its zone files and their users, in runs with people.
    pub desk: Option<Desk>,
    /// The number of starts. Events for an earlier run of the process are dropped.
    pub run: u64,
    /// Decides which datagrams its present process accepts.
    pub freshness: Freshness,
    pub clock_skew_ms: i64,
    /// Nothing happens on it before this time, as while a process is stopped.
    pub paused_until: Duration,
    /// Its messages wait until this time in both directions, while its timers run: a process without enough CPU time.
    pub blocked_until: Duration,
    /// The delay of everything that reaches it.
    pub lag: Duration,
    pub disk: Disk,
    pub disk_fault: Fault,
    pub disk_is_slow: bool,
    pub disk_busy_until: Duration,
    pub disk_answers_until: Duration,
    /// An earlier copy of its disk.
    pub backup: Option<Disk>,
    /// The time of its next timer, and how often that has been set.
    pub tick_at: Option<Duration>,
    pub tick_number: u64,
    pub inbound: BTreeMap<InboundId, (usize, u64, RequestId)>,
    /// Commands that its present process has not answered.
    pub unanswered: BTreeSet<Ticket>,
}

impl Machine {
    pub fn new(index: usize, rng: &mut StdRng) -> Machine {
        Machine {
            node: None,
            standing: Standing::Member,
            is_old: false,
            joins: false,
            had_peers: false,
            name: format!("node{index}"),
            addr: addr_of(index),
            served: Arc::default(),
            files: Vec::new(),
            has_markers: false,
            desk: None,
            run: 0,
            freshness: Freshness::new(1),
            clock_skew_ms: rng.random_range(-3_600_000..3_600_000),
            paused_until: Duration::ZERO,
            blocked_until: Duration::ZERO,
            lag: Duration::ZERO,
            disk: Disk::default(),
            disk_fault: Fault::None,
            disk_is_slow: false,
            disk_busy_until: Duration::ZERO,
            disk_answers_until: Duration::ZERO,
            backup: None,
            tick_at: None,
            tick_number: 0,
            inbound: BTreeMap::new(),
            unanswered: BTreeSet::new(),
        }
    }

    pub fn clock(&self, now: Duration) -> Now {
        Now { mono: now, wall_ms: (EPOCH_MS + now.as_millis() as i64 + self.clock_skew_ms) as u64 }
    }

    pub fn is_up(&self) -> bool {
        self.node.is_some()
    }

    pub fn is_member(&self) -> bool {
        self.standing == Standing::Member
    }

    /// The versions that it knows to have been served with some serial, here or elsewhere.
    pub fn points(&self) -> Vec<(IncarnationId, VersionHash)> {
        let of = |replica: &Replica| {
            let zones = replica.summaries().into_iter().filter_map(|summary| replica.get(summary.incarnation));
            let points = zones.flat_map(|zone| {
                let incarnation = zone.state().incarnation();
                zone.latest_points(usize::MAX).into_iter().map(move |(_, version)| (incarnation, version))
            });
            points.collect()
        };
        match &self.node {
            Some(node) => of(node.replica()),
            None => of(&Replica::load(self.disk.read(), &()).0),
        }
    }

    /// How long the disk takes for one group.
    pub fn write_time(&self, rng: &mut StdRng) -> Duration {
        match self.disk_is_slow {
            true => Duration::from_millis(rng.random_range(100..1500)),
            false => Duration::from_micros(rng.random_range(100..8000)),
        }
    }

    /// Ends all its faults.
    pub fn mend(&mut self) {
        self.disk_fault = Fault::None;
        self.disk.capacity = None;
        self.disk_is_slow = false;
        self.paused_until = Duration::ZERO;
        self.lag = Duration::ZERO;
    }
}
