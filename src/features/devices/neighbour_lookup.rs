//! Looks up single addresses in the neighbour table. Most clients that have just sent a query are there, because they
//! resolved this machine's MAC address first.

use std::collections::HashSet;
use std::net::IpAddr;
use std::time::Duration;

use grapevine_answering::answer::NotYetKnown;
use grapevine_dns::net::HardwareAddress;
use grapevine_io::host::simulation;
use grapevine_io::netlink::{Link, Netlink, links, neighbour_at};
use tokio::time::Instant;

/// How long the list of interfaces is cached.
const LINKS_AGE: Duration = Duration::from_secs(10);
/// The maximum number of lookups per second. Source addresses may be spoofed, and then queries must not wait for the
/// kernel.
const MAX_LOOKUPS: u32 = 2000;

/// The connection to the kernel, and the machine's interfaces.
#[derive(Debug, Default)]
pub(super) struct NeighbourLookup {
    netlink: Option<Netlink>,
    links: Vec<Link>,
    read_at: Option<Instant>,
    second: Option<Instant>,
    lookups: u32,
    /// The clients that were not found in this second.
    missing: HashSet<IpAddr>,
}

impl NeighbourLookup {
    /// The MAC address of a client. `None` if it is in no local network, or if the rate limit is reached.
    pub(super) fn hardware_of(&mut self, client: IpAddr) -> Result<Option<HardwareAddress>, NotYetKnown> {
        let now = Instant::now();
        // A simulated machine has none of the real interfaces.
        if simulation().is_none() && self.read_at.is_none_or(|read_at| now - read_at > LINKS_AGE) {
            // Without the list, clients are told by their addresses.
            (self.links, self.read_at) = (links().unwrap_or_default(), Some(now));
        }
        let links: Vec<u32> = self.links.iter().filter(|link| link.reaches(client)).map(|link| link.index).collect();
        if links.is_empty() || self.is_own(client) {
            return Ok(None);
        }
        if self.second.is_none_or(|second| now - second > Duration::from_secs(1)) {
            (self.second, self.lookups) = (Some(now), 0);
            self.missing.clear();
        }
        if self.missing.contains(&client) {
            return Err(NotYetKnown);
        }
        self.lookups += 1;
        if self.lookups > MAX_LOOKUPS {
            return Ok(None);
        }
        if self.netlink.is_none() {
            self.netlink = Netlink::open().ok();
        }
        let Some(netlink) = self.netlink.as_mut() else { return Ok(None) };
        for link in links {
            match neighbour_at(netlink, client, link) {
                Ok(Some(neighbour)) => return Ok(Some(neighbour.hardware)),
                Ok(None) => {}
                Err(error) => {
                    tracing::debug!(%client, %error, "the neighbour table does not answer");
                    self.netlink = None;
                    return Ok(None);
                }
            }
        }
        self.missing.insert(client);
        Err(NotYetKnown)
    }

    /// Whether the address belongs to this machine.
    fn is_own(&self, client: IpAddr) -> bool {
        self.links.iter().flat_map(|link| &link.networks).any(|network| network.addr() == client)
    }
}
