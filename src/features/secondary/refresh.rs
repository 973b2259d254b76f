//! One refresh of a secondary zone from its primaries, and the effect of a new catalog zone version on its member
//! zones.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_configuration::access::CredentialKind;
use grapevine_configuration::member_zones::{
    CatalogUpdate, catalog_defect, clashing_zones, is_still_followed, member_nodes,
};
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_dns::zone::{Name, Zone};
use grapevine_io::audit::AuditJournal;
use grapevine_io::metrics::Metrics;
use grapevine_node::node::{Command, Part, Transaction};
use grapevine_replication::{EditOrigin, EditSource, SharedFactKind, WholeSource};

use super::catalogs::remove_deleted;
use super::incoming_zone::{Received, SkippedRecords};
use super::primary::{Primary, Timeouts};

/// Transfers zones from their primaries to this node.
pub(super) struct Refresher {
    pub(super) cluster: Cluster,
    pub(super) metrics: Arc<Metrics>,
    pub(super) audit: Arc<AuditJournal>,
    pub(super) timeouts: Arc<Timeouts>,
}

/// Why a secondary zone was not refreshed. It keeps its last version.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RefreshError {
    #[error("its key {0} does not exist; see `grapevine tsig list`")]
    UnknownKey(Name),
    /// The failure at each primary.
    #[error("{}", .0.join("; "))]
    Primaries(Vec<String>),
    /// A concurrent primary zone has won the merge.
    #[error("a primary zone with the same name is served")]
    Displaced,
    #[error(transparent)]
    NotStored(#[from] CommandFailed),
}

/// The result of a successful refresh.
#[derive(Default)]
pub(super) struct Refreshed {
    /// The records of the new version that were skipped.
    pub(super) left_out: Option<SkippedRecords>,
    /// Zones to refresh now, and whether their content is reset.
    pub(super) look_at: Vec<(Name, bool)>,
    /// The zones that left the catalog and will be deleted, each with its source for the history.
    pub(super) gone: Vec<(Name, EditSource)>,
}

impl Refresher {
    /// Checks for a new version, and serves it. If the content is reset, any serial is accepted.
    pub(super) async fn refresh(&self, mirror: &SecondaryZone, begins_anew: bool) -> Result<Refreshed, RefreshError> {
        if self.cluster.is_primary(&mirror.origin).await {
            return Err(RefreshError::Displaced);
        }
        // Like BIND, the cluster takes any version of a zone that has expired.
        let is_expired = self.cluster.configuration().expired().contains(&mirror.origin);
        let begins_anew = begins_anew || is_expired;
        let Some((Received { zone, left_out }, from)) = self.newest(mirror, begins_anew).await? else {
            return Ok(Refreshed::default());
        };
        self.metrics.transfers_received.inc();
        if !is_still_followed(&self.cluster.zones.load(), mirror) {
            return Ok(Refreshed::default());
        }
        let members = if mirror.is_catalog { self.update_members(&zone, from).await } else { Refreshed::default() };
        let source = if begins_anew { WholeSource::PrimaryAnew } else { WholeSource::Primary };
        self.replace(zone, source, from).await?;
        Ok(Refreshed { left_out, ..members })
    }

    /// The newest version that a primary has, with its address. `None` if that is served already.
    async fn newest(
        &self,
        mirror: &SecondaryZone,
        begins_anew: bool,
    ) -> Result<Option<(Received, SocketAddr)>, RefreshError> {
        let key =
            |name: &Name| self.cluster.configuration().key(name).cloned().ok_or(RefreshError::UnknownKey(name.clone()));
        let (origin, key) = (&mirror.origin, mirror.key.as_ref().map(key).transpose()?);
        let served = self.cluster.zones.load().get(origin).filter(|_| !begins_anew).cloned();
        let (mut newest, mut has_answer, mut problems) = (None::<(Received, SocketAddr)>, false, Vec::new());
        for &address in &mirror.primaries {
            let primary = Primary { address, key: key.clone(), timeouts: &self.timeouts };
            let known = newest.as_ref().map(|(received, _)| &received.zone).or(served.as_deref());
            // One primary may have a change before the others.
            if let Some(known) = known.filter(|_| has_answer)
                && !primary.has_newer(origin, known).await
            {
                continue;
            }
            let transferred = primary.transfer(origin, known).await.map_err(|error| primary.describe(&error));
            let checked = transferred.and_then(|received| {
                let catalog = received.as_ref().filter(|_| mirror.is_catalog);
                catalog.and_then(|it| catalog_defect(&it.zone)).map_or(Ok(received), Err)
            });
            match checked {
                Ok(received) => {
                    has_answer = true;
                    if let Some(key) = &primary.key {
                        self.audit.used(CredentialKind::Key, &key.name.to_string(), address.ip());
                    }
                    newest = received.map(|received| (received, address)).or(newest);
                }
                Err(error) => problems.push(format!("{address}: {error}")),
            }
        }
        if has_answer { Ok(newest) } else { Err(RefreshError::Primaries(problems)) }
    }

