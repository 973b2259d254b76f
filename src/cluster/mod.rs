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
pub(crate) mod jobs;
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
pub(crate) mod versions;

pub(crate) use authorship::{by, request_of, source_of};
pub(crate) use clocks::differing;
pub use contested::ContestedEdit;
pub(crate) use contested::{contested_report, standing, zone_argument};
pub(crate) use edit_index::{EditIndex, edits_of, id_of};
pub use handle::Cluster;
pub(crate) use handle::CommandFailed;
pub(crate) use held_files::shown_held;
pub use history_reports::{BlameReport, BlamedRecord, ContestedReport, LogEntry, StatedValue};
pub(crate) use inquiries::{Responder, Responders, answer_members};
pub use jobs::JobResults;
pub use keys::{ClusterKeys, ClusterKeysError};
pub use members::MemberClient;
pub(crate) use members::{ANSWER_TIME, Answers, MemberReply, others};
pub(crate) use parts::Component;
pub use parts::{Parts, Registry};
pub(crate) use permitted::Permissions;
pub use problem::{Audience, Notice, Problem};
pub(crate) use reports::cluster_facts::ClusterFacts;
pub(crate) use reports::compare::ReportDiskFault;
pub(crate) use reports::facts::Refresh;
pub(crate) use reports::gauge::{Gauge, Total, label};
pub(crate) use reports::lag::Lag;
pub(crate) use reports::publish::publish_reports;
pub use reports::state::OwnReport;
pub(crate) use reports::state::{ReportSource, Reports};
pub(crate) use reports::watch::watch_members;
pub(crate) use requests::ZONES;
pub use requests::{BLAME, DELETE_ZONE, STATUS};
pub use served::ServedZones;
pub(crate) use served::served;
pub use status::{
    DecisionReport, Deleted, HealthReport, LagReport, Overview, Process, SoaReport, Status, WaitReport, ZoneReport,
};
pub(crate) use tasks::{Ended, Tasks};
pub(crate) use versions::{blocking, delta_lines, difference, versions};
