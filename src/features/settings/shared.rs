//! The interface through which the daemon offers the settings in use.

use std::sync::Arc;

use tokio::sync::watch;

use crate::config::SettingError;
use crate::settings::{CheckedValue, NodeSetting};

/// The settings that the cluster can have, on this node.
pub trait SharedSettings: std::fmt::Debug + Send + Sync {
    /// The keys of all, with their purposes.
    fn known(&self) -> Vec<(&'static str, &'static str)>;
    /// The values that this node uses.
    fn own(&self) -> Arc<Vec<NodeSetting>>;
    /// The same, to wait for a change.
    fn changes(&self) -> watch::Receiver<Arc<Vec<NodeSetting>>>;
    /// Checks a new value in place of the one before. `None` takes the setting away.
    fn check(&self, key: &str, words: Option<&[String]>, before: Option<&str>) -> Result<CheckedValue, SettingError>;
}
