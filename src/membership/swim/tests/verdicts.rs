//! Which verdicts a node exports, and what it makes of those of others.

use grapevine_configuration::system_tables::LEVEL;

use super::*;
use crate::swim::member_event::{MemberEvent, MemberEventKind};

impl Net {
    pub(super) fn at(&self, index: usize) -> &Membership {
        self.nodes[index].membership.as_ref().unwrap()
    }

    /// One node fetches the differences from the roster of another.
    pub(super) fn pull(&mut self, at: usize, from: usize) {
        let entries = self.at(from).export(&self.at(at).digest());
        self.call(at, |membership, now, out| membership.import(entries, now, out).unwrap());
    }

    fn events_about(&self, name: &str, at: usize) -> Vec<&MemberEvent> {
        self.at(at).events().filter(|event| event.member == name).collect()
    }

    /// The recorded packets in foca's format.
    fn packets(&self) -> impl Iterator<Item = codec::Packet> {
        self.recorded.iter().filter_map(|payload| match notice::Payload::parse(payload) {
            Ok(notice::Payload::Swim(bytes)) => codec::Packet::parse(bytes).ok(),
            _ => None,
        })
    }

    fn downs(&self) -> usize {
        self.nodes.iter().flat_map(|slot| &slot.outputs).filter(|it| matches!(it, Output::Down { .. })).count()
    }
}

#[test]
fn an_isolated_node_exports_neither_its_suspicions_nor_its_verdicts() {
    let mut net = Net::started(1, 6);
    net.run_until("all see all", 30 * SECOND, Net::agreed);
    net.run_for(10 * SECOND);
    net.group[5] = 1;
    net.recorded.clear();
    let me = net.at(5).me().clone();
    for _ in 0..90 {
        net.run_for(SECOND);
        assert!(export(net.at(5)).iter().all(|entry| entry.record.state == MemberState::Alive));
    }
    assert_eq!((net.at(5).alive_count(), net.at(5).health().score()), (0, 0));
    assert_eq!(net.at(5).events().filter(|event| event.kind == MemberEventKind::Isolated).count(), 1);
    let mut updates = net.packets().filter(|packet| packet.header.src == me).flat_map(|packet| packet.updates);
    assert!(updates.all(|update| update.state() == foca::State::Alive));
}

#[test]
fn a_verdict_of_another_node_ends_with_an_answer_of_the_member() {
    for state in [MemberState::Down, MemberState::Left] {
        let mut net = Net::started(2, 5);
        net.run_until("all see all", 30 * SECOND, Net::agreed);
        let mut entries = export(net.at(4));
        // Those that left are listed as forgotten.
        entries[1..].iter_mut().for_each(|entry| (entry.record.state, entry.record.since_ms) = (state, 0));
        net.call(0, |membership, now, out| membership.import(entries, now, out).unwrap());
        assert_eq!(net.state(1, 0), Some(MemberState::Suspect));
        net.run_for(SECOND / 5);
        assert_eq!((net.suspicion(), net.downs()), (None, 0));
    }
}

#[test]
fn the_survivor_of_two_declares_the_other_down_soon_and_tells_later_members() {
    let mut net = Net::started(4, 2);
    net.run_until("both", 10 * SECOND, Net::agreed);
    net.kill(1);
    net.run_until("down", 6 * SECOND, Net::agreed);
    let new = net.add(addr(9), "new", vec![addr(1)]);
    net.run_for(12 * SECOND);
    net.pull(new, 0);
    assert_eq!(net.state(1, new), Some(MemberState::Down));
}

#[test]
fn nacks_show_a_node_that_the_target_of_its_probe_is_at_fault() {
    let mut net = Net::started(5, 6);
    net.run_until("all see all", 30 * SECOND, Net::agreed);
    net.kill(5);
    net.run_until("down", 20 * SECOND, |net| {
        assert!(net.live().all(|(_, membership)| membership.health().score() == 0));
        net.agreed()
    });
}

#[test]
fn the_log_has_the_history_of_a_member_with_its_witnesses() {
    use MemberEventKind::{Failed, Forgotten, Joined, Left, Moved, Restarted, Returned, Suspected};
    let mut net = Net::started(6, 5);
    let settle = |net: &mut Net| net.run_until("all agree", 60 * SECOND, Net::agreed);
    settle(&mut net);
    net.group[4] = 1;
    settle(&mut net);
    net.group[4] = 0;
    settle(&mut net);
    net.boot(4, "node-4", net.clock().wall_ms, vec![addr(1)], Vec::new());
    settle(&mut net);
    net.call(4, |membership, now, out| membership.leave(now, out));
    net.kill(4);
    settle(&mut net);
    net.call(1, |membership, now, out| assert!(membership.forget("node-4", now, out)));
    net.run_for(SECOND);
    net.add(addr(50), "node-4", vec![addr(1)]);
    settle(&mut net);
    let events = net.events_about("node-4", 0);
    let kinds: Vec<_> = events.iter().map(|event| event.kind).take(8).collect();
    assert_eq!(kinds, [Joined, Suspected, Failed, Returned, Restarted, Left, Forgotten, Moved], "{events:#?}");
    assert!(events[2].witnesses.len() >= 3 && events[2].witnesses.contains(&"node-0".to_owned()), "{:?}", events[2]);
}

