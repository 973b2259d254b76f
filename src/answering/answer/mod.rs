//! Answers queries: one pure function from a snapshot of the zones and the bytes of a query to the bytes of the
//! response.
//!
//! Every transport calls [`answer`]; there is no second lookup. It allocates nothing for a query beyond the caller's
//! buffer, and uses neither clocks nor sockets. It implements RFC 1034 §4.3.2 with its updates.
//!
//! ```text
//! answer ── query      bytes -> Query: header, question, EDNS           RFC 1035 §4.1, RFC 6891
//!        ├─ cookie     proves the client's address                      RFC 7873, RFC 9018
//!        ├─ chaos      class CH: the server's name and version
//!        ├─ transfer   AXFR, IXFR                                       RFC 5936, RFC 1995
//!        └─ resolve    the algorithm of RFC 1034 §4.3.2
//!           ├─ lookup      one name in one zone: exact, wildcard, delegation, DNAME, missing
//!           ├─ local       local names and device names
//!           ├─ policy      the rules of policy zones
//!           ├─ trace       the record of the steps, on request
//!           ├─ denial      NSEC and NSEC3 proofs                        RFC 4035 §3.1.3, RFC 5155 §7.2
//!           ├─ additional  addresses of the names in an RRset
//!           └─ message     sections, compression, truncation
//! follow ── resolve    the same for the target of an upstream's CNAME
//! ```

mod additional;
mod address_alias;
mod canary;
mod chaos;
mod client;
mod client_option;
mod compression;
mod cookie;
mod denial;
mod difference;
mod dispatch;
mod edns;
mod follow;
mod interface;
mod local;
mod lookup;
mod message;
mod name_buf;
mod named_client;
mod nsec3;
mod outcome;
mod policies;
mod policy;
mod policy_rule;
mod privacy;
mod query;
mod resolve;
mod reverse_names;
mod rewrite;
mod trace;
mod transfer;
mod view;

pub use client::client_behind;
pub use cookie::{CookieSecrets, Cookies};
pub use dispatch::answer;
pub use edns::{padding, size_limit};
pub use follow::{Onward, OwnPart, TargetAnswer, follow};
pub use interface::{Context, FindsDevices, Limited, NotYetKnown, Resolves, Server, TransferAcl, Transport};
pub use local::{denial_soa, device_name_obstacle, holder_of, local_match};
pub use named_client::{address_of, clients_named};
pub use outcome::{Deferred, Outcome};
pub use policies::{BlockedReply, Policies};
pub use policy_rule::{PolicyEffect, PolicyRule};
pub use resolve::MAX_HOPS;
pub use reverse_names::ReverseNames;
pub use trace::{Match, StepSource, Trace, TraceStep, ZoneMatch};
pub use transfer::Transfer;
pub use view::client_view;

#[cfg(test)]
mod tests;
