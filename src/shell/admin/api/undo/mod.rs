//! Undo. A change is everything that one command did, and is undone completely or not at all.
//!
//! `change` finds a change in the history, `plan` works out its inverse, and `routes` applies that as one atomic edit.

mod change;
mod fetch;
mod plan;
pub(in crate::admin) mod routes;
mod rows;
pub(in crate::admin) mod zone_edit;
pub(super) mod zone_undo;

pub(super) use change::refused;
