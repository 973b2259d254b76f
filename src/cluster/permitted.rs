//! The changes of records that a client may make. Most tokens permit all changes of a zone or none. One with the scope
//! `records` permits some, and this is only known when the changes are.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use tokio::time::sleep;

use super::versions::blocking;
use crate::access::{NotCovered, RefusalReason};
use crate::admin::{ApiError, Caller, HandlerState, Needs, RecordRights};
use crate::audit::RefusedClient;
use crate::node::{Applied, Command, CommandError, Declare};
use crate::replica::is_bound_to_declaration;
use crate::text::shell_words;
use crate::users::TokenScope;
use crate::zone::{Change, Name, RecordType, Zone, ZoneContent, serial_gt};

/// How often a deployment is worked out anew because the zone has changed meanwhile, and the pause before that. A change is
/// published a moment after the node has made it.
const MAX_TRIES: usize = 50;
const PAUSE: Duration = Duration::from_millis(20);

impl HandlerState {
    /// The changes of records that a client may make of those that it wants. Refuses them if one is not permitted.
    pub(crate) fn permitted(
        &self,
        caller: &Caller,
        origin: &Name,
        changes: Vec<Change>,
    ) -> Result<Vec<Change>, ApiError> {
        let Some(rights) = caller.record_rights() else { return Ok(changes) };
        let zones = self.cluster.zones.load();
        let served = zones.get(origin).ok_or_else(|| CommandError::NoSuchZone(origin.clone()))?;
        rights.check(served, changes).map_err(|missing| self.not_covered(caller, origin, &missing))
    }

    /// Refuses a client that may only change records. `what` names the request.
    pub(crate) fn refuse_mere_editor(&self, caller: &Caller, origin: &Name, what: &str) -> Result<(), ApiError> {
        caller.record_rights().map_or(Ok(()), |_| Err(self.needs_editor(caller, origin, what)))
    }

    /// Refuses a client that may not make one of several changes.
    pub(crate) fn check_right(&self, caller: &Caller, needs: Needs, zone: Option<&Name>) -> Result<(), ApiError> {
        if caller.may_in(&self.cluster.zones.load(), needs, zone) {
            return Ok(());
        }
        let what = zone.map_or_else(|| "a change of the cluster".to_owned(), |zone| format!("a change of {zone}"));
        Err(self.lacks(caller, &what, &needs.least_scope(zone).to_string()))
    }

    fn needs_editor(&self, caller: &Caller, origin: &Name, what: &str) -> ApiError {
        let least = Needs::Editor.least_scope(Some(origin)).to_string();
        self.lacks(caller, &format!("{what} of {origin}"), &least)
    }

    /// Carries out the deployment of a zone. If the client may only change some records, the deployment is worked out first,
    /// and must change no others.
    pub(crate) async fn deploy(
        &self,
        caller: &Caller,
        command: Command,
        patience: Duration,
    ) -> Result<Result<Applied, CommandError>, ApiError> {
        let Some(rights) = caller.record_rights() else { return self.submit(caller, command, patience).await };
        let declare = match command {
            Command::Declare(declare) => declare,
            // It replaces all records, those that signing adds included.
            other => return Err(self.needs_editor(caller, &other.zone(), "a new signed version")),
        };
        let origin = declare.content.origin().clone();
        if declare.prune {
            return Err(self.needs_editor(caller, &origin, "the removal of all records that were never deployed"));
        }
        for _ in 0..MAX_TRIES {
            let Some(served) = self.cluster.zones.load().get(&origin).cloned() else {
                return Err(self.needs_editor(caller, &origin, "the creation"));
            };
            let (compared_with, of, text) = (Some(served.version()), rights.clone(), declare.content.clone());
            let content = blocking(move || Box::new(of.own_part(&served, &text))).await?;
            let trial = Declare { content, compared_with, dry_run: true, wait: None, ..declare.clone() };
            let worked_out = match self.submit(caller, Command::Declare(trial.clone()), patience).await? {
                Err(CommandError::HasChanged(_)) => {
                    sleep(PAUSE).await;
                    continue;
                }
                Err(error) => return Ok(Err(error)),
                Ok(applied) => applied,
            };
            let detail = worked_out.detail.clone().unwrap_or_default();
            if detail.created {
                return Err(self.needs_editor(caller, &origin, "the creation"));
            }
            self.permitted(caller, &origin, detail.changes.clone())?;
            if declare.dry_run {
                return Ok(Ok(worked_out));
            }
            let checked = Declare { dry_run: false, wait: declare.wait, ..trial };
            match self.submit(caller, Command::Declare(checked), patience).await? {
                Err(CommandError::HasChanged(_)) => sleep(PAUSE).await,
                done => return Ok(done),
            }
        }
        Ok(Err(CommandError::HasChanged(origin)))
    }

