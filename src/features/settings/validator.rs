//! The interface through which another feature checks new values of settings.

use futures_util::future::BoxFuture;

use crate::settings::ClusterSetting;

/// A feature that checks new values against the state of the members.
pub(crate) trait SettingValidator: Send + Sync {
    /// The losses that clients would have with a value, which is in TOML.
    fn losses<'a>(&'a self, key: &'a str, value: &'a str) -> BoxFuture<'a, Vec<String>>;

    /// The reason why a member cannot use the new value.
    fn refusal<'a>(&'a self, change: &'a ClusterSetting) -> BoxFuture<'a, Option<String>>;
}
