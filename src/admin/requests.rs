//! The requests of the HTTP interface, each declared once: its method, path and purpose, and the types of its body and its
//! answer.
//!
//! `routes` adds who may make it, and its handler. Commands send it with [`ControlClient::send`](crate::client::ControlClient::send).

#![expect(missing_docs, reason = "each has its purpose as a text, which the OpenAPI document shows")]

use std::time::Duration;

use super::api_request::{ApiCall, ApiRequest, get, post, post_body};
use crate::blocking::{ListState, ListedName};
use crate::cluster::{DecisionReport, Deleted, Status, WaitReport, ZoneReport};
use crate::features::access::{AddKeys, AddedRule, CredentialsReport, RefusedReport, SharedKey};
use crate::features::blocking::{
    BlockingReport, GroupRequest, ListGroupsRequest, ListRequest, NamesRequest, PauseRequest,
};
use crate::features::console::{FoundReport, ZonesPage};
use crate::features::devices::{DevicesReport, NameDevice};
use crate::features::dnssec::{RollKey, SignZone, SignedZone, UnsignZone};
use crate::features::encryption::KeyRotation;
use crate::features::explain::{AskReport, ExplainReport};
use crate::features::history::{
    BlameReport, ChangeSet, ChangedSet, ConflictsReport, DiffReport, Dropped, LogReport, RestoredZone, RollbackReport,
    UndoDecision, UndoRequest, UndoneChange, VersionReport,
};
use crate::features::querylog::{FiguresReport, QueriesReport};
use crate::features::secondary::{MirrorReport, MirrorRequest};
use crate::features::settings::{ChangeSetting, ChangedSetting, SettingsReport, UndoSetting};
use crate::features::status::ZoneChange;
use crate::features::users::{AddToken, LogIn, NewPassword, SessionReport, SetUser, TokenReport, UserReport};
use crate::features::zones::{AdoptZone, Adopted, Condition, DeclareRequest, Edited, RecordsPage, RecordsRequest};
use crate::membership::MemberEvent;
use crate::node::{MemberStatus, ZoneStatus};
use crate::resolution::{CachedAnswer, FlushReport, ResolverReport};
use crate::service_address::{Drain, ServiceAddress};
use crate::settings::ClusterSetting;
use crate::tables::ListedRow;
use crate::working_copy::Decision;
use crate::zone::Name;

pub const STATUS: ApiRequest<(), Status> = get("/v1/status", "The node, the cluster, and what needs attention");
pub const MEMBERS: ApiRequest<(), Vec<MemberStatus>> = get("/v1/members", "The members");
pub const MEMBER_EVENTS: ApiRequest<(), Vec<MemberEvent>> = get(
    "/v1/members/events",
    "The latest joins, suspicions, failures, returns and moves of addresses, the oldest first",
);
pub const FORGET_MEMBER: ApiRequest<(), ()> =
    post("/v1/members/{name}/forget", "Forget a member that is down and will not return");
pub const NEW_CLUSTER: ApiRequest<(), ()> =
    post("/v1/members/new-cluster", "Start a new cluster from the zone files of a node that waits for its cluster");
pub const ASK: ApiRequest<(), AskReport> = get("/v1/ask/{name}", "The answers of all members to one question");
pub const EXPLAIN: ApiRequest<(), ExplainReport> = get("/v1/explain/{name}", "Why a name has its answer");
pub const ZONES: ApiRequest<(), Vec<ZoneStatus>> = get("/v1/zones", "The zones");
pub const ZONE: ApiRequest<(), ZoneReport> = get("/v1/zones/{origin}", "One zone");
pub const ZONE_PAGE: ApiRequest<(), ZonesPage> =
    get("/v1/find/zones", "Zones by text, kind and order, a page at a time");
pub const FIND: ApiRequest<(), FoundReport> = get("/v1/find", "Zones, names, devices and nodes with a text");
pub const RECORDS: ApiRequest<(), RecordsPage> =
    get("/v1/zones/{origin}/records", "The records of the zone with their authors, a page at a time");
pub const WAIT: ApiRequest<(), WaitReport> =
    get("/v1/zones/{origin}/wait", "Wait until a version of the zone is served");
pub const EDIT_RECORDS: ApiRequest<RecordsRequest, Edited> =
    post_body("/v1/zones/{origin}/records", "Edit records in one step");
pub const DECLARE_ZONE: ApiRequest<DeclareRequest, Edited> =
    post_body("/v1/zones/{origin}/declare", "Deploy the text of a whole zone");
