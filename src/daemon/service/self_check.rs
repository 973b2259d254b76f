//! Queries the node's own DNS server at the virtual IPs that it holds, and at all its anycast addresses.
//!
//! A virtual IP that has failed is tried on the loopback interface, where it gets no queries of other machines, until it passes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::part::{ServicePart, publish};
use crate::address_holder::{AnycastHandle, HolderState, LoopbackAddresses, ask_itself};
use crate::metrics::Metrics;
use crate::ports::Published;
use crate::vocabulary::ServiceState;
use crate::zone::{Name, Zone};

const ASK_EVERY: Duration = Duration::from_millis(500);
/// How often a failed virtual IP is tried, and for how long. Programs on this machine reach only this node there meanwhile.
const TRIAL_EVERY_MS: u128 = 10_000;
const TRIAL_MS: u128 = 1500;

pub(super) struct SelfChecks {
    /// The node's own address, which stands in for the virtual IPs that it does not hold.
    own: Option<SocketAddr>,
    port: u16,
    virtual_ips: watch::Receiver<Vec<ServiceState>>,
    loopback: watch::Receiver<LoopbackAddresses>,
    /// The virtual IPs that have failed, with the reasons.
    failed: BTreeMap<IpAddr, String>,
    on_trial: watch::Sender<Vec<IpAddr>>,
    began: Instant,
    zones: Arc<Published>,
    handle: HolderState,
    metrics: Arc<Metrics>,
}

impl SelfChecks {
    /// Also returns the virtual IPs to put on the loopback interface.
    pub(super) fn new(
        part: &ServicePart,
        machine: &AnycastHandle,
        virtual_ips: watch::Receiver<Vec<ServiceState>>,
    ) -> (SelfChecks, watch::Receiver<Vec<IpAddr>>) {
        let (on_trial, wanted) = watch::channel(Vec::new());
        let checks = SelfChecks {
            failed: BTreeMap::new(),
            on_trial,
            began: Instant::now(),
            own: part.dns.first().copied(),
            port: part.dns_port,
            virtual_ips,
            loopback: machine.loopback.clone(),
            zones: part.zones.clone(),
            handle: part.handle.clone(),
            metrics: part.metrics.clone(),
        };
        (checks, wanted)
    }

    pub(super) async fn run(mut self) {
        loop {
            let next = Instant::now() + ASK_EVERY;
            self.check().await;
            if let Ok(Err(_)) = timeout_at(next, self.loopback.changed()).await {
                return;
            }
        }
    }

    async fn check(&mut self) {
        let LoopbackAddresses { set, failures } = self.loopback.borrow_and_update().clone();
        let (port, states) = (self.port, self.virtual_ips.borrow().clone());
        let at = |ip: IpAddr| SocketAddr::new(ip, port);
        let held = states.iter().filter(|state| state.held_since_ms.is_some()).map(|state| at(state.address));
        let lan: Vec<SocketAddr> = held.chain(self.own.filter(|_| !states.is_empty())).collect();
        let servers: BTreeSet<SocketAddr> = set.iter().copied().map(at).chain(lan.iter().copied()).collect();
        let results =
            ask_itself(&servers, self.zone().as_ref(), |from| self.metrics.own_questions.come_from(from)).await;
        let has_passed = |address: &IpAddr| results.get(&at(*address)).is_some_and(Result::is_ok);
        let is_tried =
            |address: &IpAddr| states.iter().any(|it| it.address == *address) && !failures.contains_key(address);
        self.failed.retain(|address, _| is_tried(address) && !has_passed(address));
        let lan_result = lan.iter().try_for_each(|server| results[server].clone());
        let lan_result = lan_result.and(self.failed.values().next().cloned().map_or(Ok(()), Err));
        self.handle.condition.send_if_modified(|condition| {
            let before = (condition.lan_check.clone(), condition.anycast_checks.clone());
            condition.lan_check.note(lan_result);
            condition.anycast_checks.retain(|address, _| set.contains(address) || failures.contains_key(address));
            let answered = set.iter().filter(|it| !failures.contains_key(it)).map(|it| (it, results[&at(*it)].clone()));
            for (address, result) in
                answered.chain(failures.iter().map(|(address, reason)| (address, Err(reason.clone()))))
            {
                condition.anycast_checks.entry(*address).or_default().note(result);
            }
            (&condition.lan_check, &condition.anycast_checks) != (&before.0, &before.1)
        });
        if self.handle.condition.borrow().lan_check.passes() == Some(false) {
            let held = lan.iter().filter(|server| Some(**server) != self.own);
            self.failed.extend(held.filter_map(|server| Some((server.ip(), results[server].clone().err()?))));
        }
        let is_due = self.began.elapsed().as_millis() % TRIAL_EVERY_MS < TRIAL_MS;
        publish(&self.on_trial, self.failed.keys().copied().filter(|_| is_due).collect());
    }

    /// A zone that every client may query.
    fn zone(&self) -> Option<Name> {
        let zones = self.zones.load();
        let answers_all = |zone: &&Arc<Zone>| !zone.is_hidden() && !zones.state().is_restricted(zone);
        zones.iter().find(answers_all).map(|zone| zone.origin().clone())
    }
}
