//! Sends answers to a collector of [dnstap](https://dnstap.info) messages, over Frame Streams.
//!
//! The connection is opened when it is needed. While the collector cannot be reached, answers are left out. All calls
//! can block, so they belong on a thread of their own.

use std::io::{self, BufWriter, ErrorKind, Read, Write};
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::{Duration, UNIX_EPOCH};

use grapevine_answering::answer::Transport;
use prost::Message as _;
use socket2::{Domain, SockAddr, Socket, Type};
use tokio::time::Instant;

use super::query_log::LoggedAnswer;

/// The content type of a stream of dnstap messages.
const CONTENT_TYPE: &[u8] = b"protobuf:dnstap.Dnstap";
/// How long the collector may take for each step.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The time between two attempts to reach the collector.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// The longest control frame (Frame Streams allows no more).
const MAX_CONTROL_BYTES: usize = 512;

/// The types of control frames.
const ACCEPT: u32 = 1;
const START: u32 = 2;
const STOP: u32 = 3;
const READY: u32 = 4;
const FINISH: u32 = 5;
/// The only field of control frames.
const CONTENT_TYPE_FIELD: u32 = 1;

/// The place where a collector listens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CollectorAddress {
    /// A Unix socket.
    Socket(PathBuf),
    /// An address for TCP.
    Tcp(SocketAddr),
}

impl FromStr for CollectorAddress {
    type Err = ();

    fn from_str(text: &str) -> Result<CollectorAddress, ()> {
        let text = text.trim_prefix("unix:");
        if text.starts_with('/') {
            return Ok(CollectorAddress::Socket(text.into()));
        }
        text.parse().map(CollectorAddress::Tcp).map_err(|_| ())
    }
}

impl std::fmt::Display for CollectorAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            CollectorAddress::Socket(path) => path.display().fmt(f),
            CollectorAddress::Tcp(address) => address.fmt(f),
        }
    }
}

/// A collector, and the connection to it if there is one.
pub(super) struct TapCollector {
    address: CollectorAddress,
    /// The node's name.
    identity: Option<Vec<u8>>,
    stream: Option<BufWriter<Socket>>,
    /// When to try again, after a failure.
    retry_at: Option<Instant>,
    /// Answers that were left out since the connection failed.
    missed: u64,
}

impl TapCollector {
    pub(super) fn new(address: CollectorAddress, identity: &str) -> TapCollector {
        let identity = Some(identity.as_bytes().to_vec()).filter(|name| !name.is_empty());
        TapCollector { address, identity, stream: None, retry_at: None, missed: 0 }
    }

    /// Sends one answer. The collector has it after the next [`TapCollector::flush`].
    pub(super) fn send(&mut self, answer: &LoggedAnswer) {
        let frame = self.message(answer).encode_to_vec();
        if self.stream.is_none() && self.retry_at.is_none_or(|time| Instant::now() >= time) {
            self.reconnect();
        }
        if !self.write(|stream| write_frame(stream, &frame)) {
            self.missed += 1;
        }
    }

    /// Sends everything that is waiting.
    pub(super) fn flush(&mut self) {
        self.write(Write::flush);
    }

    /// Writes to the connection, if there is one. Returns whether that succeeded.
    fn write(&mut self, write: impl FnOnce(&mut BufWriter<Socket>) -> io::Result<()>) -> bool {
        let Some(stream) = &mut self.stream else { return false };
        write(stream).inspect_err(|error| self.close_after(error)).is_ok()
    }

    fn reconnect(&mut self) {
        match connect(&self.address) {
            Ok(stream) => self.stream = Some(stream),
            Err(error) => return self.close_after(&error),
        }
        if self.retry_at.take().is_some() {
            tracing::info!(collector = %self.address, missed = self.missed, "the dnstap collector is back");
        }
        self.missed = 0;
    }

    /// Closes the connection after an error. Only the first one in a row is logged.
    fn close_after(&mut self, error: &io::Error) {
        if self.retry_at.is_none() {
            tracing::warn!(collector = %self.address, %error, "the dnstap collector cannot be reached; answers are left out until it is back");
        }
        if let Some(stream) = self.stream.take() {
            // The rest would block again.
            drop(stream.into_parts());
        }
        self.retry_at = Some(Instant::now() + RETRY_AFTER);
    }

    fn message(&self, answer: &LoggedAnswer) -> Dnstap {
        let LoggedAnswer { client, transport, at, response, .. } = answer;
        let at = at.duration_since(UNIX_EPOCH).unwrap_or_default();
        let is_resolved = response.get(2..4).is_some_and(|flags| flags[0] & 0x01 != 0 && flags[1] & 0x80 != 0);
        let message = TapMessage {
            kind: if is_resolved { MessageKind::ClientResponse } else { MessageKind::AuthResponse }.into(),
            socket_family: Some(if client.is_ipv4() { SocketFamily::Inet } else { SocketFamily::Inet6 }.into()),
            socket_protocol: Some(SocketProtocol::from(*transport).into()),
            query_address: Some(match client.ip() {
                IpAddr::V4(ip) => ip.octets().to_vec(),
                IpAddr::V6(ip) => ip.octets().to_vec(),
            }),
            query_port: Some(client.port().into()),
            response_time_sec: Some(at.as_secs()),
            response_time_nsec: Some(at.subsec_nanos()),
            response_message: Some(response.clone()),
        };
        let version = concat!("grapevine ", env!("CARGO_PKG_VERSION")).into();
        Dnstap { identity: self.identity.clone(), version: Some(version), message: Some(message), kind: 1 }
    }
}

