//! Three sites with a network each: a machine for a node, two routers with BIRD and FRR, and a client behind the first one. The
//! routers know each other by BGP.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::harness::{Ending, Node, PROGRAM, Scene, run, said, until};
use super::network::{ip, unique_name};

pub(crate) const SITES: usize = 3;
/// The AS of the nodes. Those of the sites' routers follow.
pub(crate) const NODES_AS: u32 = 65010;

/// The namespaces and the processes of the routers, which end with this.
pub(crate) struct Sites {
    id: String,
    routers: Vec<Ending>,
    spaces: Vec<String>,
}

/// The last parts of the addresses at a site.
const NODE: usize = 1;
const BIRD: usize = 2;
const FRR: usize = 3;

impl Sites {
    /// Everything but the nodes. The name is part of the names of its namespaces.
    pub(crate) fn start(scene: &Scene, name: &str) -> Sites {
        let id = format!("{}{name}", unique_name());
        let mut sites = Sites { id, routers: Vec::new(), spaces: Vec::new() };
        let backbone = sites.hub("far");
        for site in 0..SITES {
            let lan = sites.hub(&format!("lan{site}"));
            let clients = sites.hub(&format!("desks{site}"));
            for (machine, last) in [("node", NODE), ("bird", BIRD), ("frr", FRR)] {
                let space = sites.space(&format!("{machine}{site}"));
                plug(&space, "eth", &lan, machine, &[&format!("10.{}.0.{last}/24", 90 + site)]);
                if machine == "node" {
                    ip(&["-n", &space, "route", "add", "default", "via", &format!("10.{}.0.{BIRD}", 90 + site)]);
                    continue;
                }
                plug(&space, "far", &backbone, &format!("{machine}{site}"), &[&far(site, last, "/24")]);
                let forwards = run("ip", &["netns", "exec", &space, "sysctl", "-qw", "net.ipv4.ip_forward=1"]);
                assert!(forwards.status.success(), "{}", said(&forwards));
                for other in (0..SITES).filter(|other| *other != site) {
                    for network in [90, 80] {
                        let network = format!("10.{}.0.0/24", network + other);
                        ip(&["-n", &space, "route", "add", &network, "via", &far(other, BIRD, "")]);
                    }
                }
            }
            // Clients are in a network of their own, as the packets to the node go through a router then.
            let client = sites.space(&format!("client{site}"));
            plug(&client, "eth", &clients, "client", &[&format!("10.{}.0.9/24", 80 + site)]);
            let router = sites.name(&format!("bird{site}"));
            plug(&router, "desks", &clients, "bird", &[&format!("10.{}.0.1/24", 80 + site)]);
            ip(&["-n", &client, "route", "add", "default", "via", &format!("10.{}.0.1", 80 + site)]);
            let way = [&format!("10.{}.0.0/24", 80 + site), "via", &format!("10.{}.0.{BIRD}", 90 + site)];
            ip(&["-n", &sites.name(&format!("frr{site}")), "route", "add", way[0], way[1], way[2]]);
            sites.start_bird(scene, site);
            sites.start_frr(scene, site);
        }
        sites
    }

    /// The name of a namespace: `node`, `bird`, `frr` or `client` with the number of the site.
    pub(crate) fn name(&self, machine: &str) -> String {
        format!("{}{machine}", self.id)
    }

    fn space(&mut self, machine: &str) -> String {
        let name = self.name(machine);
        ip(&["netns", "add", &name]);
        ip(&["-n", &name, "link", "set", "lo", "up"]);
        self.spaces.push(name.clone());
        name
    }

    fn hub(&mut self, name: &str) -> String {
        let space = self.space(name);
        ip(&["-n", &space, "link", "add", "hub", "type", "bridge"]);
        ip(&["-n", &space, "link", "set", "hub", "up"]);
        space
    }

