//! The part that all transports share: the snapshot of zones, the clock for cookies, the limits on clients, and the
//! guarded call of `answer`.
//!
//! This module does not know about sockets.

use std::net::{IpAddr, SocketAddr};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::{ArcSwap, Guard};
use grapevine_answering::answer::{
    Context, Cookies, Deferred, FindsDevices, Limited, Outcome, Server, Trace, Transfer, TransferAcl, Transport,
    answer, client_view,
};
use grapevine_answering::querylog::{AnswerSource, Modification, PolicyMatch};
use grapevine_configuration::access::{ClientAction, Requester};
use grapevine_dns::zone::{Name, Zone};
use grapevine_replication::last_restore_ms;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use super::ServeConfig;
use super::clients::Clients;
use super::cookies::{CookieRoots, Current};
use super::networks::Networks;
use super::origin::AnswerOrigin;
use super::outside::{OutsidePath, OwnSources};
use super::query_log::{QueryLog, question};
use super::rate_limit::{RateLimiter, is_large, with_small_buffer};
use super::refused_networks::{RefusedNetworks, is_refusal};
use super::served_versions::ServedVersions;
use super::updates::Updates;
use crate::host::{random, spawn_blocking, unix_time};
use crate::metrics::{AnswerTable, Metrics};
use crate::ports::{DeviceLookup, Published, PublishedZones};
use crate::query_store::{QueryStore, QueryTap};
use crate::resolver::{Answer, Resolver};

/// How long the names on a chain of aliases may take together. Clients repeat their queries before that.
const OUTSIDE_TIME: Duration = Duration::from_secs(10);

/// Answers queries of every transport from the newest snapshot.
#[derive(Debug)]
pub(super) struct Responder {
    pub(super) zones: Arc<Published>,
    pub(super) policy: ArcSwap<AnswerPolicy>,
    pub(super) clients: Clients,
    pub(super) metrics: Arc<Metrics>,
    /// The counts of answers that the UDP threads do not give.
    other_answers: Arc<AnswerTable>,
    refused_networks: RefusedNetworks,
    /// Keeps the queries.
    pub(super) queries: Option<Arc<QueryStore>>,
    /// The tap for answers that the UDP threads do not give.
    other_queries: Option<Arc<QueryTap>>,
    /// Wakes the task that builds the reverse names, which the new settings may enable or disable.
    pub(super) reconfigured: Notify,
}

/// The addresses of a query or a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Endpoints {
    /// The client.
    pub(super) source: SocketAddr,
    /// The address of this node that the client has used, which a DDR answer names.
    pub(super) destination: Option<IpAddr>,
}

/// The settings for answers. They are replaced as a whole when the configuration changes.
#[derive(Clone, Debug)]
pub(super) struct AnswerPolicy {
    pub(super) server: Arc<Server>,
    pub(super) allow_transfer: Networks,
    allow_private_transfer: Networks,
    versions: Option<ServedVersions>,
    /// Executes updates, and knows the keys and rules.
    updates: Option<Arc<Updates>>,
    /// Resolves names outside the node's zones, for the clients in `allow_resolve`.
    pub(super) resolver: Option<Arc<Resolver>>,
    allow_resolve: Networks,
    pub(super) devices: Option<Arc<dyn DeviceLookup>>,
    cookies: Option<Arc<CookieRoots>>,
    /// For UDP.
    pub(super) rate_limiter: Option<Arc<RateLimiter>>,
    /// Whether answers are counted by type, response code and zone.
    pub(super) counts_answers: bool,
    /// Logs queries.
    pub(super) query_log: Option<Arc<QueryLog>>,
}

