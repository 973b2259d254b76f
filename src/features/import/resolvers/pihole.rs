//! Reads a backup of Pi-hole: an archive with tables in JSON (version 5), or with databases and `pihole.toml` (version 6).
//!
//! In Pi-hole a client can be in several groups, and gets the rules of each. In Grapevine it is in one. So each
//! combination of groups becomes a group.

mod rows;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use self::rows::{Row, RowReader, RowsError};
use super::archive::{ArchiveError, FileUse, Files, unpack_tar, unpack_zip};
use super::dnsmasq;
use super::imported::{BLOCKED, Imported, PRIVATE_NETWORKS, REAL_ANSWER, server, short_name};
use crate::features::blocking::GroupRequest;
use crate::net::{HardwareAddress, network};
use crate::text::text_of;
use crate::zone::Name;

/// The database of version 6. The other one, `pihole-FTL.db`, has the query log and is not needed.
const DATABASE: &str = "gravity.db";
/// Files by which a backup of Technitium is recognised.
const OF_TECHNITIUM: [&str; 3] = ["dns.config", "auth.config", "webservice.config"];
const TABLES: [&str; 7] =
    ["group", "adlist", "adlist_by_group", "domainlist", "domainlist_by_group", "client", "client_by_group"];
/// The files of version 5 with names, and their types.
const NAMES: [(&str, i64); 4] = [
    ("whitelist.exact.json", 0),
    ("blacklist.exact.json", 1),
    ("whitelist.regex.json", 2),
    ("blacklist.regex.json", 3),
];
/// The group of all clients that are in no other one.
const DEFAULT_GROUP: i64 = 0;
/// The maximum size of `pihole.toml`, which has some 60 KiB. Parsed, it takes up to a hundred times its size.
const MAX_SETTINGS: usize = 2 << 20;
/// The maximum number of words in all hosts files and dnsmasq files. Each can become a record or a rule.
const MAX_WORDS: usize = 1_000_000;

/// The files and tables of a backup.
#[derive(Default)]
pub(super) struct Backup {
    /// The text files by base name.
    files: Files,
    tables: BTreeMap<String, Vec<Row>>,
}

/// Why an archive cannot be imported as a backup of Pi-hole.
#[derive(Debug, thiserror::Error)]
pub(super) enum BackupError {
    /// It cannot be unpacked.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// A table in JSON cannot be read.
    #[error(transparent)]
    Rows(#[from] RowsError),
    /// Its database cannot be read.
    #[error("its gravity.db cannot be read: {0}")]
    Database(RowsError),
    /// Its settings are not TOML.
    #[error("its pihole.toml cannot be read: {0}")]
    Settings(toml::de::Error),
    /// Its settings cannot be converted into JSON.
    #[error(transparent)]
    SettingsValue(#[from] serde_json::Error),
    /// Its settings exceed the size limit.
    #[error("its pihole.toml has more than {} MiB; nothing was imported", MAX_SETTINGS >> 20)]
    SettingsTooLarge,
    /// Its configuration has too many words.
    #[error(
        "its configuration has more than {MAX_WORDS} words; nothing was imported. Publish so many names as a \
         blocklist instead"
    )]
    TooManyWords,
    /// It is a backup of Technitium.
    #[error(
        "it is a backup of Technitium, which only Technitium can read: save the answer of its /api/settings/get, \
         and export zones and names on its pages; `grapevine resolver import` takes these"
    )]
    Technitium,
    /// It has none of Pi-hole's files.
    #[error("the archive is not a Pi-hole backup: create one under Settings, Teleporter")]
    OtherArchive,
}

