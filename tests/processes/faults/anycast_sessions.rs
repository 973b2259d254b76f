//! The BGP and BFD sessions of one node with one router, in the networks that operators have.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use crate::support::harness::*;
use crate::support::lab::Lab;
use crate::support::sites::configure;

const ADDRESSES: [&str; 2] = ["192.0.2.53", "2001:db8:53::53"];
/// The router's end of a link with networks, and the node's.
const NUMBERED: [&str; 2] = [
    "ip addr add 10.0.0.1/24 dev eth; ip addr add 2001:db8::1/64 dev eth",
    "ip addr add 10.0.0.2/24 dev eth; ip addr add 2001:db8::2/64 dev eth",
];
/// The same without addresses. The router's own ones are those of the client.
const UNNUMBERED: [&str; 2] = [
    "ip addr add 10.9.0.1/32 dev lo; ip addr add 2001:db8:9::1/128 dev lo",
    "ip -4 route add default via inet6 fe80::1 dev eth; ip -6 route add default via fe80::1 dev eth",
];

/// A node and a router on one cable.
struct Link {
    node: Node,
    lab: Lab,
    _scene: Scene,
}

impl Link {
    /// The commands give the router and the node their addresses, beside `fe80::1` and `fe80::2`.
    fn new(name: &str, commands: [&str; 2]) -> Link {
        let scene = Scene::new();
        let mut lab = Lab::new(&scene, name);
        let [_, space] = ["router", "node"].map(|machine| lab.machine(machine));
        lab.shell(
            "router",
            &format!(
                "ip link add eth type veth peer name eth netns {space}; sysctl -qw net.ipv6.conf.all.forwarding=1"
            ),
        );
        for (last, (machine, commands)) in (1..).zip(["router", "node"].into_iter().zip(commands)) {
            lab.shell(machine, &format!("ip link set eth addrgenmode none; ip link set eth up; ip addr add fe80::{last}/64 dev eth; {commands}"));
        }
        let mut node = scene.node("ns1");
        node.dns = ([127, 0, 0, 1], 53).into();
        node.wrapper = ["ip", "netns", "exec", &space, PROGRAM].map(str::to_owned).to_vec();
        node.save(ORIGIN, ZONE);
        let config = node.home.join("node.toml");
        Link { node: node.flag("--config", text(&config)), lab, _scene: scene }
    }

    fn start(&mut self, neighbours: &[&str]) {
        self.write(neighbours);
        self.node.start();
    }

    fn write(&self, neighbours: &[&str]) {
        configure(
            &self.node,
            &format!("dns.service = {ADDRESSES:?}"),
            &Vec::from_iter(neighbours.iter().map(|it| (*it).to_owned())),
        );
    }

    fn reload(&self, neighbours: &[&str]) {
        self.write(neighbours);
        self.node.signal("HUP");
    }

    fn start_bird(&mut self, sessions: &[&str]) {
        let kernel = |family| format!("protocol kernel {{ {family} {{ export all; }}; }}\n");
        let session = |body| format!("protocol bgp {{ local as 65000; passive; error wait time 1, 2; {body} }}\n");
        let sessions: String = sessions.iter().map(session).collect();
        let head = "router id 10.0.0.1;\nprotocol device { scan time 1; }\nprotocol bfd { }\n";
        self.lab.start_bird("router", &format!("{head}{}{}{sessions}", kernel("ipv4"), kernel("ipv6")));
    }

    fn start_frr(&mut self, neighbour: &str, lines: &str) {
        let config = format!(
            "router bgp 65000\n bgp router-id 10.0.0.1\n no bgp ebgp-requires-policy\n{lines}\n address-family ipv6 unicast\n  \
             neighbor {neighbour} activate\n exit-address-family\n"
        );
        self.lab.start_frr("router", &config);
    }

    /// Waits until the router gets answers at all addresses.
    fn await_answers(&self) {
        self.await_answers_at(&ADDRESSES);
    }

    fn await_answers_at(&self, addresses: &[&str]) {
        for address in addresses {
            wait_for("an answer through the router", || {
                let dig =
                    format!("dig +short +tries=1 +time=1 @{address} www.example.test || true; ip route; ip -6 route");
                let output = self.lab.shell("router", &dig);
                output.starts_with("192.0.2.80").ok_or_else(|| output + &self.node.told(&["service", "list"]))
            });
        }
    }

