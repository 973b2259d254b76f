//! Concurrent changes of a view's copy of inherited addresses.

use std::time::Duration;

use super::fixture::*;
use crate::world::{Message, Node};

const INSIDE: &str = "127.1.0.1";
const NAME: &str = "x.example.test";

/// Runs steps. `+1` and `-1` are updates in the view, `base+1` and `view-1` are commands. A digit stands for an IPv4 address, and a
/// letter for an IPv6 address. `zone-undo` and `zone-rollback` revert the last edit of the view, and `zone-reset` reverts all.
fn run(node: &Node, steps: &str) {
    for (id, step) in (1..).zip(steps.split_whitespace()) {
        if let Some(verb) = step.strip_prefix("zone-") {
            let last = &node.get("/v1/changes?limit=1")[0];
            let serial = last["serial"].as_u64().expect("a serial") - u64::from(verb == "rollback");
            let (verb, serial) = if verb == "reset" { ("rollback", 1) } else { (verb, serial) };
            node.run(&format!("zone {verb} {} {serial}", word(&last["origin"])));
            continue;
        }
        let (verb, last) = step.split_at(step.len() - 1);
        let (rtype, address) =
            if last < "a" { ("A", format!("192.0.2.{last}")) } else { ("AAAA", format!("2001:db8::{last}")) };
        let command = match verb {
            "+" | "-" => {
                let update = Message::update(ORIGIN, verb == "+", NAME, rtype, &address).with_id(id);
                assert_eq!(node.exchange(INSIDE, &[update])[0].answer().rcode, "NOERROR");
                continue;
            }
            "base+" => format!("record add {ORIGIN} x 60 {rtype} {address}"),
            "view+" => format!("record add {ORIGIN} x 60 {rtype} {address} --view inside"),
            "view-" => format!("record remove {ORIGIN} x {rtype} {address} --view inside"),
            _ => format!("{step} --yes"),
        };
        node.run(&command);
    }
}

/// The addresses in the view, in the notation of [`run`].
fn addresses(node: &Node) -> String {
    let found = ["A", "AAAA"].map(|rtype| node.ask(INSIDE, NAME, rtype).data(rtype).concat()).concat();
    found.replace("192.0.2.", "").replace("2001:db8::", "")
}

#[test]
fn an_update_of_a_copy_applies_although_the_view_inherits_again_concurrently() {
    // The base begins with the addresses 1 and 2, and gets 7 at the end. A second result applies from then on.
    for case @ (before, concurrent, result) in [
        ("+4", ["-4", "+5"], "125"),
        ("+4", ["-4", "-2"], "1"),
        ("-1", ["+1", "-2"], "1"),
        ("-1", ["+1", "+5"], "125"),
        ("-1", ["undo", "-2"], "1"),
        ("+4", ["undo", "+5"], "125"),
        ("+4", ["zone-undo", "+5"], "125"),
        ("+4", ["zone-rollback", "+5"], "125"),
        ("+4", ["-4", "+5 +6 undo"], "125"),
        ("+4", ["-4", "+a"], "12a"),
        ("+4", ["-4", "-1 -2 -4 +5"], "5"),
        ("+4", ["-4", "-1 -2 -4"], ""),
        ("base+a +4", ["-4", "-1 -2 +5"], "5a"),
        ("base+a +4", ["-4", "+5 view-a"], "125"),
        ("view+9 +a", ["-a", "+8 -9"], "8"),
        ("-1 +5 -5", ["+1", "undo"], "125"),
        ("-1 +5 -5", ["+1", "zone-rollback"], "125"),
        ("-1 +a -a", ["+1", "zone-undo"], "12a"),
        ("-1 +5 -5", ["zone-reset", "undo"], "125"),
        ("+3 -3", ["undo", "-1"], "23"),
        ("+3 -3", ["zone-rollback", "-1"], "23"),
        ("-1 +1", ["undo", "+3"], "23"),
        ("-1 +1", ["zone-undo", "+3"], "23"),
        ("+3 -1 +1", ["undo", "-3"], "2"),
        ("+3 -1 undo", ["zone-undo", "-3"], "2"),
        ("-1", ["undo", "-2 undo -2"], "1"),
        ("-1", ["undo", "+5 undo -2"], "1"),
        ("+4", ["-4", "-2 +5 undo"], "1"),
        ("+4", ["-4", "view+5 -5 -2"], "1"),
        ("+4", ["-4", "-2 view-4"], "1"),
        ("+4", ["-4", "+5 view-1 view-2 view-4 view-5"], "12 127"),
        ("view+9", ["undo", "view+8 view-8 undo"], "8"),
        ("view+9", ["undo", "-9 view+8"], "8"),
        ("view+9", ["undo", "view+8 view-9 +3"], "38"),
        ("view+9", ["undo", "view+8 +3"], "38"),
        ("view+9", ["-9", "-9 view+8"], "8"),
        ("view+9", ["-9", "view+8 view-9 +3"], "38"),
        ("+4", ["undo", "view+8 view-1 view-2 view-4 +3"], "38"),
    ] {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[0];
        node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
        run(node, &format!("base+1 base+2 {before}"));
        cluster.apart(|side, node| run(node, concurrent[side]));
        for (later, expected) in ["", "base+7"].into_iter().zip(result.split(' ').cycle()) {
            run(node, later);
            node.run(&format!("record add {ORIGIN} other TXT text{later} --view inside"));
            // A wrong repair can follow a right answer.
            cluster.scene.world.run_for(Duration::from_secs(5));
            for node in cluster.running() {
                assert_eq!(addresses(node), expected, "{case:?} {later}");
            }
        }
    }
}

