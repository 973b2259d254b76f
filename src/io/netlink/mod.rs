//! The kernel's network state: the machine's interfaces, addresses and routes, and its neighbours (rtnetlink(7)).

mod links;
mod neighbours;
mod socket;

pub use links::{
    Egress, LOOPBACK, Link, ask_for, gateways, hardware_beside, interfaces, is_link_local, is_local, links,
    machine_with, route_to, source_towards, text_of,
};
pub use neighbours::{Neighbour, NeighbourChange, NeighbourEvents, neighbour_at, neighbours, routers_on};
pub use socket::Netlink;
