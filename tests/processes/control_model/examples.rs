//! Partitions and undo on real nodes, for effects that the random sequences do not observe.

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, free_address, said, until};

/// Runs commands on each of two nodes while the other one is stopped, and waits until they agree again.
pub(super) fn partition(cluster: &mut Cluster, sides: [&[&str]; 2]) {
    cluster.await_equal();
    cluster.nodes[1].terminate();
    sides[0].iter().for_each(|line| drop(run(&cluster.nodes[0], line)));
    cluster.nodes[0].terminate();
    cluster.nodes[1].start();
    sides[1].iter().for_each(|line| drop(run(&cluster.nodes[1], line)));
    cluster.nodes[0].start();
    until("the nodes to meet", || cluster.running().all(|node| node.sees_alive(2)));
    let is_in_sync =
        |node: &Node| node.status()["members"].as_array().is_some_and(|all| all.iter().all(|it| it["in_sync"] == true));
    until("the nodes to agree", || cluster.running().all(is_in_sync));
}

pub(super) fn run(node: &Node, line: &str) -> String {
    node.told(&Vec::from_iter(line.split(' ')))
}

#[test]
fn edits_that_are_concurrent_with_the_deletion_of_a_zone_apply_when_it_is_restored() {
    let mut cluster = Cluster::start(2);
    let edits = ["record add example.test new 60 A 192.0.2.7", "record delete example.test www A"];
    partition(&mut cluster, [&["zone delete example.test --yes", "undo"], &edits]);
    cluster.await_answer("new.example.test.", RecordType::A, &["192.0.2.7"]);
    cluster.await_answer("www.example.test.", RecordType::A, &[]);

    partition(&mut cluster, [&["zone delete example.test --yes"], &["record add example.test late 60 A 192.0.2.8"]]);
    until("the deletion to win", || cluster.running().all(|node| node.zone(ORIGIN).is_none()));
    assert!(cluster.nodes[1].log().contains("they apply if the deletion is undone"));
    let changes: serde_json::Value = serde_json::from_str(&run(&cluster.nodes[0], "changes --json")).expect("JSON");
    let deletion = changes.as_array().and_then(|all| all.iter().find(|change| change["what"] == "deleted"));
    run(&cluster.nodes[0], &format!("undo {}", deletion.expect("it is listed")["number"]));
    cluster.await_answer("late.example.test.", RecordType::A, &["192.0.2.8"]);
}

#[test]
fn lists_merge_by_element_and_conflicts_are_listed_until_they_are_resolved() {
    let http = [free_address(), free_address()];
    let mut cluster = Cluster::start_each(2, |index| vec!["--http".to_owned(), http[index % 2].to_string()]);
    let networks = Vec::from_iter((0..3000).map(|number| format!("10.{}.{}.0/24", number / 256, number % 256)));
    run(&cluster.nodes[0], &format!("settings set dns.allow-transfer {} --yes", networks.join(" ")));
    let first = ["settings remove dns.allow-transfer 10.0.7.0/24 --yes", "settings set dns.rrl.slip 3", "tsig add k"];
    let second = ["settings add dns.allow-transfer 192.0.2.0/24", "settings set dns.rrl.slip 4", "tsig add k"];
    partition(&mut cluster, [&first, &second]);
    for node in &cluster.nodes {
        let (settings, conflicts) = (run(node, "settings --json"), run(node, "conflicts"));
        let value = |settings: serde_json::Value| {
            let list = settings["settings"].as_array()?.iter().find(|it| it["key"] == "dns.allow-transfer")?;
            Some(list["value"].as_str()?.to_owned())
        };
        let value = value(serde_json::from_str(&settings).expect("JSON")).expect("a value");
        assert!(!value.contains("10.0.7.0") && value.contains("192.0.2.0") && value.matches("/24").count() == 3000);
        assert!(
            conflicts.contains("key k.: added twice") && conflicts.contains("setting dns.rrl.slip:"),
            "{conflicts}"
        );
        assert!(said(&node.ctl(&["status"])).contains("conflict for 1 of the keys"));
    }
    let anonymous =
        ureq::get(format!("http://{}/v1/conflicts", http[0])).call().expect("a response").body_mut().read_to_string();
    let anonymous = anonymous.expect("text");
    assert!(
        anonymous.contains("dns.rrl.slip") && !anonymous.contains("set 3") && !anonymous.contains("\"k.\""),
        "{anonymous}"
    );
    run(&cluster.nodes[0], "tsig remove k");
    let undone = run(&cluster.nodes[0], "settings undo dns.rrl.slip");
    assert!(undone.contains("dns.rrl.slip = 3"), "the other side's value stays: {undone}");
    assert_eq!(run(&cluster.nodes[0], "conflicts"), "no conflicts\n");
}

#[test]
fn a_node_that_joined_later_fetches_a_change_to_undo_it() {
    let mut cluster = Cluster::start(1);
    let mut ids = Vec::new();
    for line in ["record replace example.test www 60 A 192.0.2.99", "token add ci"] {
        run(&cluster.nodes[0], line);
        let changes: serde_json::Value =
            serde_json::from_str(&run(&cluster.nodes[0], "changes -n 1 --json")).expect("JSON");
        ids.push(changes[0]["id"].as_str().expect("an id").to_owned());
    }
    let mut late = cluster.scene.node("late").joining(&cluster.nodes[0]);
    late.start();
    cluster.nodes.push(late);
    cluster.await_equal();
    let late = &cluster.nodes[1];
    for id in &ids {
        late.told(&["undo", "--id", id]);
    }
    assert_eq!(lookup(late.dns, "www.example.test.", RecordType::A), ["192.0.2.80"]);
    until("the token to be gone", || run(&cluster.nodes[0], "token list").starts_with("no tokens"));
}

#[test]
fn an_edit_is_undone_in_a_restored_zone_but_not_in_another_one_with_its_name() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let mut numbers = Vec::new();
    for line in ["record delete example.test www A", "record delete example.test note TXT"] {
        run(node, line);
        let changes: serde_json::Value = serde_json::from_str(&run(node, "changes -n 1 --json")).expect("JSON");
        numbers.push(changes[0]["number"].to_string());
    }
    for line in
        ["zone delete example.test --yes", "undo", &format!("undo {}", numbers[0]), "zone delete example.test --yes"]
    {
        run(node, line);
    }
    run(node, "zone create example.test --ns ns.example.net.");
    assert!(said(&node.ctl(&["undo", &numbers[1]])).contains("has been replaced by another zone"));
    assert_eq!(lookup(node.dns, "note.example.test.", RecordType::TXT), [""; 0]);
}
