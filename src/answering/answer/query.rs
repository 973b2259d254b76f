//! Reads a query (RFC 1035 §4.1) from the borrowed bytes of a message.

use domain::base::iana::OptRcode;
use grapevine_dns::zone::{Class, MAX_NAME, RecordType, wire_name_len};

use super::edns::Edns;
use super::name_buf::HEADER_LEN;

const FLAG_QR: u16 = 0x8000;
const FLAG_RD: u16 = 0x0100;
const FLAG_RA: u16 = 0x0080;
const FLAG_AD: u16 = 0x0020;
const FLAG_CD: u16 = 0x0010;

/// The opcode of an ordinary query (RFC 1035 §4.1.1).
pub(super) const OPCODE_QUERY: u8 = 0;
/// The opcodes of notifications (RFC 1996 §3.1) and updates (RFC 2136 §1.3).
const OPCODE_NOTIFY: u8 = 4;
const OPCODE_UPDATE: u8 = 5;

/// The parts of a query's header that the response repeats.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueryHeader {
    /// The message's id.
    pub(super) id: u16,
    /// The opcode.
    pub(super) opcode: u8,
    /// The RD flag in its place, which is copied (RFC 1035 §4.1.1). Other flags are not, not even CD (RFC 4035 §3.1.6).
    pub(super) copied_flags: u16,
    /// All flags as received.
    flags: u16,
}

impl QueryHeader {
    /// Whether the client wants recursion (RD).
    pub(super) fn wants_recursion(self) -> bool {
        self.flags & FLAG_RD != 0
    }

    /// Whether the client wants to know if the answer was validated (AD, RFC 6840 §5.7).
    pub(super) fn wants_authentic(self) -> bool {
        self.flags & FLAG_AD != 0
    }

    /// Whether the client validates itself (CD).
    pub(super) fn checking_disabled(self) -> bool {
        self.flags & FLAG_CD != 0
    }

    /// The header of a query without flags that the response would repeat.
    pub(super) fn plain(id: u16) -> QueryHeader {
        QueryHeader { id, opcode: OPCODE_QUERY, copied_flags: 0, flags: 0 }
    }

    /// The header of a query whose response says that recursion is available (RA).
    pub(super) fn with_recursion_available(self) -> QueryHeader {
        QueryHeader { copied_flags: self.copied_flags | FLAG_RA, ..self }
    }
}

/// A borrowed question.
#[derive(Clone, Copy, Debug)]
pub(super) struct Question<'a> {
    /// Name, type and class as received.
    pub(super) wire: &'a [u8],
    /// The uncompressed name in wire form, in its original case.
    pub(super) name: &'a [u8],
    /// The type.
    pub(super) rtype: RecordType,
    /// The class.
    pub(super) class: Class,
}

/// A valid query.
#[derive(Debug)]
pub(super) struct Query<'a> {
    pub(super) header: QueryHeader,
    pub(super) question: Question<'a>,
    pub(super) edns: Option<Edns<'a>>,
    /// The serial in the SOA of the authority section: the client's version in an IXFR (RFC 1995 §3).
    pub(super) known_serial: Option<u32>,
    /// The TSIG record, if the query is signed.
    pub(super) signature: Option<TsigRecord<'a>>,
}

/// The parts of a TSIG record (RFC 8945 §4.2) that are needed to refuse it.
#[derive(Clone, Copy, Debug)]
pub(super) struct TsigRecord<'a> {
    /// The query, and the position of the key's name in it. That name may be compressed (RFC 8945 §4.2).
    key: (&'a [u8], usize),
    /// The algorithm's name in wire form.
    algorithm: &'a [u8],
}

/// The TSIG error for an unknown key (RFC 8945 §3).
const BADKEY: u16 = 17;
/// The permitted difference between clocks in seconds, as RFC 8945 §10 recommends.
const FUDGE: u16 = 300;

