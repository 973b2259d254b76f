//! The OpenAPI document: a stock validator accepts it, and the server does what it says.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::support::cluster::Cluster;
use crate::support::harness::*;

/// A request with values for everything that it needs.
fn url_of(path: &str) -> String {
    let filled = path.replace("{origin}", ORIGIN).replace("{name}", "www.example.test");
    match path.rsplit('/').next() {
        Some("diff") => filled + "?from=2026010101",
        Some("wait") => filled + "?converged&timeout=5s",
        _ => filled,
    }
}

#[test]
#[ignore = "only with --all: runs an OpenAPI validator"]
fn the_server_does_what_its_openapi_document_says() {
    let cluster = Cluster::start_each(2, |_| vec!["--http".to_owned(), free_address().to_string()]);
    let node = &cluster.nodes[0];
    let flag = node.flags.iter().position(|flag| flag == "--http").expect("it has an address");
    let base = format!("http://{}", node.flags[flag + 1]);
    let token = node.told(&["token", "add", "test", "--scope", "admin"]);
    node.told(&["record", "add", ORIGIN, "one", "A", "192.0.2.81", "--wait", "all"]);
    node.told(&["record", "add", ORIGIN, "two", "A", "192.0.2.82", "--wait", "all"]);
    cluster.nodes[1].save(ORIGIN, "www A\n");
    until("the held file", || node.status()["held_elsewhere"][0].is_object());

    let config = ureq::Agent::config_builder().http_status_as_error(false).build();
    let agent = ureq::Agent::new_with_config(config);
    let fetch = |method: &str, path: &str, body: &Value| -> (u16, Value) {
        let (url, token) = (format!("{base}{}", url_of(path)), format!("Bearer {}", token.trim()));
        let answer = match method {
            "get" => agent.get(&url).header("Authorization", &token).call(),
            // A route without a body responds at once, and closes the connection if one is still on its way.
            _ if body.is_null() => agent.post(&url).header("Authorization", &token).send_empty(),
            _ => {
                agent.post(&url).header("Authorization", &token).content_type("application/json").send(body.to_string())
            }
        };
        let answer = answer.unwrap_or_else(|error| panic!("{url}: {error}"));
        let status = answer.status().as_u16();
        let text = answer.into_body().read_to_string().expect("text");
        (status, serde_json::from_str(&text).unwrap_or_else(|error| panic!("{url}: {error}: {text}")))
    };

    let document = fetch("get", "/v1/openapi.json", &Value::Null).1;
    let paths = document["paths"].as_object().expect("paths");
    let mut requests: Vec<(&str, &str, Value)> = paths
        .iter()
        .filter(|(_, methods)| methods["get"]["responses"]["200"]["content"]["application/json"].is_object())
        .map(|(path, _)| ("get", path.as_str(), Value::Null))
        .collect();
    let records = json!({ "verb": "add", "lines": "three 60 A 192.0.2.83", "wait": "all" });
    requests.extend([
        ("post", "/v1/zones/{origin}/records", records),
        ("post", "/v1/tokens", json!({ "name": "other", "scope": "edit:example.test" })),
        ("post", "/v1/tsig", json!({ "new": "deploy." })),
        ("post", "/v1/access/add", json!("example.test update deploy")),
        ("post", "/v1/invite", json!(60)),
        ("post", "/v1/members/{name}/forget", Value::Null),
        ("post", "/v1/pause", json!({ "time": "1m" })),
        ("post", "/v1/groups", json!({ "name": "kids", "clients": ["192.0.2.17"] })),
        ("post", "/v1/blocklists/refresh", json!([])),
        ("get", "/v1/tokens", Value::Null),
        ("get", "/v1/tsig", Value::Null),
        ("post", "/v1/zones/{origin}/delete", Value::Null),
    ]);
    let mut answers = String::new();
    for (method, path, body) in requests {
        let (status, body) = fetch(method, path, &body);
        answers.push_str(&format!("{}\n", json!([method, path, status, body])));
    }
    let successes = answers.matches(",200,").count();
    assert!(successes > 20, "only {successes} requests were answered");

    let file = node.home.join("openapi.json");
    fs::write(&file, document.to_string()).expect("the directory is ours");
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/processes/operation/openapi.py");
    let mut check = Command::new("python3");
    check.args([text(&script), text(&file)]).env("PYTHONPATH", installed_packages("openapi"));
    let mut check =
        check.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("python runs");
    check.stdin.take().expect("a pipe").write_all(answers.as_bytes()).expect("it reads");
    let checked = check.wait_with_output().expect("it ends");
    assert!(checked.status.success(), "{}", said(&checked));
}
