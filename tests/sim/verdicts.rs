//! The oracle of membership: no healthy node declares another one down once the path between them has worked for one
//! suspicion timeout.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::machine::Machine;
use crate::network::{Network, index_of};

/// The shortest suspicion timeout of the protocol.
const SUSPICION_TIMEOUT: Duration = Duration::from_secs(3);
/// A path with more loss does not count as working.
const TOLERATED_LOSS: f64 = 0.1;

/// A node has declared a member down.
#[derive(Clone, Copy, Debug)]
pub struct Verdict {
    pub by: usize,
    pub about: usize,
}

/// The end of the last fault of each machine and link, and all verdicts so far.
#[derive(Default)]
pub struct Verdicts {
    machines: BTreeMap<usize, Duration>,
    links: BTreeMap<(usize, usize), Duration>,
    network: Duration,
    pub all: Vec<Verdict>,
}

impl Verdicts {
    /// Records the present faults, which last until `end` at least.
    pub fn note_faults(&mut self, machines: &[Machine], network: &Network, end: Duration) {
        for (index, machine) in machines.iter().enumerate() {
            if !machine.is_up() || !machine.lag.is_zero() || network.is_impaired(index) {
                self.note_fault(index, end + machine.lag);
            }
            self.note_fault(index, machine.paused_until.max(machine.blocked_until));
        }
        self.links.extend(network.broken_links().map(|link| (link, end)));
        if network.loss > TOLERATED_LOSS {
            self.network = end;
        }
    }

    /// Records that a machine is faulty until this time.
    pub fn note_fault(&mut self, machine: usize, until: Duration) {
        let known = self.machines.entry(machine).or_default();
        *known = until.max(*known);
    }

    /// Checks a line of a node's log. Returns the violation if it is a false verdict.
    pub fn check(&mut self, by: usize, line: &str, now: Duration) -> Option<String> {
        let (member, _) = line.strip_prefix("member ")?.split_once(" is down")?;
        let about = index_of(member.rsplit_once(" at ")?.1.parse::<SocketAddr>().ok()?)?;
        self.all.push(Verdict { by, about });
        let machines = [by, about].map(|machine| self.machines.get(&machine));
        let links = [(by, about), (about, by)].map(|link| self.links.get(&link));
        let works_since = machines.into_iter().chain(links).flatten().copied().fold(self.network, Duration::max);
        let worked = now.saturating_sub(works_since);
        (worked > SUSPICION_TIMEOUT)
            .then(|| format!("at {now:?} node {by} declares node {about} down, whose path has worked for {worked:?}"))
    }
}
