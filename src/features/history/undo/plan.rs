//! Works out the inverse of a change, or refuses. It changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use std::sync::Arc;

use grapevine_configuration::blocking::{ClientGroup, device_rules, is_generated};
use grapevine_configuration::cluster_state::is_disposable;
use grapevine_configuration::local::LocalRecord;
use grapevine_configuration::migration::{PolicyRecord, converted_name, has_locked_url, moved_rows};
use grapevine_configuration::policy::{Group, Subscription, group_origin, list_origin, policy_zone};
use grapevine_configuration::registry::TABLES;
use grapevine_configuration::settings::ClusterSetting;
use grapevine_configuration::system_tables::DeletedZone;
use grapevine_configuration::tables::{Kind, Permission, RowDelta, Tables};
use grapevine_control::api::{ApiError, Caller, Needs, Remedy, not_undone};
use grapevine_control::cluster::versions;
use grapevine_dns::text::and_more;
use grapevine_dns::zone::{Change, Name, RevertedEdit, Zone, ZoneDelta, served_serial};
use grapevine_node::node::{Part, ZoneStatus};
use grapevine_replication::{Cause, EditOrigin, EditTerms, HistoryEntry, Hlc, change_key, is_annotation};

use super::change::RecordedChange;
use super::fetch::FetchedVersions;
use super::later::drop_reverted;
use crate::blocking::{broken_warning, stale_warning};
use crate::history::state::HistoryFeature;

/// The inverse of a change.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) parts: Vec<Part>,
    /// The new values of settings.
    pub(super) settings: Vec<ClusterSetting>,
    /// The zones that it deletes, each with whether it was edited after the change.
    pub(super) deleted: Vec<(Name, bool)>,
    /// Why resolvers still expect signatures from those zones.
    pub(super) still_signed: Vec<String>,
    /// Whether the undo removes the user who requests it.
    pub(super) removes_caller: bool,
    pub(super) warnings: Vec<String>,
}

/// Plans one undo for one client.
pub(super) struct Planner<'a> {
    pub(super) shared: &'a HistoryFeature,
    pub(super) caller: &'a Caller,
    pub(super) accept_loss: bool,
    pub(super) plan: Plan,
    pub(super) change: &'a RecordedChange,
    /// The effect of the change on the tables.
    pub(super) rows: &'a RowDelta,
    /// The groups that the undo removes.
    pub(super) removed_groups: Vec<ClientGroup>,
    /// The zones of the lists and groups in the change. They are not deployed.
    pub(super) blocking_zones: BTreeSet<Name>,
    /// The status of each zone. It is fetched once, because the node builds it for all zones.
    statuses: BTreeMap<&'a Name, &'a ZoneStatus>,
    /// If the current entry is from another node, its versions, unless that node's history lacks its records.
    fetched: Option<Option<&'a FetchedVersions>>,
}

/// Refuses a client that may not undo every part of a change. This comes first, because other refusals describe the change.
/// The refusal names no zone that is hidden from the client.
pub(super) fn check_access(shared: &HistoryFeature, caller: &Caller, change: &RecordedChange) -> Result<(), ApiError> {
    let zones = shared.cluster.zones.load();
    if change.entries.iter().any(|entry| !caller.may_list(&zones, &entry.zone)) {
        return Err(shared.permissions.lacks(caller, "the undo of this change", "edit"));
    }
    let tables = zones.state().tables();
    let owned = blocking_zones(change, tables);
    change.entries.iter().try_for_each(|entry| match entry.cause {
        // An editor can approve the deletion of a file, which removes the access rules of the zone's metadata.
        _ if entry.is_configuration() && change.is_file_deletion() => Ok(()),
        // `Planner::annotations` checks the permission for those.
        _ if entry.is_configuration() && entry.delta.as_ref().is_some_and(has_only_annotations) => Ok(()),
        _ if entry.is_configuration() => match rows_of(slice::from_ref(entry)).permission(&TABLES) {
            Permission::EditPolicy => shared.permissions.check_right(caller, Needs::Editor, Some(&policy_zone())),
            _ => shared.permissions.check_right(caller, Needs::Admin, None),
        },
        Cause::Edit(ref made) if made.source.kind.is_dnssec() => {
            shared.permissions.check_right(caller, Needs::Admin, None)
        }
        Cause::Edit(_) if change.only_restores_members(entry, &zones) => Ok(()),
        Cause::Edit(_) => shared.permissions.check_right(caller, Needs::RecordEditor, Some(&entry.zone)),
        // The commands that remove a list or a group delete its zone too.
        _ if owned.contains(&entry.zone) && zones.get(&entry.zone).is_none_or(|zone| is_disposable(zone)) => Ok(()),
        _ => shared.permissions.check_right(caller, Needs::Editor, Some(&entry.zone)),
    })
}

