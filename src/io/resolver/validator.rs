//! Validates the answers of one upstream with DNSSEC. [`grapevine_dns::validation`] has the rules.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::{ExtendedErrorCode, Rcode};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::anchors::Anchors;
use super::clock_check::{self, WITNESS};
use super::key_cache::{KeyCache, Walk};
use super::message_records::is_answer;
use super::reason::Reason;
use super::transport::UpstreamTransport;
use super::upstream_query::UpstreamQuery;
use super::use_limit::UseLimit;
use grapevine_dns::validation::{Claims, Failure, Problem, Response, Security, Verdict};
use grapevine_dns::zone::{Name, RecordType};

use crate::host::{spawn_blocking, unix_time_s};
use crate::recursion::RootEngine;

/// How long an answer is used whose signatures are not yet valid, in seconds.
const PROVISIONAL_TTL: u32 = 5;
/// How far the clock of a signer may be ahead of a right one, in seconds.
const SIGNER_SKEW_S: i64 = 600;
/// The time between two queries for the witness of the clock, and how long one may take.
const WITNESS_INTERVAL: Duration = Duration::from_secs(5);
const WITNESS_TIME: Duration = Duration::from_secs(1);

/// Whether a name is exempt from validation. It gets each owner in a chain of aliases.
pub(super) type IsExempt<'a> = &'a (dyn Fn(&Name) -> bool + Sync);

/// The result of a validation.
#[derive(Debug)]
pub(super) enum Validity {
    /// Every signature up to a trusted key is valid. The message has only the validated data.
    Secure(Message<Bytes>, UseLimit),
    /// Clients get the message without AD: a part of it is exempt or from an unsigned zone, or it is an error.
    Insecure(Message<Bytes>, UseLimit),
    /// Clients get SERVFAIL with this reason.
    Invalid(Cause, Reason),
}

/// Why an answer is invalid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cause {
    /// The answer is forged, expired, or from a broken zone.
    Bogus,
    /// The response at which the chain of trust breaks has no signatures.
    Stripped,
    /// The upstream does not respond to a query for keys.
    NoKeys,
    /// The upstream supplies no signatures at all.
    UnsignedUpstream,
    /// The upstream seems to block the name. No other upstream is asked, because that would bypass the filter.
    Filtered,
}

impl Validity {
    fn bogus(reason: impl Into<Reason>) -> Validity {
        Validity::Invalid(Cause::Bogus, reason.into())
    }
}

/// Validates the answers of one upstream. An upstream that lies about keys can so only harm its own answers.
#[derive(Debug)]
pub(super) struct Validator {
    anchors: Anchors,
    upstream: UpstreamTransport,
    keys: KeyCache,
    witness_asked: Mutex<Option<Instant>>,
}

impl Validator {
    /// The validator of an upstream. A forwarder has none without anchors. Full recursion always has one, with its own
    /// anchors.
    pub(super) fn new(anchors: Option<&Anchors>, upstream: UpstreamTransport) -> Option<Validator> {
        let anchors = match &upstream {
            UpstreamTransport::Root(engine) => Anchors::parse(engine.configured_anchors())?,
            _ => anchors?.clone(),
        };
        Some(Validator { anchors, keys: KeyCache::new(upstream.clone()), upstream, witness_asked: Mutex::default() })
    }

    /// Whether queries need the CD bit. Without it, a forwarder that validates too would withhold a bogus answer.
    pub(super) fn needs_checking_disabled(&self) -> bool {
        !matches!(self.upstream, UpstreamTransport::Root(_))
    }

    /// Validates a response of the upstream. RRsets and denials at exempt names are insecure.
    pub(super) async fn check(&self, message: &Message<Bytes>, is_exempt: IsExempt<'_>) -> Validity {
        match &self.upstream {
            UpstreamTransport::Root(engine) if is_refused_as_bogus(message) => self
                .review(engine, message, is_exempt)
                .await
                .unwrap_or_else(|| Validity::bogus(ExtendedErrorCode::DNSSEC_BOGUS)),
            UpstreamTransport::Root(_) if message.header().ad() => self.confirm(message, is_exempt),
            UpstreamTransport::Root(_) => Validity::Insecure(message.clone(), UseLimit::default()),
            _ if !is_answer(message.header().rcode()) => Validity::Insecure(message.clone(), UseLimit::default()),
            _ => {
                let Some(response) = Response::read(message.as_slice()) else {
                    return Validity::bogus(ExtendedErrorCode::DNSSEC_BOGUS);
                };
                match self.judge(&response, &self.anchors, is_exempt).await {
                    Ok(verdict) => self.accept(&verdict, &self.anchors).await,
                    Err(failure) => match failure.problem {
                        Problem::Stripped => Validity::Invalid(Cause::Stripped, failure.into()),
                        Problem::Unavailable => Validity::Invalid(Cause::NoKeys, failure.into()),
                        _ => Validity::bogus(failure),
                    },
                }
            }
        }
    }

