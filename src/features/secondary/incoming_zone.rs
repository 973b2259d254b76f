//! Assembles a zone from the records of a transfer (RFC 5936, RFC 1995).
//!
//! Like BIND, Knot and NSD, it skips records that no zone can hold, such as out-of-zone glue, and accepts the rest.

use std::fmt;

use grapevine_dns::text::and_more;
use grapevine_dns::zone::{Name, Record, RecordType, Soa, Zone, ZoneContent, serial_gt};

/// The maximum number of records in a first transfer. A primary could send records for ever.
const MAX_RECORDS: usize = 20_000_000;
/// In one later transfer a zone may grow to ten times its size and by this many records.
const MAX_GROWTH: usize = 1_000_000;

/// The remedy in the message about a serial that decreased.
const WAY_OUT: &str = "raise it at the primary, or delete the zone here and mirror it again";

/// Why a transfer yields no zone.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum IncomingError {
    /// The first record is not the zone's SOA.
    #[error("the transfer does not begin with the SOA of the zone")]
    NoSoa,
    /// The IXFR is not based on the version that is served here.
    #[error("the difference does not fit the version that is served here")]
    Unfit,
    /// The first record belongs to another zone.
    #[error("{0} is not in the zone")]
    Outside(Name),
    /// The zone has no NS record.
    #[error("the zone has no NS record")]
    NoServer,
    /// There are too many records.
    #[error("the transfer did not end after {0} records")]
    Endless(usize),
    /// The serial is lower than the one served.
    #[error("serial {given} is lower than {served}, which is served: {WAY_OUT}")]
    Older {
        /// The serial of the primary.
        given: u32,
        /// The serial here.
        served: u32,
    },
}

/// The stage of a transfer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// Nothing was received.
    Begin,
    /// The SOA was received. The next record shows whether the whole zone follows.
    Second,
    /// The records of the whole zone.
    Whole,
    /// The records that an IXFR step removes.
    Removed,
    /// The records that the IXFR step to this serial adds.
    Added(u32),
    End,
    /// The primary has nothing newer.
    Unchanged,
}

/// A zone that is being transferred.
#[derive(Debug)]
pub(super) struct IncomingZone<'z> {
    origin: Name,
    served: Option<&'z Zone>,
    stage: Stage,
    /// The records so far, with the first SOA of the transfer.
    content: Option<ZoneContent>,
    /// The number of further records that are accepted.
    left: usize,
    left_out: SkippedRecords,
}

/// The skipped records of a transfer, which no zone can hold.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct SkippedRecords {
    count: usize,
    first: String,
}

impl fmt::Display for SkippedRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.first)?;
        f.write_str(&and_more(self.count.saturating_sub(1)))
    }
}

/// A complete transfer.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Received {
    pub(super) zone: Zone,
    /// The skipped records.
    pub(super) left_out: Option<SkippedRecords>,
}