fn has_only_annotations(delta: &ZoneDelta) -> bool {
    delta.removed.iter().chain(&delta.added).all(|record| is_annotation(record.owner.as_wire()))
}

/// The net effect of history entries on the tables.
pub(super) fn rows_of(entries: &[HistoryEntry]) -> RowDelta {
    let mut rows = RowDelta::default();
    let deltas = entries.iter().filter(|entry| entry.is_configuration()).filter_map(|entry| entry.delta.as_ref());
    deltas.for_each(|delta| rows.append(delta, &TABLES));
    rows
}

/// The zones of the lists or of the groups that a change concerns. It can have created or deleted them too.
fn zones_of<K: Kind>(change: &RecordedChange, tables: &Tables, origin: fn(&str) -> Option<Name>) -> BTreeSet<Name> {
    let of_zone =
        change.entries.iter().filter(|entry| entry.zone == policy_zone()).filter_map(|entry| entry.delta.as_ref());
    let records = of_zone.flat_map(|delta| delta.removed.iter().chain(&delta.added));
    let recorded = records.filter_map(|record| PolicyRecord::at(record.owner.as_wire())).map(PolicyRecord::row);
    let ids = recorded.chain(rows_of(&change.entries).ids(tables));
    ids.filter(|id| id.is::<K>()).filter_map(|id| origin(&id.key)).collect()
}

/// The zones of the lists and groups in a change.
fn blocking_zones(change: &RecordedChange, tables: &Tables) -> BTreeSet<Name> {
    &zones_of::<Subscription>(change, tables, list_origin) | &zones_of::<Group>(change, tables, group_origin)
}

