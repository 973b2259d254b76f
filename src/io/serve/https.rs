//! DNS over HTTPS (RFC 8484): each HTTP request contains a query, over HTTP/2 or HTTP/1.1.
//!
//! The listener, the TLS handshake and the limits on connections are those of DNS over TLS.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use data_encoding::BASE64URL_NOPAD;
use grapevine_answering::answer::Transport;
use hickory_server::proto::op::Message;
use hickory_server::proto::rr::RData;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue};
use hyper::rt::Executor;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use hyper_util::server::conn::auto;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, sleep_until, timeout};

use super::TcpLimits;
use super::responder::{Endpoints, Responder};
use crate::admission::{Admitted, ClientTask, charge};

/// The path of the examples in RFC 8484 §4.1.1, which all clients use.
pub(super) const PATH: &str = "/dns-query";
/// The media type of queries and responses (RFC 8484 §6).
const MESSAGE: &str = "application/dns-message";
/// The most requests at once on an HTTP/2 connection.
const MAX_STREAMS: u32 = 100;
/// The cost of a request, in answers to plain queries.
const REQUEST_COST: usize = 8;
/// How long a connection may take to end after it was told to.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs the requests of a connection in turn with the client's other work.
impl<F: Future<Output = ()> + Send + 'static> Executor<F> for ClientTask {
    fn execute(&self, request: F) {
        self.run(request);
    }
}

/// One connection with its requests.
struct HttpsClient {
    endpoints: Endpoints,
    responder: Arc<Responder>,
    limits: Arc<TcpLimits>,
    admitted: Admitted,
    /// The number of requests without a response.
    running: AtomicUsize,
    idle_since: Mutex<Instant>,
}

/// Serves a connection until the client closes it, or is idle for too long.
pub(super) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    endpoints: Endpoints,
    responder: Arc<Responder>,
    admitted: Admitted,
    task: ClientTask,
) {
    let (limits, running, idle_since) = (responder.clients.limits(), AtomicUsize::new(0), Mutex::new(Instant::now()));
    let client = Arc::new(HttpsClient { endpoints, responder, limits, admitted, running, idle_since });
    let answers = Arc::clone(&client);
    let service = service_fn(move |request| {
        let client = Arc::clone(&answers);
        async move { Ok::<_, Infallible>(client.handle(request).await) }
    });
    let mut builder = auto::Builder::new(task);
    builder.http2().max_concurrent_streams(MAX_STREAMS);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    loop {
        tokio::select! {
            _ = &mut connection => return,
            () = client.admitted.stop().cancelled() => break,
            () = sleep_until(client.idle_until()) => if client.idle_until() <= Instant::now() {
                break;
            }
        }
    }
    connection.as_mut().graceful_shutdown();
    // Another client waits for the place of a replaced connection.
    let time_limit = if client.admitted.is_replaced() { Duration::ZERO } else { DRAIN_TIMEOUT };
    // The client may not read.
    let _ = timeout(time_limit, connection).await;
}

/// Ends a request, also one that is dropped because the client has reset its stream.
struct RunningRequest<'c>(&'c HttpsClient);

impl Drop for RunningRequest<'_> {
    fn drop(&mut self) {
        *self.0.idle_since.lock() = Instant::now();
        self.0.running.fetch_sub(1, Ordering::Relaxed);
    }
}

impl HttpsClient {
    /// The moment at which the connection has been idle for too long.
    fn idle_until(&self) -> Instant {
        let since = match self.running.load(Ordering::Relaxed) {
            0 => *self.idle_since.lock(),
            _ => Instant::now(),
        };
        since + self.limits.idle_timeout
    }

    async fn handle(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        self.running.fetch_add(1, Ordering::Relaxed);
        let _running = RunningRequest(self);
        let response = match self.read(request).await {
            Ok(query) => {
                // Not before, because a client can send a request as slowly as it likes.
                let _answering = self.admitted.answering();
                self.answer(&query).await
            }
            Err(status) => Err(status),
        };
        charge(REQUEST_COST).await;
        response.unwrap_or_else(|status| {
            let mut response = Response::new(Full::default());
            *response.status_mut() = status;
            response
        })
    }

    /// The query in a request (RFC 8484 §4.1).
    async fn read(&self, request: Request<Incoming>) -> Result<Bytes, StatusCode> {
        if request.uri().path() != PATH {
            return Err(StatusCode::NOT_FOUND);
        }
        match *request.method() {
            Method::GET => {
                let parameters = request.uri().query().unwrap_or_default().split('&');
                let query = parameters.filter_map(|parameter| parameter.strip_prefix("dns=")).next();
                let query = query.and_then(|text| BASE64URL_NOPAD.decode(text.trim_end_matches('=').as_bytes()).ok());
                query.map(Bytes::from).ok_or(StatusCode::BAD_REQUEST)
            }
            Method::POST => {
                let is_message = request.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == MESSAGE);
                let body = timeout(self.limits.idle_timeout, read_body(request.into_body())).await;
                let body = body.map_err(|_| StatusCode::REQUEST_TIMEOUT)??;
                if is_message { Ok(body) } else { Err(StatusCode::UNSUPPORTED_MEDIA_TYPE) }
            }
            _ => Err(StatusCode::METHOD_NOT_ALLOWED),
        }
    }

    async fn answer(&self, query: &[u8]) -> Result<Response<Full<Bytes>>, StatusCode> {
        self.responder.metrics.queries_https.inc();
        let message = self
            .responder
            .answer_alone(Transport::Https, query, self.endpoints)
            .await
            .ok_or(StatusCode::BAD_REQUEST)?;
        // A shared cache must not pass the answer to the clients of another view (RFC 8484 §5.1).
        let scope = if self.responder.zones.load().of_views().is_empty() { "" } else { ", private" };
        let age = format!("max-age={}{scope}", lifetime(&message));
        let mut response = Response::new(Full::from(message));
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(MESSAGE));
        response.headers_mut().extend(HeaderValue::from_str(&age).ok().map(|age| (CACHE_CONTROL, age)));
        Ok(response)
    }
}

/// Reads a body to its end, because clients may not see a response that comes before. It must fit a DNS message.
async fn read_body(mut body: Incoming) -> Result<Bytes, StatusCode> {
    let (mut read, mut is_too_long) = (Vec::new(), false);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| StatusCode::BAD_REQUEST)?;
        let data = frame.data_ref().map_or(&[][..], |data| data);
        is_too_long |= read.len() + data.len() > usize::from(u16::MAX);
        read.extend_from_slice(if is_too_long { &[] } else { data });
    }
    if is_too_long { Err(StatusCode::PAYLOAD_TOO_LARGE) } else { Ok(read.into()) }
}

/// How long HTTP caches may use a response, in seconds: the shortest TTL of its answers, or that of the SOA record of a
/// negative response (RFC 8484 §5.1).
fn lifetime(message: &[u8]) -> u32 {
    let Ok(message) = Message::from_vec(message) else { return 0 };
    let negative = message.authorities.iter().filter_map(|record| match &record.data {
        RData::SOA(soa) => Some(record.ttl.min(soa.minimum)),
        _ => None,
    });
    message.answers.iter().map(|record| record.ttl).min().or(negative.min()).unwrap_or(0)
}
