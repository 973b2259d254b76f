//! The name of the zone that lists the cluster's zones.

use super::name::Name;

/// The metazone's name. It is under `.invalid` because it is not meant to be resolved (RFC 6761 §6.4).
pub fn metazone_name() -> Name {
    Name::from_valid_wire(b"\x07catalog\x09grapevine\x07invalid\0")
}
