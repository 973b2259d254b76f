//! DNS over QUIC (RFC 9250).
//!
//! The queries are answered like those of all other transports. Transfers are refused.

use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use grapevine_answering::answer::Transport;
use quinn::crypto::rustls::QuicServerConfig;
use quinn::{
    AsyncTimer, AsyncUdpSocket, Connection, Endpoint, EndpointConfig, Incoming, RecvStream, SendStream, TokioRuntime,
    TransportConfig, VarInt,
};
use tokio::io::AsyncReadExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::bind::bind_quic;
use super::responder::{Endpoints, Responder};
use super::{ListenError, ServeError, frames};
use crate::admission::{Admitted, ClientTask, charge};

/// The name of DNS over QUIC in the handshake (RFC 9250 §4.1.1).
pub(super) const ALPN: &str = "doq";
/// Error codes (RFC 9250 §4.3).
const NO_ERROR: VarInt = VarInt::from_u32(0);
const PROTOCOL_ERROR: VarInt = VarInt::from_u32(2);
const EXCESSIVE_LOAD: VarInt = VarInt::from_u32(4);
/// The most unfinished handshakes on an address. Source addresses can be forged until a handshake is complete, so it
/// does not count as a connection before that.
const MAX_HANDSHAKES: usize = 256;
/// With this many unfinished handshakes, a client must first prove that it receives packets at its address (RFC 9000
/// §8.1.2).
const MANY_HANDSHAKES: usize = 32;
/// How long a handshake may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// The most queries on a connection without an answer.
const MAX_STREAMS: u32 = 100;
/// The cost of a query besides its answer, in answers to plain queries.
const QUERY_COST: usize = 16;
/// How long connections may take to send their remaining answers when the server stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Bound sockets with their TLS configuration.
pub(super) struct QuicServer {
    sockets: Vec<(SocketAddr, UdpSocket)>,
    tls: Arc<rustls::ServerConfig>,
}

impl QuicServer {
    pub(super) fn bind(addresses: &[SocketAddr], tls: Arc<rustls::ServerConfig>) -> Result<QuicServer, ListenError> {
        let sockets = addresses.iter().map(|&address| bind_quic(address)).collect::<Result<_, ListenError>>()?;
        Ok(QuicServer { sockets, tls })
    }

    /// A server on another address, with the same port and certificate. `None` if there is none on any address.
    pub(super) fn at(&self, ip: IpAddr) -> Option<Result<QuicServer, ListenError>> {
        let address = SocketAddr::new(ip, self.sockets.first()?.0.port());
        Some(QuicServer::bind(&[address], Arc::clone(&self.tls)))
    }

    /// The addresses with their real ports.
    pub(super) fn addresses(&self) -> Vec<SocketAddr> {
        self.sockets.iter().map(|(address, _)| *address).collect()
    }

    /// Starts a task for each socket. It serves until `stop`.
    pub(super) fn start(
        &self,
        tasks: &mut JoinSet<Result<(), ServeError>>,
        responder: &Arc<Responder>,
        stop: &CancellationToken,
    ) -> Result<(), ServeError> {
        for (address, socket) in &self.sockets {
            let failed = |source| ServeError::Socket { server: "server for DNS over QUIC", address: *address, source };
            let socket = socket.try_clone().map_err(failed)?;
            let config = server_config(Arc::clone(&self.tls), responder.clients.limits().idle_timeout);
            let endpoint = Endpoint::new(EndpointConfig::default(), Some(config), socket, Arc::new(QuicRuntime))
                .map_err(failed)?;
            let handshakes = Arc::new(Semaphore::new(MAX_HANDSHAKES));
            tasks.spawn(
                QuicListener { endpoint, responder: Arc::clone(responder), handshakes, stop: stop.clone() }.run(),
            );
        }
        Ok(())
    }
}

fn server_config(tls: Arc<rustls::ServerConfig>, idle_timeout: Duration) -> quinn::ServerConfig {
    let crypto = QuicServerConfig::try_from(tls).expect("the provider has the cipher suite that QUIC begins with");
    let mut transport = TransportConfig::default();
    transport.max_concurrent_bidi_streams(MAX_STREAMS.into()).max_concurrent_uni_streams(VarInt::from_u32(0));
    transport.datagram_receive_buffer_size(None);
    // Slightly longer than a connection may be idle, so that it is closed in order.
    transport.max_idle_timeout((idle_timeout + Duration::from_secs(1)).try_into().ok());
    let mut config = quinn::ServerConfig::with_crypto(Arc::new(crypto));
    config.transport_config(Arc::new(transport));
    config
}

tokio::task_local! {
    /// The task of the client whose connection is being served.
    static CLIENT_TASK: ClientTask;
}

/// Runs quinn's work for a connection in turn with the client's other work.
#[derive(Debug)]
struct QuicRuntime;

impl quinn::Runtime for QuicRuntime {
    fn new_timer(&self, at: std::time::Instant) -> Pin<Box<dyn AsyncTimer>> {
        TokioRuntime.new_timer(at)
    }

    fn spawn(&self, work: Pin<Box<dyn Future<Output = ()> + Send>>) {
        match CLIENT_TASK.try_with(ClientTask::clone) {
            Ok(task) => task.run(work),
            // The work for the socket itself.
            Err(_) => TokioRuntime.spawn(work),
        }
    }

    fn wrap_udp_socket(&self, socket: UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        TokioRuntime.wrap_udp_socket(socket)
    }
}