impl Backup {
    /// Unpacks an archive of version 5.
    pub(super) fn of_tar(bytes: &[u8]) -> Result<Backup, BackupError> {
        let mut backup = Backup { files: unpack_tar(bytes, use_of)?, ..Backup::default() };
        let mut reader = RowReader::default();
        for table in TABLES {
            if let Some(file) = backup.files.remove(&format!("{table}.json")) {
                backup.tables.insert(table.to_owned(), reader.rows(&file, &format!("{table}.json"))?);
            }
        }
        for (name, kind) in NAMES {
            let Some(file) = backup.files.remove(name) else { continue };
            let new = reader.rows(&file, name)?.into_iter().map(|mut row| {
                row.set("type", kind.into());
                row
            });
            let new: Vec<Row> = new.collect();
            backup.tables.entry("domainlist".to_owned()).or_default().extend(new);
        }
        backup.checked()
    }

    /// Unpacks an archive of version 6.
    pub(super) fn of_zip(bytes: &[u8]) -> Result<Backup, BackupError> {
        let mut backup = Backup { files: unpack_zip(bytes, use_of)?, ..Backup::default() };
        if let Some(database) = backup.files.remove(DATABASE) {
            backup.tables = RowReader::default().tables(database).map_err(BackupError::Database)?;
        }
        backup.checked()
    }

    /// Rejects an archive that is not a Pi-hole backup.
    fn checked(self) -> Result<Backup, BackupError> {
        let has = |name: &str| self.files.contains_key(name);
        if OF_TECHNITIUM.into_iter().any(has) {
            return Err(BackupError::Technitium);
        }
        if self.files.get("pihole.toml").is_some_and(|file| file.len() > MAX_SETTINGS) {
            return Err(BackupError::SettingsTooLarge);
        }
        let words =
            self.files.values().flat_map(|file| file.split(|byte| byte.is_ascii_whitespace() || b"/,".contains(byte)));
        if words.filter(|word| !word.is_empty()).nth(MAX_WORDS).is_some() {
            return Err(BackupError::TooManyWords);
        }
        match self.tables.contains_key("adlist") || has("setupVars.conf") || has("pihole.toml") {
            true => Ok(self),
            false => Err(BackupError::OtherArchive),
        }
    }

    fn text(&self, file: &str) -> Option<String> {
        self.files.get(file).map(|bytes| text_of(bytes))
    }

    /// Imports everything that has an equivalent.
    pub(super) fn imported(&self) -> Result<Imported, BackupError> {
        let mut imported = Imported::default();
        let domain = match self.text("pihole.toml") {
            Some(text) => self.settings_of_6(&text, &mut imported)?,
            None => self.settings_of_5(&mut imported),
        };
        if let Some(hosts) = self.text("hosts") {
            imported.hosts(&hosts, None);
        }
        if let Some(hosts) = self.text("custom.list") {
            imported.hosts(&hosts, None);
        }
        // What Pi-hole itself writes there follows from its settings.
        let is_own = |name: &str| {
            !name.ends_with(".conf")
                || matches!(
                    name,
                    "01-pihole.conf" | "02-pihole-dhcp.conf" | "06-rfc6761.conf" | "setupVars.conf" | "pihole-FTL.conf"
                )
        };
        for (_, text) in self.files.iter().filter(|(name, _)| !is_own(name)) {
            dnsmasq::add(&text_of(text), domain.as_deref(), &mut imported);
        }
        self.groups(&mut imported);
        imported.add_to("resolver.allow", PRIVATE_NETWORKS.map(str::to_owned).to_vec());
        Ok(imported)
    }

    /// Returns the domain of the network.
    fn settings_of_5(&self, imported: &mut Imported) -> Option<String> {
        let files = ["setupVars.conf", "pihole-FTL.conf"].map(|file| self.text(file).unwrap_or_default());
        let text = files.join("\n");
        let values: BTreeMap<&str, &str> = text.lines().filter_map(|line| line.trim().split_once('=')).collect();
        let value = |key: &str| values.get(key).copied().filter(|value| !value.is_empty());
        let is_on = |key: &str| value(key).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let upstreams: Vec<&str> = (1..100).filter_map(|number| value(&format!("PIHOLE_DNS_{number}"))).collect();
        upstreams_of(&upstreams, imported);
        for (key, setting) in [("DNS_FQDN_REQUIRED", "resolver.domain-needed"), ("DNSSEC", "resolver.validate")] {
            if is_on(key) {
                imported.set(setting, "true");
            }
        }
        if is_on("REV_SERVER") {
            let [network, target, domain] =
                ["CIDR", "TARGET", "DOMAIN"].map(|part| value(&format!("REV_SERVER_{part}")).unwrap_or_default());
            reverse_server(network, target, domain, imported);
        }
        blocked_reply(value("BLOCKINGMODE").unwrap_or("NULL"), value("BLOCKING_ENABLED") != Some("false"), imported);
        dhcp(is_on("DHCP_ACTIVE"), imported);
        value("PIHOLE_DOMAIN").map(str::to_owned)
    }

