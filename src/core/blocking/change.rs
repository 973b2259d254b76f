//! Changes of what users decide, and how those of blocking are carried out.
//!
//! A change is checked when its edit is made, against everything that was decided before. The result
//! changes single records and cells, so that concurrent changes merge.

use std::net::IpAddr;

use super::config::ListPurpose;

use super::group_member::{GroupMember, check_short_name};
use super::hours::Hours;
use super::policy_zones::{group_origin, policy_zone};
use super::subject::Subject;
use crate::tables::ChangeRefused;
use crate::zone::{Change, Name};

/// A change of what is blocked for whom.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BlockingChange {
    /// Blocks or allows names, or leaves the decision about them to the lists.
    Names {
        /// For whom.
        place: ForWhom,
        /// The names.
        names: Vec<Subject>,
        /// `None` if the lists decide.
        action: Option<ListPurpose>,
        /// When that counts, if not always.
        hours: Option<Hours>,
    },
    /// Adds a list, or changes one.
    SetList {
        /// Its short name.
        name: String,
        /// Its URL, or `file://NODE/PATH` for a file on one node.
        source: String,
        /// Whether its names are blocked or allowed.
        purpose: ListPurpose,
        /// The groups that it is for. Without any, it is for all clients.
        groups: Vec<String>,
        /// When it counts, if not always.
        hours: Option<Hours>,
    },
    /// Sets the groups of a list, and keeps its other fields.
    SetListGroups {
        /// Its short name.
        name: String,
        /// The groups. Without any, it is for all clients.
        groups: Vec<String>,
    },
    /// Reads lists again now. Without names, that is all of them.
    RefreshLists(Vec<String>),
    /// Removes a list.
    RemoveList(String),
    /// Makes a group, or changes one.
    SetGroup {
        /// Its short name.
        name: String,
        /// Its clients.
        clients: GroupClients,
        /// Whether what is blocked for all clients does not count for it. `None` leaves that as it is.
        exempt: Option<bool>,
    },
    /// Removes a group.
    RemoveGroup(String),
    /// Names a device, or gives it another name.
    NameDevice {
        /// Its MAC address, or one of its addresses.
        mark: GroupMember,
        /// Its addresses. Groups that have one of them have the device from now on.
        addresses: Vec<IpAddr>,
        /// Its short name.
        name: String,
    },
    /// Takes the name of a device away.
    ForgetDevice(String),
    /// Blocks nothing for a while.
    Pause {
        /// For the clients of this group only.
        group: Option<String>,
        /// For how long.
        seconds: u64,
    },
    /// Ends a pause now.
    Resume(Option<String>),
    /// Stores the rows with late changes again.
    Rewrite {
        /// Set after `EntryChange::SwitchBack`: all rows are converted into records for nodes of the last release.
        is_for_old_nodes: bool,
    },
}

/// Whom the names are blocked for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ForWhom {
    /// All clients.
    Everybody,
    /// The clients of a group.
    Group(String),
    /// The clients for whom another policy zone counts.
    Zone(Name),
}

/// The clients of a group after a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupClients {
    /// These.
    All(Vec<GroupMember>),
    /// The present ones, with these and without those.
    But {
        /// The clients that come.
        add: Vec<GroupMember>,
        /// The clients that go.
        remove: Vec<GroupMember>,
    },
}

/// A change as records, with the words for users.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CheckedChange {
    /// The record changes. Empty if the zone is already in the requested state.
    pub records: Vec<Change>,
    /// The reason for the zone's history.
    pub note: String,
    /// The result message for the user, as complete lines.
    pub said: String,
}

impl BlockingChange {
    /// Whether this change can modify table rows.
    pub fn has_rows(&self) -> bool {
        !matches!(self, BlockingChange::Names { .. })
    }

    /// The zone that the change edits.
    pub fn zone(&self) -> Name {
        match self {
            BlockingChange::Names { place: ForWhom::Zone(zone), .. } => zone.clone(),
            // A name that cannot be that of a zone is refused later.
            BlockingChange::Names { place: ForWhom::Group(group), .. } => {
                group_origin(&group.to_ascii_lowercase()).unwrap_or_else(policy_zone)
            }
            _ => policy_zone(),
        }
    }
}

/// The name of a group or a device in lower case.
pub(super) fn short_name(name: &str) -> Result<String, ChangeRefused> {
    check_short_name(name).map(|()| name.to_ascii_lowercase()).or_else(wrong)
}

/// A refusal of something that can never be.
pub(super) fn wrong<T>(why: impl Into<String>) -> Result<T, ChangeRefused> {
    Err(ChangeRefused::Wrong(why.into()))
}

/// A refusal because of what is decided now.
pub(crate) fn unfitting<T>(why: impl Into<String>) -> Result<T, ChangeRefused> {
    Err(ChangeRefused::Unfitting(why.into()))
}
