//! The inverse of one edit of records, for `undo` and `zone undo`.

use grapevine_control::api::{ApiError, Caller, not_undone};
use grapevine_control::cluster::blocking;
use grapevine_dns::master::rdata_to_text;
use grapevine_dns::zone::{Change, Name, Record, RecordKey, RecordType, RevertedEdit, Zone};
use grapevine_node::node::CommandError;
use grapevine_replication::migration::without_alias_addresses;
use grapevine_replication::{Cause, ChangeKind, EditTerms, HistoryEntry, Stamp, UnservedRecords, keep_changed_copies};

use super::later::drop_reverted;
use crate::history::state::HistoryFeature;

/// The most records in a warning.
const MAX_SHOWN: usize = 10;

impl HistoryFeature {
    /// Reverts the edit from one version of a zone to another. The second value is a warning.
    pub(super) async fn revert(
        &self,
        [before, after]: [Zone; 2],
        entry: &HistoryEntry,
        later: &[HistoryEntry],
        caller: &Caller,
    ) -> Result<(RevertedEdit, Option<String>), ApiError> {
        let zone = &before.origin().clone();
        if !before.has_same_name_set(&after) {
            return Err(not_undone(format!(
                "that edit changed the packed rules of {zone}; `grapevine allow` and `grapevine block` overrule single names"
            )));
        }
        let zones = self.cluster.zones.load().zones().clone();
        let now =
            without_alias_addresses(&zones, zones.get(zone).ok_or_else(|| CommandError::NoSuchZone(zone.clone()))?);
        let mut overrides = self.removed_by_adoption(&after).await?;
        // A name that has lost its alias, or has other addresses by now, was edited since.
        overrides.retain(|record| {
            now.get(record.owner.as_wire()).is_some_and(|it| it.alias().is_some() && it.get(record.rtype).is_none())
        });
        let UnservedRecords { added, removed } = self.unserved_records(entry).await?;
        let warning = lost_shadowed(&removed, &before).filter(|_| caller.may_read(&self.cluster.zones.load(), zone));
        let (mut edit, versions) =
            blocking(move || (now.reverted(&before, &after), [before.into(), after.into(), now])).await?;
        edit.changes.extend(overrides.into_iter().map(Change::Add));
        edit.stays.extend(drop_reverted(&mut edit.changes, later.iter()));
        let base = zones.get(&zone.without_view()).filter(|_| zone.has_view()).cloned();
        if let Some((source, base)) = entry.cause.made().map(|made| made.source.clone()).zip(base) {
            edit = blocking(move || keep_changed_copies(edit, &source, versions.each_ref().map(AsRef::as_ref), &base))
                .await?;
        }
        let unserved = added.into_iter().filter(|it| !edit.stays.contains(&(it.owner.clone(), it.rtype)));
        edit.changes.extend(unserved.map(Change::Remove));
        edit.changes = self.permissions.permitted(caller, zone, edit.changes)?;
        Ok((edit, warning))
    }

    /// The history has only served records, so the others come from the replica.
    async fn unserved_records(&self, entry: &HistoryEntry) -> Result<UnservedRecords, ApiError> {
        let HistoryEntry { zone, cause: Cause::Edit(made), .. } = entry else {
            return Ok(UnservedRecords::default());
        };
        let edit = Stamp { hlc: made.hlc, dot: made.dot };
        let zone = zone.clone();
        self.cluster.inspect(move |node| node.unserved_records(&zone, edit)).await
    }

    /// An undo that replaces records or a TTL conflicts with a concurrent replacement. In a policy zone, the records of an RRset are
    /// unrelated.
    pub(super) fn terms_of_undo(&self, zone: &Name, changes: &[Change]) -> EditTerms {
        if self.cluster.zones.load().state().is_managed(zone) {
            return EditTerms::default();
        }
        let mut terms = EditTerms::replacing(changes);
        let ttls = changes.iter().filter(|it| matches!(it, Change::Ttl { .. }));
        terms.whole.extend(ttls.filter_map(|it| it.owner().cloned().zip(it.rtype())));
        terms
    }

    /// The address records that an adoption took for those of aliases, if that edit led to this version. No earlier version has
    /// them, but a user may have written them at the primary.
    async fn removed_by_adoption(&self, after: &Zone) -> Result<Vec<Record>, ApiError> {
        if !after.has_aliases() {
            return Ok(Vec::new());
        }
        let visit = |_, entry: HistoryEntry| Some(entry).filter(|entry| entry.after == Some(after.serial()));
        let entry = self.cluster.search_history(Some(after.origin()), None, visit).await?;
        let entry = entry.filter(|entry| entry.kind() == Some(ChangeKind::AdoptedAliases));
        let removed = entry.iter().flat_map(|entry| &entry.delta).flat_map(|delta| &delta.removed);
        Ok(removed.filter(|record| [RecordType::A, RecordType::AAAA].contains(&record.rtype)).cloned().collect())
    }
}

/// The warning about the removed records that were shadowed before. If they were added again, they would be served.
fn lost_shadowed(removed: &[RecordKey], before: &Zone) -> Option<String> {
    let was_shadowed = |key: &&RecordKey| {
        let served = before.get(key.owner.as_wire()).filter(|it| it.rrsets().next().is_some() && !before.has(key));
        served.is_some_and(|it| key.rtype == RecordType::CNAME || it.get(RecordType::CNAME).is_some())
    };
    let text = |it: &RecordKey| format!("{} {} {}", it.owner, it.rtype, rdata_to_text(it.rtype, it.rdata.as_wire()));
    let lost = Vec::from_iter(removed.iter().filter(was_shadowed).take(MAX_SHOWN).map(text));
    (!lost.is_empty()).then(|| format!("the undo does not restore records that were shadowed: {}", lost.join(", ")))
}
