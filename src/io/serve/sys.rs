//! Batches of datagrams with recvmmsg(2) and sendmmsg(2), and the socket options without a safe wrapper.
//!
//! It does not know the meaning of a datagram. It works on Linux only: the calls, `IP_PKTINFO` and `SO_RCVBUFFORCE` do not exist
//! elsewhere.
#![expect(unsafe_code, reason = "system calls over whole batches and ancillary data have no safe wrapper")]

use std::io;
use std::mem::size_of;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::os::fd::{AsFd, AsRawFd};
use std::ptr::{self, NonNull};

use libc::c_int;

/// Datagrams in one system call. From 8 to 128 the cost of a datagram is the same. 32 has room for a burst.
pub(super) const BATCH: usize = 32;
/// The longest query over UDP. Longer ones are cut off and marked. The size is one cache line more than a page, so that
/// the starts of the buffers use different lines of the processor's cache.
const MAX_DATAGRAM: usize = 4096 + 64;
/// The size of the ancillary data of one datagram. IPV6_PKTINFO is the larger of the two kinds.
// SAFETY: CMSG_SPACE only computes.
const CONTROL: usize = unsafe { libc::CMSG_SPACE(size_of::<libc::in6_pktinfo>() as u32) } as usize;

/// Received datagrams, each with a buffer for its response. After the first responses, nothing is allocated.
pub(super) struct PacketBatch {
    slots: NonNull<Slots>,
    responses: [Vec<u8>; BATCH],
    received: usize,
    control_length: usize,
}

/// A received datagram.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReceivedPacket<'a> {
    pub(super) bytes: &'a [u8],
    /// The address of the sender.
    pub(super) source: SocketAddr,
    /// The address it was sent to, if [`receive_destination`] was called.
    pub(super) destination: Option<IpAddr>,
}

/// Whether to wait for a datagram.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ReceiveMode {
    /// Until there is one, the socket is shut down, or its receive timeout ends.
    ForOne,
    /// Do not wait.
    No,
}

/// The numbers of sent and failed responses of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct SendCount {
    pub(super) sent: usize,
    /// Responses that the kernel refused, because of a missing route, a full queue or a firewall.
    pub(super) failed: usize,
}

/// The memory that the kernel reads and writes. It is on the heap and only accessed through a raw pointer, because the
/// headers contain pointers to their neighbours.
struct Slots {
    inbound: [libc::mmsghdr; BATCH],
    outbound: [libc::mmsghdr; BATCH],
    inbound_data: [libc::iovec; BATCH],
    outbound_data: [libc::iovec; BATCH],
    addresses: [Address; BATCH],
    controls: [Control; BATCH],
    datagrams: [[u8; MAX_DATAGRAM]; BATCH],
}

#[derive(Clone, Copy)]
#[repr(C)]
union Address {
    family: libc::sa_family_t,
    v4: libc::sockaddr_in,
    v6: libc::sockaddr_in6,
}

/// Aligned for `cmsghdr`.
#[derive(Clone, Copy)]
#[repr(C, align(8))]
struct Control([u8; CONTROL]);

impl PacketBatch {
    /// An empty batch. `destinations` is true if [`receive_destination`] was called on the socket.
    pub(super) fn new(destinations: bool) -> PacketBatch {
        let slots = NonNull::from(Box::leak(Box::<Slots>::new_zeroed())).cast::<Slots>();
        let control_length = if destinations { CONTROL } else { 0 };
        let all = slots.as_ptr();
        for i in 0..BATCH {
            // SAFETY: `all` points to a Slots of our own, valid because all its fields are plain data for which zeros
            // are a value; `i` is within every array; no reference to the allocation exists.
            unsafe {
                let data = &raw mut (*all).inbound_data[i];
                (*data).iov_base = (&raw mut (*all).datagrams[i]).cast();
                (*data).iov_len = MAX_DATAGRAM;
                let header = &raw mut (*all).inbound[i].msg_hdr;
                (*header).msg_iov = data;
                (*header).msg_iovlen = 1;
                (*header).msg_name = (&raw mut (*all).addresses[i]).cast();
                (*header).msg_namelen = size_of::<Address>() as u32;
                if destinations {
                    (*header).msg_control = (&raw mut (*all).controls[i]).cast();
                    (*header).msg_controllen = control_length as _;
                }
            }
        }
        PacketBatch { slots, responses: [const { Vec::new() }; BATCH], received: 0, control_length }
    }

