//! The origins of updates and suspicions.

use std::net::SocketAddr;

/// The origin of an update.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    /// The member itself sent a packet.
    Itself,
    /// The member at this address gossips it. This node does too, if it is news.
    Gossip(SocketAddr),
    /// The member at this address lists it among many. The other members know it already.
    List(SocketAddr),
}

impl Source {
    pub(super) fn is_spread(self) -> bool {
        !matches!(self, Source::List(_))
    }
}

/// The reason for a suspicion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Grounds {
    /// A probe of this node failed.
    FailedProbe,
    /// No member answers this node.
    Isolation,
    /// Another node suspects the member.
    Suspicion(Source),
    /// Another node has declared the member down.
    Verdict(Source),
}
