//! Deploys a zone for a token that may change only some of its records.

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{RecordType, Zone, ZoneContent};
use grapevine_node::node::{Applied, CommandError, Declare, Part, Transaction, Wait};
use grapevine_replication::is_bound_to_declaration;
use tokio::time::sleep;

use super::state::Transactions;
use crate::api::{ApiError, Caller, ErrorCode, RecordAccess};
use crate::cluster::blocking;

/// How often a deployment is recomputed because the zone changed meanwhile, and the pause before each try. A change is
/// published shortly after the node applies it.
const MAX_TRIES: usize = 50;
const PAUSE: Duration = Duration::from_millis(20);

impl Transactions {
    /// Computes the deployment first, and makes it only if it changes no other records.
    pub(super) async fn deploy_in_scope(
        &self,
        caller: &Caller,
        rights: &Arc<RecordAccess>,
        Transaction { parts, dry_run, source }: Transaction,
        wait: Option<Wait>,
    ) -> Result<Applied, ApiError> {
        let [Part::Declare(declare)] = &parts[..] else {
            unreachable!("`store` has checked that it is one deployment")
        };
        let origin = declare.content.origin();
        let needs_editor = |what| Err(self.permissions.needs_editor(caller, origin, what));
        if declare.is_signed() {
            // It replaces all records, those that signing adds included.
            return needs_editor("a new signed version");
        }
        if declare.prune {
            return needs_editor("the removal of all records that were never deployed");
        }
        let attempt = || async {
            let Some(served) = self.cluster.zones.load().get(origin).cloned() else {
                return needs_editor("the creation");
            };
            let (compared_with, of, text) = (Some(served.edited_version()), rights.clone(), declare.content.clone());
            let mut content = blocking(move || Box::new(of.own_part(&served, &text))).await?;
            content.is_marked_private = declare.content.is_marked_private;
            let parts = vec![Part::Declare(Declare { content, compared_with, ..declare.clone() })];
            let trial = Transaction { parts, dry_run: true, source: source.clone() };
            let computed = self.submit_guarded(caller, trial.clone(), None).await?;
            let detail = computed.detail.clone().unwrap_or_default();
            if detail.created {
                return needs_editor("the creation");
            }
            self.permissions.permitted(caller, origin, detail.changes.clone())?;
            if dry_run {
                Ok(computed)
            } else {
                self.submit_guarded(caller, Transaction { dry_run, ..trial }, wait).await
            }
        };
        for _ in 0..MAX_TRIES {
            match attempt().await {
                Err(error) if error.code() == ErrorCode::ZoneChanged => sleep(PAUSE).await,
                done => return done,
            }
        }
        Err(CommandError::HasChanged(origin.clone()).into())
    }
}

impl RecordAccess {
    /// The text of a deployment as far as it concerns this client. A deployment marks each record as deployed, so that
    /// a later one without it removes it. Records outside the client's scope that were never deployed are omitted, and
    /// stay as they are.
    fn own_part(self: Arc<RecordAccess>, served: &Zone, text: &Zone) -> Zone {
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