pub const DELETE_ZONE: ApiRequest<(), Deleted> = post("/v1/zones/{origin}/delete", "Delete the zone on every node");
pub const RESTORE_ZONE: ApiRequest<(), RestoredZone> =
    post("/v1/zones/{origin}/restore", "Create a deleted zone again, as it was");
pub const ADOPT_ZONE: ApiRequest<Option<AdoptZone>, Adopted> =
    post_body("/v1/zones/{origin}/adopt", "Take over a zone that was mirrored or signed elsewhere");
pub const APPROVE_FILE: ApiRequest<(), DecisionReport> =
    post("/v1/zones/{origin}/approve", "Accept the held file of the zone");
pub const REJECT_FILE: ApiRequest<(), DecisionReport> =
    post("/v1/zones/{origin}/reject", "Restore the served zone in its held file");
pub const ZONE_LOG: ApiRequest<(), LogReport> =
    get("/v1/zones/{origin}/log", "The history of the zone, the newest change first");
pub const DIFF: ApiRequest<(), DiffReport> = get("/v1/zones/{origin}/diff", "The difference between two versions");
pub const SHOW: ApiRequest<(), VersionReport> =
    get("/v1/zones/{origin}/show", "One version as a master file").longer_by(15);
pub const BLAME: ApiRequest<(), BlameReport> = get("/v1/zones/{origin}/blame", "Who wrote the records");
pub const ROLL_BACK: ApiRequest<(), RollbackReport> =
    post("/v1/zones/{origin}/rollback", "Revert the zone to that version, as a new edit");
pub const UNDO: ApiRequest<(), Edited> =
    post("/v1/zones/{origin}/undo", "Take back one edit, and leave the later ones");
pub const DROP_INCARNATION: ApiRequest<(), Dropped> =
    post("/v1/zones/{origin}/drop", "Drop an incarnation of the zone that lost a conflict");
pub const MIRROR: ApiRequest<MirrorRequest, ()> =
    post_body("/v1/zones/{origin}/mirror", "Follow the zone at another server");
pub const KEEP_CATALOG: ApiRequest<bool, ()> =
    post_body("/v1/zones/{origin}/catalog", "Keep a catalog of all zones here, or stop to");
pub const MIRRORS: ApiRequest<(), Vec<MirrorReport>> = get("/v1/mirrors", "The zones that follow another server");
pub const SIGN: ApiRequest<Option<SignZone>, SignedZone> =
    post_body("/v1/zones/{origin}/sign", "Sign the zone on all nodes").longer_by(15);
pub const ROLL_KEY: ApiRequest<Option<RollKey>, SignedZone> =
    post_body("/v1/zones/{origin}/roll", "Change the key that signs the zone").longer_by(15);
pub const UNSIGN: ApiRequest<Option<UnsignZone>, Option<SignedZone>> =
    post_body("/v1/zones/{origin}/unsign", "End the signing of the zone, once the parent zone has forgotten it")
        .longer_by(15);
pub const SIGNED_ZONES: ApiRequest<(), Vec<SignedZone>> = get("/v1/signed", "The zones that the cluster signs");
pub const TABLE_ROWS: ApiRequest<(), Vec<ListedRow>> =
    get("/v1/tables/{name}", "The rows of a table of the cluster's configuration, without secrets");
pub const CONFLICTS: ApiRequest<(), ConflictsReport> = get("/v1/conflicts", "What concurrent edits left to settle");
pub const CHANGES: ApiRequest<(), Vec<ZoneChange>> = get("/v1/changes", "The changes of all zones, the newest first");
pub const CHANGE_TOGETHER: ApiRequest<ChangeSet, ChangedSet> =
    post_body("/v1/changes", "Make several changes, also of several zones, as one: all of them or none");
pub const UNDO_CHANGE: ApiRequest<UndoRequest, UndoneChange> =
    post_body("/v1/undo", "Undo a change of any kind, completely or not at all").longer_by(15);
pub const UNDO_SET: ApiRequest<(), ChangedSet> =
    post("/v1/sets/{id}/undo", "Take back several changes that were made as one");
pub const UNDO_DECISION: ApiRequest<UndoDecision, String> =
    post_body("/v1/changes/undo", "Take back a decision about the whole cluster, such as a rule");
