//! Finds the edits that a member lacks, and since when.

use std::time::Duration;

use futures_util::future::join_all;
use grapevine_dns::zone::{Name, serial_gt, served_serial};
use grapevine_io::host::wall_ms;
use grapevine_membership::report::DiskFault;
use grapevine_node::inquiry::{NamedRequest, ServedZone};
use grapevine_node::node::{MemberStatus, NodeStatus};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::lag::{Lag, cause};
use super::state::Reports;
use crate::cluster::served::served;

/// The maximum number of zones in which a member is compared. If more differ, the cause is the same.
const MAX_COMPARED: usize = 8;
/// The maximum number of history entries read to find how long a member has been behind.
const MAX_ENTRIES: usize = 200;

/// Asks a member why its disk refuses writes.
#[derive(Clone, Serialize, Deserialize)]
pub struct ReportDiskFault {}

impl NamedRequest for ReportDiskFault {
    const WIRE_NAME: &'static str = "members.disk-fault";
    type Answer = Option<DiskFault>;
}

impl Reports {
    /// Compares the zones that not all members serve with a member's. Either side can be behind.
    pub(super) async fn lags_of(&self, node_status: &NodeStatus, member: &MemberStatus) -> Vec<Lag> {
        let fault = async {
            member.report.as_ref().filter(|report| !report.is_healthy)?;
            self.ask_member(member, ReportDiskFault {}).await.ok()?
        };
        let differing = node_status.zones.iter().filter(|zone| zone.same_on < zone.live && !zone.provisional);
        let compared = differing.take(MAX_COMPARED).map(|zone| self.lag(node_status, member, &zone.origin));
        let (fault, lags) = tokio::join!(fault, join_all(compared));
        let with_cause = |lag: Lag| {
            let fault = if lag.node == member.name { fault } else { node_status.disk_fault };
            Lag { cause: fault.map(cause), ..lag }
        };
        lags.into_iter().flatten().map(with_cause).collect()
    }

    async fn lag(&self, node_status: &NodeStatus, member: &MemberStatus, zone: &Name) -> Option<Lag> {
        let there = self.ask_member(member, ServedZone(zone.clone())).await.ok()?;
        let here = served(&self.cluster.zones, zone).filter(|here| Some(*here) != there)?;
        let is_newer_there = there.is_some_and(|there| serial_gt(there.serial, here.serial));
        let (node, edits) = match there {
            Some(there) if is_newer_there => (&node_status.name, there.serial.wrapping_sub(here.serial)),
            Some(there) => (&member.name, here.serial.wrapping_sub(there.serial)),
            None => (&member.name, 0),
        };
        let mut age = None;
        if !is_newer_there && let Ok(page) = self.cluster.read_history(Some(zone), None, MAX_ENTRIES).await {
            let is_missing = |serial: u64| there.is_none_or(|there| serial_gt(served_serial(serial), there.serial));
            let missing = page.entries.iter().take_while(|(_, entry)| entry.after.is_some_and(is_missing));
            age = missing.last().map(|(_, entry)| Duration::from_millis(wall_ms().saturating_sub(entry.at_ms)));
        }
        Some(Lag { node: node.clone(), zone: zone.clone(), edits, age, measured: Instant::now(), cause: None })
    }
}