    /// A warning if a deployment has a higher serial that does not count, because the client may not change the SOA.
    pub(crate) fn unused_serial(&self, caller: &Caller, content: &Zone) -> Option<String> {
        let (origin, serial) = (content.origin(), content.soa().serial);
        let rights = caller.record_rights().filter(|rights| !rights.covers(origin, origin, RecordType::SOA))?;
        let is_newer = self.cluster.zones.load().get(origin).is_some_and(|zone| serial_gt(serial, zone.soa().serial));
        let scope = rights.scope_text();
        is_newer.then(|| {
            format!("serial {serial} of the text is not used: the scope {scope} does not cover the SOA record")
        })
    }

    fn not_covered(&self, caller: &Caller, origin: &Name, NotCovered { owner, rtype }: &NotCovered) -> ApiError {
        let least = TokenScope::for_record(origin, owner, *rtype).to_string();
        self.lacks(caller, &format!("the change of {owner} {rtype}"), &least)
    }

    /// Notes and returns the refusal of a client whose token does not permit a request.
    pub(crate) fn lacks(&self, caller: &Caller, what: &str, least: &str) -> ApiError {
        let advice = format!("grapevine token add NAME --scope {}", shell_words(least));
        self.admin.metrics.http_refused.inc();
        self.admin.audit.refused(RefusedClient {
            reason: if caller.has_scope() { RefusalReason::TokenScope } else { RefusalReason::NoToken },
            client: caller.address().unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
            credential: caller.token().map(str::to_owned),
            wanted: what.to_owned(),
            advice: Some(advice.clone()),
        });
        if !caller.has_scope() {
            return ApiError::new(
                StatusCode::UNAUTHORIZED,
                format!("{what} needs a token: `{advice}` on any node creates one"),
            );
        }
        let scope = caller.scope_text();
        let message = format!(
            "this token does not permit {what}, so nothing was changed; its scope is {scope}. `{advice}` on any node makes one \
             that does"
        );
        ApiError::new(StatusCode::FORBIDDEN, message)
    }
}

impl RecordRights {
    /// The text of a deployment as far as it concerns this client. A deployment notes for each record that it was deployed,
    /// so that a later one without it removes it. Records beyond the client's rights that were never deployed are left out,
    /// and stay as they are.
    fn own_part(self: Arc<RecordRights>, served: &Zone, text: &Zone) -> Zone {
        let (origin, mut soa) = (text.origin(), text.soa().clone());
        if !self.covers(origin, origin, RecordType::SOA) {
            // A serial can never be undone.
            soa.serial = served.soa().serial;
        }
        let mut own = ZoneContent::new(origin.clone(), soa);
        for record in text.to_content().records() {
            let is_server = record.rtype == RecordType::NS && record.owner == *origin;
            let is_untouched = served.has(&record.key()) && !is_bound_to_declaration(served, &record.key());
            if is_server || !is_untouched || self.covers(origin, &record.owner, record.rtype) {
                own.add(record);
            }
        }
        Zone::from_content(&own)
    }
}
