//! Two deployments at the same time, and clients that say which serial they have seen.

use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::Duration;
use std::{assert_matches, fs};

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, rounds, said, text, until};
use crate::support::network::Net;

/// The exit code of an edit beside which another one stated something different.
const CONTESTED: i32 = 6;
/// The scheduler decides whether two deployments overlap. Up to this many further pairs start at once, until one does.
const EXTRA_PAIRS: usize = 200;
const WWW: &str = "www.example.test.";

fn address(last: usize) -> String {
    format!("10.0.{}.{}", last / 250, last % 250)
}

/// A zone file in which the address of `www` is this one.
fn version(node: &Node, last: usize) -> PathBuf {
    let directory = node.home.join(format!("version-{last}"));
    fs::create_dir_all(&directory).expect("the directory is ours");
    let path = directory.join(format!("{ORIGIN}.zone"));
    fs::write(&path, ZONE.replace("192.0.2.80", &address(last))).expect("the directory is ours");
    path
}

fn deploy(node: &Node, version: &Path) -> Child {
    let mut command = node.command(&["apply", text(version), "--wait", "all", "--timeout", "60s"]);
    command.stdout(std::process::Stdio::piped()).stderr(std::process::Stdio::piped());
    command.spawn().expect("the program is there")
}

/// How many pairs of deployments are made. `GRAPEVINE_PAIRS` sets another number.
fn pairs() -> usize {
    std::env::var("GRAPEVINE_PAIRS").ok().and_then(|count| count.parse().ok()).unwrap_or(rounds(40))
}

