//! The end of a run: the faults end, and all nodes must have, serve, store and answer the same.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use grapevine_answering::answer::{Context, Outcome, Server, Transport, answer};
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::{Name, RecordType, Zone, ZoneSet, metazone_name};
use grapevine_membership::readiness::ReadinessState;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::MemberStatus;
use grapevine_node::working_copy::Arrival;
use grapevine_replication::{Dot, Replica, Summary, VersionVector, ZoneReplica, ZoneState};
use rand::RngExt;

use crate::desk::Page;
use crate::machine::Machine;
use crate::readiness;
use crate::report::Report;
use crate::script::Run;
use crate::versions::Versions;
use crate::workload::a_record;

/// The longest time for which a healthy member can be suspected.
const SUSPICION: Duration = Duration::from_secs(15);

impl Run {
    /// Ends all faults and waits until every node has and serves the same.
    pub fn recover(mut self, patience: Duration) -> Result<Report, String> {
        self.world.network.heal();
        self.world.poison = 0.0;
        self.end_absence();
        for machine in &mut self.world.machines {
            machine.mend();
        }
        while !self.down.is_empty() {
            self.restart();
        }
        if self.nemeses.iter().any(|(nemesis, ..)| nemesis.loses_disks()) {
            self.push_last_version();
        }
        let calm = self.world.now;
        let mut wait = Duration::from_millis(500);
        while let Some(difference) = {
            self.pass(wait);
            self.tidy_up_files();
            self.difference().or_else(|| self.starting_node())
        } {
            let mut wrong = std::mem::take(&mut self.world.oracle.violations);
            if self.world.now > calm + patience || !wrong.is_empty() {
                wrong.push(format!("not agreed {:?} after the last fault: {difference}", self.world.now - calm));
                return Err(wrong.join("\n  "));
            }
            wait = (wait * 5 / 4).min(Duration::from_secs(5));
        }
        self.world.report.converged_after_ms = (self.world.now - calm).as_millis() as u64;
        if self.has_people {
            self.change_a_mind();
        }
        self.judge();
        let wrong = std::mem::take(&mut self.world.oracle.violations);
        if wrong.is_empty() { Ok(self.sum_up()) } else { Err(wrong.join("\n  ")) }
    }

    /// A node that has just been restarted needs a member's digest before it knows that it is current. If that takes longer than
    /// its start, it is stale, which is a violation.
    fn starting_node(&self) -> Option<String> {
        let is_starting = |machine: &&Machine| {
            let status = machine.node.as_ref().map(|node| node.node_status(machine.clock(self.world.now)));
            status.is_some_and(|status| status.readiness.state == ReadinessState::Starting)
        };
        self.world.machines.iter().find(is_starting).map(|machine| format!("{} is starting", machine.name))
    }

    /// A person saves a file, and then the text from before. Both saves are applied, or the second one is held.
    fn change_a_mind(&mut self) {
        let Some((index, origin)) = self.some_file() else { return };
        let page = |run: &Run| run.world.machines[index].desk.as_ref().map(|desk| desk.files[&origin].clone());
        let Some(before) = page(self) else { return };
        let owner: Name = format!("rash.{origin}").parse().expect("a name");
        let mut content = before.text.zone.to_content();
        content.add(a_record(&origin, "rash", 77));
        let who = "somebody rash";
        self.world.oracle.saves.trust(who);
        self.world.save(index, Page::new(content.into(), before.text.marker, who), Arrival::Written);
        // Often just after the first save was applied.
        let is_served = |run: &Run| {
            let zone = run.world.machines[index].served.get(&origin);
            zone.is_some_and(|zone| zone.get(owner.as_wire()).is_some())
        };
        let pauses = self.world.rng.random_range(1..300);
        for _ in 0..pauses {
            if is_served(self) {
                break;
            }
            self.pass(Duration::from_millis(5));
        }
        self.world.save(index, Page { who: who.to_owned(), ..before }, Arrival::Written);
        self.pass(Duration::from_secs(8));
        let machine = &self.world.machines[index];
        let is_held = machine.desk.iter().flat_map(|desk| &desk.copy).any(|copy| copy.held(&origin).is_some());
        if is_served(self) && !is_held {
            let message = format!("a save that took the one before it back was undone on machine {index}");
            self.world.oracle.violations.push(message);
        }
        self.tidy_up_files();
        self.pass(Duration::from_secs(8));
    }

