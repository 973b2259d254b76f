//! A directory to run the program in, and a control socket with a simulated node behind it.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use grapevine_answering::querylog::{FoundQueries, KeptSpan, NodeFigures};
use grapevine_configuration::dnssec::Signer;
use grapevine_configuration::encryption::{KeyChange, KeySealer};
use grapevine_configuration::settings::{CheckedValue, NodeSetting};
use grapevine_configuration::system_tables::{LEVEL, LOWEST_LEVEL};
use grapevine_configuration::users::FailedLogins;
use grapevine_control::admin::{ControlSocket, Logins, WebCertificates, serve};
use grapevine_control::cluster::{
    Cluster, ClusterKeys, ClusterKeysError, JobResults, MemberClient, OwnReport, Parts, Process, Registry,
};
use grapevine_control::config::SettingError;
use grapevine_daemon::features::Features;
use grapevine_dns::zone::{Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent, ZoneSet};
use grapevine_features::devices::KnownDevices;
use grapevine_features::settings::SharedSettings;
use grapevine_io::audit::AuditJournal;
use grapevine_io::metrics::Metrics;
use grapevine_io::ports::{
    BackupRequest, BarrierRequest, CommandRequest, CredentialCheck, DecisionRequest, FilesHandle, HistoryRequest,
    InspectionRequest, OutgoingInquiry, Published, StatusHandle,
};
use grapevine_io::query_store::QueryStore;
use grapevine_io::resolver::ResolverSlot;
use grapevine_io::secret_files::SecretFiles;
use grapevine_io::serve::{ServeConfig, Servers};
use grapevine_membership::report::{
    DEFAULT_SITE, Decision, HeldDiagnostic, HeldFile, NodeDetails, NodeReport, NodeVitals, OwnAnswer,
};
use grapevine_membership::swim::MemberState;
use grapevine_node::inquiry::{DecisionOutcome, Inquiry, Reply, ServedVersion};
use grapevine_node::node::{self, Applied, CommandError, MemberStatus, NodeStatus, ZoneStatus};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

/// The served version of example.org.
const VERSION: ServedVersion = ServedVersion { serial: 7, version: [0xab; 8] };

/// The program under test.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_grapevine");

/// A directory of its own.
pub(crate) struct Bench {
    directory: TempDir,
}

/// The result of one run.
pub(crate) struct Run {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// A control server on the bench's `data/grapevine.sock`.
pub(crate) struct Daemon {
    node_status: watch::Sender<Arc<NodeStatus>>,
    held: watch::Sender<Arc<Vec<HeldFile>>>,
    _runtime: Runtime,
}

impl Bench {
    pub(crate) fn new() -> Bench {
        Bench { directory: tempfile::tempdir().expect("a temporary directory") }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// The program in the bench's directory, without environment variables that affect it.
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(PROGRAM);
        command.args(args).current_dir(self.directory.path()).env_remove("GRAPEVINE_CONTROL");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    pub(crate) fn run(&self, args: &[&str]) -> Run {
        self.command(args).output().expect("the program runs").into()
    }

    pub(crate) fn daemon(&self, zones: Vec<ZoneStatus>) -> Daemon {
        let data = self.path("data");
        std::fs::create_dir_all(&data).expect("writable");
        Daemon::start(&data.join("grapevine.sock"), zones)
    }
}

impl From<Output> for Run {
    fn from(output: Output) -> Run {
        let text = |bytes| String::from_utf8(bytes).expect("output is UTF-8");
        let code = output.status.code().expect("it ended by itself");
        Run { code, stdout: text(output.stdout), stderr: text(output.stderr) }
    }
}

impl Daemon {
    fn start(socket: &Path, zones: Vec<ZoneStatus>) -> Daemon {
        let runtime = Runtime::new().expect("a runtime");
        let (admin, ends) = admin(zones, CancellationToken::new());
        let Ends { node_status, held, mut commands, mut decisions, barriers, inquiries, .. } = ends;
        let socket = runtime.block_on(ControlSocket::bind(socket)).expect("a control socket");
        runtime.spawn(serve(socket, 64, admin, None, CancellationToken::new()));
        runtime.spawn(release_barriers(barriers));
        runtime.spawn(answer_all(inquiries, Vec::new()));
        runtime.spawn(async move {
            while let Some((command, reply)) = commands.recv().await {
                let result = match command {
                    node::Command::Delete { zone, .. } if zone == name("example.org.") => {
                        Ok(Applied { serial: 8, version: [0; 8], changed: true, is_served: true, detail: None })
                    }
                    node::Command::Delete { zone, .. } => Err(CommandError::NoSuchZone(zone)),
                    other => panic!("not expected of the command line: {other:?}"),
                };
                let _ = reply.send(result);
            }
        });
        runtime.spawn(async move {
            while let Some(request) = decisions.recv().await {
                let outcome = match request.decision {
                    Decision::Approve => "approved",
                    Decision::Reject => "rejected",
                };
                let _ = request.reply.send(Ok(outcome.to_owned()));
            }
        });
        Daemon { node_status, held, _runtime: runtime }
    }

