//! Small DNS clients: one for loops, and `dig` where its output matters.

use std::io::{self, Read};
use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use hickory_server::proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_server::proto::rr::{Name, RecordType};

use crate::support::harness::run;

/// The time limit of one attempt. On loopback an answer takes microseconds.
const PATIENCE: Duration = Duration::from_millis(500);

/// Reads the next message of a TCP connection (RFC 1035 §4.2.2).
pub(crate) fn read_message(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 2];
    stream.read_exact(&mut length)?;
    let mut message = vec![0; u16::from_be_bytes(length).into()];
    stream.read_exact(&mut message)?;
    Ok(message)
}

/// Sends a question over UDP from a new port, and returns the response if it arrives in time.
pub(crate) fn ask(at: SocketAddr, name: &str, rtype: RecordType) -> Option<Message> {
    exchange(at, name, rtype, false)
}

/// The same as a client that wants other zones resolved.
pub(crate) fn resolve(at: SocketAddr, name: &str, rtype: RecordType) -> Option<Message> {
    exchange(at, name, rtype, true)
}

fn exchange(at: SocketAddr, name: &str, rtype: RecordType, wants_recursion: bool) -> Option<Message> {
    static ID: AtomicU16 = AtomicU16::new(1);
    let id = ID.fetch_add(1, Ordering::Relaxed);
    let mut query = Message::new(id, MessageType::Query, OpCode::Query);
    query.metadata.recursion_desired = wants_recursion;
    query.add_query(Query::query(Name::from_ascii(name).expect("a name"), rtype));
    let socket = UdpSocket::bind(if at.ip().is_loopback() { "127.0.0.1:0" } else { "0.0.0.0:0" }).expect("a free port");
    socket.set_read_timeout(Some(PATIENCE)).expect("a time");
    socket.connect(at).expect("an address");
    socket.send(&query.to_vec().expect("a message")).ok()?;
    let mut buffer = [0; 4096];
    let length = socket.recv(&mut buffer).ok()?;
    let message = Message::from_vec(&buffer[..length]).expect("answers are well-formed");
    (message.metadata.id == id).then_some(message)
}

/// The rdata of the answers, sorted. Empty if there is no valid answer.
pub(crate) fn lookup(at: SocketAddr, name: &str, rtype: RecordType) -> Vec<String> {
    let Some(message) = ask(at, name, rtype) else { return Vec::new() };
    let mut found: Vec<String> = message
        .answers
        .iter()
        .filter(|record| record.record_type() == rtype)
        .map(|record| record.data.to_string())
        .collect();
    found.sort();
    found
}

/// The response code, if there was a response.
pub(crate) fn rcode(at: SocketAddr, name: &str, rtype: RecordType) -> Option<ResponseCode> {
    ask(at, name, rtype).map(|message| message.metadata.response_code)
}

/// The output of `dig`.
pub(crate) fn dig(at: SocketAddr, arguments: &[&str]) -> String {
    let (server, port) = (format!("@{}", at.ip()), at.port().to_string());
    let fixed = [server.as_str(), "-p", &port, "+norec", "+tries=2", "+time=5"];
    String::from_utf8_lossy(&run("dig", &[&fixed, arguments].concat()).stdout).into_owned()
}
