//! Notices about ALIAS records.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneKind, ZoneOperation};
use grapevine_control::api::Caller;
use grapevine_control::cluster::Gauge;
use grapevine_control::transaction::{Diagnostic, WarningCode, ZoneEffect};
use grapevine_dns::observation::{AliasObservation, AliasTarget, NameAddresses};
use grapevine_dns::text::span;
use grapevine_dns::zone::{Alias, Name, RecordType, Zone, lua_warning};
use grapevine_io::host::unix_time;
use tokio::time::{Instant, sleep};

use super::state::AliasFeature;
use crate::alias::logic::FORMER_ADDRESS_TIME;

/// The maximum number of names reported per zone.
pub(super) const MAX_TOLD: usize = 20;
/// How long a client waits for the addresses of a new alias.
const LOOK_TIME: Duration = Duration::from_secs(4);
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// The ALIAS and LUA records of a zone that have no effect here. `is_foreign` is set for a secondary or pre-signed zone.
pub(crate) fn zone_remarks(zone: &Zone, is_foreign: bool) -> Vec<String> {
    let without_address = |Alias { owner, target, .. }| {
        format!(
            "address queries for {owner} fail: it is an alias of {target} (TYPE65401) in a secondary or pre-signed zone, and \
             is resolved once the zone is adopted. With `outgoing-axfr-expand-alias=yes`, PowerDNS sends addresses \
             instead of the alias; turn that off before you adopt the zone"
        )
    };
    let overridden = |Alias { owner, target, .. }| {
        let address = zone.get(owner.as_wire())?.addresses().pop_first()?;
        let rtype = if address.is_ipv4() { RecordType::A } else { RecordType::AAAA };
        Some(format!(
            "{owner} is an alias of {target}, but its own {rtype} records override that; remove them to follow the target"
        ))
    };
    let aliases: Vec<String> = match is_foreign {
        true => zone.aliases_without_address().take(MAX_TOLD).map(without_address).collect(),
        false => zone.aliases().filter_map(overridden).take(MAX_TOLD).collect(),
    };
    aliases.into_iter().chain(zone.lua_names().take(MAX_TOLD).map(lua_warning)).collect()
}

/// The same for all zones that a caller may read.
pub(crate) fn all_remarks(zones: &ClusterSnapshot, caller: &Caller) -> Vec<String> {
    let with = caller.readable(zones).filter(|zone| zone.has_aliases() || zone.lua_names().next().is_some());
    with.flat_map(|zone| zone_remarks(zone, !zones.state().allows(zone, ZoneOperation::Observe))).collect()
}

fn has_address(zone: &Zone, owner: &Name) -> bool {
    zone.get(owner.as_wire()).is_some_and(|entry| !NameAddresses::of(zone, entry).primary.is_empty())
}

/// The addresses that a name has by its alias.
pub(crate) fn alias_addresses(zone: &Zone, alias: &Alias) -> BTreeSet<IpAddr> {
    zone.get(alias.owner.as_wire()).map_or_default(|entry| NameAddresses::of(zone, entry).from_alias)
}

/// The problem with the target of an alias, if there is one. `now` is the time since 1970.
fn problem(zone: &Zone, alias: &Alias, note: &AliasObservation, now: Duration) -> Option<String> {
    let Alias { owner, target, .. } = alias;
    // An alias that has just been made is told to its author, to whom "for 0s" says nothing.
    let lasting = |since_s: u64| {
        let time = now.saturating_sub(Duration::from_secs(since_s));
        (time >= Duration::from_secs(10)).then(|| span(time.as_secs()))
    };
    let is_served = has_address(zone, owner);
    let has_backup = || zone.get(owner.as_wire()).and_then(|it| it.check()).is_some_and(|it| !it.backups.is_empty());
    let last = match (is_served, note.addresses.is_empty(), note.state) {
        (true, false, _) if zone.has_former_addresses(alias) => {
            &format!("its former addresses are served for up to {}", span(FORMER_ADDRESS_TIME.as_secs()))
        }
        (true, false, _) => "its last addresses are served",
        (true, true, _) => "only its own address records are served",
        (false, ..) if has_backup() => "the backup of its health check is served",
        (false, _, AliasTarget::Silent(_)) => "address queries get SERVFAIL",
        (false, ..) => "the alias is not answered",
    };
    if note.target != *target {
        return None; // It was about a former target, and the new one is being looked up.
    }
    match note.state {
        AliasTarget::Answers => (zone.has_unknown_ipv6(alias) && zone.rrset(owner, RecordType::AAAA).is_none())
            .then(|| format!("{owner} is an alias of {target}, whose AAAA lookup fails: AAAA queries get SERVFAIL")),
        AliasTarget::Silent(since_s) => {
            let time = lasting(since_s).map_or_default(|time| format!(" for {time}"));
            Some(format!("{owner} is an alias of {target}, whose lookup has failed{time}: {last}"))
        }
        AliasTarget::Missing(since_s) => {
            let none = lasting(since_s).map_or("no address".to_owned(), |time| format!("had no address for {time}"));
            Some(format!("{owner} is an alias of {target}, which has {none}: {last}"))
        }
        AliasTarget::Circular => Some(format!("the alias {owner} forms a loop, so it has no address")),
    }
}

