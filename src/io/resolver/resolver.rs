//! The resolver: a cache in front of the upstreams.

mod members;
mod synthesis;
mod unfiltered;
mod validation;

use std::net::IpAddr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};
use std::time::Duration;

use domain::base::Message;
use domain::base::iana::{Rcode, Rtype};
use grapevine_answering::answer::{Deferred, holder_of};
use grapevine_answering::querylog::Modification;
use grapevine_answering::resolution::{CachedAnswer, OutsideQuestion, ResolverReport, UpstreamReport};
use grapevine_dns::text::and_more;
use grapevine_dns::zone::{Name as ZoneName, RecordType, is_wire_at_or_below};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout};

use super::cache::{AnswerCache, Epoch};
use super::discovery;
use super::local::{self, is_single_label};
use super::merge::InFlightQueries;
use super::message_records::has_type;
use super::owner::QueryOwners;
use super::response::Answer;
use super::route::Upstreams;
use super::route_table::RouteTable;
use super::settings::ResolverSettings;
use super::upstream_query::UpstreamQuery;
use super::upstream_reply::UpstreamReply;
use super::validation::ValidationState;
use super::without_ipv6::is_concerned;
use crate::metrics::Metrics;

/// How long a query to upstreams may take in all. Clients repeat theirs after some seconds.
const BUDGET: Duration = Duration::from_secs(9);
/// How long a client waits if there is a stale answer (RFC 8767 §5).
const STALE_AFTER: Duration = Duration::from_millis(1800);
/// How long an answer is kept after its TTL, in case no upstream answers (RFC 8767).
const STALE: Duration = Duration::from_hours(24);
/// How long to use a stale answer before the upstreams are queried again (RFC 8767 §5).
const STALE_AGAIN: Duration = Duration::from_secs(30);

/// Resolves names through upstreams.
#[derive(Debug)]
pub struct Resolver {
    settings: ResolverSettings,
    routes: RouteTable,
    cache: AnswerCache,
    /// The queries in flight to other members or upstreams.
    running: InFlightQueries,
    /// The queries of other members in flight to upstreams.
    owned: InFlightQueries,
    /// Passes queries to the members that own them.
    owners: QueryOwners,
    /// Whether a member has ever resolved in place of the default upstreams.
    is_relayed: AtomicBool,
    /// Whether a default upstream is on this machine or on its link, with the time of that check.
    locality: Mutex<Option<(Instant, bool)>>,
    /// Renews answers for threads that must not wait.
    runtime: Handle,
    /// For the tasks that outlast a client's query.
    this: Weak<Resolver>,
    metrics: Arc<Metrics>,
}

impl Resolver {
    /// A resolver with an empty cache. Must be called on a tokio runtime.
    pub fn start(settings: ResolverSettings, owners: impl Into<QueryOwners>, metrics: Arc<Metrics>) -> Arc<Resolver> {
        Resolver::start_with(settings, owners.into(), Arc::default(), metrics)
    }

    /// The same with the verdicts and the rules of validation that earlier resolvers have used.
    pub(super) fn start_with(
        settings: ResolverSettings,
        owners: QueryOwners,
        validation: Arc<ValidationState>,
        metrics: Arc<Metrics>,
    ) -> Arc<Resolver> {
        let routes = RouteTable::new(&settings, validation, metrics.clone());
        let cache = AnswerCache::new(settings.cache_bytes);
        let (running, owned, is_relayed, locality) = Default::default();
        let runtime = Handle::current();
        Arc::new_cyclic(|this| {
            let this = Weak::clone(this);
            Resolver { settings, routes, cache, running, owned, owners, is_relayed, locality, runtime, this, metrics }
        })
    }

    /// Its settings.
    pub fn settings(&self) -> &ResolverSettings {
        &self.settings
    }

    /// The query as the cache knows it.
    fn outside(&self, question: &Deferred) -> OutsideQuestion {
        OutsideQuestion {
            name: question.name.to_ascii_lowercase().into(),
            rtype: question.rtype.0,
            checking_disabled: question.checking_disabled,
            is_validated: self.settings.anchors.is_some(),
        }
    }

