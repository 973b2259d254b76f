//! The warnings about rules that something else overrides agree with the answers.

use serde_json::Value;

use super::fixture::*;

#[test]
fn a_rule_that_something_else_overrides_says_so() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let (node, said) = (&nodes[0], |line: &str| nodes[0].ctl(&Vec::from_iter(line.split(' '))).stderr);
    node.run_all("group add kids 127.0.0.2\nblock games.example --group kids\nallow ads.example --device 127.0.0.3");
    assert!(said("allow chess.games.example").contains("the group kids still blocks chess.games.example"));
    assert!(node.blocks("127.0.0.2", "chess.games.example", &[]));
    assert!(said("block cdn.ads.example").contains("the rule of 127.0.0.3 for ads.example comes first"));
    assert!(said("unblock chess.games.example").contains("the group kids still blocks"));
    node.run_all("local add nas.example A 192.0.2.9\ngroup set office 127.0.0.9 --exempt");
    let warnings = said("block nas.example");
    assert!(
        warnings.contains("local name nas.example. is still answered") && warnings.contains("office is exempt"),
        "{warnings}"
    );
    assert_eq!([said("allow other.example"), said("pause 1h"), said("pause 1h --group kids")], [""; 3]);
    assert!(said("block more.example").contains("nothing is blocked until"));
    assert!(said("pause --end --group kids").contains("nothing is blocked until"));
}

#[test]
fn the_warnings_about_a_blocked_local_name_match_the_answer() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let (node, said) = (&nodes[0], |line: &str| nodes[0].ctl(&Vec::from_iter(line.split(' '))).stderr);
    let warning = |name| format!("warning: the local name {name} takes precedence over the rule that blocks it\n");
    node.run_all("block nas.example self.example\nblock tv.example --device 127.0.0.3");
    for name in ["nas.example.", "tv.example."] {
        assert_eq!(said(&format!("local add {name} A 192.0.2.9")), warning(name));
        assert!(!node.blocks("127.0.0.3", name.trim_end_matches('.'), &[]), "{name}");
    }
    assert_eq!([said("local add self.example CNAME self.example."), said("block self.example")], [""; 2]);
    assert!(node.blocks("127.0.0.3", "self.example", &[]));
    assert_eq!(said("block"), warning("nas.example.") + &warning("tv.example."));
    assert_eq!(said("block --device 127.0.0.3"), warning("tv.example."));
    // Anonymous clients can read a zone that is no configured policy zone, but not the local names.
    node.run("block nas.example --zone draft.example");
    let reader = node.told(&["token", "add", "reader", "--scope", "read"]);
    for (token, local_name) in [(&reader[..], Some("nas.example.")), ("", None)] {
        let listed = node.http_as(token, "GET", "/v1/zones/draft.example/names", "").body;
        let listed: Value = serde_json::from_str(&listed).expect("JSON");
        assert_eq!((listed[0]["name"].as_str(), listed[0]["local_name"].as_str()), (Some("nas.example"), local_name));
    }
    node.run("zone add nas.example --yes");
    assert!(!said("block nas.example").contains("local name"), "the zone hides it");
    assert_eq!(said("block"), warning("tv.example."));
}

#[test]
fn a_local_name_that_a_closer_rule_allows_for_the_device_gets_no_warning() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let (node, add) = (&nodes[0], |name| nodes[0].ctl(&["local", "add", name, "A", "192.0.2.9"]).stderr);
    node.run_all("block home.example --device 127.0.0.3\nallow tv.home.example --device 127.0.0.3");
    node.run("allow nas.home.example --device 127.0.0.4");
    assert!(!node.blocks("127.0.0.3", "tv.home.example", &[]) && node.blocks("127.0.0.3", "nas.home.example", &[]));
    assert_eq!(add("tv.home.example"), "");
    assert!(add("nas.home.example").contains("takes precedence over the rule that blocks it"));
}

