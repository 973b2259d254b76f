//! One address for several machines: clients ask it while the machine that holds it dies, stops, hangs or loses its cable.

use std::process::{Command, Stdio};
use std::time::Duration;

use crate::support::harness::*;
use crate::support::network::{Net, ip};
use crate::support::steady_client::{Client, Noticed};

const NODES: usize = 3;
/// The service addresses.
const V4: &str = "10.98.0.53";
const V6: &str = "fd98::53";
/// The time after which a machine that has given up an address is not named any more.
const GONE: Duration = Duration::from_secs(40);

fn cluster(scene: &Scene, net: &Net) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..NODES {
        let mut node = scene.node(&format!("ns{}", index + 1));
        net.place(&mut node, index, 53);
        match nodes.first() {
            Some(first) => node = node.joining(first),
            None => node.save(ORIGIN, ZONE),
        }
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(NODES)));
    nodes
}

fn await_one_holder(net: &Net, address: &str) -> usize {
    wait_for("one holder", || net.holder(address).ok_or("none, or several"))
}

#[test]
#[ignore = "runs alone, needs root: measures the failover, and makes network namespaces"]
fn clients_of_a_service_address_get_answers_whichever_machine_is_lost() {
    let (scene, net) = (Scene::new(), Net::new(NODES + 1));
    let mut nodes = cluster(&scene, &net);
    for (refused, reason) in [
        ("192.0.2.53", "run the command on a node in its network"),
        ("10.98.0.2", "the own address of ns2"),
        ("10.98.0.4", "is in use: the machine"),
        ("10.98.0.255", "stands for the network"),
        ("127.0.0.1", "cannot move"),
        ("::ffff:10.98.0.60", "write 10.98.0.60"),
    ] {
        let output = nodes[0].ctl(&["service", "add", refused]);
        assert!(!output.status.success() && said(&output).contains(reason), "{refused}: {}", said(&output));
    }
    nodes[0].told(&["service", "add", V4, V6]);
    let (first, other) = (await_one_holder(&net, V4), await_one_holder(&net, V6));
    assert_ne!(first, other, "they are spread");
    until("the list of holders", || nodes[2].told(&["service", "list"]).contains(&format!("{V4}  ns{}", first + 1)));

    // A machine dies.
    let client = Client::start(&net.spaces[NODES], V4.parse().expect("an address"));
    nodes[first].kill();
    let second = wait_for("another holder", || net.holder(V4).filter(|now| *now != first).ok_or("none"));
    let noticed = client.end();
    assert!(noticed.longest_gap < Duration::from_secs(5), "{noticed:?}");
    nodes[first].start();

    // One is stopped for an upgrade, and another one is drained: nobody notices.
    let clients = [V4, V6].map(|address| Client::start(&net.spaces[NODES], address.parse().expect("an address")));
    nodes[second].terminate();
    let third = wait_for("another holder", || net.holder(V4).filter(|now| *now != second).ok_or("none"));
    nodes[second].start();
    until("the members", || nodes.iter().all(|node| node.sees_alive(NODES)));
    nodes[third].told(&["drain"]);
    wait_for("another holder", || net.holder(V4).filter(|now| *now != third).ok_or("none"));
    until("the reason", || nodes[second].told(&["service", "list"]).contains("it was drained"));
    nodes[third].told(&["drain", "--end"]);
    for noticed in clients.map(Client::end) {
        assert_eq!(noticed.lost, 0, "{noticed:?}");
    }

    // A cable is pulled out. Both parts answer, and afterwards one node has the address again.
    let cut = await_one_holder(&net, V4);
    net.plug(cut, false);
    until("a second holder", || {
        let others = (0..NODES).filter(|index| *index != cut);
        let has =
            |index: usize| said(&run("ip", &["-n", &net.spaces[index], "-o", "addr"])).contains(&format!(" {V4}/"));
        has(cut) && others.into_iter().any(has)
    });
    net.plug(cut, true);
    await_one_holder(&net, V4);
    await_one_holder(&net, V6);

    let removal = nodes[0].ctl(&["service", "remove", V4]);
    assert!(said(&removal).contains("confirm it with --yes"), "{}", said(&removal));
    nodes[0].told(&["service", "remove", V4, V6, "--yes"]);
    until("nobody to have the addresses", || {
        let shown = |space: &String| said(&run("ip", &["-n", space, "-o", "addr"]));
        net.spaces
            .iter()
            .all(|space| !shown(space).contains(&format!(" {V4}/")) && !shown(space).contains(&format!(" {V6}/")))
    });
    until("the others to know it", || nodes[1].told(&["service", "list"]).contains("no service addresses"));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn another_machine_with_a_service_address_is_named_on_all_nodes() {
    let (scene, net) = (Scene::new(), Net::new(NODES + 1));
    let nodes = cluster(&scene, &net);
    nodes[0].told(&["service", "add", V4, V6]);
    await_one_holder(&net, V4);
    await_one_holder(&net, V6);

    // A printer has both addresses, and says nothing until it is asked.
    let space = &net.spaces[NODES];
    let shown = said(&run("ip", &["-n", space, "-o", "link", "show", "dev", "eth"]));
    let hardware = shown.split_once("link/ether ").expect("it has a hardware address").1[..17].to_owned();
    let change = |verb| {
        for address in [format!("{V4}/24"), format!("{V6}/64")] {
            ip(&["-n", space, "addr", verb, &address, "dev", "eth"]);
        }
    };
    // The address for IPv6 is only used if nobody else has it (RFC 4862 §5.4), unless a person wants that.
    ip(&["netns", "exec", space, "sysctl", "-qw", "net.ipv6.conf.eth.accept_dad=0"]);
    change("add");
    let plain = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let are_told = |words: &[String]| {
        let mut pages =
            nodes.iter().flat_map(|node| [["status", "--all"], ["service", "list"]].map(|it| plain(node.told(&it))));
        pages.all(|page| words.iter().all(|words| page.contains(words)))
    };
    let has = |address: &str| format!("another machine has the service address {address} too");
    until("all nodes to name the printer", || are_told(&[has(V4), has(V6), hardware.clone()]));
    let logged = || nodes.iter().map(|node| node.log().matches("another machine has this").count()).sum::<usize>();
    assert_eq!(logged(), 2, "once for each address");
    change("del");
    wait_within(GONE, "its end", || {
        if are_told(std::slice::from_ref(&hardware)) { Err("it is still named") } else { Ok(()) }
    });

    // A node of another cluster takes one of them while it gets no answers there.
    (0..NODES).for_each(|index| net.cut(index, NODES));
    let config = scene.path("far.toml");
    std::fs::write(&config, format!("cluster = \"lab\"\n[dns]\nservice = [\"{V4}\"]\n"))
        .expect("the directory is ours");
    let mut far = scene.node("far").flag("--config", config.display());
    far.key = Some(scene.keygen("other"));
    net.place(&mut far, NODES, 53);
    far.save(ORIGIN, ZONE);
    far.start();
    until("the takeover", || far.log().contains("holds the service address"));
    (0..NODES).for_each(|index| net.heal(index, NODES));
    until("all nodes to name the other cluster", || are_told(&[format!("far of cluster lab ({hardware})")]));
    until("the other cluster to name a node", || plain(far.told(&["status"])).contains("of cluster grapevine ("));
}

/// What happens to the machine that has the address, and how it returns.
#[derive(Clone, Copy, Debug)]
enum Fault {
    ServerKilled,
    AllKilled,
    Hangs,
    CableCut,
    Stopped,
}

impl Fault {
    const ALL: [(Fault, &str, &str); 5] = [
        (Fault::ServerKilled, "kill -9 of the DNS server", "its return"),
        (Fault::AllKilled, "kill -9 of all processes", "their return"),
        (Fault::Hangs, "SIGSTOP of the DNS server", "SIGCONT"),
        (Fault::CableCut, "a cut cable", "the cable is back"),
        (Fault::Stopped, "SIGTERM of the DNS server", "its return"),
    ];

    fn begin(self, node: &mut Node, net: &Net, at: usize) {
        match self {
            Fault::ServerKilled => node.kill(),
            Fault::AllKilled => {
                let all = said(&run("ip", &["netns", "pids", &net.spaces[at]]));
                run("kill", &["-9"].into_iter().chain(all.split_whitespace()).collect::<Vec<_>>());
                node.kill();
            }
            Fault::Hangs => node.signal("STOP"),
            Fault::CableCut => net.plug(at, false),
            Fault::Stopped => node.terminate(),
        }
    }

    fn end(self, node: &mut Node, net: &Net, at: usize) {
        match self {
            Fault::Hangs => node.signal("CONT"),
            Fault::CableCut => net.plug(at, true),
            Fault::ServerKilled | Fault::AllKilled | Fault::Stopped => node.start(),
        }
    }
}

/// keepalived beside each DNS server, with a script that checks the server as its manual shows.
struct Keepalived {
    is_fast: bool,
    running: Vec<Ending>,
}

impl Keepalived {
    /// Starts those that do not run.
    fn start(&mut self, scene: &Scene, net: &Net) {
        for (index, space) in net.spaces.iter().take(NODES).enumerate() {
            let is_up = |running: &mut Ending| running.0.try_wait().is_ok_and(|ended| ended.is_none());
            if self.running.get_mut(index).is_some_and(is_up) {
                continue;
            }
            let place = |name: &str| scene.path(&format!("keepalived{index}.{name}"));
            let (advert, interval, fall) = if self.is_fast { ("0.05", 1, 1) } else { ("1", 2, 2) };
            let instance = |name: &str, id: u8, address: &str| {
                format!(
                    "vrrp_instance {name} {{\n interface eth\n virtual_router_id {id}\n priority {}\n advert_int {advert}\n \
                     virtual_ipaddress {{\n {address}\n }}\n track_script {{\n dns\n }}\n}}\n",
                    100 + index
                )
            };
            let dig = "dig +time=1 +tries=1 @127.0.0.1 www.example.test";
            let configuration = format!(
                "global_defs {{\n vrrp_version 3\n script_user root\n enable_script_security\n}}\nvrrp_script dns {{\n script \
                 \"/usr/bin/{dig}\"\n interval {interval}\n fall {fall}\n rise 2\n}}\n{}{}",
                instance("v4", 53, V4),
                instance("v6", 54, V6)
            );
            std::fs::write(place("conf"), configuration).expect("the directory is ours");
            let mut command = Command::new("ip");
            command.args(["netns", "exec", space]).arg(installed("keepalived")).args(["-n", "-l", "-P"]);
            command.arg("-f").arg(place("conf")).arg("-p").arg(place("pid")).arg("-r").arg(place("vrrp.pid"));
            let process = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
            let process = Ending(process.expect("it can be started"));
            if index < self.running.len() { self.running[index] = process } else { self.running.push(process) }
        }
    }
}

/// On SIGTERM it removes its addresses.
impl Drop for Keepalived {
    fn drop(&mut self) {
        for process in &mut self.running {
            run("kill", &[&process.0.id().to_string()]);
            let _ = process.0.wait();
        }
    }
}

/// Measures what clients notice of each fault, and of the return of the machine.
fn measure(server: &str, scene: &Scene, net: &Net, nodes: &mut [Node], mut keepalived: Option<&mut Keepalived>) {
    for (fault, begins, ends) in Fault::ALL {
        for address in [V4, V6] {
            let at = await_one_holder(net, address);
            for is_end in [false, true] {
                let client = Client::start(&net.spaces[NODES], address.parse().expect("an address"));
                std::thread::sleep(Duration::from_secs(1));
                if is_end {
                    fault.end(&mut nodes[at], net, at)
                } else {
                    fault.begin(&mut nodes[at], net, at)
                }
                if let Some(keepalived) = keepalived.as_deref_mut().filter(|_| is_end) {
                    keepalived.start(scene, net);
                }
                std::thread::sleep(Duration::from_secs(7));
                let Noticed { sent, lost, longest_gap } = client.end();
                let (what, gap) = (if is_end { ends } else { begins }, longest_gap.as_millis());
                println!("| {what} | {server} | {address} | {lost} of {sent} | {gap} ms |");
            }
            until("the members", || nodes.iter().all(|node| node.sees_alive(NODES)));
        }
    }
}

#[test]
#[ignore = "manual: benches/takeover.sh runs it"]
fn takeover_times() {
    let (scene, net) = (Scene::new(), Net::new(NODES + 1));
    let mut nodes = cluster(&scene, &net);
    println!("| fault | server | address | queries lost | longest gap |\n| --- | --- | --- | ---: | ---: |");
    nodes[0].told(&["service", "add", V4, V6]);
    measure("Grapevine", &scene, &net, &mut nodes, None);
    nodes[0].told(&["service", "remove", V4, V6, "--yes"]);
    for node in &mut nodes {
        // keepalived sets the addresses, and the server answers at all of its machine.
        node.terminate();
        for any in ["0.0.0.0:53", "[::]:53"] {
            node.flags.extend(["--dns".to_owned(), any.to_owned()]);
        }
        node.dns = ([127, 0, 0, 2], 5300).into();
    }
    nodes.iter_mut().for_each(Node::start);
    for (is_fast, server) in [(false, "keepalived, usual"), (true, "keepalived, fastest")] {
        let mut keepalived = Keepalived { is_fast, running: Vec::new() };
        keepalived.start(&scene, &net);
        measure(server, &scene, &net, &mut nodes, Some(&mut keepalived));
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_node_that_has_failed_at_a_virtual_ip_is_tested_there_before_it_counts_as_healthy() {
    let (scene, net) = (Scene::new(), Net::new(NODES));
    let shell = |index: usize, commands: &str| {
        let output = run("ip", &["netns", "exec", &net.spaces[index], "sh", "-ec", commands]);
        assert!(output.status.success(), "{}", said(&output));
    };
    let nodes = cluster(&scene, &net);
    nodes[0].told(&["service", "add", V4]);
    let first = await_one_holder(&net, V4);
    let chain = "add table inet t; add chain inet t c { type filter hook input priority 0; }";
    shell(first, &format!("nft '{chain}; add rule inet t c ip daddr {V4} udp dport 53 drop'"));
    wait_for("another holder", || net.holder(V4).filter(|now| *now != first).ok_or("none"));
    let is_unfit = || nodes[first].told(&["service", "list"]).contains("does not answer its own queries");
    std::thread::sleep(Duration::from_secs(3));
    assert!(is_unfit(), "it counts as healthy without a test");
    shell(first, "nft delete table inet t");
    until("its test to pass", || !is_unfit());
}
