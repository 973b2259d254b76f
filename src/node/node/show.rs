//! Builds the [`NodeStatus`] of a node.

use grapevine_configuration::access::ZonePrivacy;
use grapevine_configuration::policy::imported_zone;
use grapevine_configuration::secondary::CatalogZone;
use grapevine_dns::clock::Now;
use grapevine_dns::zone::{Name, Zone};
use grapevine_membership::readiness::ReadinessState;
use grapevine_membership::swim::{Identity, Member, MemberState};
use grapevine_replication::{ZoneReplica, ZoneState};

use super::node::Node;
use super::{MemberStatus, NodeStatus, ZoneStatus};

impl Node {
    /// The status of this node, its members and its zones.
    pub fn node_status(&self, now: Now) -> NodeStatus {
        NodeStatus { zones: self.zones(now), ..self.status_of_members(now) }
    }

    /// The status without zones.
    pub fn status_of_members(&self, now: Now) -> NodeStatus {
        let mut members: Vec<MemberStatus> =
            self.state.membership.roster().iter().map(|member| self.member(member)).collect();
        let me = self.state.membership.me();
        let (report, mut warnings, health) =
            self.state.swim.read(|swim| (swim.report().cloned(), swim.path_warnings(), swim.health()));
        warnings.extend(self.state.level_warnings());
        let this_node = MemberStatus::new(me.name.clone(), me.addr, MemberState::Alive, self.state.started.wall_ms);
        members.push(MemberStatus {
            this_node: true,
            in_sync: true,
            protocol: me.level(),
            ..this_node.with_report(report)
        });
        let unreached = self.state.unreached().filter(|_| !self.state.is_rejoining());
        members.extend(unreached.map(|gossip| {
            MemberStatus::new(gossip.to_string(), gossip, MemberState::Down, self.state.started.wall_ms)
        }));
        for member in members.iter_mut().filter(|member| !member.state.is_active() && !member.is_forgotten()) {
            member.timed_out = self.state.has_timed_out(member.since_ms);
        }
        members.sort_by(|a, b| (&a.name, a.gossip).cmp(&(&b.name, b.gossip)));
        NodeStatus {
            name: self.state.config.name.clone(),
            cluster: self.state.config.cluster.clone(),
            gossip: me.addr,
            generation: me.generation,
            actor: self.state.facts.actor.map(|actor| actor.to_string()),
            initialised: self.state.durability.serves_cluster(),
            readiness: self.readiness.clone(),
            synced: self.sync.is_synced(),
            rejoining: self.state.is_rejoining(),
            problems: self.problems(),
            disk_fault: self.state.durability.disk_fault(),
            level: self.state.level(),
            warnings,
            health_score: health.score(),
            at_ms: now.wall_ms,
            members,
            zones: Vec::new(),
        }
    }

    pub(super) fn problems(&self) -> Vec<String> {
        let lock = self.readiness.reason.clone().filter(|_| self.readiness.state == ReadinessState::Locked);
        let unfit = [self.state.rejection(), self.state.address_problem.clone(), self.state.bootstrap_problem(), lock];
        let held_back = self.state.replica.held_back_versions().map(|(zone, last)| {
            let (origin, given, least) = (zone.origin(), zone.soa().serial, last.wrapping_add(1));
            format!(
                "this node does not serve the new version of {origin}, because its serial {given} is lower than the earlier \
                 {last}; give the zone serial {least} or more"
            )
        });
        let others = self.storage_problems().chain(held_back).chain(self.sync.lag(&self.state));
        unfit.into_iter().flatten().chain(others).collect()
    }

    pub(super) fn storage_problems(&self) -> impl Iterator<Item = String> {
        let durability = &self.state.durability;
        let disk = durability.failure().map(|reason| {
            let what = match durability.outdated().as_deref() {
                Some([zone]) => format!("this node cannot store the newest version of {zone}, and serves an older one"),
                Some([zone, others @ ..]) => format!(
                    "this node cannot store the newest versions of {zone} and {} other zones, and serves older ones",
                    others.len()
                ),
                _ => "this node cannot store edits, and does not serve later edits of other nodes".to_owned(),
            };
            let rest = if durability.is_full() { ". Until it can, it accepts no edits of other nodes" } else { "" };
            format!("{what}: {reason}{rest}")
        });
        let unreadable = self.state.replica.unreadable().map(|zone| {
            format!(
                "this node cannot read what it has stored of {zone}, and serves it once another member sends it; if none has \
                 it: `grapevine zone remove {zone}`, and create it again"
            )
        });
        disk.into_iter().chain(unreadable)
    }

