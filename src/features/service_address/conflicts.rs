//! The messages about other machines that have a service address.

use grapevine_configuration::service_address::ServiceAddress;
use grapevine_control::cluster::{Notice, Problem};

/// A message with the remedy for each address conflict.
pub(super) fn about_conflicts(address: &ServiceAddress) -> impl Iterator<Item = Notice> {
    let ip = address.address;
    address.others.iter().map(move |machine| match &machine.node {
        _ if machine.is_copy => Problem::Cluster.says(format!(
            "a copy of the machine that holds {ip} is in the network, with the same MAC address: {machine}; stop the copy, \
             or give it another one"
        )),
        // Another cluster can have the same names, and a node does not notice itself.
        Some(node) if is_other_member(address, node) => Problem::Cluster.says(format!(
            "{machine} holds {ip} too, because heartbeats are lost: let UDP through between the nodes, at the port after \
             that of gossip"
        )),
        Some(_) => Problem::ForeignHolder { address: ip, machine: machine.to_string() }.says(format!(
            "a node outside this cluster has the service address {ip} too: {machine}; stop it, or take the address from one \
             of the clusters with `grapevine service remove {ip}`"
        )),
        None => Problem::Cluster.says(format!(
            "another machine has the service address {ip} too, and gets the queries of some clients: {machine}; give it \
             another address"
        )),
    })
}

/// Whether a name is that of a member, other than the only holder.
fn is_other_member(address: &ServiceAddress, node: &str) -> bool {
    match address.holders.iter().any(|holder| holder.node == node) {
        true => address.holders.len() > 1,
        false => address.absent.iter().any(|absent| absent.node == node),
    }
}