    /// Receives up to [`BATCH`] datagrams, which replace the earlier ones. Zero is not an error: the timeout or a
    /// signal ended the wait, or an ICMP error about an earlier response was reported.
    pub(super) fn receive(&mut self, socket: &impl AsFd, wait: ReceiveMode) -> io::Result<usize> {
        let all = self.slots.as_ptr();
        for i in 0..self.received {
            // SAFETY: as in `new`. The kernel has replaced the lengths of those it filled.
            unsafe {
                let header = &raw mut (*all).inbound[i].msg_hdr;
                (*header).msg_namelen = size_of::<Address>() as u32;
                (*header).msg_controllen = self.control_length as _;
            }
        }
        self.received = 0;
        let flags = if wait == ReceiveMode::ForOne { libc::MSG_WAITFORONE } else { libc::MSG_DONTWAIT };
        // SAFETY: the first BATCH headers point to buffers in `Slots` of the lengths they say, which live until the
        // batch is dropped; a null timeout is allowed.
        let count = unsafe {
            let headers = (&raw mut (*all).inbound).cast::<libc::mmsghdr>();
            libc::recvmmsg(socket.as_fd().as_raw_fd(), headers, BATCH as u32, flags as _, ptr::null_mut())
        };
        match usize::try_from(count) {
            Ok(count) => self.received = self.count_from_someone(count.min(BATCH)),
            Err(_) => {
                let error = io::Error::last_os_error();
                if !is_passing(&error) {
                    return Err(error);
                }
            }
        }
        Ok(self.received)
    }

    /// How many of the first `count` datagrams must be handled. After everything in its queue, a socket that is shut
    /// down returns empty ones without a source.
    fn count_from_someone(&self, count: usize) -> usize {
        let all = self.slots.as_ptr();
        // SAFETY: as in `new`; every header is initialised.
        let from_no_one = |i: usize| unsafe { (*all).inbound[i].msg_hdr.msg_namelen == 0 };
        (0..count).rev().find(|&i| !from_no_one(i)).map_or(0, |last| last + 1)
    }

    /// The number of datagrams.
    pub(super) fn len(&self) -> usize {
        self.received
    }

