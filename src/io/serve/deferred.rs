//! Messages over UDP that are no ordinary queries, or whose answers are long work. The threads that answer from memory put
//! them into a queue, and a task sends the responses later, from the address that was asked.

use std::io::IoSlice;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use grapevine_answering::answer::{Transfer, Transport};
use socket2::{MsgHdr, SockAddr, Socket};
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::ServeError;
use super::responder::{Endpoints, Responder};
use crate::admission::charge;
use crate::metrics::Metrics;

/// The most queries that wait in the queue. Further ones get an error at once.
pub(super) const MAX_WAITING: usize = 1024;
/// The most queries that are answered at the same time.
const MAX_RUNNING: usize = 8192;
/// The most differences for secondaries that are made at the same time. Further secondaries get the SOA, and ask again
/// over TCP.
const MAX_DIFFERENCES: usize = 4;

/// The cost of a query besides its answer, in answers to plain queries.
const QUERY_COST: usize = 8;

/// The reason why a query takes time.
pub(super) enum DeferredWork {
    /// It asks for the difference to an older version.
    Difference(Box<Transfer>),
    /// It is no ordinary query. Contains the whole message.
    Message(Vec<u8>),
    /// The client's device is not known yet. Contains the whole query.
    UnknownClient(Vec<u8>),
}

/// A query whose response takes time.
pub(super) struct DeferredQuery {
    pub(super) work: DeferredWork,
    /// At first, the part from the node's zones.
    pub(super) response: Vec<u8>,
    pub(super) reply_path: ReplyPath,
}

/// The way back to a client.
pub(super) struct ReplyPath {
    pub(super) socket: Arc<Socket>,
    pub(super) client: SocketAddr,
    /// The address that the query was sent to, if the socket has several.
    pub(super) destination: Option<IpAddr>,
}

/// Completes the responses to deferred queries until `stop`, each in turn with the other work for its client.
pub(super) async fn run(
    mut queue: mpsc::Receiver<DeferredQuery>,
    responder: Arc<Responder>,
    stop: CancellationToken,
) -> Result<(), ServeError> {
    let (places, differences) = (Arc::new(Semaphore::new(MAX_RUNNING)), Arc::new(Semaphore::new(MAX_DIFFERENCES)));
    let running = TaskTracker::new();
    let mut next = async || {
        let place = Arc::clone(&places).acquire_owned().await.ok()?;
        Some((queue.recv().await?, place))
    };
    while let Some(Some((query, place))) = stop.run_until_cancelled(next()).await {
        let (responder, differences) = (Arc::clone(&responder), Arc::clone(&differences));
        let (task, stop) = (responder.clients.connections.task(query.reply_path.client.ip()), stop.clone());
        task.run(running.track_future(async move {
            stop.run_until_cancelled(query.answer(&responder, &differences)).await;
            drop(place);
        }));
    }
    running.close();
    running.wait().await;
    Ok(())
}

impl DeferredQuery {
    async fn answer(self, responder: &Arc<Responder>, differences: &Semaphore) {
        let DeferredQuery { work, mut response, reply_path } = self;
        match work {
            DeferredWork::Message(message) => {
                let answer = responder.answer_message(&message, reply_path.client, Transport::Udp).await;
                let Some(answer) = answer else { return responder.metrics.queries_dropped.inc() };
                response = answer;
            }
            DeferredWork::UnknownClient(query) => {
                let devices = responder.policy.load().devices.clone();
                if let Some(devices) = devices {
                    devices.find_out(reply_path.client.ip()).await;
                }
                let answer = responder.answer_alone(Transport::Udp, &query, reply_path.endpoints()).await;
                let Some(answer) = answer else { return };
                response = answer;
            }
            DeferredWork::Difference(transfer) => {
                if let Ok(_permit) = differences.try_acquire() {
                    responder.replace_datagram(transfer, &mut response).await;
                }
            }
        }
        reply_path.send(&response, &responder.metrics);
        charge(QUERY_COST).await;
    }
}

impl ReplyPath {
    fn endpoints(&self) -> Endpoints {
        let bound = || Some(self.socket.local_addr().ok()?.as_socket()?.ip());
        Endpoints { source: self.client, destination: self.destination.or_else(bound).map(|own| own.to_canonical()) }
    }

    /// Sends the response without waiting for a full send buffer.
    pub(super) fn send(&self, response: &[u8], metrics: &Metrics) {
        let (client, buffers) = (SockAddr::from(self.client), [IoSlice::new(response)]);
        let control = self.destination.map_or_default(packet_info);
        let message = MsgHdr::new().with_addr(&client).with_buffers(&buffers);
        let message = if control.is_empty() { message } else { message.with_control(&control) };
        if self.socket.sendmsg(&message, libc::MSG_DONTWAIT).is_err() {
            metrics.responses_unsent.inc();
        }
    }
}

/// The ancillary data that sets the source address of a datagram: `IP_PKTINFO` (ip(7)) or `IPV6_PKTINFO` (RFC 3542 §6.2),
/// without an interface.
fn packet_info(source: IpAddr) -> Vec<u8> {
    let (level, kind, info) = match source {
        IpAddr::V4(source) => (libc::IPPROTO_IP, libc::IP_PKTINFO, [[0; 4], source.octets(), [0; 4]].concat()),
        IpAddr::V6(source) => (libc::IPPROTO_IPV6, libc::IPV6_PKTINFO, [&source.octets()[..], &[0; 4]].concat()),
    };
    let head = size_of::<usize>() + 2 * size_of::<libc::c_int>();
    let mut control = (head + info.len()).to_ne_bytes().to_vec();
    control.extend([level.to_ne_bytes(), kind.to_ne_bytes()].concat());
    control.extend(info);
    control.resize(control.len().next_multiple_of(size_of::<usize>()), 0);
    control
}
