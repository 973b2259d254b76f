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
    let output = node.command(&[&["apply", "rpz", "-", "--yes"], options].concat(), text);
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
    assert_eq!(node.lookup("kids.rpz-group.rpz.", "TXT"), [""; 0]);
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
    node.run("record remove rpz kids.rpz-group TXT 127.0.0.5");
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
fn an_edit_of_records_has_the_moves_and_the_refusals_of_the_commands() {
    let Cluster { nodes, .. } = start();
    let node = &nodes[0];
    node.run("record add rpz empty.rpz-group TXT 127.0.0.2");
    assert!(!node.run("record list rpz kids.rpz-group").contains("127.0.0.2") && !is_blocked(node, 2));
    for line in [
        "record remove rpz kids.rpz-group",
        "record set rpz ads.rpz-scope TXT kdis",
        "record set rpz ads.rpz-list TXT junk",
        "record add rpz kids.rpz-group TXT 127.0.0.9 --expect 1",
    ] {
        assert_eq!(node.ctl(&Vec::from_iter(line.split(' '))).exit, Exit::Refused, "{line}");
    }
    let text = node.run("zone show rpz") + "empty.rpz-group.rpz. 300 TXT 127.0.0.3\n";
    assert!(deploy(node, &text, &[]).contains("127.0.0.3/32 is also in the group empty"));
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

#[test]
fn a_pruning_deployment_replaces_the_clients_of_a_group_that_it_defines_and_can_be_undone() {
    let Cluster { nodes, .. } = start();
    let node = &nodes[0];
    deploy(node, &node.run("zone show rpz").replace("127.0.0.3", "127.0.0.4"), &["--prune"]);
    assert_eq!([2, 3, 4].map(|client| is_blocked(node, client)), [true, false, true]);
    node.run("undo");
    assert_eq!([2, 3, 4].map(|client| is_blocked(node, client)), [true, true, false]);
}

/// A node with the zone `imported` and two local names.
fn start_imported() -> Cluster {
    let cluster = Cluster::start_each(1, |_| forwarding());
    cluster.nodes[0].run_all(
        "local add nas.lan A 192.0.2.9\nlocal add printer.lan A 192.0.2.10\nblock ads.example --zone imported",
    );
    cluster
}

#[test]
fn an_edit_of_an_imported_name_has_its_own_serial_for_expectations_undo_and_rollback() {
    let Cluster { nodes, .. } = start_imported();
    let node = &nodes[0];
    node.run("record add imported new.lan A 192.0.2.1");
    let before = node.serial("imported").expect("a serial");
    assert!(node.run("record set imported nas.lan A 192.0.2.99 --dry-run").contains("+ nas.lan.imported."));
    node.run(&format!("record set imported nas.lan A 192.0.2.99 --expect {before}"));
    let outdated =
        node.ctl(&["record", "set", "imported", "nas.lan", "A", "192.0.2.98", "--expect", &before.to_string()]);
    assert_eq!(outdated.exit, Exit::Refused, "{}", outdated.said());
    node.run(&format!("zone undo imported {}", before + 1));
    assert_eq!(node.lookup("nas.lan.", "A"), ["192.0.2.9"]);
    assert!(
        node.run("record list imported").contains("new.lan") && node.run("record list imported").contains("nas.lan")
    );

    node.run_all("record remove imported printer.lan\nlocal add later.lan A 192.0.2.11");
    node.run(&format!("zone rollback imported {before}"));
    assert_eq!([node.lookup("printer.lan.", "A"), node.lookup("later.lan.", "A")], [["192.0.2.10"], ["192.0.2.11"]]);
}

#[test]
fn a_deployment_of_imported_replaces_the_address_of_a_local_name() {
    let Cluster { nodes, .. } = start_imported();
    let node = &nodes[0];
    let text = node.run("zone show imported") + "nas.lan.imported. 300 A 192.0.2.99\n";
    assert!(node.command(&["apply", "imported", "-"], &text).is_ok());
    assert_eq!([node.lookup("nas.lan.", "A"), node.lookup("printer.lan.", "A")], [["192.0.2.99"], ["192.0.2.10"]]);
    assert_eq!(node.lookup("nas.lan.imported.", "A"), [""; 0]);
}

#[test]
fn an_imported_name_returns_after_its_removal_also_without_the_zone() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let node = &nodes[0];
    node.run_all(
        "local add nas.lan A 192.0.2.9\nrecord remove imported nas.lan\nrecord add imported nas.lan A 192.0.2.99",
    );
    assert_eq!(node.lookup("nas.lan.", "A"), ["192.0.2.99"]);
}

