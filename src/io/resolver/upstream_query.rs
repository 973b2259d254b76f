//! A query to an upstream.

use std::sync::Arc;
use std::time::Duration;

use domain::base::iana::{Class, Rtype};
use domain::base::{Header, Message};
use domain::net::client::request::{ComposeRequest, RequestMessage};
use grapevine_answering::resolution::OutsideQuestion;
use grapevine_dns::zone::RecordType;

use super::fault::Fault;
use super::wire_answer::{HEADER, TYPE_AND_CLASS};

/// How long to wait for a response over TCP, TLS or HTTPS.
pub(super) const STREAM_TIMEOUT: Duration = Duration::from_secs(4);
/// The size of responses that is offered to upstreams. Larger ones come over TCP and not in fragments.
pub(super) const UDP_PAYLOAD: u16 = 1232;
/// The length of an OPT record without options.
const OPT: usize = 11;
/// The flag DO, for all DNSSEC records (RFC 3225 §3).
const DNSSEC_OK: u16 = 0x8000;

/// A query to an upstream, always for all DNSSEC records, so that one answer serves every client. Copies share the name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct UpstreamQuery {
    /// In wire form.
    pub(super) name: Arc<[u8]>,
    pub(super) rtype: u16,
    pub(super) checking_disabled: bool,
    /// Whether the upstream may query other servers.
    pub(super) is_recursive: bool,
}

impl From<&OutsideQuestion> for UpstreamQuery {
    fn from(question: &OutsideQuestion) -> UpstreamQuery {
        let (name, rtype) = (Arc::from(&*question.name), question.rtype);
        UpstreamQuery { name, rtype, checking_disabled: question.checking_disabled, is_recursive: true }
    }
}

impl UpstreamQuery {
    /// A recursive query without the CD bit. The name is in wire form.
    pub(super) fn new(name: &[u8], rtype: RecordType) -> UpstreamQuery {
        UpstreamQuery { name: name.into(), rtype: rtype.0, checking_disabled: false, is_recursive: true }
    }

    /// The same with the CD bit, for an answer that is validated here.
    pub(super) fn unchecked(name: &[u8], rtype: RecordType) -> UpstreamQuery {
        UpstreamQuery { checking_disabled: true, ..UpstreamQuery::new(name, rtype) }
    }

    /// The message, with the id 0. It asks for responses up to this size, or has no OPT record.
    pub(super) fn message(&self, payload: Option<u16>) -> Vec<u8> {
        let mut header = Header::new();
        header.set_rd(self.is_recursive);
        header.set_ad(true);
        header.set_cd(self.checking_disabled);
        let counts = [1, 0, 0, u16::from(payload.is_some())];
        let mut message = Vec::with_capacity(HEADER + self.name.len() + TYPE_AND_CLASS + OPT);
        message.extend(header.as_slice());
        message.extend(counts.map(u16::to_be_bytes).as_flattened());
        message.extend(&*self.name);
        message.extend([self.rtype, Class::IN.to_int()].map(u16::to_be_bytes).as_flattened());
        if let Some(payload) = payload {
            // The root's name, the type, the size, the extended code and version, the flags, and no options.
            message.push(0);
            message.extend([Rtype::OPT.to_int(), payload, 0, DNSSEC_OK, 0].map(u16::to_be_bytes).as_flattened());
        }
        message
    }

    /// The same for the library's connections over TCP and TLS.
    pub(super) fn request(&self) -> Result<RequestMessage<Vec<u8>>, Fault> {
        let message = Message::from_octets(self.message(None)).map_err(|_| Fault::Malformed)?;
        let mut request = RequestMessage::new(message).map_err(|_| Fault::Malformed)?;
        request.set_dnssec_ok(true);
        Ok(request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_asks_for_signatures_in_each_form() {
        let question = OutsideQuestion {
            name: b"\x03www\x07example\0".as_slice().into(),
            rtype: Rtype::AAAA.to_int(),
            checking_disabled: true,
            is_validated: false,
        };
        let query = UpstreamQuery::from(&question);
        let read = |message: Vec<u8>| {
            let message = Message::from_octets(message).expect("a message");
            let question = message.sole_question().expect("one question");
            let (name, rtype, header) = (question.qname().to_string(), question.qtype(), message.header());
            assert_eq!((name.as_str(), rtype, header.rd(), header.cd()), ("www.example", Rtype::AAAA, true, true));
            message.opt().map(|opt| (opt.udp_payload_size(), opt.dnssec_ok()))
        };
        assert_eq!(read(query.message(Some(UDP_PAYLOAD))), Some((UDP_PAYLOAD, true)));
        assert_eq!(read(query.message(None)), None);
        let request = query.request().expect("it is well-formed");
        assert!(read(request.to_vec().expect("it fits")).is_some_and(|(_, dnssec_ok)| dnssec_ok));
    }
}
