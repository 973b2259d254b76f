//! Asks an upstream for records that are always signed, to find out whether its answers can be validated.

use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::{Rcode, Rtype};
use grapevine_dns::net::Nat64Prefix;
use grapevine_dns::zone::RecordType;
use tokio::time::timeout;

use crate::resolver::clock_check::WITNESS;
use crate::resolver::dns64::{IPV4ONLY, discovered_prefix};
use crate::resolver::message_records::has_type;
use crate::resolver::transport::UpstreamTransport;
use crate::resolver::upstream_query::UpstreamQuery;

/// How long each response may take.
const PROBE_TIME: Duration = Duration::from_secs(2);

/// The result of a probe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::resolver) enum Probed {
    Signed,
    /// The root's SOA record has a signature, but keys or DS records do not arrive.
    Incomplete,
    /// Signatures arrive, but the upstream synthesizes IPv6 addresses with this prefix. Validation would discard them.
    Dns64(Nat64Prefix),
    /// The response for the root's SOA record has no signature, or is a refusal.
    Unsigned,
    /// There is no response, or it is SERVFAIL.
    Undecided,
}

/// Probes an upstream. Its DNS64 does not matter if the node has its own.
pub(super) async fn probe(upstream: &UpstreamTransport, has_own_dns64: bool) -> Probed {
    let ask = async |query: UpstreamQuery| timeout(PROBE_TIME, upstream.ask(&query)).await.ok()?.ok();
    let of_root = |rtype| ask(UpstreamQuery::unchecked(&[0], rtype));
    let mut first = of_root(RecordType::SOA).await;
    // The option `filterwin2k` of dnsmasq empties the answers to SOA queries.
    if first.as_ref().is_some_and(|it| it.header().rcode() == Rcode::NOERROR && it.header_counts().ancount() == 0) {
        first = of_root(RecordType::NS).await.or(first);
    }
    match first {
        Some(response) if is_signed(&response) => {}
        Some(response) if response.header().rcode() != Rcode::SERVFAIL => return Probed::Unsigned,
        _ => return Probed::Undecided,
    }
    // DNS64 makes no addresses for a query with the CD bit, which validation needs (RFC 6147 §5.5).
    let dns64 = async { if has_own_dns64 { None } else { ask(UpstreamQuery::new(IPV4ONLY, RecordType::AAAA)).await } };
    let keys = of_root(RecordType::DNSKEY);
    let (keys, ds, dns64) = tokio::join!(keys, ask(UpstreamQuery::unchecked(WITNESS, RecordType::DS)), dns64);
    let is_incomplete = !keys.is_some_and(|keys| is_signed(&keys))
        || ds.is_some_and(|ds| ds.header().rcode() == Rcode::NOERROR && !is_signed(&ds));
    if is_incomplete {
        return Probed::Incomplete;
    }
    dns64.and_then(|response| discovered_prefix(response.for_slice())).map_or(Probed::Signed, Probed::Dns64)
}

/// Whether a response has signatures. Those that the query asks for by type pass servers without DNSSEC too.
pub(super) fn is_signed(response: &Message<Bytes>) -> bool {
    let message = response.for_slice();
    let is_asked = message.sole_question().is_ok_and(|it| matches!(it.qtype(), Rtype::RRSIG | Rtype::ANY));
    !is_asked && has_type(message.answer(), Rtype::RRSIG) || has_type(message.authority(), Rtype::RRSIG)
}
