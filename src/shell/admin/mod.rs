//! Status and commands over HTTP: on a Unix socket in the node's data directory, and on TCP addresses (`http`).
//!
//! The server reads snapshots and forwards requests. It has no state of its own and decides nothing. The socket's file
//! mode (0600) controls access: every user who can open it can do everything. The command line is one client; `curl
//! --unix-socket data/grapevine.sock http://localhost/v1/status` is another.
//!
//! `requests` declares all requests, each once. `routes` says who may make them.
//!
//! A refusal is `{"error": "…"}` with a fitting status.

mod api;
mod api_request;
mod caller;
mod client;
mod console;
mod document;
mod error;
mod history_report;
mod login;
mod needs;
mod powerdns;
mod report;
mod reports;
pub mod requests;
mod routes;
mod scope;
mod server;
mod service_report;
mod state;

pub use api::access::{AddKeys, AddedRule, SharedKey};
pub use api::adopt::{AdoptZone, Adopted};
pub use api::answers::{AskReport, MemberAnswer};
pub use api::block::{GroupRequest, HoursRequest, ListRequest, NamesRequest, PauseRequest};
pub use api::blocking::{BlockingReport, GroupReport, ListReport, PauseReport};
pub use api::change_set::{ChangeSet, ChangedSet, DeclareOne, EditOne, NamesFor, OneChange};
pub use api::cluster_keys::KeyRotation;
pub use api::contested::ContestedEdit;
pub use api::credentials::{
    CredentialReport, CredentialsReport, LastUse, MadeBy, RefusedOn, RefusedReport, SilentMember,
};
pub use api::declare::DeclareRequest;
pub use api::devices::{DeviceReport, DevicesReport, NameDevice};
pub use api::events::ZoneChange;
pub use api::explain::{ExplainReport, ExplainStep, StepRule};
pub use api::inquiries::answer_members;
pub use api::members::inquire;
pub use api::mirrors::{MirrorReport, MirrorRequest};
pub use api::people::{PersonReport, SetPerson};
pub use api::queries::{
    ClientCount, FiguresReport, KeptOnNode, MissingQueries, NameCount, QueriesReport, QueryLine, TrafficPart,
    UpstreamCount,
};
pub use api::records::{Edited, RecordVerb, RecordsRequest};
pub use api::revocation::{Confirmation, store_logouts};
pub use api::sealed_urls::keep_urls_sealed;
pub use api::session::{LogIn, NewPassword, SessionReport};
pub use api::setting_change::{ChangeSetting, ChangedSetting, UndoSetting, WOULD_LOSE};
pub use api::settings::{SettingOnNode, SettingReport, SettingsReport};
pub use api::signing::{RollKey, SignZone, SignedZone, UnsignZone, ZoneKeyReport, keep_signed};
pub use api::token::{AddToken, TokenReport};
pub use api::undo::routes::{UndoRequest, UndoneChange};
pub use api::wait::{Condition, MAX_WAIT};
pub use api_request::{ApiCall, ApiRequest};
pub use client::node_address::RemoteServer;
pub use client::node_client::{ClientError, ControlClient, WOULD_DELETE};
pub use history_report::{
    BlameReport, BlamedRecord, ConfigurationConflict, ConflictsReport, ContestedReport, DiffReport, Dropped,
    IncarnationReport, LogEntry, LogReport, RollbackReport, ShadowedReport, StatedValue, VersionReport,
    ZoneConflictsReport,
};
pub use login::{Logins, hash_password, misnamed};
pub use report::{
    DecisionReport, Deleted, HealthReport, LagReport, Overview, Process, SoaReport, Status, WaitReport, ZoneReport,
};
pub use reports::{Observations, OwnReport, publish_reports, watch_members};
pub use routes::route_table;
pub use server::control::serve;
pub use server::http::{HttpOptions, bind_http, serve_http};
pub use server::socket::{ControlSocket, ControlSocketError};
pub use server::web_certificate::WebCertificates;
pub use service_report::{Absence, AbsentNode, AddressHolder, NodeSession, ServiceAddress, absences};
pub use state::{Admin, ClusterKeys, SharedSettings};

pub use crate::update::{PersonRights, RecordsScope, TokenScope};
