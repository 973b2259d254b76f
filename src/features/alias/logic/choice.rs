//! Selects the addresses of an ALIAS record. Large providers rotate through many addresses, and each answer must not
//! cause a new version of the zone.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use grapevine_dns::observation::AliasTarget;

/// How long an address is kept after the target last returned it.
const KEPT: Duration = Duration::from_mins(5);
/// The maximum number of addresses per type.
const MOST: usize = 200;

/// The result of a lookup of the target.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TargetLookup {
    /// Its IPv4 and IPv6 addresses, where known, and their TTL.
    Addresses([Option<BTreeSet<IpAddr>>; 2], Duration),
    /// It is in the cluster's own zones, with exactly these addresses or none.
    Own(BTreeSet<IpAddr>),
    /// It does not exist, or has no address at all.
    Missing,
    /// The lookup was inconclusive.
    Silent,
    /// The alias leads back to itself.
    Circular,
}

/// Until when each address is kept.
#[derive(Clone, Debug, Default)]
pub(super) struct AnsweredAddresses(BTreeMap<IpAddr, Duration>);

impl TargetLookup {
    /// Whether the lookup has no result for an address family.
    pub(super) fn has_failed(&self, is_ipv6: bool) -> bool {
        match self {
            TargetLookup::Addresses(found, _) => found[usize::from(is_ipv6)].is_none(),
            other => *other == TargetLookup::Silent,
        }
    }

    /// The target's state after this lookup. `now_s` is in seconds since 1970.
    pub(super) fn target(&self, before: Option<AliasTarget>, now_s: u64) -> AliasTarget {
        match (self, before) {
            // Some load balancers never answer AAAA queries, so only the failure for IPv4 counts.
            (TargetLookup::Addresses([Some(_), _], _), _) => AliasTarget::Answers,
            (TargetLookup::Own(addresses), _) if !addresses.is_empty() => AliasTarget::Answers,
            (TargetLookup::Circular, _) => AliasTarget::Circular,
            (TargetLookup::Missing | TargetLookup::Own(_), Some(missing @ AliasTarget::Missing(_))) => missing,
            (TargetLookup::Missing | TargetLookup::Own(_), _) => AliasTarget::Missing(now_s),
            (TargetLookup::Silent | TargetLookup::Addresses(..), Some(silent @ AliasTarget::Silent(_))) => silent,
            (TargetLookup::Silent | TargetLookup::Addresses(..), _) => AliasTarget::Silent(now_s),
        }
    }
}

