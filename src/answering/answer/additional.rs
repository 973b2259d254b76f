//! The additional section: addresses of the names in the answer, and for NAPTR also SRV records.

use grapevine_dns::zone::rdata::is_compressible;
use grapevine_dns::zone::{NameEntry, RecordType, Zone, is_wire_at_or_below, wire_name_len};

use super::lookup::{self, Found};
use super::message::{FoundRrset, Full, Message, Placed, Section};
use super::name_buf::NameBuf;

/// The types added for most names.
const ADDRESSES: &[RecordType] = &[RecordType::A, RecordType::AAAA];

/// Adds the records that the RRsets of the response refer to, as long as there is room. They are optional, so the
/// response is not marked as truncated without them (RFC 2181 §9).
pub(super) fn add<'z: 'q, 'q>(message: &mut Message<'z, 'q>) {
    if message.minimal && !message.has_authority() {
        return;
    }
    let mut index = 0;
    while index < message.placed.len() {
        let placed = message.placed[index];
        // Records in this section are not followed, except SRV, which a NAPTR led to.
        let points_on = placed.section != Section::Additional || placed.rrset.rtype == RecordType::SRV;
        // A minimal response has addresses only for the name servers of a referral.
        if points_on
            && (!message.minimal || placed.section == Section::Authority)
            && add_all_pointed(message, placed).is_err()
        {
            return;
        }
        index += 1;
    }
}

/// Adds the records that an RRset refers to.
fn add_all_pointed<'z: 'q, 'q>(message: &mut Message<'z, 'q>, placed: Placed<'z>) -> Result<(), Full> {
    let mut record = placed.start();
    for rdata in message.in_order(placed.rrset) {
        let place = message.rdata_of(record);
        add_pointed(message, placed, rdata, place)?;
        record = place.map_or(record, |place| message.after_rdata(place));
    }
    Ok(())
}

/// Adds the records that one record refers to. Its data is at `place` in the message.
fn add_pointed<'z: 'q, 'q>(
    message: &mut Message<'z, 'q>,
    placed: Placed<'z>,
    rdata: &'z [u8],
    place: Option<u16>,
) -> Result<(), Full> {
    let rtype = placed.rrset.rtype;
    let Some((at, name, rtypes)) = pointer(rtype, rdata) else { return Ok(()) };
    // A service binding to the root refers to its own owner; an alias to the root means that there is no service (RFC
    // 9460 §2.5).
    let owner = name == [0] && matches!(rtype, RecordType::SVCB | RecordType::HTTPS);
    if owner && rdata.starts_with(&[0, 0]) {
        return Ok(());
    }
    // Compression may only point to names in types that may be compressed, because other software does not look for
    // names in other rdata.
    let place = place.filter(|_| is_compressible(rtype)).and_then(|place| place.checked_add(at as u16));
    let name = if owner { message.owner_of(placed) } else { NameBuf::new(name, place) };
    add_rrsets(message, placed.zone, &name, rtypes, rtype == RecordType::NS)
}

/// Adds the addresses that a referral needs: those of name servers at or below the cut (RFC 9471 §3.1). Without room
/// for them the response is truncated. [`add`] adds all others.
pub(super) fn add_glue<'z: 'q, 'q>(message: &mut Message<'z, 'q>) -> Result<(), Full> {
    if !message.has_authority() {
        return Ok(());
    }
    for index in 0..message.placed.len() {
        let placed = message.placed[index];
        if placed.section != Section::Authority || placed.rrset.rtype != RecordType::NS {
            continue;
        }
        let cut = message.owner_of(placed);
        if cut.lower() == placed.zone.origin().as_wire() {
            continue;
        }
        let mut record = placed.start();
        for rdata in message.in_order(placed.rrset) {
            let place = message.rdata_of(record);
            let name = NameBuf::new(rdata, place);
            if is_wire_at_or_below(name.lower(), cut.lower()) {
                add_rrsets(message, placed.zone, &name, ADDRESSES, true)?;
            }
            record = place.map_or(record, |place| message.after_rdata(place));
        }
    }
    Ok(())
}

/// Adds a name's RRsets of these types. Occluded ones are added only as glue.
fn add_rrsets<'z>(
    message: &mut Message<'z, '_>,
    zone: &'z Zone,
    name: &NameBuf<'_>,
    rtypes: &[RecordType],
    glue: bool,
) -> Result<(), Full> {
    let Some(node) = node_of(zone, name, glue) else { return Ok(()) };
    for rrset in rtypes.iter().filter_map(|&rtype| node.get(rtype)) {
        message.push(Section::Additional, name.owner(), FoundRrset::new(zone, node, rrset))?;
    }
    Ok(())
}

/// The data of a name in rdata, if the name is in the zone.
fn node_of<'z>(zone: &'z Zone, name: &NameBuf<'_>, glue: bool) -> Option<NameEntry<'z>> {
    if !is_wire_at_or_below(name.lower(), zone.origin().as_wire()) {
        return None;
    }
    match lookup::find(zone, name, RecordType::A) {
        Found::Exact(node) | Found::Wildcard { node, .. } => Some(node),
        Found::Delegation { cut, .. } if glue => lookup::find_glue(zone, name.lower(), cut),
        _ => None,
    }
}

/// The position and the bytes of the name in a record's data, and the types to add for it.
fn pointer(rtype: RecordType, rdata: &[u8]) -> Option<(usize, &[u8], &'static [RecordType])> {
    use RecordType as T;
    let (at, wanted): (usize, &'static [RecordType]) = match rtype {
        T::NS | T::MB | T::MD | T::MF => (0, ADDRESSES),
        T::MX | T::KX | T::AFSDB | T::RT => (2, ADDRESSES),
        T::SVCB => (2, &[T::A, T::AAAA, T::SVCB]),
        T::HTTPS => (2, &[T::A, T::AAAA, T::HTTPS]),
        T::LP => (2, &[T::L32, T::L64]),
        T::SRV => (6, ADDRESSES),
        T::NAPTR => naptr_pointer(rdata)?,
        _ => return None,
    };
    let name = rdata.get(at..)?;
    let name = &name[..wire_name_len(name).ok()?];
    Some((at, name, wanted))
}

/// The position of a NAPTR's replacement, and the types that its flags refer to (RFC 3403 §4.1, RFC 3958 §2.2).
fn naptr_pointer(rdata: &[u8]) -> Option<(usize, &'static [RecordType])> {
    let mut at = 4;
    let flags = rdata.get(5..5 + usize::from(*rdata.get(4)?))?;
    for _ in 0..3 {
        at += 1 + usize::from(*rdata.get(at)?);
    }
    let wanted: &[RecordType] = match flags {
        [b's' | b'S'] => &[RecordType::SRV],
        [b'a' | b'A'] => ADDRESSES,
        _ => return None,
    };
    Some((at, wanted))
}
