//! Reports machines outside the cluster that have a service address of this node.

use std::collections::BTreeMap;
use std::net::IpAddr;

use grapevine_configuration::service_address::OtherMachine;
use grapevine_io::host::wall_ms;
use grapevine_io::netlink::text_of;
use tokio::sync::watch;

use crate::election::{Hardware, Introduction};

/// The most nodes of other clusters whose names are remembered. A machine could make up names.
const MAX_NAMES: usize = 64;

/// The report, and the names in it.
pub(super) struct Others {
    report: watch::Sender<Vec<OtherMachine>>,
    names: BTreeMap<Hardware, Introduction>,
}

impl Others {
    pub(super) fn new(report: watch::Sender<Vec<OtherMachine>>) -> Others {
        Others { report, names: BTreeMap::new() }
    }

    /// A machine has an address of this node, and perhaps its MAC address.
    pub(super) fn found(&self, address: IpAddr, hardware: Hardware, is_copy: bool) {
        let since_ms = wall_ms();
        let hardware_text = text_of(&hardware);
        let mut machine =
            OtherMachine { address, hardware: hardware_text, since_ms, node: None, cluster: None, is_copy };
        if let Some(name) = self.names.get(&hardware) {
            introduce(&mut machine, name);
        }
        tracing::warn!(%address, %machine, "another machine has this service address too");
        self.report.send_modify(|known| known.push(machine));
    }

    /// It does not have the address any more.
    pub(super) fn lost(&self, address: IpAddr, hardware: Hardware) {
        let hardware = text_of(&hardware);
        self.report.send_modify(|known| {
            for machine in known.extract_if(.., |it| it.address == address && it.hardware == hardware) {
                tracing::info!(%address, %machine, "the other machine does not have this service address any more");
            }
        });
    }

    /// This node does not hold the address any more. Its next holder looks for itself.
    pub(super) fn released(&self, address: IpAddr) {
        self.report.send_modify(|known| known.retain(|machine| machine.address != address));
    }

    /// A machine says which node it is.
    pub(super) fn introduced(&mut self, hardware: Hardware, name: Introduction) {
        if self.names.get(&hardware) == Some(&name) {
            return;
        }
        if self.names.len() >= MAX_NAMES {
            self.names.pop_first();
        }
        // Anybody can forge this, so that a machine could seem to change its name all the time.
        let is_unnamed = |it: &&mut OtherMachine| it.node.is_none() && it.hardware == text_of(&hardware);
        self.report.send_modify(|known| {
            for machine in known.iter_mut().filter(is_unnamed) {
                introduce(machine, &name);
                let address = machine.address;
                tracing::warn!(%address, %machine, "the other machine with this service address is a node");
            }
        });
        self.names.insert(hardware, name);
    }
}

fn introduce(machine: &mut OtherMachine, name: &Introduction) {
    (machine.node, machine.cluster) = (Some(name.node.clone()), Some(name.cluster.clone()));
}
