//! The jobs that refresh the addresses of ALIAS records. They write them into the zone, so secondaries without ALIAS
//! support serve them too.

use std::collections::{BTreeSet, HashSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use tokio::time::Instant;

use super::target::look;
use crate::alias::{AnsweredAddresses, TargetLook};
use crate::cluster::jobs::{Job, Owner};
use crate::cluster::{Cluster, CommandFailed};
use crate::cluster_state::ClusterSnapshot;
use crate::inquiry::ALIASES;
use crate::jobs::Limits;
use crate::node::{Command, Configure, Edit};
use crate::replica::{
    AliasNote, EditOrigin, EditSource, EntryEdit, NoteKind, addresses_at, alias_notes, catalog_notes, catalog_notes_of,
    following_edit, following_zones,
};
use crate::resolver::ResolverSlot;
use crate::zone::{Alias, Change, Name, Rdata, Record, RecordKey, RecordType, Zone, ZoneSet};

/// The maximum number of concurrent target lookups.
const MAX_LOOKS: usize = 64;
/// The bounds of the interval between lookups of a target, regardless of its TTL.
const LEAST_PAUSE: Duration = Duration::from_secs(5);
const MOST_PAUSE: Duration = Duration::from_secs(3600);
/// The retry interval after an inconclusive lookup.
const TRY_AGAIN: Duration = Duration::from_secs(10);
/// The minimum interval between two edits of one name.
const EDIT_EVERY: Duration = Duration::from_secs(60);
/// The TTL of the addresses in seconds, unless the alias has a lower one. So a change reaches clients soon.
const TTL: u32 = 60;
/// How many addresses the catalog records per alias, former ones included.
const REMEMBERED: usize = 600;

/// An alias with its zone.
type ZoneAlias = (Name, Alias);

/// Resolves the targets of aliases, and writes their addresses.
pub(crate) struct AliasJob {
    pub(crate) cluster: Cluster,
    pub(crate) resolver: Arc<ResolverSlot>,
    pub(crate) began: Instant,
}

/// The state that an alias's owner keeps.
#[derive(Clone, Debug, Default)]
pub(crate) struct FollowedAlias {
    answered: AnsweredAddresses,
    edited: Option<Instant>,
    /// The addresses that the name has after the last lookup.
    served: BTreeSet<IpAddr>,
    /// Why the last lookup found no addresses.
    problem: Option<&'static str>,
}

impl Job for AliasJob {
    type Key = ZoneAlias;
    type State = FollowedAlias;
    type Error = CommandFailed;
    const NAME: &'static str = "ALIAS update";
    const HAS_PUBLIC_ERRORS: bool = true;
    const LIMITS: Limits = Limits { total: MAX_LOOKS, per_lane: MAX_LOOKS };
    const CAPABILITY: Option<&'static str> = Some(ALIASES);

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<ZoneAlias> {
        aliases_in(zones).into_iter().collect()
    }

    fn owner(&self, (zone, alias): &ZoneAlias) -> Owner {
        Owner::hashed(&(zone, &alias.owner))
    }

    fn label((_, alias): &ZoneAlias) -> Option<String> {
        Some(alias.owner.to_string())
    }

    fn problem(state: &FollowedAlias) -> Option<String> {
        state.problem.map(str::to_owned)
    }

    /// Whether another edit has changed its addresses.
    fn has_changed(&self, (zone, alias): &ZoneAlias, state: &FollowedAlias, zones: &ClusterSnapshot) -> bool {
        zones.get(zone).is_some_and(|zone| addresses_of(zone, &alias.owner) != state.served)
    }

    async fn run(&self, (zone, alias): &ZoneAlias, state: &mut FollowedAlias) -> Result<Duration, CommandFailed> {
        let zones = ClusterSnapshot::clone(&self.cluster.zones.load());
        let found = look(&zones, &self.resolver, alias).await;
        let (pause, problem) = match &found {
            TargetLook::Addresses(_, ttl) => ((*ttl).clamp(LEAST_PAUSE, MOST_PAUSE), None),
            TargetLook::Silent => (TRY_AGAIN, Some("the lookup of its target fails")),
            TargetLook::Missing => (EDIT_EVERY / 2, Some("its target has no addresses")),
            TargetLook::Circular => (EDIT_EVERY / 2, Some("its target leads into a loop")),
        };
        state.problem = problem;
        Ok(self.apply(zone, alias, &found, state).await?.unwrap_or(pause).min(pause))
    }
}

impl AliasJob {
    /// Writes the result of a lookup. Returns the time to wait if it is too early to edit.
    async fn apply(
        &self,
        origin: &Name,
        alias: &Alias,
        found: &TargetLook,
        state: &mut FollowedAlias,
    ) -> Result<Option<Duration>, CommandFailed> {
        let zones = self.cluster.zones.load().zones().clone();
        let has_alias = |zone: &&Arc<Zone>| {
            zone.get(alias.owner.as_wire()).is_some_and(|node| node.alias().as_ref() == Some(alias))
        };
        let Some(zone) = zones.get(origin).filter(has_alias) else { return Ok(None) };
        let note = alias_notes(&zones, origin).remove(&alias.owner);
        let known: Vec<IpAddr> = note.as_ref().map(|note| note.addresses.clone()).unwrap_or_default();
        let texts = texts_about(&zones, origin, &alias.owner);
        let served: BTreeSet<IpAddr> = addresses_of(zone, &alias.owner);
        let own: BTreeSet<IpAddr> = served.iter().filter(|address| known.contains(address)).copied().collect();
        let now_s = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        // What is known about a former target says nothing about this one.
        let before = note.filter(|note| note.target == alias.target).map(|note| note.state);
        let looked = found.target(before, now_s);
        // After a split there are two results, and only this one stands.
        let kept = if texts.len() > 1 { BTreeSet::new() } else { own.clone() };
        let mut wanted = state.answered.wanted(&kept, found, looked, (self.began.elapsed(), now_s));
        if texts.len() > 1 && !matches!(found, TargetLook::Addresses(..)) {
            wanted = own.clone();
        }
        // Addresses that users have written replace those of the alias.
        let is_taken = |is_v4| served.iter().any(|address| address.is_ipv4() == is_v4 && !known.contains(address));
        let taken = [true, false].map(is_taken);
        wanted.retain(|address| !taken[usize::from(!address.is_ipv4())]);

        let changes = changes(zone, alias, &own, &wanted);
        let early = state.edited.map(|edited| EDIT_EVERY.saturating_sub(edited.elapsed())).unwrap_or_default();
        state.served = served.clone();
        if !changes.is_empty() && !own.is_empty() && early > Duration::ZERO && !taken.contains(&true) {
            return Ok(Some(early));
        }
        let is_news = before != Some(looked) || texts.len() > 1;
        if is_news || wanted.iter().any(|address| !known.contains(address)) {
            let former = known.iter().filter(|address| !wanted.contains(address)).copied();
            let addresses = wanted.iter().copied().chain(former).take(REMEMBERED).collect();
            let (zone, Alias { owner, target, .. }) = (origin.clone(), alias.clone());
            let add = vec![AliasNote { zone, owner, target, state: looked, addresses }.to_string()];
            replace_notes(&self.cluster, texts, add).await?;
        }
        if !changes.is_empty() {
            edit(&self.cluster, origin, &alias.target, changes).await?;
            state.edited = Some(Instant::now());
            state.served = served.difference(&own).chain(&wanted).copied().collect();
        }
        Ok(None)
    }
}

/// Removes the addresses of deleted aliases, and then the notes about them.
pub(crate) struct AliasCleanupJob(pub(crate) Cluster);

impl Job for AliasCleanupJob {
    /// A zone, and the name that had an alias.
    type Key = (Name, Name);
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "ALIAS cleanup";
    const HAS_PUBLIC_ERRORS: bool = true;
    const CAPABILITY: Option<&'static str> = Some(ALIASES);

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<(Name, Name)> {
        without_alias(zones).into_iter().map(|note| (note.zone, note.owner)).collect()
    }

    fn owner(&self, key: &(Name, Name)) -> Owner {
        Owner::hashed(key)
    }

    fn label((_, owner): &(Name, Name)) -> Option<String> {
        Some(owner.to_string())
    }

    async fn run(&self, (origin, owner): &(Name, Name), (): &mut ()) -> Result<Duration, CommandFailed> {
        let zones = self.0.zones.load().zones().clone();
        let (zone, texts) = (zones.get(origin), texts_about(&zones, origin, owner));
        let has_alias = zone.and_then(|zone| zone.get(owner.as_wire())?.alias()).is_some();
        if !has_alias && !texts.is_empty() {
            let noted = texts.iter().filter_map(|text| text.parse().ok()).flat_map(|note: AliasNote| note.addresses);
            let served = zone.map(|zone| addresses_of(zone, owner)).unwrap_or_default();
            let own = &served & &noted.collect();
            let changes: Vec<Change> = own.iter().map(|address| Change::Remove(key(owner, address))).collect();
            if !changes.is_empty() {
                edit(&self.0, origin, owner, changes).await?;
            }
            replace_notes(&self.0, texts, Vec::new()).await?;
        }
        Ok(Duration::from_millis(250))
    }
}

async fn replace_notes(cluster: &Cluster, remove: Vec<String>, add: Vec<String>) -> Result<(), CommandFailed> {
    let (edit, source) = (EntryEdit { kind: NoteKind::Alias, remove, add }, EditSource::new(EditOrigin::System));
    cluster.execute(Command::Configure(Configure { edit, source })).await.map(drop)
}

async fn edit(cluster: &Cluster, zone: &Name, target: &Name, changes: Vec<Change>) -> Result<(), CommandFailed> {
    let edit = Edit { zone: zone.clone(), changes, serial: None, source: following_edit(target) };
    cluster.execute(Command::Edit(edit)).await.map(drop)
}

/// All aliases in zones that the cluster edits. External zones are not modified.
fn aliases_in(zones: &ZoneSet) -> HashSet<ZoneAlias> {
    let with: Vec<&Arc<Zone>> = zones.iter().filter(|zone| zone.has_aliases() && !zone.is_hidden()).collect();
    if with.is_empty() {
        return HashSet::new();
    }
    let following = following_zones(zones);
    let own = with.into_iter().filter(|zone| !zone.is_signed() && !following.contains(zone.origin()));
    own.flat_map(|zone| zone.aliases().map(|alias| (zone.origin().clone(), alias))).collect()
}

/// The notes about names that have no alias any more.
fn without_alias(zones: &ZoneSet) -> Vec<AliasNote> {
    let notes = catalog_notes(zones, NoteKind::Alias).into_iter().filter_map(|text| text.parse::<AliasNote>().ok());
    let has_alias = |note: &AliasNote| {
        let node = zones.get(&note.zone).and_then(|zone| zone.get(note.owner.as_wire()));
        node.is_some_and(|node| node.alias().is_some())
    };
    notes.filter(|note| !has_alias(note)).collect()
}

/// The catalog's strings for one alias.
fn texts_about(zones: &ZoneSet, zone: &Name, owner: &Name) -> Vec<String> {
    let is_about = |text: &String| text.parse().is_ok_and(|note: AliasNote| note.owner == *owner);
    catalog_notes_of(zones, NoteKind::Alias, zone).into_iter().filter(is_about).collect()
}

fn addresses_of(zone: &Zone, owner: &Name) -> BTreeSet<IpAddr> {
    zone.get(owner.as_wire()).map(addresses_at).unwrap_or_default()
}

fn key(owner: &Name, address: &IpAddr) -> RecordKey {
    let (rtype, rdata) = match address {
        IpAddr::V4(address) => (RecordType::A, Rdata::new(address.octets().as_slice())),
        IpAddr::V6(address) => (RecordType::AAAA, Rdata::new(address.octets().as_slice())),
    };
    RecordKey { owner: owner.clone(), rtype, rdata }
}

/// The changes that replace a name's own addresses with the wanted ones.
fn changes(zone: &Zone, alias: &Alias, own: &BTreeSet<IpAddr>, wanted: &BTreeSet<IpAddr>) -> Vec<Change> {
    let ttl = alias.ttl.min(TTL);
    let gone = own.difference(wanted).map(|address| Change::Remove(key(&alias.owner, address)));
    let added = wanted.difference(own).map(|address| {
        let RecordKey { owner, rtype, rdata } = key(&alias.owner, address);
        Change::Add(Record { owner, rtype, ttl, rdata })
    });
    let node = zone.get(alias.owner.as_wire());
    let has_other_ttl = |rtype: &RecordType| {
        let stays = wanted.iter().any(|address| own.contains(address) && key(&alias.owner, address).rtype == *rtype);
        stays && node.and_then(|node| node.get(*rtype)).is_some_and(|rrset| rrset.ttl != ttl)
    };
    let retimed = [RecordType::A, RecordType::AAAA].into_iter().filter(has_other_ttl);
    let retimed = retimed.map(|rtype| Change::Ttl { owner: alias.owner.clone(), rtype, ttl });
    gone.chain(added).chain(retimed).collect()
}
