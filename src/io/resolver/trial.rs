//! Tries upstreams before they replace others.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use grapevine_configuration::encryption::without_secrets;
use tokio::time::timeout;

use super::fault::Fault;
use super::route::{Upstreams, first_question};
use super::settings::{ResolverSettings, UpstreamAddress, UpstreamOrder};
use super::transport::SharedByUpstreams;
use crate::metrics::Metrics;

/// Whether any of the upstreams answers within the time, with whatever result. A fallback does not make up for them.
/// Must be called on a tokio runtime.
pub async fn any_answers(settings: &ResolverSettings, time: Duration) -> bool {
    let trial = ResolverSettings { upstream_sockets: 1, order: UpstreamOrder::Fastest, ..settings.clone() };
    let list = if trial.upstreams.is_empty() { &trial.fallback } else { &trial.upstreams };
    let upstreams = Upstreams::unvalidated(list, &trial);
    upstreams.ask(&first_question(&[0]), time, &Metrics::default()).await.is_some_and(|it| it.rejection.is_none())
}

/// The most upstreams that are tested at once. Thousands of routes usually share a few.
const MAX_TESTED: usize = 64;

/// The upstreams that give no response within the time, each with the reason. Must be called on a tokio runtime.
pub fn silent_upstreams(settings: &ResolverSettings, time: Duration) -> BoxFuture<'_, Vec<String>> {
    let mut shared = SharedByUpstreams::new(
        &ResolverSettings { upstream_sockets: 4, routes: Vec::new(), ..settings.clone() },
        Arc::default(),
    );
    let general = [&settings.upstreams, &settings.fallback, &settings.single_label].map(|list| (&[0][..], list));
    let routes = settings.routes.iter().map(|route| (route.domains[0].as_wire(), &route.upstreams));
    let (mut seen, mut tests) = (HashSet::<&UpstreamAddress>::new(), Vec::new());
    for (domain, list) in general.into_iter().chain(routes) {
        for address in list.iter().filter(|address| seen.len() < MAX_TESTED && seen.insert(address)) {
            let transport = shared.transport(address);
            tests.push(async move {
                let fault = timeout(time, transport.ask(&first_question(domain)))
                    .await
                    .map_or(Some(Fault::Silent), Result::err)?;
                Some(format!("{}: {fault}", without_secrets(&address.to_string())))
            });
        }
    }
    Box::pin(async { join_all(tests).await.into_iter().flatten().collect() })
}
