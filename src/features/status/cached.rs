//! The status that all open consoles share.

use std::sync::Arc;

use tokio::time::Instant;

use crate::admin::Caller;

/// A state in JSON.
pub(super) struct CachedStatusJson {
    /// When the next one may be made.
    pub(super) until: Instant,
    pub(super) text: Arc<str>,
    /// The same without what only clients with a token may read.
    pub(super) for_public_readers: Arc<str>,
    /// Without the changes of users, tokens and keys.
    pub(super) for_readers: Arc<str>,
}

impl CachedStatusJson {
    pub(super) fn text_for(&self, caller: &Caller) -> Arc<str> {
        Arc::clone(match (caller.is_public_reader(), caller.sees_secrets()) {
            (true, _) => &self.for_public_readers,
            (false, false) => &self.for_readers,
            (false, true) => &self.text,
        })
    }
}
