//! Validates answers with DNSSEC (RFC 4035).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::ExtendedErrorCode;
use domain::dnssec::validator::anchor::TrustAnchors;
use domain::dnssec::validator::context::{Config, ValidationContext, ValidationState};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::anchors::Anchors;
use super::bogus;
use super::message_records;
use super::reason::Reason;
use super::transport::UpstreamTransport;
use super::upstream_query::UpstreamQuery;
use super::validator_input::{prepared, restored};
use crate::host::unix_time;
use crate::zone::{Name, RecordType};

/// The number of zones whose keys each upstream's validator keeps.
const MAX_ZONES: u64 = 10_000;

/// Whether a name is exempt from validation. It gets each owner in a chain of aliases.
pub(super) type IsExempt<'a> = &'a (dyn Fn(&Name) -> bool + Sync);

/// The result of a validation. Clients get SERVFAIL for each variant that has a reason.
#[derive(Debug)]
pub(super) enum Validity {
    /// Every signature up to a trusted key is valid. The message has only the validated data.
    Secure(Message<Bytes>, UseLimit),
    /// Clients get the message without AD: a part of it is exempt or from an unsigned zone, or it is an error.
    Insecure(Message<Bytes>, UseLimit),
    /// Signatures are absent: the answer has none, and neither has the response at which the chain of trust breaks.
    Stripped(Reason),
    /// The answer is forged, expired, or from a broken zone.
    Bogus(Reason),
    /// The upstream does not respond to a query for keys.
    Indeterminate(Reason),
}

/// How validation limits the use of an answer, whatever its TTL.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct UseLimit {}

/// How long the answer about a zone's keys may take, if only the reason for a failure depends on it.
const KEYS_TIME: Duration = Duration::from_secs(1);
/// How long an invalid key is remembered, and the time between two second opinions.
const BOGUS_TIME: Duration = Duration::from_secs(5);

/// Validates the answers of one upstream. An upstream that lies about keys can so only harm its own answers.
///
/// The library remembers for ever that a signature is invalid, also if the only reason was the clock of this machine. So
/// an invalid answer is validated again without that memory.
pub(super) struct Validator {
    anchors: Anchors,
    upstream: UpstreamTransport,
    context: ArcSwap<ValidationContext<UpstreamTransport>>,
    second_opinion: Mutex<Option<Instant>>,
}

impl fmt::Debug for Validator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Validator")
    }
}

impl Validator {
    /// The validator of an upstream. A forwarder has none without anchors. Full recursion always has one, with its own
    /// anchors.
    pub(super) fn new(anchors: Option<&Anchors>, upstream: UpstreamTransport) -> Option<Validator> {
        let anchors = anchors.filter(|_| !matches!(upstream, UpstreamTransport::Root(_)))?;
        let context = ArcSwap::new(Arc::new(new_context(anchors, &upstream)));
        Some(Validator { anchors: anchors.clone(), upstream, context, second_opinion: Mutex::default() })
    }

    /// Whether queries need the CD bit. Without it, a forwarder that validates too would withhold a bogus answer.
    pub(super) fn needs_checking_disabled(&self) -> bool {
        !matches!(self.upstream, UpstreamTransport::Root(_))
    }

    /// Validates a response of the upstream. RRsets and denials at exempt names are insecure.
    pub(super) async fn check(&self, message: &Message<Bytes>, _is_exempt: IsExempt<'_>) -> Validity {
        if !message_records::is_answer(message.header().rcode()) {
            return Validity::Insecure(message.clone(), UseLimit::default());
        }
        let first = validate(&self.context.load_full(), message).await;
        if !matches!(first, Validity::Bogus(_)) {
            return first;
        }
        if !self.may_revalidate() {
            return failure(bogus::reason(message, now_s()).0);
        }
        let new = Arc::new(new_context(&self.anchors, &self.upstream));
        let second = validate(&new, message).await;
        if !matches!(second, Validity::Bogus(_)) {
            tracing::debug!("an earlier validation was wrong, probably because of the clock");
            self.context.store(new);
            return second;
        }
        failure(self.reason(message).await)
    }

    /// Why an answer is invalid. Also looks at the keys of its zone, whose signatures can have expired alone.
    async fn reason(&self, message: &Message<Bytes>) -> Reason {
        let now = now_s();
        let (reason, signer) = bogus::reason(message, now);
        let Some(signer) = signer.filter(|_| !bogus::is_about_time(&reason)) else { return reason };
        let query =
            UpstreamQuery { checking_disabled: true, ..UpstreamQuery::new(signer.as_slice(), RecordType::DNSKEY) };
        let keys = timeout(KEYS_TIME, self.upstream.ask(&query)).await;
        let of_keys = keys.ok().and_then(Result::ok).map(|keys| bogus::reason(&keys, now).0);
        of_keys.filter(bogus::is_about_time).unwrap_or(reason)
    }

    /// Whether an invalid answer is validated again. Forged answers must not cause too many queries about keys.
    fn may_revalidate(&self) -> bool {
        let mut last = self.second_opinion.lock();
        let is_due = last.is_none_or(|last| last.elapsed() >= BOGUS_TIME);
        if is_due {
            *last = Some(Instant::now());
        }
        is_due
    }
}

fn failure(reason: Reason) -> Validity {
    if reason.code == ExtendedErrorCode::RRSIGS_MISSING { Validity::Stripped(reason) } else { Validity::Bogus(reason) }
}

/// The time in seconds since 1970, as signatures have it.
fn now_s() -> u32 {
    unix_time().as_secs() as u32
}

fn new_context(anchors: &Anchors, upstream: &UpstreamTransport) -> ValidationContext<UpstreamTransport> {
    let anchors = TrustAnchors::from_u8(anchors.as_text().as_bytes()).expect("they were parsed before");
    let mut config = Config::new();
    config.set_max_node_cache(MAX_ZONES);
    config.set_max_bogus_validity(BOGUS_TIME);
    ValidationContext::with_config(anchors, upstream.clone(), config)
}

async fn validate(context: &ValidationContext<UpstreamTransport>, response: &Message<Bytes>) -> Validity {
    let bogus = || Validity::Bogus(ExtendedErrorCode::DNSSEC_BOGUS.into());
    let Some(mut message) = prepared(response.for_slice()) else { return bogus() };
    match context.validate_msg::<Bytes, Vec<u8>>(&mut message).await {
        Ok((ValidationState::Secure, _)) => {
            restored(message, response.for_slice()).map_or_else(bogus, |it| Validity::Secure(it, UseLimit::default()))
        }
        Ok((ValidationState::Insecure, _)) => Validity::Insecure(response.clone(), UseLimit::default()),
        Ok(_) => bogus(),
        Err(error) => {
            tracing::debug!(%error, "an answer could not be validated");
            Validity::Indeterminate(ExtendedErrorCode::DNSSEC_INDETERMINATE.into())
        }
    }
}
