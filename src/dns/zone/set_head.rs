//! The summary of a name set, which a zone keeps for its lookups.

use super::NameHash;

/// The heads of a zone's set.
#[derive(Clone, Copy, Debug)]
pub(super) struct SetHead {
    /// One bit for each size of index in use.
    pub(super) levels: u32,
    pub(super) rules: u32,
    pub(super) ttl: u32,
    pub(super) hash: NameHash,
}
