//! The options of sockets to routers. Some have no safe wrapper.
#![expect(unsafe_code, reason = "passwords of TCP sessions and the least time to live have no safe wrapper")]

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd;

use socket2::{SockAddr, Socket};

/// The TTL that neighbours with GTSM or BFD expect (RFC 5082).
pub(super) const HOPS: u32 = 255;
/// The longest password of a session (tcp(7)).
pub(super) const MAX_PASSWORD: usize = 80;

/// `struct tcp_md5sig` of `linux/tcp.h`.
#[repr(C)]
struct Password {
    address: libc::sockaddr_storage,
    flags: u8,
    prefix_length: u8,
    length: u16,
    interface: libc::c_int,
    bytes: [u8; MAX_PASSWORD],
}

/// Signs each packet to this address, and accepts only signed ones from there (RFC 2385).
pub(super) fn set_password(socket: &Socket, to: SocketAddr, password: &[u8]) -> io::Result<()> {
    let mut bytes = [0; MAX_PASSWORD];
    let room = bytes.get_mut(..password.len()).ok_or(io::ErrorKind::InvalidInput)?;
    room.copy_from_slice(password);
    let to = SockAddr::from(to);
    // SAFETY: all bytes are valid for this structure of numbers.
    let mut address: libc::sockaddr_storage = unsafe { std::mem::zeroed() };
    // SAFETY: a socket address is never longer than the storage, and both are plain bytes.
    unsafe {
        std::ptr::copy_nonoverlapping(to.as_ptr().cast::<u8>(), (&raw mut address).cast::<u8>(), to.len() as usize);
    }
    let value = Password { address, flags: 0, prefix_length: 0, length: password.len() as u16, interface: 0, bytes };
    set(socket, libc::IPPROTO_TCP, libc::TCP_MD5SIG, &value)
}

pub(super) fn send_with_highest_ttl(socket: &Socket, to: IpAddr) -> io::Result<()> {
    if to.is_ipv4() { socket.set_ttl_v4(HOPS) } else { socket.set_unicast_hops_v6(HOPS) }
}

/// Drops packets that a router has passed on: their time to live is below 255 (RFC 5082).
pub(super) fn take_direct_packets_only(socket: &Socket, to: IpAddr) -> io::Result<()> {
    let (level, option) =
        if to.is_ipv4() { (libc::IPPROTO_IP, libc::IP_MINTTL) } else { (libc::IPPROTO_IPV6, libc::IPV6_MINHOPCOUNT) };
    set(socket, level, option, &(HOPS as libc::c_int))
}

fn set<T>(socket: &Socket, level: libc::c_int, option: libc::c_int, value: &T) -> io::Result<()> {
    let length = size_of::<T>() as libc::socklen_t;
    // SAFETY: the pointer and the length are those of one value, which the kernel only reads.
    let result = unsafe { libc::setsockopt(socket.as_raw_fd(), level, option, (&raw const *value).cast(), length) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
