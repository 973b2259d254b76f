//! The HTTP interface: who may do what, and what careless and hostile clients can do.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::json;

use crate::resolver::encrypted::{SERVER, certify};
use crate::support::client::dig;
use crate::support::harness::*;

/// The status code and the body of a request with these options for curl.
pub(crate) fn curl(at: &str, path: &str, options: &[&str]) -> (String, String) {
    let url = format!("{at}{path}");
    let shown = run("curl", &[&["-s", "--max-time", "20", "-w", "\n%{http_code}", &url], options].concat());
    let text = String::from_utf8_lossy(&shown.stdout).into_owned();
    let (body, status) = text.rsplit_once('\n').unwrap_or_else(|| panic!("{shown:?}"));
    (status.to_owned(), body.to_owned())
}

pub(crate) fn with_http(scene: &Scene, name: &str) -> (Node, String) {
    let address = free_address();
    let node = scene.node(name).flag("--http", address);
    (node, format!("http://{address}"))
}

/// A node that clients without a token may read.
pub(crate) fn with_anonymous_http(scene: &Scene, name: &str) -> (Node, String) {
    let (node, at) = with_http(scene, name);
    (node.flag("--config", ANONYMOUS), at)
}

#[test]
fn a_token_permits_what_its_scope_says_on_every_node() {
    let scene = Scene::new();
    let (mut one, first) = with_http(&scene, "one");
    one.save(ORIGIN, ZONE);
    one.start();
    let (two, second) = with_http(&scene, "two");
    let mut two = two.joining(&one);
    two.start();
    until("both to be ready", || [&first, &second].iter().all(|at| curl(at, "/readyz", &[]).0 == "200"));
    let token = one.told(&["token", "add", "ci", "--scope", "edit:example.test"]);
    let bearer = format!("Authorization: Bearer {}", token.trim());
    let records = format!("/v1/zones/{ORIGIN}/records");
    let edit = |at: &str, options: &[&str]| {
        curl(
            at,
            &records,
            &[&["-d", r#"{"verb":"replace","lines":"www A 192.0.2.81","wait":"all"}"#], options].concat(),
        )
    };
    assert_eq!(edit(&second, &[]).0, "401");
    assert_eq!(edit(&second, &["-H", "Authorization: Bearer grapevine_x"]).0, "401");
    until("the token on the other node", || edit(&second, &["-H", &bearer]).0 == "200");
    assert_eq!(dig(one.dns, &["+short", "www.example.test"]).trim(), "192.0.2.81");
    assert!(one.told(&["zone", "log", ORIGIN]).contains("by token ci on two"));
    let other = curl(&second, "/v1/zones/other.test/delete", &["-X", "POST", "-H", &bearer]);
    assert!(other.0 == "403" && other.1.contains("--scope edit:other.test."), "{other:?}");
    for secret in ["/v1/tsig", "/v1/backup", "/v1/tokens", "//v1/backup"] {
        assert_eq!(curl(&first, secret, &["-H", &bearer]).0, "403", "{secret}");
    }

    // The same from the command line of another machine.
    let server = ["--server", first.as_str(), "--token", token.trim()];
    let done = run(PROGRAM, &[&["record", "add", ORIGIN, "far", "A", "192.0.2.82"][..], &server].concat());
    assert!(done.status.success(), "{}", said(&done));
    two.told(&["token", "remove", "ci"]);
    until("the end of the token", || edit(&first, &["-H", &bearer]).0 == "401");
}

#[test]
fn pages_of_other_sites_cannot_use_a_browser_to_reach_a_node() {
    let scene = Scene::new();
    let (mut node, at) = with_anonymous_http(&scene, "node");
    node.start();
    assert_eq!(curl(&at, "/v1/status", &["-H", "Host: attacker.example"]).0, "421");
    assert_eq!(curl(&at, "/v1/status", &["-H", "Origin: http://attacker.example"]).0, "403");
    assert_eq!(curl(&at, "/v1/status", &["-H", "Host: node"]).0, "200");
    // Only a browser can be led to a name that its user does not know. It has no token.
    let token = node.told(&["token", "add", "tool", "--scope", "read"]);
    let named = |token: &str| {
        let key = format!("X-API-Key: {}", token.trim());
        curl(&at, "/api/v1/servers", &["-H", "Host: grapevine.dns.svc:8053", "-H", &key]).0
    };
    assert_eq!((named(&token).as_str(), named("grapevine_x").as_str()), ("200", "401"));
    let page = run("curl", &["-si", &at]);
    let page = String::from_utf8_lossy(&page.stdout).to_lowercase();
    assert!(page.contains("content-security-policy: default-src 'none'") && page.contains("frame-ancestors 'none'"));
}

/// Whether the node has closed a connection. What it sent before that is passed over.
fn is_closed(stream: &mut TcpStream) -> bool {
    stream.set_nonblocking(true).expect("an open socket");
    loop {
        match stream.read(&mut [0; 4096]) {
            Ok(0) => return true,
            Ok(_) => {}
            Err(error) => return error.kind() != std::io::ErrorKind::WouldBlock,
        }
    }
}

#[test]
fn slow_and_many_clients_cost_the_others_nothing() {
    let scene = Scene::new();
    let (mut node, at) = with_anonymous_http(&scene, "node");
    node.save(ORIGIN, ZONE);
    node.start();
    let address = at.trim_start_matches("http://");
    for request in [
        "GET /v1/events HTTP/1.1\r\nHost: ",
        "GET /v1/events HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
        "GET /v1/zones/example.test/wait?live=99&timeout=1h HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
    ] {
        let mut slow: Vec<TcpStream> = (0..1000)
            .filter_map(|_| {
                let mut stream = TcpStream::connect(address).ok()?;
                stream.write_all(request.as_bytes()).ok()?;
                Some(stream)
            })
            .collect();
        assert_eq!(dig(node.dns, &["+short", "www.example.test"]).trim(), "192.0.2.80");
        assert_eq!(node.told(&["status"]), "1 node serves 1 zone\n", "the control socket has its own limit");
        // The oldest are disconnected for the next client.
        until("a place", || ["/livez", "/v1/status"].iter().all(|path| curl(&at, path, &[]).0 == "200"));
        until("a slow client to be disconnected", || slow.iter_mut().any(is_closed));
    }
    let huge = format!("{}/v1/zones/{}", at, "a".repeat(100_000));
    assert_ne!(run("curl", &["-s", "-o", "/dev/null", "-w", "%{http_code}", &huge]).stdout, b"200");
    assert_eq!(curl(&at, "/livez", &[]).0, "200");
}

#[test]
fn the_interface_uses_the_certificate_of_the_node() {
    let scene = Scene::new();
    certify(&scene);
    let [authority, chain, key] = ["ca.pem", "server.pem", "server.key"].map(|file| scene.path(file));
    let (node, at) = with_http(&scene, "node");
    let config = scene.path("node.toml");
    let tls = format!("[dns.tls]\ncertificate = {chain:?}\nkey = {key:?}\n[http]\ntls = true\nhosts = [{SERVER:?}]\n");
    std::fs::write(&config, tls).expect("the directory is ours");
    let mut node = node.flag("--config", config.display());
    node.start();
    let port = at.rsplit(':').next().expect("a port").to_owned();
    let (at, resolve) = (format!("https://{SERVER}:{port}"), format!("{SERVER}:{port}:127.0.0.1"));
    until("the page", || curl(&at, "/readyz", &["--cacert", text(&authority), "--resolve", &resolve]).0 == "200");
    let plain = curl(&format!("http://127.0.0.1:{port}"), "/readyz", &[]);
    assert_eq!(plain.0, "000", "only over TLS");
}

#[test]
fn the_examples_with_curl_work() {
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    let token = node.told(&["token", "add", "try", "--scope", "edit:try.example"]);
    let script = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/api.sh");
    let shown = run(text(&script), &[&url, token.trim()]);
    assert!(shown.status.success(), "{}", said(&shown));
    assert!(said(&shown).contains("192.0.2.7") && said(&shown).contains("token try"), "{}", said(&shown));
    assert!(dig(node.dns, &["try.example"]).contains("REFUSED"), "the zone is deleted");
}

#[test]
fn the_api_of_powerdns_takes_what_powerdns_takes_and_refuses_the_rest() {
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node.start();
    let key = format!("X-API-Key: {}", node.told(&["token", "add", "tool", "--scope", "edit"]).trim());
    let send = |method: &str, path: &str, body: serde_json::Value| {
        let path = format!("/api/v1/servers/localhost/zones{path}");
        curl(&url, &path, &["-X", method, "-H", &key, "--data", &body.to_string()])
    };
    let records = |name: &str, rtype: &str, content: &str| {
        let record = json!({"content": content, "disabled": false});
        json!({"rrsets": [{"name": name, "type": rtype, "ttl": 300, "changetype": "REPLACE", "records": [record]}]})
    };
    let zone = json!({"name": "t.example.", "kind": "Native", "nameservers": ["ns1.t.example."], "masters": null});
    assert_eq!(send("POST", "", zone).0, "201");
    let key_of_mail = format!("\"v=DKIM1; p={}\"", "k".repeat(400));
    for body in [
        records("www.t.example.", "A", "192.0.2.1"),
        records("www.t.example.", "A", "192.0.2.2"),
        records("t.example.", "NS", "ns2.t.example."),
        records("mail.t.example.", "TXT", &key_of_mail),
        json!({"rrsets": [{"name": "www.t.example.", "type": "A", "changetype": "REPLACE", "comments": [{"content": "hello"}]}]}),
    ] {
        let (status, said) = send("PATCH", "/t.example.", body);
        assert_eq!((status.as_str(), said.as_str()), ("204", ""));
    }
    assert_eq!(dig(node.dns, &["+short", "www.t.example"]).trim(), "192.0.2.2");
    assert!(dig(node.dns, &["+short", "mail.t.example", "TXT"]).contains("kkk\" \"kkk"));
    // The node checks the zone's file when it has written it.
    let mut status = String::new();
    until("a remark about the new name server", || {
        status = node.told(&["status"]);
        status.contains("ns2.t.example.")
    });
    let (well, remarks) = status.split_once("\n\n").expect("the second name server has no address");
    assert_eq!(well, "1 node serves 1 zone", "nothing was declared");
    assert!(remarks.starts_with("served, but probably unintended:\n"), "{status}");
    for (method, path, body, reason) in [
        ("PATCH", "/t.example.", records("a.t.example.", "CNAME", "mail.example.net"), "Not in expected format"),
        ("PATCH", "/t.example.", records("a.t.example.", "TXT", "v=spf1 ; -all"), "should start with quote"),
        ("PATCH", "/t.example.", records("a.t.example", "A", "192.0.2.1"), "Name is not canonical"),
        (
            "PATCH",
            "/t.example.",
            json!({"rrsets": [{"name": "www.t.example.", "type": "A", "changetype": "REPLACE"}]}),
            "No change",
        ),
        ("POST", "", json!({"name": "u.example.", "nameservers": ["ns1.u.example"]}), "Nameserver is not canonical"),
        ("POST", "", json!({"name": "u.example.", "kind": "Slave", "masters": ["192.0.2.1"]}), "grapevine zone mirror"),
        ("PUT", "/t.example.", json!({"dnssec": true}), "does not sign"),
    ] {
        let (status, said) = send(method, path, body);
        assert!(status == "422" && said.contains(reason), "{status} {said}");
    }
    let (status, text) = curl(&url, "/api/v1/servers/localhost/zones/t.example./export", &["-H", &key]);
    assert!(status == "200" && text.contains("www.t.example.\t300\tIN\tA\t192.0.2.2\n"), "{text}");

    // Refusals of the HTTP library look like the others, and keep the methods that are allowed.
    let (status, said) = curl(&url, "/v1/zones/t.example./undo?serial=1", &["-i", "-H", &key]);
    assert!(status == "405" && said.contains("allow: POST") && said.contains("{\"error\":"), "{said}");

    // Probes of load balancers name no host.
    let mut probe = TcpStream::connect(url.trim_start_matches("http://")).expect("the node listens");
    probe.write_all(b"GET /livez HTTP/1.0\r\n\r\n").expect("it listens");
    let mut said = String::new();
    probe.read_to_string(&mut said).expect("text");
    assert!(said.contains("200 OK"), "{said}");
}
