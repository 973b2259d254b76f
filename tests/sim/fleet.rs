//! A cluster with one zone, for tests and measurements of membership.

use std::time::Duration;

use grapevine_dns::zone::{Change, Name};
use grapevine_membership::swim::MemberState;
use grapevine_node::node::{Command, DirectEdit, Edit, NodeStatus, Ticket, Wait};
use grapevine_replication::{EditOrigin, EditSource, EditTerms};

use crate::network::Network;
use crate::oracle::origin;
use crate::workload::{a_record, content};
use crate::world::World;

pub const ZONE: &str = "corp.example.";
pub const SECOND: Duration = Duration::from_secs(1);

/// The machines of a cluster, which all run at first.
pub struct Fleet {
    pub world: World,
    edits: u32,
}

impl Fleet {
    /// Machines that are not started yet. The first has the zone.
    pub fn new(seed: u64, count: usize, network: Network) -> Fleet {
        let mut world = World::new(seed, count, network, std::env::var_os("GRAPEVINE_SIM_TRACE").is_some());
        world.machines[0].files.push(content(ZONE, 1));
        Fleet { world, edits: 0 }
    }

    /// Starts the nodes one after another, and waits until all know each other.
    pub fn form(mut self) -> Fleet {
        for index in 0..self.size() {
            self.start(index);
            self.pass(Duration::from_millis(137));
        }
        self.until("the cluster forms", 60 * SECOND, Fleet::is_whole);
        self.pass(10 * SECOND);
        self
    }

    pub fn size(&self) -> usize {
        self.world.machines.len()
    }

    /// Starts a node. The first one is the seed of all others.
    pub fn start(&mut self, index: usize) {
        self.world.start(index, &[0][..index.min(1)]);
    }

    /// Advances the time. Panics if an oracle has found a violation.
    pub fn pass(&mut self, time: Duration) {
        self.world.run_until(self.world.now + time);
        let violations = &self.world.oracle.violations;
        assert!(violations.is_empty(), "{} violations, the first: {}", violations.len(), violations[0]);
    }

    /// Advances the time until a fact is true, and returns how long that took.
    pub fn until(&mut self, what: &str, limit: Duration, is_so: impl Fn(&Fleet) -> bool) -> Duration {
        let began = self.world.now;
        while !is_so(self) {
            let waited = self.world.now - began;
            assert!(waited < limit, "not within {limit:?}: {what}");
            self.pass((waited / 50).clamp(Duration::from_millis(10), SECOND));
        }
        self.world.now - began
    }

    pub fn node_status(&self, index: usize) -> NodeStatus {
        let machine = &self.world.machines[index];
        machine.node.as_ref().expect("the node runs").node_status(machine.clock(self.world.now))
    }

    /// The machines whose nodes run.
    pub fn running(&self) -> impl Iterator<Item = usize> {
        (0..self.size()).filter(|index| self.world.machines[*index].is_up())
    }

    /// The number of members in a state at a node, itself included.
    pub fn count(&self, at: usize, state: MemberState) -> usize {
        self.node_status(at).members.iter().filter(|member| member.state == state).count()
    }

    /// Whether all running nodes find exactly each other alive, and know that they serve the same.
    pub fn is_whole(&self) -> bool {
        let running = self.running().count();
        self.running().all(|at| {
            let node_status = self.node_status(at);
            let live = || node_status.members.iter().filter(|member| member.state.is_active());
            live().count() == running && live().all(|member| member.state == MemberState::Alive && member.in_sync)
        })
    }

    /// Adds a new name on a node. Returns it with the ticket of the command.
    pub fn edit(&mut self, at: usize, wait: Option<Wait>) -> (Name, Ticket) {
        self.edits += 1;
        let record = a_record(&origin(ZONE), &format!("added{}", self.edits), self.edits);
        let (owner, ticket) = (record.owner.clone(), Ticket(self.edits.into()));
        let source = EditSource::new(EditOrigin::Api);
        let edit = Edit { zone: origin(ZONE), changes: vec![Change::Add(record)], serial: None, source };
        let direct = DirectEdit { edit, wait, dry_run: false, prerequisites: None, terms: EditTerms::default() };
        self.world.command(at, ticket, Command::Direct(direct));
        (owner, ticket)
    }

    /// The number of nodes that serve a name.
    pub fn serving(&self, owner: &Name) -> usize {
        let zone = origin(ZONE);
        let zones = self.world.machines.iter().filter_map(|machine| machine.served.get(&zone));
        zones.filter(|zone| zone.get(owner.as_wire()).is_some()).count()
    }
}
