//! Reads and copies the records of messages, and classifies messages.

use std::net::IpAddr;

use bytes::Bytes;
use domain::base::iana::{Rcode, Rtype};
use domain::base::message::RecordSection;
use domain::base::message_builder::{AnswerBuilder, RecordSectionBuilder};
use domain::base::question::ComposeQuestion;
use domain::base::wire::ParseError;
use domain::base::{Message, MessageBuilder, ParsedName, Record};
use domain::rdata::AllRecordData;

pub(super) type AnyRecord<'a> = Record<ParsedName<&'a [u8]>, AllRecordData<&'a [u8], ParsedName<&'a [u8]>>>;

/// Whether a response with this code answers the question, even if there is no such name.
pub(super) fn is_answer(rcode: Rcode) -> bool {
    matches!(rcode, Rcode::NOERROR | Rcode::NXDOMAIN)
}

/// The delegated zone, if a response only names its servers, because the sender does not recurse (RFC 2308 §2.2).
pub(super) fn referred_zone(message: &Message<Bytes>) -> Option<Box<str>> {
    let header = message.header();
    let is_empty = header.rcode() == Rcode::NOERROR && message.header_counts().ancount() == 0;
    if !is_empty || header.ra() || header.aa() || has_type(message.for_slice().authority(), Rtype::SOA) {
        return None;
    }
    let zone = message.for_slice().authority().ok()?.flatten().find(|record| record.rtype() == Rtype::NS)?.owner();
    Some(if zone.is_root() { "the root zone".into() } else { zone.to_string().to_ascii_lowercase().into() })
}

/// Whether a section has a record of this type.
pub(super) fn has_type(section: Result<RecordSection<'_, [u8]>, ParseError>, rtype: Rtype) -> bool {
    section.is_ok_and(|section| section.flatten().any(|record| record.rtype() == rtype))
}

/// Whether all records of a message can be read.
pub(super) fn is_complete(message: &Message<Bytes>) -> bool {
    let message = message.for_slice();
    let read = |section: RecordSection<'_, [u8]>| records(section).all(|record| record.is_ok());
    message.answer().is_ok_and(read) && message.authority().is_ok_and(read)
}

pub(super) fn records<'a>(section: RecordSection<'a, [u8]>) -> impl Iterator<Item = Result<AnyRecord<'a>, ParseError>> {
    section.into_records()
}

/// The addresses in the A and AAAA records of a section.
pub(super) fn addresses(section: RecordSection<'_, [u8]>) -> impl Iterator<Item = IpAddr> {
    records(section).flatten().filter_map(|record| match record.data() {
        AllRecordData::A(data) => Some(data.addr().into()),
        AllRecordData::Aaaa(data) => Some(data.addr().into()),
        _ => None,
    })
}

/// Begins a message with this question.
pub(super) fn answer_to(question: impl ComposeQuestion) -> Option<AnswerBuilder<Vec<u8>>> {
    let mut message = MessageBuilder::new_vec().question();
    message.push(question).ok()?;
    Some(message.answer())
}

/// Copies the records of a section. `None` if one of them is malformed.
pub(super) fn push_all(section: RecordSection<'_, [u8]>, to: &mut impl RecordSectionBuilder<Vec<u8>>) -> Option<()> {
    for record in records(section) {
        to.push(record.ok()?).ok()?;
    }
    Some(())
}
