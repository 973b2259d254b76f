//! The addresses to which a delegation must not lead. With them, the owner of any domain could send queries to services that
//! listen only on this machine. The Unbound daemon refuses loopback by default, but its library does not.

use std::net::IpAddr;

/// The loopback addresses, also in their IPv4-mapped form (RFC 4291 §2.5.5.2).
const LOOPBACK: [&str; 3] = ["127.0.0.0/8", "::1/128", "::ffff:127.0.0.0/104"];
/// The unspecified addresses. Linux delivers packets for them to this machine.
const UNSPECIFIED: [&str; 3] = ["0.0.0.0/8", "::/128", "::ffff:0.0.0.0/104"];

/// The networks for Unbound's `do-not-query-address`. A private root on this machine may delegate to other servers on it.
pub(super) fn forbidden_networks(root_servers: &[IpAddr]) -> Vec<&'static str> {
    let has_root = |is_there: fn(&IpAddr) -> bool| root_servers.iter().any(|server| is_there(&server.to_canonical()));
    if has_root(IpAddr::is_unspecified) {
        Vec::new()
    } else if has_root(IpAddr::is_loopback) {
        UNSPECIFIED.to_vec()
    } else {
        [LOOPBACK, UNSPECIFIED].concat()
    }
}
