//! The record changes that a client may make. Most tokens permit all changes of a zone or none. A token with the scope
//! `records` permits some, so it can be checked only once the changes are known.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use axum::http::StatusCode;
use grapevine_configuration::access::{NotCovered, RefusalReason};
use grapevine_configuration::users::TokenScope;
use grapevine_configuration::view::displaced_by_cname;
use grapevine_dns::text::shell_words;
use grapevine_dns::zone::{Change, Name, RecordType, Zone, serial_gt};
use grapevine_io::audit::{AuditJournal, RefusedClient};
use grapevine_io::metrics::Metrics;
use grapevine_node::node::CommandError;

use super::handle::Cluster;
use super::parts::{Component, Parts};
use crate::api::{ApiError, Caller, Needs};

/// Checks a caller's permissions inside a handler, and records each refusal.
pub struct Permissions {
    cluster: Cluster,
    metrics: Arc<Metrics>,
    audit: Arc<AuditJournal>,
}

impl Component for Permissions {
    fn new(parts: &mut Parts) -> Permissions {
        Permissions { cluster: parts.get(), metrics: parts.get(), audit: parts.get() }
    }
}

impl Permissions {
    /// Checks the record changes that a client requests. Refuses all if one is not permitted.
    pub fn permitted(&self, caller: &Caller, origin: &Name, changes: Vec<Change>) -> Result<Vec<Change>, ApiError> {
        let Some(rights) = caller.record_access() else { return Ok(changes) };
        let zones = self.cluster.zones.load();
        let served = zones
            .get(origin)
            .cloned()
            .or_else(|| origin.has_view().then(|| Zone::empty_overlay(origin.clone()).into()));
        let served = served.ok_or_else(|| CommandError::NoSuchZone(origin.clone()))?;
        let base = zones.get(&origin.without_view()).filter(|_| origin.has_view());
        let displaced = base.map_or_default(|base| displaced_by_cname(&changes, base, &served));
        rights.check(&served, displaced).map_err(|missing| self.not_covered(caller, origin, &missing))?;
        rights.check(&served, changes).map_err(|missing| self.not_covered(caller, origin, &missing))
    }

    /// Refuses a client that may only change records. `what` names the request.
    pub fn refuse_mere_editor(&self, caller: &Caller, origin: &Name, what: &str) -> Result<(), ApiError> {
        caller.record_access().map_or(Ok(()), |_| Err(self.needs_editor(caller, origin, what)))
    }

    /// Refuses a client that may not make one change of a set.
    pub fn check_right(&self, caller: &Caller, needs: Needs, zone: Option<&Name>) -> Result<(), ApiError> {
        if caller.may_in(&self.cluster.zones.load(), needs, zone) {
            return Ok(());
        }
        let what = zone.map_or_else(|| "a change of the cluster".to_owned(), |zone| format!("a change of {zone}"));
        Err(self.lacks(caller, &what, &needs.least_scope(zone).to_string()))
    }

    pub(crate) fn needs_editor(&self, caller: &Caller, origin: &Name, what: &str) -> ApiError {
        let least = Needs::Editor.least_scope(Some(origin)).to_string();
        self.lacks(caller, &format!("{what} of {origin}"), &least)
    }

    /// A warning if a deployment has a higher serial that is ignored, because the client may not change the SOA.
    pub fn unused_serial(&self, caller: &Caller, content: &Zone) -> Option<String> {
        let (origin, serial) = (content.origin(), content.soa().serial);
        let rights = caller.record_access().filter(|rights| !rights.covers(origin, origin, RecordType::SOA))?;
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

    /// Records and returns the refusal of a client whose token does not permit a request.
    pub fn lacks(&self, caller: &Caller, what: &str, least: &str) -> ApiError {
        let advice = format!("grapevine token add NAME --scope {}", shell_words(least));
        self.metrics.http_refused.inc();
        self.audit.refused(RefusedClient {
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
