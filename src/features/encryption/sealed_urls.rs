//! Encrypts the passwords and tokens in the URLs of an edit, once all members can read that. An earlier release would lose them.

use std::sync::Arc;

use super::cluster_keys::ClusterKeys;
use crate::blocking::POLICY_ZONE;
use crate::cluster::{Cluster, Component, Parts};
use crate::encryption::{KeySealer, without_secrets};
use crate::inquiry::SEALED_URLS;
use crate::settings::ClusterSetting;
use crate::zone::{Change, Name, Record, RecordKey, Zone};

const NO_KEY: &str = "this cluster has no key to encrypt it with; `grapevine key generate` generates one";

/// Encrypts the secrets in URLs.
pub(crate) struct UrlSealer {
    pub(super) cluster: Cluster,
    pub(super) sealer: Arc<KeySealer>,
    keys: Arc<dyn ClusterKeys>,
}

impl Component for UrlSealer {
    fn new(parts: &mut Parts) -> UrlSealer {
        UrlSealer { cluster: parts.get(), sealer: parts.get(), keys: parts.get() }
    }
}

/// The warning about URLs that are not encrypted.
pub(super) fn readable(obstacle: &str) -> String {
    format!("a password or a token in the URL of a list is stored unencrypted: {obstacle}")
}

/// The warning about an unencrypted secret in a row of the tables.
pub(super) fn readable_setting(obstacle: &str) -> String {
    format!("a password or a token in the cluster's configuration is stored unencrypted: {obstacle}")
}

impl UrlSealer {
    /// Why URLs cannot be encrypted now. A member that is down may run an earlier release.
    pub(super) async fn obstacle_to_sealing(&self) -> Option<String> {
        if !self.keys.is_secret() {
            return Some(NO_KEY.to_owned());
        }
        self.obstacle_to(SEALED_URLS).await
    }

    /// Why the cluster cannot use a capability that earlier releases lack.
    async fn obstacle_to(&self, ability: &str) -> Option<String> {
        let node_status = self.cluster.node_status().await;
        if !node_status.initialised {
            return Some("this node has not reached its cluster yet".to_owned());
        }
        if let Some(away) = node_status.missing().next() {
            let name = &away.name;
            return Some(format!(
                "it is encrypted once {name} is back, or is removed with `grapevine member remove {name}`"
            ));
        }
        let old = self.cluster.member_without(&node_status, ability).await?;
        Some(format!("it is encrypted once {old} runs this release and answers"))
    }

    /// A warning if a change of the settings has a secret that cannot be encrypted.
    pub(crate) async fn readable_secret(&self, change: &ClusterSetting) -> Option<String> {
        if change.without_secrets() == *change {
            return None;
        }
        self.obstacle_to_sealing().await.map(|obstacle| readable_setting(&obstacle))
    }

    /// A warning if the URL of a new list has a secret that cannot be encrypted.
    pub(crate) fn readable_url(&self, url: &str) -> Option<String> {
        (!self.keys.is_secret() && without_secrets(url) != url).then(|| readable(NO_KEY))
    }

    /// Whether a URL in the policy zone needs a former key of the cluster.
    pub(crate) fn has_old_seal(&self) -> bool {
        let (zones, zone) = (self.cluster.zones.load(), POLICY_ZONE.parse().expect("a name"));
        zones.get(&zone).is_some_and(|policy| !self.sealer.seal_lists(policy, true).is_empty())
    }

    /// Encrypts the URLs in an edit, to keep their secrets out of the history. Returns a warning if they stay readable.
    pub(crate) async fn seal_urls(&self, zone: &Name, changes: &mut [Change]) -> Option<String> {
        if zone.to_string() != POLICY_ZONE || changes.iter().all(|change| self.sealed(zone, change).is_none()) {
            return None;
        }
        if let Some(obstacle) = self.obstacle_to_sealing().await {
            return Some(readable(&obstacle));
        }
        for change in changes {
            if let Some(sealed) = self.sealed(zone, change) {
                *change = sealed;
            }
        }
        None
    }

    /// Encrypts the URLs in a whole zone that is deployed.
    pub(crate) async fn seal_zone(&self, content: &mut Zone) -> Option<String> {
        if content.origin().to_string() != POLICY_ZONE {
            return None;
        }
        let changes = self.sealer.seal_lists(content, false);
        if changes.is_empty() {
            return None;
        }
        if let Some(obstacle) = self.obstacle_to_sealing().await {
            return Some(readable(&obstacle));
        }
        let mut sealed = content.to_content();
        for change in changes {
            match change {
                Change::Remove(key) => drop(sealed.remove(key)),
                Change::Add(record) => drop(sealed.add(record)),
                _ => {}
            }
        }
        *content = Zone::from_content(&sealed);
        None
    }

    fn sealed(&self, zone: &Name, change: &Change) -> Option<Change> {
        let seal = |record: &RecordKey| self.sealer.sealed_list(record);
        match change {
            Change::Add(Record { owner, rtype, ttl, rdata }) => {
                let record = RecordKey { owner: owner.clone(), rtype: *rtype, rdata: rdata.clone() };
                let RecordKey { owner, rtype, rdata } = seal(&record)?;
                Some(Change::Add(Record { owner, rtype, ttl: *ttl, rdata }))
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
