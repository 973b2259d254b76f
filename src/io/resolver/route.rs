//! The upstreams for some names: which one is queried first, and when others are.

use std::future::poll_fn;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_dns::rendezvous::weight;
use grapevine_dns::zone::RecordType;
use parking_lot::Mutex;
use smallvec::SmallVec;
use tokio::time::{Instant, timeout, timeout_at};

use super::fault::Fault;
use super::settings::{ResolverSettings, UpstreamAddress, UpstreamOrder, UpstreamProtocol};
use super::transport::SharedByUpstreams;
use super::upstream::{TrialQuery, Upstream};
use super::upstream_query::UpstreamQuery;
use super::upstream_reply::UpstreamReply;
use super::validation::{Purpose, ValidationScope, ValidationScopes};
use crate::metrics::Metrics;

/// How long to wait for an upstream before another one is queried too.
const HEDGE_AFTER: Duration = Duration::from_millis(250);
/// The same if the order is given: the answers of the others may differ.
const GIVEN_HEDGE_AFTER: Duration = Duration::from_millis(800);
/// The same for full recursion, which queries several name servers one after another.
const ROOT_HEDGE_AFTER: Duration = Duration::from_millis(2000);
/// The longest time to wait for one that is far away.
const LONGEST_HEDGE: Duration = Duration::from_millis(1000);
/// How long to wait for the main upstreams before the fallback upstreams are queried.
const FALLBACK_AFTER: Duration = Duration::from_secs(2);
/// How long a client waits if all upstreams are failing. Trials in the background find out when one is back.
const FAILING_TIME: Duration = Duration::from_millis(1500);

/// After this time, the trial query of a suspect upstream is overdue too.
const SILENT_TIME: Duration = Duration::from_millis(500);

/// How long upstreams may still take when nobody waits for them any more.
const LATE_TIME: Duration = Duration::from_secs(9);

/// A query in flight to an upstream.
type Attempt = Pin<Box<dyn Future<Output = (Option<UpstreamReply>, Arc<Upstream>)> + Send>>;

/// This is not async, because each crate that awaits it would compile the transports and the validator again.
fn start_asking(upstream: Arc<Upstream>, query: UpstreamQuery) -> Attempt {
    Box::pin(async move { (upstream.ask(query).await, upstream) })
}

/// Waits for the first one that has answered or failed, and removes it.
async fn first_of(running: &mut Vec<Attempt>) -> (Option<UpstreamReply>, Arc<Upstream>) {
    poll_fn(|context| {
        for index in 0..running.len() {
            if let Poll::Ready(answered) = running[index].as_mut().poll(context) {
                drop(running.swap_remove(index));
                return Poll::Ready(answered);
            }
        }
        Poll::Pending
    })
    .await
}

/// The upstreams for some names.
#[derive(Debug)]
pub(super) struct Upstreams {
    list: Vec<Arc<Upstream>>,
    /// The index of the first fallback upstream in the list.
    fallback_from: usize,
    order: UpstreamOrder,
    /// Equal on all nodes with the same upstreams, in any order.
    pub(super) fingerprint: u64,
    pub(super) validation: Arc<ValidationScope>,
}

impl Deref for Upstreams {
    type Target = [Arc<Upstream>];

    fn deref(&self) -> &[Arc<Upstream>] {
        &self.list
    }
}

impl Upstreams {
    /// The upstreams for a domain, in wire form and lower case. Must be called on a tokio runtime.
    pub(super) fn new(
        domain: &[u8],
        list: &[UpstreamAddress],
        validation: Arc<ValidationScope>,
        shared: &mut SharedByUpstreams,
    ) -> Upstreams {
        // Until there was another answer, upstreams are tried with a query that all of them can answer.
        let has_forwarder = list.iter().any(|address| address.protocol != UpstreamProtocol::Root);
        let trial = Arc::new(TrialQuery { query: Mutex::new(first_question(domain)), has_forwarder });
        let upstream = |address| Arc::new(Upstream::new(address, Arc::clone(&validation), shared, Arc::clone(&trial)));
        let fingerprint = list.iter().fold(0, |sum: u64, it| sum.wrapping_add(weight(&it.to_string(), "")));
        Upstreams {
            list: list.iter().map(upstream).collect(),
            fallback_from: list.len(),
            order: shared.order,
            fingerprint,
            validation,
        }
    }

    /// Upstreams for all names that belong to no resolver. Must be called on a tokio runtime.
    pub(super) fn unvalidated(list: &[UpstreamAddress], settings: &ResolverSettings) -> Upstreams {
        let mut shared = SharedByUpstreams::new(settings, Arc::default());
        let scope = ValidationScopes::new(settings, Arc::default()).scope(Purpose::Unvalidated, list, &mut shared);
        Upstreams::new(&[0], list, scope, &mut shared)
    }

