//! Three sites with a network each: a machine for a node, routers with BIRD, FRR and GoBGP, and a client behind the first one.
//! BIRD and FRR have sessions with all other sites. GoBGP forwards no packets, and passes its routes to BIRD.

use std::fs;
use std::ops::{Deref, DerefMut};

use super::harness::{Node, PROGRAM, Scene, run, said};
use super::lab::Lab;
use super::network::ip;

pub(crate) const SITES: usize = 3;
/// The AS of the nodes. Those of the sites' routers follow.
pub(crate) const NODES_AS: u32 = 65010;
/// Routers discard routes with this option of a neighbour.
pub(crate) const FILTERED: &str = "community 64999:1";
/// An address between the sites, on the machine `far`.
pub(crate) const BACKBONE: &str = "10.99.0.53";

/// The machines are `node`, `bird`, `frr`, `gobgp` and `client`, with the number of the site.
pub(crate) struct Sites(Lab);

/// A routing daemon, with the last part of its address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Router {
    Bird = 2,
    Frr = 3,
    GoBgp = 4,
}

const NODE: usize = 1;
const BIRD: usize = Router::Bird as usize;
const FRR: usize = Router::Frr as usize;
const GOBGP: usize = Router::GoBgp as usize;

impl Deref for Sites {
    type Target = Lab;

    fn deref(&self) -> &Lab {
        &self.0
    }
}

impl DerefMut for Sites {
    fn deref_mut(&mut self) -> &mut Lab {
        &mut self.0
    }
}

impl Router {
    /// The router of a site as a neighbour in a node's file. Debian's GoBGP has no BFD.
    pub(crate) fn neighbour(self, site: usize) -> String {
        let options = match self {
            Router::Bird => " password @password gtsm bfd",
            Router::Frr => " bfd",
            Router::GoBgp => "",
        };
        format!("10.{}.0.{} as {}{options}", 90 + site, self as usize, asn_of(site))
    }
}

fn asn_of(site: usize) -> u32 {
    NODES_AS + 1 + site as u32
}

impl Sites {
    /// Everything but the nodes and GoBGP. The name is part of the names of its namespaces.
    pub(crate) fn start(scene: &Scene, name: &str) -> Sites {
        let mut sites = Sites(Lab::new(scene, name));
        let backbone = sites.hub("far");
        sites.shell("far", &format!("ip addr add {BACKBONE}/24 dev hub"));
        for site in 0..SITES {
            let (lan, own) = (sites.hub(&format!("lan{site}")), format!("10.{}.0", 90 + site));
            let clients = sites.hub(&format!("desks{site}"));
            sites.shell("far", &format!("ip route add {own}.0/24 via {}", far(site, BIRD, "")));
            for (machine, last) in [("node", NODE), ("bird", BIRD), ("frr", FRR), ("gobgp", GOBGP)] {
                let name = format!("{machine}{site}");
                let space = sites.machine(&name);
                plug(&space, "eth", &lan, machine, &format!("{own}.{last}/24"));
                if matches!(last, NODE | GOBGP) {
                    sites.shell(&name, &format!("ip route add default via {own}.{BIRD}"));
                    continue;
                }
                plug(&space, "far", &backbone, &name, &far(site, last, "/24"));
                let route = |other| {
                    [90, 80].map(|net| format!("; ip route add 10.{}.0.0/24 via {}", net + other, far(other, BIRD, "")))
                };
                let routes: String = (0..SITES).filter(|other| *other != site).flat_map(route).collect();
                // A redirect would outlast the route that caused it.
                let no_redirects =
                    ["all", "eth", "far"].map(|it| format!("net.ipv4.conf.{it}.send_redirects=0")).join(" ");
                sites.shell(&name, &format!("sysctl -qw net.ipv4.ip_forward=1 {no_redirects}{routes}"));
            }
            // Clients are in a network of their own, as the packets to the node go through a router then.
            let (client, desks) = (sites.machine(&format!("client{site}")), format!("10.{}.0", 80 + site));
            plug(&client, "eth", &clients, "client", &format!("{desks}.9/24"));
            plug(&sites.name(&format!("bird{site}")), "desks", &clients, "bird", &format!("{desks}.1/24"));
            sites.shell(&format!("client{site}"), &format!("ip route add default via {desks}.1"));
            sites.shell(&format!("frr{site}"), &format!("ip route add {desks}.0/24 via {own}.{BIRD}"));
            sites.start_bird(&format!("bird{site}"), &bird_config(site));
            sites.start_frr(&format!("frr{site}"), &frr_config(site));
        }
        sites
    }

    /// Starts GoBGP at a site.
    pub(crate) fn add_gobgp(&mut self, site: usize) {
        let (own, asn) = (format!("10.{}.0", 90 + site), asn_of(site));
        let neighbour = |last, asn| {
            format!(
                "[[neighbors]]\n[neighbors.config]\nneighbor-address = '{own}.{last}'\npeer-as = {asn}\n\
                 [neighbors.transport.config]\npassive-mode = true\n"
            )
        };
        let global = format!("[global.config]\nas = {asn}\nrouter-id = '{own}.{GOBGP}'\n");
        self.start_gobgp(&format!("gobgp{site}"), &[global, neighbour(NODE, NODES_AS), neighbour(BIRD, asn)].concat());
    }

    /// The node of a site, not started yet. It announces to BIRD and FRR.
    pub(crate) fn node(&self, scene: &Scene, site: usize) -> Node {
        let mut node = scene.node(&format!("ns{}", site + 1));
        fs::write(node.home.join("password"), "sesame\n").expect("the directory is ours");
        configure(&node, "", &[Router::Bird, Router::Frr].map(|router| router.neighbour(site)));
        let at = |port: u16| format!("10.{}.0.{NODE}:{port}", 90 + site).parse().expect("an address");
        (node.dns, node.gossip) = (at(53), at(7946));
        node.wrapper = ["ip", "netns", "exec", &self.name(&format!("node{site}")), PROGRAM].map(str::to_owned).to_vec();
        let config = node.home.join("node.toml").display().to_string();
        node.flag("--config", config).flag("--site", format!("site{site}"))
    }