impl AnsweredAddresses {
    /// The addresses that the name should have now. `served` are its current ALIAS addresses.
    pub(super) fn wanted(&mut self, served: &BTreeSet<IpAddr>, look: &TargetLookup, now: Duration) -> BTreeSet<IpAddr> {
        let found = match look {
            TargetLookup::Addresses(found, _) => found,
            TargetLookup::Own(found) => {
                self.0.clear();
                let of_family = |is_v4| found.iter().filter(move |it| it.is_ipv4() == is_v4).take(MOST);
                return of_family(true).chain(of_family(false)).copied().collect();
            }
            TargetLookup::Circular | TargetLookup::Missing => return BTreeSet::new(),
            TargetLookup::Silent => return served.clone(),
        };
        self.0.extend(found.iter().flatten().flatten().map(|address| (*address, now + KEPT)));
        let mut wanted = BTreeSet::new();
        for (found, is_v4) in found.iter().zip([true, false]) {
            let served = || served.iter().filter(|address| address.is_ipv4() == is_v4).copied();
            let Some(found) = found else {
                wanted.extend(served());
                continue;
            };
            // If none of them is answered, the target has moved.
            let is_in_turns = served().any(|address| found.contains(&address));
            // An address that this member has not seen in a lookup may be from the own zones, where a user has removed it.
            let is_recent = |address: &IpAddr| self.0.get(address).is_some_and(|until| now < *until);
            let kept: Vec<IpAddr> = served().filter(|_| is_in_turns).filter(is_recent).collect();
            let of_type: BTreeSet<IpAddr> = found.iter().copied().take(MOST).collect();
            let room = MOST - of_type.len();
            wanted.extend(kept.into_iter().filter(|address| !of_type.contains(address)).take(room));
            wanted.extend(of_type);
        }
        self.0.retain(|address, _| wanted.contains(address));
        wanted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(last: &[u8]) -> BTreeSet<IpAddr> {
        last.iter().map(|last| IpAddr::from([192, 0, 2, *last])).collect()
    }

    fn look(last: &[u8]) -> TargetLookup {
        TargetLookup::Addresses([Some(set(last)), Some(BTreeSet::new())], Duration::from_mins(1))
    }

    #[test]
    fn a_lookup_has_failed_if_that_for_ipv4_has() {
        let state = |found| TargetLookup::Addresses(found, Duration::ZERO).target(None, 7);
        assert_eq!(state([None, Some([IpAddr::from([1; 16])].into())]), AliasTarget::Silent(7));
        assert_eq!(state([Some(set(&[1])), None]), AliasTarget::Answers);
    }

    #[test]
    fn addresses_that_are_answered_in_turns_stay_and_those_of_a_target_that_moved_go_at_once() {
        let (mut answered, mut served) = (AnsweredAddresses::default(), BTreeSet::new());
        for (at_s, found, expected) in [
            (0, &[1, 2][..], &[1, 2][..]),
            (60, &[2, 3], &[1, 2, 3]),
            (200, &[1, 3], &[1, 2, 3]),
            (359, &[1, 3], &[1, 2, 3]),
            (360, &[1, 3], &[1, 3]),
            (400, &[7], &[7]),
        ] {
            served = answered.wanted(&served, &look(found), Duration::from_secs(at_s));
            assert_eq!(served, set(expected), "{at_s}");
        }
        let many: Vec<u8> = (0..=255).collect();
        assert_eq!(answered.wanted(&served, &look(&many), KEPT).len(), MOST);
    }

    #[test]
    fn an_address_from_the_own_zones_is_not_kept_when_the_target_becomes_an_outside_name() {
        let mut answered = AnsweredAddresses::default();
        let mut wanted = |served, look| answered.wanted(&served, &look, KEPT);
        let own = wanted(set(&[]), TargetLookup::Own(set(&[1, 2])));
        assert_eq!(wanted(own.clone(), look(&[2])), set(&[2]));
        assert_eq!(wanted(own.clone(), look(&[2])), set(&[2]), "also if the first result was not stored");
        let successor = AnsweredAddresses::default().wanted(&own, &look(&[2]), KEPT);
        assert_eq!(successor, set(&[2]), "also if another member follows the alias from now on");
    }

    #[test]
    fn the_last_addresses_stay_while_lookups_fail_and_go_with_the_target() {
        let (mut answered, served) = (AnsweredAddresses::default(), set(&[1]));
        let mut wanted = |look: &TargetLookup, before, now_s| {
            let target = look.target(before, now_s);
            (answered.wanted(&served, look, Duration::from_secs(now_s)) == served, target)
        };
        let silent = Some(AliasTarget::Silent(7));
        assert_eq!(wanted(&TargetLookup::Silent, None, 7), (true, AliasTarget::Silent(7)));
        assert_eq!(wanted(&TargetLookup::Silent, silent, 999_999), (true, AliasTarget::Silent(7)));
        let missing = Some(AliasTarget::Missing(10));
        assert_eq!(wanted(&TargetLookup::Missing, silent, 10), (false, AliasTarget::Missing(10)));
        assert_eq!(wanted(&TargetLookup::Missing, missing, 11), (false, AliasTarget::Missing(10)));
        assert_eq!(wanted(&TargetLookup::Circular, missing, 11), (false, AliasTarget::Circular));
        // Only the IPv6 addresses are known for sure.
        let half = TargetLookup::Addresses([None, Some(BTreeSet::new())], Duration::ZERO);
        assert_eq!(wanted(&half, missing, 12), (true, AliasTarget::Silent(12)));
    }
}
