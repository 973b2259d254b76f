//! Zone transfers: AXFR (RFC 5936) and IXFR (RFC 1995).
//!
//! An IXFR query names the client's serial. The caller looks for the version that had it, and without one the client
//! gets the whole zone.

use std::sync::Arc;

use domain::base::iana::OptRcode;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::migration::without_list_secret;
use grapevine_dns::zone::{Block, Record, RecordType, Zone, serial_gt};

use super::compression::Case;
use super::cookie::ResponseCookie;
use super::difference::{difference, is_transferred};
use super::edns::{Edns, ExtendedError, OptRecord, size_limit};
use super::interface::{Context, Server, Transport};
use super::message::{FoundRrset, Full, Message, Section, ttl_of};
use super::query::{Query, QueryHeader};
use super::resolve::Remaining;

/// The length at which a message is sent. Compression pointers cannot reach beyond 16 KiB (RFC 1035 §4.1.4).
const MESSAGE_TARGET: usize = 16 * 1024;
/// Zones with at most this many names are sent in canonical order, which users like to read. Sorting millions would
/// delay the first message.
const MAX_SORTED: usize = 100_000;
/// A difference of up to this many records is sent even if the whole zone is shorter: both fit into few packets, and the
/// secondary keeps the history of the zone.
const SHORT_DIFFERENCE: usize = 50;

/// A zone transfer. It sends one snapshot, however long it takes.
#[derive(Debug)]
pub struct Transfer {
    zone: Arc<Zone>,
    header: QueryHeader,
    /// In wire form. Empty after the first message.
    question: Vec<u8>,
    edns: Option<Edns<'static>>,
    server: Server,
    cookie: Option<ResponseCookie>,
    transport: Transport,
    /// The most bytes in a message.
    limit: usize,
    /// The serial of the client's version, if a difference to it is enough.
    known_serial: Option<u32>,
    /// Whether the zone is from a primary.
    is_secondary: bool,
    /// The records between the first and the last SOA. Made by [`Transfer::prepare`].
    content: Option<TransferContent>,
    /// The shards of the name set that are not unpacked into the content yet.
    shards: Vec<Block>,
    next: Position,
}

/// The records between the first and the last SOA.
#[derive(Debug)]
enum TransferContent {
    /// The data of all names, in canonical order with the apex first, unless the zone is very large.
    Whole(Vec<Block>),
    /// The difference to an older version.
    Difference(Vec<Record>),
}

/// The next record to send.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Position {
    FirstSoa,
    /// A record by the index of its owner, the index of the RRset there, and the byte in the RRset.
    Record {
        owner: usize,
        rrset: usize,
        offset: usize,
    },
    /// A record of the difference, by its index.
    Changed(usize),
    LastSoa,
    End,
}

/// The zone that a transfer query asks for, or why the client does not get it.
fn zone_for<'z>(
    zones: &'z ClusterSnapshot,
    query: &Query<'_>,
    context: &Context<'_>,
) -> Result<&'z Arc<Zone>, (OptRcode, ExtendedError)> {
    let name = super::name_buf::NameBuf::new(query.question.name, None);
    let zone = zones.find(name.lower()).filter(|zone| zone.origin().as_wire() == name.lower());
    // On a stream and with a key, `may_transfer` is about this zone already, and includes the limit on transfers.
    let acl = context.transfer_acl.filter(|_| context.transport == Transport::Udp && context.key.is_none());
    let is_allowed =
        zone.zip(acl).map_or(context.may_transfer, |(zone, acl)| acl.may_transfer(context.client, zone.origin()));
    match zone {
        _ if !is_allowed => Err((OptRcode::REFUSED, ExtendedError::Prohibited)),
        None => Err((OptRcode::NOTAUTH, ExtendedError::NotAuthoritative)),
        Some(zone) if zones.state().is_unavailable(zone) => {
            Err((OptRcode::SERVFAIL, ExtendedError::of_unavailable(zones.state(), zone.origin())))
        }
        Some(zone) => Ok(zone),
    }
}

