//! Works out the inverse of a change, or refuses. It changes nothing.

use std::collections::BTreeMap;

use super::change::{RecordedChange, refused};
use super::fetch::FetchedVersions;
use crate::admin::api::authorship::is_dnssec_command;
use crate::admin::api::versions::versions;
use crate::admin::caller::Caller;
use crate::admin::error::ApiError;
use crate::admin::needs::Needs;
use crate::admin::state::HandlerState;
use crate::cluster_state::{PolicyRecord, is_generated, listed_names};
use crate::node::{Part, ZoneView};
use crate::replica::{Cause, EditOrigin, EditTerms, HistoryEntry, catalog_name};
use crate::tables::{DeletedZone, RowDelta};
use crate::vocabulary::{ClusterSetting, POLICY_ZONE, list_of};
use crate::zone::{Change, Name, RecordType, Zone, ZoneDelta, rdata, served_serial};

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
    pub(super) shared: &'a HandlerState,
    pub(super) caller: &'a Caller,
    pub(super) accept_loss: bool,
    pub(super) plan: Plan,
    /// If the present entry is from another node, its versions, unless that node's history lacks its records.
    fetched: Option<Option<&'a FetchedVersions>>,
}

/// Refuses a client that may not undo every part of a change. This comes first, because other refusals describe the change.
pub(super) fn check_rights(shared: &HandlerState, caller: &Caller, change: &RecordedChange) -> Result<(), ApiError> {
    change.entries.iter().try_for_each(|entry| match entry.cause {
        _ if entry.zone == catalog_name() => shared.check_right(caller, Needs::Admin, None),
        _ if is_download(entry, change) => Ok(()),
        Cause::Edit(_) => shared.check_right(caller, Needs::RecordEditor, Some(&entry.zone)),
        _ => shared.check_right(caller, Needs::Editor, Some(&entry.zone)),
    })
}

/// Whether an entry creates or deletes the rules of a blocklist, whose subscription the same change adds or removes.
fn is_download(entry: &HistoryEntry, change: &RecordedChange) -> bool {
    let Some(list) = list_of(&entry.zone).filter(|_| !matches!(entry.cause, Cause::Edit(_))) else { return false };
    let subscription = PolicyRecord::Source(&list).owner(&POLICY_ZONE.parse().expect("a name"));
    let mut deltas = change.entries.iter().filter_map(|other| other.delta.as_ref());
    deltas.any(|delta| {
        delta.removed.iter().chain(&delta.added).any(|record| Some(&record.owner) == subscription.as_ref())
    })
}