#[test]
fn two_deployments_at_once_are_told_if_the_zone_is_not_as_declared() {
    let cluster = Cluster::start(5);
    until("the cluster level", || {
        cluster.nodes.iter().all(|node| node.status()["level"] == grapevine_configuration::system_tables::LEVEL)
    });
    let (mut told, mut merged) = (0, 0);
    for round in 0..pairs() + EXTRA_PAIRS {
        if round >= pairs() && merged > 0 {
            break;
        }
        let pair = [2 * round, 2 * round + 1].map(|last| version(&cluster.nodes[0], last));
        let declared = [address(2 * round), address(2 * round + 1)];
        let mut one = deploy(&cluster.nodes[round % 5], &pair[0]);
        // From the same moment to one after the other.
        std::thread::sleep(Duration::from_millis(if round < pairs() { round as u64 * 13 % 60 } else { 0 }));
        let was_over = one.try_wait().is_ok_and(|ended| ended.is_some());
        let other = deploy(&cluster.nodes[(round * 3 + 1) % 5], &pair[1]);
        let outputs = [one, other].map(|job| job.wait_with_output().expect("it ends"));
        let codes: Vec<i32> = outputs.iter().filter_map(|output| output.status.code()).collect();
        assert!(codes.iter().all(|code| [0, CONTESTED].contains(code)), "{}{}", said(&outputs[0]), said(&outputs[1]));
        cluster.await_equal();
        let served = lookup(cluster.nodes[0].dns, WWW, RecordType::A);
        let is_told = codes.contains(&CONTESTED);
        // A job that began after the other one had ended sees what it replaces in its own list of changes.
        let replaced = said(&outputs[1]).contains(&format!("- {WWW} IN A {}", declared[0]))
            || said(&outputs[0]).contains(&format!("- {WWW} IN A {}", declared[1]));
        assert!(is_told || replaced && served.len() == 1, "round {round}: {served:?} of {declared:?}, {codes:?}");
        assert!(!(is_told && was_over), "round {round}: the second came after the first");
        let contested = cluster.nodes[3].zone(ORIGIN).expect("the zone")["contested"].as_u64();
        assert_eq!(contested, Some(u64::from(served.len() > 1)), "round {round}: {served:?}");
        if served.len() > 1 {
            assert_eq!(codes, [CONTESTED; 2], "round {round}");
            let both = format!("{}{}", said(&outputs[0]), said(&outputs[1]));
            assert!(declared.iter().all(|address| both.contains(address)), "{both}");
        }
        (told, merged) = (told + usize::from(is_told), merged + usize::from(served.len() > 1));
    }
    eprintln!("{told} pairs were told, and {merged} were merged");
    assert!(merged > 0, "no two deployments were made at the same time");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn what_two_people_stated_stays_in_sight_until_somebody_decides() {
    let (scene, net) = (Scene::new(), Net::new(2));
    let [mut one, mut two] = ["one", "two"].map(|name| scene.node(name));
    net.place(&mut one, 0, 5300);
    net.place(&mut two, 1, 5300);
    one.save(ORIGIN, ZONE);
    one.start();
    two = two.joining(&one);
    two.start();
    let agree = || [&one, &two].iter().all(|node| node.zone(ORIGIN).is_some_and(|zone| zone["same_on"] == 2));
    until("both to have the zone", agree);

    net.plug(1, false);
    for (node, value) in [(&one, "192.0.2.1"), (&two, "192.0.2.2")] {
        node.told(&["record", "set", ORIGIN, "www", "A", value, "--wait", "local"]);
    }
    net.plug(1, true);
    for node in [&one, &two] {
        until("the conflict", || node.told(&["conflict", "list"]) != "no conflicts\n");
        let shown = node.told(&["conflict", "list"]);
        assert!(shown.contains(&format!("{WWW} A has conflicting concurrent edits")), "{shown}");
        let keep = format!("grapevine record set {ORIGIN}. '{WWW} 300 A 192.0.2.2'");
        assert!(shown.contains(&keep) && shown.contains("served now:"), "{shown}");
        assert!(node.told(&["status"]).contains("`grapevine conflict list`"));
    }
    two.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.2", "--wait", "all"]);
    until("both to have the zone", agree);
    for node in [&one, &two] {
        let shown = node.told(&["zone", "show", ORIGIN]);
        let addresses: Vec<&str> = shown.lines().filter(|line| line.starts_with("www ")).collect();
        assert_matches!(addresses[..], [only] if only.ends_with(" 192.0.2.2"), "{shown}");
        assert_eq!(node.told(&["conflict", "list"]), "no conflicts\n");
    }
}

#[test]
fn an_edit_by_somebody_who_has_seen_an_older_version_is_refused() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes") };
    let serial = |node: &Node| node.zone(ORIGIN).expect("the zone")["serial"].as_u64().expect("a serial");
    let seen = serial(one);
    one.told(&["record", "add", ORIGIN, "new", "A", "192.0.2.7"]);
    let path = version(one, 1);
    let expect = format!("{ORIGIN}={seen}");
    let refused = one.ctl(&["apply", text(&path), "--expect", &expect]);
    assert_eq!(refused.status.code(), Some(4), "{}", said(&refused));
    assert!(said(&refused).contains(&format!("has serial {}, and not {seen}", seen + 1)), "{}", said(&refused));
    let refused = one.ctl(&["record", "set", ORIGIN, "www", "A", "192.0.2.9", "--expect", &seen.to_string()]);
    assert_eq!(refused.status.code(), Some(4), "{}", said(&refused));
    // Another node waits for the version that the client has seen.
    let expect = format!("{ORIGIN}={}", seen + 1);
    two.told(&["apply", text(&path), "--expect", &expect, "--wait", "all"]);
    cluster.await_answer(WWW, RecordType::A, &["10.0.0.1"]);
    let unknown = one.ctl(&["apply", text(&path), "--expect", "other.test=1"]);
    assert_eq!(unknown.status.code(), Some(2), "{}", said(&unknown));
    let ahead = one.ctl(&[
        "apply",
        text(&path),
        "--expect",
        &format!("{ORIGIN}={}", seen + 99),
        "--timeout",
        "1s",
        "--wait",
        "all",
    ]);
    assert!(said(&ahead).contains("has not reached this node"), "{}", said(&ahead));
}
