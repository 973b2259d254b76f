//! The RRsets of a response, each with its signatures.

use std::collections::BTreeMap;
use std::ops::Range;

use domain::base::iana::Rcode;
use domain::base::name::ToName;
use domain::base::{Header, ParsedName};
use octseq::Parser;

use super::signature::Signature;
use crate::zone::rdata::{Field, field_len, may_spell_differently, shape};
use crate::zone::{Class, Name, RecordType, RrsetBuf};

/// The length of a message's header.
const HEADER: u8 = 12;
/// A name that refers to the question (RFC 1035 §4.1.4).
const QUESTION_NAME: [u8; 2] = [0xc0, HEADER];

/// A response to a query of class IN.
#[derive(Clone, Debug)]
pub struct Response {
    header: Header,
    pub(super) qname: Name,
    pub(super) qtype: RecordType,
    pub(super) answers: Vec<SignedRrset>,
    pub(super) authority: Vec<SignedRrset>,
    /// The OPT record in wire form, which can have the upstream's extended error.
    opt: Option<Vec<u8>>,
}

/// An RRset with the signatures that claim to cover it. The answer to a query for RRSIG has only signatures.
#[derive(Clone, Debug)]
pub(super) struct SignedRrset {
    pub(super) owner: Name,
    pub(super) rtype: RecordType,
    /// The lowest TTL of its records and signatures.
    pub(super) ttl: u32,
    pub(super) records: RrsetBuf,
    pub(super) signatures: Vec<Signature>,
}

/// A record in a message.
struct RawRecord {
    owner: Name,
    rtype: RecordType,
    class: Class,
    ttl: u32,
    rdata: Range<usize>,
}

impl Response {
    /// `None` if the message is malformed.
    pub fn read(message: &[u8]) -> Option<Response> {
        let mut parser = Parser::from_ref(message);
        let header = *Header::for_message_slice(parser.peek(HEADER.into()).ok()?);
        parser.advance(size_of::<Header>()).ok()?;
        let [Ok(1), Ok(answers), Ok(authority), Ok(additional)] = [(); 4].map(|()| parser.parse_u16_be()) else {
            return None;
        };
        let (qname, qtype) = (Name::from_valid_wire(&name(&mut parser)?), RecordType(parser.parse_u16_be().ok()?));
        parser.advance(size_of::<Class>()).ok()?;
        let answers = section(message, &mut parser, answers)?;
        let authority = section(message, &mut parser, authority)?;
        let opt = (0..additional).map_while(|_| record(&mut parser)).find(|record| record.rtype == RecordType::OPT);
        // The root's name, and the ten bytes before the rdata.
        let opt = opt.map(|opt| [&[0], &message[opt.rdata.start - 10..opt.rdata.end]].concat());
        Some(Response { header, qname, qtype, answers, authority, opt })
    }

    /// The name and the type that were queried.
    pub fn question(&self) -> (&Name, RecordType) {
        (&self.qname, self.qtype)
    }

    /// Whether the response has any RRSIG record.
    pub fn has_signatures(&self) -> bool {
        self.signatures().next().is_some()
    }

    /// The latest inception of its signatures, which are not verified. In seconds since 1970.
    pub fn newest_inception_s(&self, now_s: i64) -> Option<i64> {
        self.signatures().map(|signature| signature.period(now_s).inception_s).max()
    }

    fn signatures(&self) -> impl Iterator<Item = &Signature> {
        self.answers.iter().chain(&self.authority).flat_map(|rrset| &rrset.signatures)
    }

    pub(super) fn rcode(&self) -> Rcode {
        self.header.rcode()
    }

    /// An RRset of the answer section.
    pub(super) fn answer(&self, owner: &Name, rtype: RecordType) -> Option<&SignedRrset> {
        self.answers.iter().find(|rrset| rrset.rtype == rtype && rrset.owner == *owner && rrset.has_records())
    }

    /// The DNAME RRsets of the answer section that redirect a name.
    pub(super) fn dnames_above<'r>(&'r self, name: &Name) -> impl Iterator<Item = &'r SignedRrset> {
        let is_above = move |owner: &Name| owner != name && name.is_at_or_below(owner);
        self.answers.iter().filter(move |it| it.rtype == RecordType::DNAME && it.has_records() && is_above(&it.owner))
    }

    /// The same message with this response code, and these answer and authority sections.
    pub(super) fn with(&self, rcode: Rcode, sections: [&[SignedRrset]; 2], max_ttl: u32) -> Vec<u8> {
        let mut header = self.header;
        header.set_rcode(rcode);
        let [answers, authority] = sections.map(|rrsets| rrsets.iter().flat_map(SignedRrset::rdatas).count() as u16);
        let mut message = header.as_slice().to_vec();
        message.extend([1, answers, authority, self.opt.is_some().into()].map(u16::to_be_bytes).as_flattened());
        message.extend(self.qname.as_wire());
        message.extend([self.qtype.0, Class::IN.0].map(u16::to_be_bytes).as_flattened());
        for rrset in sections.into_iter().flatten() {
            for (rtype, rdata) in rrset.rdatas() {
                message.extend(if rrset.owner == self.qname { &QUESTION_NAME } else { rrset.owner.as_wire() });
                message.extend([rtype.0, Class::IN.0].map(u16::to_be_bytes).as_flattened());
                message.extend(rrset.ttl.min(max_ttl).to_be_bytes());
                message.extend((rdata.len() as u16).to_be_bytes());
                message.extend(rdata);
            }
        }
        message.extend(self.opt.iter().flatten());
        message
    }
}

