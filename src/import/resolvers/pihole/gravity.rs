//! The groups, lists and rules in Pi-hole's gravity database.
//!
//! In Pi-hole a client can be in several groups, and gets the rules of each. In Grapevine it is in one. So each
//! combination of groups becomes a group.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::net::{HardwareAddress, network};
use serde_json::Value;

use super::Backup;
use super::rows::Row;
use crate::resolvers::imported::Imported;
use crate::resolvers::rules::{Pattern, Rank, Scope};

/// The group of all clients that are in no other one.
const DEFAULT_GROUP: i64 = 0;

/// A new group with the Pi-hole groups that it stands for.
type Combination = (String, BTreeSet<i64>);

impl Backup {
    pub(super) fn import_gravity(&self, imported: &mut Imported) {
        let combinations = self.combinations(imported);
        for (table, column) in [("domainlist", "domain"), ("adlist", "address")] {
            let assigned = self.groups_of(table);
            for row in self.rows(table) {
                imported.report.begin(table, None, text(row, column));
                let of = number(row, "id").and_then(|id| assigned.get(&id)).cloned().unwrap_or_default();
                // Groups with the default group get its entries with all other clients.
                let is_common = of.contains(&DEFAULT_GROUP);
                let has_it =
                    |groups: &BTreeSet<i64>| !(groups.is_disjoint(&of) || is_common && groups.contains(&DEFAULT_GROUP));
                let groups =
                    Vec::from_iter(combinations.iter().filter(|(_, it)| has_it(it)).map(|(name, _)| name.clone()));
                match table {
                    _ if !is_enabled(row) || !is_common && groups.is_empty() => {
                        imported.report.note("it is disabled there, or applies to no client")
                    }
                    "adlist" => list(row, is_common, groups, imported),
                    _ => rule(row, is_common, groups, imported),
                }
            }
        }
        imported.note_blocked_local_names();
    }

    fn combinations(&self, imported: &mut Imported) -> Vec<Combination> {
        let (assigned, mut sets) = (self.groups_of("client"), BTreeMap::<BTreeSet<i64>, Vec<String>>::new());
        // A client of only the default group needs a group if a network with other groups has its address.
        let mut networks = Vec::from_iter(self.rows("client").iter().filter_map(|row| network(text(row, "ip"))));
        let has_addresses = !networks.is_empty();
        networks.retain(|it| it.prefix_len() < it.max_prefix_len());
        for row in self.rows("client") {
            let (client, comment) = (text(row, "ip"), text(row, "comment"));
            imported.report.begin("client", None, &format!("the client {client}"));
            let (hardware, network) = (client.parse::<HardwareAddress>().ok(), network(client));
            if let Some(hardware) = hardware.filter(|_| !comment.is_empty()) {
                imported.device(&hardware, comment);
            }
            let groups = number(row, "id").and_then(|id| assigned.get(&id)).cloned().unwrap_or_default();
            let is_nested = network.is_some_and(|inner| networks.iter().any(|it| *it != inner && it.contains(&inner)));
            if hardware.is_some() && has_addresses {
                imported.report.lose(
                    "a MAC address selects the group before an address or network here, and after them there; \
                     see `grapevine device list`",
                );
            }
            match hardware.map(|it| it.to_string()).or(network.map(|it| it.trunc().to_string())) {
                _ if groups == BTreeSet::from([DEFAULT_GROUP]) && !is_nested => {}
                Some(member) => sets.entry(groups).or_default().push(member),
                None => imported
                    .report
                    .lose("a group has devices, addresses and networks; add the client with `grapevine group add`"),
            }
        }
        let titles = BTreeMap::from_iter(
            self.rows("group").iter().filter_map(|row| Some((number(row, "id")?, text(row, "name")))),
        );
        // Those without the default group get the plain names.
        let mut sets = Vec::from_iter(sets);
        sets.sort_by_key(|(groups, _)| groups.contains(&DEFAULT_GROUP));
        let add = |(groups, members): (BTreeSet<i64>, _)| {
            let named = groups.iter().filter(|it| **it != DEFAULT_GROUP || groups.len() == 1);
            let title = Vec::from_iter(named.filter_map(|it| titles.get(it).copied())).join(" ");
            imported.report.begin("group", None, &format!("the group {title}"));
            (imported.group(&title, members, !groups.contains(&DEFAULT_GROUP)), groups)
        };
        sets.into_iter().map(add).collect()
    }

