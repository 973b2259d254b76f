//! How a new machine gets the cluster's key: with a short-lived token instead of a copied file.
//!
//! The token contains the cluster's name and a secret of its own. For its short time, the node that made it accepts
//! streams with that secret, and answers nothing on them but the cluster's keys. Datagrams and all other requests need
//! the real key.

use std::sync::Arc;
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::key::{ClusterKey, KeyError, Keyring, MAX_INVITATIONS};
use super::noise::{NoiseStream, StreamError};
use super::secrets::{Derived, Secrets, derive};
use crate::ports::CredentialCheck;

/// How long the whole exchange may take.
const EXCHANGE_TIME: Duration = Duration::from_secs(10);

/// The message that says whether `http.anonymous` is set.
const SET: &str = "set";
const UNSET: &str = "unset";

/// An open invitation.
pub(super) struct Invitation {
    pub(super) key: Arc<Derived>,
    pub(super) until: Instant,
    pub(super) inviter: CredentialCheck,
    /// The answer: the keys in the format of the key file.
    pub(super) keys: String,
    /// The names of the nodes, one on each line.
    pub(super) names: String,
    /// The service addresses, one on each line.
    pub(super) service: String,
    pub(super) settings: InheritedSettings,
}

/// The settings that a new machine copies from the inviting node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct InheritedSettings {
    /// Whether `http.listen` has a non-loopback address.
    pub is_reachable: bool,
    /// The value of `http.anonymous`, if it is set.
    pub anonymous: Option<bool>,
    /// The value of `gossip.discover`.
    pub discover: bool,
}

impl Invitation {
    /// The messages for the new machine. Release 0.2.0 reads seven, and opens its listener if those say so.
    pub(super) fn messages(&self) -> [&str; 8] {
        let InheritedSettings { is_reachable, anonymous, discover } = self.settings;
        let (is_open, is_set) = (anonymous == Some(true), if anonymous.is_some() { SET } else { UNSET });
        let flag = |is_set| if is_set { "yes" } else { "" };
        let [open, reachable, anonymous] = [is_reachable && is_open, is_reachable, is_open].map(flag);
        [&self.keys, &self.names, &self.service, open, reachable, anonymous, flag(discover), is_set]
    }
}

/// The data that a new machine receives.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Invited {
    /// The cluster's name.
    pub cluster: String,
    /// The content of its key file.
    pub keys: String,
    /// The names of its nodes when the invitation was made.
    pub names: Vec<String>,
    /// Its service addresses at that time.
    pub service: Vec<String>,
    /// The settings of the node that made the invitation.
    pub settings: InheritedSettings,
}

/// Why an invitation was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum InvitationError {
    /// The text is not a token.
    #[error("this is not an invitation; `grapevine invite` on a node of the cluster prints one")]
    Malformed,
    /// The node does not answer.
    #[error("no node answers on {host}: {source}")]
    Unreachable {
        /// Its address.
        host: String,
        /// The error of the system.
        source: std::io::Error,
    },
    /// The node does not accept it.
    #[error(
        "{host} does not accept this invitation: it has expired or was revoked, or another node has made it ({source})"
    )]
    Refused {
        /// Its address.
        host: String,
        /// The error of the stream.
        source: StreamError,
    },
    /// There is no answer.
    #[error("{0} did not answer in time")]
    Silent(String),
}

impl Secrets {
    /// Opens an invitation for this time, and returns its token. Earlier ones stay valid, but a time of zero withdraws
    /// them. It also ends with the credential of the inviter. The new machine needs a name that none of these nodes has.
    pub fn invite(
        &self,
        keyring: &Keyring,
        valid: Duration,
        names: &[String],
        service: &[String],
        settings: InheritedSettings,
        inviter: CredentialCheck,
    ) -> Result<String, KeyError> {
        if valid.is_zero() {
            self.withdraw_invitations();
        }
        if self.open_invitations().len() >= MAX_INVITATIONS {
            return Err(KeyError::TooManyInvitations);
        }
        let key = ClusterKey::generate();
        self.open_invitation(Invitation {
            key: derive(self.cluster(), &key),
            until: Instant::now() + valid,
            inviter,
            keys: keyring.to_text(),
            names: names.join("\n"),
            service: service.join("\n"),
            settings,
        });
        Ok(format!("{}.{}", self.cluster(), BASE64URL_NOPAD.encode(&key.0)))
    }
}

/// Gets the cluster's keys from the node that made the invitation.
pub async fn accept_invitation(host: &str, token: &str) -> Result<Invited, InvitationError> {
    let (cluster, key) = read_token(token).ok_or(InvitationError::Malformed)?;
    let secrets = Secrets::new(cluster, &Keyring::new(vec![key]).ok_or(InvitationError::Malformed)?);
    let exchange = async {
        let unreachable = |source| InvitationError::Unreachable { host: host.to_owned(), source };
        let refused = |source| InvitationError::Refused { host: host.to_owned(), source };
        let stream = TcpStream::connect(host).await.map_err(unreachable)?;
        let mut stream = NoiseStream::connect(stream, &secrets).await.map_err(refused)?;
        stream.write_message(b"join").await.map_err(refused)?;
        let keys = stream.read_message().await.map_err(refused)?.unwrap_or_default();
        let keys = String::from_utf8(keys).map_err(|_| InvitationError::Malformed)?;
        let mut lines = async || {
            let text = stream.read_message().await.map_err(refused)?.unwrap_or_default();
            Ok(String::from_utf8_lossy(&text).lines().map(ToOwned::to_owned).collect::<Vec<_>>())
        };
        let (names, service) = (lines().await?, lines().await?);
        let [open, reachable, anonymous] = [lines().await?, lines().await?, lines().await?].map(|it| !it.is_empty());
        let discover = !lines().await?.is_empty();
        let anonymous = match lines().await?.first() {
            Some(state) => (state == SET).then_some(anonymous),
            // Release 0.2.0 also sends true if nobody has set it.
            None => (!anonymous).then_some(false),
        };
        let settings = InheritedSettings { is_reachable: open || reachable, anonymous, discover };
        Ok(Invited { cluster: cluster.to_owned(), keys, names, service, settings })
    };
    timeout(EXCHANGE_TIME, exchange).await.unwrap_or_else(|_| Err(InvitationError::Silent(host.to_owned())))
}

/// The cluster's name and the key in a token.
pub(super) fn read_token(token: &str) -> Option<(&str, ClusterKey)> {
    let (cluster, secret) = token.trim().rsplit_once('.')?;
    let secret = BASE64URL_NOPAD.decode(secret.as_bytes()).ok()?;
    Some((cluster, ClusterKey(secret.try_into().ok()?)))
}
