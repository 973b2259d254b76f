//! An upstream that is given by its host name: looks up its addresses, and fails over between them.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::Rcode;
use futures_util::future::{join_all, select_ok};
use grapevine_dns::zone::{Name, RecordType};
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::fault::Fault;
use super::message_records::addresses;
use super::settings::UpstreamAddress;
use super::transport::{TransportFactory, UpstreamTransport};
use super::upstream_query::UpstreamQuery;
use crate::late_address::is_own;

/// How often the addresses are looked up again, and how often while they fail.
const REFRESH: Duration = Duration::from_mins(5);
const RETRY: Duration = Duration::from_secs(2);
/// How long one source of addresses may take.
const LOOKUP_TIME: Duration = Duration::from_millis(1500);
/// How long one of several addresses may take. It is shorter than a trial, so that trials reach the next one.
const ADDRESS_TIME: Duration = Duration::from_millis(1500);
/// The most addresses that are used in each family.
const MAX_ADDRESSES: usize = 4;

/// The last addresses of each host name, by the servers that gave them. They outlast a resolver, which every change of its
/// settings replaces, because those servers may be down by then.
static LAST_FOUND: LazyLock<ArcSwap<LastFound>> = LazyLock::new(ArcSwap::default);
type LastFound = HashMap<(String, Vec<UpstreamAddress>), Vec<IpAddr>>;

/// The transports to the current addresses of a host name.
#[derive(Debug)]
pub(super) struct NamedTransport {
    upstream: UpstreamAddress,
    host: String,
    factory: TransportFactory,
    runtime: Handle,
    /// They stay if a lookup fails.
    addresses: ArcSwap<Vec<(IpAddr, UpstreamTransport)>>,
    preferred: AtomicUsize,
    /// The end of the last lookup. It is locked during one.
    looked_up: Arc<Mutex<Option<Instant>>>,
}

type Response<'a> = Pin<Box<dyn Future<Output = Result<Message<Bytes>, Fault>> + Send + Sync + 'a>>;

impl NamedTransport {
    /// Must be called on the runtime that the connections belong to.
    pub(super) fn new(upstream: &UpstreamAddress, host: &str, factory: TransportFactory) -> NamedTransport {
        let (addresses, preferred, looked_up) = Default::default();
        let named = NamedTransport {
            upstream: upstream.clone(),
            host: host.to_owned(),
            factory,
            runtime: Handle::current(),
            addresses,
            preferred,
            looked_up,
        };
        named.replace_addresses(LAST_FOUND.load().get(&named.lookup_key()).cloned().unwrap_or_default());
        named
    }

    /// Whether any of the current addresses is one of those meant.
    pub(super) fn has_address(&self, is_meant: impl Fn(IpAddr) -> bool) -> bool {
        self.addresses.load().iter().any(|(address, _)| is_meant(*address))
    }

    fn lookup_key(&self) -> (String, Vec<UpstreamAddress>) {
        (self.host.clone(), if self.factory.uses_system { Vec::new() } else { self.factory.bootstrap.to_vec() })
    }

    /// Sends a query to the address that worked last, and then to the others.
    pub(super) fn ask<'a>(self: &'a Arc<Self>, query: &'a UpstreamQuery) -> Response<'a> {
        Box::pin(async move {
            let is_unknown = self.addresses.load().is_empty();
            self.refresh_after(if is_unknown { RETRY } else { REFRESH });
            // The system's resolver can be this node, and then the lookup must not wait for itself.
            if is_unknown && !self.host.parse().is_ok_and(|host: Name| *host.as_wire() == *query.name) {
                drop(self.looked_up.lock().await);
            }
            let (addresses, first, mut fault) =
                (self.addresses.load_full(), self.preferred.load(Ordering::Relaxed), Fault::NoAddress);
            let mut refusal = None;
            for tried in 0..addresses.len() {
                let index = (first + tried) % addresses.len();
                let time = if tried + 1 < addresses.len() { ADDRESS_TIME } else { Duration::MAX };
                match timeout(time, addresses[index].1.ask(query)).await.unwrap_or(Err(Fault::Silent)) {
                    // Another address may know better, as another upstream may.
                    Ok(response) if matches!(response.header().rcode(), Rcode::SERVFAIL | Rcode::REFUSED) => {
                        refusal.get_or_insert(response);
                        continue;
                    }
                    Ok(response) => {
                        self.preferred.store(index, Ordering::Relaxed);
                        return Ok(response);
                    }
                    Err(error) if tried == 0 || matches!(fault, Fault::Unreachable(_)) => fault = error,
                    Err(_) => {}
                }
                self.preferred.store(index + 1, Ordering::Relaxed);
                self.refresh_after(RETRY);
            }
            refusal.ok_or(fault)
        })
    }

