//! Maps the written zones to their derived and signed versions, which are served to clients.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::dnssec::{Signer, SigningKeys};
use grapevine_configuration::tables::Trouble;
use grapevine_configuration::view::ViewZones;
use grapevine_dns::observation::DerivedZones;
use grapevine_dns::zone::Name;
use grapevine_io::host::spawn_blocking;
use grapevine_io::pace::next_poll;
use grapevine_io::ports::Published;
use grapevine_replication::{is_deleted, signing_plans};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

/// How often to check for signatures to generate, and the pause between batches, which limits this to a quarter of a
/// core.
const LOOK_EVERY: Duration = Duration::from_secs(1);
const PAUSE: u32 = 3;

/// The signed zones whose keys this node cannot decrypt, such as after a backup was restored into another cluster.
pub(super) fn closed(zones: &ClusterSnapshot, signing: &Signer) -> Vec<Name> {
    let tables = zones.state().tables();
    if !tables.with_trouble(Trouble::Locked).any(|id| id.is::<SigningKeys>()) {
        return Vec::new();
    }
    // A restored zone has no plan of its own until its signatures are renewed. Only the encrypted rows show that it is signed.
    let is_blind = tables.all::<SigningKeys>().next().is_none();
    let can_have_keys = |origin: &Name| !origin.has_view() || zones.get(&origin.without_view()).is_none();
    let is_closed = |origin: &&Name| {
        signing.plan(zones, origin).is_err()
            || is_blind && can_have_keys(origin) && is_deleted(zones, origin) == Some(true)
    };
    zones.ordinary_origins().into_iter().filter(is_closed).cloned().collect()
}

/// The zones as served to clients. They follow `zones` from now on. Queries fail for zones that would lack their signatures, such
/// as those that `were_signed` before the node lost its store.
pub fn served(zones: &Published, signing: Arc<Signer>, were_signed: Vec<Name>) -> Arc<Published> {
    let served = Arc::new(Published::default());
    let (signed_zones, state) =
        (Arc::clone(&served), Mutex::new((None, DerivedZones::default(), ViewZones::default())));
    zones.follow(move |snapshot| {
        let configuration = snapshot.state().configuration();
        let (known, derived, views) = &mut *state.lock();
        // The keys of a deleted zone must not sign a secondary zone with its name. A zone with a plan of its own is a primary
        // one, even if a concurrent secondary zone is listed beside it.
        let has_plan = |origin: &Name| snapshot.get(origin).is_some_and(|zone| !signing_plans(zone).is_empty());
        let is_secondary = |origin: &Name| snapshot.state().secondaries().contains(origin) && !has_plan(origin);
        let is_current = |(known, origins): &(Arc<_>, BTreeMap<Name, bool>)| {
            Arc::ptr_eq(known, configuration) && origins.iter().all(|(origin, was)| is_secondary(origin) == *was)
        };
        if !known.as_ref().is_some_and(is_current) {
            let texts: Vec<String> = configuration.tables().all::<SigningKeys>().map(|keys| keys.plan.clone()).collect();
            let mut plans = Vec::from_iter(signing.read(&texts).into_iter().flatten());
            let origins = plans.iter().map(|plan| (plan.origin.clone(), is_secondary(&plan.origin))).collect();
            plans.retain(|plan| !is_secondary(&plan.origin));
            signing.set_plans(plans);
            *known = Some((Arc::clone(configuration), origins));
        }
        let before = signing.failed();
        let served = views.of(&derived.of(snapshot.zones()), snapshot.views(), &signing);
        let mut unsigned = closed(snapshot, &signing);
        unsigned.extend(were_signed.iter().take_while(|_| snapshot.state().is_joining()).cloned());
        unsigned.retain(|origin| signing.signed(origin).is_none());
        signed_zones.publish_snapshot(snapshot.with_unsigned(unsigned).served(served));
        for zone in signing.failed().iter().filter(|zone| !before.contains(zone)) {
            tracing::error!(%zone, "the program fails to sign this zone, which is a bug; all others are served as usual");
        }
    });
    served
}

/// Generates signatures ahead of demand, until `stop`.
pub(crate) async fn prepare(signing: Arc<Signer>, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep_until(next_poll(LOOK_EVERY))).await.is_some() {
        while let Some(mut preparation) = signing.preparation() {
            loop {
                let began = Instant::now();
                let some = spawn_blocking(move || (preparation.go_on(), preparation));
                let Ok((has_more, rest)) = some.await else { break };
                if !has_more || stop.run_until_cancelled(sleep(began.elapsed() * PAUSE)).await.is_none() {
                    break;
                }
                preparation = rest;
            }
        }
    }
}
