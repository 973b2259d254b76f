//! The service addresses that the cluster holds: when this node takes part, and what its thread for them has to know.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::address_holder::{AddressPermission, HolderPorts, HolderState, HolderThread, NodeCondition, ask_itself};
use crate::admin::inquire;
use crate::config::BgpSettings;
use crate::gossip::Secrets;
use crate::metrics::Metrics;
use crate::node::View;
use crate::ports::{OutgoingInquiry, Published, RecentView, Views};
use crate::route_announcer::RouteState;
use crate::serve::{LaterListeners, Listener};
use crate::vocabulary::{Inquiry, MemberState, Reply};
use crate::zone::Zone;

/// How often the node looks for other members, and whether its zones are old.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(2);
/// How often members without a report are asked again. Their addresses rarely change.
const ASK_ALL_EVERY: Duration = Duration::from_secs(30);
/// How long members may take to answer from memory.
pub(super) const ANSWER_TIME: Duration = Duration::from_secs(1);
/// How long to wait for members that have not heard of their first service address yet.
const FIRST_TIME: Duration = Duration::from_millis(1500);
const AGAIN: Duration = Duration::from_millis(100);
/// How often the node asks itself. After this many failures it does not count as fit.
const ASK_EVERY: Duration = Duration::from_millis(500);
const FAILURES: u32 = 3;
/// For how long zones may be older than those of others.
const OLD_TIME: Duration = Duration::from_secs(30);

/// The connections to the rest of the node.
pub(super) struct ServicePart {
    pub(super) name: String,
    /// The preferred port for heartbeats.
    pub(super) port: u16,
    pub(super) secrets: Arc<Secrets>,
    /// How it can set addresses. This is taken when it begins.
    pub(super) permission: Option<AddressPermission>,
    pub(super) handle: HolderState,
    /// The service addresses in the settings.
    pub(super) wanted: watch::Receiver<Vec<IpAddr>>,
    pub(super) views: Views,
    pub(super) zones: Arc<Published>,
    pub(super) members: mpsc::Sender<OutgoingInquiry>,
    /// The addresses where the node answers DNS, and the port of the service addresses.
    pub(super) dns: Vec<SocketAddr>,
    pub(super) dns_port: u16,
    /// Opens sockets for further ones.
    pub(super) listeners: mpsc::Sender<LaterListeners>,
    pub(super) metrics: Arc<Metrics>,
    /// The routers to which the node announces the addresses, if its file names any.
    pub(super) bgp: Option<BgpSettings>,
    pub(super) routes: RouteState,
}

type HeartbeatAddresses = Arc<BTreeMap<String, Vec<SocketAddr>>>;

