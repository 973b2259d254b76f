//! DNS messages, for the clients and the fake servers. It uses none of the product's code.

use std::net::{Ipv4Addr, Ipv6Addr};

use data_encoding::BASE64;
use domain::base::iana::Rtype;
use domain::base::{Message as Parsed, ParsedName};
use domain::rdata::AllRecordData;
use ring::hmac;

const IN: u16 = 1;
const NONE: u16 = 254;
const ANY: u16 = 255;

/// A message under construction. Sections must be filled in their order.
#[derive(Clone)]
pub(crate) struct Message(pub(crate) Vec<u8>);

/// A response code, and the answer's records as `TYPE DATA`, sorted and without signatures.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    pub(crate) rcode: String,
    pub(crate) records: Vec<String>,
}

fn name_wire(name: &str) -> Vec<u8> {
    let labels = name.split('.').filter(|label| !label.is_empty());
    labels.flat_map(|label| [&[label.len() as u8], label.as_bytes()].concat()).chain([0]).collect()
}

fn type_code(rtype: &str) -> u16 {
    if rtype == "ALIAS" { 65401 } else { rtype.parse::<Rtype>().expect("a type").to_int() }
}

/// RDATA with one address, or with names, strings and numbers as its type has them.
fn rdata(rtype: &str, data: &str) -> Vec<u8> {
    let field = |(index, word): (usize, &str)| match (rtype, word.parse::<u32>()) {
        ("DNSKEY" | "RRSIG", Ok(number)) if matches!(index, 1 | 2) => vec![number as u8],
        ("RRSIG", Ok(number)) if index < 6 => number.to_be_bytes().to_vec(),
        ("RRSIG", _) if index == 0 => type_code(word).to_be_bytes().to_vec(),
        ("DNSKEY" | "RRSIG", _) if word.ends_with('=') => BASE64.decode(word.as_bytes()).expect("Base64"),
        ("A", _) => word.parse::<Ipv4Addr>().expect("an address").octets().to_vec(),
        ("AAAA", _) => word.parse::<Ipv6Addr>().expect("an address").octets().to_vec(),
        ("TXT", _) => [&[word.len() as u8], word.as_bytes()].concat(),
        ("SOA", Ok(number)) => number.to_be_bytes().to_vec(),
        (_, Ok(number)) => (number as u16).to_be_bytes().to_vec(),
        (_, Err(_)) => name_wire(word),
    };
    data.split_whitespace().enumerate().flat_map(field).collect()
}

impl Message {
    fn new(flags: u16, name: &str, rtype: &str) -> Message {
        let header = [1, flags, 1, 0, 0, 0].map(u16::to_be_bytes).concat();
        Message([header, name_wire(name), [type_code(rtype), IN].map(u16::to_be_bytes).concat()].concat())
    }

    /// A query with the RD bit.
    pub(crate) fn query(name: &str, rtype: &str) -> Message {
        Message::new(0x0100, name, rtype)
    }

    /// The same with EDNS and the DO bit.
    pub(crate) fn with_dnssec(self) -> Message {
        self.push(3, ".", (Rtype::OPT.to_int(), 1232, 0x8000), &[])
    }

    /// The same with EDNS and these options.
    pub(crate) fn with_options(self, options: &[(u16, &[u8])]) -> Message {
        let wire =
            |(code, data): &(u16, &[u8])| [&code.to_be_bytes(), &(data.len() as u16).to_be_bytes(), *data].concat();
        self.push(3, ".", (Rtype::OPT.to_int(), 1232, 0), &Vec::from_iter(options.iter().flat_map(wire)))
    }

    /// The same without the RD bit.
    pub(crate) fn without_recursion(mut self) -> Message {
        self.0[2] &= !1;
        self
    }

    /// A dynamic update (RFC 2136) that adds a record, or deletes a record or an RRset.
    pub(crate) fn update(zone: &str, is_addition: bool, name: &str, rtype: &str, data: &str) -> Message {
        let (class, ttl) = if is_addition { (IN, 60) } else { (if data.is_empty() { ANY } else { NONE }, 0) };
        Message::new(5 << 11, zone, "SOA").push(2, name, (type_code(rtype), class, ttl), &rdata(rtype, data))
    }

    /// A NOTIFY (RFC 1996).
    pub(crate) fn notify(zone: &str) -> Message {
        Message::new(4 << 11 | 0x0400, zone, "SOA")
    }

