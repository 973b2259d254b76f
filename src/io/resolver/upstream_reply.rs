//! The answer of an upstream.

use std::sync::Arc;

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::Rcode;

use super::fault::Fault;
use super::message_records;
use super::reason::Reason;
use super::use_limit::UseLimit;
use super::validator::Cause;

/// The answer of an upstream.
#[derive(Clone, Debug)]
pub(super) struct UpstreamReply {
    pub(super) message: Message<Bytes>,
    /// Whether the answer was validated, by this node or by an upstream on the same machine.
    pub(super) is_authentic: bool,
    /// Whether this node validates the answers of its upstream.
    pub(super) is_checked: bool,
    /// Why the answer is invalid.
    pub(super) invalid: Option<(Cause, Reason)>,
    /// Why the response is no answer at all. The message is then empty.
    pub(super) rejection: Option<Fault>,
    /// How validation limits its use.
    pub(super) limit: UseLimit,
    /// The upstream, for display.
    pub(super) upstream: Arc<str>,
}

impl UpstreamReply {
    /// The reply for a response that is no answer, so that the client learns the reason. `None` for faults of the transport.
    pub(super) fn rejected(fault: Fault, upstream: &Arc<str>) -> Option<UpstreamReply> {
        let rejection = Some(fault).filter(|fault| matches!(fault, Fault::Referral(_) | Fault::Malformed))?;
        Some(UpstreamReply {
            message: Message::from_octets(Bytes::from_static(&[0; 12])).ok()?,
            is_authentic: false,
            is_checked: false,
            invalid: None,
            rejection: Some(rejection),
            limit: UseLimit::default(),
            upstream: Arc::clone(upstream),
        })
    }

    /// Whether this answers the query, and other upstreams need not be asked.
    pub(super) fn is_usable(&self) -> bool {
        self.fault().is_none()
    }

    /// Whether the answer has failed validation on this node.
    pub(super) fn is_bogus(&self) -> bool {
        let is_reported = || Reason::of_upstream(&self.message).is_some_and(|reason| reason.is_bogus());
        self.invalid.is_some() || self.is_checked && self.message.header().rcode() == Rcode::SERVFAIL && is_reported()
    }

    pub(super) fn fault(&self) -> Option<Fault> {
        match self.invalid {
            Some((Cause::Filtered, _)) => return None,
            Some((Cause::UnsignedUpstream, _)) => return Some(Fault::Unsigned),
            Some(_) => return Some(Fault::Bogus),
            None if self.rejection.is_some() => return self.rejection.clone(),
            None => {}
        }
        match self.message.header().rcode() {
            rcode if message_records::is_answer(rcode) => None,
            Rcode::SERVFAIL => {
                let reason = Reason::of_upstream(&self.message).filter(|reason| !reason.text.is_empty());
                Some(reason.map_or(Fault::Unusable(Rcode::SERVFAIL), |reason| Fault::Explained(reason.text)))
            }
            rcode => Some(Fault::Unusable(rcode)),
        }
    }
}
