//! Machines in one network: a network namespace each, on one bridge.

use std::fs::File;
use std::net::{Ipv6Addr, SocketAddr};
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::support::harness::{Node, PROGRAM, run, said, until};

/// The namespaces, which are removed when this is dropped.
pub(crate) struct Net {
    hub: String,
    pub(crate) spaces: Vec<String>,
}

pub(crate) fn ip(arguments: &[&str]) {
    let output = run("ip", arguments);
    assert!(output.status.success(), "ip {arguments:?}: {}", said(&output));
}

/// A beginning for names of namespaces that no other test has, also in another process.
pub(crate) fn unique_name() -> String {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    format!("gv{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed))
}

/// The IPv4 address of a machine.
pub(crate) fn address(index: usize, port: u16) -> SocketAddr {
    SocketAddr::from(([10, 98, 0, index as u8 + 1], port))
}

/// Its IPv6 address.
pub(crate) fn address_v6(index: usize, port: u16) -> SocketAddr {
    SocketAddr::from((Ipv6Addr::new(0xfd98, 0, 0, 0, 0, 0, 0, index as u16 + 1), port))
}

impl Net {
    /// Machines in a network that no other test uses.
    pub(crate) fn new(count: usize) -> Net {
        let id = unique_name();
        let net = Net { hub: format!("{id}hub"), spaces: (0..count).map(|index| format!("{id}n{index}")).collect() };
        ip(&["netns", "add", &net.hub]);
        ip(&["-n", &net.hub, "link", "add", "bridge", "type", "bridge"]);
        ip(&["-n", &net.hub, "link", "set", "bridge", "up"]);
        for (index, space) in net.spaces.iter().enumerate() {
            let port = format!("port{index}");
            ip(&["netns", "add", space]);
            // Machines have other interfaces too, and each has a link-local address.
            ip(&["-n", space, "link", "add", "up0", "up", "type", "veth", "peer", "name", "up1"]);
            ip(&["-n", space, "link", "set", "up1", "up"]);
            ip(&["-n", space, "link", "add", "eth", "type", "veth", "peer", "name", &port, "netns", &net.hub]);
            ip(&["-n", &net.hub, "link", "set", &port, "master", "bridge", "up"]);
            ip(&["-n", space, "addr", "add", &format!("{}/24", address(index, 0).ip()), "dev", "eth"]);
            ip(&["-n", space, "addr", "add", &format!("{}/64", address_v6(index, 0).ip()), "dev", "eth", "nodad"]);
            ip(&["-n", space, "link", "set", "eth", "up"]);
            ip(&["-n", space, "link", "set", "lo", "up"]);
        }
        net
    }

    /// Makes a node run on a machine.
    pub(crate) fn place(&self, node: &mut Node, index: usize, dns_port: u16) {
        (node.dns, node.gossip) = (address(index, dns_port), address(index, 7946));
        node.wrapper = ["ip", "netns", "exec", &self.spaces[index], PROGRAM].map(str::to_owned).to_vec();
    }

    /// Runs `ip` on a machine, once for each command between semicolons.
    pub(crate) fn ip(&self, index: usize, commands: &str) {
        for command in commands.split(';') {
            ip(&Vec::from_iter(["-n", &self.spaces[index]].into_iter().chain(command.split_whitespace())));
        }
    }

    /// The machine that has this address, if exactly one does.
    pub(crate) fn holder(&self, address: &str) -> Option<usize> {
        let has = |index: &usize| {
            let found = run("ip", &["-n", &self.spaces[*index], "-o", "addr", "show", "dev", "eth"]);
            said(&found).contains(&format!(" {address}/"))
        };
        let holders = Vec::from_iter((0..self.spaces.len()).filter(has));
        if let [only] = holders[..] { Some(only) } else { None }
    }

    /// Moves this thread, and the programs that it starts, to a machine. It first waits for duplicate address detection there,
    /// because Chromium aborts its requests whenever an address appears.
    pub(crate) fn enter(&self, index: usize) {
        until("the link-local addresses", || {
            let ready =
                run("ip", &["-n", &self.spaces[index], "-o", "-6", "addr", "show", "scope", "link", "-tentative"]);
            ["eth", "up0", "up1"].iter().all(|interface| said(&ready).contains(&format!(": {interface} ")))
        });
        let space = File::open(format!("/run/netns/{}", self.spaces[index])).expect("the namespace exists");
        move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network)).expect("root may do that");
    }

    /// Drops what one machine sends to the other.
    pub(crate) fn cut(&self, from: usize, to: usize) {
        ip(&["-n", &self.spaces[from], "route", "replace", "blackhole", &address(to, 0).ip().to_string()]);
    }

    pub(crate) fn heal(&self, from: usize, to: usize) {
        ip(&["-n", &self.spaces[from], "route", "del", "blackhole", &address(to, 0).ip().to_string()]);
    }

    /// Pulls out the cable of a machine, or puts it in again.
    pub(crate) fn plug(&self, index: usize, is_in: bool) {
        let state = if is_in { "up" } else { "down" };
        ip(&["-n", &self.hub, "link", "set", &format!("port{index}"), state]);
    }
}

impl Drop for Net {
    fn drop(&mut self) {
        for space in self.spaces.iter().chain([&self.hub]) {
            // A namespace that was not created cannot be deleted.
            let _ = run("ip", &["netns", "del", space]);
        }
    }
}
