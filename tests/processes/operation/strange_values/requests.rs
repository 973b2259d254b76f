//! The requests of the HTTP interface, with their paths, parameters and bodies.

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Map, Value, json};
use ureq::Agent;

use super::values::Values;
use crate::support::harness::*;

/// How often each request is made.
const TIMES: usize = 60;
/// No request with these values takes as long.
const MOST_TIME: Duration = Duration::from_secs(100);

struct Client<'t> {
    agent: Agent,
    base: String,
    token: String,
    values: &'t Values,
    /// The types in the document.
    schemas: Value,
}

/// Makes all of them, those last that delete zones. Returns what went wrong.
pub(super) fn try_all(node: &Node, values: &Values, rng: &mut StdRng) -> Vec<String> {
    let flag = node.flags.iter().position(|flag| flag == "--http").expect("it has an address");
    let config = ureq::Agent::config_builder().http_status_as_error(false).timeout_global(Some(MOST_TIME));
    // The node closes a connection after a body that a request does not take.
    let config = config.max_idle_connections(0).build();
    let mut client = Client {
        agent: Agent::new_with_config(config),
        base: format!("http://{}", node.flags[flag + 1]),
        token: format!("Bearer {}", node.told(&["token", "add", "strange-values", "--scope", "admin"]).trim()),
        values,
        schemas: Value::Null,
    };
    let document = client.send("get", "/v1/openapi.json", None).expect("the document").1;
    client.schemas = document["components"]["schemas"].clone();
    for origin in &values.origins {
        let text = "$TTL 60\n@ SOA ns.test. hostmaster.test. 1 2 3 4 5\n NS ns.test.\n";
        let path = format!("/v1/zones/{}/declare", escaped(origin));
        let body = json!({ "content": text }).to_string();
        let (status, answer) = client.send("post", &path, Some(body)).expect("an answer");
        assert_eq!(status, 200, "{answer}: {origin}");
    }
    let paths = document["paths"].as_object().expect("paths");
    let mut requests: Vec<(&str, &str, Value)> = paths
        .iter()
        .flat_map(|(path, methods)| {
            let methods = methods.as_object().expect("methods").iter();
            methods.map(move |(method, operation)| (method.as_str(), path.as_str(), operation.clone()))
        })
        .collect();
    // The API of PowerDNS has a description of its own.
    let of_powerdns =
        grapevine_daemon::features::route_table().into_iter().filter(|(_, path)| path.starts_with("/api"));
    let of_powerdns = Vec::from_iter(of_powerdns.map(|(method, path)| (method.to_lowercase(), path)));
    requests.extend(of_powerdns.iter().map(|(method, path)| (method.as_str(), *path, Value::Null)));
    requests.sort_by_key(|(method, path, _)| *method == "delete" || path.ends_with("/delete"));
    let mut problems = Vec::new();
    for (method, path, operation) in requests {
        for _ in 0..rounds(TIMES) {
            problems.extend(client.try_one(method, path, &operation, rng));
        }
    }
    problems
}

/// The text in a URL. Clients refuse longer ones.
fn escaped(text: &str) -> String {
    utf8_percent_encode(&text.chars().take(5000).collect::<String>(), NON_ALPHANUMERIC).to_string()
}

