//! Why there is no answer, as an extended error (RFC 8914) and as text.

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::ExtendedErrorCode;
use domain::base::opt::ExtendedError;
use grapevine_dns::validation::Failure;

/// The most characters of an upstream's explanation that are passed on.
const MAX_TEXT: usize = 200;

/// An extended error.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Reason {
    pub(super) code: ExtendedErrorCode,
    pub(super) text: Box<str>,
}

impl From<ExtendedErrorCode> for Reason {
    fn from(code: ExtendedErrorCode) -> Reason {
        Reason { code, text: Box::default() }
    }
}

impl From<Failure> for Reason {
    fn from(failure: Failure) -> Reason {
        Reason::new(failure.problem.code(), failure.to_string())
    }
}

impl Reason {
    pub(super) fn new(code: ExtendedErrorCode, text: String) -> Reason {
        Reason { code, text: text.into() }
    }

    /// Whether the extended error reports that a policy has changed the answer.
    pub(super) fn is_filter(&self) -> bool {
        use ExtendedErrorCode as Code;
        matches!(self.code, Code::FORGED_ANSWER | Code::BLOCKED | Code::CENSORED | Code::FILTERED)
    }

    /// Whether the extended error reports that DNSSEC validation failed (RFC 8914 §4.6 to §4.13).
    pub(super) fn is_bogus(&self) -> bool {
        (ExtendedErrorCode::DNSSEC_INDETERMINATE.to_int()..=ExtendedErrorCode::NSEC_MISSING.to_int())
            .contains(&self.code.to_int())
    }

    /// The reason that an upstream gives.
    pub(super) fn of_upstream(message: &Message<Bytes>) -> Option<Reason> {
        let options = message.opt()?;
        let error = options.opt().iter::<ExtendedError<_>>().flatten().next()?;
        // With this code, the text is the name of a policy zone of the cluster.
        let text = error.text_slice().filter(|_| error.code() != ExtendedErrorCode::BLOCKED).unwrap_or_default();
        let text = String::from_utf8_lossy(text);
        Some(Reason::new(error.code(), text.chars().filter(|letter| !letter.is_control()).take(MAX_TEXT).collect()))
    }
}

fn error_of(response: &Message<[u8]>) -> Option<ExtendedError<&[u8]>> {
    response.opt()?.opt().first()
}

/// The policy zone that blocks the name, as the extended error of a response says.
pub fn blocked_by(response: &Message<[u8]>) -> Option<String> {
    let error = error_of(response)?;
    let zone = error.text_slice().filter(|_| error.code() == ExtendedErrorCode::BLOCKED)?;
    Some(String::from_utf8_lossy(zone).into_owned())
}

/// The reason for a response as text, unless a policy zone is the reason.
pub fn explained(response: &Message<[u8]>) -> Option<String> {
    let error = error_of(response).filter(|_| blocked_by(response).is_none())?;
    if let Some(text) = error.text_slice().filter(|text| !text.is_empty()) {
        return Some(String::from_utf8_lossy(text).into_owned());
    }
    let words = match error.code() {
        ExtendedErrorCode::BLOCKED | ExtendedErrorCode::CENSORED | ExtendedErrorCode::FILTERED => {
            "an upstream resolver blocks the name"
        }
        ExtendedErrorCode::STALE_ANSWER => "the answer is old, because no upstream resolver gives a new one",
        ExtendedErrorCode::DNSSEC_BOGUS => "the signatures of the domain are wrong",
        ExtendedErrorCode::SIGNATURE_EXPIRED => "the signatures of the domain have expired",
        ExtendedErrorCode::SIGNATURE_NOT_YET_VALID => {
            "the signatures of the domain are not valid yet, or the clock of this machine is wrong"
        }
        ExtendedErrorCode::RRSIGS_MISSING => "the domain is signed, but the answer lacks the signatures",
        ExtendedErrorCode::DNSKEY_MISSING => "the domain does not have the keys that its parent zone names",
        ExtendedErrorCode::NO_REACHABLE_AUTHORITY => "no upstream resolver or name server of the domain answers",
        ExtendedErrorCode::PROHIBITED => "the client is not in the setting resolver.allow, or is in resolver.deny",
        ExtendedErrorCode::NOT_AUTHORITATIVE => "no zone and no upstream resolver is responsible for the name",
        code => return Some(code.to_string()),
    };
    Some(words.to_owned())
}

#[cfg(test)]
mod tests {
    use domain::base::MessageBuilder;

    use super::*;

    #[test]
    fn users_get_the_text_or_the_meaning_of_the_code() {
        for (code, text, expected) in [
            (
                ExtendedErrorCode::SIGNATURE_EXPIRED,
                "the signatures of ex. have expired",
                "the signatures of ex. have expired",
            ),
            (ExtendedErrorCode::SIGNATURE_EXPIRED, "", "the signatures of the domain have expired"),
            (ExtendedErrorCode::BLOCKED, "blocked by \u{1b}[31mus", "an upstream resolver blocks the name"),
            (ExtendedErrorCode::NETWORK_ERROR, "a\u{1b}[31m b", "a[31m b"),
        ] {
            let message = |error: &ExtendedError<Vec<u8>>| {
                let mut message = MessageBuilder::new_vec().additional();
                message.opt(|opt| opt.push(error)).expect("it fits");
                Message::from_octets(Bytes::from(message.finish())).expect("a message")
            };
            let of_upstream = message(&ExtendedError::new_with_str(code, text).expect("a short text"));
            let Reason { code, text } = Reason::of_upstream(&of_upstream).expect("a reason");
            let error = if text.is_empty() { Ok(code.into()) } else { ExtendedError::new_with_str(code, &text) };
            let own = message(&error.expect("a short text"));
            assert_eq!(explained(own.for_slice()).as_deref(), Some(expected));
        }
    }
}
