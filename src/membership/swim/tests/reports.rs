//! Reports that change, and reports that no healthy node sends.

use std::sync::Arc;

use grapevine_dns::codec::encode;

use super::*;
use crate::report::{NodeDetails, NodeReport};
use crate::swim::member_event::MemberEventKind;
use crate::swim::notice::Notice;
use crate::swim::versioned_report::encode_within_limit;

fn report(site: &str) -> NodeReport {
    NodeReport { site: site.to_owned(), release: "0.1.0".to_owned(), ..NodeReport::default() }
}

impl Net {
    /// Nodes whose first one has a report of the site `first`.
    fn reporting(count: usize) -> Net {
        let mut net = Net::started(1, count);
        net.run_until("all see all", 60 * SECOND, Net::agreed);
        net.publish(report("first"));
        net.run_for(5 * SECOND);
        net
    }

    fn publish(&mut self, report: NodeReport) {
        self.call(0, |membership, now, out| membership.set_report(report, now, out));
    }

    /// The report of the first node, as another one has it.
    fn report_at(&self, at: usize) -> &NodeReport {
        self.at(at).roster().get(addr(1)).unwrap().report().unwrap()
    }

    /// A notice with a report in the name of the first node.
    fn forged(&self, version: (u64, u32), body: Vec<u8>) -> Vec<u8> {
        Notice::Report(Arc::new(VersionedReport::new(addr(1), self.at(0).me().id, version, body))).payload()
    }

    fn inject(&mut self, at: usize, payload: &[u8]) -> Result<(), Malformed> {
        let mut result = Ok(());
        self.call(at, |membership, now, out| result = membership.receive(addr(3), payload, now, out));
        result
    }

    fn reports_sent(&self) -> usize {
        self.recorded
            .iter()
            .filter(|payload| matches!(notice::Payload::parse(payload), Ok(notice::Payload::Notice(Notice::Report(_)))))
            .count()
    }
}

#[test]
fn a_report_is_sent_only_when_it_changes_and_a_replay_changes_nothing() {
    let mut net = Net::reporting(4);
    let old = std::mem::take(&mut net.recorded);
    net.publish(report("first"));
    net.run_for(60 * SECOND);
    assert_eq!(net.reports_sent(), 0);
    net.publish(report("second"));
    net.run_for(SECOND / 10);
    assert_eq!(net.reports_sent(), 3);
    old.iter().for_each(|payload| drop(net.inject(1, payload)));
    assert!((1..4).all(|at| net.report_at(at).site == "second"));
}

#[test]
fn a_report_ends_with_its_process() {
    let mut net = Net::reporting(3);
    net.kill(0);
    net.run_until("down", 20 * SECOND, Net::agreed);
    assert_eq!(net.report_at(1).site, "first");
    let old = net.recorded.clone();
    net.boot(0, "node-0", net.clock().wall_ms, vec![addr(2)], Vec::new());
    net.run_until("all see it", 20 * SECOND, Net::agreed);
    old.iter().for_each(|payload| drop(net.inject(1, payload)));
    assert_eq!(net.at(1).roster().get(addr(1)).unwrap().report(), None);
}

#[test]
fn a_node_replaces_a_forged_report_of_any_version() {
    for counter in [1, 2, 1000, u32::MAX] {
        let mut net = Net::reporting(4);
        let forged = net.forged((net.at(0).me().generation, counter), encode_within_limit(report("forged")));
        net.inject(1, &forged).unwrap();
        assert_eq!(net.report_at(1).site, "forged");
        for _ in 0..2 {
            // Anti-entropy, which the node runs when the digests differ.
            net.pull(0, 1);
            net.run_for(5 * SECOND);
            (1..4).for_each(|at| net.pull(at, 0));
        }
        assert!((1..4).all(|at| net.report_at(at).site == "first"), "version {counter}");
        assert!((1..4).all(|at| net.at(at).digest() == net.at(0).digest()));
    }
}

#[test]
fn oversized_and_invalid_reports_are_refused() {
    let mut net = Net::reporting(3);
    let generation = net.at(0).me().generation;
    let details = NodeDetails { problems: vec!["x".repeat(5000)], ..NodeDetails::default() };
    let large = NodeReport { details: Some(details), ..report("large") };
    for body in [
        encode(&(&large, large.readiness)),
        encode_within_limit(report("a\u{1b}[2J")),
        encode_within_limit(report("")),
        vec![0xff; 40],
        Vec::new(),
    ] {
        assert!(net.inject(1, &net.forged((generation, 9), body)).is_err());
    }
    net.inject(1, &net.forged((u64::MAX, 9), encode_within_limit(report("future")))).unwrap();
    assert_eq!(net.report_at(1).site, "first");
    // Its author sends it without the details.
    net.publish(large);
    net.run_for(SECOND);
    assert_eq!((net.report_at(1).site.as_str(), &net.report_at(1).details), ("large", &None));
}

#[test]
fn the_log_shows_the_moves_of_service_addresses() {
    let mut net = Net::reporting(3);
    let address = [192, 0, 2, 53].into();
    for held in [vec![address], Vec::new()] {
        net.publish(NodeReport { held, ..report("first") });
        net.run_for(SECOND);
    }
    for at in 0..3 {
        let moves = net.at(at).events().filter(|event| event.address == Some(address));
        let moves: Vec<_> = moves.map(|event| (event.member.as_str(), event.kind)).collect();
        assert_eq!(moves, [("node-0", MemberEventKind::AddressTaken), ("node-0", MemberEventKind::AddressReleased)]);
    }
}
