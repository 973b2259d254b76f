//! Finds the history entries of one change, and checks with other members that none is missing.

use std::collections::{BTreeSet, HashSet};
use std::iter::successors;
use std::sync::Arc;

use axum::http::StatusCode;
use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneKind};
use grapevine_configuration::member_zones::all_secondary_zones;
use grapevine_configuration::migration::{is_screened, late_removal_set};
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::registry::TABLES;
use grapevine_configuration::secondary::{CatalogZone, member_owner};
use grapevine_control::api::{ApiError, Caller, not_undone};
use grapevine_control::cluster::by;
use grapevine_dns::master::printable;
use grapevine_dns::zone::{Name, Record, metazone_name, served_serial};
use grapevine_node::inquiry::{ChangeName, ChangeOutline, OutlineChange};
use grapevine_node::node::Part;
use grapevine_replication::{Authorship, Cause, ChangeKind, EditOrigin, HistoryEntry, MetazoneRows};

use super::fetch::FetchedVersions;
use crate::history::state::HistoryFeature;

/// How long before its author's timestamp a change can appear in the history of a node, because of clock skew.
pub(super) const CLOCK_OFFSET_MS: u64 = 24 * 3600 * 1000;

/// How a request names a change.
pub(super) enum Selector {
    /// The newest change that a user made.
    Newest,
    /// By the number of one of its entries on this node.
    Number(u64),
    /// By its cluster-wide id.
    Id(String),
    /// The newest set with this id.
    Set(String),
}

/// Everything that one command changed, as far as this node's history has it.
pub(super) struct RecordedChange {
    pub(super) id: String,
    /// The author of its newest entry.
    pub(super) made: Authorship,
    /// Its entries, oldest first.
    pub(super) entries: Vec<HistoryEntry>,
    /// Whether this node has received a zone in bulk since, which can hide more entries.
    pub(super) is_followed_by_gap: bool,
    /// If the entries are from another node, the versions for each of them.
    pub(super) fetched: Option<Vec<Option<FetchedVersions>>>,
}

impl RecordedChange {
    /// Whether an entry only lists zones in a generated catalog that this undo has restored. Their deletion reverts it.
    pub(super) fn only_restores_members(&self, entry: &HistoryEntry, zones: &ClusterSnapshot) -> bool {
        if self.made.source.kind != ChangeKind::Undo
            || !zones.state().configuration().catalogs().contains(&entry.zone.without_view())
        {
            return false;
        }
        let created = self.entries.iter().filter(|it| matches!(it.cause, Cause::Created(_)));
        let members = BTreeSet::from_iter(created.filter_map(|it| member_owner(&entry.zone, &it.zone.without_view())));
        let is_of_member =
            |it: &Record| successors(Some(it.owner.clone()), Name::parent).any(|it| members.contains(&it));
        entry.delta.as_ref().is_some_and(|delta| delta.removed.is_empty() && delta.added.iter().all(is_of_member))
    }

    /// A description of the command, from those of its parts.
    pub(super) fn description(&self, parts: &[String]) -> String {
        let (prefix, _) = self.made.source.kind.split_note(&self.made.source.note);
        match parts.len() {
            0..=3 => format!("{prefix}{}", parts.join(", ")),
            count => format!("{prefix}{}, and {} more", parts[..2].join(", "), count - 2),
        }
    }

    /// The descriptions of its parts, without the prefix of an undo.
    pub(super) fn descriptions(&self) -> Vec<String> {
        let kind = self.made.source.kind;
        let describe = |entry: &HistoryEntry| match (&entry.cause, entry.cause.made().map(by), entry.after) {
            (_, Some(by), _) if !by.note.is_empty() => printable(kind.split_note(&by.note).1.to_owned()),
            (Cause::Edit(_), _, Some(serial)) => format!("edit of {} (serial {})", entry.zone, served_serial(serial)),
            (cause, ..) => format!("zone {} {cause}", entry.zone),
        };
        // The note of the metazone has the whole change if it is an undo, and otherwise also its creations and deletions.
        let whole = self.entries.iter().find(|entry| entry.is_configuration()).map_or_default(describe);
        if kind == ChangeKind::Undo && !whole.is_empty() {
            return vec![whole];
        }
        let is_own = |(entry, text): &(&HistoryEntry, String)| entry.is_configuration() || !whole.contains(text);
        let mut parts =
            Vec::from_iter(self.entries.iter().map(|it| (it, describe(it))).filter(is_own).map(|(_, text)| text));
        parts.dedup();
        parts
    }