    /// Starts a lookup, unless one is running or has ended within this time.
    fn refresh_after(self: &Arc<Self>, age: Duration) {
        let idle = Arc::clone(&self.looked_up).try_lock_owned().ok();
        let Some(mut looked_up) = idle.filter(|at| at.is_none_or(|at| at.elapsed() >= age)) else { return };
        let named = Arc::clone(self);
        self.runtime.spawn(async move {
            let found = named.look_up().await;
            if !found.is_empty() {
                LAST_FOUND.rcu(|all| {
                    LastFound::from_iter((**all).clone().into_iter().chain([(named.lookup_key(), found.clone())]))
                });
            }
            named.replace_addresses(found);
            *looked_up = Some(Instant::now());
        });
    }

    fn replace_addresses(&self, mut found: Vec<IpAddr>) {
        found.retain(|ip| {
            !ip.is_unspecified() && !is_own(SocketAddr::new(*ip, self.upstream.socket.port()), &self.factory.own)
        });
        found.sort_unstable();
        found.dedup();
        let known = self.addresses.load();
        let transport = |ip: &IpAddr| {
            let socket = SocketAddr::new(*ip, self.upstream.socket.port());
            let new =
                || (*ip, self.factory.transport(&UpstreamAddress { socket, host: None, ..self.upstream.clone() }));
            known.iter().find(|(known, _)| known == ip).cloned().unwrap_or_else(new)
        };
        let families = found.chunk_by(|a, b| a.is_ipv4() == b.is_ipv4());
        if !found.is_empty() {
            self.addresses
                .store(Arc::new(families.flat_map(|it| it.iter().take(MAX_ADDRESSES)).map(transport).collect()));
        }
    }

    async fn look_up(&self) -> Vec<IpAddr> {
        if (self.factory.uses_system || self.host == "localhost")
            && let Ok(Ok(found)) = timeout(LOOKUP_TIME, tokio::net::lookup_host((&*self.host, 0))).await
        {
            return found.map(|socket| socket.ip()).collect();
        }
        let lookups = Vec::from_iter(self.factory.bootstrap.iter().map(|server| Box::pin(self.look_up_at(server))));
        if lookups.is_empty() { Vec::new() } else { select_ok(lookups).await.map_or_default(|(found, _)| found) }
    }

    async fn look_up_at(&self, server: &UpstreamAddress) -> Result<Vec<IpAddr>, Fault> {
        let (name, transport) =
            (self.host.parse::<Name>().map_err(|_| Fault::NoAddress)?, self.factory.transport(server));
        let [v4, v6] = [RecordType::A, RecordType::AAAA].map(|rtype| UpstreamQuery::new(name.as_wire(), rtype));
        let responses =
            join_all([timeout(LOOKUP_TIME, transport.ask(&v4)), timeout(LOOKUP_TIME, transport.ask(&v6))]).await;
        let answers = responses.iter().flatten().flatten().flat_map(|response| response.for_slice().answer());
        Some(Vec::from_iter(answers.flat_map(addresses))).filter(|found| !found.is_empty()).ok_or(Fault::NoAddress)
    }
}