/// One address.
struct QuicListener {
    endpoint: Endpoint,
    responder: Arc<Responder>,
    handshakes: Arc<Semaphore>,
    stop: CancellationToken,
}

impl QuicListener {
    async fn run(self) -> Result<(), ServeError> {
        let connections = TaskTracker::new();
        loop {
            tokio::select! {
                biased;
                () = self.stop.cancelled() => break,
                incoming = self.endpoint.accept() => match incoming {
                    Some(incoming) => self.greet(incoming, &connections),
                    None => return Err(ServeError::Ended("the server for DNS over QUIC".into())),
                },
            }
        }
        connections.close();
        if timeout(DRAIN_TIMEOUT, connections.wait()).await.is_err() {
            self.responder.clients.connections.cut();
        }
        self.endpoint.close(NO_ERROR, b"");
        // So that clients are told.
        let _ = timeout(DRAIN_TIMEOUT, self.endpoint.wait_idle()).await;
        Ok(())
    }

    /// Runs a handshake in its own task, so that a client that does not finish it delays no one.
    fn greet(&self, incoming: Incoming, connections: &TaskTracker) {
        let free = self.handshakes.available_permits();
        if free < MAX_HANDSHAKES - MANY_HANDSHAKES && incoming.may_retry() && !incoming.remote_address_validated() {
            // A retry is possible: that was checked just now.
            let _ = incoming.retry();
            return;
        }
        let Ok(permit) = Arc::clone(&self.handshakes).try_acquire_owned() else {
            self.responder.metrics.tcp_limited.inc();
            return incoming.refuse();
        };
        let task = self.responder.clients.connections.task(incoming.remote_address().ip());
        let served = serve(incoming, permit, Arc::clone(&self.responder), self.stop.clone());
        task.run(connections.track_future(CLIENT_TASK.scope(task.clone(), served)));
    }
}

/// Completes the handshake and serves the client until one side ends the connection.
async fn serve(
    incoming: Incoming,
    handshake: OwnedSemaphorePermit,
    responder: Arc<Responder>,
    stop: CancellationToken,
) {
    let connecting = async { incoming.accept()?.await };
    let Some(Ok(Ok(connection))) = stop.run_until_cancelled(timeout(HANDSHAKE_TIMEOUT, connecting)).await else {
        return responder.metrics.tls_refused.inc();
    };
    drop(handshake);
    let admitted = responder.clients.admit(connection.remote_address().ip(), &stop).await;
    if admitted.as_ref().is_none_or(|admitted| admitted.takes_place) {
        responder.metrics.tcp_limited.inc();
    }
    let Some(admitted) = admitted else { return connection.close(EXCESSIVE_LOAD, b"too many connections") };
    let destination = connection.local_ip().map(|own| own.to_canonical());
    let endpoints = Endpoints { source: connection.remote_address(), destination };
    let client = QuicClient { responder, admitted, endpoints };
    converse(&connection, &client).await;
    connection.close(NO_ERROR, b"");
}

/// Answers the queries of a connection, each on its own stream, until there is none for too long.
async fn converse(connection: &Connection, client: &QuicClient) {
    let idle_timeout = client.responder.clients.limits().idle_timeout;
    let mut queries = FuturesUnordered::new();
    let mut waiting_since = Instant::now();
    loop {
        tokio::select! {
            biased;
            Some(_) = queries.next() => waiting_since = Instant::now(),
            stream = connection.accept_bi() => match stream {
                Ok((send, receive)) => {
                    // The limit is for a whole query, so a client cannot stay by sending single bytes.
                    queries.push(timeout(idle_timeout, client.serve_stream(send, receive)));
                }
                Err(_) => return,
            },
            () = client.admitted.replaced() => return,
            () = client.admitted.stop().cancelled(), if queries.is_empty() => return,
            () = sleep_until(waiting_since + idle_timeout), if queries.is_empty() => return,
        }
    }
}

/// The other end of a connection.
struct QuicClient {
    responder: Arc<Responder>,
    admitted: Admitted,
    endpoints: Endpoints,
}

impl QuicClient {
    /// The response to a query. `None` if there is none.
    async fn answer(&self, query: &[u8]) -> Option<Vec<u8>> {
        self.responder.metrics.queries_quic.inc();
        let _answering = self.admitted.answering();
        charge(QUERY_COST).await;
        self.responder.answer_alone(Transport::Quic, query, self.endpoints).await
    }

    /// Reads the query of a stream, and writes its response (RFC 9250 §4.2).
    async fn serve_stream(&self, mut send: SendStream, mut receive: RecvStream) {
        let Some(query) = read_query(&mut receive).await else {
            // The client may be gone.
            let _ = (receive.stop(PROTOCOL_ERROR), send.reset(PROTOCOL_ERROR));
            return;
        };
        let Some(response) = self.answer(&query).await else { return drop(send.reset(PROTOCOL_ERROR)) };
        let mut framed = Vec::with_capacity(2 + response.len());
        frames::push(&mut framed, &response);
        if send.write_all(&framed).await.is_ok() {
            // The client may be gone.
            let _ = send.finish();
        }
    }
}

/// Reads the query, which follows its length.
async fn read_query(receive: &mut RecvStream) -> Option<Vec<u8>> {
    let mut query = vec![0; receive.read_u16().await.ok()?.into()];
    receive.read_exact(&mut query).await.ok()?;
    Some(query)
}
