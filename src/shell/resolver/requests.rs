//! Queries over HTTPS (RFC 8484), as POST requests on one HTTP/2 connection.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use domain::base::Message;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http2;
use hyper::header::{ACCEPT, CONTENT_TYPE};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;

use super::connection::{Connect, SharedConnection, connect_tls};
use super::datagram::SentQuery;
use super::fault::Fault;
use super::settings::UpstreamAddress;
use super::upstream_query::{UDP_PAYLOAD, UpstreamQuery};

/// The media type of queries and responses (RFC 8484 §6).
const MESSAGE: &str = "application/dns-message";
/// The longest response: that of any message.
const MAX_RESPONSE: usize = u16::MAX as usize;

/// An upstream over HTTPS.
pub(super) type HttpsTransport = Arc<SharedConnection<ConnectHttps>>;

/// How to connect to it.
pub(super) struct ConnectHttps {
    upstream: UpstreamAddress,
    name: ServerName<'static>,
    url: String,
    tls: Arc<ClientConfig>,
}

/// The transport to an upstream. `tls` must offer HTTP/2.
pub(super) fn https_transport(
    upstream: &UpstreamAddress,
    name: &ServerName<'static>,
    path: &str,
    tls: Arc<ClientConfig>,
) -> HttpsTransport {
    let host = match name {
        ServerName::DnsName(name) if upstream.socket.port() == 443 => name.as_ref().to_owned(),
        ServerName::DnsName(name) => format!("{}:{}", name.as_ref(), upstream.socket.port()),
        _ => upstream.socket.to_string(),
    };
    let url = format!("https://{host}{path}");
    SharedConnection::new(ConnectHttps { upstream: upstream.clone(), name: name.clone(), url, tls })
}

impl Connect for ConnectHttps {
    type Connection = http2::SendRequest<Full<Bytes>>;

    async fn connect(&self) -> Result<Self::Connection, Fault> {
        let tls = connect_tls(&self.upstream, &self.name, &self.tls).await?;
        let (requests, running) =
            http2::handshake(TokioExecutor::new(), TokioIo::new(tls)).await.map_err(|error| fault_of(&error))?;
        // It ends with the last reference to the connection, or when the upstream closes it.
        tokio::spawn(running);
        Ok(requests)
    }

    async fn ask(&self, mut connection: Self::Connection, query: UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        // The id is 0, so that HTTP caches recognise equal queries (RFC 8484 §4.1).
        let query = SentQuery::new(&query, 0, Some(UDP_PAYLOAD));
        let request = Request::builder()
            .method(Method::POST)
            .uri(&self.url)
            .header(CONTENT_TYPE, MESSAGE)
            .header(ACCEPT, MESSAGE)
            .body(Full::from(query.message.clone()))
            .map_err(|_| Fault::Malformed)?;
        let response = connection.send_request(request).await.map_err(|error| fault_of(&error))?;
        if response.status() != StatusCode::OK {
            return Err(Fault::HttpStatus(response.status().as_u16()));
        }
        let body = Limited::new(response.into_body(), MAX_RESPONSE).collect().await.map_err(|_| Fault::Malformed)?;
        let response = Message::from_octets(body.to_bytes()).map_err(|_| Fault::Malformed)?;
        if query.is_answered_by(response.as_slice()) { Ok(response) } else { Err(Fault::Malformed) }
    }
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
    Fault::Closed
}
