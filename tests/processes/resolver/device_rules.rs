//! Rules for single devices, the lifetime of their addresses, and TTLs that end with a schedule.

use std::time::UNIX_EPOCH;

use crate::support::client::dig;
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
        let is_in_sync = |member: &serde_json::Value| member["in_sync"] == true;
        until("the change on both nodes", || {
            node.status()["members"].as_array().is_some_and(|all| all.iter().all(is_in_sync))
        });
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
fn a_node_that_restarts_alone_still_accepts_device_rules_and_local_names() {
    let (mut cluster, upstream) = (Cluster::start(2), Upstream::with_address(REAL));
    command(&cluster.nodes[0], &format!("settings set resolver.upstreams {}", upstream.address));
    cluster.nodes.iter_mut().for_each(Node::kill);
    let node = &mut cluster.nodes[0];
    node.start();
    command(node, "block --device 127.0.0.8 b.example\nlocal add nas.example A 192.0.2.9");
    assert_outcomes(node.dns, &[("b.example A 127.0.0.8", "NXDOMAIN"), ("nas.example", "192.0.2.9")]);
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
        assert!(matches!(Outcome::of(node.dns, name).ttl, Some(400..=600)), "{name}");
    }
    command(&node, "pause 5m");
    assert!(matches!(
        ["paused.example", "free.example"].map(|name| Outcome::of(node.dns, name).ttl),
        [Some(200..=300), Some(7100..=7200)]
    ));
}

#[test]
fn devices_stay_apart_when_leases_end_and_names_repeat() {
    let (scene, upstream) = (Scene::new(), Upstream::with_address(REAL));
    let (config, leases) = (scene.path("node.toml"), scene.path("leases"));
    std::fs::write(&config, format!("[devices]\nleases = [{leases:?}]\n")).expect("ours");
    let mut node = scene.node("one").flag("--config", text(&config));
    node.start();
    let mut other = scene.node("two").joining(&node);
    other.start();
    until("the cluster", || node.sees_alive(2) && other.sees_alive(2));
    command(
        &node,
        &format!(
            "settings set resolver.upstreams {}\nsettings set devices.forwarders 127.0.0.1\n\
             group add kids 192.0.2.31\nblock --group kids games.example",
            upstream.address
        ),
    );
    let is_blocked = |option: &str| dig(other.dns, &["+rec", option, "games.example"]).contains("(Blocked)");
    for last in 31..37 {
        std::fs::write(
            &leases,
            format!("0 00:00:5e:00:53:01 192.0.2.{last} phone *\n0 00:00:5e:00:53:02 192.0.2.99 phone *\n"),
        )
        .expect("ours");
        wait_for("only the new address", || {
            let list = command(&other, "device list");
            if list.contains(&format!("192.0.2.{last}")) && !list.contains(&format!("192.0.2.{}", last - 1)) {
                Ok(())
            } else {
                Err(list)
            }
        });
        until("the group at the new address", || is_blocked(&format!("+subnet=192.0.2.{last}/32")));
    }
    assert!(!is_blocked("+subnet=192.0.2.33/32"), "a released address identifies nobody");
    assert_eq!(
        ["+ednsopt=65001:00005e005301", "+noednsopt", "+ednsopt=65001:00005e005302"].map(is_blocked),
        [true, false, false]
    );
    command(&other, "allow --device 127.0.0.1 games.example\ngroup add kids 00:00:5e:00:53:03");
    assert!(is_blocked("+ednsopt=65001:00005e005303"), "a rule for the forwarder is none for the devices behind it");
    command(&other, "settings set queries.keep 1d\nsettings add resolver.allow 192.0.2.0/24");
    command(&other, "block --device phone-005302 games.example");
    command(&other, "block --device 192.0.2.98 old.example");
    assert!(is_blocked("+subnet=192.0.2.99/32"));
    // The log looks up a query's device a moment later, so the address must not change hands before that.
    until("the logged query", || command(&other, "query list --client 00:00:5e:00:53:02").contains("games.example"));
    std::fs::write(&leases, "0 00:00:5e:00:53:01 192.0.2.99 tablet *\n0 00:00:5e:00:53:02 192.0.2.98 tv *\n")
        .expect("ours");
    wait_for("the reason for the device that asked, at its new address", || {
        let (list, log) =
            (command(&other, "device list"), command(&other, "query list --why --client 00:00:5e:00:53:02"));
        let is_explained = list.contains("192.0.2.98") && log.replace('\n', " ").contains("--device");
        if is_explained { Ok(()) } else { Err(log) }
    });
    assert!(command(&other, "block --device tv new.example").contains("for 00:00:5e:00:53:02"));
}
