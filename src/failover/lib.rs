//! Service addresses that survive the failure of a node: virtual IPs, and anycast by BGP.
//!
//! `election` and `bgp` decide, and are pure. `address_holder` and `route_announcer` do their I/O.

pub mod address_holder;
pub mod bgp;
pub mod election;
pub mod route_announcer;