    /// The answer to a query, if it is in the cache.
    pub fn find_cached(self: &Arc<Self>, question: &Deferred) -> Option<Arc<Answer>> {
        if let Some(answer) = self.discovery_at_destination(question) {
            return Some(answer);
        }
        let answer = self.cache.find(question, self.settings.anchors.is_some())?;
        let now = Instant::now();
        if !answer.is_fresh(now) {
            if !answer.is_renewable(now) {
                return None;
            }
            self.renew(self.outside(question));
        }
        self.metrics.resolved_from_cache.inc();
        Some(answer)
    }

    /// The DDR answer that names only the queried address: that is a service address, or the usual answer has no room for it.
    fn discovery_at_destination(&self, question: &Deferred) -> Option<Arc<Answer>> {
        let service =
            self.settings.encrypted.as_ref().filter(|_| discovery::is_asked(&question.name, question.rtype.0))?;
        let is_omitted = |ip: &IpAddr| {
            service.listens_at(*ip) && self.known(&self.outside(question)).is_some_and(|it| !it.has_address(*ip))
        };
        let at = question.destination.filter(|ip| service.shared.contains(ip) || is_omitted(ip))?;
        let message = discovery::answer(service, &question.name, question.rtype.0, Some(at))?;
        Some(Arc::new(Answer::local(message)?.modified_by(Modification::Discovery)))
    }

    /// The answer to a query, from the cache or from the upstreams.
    pub async fn resolve(self: &Arc<Self>, question: &Deferred) -> Arc<Answer> {
        if let Some(answer) = self.find_cached(question) {
            return answer;
        }
        let (key, mut is_asked) = (self.outside(question), false);
        let find = || {
            is_asked = true;
            self.find(&key)
        };
        let answer = self.running.ask(&key, find).await;
        if !is_asked {
            self.metrics.resolved_together.inc();
        }
        answer
    }

    /// Replaces an answer that has just expired.
    fn renew(self: &Arc<Self>, key: OutsideQuestion) {
        if self.running.is_asked(&key) {
            return;
        }
        let resolver = Arc::clone(self);
        self.runtime.spawn(async move {
            resolver.running.ask(&key, || resolver.find(&key)).await;
        });
    }

    /// Finds an answer that was not in the cache a moment ago: here, at the query's owner, or at the upstreams.
    async fn find(&self, key: &OutsideQuestion) -> Arc<Answer> {
        if let Some(answer) = self.known(key) {
            return answer;
        }
        match self.ask_owner(key).await {
            Some(answer) => answer,
            None => self.ask_upstreams_or_relay(key).await,
        }
    }

    /// The answer if no other node is needed for it.
    fn known(&self, key: &OutsideQuestion) -> Option<Arc<Answer>> {
        let fresh = self.cache.get(key).filter(|answer| answer.is_fresh(Instant::now()));
        fresh.or_else(|| Some(self.keep(key, self.local(key)?, self.cache.epoch())))
    }

    /// Keeps an answer from outside, unless clients must not get an address in it. Where an alias leads to a name that other
    /// upstreams are responsible for, those count.
    fn accept(&self, key: &OutsideQuestion, answer: Answer, began: Epoch) -> Arc<Answer> {
        let (domain, _) = self.route(key);
        let answer = answer.until(|target| {
            let is_host = || {
                let key = OutsideQuestion { name: target.into(), ..key.clone() };
                self.is_routed(&key) || self.lacks_domain(&key)
            };
            self.routes.find(target).0 != domain || is_single_label(target) && is_host()
        });
        let private = self.settings.no_rebinding.then(|| answer.private_address(&self.settings)).flatten();
        // The list of permitted domains can be long, and few answers have a private address.
        let refused = private.filter(|_| !self.may_be_private(key, &answer));
        let name = refused.and_then(|_| ZoneName::from_wire(&key.name).ok());
        match refused.zip(name) {
            Some((address, name)) => self.keep(key, Answer::without_private(&name, key.rtype, address), began),
            None => self.keep(key, answer.with_ttls(self.settings.min_ttl, self.settings.max_ttl), began),
        }
    }

