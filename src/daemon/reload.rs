//! Reads the configuration, the cluster's keys and the TLS certificate again at SIGHUP, and applies the changes that
//! are possible while the daemon runs.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use grapevine_control::config::{Config, RefusedValues};
use grapevine_failover::route_announcer::read_password;
use grapevine_features::encryption::NodeKeys;
use grapevine_io::gossip::LocatorSettings;
use grapevine_io::ports::publish;
use grapevine_io::secret_files::SecretFiles;
use grapevine_io::serve::{ListenError, LiveSettings, Updates};
use tokio::sync::{mpsc, watch};

use crate::addresses::{self, OwnAddresses};
use crate::descriptors;
use crate::dns::{self, ServerParts};
use crate::features::Features;
use crate::log::LogLevel;
use crate::settings::{SettingsInUse, ValuesToUse};

/// Everything that a reload can change.
pub(super) struct Reload {
    /// The configuration that the daemon started with.
    pub(super) started: Config,
    /// The configuration that was read last.
    pub(super) last: Config,
    pub(super) features: Features,
    pub(super) keys: Arc<NodeKeys>,
    pub(super) secret_files: SecretFiles,
    pub(super) updates: Arc<Updates>,
    pub(super) server_parts: ServerParts,
    /// The service addresses, at which the HTTP API listens too.
    pub(super) service: watch::Sender<Vec<IpAddr>>,
    pub(super) servers: LiveSettings,
    pub(super) locator: watch::Sender<LocatorSettings>,
    /// `None` if the process has other nodes too.
    pub(super) log: Option<LogLevel>,
    /// The files that other programs replace, as they were when they were last looked at.
    pub(super) files: Vec<ReplacedFile>,
    /// The addresses of the node that an interface may lack.
    pub(super) addresses: OwnAddresses,
    /// The settings of the cluster, and those to use from now on.
    pub(super) cluster: ValuesToUse,
    pub(super) to_use: mpsc::Receiver<ValuesToUse>,
    pub(super) in_use: Arc<SettingsInUse>,
}

/// A file with the time of its last change. `None` if it cannot be read.
type ReplacedFile = (PathBuf, Option<SystemTime>);

/// The present state of the files that other programs replace.
pub(super) fn replaced_files(config: &Config) -> Vec<ReplacedFile> {
    let tls = config.dns.tls.iter().flat_map(|tls| [&tls.certificate, &tls.key]);
    let changed = |path: &PathBuf| std::fs::metadata(path).and_then(|file| file.modified()).ok();
    tls.chain(&config.trust_anchor).map(|path| (path.clone(), changed(path))).collect()
}

impl Reload {
    /// Applies a certificate, a trust anchor or resolvers of the system that another program has replaced, such as an ACME
    /// client, unbound-anchor or a DHCP client. The configuration file is not read, because a user may be editing it.
    pub(super) fn look(&mut self) {
        self.addresses.look();
        let (files, mut config) = (replaced_files(&self.last), self.last.clone());
        let has_other_resolvers = config.read_system_resolvers();
        if !config.read_local_networks() && files == self.files && !has_other_resolvers {
            return;
        }
        self.files = files;
        if has_other_resolvers {
            addresses::tell_system_resolvers(&config);
        }
        if let Err(problem) = config.read_trust_anchor() {
            tracing::error!("the trust anchor stays as it was: {problem}");
        }
        match self.change_servers(&config) {
            Ok(true) => tracing::info!("the TLS certificate was replaced and is in use"),
            Ok(false) => {}
            // The key and the certificate are replaced one after the other.
            Err(error) => tracing::warn!("the TLS certificate stays as it was until both files are right: {error}"),
        }
        self.last = config;
    }

    /// Returns whether the certificate is a new one. If it cannot be used, the other settings still apply.
    fn change_servers(&self, config: &Config) -> Result<bool, ListenError> {
        let settings = dns::serve_config(config, &descriptors::share_out(config), &self.server_parts);
        self.servers.change(&settings, dns::server(&self.started.name, config));
        settings.encrypted.map_or(Ok(false), |encrypted| self.servers.reload_certificate(&encrypted))
    }

