//! Deploys the text of a zone, also for a token that may change only some of its records.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::state::ZonesFeature;
use crate::admin::{ApiError, Caller, RecordRights};
use crate::cluster::blocking;
use crate::node::{Applied, Command, CommandError, Declare};
use crate::replica::is_bound_to_declaration;
use crate::zone::{RecordType, Zone, ZoneContent};

/// How often a deployment is recomputed because the zone changed meanwhile, and the pause before each try. A change is
/// published shortly after the node applies it.
const MAX_TRIES: usize = 50;
const PAUSE: Duration = Duration::from_millis(20);

impl ZonesFeature {
    /// Deploys a zone. If the client may only change some records, the deployment is computed first, and must change no
    /// others.
    pub(crate) async fn deploy(
        &self,
        caller: &Caller,
        command: Command,
        patience: Duration,
    ) -> Result<Result<Applied, CommandError>, ApiError> {
        let Some(rights) = caller.record_rights() else { return self.guard.submit(caller, command, patience).await };
        let declare = match command {
            Command::Declare(declare) => declare,
            // It replaces all records, those that signing adds included.
            other => return Err(self.permissions.needs_editor(caller, &other.zone(), "a new signed version")),
        };
        let origin = declare.content.origin().clone();
        if declare.prune {
            return Err(self.permissions.needs_editor(
                caller,
                &origin,
                "the removal of all records that were never deployed",
            ));
        }
        for _ in 0..MAX_TRIES {
            let Some(served) = self.cluster.zones.load().get(&origin).cloned() else {
                return Err(self.permissions.needs_editor(caller, &origin, "the creation"));
            };
            let (compared_with, of, text) = (Some(served.edited_version()), rights.clone(), declare.content.clone());
            let content = blocking(move || Box::new(of.own_part(&served, &text))).await?;
            let trial = Declare { content, compared_with, dry_run: true, wait: None, ..declare.clone() };
            let worked_out = match self.guard.submit(caller, Command::Declare(trial.clone()), patience).await? {
                Err(CommandError::HasChanged(_)) => {
                    sleep(PAUSE).await;
                    continue;
                }
                Err(error) => return Ok(Err(error)),
                Ok(applied) => applied,
            };
            let detail = worked_out.detail.clone().unwrap_or_default();
            if detail.created {
                return Err(self.permissions.needs_editor(caller, &origin, "the creation"));
            }
            self.permissions.permitted(caller, &origin, detail.changes.clone())?;
            if declare.dry_run {
                return Ok(Ok(worked_out));
            }
            let checked = Declare { dry_run: false, wait: declare.wait, ..trial };
            match self.guard.submit(caller, Command::Declare(checked), patience).await? {
                Err(CommandError::HasChanged(_)) => sleep(PAUSE).await,
                done => return Ok(done),
            }
        }
        Ok(Err(CommandError::HasChanged(origin)))
    }
}

impl RecordRights {
    /// The text of a deployment as far as it concerns this client. A deployment marks each record as deployed, so that
    /// a later one without it removes it. Records outside the client's scope that were never deployed are omitted, and
    /// stay as they are.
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
