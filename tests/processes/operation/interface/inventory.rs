//! The lists: one item a line, as `option zone wait --timeout VALUE` or `json zones .serial number`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::help::Commands;
use super::work::Worked;
use crate::support::harness::*;

/// Everything that scripts can use.
#[derive(Debug, Default)]
pub(super) struct Inventory {
    items: BTreeSet<String>,
    /// The kinds of each value in JSON, by command and path.
    kinds: BTreeMap<String, BTreeSet<String>>,
}

impl Inventory {
    pub(super) fn of(lines: impl IntoIterator<Item = String>) -> Inventory {
        let mut inventory = Inventory::default();
        for line in lines {
            match line.rsplit_once(' ') {
                Some((path, kinds)) if path.starts_with("json ") => {
                    inventory.kinds.entry(path.to_owned()).or_default().extend(kinds.split('|').map(ToOwned::to_owned));
                }
                _ => drop(inventory.items.insert(line)),
            }
        }
        inventory
    }

    /// All lines in order.
    pub(super) fn lines(&self) -> Vec<String> {
        let kinds = |kinds: &BTreeSet<String>| kinds.iter().cloned().collect::<Vec<_>>().join("|");
        let json = self.kinds.iter().map(|(path, found)| format!("{path} {}", kinds(found)));
        let lines: BTreeSet<String> = self.items.iter().cloned().chain(json).collect();
        lines.into_iter().collect()
    }

    /// Whether a script that uses this item still works. A value in JSON must keep its kind. It may be `null` only if it
    /// could be before.
    pub(super) fn keeps(&self, line: &str) -> bool {
        let Some((path, before)) = line.rsplit_once(' ').filter(|_| line.starts_with("json ")) else {
            // An argument that is not required any more still takes what scripts give.
            let optional = line.replace(" required", " optional");
            return self.items.contains(line) || line.starts_with("argument ") && self.items.contains(&optional);
        };
        let Some(now) = self.kinds.get(path) else { return false };
        let before: BTreeSet<String> = before.split('|').map(ToOwned::to_owned).collect();
        let is_value = |kind: &&String| *kind != "null";
        let was_only_null = !before.iter().any(|kind| is_value(&kind));
        was_only_null || now.is_subset(&before) && now.iter().any(|kind| is_value(&kind))
    }
}

/// Lists the present program. `promised` has the routes of released versions, which are tried too.
pub(super) fn take<'a>(promised: impl Iterator<Item = &'a String>) -> Inventory {
    let commands = Commands::read();
    let worked = Worked::with(&commands);
    let mut lines = commands.items();
    lines.extend(worked.items.iter().cloned());
    settings(&worked, &mut lines);
    routes(&worked, promised, &mut lines);
    schemas(&worked, &mut lines);
    metrics(&worked, &mut lines);
    log_fields(&worked, &mut lines);
    lines.push(format!("exit serve, SIGTERM {}", worked.stop()));
    Inventory::of(lines)
}

/// The settings with their types. `local-config show` prints those without a value as comments.
fn settings(worked: &Worked, lines: &mut Vec<String>) {
    let config: Value = serde_json::from_str(&worked.told(&["local-config", "show", "--json"])).expect("JSON");
    let mut tables = vec![(String::new(), &config)];
    while let Some((path, value)) = tables.pop() {
        match value.as_object() {
            Some(table) => {
                let of = |key: &String| if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
                tables.extend(table.iter().map(|(key, value)| (of(key), value)));
            }
            None => lines.push(format!("config {path} {}", kind_of(value))),
        }
    }
    let mut table = String::new();
    for line in worked.told(&["local-config", "show"]).lines() {
        if let Some(name) = line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
            table = format!("{name}.");
        } else if let Some((key, _)) = line.strip_prefix("# ").and_then(|line| line.split_once(" =  # not set")) {
            lines.push(format!("config {table}{key} unset"));
        }
    }
}

/// The routes with their methods, which the server lists if a request has another one.
fn routes<'a>(worked: &Worked, promised: impl Iterator<Item = &'a String>, lines: &mut Vec<String>) {
    let written = grapevine_daemon::features::route_table().into_iter().map(|(_, path)| path);
    let known = promised.filter_map(|line| line.strip_prefix("http ")?.split(' ').nth(1).map(ToOwned::to_owned));
    let routes: BTreeSet<String> = written.map(without_names).chain(known).collect();
    for route in routes {
        for method in worked.methods(&route.replace("{}", "x")) {
            lines.push(format!("http {method} {route}"));
        }
    }
}

