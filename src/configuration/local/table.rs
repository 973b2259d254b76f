//! The replicated rows of local names.

use std::net::IpAddr;

use grapevine_dns::master::{parse_rdata, rdata_to_text};
use grapevine_dns::zone::rdata::canonical;
use grapevine_dns::zone::{Name, Record, RecordKey, RecordType};
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Permission, Role};

/// The TTL in seconds of records without one, of device names and of negative answers.
pub const DEFAULT_TTL: u32 = 60;

/// One record. Each has its own row, so concurrent additions to a name all survive.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LocalRecord {
    /// The owner, which can be a wildcard.
    pub name: Name,
    /// The type and the data as in a zone file, such as `A 192.168.1.9`.
    pub data: String,
    /// The TTL in seconds.
    pub ttl: u32,
}

impl LocalRecord {
    pub(super) fn new(RecordKey { owner, rtype, rdata }: &RecordKey, ttl: u32) -> LocalRecord {
        let data = format!("{rtype} {}", rdata_to_text(*rtype, &canonical(*rtype, rdata.as_wire())));
        LocalRecord { name: owner.clone(), data, ttl }
    }

    /// The parsed record. `None` if the data is invalid, or has a type that only a later release knows.
    pub fn record(&self) -> Option<Record> {
        let (rtype, data) = self.data.split_once(' ')?;
        let rtype: RecordType = rtype.parse().ok()?;
        let rdata = parse_rdata(rtype, data, &Name::root()).ok()?;
        Some(Record { owner: self.name.clone(), rtype, ttl: self.ttl, rdata })
    }
}

impl Kind for LocalRecord {
    const TABLE: &str = "local-record";
    const NOUN: &str = "local name";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::latest("data"), Field::highest("ttl")];

    fn key(&self) -> String {
        format!("{} {}", self.name, self.data)
    }
}

/// The last replacement of all records of one name and type. Different concurrent ones are a conflict.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LocalStatement {
    /// The name and the type, such as `nas.lan. A`.
    pub rrset: String,
    /// A hash of the records.
    pub records: String,
}

impl Kind for LocalStatement {
    const TABLE: &str = "local-statement";
    const NOUN: &str = "local name";
    const ROLE: Role = Role::Internal;
    const READ_BY: Permission = Permission::Read;
    const HAS_CONFLICTS: bool = true;
    const FIELDS: &[Field] = &[Field::latest("rrset"), Field::latest("records")];

    fn key(&self) -> String {
        self.rrset.clone()
    }

    fn describe(_: Option<&Self>, _: Option<&Self>) -> String {
        String::new()
    }
}

/// A rule for a domain and all names below it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LocalDomain {
    /// The domain.
    pub name: Name,
    /// The treatment of its names without local records.
    pub mode: DomainMode,
}

/// The treatment of a domain's names that have no local records.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DomainMode {
    /// They do not exist, and are never forwarded.
    LocalOnly,
    /// They are resolved as usual, despite a local wildcard or a local-only domain above.
    Forward,
}

impl DomainMode {
    /// Its name in output.
    pub fn name(self) -> &'static str {
        match self {
            DomainMode::LocalOnly => "local-only",
            DomainMode::Forward => "forward",
        }
    }
}

impl Kind for LocalDomain {
    const TABLE: &str = "local-domain";
    const NOUN: &str = "local domain";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::latest("mode")];

    fn key(&self) -> String {
        self.name.to_string()
    }
}

/// A valid DHCP lease in a node's lease files. It is replicated so that all nodes assign the same names, also after a restart.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Lease {
    /// The node that has read it.
    pub node: String,
    /// The leased address.
    pub address: IpAddr,
    /// The client's MAC address. Empty if the lease has none.
    pub hardware: String,
    /// The first label of the client's host name, in lower case. Empty if it has none.
    pub host: String,
    /// Since when the client has claimed that host name, in seconds since 1970.
    pub since_s: u64,
    /// When the node first read this lease. Of several for an address, the latest applies.
    pub granted_s: u64,
    /// When it ends, in seconds since 1970. 0 if it has no end, or is from before release 0.2.0.
    #[serde(rename = "_expires_s", default)]
    pub expires_s: u64,
}

impl Lease {
    /// Whether the lease has expired. The node that has read it removes it then, unless that node is down.
    pub fn is_expired(&self, now_s: u64) -> bool {
        (1..=now_s).contains(&self.expires_s)
    }
}

impl Kind for Lease {
    const TABLE: &str = "lease";
    const NOUN: &str = "lease";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[
        Field::latest("node"),
        Field::latest("address"),
        Field::latest("hardware"),
        Field::latest("host"),
        Field::latest("since_s"),
        Field::latest("granted_s"),
        Field::latest("_expires_s"),
    ];

    fn key(&self) -> String {
        format!("{} {}", self.node, self.address)
    }
}
