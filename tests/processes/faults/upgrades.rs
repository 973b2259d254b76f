//! A cluster of an earlier release is upgraded node by node, while clients ask and edit.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::{fs, thread};

use grapevine_configuration::system_tables::{LEVEL, LOWEST_LEVEL};
use hickory_server::proto::rr::{RData, RecordType};
use serde_json::Value;

use crate::operation::shared_settings::outsider;
use crate::resolver::large_lists::write_list;
use crate::support::client::{ask, lookup, resolve};
use crate::support::cluster::Cluster;
use crate::support::harness::*;

/// The names of the two releases that run beside the present program.
pub(crate) const PREVIOUS: &str = "previous";
const BEFORE_TABLES: &str = "before-tables";
/// A zone with an error in its file on one node.
const FAULTY: &str = "faulty.test";
/// A zone whose file is missing on one node.
const MISSING: &str = "missing.test";
/// No node.
const NONE: usize = usize::MAX;

/// The program of a release that `tests/releases/build.sh` knows.
pub(crate) fn release(name: &str) -> String {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases/build.sh");
    let built = run(text(&script), &[name]);
    assert!(built.status.success(), "{}", said(&built));
    String::from_utf8(built.stdout).expect("a path").trim().to_owned()
}

/// Clients that ask and edit all the time, and leave out the node that is being replaced.
struct Clients {
    /// The DNS address and the control directory of each node.
    nodes: Vec<(SocketAddr, PathBuf)>,
    /// The command line of each release.
    programs: [String; 2],
    down: AtomicUsize,
    is_over: AtomicBool,
    /// The owners of all records whose addition was acknowledged.
    acknowledged: Mutex<Vec<String>>,
}

/// Ends the clients, also if the test fails.
struct End<'c>(&'c Clients);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::SeqCst);
    }
}

impl Clients {
    fn of(cluster: &Cluster, programs: [String; 2]) -> Clients {
        let nodes = cluster.nodes.iter().map(|node| (node.dns, node.data.clone())).collect();
        let (down, is_over) = (AtomicUsize::new(NONE), AtomicBool::new(false));
        Clients { nodes, programs, down, is_over, acknowledged: Mutex::default() }
    }

    /// Numbers until the test is over.
    fn rounds(&self) -> impl Iterator<Item = usize> {
        (0..).take_while(|_| !self.is_over.load(Ordering::SeqCst))
    }

    fn acknowledged(&self) -> Vec<String> {
        self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Asks one node after the other. Each response has to contain the zone, and never an older version of it than the
    /// one before from the same node. Names of other zones get answers too.
    fn ask(&self) {
        let mut serials = vec![0; self.nodes.len()];
        for round in self.rounds() {
            let at = round % self.nodes.len();
            let is_down = || self.down.load(Ordering::SeqCst) == at;
            let response = if is_down() { None } else { ask(self.nodes[at].0, "example.test.", RecordType::SOA) };
            let Some(response) = response.filter(|_| !is_down()) else { continue };
            let serial = response.answers.iter().find_map(|record| match &record.data {
                RData::SOA(soa) => Some(soa.serial),
                _ => None,
            });
            assert!(serial.is_some_and(|serial| serial >= serials[at]), "node {at} after {}: {response}", serials[at]);
            serials[at] = serial.unwrap_or_default();
            let other = resolve(self.nodes[at].0, "www.corp.example.", RecordType::A).filter(|_| !is_down());
            assert!(other.is_none_or(|other| !other.answers.is_empty()), "node {at} resolves other names");
        }
    }

    /// Adds one record after the other, each with the command line of the other release and at the next node. A refused
    /// or unanswered request is repeated at the node after that.
    fn edit(&self) {
        for number in self.rounds() {
            let (owner, mut tries) = (format!("edit{number}"), number..);
            wait_for("an edit to be acknowledged", || {
                let at = tries.next().expect("numbers have no end") % self.nodes.len();
                if self.down.load(Ordering::SeqCst) == at {
                    return Err("it is being replaced".to_owned());
                }
                let (record, control) = (format!("{owner} 60 TXT here"), text(&self.nodes[at].1));
                let request = ["record", "add", ORIGIN, &record, "--request-id", &owner, "--control", control];
                let output = run(&self.programs[number % 2], &request);
                if output.status.success() { Ok(()) } else { Err(said(&output)) }
            });
            self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).push(owner);
        }
    }
}