    /// Whether a name may have private addresses. One with a route of its own belongs to this network.
    fn may_be_private(&self, key: &OutsideQuestion, answer: &Answer) -> bool {
        let is_permitted = |name: &[u8]| {
            self.settings.private_domains.iter().any(|domain| is_wire_at_or_below(name, domain.as_wire()))
        };
        self.is_routed(key) || std::iter::once(&*key.name).chain(answer.targets()).any(is_permitted)
    }

    fn keep(&self, key: &OutsideQuestion, answer: Answer, began: Epoch) -> Arc<Answer> {
        let answer = Arc::new(if self.has_hints(key) { answer.without_ipv6(&key.name) } else { answer });
        self.cache.insert(key, Arc::clone(&answer), began);
        answer
    }

    /// Queries the upstreams, unless an identical query was answered a moment ago.
    async fn ask_upstreams(&self, key: &OutsideQuestion) -> Arc<Answer> {
        let (began, old) = (self.cache.epoch(), self.cache.get(key));
        if let Some(answer) = old.as_ref().filter(|old| old.is_fresh(Instant::now())) {
            return Arc::clone(answer);
        }
        if self.route(key).1.is_empty() {
            return self.keep(key, Answer::refused(), began);
        }
        self.metrics.resolved_by_upstream.inc();
        if let Some(old) = old.filter(|old| !old.is_failure() && old.is_within(STALE)) {
            return self.replace_stale(key, old, began).await;
        }
        let end = Instant::now() + self.dns64_for(key).map_or(BUDGET, |_| synthesis::AAAA_BUDGET);
        let answer = self.fetch_until(key, None, end).await;
        if answer.is_failure() {
            self.metrics.resolved_failed.inc();
            return self.keep(key, answer, began);
        }
        self.accept(key, answer, began)
    }

    /// Without a new answer soon, the old one is used again for a while, and the lookup goes on (RFC 8767 §5).
    async fn replace_stale(&self, key: &OutsideQuestion, old: Arc<Answer>, began: Epoch) -> Arc<Answer> {
        let (resolver, question, stale) = (self.this.upgrade(), key.clone(), Arc::clone(&old));
        let mut lookup = Box::pin(async move {
            let resolver = resolver?;
            let answer = resolver.fetch_until(&question, Some(&stale), Instant::now() + BUDGET).await;
            // An old answer that was not validated can be the forgery that validation has just found.
            if answer.is_bogus() && !stale.is_authentic() {
                return Some(resolver.keep(&question, answer, began));
            }
            (!answer.is_failure()).then(|| resolver.accept(&question, answer, began))
        });
        let result = timeout(STALE_AFTER, &mut lookup).await;
        if let Ok(Some(answer)) = result {
            return answer;
        }
        self.metrics.resolved_stale.inc();
        let stale = self.keep(key, old.stale(STALE_AGAIN), began);
        if result.is_err() {
            tokio::spawn(lookup);
        }
        stale
    }

    /// The upstreams' answer or failure, after DNS64. `old` is the stale answer, if there is one.
    async fn fetch_until(&self, key: &OutsideQuestion, old: Option<&Answer>, end: Instant) -> Answer {
        // An old answer with the target's data is better than only the alias.
        let mut answer = self.fetch(key, old.is_none_or(|old| old.next().is_some()), end).await;
        // Stale real addresses are better than synthetic ones.
        if !answer.is_failure() || old.is_none_or(|old| old.modification == Some(Modification::Dns64)) {
            answer = self.translated(key, answer).await;
        }
        answer
    }