    /// Pulls out the cable between a node and its site, or that between a site and the others, or puts it in again.
    pub(crate) fn plug(&self, hub: &str, port: &str, is_in: bool) {
        ip(&["-n", &self.name(hub), "link", "set", port, if is_in { "up" } else { "down" }]);
    }

    /// The kernel's route to an address on the clients' router of a site. Empty if there is none.
    pub(crate) fn route(&self, site: usize, address: &str) -> String {
        let route =
            run("ip", &["-n", &self.name(&format!("bird{site}")), "route", "show", "match", address, "proto", "bird"]);
        said(&route)
    }

    /// The number of packets whose TTL has expired at the routers, which happens only in a forwarding loop.
    pub(crate) fn looped_packets(&self) -> usize {
        let count = |router: String| {
            // IpInHdrErrors    3    0.0
            let counters = self.shell(&router, "nstat --zeros --ignore --noupdate IpInHdrErrors");
            counters.split_whitespace().find_map(|word| word.parse::<usize>().ok()).expect("a counter")
        };
        (0..SITES).flat_map(|site| [format!("bird{site}"), format!("frr{site}")]).map(count).sum()
    }

    /// Whether the clients of a site are led to its own node.
    pub(crate) fn leads_to_own_node(&self, site: usize) -> bool {
        self.route(site, "192.0.2.53").contains(&format!("via 10.{}.0.", 90 + site))
    }

    /// The configuration of a BIRD that runs beside the node of a site and announces an address as long as `service` is enabled.
    pub(crate) fn announcing_bird(&self, site: usize, address: &str) -> String {
        let (own, asn) = (format!("10.{}.0", 90 + site), asn_of(site));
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
}

/// Writes a node's file: these settings, and these neighbours.
pub(crate) fn configure(node: &Node, settings: &str, neighbours: &[String]) {
    let file = format!("{settings}\n[bgp]\nas = {NODES_AS}\nneighbours = {neighbours:?}\n");
    fs::write(node.home.join("node.toml"), file).expect("the directory is ours");
}

fn bird_config(site: usize) -> String {
    let (own, asn) = (format!("10.{}.0", 90 + site), asn_of(site));
    let session = |name: &str, local: &str, remote: &str, remote_asn: u32, options: &str, export: &str| {
        format!(
            "protocol bgp {name} {{ local {local} as {asn}; neighbor {remote} as {remote_asn}; direct; connect delay time 1; \
             connect retry time 1; error wait time 1, 3; {options} ipv4 {{ import where !((64999, 1) ~ bgp_community); \
             export {export}; next hop self; }}; }}\n"
        )
    };
    let near = |name, last, asn, options, export| {
        session(name, &format!("{own}.{BIRD}"), &format!("{own}.{last}"), asn, options, export)
    };
    let far = |(address, asn): (String, u32)| {
        session(
            &format!("far{}", address.replace('.', "_")),
            &far(site, BIRD, ""),
            &address,
            asn,
            "",
            "where source = RTS_BGP",
        )
    };
    format!(
        "router id {own}.{BIRD};\nprotocol device {{ scan time 1; }}\nprotocol bfd {{ }}\n\
         protocol kernel {{ ipv4 {{ export where source = RTS_BGP; import none; }}; }}\n{}{}{}{}",
        near("node", NODE, NODES_AS, "bfd on; ttl security on; password \"sesame\";", "none"),
        near("twin", FRR, asn, "", "all"),
        near("gobgp", GOBGP, asn, "rr client;", "none"),
        others(site).map(far).collect::<String>()
    )
}

fn frr_config(site: usize) -> String {
    let (own, asn) = (format!("10.{}.0", 90 + site), asn_of(site));
    let others: String = others(site).map(|(address, asn)| format!(" neighbor {address} remote-as {asn}\n")).collect();
    format!(
        "frr defaults datacenter\nbgp community-list standard filtered permit 64999:1\nroute-map node deny 10\n \
         match community filtered\nroute-map node permit 20\nrouter bgp {asn}\n bgp router-id {own}.{FRR}\n \
         no bgp ebgp-requires-policy\n neighbor {own}.{NODE} remote-as {NODES_AS}\n neighbor {own}.{NODE} bfd\n \
         neighbor {own}.{BIRD} remote-as {asn}\n{others} address-family ipv4 unicast\n  neighbor {own}.{BIRD} next-hop-self\n  \
         neighbor {own}.{NODE} route-map node in\n exit-address-family\n"
    )
}

/// The address of a router between the sites.
fn far(site: usize, last: usize, length: &str) -> String {
    format!("10.99.0.{}{length}", 10 * (site + 1) + last)
}

/// The routers of other sites, with their AS.
fn others(site: usize) -> impl Iterator<Item = (String, u32)> {
    let others = (0..SITES).filter(move |other| *other != site);
    others.flat_map(|other| [BIRD, FRR].map(|last| (far(other, last, ""), asn_of(other))))
}

pub(crate) fn plug(space: &str, device: &str, hub: &str, port: &str, address: &str) {
    ip(&["-n", space, "link", "add", device, "type", "veth", "peer", "name", port, "netns", hub]);
    ip(&["-n", hub, "link", "set", port, "master", "hub", "up"]);
    ip(&["-n", space, "addr", "add", address, "dev", device]);
    ip(&["-n", space, "link", "set", device, "up"]);
}
