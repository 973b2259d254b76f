//! The data and channels that all requests share, and the functions that ask the node's tasks.

use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use axum::extract::State;
use axum::http::StatusCode;
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::caller::Caller;
use super::error::ApiError;
use super::login::Logins;
use super::server::web_certificate::WebCertificates;
use crate::address_holder::HolderState;
use crate::audit::AuditJournal;
use crate::blocking::ListState;
use crate::cluster::{Observations, OwnReport, Process};
use crate::dnssec::Signer;
use crate::encryption::{KeyChange, KeySealer, KeyText};
use crate::features::devices::KnownDevices;
use crate::features::dnssec::ParentWatch;
use crate::metrics::Metrics;
use crate::node::NodeStatus;
use crate::ports::{
    BackupRequest, CommandRequest, CredentialCheck, FilesHandle, HistoryRequest, InspectionRequest, OutgoingInquiry,
    Published, StatusHandle,
};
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

/// How long a status is used for pages that people look through, unless the zones change. With many zones, a new one takes long.
const RECENT: Duration = Duration::from_secs(3);

/// How long the node may take for a command. No disk should need as long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// The data and the channels of the interface.
#[derive(Clone, Debug)]
pub struct Admin {
    /// The node's status.
    pub status_handle: StatusHandle,
    /// The zones that are served.
    pub zones: Arc<Published>,
    /// Receives commands for the node.
    pub commands: mpsc::Sender<CommandRequest>,
    /// Receives questions for the node.
    pub questions: mpsc::Sender<InspectionRequest>,
    /// Receives questions about the history.
    pub history: mpsc::Sender<HistoryRequest>,
    /// The zone files.
    pub files: FilesHandle,
    /// Finds the answers that clients of the DNS servers get.
    pub answers: ClientAnswers,
    /// The zones that the cluster signs.
    pub signing: Arc<Signer>,
    /// When this node saw the DS records of signed zones change.
    pub parents: Arc<ParentWatch>,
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
    /// Receives inquiries for other members.
    pub members: mpsc::Sender<OutgoingInquiry>,
    /// Receives copies of those that cannot wait for a long step of the node.
    pub urgent_inquiries: mpsc::Sender<OutgoingInquiry>,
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

/// The cluster's keys on this node.
pub trait ClusterKeys: std::fmt::Debug + Send + Sync {
    /// Whether the cluster has a key. Without one, everybody could open what is sealed.
    fn is_secret(&self) -> bool;
    /// Makes an invitation that is valid for some time. New machines need other names than these, and the permission to hold
    /// service addresses if there are any.
    fn invite(
        &self,
        valid: Duration,
        names: &[String],
        service: &[String],
        inviter: CredentialCheck,
    ) -> Result<String, String>;
    /// Makes a new key, which no member uses yet.
    fn generate(&self) -> Result<KeyText, String>;
    /// Changes this node's key file, and uses the result at once.
    fn change(&self, change: &KeyChange) -> Result<(), String>;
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
    /// Held from reading a setting until its change is stored, so that concurrent requests build on each other.
    pub(crate) settings_lock: Mutex<()>,
    /// The requests that may begin, besides waits.
    pub(super) slots: Semaphore,
    pub(super) waits: Semaphore,
    pub(crate) cached_status: CachedStatus,
    /// The last status for pages that people look through, with the number of the zones' version.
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
        HandlerState { admin, settings_lock, slots, waits, cached_status, recent_status, started, stop }
    }

    pub(crate) fn commands(&self) -> &mpsc::Sender<CommandRequest> {
        &self.admin.commands
    }

    pub(crate) fn backups(&self) -> &mpsc::Sender<BackupRequest> {
        &self.admin.backups
    }

    /// The node's present status. If the node does not answer in time, its last one.
    pub(crate) async fn node_status(&self) -> Arc<NodeStatus> {
        let now = tokio::time::timeout(COMMAND_TIMEOUT, self.admin.status_handle.now());
        now.await.unwrap_or_else(|_| self.admin.status_handle.last())
    }

    /// A status with the present zones. What it says of the members can be some moments old.
    pub(crate) async fn recent_status(&self) -> Arc<NodeStatus> {
        let generation = self.admin.zones.load().generation();
        let mut recent = self.recent_status.lock().await;
        if let Some((of, at, node_status)) = &*recent
            && *of == generation
            && at.elapsed() < RECENT
        {
            return Arc::clone(node_status);
        }
        let node_status = self.node_status().await;
        *recent = Some((generation, Instant::now(), Arc::clone(&node_status)));
        node_status
    }

    /// Waits until the daemon stops.
    pub(crate) async fn stopping(&self) {
        self.stop.cancelled().await;
    }
}

/// Sends a request to another task and waits for its answer.
pub(crate) async fn ask<T, A>(
    send: impl Future<Output = Result<(), mpsc::error::SendError<T>>>,
    answer: oneshot::Receiver<A>,
) -> Result<A, ApiError> {
    ask_within(Duration::ZERO, send, answer).await
}

/// Like [`ask`], with another time limit.
pub(crate) async fn ask_within<T, A>(
    longer: Duration,
    send: impl Future<Output = Result<(), mpsc::error::SendError<T>>>,
    answer: oneshot::Receiver<A>,
) -> Result<A, ApiError> {
    let exchange = async {
        send.await.map_err(|_| ApiError::stopping())?;
        answer.await.map_err(|_| ApiError::stopping())
    };
    tokio::time::timeout(COMMAND_TIMEOUT + longer, exchange).await.unwrap_or_else(|_| {
        let message = format!(
            "the edit is not stored yet after {} s, but may be soon: `grapevine zone log` then shows it; \
             a large edit can keep the node busy, and `grapevine status` says whether its disk fails",
            COMMAND_TIMEOUT.as_secs()
        );
        Err(ApiError::new(StatusCode::GATEWAY_TIMEOUT, message))
    })
}

/// A name in a path. Browsers drop a dot that stands alone, so `@` stands for the root too.
pub(crate) fn parse_origin(text: &str) -> Result<Name, ApiError> {
    if text == "@" {
        return Ok(Name::root());
    }
    text.parse().map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, format!("{text:?} is no zone name: {error}")))
}

/// The name that a question in a path is about. People paste URLs and other texts with it.
pub(crate) fn parse_question(text: &str) -> Result<Name, ApiError> {
    if text == "@" {
        return Ok(Name::root());
    }
    asked_name(text).map_err(|problem| ApiError::new(StatusCode::BAD_REQUEST, problem))
}
