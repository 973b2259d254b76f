//! Writes a response: sections, whole RRsets, compression and truncation (RFC 1035 §4.1, RFC 2181 §9).

use domain::base::iana::OptRcode;
use grapevine_dns::zone::rdata::{Field, is_compressible, shape};
use grapevine_dns::zone::{
    Class, MAX_NAME, Name, NameEntry, RecordType, Rrset, Rrsets, Zone, skip_name, wire_name_len,
};
use smallvec::SmallVec;

use super::compression::{Case, Compression, labels_at, name_at_equals, pointer_to};
use super::edns::{ExtendedError, MIN_UDP_PAYLOAD, OptRecord};
use super::name_buf::{HEADER_LEN, NameBuf, OwnerName};
use super::query::{QueryHeader, TsigRecord};

const FLAG_QR: u16 = 0x8000;
const FLAG_AA: u16 = 0x0400;
const FLAG_TC: u16 = 0x0200;

/// The bytes of a question after its name.
const TYPE_AND_CLASS: usize = 4;
/// The bytes of a record between its owner and its data.
const RECORD_HEAD: usize = 10;

/// The number of RRsets in a response that are remembered without allocating.
const USUAL_RRSETS: usize = 16;

/// A section after the question.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Section {
    Answer,
    Authority,
    Additional,
}

/// There is no room for an RRset. No part of it was written.
#[derive(Debug)]
pub(super) struct Full;

/// An RRset in the response.
#[derive(Clone, Copy)]
pub(super) struct Placed<'z> {
    pub(super) section: Section,
    /// Its zone.
    pub(super) zone: &'z Zone,
    pub(super) rrset: Rrset<'z>,
    owner_at: u16,
}

impl Placed<'_> {
    /// The position of its first record in the response.
    pub(super) fn start(&self) -> usize {
        self.owner_at.into()
    }
}

/// An RRset with its zone and owner.
#[derive(Clone, Copy)]
pub(super) struct FoundRrset<'z> {
    zone: &'z Zone,
    node: NameEntry<'z>,
    rrset: Rrset<'z>,
    ttl: u32,
}

impl<'z> FoundRrset<'z> {
    /// `rrset` of `node` in `zone`.
    pub(super) fn new(zone: &'z Zone, node: NameEntry<'z>, rrset: Rrset<'z>) -> FoundRrset<'z> {
        FoundRrset { zone, node, rrset, ttl: rrset.ttl }
    }

    /// The same RRset with a TTL of at most this value.
    pub(super) fn with_ttl_at_most(self, ttl: u32) -> FoundRrset<'z> {
        FoundRrset { ttl: self.ttl.min(ttl), ..self }
    }
}

/// A response under construction. Sections are written in their order.
pub(super) struct Message<'z, 'q> {
    bytes: &'q mut Vec<u8>,
    header: QueryHeader,
    question_name: &'q [u8],
    /// The end of the space for records. The OPT record follows.
    limit: usize,
    opt_len: usize,
    opt: Option<OptRecord<'q>>,
    names: Compression<'q>,
    counts: [u16; 3],
    /// The RRsets in the response.
    pub(super) placed: SmallVec<Placed<'z>, USUAL_RRSETS>,
    pub(super) rcode: OptRcode,
    unknown_key: Option<(TsigRecord<'q>, u64)>,
    pub(super) authoritative: bool,
    pub(super) truncated: bool,
    /// The class of the following records. The default is IN.
    pub(super) class: Class,
    /// Whether RRSIGs accompany the RRsets they cover (RFC 4035 §3.1.1).
    pub(super) signatures: bool,
    /// Whether to leave out optional records.
    pub(super) minimal: bool,
    /// Whether to begin RRsets with a record chosen by the query's id, which clients choose at random.
    pub(super) rotate: bool,
    /// The spellings that owner names may be compressed to.
    pub(super) owner_case: Case,
}

impl<'z, 'q> Message<'z, 'q> {
    /// Begins a response of at most `limit` bytes with header and question, which is in wire form and can be empty.
    #[inline(always)]
    pub(super) fn new(
        bytes: &'q mut Vec<u8>,
        header: QueryHeader,
        question: &'q [u8],
        opt: Option<OptRecord<'q>>,
        limit: usize,
    ) -> Message<'z, 'q> {
        let opt_len = opt.as_ref().map_or(0, OptRecord::reserved_len);
        bytes.clear();
        bytes.extend_from_slice(&[0; HEADER_LEN]);
        bytes.extend_from_slice(question);
        Message {
            bytes,
            header,
            question_name: &question[..question.len().saturating_sub(TYPE_AND_CLASS)],
            limit: limit - opt_len,
            opt_len,
            opt,
            names: Compression::default(),
            counts: [0; 3],
            placed: SmallVec::new(),
            rcode: OptRcode::NOERROR,
            unknown_key: None,
            authoritative: false,
            truncated: false,
            class: Class::IN,
            signatures: false,
            minimal: false,
            rotate: false,
            owner_case: Case::Any,
        }
    }

