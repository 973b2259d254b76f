//! The settings that all nodes share: validation, changes, and the nodes that use other values.
//!
//! To add a setting, list it in `src/config/settings.rs`, and add its field in `src/config/load.rs`.

pub(crate) mod change;
pub(crate) mod commands;
pub(crate) mod report;

pub(crate) use change::SERVICE;
pub use change::{ChangeSetting, ChangedSetting, UndoSetting};
pub(crate) use commands::{change_as, confirmed};
pub use report::SettingsReport;
