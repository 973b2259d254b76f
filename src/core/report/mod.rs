//! The report that each node gossips about itself. `status` and the metrics read the reports of all members locally.

mod health;
mod node_report;

pub use health::{MemberHealth, OwnAnswer};
pub use node_report::{DEFAULT_SITE, NodeDetails, NodeReport, NodeVitals};