    fn settings_of_6(&self, text: &str, imported: &mut Imported) -> Result<Option<String>, BackupError> {
        let root: toml::Table = text.parse().map_err(BackupError::Settings)?;
        let root: Value = serde_json::to_value(root)?;
        let dns = &root["dns"];
        let list = |value: &Value| -> Vec<String> {
            value.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
        };
        let upstreams = list(&dns["upstreams"]);
        upstreams_of(&upstreams.iter().map(String::as_str).collect::<Vec<_>>(), imported);
        for (key, setting) in [("domainNeeded", "resolver.domain-needed"), ("dnssec", "resolver.validate")] {
            if dns[key] == true {
                imported.set(setting, "true");
            }
        }
        // Newer versions have a table there, with the name in it.
        let domain =
            [&dns["domain"]["name"], &dns["domain"], &root["dhcp"]["domain"]].into_iter().find_map(Value::as_str);
        let domain = domain.filter(|domain| !domain.is_empty()).map(str::to_owned);
        for line in list(&dns["revServers"]) {
            let parts: Vec<&str> = line.split(',').map(str::trim).collect();
            if parts.first() == Some(&"true") {
                let part = |at: usize| parts.get(at).copied().unwrap_or_default();
                reverse_server(part(1), part(2), part(3), imported);
            }
        }
        let old = &dns["revServer"];
        if old["active"] == true {
            let [network, target, domain] =
                ["cidr", "target", "domain"].map(|key| old[key].as_str().unwrap_or_default());
            reverse_server(network, target, domain, imported);
        }
        imported.hosts(&list(&dns["hosts"]).join("\n"), domain.as_deref().filter(|_| dns["expandHosts"] == true));
        let mut lines: Vec<String> =
            list(&dns["cnameRecords"]).iter().map(|record| format!("cname={record}")).collect();
        lines.extend(
            dns["hostRecord"]
                .as_str()
                .filter(|record| !record.is_empty())
                .map(|record| format!("host-record={record}")),
        );
        lines.extend(list(&root["dhcp"]["hosts"]).iter().map(|host| format!("dhcp-host={host}")));
        lines.extend(list(&root["misc"]["dnsmasq_lines"]));
        dnsmasq::add(&lines.join("\n"), domain.as_deref(), imported);
        let blocking = &dns["blocking"];
        blocked_reply(blocking["mode"].as_str().unwrap_or("NULL"), blocking["active"] != false, imported);
        dhcp(root["dhcp"]["active"] == true, imported);
        Ok(domain)
    }