/// `/v1/zones/{}` for `/v1/zones/{origin}`.
fn without_names(route: &str) -> String {
    let mut parts = route.split('{');
    let first = parts.next().unwrap_or_default().to_owned();
    first + &parts.map(|part| format!("{{{}", part.trim_start_matches(|c| c != '}'))).collect::<String>()
}

/// The parameters and the types of the HTTP interface, as its OpenAPI document has them.
fn schemas(worked: &Worked, lines: &mut Vec<String>) {
    let api = worked.get("/v1/openapi.json");
    let fields = |value: &Value| value.as_object().cloned().unwrap_or_default();
    for (route, operations) in fields(&api["paths"]) {
        for (method, operation) in fields(&operations) {
            for parameter in operation["parameters"].as_array().into_iter().flatten() {
                if parameter["in"] == "query" {
                    let (method, route) = (method.to_uppercase(), without_names(&route));
                    lines.push(format!("parameter {method} {route} {}", word(&parameter["name"])));
                }
            }
        }
    }
    let mut schemas: Vec<(String, Value)> = fields(&api["components"]["schemas"]).into_iter().collect();
    while let Some((name, schema)) = schemas.pop() {
        let parts = schema["allOf"].as_array().into_iter().flatten().filter(|part| part["$ref"].is_null());
        schemas.extend(parts.map(|part| (name.clone(), part.clone())));
        for (key, inner) in fields(&schema["properties"]) {
            let path = format!("{name}.{key}");
            lines.push(format!("schema {path} {}", type_of(&inner)));
            schemas.push((path, inner));
        }
    }
}

fn type_of(schema: &Value) -> String {
    if let Some(name) = schema["$ref"].as_str() {
        return name.rsplit('/').next().unwrap_or_default().to_owned();
    }
    for choice in ["oneOf", "anyOf", "allOf"] {
        if let Some(parts) = schema[choice].as_array() {
            let types: BTreeSet<String> = parts.iter().map(type_of).collect();
            return types.into_iter().collect::<Vec<_>>().join("|");
        }
    }
    let texts = |values: &Vec<Value>, between: &str| {
        let texts = values.iter().map(|value| value.as_str().map_or_else(|| value.to_string(), ToOwned::to_owned));
        texts.collect::<Vec<_>>().join(between)
    };
    match (&schema["enum"], &schema["type"]) {
        (Value::Array(values), _) => format!("enum:{}", texts(values, ",")),
        (_, Value::Array(types)) => texts(types, "|"),
        (_, Value::String(kind)) if kind == "array" => format!("array({})", type_of(&schema["items"])),
        (_, Value::String(kind)) => kind.clone(),
        _ => "any".to_owned(),
    }
}

/// The metrics with their labels and types.
fn metrics(worked: &Worked, lines: &mut Vec<String>) {
    let page = worked.told(&["metrics"]);
    let types: BTreeMap<&str, &str> =
        page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')).collect();
    let mut labels: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for line in page.lines().filter(|line| !line.starts_with('#')) {
        let (sample, _) = line.rsplit_once(' ').expect("a value");
        let (name, found) = sample.split_once('{').unwrap_or((sample, ""));
        // Before each `="` is the name of a label, behind the end of the last value.
        let names = found.split("=\"").filter_map(|part| part.rsplit(['"', ',', '{']).next());
        let count = found.matches("=\"").count();
        labels.entry(name).or_default().extend(names.take(count));
    }
    let is_empty = |name: &&str| !labels.keys().any(|sample| sample.starts_with(*name));
    let empty: Vec<&str> = types.keys().copied().filter(is_empty).collect();
    for name in labels.keys().copied().chain(empty) {
        let family = ["_bucket", "_sum", "_count"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
        let kind = types.get(name).or(types.get(family)).copied().unwrap_or_default();
        let labels = labels.get(name).map_or_else(Vec::new, |labels| labels.iter().copied().collect());
        lines.push(format!("metric {name}{{{}}} {kind}", labels.join(",")).trim_end().to_owned());
    }
}

fn log_fields(worked: &Worked, lines: &mut Vec<String>) {
    for line in worked.log().lines() {
        if let Ok(Value::Object(fields)) = serde_json::from_str(line) {
            lines.extend(fields.keys().map(|key| format!("log {key}")));
        }
    }
}

/// The name of a value's type in JSON.
pub(super) fn kind_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}
