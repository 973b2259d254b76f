//! A tree of zones in NSD, behind a forwarder that does not validate.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::fs;
use std::net::SocketAddr;

use super::verdict::Verdict;
use super::zone::Zone;
use crate::faults::clocks::library;
use crate::support::harness::{Node, PROGRAM, Scene, free_address, run, said, text, until};
use crate::support::stock::StockProgram;

/// The running servers of a tree.
pub(super) struct Tree {
    pub(super) forwarder: SocketAddr,
    /// The forwarder's addresses for DoT and DoH. Its certificate is for `resolver.nic`, and valid for 30 days from now.
    pub(super) tls: SocketAddr,
    pub(super) https: SocketAddr,
    pub(super) servers: Vec<StockProgram>,
    pub(super) scene: Scene,
}

impl Tree {
    /// One of the zones is the root.
    pub(super) fn start(zones: &[Zone]) -> Tree {
        Tree::start_at(zones, free_address())
    }

    /// The same with this address for the name server.
    pub(super) fn start_at(zones: &[Zone], server: SocketAddr) -> Tree {
        let (scene, [forwarder, tls, https]) = (Scene::new(), [(); 3].map(|()| free_address()));
        let mut tree = Tree { forwarder, tls, https, servers: Vec::new(), scene };
        tree.sign(zones);
        tree.set_clock("+0");
        tree.serve(zones, server);
        tree.certify("tls");
        let stubs =
            zones.iter().map(|zone| format!("stub-zone:\n name: {:?}\n stub-addr: {}\n", zone.origin, at(server)));
        let settings = format!(
            " module-config: iterator\n interface: {}\n tls-port: {}\n interface: {}\n https-port: {}\n\
             tls-service-key: tls.key\n tls-service-pem: tls.pem\n{}",
            at(tls),
            tls.port(),
            at(https),
            https.port(),
            String::from_iter(stubs)
        );
        tree.unbound("forwarder", forwarder, &settings, &[]);
        tree
    }

    /// Children come first, because their parents sign their DS records.
    fn sign(&self, zones: &[Zone]) {
        let parent = |child: &Zone| {
            let is_above = |zone: &&Zone| zone.origin == "." || child.origin.ends_with(&format!(".{}", zone.origin));
            zones.iter().filter(is_above).map(|zone| &zone.origin).max_by_key(|origin| origin.len())
        };
        let (mut order, mut ds) = (Vec::from_iter(zones), HashMap::new());
        order.sort_by_key(|zone| Reverse(zone.origin.len()));
        for zone in order {
            let children =
                Vec::from_iter(zones.iter().filter(|it| it.origin != "." && parent(it) == Some(&zone.origin)));
            let cuts =
                String::from_iter(children.iter().map(|it| format!("{} NS ns.nic.\n{}", it.origin, ds[&it.origin])));
            ds.insert(zone.origin.clone(), zone.write(&self.scene.path(""), &cuts, &children));
        }
        self.write("root.key", &ds["."]);
    }

    fn serve(&mut self, zones: &[Zone], server: SocketAddr) {
        let zones = zones.iter().map(|zone| format!("zone:\n name: {:?}\n zonefile: {:?}\n", zone.origin, zone.file()));
        let settings = format!(
            "server:\n ip-address: {}\n username: \"\"\n zonesdir: \".\"\n database: \"\"\n pidfile: \"\"\n xfrdfile: \"\"\n\
             zonelistfile: \"list\"\n xfrdir: \".\"\n rrl-ratelimit: 0\n minimal-responses: yes\n\
             remote-control:\n control-enable: no\n{}",
            at(server),
            String::from_iter(zones)
        );
        self.write("nsd.conf", &settings);
        self.servers.push(StockProgram::start("nsd", &self.scene.path(""), &["-d", "-c", "nsd.conf"], &[]));
        until("NSD", || Verdict::try_of(server, ".", "SOA").is_some());
    }