    /// The note of its undo for the history. Only an entry of the configuration may describe several zones. Without one, the note
    /// has no description, and each zone's entry gets its own.
    pub(super) fn stored_undo_note(&self, note: &str, descriptions: &[String], parts: &[Part]) -> String {
        let has_rows = parts.iter().any(|part| part.zone() == metazone_name());
        let has_several_zones = self.entries.array_windows().any(|[a, b]| a.zone != b.zone);
        // Earlier releases gave each entry a note that lists all zones.
        let is_in_note = |entry: &HistoryEntry| entry.is_configuration() || note.contains(&entry.zone.to_string());
        let is_private = self.entries.iter().any(is_in_note) || descriptions.len() > 1;
        let is_hidden = has_several_zones && is_private && !has_rows;
        let shown = if is_hidden { ChangeKind::Undo.split_note(note).0 } else { note };
        shown.to_owned()
    }

    /// Whether the change is the approved deletion of a zone's file.
    pub(super) fn is_file_deletion(&self) -> bool {
        self.made.source.origin == EditOrigin::File
            && self.entries.iter().any(|entry| matches!(entry.cause, Cause::Deleted(_)))
    }

    /// Whether the change has rows of the blocking configuration, but not their edit of the zone `rpz`.
    fn lacks_policy_edit(&self) -> bool {
        let is_policy = |record: &Record| TABLES.is_policy_cell(record.owner.as_wire());
        let mut deltas = self.entries.iter().filter_map(|entry| entry.delta.as_ref());
        deltas.any(|delta| delta.removed.iter().chain(&delta.added).any(is_policy))
            && self.entries.iter().all(|entry| entry.zone != policy_zone())
    }

    fn outline(&self) -> ChangeOutline {
        let part = |entry: &HistoryEntry| {
            // A zone can arrive with later edits, which an undo of its creation would delete unnoticed.
            let version = matches!(entry.cause, Cause::Created(_)).then_some(entry.version);
            format!("{} {:?} {version:?}\n", entry.zone, entry.cause.made().map(|made| made.dot))
        };
        let mut parts: Vec<String> = self.entries.iter().map(part).collect();
        parts.sort_unstable();
        let digest = *blake3::hash(parts.concat().as_bytes()).as_bytes().first_chunk().expect("32 bytes have 16");
        ChangeOutline { id: self.id.clone(), made_ms: self.made.hlc.wall_ms(), digest }
    }
}

fn not_found(selector: &Selector) -> ApiError {
    let message = match selector {
        Selector::Set(id) => format!("there is no such change set in the history of this node: {id:?}"),
        _ => {
            "there is no such change in the history of this node; `grapevine change list` lists what it has".to_owned()
        }
    };
    ApiError::new(StatusCode::NOT_FOUND, message)
}

impl HistoryFeature {
    /// The test whether an entry is, or can contain, a change that a user made, and not only automatic ones.
    fn user_change_test(&self) -> impl Fn(&HistoryEntry) -> bool {
        let zones = Arc::clone(&self.cluster.zones.load());
        let secondaries: HashSet<Name> = all_secondary_zones(&zones).iter().map(|it| it.origin.clone()).collect();
        move |entry| {
            let (zone, state) = (&entry.zone, zones.state());
            let is_generated = || {
                ZoneKind::of_name(zone) == ZoneKind::List && state.is_managed(zone)
                    || state.tables().get::<CatalogZone>(&zone.to_string()).is_some()
                    || secondaries.contains(zone)
            };
            match (&entry.cause, entry.cause.made().map(|made| &made.source)) {
                (_, None) => !is_generated(),
                (_, Some(source)) if source.origin == EditOrigin::Transfer => false,
                (_, Some(source)) if source.kind.is_by_user() => true,
                // The nodes create zones from the files that they find.
                (Cause::Created(_), Some(it)) => it.who.is_empty() && !is_generated() && !state.is_managed(zone),
                _ => false,
            }
        }
    }

