//! The settings of the cluster on this node: follows them, tries new ones, and tells which ones the node uses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::Configuration;
use grapevine_configuration::settings::{CheckedValue, NodeSetting, SettingLog, ValueSource};
use grapevine_control::config::{ClusterValues, Config, RefusedValues, SETTINGS, SettingError, SettingPlace};
use grapevine_dns::zone::{ZoneSet, metazone_name};
use grapevine_features::settings::SharedSettings;
use grapevine_io::ports::Published;
use grapevine_io::resolver::{ResolverSettings, UpstreamAddress, any_answers};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};

/// The setting that is tried before it replaces another value.
const UPSTREAMS: &str = "resolver.upstreams";
/// The settings without which its trial could fail.
const NEEDED_BY_UPSTREAMS: [&str; 3] = ["resolver.bootstrap", "resolver.fallback", "resolver.root-hints"];
/// How long new upstreams may take to answer.
const TRIAL_TIME: Duration = Duration::from_secs(2);
/// How soon upstreams that did not answer are tried again.
const TRY_AGAIN: Duration = Duration::from_secs(10);
/// How long a node that has just joined waits until it uses the cluster's settings.
const FIRST_TIME: Duration = Duration::from_secs(2);

/// Values that this node should use now.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct ValuesToUse {
    pub(super) values: ClusterValues,
    /// Those of the cluster that did not pass their trial, with the reasons.
    pub(super) failed: RefusedValues,
    /// All values of the cluster.
    wanted: ClusterValues,
}

impl ValuesToUse {
    /// These, without a trial.
    pub(super) fn all(wanted: ClusterValues) -> ValuesToUse {
        ValuesToUse { values: wanted.clone(), failed: RefusedValues::new(), wanted }
    }
}

/// The configuration in use, for requests about settings.
#[derive(Debug)]
pub(super) struct SettingsInUse {
    state: Mutex<Arc<Config>>,
    own: watch::Sender<Arc<Vec<NodeSetting>>>,
    /// The cluster's values that were considered last.
    considered: watch::Sender<ClusterValues>,
}

impl SettingsInUse {
    pub(super) fn new(config: Config, used: &ValuesToUse, refused: &RefusedValues) -> Arc<Self> {
        let state = Mutex::new(Arc::new(config.clone()));
        let (own, considered) = (watch::Sender::default(), watch::Sender::default());
        let settings = Arc::new(SettingsInUse { state, own, considered });
        settings.replace(config, used, refused);
        settings
    }

    /// Notes the configuration that is in use from now on, and the cluster's values that this node could not use.
    pub(super) fn replace(&self, config: Config, used: &ValuesToUse, refused: &RefusedValues) {
        self.own.send_replace(Arc::new(describe(&config, used, refused)));
        *self.state.lock() = Arc::new(config);
        self.considered.send_replace(used.wanted.clone());
    }

    /// Waits until a node that has just joined uses the settings of its cluster.
    pub(super) async fn first(&self, configuration: &Configuration) {
        let (wanted, mut considered) = (self.wanted(configuration.settings()), self.considered.subscribe());
        let _ = timeout(FIRST_TIME, considered.wait_for(|values| *values == wanted)).await;
    }

    /// The cluster's values.
    fn wanted(&self, log: SettingLog<'_>) -> ClusterValues {
        let usable = |key| log.usable_value(key, |value| self.check(key, Some(&[value.to_owned()]), None).is_ok());
        log.keys().filter_map(|key| Some((key.to_owned(), usable(key)?))).collect()
    }
}

impl SharedSettings for SettingsInUse {
    fn known(&self) -> Vec<(&'static str, &'static str)> {
        let shared = SETTINGS.iter().filter(|setting| setting.per_node.is_none());
        shared.map(|setting| (setting.key, setting.help)).collect()
    }

    fn own(&self) -> Arc<Vec<NodeSetting>> {
        self.own.borrow().clone()
    }

    fn changes(&self) -> watch::Receiver<Arc<Vec<NodeSetting>>> {
        self.own.subscribe()
    }

    fn check(&self, key: &str, words: Option<&[String]>, before: Option<&str>) -> Result<CheckedValue, SettingError> {
        let config = self.state.lock().clone();
        config.check_value(key, words, before)
    }

    fn resolver_with(&self, upstreams: &str) -> Option<ResolverSettings> {
        let config = self.state.lock().clone();
        config.resolver_with(upstreams)
    }
}

/// The settings that the cluster can have, as this node uses them.
fn describe(config: &Config, used: &ValuesToUse, refused: &RefusedValues) -> Vec<NodeSetting> {
    let mut problems: BTreeMap<&String, &String> = refused.iter().chain(&used.failed).collect();
    let known = config.shared_values().map(|(setting, value, place)| NodeSetting {
        key: setting.key.to_owned(),
        value: value.map(str::to_owned),
        source: match place {
            SettingPlace::Default => ValueSource::Default,
            SettingPlace::Cluster(_) => ValueSource::Cluster,
            SettingPlace::Flag(_) | SettingPlace::File { .. } => ValueSource::Node,
        },
        place: match place {
            SettingPlace::File { path, line, .. } => format!("{}:{line}", path.display()),
            SettingPlace::Flag(flag) => format!("the flag {flag}"),
            SettingPlace::Default | SettingPlace::Cluster(_) => String::new(),
        },
        problem: problems.remove(&setting.key.to_owned()).cloned(),
    });
    let mut all: Vec<NodeSetting> = known.collect();
    // Those that only a later release knows.
    all.extend(problems.into_iter().map(|(key, problem)| NodeSetting {
        key: key.clone(),
        value: None,
        source: ValueSource::Default,
        place: String::new(),
        problem: Some(problem.clone()),
    }));
    all
}

