//! The state that the parts of a node share: its members, its zones, its disk, and the effects of the current event.

use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::registry::TABLES;
use grapevine_configuration::system_tables::LEVEL;
use grapevine_configuration::tables::Tables;
use grapevine_dns::clock::Now;
use grapevine_dns::zone::{Name, ZoneSet};
use grapevine_membership::readiness::ReadinessHistory;
use grapevine_membership::swim::{Identity, Member, Membership, Output, next_generation};
use grapevine_replication::{
    ActorId, Changed, EditSource, Facts, IncarnationId, Replica, StoredState, Write, ZoneReplica,
};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::bootstrap::Bootstrap;
use super::durability::Durability;
use super::level::Levels;
use super::outbox::Outbox;
use super::recent_roots::RecentRoots;
use super::remembered_privacy::RememberedPrivacy;
use super::shared_membership::{MembersSnapshot, SharedMembership};
use super::snapshot::Snapshot;
use super::wire::WireError;
use super::{Applied, CommandError, Effect, NodeConfig, RequestId, Severity, Ticket};

/// Up to this many live members a cluster is small: every member compares its zones with each new one at once. In a
/// larger cluster this many do, chosen at random, and the others hear of the new member by gossip.
pub(super) const SMALL_CLUSTER: usize = 32;

/// How long a node that has restarted expects to find the members that it knew: some round trips on a busy machine.
const REJOIN_TIME: Duration = Duration::from_millis(1_500);

/// See the module.
pub(super) struct NodeState {
    pub(super) config: NodeConfig,
    pub(super) facts: Facts,
    pub(super) swim: SharedMembership,
    /// The members as of the last call into `swim`.
    pub(super) membership: MembersSnapshot,
    pub(super) replica: Replica,
    /// The tables as of their last use. See [`NodeState::tables`].
    pub(super) tables: Tables,
    pub(super) levels: Levels,
    pub(super) privacy: RememberedPrivacy,
    pub(super) bootstrap: Bootstrap,
    pub(super) durability: Durability,
    pub(super) recent_roots: RecentRoots,
    pub(super) rng: StdRng,
    pub(super) out: Outbox,
    /// Members that came or went. [`super::Node`] passes them on to the parts that need to know.
    pub(super) member_events: VecDeque<Output>,
    /// Changes of the replica, each with the member that it came from. [`super::Node`] passes them on.
    pub(super) changes: VecDeque<(Changed, Option<SocketAddr>)>,
    /// Former actors of this node whose edits on their way to disk must not count.
    pub(super) disowned: BTreeSet<ActorId>,
    /// Whether a member may have edits of this node's actor that the store lacks. See [`super::authorship`].
    pub(super) is_actor_suspect: bool,
    /// The edited zones that have yielded, until the cluster's incarnations are here.
    pub(super) moving_edits: Vec<ZoneReplica>,
    pub(super) history: ReadinessHistory,
    /// The time after which a member that stays away is no longer missed.
    pub(super) absence_timeout: Option<Duration>,
    pub(super) address_problem: Option<String>,
    pub(super) started: Now,
    last_request: u64,
    /// The time until which a node that has restarted does not take the members that it has found for all of them.
    rejoins_until: Duration,
    /// Whether members came or went since their addresses were last saved.
    members_changed: bool,
}

impl NodeState {
    pub(super) fn new(config: NodeConfig, saved: StoredState, now: Now) -> NodeState {
        let mut rng = StdRng::seed_from_u64(config.seed);
        let facts = Facts { generation: next_generation(saved.facts.generation, now.wall_ms), ..saved.facts.clone() };
        let me =
            Identity { addr: config.gossip, generation: facts.generation, name: config.name.clone(), id: config.id };
        let (seeds, peers) = (config.seeds.clone(), [&facts.peers[..], &saved.former_peers].concat());
        let bootstrap = Bootstrap::new(&config, saved.former_peers.clone(), facts.initialised);
        let membership_rng = StdRng::seed_from_u64(rng.next_u64());
        let membership = Membership::new(me, config.settings.clone(), seeds, peers, membership_rng);
        let privacy = RememberedPrivacy::new(saved.private_zones.clone(), saved.is_restored);
        let (mut replica, alarms) = Replica::load(saved, &TABLES);
        replica.set_history_bytes(config.history_bytes);
        let mut out = Outbox::new(now);
        alarms.into_iter().for_each(|alarm| out.report(Severity::Error, alarm));
        let rejoins_until = if facts.peers.is_empty() { Duration::ZERO } else { now.mono + REJOIN_TIME };
        let (swim, membership) = SharedMembership::new(membership, now);
        NodeState {
            swim,
            levels: Levels::new(!facts.peers.is_empty()),
            privacy,
            bootstrap,
            durability: Durability::new(config.waiting_bytes),
            recent_roots: RecentRoots::default(),
            tables: Tables::new(&TABLES, Arc::clone(&config.sealer)),
            is_actor_suspect: facts.actor.is_some() && !facts.peers.is_empty(),
            moving_edits: Vec::new(),
            history: ReadinessHistory::default(),
            absence_timeout: None,
            address_problem: None,
            started: now,
            config,
            facts,
            membership,
            replica,
            rng,
            out,
            member_events: VecDeque::new(),
            changes: VecDeque::new(),
            disowned: BTreeSet::new(),
            last_request: 0,
            rejoins_until,
            members_changed: false,
        }
    }

