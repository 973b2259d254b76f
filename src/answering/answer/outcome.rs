//! The results of [`super::answer`].

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use grapevine_configuration::access::Requester;
use grapevine_configuration::devices::ClientDevice;
use grapevine_dns::zone::{RecordType, ViewName};

use super::Transfer;
use super::resolve::beside_cname;
use crate::querylog::{Modification, PolicyMatch};

/// The action for a query.
#[derive(Debug)]
pub enum Outcome {
    /// Send the response buffer.
    Respond,
    /// Send the response buffer. This rule blocks the name.
    Blocked(PolicyMatch),
    /// Send the response buffer. A local name or a rewrite has replaced the public answer.
    Modified(Modification),
    /// Send nothing. If a policy zone demands that, this is its rule.
    Drop(Option<PolicyMatch>),
    /// Send a zone, message by message. Over UDP, the response buffer has the SOA. It can be replaced by the difference
    /// to the client's version, see [`Transfer::datagram`].
    Transfer(Box<Transfer>),
    /// Resolve a name outside the node's zones, and add the result to the response buffer. Until then the buffer has the
    /// part of the response from the node's zones: nothing, or a chain of aliases.
    Deferred(Box<Deferred>),
    /// Find out which device the client is, and ask again: other rules may count for it.
    Unidentified,
    /// This is no ordinary query but an update, a notification, or a signed message. The response buffer is empty.
    Message,
}

/// A query about a name outside the node's zones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deferred {
    /// The query's id.
    pub id: u16,
    /// The client's address.
    pub client: IpAddr,
    /// The address and the key of the query's sender, which decide about private zones. A forwarder can name another client.
    pub sender: Requester,
    /// The client's device, if it is known.
    pub device: Option<Arc<ClientDevice>>,
    /// The client's view, for CNAMEs that lead back into the node's zones or local names.
    pub view: Option<ViewName>,
    /// The time of the query in seconds since 1970.
    pub now_s: u64,
    /// The name in wire form.
    pub name: Box<[u8]>,
    /// The type.
    pub rtype: RecordType,
    /// Whether the client wants DNSSEC records.
    pub dnssec: bool,
    /// Whether the client validates itself (CD, RFC 4035 §3.2.2).
    pub checking_disabled: bool,
    /// Whether the client wants to know if the answer was validated (RFC 6840 §5.7).
    pub wants_authentic: bool,
    /// The most bytes in the whole response.
    pub limit: usize,
    /// The address of this node that the query was sent to, if the transport has filled it in.
    pub destination: Option<IpAddr>,
    /// Whether to pad the response.
    pub is_padded: bool,
    /// Whether a policy zone allows the name. Then the aliases in the answer are not subject to policies either.
    pub is_allowed: bool,
    /// The most seconds for which the client may remember the answer. After that, a rule may block the name.
    pub max_ttl: u32,
    /// The local name or the rewrite that has led to this name.
    pub modification: Option<Modification>,
}

impl Deferred {
    /// A query of this machine without options. The name is in wire form.
    pub fn local(name: &[u8], rtype: RecordType, limit: usize) -> Deferred {
        Deferred {
            id: 0,
            destination: None,
            client: Ipv4Addr::LOCALHOST.into(),
            sender: Requester { key: None, address: Ipv4Addr::LOCALHOST.into() },
            device: None,
            view: None,
            now_s: 0,
            name: name.into(),
            rtype,
            dnssec: false,
            checking_disabled: false,
            wants_authentic: false,
            limit,
            is_padded: false,
            is_allowed: false,
            max_ttl: u32::MAX,
            modification: None,
        }
    }

    /// Whether the answer is at the end of a chain of aliases, and not at its beginning (RFC 1034 §3.6.2, RFC 4035 §3.2.3).
    pub fn follows_aliases(&self) -> bool {
        !matches!(self.rtype, RecordType::CNAME | RecordType::ANY) && !beside_cname(self.rtype)
    }
}
