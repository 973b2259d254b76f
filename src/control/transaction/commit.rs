//! Commits a client's transaction: plans it, has the node store it, waits for members, and collects the warnings.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_configuration::blocking::{BlockingChange, new_policy_zone};
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::system_tables::Irreversible;
use grapevine_configuration::tables::{ChangedRow, RowChange};
use grapevine_dns::zone::{Change, Name, ZoneDelta, metazone_name};
use grapevine_io::host::wall_ms;
use grapevine_node::node::{Applied, Part, Transaction, Wait};
use grapevine_replication::{EditOrigin, EditSource};
use tokio::sync::MutexGuard;
use tokio::time::Instant;

use super::confirmation::{Confirmation, remaining};
use super::diagnostic::{Diagnostic, WarningCode};
use super::old_names::convert_edited_names;
use super::outcome::{ChangedSet, Edited};
use super::plan::{PartsOrigin, is_single_deployment};
use super::saves::Saves;
use super::state::Transactions;
use crate::api::{ApiError, Caller, Needs};
use crate::cluster::source_of;

/// The options that few callers need.
#[derive(Default)]
pub struct CommitOptions<'a> {
    /// The members to wait for.
    pub wait: Option<Wait>,
    /// Whether the wait's timeout includes the time for storing. Then the wait does not cover saved files.
    pub is_deadline: bool,
    /// Where the parts come from.
    pub origin: PartsOrigin,
    /// A lock that is released as soon as the transaction is stored.
    pub lock: Option<MutexGuard<'a, ()>>,
    /// The warnings about the request that the handler has found.
    pub warnings: Vec<Diagnostic>,
}

impl Transactions {
    /// Stores a transaction, or only reports it if it is a dry run. After an error nothing is changed, unless it is a timeout.
    pub async fn commit(
        &self,
        caller: &Caller,
        transaction: Transaction,
        wait: Option<Wait>,
    ) -> Result<ChangedSet, ApiError> {
        self.commit_with(caller, transaction, CommitOptions { wait, ..CommitOptions::default() }).await
    }

    /// Commits one change of the configuration. The route has checked the permission, and required any confirmation.
    pub async fn commit_config(
        &self,
        caller: &Caller,
        change: EntryChange,
        wait: Option<Wait>,
    ) -> Result<Confirmation, ApiError> {
        let transaction = Transaction::new(vec![Part::Config(change.into())], source_of(caller));
        Ok(self
            .commit(&caller.confirmed(), transaction, wait)
            .await?
            .into_zone(&metazone_name())
            .members
            .unwrap_or_default())
    }

    /// Records a completed command that cannot be undone in the history.
    pub async fn record_irreversible(&self, caller: &Caller, what: String) -> Result<(), ApiError> {
        let change = irreversible(what.clone());
        self.commit_config(caller, change, None).await.map(drop).map_err(|error| error.after(&what))
    }

    /// Like [`Transactions::commit`], with further options.
    pub async fn commit_with(
        &self,
        caller: &Caller,
        mut transaction: Transaction,
        CommitOptions { wait, is_deadline, origin, lock, mut warnings }: CommitOptions<'_>,
    ) -> Result<ChangedSet, ApiError> {
        let (dry_run, began) = (transaction.dry_run, Instant::now());
        convert_edited_names(&self.cluster.zones.load(), &mut transaction.parts);
        warnings.extend(self.plan(caller, &mut transaction, origin)?);
        if transaction.source.request.is_none() && transaction.needs_change_id() {
            transaction.source.request = source_of(&caller.in_one_change()).request;
        }
        self.await_expected(&transaction.parts, wait).await?;
        let (wait, parts) = (wait.filter(|_| !dry_run), transaction.parts.clone());
        let set = transaction.source.set().map(str::to_owned);

        let full_wait = wait.filter(|_| !is_deadline);
        let mut saves = Saves::new(&parts, full_wait);
        if lock.is_none() {
            saves.apply_before_edit(self).await?;
        }
        if !dry_run {
            self.require_confirmation(caller, &transaction, origin, &warnings).await?;
            self.settle_before_deletion(&parts).await;
        }
        let before = Arc::clone(&self.cluster.zones.load());
        let (results, metazone_changes) =
            self.store(caller, transaction, full_wait).await.map_err(|error| error.with_views(&before))?;
        drop(lock);

        let deadline = wait.map(|wait| if is_deadline { began } else { Instant::now() } + wait.timeout);
        let (results, (found, later)) = {
            let effect = self.effect(&before, &parts, &results, dry_run.then_some(&metazone_changes));
            let limit = deadline.map(remaining);
            tokio::join!(self.confirm(&parts, &results, wait.zip(deadline)), async {
                (self.warnings(&effect), self.follow_up(&effect, limit).await)
            })
        };
        let members = self.members_after(results.iter().find_map(|(_, it)| it.detail.as_ref()?.spread)).await;
        let zones = results.iter().map(|(origin, applied)| Edited::new(origin, applied, dry_run, Some(&members)));
        let mut outcome = ChangedSet::new(zones.collect(), set, dry_run);
        if dry_run && caller.may(Needs::Admin, None) {
            outcome.rows = planned_rows(&before, &metazone_changes);
        }
        saves.report(self, &mut outcome.zones).await?;
        warnings.extend(found.into_iter().chain(later));
        outcome.warn(shown_to(caller, warnings));
        for Edited { origin, serial, changes, .. } in
            outcome.zones.iter().filter(|it| it.changed && !dry_run && !it.is_about_cluster())
        {
            tracing::info!(zone = %origin, serial, changes = changes.len(), set = outcome.set, "change stored");
        }
        Ok(outcome)
    }