/// Begins the transfer that a query asks for; `None` if the query gets a single response, from [`respond`]. Over UDP, the
/// transfer can only replace that response.
pub(super) fn begin(zones: &ClusterSnapshot, query: &Query<'_>, context: &Context<'_>) -> Option<Transfer> {
    let acceptable = query.signature.is_none() && query.edns.as_ref().is_none_or(|edns| edns.version_is_known());
    if !acceptable {
        return None;
    }
    let zone = zone_for(zones, query, context).ok()?;
    let known_serial = if query.question.rtype == RecordType::IXFR { Some(query.known_serial?) } else { None };
    if known_serial.is_some_and(|serial| !is_behind(serial, zone)) {
        return None;
    }
    Some(Transfer {
        zone: if zone.is_hidden() { Arc::new(zones.exported_metazone(zone)) } else { zone.clone() },
        header: query.header,
        question: query.question.wire.to_vec(),
        edns: query.edns.map(Edns::detached),
        server: context.server.clone(),
        cookie: query.edns.as_ref().and_then(|edns| edns.response_cookie(context)),
        transport: context.transport,
        limit: size_limit(query.edns.map(|edns| edns.udp_payload), context.transport, context.server),
        // A difference could contain internal records. A view's serial does not identify a version: the client's may be that of
        // the base or of another view. The history has no packed rules.
        known_serial: known_serial.filter(|_| !zone.is_hidden() && zone.overlay().is_none() && !zone.has_name_set()),
        is_secondary: zones.state().secondaries().contains(zone.origin()),
        content: None,
        shards: zone.set_shards().cloned().collect(),
        next: Position::FirstSoa,
    })
}

/// Answers a transfer query with a single response.
pub(super) fn respond<'z>(
    zones: &'z ClusterSnapshot,
    query: &Query<'_>,
    context: &Context<'_>,
    message: &mut Message<'z, '_>,
) -> Remaining {
    let is_datagram = context.transport == Transport::Udp;
    let zone = match (zone_for(zones, query, context), query.known_serial) {
        // AXFR needs a stream (RFC 5936 §4.2). Over UDP the type is unknown, as in NSD and Knot.
        _ if query.question.rtype == RecordType::AXFR && is_datagram => {
            message.set_error(OptRcode::NOTIMP, ExtendedError::NotSupported);
            return Remaining::Nothing;
        }
        (Err((rcode, error)), _) => {
            message.set_error(rcode, error);
            return Remaining::Nothing;
        }
        // An IXFR query has the client's version (RFC 1995 §3).
        (_, None) => {
            message.rcode = OptRcode::FORMERR;
            return Remaining::Nothing;
        }
        (Ok(zone), Some(_)) => zone,
    };
    // The client is up to date. Over UDP, the SOA alone tells the client to ask over a stream (RFC 1995 §2, §4).
    if !is_datagram {
        message.authoritative = true;
    }
    let apex = zone.apex();
    if let Some(soa) = apex.get(RecordType::SOA)
        && message.push(Section::Answer, zone.origin().as_wire().into(), FoundRrset::new(zone, apex, soa)).is_err()
    {
        message.truncated = true;
    }
    if is_datagram { Remaining::Difference } else { Remaining::Nothing }
}

/// Whether this serial of a client is older than the zone's.
fn is_behind(known_serial: u32, zone: &Zone) -> bool {
    serial_gt(zone.soa().serial, known_serial)
}

impl Transfer {
    /// The zone, and the serial of the client's version if the difference to it is enough.
    pub fn wanted_difference(&self) -> Option<(&Arc<Zone>, u32)> {
        Some((&self.zone, self.known_serial?))
    }

    /// Prepares the first message. That takes time in proportion to the zone, or to the difference if the client's
    /// version is known. Returns whether only the difference is sent: it is not if the whole zone is shorter.
    pub fn prepare(&mut self, client_version: Option<&Zone>) -> bool {
        let old = client_version.filter(|old| !old.has_name_set());
        let changed = old.map(|old| difference(old, &self.zone, self.is_secondary));
        // An older version of the zone `rpz` can have the password of a list unencrypted.
        let changed = changed.filter(|changed| changed.iter().all(|record| without_list_secret(record).is_none()));
        // Each RRset that the cluster signs has a signature, too. Usually it is one record.
        let records = self.zone.record_count() * if self.zone.signer().is_some() { 2 } else { 1 };
        let changed = changed.filter(|changed| changed.len() <= records.max(SHORT_DIFFERENCE));
        let content = changed.map_or_else(|| whole(&self.zone, self.is_secondary), TransferContent::Difference);
        matches!(self.content.insert(content), TransferContent::Difference(_))
    }

    /// The difference to the client's version as a response over UDP; `None` if it does not fit (RFC 1995 §2).
    pub fn datagram(&mut self, client_version: &Zone) -> Option<Vec<u8>> {
        let mut response = Vec::new();
        let is_complete =
            self.prepare(Some(client_version)) && self.next_message(&mut response) && self.next == Position::End;
        is_complete.then_some(response)
    }

