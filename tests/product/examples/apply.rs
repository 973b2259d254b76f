//! Zones that `grapevine apply` deploys, as from a Git checkout, Ansible or a pipeline.

use std::fs;
use std::path::{Path, PathBuf};

use grapevine_control::cli::Exit;

use super::fixture::*;
use crate::world::Node;

/// A zone file with this text outside all zone directories.
fn file(directory: &Path, content: &str) -> PathBuf {
    fs::create_dir_all(directory).expect("the directory is ours");
    let path = directory.join(format!("{ORIGIN}.zone"));
    fs::write(&path, content).expect("the directory is ours");
    path
}

fn apply(node: &Node, path: &Path, flags: &[&str]) -> String {
    node.told(&[&["apply", text(path)], flags].concat())
}

#[test]
fn nothing_is_deployed_if_one_file_is_wrong_or_a_zone_would_lose_much() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let directory = node.home.join("checkout");
    let hosts: String = (0..40).map(|i| format!("h{i} IN A 192.0.2.{i}\n")).collect();
    let path = file(&directory, &format!("{ZONE}$INCLUDE {}\n", text(&directory.join("hosts"))));
    fs::write(directory.join("hosts"), &hosts).expect("the directory is ours");
    let other = directory.join("other.test.zone");
    fs::write(&other, "@ 60 SOA ns hm 1 2 3 4 5\n@ 60 NS ns\nns 60 A 192.0.2\n").expect("the directory is ours");
    let wrong = node.ctl(&["apply", text(&directory)]);
    assert_eq!(wrong.exit, Exit::No, "{}", wrong.said());
    assert!(wrong.said().contains("other.test.zone:3:9: error:"), "{}", wrong.said());
    assert!(node.zone("other.test").is_none());
    cluster.await_answer("h1.example.test.", "A", &[]);

    fs::write(&other, "@ 60 SOA ns hm 1 2 3 4 5\n@ 60 NS ns\nns 60 A 192.0.2.1\n").expect("the directory is ours");
    let told = apply(node, &directory, &[]);
    assert!(told.contains("other.test.: created with serial 1"), "{told}");
    cluster.await_answer("h1.example.test.", "A", &["192.0.2.1"]);

    fs::write(directory.join("hosts"), "").expect("the directory is ours");
    let refused = node.ctl(&["apply", text(&directory)]);
    assert_eq!(refused.exit, Exit::Refused, "{}", refused.said());
    assert!(refused.said().contains("40 of the zone's") && refused.said().contains("--force"));
    assert!(refused.said().contains("other.test.: no change needed"), "{}", refused.said());
    cluster.await_answer("h1.example.test.", "A", &["192.0.2.1"]);
    apply(node, &path, &["--force"]);
    cluster.await_answer("h1.example.test.", "A", &[]);
}

#[test]
fn a_new_zone_is_refused_alike_alone_in_a_set_and_in_a_dry_run() {
    let node = &Cluster::start(1).nodes[0];
    node.run("view add inside 127.1.0.0/16");
    let overlay = file(&node.home.join("inside"), "@ 60 SOA ns1 hm 2100000000 2 3 4 5\n@ 60 NS ns.example.net.\n");
    node.save("checkout/other.test.zone", "@ 60 SOA ns hm 1 2 3 4 5\n@ 60 NS ns.example.net.\n");
    let (other, before) = (node.home.join("checkout/other.test.zone"), node.run("change list"));
    for flags in [&[][..], &["--dry-run"], &["--together"], &["--together", "--dry-run"]] {
        for (arguments, reason) in [
            (&["apply", text(&other), "--expect", "other.test=1"][..], "no zone other.test."),
            (&["apply", text(&overlay)], "the view's serial would fall"),
        ] {
            let output = node.ctl(&[arguments, flags].concat());
            assert!(output.exit == Exit::Refused && output.said().contains(reason), "{flags:?}: {output:?}");
        }
    }
    assert_eq!(node.run("change list"), before);
}

#[test]
fn a_set_that_waits_for_all_reports_a_contested_rrset() {
    for (flags, report) in [(&[][..], "was changed at the same time"), (&["--json"], "\"contested\"")] {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[0];
        let path = file(&node.home.join("checkout"), &ZONE.replace("192.0.2.80", "192.0.2.81"));
        // The other edit waits for the serial of the deployment, whose client is then still waiting for the full disk.
        cluster.nodes[1].set_disk_full(true);
        let next = node.serial(ORIGIN).expect("the zone") + 1;
        let rival = serde_json::json!({ "verb": "replace", "lines": "www 300 A 192.0.2.82", "expect": next });
        node.post_in_background(&format!("/v1/zones/{ORIGIN}/records"), &rival.to_string());
        let output = node.ctl(&[&["apply", text(&path), "--together", "--wait", "all"], flags].concat());
        assert_eq!(output.exit, Exit::Contested, "{output:?}");
        assert!(output.said().contains(report) && output.said().contains("192.0.2.82"), "{output:?}");
    }
}