    /// Calls into membership and executes its outputs, except for those that other parts must hear of.
    pub(super) fn with_membership<T>(&mut self, call: impl FnOnce(&mut Membership, Now, &mut Vec<Output>) -> T) -> T {
        self.with_swim(|swim, now, effects| swim.call(now, effects, call))
    }

    /// Handles the due timers of membership.
    pub(super) fn tick_membership(&mut self) {
        self.with_swim(|swim, now, effects| effects.extend(swim.tick(now)));
    }

    fn with_swim<T>(&mut self, call: impl FnOnce(&SharedMembership, Now, &mut Vec<Effect>) -> T) -> T {
        let mut effects = Vec::new();
        self.membership.release();
        let result = call(&self.swim, self.out.now(), &mut effects);
        effects.into_iter().for_each(|effect| self.out.push(effect));
        self.follow_membership();
        result
    }

    /// Takes over the present members, and the events that lead to them.
    pub(super) fn follow_membership(&mut self) {
        for event in self.swim.catch_up(&mut self.membership) {
            self.members_changed |= matches!(event, Output::Up(_) | Output::Left(_));
            if let Output::Removed(removed) = event
                && self.facts.peers.contains(&removed)
            {
                self.facts.peers.retain(|addr| *addr != removed);
                self.levels.removed.insert(removed);
                self.persist_facts();
            }
            self.member_events.push_back(event);
        }
        self.levels.has_had_peer |= !self.membership.roster().is_empty();
        if self.membership.alive_count() <= SMALL_CLUSTER {
            self.save_peers();
        }
    }

    /// Saves the addresses by which the cluster can be found again, if members came or went.
    pub(super) fn save_peers(&mut self) {
        if !std::mem::take(&mut self.members_changed) {
            return;
        }
        let listed = self.membership.roster().iter().filter(|member| !member.is_forgotten());
        let peers: Vec<SocketAddr> = listed.map(|member| member.identity.addr).chain(self.unreached()).collect();
        if peers != self.facts.peers {
            self.facts.peers = peers;
            self.persist_facts();
        }
    }

    /// The members of the node's last run that it has no news of. Only their addresses are known, and those may have changed. So
    /// they count until the node has as many members as before, or has the roster of a current one. During an upgrade all count,
    /// because they may run the previous release.
    pub(super) fn unreached(&self) -> impl Iterator<Item = SocketAddr> {
        let (roster, peers) = (self.membership.roster(), &self.facts.peers);
        let count = if roster.is_empty() || self.levels.stored < LEVEL {
            peers.len()
        } else if self.history.has_caught_up() {
            0
        } else {
            peers.len().saturating_sub(roster.iter().filter(|member| !member.is_forgotten()).count())
        };
        peers.iter().copied().filter(|addr| roster.get(*addr).is_none()).take(count)
    }

    /// Whether an absence that began at this time has lasted for the absence timeout.
    pub(super) fn has_timed_out(&self, since_ms: u64) -> bool {
        let absence = Duration::from_millis(self.out.now().wall_ms.saturating_sub(since_ms));
        self.absence_timeout.is_some_and(|timeout| absence >= timeout)
    }

    /// Whether a member of the last run is unreached, or such a member is away and still expected.
    pub(super) fn misses(&self, is_meant: impl Fn(&Member) -> bool) -> bool {
        let is_away = |it: &Member| !it.state.is_active() && !it.is_forgotten() && !self.has_timed_out(it.since_ms);
        self.unreached().next().is_some() && !self.has_timed_out(self.started.wall_ms)
            || self.membership.roster().iter().any(|member| is_away(member) && is_meant(member))
    }

    /// Why the cluster refuses this node, with the remedy.
    pub(super) fn rejection(&self) -> Option<String> {
        self.membership.duplicate().map(str::to_owned).or_else(|| self.refusal())
    }

    /// The gossip addresses of the live members, without this node.
    pub(super) fn alive(&self) -> Vec<SocketAddr> {
        self.membership.alive().map(|member| member.addr).collect()
    }

