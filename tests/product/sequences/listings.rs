//! Reads the facts of a node from its API.

use std::collections::BTreeMap;

use serde_json::Value;

use super::facts::{Facts, ODD_TTL};
use super::model;
use crate::world::Node;

/// The catalog zone that the cluster produces. The nodes write it, apart from the properties.
pub(super) const CATALOG: &str = "cat.example.";

/// The name of a property of `z0.example` in it.
const PROPERTY: &str = "group.443103e00cecb204d77a.zones";

#[derive(Default)]
pub(super) struct Listings {
    /// Whether a client of the PowerDNS API can have left comments and metadata.
    pub(super) has_powerdns: bool,
    pub(super) has_dnssec: bool,
    /// Whether groups and devices can exist without the zone `rpz`.
    pub(super) removes_policy_zone: bool,
    /// Every token that was issued, with its name.
    pub(super) tokens: Vec<(String, String)>,
    /// The records of each version of a zone as `OWNER TYPE`, TTL and data, without the view in the owner.
    records: BTreeMap<String, Vec<[String; 3]>>,
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// A name and its view, or an empty string.
pub(super) fn split_view(name: &str) -> (&str, &str) {
    name.split_once('@').map_or((name, ""), |(name, view)| (name, view.trim_end_matches('.')))
}

impl Listings {
    pub(super) fn read(&mut self, node: &Node) -> Facts {
        let mut facts = Facts::default();
        for row in items(&node.get("/v1/tables/secondary")) {
            facts.put("secondary", text(&row["key"]), "", "");
        }
        for row in items(&node.get("/v1/tables/catalog-zone")) {
            facts.put("catalog", text(&row["key"]), "", "");
        }
        let zones = node.get("/v1/zones");
        items(&zones).for_each(|zone| self.zone(node, zone, &mut facts));
        if !facts.has("zone", "z0.example.") {
            // A job removes the properties of a zone some time after it.
            facts.0.retain(|fact| fact.table != "property");
        }
        if self.has_dnssec {
            items(&node.get("/v1/signed")).for_each(|zone| signing(zone, &mut facts));
        }
        if self.removes_policy_zone || items(&zones).any(|zone| zone["origin"] == "rpz.") {
            blocking(node, &mut facts);
        }
        views_and_local_names(node, &mut facts);
        settings(node, &mut facts);
        self.access(node, &mut facts);
        model::add_composed_records(&mut facts);
        facts
    }

    fn zone(&mut self, node: &Node, zone: &Value, facts: &mut Facts) {
        let origin = text(&zone["origin"]);
        let version = format!("{origin} {} {}", zone["incarnation"], zone["digest"]);
        let records = self.records.entry(version).or_insert_with(|| {
            let key = |row: &Value| format!("{} {}", split_view(text(&row["name"])).0, text(&row["rtype"]));
            let rows = node.get(&format!("/v1/zones/{origin}/records"));
            items(&rows["rows"])
                .map(|row| [key(row), row["ttl"].to_string(), text(&row["data"]).replace('"', "")])
                .collect()
        });
        if zone["private"] == true {
            facts.put("private", origin, "", "");
        }
        let is_secondary = zone["mirrored"] == true;
        let group = origin.strip_suffix(".group.").or((origin == "rpz.").then_some(""));
        for [key, ttl, data] in records.iter() {
            if ttl == ODD_TTL {
                facts.put("ttl", origin, key, ttl);
            }
            let in_zone = key.strip_suffix(&format!(".{origin} CNAME")).filter(|name| !name.starts_with('*'));
            match (group, in_zone) {
                (Some(group), Some(name)) => {
                    facts.put("rule", group, name, if data == "." { "block" } else { "allow" })
                }
                (Some(_), None) => {}
                _ if is_secondary || origin.ends_with(".list.") => facts.put("fetched", origin, key, data),
                _ if key.starts_with(PROPERTY) => facts.put("property", "z0.example.", "", data),
                _ if origin.starts_with(CATALOG) || origin.contains(".catalog.invalid.") => {}
                _ if key.ends_with(" SOA") => facts.put("zone", origin, "", ""),
                _ => facts.put("record", origin, key, data),
            }
        }
        if self.has_powerdns && origin.starts_with('z') && !origin.contains('@') && !is_secondary {
            let path = format!("/api/v1/servers/localhost/zones/{origin}");
            for rrset in items(&node.get(&path)["rrsets"]) {
                let key = format!("{} {}", text(&rrset["name"]), text(&rrset["type"]));
                items(&rrset["comments"]).for_each(|it| facts.put("comment", origin, &key, text(&it["content"])));
            }
            for kind in items(&node.get(&format!("{path}/metadata"))).filter(|it| it["kind"] == "X-NOTE") {
                items(&kind["metadata"]).for_each(|value| facts.put("metadata", origin, "", text(value)));
            }
        }
    }

