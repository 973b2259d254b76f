//! Optimistic concurrency: edits that state the zone serial they expect.

use axum::http::StatusCode;
use grapevine_dns::zone::{Name, serial_gt};
use grapevine_node::node::{CommandError, NodeStatus, Part, Wait};

use super::options::DEFAULT_WAIT;
use super::state::Transactions;
use crate::api::ApiError;

impl Transactions {
    /// Waits until this node has the serials that a client has seen at another one. The edit would not be based on them otherwise.
    pub(super) async fn await_expected(&self, parts: &[Part], wait: Option<Wait>) -> Result<(), ApiError> {
        for part in parts {
            match part {
                Part::Records { zone, terms, .. } => self.catch_up(zone, terms.expect, wait).await?,
                Part::Declare(declare) => {
                    self.catch_up(declare.content.origin(), declare.expect, wait).await?;
                    // The node does not check it for a zone that is replaced as a whole.
                    self.check_serial(declare.content.origin(), declare.expect.filter(|_| declare.is_signed()))?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    async fn catch_up(&self, zone: &Name, expect: Option<u32>, wait: Option<Wait>) -> Result<(), ApiError> {
        let served = || self.cluster.zones.load().get(zone).map(|zone| zone.soa().serial);
        let is_behind = |expected: &u32| served().is_some_and(|served| serial_gt(*expected, served));
        let Some(serial) = expect.filter(is_behind) else { return Ok(()) };
        let has_serial =
            |it: &NodeStatus| it.zones.iter().any(|it| it.origin == *zone && !serial_gt(serial, it.serial));
        let limit = wait.map_or(DEFAULT_WAIT, |wait| wait.timeout);
        let arrived = self.cluster.status_handle.wait_for(has_serial);
        if tokio::time::timeout(limit, arrived).await.is_ok() {
            return Ok(());
        }
        let message = format!(
            "serial {serial} of zone {zone} has not reached this node within {}, which serves {}, so nothing was changed: \
             check the serial, or try again",
            humantime::format_duration(limit),
            served().unwrap_or_default()
        );
        Err(ApiError::new(StatusCode::CONFLICT, message))
    }

    /// Refuses an edit if the zone was edited after the expected serial.
    pub(super) fn check_serial(&self, zone: &Name, expect: Option<u32>) -> Result<(), CommandError> {
        let Some(expected) = expect else { return Ok(()) };
        match self.cluster.zones.load().get(zone) {
            None => Err(CommandError::NoSuchZone(zone.clone())),
            Some(served) if served.is_unedited_since(expected) => Ok(()),
            Some(served) => Err(CommandError::Outdated { zone: zone.clone(), expected, served: served.soa().serial }),
        }
    }
}
