//! Notifies secondaries of changed zones. [`grapevine_configuration::secondary::notifications`] decides, and this task does the lookups and sends the
//! messages.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use domain::base::iana::Rcode;
use grapevine_configuration::access::{ClientAction, CredentialKind, Requester};
use grapevine_configuration::cluster_state::ZoneKind;
use grapevine_configuration::secondary::{Notifications, NotifyMode, Recipient, SecondarySettings};
use grapevine_control::cluster::{Parts, ServedZones};
use grapevine_dns::zone::{Name, ZoneSet, serial_gt};
use grapevine_io::audit::AuditJournal;
use grapevine_io::host::{random, unix_time};
use grapevine_io::metrics::Metrics;
use grapevine_io::pace::pause_after;
use grapevine_io::ports::{Published, StatusHandle};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::name_servers::{self, NameServers};
use super::notify_message::{code_of, exchange, notify_message, serial_in, soa_query};
use super::state::SecondaryFeature;

/// The maximum number of zones whose name servers are looked up concurrently.
const MAX_LOOKUPS: usize = 64;
/// The maximum number of unanswered messages. Further ones wait for a free slot.
const MAX_EXCHANGES: usize = 256;
/// How long the list of members is cached. A dead member's secondaries are taken over that much later.
const MEMBERS_AGE: Duration = Duration::from_secs(1);
/// The maximum number of secondaries whose last problem is remembered, so that each is logged once.
const MAX_TROUBLED: usize = 1000;

/// The task that notifies secondaries.
pub(super) struct Notifier {
    /// The written zones.
    zones: watch::Receiver<Arc<ZoneSet>>,
    /// The members.
    status_handle: StatusHandle,
    /// The settings, which may change.
    settings: watch::Receiver<SecondarySettings>,
    /// The zones of the base and of each view, with the TSIG keys and the access rules.
    served: Arc<Published>,
    /// Counts messages.
    metrics: Arc<Metrics>,
    /// Records the use of keys.
    audit: Arc<AuditJournal>,
    began: Instant,
    name_servers: NameServers,
    notifications: Notifications,
    /// The serials by origin. Here and in each recipient, the origin of a view's zone is qualified.
    serials: HashMap<Name, u64>,
    /// Changed zones whose name servers are not looked up yet.
    unresolved: BTreeSet<Name>,
    lookups: JoinSet<FoundServers>,
    exchanges: JoinSet<Exchanged>,
    next_status: Instant,
    /// The last problem with each secondary.
    troubled: BTreeMap<SocketAddr, String>,
}

/// The addresses of a zone's name servers.
type FoundServers = (Name, Vec<IpAddr>);

/// The result of one message.
struct Exchanged {
    recipient: Recipient,
    sent: Duration,
    /// Whether the message was an SOA query.
    is_check: bool,
    answer: std::io::Result<Vec<u8>>,
}

impl Notifier {
    pub(super) fn new(feature: &SecondaryFeature, parts: &Parts) -> Notifier {
        Notifier {
            zones: parts.get(),
            status_handle: feature.cluster.status_handle.clone(),
            settings: feature.settings.subscribe(),
            served: parts.get::<ServedZones>().0,
            metrics: parts.get(),
            audit: parts.get(),
            began: Instant::now(),
            name_servers: NameServers::new(parts.get()),
            notifications: Notifications::default(),
            serials: HashMap::new(),
            unresolved: BTreeSet::new(),
            lookups: JoinSet::new(),
            exchanges: JoinSet::new(),
            next_status: Instant::now(),
            troubled: BTreeMap::new(),
        }
    }

    /// Runs until the node ends. All zones count as changed when the node has joined its cluster: if it was responsible for a
    /// secondary before a short stop, no other node has notified it of the last changes.
    pub(super) async fn run(mut self) {
        self.status_handle.wait_for(|status| status.readiness.state.runs_jobs()).await;
        self.note_changes();
        let mut next_scan = Instant::now();
        loop {
            let due = self.next_action();
            tokio::select! {
                Some(found) = self.lookups.join_next() => {
                    if let Ok((zone, servers)) = found {
                        self.note_servers(&zone, &servers);
                    }
                }
                Some(exchanged) = self.exchanges.join_next() => {
                    if let Ok(exchanged) = exchanged {
                        self.note_result(exchanged);
                    }
                }
                changed = changed_after(&mut self.zones, next_scan) => {
                    if changed.is_err() {
                        // The node has ended.
                        return;
                    }
                    let began = Instant::now();
                    self.note_changes();
                    next_scan = Instant::now() + pause_after(began.elapsed(), Duration::ZERO);
                }
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
            }
            self.look_up();
            self.look_at_members().await;
            self.send();
        }
    }

    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    /// When to check the members or the list of messages again.
    fn next_action(&self) -> Option<Instant> {
        let due = self.began + self.notifications.next_due()?;
        let due = if self.exchanges.len() < MAX_EXCHANGES { due } else { self.next_status };
        Some(due.min(self.next_status))
    }