impl Client<'_> {
    /// What is wrong with the answer to a request.
    fn try_one(&self, method: &str, path: &str, operation: &Value, rng: &mut StdRng) -> Option<String> {
        let mut url = String::new();
        for part in path.split_inclusive('}') {
            let (before, name) = part.split_once('{').unwrap_or((part, ""));
            url += before;
            if !name.is_empty() {
                url += &escaped(&self.values.of(&format!("{{{name}"), rng));
            }
        }
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        for (index, parameter) in parameters.filter(|parameter| parameter["in"] == "query").enumerate() {
            let name = word(&parameter["name"]);
            // Without a time, some requests wait for a minute.
            if parameter["required"] == true || name == "timeout" || rng.random_ratio(1, 3) {
                url.push(if index == 0 || !url.contains('?') { '?' } else { '&' });
                url += &format!("{name}={}", escaped(&self.values.of(&name, rng)));
            }
        }
        let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
        let is_fitting = !schema.is_null() && rng.random_ratio(7, 8);
        let body = if is_fitting { self.body(schema, "", 0, rng).to_string() } else { strange_body(rng) };
        let problem = match self.send(method, &url, (method != "get").then(|| body.clone())) {
            Ok((status, _)) if status < 500 => return None,
            Ok((status, answer)) => format!("{status} {answer}"),
            // The node refuses a body beyond its limit without reading the rest.
            Err(error) if body.len() > 1 << 16 && error.contains("Broken pipe") => return None,
            Err(error) => error,
        };
        Some(format!("{problem:.1000} after {method} {url:.1000} {body:.1000}"))
    }

    /// The status and the answer. Without one, the handler has panicked or waits for ever.
    fn send(&self, method: &str, path: &str, body: Option<String>) -> Result<(u16, Value), String> {
        let url = format!("{}{path}", self.base);
        let request = ureq::http::Request::builder().method(method.to_ascii_uppercase().as_str()).uri(&url);
        let request = request.header("Authorization", &self.token).header("Content-Type", "application/json");
        let request = request.body(body.unwrap_or_default()).expect("a request");
        let answer = self.agent.run(request).map_err(|error| error.to_string())?;
        let status = answer.status().as_u16();
        let kind = answer.headers().get("content-type").and_then(|kind| kind.to_str().ok()).unwrap_or_default();
        if !kind.contains("json") {
            return Ok((status, Value::Null));
        }
        let text = answer.into_body().read_to_string().map_err(|error| error.to_string())?;
        Ok((status, serde_json::from_str(&text).map_err(|error| format!("{error}: {text}"))?))
    }

    /// A value of this type.
    fn body(&self, schema: &Value, name: &str, depth: usize, rng: &mut StdRng) -> Value {
        if let Some(reference) = schema["$ref"].as_str() {
            let name = reference.rsplit('/').next().unwrap_or_default();
            return self.body(&self.schemas[name], name, depth + 1, rng);
        }
        for choice in ["oneOf", "anyOf", "allOf", "enum"] {
            if let Some(parts) = schema[choice].as_array() {
                let part = parts.choose(rng).expect("there are some");
                return if choice == "enum" { part.clone() } else { self.body(part, name, depth + 1, rng) };
            }
        }
        let kind = match &schema["type"] {
            // The other one is `null`.
            Value::Array(kinds) => kinds[usize::from(rng.random_ratio(1, 5))].as_str(),
            kind => kind.as_str(),
        };
        match kind.unwrap_or_default() {
            "object" => {
                let mut object = Map::new();
                for (key, inner) in schema["properties"].as_object().into_iter().flatten() {
                    let is_required = schema["required"].as_array().is_some_and(|keys| keys.iter().any(|it| it == key));
                    if is_required || rng.random_ratio(3, 4) {
                        object.insert(key.clone(), self.body(inner, key, depth + 1, rng));
                    }
                }
                Value::Object(object)
            }
            "array" if depth < 8 => {
                let length = *[0, 1, 1, 2, 100].choose(rng).expect("there are some");
                (0..length).map(|_| self.body(&schema["items"], name, depth + 1, rng)).collect()
            }
            "array" => json!([]),
            "integer" | "number" => [json!(0), json!(1), json!(u16::MAX), json!(u32::MAX), json!(u64::MAX), json!(-1)]
                .choose(rng)
                .expect("there are some")
                .clone(),
            "boolean" => json!(rng.random_ratio(1, 2)),
            "null" => Value::Null,
            _ => {
                // The description lists the words that have a meaning: `nsec` or `nsec3`.
                let words = schema["description"].as_str().unwrap_or_default().split('`').skip(1).step_by(2);
                let word = words.collect::<Vec<_>>().choose(rng).filter(|_| rng.random_ratio(2, 3)).copied();
                json!(word.map_or_else(|| self.values.of(name, rng), str::to_owned))
            }
        }
    }
}

/// A body that no request takes.
fn strange_body(rng: &mut StdRng) -> String {
    let deep = "[".repeat(100_000);
    let objects = r#"{"a":"#.repeat(10_000);
    let bodies = ["", " ", "null", "[]", "{}", "0", "1e999", "\"\\ud800\"", "{\"a\":1,\"a\":2}", "x", &deep, &objects];
    (*bodies.choose(rng).expect("there are some")).to_owned()
}
