//! Finds out why an answer does not pass DNSSEC validation. The library says only that it does not.

use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use domain::base::iana::ExtendedErrorCode;
use domain::base::name::ToName;
use domain::base::{Message, Name};
use domain::rdata::AllRecordData;

use super::message_records::records;
use super::reason::Reason;
use crate::zone::serial_gt;

/// The reason, as far as an answer shows it, with the zone that its signatures are from. `now_s` is in seconds since 1970.
pub(super) fn reason(message: &Message<Bytes>, now_s: u32) -> (Reason, Option<Name<Vec<u8>>>) {
    let message = message.for_slice();
    let sections = [message.answer(), message.authority()].into_iter().flatten();
    let records = sections.flat_map(records).flatten();
    let signatures: Vec<_> = records
        .filter_map(|record| match record.data() {
            AllRecordData::Rrsig(signature) => Some((
                signature.signer_name().to_name::<Vec<u8>>(),
                signature.inception().into_int(),
                signature.expiration().into_int(),
            )),
            _ => None,
        })
        .collect();
    let Some((signer, ..)) = signatures.first() else {
        let name =
            message.sole_question().map_or_else(|_| "the name".to_owned(), |asked| format!("{}.", asked.qname()));
        let text =
            format!("{name} is signed, but the answer lacks the signatures; something on the way may remove them");
        return (Reason::new(ExtendedErrorCode::RRSIGS_MISSING, text), None);
    };
    let expired = signatures.iter().find(|(_, _, expiration)| serial_gt(now_s, *expiration));
    let early = signatures.iter().find(|(_, inception, _)| serial_gt(*inception, now_s));
    let reason = match (expired, early) {
        (Some((signer, _, expiration)), _) => {
            let end = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs((*expiration).into()));
            let text = format!("the signatures of {} expired at {end}", zone(signer));
            Reason::new(ExtendedErrorCode::SIGNATURE_EXPIRED, text)
        }
        (None, Some((signer, ..))) => {
            let text =
                format!("the signatures of {} are not valid yet, or the clock of this machine is wrong", zone(signer));
            Reason::new(ExtendedErrorCode::SIGNATURE_NOT_YET_VALID, text)
        }
        (None, None) => {
            Reason::new(ExtendedErrorCode::DNSSEC_BOGUS, format!("the signatures of {} are wrong", zone(signer)))
        }
    };
    (reason, Some(signer.clone()))
}

fn zone(signer: &Name<Vec<u8>>) -> String {
    if signer.is_root() { "the root zone".to_owned() } else { format!("{signer}.") }
}

/// Whether the reason is a time, and not the signature itself.
pub(super) fn is_about_time(reason: &Reason) -> bool {
    matches!(reason.code, ExtendedErrorCode::SIGNATURE_EXPIRED | ExtendedErrorCode::SIGNATURE_NOT_YET_VALID)
}

#[cfg(test)]
mod tests {
    use domain::base::iana::{Class, Rtype, SecurityAlgorithm};
    use domain::base::{MessageBuilder, Ttl};
    use domain::rdata::Rrsig;
    use domain::rdata::dnssec::Timestamp;

    use super::*;

    #[test]
    fn the_times_of_the_signatures_are_the_reason_if_they_are_past_or_to_come() {
        const DAY: u32 = 86_400;
        let name = |text: &str| text.parse::<Name<Vec<u8>>>().expect("a name");
        for (signature, code, text) in [
            (
                Some((DAY, 2 * DAY)),
                ExtendedErrorCode::SIGNATURE_EXPIRED,
                "the signatures of example. expired at 1970-01-03",
            ),
            (
                Some((8 * DAY, 9 * DAY)),
                ExtendedErrorCode::SIGNATURE_NOT_YET_VALID,
                "the signatures of example. are not valid",
            ),
            (Some((DAY, 9 * DAY)), ExtendedErrorCode::DNSSEC_BOGUS, "the signatures of example. are wrong"),
            (None, ExtendedErrorCode::RRSIGS_MISSING, "www.example. is signed, but the answer lacks"),
        ] {
            let mut message = MessageBuilder::new_vec().question();
            message.push((name("www.example."), Rtype::A)).expect("it fits");
            let mut message = message.answer();
            if let Some((inception, expiration)) = signature {
                let [inception, expiration] = [inception, expiration].map(Timestamp::from);
                let algorithm = SecurityAlgorithm::ECDSAP256SHA256;
                let data = Rrsig::new(
                    Rtype::A,
                    algorithm,
                    2,
                    Ttl::HOUR,
                    expiration,
                    inception,
                    1,
                    name("example."),
                    vec![0; 64],
                );
                message.push((name("www.example."), Class::IN, Ttl::HOUR, data.expect("short data"))).expect("it fits");
            }
            let message = Message::from_octets(Bytes::from(message.finish())).expect("a message");
            let found = reason(&message, 5 * DAY).0;
            assert_eq!(found.code, code);
            assert!(found.text.starts_with(text), "{found:?}");
        }
    }
}