    fn rows(&self, table: &str) -> &[Row] {
        self.tables.get(table).map_or_default(Vec::as_slice)
    }

    /// The groups of each entry of a table.
    fn groups_of(&self, table: &str) -> BTreeMap<i64, BTreeSet<i64>> {
        let enabled = self.rows("group").iter().filter(|row| is_enabled(row));
        let enabled: BTreeSet<i64> = enabled.filter_map(|row| number(row, "id")).collect();
        let is_on = |id: &i64| enabled.contains(id);
        let mut found = BTreeMap::<i64, BTreeSet<i64>>::new();
        let by_group = format!("{table}_by_group");
        // Half a backup. There, what nobody has assigned is in the default group.
        if !self.tables.contains_key(&by_group) {
            let ids = self.rows(table).iter().filter_map(|row| number(row, "id"));
            return ids.map(|id| (id, BTreeSet::from([DEFAULT_GROUP]))).collect();
        }
        for row in self.rows(&by_group) {
            if let (Some(id), Some(group)) =
                (number(row, &format!("{table}_id")), number(row, "group_id").filter(is_on))
            {
                found.entry(id).or_default().insert(group);
            }
        }
        found
    }
}

fn list(row: &Row, is_common: bool, groups: Vec<String>, imported: &mut Imported) {
    let (address, allow) = (text(row, "address"), number(row, "type") == Some(1));
    let title = title_of(text(row, "comment"), address);
    if is_common {
        imported.subscribe(&title, address, allow, Vec::new());
    }
    if !groups.is_empty() {
        imported.subscribe(&title, address, allow, groups);
    }
    if allow && !imported.rules.is_empty() {
        imported
            .report
            .note("your regular expressions come before allowlists here; `grapevine allow` makes exceptions");
    }
}

/// Imports an exact name or a regular expression. Allow rules beat block rules in all of a client's groups.
fn rule(row: &Row, is_common: bool, groups: Vec<String>, imported: &mut Imported) {
    let (domain, kind) = (text(row, "domain"), number(row, "type").unwrap_or_default());
    if domain.contains(';') {
        return imported.report.lose(
            "rules have no options here; `grapevine local add` replaces ;reply, and resolver.no-ipv6 filters AAAA",
        );
    }
    let pattern =
        if kind >= 2 { imported.expression(domain) } else { imported.domain_name(domain).map(Pattern::Exact) };
    let Some(pattern) = pattern else { return };
    for scope in groups.into_iter().map(Scope::Group).chain(is_common.then_some(Scope::All)) {
        imported.rule(scope, pattern.clone(), if kind % 2 == 0 { Rank::Allow } else { Rank::Block });
    }
}

/// A name for a list: the user's comment, or the most distinctive part of its URL.
fn title_of(comment: &str, address: &str) -> String {
    // Pi-hole writes this itself.
    if !comment.is_empty() && !comment.starts_with("Migrated from") {
        return comment.to_owned();
    }
    let path = address.split("://").nth(1).unwrap_or(address);
    let parts: Vec<&str> = path.split(['/', '?']).filter(|part| !part.is_empty()).collect();
    let is_telling = |part: &&&str| {
        !matches!(**part, "raw.githubusercontent.com" | "master" | "main" | "hosts" | "hosts.txt" | "data")
    };
    parts.iter().rfind(is_telling).copied().unwrap_or(path).trim_end_matches(".txt").to_owned()
}

pub(super) fn number(row: &Row, column: &str) -> Option<i64> {
    let value = row.get(column)?;
    value.as_i64().or_else(|| value.as_str()?.parse().ok())
}

fn text<'r>(row: &'r Row, column: &str) -> &'r str {
    row.get(column).and_then(Value::as_str).unwrap_or_default().trim()
}

fn is_enabled(row: &Row) -> bool {
    number(row, "enabled") != Some(0) && row.get("enabled") != Some(&Value::Bool(false))
}
