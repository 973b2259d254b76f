//! Catches panics: data that triggers a bug must neither damage a state nor stop the node.

use grapevine_dns::zone::Name;

use crate::Batch;
use crate::state::{ApplyError, ZoneState};

/// Applies another node's batch to a copy of the state, so that a panic does not damage the state. Returns the new
/// state and the changed owners.
pub(super) fn try_batch<'b>(state: &ZoneState, batch: &'b Batch) -> Result<(ZoneState, Vec<&'b Name>), ApplyError> {
    let attempt = || {
        let mut next = state.clone();
        next.apply(batch).map(|owners| (next, owners))
    };
    catch(attempt).unwrap_or_else(|reason| Err(ApplyError::Illegal(reason)))
}

/// The result of an attempt, or a message if it panics. Everything that it changes must be left behind then.
pub(super) fn catch<T>(attempt: impl FnOnce() -> T) -> Result<T, String> {
    let caught = std::panic::catch_unwind(std::panic::AssertUnwindSafe(attempt));
    caught.map_err(|_| "this program fails on it, which is a bug".to_owned())
}