impl AnswerPolicy {
    /// `before` is the policy that it replaces. If the limits are unchanged, the rate limiter keeps its accounts.
    fn new(config: &ServeConfig, server: Arc<Server>, before: Option<&AnswerPolicy>) -> AnswerPolicy {
        let limiter = before.and_then(|policy| policy.rate_limiter.clone());
        let rate_limiter = config.rate_limit.as_ref().map(|limit| {
            let unchanged = limiter.filter(|limiter| limiter.limit == *limit);
            unchanged.unwrap_or_else(|| Arc::new(RateLimiter::new(limit.clone(), &random())))
        });
        let query_log = config.query_log.clone().and_then(|settings| {
            let log = before.and_then(|policy| policy.query_log.clone()).filter(|log| log.settings == settings);
            let started = log.map_or_else(|| QueryLog::start(settings, &server.nsid).map(Arc::new), Ok);
            started.inspect_err(|error| tracing::error!(%error, "queries are not logged")).ok()
        });
        AnswerPolicy {
            server,
            allow_transfer: Networks::new(&config.allow_transfer),
            allow_private_transfer: Networks::new(&config.allow_private_transfer),
            versions: config.versions.clone(),
            updates: before.and_then(|policy| policy.updates.clone()),
            allow_resolve: Networks::new(config.resolver.as_ref().map_or(&[], |resolver| &resolver.settings().allow)),
            resolver: config.resolver.clone(),
            devices: config.devices.clone(),
            cookies: config.cookies.clone(),
            rate_limiter,
            counts_answers: config.counts_answers,
            query_log,
        }
    }

    /// Whether `dns.allow-transfer` lets a client transfer a zone.
    pub(super) fn is_listed(&self, client: IpAddr, zone: &Name) -> bool {
        let is_private = || self.updates.as_ref().is_some_and(|updates| updates.access().private.contains(zone));
        self.allow_transfer.contains(client) && (self.allow_private_transfer.contains(client) || !is_private())
    }
}

impl TransferAcl for AnswerPolicy {
    fn may_transfer(&self, client: IpAddr, zone: &Name) -> bool {
        let requester = Requester { key: None, address: client };
        let has_rule = |updates: &Arc<Updates>| updates.access().allows(&requester, ClientAction::Transfer, zone);
        self.is_listed(client, zone) || self.updates.as_ref().is_some_and(has_rule)
    }
}

/// The data for answers at one moment. It must only be held for a batch and not while waiting, so that old snapshots
/// can be freed.
pub(super) struct AnswerData {
    zones: Guard<Arc<PublishedZones>>,
    pub(super) policy: Guard<Arc<AnswerPolicy>>,
    cookies: Option<Guard<Arc<Current>>>,
    pub(super) unix_s: u64,
    pub(super) unix_ms: u64,
}

impl AnswerData {
    /// The context of a client's query. The client may resolve other names if its address allows that. Transfers are
    /// admitted separately.
    #[inline]
    pub(super) fn context(&self, transport: Transport, client: IpAddr) -> Context<'_> {
        let policy = &**self.policy;
        let now_s = self.unix_s;
        Context {
            transfer_acl: Some(policy),
            devices: policy.devices.as_deref().map(|devices| devices as &dyn FindsDevices),
            may_resolve: policy.resolver.is_some() && policy.allow_resolve.contains(client),
            takes_messages: policy.updates.is_some(),
            now_s,
            cookies: self.cookies.as_ref().map(|current| Cookies { now_s: now_s as u32, secrets: &current.secrets }),
            ..Context::new(&policy.server, transport, client)
        }
    }

    /// The source of an answer with this outcome.
    pub(super) fn source_of(&self, outcome: &Outcome, query: &[u8], sender: IpAddr) -> AnswerSource {
        match outcome {
            Outcome::Blocked(matched) => AnswerSource::Blocked(matched.clone()),
            Outcome::Modified(modification) => match (modification, self.own_source(query, sender)) {
                // A local name in a view is logged as that view's.
                (Modification::LocalName, view @ AnswerSource::View(_)) => view,
                _ => modification.source(),
            },
            _ => self.own_source(query, sender),
        }
    }

    /// The source of an answer from the node's own data.
    fn own_source(&self, query: &[u8], sender: IpAddr) -> AnswerSource {
        if self.zones.of_views().is_empty() {
            return AnswerSource::Own;
        }
        let zones = client_view(&self.zones, query, &self.policy.server, sender);
        zones.view().cloned().map_or(AnswerSource::Own, AnswerSource::View)
    }

    /// The sources that come before the resolver.
    pub(super) fn sources(&self) -> OwnSources<'_> {
        OwnSources { zones: &self.zones, server: &self.policy.server }
    }
}