    pub(crate) fn show(&self, zones: Vec<ZoneStatus>) {
        self.node_status.send_replace(node_status(zones));
    }

    pub(crate) fn hold(&self, held: HeldFile) {
        self.held.send_replace(Arc::new(vec![held]));
    }
}

/// The other ends of the control server's channels.
pub(crate) struct Ends {
    pub(crate) node_status: watch::Sender<Arc<NodeStatus>>,
    pub(crate) held: watch::Sender<Arc<Vec<HeldFile>>>,
    pub(crate) commands: mpsc::Receiver<CommandRequest>,
    pub(crate) questions: mpsc::Receiver<InspectionRequest>,
    pub(crate) history: mpsc::Receiver<HistoryRequest>,
    pub(crate) decisions: mpsc::Receiver<DecisionRequest>,
    pub(crate) barriers: mpsc::Receiver<BarrierRequest>,
    pub(crate) inquiries: mpsc::Receiver<OutgoingInquiry>,
}

/// Answers for the zone files of a node on which no save is waiting or held.
pub(crate) async fn release_barriers(mut requests: mpsc::Receiver<BarrierRequest>) {
    while let Some(request) = requests.recv().await {
        let _ = request.reply.send(None);
    }
}

/// Answers for another member that serves the same version and holds these files.
pub(crate) async fn answer_all(mut inquiries: mpsc::Receiver<OutgoingInquiry>, held: Vec<HeldFile>) {
    let of = |zone: &Name| held.iter().find(|held| held.origin == *zone).cloned();
    let now_ms = || SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later than 1970").as_millis() as u64;
    while let Some((_, inquiry, reply)) = inquiries.recv().await {
        let answer = match inquiry {
            Inquiry::Held => Reply::Held(held.clone()),
            Inquiry::Settle(zone) => Reply::Settled(of(&zone)),
            Inquiry::Served(_) => Reply::Served(Some(VERSION)),
            Inquiry::Approve { may_delete: false, .. } => Reply::Decided(DecisionOutcome::WouldDelete),
            Inquiry::Approve { .. } => Reply::Decided(DecisionOutcome::Done("deleted".to_owned())),
            Inquiry::Reject(_) => Reply::Decided(DecisionOutcome::Done("restored".to_owned())),
            Inquiry::ResolveWith { .. } => Reply::Resolved(None),
            Inquiry::TryAddresses(_) => Reply::AddressesTried(Ok(())),
            Inquiry::Named(..) => Reply::Named(None),
            Inquiry::Change(_) => Reply::Change(None),
            Inquiry::WholeChange(_) => Reply::WholeChange(None),
            Inquiry::TestUpstreams => Reply::UpstreamsTested(false),
            Inquiry::Flush(_) => Reply::Flushed(0),
            Inquiry::Mirrors => Reply::Mirrors(Vec::new()),
            Inquiry::Edits { .. } | Inquiry::EditWithSerial { .. } => Reply::Edits(Vec::new()),
            Inquiry::Settings => Reply::Settings(Vec::new()),
            Inquiry::Lists => Reply::Lists(Vec::new()),
            Inquiry::Abilities => Reply::Abilities(Vec::new()),
            Inquiry::CredentialUses => Reply::CredentialUses(Vec::new()),
            Inquiry::RefusedAttempts => Reply::RefusedAttempts(Vec::new()),
            Inquiry::Devices => Reply::Devices { seen: Vec::new(), problems: Vec::new() },
            Inquiry::SeenDevices(_) => Reply::SeenDevices,
            Inquiry::Queries(search) => {
                let (queries, until_ms, kept) = (Vec::new(), search.until_ms, KeptSpan::default());
                Reply::Queries(FoundQueries { queries, until_ms, kept })
            }
            Inquiry::Figures(_) => Reply::Figures(grapevine_dns::codec::encode(&NodeFigures::default())),
            Inquiry::FailedLogins { .. } => Reply::FailedLogins(FailedLogins::default()),
            Inquiry::Drain(_) | Inquiry::DrainWith(_) => Reply::Drained(Ok(())),
            Inquiry::ConsoleHosts => Reply::ConsoleHosts(Default::default()),
            Inquiry::Revoke(_) => Reply::Revoked,
            Inquiry::Remove { .. } => panic!("the node under test has room for its own edits"),
            Inquiry::Report => {
                let details = NodeDetails { files: held.clone(), ..NodeDetails::default() };
                let [site, release] = [DEFAULT_SITE, "1.2.3"].map(str::to_owned);
                let is_healthy = details.is_healthy();
                Reply::Report(Box::new(NodeReport {
                    site,
                    release,
                    is_healthy,
                    details: Some(details),
                    ..NodeReport::default()
                }))
            }
            Inquiry::Vitals => Reply::Vitals(NodeVitals { wall_ms: now_ms(), queries: 0 }),
            Inquiry::Resolve(_) | Inquiry::Health | Inquiry::OtherMachines | Inquiry::Routers => {
                panic!("it is retired")
            }
            Inquiry::Stay(_) | Inquiry::StayFor(..) => Reply::Stays(false),
            Inquiry::Service => Reply::Service(Default::default()),
            Inquiry::Clock => Reply::Clock(now_ms()),
            Inquiry::ChangeKeys(_) => Reply::KeysChanged(Err("no key".to_owned())),
            Inquiry::Ask(..) | Inquiry::AskAs { .. } => {
                Reply::Asked(OwnAnswer { message: Err("no DNS server".to_owned()), took_us: 0 })
            }
        };
        let _ = reply.send(Ok(answer));
    }
}

/// A node whose cluster has no key.
#[derive(Debug)]
struct WithoutKeys;

/// A node with the defaults.
#[derive(Debug)]
struct WithoutSettings;

impl SharedSettings for WithoutSettings {
    fn known(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }

