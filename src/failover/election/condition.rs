//! The condition of a node, as far as it concerns the service addresses.

use std::collections::BTreeMap;
use std::net::IpAddr;

use grapevine_configuration::service_address::{Drain, Impairment};

use super::Fitness;

/// A self-check has failed after this many unanswered queries in a row.
const FAILURES: u32 = 3;

/// Everything that keeps a node from serving an address.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeCondition {
    /// The node is about to stop.
    pub is_stopping: bool,
    /// An operator's drain.
    pub drain: Option<Drain>,
    /// Counts the drain commands. Each one is a new attempt to withdraw.
    pub drains: u32,
    /// The path of the drain file, while it exists.
    pub drain_file: Option<String>,
    /// The self-check at the node's own address. It stands in for the virtual IPs that the node does not hold.
    pub own_check: SelfCheck,
    /// The self-check at each service address, also after the node has withdrawn from it.
    pub checks: BTreeMap<IpAddr, SelfCheck>,
    /// Why its zones may be stale.
    pub outdated: Option<String>,
    /// Why it cannot resolve names that another member can.
    pub unresolved: Option<String>,
}

/// The results of a node's queries to its own DNS server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SelfCheck {
    failures: u32,
    verdict: Option<Result<(), String>>,
}

impl SelfCheck {
    /// Adds the result of a query.
    pub fn note(&mut self, result: Result<(), String>) {
        self.failures = if result.is_ok() { 0 } else { FAILURES.min(self.failures + 1) };
        if result.is_ok() || self.failures == FAILURES {
            self.verdict = Some(result);
        }
    }

    /// Whether the node answers. `None` before the first verdict.
    pub fn passes(&self) -> Option<bool> {
        self.verdict.as_ref().map(Result::is_ok)
    }

    fn failure(&self) -> Option<&str> {
        self.verdict.as_ref()?.as_ref().err().map(String::as_str)
    }
}

impl NodeCondition {
    /// Whether a command or the drain file has drained the node.
    pub fn is_drained(&self) -> bool {
        self.drain.is_some() || self.drain_file.is_some()
    }

    /// Whether the node gives up addresses that no other node takes.
    pub fn is_forced(&self) -> bool {
        self.drain.is_some_and(|drain| drain.force)
    }

    /// The fitness for virtual IPs, with the reason unless it is fit.
    pub fn for_virtual_ips(&self) -> (Fitness, Option<String>) {
        self.with_check(self.own_check.failure())
    }

    /// The same for some addresses, such as those of one route.
    pub fn for_addresses(&self, addresses: &[IpAddr]) -> (Fitness, Option<String>) {
        self.with_check(addresses.iter().find_map(|address| self.checks.get(address)?.failure()))
    }

    /// How badly the node serves these anycast addresses, whether it is drained or not.
    pub fn impairment(&self, addresses: &[IpAddr]) -> Impairment {
        match self.outdated.is_some() || self.unresolved.is_some() {
            _ if addresses.iter().any(|address| self.answers_at(*address) == Some(false)) => Impairment::Total,
            true => Impairment::Partial,
            false => Impairment::None,
        }
    }

    /// The verdict of the self-check at a service address.
    pub fn answers_at(&self, address: IpAddr) -> Option<bool> {
        self.checks.get(&address)?.passes()
    }

    fn with_check(&self, failure: Option<&str>) -> (Fitness, Option<String>) {
        let (fitness, reason) = match (self.drain, &self.drain_file) {
            _ if self.is_stopping => (Fitness::Stopping, "it is stopping".to_owned()),
            (_, Some(file)) => (Fitness::Drained, format!("it is drained while the file {file} exists")),
            (Some(drain), _) => {
                let how = if drain.persist { ", also across restarts" } else { "" };
                (Fitness::Drained, format!("it was drained{how}; `grapevine drain --end` there ends that"))
            }
            (None, None) => match failure.or(self.outdated.as_deref()).or(self.unresolved.as_deref()) {
                Some(fault) => (Fitness::Unfit, fault.to_owned()),
                None => return (Fitness::Fit, None),
            },
        };
        (fitness, Some(reason))
    }
}
