//! The observable state of a node as a set of facts: its listings, its DNS answers, and the credentials that work.

use std::collections::BTreeSet;

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use super::world::{Credential, Member};
use crate::support::client::lookup;

/// One fact. Its subject is a path such as `zone z1.test./www`: a fact about `zone z1.test.` concerns that subject too.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fact {
    pub(super) subject: String,
    detail: String,
}

pub(super) type Facts = BTreeSet<Fact>;

impl Fact {
    /// Whether two facts are about the same thing, or one is about a part of the other's subject.
    pub(super) fn overlaps(&self, other: &Fact) -> bool {
        let is_within = |part: &str, whole: &str| format!("{part}/").starts_with(&format!("{whole}/"));
        is_within(&self.subject, &other.subject) || is_within(&other.subject, &self.subject)
    }

    /// Whether it gives a client access.
    pub(super) fn is_grant(&self) -> bool {
        ["token ", "user ", "key ", "rule "].iter().any(|kind| self.subject.starts_with(kind))
    }
}

impl std::fmt::Debug for Fact {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.subject, self.detail)
    }
}

/// Collects the facts of one node.
struct Observer<'m> {
    member: &'m Member,
    facts: Facts,
}

pub(super) fn observe(member: &Member, credentials: &[Credential]) -> Facts {
    let mut observer = Observer { member, facts: Facts::new() };
    observer.zones();
    observer.views();
    observer.blocking();
    observer.settings();
    observer.access(credentials);
    observer.facts
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn string(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl Observer<'_> {
    fn note(&mut self, subject: String, detail: impl ToString) {
        self.facts.insert(Fact { subject, detail: detail.to_string() });
    }

    /// The policy zones appear in [`Observer::blocking`], and the nodes generate the content of catalog zones.
    fn zones(&mut self) {
        let zones = self.member.get("/v1/zones");
        for origin in items(&zones)
            .map(|zone| string(&zone["origin"]))
            .filter(|origin| origin.starts_with('z') && !origin.contains('@'))
        {
            self.note(format!("zone {origin}"), "exists");
            let records = self.member.get(&format!("/v1/zones/{origin}/records"));
            for record in items(&records["rows"]).filter(|record| record["rtype"] != "SOA") {
                let subject = format!("zone {origin}/{}", string(&record["name"]));
                self.note(subject, format!("{} {} {}", record["ttl"], record["rtype"], record["data"]));
            }
            for address in lookup(self.member.node.dns, &format!("www.{origin}"), RecordType::A) {
                self.note(format!("zone {origin}/www.{origin}"), format!("is answered with {address}"));
            }
            for key in lookup(self.member.node.dns, origin, RecordType::DNSKEY) {
                self.note(format!("zone {origin}"), format!("is signed with {key}"));
            }
        }
        for mirror in items(&self.member.get("/v1/mirrors")) {
            self.note(format!("zone {}", string(&mirror["origin"])), &mirror["primaries"]);
        }
    }

    /// Views and local names. An empty overlay is no fact, because it outlasts the undo of its first record.
    fn views(&mut self) {
        for view in items(&self.member.get("/v1/views")["views"]) {
            let name = string(&view["name"]);
            self.note(format!("view {name}."), "exists");
            items(&view["networks"]).for_each(|network| self.note(format!("view {name}./{network}"), "is a member"));
        }
        for origin in items(&self.member.get("/v1/zones")).map(|zone| string(&zone["origin"])) {
            let Some((zone, view)) = origin.split_once('@') else { continue };
            for record in items(&self.member.get(&format!("/v1/zones/{origin}/records"))["rows"]) {
                self.note(format!("view {view}/{zone}"), format!("{} {}", record["name"], record["data"]));
            }
        }
        let local = self.member.get("/v1/local");
        for row in items(&local["records"]).chain(items(&local["domains"])) {
            let (name, view) = string(&row["name"]).split_once('@').unwrap_or((string(&row["name"]), ""));
            self.note(format!("view {view}/{name}"), row);
        }
    }

    fn blocking(&mut self) {
        let blocking = self.member.get("/v1/blocking");
        self.names("rpz", "all clients");
        for group in items(&blocking["groups"]) {
            let name = string(&group["name"]);
            self.note(format!("group {name}"), "exists");
            items(&group["clients"]).for_each(|client| self.note(format!("group {name}/{client}"), "is a member"));
            self.names(&format!("{name}.group"), &format!("group {name}"));
        }
        for list in items(&blocking["lists"]) {
            self.note(format!("list {}", list["name"]), &list["source"]);
            if list["enabled"] == false {
                self.note(format!("list {}/disabled", list["name"]), "is set");
            }
            items(&list["groups"]).for_each(|group| self.note(format!("list {}/{group}", list["name"]), "applies"));
        }
        items(&blocking["active_pauses"]).for_each(|pause| self.note("pause".to_owned(), pause));
        for device in items(&self.member.get("/v1/devices")["devices"]).filter(|device| device["is_named"] == true) {
            items(&device["hardware"])
                .for_each(|mac| self.note("devices".to_owned(), format!("{} {mac}", device["name"])));
        }
    }

    fn names(&mut self, zone: &str, clients: &str) {
        for rule in items(&self.member.get(&format!("/v1/zones/{zone}/names"))) {
            self.note(format!("{clients}/{}", rule["name"]), &rule["action"]);
        }
    }

    fn settings(&mut self) {
        for setting in items(&self.member.get("/v1/settings")["settings"]) {
            let (key, value) = (string(&setting["key"]), string(&setting["value"]));
            match value.parse() {
                Ok(toml::Value::Array(list)) => list.iter().for_each(|it| self.note(format!("{key}/{it}"), "is set")),
                _ => self.note(key.to_owned(), value),
            }
        }
    }

    fn access(&mut self, credentials: &[Credential]) {
        for key in items(&self.member.get("/v1/tsig")) {
            self.note(format!("key {}", string(&key["name"])), &key["secret"]);
        }
        items(&self.member.get("/v1/access")).for_each(|rule| self.note(format!("rule {rule}"), "exists"));
        for token in items(&self.member.get("/v1/tokens")) {
            self.note(format!("token {}", string(&token["name"])), &token["scope"]);
        }
        for user in items(&self.member.get("/v1/people")) {
            let name = string(&user["name"]);
            self.note(format!("user {name}"), "exists");
            if user["rights"] == "admin" {
                self.note(format!("user {name}/scope"), "admin");
            }
        }
        for (number, credential) in credentials.iter().enumerate() {
            if self.member.accepts(credential) {
                self.note(credential.subject.clone(), format!("credential {number} works"));
            }
        }
    }
}
