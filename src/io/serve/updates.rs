//! Executes dynamic updates: each message is one edit, which the node makes like any other.

use std::collections::{HashMap, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use domain::base::iana::Rcode;
use grapevine_configuration::access::{
    Access, ClientAction, CredentialKind, PermittedUpdate, RefusalReason, Requester, message_id,
};
use grapevine_configuration::cluster_state::ZoneKind;
use grapevine_configuration::member_zones::all_secondary_zones;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_configuration::update::{ZoneUpdate, ZoneUpdateError};
use grapevine_configuration::view::overlay_prerequisites;
use grapevine_dns::text::shell_words;
use grapevine_dns::zone::{Change, Name, Prerequisite, Zone, served_serial};
use grapevine_node::node::{Applied, CommandError, Part, Transaction, Wait};
use grapevine_replication::{ClientRequest, EditOrigin, EditSource};
use hickory_server::proto::op::ResponseCode;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::audit::{AuditJournal, RefusedClient};
use crate::metrics::Metrics;
use crate::pace::pause_after;
use crate::ports::{CommandRequest, Published};

/// How long the node may take for an edit, besides waiting for members. Clients give up earlier.
const EDIT_TIME: Duration = Duration::from_secs(30);
/// The same refusal is logged once in this time.
const LOG_AGAIN: Duration = Duration::from_mins(1);
/// The most refusals that are remembered.
const MAX_REFUSALS: usize = 1000;
/// How long an unsigned update may be repeated and still be the same one, in seconds.
const SAME_UPDATE_S: u64 = 60;
/// The most unsigned updates that are remembered. Clients retransmit within a few seconds.
const MAX_UNSIGNED: usize = 4096;

/// An accepted NOTIFY.
#[derive(Debug)]
pub struct Notification {
    /// The secondary zone that has changed.
    pub zone: SecondaryZone,
    /// The primary that sent it, or all primaries of the zone if another server did.
    pub primaries: Vec<SocketAddr>,
}

/// Why an update fails.
struct UpdateFailure {
    rcode: Rcode,
    /// The reason for the client.
    reason: String,
    /// Whether the log has it already, with the rule that is missing.
    is_logged: bool,
}

impl From<(Rcode, String)> for UpdateFailure {
    fn from((rcode, reason): (Rcode, String)) -> UpdateFailure {
        UpdateFailure { rcode, reason, is_logged: false }
    }
}

/// The secondary zones as they were last read.
#[derive(Debug, Default)]
struct KnownSecondaries {
    zones: HashMap<Name, SecondaryZone>,
    /// The consumed catalogs at that time, with their serials.
    catalogs: Vec<(SecondaryZone, Option<u32>)>,
    /// When the zones are read again although no catalog has changed.
    next_read: Option<Instant>,
}

/// Executes updates.
#[derive(Debug)]
pub struct Updates {
    zones: Arc<Published>,
    commands: mpsc::Sender<CommandRequest>,
    wait: ArcSwap<Option<Wait>>,
    metrics: Arc<Metrics>,
    /// Notes who was let in and who was refused.
    audit: Arc<AuditJournal>,
    /// Receives mirrored zones whose primary has announced a change.
    notified: mpsc::Sender<Notification>,
    secondaries: Mutex<KnownSecondaries>,
    /// When each refusal was last logged.
    refused: Mutex<HashMap<String, Instant>>,
    /// The IDs of the last unsigned updates, each with its time in seconds since 1970.
    unsigned: Mutex<VecDeque<(String, u64)>>,
}

impl Updates {
    /// `commands` receives the edits. Responses wait for `wait`.
    pub fn new(
        zones: Arc<Published>,
        commands: mpsc::Sender<CommandRequest>,
        wait: Option<Wait>,
        notified: mpsc::Sender<Notification>,
        (metrics, audit): (Arc<Metrics>, Arc<AuditJournal>),
    ) -> Updates {
        let (wait, secondaries) = (ArcSwap::from_pointee(wait), Mutex::default());
        let (refused, unsigned) = (Mutex::default(), Mutex::default());
        Updates { zones, commands, wait, notified, secondaries, metrics, audit, refused, unsigned }
    }

    /// The present keys and rules.
    pub fn access(&self) -> Arc<Access> {
        Arc::clone(self.zones.load().state().configuration().access())
    }

    /// The members to wait for from now on.
    pub fn set_wait(&self, wait: Option<Wait>) {
        self.wait.store(Arc::new(wait));
    }

    /// The ID of an unsigned update. It depends on the minute of the first copy, so that other nodes find the same one.
    pub(super) fn unsigned_id(&self, message: &[u8], client: SocketAddr, now_s: u64) -> String {
        let id_at = |time_s: u64| message_id(message, &format!("{client} {}", time_s / SAME_UPDATE_S));
        let since_s = now_s.saturating_sub(SAME_UPDATE_S);
        let (earlier, id, mut recent) = (id_at(since_s), id_at(now_s), self.unsigned.lock());
        if recent.iter().take_while(|(_, at_s)| *at_s > since_s).any(|(known, _)| *known == earlier) {
            return earlier;
        }
        recent.truncate(MAX_UNSIGNED - 1);
        recent.push_front((id.clone(), now_s));
        id
    }

    /// Executes a message without its signature. `id` identifies it, so that it is done once. Returns the response code,
    /// and a readable reason.
    pub async fn execute(&self, message: &[u8], requester: &Requester, id: String) -> (Rcode, String) {
        let result = match ZoneUpdate::read(message) {
            Ok(update) => {
                let zone = update.zone.clone();
                let edited = self.edit(update, requester, id).await;
                edited
                    .inspect_err(|failure| self.log_failure(&zone, requester, failure))
                    .map_err(|it| (it.rcode, it.reason))
            }
            Err(ZoneUpdateError { rcode, reason }) => Err((rcode, reason.to_owned())),
        };
        match result {
            Ok(()) => {
                self.metrics.updates.inc();
                (Rcode::NOERROR, String::new())
            }
            Err(refusal) => {
                self.metrics.updates_refused.inc();
                refusal
            }
        }
    }

    /// Clients show only the response code, so the log has the cause. Unmet prerequisites are a normal part of the protocol.
    fn log_failure(&self, zone: &Name, requester: &Requester, failure: &UpdateFailure) {
        let is_known = requester.key.is_some() || self.access().allows(requester, ClientAction::Update, zone);
        let is_unmet = [Rcode::NXDOMAIN, Rcode::YXDOMAIN, Rcode::NXRRSET, Rcode::YXRRSET].contains(&failure.rcode);
        let reason = match self.secondary(zone) {
            Some(_) => "it is a secondary zone; send updates to its primary",
            // Scanners on the Internet try updates of any zone.
            None if failure.is_logged || is_unmet || !is_known => return,
            None => &failure.reason,
        };
        // Unknown clients share one entry, so that they cannot fill the list.
        let client = if is_known { requester.to_string() } else { String::new() };
        if self.is_news(format!("{client} update {zone}: {reason}")) {
            tracing::warn!(%zone, by = %requester, "an update was refused: {reason}");
        }
    }

    /// Whether a refusal was not logged recently.
    fn is_news(&self, refusal: String) -> bool {
        let (mut refused, now) = (self.refused.lock(), Instant::now());
        refused.retain(|_, last| now.duration_since(*last) < LOG_AGAIN);
        refused.len() < MAX_REFUSALS && !refused.contains_key(&refusal) && refused.insert(refusal, now).is_none()
    }

    /// Takes a notification that a zone has changed (RFC 1996 §4): from its primaries, and from others that a rule allows.
    pub fn take_notification(&self, zone: &Name, requester: &Requester) -> ResponseCode {
        let Some(mirror) = self.secondary(zone) else {
            if self.zones.load().get(zone).is_some() && self.is_news(format!("notify {zone}")) {
                tracing::info!(%zone, by = %requester, "a NOTIFY was refused: it is not a secondary zone");
            }
            return ResponseCode::NotAuth;
        };
        let (mut primaries, is_sender) =
            (mirror.primaries.clone(), |primary: &SocketAddr| primary.ip().to_canonical() == requester.address);
        let is_primary = primaries.iter().any(is_sender);
        if !is_primary && !self.is_allowed(requester, ClientAction::Notify, zone, false) {
            self.metrics.notifications_refused.inc();
            return if self.access().private.contains(zone) { ResponseCode::NotAuth } else { ResponseCode::Refused };
        }
        primaries.retain(|primary| !is_primary || is_sender(primary));
        // If many are waiting, the zone is looked at soon anyway.
        let _ = self.notified.try_send(Notification { zone: mirror, primaries });
        ResponseCode::NoError
    }

    /// Finds a secondary zone. Reading large catalogs is slow, and any client can send a NOTIFY, so that is paced.
    fn secondary(&self, zone: &Name) -> Option<SecondaryZone> {
        let zones = self.zones.load();
        if let Some(mirror) = zones.state().configuration().mirror(zone) {
            return Some(mirror.clone());
        }
        let catalogs = zones.state().configuration().mirrors().filter(|mirror| mirror.is_catalog);
        let catalogs = Vec::from_iter(catalogs.map(|it| (it.clone(), zones.get(&it.origin).map(|it| it.soa().serial))));
        let (mut known, began) = (self.secondaries.lock(), Instant::now());
        if catalogs != known.catalogs || Some(began) >= known.next_read {
            known.zones = all_secondary_zones(&zones).into_iter().map(|it| (it.origin.clone(), it)).collect();
            (known.catalogs, known.next_read) = (catalogs, Some(began + pause_after(began.elapsed(), Duration::ZERO)));
        }
        known.zones.get(zone).cloned()
    }

    /// Whether a client may do this in a zone, by a rule or because a setting lists it. Notes the rule's use, or the refusal.
    pub fn is_allowed(&self, requester: &Requester, action: ClientAction, zone: &Name, is_listed: bool) -> bool {
        let access = self.access();
        let rule = access.rule_for(requester, action, zone);
        match rule {
            Some(rule) => self.audit.used(CredentialKind::Rule, &rule.to_string(), requester.address),
            None if is_listed => {}
            None => self.refuse(requester, action, &format!("{requester} {action} {zone}")),
        }
        rule.is_some() || is_listed
    }

    /// Notes that a client has signed a message with a key.
    pub fn note_signature(&self, key: &Name, client: IpAddr) {
        self.audit.used(CredentialKind::Key, &key.to_string(), client);
    }

    /// Notes that a client has signed a message with an unknown key, or with a known one in a wrong way.
    pub fn note_wrong_signature(&self, key: Option<&Name>, is_known: bool, client: IpAddr) {
        let key = key.map(Name::to_string);
        let (reason, command) = match is_known {
            true => (RefusalReason::WrongSignature, "show"),
            false => (RefusalReason::UnknownKey, "add"),
        };
        let advice = key.as_ref().map(|key| format!("grapevine tsig {command} {}", shell_words(key)));
        let wanted = "a signed message".to_owned();
        self.audit.refused(RefusedClient { reason, client, credential: key, wanted, advice });
    }

    /// Checks an update against the rules. If they select a view, the result is an update of its overlay.
    fn authorize(&self, update: ZoneUpdate, requester: &Requester) -> Result<ZoneUpdate, UpdateFailure> {
        let (ZoneUpdate { zone, mut prerequisites, mut changes, serial }, zones) = (update, self.zones.load());
        let access = zones.state().configuration().access();
        let view = access.view_for_update(requester, &zone, &changes);
        let unknown = || (Rcode::NOTAUTH, format!("{zone} is not a zone of this server"));
        let is_internal = matches!(zones.kind_of(&zone), ZoneKind::Metazone | ZoneKind::Overlay);
        let origin = zone.in_view(view).ok().filter(|_| !is_internal).ok_or_else(unknown)?;
        let base = zones.get(&zone);
        let written = zones
            .get(&origin)
            .cloned()
            .or_else(|| base.map(|_| Arc::new(Zone::empty_overlay(origin.clone()))))
            .ok_or_else(unknown)?;
        if let Some(view) = view {
            if changes.iter().any(|change| matches!(change, Change::Soa(_))) {
                return Err((Rcode::REFUSED, "an update cannot change the SOA record of a view".to_owned()).into());
            }
            changes
                .iter_mut()
                .try_for_each(|change| change.move_to_view(view))
                .map_err(|error| (Rcode::REFUSED, error.to_string()))?;
        }
        let PermittedUpdate { changes, rules } =
            access.check_update(requester, &written, changes).map_err(|missing| {
                self.refuse(requester, ClientAction::Update, &missing.0);
                // An unknown client cannot tell a private zone from one that does not exist.
                let is_unknown = requester.key.is_none() && !access.allows(requester, ClientAction::Update, &zone);
                let is_hidden = is_unknown && access.private.contains(&zone);
                let (rcode, reason) = if is_hidden { unknown() } else { (Rcode::REFUSED, missing.to_string()) };
                UpdateFailure { rcode, reason, is_logged: true }
            })?;
        if let Some(hidden) = prerequisites.iter().find(|it| !access.may_test(requester, &zone, it)) {
            return Err((
                Rcode::REFUSED,
                format!("{zone} is private, and no rule lets this client test {}", hidden.name()),
            )
                .into());
        }
        rules.iter().for_each(|rule| self.audit.used(CredentialKind::Rule, rule, requester.address));
        if view.is_some() && !prerequisites.is_empty() {
            let open = overlay_prerequisites(prerequisites, &zones, &written);
            prerequisites = open.map_err(CommandError::Unmet).map_err(|error| (rcode_of(&error), error.to_string()))?;
        }

        Ok(ZoneUpdate { zone: origin, prerequisites, changes, serial })
    }

    async fn edit(&self, update: ZoneUpdate, requester: &Requester, id: String) -> Result<(), UpdateFailure> {
        let update = self.authorize(update, requester)?;
        let source = EditSource {
            who: requester.to_string(),
            // The node fills in the hash.
            request: Some(ClientRequest { id, hash: [0; 8] }),
            ..EditSource::new(EditOrigin::Update)
        };
        let wait = **self.wait.load();
        let (zone, transaction) = (update.zone.clone(), Transaction::new(vec![Part::Update(update)], source));
        let is_ordinary = |origin: &Name| {
            let zones = self.zones.load();
            zones.get(origin).is_some_and(|zone| !zones.state().kind(zone).is_managed())
        };
        let reach = transaction.policy_reach(self.zones.load().state().tables());
        if let Some(other) = reach.into_iter().flat_map(|reach| reach.zones).find(is_ordinary) {
            return Err(
                (Rcode::REFUSED, format!("the zone {other} would become a policy zone; use another name")).into()
            );
        }
        let (reply, result) = oneshot::channel();
        let exchange = async {
            self.commands.send((transaction.into_command(wait), reply)).await.ok()?;
            result.await.ok()
        };
        let limit = EDIT_TIME + wait.map_or(Duration::ZERO, |wait| wait.timeout);
        let applied = tokio::time::timeout(limit, exchange).await.ok().flatten();
        let applied = applied.ok_or_else(|| (Rcode::SERVFAIL, "the node does not answer".to_owned()))?;
        let applied = applied.map_err(|error| (rcode_of(&error), error.to_string()))?;
        if let Some(lagging) = lagging(&applied) {
            let serial = served_serial(applied.serial);
            tracing::warn!(%zone, serial, lagging, "an update was answered before all live members had stored it");
        }
        if applied.changed {
            tracing::info!(%zone, serial = served_serial(applied.serial), by = %requester, "zone updated");
        }
        Ok(())
    }

    /// Notes and logs a refusal with the rule that would allow the request.
    fn refuse(&self, requester: &Requester, action: ClientAction, missing: &str) {
        let reason = match action {
            ClientAction::Update => RefusalReason::Update,
            // Queries are refused without a note.
            ClientAction::Transfer | ClientAction::Query => RefusalReason::Transfer,
            ClientAction::Notify => RefusalReason::Notify,
        };
        let advice = format!("grapevine access add {}", shell_words(missing));
        self.audit.refused(RefusedClient {
            reason,
            client: requester.address,
            credential: requester.key.as_ref().map(Name::to_string),
            wanted: missing.to_owned(),
            advice: Some(advice.clone()),
        });
        if action == ClientAction::Transfer {
            // Scanners on the Internet try transfers all the time.
            return;
        }
        if self.is_news(missing.to_owned()) {
            tracing::warn!("a request was refused; to allow it, run: {advice}");
        }
    }
}

/// The live members that did not confirm an edit in time.
fn lagging(applied: &Applied) -> Option<String> {
    let detail = applied.detail.as_ref()?;
    let is_late = detail.spread.is_some_and(|spread| !spread.reached);
    is_late.then(|| detail.lagging.join(", "))
}

/// The response code for a refused edit (RFC 2136 §3).
fn rcode_of(error: &CommandError) -> Rcode {
    match error {
        CommandError::Unmet(prerequisite) => match prerequisite {
            Prerequisite::NameInUse(_) => Rcode::NXDOMAIN,
            Prerequisite::NameNotInUse(_) => Rcode::YXDOMAIN,
            Prerequisite::RrsetExists(..) | Prerequisite::RrsetIs(..) => Rcode::NXRRSET,
            Prerequisite::RrsetMissing(..) => Rcode::YXRRSET,
        },
        CommandError::NoSuchZone(_) => Rcode::NOTAUTH,
        CommandError::Whole(_)
        | CommandError::Decision(_)
        | CommandError::Invalid(_)
        | CommandError::SerialJump { .. } => Rcode::REFUSED,
        _ => Rcode::SERVFAIL,
    }
}