    /// One entry of the selected change.
    async fn find_entry(&self, selector: &Selector) -> Result<HistoryEntry, ApiError> {
        let may_be_by_user = self.user_change_test();
        let older_than = if let Selector::Number(number) = selector { number.checked_add(1) } else { None };
        let found = self.cluster.search_history(None, older_than, |number, entry| match selector {
            Selector::Newest => may_be_by_user(&entry).then_some(Some(entry)),
            Selector::Number(wanted) => Some((number == *wanted).then_some(entry)),
            Selector::Id(id) => (entry.change_id().as_ref() == Some(id)).then_some(Some(entry)),
            Selector::Set(id) => (entry.cause.made()?.source.set() == Some(id)).then_some(Some(entry)),
        });
        found.await?.flatten().ok_or_else(|| not_found(selector))
    }

    /// The selected change with all its entries.
    pub(super) async fn find_change(&self, selector: &Selector) -> Result<RecordedChange, ApiError> {
        let entry = self.find_entry(selector).await?;
        let (Some(id), Some(made)) = (entry.change_id(), entry.cause.made().cloned()) else {
            return Err(not_undone(format_args!(
                "this node got {} in bulk, so its history does not have the single changes; use `grapevine change list` on a node \
                 that was up at the time, or `grapevine zone rollback`",
                if entry.is_configuration() {
                    "the cluster's configuration".to_owned()
                } else if Caller::public_reader().may_list(&self.cluster.zones.load(), &entry.zone) {
                    format!("zone {}", entry.zone)
                } else {
                    // The client's permissions are not checked yet.
                    "the zone".to_owned()
                }
            )));
        };
        let change = RecordedChange { id, made, entries: Vec::new(), is_followed_by_gap: false, fetched: None };
        let Some(key) = entry.set_key() else { return Ok(RecordedChange { entries: vec![entry], ..change }) };
        let entries = self.cluster.entries_of_set(key, None).await?;
        let (may_be_by_user, made_ms) = (self.user_change_test(), change.made.hlc.wall_ms());
        let visit = |number, entry: HistoryEntry| match entry.at_ms < made_ms {
            true => entries.first().is_none_or(|(first, _)| number <= *first).then_some(false),
            false => (entry.cause.made().is_none() && may_be_by_user(&entry)).then_some(true),
        };
        let is_followed_by_gap = self.cluster.search_history(None, None, visit).await? == Some(true);
        let entries = entries.into_iter().map(|(_, entry)| entry).collect();
        Ok(RecordedChange { entries, is_followed_by_gap, ..change })
    }

    /// The entries that have applied an edit to the rows, if the edit was concurrent with the move of its records.
    pub(super) async fn late_removals_of(&self, entry: &HistoryEntry) -> Result<Vec<HistoryEntry>, ApiError> {
        let made = entry.cause.made().filter(|_| is_screened(&entry.zone));
        let Some(prefix) = made.map(|made| late_removal_set(&entry.zone, made.dot)) else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        let visit = |_, later: HistoryEntry| {
            if later.is_configuration() && later.cause.made()?.source.set().is_some_and(|set| set.starts_with(&prefix))
            {
                found.insert(0, later);
                return None;
            }
            (later.cause == entry.cause).then_some(())
        };
        self.cluster.search_history(None, None, visit).await?;
        Ok(found)
    }

    /// Answers [`OutlineChange`]. The other member treats an error like an unknown change.
    pub(crate) async fn outline_of_change(&self, id: Option<String>) -> Option<ChangeOutline> {
        if let Some(id) = id {
            return Some(self.find_change(&Selector::Id(id)).await.ok()?.outline());
        }
        let mut newest = self.find_change(&Selector::Newest).await.ok()?;
        while let Some(number) = self.made_after(&newest).await.ok()? {
            let later = self.find_change(&Selector::Number(number)).await.ok();
            newest = later.filter(|later| later.made.hlc > newest.made.hlc)?;
        }
        Some(newest.outline())
    }

    /// The number of a change that a user made after this one. After a partition, changes arrive in another order.
    async fn made_after(&self, change: &RecordedChange) -> Result<Option<u64>, ApiError> {
        let (may_be_by_user, made_ms) = (self.user_change_test(), change.made.hlc.wall_ms());
        let found = self.cluster.search_history(None, None, |number, entry| {
            let is_later = entry.cause.made().is_some_and(|made| made.hlc.wall_ms() > made_ms)
                && entry.change_id().as_ref() != Some(&change.id)
                && may_be_by_user(&entry);
            (is_later || entry.at_ms < made_ms).then_some(is_later.then_some(number))
        });
        Ok(found.await?.flatten())
    }