    /// Adds upstreams that are queried only if the others do not respond.
    pub(super) fn with_fallback(mut self, fallback: Upstreams) -> Upstreams {
        self.fingerprint ^= fallback.fingerprint.rotate_left(1);
        self.list.extend(fallback.list);
        self
    }

    /// The main upstreams, if all of them fail and a fallback upstream does not.
    pub(super) fn replaced(&self) -> &[Arc<Upstream>] {
        let (main, fallback) = self.list.split_at(self.fallback_from);
        if all_fail(main) && !all_fail(fallback) { main } else { &[] }
    }

    /// Whether none of them seems to answer.
    pub(super) fn are_silent(&self) -> bool {
        !self.list.is_empty() && self.list.iter().all(|upstream| upstream.is_silent_for(SILENT_TIME))
    }

    /// Queries upstreams until one gives a usable answer. If none does within the time, returns an unusable one, if any.
    pub(super) async fn ask(&self, query: &UpstreamQuery, time: Duration, metrics: &Metrics) -> Option<UpstreamReply> {
        match self.list.split_at(self.fallback_from) {
            (main, []) => self.ask_among(main, query, false, time, metrics).await,
            (main, fallback) => Box::pin(self.ask_with_fallback([main, fallback], query, time, metrics)).await,
        }
    }

    /// A SERVFAIL for one name is final: the fallback upstreams may neither validate nor filter.
    async fn ask_with_fallback(
        &self,
        [main, fallback]: [&[Arc<Upstream>]; 2],
        query: &UpstreamQuery,
        time: Duration,
        metrics: &Metrics,
    ) -> Option<UpstreamReply> {
        let (began, mut reply) = (Instant::now(), None);
        if !all_fail(main) || all_fail(fallback) || main.iter().any(|upstream| upstream.has_bogus_answers()) {
            // An unvalidated answer must not replace one that is only slow.
            let is_downgrade = self.is_validated(query)
                && main.iter().any(|upstream| upstream.validates())
                && !fallback.iter().all(|upstream| upstream.validates());
            let limit = if is_downgrade { time } else { FALLBACK_AFTER.min(time / 2) };
            reply = self.ask_among(main, query, false, limit, metrics).await;
            let concerns_upstreams =
                |fault: Fault| fault.is_refusal() || fault == Fault::Malformed || fault.is_bogus() && all_fail(main);
            if reply.as_ref().is_some_and(|reply| !reply.fault().is_some_and(concerns_upstreams)) {
                return reply;
            }
        }
        let is_retry = reply.as_ref().is_some_and(UpstreamReply::is_bogus);
        self.ask_among(fallback, query, is_retry, time.saturating_sub(began.elapsed()), metrics).await.or(reply)
    }

