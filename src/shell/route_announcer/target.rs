//! Finds the address and the interface of a neighbour.

use std::net::{IpAddr, SocketAddr, SocketAddrV6};

use crate::bgp::RouterAddress;
use crate::netlink::{Egress, Link, route_to, routers_on};

/// A router as the kernel reaches it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Target {
    pub(super) ip: IpAddr,
    /// `None` while there is no route.
    pub(super) egress: Option<Egress>,
}

impl Target {
    /// An error says what the operator can do. An unnumbered session keeps the router that it has `found`.
    pub(super) fn find(router: &RouterAddress, interfaces: &[Link], found: Option<IpAddr>) -> Result<Target, String> {
        let Some(name) = router.interface() else {
            let ip = router.ip().ok_or("it has no address")?;
            return match is_link_local(ip) {
                true => Err(format!("a link-local address needs its interface; write it like {ip}%eth0")),
                false => Ok(Target { ip, egress: route_to(ip) }),
            };
        };
        let link = interfaces.iter().find(|link| link.name == name);
        let link = link.ok_or_else(|| format!("the interface {name} does not exist, or is down"))?.index;
        let ip = router.ip().or(found).map_or_else(|| discover(name, link), Ok)?;
        Ok(Target { ip, egress: Some(Egress { link, has_gateway: false }) })
    }

    pub(super) fn link(&self) -> Option<u32> {
        self.egress.map(|egress| egress.link)
    }

    /// The socket address of the router, or of this machine on the way to it.
    pub(super) fn socket(&self, ip: IpAddr, port: u16) -> SocketAddr {
        match ip {
            IpAddr::V6(ip) if ip.is_unicast_link_local() => {
                SocketAddrV6::new(ip, port, 0, self.link().unwrap_or(0)).into()
            }
            ip => SocketAddr::new(ip, port),
        }
    }
}

pub(super) fn is_link_local(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local())
}

fn discover(name: &str, link: u32) -> Result<IpAddr, String> {
    match routers_on(link).map_err(|error| format!("cannot read the neighbour table: {error}"))?[..] {
        [] => Err(format!("no router has been found on {name}; both ends need IPv6 link-local addresses")),
        [only] => Ok(only.into()),
        [first, ..] => Err(format!("{name} has several routers; name one of them, such as {first}%{name}")),
    }
}