pub const RESOLVER: ApiRequest<(), ResolverReport> = get("/v1/resolver", "The upstream resolvers and the cache");
pub const CACHED: ApiRequest<(), Vec<CachedAnswer>> =
    get("/v1/resolver/cache/{name}", "The cached answers about a name");
pub const FLUSH: ApiRequest<(), FlushReport> =
    post("/v1/resolver/cache/{name}/flush", "Remove the answers about a name and all names below it, on every node");
pub const BLOCKING: ApiRequest<(), BlockingReport> =
    get("/v1/blocking", "What is blocked for whom: the lists, the groups and the pauses");
pub const POLICY_NAMES: ApiRequest<(), Vec<ListedName>> =
    get("/v1/zones/{origin}/names", "The names that a policy zone blocks and allows");
pub const BLOCK: ApiRequest<NamesRequest, Edited> = post_body(
    "/v1/zones/{origin}/block",
    "Block names: for all clients in the zone rpz, and for those of a group in GROUP.group",
);
pub const ALLOW: ApiRequest<NamesRequest, Edited> =
    post_body("/v1/zones/{origin}/allow", "Allow names, whatever the lists say");
pub const UNBLOCK: ApiRequest<NamesRequest, Edited> =
    post_body("/v1/zones/{origin}/unblock", "Let the lists decide about names again");
pub const PAUSE: ApiRequest<PauseRequest, Edited> =
    post_body("/v1/pause", "Block nothing for a while, or end such a pause");
pub const SET_GROUP: ApiRequest<GroupRequest, Edited> =
    post_body("/v1/groups", "Make a group of clients, or change it");
pub const REMOVE_GROUP: ApiRequest<String, Edited> =
    post_body("/v1/groups/remove", "Remove a group, and the names that are blocked and allowed for it");
pub const DEVICES: ApiRequest<(), DevicesReport> = get("/v1/devices", "The devices of clients, as all nodes see them");
pub const NAME_DEVICE: ApiRequest<NameDevice, Edited> =
    post_body("/v1/devices", "Name a device, or give it another name");
pub const FORGET_DEVICE: ApiRequest<String, Edited> = post_body("/v1/devices/forget", "Take the name of a device away");
pub const QUERIES: ApiRequest<(), QueriesReport> =
    get("/v1/queries", "The queries that the nodes have kept, the newest first");
pub const FIGURES: ApiRequest<(), FiguresReport> =
    get("/v1/figures", "Figures about the queries of all nodes, with the most frequent names and clients");
pub const SET_LIST: ApiRequest<ListRequest, Edited> =
    post_body("/v1/blocklists", "Subscribe to a blocklist, or change it");
pub const SET_LIST_GROUPS: ApiRequest<ListGroupsRequest, Edited> =
    post_body("/v1/blocklists/groups", "Set the groups that a blocklist is for");
pub const REFRESH_LISTS: ApiRequest<Vec<String>, Edited> =
    post_body("/v1/blocklists/refresh", "Read blocklists again now, or all of them if no name is given");
pub const REMOVE_LIST: ApiRequest<String, Edited> =
    post_body("/v1/blocklists/remove", "End the subscription to a blocklist");
pub const LIST_STATES: ApiRequest<(), Vec<ListState>> =
    get("/v1/blocklists", "When each blocklist was last read, and what went wrong");
pub const LIST_URL: ApiRequest<(), String> =
    get("/v1/blocklists/{name}/url", "The whole URL of a blocklist, with its password");
pub const SERVICE_ADDRESSES: ApiRequest<(), Vec<ServiceAddress>> =
    get("/v1/service", "Who holds the service addresses, and who would take them next");
pub const DRAIN: ApiRequest<bool, ()> =
    post_body("/v1/drain", "Hand over the service addresses of this node, or let it take some again");
pub const DRAIN_MEMBER: ApiRequest<bool, ()> =
    post_body("/v1/members/{name}/drain", "Hand over the service addresses of a member, or let it take some again");
pub const DRAIN_WITH: ApiRequest<Drain, ()> =
    post_body("/v1/drain/start", "Drain this node, also across restarts or as the last node");
pub const DRAIN_MEMBER_WITH: ApiRequest<Drain, ()> =
    post_body("/v1/members/{name}/drain/start", "Drain a member, also across restarts or as the last node");
pub const SETTINGS: ApiRequest<(), SettingsReport> =
    get("/v1/settings", "The settings of the cluster, and the nodes that use other values");