impl SignedRrset {
    /// An RRset without records.
    pub(super) fn new(owner: Name, rtype: RecordType, ttl: u32) -> SignedRrset {
        SignedRrset { owner, rtype, ttl, records: RrsetBuf::new(rtype, 0, []), signatures: Vec::new() }
    }

    pub(super) fn has_records(&self) -> bool {
        self.first().is_some()
    }

    /// Whether both have the same owner and type.
    pub(super) fn is_like(&self, other: &SignedRrset) -> bool {
        self.rtype == other.rtype && self.owner == other.owner
    }

    /// Whether the type is NSEC or NSEC3.
    pub(super) fn is_denial(&self) -> bool {
        matches!(self.rtype, RecordType::NSEC | RecordType::NSEC3)
    }

    /// The rdata of its first record.
    pub(super) fn first(&self) -> Option<&[u8]> {
        self.records.as_rrset().rdatas().next()
    }

    /// The type and the rdata of its records and signatures.
    fn rdatas(&self) -> impl Iterator<Item = (RecordType, &[u8])> {
        let signatures = self.signatures.iter().map(|signature| (RecordType::RRSIG, &signature.rdata[..]));
        self.records.as_rrset().rdatas().map(|rdata| (self.rtype, rdata)).chain(signatures)
    }
}

/// The RRsets of class IN among the next records, in their order.
fn section(message: &[u8], parser: &mut Parser<'_, [u8]>, count: u16) -> Option<Vec<SignedRrset>> {
    let (mut rrsets, mut places) = (Vec::new(), BTreeMap::new());
    for _ in 0..count {
        let RawRecord { owner, rtype, class, ttl, rdata } = record(parser)?;
        if class != Class::IN {
            continue;
        }
        let rdata = decompressed(message, rtype, rdata.clone()).unwrap_or_else(|| message[rdata].to_vec());
        let signature = if rtype == RecordType::RRSIG { Some(Signature::read(&rdata)?) } else { None };
        let rtype = signature.as_ref().map_or(rtype, Signature::covered);
        let place = *places.entry((owner.clone(), rtype)).or_insert_with(|| {
            rrsets.push(SignedRrset::new(owner, rtype, u32::MAX));
            rrsets.len() - 1
        });
        let rrset = &mut rrsets[place];
        // A TTL with the highest bit counts as zero (RFC 2181 §8).
        rrset.ttl = rrset.ttl.min(if i32::try_from(ttl).is_ok() { ttl } else { 0 });
        match signature {
            Some(signature) => rrset.signatures.push(signature),
            None => rrset.records.push(&rdata),
        }
    }
    Some(rrsets)
}

fn record(parser: &mut Parser<'_, [u8]>) -> Option<RawRecord> {
    let owner = Name::from_valid_wire(&name(parser)?);
    let (rtype, class) = (RecordType(parser.parse_u16_be().ok()?), Class(parser.parse_u16_be().ok()?));
    let (ttl, length) = (parser.parse_u32_be().ok()?, parser.parse_u16_be().ok()?);
    let start = parser.pos();
    parser.advance(length.into()).ok()?;
    Some(RawRecord { owner, rtype, class, ttl, rdata: start..parser.pos() })
}

/// The next name, uncompressed and in its own case.
fn name(parser: &mut Parser<'_, [u8]>) -> Option<Vec<u8>> {
    Some(ParsedName::parse_ref(parser).ok()?.to_vec().into_octets())
}

/// Rdata with uncompressed names. Old servers compress those of more types than they may (RFC 3597 §4). `None` if the type
/// has no names, or if the rdata does not fit it.
fn decompressed(message: &[u8], rtype: RecordType, range: Range<usize>) -> Option<Vec<u8>> {
    if !may_spell_differently(rtype) {
        return None;
    }
    let (mut parser, mut rdata) = (Parser::from_ref(&message[..range.end]), Vec::with_capacity(range.len()));
    parser.seek(range.start).ok()?;
    for &field in shape(rtype) {
        match field {
            Field::CompressibleName | Field::Name => rdata.extend(name(&mut parser)?),
            _ => rdata.extend(parser.parse_octets(field_len(field, parser.peek_all()).ok()?).ok()?),
        }
    }
    (parser.remaining() == 0 && u16::try_from(rdata.len()).is_ok()).then_some(rdata)
}
