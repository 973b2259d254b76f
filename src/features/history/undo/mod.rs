//! Undo. A change is everything that one command did, and is undone completely or not at all.
//!
//! `change` finds a change in the history, `plan` works out its inverse, and `routes` applies that as one atomic edit.

mod annotations;
pub(crate) mod change;
mod dependents;
mod fetch;
mod later;
mod plan;
mod revert;
pub(crate) mod routes;
mod rows;
pub(crate) mod zone_edit;
