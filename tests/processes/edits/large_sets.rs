//! The CPU time for a set of changes grows like its size.

use std::fs;

use serde_json::{Value, json};

use crate::operation::http::{curl, with_http};
use crate::support::harness::*;
use crate::zones::views::clients::{INSIDE, OUTSIDE, expect};

/// Creates the change with a number.
type NthChange = fn(usize) -> Value;

/// The CPU time of a node so far, in clock ticks.
fn cpu_ticks(node: &Node) -> u64 {
    let stat = fs::read_to_string(format!("/proc/{}/stat", node.id())).expect("the process");
    let fields = stat.rsplit_once(')').expect("its name").1.split_whitespace().skip(11).take(2);
    fields.map(|ticks| ticks.parse::<u64>().expect("a number")).sum()
}

fn address(number: usize) -> String {
    format!("2001:db8::{number:x}")
}

/// Compares the CPU time for `count` changes of each kind with that for ten times as many.
fn assert_linear(scope: &str, count: usize, kinds: &[(&str, NthChange)]) {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.start();
    let bearer = format!("Authorization: Bearer {}", node.told(&["token", "add", "kid", "--scope", scope]).trim());
    node.told(&["block", "ads.example"]);
    for (kind, change) in kinds {
        let [small, large] = [count, 10 * count].map(|count| {
            let (body, changes) = (scene.path("body"), (1..=count).map(change).collect::<Vec<_>>());
            fs::write(&body, json!({"changes": changes, "dry_run": true}).to_string()).expect("the directory is ours");
            let before = cpu_ticks(&node);
            let options = ["--max-time", "120", "-H", &bearer, "--data-binary", &format!("@{}", text(&body))];
            let (status, answer) = curl(&at, "/v1/changes", &options);
            assert_eq!(status, "200", "{kind}: {answer:.300}");
            cpu_ticks(&node) - before
        });
        // Quadratic work takes a hundred times as long. The margin is for coarse ticks and busy machines.
        assert!(
            large < 30 * small.max(5),
            "{kind}: {small} ticks for {count} changes, and {large} for ten times as many"
        );
    }
}

#[test]
#[ignore = "runs alone: a request has a time limit"]
fn ten_times_the_changes_in_one_request_take_about_ten_times_the_cpu_time() {
    let kinds: [(&str, NthChange); 5] = [
        ("blocks", |n| json!({"block": {"names": [format!("b{n}.example")]}})),
        ("groups", |n| json!({"group": {"name": format!("g{n}"), "clients": [address(n)]}})),
        ("clients of one group", |n| json!({"group": {"name": "kids", "add": [address(n)]}})),
        (
            "devices",
            |n| json!({"device": {"device": format!("02:00:00:00:{:02x}:{:02x}", n / 256, n % 256), "name": format!("d{n}")}}),
        ),
        ("lists", |n| json!({"list": {"name": format!("l{n}"), "source": "https://lists.example/hosts"}})),
    ];
    assert_linear("edit:rpz", 1_000, &kinds);
}

#[test]
fn changes_of_one_view_local_name_or_setting_in_a_request_take_linear_time() {
    let kinds: [(&str, NthChange); 3] = [
        ("networks of a view", |n| json!({"view": {"name": "inside", "networks": [address(n)]}})),
        ("records of a local name", |n| json!({"local": {"lines": format!("add pool.lan. AAAA {}", address(n))}})),
        ("elements of a setting", |n| json!({"setting": {"key": "dns.allow-transfer", "add": [address(n)]}})),
    ];
    assert_linear("admin", 100, &kinds);
}

#[test]
fn each_change_of_a_set_applies_to_the_result_of_those_before_it() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.start();
    let bearer = format!("Authorization: Bearer {}", node.told(&["token", "add", "all", "--scope", "admin"]).trim());
    let send =
        |changes: Value| curl(&at, "/v1/changes", &["-H", &bearer, "-d", &json!({"changes": changes}).to_string()]);
    let exempt = |verb: &str, network: &str| json!({"setting": {"key": "dns.rrl.exempt", verb: [network]}});
    let view =
        |verb: &str, name: &str, networks: &[&str]| json!({"view": {"verb": verb, "name": name, "networks": networks}});
    let local = |verb: &str, lines: &str| json!({"local": {"verb": verb, "lines": lines}});
    node.told(&["settings", "set", "dns.rrl.exempt", "10.1.0.0/16", "10.2.0.0/16"]);
    let (status, answer) = send(json!([
        exempt("remove", "10.1.0.0/16"),
        view("add", "old", &["127.1.0.0/16"]),
        local("add", "nas.lan.@old. A 10.0.0.1"),
        exempt("add", "10.3.0.0/16"),
        view("delete", "old", &[]),
        exempt("add", "10.1.0.0/16"),
        view("add", "new", &["127.1.0.0/16", "127.9.0.0/16"]),
        local("add", "nas.lan.@new. A 10.0.0.2\nnas.lan.@new. A 10.0.0.3"),
        exempt("remove", "10.3.0.0/16"),
        view("remove", "new", &["127.9.0.0/16"]),
        local("delete", "nas.lan.@new. A 10.0.0.2"),
    ]));
    assert_eq!(status, "200", "{answer}");
    let setting = || node.told(&["settings", "show", "dns.rrl.exempt"]);
    until("the setting", || setting().contains(r#"["10.2.0.0/16", "10.1.0.0/16"]"#));
    expect(node.dns, INSIDE, "nas.lan", "10.0.0.3");
    expect(node.dns, OUTSIDE, "nas.lan", "");
    assert!(!node.told(&["local", "list"]).contains("old"));
    let (_, refusal) = send(json!([view("add", "a", &["10.0.0.0/8"]), view("add", "b", &["10.0.0.0/8"])]));
    assert!(refusal.contains("10.0.0.0/8 belongs to the view a"), "{refusal}");
    node.told(&["undo", "--yes"]);
    until("the former setting", || setting().contains(r#"["10.1.0.0/16", "10.2.0.0/16"]"#));
    expect(node.dns, INSIDE, "nas.lan", "");
}

#[test]
fn the_cpu_time_of_unblocking_does_not_depend_on_the_number_of_schedules() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.start();
    let bearer = format!("Authorization: Bearer {}", node.told(&["token", "add", "kid", "--scope", "edit:rpz"]).trim());
    let ticks_for = |changes: Vec<Value>| {
        let body = scene.path("body");
        fs::write(&body, json!({"changes": changes}).to_string()).expect("the directory is ours");
        let before = cpu_ticks(&node);
        // The test limits CPU time. On a busy machine, a request takes much longer than that.
        let options = ["--max-time", "120", "-H", &bearer, "--data-binary", &format!("@{}", text(&body))];
        let (status, answer) = curl(&at, "/v1/changes", &options);
        assert_eq!(status, "200", "{answer:.300}");
        cpu_ticks(&node) - before
    };
    let [one, many] = [1, 1000].map(|schedules| {
        let hours = |n: usize| json!({"from": format!("{:02}:{:02}", n / 60, n % 60), "to": "23:00"});
        ticks_for(
            (0..1000)
                .map(|n| json!({"block": {"names": [format!("b{n}.example")], "hours": hours(n % schedules)}}))
                .collect(),
        );
        let ticks = ticks_for((0..1000).map(|n| json!({"unblock": {"names": [format!("b{n}.example")]}})).collect());
        assert!(!node.told(&["zone", "show", "rpz"]).contains(".example"));
        ticks
    });
    assert!(many < 5 * one.max(10), "{one} ticks with one schedule, and {many} with 1,000");
}
