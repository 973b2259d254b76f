//! Node reports: this node publishes its own, and `status` and the metrics read those of all members locally.
//!
//! Clock offsets, query counts and lag change too fast for a report. A background task measures them, a few members at a
//! time. It also requests the facts of members that have no reports.

pub(crate) mod cluster_facts;
pub(crate) mod compare;
pub(crate) mod facts;
pub(super) mod gauge;
pub(crate) mod lag;
pub(crate) mod observation;
mod observe;
pub(crate) mod publish;
pub(crate) mod state;
pub(crate) mod watch;
