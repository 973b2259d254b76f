//! The rules, each by itself. The simulator tries all of them together.

use std::assert_matches;
use std::net::IpAddr;

use super::*;

const ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 53));

fn beat(node: &str, fitness: Fitness, part: AddressPart) -> HolderEvent {
    let parts = vec![(ADDRESS, part)];
    HolderEvent::Heard(Heartbeat { node: node.to_owned(), fitness, fit_for_ms: 90_000, next_ms: 100, parts })
}

fn claim(term: u64) -> Claim {
    Claim { heard_others: true, term }
}

/// A node that shares one address, with the time.
struct One {
    holder: Holder,
    now_ms: u64,
}

impl One {
    fn new() -> One {
        let mut holder = Holder::new("ns1".to_owned(), 0);
        holder.handle(HolderEvent::Addresses([ADDRESS].into()), 0);
        One { holder, now_ms: 0 }
    }

    /// Lets time pass while another node sends its heartbeats. Returns what changes on this machine.
    fn run(&mut self, time_ms: u64, other: Option<HolderEvent>) -> Vec<HolderEffect> {
        let (end_ms, mut changes) = (self.now_ms + time_ms, Vec::new());
        while self.now_ms < end_ms {
            self.now_ms += 20;
            let heard = other.clone().filter(|_| self.now_ms.is_multiple_of(100));
            for event in heard.into_iter().chain([HolderEvent::Tick]) {
                let effects = self.holder.handle(event, self.now_ms);
                changes.extend(
                    effects.into_iter().filter(|it| matches!(it, HolderEffect::Take(_) | HolderEffect::Release(_))),
                );
            }
        }
        changes
    }
}

#[test]
fn a_node_alone_takes_the_address_and_keeps_it_whatever_happens() {
    let mut node = One::new();
    assert_eq!(node.run(900, None), [], "it listens first");
    assert_eq!(node.run(200, None), [HolderEffect::Take(ADDRESS)]);
    for fitness in [Fitness::Unfit, Fitness::Drained, Fitness::Stopping] {
        node.holder.handle(HolderEvent::Fitness(fitness), node.now_ms);
        assert_eq!(node.run(10_000, None), [], "{fitness:?}");
    }
    assert!(!node.holder.has_successor());
}

#[test]
fn a_forced_drain_gives_up_the_address_and_a_drained_node_takes_none() {
    let mut node = One::new();
    node.run(1200, None);
    node.holder.handle(HolderEvent::Fitness(Fitness::Drained), node.now_ms);
    assert!(node.holder.handle(HolderEvent::Forced(true), node.now_ms).contains(&HolderEffect::Release(ADDRESS)));
    node.holder.handle(HolderEvent::Forced(false), node.now_ms);
    assert_eq!(node.run(10_000, None), []);
    node.holder.handle(HolderEvent::Fitness(Fitness::Fit), node.now_ms);
    assert_eq!(node.holder.held().collect::<Vec<_>>(), [ADDRESS]);
}

#[test]
fn an_address_that_fails_its_self_check_goes_to_any_other_node_and_is_taken_only_as_a_last_resort() {
    let mut node = One::new();
    node.run(1200, None);
    node.holder.handle(HolderEvent::Failing([ADDRESS].into()), node.now_ms);
    node.run(300, Some(beat("ns2", Fitness::Unfit, AddressPart::Ready)));
    assert_eq!(
        node.run(1000, Some(beat("ns2", Fitness::Unfit, AddressPart::Holds(claim(2))))),
        [HolderEffect::Release(ADDRESS)]
    );
    assert_eq!(node.holder.heartbeat(node.now_ms).parts, []);
    assert_eq!(node.run(3000, Some(beat("ns2", Fitness::Unfit, AddressPart::Ready))), []);
    assert_eq!(node.run(1000, None), [HolderEffect::Take(ADDRESS)]);
}

#[test]
fn a_silent_holder_is_replaced_within_half_a_second() {
    let mut node = One::new();
    let holder = Some(beat("ns2", Fitness::Fit, AddressPart::Holds(claim(3))));
    assert_eq!(node.run(5000, holder), []);
    assert_eq!(node.run(500, None), [HolderEffect::Take(ADDRESS)]);
}

