//! Certificates by DNS challenges (RFC 8555 §8.4): certbot and lego put the records on any node, and the validator of the
//! certificate authority Pebble asks another one right afterwards.

use std::net::{SocketAddr, UdpSocket};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output, Stdio};
use std::{fs, thread};

use crate::edits::updates::Updatable;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

/// The number of certificates that each client gets.
const CERTIFICATES: usize = 3;

/// A resolver that passes each query to the next node.
fn resolver(nodes: &[Node]) -> SocketAddr {
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let (at, nodes) = (socket.local_addr().expect("an address"), nodes.iter().map(|node| node.dns).collect::<Vec<_>>());
    // It ends with the test's process.
    thread::spawn(move || {
        for node in nodes.iter().cycle() {
            let mut message = [0; 4096];
            let (length, client) = socket.recv_from(&mut message).expect("a query");
            let onward = UdpSocket::bind("127.0.0.1:0").expect("a free port");
            onward.set_read_timeout(Some(DEADLINE)).expect("a time");
            onward.send_to(&message[..length], node).expect("loopback");
            let length = onward.recv(&mut message).expect("nodes answer");
            socket.send_to(&message[..length], client).expect("loopback");
        }
    });
    at
}

/// Starts Pebble with a certificate for its own address. Returns the address of its directory.
fn pebble(scene: &Scene, resolver: SocketAddr) -> (StockProgram, String) {
    let (certificate, key) = (scene.path("authority.pem"), scene.path("authority.key"));
    let made = run(
        "openssl",
        &[
            &["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"][..],
            &["-days", "2", "-subj", "/CN=localhost"][..],
            &["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", text(&key), "-out", text(&certificate)][..],
        ]
        .concat(),
    );
    assert!(made.status.success(), "{}", said(&made));
    let (at, management) = (free_address(), free_address());
    let config = serde_json::json!({"pebble": {
        "listenAddress": at, "managementListenAddress": management, "certificate": certificate, "privateKey": key,
        "httpPort": free_address().port(), "tlsPort": free_address().port(),
    }});
    fs::write(scene.path("pebble.json"), config.to_string()).expect("it is ours");
    let program = StockProgram::start(
        "pebble",
        &scene.path(""),
        &["-config", "pebble.json", "-dnsserver", &resolver.to_string()],
        // By default it rejects valid requests at random, and waits before it validates.
        &[("PEBBLE_VA_NOSLEEP", "1"), ("PEBBLE_WFE_NONCEREJECT", "0"), ("PEBBLE_AUTHZREUSE", "0")],
    );
    let directory = format!("https://{at}/dir");
    until("Pebble", || run("curl", &["-sf", "--cacert", text(&certificate), &directory]).status.success());
    (program, directory)
}

/// Gets a certificate for a name and all names below it, which takes two records of the same name.
fn certbot(scene: &Scene, zone: &Updatable, directory: &str, number: usize) -> Output {
    let node = &zone.cluster.nodes[number % zone.cluster.nodes.len()];
    let home = scene.path(&format!("certbot{number}"));
    fs::create_dir(&home).expect("it is ours");
    let shown = node.told(&["tsig", "show", "deploy"]);
    let (_, credentials) = shown.split_once("# certbot-dns-rfc2136\n").expect("the form for certbot");
    let credentials = credentials.replace("ADDRESS OF ANY NODE", &node.dns.ip().to_string());
    let file = home.join("credentials.ini");
    fs::write(&file, format!("{credentials}dns_rfc2136_port = {}\n", node.dns.port())).expect("it is ours");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).expect("it is ours");
    let name = format!("certbot{number}.{ORIGIN}");
    Command::new("/usr/bin/certbot")
        .args(["certonly", "--non-interactive", "--agree-tos", "--register-unsafely-without-email"])
        .args(["--server", directory, "-d", &name, "-d", &format!("*.{name}")])
        .args(["--config-dir", text(&home), "--work-dir", text(&home), "--logs-dir", text(&home)])
        .args(["--dns-rfc2136", "--dns-rfc2136-credentials", text(&file), "--dns-rfc2136-propagation-seconds", "0"])
        .env("REQUESTS_CA_BUNDLE", scene.path("authority.pem"))
        .stdin(Stdio::null())
        .output()
        .expect("certbot runs: scripts/setup all")
}

