//! Hashed denial of existence (RFC 5155).

use grapevine_dns::zone::{Labels, MAX_NAME, Name, NameEntry, RecordType, Zone, nsec3_hash};

use super::message::{FoundRrset, Full, Message, Section};

/// A hash as a label of base32hex digits.
const LABEL: usize = 32;

/// The closest encloser proof (RFC 5155 §7.2.1): an ancestor exists, and the next name towards `name` does not. The
/// ancestor is the one at `encloser`, or with opt-out the closest one in the chain above it. Returns its position.
pub(super) fn push_closest_encloser<'z>(
    message: &mut Message<'z, '_>,
    zone: &'z Zone,
    name: &[u8],
    encloser: usize,
) -> Result<usize, Full> {
    let apex = name.len() - zone.origin().as_wire().len();
    let mut provable = encloser;
    while provable < apex && (provable == 0 || !has(zone, &name[provable..])) {
        provable += 1 + usize::from(name[provable]);
    }
    push(message, zone, &name[provable..])?;
    push(message, zone, next_closer(name, provable))?;
    Ok(provable)
}

/// Adds the NSEC3 that matches or covers the hash of a name.
pub(super) fn push<'z>(message: &mut Message<'z, '_>, zone: &'z Zone, name: &[u8]) -> Result<(), Full> {
    let Some((owner, node, _)) = at_or_before(zone, name) else { return Ok(()) };
    let Some(nsec3) = node.get(RecordType::NSEC3) else { return Ok(()) };
    message.push(Section::Authority, owner.as_wire().into(), FoundRrset::new(zone, node, nsec3))
}

/// Whether a name is in the chain.
pub(super) fn has(zone: &Zone, name: &[u8]) -> bool {
    at_or_before(zone, name).is_some_and(|(.., matches)| matches)
}

/// The NSEC3 owner at or before the hash of a name, and whether it matches the hash.
fn at_or_before<'z>(zone: &'z Zone, name: &[u8]) -> Option<(&'z Name, NameEntry<'z>, bool)> {
    let (hashed, length) = hashed_owner(zone, name)?;
    let (owner, node) = zone.nsec3_at_or_before(&hashed[..length])?;
    Some((owner, node, owner.as_wire() == &hashed[..length]))
}

/// The owner name and its length of the NSEC3 record that would match a name.
pub(super) fn hashed_owner(zone: &Zone, name: &[u8]) -> Option<([u8; MAX_NAME], usize)> {
    let &[_, _, i0, i1, salt_len, ref salt @ ..] = zone.nsec3_param()? else { return None };
    let hash = nsec3_hash(name, u16::from_be_bytes([i0, i1]), salt.get(..salt_len.into())?);
    let origin = zone.origin().as_wire();
    let mut wire = [0; MAX_NAME];
    wire[0] = LABEL as u8;
    data_encoding::BASE32HEX_NOPAD.encode_mut(&hash, wire.get_mut(1..=LABEL)?);
    wire[1..=LABEL].make_ascii_lowercase();
    let length = 1 + LABEL + origin.len();
    wire.get_mut(1 + LABEL..length)?.copy_from_slice(origin);
    Some((wire, length))
}

/// The ancestor of a name that has one label more than the one at `encloser`.
pub(super) fn next_closer(name: &[u8], encloser: usize) -> &[u8] {
    let start = Labels::of(name).rev().find(|&start| start < encloser);
    &name[start.unwrap_or(0)..]
}
