//! From a package to a cluster: what is in the package, how machines become nodes, and what the service manager hears.

use std::fs;
use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use grapevine_control::config::{Config, Overrides};

use crate::support::client::dig;
use crate::support::harness::*;

/// A node that runs like the unit of the package: with a configuration file and a service manager.
struct Service {
    process: Child,
    manager: UnixDatagram,
    config: String,
}

impl Service {
    fn start(home: &Path) -> Service {
        let (socket, config) = (home.join("notify"), text(&home.join("grapevine.toml")).to_owned());
        let manager = UnixDatagram::bind(&socket).expect("the directory is ours");
        manager.set_read_timeout(Some(DEADLINE)).expect("a time");
        let process = Command::new(PROGRAM)
            .args(["serve", "--config", &config])
            .env("NOTIFY_SOCKET", &socket)
            .env("WATCHDOG_USEC", "600000")
            .stdout(Stdio::null())
            .stderr(fs::File::create(home.join("log")).expect("the directory is ours"))
            .spawn()
            .expect("the program starts");
        let service = Service { process, manager, config };
        service.hear("READY=1");
        service
    }

    /// Waits for a message to the service manager.
    fn hear(&self, expected: &str) {
        let mut message = [0; 256];
        until(expected, || {
            let length = self.manager.recv(&mut message).expect("a message in time");
            String::from_utf8_lossy(&message[..length]).contains(expected)
        });
    }

