//! The daemon without I/O: one deterministic state machine. [`Node::handle`] takes an event and returns effects.
//!
//! The machine has parts, each with its own state. `node` passes events to them, and tells each part about changes
//! made by another:
//!
//! - `edits` turns commands into batches and answers them;
//! - `sync` exchanges batches with other members;
//! - `durability` decides what may be seen before it is on disk;
//! - `versions` finds older versions of zones.
//!
//! They share the members, the zones and the list of effects (`state`).
//!
//! Where to change what:
//! - The stages of an edit: `edits`; of an atomic change set, `edits::transaction`.
//! - Who sends edits to whom, and when: `sync::push` and `sync::pull`. The messages are in `wire`.
//! - Which members count as serving a version: `sync::peers` and `sync::census`. The digest is built in `snapshot`.
//! - When a node starts a cluster from its files: `bootstrap`.
//! - The facts from which readiness follows: `readiness` and `sync::lag`.
//! - When the cluster level rises: `level_votes`. Which nodes it refuses: `level`.
//! - Edits that are concurrent with the deletion of their zone: `deletions`.
//! - Membership during a long step: `shared_membership`.

mod alarms;
mod authorship;
mod bootstrap;
mod command;
mod deletions;
mod durability;
mod edits;
mod event;
#[cfg(test)]
mod golden;
mod inquiries;
mod inspect;
mod level;
mod level_votes;
mod no_version;
#[expect(clippy::module_inception, reason = "the module's one concept has its name")]
mod node;
mod node_config;
mod old_forms;
mod outbox;
mod policy_reach;
mod privacy;
mod readiness;
mod recent_roots;
mod remembered_privacy;
mod renames;
mod shared_membership;
mod show;
mod snapshot;
mod state;
mod status;
mod sync;
#[cfg(test)]
pub(crate) mod tests;
mod transaction;
mod upkeep;
mod version_search;
mod versions;
mod wait;
mod wire;

use std::time::Duration;

pub use command::{Applied, Command, CommandError, ConfigChange, Declare, Detail, DirectEdit, Edit};
pub use event::{Effect, Event, InboundId, PersistId, RequestId, SearchId, Severity, Ticket};
pub use inspect::{Incarnation, NodeCondition, ZoneConflicts};
pub use no_version::NoVersion;
pub use node::{Node, WAITING_BYTES};
pub use node_config::NodeConfig;
pub use policy_reach::PolicyReach;
pub use shared_membership::SharedMembership;
pub use status::{MemberStatus, NodeStatus, ZoneStatus};
pub use transaction::{Part, Transaction};
pub use version_search::{SearchResult, VersionSearch};
pub use wait::{Spread, Wait, WaitFor};

/// The time after which a request to a peer counts as failed.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