impl<'a> TsigRecord<'a> {
    /// Reads a TSIG record of a message; `None` if it is malformed.
    fn parse(message: &'a [u8], record: &RawRecord<'a>) -> Option<TsigRecord<'a>> {
        let algorithm = record.rdata.get(..wire_name_len(record.rdata).ok()?)?;
        let signature = TsigRecord { key: (message, message.len() - record.owner.len()), algorithm };
        (signature.key_labels().last() == Some(&[0])).then_some(signature)
    }

    /// The labels of the key's name, each with its length. Those of a malformed name end before the root.
    fn key_labels(&self) -> impl Iterator<Item = &'a [u8]> {
        let (mut message, mut at, mut room) = (self.key.0, self.key.1, MAX_NAME);
        std::iter::from_fn(move || {
            while let [high @ 0xc0..=0xff, low, ..] = *message.get(at..)? {
                // Each pointer shortens the message, so pointers cannot form a loop.
                (message, at) = (&message[..at], usize::from(high & 0x3f) << 8 | usize::from(low));
            }
            let label = message.get(at..=at + usize::from(*message.get(at).filter(|length| **length < 64)?))?;
            room = room.checked_sub(label.len())?;
            at = if label == [0] { usize::MAX } else { at + label.len() };
            Some(label)
        })
    }

    /// The length of the record that [`TsigRecord::write_bad_key`] writes: names, the rest of the record's head, and
    /// the fixed fields.
    pub(super) fn bad_key_len(&self) -> usize {
        self.key_labels().map(<[u8]>::len).sum::<usize>() + 10 + self.algorithm.len() + 16
    }

    /// Writes the unsigned TSIG record for an unknown key (RFC 8945 §5.2.1). It has the present time, because clients
    /// would otherwise report a wrong clock.
    pub(super) fn write_bad_key(&self, message: &mut Vec<u8>, id: u16, now_s: u64) {
        message.extend(self.key_labels().flatten());
        for word in [RecordType::TSIG.0, Class::ANY.0, 0, 0, self.algorithm.len() as u16 + 16] {
            message.extend_from_slice(&word.to_be_bytes());
        }
        message.extend_from_slice(self.algorithm);
        message.extend_from_slice(&now_s.to_be_bytes()[2..]);
        // It has no MAC and no other data.
        for word in [FUDGE, 0, id, BADKEY, 0] {
            message.extend_from_slice(&word.to_be_bytes());
        }
    }
}

/// Why a message gets no ordinary answer.
#[derive(Debug)]
pub(super) enum Rejected<'a> {
    /// It is not a query and gets no response.
    Silently,
    /// It gets an error. The question is repeated in wire form. It is empty if it could not be read.
    With { header: QueryHeader, question: &'a [u8], edns: Option<Edns<'a>>, rcode: OptRcode },
}

impl Rejected<'_> {
    /// Whether this is a notification or an update.
    pub(super) fn is_message(&self) -> bool {
        matches!(self, Rejected::With { header, .. } if [OPCODE_NOTIFY, OPCODE_UPDATE].contains(&header.opcode))
    }
}

/// A cursor over a message.
struct MessageReader<'a> {
    message: &'a [u8],
    at: usize,
}

/// A record in a message.
struct RawRecord<'a> {
    /// The message from the owner's name on.
    owner: &'a [u8],
    rtype: RecordType,
    class: u16,
    ttl: u32,
    rdata: &'a [u8],
}

impl<'a> Query<'a> {
    /// Reads a message. All counts, names and rdata lengths are checked.
    pub(super) fn parse(message: &'a [u8]) -> Result<Query<'a>, Rejected<'a>> {
        let (header, counts) = parse_header(message).ok_or(Rejected::Silently)?;
        let reject = |question, edns, rcode| Rejected::With { header, question, edns, rcode };
        // The format of questions under other opcodes is unknown, but an OPT record requires one in the response (RFC
        // 6891 §7).
        if header.opcode != OPCODE_QUERY {
            return Err(reject(&[][..], Query::edns_alone(header, message, counts), OptRcode::NOTIMP));
        }
        let mut reader = MessageReader { message, at: HEADER_LEN };
        let question = if counts[0] == 1 { reader.question() } else { None };
        let Some(question) = question else {
            // A message without a question is a query only if it asks for a server cookie (RFC 7873 §5.4).
            let edns = Query::edns_alone(header, message, counts);
            let rcode = if counts[0] == 0 && edns.is_some_and(|edns| edns.has_cookie() && !edns.malformed) {
                OptRcode::NOERROR
            } else {
                OptRcode::FORMERR
            };
            return Err(reject(&[][..], edns, rcode));
        };
        let mut query = Query { header, question, edns: None, known_serial: None, signature: None };
        // Bytes after the last record are ignored, as in BIND and NSD.
        query.read_records(&mut reader, counts).ok_or_else(|| reject(question.wire, None, OptRcode::FORMERR))?;
        match query.edns {
            Some(edns) if edns.malformed => Err(reject(question.wire, Some(edns), OptRcode::FORMERR)),
            _ => Ok(query),
        }
    }

