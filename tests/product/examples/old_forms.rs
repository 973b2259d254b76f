//! Earlier releases store groups, devices, lists, pauses and local names as records. These are converted, and new ones are refused.

use grapevine_control::cli::Exit;
use serde_json::json;

use super::fixture::*;
use super::without_effect::assert_refused;
use crate::world::Node;

const HEAD: &str = "$TTL 300\n@ SOA localhost. nobody.invalid. 1 3600 600 86400 300\n@ NS localhost.\n";
const RECORDS: &str = "ads.example CNAME .\ntablet.rpz-device TXT 127.0.0.3\nkids.rpz-group TXT 127.0.0.2 tablet\n\
    guests.rpz-group TXT 127.0.0.9 exempt\nguests.rpz-pause TXT 2099-01-01T00:00:00Z\n\
    ads.rpz-list TXT http://ann:s3cret@lists.example/ads\nads.rpz-scope TXT kids\nads.rpz-hours TXT 2000-0700-sat\n\
    own.rpz-list TXT file://node1/srv/own\nown.rpz-allows TXT yes\n";

fn is_blocked(node: &Node, client: u8) -> bool {
    node.blocks(&format!("127.0.0.{client}"), "games.example", &[])
}

fn has_records(node: &Node) -> bool {
    let text = node.run("zone show rpz");
    ["device", "group", "pause", "list", "scope", "hours", "allows"]
        .iter()
        .any(|it| text.contains(&format!("rpz-{it}")))
}

fn rows(node: &Node) -> Vec<String> {
    let of_table = |table: &str| {
        let rows = node.get(&format!("/v1/tables/{table}"));
        Vec::from_iter(rows.as_array().expect("a list").iter().map(|row| row["fields"].to_string()))
    };
    ["device", "group", "pause", "blocklist"].into_iter().flat_map(of_table).collect()
}

/// Two nodes, of which the second is down, so that the first keeps its records.
fn unconverted() -> Cluster {
    let cluster = Cluster::start_each(2, |_| forwarding());
    cluster.await_level();
    let node = &cluster.nodes[0];
    cluster.nodes[1].kill();
    until("the failure", || node.sees_alive(1));
    node.save_zone("rpz", &format!("{HEAD}{RECORDS}"));
    until("the zone", || node.serial("rpz").is_some());
    node.run("block games.example --group kids");
    cluster
}

fn convert(cluster: &Cluster) {
    cluster.nodes[1].start();
    until("the conversion", || cluster.running().all(|node| node.serial("rpz").is_some() && !has_records(node)));
    cluster.await_equal();
}

#[test]
fn records_become_the_same_rows_once_all_members_are_in_sync() {
    let cluster = unconverted();
    let before = rows(&cluster.nodes[0]);
    assert!(before.len() == 6 && has_records(&cluster.nodes[0]), "{before:?}");
    convert(&cluster);
    cluster.await_files("rpz");
    for node in &cluster.nodes {
        assert_eq!(rows(node), before);
        assert!(is_blocked(node, 2) && is_blocked(node, 3) && node.blocks("127.0.0.1", "ads.example", &[]));
        assert!(!node.read_file("rpz").contains("s3cret") && node.zone("rpz").expect("the zone")["drift"] == 0);
        assert_eq!(node.get("/v1/blocklists/ads/url"), "http://ann:s3cret@lists.example/ads");
    }
    until("the refusal of the file", || cluster.nodes[0].run("blocklist list").contains("no administrator has named"));
}

#[test]
fn the_removal_of_a_record_on_a_partitioned_node_is_not_lost() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    let third = cluster.scene.world.add_node("third", &forwarding());
    third.start();
    until("three members", || cluster.running().all(|node| node.sees_alive(3)));
    third.kill();
    cluster.nodes[0].save_zone("rpz", &format!("{HEAD}{RECORDS}"));
    until("the zone", || cluster.running().all(|node| node.serial("rpz").is_some()));
    cluster.nodes[1].isolate();
    cluster.nodes[1].run("record remove rpz guests.rpz-pause");
    cluster.nodes[1].kill();
    third.start();
    until("the zone", || third.serial("rpz").is_some());
    cluster.scene.world.run_for(std::time::Duration::from_secs(30));
    assert!(has_records(&third));
    cluster.scene.world.heal();
    cluster.nodes[1].start();
    until("the conversion", || !has_records(&third));
    assert_eq!(third.get("/v1/blocking")["active_pauses"], json!([]));
}