    /// The node of a site, not started yet. It announces to both routers, and has these further settings.
    pub(crate) fn node(&self, scene: &Scene, site: usize) -> Node {
        let mut node = scene.node(&format!("ns{}", site + 1));
        let (own, asn) = (format!("10.{}.0", 90 + site), NODES_AS + 1 + site as u32);
        let file = format!(
            "[bgp]\nas = {NODES_AS}\nneighbours = [\"{own}.{BIRD} as {asn} password @password gtsm bfd\", \"{own}.{FRR} \
             as {asn} bfd\"]\n"
        );
        fs::write(node.home.join("password"), "sesame\n").expect("the directory is ours");
        fs::write(node.home.join("node.toml"), file).expect("the directory is ours");
        let at = |port: u16| format!("{own}.{NODE}:{port}").parse().expect("an address");
        (node.dns, node.gossip) = (at(53), at(7946));
        node.wrapper = ["ip", "netns", "exec", &self.name(&format!("node{site}")), PROGRAM].map(str::to_owned).to_vec();
        let config = node.home.join("node.toml").display().to_string();
        node.flag("--config", config)
    }

    /// Pulls out the cable between a node and its site, or that between a site and the others, or puts it in again.
    pub(crate) fn plug(&self, hub: &str, port: &str, is_in: bool) {
        ip(&["-n", &self.name(hub), "link", "set", port, if is_in { "up" } else { "down" }]);
    }

    /// Whether the clients of a site are led to its own node.
    pub(crate) fn leads_to_own_node(&self, site: usize) -> bool {
        let route = run("ip", &["-n", &self.name(&format!("bird{site}")), "route", "get", "192.0.2.53"]);
        said(&route).contains(&format!("via 10.{}.0.{NODE} ", 90 + site))
    }

    /// The configuration of a BIRD that runs beside the node of a site and announces an address as long as `service` is enabled.
    pub(crate) fn announcing_bird(&self, site: usize, address: &str) -> String {
        let (own, asn) = (format!("10.{}.0", 90 + site), NODES_AS + 1 + site as u32);
        let session = |name: &str, last: usize, more: &str| {
            format!(
                "protocol bgp {name} {{ local {own}.{NODE} as {NODES_AS}; neighbor {own}.{last} as {asn}; bfd on; {more} connect \
                 delay time 1; error wait time 1, 3; ipv4 {{ import none; export where source = RTS_STATIC; next hop self; }}; }}\n"
            )
        };
        format!(
            "router id {own}.{NODE};\nprotocol device {{ }}\nprotocol bfd {{ }}\n\
             protocol static service {{ ipv4; route {address}/32 unreachable; }}\n{}{}",
            session("router1", BIRD, "ttl security on; password \"sesame\";"),
            session("router2", FRR, "")
        )
    }

    /// Starts a program on a machine.
    pub(crate) fn run(&mut self, machine: &str, log: &Path, command: &[&str]) {
        let log = fs::OpenOptions::new().create(true).append(true).open(log).expect("the log can be written");
        let child: Child = Command::new("ip")
            .args(["netns", "exec", &self.name(machine)])
            .args(command)
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a file can be shared"))
            .stderr(log)
            .spawn()
            .expect("the program starts");
        self.routers.push(Ending(child));
    }

    fn start_bird(&mut self, scene: &Scene, site: usize) {
        let (own, asn) = (format!("10.{}.0", 90 + site), NODES_AS + 1 + site as u32);
        let others: String = others(site)
            .map(|(address, other_asn)| {
                let protocol = address.replace('.', "_");
                format!(
                    "protocol bgp far{protocol} {{ local {} as {asn}; neighbor {address} as {other_asn}; connect delay time 1; \
                     ipv4 {{ import all; export where source = RTS_BGP; next hop self; }}; }}\n",
                    far(site, BIRD, "")
                )
            })
            .collect();
        let config = format!(
            "router id {own}.{BIRD};\nprotocol device {{ scan time 1; }}\nprotocol bfd {{ }}\n\
             protocol kernel {{ ipv4 {{ export where source = RTS_BGP; import none; }}; }}\n\
             protocol bgp node {{ local {own}.{BIRD} as {asn}; neighbor {own}.{NODE} as {NODES_AS}; bfd on; ttl security on; \
             password \"sesame\"; error wait time 1, 3; connect delay time 1; ipv4 {{ import all; export none; }}; }}\n\
             protocol bgp twin {{ local {own}.{BIRD} as {asn}; neighbor {own}.{FRR} as {asn}; connect delay time 1; \
             ipv4 {{ import all; export all; next hop self; }}; }}\n{others}"
        );
        let (file, log) = (scene.path(&format!("bird{site}.conf")), scene.path(&format!("bird{site}.log")));
        fs::write(&file, config).expect("the directory is ours");
        let socket = scene.path(&format!("bird{site}.ctl"));
        let command = ["bird", "-f", "-c", &file.display().to_string(), "-s", &socket.display().to_string()];
        self.run(&format!("bird{site}"), &log, &command);
    }

