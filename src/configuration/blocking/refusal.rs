//! The reasons why a change of names, lists, groups, devices or pauses is refused.

use grapevine_dns::zone::Name;

use super::subject::Subject;
use crate::encryption::{HIDDEN, LockedUrl};
use crate::policy::{GroupMember, InvalidShortName, Pause};

/// Why a change of the blocking configuration is refused. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BlockingRefusal {
    /// The name of a group or a device is invalid.
    #[error(transparent)]
    ShortName(#[from] InvalidShortName),
    /// The source of a list is invalid.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// The change has no names.
    #[error("no name is given")]
    NoNames,
    /// A device rule to remove does not exist.
    #[error("{client} has no rule for {name}")]
    NoDeviceRule {
        /// The names.
        name: Subject,
        /// The device, address or network.
        client: String,
    },
    /// A regular expression is for a policy zone that users maintain.
    #[error("{expression}: only names can be blocked in {zone}, and no expressions")]
    UnmanagedExpression {
        /// The expression.
        expression: Subject,
        /// The policy zone.
        zone: Name,
    },
    /// This regular expression has a schedule.
    #[error("{0} counts always; only names and lists can have hours")]
    ExpressionWithHours(Subject),
    /// A schedule is for this policy zone, which users maintain.
    #[error("rules in {0} count always; only those for all clients or for a group can have hours")]
    UnmanagedHours(Name),
    /// A name to remove has no rule.
    #[error("{name} is not among the names that you blocked or allowed{}", whom(group.as_deref()))]
    NoRule {
        /// The name.
        name: Subject,
        /// The group, unless the rule is for all clients.
        group: Option<String>,
    },
    /// The origin of this policy zone leaves no room for rules.
    #[error("the name {0} is too long for a policy zone")]
    ZoneTooLong(Name),
    /// This name does not fit below the origin of the policy zone.
    #[error("{0} is too long for a policy zone")]
    NameTooLong(Subject),
    /// A policy zone has reached its limit of schedules.
    #[error(
        "{zone} has {limit} different schedules already; use one of them, or delete unused ones from the \
         TXT records of {owner}"
    )]
    TooManySchedules {
        /// The policy zone.
        zone: Name,
        /// The limit.
        limit: usize,
        /// The owner of the records that list them.
        owner: Name,
    },
    /// The cluster is authoritative for a name.
    #[error("{name} is in your own zone {zone}, where nothing is blocked; delete its records instead")]
    Authoritative {
        /// The name.
        name: Name,
        /// Its zone.
        zone: Name,
    },
    /// This is not the address of a single device.
    #[error("{0} is no single device")]
    NotOneDevice(GroupMember),
    /// This name has another meaning in groups.
    #[error("a device cannot have the name {0}, which means something else in a group")]
    ReservedDeviceName(String),
    /// An address and a name belong to different devices.
    #[error("{mark} is the device {before}, and {name} is another one")]
    OtherDevice {
        /// The address.
        mark: GroupMember,
        /// The device that has it.
        before: String,
        /// The requested name.
        name: String,
    },
    /// No device has this name, so it cannot be removed.
    #[error("no device has the name {0}")]
    NoDeviceToForget(String),
    /// A group would list this unknown device.
    #[error("there is no device {0}")]
    NoDevice(String),
    /// A client is in another group.
    #[error("the group {group} has {client} already")]
    InOtherGroup {
        /// That group.
        group: String,
        /// The client, as shown to users.
        client: String,
    },
    /// This group does not exist, so it cannot be removed.
    #[error("there is no group {0}")]
    NoGroupToRemove(String),
    /// This group does not exist.
    #[error("there is no group {0}")]
    NoGroup(String),
    /// A group to remove is the only one of a list.
    #[error("the list {list} is only for the group {group}")]
    GroupInUse {
        /// The list.
        list: String,
        /// The group.
        group: String,
    },
    /// A client to remove is in a group as part of a network.
    #[error("{client} is in the group {group} only as a part of {network}")]
    OnlyInNetwork {
        /// The client, as shown to users.
        client: String,
        /// The group.
        group: String,
        /// The network.
        network: GroupMember,
    },
    /// A client to remove is not in a group.
    #[error("{client} is not in the group {group}")]
    NotInGroup {
        /// The client, as shown to users.
        client: String,
        /// The group.
        group: String,
    },
    /// A pause has no duration.
    #[error("a pause lasts a second or longer")]
    PauseTooShort,
    /// A pause exceeds the limit.
    #[error("a pause lasts a year at most")]
    PauseTooLong,
    /// This name of a list is invalid.
    #[error("{0:?}: use letters, digits and hyphens only")]
    ListName(String),
    /// This list does not exist.
    #[error("there is no list {0}")]
    NoList(String),
    /// This list is disabled, so it is not refreshed.
    #[error("the list {0} is disabled")]
    ListIsOff(String),
    /// The URL of a list cannot be decrypted.
    #[error("the list {} cannot be changed: {}", .0.list, .0)]
    LockedList(LockedUrl),
}

impl BlockingRefusal {
    /// Whether the change is valid in itself, and only does not fit the present configuration.
    pub fn is_conflict(&self) -> bool {
        matches!(
            self,
            BlockingRefusal::NoRule { .. }
                | BlockingRefusal::TooManySchedules { .. }
                | BlockingRefusal::OtherDevice { .. }
                | BlockingRefusal::NoDeviceToForget(_)
                | BlockingRefusal::NoDevice(_)
                | BlockingRefusal::InOtherGroup { .. }
                | BlockingRefusal::NoGroupToRemove(_)
                | BlockingRefusal::NoGroup(_)
                | BlockingRefusal::GroupInUse { .. }
                | BlockingRefusal::OnlyInNetwork { .. }
                | BlockingRefusal::NotInGroup { .. }
                | BlockingRefusal::NoList(_)
                | BlockingRefusal::ListIsOff(_)
                | BlockingRefusal::LockedList(_)
        )
    }
}

/// Why a text is not the source of a list. URLs are given without their secrets.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SourceError {
    /// A `file://` URL lacks the node or the path.
    #[error("{0}: write file://NODE/PATH")]
    File(String),
    /// The scheme is not supported.
    #[error("{url}: lists come over http or https, or from a file, and not over {scheme}")]
    Scheme {
        /// The URL.
        url: String,
        /// Its scheme.
        scheme: String,
    },
    /// It is not a URL.
    #[error("{0:?} is no URL of a list, such as https://lists.example.net/ads.txt")]
    NoUrl(String),
    /// It has the placeholder of a secret.
    #[error("{0}: {HIDDEN} stands for a secret that is not shown; give the whole URL")]
    HiddenSecret(String),
    /// It has more than one URL.
    #[error("these are several URLs: add each of them as a list with a name of its own")]
    SeveralUrls,
}

pub(super) fn whom(group: Option<&str>) -> String {
    match group {
        None => String::new(),
        Some(Pause::UNGROUPED) => " for clients without a group".to_owned(),
        Some(group) => format!(" for the group {group}"),
    }
}
