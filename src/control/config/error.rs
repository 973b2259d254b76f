//! Errors in a configuration, with their places.

use std::path::PathBuf;
use std::{fmt, io};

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

/// Why a file with the trust anchor or the root hints cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum RootFileError {
    /// It cannot be read.
    #[error("{} cannot be read: {}", .0.display(), .1)]
    Unreadable(PathBuf, io::Error),
    /// It has no trust anchor.
    #[error("{} has no valid DS or DNSKEY record", .0.display())]
    NoKey(PathBuf),
    /// It has no root server.
    #[error("{} has no A or AAAA record", .0.display())]
    NoAddress(PathBuf),
}
