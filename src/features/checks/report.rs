//! The state of a checked name and of its addresses, as the API, `explain`, `status` and the metrics show it.

use std::fmt;
use std::net::IpAddr;

use grapevine_dns::observation::NameAddresses;
use grapevine_dns::zone::{CheckRecord, Name, NameEntry, RecordType, Zone};
use serde::{Deserialize, Serialize};

use crate::checks::logic::{CheckedName, NotProbed, ProbeNetworks, TargetId, Vote};

/// The most addresses that a warning lists.
const MAX_LISTED: usize = 8;

/// A name with its health check.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CheckReport {
    /// The name.
    pub name: Name,
    /// Its zone.
    pub zone: Name,
    /// The data of its CHECK records with a probe. Only the first one applies.
    pub probes: Vec<String>,
    /// The addresses in its CHECK records for maintenance.
    pub maintenance: Vec<IpAddr>,
    /// Its addresses, the backups last.
    pub addresses: Vec<CheckedAddress>,
    /// Whether the name has addresses and none works, not even a backup.
    pub is_down: bool,
    /// The highest TTL of its addresses in seconds. Caches keep a dead address for that long.
    pub ttl: u32,
    /// Why the check does not work as written, each with the remedy.
    pub warnings: Vec<String>,
    /// The one of `warnings` that is about addresses outside `checks.networks`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlisted: Option<String>,
    #[serde(skip)]
    pub(super) is_applied: bool,
}

/// One address of a checked name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CheckedAddress {
    /// The address.
    pub address: IpAddr,
    /// Whether the address is a backup address.
    pub is_backup: bool,
    /// Whether DNS answers contain it.
    pub is_answered: bool,
    /// Whether the address is in maintenance. It is still probed.
    pub is_in_maintenance: bool,
    /// Whether the address would be probed if the setting `checks.networks` contained it.
    pub is_unlisted: bool,
    /// Its health.
    pub state: AddressHealth,
    /// Since when it has that state, in milliseconds since 1970.
    pub since_ms: Option<u64>,
    /// Why it is down, or not probed.
    pub reason: Option<String>,
    /// The nodes that saw that state.
    pub nodes: Vec<String>,
    /// The latest result of each node that probes it, as far as they have one.
    pub results: Vec<ProbeResult>,
    #[serde(skip)]
    pub(super) target: Option<TargetId>,
}

/// The health of an address. Only `down` removes it from answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AddressHealth {
    /// It passes the probes of at least one node.
    Up,
    /// Enough nodes have found it dead.
    Down,
    /// No node reports a success, but it has not been found dead.
    Unknown,
    /// The nodes do not probe it.
    NotProbed,
}

/// The result of a node's latest probe.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ProbeResult {
    /// The node.
    pub node: String,
    /// Why the probe failed. `null` if it succeeded.
    pub failure: Option<String>,
}

impl CheckReport {
    /// The report from the replicated state alone. `networks` is `None` for a zone whose checks are not probed.
    pub(super) fn of(zone: &Zone, name: &Name, networks: Option<&ProbeNetworks>) -> CheckReport {
        let entry = zone.get(name.as_wire());
        let records = entry.and_then(|entry| entry.get(RecordType::CHECK)).into_iter().flat_map(|rrset| rrset.rdatas());
        let (mut probes, mut maintenance) = (Vec::new(), Vec::new());
        for record in records.filter_map(CheckRecord::from_rdata) {
            match record {
                CheckRecord::Maintenance(address) => maintenance.push(address),
                probe => probes.push(probe.to_string()),
            }
        }
        let state = entry.map(|entry| NameAddresses::of(zone, entry));
        let addresses = state.as_ref().map_or_default(|state| addresses_of(zone, name, state, networks));
        let ttl = state.as_ref().and_then(|state| addresses.iter().map(|it| state.ttl(&it.address)).max());
        let mut report = CheckReport {
            name: name.clone(),
            zone: zone.origin().clone(),
            probes,
            maintenance,
            addresses,
            is_down: state.is_some_and(|state| state.is_dead()),
            is_applied: entry.and_then(NameEntry::applied_check).is_some(),
            ttl: ttl.unwrap_or_default(),
            unlisted: None,
            warnings: entry.into_iter().flat_map(NameEntry::check_flaws).map(|flaw| flaw.to_string()).collect(),
        };
        report.unlisted = report.unlisted_warning();
        report.warnings.extend(report.unlisted.clone());
        let mut ipv4 = report.addresses.iter().filter(|it| it.address.is_ipv4());
        if ipv4.clone().any(|it| !it.is_backup) && !ipv4.any(|it| it.is_answered) {
            report.warnings.push(format!(
                "all IPv4 addresses of {name} are in maintenance, so clients without IPv6 cannot reach it"
            ));
        }
        if networks.is_none() && report.has_check() {
            report.warnings.push(format!(
                "the health check of {name} is not probed, because {zone} is a secondary or pre-signed zone; check the \
                 name at its primary, or run `grapevine zone adopt {zone}`",
                zone = report.zone
            ));
        }
        report
    }

