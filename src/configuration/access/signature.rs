//! Checks the signatures of messages, and signs the responses (RFC 8945).

use std::convert::Infallible;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use domain::base::iana::TsigRcode;
use domain::base::message_builder::AdditionalBuilder;
use domain::base::wire::Composer;
use domain::base::{Message, MessageBuilder};
use domain::rdata::tsig::Time48;
use domain::tsig::{ClientTransaction, Key, ServerSequence};
use grapevine_dns::zone::Name;
use octseq::{OctetsBuilder, Truncate};

use crate::access::Access;

/// The length of a message's header.
const HEADER: usize = 12;

/// The result of the check.
pub enum SignatureCheck {
    /// The message is not signed.
    Unsigned,
    /// The signature is valid.
    Signed {
        /// The message without its signature, which may still follow the last record.
        message: Vec<u8>,
        /// Signs the response.
        signer: ResponseSigner,
    },
    /// The signature is not valid.
    Refused {
        /// The response.
        response: Vec<u8>,
        /// The name of the key, in lower case.
        key: Option<Name>,
        /// Whether there is such a key.
        is_known: bool,
    },
    /// It is no message.
    Malformed,
}

/// Signs the messages of a response.
pub struct ResponseSigner {
    sequence: Box<ServerSequence<Arc<Key>>>,
    /// The ID in the header of the request. It differs from the one that the client has signed if the message was forwarded
    /// (RFC 8945 §5.3), and Kea changes it itself.
    id: [u8; 2],
}

/// Checks the signature of a message at a time in seconds since 1970.
pub fn check_signature(message: &[u8], access: &Access, now_s: u64) -> SignatureCheck {
    let now = Time48::from_u64(now_s & 0xffff_ffff_ffff);
    let Ok(mut signed) = Message::from_octets(message.to_vec()) else { return SignatureCheck::Malformed };
    let id = [message[0], message[1]];
    match ServerSequence::request(access, &mut signed, now) {
        Ok(None) => SignatureCheck::Unsigned,
        Ok(Some(signer)) => {
            let signer = ResponseSigner { sequence: Box::new(signer), id };
            SignatureCheck::Signed { message: signed.into_octets(), signer }
        }
        Err(error) => {
            let signature = signed.additional().ok().and_then(|section| section.flatten().last());
            let signature = signature.filter(|record| record.rtype() == domain::base::Rtype::TSIG);
            let key = signature.map(|record| record.owner().to_string().to_ascii_lowercase());
            // The library calls a wrong signature a format error.
            let is_forged = error.error() == TsigRcode::FORMERR && key.is_some();
            let is_known = error.error() != TsigRcode::BADKEY;
            let built = error.build_message(&signed, MessageBuilder::new_vec());
            let mut response = built.map_or_default(|response| response.finish());
            if is_forged && response.len() > HEADER + 4 {
                // The error precedes the length of the other data, which is empty.
                let at = response.len() - 4;
                response[at..at + 2].copy_from_slice(&TsigRcode::BADSIG.to_int().to_be_bytes());
            }
            let Some(header) = response.first_chunk_mut() else { return SignatureCheck::Malformed };
            *header = id;
            SignatureCheck::Refused { response, key: key.and_then(|key| key.parse().ok()), is_known }
        }
    }
}

impl ResponseSigner {
    /// The name of the key in lower case.
    pub fn key(&self) -> Option<Name> {
        self.sequence.key().name().to_string().parse().ok()
    }

    /// The bytes that a signature adds to a message.
    pub fn added_bytes(&self) -> usize {
        self.sequence.key().compose_len().into()
    }

    /// Signs the next message of the response.
    pub fn sign(&mut self, message: &mut Vec<u8>, now_s: u64) {
        let now = Time48::from_u64(now_s & 0xffff_ffff_ffff);
        let signed =
            FinishedMessage::builder(message).and_then(|mut builder| self.sequence.answer(&mut builder, now).ok());
        match (signed, message.first_chunk_mut()) {
            // The signature covers the ID that the client has signed.
            (Some(_), Some(header)) => *header = self.id,
            // It cannot be sent unsigned.
            _ => message.clear(),
        }
    }
}

/// A request, signed at a time in seconds since 1970.
pub(crate) fn sign_request(key: &Arc<Key>, message: &[u8], now_s: u64) -> Option<Vec<u8>> {
    let mut message = message.to_vec();
    let mut builder = FinishedMessage::builder(&mut message)?;
    ClientTransaction::request(Arc::clone(key), &mut builder, Time48::from_u64(now_s)).ok()?;
    Some(message)
}

/// Identifies a message for as long as it may be repeated: its signature depends on the time. Without a signature the
/// caller adds the client and the time to `context`.
pub fn message_id(message: &[u8], context: &str) -> String {
    let mut hasher = blake3::Hasher::new();
    hasher.update(message).update(context.as_bytes());
    HEXLOWER.encode(&hasher.finalize().as_bytes()[..16])
}

/// A finished message as the target of a builder, so that a record can be added. A builder begins by writing an empty
/// header, which is dropped here.
struct FinishedMessage<'a> {
    message: &'a mut Vec<u8>,
    is_begun: bool,
}

