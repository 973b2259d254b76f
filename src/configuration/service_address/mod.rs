//! The settings of service addresses, and the reports about them: the role of a node for each ([`ServicePlan`], [`AddressKind`]), its
//! BGP neighbours, and who holds which. The crate `failover` acts on them.

mod community;
mod kind;
mod neighbour;
mod plan;
mod report;
mod summary;

pub use community::Community;
pub use kind::{AddressKind, NodeLans};
pub use neighbour::{BfdTimers, BgpSettings, Neighbour, NeighbourError, RouterAddress};
pub use plan::{Role, ServicePlan, SiteLimit};
pub use report::{Drain, Impairment, OtherMachine, RouterSession, RouterState, ServiceReport, ServiceState};
pub use summary::{Absence, AbsentNode, AddressHolder, NodeSession, ServiceAddress, absences};
