//! While the node's upstreams fail, finds out whether other members can resolve.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_failover::election::{UpstreamTest, unresolved};
use grapevine_io::pace::next_poll;
use grapevine_node::inquiry::ProbeUpstreams;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::members::Members;
use super::part::ServicePart;

/// How often the upstreams' state is read, and the pause between two rounds of tests.
const LOOK_EVERY: Duration = Duration::from_millis(250);
const TEST_EVERY: Duration = Duration::from_secs(1);
/// How long a member may take. It waits three seconds for its upstreams.
const TEST_TIME: Duration = Duration::from_secs(4);
/// The members tested per round: this many with the same upstreams, and as many with others.
const TESTED: usize = 2;

pub(super) async fn watch(part: Arc<ServicePart>, members: watch::Receiver<Arc<Members>>) {
    let ServicePart { resolver, handle, cluster, .. } = &*part;
    let is_failing = || resolver.get().is_some_and(|resolver| resolver.is_failing());
    for round in 0..=usize::MAX {
        let mut tests = Vec::new();
        if is_failing() {
            let members = members.borrow().clone();
            let chosen = [true, false].into_iter().flat_map(|is_relay| {
                let all = Vec::from_iter(members.resolvers.iter().filter(|(_, shares)| *shares == is_relay));
                Vec::from_iter((0..TESTED.min(all.len())).map(|at| *all[(round + at) % all.len()]))
            });
            let test = |(member, is_relay)| async move {
                let has_passed = cluster.members.ask(member, ProbeUpstreams, TEST_TIME).await.ok();
                UpstreamTest { is_relay, has_passed }
            };
            tests = join_all(chosen.map(test)).await;
            tests.extend(members.has_untested_resolver.then_some(UpstreamTest { is_relay: false, has_passed: None }));
        }
        let reason = unresolved(&tests).filter(|_| is_failing());
        handle.condition.send_if_modified(|it| std::mem::replace(&mut it.unresolved, reason) != it.unresolved);
        sleep_until(if tests.is_empty() { next_poll(LOOK_EVERY) } else { Instant::now() + TEST_EVERY }).await;
    }
}
