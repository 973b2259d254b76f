//! Messages as bytes: where their records and TTLs are, and how several become one.

use domain::base::iana::{OptionCode, Rcode, Rtype};
use domain::base::question::ComposeQuestion;
use domain::base::{Message, MessageBuilder, StaticCompressor};
use domain::rdata::AllRecordData;
use grapevine_dns::zone::skip_name;

use super::message_records::{AnyRecord, records};

/// The length of a message's header.
pub(super) const HEADER: usize = 12;
/// The length of a question after its name, and of a record's type and class.
pub(super) const TYPE_AND_CLASS: usize = 4;
/// The length of an option's code and length.
pub(super) const OPTION_HEADER: usize = 4;
/// Where the flags and the numbers of records are in a header.
pub(super) const FLAGS: usize = 2;
pub(super) const ANSWERS: usize = 6;
pub(super) const AUTHORITIES: usize = 8;
pub(super) const ADDITIONAL: usize = 10;

/// A message with the question and the records that belong to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct WireAnswer {
    pub(super) message: Vec<u8>,
    /// Where the records begin.
    pub(super) records: usize,
    /// Where the TTLs are.
    pub(super) ttls: Vec<u16>,
    /// For each alias, the number of answers before those of its target.
    pub(super) before_targets: Vec<u16>,
}

/// A message that becomes a part of another one.
pub(super) struct MessagePart<'a> {
    pub(super) message: &'a Message<[u8]>,
    /// The number of its answers that count.
    pub(super) answers: usize,
}

impl WireAnswer {
    /// Finds the TTLs in the answer and authority sections of a message without an OPT record. It can lack a question.
    pub(super) fn new(message: Message<Vec<u8>>, before_targets: Vec<u16>) -> Option<WireAnswer> {
        let counts = message.header_counts();
        let message = message.into_octets();
        let records = if counts.qdcount() == 0 { HEADER } else { skip_name(&message, HEADER)? + TYPE_AND_CLASS };
        let (mut at, mut ttls) = (records, Vec::new());
        for _ in 0..counts.ancount() + counts.nscount() {
            let (ttl, end) = skip_record(&message, at)?;
            ttls.push(ttl.try_into().ok()?);
            at = end;
        }
        Some(WireAnswer { message, records, ttls, before_targets })
    }

    pub(super) fn parsed(&self) -> Option<&Message<[u8]>> {
        Message::from_slice(&self.message).ok()
    }

    pub(super) fn has_answers(&self) -> bool {
        self.message[ANSWERS..AUTHORITIES] != [0, 0]
    }

    pub(super) fn rcode(&self) -> Rcode {
        Rcode::masked_from_int(self.message[FLAGS + 1])
    }

    /// Changes the TTLs in a copy of the message whose records begin at `records`.
    pub(super) fn set_ttls(&self, copy: &mut [u8], records: usize, ttl: impl Fn(u32) -> u32) {
        for &place in &self.ttls {
            let at = records + usize::from(place) - self.records;
            if let Some(field) = copy.get_mut(at..).and_then(|rest| rest.first_chunk_mut::<4>()) {
                *field = ttl(u32::from_be_bytes(*field)).to_be_bytes();
            }
        }
    }

    /// Its approximate size in memory.
    pub(super) fn size(&self) -> usize {
        self.message.len() + 2 * (self.ttls.len() + self.before_targets.len())
    }
}

/// One message with the answers of all parts. The rest is from the last part: the response code, and the authority
/// section. The other parts add only their proofs that a wildcard was to be used (RFC 4035 §3.1.3.3).
pub(super) fn join(question: impl ComposeQuestion, parts: &[MessagePart<'_>]) -> Option<Message<Vec<u8>>> {
    let (last, others) = parts.split_last()?;
    let mut joined = MessageBuilder::from_target(StaticCompressor::new(Vec::new())).ok()?;
    *joined.header_mut() = last.message.header();
    let mut joined = joined.question();
    joined.push(question).ok()?;
    let mut joined = joined.answer();
    for part in parts {
        for record in records(part.message.answer().ok()?).take(part.answers) {
            joined.push(record.ok()?).ok()?;
        }
    }
    let mut joined = joined.authority();
    for part in others {
        for record in records(part.message.authority().ok()?) {
            let record = record.ok()?;
            if is_proof(&record) {
                joined.push(record).ok()?;
            }
        }
    }
    for record in records(last.message.authority().ok()?) {
        joined.push(record.ok()?).ok()?;
    }
    Message::from_octets(joined.finish().into_target()).ok()
}

/// Where the TTL of the record at `at` is, and where the record ends.
fn skip_record(message: &[u8], at: usize) -> Option<(usize, usize)> {
    let ttl = skip_name(message, at)? + TYPE_AND_CLASS;
    let length = u16::from_be_bytes(*message.get(ttl + 4..)?.first_chunk()?);
    Some((ttl, ttl + 6 + usize::from(length)))
}

/// Where the records of the answer and authority sections begin and end. The OPT record follows them, if there is one.
pub(super) fn own_records(message: &[u8]) -> Option<(usize, usize)> {
    let start = skip_name(message, HEADER)? + TYPE_AND_CLASS;
    let count = |at: usize| u16::from_be_bytes([message[at], message[at + 1]]);
    let mut end = start;
    for _ in 0..count(ANSWERS) + count(AUTHORITIES) {
        end = skip_record(message, end)?.1;
    }
    Some((start, end))
}

/// Adds an option to the OPT record, which is the last record.
pub(super) fn add_option(response: &mut Vec<u8>, option: OptionCode, data: &[u8]) {
    let skip_additional =
        |(_, end)| (1..response[ADDITIONAL + 1]).try_fold(end, |at, _| Some(skip_record(response, at)?.1));
    let Some(opt) = own_records(response).and_then(skip_additional) else { return };
    // The root's name, the type, the class and the TTL precede the length of the data.
    let at = opt + 1 + TYPE_AND_CLASS + 4;
    let Some(field) = response.get_mut(at..).and_then(|rest| rest.first_chunk_mut::<2>()) else { return };
    let length = data.len() as u16;
    *field = (u16::from_be_bytes(*field) + OPTION_HEADER as u16 + length).to_be_bytes();
    response.extend([option.to_int(), length].map(u16::to_be_bytes).as_flattened());
    response.extend(data);
}

/// Whether a record proves that there is no other data for a name.
fn is_proof(record: &AnyRecord<'_>) -> bool {
    let is_denial = |rtype: Rtype| matches!(rtype, Rtype::NSEC | Rtype::NSEC3);
    match record.data() {
        AllRecordData::Rrsig(signature) => is_denial(signature.type_covered()),
        _ => is_denial(record.rtype()),
    }
}