    /// Whether the client accepts no more than the minimum size. It gets no optional records.
    pub(super) fn is_small(&self) -> bool {
        self.opt.is_some() && self.limit + self.opt_len <= usize::from(MIN_UDP_PAYLOAD)
    }

    /// The number of bytes so far.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Sets the zone of the question, for its version and for compression: most names in the response end with its
    /// origin.
    pub(super) fn set_zone(&mut self, zone: &Zone) {
        let origin = zone.origin().as_wire();
        if origin.len() > 1
            && let Some(start) = self.question_name.len().checked_sub(origin.len())
        {
            self.names.set_common(&self.question_name[start..], zone.origin_hash(), HEADER_LEN + start);
        }
        if let Some(opt) = &mut self.opt {
            opt.set_zone(zone);
        }
    }

    /// Sets an error and its reason (RFC 8914).
    pub(super) fn set_error(&mut self, rcode: OptRcode, error: ExtendedError) {
        self.rcode = rcode;
        if let Some(opt) = &mut self.opt {
            opt.error = Some(error);
        }
    }

    /// Says that other clients can get another answer.
    pub(super) fn set_tailored(&mut self) {
        if let Some(opt) = &mut self.opt {
            opt.is_tailored = true;
        }
    }

    /// The name is blocked by this policy zone.
    pub(super) fn set_blocked(&mut self, rcode: OptRcode, zone: &'q Name) {
        self.rcode = rcode;
        if let Some(opt) = &mut self.opt {
            (opt.error, opt.blocked_by) = (Some(ExtendedError::Blocked), Some(zone));
        }
    }

    /// Refuses a query with a signature, because no keys are known here (RFC 8945 §5.2.1).
    pub(super) fn set_unknown_key(&mut self, signature: TsigRecord<'q>, now_s: u64) {
        self.rcode = OptRcode::NOTAUTH;
        self.unknown_key = Some((signature, now_s));
    }

    /// Whether the authority section has records.
    pub(super) fn has_authority(&self) -> bool {
        self.counts[Section::Authority as usize] > 0
    }

