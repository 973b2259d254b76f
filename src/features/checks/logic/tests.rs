//! Monitors that share one zone, with a virtual clock. The simulator runs them with real replication.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::clock::Now;
use grapevine_dns::master::ZoneFile;
use grapevine_dns::observation::{NameAddresses, ProbeFailure};
use grapevine_dns::zone::{Change, Name, Zone, ZoneSet};

use super::*;

const STEP: Duration = Duration::from_millis(100);

struct Bench {
    zone: Zone,
    members: Vec<(Probers, CheckMonitor)>,
    now: Duration,
    probes: usize,
    edits: usize,
    /// The result of all probes of 192.0.2.2.
    second: Option<ProbeFailure>,
}

fn probers(me: usize, sites: &[&str]) -> Probers {
    let live = sites.iter().enumerate().map(|(index, site)| (format!("ns{index}"), (*site).to_owned())).collect();
    Probers { me: format!("ns{me}"), live, unreachable: Default::default(), voters: sites.len() }
}

impl Bench {
    fn new(members: usize, lines: &str) -> Bench {
        let text = format!("$TTL 30\n@ SOA a. b. 1 2 3 4 5\n NS a.\nwww A 192.0.2.1\n A 192.0.2.2\n{lines}\n");
        let origin: Name = "shop.example.".parse().expect("a name");
        let file = ZoneFile::parse("shop", text.as_bytes(), &origin, &mut |_| Err(String::new())).expect("a zone");
        let members = (0..members).map(|me| (probers(me, &vec!["a"; members]), CheckMonitor::default())).collect();
        Bench { zone: file.zone().clone(), members, now: Duration::ZERO, probes: 0, edits: 0, second: None }
    }

    /// Runs for some seconds. `fails` decides by the member and the time whether its probe of 192.0.2.1 fails.
    fn run(&mut self, seconds: u64, fails: impl Fn(&str, Duration) -> bool) {
        let end = self.now + Duration::from_secs(seconds);
        while self.now < end {
            (0..self.members.len()).for_each(|member| self.step(member, &fails));
            self.now += STEP;
        }
    }

    fn step(&mut self, member: usize, fails: impl Fn(&str, Duration) -> bool) {
        let zones = ClusterSnapshot::from(ZoneSet::new([Arc::new(self.zone.clone())]));
        let now = Now { mono: self.now, wall_ms: self.now.as_millis() as u64 };
        let (probers, monitor) = &mut self.members[member];
        monitor.update(&zones, probers.clone(), ProbeNetworks::default(), now.mono);
        while let Some((id, target)) = monitor.start_probe(&zones, now) {
            let first = fails(&probers.me, now.mono).then_some(ProbeFailure::Refused);
            let failure = if target.address == IpAddr::from([192, 0, 2, 1]) { first } else { self.second };
            monitor.on_result(id, failure, &zones, now);
            self.probes += 1;
        }
        for (asked, targets) in monitor.take_questions() {
            let other = self.members.iter().find(|(probers, _)| probers.me == asked).map(|(_, monitor)| monitor);
            let votes: Vec<_> = targets.iter().filter_map(|id| Some((*id, other?.vote(*id)?))).collect();
            votes.into_iter().for_each(|(id, vote)| self.members[member].1.on_vote(id, &asked, vote, &zones, now));
        }
        for change in self.members[member].1.take_conclusions().into_values().flatten() {
            let Change::Observe(change) = change else { panic!("{change:?} is no observation") };
            self.zone.change_observations(&change);
            self.edits += 1;
        }
    }

    /// The first of two members finds the other one down.
    fn isolate(&mut self) {
        self.members.truncate(1);
        self.members[0].0 = Probers { unreachable: ["ns1".to_owned()].into(), ..probers(0, &["a"]) };
    }

    fn answered(&self) -> usize {
        let www = self.zone.get(b"\x03www\x04shop\x07example\0").expect("the name");
        NameAddresses::of(&self.zone, www).answered().len()
    }
}

