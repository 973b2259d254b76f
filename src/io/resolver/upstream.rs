//! One upstream resolver, with its latency, its health and its validated answers.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::Rcode;
use grapevine_answering::resolution::{UpstreamProblem, UpstreamReport};
use grapevine_configuration::encryption::without_secrets;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep_until, timeout};

use super::addresses::Addresses;
use super::fault::Fault;
use super::health::{HealthChange, HealthEvent, UpstreamHealth};
use super::latency::Latency;
use super::message_records;
use super::settings::{UpstreamAddress, UpstreamOrder, UpstreamProtocol};
use super::transport::{SharedByUpstreams, UpstreamTransport};
use super::upstream_query::UpstreamQuery;
use super::upstream_reply::UpstreamReply;
use super::use_limit::UseLimit;
use super::validation::{UpstreamSignatures, ValidationScope};
use super::validator::Validity;
use crate::host::{unix_time, wall_ms};
use crate::metrics::{Metrics, UpstreamTime};
use crate::recursion::EngineError;

/// How long the answer to a trial query may take.
const TRIAL_TIME: Duration = Duration::from_secs(3);

/// The last query that any of several upstreams has answered. Those that fail are tried with it.
#[derive(Debug)]
pub(super) struct TrialQuery {
    pub query: Mutex<UpstreamQuery>,
    /// Whether a forwarder is among them. It must not learn the names that full recursion has resolved.
    pub has_forwarder: bool,
}

/// One upstream resolver.
#[derive(Debug)]
pub(super) struct Upstream {
    address: UpstreamAddress,
    /// The address for display. The path can have a token.
    shown: Arc<str>,
    metrics: Arc<Metrics>,
    transport: UpstreamTransport,
    scope: Arc<ValidationScope>,
    signatures: Arc<UpstreamSignatures>,
    health: Mutex<UpstreamHealth>,
    trial: Arc<TrialQuery>,
    /// Runs the trials. The runtime of a query can end before them.
    runtime: Handle,
    /// The last query that this one has answered.
    answered: Mutex<Option<UpstreamQuery>>,
    latency: Mutex<Latency>,
    asked: AtomicU64,
    failed: AtomicU64,
}

impl Upstream {
    /// Must be called on a tokio runtime.
    pub(super) fn new(
        address: &UpstreamAddress,
        scope: Arc<ValidationScope>,
        shared: &mut SharedByUpstreams,
        trial: Arc<TrialQuery>,
    ) -> Upstream {
        let transport = shared.transport(address);
        let signatures = scope.upstream(address);
        let (address, metrics) = (address.clone(), Arc::clone(&shared.metrics));
        let shown = without_secrets(&address.to_string()).into();
        let (health, answered, latency, asked, failed) = Default::default();
        let runtime = Handle::current();
        Upstream {
            address,
            shown,
            metrics,
            transport,
            scope,
            signatures,
            health,
            trial,
            runtime,
            answered,
            latency,
            asked,
            failed,
        }
    }

