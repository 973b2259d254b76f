//! What clients notice when a node at three sites is lost: with routes announced by the nodes, and by BIRD with a check script.

use std::fs;
use std::time::Duration;

use super::anycast::{ADDRESS, World, start_nodes};
use crate::support::harness::*;
use crate::support::network::ip;
use crate::support::sites::{SITES, Sites};
use crate::support::steady_client::{Client, Noticed};

const ROUNDS: usize = 3;
/// The site that loses its node.
const SITE: usize = 1;

#[derive(Clone, Copy)]
enum Fault {
    Killed,
    Frozen,
    Cut,
    Restarted,
}

impl Fault {
    const ALL: [(Fault, &str); 4] = [
        (Fault::Killed, "process killed"),
        (Fault::Frozen, "process frozen"),
        (Fault::Cut, "machine without power or cable"),
        (Fault::Restarted, "node restarted, as by an upgrade"),
    ];

    fn begin(self, node: &mut Node, sites: &Sites) {
        match self {
            Fault::Killed => node.kill(),
            Fault::Frozen => node.signal("STOP"),
            Fault::Cut => sites.plug(&format!("lan{SITE}"), "node", false),
            Fault::Restarted => {
                node.terminate();
                node.start();
            }
        }
    }

    fn end(self, node: &mut Node, sites: &Sites) {
        match self {
            Fault::Killed => node.start(),
            Fault::Frozen => node.signal("CONT"),
            Fault::Cut => sites.plug(&format!("lan{SITE}"), "node", true),
            Fault::Restarted => {}
        }
    }
}

fn measure(server: &str, nodes: &mut [Node], sites: &Sites) {
    let has_route = |own: bool| wait_for("the route", || sites.leads_to_own_node(SITE).eq(&own).ok_or(own));
    for (fault, name) in Fault::ALL {
        let mut seen: Vec<Noticed> = Vec::new();
        for _ in 0..ROUNDS {
            has_route(true);
            let client = Client::start(&sites.name(&format!("client{SITE}")), ADDRESS.parse().expect("an address"));
            std::thread::sleep(Duration::from_secs(1));
            fault.begin(&mut nodes[SITE], sites);
            if !matches!(fault, Fault::Restarted) {
                has_route(false);
            }
            std::thread::sleep(Duration::from_secs(2));
            seen.push(client.end());
            fault.end(&mut nodes[SITE], sites);
        }
        let mut lost: Vec<u128> = seen.iter().map(|it| it.lost as u128).collect();
        let mut gaps: Vec<u128> = seen.iter().map(|it| it.longest_gap.as_millis()).collect();
        let [lost, gap] = [&mut lost, &mut gaps].map(|values| {
            values.sort_unstable();
            format!("{} [{}–{}]", values[ROUNDS / 2], values[0], values[ROUNDS - 1])
        });
        println!("| {name} | {server} | {lost} | {gap} |");
    }
}

/// BIRD on each machine with a node, and a script that looks each second whether the node answers.
fn announce_by_script(scene: &Scene, sites: &mut Sites) {
    for site in 0..SITES {
        let place = |name: &str| scene.path(&format!("own{site}.{name}")).display().to_string();
        fs::write(place("conf"), sites.announcing_bird(site, ADDRESS)).expect("the directory is ours");
        let script = format!(
            "while sleep 1; do\n  if dig +time=1 +tries=1 @{ADDRESS} www.example.test | grep -q NOERROR\n  then birdc -s {0} enable \
             service\n  else birdc -s {0} disable service\n  fi\ndone\n",
            place("ctl")
        );
        fs::write(place("sh"), script).expect("the directory is ours");
        let (machine, log) = (format!("node{site}"), scene.path(&format!("own{site}.log")));
        sites.run(&machine, &log, &["bird", "-f", "-c", &place("conf"), "-s", &place("ctl")]);
        until("its socket", || fs::exists(place("ctl")).is_ok_and(|exists| exists));
        sites.run(&machine, &log, &["sh", &place("sh")]);
    }
}

#[test]
#[ignore = "manual: benches/takeover.sh runs it"]
fn anycast_times() {
    println!("| fault | routes announced by | queries lost | longest gap, ms |\n| --- | --- | ---: | ---: |");
    let World { mut nodes, sites, _scene } = World::start("m");
    measure("Grapevine", &mut nodes, &sites);
    drop((nodes, sites));

    let scene = Scene::new();
    let mut sites = Sites::start(&scene, "n");
    let mut nodes = start_nodes((0..SITES).map(|site| {
        ip(&["-n", &sites.name(&format!("node{site}")), "addr", "add", &format!("{ADDRESS}/32"), "dev", "lo"]);
        let node = sites.node(&scene, site).flag("--dns", format!("{ADDRESS}:53"));
        fs::write(node.home.join("node.toml"), "").expect("the directory is ours");
        node
    }));
    announce_by_script(&scene, &mut sites);
    measure("BIRD, and a script that asks each second", &mut nodes, &sites);
}
