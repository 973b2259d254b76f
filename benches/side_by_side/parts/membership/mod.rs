//! Membership beside HashiCorp's Serf under faults, and the cost of monitoring. Both need a network namespace of their own.

mod faults;
mod hosts;
mod scrapes;

pub(crate) use faults::membership;
pub(crate) use scrapes::scrapes;