    /// The upstreams' own answer or failure. A public server cannot resolve an alias of a name that only the node's zones or a
    /// route have. But it knows the alias, which is the answer if it `accepts_alias`.
    async fn fetch(&self, key: &OutsideQuestion, accepts_alias: bool, end: Instant) -> Answer {
        let upstreams = self.route(key).1;
        let mut reply = self.ask_within(upstreams, key, end).await;
        let has_failed = reply.as_ref().is_some_and(|reply| reply.message.header().rcode() == Rcode::SERVFAIL);
        if has_failed && accepts_alias && key.rtype != RecordType::CNAME.0 {
            let question = OutsideQuestion { rtype: RecordType::CNAME.0, ..key.clone() };
            let alias = Box::pin(self.ask_within(upstreams, &question, end)).await;
            reply = alias
                .filter(|it| {
                    it.is_usable() && !it.is_bogus() && has_type(it.message.for_slice().answer(), Rtype::CNAME)
                })
                .or(reply);
        }
        let answer = reply.and_then(|reply| Answer::new(&reply, &key.name));
        answer.unwrap_or_else(|| Answer::unreachable_because(upstreams.problem()))
    }

    async fn ask_within(&self, upstreams: &Upstreams, key: &OutsideQuestion, end: Instant) -> Option<UpstreamReply> {
        let time = end.saturating_duration_since(Instant::now());
        upstreams.ask(&UpstreamQuery::from(key), time, &self.metrics).await
    }

    /// The answer that needs no upstream, if there is one.
    fn local(&self, key: &OutsideQuestion) -> Option<Answer> {
        if let Some(answer) = self.local_for_dns64(key) {
            return Some(answer.modified_by(Modification::Dns64));
        }
        let service = self.settings.encrypted.as_ref();
        if let Some(message) = service.and_then(|service| discovery::answer(service, &key.name, key.rtype, None)) {
            return Some(Answer::local(message)?.modified_by(Modification::Discovery));
        }
        let no_data = || Answer::negative(&key.name, key.rtype, Rcode::NOERROR, local::TTL);
        match self.special_use(key) {
            Some(message) => Some(Answer::local(message)?.modified_by(Modification::SpecialUse)),
            None if self.lacks_domain(key) => Some(no_data().modified_by(Modification::SingleLabel)),
            None => self.is_ipv6(key).then(|| no_data().modified_by(Modification::NoIpv6)),
        }
    }

    /// The answer about a special-use name, unless the name has a route of its own. Clients that validate
    /// need the proof of the public tree that such a domain is not signed (RFC 8375 §4).
    fn special_use(&self, key: &OutsideQuestion) -> Option<Message<Vec<u8>>> {
        let is_proof = || key.rtype == RecordType::DS.0 && local::is_domain(&key.name) && !self.route(key).1.is_empty();
        if self.is_routed(key) || is_proof() { None } else { local::answer(&key.name, key.rtype) }
    }

    /// Whether a query is about an IPv6 address that no client could reach. Clients that validate get the real answer,
    /// because this one has no signature.
    fn is_ipv6(&self, key: &OutsideQuestion) -> bool {
        self.settings.no_ipv6 && key.rtype == RecordType::AAAA.0 && !key.checking_disabled
    }

    /// Whether a query is for the address of a single-label name. Such names belong to this network.
    fn lacks_domain(&self, key: &OutsideQuestion) -> bool {
        let is_address = matches!(RecordType(key.rtype), RecordType::A | RecordType::AAAA);

        self.settings.domain_needed && is_address && is_single_label(&key.name) && !self.is_routed(key)
    }

    /// Whether the answer to a query can have such addresses beside other data.
    fn has_hints(&self, key: &OutsideQuestion) -> bool {
        self.settings.no_ipv6 && is_concerned(key.rtype) && !key.checking_disabled
    }