#[test]
fn all_nodes_drop_a_failed_member_on_the_same_day() {
    const DAY: Duration = Duration::from_hours(24);
    let mut net = Net::started(7, 2);
    net.run_until("both", 10 * SECOND, Net::agreed);
    let mut entries = export(net.at(1));
    let since_ms = net.clock().wall_ms - (29 * DAY).as_millis() as u64;
    let identity = Identity::new(addr(9), 1, "gone", 1).unwrap();
    let record = MemberRecord { identity, incarnation: 0, state: MemberState::Down, since_ms };
    entries.push(MemberEntry { record, report: None });
    net.call(0, |membership, now, out| membership.import(entries, now, out).unwrap());
    assert!(net.at(0).roster().get(addr(9)).is_some());
    net.now += DAY;
    net.run_for(10 * SECOND);
    assert_eq!(net.at(0).roster().get(addr(9)), None);
}

#[test]
fn a_restart_after_a_refused_duplicate_is_no_move() {
    let mut net = Net::started(9, 3);
    net.run_until("all see all", 30 * SECOND, Net::agreed);
    net.run_for(SECOND);
    let twin = net.add(addr(50), "node-2", vec![addr(1)]);
    net.run_until("told", 10 * SECOND, |net| !net.duplicates(twin).is_empty());
    net.kill(twin);
    net.run_for(10 * SECOND);
    net.boot(2, "node-2", net.clock().wall_ms, vec![addr(1)], Vec::new());
    net.run_for(SECOND);
    assert_eq!(net.events_about("node-2", 0).last().unwrap().kind, MemberEventKind::Restarted);
}

#[test]
fn a_node_that_moves_leaves_no_failed_member_behind() {
    for away in [0, 20] {
        let mut net = Net::started(8, 4);
        net.run_until("all see all", 30 * SECOND, Net::agreed);
        net.kill(2);
        net.run_for(SECOND / 10 + away * SECOND);
        let moved = net.add(addr(50), "node-2", vec![addr(1)]);
        net.run_for(30 * SECOND);
        for at in [0, 1, 3, moved] {
            assert!(
                net.at(at).roster().iter().all(|member| member.state == MemberState::Alive || member.is_forgotten())
            );
        }
        assert_eq!(net.events_about("node-2", 0).last().unwrap().kind, MemberEventKind::Moved);
    }
}

#[test]
fn a_node_below_the_level_is_dropped_and_returns_neither_by_itself_nor_by_gossip() {
    let mut net = Net::started(9, 2);
    let old = net.add(addr(3), "old", vec![addr(1)]);
    net.run_until("all see all", 30 * SECOND, Net::agreed);
    net.call(0, |membership, now, out| membership.set_level(LEVEL, now, out));
    net.kill(old);
    net.boot(old, "old", net.clock().wall_ms, vec![addr(1), addr(2)], Vec::new());
    net.run_for(SECOND);
    net.call(0, |membership, _, out| membership.set_seeds(vec![addr(3)], out));
    for _ in 0..50 {
        net.run_for(SECOND);
        net.pull(0, 1);
        assert_ne!(net.state(old, 0), Some(MemberState::Alive));
    }
    assert!(net.nodes[0].outputs.iter().any(|it| matches!(it, Output::Refused(identity) if identity.name == "old")));
    assert_eq!(net.state(old, 1), Some(MemberState::Alive), "the other node has the lower level");
}

#[test]
fn one_difference_costs_a_small_part_of_the_roster_with_one_node_in_each_subnet() {
    let mut net = Net::started(10, 1);
    let entry = |subnet: u8| {
        let identity =
            Identity::new(([10, 1, subnet, 53], 7946).into(), 1, &format!("ns{subnet}"), process_id(1)).unwrap();
        let record = MemberRecord { identity, incarnation: 0, state: MemberState::Alive, since_ms: 1 };
        MemberEntry { record, report: None }
    };
    net.call(0, |membership, now, out| membership.import((0..250).map(entry).collect(), now, out).unwrap());
    let before = net.at(0).digest();
    net.call(0, |membership, now, out| membership.import(vec![entry(250)], now, out).unwrap());
    assert!((2..25).contains(&net.at(0).export(&before).len()));
}