    fn access(&self, node: &Node, facts: &mut Facts) {
        items(&node.get("/v1/tsig")).for_each(|key| facts.put("key", text(&key["name"]), "", text(&key["secret"])));
        items(&node.get("/v1/access")).for_each(|rule| facts.put("access", "", "", text(rule)));
        for user in items(&node.get("/v1/tables/user")) {
            facts.put("user", text(&user["key"]), "", "");
        }
        if facts.has_any("user") {
            items(&node.get("/v1/people"))
                .for_each(|it| facts.put("user", text(&it["name"]), "scope", text(&it["rights"])));
        }
        for (name, secret) in &self.tokens {
            if accepts(node, ("authorization", &format!("Bearer {secret}"))) {
                facts.put("token", name, "", secret);
            }
        }
    }
}

/// Whether a node accepts the credential in this header.
pub(super) fn accepts(node: &Node, header: (&str, &str)) -> bool {
    node.http("GET", "/v1/session", &[header], "").body.contains("\"who\":\"")
}

fn signing(zone: &Value, facts: &mut Facts) {
    let origin = text(&zone["zone"]);
    facts.put("signed", origin, "", "");
    if zone["step"]["kind"] == "ending" {
        facts.put("signed", origin, "ending", "");
    }
    if items(&zone["keys"]).filter(|key| key["named"] == true && key["state"] == "next").count() > 1 {
        facts.put("signed", origin, "several new keys", "");
    }
}

fn blocking(node: &Node, facts: &mut Facts) {
    let blocking = node.get("/v1/blocking");
    for group in items(&blocking["groups"]) {
        let name = text(&group["name"]);
        facts.put("group", name, "", "");
        if group["exempt"] == true {
            facts.put("group", name, "exempt", "");
        }
        for client in items(&group["clients"]).chain(items(&group["devices"])) {
            facts.put("member", name, "", text(client).trim_end_matches("/32"));
        }
    }
    for list in items(&blocking["lists"]) {
        let name = text(&list["name"]);
        facts.put("list", name, "source", text(&list["source"]).rsplit('/').next().unwrap_or_default());
        items(&list["groups"]).for_each(|group| facts.put("list", name, "group", text(group)));
        if list["enabled"] == false {
            facts.put("list", name, "disabled", "");
        }
    }
    items(&blocking["active_pauses"]).for_each(|pause| facts.put("pause", text(&pause["group"]), "", ""));
    for rule in items(&blocking["device_rules"]) {
        let effect = if rule["allow"] == true { "allow" } else { "block" };
        facts.put("device-rule", text(&rule["device"]), text(&rule["name"]), effect);
    }
    for device in items(&node.get("/v1/tables/device")) {
        items(&device["fields"]["addresses"]).for_each(|it| facts.put("device", text(&device["key"]), "", text(it)));
    }
}

fn views_and_local_names(node: &Node, facts: &mut Facts) {
    for view in items(&node.get("/v1/views")["views"]) {
        facts.put("view", text(&view["name"]), "", "");
        items(&view["networks"]).for_each(|it| facts.put("view", text(&view["name"]), "network", text(it)));
    }
    let local = node.get("/v1/local");
    for record in items(&local["records"]) {
        let ((name, view), data) = (split_view(text(&record["name"])), text(&record["data"]).replace('"', ""));
        let (rtype, data) = data.split_once(' ').expect("a type and data");
        facts.put("local", view, &format!("{name} {rtype}"), data);
    }
    for domain in items(&local["domains"]) {
        let (name, view) = split_view(text(&domain["name"]));
        facts.put("domain", view, name, text(&domain["mode"]));
    }
}

/// The settings with non-default values. The elements of a list are separate facts.
fn settings(node: &Node, facts: &mut Facts) {
    const OBSERVED: [&str; 7] = [
        "devices.domain",
        "resolver.dns64",
        "resolver.no-ipv6",
        "resolver.routes",
        "resolver.blocked",
        "dns.rrl.slip",
        "dns.rrl.exempt",
    ];
    const DEFAULTS: [&str; 4] = ["", "false", "nxdomain", "2"];
    if items(&node.get("/v1/settings/log")).next().is_none() {
        return;
    }
    for setting in items(&node.get("/v1/settings")["settings"]).filter(|it| OBSERVED.contains(&text(&it["key"]))) {
        let values = text(&setting["value"]).replace(['[', ']', '"'], "");
        for value in values.split(", ").filter(|value| !DEFAULTS.contains(value)) {
            facts.put("setting", text(&setting["key"]), "", value);
        }
    }
}