    /// Why this node answers a query itself, if no upstream is queried.
    pub fn reason_for_own_answer(&self, name: &ZoneName, rtype: RecordType) -> Option<&'static str> {
        let key = self.outside(&Deferred::local(name.as_wire(), rtype, 0));
        if self.special_use(&key).is_some() {
            return Some(
                "it only has a meaning in this network, so the node answers it itself; `resolver.routes` can name \
                 a resolver that knows it",
            );
        }
        if self.lacks_domain(&key) {
            return Some(
                "it has no dot, so the setting resolver.domain-needed keeps it in this network; `resolver.routes` can name a \
                 resolver that knows it",
            );
        }
        self.is_ipv6(&key).then_some("the setting resolver.no-ipv6 leaves out its IPv6 addresses")
    }

    /// Removes the answers about names at or below this one, and those with aliases that lead there. Returns their number.
    pub fn flush(&self, domain: &ZoneName) -> u64 {
        let domain = domain.as_wire().to_ascii_lowercase();
        let leads_there = |name: &[u8], answer: &Answer| {
            std::iter::once(name).chain(answer.targets()).any(|name| is_wire_at_or_below(name, &domain))
        };
        self.routes.root.flush();
        self.remove_answers(|key, answer| leads_there(&key.name, answer))
    }

    /// Removes some answers from the cache. Returns their number.
    fn remove_answers(&self, is_meant: impl Fn(&OutsideQuestion, &Answer) -> bool) -> u64 {
        let removed = self.cache.remove(is_meant);
        // Any lookup in flight can lead to one of them.
        self.owned.detach();
        self.running.detach();
        removed
    }

    /// The cached answers about a name.
    pub fn cached(&self, name: &ZoneName) -> Vec<CachedAnswer> {
        let name = name.as_wire().to_ascii_lowercase();
        let found = self.cache.iter().filter(|(key, _)| *key.name == *name);
        let mut answers: Vec<CachedAnswer> = found.filter_map(|(_, answer)| answer.describe()).collect();
        answers.sort_by(|a, b| a.rtype.cmp(&b.rtype));
        answers
    }

    /// Its state.
    pub fn report(&self) -> ResolverReport {
        let (answers, bytes) = self.cache.extent();
        ResolverReport { upstreams: self.report_routes(|_| true), answers, bytes }
    }

    /// The upstreams of the routes in which all fail.
    pub fn failing(&self) -> Vec<UpstreamReport> {
        self.report_routes(|upstreams| upstreams.iter().all(|upstream| upstream.is_failing()))
    }

    /// The default upstreams, if the fallback upstreams answer in their place.
    pub fn replaced_by_fallback(&self) -> Vec<UpstreamReport> {
        self.default_upstreams().replaced().iter().map(|upstream| upstream.report(".")).collect()
    }

    /// The upstreams of the wanted routes, in the order of the settings.
    fn report_routes(&self, is_wanted: impl Fn(&Upstreams) -> bool) -> Vec<UpstreamReport> {
        let root = ZoneName::root();
        let routes = self
            .settings
            .routes
            .iter()
            .filter(|route| !route.upstreams.is_empty())
            .map(|route| (&route.domains[0], route.domains.len() - 1));
        let mut reports = Vec::new();
        for (domain, others) in routes.chain([(&root, 0)]) {
            let (_, upstreams) = self.routes.find(domain.as_wire());
            if is_wanted(upstreams) {
                let shown = format!("{domain}{}", and_more(others));
                reports.extend(upstreams.iter().map(|upstream| upstream.report(&shown)));
            }
        }
        let single = self.routes.single_label.iter().filter(|_| is_wanted(&self.routes.single_label));
        reports.extend(single.map(|upstream| upstream.report("(single-label)")));
        reports
    }

    /// Whether a query has upstreams of its own.
    fn is_routed(&self, key: &OutsideQuestion) -> bool {
        self.route(key).0.len() > 1
    }

    /// The domain and the upstreams for a query.
    fn route<'k>(&self, key: &'k OutsideQuestion) -> (&'k [u8], &Upstreams) {
        let (found, single) =
            (self.routes.find(holder_of(&key.name, RecordType(key.rtype))), &self.routes.single_label);
        let is_host = || local::is_host_query(&key.name, key.rtype);
        if !single.is_empty() && found.0.len() == 1 && is_host() { (&key.name, single) } else { found }
    }
}