/// Follows the cluster's settings, and passes on the values to use.
pub(super) struct SettingsFollower {
    pub(super) published: watch::Receiver<Arc<ZoneSet>>,
    pub(super) zones: Arc<Published>,
    pub(super) in_use: Arc<SettingsInUse>,
    pub(super) used: ValuesToUse,
    pub(super) to_use: mpsc::Sender<ValuesToUse>,
}

impl SettingsFollower {
    pub(super) async fn run(mut self) {
        // A node that joins takes over what the others use.
        let mut has_joined = self.published.borrow().get(&metazone_name()).is_some();
        let mut try_again = Instant::now();
        let (mut wanted, mut read) = (self.used.wanted.clone(), None::<Arc<Configuration>>);
        loop {
            let zones = self.published.borrow_and_update().clone();
            let newest = Arc::clone(self.zones.load().state().configuration());
            // Most changes concern other zones.
            let is_new = !read.as_ref().is_some_and(|read| Arc::ptr_eq(read, &newest));
            if is_new {
                wanted = self.in_use.wanted(newest.settings());
            }
            let is_due = !self.used.failed.is_empty() && Instant::now() >= try_again;
            if wanted != self.used.wanted || is_due {
                let to_use =
                    if has_joined { self.tried(wanted.clone()).await } else { ValuesToUse::all(wanted.clone()) };
                if to_use != self.used {
                    self.used = to_use.clone();
                    // The daemon is stopping if nobody takes them.
                    let _ = self.to_use.send(to_use).await;
                }
                try_again = Instant::now() + TRY_AGAIN;
            }
            has_joined |= zones.get(&metazone_name()).is_some();
            drop(zones);
            read = Some(newest);

            tokio::select! {
                () = sleep_until(try_again), if !self.used.failed.is_empty() => {}
                changed = self.published.changed() => if changed.is_err() {
                    // The driver has ended, and says why.
                    std::future::pending::<()>().await;
                }
            }
        }
    }

    /// The values to use instead of the present ones. A value that this node cannot use does not replace the old one, and new
    /// upstreams count only if one of them answers.
    async fn tried(&self, wanted: ClusterValues) -> ValuesToUse {
        let mut to_use = ValuesToUse::all(wanted);
        let config = self.in_use.state.lock().clone();
        let refused = config.with_cluster(&to_use.wanted).map(|(_, refused)| refused);
        for (key, reason) in refused.unwrap_or_default() {
            if let Some(old) = self.used.values.get(&key).filter(|old| to_use.wanted.get(&key) != Some(*old)) {
                to_use.values.insert(key.clone(), old.clone());
                to_use.failed.insert(key, reason);
            }
        }
        let old = self.used.values.get(UPSTREAMS);
        let Some(new) = to_use.values.get(UPSTREAMS).filter(|new| Some(*new) != old) else { return to_use };
        let mut new = ClusterValues::from([(UPSTREAMS.to_owned(), new.clone())]);
        new.extend(
            NEEDED_BY_UPSTREAMS.iter().filter_map(|key| Some(((*key).to_owned(), to_use.values.get(*key)?.clone()))),
        );
        let is_of_cluster = |config: &Config| {
            config
                .shared_values()
                .any(|(it, _, place)| it.key == UPSTREAMS && matches!(place, SettingPlace::Cluster(_)))
        };
        let resolver = match config.with_cluster(&new) {
            Ok((new, refused)) if !refused.contains_key(UPSTREAMS) && is_of_cluster(&new) => new.resolver,
            // The reason comes when the values are used. A node that overrides them has nothing to test.
            _ => return to_use,
        };
        let Some(resolver) = resolver.filter(|resolver| !resolver.upstreams.is_empty()) else { return to_use };
        // Queries must not go on in plaintext after a change to encrypted upstreams.
        let is_encrypted = |it: &ResolverSettings| it.upstreams.iter().all(UpstreamAddress::is_encrypted);
        let ends_plaintext = is_encrypted(&resolver) && config.resolver.as_ref().is_some_and(|old| !is_encrypted(old));
        if !ends_plaintext && !any_answers(&resolver, TRIAL_TIME).await {
            let reason = "none of these upstreams answers; it is tried again".to_owned();
            to_use.failed.insert(UPSTREAMS.to_owned(), reason);
            match old {
                Some(old) => to_use.values.insert(UPSTREAMS.to_owned(), old.clone()),
                None => to_use.values.remove(UPSTREAMS),
            };
        }
        to_use
    }
}
