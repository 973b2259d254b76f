//! Queries the node's own DNS server at the virtual IPs that it holds, and at all its anycast addresses.
//!
//! A virtual IP that has failed is tested on the loopback interface, where it gets no queries from other machines,
//! until it passes.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ZoneOperation;
use grapevine_configuration::service_address::ServiceState;
use grapevine_dns::zone::Name;
use grapevine_failover::address_holder::{AnycastHandle, LoopbackAddresses, ask_itself};
use grapevine_io::ports::publish;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::part::ServicePart;

const ASK_EVERY: Duration = Duration::from_millis(500);
/// How often a failed virtual IP is tested, and for how long. Programs on this machine reach only this node there
/// meanwhile.
const TRIAL_EVERY_MS: u128 = 10_000;
const TRIAL_MS: u128 = 1500;

pub(super) struct SelfChecks {
    part: Arc<ServicePart>,
    virtual_ips: watch::Receiver<Vec<ServiceState>>,
    loopback: watch::Receiver<LoopbackAddresses>,
    on_trial: watch::Sender<Vec<IpAddr>>,
    began: Instant,
}

impl SelfChecks {
    /// Also returns the virtual IPs to put on the loopback interface.
    pub(super) fn new(
        part: Arc<ServicePart>,
        machine: &AnycastHandle,
        virtual_ips: watch::Receiver<Vec<ServiceState>>,
    ) -> (SelfChecks, watch::Receiver<Vec<IpAddr>>) {
        let (on_trial, wanted) = watch::channel(Vec::new());
        (SelfChecks { part, virtual_ips, loopback: machine.loopback.clone(), on_trial, began: Instant::now() }, wanted)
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
        let (ServicePart { dns, dns_port, handle, metrics, .. }, states) =
            (&*self.part, self.virtual_ips.borrow().clone());
        let at = |ip: &IpAddr| SocketAddr::new(*ip, *dns_port);
        // The node's own address stands in for the virtual IPs that it does not hold.
        let own = dns.first().copied().filter(|_| !states.is_empty());
        let held = states.iter().filter(|state| state.held_since_ms.is_some()).map(|state| state.address);
        let here: BTreeSet<IpAddr> = held.chain(set).filter(|address| !failures.contains_key(address)).collect();
        let servers = here.iter().map(at).chain(own).collect();
        let results = ask_itself(&servers, self.zone().as_ref(), |from| metrics.own_queries.come_from(from)).await;
        let result_at = |server| results[&server].as_ref().copied().map_err(ToString::to_string);
        let is_virtual_ip = |address: &IpAddr| states.iter().any(|state| state.address == *address);
        handle.condition.send_if_modified(|condition| {
            let before = (condition.own_check.clone(), condition.checks.clone());
            condition.own_check.note(own.map_or(Ok(()), result_at));
            // A virtual IP that cannot be tried gets another chance.
            condition.checks.retain(|it, _| here.contains(it) || is_virtual_ip(it) != failures.contains_key(it));
            let unset =
                failures.iter().filter(|(it, _)| !is_virtual_ip(it)).map(|(it, reason)| (it, Err(reason.clone())));
            for (address, result) in here.iter().map(|it| (it, result_at(at(it)))).chain(unset) {
                condition.checks.entry(*address).or_default().note(result);
            }
            (&condition.own_check, &condition.checks) != (&before.0, &before.1)
        });
        let (condition, is_due) =
            (handle.condition.borrow(), self.began.elapsed().as_millis() % TRIAL_EVERY_MS < TRIAL_MS);
        let failed =
            states.iter().map(|state| state.address).filter(|it| is_due && condition.answers_at(*it) == Some(false));
        publish(&self.on_trial, failed.collect());
    }

    /// A zone that every client may query.
    fn zone(&self) -> Option<Name> {
        let zones = self.part.cluster.zones.load();
        zones.allowing(ZoneOperation::ReadPublicly).next().map(|zone| zone.origin().clone())
    }
}
