//! The client of a node: one request on one connection, with a deadline.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use grapevine_io::host::random;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;

use super::node_address::{NodeAddress, RemoteServer};
use crate::api::{ApiCall, CHANGE_HEADER, CONFIRM_HEADER, ErrorBody, NEEDS_CONFIRMATION, TIMEOUT, UNKNOWN_ROUTE};
use crate::transaction::Confirmation;

/// The maximum response size: a list of a few hundred thousand zones.
const MAX_ANSWER: usize = 256 << 20;

/// The reason why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// No process listens on the socket.
    #[error(
        "no grapevine listens on {}: start one with `grapevine serve`, or name the socket of a running one with \
         --control PATH (or GRAPEVINE_CONTROL); the service of the package starts after `grapevine init` or `grapevine join`", path.display()
    )]
    Absent {
        /// The socket.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// The socket exists but permission to open it is denied.
    #[error("the control socket {} cannot be opened: run this with sudo, or as the user of the node", path.display())]
    Closed {
        /// The socket.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// The server cannot be reached.
    #[error("cannot reach {server}: {source}; it must be an address in http.listen of a node")]
    Unreachable {
        /// The server.
        server: String,
        /// The error of the system.
        source: io::Error,
    },
    /// The daemon does not answer, or the answer does not come from this version of Grapevine.
    #[error("{node} gave no valid answer ({reason}): the daemon may be stopping or blocked, or have another version")]
    Broken {
        /// The socket or the server.
        node: String,
        /// The problem.
        reason: String,
    },
    /// The daemon refused the request.
    #[error("{message}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The daemon's message.
        message: String,
    },
    /// The user has not confirmed the change.
    #[error("nothing was changed")]
    Declined,
}

/// The reaction of a client if the node requires a confirmation for a change.
#[derive(Clone, Copy, Debug, Default)]
pub enum Consent {
    /// The request fails.
    #[default]
    Withheld,
    /// Every request is confirmed in advance.
    Given,
    /// The function gets the node's message, and returns whether the request is repeated with a confirmation.
    Ask(fn(&str) -> bool),
}

/// A client of one node, over its control socket or its HTTP interface.
#[derive(Clone, Debug)]
pub struct ControlClient {
    endpoint: NodeAddress,
    /// Set if the edits of all its requests are one change.
    change_key: Option<u64>,
    consent: Consent,
}

impl ControlClient {
    /// A client of the socket at `path`. Nothing is opened yet.
    pub fn new(path: &Path) -> ControlClient {
        ControlClient { endpoint: NodeAddress::Socket(path.to_owned()), change_key: None, consent: Consent::Withheld }
    }

    /// A client of the HTTP interface of another machine.
    pub fn of_server(server: RemoteServer) -> ControlClient {
        ControlClient { endpoint: NodeAddress::Server(server), change_key: None, consent: Consent::Withheld }
    }

    /// Whether the client uses an HTTP interface without a token.
    pub fn is_anonymous(&self) -> bool {
        matches!(&self.endpoint, NodeAddress::Server(server) if server.token.is_none())
    }

    /// Whether the node runs on this machine for certain, because the client uses its control socket.
    pub fn is_local(&self) -> bool {
        matches!(self.endpoint, NodeAddress::Socket(_))
    }

    /// Groups the client's requests into one change in the history, with one undo.
    pub fn in_one_change(self) -> ControlClient {
        ControlClient { change_key: Some(random()), ..self }
    }

    /// Sets what happens if the node requires a confirmation.
    pub fn with_consent(self, consent: Consent) -> ControlClient {
        ControlClient { consent, ..self }
    }

    /// Whether every request is confirmed in advance. Nodes of release 0.2.0 need that in the request's body.
    pub fn has_consent(&self) -> bool {
        matches!(self.consent, Consent::Given)
    }

    /// Sends a request and waits for its response.
    pub async fn send<A: DeserializeOwned>(&self, call: impl Into<ApiCall<A>>) -> Result<A, ClientError> {
        Ok(self.send_confirmed(call.into()).await?.0)
    }

    /// Sends a request that can revoke a credential.
    pub async fn send_confirmed<A: DeserializeOwned>(
        &self,
        call: ApiCall<A>,
    ) -> Result<(A, Confirmation), ClientError> {
        let ApiCall { method, path, body, limit, .. } = call;
        let answer = match (self.bytes(method.clone(), &path, body.clone(), limit).await, self.consent) {
            (Err(ClientError::Refused { status, message }), Consent::Ask(confirms)) if status == NEEDS_CONFIRMATION => {
                confirms(&message).ok_or(ClientError::Declined)?;
                self.clone().with_consent(Consent::Given).bytes(method, &path, body, limit).await?
            }
            (answer, _) => answer?,
        };
        let body = serde_json::from_slice(answer.body()).map_err(|error| self.broken(error))?;
        Ok((body, Confirmation::read(answer.headers())))
    }

