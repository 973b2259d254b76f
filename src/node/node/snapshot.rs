//! The zones that a node serves, with the digest that it announces for them.
//!
//! Members assume that equal digests mean equal answers. So the digest is the replica's only if exactly its zones are served.

use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_dns::zone::{Name, ZoneSet};
use grapevine_replication::Digest;

/// Zones to serve.
#[derive(Clone, Debug, Default)]
pub(super) struct Snapshot {
    pub(super) zones: Arc<ZoneSet>,
    /// The digest over them.
    pub(super) root: Digest,
    /// Whether the zones are those of the cluster. A new node serves its files first.
    pub(super) is_replicated: bool,
}

impl Snapshot {
    /// Adapts the digest to zones that are served in an older version than the replica has, or not at all.
    pub(super) fn with_older<'n>(self, origins: impl IntoIterator<Item = &'n Name>) -> Snapshot {
        let mut differences = Vec::new();
        for origin in origins {
            differences.extend(origin.as_wire());
            differences.extend(self.zones.get(origin).map_or([0; 8], |zone| zone.version()));
        }
        if differences.is_empty() { self } else { self.differing_by(&differences) }
    }

    /// Adapts the digest to zones that are served from the files of this node. No other node is known to have the same.
    pub(super) fn with_files_of(self, node: SocketAddr) -> Snapshot {
        self.differing_by(node.to_string().as_bytes())
    }

    fn differing_by(self, differences: &[u8]) -> Snapshot {
        let hash = blake3::Hasher::new().update(&self.root.0).update(differences).finalize();
        Snapshot { root: Digest(*hash.as_bytes().first_chunk().expect("32 bytes have 16")), ..self }
    }
}
