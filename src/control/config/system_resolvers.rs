//! The resolvers of the system, in `/etc/resolv.conf` (resolv.conf(5)).

use std::net::SocketAddr;

use grapevine_io::late_address;
use grapevine_io::resolv_conf::SystemResolver;
use grapevine_io::resolver::{UpstreamAddress, UpstreamProtocol};

/// The present resolvers of the system, except this node, which answers at `own`.
pub(super) fn read(own: &[SocketAddr]) -> Vec<UpstreamAddress> {
    let mut found = SystemResolver::read().servers;
    found.retain(|socket| !late_address::is_own(*socket, own));
    found.into_iter().map(|socket| UpstreamAddress { socket, host: None, protocol: UpstreamProtocol::Plain }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_listens_everywhere_is_on_all_addresses_of_the_machine() {
        let is_node = |socket: &str, own: &str| {
            late_address::is_own(socket.parse().expect("an address"), &[own.parse().expect("an address")])
        };
        assert!(is_node("127.0.0.1:53", "0.0.0.0:53") && is_node("[::1]:53", "[::]:53"));
        assert!(!is_node("192.0.2.77:53", "0.0.0.0:53"), "another machine");
        assert!(!is_node("127.0.0.1:53", "0.0.0.0:5300") && !is_node("127.0.0.1:53", "[::]:53"));
        assert!(!is_node("127.0.0.53:53", "127.0.0.1:53"), "systemd-resolved");
    }
}
