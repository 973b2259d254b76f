//! Finds the passwords and tokens in URLs that are not encrypted with the present cluster key.

use std::sync::Arc;

use grapevine_configuration::encryption::{KeySealer, without_credentials};
use grapevine_configuration::migration::seal_lists;
use grapevine_configuration::policy::POLICY_ZONE;
use grapevine_configuration::settings::ClusterSetting;

use crate::cluster::{Cluster, ClusterKeys, Component, Parts};

const NO_KEY: &str = "this cluster has no key to encrypt it with; `grapevine key generate` generates one";

/// See the module.
pub struct UrlSealer {
    /// The cluster whose zones have the URLs.
    pub cluster: Cluster,
    /// Encrypts and decrypts them.
    pub sealer: Arc<KeySealer>,
    /// The cluster keys.
    pub keys: Arc<dyn ClusterKeys>,
}

impl Component for UrlSealer {
    fn new(parts: &mut Parts) -> UrlSealer {
        UrlSealer { cluster: parts.get(), sealer: parts.get(), keys: parts.get() }
    }
}

/// The warning about URLs that are not encrypted.
pub fn readable() -> String {
    format!("a password or a token in the URL of a list is stored unencrypted: {NO_KEY}")
}

/// The warning about an unencrypted secret in a row of the tables.
pub fn readable_setting() -> String {
    format!("a password or a token in the cluster's configuration is stored unencrypted: {NO_KEY}")
}

impl UrlSealer {
    /// A warning if a change of the settings has a secret that cannot be encrypted.
    pub fn readable_secret(&self, change: &ClusterSetting) -> Option<String> {
        (!self.keys.is_secret() && change.has_credentials()).then(readable_setting)
    }

    /// A warning if the URL of a new list has a secret that cannot be encrypted.
    pub(super) fn readable_url(&self, url: &str) -> Option<String> {
        (!self.keys.is_secret() && without_credentials(url) != url).then(readable)
    }

    /// Whether a URL in the policy zone needs a former key of the cluster.
    pub fn has_old_seal(&self) -> bool {
        let (zones, zone) = (self.cluster.zones.load(), POLICY_ZONE.parse().expect("a name"));
        zones.get(&zone).is_some_and(|policy| !seal_lists(&self.sealer, policy, true).is_empty())
    }
}
