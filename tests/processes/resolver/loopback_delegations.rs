//! Full recursion and delegations to the node's own machine.

use std::net::SocketAddr;

use crate::support::harness::*;
use crate::support::network::{Net, ip};

/// The name server address of each top-level domain. All of them lead to this machine.
const GLUE: [(&str, &str); 6] = [
    ("four", "A 127.0.0.1"),
    ("six", "AAAA ::1"),
    ("mapped", "AAAA ::ffff:127.0.0.1"),
    ("zero", "A 0.0.0.0"),
    ("zero6", "AAAA ::"),
    ("mapped0", "AAAA ::ffff:0.0.0.0"),
];
const HEAD: &str = "$TTL 300\n@ SOA ns hostmaster 1 7200 900 1209600 300\n@ NS ns\n";

/// The top-level domains that resolve with a root at this address. `route` is a domain with a route to loopback.
fn resolving(root_address: &str, route: &str) -> Vec<&'static str> {
    let (scene, net) = (Scene::new(), Net::new(1));
    let space = net.spaces[0].as_str();
    ip(&["-n", space, "addr", "add", "198.18.0.2/32", "dev", "lo"]);
    let node = |name: &str, dns: &str| {
        let mut node = scene.node(name);
        node.dns = SocketAddr::new(dns.parse().expect("an address"), 53);
        node.wrapper = ["ip", "netns", "exec", space, PROGRAM].map(str::to_owned).to_vec();
        node
    };
    let dig = |server: &str, name: &str| {
        said(&run(
            "ip",
            &["netns", "exec", space, "dig", "+short", "+cd", "+tries=1", "+time=10", &format!("@{server}"), name],
        ))
    };
    let (mut root, mut local) = (node("root", root_address), node("local", "127.0.0.1").flag("--dns", "[::1]:53"));
    let delegations = GLUE.map(|(domain, glue)| format!("{domain} NS ns.{domain}\nns.{domain} {glue}\n"));
    root.save("root", &format!("{HEAD}ns A {root_address}\n{}", delegations.concat()));
    for (domain, glue) in GLUE {
        local.save(domain, &format!("{HEAD}ns {glue}\nwww A 192.0.2.80\n"));
    }
    let mut resolver = node("resolver", "127.0.0.53");
    let hints = scene.path("root.hints");
    std::fs::write(&hints, format!(". 300 NS ns.\nns. 300 A {root_address}\n")).expect("it is ours");
    let settings =
        format!("[resolver]\nupstreams = [\"root\"]\nroot-hints = {hints:?}\nroutes = [\"{route}=127.0.0.1\"]\n");
    std::fs::write(resolver.home.join("grapevine.toml"), settings).expect("it is ours");
    [&mut root, &mut local].into_iter().for_each(Node::start);
    until("the servers", || {
        dig(root_address, "ns.").contains(root_address) && dig("::1", "www.six").contains("192.0.2.80")
    });
    resolver.start();
    until("full recursion", || dig("127.0.0.53", "ns.").starts_with(root_address));
    let domains = GLUE.into_iter().map(|(domain, _)| domain);
    domains.filter(|domain| dig("127.0.0.53", &format!("www.{domain}")).contains("192.0.2.80")).collect()
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn full_recursion_does_not_follow_delegations_to_this_machine_but_a_route_does() {
    assert_eq!(resolving("198.18.0.2", "other"), [""; 0]);
    assert_eq!(resolving("198.18.0.2", "four"), ["four"]);
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn a_private_root_on_loopback_may_delegate_to_loopback() {
    assert!(resolving("127.0.0.2", "other").starts_with(&["four", "six"]));
}
