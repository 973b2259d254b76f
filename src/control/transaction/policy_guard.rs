//! Checks edits of the policy zone for external effects: local files and internal URLs as blocklists, and existing zones that would
//! become the zone of a group or a list.
//!
//! Only an administrator may configure a file. The approval is recorded in the metazone, and a node reads no file
//! without it. So edits that bypass this check, such as zone files and dynamic updates, cannot configure one either.

use std::collections::BTreeSet;
use std::path::Path;

use axum::http::StatusCode;
use grapevine_configuration::blocking::file_of;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::policy::{ListFile, RestrictedList};
use grapevine_configuration::tables::{Kind, RowChange};
use grapevine_dns::zone::Name;
use grapevine_io::secret_files::file_id;
use grapevine_node::node::{Applied, Part, PolicyReach, Transaction, Wait};

use super::state::Transactions;
use crate::api::{ApiError, Caller, Needs};
use crate::cluster::source_of;

impl Transactions {
    /// Submits a transaction to the node, with the approvals of the files that it names.
    pub(super) async fn submit_guarded(
        &self,
        caller: &Caller,
        transaction: Transaction,
        wait: Option<Wait>,
    ) -> Result<Applied, ApiError> {
        let reach = transaction.policy_reach(self.cluster.zones.load().state().tables());
        let (is_dry_run, command) = (transaction.dry_run, transaction.into_command(wait));
        let Some(PolicyReach { files, urls, subscribed, zones }) = reach else {
            return self.cluster.submit(command).await;
        };
        zones.iter().try_for_each(|zone| self.check_takeover(caller, zone))?;
        let named = self.newly_approved(caller, files, &subscribed).await?;
        let mut rows = self.restrictions(caller, urls, &subscribed)?;
        if is_dry_run {
            return self.cluster.submit(command).await;
        }
        let sources = || -> BTreeSet<String> {
            self.cluster.zones.load().state().blocking().lists.iter().map(|list| list.source.clone()).collect()
        };
        let mut candidates = sources();
        candidates.extend(named.iter().cloned());
        rows.extend(named.into_iter().map(|source| RowChange::put(&ListFile { source })));
        if !rows.is_empty() {
            self.store_approvals(caller, rows).await?;
        }
        let result = self.cluster.submit(command).await;
        // After a timeout, the change may still be stored.
        if result.as_ref().map_or_else(|error| error.status() == StatusCode::GATEWAY_TIMEOUT, |it| !it.is_served) {
            return result;
        }
        let (in_use, configuration) = (sources(), self.cluster.configuration());
        let unused = candidates.difference(&in_use).filter(|source| configuration.is_approved_file(source));
        let remove: Vec<RowChange> = unused.map(|source| RowChange::discard::<ListFile>(source)).collect();
        if !remove.is_empty()
            && let Err(error) = self.store_approvals(caller, remove).await
        {
            tracing::warn!(error = error.message(), "the file of a removed blocklist stays approved");
        }
        result
    }

    async fn store_approvals(&self, caller: &Caller, rows: Vec<RowChange>) -> Result<Applied, ApiError> {
        self.cluster.submit(Part::from(EntryChange::Rows(rows)).into_command(source_of(caller))).await
    }

    /// The zone of a group or a list is hidden from clients, overwritten, and deleted with its owner. An ordinary zone
    /// can have such a name too, and then this requires the permission to edit it.
    fn check_takeover(&self, caller: &Caller, origin: &Name) -> Result<(), ApiError> {
        let zones = self.cluster.zones.load();
        match zones.get(origin) {
            Some(zone) if !zones.state().kind(zone).is_managed() => {
                self.permissions.check_right(caller, Needs::Editor, Some(origin))
            }
            _ => Ok(()),
        }
    }

    /// The sources that this client approves by naming them. Non-administrators may only keep the file of a list.
    async fn newly_approved(
        &self,
        caller: &Caller,
        files: BTreeSet<(String, String)>,
        subscribed: &BTreeSet<String>,
    ) -> Result<Vec<String>, ApiError> {
        let mut approved = BTreeSet::new();
        for (list, source) in files {
            let is_new =
                self.cluster.zones.load().state().blocking().list(&list).is_none_or(|known| known.source != source);
            if caller.may(Needs::Admin, None) {
                // A deployment repeats the records of others.
                if (is_new || subscribed.contains(&list)) && !self.cluster.configuration().is_approved_file(&source) {
                    self.refuse_secret_file(&source).await?;
                    approved.insert(source);
                }
            } else if is_new {
                return Err(self.permissions.lacks(
                    caller,
                    &format!("a local file as the source of the list {list}"),
                    "admin",
                ));
            }
        }
        Ok(approved.into_iter().collect())
    }

    /// Restricts the lists that others than administrators subscribe to, and lifts that when an administrator does.
    fn restrictions(
        &self,
        caller: &Caller,
        urls: BTreeSet<(String, String)>,
        subscribed: &BTreeSet<String>,
    ) -> Result<Vec<RowChange>, ApiError> {
        let (zones, mut rows) = (self.cluster.zones.load(), Vec::new());
        for (list, url) in urls {
            let row = RestrictedList::new(&list, &url);
            let is_stored = zones.state().tables().get::<RestrictedList>(&row.key()).is_some();
            if caller.may(Needs::Admin, None) {
                rows.extend(
                    (is_stored && subscribed.contains(&list)).then(|| RowChange::discard::<RestrictedList>(&row.key())),
                );
            } else if zones.state().blocking().list(&list).is_none_or(|known| known.source != url) {
                if RestrictedList::is_internal(&url) {
                    let what = format!("a private address as the source of the list {list}");
                    return Err(self.permissions.lacks(caller, &what, "admin"));
                }
                rows.extend((!is_stored).then(|| RowChange::put(&row)));
            }
        }
        Ok(rows)
    }

    /// Refuses a secret file of this node early. The node that reads a file checks it too.
    async fn refuse_secret_file(&self, source: &str) -> Result<(), ApiError> {
        let node_status = self.cluster.status_handle.last_members();
        let Some((_, path)) = file_of(source).filter(|(node, _)| *node == node_status.name) else { return Ok(()) };
        let (path, secrets) = (Path::new(path).to_owned(), self.secret_files.clone());
        let check = move || match std::fs::metadata(&path) {
            Ok(file) => secrets.check(&path, file_id(&file)).map_err(|error| format!("{}: {error}", path.display())),
            // It may appear later.
            Err(_) => Ok(()),
        };
        crate::cluster::blocking(check).await?.map_err(|problem| ApiError::new(StatusCode::FORBIDDEN, problem))
    }
}
