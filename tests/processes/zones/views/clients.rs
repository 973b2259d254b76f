//! Queries from chosen source addresses.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use crate::support::client::dig;
use crate::support::harness::*;

pub(crate) const INSIDE: &str = "127.1.0.1";
pub(crate) const OUTSIDE: &str = "127.9.0.1";
pub(super) const ADD_INSIDE: &str = "view add inside 127.1.0.0/16";

/// Runs one command for each line.
pub(crate) fn command(node: &Node, lines: &str) -> String {
    lines.lines().map(|line| node.told(&Vec::from_iter(line.split_whitespace()))).collect()
}

pub(super) fn assert_refused(node: &Node, line: &str, reason: &str) {
    let output = node.ctl(&Vec::from_iter(line.split_whitespace()));
    assert!(!output.status.success() && said(&output).contains(reason), "{line}: {}", said(&output));
}

pub(super) fn dig_from(server: SocketAddr, client: &str, arguments: &str) -> String {
    dig(server, &Vec::from_iter(["-b", client].into_iter().chain(arguments.split_whitespace())))
}

/// Waits until a client gets this sorted data.
pub(crate) fn expect(server: SocketAddr, client: &str, query: &str, data: &str) {
    wait_for(&format!("{data:?} for {query} from {client}"), || {
        let output = dig_from(server, client, &format!("+short {query}"));
        if Vec::from_iter(BTreeSet::from_iter(output.lines())).join(" ") == data { Ok(()) } else { Err(output) }
    });
}

/// The serial of the example zone for a client that is not a secondary.
pub(super) fn serial(server: SocketAddr, client: &str) -> u32 {
    let soa = dig_from(server, client, "+rec +short example.test SOA");
    soa.split(' ').nth(2).and_then(|serial| serial.parse().ok()).unwrap_or_default()
}
