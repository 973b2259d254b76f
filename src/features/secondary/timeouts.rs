//! Recent timeouts of primaries. Without this memory, each zone would wait for a primary that does not respond.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::primary::TransferError;

/// How long a primary is skipped. The next attempts block other zones for about as long, if they time out too.
pub(super) const SKIP_TIME: Duration = Duration::from_secs(40);
/// A primary is skipped after this many consecutive timeouts. A single one can be a lost datagram.
const MAX_TIMEOUTS: u8 = 2;

/// Firewalls can drop one transport and pass the other.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Transport {
    Udp,
    Tcp,
}

/// The last contact with each configured primary.
#[derive(Debug, Default)]
pub(super) struct Timeouts(Mutex<HashMap<(SocketAddr, Transport), Contact>>);

#[derive(Debug, Default)]
struct Contact {
    heard: Option<Instant>,
    /// The number of timeouts since then.
    timeouts: u8,
    /// Until when the primary is skipped, and the error of the last timeout.
    skipped: Option<(Instant, String)>,
    /// Whether only a NOTIFY was heard.
    is_unconfirmed: bool,
}

impl Timeouts {
    /// Runs an attempt to reach a primary, or fails immediately if the recent ones timed out.
    pub(super) async fn guard<T>(
        &self,
        route: (SocketAddr, Transport),
        attempt: impl Future<Output = Result<T, TransferError>>,
    ) -> Result<T, TransferError> {
        let (began, skipped) = (Instant::now(), self.0.lock().get(&route).and_then(|it| it.skipped.clone()));
        if let Some((_, error)) = skipped.filter(|(until, _)| began < *until) {
            return Err(TransferError::Skipped(error));
        }
        let result = attempt.await;
        let mut contacts = self.0.lock();
        let contact = contacts.entry(route).or_default();
        match result.as_ref().err().filter(|error| error.is_timeout()) {
            None => *contact = Contact { heard: Some(Instant::now()), ..Contact::default() },
            // The primary responded during this attempt.
            Some(_) if contact.heard > Some(began) => {}
            Some(error) => {
                contact.timeouts = contact.timeouts.saturating_add(1);
                let skipped = (Instant::now() + SKIP_TIME, error.to_string());
                contact.skipped = (contact.timeouts >= MAX_TIMEOUTS).then_some(skipped);
            }
        }
        result
    }

    /// Whether the last transfers from a primary timed out.
    pub(super) fn is_failing(&self, primary: &SocketAddr) -> bool {
        self.0.lock().get(&(*primary, Transport::Tcp)).is_some_and(|contact| contact.timeouts > 0)
    }

    /// Ends the skipping of a primary that has sent a NOTIFY, once: a firewall may only pass what the primary sends.
    pub(super) fn clear(&self, primary: SocketAddr) {
        let mut contacts = self.0.lock();
        for transport in [Transport::Udp, Transport::Tcp] {
            let contact = contacts.entry((primary, transport)).or_default();
            if !contact.is_unconfirmed {
                *contact = Contact { heard: Some(Instant::now()), is_unconfirmed: true, ..Contact::default() };
            }
        }
    }
}
