//! Tells the node where it is and where the others are: follows its own address, resolves its seeds, and listens to its LAN.

use std::collections::BTreeSet;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use grapevine_node::node::Event;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout};

use super::address_family::{OtherFamily, Reaction};
use super::discovery::{Discovery, LanPlace};
use super::endpoint::{Binding, Endpoint, EndpointError};
use super::network::or_never;
use super::own_address::{AddressChoice, OwnAddress};
use super::seal::Sealer;
use super::secrets::Secrets;
use super::seeds::{Resolved, resolve_all};
use crate::late_address::{is_here, is_own};
use crate::metrics::Metrics;
use crate::pace::polls;
use crate::private_file;

/// How often the machine's addresses are read.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How long the start waits for names, so that the first address is the right one.
const FIRST_TIME: Duration = Duration::from_millis(500);
/// The pause between two resolutions doubles up to this while nothing changes, and up to the second while a name has no address.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
const UNRESOLVED_PAUSE: Duration = Duration::from_secs(3);

/// The settings of gossip. Changes of the first three and of the members are ignored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LocatorSettings {
    /// The address and the port of the sockets.
    pub listen: (OwnAddress, u16),
    /// Those at which other nodes reach them, if they differ.
    pub advertise: Option<(OwnAddress, u16)>,
    /// Whether the node looks for others in its LAN.
    pub discover: bool,
    /// The seeds as `host:port`.
    pub seeds: Vec<String>,
    /// The addresses of some members. The locator replaces them by the one that it has discovered last.
    pub members: Vec<IpAddr>,
    /// The interface on which it has discovered that one.
    pub lan: Option<String>,
    /// The file with the name of that interface, for a start in a new subnet.
    pub lan_file: PathBuf,
    /// The service and anycast addresses.
    pub shared: Vec<IpAddr>,
    /// See [`Event::AbsenceTimeout`].
    pub absence_timeout: Option<Duration>,
}

/// See the module.
pub struct Locator {
    settings: LocatorSettings,
    resolved: Resolved,
    /// The machine's address for gossip. Without one, the sockets are on loopback.
    own: Option<IpAddr>,
    advertised: SocketAddr,
    binding: Arc<Binding>,
    /// The groups that the node has joined.
    discovery: Option<(Discovery, LanPlace)>,
    other_family: OtherFamily,
    /// The index of [`LocatorSettings::lan`], once a member was discovered there.
    remembered: Option<u32>,
    /// Why there is no address to advertise.
    problem: Option<String>,
    /// The warnings since the address last changed, which are not repeated.
    warnings: BTreeSet<String>,
}

impl LocatorSettings {
    /// The host name in a setting, in the form of a seed.
    fn name_in((address, _): &(OwnAddress, u16)) -> Option<String> {
        let OwnAddress::Name(name) = address else { return None };
        let is_interface = crate::netlink::interfaces().is_ok_and(|links| links.iter().any(|link| link.name == *name));
        (!is_interface).then(|| format!("{name}:0"))
    }

    fn names(&self) -> Vec<String> {
        let own = [&self.listen].into_iter().chain(&self.advertise).filter_map(LocatorSettings::name_in);
        self.seeds.iter().cloned().chain(own).collect()
    }

    fn choose(
        &self,
        setting: &(OwnAddress, u16),
        resolved: &Resolved,
        current: Option<IpAddr>,
    ) -> Option<(IpAddr, String)> {
        let named = LocatorSettings::name_in(setting).and_then(|name| resolved.get(&name));
        let named = Vec::from_iter(named.into_iter().flatten().map(SocketAddr::ip));
        // Debian resolves a machine's own name to a loopback address.
        let is_hint = |seed: &&SocketAddr| !seed.ip().is_loopback() || seed.port() != self.listen.1 && !self.discover;
        let seeds = Vec::from_iter(self.addresses_of_seeds(resolved).filter(is_hint).map(SocketAddr::ip));
        let chosen = AddressChoice {
            seeds: &seeds,
            members: &self.members,
            lan: self.lan.as_deref(),
            named: &named,
            shared: &self.shared,
            current,
        }
        .choose(&setting.0);
        // Behind NAT, no interface has the advertised address.
        let behind_nat = named.first().filter(|_| self.advertise.as_ref() == Some(setting));
        chosen.or_else(|| Some((*behind_nat?, "of the host name".to_owned())))
    }

    fn addresses_of_seeds<'r>(&self, resolved: &'r Resolved) -> impl Iterator<Item = &'r SocketAddr> {
        self.seeds.iter().filter_map(|name| resolved.get(name)).flatten()
    }
}

impl Locator {
    /// Takes the place of [`Locator::run`] in a node without a gossip port.
    pub async fn run_standalone(mut settings: watch::Receiver<LocatorSettings>, node: mpsc::Sender<Event>) {
        let _ = node.send(Event::Seeds { addresses: Vec::new(), are_all: true }).await;
        settings.mark_changed();
        while settings.changed().await.is_ok() {
            let absence_timeout = settings.borrow_and_update().absence_timeout;
            let _ = node.send(Event::AbsenceTimeout(absence_timeout)).await;
        }
        node.closed().await;
    }