    /// Whether this node has just restarted and has not yet compared its zones with a member, so that it does not know
    /// who else is alive.
    pub(super) fn is_rejoining(&self) -> bool {
        self.out.now().mono < self.rejoins_until
    }

    /// Notes that this node has found its cluster.
    pub(super) fn has_rejoined(&mut self) {
        self.rejoins_until = Duration::ZERO;
    }

    /// Whether a live member has this gossip address.
    pub(super) fn is_member(&self, addr: SocketAddr) -> bool {
        self.membership.roster().get(addr).is_some_and(|member| member.state.is_active())
    }

    /// Treats a member that is down as having left.
    pub(super) fn forget(&mut self, ticket: Ticket, member: &str) {
        let mut is_known = self.with_membership(|membership, now, out| membership.forget(member, now, out));
        let unreached = self.unreached().find(|addr| addr.to_string() == member);
        if let Some(addr) = unreached {
            self.with_membership(|membership, now, out| membership.forget_address(addr, now, out));
            is_known = true;
        } else if is_known {
            self.members_changed = true;
            self.save_peers();
        }
        let result = match is_known {
            true => Ok(Applied { changed: true, is_served: true, ..Applied::default() }),
            false => Err(CommandError::NoSuchMember(member.to_owned())),
        };
        self.out.push(Effect::Done { ticket, result });
    }

    /// Whether this node is the one live member that does a job for a zone which one member has to do. If two members
    /// take themselves for it, both do the same, which is harmless.
    pub(super) fn is_in_charge_of(&self, zone: &Name) -> bool {
        let weight = |addr: SocketAddr| {
            *blake3::Hasher::new().update(zone.as_wire()).update(addr.to_string().as_bytes()).finalize().as_bytes()
        };
        let mine = weight(self.config.gossip);
        self.membership.alive().all(|member| weight(member.addr) <= mine)
    }

    /// The source of an edit that this node accepts, with the node's name.
    pub(super) fn with_node_name(&self, source: &EditSource) -> EditSource {
        EditSource { node: self.config.name.clone(), is_legacy: false, ..source.clone() }
    }

    /// Names a new request to a peer.
    pub(super) fn next_request(&mut self) -> RequestId {
        self.last_request += 1;
        RequestId(self.last_request)
    }

    /// The zones to serve.
    pub(super) fn served(&self) -> Arc<ZoneSet> {
        let mut zones = self.bootstrap.served(self.replica.served());
        let private = self.private_without_rows();
        if !private.is_empty() {
            Arc::make_mut(&mut zones).remembered_private = private;
        }
        zones
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        let is_replicated = self.bootstrap.is_done();
        let snapshot = Snapshot { zones: self.served(), root: self.replica.root(), is_replicated };
        if is_replicated && self.bootstrap.provisional().next().is_none() {
            snapshot.with_older(self.replica.held_back())
        } else {
            snapshot.with_files_of(self.config.gossip)
        }
    }

    /// Serves the replica's zones as soon as they are on disk.
    pub(super) fn publish(&mut self) {
        self.bootstrap.end_provisional(self.replica.metazone());
        self.follow_privacy();
        self.recent_roots.note(self.replica.root(), self.replica.last_change());
        self.durability.publish(self.snapshot(), &mut self.out);
    }

    /// The name of an incarnation's zone. The root stands for one that is gone.
    pub(super) fn name_of(&self, incarnation: IncarnationId) -> Name {
        self.replica.get(incarnation).map_or_else(Name::root, |zone| zone.state().zone().clone())
    }

    /// Whether a change of this incarnation by another member can be accepted now.
    pub(super) fn accepts(&self, incarnation: IncarnationId) -> bool {
        let listed = || self.replica.metazone().get(incarnation).map(|member| &member.origin);
        let zone = self.replica.get(incarnation).map(|zone| zone.state().zone()).or_else(listed);
        zone.map_or(!self.durability.is_full(), |zone| self.durability.accepts(zone))
    }

    /// Writes something that is not an edit of this node, and tries until it is stored.
    pub(super) fn persist(&mut self, writes: Vec<Write>) {
        self.durability.persist(writes, &mut self.out);
    }

    pub(super) fn persist_facts(&mut self) {
        self.persist(vec![Write::Facts(self.facts.clone())]);
    }

    /// Counts a message that this node does not understand, and reports it if an operator can do something about it.
    pub(super) fn not_understood(&mut self, from: SocketAddr, error: &WireError) {
        self.out.push(Effect::Malformed);
        if let WireError::Version(level) = *error {
            if level > LEVEL && self.facts.peers.contains(&from) {
                self.levels.refused_at = Some(self.out.now().mono);
            }
            self.note_incompatible(
                from,
                Severity::Error,
                format!("messages of the node at {from} are ignored: {error}"),
            );
        }
    }
}
