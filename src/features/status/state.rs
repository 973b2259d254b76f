//! The state and the dependencies of the status and the metrics.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use grapevine_control::api::Caller;
use grapevine_control::cluster::{Cluster, Component, Parts, Process, Reports};
use grapevine_io::host::wall_ms;
use grapevine_io::metrics::Metrics;
use grapevine_io::ports::FilesHandle;
use grapevine_io::resolver::ResolverSlot;
use tokio::sync::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::dnssec::DnssecFeature;
use crate::history::HistoryFeature;
use crate::secondary::SecondaryFeature;
use crate::service_address::ServiceAddressFeature;
use crate::settings::SettingsFeature;

/// The status, the metrics and the console's events.
pub struct StatusFeature {
    pub(super) cluster: Cluster,
    pub(super) files: FilesHandle,
    pub(super) metrics: Arc<Metrics>,
    pub(super) process: Process,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) stop: CancellationToken,
    pub(super) reports: Arc<Reports>,
    pub(super) dnssec: Arc<DnssecFeature>,
    pub(super) history: Arc<HistoryFeature>,
    pub(super) secondary: Arc<SecondaryFeature>,
    pub(super) service_address: Arc<ServiceAddressFeature>,
    pub(super) settings: Arc<SettingsFeature>,
    /// The last status that was sent to open consoles.
    pub(super) cached_status: Mutex<Option<CachedStatusJson>>,
    /// The start of the process.
    pub(super) started: Instant,
}

pub(super) type Ctx = State<Arc<StatusFeature>>;

impl Component for StatusFeature {
    fn new(parts: &mut Parts) -> StatusFeature {
        StatusFeature {
            cluster: parts.get(),
            files: parts.get(),
            metrics: parts.get(),
            process: parts.get(),
            resolver: parts.get(),
            stop: parts.get(),
            reports: parts.component(),
            dnssec: parts.component(),
            history: parts.component(),
            secondary: parts.component(),
            service_address: parts.component(),
            settings: parts.component(),
            cached_status: Mutex::default(),
            started: start_of(&parts.get()),
        }
    }
}

/// The status in JSON that all open consoles share.
pub(super) struct CachedStatusJson {
    /// When the next one may be made.
    pub(super) until: Instant,
    pub(super) text: Arc<str>,
    /// The same without what only clients with a token may read.
    pub(super) for_public_readers: Arc<str>,
    /// Without the changes of users, tokens and keys.
    pub(super) for_readers: Arc<str>,
}

impl CachedStatusJson {
    pub(super) fn text_for(&self, caller: &Caller) -> Arc<str> {
        Arc::clone(match (caller.is_public_reader(), caller.sees_secrets()) {
            (true, _) => &self.for_public_readers,
            (false, false) => &self.for_readers,
            (false, true) => &self.text,
        })
    }
}

/// The start of the process on the monotonic clock.
fn start_of(process: &Process) -> Instant {
    let now = Instant::now();
    now.checked_sub(Duration::from_millis(wall_ms().saturating_sub(process.started_ms))).unwrap_or(now)
}