    /// Reads the EDNS of a message that does not have exactly one question.
    fn edns_alone(header: QueryHeader, message: &'a [u8], counts: [u16; 4]) -> Option<Edns<'a>> {
        let mut reader = MessageReader { message, at: HEADER_LEN };
        for _ in 0..counts[0] {
            reader.question()?;
        }
        let question = Question { wire: &[], name: &[], rtype: RecordType(0), class: Class(0) };
        let mut query = Query { header, question, edns: None, known_serial: None, signature: None };
        query.read_records(&mut reader, counts)?;
        query.edns
    }

    /// Reads the sections after the question; `None` if they are malformed.
    fn read_records(&mut self, reader: &mut MessageReader<'a>, counts: [u16; 4]) -> Option<()> {
        for _ in 0..counts[1] {
            reader.record().filter(|record| !belongs_in_additional(record.rtype))?;
        }
        for _ in 0..counts[2] {
            let record = reader.record().filter(|record| !belongs_in_additional(record.rtype))?;
            if record.rtype == RecordType::SOA && self.known_serial.is_none() {
                self.known_serial = serial_of(record.rdata);
            }
        }
        for index in 0..counts[3] {
            let record = reader.record()?;
            match record.rtype {
                // At most one OPT, owned by the root (RFC 6891 §6.1.1, §6.1.2).
                RecordType::OPT if self.edns.is_some() || record.owner[0] != 0 => return None,
                RecordType::OPT => self.edns = Some(Edns::parse(record.class, record.ttl, record.rdata)?),
                // The signature is the last record (RFC 8945 §5.1).
                RecordType::TSIG if index + 1 != counts[3] => return None,
                RecordType::TSIG => self.signature = Some(TsigRecord::parse(reader.message, &record)?),
                _ => {}
            }
        }
        Some(())
    }
}

/// Reads the header; `None` if it is cut short or the message is itself a response.
fn parse_header(message: &[u8]) -> Option<(QueryHeader, [u16; 4])> {
    let header = message.first_chunk::<HEADER_LEN>()?;
    let word = |index: usize| u16::from_be_bytes([header[2 * index], header[2 * index + 1]]);
    let counts = [word(2), word(3), word(4), word(5)];
    let (id, flags) = (word(0), word(1));
    let header = QueryHeader { id, opcode: (flags >> 11) as u8 & 0xf, copied_flags: flags & FLAG_RD, flags };
    (flags & FLAG_QR == 0).then_some((header, counts))
}

/// Whether a type describes the message, and so may only be in its additional section (RFC 6891 §6.1.1, RFC 8945 §5.1).
fn belongs_in_additional(rtype: RecordType) -> bool {
    matches!(rtype, RecordType::OPT | RecordType::TSIG)
}

/// The serial in possibly compressed SOA rdata, which ends with five numbers, the serial first.
fn serial_of(rdata: &[u8]) -> Option<u32> {
    let numbers = rdata.len().checked_sub(20)?;
    rdata[numbers..numbers + 4].try_into().ok().map(u32::from_be_bytes)
}

impl<'a> MessageReader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let bytes = self.message.get(self.at..self.at + length)?;
        self.at += length;
        Some(bytes)
    }

    fn take_chunk<const N: usize>(&mut self) -> Option<[u8; N]> {
        let bytes = *self.message.get(self.at..)?.first_chunk()?;
        self.at += N;
        Some(bytes)
    }

    /// Reads a question. Its name is the first in the message, so it cannot be compressed.
    fn question(&mut self) -> Option<Question<'a>> {
        let start = self.at;
        let name = self.take(wire_name_len(&self.message[start..]).ok()?)?;
        let [t0, t1, c0, c1] = self.take_chunk()?;
        let (rtype, class) = (RecordType(u16::from_be_bytes([t0, t1])), Class(u16::from_be_bytes([c0, c1])));
        Some(Question { wire: &self.message[start..self.at], name, rtype, class })
    }

    fn record(&mut self) -> Option<RawRecord<'a>> {
        let owner = self.message.get(self.at..)?;
        self.skip_name()?;
        let [t0, t1, c0, c1, l0, l1, l2, l3, r0, r1] = self.take_chunk()?;
        let rdata = self.take(u16::from_be_bytes([r0, r1]).into())?;
        Some(RawRecord {
            owner,
            rtype: RecordType(u16::from_be_bytes([t0, t1])),
            class: u16::from_be_bytes([c0, c1]),
            ttl: u32::from_be_bytes([l0, l1, l2, l3]),
            rdata,
        })
    }

    /// Skips a possibly compressed name without following its pointer.
    fn skip_name(&mut self) -> Option<()> {
        let start = self.at;
        loop {
            match self.take(1)?[0] {
                0 => return Some(()),
                length @ 1..=63 => self.take(length.into()).map(drop)?,
                high @ 0xc0.. => {
                    let target = usize::from(high & 0x3f) << 8 | usize::from(self.take(1)?[0]);
                    return (HEADER_LEN..start).contains(&target).then_some(());
                }
                _ => return None,
            }
        }
    }
}