    /// Whether the name has a CHECK record.
    pub(super) fn has_check(&self) -> bool {
        !self.probes.is_empty() || !self.maintenance.is_empty()
    }

    /// Whether an address is down, or the check does not work as written.
    pub(super) fn has_problem(&self) -> bool {
        self.is_down || !self.warnings.is_empty() || self.addresses.iter().any(|it| it.state == AddressHealth::Down)
    }

    /// The elements that the setting `checks.networks` lacks for its addresses.
    pub(super) fn unlisted_networks(&self) -> Vec<String> {
        let unlisted = self.addresses.iter().filter(|it| it.is_unlisted);
        unlisted.map(|it| ipnet::IpNet::from(it.address).to_string()).collect()
    }

    fn unlisted_warning(&self) -> Option<String> {
        let networks = Some(self.unlisted_networks()).filter(|networks| !networks.is_empty())?;
        let networks = if networks.len() > MAX_LISTED { "NETWORK".to_owned() } else { networks.join(" ") };
        Some(format!(
            "{} has private addresses that are not probed, so they count as working; an administrator permits the \
             probes with `grapevine settings add checks.networks {networks}`",
            self.name
        ))
    }
}

fn addresses_of(
    zone: &Zone,
    name: &Name,
    state: &NameAddresses,
    networks: Option<&ProbeNetworks>,
) -> Vec<CheckedAddress> {
    let probe = state.check.as_ref().and_then(|check| check.probe.as_ref());
    let (checked, answered) = (probe.map(|probe| CheckedName::new(zone.origin(), name, probe)), state.answered());
    let report = |address: IpAddr| {
        let target = checked.as_ref().ok_or(NotProbed::NoProbe).and_then(|checked| {
            networks.ok_or(NotProbed::ReadOnlyZone)?.permit(address).map(|()| checked.target(address).0)
        });
        let verdict = checked.as_ref().and_then(|checked| zone.verdict(name, address, checked.fingerprint));
        let failure = verdict.as_ref().and_then(|verdict| verdict.failure);
        let (health, reason, verdict) = match (failure, target) {
            (Some(failure), _) => (AddressHealth::Down, Some(failure.to_string()), verdict),
            (None, Err(cause)) => (AddressHealth::NotProbed, Some(cause.to_string()), None),
            (None, Ok(_)) => (AddressHealth::Unknown, None, verdict),
        };
        CheckedAddress {
            address,
            is_backup: !state.primary.contains(&address),
            is_answered: answered.contains(&address),
            is_in_maintenance: state.is_in_maintenance(&address),
            is_unlisted: target == Err(NotProbed::Unlisted),
            state: health,
            since_ms: verdict.as_ref().and_then(|it| it.since_s).map(|since_s| since_s.saturating_mul(1000)),
            reason,
            nodes: verdict.filter(|_| failure.is_some()).map_or_default(|verdict| verdict.nodes),
            results: Vec::new(),
            target: target.ok(),
        }
    };
    let mut addresses: Vec<CheckedAddress> = state.all().into_iter().map(report).collect();
    addresses.sort_by_key(|address| address.is_backup);
    addresses
}

impl CheckedAddress {
    /// Adds the votes of its probers.
    pub(super) fn add_votes(&mut self, votes: &[(String, Vote)]) {
        let result = |(node, vote): &(String, Vote)| ProbeResult {
            node: node.clone(),
            failure: vote.failure.map(|failure| failure.to_string()),
        };
        self.results = votes.iter().map(result).collect();
        let passing = votes.iter().filter(|(_, vote)| vote.failure.is_none());
        match (self.state, passing.clone().map(|(_, vote)| vote.since_s).min()) {
            (AddressHealth::Unknown, Some(since_s)) => {
                self.state = AddressHealth::Up;
                self.since_ms.get_or_insert(since_s.saturating_mul(1000));
                self.nodes = passing.map(|(node, _)| node.clone()).collect();
            }
            (AddressHealth::Unknown, None) => self.since_ms = None,
            _ => {}
        }
    }
}

impl fmt::Display for AddressHealth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            AddressHealth::Up => "up",
            AddressHealth::Down => "down",
            AddressHealth::Unknown => "unknown",
            AddressHealth::NotProbed => "not probed",
        })
    }
}
