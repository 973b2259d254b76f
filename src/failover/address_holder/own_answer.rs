//! Queries the DNS server at a service address, as clients do.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use domain::base::iana::{Rcode, Rtype};
use domain::base::message::ShortMessage;
use domain::base::{Message, MessageBuilder};
use futures_util::future::join_all;
use grapevine_dns::zone::Name;
use tokio::net::UdpSocket;
use tokio::time::timeout;

/// How long an answer may take.
const ANSWER_TIME: Duration = Duration::from_secs(1);
/// The longest answer. One about an SOA record is far shorter.
const MAX_ANSWER: usize = 1500;

/// The node does not answer its own query.
#[derive(Debug, thiserror::Error)]
#[error("it does not answer its own queries at {server}: {fault}")]
pub struct SelfCheckError {
    server: SocketAddr,
    fault: Fault,
}

#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Socket(#[from] io::Error),
    #[error("no answer within a second")]
    Timeout,
    #[error("{0}")]
    Malformed(ShortMessage),
    #[error("it is no answer to the question")]
    Unrelated,
    #[error("{rcode} for its zone {zone}")]
    Failed { rcode: Rcode, zone: Name },
}

/// Queries the server at each address over UDP for the SOA record of one of its zones, all at once. Without a zone, any answer
/// passes. `come_from` receives the sources of the queries, and an empty list at the end.
pub async fn ask_itself(
    servers: &BTreeSet<SocketAddr>,
    zone: Option<&Name>,
    come_from: impl Fn(Vec<SocketAddr>),
) -> BTreeMap<SocketAddr, Result<(), SelfCheckError>> {
    let (mut sources, mut checks) = (Vec::new(), Vec::new());
    for &server in servers {
        let socket = connect(server, sources.first().map_or(0, SocketAddr::port)).await;
        sources.extend(socket.as_ref().ok().and_then(|socket| socket.local_addr().ok()));
        checks
            .push(async move { (server, check(socket, zone).await.map_err(|fault| SelfCheckError { server, fault })) });
    }
    come_from(sources);
    let results = join_all(checks).await;
    come_from(Vec::new());
    results.into_iter().collect()
}

/// Whether any server responds at an address within this time.
pub async fn is_answered(server: SocketAddr, time: Duration) -> bool {
    let socket = async {
        let socket = UdpSocket::bind(if server.is_ipv6() { "[::]:0" } else { "0.0.0.0:0" }).await?;
        socket.connect(server).await.map(|()| socket)
    };
    matches!(timeout(time, check(socket.await, None)).await, Ok(Ok(())))
}

/// A socket on the server's own address, so that no other machine with that address can answer.
async fn connect(server: SocketAddr, port: u16) -> io::Result<UdpSocket> {
    let mut own = server;
    match server.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => own.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(ip) if ip.is_unspecified() => own.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    let with_port = |port| {
        let mut source = own;
        source.set_port(port);
        UdpSocket::bind(source)
    };
    let socket = match with_port(port).await {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => with_port(0).await?,
        bound => bound?,
    };
    socket.connect(own).await.map(|()| socket)
}

async fn check(socket: io::Result<UdpSocket>, zone: Option<&Name>) -> Result<(), Fault> {
    let exchange = async {
        let (socket, query) = (socket?, query(zone).ok_or(io::ErrorKind::InvalidInput)?);
        socket.send(query.as_slice()).await?;
        let mut answer = vec![0; MAX_ANSWER];
        let length = socket.recv(&mut answer).await?;
        answer.truncate(length);
        Ok::<_, io::Error>((query, answer))
    };
    let (query, answer) = timeout(ANSWER_TIME, exchange).await.map_err(|_| Fault::Timeout)??;
    let answer = Message::from_octets(answer).map_err(Fault::Malformed)?;
    match (zone, answer.header().rcode()) {
        _ if !answer.is_answer(&query) => Err(Fault::Unrelated),
        (Some(zone), rcode) if rcode != Rcode::NOERROR => Err(Fault::Failed { rcode, zone: zone.clone() }),
        _ => Ok(()),
    }
}

fn query(zone: Option<&Name>) -> Option<Message<Vec<u8>>> {
    let mut query = MessageBuilder::new_vec();
    query.header_mut().set_random_id();
    let mut query = query.question();
    let name = zone.map_or(&[0][..], Name::as_wire);
    let name = domain::base::Name::from_octets(name).ok()?;
    query.push((name, Rtype::SOA)).ok()?;
    Some(query.into_message())
}