impl Responder {
    pub(super) fn new(
        zones: Arc<Published>,
        server: Arc<Server>,
        config: &ServeConfig,
        metrics: Arc<Metrics>,
    ) -> Responder {
        Responder {
            zones,
            reconfigured: Notify::new(),
            policy: ArcSwap::from_pointee(AnswerPolicy::new(config, server, None)),
            clients: Clients::new(config.tcp.clone()),
            other_answers: metrics.answers.new_table(),
            metrics,
            refused_networks: RefusedNetworks::default(),
            queries: config.queries.clone(),
            other_queries: config.queries.as_ref().map(|store| store.new_tap()),
        }
    }

    /// Accepts updates and signed messages from now on.
    pub(super) fn take_updates(&self, updates: Arc<Updates>) {
        self.policy.rcu(|policy| AnswerPolicy { updates: Some(updates.clone()), ..AnswerPolicy::clone(policy) });
    }

    /// Changes a part of the server's description, such as its generated names.
    pub(super) fn change_server(&self, change: impl Fn(&mut Server)) {
        self.policy.rcu(|policy| {
            let mut policy = AnswerPolicy::clone(policy);
            change(Arc::make_mut(&mut policy.server));
            policy
        });
    }

    /// Executes updates, and knows the keys and rules.
    pub(super) fn updates(&self) -> Option<Arc<Updates>> {
        self.policy.load().updates.clone()
    }

    /// Uses this configuration for answers from now on.
    pub(super) fn change_policy(&self, config: &ServeConfig, server: Arc<Server>) {
        let policy = AnswerPolicy::new(config, server, Some(&self.policy.load()));
        // Other tasks replace the generated names concurrently.
        self.policy.rcu(|before| {
            let mut server =
                Server { reverse_names: before.server.reverse_names.clone(), ..Server::clone(&policy.server) };
            server.local.devices.clone_from(&before.server.local.devices);
            AnswerPolicy { server: Arc::new(server), ..policy.clone() }
        });
        self.reconfigured.notify_one();
    }

    /// The newest snapshot and the present secrets.
    pub(super) fn now(&self) -> AnswerData {
        let time = unix_time();
        let (unix_s, unix_ms) = (time.as_secs(), time.as_secs() * 1000 + u64::from(time.subsec_millis()));
        let policy = self.policy.load();
        let cookies = policy.cookies.as_ref().map(|roots| roots.at(unix_s));
        AnswerData { zones: self.zones.load(), policy, cookies, unix_s, unix_ms }
    }

    /// Counts, logs and keeps an answer that does not come from a UDP thread, if that is wanted.
    pub(super) fn note_answer(&self, transport: Transport, client: SocketAddr, response: &[u8], origin: AnswerOrigin) {
        if self.metrics.own_queries.have(client) {
            return;
        }
        let policy = self.policy.load();
        if policy.counts_answers && self.other_answers.count(response) {
            self.count_zone(response);
        }
        if let Some(log) = &policy.query_log {
            log.note(transport, client, response, &origin.source);
        }
        if let Some(mut batch) = self.other_queries.as_ref().and_then(|tap| tap.begin()) {
            origin.note(response, &mut batch);
        }
    }

    /// Counts an answer for its zone.
    #[cold]
    pub(super) fn count_zone(&self, response: &[u8]) {
        let Some((name, _)) = question(response) else { return };
        if let Some(zone) = self.zones.load().find(name.as_wire()).filter(|zone| !zone.is_hidden()) {
            self.metrics.answers.count_zone(&zone.origin().to_string());
        }
    }

