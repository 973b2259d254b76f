//! Checks edits of the policy zone for external effects: local files as blocklists, and existing zones that would
//! become the zone of a group or a list.
//!
//! Only an administrator may configure a file. The approval is recorded in the catalog, and a node reads no file
//! without it. So edits that bypass this check, such as zone files and dynamic updates, cannot configure one either.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;

use crate::admin::{ApiError, Caller, Needs};
use crate::blocking::{ListFile, file_of, group_of, is_generated};
use crate::cluster::{Cluster, Component, Parts, Permissions};
use crate::cluster_state::EntryChange;
use crate::node::{Applied, Command, CommandError, PolicyReach};
use crate::secret_files::{SecretFiles, file_id};
use crate::tables::RowChange;
use crate::zone::Name;

/// Checks every edit that can change the policy zone.
pub(crate) struct EditGuard {
    cluster: Cluster,
    permissions: Arc<Permissions>,
    secret_files: SecretFiles,
}

impl Component for EditGuard {
    fn new(parts: &mut Parts) -> EditGuard {
        EditGuard { cluster: parts.get(), permissions: parts.component(), secret_files: parts.get() }
    }
}

impl EditGuard {
    /// Submits a client's command that can change the policy zone. It may take `patience` longer than usual.
    pub(crate) async fn submit(
        &self,
        caller: &Caller,
        command: Command,
        patience: Duration,
    ) -> Result<Result<Applied, CommandError>, ApiError> {
        let reach = command.policy_reach(self.cluster.zones.load().state().tables());
        let Some(PolicyReach { files, subscribed, zones, is_dry_run }) = reach else {
            return self.cluster.command(command, patience).await;
        };
        zones.iter().try_for_each(|zone| self.check_takeover(caller, zone))?;
        let named = self.newly_approved(caller, files, &subscribed).await?;
        if is_dry_run {
            return self.cluster.command(command, patience).await;
        }
        let sources = || -> BTreeSet<String> {
            self.cluster.zones.load().state().blocking().lists.iter().map(|list| list.source.clone()).collect()
        };
        let mut candidates = sources();
        if !named.is_empty() {
            candidates.extend(named.iter().cloned());
            let approvals = named.into_iter().map(|source| RowChange::put(&ListFile { source }));
            self.cluster.decide_for_all(EntryChange::Rows(approvals.collect()), caller).await?;
        }
        let result = self.cluster.command(command, patience).await?;
        if result.as_ref().is_ok_and(|applied| !applied.is_served) {
            return Ok(result);
        }
        let (in_use, decisions) = (sources(), self.cluster.decisions());
        let unused = candidates.difference(&in_use).filter(|source| decisions.is_approved_file(source));
        let remove: Vec<RowChange> = unused.map(|source| RowChange::discard::<ListFile>(source)).collect();
        if !remove.is_empty()
            && let Err(error) = self.cluster.decide_for_all(EntryChange::Rows(remove), caller).await
        {
            tracing::warn!(error = error.message(), "the file of a removed blocklist stays approved");
        }
        Ok(result)
    }

    /// The zone of a group or a list is hidden from clients, overwritten, and deleted with its owner. An ordinary zone
    /// can have such a name too, and then this requires the permission to edit it.
    fn check_takeover(&self, caller: &Caller, origin: &Name) -> Result<(), ApiError> {
        let zones = self.cluster.zones.load();
        match zones.get(origin) {
            Some(zone) if !zones.state().is_restricted(zone) => {
                self.permissions.check_right(caller, Needs::Editor, Some(origin))
            }
            _ => Ok(()),
        }
    }

    /// The zone of a removed group is deleted. If a user has written it, this requires the permission to delete it.
    pub(super) fn check_leftover(&self, caller: &Caller, origin: &Name) -> Result<(), ApiError> {
        match self.cluster.zones.load().get(origin) {
            Some(zone) if group_of(origin).is_some() && !is_generated(zone) => {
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
                if (is_new || subscribed.contains(&list)) && !self.cluster.decisions().is_approved_file(&source) {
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
