//! One sequence on three nodes, and what the laws remember about it.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use super::changes::Change;
use super::facts::Facts;
use super::listings::{Listings, items};
use super::model::Lease;
use super::probes::Probes;
use super::step::Step;
use super::surroundings;
use crate::world::{Node, UPSTREAM, World};
use grapevine_sim::disk::Disk;

/// How long nodes that can reach each other may take to agree, also after a partition.
pub(super) const SYNC_TIME: Duration = Duration::from_mins(1);

/// A broken law.
#[derive(Clone, Debug)]
pub(super) struct Violation {
    /// The law and the kind of fault, without the names and values of the sequence.
    pub(super) kind: String,
    /// The index of the step.
    pub(super) step: usize,
    pub(super) detail: String,
}

pub(super) struct Run {
    pub(super) nodes: Vec<Node>,
    pub(super) world: Rc<World>,
    pub(super) is_isolated: [bool; 3],
    pub(super) listings: Listings,
    pub(super) probes: Probes,
    /// The facts of each node when it was last observed.
    pub(super) states: [Facts; 3],
    /// Whether unobserved steps have changed them.
    pub(super) is_stale: bool,
    pub(super) changes: Vec<Change>,
    /// The indices of the changes that each node has received.
    pub(super) seen: [BTreeSet<usize>; 3],
    /// The first change that not all nodes had when the merge was last checked.
    pub(super) unmerged: usize,
    /// From this change on, all nodes have the same history.
    pub(super) sequential: usize,
    /// For each node, the number of changes before its machine was last replaced.
    pub(super) replaced_at: [usize; 3],
    /// The records of the last deployment of each zone, as far as they are known.
    pub(super) declared: BTreeMap<String, Facts>,
    /// The user's newest password and session cookie.
    pub(super) login: (String, String),
    /// The end of the DHCP lease.
    pub(super) lease_end: Option<Duration>,
    /// Whether nodes have ever accepted changes that others could not see.
    pub(super) has_diverged: bool,
    /// True if a step has `--expect`.
    pub(super) expects_serials: bool,
    /// A store with the cluster key and the facts of its time.
    pub(super) backup: Option<(Disk, String, Facts)>,
    /// The changes before that backup. It has their request IDs.
    pub(super) changes_in_backup: Vec<Change>,
    /// The same for the backup that the cluster was restored from.
    pub(super) restored_changes: Vec<Change>,
    pub(super) violations: Vec<Violation>,
    pub(super) step: usize,
}

impl Run {
    /// Runs a sequence. At its end, all faults end too, and the nodes must agree.
    pub(super) fn of(seed: u64, lines: &[&str]) -> Run {
        let mut run = Run::start(seed, &lines.join("\n"));
        let steps = Vec::from_iter(lines.iter().chain(&["! recover"]).map(|line| Step::parse(line)));
        for (index, step) in steps.iter().enumerate() {
            run.step = index;
            run.trace(|| lines.get(index).unwrap_or(&"! recover").to_string());
            let next = if let Some(Step::Action(next)) = steps.get(index + 1) { Some(next.node) } else { None };
            match step {
                Step::Action(action) => run.act(action, next),
                Step::Event(words) => run.happen(words),
            }
        }
        run
    }

    fn start(seed: u64, sequence: &str) -> Run {
        let world = World::new(seed);
        surroundings::furnish(&mut world.outside());
        let settings = format!(
            "resolver.upstreams = ['{UPSTREAM}']\nresolver.allow = ['10.77.0.0/16']\nresolver.allow-local = false"
        );
        let nodes = Vec::from(["n0", "n1", "n2"].map(|name| world.add_node(name, &settings)));
        nodes.iter().for_each(|node| node.save("leases", ""));
        nodes.iter().for_each(Node::start);
        let mut run = Run {
            nodes,
            world,
            is_isolated: [false; 3],
            listings: Listings::default(),
            probes: Probes::of(sequence),
            states: Default::default(),
            is_stale: false,
            changes: Vec::new(),
            seen: Default::default(),
            unmerged: 0,
            sequential: 0,
            replaced_at: [0; 3],
            declared: BTreeMap::new(),
            login: Default::default(),
            lease_end: None,
            has_diverged: false,
            expects_serials: sequence.contains("--expect"),
            backup: None,
            changes_in_backup: Vec::new(),
            restored_changes: Vec::new(),
            violations: Vec::new(),
            step: 0,
        };
        (run.listings.has_powerdns, run.listings.has_dnssec) =
            (sequence.contains("/api/"), sequence.contains("dnssec"));
        run.listings.removes_policy_zone = sequence.contains("remove rpz");
        run.synchronise(0);
        run
    }

    /// Prints a line if `GRAPEVINE_SIM_TRACE` is set.
    pub(super) fn trace(&self, line: impl FnOnce() -> String) {
        if std::env::var_os("GRAPEVINE_SIM_TRACE").is_some() {
            println!("{:8.3} {}", self.world.now().as_secs_f64(), line().trim_end());
        }
    }

    pub(super) fn violate(&mut self, kind: String, detail: String) {
        if self.violations.iter().all(|known| known.kind != kind) {
            self.trace(|| format!("VIOLATION {kind}: {detail}"));
            self.violations.push(Violation { kind, step: self.step, detail });
        }
    }

    /// The running nodes that a node reaches, and itself.
    pub(super) fn side(&self, node: usize) -> Vec<usize> {
        let reaches = |other: usize| other == node || !self.is_isolated[node] && !self.is_isolated[other];
        (0..3).filter(|other| reaches(*other) && self.nodes[*other].is_running()).collect()
    }

    /// Whether all nodes run and reach each other.
    pub(super) fn is_whole(&self) -> bool {
        self.side(0).len() == 3
    }

    pub(super) fn lease(&self) -> Lease {
        self.lease_end
            .map_or(Lease::None, |end| if self.world.unix_time() < end { Lease::Valid } else { Lease::Expired })
    }

    /// Waits until a node finds the others of its side in sync. They have then seen the same changes.
    pub(super) fn synchronise(&mut self, node: usize) {
        let side = self.side(node);
        let synchronised = self.world.eventually(SYNC_TIME, || {
            let members = self.nodes[node].get("/v1/members");
            let is_in_sync = |other: &usize| {
                items(&members)
                    .any(|it| it["name"] == format!("n{other}") && it["state"] == "alive" && it["in_sync"] == true)
            };
            if side.iter().all(is_in_sync) { Ok(()) } else { Err(members) }
        });
        if let Err(members) = synchronised {
            self.violate("law 2: the nodes stay out of sync".to_owned(), format!("n{node}: {members}"));
        }
        let seen = BTreeSet::from_iter(side.iter().flat_map(|other| self.seen[*other].clone()));
        side.iter().for_each(|other| self.seen[*other].clone_from(&seen));
    }

    /// Notes the facts of a node for its side.
    pub(super) fn note_state(&mut self, node: usize, facts: &Facts) {
        self.side(node).into_iter().for_each(|other| self.states[other].clone_from(facts));
    }

    /// Observes each side anew.
    pub(super) fn observe_sides(&mut self) {
        for node in 0..3 {
            if self.nodes[node].is_running() && self.side(node)[0] == node {
                self.side(node).into_iter().for_each(|member| self.synchronise(member));
                let facts = self.listings.read(&self.nodes[node]);
                self.note_state(node, &facts);
            }
        }
        self.is_stale = false;
    }
}