    /// The zones whose serials have changed since the last call.
    fn changed_zones(&mut self) -> Vec<Name> {
        self.zones.mark_unchanged();
        let served = self.served.load();
        let snapshots = std::iter::once(&***served).chain(served.of_views());
        let zones = snapshots.flat_map(|it| it.of_kinds(ZoneKind::is_zone));
        let serials = zones.map(|zone| (zone.overlay().unwrap_or(zone).origin().clone(), zone.serial()));
        let before = std::mem::replace(&mut self.serials, serials.collect());
        let changed = self.serials.iter().filter(|(zone, serial)| before.get(zone) != Some(serial));
        changed.map(|(zone, _)| zone.clone()).collect()
    }

    /// Whether a recipient may know of a zone, and its transfer rule selects this view's zone.
    fn gets_zone(&self, Recipient { zone, secondary, key }: &Recipient, is_name_server: bool) -> bool {
        let (served, origin) = (self.served.load(), zone.without_view());
        let (access, requester) =
            (served.state().configuration().access(), Requester { key: key.clone(), address: secondary.ip() });
        let rule = access.rule_for(&requester, ClientAction::Transfer, &origin);
        // The key of `zone publish` is for the published zones only.
        let is_limited = key.as_ref().is_some_and(|key| access.catalog_reader(key).is_some());
        let is_listed = || self.settings.borrow().allow_transfer.iter().any(|it| it.contains(&secondary.ip()));
        if rule.is_none() && (is_limited || access.private.contains(&origin) && !is_name_server && !is_listed()) {
            return false;
        }
        let own = served.of_view(rule.and_then(|rule| rule.view())).and_then(|zones| zones.get(&origin));
        own.is_some_and(|own| own.overlay().unwrap_or(own).origin() == zone)
    }

    fn note_changes(&mut self) {
        let settings = self.settings.borrow().clone();
        for zone in self.changed_zones() {
            if settings.notify != NotifyMode::No {
                settings.also_notify.iter().for_each(|secondary| self.note(&zone, secondary.address, false));
            }
            if settings.notify == NotifyMode::Yes {
                self.unresolved.insert(zone);
            }
        }
    }

    fn note(&mut self, zone: &Name, secondary: SocketAddr, is_name_server: bool) {
        let (keys, now) = (self.settings.borrow().keys_for(secondary), self.now());
        for recipient in keys.into_iter().map(|key| Recipient { zone: zone.clone(), secondary, key }) {
            if self.gets_zone(&recipient, is_name_server) && !self.notifications.note(recipient, now) {
                self.metrics.notifies_unanswered.inc();
            }
        }
    }

    /// Looks up the name servers of changed zones.
    fn look_up(&mut self) {
        while self.lookups.len() < MAX_LOOKUPS
            && let Some(origin) = self.unresolved.pop_first()
        {
            let zones = self.zones.borrow().clone();
            let served = self.served.load();
            let Some(names) = served.served_zone(&origin).map(|zone| name_servers::names(zone)) else { continue };
            let zones = origin.view().and_then(|view| served.of_view(Some(&view))).map_or(&zones, |view| view.zones());
            let (mut found, mut outside) = (Vec::new(), Vec::new());
            for name in names {
                match name_servers::own_addresses(zones, &name) {
                    own if own.is_empty() => outside.push(name),
                    own => found.extend(own),
                }
            }
            if outside.is_empty() || !self.settings.borrow().is_reachable() {
                self.note_servers(&origin, &found);
                continue;
            }
            let servers = self.name_servers.clone();
            self.lookups.spawn(async move {
                for name in outside {
                    found.extend(servers.outside_addresses(&name).await.iter());
                }
                (origin, found)
            });
        }
    }