    fn sum_up(self) -> Report {
        let (oracle, mut report) = (self.world.oracle, self.world.report);
        report.count_many("older versions found", self.world.reader.found);
        report.count_many("older versions not found", self.world.reader.missed);
        report.count_many("edits acknowledged", oracle.acknowledged);
        report.count_many("edits refused", oracle.refused);
        report.count_many("acknowledged edits gone with their only disks", oracle.gone_with_disks);
        report.count_many("transfers by the secondary", oracle.secondary.taken);
        report.count_many("differences to its older versions", oracle.secondary.incremental);
        report.count_many("serials that the secondary saw with two contents", oracle.secondary.ambiguous.len() as u64);
        for (what, times) in oracle.alarms {
            report.count_many(what, times);
        }
        report
    }

    /// Checks all final conditions.
    fn judge(&mut self) {
        let members: Vec<usize> = self.world.members();
        let oracle = &mut self.world.oracle;
        for &index in &members {
            let machine = &self.world.machines[index];
            let Some(node) = &machine.node else { continue };
            let replica = node.replica();
            oracle.violations.extend(readiness::violation_at_rest(&node.node_status(machine.clock(self.world.now))));
            oracle.violations.extend(recomputed_differs(index, replica));
            oracle.violations.extend(restarted_differs(index, machine, replica));
            let difference = unlike(&self.world.machines[members[0]].served, &machine.served, has_another_content);
            let differs = |what| format!("node {index} serves another content of the same version: {what}");
            oracle.violations.extend(difference.map(differs));
        }
        // The other machines are equal, as was checked, so one of them is enough.
        let Some(first) = members.first().map(|index| &self.world.machines[*index]) else { return };
        let Some(node) = &first.node else { return };
        let replica = node.replica();
        for summary in replica.summaries() {
            if let Some(zone) = replica.get(summary.incarnation) {
                oracle.check_against_book(members[0], zone);
            }
        }
        for member in replica.metazone().members() {
            if replica.get(member.incarnation).is_none() && !oracle.may_be_held_by_nobody(member.incarnation) {
                oracle.violations.push(format!("zone {} is listed and nobody holds it", member.origin));
            }
        }
        let signed = first.served.iter_in_tests().find(|zone| zone.is_signed());
        oracle.violations.extend(oracle.versions.wrong_at_rest(signed.map(|zone| &**zone)));
        oracle.check_told(replica);
        oracle.check_untold(replica);
        let machines: Vec<&Machine> = members.iter().map(|index| &self.world.machines[*index]).collect();
        oracle.violations.extend(different_answers(&machines));
        let deployed: Vec<Name> = replica.metazone().origins().map(|(origin, _)| origin.clone()).collect();
        for origin in deployed.iter().filter(|origin| origin.to_string().starts_with("deployed")) {
            if replica.metazone().of(origin).count() > 1 && !oracle.saves.zones.contains(origin) {
                oracle.violations.push(format!("the same new file on all nodes made several incarnations of {origin}"));
            }
        }
    }

