//! One connection to an upstream that all queries share, and that is replaced when it breaks.
//!
//! A firewall can forget a connection without telling anyone: packets disappear, and the system notices after many
//! minutes. So if nothing at all comes over an old connection, the query is repeated over a new one.

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_util::task::AbortOnDropHandle;

use super::fault::Fault;
use super::settings::UpstreamAddress;
use super::upstream_query::{STREAM_TIMEOUT, UpstreamQuery};
use crate::host::{AnyStream, connect};

/// How long nothing may come over an old connection after a query.
const STALL_TIME: Duration = Duration::from_secs(1);
/// How long a connection over TCP may take, and then its TLS handshake.
const CONNECT_TIME: Duration = Duration::from_secs(2);

/// Opens connections to one upstream, and sends queries over them.
pub(super) trait Connect: Send + Sync + 'static {
    /// A connection that several queries can use at once.
    type Connection: Clone + Send + Sync;

    fn connect(&self) -> impl Future<Output = Result<Self::Connection, Fault>> + Send;

    fn ask(
        &self,
        connection: Self::Connection,
        query: UpstreamQuery,
    ) -> impl Future<Output = Result<Message<Bytes>, Fault>> + Send;
}

/// The connection to an upstream. Connects when there is a query.
///
/// Queries come from several runtimes. The connection belongs to that of the resolver, which always runs.
pub(super) struct SharedConnection<C: Connect> {
    runtime: Handle,
    connect: C,
    state: Mutex<State<C::Connection>>,
}

struct State<T> {
    present: Option<Arc<OpenConnection<T>>>,
    /// The last attempt to connect, if it failed. Those that waited for it need not try again.
    failed: Option<(Instant, Fault)>,
}

struct OpenConnection<T> {
    connection: T,
    /// The number of answers that came over it.
    answers: AtomicUsize,
}

impl<C: Connect> fmt::Debug for SharedConnection<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedConnection")
    }
}

impl<C: Connect> SharedConnection<C> {
    /// Must be called on the runtime that the connection belongs to.
    pub(super) fn new(connect: C) -> Arc<SharedConnection<C>> {
        let state = Mutex::new(State { present: None, failed: None });
        Arc::new(SharedConnection { runtime: Handle::current(), connect, state })
    }

    /// Sends a query and waits for the response.
    pub(super) async fn ask(self: &Arc<Self>, query: UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        let shared = Arc::clone(self);
        let asked = async move { timeout(STREAM_TIMEOUT, shared.ask_anyhow(query)).await };
        let answered = AbortOnDropHandle::new(self.runtime.spawn(asked)).await;
        answered.map_or(Err(Fault::Closed), |answered| answered.unwrap_or(Err(Fault::Silent)))
    }

    async fn ask_anyhow(&self, query: UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        let present = self.state.lock().await.present.clone();
        let Some(old) = present else { return self.ask_over(&*self.other_than(None).await?, query).await };
        let before = old.answers.load(Ordering::Relaxed);
        let mut over_old = pin!(self.ask_over(&old, query.clone()));
        match timeout(STALL_TIME, &mut over_old).await {
            Ok(Ok(response)) => return Ok(response),
            Ok(Err(fault)) if !matches!(fault, Fault::Closed | Fault::Silent | Fault::Unreachable(_)) => {
                return Err(fault);
            }
            // Most upstreams close a connection after a while.
            Ok(Err(_)) => return self.ask_over(&*self.other_than(Some(&old)).await?, query).await,
            Err(_) if old.answers.load(Ordering::Relaxed) > before => return over_old.await,
            Err(_) => {}
        }
        let mut over_new = pin!(async { self.ask_over(&*self.other_than(Some(&old)).await?, query).await });
        tokio::select! {
            Ok(response) = &mut over_old => Ok(response),
            answered = &mut over_new => answered,
        }
    }

    async fn ask_over(
        &self,
        open: &OpenConnection<C::Connection>,
        query: UpstreamQuery,
    ) -> Result<Message<Bytes>, Fault> {
        let response = self.connect.ask(open.connection.clone(), query).await?;
        open.answers.fetch_add(1, Ordering::Relaxed);
        Ok(response)
    }

    /// The present connection, unless it is this one, or else a new one.
    async fn other_than(
        &self,
        old: Option<&Arc<OpenConnection<C::Connection>>>,
    ) -> Result<Arc<OpenConnection<C::Connection>>, Fault> {
        let since = Instant::now();
        let mut state = self.state.lock().await;
        if let Some(present) =
            state.present.as_ref().filter(|present| !old.is_some_and(|old| Arc::ptr_eq(old, present)))
        {
            return Ok(Arc::clone(present));
        }
        if let Some((_, fault)) = state.failed.as_ref().filter(|(at, _)| *at > since) {
            return Err(fault.clone());
        }
        state.present = None;
        match self.connect.connect().await {
            Ok(connection) => {
                let new = Arc::new(OpenConnection { connection, answers: AtomicUsize::new(0) });
                state.present = Some(Arc::clone(&new));
                Ok(new)
            }
            Err(fault) => {
                state.failed = Some((Instant::now(), fault.clone()));
                Err(fault)
            }
        }
    }
}

/// Connects over TCP.
pub(super) async fn connect_tcp(upstream: &UpstreamAddress) -> Result<Box<dyn AnyStream>, Fault> {
    Ok(timeout(CONNECT_TIME, connect(upstream.socket)).await.map_err(|_| Fault::Silent)??)
}

/// Connects over TLS. The certificate must be for the name.
pub(super) async fn connect_tls(
    upstream: &UpstreamAddress,
    name: &ServerName<'static>,
    config: &Arc<ClientConfig>,
) -> Result<TlsStream<Box<dyn AnyStream>>, Fault> {
    let tcp = connect_tcp(upstream).await?;
    let handshake = TlsConnector::from(Arc::clone(config)).connect(name.clone(), tcp);
    Ok(timeout(CONNECT_TIME, handshake).await.map_err(|_| Fault::HandshakeStalls)??)
}