    /// Writes the next message into the cleared `response`. Returns `false` when all messages were sent.
    pub fn next_message(&mut self, response: &mut Vec<u8>) -> bool {
        response.clear();
        if self.next == Position::End {
            return false;
        }
        let opt =
            self.edns.as_ref().map(|edns| OptRecord::with_cookie(edns, &self.server, self.transport, self.cookie));
        // Only the first message has the question (RFC 5936 §2.2.1).
        let question = std::mem::take(&mut self.question);
        let mut message = Message::new(response, self.header, &question, opt, self.limit);
        message.authoritative = true;
        // Compression must not change the case of a name (RFC 5936 §3.4).
        message.owner_case = Case::Exact;
        let start = message.len();
        let mut next = self.next;
        let content = self.content.get_or_insert_with(|| whole(&self.zone, self.is_secondary));
        while message.len() < MESSAGE_TARGET && next != Position::End {
            if let (Position::Record { owner, .. }, TransferContent::Whole(owners)) = (next, &mut *content)
                && owner == owners.len()
                && let Some(shard) = self.shards.pop()
            {
                (*owners, next) = (self.zone.unpack_shard(&shard), Position::Record { owner: 0, rrset: 0, offset: 0 });
                continue;
            }
            match send(&self.zone, content, next, &mut message) {
                Ok(after) => next = after,
                Err(Full) => break,
            }
        }
        if message.len() == start {
            // No message can hold this record. Without the last SOA the client knows that the zone is incomplete.
            self.next = Position::End;
            drop(message);
            response.clear();
            return false;
        }
        message.finish();
        self.next = next;
        true
    }
}

fn whole(zone: &Zone, is_secondary: bool) -> TransferContent {
    let zone = &zone.without_name_set();
    let nodes = if zone.name_count() > MAX_SORTED { zone.iter().collect() } else { zone.sorted() };
    TransferContent::Whole(
        nodes
            .into_iter()
            .filter(|node| !zone.is_internal(node.owner()) && is_transferred(zone, *node, is_secondary))
            .map(|node| node.block().clone())
            .collect(),
    )
}

/// Writes the record at a position and returns the next position.
fn send(
    zone: &Zone,
    content: &TransferContent,
    position: Position,
    message: &mut Message<'_, '_>,
) -> Result<Position, Full> {
    match (position, content) {
        (Position::FirstSoa, _) => {
            send_soa(zone, message)?;
            Ok(match content {
                TransferContent::Whole(_) => Position::Record { owner: 0, rrset: 0, offset: 0 },
                TransferContent::Difference(_) => Position::Changed(0),
            })
        }
        (Position::Changed(index), TransferContent::Difference(records)) => {
            let Some(Record { owner, rtype, ttl, rdata }) = records.get(index) else { return Ok(Position::LastSoa) };
            message.push_records(Section::Answer, owner.as_wire().into(), [(*rtype, *ttl, rdata.as_wire())])?;
            Ok(Position::Changed(index + 1))
        }
        (Position::Record { owner, rrset, offset }, TransferContent::Whole(owners)) => {
            let Some(block) = owners.get(owner) else { return Ok(Position::LastSoa) };
            let Some(records) = block.rrsets().nth(rrset) else {
                return Ok(Position::Record { owner: owner + 1, rrset: 0, offset: 0 });
            };
            let Some(rdata) = records.rdata_at(offset).filter(|_| records.rtype != RecordType::SOA) else {
                let made = zone.made_signatures(block.entry(), records);
                let signatures = made.iter().map(|rdata| (RecordType::RRSIG, records.ttl, &rdata[..]));
                message.push_records(Section::Answer, block.owner().into(), signatures)?;
                return Ok(Position::Record { owner, rrset: rrset + 1, offset: 0 });
            };
            let record = (records.rtype, ttl_of(block.rrsets(), records, rdata), rdata);
            message.push_records(Section::Answer, block.owner().into(), [record])?;
            Ok(Position::Record { owner, rrset, offset: offset + 2 + rdata.len() })
        }
        // The content does not change after the first record.
        (Position::LastSoa | Position::End | Position::Changed(_) | Position::Record { .. }, _) => {
            send_soa(zone, message)?;
            Ok(Position::End)
        }
    }
}

fn send_soa(zone: &Zone, message: &mut Message<'_, '_>) -> Result<(), Full> {
    let soa = zone.soa().to_rdata();
    let record = (RecordType::SOA, zone.soa().ttl, soa.as_wire());
    message.push_records(Section::Answer, zone.origin().as_wire().into(), [record])
}
