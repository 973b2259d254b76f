//! Tries upstreams before they replace others.

use std::sync::Arc;
use std::time::Duration;

use super::route::{Upstreams, first_question};
use super::settings::{ResolverSettings, UpstreamOrder};
use super::transport::SharedByUpstreams;
use crate::metrics::Metrics;

/// Whether any of the upstreams answers within the time, with whatever result. Must be called on a tokio runtime.
pub async fn any_answers(settings: &ResolverSettings, time: Duration) -> bool {
    let trial = ResolverSettings { upstream_sockets: 1, order: UpstreamOrder::Fastest, ..settings.clone() };
    let upstreams = Upstreams::new(&[0], &trial.upstreams, None, &mut SharedByUpstreams::new(&trial, Arc::default()));
    upstreams.ask(&first_question(&[0]), time, &Metrics::default()).await.is_some()
}