#[test]
fn an_undo_restores_records_as_rows() {
    let cluster = unconverted();
    let (node, before) = (&cluster.nodes[0], rows(&cluster.nodes[0]));
    node.run_all("group add kids 127.0.0.4\nrecord remove rpz guests.rpz-pause");
    let changes = node.run("change list --json").parse::<serde_json::Value>().expect("JSON");
    convert(&cluster);
    for change in [&changes[0], &changes[1]] {
        node.run(&format!("undo --id {}", word(&change["id"])));
        until("the conversion", || !has_records(node));
    }
    cluster.await_equal();
    assert!(cluster.running().all(|node| rows(node) == before && !is_blocked(node, 4)));
}

#[test]
fn new_records_are_refused_with_their_command_unless_they_repeat_a_row() {
    let cluster = unconverted();
    convert(&cluster);
    let (node, before) = (&cluster.nodes[0], rows(&cluster.nodes[0]));
    for (line, command) in [
        ("record add rpz kids.rpz-group TXT 127.0.0.4", "grapevine group add"),
        ("record add rpz kids.rpz-group TXT no!client", "grapevine group add"),
        ("record set rpz kids.rpz-group TXT 127.0.0.2", "grapevine group add"),
        ("record remove rpz tablet.rpz-device", "grapevine device remove"),
        ("record add rpz new.rpz-list TXT http://lists.example/new", "grapevine blocklist add"),
        ("record add rpz rpz-pause TXT 2099-01-01T00:00:00Z", "grapevine pause"),
    ] {
        assert_refused(node, line, command);
    }
    let deploy = |text: &str| node.command(&["apply", "rpz", "-", "--prune"], text);
    let refused = deploy(&format!("{HEAD}{}", RECORDS.replace("127.0.0.2", "127.0.0.4")));
    assert!(refused.exit == Exit::Refused && refused.said().contains("grapevine group add"), "{}", refused.said());
    let deployed = deploy(&format!("{HEAD}{RECORDS}more.example CNAME .\n"));
    assert!(
        deployed.is_ok()
            && deployed.said().contains("neither has their removal")
            && !has_records(node)
            && node.blocks("127.0.0.1", "more.example", &[]),
        "{}",
        deployed.said()
    );

    cluster.await_files("rpz");
    node.save_zone("rpz", &(node.read_file("rpz") + "kids.rpz-group.rpz. 300 TXT 127.0.0.4\n"));
    until("the held file", || node.status()["held"].to_string().contains("grapevine group add"));
    assert_eq!(rows(node), before);
}

#[test]
fn the_commands_for_the_zone_rpz_leave_the_rows_alone() {
    let cluster = unconverted();
    let node = &cluster.nodes[0];
    let first = node.serial("rpz").expect("a serial");
    convert(&cluster);
    node.run_all("block later.example\ngroup remove guests\ngroup add kids 127.0.0.4");
    let before = rows(node);
    assert_refused(node, &format!("zone undo rpz {}", node.serial("rpz").expect("a serial")), "grapevine undo --id");
    assert!(node.ctl(&["zone", "rollback", "rpz", &first.to_string(), "--yes"]).said().contains("are not rolled back"));
    assert!(!node.blocks("127.0.0.1", "later.example", &[]) && !has_records(node));
    node.run("zone remove rpz --yes");
    assert!(rows(node) == before && is_blocked(node, 4) && !node.blocks("127.0.0.1", "ads.example", &[]));
    node.run("group remove kids 127.0.0.4");
    assert!(!is_blocked(node, 4) && is_blocked(node, 2));
}

