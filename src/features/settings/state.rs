//! The state and the dependencies of the cluster's settings.

use std::sync::{Arc, OnceLock, Weak};

use axum::extract::State;
use futures_util::future::BoxFuture;
use grapevine_configuration::settings::{CheckedValue, ClusterSetting, NodeSetting};
use grapevine_control::cluster::{Cluster, Component, Parts, ServedZones};
use grapevine_control::config::SettingError;
use grapevine_control::transaction::{Transactions, UrlSealer};
use grapevine_io::resolver::{ResolverSettings, ResolverSlot};
use tokio::sync::{Mutex, watch};

/// The cluster's settings.
pub struct SettingsFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
    pub(super) transactions: Arc<Transactions>,
    pub(super) settings: Arc<dyn SharedSettings>,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) urls: Arc<UrlSealer>,
    /// It is weak, because that feature holds this state too.
    pub(crate) validator: OnceLock<Weak<dyn SettingValidator>>,
    /// Held from reading a setting until its change is stored, so that concurrent requests build on each other.
    pub(crate) lock: Mutex<()>,
}

pub(super) type Ctx = State<Arc<SettingsFeature>>;

impl Component for SettingsFeature {
    fn new(parts: &mut Parts) -> SettingsFeature {
        SettingsFeature {
            cluster: parts.get(),
            served: parts.get(),
            transactions: parts.component(),
            settings: parts.get(),
            resolver: parts.get(),
            urls: parts.component(),
            validator: OnceLock::new(),
            lock: Mutex::default(),
        }
    }
}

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
    /// The settings of the resolver with these upstreams, in TOML.
    fn resolver_with(&self, upstreams: &str) -> Option<ResolverSettings>;
}

/// A feature that checks new values against the state of the members.
pub(crate) trait SettingValidator: Send + Sync {
    /// The losses that clients would have with a value, which is in TOML.
    fn losses<'a>(&'a self, key: &'a str, value: &'a str) -> BoxFuture<'a, Vec<String>>;

    /// The reason why a member cannot use the new value.
    fn refusal<'a>(&'a self, change: &'a ClusterSetting) -> BoxFuture<'a, Option<String>>;
}
