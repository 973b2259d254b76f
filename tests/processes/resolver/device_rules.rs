//! Rules for single devices, and TTLs that end with a schedule.

use std::assert_matches;
use std::time::UNIX_EPOCH;

use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::upstream::{Outcome, Upstream, assert_outcomes};
use crate::zones::views::clients::command;

const REAL: &str = "192.0.2.1";

#[test]
fn a_device_rule_comes_before_the_group_and_follows_the_device() {
    let (cluster, upstream) = (Cluster::start(2), Upstream::with_address(REAL));
    let (node, other) = (&cluster.nodes[0], cluster.nodes[1].dns);
    command(
        node,
        &format!(
            "settings set resolver.upstreams {}\ngroup add kids 127.0.0.8 127.0.0.9\nblock --group kids games.example",
            upstream.address
        ),
    );
    command(node, "allow --device 127.0.0.8 games.example\nblock --device 127.0.0.8 shop.games.example ads*.example");
    for change in ["device set 127.0.0.8 tablet", "device set tablet junior", "device remove junior", "undo --yes"] {
        command(node, change);
        node.await_in_sync(2);
        assert_outcomes(
            other,
            &[
                ("www.games.example A 127.0.0.8", REAL),
                ("www.games.example A 127.0.0.9", "NXDOMAIN"),
                ("shop.games.example A 127.0.0.8", "NXDOMAIN"),
                ("ads1.example A 127.0.0.8", "NXDOMAIN"),
                ("ads1.example A 127.0.0.9", REAL),
            ],
        );
    }
    assert!(command(node, "explain shop.games.example --client junior").replace('\n', " ").contains("--device junior"));
    command(node, "unblock --device junior shop.games.example");
    assert_outcomes(other, &[("shop.games.example A 127.0.0.8", REAL)]);
    assert_eq!(command(node, "block --device junior").lines().count(), 3);
}

#[test]
fn no_ttl_outlasts_the_schedule_or_the_pause_that_allowed_it() {
    let upstream = Upstream::start(|name, _| {
        if name == "alias.example" { "CNAME later.example." } else { "A 192.0.2.1" }.to_owned()
    });
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let minute = UNIX_EPOCH.elapsed().expect("a time").as_secs() / 60;
    let [past, soon, late] =
        [minute - 5, minute + 10, minute + 20].map(|it| format!("{:02}:{:02}", it / 60 % 24, it % 60));
    command(
        &node,
        &format!(
            "settings set resolver.upstreams {}\nsettings set resolver.min-ttl 7200\n\
             block all.example own.example paused.example\n\
        allow all.example --from {past} --to {soon}\n\
        allow own.example --device 127.0.0.1 --from {past} --to {soon}\nblock later.example --from {soon} --to {late}",
            upstream.address
        ),
    );
    for name in ["all.example", "own.example", "later.example", "alias.example"] {
        assert_matches!(Outcome::of(node.dns, name).ttl, Some(400..=600), "{name}");
    }
    command(&node, "pause 5m");
    assert_matches!(
        ["paused.example", "free.example"].map(|name| Outcome::of(node.dns, name).ttl),
        [Some(200..=300), Some(7100..=7200)]
    );
}
