//! The interface through which the history reads the rows in the metazone. This crate does not know their tables.

use std::fmt::Debug;

use grapevine_dns::zone::Record;

/// Classifies and counts the rows in the metazone, for the history. Owners are in wire form.
pub trait MetazoneRows: Debug + Sync {
    /// Whether the history has the changes at a name.
    fn is_logged(&self, owner: &[u8]) -> bool;
    /// Whether a name belongs to the blocking configuration.
    fn is_policy_cell(&self, owner: &[u8]) -> bool;
    /// The numbers of rows that these removed and added records had before and have after a change.
    fn row_counts(&self, removed: &[Record], added: &[Record]) -> [u64; 2];
}

/// A metazone without rows, which only lists zones.
#[cfg(any(test, feature = "testing"))]
impl MetazoneRows for () {
    fn is_logged(&self, _: &[u8]) -> bool {
        false
    }

    fn is_policy_cell(&self, _: &[u8]) -> bool {
        false
    }

    fn row_counts(&self, _: &[Record], _: &[Record]) -> [u64; 2] {
        [0, 0]
    }
}