    /// The first remaining difference between nodes, or the first open task.
    fn difference(&self) -> Option<String> {
        let members: Vec<usize> = self.world.members();
        let mut first: Option<(&Machine, &Replica)> = None;
        for &index in &members {
            let machine = &self.world.machines[index];
            let Some(node) = &machine.node else { return Some(format!("node {index} is not up")) };
            if machine.disk.has_unsynced() {
                return Some(format!("node {index} is still writing"));
            }
            // After a disk error, answers wait until the next attempt.
            if let Some(ticket) = machine.unanswered.first() {
                return Some(format!("node {index} has not answered {ticket:?}"));
            }
            let replica = node.replica();
            if Versions::is_contested(replica) {
                return Some(format!("node {index} still lists a version that lost"));
            }
            let Some((reference, expected)) = first else {
                first = Some((machine, replica));
                continue;
            };
            if replica.root() != expected.root() {
                let difference = differing(&replica.summaries(), &expected.summaries());
                return Some(format!("node {index} holds other versions: {}", difference.unwrap_or_default()));
            }
            if let Some(difference) = unlike(&reference.served, &machine.served, is_newer_or_older) {
                return Some(format!("node {index} serves something else: {difference}"));
            }
        }
        let (_, replica) = first?;
        let mut zones = replica.summaries().into_iter().filter_map(|summary| replica.get(summary.incarnation));
        let replicas = || members.iter().filter_map(|index| self.world.machines[*index].node.as_ref());
        let returned = zones.find_map(|zone| {
            let incarnation = zone.state().incarnation();
            let knows = |dots: [Dot; 2]| {
                let mut held = replicas().filter_map(|node| node.replica().get(incarnation));
                held.any(|held| dots.iter().all(|dot| has_batch(held, *dot)))
            };
            self.world.oracle.returned(zone, knows)
        });
        if let Some(returned) = returned {
            return Some(returned);
        }
        if let Some(outdated) = self.outdated_file() {
            return Some(outdated);
        }
        // Checking the nodes' knowledge of each other is expensive, so it comes last.
        members.iter().find_map(|index| self.ignorance(*index, members.len()))
    }

    /// The information about the others that a node still lacks.
    fn ignorance(&self, index: usize, count: usize) -> Option<String> {
        let machine = &self.world.machines[index];
        let now = machine.clock(self.world.now);
        let node_status = machine.node.as_ref()?.node_status(now);
        // When packets are lost, probes sometimes fail, so there can always be a new suspicion. None may stay.
        let refuted_by = |member: &MemberStatus| member.since_ms + SUSPICION.as_millis() as u64;
        let active = |member: &&MemberStatus| match member.state {
            MemberState::Alive => true,
            MemberState::Suspect => now.wall_ms < refuted_by(member),
            MemberState::Down | MemberState::Left => false,
        };
        let alive = node_status.members.iter().filter(active).count();
        if alive != count {
            let others: Vec<_> = node_status.members.iter().map(|member| (&member.name, member.state)).collect();
            return Some(format!("node {index} sees {alive} of {count} members alive: {others:?}"));
        }
        if !node_status.initialised || !node_status.synced {
            return Some(format!("node {index} has not synced"));
        }
        let zone = node_status.zones.iter().find(|zone| zone.same_on != zone.live)?;
        let (same, live) = (zone.same_on, zone.live);
        Some(format!("node {index} knows of {same} of {live} only that they hold the same of {}", zone.origin))
    }
}

/// Whether a node has this batch itself, and not only a state with it.
fn has_batch(held: &ZoneReplica, dot: Dot) -> bool {
    let mut before = VersionVector::new();
    for (actor, seq) in held.state().version().iter() {
        let seq = if actor == dot.actor { seq.min(dot.seq - 1) } else { seq };
        if seq > 0 {
            before.advance(Dot { actor, seq });
        }
    }
    held.delta(&before).is_some()
}

/// A zone that is missing in one set, or differs between them.
fn unlike(a: &ZoneSet, b: &ZoneSet, differ: impl Fn(&Zone, &Zone) -> bool) -> Option<String> {
    let differs = |zone: &&Arc<Zone>| b.get(zone.origin()).is_none_or(|other| differ(zone, other));
    if let Some(zone) = a.iter_in_tests().find(differs) {
        let serial = b.get(zone.origin()).map(|other| other.serial());
        return Some(format!("{} at {} against {serial:?}", zone.origin(), zone.serial()));
    }
    let more = b.iter_in_tests().find(|zone| a.get(zone.origin()).is_none())?;
    Some(format!("{} at {} against nothing", more.origin(), more.serial()))
}

