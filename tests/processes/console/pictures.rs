//! The pictures of the console in the documentation.

use std::path::Path;

use crate::support::browser::Browser;
use crate::support::cluster::Cluster;
use crate::support::harness::*;

use super::{add_person, page_of, type_password};

/// The pictures: name, view, width, height, and whether it is dark.
const PICTURES: [(&str, &str, u32, u32, bool); 2] =
    [("console-now", "now", 1280, 900, false), ("console-zone-dark", "zones/example.test.", 1280, 700, true)];

#[test]
#[ignore = "manual: writes the pictures in the documentation"]
fn the_documentation_shows_the_console() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/images");
    std::fs::create_dir_all(&directory).expect("ours");
    let scene = Scene::new();
    let mut others = scene.node("others");
    for zone in ["example.net", "example.org"] {
        others.save(zone, "$TTL 300\n@ SOA ns hostmaster 1 2 3 4 5\n@ NS ns\nns A 192.0.2.9\n* A 192.0.2.10\n");
    }
    others.start();
    let cluster = Cluster::start_each(5, |_| {
        ["--http", &free_address().to_string(), "--upstream", &others.dns.to_string()].map(str::to_owned).to_vec()
    });
    let nodes = &cluster.nodes;
    add_person(&nodes[0], "ops", "admin");
    nodes[0].told(&["settings", "set", "queries.keep", "7d"]);
    for (client, name) in [("127.0.0.31", "kitchen-tablet"), ("127.0.0.32", "tv-lounge"), ("127.0.0.33", "laptop")] {
        nodes[0].told(&["device", "name", client, name]);
    }
    nodes[0].told(&["group", "add", "kids", "kitchen-tablet"]);
    nodes[1].told(&["block", "ads.example.net", "telemetry.example.org"]);
    nodes[2].told(&["record", "add", ORIGIN, "build", "A", "192.0.2.61"]);
    nodes[3].told(&["record", "add", ORIGIN, "cdn", "CNAME", "edge.example.net."]);
    nodes[4].told(&["record", "replace", ORIGIN, "www", "A", "192.0.2.81"]);
    until("the names on all", || nodes.iter().all(|node| node.told(&["device"]).contains("laptop")));
    // Some minutes of traffic, so that there is something to see.
    for (minute, rate) in [12, 30, 44, 25].into_iter().enumerate() {
        let clients =
            [("127.0.0.31", 0, 1), ("127.0.0.32", 1, 4), ("127.0.0.33", 2, 2)].map(|(client, node, share)| {
                let names = [
                    "www.example.test",
                    "mail.example.net",
                    "cdn.example.test",
                    "telemetry.example.org",
                    "www.example.org",
                ];
                let names =
                    if client == "127.0.0.31" { [&names[..], &["ads.example.net"]].concat() } else { names.to_vec() };
                let queries = scene.path(&format!("queries{node}"));
                std::fs::write(&queries, names.iter().map(|name| format!("{name} A\n")).collect::<String>())
                    .expect("ours");
                let (host, port) = (nodes[node].dns.ip().to_string(), nodes[node].dns.port().to_string());
                let rate = (rate * share / 2 + minute).to_string();
                let mut client_program = std::process::Command::new("dnsperf");
                client_program.args([
                    "-s",
                    &host,
                    "-p",
                    &port,
                    "-a",
                    client,
                    "-d",
                    text(&queries),
                    "-Q",
                    &rate,
                    "-l",
                    "50",
                ]);
                client_program.stdout(std::process::Stdio::null()).spawn().expect("dnsperf is installed")
            });
        for mut client in clients {
            client.wait().expect("it ends");
        }
    }
    for (name, view, width, height, dark) in PICTURES {
        let browser = Browser::start(dark);
        browser.resize(width, height);
        browser.open(&page_of(&nodes[0]));
        browser.click("#log-in");
        type_password(&browser, "ops");
        browser.script(&format!("location.hash = {view:?}"));
        let is_ready = "return !!document.querySelector('main .rows') && !document.querySelector('main .wait')";
        until(name, || browser.script(is_ready) == true);
        if view.starts_with("queries") {
            until("the reason", || browser.shows(".why", "blocked by"));
        }
        if view == "now" {
            browser.click("#setup button >> Hide these steps");
            browser.script("scrollTo(0, 0)");
            until("the figures", || browser.shows("main", "tv-lounge"));
        }
        browser.picture(&directory.join(format!("{name}.png")));
    }
}