    /// Writes `NAME.key` and `NAME.pem`, a certificate that is its own authority.
    pub(super) fn certify(&self, name: &str) {
        let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=resolver.nic \
                       -addext basicConstraints=critical,CA:FALSE -addext subjectAltName=DNS:resolver.nic";
        let [key, pem] = ["key", "pem"].map(|kind| self.scene.path(&format!("{name}.{kind}")));
        let files = ["-keyout", text(&key), "-out", text(&pem)];
        let made = run("openssl", &Vec::from_iter(request.split_whitespace().chain(files)));
        assert!(made.status.success(), "{}", said(&made));
    }

    fn unbound(&mut self, name: &str, address: SocketAddr, settings: &str, environment: &[(&str, &str)]) {
        let home = self.scene.path(name);
        fs::create_dir(&home).expect("the directory is ours");
        let settings = format!(
            "remote-control:\n control-enable: no\nserver:\n interface: {}\n directory: {:?}\n username: \"\"\n chroot: \"\"\n\
             pidfile: \"\"\n use-syslog: no\n do-ip6: no\n do-not-query-localhost: no\n qname-minimisation: no\n{settings}",
            at(address),
            self.scene.path("")
        );
        fs::write(home.join("unbound.conf"), settings).expect("the directory is ours");
        let file = home.join("unbound.conf");
        self.servers.push(StockProgram::start("unbound", &home, &["-d", "-c", text(&file)], environment));
        until(name, || Verdict::try_of(address, "localhost.", "A").is_some());
    }

    /// Starts an Unbound that validates the answers of the forwarder, with the clock of the nodes. Like them, it has no
    /// tolerance for wrong clocks, and derives no answers from cached denials.
    pub(super) fn reference(&mut self) -> SocketAddr {
        let settings = format!(
            " trust-anchor-file: root.key\n val-sig-skew-min: 0\n val-sig-skew-max: 0\n val-max-restart: 1\n\
             aggressive-nsec: no\n harden-below-nxdomain: no\n trust-anchor-signaling: no\n\
             forward-zone:\n name: .\n forward-addr: {}\n",
            at(self.forwarder)
        );
        let (address, clock) = (free_address(), self.clock());
        self.unbound("reference", address, &settings, &clock.each_ref().map(|(name, value)| (*name, value.as_str())));
        address
    }

    /// A running node that validates the answers of this upstream. It trusts the certificate `AUTHORITY.pem`.
    pub(super) fn node(&self, name: &str, upstream: &str, authority: &str) -> Node {
        let mut node = self.scene.node(name);
        self.write("root.hints", ". 300 NS ns.nic.\nns.nic. 300 A 127.0.0.55\n");
        let [keys, hints] = ["root.key", "root.hints"].map(|name| self.scene.path(name));
        let settings =
            format!("upstreams = [{upstream:?}]\nvalidate = true\ntrust-anchor = {keys:?}\nroot-hints = {hints:?}");
        fs::write(node.home.join("grapevine.toml"), format!("[resolver]\n{settings}\n"))
            .expect("the directory is ours");
        let authority = ("SSL_CERT_FILE", text(&self.scene.path(&format!("{authority}.pem"))).to_owned());
        let environment = self.clock().into_iter().chain([authority]).map(|(name, value)| format!("{name}={value}"));
        node.wrapper = ["env".to_owned()].into_iter().chain(environment).chain([PROGRAM.to_owned()]).collect();
        node.start();
        node
    }

    /// Sets the wall clock of the nodes and of the reference to an offset such as `-7d`.
    pub(super) fn set_clock(&self, offset: &str) {
        self.write("clock.new", &format!("{offset}\n"));
        fs::rename(self.scene.path("clock.new"), self.scene.path("clock")).expect("the directory is ours");
    }

    fn clock(&self) -> [(&'static str, String); 4] {
        [
            ("LD_PRELOAD", library()),
            ("FAKETIME_TIMESTAMP_FILE", text(&self.scene.path("clock")).to_owned()),
            ("FAKETIME_NO_CACHE", "1".to_owned()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
        ]
    }

    fn write(&self, name: &str, content: &str) {
        fs::write(self.scene.path(name), content).expect("the directory is ours");
    }
}

/// An address as NSD and Unbound write it.
fn at(address: SocketAddr) -> String {
    format!("{}@{}", address.ip(), address.port())
}
