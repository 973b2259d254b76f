//! Reads UPDATE messages (RFC 2136 §2, §3.1 to §3.4.1), and writes their responses.

use std::collections::{BTreeMap, BTreeSet};

use domain::base::iana::{Class, ExtendedErrorCode, Rcode, Rtype};
use domain::base::message::RecordSection;
use domain::base::name::ToName;
use domain::base::opt::ExtendedError;
use domain::base::rdata::ComposeRecordData;
use domain::base::record::ParsedRecord;
use domain::base::{Message, MessageBuilder};
use domain::rdata::AllRecordData;
use grapevine_dns::zone::{Change, Name, Prerequisite, Rdata, Record, RecordKey, RecordType, Soa, receivable};

/// The UDP payload size in responses to updates and NOTIFY messages.
pub const UDP_PAYLOAD: u16 = 1232;

/// The content of an UPDATE message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZoneUpdate {
    /// The zone.
    pub zone: Name,
    /// The prerequisites (RFC 2136 §2.4).
    pub prerequisites: Vec<Prerequisite>,
    /// The changes, one after another.
    pub changes: Vec<Change>,
    /// The serial of a new SOA record.
    pub serial: Option<u32>,
}

/// Why a message is not an update: the response code and a readable reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZoneUpdateError {
    /// The response code.
    pub rcode: Rcode,
    /// The reason.
    pub reason: &'static str,
}

fn refuse<T>(rcode: Rcode, reason: &'static str) -> Result<T, ZoneUpdateError> {
    Err(ZoneUpdateError { rcode, reason })
}

const MALFORMED: ZoneUpdateError = ZoneUpdateError { rcode: Rcode::FORMERR, reason: "the message is malformed" };

impl ZoneUpdate {
    /// Reads a message without its signature.
    pub fn read(message: &[u8]) -> Result<ZoneUpdate, ZoneUpdateError> {
        let message = Message::from_slice(message).map_err(|_| MALFORMED)?;
        let zone = message.sole_question().map_err(|_| MALFORMED)?;
        if zone.qtype() != Rtype::SOA {
            return refuse(Rcode::FORMERR, "the zone section must have the type SOA");
        }
        if zone.qclass() != Class::IN {
            return refuse(Rcode::NOTAUTH, "only class IN is served");
        }
        let zone = to_name(zone.qname())?;
        let prerequisites = read_prerequisites(&zone, message.answer().map_err(|_| MALFORMED)?)?;
        let mut update = ZoneUpdate { zone, prerequisites, changes: Vec::new(), serial: None };
        for record in message.authority().map_err(|_| MALFORMED)? {
            let change = update.change(&record.map_err(|_| MALFORMED)?)?;
            update.changes.extend(change);
        }
        Ok(update)
    }

    /// One record of the update section (RFC 2136 §2.5).
    fn change(&mut self, record: &ParsedRecord<'_, [u8]>) -> Result<Option<Change>, ZoneUpdateError> {
        let owner = owner_in(&self.zone, record)?;
        let (rtype, ttl) = (RecordType(record.rtype().to_int()), record.ttl().as_secs());
        let is_empty = ttl == 0 && record.rdlen() == 0;
        match record.class() {
            Class::ANY if !is_empty || rtype.is_meta() && rtype != RecordType::ANY => {
                refuse(Rcode::FORMERR, "a deletion of records has no TTL and no data")
            }
            Class::ANY if rtype == RecordType::ANY => Ok(Some(Change::RemoveOwner { owner })),
            Class::ANY => Ok(Some(Change::RemoveRrset { owner, rtype })),
            Class::NONE if ttl != 0 || rtype.is_meta() => refuse(Rcode::FORMERR, "a deletion of one record has no TTL"),
            // The SOA cannot be deleted (§3.4.2.4).
            Class::NONE if rtype == RecordType::SOA => Ok(None),
            Class::NONE => Ok(Some(Change::Remove(RecordKey { owner, rtype, rdata: rdata(record)? }))),
            Class::IN if rtype.is_meta() => refuse(Rcode::FORMERR, "this type cannot be added"),
            Class::IN if rtype == RecordType::SOA => {
                let data = rdata(record)?;
                let soa = Soa::from_rdata(ttl, data.as_wire()).filter(|_| owner == self.zone);
                self.serial = soa.as_ref().map(|soa| soa.serial).or(self.serial);
                Ok(soa.map(Change::Soa))
            }
            Class::IN => {
                let rdata = rdata(record)?;
                if receivable::refusal(rtype, rdata.as_wire()).is_some() {
                    return refuse(Rcode::REFUSED, "some secondaries would refuse the data of a record");
                }
                Ok(Some(Change::Add(Record { owner, rtype, ttl, rdata })))
            }
            _ => refuse(Rcode::FORMERR, "a record has another class than its zone"),
        }
    }
}

/// The prerequisite section (RFC 2136 §2.4).
fn read_prerequisites(zone: &Name, section: RecordSection<'_, [u8]>) -> Result<Vec<Prerequisite>, ZoneUpdateError> {
    let mut all = Vec::new();
    let mut exact = BTreeMap::<(Name, RecordType), BTreeSet<Rdata>>::new();
    for record in section {
        let record = record.map_err(|_| MALFORMED)?;
        let (owner, rtype) = (owner_in(zone, &record)?, RecordType(record.rtype().to_int()));
        if record.ttl().as_secs() != 0 || record.class() != Class::IN && record.rdlen() != 0 {
            return refuse(Rcode::FORMERR, "a prerequisite has no TTL, and no data unless it names exact records");
        }
        let is_any = rtype == RecordType::ANY;
        match record.class() {
            Class::ANY if is_any => all.push(Prerequisite::NameInUse(owner)),
            Class::ANY => all.push(Prerequisite::RrsetExists(owner, rtype)),
            Class::NONE if is_any => all.push(Prerequisite::NameNotInUse(owner)),
            Class::NONE => all.push(Prerequisite::RrsetMissing(owner, rtype)),
            Class::IN => drop(exact.entry((owner, rtype)).or_default().insert(rdata(&record)?)),
            _ => return refuse(Rcode::FORMERR, "a prerequisite has another class than its zone"),
        }
    }
    all.extend(exact.into_iter().map(|((owner, rtype), rdatas)| Prerequisite::RrsetIs(owner, rtype, rdatas)));
    Ok(all)
}