    /// Sends a query and waits for the answer. `None` if there is no response.
    pub(super) async fn ask(self: &Arc<Self>, query: UpstreamQuery) -> Option<UpstreamReply> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        let began = Instant::now();
        let unanswered = FailureCount(&self.failed);
        let reply = self.request(query.clone()).await;
        let fault = reply.as_ref().map_or_else(|fault| Some(fault.clone()), UpstreamReply::fault);
        let took_us = fault.is_none().then(|| began.elapsed().as_micros() as u64);
        self.metrics.upstream_times.note(|| UpstreamTime {
            at_ms: wall_ms(),
            address: Arc::clone(&self.shown),
            took_us,
        });
        match fault {
            None => {
                std::mem::forget(unanswered);
                if !(self.is_root() && self.trial.has_forwarder) {
                    self.trial.query.lock().clone_from(&query);
                }
                *self.answered.lock() = Some(query);
                self.latency.lock().note(began.elapsed(), Instant::now());
                self.hear(HealthEvent::Answer);
            }
            Some(fault) => {
                tracing::debug!(upstream = &*self.shown, problem = %fault, "an upstream resolver gave no usable answer");
                self.hear(HealthEvent::Fault(fault));
            }
        }
        reply.map_or_else(|fault| UpstreamReply::rejected(fault, &self.shown), Some)
    }

    /// Whether the upstream answers a trial query now.
    pub(super) async fn test(self: &Arc<Self>) -> bool {
        match self.try_once().await {
            None => true,
            // A resolver for some names refuses the first query.
            Some(fault) if fault.is_refusal() => self.answered.lock().is_none(),
            Some(fault) => {
                self.hear(HealthEvent::Fault(fault));
                false
            }
        }
    }

    async fn try_once(&self) -> Option<Fault> {
        let reply = timeout(TRIAL_TIME, self.request(self.trial_query())).await.unwrap_or(Err(Fault::Silent));
        reply.map_or_else(Some, |reply| reply.fault())
    }

    /// Measures its latency in the background, if that was not done for a while.
    pub(super) fn measure_if_due(self: &Arc<Self>) {
        if self.latency.lock().begin_measuring(Instant::now()) {
            let upstream = Arc::clone(self);
            tokio::spawn(async move { upstream.measure().await });
        }
    }

    async fn measure(&self) {
        // The first answer can include the time for a new connection.
        let question = self.trial_query();
        let _ = self.transport.ask(&question).await;
        let began = Instant::now();
        if let Ok(response) = self.transport.ask(&question).await {
            self.latency.lock().replace(began.elapsed(), Instant::now());
            // A slower upstream is preferred if only its answers can be validated.
            self.scope.observe(&self.signatures, &question.name, &response).await;
        }
    }

    /// The answer to a query is overdue. If it comes, everything is well again.
    pub(super) fn note_silence(self: &Arc<Self>) {
        self.hear(HealthEvent::Overdue);
    }

    /// Whether others are queried first.
    pub(super) fn is_suspect(&self, order: UpstreamOrder) -> bool {
        // A resolver for some names refuses the others at once. That costs no time, and it can be the only one to know
        // the next name.
        let keeps_place = |fault: &Fault| order == UpstreamOrder::Given && fault.is_refusal();
        self.health.lock().trouble().is_some_and(|trouble| !keeps_place(&trouble.fault))
    }

    /// Whether the upstream fails, or has answered nothing for this time although queries are overdue.
    pub(super) fn is_silent_for(&self, time: Duration) -> bool {
        self.health.lock().trouble().is_some_and(|trouble| trouble.is_failing || trouble.since.elapsed() >= time)
    }

    /// Whether the upstream is known to fail.
    pub(super) fn is_failing(&self) -> bool {
        self.health.lock().trouble().is_some_and(|trouble| trouble.is_failing)
    }

    fn hear(self: &Arc<Self>, heard: HealthEvent) {
        let (change, problem, begins_trials) = {
            let mut health = self.health.lock();
            let change = health.hear(heard, Instant::now());
            let problem = health.trouble().map(|trouble| trouble.fault.to_string());
            (change, problem.unwrap_or_default(), health.begin_trials())
        };
        match change {
            HealthChange::None => {}
            HealthChange::Failing => {
                tracing::warn!(upstream = &*self.shown, problem, "an upstream resolver fails")
            }
            HealthChange::Recovered(after) => {
                tracing::info!(upstream = &*self.shown, after_s = after.as_secs(), "an upstream resolver is back")
            }
        }
        if begins_trials {
            // It ends when the upstream works or is not used any more.
            self.runtime.spawn(try_until_back(Arc::downgrade(self)));
        }
    }

    /// The query to try it with. One that refuses many names has to answer again what it has answered before.
    fn trial_query(&self) -> UpstreamQuery {
        let own = self.answered.lock().clone();
        own.filter(|_| self.is_refusing()).unwrap_or_else(|| self.trial.query.lock().clone())
    }

    fn is_refusing(&self) -> bool {
        self.health.lock().trouble().is_some_and(|trouble| trouble.fault.is_refusal())
    }

    async fn request(&self, query: UpstreamQuery) -> Result<UpstreamReply, Fault> {
        let was_validated = self.validates();
        let (mut message, mut validity) = (self.exchange(&query).await?, None);
        // A client that validates itself gets what there is.
        if !query.checking_disabled {
            self.scope.observe(&self.signatures, &query.name, &message).await;
            // The query had no CD bit, so the upstream may have withheld a bogus answer.
            if !was_validated && message.header().rcode() == Rcode::SERVFAIL && self.validates() {
                message = Box::pin(self.exchange(&query)).await?;
            }
            validity = self.scope.check(&self.signatures, &query, &message).await;
        }
        let is_checked = validity.is_some() || self.is_root();
        let (is_authentic, invalid, message, limit) = match validity {
            None => (message.header().ad() && self.address.is_trusted(), None, message, UseLimit::default()),
            Some(Validity::Secure(checked, limit)) => (true, None, checked, limit),
            Some(Validity::Insecure(checked, limit)) => (false, None, checked, limit),
            Some(Validity::Invalid(cause, reason)) => (false, Some((cause, reason)), message, UseLimit::default()),
        };
        Ok(UpstreamReply {
            message,
            is_authentic,
            is_checked,
            invalid,
            limit,
            rejection: None,
            upstream: Arc::clone(&self.shown),
        })
    }

    async fn exchange(&self, query: &UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        let checking_disabled =
            query.checking_disabled || self.scope.needs_checking_disabled(&self.signatures, &query.name);
        let message = self.transport.ask(&UpstreamQuery { checking_disabled, ..query.clone() }).await?;
        if Addresses::read(&message, &query.name).is_none() && !message_records::is_complete(&message) {
            return Err(Fault::Malformed);
        }
        if let Some(zone) = message_records::referred_zone(&message) {
            return Err(Fault::Referral(zone));
        }
        Ok(message)
    }

    /// Whether the upstream's answers are validated.
    pub(super) fn validates(&self) -> bool {
        self.scope.validates(&self.signatures)
    }

    /// Waits briefly for the first probe, if it is unknown whether the upstream supplies signatures.
    pub(super) async fn await_verdict(&self) {
        if self.scope.verdict(&self.signatures).is_none() {
            self.signatures.await_probe(|_, _| false).await;
        }
    }

    /// Whether the upstream is suspect or fails because its answers are bogus.
    pub(super) fn has_bogus_answers(&self) -> bool {
        self.health.lock().trouble().is_some_and(|trouble| trouble.fault.is_bogus())
    }

    /// Whether the upstream is used without validation, because its answers have had no signatures.
    pub(super) fn lacks_signatures(&self) -> bool {
        self.signatures.is_used_unvalidated() && !self.validates()
    }

    /// The error text for clients if the upstream fails. They need not know its address.
    pub(super) fn problem(&self) -> Option<String> {
        let health = self.health.lock();
        let trouble = health.trouble().filter(|trouble| trouble.is_failing)?;
        Some(match &trouble.fault {
            Fault::Engine(EngineError::Unavailable(_) | EngineError::Ended) => trouble.fault.to_string(),
            fault if self.is_root() => format!("this server {fault}"),
            fault => format!("the upstream resolver: {fault}"),
        })
    }

    /// Its state, for display.
    pub(super) fn report(&self, domain: &str) -> UpstreamReport {
        let problem = self.health.lock().trouble().filter(|trouble| trouble.is_failing).map(|trouble| {
            let since_ms = unix_time().saturating_sub(trouble.since.elapsed()).as_millis() as u64;
            UpstreamProblem { reason: trouble.fault.to_string(), since_ms }
        });
        UpstreamReport {
            address: self.shown.to_string(),
            domain: domain.to_owned(),
            latency_ms: Some(self.latency_ms()).filter(|&latency| latency > 0),
            asked: self.asked.load(Ordering::Relaxed),
            failed: self.failed.load(Ordering::Relaxed),
            problem,
            is_validated: self.scope.verdict(&self.signatures),
        }
    }

    pub(super) fn ip(&self) -> IpAddr {
        self.address.socket.ip()
    }

    /// Whether the upstream is full recursion, which takes longer for a new name.
    pub(super) fn is_root(&self) -> bool {
        self.address.protocol == UpstreamProtocol::Root
    }

    /// The expected latency in milliseconds. 0 if it has never answered.
    pub(super) fn latency_ms(&self) -> u32 {
        self.latency.lock().average_ms()
    }
}

/// Counts a query as failed when it is dropped, also if nobody waits for the answer any more.
struct FailureCount<'u>(&'u AtomicU64);

impl Drop for FailureCount<'_> {
    fn drop(&mut self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

/// Sends trial queries to an upstream until it works.
async fn try_until_back(upstream: Weak<Upstream>) {
    while let Some(next) = upstream.upgrade().and_then(|upstream| upstream.health.lock().next_trial()) {
        sleep_until(next).await;
        let Some(upstream) = upstream.upgrade() else { return };
        // A resolver for some names refuses the probe, so only the queries of clients show whether it refuses all.
        let counts = |fault: &Fault| !fault.is_refusal() || upstream.is_refusing();
        upstream.hear(upstream.try_once().await.filter(counts).map_or(HealthEvent::Answer, HealthEvent::TrialFault));
    }
    if let Some(upstream) = upstream.upgrade() {
        upstream.measure().await;
    }
}