impl Planner<'_> {
    pub(super) async fn plan(
        shared: &HistoryFeature,
        caller: &Caller,
        change: &RecordedChange,
        note: &str,
        accept_loss: bool,
    ) -> Result<Plan, ApiError> {
        if change.entries.iter().any(|entry| entry.is_configuration() && entry.delta.is_none()) {
            return Err(not_undone("the history has only the size of this change, because the disk was full"));
        }
        let (rows, node_status) = (rows_of(&change.entries), shared.cluster.node_status().await);
        let mut planner = Planner {
            shared,
            caller,
            accept_loss,
            change,
            plan: Plan::default(),
            rows: &rows,
            removed_groups: Vec::new(),
            blocking_zones: blocking_zones(change, shared.cluster.zones.load().state().tables()),
            statuses: node_status.zones.iter().map(|zone| (&zone.origin, zone)).collect(),
            fetched: None,
        };
        let secondaries = planner.rows(note).await?;
        let downloads = zones_of::<Subscription>(change, shared.cluster.zones.load().state().tables(), list_origin);
        for (index, entry) in change.entries.iter().enumerate().filter(|(_, entry)| !entry.is_configuration()) {
            planner.fetched = change.fetched.as_ref().map(|versions| versions[index].as_ref());
            if downloads.contains(&entry.zone) && !matches!(entry.cause, Cause::Edit(_)) {
                planner.download(entry).await;
            } else if !secondaries.contains(&entry.zone)
                && !change.only_restores_members(entry, &shared.cluster.zones.load())
            {
                planner.zone(entry).await?;
            }
        }
        planner.check_removed_groups().await?;
        planner.check_removed_views()?;
        planner.check_restored_overlays()?;
        for deletion in change.entries.iter().filter(|entry| matches!(entry.cause, Cause::Deleted(_))) {
            planner.catalog_properties(deletion).await?;
        }
        planner.annotations(secondaries)?;
        Ok(planner.plan)
    }

    async fn zone(&mut self, entry: &HistoryEntry) -> Result<(), ApiError> {
        let zone = &entry.zone;
        let serial_now = self.shared.cluster.zones.load().get(zone).map(|zone| zone.serial());
        match (&entry.cause, entry.before, entry.after) {
            (Cause::Edit(_), ..) if serial_now.is_none() => {
                Err(not_undone(format_args!("zone {zone} has been deleted since; undo its deletion first")))
            }
            (Cause::Edit(_), ..) if !self.is_same_zone(entry) => Err(not_undone(format_args!(
                "zone {zone} has been replaced by another zone with its name since; `grapevine zone log {zone}` shows the edit"
            ))),
            (Cause::Edit(made), Some(before), Some(after)) => {
                self.edit(entry, [before, after].map(served_serial), made.hlc).await
            }
            (Cause::Created(Some(made)), ..) if made.source.origin == EditOrigin::Api => {
                let incarnation = entry.incarnation.map(|id| id.to_string());
                let is_other = |it: &ZoneStatus| it.conflicts > 0 || Some(&it.incarnation) != incarnation.as_ref();
                if self.statuses.get(zone).copied().is_some_and(is_other) {
                    return Err(not_undone(format_args!(
                        "zone {zone} has also been created by another change; `grapevine zone remove {zone}` removes the zone"
                    )));
                }
                if serial_now.is_some() {
                    let version = self.shared.cluster.zones.load().get(zone).map(|zone| zone.edited_version());
                    self.plan.deleted.push((zone.clone(), version != Some(entry.version)));
                    if self.shared.dnssec.has_signatures(zone) {
                        self.plan.still_signed.extend(self.shared.dnssec.reason_to_stay_signed(zone).await);
                    }
                    self.plan.parts.push(Part::Delete(zone.clone()));
                }
                Ok(())
            }
            (Cause::Created(_), ..) if zone.has_view() => Err(not_undone(format_args!(
                "the change created the overlay {zone}; `grapevine zone remove {zone}` deletes it"
            ))),
            (Cause::Created(_), ..) => Err(not_undone(format_args!(
                "the change created zone {zone} from a file or a transfer; `grapevine zone remove {zone}` deletes it"
            ))),
            (Cause::Deleted(_), ..) if serial_now.is_some() => Err(not_undone(format_args!(
                "zone {zone} exists again; `grapevine zone rollback` restores an earlier version of it"
            ))),
            (Cause::Deleted(_), Some(before), _) => self.deletion(entry, served_serial(before)).await,
            _ => Err(not_undone(format_args!(
                "the change replaced zone {zone} as a whole; `grapevine zone show {zone} --at SERIAL` prints an earlier version"
            ))),
        }
    }

    /// Whether the served zone is the one that an entry edited, or is restored from it.
    fn is_same_zone(&self, entry: &HistoryEntry) -> bool {
        let zones = self.shared.cluster.zones.load();
        let Some(edited) = entry.incarnation.map(|id| id.to_string()) else { return false };
        let deletions = zones.state().tables().with_prefix::<DeletedZone>(&format!("{} ", entry.zone));
        let mut since = deletions.iter().skip_while(|deleted| deleted.incarnation != edited).peekable();
        self.statuses.get(&entry.zone).is_some_and(|zone| zone.incarnation == edited)
            || since.peek().is_some() && since.all(|deleted| deleted.is_restored)
    }

    /// Reverts an edit of records, which was made at `time`.
    async fn edit(&mut self, entry: &HistoryEntry, [before, after]: [u32; 2], time: Hlc) -> Result<(), ApiError> {
        let (zone, is_deployment) = (&entry.zone, time.is_declaring());
        if is_deployment {
            self.plan.warnings.extend(self.adopted_records(entry).await?);
        }
        let [before, after_it] = self.versions(zone, [before, after]).await?;
        let zones = Arc::clone(&self.shared.cluster.zones.load());
        let tables = zones.state().tables();
        if let Some(name) = zones.get(zone).and_then(|present| converted_name(&before, &after_it, present, tables))
            && !self.rows.ids(tables).iter().any(|id| id.is::<LocalRecord>())
        {
            return Err(not_undone(format_args!(
                "{name} was converted from records of the zone imported since; change it with `grapevine local set` or \
                 `grapevine local remove`"
            )));
        }
        let (edit, mut inverse) = ((*zone == policy_zone()).then(|| before.diff(&after_it)), after_it.diff(&before));
        let later = self.shared.later_changes(zone, entry).await?;
        let (RevertedEdit { changes, stays: mut edited_since }, warning) =
            self.shared.revert([before, after_it], entry, &later, self.caller).await?;
        self.plan.warnings.extend(warning);
        let moved =
            edit.as_ref().zip(zones.get(zone)).map(|(edit, now)| moved_rows(tables, now, self.rows, edit, &changes));
        if let Some(row) = moved.unwrap_or_default().first() {
            return Err(not_undone(format_args!(
                "{row} was converted from records of the zone rpz since; change it with `grapevine group`, `device`, \
                 `blocklist` or `pause`"
            )));
        }
        // The repetition of an undo has nothing left to do, so that a client can retry it.
        let own = Some(change_key(&self.change.id));
        let others = later.iter().filter(|it| it.cause.made().and_then(|made| made.source.undoes()) != own);
        edited_since.append(&mut drop_reverted(&mut inverse, others));
        if let Some((owner, rtype)) = edited_since.first() {
            let others = and_more(edited_since.len() - 1);
            return Err(not_undone(format_args!(
                "a later edit has changed {owner} {rtype}{others}; undo that edit first, or run `grapevine zone undo {zone} {after}` \
                 to revert only the other records"
            )));
        }
        if edit.is_some() {
            self.blocking(&changes, after)?;
        }
        let is_declaring = is_deployment && self.restores_declaration(zone, &changes, &later).await?;
        if is_deployment && !is_declaring {
            self.plan.warnings.push(format!(
                "zone {zone} now differs from its last deployment; `grapevine apply` the earlier file, or later deployments will \
                 not remove the restored records"
            ));
        }
        let terms = EditTerms { is_declaring, reverts: Some(time), ..self.shared.terms_of_undo(zone, &changes) };
        self.plan.parts.push(Part::Records { zone: zone.clone(), changes, serial: None, terms });
        Ok(())
    }

    /// Refuses to restore a URL that the cluster cannot decrypt, or to break later changes of blocking. Deletes the rules of the
    /// lists that the undo removes. The change has led to `serial` of the zone `rpz`.
    fn blocking(&mut self, revert: &[Change], serial: u32) -> Result<(), ApiError> {
        if revert.iter().any(|change| has_locked_url(change, &self.shared.sealer)) {
            return Err(not_undone(
                "the URL of the list is encrypted with a cluster key that has since been rotated; use `grapevine blocklist add`",
            ));
        }
        let zones = self.shared.cluster.zones.load();
        let Some(zone) = zones.get(&policy_zone()) else { return Ok(()) };
        let now = zones.state().blocking();
        let reversals = self.rows.clone().of_policy(&TABLES).inverse(zones.state().tables()).map_err(not_undone)?;
        let rows = Vec::from_iter(reversals.into_iter().map(|reversal| reversal.change));
        let after = zones.state().blocking_after(&rows, revert).map_err(|error| not_undone(error.with_remedy()))?;
        if let Some(problem) =
            after.broken_since(now).next().map(broken_warning).filter(|_| zone.soa().serial != serial)
        {
            return Err(not_undone(format_args!(
                "a later change depends on it, so undo that one first; the result would be {problem}"
            )));
        }
        if let Some(user) = self.shared.lost_device(&after, device_rules(&zone.preview(revert))) {
            return Err(not_undone(format_args!("{user} by now; undo that change first")));
        }
        self.plan.warnings.extend(after.stale_since(now).map(stale_warning));
        self.removed_groups.extend(now.groups.iter().filter(|group| after.group(&group.name).is_none()).cloned());
        let removed = now.lists.iter().filter(|list| after.list(&list.name).is_none());
        let downloaded = removed.filter(|list| zones.get(&list.zone).is_some_and(|zone| is_generated(zone)));
        self.plan.parts.extend(downloaded.map(|list| Part::Delete(list.zone.clone())));
        Ok(())
    }

    /// Restores the rules of a removed list if the history has them, because its source may be unreachable.
    async fn download(&mut self, entry: &HistoryEntry) {
        let (Cause::Deleted(_), Some(serial)) = (&entry.cause, entry.before) else { return };
        if self.shared.cluster.zones.load().get(&entry.zone).is_none()
            && self.deletion(entry, served_serial(serial)).await.is_err()
        {
            self.plan.warnings.push(format!(
                "the history lacks the rules of {}, so the list is empty until its next download",
                entry.zone
            ));
        }
    }

    /// The zone before and after the current entry, which has these serials.
    async fn versions(&self, zone: &Name, serials: [u32; 2]) -> Result<[Zone; 2], ApiError> {
        match self.fetched {
            Some(Some(fetched)) => Ok(fetched.clone()),
            Some(None) => Err(not_undone(format_args!("the history has only the size of the change of {zone}"))),
            None => versions(&self.shared.cluster, zone, serials.map(Some)).await,
        }
    }

    async fn deletion(&mut self, entry: &HistoryEntry, serial: u32) -> Result<(), ApiError> {
        let zone = &entry.zone;
        let newest = self.shared.cluster.search_history(Some(zone), None, |_, newest| Some(newest.cause)).await?;
        let is_last = newest.is_none_or(|newest| newest.made().is_none_or(|made| Some(made) == entry.cause.made()));
        let warning = self.newly_declared(entry).await?;
        // This comes last, because each search also needs the memory for the zone's records.
        let [content, _] = self.versions(zone, [serial; 2]).await?;
        self.plan.warnings.extend(warning);
        self.plan.parts.push(if is_last { Part::Restore } else { Part::Create }(Box::new(content)));
        Ok(())
    }
}
