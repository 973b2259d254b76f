//! The members of client groups, and their syntax.

use std::fmt;
use std::net::IpAddr;

use grapevine_dns::net::{HardwareAddress, network, unmapped};
use ipnet::IpNet;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The keyword for all devices without a name or a group.
const NEW: &str = "new";
/// The keyword that marks an exempt group in the zone `rpz`. No device has this name.
pub const EXEMPT: &str = "exempt";
/// The maximum name length of a device, a group or a list. It is used as a DNS label.
const MAX_NAME: usize = 63;

/// Clients that belong to a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum GroupMember {
    /// The client with this address, or all in this network. The host bits are zero.
    Network(IpNet),
    /// The device with this MAC address.
    Hardware(HardwareAddress),
    /// The device with this name.
    Device(String),
    /// All devices without a name or a group.
    New,
}

impl GroupMember {
    /// Parses `192.0.2.17`, `198.51.100.0/24`, `00:00:5e:00:53:01`, `kitchen-tablet` or `new`.
    pub fn read(text: &str) -> Option<GroupMember> {
        if let Some(network) = network(text) {
            return Some(GroupMember::Network(unmapped(network).trunc()));
        }
        if let Ok(hardware) = text.parse() {
            return Some(GroupMember::Hardware(hardware));
        }
        let name = text.to_ascii_lowercase();
        match is_short_name(&name) {
            true if name == NEW => Some(GroupMember::New),
            true => Some(GroupMember::Device(name)),
            false => None,
        }
    }

    /// The address, if it is a single one.
    pub fn address(&self) -> Option<IpAddr> {
        match self {
            GroupMember::Network(network) if network.prefix_len() == network.max_prefix_len() => Some(network.addr()),
            _ => None,
        }
    }

    /// Whether this member identifies one device: a MAC address, or a single IP address.
    pub fn is_single(&self) -> bool {
        matches!(self, GroupMember::Hardware(_)) || self.address().is_some()
    }

    /// The clients that both members have: the smaller of two nested networks, or the same device.
    pub fn intersection<'m>(&'m self, other: &'m GroupMember) -> Option<&'m GroupMember> {
        let contains = |outer: &GroupMember, inner: &GroupMember| match (outer, inner) {
            (GroupMember::Network(outer), GroupMember::Network(inner)) => outer.contains(inner),
            _ => outer == inner,
        };
        contains(self, other).then_some(other).or(contains(other, self).then_some(self))
    }

    /// The text as users write it: a single address has no prefix.
    pub fn short_text(&self) -> String {
        self.address().map_or_else(|| self.to_string(), |address| address.to_string())
    }
}

impl fmt::Display for GroupMember {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            GroupMember::Network(network) => network.fmt(f),
            GroupMember::Hardware(hardware) => hardware.fmt(f),
            GroupMember::Device(name) => f.write_str(name),
            GroupMember::New => f.write_str(NEW),
        }
    }
}

impl Serialize for GroupMember {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for GroupMember {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        GroupMember::read(&String::deserialize(deserializer)?).ok_or_else(|| de::Error::custom("not a client"))
    }
}

/// Checks the name of a device, a list or a group.
pub fn check_short_name(name: &str) -> Result<(), InvalidShortName> {
    if is_short_name(name) { Ok(()) } else { Err(InvalidShortName) }
}

/// Whether a device, a list or a group can have this name: letters, digits and hyphens.
pub fn is_short_name(name: &str) -> bool {
    (1..=MAX_NAME).contains(&name.len()) && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}

/// The name of a group, a list or a device is invalid.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("use up to 63 letters, digits and hyphens for the names of groups, lists and devices")]
pub struct InvalidShortName;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_an_address_a_network_or_a_device() {
        let shown = |text: &str| GroupMember::read(text).map(|member| member.to_string());
        for (text, expected) in [
            ("192.0.2.17", "192.0.2.17/32"),
            ("192.0.2.17/24", "192.0.2.0/24"),
            ("::ffff:192.0.2.17", "192.0.2.17/32"),
            ("2001:DB8::17", "2001:db8::17/128"),
            ("00-00-5E-00-53-01", "00:00:5e:00:53:01"),
            ("Kitchen-Tablet", "kitchen-tablet"),
            ("New", "new"),
        ] {
            assert_eq!(shown(text).as_deref(), Some(expected), "{text}");
            assert_eq!(GroupMember::read(expected), GroupMember::read(text));
        }
        for text in ["", "a b", "tablet.lan", "192.0.2.1,192.0.2.2", "t\u{e4}blet", &"x".repeat(64)] {
            assert_eq!(GroupMember::read(text), None, "{text}");
        }
    }
}
