//! Transfers a zone from one of its primaries, with fallbacks.
//!
//! It tries IXFR from the served version, then AXFR. If both fail, an SOA query over UDP shows whether the served
//! version is still current.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use domain::base::iana::{Class, Opcode, Rcode, Rtype};
use domain::base::{Message, MessageBuilder, Name as WireName, ParsedRecord, ToName, Ttl};
use domain::rdata::Soa as WireSoa;
use domain::rdata::tsig::Time48;
use domain::tsig::{ClientSequence, Key, ValidationError};
use futures_util::future::join_all;
use grapevine_configuration::access::TsigKey;
use grapevine_configuration::update::read_record;
use grapevine_control::cluster::Cluster;
use grapevine_dns::zone::{Name, RecordType, Zone, serial_gt};
use grapevine_io::host::{AnyStream, bound_source, connect, seen_by, unix_time};
use grapevine_io::pace::next_poll;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep_until, timeout};

use super::incoming_zone::{IncomingError, IncomingZone, Received};
use super::notify_message::{exchange, serial_in};

/// The timeout for connecting to the primary, and for each message.
const STEP_TIME: Duration = Duration::from_secs(15);
/// The timeout after a lone newer SOA. PowerDNS sends the zone after it; other servers mean that they have no IXFR.
const LONE_SOA_TIME: Duration = Duration::from_secs(3);
/// The time limit of a whole transfer.
const TOTAL_TIME: Duration = Duration::from_hours(1);
/// How long a primary that hangs is skipped. The next attempts block other zones for about as long, if they time out too.
pub(super) const SKIP_TIME: Duration = Duration::from_secs(40);
/// A primary is skipped after this many consecutive timeouts. A single one can be a lost datagram.
const MAX_TIMEOUTS: u8 = 2;
/// The timeout for probing an unreachable primary, and the pause between two probes.
const PROBE_TIME: Duration = Duration::from_secs(3);
const PROBE_PAUSE: Duration = Duration::from_secs(1);

/// A server that the zone is transferred from.
#[derive(Clone, Debug)]
pub(super) struct Primary<'a> {
    pub(super) address: SocketAddr,
    pub(super) key: Option<TsigKey>,
    pub(super) timeouts: &'a Timeouts,
}

/// Why a transfer failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum TransferError {
    #[error("no connection over TCP: {0}")]
    Unreachable(io::Error),
    #[error("{0}")]
    Io(io::Error),
    #[error("unexpected end of file: the server closed the connection before the transfer was complete")]
    Closed,
    #[error("no answer within {} s", STEP_TIME.as_secs())]
    Silent,
    /// The error of an earlier attempt, which was a timeout.
    #[error("{0}")]
    Skipped(String),
    #[error("the response is malformed")]
    Malformed,
    #[error("the response is empty: does this server have the zone?")]
    Empty,
    #[error("the response has code {0}{hint}", hint = hint(*.0))]
    Refused(Rcode),
    #[error("the response is not signed with the key: {0}")]
    Signature(ValidationError),
    #[error(transparent)]
    Zone(#[from] IncomingError),
}

/// The advice for a response code.
fn hint(code: Rcode) -> &'static str {
    match code {
        Rcode::REFUSED => ": let this server transfer the zone to every node",
        Rcode::NOTAUTH => ": this server does not have the zone, or does not know the key",
        Rcode::SERVFAIL => ": this server has a problem with the zone itself, see its log",
        _ => "",
    }
}

impl From<io::Error> for TransferError {
    fn from(error: io::Error) -> TransferError {
        if error.kind() == io::ErrorKind::UnexpectedEof { TransferError::Closed } else { TransferError::Io(error) }
    }
}

impl TransferError {
    fn is_timeout(&self) -> bool {
        match self {
            TransferError::Unreachable(error) | TransferError::Io(error) => error.kind() == io::ErrorKind::TimedOut,
            error => matches!(error, TransferError::Silent),
        }
    }

    /// Whether AXFR may succeed although IXFR failed.
    fn allows_another_way(&self) -> bool {
        !matches!(
            self,
            TransferError::Unreachable(_)
                | TransferError::Zone(
                    IncomingError::Older { .. } | IncomingError::Endless(_) | IncomingError::NoServer
                )
        )
    }
}