impl ServicePart {
    /// Takes part from the moment when there is a service address and the node can answer.
    pub(super) async fn run(mut self, ready: impl Future<Output = ()>, stop: CancellationToken) {
        let begin = async {
            let _ = self.wanted.wait_for(|wanted| !wanted.is_empty()).await;
            ready.await;
        };
        if stop.run_until_cancelled(begin).await.is_none() {
            return;
        }
        if let Some(settings) = self.bgp.take() {
            let routes = self.routes.clone();
            return self.announce(settings, routes, stop).await;
        }
        let (held_in, addresses) = watch::channel(Vec::new());
        let (peers_in, peers) = watch::channel(HeartbeatAddresses::default());
        let (condition, report) = (self.handle.condition.subscribe(), self.handle.report.clone());
        let ports = HolderPorts { addresses, peers, condition, report, others: self.handle.others.clone() };
        let own_answers = self.own_answers();
        let permission = self.permission.expect("it is taken once");
        let holder = match HolderThread::new(self.name, self.port, self.secrets, permission, ports) {
            Ok(holder) => holder,
            Err(error) => return tracing::error!(%error, "this node cannot take part in holding service addresses"),
        };
        self.handle.port.send_replace(Some(holder.port()));
        let thread = std::thread::Builder::new().name("addresses".to_owned()).spawn(move || holder.run());
        if let Err(error) = thread {
            return tracing::error!(%error, "this node cannot take part in holding service addresses");
        }
        let mut tasks = JoinSet::new();
        tasks.spawn(own_answers.watch());
        let mut search = PeerSearch { members: self.members, peers: BTreeMap::new(), asked: Instant::now() };
        let (mut view, mut old_since) = (RecentView::new(self.views), None);
        let first = Instant::now();
        while !stop.is_cancelled() {
            let wanted = self.wanted.borrow_and_update().clone();
            let now = view.get().await;
            let is_complete = search.look(&now).await;
            peers_in.send_if_modified(|known| {
                let is_new = **known != search.peers;
                if is_new {
                    *known = Arc::new(search.peers.clone());
                }
                is_new
            });
            if !is_complete && first.elapsed() < FIRST_TIME && held_in.borrow().is_empty() {
                sleep(AGAIN).await;
                continue;
            }
            open_listeners(&self.listeners, &self.dns, self.dns_port, &wanted).await;
            held_in.send_if_modified(|held| {
                let is_new = *held != wanted;
                *held = wanted;
                is_new
            });
            set_outdated(&self.handle, &now, &mut old_since);
            tokio::select! {
                () = stop.cancelled() => {}
                _ = self.wanted.changed() => {}
                () = sleep(LOOK_EVERY) => {}
            }
        }
    }

    pub(super) fn own_answers(&self) -> OwnAnswers {
        OwnAnswers {
            dns: self.dns.clone(),
            dns_port: self.dns_port,
            zones: self.zones.clone(),
            handle: self.handle.clone(),
            metrics: self.metrics.clone(),
        }
    }
}

/// Opens the sockets for the service addresses, if others do not cover them. They must be open before the node takes part,
/// because another one can hand an address over at any moment. They stay open after an address was taken from the settings:
/// nothing arrives there any more.
pub(super) async fn open_listeners(
    listeners: &mpsc::Sender<LaterListeners>,
    dns: &[SocketAddr],
    port: u16,
    wanted: &[IpAddr],
) {
    let is_open = |ip: &IpAddr| dns.iter().any(|own| own.port() == port && covers(own.ip(), *ip));
    let new = wanted.iter().filter(|ip| !is_open(ip));
    let new = new.map(|&ip| Listener { address: (ip, port).into(), shared: true }).collect();
    LaterListeners::open(listeners, new, false).await;
}

/// Whether a socket on the first address gets what is sent to the second one.
fn covers(own: IpAddr, ip: IpAddr) -> bool {
    own == ip || own.is_unspecified() && own.is_ipv4() == ip.is_ipv4()
}

/// Notes that this node cannot have the newest zones, once that has been so for a while.
pub(super) fn set_outdated(handle: &HolderState, view: &View, since: &mut Option<Instant>) {
    let is_alone =
        view.missing().next().is_some() && !view.members.iter().any(|it| !it.this_node && it.state.is_active());
    let problem = view.problems.first().cloned();
    let problem = problem.or_else(|| is_alone.then(|| "it reaches no other member".to_owned()));
    let since = problem.as_ref().map(|_| *since.get_or_insert_with(Instant::now));
    let outdated = problem.filter(|_| since.is_some_and(|since| since.elapsed() >= OLD_TIME));
    handle.condition.send_if_modified(|condition| {
        let is_new = condition.outdated != outdated;
        condition.outdated = outdated;
        is_new
    });
}

/// Hands over the addresses of a node that is about to stop. It takes no time if there are none.
pub(super) async fn leave(handle: HolderState) {
    let mut report = handle.report.subscribe();
    let holds =
        |report: &crate::vocabulary::ServiceReport| report.addresses.iter().any(|it| it.held_since_ms.is_some());
    if holds(&report.borrow()) {
        handle.condition.send_modify(|condition| condition.is_stopping = true);
        // The thread ends when the others have the addresses, or nobody takes them, and then drops its end.
        let _ = timeout(LEAVE_TIME, report.wait_for(|report| !holds(report))).await;
    }
}

