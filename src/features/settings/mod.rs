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

pub use change::CHANGE_SETTING;
pub(crate) use change::SERVICE;
pub use change::{ChangeSetting, ChangedSetting, UndoSetting};
pub use commands::change_as;
pub use report::SETTINGS;
pub use report::SETTINGS_LOG;
pub use report::SettingsReport;
pub(crate) use report::addresses;
pub(crate) use state::SettingValidator;
pub use state::SettingsFeature;
pub use state::SharedSettings;
pub use table_conflicts::ConfigurationConflict;
