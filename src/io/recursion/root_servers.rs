//! Finds out why full recursion fails: whether the root servers answer, and whether the answers are theirs.
//! Some providers, routers and firewalls answer all queries to port 53 themselves.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use domain::base::iana::Rtype;
use domain::base::{Message, MessageBuilder, Name};
use futures_util::future::select_ok;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::engine_error::EngineError;
use crate::host::{bound_source, connect_udp, random};

/// Some servers of the public root zone: k, l and m.
const PUBLIC: [IpAddr; 5] = [
    IpAddr::V4(Ipv4Addr::new(193, 0, 14, 129)),
    IpAddr::V4(Ipv4Addr::new(199, 7, 83, 42)),
    IpAddr::V4(Ipv4Addr::new(202, 12, 27, 33)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0x7fd, 0, 0, 0, 0, 0, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0xdc3, 0, 0, 0, 0, 0, 0x35)),
];
/// How long they may take.
const ANSWER_TIME: Duration = Duration::from_secs(1);
/// How long it is remembered that they answer, and that they do not.
const REACHED_TIME: Duration = Duration::from_mins(1);
const FAILED_TIME: Duration = Duration::from_secs(5);

/// The servers of the root zone, and what is known about them.
#[derive(Debug)]
pub(super) struct RootServers {
    /// Those of a private root zone, if there is one.
    private: Vec<IpAddr>,
    last: Mutex<Option<(Instant, Option<EngineError>)>>,
}

impl RootServers {
    pub(super) fn new(private: Vec<IpAddr>) -> RootServers {
        RootServers { private, last: Mutex::default() }
    }

    /// Why nothing can be resolved from them. Queries them, unless that was done a moment ago.
    pub(super) async fn problem(&self) -> Option<EngineError> {
        let mut last = self.last.lock().await;
        if let Some((at, known)) = &*last
            && at.elapsed() < if known.is_some() { FAILED_TIME } else { REACHED_TIME }
        {
            return known.clone();
        }
        let is_public = self.private.is_empty();
        let servers = if is_public { &PUBLIC[..] } else { &self.private };
        let first = select_ok(servers.iter().map(|&server| Box::pin(async move { ask(server).await.ok_or(()) })));
        let problem = match timeout(ANSWER_TIME, first).await {
            Ok(Ok((answer, _))) => (!is_genuine(&answer, is_public)).then_some(EngineError::Intercepted),
            _ => Some(EngineError::Unanswered),
        };
        *last = Some((Instant::now(), problem.clone()));
        problem
    }
}

/// The addresses from which the root servers are queried, one for each family. Empty if the kernel chooses both.
pub(super) fn source_addresses(private: &[IpAddr]) -> Vec<IpAddr> {
    let any: [IpAddr; 2] = [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    let servers = if private.is_empty() { &PUBLIC } else { private };
    let source = |any: IpAddr| bound_source(*servers.iter().find(|server| server.is_ipv4() == any.is_ipv4())?);
    let sources = any.map(|any| source(any).unwrap_or(any));
    if sources == any { Vec::new() } else { sources.into() }
}

/// Queries a server for the root zone's SOA record. Returns what it says.
async fn ask(server: IpAddr) -> Option<Vec<u8>> {
    let socket = connect_udp((server, 53).into()).ok()?;
    let mut query = MessageBuilder::new_vec();
    query.header_mut().set_id(random());
    let mut query = query.question();
    query.push((Name::root_vec(), Rtype::SOA)).ok()?;
    let mut query = query.additional();
    query
        .opt(|opt| {
            opt.set_dnssec_ok(true);
            opt.set_udp_payload_size(1232);
            Ok(())
        })
        .ok()?;
    socket.send(&query.finish()).await.ok()?;
    let mut answer = vec![0; 1500];
    let length = socket.recv(&mut answer).await.ok()?;
    answer.truncate(length);
    Some(answer)
}

/// Whether an answer about the root zone is by one of its servers. Resolvers are never authoritative for it. A private root
/// zone may be unsigned.
fn is_genuine(answer: &[u8], is_signed: bool) -> bool {
    let Ok(message) = Message::from_slice(answer) else { return false };
    let has_signature =
        || message.answer().is_ok_and(|records| records.flatten().any(|record| record.rtype() == Rtype::RRSIG));
    message.header().aa() && (!is_signed || has_signature())
}

#[cfg(test)]
mod tests {
    use domain::base::iana::Class;
    use domain::base::rdata::UnknownRecordData;
    use domain::base::{Record, Ttl};

    use super::*;

    #[test]
    fn a_resolver_on_the_way_does_not_pass_for_a_root_server() {
        for (is_authoritative, rtype, expected) in [
            (true, Rtype::RRSIG, (true, true)),
            (true, Rtype::SOA, (false, true)),
            (false, Rtype::RRSIG, (false, false)),
        ] {
            let mut answer = MessageBuilder::new_vec();
            answer.header_mut().set_aa(is_authoritative);
            let mut answer = answer.answer();
            let data = UnknownRecordData::from_octets(rtype, [0; 22]).expect("short data");
            answer.push(Record::new(Name::root_vec(), Class::IN, Ttl::HOUR, data)).expect("it fits");
            let answer = answer.finish();
            assert_eq!((is_genuine(&answer, true), is_genuine(&answer, false)), expected, "{rtype}");
        }
    }
}