/// The history of the zone, the oldest entry first, as a command line of one release prints it.
fn history(program: &str, node: &Node) -> Vec<Value> {
    let output = run(program, &["zone", "log", ORIGIN, "-n", "1000", "--json", "--control", text(&node.data)]);
    assert!(output.status.success(), "{}", said(&output));
    let mut log: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let entries = log["entries"].as_array_mut().expect("a list");
    for entry in &mut *entries {
        // Not every release has cluster-wide ids.
        entry.as_object_mut().expect("an object").remove("id");
    }
    entries.iter().rev().cloned().collect()
}

/// The cluster level on a node of this release.
fn level(node: &Node) -> u8 {
    node.status()["level"].as_u64().expect("a number") as u8
}

/// Stops a node, and starts it with the present program.
fn upgrade(node: &mut Node) {
    node.terminate();
    node.wrapper = vec![PROGRAM.to_owned()];
    node.start();
}

/// Runs a command with the program of the node's release, and returns its output.
fn own_command(node: &Node, arguments: &[&str]) -> String {
    let program = node.wrapper.first().map_or(PROGRAM, String::as_str);
    let output = run(program, &[arguments, &["--control", text(&node.data)]].concat());
    assert!(output.status.success(), "{arguments:?} on {}: {}", node.name, said(&output));
    said(&output)
}

/// The zones whose files are held on a node.
fn held(node: &Node) -> BTreeSet<String> {
    node.status()["held"].as_array().expect("a list").iter().map(|file| word(&file["origin"])).collect()
}

