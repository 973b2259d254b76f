//! The changes that the replica wants the node to make.

use grapevine_dns::zone::Name;

/// An edit that the replica needs this node to make.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Wanted {
    /// Raise the serial of the zone's new incarnation, so that it can be served here.
    Raise {
        /// The zone.
        zone: Name,
        /// The least serial.
        serial: u32,
    },
    /// Note that a deleted zone had a higher serial here than its stub says.
    Remember {
        /// The zone.
        zone: Name,
        /// The last serial here.
        serial: u64,
    },
    /// Remove versions of a whole zone from the metazone that lost to the one served.
    DropOutdated {
        /// The zone.
        zone: Name,
    },
    /// Remove records that a merge has brought back.
    Withdraw {
        /// The zone.
        zone: Name,
    },
    /// Delete a zone that got a version concurrently with its deletion, if the nodes only make it for a configuration that is gone.
    DeleteIfUnused {
        /// The zone.
        zone: Name,
    },
    /// Store the new version of a secondary zone again, as if it began anew, because this node has served a higher serial.
    /// The serial of a pre-signed zone can be raised only by its author.
    NewVersion {
        /// The zone.
        zone: Name,
    },
}
