//! The chain of aliases in a message: the names that its question leads to, and the records that belong to them.

use domain::base::iana::{Rcode, Rtype};
use domain::base::name::ToName;
use domain::base::{Message, MessageBuilder, Name, StaticCompressor, Ttl};
use domain::rdata::AllRecordData;
use grapevine_answering::answer::MAX_HOPS;

use super::message_records::{AnyRecord, records};
use super::response::MAX_ABSENCE;
use super::wire_answer::WireAnswer;

/// The records of a message that answer its question. An upstream could add records of other names.
pub(super) struct AliasChain<'a> {
    message: &'a Message<[u8]>,
    /// The question's name, and the targets of the aliases from there.
    names: Vec<Name<Vec<u8>>>,
    /// The records of the answer section, each with the place of its name in the chain.
    answers: Vec<(usize, AnyRecord<'a>)>,
    /// Whether the answer is about the last name. Otherwise that name is a query of its own.
    pub(super) is_complete: bool,
}

impl<'a> AliasChain<'a> {
    /// Reads the chain that begins at the name, which is the question's in wire form. `None` if the message is malformed.
    pub(super) fn read(message: &'a Message<[u8]>, name: &[u8]) -> Option<AliasChain<'a>> {
        let asked = message.sole_question().ok()?.qtype();
        let all = records(message.answer().ok()?).collect::<Result<Vec<_>, _>>().ok()?;
        let (names, leads_on) = follow(&all, Name::from_octets(name.to_vec()).ok()?);
        let place = |record: &AnyRecord<'_>| {
            let covers = covers_names_below(record);
            names.iter().position(|name| name.name_eq(record.owner()) || covers && name.ends_with(record.owner()))
        };
        let mut answers: Vec<_> = all.into_iter().filter_map(|record| Some((place(&record)?, record))).collect();
        // Some clients read the records once, and need each alias before its target.
        answers.sort_by_key(|(place, _)| *place);
        let end = names.last()?;
        let has_type = || answers.iter().any(|(place, record)| place + 1 == names.len() && record.rtype() == asked);
        // A server that does not know the target gives no SOA record, or that of another zone.
        let is_denied = || {
            let mut authority = message.authority().into_iter().flat_map(records).flatten();
            message.header().rcode() == Rcode::NXDOMAIN
                || authority.any(|record| record.rtype() == Rtype::SOA && end.ends_with(record.owner()))
        };
        let is_complete = !leads_on && (names.len() == 1 || has_type() || is_denied());
        Some(AliasChain { message, names, answers, is_complete })
    }

    /// The targets of the aliases.
    pub(super) fn targets(&self) -> impl Iterator<Item = &[u8]> {
        self.names[1..].iter().map(Name::as_slice)
    }

    /// The types of all records.
    pub(super) fn rtypes(&self) -> impl Iterator<Item = Rtype> {
        let authority = self.message.authority().into_iter().flat_map(records).flatten();
        self.answers.iter().map(|(_, record)| record.rtype()).chain(authority.map(|record| record.rtype()))
    }

    /// A message with the records of some types. `None` if one of them is malformed or does not fit.
    pub(super) fn message(&self, is_wanted: impl Fn(Rtype) -> bool) -> Option<WireAnswer> {
        let mut clean = MessageBuilder::from_target(StaticCompressor::new(Vec::new())).ok()?;
        *clean.header_mut() = self.message.header();
        let mut clean = clean.question();
        clean.push((&self.names[0], self.message.sole_question().ok()?.qtype())).ok()?;
        let mut clean = clean.answer();
        let mut before_targets = vec![0; self.names.len() - 1];
        for (place, record) in self.answers.iter().filter(|(_, record)| is_wanted(record.rtype())) {
            clean.push(record).ok()?;
            before_targets[*place..].iter_mut().for_each(|count| *count += 1);
        }
        let mut clean = clean.authority();
        // A negative answer lasts no longer than the MINIMUM of its SOA record (RFC 2308 §3), and neither do its proofs (RFC 9077).
        let minimum = records(self.message.authority().ok()?).flatten().find_map(|record| match record.data() {
            AllRecordData::Soa(soa) => Some(soa.minimum().min(Ttl::from_duration_lossy(MAX_ABSENCE))),
            _ => None,
        });
        for record in records(self.message.authority().ok()?) {
            let mut record = record.ok()?;
            record.set_ttl(minimum.map_or(record.ttl(), |minimum| minimum.min(record.ttl())));
            if is_wanted(record.rtype()) {
                clean.push(record).ok()?;
            }
        }
        WireAnswer::new(Message::from_octets(clean.finish().into_target()).ok()?, before_targets)
    }
}

/// The names from this one along its aliases, and whether the last one leads on: after a loop, or beyond the limit.
fn follow(records: &[AnyRecord<'_>], name: Name<Vec<u8>>) -> (Vec<Name<Vec<u8>>>, bool) {
    let mut names = vec![name];
    loop {
        let last = &names[names.len() - 1];
        let target = records.iter().find_map(|record| match record.data() {
            AllRecordData::Cname(alias) if last.name_eq(record.owner()) => Some(alias.cname()),
            _ => None,
        });
        let Some(target) = target else { return (names, false) };
        let is_loop = names.iter().any(|name| name.name_eq(target));
        names.push(target.to_vec());
        if is_loop || names.len() > MAX_HOPS {
            return (names, true);
        }
    }
}

/// Whether a record is about the names below its owner.
fn covers_names_below(record: &AnyRecord<'_>) -> bool {
    match record.data() {
        AllRecordData::Dname(_) => true,
        AllRecordData::Rrsig(signature) => signature.type_covered() == Rtype::DNAME,
        _ => false,
    }
}
