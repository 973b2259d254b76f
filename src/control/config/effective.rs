//! The effective configuration as a file that would produce it again.

use std::fmt::{self, Write};

use grapevine_configuration::encryption::without_secrets;

use super::layers::EffectiveValue;
use super::{Config, SettingPlace};

impl Config {
    /// A TOML document with every setting, its purpose, and the source of its value. Read as a configuration file, it
    /// produces the same configuration.
    pub fn effective_toml(&self) -> String {
        let mut text = match &self.text {
            Some(file) => format!("# From {}, flags and defaults.\n", file.path.display()),
            None => "# From flags and defaults; no configuration file was found.\n".to_owned(),
        };
        let mut section = "";
        for EffectiveValue { setting, value, place } in &self.effective {
            let (of, key) = setting.key.rsplit_once('.').unwrap_or(("", setting.key));
            if of != section {
                section = of;
                let _ = write!(text, "\n[{section}]");
            }
            let help = setting.help;
            let flag = setting.flag.map_or_default(|flag| format!(" [{}]", flag.name));
            let _ = match value {
                Some(value) => write!(text, "\n# {help}{flag}\n{key} = {value}  # {}\n", origin(place)),
                None => write!(text, "\n# {help}{flag}\n# {key} =  # not set\n"),
            };
        }
        text
    }

    /// The settings with another value in `new`.
    pub fn changes_to<'n>(&self, new: &'n Config) -> Vec<&'n EffectiveValue> {
        let pairs = self.effective.iter().zip(&new.effective);
        pairs.filter(|(old, new)| old.value != new.value).map(|(_, new)| new).collect()
    }
}

/// The longest value that a log line shows, in bytes. A list can have megabytes.
const MAX_LOGGED: usize = 2000;

/// The setting with its new value, for the log.
impl fmt::Display for EffectiveValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) if value.len() > MAX_LOGGED => write!(f, "{} ({} bytes)", self.setting.key, value.len()),
            Some(value) => write!(f, "{} = {}", self.setting.key, without_secrets(value)),
            None => write!(f, "{} is not set any more", self.setting.key),
        }
    }
}

fn origin(place: &SettingPlace) -> String {
    match place {
        SettingPlace::Default | SettingPlace::Cluster(_) => place.to_string(),
        SettingPlace::Flag(flag) => format!("flag {flag}"),
        SettingPlace::File { path, line, .. } => format!("{}:{line}", path.display()),
    }
}
