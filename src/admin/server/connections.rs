//! HTTP connection handling: the limits, and the order of eviction.
//!
//! A connection is busy while a request is handled. After that it is idle since its client last read data, so endless
//! responses and clients that do not read are evicted first.

use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::Response;
use hyper::body::{Body as HttpBody, Bytes, Frame, Incoming, SizeHint};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::admin::caller::Caller;
use crate::admission::Admitted;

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
            Ok::<_, Infallible>(response.map(|body| WatchedBody { body, admitted }))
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

/// A response body that records when the client last read from it.
struct WatchedBody {
    body: Body,
    admitted: Arc<Admitted>,
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        if frame.is_ready() {
            self.admitted.set_idle(Instant::now());
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
