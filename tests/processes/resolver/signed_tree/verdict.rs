//! What a resolver makes of a query.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};

use domain::base::iana::{ExtendedErrorCode, Rcode, Rtype};
use domain::base::opt::ExtendedError;
use domain::base::{Message, MessageBuilder, Name};
use domain::rdata::AllRecordData;

use crate::support::client::read_message;
use crate::support::harness::DEADLINE;

/// A response, as far as validation decides it.
#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) rcode: Rcode,
    pub(super) is_authentic: bool,
    /// The answer section without TTLs and signatures, sorted and in lower case.
    pub(super) records: Vec<String>,
    /// The highest TTL in the answer and authority sections.
    pub(super) ttl: u32,
    pub(super) error: Option<ExtendedErrorCode>,
    pub(super) reason: String,
}

impl Verdict {
    pub(super) fn of(server: SocketAddr, name: &str, rtype: &str) -> Verdict {
        Verdict::try_of(server, name, rtype).unwrap_or_else(|| panic!("{server} does not respond to {name} {rtype}"))
    }

    /// `None` if there is no response.
    pub(super) fn try_of(server: SocketAddr, name: &str, rtype: &str) -> Option<Verdict> {
        let mut query = MessageBuilder::new_stream_vec().question();
        query.header_mut().set_rd(true);
        query.push((name.parse::<Name<Vec<u8>>>().expect("a name"), rtype.parse::<Rtype>().expect("a type"))).ok()?;
        let mut query = query.additional();
        let with_signatures = query.opt(|opt| {
            opt.set_dnssec_ok(true);
            Ok(())
        });
        with_signatures.ok()?;
        let mut stream = TcpStream::connect(server).ok()?;
        stream.set_read_timeout(Some(DEADLINE)).ok()?;
        stream.write_all(query.finish().as_stream_slice()).ok()?;
        let message = Message::from_octets(read_message(&mut stream).ok()?).expect("a message");
        let [answers, authority] = [message.answer(), message.authority()].map(|section| {
            let records = section.expect("a section").into_records::<AllRecordData<_, _>>();
            Vec::from_iter(records.map(|record| record.expect("a record")))
        });
        let data = answers.iter().filter(|record| record.rtype() != Rtype::RRSIG);
        let mut records =
            Vec::from_iter(data.map(|it| format!("{} {} {}", it.owner(), it.rtype(), it.data()).to_lowercase()));
        records.sort();
        let opt = message.opt();
        let error = opt.as_ref().and_then(|opt| opt.opt().first::<ExtendedError<_>>());
        Some(Verdict {
            rcode: message.header().rcode(),
            is_authentic: message.header().ad(),
            records,
            ttl: answers.iter().chain(&authority).map(|record| record.ttl().as_secs()).max().unwrap_or(0),
            error: error.as_ref().map(ExtendedError::code),
            reason: String::from_utf8_lossy(error.as_ref().and_then(|it| it.text_slice()).unwrap_or_default()).into(),
        })
    }

    /// `secure`, `insecure` or `bogus`.
    pub(super) fn word(&self) -> &'static str {
        match (self.rcode, self.is_authentic) {
            (Rcode::SERVFAIL, _) => "bogus",
            (_, true) => "secure",
            (_, false) => "insecure",
        }
    }
}
