//! All DNS servers of a process: binding, running, changing and stopping.
//!
//! There is one [`Servers`] for all addresses, so that the limits on clients apply once to all addresses and
//! transports.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_answering::answer::Server;
use tokio::io::DuplexStream;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::bind::{Bound, bind, bind_tcp};
use super::client_answers::ClientAnswers;
use super::connection::Connection;
use super::quic::{self, QuicServer};
use super::responder::{Endpoints, Responder};
use super::serve_error::ServeError;
use super::tcp::TcpServer;
use super::tickets::SharedTickets;
use super::tls::{self, BoundTls, Certificate, TlsProtocol};
use super::udp::UdpWorkers;
use super::updates::Updates;
use super::{EncryptedConfig, ListenError, Listener, ServeConfig, deferred};
use crate::metrics::Metrics;
use crate::ports::Published;

/// Servers with open sockets that do not serve yet. Dropping them closes the sockets.
pub struct Servers {
    bound: Vec<Bound>,
    tls: Vec<BoundTls>,
    quic: Option<QuicServer>,
    udp_workers: usize,
    settings: LiveSettings,
}

/// Addresses that are opened while the servers run.
#[derive(Debug)]
pub struct LaterListeners {
    listeners: Vec<Listener>,
    are_vital: bool,
    /// Dropped when they are open.
    opening: oneshot::Sender<()>,
}

impl LaterListeners {
    /// Has addresses opened, and waits until they are. Those that are open already stay as they are. If one cannot be opened and
    /// they are vital, the servers end; otherwise that is logged.
    pub async fn open(servers: &mpsc::Sender<LaterListeners>, listeners: Vec<Listener>, are_vital: bool) {
        let (opening, opened) = oneshot::channel();
        // Without a receiver, the servers have ended.
        if servers.send(LaterListeners { listeners, are_vital, opening }).await.is_ok() {
            let _ = opened.await;
        }
    }
}

/// The settings that can change while the servers run.
#[derive(Clone)]
pub struct LiveSettings {
    pub(super) responder: Arc<Responder>,
    certificate: Option<Arc<Certificate>>,
}

impl LiveSettings {
    /// Changes the networks that may transfer zones, the limits on clients, and the server's description in answers.
    /// Addresses, threads and the certificate stay the same.
    pub fn change(&self, config: &ServeConfig, server: Arc<Server>) {
        self.responder.clients.set_limits(config.tcp.clone());
        self.responder.change_policy(config, server);
    }

    /// Accepts dynamic updates and signed messages from now on.
    pub fn take_updates(&self, updates: Arc<Updates>) {
        self.responder.take_updates(updates);
    }

    /// Serves a client on a pipe as if it had connected over TCP.
    pub async fn serve_pipe(self, pipe: DuplexStream, client: SocketAddr) {
        let Some(admitted) = self.responder.clients.admit(client.ip(), &CancellationToken::new()).await else { return };
        // The client sees the end of the stream.
        let _ = Connection::new(pipe, Endpoints { source: client, destination: None }, self.responder)
            .serve(&admitted)
            .await;
    }

    /// The TLS configuration for other services of the node over HTTP, if there is a certificate. It follows the
    /// replacement of the certificate.
    pub fn http_acceptor(&self) -> Option<tokio_rustls::TlsAcceptor> {
        self.certificate.clone().map(|certificate| tls::server_config(certificate, None, &["http/1.1"]).into())
    }

    /// Reads the certificate again. Returns whether it is a new one. After an error the present one stays in use.
    pub fn reload_certificate(&self, encrypted: &EncryptedConfig) -> Result<bool, ListenError> {
        let Some(certificate) = &self.certificate else { return Ok(false) };
        certificate.reload(&encrypted.certificate, &encrypted.key)
    }
}

