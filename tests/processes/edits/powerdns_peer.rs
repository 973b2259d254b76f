//! Sends the requests of octoDNS, external-dns, Terraform and lego to PowerDNS and to a node, and compares the responses.

use serde_json::Value;

use crate::operation::http::{curl, with_http};
use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

/// One request in each line. `!STATUS` before it marks a documented difference, and gives the node's status.
const REQUESTS: &str = include_str!("powerdns_requests.txt");
const SCHEMA: &str = "/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql";

fn send(url: &str, key: &str, request: &str) -> (String, Value) {
    let mut words = request.splitn(3, ' ');
    let [method, path, body] = [(); 3].map(|()| words.next().unwrap_or_default());
    let path = if path.starts_with("/api") { path.to_owned() } else { format!("/api/v1/servers/localhost{path}") };
    let (status, body) = curl(
        url,
        &path,
        &["-X", method, "-H", &format!("X-API-Key: {}", key.trim()), "-H", "Accept: application/json", "--data", body],
    );
    (status, serde_json::from_str(&body).unwrap_or(Value::String(body)))
}

/// Removes what may differ: serials, times, the SOA's data, the wording of errors, and the order of lists.
fn normalize(value: &mut Value) {
    match value {
        Value::Array(items) => {
            items.iter_mut().for_each(normalize);
            items.sort_by_cached_key(Value::to_string);
        }
        Value::Object(fields) => {
            let is_soa = fields.get("type").is_some_and(|it| it == "SOA");
            fields.retain(|key, _| {
                !(key.ends_with("serial")
                    || is_soa && key == "records"
                    || ["modified_at", "version", "autoprimaries_url"].contains(&&**key))
            });
            fields
                .iter_mut()
                .for_each(|(key, it)| if key == "error" { *it = (it != "").into() } else { normalize(it) });
        }
        Value::String(text) if text.contains('\n') => {
            *value = text.lines().filter(|it| !it.contains("SOA")).collect();
            normalize(value);
        }
        _ => {}
    }
}

#[test]
fn the_responses_are_those_of_powerdns() {
    let (scene, http) = (Scene::new(), free_address());
    let schema = std::fs::read_to_string(SCHEMA).expect("scripts/setup installs it");
    rusqlite::Connection::open(scene.path("db")).and_then(|it| it.execute_batch(&schema)).expect("a database");
    let flags = format!(
        "--no-config --launch=gsqlite3 --gsqlite3-database=db --socket-dir=. \
         --local-address={} --api=yes --api-key=secret \
        --webserver-port={} --security-poll-suffix= --disable-syslog --only-notify=",
        free_address(),
        http.port()
    );
    let peer = StockProgram::start("pdns_server", &scene.path(""), &Vec::from_iter(flags.split(' ')), &[]);
    let (mut node, url) = with_http(&scene, "one");
    node = node.flag("--notify", "no");
    node.start();
    wait_for("PowerDNS", || std::net::TcpStream::connect(http).map_err(|_| peer.log()));
    let token = node.told(&["token", "add", "tool", "--scope", "admin"]);
    for line in REQUESTS.lines().filter(|line| !line.starts_with('#')) {
        if let Some((status, request)) = line.strip_prefix('!').and_then(|rest| rest.split_once(' ')) {
            assert_eq!(send(&url, &token, request).0, status, "{line}");
            continue;
        }
        let mut responses = [send(&url, &token, line), send(&format!("http://{http}"), "secret", line)];
        responses.iter_mut().for_each(|(_, body)| normalize(body));
        assert_eq!(responses[0], responses[1], "{line}");
    }
}

#[test]
fn metadata_controls_transfers_and_needs_an_administrator() {
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node = node.flag("--allow-transfer", "192.0.2.1");
    node.save(ORIGIN, ZONE);
    node.start();
    node.told(&["block", "ads.example"]);
    let [admin, editor, weak] =
        ["admin", "edit", "records"].map(|scope| node.told(&["token", "add", scope, "--scope", scope]));
    let (path, transfers) = (format!("/zones/{ORIGIN}./metadata/ALLOW-AXFR-FROM"), || {
        dig(node.dns, &[ORIGIN, "AXFR"]).contains("XFR size")
    });
    let put = format!(r#"PUT {path} {{"metadata": ["127.0.0.1"]}}"#);
    for (token, request, status, is_open) in
        [(&editor, &put, "403", false), (&admin, &put, "200", true), (&admin, &format!("DELETE {path}"), "204", false)]
    {
        assert_eq!((send(&url, token, request).0.as_str(), transfers()), (status, is_open), "{request}");
    }
    assert_eq!(send(&url, &weak, "GET /zones").1.as_array().map(Vec::len), Some(1), "rpz is not readable");
    let (_, error) = send(
        &url,
        &admin,
        r#"POST /zones {"name": "a.example.", "zone": "$TTL 5\n@ SOA a. b. 1 2 3 4 5\n@ NS a.\nwww A x\n"}"#,
    );
    assert!(word(&error["error"]).contains("line 4"), "{error}");
}
