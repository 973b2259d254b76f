//! Compares a change with its neighbours in the history. Values alone do not show which change has written them.

use std::collections::BTreeSet;
use std::slice;

use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::tables::{Reversal, RowDelta, RowId};
use grapevine_control::api::{ApiError, not_undone};
use grapevine_dns::zone::{Change, Name, Record, RecordKey, RecordType, metazone_name};
use grapevine_replication::{ChangeKind, EditTerms, HistoryEntry, Standing, change_key};

use super::change::CLOCK_OFFSET_MS;
use super::plan::{Planner, rows_of};
use crate::history::state::HistoryFeature;

impl HistoryFeature {
    /// The entries of a zone for the changes of users after this one, without those that were undone and their undos.
    pub(super) async fn later_changes(
        &self,
        zone: &Name,
        change: &HistoryEntry,
    ) -> Result<Vec<HistoryEntry>, ApiError> {
        let (Some(made), id, mut later) = (change.cause.made(), change.change_id(), Vec::new()) else {
            return Ok(Vec::new());
        };
        let visit = |_, entry: HistoryEntry| {
            let is_past = entry.change_id() == id || entry.at_ms.saturating_add(CLOCK_OFFSET_MS) < made.hlc.wall_ms();
            let is_later = entry.kind().is_some_and(ChangeKind::is_by_user)
                && entry.cause.made().is_some_and(|it| it.hlc > made.hlc);
            later.extend((is_later && !is_past).then_some(entry));
            is_past.then_some(())
        };
        self.cluster.search_history(Some(zone), None, visit).await?;
        let key = |entry: &HistoryEntry| entry.change_id().map(change_key);
        let (keys, mut undone) = (BTreeSet::from_iter(later.iter().filter_map(key)), BTreeSet::new());
        // The newest comes first, so an undo that was undone cancels nothing.
        later.retain(|entry| {
            let undoes = entry.cause.made().and_then(|it| it.source.undoes()).filter(|it| keys.contains(it));
            let is_undone = key(entry).is_some_and(|it| undone.contains(&it));
            undone.extend(undoes.filter(|_| !is_undone));
            !is_undone && undoes.is_none()
        });
        Ok(later)
    }

    /// The rows of a change that a later one has reverted.
    pub(super) async fn reverted_rows(
        &self,
        rows: &RowDelta,
        change: &HistoryEntry,
    ) -> Result<BTreeSet<RowId>, ApiError> {
        let (later, zones) = (self.later_changes(&metazone_name(), change).await?, self.cluster.zones.load());
        let reverted = |later| rows.reverted_by(&rows_of(slice::from_ref(later)), zones.state().tables());
        Ok(later.iter().flat_map(reverted).collect())
    }
}