impl<'z> IncomingZone<'z> {
    /// `served` is the version that this node already has.
    pub(super) fn new(origin: Name, served: Option<&'z Zone>) -> IncomingZone<'z> {
        let (left, left_out) = (most_records(served), SkippedRecords::default());
        IncomingZone { origin, served, stage: Stage::Begin, content: None, left, left_out }
    }

    /// Whether the last record was received.
    pub(super) fn is_complete(&self) -> bool {
        matches!(self.stage, Stage::End | Stage::Unchanged)
    }

    /// Whether nothing but a newer SOA was received.
    pub(super) fn has_only_soa(&self) -> bool {
        matches!(self.stage, Stage::Second)
    }

    /// Notes the end of the first message. If it has only the SOA that is served, there is nothing newer (RFC 1995 §2).
    /// PowerDNS also sends a newer SOA alone, and then the zone.
    pub(super) fn end_of_first_message(&mut self) {
        let served = self.served.map(|zone| zone.soa().serial);
        if self.has_only_soa() && self.content.as_ref().map(|content| content.soa.serial) == served {
            self.stage = Stage::Unchanged;
        }
    }

    /// The version in a complete transfer. `None` if there is nothing newer.
    pub(super) fn finish(self) -> Result<Option<Received>, IncomingError> {
        let Some(content) = self.content.filter(|_| self.stage != Stage::Unchanged) else { return Ok(None) };
        if !content.rrsets.contains_key(&(self.origin, RecordType::NS)) {
            return Err(IncomingError::NoServer);
        }
        let zone = Zone::from_content(&content);
        Ok(Some(Received { zone, left_out: Some(self.left_out).filter(|left_out| left_out.count > 0) }))
    }

    /// Skips a record that no zone can hold.
    pub(super) fn leave_out(&mut self, owner: &Name, rtype: RecordType) -> Result<(), IncomingError> {
        self.count()?;
        if self.left_out.count == 0 {
            self.left_out.first = format!("{owner} {rtype}");
        }
        self.left_out.count += 1;
        Ok(())
    }

    fn count(&mut self) -> Result<(), IncomingError> {
        self.left = self.left.checked_sub(1).ok_or_else(|| IncomingError::Endless(most_records(self.served)))?;
        Ok(())
    }

    /// Adds the next record.
    pub(super) fn take(&mut self, record: Record) -> Result<(), IncomingError> {
        let is_outside = !record.owner.is_at_or_below(&self.origin);
        if is_outside && matches!(self.stage, Stage::Begin) {
            return Err(IncomingError::Outside(record.owner));
        }
        let is_stray_soa = record.rtype == RecordType::SOA && record.owner != self.origin && self.content.is_some();
        if is_outside || is_stray_soa || record.rtype.is_meta() || record.rtype == RecordType::RESERVED {
            return self.leave_out(&record.owner, record.rtype);
        }
        self.count()?;
        let soa = (record.rtype == RecordType::SOA && record.owner == self.origin)
            .then(|| Soa::from_rdata(record.ttl, record.rdata.as_wire()).ok_or(IncomingError::NoSoa))
            .transpose()?;
        let Some(content) = &mut self.content else { return self.begin(soa.ok_or(IncomingError::NoSoa)?) };
        match (self.stage, soa.map(|soa| soa.serial)) {
            // The difference begins with the version that is here.
            (Stage::Second, Some(serial)) if serial != content.soa.serial => {
                let served = self.served.filter(|zone| zone.soa().serial == serial).ok_or(IncomingError::Unfit)?;
                *content = ZoneContent { soa: content.soa.clone(), ..served.to_content() };
                self.stage = Stage::Removed;
            }
            (Stage::Second | Stage::Whole, Some(_)) => self.stage = Stage::End,
            (Stage::Removed, Some(serial)) => self.stage = Stage::Added(serial),
            // Each difference begins with the version that the one before it ends with.
            (Stage::Added(reached), Some(serial)) if serial != reached => return Err(IncomingError::Unfit),
            (Stage::Added(_), Some(serial)) if serial == content.soa.serial => self.stage = Stage::End,
            (Stage::Added(_), Some(_)) => self.stage = Stage::Removed,
            (Stage::Second | Stage::Whole, None) => {
                content.add(record);
                self.stage = Stage::Whole;
            }
            (Stage::Added(_), None) => {
                content.add(record);
            }
            (Stage::Removed, None) => {
                if !content.remove(record.key()) {
                    return Err(IncomingError::Unfit);
                }
            }
            (Stage::Begin | Stage::End | Stage::Unchanged, _) => {}
        }
        Ok(())
    }

    fn begin(&mut self, soa: Soa) -> Result<(), IncomingError> {
        let served = self.served.map(|zone| zone.soa().serial);
        if let Some(served) = served.filter(|&served| serial_gt(served, soa.serial)) {
            return Err(IncomingError::Older { given: soa.serial, served });
        }
        (self.content, self.stage) = (Some(ZoneContent::new(self.origin.clone(), soa)), Stage::Second);
        Ok(())
    }
}

fn most_records(served: Option<&Zone>) -> usize {
    served.map_or(MAX_RECORDS, |zone| (10 * zone.record_count() + MAX_GROWTH).min(MAX_RECORDS))
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::Rdata;

    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn soa_of(serial: u32) -> Soa {
        let nobody = Rdata::new(name("nobody.invalid.").as_wire());
        Soa { ttl: 60, mname: nobody.clone(), rname: nobody, serial, refresh: 1, retry: 1, expire: 1, minimum: 1 }
    }

    fn soa(serial: u32) -> Record {
        let rdata = soa_of(serial).to_rdata();
        Record { owner: name("corp.example."), rtype: RecordType::SOA, ttl: 60, rdata }
    }

    fn a(owner: &str, last: u8) -> Record {
        Record { owner: name(owner), rtype: RecordType::A, ttl: 60, rdata: Rdata::new([192, 0, 2, last].as_slice()) }
    }

    fn transfer(served: Option<&Zone>, records: Vec<Record>) -> Result<Option<(u32, usize)>, IncomingError> {
        let mut incoming = IncomingZone::new(name("corp.example."), served);
        for (number, record) in records.into_iter().enumerate() {
            incoming.take(record)?;
            if number == 0 {
                incoming.end_of_first_message();
            }
        }
        assert!(incoming.is_complete());
        Ok(incoming.finish()?.map(|received| (received.zone.soa().serial, received.zone.record_count())))
    }

    fn ns() -> Record {
        let owner = name("corp.example.");
        Record { rdata: Rdata::new(owner.as_wire()), owner, rtype: RecordType::NS, ttl: 60 }
    }

    #[test]
    fn a_transfer_without_an_end_is_given_up() {
        let served = Zone::from_content(&ZoneContent::new(name("corp.example."), soa_of(7)));
        let mut incoming = IncomingZone::new(name("corp.example."), Some(&served));
        incoming.take(soa(8)).expect("it is newer");
        let host = a("w.corp.example.", 1);
        let error = (0..2 * MAX_GROWTH).find_map(|_| incoming.take(host.clone()).err());
        assert_eq!(error, Some(IncomingError::Endless(MAX_GROWTH + 10)));
    }

    #[test]
    fn a_zone_comes_as_a_whole_or_as_differences() {
        let [w, x, y] = ["w.corp.example.", "x.corp.example.", "y.corp.example."];
        assert_eq!(transfer(None, vec![soa(7), ns(), a(w, 1), a(x, 2), soa(7)]), Ok(Some((7, 4))));
        let mut first = IncomingZone::new(name("corp.example."), None);
        [soa(7), ns(), a(w, 1), a(x, 2), soa(7)].into_iter().for_each(|record| first.take(record).expect("it fits"));
        let served = first.finish().expect("it is complete").expect("it is newer").zone;
        let steps = vec![soa(9), soa(7), a(w, 1), soa(8), a(y, 3), soa(8), a(y, 3), soa(9), a(w, 5), a(y, 4), soa(9)];
        assert_eq!(transfer(Some(&served), steps), Ok(Some((9, 5))));
        assert_eq!(transfer(Some(&served), vec![soa(7)]), Ok(None));
        assert_eq!(transfer(Some(&served), vec![soa(9), ns(), a(w, 5), soa(9)]), Ok(Some((9, 3))));
        assert_eq!(transfer(Some(&served), vec![soa(9), soa(6), soa(9), soa(9)]), Err(IncomingError::Unfit));
        assert_eq!(transfer(Some(&served), vec![soa(9), soa(7), a(w, 9)]), Err(IncomingError::Unfit));
        let gap = vec![soa(9), soa(7), a(w, 1), soa(8), soa(10), soa(9), soa(9)];
        assert_eq!(transfer(Some(&served), gap), Err(IncomingError::Unfit));
        assert_eq!(transfer(Some(&served), vec![soa(6)]), Err(IncomingError::Older { given: 6, served: 7 }));
        assert_eq!(transfer(None, vec![a(w, 1)]), Err(IncomingError::NoSoa));
        assert_eq!(transfer(None, vec![a("other.", 1)]), Err(IncomingError::Outside(name("other."))));
        assert_eq!(transfer(None, vec![soa(7), a(w, 1), soa(7)]), Err(IncomingError::NoServer));
    }

    #[test]
    fn an_soa_below_the_apex_is_left_out() {
        let stray = Record { owner: name("x.corp.example."), ..soa(3) };
        assert_eq!(transfer(None, vec![soa(7), ns(), stray.clone(), soa(7)]), Ok(Some((7, 2))));
        assert_eq!(transfer(None, vec![stray]), Err(IncomingError::NoSoa));
    }

    #[test]
    fn records_that_no_zone_can_have_are_left_out_and_counted() {
        let outside = a("ns1.other.example.", 1);
        let query = Record { rtype: RecordType::AXFR, ..a("w.corp.example.", 1) };
        let mut incoming = IncomingZone::new(name("corp.example."), None);
        for record in [soa(7), outside.clone(), ns(), a("w.corp.example.", 1), query, outside.clone(), soa(7)] {
            incoming.take(record).expect("the others are taken");
        }
        let received = incoming.finish().expect("it is complete").expect("it is newer");
        assert_eq!(received.zone.record_count(), 3);
        assert_eq!(received.left_out.expect("three").to_string(), "ns1.other.example. A and 2 more");
        // Differences to such a version name them as well.
        let steps = vec![soa(8), soa(7), outside.clone(), soa(8), outside, a("x.corp.example.", 2), soa(8)];
        assert_eq!(transfer(Some(&received.zone), steps), Ok(Some((8, 4))));
    }
}
