//! Typed configuration changes, and how the blocking changes are applied.
//!
//! A change is validated when its edit is made, against the current configuration. The result changes single records
//! and cells, so that concurrent changes merge.

use std::net::IpAddr;

use grapevine_dns::zone::{Change, Name};

use super::change_refused::ChangeRefused;
use super::config::ListPurpose;
use super::references::LateChanges;
use super::refusal::BlockingRefusal;
use super::subject::Subject;
use crate::policy::{GroupMember, Hours, Subscription, check_short_name, group_origin, policy_zone};

/// A change of the blocking configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BlockingChange {
    /// Blocks or allows names, or leaves the decision about them to the lists.
    Names {
        /// The clients that it applies to.
        place: RuleScope,
        /// The names.
        names: Vec<Subject>,
        /// `None` if the lists decide.
        action: Option<ListPurpose>,
        /// The schedule. `None` means always.
        hours: Option<Hours>,
    },
    /// Adds a list, or changes one.
    SetList {
        /// Its short name.
        name: String,
        /// Its URL, or `file://NODE/PATH` for a file on one node.
        source: String,
        /// Whether the list's names are blocked or allowed.
        purpose: ListPurpose,
        /// The groups that it applies to. Empty means all clients.
        groups: Vec<String>,
        /// The schedule. `None` means always.
        hours: Option<Hours>,
    },
    /// Sets the groups of a list, and keeps its other fields.
    SetListGroups {
        /// Its short name.
        name: String,
        /// The groups. Empty means all clients.
        groups: Vec<String>,
    },
    /// Disables or enables a list.
    SwitchList {
        /// Its short name.
        name: String,
        /// Whether the list is disabled afterwards.
        is_off: bool,
    },
    /// Refreshes these lists now, or all if no name is given.
    RefreshLists(Vec<String>),
    /// Removes a list.
    RemoveList(String),
    /// Creates or changes a group.
    SetGroup {
        /// Its short name.
        name: String,
        /// Its clients.
        clients: GroupClients,
        /// Whether the group is exempt from the rules for all clients. `None` leaves it unchanged.
        exempt: Option<bool>,
        /// Whether clients of other groups move to this one. Otherwise the change is refused.
        moves_clients: bool,
    },
    /// Removes a group.
    RemoveGroup(String),
    /// Names or renames a device.
    NameDevice {
        /// Its MAC address, or one of its addresses.
        mark: GroupMember,
        /// Its addresses. Groups that contain one of them contain the device instead.
        addresses: Vec<IpAddr>,
        /// Its short name.
        name: String,
    },
    /// Removes a device's name.
    ForgetDevice(String),
    /// Pauses blocking.
    Pause {
        /// For the clients of this group only, or for [`crate::policy::Pause::UNGROUPED`].
        group: Option<String>,
        /// The duration.
        seconds: u64,
    },
    /// Ends a pause now.
    Resume(Option<String>),
    /// Moves rows that records of the zone `rpz` define into their tables.
    Convert,
    /// Applies changes that were concurrent with the renaming of a device.
    FollowRenames(LateChanges),
}

/// The clients that a rule applies to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RuleScope {
    /// All clients.
    Everybody,
    /// The clients of a group.
    Group(String),
    /// The clients that another policy zone applies to.
    Zone(Name),
    /// One device, address or network.
    Device(GroupMember),
}

/// The clients of a group after a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupClients {
    /// Exactly these clients.
    All(Vec<GroupMember>),
    /// The current clients, with additions and removals.
    But {
        /// The clients to add.
        add: Vec<GroupMember>,
        /// The clients to remove.
        remove: Vec<GroupMember>,
    },
}

/// A change as records, with its messages.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CheckedChange {
    /// The record changes. Empty if the zone is already in the requested state.
    pub records: Vec<Change>,
    /// The reason for the zone's history.
    pub note: String,
    /// The results for the user.
    pub said: Vec<ChangeOutcome>,
}

/// A result of a change. The program adds the command that a user needs next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangeOutcome {
    /// A sentence to which the program adds the nodes that have the change.
    Applied(String),
    /// A result that needs no further command, as complete lines.
    Done(String),
    /// This list is new, and not downloaded yet.
    ListAdded(Subscription),
    /// These lists are downloaded now. Empty if the cluster has none.
    Refreshing(Vec<String>),
    /// This new group keeps this number of rules from an earlier group of its name.
    KeptRules(String, usize),
    /// There was no pause to end. These others are active: the group, and the end in Unix seconds.
    NotPaused(Vec<(Option<String>, u64)>),
}

impl BlockingChange {
    /// Whether this change can modify table rows.
    pub fn has_rows(&self) -> bool {
        !matches!(self, BlockingChange::Names { .. })
    }

    /// The zone that the change edits.
    pub fn zone(&self) -> Name {
        match self {
            BlockingChange::Names { place: RuleScope::Zone(zone), .. } => zone.clone(),
            // A name that cannot be that of a zone is refused later.
            BlockingChange::Names { place: RuleScope::Group(group), .. } => {
                group_origin(&group.to_ascii_lowercase()).unwrap_or_else(policy_zone)
            }
            _ => policy_zone(),
        }
    }
}

/// The name of a group or a device in lower case.
pub(super) fn short_name(name: &str) -> Result<String, ChangeRefused> {
    check_short_name(name).map(|()| name.to_ascii_lowercase()).or_else(|error| refuse(error.into()))
}

/// Refuses a change.
pub(super) fn refuse<T>(reason: BlockingRefusal) -> Result<T, ChangeRefused> {
    Err(reason.into())
}
