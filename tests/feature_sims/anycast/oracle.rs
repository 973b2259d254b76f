//! The rules that hold for each address at every moment.
//!
//! 1. No decision takes the last route away, except a forced drain.
//! 2. The address has an announcer within a bound while any node that is not drained could serve it.
//! 3. A node that has found that it cannot serve it stops announcing within 15 s if a healthy one is in contact. It does not
//!    return while the fault lasts, also not after a restart. A node that has not caught up since its start knows that.
//!    A node that does not answer also leaves it to one that answers and has to stay.
//! 4. A completed drain holds.
//! 5. No node announces a virtual IP, or an address of other sites.
//! 6. A node whose withdrawal leaves only filtered routes returns.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use grapevine_configuration::service_address::Impairment;
use grapevine_failover::bgp::{COVER_MS, DARK_MS, START_MS, Standing};
use grapevine_failover::election::Fitness;

use super::site::Site;
use super::world::{VIRTUAL_IP, World};

/// The longest time without an announcer: a node starts, checks itself, and waits for a promise.
const NO_ROUTE_MS: u64 = START_MS + COVER_MS + 2000;
const WITHDRAWAL_MS: u64 = 15_000;
const RETURN_MS: u64 = DARK_MS + 1000;

/// A site and an address.
type Pair = (usize, IpAddr);

#[derive(Default)]
pub(super) struct Oracle {
    /// The last fault that can take a route away.
    loss_ms: u64,
    had_announcer: BTreeSet<IpAddr>,
    /// Since when each node could serve an address that nobody announces.
    needed: BTreeMap<Pair, u64>,
    /// Since when each node has known a fault, and has been in contact with a certain healthy one.
    faulty: BTreeMap<(Pair, usize), u64>,
    /// The faults that nodes have found, until they are repaired.
    broken: BTreeSet<Pair>,
    drained: BTreeSet<Pair>,
    /// The nodes that clients reached in the last step, and since when those whose withdrawal ended that have been away.
    reached: BTreeSet<Pair>,
    missed: BTreeMap<Pair, u64>,
    /// Since when the path to each node has worked.
    path: BTreeMap<Pair, u64>,
}

impl Oracle {
    pub(super) fn note_loss(&mut self, now_ms: u64) {
        self.loss_ms = now_ms;
    }

    /// A node hangs, and cannot act for a while.
    pub(super) fn excuse(&mut self, site: usize) {
        self.faulty.retain(|((index, _), _), _| *index != site);
    }

    pub(super) fn check(&mut self, world: &mut World) -> Result<(), String> {
        for address in world.plan.addresses.clone() {
            self.check_announcer(world, address)?;
            for index in 0..world.sites.len() {
                let pair = (index, address);
                let site = &world.sites[index];
                let is_allowed = address != VIRTUAL_IP && world.plan.allows(address, &site.name);
                if site.announces(address, world.now_ms) && !is_allowed {
                    return Err(format!("{} announces {address}, which is not for its site", site.name));
                }
                self.check_drain(world, pair)?;
                if world.has_filters { self.check_return(world, pair)? } else { self.check_withdrawal(world, pair)? }
            }
        }
        Ok(())
    }

    fn check_announcer(&mut self, world: &mut World, address: IpAddr) -> Result<(), String> {
        let now_ms = world.now_ms;
        let has_announcer = world.sites.iter().any(|site| site.announces(address, now_ms));
        let had_announcer =
            if has_announcer { !self.had_announcer.insert(address) } else { self.had_announcer.remove(&address) };
        if had_announcer && !has_announcer {
            world.report.count("moments without a route");
            if now_ms > self.loss_ms + COVER_MS && !world.sites.iter().any(|site| site.condition.is_forced()) {
                return Err(format!("a node withdrew the last route to {address}"));
            }
        }
        for (index, site) in world.sites.iter().enumerate() {
            let is_needed = !has_announcer && !site.condition.is_drained() && may_serve(world, site, address);
            if lasted(&mut self.needed, (index, address), is_needed, now_ms) > NO_ROUTE_MS {
                return Err(format!("nobody announces {address}, although {} could", site.name));
            }
        }
        Ok(())
    }

