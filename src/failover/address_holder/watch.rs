//! Notices other machines that have an address which this one holds.
//!
//! The kernel passes on only ARP messages and neighbour advertisements about these addresses. This module copies some of their
//! bytes, and decides nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::net::IpAddr;

use grapevine_io::netlink::hardware_beside;
use socket2::{Domain, SockFilter, Socket, Type};

use super::announce::{TEXT_OPTION, everybody_on};
use super::orders::SeenMachine;

/// The most messages that are read at once. Others wait, and are lost if there are too many.
const MAX_MESSAGES: usize = 32;
/// The longest message that nodes send, with two names.
const MAX_LENGTH: usize = 256;

/// Where the fields are in an Ethernet frame. ARP messages have no options, and neighbour advertisements no extension headers
/// (RFC 6980).
mod place {
    pub(super) const PROTOCOL: usize = 12;
    pub(super) const ARP_OPERATION: usize = 20;
    pub(super) const ARP_HARDWARE: usize = 22;
    pub(super) const ARP_ADDRESS: usize = 28;
    pub(super) const ARP_TARGET: usize = 38;
    pub(super) const ARP_TEXT: usize = 42;
    pub(super) const HARDWARE: usize = 6;
    pub(super) const NEXT_HEADER: usize = 20;
    pub(super) const ICMP_TYPE: usize = 54;
    pub(super) const FLAGS: usize = 58;
    pub(super) const ADDRESS: usize = 62;
    /// After the option with the MAC address.
    pub(super) const OPTION: usize = 86;
    pub(super) const TEXT: usize = 88;
}

const ARP: [u8; 2] = [8, 6];
const ARP_REPLY: [u8; 2] = [0, 2];
const ICMPV6: u32 = 58;
const ADVERTISEMENT: u32 = 136;
/// The flag of advertisements that were asked for.
const SOLICITED: u8 = 0x40;

/// The interfaces on which this machine holds addresses.
#[derive(Default)]
pub(super) struct Watches(BTreeMap<u32, LinkWatch>);

struct LinkWatch {
    addresses: BTreeSet<IpAddr>,
    sockets: Vec<Socket>,
}

impl Watches {
    /// Returns the other machines that were noticed since the last call. `held` are this machine's addresses with their
    /// interfaces.
    pub(super) fn look(&mut self, held: impl Iterator<Item = (IpAddr, u32)>) -> Vec<SeenMachine> {
        let mut wanted = BTreeMap::<u32, BTreeSet<IpAddr>>::new();
        for (address, link) in held {
            wanted.entry(link).or_default().insert(address);
        }
        self.0.retain(|link, watch| wanted.get(link) == Some(&watch.addresses));
        for (link, addresses) in wanted {
            // Announcements need the same permission, and their failures are reported.
            if !self.0.contains_key(&link)
                && let Ok(sockets) = open(link, &addresses)
            {
                self.0.insert(link, LinkWatch { addresses, sockets });
            }
        }
        let mut all = Vec::new();
        for (link, watch) in &self.0 {
            let mut seen = watch.read();
            if !seen.is_empty() {
                // A machine with two interfaces in one network answers through both.
                let own = hardware_beside(*link).unwrap_or_default();
                seen.retain(|other| !own.contains(&other.hardware.to_vec()));
            }
            all.append(&mut seen);
        }
        all
    }
}

impl LinkWatch {
    fn read(&self) -> Vec<SeenMachine> {
        let mut seen = Vec::new();
        for mut socket in &self.sockets {
            for _ in 0..MAX_MESSAGES {
                let mut frame = [0; MAX_LENGTH];
                if socket.read(&mut frame).is_err() {
                    break;
                }
                seen.extend(Some(read_message(&frame)).filter(|other| self.addresses.contains(&other.address)));
            }
        }
        seen.dedup();
        seen
    }
}

fn open(link: u32, addresses: &BTreeSet<IpAddr>) -> io::Result<Vec<Socket>> {
    let last_word = |address: &IpAddr| match address {
        IpAddr::V4(ip) => u32::from(*ip),
        IpAddr::V6(ip) => u128::from(*ip) as u32,
    };
    let (v4, v6): (Vec<&IpAddr>, Vec<&IpAddr>) = addresses.iter().partition(|address| address.is_ipv4());
    let is_advertisement = [(libc::BPF_B, place::NEXT_HEADER, ICMPV6), (libc::BPF_B, place::ICMP_TYPE, ADVERTISEMENT)];
    let kinds = [
        (libc::ETH_P_ARP, v4, &[][..], place::ARP_ADDRESS),
        (libc::ETH_P_IPV6, v6, &is_advertisement[..], place::ADDRESS + 12),
    ];
    let kinds = kinds.into_iter().filter(|(_, addresses, ..)| !addresses.is_empty());
    let socket = |(protocol, addresses, fields, at): (_, Vec<&IpAddr>, _, _)| {
        // Without a protocol, nothing arrives before the filter is there.
        let socket = Socket::new(Domain::PACKET, Type::RAW, None)?;
        socket.attach_filter(&filter(fields, at, addresses.into_iter().map(last_word)))?;
        socket.set_nonblocking(true)?;
        socket.bind(&everybody_on(link, protocol))?;
        Ok(socket)
    };
    kinds.map(socket).collect()
}

