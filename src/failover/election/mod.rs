//! Decides which node holds each virtual IP ([`Holder`]), and whether a node is fit for a service address ([`NodeCondition`]).
//!
//! The nodes of a network tell each other several times a second what they hold ([`Heartbeat`]). From that each one finds
//! the same answer: a healthy node holds each address, and several addresses are spread evenly. If two nodes hold one at the
//! same time, clients get the same answers from both, and the one that took it later keeps it.
//!
//! A node never gives up an address because it hears nobody, nor because a machine outside the cluster has it too. Only a forced
//! drain gives up an address that no other node takes. A drained node takes none.
//!
//! Where to change what:
//! - When a node is unfit: `condition`.
//! - Who holds a virtual IP: `holder`. `address_holder::setter` sets it.
//! - What counts as another machine with the address: `others`.

mod choice;
mod condition;
#[cfg(test)]
mod golden;
mod heartbeat;
mod holder;
mod introduction;
mod others;
mod resolution;
#[cfg(test)]
mod tests;

pub use condition::{NodeCondition, SelfCheck};
pub use heartbeat::{AddressPart, Claim, Fitness, Heartbeat, HeartbeatError};
pub use holder::{Holder, HolderEffect, HolderEvent};
pub use introduction::Introduction;
pub use others::{Hardware, Sighting};
pub use resolution::{UpstreamTest, unresolved};
