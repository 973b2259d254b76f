//! The process that sets the node's service addresses. It alone may change interfaces. From the network, it reads only who else
//! has these addresses, and the headers of route probes.
//!
//! The kernel removes each address after two seconds unless this process renews it, and this process removes all if the node
//! ends or hangs. So no machine keeps an address for which it does not answer.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::IpAddr;
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::Duration;

use grapevine_io::netlink::{LOOPBACK, Netlink, links};
use netlink_packet_core::{NLM_F_CREATE, NLM_F_REPLACE};
use netlink_packet_route::address::{
    AddressAttribute, AddressCacheInfo, AddressFlags, AddressHeaderFlags, AddressMessage, AddressScope,
};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use rustix::thread::{self, CapabilitySet, CapabilitySets};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

use super::announce::{announce, greet_router, probe};
use super::arp_ignore;
use super::orders::{HeldAddress, OrderOutcome, Orders};
use super::route_probe::RouteProbes;
use super::setter_process::{COMMAND, NEEDED, PROGRAM};
use super::watch::Watches;

/// How long the kernel keeps an address that is not renewed, in seconds.
const LIFETIME_S: u32 = 2;
/// How soon an address is renewed. Other programs hear of each renewal.
const RENEW_EVERY: Duration = Duration::from_millis(400);
/// A node that is silent for this long hangs. It sends its orders four times a second.
const HANG_TIME: Duration = Duration::from_millis(800);
/// The least time between multicast router advertisements (RFC 4861 §10).
const GREET_EVERY: Duration = Duration::from_secs(3);
/// How soon the process is restarted after it was killed.
const PAUSE: Duration = Duration::from_millis(100);

/// Executes the orders that come through standard input, a local socket, until the node closes it. A second process does
/// the work, and is started again if it ends: the node itself has no permission to do that.
pub fn run(is_worker: bool) -> io::Result<()> {
    // The node decides about the end. Its addresses are handed over before.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let _context = runtime.enter();
    let _ignored = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    if is_worker {
        return work();
    }
    loop {
        let ended = Command::new(PROGRAM).args([COMMAND, "--worker"]).status()?;
        if ended.success() {
            return Ok(());
        }
        std::thread::sleep(PAUSE);
    }
}

fn work() -> io::Result<()> {
    let _ = thread::set_name(c"grapevine-addr");
    thread::set_capabilities(
        None,
        CapabilitySets { effective: NEEDED, permitted: NEEDED, inheritable: CapabilitySet::empty() },
    )?;
    let mut node = UnixStream::from(rustix::stdio::stdin().try_clone_to_owned()?);
    node.set_read_timeout(Some(HANG_TIME))?;
    let (mut reader, mut line) = (BufReader::new(node.try_clone()?), String::new());
    let (held, watches, probes, greeted) = Default::default();
    let mut setter = Setter { netlink: Netlink::open()?, held, watches, probes, greeted };
    let mut told = OrderOutcome::default();
    loop {
        match reader.read_line(&mut line) {
            Ok(0) => break,
            Ok(_) => {
                // A line can be incomplete if this process has just taken over from another one.
                if let Ok(orders) = serde_json::from_str(&line) {
                    let outcome = setter.execute(&orders);
                    if outcome != told || !outcome.seen.is_empty() || !outcome.reached.is_empty() {
                        // The node may have closed its end since it sent the orders.
                        if writeln!(node, "{}", serde_json::to_string(&outcome)?).is_err() {
                            break;
                        }
                        told = outcome;
                    }
                }
                line.clear();
            }
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => setter.remove_all(),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(_) => break,
        }
    }
    setter.remove_all();
    Ok(())
}

/// Sets and removes addresses.
struct Setter {
    netlink: Netlink,
    /// The addresses that are set, with their interfaces and the times of the last renewals.
    held: BTreeMap<IpAddr, (u32, Instant)>,
    watches: Watches,
    probes: RouteProbes,
    /// The last greeting on unnumbered links.
    greeted: Option<Instant>,
}