/// A program for the kernel that accepts packets if all fields have their values, and the word at a place is one of these.
fn filter(fields: &[(u32, usize, u32)], at: usize, words: impl Iterator<Item = u32>) -> Vec<SockFilter> {
    let load = |size: u32, at: usize| SockFilter::new((libc::BPF_LD | libc::BPF_ABS | size) as u16, 0, 0, at as u32);
    let is_equal =
        |value, jumps: (u8, u8)| SockFilter::new((libc::BPF_JMP | libc::BPF_JEQ) as u16, jumps.0, jumps.1, value);
    let end = |length| SockFilter::new(libc::BPF_RET as u16, 0, 0, length);
    let mut program = Vec::new();
    for &(size, at, value) in fields {
        program.extend([load(size, at), is_equal(value, (1, 0)), end(0)]);
    }
    program.push(load(libc::BPF_W, at));
    for word in words {
        program.extend([is_equal(word, (0, 1)), end(MAX_LENGTH as u32)]);
    }
    program.push(end(0));
    program
}

/// The machine that a message describes. Missing fields are zero. Any machine in the network can send any message.
fn read_message(frame: &[u8; MAX_LENGTH]) -> SeenMachine {
    fn bytes<const N: usize>(frame: &[u8; MAX_LENGTH], at: usize) -> [u8; N] {
        std::array::from_fn(|index| frame[at + index])
    }
    let text = |at: usize| String::from_utf8_lossy(&frame[at..]).trim_end_matches('\0').to_owned();
    if bytes(frame, place::PROTOCOL) == ARP {
        SeenMachine {
            address: bytes::<4>(frame, place::ARP_ADDRESS).into(),
            hardware: bytes(frame, place::ARP_HARDWARE),
            is_answer: bytes(frame, place::ARP_OPERATION) == ARP_REPLY && bytes(frame, place::ARP_TARGET) == [0; 4],
            text: text(place::ARP_TEXT),
        }
    } else {
        SeenMachine {
            address: bytes::<16>(frame, place::ADDRESS).into(),
            hardware: bytes(frame, place::HARDWARE),
            is_answer: frame[place::FLAGS] & SOLICITED != 0,
            text: if frame[place::OPTION] == TEXT_OPTION { text(place::TEXT) } else { String::new() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HARDWARE: [u8; 6] = [0, 0, 0x5e, 0, 0x53, 1];

    fn read(protocol: [u8; 2], message: &[&[u8]]) -> SeenMachine {
        let frame = [&[0xff; 6][..], &HARDWARE, &protocol, &message.concat()].concat();
        let mut whole = [0; MAX_LENGTH];
        whole[..frame.len()].copy_from_slice(&frame);
        read_message(&whole)
    }

    #[test]
    fn arp_messages_name_the_machine_that_has_an_address() {
        let (address, head) = ([192, 0, 2, 53], [0, 1, 8, 0, 6, 4, 0]);
        let seen = |is_answer, text: &str| SeenMachine {
            address: address.into(),
            hardware: HARDWARE,
            is_answer,
            text: text.to_owned(),
        };
        let announcement = read(ARP, &[&head, &[1], &HARDWARE, &address, &[0; 6], &address, b"grapevine ns1 lab"]);
        assert_eq!(announcement, seen(false, "grapevine ns1 lab"));
        let answer = read(ARP, &[&head, &[2], &HARDWARE, &address, &[7; 6], &[0; 4], &[0; 18]]);
        assert_eq!(answer, seen(true, ""));
    }

    #[test]
    fn neighbour_advertisements_name_the_machine_that_has_an_address() {
        let address = [0x20, 1, 0x0d, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x53];
        for (flags, text, is_answer) in [(0x20, "", false), (0x60, "", true), (0x20, "grapevine ns1 lab", false)] {
            let option = if text.is_empty() { vec![] } else { [&[TEXT_OPTION, 3], text.as_bytes(), &[0; 5]].concat() };
            let seen =
                read([0x86, 0xdd], &[&[0; 40], &[136, 0, 0, 0, flags, 0, 0, 0], &address, &[2, 1], &HARDWARE, &option]);
            let expected =
                SeenMachine { address: address.into(), hardware: HARDWARE, is_answer, text: text.to_owned() };
            assert_eq!(seen, expected);
        }
    }
}