    /// The same with another ID, so that it is no retransmission.
    pub(crate) fn with_id(mut self, id: u16) -> Message {
        self.0[..2].copy_from_slice(&id.to_be_bytes());
        self
    }

    /// The same with a TSIG record (RFC 8945 §4.3.3).
    pub(crate) fn signed(self, key: &str, secret: &[u8], now_s: u64) -> Message {
        let timed = [&name_wire("hmac-sha256"), &now_s.to_be_bytes()[2..], &300_u16.to_be_bytes()].concat();
        let covered = [&self.0[..], &name_wire(key), &[0, ANY as u8, 0, 0, 0, 0], &timed, &[0; 4]].concat();
        let mac = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), &covered);
        let data = [&timed[..], &[0, 32], mac.as_ref(), &self.0[..2], &[0; 4]].concat();
        self.push(3, key, (Rtype::TSIG.to_int(), ANY, 0), &data)
    }

    /// An authoritative response with the question of a query, and its name and type.
    pub(super) fn response_to(query: &[u8]) -> (Message, String, String) {
        let question = Parsed::from_slice(query).ok().and_then(Parsed::first_question).expect("a question");
        let name = format!("{}.", question.qname().to_string().to_lowercase().trim_end_matches('.'));
        let mut response = query[..12 + name_wire(&name).len() + 4].to_vec();
        (response[2], response[3]) = (response[2] | 0x84, 0x80);
        response[6..12].fill(0);
        (Message(response), name, question.qtype().to_string())
    }

    /// Adds a record `NAME TTL TYPE DATA` to the answer (1) or authority (2) section.
    pub(super) fn with_record(self, section: usize, record: &str) -> Message {
        let [name, ttl, rtype, data] = Vec::from_iter(record.splitn(4, ' '))[..] else { panic!("{record:?}") };
        self.push(section, name, (type_code(rtype), IN, ttl.parse().expect("a TTL")), &rdata(rtype, data))
    }

    fn push(mut self, section: usize, name: &str, (rtype, class, ttl): (u16, u16, u32), data: &[u8]) -> Message {
        self.0[5 + 2 * section] += 1;
        let fixed = [rtype, class, (ttl >> 16) as u16, ttl as u16, data.len() as u16].map(u16::to_be_bytes).concat();
        self.0.extend([&name_wire(name), &fixed, data].concat());
        self
    }

    /// With its length in front, for a stream.
    pub(super) fn framed(&self) -> Vec<u8> {
        [&(self.0.len() as u16).to_be_bytes(), &self.0[..]].concat()
    }

    /// The records of the answer section as `[NAME, TTL, TYPE, DATA]`.
    pub(crate) fn records(&self) -> Vec<[String; 4]> {
        let message = Parsed::from_slice(&self.0).expect("a message");
        let records = message.answer().expect("a section").limit_to::<AllRecordData<_, ParsedName<_>>>();
        let text = |record: domain::base::Record<ParsedName<_>, AllRecordData<_, _>>| {
            let (owner, ttl) = (format!("{}.", record.owner()), record.ttl().as_secs().to_string());
            [owner, ttl, record.rtype().to_string(), record.data().to_string()]
        };
        records.map(|record| text(record.expect("a record"))).collect()
    }

    /// The code of its Extended DNS Error (RFC 8914).
    pub(crate) fn extended_error(&self) -> Option<u16> {
        Some(Parsed::from_octets(&self.0[..]).expect("a message").opt()?.opt().extended_error()?.code().to_int())
    }

    /// The owner of the SOA record in the authority section.
    pub(crate) fn denying_zone(&self) -> Option<String> {
        let mut authority = Parsed::from_slice(&self.0).expect("a message").authority().expect("a section").flatten();
        let owner = authority.find(|record| record.rtype() == Rtype::SOA)?.owner().to_string();
        Some(format!("{}.", owner.to_lowercase().trim_end_matches('.')))
    }

    pub(crate) fn answer(&self) -> Answer {
        let records = self.records().into_iter().filter(|[_, _, rtype, _]| rtype != "RRSIG");
        let mut records = Vec::from_iter(records.map(|[_, _, rtype, data]| format!("{rtype} {data}")));
        records.sort();
        Answer { rcode: Parsed::from_slice(&self.0).expect("a message").header().rcode().to_string(), records }
    }
}

impl Answer {
    /// The data of the records of one type.
    pub(crate) fn data(&self, rtype: &str) -> Vec<&str> {
        self.records.iter().filter_map(|record| record.strip_prefix(rtype)?.strip_prefix(' ')).collect()
    }
}
