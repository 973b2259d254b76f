//! The report that each node gossips about itself. `status` and the metrics read the reports of all members locally.

mod disk_fault;
mod health;
mod held_file;
mod node_report;

pub use disk_fault::{DiskFault, WriteFailure};
pub use health::{MemberHealth, OwnAnswer};
pub use held_file::{Decision, FileRemarks, HeldDiagnostic, HeldFile, HeldOn};
pub use node_report::{DEFAULT_SITE, NodeDetails, NodeReport, NodeVitals, UpstreamFacts};