#[test]
fn a_node_that_was_cut_off_gives_back_what_it_took_alone() {
    let mut node = One::new();
    let holder = Some(beat("ns2", Fitness::Fit, AddressPart::Holds(claim(3))));
    node.run(2000, holder.clone());
    assert_eq!(node.run(2000, None), [HolderEffect::Take(ADDRESS)]);
    assert_eq!(node.run(200, holder), [HolderEffect::Release(ADDRESS)]);
}

#[test]
fn an_address_is_handed_over_before_it_is_removed() {
    let mut node = One::new();
    node.run(1200, None);
    node.holder.handle(HolderEvent::Fitness(Fitness::Stopping), node.now_ms);
    assert_eq!(node.run(300, Some(beat("ns2", Fitness::Fit, AddressPart::Ready))), []);
    assert_matches!(&node.holder.heartbeat(node.now_ms).parts[0].1, AddressPart::HandsOver(_, to) if to == "ns2");
    let taken = Some(beat("ns2", Fitness::Fit, AddressPart::Holds(claim(2))));
    assert_eq!(node.run(400, taken.clone()), [], "queries can still be on their way here");
    assert_eq!(node.run(400, taken), [HolderEffect::Release(ADDRESS)]);
}

#[test]
fn an_address_that_is_handed_over_is_claimed_only_when_the_machine_has_it() {
    let mut node = One::new();
    let offer = Some(beat("ns2", Fitness::Stopping, AddressPart::HandsOver(claim(3), "ns1".to_owned())));
    assert_eq!(node.run(1200, offer), [HolderEffect::Take(ADDRESS)]);
    assert_eq!(node.holder.heartbeat(node.now_ms).parts[0].1, AddressPart::Ready);
    let effects = node.holder.handle(HolderEvent::OnMachine([ADDRESS].into()), node.now_ms);
    let [HolderEffect::Send(heartbeat)] = &effects[..] else { panic!("one heartbeat at once: {effects:?}") };
    assert_eq!(heartbeat.parts[0].1, AddressPart::Holds(claim(4)));
}

#[test]
fn a_node_that_returns_gets_its_address_back_after_a_minute() {
    let (mut node, mut other) = (One::new(), "ns2");
    // One of these names comes before this node for the address.
    for name in ["ns2", "ns3", "ns4", "ns5"] {
        if choice::homes(&[ADDRESS], &["ns1", name])[&ADDRESS] == name {
            other = name;
        }
    }
    node.run(1200, None);
    let back = Some(beat(other, Fitness::Fit, AddressPart::Ready));
    node.run(50_000, back.clone());
    assert_matches!(node.holder.heartbeat(node.now_ms).parts[0].1, AddressPart::Holds(_));
    node.run(10_000, back);
    assert_matches!(node.holder.heartbeat(node.now_ms).parts[0].1, AddressPart::HandsOver(..));
}

const FOREIGN: Hardware = [0, 0, 0x5e, 0, 0x53, 1];

/// A machine outside the cluster that has the address, and when it does what, in milliseconds.
struct ForeignHost {
    has: std::ops::Range<u64>,
    answers: bool,
    announces_every_ms: Option<u64>,
}

impl One {
    /// Lets time pass while the other machine is in the network. Returns when this node did what about it.
    fn meet(&mut self, end_ms: u64, host: &ForeignHost) -> Vec<(u64, HolderEffect)> {
        let (mut done, mut is_asked) = (Vec::new(), false);
        while self.now_ms < end_ms {
            self.now_ms += 20;
            let has = host.has.contains(&self.now_ms);
            let announces = host.announces_every_ms.is_some_and(|every_ms| self.now_ms.is_multiple_of(every_ms));
            let answers = std::mem::take(&mut is_asked) && host.answers;
            let seen = [(answers, true), (announces, false)].into_iter().filter(|(says, _)| has && *says);
            let seen = seen.map(|(_, is_answer)| Sighting { address: ADDRESS, hardware: FOREIGN, is_answer });
            for event in seen.map(HolderEvent::Seen).chain([HolderEvent::Tick]).collect::<Vec<_>>() {
                let effects = self.holder.handle(event, self.now_ms);
                is_asked |= effects.contains(&HolderEffect::Probe(ADDRESS));
                done.extend(effects.into_iter().map(|effect| (self.now_ms, effect)));
            }
        }
        done
    }
}

