//! The addresses of one name: which it has, which of them work, and which it is answered with.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::{AliasObservation, AliasTarget};
use crate::zone::{Alias, Check, Name, NameEntry, RecordType, Zone};

/// The TTL of an alias's addresses in seconds, unless the ALIAS record has a lower one.
const ALIAS_TTL: u32 = 60;

/// The addresses of a name in a written zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NameAddresses {
    /// Those of its A and AAAA records, and those of its alias in a family without such records.
    pub primary: BTreeSet<IpAddr>,
    /// The part of `primary` that comes from the alias.
    pub from_alias: BTreeSet<IpAddr>,
    /// Its health check.
    pub check: Option<Check>,
    /// The primary and backup addresses that were found dead.
    pub dead: BTreeSet<IpAddr>,
    /// The TTLs of the primary IPv4 and IPv6 addresses.
    ttls: [Option<u32>; 2],
}

impl Alias {
    /// The TTL of its addresses in seconds.
    pub fn address_ttl(&self) -> u32 {
        self.ttl.min(ALIAS_TTL)
    }
}

impl AliasObservation {
    /// The addresses that a name had before its alias was edited. No alias has the root as its target.
    pub fn former(addresses: BTreeSet<IpAddr>) -> AliasObservation {
        AliasObservation { target: Name::root(), state: AliasTarget::Answers, addresses }
    }
}

impl Zone {
    /// The observation that applies to an alias. Of concurrent ones, the successful lookups count. One of a former target applies
    /// until the new target is resolved, so that the name is never without addresses in between.
    pub fn alias_observation(&self, alias: &Alias) -> Option<AliasObservation> {
        let rank = |it: &AliasObservation| (it.target != alias.target, it.state != AliasTarget::Answers);
        let mut all = self.alias_observations(&alias.owner);
        let best = all.iter().map(rank).min()?;
        all.retain(|it| rank(it) == best);
        all.into_iter().reduce(|one, other| AliasObservation { addresses: &one.addresses | &other.addresses, ..one })
    }

    /// Whether an alias has the addresses from before its last edit, because its target is not resolved yet.
    pub fn has_former_addresses(&self, alias: &Alias) -> bool {
        self.alias_observations(&alias.owner).iter().any(|it| it.target != alias.target)
    }

    /// Whether the addresses of an alias's present target are known, even if it has none.
    pub fn is_resolved(&self, alias: &Alias) -> bool {
        let has_result = |it: &AliasObservation| matches!(it.state, AliasTarget::Answers | AliasTarget::Missing(_));
        self.alias_observation(alias).is_some_and(|it| it.target == alias.target && has_result(&it))
    }
}

impl NameAddresses {
    /// The addresses of a name of a written zone.
    pub fn of(zone: &Zone, entry: NameEntry<'_>) -> NameAddresses {
        let written_ttls = [RecordType::A, RecordType::AAAA].map(|rtype| entry.get(rtype).map(|rrset| rrset.ttl));
        let (mut ttls, mut from_alias) = (written_ttls, BTreeSet::new());
        if let Some(alias) = entry.alias() {
            from_alias = zone.alias_observation(&alias).map_or_default(|it| it.addresses);
            from_alias.retain(|address| written_ttls[family(address)].is_none());
            ttls = ttls.map(|ttl| ttl.or(Some(alias.address_ttl())));
        }
        let (primary, check, mut dead) = (&entry.addresses() | &from_alias, entry.applied_check(), BTreeSet::new());
        if let Some(Check { probe: Some(probe), backups, .. }) = &check {
            let (owner, probe) = (entry.name(), probe.fingerprint());
            let is_dead =
                |address: &&IpAddr| zone.verdict(&owner, **address, probe).is_some_and(|it| it.failure.is_some());
            dead = primary.union(backups).filter(is_dead).copied().collect();
        }
        NameAddresses { primary, from_alias, check, dead, ttls }
    }

    /// The primary and the backup addresses.
    pub fn all(&self) -> BTreeSet<IpAddr> {
        self.check.as_ref().map_or_else(|| self.primary.clone(), |check| &self.primary | &check.backups)
    }

    /// Whether an address is in maintenance.
    pub fn is_in_maintenance(&self, address: &IpAddr) -> bool {
        self.check.as_ref().is_some_and(|check| check.maintenance.contains(address))
    }

    /// Whether an address is neither dead nor in maintenance.
    pub fn works(&self, address: &IpAddr) -> bool {
        !self.dead.contains(address) && !self.is_in_maintenance(address)
    }

    /// Whether the name has addresses, and none of them works, not even a backup.
    pub fn is_dead(&self) -> bool {
        !self.all().is_empty() && !self.has_working()
    }

    /// Whether a primary or backup address works.
    pub fn has_working(&self) -> bool {
        self.all().iter().any(|address| self.works(address))
    }

    /// The addresses in answers: the working ones, or else the backups, or else all. Maintenance excludes an address unless no
    /// other is left.
    ///
    /// Working IPv6 addresses never leave a name without IPv4 addresses. Many clients have no IPv6, and on nodes without it
    /// these addresses only count as working.
    pub fn answered(&self) -> BTreeSet<IpAddr> {
        let Some(Check { backups, .. }) = &self.check else { return self.primary.clone() };
        let (works, is_in_service) = (|it: &IpAddr| self.works(it), |it: &IpAddr| !self.is_in_maintenance(it));
        let choices = [
            (&self.primary, &works as &dyn Fn(&IpAddr) -> bool),
            (backups, &works),
            (backups, &is_in_service),
            (&self.primary, &is_in_service),
            (&self.primary, &|_| true),
            (backups, &|_| true),
        ];
        let choices = choices.map(|(all, is_chosen)| all.iter().copied().filter(is_chosen).collect::<BTreeSet<_>>());
        let has_ipv4 = |addresses: &BTreeSet<IpAddr>| addresses.iter().any(IpAddr::is_ipv4);
        let mut answered = choices.iter().find(|chosen| !chosen.is_empty()).cloned().unwrap_or_default();
        if has_ipv4(&self.primary) {
            let ipv4 = choices.into_iter().find(has_ipv4).into_iter().flatten().filter(IpAddr::is_ipv4);
            answered.extend(ipv4.filter(is_in_service));
        }
        answered
    }

    /// The TTL of an address in answers. A backup has that of the addresses that it replaces.
    pub fn ttl(&self, address: &IpAddr) -> u32 {
        self.ttls[family(address)].or(self.ttls[0]).or(self.ttls[1]).unwrap_or_default()
    }
}

fn family(address: &IpAddr) -> usize {
    usize::from(address.is_ipv6())
}
