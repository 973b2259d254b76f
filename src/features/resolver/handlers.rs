//! The resolver for names outside the cluster's zones: its upstreams and its cache.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;

use crate::admin::{ApiError, Ctx, HandlerState, parse_origin};
use crate::cluster::Answers;
use crate::inquiry::FlushCache;
use crate::resolution::{CachedAnswer, FlushReport, ResolverReport};
use crate::resolver::Resolver;

pub(crate) async fn report(State(shared): Ctx) -> Result<Json<ResolverReport>, ApiError> {
    Ok(Json(shared.resolver()?.report()))
}

pub(crate) async fn cached(State(shared): Ctx, Path(name): Path<String>) -> Result<Json<Vec<CachedAnswer>>, ApiError> {
    Ok(Json(shared.resolver()?.cached(&parse_origin(&name)?)))
}

/// Removes the answers about a name and all names below it, on every member.
pub(crate) async fn flush(State(shared): Ctx, Path(name): Path<String>) -> Result<Json<FlushReport>, ApiError> {
    let name = parse_origin(&name)?;
    let node_status = shared.cluster.node_status().await;
    let resolver = shared.admin.resolver.get();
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

impl HandlerState {
    fn resolver(&self) -> Result<Arc<Resolver>, ApiError> {
        let message = "this node resolves no names outside its zones; name a resolver with --upstream";
        self.admin.resolver.get().ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, message))
    }
}
