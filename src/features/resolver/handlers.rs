//! Handlers for the recursive resolver's upstreams and cache.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_answering::resolution::{CachedAnswer, FlushReport, ResolverReport};
use grapevine_control::api::api_request::{ApiRequest, get, post};
use grapevine_control::api::{ApiError, parse_origin};
use grapevine_control::cluster::Answers;
use grapevine_io::resolver::{Resolver, silent_upstreams};
use grapevine_node::inquiry::FlushCache;

use super::notices::RESOLUTION_FAILS;
use super::state::{Ctx, ResolverFeature};

pub(crate) const RESOLVER: ApiRequest<(), ResolverReport> = get("/v1/resolver", "The upstream resolvers and the cache");

pub(crate) async fn report(State(shared): Ctx) -> Result<Json<ResolverReport>, ApiError> {
    Ok(Json(shared.resolver()?.report()))
}

/// Lists the upstreams that do not answer.
pub const SILENT_UPSTREAMS: ApiRequest<(), Vec<String>> =
    get("/v1/resolver/silent", "Query each upstream now, and list those that do not respond");

pub(crate) async fn silent(State(shared): Ctx) -> Json<Vec<String>> {
    let Some(resolver) = shared.resolver.get() else { return Json(Vec::new()) };
    Json(silent_upstreams(resolver.settings(), Duration::from_secs(3)).await)
}

pub(crate) const CACHED: ApiRequest<(), Vec<CachedAnswer>> =
    get("/v1/resolver/cache/{name}", "The cached answers about a name");

pub(crate) async fn cached(State(shared): Ctx, Path(name): Path<String>) -> Result<Json<Vec<CachedAnswer>>, ApiError> {
    Ok(Json(shared.resolver()?.cached(&parse_origin(&name)?)))
}

pub(crate) const FLUSH: ApiRequest<(), FlushReport> =
    post("/v1/resolver/cache/{name}/flush", "Flush a name and all names below it from the cache of every node");

/// Flushes the cached answers for a name and all names below it, on every member.
pub(crate) async fn flush(State(shared): Ctx, Path(name): Path<String>) -> Result<Json<FlushReport>, ApiError> {
    let name = parse_origin(&name)?;
    let node_status = shared.cluster.node_status().await;
    let resolver = shared.resolver.get();
    // The other members go first, because this one could get an old answer from them again.
    let Answers { replies, silent } = shared.cluster.members.ask_all(&node_status, FlushCache(name.clone())).await;
    let here = resolver.map(|resolver| (node_status.name.clone(), resolver.flush(&name)));
    let mut report = FlushReport { answers: 0, members: Vec::new(), silent };
    for (member, count) in here.into_iter().chain(replies) {
        report.answers += count;
        report.members.push(member);
    }
    Ok(Json(report))
}

impl ResolverFeature {
    pub(super) fn resolver(&self) -> Result<Arc<Resolver>, ApiError> {
        let message = "recursive resolution is off on this node; set an upstream with --upstream";
        self.resolver.get().ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, message))
    }

    /// The domains whose upstreams all fail.
    pub(super) fn failing_upstreams(&self) -> Vec<String> {
        let Some(resolver) = self.resolver.get() else { return Vec::new() };
        if resolver.settings().is_without_system {
            let reason = "/etc/resolv.conf names no resolver except this node";
            return vec![format!("{RESOLUTION_FAILS}{reason}")];
        }
        let (upstreams, replaced) = (resolver.failing(), resolver.replaced_by_fallback());
        let by_domain = upstreams.chunk_by(|a, b| a.domain == b.domain).chain(replaced.chunk_by(|_, _| true));
        let failing = by_domain.filter_map(|upstreams| {
            let problems = upstreams.iter().map(|upstream| {
                upstream.problem.as_ref().map(|problem| format!("{} {}", upstream.address, problem.reason))
            });
            let problems = problems.collect::<Option<Vec<_>>>()?.join(", ");
            Some(match upstreams[0].domain.as_str() {
                "." if !replaced.is_empty() => {
                    format!("it uses resolver.fallback, because its upstreams fail: {problems}")
                }
                "." if resolver.is_relayed() => {
                    format!("other members resolve for it, because its upstreams fail: {problems}")
                }
                "." => format!("{RESOLUTION_FAILS}{problems}"),
                domain => format!("names below {domain} do not resolve: {problems}"),
            })
        });
        failing.collect()
    }
}