    /// The outlines of a change, by the names of the live members that have it.
    async fn outlines(&self, id: Option<String>) -> Vec<(String, ChangeOutline)> {
        let answers = self.cluster.members.ask_all(&*self.cluster.node_status().await, OutlineChange(id)).await;
        answers.replies.into_iter().filter_map(|(node, outline)| Some((node, outline?))).collect()
    }

    /// Refuses if this node or another member has a later change by a user. An undo without a number must not skip that one.
    pub(super) async fn check_is_newest(&self, change: &RecordedChange) -> Result<(), ApiError> {
        if let Some(number) = self.made_after(change).await? {
            return Err(not_undone(format_args!(
                "change {number} was made after the one that arrived here last; give the command a number from `grapevine change list`"
            )));
        }
        let is_later = |other: &ChangeOutline| other.id != change.id && other.made_ms > change.made.hlc.wall_ms();
        match self.outlines(None).await.into_iter().find(|(_, other)| is_later(other)) {
            None => Ok(()),
            Some((node, ChangeOutline { id, .. })) => Err(not_undone(format_args!(
                "the newest change on {node} is not the newest one here; give the command `--id {id}` for that one, or a number from \
                 `grapevine change list`"
            ))),
        }
    }

    /// The selected change, from a member if this node's history has nothing of it.
    pub(super) async fn find_or_fetch(&self, selector: &Selector) -> Result<RecordedChange, ApiError> {
        let (error, name) = match (self.find_change(selector).await, selector) {
            (Err(error), Selector::Id(id)) => (error, ChangeName::Id(id.clone())),
            (Err(error), Selector::Set(id)) => (error, ChangeName::Set(id.clone())),
            (found, Selector::Newest) => return self.newest_of_members(found.as_ref().ok()).await.map_or(found, Ok),
            (found, _) => return found,
        };
        self.fetch_change(name, None).await.ok_or(error)
    }

    /// The newest change of the other members, if it is later than this node's, and has arrived here in bulk.
    async fn newest_of_members(&self, own: Option<&RecordedChange>) -> Option<RecordedChange> {
        let outlines = self.outlines(None).await;
        let (node, ChangeOutline { id, made_ms, .. }) = outlines.iter().max_by_key(|(_, outline)| outline.made_ms)?;
        let is_later = own.is_none_or(|own| own.id != *id && own.made.hlc.wall_ms() < *made_ms);
        if !is_later || self.find_entry(&Selector::Id(id.clone())).await.is_ok() {
            return None;
        }
        self.fetch_change(ChangeName::Id(id.clone()), Some(node)).await
    }

    /// Fetches the change if this node lacks a part of it, or refuses. Returns a warning if that cannot be verified.
    pub(super) async fn complete(&self, change: &mut RecordedChange) -> Result<Option<String>, ApiError> {
        let checked = if change.fetched.is_some() { Ok(None) } else { self.check_is_complete(change).await };
        let Err(error) = checked else { return checked };
        let whole = self.fetch_change(ChangeName::Id(change.id.clone()), Some(&change.made.source.node)).await;
        *change = whole.ok_or(error)?;
        Ok(None)
    }

    async fn check_is_complete(&self, change: &RecordedChange) -> Result<Option<String>, ApiError> {
        let (author, node_status) = (&change.made.source.node, self.cluster.node_status().await);
        let is_single_edit =
            change.made.source.set().is_none() && !matches!(change.entries[0].cause, Cause::Created(_));
        // The author can have been replaced by a machine with its name, which has received only a part.
        let is_complete = *author == node_status.name && !change.is_followed_by_gap && !change.lacks_policy_edit();
        if is_single_edit || is_complete {
            return Ok(None);
        }
        let (own, others) = (change.outline(), self.outlines(Some(change.id.clone())).await);
        let incomplete = |node: &str| {
            not_undone(format_args!("this node's history has only a part of the change; run the command on {node}"))
        };
        match others.iter().find(|(node, _)| node == author) {
            Some((_, outline)) if outline.digest == own.digest => Ok(None),
            Some(_) => Err(incomplete(author)),
            None if change.is_followed_by_gap || change.lacks_policy_edit() => {
                Err(incomplete("a node that was up at the time"))
            }
            None => {
                Ok(Some(format!("{author}, which made the change, has not confirmed that this node has all of it")))
            }
        }
    }
}
