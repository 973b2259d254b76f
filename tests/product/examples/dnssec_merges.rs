//! DNSSEC commands on both sides of a partition, and their undo.

use std::time::Duration;

use serde_json::Value;

use super::fixture::*;
use crate::world::Node;

/// Runs `dnssec` commands for [`ORIGIN`], which semicolons separate.
fn dnssec(node: &Node, commands: &str) {
    for command in commands.split("; ") {
        let (verb, options) = command.split_once(' ').unwrap_or((command, ""));
        node.run(format!("dnssec {verb} {ORIGIN} {options}").trim_end());
    }
}

fn shown(node: &Node) -> Value {
    serde_json::from_str(&node.run(&format!("dnssec show {ORIGIN} --json"))).expect("JSON")
}

fn keys(shown: &Value) -> &[Value] {
    shown["keys"].as_array().expect("a list")
}

/// Two nodes after a partition.
struct Merge {
    cluster: Cluster,
    /// The tags of the keys before the partition.
    old: Vec<Value>,
}

impl Merge {
    /// The second side runs its commands later. `edits` raise the serials of the sides.
    fn new(before: &str, sides: [&str; 2], edits: [usize; 2]) -> Merge {
        let cluster = Cluster::start(2);
        cluster.await_level();
        dnssec(&cluster.nodes[0], before);
        let old = Vec::from_iter(keys(&shown(&cluster.nodes[0])).iter().map(|key| key["tag"].clone()));
        cluster.partition_with(|side, node| {
            (0..edits[side]).for_each(|number| drop(node.run(&format!("record add {ORIGIN} n{number} A 192.0.2.9"))));
            dnssec(node, sides[side]);
        });
        Merge { cluster, old }
    }

    /// Checks the keys, the denial of existence and the rollover interval on both nodes.
    #[track_caller]
    fn check(&self, expected: &str, context: &str) {
        self.cluster.await_equal();
        for node in &self.cluster.nodes {
            let shown = shown(node);
            let age = |key: &Value| if self.old.contains(&key["tag"]) { "old" } else { "new" };
            let mut keys =
                Vec::from_iter(keys(&shown).iter().map(|key| format!("{} {}", age(key), word(&key["state"]))));
            keys.sort();
            assert_eq!(node.lookup(ORIGIN, "DNSKEY").len(), keys.len(), "{context}");
            let denial = if node.lookup(ORIGIN, "NSEC3PARAM").is_empty() { "nsec" } else { "nsec3" };
            assert_eq!(format!("{}; {denial}; {}", keys.join(", "), shown["roll_days"]), expected, "{context}");
        }
    }
}

/// Checks the merge for both orders of the commands and of the serials. An undo and a restored zone must return to it.
fn assert_merge(before: &str, [one, other]: [&str; 2], expected: &str) {
    for (sides, edits) in
        [[one, other], [other, one]].into_iter().flat_map(|sides| [(sides, [12, 0]), (sides, [0, 12])])
    {
        let (merge, context) = (Merge::new(before, sides, edits), format!("{sides:?} after {edits:?} edits"));
        let node = &merge.cluster.nodes[0];
        merge.check(expected, &context);
        // The renewal job stores the merged plan.
        merge.cluster.scene.world.run_for(Duration::from_secs(3));
        dnssec(node, "roll --every 77d");
        node.run("undo --yes");
        merge.check(expected, &format!("{context} and an undo"));
        node.run_all(&format!("zone remove {ORIGIN} --yes\nundo --yes"));
        merge.check(expected, &format!("{context} and a restore"));
    }
}

#[test]
fn commands_for_different_parameters_all_keep_their_effect() {
    let (roll, hash, schedule) = ("roll", "sign --denial nsec3", "roll --every 30d");
    for (alone, others) in [(roll, [hash, schedule]), (hash, [roll, schedule]), (schedule, [roll, hash])] {
        assert_merge("sign", [alone, &others.join("; ")], "new next, old past; nsec3; 30");
    }
    assert_merge("sign", [hash, "roll --every 30d; unsign --yes"], "old past; nsec3; 30");
    assert_merge("sign", ["roll; roll --finish", &[hash, schedule].join("; ")], "new next; nsec3; 30");
}

#[test]
fn a_zone_that_is_restored_right_after_a_merge_has_the_commands_of_both_sides() {
    for edits in [[3, 0], [0, 3]] {
        let merge = Merge::new("sign", ["roll", "sign --denial nsec3; roll --every 30d"], edits);
        merge.cluster.nodes[0].run_all(&format!("zone remove {ORIGIN} --yes\nundo --yes"));
        merge.check("new next, old past; nsec3; 30", &format!("{edits:?}"));
    }
}

#[test]
fn a_cancelled_end_of_signing_does_not_return() {
    assert_merge("sign; unsign --yes", ["sign; roll", "roll --every 30d"], "new next, old past; nsec; 30");
}

#[test]
fn an_end_of_signing_wins_over_the_end_of_a_rollover() {
    assert_merge("sign; roll", ["unsign --yes", "roll --finish"], "old past; nsec; null");
}

#[test]
fn a_new_signing_gets_only_concurrent_commands_from_the_ended_one() {
    let (before, again) = ("sign --denial nsec3; roll --every 30d", "unsign --now --yes; sign");
    assert_merge(before, [again, "unsign --yes"], "new next; nsec; null");
    assert_merge(before, [again, "roll --every 60d"], "new next; nsec; 60");
    assert_merge("sign", [again, "roll"], "new next, new next; nsec; null");
}

#[test]
fn an_undo_keeps_a_parameter_from_a_plan_that_is_no_longer_stored() {
    let many = ["roll --every 30d; roll --every 60d"; 5].join("; ");
    assert_merge("sign", [&many, "sign --denial nsec3"], "old next; nsec3; 60");
    let many = ["sign --denial nsec3; sign --denial nsec"; 5].join("; ");
    assert_merge("sign", [&many, "roll --every 30d"], "old next; nsec; 30");
}

#[test]
fn the_undo_of_an_overridden_command_is_refused() {
    // The commands have the same serial, and the order of their rows depends on their text.
    for days in 30..38 {
        let merge = Merge::new("sign", [&format!("roll --every {days}d"), "roll --every 60d"], [0, 0]);
        let node = &merge.cluster.nodes[0];
        let history: Value = serde_json::from_str(&node.run("change list --json")).expect("JSON");
        let changes = history.as_array().expect("a list");
        let own = changes.iter().find(|change| change["node"] == "node1" && change["who"] != "").expect("a change");
        let output = node.ctl(&["undo", "--id", &word(&own["id"]), "--yes"]);
        assert!(output.said().contains("its signing has changed"), "{}", output.said());
        merge.check("old next; nsec; 60", &format!("{days} days"));
    }
}