    /// The owner of an RRset in the response.
    pub(super) fn owner_of(&self, placed: Placed<'z>) -> NameBuf<'q> {
        let mut wire = [0; MAX_NAME];
        let mut len = 0;
        for label in labels_at(self.bytes, placed.owner_at.into()) {
            wire[len..len + label.len()].copy_from_slice(label);
            len += label.len();
        }
        NameBuf::copied(&wire[..len])
    }

    /// The position of the data of the record that starts here.
    pub(super) fn rdata_of(&self, record: usize) -> Option<u16> {
        u16::try_from(skip_name(self.bytes, record)? + RECORD_HEAD).ok()
    }

    /// The start of the record after the one whose data is at this position.
    pub(super) fn after_rdata(&self, rdata: u16) -> usize {
        let start = usize::from(rdata);
        let length = self.bytes.get(start - 2..start).map_or(0, |length| u16::from_be_bytes([length[0], length[1]]));
        start + usize::from(length)
    }

    /// The records of an RRset in the order in which they are written.
    pub(super) fn in_order(&self, rrset: Rrset<'z>) -> impl Iterator<Item = &'z [u8]> + use<'z> {
        rrset.rdatas_from(if self.rotate { usize::from(self.header.id) % rrset.count().max(1) } else { 0 })
    }

    /// Makes the target of the DNAME record that starts here known to the compression. The targets of the aliases made from
    /// it end with this name.
    pub(super) fn remember_target(&mut self, record: usize, target: &[u8]) {
        if let Some(place) = self.rdata_of(record) {
            self.begin_names();
            self.names.remember_whole(place.into(), target);
        }
    }

    /// Writes a whole RRset, with the RRSIGs that cover it if the client wants them. Does nothing if the RRset is in
    /// the response already.
    pub(super) fn push(&mut self, section: Section, owner: OwnerName<'_>, from: FoundRrset<'z>) -> Result<(), Full> {
        let FoundRrset { zone, node, rrset, ttl } = from;
        if self.holds(owner.wire, rrset) {
            return Ok(());
        }
        let (start, counts) = (self.bytes.len(), self.counts);
        // RRSIGs in the answer to a query for RRSIG may have different TTLs.
        let own =
            |rdata: &[u8]| if rrset.rtype == RecordType::RRSIG { ttl_of(node.rrsets(), rrset, rdata) } else { ttl };
        let records = self.in_order(rrset).map(|rdata| (rrset.rtype, own(rdata), rdata));
        self.push_records(section, owner, records)?;
        if self.signatures {
            let owner = OwnerName { place: u16::try_from(start).ok(), ..owner };
            self.push_signatures(section, owner, from).inspect_err(|Full| self.cut_back(start, counts))?;
        }
        self.placed.push(Placed { section, zone, rrset, owner_at: start as u16 });
        Ok(())
    }

    /// Writes the RRSIGs that cover an RRset. By itself, it costs nothing if the client wants none.
    #[inline(never)]
    fn push_signatures(&mut self, section: Section, owner: OwnerName<'_>, from: FoundRrset<'z>) -> Result<(), Full> {
        let FoundRrset { zone, node, rrset, ttl } = from;
        let made = zone.made_signatures(node, rrset);
        let signatures = node.signatures(rrset.rtype).chain(made.iter().map(|rdata| &rdata[..]));
        self.push_records(section, owner, signatures.map(|rdata| (RecordType::RRSIG, ttl, rdata)))
    }

    /// Writes all records of one owner, or none.
    pub(super) fn push_records<'r>(
        &mut self,
        section: Section,
        mut owner: OwnerName<'_>,
        records: impl IntoIterator<Item = (RecordType, u32, &'r [u8])>,
    ) -> Result<(), Full> {
        let (start, counts) = (self.bytes.len(), self.counts);
        for (rtype, ttl, rdata) in records {
            self.write_record(section, owner, rtype, ttl, rdata);
            if self.bytes.len() > self.limit {
                self.cut_back(start, counts);
                return Err(Full);
            }
            owner.place = owner.place.or(u16::try_from(start).ok());
        }
        Ok(())
    }

    /// Removes the last records. Names in them may stay remembered, because no more names are written.
    fn cut_back(&mut self, start: usize, counts: [u16; 3]) {
        self.bytes.truncate(start);
        self.counts = counts;
    }

    /// Whether the response has this RRset under this owner.
    pub(super) fn holds(&self, owner: &[u8], rrset: Rrset<'_>) -> bool {
        self.placed.iter().any(|placed| {
            std::ptr::eq(placed.rrset.as_wire(), rrset.as_wire())
                && name_at_equals(self.bytes, placed.owner_at.into(), owner, Case::Any)
        })
    }

    /// Whether the name at a position in the message equals this one.
    pub(super) fn has_name_at(&self, position: usize, name: &[u8]) -> bool {
        name_at_equals(self.bytes, position, name, Case::Any)
    }

    /// Leaves out the padding, because the response will become longer. Returns whether it needs any.
    pub(super) fn postpone_padding(&mut self) -> bool {
        self.opt.as_mut().is_some_and(|opt| std::mem::take(&mut opt.is_padded))
    }

    /// Writes the header, the OPT record and the TSIG record.
    pub(super) fn finish(&mut self) {
        if let Some(opt) = &self.opt {
            opt.write(self.bytes, self.rcode, self.limit + self.opt_len);
            self.counts[Section::Additional as usize] += 1;
        }
        if let Some((signature, now_s)) = &self.unknown_key {
            // With extremely long names there may be no room in a datagram. Over a stream there is (RFC 8945 §5.3).
            if self.bytes.len() + signature.bad_key_len() <= self.limit + self.opt_len {
                signature.write_bad_key(self.bytes, self.header.id, *now_s);
                self.counts[Section::Additional as usize] += 1;
            } else {
                self.truncated = true;
            }
        }
        let mut flags =
            FLAG_QR | u16::from(self.header.opcode) << 11 | self.header.copied_flags | self.rcode.to_int() & 0xf;
        if self.authoritative {
            flags |= FLAG_AA;
        }
        if self.truncated {
            flags |= FLAG_TC;
        }
        let questions = u16::from(!self.question_name.is_empty());
        let words = [self.header.id, flags, questions, self.counts[0], self.counts[1], self.counts[2]];
        for (place, word) in self.bytes.as_chunks_mut::<2>().0.iter_mut().zip(words) {
            *place = word.to_be_bytes();
        }
    }

    fn write_record(&mut self, section: Section, owner: OwnerName<'_>, rtype: RecordType, ttl: u32, rdata: &[u8]) {
        let [t0, t1] = rtype.0.to_be_bytes();
        let [c0, c1] = self.class.0.to_be_bytes();
        let [l0, l1, l2, l3] = ttl.to_be_bytes();
        let [r0, r1] = (rdata.len() as u16).to_be_bytes();
        match owner.place.and_then(|place| pointer_to(self.bytes, place)) {
            Some([p0, p1]) => {
                self.bytes.extend_from_slice(&[p0, p1, t0, t1, c0, c1, l0, l1, l2, l3, r0, r1]);
            }
            None => {
                self.begin_names();
                self.names.write(self.bytes, owner.wire, self.owner_case);
                self.bytes.extend_from_slice(&[t0, t1, c0, c1, l0, l1, l2, l3, r0, r1]);
            }
        }
        if is_compressible(rtype) {
            let start = self.bytes.len();
            self.write_names(rtype, rdata);
            let length = (self.bytes.len() - start) as u16;
            self.bytes[start - 2..start].copy_from_slice(&length.to_be_bytes());
        } else {
            self.bytes.extend_from_slice(rdata);
        }
        self.counts[section as usize] += 1;
    }

    /// Writes rdata with its names compressed.
    fn write_names(&mut self, rtype: RecordType, rdata: &[u8]) {
        self.begin_names();
        let mut rest = rdata;
        for field in shape(rtype) {
            match (field, wire_name_len(rest)) {
                (Field::CompressibleName, Ok(length)) => {
                    let (name, tail) = rest.split_at(length);
                    self.names.write(self.bytes, name, Case::Exact);
                    rest = tail;
                }
                (Field::U16, _) if rest.len() >= 2 => {
                    self.bytes.extend_from_slice(&rest[..2]);
                    rest = &rest[2..];
                }
                // The numbers after the names of an SOA.
                _ => break,
            }
        }
        self.bytes.extend_from_slice(rest);
    }

    /// Makes the question's name known to the compression when the first name is written.
    fn begin_names(&mut self) {
        if self.names.is_empty() {
            self.names.begin(self.limit);
            if !self.question_name.is_empty() {
                self.names.remember(HEADER_LEN, self.question_name);
            }
        }
    }
}

/// The TTL of a record. An RRSIG has the TTL of the RRset that it covers (RFC 4034 §3).
pub(super) fn ttl_of(mut rrsets: Rrsets<'_>, rrset: Rrset<'_>, rdata: &[u8]) -> u32 {
    let covered = match (rrset.rtype, rdata) {
        (RecordType::RRSIG, [t0, t1, ..]) => {
            let covered = RecordType(u16::from_be_bytes([*t0, *t1]));
            rrsets.find(|rrset| rrset.rtype == covered)
        }
        _ => None,
    };
    covered.unwrap_or(rrset).ttl
}
