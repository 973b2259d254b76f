//! A command that waits until its edit is stored.

use grapevine_dns::zone::Name;

use crate::node::event::Ticket;

/// A command that waits for a staged write.
#[derive(Debug)]
pub(super) struct Waiter {
    /// `None` if the node itself wanted the edit.
    pub(super) ticket: Option<Ticket>,
    pub(super) zone: Name,
    /// Whether the command changes anything.
    pub(super) changed: bool,
}
