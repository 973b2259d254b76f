//! The zones that say what is blocked for whom. They have the addresses of clients and of private lists, so only clients
//! that may transfer them can query them.

use super::policy::{NamedRule, rule_for_name};
use crate::encryption::without_secrets;
use crate::zone::{RecordType, Zone, rdata};

/// The cluster's policy zone, and the domains with the zones of lists and groups, in wire form.
const POLICY: &[u8] = b"\x03rpz\0";
const LISTS: &[u8] = b"\x04list\0";
const GROUPS: &[u8] = b"\x05group\0";

/// Whether a name can be in such a zone. It is in wire form and lower case. Every query pays for this, and for no more.
#[inline]
pub(super) fn may_be_private(name: &[u8]) -> bool {
    name.ends_with(POLICY) || name.ends_with(LISTS) || name.ends_with(GROUPS)
}

/// Whether a name has a URL with a password or a token. Clients get it in transfers, and not for a query: programs on the
/// same machine may forward queries of others.
pub(super) fn has_secret(zone: &Zone, name: &[u8]) -> bool {
    let texts = zone.get(name).and_then(|node| node.get(RecordType::TXT));
    let mut texts = texts.into_iter().flat_map(|texts| texts.rdatas()).filter_map(rdata::joined_strings);
    texts.any(|text| without_secrets(&text) != text)
}

/// Whether a packed rule stands for the record at a name in a list's zone.
#[cold]
pub(super) fn is_packed(zone: &Zone, name: &[u8]) -> bool {
    let listed = [&name[..name.len() - zone.origin().as_wire().len()], b"\0"].concat();
    matches!(rule_for_name(zone, &[], &listed), Some(NamedRule::Packed(_)))
}