impl Primary<'_> {
    /// Transfers the current version of a zone, by IXFR from the served version if possible. `None` if there is nothing
    /// newer.
    pub(super) async fn transfer(
        &self,
        origin: &Name,
        served: Option<&Zone>,
    ) -> Result<Option<Received>, TransferError> {
        let result = self.timeouts.guard((self.address, Transport::Tcp), self.ixfr_or_axfr(origin, served)).await;
        match (result, served) {
            (Err(TransferError::Zone(error)), _) => Err(error.into()),
            (Err(_), Some(known)) if self.serial(origin).await == Some(known.soa().serial) => Ok(None),
            (result, _) => result,
        }
    }

    /// The text of an error. If an ACL or a firewall can be its cause, it includes the address that they have to permit.
    pub(super) fn describe(&self, error: &TransferError) -> String {
        let is_denied = matches!(error, TransferError::Refused(Rcode::REFUSED | Rcode::NOTAUTH)) || error.is_timeout();
        match seen_by(self.address).filter(|_| is_denied) {
            Some(source) => format!("{error} (requested from {source})"),
            None => error.to_string(),
        }
    }

    async fn ixfr_or_axfr(&self, origin: &Name, served: Option<&Zone>) -> Result<Option<Received>, TransferError> {
        let attempt = |rtype| async move {
            timeout(TOTAL_TIME, self.attempt(origin, served, rtype)).await.unwrap_or(Err(TransferError::Silent))
        };
        if served.is_some() {
            match attempt(Rtype::IXFR).await {
                Err(error) if error.allows_another_way() => {
                    tracing::debug!(zone = %origin, primary = %self.address, %error, "IXFR failed; trying AXFR");
                }
                result => return result,
            }
        }
        attempt(Rtype::AXFR).await
    }

    /// Whether this primary has a newer version than the known one.
    pub(super) async fn has_newer(&self, origin: &Name, known: &Zone) -> bool {
        self.serial(origin).await.is_some_and(|serial| serial_gt(serial, known.soa().serial))
    }

    /// The primary's serial, from an SOA query over UDP.
    async fn serial(&self, origin: &Name) -> Option<u32> {
        let (query, signature) = self.query(origin, None, Rtype::SOA).ok()?;
        let any: IpAddr =
            if self.address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let source = bound_source(self.address.ip()).unwrap_or(any);
        let answer = async { Ok(exchange(source, self.address, &query).await?) };
        let answer = self.timeouts.guard((self.address, Transport::Udp), answer).await.ok()?;
        let mut answer = Message::from_octets(answer).ok()?;
        if let Some(mut signature) = signature {
            signature.answer(&mut answer, tsig_time()).ok()?;
        }
        serial_in(answer.as_slice(), origin)
    }

    async fn attempt(
        &self,
        origin: &Name,
        served: Option<&Zone>,
        rtype: Rtype,
    ) -> Result<Option<Received>, TransferError> {
        let (query, mut signature) = self.query(origin, served, rtype)?;
        let mut stream = connect_within(STEP_TIME, self.address).await?;
        let length = u16::try_from(query.len()).map_err(|_| TransferError::Malformed)?;
        stream.write_all(&[&length.to_be_bytes()[..], &query].concat()).await?;
        let mut zone = IncomingZone::new(origin.clone(), served);
        let mut is_first = true;
        while !zone.is_complete() {
            let wait = if rtype == Rtype::IXFR && zone.has_only_soa() { LONE_SOA_TIME } else { STEP_TIME };
            let message = timeout(wait, read_message(&mut stream)).await.map_err(|_| TransferError::Silent)??;
            let mut message = Message::from_octets(message).map_err(|_| TransferError::Malformed)?;
            let code = message.header().rcode();
            match signature.as_mut().map(|signature| signature.answer(&mut message, tsig_time())) {
                // A server that does not know the key cannot sign its refusal.
                Some(Err(ValidationError::ServerUnsigned)) if code != Rcode::NOERROR => {}
                Some(Err(error)) => return Err(TransferError::Signature(error)),
                _ => {}
            }
            // Some servers change the ID in later messages.
            let is_answer = !is_first || message.header().id() == u16::from_be_bytes([query[0], query[1]]);
            if !is_answer || !message.header().qr() {
                return Err(TransferError::Malformed);
            }
            if code != Rcode::NOERROR {
                return Err(TransferError::Refused(code));
            }
            if is_first && message.header_counts().ancount() == 0 {
                return Err(TransferError::Empty);
            }
            take_records(&mut zone, message.for_slice())?;
            if std::mem::take(&mut is_first) {
                zone.end_of_first_message();
            }
        }
        if let Some(signature) = signature {
            // The last message must be signed (RFC 8945 §5.3.1).
            signature.done().map_err(TransferError::Signature)?;
        }
        Ok(zone.finish()?)
    }

    /// The query, signed if there is a key.
    fn query(
        &self,
        origin: &Name,
        served: Option<&Zone>,
        rtype: Rtype,
    ) -> Result<(Vec<u8>, Option<ClientSequence<Key>>), TransferError> {
        let malformed = |_| TransferError::Malformed;
        let name = WireName::from_octets(origin.as_wire()).map_err(|_| TransferError::Malformed)?;
        let mut query = MessageBuilder::new_vec();
        query.header_mut().set_random_id();
        query.header_mut().set_opcode(Opcode::QUERY);
        let mut query = query.question();
        query.push((&name, rtype)).map_err(malformed)?;
        let mut query = query.authority();
        if let Some(served) = served.filter(|_| rtype == Rtype::IXFR) {
            // Only the serial counts (RFC 1995 §3).
            let zero = Ttl::ZERO;
            let soa = WireSoa::new(&name, &name, served.soa().serial.into(), zero, zero, zero, zero);
            query.push((&name, Class::IN, zero, soa)).map_err(malformed)?;
        }
        let mut query = query.additional();
        let signature = match self.key.as_ref().and_then(TsigKey::to_key) {
            Some(key) => Some(ClientSequence::request(key, &mut query, tsig_time()).map_err(malformed)?),
            None => None,
        };
        Ok((query.finish(), signature))
    }
}