fn times(done: &[(u64, HolderEffect)], wanted: impl Fn(&HolderEffect) -> bool) -> Vec<u64> {
    done.iter().filter(|(_, effect)| wanted(effect)).map(|(at_ms, _)| *at_ms).collect()
}

#[test]
fn another_machine_with_the_address_is_reported_once_and_so_is_its_end() {
    for (answers, announces_every_ms, what) in [
        (true, None, "a printer that only answers"),
        (false, Some(1000), "a phone that only announces"),
        (true, Some(2000), "a node of another cluster"),
    ] {
        let host = ForeignHost { has: 20_000..60_000, answers, announces_every_ms };
        let done = One::new().meet(120_000, &host);
        let found = times(&done, |effect| *effect == HolderEffect::Found(ADDRESS, FOREIGN));
        assert!(found.len() == 1 && (20_000..27_000).contains(&found[0]), "{what}: {found:?}");
        let lost = times(&done, |effect| *effect == HolderEffect::Lost(ADDRESS, FOREIGN));
        assert!(lost.len() == 1 && (75_000..81_000).contains(&lost[0]), "{what}: {lost:?}");
        assert!(times(&done, |effect| matches!(effect, HolderEffect::Release(_))).is_empty(), "{what}");
    }
}

#[test]
fn the_kernel_of_a_crashed_member_is_no_other_machine() {
    // It answers for two more seconds, at any moment between two probes.
    for from_ms in (20_000..25_000).step_by(250) {
        let kernel = ForeignHost { has: from_ms..from_ms + 2000, answers: true, announces_every_ms: None };
        let done = One::new().meet(40_000, &kernel);
        assert!(times(&done, |effect| matches!(effect, HolderEffect::Found(..))).is_empty(), "{from_ms}");
    }
}

#[test]
fn a_fight_for_the_address_does_not_fill_the_network() {
    // It answers each announcement with ten of its own.
    let host = ForeignHost { has: 20_000..200_000, answers: true, announces_every_ms: Some(20) };
    let done = One::new().meet(200_000, &host);
    let defences = times(&done, |effect| matches!(effect, HolderEffect::Defend(_)));
    assert!(defences[0] < 21_000, "the first one comes at once: {defences:?}");
    assert!(defences.array_windows().all(|[a, b]| b - a >= 10_000), "{defences:?}");
    let all = times(&done, |effect| {
        matches!(effect, HolderEffect::Defend(_) | HolderEffect::Announce(_) | HolderEffect::Probe(_))
    });
    let late = all.iter().filter(|at_ms| **at_ms >= 100_000).count();
    assert!(late <= 100 * 3 / 4, "{late} messages in 100 seconds");
}

#[test]
fn echoes_of_announcements_and_members_are_no_other_machines() {
    let mut node = One::new();
    node.run(10_000, None);
    let sighting = Sighting { address: ADDRESS, hardware: FOREIGN, is_answer: false };
    for _ in 0..100_000 / 20 {
        node.now_ms += 20;
        let effects = node.holder.handle(HolderEvent::Tick, node.now_ms);
        if effects.contains(&HolderEffect::Announce(ADDRESS)) {
            let effects = node.holder.handle(HolderEvent::Seen(sighting), node.now_ms + 10);
            assert!(!effects.iter().any(|effect| matches!(effect, HolderEffect::Found(..) | HolderEffect::Defend(_))));
        }
    }
    // The heartbeats of the other holder arrive, so it is a member that will release the address.
    for _ in 0..50 {
        node.run(100, Some(beat("ns2", Fitness::Fit, AddressPart::Holds(claim(0)))));
        let answer = HolderEvent::Seen(Sighting { is_answer: true, ..sighting });
        let effects = node.holder.handle(answer, node.now_ms);
        assert!(!effects.iter().any(|effect| matches!(effect, HolderEffect::Found(..))));
    }
}

#[test]
fn heartbeats_of_later_releases_can_have_more_in_them() {
    let HolderEvent::Heard(heartbeat) = beat("ns2", Fitness::Fit, AddressPart::Ready) else { panic!("it is one") };
    let bytes = [heartbeat.encode(), vec![1, 2, 3]].concat();
    assert_eq!(Heartbeat::decode(&bytes), Ok(heartbeat));
    assert!(
        Heartbeat::decode(b"").is_err() && Heartbeat::decode(&[9, 1, 1]).is_err() && Heartbeat::decode(&[1]).is_err()
    );
}
