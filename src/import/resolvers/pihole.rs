//! Reads a backup of Pi-hole: an archive with tables in JSON (version 5), or with databases and `pihole.toml` (version 6).

mod gravity;
mod rows;
mod settings;
mod version_5;

use std::collections::BTreeMap;

use grapevine_dns::text::text_of;

use self::rows::{Row, RowReader, RowsError};
use super::archive::{ArchiveError, FileUse, Files, unpack_tar, unpack_zip};
use super::dnsmasq;
use super::imported::Imported;
use super::includes::{ConfigFile, Includes};
use super::option_tree::OptionTree;

/// The files that Pi-hole generates from its settings, and those with the settings.
const GENERATED: [&str; 6] =
    ["01-pihole.conf", "02-pihole-dhcp.conf", "06-rfc6761.conf", "dnsmasq.conf", "setupVars.conf", "pihole-FTL.conf"];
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
            let mut new = reader.rows(&file, name)?;
            new.iter_mut().for_each(|row| row.set("type", kind.into()));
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

    /// A settings file without its archive.
    pub(super) fn of_file(name: &str, bytes: &[u8]) -> Result<Backup, BackupError> {
        Backup { files: [(name.to_owned(), bytes.to_vec())].into(), ..Backup::default() }.checked()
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
        let (mut tree, mut imported, includes) = (self.options()?, Imported::default(), &mut Includes::default());
        let report = &mut imported.report;
        let mut lines = settings::lines(&mut tree, report);
        let text = tree.texts("misc.dnsmasq_lines", report).join("\n");
        lines.add_file(&ConfigFile { name: "misc.dnsmasq_lines".to_owned(), text }, includes, report);
        let reads_directory = tree.switch("misc.etc_dnsmasq_d", report);
        if reads_directory == Some(true) && self.tables.is_empty() {
            report.lose("the files in dnsmasq.d are not read; import each of them, or a backup from Teleporter");
        }
        for (name, bytes) in
            self.files.iter().filter(|(name, _)| name.ends_with(".conf") && !GENERATED.contains(&name.as_str()))
        {
            match reads_directory != Some(false) {
                true => lines.add_file(&ConfigFile { name: name.clone(), text: text_of(bytes) }, includes, report),
                false => report.note_part(
                    name,
                    "Pi-hole ignores this file, because misc.etc_dnsmasq_d is off; you can import it separately",
                ),
            }
        }
        let mut hosts = vec![(tree.texts("dns.hosts", report).join("\n"), report.current)];
        hosts.extend(
            ["custom.list", "hosts"].into_iter().filter_map(|name| Some((self.text(name)?, report.begin_key(name)))),
        );
        if self.tables.is_empty() {
            report.begin_key("lists, rules, groups and dnsmasq.d");
            report.lose("they are not in this file; import a backup from Settings, Teleporter");
        }
        dnsmasq::import(&lines, &hosts, includes, &mut imported);
        if imported.settings.lists.get("resolver.upstreams").is_none_or(|list| list.is_empty()) {
            imported.report.begin_key("upstreams");
            imported.report.note("none was imported; add one with `grapevine settings add resolver.upstreams ADDRESS`");
        }
        dnsmasq::access(&lines, &mut imported);
        self.import_gravity(&mut imported);
        settings::import(&mut tree, &mut imported);
        let exempt = imported.groups.iter().filter(|(group, _)| group.exempt == Some(true));
        imported.note_weaker_blocks(&Vec::from_iter(exempt.map(|(group, _)| group.name.clone())));
        tree.finish(&settings::OTHERS, &mut imported.report);

        Ok(imported)
    }

    fn options(&self) -> Result<OptionTree, BackupError> {
        let Some(text) = self.text("pihole.toml") else {
            return Ok(version_5::options(
                &["setupVars.conf", "pihole-FTL.conf"].map(|it| self.text(it).unwrap_or_default()).join("\n"),
            ));
        };
        Ok(OptionTree::new(serde_json::to_value(text.parse::<toml::Table>().map_err(BackupError::Settings)?)?, ""))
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

#[cfg(test)]
mod tests;
