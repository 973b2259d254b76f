//! Node reports: this node publishes its own, and `status` and the metrics read those of all members locally.
//!
//! Clock offsets, query counts and lag change too fast for a report. A background task measures them, a few members at a
//! time. It also requests the facts of members that have no reports.

mod compare;
mod facts;
mod lag;
mod observation;
mod observe;
mod own_report;
mod publish;
mod watch;

pub(in crate::admin) use facts::{ClusterFacts, Refresh};
pub(in crate::admin) use lag::Lag;
pub use observation::Observations;
pub use own_report::OwnReport;
pub use publish::publish_reports;
pub use watch::watch_members;