#[test]
fn the_local_names_in_imported_are_converted_and_its_rules_stay() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let node = &nodes[0];
    node.run_all("local add tv.lan A 192.0.2.3\nsettings add resolver.policies imported");
    let records = "nas.lan 120 A 192.0.2.9\n*.apps.lan CNAME nas.lan.\ntv.lan A 192.0.2.4\ntv.lan TXT kept\n\
        ads.example CNAME .\nnull.example A 0.0.0.0\n";
    node.save_zone("imported", &format!("{HEAD}{records}"));
    until("the conversion", || node.run("local list").contains("nas.lan"));
    assert_eq!([node.lookup("nas.lan.", "A"), node.lookup("tv.lan.", "A")], [["192.0.2.9"], ["192.0.2.3"]]);
    assert_eq!([node.lookup("a.apps.lan.", "CNAME"), node.lookup("tv.lan.", "TXT")], [["nas.lan."], ["\"kept\""]]);
    let rules = node.run("zone show imported");
    assert!(!rules.contains(".lan") && rules.contains("null.example") && node.blocks("127.0.0.1", "ads.example", &[]));

    assert_refused(node, "record add imported new.lan A 192.0.2.1", "grapevine local add");
    assert_refused(node, "record set imported nas.lan A 192.0.2.99", "grapevine local add");
    assert_refused(node, "record remove imported nas.lan", "grapevine local remove");
    node.run_all("record add imported nas.lan A 192.0.2.9\nrecord add imported more.example A 0.0.0.0");
    assert!(!node.run("zone show imported").contains(".lan"));
}

/// Like [`unconverted`], with these records in the zone `imported`.
fn with_imported(records: &str) -> Cluster {
    let cluster = unconverted();
    let node = &cluster.nodes[0];
    node.run("settings add resolver.policies imported");
    node.save_zone("imported", &format!("{HEAD}{records}"));
    until("the zone", || node.serial("imported").is_some());
    cluster
}

#[test]
fn the_rules_below_a_converted_wildcard_keep_their_reach() {
    let cluster = with_imported(
        "*.w.example A 192.0.2.8\nblocked.w.example CNAME .\nnull.w.example A 0.0.0.0\nreal.w.example CNAME rpz-passthru.\n\
         *.sub.w.example CNAME .\nown.sub.w.example A 192.0.2.9\n",
    );
    let node = &cluster.nodes[0];
    let answers = || {
        ["any", "blocked", "a.blocked", "null", "real", "sub", "a.sub", "own.sub"].map(|label| {
            let name = format!("{label}.w.example.");
            (node.ask("127.0.0.1", &name, "A").rcode, node.lookup(&name, "A"), name)
        })
    };
    let before = answers();
    assert!(before[0].1 == ["192.0.2.8"] && before[1].0 == "NXDOMAIN", "{before:?}");
    convert(&cluster);
    until("the conversion", || !node.run("zone show imported").contains("192.0.2."));
    assert_eq!(answers(), before);
}

#[test]
fn a_local_name_that_is_still_a_record_is_edited_by_its_commands() {
    let cluster = with_imported("nas.lan A 192.0.2.9\ntv.lan A 192.0.2.3\nold.lan A 192.0.2.4\n");
    let node = &cluster.nodes[0];
    assert!(node.ctl(&["local", "list"]).said().contains("grapevine record list imported"));
    node.run_all("local remove nas.lan\nlocal add tv.lan A 192.0.2.5");
    assert!(node.lookup("nas.lan.", "A") != ["192.0.2.9"] && node.lookup("tv.lan.", "A").len() == 2);
    node.run("undo");
    assert_eq!([node.lookup("tv.lan.", "A"), node.lookup("old.lan.", "A")], [["192.0.2.3"], ["192.0.2.4"]]);
}

#[test]
fn the_undo_of_an_edit_of_a_converted_name_is_refused() {
    let cluster = with_imported("nas.lan A 192.0.2.9\nnas.lan A 192.0.2.10\n");
    let node = &cluster.nodes[0];
    node.run("record remove imported nas.lan A 192.0.2.10");
    let edit = node.get("/v1/changes")[0]["id"].as_str().expect("an id").to_owned();
    convert(&cluster);
    until("the conversion", || node.run("local list").contains("nas.lan"));
    assert_refused(node, &format!("undo --id {edit}"), "grapevine local set");
}

#[test]
fn the_result_of_an_edit_decides_whether_it_writes_a_local_name() {
    let cluster = with_imported("null.example A 0.0.0.0\n");
    let node = &cluster.nodes[0];
    node.run("record add imported null.example TXT blocked");
    assert_refused(node, "record remove imported null.example A", "grapevine local add");
}

/// The second node runs the `late` commands in a partition, and is removed. The first runs `early` before it converts the records,
/// and `converted` after that. Then the second returns.
fn after_return(late: &str, early: &str, converted: &str) -> Cluster {
    after_return_from(|removed| drop(removed.run_all(late)), early, converted)
}

