//! The state that HTTP handlers share.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use axum::extract::{FromRef, State};
use axum::http::StatusCode;
use tokio::sync::{Mutex, Semaphore, mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::caller::Caller;
use super::error::ApiError;
use super::login::Logins;
use super::server::web_certificate::WebCertificates;
use crate::address_holder::HolderState;
use crate::audit::AuditJournal;
use crate::blocking::ListState;
use crate::cluster::{Cluster, JobResults, Observations, OwnReport, Process};
use crate::encryption::KeySealer;
use crate::features::devices::KnownDevices;
use crate::features::dnssec::Dnssec;
use crate::features::encryption::{ClusterKeys, UrlSealer};
use crate::metrics::Metrics;
use crate::node::NodeStatus;
use crate::ports::{BackupRequest, FilesHandle};
use crate::query_store::QueryStore;
use crate::resolver::ResolverSlot;
use crate::route_announcer::RouteState;
use crate::secondary::MirrorState;
use crate::secret_files::SecretFiles;
use crate::serve::ClientAnswers;
use crate::settings::{CheckedValue, NodeSetting};
use crate::text::asked_name;
use crate::zone::Name;

/// The most requests at once, besides waits. More are probably the fault of a script.
const MAX_REQUESTS: usize = 256;

/// The most waits at once.
const MAX_WAITS: usize = 128;

/// Requests take at most half of the connections and waits a quarter, so that a new client always finds one that can
/// make room.
const REQUESTS_OF: usize = 2;
const WAITS_OF: usize = 4;

/// How long a status is used for pages that users look through, unless the zones change. With many zones, a new one takes long.
const RECENT: Duration = Duration::from_secs(3);

/// The data and the channels of the interface.
#[derive(Clone, Debug)]
pub struct Admin {
    /// The access to the cluster.
    pub cluster: Cluster,
    /// The results of the background jobs.
    pub jobs: JobResults,
    /// The zone files.
    pub files: FilesHandle,
    /// Finds the answers that clients of the DNS servers get.
    pub answers: ClientAnswers,
    /// DNSSEC signing.
    pub dnssec: Dnssec,
    /// Encrypts the secrets in URLs.
    pub urls: UrlSealer,
    /// The resolver for names outside the zones.
    pub resolver: Arc<ResolverSlot>,
    /// Seals the TSIG keys.
    pub sealer: Arc<KeySealer>,
    /// The zones that this node mirrors for the cluster.
    pub mirrors: watch::Receiver<Arc<Vec<MirrorState>>>,
    /// The blocklists that this node refreshes for the cluster.
    pub lists: watch::Receiver<Vec<ListState>>,
    /// The node's part in holding the service addresses.
    pub service: HolderState,
    /// The node's announcements to routers.
    pub routes: RouteState,
    /// This node's report for its members.
    pub own_report: Arc<OwnReport>,
    /// The measurements of the members.
    pub observations: Arc<Observations>,
    /// Receives requests for a backup.
    pub backups: mpsc::Sender<BackupRequest>,
    /// The counters.
    pub metrics: Arc<Metrics>,
    /// The devices of clients.
    pub devices: Arc<KnownDevices>,
    /// The queries of clients.
    pub queries: Arc<QueryStore>,
    /// Notes who was let in and who was refused.
    pub audit: Arc<AuditJournal>,
    /// Passwords and sessions.
    pub logins: Arc<Logins>,
    /// The certificates for browsers.
    pub certificates: Arc<WebCertificates>,
    /// The files that are never a blocklist.
    pub secret_files: SecretFiles,
    /// The cluster's keys.
    pub keys: Arc<dyn ClusterKeys>,
    /// The settings that the cluster can have.
    pub settings: Arc<dyn SharedSettings>,
    /// The information about the process.
    pub process: Process,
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
    fn check(&self, key: &str, words: Option<&[String]>, before: Option<&str>) -> Result<CheckedValue, String>;
}

/// The last state that was sent to pages that stay open. They share it.
#[derive(Default)]
pub(crate) struct CachedStatus(pub(crate) Mutex<Option<CachedStatusJson>>);

/// A state in JSON.
pub(crate) struct CachedStatusJson {
    /// When the next one may be made.
    pub(crate) until: Instant,
    pub(crate) text: Arc<str>,
    /// The same without what only clients with a token may read.
    pub(crate) for_public_readers: Arc<str>,
}

impl CachedStatusJson {
    pub(crate) fn text_for(&self, caller: &Caller) -> Arc<str> {
        Arc::clone(if caller.is_public_reader() { &self.for_public_readers } else { &self.text })
    }
}

/// The state that all handlers share.
pub(crate) struct HandlerState {
    pub(crate) admin: Admin,
    pub(crate) cluster: Cluster,
    /// Held from reading a setting until its change is stored, so that concurrent requests build on each other.
    pub(crate) settings_lock: Mutex<()>,
    /// The requests that may begin, besides waits.
    pub(super) slots: Semaphore,
    pub(super) waits: Semaphore,
    pub(crate) cached_status: CachedStatus,
    /// The last status for pages that users look through, with the number of the zones' version.
    recent_status: Mutex<Option<(u64, Instant, Arc<NodeStatus>)>>,
    pub(crate) started: Instant,
    stop: CancellationToken,
}

pub(crate) type Ctx = State<Arc<HandlerState>>;

impl HandlerState {
    /// `connections` is the most that there can be at a time.
    pub(crate) fn new(admin: Admin, connections: usize, stop: CancellationToken) -> HandlerState {
        let since_start = SystemTime::now()
            .duration_since(UNIX_EPOCH + Duration::from_millis(admin.process.started_ms))
            .unwrap_or_default();
        let now = Instant::now();
        let started = now.checked_sub(since_start).unwrap_or(now);
        let slots = Semaphore::new(MAX_REQUESTS.min(connections / REQUESTS_OF));
        let waits = Semaphore::new(MAX_WAITS.min(connections / WAITS_OF));
        let (settings_lock, cached_status, recent_status) = Default::default();
        HandlerState {
            cluster: admin.cluster.clone(),
            admin,
            settings_lock,
            slots,
            waits,
            cached_status,
            recent_status,
            started,
            stop,
        }
    }

    pub(crate) fn backups(&self) -> &mpsc::Sender<BackupRequest> {
        &self.admin.backups
    }

    /// A status with the present zones. What it says of the members can be some moments old.
    pub(crate) async fn recent_status(&self) -> Arc<NodeStatus> {
        let generation = self.cluster.zones.load().generation();
        let mut recent = self.recent_status.lock().await;
        if let Some((of, at, node_status)) = &*recent
            && *of == generation
            && at.elapsed() < RECENT
        {
            return Arc::clone(node_status);
        }
        let node_status = self.cluster.node_status().await;
        *recent = Some((generation, Instant::now(), Arc::clone(&node_status)));
        node_status
    }

    /// Waits until the daemon stops.
    pub(crate) async fn stopping(&self) {
        self.stop.cancelled().await;
    }
}

/// A name in a path. Browsers drop a dot that stands alone, so `@` stands for the root too.
pub(crate) fn parse_origin(text: &str) -> Result<Name, ApiError> {
    if text == "@" {
        return Ok(Name::root());
    }
    text.parse().map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, format!("{text:?} is no zone name: {error}")))
}

/// The name that a question in a path is about. Users paste URLs and other texts with it.
pub(crate) fn parse_question(text: &str) -> Result<Name, ApiError> {
    if text == "@" {
        return Ok(Name::root());
    }
    asked_name(text).map_err(|problem| ApiError::new(StatusCode::BAD_REQUEST, problem))
}

impl FromRef<Arc<HandlerState>> for Dnssec {
    fn from_ref(shared: &Arc<HandlerState>) -> Dnssec {
        shared.admin.dnssec.clone()
    }
}