    fn sessions(&self) -> Value {
        let listed: Value = serde_json::from_str(&self.node.told(&["service", "list", "--json"])).expect("JSON");
        listed[0]["routers"].clone()
    }

    fn await_bfd(&self) {
        wait_for("BFD", || Some(self.sessions()).filter(|it| it[0]["has_bfd"] == true).ok_or_else(|| self.sessions()));
    }

    fn await_notice(&self, notice: &str) {
        wait_for(notice, || {
            let status = said(&self.node.ctl(&["status"])).split_whitespace().collect::<Vec<_>>().join(" ");
            status.contains(notice).ok_or(status)
        });
    }

    fn await_healthy(&self) {
        wait_for("a healthy node", || {
            let status = self.node.ctl(&["status", "--check"]);
            status.status.success().ok_or(said(&status))
        });
    }
}

const BOTH_FAMILIES: &str = "ipv4 { import all; export none; extended next hop; }; ipv6 { import all; export none; };";

#[test]
#[ignore = "needs root: makes network namespaces"]
fn link_local_and_unnumbered_sessions_carry_both_families() {
    let mut link = Link::new("g", UNNUMBERED);
    link.start_bird(&[&format!("neighbor fe80::2 % eth as 65010; bfd on; {BOTH_FAMILIES}")]);
    link.start(&["fe80::1%eth as 65000 bfd"]);
    link.await_answers();
    link.await_bfd();

    let mut link = Link::new("h", UNNUMBERED);
    link.start_frr("eth", " neighbor eth interface remote-as 65010\n neighbor eth bfd");
    link.start(&["interface eth as 65000 bfd"]);
    link.await_answers();
    link.await_bfd();

    let mut link = Link::new("i", UNNUMBERED);
    let family =
        |name| format!("[[neighbors.afi-safis]]\n[neighbors.afi-safis.config]\nafi-safi-name = '{name}-unicast'\n");
    let config = "[global.config]\nas = 65000\nrouter-id = '10.0.0.1'\n[[neighbors]]\n[neighbors.config]\n\
        neighbor-address = 'fe80::2%eth'\npeer-as = 65010\n";
    link.lab.start_gobgp("router", &[config, &family("ipv4"), &family("ipv6")].concat());
    link.start(&["interface eth as 65000"]);
    let routes = || link.lab.shell("router", "for family in ipv4 ipv6; do gobgp global rib -a $family || true; done");
    wait_for("the routes", || (routes().matches("fe80::2").count() == 2).ok_or_else(routes));
    link.node.told(&["drain", "--force"]);
    until("their withdrawal", || !routes().contains("fe80::2"));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_host_with_only_host_addresses_announces_covering_prefixes_to_its_provider() {
    let peers = |own, other| {
        format!(
            "ip addr add 10.0.0.{own} peer 10.0.0.{other} dev eth; ip addr add 2001:db8::{own} peer 2001:db8::{other} dev eth"
        )
    };
    let mut link = Link::new("j", [&peers(1, 2), &peers(2, 1)]);
    link.start_bird(&[
        "neighbor 10.0.0.2 as 65010; ipv4 { import where net.len = 24; export none; }; ipv6 { import where net.len = 48; export none; };",
    ]);
    link.start(&["10.0.0.1 as 65000"]);
    link.node.told(&["settings", "set", "bgp.prefixes", "192.0.2.0/24", "2001:db8:53::/48", "--yes"]);
    link.await_answers();
    link.await_healthy();
    assert_eq!(link.sessions()[0]["prefixes"], serde_json::json!(["192.0.2.0/24", "2001:db8:53::/48"]));

    configure(&link.node, "", &["10.0.0.1 as 65000".to_owned()]);
    link.node.signal("HUP");
    until("the routes to be gone", || !link.lab.shell("router", "ip route").contains("192.0.2.0/24"));
    link.node.told(&["service", "add", "192.0.2.53", "--site", "default"]);
    let refused = said(&link.node.ctl(&["service", "add", "192.0.2.54"]));
    assert!(refused.contains("192.0.2.0/24 is announced as a whole"), "{refused}");
    let refused = said(&link.node.ctl(&["service", "add", "192.0.2.53", "--site", "defualt"]));
    assert!(refused.contains("no node is at the site defualt"), "{refused}");
    let changes = || link.node.told(&["settings", "log"]).lines().count();
    let before = changes();
    for refused in [&["198.51.100.1", "192.0.2.53", "192.0.2.54", "127.0.0.9"][..], &["192.0.2.54", "--site", "other"]]
    {
        assert!(
            !link.node.ctl(&[&["service", "add", "--yes", "--site", "default"], refused].concat()).status.success()
        );
    }
    assert_eq!(changes(), before, "a refused command has changed a setting");
    link.node.told(&["service", "add", "192.0.2.54", "--site", "default"]);
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_reload_resets_only_the_sessions_that_have_changed() {
    let mut link = Link::new("k", NUMBERED);
    link.lab.shell("node", "ip addr add 2001:db8::7/64 dev eth preferred_lft 0");
    link.start_bird(&[
        "neighbor 10.0.0.2 as 65010; bfd on; ipv4 { import all; export none; };",
        "neighbor 2001:db8::7 as 65010; ipv6 { import all; export none; };",
    ]);
    link.start(&[]);
    link.reload(&["10.0.0.1 as 65000 bfd"]);
    link.await_bfd();
    link.await_notice("the router takes no IPv6 routes");
    let first = link.sessions()[0]["since_ms"].clone();
    let v4 = "10.0.0.1 as 65000 bfd-interval 300ms bfd-multiplier 5 community 65000:7";
    link.reload(&[v4, "2001:db8::1 as 65000 source 2001:db8::7 hold-time 30s"]);
    link.await_answers();
    // Each family has its session.
    link.await_healthy();
    let birdc =
        |command| link.lab.shell("router", &format!("birdc -s {}/../router/ctl {command}", text(&link.node.home)));
    until("the new settings", || {
        birdc("show route all").contains("(65000,7)") && birdc("show bfd sessions").contains("1.500")
    });
    assert!(birdc("show protocols all bgp2").contains("/30\n"));
    link.reload(&["10.0.0.1 as 65000 bfd backup"]);
    until("the end of the other session", || birdc("show protocols bgp2").contains("de-configured"));
    link.reload(&["10.0.0.1 as 65000 bfd password @missing"]);
    until("its refusal", || link.node.log().contains("nothing was reloaded: cannot read"));
    link.write(&["10.0.0.1 as 65000 bfd"]);
    sleep(Duration::from_secs(2));
    assert_eq!(link.sessions()[0]["since_ms"], first);

    let file = link.node.home.join("node.toml");
    fs::write(&file, fs::read_to_string(&file).expect("it is there") + "router-id = '10.7.7.7'\n").expect("it is ours");
    link.node.signal("HUP");
    until("the new router id", || birdc("show protocols all bgp1").contains("10.7.7.7"));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn sessions_follow_the_router_and_the_machine() {
    let mut link = Link::new("l", NUMBERED);
    let lines = " bgp minimum-holdtime 20\n neighbor dns peer-group\n neighbor dns remote-as 65010\n bgp listen range 10.0.0.0/24 peer-group dns";
    link.start_frr("dns", lines);
    link.start(&["10.0.0.1 as 65000 bfd"]);
    link.await_answers();
    link.await_notice("BFD is not up");
    let first = link.sessions()[0]["since_ms"].clone();
    let bfd = |peer: &str, command| link.lab.vtysh("router", &["configure", "bfd", &format!("peer {peer}"), command]);
    bfd("10.0.0.2", "no shutdown");
    link.await_healthy();
    bfd("10.0.0.2", "shutdown");
    link.await_notice("BFD is shut down on the router");
    assert_eq!(link.sessions()[0]["since_ms"], first, "AdminDown has ended the session");
    bfd("10.0.0.2", "no shutdown");
    link.await_bfd();

    bfd("10.0.0.9", "no shutdown");
    link.lab.shell("node", "ip addr del 10.0.0.2/24 dev eth; ip addr add 10.0.0.9/24 dev eth");
    until("a new session", || link.sessions()[0]["since_ms"].as_u64().is_some_and(|since| since != first));
    link.await_bfd();
    link.await_answers();
    link.lab.stop("router");
    link.await_notice("has no session");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn the_packaged_service_announces_ipv4_under_its_restrictions() {
    let mut link = Link::new("p", NUMBERED);
    let file = |path: &str| format!("{}/{path}", env!("CARGO_MANIFEST_DIR"));
    let units =
        ["tests/processes/support/as_service.py", "packaging/grapevine.service", "packaging/service-addresses.conf"];
    // The build directory may be closed to other users.
    let program = link.node.home.join("grapevine");
    fs::copy(PROGRAM, &program).expect("the directory is ours");
    link.node.wrapper.pop();
    link.node.wrapper.extend(["/usr/bin/python3".to_owned()].into_iter().chain(units.map(file)));
    link.node.wrapper.extend(["--", text(&program)].map(str::to_owned));
    link.lab.shell("node", &format!("chown -R nobody {0} {0}/../key", text(&link.node.home)));
    link.start_bird(&[&format!("neighbor 10.0.0.2 as 65010; bfd on; {BOTH_FAMILIES}")]);
    link.start(&["10.0.0.1 as 65000 bfd"]);
    link.await_answers();
    link.await_healthy();
    let asked = link.lab.shell("router", "arping -c 2 -w 2 -I eth -s 10.0.0.1 192.0.2.53 || true");
    assert!(asked.contains("Received 0 response"), "{asked}");
    assert_eq!(
        link.lab.shell("node", "sysctl -n net.ipv4.conf.all.arp_ignore"),
        "0\n",
        "the restriction was not in effect"
    );
    let priorities = said(&run("ps", &["-L", "-o", "nice=", "-p", &link.node.id()]));
    assert!(priorities.lines().any(|nice| Some(nice) != priorities.lines().next()), "{priorities}");
}

/// The code blocks of a language in a section of the manual.
fn manual(section: &str, language: &str) -> Vec<&'static str> {
    let pages = [include_str!("../../../docs/guides/virtual-ip.md"), include_str!("../../../docs/guides/anycast.md")];
    let text = pages.iter().flat_map(|page| page.split("\n## ")).find(|it| it.starts_with(section)).expect("a section");
    text.split("```").skip(1).step_by(2).filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}

impl Link {
    /// Starts the node with the file in a section of the manual, and runs its commands.
    fn follow_manual(&mut self, section: &str) {
        fs::write(self.node.home.join("node.toml"), manual(section, "toml").concat()).expect("the directory is ours");
        fs::write(self.node.home.join("bgp.key"), "sesame").expect("the directory is ours");
        self.node.start();
        for command in manual(section, "console").concat().lines().filter_map(|line| line.strip_prefix("$ grapevine "))
        {
            self.node.told(&Vec::from_iter(command.split(' ')));
        }
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn the_examples_of_the_manual_work_as_they_are_written() {
    let lan = [
        "ip addr add 198.51.100.1/24 dev eth; ip addr add 2001:db8::1/64 dev eth",
        "ip addr add 198.51.100.2/24 dev eth; ip addr add 2001:db8::2/64 dev eth",
    ];
    let kernel = "router id 198.51.100.1; protocol device { } protocol kernel { ipv4 { export all; }; } protocol kernel { ipv6 { export all; }; }\n";
    let mut link = Link::new("q", lan);
    link.follow_manual("Adding a virtual IP");
    link.await_answers_at(&["198.51.100.53"]);

    let (section, mut link) = ("Three sites with BGP", Link::new("r", lan));
    link.lab.start_bird("router", &[kernel, manual(section, "bird")[0]].concat());
    link.follow_manual(section);
    link.await_answers_at(&["192.0.2.53"]);
    link.await_bfd();
    link.lab.stop("router");
    link.await_notice("has no session");
    link.lab.shell("router", "ip route flush proto bird");
    link.lab.start_frr("router", manual(section, "frr")[0]);
    link.await_answers_at(&["192.0.2.53"]);
    link.await_bfd();
    link.lab.stop("router");
    link.lab.start_gobgp("router", manual(section, "gobgp")[0]);
    until("the route", || link.lab.shell("router", "gobgp global rib || true").contains("192.0.2.53/32"));

    let mut link = Link::new("s", lan);
    link.lab.shell("router", "ip addr add 198.18.0.1/32 dev lo");
    link.lab.shell("node", "ip route add default via 198.51.100.1");
    let provider = "protocol direct { ipv4; ipv6; interface \"eth\"; } protocol bgp { local 198.18.0.1 as 65000; neighbor 198.51.100.2 as 65010; multihop; \
        password \"sesame\"; ipv4 { import where net.len <= 24; export none; }; ipv6 { import where net.len <= 48; export none; }; }";
    link.lab.start_bird("router", &[kernel, provider].concat());
    link.follow_manual("Covering prefixes");
    link.await_answers_at(&["203.0.113.53", "203.0.113.54", "2001:db8:53::53"]);
}
