//! Keeps the addresses of names with ALIAS records. One member follows each alias for all, and writes what it finds into the zone, so
//! every server answers with it, also those that do not know such records.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::target::look;
use crate::alias::{AnsweredAddresses, TargetLook};
use crate::cluster_state::ClusterSnapshot;
use crate::inquiry::{ALIASES, Inquiry, Reply};
use crate::node::{Command, Configure, Edit, NodeStatus};
use crate::ports::{CommandRequest, OutgoingInquiry, Published, RecentStatus, StatusHandle};
use crate::rendezvous::choose_member;
use crate::replica::{
    AliasNote, EditOrigin, EditSource, EntryEdit, Observation, addresses_at, alias_notes, following_edit,
    following_zones, observations, observations_of,
};
use crate::resolver::ResolverSlot;
use crate::zone::{Alias, Change, Name, Rdata, Record, RecordKey, RecordType, Zone, ZoneSet};

/// How often the node looks for work.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The most targets that are looked up at once.
const MAX_LOOKS: usize = 64;
/// The bounds of the time between two looks at a target, whatever its TTL.
const LEAST_PAUSE: Duration = Duration::from_secs(5);
const MOST_PAUSE: Duration = Duration::from_secs(3600);
/// How soon a target is looked up again if nobody can tell.
const TRY_AGAIN: Duration = Duration::from_secs(10);
/// The least time between two edits of one name.
const EDIT_EVERY: Duration = Duration::from_secs(60);
/// The TTL of the addresses in seconds, unless the alias has a lower one. So a change reaches clients soon.
const TTL: u32 = 60;
/// How many addresses the catalog remembers of one alias, former ones included.
const REMEMBERED: usize = 600;
/// How long it is believed whether a member knows aliases, and how long its answer may take.
const ABILITY_AGE: Duration = Duration::from_secs(60);
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// Follows the aliases.
#[derive(Clone)]
pub struct AliasFollower {
    /// The zones that are served.
    pub zones: Arc<Published>,
    /// The node's status.
    pub status_handle: StatusHandle,
    /// Receives commands for the node.
    pub commands: mpsc::Sender<CommandRequest>,
    /// Receives inquiries for other members.
    pub members: mpsc::Sender<OutgoingInquiry>,
    /// Looks up the targets.
    pub resolver: Arc<ResolverSlot>,
}

/// An alias with its zone.
type ZoneAlias = (Name, Alias);

/// An alias that this node follows.
#[derive(Clone, Debug)]
struct FollowedAlias {
    next: Instant,
    is_running: bool,
    answered: AnsweredAddresses,
    edited: Option<Instant>,
    /// The addresses that the name has after the last look.
    served: BTreeSet<IpAddr>,
}

/// The members that know aliases, and when they said so.
type AbleMembers = HashMap<String, (bool, Instant)>;