    /// Records a change for the name servers of a zone that are not nodes of this cluster.
    fn note_servers(&mut self, zone: &Name, servers: &[IpAddr]) {
        let settings = self.settings.borrow().clone();
        let node_status = self.status_handle.last_members();
        for &server in servers {
            let members = node_status.members.iter().map(|member| member.gossip.ip());
            if settings.source_for(server).is_some() && !settings.is_own(server, members) {
                self.note(zone, SocketAddr::new(server, grapevine_configuration::secondary::DNS_PORT), true);
            }
        }
    }

    /// Reads the list of members while there are changes to announce.
    async fn look_at_members(&mut self) {
        if self.notifications.is_idle() || Instant::now() < self.next_status {
            return;
        }
        let began = Instant::now();
        let node_status = self.status_handle.members().await;
        self.next_status = Instant::now() + pause_after(began.elapsed(), MEMBERS_AGE);
        let live = node_status.members.iter().filter(|member| member.this_node || member.state.is_active());
        let live = live.map(|member| member.name.clone()).collect();
        let now = self.now();
        self.notifications.set_members(&node_status.name, live, now);
    }

    fn send(&mut self) {
        if self.exchanges.len() >= MAX_EXCHANGES {
            return;
        }
        let now = self.now();
        let due = self.notifications.take_due(now);
        let served = self.served.load();
        for recipient in due.notify {
            if let Some(zone) = served.served_zone(&recipient.zone) {
                let message = notify_message(random(), zone);
                self.metrics.notifies_sent.inc();
                self.exchange(recipient, message, now, false);
            }
        }
        for recipient in due.check {
            let message = soa_query(random(), &recipient.zone.without_view());
            self.exchange(recipient, message, now, true);
        }
        for Recipient { zone, secondary, .. } in due.given_up {
            self.metrics.notifies_unanswered.inc();
            tracing::info!(%zone, %secondary, "the secondary does not have the zone's changes; it will refresh by itself");
        }
    }

    fn exchange(&mut self, recipient: Recipient, message: Vec<u8>, sent: Duration, is_check: bool) {
        let settings = self.settings.borrow().clone();
        let Some(first) = settings.source_for(recipient.secondary.ip()) else { return };
        // A secondary in one of the node's networks knows it by its address there.
        let on_link = grapevine_io::host::source_for(recipient.secondary.ip()).filter(|source| source.is_on_link);
        let source = on_link.map_or(first, |source| source.ip);
        let message = match &recipient.key {
            // `status` reports a missing key.
            Some(key) => {
                let signed =
                    self.served.load().state().configuration().access().sign(key, &message, unix_time().as_secs());
                if signed.is_some() {
                    self.audit.used(CredentialKind::Key, &key.to_string(), recipient.secondary.ip());
                }
                signed.unwrap_or(message)
            }
            None => message,
        };
        self.exchanges.spawn(async move {
            let answer = exchange(source, recipient.secondary, &message).await;
            Exchanged { recipient, sent, is_check, answer }
        });
    }

    fn note_result(&mut self, Exchanged { recipient, sent, is_check, answer }: Exchanged) {
        if is_check {
            let served = self.served.load().served_zone(&recipient.zone).map(|zone| zone.soa().serial);
            let has = answer.ok().and_then(|answer| serial_in(&answer, &recipient.zone.without_view()));
            // A secondary that does not answer queries of this node was notified, and that has to be enough.
            let is_behind = served.zip(has).is_some_and(|(served, has)| serial_gt(served, has));
            return self.notifications.note_check(recipient, sent, !is_behind);
        }
        let (zone, secondary) = (recipient.zone.clone(), recipient.secondary);
        let problem = match answer {
            Ok(answer) => {
                self.metrics.notifies_answered.inc();
                self.notifications.note_answer(recipient, sent);
                let code = code_of(&answer);
                (code != 0).then(|| {
                    format!("{}; configure this node as a primary of the zone there", Rcode::masked_from_int(code))
                })
            }
            Err(error) => Some(error.to_string()),
        };
        let Some(problem) = problem else {
            self.troubled.remove(&secondary);
            return;
        };
        if self.troubled.get(&secondary) != Some(&problem) && self.troubled.len() < MAX_TROUBLED {
            tracing::info!(%zone, %secondary, problem, "the secondary does not accept notifications");
            self.troubled.insert(secondary, problem);
        }
    }
}

/// Waits until the zones have changed, and at least until a moment.
async fn changed_after(
    zones: &mut watch::Receiver<Arc<ZoneSet>>,
    moment: Instant,
) -> Result<(), watch::error::RecvError> {
    sleep_until(moment).await;
    zones.changed().await
}