    /// Takes a backup. `take` gets its bytes as they arrive.
    pub async fn backup(&self, take: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> Result<(), ClientError> {
        let stream = self.endpoint.connect().await.map_err(|source| self.unreachable(source))?;
        let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = handshake.map_err(|error| self.broken(error))?;
        let request = self.endpoint.request(Method::GET, "/v1/backup").body(Full::default());
        let request: Request<Full<Bytes>> = request.map_err(|error| self.broken(error))?;
        let late = || format!("timed out after {} s", TIMEOUT.as_secs());
        let talk = async move {
            let response = tokio::time::timeout(TIMEOUT, sender.send_request(request)).await.map_err(|_| late())?;
            let mut response = response.map_err(|error| error.to_string())?;
            let status = response.status();
            if !status.is_success() {
                let body = Limited::new(response.into_body(), MAX_ANSWER).collect().await;
                return Ok(Some((status, body.map_err(|error| error.to_string())?.to_bytes())));
            }
            while let Some(frame) = tokio::time::timeout(TIMEOUT, response.frame()).await.map_err(|_| late())? {
                let frame = frame.map_err(|error| error.to_string())?;
                if let Some(bytes) = frame.data_ref() {
                    take(bytes).map_err(|error| error.to_string())?;
                }
            }
            Ok(None)
        };
        let (answer, _) = tokio::join!(talk, connection);
        match answer.map_err(|reason: String| self.broken(reason))? {
            None => Ok(()),
            Some((status, body)) => Err(self.refusal(status, &body)),
        }
    }

    /// The metrics in the Prometheus format.
    pub async fn metrics(&self) -> Result<String, ClientError> {
        let body = self.bytes(Method::GET, "/metrics", Bytes::new(), TIMEOUT).await?.into_body();
        String::from_utf8(body.into()).map_err(|error| self.broken(error))
    }

    async fn bytes(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
        limit: Duration,
    ) -> Result<Response<Bytes>, ClientError> {
        let answer = tokio::time::timeout(limit, self.exchange(method, path, body)).await;
        let answer = answer.unwrap_or_else(|_| Err(self.broken(format!("timed out after {} s", limit.as_secs()))))?;
        if answer.status().is_success() {
            return Ok(answer);
        }
        Err(self.refusal(answer.status(), answer.body()))
    }

    fn refusal(&self, status: StatusCode, body: &[u8]) -> ClientError {
        match serde_json::from_slice(body) {
            Ok(ErrorBody { error, .. }) if error == UNKNOWN_ROUTE => ClientError::Refused {
                status: status.as_u16(),
                message: "the node runs an earlier release without this command; upgrade and restart it".to_owned(),
            },
            Ok(ErrorBody { error, .. }) => ClientError::Refused { status: status.as_u16(), message: error },
            Err(_) => self.broken(format!("status {status}")),
        }
    }

    async fn exchange(&self, method: Method, path: &str, body: Bytes) -> Result<Response<Bytes>, ClientError> {
        let stream = self.endpoint.connect().await.map_err(|source| self.unreachable(source))?;
        let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = handshake.map_err(|error| self.broken(error))?;
        let mut request = self.endpoint.request(method, path);
        if let Some(key) = self.change_key {
            request = request.header(CHANGE_HEADER, key);
        }
        if self.has_consent() {
            request = request.header(CONFIRM_HEADER, "true");
        }
        let request = request.body(Full::new(body)).map_err(|error| self.broken(error))?;
        // The sender is dropped with this block, which ends the connection.
        let talk = async move {
            let response = sender.send_request(request).await.map_err(|error| error.to_string())?;
            let (head, body) = response.into_parts();
            let body = Limited::new(body, MAX_ANSWER).collect().await;
            Ok(Response::from_parts(head, body.map_err(|error| error.to_string())?.to_bytes()))
        };
        let (answer, _) = tokio::join!(talk, connection);
        answer.map_err(|reason: String| self.broken(reason))
    }

    fn unreachable(&self, source: io::Error) -> ClientError {
        match &self.endpoint {
            NodeAddress::Server(server) => ClientError::Unreachable { server: server.to_string(), source },
            NodeAddress::Socket(path) if source.kind() == io::ErrorKind::PermissionDenied => {
                ClientError::Closed { path: path.clone(), source }
            }
            NodeAddress::Socket(path) => ClientError::Absent { path: path.clone(), source },
        }
    }

    fn broken(&self, reason: impl ToString) -> ClientError {
        ClientError::Broken { node: self.endpoint.to_string(), reason: reason.to_string() }
    }
}
