//! Seals the passwords and tokens in the URLs of lists and settings, once all members can read that. A member of an earlier
//! release would lose them.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::admin::{Admin, HandlerState};
use crate::blocking::POLICY_ZONE;
use crate::cluster_state::EntryChange;
use crate::encryption::without_secrets;
use crate::inquiry::SEALED_URLS;
use crate::node::{Command, Decide, Edit};
use crate::rendezvous::choose_member;
use crate::replica::{EditOrigin, EditSource};
use crate::settings::ClusterSetting;
use crate::tables::Trouble;
use crate::zone::{Change, Name, Record, RecordKey, Zone};

/// How often the policy zone is looked at. People and programs can write URLs into its file, too.
const LOOK_EVERY: Duration = Duration::from_secs(10);

const NO_KEY: &str = "this cluster has no key to seal it with; `grapevine keygen` makes one";

/// Seals the URLs in the policy zone until `stop`, and seals them again when the cluster's key changes. One member does it
/// for all.
pub async fn keep_urls_sealed(admin: Admin, stop: CancellationToken) {
    let (shared, mut told) = (Arc::new(HandlerState::new(admin, 0, stop.clone())), Vec::<String>::new());
    while stop.run_until_cancelled(sleep(LOOK_EVERY)).await.is_some() {
        let sealing = async { [shared.seal_lists().await, shared.seal_settings().await] };
        let Some([lists, settings]) = stop.run_until_cancelled(sealing).await else { return };
        let obstacles = [lists.map(|why| readable(&why)), settings.map(|why| readable_setting(&why))];
        obstacles.iter().flatten().filter(|why| !told.contains(why)).for_each(|why| tracing::warn!("{why}"));
        told = obstacles.into_iter().flatten().collect();
    }
}

/// The warning about URLs that are not sealed.
fn readable(obstacle: &str) -> String {
    format!("a password or a token in the URL of a list is stored unencrypted: {obstacle}")
}

/// The same about a row of the tables.
fn readable_setting(obstacle: &str) -> String {
    format!("a password or a token in the cluster's configuration is stored unencrypted: {obstacle}")
}

impl HandlerState {
    /// Why URLs cannot be sealed now. A member that is down can be one of an earlier release.
    async fn obstacle_to_sealing(&self) -> Option<String> {
        if !self.admin.keys.is_secret() {
            return Some(NO_KEY.to_owned());
        }
        self.obstacle_to(SEALED_URLS).await
    }

    /// Why the cluster cannot use something that earlier releases do not know.
    async fn obstacle_to(&self, ability: &str) -> Option<String> {
        let node_status = self.node_status().await;
        if !node_status.initialised {
            return Some("this node has not reached its cluster yet".to_owned());
        }
        if let Some(away) = node_status.missing().next() {
            let name = &away.name;
            return Some(format!(
                "it is sealed once {name} is back, or is removed with `grapevine members forget {name}`"
            ));
        }
        let old = self.member_without(&node_status, ability).await?;
        Some(format!("it is sealed once {old} runs this release and answers"))
    }

    /// Seals all URLs in the policy zone. Returns why not, if some stay readable.
    async fn seal_lists(&self) -> Option<String> {
        let zone: Name = POLICY_ZONE.parse().expect("a name");
        let changes = |again_only| {
            let zones = self.admin.zones.load();
            zones.get(&zone).map(|policy| self.admin.sealer.seal_lists(policy, again_only)).unwrap_or_default()
        };
        if changes(false).is_empty() {
            return None;
        }
        let obstacle = self.obstacle_to_sealing().await;
        let changes = changes(obstacle.is_some());
        let node_status = self.node_status().await;
        if !changes.is_empty() && choose_member(&POLICY_ZONE, node_status.names_alive()) == Some(&node_status.name) {
            let source = EditSource { note: "URLs sealed".to_owned(), ..EditSource::new(EditOrigin::System) };
            let (reply, result) = oneshot::channel();
            let command = Command::Edit(Edit { zone, changes, serial: None, source });
            if self.admin.commands.send((command, reply)).await.is_ok() && matches!(result.await, Ok(Ok(_))) {
                tracing::info!("passwords and tokens in the URLs of lists are sealed with the cluster's key");
            }
        }
        obstacle
    }

    /// Seals the secrets in the URLs of the tables. Returns why not, if some stay readable.
    async fn seal_settings(&self) -> Option<String> {
        self.admin.decisions().tables().with_trouble(Trouble::Unsealed).next()?;
        let obstacle = self.obstacle_to_sealing().await;
        let node_status = self.node_status().await;
        if obstacle.is_none() && choose_member(&POLICY_ZONE, node_status.names_alive()) == Some(&node_status.name) {
            let source = EditSource { note: "URLs sealed".to_owned(), ..EditSource::new(EditOrigin::System) };
            let (reply, result) = oneshot::channel();
            let command =
                Command::Decide(Decide { change: EntryChange::Reseal(Trouble::Unsealed).into(), wait: None, source });
            if self.admin.commands.send((command, reply)).await.is_ok() && matches!(result.await, Ok(Ok(_))) {
                tracing::info!("passwords and tokens in the configuration are sealed with the cluster's key");
            }
        }
        obstacle
    }

    /// A warning if a change of the settings has a secret that cannot be sealed.
    pub(crate) async fn readable_secret(&self, change: &ClusterSetting) -> Option<String> {
        if change.without_secrets() == *change {
            return None;
        }
        self.obstacle_to_sealing().await.map(|obstacle| readable_setting(&obstacle))
    }

    /// A warning if the URL of a new list has a secret that cannot be encrypted.
    pub(crate) fn readable_url(&self, url: &str) -> Option<String> {
        (!self.admin.keys.is_secret() && without_secrets(url) != url).then(|| readable(NO_KEY))
    }

    /// Whether a URL in the policy zone needs a former key of the cluster.
    pub(crate) fn has_old_seal(&self) -> bool {
        let (zones, zone) = (self.admin.zones.load(), POLICY_ZONE.parse().expect("a name"));
        zones.get(&zone).is_some_and(|policy| !self.admin.sealer.seal_lists(policy, true).is_empty())
    }

    /// Seals the URLs in an edit, so that they do not get into the history. Returns a warning if they stay readable.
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

    /// The same for a whole zone that is deployed.
    pub(crate) async fn seal_zone(&self, content: &mut Zone) -> Option<String> {
        if content.origin().to_string() != POLICY_ZONE {
            return None;
        }
        let changes = self.admin.sealer.seal_lists(content, false);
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
        let seal = |record: &RecordKey| self.admin.sealer.sealed_list(record);
        match change {
            Change::Add(Record { owner, rtype, ttl, rdata }) => {
                let record = RecordKey { owner: owner.clone(), rtype: *rtype, rdata: rdata.clone() };
                let RecordKey { owner, rtype, rdata } = seal(&record)?;
                Some(Change::Add(Record { owner, rtype, ttl: *ttl, rdata }))
            }
            Change::AddDefault(record) => seal(record).map(Change::AddDefault),
            // A person who removes a record knows the URL as it was before.
            Change::Remove(record) => {
                let is_there = self.admin.zones.load().get(zone).is_some_and(|zone| zone.has(record));
                seal(record).filter(|_| !is_there).map(Change::Remove)
            }
            _ => None,
        }
    }
}