    /// Reads everything again and logs the result. If something has an error, its old state stays.
    pub(super) fn run(&mut self) {
        if let Some(problem) = self.last.untrusted_file() {
            return tracing::error!("nothing was reloaded: {problem}");
        }
        let loaded = Config::load(&self.started.flags)
            .and_then(|written| Ok((written.for_reload(&self.started, &self.cluster.values)?, written)));
        let ((config, refused), written) = match loaded {
            Ok(loaded) => loaded,
            Err(errors) => {
                let list: String = errors.0.iter().map(|error| format!("\n  {error}")).collect();
                return tracing::error!("nothing was reloaded: the configuration is wrong:{list}");
            }
        };
        // The sockets stay where they were opened.
        if config.gossip.key_file.is_none() && self.started.gossip.needs_key() {
            return tracing::error!("nothing was reloaded: restart this node to remove gossip.key-file");
        }
        if written.gossip.is_standalone && !self.started.gossip.is_standalone {
            return tracing::error!("nothing was reloaded: restart this node to close its gossip port");
        }
        if let Some(problem) = self.unreadable_password(&config) {
            return tracing::error!("nothing was reloaded: {problem}");
        }
        let mut changed = Vec::new();
        match self.keys.reload(&config) {
            Ok(None) => {}
            Ok(Some(count)) => changed.push(format!("the cluster's keys, now {count}")),
            Err(error) => tracing::error!("the cluster's keys stay as they were: {error:#}"),
        }
        if let Some(Err(error)) = self.log.as_ref().map(|log| log.change(&config.log.level)) {
            tracing::error!("the log level stays as it was: {error:#}");
        }
        let fixed = self.started.changes_to(&written).into_iter().filter(|change| !change.setting.is_live);
        let fixed: Vec<&str> = fixed.map(|change| change.setting.key).collect();
        self.files = replaced_files(&config);
        changed.extend(self.change(config, &refused));
        match changed.as_slice() {
            [] => tracing::info!("reloaded: nothing has changed"),
            changed => tracing::info!("reloaded: {}", changed.join("; ")),
        }
        if !fixed.is_empty() {
            tracing::warn!("restart this node to change {}", fixed.join(", "));
        }
    }

    /// A new password file that cannot be read would end a working BGP session.
    fn unreadable_password(&self, config: &Config) -> Option<String> {
        let changed = config.bgp.neighbours.iter().filter(|neighbour| !self.last.bgp.neighbours.contains(neighbour));
        changed
            .filter_map(|neighbour| neighbour.password.as_deref())
            .find_map(|file| Some(read_password(file).err()?.to_string()))
    }

    /// Uses these settings of the cluster.
    pub(super) fn follow(&mut self, cluster: ValuesToUse) {
        self.cluster = cluster;
        match self.last.with_cluster(&self.cluster.values) {
            Ok((config, refused)) => {
                for (key, reason) in refused.iter().chain(&self.cluster.failed) {
                    tracing::warn!("this node does not use the cluster's value of {key}: {reason}");
                }
                let changed = self.change(config, &refused);
                if !changed.is_empty() {
                    tracing::info!("the cluster's settings have changed: {}", changed.join("; "));
                }
            }
            Err(errors) => {
                tracing::error!("the cluster's settings are not used, because this node's are wrong: {errors}")
            }
        }
    }

    /// Uses this configuration from now on. Returns the changes.
    fn change(&mut self, config: Config, refused: &RefusedValues) -> Vec<String> {
        let mut changed = Vec::new();
        match self.change_servers(&config) {
            Ok(true) => changed.push("the TLS certificate".to_owned()),
            Ok(false) => {}
            Err(error) => tracing::error!("the TLS certificate stays as it was: {error}"),
        }
        self.secret_files.add(config.secret_files());
        self.service.send_replace(config.dns.service.clone());
        publish(&self.locator, config.locator());
        self.updates.set_wait(config.update_wait);
        self.features.reconfigure(&config);
        let live = self.last.changes_to(&config).into_iter().filter(|change| change.setting.is_live);
        changed.extend(live.map(|change| change.to_string()));
        self.in_use.replace(config.clone(), &self.cluster, refused);
        self.last = config;
        changed
    }
}
