//! The API requests that the commands of several features send. Their handlers are in the features that own them.

use grapevine_node::node::ZoneStatus;

use super::history_reports::BlameReport;
use super::status::{Deleted, Status};
use crate::api::api_request::{ApiRequest, get, post};

/// The node, the cluster, and what needs attention.
pub const STATUS: ApiRequest<(), Status> = get("/v1/status", "The node, the cluster, and what needs attention");

/// Lists the zones.
pub const ZONES: ApiRequest<(), Vec<ZoneStatus>> = get("/v1/zones", "The zones");

/// Delete the zone on every node.
pub const DELETE_ZONE: ApiRequest<(), Deleted> = post("/v1/zones/{origin}/delete", "Delete the zone on every node");

/// The record authors.
pub const BLAME: ApiRequest<(), BlameReport> = get("/v1/zones/{origin}/blame", "The record authors");