fn after_return_from(late: impl Fn(&Node), early: &str, converted: &str) -> Cluster {
    let cluster = Cluster::start_each(2, |_| forwarding());
    let ([node, removed], third) = (&cluster.nodes[..], cluster.scene.world.add_node("third", &forwarding())) else {
        unreachable!("there are two")
    };
    third.start();
    until("three members", || cluster.running().all(|node| node.sees_alive(3)));
    third.kill();
    node.run("settings add resolver.policies imported");
    node.save_zone("rpz", &format!("{HEAD}{RECORDS}"));
    node.save_zone("imported", &format!("{HEAD}gone.lan A 192.0.2.1\nnas.lan A 192.0.2.2\nnas.lan A 192.0.2.3\n"));
    until("the zones", || removed.serial("rpz").is_some() && removed.serial("imported").is_some());
    removed.isolate();
    late(removed);
    removed.kill();
    node.run_all(early);
    for member in ["third", &removed.name] {
        until("the removal of the member", || node.ctl(&["member", "remove", member]).is_ok());
    }
    until("the conversion", || !has_records(node) && node.run("local list").contains("gone.lan"));
    node.run_all(converted);
    cluster.scene.world.heal();
    removed.start();
    until("both members", || node.sees_alive(2));
    cluster.scene.world.run_for(std::time::Duration::from_secs(30));
    cluster
}

fn clients(node: &Node, group: &str) -> serde_json::Value {
    let rows = node.get("/v1/tables/group");
    let row = rows.as_array().expect("a list").iter().find(|row| row["fields"]["name"] == group);
    row.map_or_default(|row| row["fields"]["clients"].clone())
}

#[test]
fn the_removals_of_a_removed_node_apply_to_rows_that_were_moved_or_changed_since() {
    let cluster = after_return(
        "record remove rpz kids.rpz-group --yes\nrecord remove rpz guests.rpz-group --yes\nrecord remove rpz ads.rpz-hours\n\
         record remove imported nas.lan A 192.0.2.3",
        "group add kids 127.0.0.4\nlocal add nas.lan A 192.0.2.4",
        "group add guests 127.0.0.8\nblocklist add ads http://ann:s3cret@lists.example/ads --group guests",
    );
    for node in &cluster.nodes {
        assert_eq!(
            [clients(node, "kids"), clients(node, "guests")],
            [json!(["127.0.0.4/32"]), json!(["127.0.0.8/32"])]
        );
        let (lists, names) = (node.run("blocklist list"), node.lookup("nas.lan.", "A"));
        assert!(lists.contains("guests") && !lists.contains("20:00"), "{lists}");
        assert!(names.len() == 2 && !names.contains(&"192.0.2.3".to_owned()), "{names:?}");
    }
}

#[test]
fn a_row_that_both_sides_have_moved_keeps_its_clients() {
    let cluster =
        after_return("group add kids 127.0.0.5\nlocal add nas.lan A 192.0.2.5", "group add kids 127.0.0.4", "status");
    for node in &cluster.nodes {
        assert_eq!(clients(node, "kids").as_array().map(Vec::len), Some(4));
        assert_eq!(node.lookup("nas.lan.", "A").len(), 3);
    }
}

#[test]
fn the_removal_by_a_removed_node_is_undone_with_the_rest_of_its_edit_on_both_nodes() {
    for (zone, table, name) in [("rpz", "device", "tablet"), ("imported", "local-record", "gone.lan")] {
        let save = |node: &Node| {
            until("the file", || node.file(zone).exists());
            let text = node.read_file(zone);
            let kept = text.split_inclusive('\n').filter(|line| !line.starts_with(name));
            node.save_zone(zone, &(String::from_iter(kept) + "late.example CNAME .\n"));
            until("the edit", || node.run(&format!("zone show {zone}")).contains("late.example"));
        };
        for (at, restores_row_first) in [(0, false), (0, true), (1, false), (1, true)] {
            let cluster = after_return_from(save, "status", "status");
            let (node, changes) = (&cluster.nodes[at], cluster.nodes[1].get("/v1/changes"));
            let state = || {
                let has_row = node.get(&format!("/v1/tables/{table}")).to_string().contains(name);
                (has_row, node.run(&format!("zone show {zone}")).contains("late.example"))
            };
            assert_eq!(state(), (false, true));
            let changes = changes.as_array().expect("a list");
            if restores_row_first {
                node.run(&format!("undo --id {}", word(&changes[0]["id"])));
                assert_eq!(state(), (true, true));
            }
            let edit = changes.iter().rfind(|it| it["changes"].to_string().contains("late.example")).expect("the edit");
            node.run(&format!("undo --id {}", word(&edit["id"])));
            cluster.scene.world.run_for(std::time::Duration::from_secs(30));
            assert_eq!(state(), (true, false), "{zone} on node {at}");
        }
    }
}

