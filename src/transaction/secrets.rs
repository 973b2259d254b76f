//! Encrypts the passwords and tokens in the URLs of an edit.

use std::sync::Arc;

use crate::blocking::POLICY_ZONE;
use crate::cluster::{Cluster, ClusterKeys, Component, Parts};
use crate::encryption::{KeySealer, without_credentials};
use crate::settings::ClusterSetting;
use crate::zone::{Change, Name, Record, RecordKey, Zone};

const NO_KEY: &str = "this cluster has no key to encrypt it with; `grapevine key generate` generates one";

/// Encrypts the secrets in URLs.
pub(crate) struct UrlSealer {
    pub(crate) cluster: Cluster,
    pub(crate) sealer: Arc<KeySealer>,
    pub(crate) keys: Arc<dyn ClusterKeys>,
}

impl Component for UrlSealer {
    fn new(parts: &mut Parts) -> UrlSealer {
        UrlSealer { cluster: parts.get(), sealer: parts.get(), keys: parts.get() }
    }
}

/// The warning about URLs that are not encrypted.
pub(crate) fn readable() -> String {
    format!("a password or a token in the URL of a list is stored unencrypted: {NO_KEY}")
}

/// The warning about an unencrypted secret in a row of the tables.
pub(crate) fn readable_setting() -> String {
    format!("a password or a token in the cluster's configuration is stored unencrypted: {NO_KEY}")
}

impl UrlSealer {
    /// A warning if a change of the settings has a secret that cannot be encrypted.
    pub(crate) fn readable_secret(&self, change: &ClusterSetting) -> Option<String> {
        (!self.keys.is_secret() && change.has_credentials()).then(readable_setting)
    }

    /// A warning if the URL of a new list has a secret that cannot be encrypted.
    pub(super) fn readable_url(&self, url: &str) -> Option<String> {
        (!self.keys.is_secret() && without_credentials(url) != url).then(readable)
    }

    /// Whether a URL in the policy zone needs a former key of the cluster.
    pub(crate) fn has_old_seal(&self) -> bool {
        let (zones, zone) = (self.cluster.zones.load(), POLICY_ZONE.parse().expect("a name"));
        zones.get(&zone).is_some_and(|policy| !self.sealer.seal_lists(policy, true).is_empty())
    }

    /// Encrypts the URLs in an edit, to keep their secrets out of the history. Returns a warning if they stay readable.
    pub(super) fn seal_urls(&self, zone: &Name, changes: &mut [Change]) -> Option<String> {
        if zone.to_string() != POLICY_ZONE || changes.iter().all(|change| self.sealed(zone, change).is_none()) {
            return None;
        }
        if !self.keys.is_secret() {
            return Some(readable());
        }
        for change in changes {
            if let Some(sealed) = self.sealed(zone, change) {
                *change = sealed;
            }
        }
        None
    }

    /// Encrypts the URLs in a whole zone that is deployed.
    pub(super) fn seal_zone(&self, content: &mut Zone) -> Option<String> {
        if content.origin().to_string() != POLICY_ZONE {
            return None;
        }
        let changes = self.sealer.seal_lists(content, false);
        if changes.is_empty() {
            return None;
        }
        if !self.keys.is_secret() {
            return Some(readable());
        }
        *content = content.preview(&changes);
        None
    }

    fn sealed(&self, zone: &Name, change: &Change) -> Option<Change> {
        let seal = |record: &RecordKey| self.sealer.sealed_list(record);
        match change {
            Change::Add(record) => {
                let RecordKey { owner, rtype, rdata } = seal(&record.key())?;
                Some(Change::Add(Record { owner, rtype, ttl: record.ttl, rdata }))
            }
            Change::AddDefault(record) => seal(record).map(Change::AddDefault),
            // A user who removes a record knows the URL as it was before.
            Change::Remove(record) => {
                let is_there = self.cluster.zones.load().get(zone).is_some_and(|zone| zone.has(record));
                seal(record).filter(|_| !is_there).map(Change::Remove)
            }
            _ => None,
        }
    }
}