impl AliasFollower {
    /// Runs until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let mut followed = HashMap::<ZoneAlias, FollowedAlias>::new();
        let (mut members, mut able, began) =
            (RecentStatus::new(self.status_handle.clone()), AbleMembers::new(), Instant::now());
        let (mut running, mut seen, mut aliases) = (JoinSet::new(), None, HashSet::<ZoneAlias>::new());
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                Some(looked) = running.join_next(), if !running.is_empty() => {
                    if let Ok((alias, state)) = looked && followed.contains_key(&alias) {
                        followed.insert(alias, state);
                        // The zone may have changed during the look.
                        seen = None;
                    }
                }
                () = sleep(LOOK_EVERY) => {}
            }
            let (zones, generation) = {
                let published = self.zones.load();
                (published.zones().clone(), published.generation())
            };
            let mut left = false;
            if seen != Some(generation) {
                aliases = aliases_in(&zones);
                // Somebody else has changed its addresses.
                let is_changed = |(zone, alias): &ZoneAlias, state: &FollowedAlias| {
                    zones.get(zone).is_some_and(|zone| addresses_of(zone, &alias.owner) != state.served)
                };
                let changed = followed.iter_mut().filter(|(alias, state)| is_changed(alias, state));
                changed.for_each(|(_, state)| state.next = Instant::now());
                left = !observations(&zones, Observation::Alias).is_empty();
                seen = Some(generation);
            }
            if aliases.is_empty() && followed.is_empty() && !left {
                continue;
            }
            let node_status = members.get().await;
            self.ask_members(&node_status, &mut able).await;
            let is_mine = |zone: &Name, owner: &Name| {
                let knowing = node_status
                    .names_alive()
                    .filter(|name| *name == node_status.name || able.get(*name).is_some_and(|it| it.0));
                choose_member(&(zone, owner), knowing) == Some(&node_status.name)
            };
            followed.retain(|alias, state| {
                state.is_running || aliases.contains(alias) && is_mine(&alias.0, &alias.1.owner)
            });
            for (zone, alias) in &aliases {
                if is_mine(zone, &alias.owner) {
                    let new = || FollowedAlias {
                        next: Instant::now(),
                        is_running: false,
                        answered: AnsweredAddresses::default(),
                        edited: None,
                        served: BTreeSet::new(),
                    };
                    followed.entry((zone.clone(), alias.clone())).or_insert_with(new);
                }
            }
            if left {
                for note in without_alias(&zones).into_iter().filter(|note| is_mine(&note.zone, &note.owner)) {
                    self.remove(&zones, &note).await;
                }
            }
            let now = Instant::now();
            for (alias, state) in followed.iter_mut().filter(|(_, state)| !state.is_running && state.next <= now) {
                if running.len() >= MAX_LOOKS {
                    break;
                }
                state.is_running = true;
                let (follower, alias, state) = (self.clone(), alias.clone(), state.clone());
                running.spawn(async move {
                    let state = follower.follow(&alias, state, began).await;
                    (alias, state)
                });
            }
        }
    }

    /// Finds out which members know aliases. An earlier release would not follow them. Members without a report are asked.
    async fn ask_members(&self, node_status: &NodeStatus, able: &mut AbleMembers) {
        let alive: HashSet<&str> = node_status.names_alive().collect();
        let is_alive = |name: &str| alive.contains(name);
        able.retain(|name, (_, since)| is_alive(name) && since.elapsed() < ABILITY_AGE);
        for member in node_status.members.iter().filter(|member| !member.this_node && is_alive(&member.name)) {
            if let Some(report) = &member.report {
                able.insert(member.name.clone(), (report.has(ALIASES), Instant::now()));
            }
            if able.contains_key(&member.name) {
                continue;
            }
            let (reply, answer) = oneshot::channel();
            if self.members.send((member.gossip, Inquiry::Abilities, reply)).await.is_err() {
                return;
            }
            let is_able = match timeout(ANSWER_TIME, answer).await {
                Ok(Ok(Ok(Reply::Abilities(known)))) => known.iter().any(|known| known == ALIASES),
                _ => false,
            };
            able.insert(member.name.clone(), (is_able, Instant::now()));
        }
    }

    /// Looks up the target of an alias, and gives the name its addresses.
    async fn follow(&self, (zone, alias): &ZoneAlias, mut state: FollowedAlias, began: Instant) -> FollowedAlias {
        let zones = ClusterSnapshot::clone(&self.zones.load());
        let found = look(&zones, &self.resolver, alias).await;
        let pause = match &found {
            TargetLook::Addresses(_, ttl) => (*ttl).clamp(LEAST_PAUSE, MOST_PAUSE),
            TargetLook::Silent => TRY_AGAIN,
            TargetLook::Missing | TargetLook::Circular => EDIT_EVERY / 2,
        };
        let wait = self.apply(zone, alias, &found, &mut state, began).await;
        (state.next, state.is_running) = (Instant::now() + wait.unwrap_or(pause).min(pause), false);
        state
    }

    /// Writes what follows from a look. Returns how long to wait if it is too early for that.
    async fn apply(
        &self,
        origin: &Name,
        alias: &Alias,
        found: &TargetLook,
        state: &mut FollowedAlias,
        began: Instant,
    ) -> Option<Duration> {
        let zones = self.zones.load().zones().clone();
        let zone = zones.get(origin)?;
        zone.get(alias.owner.as_wire()).filter(|node| node.alias().as_ref() == Some(alias))?;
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
        let mut wanted = state.answered.wanted(&kept, found, looked, (began.elapsed(), now_s));
        if texts.len() > 1 && !matches!(found, TargetLook::Addresses(..)) {
            wanted = own.clone();
        }
        // Addresses that people have written replace those of the alias.
        let is_taken = |is_v4| served.iter().any(|address| address.is_ipv4() == is_v4 && !known.contains(address));
        let taken = [true, false].map(is_taken);
        wanted.retain(|address| !taken[usize::from(!address.is_ipv4())]);

        let changes = changes(zone, alias, &own, &wanted);
        let early = state.edited.map(|edited| EDIT_EVERY.saturating_sub(edited.elapsed())).unwrap_or_default();
        state.served = served.clone();
        if !changes.is_empty() && !own.is_empty() && early > Duration::ZERO && !taken.contains(&true) {
            return Some(early);
        }
        let is_news = before != Some(looked) || texts.len() > 1;
        if is_news || wanted.iter().any(|address| !known.contains(address)) {
            let former = known.iter().filter(|address| !wanted.contains(address)).copied();
            let addresses = wanted.iter().copied().chain(former).take(REMEMBERED).collect();
            let (zone, Alias { owner, target, .. }) = (origin.clone(), alias.clone());
            let add = vec![AliasNote { zone, owner, target, state: looked, addresses }.to_string()];
            self.configure(texts, add).await?;
        }
        if !changes.is_empty() {
            state.edited = Some(Instant::now());
            self.edit(origin, &alias.target, changes).await?;
            state.served = served.difference(&own).chain(&wanted).copied().collect();
        }
        None
    }

    /// Removes the addresses of an alias that is gone, and then the note about them.
    async fn remove(&self, zones: &ZoneSet, note: &AliasNote) {
        if let Some(zone) = zones.get(&note.zone) {
            let served = addresses_of(zone, &note.owner);
            let own = served.iter().filter(|address| note.addresses.contains(address));
            let changes: Vec<Change> = own.map(|address| Change::Remove(key(&note.owner, address))).collect();
            if !changes.is_empty() && self.edit(&note.zone, &note.owner, changes).await.is_none() {
                return;
            }
        }
        self.configure(texts_about(zones, &note.zone, &note.owner), Vec::new()).await;
    }

    async fn configure(&self, remove: Vec<String>, add: Vec<String>) -> Option<()> {
        let source = EditSource::new(EditOrigin::System);
        self.carry_out(Command::Configure(Configure {
            edit: EntryEdit { kind: Observation::Alias, remove, add },
            source,
        }))
        .await
    }

    async fn edit(&self, zone: &Name, target: &Name, changes: Vec<Change>) -> Option<()> {
        let edit = Edit { zone: zone.clone(), changes, serial: None, source: following_edit(target) };
        self.carry_out(Command::Edit(edit)).await
    }

    /// `None` if it was not done. Then the next look repeats it.
    async fn carry_out(&self, command: Command) -> Option<()> {
        let (reply, result) = oneshot::channel();
        self.commands.send((command, reply)).await.ok()?;
        match result.await.ok()? {
            Ok(_) => Some(()),
            Err(error) => {
                tracing::warn!(%error, "the addresses of an alias were not written");
                None
            }
        }
    }
}

/// All aliases in zones that the cluster edits. Zones from elsewhere stay as they are.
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
    let notes = observations(zones, Observation::Alias).into_iter().filter_map(|text| text.parse::<AliasNote>().ok());
    let has_alias = |note: &AliasNote| {
        let node = zones.get(&note.zone).and_then(|zone| zone.get(note.owner.as_wire()));
        node.is_some_and(|node| node.alias().is_some())
    };
    notes.filter(|note| !has_alias(note)).collect()
}

/// The texts in the catalog about one alias.
fn texts_about(zones: &ZoneSet, zone: &Name, owner: &Name) -> Vec<String> {
    let is_about = |text: &String| text.parse().is_ok_and(|note: AliasNote| note.owner == *owner);
    observations_of(zones, Observation::Alias, zone).into_iter().filter(is_about).collect()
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

/// The changes after which a name has the wanted addresses instead of its own.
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
