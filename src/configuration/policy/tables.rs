//! The tables of blocking. The rules of a list or a group are records of its own policy zone.

use std::net::IpAddr;

use grapevine_dns::net::is_public;
use serde::{Deserialize, Serialize};

use super::group_member::{GroupMember, check_short_name};
use super::hours::Hours;
use crate::encryption::without_credentials;
use crate::tables::{Field, InvalidRow, Kind, Permission, Role};

/// A subscription to a blocklist or an allowlist.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Subscription {
    /// Its name in lower case.
    pub name: String,
    /// Its URL, or `file://NODE/PATH`.
    #[serde(default = "locked_source")]
    pub source: String,
    /// Whether the list's names are allowed.
    pub is_allowlist: bool,
    /// Whether the list applies to all clients. An empty `groups` does not imply that, because concurrent removals can empty it.
    pub is_for_all: bool,
    /// The groups that it applies to otherwise.
    pub groups: Vec<String>,
    /// Its schedule.
    pub hours: Option<Hours>,
    /// Whether the list is disabled. It keeps its rules, but they neither apply nor are refreshed.
    #[serde(default)]
    pub is_off: bool,
}

impl Subscription {
    /// Stands for a URL that no cluster key decrypts. The rules of the list still apply.
    pub const LOCKED_SOURCE: &str = "... sealed:";
}

fn locked_source() -> String {
    Subscription::LOCKED_SOURCE.to_owned()
}

impl Kind for Subscription {
    const TABLE: &str = "blocklist";
    const NOUN: &str = "blocklist";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[
        Field::latest("name"),
        Field::latest("source").with_sealed_urls(),
        Field::latest("is_allowlist"),
        Field::latest("is_for_all"),
        Field::list("groups"),
        Field::latest("hours"),
        Field::flag("is_off"),
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        if !self.is_for_all && self.groups.is_empty() {
            return Err(InvalidRow::because(format!("the list {} has no group", self.name)));
        }
        check_short_name(&self.name).map_err(InvalidRow::because)
    }
}

/// The last request to download a list before its next update is due.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ListRefresh {
    /// The name of the list.
    pub list: String,
    /// The time of the request (RFC 3339).
    pub requested: String,
}

impl Kind for ListRefresh {
    const TABLE: &str = "blocklist-refresh";
    const NOUN: &str = "blocklist update";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("list"), Field::highest("requested")];

    fn key(&self) -> String {
        self.list.clone()
    }
}

/// A local file that an administrator has approved as a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ListFile {
    /// `file://NODE/PATH`.
    pub source: String,
}

impl Kind for ListFile {
    const TABLE: &str = "list-file";
    const NOUN: &str = "blocklist file";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("source")];

    fn key(&self) -> String {
        self.source.clone()
    }
}

/// A list whose URL was not chosen by an administrator. It is downloaded only from public addresses: its rules can be
/// read, so they could reveal internal pages.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RestrictedList {
    /// The name of the list.
    pub list: String,
    /// A hash of its URL, without the secrets.
    pub url: String,
}

impl RestrictedList {
    /// The row for a list with this URL.
    pub fn new(list: &str, url: &str) -> RestrictedList {
        let hash = blake3::hash(without_credentials(url).as_bytes());
        RestrictedList { list: list.to_owned(), url: hash.to_hex()[..16].to_owned() }
    }

    /// Whether a URL itself shows that its server is not public.
    pub fn is_internal(url: &str) -> bool {
        let authority = url.split(['/', '?', '#', ' ']).nth(2).unwrap_or_default();
        let server = authority.rsplit('@').next().unwrap_or_default();
        let host =
            server.strip_prefix('[').map_or(server.split(':').next(), |it| it.split(']').next()).unwrap_or_default();
        host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|address| !is_public(address))
    }
}

impl Kind for RestrictedList {
    const TABLE: &str = "restricted-list";
    const NOUN: &str = "blocklist restriction";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("list"), Field::latest("url")];

    fn key(&self) -> String {
        format!("{} {}", self.list, self.url)
    }
}

/// A group of clients with its own blocking rules.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Group {
    /// Its name in lower case.
    pub name: String,
    /// Its clients. Concurrent removals can leave none.
    pub clients: Vec<GroupMember>,
    /// Whether the rules for all clients do not apply to it.
    pub is_exempt: bool,
}

impl Kind for Group {
    const TABLE: &str = "group";
    const NOUN: &str = "group";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::list("clients"), Field::latest("is_exempt")];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        check_short_name(&self.name).map_err(InvalidRow::because)
    }
}

/// The last pause for a group, or for all clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pause {
    /// The name of the group, [`Pause::ALL_CLIENTS`] or [`Pause::UNGROUPED`].
    pub group: String,
    /// Its end in seconds since 1970. 0 if a user has ended it, so that a concurrent pause still applies.
    pub until_s: u64,
}

impl Pause {
    /// No group can have this name.
    pub const ALL_CLIENTS: &str = "all clients";
    /// Stands for the clients that are in no group. No group can have this name either.
    pub const UNGROUPED: &str = "clients without a group";
}

impl Kind for Pause {
    const TABLE: &str = "pause";
    const NOUN: &str = "pause";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("group"), Field::highest("until_s")];

    fn key(&self) -> String {
        self.group.clone()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        /// The first second of the year 10000, which RFC 3339 cannot express.
        const NEVER_S: u64 = 253_402_300_800;
        if self.until_s < NEVER_S { Ok(()) } else { Err(InvalidRow::because("the pause does not end")) }
    }
}
