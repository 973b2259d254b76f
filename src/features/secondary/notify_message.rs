//! NOTIFY messages (RFC 1996), and one exchange with a secondary.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use domain::base::ToName;
use grapevine_dns::zone::{Name, Zone};
use grapevine_io::host::simulation;
use hickory_server::proto::op::{Header, Message, MessageType, OpCode, Query};
use hickory_server::proto::rr as hickory;
use hickory_server::proto::rr::RData;
use hickory_server::proto::rr::rdata::SOA;
use hickory_server::proto::serialize::binary::BinDecodable;
use tokio::net::UdpSocket;
use tokio::time::timeout;

/// How long to wait for the answer. After that, the message is sent again.
const ANSWER_TIME: Duration = Duration::from_secs(5);
/// The maximum response size. A response repeats the question section, perhaps with a signature.
const MAX_ANSWER: usize = 1232;

/// A NOTIFY message. It includes the new SOA, so that an up-to-date secondary need not query for it.
pub(super) fn notify_message(id: u16, zone: &Zone) -> Vec<u8> {
    let (soa, name) = (zone.soa(), |wire: &[u8]| hickory::Name::from_bytes(wire).expect("a name in wire form"));
    let [refresh, retry, expire] = [soa.refresh, soa.retry, soa.expire].map(u32::cast_signed);
    let [mname, rname] = [&soa.mname, &soa.rname].map(|wire| name(wire.as_wire()));
    let data = RData::SOA(SOA::new(mname, rname, soa.serial, refresh, retry, expire, soa.minimum));
    let mut message = Message::new(id, MessageType::Query, OpCode::Notify);
    message.metadata.authoritative = true;
    message.add_query(Query::query(name(zone.origin().as_wire()), hickory::RecordType::SOA));
    message.add_answer(hickory::Record::from_rdata(name(zone.origin().as_wire()), soa.ttl, data));
    message.to_vec().expect("a message with one record")
}

/// The query for a zone's SOA.
pub(super) fn soa_query(id: u16, zone: &Name) -> Vec<u8> {
    let mut message = Message::new(id, MessageType::Query, OpCode::Query);
    let name = hickory::Name::from_bytes(zone.as_wire()).expect("a name in wire form");
    message.add_query(Query::query(name, hickory::RecordType::SOA));
    message.to_vec().expect("a message with one question")
}

/// The serial in the answer to [`soa_query`], if the server is authoritative for the zone. A resolver may repeat this
/// cluster's own SOA.
pub(super) fn serial_in(answer: &[u8], zone: &Name) -> Option<u32> {
    let answer = domain::base::Message::from_slice(answer).ok().filter(|it| it.header().aa() && it.no_error())?;
    let soa = answer.answer().ok()?.limit_to::<domain::rdata::Soa<_>>().next()?.ok()?;
    soa.owner().to_vec().as_slice().eq_ignore_ascii_case(zone.as_wire()).then(|| soa.data().serial().into_int())
}

/// The response code of an answer.
pub(super) fn code_of(answer: &[u8]) -> u8 {
    Header::from_bytes(answer).map_or(0, |header| header.metadata.response_code.low())
}

/// Whether these bytes are the answer to a message.
fn answers(message: &[u8], answer: &[u8]) -> bool {
    let (Ok(sent), Ok(got)) = (Header::from_bytes(message), Header::from_bytes(answer)) else { return false };
    let (sent, got) = (sent.metadata, got.metadata);
    got.message_type == MessageType::Response && (got.id, got.op_code) == (sent.id, sent.op_code)
}

/// Sends a message to a secondary from this address, and waits for the answer.
pub(super) async fn exchange(source: IpAddr, secondary: SocketAddr, message: &[u8]) -> io::Result<Vec<u8>> {
    if let Some(simulation) = simulation() {
        if simulation.drops_packets_to(secondary) {
            return timeout(ANSWER_TIME, std::future::pending()).await?;
        }
        return simulation.exchange(secondary, message);
    }
    let socket = UdpSocket::bind((source, 0)).await?;
    socket.connect(secondary).await?;
    socket.send(message).await?;
    let answer = async {
        let mut answer = vec![0; MAX_ANSWER];
        loop {
            let length = socket.recv(&mut answer).await?;
            if answers(message, &answer[..length]) {
                answer.truncate(length);
                return Ok(answer);
            }
        }
    };
    timeout(ANSWER_TIME, answer).await?
}

#[cfg(test)]
mod tests {
    use domain::base::Message;
    use domain::base::iana::{Opcode, Rtype};
    use grapevine_dns::zone::{Rdata, Soa};

    use super::*;

    #[test]
    fn a_message_names_the_zone_and_its_soa_and_only_its_answer_counts() {
        let root = Rdata::new([0u8].as_slice());
        let soa =
            Soa { ttl: 60, mname: root.clone(), rname: root, serial: 7, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let zone: Name = "example.".parse().expect("a name");
        let message = notify_message(0x1234, &Zone::new(zone.clone(), soa, 7));
        let read = Message::from_slice(&message).expect("a message");
        assert_eq!((read.header().opcode(), read.header().aa()), (Opcode::NOTIFY, true));
        assert_eq!(read.sole_question().expect("a question").qtype(), Rtype::SOA);
        assert_eq!(serial_in(&message, &zone), Some(7));
        assert_eq!(serial_in(&message, &"other.".parse().expect("a name")), None);
        let mut answer = message.clone();
        assert!(!answers(&message, &answer), "it is not an answer");
        answer[2] |= 0x80;
        answer[3] |= 5;
        assert!(answers(&message, &answer) && code_of(&answer) == 5);
        assert_eq!(serial_in(&answer, &zone), None);
        assert!(!answers(&message, &answer[..3]) && !answers(&soa_query(0x1234, &zone), &answer));
        answer[0] += 1;
        assert!(!answers(&message, &answer));
        assert_eq!(serial_in(&soa_query(1, &zone), &zone), None);
    }
}
