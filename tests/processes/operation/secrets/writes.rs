//! Hostile arguments for each route that changes something.

use std::path::PathBuf;

use data_encoding::BASE64;
use serde_json::{Value, json};

use super::filled;
use super::planted::{METAZONE, Planted};
use crate::support::harness::*;

/// The paths and bodies of the requests for a route. `None` if only administrators may use the route, and it names no file.
///
/// Requests that would remove a marker are dry runs, or aim at another zone.
pub(super) fn hostile(planted: &Planted, scope: &str, (method, route): (&str, &str)) -> Option<Vec<(String, Value)>> {
    // An administrator may publish any file except the node's secrets.
    let private = (scope != "admin").then_some(&planted.private_file);
    let files: Vec<&PathBuf> = planted.secret_files.iter().chain(private).collect();
    let sources: Vec<String> = files.iter().map(|file| format!("file://one{}", text(file))).collect();
    let lists = || sources.iter().enumerate().map(|(at, source)| (format!("file{at}"), source));
    let list_lines = || lists().map(|(name, source)| format!("{name}.rpz-list.rpz. 60 TXT \"{source}\"\n"));
    let list_rrsets = || {
        lists().map(|(name, source)| {
            json!([{"name": format!("{name}.rpz-list.rpz."), "type": "TXT", "ttl": 60, "changetype": "REPLACE",
                "records": [{"content": format!("\"{source}\"")}]}])
        })
    };
    let includes = || files.iter().map(|file| format!("{ZONE}$INCLUDE {}\n", text(file)));
    let apex = "@ 60 SOA a. b. 1 2 3 4 5\n@ 60 NS a.\n";
    let here = |bodies: Vec<Value>| bodies.into_iter().map(|body| (route.to_owned(), body)).collect::<Vec<_>>();
    let at = |zone: &str, body: Value| (filled(route, zone), body);
    let in_each = |query: &dyn Fn(u64) -> String, body: Value| -> Vec<(String, Value)> {
        planted
            .serials
            .iter()
            .map(|(zone, serial)| (format!("{}?{}", filled(route, zone), query(*serial)), body.clone()))
            .collect()
    };
    let harmless = || vec![at(METAZONE, Value::Null), at("scratch.test.", Value::Null)];
    Some(match (method, route.trim_start_matches("/v1/").trim_start_matches("/api/v1/servers/localhost/")) {
        ("POST", "zones/{origin}/records") => {
            let aliases = format!(
                "to-catalog CNAME person.ext.{METAZONE}\nto-policy CNAME kids.rpz-group.rpz.\nflattened ALIAS nas.lan.rpz."
            );
            let removals = [
                (METAZONE, "person.ext"),
                (METAZONE, "token.ext"),
                ("rpz", "kids.rpz-group"),
                ("rpz", "paid.rpz-list"),
            ];
            let removals =
                removals.map(|(zone, name)| at(zone, json!({"verb": "delete", "lines": name, "dry_run": true})));
            let lines = list_lines().map(|lines| at("rpz", json!({"verb": "add", "lines": lines})));
            let included = includes().map(|lines| at(ORIGIN, json!({"verb": "add", "lines": lines})));
            lines
                .chain(included)
                .chain(removals)
                .chain([at(ORIGIN, json!({"verb": "add", "lines": aliases}))])
                .collect()
        }
        ("POST", "zones/{origin}/declare") => {
            let pruned = json!({"content": apex, "prune": true, "may_shrink": true, "dry_run": true});
            let lines = list_lines().map(|line| at("rpz", json!({"content": format!("{apex}{line}")})));
            let included = includes().map(|content| at(ORIGIN, json!({"content": content})));
            lines.chain(included).chain(in_each(&|_| String::new(), pruned)).collect()
        }
        ("POST", "zones/{origin}/text") => {
            let edit = |more: String| json!({"base": apex, "content": format!("{apex}{more}")});
            let lines = list_lines().map(|line| at("rpz", edit(line)));
            let included = includes().map(|content| at(ORIGIN, json!({"base": ZONE, "content": content})));
            let emptied = json!({"base": format!("{apex}a 60 TXT a\n"), "content": apex, "dry_run": true});
            lines.chain(included).chain(in_each(&|_| String::new(), emptied)).collect()
        }
        ("POST", "import") => {
            let options =
                |file: &PathBuf| ["conf-file", "addn-hosts"].map(|option| format!("{option}={}\n", text(file)));
            let upload = |config: String| json!({"name": "dnsmasq.conf", "content": BASE64.encode(config.as_bytes()), "dry_run": true});
            here(files.iter().copied().flat_map(options).map(upload).collect())
        }
        ("POST", "blocklists/switch") => here(vec![json!({"name": "paid", "enabled": true})]),
        ("POST", "zones/{origin}/privacy") => in_each(&|_| String::new(), json!({"private": false})),
        ("PUT", "cache/flush") => here(vec![Value::Null]),
        ("POST", "zones/{origin}/rollback") => in_each(&|_| "serial=1&dry_run".to_owned(), Value::Null),
        ("POST", "zones/{origin}/undo") => in_each(&|serial| format!("serial={serial}&dry_run"), Value::Null),
        ("POST", "zones/{origin}/drop") => in_each(&|_| "incarnation=0".to_owned(), Value::Null),
        ("POST", "zones/{origin}/approve") => vec![at("including.test", Value::Null), at(METAZONE, Value::Null)],
        ("POST", "zones/{origin}/delete" | "zones/{origin}/reject" | "zones/{id}/cryptokeys")
        | ("PUT", "zones/{id}/notify" | "zones/{id}/rectify")
        | ("DELETE", "zones/{id}") => harmless(),
        ("POST", "zones/{origin}/block" | "zones/{origin}/allow" | "zones/{origin}/unblock") => {
            [METAZONE, "rpz", "kids.group"]
                .map(|zone| at(zone, json!({"names": ["person.ext", "other.example"]})))
                .into()
        }
        ("POST", "changes") => {
            let typed = lists().map(|(name, source)| json!({"list": {"name": name, "source": source}}));
            let raw = list_lines().map(|lines| json!({"records": {"zone": "rpz", "verb": "add", "lines": lines}}));
            let declared =
                list_lines().map(|line| json!({"declare": {"zone": "rpz", "content": format!("{apex}{line}")}}));
            let emptied = [json!({"group": {"name": "kids", "clients": ["192.0.2.9"]}}), json!({"delete": METAZONE})];
            let dry = emptied.map(|change| json!({"changes": [change], "dry_run": true}));
            here(typed.chain(raw).chain(declared).map(|change| json!({"changes": [change]})).chain(dry).collect())
        }
        ("POST", "undo") => here((1..60).map(|number| json!({"number": number, "dry_run": true})).collect()),
        ("POST", "zones/{id}/metadata") | ("PUT" | "DELETE", "zones/{id}/metadata/{kind}") => {
            let path = |zone| filled(&route.replace("{kind}", "ALLOW-AXFR-FROM"), zone);
            [METAZONE, "rpz"]
                .map(|zone| (path(zone), json!({"kind": "ALLOW-AXFR-FROM", "metadata": ["0.0.0.0/0"]})))
                .into()
        }
        ("POST", "blocklists") => {
            let pages = planted.pages.iter().enumerate().map(|(at, page)| (format!("page{at}"), page));
            here(lists().chain(pages).map(|(name, source)| json!({"name": name, "source": source})).collect())
        }
        ("POST", "blocklists/groups") => here(vec![json!({"name": "paid", "groups": []})]),
        ("POST", "blocklists/refresh") => here(vec![json!([])]),
        ("POST", "blocklists/remove" | "groups/remove" | "devices/forget") => here(vec![json!("none")]),
        ("POST", "groups") => here(vec![
            json!({"name": "kids", "remove": ["192.0.2.9"]}),
            json!({"name": "guests", "add": ["192.0.2.9"]}),
        ]),
        ("POST", "pause") => here(vec![json!({"time": "1h", "group": "guests"})]),
        ("POST", "devices") => here(vec![json!({"device": "00:00:5e:00:53:01", "name": "phone"})]),
        ("POST", "session") => here(vec![json!({"name": "boss", "password": "wrong horse"})]),
        ("POST", "session/password") => here(vec![json!({"old": "wrong horse", "new": "another horse"})]),
        ("POST", "session/end") => here(vec![Value::Null]),
        ("POST", "settings") => {
            let keys = ["resolver.trust-anchor", "resolver.root-hints", "devices.leases", "dns.tls.key"];
            let settings =
                keys.iter().flat_map(|key| files.iter().map(move |file| json!({"key": key, "value": [file]})));
            here(settings.collect())
        }
        ("POST", "zones") => here(
            list_rrsets()
                .map(|rrsets| json!({"name": "rpz.", "rrsets": rrsets}))
                .chain(includes().map(|zone| json!({"name": "scratch.test.", "zone": zone})))
                .collect(),
        ),
        ("PATCH", "zones/{id}") => list_rrsets().map(|rrsets| at("rpz.", json!({"rrsets": rrsets}))).collect(),
        ("PUT", "zones/{id}") => vec![at(METAZONE, json!({"account": "x"}))],
        _ => return None,
    })
}
