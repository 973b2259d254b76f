//! The UDP sockets for queries to one upstream. Each query leaves from a new random port (RFC 5452 §9.2).
//!
//! Opening, watching and closing a socket is a tenth of the work for a new name, so sockets are used again. Linux frees the port of a
//! socket that is disconnected, and chooses a new random one at the next `connect`. An idle socket has no port.

use std::collections::VecDeque;
use std::io;
use std::mem::MaybeUninit;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use parking_lot::Mutex;
use rustix::net::{RecvFlags, SendFlags, connect, connect_unspec, getsockname, recv, send};
use socket2::{Domain, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::runtime::{self, Handle};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::host::bound_source;
use crate::watched::watch_to_read;

/// The most idle sockets. Each query takes one and returns one, so a few for each thread are enough.
const MAX_IDLE: usize = 64;
/// The longest response that is ever asked for.
const MAX_DATAGRAM: usize = 4096;

/// The sockets for one upstream.
#[derive(Debug)]
pub(super) struct UpstreamSockets {
    pub(super) upstream: SocketAddr,
    /// One permit for each socket that may be in use. There are never more idle sockets than free permits.
    permits: Semaphore,
    /// The one that was used last is at the back.
    idle: Mutex<VecDeque<WatchedSocket>>,
}

#[derive(Debug)]
struct WatchedSocket {
    descriptor: AsyncFd<OwnedFd>,
    /// Only tasks of this runtime can wait for it.
    runtime: runtime::Id,
    /// The address that it is bound to, which it keeps while it is idle.
    source: Option<IpAddr>,
}

/// A socket for one query. It is closed if it is dropped.
pub(super) struct QuerySocket<'s> {
    socket: WatchedSocket,
    is_new: bool,
    permit: SemaphorePermit<'s>,
    sockets: &'s UpstreamSockets,
}

impl UpstreamSockets {
    /// At most `limit` sockets are open at a time.
    pub(super) fn new(upstream: SocketAddr, limit: usize) -> UpstreamSockets {
        UpstreamSockets { upstream, permits: Semaphore::new(limit), idle: Mutex::default() }
    }

    /// Returns a socket that is connected to the upstream from a random port. Waits if the limit is reached.
    pub(super) async fn connect(&self) -> io::Result<QuerySocket<'_>> {
        let permit = self.permits.acquire().await.expect("it is never closed");
        let runtime = Handle::current().id();
        let source = bound_source(self.upstream.ip());
        let idle = self.take_idle(runtime).filter(|socket| socket.source == source);
        let is_new = idle.is_none();
        let socket = idle.map_or_else(|| self.open(runtime, source), Ok)?;
        connect(&socket.descriptor, &self.upstream)?;
        Ok(QuerySocket { socket, is_new, permit, sockets: self })
    }

    /// Takes an idle socket of this runtime. If there is none, makes room for a new one.
    fn take_idle(&self, runtime: runtime::Id) -> Option<WatchedSocket> {
        let mut idle = self.idle.lock();
        let found = idle.iter().rposition(|socket| socket.runtime == runtime).and_then(|index| idle.remove(index));
        if idle.len() > self.permits.available_permits() {
            idle.pop_front();
        }
        found
    }

    fn open(&self, runtime: runtime::Id, source: Option<IpAddr>) -> io::Result<WatchedSocket> {
        let socket = Socket::new(Domain::for_address(self.upstream), Type::DGRAM.nonblocking().cloexec(), None)?;
        let source = source.filter(|ip| socket.bind(&SocketAddr::new(*ip, 0).into()).is_ok());
        Ok(WatchedSocket { descriptor: watch_to_read(socket.into())?, runtime, source })
    }
}

impl QuerySocket<'_> {
    /// Sends a datagram at once. There is always room in the buffer of a socket that sends so little.
    pub(super) fn send(&self, message: &[u8]) -> io::Result<()> {
        Ok(send(&self.socket.descriptor, message, SendFlags::empty()).map(drop)?)
    }

    /// Waits for the next datagram. Fails if the upstream's machine reports that nothing listens at the port.
    pub(super) async fn receive(&self) -> io::Result<Vec<u8>> {
        let receive = |socket: &OwnedFd| {
            let mut buffer = [MaybeUninit::uninit(); MAX_DATAGRAM];
            let ((received, _), _) = recv(socket, &mut buffer, RecvFlags::empty())?;
            Ok(received.to_vec())
        };
        self.socket.descriptor.async_io(Interest::READABLE | Interest::ERROR, receive).await
    }

    /// Frees the port after a response was received, and keeps the socket for another query.
    pub(super) fn finish(self) {
        let QuerySocket { socket, is_new, permit, sockets } = self;
        let descriptor = &socket.descriptor;
        // Systems that only imitate Linux may keep the port.
        let has_no_port =
            || matches!(getsockname(descriptor).map(SocketAddr::try_from), Ok(Ok(own)) if own.port() == 0);
        if connect_unspec(descriptor).is_ok() && (!is_new || has_no_port()) && is_empty(descriptor) {
            let mut idle = sockets.idle.lock();
            if idle.len() == MAX_IDLE {
                idle.pop_front();
            }
            idle.push_back(socket);
            drop(permit);
        }
    }
}