    /// `is_retry` if another upstream has given a bogus answer.
    async fn ask_among(
        &self,
        list: &[Arc<Upstream>],
        query: &UpstreamQuery,
        is_retry: bool,
        time: Duration,
        metrics: &Metrics,
    ) -> Option<UpstreamReply> {
        let is_validated = self.is_validated(query);
        let (mut order, mut asked, mut last) = (self.in_order(list, is_validated), 0, None::<UpstreamReply>);
        // A bogus answer is never retried without validation, also not after a client has repeated its query.
        let mut needs_validation = is_retry || is_validated && list.iter().any(|it| it.has_bogus_answers());
        // A usable answer without validation, and the upstreams whose validated answer would be better.
        let (mut unvalidated, mut preferred) = (None, list);
        let mut running: Vec<Attempt> = Vec::new();
        // Those that have not answered yet, with the times when their answers are overdue.
        let mut silent: SmallVec<(Arc<Upstream>, Option<Instant>), 2> = SmallVec::new();
        let (began, mut next) = (Instant::now(), Instant::now());
        loop {
            if needs_validation {
                order.extract_if(asked.., |upstream| upstream.lacks_signatures()).for_each(drop);
            }
            if asked == order.len() && running.is_empty() {
                break;
            }
            // Nobody waits for upstreams that fail, only to hear the same from them.
            let mut others = silent.iter().map(|(upstream, _)| upstream).chain(&order[asked..]);
            let is_awaited = |upstream: &Arc<Upstream>| {
                let is_better = || upstream.validates() && preferred.iter().any(|it| Arc::ptr_eq(it, upstream));
                !upstream.is_failing() && (unvalidated.is_none() || is_better())
            };
            if (last.is_some() || unvalidated.is_some()) && !others.any(is_awaited) {
                break;
            }
            let now = Instant::now();
            if now >= next
                && let Some(upstream) = order.get(asked)
            {
                asked += 1;
                metrics.upstream_queries.inc();
                let time_limit = self.time_limit(upstream);
                // Those that may fail come last, and are queried at once: any of them can be back.
                next = now + if upstream.is_suspect(self.order) { Duration::ZERO } else { time_limit };
                silent.push((Arc::clone(upstream), Some(now + time_limit)));
                running.push(start_asking(Arc::clone(upstream), query.clone()));
                continue;
            }
            let is_hopeless = all_fail(list);
            let deadline = began + if is_hopeless { time.min(FAILING_TIME) } else { time };
            if now >= deadline {
                break;
            }
            for (upstream, overdue) in &mut silent {
                if overdue.take_if(|overdue| *overdue <= now).is_some() {
                    upstream.note_silence();
                }
            }
            let overdue = silent.iter().filter_map(|(_, overdue)| *overdue);
            // Trials can show meanwhile that the others fail.
            let look_again =
                overdue.chain([deadline, now + HEDGE_AFTER]).chain((asked < order.len()).then_some(next)).min();
            let answered = timeout_at(look_again.unwrap_or(deadline), first_of(&mut running)).await;
            let Ok((reply, upstream)) = answered else { continue };
            silent.retain(|(other, _)| !Arc::ptr_eq(other, &upstream));
            let reply = reply.filter(|reply| reply.is_checked || !needs_validation);
            let is_usable = reply.as_ref().is_some_and(UpstreamReply::is_usable);
            needs_validation |= reply.as_ref().is_some_and(UpstreamReply::is_bogus);
            unvalidated.take_if(|_| needs_validation);
            match reply {
                Some(reply) if is_usable && (reply.is_checked || self.is_exempt(query)) => {
                    (unvalidated, last) = (None, Some(reply));
                    break;
                }
                Some(reply) if is_usable => {
                    if self.order == UpstreamOrder::Given {
                        preferred = preferred.split(|it| Arc::ptr_eq(it, &upstream)).next().unwrap_or_default();
                    }
                    unvalidated.get_or_insert(reply);
                    let others = preferred.iter().filter(|it| !Arc::ptr_eq(it, &upstream));
                    join_all(Vec::from_iter(others.map(|it| it.await_verdict()))).await;
                }
                Some(reply) if reply.rejection.is_some() => last = last.or(Some(reply)),
                reply if !last.as_ref().is_some_and(UpstreamReply::is_bogus) => last = reply.or(last),
                _ => {}
            }
            // The next one is queried at once.
            next = Instant::now();
        }
        // The others go on, because their answers tell whether they work. If none works, trials find that out.
        if !running.is_empty() && !all_fail(list) {
            for other in running {
                tokio::spawn(timeout(LATE_TIME, other));
            }
        }
        unvalidated.or(last)
    }

    /// Whether the answer of any upstream to a query would be validated.
    fn is_validated(&self, query: &UpstreamQuery) -> bool {
        self.list.iter().any(|upstream| upstream.validates()) && !self.is_exempt(query)
    }

    fn is_exempt(&self, query: &UpstreamQuery) -> bool {
        query.checking_disabled || self.validation.state.is_exempt(&query.name)
    }

    /// The error text for clients if no upstream works.
    pub(super) fn problem(&self) -> Option<String> {
        let problems: Option<Vec<String>> = self.list.iter().map(|upstream| upstream.problem()).collect();
        problems?.into_iter().next()
    }

    /// The upstreams, the best one first.
    fn in_order(&self, list: &[Arc<Upstream>], is_validated: bool) -> Vec<Arc<Upstream>> {
        let mut order = list.to_vec();
        order.sort_by_key(|upstream| {
            // Full recursion is chosen for privacy and validation, so it precedes forwarders, which are usually faster.
            let is_ranked = self.order == UpstreamOrder::Fastest && !upstream.is_root();
            let rank = || (is_validated && upstream.lacks_signatures(), upstream.latency_ms());
            (upstream.is_suspect(self.order), is_ranked.then(rank))
        });
        if self.order == UpstreamOrder::Fastest {
            // One that was slow once can be the fastest now.
            order.iter().skip(1).filter(|upstream| !upstream.is_failing()).for_each(|other| other.measure_if_due());
        }
        order
    }

    /// How long to wait for an upstream.
    fn time_limit(&self, upstream: &Upstream) -> Duration {
        if upstream.is_root() {
            return ROOT_HEDGE_AFTER;
        }
        let least = match self.order {
            UpstreamOrder::Fastest => HEDGE_AFTER,
            UpstreamOrder::Given => GIVEN_HEDGE_AFTER,
        };
        Duration::from_millis(2 * u64::from(upstream.latency_ms())).clamp(least, LONGEST_HEDGE)
    }
}

/// A query about a domain that its upstreams can answer.
pub(super) fn first_question(domain: &[u8]) -> UpstreamQuery {
    UpstreamQuery::new(domain, if domain == [0] { RecordType::NS } else { RecordType::SOA })
}

fn all_fail(list: &[Arc<Upstream>]) -> bool {
    list.iter().all(|upstream| upstream.is_failing())
}
