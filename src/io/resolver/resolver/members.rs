//! The resolver's work with other members: the shared cache, and resolution through a member while the upstreams fail here.
//!
//! Answers pass only between nodes with the same upstreams for the name.

use std::fs;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use grapevine_answering::resolution::{OutsideQuestion, SharedAnswer};
use grapevine_dns::rendezvous::weight;
use grapevine_dns::zone::{is_wire_at_or_below, wire_name_len};
use grapevine_membership::report::UpstreamFacts;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{BUDGET, Resolver};
use crate::netlink::is_local;
use crate::resolver::local;
use crate::resolver::owner::OwnerRequest;
use crate::resolver::response::Answer;
use crate::resolver::route::Upstreams;

/// How long the owner of a query may take. After that this node asks the upstreams itself.
const OWNER_TIME: Duration = Duration::from_millis(250);
/// How long a member may take to resolve for this node, and how many are tried.
const RELAY_TIME: Duration = Duration::from_millis(1500);
const RELAY_ATTEMPTS: usize = 2;
/// How long it is cached that no upstream is local.
const LOCALITY_TIME: Duration = Duration::from_secs(5);
/// How often a waiting query checks whether the upstreams have become silent.
const CHECK_EVERY: Duration = Duration::from_millis(200);

/// Identifies the loopback interface of this process: that of one network namespace in one running kernel.
static LOOPBACK_ID: LazyLock<u64> = LazyLock::new(|| {
    let namespace = fs::read_link("/proc/self/ns/net").unwrap_or_default();
    weight(&fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default(), &namespace.to_string_lossy())
});

impl Resolver {
    /// Answers a query of this node as its owner. A failure is no answer: another member may reach more. There is also none if the
    /// query needs validation, and this node does not validate.
    pub(in crate::resolver) async fn answer_own(&self, question: OutsideQuestion) -> Option<SharedAnswer> {
        let question = self.of_member(question).filter(|question| !self.is_adapted(question))?;
        self.answer_as_owner(&question).await.share()
    }

    /// The same for another member, if it has these upstreams. A relay also gets the answers that this node would adapt.
    pub async fn answer_member_with(
        &self,
        question: OutsideQuestion,
        fingerprint: u64,
        is_relay: bool,
    ) -> Option<SharedAnswer> {
        let question = self.of_member(question)?;
        let upstreams = self.route(&question).1;
        // A member that validates forwarders gets answers only from nodes that validate in the same way.
        let difference = fingerprint ^ self.fingerprint(upstreams);
        let has_anchors = || !upstreams.validation.state.rules().negative_anchors.is_empty();
        if difference != upstreams.validation.fingerprint() && (difference != 0 || has_anchors()) {
            return None;
        }
        if !self.is_adapted(&question) {
            let answer = self.answer_as_owner(&question).await;
            if !answer.is_withheld() {
                return answer.share();
            }
        }
        if !is_relay {
            return None;
        }
        let reply = self.ask_within(upstreams, &question, Instant::now() + BUDGET).await?;
        Answer::new(&reply, &question.name)?.share()
    }

    /// A member's query as the cache knows it.
    fn of_member(&self, question: OutsideQuestion) -> Option<OutsideQuestion> {
        let (validates, name) = (self.settings.anchors.is_some(), question.name.to_ascii_lowercase());
        let is_valid = wire_name_len(&name) == Ok(name.len()) && !is_wire_at_or_below(&name, local::MULTICAST);
        (is_valid && (validates || !question.is_validated)).then(|| OutsideQuestion {
            name: name.into(),
            is_validated: validates,
            ..question
        })
    }

    /// Whether this node adapts the answer to its own network. The other member's can have IPv6.
    fn is_adapted(&self, question: &OutsideQuestion) -> bool {
        self.is_ipv6(question) || self.has_hints(question) || self.dns64_for(question).is_some()
    }

    async fn answer_as_owner(&self, question: &OutsideQuestion) -> Arc<Answer> {
        match self.known(question) {
            Some(answer) => answer,
            None => self.owned.ask(question, || self.ask_upstreams(question)).await,
        }
    }

    /// Asks the member that owns the query. `None` if that is this node, or if the owner is passed over because it does
    /// not answer soon. Names with a route of their own have no owner.
    pub(super) async fn ask_owner(&self, key: &OutsideQuestion) -> Option<Arc<Answer>> {
        if self.is_routed(key) || self.owners.is_own(key) || self.route(key).1.are_silent() {
            return None;
        }
        self.ask_member(key, None, OWNER_TIME).await.unwrap_or_else(|| {
            self.metrics.owners_passed_over.inc();
            None
        })
    }

