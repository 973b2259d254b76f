//! Reverse names that the cluster makes from the addresses in its zones.

use crate::support::harness::*;

#[test]
fn with_one_setting_addresses_have_names_also_after_changes() {
    let scene = Scene::new();
    let node = scene.serving_node("n1");
    node.told(&["zone", "add", "own.example"]);
    node.told(&["record", "add", "own.example", "nas A 10.9.0.7"]);
    let port = node.dns.port().to_string();
    let ask = |address: &str| said(&run("dig", &["@127.0.0.1", "-p", &port, "-x", address]));
    assert!(!ask("10.9.0.7").contains("nas.own.example."), "nobody has asked for them");
    node.told(&["settings", "set", "dns.reverse-names", "true"]);
    until("the name of the address", || ask("10.9.0.7").contains("PTR\tnas.own.example."));
    node.told(&["record", "add", "own.example", "tv A 10.9.0.8"]);
    until("the new address", || ask("10.9.0.8").contains("PTR\ttv.own.example."));
    // A zone of the cluster has the last word.
    node.told(&["zone", "add", "10.in-addr.arpa"]);
    assert!(ask("10.9.0.7").contains("NXDOMAIN"));
    node.told(&["settings", "reset", "dns.reverse-names"]);
    node.told(&["zone", "remove", "10.in-addr.arpa", "--yes"]);
    until("no name", || !ask("10.9.0.7").contains("nas.own.example."));
}

#[test]
fn a_restarted_node_never_denies_a_reverse_name() {
    let scene = Scene::new();
    let file = scene.path("grapevine.toml");
    let settings = format!("dns.reverse-names = true\nresolver.upstreams = \"{}\"\n", free_address());
    std::fs::write(&file, settings).expect("the directory is ours");
    let mut node = scene.node("n1").flag("--config", text(&file));
    let hosts: String = (0..30_000).map(|host| format!("h{host} A 10.9.{}.{}\n", host / 256, host % 256)).collect();
    node.save(ORIGIN, &format!("{ZONE}{hosts}"));
    let port = node.dns.port().to_string();
    let ask = || said(&run("dig", &["@127.0.0.1", "-p", &port, "+tries=1", "+time=1", "-x", "10.9.0.7"]));
    node.start();
    until("the name of the address", || ask().contains("PTR\th7."));
    node.told(&["zone", "wait", ORIGIN, "--converged"]);
    node.terminate();
    node.launch();
    until("the name after the restart", || {
        let response = ask();
        assert!(!response.contains("NXDOMAIN"), "{response}");
        response.contains("PTR\th7.")
    });
}