pub const SETTINGS_LOG: ApiRequest<(), Vec<ClusterSetting>> =
    get("/v1/settings/log", "The changes of the cluster's settings, the newest first");
pub const CHANGE_SETTING: ApiRequest<ChangeSetting, ChangedSetting> =
    post_body("/v1/settings", "Change one setting on all nodes");
pub const UNDO_SETTING: ApiRequest<UndoSetting, ChangedSetting> =
    post_body("/v1/settings/undo", "Take back the last change of the settings, or of one of them");
pub const TSIG_KEYS: ApiRequest<(), Vec<SharedKey>> = get("/v1/tsig", "The TSIG keys");
pub const ADD_TSIG_KEYS: ApiRequest<AddKeys, Vec<SharedKey>> = post_body("/v1/tsig", "Add TSIG keys");
pub const REMOVE_TSIG_KEY: ApiRequest<Name, ()> = post_body("/v1/tsig/remove", "Remove a TSIG key");
pub const RULES: ApiRequest<(), Vec<String>> = get("/v1/access", "The rules about what clients may do");
pub const ADD_RULE: ApiRequest<String, AddedRule> = post_body("/v1/access/add", "Add a rule");
pub const REMOVE_RULE: ApiRequest<String, String> = post_body("/v1/access/remove", "Remove a rule");
pub const TOKENS: ApiRequest<(), Vec<TokenReport>> = get("/v1/tokens", "The tokens, without their secrets");
pub const ADD_TOKEN: ApiRequest<AddToken, TokenReport> = post_body("/v1/tokens", "Make a token");
pub const REMOVE_TOKEN: ApiRequest<String, ()> = post_body("/v1/tokens/remove", "Remove a token");
pub const USERS: ApiRequest<(), Vec<UserReport>> = get("/v1/people", "The people who may log in");
pub const ADD_USER: ApiRequest<SetUser, ()> = post_body("/v1/people", "Let a person log in with a password");
pub const CHANGE_USER: ApiRequest<SetUser, ()> =
    post_body("/v1/people/change", "Give a person another password or other rights");
pub const REMOVE_USER: ApiRequest<String, ()> = post_body("/v1/people/remove", "Let a person not log in any more");
pub const SESSION: ApiRequest<(), SessionReport> = get("/v1/session", "What the client of this request may do");
pub const LOG_IN: ApiRequest<LogIn, SessionReport> =
    post_body("/v1/session", "Log in; the answer has a cookie that all nodes accept");
pub const LOG_OUT: ApiRequest<(), SessionReport> = post("/v1/session/end", "Log out");
pub const CHANGE_PASSWORD: ApiRequest<NewPassword, SessionReport> =
    post_body("/v1/session/password", "Change the password of the person who has logged in");
pub const CERTIFICATE: ApiRequest<(), String> =
    get("/v1/certificate", "The authority that signs the certificates of nodes without their own, in PEM");
pub const CREDENTIALS: ApiRequest<(), CredentialsReport> =
    get("/v1/credentials", "Who made each token, key and rule, and when it was last used");
pub const REFUSED: ApiRequest<(), RefusedReport> =
    get("/v1/access/refused", "The clients that were refused, the newest first");
pub const INVITE: ApiRequest<u64, String> = post_body("/v1/invite", "Make an invitation for another machine");
pub const ROTATE_KEY: ApiRequest<(), KeyRotation> = post("/v1/keys/rotate", "Give the cluster a new key").longer_by(60);

impl Condition {
    /// The request to wait until a zone fulfils it.
    pub fn request(self, origin: &Name, timeout: Duration) -> ApiCall<WaitReport> {
        let request = WAIT.of(origin).query("timeout", format!("{}ms", timeout.as_millis()));
        let request = request.flag("converged", self.converged).maybe("live", self.live).maybe("serial", self.serial);
        request.longer_by(timeout)
    }
}

/// The request to decide about the held file of a zone: the one on this node, or else the one on `node`, which can be
/// omitted if there is only one. Without `may_delete` a missing file is not approved, because that deletes the zone on
/// every node. The refusal then has the status [`WOULD_DELETE`](crate::client::WOULD_DELETE).
pub fn decide(origin: &Name, decision: Decision, node: Option<&str>, may_delete: bool) -> ApiCall<DecisionReport> {
    let request = match decision {
        Decision::Approve => APPROVE_FILE,
        Decision::Reject => REJECT_FILE,
    };
    request.of(origin).maybe("node", node).flag("delete", may_delete)
}
