//! The cluster API that all features use.
//!
//! ```text
//! handle     Cluster: the node's status, its commands and its history
//! members    typed requests to other members; inquiries answers theirs
//! jobs       background work with an owner, a schedule and a status
//! parts      the parts that the daemon provides, and the components that are built from them
//! tasks      the tasks that the daemon supervises
//! threads    work on blocking threads
//! reports    each node's gossiped report, and the facts about all nodes
//! ```

mod authorship;
mod clocks;
mod contested;
mod edit_index;
mod handle;
mod held_files;
mod history_reports;
mod inquiries;
pub mod jobs;
mod keys;
mod members;
mod parts;
mod permitted;
mod problem;
mod reports;
mod requests;
mod served;
mod status;
mod tasks;
mod versions;

pub use authorship::{by, request_of, source_of};
pub use clocks::differing;
pub use contested::{ContestedEdit, contested_report, standing, zone_argument};
pub use edit_index::{EditIndex, edits_of, id_of};
pub use handle::{Cluster, CommandFailed};
pub use held_files::shown_held;
pub use history_reports::{BlameReport, BlamedRecord, ContestedReport, LogEntry, StatedValue};
pub use inquiries::{Responder, Responders, answer_members};
pub use jobs::JobResults;
pub use keys::{ClusterKeys, ClusterKeysError};
pub use members::{ANSWER_TIME, Answers, MemberClient, MemberReply, others};
pub use parts::{Component, Parts, Registry};
pub use permitted::Permissions;
pub use problem::{Audience, Notice, Problem};
pub use reports::cluster_facts::ClusterFacts;
pub use reports::compare::ReportDiskFault;
pub use reports::facts::Refresh;
pub use reports::gauge::{Gauge, Total, label};
pub use reports::lag::Lag;
pub use reports::publish::publish_reports;
pub use reports::state::{OwnReport, ReportSource, Reports};
pub use reports::watch::watch_members;
pub use requests::{BLAME, DELETE_ZONE, STATUS, ZONES};
pub use served::{ServedZones, served};
pub use status::{
    DecisionReport, Deleted, HealthReport, LagReport, Overview, Process, SoaReport, Status, WaitReport, ZoneReport,
};
pub use tasks::{Ended, Tasks};
pub use versions::{blocking, delta_lines, difference, versions};