    /// Whether all members, also those that are down, have exactly this node's versions.
    pub(super) fn is_in_sync_with_all(&self) -> bool {
        let mut members = self.state.membership.roster().iter().filter(|member| !member.is_forgotten());
        self.state.unreached().next().is_none() && members.all(|member| self.member(member).in_sync)
    }

    fn member(&self, member: &Member) -> MemberStatus {
        let root = self.state.durability.published_root();
        let Identity { name, addr, .. } = &member.identity;
        let in_sync =
            member.state.is_active() && self.sync.peers().get(*addr).is_some_and(|peer| peer.root == Some(root));
        let node_status = MemberStatus::new(name.clone(), *addr, member.state, member.since_ms);
        MemberStatus { in_sync, protocol: member.identity.level(), ..node_status.with_report(member.report().cloned()) }
    }

    /// The cluster removes the members of its own catalog zones itself, which is no drift. Nor is an edit of imported rules, which have no file.
    fn drift(&self, origin: &Name, state: &ZoneState) -> usize {
        let drift = self.state.replica.drift(state);
        let is_generated =
            || self.state.newest_tables().get::<CatalogZone>(&origin.without_view().to_string()).is_some();
        if drift > 0 && *origin != imported_zone() && !is_generated() { drift } else { 0 }
    }

    fn zones(&self, now: Now) -> Vec<ZoneStatus> {
        let live = 1 + self.state.membership.alive_count();
        let mut zones: Vec<ZoneStatus> =
            self.state.bootstrap.provisional().map(|zone| provisional_status(zone, live)).collect();
        if self.state.bootstrap.is_done() {
            let origins = self.state.replica.metazone().origins();
            let here = origins
                .filter_map(|(origin, listed)| Some((origin, self.state.replica.current(origin)?, listed.count())));
            zones.extend(here.map(|(origin, zone, count)| self.zone(origin, zone, count - 1, live, now)));
        }
        let (tables, without_rows) = (self.state.newest_tables(), self.state.private_without_rows());
        for zone in &mut zones {
            let origin = zone.origin.without_view();
            zone.private = without_rows.contains(&origin) || ZonePrivacy::of(&origin, &tables) == Some(true);
        }
        zones.sort_by(|a, b| a.origin.cmp(&b.origin));
        zones.shrink_to_fit();
        zones
    }

    fn zone(&self, origin: &Name, zone: &ZoneReplica, conflicts: usize, live: usize, now: Now) -> ZoneStatus {
        let (state, root) = (zone.state(), self.state.durability.published_root());
        // Another node's edit is not served before it is on this node's disk.
        let is_current = self.state.durability.serves(zone.snapshot());
        let published = self.state.durability.published(origin);
        let serves_the_same = |member: &&Identity| {
            let has_same_root = self.sync.peers().get(member.addr).is_some_and(|peer| peer.root == Some(root));
            has_same_root || is_current && self.sync.peers().serves(member.addr, state, &self.state.replica)
        };
        let same =
            if published.is_some() { 1 + self.state.membership.alive().filter(serves_the_same).count() } else { 0 };
        let served = published.unwrap_or(zone.snapshot());
        let silent = now.mono.saturating_sub(self.sync.last_contact()).as_secs();
        let others = self.state.membership.roster().iter().any(|member| member.state != MemberState::Left);
        ZoneStatus {
            origin: origin.clone(),
            serial: served.soa().serial,
            records: served.written_count(),
            digest: if is_current { state.digest().to_string() } else { String::new() },
            version: data_encoding::HEXLOWER.encode(&served.version()),
            incarnation: state.incarnation().to_string(),
            same_on: same,
            live,
            shadowed: zone.shadowed(),
            contested: state.contested_count(),
            drift: self.drift(origin, state),
            conflicts,
            quarantined: zone.quarantined(),
            ambiguous: zone.ambiguous(),
            signed: zone.snapshot().is_signed(),
            mirrored: self.state.replica.metazone().is_mirrored(state.incarnation()),
            private: false,
            provisional: false,
            // An overlay has no EXPIRE of its own.
            stale: others && !served.inherits_soa() && silent > u64::from(served.soa().expire),
        }
    }
}

fn provisional_status(zone: &Zone, live: usize) -> ZoneStatus {
    ZoneStatus {
        origin: zone.origin().clone(),
        serial: zone.soa().serial,
        records: zone.record_count(),
        digest: String::new(),
        version: data_encoding::HEXLOWER.encode(&zone.version()),
        incarnation: String::new(),
        same_on: 1,
        live,
        shadowed: 0,
        contested: 0,
        drift: 0,
        conflicts: 0,
        quarantined: 0,
        ambiguous: 0,
        signed: zone.is_signed(),
        mirrored: false,
        private: false,
        provisional: true,
        stale: false,
    }
}
