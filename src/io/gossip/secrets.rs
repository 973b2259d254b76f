//! The keys of datagrams and streams, derived once from the keyring, and all replaced together when the keyring
//! changes.

use std::sync::Arc;

use arc_swap::ArcSwap;
use chacha20poly1305::{KeyInit, XChaCha20Poly1305};
use tokio::time::Instant;

use super::invitation::Invitation;
use super::key::{ClusterKey, KeyId, Keyring};

/// A cluster's name and keys in the form that the transports use.
pub struct Secrets {
    cluster: String,
    keys: ArcSwap<Vec<Arc<Derived>>>,
    /// The open ways for new machines to get the keys.
    invitations: ArcSwap<Vec<Arc<Invitation>>>,
}

/// The keys that are derived from one cluster key.
pub(super) struct Derived {
    pub(super) id: KeyId,
    /// Seals datagrams.
    pub(super) cipher: XChaCha20Poly1305,
    /// Authenticates streams.
    pub(super) psk: [u8; 32],
    /// The root of the secrets of DNS cookies.
    cookie_root: [u8; 32],
    /// Seals the cluster's settings.
    setting_root: [u8; 32],
}

impl Secrets {
    /// The secrets of a cluster.
    pub fn new(cluster: &str, keyring: &Keyring) -> Secrets {
        let keys = ArcSwap::from_pointee(derive_all(cluster, keyring));
        Secrets { cluster: cluster.to_owned(), keys, invitations: ArcSwap::default() }
    }

    /// Uses another keyring from now on. Streams whose keys were removed end with their next request.
    pub fn rotate(&self, keyring: &Keyring) {
        let (old, new) = (self.keys.load_full(), derive_all(&self.cluster, keyring));
        if !old.iter().map(|key| key.id).eq(new.iter().map(|key| key.id)) {
            // Open invitations contain the old keys.
            self.withdraw_invitations();
        }
        self.keys.store(Arc::new(new));
    }

    /// The cluster's name.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The secrets from which those of DNS cookies are derived; that of the sealing key comes first. They reveal
    /// nothing about the keys.
    pub fn cookie_roots(&self) -> Vec<[u8; 32]> {
        self.keys.load().iter().map(|key| key.cookie_root).collect()
    }

    /// The secrets that seal the cluster's settings; that of the sealing key comes first.
    pub fn setting_roots(&self) -> Vec<[u8; 32]> {
        self.keys.load().iter().map(|key| key.setting_root).collect()
    }

    /// The keys for sealing.
    pub(super) fn sealing(&self) -> Arc<Derived> {
        self.keys.load()[0].clone()
    }

    /// Accepts streams with the key of an invitation, to pass on the cluster's keys.
    pub(super) fn open_invitation(&self, opened: Invitation) {
        let opened = Arc::new(opened);
        self.invitations.rcu(|_| self.open_invitations().into_iter().chain([Arc::clone(&opened)]).collect::<Vec<_>>());
    }

    pub(super) fn withdraw_invitations(&self) {
        self.invitations.store(Arc::default());
    }

    /// The invitations that have neither expired nor been revoked.
    pub(super) fn open_invitations(&self) -> Vec<Arc<Invitation>> {
        let now = Instant::now();
        self.invitations
            .load()
            .iter()
            .filter(|invitation| invitation.until > now && invitation.inviter.is_valid())
            .cloned()
            .collect()
    }

    /// The open invitation to which a stream with this key belongs.
    pub(super) fn invited(&self, key: KeyId) -> Option<Arc<Invitation>> {
        self.open_invitations().into_iter().find(|invitation| invitation.key.id == key)
    }

    /// The keys for a stream: the cluster's, or those of an invitation.
    pub(super) fn find_for_stream(&self, id: KeyId) -> Option<Arc<Derived>> {
        self.find(id).or_else(|| self.invited(id).map(|invitation| Arc::clone(&invitation.key)))
    }

    /// The keys with this identifier, if they are accepted.
    pub(super) fn find(&self, id: KeyId) -> Option<Arc<Derived>> {
        self.keys.load().iter().find(|key| key.id == id).cloned()
    }
}

fn derive_all(cluster: &str, keyring: &Keyring) -> Vec<Arc<Derived>> {
    keyring.keys().iter().map(|key| derive(cluster, key)).collect()
}

pub(super) fn derive(cluster: &str, key: &ClusterKey) -> Arc<Derived> {
    Arc::new(Derived {
        id: key.id(),
        cipher: XChaCha20Poly1305::new(&key.derive("grapevine 2026 datagram key", cluster).into()),
        psk: key.derive("grapevine 2026 stream key", cluster),
        cookie_root: key.derive("grapevine 2026 DNS cookie root", cluster),
        setting_root: key.derive("grapevine 2026 settings", cluster),
    })
}