    /// Calls `answer` for each datagram, which writes the response and returns whether to send it. Then sends all
    /// responses, each from the address that was asked. Datagrams that were cut off are ignored.
    pub(super) fn reply(
        &mut self,
        socket: &impl AsFd,
        mut answer: impl FnMut(ReceivedPacket<'_>, &mut Vec<u8>) -> bool,
    ) -> SendCount {
        let mut count = 0;
        for i in 0..self.received {
            let response = &mut self.responses[i];
            // SAFETY: `i` is below `received`, so slot `i` was filled by the last receive.
            let Some(datagram) = (unsafe { datagram(self.slots, i) }) else { continue };
            if !answer(datagram, response) || response.is_empty() {
                continue;
            }
            // SAFETY: slot `i` was filled as above, `count` is at most `i`, and the response is not touched again
            // before `send` is through.
            unsafe { address_reply(self.slots, i, count, response) };
            count += 1;
        }
        // SAFETY: the first `count` outbound headers were written in the loop above, over responses that are still
        // borrowed by `self`.
        unsafe { send(self.slots, socket, count) }
    }
}

impl Drop for PacketBatch {
    fn drop(&mut self) {
        // SAFETY: `new` leaked this box, and nothing uses it after the batch.
        drop(unsafe { Box::from_raw(self.slots.as_ptr()) });
    }
}

/// The datagram in slot `i`. `None` if it was cut off or if its sender is not an internet address.
///
/// # Safety
/// recvmmsg must have filled the slot since its header was last reset.
unsafe fn datagram<'a>(slots: NonNull<Slots>, i: usize) -> Option<ReceivedPacket<'a>> {
    let all = slots.as_ptr();
    // SAFETY: the caller vouches that the kernel wrote slot `i`; only shared references to its bytes are made, and the
    // batch writes to none of them until the next receive.
    unsafe {
        let message = &(*all).inbound[i];
        if message.msg_hdr.msg_flags & libc::MSG_TRUNC != 0 {
            return None;
        }
        let source = socket_address(&(*all).addresses[i], message.msg_hdr.msg_namelen)?;
        let destination = packet_info(&message.msg_hdr).map(|info| info.destination());
        // The kernel reports how much it wrote, or would have written.
        let length = (message.msg_len as usize).min(MAX_DATAGRAM);
        let bytes = std::slice::from_raw_parts((&raw const (*all).datagrams[i]).cast::<u8>(), length);
        Some(ReceivedPacket { bytes, source, destination })
    }
}

fn socket_address(address: &Address, length: libc::socklen_t) -> Option<SocketAddr> {
    if (length as usize) < size_of::<libc::sockaddr_in>() {
        return None;
    }
    // SAFETY: the kernel wrote `length` bytes that start with the family, which says which field is the right one. All
    // of `Address` was initialised when it was allocated.
    unsafe {
        match c_int::from(address.family) {
            libc::AF_INET => {
                let ip = Ipv4Addr::from(u32::from_be(address.v4.sin_addr.s_addr));
                Some(SocketAddrV4::new(ip, u16::from_be(address.v4.sin_port)).into())
            }
            libc::AF_INET6 if length as usize >= size_of::<libc::sockaddr_in6>() => {
                let v6 = &address.v6;
                let ip = Ipv6Addr::from(v6.sin6_addr.s6_addr);
                Some(SocketAddrV6::new(ip, u16::from_be(v6.sin6_port), 0, v6.sin6_scope_id).into())
            }
            _ => None,
        }
    }
}

/// The address that a datagram was sent to, as a pointer into its ancillary data (unaligned).
enum PacketInfo {
    V4(*mut libc::in_pktinfo),
    V6(*mut libc::in6_pktinfo),
}

/// Finds the packet information in a received header.
///
/// # Safety
/// `msg_control` and `msg_controllen` are as the kernel left them, or null and zero.
unsafe fn packet_info(header: &libc::msghdr) -> Option<PacketInfo> {
    // SAFETY: the caller vouches for the control buffer, which is aligned for cmsghdr; CMSG_FIRSTHDR and CMSG_NXTHDR
    // stay within it, and the kernel writes a message of these types whole or not at all.
    unsafe {
        let mut message = libc::CMSG_FIRSTHDR(header);
        while !message.is_null() {
            let data = libc::CMSG_DATA(message);
            match ((*message).cmsg_level, (*message).cmsg_type) {
                (libc::IPPROTO_IP, libc::IP_PKTINFO) => return Some(PacketInfo::V4(data.cast())),
                (libc::IPPROTO_IPV6, libc::IPV6_PKTINFO) => return Some(PacketInfo::V6(data.cast())),
                _ => message = libc::CMSG_NXTHDR(header, message),
            }
        }
    }
    None
}

impl PacketInfo {
    fn destination(&self) -> IpAddr {
        // SAFETY: `packet_info` pointed into a whole control message; reads are unaligned.
        unsafe {
            match *self {
                PacketInfo::V4(info) => Ipv4Addr::from(u32::from_be(info.read_unaligned().ipi_spec_dst.s_addr)).into(),
                PacketInfo::V6(info) => Ipv6Addr::from(info.read_unaligned().ipi6_addr.s6_addr).into(),
            }
        }
    }

