//! Recent timeouts of primaries. Without this memory, each zone would wait for a primary that drops packets.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long a primary is skipped, from the start of an attempt that timed out. Most of that time is left for other work.
const SKIP_TIME: Duration = Duration::from_secs(60);

/// Firewalls can drop one transport and pass the other.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Transport {
    Udp,
    Tcp,
}

/// The latest evidence about each primary: its time, and whether it was a timeout.
#[derive(Debug, Default)]
pub(super) struct Timeouts(Mutex<HashMap<(SocketAddr, Transport), (Instant, bool)>>);

impl Timeouts {
    /// Runs an attempt to reach a primary, or fails immediately if a recent one timed out.
    pub(super) async fn guard<T>(
        &self,
        route: (SocketAddr, Transport),
        attempt: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        if self.0.lock().get(&route).is_some_and(|(at, timed_out)| *timed_out && at.elapsed() < SKIP_TIME) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        let (began, result) = (Instant::now(), attempt.await);
        let timed_out = result.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::TimedOut);
        // A timeout does not count if the primary was heard during the attempt.
        let evidence = (if timed_out { began } else { Instant::now() }, timed_out);
        self.0.lock().entry(route).and_modify(|known| *known = evidence.max(*known)).or_insert(evidence);
        result
    }

    /// Ends the skipping of a primary that has sent a NOTIFY.
    pub(super) fn clear(&self, primary: SocketAddr) {
        let routes = [Transport::Udp, Transport::Tcp].map(|transport| (primary, transport));
        self.0.lock().extend(routes.map(|route| (route, (Instant::now(), false))));
    }
}
