//! Authenticated denial of existence from the NSEC (RFC 4035 §3.1.3) or NSEC3 (RFC 5155 §7.2) records of a signed zone.
//! The functions add nothing if the client does not want DNSSEC, or the zone has no such records.

use grapevine_dns::zone::{MAX_NAME, RecordType, WILDCARD, Zone};

use super::message::{FoundRrset, Full, Message, Section};
use super::nsec3;

/// The records by which a zone proves that something does not exist.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Chain {
    None,
    Nsec,
    Nsec3,
}

/// The zone's chain for this client.
fn chain(message: &Message<'_, '_>, zone: &Zone) -> Chain {
    match message.signatures {
        true if zone.has_nsec3() => Chain::Nsec3,
        true if zone.has_nsec() => Chain::Nsec,
        _ => Chain::None,
    }
}

/// Proves NODATA, NXDOMAIN or a missing DS. With `encloser`, its closest existing ancestor, the name does not exist, and the
/// wildcard there is missing or lacks the type.
pub(super) fn of_name_or_type<'z>(
    message: &mut Message<'z, '_>,
    zone: &'z Zone,
    name: &[u8],
    encloser: Option<usize>,
) -> Result<(), Full> {
    match (chain(message, zone), encloser) {
        (Chain::None, _) => Ok(()),
        (Chain::Nsec, None) => push_nsec(message, zone, name),
        (Chain::Nsec, Some(encloser)) => {
            push_nsec(message, zone, name)?;
            with_wildcard(&name[encloser..], |wildcard| push_nsec(message, zone, wildcard))
        }
        (Chain::Nsec3, None) if nsec3::has(zone, name) => nsec3::push(message, zone, name),
        // Opt-out left an insecure delegation, or an empty non-terminal above such delegations, out of the chain. Its
        // ancestors prove that (RFC 5155 §7.2.4, §7.2.7).
        (Chain::Nsec3, None) => nsec3::push_closest_encloser(message, zone, name, 0).map(drop),
        (Chain::Nsec3, Some(encloser)) => {
            let encloser = nsec3::push_closest_encloser(message, zone, name, encloser)?;
            with_wildcard(&name[encloser..], |wildcard| nsec3::push(message, zone, wildcard))
        }
    }
}

/// Proves that no name exists that is closer than the wildcard below `encloser`, from which the answer was made.
pub(super) fn of_closer_name<'z>(
    message: &mut Message<'z, '_>,
    zone: &'z Zone,
    name: &[u8],
    encloser: usize,
) -> Result<(), Full> {
    match chain(message, zone) {
        Chain::None => Ok(()),
        Chain::Nsec => push_nsec(message, zone, name),
        Chain::Nsec3 => nsec3::push(message, zone, nsec3::next_closer(name, encloser)),
    }
}

/// Adds the NSEC that matches or covers a name.
fn push_nsec<'z>(message: &mut Message<'z, '_>, zone: &'z Zone, name: &[u8]) -> Result<(), Full> {
    let Some((owner, node)) = zone.nsec_at_or_before(name) else { return Ok(()) };
    let Some(nsec) = node.get(RecordType::NSEC) else { return Ok(()) };
    message.push(Section::Authority, owner.as_wire().into(), FoundRrset::new(zone, node, nsec))
}

/// Calls `then` with the wildcard below a name, unless that name would be too long.
fn with_wildcard(encloser: &[u8], then: impl FnOnce(&[u8]) -> Result<(), Full>) -> Result<(), Full> {
    let mut wire = [0; MAX_NAME];
    let length = 2 + encloser.len();
    match wire.get_mut(2..length) {
        Some(place) => place.copy_from_slice(encloser),
        None => return Ok(()),
    }
    wire[..2].copy_from_slice(WILDCARD);
    then(&wire[..length])
}
