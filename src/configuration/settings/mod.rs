//! Cluster-wide settings: their tables, values, recent changes and conflicts.
//!
//! The list of settings is in `src/control/config/settings.rs`.

mod change_table;
mod list_edit;
mod log;
mod set;
mod table;
mod value;

pub use change_table::SettingChange;
pub use list_edit::ListEdit;
pub use log::{RivalSettings, SettingLog};
pub use table::{Setting, SettingHead, elements, list, strings};
pub use value::{CheckedValue, ClusterSetting, NodeSetting, ValueSource};