/// How long others may take to take over the addresses. A node that announces them can have promised to stay for ten seconds.
const LEAVE_TIME: Duration = Duration::from_secs(15);

/// Finds out where the other members receive heartbeats.
struct PeerSearch {
    members: mpsc::Sender<OutgoingInquiry>,
    peers: BTreeMap<String, Vec<SocketAddr>>,
    /// When all were asked for the last time.
    asked: Instant,
}

impl PeerSearch {
    /// Reads the reports. Members without the addresses there are asked, from time to time. Returns whether all that are alive are known.
    async fn look(&mut self, view: &View) -> bool {
        // Those that are down may return at any moment.
        self.peers.retain(|name, _| view.members.iter().any(|it| it.name == *name && it.state != MemberState::Left));
        let (mut asked, is_due) = (JoinSet::new(), self.asked.elapsed() >= ASK_ALL_EVERY);
        if is_due {
            self.asked = Instant::now();
        }
        for member in view.members.iter().filter(|it| !it.this_node && it.state.is_active()) {
            let details = member.report.as_ref().and_then(|report| report.details.as_ref());
            if let Some(heartbeats) = details.map(|details| &details.service.heartbeats).filter(|all| !all.is_empty()) {
                self.peers.insert(member.name.clone(), heartbeats.clone());
            } else if is_due || !self.peers.contains_key(&member.name) {
                let (members, name, to) = (self.members.clone(), member.name.clone(), member.gossip);
                asked.spawn(async move { (name, timeout(ANSWER_TIME, inquire(&members, to, Inquiry::Service)).await) });
            }
        }
        while let Some(answer) = asked.join_next().await {
            if let Ok((name, Ok(Ok(Reply::Service(report))))) = answer
                && !report.heartbeats.is_empty()
            {
                self.peers.insert(name, report.heartbeats);
            }
        }
        view.members.iter().all(|it| it.this_node || !it.state.is_active() || self.peers.contains_key(&it.name))
    }
}

/// Asks the node's own DNS server again and again, at the service addresses that it holds.
pub(super) struct OwnAnswers {
    dns: Vec<SocketAddr>,
    dns_port: u16,
    zones: Arc<Published>,
    handle: HolderState,
    metrics: Arc<Metrics>,
}

impl OwnAnswers {
    pub(super) async fn watch(self) {
        let (mut pause, mut failures) = (interval(ASK_EVERY), 0);
        pause.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            pause.tick().await;
            let held = self
                .handle
                .report
                .borrow()
                .addresses
                .iter()
                .filter(|it| it.held_since_ms.is_some())
                .map(|it| it.address)
                .collect::<Vec<_>>();
            let held = held.into_iter().map(|ip| SocketAddr::new(ip, self.dns_port));
            let zone = {
                let zones = self.zones.load();
                let answers_all = |zone: &&Arc<Zone>| !zone.is_hidden() && !zones.state().is_restricted(zone);
                zones.iter().find(answers_all).map(|zone| zone.origin().clone())
            };
            let mut result = Ok(());
            for at in held.chain(self.dns.first().copied()) {
                result = result
                    .and(ask_itself(at, zone.as_ref(), |source| self.metrics.own_questions.come_from(source)).await);
            }
            failures = if result.is_ok() { 0 } else { failures + 1 };
            let unanswered = result.err().filter(|_| failures >= FAILURES);
            if unanswered.is_some() || failures == 0 {
                self.handle.condition.send_if_modified(|condition: &mut NodeCondition| {
                    let is_new = condition.unanswered != unanswered;
                    condition.unanswered = unanswered;
                    is_new
                });
            }
        }
    }
}
