//! Which answers are validated. `super::validator` validates them.
//!
//! ```text
//! scope       the mode for one list of upstreams, and the exemptions of routes and private forwarders
//! signatures  whether one upstream supplies signatures
//! probe       the queries that show it
//! state       the cluster's rules, and the verdicts that are not stored yet
//! ```

mod probe;
mod scope;
mod signatures;
mod state;

pub(super) use scope::{Purpose, ValidationScope, ValidationScopes, route_id};
pub(super) use signatures::UpstreamSignatures;
pub use signatures::{ACCEPT_COMMAND, Dns64Upstream, MissingSignatures, UnsignedUpstream};
pub use state::ValidationState;
