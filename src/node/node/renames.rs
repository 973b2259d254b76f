//! Applies the changes that were concurrent with the renaming of a device to its present name.
//!
//! A rename removes the device's row, and replaces the references that it knows. The log has the removed row with its addresses,
//! which identify the device under any name, or without one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::blocking::{Blocking, BlockingChange, Holder, LateChanges, Reference};
use grapevine_configuration::devices::Device;
use grapevine_configuration::policy::{GroupMember, policy_zone};
use grapevine_configuration::tables::Tables;
use grapevine_dns::zone::RecordKey;
use grapevine_replication::{Batch, ClientRequest, EditSource, ZoneReplica};

use super::edits::Edits;
use super::state::NodeState;
use super::{Command, Part, Transaction};

/// How long after a merge the logs are searched. The metazone and the zone `rpz` arrive separately, and a repair can fail.
const SEARCH_TIME: Duration = Duration::from_secs(10);

/// The search for such changes.
#[derive(Debug, Default)]
pub(super) struct Renames {
    /// The number of merges in the metazone and in the zone `rpz`, when they were last counted.
    merges: Option<u64>,
    until: Duration,
}

/// The removal of a device's name, as an edit of one zone.
struct Rename<'r> {
    name: String,
    /// `None` if the device has lost its name.
    new_name: Option<String>,
    addresses: Vec<GroupMember>,
    batch: &'r Batch,
}

/// The log of the metazone or of the zone `rpz`, with its renames, the oldest first.
struct Search<'r> {
    zone: &'r ZoneReplica,
    renames: Vec<Rename<'r>>,
    tables: &'r Tables,
    /// The present name of each address that has one.
    names: &'r BTreeMap<GroupMember, String>,
}

impl Renames {
    /// The command that is needed now, if any.
    pub(super) fn follow(&mut self, state: &mut NodeState, edits: &mut Edits) -> Option<Command> {
        let merges = zones_of(state)?.iter().map(|zone| zone.merges()).sum();
        if self.merges.replace(merges) != Some(merges) {
            self.until = state.out.now().mono + SEARCH_TIME;
        }
        if state.out.now().mono >= self.until {
            return None;
        }
        let (blocking, tables) = (edits.blocking(state), state.tables().clone());
        let late = late_changes(zones_of(state)?, blocking, &tables);
        let request = Some(ClientRequest::of_set("rename", state.out.now().wall_ms));
        let source = EditSource { request, ..EditSource::system("groups and rules follow a renamed device") };
        let part =
            (late != LateChanges::default()).then(|| Part::Config(BlockingChange::FollowRenames(late).into()))?;
        Some(Command::Commit(Transaction::new(vec![part], source)))
    }
}

fn zones_of(state: &NodeState) -> Option<[&ZoneReplica; 2]> {
    Some([state.replica.metazone_zone(), state.replica.serving(&policy_zone())?])
}

fn late_changes([metazone, policy]: [&ZoneReplica; 2], blocking: &Blocking, tables: &Tables) -> LateChanges {
    let mut renames = [Vec::new(), Vec::new()];
    for batch in metazone.newest_batches() {
        // A rename counts once both of its edits have arrived.
        let Some(of_rules) = batch.source.request.as_ref().and_then(|it| policy.requested(it)) else { continue };
        let new_names = names_in(batch.adds.iter(), tables);
        for Device { name, addresses } in tables.rows_in(batch.removes.iter().map(|(key, _)| key)) {
            let new_name = addresses.first().and_then(|address| new_names.get(address)).cloned();
            for (renames, batch) in renames.iter_mut().zip([batch, of_rules]) {
                renames.push(Rename {
                    name: name.clone(),
                    new_name: new_name.clone(),
                    addresses: addresses.clone(),
                    batch,
                });
            }
        }
    }
    let named = BTreeMap::from_iter(
        blocking.devices.iter().flat_map(|it| it.marks().map(|address| (address, it.name.clone()))),
    );
    let (mut names, mut late) = (named.clone(), LateChanges::default());
    let renamed = renames[0].iter().filter(|it| it.new_name.is_some()).flat_map(|it| &it.addresses);
    for (address, name) in lost_names(metazone, renamed.filter(|it| !named.contains_key(it)).collect(), tables) {
        if named.values().all(|other| *other != name) {
            names.insert(address.clone(), name.clone());
            late.added.push(Reference { holder: Holder::Address(address), client: GroupMember::Device(name) });
        }
    }
    for (zone, mut renames) in [metazone, policy].into_iter().zip(renames).filter(|(_, it)| !it.is_empty()) {
        renames.reverse();
        Search { zone, renames, tables, names: &names }.add_to(&mut late);
    }
    let has_effect = |it: &Reference| match (&it.holder, &it.client) {
        (Holder::Group(group), _) => blocking.group(group).is_some(),
        (Holder::Address(address), client) => !named.contains_key(address) && matches!(client, GroupMember::Device(_)),
        (Holder::Rule(_), _) => true,
    };
    late.added.retain(has_effect);
    late.removed.retain(|it| !matches!(it.holder, Holder::Address(_)) && has_effect(it));
    late
}

