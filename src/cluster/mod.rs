//! The cluster API that all features use.
//!
//! ```text
//! handle     Cluster: the node's status, its commands and its history
//! members    typed requests to other members; inquiries answers theirs
//! jobs       background work with an owner, a schedule and a status
//! reports    each node's gossiped report, and the facts about all nodes
//! ```

mod authorship;
mod clocks;
mod contested;
mod edit_index;
mod files;
mod handle;
mod inquiries;
pub(crate) mod jobs;
mod members;
mod permitted;
mod reports;
mod status;
pub(crate) mod versions;

pub(crate) use authorship::{
    SIGNED, TAKEN_OVER, UNSIGNED, by, change_id, escaped_request_id, is_atomic, is_dnssec_command, request_of, set_id,
    set_of, source_of,
};
pub(crate) use clocks::differing;
pub use contested::ContestedEdit;
pub(crate) use contested::{contested_report, standing};
pub(crate) use edit_index::{EditIndex, edits_of, id_of};
pub(crate) use files::{not_refreshed, served};
pub use handle::Cluster;
pub(crate) use handle::CommandFailed;
pub use inquiries::answer_members;
pub use jobs::JobResults;
pub use members::MemberClient;
pub(crate) use members::{ANSWER_TIME, Answers, MemberReply, others};
pub(crate) use reports::facts::{ClusterFacts, Refresh};
pub(crate) use reports::lag::Lag;
pub use reports::observation::Observations;
pub use reports::own_report::OwnReport;
pub use reports::publish::publish_reports;
pub use reports::watch::watch_members;
pub use status::{
    DecisionReport, Deleted, HealthReport, LagReport, Overview, Process, SoaReport, Status, WaitReport, ZoneReport,
};
pub(crate) use versions::{blocking, delta_lines, difference, versions};