    /// Changes received packet information into the one for sending: the same address as the source, and no interface,
    /// so that routing decides. Link-local addresses keep their interface, because they are meaningless without it.
    fn turn_round(&self) {
        // SAFETY: as in `destination`; the control buffer belongs to the batch that is being answered.
        unsafe {
            match *self {
                PacketInfo::V4(info) => {
                    let mut turned = info.read_unaligned();
                    turned.ipi_ifindex = 0;
                    info.write_unaligned(turned);
                }
                PacketInfo::V6(info) => {
                    let mut turned = info.read_unaligned();
                    let address = Ipv6Addr::from(turned.ipi6_addr.s6_addr);
                    if address.is_multicast() {
                        turned.ipi6_addr.s6_addr = [0; 16];
                    } else if !address.is_unicast_link_local() {
                        turned.ipi6_ifindex = 0;
                    }
                    info.write_unaligned(turned);
                }
            }
        }
    }
}

/// Fills outbound header `o` to send `response` to the sender of slot `i`.
///
/// # Safety
/// Slot `i` was filled by recvmmsg, `o` is below [`BATCH`], and `response` does not change until the header is sent.
unsafe fn address_reply(slots: NonNull<Slots>, i: usize, o: usize, response: &[u8]) {
    let all = slots.as_ptr();
    // SAFETY: the caller vouches for the indices and the response; sendmmsg only reads through `iov_base`. The
    // references to slot `i` that `datagram` made are gone.
    unsafe {
        let received = &(*all).inbound[i].msg_hdr;
        if let Some(info) = packet_info(received) {
            info.turn_round();
        }
        let data = &raw mut (*all).outbound_data[o];
        (*data).iov_base = response.as_ptr().cast_mut().cast();
        (*data).iov_len = response.len();
        let header = &raw mut (*all).outbound[o].msg_hdr;
        (*header).msg_iov = data;
        (*header).msg_iovlen = 1;
        (*header).msg_name = received.msg_name;
        (*header).msg_namelen = received.msg_namelen;
        (*header).msg_control = if received.msg_controllen == 0 { ptr::null_mut() } else { received.msg_control };
        (*header).msg_controllen = received.msg_controllen;
    }
}

/// Sends the first `count` outbound messages. A message that the kernel refuses is skipped.
///
/// # Safety
/// The headers were written by [`address_reply`], and the memory that they point to still exists.
unsafe fn send(slots: NonNull<Slots>, socket: &impl AsFd, count: usize) -> SendCount {
    if count == 1 {
        // SAFETY: the caller vouches for the header.
        let sent = usize::from(unsafe { send_one(slots, socket) });
        return SendCount { sent, failed: 1 - sent };
    }
    let (mut at, mut failed) = (0, 0);
    while at < count {
        // SAFETY: the caller vouches for the headers from `at` to `count`.
        let sent = unsafe {
            let headers = (&raw mut (*slots.as_ptr()).outbound).cast::<libc::mmsghdr>().add(at);
            libc::sendmmsg(socket.as_fd().as_raw_fd(), headers, (count - at) as u32, 0)
        };
        match usize::try_from(sent) {
            Ok(sent) if sent > 0 => at += sent,
            _ if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => {}
            // Any error concerns the first message. The next one may have another destination.
            _ => {
                at += 1;
                failed += 1;
            }
        }
    }
    SendCount { sent: count - failed, failed }
}

/// Sends the first outbound message with the cheapest call. Returns whether the kernel accepted it.
///
/// # Safety
/// As for [`send`].
unsafe fn send_one(slots: NonNull<Slots>, socket: &impl AsFd) -> bool {
    let fd = socket.as_fd().as_raw_fd();
    loop {
        // SAFETY: the caller vouches for the header, whose one iovec is the response.
        let sent = unsafe {
            let header = &raw const (*slots.as_ptr()).outbound[0].msg_hdr;
            if (*header).msg_control.is_null() {
                let data = (*header).msg_iov;
                libc::sendto(fd, (*data).iov_base, (*data).iov_len, 0, (*header).msg_name.cast(), (*header).msg_namelen)
            } else {
                libc::sendmsg(fd, header, 0)
            }
        };
        if sent >= 0 || io::Error::last_os_error().kind() != io::ErrorKind::Interrupted {
            return sent >= 0;
        }
    }
}

/// Whether a receive error has no effect on the next receive.
fn is_passing(error: &io::Error) -> bool {
    matches!(
        error.raw_os_error(),
        Some(
            libc::EAGAIN
                | libc::EINTR
                | libc::ECONNREFUSED
                | libc::ECONNRESET
                | libc::ENETUNREACH
                | libc::EHOSTUNREACH
                | libc::ENETDOWN
                | libc::EHOSTDOWN
                | libc::EMSGSIZE
                | libc::EPROTO
                | libc::ENOBUFS
                | libc::ENOMEM
        )
    )
}

/// Requests receive and send buffers of `bytes`. The system's limit only applies if this process may not exceed it.
pub(super) fn set_buffers(socket: &impl AsFd, bytes: usize) {
    let bytes = c_int::try_from(bytes).unwrap_or(c_int::MAX);
    for (force, ask) in [(libc::SO_RCVBUFFORCE, libc::SO_RCVBUF), (libc::SO_SNDBUFFORCE, libc::SO_SNDBUF)] {
        let set = set_option(socket, libc::SOL_SOCKET, force, bytes)
            .or_else(|_| set_option(socket, libc::SOL_SOCKET, ask, bytes));
        if let Err(error) = set {
            tracing::warn!(%error, "the UDP socket keeps its default buffer size");
        }
    }
}

/// Ignores path MTUs that ICMP reports when responses are sent, because the reports can be forged. An attacker could
/// cause fragmented responses and then forge fragments.
pub(super) fn ignore_path_mtu(socket: &impl AsFd, v6: bool) {
    let (level, option, value) = if v6 {
        (libc::IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER, libc::IPV6_PMTUDISC_OMIT)
    } else {
        (libc::IPPROTO_IP, libc::IP_MTU_DISCOVER, libc::IP_PMTUDISC_OMIT)
    };
    if let Err(error) = set_option(socket, level, option, value) {
        tracing::debug!(%error, "path MTU discovery stays as the system has it");
    }
}

/// Makes the kernel report the address to which each datagram was sent.
pub(super) fn receive_destination(socket: &impl AsFd, v6: bool) -> io::Result<()> {
    if v6 {
        set_option(socket, libc::IPPROTO_IPV6, libc::IPV6_RECVPKTINFO, 1)
    } else {
        set_option(socket, libc::IPPROTO_IP, libc::IP_PKTINFO, 1)
    }
}

fn set_option(socket: &impl AsFd, level: c_int, option: c_int, value: c_int) -> io::Result<()> {
    // SAFETY: the pointer and the length are those of `value`.
    let result = unsafe {
        let value = (&raw const value).cast();
        libc::setsockopt(socket.as_fd().as_raw_fd(), level, option, value, size_of::<c_int>() as u32)
    };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;
    use std::time::Duration;

    use super::*;

    fn echo(batch: &mut PacketBatch, socket: &UdpSocket) -> SendCount {
        batch.reply(socket, |datagram, response| {
            response.clear();
            response.extend_from_slice(datagram.bytes);
            !response.is_empty()
        })
    }

    fn client(server: SocketAddr) -> UdpSocket {
        let client = UdpSocket::bind((if server.is_ipv4() { "127.0.0.1" } else { "::1" }, 0)).unwrap();
        client.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
        client.connect(server).unwrap();
        client
    }

    #[test]
    fn more_datagrams_than_a_batch_holds_come_back_in_several() {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let client = client(server.local_addr().unwrap());
        let mut batch = PacketBatch::new(false);
        for round in 0..3u8 {
            (0..BATCH as u8 + 5).for_each(|i| assert_eq!(client.send(&[round, i]).unwrap(), 2));
            for expected in [BATCH, 5] {
                assert_eq!(batch.receive(&server, ReceiveMode::ForOne).unwrap(), expected);
                assert_eq!(echo(&mut batch, &server), SendCount { sent: expected, failed: 0 });
            }
            assert_eq!(batch.receive(&server, ReceiveMode::No).unwrap(), 0);
            for i in 0..BATCH as u8 + 5 {
                let mut buffer = [0; 16];
                let length = client.recv(&mut buffer).unwrap();
                assert_eq!(buffer[..length], [round, i]);
            }
        }
    }

    #[test]
    fn a_wildcard_socket_knows_the_address_asked_and_replies_from_it() {
        for (wildcard, asked) in [("0.0.0.0:0", "127.0.0.2"), ("[::]:0", "::1")] {
            let server = UdpSocket::bind(wildcard).unwrap();
            let asked: IpAddr = asked.parse().unwrap();
            receive_destination(&server, asked.is_ipv6()).unwrap();
            // A connected socket only accepts datagrams from the address that it asked.
            let client = client((asked, server.local_addr().unwrap().port()).into());
            let mut batch = PacketBatch::new(true);
            for _ in 0..2 {
                client.send(b"hello").unwrap();
                assert_eq!(batch.receive(&server, ReceiveMode::ForOne).unwrap(), 1);
                let mut destination = None;
                let sent = batch.reply(&server, |datagram, response| {
                    destination = datagram.destination;
                    assert_eq!(datagram.source, client.local_addr().unwrap());
                    response.clear();
                    response.extend_from_slice(datagram.bytes);
                    true
                });
                assert_eq!((destination, sent), (Some(asked), SendCount { sent: 1, failed: 0 }));
                assert_eq!(client.recv(&mut [0; 16]).unwrap(), 5);
            }
        }
    }

    #[test]
    fn a_datagram_that_was_cut_off_is_passed_over_and_the_others_are_not() {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let client = client(server.local_addr().unwrap());
        for length in [MAX_DATAGRAM + 1, MAX_DATAGRAM, 1] {
            client.send(&vec![7; length]).unwrap();
        }
        let mut batch = PacketBatch::new(false);
        assert_eq!(batch.receive(&server, ReceiveMode::ForOne).unwrap(), 3);
        assert_eq!(echo(&mut batch, &server), SendCount { sent: 2, failed: 0 });
        assert_eq!(client.recv(&mut [0; 8192]).unwrap(), MAX_DATAGRAM);
        assert_eq!(client.recv(&mut [0; 8192]).unwrap(), 1);
    }

    #[test]
    fn shutting_a_socket_down_wakes_its_reader_and_loses_nothing_that_was_queued() {
        let server = socket2::Socket::from(UdpSocket::bind("127.0.0.1:0").unwrap());
        let address = server.local_addr().unwrap().as_socket().unwrap();
        std::thread::scope(|scope| {
            let reader = scope.spawn(|| PacketBatch::new(false).receive(&server, ReceiveMode::ForOne).unwrap());
            // The reader must end, whether it waits already or begins later.
            let _ = server.shutdown(std::net::Shutdown::Read);
            assert_eq!(reader.join().unwrap(), 0);
        });
        client(address).send(b"late").unwrap();
        let mut batch = PacketBatch::new(false);
        assert_eq!(batch.receive(&server, ReceiveMode::No).unwrap(), 1);
        assert_eq!(batch.receive(&server, ReceiveMode::ForOne).unwrap(), 0);
        assert_eq!(batch.receive(&server, ReceiveMode::No).unwrap(), 0);
    }
}
