//! The cluster keys on this node: loaded from their file, and rotated together with the other members.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::encryption::{KeyChange, KeySealer, KeyStep};
use grapevine_control::cluster::{ClusterKeys, ClusterKeysError};
use grapevine_control::config::Config;
use grapevine_io::gossip::{ClusterKey, InheritedSettings, Keyring, Secrets};
use grapevine_io::ports::{CredentialCheck, Published};
use grapevine_io::private_file;
use grapevine_io::serve::CookieRoots;
use parking_lot::Mutex;
use tokio::time::Instant;

/// How long a key rotation may take for its next step. Until then no other rotation can begin: members that took part
/// in different ones would end with different keys.
const EXCHANGE_TIME: Duration = Duration::from_mins(2);

/// The keys, and everything that is derived from them.
pub struct NodeKeys {
    secrets: Arc<Secrets>,
    sealer: Arc<KeySealer>,
    /// The zones, whose stored secrets are encrypted with the keys.
    zones: Arc<Published>,
    cookies: Arc<CookieRoots>,
    state: Mutex<KeyState>,
    /// The settings that invited machines copy.
    inherited: InheritedSettings,
    is_standalone: bool,
}

struct KeyState {
    /// The key file. `None` if the cluster has no key.
    file: Option<PathBuf>,
    /// The key rotation in progress, and the time of its last step.
    exchange: Option<(KeyChange, Instant)>,
}

impl NodeKeys {
    /// The keys of a running node.
    pub fn new(
        config: &Config,
        secrets: Arc<Secrets>,
        sealer: Arc<KeySealer>,
        zones: Arc<Published>,
        cookies: Arc<CookieRoots>,
    ) -> NodeKeys {
        let state = Mutex::new(KeyState { file: config.gossip.key_file.clone(), exchange: None });
        let is_reachable = config.http.listen.iter().any(|address| !address.ip().is_loopback());
        let inherited =
            InheritedSettings { is_reachable, anonymous: config.http.anonymous, discover: config.gossip.discover };
        NodeKeys { secrets, sealer, zones, cookies, state, inherited, is_standalone: config.gossip.is_standalone }
    }

    /// Reads the key file again. Returns the number of keys if they have changed.
    pub fn reload(&self, config: &Config) -> anyhow::Result<Option<usize>> {
        let mut state = self.state.lock();
        let keyring = load_keys(config)?;
        state.file.clone_from(&config.gossip.key_file);
        Ok(self.use_keys(&keyring, state.file.is_some()).then_some(keyring.keys().len()))
    }

    /// Returns whether anything has changed.
    fn use_keys(&self, keyring: &Keyring, is_secret: bool) -> bool {
        let before = self.secrets.cookie_roots();
        self.secrets.rotate(keyring);
        self.sealer.rotate(self.secrets.setting_roots());
        self.zones.read_again();
        let roots = self.secrets.cookie_roots();
        let has_changed = roots != before;
        if has_changed && is_secret {
            self.cookies.rotate(roots);
        }
        has_changed
    }
}

impl ClusterKeys for NodeKeys {
    fn is_secret(&self) -> bool {
        self.state.lock().file.is_some()
    }

    fn invite(
        &self,
        valid: Duration,
        names: &[String],
        service: &[String],
        inviter: CredentialCheck,
    ) -> Result<String, ClusterKeysError> {
        if self.is_standalone {
            return Err(ClusterKeysError::Standalone);
        }
        let state = self.state.lock();
        let file = state.file.as_ref().ok_or(ClusterKeysError::NoKey)?;
        // The key file may have been replaced since it was last read.
        let loaded = Keyring::load(file)?;
        let invitation = self.secrets.invite(&loaded.keyring, valid, names, service, self.inherited, inviter);
        invitation.map_err(ClusterKeysError::Key)
    }

    fn change(&self, change: &KeyChange) -> Result<(), ClusterKeysError> {
        let mut state = self.state.lock();
        let file = state.file.clone().ok_or(ClusterKeysError::NoKey)?;
        if let Some((KeyChange { by, key, .. }, since)) = &state.exchange
            && *key != change.key
            && since.elapsed() < EXCHANGE_TIME
        {
            return Err(ClusterKeysError::Busy(by.clone()));
        }
        let key = ClusterKey::parse(&change.key.0).ok_or(ClusterKeysError::Malformed)?;
        let old = Keyring::load(&file)?.keyring;
        let new = old.with_step(change.step, &key)?;
        if new != old {
            new.save(&file)?;
        }
        self.use_keys(&new, true);
        let is_last = matches!(change.step, KeyStep::AcceptOnly | KeyStep::Withdraw);
        state.exchange = (!is_last).then(|| (change.clone(), Instant::now()));
        tracing::info!(by = %change.by, step = ?change.step, "the cluster's key is being changed");
        Ok(())
    }
}

/// The keys in the configured file.
pub fn load_keys(config: &Config) -> anyhow::Result<Keyring> {
    let Some(path) = &config.gossip.key_file else { return Ok(Keyring::insecure()) };
    // A file of another user, or on a read-only mount, keeps its mode. Its group was given access on purpose.
    let _ = private_file::withdraw(path, private_file::OTHERS);
    let loaded = Keyring::load(path)?;
    if loaded.exposed {
        tracing::warn!(path = %path.display(), "other users have access to the key file; give it the mode 600, or 440 to share it");
    }
    Ok(loaded.keyring)
}