fn owner_in(zone: &Name, record: &ParsedRecord<'_, [u8]>) -> Result<Name, ZoneUpdateError> {
    let owner = to_name(&record.owner())?;
    if owner.is_at_or_below(zone) { Ok(owner) } else { refuse(Rcode::NOTZONE, "a name is not in the zone") }
}

fn to_name(name: &impl ToName) -> Result<Name, ZoneUpdateError> {
    Name::from_wire(name.to_vec().as_slice()).map_err(|_| MALFORMED)
}

/// A record of a message. `None` if it is malformed.
pub fn read_record(record: &ParsedRecord<'_, [u8]>) -> Option<Record> {
    let (rtype, ttl) = (RecordType(record.rtype().to_int()), record.ttl().as_secs());
    Some(Record { owner: to_name(&record.owner()).ok()?, rtype, ttl, rdata: rdata(record).ok()? })
}

/// The data of a record with uncompressed names.
fn rdata(record: &ParsedRecord<'_, [u8]>) -> Result<Rdata, ZoneUpdateError> {
    let data = record.to_record::<AllRecordData<_, _>>().ok().flatten().ok_or(MALFORMED)?;
    let mut wire = Vec::new();
    data.data().compose_rdata(&mut wire).map_err(|_| MALFORMED)?;
    grapevine_dns::zone::rdata::check(RecordType(record.rtype().to_int()), &wire).map_err(|_| MALFORMED)?;
    Ok(Rdata::new(wire))
}

/// The response to a message that is not an ordinary query. The reason is only for clients with EDNS (RFC 8914).
pub fn response(message: &[u8], rcode: Rcode, reason: &str) -> Option<Vec<u8>> {
    let message = Message::from_slice(message).ok()?;
    let mut response = MessageBuilder::new_vec().start_answer(message, rcode).ok()?.additional();
    if message.opt().is_some() {
        let error = ExtendedError::<Vec<u8>>::new_with_str(ExtendedErrorCode::OTHER, reason);
        let written = response.opt(|opt| {
            opt.set_udp_payload_size(UDP_PAYLOAD);
            if reason.is_empty() { Ok(()) } else { error.map_or(Ok(()), |error| opt.push(&error)) }
        });
        written.ok()?;
    }
    Some(response.finish())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use domain::base::{Name as WireName, Ttl};
    use domain::rdata::{A, Txt};

    use super::*;

    fn name(text: &str) -> WireName<Vec<u8>> {
        text.parse().expect("a name")
    }

    fn record(owner: &str, class: Class, ttl: u32) -> (WireName<Vec<u8>>, Class, Ttl, A) {
        (name(owner), class, Ttl::from_secs(ttl), A::from_octets(192, 0, 2, 1))
    }

    #[test]
    fn a_message_becomes_prerequisites_and_changes() {
        let mut message = MessageBuilder::new_vec().question();
        message.push((name("corp.example."), Rtype::SOA)).expect("it fits");
        let mut message = message.answer();
        message.push(record("www.corp.example.", Class::IN, 0)).expect("it fits");
        let mut message = message.authority();
        let text = Txt::<Vec<u8>>::build_from_slice(b"token").expect("short");
        message.push((name("_acme-challenge.corp.example."), Class::IN, Ttl::from_secs(60), text)).expect("it fits");
        message.push(record("www.corp.example.", Class::NONE, 0)).expect("it fits");
        let bytes = message.finish();
        let update = ZoneUpdate::read(&bytes).expect("an update");
        assert_eq!(update.zone.to_string(), "corp.example.");
        assert_matches!(&update.prerequisites[..], [Prerequisite::RrsetIs(_, RecordType::A, rdatas)] if rdatas.len() == 1
        );
        assert_matches!(&update.changes[..], [Change::Add(text), Change::Remove(_)] if text.ttl == 60);
        for length in 0..bytes.len() {
            assert!(ZoneUpdate::read(&bytes[..length]).is_err());
        }
    }

    #[test]
    fn errors_have_the_codes_of_the_rfc() {
        let read = |zone: &str, rtype, change| {
            let mut message = MessageBuilder::new_vec().question();
            message.push((name(zone), rtype)).expect("it fits");
            let mut message = message.authority();
            message.push(change).expect("it fits");
            ZoneUpdate::read(&message.finish()).map_err(|error| error.rcode)
        };
        let good = record("www.corp.example.", Class::IN, 60);
        assert!(read("corp.example.", Rtype::SOA, good.clone()).is_ok());
        assert_eq!(read("corp.example.", Rtype::A, good.clone()), Err(Rcode::FORMERR));
        assert_eq!(read("other.example.", Rtype::SOA, good), Err(Rcode::NOTZONE));
        assert_eq!(read("corp.example.", Rtype::SOA, record("corp.example.", Class::CH, 60)), Err(Rcode::FORMERR));
        assert_eq!(read("corp.example.", Rtype::SOA, record("corp.example.", Class::ANY, 0)), Err(Rcode::FORMERR));
        assert_eq!(read("corp.example.", Rtype::SOA, record("corp.example.", Class::NONE, 5)), Err(Rcode::FORMERR));
    }
}
