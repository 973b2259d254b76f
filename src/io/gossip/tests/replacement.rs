//! The interface of the cores that replace the node in tests of the driver.

use std::ops::Deref;
use std::time::Duration;

use grapevine_dns::clock::Now;
use grapevine_node::node::{Effect, Event, Node, NodeStatus};

/// The functions of [`Node`] that a test can replace.
pub trait Core: Send {
    /// Handles an event and returns the actions that follow.
    fn handle(&mut self, event: Event, now: Now) -> Vec<Effect>;
    /// The time of the next [`Event::Tick`] that the core needs, by [`Now::mono`].
    fn next_deadline(&self) -> Option<Duration>;
    /// The core's status for display.
    fn node_status(&self, now: Now) -> NodeStatus;
    /// The same, but it may lack the zones.
    fn status_of_members(&self, now: Now) -> NodeStatus {
        self.node_status(now)
    }
    /// The node for inspections and for the membership thread.
    fn node(&self) -> &Node {
        panic!("this core has no node")
    }
}

impl Deref for dyn Core {
    type Target = Node;

    fn deref(&self) -> &Node {
        self.node()
    }
}

impl Core for Node {
    fn handle(&mut self, event: Event, now: Now) -> Vec<Effect> {
        Node::handle(self, event, now)
    }

    fn next_deadline(&self) -> Option<Duration> {
        Node::next_deadline(self)
    }

    fn node_status(&self, now: Now) -> NodeStatus {
        Node::node_status(self, now)
    }

    fn status_of_members(&self, now: Now) -> NodeStatus {
        Node::status_of_members(self, now)
    }

    fn node(&self) -> &Node {
        self
    }
}