    fn rows(&self, table: &str) -> &[Row] {
        self.tables.get(table).map(Vec::as_slice).unwrap_or_default()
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

    fn groups(&self, imported: &mut Imported) {
        let titles: BTreeMap<i64, &str> =
            self.rows("group").iter().filter_map(|row| Some((number(row, "id")?, text(row, "name")))).collect();
        let (lists, names, clients) =
            (self.groups_of("adlist"), self.groups_of("domainlist"), self.groups_of("client"));
        // The clients with the same groups. Those of the default group alone are like all others.
        let mut sets = BTreeMap::<BTreeSet<i64>, Vec<String>>::new();
        for row in self.rows("client") {
            let (client, comment) = (text(row, "ip"), text(row, "comment"));
            let hardware = client.parse::<HardwareAddress>().ok();
            if let Some(hardware) = hardware.filter(|_| !comment.is_empty()) {
                imported.device(&hardware.to_string(), comment);
            }
            let groups = number(row, "id").and_then(|id| clients.get(&id)).cloned().unwrap_or_default();
            if groups == BTreeSet::from([DEFAULT_GROUP]) {
                continue;
            }
            match hardware.map(|hardware| hardware.to_string()).or_else(|| network(client).map(|network| network.trunc().to_string())) {
                Some(member) => sets.entry(groups).or_default().push(member),
                None => imported.leave_out(
                    format!("the client {client}"),
                    "a group has devices, addresses and networks: `grapevine device list` shows its address, and `grapevine group add` adds it",
                ),
            }
        }
        let mut known = BTreeSet::new();
        let mut named: Vec<(String, BTreeSet<i64>)> = Vec::new();
        // Those without the default group get the plain names.
        let mut sets: Vec<_> = sets.into_iter().collect();
        sets.sort_by_key(|(groups, _)| groups.contains(&DEFAULT_GROUP));
        for (groups, members) in sets {
            let title: Vec<&str> = groups
                .iter()
                .filter(|group| **group != DEFAULT_GROUP)
                .filter_map(|group| titles.get(group).copied())
                .collect();
            let name = short_name(&title.join(" "), "unfiltered", &known);
            known.insert(name.clone());
            let exempt = Some(!groups.contains(&DEFAULT_GROUP));
            imported.groups.push(GroupRequest {
                name: name.clone(),
                clients: None,
                add: members,
                remove: Vec::new(),
                exempt,
            });
            named.push((name, groups));
        }
        // Whom an entry is for: all clients, and the groups that do not get it with them.
        let whom = |of: &BTreeSet<i64>| -> (bool, Vec<String>) {
            let is_common = of.contains(&DEFAULT_GROUP);
            let has_it =
                |groups: &BTreeSet<i64>| !(groups.is_disjoint(of) || is_common && groups.contains(&DEFAULT_GROUP));
            (is_common, named.iter().filter(|(_, groups)| has_it(groups)).map(|(name, _)| name.clone()).collect())
        };
        let (nobody, mut is_off, mut without) = (BTreeSet::new(), 0, 0);
        for row in self.rows("adlist") {
            let (address, comment) = (text(row, "address"), text(row, "comment"));
            if !is_enabled(row) {
                is_off += 1;
                continue;
            }
            if !address.starts_with("http://") && !address.starts_with("https://") {
                let why = "it is a file of that machine; copy it to a node, and run `grapevine blocklist add NAME /PATH` there";
                imported.leave_out(address, why);
                continue;
            }
            let (is_common, groups) = whom(number(row, "id").and_then(|id| lists.get(&id)).unwrap_or(&nobody));
            let (allow, title) = (number(row, "type") == Some(1), title_of(comment, address));
            without += usize::from(!is_common && groups.is_empty());
            if is_common {
                imported.subscribe(&title, address, allow, Vec::new());
            }
            if !groups.is_empty() {
                imported.subscribe(&title, address, allow, groups);
            }
        }
        for row in self.rows("domainlist") {
            if !is_enabled(row) {
                is_off += 1;
                continue;
            }
            let (is_common, groups) = whom(number(row, "id").and_then(|id| names.get(&id)).unwrap_or(&nobody));
            without += usize::from(!is_common && groups.is_empty());
            rule(text(row, "domain"), number(row, "type").unwrap_or_default(), is_common, &groups, imported);
        }
        if is_off > 0 {
            imported.leave_out(format!("lists and names ({is_off})"), "switched off there");
        }
        if without > 0 {
            imported.leave_out(format!("lists and names ({without})"), "only for groups without clients");
        }
    }
}

/// Imports a name or a regular expression. In Pi-hole, names do not include subdomains.
fn rule(domain: &str, kind: i64, is_common: bool, groups: &[String], imported: &mut Imported) {
    let is_allowed = kind % 2 == 0;
    let expression =
        if kind >= 2 { domain.to_owned() } else { format!("^{}$", domain.trim_end_matches('.').replace('.', "\\.")) };
    if is_common && kind < 2 {
        let shown = domain.parse::<Name>().map(|name| name.to_string());
        match shown {
            Ok(name) => imported.answer(&name, if is_allowed { REAL_ANSWER } else { BLOCKED }),
            Err(_) => imported.leave_out(domain, "it is not a name"),
        }
    } else if is_common {
        imported.decide(domain, &format!("/{expression}/"), is_allowed);
    }
    for group in groups {
        let subject = format!("/{expression}/");
        match crate::blocking::Subject::read(&subject) {
            Ok(_) => {
                let of = if is_allowed { &mut imported.allow_for } else { &mut imported.block_for };
                of.entry(group.clone()).or_default().push(subject);
            }
            Err(why) => imported.leave_out(format!("{domain} for {group}"), why.to_string()),
        }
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

fn upstreams_of(upstreams: &[&str], imported: &mut Imported) {
    for upstream in upstreams {
        match server(upstream, '#') {
            Some(address) => imported.add_to("resolver.upstreams", vec![address]),
            None => imported.leave_out(*upstream, "an upstream has an address"),
        }
    }
    if upstreams.iter().any(|upstream| upstream.starts_with("127.") || upstream.starts_with("::1")) {
        let why =
            "it is a resolver on that machine; `grapevine settings set resolver.upstreams root` enables full recursion";
        imported.leave_out("an upstream at 127.0.0.1", why);
    }
}

/// Imports conditional forwarding of the local domain and its reverse zones to the router.
fn reverse_server(of: &str, target: &str, domain: &str, imported: &mut Imported) {
    let Some(server) = server(target, '#') else {
        return imported.leave_out("conditional forwarding", "its server has no address");
    };
    let network = network(of).map(|network| format!("{}={server}", network.trunc()));
    let domain = (!domain.is_empty()).then(|| format!("{}.={server}", domain.trim_matches('.')));
    imported.add_to("resolver.routes", network.into_iter().chain(domain).collect());
}

fn blocked_reply(mode: &str, is_on: bool, imported: &mut Imported) {
    match mode {
        "NULL" => imported.set("resolver.blocked", "0.0.0.0,::"),
        "NODATA" => imported.set("resolver.blocked", "nodata"),
        "NXDOMAIN" => {}
        _ => imported.leave_out(format!("blocking mode {mode}"), "clients get NXDOMAIN, or what resolver.blocked says"),
    }
    if !is_on {
        imported.leave_out(
            "blocking",
            "it is switched off there, and on here; `grapevine pause 1h` blocks nothing for a while",
        );
    }
}

fn dhcp(is_on: bool, imported: &mut Imported) {
    if is_on {
        imported.leave_out("the DHCP server", "nodes have no DHCP server: use the router or Kea");
    }
}

/// The use of the file with this name.
fn use_of(name: &str) -> FileUse {
    let is_table = name.strip_suffix(".json").is_some_and(|table| TABLES.contains(&table))
        || NAMES.iter().any(|(file, _)| *file == name);
    match name {
        DATABASE => FileUse::Database,
        "pihole.toml" | "hosts" | "custom.list" => FileUse::Text,
        _ if is_table || name.ends_with(".conf") => FileUse::Text,
        _ if OF_TECHNITIUM.contains(&name) => FileUse::Listed,
        _ => FileUse::Skipped,
    }
}

fn number(row: &Row, column: &str) -> Option<i64> {
    let value = row.get(column)?;
    value.as_i64().or_else(|| value.as_str()?.parse().ok())
}

fn text<'r>(row: &'r Row, column: &str) -> &'r str {
    row.get(column).and_then(Value::as_str).unwrap_or_default().trim()
}

fn is_enabled(row: &Row) -> bool {
    number(row, "enabled") != Some(0) && row.get("enabled") != Some(&Value::Bool(false))
}

#[cfg(test)]
mod tests;
