//! Finds and reads the configuration file, and splits it into settings with their places.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use grapevine_dns::text::decoded;
use grapevine_io::named_file::read_soon;
use grapevine_io::private_file;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::settings::SETTINGS;
use super::{ConfigError, ConfigErrors, SettingPlace};

/// The longest configuration file, and the longest file of a setting. Some have routes for a hundred thousand domains.
pub(super) const MAX_BYTES: u64 = 64 << 20;

/// The text of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ConfigText {
    pub path: PathBuf,
    pub text: String,
}

/// The settings of a file by key, and the errors in the rest of it.
#[derive(Debug)]
pub(super) struct Document<'s> {
    pub source: &'s ConfigText,
    pub values: BTreeMap<String, Spanned<DeValue<'s>>>,
    pub errors: Vec<ConfigError>,
}

impl ConfigText {
    /// Reads the requested file, which must exist, or else the first usual one that exists and that not any
    /// user can write.
    pub(super) fn find(wanted: Option<&Path>, usual: &[&Path]) -> Result<Option<ConfigText>, ConfigErrors> {
        let candidates = match wanted {
            Some(path) => vec![path],
            None => usual.iter().copied().filter(|path| private_file::check_path(path).is_ok()).collect(),
        };
        for path in candidates {
            match read_soon(path, MAX_BYTES) {
                Ok(bytes) => return ConfigText::decode(path, &bytes).map(Some),
                Err(error) if error.kind() == io::ErrorKind::NotFound && wanted.is_none() => {}
                Err(error) => {
                    let place = SettingPlace::Flag("--config");
                    let message = format!("cannot read {}: {error}", path.display());
                    return Err(ConfigErrors(vec![ConfigError { place, message }]));
                }
            }
        }
        Ok(None)
    }

    /// Takes a file as any editor saves it.
    fn decode(path: &Path, bytes: &[u8]) -> Result<ConfigText, ConfigErrors> {
        let (text, is_lossy) = decoded(bytes);
        let file = ConfigText { path: path.to_owned(), text: text.into_owned() };
        let Some(at) = file.text.find(char::REPLACEMENT_CHARACTER).filter(|_| is_lossy) else { return Ok(file) };
        let message = "this letter is not in UTF-8; save the file as UTF-8".to_owned();
        Err(ConfigErrors(vec![ConfigError { place: file.place(at..at), message }]))
    }

    /// Parses the file. Continues after errors, to find all of them.
    pub(super) fn parse(&self) -> Document<'_> {
        let (root, syntax) = DeTable::parse_recoverable(&self.text);
        let mut document = Document { source: self, values: BTreeMap::new(), errors: Vec::new() };
        document.read_table("", root.into_inner());
        let broken: Vec<ConfigError> = syntax
            .iter()
            .map(|error| {
                let span = error.span().unwrap_or_default();
                let message = error.message().to_owned() + self.look_alike(span.start);
                ConfigError { place: self.place(span), message }
            })
            .collect();
        // The rest of a broken line is meaningless, so one error for it is enough.
        document.errors.retain(|error| !broken.iter().any(|broken| same_line(&broken.place, &error.place)));
        document.values.retain(|_, value| {
            let place = self.place(value.span());
            !broken.iter().any(|broken| same_line(&broken.place, &place))
        });
        document.errors.extend(broken);
        document
    }

    /// The line and column of a range of bytes.
    pub(super) fn place(&self, span: Range<usize>) -> SettingPlace {
        let before = self.text.get(..span.start).unwrap_or(&self.text);
        let start = before.rfind('\n').map_or(0, |at| at + 1);
        let line = 1 + before.bytes().filter(|&byte| byte == b'\n').count();
        SettingPlace::File { path: self.path.clone(), line, column: 1 + before[start..].chars().count() }
    }

    /// A hint for an error at this byte, if its line contains a look-alike character.
    fn look_alike(&self, at: usize) -> &'static str {
        let (before, after) = self.text.split_at_checked(at).unwrap_or((&self.text, ""));
        let line = [before.rsplit('\n').next(), after.split('\n').next()].map(Option::unwrap_or_default).concat();
        if line.contains('\u{a0}') {
            "; the line has a no-break space, as in text from a web page: replace it by an ordinary one"
        } else if line.contains(['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}']) {
            "; the line has typographic quotes, as in text from a web page: replace them by \""
        } else if line.trim_start().starts_with("```") {
            "; the line is a Markdown code fence: remove it"
        } else {
            ""
        }
    }

    /// The directory for relative paths in the file.
    pub(super) fn directory(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }
}

impl<'s> Document<'s> {
    fn read_table(&mut self, prefix: &str, table: DeTable<'s>) {
        for (key, value) in table {
            let span = key.span();
            let path = match prefix {
                "" => key.get_ref().to_string(),
                prefix => format!("{prefix}.{}", key.get_ref()),
            };
            if is_setting(&path) {
                self.values.insert(path, value);
            } else if is_section(&path) {
                let at = value.span();
                match value.into_inner() {
                    DeValue::Table(table) => self.read_table(&path, table),
                    other => {
                        let message = format!("{path} is a section, not {}; write [{path}]", article(other.type_str()));
                        self.errors.push(ConfigError { place: self.source.place(at), message });
                    }
                }
            } else {
                let place = self.source.place(span);
                self.errors.push(ConfigError { place, message: unknown_setting(&path) });
            }
        }
    }
}

fn same_line(a: &SettingPlace, b: &SettingPlace) -> bool {
    matches!((a, b), (SettingPlace::File { line: a, .. }, SettingPlace::File { line: b, .. }) if a == b)
}

fn is_section(path: &str) -> bool {
    SETTINGS.iter().any(|setting| setting.key.strip_prefix(path).is_some_and(|rest| rest.starts_with('.')))
}

/// A TOML type with its article.
pub(super) fn article(kind: &str) -> String {
    match kind {
        "array" | "integer" => format!("an {kind}"),
        "boolean" => "true or false".to_owned(),
        kind => format!("a {kind}"),
    }
}

/// Whether a key is that of a setting.
pub fn is_setting(key: &str) -> bool {
    SETTINGS.iter().any(|setting| setting.key == key)
}

/// Reports an unknown setting, and suggests a similar one.
pub fn unknown_setting(path: &str) -> String {
    let last = |key: &str| key.rsplit('.').next().unwrap_or(key).to_owned();
    let (_, best) = SETTINGS
        .iter()
        .map(|setting| {
            let whole = distance(path, setting.key);
            // The right name in the wrong section counts as one change, whatever the section's name.
            let part = 1 + distance(&last(path), &last(setting.key));
            (whole.min(part), setting.key)
        })
        .min()
        .expect("there are settings");
    let (section, _) = path.rsplit_once('.').unwrap_or_default();
    let siblings: Vec<String> = SETTINGS
        .iter()
        .filter(|setting| setting.key.rsplit_once('.').unwrap_or_default().0 == section)
        .map(|setting| last(setting.key))
        .collect();
    if distance(&last(path), &last(best)) <= 2 {
        format!("there is no setting {path}; did you mean {best}?")
    } else if siblings.is_empty() || section.is_empty() {
        format!("there is no setting {path}; `grapevine local-config show` lists all")
    } else {
        format!("there is no setting {path}; [{section}] has {}", siblings.join(", "))
    }
}

/// The number of letters to insert, remove or change. A hyphen and an underscore are the same.
fn distance(a: &str, b: &str) -> usize {
    strsim::levenshtein(&a.replace('_', "-"), &b.replace('_', "-"))
}
