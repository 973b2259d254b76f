//! Looks up the addresses of names outside the node's zones.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use domain::base::iana::Rtype;
use domain::base::{Message, Name as WireName};
use grapevine_answering::answer::Deferred;
use grapevine_dns::zone::{Name, RecordType};
use tokio::time::timeout;

use super::message_records::{addresses, answer_to, is_answer};
use super::resolver::Resolver;
use super::response::Answer;

/// How long the system's resolver may take.
const LOOKUP_TIME: Duration = Duration::from_secs(10);
/// The longest answer. Hundreds of addresses fit.
const MAX_ANSWER: usize = 16 << 10;

/// A name's addresses of one type.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FoundAddresses {
    /// The addresses in the answer.
    pub addresses: Vec<IpAddr>,
    /// The least TTL on the way to them, in seconds. `None` without any record.
    pub ttl: Option<u32>,
    /// The CNAME target for which another source is responsible. Its addresses need a lookup of their own.
    pub next: Option<Name>,
}

/// The addresses of one type, by the node's own resolver. `None` if nobody can tell.
pub async fn resolved(resolver: &Arc<Resolver>, name: &Name, rtype: RecordType) -> Option<FoundAddresses> {
    let answer = resolver.resolve(&deferred(name, rtype)).await;
    addresses_in(&answer, name, rtype)
}

/// The same without DNS64 and address filters. The lookup ends at a CNAME target that has another route, or that `is_own`.
pub async fn real_addresses(
    resolver: &Arc<Resolver>,
    name: &Name,
    rtype: RecordType,
    is_own: &(dyn Fn(&Name) -> bool + Sync),
) -> Option<FoundAddresses> {
    let answer = resolver.resolve_unfiltered(&deferred(name, rtype)).await;
    let found = addresses_in(&answer, name, rtype)?;
    let mut targets = answer.targets().filter_map(|target| Name::from_wire(target).ok()).enumerate();
    Some(match targets.find(|(index, target)| answer.next() == Some(*index) || is_own(target)) {
        Some((_, next)) => FoundAddresses { addresses: Vec::new(), ttl: found.ttl, next: Some(next) },
        None => found,
    })
}

fn deferred(name: &Name, rtype: RecordType) -> Deferred {
    Deferred { is_allowed: true, ..Deferred::local(name.as_wire(), rtype, MAX_ANSWER) }
}

fn addresses_in(answer: &Answer, name: &Name, rtype: RecordType) -> Option<FoundAddresses> {
    let mut response = answer_to((WireName::from_octets(name.as_wire()).ok()?, Rtype::from_int(rtype.0)))?.finish();
    answer.complete(&mut response, &deferred(name, rtype));
    let response = Message::from_octets(response).ok()?;
    if !is_answer(response.header().rcode()) {
        return None;
    }
    let answers = response.for_slice().answer().ok()?;
    let ttl = answers.flatten().map(|record| record.ttl().as_secs()).min();
    Some(FoundAddresses { addresses: addresses(answers).collect(), ttl, next: None })
}

/// All addresses of a name, by the system's resolver. `None` if nobody can tell.
pub async fn by_system(name: &Name) -> Option<Vec<IpAddr>> {
    let found = timeout(LOOKUP_TIME, tokio::net::lookup_host((name.to_string(), 0))).await.ok()?.ok()?;
    Some(found.map(|address| address.ip()).collect())
}
