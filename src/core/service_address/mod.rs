//! Service addresses: the role of a node for each ([`ServicePlan`], [`AddressKind`]), its fitness ([`NodeCondition`]), and virtual IP
//! failover ([`Holder`]). This module decides, and does no I/O.
//!
//! The nodes of a network tell each other several times a second what they hold ([`Heartbeat`]). From that each one finds
//! the same answer: a healthy node holds each address, and several addresses are spread evenly. If two nodes hold one at the
//! same time, clients get the same answers from both, and the one that took it later keeps it.
//!
//! A node never gives up an address because it hears nobody, nor because a machine outside the cluster has it too. Only a forced
//! drain gives up an address that no other node takes. A drained node takes none.
//!
//! Where to change what:
//! - Whether an address is a virtual IP or anycast on a node, and when a node is unfit: `plan`, `kind` and `condition`.
//! - Who holds a virtual IP: `holder`. The shell's `address_holder::setter` sets it.
//! - What counts as another machine with the address: `others`.

mod choice;
mod community;
mod condition;
#[cfg(test)]
mod golden;
mod heartbeat;
mod holder;
mod introduction;
mod kind;
mod neighbour;
mod others;
mod plan;
mod report;
mod resolution;
mod summary;
#[cfg(test)]
mod tests;

pub use community::Community;
pub use condition::{NodeCondition, SelfCheck};
pub use heartbeat::{AddressPart, Claim, Fitness, Heartbeat, HeartbeatError};
pub use holder::{Holder, HolderEffect, HolderEvent};
pub use introduction::Introduction;
pub use kind::{AddressKind, NodeLans};
pub use neighbour::{BfdTimers, BgpSettings, Neighbour, NeighbourError, RouterAddress};
pub use others::{Hardware, Sighting};
pub use plan::{Role, ServicePlan, SiteLimit};
pub use report::{Drain, Impairment, OtherMachine, RouterSession, RouterState, ServiceReport, ServiceState};
pub use resolution::{UpstreamTest, unresolved};
pub use summary::{Absence, AbsentNode, AddressHolder, NodeSession, ServiceAddress, absences};
