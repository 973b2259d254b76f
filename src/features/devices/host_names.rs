//! The names that reverse zones give clients, also those of a router. They are looked up when a user lists devices or queries.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use grapevine_io::serve::ClientAnswers;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

/// How long the result of a lookup is used without another one.
const FRESH: Duration = Duration::from_mins(1);
/// How long it is kept.
const KEPT: Duration = Duration::from_hours(1);
/// How long a list waits for the lookups. Later lists continue them.
const LOOKUP_TIME: Duration = Duration::from_secs(1);
/// The most concurrent lookups. Routers are small.
const AT_ONCE: usize = 16;

/// Each address with the time of its last lookup, and its name.
type Found = HashMap<IpAddr, (Instant, Option<String>)>;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct HostNames(Mutex<Found>);

impl HostNames {
    /// The last name that was found for an address.
    pub(super) fn get(&self, address: IpAddr) -> Option<String> {
        self.0.lock().get(&address)?.1.clone()
    }

    /// All addresses with names.
    pub(super) fn all(&self) -> Vec<(IpAddr, String)> {
        self.0.lock().iter().filter_map(|(address, (_, name))| Some((*address, name.clone()?))).collect()
    }

    /// Looks up the addresses without a recent result.
    pub(super) async fn find(&self, answers: &ClientAnswers, addresses: Vec<IpAddr>) {
        self.0.lock().retain(|_, (at, _)| at.elapsed() < KEPT);
        let lookup = async |address| {
            if self.begin(address) {
                let name = answers.host_name(address).await.map(|it| it.to_string().trim_end_matches('.').to_owned());
                self.0.lock().insert(address, (Instant::now(), name));
            }
        };
        // Names are a convenience, so the list does not wait for a router that is down.
        let _ = timeout(LOOKUP_TIME, stream::iter(addresses).for_each_concurrent(AT_ONCE, lookup)).await;
    }

    /// Whether an address needs a lookup. It then counts as looked up, so that a failure is not repeated at once.
    fn begin(&self, address: IpAddr) -> bool {
        let mut found = self.0.lock();
        let is_due = found.get(&address).is_none_or(|(at, _)| at.elapsed() >= FRESH);
        if is_due {
            found.entry(address).or_insert((Instant::now(), None)).0 = Instant::now();
        }
        is_due
    }
}