impl Servers {
    /// Opens every socket. From then on the system queues queries for them, and sends a part of those for a shared
    /// address here, so [`Servers::run`] should follow soon. Answers always use the newest `zones`. `server` is the
    /// server's description in answers.
    pub fn bind(
        config: ServeConfig,
        zones: Arc<Published>,
        server: Arc<Server>,
        metrics: Arc<Metrics>,
    ) -> Result<Servers, ListenError> {
        let bound = config.listeners.iter().map(|&listener| bind(listener, config.udp_workers));
        let bound = bound.collect::<Result<Vec<Bound>, ListenError>>()?;
        let (mut tls, mut quic, mut certificate) = (Vec::new(), None, None);
        if let Some(encrypted) = &config.encrypted {
            let loaded = Certificate::load(&encrypted.certificate, &encrypted.key)?;
            let tickets = config.cookies.clone().map(|roots| Arc::new(SharedTickets(roots)));
            for (addresses, protocol) in [(&encrypted.tls, TlsProtocol::Dns), (&encrypted.https, TlsProtocol::Http)] {
                tls.push(tls::bind(addresses, Arc::clone(&loaded), tickets.clone(), protocol)?);
            }
            quic = Some(QuicServer::bind(
                &encrypted.quic,
                tls::server_config(Arc::clone(&loaded), tickets, &[quic::ALPN]),
            )?);
            certificate = Some(loaded);
        }
        let responder = Arc::new(Responder::new(zones, server, &config, metrics));
        let settings = LiveSettings { responder, certificate };
        Ok(Servers { bound, tls, quic, udp_workers: config.udp_workers, settings })
    }

    /// The address of each listener in the order of the configuration, with its real port.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.bound.iter().map(|bound| bound.address).collect()
    }

    /// The same for DoT, DoH and DoQ.
    pub fn encrypted_addresses(&self) -> [Vec<SocketAddr>; 3] {
        let of = |protocol| {
            let bound = self.tls.iter().filter(|bound| bound.protocol == protocol);
            bound.flat_map(|bound| &bound.listeners).map(|(address, _)| *address).collect()
        };
        [of(TlsProtocol::Dns), of(TlsProtocol::Http), self.quic.as_ref().map_or_default(QuicServer::addresses)]
    }

    /// The answers that clients get from these servers.
    pub fn client_answers(&self) -> ClientAnswers {
        ClientAnswers(Arc::clone(&self.settings.responder))
    }

    /// A handle to change these servers while they run.
    pub fn settings(&self) -> LiveSettings {
        self.settings.clone()
    }

    /// Serves until `stop`, then answers the queries that have arrived, closes all sockets and returns. If a server
    /// fails, all are stopped in the same way and its error is returned.
    /// It also opens and serves the addresses that come through `later`, with the same protocols as on the others.
    pub async fn run(
        self,
        mut later: mpsc::Receiver<LaterListeners>,
        stop: CancellationToken,
    ) -> Result<(), ServeError> {
        let stop = stop.child_token();
        let responder = self.settings.responder;
        let (deferred, queue) = mpsc::channel(deferred::MAX_WAITING);
        let workers = UdpWorkers::new(Arc::clone(&responder), deferred);
        let encrypted = self.tls.iter().filter_map(|bound| {
            let (address, _) = bound.listeners.first()?;
            Some((address.port(), bound.acceptor.clone(), bound.protocol))
        });
        let encrypted = encrypted.collect();
        let mut running = Running {
            responder,
            stop: stop.clone(),
            tasks: JoinSet::new(),
            workers,
            later: BTreeMap::new(),
            encrypted,
        };
        running.serve_deferred(queue);
        self.bound.into_iter().try_for_each(|bound| running.serve(bound))?;
        for BoundTls { listeners, acceptor, protocol } in self.tls {
            let encryption = || Some((acceptor.clone(), protocol));
            listeners.into_iter().for_each(|(address, listener)| running.accept(address, listener, encryption()));
        }
        if let Some(quic) = &self.quic {
            running.serve_quic(quic)?;
        }
        let first = loop {
            tokio::select! {
                // After it was cancelled, a server may end.
                biased;
                () = stop.cancelled() => break Ok(()),
                ended = running.workers.ended() => {
                    break ended.and_then(|()| Err(ServeError::Ended("a UDP worker".into())));
                }
                Some(ended) = running.tasks.join_next() => break match ended {
                    Ok(ended) => ended.and_then(|()| Err(ServeError::Ended("a TCP server".into()))),
                    Err(error) => Err(ServeError::Ended(error.to_string())),
                },
                Some(LaterListeners { listeners, are_vital, opening }) = later.recv() => {
                    let quic = self.quic.as_ref();
                    let opened = listeners.into_iter().map(|listener| running.open(listener, self.udp_workers, quic));
                    match opened.collect::<Result<Vec<()>, ServeError>>() {
                        Err(error) if are_vital => break Err(error),
                        Err(error) => tracing::error!("a service address is not served: {error}"),
                        Ok(_) => {}
                    }
                    drop(opening);
                }
            }
        };
        stop.cancel();
        running.end(first).await
    }
}

