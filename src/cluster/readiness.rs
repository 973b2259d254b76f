//! When a node that has just started is ready to serve shared addresses.

use std::time::Duration;

use crate::node::NodeStatus;
use crate::ports::{Published, StatusHandle};

/// How long a node waits for its first synchronisation before it serves the shared addresses. So a restarted node does
/// not serve old data there, and a new one does not refuse queries. Without other members it serves after this time.
pub(crate) const CATCH_UP_TIME: Duration = Duration::from_secs(3);

/// Waits until the node serves the zones of its cluster, in whatever version.
pub(crate) async fn has_zones(status_handle: &StatusHandle, zones: &Published) {
    status_handle.wait_for(|node_status| node_status.initialised && serves_all(node_status, zones)).await;
}

fn serves_all(node_status: &NodeStatus, zones: &Published) -> bool {
    let zones = zones.load();
    node_status.zones.iter().all(|zone| zones.get(&zone.origin).is_some())
}
