//! The service addresses on this node. The core decides; this module gathers its inputs and applies the result.
//!
//! ```text
//! members, self_check, upstreams, drain_file ── condition ── roles, occupancy ─┬─ virtual IPs: the holder's thread
//!                                                                              └─ anycast: the announcer's thread
//! ```

mod anycast;
mod drain_file;
mod members;
mod occupancy;
pub(crate) mod part;
mod roles;
mod self_check;
mod upstreams;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::service_address::{Role, ServiceReport, ServiceState};
use grapevine_failover::address_holder::{AddressPermission, HolderPorts, HolderState, HolderThread};
use grapevine_io::pace::next_poll;
use grapevine_io::ports::publish;
use grapevine_io::serve::{LaterListeners, Listener};
use grapevine_membership::readiness::ReadinessState;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use self::anycast::Anycast;
use self::members::MemberWatch;
use self::roles::Roles;
use self::self_check::SelfChecks;
pub(super) use part::ServicePart;

/// How often the decisions are made.
const TICK: Duration = Duration::from_millis(100);
/// How long a node waits for the heartbeat addresses of the members before it takes part in failover.
const PEERS_TIME: Duration = Duration::from_millis(1500);
/// How long others may take to take over the addresses. A node that announces them can have promised to stay for ten seconds.
const LEAVE_TIME: Duration = Duration::from_secs(15);

/// Hands over the addresses of a node that is about to stop. It takes no time if there are none.
pub(crate) async fn leave(handle: HolderState) {
    handle.condition.send_modify(|condition| condition.is_stopping = true);
    let has_none = |report: &ServiceReport| report.addresses.iter().all(|it| it.held_since_ms.is_none());
    let _ = timeout(LEAVE_TIME, handle.report.subscribe().wait_for(has_none)).await;
}

impl ServicePart {
    /// Serves the addresses as soon as there is one and the node has its zones.
    pub(crate) async fn run(self: Arc<Self>, permission: AddressPermission) {
        let _ = self.handle.plan.subscribe().wait_for(|plan| !plan.addresses.is_empty()).await;
        self.cluster.status_handle.wait_for(|status| status.readiness.state != ReadinessState::Joining).await;
        if let Err(error) = self.serve(permission).await {
            tracing::error!(%error, "this node cannot serve the service addresses");
        }
        std::future::pending().await
    }

    /// Returns only if a thread cannot be started. The threads end when this future is dropped.
    async fn serve(self: &Arc<Self>, permission: AddressPermission) -> io::Result<()> {
        let handle = &self.handle;
        let ((virtual_ips, addresses), (peers_in, peers)) =
            (watch::channel(Vec::new()), watch::channel(Arc::default()));
        let (report, held) = watch::channel(Vec::new());
        let ports = HolderPorts { addresses, peers, report, state: handle.clone() };
        let port = self.gossip_port.wrapping_add(1);
        let (holder, machine) = HolderThread::new(self.name.clone(), port, self.secrets.clone(), permission, ports)?;
        std::thread::Builder::new().name("addresses".to_owned()).spawn(move || holder.run())?;

        let mut tasks = JoinSet::new();
        let (found, occupied) = watch::channel(Some(Default::default()));
        tasks.spawn(occupancy::watch(self.cluster.status_handle.clone(), handle.clone(), self.dns_port, found));
        let members = MemberWatch::start(self.clone(), peers_in, &mut tasks).await;
        let (checks, on_trial) = SelfChecks::new(self.clone(), &machine, held.clone());
        tasks.spawn(checks.run());
        tasks.spawn(upstreams::watch(self.clone(), members.clone()));
        drain_file::start(handle.clone(), &mut tasks).await;
        let mut anycast = Anycast::start(self, machine)?;
        let (mut roles, began, mut listening) = (Roles::new(self), Instant::now(), Vec::<IpAddr>::new());
        loop {
            let (plan, members) = (handle.plan.borrow().clone(), members.borrow().clone());
            if listening != plan.addresses {
                listening.clone_from(&plan.addresses);
                self.open_listeners(&listening).await;
            }
            let mut now = roles.update(&plan, &members);
            now.iter_mut()
                .for_each(|(address, role)| *role = occupancy::role(&occupied.borrow(), *address, role.clone()));
            let in_lan: Vec<IpAddr> = plan.addresses.iter().copied().filter(|it| now[it] == Role::VirtualIp).collect();
            if members.has_all_peers || began.elapsed() >= PEERS_TIME || !virtual_ips.borrow().is_empty() {
                publish(&virtual_ips, in_lan.clone());
            }
            anycast.update(&now, &members, &on_trial.borrow());
            let states = held.borrow().clone();
            let state = |address: &IpAddr| state_of(*address, &now[address], &states, &anycast);
            publish(&handle.in_lan, in_lan);
            let addresses = plan.addresses.iter().map(state).collect();
            publish(&handle.report, ServiceReport { heartbeats: Vec::new(), addresses });
            tokio::time::sleep_until(next_poll(TICK)).await;
        }
    }

    /// Opens the sockets for the service addresses, if others do not cover them. They must be open before the node takes part,
    /// because another one can hand an address over at any moment. They stay open after an address was removed: nothing
    /// arrives there any more.
    async fn open_listeners(&self, addresses: &[IpAddr]) {
        let covers = |own: IpAddr, ip: IpAddr| own == ip || own.is_unspecified() && own.is_ipv4() == ip.is_ipv4();
        let is_open = |ip: &IpAddr| self.dns.iter().any(|own| own.port() == self.dns_port && covers(own.ip(), *ip));
        let new = addresses.iter().filter(|ip| !is_open(ip));
        let new = new.map(|&ip| Listener { address: (ip, self.dns_port).into(), shared: true }).collect();
        LaterListeners::open(&self.listeners, new, false).await;
    }
}

/// The node's state for an address. `virtual_ips` are the states in the holder's thread.
fn state_of(address: IpAddr, role: &Role, virtual_ips: &[ServiceState], anycast: &Anycast<'_>) -> ServiceState {
    let waiting = ServiceState { address, held_since_ms: None, next: None, is_near: true, problem: None };
    let excluded = |reason| ServiceState { is_near: false, problem: Some(reason), ..waiting.clone() };
    match role {
        Role::VirtualIp => virtual_ips.iter().find(|state| state.address == address).cloned().unwrap_or(waiting),
        Role::Anycast(prefix) => ServiceState {
            held_since_ms: anycast.since_ms(address),
            problem: anycast.problem(address, *prefix),
            ..waiting
        },
        Role::Undecided => waiting,
        Role::Occupied => {
            let reason = "it has reached no current member since its start, and another machine answers DNS queries";
            ServiceState { problem: Some(format!("{reason} at {address}")), ..waiting }
        }
        Role::RemoteVirtualIp(node) => excluded(format!(
            "{address} is a virtual IP in the LAN of {node}; to announce it by BGP, add it to bgp.prefixes"
        )),
        Role::Excluded(reason) => excluded(reason.clone()),
    }
}
