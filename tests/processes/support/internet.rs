//! A network namespace with the small signed Internet of `tests/internet`, for nodes and their clients.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::support::harness::*;
use crate::support::network::unique_name;

/// The address of the Unbound that resolves from the root.
pub(crate) const UNBOUND: &str = "127.53.0.1";

/// A network namespace with the root, top-level domains and odd servers.
pub(crate) struct Internet {
    space: String,
    scene: Scene,
    /// Further processes in the namespace. They end with it.
    pub(crate) servers: Vec<Child>,
}

impl Internet {
    pub(crate) fn start(name: &str) -> Internet {
        let scene = Scene::new();
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/internet");
        let copied = run("cp", &["-r", source, text(&scene.path("internet"))]);
        assert!(copied.status.success(), "{}", said(&copied));
        let mut internet = Internet { space: format!("{}{name}", unique_name()), scene, servers: Vec::new() };
        let up = internet.script("up.sh").stderr(Stdio::piped()).output().expect("the script runs");
        assert!(up.status.success(), "the small Internet did not start: {}", said(&up));
        let unbound = internet.script("resolvers/run.sh").arg("unbound").spawn().expect("the script runs");
        internet.servers.push(unbound);
        until("Unbound", || internet.dig(UNBOUND, &["+short", "www.good.alfa"]).contains("192.0.2.1"));
        internet
    }

    pub(crate) fn script(&self, name: &str) -> Command {
        let mut command = Command::new(self.scene.path("internet").join(name));
        command.env("FAKENET", &self.space).stdin(Stdio::null()).stderr(Stdio::null());
        command
    }

    /// A command within the namespace.
    pub(crate) fn exec(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.space]).arg(installed(program)).args(arguments);
        command.current_dir(self.scene.path("internet")).stdin(Stdio::null());
        command
    }

    pub(crate) fn dig(&self, server: &str, arguments: &[&str]) -> String {
        let server = format!("@{server}");
        let arguments = [&[&server, "+tries=1", "+time=10"], arguments].concat();
        String::from_utf8(self.exec("dig", &arguments).output().expect("dig runs").stdout).expect("text")
    }

    /// A path in the directory of the test. The small Internet has its files in `internet`.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.scene.path(name)
    }

    /// Replaces a file in /etc for the programs in the namespace that are started from now on.
    pub(crate) fn etc(&self, name: &str, content: &str) {
        let file = self.own_etc().join(name);
        std::fs::create_dir_all(file.parent().expect("it is in a directory")).expect("the tests run as root");
        std::fs::write(file, content).expect("the tests run as root");
    }

    /// `ip netns exec` shows its files in /etc (ip-netns(8)).
    fn own_etc(&self) -> PathBuf {
        Path::new("/etc/netns").join(&self.space)
    }

    /// A running node within the namespace, on port 53 of this address.
    pub(crate) fn node(&self, ip: &str, flags: &[&str]) -> Node {
        let node = self.node_with(ip, flags, &format!("{ZONE}outside CNAME www.good.alfa.\n"));
        until("the node's own zone", || self.dig(ip, &["+short", "www.example.test"]).contains("192.0.2.80"));
        node
    }

    /// The same with this zone.
    pub(crate) fn node_with(&self, ip: &str, flags: &[&str], zone: &str) -> Node {
        let mut node = self.scene.node(ip);
        node.name = format!("ns{}", ip.replace('.', "-"));
        node.dns = SocketAddr::new(ip.parse().expect("an address"), 53);
        node.wrapper = ["ip", "netns", "exec", &self.space, PROGRAM].map(str::to_owned).to_vec();
        node.flags.extend(flags.iter().map(|&flag| flag.to_owned()));
        if !flags.contains(&"--config") {
            let file = self.scene.path("trusting.toml");
            std::fs::write(&file, format!("[resolver]\n{}", self.trust_anchor())).expect("it is ours");
            node = node.flag("--config", text(&file));
        }
        node.save(ORIGIN, zone);
        node.start();
        until("the node's zone", || self.dig(ip, &["+short", ORIGIN, "NS"]).contains("ns"));
        node
    }

    /// The setting in `[resolver]` by which a node trusts this root.
    pub(crate) fn trust_anchor(&self) -> String {
        format!("trust-anchor = {:?}\n", self.scene.path("internet/run/root.key"))
    }

    /// A configuration file for nodes that validate with the keys of this root, or that begin at this root.
    pub(crate) fn validating(&self) -> String {
        let file = self.scene.path("validating.toml");
        let hints = self.scene.path("internet/run/root.hints");
        let settings = format!("validate = true\n{}root-hints = {hints:?}\n", self.trust_anchor());
        std::fs::write(&file, format!("[resolver]\n{settings}")).expect("it is ours");
        text(&file).to_owned()
    }
}

impl Drop for Internet {
    fn drop(&mut self) {
        // Ends all processes in the namespace.
        let _ = self.script("down.sh").status();
        for server in &mut self.servers {
            let _ = server.wait();
        }
        let _ = std::fs::remove_dir_all(self.own_etc());
    }
}