/// The device name of each address in these records of the metazone.
fn names_in<'r>(records: impl Iterator<Item = &'r RecordKey>, tables: &Tables) -> BTreeMap<GroupMember, String> {
    records.filter_map(|key| tables.element_in::<Device, _>(key)).map(|(name, address)| (address, name)).collect()
}

/// The latest names of the nameless addresses for which all sides ended with a name. Each side has then removed that of another.
fn lost_names(metazone: &ZoneReplica, nameless: BTreeSet<&GroupMember>, tables: &Tables) -> Vec<(GroupMember, String)> {
    let mut last_edits = BTreeMap::<GroupMember, Vec<(&Batch, Option<String>)>>::new();
    for batch in metazone.newest_batches().take_while(|_| !nameless.is_empty()) {
        let added = names_in(batch.adds.iter(), tables);
        let edited = names_in(batch.named_records(), tables).into_keys();
        for address in edited.filter(|it| nameless.contains(it)) {
            let (name, edits) = (added.get(&address).cloned(), last_edits.entry(address).or_default());
            if edits.iter().all(|(later, _)| later.is_concurrent_with(batch)) {
                edits.push((batch, name));
            }
        }
    }
    last_edits.retain(|_, edits| edits.len() > 1 && edits.iter().all(|(_, name)| name.is_some()));
    let latest = |edits: Vec<(&Batch, _)>| edits.into_iter().max_by_key(|(batch, _)| (batch.hlc, batch.dot))?.1;
    last_edits.into_iter().filter_map(|(address, edits)| Some((address, latest(edits)?))).collect()
}

