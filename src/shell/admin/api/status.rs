//! The requests about the node itself: its status, its members, its metrics and its health.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use tokio::sync::oneshot;

use super::exposition;
use crate::admin::caller::Caller;
use crate::admin::error::ApiError;
use crate::admin::report::{Overview, Status};
use crate::admin::state::{Ctx, HandlerState, ask};
use crate::node::{Command, MemberView};
use crate::vocabulary::HeldOn;

pub(in crate::admin) async fn status(State(shared): Ctx, caller: Caller) -> Json<Status> {
    let (mut status, public) = shared.whole_status().await;
    if caller.is_stranger() {
        status.overview = public;
    }
    for held in [&mut status.held, &mut status.held_elsewhere] {
        *held = std::mem::take(held).into_iter().map(|held| shared.shown_held(&caller, held)).collect();
    }
    Json(status)
}

pub(in crate::admin) async fn members(State(shared): Ctx) -> Json<Vec<MemberView>> {
    Json(shared.view().await.members.clone())
}

/// Treats a member that is down as having left.
pub(in crate::admin) async fn forget(State(shared): Ctx, Path(member): Path<String>) -> Result<Json<()>, ApiError> {
    let (reply, result) = oneshot::channel();
    ask(shared.admin.commands.send((Command::Forget { member }, reply)), result).await??;
    Ok(Json(()))
}

/// Starts a cluster from the zone files of a node that waits for one.
pub(in crate::admin) async fn new_cluster(State(shared): Ctx) -> Result<Json<()>, ApiError> {
    let (reply, result) = oneshot::channel();
    ask(shared.admin.commands.send((Command::NewCluster, reply)), result).await??;
    Ok(Json(()))
}

pub(in crate::admin) async fn metrics(State(shared): Ctx) -> Response {
    let resolver = shared.admin.resolver.get().map(|resolver| resolver.report());
    let page = exposition::render(
        &shared.admin.metrics,
        &shared.whole_status().await.0,
        &shared.admin.present_plans(),
        resolver.as_ref(),
    );
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], page).into_response()
}

/// Whether the process answers at all.
pub(in crate::admin) async fn live() -> &'static str {
    "ok\n"
}

/// Whether the node should get queries.
pub(in crate::admin) async fn ready(State(shared): Ctx) -> (StatusCode, String) {
    let view = shared.view().await;
    match view.initialised {
        true => (StatusCode::OK, "ok\n".to_owned()),
        false => (StatusCode::SERVICE_UNAVAILABLE, format!("{} has not reached its cluster yet\n", view.name)),
    }
}

impl HandlerState {
    /// A held file as a client may see it. What is wrong with its lines can quote them.
    pub(in crate::admin) fn shown_held(&self, caller: &Caller, mut held: HeldOn) -> HeldOn {
        if !caller.may_read(&self.admin.zones.load(), &held.held.origin) {
            held.held.diagnostics.clear();
        }
        held
    }

    /// The status with the answers of the other members, and its overview for callers without the scope `read`.
    pub(in crate::admin) async fn whole_status(&self) -> (Status, Overview) {
        let status = self.status().await;
        let ((held_elsewhere, silent), not_refreshed) =
            tokio::join!(self.held_elsewhere(&status.view), self.not_refreshed(&status.view));
        let status = Status { held_elsewhere, silent, not_refreshed, ..status };
        let (overview, public) = self.overview(&status).await;
        (Status { overview, ..status }, public)
    }

    /// The status without the answers of other members.
    async fn status(&self) -> Status {
        let view = Arc::unwrap_or_clone(self.view().await);
        let files = self.admin.files.held.borrow().clone();
        let held = files.iter().map(|held| HeldOn { node: view.name.clone(), held: held.clone() }).collect();
        Status {
            view,
            process: self.admin.process.clone(),
            uptime_ms: self.started.elapsed().as_millis() as u64,
            held,
            held_elsewhere: Vec::new(),
            silent: Vec::new(),
            not_refreshed: Vec::new(),
            overview: Overview::default(),
        }
    }
}
