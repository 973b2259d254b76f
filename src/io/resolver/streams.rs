//! Queries over TCP (RFC 7766) and TLS (RFC 7858).

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use domain::net::client::request::{GetResponse, RequestMessage, RequestMessageMulti};
use domain::net::client::stream;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;

use super::connection::{Connect, SharedConnection, connect_tcp, connect_tls};
use super::fault::Fault;
use super::settings::UpstreamAddress;
use super::upstream_query::{STREAM_TIMEOUT, UpstreamQuery};

/// How long a connection stays open without queries.
const IDLE_TIME: Duration = Duration::from_secs(30);

/// An upstream over TCP or TLS.
pub(super) type StreamTransport = Arc<SharedConnection<ConnectStream>>;

/// How to connect to it.
pub(super) struct ConnectStream {
    upstream: UpstreamAddress,
    /// The name in its certificate.
    tls: Option<(ServerName<'static>, Arc<ClientConfig>)>,
}

/// The transport to an upstream, over TLS if there is a name for its certificate.
pub(super) fn stream_transport(
    upstream: &UpstreamAddress,
    tls: Option<(ServerName<'static>, Arc<ClientConfig>)>,
) -> StreamTransport {
    SharedConnection::new(ConnectStream { upstream: upstream.clone(), tls })
}

impl Connect for ConnectStream {
    type Connection = stream::Connection<RequestMessage<Vec<u8>>, RequestMessageMulti<Vec<u8>>>;

    async fn connect(&self) -> Result<Self::Connection, Fault> {
        let mut config = stream::Config::new();
        config.set_response_timeout(STREAM_TIMEOUT);
        config.set_idle_timeout(IDLE_TIME);
        let stream = match &self.tls {
            None => connect_tcp(&self.upstream).await?,
            Some((name, tls)) => Box::new(connect_tls(&self.upstream, name, tls).await?),
        };
        let (connection, running) = stream::Connection::with_config(stream, config);
        // It ends with the last reference to the connection, or when the upstream closes it.
        tokio::spawn(running.run());
        Ok(connection)
    }

    async fn ask(&self, connection: Self::Connection, query: UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        connection.get_request(query.request()?).get_response().await.map_err(|error| Fault::from(&error))
    }
}
