//! Translates an edit of the TXT records that stand for rows into the changes that commands make, so that it has their checks.

use std::collections::{BTreeMap, BTreeSet};

use super::change::{BlockingChange, GroupClients};
use super::config::ListPurpose;
use super::group_member::GroupMember;
use super::tables::Subscription;
use crate::cluster_state::{ClusterChange, EntryChange};
use crate::tables::{IgnoredRecord, Kind, RowChange, Tables};
use crate::zone::Change;

/// The changes of the configuration for an edit of rows that only the tables define.
pub fn translate_edit(tables: &Tables, edit: &[Change]) -> Result<Vec<ClusterChange>, Vec<IgnoredRecord>> {
    let ([before, after], mut changes) = (tables.edit_policy_records(edit)?, Vec::new());
    for (name, list) in differences(&before.lists, &after.lists) {
        let Some(Subscription { source, is_allowlist, groups, hours, .. }) = list.cloned() else {
            changes.push(BlockingChange::RemoveList(name));
            continue;
        };
        let purpose = if is_allowlist { ListPurpose::Allow } else { ListPurpose::Block };
        changes.push(BlockingChange::SetList { name: name.clone(), source, purpose, groups, hours });
        // No record says that a list is disabled.
        let is_off = tables.get::<Subscription>(&name).is_some_and(|list| list.is_off);
        changes.extend(is_off.then_some(BlockingChange::SwitchList { name, is_off }));
    }
    for (name, group) in differences(&before.groups, &after.groups) {
        let Some((old, new)) = before.groups.get(&name).zip(group) else {
            changes.push(BlockingChange::RemoveGroup(name));
            continue;
        };
        let clients =
            GroupClients::But { add: only_in(&new.clients, &old.clients), remove: only_in(&old.clients, &new.clients) };
        let exempt = Some(new.is_exempt).filter(|it| *it != old.is_exempt);
        changes.push(BlockingChange::SetGroup { name, clients, exempt, moves_clients: true });
    }
    let rows = [row_changes(&before.devices, &after.devices), row_changes(&before.pauses, &after.pauses)].concat();
    let rows = (!rows.is_empty()).then(|| EntryChange::Rows(rows).into());
    Ok(changes.into_iter().map(ClusterChange::from).chain(rows).collect())
}

/// The keys whose rows differ, each with its new row.
fn differences<'r, K: PartialEq>(
    before: &BTreeMap<String, K>,
    after: &'r BTreeMap<String, K>,
) -> Vec<(String, Option<&'r K>)> {
    let keys = before.keys().chain(after.keys().filter(|key| !before.contains_key(*key)));
    keys.filter(|key| before.get(*key) != after.get(*key)).map(|key| (key.clone(), after.get(key))).collect()
}

fn row_changes<K: Kind + PartialEq>(before: &BTreeMap<String, K>, after: &BTreeMap<String, K>) -> Vec<RowChange> {
    let change = |(key, row): (String, Option<&K>)| row.map_or_else(|| RowChange::discard::<K>(&key), RowChange::put);
    differences(before, after).into_iter().map(change).collect()
}

fn only_in(these: &[GroupMember], others: &[GroupMember]) -> Vec<GroupMember> {
    let others = BTreeSet::from_iter(others);
    these.iter().filter(|client| !others.contains(client)).cloned().collect()
}