#[test]
fn the_history_hides_the_password_of_a_list_in_a_record() {
    let cluster = unconverted();
    let node = &cluster.nodes[0];
    let log = node.get("/v1/zones/rpz/log");
    let first = log["entries"].as_array().and_then(|it| it.last()).expect("the creation")["serial"].to_string();
    convert(&cluster);
    let shown = [format!("zone show rpz --at {first}"), format!("zone diff rpz {first}")].map(|line| node.run(&line));
    let listed = ["/v1/changes", "/v1/zones/rpz/log"].map(|path| node.get(path).to_string());
    for text in shown.iter().chain(&listed) {
        assert!(text.contains("@lists.example/") && !text.contains("s3cret"), "{text}");
    }
    let changes = node.get("/v1/changes");
    let ids = changes.as_array().expect("a list").iter().filter_map(|it| it["id"].as_str());
    let undone = String::from_iter(ids.map(|id| node.ctl(&["undo", "--id", id, "--dry-run"]).said()));
    assert!(undone.contains("@lists.example/") && !undone.contains("s3cret"), "{undone}");
}

#[test]
fn a_new_rule_below_a_converted_wildcard_gets_a_warning() {
    let cluster = with_imported("*.w.example A 192.0.2.8\n");
    let node = &cluster.nodes[0];
    convert(&cluster);
    until("the conversion", || node.run("local list").contains("*.w.example"));
    for zone in ["imported", "rpz"] {
        let said = node.ctl(&["record", "add", zone, "new.w.example CNAME ."]).said();
        assert!(said.contains("the local name *.w.example. takes precedence"), "{said}");
    }
}

#[test]
fn the_edits_of_a_removed_node_apply_to_the_rows_when_it_returns() {
    let cluster = after_return(
        "record remove rpz guests.rpz-group --yes\nrecord remove rpz ads.rpz-hours\nrecord remove imported gone.lan\n\
         record remove imported nas.lan A 192.0.2.3",
        "status",
        "status",
    );
    let node = &cluster.nodes[0];
    assert!(!node.run("local list").contains("gone.lan") && !node.run("group list").contains("guests"));
    assert_eq!(node.lookup("nas.lan.", "A"), ["192.0.2.2"]);
    let lists = node.run("blocklist list");
    assert!(lists.contains("kids") && !lists.contains("20:00"), "{lists}");

    node.run_all("local add gone.lan A 192.0.2.1\ngroup add guests 127.0.0.9");
    cluster.scene.world.run_for(std::time::Duration::from_secs(10));
    assert!(node.lookup("gone.lan.", "A") == ["192.0.2.1"] && node.run("group list").contains("guests"));
}

#[test]
fn a_declared_file_with_converted_records_is_neither_held_nor_drifted() {
    let scene = Scene::new();
    let declared = scene.path("declared");
    std::fs::create_dir(&declared).expect("the directory is ours");
    std::fs::write(declared.join("rpz.zone"), format!("{HEAD}{RECORDS}")).expect("the directory is ours");
    let node = scene.world.add_node("one", &format!("declared = [{:?}]\n{}", text(&declared), forwarding()));
    for _ in 0..2 {
        node.start();
        until("the conversion", || node.serial("rpz").is_some() && !has_records(&node));
        scene.world.run_for(std::time::Duration::from_secs(5));
        assert_eq!((&node.status()["held"], &node.zone("rpz").expect("the zone")["drift"]), (&json!([]), &json!(0)));
        node.terminate();
    }
}

#[test]
fn the_zone_rpz_is_not_deleted_while_it_has_rows() {
    let cluster = unconverted();
    assert_refused(&cluster.nodes[0], "zone remove rpz --yes", "are converted when");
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