impl Setter {
    fn execute(&mut self, orders: &Orders) -> OrderOutcome {
        for held in self.addresses().into_iter().filter(|held| !orders.hold.contains(held)) {
            self.remove(held.address, held.link);
        }
        let (mut outcome, mut is_silent) = (OrderOutcome::default(), None);
        for HeldAddress { address, link } in &orders.hold {
            if self.held.get(address).is_some_and(|(_, renewed)| renewed.elapsed() < RENEW_EVERY) {
                continue;
            }
            if self.is_unusable(*address) {
                self.remove(*address, *link);
            }
            if *link == LOOPBACK
                && address.is_ipv4()
                && let Err(error) = is_silent.get_or_insert_with(|| arp_ignore::ensure(&mut self.netlink))
            {
                let reason = format!(
                    "cannot set net.ipv4.conf.all.arp_ignore to 1, so this machine would answer ARP for {address}: {error}"
                );
                outcome.failures.push((*address, reason));
                continue;
            }
            let request = RouteNetlinkMessage::NewAddress(message(*address, *link));
            match self.netlink.change(request, NLM_F_CREATE | NLM_F_REPLACE) {
                Ok(()) => drop(self.held.insert(*address, (*link, Instant::now()))),
                Err(error) => {
                    self.held.remove(address);
                    outcome.failures.push((*address, error.to_string()));
                }
            }
        }
        if !orders.announce.is_empty() || !orders.probe.is_empty() {
            self.tell_network(orders, &mut outcome);
        }
        outcome.set = self.addresses();
        let on_cables = outcome.set.iter().filter(|held| held.link != LOOPBACK);
        outcome.seen = self.watches.look(on_cables.map(|held| (held.address, held.link)));
        outcome.reached = self.probes.exchange(&orders.route_probes);
        if !orders.unnumbered.is_empty() && self.greeted.is_none_or(|at| at.elapsed() >= GREET_EVERY) {
            self.greeted = Some(Instant::now());
            let unnumbered = links().into_iter().flatten().filter(|link| orders.unnumbered.contains(&link.index));
            // The session reports it if the router stays unknown.
            unnumbered.for_each(|link| drop(greet_router(&link)));
        }
        outcome
    }

    fn addresses(&self) -> Vec<HeldAddress> {
        self.held.iter().map(|(&address, &(link, _))| HeldAddress { address, link }).collect()
    }

    /// Whether the kernel does not use the address, because it has seen it on another machine. During a handover that is so.
    fn is_unusable(&mut self, address: IpAddr) -> bool {
        let known = self.netlink.list(RouteNetlinkMessage::GetAddress(AddressMessage::default())).unwrap_or_default();
        known.into_iter().any(|entry| {
            let RouteNetlinkMessage::NewAddress(entry) = entry else { return false };
            let is_meant = entry.attributes.contains(&AddressAttribute::Address(address));
            let flags = entry.header.flags;
            is_meant && flags.intersects(AddressHeaderFlags::DadFailed | AddressHeaderFlags::Tentative)
        })
    }

    /// Sends the announcements and the probes.
    fn tell_network(&self, orders: &Orders, outcome: &mut OrderOutcome) {
        let links = links().unwrap_or_default();
        let link_of = |address| {
            let (index, _) = self.held.get(address)?;
            links.iter().find(|link| link.index == *index)
        };
        for address in &orders.announce {
            if let Some(Err(error)) = link_of(address).map(|link| announce(*address, link, &orders.text)) {
                outcome.failures.push((*address, format!("it cannot be announced: {error}")));
            }
        }
        for address in &orders.probe {
            // A lost probe is followed by the next one.
            let _ = link_of(address).map(|link| probe(*address, link));
        }
    }

    fn remove(&mut self, address: IpAddr, link: u32) {
        self.held.remove(&address);
        // It may be gone already, with its interface or because its time was over.
        let _ = self.netlink.change(RouteNetlinkMessage::DelAddress(message(address, link)), 0);
    }

    fn remove_all(&mut self) {
        for (address, (link, _)) in std::mem::take(&mut self.held) {
            self.remove(address, link);
        }
    }
}

/// The address by itself, without a network. Programs choose it as their source only if they ask for it.
fn message(address: IpAddr, link: u32) -> AddressMessage {
    let mut message = AddressMessage::default();
    message.header.family = if address.is_ipv4() { AddressFamily::Inet } else { AddressFamily::Inet6 };
    message.header.prefix_len = if address.is_ipv4() { 32 } else { 128 };
    message.header.scope = AddressScope::Universe;
    message.header.index = link;
    let mut lifetime = AddressCacheInfo::default();
    (lifetime.ifa_preferred, lifetime.ifa_valid) = (0, LIFETIME_S);
    message.attributes = vec![
        AddressAttribute::Local(address),
        AddressAttribute::Address(address),
        AddressAttribute::CacheInfo(lifetime),
        // Another node has it at the same time during a handover.
        AddressAttribute::Flags(AddressFlags::NoDad | AddressFlags::NoPrefixRoute),
    ];
    message
}
