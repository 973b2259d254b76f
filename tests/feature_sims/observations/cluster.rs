//! Simulated nodes with the core's health checks and alias followers, driven as the features drive them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::clock::Now;
use grapevine_dns::master::{EditLines, rdata_to_text, record_to_text};
use grapevine_dns::observation::{DerivedZones, ProbeFailure, derive, replace_observations};
use grapevine_dns::rendezvous::choose_member;
use grapevine_dns::zone::{Alias, Change, RecordType, Zone};
use grapevine_features::alias::logic::{
    AliasEnd, AliasFollower, AliasStep, TargetLookup, alias_end, stale_alias_observations,
};
use grapevine_features::checks::logic::{CheckMonitor, CheckUpkeep, ProbeNetworks, Probers};
use grapevine_node::node::{Command, DirectEdit, Edit, Ticket};
use grapevine_replication::{EditOrigin, EditSource, EditTerms, HistoryQuery, VersionVector, find_serial};

use super::model::{Model, NAMES, ORIGIN, SERVERS, first_edit};
use grapevine_sim::network::Network;
use grapevine_sim::oracle::{origin, replica_of};
use grapevine_sim::workload::content;
use grapevine_sim::world::World;

const TICK: Duration = Duration::from_millis(250);

/// The memory of one process.
#[derive(Default)]
struct Observer {
    monitor: CheckMonitor,
    upkeep: CheckUpkeep,
    followers: BTreeMap<Alias, AliasFollower>,
    derived: DerivedZones,
    /// The versions that clients got, the newest last.
    served: Vec<Arc<Zone>>,
}

pub(super) struct Cluster {
    pub(super) world: World,
    observers: Vec<Observer>,
    pub(super) dead: BTreeSet<&'static str>,
    /// The servers that a node cannot reach.
    pub(super) bad_routes: BTreeSet<(usize, &'static str)>,
    /// The nodes whose own setting permits no probes.
    pub(super) without_networks: BTreeSet<usize>,
    pub(super) outside: &'static str,
    tickets: u64,
    /// The versions that all nodes have served, as written.
    seen: Vec<(VersionVector, Arc<Zone>)>,
}

impl Cluster {
    pub(super) fn form(seed: u64, count: usize) -> Cluster {
        let mut world = World::new(seed, count, Network::good(), false);
        world.machines[0].files.push(content(ORIGIN, 1));
        let observers = (0..count).map(|_| Observer::default()).collect();
        let (dead, bad_routes, without_networks) = Default::default();
        let mut cluster = Cluster {
            world,
            observers,
            dead,
            bad_routes,
            without_networks,
            outside: SERVERS[3],
            tickets: 0,
            seen: Vec::new(),
        };
        (0..count).for_each(|node| cluster.start(node));
        cluster.pass(8);
        cluster.edit(0, &first_edit(80));
        cluster.pass(3);
        cluster
    }

    pub(super) fn start(&mut self, node: usize) {
        self.observers[node] = Observer::default();
        self.world.start(node, &Vec::from_iter(0..node));
    }

    /// Separates the nodes below this number from the others.
    pub(super) fn partition(&mut self, border: usize) {
        for (one, other) in (0..border).flat_map(|one| (border..self.observers.len()).map(move |other| (one, other))) {
            self.world.network.cut(one, other);
            self.world.network.cut(other, one);
        }
    }

    pub(super) fn written(&self, node: usize) -> Option<Arc<Zone>> {
        self.world.machines[node].served.get(&origin(ORIGIN)).cloned()
    }

    pub(super) fn edit(&mut self, node: usize, lines: &str) {
        let lines = EditLines::parse("edit", lines.as_bytes(), &origin(ORIGIN), None, Some(30)).expect("valid lines");
        self.change(node, lines.changes);
    }

    pub(super) fn change(&mut self, node: usize, changes: Vec<Change>) {
        let edit = Edit { zone: origin(ORIGIN), changes, serial: None, source: EditSource::new(EditOrigin::Api) };
        let direct = DirectEdit { edit, wait: None, dry_run: false, prerequisites: None, terms: EditTerms::default() };
        self.submit(node, Command::Direct(direct));
    }

    fn submit(&mut self, node: usize, command: Command) {
        self.tickets += 1;
        self.world.command(node, Ticket(self.tickets), command);
    }

    /// A node's answers, in the form of [`Model::answers`].
    pub(super) fn answers(&self, node: usize) -> BTreeSet<String> {
        let Some(content) = self.observers[node].served.last().map(|zone| zone.to_content()) else {
            return BTreeSet::new();
        };
        let records = content.records().filter(|it| match it.rtype {
            RecordType::A => NAMES.contains(&it.owner.to_string().as_str()),
            rtype => [RecordType::MX, RecordType::CHECK].contains(&rtype),
        });
        records.map(|it| format!("{} {}", it.owner, rdata_to_text(it.rtype, it.rdata.as_wire()))).collect()
    }

    pub(super) fn model(&self) -> Model {
        let records = self.written(0).expect("the zone").to_content().records().map(|it| record_to_text(&it)).collect();
        Model { records, dead: self.dead.clone(), outside: self.outside }
    }

    /// Lets this many seconds pass.
    pub(super) fn pass(&mut self, seconds: u64) {
        let end = self.world.now + Duration::from_secs(seconds);
        while self.world.now < end {
            self.tick();
        }
    }