    fn start_frr(&mut self, scene: &Scene, site: usize) {
        let (own, asn) = (format!("10.{}.0", 90 + site), NODES_AS + 1 + site as u32);
        let others: String =
            others(site).map(|(address, other_asn)| format!(" neighbor {address} remote-as {other_asn}\n")).collect();
        let config = format!(
            "frr defaults datacenter\nrouter bgp {asn}\n bgp router-id {own}.{FRR}\n no bgp ebgp-requires-policy\n \
             neighbor {own}.{NODE} remote-as {NODES_AS}\n neighbor {own}.{NODE} bfd\n neighbor {own}.{BIRD} remote-as {asn}\n\
             {others} address-family ipv4 unicast\n  neighbor {own}.{BIRD} next-hop-self\n exit-address-family\n"
        );
        let directory = scene.path(&format!("frr{site}"));
        fs::create_dir(&directory).expect("the directory is ours");
        let file = directory.join("conf");
        fs::write(&file, config).expect("the directory is ours");
        // Its programs give up the rights of root.
        let owned = run("chown", &["-R", "frr:frr", &directory.display().to_string()]);
        assert!(owned.status.success(), "{}", said(&owned));
        let (shown, log) = (directory.display().to_string(), scene.path(&format!("frr{site}.log")));
        let zebra = directory.join("zserv");
        for program in ["zebra", "bfdd", "bgpd"] {
            let (path, pid) = (format!("/usr/lib/frr/{program}"), format!("{shown}/{program}.pid"));
            let bfd = format!("{shown}/bfdd.sock");
            let mut command = vec![&path[..], "-f", file.to_str().expect("a name"), "-i", &pid, "--vty_socket", &shown];
            command.extend(["-z", zebra.to_str().expect("a name"), "-A", "127.0.0.1"]);
            if program == "bfdd" {
                command.extend(["--bfdctl", &bfd]);
            }
            self.run(&format!("frr{site}"), &log, &command);
            until("the router's main process", || zebra.exists());
        }
    }
}

/// The address of a router between the sites.
fn far(site: usize, last: usize, length: &str) -> String {
    format!("10.99.0.{}{length}", 10 * (site + 1) + last)
}

/// The routers of other sites, with their AS.
fn others(site: usize) -> impl Iterator<Item = (String, u32)> {
    let others = (0..SITES).filter(move |other| *other != site);
    others.flat_map(|other| [BIRD, FRR].map(|last| (far(other, last, ""), NODES_AS + 1 + other as u32)))
}

fn plug(space: &str, device: &str, hub: &str, port: &str, addresses: &[&str]) {
    ip(&["-n", space, "link", "add", device, "type", "veth", "peer", "name", port, "netns", hub]);
    ip(&["-n", hub, "link", "set", port, "master", "hub", "up"]);
    for address in addresses {
        ip(&["-n", space, "addr", "add", address, "dev", device]);
    }
    ip(&["-n", space, "link", "set", device, "up"]);
}

impl Drop for Sites {
    fn drop(&mut self) {
        self.routers.clear();
        for space in &self.spaces {
            // A namespace that was not created cannot be deleted.
            let _ = run("ip", &["netns", "del", space]);
        }
    }
}
