//! Scripts for release 135870b read and edit groups, devices, lists and imported names as records.

use grapevine::cli::Exit;

use super::fixture::*;
use crate::world::Node;

/// A node with a group, a device, a list with a secret and a disabled list.
fn start() -> Cluster {
    let cluster = Cluster::start_each(1, |_| forwarding());
    cluster.nodes[0].run_all(
        "device set 02:00:00:00:00:01 tablet\ngroup set kids 127.0.0.2 127.0.0.3 tablet\ngroup add empty\n\
         block games.example --group kids\nblocklist add ads http://ann:s3cret@lists.example/ads --group kids\n\
         blocklist add off http://lists.example/off\nblocklist disable off",
    );
    cluster
}

fn is_blocked(node: &Node, client: u8) -> bool {
    node.blocks(&format!("127.0.0.{client}"), "games.example", &[])
}

fn deploy(node: &Node, text: &str, options: &[&str]) -> String {
    let output = node.command(&[&["apply", "rpz", "-"], options].concat(), text);
    assert!(output.is_ok(), "{}", output.said());
    output.said()
}

#[test]
fn the_text_of_a_deleted_rpz_restores_its_groups_devices_and_lists() {
    let Cluster { nodes, .. } = start();
    let (node, url) = (&nodes[0], "/v1/blocklists/ads/url");
    let (serial, source) = (node.serial("rpz").expect("a serial"), node.get(url));
    node.run("group add kids 127.0.0.4");
    node.run("zone remove rpz --yes");
    let text = node.run(&format!("zone show rpz --at {serial}"));
    assert!(!text.contains("s3cret") && text.contains("; blocklist off is disabled"), "{text}");
    deploy(node, &text, &[]);
    assert!(is_blocked(node, 2) && !is_blocked(node, 4));
    let groups = node.run("group list");
    assert!(groups.contains("tablet") && groups.contains("empty") && groups.contains("ads"), "{groups}");
    assert_eq!(node.get(url), source);
}

#[test]
fn deploying_the_text_of_rpz_stores_no_second_copy_and_pruning_names_what_it_keeps() {
    let Cluster { nodes, .. } = start();
    let node = &nodes[0];
    let text = node.run("zone show rpz");
    deploy(node, &text, &[]);
    assert_eq!(node.ctl(&["record", "list", "rpz", "kids.rpz-group"]).exit, Exit::No);
    let without =
        String::from_iter(text.lines().filter(|line| !line.contains("rpz-group")).map(|line| format!("{line}\n")));
    assert!(deploy(node, &without, &["--prune"]).contains("group empty, group kids") && is_blocked(node, 2));
}

#[test]
fn an_edit_of_the_records_of_a_group_changes_the_group_once_and_can_be_undone() {
    let Cluster { nodes, .. } = start();
    let node = &nodes[0];
    let replace = "record set rpz kids.rpz-group TXT 127.0.0.4 --request-id one";
    node.run(replace);
    assert!(is_blocked(node, 4) && !is_blocked(node, 2));
    node.run("group add kids 127.0.0.5");
    assert!(node.run(replace).contains("already done") && is_blocked(node, 5));
    node.run("record remove rpz kids.rpz-group TXT 127.0.0.5/32");
    assert!(is_blocked(node, 4) && !is_blocked(node, 5));
    node.run("undo");
    assert!(is_blocked(node, 5));
    let wrong = node.ctl(&["record", "add", "rpz", "kids.rpz-group", "TXT", "no!client"]);
    assert!(wrong.exit == Exit::Refused && wrong.stderr.contains("no!client"), "{}", wrong.said());
    node.run("record set rpz off.rpz-list TXT http://lists.example/other");
    let lists = node.get("/v1/blocking")["lists"].clone();
    assert_eq!((&lists[1]["source"], &lists[1]["enabled"]), (&"http://lists.example/other".into(), &false.into()));
}

#[test]
fn an_edit_of_an_imported_name_changes_the_local_name_for_an_administrator_only() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let node = &nodes[0];
    node.run_all("local add nas.lan A 192.0.2.9\nlocal add printer.lan A 192.0.2.10");
    node.run("record set imported nas.lan A 192.0.2.99");
    node.run("block ads.example --zone imported");
    node.run("record remove imported printer.lan");
    assert_eq!(node.lookup("nas.lan.", "A"), ["192.0.2.99"]);
    assert!(!node.run("local list").contains("printer"));
    let token = node.told(&["token", "add", "editor", "--scope", "edit:imported"]);
    let refused = node.http_as(token.trim(), "POST", "/v1/zones/imported/records", r#"{"lines": "delete nas.lan"}"#);
    assert_eq!((refused.status, node.lookup("nas.lan.", "A")), (403, vec!["192.0.2.99".to_owned()]));
}
