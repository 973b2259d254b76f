//! The configuration of a node: flags over a TOML file over the settings of the cluster over defaults, checked as a whole.
//!
//! All errors are reported at once, each with its place (file, line and column, or flag) and with the correct form.
//! [`Settings`](SETTINGS) lists every setting once, and the file, the flags and `grapevine local-config show` all use it.

mod cluster;
mod effective;
mod error;
mod file;
mod gossip;
mod layers;
mod load;
mod resolver;
mod route;
mod rules;
mod secret_files;
mod selectors;
mod service;
mod settings;
mod system_resolvers;
mod value;

#[cfg(test)]
mod tests;

pub use cluster::{ClusterValues, RefusedValues, SettingError};
pub use error::{ConfigError, ConfigErrors, RootFileError, SettingPlace};
pub use file::{is_setting, unknown_setting};
pub use gossip::{GOSSIP_PORT, GossipConfig, Seed};
pub use layers::{EffectiveValue, Overrides};
pub use load::{Config, DnsConfig, FIRST_SETTINGS, FIRST_USER, HttpConfig, LogConfig, loopback};
pub use settings::{Flag, SETTINGS, Setting};
pub use value::{LogFormat, query_age};
