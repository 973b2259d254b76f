//! The HTTP server on TCP addresses: the web console, metrics, probes and the remote API.
//!
//! The requests are those of the control socket. Here a client needs a token for changes and secrets. Anonymous clients
//! can read the rest, unless that is disabled. Connections are limited, and idle ones are evicted for new ones.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use axum::{Router, middleware};
use grapevine_io::admission::{Admission, Admitted, Limits};
use grapevine_io::late_address;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connections::converse;
use super::control::router;
use super::gate::{Gate, admit};
use super::web_certificate::WebCertificates;
use crate::api::Caller;
use crate::cluster::Registry;

/// How long a client may take for the TLS handshake, and for the request headers. An idle connection is closed after
/// this time too.
const HEAD_TIME: Duration = Duration::from_secs(15);
/// How long to pause when the process has no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The settings of the HTTP server.
pub struct HttpOptions {
    /// The sockets.
    pub listeners: Vec<TcpListener>,
    /// The maximum number of concurrent connections.
    pub connections: usize,
    /// The TLS configuration, if the server is TLS-only with its own certificate. Otherwise clients choose, and get the
    /// cluster's certificates.
    pub tls: Option<TlsAcceptor>,
    /// The service addresses. The server listens there too, so that an open console fails over to the next node.
    pub service: watch::Receiver<Vec<IpAddr>>,
    /// The host names at which browsers may open the web console, besides addresses and `localhost`.
    pub hosts: Vec<String>,
    /// The value of `http.anonymous`.
    pub anonymous: Option<bool>,
}

/// Serves until `stop`.
pub async fn serve_http(options: HttpOptions, registry: Registry, stop: CancellationToken) {
    let gate = Arc::new(Gate::new(&registry, options.hosts, options.anonymous));
    let certificates = registry.get();
    let router = router(registry, options.connections).layer(middleware::from_fn_with_state(gate, admit));
    let own: Vec<SocketAddr> = options.listeners.iter().filter_map(|socket| socket.local_addr().ok()).collect();
    let listener = HttpListener {
        admission: Admission::new(),
        limits: Limits { total: options.connections, per_client: options.connections },
        tls: options.tls,
        certificates,
        router,
        stop,
    };
    let mut listening = JoinSet::new();
    for socket in options.listeners {
        listening.spawn(listener.clone().accept(socket));
    }
    if let Some(port) = port_of_service(&own) {
        listening.spawn(listener.follow(options.service, port));
    }
    listening.join_all().await;
}

/// The port at service addresses. `None` if the server listens only locally, or on all addresses already.
fn port_of_service(own: &[SocketAddr]) -> Option<u16> {
    let is_everywhere = own.iter().any(|address| address.ip().is_unspecified());
    own.iter().find(|address| !address.ip().is_loopback()).map(SocketAddr::port).filter(|_| !is_everywhere)
}

/// Opens the sockets. They can be served on another runtime.
pub fn bind_http(addresses: &[SocketAddr]) -> io::Result<Vec<TcpListener>> {
    let failed =
        |address, error: io::Error| io::Error::new(error.kind(), format!("the HTTP interface on {address}: {error}"));
    addresses.iter().map(|&address| late_address::listen_tcp(address).map_err(|error| failed(address, error))).collect()
}

/// Accepts the connections of a socket.
#[derive(Clone)]
struct HttpListener {
    admission: Arc<Admission>,
    limits: Limits,
    tls: Option<TlsAcceptor>,
    certificates: Arc<WebCertificates>,
    router: Router,
    stop: CancellationToken,
}

impl HttpListener {
    async fn accept(self, socket: TcpListener) {
        let socket = match tokio::net::TcpListener::from_std(socket) {
            Ok(socket) => socket,
            Err(error) => return tracing::error!(%error, "the HTTP interface is not served"),
        };
        let connections = TaskTracker::new();
        while let Some(accepted) = self.stop.run_until_cancelled(socket.accept()).await {
            let Ok((stream, client)) = accepted else {
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            };
            let admitted = self.admission.admit_in_time(client.ip(), self.limits, &CancellationToken::new()).await;
            let Some(admitted) = admitted else { continue };
            admitted.task().run(connections.track_future(self.clone().serve(stream, client.ip(), admitted)));
        }
        connections.close();
        connections.wait().await;
    }

    /// Accepts connections to the service addresses, also to later ones.
    async fn follow(self, mut addresses: watch::Receiver<Vec<IpAddr>>, port: u16) {
        let mut open = HashMap::<IpAddr, CancellationToken>::new();
        let mut listening = JoinSet::new();
        loop {
            let wanted = addresses.borrow_and_update().clone();
            open.extract_if(|address, _| !wanted.contains(address)).for_each(|(_, stop)| stop.cancel());
            for address in wanted.into_iter().filter(|address| !open.contains_key(address)).collect::<Vec<_>>() {
                match late_address::listen_tcp((address, port).into()) {
                    Ok(socket) => {
                        let stop = self.stop.child_token();
                        listening.spawn(HttpListener { stop: stop.clone(), ..self.clone() }.accept(socket));
                        open.insert(address, stop);
                    }
                    Err(error) => tracing::warn!(%address, port, %error, "no web console at this service address"),
                }
            }
            if !matches!(self.stop.run_until_cancelled(addresses.changed()).await, Some(Ok(()))) {
                break;
            }
        }
        self.stop.cancelled().await;
        listening.join_all().await;
    }

    async fn serve(self, stream: TcpStream, client: IpAddr, admitted: Admitted) {
        let Ok(address) = stream.local_addr().map(|address| address.ip().to_canonical()) else { return };
        let tls = match &self.tls {
            Some(tls) => Some(tls.clone()),
            None => match admitted.stop().run_until_cancelled(timeout(HEAD_TIME, begins_with_tls(&stream))).await {
                Some(Ok(true)) => Some(self.certificates.acceptor(address)),
                Some(Ok(false)) => None,
                _ => return,
            },
        };
        let caller = Caller::at(client).exposed(tls.is_none() && !client.to_canonical().is_loopback());
        let Some(tls) = tls else {
            return converse(stream, self.router, caller, admitted, Some(HEAD_TIME), self.stop).await;
        };
        let greeted = admitted.stop().run_until_cancelled(timeout(HEAD_TIME, tls.accept(stream))).await;
        match greeted {
            Some(Ok(Ok(stream))) => converse(stream, self.router, caller, admitted, Some(HEAD_TIME), self.stop).await,
            Some(Ok(Err(error))) if self.tls.is_none() => self.certificates.note_failure(address, &error),
            _ => {}
        }
    }
}

/// Whether a client begins with a TLS handshake (RFC 8446 §5.1), and not with an HTTP method.
async fn begins_with_tls(stream: &TcpStream) -> bool {
    const HANDSHAKE: u8 = 22;
    let mut first = [0];
    stream.peek(&mut first).await.is_ok_and(|length| length == 1) && first[0] == HANDSHAKE
}
