//! What the zone above another one says about its keys.

/// The DS records of a zone, as somebody found them at its parent.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ParentAnswer {
    /// Their data.
    pub ds: Vec<Vec<u8>>,
    /// Their TTL. Unknown if there are none, or if they come from a cache.
    pub ttl: Option<u32>,
    /// Whether the parent's own servers told them, and no cache.
    pub is_direct: bool,
}
