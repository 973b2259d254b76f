//! Resolves names outside the node's zones through upstream resolvers, and caches their answers.
//!
//! ```text
//! slot       the resolver that is in use
//! resolver   the `cache`, and stale answers
//!  ├─ local     names that only have a meaning here, such as that of the encrypted service (`discovery`)
//!  ├─ validation  which upstreams and names are validated
//!  ├─ merge     coalesces identical concurrent queries
//!  ├─ owner     the member that queries the upstreams for all, or for a node whose upstreams fail (`resolver/members`)
//!  ├─ route     the upstreams that `route_table` finds for a name: which is queried first, and fail-over
//!  │   └─ upstream  one upstream resolver, its `latency`, its `health` and its validated answers
//!  │       ├─ transport  queries over UDP (`plain`, `datagram`), TCP and TLS (`streams`), HTTPS (`requests`), or full
//!  │       │   │           recursion (`crate::recursion`)
//!  │       │   ├─ named_upstream  the addresses of a host name
//!  │       │   ├─ quirks      workarounds for old servers and broken paths
//!  │       │   ├─ sockets     a random port for each query
//!  │       │   ├─ connection  the connection that queries share, and its `tls_client`
//!  │       │   └─ fault       why there is no usable answer
//!  │       └─ validator  DNSSEC, with `anchors`, the `key_cache`, and whether the clock is trusted (`clock_check`)
//!  └─ response  keeps the answer, and adds it to a response
//!      ├─ addresses    the most frequent response
//!      ├─ chain        the records that belong to the question
//!      ├─ use_limit    when its signatures expire
//!      ├─ reason       why there is no answer
//!      ├─ without_ipv6, dns64
//!      └─ wire_answer  their bytes
//! ```
//!
//! [`grapevine_answering::answer`] decides which queries come here. This module knows neither clients nor zones.

mod address_lookup;
mod addresses;
mod anchors;
mod cache;
mod chain;
mod clock_check;
mod connection;
mod datagram;
mod discovery;
mod dns64;
mod fault;
mod health;
mod key_cache;
mod latency;
mod local;
mod merge;
mod message_records;
mod named_upstream;
mod owner;
mod parent;
mod plain;
mod private_address;
mod quirks;
mod reason;
mod requests;
#[expect(clippy::module_inception, reason = "the module's one concept has its name")]
mod resolver;
mod response;
mod route;
mod route_table;
mod settings;
mod slot;
mod sockets;
mod streams;
#[cfg(test)]
mod tests;
mod tls_client;
mod transport;
mod trial;
mod upstream;
mod upstream_query;
mod upstream_reply;
mod use_limit;
mod validation;
mod validator;
mod wire_answer;
mod without_ipv6;

pub use address_lookup::{FoundAddresses, by_system, real_addresses, resolved};
pub use anchors::Anchors;
pub use local::is_special_use;
pub use owner::{OwnerRequest, QueryOwners, SharingMembers};
pub use reason::{blocked_by, explained};
pub use resolver::Resolver;
pub use response::{Answer, AnswerPart};
pub use settings::{
    EncryptedService, ResolverSettings, RootZone, Route, UPSTREAM_SOCKETS, UpstreamAddress, UpstreamOrder,
    UpstreamProtocol, ValidationMode,
};
pub use slot::ResolverSlot;
pub use tls_client::client_config;
pub use trial::{any_answers, silent_upstreams};
pub use validation::{ACCEPT_COMMAND, Dns64Upstream, MissingSignatures, UnsignedUpstream, ValidationState};