    pub(super) fn tick(&mut self) {
        self.world.run_until(self.world.now + TICK);
        for node in 0..self.observers.len() {
            let machine = &self.world.machines[node];
            let (now, zones) =
                (machine.clock(self.world.now), ClusterSnapshot::default().next(Arc::clone(&machine.served)));
            let (Some(process), Some(zone)) = (&machine.node, self.written(node)) else { continue };
            let status = process.node_status(now);
            self.serve(node);
            let mut changes = self.probe(node, Probers::of(&status), now);
            if choose_member(zone.origin(), status.names_alive()) == Some(&status.name) && !status.rejoining {
                changes.extend(zone.aliases().filter_map(|alias| self.follow(node, &zone, alias, now)));
                changes.extend(stale_alias_observations(&zone));
                changes.extend(self.observers[node].upkeep.changes(&zones, &[]).into_values().flatten());
            }
            if !changes.is_empty() {
                self.world.report.count("observations");
                let edit = Edit { zone: origin(ORIGIN), changes, serial: None, source: EditSource::observation() };
                self.submit(node, Command::Edit(edit));
            }
        }
    }

    /// Derives a node's zone, and checks that an IXFR would start from the version that it has served before.
    fn serve(&mut self, node: usize) {
        let (machine, observer) = (&self.world.machines[node], &mut self.observers[node]);
        let zone = Arc::clone(observer.derived.of(&machine.served).get(&origin(ORIGIN)).expect("the zone"));
        if observer.served.last().is_some_and(|last| last.version() == zone.version()) {
            return;
        }
        let page = |older_than| {
            Some(machine.disk.history(&HistoryQuery { set: None, zone: Some(origin(ORIGIN)), older_than, limit: 10 }))
        };
        for earlier in observer.served.iter().rev().take(3).filter(|earlier| earlier.serial() < zone.serial()) {
            let Ok(Some(found)) = find_serial(zone.derived_from().unwrap_or(&zone), earlier.soa().serial, None, page)
            else {
                continue;
            };
            self.world.report.count("incremental transfers");
            if derive(&Arc::new(found), Some(&zone)).to_content() != earlier.to_content() {
                self.world.oracle.violations.push(format!("node {node}: a wrong IXFR from {}", earlier.serial()));
            }
        }
        observer.served.push(zone);
        self.check_expected_serials(node);
    }

    /// `--expect` must not pass with the serial of an earlier version, of any node, that had other written records.
    fn check_expected_serials(&mut self, node: usize) {
        let (Some(zone), Some(process)) = (self.written(node), &self.world.machines[node].node) else { return };
        let Some(version) = replica_of(process.replica(), &zone).map(|held| held.state().version().clone()) else {
            return;
        };
        let earlier =
            self.seen.iter().filter(|(known, it)| version.includes(known) && zone.is_unedited_since(it.soa().serial));
        for (_, earlier) in earlier.filter(|(_, earlier)| !earlier.has_same_content(&zone)) {
            self.world.oracle.violations.push(format!("node {node} ignores an edit after serial {}", earlier.serial()));
        }
        self.seen.push((version, zone));
    }

    fn probe(&mut self, node: usize, probers: Probers, now: Now) -> Vec<Change> {
        let zones = &ClusterSnapshot::default().next(Arc::clone(&self.world.machines[node].served));
        let monitor = &mut self.observers[node].monitor;
        let network = (!self.without_networks.contains(&node)).then(|| "127.0.68.0/24".parse().expect("a network"));
        monitor.update(zones, probers, ProbeNetworks(Vec::from_iter(network)), now.mono);
        while let Some((id, target)) = monitor.start_probe(zones, now) {
            assert!(network.is_some(), "node {node} probes an unlisted address");
            let server = SERVERS.into_iter().find(|it| *it == target.address.to_string()).expect("a server");
            let fails = self.dead.contains(server) || self.bad_routes.contains(&(node, server));
            monitor.on_result(id, fails.then_some(ProbeFailure::Refused), zones, now);
        }
        for (name, targets) in monitor.take_questions() {
            let other = self.world.machines.iter().position(|machine| machine.name == name && machine.is_up());
            let Some(other) = other.filter(|other| self.world.network.reaches(node, *other, self.world.now)) else {
                continue;
            };
            for id in targets {
                let Some(vote) = self.observers[other].monitor.vote(id) else { continue };
                self.observers[node].monitor.on_vote(id, &name, vote, zones, now);
            }
        }
        self.observers[node].monitor.take_conclusions().into_values().flatten().collect()
    }

    fn follow(&mut self, node: usize, zone: &Zone, alias: Alias, now: Now) -> Option<Change> {
        let zones = Arc::unwrap_or_clone(Arc::clone(&self.world.machines[node].served)).into();
        let look = match alias_end(&zones, zone.origin(), &alias) {
            AliasEnd::Inside(look) => look,
            AliasEnd::Outside(_) => TargetLookup::Addresses(
                [Some([self.outside.parse().expect("an address")].into()), Some([].into())],
                TICK,
            ),
        };
        let follower = self.observers[node].followers.entry(alias.clone()).or_default();
        let current = zone.about_alias(&alias.owner);
        let AliasStep::Replace(wanted) = follower.step(&alias, &current, &look, now) else { return None };
        follower.note_stored(now);
        Some(replace_observations(&alias.owner, current, wanted))
    }
}
