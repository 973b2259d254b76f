//! The readiness table as an oracle for every run, and a run for each of its rows.

use grapevine_dns::zone::metazone_name;
use grapevine_membership::readiness::ReadinessState::{Joining, Lagging, Locked, Ready, Rejected, Stale, Starting};
use grapevine_node::node::NodeStatus;

use crate::machine::Machine;

/// What contradicts the table, by the facts that the simulator knows about a machine.
pub fn violation(machine: &Machine, status: &NodeStatus) -> Option<String> {
    let (state, has_zones) = (status.readiness.state, machine.served.get(&metazone_name()).is_some());
    let has_member = status.members.iter().any(|member| !member.this_node && member.state.is_active());
    let wrong = match state {
        Joining if has_zones => "it has its cluster's zones",
        Ready | Starting | Stale | Lagging if !has_zones => "it lacks its cluster's zones",
        Ready if machine.had_peers && status.readiness.is_alone && status.members.len() > 1 => {
            "it has reached no member"
        }
        Lagging if !has_member => "no member is alive",
        Rejected if has_member => "it is a member",
        Locked => "it has the key",
        _ if machine.served.is_incomplete != (machine.joins && !has_zones) && !machine.served.is_empty() => {
            "it forwards names before its first sync, or not after it"
        }
        _ if status.readiness.is_alone && has_member => "it has reached a member",
        _ => return None,
    };
    Some(format!("{} is {:?}, although {wrong}", machine.name, status.readiness))
}

/// The same after all faults have ended, and the nodes agree. A node stays stale only while a member is away.
pub fn violation_at_rest(status: &NodeStatus) -> Option<String> {
    let is_right = match status.readiness.state {
        Ready => true,
        Starting | Stale => status.missing().next().is_some(),
        Lagging | Joining | Locked | Rejected => false,
    };
    (!is_right).then(|| format!("{} is {:?} at rest", status.name, status.readiness))
}