/// Whether no datagram and no error is left, which the next query would take for its own.
fn is_empty(descriptor: &AsyncFd<OwnedFd>) -> bool {
    // The runtime still thinks that it is readable, so it does call this.
    let received = descriptor.try_io(Interest::READABLE, |socket| Ok(recv(socket, &mut [0; 0], RecvFlags::empty())?));
    received.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::net::UdpSocket;
    use std::time::Duration;

    use tokio::runtime::{Builder, Runtime};
    use tokio::time::timeout;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(30);

    fn runtime() -> Runtime {
        Builder::new_current_thread().enable_all().build().expect("a runtime")
    }

    fn upstream(address: &str, limit: usize) -> (UdpSocket, UpstreamSockets) {
        let upstream = UdpSocket::bind(address).expect("a socket");
        upstream.set_read_timeout(Some(DEADLINE)).expect("a time");
        let sockets = UpstreamSockets::new(upstream.local_addr().expect("an address"), limit);
        (upstream, sockets)
    }

    /// Sends a query, to which the upstream sends these responses. Returns where the query came from, and the response that was read.
    async fn exchange(upstream: &UdpSocket, sockets: &UpstreamSockets, responses: &[&[u8]]) -> (SocketAddr, Vec<u8>) {
        let socket = sockets.connect().await.expect("a socket");
        socket.send(b"query").expect("it is sent");
        let (_, source) = upstream.recv_from(&mut [0; 8]).expect("the query");
        for response in responses {
            upstream.send_to(response, source).expect("it is sent");
        }
        let response = timeout(DEADLINE, socket.receive()).await.expect("in time").expect("a response");
        socket.finish();
        (source, response)
    }

    #[tokio::test]
    async fn each_query_leaves_from_another_random_port_although_the_socket_is_the_same() {
        let has_ipv6 = UdpSocket::bind("[::1]:0").is_ok();
        for address in ["127.0.0.1:0"].into_iter().chain(has_ipv6.then_some("[::1]:0")) {
            let (upstream, sockets) = upstream(address, 10);
            let mut ports = Vec::new();
            for _ in 0..200 {
                ports.push(exchange(&upstream, &sockets, &[b"response"]).await.0.port());
                let idle = sockets.idle.lock();
                let own = idle.iter().map(|socket| getsockname(&socket.descriptor).expect("an address"));
                let own: Vec<u16> = own.map(|own| SocketAddr::try_from(own).expect("of the Internet").port()).collect();
                assert_eq!(own, [0], "one socket is idle, without a port");
            }
            let steps: HashSet<u16> = ports.array_windows().map(|[a, b]| b.wrapping_sub(*a)).collect();
            assert!(steps.len() > 180, "{ports:?}");
        }
    }

    #[tokio::test]
    async fn a_query_never_reads_what_was_sent_to_the_port_of_an_earlier_one() {
        let (upstream, sockets) = upstream("127.0.0.1:0", 10);
        for left_over in [&b"again"[..], b""] {
            assert_eq!(exchange(&upstream, &sockets, &[b"first", left_over]).await.1, b"first");
            assert_eq!(exchange(&upstream, &sockets, &[b"second"]).await.1, b"second");
        }
    }

    #[tokio::test]
    async fn a_closed_port_is_noticed_without_sending_again() {
        let (upstream, sockets) = upstream("127.0.0.1:0", 10);
        exchange(&upstream, &sockets, &[b"response"]).await;
        // It keeps its port from other tests, and refuses datagrams from all addresses but this one.
        upstream.connect("127.0.0.1:9").expect("an address");
        for _idle_and_new in 0..2 {
            let socket = sockets.connect().await.expect("a socket");
            socket.send(b"query").expect("it is sent");
            let received = timeout(DEADLINE, socket.receive()).await.expect("in time");
            assert_eq!(received.map_err(|error| error.kind()), Err(io::ErrorKind::ConnectionRefused));
        }
    }

    #[test]
    fn idle_sockets_of_other_threads_are_not_used_and_count_for_the_limit() {
        for (limit, kept) in [(1, 1), (3, 3), (1000, MAX_IDLE)] {
            let (upstream, sockets) = upstream("127.0.0.1:0", limit);
            for _ in 0..MAX_IDLE + 2 {
                assert_eq!(runtime().block_on(exchange(&upstream, &sockets, &[b"response"])).1, b"response");
            }
            assert_eq!(sockets.idle.lock().len(), kept);
        }
    }
}