/// A quick comparison for frequent use.
fn is_newer_or_older(a: &Zone, b: &Zone) -> bool {
    (a.serial(), a.version()) != (b.serial(), b.version())
}

/// Every record and TTL.
fn has_another_content(a: &Zone, b: &Zone) -> bool {
    a != b
}

/// In which zones two nodes differ.
fn differing(a: &[Summary], b: &[Summary]) -> Option<String> {
    let (mine, theirs): (Vec<_>, Vec<_>) =
        (a.iter().filter(|one| !b.contains(one)).collect(), b.iter().filter(|one| !a.contains(one)).collect());
    (!mine.is_empty() || !theirs.is_empty()).then(|| format!("{mine:?} against {theirs:?}"))
}

/// Encodes and decodes every zone, which calculates digests and counts again.
fn recomputed_differs(index: usize, replica: &Replica) -> Option<String> {
    for summary in replica.summaries() {
        let state = replica.get(summary.incarnation)?.state();
        let encoded = state.encode();
        match ZoneState::decode(encoded.iter().map(|chunk| &**chunk)) {
            Err(error) => return Some(format!("node {index}: {error}")),
            Ok(again) if again != *state => {
                return Some(format!("node {index}: {} does not survive encoding", state.zone()));
            }
            Ok(again) if again.digest() != state.digest() || again.record_count() != state.record_count() => {
                return Some(format!("node {index}: the digest of {} is not that of its content", state.zone()));
            }
            Ok(_) => {}
        }
    }
    None
}

/// Starts a replica from the disk and compares it with the running one.
fn restarted_differs(index: usize, machine: &Machine, running: &Replica) -> Option<String> {
    let (restarted, alarms) = Replica::load(machine.disk.read(), &());
    if !alarms.is_empty() {
        return Some(format!("node {index} would say when restarted: {}", alarms.join("; ")));
    }
    // A refused edit that reached the failing disk appears after a restart, like one that a crash interrupted.
    if machine.disk.keeps_more {
        return None;
    }
    if let Some(difference) = differing(&restarted.summaries(), &running.summaries()) {
        return Some(format!("node {index} would hold other versions when restarted: {difference}"));
    }
    let difference = unlike(restarted.served(), running.served(), has_another_content)?;
    Some(format!("node {index} would serve something else when restarted: {difference}"))
}

/// Asks every node for every name and type that the first one serves. The responses must be identical.
fn different_answers(machines: &[&Machine]) -> Vec<String> {
    let mut wrong = Vec::new();
    // More zones would only take time: all nodes are known to serve equal zones.
    for zone in machines[0].served.iter_in_tests().filter(|zone| *zone.origin() != metazone_name()).take(10) {
        for node in zone.sorted() {
            let owner = &node.name();
            let types = node.rrsets().map(|rrset| rrset.rtype).chain([RecordType::AAAA, RecordType::ANY]);
            for rtype in types {
                let mut answers = machines.iter().map(|machine| response(machine, owner, rtype));
                let first = answers.next();
                if answers.any(|other| Some(other) != first) {
                    wrong.push(format!("{owner} {rtype}: answers differ"));
                }
            }
        }
    }
    wrong
}

/// The response of a machine.
fn response(machine: &Machine, owner: &Name, rtype: RecordType) -> Vec<u8> {
    let mut query = vec![0x12, 0x34, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    query.extend_from_slice(owner.as_wire());
    query.extend_from_slice(&rtype.0.to_be_bytes());
    query.extend_from_slice(&[0, 1]);
    let server = Server::default();
    let context = Context::new(&server, Transport::Tcp, std::net::Ipv4Addr::LOCALHOST.into());
    let mut response = Vec::new();
    assert_matches!(
        answer(&ClusterSnapshot::default().next(machine.served.clone()), &query, &context, &mut response),
        Outcome::Respond
    );
    response
}