    /// Chooses the first address, and opens the sockets there.
    pub async fn bind(
        mut settings: LocatorSettings,
        secrets: Arc<Secrets>,
        metrics: Arc<Metrics>,
    ) -> Result<(Locator, Endpoint), EndpointError> {
        settings.lan = std::fs::read_to_string(&settings.lan_file).ok().filter(|_| settings.discover);
        let (setting, port) = &settings.listen;
        let literal = if let OwnAddress::Literal(ip) = setting { Some(*ip) } else { None };
        let names = if literal.is_some_and(|ip| !ip.is_unspecified()) { Vec::new() } else { settings.names() };
        let resolved = timeout(FIRST_TIME, resolve_all(names, Resolved::new())).await.unwrap_or_default();
        let first = literal.or_else(|| Some(settings.choose(&settings.listen, &resolved, None)?.0));
        let endpoint =
            Endpoint::bind((first.unwrap_or(Ipv4Addr::LOCALHOST.into()), *port).into(), secrets, metrics).await?;
        let binding = Arc::clone(&endpoint.datagrams.binding);
        let advertised = (Ipv4Addr::LOCALHOST, binding.address().port()).into();
        let mut locator = Locator {
            settings,
            resolved,
            own: None,
            advertised,
            binding,
            discovery: None,
            other_family: OtherFamily::default(),
            remembered: None,
            problem: None,
            warnings: BTreeSet::new(),
        };
        locator.follow_address();
        Ok((locator, endpoint))
    }

    /// The address at which other nodes reach this one.
    pub fn advertised(&self) -> SocketAddr {
        self.advertised
    }

