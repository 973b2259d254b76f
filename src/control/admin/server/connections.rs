//! HTTP connection handling: the limits, and the order of eviction.
//!
//! A connection is busy while a request is handled. After that it is idle since its client last read data, so endless
//! responses and clients that do not read are evicted first.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::Response;
use grapevine_io::admission::Admitted;
use http_body_util::BodyExt;
use hyper::body::{Bytes, Frame, Incoming};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::api::Caller;

/// How long running requests may take when the node stops.
const DRAIN_TIME: Duration = Duration::from_secs(5);

/// Serves a connection until the client closes it, the server evicts it, or `stop`. Then the running request is
/// finished. `head_time` is how long the client may take to send the request headers.
pub(crate) async fn converse(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    router: Router,
    caller: Caller,
    admitted: Admitted,
    head_time: Option<Duration>,
    stop: CancellationToken,
) {
    let (admitted, router) = (Arc::new(admitted), TowerToHyperService::new(router));
    let service = service_fn(|mut request: Request<Incoming>| {
        request.extensions_mut().insert(ConnectInfo(caller.clone()));
        let (answering, admitted) = (admitted.answering(), Arc::clone(&admitted));
        let response = router.call(request);
        async move {
            let response: Response<Body> = response.await?;
            drop(answering);
            let note_read = move |_: &Frame<Bytes>| admitted.set_idle(Instant::now());
            Ok::<_, Infallible>(response.map(|body| Body::new(body.inspect_frame(note_read))))
        }
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(head_time);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    tokio::select! {
        // An error concerns only this client.
        _ = &mut connection => return,
        () = admitted.replaced() => return,
        () = stop.cancelled() => {}
    }
    connection.as_mut().graceful_shutdown();
    let _ = timeout(DRAIN_TIME, connection).await;
}
