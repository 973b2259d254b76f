//! One query as it is sent, and its exchange over UDP: it is retransmitted until there is a response.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use tokio::time::{Instant, timeout_at};

use super::fault::Fault;
use super::sockets::UpstreamSockets;
use super::upstream_query::UpstreamQuery;
use super::wire_answer::{FLAGS, HEADER, TYPE_AND_CLASS};
use crate::host::simulation;

/// How long to wait after each time that the query was sent. Some resolvers drop a query that takes long, and answer the
/// next one from their cache.
const PAUSES_MS: [u64; 5] = [1000, 1500, 1500, 2000, 2000];
/// The bit that differs between lower and upper case.
const CASE: u8 = 0x20;

/// A query as it is sent.
pub(super) struct SentQuery {
    pub(super) message: Vec<u8>,
    /// The qname before its case was randomised.
    name: Arc<[u8]>,
}

impl SentQuery {
    /// A query with this id, for responses up to a size, or without an OPT record.
    pub(super) fn new(query: &UpstreamQuery, id: u16, payload: Option<u16>) -> SentQuery {
        let mut message = query.message(payload);
        message[..FLAGS].copy_from_slice(&id.to_be_bytes());
        SentQuery { message, name: Arc::clone(&query.name) }
    }

    /// The same. Where `bits` are set, a letter of its name is in the other case.
    pub(super) fn with_case(mut self, bits: [u8; 32]) -> SentQuery {
        for (index, byte) in self.message[HEADER..][..self.name.len()].iter_mut().enumerate() {
            // Lengths of labels are below 64, so no length is taken for a letter.
            if byte.is_ascii_alphabetic() && bits[index / 8] >> (index % 8) & 1 == 1 {
                *byte ^= CASE;
            }
        }
        self
    }

    /// Sends the query from a random port and returns the first response to it.
    pub(super) async fn exchange(&self, sockets: &UpstreamSockets) -> Result<Message<Bytes>, Fault> {
        if let Some(simulation) = simulation() {
            let response = simulation.exchange(sockets.upstream, &self.message)?;
            return Message::from_octets(response.into()).map_err(|_| Fault::Malformed);
        }
        let socket = sockets.connect().await?;
        for pause in PAUSES_MS {
            socket.send(&self.message)?;
            let end = Instant::now() + Duration::from_millis(pause);
            while let Ok(received) = timeout_at(end, socket.receive()).await {
                let received = received?;
                // A response to another query can be a forged one, and the real one still comes.
                if self.is_answered_by(&received) {
                    socket.finish();
                    return Message::from_octets(received.into()).map_err(|_| Fault::Malformed);
                }
            }
        }
        Err(Fault::Silent)
    }

    /// Whether this answers the query. Errors can be without a question.
    pub(super) fn is_answered_by(&self, response: &[u8]) -> bool {
        let Ok(message) = Message::from_slice(response) else { return false };
        let (header, counts) = (message.header(), message.header_counts());
        let end = HEADER + self.name.len() + TYPE_AND_CLASS;
        let has_question = || match (response.get(HEADER..end), self.message.get(HEADER..end)) {
            // The lengths of labels and the numbers after the name are no letters here, or the name would differ too.
            (Some(theirs), Some(own)) => {
                theirs[..self.name.len()].eq_ignore_ascii_case(&self.name)
                    && theirs[self.name.len()..] == own[self.name.len()..]
            }
            _ => false,
        };
        let is_bare_error = header.rcode().to_int() != 0 && counts.ancount() == 0;
        header.qr()
            && response[..2] == self.message[..2]
            && match counts.qdcount() {
                0 => is_bare_error,
                1 => has_question(),
                _ => false,
            }
    }

    /// Whether a response has the qname in the same case, or no name at all, as in some errors.
    pub(super) fn has_same_case(&self, response: &Message<Bytes>) -> bool {
        let name = HEADER..HEADER + self.name.len();
        response.header_counts().qdcount() == 0 || response.as_slice().get(name.clone()) == self.message.get(name)
    }

    /// The response with the original case of the query's name. Most records refer to the name in the question.
    pub(super) fn with_own_case(&self, response: Message<Bytes>) -> Result<Message<Bytes>, Fault> {
        let name = HEADER..HEADER + self.name.len();
        if response.header_counts().qdcount() == 0 || response.as_slice().get(name.clone()) == Some(&*self.name) {
            return Ok(response);
        }
        let octets = response.into_octets();
        let mut restored = octets.try_into_mut().unwrap_or_else(|shared| shared.as_ref().into());
        restored.get_mut(name).ok_or(Fault::Malformed)?.copy_from_slice(&self.name);
        Message::from_octets(restored.freeze()).map_err(|_| Fault::Malformed)
    }
}

#[cfg(test)]
mod tests {
    use domain::base::Name;
    use domain::base::iana::Rtype;

    use super::*;

    fn query(name: &str) -> SentQuery {
        let name: Name<Vec<u8>> = name.parse().expect("a name");
        let (name, rtype) = (name.as_slice().into(), Rtype::A.to_int());
        SentQuery::new(&UpstreamQuery { name, rtype, checking_disabled: false, is_recursive: true }, 7, None)
    }

    fn response(query: &SentQuery, change: impl Fn(&mut Vec<u8>)) -> Vec<u8> {
        let mut message = query.message.clone();
        message[2] |= 0x80;
        change(&mut message);
        message
    }

    #[test]
    fn only_a_response_in_the_same_case_counts() {
        let mixed = query("www.a-1.example.").with_case([0xff; 32]);
        let message = |octets: Vec<u8>| Message::from_octets(Bytes::from(octets)).expect("a message");
        let name = |message: &Message<Bytes>| message.sole_question().expect("one").qname().to_string();
        let same = message(response(&mixed, |_| {}));
        assert_eq!(name(&same), "WWW.A-1.EXAMPLE");
        assert!(mixed.has_same_case(&same));
        let lower = response(&mixed, |message| message[HEADER..].make_ascii_lowercase());
        assert!(mixed.is_answered_by(&lower) && !mixed.has_same_case(&message(lower)));
        let restored = mixed.with_own_case(same).expect("it is well-formed");
        assert_eq!(name(&restored), "www.a-1.example");
    }

    #[test]
    fn a_response_to_another_query_is_none() {
        let query = query("www.a-1.example.");
        assert!(query.is_answered_by(&response(&query, |_| {})));
        let bare_error = |message: &mut Vec<u8>| {
            message.truncate(HEADER);
            (message[3], message[5]) = (1, 0);
        };
        assert!(query.is_answered_by(&response(&query, bare_error)));
        let wrong: [fn(&mut Vec<u8>); 7] = [
            |message| message[0] ^= 1,
            |message| message[2] &= 0x7f,
            |message| message[HEADER + 1] = b'v',
            |message| *message.last_mut().expect("a class") = 3,
            |message| message.truncate(HEADER + 3),
            |message| message.truncate(3),
            |message| {
                message.truncate(HEADER);
                message[5] = 0;
            },
        ];
        for change in wrong {
            assert!(!query.is_answered_by(&response(&query, change)));
        }
    }
}
