//! Tracks the network paths that drop datagrams.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_dns::clock::Now;
use serde::{Deserialize, Serialize};

/// Why the sender of a datagram over a stream wants the replies over a stream too.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum StreamDemand {
    /// Datagrams between the sender and the receiver are dropped.
    Path,
    /// Datagrams between the sender and all members are dropped.
    Host,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    AllDropped,
    LargeDropped,
}

/// The tests of paths, and the members that want streams.
#[derive(Debug, Default)]
pub(super) struct Paths {
    pub(super) tests: BTreeMap<SocketAddr, PathTest>,
    /// Each with its end.
    pub(super) demands: BTreeMap<SocketAddr, (StreamDemand, Duration)>,
    /// The faults that were found since a large datagram last returned.
    pub(super) faults_in_a_row: usize,
    pub(super) is_own_fault: bool,
    /// The sender of the message that is being handled, if it came over a stream.
    pub(super) stream_from: Option<SocketAddr>,
    pub(super) probes: u32,
}

#[derive(Debug, Default)]
pub(super) struct PathTest {
    pub(super) number: u64,
    pub(super) has_small: bool,
    pub(super) has_stream: bool,
    pub(super) silent_rounds: u32,
    /// With the number of tests in a row that have found it.
    pub(super) fault: Option<(Fault, u32)>,
    pub(super) is_reported: bool,
}

impl Paths {
    pub(super) fn is_receiving_stream(&self) -> bool {
        self.stream_from.is_some()
    }

    pub(super) fn demand_of(&self, member: SocketAddr, now: Now) -> Option<StreamDemand> {
        self.demands.get(&member).filter(|(_, until)| now.mono < *until).map(|(demand, _)| *demand)
    }
}

impl Fault {
    pub(super) fn datagrams(self) -> &'static str {
        match self {
            Fault::AllDropped => "UDP datagrams",
            Fault::LargeDropped => "large UDP datagrams (1,400 bytes)",
        }
    }
}
