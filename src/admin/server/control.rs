//! Serves the interface on the control socket.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use tokio::net::unix::UCred;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connections::converse;
use super::socket::ControlSocket;
use crate::admin::caller::Caller;
use crate::admin::error::ApiError;
use crate::admin::routes::{ApiRoute, routes};
use crate::admin::state::{Admin, Ctx, HandlerState};
use crate::admission::{Admission, ClientId, Limits};

/// How soon to try again if all connections to the control socket are busy.
const FULL_PAUSE: Duration = Duration::from_millis(10);

/// The most bytes of a refusal from the HTTP library.
const MAX_REFUSAL: usize = 4096;

/// Serves up to `most` connections until `stop` is cancelled, then finishes the running requests and removes the socket's
/// file.
pub async fn serve(mut socket: ControlSocket, most: usize, admin: Admin, stop: CancellationToken) {
    let router = router(Arc::new(HandlerState::new(admin, most, stop.clone())));
    let (admission, connections) = (Admission::new(), TaskTracker::new());
    let limits = Limits { total: most, per_client: most };
    while let Some(stream) = stop.run_until_cancelled(socket.accept()).await {
        let peer = stream.peer_cred().ok();
        let process = ClientId::Process(peer.as_ref().and_then(UCred::pid).unwrap_or_default());
        // Commands are never refused. They wait until another one is done.
        let admitted = loop {
            match admission.admit(process, limits, &CancellationToken::new()) {
                Some(admitted) => break admitted,
                None if stop.is_cancelled() => return,
                None => tokio::time::sleep(FULL_PAUSE).await,
            }
        };
        let (task, caller) = (admitted.task(), Caller::of(peer.as_ref()));
        let served = converse(stream, router.clone(), Some(caller), admitted, None, stop.clone());
        task.run(connections.track_future(served));
    }
    connections.close();
    connections.wait().await;
}

/// All requests, with the limits on their number.
pub(crate) fn router(shared: Arc<HandlerState>) -> Router {
    let add = |router: Router<Arc<HandlerState>>, route: ApiRoute| router.route(route.path, route.handler);
    routes()
        .into_iter()
        .fold(Router::new(), add)
        .fallback(unknown)
        .layer(middleware::from_fn_with_state(Arc::clone(&shared), limit))
        .with_state(shared)
}

async fn limit(State(shared): Ctx, request: Request, next: Next) -> Response {
    let slots = match request.uri().path() {
        // An orchestrator restarts a node that does not answer these.
        "/livez" | "/readyz" => return next.run(request).await,
        // They last long, and must not take the places of all others.
        path if path.ends_with("/wait") => &shared.waits,
        _ => &shared.slots,
    };
    match slots.try_acquire() {
        Ok(_slot) => in_json(next.run(request).await).await,
        Err(_) => {
            let message = "too many requests at once; try again when some are done";
            ApiError::new(StatusCode::TOO_MANY_REQUESTS, message).into_response()
        }
    }
}

/// Refusals of the HTTP library in the form of the others.
async fn in_json(response: Response) -> Response {
    let status = response.status();
    let has_body = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if !(status.is_client_error() || status.is_server_error()) || has_body {
        return response;
    }
    let allowed = response.headers().get(header::ALLOW).cloned();
    let said = to_bytes(response.into_body(), MAX_REFUSAL).await.unwrap_or_default();
    let said = match &said[..] {
        [] => status.canonical_reason().unwrap_or_default().to_owned(),
        said => String::from_utf8_lossy(said).into_owned(),
    };
    let mut refusal = ApiError::new(status, said).into_response();
    refusal.headers_mut().extend(allowed.map(|methods| (header::ALLOW, methods)));
    refusal
}

async fn unknown() -> ApiError {
    ApiError::new(StatusCode::NOT_FOUND, "no such request; the interface begins at /v1/status")
}