impl Planner<'_> {
    /// Refuses to revert a row that a later change has reverted, and another one has written again.
    pub(super) async fn check_rows_not_reverted(&self, reversals: &[Reversal]) -> Result<(), ApiError> {
        let Some(entry) = self.change.entries.last().filter(|_| !reversals.is_empty()) else { return Ok(()) };
        let reverted = self.shared.reverted_rows(self.rows, entry).await?;
        match reversals.iter().map(Reversal::id).find(|id| reverted.contains(id)) {
            Some(id) => Err(not_undone(format_args!(
                "later changes have reverted it, and written {id} again; undo the last of them"
            ))),
            None => Ok(()),
        }
    }

    /// The warning about the records that a deployment has declared, although they were there before it. No edit reverts that.
    pub(super) async fn adopted_records(&self, deployment: &HistoryEntry) -> Result<Option<String>, ApiError> {
        let all = self.shared.cluster.standings(&deployment.zone, None).await?;
        let ([_, added], dot) = (net_changes(deployment), deployment.cause.made().map(|made| made.dot));
        let is_adopted =
            |it: &&Standing| it.stamps.iter().any(|it| Some(it.dot) == dot) && !added.contains(&it.record.key());
        Ok(all.iter().find(is_adopted).map(|Standing { record, .. }| {
            format!(
                "records that the deployment has taken over stay declared, such as {} {}; remove and add them again, or a \
                 deployment without them removes them",
                record.owner, record.rtype
            )
        }))
    }

    /// The warning that a restored zone declares all its records, unless the history shows that none was added by hand.
    pub(super) async fn newly_declared(&self, deletion: &HistoryEntry) -> Result<Option<String>, ApiError> {
        if self.blocking_zones.contains(&deletion.zone) || deletion.zone == policy_zone() {
            return Ok(None);
        }
        let (zone, mut is_earlier) = (&deletion.zone, false);
        let visit = |_, entry: HistoryEntry| {
            is_earlier |= entry.cause == deletion.cause;
            let may_be_by_hand = entry.added > 0 && !is_deployment(&entry) && !entry.is_derived();
            (is_earlier && (may_be_by_hand || entry.before.is_none())).then(|| entry.first_content().is_some())
        };
        let was_declared = self.shared.cluster.search_history(Some(zone), None, visit).await? == Some(true);
        Ok((!was_declared).then(|| {
            format!(
                "records that were added by hand to {} return as declared ones; if you deploy the zone from a file, add them to it",
                zone.display_name()
            )
        }))
    }

    /// Whether the undo of a deployment returns to the declaration before it. That is not so if another deployment has followed, or if
    /// it restores records that may have been added by hand: as declared ones, the next deployment would remove them.
    pub(super) async fn restores_declaration(
        &self,
        zone: &Name,
        revert: &[Change],
        later: &[HistoryEntry],
    ) -> Result<bool, ApiError> {
        if later.iter().any(is_deployment) {
            return Ok(false);
        }
        let added = |change: &Change| if let Change::Add(record) = change { Some(record.key()) } else { None };
        let mut restored = BTreeSet::from_iter(revert.iter().filter_map(added));
        // The first content of a zone counts as declared. The author of a record that is older than the history is unknown.
        let visit = |_, entry: HistoryEntry| {
            let is_earlier = entry.cause.made().is_none_or(|made| made.hlc < self.change.made.hlc);
            let [_, added] = if is_earlier { net_changes(&entry) } else { Default::default() };
            if added.iter().filter(|key| restored.remove(key)).count() > 0 && !is_deployment(&entry) {
                return Some(false);
            }
            (restored.is_empty() || entry.before.is_none())
                .then(|| restored.is_empty() || entry.first_content().is_some())
        };
        Ok(self.shared.cluster.search_history(Some(zone), None, visit).await? == Some(true))
    }
}

/// Removes the parts of a revert that later changes have already made, and returns their RRsets.
pub(super) fn drop_reverted<'a>(
    revert: &mut Vec<Change>,
    later: impl Iterator<Item = &'a HistoryEntry>,
) -> BTreeSet<(Name, RecordType)> {
    let later = Vec::from_iter(later);
    let written = later.iter().flat_map(|entry| &entry.delta).flat_map(|delta| &delta.added);
    let ttls = BTreeSet::from_iter(written.map(|record| (&record.owner, record.rtype, record.ttl)));
    let (removed, added): (Vec<_>, Vec<_>) = later.iter().map(|entry| net_changes(entry).into()).unzip();
    let [removed, added] =
        [removed, added].map(|keys: Vec<BTreeSet<RecordKey>>| BTreeSet::from_iter(keys.into_iter().flatten()));
    let is_made = |change: &Change| match change {
        Change::Remove(key) => removed.contains(key),
        Change::Add(record) => added.contains(&record.key()),
        Change::Ttl { owner, rtype, ttl } => ttls.contains(&(owner, *rtype, *ttl)),
        _ => false,
    };
    let rrset = |change: &Change| change.owner().cloned().zip(change.rtype());
    let rrsets = BTreeSet::from_iter(revert.iter().filter(|it| is_made(it)).filter_map(rrset));
    // One half of a replacement would leave both records, or none.
    let replaced = &rrsets & &EditTerms::replacing(revert).whole;
    revert.retain(|it| !is_made(it) && rrset(it).is_none_or(|it| !replaced.contains(&it)));
    rrsets
}

fn is_deployment(entry: &HistoryEntry) -> bool {
    entry.cause.made().is_some_and(|made| made.hlc.is_declaring())
}

/// The records that an entry has removed and added, without those whose TTL it has changed.
fn net_changes(entry: &HistoryEntry) -> [BTreeSet<RecordKey>; 2] {
    let Some(delta) = &entry.delta else { return Default::default() };
    let [removed, added] =
        [&delta.removed, &delta.added].map(|records| BTreeSet::from_iter(records.iter().map(Record::key)));
    [&removed - &added, &added - &removed]
}
