//! Queries the node's own DNS server at the virtual IPs that it holds, and at all its anycast addresses.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::part::ServicePart;
use crate::address_holder::{AnycastHandle, HolderState, LoopbackAddresses, ask_itself};
use crate::metrics::Metrics;
use crate::ports::Published;
use crate::vocabulary::ServiceState;
use crate::zone::{Name, Zone};

const ASK_EVERY: Duration = Duration::from_millis(500);

pub(super) struct SelfChecks {
    /// The node's own address, which stands in for the virtual IPs that it does not hold.
    own: Option<SocketAddr>,
    port: u16,
    virtual_ips: watch::Receiver<Vec<ServiceState>>,
    loopback: watch::Receiver<LoopbackAddresses>,
    zones: Arc<Published>,
    handle: HolderState,
    metrics: Arc<Metrics>,
}

impl SelfChecks {
    pub(super) fn new(
        part: &ServicePart,
        machine: &AnycastHandle,
        virtual_ips: watch::Receiver<Vec<ServiceState>>,
    ) -> SelfChecks {
        SelfChecks {
            own: part.dns.first().copied(),
            port: part.dns_port,
            virtual_ips,
            loopback: machine.loopback.clone(),
            zones: part.zones.clone(),
            handle: part.handle.clone(),
            metrics: part.metrics.clone(),
        }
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
        let (at, states) = (|ip: IpAddr| SocketAddr::new(ip, self.port), self.virtual_ips.borrow().clone());
        let held = states.iter().filter(|state| state.held_since_ms.is_some()).map(|state| at(state.address));
        let lan: Vec<SocketAddr> = held.chain(self.own.filter(|_| !states.is_empty())).collect();
        let servers: BTreeSet<SocketAddr> = set.iter().copied().map(at).chain(lan.iter().copied()).collect();
        let results =
            ask_itself(&servers, self.zone().as_ref(), |from| self.metrics.own_questions.come_from(from)).await;
        self.handle.condition.send_if_modified(|condition| {
            let before = (condition.lan_check.clone(), condition.anycast_checks.clone());
            condition.lan_check.note(lan.iter().try_for_each(|server| results[server].clone()));
            condition.anycast_checks.retain(|address, _| set.contains(address) || failures.contains_key(address));
            let answered = set.iter().filter(|it| !failures.contains_key(it)).map(|it| (it, results[&at(*it)].clone()));
            for (address, result) in
                answered.chain(failures.iter().map(|(address, reason)| (address, Err(reason.clone()))))
            {
                condition.anycast_checks.entry(*address).or_default().note(result);
            }
            (&condition.lan_check, &condition.anycast_checks) != (&before.0, &before.1)
        });
    }

    /// A zone that every client may query.
    fn zone(&self) -> Option<Name> {
        let zones = self.zones.load();
        let answers_all = |zone: &&Arc<Zone>| !zone.is_hidden() && !zones.state().is_restricted(zone);
        zones.iter().find(answers_all).map(|zone| zone.origin().clone())
    }
}
