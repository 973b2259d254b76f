//! Serves the API on the control socket.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use grapevine_io::admission::{Admission, ClientId, Limits};
use tokio::net::unix::UCred;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connections::converse;
use super::socket::ControlSocket;
use crate::admin::routes::{ApiRoute, RouteTable};
use crate::api::{ApiError, Caller};
use crate::cluster::Registry;

/// How soon to try again if all connections to the control socket are busy.
const FULL_PAUSE: Duration = Duration::from_millis(10);

/// The maximum size of an error body from the HTTP library.
const MAX_REFUSAL: usize = 4096;

/// The most requests at once, besides waits. More are probably the fault of a script.
const MAX_REQUESTS: usize = 256;

/// The most waits at once.
const MAX_WAITS: usize = 128;

/// Requests take at most half of the connections and waits a quarter, so that a new client always finds one that can
/// make room.
const REQUESTS_OF: usize = 2;
const WAITS_OF: usize = 4;

/// The requests that may begin on one listener.
struct Slots {
    requests: Semaphore,
    waits: Semaphore,
}

/// Serves up to `most` connections until `stop` is cancelled, then finishes the running requests and removes the socket's
/// file. The changes of other processes wait until `setup` is cancelled.
pub async fn serve(
    mut socket: ControlSocket,
    most: usize,
    registry: Registry,
    setup: Option<CancellationToken>,
    stop: CancellationToken,
) {
    let own_router = router(registry, most);
    let router = own_router.clone().layer(middleware::from_fn_with_state(setup, await_setup));
    let (admission, connections) = (Admission::new(), TaskTracker::new());
    let limits = Limits { total: most, per_client: most };
    while let Some(stream) = stop.run_until_cancelled(socket.accept()).await {
        let peer = stream.peer_cred().ok();
        let pid = peer.as_ref().and_then(UCred::pid).unwrap_or_default();
        let router = if pid.cast_unsigned() == std::process::id() { &own_router } else { &router };
        // Commands are never refused. They wait until another one is done.
        let admitted = loop {
            match admission.admit(ClientId::Process(pid), limits, &CancellationToken::new()) {
                Some(admitted) => break admitted,
                None if stop.is_cancelled() => return,
                None => tokio::time::sleep(FULL_PAUSE).await,
            }
        };
        let (task, caller) = (admitted.task(), Caller::of(peer.as_ref()));
        let served = converse(stream, router.clone(), caller, admitted, None, stop.clone());
        task.run(connections.track_future(served));
    }
    connections.close();
    connections.wait().await;
}

/// All routes, with the limits on their requests. The listener has at most `connections` at a time.
pub(super) fn router(registry: Registry, connections: usize) -> Router {
    let requests = Semaphore::new(MAX_REQUESTS.min(connections / REQUESTS_OF));
    let slots = Arc::new(Slots { requests, waits: Semaphore::new(MAX_WAITS.min(connections / WAITS_OF)) });
    let add = |router: Router<Registry>, route: ApiRoute| router.route(route.path, route.handler);
    let router = registry.get::<RouteTable>().routes().into_iter().fold(Router::new(), add);
    router.fallback(unknown).layer(middleware::from_fn_with_state(slots, limit)).with_state(registry)
}

async fn await_setup(State(setup): State<Option<CancellationToken>>, request: Request, next: Next) -> Response {
    if let Some(setup) = setup.filter(|_| request.method() != Method::GET) {
        setup.cancelled().await;
    }
    next.run(request).await
}

async fn limit(State(slots): State<Arc<Slots>>, request: Request, next: Next) -> Response {
    let slots = match request.uri().path() {
        // An orchestrator restarts a node that does not answer these.
        "/livez" | "/readyz" => return next.run(request).await,
        // They last long, and must not take the places of all others.
        path if path.ends_with("/wait") => &slots.waits,
        _ => &slots.requests,
    };
    match slots.try_acquire() {
        Ok(_slot) => in_json(next.run(request).await).await,
        Err(_) => {
            let message = "too many requests at once; try again when some are done";
            ApiError::new(StatusCode::TOO_MANY_REQUESTS, message).into_response()
        }
    }
}

/// Converts errors of the HTTP library to the API's JSON format.
async fn in_json(response: Response) -> Response {
    let status = response.status();
    let has_body = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if !(status.is_client_error() || status.is_server_error()) || has_body {
        return response;
    }
    let allowed = response.headers().get(header::ALLOW).cloned();
    let said = to_bytes(response.into_body(), MAX_REFUSAL).await.unwrap_or_default();
    let said = match &said[..] {
        _ if status == StatusCode::PAYLOAD_TOO_LARGE => "the request is too large; send it in smaller parts".to_owned(),
        [] => status.canonical_reason().unwrap_or_default().to_owned(),
        said => String::from_utf8_lossy(said).into_owned(),
    };
    let mut refusal = ApiError::new(status, said).into_response();
    refusal.headers_mut().extend(allowed.map(|methods| (header::ALLOW, methods)));
    refusal
}

async fn unknown() -> ApiError {
    ApiError::new(StatusCode::NOT_FOUND, crate::api::UNKNOWN_ROUTE)
}
