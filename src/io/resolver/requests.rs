//! Queries over HTTPS (RFC 8484), as POST requests on one HTTP/2 connection, or on several HTTP/1.1 connections.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use domain::base::Message;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::sync::Semaphore;

use super::connection::{Connect, SharedConnection, connect_tls};
use super::datagram::SentQuery;
use super::fault::Fault;
use super::settings::UpstreamAddress;
use super::tls_client::upstream_config;
use super::upstream_query::{UDP_PAYLOAD, UpstreamQuery};

/// The media type of queries and responses (RFC 8484 §6).
const MESSAGE: &str = "application/dns-message";
/// The longest response: that of any message.
const MAX_RESPONSE: usize = u16::MAX as usize;
/// The names of the HTTP versions in the TLS handshake.
const HTTP2: &[u8] = b"h2";
const HTTP1: &[u8] = b"http/1.1";
/// The most HTTP/1.1 connections to one upstream. Each carries one query at a time.
const MAX_CONNECTIONS: usize = 32;

/// An upstream over HTTPS.
pub(super) type HttpsTransport = Arc<SharedConnection<ConnectHttps>>;

/// How to connect to it.
pub(super) struct ConnectHttps {
    upstream: UpstreamAddress,
    name: ServerName<'static>,
    host: String,
    path: String,
    tls: Arc<ClientConfig>,
}

/// The connections that all queries share.
#[derive(Clone)]
pub(super) enum HttpConnection {
    Http2(http2::SendRequest<Full<Bytes>>),
    Http1(Arc<Http1Pool>),
}

/// The HTTP/1.1 connections to one upstream.
pub(super) struct Http1Pool {
    idle: Mutex<Vec<http1::SendRequest<Full<Bytes>>>>,
    /// One permit for each query in flight.
    permits: Semaphore,
}

/// A new connection in the version that the upstream has chosen.
enum Negotiated {
    Http2(http2::SendRequest<Full<Bytes>>),
    Http1(http1::SendRequest<Full<Bytes>>),
}

/// The transport to an upstream.
pub(super) fn https_transport(upstream: &UpstreamAddress, name: &ServerName<'static>, path: &str) -> HttpsTransport {
    let host = match name {
        ServerName::DnsName(name) if upstream.socket.port() == 443 => name.as_ref().to_owned(),
        ServerName::DnsName(name) => format!("{}:{}", name.as_ref(), upstream.socket.port()),
        _ => upstream.socket.to_string(),
    };
    let (path, tls) = (path.to_owned(), upstream_config(&[HTTP2, HTTP1]));
    SharedConnection::new(ConnectHttps { upstream: upstream.clone(), name: name.clone(), host, path, tls })
}

impl Connect for ConnectHttps {
    type Connection = HttpConnection;

    async fn connect(&self) -> Result<HttpConnection, Fault> {
        Ok(match self.open().await? {
            Negotiated::Http2(sender) => HttpConnection::Http2(sender),
            Negotiated::Http1(sender) => {
                let (idle, permits) = (Mutex::new(vec![sender]), Semaphore::new(MAX_CONNECTIONS));
                HttpConnection::Http1(Arc::new(Http1Pool { idle, permits }))
            }
        })
    }

    async fn ask(&self, connection: HttpConnection, query: UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        // The id is 0, so that HTTP caches recognise equal queries (RFC 8484 §4.1).
        let query = SentQuery::new(&query, 0, Some(UDP_PAYLOAD));
        let body = match connection {
            HttpConnection::Http2(sender) => self.post_http2(sender, &query).await?,
            HttpConnection::Http1(pool) => Box::pin(self.post_pooled(&pool, &query)).await?,
        };
        let response = Message::from_octets(body).map_err(|_| Fault::Malformed)?;
        if query.is_answered_by(response.as_slice()) { Ok(response) } else { Err(Fault::Malformed) }
    }
}

impl ConnectHttps {
    /// The task of a connection ends with the last reference to it, or when the upstream closes it.
    async fn open(&self) -> Result<Negotiated, Fault> {
        let tls = connect_tls(&self.upstream, &self.name, &self.tls).await?;
        // Without ALPN, a server speaks HTTP/1.1 (RFC 9113 §3.2).
        if tls.get_ref().1.alpn_protocol() == Some(HTTP2) {
            let (sender, running) =
                http2::handshake(TokioExecutor::new(), TokioIo::new(tls)).await.map_err(|error| fault_of(&error))?;
            tokio::spawn(running);
            return Ok(Negotiated::Http2(sender));
        }
        let (sender, running) = http1::handshake(TokioIo::new(tls)).await.map_err(|error| fault_of(&error))?;
        tokio::spawn(running);
        Ok(Negotiated::Http1(sender))
    }

    async fn post_http2(&self, mut sender: http2::SendRequest<Full<Bytes>>, query: &SentQuery) -> Result<Bytes, Fault> {
        let request = post(Request::builder().uri(format!("https://{}{}", self.host, self.path)), query)?;
        read_body(sender.send_request(request).await).await
    }

    async fn post_pooled(&self, pool: &Http1Pool, query: &SentQuery) -> Result<Bytes, Fault> {
        let _permit = pool.permits.acquire().await;
        let take_idle = || pool.idle.lock().pop();
        while let Some(sender) = take_idle() {
            match self.post_http1(sender, pool, query).await {
                // Upstreams close idle connections.
                Err(Fault::Closed) => {}
                result => return result,
            }
        }
        match self.open().await? {
            Negotiated::Http2(sender) => self.post_http2(sender, query).await,
            Negotiated::Http1(sender) => self.post_http1(sender, pool, query).await,
        }
    }

    /// After a complete response, the connection returns to the pool.
    async fn post_http1(
        &self,
        mut sender: http1::SendRequest<Full<Bytes>>,
        pool: &Http1Pool,
        query: &SentQuery,
    ) -> Result<Bytes, Fault> {
        let request = post(Request::builder().uri(&self.path).header(HOST, &self.host), query)?;
        sender.ready().await.map_err(|_| Fault::Closed)?;
        let body = read_body(sender.send_request(request).await).await?;
        pool.idle.lock().push(sender);
        Ok(body)
    }
}

fn post(target: hyper::http::request::Builder, query: &SentQuery) -> Result<Request<Full<Bytes>>, Fault> {
    let request = target.method(Method::POST).header(CONTENT_TYPE, MESSAGE).header(ACCEPT, MESSAGE);
    request.body(Full::from(query.message.clone())).map_err(|_| Fault::Malformed)
}

async fn read_body(response: hyper::Result<Response<Incoming>>) -> Result<Bytes, Fault> {
    let response = response.map_err(|error| fault_of(&error))?;
    if response.status() != StatusCode::OK {
        return Err(Fault::HttpStatus(response.status().as_u16()));
    }
    Ok(Limited::new(response.into_body(), MAX_RESPONSE).collect().await.map_err(|_| Fault::Malformed)?.to_bytes())
}

/// The cause of a broken connection, if the system gave one.
fn fault_of(error: &hyper::Error) -> Fault {
    let mut cause = std::error::Error::source(error);
    while let Some(inner) = cause {
        if let Some(error) = inner.downcast_ref::<io::Error>() {
            return Fault::from(error);
        }
        cause = inner.source();
    }
    if error.is_parse() { Fault::NoHttp } else { Fault::Closed }
}