    fn check_withdrawal(&mut self, world: &mut World, pair @ (index, address): Pair) -> Result<(), String> {
        let (site, now_ms, route) = (&world.sites[index], world.now_ms, route_of(world, address));
        let has_found =
            site.runs(now_ms) && (!site.has_caught_up || site.condition.for_addresses(&route).0 != Fitness::Fit);
        let is_stale = site.faults.is_disk_full;
        let is_broken = |address: &IpAddr| site.faults.broken.contains(address);
        let is_known = |address: &IpAddr| is_broken(address) && site.condition.answers_at(*address) == Some(false);
        if route.iter().any(is_known) || is_stale && site.condition.outdated.as_deref() == Some("the disk is full") {
            self.broken.insert(pair);
        } else if !is_stale && !route.iter().any(is_broken) {
            self.broken.remove(&pair);
        }
        let mut longest_ms = 0;
        for (other_index, other) in world.sites.iter().enumerate().filter(|(other, _)| *other != index) {
            let is_better = other.announces(address, now_ms)
                && !other.condition.is_forced()
                && other.condition.impairment(&route) < Impairment::Total
                && site.condition.impairment(&route) == Impairment::Total;
            let is_healthy = may_serve(world, other, address)
                && (is_better || other.condition.for_addresses(&route).0 == Fitness::Fit);
            let is_in_contact = !site.faults.is_cut_off && other.is_connected(now_ms);
            let key = (pair, other_index);
            // An old fault counts until its repair, so a node must not forget it.
            let is_old = self.faulty.get(&key).is_some_and(|since_ms| now_ms >= since_ms + WITHDRAWAL_MS);
            let knows = has_found || is_old && self.broken.contains(&pair);
            longest_ms = longest_ms.max(lasted(&mut self.faulty, key, knows && is_healthy && is_in_contact, now_ms));
        }
        if longest_ms > WITHDRAWAL_MS && site.announces(address, now_ms) {
            return Err(format!("{} still announces {address}: {:?}", site.name, site.offer(address)));
        }
        let has_restarted = longest_ms > WITHDRAWAL_MS && site.started_ms / 100 == now_ms / 100;
        world.report.count_if(has_restarted, "restarts with a known fault");
        Ok(())
    }

    fn check_drain(&mut self, world: &mut World, pair @ (index, address): Pair) -> Result<(), String> {
        let site = &world.sites[index];
        if !site.condition.is_drained() {
            self.drained.remove(&pair);
        } else if self.drained.contains(&pair) && site.announces(address, world.now_ms) {
            return Err(format!("{} is drained, and announces {address} again", site.name));
        } else if site.runs(world.now_ms)
            && site.offer(address).is_some_and(|offer| offer.standing == Standing::Withdrawn && !offer.is_verifying)
        {
            world.report.count_if(self.drained.insert(pair), "completed drains");
        }
        Ok(())
    }

    fn check_return(&mut self, world: &mut World, pair @ (index, address): Pair) -> Result<(), String> {
        let (site, now_ms) = (&world.sites[index], world.now_ms);
        let is_dark = !world.sites.iter().any(|site| site.is_reached(address, now_ms));
        let was_reached =
            if site.is_reached(address, now_ms) { !self.reached.insert(pair) } else { self.reached.remove(&pair) };
        let can_serve = may_serve(world, site, address) && !site.faults.is_filtered && !site.condition.is_forced();
        // The probes before a withdrawal need a path too.
        let has_probed = lasted(&mut self.path, pair, can_serve, now_ms) > RETURN_MS;
        let is_missed =
            is_dark && has_probed && !self.drained.contains(&pair) && (was_reached || self.missed.contains_key(&pair));
        let has_returned = self.missed.contains_key(&pair) && site.is_reached(address, now_ms);
        if lasted(&mut self.missed, pair, is_missed, now_ms) > RETURN_MS {
            return Err(format!("{} has left {address} to filtered routes", site.name));
        }
        if is_dark && has_probed && was_reached && self.drained.contains(&pair) && site.faults.prefers_own {
            return Err(format!("{} has completed a drain that leaves {address} to filtered routes", site.name));
        }
        world.report.count_if(has_returned, "returns for lack of another route");
        Ok(())
    }
}

/// The addresses that are announced together with this one.
fn route_of(world: &World, address: IpAddr) -> Vec<IpAddr> {
    let prefix = world.plan.prefix(address).unwrap_or(address.into());
    world.plan.addresses.iter().copied().filter(|other| prefix.contains(other)).collect()
}

/// Whether a node has a session for the address, and answers at all addresses of its route.
fn may_serve(world: &World, site: &Site, address: IpAddr) -> bool {
    let answers = route_of(world, address).iter().all(|address| !site.faults.broken.contains(address));
    address != VIRTUAL_IP
        && world.plan.allows(address, &site.name)
        && site.has_session(address, world.now_ms)
        && answers
}

/// For how long a condition has held without a break.
fn lasted<K: Ord>(since: &mut BTreeMap<K, u64>, key: K, holds: bool, now_ms: u64) -> u64 {
    if holds {
        now_ms - *since.entry(key).or_insert(now_ms)
    } else {
        since.remove(&key);
        0
    }
}
