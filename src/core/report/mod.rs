//! The report that each node gossips about itself. `status` and the metrics read the reports of all members locally.

mod disk_fault;
mod health;
mod node_report;

pub use disk_fault::{DiskFault, WriteFailure};
pub use health::{MemberHealth, OwnAnswer};
pub use node_report::{DEFAULT_SITE, NodeDetails, NodeReport, NodeVitals};