/// Adds the records of one message. Records of another class or with malformed rdata are skipped.
fn take_records(zone: &mut IncomingZone<'_>, message: &Message<[u8]>) -> Result<(), TransferError> {
    for record in message.answer().map_err(|_| TransferError::Malformed)? {
        let record: ParsedRecord<'_, [u8]> = record.map_err(|_| TransferError::Malformed)?;
        match read_record(&record).filter(|_| record.class() == Class::IN) {
            Some(record) => zone.take(record)?,
            None => {
                let owner =
                    Name::from_wire(record.owner().to_vec().as_slice()).map_err(|_| TransferError::Malformed)?;
                zone.leave_out(&owner, RecordType(record.rtype().to_int()))?;
            }
        }
    }
    Ok(())
}

async fn connect_within(limit: Duration, primary: SocketAddr) -> Result<Box<dyn AnyStream>, TransferError> {
    timeout(limit, connect(primary)).await.unwrap_or_else(|late| Err(late.into())).map_err(TransferError::Unreachable)
}

async fn read_message(stream: &mut impl AnyStream) -> io::Result<Vec<u8>> {
    let mut message = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut message).await?;
    Ok(message)
}

fn tsig_time() -> Time48 {
    Time48::from_u64(unix_time().as_secs())
}

/// Firewalls can drop one transport and pass the other.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Transport {
    Udp,
    Tcp,
}

/// The last contact with each configured primary. Without this memory, each zone would wait for a primary that does not respond.
#[derive(Debug, Default)]
pub(super) struct Timeouts(Mutex<HashMap<(SocketAddr, Transport), Contact>>);

#[derive(Debug, Default)]
struct Contact {
    heard: Option<Instant>,
    /// The number of timeouts since then.
    timeouts: u8,
    /// Until when the primary is skipped, and the error of the last timeout.
    skipped: Option<(Instant, String)>,
    /// Whether only a NOTIFY was heard.
    is_unconfirmed: bool,
    /// Whether the last attempt to connect timed out. The primary is then skipped until a probe reaches it.
    is_unreachable: bool,
}

impl Timeouts {
    /// Runs an attempt to reach a primary, or fails immediately if the recent ones timed out.
    async fn guard<T>(
        &self,
        route: (SocketAddr, Transport),
        attempt: impl Future<Output = Result<T, TransferError>>,
    ) -> Result<T, TransferError> {
        let began = Instant::now();
        let current = |it: &Contact| it.skipped.clone().filter(|(until, _)| it.is_unreachable || began < *until);
        if let Some((_, error)) = self.0.lock().get(&route).and_then(current) {
            return Err(TransferError::Skipped(error));
        }
        let result = attempt.await;
        let mut contacts = self.0.lock();
        let contact = contacts.entry(route).or_default();
        match result.as_ref().err().filter(|error| error.is_timeout()) {
            None => *contact = Contact { heard: Some(Instant::now()), ..Contact::default() },
            // The primary responded during this attempt.
            Some(_) if contact.heard > Some(began) => {}
            Some(error) => {
                contact.timeouts = contact.timeouts.saturating_add(1);
                contact.is_unreachable = matches!(error, TransferError::Unreachable(_));
                let skipped = (Instant::now() + SKIP_TIME, error.to_string());
                contact.skipped = (contact.timeouts >= MAX_TIMEOUTS).then_some(skipped);
            }
        }
        result
    }

    /// Connects to the unreachable primaries until they respond, so that no zone has to wait for them.
    pub(super) async fn probe(&self, cluster: &Cluster) {
        let probe = |primary: SocketAddr| async move {
            let is_configured = cluster.configuration().mirrors().any(|zone| zone.primaries.contains(&primary));
            if !is_configured || !connect_within(PROBE_TIME, primary).await.is_err_and(|error| error.is_timeout()) {
                self.0.lock().retain(|(address, _), _| *address != primary);
            }
        };
        loop {
            sleep_until(next_poll(PROBE_PAUSE)).await;
            let unreachable: Vec<SocketAddr> =
                self.0.lock().iter().filter(|(_, it)| it.is_unreachable).map(|((primary, _), _)| *primary).collect();
            join_all(unreachable.into_iter().map(probe)).await;
        }
    }

    /// Whether the last transfers from a primary timed out.
    pub(super) fn is_failing(&self, primary: &SocketAddr) -> bool {
        self.0.lock().get(&(*primary, Transport::Tcp)).is_some_and(|contact| contact.timeouts > 0)
    }

    /// Ends the skipping of a primary that has sent a NOTIFY, once: a firewall may only pass what the primary sends.
    pub(super) fn clear(&self, primary: SocketAddr) {
        let mut contacts = self.0.lock();
        for transport in [Transport::Udp, Transport::Tcp] {
            let contact = contacts.entry((primary, transport)).or_default();
            if !contact.is_unconfirmed {
                *contact = Contact { heard: Some(Instant::now()), is_unconfirmed: true, ..Contact::default() };
            }
        }
    }
}