    fn own(&self) -> Arc<Vec<NodeSetting>> {
        Arc::default()
    }

    fn changes(&self) -> watch::Receiver<Arc<Vec<NodeSetting>>> {
        watch::channel(Arc::default()).1
    }

    fn check(&self, key: &str, _: Option<&[String]>, _: Option<&str>) -> Result<CheckedValue, SettingError> {
        Err(SettingError::Unknown(key.to_owned()))
    }

    fn resolver_with(&self, _: &str) -> Option<grapevine_io::resolver::ResolverSettings> {
        None
    }
}

impl ClusterKeys for WithoutKeys {
    fn is_secret(&self) -> bool {
        false
    }

    fn invite(&self, _: Duration, _: &[String], _: &[String], _: CredentialCheck) -> Result<String, ClusterKeysError> {
        Err(ClusterKeysError::NoKey)
    }

    fn change(&self, _: &KeyChange) -> Result<(), ClusterKeysError> {
        Err(ClusterKeysError::NoKey)
    }
}

/// A node without zones and members.
pub(crate) fn empty_node() -> node::Node {
    let config = node::NodeConfig {
        name: "n1".to_owned(),
        cluster: "home".to_owned(),
        gossip: ([127, 0, 0, 1], 7946).into(),
        id: grapevine_membership::swim::process_id(1),
        seeds: Vec::new(),
        joins: false,
        settings: Default::default(),
        seed: 1,
        waiting_bytes: node::WAITING_BYTES,
        history_bytes: 1 << 20,
        sealer: Default::default(),
    };
    node::Node::new(config, Default::default(), grapevine_io::gossip::SystemClock::start().now())
}

/// The channels of a control server.
pub(crate) fn admin(zones: Vec<ZoneStatus>, stop: CancellationToken) -> (Registry, Ends) {
    let node_status = watch::Sender::new(node_status(zones));
    let (held, held_out) = watch::channel(Arc::new(Vec::new()));
    let (commands_in, commands) = mpsc::channel(4);
    let (requests, decisions) = mpsc::channel(4);
    let (questions_in, questions) = mpsc::channel(4);
    let (history_in, history) = mpsc::channel(4);
    let (backups, _) = mpsc::channel(1);
    let (status_requests, _) = mpsc::channel(1);
    let (barriers_in, barriers) = mpsc::channel(4);
    let (members, inquiries) = mpsc::channel(4);
    let (zones, metrics) = (Arc::new(Published::from(zone_set())), Arc::new(Metrics::default()));
    let allow_transfer = ["127.0.0.0/8", "::1/128"].map(|network| network.parse().expect("a network")).into();
    let config = ServeConfig { allow_transfer, ..ServeConfig::default() };
    let servers = Servers::bind(config, zones.clone(), Arc::default(), metrics.clone());
    let resolver = Arc::new(ResolverSlot::new(mpsc::channel(1).0, Arc::default()));
    let cluster = Cluster {
        status_handle: StatusHandle::new(node_status.clone(), status_requests),
        zones,
        commands: commands_in,
        questions: questions_in,
        history: history_in,
        members: MemberClient::new(members, mpsc::channel(1).0),
    };
    let (sealer, remarks) = (Arc::new(KeySealer::new(Vec::new())), watch::channel(Arc::default()).1);
    let mut parts = Parts::default();
    parts
        .provide(grapevine_control::cluster::ServedZones(cluster.zones.clone()))
        .provide(cluster)
        .provide(servers.expect("it listens on nothing").client_answers())
        .provide(SecretFiles::default())
        .provide::<mpsc::Sender<BackupRequest>>(backups)
        .provide(Arc::<Signer>::default())
        .provide(JobResults::default())
        .provide(FilesHandle {
            held: held_out,
            remarks,
            requests,
            barriers: barriers_in,
            texts: mpsc::channel(64).0,
            sharing: Default::default(),
        })
        .provide(Arc::new(OwnReport::new("default".to_owned(), mpsc::channel(1).0)))
        .provide(resolver)
        .provide(Arc::new(Logins::new(sealer.clone())))
        .provide(Arc::new(WebCertificates::new(sealer.clone(), String::new(), Vec::new())))
        .provide(sealer)
        .provide(QueryStore::new(None, metrics.clone()))
        .provide(metrics)
        .provide(Arc::<AuditJournal>::default())
        .provide(Arc::new(KnownDevices::new().0))
        .provide::<Arc<dyn ClusterKeys>>(Arc::new(WithoutKeys))
        .provide::<Arc<dyn SharedSettings>>(Arc::new(WithoutSettings))
        .provide(process())
        .provide(stop);
    Features::new(&mut parts);
    (parts.into_registry(), Ends { node_status, held, commands, questions, history, decisions, barriers, inquiries })
}

pub(crate) fn name(text: &str) -> Name {
    text.parse().expect("a valid name")
}

/// A zone that is equal on this many of two members.
pub(crate) fn zone(origin: &str, serial: u32, same_on: usize) -> ZoneStatus {
    ZoneStatus {
        origin: name(origin),
        serial,
        records: 2,
        digest: "d1".repeat(32),
        version: "ab".repeat(8),
        incarnation: "cd".repeat(16),
        same_on,
        live: 2,
        shadowed: 0,
        contested: 0,
        drift: 0,
        conflicts: 0,
        quarantined: 0,
        ambiguous: 0,
        signed: false,
        mirrored: false,
        private: false,
        provisional: false,
        stale: false,
    }
}

/// A zone's file with an error.
pub(crate) fn held(origin: &str) -> HeldFile {
    let path = format!("zones/{}zone", name(origin));
    let (level, message) = ("error".to_owned(), "not an address".to_owned());
    let found = HeldDiagnostic { path: path.clone(), line: 3, column: 5, level, message };
    HeldFile {
        origin: name(origin),
        path: path.into(),
        reason: "it has errors; mend it and save".to_owned(),
        approvable: true,
        missing: false,
        diagnostics: vec![found],
        since_ms: 5,
    }
}

/// The view of the first of two live members. The other one runs the previous release.
pub(crate) fn node_status(zones: Vec<ZoneStatus>) -> Arc<NodeStatus> {
    let member = |index: u16| MemberStatus {
        this_node: index == 1,
        in_sync: true,
        protocol: if index == 1 { LEVEL } else { LOWEST_LEVEL },
        ..MemberStatus::new(format!("n{index}"), ([127, 0, 0, 1], 7300 + index).into(), MemberState::Alive, 1_000)
    };
    Arc::new(NodeStatus {
        name: "n1".to_owned(),
        cluster: "test".to_owned(),
        gossip: ([127, 0, 0, 1], 7301).into(),
        generation: 1,
        actor: None,
        initialised: true,
        readiness: Default::default(),
        synced: true,
        rejoining: false,
        problems: Vec::new(),
        warnings: Vec::new(),
        disk_fault: None,
        level: LOWEST_LEVEL,
        health_score: 0,
        at_ms: 1_000,
        members: vec![member(1), member(2)],
        zones,
    })
}

fn process() -> Process {
    Process {
        encrypted: [].into(),
        nat_address: None,
        is_standalone: false,
        version: "1.2.3".to_owned(),
        pid: 42,
        started_ms: 0,
        dns: vec![([127, 0, 0, 1], 5301).into()],
        service: vec![([127, 0, 0, 1], 5300).into()],
        zones_dir: "zones".into(),
        data_dir: "data".into(),
        certificate: None,
        http: Vec::new(),
    }
}

fn zone_set() -> ZoneSet {
    let root = Rdata::new([0u8].as_slice());
    let soa = Soa { ttl: 60, mname: root.clone(), rname: root, serial: 7, refresh: 1, retry: 2, expire: 3, minimum: 4 };
    let mut content = ZoneContent::new(name("example.org."), soa);
    let rdata = Rdata::new([192, 0, 2, 1].as_slice());
    content.add(Record { owner: name("a.b.example.org."), rtype: RecordType::A, ttl: 60, rdata });
    let mut zone = Zone::from_content(&content);
    zone.set_version(VERSION.version);
    ZoneSet::new([Arc::new(zone)])
}
