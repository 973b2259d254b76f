//! A node is set up with the suggestions of `init`, and gets a marker in everything that its users configure. A client without
//! a token calls every route, and another user of the machine reads every file.

use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use grapevine_daemon::features::route_table;
use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use super::local_users::NOBODY;
use crate::operation::http::curl;
use crate::support::client::resolve;
use crate::support::harness::*;

const ADDRESS: &str = "127.0.53.1";
const MARKER: &str = "xmarker";
/// The routes that succeed without a token.
const OPEN: [&str; 9] = [
    "GET /",
    "GET /livez",
    "GET /metrics",
    "GET /readyz",
    "GET /v1/certificate",
    "GET /v1/openapi.json",
    "GET /v1/session",
    "GET /v1/summary",
    "POST /v1/session/end",
];

/// The program in a directory, with a umask that protects nothing.
fn program(home: &Path, arguments: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("umask 0; exec {arguments}")]).env("PROGRAM", PROGRAM).current_dir(home);
    command
}

/// Runs `init` on a terminal, and accepts its suggestions.
fn init(home: &Path) {
    let init = format!("$PROGRAM init --name ns1 --address {ADDRESS} --config grapevine.toml");
    let mut terminal = program(home, &format!("script -qec '{init}' /dev/null"));
    let mut terminal = Ending(terminal.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().expect("script runs"));
    let mut keys = terminal.0.stdin.take().expect("a pipe");
    keys.write_all(b"\ncorrect horse\ncorrect horse\n").expect("it reads");
    assert!(wait_for("the end of init", || terminal.0.try_wait().expect("a child").ok_or("it runs")).success());
}

fn plant(home: &Path) {
    let closed = free_address();
    for command in [
        "settings set metrics.answers true".to_owned(),
        "settings set checks.networks 127.0.0.0/8".to_owned(),
        format!("settings set resolver.upstreams https://{closed}/{MARKER}#{MARKER}.example --yes"),
        format!("settings set resolver.routes {MARKER}.corp={closed} --yes"),
        format!("zone add {MARKER}.example"),
        format!("record add {MARKER}.example {MARKER} TXT {MARKER}"),
        format!("record add {MARKER}.example shop ALIAS missing.{MARKER}.example."),
        format!("record add {MARKER}.example app A {}", closed.ip()),
        format!("record add {MARKER}.example app CHECK tcp:{} interval=1s", closed.port()),
        format!("dnssec sign {MARKER}.example"),
        format!("view add {MARKER} 10.0.0.0/8"),
        format!("group add {MARKER} 127.0.0.31"),
        format!("device set 127.0.0.1 {MARKER}"),
        format!("block ads.{MARKER}.net"),
        format!("tsig add {MARKER}"),
        format!("token add {MARKER} --scope read"),
        format!("backup {}", home.join("backup").display()),
    ] {
        let output = program(home, &format!("$PROGRAM {command}")).output().expect("it runs");
        assert!(output.status.success(), "{command}: {}", said(&output));
    }
    let dns = SocketAddr::new(ADDRESS.parse().expect("an address"), 53);
    wait_for("the names in the metrics", || {
        for name in ["ads.xmarker.net.", "a.xmarker.corp."].into_iter().chain(["xmarker.example."; 64]) {
            resolve(dns, name, RecordType::A);
        }
        let page = said(&program(home, "$PROGRAM metrics").output().expect("it runs"));
        let has = |metric: &str| page.lines().any(|line| line.contains(metric) && line.contains(MARKER));
        let metrics = ["zone_answers_total", "upstream_asked", "alias_up", "check_address_down", "signatures_expire"];
        metrics.into_iter().find(|metric| !has(metric)).map_or(Ok(()), Err)
    });
}

/// Calls every route for a zone that exists and for one that does not. Returns the routes that succeed.
fn crawl(at: &str) -> Vec<String> {
    let document: Value = serde_json::from_str(&curl(at, "/v1/openapi.json", &[]).1).expect("JSON");
    let routes = route_table();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        for method in methods.as_object().expect("methods").keys() {
            assert!(routes.iter().any(|it| it.0.eq_ignore_ascii_case(method) && it.1 == path), "{method} {path}");
        }
    }
    let mut open = Vec::new();
    for (method, route) in routes {
        let [known, unknown] = [MARKER, "absent"].map(|label| {
            let zone = format!("{label}.example.");
            let path = Vec::from_iter(route.split('/').map(|part| if part.starts_with('{') { &zone } else { part }));
            let path = path.join("/");
            let (status, body) = curl(at, &format!("{path}?q=*mark*&text=mark"), &["-X", &method]);
            // An error may repeat the name in the request.
            (status, if path == route { body } else { body.replace(&zone, "ZONE") })
        });
        assert!(!known.1.contains(MARKER), "{method} {route}: {}", known.1);
        if known.0.starts_with('2') {
            open.push(format!("{method} {route}"));
        } else {
            assert_eq!(known, unknown, "{method} {route} reveals whether a zone exists");
        }
    }
    open.sort();
    open
}

#[test]
#[ignore = "needs root: uses port 53, and acts as another user"]
fn a_stranger_finds_no_marker_on_a_node_from_init() {
    let scene = Scene::new();
    let home = scene.node("ns1").home.clone();
    init(&home);
    let mut serve = program(&home, "$PROGRAM serve");
    let _node = Ending(serve.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts"));
    let at = format!("http://{ADDRESS}:8053");
    until("the settings from init", || curl(&at, "/readyz", &[]).0 == "200" && !home.join("first-settings").exists());
    plant(&home);
    assert_eq!(crawl(&at), OPEN);

    let as_stranger = |arguments: &[&str]| {
        let mut find = Command::new("find");
        let find = find.args([".", "-path", "./zones", "-prune", "-o"]).args(arguments).arg("-print");
        let found = find.current_dir(&home).uid(NOBODY).gid(NOBODY).output().expect("find runs");
        String::from_utf8_lossy(&found.stdout).into_owned()
    };
    assert_eq!(as_stranger(&["!", "-type", "d", "-readable"]), "./grapevine.toml\n");
    assert_eq!(as_stranger(&["-writable"]), "");
    assert!(!std::fs::read_to_string(home.join("grapevine.toml")).expect("the file").contains("anonymous"));
}