impl<'a> FinishedMessage<'a> {
    fn builder(message: &'a mut Vec<u8>) -> Option<AdditionalBuilder<FinishedMessage<'a>>> {
        if message.len() < HEADER {
            return None;
        }
        Some(MessageBuilder::from_target(FinishedMessage { message, is_begun: false }).ok()?.additional())
    }
}

impl OctetsBuilder for FinishedMessage<'_> {
    type AppendError = Infallible;

    fn append_slice(&mut self, slice: &[u8]) -> Result<(), Infallible> {
        if std::mem::replace(&mut self.is_begun, true) {
            self.message.extend_from_slice(slice);
        }
        Ok(())
    }
}

impl Truncate for FinishedMessage<'_> {
    fn truncate(&mut self, length: usize) {
        if self.is_begun {
            self.message.truncate(length);
        }
    }
}

impl AsRef<[u8]> for FinishedMessage<'_> {
    fn as_ref(&self) -> &[u8] {
        self.message
    }
}

impl AsMut<[u8]> for FinishedMessage<'_> {
    fn as_mut(&mut self) -> &mut [u8] {
        self.message
    }
}

impl Composer for FinishedMessage<'_> {}

#[cfg(test)]
mod tests {
    use domain::base::Rtype;

    use super::*;
    use crate::access::TsigKey;

    const NOW: u64 = 1_800_000_000;

    fn access(key: &TsigKey) -> Access {
        let mut access = Access::default();
        access.set_key(key.name.clone(), Some(key));
        access
    }

    fn query() -> AdditionalBuilder<Vec<u8>> {
        let mut query = MessageBuilder::new_vec().question();
        query.push((domain::base::Name::<Vec<u8>>::root_vec(), Rtype::SOA)).expect("it fits");
        query.additional()
    }

    fn signed(key: &TsigKey, at: u64) -> (ClientTransaction<Key>, Vec<u8>) {
        let mut query = query();
        let client = ClientTransaction::request(key.to_key().expect("a key"), &mut query, Time48::from_u64(at));
        (client.expect("it fits"), query.finish())
    }

    #[test]
    fn a_signed_query_gets_a_signed_response() {
        let key = TsigKey::generate("acme.".parse().expect("a name"), None, [1; 64]);
        let (client, bytes) = signed(&key, NOW);
        let SignatureCheck::Signed { message, mut signer } = check_signature(&bytes, &access(&key), NOW + 100) else {
            panic!("the signature is valid")
        };
        assert!(message.starts_with(&query().finish()), "the signature does not count any more");
        assert_eq!(signer.key(), "acme.".parse().ok());
        let mut response = query().finish();
        response[2] |= 0x80;
        signer.sign(&mut response, NOW);
        let mut response = Message::from_octets(response).expect("a message");
        client.answer(&mut response, Time48::from_u64(NOW)).expect("the client accepts it");
        assert!(matches!(check_signature(&query().finish(), &access(&key), NOW), SignatureCheck::Unsigned));
        assert!(matches!(check_signature(&[1, 2, 3], &access(&key), NOW), SignatureCheck::Malformed));
    }

    #[test]
    fn a_forwarded_message_is_answered_under_its_new_id() {
        let key = TsigKey::generate("acme.".parse().expect("a name"), None, [1; 64]);
        let (client, mut bytes) = signed(&key, NOW);
        let original = [bytes[0], bytes[1]];
        let forwarded = [!bytes[0], bytes[1]];
        bytes[..2].copy_from_slice(&forwarded);
        let SignatureCheck::Signed { message, mut signer } = check_signature(&bytes, &access(&key), NOW) else {
            panic!("the signature is valid")
        };
        assert_eq!(message[..2], original);
        let mut response = query().finish();
        response[..2].copy_from_slice(&original);
        response[2] |= 0x80;
        signer.sign(&mut response, NOW);
        assert_eq!(response[..2], forwarded);
        response[..2].copy_from_slice(&original);
        let mut response = Message::from_octets(response).expect("a message");
        client.answer(&mut response, Time48::from_u64(NOW)).expect("the client accepts it");
        let SignatureCheck::Refused { response, .. } = check_signature(&bytes, &access(&key), NOW + 1000) else {
            panic!("BADTIME")
        };
        assert_eq!(response[..2], forwarded);
    }

    #[test]
    fn errors_are_those_of_the_rfc() {
        let [key, other] = [1, 2].map(|byte| TsigKey::generate("acme.".parse().expect("a name"), None, [byte; 64]));
        let unknown = TsigKey::generate("unknown.".parse().expect("a name"), None, [3; 64]);
        for (sender, at, error) in [(&other, NOW, 16), (&unknown, NOW, 17), (&key, NOW - 1000, 18)] {
            let (_, bytes) = signed(sender, at);
            let SignatureCheck::Refused { response, key: named, is_known } =
                check_signature(&bytes, &access(&key), NOW)
            else {
                panic!("error {error}")
            };
            assert_eq!((named.as_ref(), is_known), (Some(&sender.name), error != 17));
            assert_eq!(response[3] & 0xf, 9, "NOTAUTH");
            let message = Message::from_octets(response).expect("a message");
            let record = message.additional().expect("a section").next().expect("a record").expect("well-formed");
            let tsig = record.to_record::<domain::rdata::Tsig<_, _>>().expect("well-formed").expect("TSIG");
            assert_eq!(tsig.data().error().to_int(), error);
        }
        let (_, bytes) = signed(&key, NOW);
        for length in 0..bytes.len() {
            let _ = check_signature(&bytes[..length], &access(&key), NOW);
        }
    }
}
