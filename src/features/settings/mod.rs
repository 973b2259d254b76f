//! Cluster-wide settings: validation, changes, and the nodes that use other values.
//!
//! To add a setting, list it in `src/config/settings.rs`, and add its field in `src/config/load.rs`.

pub(crate) mod change;
pub(crate) mod commands;
mod draft;
mod feature;
mod hidden_routes;
pub(crate) mod report;
mod state;
mod table_conflicts;
mod validation;
mod without_effect;

pub(crate) use change::{CHANGE_SETTING, SERVICE};
pub use change::{ChangeSetting, ChangedSetting, UndoSetting};
pub(crate) use commands::change_as;
pub use report::SettingsReport;
pub(crate) use report::{SETTINGS, SETTINGS_LOG, addresses};
pub use state::SharedSettings;
pub(crate) use state::{SettingValidator, SettingsFeature};
pub use table_conflicts::ConfigurationConflict;
