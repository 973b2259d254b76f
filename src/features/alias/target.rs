//! Resolves an ALIAS target outside the cluster's zones.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::observation::OwnName;
use grapevine_dns::zone::{Alias, Name, RecordType, ViewName};
use grapevine_io::host::wall_ms;
use grapevine_io::resolver::{FoundAddresses, ResolverSlot, by_system, real_addresses};
use grapevine_io::serve::ClientAnswers;
use quick_cache::sync::Cache;
use tokio::sync::Semaphore;

use crate::alias::logic::{AliasEnd, TargetLookup, alias_end, is_of_other_view};

/// The TTL of answers that carry none, such as those of the system resolver.
const USUAL_TTL: Duration = Duration::from_secs(30);
/// How often a chain of CNAMEs may move between upstreams and the cluster's zones before it counts as a loop.
const MAX_SOURCES: usize = 8;
/// The maximum number of concurrent lookups.
const MAX_LOOKUPS: usize = 64;
/// Aliases with the same target share a lookup within periods of this many seconds. The resolver's cache cannot do that while it
/// holds filtered answers.
const SHARED_S: u64 = 2;

/// The IPv4 and the IPv6 addresses of a name. `None` stands for a failed lookup.
type Families = [Option<FoundAddresses>; 2];

/// See the module.
pub(super) struct TargetResolver {
    resolver: Arc<ResolverSlot>,
    answers: ClientAnswers,
    permits: Semaphore,
    /// The results by view, name and period.
    recent: Cache<(Option<ViewName>, Name, u64), Families>,
}

impl TargetResolver {
    pub(super) fn new(resolver: Arc<ResolverSlot>, answers: ClientAnswers) -> TargetResolver {
        TargetResolver { resolver, answers, permits: Semaphore::new(MAX_LOOKUPS), recent: Cache::new(4 * MAX_LOOKUPS) }
    }

    /// Looks up the name at which an alias of a zone leaves the cluster's zones. Its CNAMEs can lead back, or to another route.
    pub(super) async fn look(
        &self,
        zones: &ClusterSnapshot,
        (origin, alias): &(Name, Alias),
        mut name: Name,
    ) -> TargetLookup {
        let (mut least_ttl, view) = (None, origin.view());
        for _ in 0..MAX_SOURCES {
            // A name in a local-only domain is not forwarded, and its local addresses must not enter a public zone.
            if self.answers.is_local_only(view.as_ref(), &name) {
                return TargetLookup::Missing;
            }
            let lookup = async { Ok::<_, Infallible>(Box::pin(self.resolve(zones, view.as_ref(), &name)).await) };
            let shared = (view.clone(), name.clone(), wall_ms() / 1000 / SHARED_S);
            let Ok(mut both) = self.recent.get_or_insert_async(&shared, lookup).await;
            for found in both.iter_mut().flatten() {
                found.addresses.retain(|address| !is_of_other_view(zones, view.as_ref(), &name, *address));
            }
            least_ttl = both.iter().flatten().filter_map(|found| found.ttl).chain(least_ttl).min();
            let ttl = least_ttl.map_or(USUAL_TTL, |ttl| Duration::from_secs(ttl.into()));
            let Some(target) = both.iter().flatten().find_map(|found| found.next.clone()) else {
                return of_each_family(both.map(|found| found.map(|found| found.addresses)), ttl);
            };
            name = match alias_end(zones, origin, &Alias { target, ..alias.clone() }) {
                AliasEnd::Inside(found) => return found,
                AliasEnd::Outside(next) => next,
            };
        }
        TargetLookup::Circular
    }

    async fn resolve(&self, zones: &ClusterSnapshot, view: Option<&ViewName>, name: &Name) -> Families {
        let _permit = self.permits.acquire().await;
        let Some(resolver) = self.resolver.get() else { return by_system(name).await.map_or([None, None], of_system) };
        let is_own = |name: &Name| !matches!(OwnName::find(zones, view, name), OwnName::Outside);
        let lookup = |rtype| real_addresses(&resolver, name, rtype, &is_own);
        tokio::join!(lookup(RecordType::A), lookup(RecordType::AAAA)).into()
    }
}

fn of_system(found: Vec<IpAddr>) -> Families {
    let (v4, v6) = found.into_iter().partition(IpAddr::is_ipv4);
    [v4, v6].map(|addresses| Some(FoundAddresses { addresses, ..FoundAddresses::default() }))
}

/// `None` stands for a failed lookup.
fn of_each_family(found: [Option<Vec<IpAddr>>; 2], ttl: Duration) -> TargetLookup {
    let found = found.map(|it| it.map(|it| it.into_iter().filter(|it| !is_nat64(it)).collect::<BTreeSet<_>>()));
    match (found.iter().flatten().all(BTreeSet::is_empty), found.iter().all(Option::is_some)) {
        (false, _) => TargetLookup::Addresses(found, ttl),
        (true, true) => TargetLookup::Missing,
        (true, false) => TargetLookup::Silent,
    }
}

/// Whether an upstream has synthesised the address with a well-known prefix (RFC 6052 §2.1, RFC 8215).
fn is_nat64(address: &IpAddr) -> bool {
    matches!(address, IpAddr::V6(v6) if matches!(v6.segments(), [0x64, 0xff9b, 0 | 1, ..]))
}
