//! A machine whose disk fills up while others make large edits: its memory must not grow with them, and when there is
//! room again it must soon serve the newest version.

use std::time::Duration;

use grapevine_node::node::Node;
use rand::RngExt;

use crate::network::Network;
use crate::oracle::origin;
use crate::script::Run;

/// The number of large edits. Together they have several times the bytes that may wait in memory.
const EDITS: u32 = 60;
/// The time between two of them.
const PAUSE: Duration = Duration::from_millis(250);
/// The most bytes that may wait for a node's disk: the limit, and the changes that exceeded it.
const MOST_WAITING: usize = 2 << 20;
/// How long the machine may take once there is room.
const CATCH_UP: Duration = Duration::from_secs(10);

impl Run {
    /// Fills the disk of one machine, and checks its memory and the time that it takes to catch up.
    pub fn fill_a_disk(&mut self) {
        let zone = origin("corp.example.");
        let serving = |run: &Run, index: usize| run.world.machines[index].served.get(&zone).map(|zone| zone.serial());
        let full = self.world.machines.len() - 1;
        if (0..=full).any(|index| serving(self, index).is_none()) {
            return;
        }
        self.world.report.count("disks filled by edits from elsewhere");
        let network = std::mem::replace(&mut self.world.network, Network::good());
        // Some disks have room for the zone and not for all its edits, and others for hardly anything.
        let room = self.world.rng.random_range(0..600_000);
        let disk = &mut self.world.machines[full].disk;
        disk.capacity = Some(disk.used() + room);
        for edit in 0..EDITS {
            self.edit_largely(edit as usize % full, &zone);
            self.edit_zone(edit as usize % full, &origin("edge.example."));
            self.pass(PAUSE);
            let machine = &self.world.machines[full];
            let waiting = machine.node.as_ref().map_or(0, Node::waiting_bytes).max(machine.disk.most_pending);
            if waiting > MOST_WAITING {
                let message = format!("after {edit} large edits, {waiting} bytes wait for the disk of node {full}");
                return self.world.oracle.violations.push(message);
            }
        }
        let disk = &mut self.world.machines[full].disk;
        // Room for the edits that were missed, and not for everything that was refused as well.
        disk.capacity = Some(disk.used() + (8 << 20));
        self.pass(CATCH_UP);
        let (here, there) = (serving(self, full), serving(self, 0));
        if here != there {
            let message = format!("{CATCH_UP:?} after there was room node {full} serves {here:?} and not {there:?}");
            self.world.oracle.violations.push(message);
        }
        self.world.machines[full].disk.capacity = None;
        self.world.network = network;
    }
}
