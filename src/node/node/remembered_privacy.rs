//! The private zones that a node knows from outside the metazone. `privacy.rs` stores their rows.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::Name;

/// The private zones whose rows do not say so yet.
#[derive(Debug)]
pub(super) struct RememberedPrivacy {
    pub(super) origins: Arc<BTreeSet<Name>>,
    /// Those that overrule a row that says "public": it is from a restored backup, or from an earlier zone of that name.
    pub(super) newer: BTreeSet<Name>,
}

impl RememberedPrivacy {
    pub(super) fn new(origins: BTreeSet<Name>, is_restored: bool) -> RememberedPrivacy {
        let newer = if is_restored { origins.clone() } else { BTreeSet::new() };
        RememberedPrivacy { origins: Arc::new(origins), newer }
    }
}
