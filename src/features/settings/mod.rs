//! Cluster-wide settings: validation, changes, and the nodes that use other values.
//!
//! To add a setting, list it in `src/control/config/settings.rs`, and add its field in `src/control/config/load.rs`.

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

pub(crate) use change::SERVICE;
pub use change::{CHANGE_SETTING, ChangeSetting, ChangedSetting, UndoSetting};
pub use commands::change_as;
pub(crate) use report::addresses;
pub use report::{SETTINGS, SETTINGS_LOG, SettingsReport};
pub(crate) use state::SettingValidator;
pub use state::{SettingsFeature, SharedSettings};
pub use table_conflicts::ConfigurationConflict;
