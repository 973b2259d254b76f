//! Other users of a node's machine: its ports, its files, and the default paths in directories such as /tmp.

use std::fs::{self, Permissions};
use std::net::{TcpListener, UdpSocket};
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::net::UnixListener;
use std::path::Path;

use grapevine_features::users::hash_password;

use crate::support::harness::*;

/// The user and the group `nobody`.
pub(super) const NOBODY: u32 = 65_534;

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).expect("it is ours");
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).expect("it exists").permissions().mode() & 0o7777
}

#[test]
#[ignore = "needs root: uses the default gossip port"]
fn a_node_without_a_key_a_seed_or_an_address_opens_no_gossip_port() {
    let scene = Scene::new();
    let is_free = || TcpListener::bind("127.0.0.1:7946").is_ok() && UdpSocket::bind("127.0.0.1:7946").is_ok();
    let mut node = scene.node("one");
    (node.key, node.finds_address) = (None, true);
    node.save(ORIGIN, ZONE);
    node.start();
    until("the zone", || node.ctl(&["status", "--check"]).status.success() && node.zone(ORIGIN).is_some());
    assert!(is_free());
    node.told(&["record", "add", ORIGIN, "new", "A", "192.0.2.9", "--wait", "all"]);
    assert!(node.told(&["status", "--all"]).contains("gossip      off"));

    // A reload opens no port, so an invitation would be useless.
    let (file, with_key) = (node.home.join("grapevine.toml"), format!("gossip.key-file = {:?}", scene.path("key")));
    fs::write(&file, &with_key).expect("the directory is ours");
    node.signal("HUP");
    until("the reload", || node.log().contains("restart this node to change gossip.listen"));
    assert!(said(&node.ctl(&["invite"])).contains("no gossip port"));

    // Nor does it leave the port open without the key.
    node.terminate();
    node.start();
    assert!(!is_free());
    let mut member = scene.node("two").flag("--join", "127.0.0.1:7946");
    member.start();
    node.await_in_sync(2);
    until("the record of the peers", || node.data.join("peers").exists());
    fs::write(&file, "").expect("it is ours");
    node.signal("HUP");
    until("the refusal", || node.log().contains("restart this node to close its gossip port"));
    node.terminate();
    node.start();
    until("the reason", || node.told(&["status"]).contains("it has no gossip port"));
    assert!(is_free());
}

#[test]
fn other_users_lose_their_access_to_existing_data() {
    let scene = Scene::new();
    let mut node = scene.serving_node("one");
    node.terminate();
    assert!(run("chmod", &["-R", "a+rwX", text(&node.home), text(&scene.path("key"))]).status.success());
    node.start();
    for entry in fs::read_dir(&node.data).expect("the data") {
        let path = entry.expect("an entry").path();
        let is_open = fs::metadata(&path).is_ok_and(|it| it.permissions().mode() & 0o077 != 0);
        assert!(!is_open, "{}", path.display());
    }
    assert_eq!([&node.data, &node.zones, &scene.path("key")].map(|path| mode(path)), [0o755, 0o777, 0o660]);

    let (backup, restored) = (scene.path("backup"), scene.path("restored"));
    node.told(&["backup", text(&backup)]);
    fs::create_dir(&restored).expect("the directory is ours");
    assert!(run(PROGRAM, &["restore", text(&backup), "--data", text(&restored)]).status.success());
    assert_eq!([backup, restored.join("grapevine.redb")].map(|path| mode(&path)), [0o600; 2]);
}

#[test]
fn a_configuration_that_any_user_can_write_counts_only_if_it_is_named() {
    let scene = Scene::new();
    let node = scene.node("one");
    let file = node.home.join("grapevine.toml");
    fs::write(&file, "site = 'planted'").expect("the directory is ours");
    let shown = |flags: &[&str]| said(&node.command(&["local-config", "show"]).args(flags).output().expect("it runs"));
    for (of_directory, of_file, is_used) in [(0o1777, 0o644, true), (0o777, 0o644, false), (0o755, 0o666, false)] {
        set_mode(&node.home, of_directory);
        set_mode(&file, of_file);
        let found = shown(&[]);
        assert_eq!((found.contains("planted"), found.contains("warning: a configuration file")), (is_used, !is_used));
        assert!(shown(&["--config", "grapevine.toml"]).contains("planted"));
    }
    assert!(!shown(&[]).contains("\"/tmp/"), "no default is in /tmp");
}

#[test]
#[ignore = "needs root: creates files of another user"]
fn files_that_another_user_has_planted_are_not_used() {
    let scene = Scene::new();
    let mut node = scene.node("one");
    let home = node.home.clone();
    let give = |name: &str| chown(home.join(name), Some(NOBODY), Some(NOBODY)).expect("root may");
    let plant = |name: &str, content: &str| {
        fs::write(home.join(name), content).expect("the directory is ours");
        give(name);
    };
    set_mode(&home, 0o1777);
    plant("grapevine.toml", "site = 'planted'");
    plant("first-settings", &format!("person = mallory {}\n", hash_password("correct horse").expect("a hash")));
    node.start();
    until("the warning", || node.log().contains("first-settings belongs to"));
    assert!(!node.told(&["user", "list"]).contains("mallory") && !node.get("/v1/status").contains("planted"));
    node.terminate();

    let refuses = |command: &str, name: &str| {
        let output = node.command(&[command]).output().expect("it runs");
        assert!(output.status.code() == Some(2) && said(&output).contains(&format!("{name} belongs to")), "{output:?}");
    };
    set_mode(&node.data, 0o1777);
    let _socket = UnixListener::bind(node.data.join("grapevine.sock")).expect("a socket");
    give("data/grapevine.sock");
    refuses("status", "grapevine.sock");
    give("data");
    refuses("serve", "data");
    refuses("status", "data");

    node.data = home.clone();
    plant("grapevine.redb", "");
    assert!(node.refuse().1.contains("grapevine.redb belongs to"));
}
