//! Plans the undo of the part of a change that is in the cluster's tables.

use std::collections::BTreeMap;

use grapevine_configuration::access::ZonePrivacy;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::policy::ListRefresh;
use grapevine_configuration::secondary::{CatalogZone, SecondaryZone};
use grapevine_configuration::settings::SettingLog;
use grapevine_configuration::system_tables::{DeletedZone, Irreversible};
use grapevine_configuration::tables::{Kind, Reversal, Role, RowChange, Tables, Trouble};
use grapevine_configuration::users::User;
use grapevine_configuration::validation_policy::AcceptedUpstream;
use grapevine_control::api::{ApiError, not_undone};
use grapevine_dns::zone::Name;
use grapevine_node::node::Part;
use grapevine_replication::{Cause, ChangeKind, EditOrigin, HistoryEntry};

use super::plan::Planner;

impl Planner<'_> {
    /// Returns the deleted secondary zones that get their primaries back, and their content by a transfer.
    pub(super) async fn rows(&mut self, note: &str) -> Result<Vec<Name>, ApiError> {
        let (rows, tables) = (self.rows, self.shared.cluster.zones.load().state().tables().clone());
        if rows.writes::<Irreversible>(&tables) {
            return Err(not_undone(
                "key rotations, adopted zones, forgotten members and dropped incarnations cannot be undone",
            ));
        }
        let reversals = rows.inverse(&tables).map_err(not_undone)?;
        if !reversals.is_empty() && reversals.iter().all(|reversal| reversal.rows::<ListRefresh>().is_some()) {
            return Err(not_undone(
                "a refresh of blocklists cannot be undone; `grapevine allow` overrules a rule, and `grapevine blocklist disable` \
                 a whole list",
            ));
        }
        self.privacy(&tables, reversals.is_empty())?;
        if self.rows.ids(&tables).iter().any(|id| id.is::<AcceptedUpstream>()) {
            let message = "an accepted upstream is validated again when it supplies signatures; `grapevine settings set \
                           resolver.validate true` requires them now";
            return Err(not_undone(message.to_owned()));
        }
        self.check_rows_not_reverted(&reversals).await?;
        let secondaries = self.restored_secondaries(&reversals)?;
        self.settings(&rows.added(&tables)).await?;
        for (present, _) in reversals.iter().filter_map(Reversal::rows::<CatalogZone>) {
            if let Some(CatalogZone { origin }) = present
                && let Some(is_edited) = self.generated_catalog(&origin).await?
            {
                self.plan.deleted.extend(is_edited.then(|| (origin.clone(), true)));
                self.plan.parts.push(Part::Delete(origin));
            }
        }
        let caller = self.caller.login_ms().map(|_| User::key_of(self.caller.who()));
        let removes_caller = |rows| matches!(rows, (Some(user), None) if Some(User::key(&user)) == caller);
        self.plan.removes_caller = reversals.iter().filter_map(Reversal::rows::<User>).any(removes_caller);
        let restored = Vec::from_iter(reversals.iter().filter_map(Reversal::restored_credential));
        if !restored.is_empty() {
            self.plan.warnings.push(format!("this undo restores the earlier access of {}", restored.join(", ")));
        }
        if !reversals.is_empty() {
            self.plan.parts.push(Part::from(EntryChange::Undo { rows: rows.clone(), note: note.to_owned() }));
        }
        // The access rules that were set for a zone apply to the next one only if that is its restoration.
        let deletions = secondaries.iter().filter_map(|zone| DeletedZone::last_of(zone, &tables));
        let rows =
            Vec::from_iter(deletions.map(|row| RowChange::put(&DeletedZone { is_restored: true, ..row.clone() })));
        self.plan.parts.extend((!rows.is_empty()).then(|| EntryChange::Rows(rows).into()));
        Ok(secondaries)
    }

    /// An undo never makes a zone public or private. It is refused if the change has done nothing else.
    fn privacy(&mut self, tables: &Tables, has_no_other_rows: bool) -> Result<(), ApiError> {
        let is_alone = has_no_other_rows && self.change.entries.iter().all(HistoryEntry::is_configuration);
        for id in self.rows.ids(tables).iter().filter(|id| id.is::<ZonePrivacy>()) {
            let Some(row) = tables.get::<ZonePrivacy>(&id.key) else { continue };
            let (now, other) = if row.is_private { ("private", "public") } else { ("public", "private") };
            let message = format!("{0} stays {now}; `grapevine zone set {0} {other}` changes that", row.origin);
            if is_alone {
                return Err(not_undone(message));
            }
            self.plan.warnings.push(message);
        }
        Ok(())
    }

    fn restored_secondaries(&self, reversals: &[Reversal]) -> Result<Vec<Name>, ApiError> {
        let mut restored = Vec::new();
        for rows in reversals.iter().filter_map(Reversal::rows::<SecondaryZone>) {
            match rows {
                (Some(SecondaryZone { origin, .. }), None) => {
                    return Err(not_undone(format_args!(
                        "the change added the secondary zone {origin}; `grapevine zone remove` deletes it, and `grapevine zone \
                         adopt` makes it a primary zone"
                    )));
                }
                (None, Some(SecondaryZone { origin, .. }))
                    if self.shared.cluster.zones.load().get(&origin).is_some() =>
                {
                    return Err(not_undone(format_args!(
                        "zone {origin} exists, and cannot become a secondary zone again; delete it, and use `grapevine zone mirror`"
                    )));
                }
                (None, Some(zone)) => restored.push(zone.origin),
                _ => {}
            }
        }
        Ok(restored)
    }

    /// `added` has the entries that the change added to the log of settings.
    async fn settings(&mut self, added: &Tables) -> Result<(), ApiError> {
        if added.with_trouble(Trouble::Locked).any(|id| added.schema(id).role == Role::Managed) {
            return Err(not_undone(
                "the setting is encrypted with a cluster key that has since been rotated; use `grapevine settings set`",
            ));
        }
        let mut values = BTreeMap::new();
        for entry in SettingLog::new(added).stored(None) {
            let key = entry.change.key.as_str();
            let (_, value) = values.entry(key).or_insert_with(|| {
                let draft = self.shared.settings.draft(key);
                let value = draft.before.clone();
                (draft, value)
            });
            *value = self.shared.settings.undone(entry, value.as_ref()).ok_or_else(|| {
                not_undone(format_args!(
                    "{key} was changed again since, or concurrently; `grapevine settings log` lists the changes"
                ))
            })?;
        }
        for (draft, value) in values.into_values() {
            let wanted = draft.with_value(value);
            let checked = self.shared.settings.check_setting(wanted, self.accept_loss, self.caller).await?;
            self.plan.warnings.extend(checked.losses.into_iter().chain(checked.warning.map(|it| it.text)));
            let Some(entry) = checked.entry else { continue };
            self.plan.warnings.extend(self.shared.settings.restored_access(&checked.change));
            self.plan.parts.push(Part::Config(entry.into()));
            self.plan.settings.push(checked.change);
        }
        Ok(())
    }

    /// If the nodes have created this zone as a catalog zone, whether a user has edited it. A zone that a user created stays.
    async fn generated_catalog(&self, zone: &Name) -> Result<Option<bool>, ApiError> {
        let mut is_edited = false;
        let creator = |_, entry: HistoryEntry| match entry.cause {
            Cause::Created(made) => {
                Some(made.is_some_and(|made| made.source.origin == EditOrigin::System && !made.source.who.is_empty()))
            }
            Cause::Deleted(_) => Some(false),
            _ => {
                is_edited |= entry.kind().is_some_and(ChangeKind::is_by_user);
                None
            }
        };
        let is_generated = self.shared.cluster.search_history(Some(zone), None, creator).await?;
        Ok((is_generated == Some(true)).then_some(is_edited))
    }
}
