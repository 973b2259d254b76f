//! Errors in a configuration, with their places.

use std::fmt;
use std::path::PathBuf;

/// The place of a value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SettingPlace {
    /// On the command line.
    Flag(&'static str),
    /// In the file. Lines and columns are counted from 1, columns in characters.
    File {
        /// The file.
        path: PathBuf,
        /// The line.
        line: usize,
        /// The column.
        column: usize,
    },
    /// In the settings of the cluster, under this key.
    Cluster(&'static str),
    /// Nowhere: it is the default.
    Default,
}

impl fmt::Display for SettingPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SettingPlace::Flag(flag) => f.write_str(flag),
            SettingPlace::File { path, line, column } => write!(f, "{}:{line}:{column}", path.display()),
            SettingPlace::Cluster(_) => f.write_str("the cluster's settings"),
            SettingPlace::Default => f.write_str("default"),
        }
    }
}

/// One error, with the correct form.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
#[error("{place}: {message}")]
pub struct ConfigError {
    /// Its place.
    pub place: SettingPlace,
    /// The error, and how to correct it.
    pub message: String,
}

/// All errors in a configuration: first those of the flags, then those of the file in its order.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}", Vec::from_iter(.0.iter().map(ConfigError::to_string)).join("\n"))]
pub struct ConfigErrors(pub Vec<ConfigError>);
