//! Prepares a response for the library's validator, which has three gaps.
//!
//! - It believes the signer's name in an RRSIG. The name of any unsigned zone there would make a forged RRset insecure
//!   instead of bogus.
//! - It looks for an RRset of the question's type. An answer to ANY has none, and it ignores a CNAME that stands for a DNAME.
//! - It needs an SOA in a negative answer, which unsigned zones may omit.

use bytes::Bytes;
use domain::base::iana::{Class, Rtype};
use domain::base::name::ToName;
use domain::base::{Message, Name, Serial, Ttl};
use domain::rdata::{AllRecordData, Soa};

use super::chain::follow;
use super::message_records::{AnyRecord, answer_to, records};

/// A name and a type.
type Question = (Name<Vec<u8>>, Rtype);

/// The message to validate in place of a response. `None` if that is malformed.
pub(super) fn prepared(response: &Message<[u8]>) -> Option<Message<Bytes>> {
    let asked = question_of(response)?;
    let [mut answers, authority] = sections(response)?;
    let question = proving_question(&asked, &answers).unwrap_or_else(|| asked.clone());
    if question != asked {
        // The validator reports the state of one RRset, so the client gets only that one (RFC 8482 §4.1).
        answers.retain(|record| is_in(record, &question) || is_in(record, &(asked.0.clone(), Rtype::CNAME)));
    }
    let has_soa = authority.iter().any(|record| record.rtype() == Rtype::SOA);
    let denied = denied_name(&question, &answers).filter(|_| !has_soa);
    compose(response, question, [answers, authority], denied)
}

/// A validated message with the question of the response. It has the TTLs that the signatures permit (RFC 4035 §5.3.3).
pub(super) fn restored(validated: Message<Bytes>, response: &Message<[u8]>) -> Option<Message<Bytes>> {
    if validated.sole_question().ok()? == response.sole_question().ok()? {
        return Some(validated);
    }
    compose(response, question_of(response)?, sections(validated.for_slice())?, None)
}

fn question_of(message: &Message<[u8]>) -> Option<Question> {
    let question = message.sole_question().ok()?;
    Some((question.qname().to_name(), question.qtype()))
}

/// The answer and authority sections, without the signatures whose signer is not above their owner (RFC 4035 §5.3.1).
fn sections(message: &Message<[u8]>) -> Option<[Vec<AnyRecord<'_>>; 2]> {
    let is_foreign = |record: &AnyRecord<'_>| match record.data() {
        AllRecordData::Rrsig(signature) => !record.owner().ends_with(signature.signer_name()),
        _ => false,
    };
    let read = |section| records(section).filter(|it| !it.as_ref().is_ok_and(is_foreign)).map(Result::ok).collect();
    let [answers, authority]: [Option<Vec<_>>; 2] = [message.answer().ok()?, message.authority().ok()?].map(read);
    Some([answers?, authority?])
}

/// The question whose answer proves that to an ANY or CNAME query: the DNAME above the name, or one of its RRsets.
fn proving_question((name, rtype): &Question, answers: &[AnyRecord<'_>]) -> Option<Question> {
    let mut candidates = answers.iter().filter(|_| matches!(*rtype, Rtype::ANY | Rtype::CNAME));
    let is_above = |record: &AnyRecord<'_>| name.ends_with(record.owner()) && !name.name_eq(record.owner());
    let dname = candidates.clone().find(|record| record.rtype() == Rtype::DNAME && is_above(record));
    let is_own = |record: &&AnyRecord<'_>| record.rtype() != Rtype::RRSIG && name.name_eq(record.owner());
    let record = dname.or_else(|| candidates.find(is_own).filter(|_| *rtype == Rtype::ANY))?;
    Some((record.owner().to_name(), record.rtype()))
}

/// Whether a record belongs to an RRset, or signs it.
fn is_in(record: &AnyRecord<'_>, (owner, rtype): &Question) -> bool {
    let covered = if let AllRecordData::Rrsig(it) = record.data() { it.type_covered() } else { record.rtype() };
    covered == *rtype && owner.name_eq(record.owner())
}

/// The name at the end of the aliases, if the answer is negative.
fn denied_name((name, rtype): &Question, answers: &[AnyRecord<'_>]) -> Option<Name<Vec<u8>>> {
    answers.iter().all(|record| record.rtype() != *rtype).then(|| follow(answers, name.clone()).0.pop())?
}

/// A message with the header and the additional section of the response. An SOA at `denied` tells the validator which zone
/// to look at. In a signed zone it makes the answer bogus, because it has no signature.
fn compose(
    response: &Message<[u8]>,
    question: Question,
    [answers, authority]: [Vec<AnyRecord<'_>>; 2],
    denied: Option<Name<Vec<u8>>>,
) -> Option<Message<Bytes>> {
    let mut message = answer_to(question)?;
    *message.header_mut() = response.header();
    answers.iter().try_for_each(|record| message.push(record)).ok()?;
    let mut message = message.authority();
    authority.iter().try_for_each(|record| message.push(record)).ok()?;
    if let Some(name) = denied {
        let root = Name::<Vec<u8>>::root_vec();
        let soa = Soa::new(root.clone(), root, Serial(0), Ttl::ZERO, Ttl::ZERO, Ttl::ZERO, Ttl::ZERO);
        message.push((name, Class::IN, Ttl::ZERO, soa)).ok()?;
    }
    let mut message = message.additional();
    records(response.additional().ok()?).flatten().try_for_each(|record| message.push(record)).ok()?;
    Message::from_octets(message.finish().into()).ok()
}