/// A cluster of an earlier release with a history and held files.
fn old_cluster(program: &str, upstream: SocketAddr) -> Cluster {
    let cluster = Cluster::start_program(3, program, &["--upstream", &upstream.to_string()]);
    for origin in [FAULTY, MISSING] {
        cluster.nodes[0].save(origin, &ZONE.replace(ORIGIN, origin));
        cluster.await_files(origin);
    }
    cluster.nodes[1].sed(ORIGIN, "s/192.0.2.80/192.0.2.81/");
    cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.81"]);
    cluster.nodes[2].told(&["record", "remove", ORIGIN, "note", "TXT", "--note", "ticket 17", "--wait", "all"]);
    cluster.nodes[1].sed(FAULTY, "$a oops IN A 192.0.2.300");
    fs::remove_file(cluster.nodes[2].file(MISSING)).expect("it is there");
    until("the files to be held", || held(&cluster.nodes[1]).len() + held(&cluster.nodes[2]).len() == 2);
    cluster
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn a_cluster_is_upgraded_node_by_node_under_edits_and_queries_without_a_loss() {
    let (old, outside) = (release(PREVIOUS), Scene::new());
    let upstream = outsider(&outside);
    let mut cluster = old_cluster(&old, upstream.dns);
    let backup = cluster.nodes[0].home.join("old.backup");
    let taken = run(&old, &["backup", text(&backup), "--control", text(&cluster.nodes[0].data)]);
    assert!(taken.status.success(), "{}", said(&taken));

    let clients = Clients::of(&cluster, [old.clone(), PROGRAM.to_owned()]);
    thread::scope(|scope| {
        let _end = End(&clients);
        scope.spawn(|| clients.ask());
        scope.spawn(|| clients.edit());
        for at in 0..cluster.nodes.len() {
            let node = &mut cluster.nodes[at];
            let (held_before, history_before) = (held(node), history(&old, node));
            clients.down.store(at, Ordering::SeqCst);
            node.terminate();
            node.wrapper = vec![PROGRAM.to_owned()];
            node.start();
            clients.down.store(NONE, Ordering::SeqCst);
            until("the same files to be held", || held(node) == held_before);
            for program in &clients.programs {
                let now = history(program, node);
                assert_eq!(now[..history_before.len()], history_before, "the history of {}", node.name);
            }
            until("the level to rise with the last node", || level(node) == if at == 2 { LEVEL } else { LOWEST_LEVEL });
            // Edits go on at nodes of both releases.
            let count = clients.acknowledged().len();
            until("more edits", || clients.acknowledged().len() > count + 6);
            let page = || cluster.nodes[at].told(&["metrics"]);
            until("the clocks of both releases", || {
                page().matches("\ngrapevine_member_clock_offset_seconds{").count() == 3
            });
            for node in &cluster.nodes {
                assert_eq!(node.metric("gossip_malformed"), 0, "{} understands all messages", node.name);
                assert!(!node.log().contains("is down"), "{}", node.log());
            }
        }
    });
    let acknowledged = clients.acknowledged();
    cluster.await_equal();
    for node in &cluster.nodes {
        let lacks = |owner: &&String| lookup(node.dns, &format!("{owner}.example.test."), RecordType::TXT).is_empty();
        until("every acknowledged edit to be served", || acknowledged.iter().filter(lacks).count() == 0);
        assert!(!node.log().contains("ERROR"), "{}", node.log());
    }

    let mut restored = cluster.scene.node("restored");
    let told = run(PROGRAM, &["restore", text(&backup), "--data", text(&restored.data)]);
    assert!(told.status.success(), "{}", said(&told));
    restored.start();
    until("the zone to be served", || !lookup(restored.dns, "www.example.test.", RecordType::A).is_empty());
    assert_eq!(lookup(restored.dns, "www.example.test.", RecordType::A), ["192.0.2.81"]);
    until("the end of the restore", || !restored.data.join("restored").exists());
    assert_eq!(history(PROGRAM, &restored).len(), 4, "created, edited twice, and its serial raised");
}

#[test]
#[ignore = "only with --all, needs history: builds an older release"]
fn the_history_shows_only_the_changed_field_of_a_migrated_list() {
    let mut cluster = Cluster::start_program(1, &release(BEFORE_TABLES), &["--upstream", &free_address().to_string()]);
    let file = cluster.scene.path("ads");
    write_list(&file, 0..10);
    let node = &mut cluster.nodes[0];
    node.told(&["blocklist", "add", "ads", text(&file)]);
    upgrade(node);
    node.told(&["blocklist", "disable", "ads"]);
    let log = node.told(&["zone", "log", "rpz", "-n", "1", "--json"]);
    assert!(log.contains("is_off") && log.contains("\"changed\"") && !log.contains("\"source\": ["), "{log}");
}

/// Adds one row of each kind, and removes those with another tag.
fn change_each_kind(node: &Node, tag: u8, removed: Option<u8>) {
    let mut lines = vec![
        format!("token add t{tag}"),
        format!("tsig add k{tag}"),
        format!("access add k{tag} transfer all"),
        format!("zone mirror m{tag}.test 127.0.0.1:9"),
        format!("settings add dns.rrl.exempt 10.{tag}.0.0/24"),
        format!("settings set dns.rrl.slip {tag}"),
        format!("device set 00:00:5e:00:53:0{tag} d{tag}"),
        format!("group add g{tag} d{tag}"),
        format!("group add shared 10.{tag}.1.0/24"),
        format!("blocklist add l{tag} http://127.0.0.1:9/{tag} --group g{tag}"),
        format!("pause 1h --group g{tag}"),
    ];
    lines.extend(removed.into_iter().flat_map(|tag| {
        [
            format!("blocklist remove l{tag}"),
            format!("group remove shared 10.{tag}.1.0/24"),
            format!("group remove g{tag}"),
            format!("device remove d{tag}"),
            format!("token remove t{tag}"),
            format!("access remove k{tag} transfer all"),
            format!("tsig remove k{tag}"),
            format!("settings remove dns.rrl.exempt 10.{tag}.0.0/24"),
        ]
    }));
    lines.iter().for_each(|line| drop(node.told(&Vec::from_iter(line.split(' ')))));
}

/// Waits until the nodes list exactly the rows with these tags.
fn await_tags(nodes: &[Node], tags: &[u8]) {
    for node in nodes {
        wait_for("the same configuration", || {
            let listings = [
                &["token", "list"][..],
                &["tsig", "list"],
                &["access", "list"],
                &["settings"],
                &["device"],
                &["group", "list"],
                &["blocklist", "list"],
                &["pause"],
            ];
            let listed = listings.map(|command| own_command(node, command));
            let is_right = |tag: u8| {
                let marks = [
                    format!("t{tag} "),
                    format!("k{tag}."),
                    format!("k{tag}. transfer"),
                    format!("10.{tag}.0.0/24"),
                    format!("d{tag} "),
                    format!("10.{tag}.1.0/24"),
                    format!("l{tag} "),
                    format!("group g{tag} "),
                ];
                listed.iter().zip(marks).all(|(listing, mark)| listing.contains(&mark) == tags.contains(&tag))
            };
            if (1..9).all(is_right) { Ok(()) } else { Err(listed.concat()) }
        });
    }
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn a_removed_node_of_the_previous_release_is_refused_and_contributes_its_edits_once_it_is_upgraded() {
    let mut cluster = Cluster::start_program(3, &release(PREVIOUS), &[]);
    change_each_kind(&cluster.nodes[0], 1, None);
    cluster.nodes[0].kill();
    cluster.nodes[0].wrapper = vec![PROGRAM.to_owned()];
    cluster.nodes[0].start();
    cluster.await_equal();
    change_each_kind(&cluster.nodes[0], 2, None);
    await_tags(&cluster.nodes, &[1, 2]);

    // After a power cut, the last node is alone with an edit, and then stays down. The others know only its address.
    cluster.nodes.iter_mut().for_each(Node::kill);
    cluster.nodes[2].start();
    change_each_kind(&cluster.nodes[2], 3, Some(2));
    cluster.nodes[2].told(&["record", "add", ORIGIN, "unsent 60 TXT here"]);
    cluster.nodes[2].kill();
    cluster.nodes[1].wrapper = vec![PROGRAM.to_owned()];
    cluster.nodes[..2].iter_mut().for_each(Node::start);
    let away = cluster.nodes[2].gossip.to_string();
    change_each_kind(&cluster.nodes[1], 4, None);
    await_tags(&cluster.nodes[..2], &[1, 2, 4]);
    for node in &cluster.nodes[..2] {
        until("the wait for the old node", || {
            node.status()["overview"]["upgrade_waits_for"] == serde_json::json!([away])
        });
        assert_eq!(level(node), LOWEST_LEVEL);
    }
    cluster.nodes[1].told(&["member", "remove", &away]);
    until("the level to rise", || cluster.running().all(|node| level(node) == LEVEL));

    cluster.nodes[0].told(&["record", "add", ORIGIN, "later 60 TXT here"]);
    cluster.nodes[2].start();
    until("the refusal in the status", || cluster.nodes[0].told(&["status"]).contains("is refused"));
    until("the reason in the old node's log", || cluster.nodes[2].log().contains("run the same release"));
    await_tags(&cluster.nodes[2..], &[1, 3]);
    assert!(lookup(cluster.nodes[2].dns, "later.example.test.", RecordType::TXT).is_empty());
    assert!(
        cluster.nodes[0].sees_alive(2)
            && lookup(cluster.nodes[0].dns, "unsent.example.test.", RecordType::TXT).is_empty()
    );

    upgrade(&mut cluster.nodes[2]);
    await_tags(&cluster.nodes, &[1, 3, 4]);
    for (node, owner) in cluster.nodes.iter().flat_map(|node| [(node, "unsent"), (node, "later")]) {
        until("the edits of both sides", || {
            !lookup(node.dns, &format!("{owner}.example.test."), RecordType::TXT).is_empty()
        });
    }
    until("the end of the warning", || !cluster.nodes[0].told(&["status"]).contains("is refused"));
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn a_node_that_never_had_a_peer_joins_a_cluster_of_the_previous_release() {
    let old = release(PREVIOUS);
    let cluster = Cluster::start_program(1, &old, &[]);
    let mut node = cluster.scene.node("new");
    node.start();
    node.told(&["token", "add", "ci"]);
    assert_eq!(level(&node), LEVEL);
    node.terminate();
    let mut node = node.joining(&cluster.nodes[0]);
    node.start();
    until("its token on the old node", || cluster.nodes[0].told(&["token", "list"]).contains("ci "));
    until("the zone", || !lookup(node.dns, "www.example.test.", RecordType::A).is_empty());
    assert_eq!(level(&node), LOWEST_LEVEL);
    let changes: Value = serde_json::from_str(&node.told(&["change", "list", "--json"])).expect("JSON");
    let token = changes.as_array().expect("a list").iter().find(|it| word(&it["via"]) == "api").expect("the token");
    own_command(&cluster.nodes[0], &["undo", "--id", &word(&token["id"])]);
    until("the undo by the old node", || !node.told(&["token", "list"]).contains("ci "));
}

#[test]
#[ignore = "only with --all, needs history: builds an older release"]
fn nodes_that_skip_a_release_form_two_clusters_whose_edits_are_merged_afterwards() {
    let mut cluster = Cluster::start_program(2, &release(BEFORE_TABLES), &[]);
    let await_alias = |cluster: &Cluster, address| cluster.await_answer("app.example.test.", RecordType::A, &[address]);
    change_each_kind(&cluster.nodes[0], 1, None);
    cluster.nodes[0].told(&["record", "add", ORIGIN, "app ALIAS www"]);
    await_alias(&cluster, "192.0.2.80");
    await_tags(&cluster.nodes, &[1]);
    let legacy = cluster.nodes[0].zone(ORIGIN).expect("the zone")["serial"].to_string();

    upgrade(&mut cluster.nodes[0]);
    until("the refusal in the status", || cluster.nodes[0].told(&["status"]).contains("is refused"));
    until("the reason in the old node's log", || cluster.nodes[1].log().contains("run the same release"));
    change_each_kind(&cluster.nodes[0], 4, None);
    cluster.nodes[0].told(&["view", "add", "inside", "192.0.2.0/24"]);
    cluster.nodes[0].told(&["record", "add", ORIGIN, "secret A 192.0.2.9", "--view", "inside"]);
    until("the old node to be alone", || cluster.nodes[1].sees_alive(1));
    change_each_kind(&cluster.nodes[1], 5, Some(1));
    cluster.nodes[1].told(&["record", "set", ORIGIN, "www A 192.0.2.81"]);
    until("the old node's alias", || {
        lookup(cluster.nodes[1].dns, "app.example.test.", RecordType::A) == ["192.0.2.81"]
    });
    assert!(!cluster.nodes[1].told(&["zone", "list"]).contains("inside"), "it has received a view");

    upgrade(&mut cluster.nodes[1]);
    await_tags(&cluster.nodes, &[4, 5]);
    await_alias(&cluster, "192.0.2.81");
    until("the level to rise", || cluster.running().all(|node| level(node) == LEVEL));
    let node = &cluster.nodes[0];
    until("no written address", || !node.told(&["record", "list", ORIGIN, "app"]).contains("192.0.2."));
    node.told(&["record", "batch", ORIGIN, "remove app\nadd app CNAME mail"]);
    node.told(&["zone", "rollback", ORIGIN, &legacy, "--yes"]);
    node.told(&["record", "set", ORIGIN, "www A 192.0.2.82"]);
    await_alias(&cluster, "192.0.2.82");
}

#[test]
#[ignore = "only with --all, needs history: builds an older release"]
fn a_list_of_a_local_file_is_still_read_after_an_upgrade_and_on_a_rebuilt_node() {
    let mut cluster = Cluster::start_program(2, &release(BEFORE_TABLES), &[]);
    let list = cluster.scene.path("ads");
    fs::write(&list, "before.example\n").expect("the directory is ours");
    cluster.nodes[0].told(&["blocklist", "add", "ads", text(&list)]);
    let has_rule = |node: &Node, name: &str| said(&node.ctl(&["zone", "show", "ads.list"])).contains(name);
    until("the list to be read", || has_rule(&cluster.nodes[1], "before.example"));
    upgrade(&mut cluster.nodes[1]);
    for name in ["upgraded.example", "restarted.example"] {
        upgrade(&mut cluster.nodes[0]);
        fs::write(&list, format!("before.example\n{name}\n")).expect("the directory is ours");
        until("the list to be read again", || has_rule(&cluster.nodes[1], name));
        until("the approval of its file", || cluster.nodes[0].log().contains("are approved for the cluster"));
    }
    assert_eq!(cluster.nodes[0].log().matches("remove the list if no administrator added it").count(), 1);
    cluster.await_equal();
    cluster.nodes[0].terminate();
    fs::remove_dir_all(&cluster.nodes[0].data).expect("the directory is ours");
    cluster.nodes[0].start();
    fs::write(&list, "before.example\nrebuilt.example\n").expect("the directory is ours");
    until("the list to outlast the data directory", || has_rule(&cluster.nodes[1], "rebuilt.example"));
}

#[test]
#[ignore = "only with --all, needs history: builds an older release"]
fn a_zone_whose_name_reads_as_a_view_stops_the_upgrade_until_it_is_deleted() {
    let old = release(BEFORE_TABLES);
    let mut cluster = Cluster::start_program(1, &old, &[]);
    let node = &mut cluster.nodes[0];
    own_command(node, &["zone", "create", "lab.\\@home"]);
    node.terminate();
    node.wrapper = vec![PROGRAM.to_owned()];
    let (code, log) = node.refuse();
    assert!(code != 0 && log.contains("home., and a last label that begins with @"), "{log}");
    node.wrapper = vec![old];
    node.start();
    own_command(node, &["zone", "delete", "lab.\\@home", "--yes"]);
    upgrade(node);
    assert_eq!(lookup(node.dns, "www.example.test.", RecordType::A), ["192.0.2.80"]);
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn the_removal_of_a_client_wins_when_the_previous_release_moves_its_group_concurrently() {
    let mut cluster = Cluster::start_program(2, &release(PREVIOUS), &[]);
    // After its first row, that release moves groups into the tables also while it reaches no member.
    cluster.nodes[0].told(&["token", "add", "ci"]);
    cluster.await_equal();
    cluster.nodes[0].told(&["zone", "add", "rpz"]);
    cluster.nodes[0].told(&["record", "add", "rpz", "kids.rpz-group TXT 192.0.2.1 192.0.2.2", "--wait", "all"]);
    upgrade(&mut cluster.nodes[0]);
    until("both members", || cluster.nodes[0].sees_alive(2));
    cluster.nodes[1].kill();
    cluster.nodes[0].told(&["group", "remove", "kids", "192.0.2.1"]);
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    cluster.nodes[1].told(&["group", "add", "kids", "192.0.2.3"]);
    cluster.nodes[0].start();
    for node in &cluster.nodes {
        let has = |client| node.told(&["group", "list"]).contains(client);
        until("both changes", || ["192.0.2.1", "192.0.2.2", "192.0.2.3"].map(has) == [false, true, true]);
    }
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn the_removal_of_a_record_applies_to_its_moved_row_before_the_last_node_is_upgraded() {
    let mut cluster = Cluster::start_program(2, &release(PREVIOUS), &[]);
    let edit = |node: &Node, line: &str| own_command(node, &["record", "batch", "rpz", line]);
    own_command(&cluster.nodes[1], &["block", "ads.example"]);
    edit(&cluster.nodes[1], "add kids.rpz-group TXT 192.0.2.1\nadd kids.rpz-group TXT 192.0.2.2");
    cluster.await_equal();
    upgrade(&mut cluster.nodes[0]);
    until("both members", || cluster.nodes[0].sees_alive(2));
    cluster.nodes[1].kill();
    cluster.nodes[0].told(&["group", "add", "kids", "192.0.2.3"]);
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    edit(&cluster.nodes[1], "remove kids.rpz-group TXT 192.0.2.1");
    cluster.nodes[0].start();
    for node in &cluster.nodes {
        let has = |client| own_command(node, &["group", "list"]).contains(client);
        until("both changes", || ["192.0.2.1", "192.0.2.2", "192.0.2.3"].map(has) == [false, true, true]);
    }
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn the_records_that_the_previous_release_edits_during_an_upgrade_become_rows() {
    let mut cluster = Cluster::start_program(2, &release(PREVIOUS), &[]);
    let edit = |node: &Node, line: &str| own_command(node, &["record", "batch", "rpz", line]);
    own_command(&cluster.nodes[1], &["block", "ads.example"]);
    edit(
        &cluster.nodes[1],
        "add kids.rpz-group TXT 192.0.2.1\nadd kids.rpz-group TXT 192.0.2.2\nadd tv.rpz-device TXT 192.0.2.7",
    );
    cluster.await_equal();
    upgrade(&mut cluster.nodes[0]);
    until("both members", || cluster.nodes[0].sees_alive(2));
    cluster.nodes[0].kill();
    edit(&cluster.nodes[1], "remove kids.rpz-group TXT 192.0.2.1\nadd guests.rpz-group TXT tv");
    cluster.nodes[1].kill();
    cluster.nodes[0].start();
    cluster.nodes[1].wrapper = vec![PROGRAM.to_owned()];
    cluster.nodes[1].start();
    for node in &cluster.nodes {
        until("the conversion", || !node.told(&["zone", "show", "rpz"]).contains(".rpz-"));
        let has = |client| node.told(&["group", "list"]).contains(client);
        until("the groups", || ["192.0.2.1", "192.0.2.2", "tv"].map(has) == [false, true, true]);
    }
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn no_zone_becomes_private_while_a_member_of_the_previous_release_would_answer_for_it() {
    let mut cluster = Cluster::start_program(2, &release(PREVIOUS), &[]);
    upgrade(&mut cluster.nodes[0]);
    until("both members", || cluster.nodes[0].sees_alive(2));
    let commands = [&["zone", "set", ORIGIN, "private"][..], &["zone", "add", "new.test", "--private"]];
    for is_down in [false, true] {
        if is_down {
            cluster.nodes[1].kill();
        }
        for refused in commands.map(|command| cluster.nodes[0].ctl(command)) {
            assert!(!refused.status.success() && said(&refused).contains("upgrade"), "{}", said(&refused));
        }
    }
    assert!(cluster.nodes[0].zone("new.test").is_none());
    cluster.nodes[1].wrapper = vec![PROGRAM.to_owned()];
    cluster.nodes[1].start();
    until("the level to rise", || cluster.running().all(|node| level(node) == LEVEL));
    cluster.nodes[0].told(commands[0]);
    assert!(cluster.running().all(|node| lookup(node.dns, "www.example.test.", RecordType::A).is_empty()));
}

#[test]
#[ignore = "needs history: builds the previous release"]
fn both_releases_serve_the_same_zone_digest_and_it_is_computed_after_the_upgrade() {
    let mut cluster = Cluster::start_program(2, &release(PREVIOUS), &[]);
    let digests = |node: &Node| lookup(node.dns, "example.test.", RecordType::from(63));
    let record = format!("@ ZONEMD 1 1 1 {}", "00".repeat(48));
    own_command(&cluster.nodes[0], &["record", "add", ORIGIN, &record, "--wait", "all"]);
    let written = digests(&cluster.nodes[1]);
    assert_eq!(written.len(), 1);
    upgrade(&mut cluster.nodes[0]);
    until("both members", || cluster.nodes[0].sees_alive(2));
    cluster.nodes[0].told(&["record", "add", ORIGIN, "new A 192.0.2.9", "--wait", "all"]);
    assert!(cluster.running().all(|node| digests(node) == written));

    let serial = |node: &Node| node.zone(ORIGIN).expect("the zone")["serial"].as_u64().expect("a number");
    let before = serial(&cluster.nodes[0]);
    upgrade(&mut cluster.nodes[1]);
    until("the computed digest", || cluster.running().all(|node| digests(node).len() == 1 && digests(node) != written));
    cluster.await_equal();
    assert_eq!(digests(&cluster.nodes[0]), digests(&cluster.nodes[1]));
    assert_eq!(serial(&cluster.nodes[0]), before + 1);
}
