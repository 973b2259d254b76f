//! Applies the changes of groups and rules that were concurrent with the renaming of a device to its new name.
//!
//! A rename removes the device's row, and replaces the references that it knows. The log has the removed row with its addresses,
//! which identify the device under any name, or without one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::edits::Edits;
use super::state::NodeState;
use super::{Command, Part, Transaction};
use crate::blocking::{Blocking, BlockingChange, GroupMember, LateChanges, Reference, policy_zone};
use crate::replica::{Batch, ClientRequest, EditSource, ZoneReplica};
use crate::tables::Tables;
use crate::zone::RecordKey;

/// The state of the catalog and of the zone `rpz` at the last check.
#[derive(Debug, Default)]
pub(super) struct Renames {
    versions: [[u8; 8]; 2],
    merges: Option<u64>,
}

/// The removal of a device's name.
struct Rename<'r> {
    addresses: Vec<GroupMember>,
    /// Its edits of the catalog and of the zone `rpz`.
    batches: [&'r Arc<Batch>; 2],
}

impl Renames {
    /// The command that is needed since the last call, if any.
    pub(super) fn follow(&mut self, state: &mut NodeState, edits: &mut Edits) -> Option<Command> {
        let versions = [state.replica.catalog_snapshot(), state.replica.serving(&policy_zone())?.snapshot()]
            .map(|it| it.version());
        if std::mem::replace(&mut self.versions, versions) == versions {
            return None;
        }
        let (blocking, tables) = (edits.blocking(state), state.tables().clone());
        let zones = [state.replica.get(state.replica.catalog_id())?, state.replica.serving(&policy_zone())?];
        let (unknown, merges) = (blocking.unknown_devices(zones[1].snapshot()), zones[0].merges() + zones[1].merges());
        if self.merges.replace(merges) == Some(merges) && unknown.is_empty() {
            return None;
        }
        let renames = renames_in(zones, &tables);
        let newest = |name: String| Some((name.clone(), renames.get(&name)?.first()?.addresses.clone()));
        let late = LateChanges {
            renamed: unknown.into_iter().filter_map(newest).collect(),
            removed: (0..2)
                .flat_map(|part| overridden_removals(zones[part], part, &renames, blocking, &tables))
                .collect(),
        };
        if late == LateChanges::default() {
            return None;
        }
        // The edit can fail.
        *self = Renames::default();
        let request = Some(ClientRequest::of_set("rename", state.out.now().wall_ms));
        let source = EditSource { request, ..EditSource::system("groups and rules follow a renamed device") };
        Some(Command::Commit(Transaction::new(vec![Part::Config(BlockingChange::FollowRenames(late).into())], source)))
    }
}

/// The renames of which both edits are in the logs, by the former name. The newest comes first.
fn renames_in<'r>([catalog, policy]: [&'r ZoneReplica; 2], tables: &Tables) -> BTreeMap<String, Vec<Rename<'r>>> {
    let mut renames = BTreeMap::<String, Vec<Rename<'r>>>::new();
    for batch in catalog.newest_batches() {
        let Some((of_rules, _)) = batch.source.request.as_ref().and_then(|it| policy.requested(it)) else { continue };
        for (name, addresses) in tables.devices_in(batch.removes.iter().map(|(key, _)| key)) {
            renames.entry(name).or_default().push(Rename { addresses, batches: [batch, of_rules] });
        }
    }
    renames
}

/// The references that a rename has added in place of those that a concurrent edit has removed.
fn overridden_removals(
    zone: &ZoneReplica,
    part: usize,
    renames: &BTreeMap<String, Vec<Rename<'_>>>,
    blocking: &Blocking,
    tables: &Tables,
) -> Vec<Reference> {
    let mut removals = BTreeMap::<&RecordKey, Vec<&Arc<Batch>>>::new();
    for batch in zone.newest_batches().filter(|_| !renames.is_empty()) {
        batch.removes.iter().for_each(|(key, _)| removals.entry(key).or_default().push(batch));
    }
    let mut overridden = Vec::new();
    for (key, batches) in removals.into_iter().filter(|(_, batches)| batches.len() > 1) {
        let Some(Reference { holder, client: GroupMember::Device(name) }) = Reference::of(key, tables) else {
            continue;
        };
        let renames = renames.get(&name).map_or(&[][..], Vec::as_slice);
        let renaming = BTreeSet::from_iter(renames.iter().map(|rename| rename.batches[part].dot));
        for Rename { addresses, batches: parts } in renames {
            let is_device = |it: &GroupMember| blocking.marks_of(it).iter().any(|it| addresses.contains(it));
            let successor =
                |key: &RecordKey| Reference::of(key, tables).filter(|it| it.holder == holder && is_device(&it.client));
            let is_removal = |other: &&Arc<Batch>| {
                let is_concurrent = !renaming.contains(&other.dot) && other.is_concurrent_with(parts[part]);
                is_concurrent && !other.adds.iter().any(|key| successor(key).is_some())
            };
            if batches.iter().any(is_removal) {
                let added = parts[part].adds.iter().filter(|key| zone.is_only_from(key, parts[part].dot));
                overridden.extend(added.filter_map(successor));
            }
        }
    }
    overridden
}
