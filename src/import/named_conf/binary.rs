//! BIND's binary files: zones in the format `raw`, and journals, which have the dynamic updates that are not in the zone's file yet.
//!
//! No document specifies them. The layouts are those of `lib/dns/master.c` and `lib/dns/journal.c` in BIND 9.18.

use grapevine_dns::zone::{Name, Rdata, Record, RecordType, Soa, ZoneContent, wire_name_len};

/// The length of a journal's header. The index follows it.
const JOURNAL_HEADER: usize = 64;
/// The number of the format `raw` in a file's header.
const RAW: u32 = 2;

/// Why a binary file cannot be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BinaryError {
    /// It has another format.
    #[error("it is damaged, or has an unknown format")]
    Malformed,
    /// The journal does not continue the zone with this serial.
    #[error("it does not continue the zone's file, which has serial {0}")]
    OutOfSync(u32),
}

/// The zone in a file of the format `raw`.
pub fn read_raw(file: &[u8], origin: &Name) -> Result<ZoneContent, BinaryError> {
    let records = raw_records(Reader(file)).ok_or(BinaryError::Malformed)?;
    let (soas, others): (Vec<_>, Vec<_>) = records.into_iter().partition(|record| record.rtype == RecordType::SOA);
    let soa = soas.iter().find(|soa| soa.owner == *origin).and_then(soa_of).ok_or(BinaryError::Malformed)?;
    let mut content = ZoneContent::new(origin.clone(), soa);
    for record in others.into_iter().filter(|record| record.owner.is_at_or_below(origin)) {
        content.add(record);
    }
    Ok(content)
}

fn raw_records(mut file: Reader<'_>) -> Option<Vec<Record>> {
    let [format, version] = [file.u32()?, file.u32()?];
    if format != RAW || version > 1 {
        return None;
    }
    // The time of the dump, and in version 1 flags, a serial and the time of a transfer.
    file.bytes(if version == 0 { 4 } else { 16 })?;
    let mut records = Vec::new();
    while !file.0.is_empty() {
        // The length includes its own four bytes.
        let length = file.u32()?.checked_sub(4)?;
        let mut rrset = Reader(file.bytes(length as usize)?);
        let [_class, rtype, _covered] = [rrset.u16()?, rrset.u16()?, rrset.u16()?];
        let [ttl, count] = [rrset.u32()?, rrset.u32()?];
        let owner = Name::from_wire(rrset.counted()?).ok()?;
        for _ in 0..count {
            records.push(Record {
                owner: owner.clone(),
                rtype: RecordType(rtype),
                ttl,
                rdata: Rdata::new(rrset.counted()?),
            });
        }
    }
    Some(records)
}

/// A zone after the updates in its journal that are newer than its serial.
pub fn apply_journal(mut zone: ZoneContent, journal: &[u8]) -> Result<ZoneContent, BinaryError> {
    let serial = zone.soa.serial;
    let updates = updates(journal).ok_or(BinaryError::Malformed)?;
    if updates.last().is_none_or(|last| last.after.serial == serial) {
        return Ok(zone);
    }
    let first = updates.iter().position(|update| update.before == serial).ok_or(BinaryError::OutOfSync(serial))?;
    for Update { removed, added, after, .. } in updates.into_iter().skip(first) {
        for record in removed {
            if !zone.remove(record.key()) {
                return Err(BinaryError::OutOfSync(serial));
            }
        }
        for record in added {
            if !record.owner.is_at_or_below(&zone.origin) {
                return Err(BinaryError::OutOfSync(serial));
            }
            zone.add(record);
        }
        zone.soa = after;
    }
    Ok(zone)
}

/// One transaction of a journal. As in IXFR, a change of a TTL removes and adds the whole RRset.
struct Update {
    /// The serial that it applies to.
    before: u32,
    removed: Vec<Record>,
    added: Vec<Record>,
    after: Soa,
}

fn updates(journal: &[u8]) -> Option<Vec<Update>> {
    // BIND creates the file before it writes the header.
    if journal.is_empty() {
        return Some(Vec::new());
    }
    let mut header = Reader(journal.get(..JOURNAL_HEADER)?);
    let has_counts = match header.bytes(16)? {
        b";BIND LOG V9\n\0\0\0" => false,
        b";BIND LOG V9.2\n\0" => true,
        _ => return None,
    };
    let [mut serial, begin, _, end] = [header.u32()?, header.u32()?, header.u32()?, header.u32()?];
    // Bytes behind the end belong to a transaction that was not committed.
    let (mut rest, mut updates) = (Reader(journal.get(begin as usize..end as usize)?), Vec::new());
    while !rest.0.is_empty() {
        let length = rest.u32()?;
        let _count = if has_counts { rest.u32()? } else { 0 };
        let [before, after] = [rest.u32()?, rest.u32()?];
        let update = update(Reader(rest.bytes(length as usize)?))?;
        if (before, update.before, update.after.serial) != (serial, serial, after) {
            return None;
        }
        serial = after;
        updates.push(update);
    }
    Some(updates)
}

fn update(mut transaction: Reader<'_>) -> Option<Update> {
    let mut records = Vec::new();
    while !transaction.0.is_empty() {
        let length = transaction.u32()?;
        let mut record = Reader(transaction.bytes(length as usize)?);
        let owner = Name::from_wire(record.bytes(wire_name_len(record.0).ok()?)?).ok()?;
        let ([rtype, _class], ttl) = ([record.u16()?, record.u16()?], record.u32()?);
        records.push(Record { owner, rtype: RecordType(rtype), ttl, rdata: Rdata::new(record.counted()?) });
    }
    let second_soa = records.iter().rposition(|record| record.rtype == RecordType::SOA).filter(|at| *at > 0)?;
    let added = records.split_off(second_soa + 1);
    let (after, before) = (soa_of(&records.pop()?)?, soa_of(&records.remove(0))?.serial);
    Some(Update { before, removed: records, added, after })
}

fn soa_of(record: &Record) -> Option<Soa> {
    Soa::from_rdata(record.ttl, record.rdata.as_wire()).filter(|_| record.rtype == RecordType::SOA)
}

/// The unread part of a file. Numbers are in network byte order.
struct Reader<'b>(&'b [u8]);

impl<'b> Reader<'b> {
    fn bytes(&mut self, length: usize) -> Option<&'b [u8]> {
        self.0.split_off(..length)
    }

    fn u16(&mut self) -> Option<u16> {
        Some(u16::from_be_bytes(self.bytes(2)?.try_into().ok()?))
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.bytes(4)?.try_into().ok()?))
    }

    /// The bytes behind a 16-bit length.
    fn counted(&mut self) -> Option<&'b [u8]> {
        let length = self.u16()?;
        self.bytes(length.into())
    }
}