    /// The response to a query that nothing else waits for, such as the only one of an encrypted stream. `None` if there is none, which is counted.
    pub(super) async fn answer_alone(
        &self,
        transport: Transport,
        query: &[u8],
        endpoints: Endpoints,
    ) -> Option<Vec<u8>> {
        let Endpoints { source, destination } = endpoints;
        let client = source.ip();
        let (mut response, now, asked) = (Vec::new(), self.now(), Instant::now());
        let outcome = self.respond(&now, query, &now.context(transport, client), &mut response);
        let own_source = now.source_of(&outcome, query, client);
        let mut origin = AnswerOrigin::new(&now, query, client, own_source, Some(asked));
        drop(now);
        match outcome {
            Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_) => {}
            Outcome::Deferred(mut question) => {
                question.destination = destination;
                origin.source = self.complete(&mut response, &question, asked).await;
            }
            Outcome::Message => return self.answer_message(query, source, transport).await,
            Outcome::Drop(_) | Outcome::Transfer(_) | Outcome::Unidentified => {
                self.metrics.queries_dropped.inc();
                return None;
            }
        }
        if transport == Transport::Udp
            && let now = self.now()
            && let Some(limiter) = &now.policy.rate_limiter
            && self.slip_large(&now, (query, client), limiter.now_us(), &mut response)
        {
            self.metrics.responses_slipped.inc();
            self.metrics.responses_truncated.inc();
        }
        self.note_answer(transport, source, &response, origin);
        Some(response)
    }

    /// Shortens a large UDP response if the client's network gets too many. Returns whether it is truncated now.
    #[inline]
    pub(super) fn slip_large(
        &self,
        now: &AnswerData,
        (query, client): (&[u8], IpAddr),
        now_us: u64,
        response: &mut Vec<u8>,
    ) -> bool {
        let Some(limiter) = now.policy.rate_limiter.as_ref().filter(|_| is_large(response)) else { return false };
        if !limiter.charge_large(client, now_us) {
            return false;
        }
        let (context, mut slip) =
            (Context { limited: Some(Limited::Slip), ..now.context(Transport::Udp, client) }, Vec::new());
        // A client with a valid cookie is exempt.
        if !matches!(self.look_up(now, query, &context, &mut slip), Outcome::Respond) || !is_truncated(&slip) {
            return false;
        }
        // Most signed answers are large only because of optional records, and need no TCP without them.
        let (context, mut small) = (Context { limited: None, ..context }, Vec::new());
        let fits = with_small_buffer(query)
            .is_some_and(|query| matches!(self.look_up(now, &query, &context, &mut small), Outcome::Respond))
            && !is_truncated(&small)
            && !is_large(&small);
        response.clone_from(if fits { &small } else { &slip });
        !fits
    }

    /// Completes a response with the answer about a name outside the node's zones. Before, it has the part from them. Returns the
    /// source of the answer to a query that came at `asked`.
    pub(super) async fn complete(&self, response: &mut Vec<u8>, question: &Deferred, asked: Instant) -> AnswerSource {
        let source = self.resolve(response, question, asked, None).await;
        self.note_blocked(&source);
        source
    }

    /// The same without a count.
    pub(super) async fn resolve(
        &self,
        response: &mut Vec<u8>,
        question: &Deferred,
        asked: Instant,
        trace: Option<&Trace>,
    ) -> AnswerSource {
        let Some(resolver) = self.policy.load().resolver.clone() else {
            // The configuration has just changed.
            Answer::unreachable().complete(response, question);
            return AnswerSource::Own;
        };
        let (mut path, mut next) = (OutsidePath::new(question, trace), None);
        let end = Instant::now() + OUTSIDE_TIME;
        loop {
            let answer = timeout_at(end, pin!(resolver.resolve(next.as_ref().unwrap_or(question)))).await;
            let answer = answer.unwrap_or_else(|_| Arc::new(Answer::unreachable()));
            next = path.add(&self.now().sources(), answer);
            if next.is_none() {
                return path.complete(response, Some(asked));
            }
        }
    }

    /// Completes a deferred response if the resolver knows the answer already. Returns the source of the answer then.
    pub(super) fn complete_from_cache(
        &self,
        now: &AnswerData,
        question: &Deferred,
        response: &mut Vec<u8>,
    ) -> Option<AnswerSource> {
        let resolver = now.policy.resolver.as_ref()?;
        let (mut path, mut next) = (OutsidePath::new(question, None), None);
        loop {
            let answer = resolver.find_cached(next.as_ref().unwrap_or(question))?;
            next = path.add(&now.sources(), answer);
            if next.is_none() {
                let source = path.complete(response, None);
                self.note_blocked(&source);
                return Some(source);
            }
        }
    }

    /// Writes the response to one query into `response`, and notes who asked for what.
    pub(super) fn respond(
        &self,
        now: &AnswerData,
        query: &[u8],
        context: &Context<'_>,
        response: &mut Vec<u8>,
    ) -> Outcome {
        let outcome = self.look_up(now, query, context, response);
        match &outcome {
            Outcome::Blocked(matched) => self.metrics.blocked.count(matched.zone()),
            Outcome::Drop(Some(matched)) => self.note_drop(now, query, context.client, matched),
            _ => {}
        }
        if now.policy.resolver.is_some() && !context.may_resolve && is_refusal(response) {
            self.refused_networks.log(context.client, response, &now.zones, now.unix_s);
        }
        outcome
    }

    /// Writes the response to one query into `response`. A panic in the lookup only costs that query its answer.
    #[inline]
    pub(super) fn look_up(
        &self,
        now: &AnswerData,
        query: &[u8],
        context: &Context<'_>,
        response: &mut Vec<u8>,
    ) -> Outcome {
        // Unwind safety: the snapshot is immutable and `answer` clears the buffer before it writes to it.
        let outcome = catch_unwind(AssertUnwindSafe(|| answer(&now.zones, query, context, response)));
        outcome.unwrap_or_else(|_| {
            self.count_panic(query);
            Outcome::Drop(None)
        })
    }

    /// Counts and keeps a query that a policy zone drops.
    #[cold]
    fn note_drop(&self, now: &AnswerData, query: &[u8], client: IpAddr, matched: &PolicyMatch) {
        let origin = AnswerOrigin::new(now, query, client, AnswerSource::Blocked(matched.clone()), None);
        self.note_blocked(&origin.source);
        if let Some(mut batch) = self.other_queries.as_ref().and_then(|tap| tap.begin()) {
            origin.note(query, &mut batch);
        }
    }

    /// Counts an answer that a policy zone blocks.
    fn note_blocked(&self, source: &AnswerSource) {
        if let AnswerSource::Blocked(matched) = source {
            self.metrics.blocked.count(matched.zone());
        }
    }

    /// Prepares a transfer: of the difference to the client's version if that is known, and of the whole zone otherwise.
    /// This can take long, and blocks the thread.
    pub(super) fn prepare(&self, transfer: &mut Transfer) {
        if transfer.prepare(self.client_version(transfer).as_ref()) {
            self.metrics.transfers_incremental.inc();
        }
    }

    /// Replaces a response over UDP that has only the SOA by the difference to the client's version, if that fits.
    pub(super) async fn replace_datagram(self: &Arc<Self>, mut transfer: Box<Transfer>, response: &mut Vec<u8>) {
        let responder = Arc::clone(self);
        let difference = move || transfer.datagram(&responder.client_version(&transfer)?);
        // After a panic the client gets the SOA, and asks again over TCP.
        if let Ok(Some(difference)) = spawn_blocking(difference).await {
            self.metrics.transfers_incremental.inc();
            *response = difference;
        }
    }

    /// The version that the client of a transfer has, if the difference to it is enough.
    fn client_version(&self, transfer: &Transfer) -> Option<Zone> {
        let versions = self.policy.load().versions.clone()?;
        let (zone, serial) = transfer.wanted_difference()?;
        versions.with_serial(zone, serial, last_restore_ms(&self.zones.load()))
    }

    /// The next message of a transfer, see [`Transfer::next_message`]. `None` after a panic, which is counted and logged.
    pub(super) fn next_message(&self, transfer: &mut Transfer, response: &mut Vec<u8>) -> Option<bool> {
        // Unwind safety: neither is used again after a panic.
        catch_unwind(AssertUnwindSafe(|| transfer.next_message(response))).inspect_err(|_| self.count_panic(&[])).ok()
    }

    /// Counts a panic. Only the first, second, fourth, eighth, … panic is logged, so that a client with a fatal query
    /// cannot also fill the disk.
    #[cold]
    fn count_panic(&self, query: &[u8]) {
        self.metrics.answers_panicked.inc();
        let count = self.metrics.answers_panicked.get();
        if count.is_power_of_two() {
            let query = data_encoding::HEXLOWER.encode(query);
            tracing::error!(count, query, "a query made the lookup panic and was dropped; please report it");
        }
    }
}

