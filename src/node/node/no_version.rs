//! The messages for a missing older version of a zone.

use grapevine_dns::zone::Name;

/// Why an older version of a zone is not found.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NoVersion {
    /// Nodes that are down or did not answer may have it. Try again when one returns.
    #[error(
        "no member that answers has serial {serial} of {zone} in its history, but {} may have it: start it if it is down, \
         or make the change in the current text, `grapevine zone show {zone}`", members.join(", ")
    )]
    Away {
        /// The zone.
        zone: Name,
        /// The serial as served.
        serial: u32,
        /// Names of these nodes, or their gossip addresses if the names are not known yet.
        members: Vec<String>,
    },
    /// The history of all members begins later.
    #[error(
        "serial {serial} of {zone} is older than the history that the members keep: make the change in the current text, \
         `grapevine zone show {zone}`"
    )]
    Pruned {
        /// The zone.
        zone: Name,
        /// The serial as served.
        serial: u32,
    },
    /// No member has ever served it.
    #[error(
        "no member has served this version of {zone} under serial {serial}: make the change in the current text, \
         `grapevine zone show {zone}`"
    )]
    Unknown {
        /// The zone.
        zone: Name,
        /// The serial as served.
        serial: u32,
    },
}