#[test]
fn a_dead_address_leaves_within_two_intervals_and_returns_with_one_edit_each() {
    for members in [1, 2, 3, 7] {
        let mut bench = Bench::new(members, " CHECK tcp:80");
        bench.run(22, |_, _| false);
        assert_eq!((bench.answered(), bench.edits), (2, 0));
        bench.run(11, |_, _| true);
        assert_eq!(bench.answered(), 1, "{members} members");
        bench.run(30, |_, _| true);
        bench.run(11, |_, _| false);
        assert_eq!((bench.answered(), bench.edits), (2, 2), "{members} members");
    }
}

#[test]
fn neither_one_members_failures_nor_single_failures_remove_an_address() {
    for members in [2, 3] {
        let mut bench = Bench::new(members, " CHECK tcp:80 interval=1s");
        bench.run(20, |member, _| member == "ns0");
        bench.run(20, |member, now| member == "ns0" || now.as_secs() % 2 == 0 && now.as_secs() > 22);
        assert_eq!(bench.edits, 0);
    }
}

#[test]
fn the_last_live_member_finds_an_address_dead_and_revives_it() {
    let mut bench = Bench::new(2, " CHECK tcp:80 interval=1s");
    bench.isolate();
    bench.run(4, |_, _| true);
    assert_eq!(bench.answered(), 1);
    bench.run(3, |_, _| false);
    assert_eq!(bench.answered(), 2);
}

#[test]
fn an_isolated_member_finds_nothing_dead_until_it_reaches_a_server() {
    let mut bench = Bench::new(2, " CHECK tcp:80 interval=1s");
    // Its own route to one server has failed before, and it reached the other one until just now.
    bench.run(5, |member, _| member == "ns0");
    bench.isolate();
    bench.second = Some(ProbeFailure::ConnectTimeout);
    bench.run(20, |_, _| true);
    assert!(bench.edits == 0 && bench.members[0].1.is_cut_off());
    bench.second = Some(ProbeFailure::Status(503));
    bench.run(3, |_, _| true);
    assert!(bench.edits == 2 && !bench.members[0].1.is_cut_off());
}

#[test]
fn a_flapping_address_stays_out_until_it_is_stable() {
    let mut bench = Bench::new(3, " CHECK tcp:80 interval=1s");
    bench.run(600, |_, now| now.as_secs() / 5 % 2 == 0);
    assert!(bench.answered() == 1 && bench.edits <= 7, "{} edits", bench.edits);
    bench.run(61, |_, _| false);
    assert_eq!(bench.answered(), 2);
}

#[test]
fn the_number_of_probes_depends_neither_on_the_members_nor_on_names_that_share_an_address() {
    let probes = |members, lines| {
        let mut bench = Bench::new(members, lines);
        bench.run(10, |_, _| false);
        bench.probes = 0;
        bench.run(20, |_, _| false);
        bench.probes
    };
    assert_eq!([probes(3, " CHECK tcp:80"), probes(20, " CHECK tcp:80")], [2 * 3 * 4; 2]);
    assert_eq!(probes(3, " CHECK tcp:80\nshop A 192.0.2.1\n A 10.0.0.1\n CHECK tcp:80 interval=9s"), 2 * 3 * 4);
    let with_shorter_timeout = " CHECK tcp:80\nshop A 192.0.2.1\n CHECK tcp:80 interval=2s";
    assert_eq!(probes(3, with_shorter_timeout), 2 * 3 * 4 + 3 * 10);
}

#[test]
fn probers_are_at_different_sites_as_far_as_possible() {
    let sites = ["a", "a", "a", "a", "a", "a", "b", "c", "d"];
    for last in 0..=255 {
        for (members, expected) in [(6, 1), (7, 2), (9, 3)] {
            let probers = probers(0, &sites[..members]);
            let chosen = probers.of_address(IpAddr::from([192, 0, 2, last]));
            let at = probers.live.iter().filter(|(name, _)| chosen.contains(&name.as_str())).map(|(_, site)| site);
            assert_eq!((chosen.len(), at.collect::<std::collections::BTreeSet<_>>().len()), (3, expected));
        }
    }
}