impl Search<'_> {
    fn add_to(&self, late: &mut LateChanges) {
        let renaming = BTreeSet::from_iter(self.renames.iter().map(|it| it.batch.dot));
        let mut by_name = BTreeMap::<&String, Vec<&Rename<'_>>>::new();
        self.renames.iter().for_each(|it| by_name.entry(&it.name).or_default().push(it));
        for batch in self.zone.newest_batches() {
            // The first rename that the batch has not seen, unless its own side had renamed that device too, and not back.
            let missed = |it: &Reference| {
                let GroupMember::Device(name) = &it.client else { return None };
                let renames = by_name.get(name)?;
                let missed = renames.iter().find(|it| it.batch.is_concurrent_with(batch))?;
                let is_own =
                    |it: &&Rename<'_>| !it.batch.is_concurrent_with(batch) && it.batch.is_concurrent_with(missed.batch);
                let has_returned = |it: &Rename<'_>| {
                    it.new_name.as_ref() == Some(name) && it.addresses == missed.addresses && is_own(&it)
                };
                let is_unused = || self.names.values().all(|other| other != name);
                (!renames.iter().any(is_own) || self.renames.iter().any(has_returned) && is_unused()).then_some(*missed)
            };
            for (key, reference) in batch.adds.iter().filter_map(|key| Some((key, Reference::of(key, self.tables)?))) {
                let Some(rename) = missed(&reference) else { continue };
                let (successors, both) = (self.successors(rename), [batch, rename.batch]);
                let is_shared = self.is_shared(&reference, both);
                let mut removals = self.after([batch]).flat_map(|it| &it.removes);
                let mut additions = self.after(both).flat_map(|it| &it.adds);
                let is_due = match is_shared {
                    true => {
                        !removals.any(|(other, _)| other == key)
                            && !additions.any(|it| self.refers(it, &reference.holder, &successors))
                    }
                    false => self.zone.is_only_from(key, batch.dot),
                };
                if is_due
                    && !successors.contains(&reference.client)
                    && !self.is_removed_since(both, &reference.holder, &successors)
                {
                    late.added.extend(successors.into_iter().map(|client| Reference { client, ..reference.clone() }));
                    late.removed.extend((!is_shared).then_some(reference));
                }
            }
            let removed = batch.removes.iter().filter(|_| !renaming.contains(&batch.dot));
            for reference in removed.filter_map(|(key, _)| Reference::of(key, self.tables)) {
                let rename = missed(&reference).or_else(|| self.rival(&reference, batch));
                late.removed.extend(rename.into_iter().flat_map(|it| self.copies(it, &reference.holder, batch)));
            }
        }
    }

    /// The references that only this batch has added, and that still exist.
    fn standing<'b>(&'b self, batch: &'b Batch) -> impl Iterator<Item = Reference> {
        batch
            .adds
            .iter()
            .filter_map(|key| Reference::of(key, self.tables).filter(|_| self.zone.is_only_from(key, batch.dot)))
    }

    /// Whether the side of a rename has added the same reference as a batch, for another device that has taken the name.
    fn is_shared(&self, reference: &Reference, [batch, rename]: [&Batch; 2]) -> bool {
        let mut added = self.after([rename]).filter(|it| it.is_concurrent_with(batch)).flat_map(|it| &it.adds);
        added.any(|key| Reference::of(key, self.tables).as_ref() == Some(reference))
    }

    /// The batches that have seen all of these.
    fn after<'b, const N: usize>(&'b self, batches: [&'b Batch; N]) -> impl Iterator<Item = &'b Arc<Batch>> {
        self.zone.newest_batches().filter(move |it| batches.iter().all(|seen| it.deps.contains(seen.dot)))
    }

    /// Whether a record is the reference of a holder to one of these clients.
    fn refers(&self, key: &RecordKey, holder: &Holder, clients: &BTreeSet<GroupMember>) -> bool {
        Reference::of(key, self.tables).is_some_and(|it| it.holder == *holder && clients.contains(&it.client))
    }

    /// Whether an edit that had seen these batches has removed one of these clients, so that a repair must not be repeated.
    fn is_removed_since(&self, batches: [&Batch; 2], holder: &Holder, clients: &BTreeSet<GroupMember>) -> bool {
        self.after(batches).flat_map(|it| &it.removes).any(|(key, _)| self.refers(key, holder, clients))
    }

    /// The rename on the other side, if both sides have renamed a device, and a batch removes the reference that its own side wrote.
    fn rival(&self, reference: &Reference, removal: &Batch) -> Option<&Rename<'_>> {
        let has_written = |it: &&Rename<'_>| {
            removal.deps.contains(it.batch.dot)
                && it.batch.adds.iter().any(|key| Reference::of(key, self.tables).as_ref() == Some(reference))
        };
        let own = self.renames.iter().rfind(has_written)?;
        self.renames.iter().find(|it| it.addresses == own.addresses && it.batch.is_concurrent_with(removal))
    }

    /// The present name of a renamed device, or its addresses if it has none.
    fn successors(&self, rename: &Rename<'_>) -> BTreeSet<GroupMember> {
        let successor =
            |it: &GroupMember| self.names.get(it).map_or(it.clone(), |name| GroupMember::Device(name.clone()));
        rename.addresses.iter().map(successor).collect()
    }

    /// The references that renames have added for a device, although a concurrent batch has removed the one with its former name.
    fn copies(&self, rename: &Rename<'_>, holder: &Holder, removal: &Arc<Batch>) -> Vec<Reference> {
        let successors = self.successors(rename);
        let is_copy = |it: &Reference| it.holder == *holder && successors.contains(&it.client);
        let former = GroupMember::Device(rename.name.clone());
        let is_kept = |key: &RecordKey| {
            Reference::of(key, self.tables)
                .is_some_and(|it| is_copy(&it) || it.holder == *holder && it.client == former)
        };
        let concurrent =
            self.renames.iter().filter(|it| it.batch.is_concurrent_with(removal) && self.successors(it) == successors);
        let copies = concurrent.flat_map(|it| self.standing(it.batch)).filter(is_copy);
        let later = self.after([removal]).filter(|it| it.is_concurrent_with(rename.batch));
        if later.chain([removal]).flat_map(|it| &it.adds).any(is_kept) { Vec::new() } else { copies.collect() }
    }
}