/// The addresses of the aliases in a version of a zone, as comments below its text.
pub(crate) fn alias_comments(zone: &Zone) -> String {
    let comments = zone.aliases().filter_map(|alias| {
        let own: Vec<String> = alias_addresses(zone, &alias).iter().map(IpAddr::to_string).collect();
        let Alias { owner, target, .. } = alias;
        (!own.is_empty()).then(|| format!("; {owner} has the addresses of {target} now: {}\n", own.join(", ")))
    });
    comments.collect()
}

impl AliasFeature {
    /// A notice about each alias whose target has a problem, in the public or in the restricted zones.
    pub(crate) fn alias_notices(&self, is_public: bool) -> Vec<String> {
        let (zones, anonymous) = (self.cluster.zones.load(), Caller::public_reader());
        let with = zones
            .of_kinds(ZoneKind::is_zone)
            .filter(|zone| zone.has_aliases() && anonymous.may_read(&zones, zone.origin()) == is_public);
        let of_zone = |zone: &Zone| {
            Vec::from_iter(zone.aliases().filter_map(|alias| self.alias_problem(&zones, zone, &alias)).take(MAX_TOLD))
        };
        with.flat_map(|zone| of_zone(zone)).collect()
    }

    /// Whether the target of each alias that the caller may read resolves.
    pub(super) fn alias_gauge(&self, caller: &Caller) -> Gauge {
        let mut up =
            Gauge::new("alias_up", "0 if the alias's target cannot be resolved or has no address, otherwise 1.")
                .with_total(u64::min);
        let (zones, of_all) = (self.cluster.zones.load(), Caller::default());
        let reader = if caller.sees_only_totals() { &of_all } else { caller };
        for zone in reader.readable(&zones).filter(|zone| zone.has_aliases()) {
            for alias in zone.aliases() {
                let Some(AliasObservation { state, .. }) = zone.alias_observation(&alias) else { continue };
                let labels = [("zone", zone.origin().to_string()), ("name", alias.owner.to_string())];
                up.add(&labels, u64::from(state == AliasTarget::Answers));
            }
        }
        up
    }

    /// The problem with an alias's target, and the reason if it is not resolved externally.
    fn alias_problem(&self, zones: &ClusterSnapshot, zone: &Zone, alias: &Alias) -> Option<String> {
        let problem = problem(zone, alias, &zone.alias_observation(alias)?, unix_time())?;
        let why = match zones.find(alias.target.as_wire()).map(|target| target.origin()) {
            Some(target) => (*target != zone.origin().without_view() && zones.state().private().contains(target))
                .then_some("its zone is private"),
            None => self.resolver.get().and_then(|it| it.reason_for_own_answer(&alias.target, RecordType::A)),
        };
        Some(match why {
            Some(why) => format!("{problem}. About {}: {why}", alias.target),
            None => problem,
        })
    }

    /// Waits until the aliases that an edit has added have their addresses. Returns the problems of the others.
    pub(super) async fn await_aliases(&self, edit: &ZoneEffect<'_>, limit: Option<Duration>) -> Vec<Diagnostic> {
        let added = edit.added().into_iter().filter(|record| record.rtype == RecordType::ALIAS).map(|it| it.owner);
        let of_new_zone = edit.is_created.then(|| edit.zone.aliases()).into_iter().flatten().map(|it| it.owner);
        let (origin, added) = (edit.zone.origin(), BTreeSet::from_iter(added.chain(of_new_zone)));
        let end = Instant::now() + limit.map_or(LOOK_TIME, |limit| limit.min(LOOK_TIME));
        loop {
            let zones = ClusterSnapshot::clone(&self.cluster.zones.load());
            let Some(zone) = zones.get(origin).filter(|zone| !added.is_empty() && !zone.is_signed()) else {
                return Vec::new();
            };
            let alias_at = |owner: &Name| zone.get(owner.as_wire()).and_then(|node| node.alias());
            let is_open = |owner: &&Name| {
                let Some(alias) = alias_at(owner) else { return false };
                let observation = zone.alias_observation(&alias).filter(|it| it.target == alias.target);
                observation.is_none_or(|it| it.state == AliasTarget::Answers && !has_address(zone, owner))
            };
            if Instant::now() < end && added.iter().any(|owner| is_open(&owner)) {
                sleep(LOOK_AGAIN).await;
                continue;
            }
            let told = added.iter().filter_map(|owner| {
                let problem = alias_at(owner).and_then(|it| self.alias_problem(&zones, zone, &it));
                let pending = || format!("{owner} has no address yet; `grapevine status` warns if that lasts");
                problem.or_else(|| (!has_address(zone, owner)).then(pending))
            });
            return WarningCode::UnresolvedAlias.about(origin, told.take(MAX_TOLD));
        }
    }
}
