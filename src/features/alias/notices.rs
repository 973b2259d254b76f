//! Notices about ALIAS records.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use tokio::time::{Instant, sleep};

use super::state::AliasFeature;
use crate::replica::{AliasNote, AliasTarget, addresses_at, alias_notes, following_zones};
use crate::text::span;
use crate::zone::{Alias, Change, Name, RecordType, Zone, ZoneSet};

/// The maximum number of names reported per zone.
const MAX_TOLD: usize = 20;
/// How long a client waits for the addresses of a new alias.
const LOOK_TIME: Duration = Duration::from_secs(4);
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// The aliases without an address in a zone that is maintained externally.
pub(crate) fn foreign_aliases(zone: &Zone) -> impl Iterator<Item = String> {
    zone.aliases_without_address().take(MAX_TOLD).map(|Alias { owner, target, .. }| {
        format!(
            "{owner} has no address here: it is an alias of {target} (TYPE65401), and its zone is a secondary or \
             pre-signed zone. In PowerDNS, `outgoing-axfr-expand-alias=yes` sends the addresses too"
        )
    })
}

/// The aliases without an address in all externally maintained zones.
pub(crate) fn all_foreign_aliases(zones: &ZoneSet) -> Vec<String> {
    let with: Vec<_> = zones.iter().filter(|zone| zone.has_aliases() && !zone.is_hidden()).collect();
    let following = if with.is_empty() { BTreeSet::new() } else { following_zones(zones) };
    let elsewhere = with.into_iter().filter(|zone| zone.is_signed() || following.contains(zone.origin()));
    elsewhere.flat_map(|zone| foreign_aliases(zone)).collect()
}

fn has_address(zone: &Zone, owner: &Name) -> bool {
    let node = zone.get(owner.as_wire());
    [RecordType::A, RecordType::AAAA].into_iter().any(|rtype| node.is_some_and(|node| node.get(rtype).is_some()))
}

/// The problem with the target of an alias, if there is one. `now` is the time since 1970.
fn problem(zone: &Zone, Alias { owner, target, .. }: &Alias, note: &AliasNote, now: Duration) -> Option<String> {
    // An alias that has just been made is told to its author, to whom "for 0s" says nothing.
    let lasting = |since_s: u64| {
        let time = now.saturating_sub(Duration::from_secs(since_s));
        (time >= Duration::from_secs(10)).then(|| span(time))
    };
    let is_served = has_address(zone, owner);
    let last = |until: &str| {
        if is_served { format!("its last addresses are served{until}") } else { "it has no address".to_owned() }
    };
    if note.target != *target {
        return None; // It was about a former target, and the new one is being looked up.
    }
    match note.state {
        AliasTarget::Answers => None,
        AliasTarget::Silent(since_s) => {
            let time = lasting(since_s).map(|time| format!(" for {time}")).unwrap_or_default();
            Some(format!("{owner} is an alias of {target}, whose lookup has failed{time}: {}", last("")))
        }
        AliasTarget::Missing(since_s) => {
            let none = lasting(since_s).map_or("no address".to_owned(), |time| format!("had no address for {time}"));
            Some(format!("{owner} is an alias of {target}, which has {none}: {}", last(" for a day")))
        }
        AliasTarget::Circular => Some(format!("the alias {owner} forms a loop, so it has no address")),
    }
}

/// The addresses of the aliases in a version of a zone, as comments below its text.
pub(crate) fn alias_comments(zones: &ZoneSet, zone: &Zone) -> String {
    let notes = alias_notes(zones, zone.origin()).into_values();
    let comments = notes.filter_map(|note| {
        let node = zone.get(note.owner.as_wire())?;
        let target = node.alias()?.target;
        let own = addresses_at(node).into_iter().filter(|address| note.addresses.contains(address));
        let own: Vec<String> = own.map(|address| address.to_string()).collect();
        let owner = &note.owner;
        (!own.is_empty()).then(|| format!("; {owner} has the addresses of {target} now: {}\n", own.join(", ")))
    });
    comments.collect()
}

impl AliasFeature {
    /// A notice about each alias in any zone whose target has a problem.
    pub(crate) fn alias_notices(&self) -> Vec<String> {
        let zones = self.cluster.zones.load().zones().clone();
        let with = zones.iter().filter(|zone| zone.has_aliases() && !zone.is_hidden());
        with.flat_map(|zone| {
            let notes = alias_notes(&zones, zone.origin());
            let of = |alias: Alias| self.alias_problem(&zones, zone, &alias, notes.get(&alias.owner)?);
            zone.aliases().filter_map(of).take(MAX_TOLD).collect::<Vec<_>>()
        })
        .collect()
    }

    /// The problem with an alias's target, and the reason if it is not resolved externally.
    fn alias_problem(&self, zones: &ZoneSet, zone: &Zone, alias: &Alias, note: &AliasNote) -> Option<String> {
        let problem = problem(zone, alias, note, UNIX_EPOCH.elapsed().unwrap_or_default())?;
        let resolver = self.resolver.get().filter(|_| zones.find(alias.target.as_wire()).is_none());
        let why = resolver.and_then(|resolver| resolver.reason_for_own_answer(&alias.target, RecordType::A));
        Some(match why {
            Some(why) => format!("{problem}. About {}: {why}", alias.target),
            None => problem,
        })
    }

    /// Waits until the aliases that an edit has added have their addresses. Returns the problems of the others.
    pub(crate) async fn await_aliases(&self, origin: &Name, changes: &[Change]) -> Vec<String> {
        let owner = |change: &Change| match change {
            Change::Add(record) if record.rtype == RecordType::ALIAS => Some(record.owner.clone()),
            _ => None,
        };
        let added: BTreeSet<Name> = changes.iter().filter_map(owner).collect();
        let began = Instant::now();
        loop {
            let zones = self.cluster.zones.load().zones().clone();
            let Some(zone) = zones.get(origin).filter(|_| !added.is_empty()) else { return Vec::new() };
            let notes = alias_notes(&zones, origin);
            let is_open = |owner: &&Name| {
                let target = zone.get(owner.as_wire()).and_then(|node| node.alias()).map(|alias| alias.target);
                let is_known =
                    |note: &AliasNote| Some(&note.target) == target.as_ref() && note.state != AliasTarget::Answers;
                !has_address(zone, owner) && !notes.get(*owner).is_some_and(is_known)
            };
            if began.elapsed() < LOOK_TIME && added.iter().any(|owner| is_open(&owner)) {
                sleep(LOOK_AGAIN).await;
                continue;
            }
            let told = added.iter().filter(|owner| !has_address(zone, owner)).map(|owner| {
                let alias = zone.get(owner.as_wire()).and_then(|node| node.alias());
                let problem = alias.and_then(|alias| self.alias_problem(&zones, zone, &alias, notes.get(owner)?));
                problem.unwrap_or_else(|| format!("{owner} has no address yet; `grapevine status` warns if that lasts"))
            });
            return told.collect();
        }
    }
}