impl Planner<'_> {
    pub(super) async fn plan(
        shared: &HandlerState,
        caller: &Caller,
        change: &RecordedChange,
        accept_loss: bool,
    ) -> Result<Plan, ApiError> {
        let mut planner = Planner { shared, caller, accept_loss, plan: Plan::default(), fetched: None };
        let of_catalog: Vec<_> = change.entries.iter().filter(|it| it.zone == catalog_name()).collect();
        let edits: Vec<&ZoneDelta> = of_catalog.iter().filter_map(|entry| entry.delta.as_ref()).collect();
        if edits.len() < of_catalog.len() {
            return Err(refused("the history has only the size of this change, because the disk was full"));
        }
        let mut rows = RowDelta::default();
        edits.iter().for_each(|edit| rows.append(edit));
        let secondaries = planner.rows(rows, change.description()).await?;
        for (index, entry) in change.entries.iter().enumerate().filter(|(_, entry)| entry.zone != catalog_name()) {
            planner.fetched = change.fetched.as_ref().map(|versions| versions[index].as_ref());
            if is_download(entry, change) {
                planner.download(entry).await;
            } else if !secondaries.contains(&entry.zone) {
                planner.zone(entry).await?;
            }
        }
        Ok(planner.plan)
    }

    async fn zone(&mut self, entry: &HistoryEntry) -> Result<(), ApiError> {
        let zone = &entry.zone;
        let serial_now = self.shared.admin.zones.load().get(zone).map(|zone| zone.serial());
        match (&entry.cause, entry.before, entry.after) {
            (Cause::Edit(made), ..) if is_dnssec_command(&made.source) => Err(refused(format_args!(
                "the change is a DNSSEC step for {zone}, and resolvers may have cached its result; `grapevine dnssec status` \
                 shows the state, and `grapevine dnssec sign`, `roll` and `unsign` change it safely"
            ))),
            (Cause::Edit(_), ..) if serial_now.is_none() => {
                Err(refused(format_args!("zone {zone} has been deleted since; undo its deletion first")))
            }
            (Cause::Edit(_), ..) if !self.is_same_zone(entry).await => Err(refused(format_args!(
                "zone {zone} has been replaced by another zone with its name since; `grapevine zone log {zone}` shows the edit"
            ))),
            (Cause::Edit(made), Some(before), Some(after)) => {
                if made.hlc.is_declaring() {
                    self.plan.warnings.push(format!(
                        "zone {zone} now differs from its last deployment; `grapevine apply` the earlier file, or later \
                         deployments will not remove the restored records"
                    ));
                }
                self.edit(zone, served_serial(before), served_serial(after)).await
            }
            (Cause::Created(Some(made)), ..) if made.source.origin == EditOrigin::Api => {
                let view = self.shared.view().await;
                let incarnation = entry.incarnation.map(|id| id.to_string());
                let is_other = |it: &ZoneView| it.conflicts > 0 || Some(&it.incarnation) != incarnation.as_ref();
                if view.zones.iter().any(|it| it.origin == *zone && is_other(it)) {
                    return Err(refused(format_args!(
                        "zone {zone} has also been created by another change; see `grapevine conflicts`, or use `grapevine zone delete`"
                    )));
                }
                if serial_now.is_some() {
                    let version = self.shared.admin.zones.load().get(zone).map(|zone| zone.version());
                    self.plan.deleted.push((zone.clone(), version != Some(entry.version)));
                    if self.shared.admin.has_signatures(zone) {
                        self.plan.still_signed.extend(self.shared.reason_to_stay_signed(zone).await);
                    }
                    self.plan.parts.push(Part::Delete(zone.clone()));
                }
                Ok(())
            }
            (Cause::Created(_), ..) => Err(refused(format_args!(
                "the change created zone {zone} from a file or a transfer; `grapevine zone delete {zone}` deletes it"
            ))),
            (Cause::Deleted(_), ..) if serial_now.is_some() => Err(refused(format_args!(
                "zone {zone} exists again; `grapevine zone rollback` restores an earlier version of it"
            ))),
            (Cause::Deleted(_), Some(before), _) => self.deletion(entry, served_serial(before)).await,
            _ => Err(refused(format_args!(
                "the change replaced zone {zone} as a whole; `grapevine zone show {zone} --at SERIAL` prints an earlier version"
            ))),
        }
    }

    /// Whether the served zone is the one that an entry edited, or is restored from it.
    async fn is_same_zone(&self, entry: &HistoryEntry) -> bool {
        let (view, zones) = (self.shared.view().await, self.shared.admin.zones.load());
        let Some(edited) = entry.incarnation.map(|id| id.to_string()) else { return false };
        let deletions = zones.state().tables().with_prefix::<DeletedZone>(&format!("{} ", entry.zone));
        let mut since = deletions.iter().skip_while(|deleted| deleted.incarnation != edited).peekable();
        view.zones.iter().any(|zone| zone.origin == entry.zone && zone.incarnation == edited)
            || since.peek().is_some() && since.all(|deleted| deleted.is_restored)
    }

    async fn edit(&mut self, zone: &Name, before: u32, after: u32) -> Result<(), ApiError> {
        let [before, after_it] = self.versions(zone, [before, after]).await?;
        let (changes, edited_since) = self.shared.way_back(before, after_it, self.caller).await?;
        if let Some(first) = edited_since.first() {
            let others =
                if edited_since.len() > 1 { format!(" and {} more", edited_since.len() - 1) } else { String::new() };
            return Err(refused(format_args!(
                "a later edit has changed {first}{others}; undo that edit first, or run `grapevine zone undo {zone} {after}` to \
                 revert only the other records"
            )));
        }
        if zone.to_string() == POLICY_ZONE {
            self.check_urls(&changes)?;
            self.removed_lists_and_groups(zone, &changes)?;
        }
        self.plan.parts.push(Part::Records { zone: zone.clone(), changes, serial: None, terms: EditTerms::default() });
        Ok(())
    }

    /// Refuses to restore the URL of a list that the cluster cannot decrypt.
    fn check_urls(&self, changes: &[Change]) -> Result<(), ApiError> {
        for change in changes {
            if let Change::Add(record) = change
                && record.rtype == RecordType::TXT
                && let Some(text) = rdata::joined_strings(record.rdata.as_wire())
                && self.shared.admin.sealer.open_url(&text).is_none()
            {
                return Err(refused(
                    "the URL of the list is encrypted with a cluster key that has since been rotated; use `grapevine blocklist add`",
                ));
            }
        }
        Ok(())
    }

    /// Deletes the rules of the lists that these edits of the policy zone remove, and refuses to remove a group with rules.
    fn removed_lists_and_groups(&mut self, origin: &Name, changes: &[Change]) -> Result<(), ApiError> {
        let zones = self.shared.admin.zones.load();
        let mut growth = BTreeMap::<&Name, isize>::new();
        for change in changes {
            match change {
                Change::Add(record) => *growth.entry(&record.owner).or_default() += 1,
                Change::Remove(key) => *growth.entry(&key.owner).or_default() -= 1,
                _ => {}
            }
        }
        let zone_if_removed = |record: PolicyRecord<'_>| {
            let owner = record.owner(origin)?;
            let count = zones.get(origin)?.get(owner.as_wire())?.get(RecordType::TXT)?.rdatas().count();
            zones
                .get(&record.zone()?)
                .filter(|_| growth.get(&owner).is_some_and(|growth| count.saturating_add_signed(*growth) == 0))
        };
        let blocking = zones.state().blocking();
        for group in &blocking.groups {
            if zone_if_removed(PolicyRecord::Group(&group.name)).is_some_and(|zone| !listed_names(zone).is_empty()) {
                let name = &group.name;
                return Err(refused(format_args!(
                    "the group {name} has rules by now; `grapevine group remove {name}` removes both"
                )));
            }
        }
        let downloaded = blocking.lists.iter().filter_map(|list| zone_if_removed(PolicyRecord::Source(&list.name)));
        self.plan
            .parts
            .extend(downloaded.filter(|zone| is_generated(zone)).map(|zone| Part::Delete(zone.origin().clone())));
        Ok(())
    }

    /// Restores the rules of a removed list if the history has them, because its source may be unreachable.
    async fn download(&mut self, entry: &HistoryEntry) {
        let (Cause::Deleted(_), Some(serial)) = (&entry.cause, entry.before) else { return };
        if self.shared.admin.zones.load().get(&entry.zone).is_none()
            && self.deletion(entry, served_serial(serial)).await.is_err()
        {
            self.plan.warnings.push(format!(
                "the history lacks the rules of {}, so the list is empty until its next download",
                entry.zone
            ));
        }
    }

    /// The zone before and after the present entry, which has these serials.
    async fn versions(&self, zone: &Name, serials: [u32; 2]) -> Result<[Zone; 2], ApiError> {
        match self.fetched {
            Some(Some(FetchedVersions { before, after })) => Ok([before.clone(), after.clone()]),
            Some(None) => Err(refused(format_args!("the history has only the size of the change of {zone}"))),
            None => Ok(versions(&self.shared.admin, zone, &serials.map(Some))
                .await?
                .try_into()
                .expect("two were requested")),
        }
    }

    async fn deletion(&mut self, entry: &HistoryEntry, serial: u32) -> Result<(), ApiError> {
        let zone = &entry.zone;
        let [content, _] = self.versions(zone, [serial; 2]).await?;
        if content.is_signed() {
            return Err(refused(format_args!(
                "zone {zone} was signed elsewhere; add it as a secondary zone again, or import it from there"
            )));
        }
        let newest = self.shared.admin.search_history(Some(zone), None, |_, newest| Some(newest)).await?;
        let is_last =
            newest.is_none_or(|newest| newest.cause.made().is_none_or(|made| Some(made) == entry.cause.made()));
        self.plan.parts.push(if is_last { Part::Restore } else { Part::Create }(Box::new(content)));
        Ok(())
    }
}