    /// Refuses an unconfirmed transaction whose dry run has a warning that needs a confirmation.
    async fn require_confirmation(
        &self,
        caller: &Caller,
        transaction: &Transaction,
        origin: PartsOrigin,
        known: &[Diagnostic],
    ) -> Result<(), ApiError> {
        if caller.is_confirmed() {
            return Ok(());
        }
        let (before, trial) =
            (Arc::clone(&self.cluster.zones.load()), Transaction { dry_run: true, ..transaction.clone() });
        let (results, metazone_changes) =
            self.store(caller, trial, None).await.map_err(|error| error.with_views(&before))?;
        // A retry stores nothing.
        if results.iter().any(|(_, applied)| applied.detail.as_ref().is_some_and(|detail| detail.repeated)) {
            return Ok(());
        }
        let found = self.warnings(&self.effect(&before, &transaction.parts, &results, Some(&metazone_changes)));
        let reasons = shown_to(caller, [known, &found].concat()).filter(|it| it.code.needs_confirmation());
        // An undo may restore what had no effect before, but must not cause a loss unasked.
        let is_loss = |code| matches!(code, WarningCode::Loss | WarningCode::HiddenLocalName);
        caller.confirm(reasons.filter(|it| origin == PartsOrigin::Request || is_loss(it.code)).map(|it| it.text))
    }

    /// Has the node store a planned transaction. Returns the result for each zone, and the changes of the metazone in a dry run.
    async fn store(
        &self,
        caller: &Caller,
        transaction: Transaction,
        wait: Option<Wait>,
    ) -> Result<(Vec<(Name, Applied)>, Vec<Change>), ApiError> {
        let single = transaction.parts.first().filter(|_| !transaction.is_set()).map(Part::zone);
        self.create_policy_zones(caller, &transaction).await?;
        let applied = match caller.record_access() {
            Some(rights) if is_single_deployment(&transaction) => {
                self.deploy_in_scope(caller, rights, transaction, wait).await?
            }
            _ => self.submit_guarded(caller, transaction, wait).await?,
        };
        Ok(match applied.detail.as_deref().filter(|detail| !detail.parts.is_empty()) {
            Some(detail) => (detail.parts.clone(), detail.metazone_changes.clone()),
            None => (Vec::from_iter(single.map(|zone| (zone, applied))), Vec::new()),
        })
    }

    /// Creates the policy zones that changes of blocking need. Each is the same on every node, so two nodes can create it at once.
    async fn create_policy_zones(&self, caller: &Caller, transaction: &Transaction) -> Result<(), ApiError> {
        let edited = transaction.parts.iter().filter_map(Part::blocking_change).map(BlockingChange::zone);
        let missing = BTreeSet::from_iter(edited.filter(|zone| self.cluster.zones.load().get(zone).is_none()));
        if transaction.dry_run || missing.is_empty() {
            return Ok(());
        }
        // A transaction that is refused leaves no new zone behind.
        self.submit_guarded(caller, Transaction { dry_run: true, ..transaction.clone() }, None).await?;
        // An empty policy zone is no part of the client's change, and stays after its undo.
        let source = EditSource { who: transaction.source.who.clone(), ..EditSource::new(EditOrigin::System) };
        for zone in &missing {
            let creation = Part::Create(Box::new(new_policy_zone(zone)));
            self.cluster.submit_unless_exists(creation.into_command(source.clone())).await?;
        }
        Ok(())
    }
}

/// The warnings that a caller may see, each once.
fn shown_to(caller: &Caller, warnings: Vec<Diagnostic>) -> impl Iterator<Item = Diagnostic> {
    let mut seen = BTreeSet::new();
    warnings
        .into_iter()
        .filter(move |it| it.audience.includes(caller) && seen.insert((it.subject.clone(), it.text.clone())))
}

/// The rows that these changes of the metazone would write.
fn planned_rows(before: &ClusterSnapshot, changes: &[Change]) -> Vec<ChangedRow> {
    let Some(soa) = before.get(&metazone_name()).map(|metazone| metazone.soa().clone()) else { return Vec::new() };
    let mut delta = ZoneDelta { before: soa.clone(), after: soa, removed: Vec::new(), added: Vec::new() };
    for change in changes {
        match change {
            Change::Add(record) => delta.added.push(record.clone()),
            Change::Remove(key) => delta.removed.push(key.clone().with_ttl(0)),
            _ => {}
        }
    }
    before.state().tables().changed_rows(&delta)
}

/// The change that stands in the history for a command that cannot be undone.
pub fn irreversible(what: String) -> EntryChange {
    RowChange::put(&Irreversible { what, at_ms: wall_ms() }).into()
}