#[test]
fn a_retry_is_recognised_although_its_name_has_become_a_local_name_or_ceased_to_be_one() {
    let Cluster { nodes, .. } = start_imported();
    let node = &nodes[0];
    let [stored, translated] = [
        "record set imported tv.lan A 192.0.2.1 --request-id one",
        "record set imported nas.lan A 192.0.2.2 --request-id two",
    ];
    node.run_all(&format!("{stored}\n{translated}"));
    node.run_all("record remove imported tv.lan\nlocal add tv.lan A 192.0.2.3\nlocal remove nas.lan");
    assert!(node.run(stored).contains("already done") && node.run(translated).contains("already done"));
    assert_eq!(node.lookup("tv.lan.", "A"), ["192.0.2.3"]);
    assert!(!node.run("record list imported").contains("nas.lan"));
}

#[test]
fn a_pruning_deployment_refuses_a_misspelt_client() {
    let Cluster { nodes, .. } = start();
    let node = &nodes[0];
    let text = node.run("zone show rpz").replace("127.0.0.2", "127.0.0.411");
    let output = node.command(&["apply", "rpz", "-", "--prune"], &text);
    assert!(output.exit == Exit::Refused && output.said().contains("127.0.0.411"), "{}", output.said());
    assert!(is_blocked(node, 2));
}

#[test]
fn the_history_of_imported_shows_local_names_only_to_clients_that_may_read_them() {
    let Cluster { nodes, .. } = start_imported();
    let node = &nodes[0];
    let (serial, token) = (
        node.serial("imported").expect("a serial"),
        node.told(&["token", "add", "weak", "--scope", "records:other.example"]),
    );
    node.run_all("record set imported nas.lan A 192.0.2.99\nundo\nundo");
    assert!(node.command(&["record", "set", "imported", "-"], "nas.lan A 192.0.2.98\nbad.example CNAME .\n").is_ok());
    node.run("undo");
    let diff = format!("/v1/zones/imported/diff?from={serial}");
    assert!(node.get(&diff).to_string().contains("192.0.2.99"));
    for (path, status) in [(&diff[..], 403), ("/v1/zones/imported/log", 403), ("/v1/changes", 200)] {
        let response = node.http_as(token.trim(), "GET", path, "");
        assert!(response.status == status && !response.body.contains("nas.lan"), "{path}: {}", response.body);
    }
}

#[test]
fn a_rollback_of_imported_restores_no_record_beside_a_later_local_name() {
    let Cluster { nodes, .. } = start_imported();
    let node = &nodes[0];
    let serial = node.serial("imported").expect("a serial").to_string();
    node.run_all("record set imported nas.lan A 192.0.2.2\nlocal set nas.lan A 192.0.2.3");
    assert_eq!(node.ctl(&["zone", "rollback", "imported", &serial, "--yes"]).exit, Exit::Refused);
    assert_eq!(node.lookup("nas.lan.", "A"), ["192.0.2.3"]);
}

#[test]
fn a_deployment_removes_the_rules_of_a_second_import_that_it_omits() {
    let scene = Scene::new();
    let (node, file) = (scene.serving_node("one"), scene.path("AdGuardHome.yaml"));
    for name in ["first", "second"] {
        let rules =
            format!("user_rules: ['|{name}.example^']\ndns:\n  upstream_dns: [198.51.100.53]\nschema_version: 28\n");
        std::fs::write(&file, rules).expect("the directory is ours");
        node.told(&["resolver", "import", text(&file)]);
    }
    let zone = node.run("zone show imported");
    assert!(zone.contains("second.example"), "{zone}");
    let kept = String::from_iter(zone.split_inclusive('\n').filter(|line| !line.contains("second")));
    assert!(node.command(&["apply", "imported", "-", "--force"], &kept).is_ok());
    let zone = node.run("zone show imported");
    assert!(zone.contains("first.example") && !zone.contains("second.example"), "{zone}");
}