#[test]
fn a_rule_gets_a_warning_exactly_if_an_older_one_decides_for_the_client() {
    // The simulated clock starts at 13:20.
    for (older, new, is_overridden) in [
        ("block x.example --from 13:00 --to 15:00", "allow a.x.example --from 13:10 --to 14:30", true),
        ("block x.example --from 13:10 --to 14:30", "allow a.x.example --from 13:00 --to 15:00", false),
        ("block x.example --from 12:00 --to 13:00", "allow a.x.example --from 13:00 --to 15:00", false),
        ("block x.example --device DEVICE --from 15:00 --to 16:00", "allow a.x.example --from 13:00 --to 15:00", false),
        ("block a*.x.example --device DEVICE", "allow a.x.example", true),
        ("block * --device DEVICE", "allow a.x.example", false),
        ("block x.example --device DEVICE", "allow a.x.example --device 127.0.0.64/28", true),
        ("block x.example --device 127.0.0.64/28", "allow a.x.example --device DEVICE", false),
        ("block x.example a.x.example --device 127.0.0.64/28", "unblock a.x.example --device 127.0.0.64/28", true),
        ("block x.example --device 127.0.0.64/28\ngroup add kids DEVICE", "allow a.x.example --group kids", true),
        ("block x.example --device DEVICE\ngroup add kids 127.0.0.64/28", "allow a.x.example --group kids", true),
        ("block x.example --device DEVICE\nallow a.x.example --device DEVICE", "allow a.x.example", false),
    ] {
        let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
        let [older, new] = [older, new].map(|line| line.replace("DEVICE", "127.0.0.66"));
        nodes[0].run_all(&older);
        let warnings = nodes[0].ctl(&Vec::from_iter(new.split(' '))).stderr;
        assert_eq!(nodes[0].blocks("127.0.0.66", "a.x.example", &[]), is_overridden, "{older}; {new}");
        assert_eq!(warnings.contains(" first; "), is_overridden, "{older}; {new}: {warnings}");
    }
}

#[test]
fn the_rule_of_a_device_in_another_group_gets_no_warning() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    nodes[0].run_all("group add kids 127.0.0.64/28\ngroup add adults 127.0.0.66\nallow x.example --device 127.0.0.66");
    assert_eq!(nodes[0].ctl(&["block", "x.example", "--group", "kids"]).stderr, "");
    assert!(nodes[0].blocks("127.0.0.65", "x.example", &[]));
}

#[test]
fn many_names_below_the_rule_of_one_device_do_not_hide_that_of_another() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    nodes[0].run_all("allow x.example --device 127.0.0.3\nallow y.example --device 127.0.0.4");
    let names = String::from_iter((0..12).map(|index| format!("a{index}.x.example ")));
    let warnings = nodes[0].ctl(&Vec::from_iter(format!("block {names}b.y.example").split(' '))).stderr;
    assert!(!nodes[0].blocks("127.0.0.4", "b.y.example", &[]));
    assert_eq!(warnings.lines().count(), 2, "{warnings}");
    assert!(warnings.contains("the rule of 127.0.0.4 for y.example comes first"), "{warnings}");
}

#[test]
fn a_local_name_gets_a_warning_with_every_form_of_rule() {
    let local = "local add a.x.example A 192.0.2.9";
    for (older, new, warning) in [
        ("local add *.x.example A 192.0.2.9", "block a.x.example", "`grapevine local remove '*.x.example.'`"),
        (local, "block x.example", "x.example. has local names below it"),
        ("block a.x.example --from 13:00 --to 15:00", local, "a.x.example. takes precedence"),
        ("block a*.x.example --device 127.0.0.66", local, "a.x.example. takes precedence"),
    ] {
        let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
        nodes[0].run_all(older);
        let warnings = nodes[0].ctl(&Vec::from_iter(new.split(' '))).stderr;
        assert!(warnings.contains(warning), "{older}; {new}: {warnings}");
        assert!(!nodes[0].blocks("127.0.0.66", "a.x.example", &[]), "{older}; {new}");
    }
}