#[test]
fn the_update_that_made_a_copy_is_undone_only_after_the_later_ones() {
    for (first, later, result) in [
        ("+4", "+5", "1245"),
        ("+4", "+a", "124a"),
        ("-1", "+5", "25"),
        ("-1", "-2", ""),
        ("+4 undo undo", "view+5", "1245"),
    ] {
        let node = &Scene::new().serving_node("node");
        node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
        run(node, &format!("base+1 base+2 {first}"));
        let change = node.get("/v1/changes?limit=1")[0].clone();
        run(node, later);
        assert!(node.ctl(&["undo", "--id", &word(&change["id"])]).said().contains("a later edit has changed"));
        node.run(&format!("zone undo {} {}", word(&change["origin"]), change["serial"]));
        assert_eq!(addresses(node), result);
        run(node, "undo");
        node.run(&format!("undo --id {}", word(&change["id"])));
        assert_eq!(addresses(node), "12");
    }
}

#[test]
fn an_update_of_a_dropped_copy_is_undone_only_after_the_drop() {
    let node = &Scene::new().serving_node("node");
    node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
    run(node, "base+1 base+2 -1 +a -a");
    let undo = format!("undo --id {}", word(&node.get("/v1/changes?limit=1")[0]["id"]));
    run(node, "+1");
    let outcome = node.ctl(&Vec::from_iter(undo.split(' '))).said();
    assert_eq!(addresses(node), "12");
    assert!(outcome.contains("a later edit has changed"), "{outcome}");
    run(node, "undo");
    node.run(&undo);
    assert_eq!(addresses(node), "2a");
}

#[test]
fn the_deletions_of_two_inherited_rrsets_of_a_name_are_undone_separately() {
    let node = &Scene::new().serving_node("node");
    node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
    node.run(&format!("record add {ORIGIN} x 60 TXT text"));
    run(node, "base+1 -1");
    let change = word(&node.get("/v1/changes?limit=1")[0]["id"]);
    node.exchange(INSIDE, &[Message::update(ORIGIN, false, NAME, "TXT", "text")]);
    node.run(&format!("undo --id {change}"));
    assert_eq!((addresses(node), node.ask(INSIDE, NAME, "TXT").data("TXT").len()), ("1".to_owned(), 0));
}

#[test]
fn a_copy_stays_while_its_check_differs_from_that_of_the_base() {
    let node = &Scene::new().serving_node("node");
    node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
    let overlay = || node.run(&format!("zone show {ORIGIN} --view inside"));
    run(node, "base+1");
    node.run(&format!("check add {NAME} tcp:81"));
    run(node, "+2");
    assert!(overlay().contains("tcp:81"));
    node.run(&format!("check set {NAME} tcp:82"));
    run(node, "-2");
    assert!(overlay().contains("tcp:81") && overlay().contains("192.0.2.1"), "{}", overlay());
    node.run(&format!("check set {NAME} tcp:81"));
    run(node, "+3 -3");
    assert!(!overlay().contains("CHECK") && !overlay().contains("192.0.2.1"), "{}", overlay());
}

#[test]
fn an_update_keeps_the_check_that_a_user_wrote_in_a_view() {
    for base_has_check in [true, false] {
        let node = &Scene::new().serving_node("node");
        node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
        run(node, "base+1 base+2 view+1 view+2");
        if base_has_check {
            node.run(&format!("check add {NAME} tcp:81"));
        }
        node.run_all(&format!(
            "check add {NAME} tcp:82 --view inside\ncheck maintenance {NAME} 192.0.2.2 --view inside"
        ));
        let overlay = || node.run(&format!("record list {ORIGIN} --view inside"));
        let before = overlay();
        run(node, "+1");
        assert_eq!(overlay(), before);
    }
}

#[test]
fn a_change_of_a_check_warns_about_the_views_that_keep_the_former_one() {
    let node = &Scene::new().serving_node("node");
    node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
    run(node, "base+1");
    node.run(&format!("check add {NAME} tcp:81"));
    run(node, "+2");
    for (line, warns) in [
        (format!("record set {ORIGIN} x CHECK tcp:82 --dry-run"), true),
        (format!("check set {NAME} tcp:82"), true),
        // The view's check differs already, as one that a user has written.
        (format!("check set {NAME} tcp:83"), false),
        (format!("check set {NAME} tcp:83 --view inside"), false),
        (format!("check maintenance {NAME} 192.0.2.1 --yes"), true),
        (format!("check maintenance {NAME} 192.0.2.1 --end"), false),
        (format!("check remove {NAME}"), true),
    ] {
        let said = node.ctl(&Vec::from_iter(line.split(' '))).said();
        assert_eq!(said.contains("the view inside keeps the former health check"), warns, "{line}: {said}");
    }
}

#[test]
fn an_update_adds_no_name_below_an_inherited_dname() {
    let node = &Scene::new().serving_node("node");
    node.run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
    node.run(&format!("record add {ORIGIN} x DNAME elsewhere.example."));
    let rcode = |id, update: Message| node.exchange(INSIDE, &[update.with_id(id)])[0].answer().rcode;
    let below = || Message::update(ORIGIN, true, "a.b.x.example.test", "A", "192.0.2.1");
    assert_eq!(rcode(1, below()), "REFUSED");
    assert_eq!(rcode(2, Message::update(ORIGIN, true, NAME, "TXT", "beside")), "NOERROR");
    assert_eq!(rcode(3, below()), "REFUSED");
    assert_eq!(rcode(4, Message::update(ORIGIN, false, NAME, "DNAME", "")), "NOERROR");
    assert_eq!(rcode(5, below()), "NOERROR");
    assert_eq!(node.ask(INSIDE, "a.b.x.example.test", "A").data("A"), ["192.0.2.1"]);
}