fn lego(scene: &Scene, zone: &Updatable, directory: &str, resolver: SocketAddr, number: usize) -> Output {
    let node = &zone.cluster.nodes[number % zone.cluster.nodes.len()];
    Command::new("lego")
        .args(["--server", directory, "--accept-tos", "--email", "hostmaster@example.test"])
        .args(["--path", text(&scene.path(&format!("lego{number}"))), "--domains", &format!("lego{number}.{ORIGIN}")])
        // It would ask the name servers of the zone at port 53.
        .args(["--dns", "rfc2136", "--dns.resolvers", &resolver.to_string(), "--dns.disable-cp", "run"])
        .env("LEGO_CA_CERTIFICATES", scene.path("authority.pem"))
        .env("RFC2136_NAMESERVER", node.dns.to_string())
        .env("RFC2136_TSIG_ALGORITHM", "hmac-sha256.")
        .env("RFC2136_TSIG_KEY", "deploy")
        .env("RFC2136_TSIG_SECRET", zone.secret())
        .env("RFC2136_POLLING_INTERVAL", "1")
        .stdin(Stdio::null())
        .output()
        .expect("lego runs: scripts/setup all")
}

fn lego_over_http(scene: &Scene, node: &Node, token: &str, directory: &str, resolver: SocketAddr) -> Output {
    let at = node.flags.iter().skip_while(|flag| *flag != "--http").nth(1).expect("an address");
    Command::new("lego")
        .args(["--server", directory, "--accept-tos", "--email", "hostmaster@example.test"])
        .args(["--path", text(&scene.path("lego-http")), "--domains", &format!("over-http.{ORIGIN}")])
        .args(["--dns", "pdns", "--dns.resolvers", &resolver.to_string(), "--dns.disable-cp", "run"])
        .env("LEGO_CA_CERTIFICATES", scene.path("authority.pem"))
        .env("PDNS_API_URL", format!("http://{at}"))
        .env("PDNS_API_KEY", token)
        .env("PDNS_POLLING_INTERVAL", "1")
        .stdin(Stdio::null())
        .output()
        .expect("lego runs: scripts/setup all")
}

#[test]
#[ignore = "only with --all: runs certbot, lego and Pebble"]
fn certificates_are_issued_at_the_first_try_though_the_validator_asks_other_nodes() {
    let zone = Updatable::start(3);
    let scene = Scene::new();
    let resolver = resolver(&zone.cluster.nodes);
    let (_pebble, directory) = pebble(&scene, resolver);
    let succeeds = |client: &str, output: Output| {
        assert!(output.status.success(), "{client}: {}", said(&output));
    };
    // The same client over the API of PowerDNS.
    let token = zone.cluster.nodes[0].told(&["token", "add", "lego", "--scope", &format!("edit:{ORIGIN}")]);
    let remote = &zone.cluster.nodes[1];
    until("the token there", || remote.told(&["token", "list"]).contains("lego"));
    succeeds("lego over HTTP", lego_over_http(&scene, remote, token.trim(), &directory, resolver));
    let run_lego = &|number| succeeds("lego", lego(&scene, &zone, &directory, resolver, number));
    thread::scope(|scope| {
        for number in 0..CERTIFICATES {
            scope.spawn(move || run_lego(number));
        }
        for number in 0..CERTIFICATES {
            succeeds("certbot", certbot(&scene, &zone, &directory, number));
        }
    });
    // The clients have removed their records.
    for node in &zone.cluster.nodes {
        let records = crate::support::client::dig(node.dns, &[ORIGIN, "AXFR"]);
        assert!(records.contains("www.example.test.") && !records.contains("_acme-challenge"), "{records}");
    }
}
