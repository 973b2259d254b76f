//! The address of a node: a control socket, or an HTTP interface on another machine.

use std::path::PathBuf;
use std::str::FromStr;
use std::{fmt, io};

use grapevine_io::host::{AnyStream, simulation};
use grapevine_io::resolver::client_config;
use hyper::http::request::Builder;
use hyper::{Method, Request, Uri, header};
use rustls::pki_types::ServerName;
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::TlsConnector;

/// The port if the URL has none.
const PORT: u16 = 8053;

/// A node's address.
#[derive(Clone, Debug)]
pub(crate) enum NodeAddress {
    Socket(PathBuf),
    Server(RemoteServer),
}

/// The HTTP interface of a node on another machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoteServer {
    host: String,
    port: u16,
    has_tls: bool,
    pub(super) token: Option<String>,
}

impl RemoteServer {
    /// Sets the token for requests to this server.
    pub fn with_token(self, token: Option<String>) -> RemoteServer {
        RemoteServer { token, ..self }
    }
}

impl FromStr for RemoteServer {
    type Err = InvalidServer;

    fn from_str(text: &str) -> Result<RemoteServer, InvalidServer> {
        let wrong = || InvalidServer(text.to_owned());
        let url = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
        let uri: Uri = url.parse().map_err(|_| wrong())?;
        let has_tls = match uri.scheme_str() {
            Some("http") => false,
            Some("https") => true,
            _ => return Err(wrong()),
        };
        let host = uri.host().filter(|host| !host.is_empty() && uri.path().len() <= 1).ok_or_else(wrong)?;
        let after_host =
            uri.authority().and_then(|authority| authority.as_str().rsplit('@').next()?.strip_prefix(host));
        let port = if matches!(after_host, Some("" | ":")) { PORT } else { uri.port_u16().ok_or_else(wrong)? };
        Ok(RemoteServer { host: host.trim_matches(['[', ']']).to_owned(), port, has_tls, token: None })
    }
}

impl fmt::Display for RemoteServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.has_tls { "https" } else { "http" };
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        write!(f, "{scheme}://{host}:{}", self.port)
    }
}

impl fmt::Display for NodeAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeAddress::Socket(path) => path.display().fmt(f),
            NodeAddress::Server(server) => server.fmt(f),
        }
    }
}

impl NodeAddress {
    pub(crate) async fn connect(&self) -> io::Result<Box<dyn AnyStream>> {
        if let Some(simulation) = simulation() {
            return simulation.connect(&self.to_string());
        }
        let server = match self {
            NodeAddress::Socket(path) => return Ok(Box::new(UnixStream::connect(path).await?)),
            NodeAddress::Server(server) => server,
        };
        let stream = TcpStream::connect((server.host.as_str(), server.port)).await?;
        if !server.has_tls {
            return Ok(Box::new(stream));
        }
        let name = ServerName::try_from(server.host.clone()).map_err(io::Error::other)?;
        Ok(Box::new(TlsConnector::from(client_config(b"http/1.1")).connect(name, stream).await?))
    }

    /// The beginning of a request.
    pub(crate) fn request(&self, method: Method, path: &str) -> Builder {
        let request = Request::builder().method(method).uri(path);
        match self {
            NodeAddress::Socket(_) => request.header(header::HOST, "localhost"),
            NodeAddress::Server(server) => {
                let url = server.to_string();
                let host = url.split_once("://").map_or(url.as_str(), |(_, host)| host);
                let request = request.header(header::HOST, host);
                match &server.token {
                    Some(token) => request.header(header::AUTHORIZATION, format!("Bearer {token}")),
                    None => request,
                }
            }
        }
    }
}

/// A text that is not the URL of a node.
#[derive(PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0:?} is not a server; write it as http://192.0.2.1:{PORT} or https://ns1.example.net")]
pub struct InvalidServer(String);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_parsed_in_its_common_forms() {
        let shown = |text: &str| text.parse::<RemoteServer>().map(|server| server.to_string());
        assert_eq!(shown("192.0.2.1:80").as_deref(), Ok("http://192.0.2.1:80"));
        assert_eq!(shown("https://ns1.example.net").as_deref(), Ok("https://ns1.example.net:8053"));
        assert_eq!(shown("http://[2001:db8::1]:99/").as_deref(), Ok("http://[2001:db8::1]:99"));
        assert_eq!([shown("0:8050"), shown("a:")], ["http://0:8050", "http://a:8053"].map(|it| Ok(it.to_owned())));
        for wrong in ["", "ftp://a", "http://a/b", "http://", "a:99999", "[::1]:x"] {
            assert!(shown(wrong).is_err(), "{wrong}");
        }
    }
}