    /// An answer that Unbound's library has found secure.
    fn confirm(&self, message: &Message<Bytes>, is_exempt: IsExempt<'_>) -> Validity {
        let Some(response) = Response::read(message.as_slice()) else {
            return Validity::bogus(ExtendedErrorCode::DNSSEC_BOGUS);
        };
        if let Some(inception_s) = response.newest_inception_s(unix_time_s()) {
            clock_check::note_valid(inception_s);
        }
        match Claims::of(&response, self.anchors.trusted(), is_exempt).has_exempt_name() {
            true => Validity::Insecure(message.clone(), UseLimit::default()),
            false => Validity::Secure(message.clone(), UseLimit::default()),
        }
    }

    /// Validates an answer that Unbound's library has refused. The library knows neither exempt names nor the rule for
    /// the clock. `None` if only the library can judge it, because it has more algorithms.
    async fn review(&self, engine: &RootEngine, refusal: &Message<Bytes>, is_exempt: IsExempt<'_>) -> Option<Validity> {
        let refusal = Response::read(refusal.as_slice())?;
        let (name, rtype) = refusal.question();
        let response = self.ask(name, rtype).await?;
        let file = engine.anchor_file();
        let current = spawn_blocking(move || Anchors::parse(&std::fs::read_to_string(file?).ok()?)).await.ok()?;
        let anchors = current.as_ref().unwrap_or(&self.anchors);
        match self.judge(&response, anchors, is_exempt).await {
            Ok(verdict) if verdict.security == Security::Unsupported => None,
            Ok(verdict) => Some(self.accept(&verdict, anchors).await),
            // No forwarder is there to remove them, but a private root zone can be unsigned.
            Err(Failure { problem: Problem::Stripped, zone }) if zone.is_root() => {
                Some(Validity::bogus(Problem::AnchorKeyMissing.of(&zone)))
            }
            Err(failure) => Some(Validity::bogus(failure)),
        }
    }

    /// A failure is checked again with new keys: the zone can have replaced the cached ones before their TTL has ended.
    async fn judge<'r>(
        &self,
        response: &'r Response,
        anchors: &Anchors,
        is_exempt: IsExempt<'_>,
    ) -> Result<Verdict<'r>, Failure> {
        let claims = Claims::of(response, anchors.trusted(), is_exempt);
        let mut walk = Walk::new(&self.keys, anchors.trusted());
        match prove(&claims, &mut walk).await {
            Err(failure) if failure.problem != Problem::Unavailable && walk.distrust_old_links() => {
                prove(&claims, &mut walk).await
            }
            result => result,
        }
    }

    /// Applies the rule for the clock to an answer whose signatures are good and have not expired.
    async fn accept(&self, verdict: &Verdict<'_>, anchors: &Anchors) -> Validity {
        let period = &verdict.period;
        let skew_s = if clock_check::has_been_right() { SIGNER_SKEW_S } else { 0 };
        let is_provisional = period.inception_s > unix_time_s() + skew_s;
        if !is_provisional {
            clock_check::note_valid(period.inception_s);
        } else {
            self.ask_witness(anchors).await;
            if clock_check::has_been_right() && period.inception_s > unix_time_s() + SIGNER_SKEW_S {
                return Validity::bogus(Problem::NotYetValid.of(&period.newest_signer));
            }
        }
        let (now_s, max_ttl) = (unix_time_s(), if is_provisional { PROVISIONAL_TTL } else { u32::MAX });
        let limit =
            UseLimit { end_s: period.expiration_s.min(now_s + i64::from(max_ttl)).try_into().ok(), is_provisional };
        match Message::from_octets(verdict.message(now_s, max_ttl).into()) {
            Ok(message) if verdict.security == Security::Secure && !is_provisional => Validity::Secure(message, limit),
            Ok(message) => Validity::Insecure(message, limit),
            Err(_) => Validity::bogus(ExtendedErrorCode::DNSSEC_BOGUS),
        }
    }

    /// Finds out whether the clock is behind, or only one zone is ahead.
    async fn ask_witness(&self, anchors: &Anchors) {
        let mut asked = self.witness_asked.lock().await;
        if asked.is_some_and(|at| at.elapsed() < WITNESS_INTERVAL) {
            return;
        }
        let inception_s = async {
            let response = self.ask(&Name::from_valid_wire(WITNESS), RecordType::SOA).await?;
            Some(self.judge(&response, anchors, &|_| false).await.ok()?.period.inception_s)
        };
        if let Ok(Some(inception_s)) = timeout(WITNESS_TIME, inception_s).await {
            clock_check::note_witness(inception_s);
        }
        *asked = Some(Instant::now());
    }

    /// The upstream's answer, which it has not validated.
    async fn ask(&self, name: &Name, rtype: RecordType) -> Option<Response> {
        let message = self.upstream.ask(&UpstreamQuery::unchecked(name.as_wire(), rtype)).await.ok()?;
        Response::read(message.as_slice()).filter(|_| is_answer(message.header().rcode()))
    }
}

async fn prove<'r>(claims: &Claims<'r>, walk: &mut Walk<'_>) -> Result<Verdict<'r>, Failure> {
    let mut chains = BTreeMap::new();
    for name in claims.chains() {
        if !chains.contains_key(name) {
            chains.insert(name.clone(), walk.chain(name).await?);
        }
    }
    claims.judge(&chains, unix_time_s())
}

fn is_refused_as_bogus(message: &Message<Bytes>) -> bool {
    message.header().rcode() == Rcode::SERVFAIL && Reason::of_upstream(message).is_some_and(|reason| reason.is_bogus())
}
