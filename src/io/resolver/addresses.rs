//! The most frequent response: addresses of the name in the question, and nothing else. It is kept as it came, so nobody has to read
//! and write its records one by one.

use std::time::Duration;

use super::response::TRUNCATED;
use super::wire_answer::{ADDITIONAL, HEADER, TYPE_AND_CLASS, WireAnswer};

/// The length of a record before its data, if its name refers to the question.
const BEFORE_DATA: usize = 12;
/// Where the TTL is in such a record.
const TTL: usize = 6;
/// A name that refers to the question (RFC 1035 §4.1.4).
const QUESTION_NAME: [u8; 2] = [0xc0, HEADER as u8];
/// The bits of the response code.
const RCODE: u8 = 0x0f;

/// A response that has only addresses.
pub(super) struct Addresses<'m> {
    message: &'m [u8],
    records: usize,
    /// The length of each record.
    length: usize,
    end: usize,
}

impl<'m> Addresses<'m> {
    /// Reads a response to a query about this name, in wire form. `None` for all other responses.
    pub(super) fn read(message: &'m impl AsRef<[u8]>, name: &[u8]) -> Option<Addresses<'m>> {
        let message = message.as_ref();
        let records = HEADER + name.len() + TYPE_AND_CLASS;
        let [_, _, flags, code, 0, 1, high, low, 0, 0, 0, additional @ 0..=1] = *message.first_chunk::<HEADER>()?
        else {
            return None;
        };
        let (asked, kind) = message.get(HEADER..records)?.split_at(name.len());
        // The types A and AAAA, and the class of the Internet.
        let address: u16 = match kind {
            [0, 1, 0, 1] => 4,
            [0, 28, 0, 1] => 16,
            _ => return None,
        };
        let (count, length) = (usize::from(u16::from_be_bytes([high, low])), BEFORE_DATA + usize::from(address));
        let end = records + count * length;
        let is_address = |record: &[u8]| {
            record[..2] == QUESTION_NAME
                && record[2..TTL] == *kind
                // Larger ones are invalid (RFC 2181 §8).
                && record[TTL] < 0x80
                && record[TTL + 4..BEFORE_DATA] == address.to_be_bytes()
        };
        // An OPT record may follow, without options.
        let has_nothing_more = match message.get(end..)? {
            [] => additional == 0,
            [0, 0, 41, _, _, 0, 0, _, _, 0, 0] => additional == 1,
            _ => false,
        };
        let is_answer = flags & TRUNCATED == 0 && code & RCODE == 0 && count > 0 && asked.eq_ignore_ascii_case(name);
        (is_answer && has_nothing_more && message[records..end].chunks_exact(length).all(is_address))
            .then_some(Addresses { message, records, length, end })
    }

    /// The answer for clients, with this name.
    pub(super) fn answer(&self, name: &[u8]) -> WireAnswer {
        let mut message = self.message[..self.end].to_vec();
        message[HEADER..][..name.len()].copy_from_slice(name);
        message[ADDITIONAL..HEADER].fill(0);
        let ttls = (self.records + TTL..self.end).step_by(self.length).map(|at| at as u16).collect();
        WireAnswer { message, records: self.records, ttls, before_targets: Vec::new() }
    }

    /// The shortest TTL.
    pub(super) fn ttl(&self) -> Duration {
        let records = self.message[self.records..self.end].chunks_exact(self.length);
        let ttls =
            records.map(|record| u32::from_be_bytes([record[TTL], record[TTL + 1], record[TTL + 2], record[TTL + 3]]));
        Duration::from_secs(ttls.min().unwrap_or(0).into())
    }
}

#[cfg(test)]
mod tests {
    use domain::base::iana::{Class, Rtype};
    use domain::base::{Message, MessageBuilder, Name, StaticCompressor, Ttl};
    use domain::rdata::{A, Aaaa, AllRecordData};

    use super::super::chain::AliasChain;
    use super::*;

    const NAME: &[u8] = b"\x03www\x07example\0";

    fn response(addresses: &[&str], has_opt: bool) -> Vec<u8> {
        let name = Name::from_octets(b"\x03WWW\x07eXample\0".to_vec()).expect("a name");
        let mut message = MessageBuilder::from_target(StaticCompressor::new(Vec::new())).expect("it fits").question();
        let rtype = if addresses.iter().any(|address| address.contains(':')) { Rtype::AAAA } else { Rtype::A };
        message.push((&name, rtype)).expect("it fits");
        let mut message = message.answer();
        for (index, address) in (1..).zip(addresses) {
            let data: AllRecordData<Vec<u8>, Name<Vec<u8>>> = match address.parse().expect("an address") {
                std::net::IpAddr::V4(address) => A::from(address).into(),
                std::net::IpAddr::V6(address) => Aaaa::from(address).into(),
            };
            message.push((&name, Class::IN, Ttl::from_secs(900 / index), data)).expect("it fits");
        }
        let mut message = message.additional();
        if has_opt {
            let offer = |opt: &mut domain::base::message_builder::OptBuilder<'_, _>| {
                opt.set_udp_payload_size(1232);
                Ok(())
            };
            message.opt(offer).expect("it fits");
        }
        message.finish().into_target()
    }

    #[test]
    fn the_answer_is_the_same_as_if_each_record_had_been_read() {
        for (addresses, has_opt, ttl) in [
            (&["192.0.2.1"][..], false, 900),
            (&["192.0.2.1", "192.0.2.2", "192.0.2.3"], true, 300),
            (&["2001:db8::1", "2001:db8::2"], true, 450),
        ] {
            let response = response(addresses, has_opt);
            let addresses = Addresses::read(&response, NAME).expect("it has only addresses");
            let message = Message::from_slice(&response).expect("a message");
            let read =
                AliasChain::read(message, NAME).and_then(|chain| chain.message(|_| true)).expect("it is well-formed");
            assert_eq!((addresses.answer(NAME), addresses.ttl().as_secs()), (read, ttl));
        }
    }

    #[test]
    fn any_other_response_is_none_of_these() {
        let response = response(&["192.0.2.1", "192.0.2.2"], true);
        for length in 0..response.len() {
            assert!(Addresses::read(&response[..length].to_vec(), NAME).is_none(), "{length} bytes");
        }
        let records = HEADER + NAME.len() + TYPE_AND_CLASS;
        // Truncated, another code, several questions, authority records, another name, type, class, owner, data, TTL or option.
        for at in
            [2, 3, 5, 9, HEADER + 1, records - 3, records - 1, records + 1, records + 3, records + 11, records + TTL]
        {
            let mut other = response.clone();
            other[at] ^= 0x82;
            assert!(Addresses::read(&other, NAME).is_none(), "byte {at}");
        }
        let longer = [&response[..], &[0]].concat();
        assert!(Addresses::read(&longer, NAME).is_none());
    }
}
