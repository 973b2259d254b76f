//! Compares the wall clocks of the members.
//!
//! The order of edits does not depend on them. TSIG keys, signatures, certificates and the times in the history do.

use std::collections::BTreeMap;

use grapevine_dns::text::span;
use grapevine_io::host::wall_ms;
use grapevine_node::inquiry::WallClock;
use grapevine_node::node::NodeStatus;

use super::handle::Cluster;
use super::members::{ANSWER_TIME, MemberReply};

/// A clock that differs by more than this is reported. Synchronised clocks differ by milliseconds.
const MAX_DIFFERENCE_MS: u64 = 5_000;

/// The remedy for a wrong clock.
const REMEDY: &str = "synchronise it, such as with chrony; TSIG keys and signatures depend on it";

impl Cluster {
    /// How far the clocks of the live members are ahead of this node's, in milliseconds, with this node at 0.
    pub async fn clocks(&self, node_status: &NodeStatus) -> BTreeMap<String, i64> {
        let (began_ms, replies) =
            (wall_ms() as i64, self.members.ask_each(node_status, |_| WallClock, ANSWER_TIME).await);
        let others = replies.into_iter().filter_map(|MemberReply { node, reply, took }| {
            let there = i64::try_from(reply.ok()?).unwrap_or(i64::MAX);
            Some((node, there.saturating_sub(began_ms + took.as_millis() as i64 / 2)))
        });
        others.chain([(node_status.name.clone(), 0)]).collect()
    }
}

/// The clocks that differ from the majority. With only two, it is unknown which one is wrong.
pub fn differing(clocks: &BTreeMap<String, i64>) -> Vec<String> {
    let differs = |one: i64, other: i64| one.saturating_sub(other).unsigned_abs() > MAX_DIFFERENCE_MS;
    let time = |ms: i64| span((ms.unsigned_abs() + 500) / 1000);
    if let [(one, first), (other, second)] = clocks.iter().collect::<Vec<_>>()[..] {
        let difference = first.saturating_sub(*second);
        let text = format!("the clocks of {one} and {other} differ by {}: {REMEDY}", time(difference));
        return differs(*first, *second)
            .then(|| text.replace("synchronise it", "synchronise them"))
            .into_iter()
            .collect();
    }
    let mut sorted: Vec<i64> = clocks.values().copied().collect();
    sorted.sort_unstable();
    let Some(&usual) = sorted.get(sorted.len() / 2) else { return Vec::new() };
    let wrong = clocks.iter().filter(|(_, clock)| differs(**clock, usual));
    let describe = |(node, clock): (&String, &i64)| {
        let way = if *clock > usual { "fast" } else { "slow" };
        format!("{node}: its clock is {} {way}: {REMEDY}", time(clock.saturating_sub(usual)))
    };
    wrong.map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(clocks: &[i64]) -> String {
        let clocks = clocks.iter().enumerate().map(|(index, clock)| (format!("ns{}", index + 1), *clock)).collect();
        differing(&clocks).join("\n")
    }

    #[test]
    fn the_clock_that_differs_from_most_is_named_on_every_node() {
        for well in [&[0][..], &[0, 4_900], &[0, -300, 200], &[3_000, 0, 5_000]] {
            assert_eq!(said(well), "");
        }
        assert!(said(&[0, -200, 3_600_000]).starts_with("ns3: its clock is 1h fast: synchronise it"));
        // The same, as the third node sees it.
        assert!(said(&[-3_600_000, -3_600_200, 0]).starts_with("ns3: its clock is 1h fast"));
        assert!(said(&[-86_400_000, 0, 0]).starts_with("ns1: its clock is 1d slow"));
        assert!(said(&[0, 90_000]).starts_with("the clocks of ns1 and ns2 differ by 1m 30s: synchronise them"));
        assert!(said(&[i64::MIN, 0, i64::MAX]).contains("ns3"));
    }
}