    /// Runs until the driver ends.
    pub async fn run(
        mut self,
        mut settings: watch::Receiver<LocatorSettings>,
        mut sealer: Sealer,
        node: mpsc::Sender<Event>,
    ) {
        let (mut looks, mut pause, mut resolve_at) = (polls(LOOK_EVERY), LOOK_EVERY, Instant::now());
        let (mut resolving, mut reported, mut problem) = (None::<BoxFuture<'_, Resolved>>, None, None);
        settings.mark_changed();
        while !node.is_closed() {
            let mut events = Vec::new();
            tokio::select! {
                Ok(()) = settings.changed() => {
                    let LocatorSettings { seeds, shared, absence_timeout, .. } = settings.borrow_and_update().clone();
                    (self.settings.seeds, self.settings.shared, resolve_at, resolving) = (seeds, shared, Instant::now(), None);
                    events.push(Event::AbsenceTimeout(absence_timeout));
                }
                resolved = or_never(resolving.as_mut()) => {
                    let longest = if resolved.values().any(|it| it.is_empty()) { UNRESOLVED_PAUSE } else { LONGEST_PAUSE };
                    pause = if resolved == self.resolved { longest.min(pause * 2) } else { LOOK_EVERY };
                    (self.resolved, resolving, resolve_at) = (resolved, None, Instant::now() + pause);
                }
                found = or_never(self.discovery.as_mut().map(|(it, _)| it.receive(&sealer))) => {
                    if let Some(address) = found {
                        self.note_discovered(address, &mut sealer).await;
                        if self.can_reach(address) {
                            let _ = node.send(Event::Discovered(address)).await;
                        }
                    }
                    continue;
                }
                () = self.binding.multicast.notified(), if self.discovery.is_some() => self.announce(&mut sealer).await,
                _ = looks.tick() => {}
            }
            if self.follow_address() {
                (pause, resolve_at) = (LOOK_EVERY / 2, Instant::now());
                events.push(Event::Moved(self.advertised));
                self.warnings.clear();
                self.other_family = OtherFamily::default();
            }
            if std::mem::replace(&mut problem, self.problem.clone()) != self.problem {
                events.push(Event::AddressProblem(self.problem.clone()));
            }
            self.join_group();
            if resolving.is_none() && Instant::now() >= resolve_at {
                resolving = Some(resolve_all(self.settings.names(), self.resolved.clone()).boxed());
            }
            let seeds = self.seeds();
            if reported.replace(seeds.clone()).as_ref() != Some(&seeds) {
                events.push(Event::Seeds { addresses: seeds.0, are_all: seeds.1 });
            }
            for event in events {
                let _ = node.send(event).await;
            }
        }
    }

    /// Moves the sockets if the machine has a better address. Returns whether the advertised one has changed.
    fn follow_address(&mut self) -> bool {
        let (settings, bound) = (&self.settings, self.binding.address());
        let outside = settings.advertise.as_ref().map(|setting| {
            Some(SocketAddr::new(settings.choose(setting, &self.resolved, Some(self.advertised.ip()))?.0, setting.1))
        });
        match settings.choose(&settings.listen, &self.resolved, self.own) {
            Some((ip, reason)) if self.own != Some(ip) => {
                let is_fixed = settings.listen.0 == OwnAddress::Literal(ip);
                match self.binding.move_to(ip) {
                    Ok(()) if is_fixed || outside.is_some() => self.own = Some(ip),
                    Ok(()) => {
                        tracing::info!("the gossip address is {}: {reason}", SocketAddr::new(ip, bound.port()));
                        self.own = Some(ip);
                    }
                    Err(error) => self.warn(error.to_string()),
                }
            }
            _ => {}
        }
        let advertised = outside.unwrap_or_else(|| Some(SocketAddr::new(self.own?, bound.port())));
        let setting = if outside.is_some() { "gossip.advertise" } else { "gossip.listen" };
        self.problem =
            advertised.is_none().then(|| format!("no address matches {setting}; other nodes cannot reach this one"));
        self.problem.clone().into_iter().for_each(|problem| self.warn(problem));
        let (before, bound) = (self.advertised, self.binding.address());
        self.advertised = advertised.unwrap_or(before);
        let ip = self.advertised.ip();
        if !ip.is_loopback() && (bound.ip().is_loopback() || bound.is_ipv4() && ip.is_ipv6() && is_here(ip)) {
            self.warn(format!(
                "the node advertises {ip}, but listens on {bound}; unless a proxy connects them, set --gossip"
            ));
        }
        // With a wildcard socket, the firewalls of other nodes expect the advertised address.
        let source = Some(bound.ip()).filter(|ip| !ip.is_unspecified());
        self.binding.source.store(source.or_else(|| Some(ip).filter(|ip| is_here(*ip))).map(Arc::new));
        self.advertised != before
    }

    /// Lets the next choice of the own address follow a discovered node.
    async fn note_discovered(&mut self, address: SocketAddr, sealer: &mut Sealer) {
        let own = self.advertised.ip();
        let reaction = match address.is_ipv4() == own.is_ipv4() {
            true => Reaction::Follow,
            false => self.other_family.hear(own, &self.settings.members, Instant::now()),
        };
        match reaction {
            Reaction::Follow if address != self.advertised => {
                self.settings.members = vec![address.ip()];
                self.remember_lan();
            }
            Reaction::Announce => self.announce(sealer).await,
            Reaction::Stay => {
                self.warn(format!("the node at {address} cannot join until it has an IPv4 gossip address"))
            }
            Reaction::Follow | Reaction::Wait => {}
        }
    }

    /// An IPv6 wildcard covers both families.
    fn can_reach(&self, address: SocketAddr) -> bool {
        let bound = self.binding.address();
        bound.is_ipv4() == address.is_ipv4() || bound.is_ipv6() && bound.ip().is_unspecified()
    }

    fn join_group(&mut self) {
        let place = self.own.filter(|_| self.settings.discover).and_then(LanPlace::of);
        if let Some(place @ LanPlace { own, .. }) =
            place.filter(|place| self.discovery.as_ref().is_none_or(|(_, it)| it != place))
        {
            match Discovery::open(place) {
                Ok(discovery) => self.discovery = Some((discovery, place)),
                Err(error) => {
                    self.warn(format!("LAN discovery does not work at {own}: {error}; name a seed with --join"))
                }
            }
        }
    }

    fn remember_lan(&mut self) {
        let index = self.discovery.as_ref().map(|(_, place)| place.link);
        if std::mem::replace(&mut self.remembered, index) != index
            && let Some(link) = crate::netlink::interfaces().into_iter().flatten().find(|it| Some(it.index) == index)
            && self.settings.lan.replace(link.name.clone()).as_ref() != Some(&link.name)
            && let Err(error) =
                private_file::create(&self.settings.lan_file).and_then(|mut file| file.write_all(link.name.as_bytes()))
        {
            self.warn(format!("cannot write {}: {error}", self.settings.lan_file.display()));
        }
    }

    async fn announce(&mut self, sealer: &mut Sealer) {
        let Some((discovery, LanPlace { own, .. })) = &self.discovery else { return };
        if let Err(error) = discovery.announce(sealer, self.advertised).await {
            self.warn(format!("LAN discovery does not work at {own}: {error}; name a seed with --join"));
        }
    }

    /// The addresses of the seeds, with the advertised one for each that is this node, and whether they are all.
    fn seeds(&self) -> (Vec<SocketAddr>, bool) {
        let (bound, is_chosen) = (self.binding.address(), !matches!(self.settings.listen.0, OwnAddress::Literal(_)));
        let is_this_node = |seed: SocketAddr| {
            let is_unbound = is_chosen || seed.is_ipv4() != bound.is_ipv4();
            is_own(seed, &[bound]) || seed.port() == bound.port() && is_unbound && is_here(seed.ip())
        };
        let seeds = self.settings.addresses_of_seeds(&self.resolved);
        let mut seeds = Vec::from_iter(seeds.map(|seed| if is_this_node(*seed) { self.advertised } else { *seed }));
        seeds.sort_unstable();
        seeds.dedup();
        let has_resolved = |name: &String| self.resolved.get(name).is_some_and(|addresses| !addresses.is_empty());
        (seeds, self.own.is_some_and(is_here) && self.settings.seeds.iter().all(has_resolved))
    }

    fn warn(&mut self, warning: String) {
        if self.warnings.insert(warning.clone()) {
            tracing::warn!("{warning}");
        }
    }
}
