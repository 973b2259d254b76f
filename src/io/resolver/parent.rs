//! Looks up a zone's DS records in its parent zone. Caches can be stale for as long as a TTL, so the parent's own
//! servers are queried. All of them count, because some get a new version later than others.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use domain::base::{Message, ToName};
use domain::rdata::AllRecordData;
use futures_util::future::join_all;
use grapevine_answering::resolution::OutsideQuestion;
use grapevine_configuration::dnssec::ParentAnswer;
use grapevine_dns::zone::{Name, RecordType};
use tokio::time::timeout;

use super::datagram::SentQuery;
use super::message_records::{addresses, is_answer, records};
use super::resolver::Resolver;
use super::settings::{DNS_PORT, UpstreamAddress, UpstreamProtocol};
use super::sockets::UpstreamSockets;
use super::streams::stream_transport;
use super::upstream_query::{UDP_PAYLOAD, UpstreamQuery};
use crate::host::random;

/// How long the servers of the parent may take. Behind some firewalls they never answer.
const ANSWER_TIME: Duration = Duration::from_secs(3);
/// The most servers and addresses that are queried. Most zones have fewer.
const MAX_SERVERS: usize = 13;
const MAX_ADDRESSES: usize = 2 * MAX_SERVERS;

impl Resolver {
    /// The DS records of a zone, from its parent's own servers, or else from the upstreams. `None` if nobody tells them.
    pub async fn ds_records(&self, zone: &Name) -> Option<ParentAnswer> {
        let answers = join_all(self.parent_servers(zone).await.into_iter().map(|server| ask(server, zone))).await;
        let joined = answers.into_iter().flatten().reduce(|mut all, mut other| {
            all.ds.append(&mut other.ds);
            ParentAnswer { ttl: all.ttl.max(other.ttl), ..all }
        });
        if joined.is_some() {
            return joined;
        }
        let answer = self.look_up(zone, RecordType::DS).await?;
        Some(ParentAnswer { ttl: None, is_direct: false, ..ds_in(answer.for_slice())? })
    }

    /// The addresses of the servers for the zone above another one.
    async fn parent_servers(&self, zone: &Name) -> Vec<SocketAddr> {
        let mut names = Vec::new();
        for above in std::iter::successors(zone.parent(), Name::parent) {
            let Some(answer) = self.look_up(&above, RecordType::NS).await else { break };
            let found = answer.for_slice().answer().into_iter().flat_map(records).flatten();
            names.extend(found.filter_map(|record| match record.data() {
                AllRecordData::Ns(server) => Name::from_wire(server.nsdname().to_vec().as_slice()).ok(),
                _ => None,
            }));
            if !names.is_empty() {
                break;
            }
        }
        names.truncate(MAX_SERVERS);
        let questions = names.iter().flat_map(|name| [(name, RecordType::A), (name, RecordType::AAAA)]);
        let answers = join_all(questions.map(|(name, rtype)| self.look_up(name, rtype))).await;
        let addresses = answers.iter().flatten().flat_map(|answer| answer.for_slice().answer()).flat_map(addresses);
        let usable = addresses.filter(|address| !address.is_unspecified() && !address.is_multicast());
        usable.take(MAX_ADDRESSES).map(|address| (address, DNS_PORT).into()).collect()
    }

    /// An answer that may come from a cache.
    async fn look_up(&self, name: &Name, rtype: RecordType) -> Option<Message<Vec<u8>>> {
        let answer = self.answer_own(question(name, rtype)).await?;
        Message::from_octets(answer.message).ok()
    }
}

fn question(name: &Name, rtype: RecordType) -> OutsideQuestion {
    let name = name.as_wire().to_ascii_lowercase().into();
    OutsideQuestion { name, rtype: rtype.0, checking_disabled: true, is_validated: false }
}

/// Queries one server of the parent. Only its own answer counts, and not that of a resolver in between.
async fn ask(server: SocketAddr, zone: &Name) -> Option<ParentAnswer> {
    let query = UpstreamQuery { is_recursive: false, ..UpstreamQuery::from(&question(zone, RecordType::DS)) };
    let exchange = async {
        let sockets = UpstreamSockets::new(server, 1);
        let response = SentQuery::new(&query, random(), Some(UDP_PAYLOAD)).exchange(&sockets).await.ok()?;
        if !response.header().tc() {
            return Some(response);
        }
        let address = UpstreamAddress { host: None, socket: server, protocol: UpstreamProtocol::Plain };
        stream_transport(&address, None).ask(query.clone()).await.ok()
    };
    let response: Message<Bytes> = timeout(ANSWER_TIME, exchange).await.ok()??;
    let header = response.header();
    if header.aa() && is_answer(header.rcode()) { ds_in(response.for_slice()) } else { None }
}

/// The DS records in an answer. `None` if it is malformed.
fn ds_in(message: &Message<[u8]>) -> Option<ParentAnswer> {
    let mut found = ParentAnswer { is_direct: true, ..ParentAnswer::default() };
    for record in records(message.answer().ok()?) {
        let record = record.ok()?;
        if let AllRecordData::Ds(ds) = record.data() {
            let (algorithm, digest) = (ds.algorithm().to_int(), ds.digest_type().to_int());
            found.ds.push([&ds.key_tag().to_be_bytes()[..], &[algorithm, digest], ds.digest()].concat());
            found.ttl = found.ttl.max(Some(record.ttl().as_secs()));
        }
    }
    Some(found)
}
