//! Service addresses: the role of a node for each ([`ServicePlan`], [`Lans`]), its fitness ([`NodeCondition`]), and virtual IP
//! failover ([`Holder`]). This module decides, and does no I/O.
//!
//! The nodes of a network tell each other several times a second what they hold ([`Heartbeat`]). From that each one finds
//! the same answer: a healthy node holds each address, and several addresses are spread evenly. If two nodes hold one at the
//! same time, clients get the same answers from both, and the one that took it later keeps it.
//!
//! A node never gives up an address because it hears nobody, nor because a machine outside the cluster has it too. Only a forced
//! drain gives up an address that no other node takes. A drained node takes none.

mod choice;
mod condition;
mod freshness;
#[cfg(test)]
mod golden;
mod heartbeat;
mod holder;
mod introduction;
mod lans;
mod others;
mod plan;
mod resolution;
#[cfg(test)]
mod tests;

pub use condition::{NodeCondition, SelfCheck};
pub use freshness::{Freshness, SyncFacts};
pub use heartbeat::{AddressPart, Claim, Fitness, Heartbeat, HeartbeatError};
pub use holder::{Holder, HolderEffect, HolderEvent};
pub use introduction::Introduction;
pub use lans::{Lans, MemberLans, Place};
pub use others::{Hardware, Sighting};
pub use plan::{Role, ServicePlan, SiteLimit};
pub use resolution::{UpstreamTest, unresolved};