impl Drop for TapCollector {
    fn drop(&mut self) {
        if let Some(stream) = &mut self.stream {
            // The collector may be gone. Otherwise it has everything when it confirms the end.
            let _ = write_control(stream, STOP, false)
                .and_then(|()| stream.flush())
                .and_then(|()| read_control(stream.get_ref(), FINISH));
        }
    }
}

fn connect(address: &CollectorAddress) -> io::Result<BufWriter<Socket>> {
    let socket = match address {
        CollectorAddress::Socket(path) => {
            let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
            socket.connect_timeout(&SockAddr::unix(path)?, TIMEOUT)?;
            socket
        }
        CollectorAddress::Tcp(address) => crate::host::connect_blocking(*address, TIMEOUT)?,
    };
    socket.set_read_timeout(Some(TIMEOUT))?;
    socket.set_write_timeout(Some(TIMEOUT))?;
    let mut stream = BufWriter::with_capacity(64 * 1024, socket);
    write_control(&mut stream, READY, true)?;
    stream.flush()?;
    if !read_control(stream.get_ref(), ACCEPT)?.windows(CONTENT_TYPE.len()).any(|part| part == CONTENT_TYPE) {
        return Err(io::Error::new(ErrorKind::InvalidData, "it does not accept dnstap messages"));
    }
    write_control(&mut stream, START, true)?;
    Ok(stream)
}

fn write_frame(stream: &mut impl Write, frame: &[u8]) -> io::Result<()> {
    stream.write_all(&(frame.len() as u32).to_be_bytes())?;
    stream.write_all(frame)
}

/// A control frame follows an empty data frame.
fn write_control(stream: &mut impl Write, kind: u32, has_type: bool) -> io::Result<()> {
    let mut frame = kind.to_be_bytes().to_vec();
    if has_type {
        frame.extend(CONTENT_TYPE_FIELD.to_be_bytes());
        frame.extend((CONTENT_TYPE.len() as u32).to_be_bytes());
        frame.extend(CONTENT_TYPE);
    }
    stream.write_all(&[0; 4])?;
    write_frame(stream, &frame)
}

/// Reads a control frame of this type, and returns its fields.
fn read_control(mut stream: impl Read, kind: u32) -> io::Result<Vec<u8>> {
    let not_expected = || io::Error::new(ErrorKind::InvalidData, "it does not speak Frame Streams");
    let mut head = [0; 12];
    stream.read_exact(&mut head)?;
    let [escape, length, received] =
        [0, 4, 8].map(|at| head[at..].first_chunk().map_or(0, |word| u32::from_be_bytes(*word)));
    let length =
        (length as usize).checked_sub(4).filter(|length| *length <= MAX_CONTROL_BYTES).ok_or_else(not_expected)?;
    if escape != 0 || received != kind {
        return Err(not_expected());
    }
    let mut fields = vec![0; length];
    stream.read_exact(&mut fields)?;
    Ok(fields)
}

/// The part of dnstap's schema that is used here.
#[derive(Clone, PartialEq, prost::Message)]
struct Dnstap {
    #[prost(bytes = "vec", optional, tag = "1")]
    identity: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "2")]
    version: Option<Vec<u8>>,
    #[prost(message, optional, tag = "14")]
    message: Option<TapMessage>,
    /// Always 1: a DNS message.
    #[prost(int32, required, tag = "15")]
    kind: i32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct TapMessage {
    #[prost(enumeration = "MessageKind", required, tag = "1")]
    kind: i32,
    #[prost(enumeration = "SocketFamily", optional, tag = "2")]
    socket_family: Option<i32>,
    #[prost(enumeration = "SocketProtocol", optional, tag = "3")]
    socket_protocol: Option<i32>,
    #[prost(bytes = "vec", optional, tag = "4")]
    query_address: Option<Vec<u8>>,
    #[prost(uint32, optional, tag = "6")]
    query_port: Option<u32>,
    #[prost(uint64, optional, tag = "12")]
    response_time_sec: Option<u64>,
    #[prost(fixed32, optional, tag = "13")]
    response_time_nsec: Option<u32>,
    #[prost(bytes = "vec", optional, tag = "14")]
    response_message: Option<Vec<u8>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
enum MessageKind {
    /// An answer from the node's zones.
    AuthResponse = 2,
    /// An answer to a client that may resolve other names.
    ClientResponse = 6,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
enum SocketFamily {
    Inet = 1,
    Inet6 = 2,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
enum SocketProtocol {
    Udp = 1,
    Tcp = 2,
    Dot = 3,
    Doh = 4,
    Doq = 7,
}

impl From<Transport> for SocketProtocol {
    fn from(transport: Transport) -> SocketProtocol {
        match transport {
            Transport::Udp => SocketProtocol::Udp,
            Transport::Tcp => SocketProtocol::Tcp,
            Transport::Tls => SocketProtocol::Dot,
            Transport::Https => SocketProtocol::Doh,
            Transport::Quic => SocketProtocol::Doq,
        }
    }
}