    /// Deletes the zones that have left the consumed catalogs (RFC 9432 §5.4). This comes before the new version of the
    /// catalog is served: after a crash in between, the next attempt deletes the rest.
    async fn update_members(&self, catalog: &Zone, from: SocketAddr) -> Refreshed {
        let mut update = CatalogUpdate::of(&self.cluster.zones.load(), catalog);
        let mut look_at: Vec<(Name, bool)> = update.renewed.drain(..).map(|zone| (zone, true)).collect();
        for (zone, successor) in update.awaited.drain(..) {
            tracing::info!(%zone, %successor, "a zone left its catalog, and stays until the next catalog lists it");
            look_at.push((successor, false));
        }
        if !update.gone.is_empty() {
            self.find_elsewhere(&mut update, catalog.origin(), &mut look_at).await;
        }
        for zone in clashing_zones(&self.cluster.zones.load(), catalog) {
            tracing::error!(catalog = %catalog.origin(), %zone, "a member zone is ignored: its name is in use or reserved");
        }
        for taken in &update.taken {
            tracing::warn!(catalog = %catalog.origin(), taken, "another catalog lists the zone already, and keeps it");
        }
        if !(update.taken.is_empty() && update.outdated.is_empty()) {
            let facts = Command::facts(SharedFactKind::Member, update.outdated, update.taken);
            if let Err(error) = self.cluster.execute(facts).await {
                tracing::warn!(catalog = %catalog.origin(), %error, "the owner of zones in several catalogs was not noted");
            }
        }
        let source = EditSource {
            who: from.to_string(),
            note: format!("it left the catalog {}", catalog.origin()),
            ..EditSource::new(EditOrigin::Transfer)
        };
        if let Err(error) = delete_members(&self.cluster, &update.gone, &source).await {
            tracing::error!(catalog = %catalog.origin(), %error, "zones left the consumed catalog, and cannot be deleted");
        }
        let gone = update.gone.into_iter().chain(update.gone_before).map(|zone| (zone, source.clone())).collect();
        Refreshed { look_at, gone, left_out: None }
    }

    /// Keeps the zones that another consumed catalog lists by now. The order in which catalogs arrive does not matter.
    async fn find_elsewhere(&self, update: &mut CatalogUpdate, left: &Name, look_at: &mut Vec<(Name, bool)>) {
        let configuration = self.cluster.configuration();
        for other in configuration.mirrors().filter(|other| other.is_catalog && other.origin != *left) {
            // A broken catalog is not served, but shows which zones its primary wants to keep.
            match self.newest(&SecondaryZone { is_catalog: false, ..other.clone() }, false).await {
                Ok(Some((Received { zone, .. }, _))) => {
                    member_nodes(&zone).for_each(|(_, listed)| _ = update.gone.remove(&listed));
                    look_at.push((other.origin.clone(), false));
                }
                Ok(None) => {}
                Err(problem) => {
                    let zones: Vec<String> = std::mem::take(&mut update.gone).iter().map(Name::to_string).collect();
                    let zones = zones.join(" ");
                    tracing::warn!(zones, catalog = %other.origin, %problem, "zones left their catalog, and stay, because \
                        another catalog may list them");
                }
            }
        }
    }

    /// Publishes a new version to the cluster.
    async fn replace(&self, zone: Zone, source: WholeSource, from: SocketAddr) -> Result<(), RefreshError> {
        let (origin, serial) = (zone.origin().clone(), zone.soa().serial);
        let command = Command::Replace {
            content: Box::new(zone),
            from: source,
            dry_run: false,
            wait: None,
            source: EditSource { who: from.to_string(), ..EditSource::new(EditOrigin::Transfer) },
        };
        if self.cluster.execute(command).await?.changed {
            tracing::info!(zone = %origin, serial, %from, "a new version was transferred");
        }
        Ok(())
    }
}

/// Deletes zones that have left their catalog, in one transaction. The node keeps those that have been adopted meanwhile.
pub(super) async fn delete_members(
    cluster: &Cluster,
    zones: &BTreeSet<Name>,
    source: &EditSource,
) -> Result<(), CommandFailed> {
    if zones.is_empty() {
        return Ok(());
    }
    let parts = zones.iter().cloned().map(Part::Delete).collect();
    let applied = cluster.execute(Command::Commit(Transaction::new(parts, source.clone()))).await?;
    for (zone, _) in applied.detail.iter().flat_map(|detail| &detail.parts) {
        tracing::info!(%zone, reason = source.note, "a secondary zone was deleted");
    }
    remove_deleted(cluster, &Vec::from_iter(zones)).await;
    Ok(())
}
