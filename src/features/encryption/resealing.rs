//! The jobs that encrypt stored secrets: again after a key rotation, and those that were stored unencrypted.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::migration::seal_lists;
use grapevine_configuration::policy::{POLICY_ZONE, policy_zone};
use grapevine_configuration::tables::Trouble;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_control::transaction::{UrlSealer, readable, readable_setting};
use grapevine_dns::zone::Zone;
use grapevine_node::node::{Command, Edit};
use grapevine_replication::EditSource;
use parking_lot::Mutex;

/// The wait before the first attempt, in which the members receive the key or the edit.
const DELAY: Duration = Duration::from_secs(5);
/// The interval between attempts while a secret still needs one.
const INTERVAL: Duration = Duration::from_secs(10);

/// Re-encrypts the secrets in the tables with the new cluster key, so that the old one can be removed. Each node gets the key by
/// itself, and all make the same edit.
pub(crate) struct ResealJob(pub(crate) Cluster);

impl Job for ResealJob {
    type Key = ();
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "re-encryption of secrets";
    const DELAY: Duration = DELAY;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<()> {
        zones.state().tables().with_trouble(Trouble::OldKey).take(1).map(drop).collect()
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, CommandFailed> {
        self.0.execute(reseal(Trouble::OldKey, "keys sealed again")).await?;
        tracing::info!("the stored secrets are sealed with the cluster's new key; the old one can be removed");
        Ok(INTERVAL)
    }
}

/// Where URLs with secrets are stored.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum UrlStore {
    /// Users and programs can also write URLs into its zone file.
    PolicyZone,
    Tables,
}

/// Encrypts the passwords and tokens in stored URLs.
pub(crate) struct SealUrlsJob {
    urls: Arc<UrlSealer>,
    /// Reading a large policy zone after each edit of another zone would be wasteful.
    scanned: Mutex<Option<PolicyScan>>,
}

/// The version of the policy zone and the generation of the keys, and whether a URL in it needs encryption.
type PolicyScan = (([u8; 8], u64), bool);

impl SealUrlsJob {
    pub(crate) fn new(urls: Arc<UrlSealer>) -> SealUrlsJob {
        SealUrlsJob { urls, scanned: Mutex::default() }
    }

    fn needs_encryption(&self, policy: &Zone) -> bool {
        let (sealer, mut scanned) = (&self.urls.sealer, self.scanned.lock());
        let input = (policy.version(), sealer.generation());
        scanned.take_if(|(known, _)| *known != input);
        scanned.get_or_insert_with(|| (input, !seal_lists(sealer, policy, false).is_empty())).1
    }
}

impl Job for SealUrlsJob {
    type Key = UrlStore;
    /// Whether the lack of a key is logged.
    type State = bool;
    type Error = CommandFailed;
    const NAME: &'static str = "encryption of URLs";
    const DELAY: Duration = DELAY;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<UrlStore> {
        let in_zone = zones.get(&policy_zone()).is_some_and(|zone| self.needs_encryption(zone));
        let in_tables = zones.state().tables().with_trouble(Trouble::Unsealed).next().is_some();
        in_zone.then_some(UrlStore::PolicyZone).into_iter().chain(in_tables.then_some(UrlStore::Tables)).collect()
    }

    fn owner(&self, _: &UrlStore) -> Owner {
        Owner::hashed(&POLICY_ZONE)
    }

    async fn run(&self, store: &UrlStore, is_logged: &mut bool) -> Result<Duration, CommandFailed> {
        const NOTE: &str = "URLs sealed";
        let UrlSealer { cluster, sealer, keys } = &*self.urls;
        if !keys.is_secret() {
            if !std::mem::replace(is_logged, true) {
                tracing::warn!("{}", if *store == UrlStore::Tables { readable_setting() } else { readable() });
            }
            return Ok(INTERVAL);
        }
        let command = match store {
            UrlStore::Tables => Some(reseal(Trouble::Unsealed, NOTE)),
            UrlStore::PolicyZone => {
                let (zones, zone) = (Arc::clone(&cluster.zones.load()), policy_zone());
                let changes = zones.get(&zone).map(|policy| seal_lists(sealer, policy, false));
                let changes = changes.filter(|changes| !changes.is_empty());
                let source = EditSource::system(NOTE);
                changes.map(|changes| Command::Edit(Edit { zone, changes, serial: None, source }))
            }
        };
        if let Some(command) = command {
            cluster.execute(command).await?;
            tracing::info!("passwords and tokens in stored URLs are sealed with the cluster's key");
        }
        Ok(INTERVAL)
    }
}

fn reseal(trouble: Trouble, note: &str) -> Command {
    Command::system(EntryChange::Reseal(trouble), note.to_owned())
}
