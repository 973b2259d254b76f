//! Membership: the members of the cluster and which of them are alive, by SWIM (Das, Gupta, Motivala 2002) and Lifeguard
//! (Dadgar, Phillips, Currey 2017). `docs/internals/membership.md` describes the protocol.
//!
//! foca runs the probe cycle, refutes suspicions and gossips updates. It knows only the live members. The roster decides
//! which updates reach foca, and each node declares a member down only after its own check.
//!
//! The module is pure: it has no sockets, no clock and no randomness of its own. The caller passes in the time and the
//! datagrams, and executes the returned outputs.
//!
//! Where to change what:
//! - Which updates about members are believed: `updates` and `verdict`. The timeouts are in `settings`.
//! - When datagrams go over TCP: `fallback`. The connections are in `gossip::tunnel` of the crate `io`.

mod codec;
mod departure;
mod duplicates;
mod event_log;
mod exchange;
mod fallback;
#[cfg(test)]
mod golden;
mod health;
mod identity;
mod member_event;
mod member_state;
mod moves;
mod notice;
mod paths;
mod probes;
mod probing;
mod protocol;
mod rejoin;
mod reports;
mod roster;
mod runtime;
mod settings;
mod source;
mod suspicions;
#[cfg(test)]
mod tests;
mod updates;
mod verdict;
mod versioned_report;

pub use codec::{CodecError, Malformed, PacketCodec};
pub use exchange::{MemberEntry, MemberRecord};
pub use health::Health;
pub use identity::{Identity, IdentityError, MAX_NAME, next_generation, process_id};
pub use member_event::{MemberEvent, MemberEventKind};
pub use member_state::MemberState;
pub use paths::StreamDemand;
pub use protocol::Membership;
pub use roster::{Member, Roster, RosterDigest};
pub use runtime::{Output, ProtocolTimer};
pub use settings::{MAX_PAYLOAD, Settings, foca_config};
pub use versioned_report::VersionedReport;
