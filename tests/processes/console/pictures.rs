//! The pictures of the console in the documentation.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::support::browser::Browser;
use crate::support::harness::*;
use crate::support::network::Net;
use crate::zones::views::clients::command;

use super::{add_person, type_password, visit};

const VIRTUAL_IP: &str = "10.98.0.53";
/// The clients, with their queries per second and their names.
const CLIENTS: [(&str, u32, &str); 3] = [
    ("kitchen-tablet", 2, "video.example.net www.example.net video.example.net ads.example.net"),
    ("living-room-tv", 5, "video.example.net cdn.example.net video.example.net cdn.example.net telemetry.example.net"),
    ("laptop", 3, "www.example.test mail.example.net www.example.net"),
];

/// Sends queries from each client for some minutes.
fn send_traffic(scene: &Scene, net: &Net, node: &Node) {
    let clients = Vec::from_iter((6..).zip(CLIENTS).map(|(host, (name, rate, names))| {
        let (address, file) = (format!("10.98.0.{}", host + 1), scene.path(name));
        net.enter(host);
        node.told(&["device", "set", &address, name]);
        std::fs::write(&file, names.replace(' ', " A\n") + " A\n").expect("a file");
        let arguments = ["-s", VIRTUAL_IP, "-a", &address, "-d", text(&file), "-Q", &rate.to_string(), "-l", "200"];
        Command::new("dnsperf").args(arguments).stdout(Stdio::null()).spawn().expect("dnsperf is installed")
    }));
    clients.into_iter().for_each(|mut client| assert!(client.wait().expect("it ends").success()));
}

#[test]
#[ignore = "manual: writes the pictures in the documentation, as root"]
fn the_documentation_shows_the_console() {
    let (scene, net, mut nodes) = (Scene::new(), Net::new(9), Vec::<Node>::new());
    for (index, site) in ["berlin", "berlin", "berlin", "paris", "paris"].into_iter().enumerate() {
        let mut node = scene
            .node(&format!("ns{}", index + 1))
            .flag("--site", site)
            .flag("--http", format!("10.98.0.{}:8053", index + 1));
        net.place(&mut node, index, 53);
        match nodes.first() {
            Some(first) => node = node.joining(first),
            None => node.save(ORIGIN, ZONE),
        }
        node.start();
        nodes.push(node);
    }
    let mut upstream = scene.node("upstream");
    net.place(&mut upstream, 5, 53);
    upstream.save("example.net", "$TTL 5\n@ SOA ns hostmaster 1 2 3 4 5\n@ NS ns\n* A 192.0.2.10\n");
    upstream.start();
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(5)));
    net.enter(5);
    add_person(&nodes[0], "admin", "admin");
    command(
        &nodes[0],
        "settings set resolver.upstreams 10.98.0.6\nsettings add resolver.allow 10.98.0.0/24\nsettings set queries.keep 7d",
    );
    command(
        &nodes[0],
        &format!("service add {VIRTUAL_IP}\nblock ads.example.net telemetry.example.net\ndnssec sign example.test"),
    );
    send_traffic(&scene, &net, &nodes[0]);

    let holder = wait_for("a holder", || net.holder(VIRTUAL_IP).ok_or("none"));
    for (name, page, ready, height) in [
        ("dashboard", "dashboard?last=hour", "Top clients", 960),
        ("zone-dark", "zones/example.test.", "Next step", 800),
        ("cluster", "cluster", "is down", 960),
    ] {
        let browser = Browser::start(name.ends_with("dark"));
        browser.resize(1280, height);
        browser.open(&format!("https://10.98.0.{}:8053/", (holder + 1) % 5 + 1));
        type_password(&browser, "admin");
        browser.press("Hide setup");
        if name == "cluster" {
            nodes[holder].kill();
        }
        visit(&browser, page, ready);
        browser.picture(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("docs/images/console-{name}.png")));
    }
}