/// The servers while they run. Its methods that spawn tasks are not async: the caller's crate would compile those, for size.
struct Running {
    responder: Arc<Responder>,
    stop: CancellationToken,
    tasks: JoinSet<Result<(), ServeError>>,
    workers: UdpWorkers,
    /// The addresses that came later, and whether they could be opened.
    later: BTreeMap<SocketAddr, bool>,
    /// The ports for encrypted DNS.
    encrypted: Vec<(u16, tokio_rustls::TlsAcceptor, TlsProtocol)>,
}

impl Running {
    fn open(&mut self, listener: Listener, udp_workers: usize, quic: Option<&QuicServer>) -> Result<(), ServeError> {
        let is_open = self.later.insert(listener.address, false);
        if is_open == Some(true) {
            self.later.insert(listener.address, true);
            return Ok(());
        }
        let bound = match bind(listener, udp_workers) {
            // It was told the first time.
            Err(_) if is_open == Some(false) => return Ok(()),
            bound => bound?,
        };
        self.later.insert(listener.address, true);
        tracing::info!(service = %bound.address, "serving the service address");
        // A socket for all addresses of the machine can have the port already.
        let ip = listener.address.ip();
        if let Some(Ok(quic)) = quic.and_then(|quic| quic.at(ip)) {
            self.serve_quic(&quic)?;
        }
        for (port, acceptor, protocol) in self.encrypted.clone() {
            let address = SocketAddr::new(ip, port);
            if let Ok((_, listener)) = bind_tcp(Listener { address, shared: true }, "tls") {
                self.accept(address, listener, Some((acceptor, protocol)));
            }
        }
        self.serve(bound)
    }

    fn serve_deferred(&mut self, queue: mpsc::Receiver<deferred::DeferredQuery>) {
        self.tasks.spawn(deferred::run(queue, self.responder.clone(), self.stop.clone()));
    }

    fn serve_quic(&mut self, quic: &QuicServer) -> Result<(), ServeError> {
        quic.start(&mut self.tasks, &self.responder, &self.stop)
    }

    fn serve(&mut self, bound: Bound) -> Result<(), ServeError> {
        self.accept(bound.address, bound.tcp, None);
        self.workers.add(bound.address, bound.udp)
    }

    fn accept(
        &mut self,
        address: SocketAddr,
        listener: std::net::TcpListener,
        tls: Option<(tokio_rustls::TlsAcceptor, TlsProtocol)>,
    ) {
        let responder = Arc::clone(&self.responder);
        self.tasks.spawn(TcpServer { address, responder, tls }.run(listener, self.stop.clone()));
    }

    async fn end(mut self, first: Result<(), ServeError>) -> Result<(), ServeError> {
        self.workers.stop();
        let mut result = first.and(self.workers.join().await);
        while let Some(ended) = self.tasks.join_next().await {
            result = result.and(ended.unwrap_or_else(|error| Err(ServeError::Ended(error.to_string()))));
        }
        result
    }
}