    fn told(&self, arguments: &[&str]) -> String {
        let output = run(PROGRAM, &[arguments, &["--config", &self.config]].concat());
        assert!(output.status.success(), "{arguments:?}: {}", said(&output));
        said(&output)
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Runs a command for a new machine, with its own address and directory.
fn set_up(scene: &Scene, number: usize, arguments: &[&str]) -> std::process::Output {
    let home = scene.path(&format!("machine{number}"));
    fs::create_dir_all(&home).expect("the directory is ours");
    let (config, name, address) = (home.join("grapevine.toml"), format!("ns{number}"), format!("127.0.53.{number}"));
    run(PROGRAM, &[arguments, &["--config", text(&config), "--name", &name, "--address", &address]].concat())
}

#[test]
#[ignore = "needs root: uses port 53"]
fn three_machines_become_a_cluster_with_one_invitation() {
    let scene = Scene::new();
    let first = set_up(&scene, 1, &["init", "--cluster", "office"]);
    assert!(first.status.success() && said(&first).contains("grapevine join 127.0.53.1"), "{}", said(&first));
    assert!(!set_up(&scene, 1, &["init", "--cluster", "office"]).status.success(), "nothing is overwritten");
    let key = scene.path("machine1/cluster.key");
    assert_eq!(fs::metadata(&key).expect("the key").permissions().mode() & 0o777, 0o600);
    let mut nodes = vec![Service::start(&scene.path("machine1"))];
    let token = nodes[0].told(&["invite", "--valid", "1m"]);
    let wrong = set_up(&scene, 2, &["join", "127.0.53.1", "--token", "office.AAAA"]);
    assert!(said(&wrong).contains("not an invitation"), "{}", said(&wrong));
    let config = scene.path("clone.toml");
    let same_name = ["join", "127.0.53.1", "--token", token.trim(), "--name", "ns1"];
    let same_name = run(PROGRAM, &[&same_name[..], &["--config", text(&config), "--address", "127.0.53.9"]].concat());
    assert!(said(&same_name).contains("is called ns1 already"), "{}", said(&same_name));
    for number in [2, 3] {
        let joined = set_up(&scene, number, &["join", "127.0.53.1", "--token", token.trim()]);
        assert!(joined.status.success() && said(&joined).contains("cluster office"), "{}", said(&joined));
        nodes.push(Service::start(&scene.path(&format!("machine{number}"))));
    }
    nodes[2].told(&["zone", "add", "corp.example", "--ns", "ns1.example.net"]);
    nodes[1].told(&["record", "add", "corp.example", "www", "A", "192.0.2.7", "--wait", "all"]);
    assert_eq!(dig("127.0.53.1:53".parse().expect("an address"), &["+short", "www.corp.example"]).trim(), "192.0.2.7");
    until("all to be well", || nodes[0].told(&["status"]) == "3 of 3 nodes serve the same zone\n");
    nodes[0].hear("WATCHDOG=1");

    // A token that is not valid any more, or was never made here.
    nodes[0].told(&["invite", "--valid", "0s"]);
    let late = set_up(&scene, 4, &["join", "127.0.53.1", "--token", token.trim()]);
    assert!(said(&late).contains("expired") && !scene.path("machine4/grapevine.toml").exists(), "{}", said(&late));
    run("kill", &["-s", "TERM", &nodes[2].process.id().to_string()]);
    nodes[2].hear("STOPPING=1");
}

#[test]
fn a_joined_machine_is_as_closed_to_anonymous_clients_as_the_inviting_node() {
    for anonymous in [None, Some(true), Some(false)] {
        let scene = Scene::new();
        let mut node = scene.node("one").flag("--http", format!("0.0.0.0:{}", free_address().port()));
        let setting = anonymous.map_or_default(|value| {
            format!(
                "http.anonymous = {value}
"
            )
        });
        fs::write(node.home.join("grapevine.toml"), setting).expect("the directory is ours");
        node.start();
        let joined = set_up(&scene, 2, &["join", &node.gossip.to_string(), "--token", node.told(&["invite"]).trim()]);
        let is_closed = said(&joined).contains("needs a login");
        assert!(joined.status.success() && is_closed == (anonymous != Some(true)), "{}", said(&joined));
        let config =
            Config::load(&Overrides::of_file(Some(scene.path("machine2/grapevine.toml")))).expect("a valid file");
        assert_eq!((config.http.listen.len(), config.http.anonymous), (1, anonymous));
    }
}

#[test]
fn a_joined_machine_uses_discovery_if_the_inviting_node_does() {
    for flags in [&["--discover"][..], &[]] {
        let scene = Scene::new();
        let config = |number| {
            let file = scene.path(&format!("machine{number}/grapevine.toml"));
            Config::load(&Overrides::of_file(Some(file))).expect("a valid file")
        };
        assert!(set_up(&scene, 1, &[&["init", "--cluster", "office"], flags].concat()).status.success());
        let mut node = scene.node("one");
        node.flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
        node.start();
        let joined = set_up(&scene, 2, &["join", &node.gossip.to_string(), "--token", node.told(&["invite"]).trim()]);
        assert!(joined.status.success(), "{}", said(&joined));
        assert_eq!([1, 2].map(|number| config(number).gossip.discover), [!flags.is_empty(); 2]);
    }
}

#[test]
fn a_service_manager_that_hangs_holds_up_no_node() {
    let scene = Scene::new();
    let socket = scene.path("notify");
    let _manager = UnixDatagram::bind(&socket).expect("the directory is ours");
    let full = UnixDatagram::unbound().expect("a socket");
    full.set_nonblocking(true).expect("a mode");
    while full.send_to(b"STATUS=busy", &socket).is_ok() {}
    let mut node = scene.node("ns1");
    let manager = format!("NOTIFY_SOCKET={}", text(&socket));
    node.wrapper = ["env", &manager, "WATCHDOG_USEC=600000", PROGRAM].map(str::to_owned).to_vec();
    node.start();
    node.told(&["zone", "add", "corp.example", "--ns", "ns1.example.net"]);
    let answers = || dig(node.dns, &["+short", "corp.example", "NS"]).trim() == "ns1.example.net.";
    until("answers", answers);
    node.terminate();
}

#[test]
#[ignore = "only with --all: builds the Debian package"]
fn the_package_has_what_a_service_needs() {
    let scene = Scene::new();
    let out = scene.path("out");
    // Without its debug information, and hardly compressed, it is packed in seconds.
    let program = scene.path("grapevine");
    assert!(run("strip", &["-o", text(&program), PROGRAM]).status.success());
    let built = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/package");
    let quickly = ["DPKG_DEB_COMPRESSOR_TYPE=gzip", "DPKG_DEB_COMPRESSOR_LEVEL=1"];
    let built = [text(&built), "--bin", text(&program), "--out", text(&out)];
    let built = run("env", &[&quickly[..], &built].concat());
    assert!(built.status.success(), "{}", said(&built));
    let package = said(&built).trim().to_owned();
    let root = scene.path("root");
    let depends = said(&run("dpkg-deb", &["--field", &package, "Depends"]));
    assert!(depends.contains("procps") && depends.contains("ca-certificates"), "for reloads and for TLS: {depends}");
    assert!(run("dpkg-deb", &["-x", &package, text(&root)]).status.success());
    for file in [
        "usr/bin/grapevine",
        "lib/systemd/system/grapevine.service",
        "usr/share/man/man1/grapevine.1.gz",
        "usr/share/man/man1/grapevine-zone-undo.1.gz",
        "usr/share/bash-completion/completions/grapevine",
        "usr/share/zsh/vendor-completions/_grapevine",
        "usr/share/fish/vendor_completions.d/grapevine.fish",
    ] {
        assert!(fs::metadata(root.join(file)).is_ok_and(|file| file.len() > 100), "{file}");
    }
    let completions = root.join("usr/share/bash-completion/completions/grapevine");
    assert!(run("bash", &["-n", text(&completions)]).status.success());
    let page = run("man", &["-l", text(&root.join("usr/share/man/man1/grapevine-status.1.gz"))]);
    assert!(!page.status.success() || said(&page).contains("--all"), "{}", said(&page));
}

#[test]
fn the_settings_from_init_do_not_overwrite_those_of_a_user() {
    let scene = Scene::new();
    let mut node = scene.serving_node("node");
    node.told(&["settings", "set", "dns.max-udp-payload", "1300"]);
    node.told(&["settings", "add", "resolver.allow", "10.8.0.0/24"]);
    node.terminate();
    let file = node.home.join("first-settings");
    fs::write(&file, "dns.max-udp-payload = 1400\nresolver.allow = [\"10.9.0.0/24\"]\n")
        .expect("the directory is ours");
    node.start();
    until("the file to be applied", || !file.exists());
    assert!(node.told(&["settings"]).contains("\"10.8.0.0/24\", \"10.9.0.0/24\"]"));
    let response = dig(node.dns, &["www.example.test"]);
    assert!(response.contains("udp: 1300"), "{response}");
}

#[test]
fn a_change_during_the_first_start_follows_the_settings_from_init() {
    let scene = Scene::new();
    let mut node = scene.serving_node("node");
    node.terminate();
    // The test of the silent upstream delays the next setting.
    let silent = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let upstream = silent.local_addr().expect("it is bound");
    let file = node.home.join("first-settings");
    fs::write(&file, format!("resolver.upstreams = [\"{upstream}\"]\ndns.max-udp-payload = 1400\n"))
        .expect("the directory is ours");
    node.start();
    node.told(&["record", "add", "example.test", "oops", "A", "192.0.2.9"]);
    until("the file to be applied", || !file.exists());
    node.told(&["undo"]);
    let response = dig(node.dns, &["oops.example.test"]);
    assert!(!response.contains("192.0.2.9") && response.contains("udp: 1400"), "{response}");
}

#[test]
#[ignore = "needs root: changes the user"]
fn the_packaged_service_may_set_the_group_of_a_file() {
    let units = ["tests/processes/support/as_service.py", "packaging/grapevine.service"];
    let [wrapper, unit] = units.map(|path| format!("{}/{path}", env!("CARGO_MANIFEST_DIR")));
    let (python, script) = ("/usr/bin/python3", "import os; os.fchown(os.memfd_create('zone'), -1, os.getgid())");
    let output = run("unshare", &["--mount", python, &wrapper, &unit, "--", python, "-c", script]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn init_refuses_settings_that_the_node_would_not_use() {
    let scene = Scene::new();
    let refused = set_up(&scene, 1, &["init", "--service", "127.0.0.53"]);
    assert!(refused.status.code() == Some(2) && said(&refused).contains("cannot move"), "{}", said(&refused));
    assert_eq!(fs::read_dir(scene.path("machine1")).expect("the directory is ours").count(), 0);
}

#[test]
fn a_machine_that_joins_does_not_bring_the_settings_of_an_earlier_init() {
    let scene = Scene::new();
    assert!(set_up(&scene, 1, &["init", "--service", "192.0.2.53"]).status.success());
    let settings = scene.path("machine1/first-settings");
    assert!(settings.exists());
    for file in ["machine1/grapevine.toml", "machine1/cluster.key"] {
        fs::remove_file(scene.path(file)).expect("it is ours");
    }
    let node = scene.serving_node("one");
    let joined = set_up(&scene, 1, &["join", &node.gossip.to_string(), "--token", node.told(&["invite"]).trim()]);
    assert!(joined.status.success() && !settings.exists(), "{}", said(&joined));
}
