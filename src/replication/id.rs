//! The identifiers in batches: authors, zones and times.

use std::fmt;

use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::VersionVector;

macro_rules! id128 {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(pub [u8; 16]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&data_encoding::HEXLOWER.encode(&self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&data_encoding::HEXLOWER.encode(&self.0[..4]))
            }
        }
    };
}

id128! {
    /// An author of edits: one store of one node, from its first edit until the store is replaced. Random.
    ActorId
}

id128! {
    /// A zone from its creation to its deletion. The id is derived from the zone's name, generation and first content,
    /// so that the same file loaded on several nodes becomes one zone.
    IncarnationId
}

id128! {
    /// A digest of a zone's content. Replicas with equal version vectors have equal digests, unless one of them is damaged.
    #[derive(Default)]
    Digest
}

/// Identifies a batch: its actor, and its number among the actor's batches in one incarnation. Numbers start at 1 and
/// have no gaps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Dot {
    /// The author.
    pub actor: ActorId,
    /// The number.
    pub seq: u64,
}

/// Hybrid logical time: milliseconds since 1970 in the upper 48 bits, a counter in the lower 16. Declarations have odd
/// times and all other edits even ones, so that a record's stamp tells whether it was declared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Hlc(pub u64);

impl Hlc {
    /// The next time after `self`, when the wall clock shows `wall_ms`. It never goes back.
    pub fn next(self, wall_ms: u64) -> Hlc {
        let Hlc(time) = self.later(wall_ms);
        Hlc(time.saturating_add(time & 1))
    }

    /// Like [`Hlc::next`], for a declaration.
    pub fn next_declaring(self, wall_ms: u64) -> Hlc {
        Hlc(self.later(wall_ms).0 | 1)
    }

    /// Whether this is the timestamp of a declaration.
    pub fn is_declaring(self) -> bool {
        self.0 & 1 == 1
    }

    fn later(self, wall_ms: u64) -> Hlc {
        Hlc((wall_ms << 16).max(self.0.saturating_add(1)))
    }

    /// Milliseconds since 1970.
    pub fn wall_ms(self) -> u64 {
        self.0 >> 16
    }
}

/// Orders concurrent writes: the newest wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Stamp {
    /// The time, by the author's clock and all times that it had seen.
    pub hlc: Hlc,
    /// The author and the number of the batch.
    pub dot: Dot,
}

impl Stamp {
    /// Whether a declaration made the write: the zone's first content, whose stamp is `genesis`, or a later deployment.
    pub(super) fn is_declared(self, genesis: Stamp) -> bool {
        self == genesis || self.hlc.is_declaring()
    }
}

impl IncarnationId {
    /// The id of the `generation`th incarnation of `zone`, which begins with the content of this digest.
    pub fn derive(zone: &Name, generation: u64, genesis_digest: &[u8; 32]) -> IncarnationId {
        let mut hasher = blake3::Hasher::new_derive_key("grapevine 2026 zone incarnation");
        hasher.update(zone.as_wire());
        hasher.update(&generation.to_be_bytes());
        hasher.update(genesis_digest);
        IncarnationId(*hasher.finalize().as_bytes().first_chunk().expect("32 bytes have 16"))
    }

    /// The stamp of the first content, which is older than any edit.
    pub(super) fn genesis_stamp(self) -> Stamp {
        Stamp { hlc: Hlc(0), dot: Dot { actor: self.genesis_actor(), seq: 1 } }
    }

    /// The version that has only the first content.
    pub(super) fn first_version(self) -> VersionVector {
        let mut version = VersionVector::new();
        version.advance(self.genesis_stamp().dot);
        version
    }

    /// The author of the first batch of this incarnation. It is not a node, but stands for the content.
    pub fn genesis_actor(self) -> ActorId {
        let key = blake3::derive_key("grapevine 2026 genesis actor", &self.0);
        ActorId(*key.first_chunk().expect("32 bytes have 16"))
    }
}