/// Whether a response has TC set (RFC 1035 §4.1.1).
pub(super) fn is_truncated(response: &[u8]) -> bool {
    response.get(2).is_some_and(|flags| flags & 0x02 != 0)
}

#[cfg(test)]
mod tests {
    use grapevine_dns::master::ZoneFile;
    use grapevine_dns::zone::{RecordType, ZoneSet};

    use super::*;
    use crate::serve::{ClientAnswers, RateLimit};

    #[tokio::test]
    async fn large_responses_are_limited_for_a_client_that_had_to_be_identified() {
        let origin: Name = "example.".parse().expect("a name");
        let text =
            format!("$TTL 60\n@ SOA a. b. 1 1 1 1 1\n@ NS a.\n@ TXT {}\n", format!("{} ", "x".repeat(200)).repeat(4));
        let zone = ZoneFile::parse_list(text.as_bytes(), &origin, 0).expect("a zone").zone().clone();
        let (window, exempt) = (Duration::from_secs(15), Vec::new());
        let limit = RateLimit { rate: 0, large_rate: 2, slip: 2, window, ipv4_prefix: 24, ipv6_prefix: 56, exempt };
        let config = ServeConfig { rate_limit: Some(limit), ..ServeConfig::default() };
        let zones = Arc::new(Published::from(ZoneSet::new([Arc::new(zone)])));
        let responder = Responder::new(zones, Arc::default(), &config, Arc::default());
        let query = ClientAnswers::query(&origin, RecordType::TXT);
        let endpoints = Endpoints { source: ([192, 0, 2, 1], 5353).into(), destination: None };
        let mut large = 0;
        for _ in 0..20 {
            large += usize::from(
                responder.answer_alone(Transport::Udp, &query, endpoints).await.expect("a response").len() > 512,
            );
        }
        assert!((2..10).contains(&large), "{large}");
        assert_eq!(responder.metrics.responses_slipped.get(), 20 - large as u64);
    }

    #[test]
    fn an_address_is_in_a_network_from_its_first_to_its_last() {
        let networks =
            ["127.0.0.0/8", "192.0.2.7/32", "2001:db8::/33"].map(|network| network.parse().expect("a network"));
        let networks = Networks::new(&networks);
        let contains = |address: &str| networks.contains(address.parse().expect("an address"));
        for inside in ["127.0.0.0", "127.255.255.255", "192.0.2.7", "2001:db8::", "2001:db8:7fff::1"] {
            assert!(contains(inside), "{inside}");
        }
        for outside in ["126.255.255.255", "128.0.0.0", "192.0.2.6", "192.0.2.8", "2001:db8:8000::", "::1", "::7f00:1"]
        {
            assert!(!contains(outside), "{outside}");
        }
        assert!(!Networks::default().contains(IpAddr::from([0, 0, 0, 0])));
    }
}
