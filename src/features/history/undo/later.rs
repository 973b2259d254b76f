//! Compares a change with its neighbours in the history. Values alone do not show which change has written them.

use std::collections::BTreeSet;
use std::slice;

use super::change::CLOCK_OFFSET_MS;
use super::plan::{Planner, rows_of};
use crate::admin::{ApiError, not_undone};
use crate::node::{Inspection, InspectionResult};
use crate::replica::{ChangeKind, HistoryEntry, Standing, change_key};
use crate::tables::Reversal;
use crate::zone::{Change, Name, Record, RecordKey, catalog_name};

impl Planner<'_> {
    /// The entries of a zone for the later changes of users, without those that were undone and their undos.
    pub(super) async fn later_changes(&self, zone: &Name) -> Result<Vec<HistoryEntry>, ApiError> {
        let (made, mut later) = (&self.change.made, Vec::new());
        let visit = |_, entry: HistoryEntry| {
            let is_past = entry.change_id().as_ref() == Some(&self.change.id)
                || entry.at_ms.saturating_add(CLOCK_OFFSET_MS) < made.hlc.wall_ms();
            let is_later = entry.kind().is_some_and(ChangeKind::is_by_user)
                && entry.cause.made().is_some_and(|it| it.hlc > made.hlc);
            later.extend((is_later && !is_past).then_some(entry));
            is_past.then_some(())
        };
        self.shared.cluster.search_history(Some(zone), None, visit).await?;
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

    /// Refuses to revert a row that a later change has reverted, and another one has written again.
    pub(super) async fn check_rows_not_reverted(&self, reversals: &[Reversal]) -> Result<(), ApiError> {
        let later = if reversals.is_empty() { Vec::new() } else { self.later_changes(&catalog_name()).await? };
        let zones = self.shared.cluster.zones.load();
        let reverted =
            later.iter().flat_map(|it| self.rows.reverted_by(&rows_of(slice::from_ref(it)), zones.state().tables()));
        let reverted = BTreeSet::from_iter(reverted);
        match reversals.iter().map(Reversal::id).find(|id| reverted.contains(id)) {
            Some(id) => Err(not_undone(format_args!(
                "later changes have reverted it, and written {id} again; undo the last of them"
            ))),
            None => Ok(()),
        }
    }

    /// The warning about the records that a deployment has declared, although they were there before it. No edit reverts that.
    pub(super) async fn adopted_records(&self, deployment: &HistoryEntry) -> Result<Option<String>, ApiError> {
        let question = Inspection::Standings { zone: deployment.zone.clone(), owner: None };
        let InspectionResult::Standings(all) = self.shared.cluster.inspect(question).await? else { return Ok(None) };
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

    /// Whether the undo of a deployment returns to the declaration before it. That is not so if another deployment has followed, or if
    /// it restores records that may have been added by hand: as declared ones, the next deployment would remove them.
    pub(super) async fn restores_declaration(
        &self,
        zone: &Name,
        revert: &[Change],
        later: &[HistoryEntry],
    ) -> Result<bool, ApiError> {
        let is_deployment = |entry: &HistoryEntry| entry.cause.made().is_some_and(|made| made.hlc.is_declaring());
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

/// The RRsets in which later changes have already made a part of this revert.
pub(super) fn reverted_by<'a>(revert: &[Change], later: impl Iterator<Item = &'a HistoryEntry>) -> BTreeSet<String> {
    let (removed, added): (Vec<_>, Vec<_>) = later.map(|entry| net_changes(entry).into()).unzip();
    let [removed, added] =
        [removed, added].map(|keys: Vec<BTreeSet<RecordKey>>| BTreeSet::from_iter(keys.into_iter().flatten()));
    let repeated = revert.iter().filter_map(|change| match change {
        Change::Remove(key) => removed.get(key),
        Change::Add(record) => added.get(&record.key()),
        _ => None,
    });
    repeated.map(|key| format!("{} {}", key.owner, key.rtype)).collect()
}

/// The records that an entry has removed and added, without those whose TTL it has changed.
fn net_changes(entry: &HistoryEntry) -> [BTreeSet<RecordKey>; 2] {
    let Some(delta) = &entry.delta else { return Default::default() };
    let [removed, added] =
        [&delta.removed, &delta.added].map(|records| BTreeSet::from_iter(records.iter().map(Record::key)));
    [&removed - &added, &added - &removed]
}