    /// Queries the upstreams. While they are silent, a member with the same upstreams resolves for this node.
    pub(super) async fn ask_upstreams_or_relay(&self, key: &OutsideQuestion) -> Arc<Answer> {
        let (upstreams, mut own) = (self.route(key).1, pin!(self.owned.ask(key, || self.ask_upstreams(key))));
        if self.owners.is_alone() {
            return own.await;
        }
        if upstreams.are_silent() {
            return match self.relay(key).await {
                Some(answer) => answer,
                None => own.await,
            };
        }
        let mut relayed = pin!(async {
            while !upstreams.are_silent() {
                sleep(CHECK_EVERY).await;
            }
            self.relay(key).await
        });
        tokio::select! {
            biased;
            answer = &mut own => match answer.is_failure() && upstreams.are_silent() {
                true => relayed.await.unwrap_or(answer),
                false => answer,
            },
            answer = &mut relayed => match answer {
                Some(answer) => answer,
                None => own.await,
            },
        }
    }

    async fn relay(&self, key: &OutsideQuestion) -> Option<Arc<Answer>> {
        for attempt in 0..RELAY_ATTEMPTS {
            if let Some(Some(answer)) = self.ask_member(key, Some(attempt), RELAY_TIME).await {
                self.is_relayed.fetch_or(!self.is_routed(key), Ordering::Relaxed);
                return Some(answer);
            }
        }
        None
    }

    /// Whether other members have resolved for this node, and some can still do so.
    pub fn is_relayed(&self) -> bool {
        self.is_relayed.load(Ordering::Relaxed) && self.owners.has_others()
    }

    /// Caches the answer of a member, if it has one. `None` if it does not reply in time.
    async fn ask_member(
        &self,
        key: &OutsideQuestion,
        relay_attempt: Option<usize>,
        time: Duration,
    ) -> Option<Option<Arc<Answer>>> {
        let began = self.cache.epoch();
        let ((reply, answer), upstreams) = (oneshot::channel(), self.route(key).1);
        let upstream_ms = upstreams.iter().map(|upstream| upstream.latency_ms()).min().unwrap_or(0);
        let is_routed = self.is_routed(key);
        let (question, upstreams) = (key.clone(), self.fingerprint(upstreams) ^ upstreams.validation.fingerprint());
        if !self.owners.pass_on(OwnerRequest { question, upstream_ms, upstreams, is_routed, relay_attempt, reply }) {
            return None;
        }
        let answer = timeout(time, answer).await.ok()?.ok().and_then(|shared| Answer::from_member(&shared, &key.name));
        // An answer with a TTL of 0 is never fresh.
        let Some(answer) = answer.filter(|answer| relay_attempt.is_some() || answer.is_fresh(Instant::now())) else {
            return Some(None);
        };
        self.metrics.resolved_by_members.inc();
        if !key.checking_disabled && !answer.is_authentic() {
            self.route(key).1.validation.note_shared_answer();
        }
        Some(Some(self.accept(key, self.translated(key, answer).await, began)))
    }

    /// Private root servers are part of the upstream `root`, and the machine is part of a loopback address.
    fn fingerprint(&self, upstreams: &Upstreams) -> u64 {
        let roots = self.settings.root.servers.iter().filter(|_| upstreams.iter().any(|upstream| upstream.is_root()));
        let machine = if upstreams.iter().any(|upstream| upstream.ip().is_loopback()) { *LOOPBACK_ID } else { 0 };
        roots.fold(upstreams.fingerprint ^ machine, |sum, server| sum.wrapping_add(weight(&server.to_string(), "")))
    }

    pub(super) fn default_upstreams(&self) -> &Upstreams {
        self.routes.find(&[0]).1
    }

    /// Whether all default upstreams fail.
    pub fn is_failing(&self) -> bool {
        let upstreams = self.default_upstreams();
        self.settings.is_without_system
            || !upstreams.is_empty() && upstreams.iter().all(|upstream| upstream.is_failing())
    }

    /// The default upstreams, for the node's report.
    pub fn upstream_facts(&self) -> UpstreamFacts {
        let mut locality = self.locality.lock();
        // The address of a local server must not count as a distant one while its link is down.
        locality.take_if(|(checked, is_local)| !*is_local && checked.elapsed() >= LOCALITY_TIME);
        let check = || {
            self.default_upstreams().iter().any(|upstream| !upstream.ip().is_unspecified() && is_local(upstream.ip()))
        };
        UpstreamFacts {
            fingerprint: self.fingerprint(self.default_upstreams()),
            is_local: locality.get_or_insert_with(|| (Instant::now(), check())).1,
            validates: self.settings.anchors.is_some(),
            is_failing: self.is_failing(),
        }
    }

    /// Whether a default upstream answers a query now.
    pub async fn test_upstreams(&self) -> bool {
        let mut tests = JoinSet::new();
        for upstream in self.default_upstreams().iter() {
            let upstream = Arc::clone(upstream);
            tests.spawn_on(async move { upstream.test().await }, &self.runtime);
        }
        while let Some(has_passed) = tests.join_next().await {
            if has_passed.unwrap_or(false) {
                return true;
            }
        }
        false
    }
}
