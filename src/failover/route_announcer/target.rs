//! Finds the address and the interface of a neighbour.

use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::sync::Arc;

use grapevine_configuration::service_address::RouterAddress;
use grapevine_io::netlink::{Egress, Link, is_link_local, route_to, routers_on};

/// A router as the kernel reaches it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Target {
    pub(super) ip: IpAddr,
    /// `None` while there is no route.
    pub(super) egress: Option<Egress>,
}

/// Why the address of a router cannot be determined.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum TargetError {
    /// It has neither an address nor an interface.
    #[error("it has no address")]
    NoAddress,
    /// This link-local address has no interface.
    #[error("a link-local address needs its interface; write it like {0}%eth0")]
    NoInterface(IpAddr),
    /// This interface does not exist, or is down.
    #[error("the interface {0} does not exist, or is down")]
    InterfaceDown(String),
    /// The neighbour table cannot be read.
    #[error("cannot read the neighbour table: {0}")]
    NeighbourTable(Arc<io::Error>),
    /// This interface has no neighbour that is a router.
    #[error("no router has been found on {0}; both ends need IPv6 link-local addresses")]
    NoRouter(String),
    /// An interface has several routers.
    #[error("{name} has several routers; name one of them, such as {first}%{name}")]
    SeveralRouters { name: String, first: Ipv6Addr },
}

impl Target {
    /// An error says what the operator can do. An unnumbered session keeps the router that it has `found`.
    pub(super) fn find(
        router: &RouterAddress,
        interfaces: &[Link],
        found: Option<IpAddr>,
    ) -> Result<Target, TargetError> {
        let Some(name) = router.interface() else {
            let ip = router.ip().ok_or(TargetError::NoAddress)?;
            return match is_link_local(ip) {
                true => Err(TargetError::NoInterface(ip)),
                false => Ok(Target { ip, egress: route_to(ip) }),
            };
        };
        let link = interfaces.iter().find(|link| link.name == name);
        let link = link.ok_or_else(|| TargetError::InterfaceDown(name.to_owned()))?.index;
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

fn discover(name: &str, link: u32) -> Result<IpAddr, TargetError> {
    match routers_on(link).map_err(|error| TargetError::NeighbourTable(Arc::new(error)))?[..] {
        [] => Err(TargetError::NoRouter(name.to_owned())),
        [only] => Ok(only.into()),
        [first, ..] => Err(TargetError::SeveralRouters { name: name.to_owned(), first }),
    }
}
