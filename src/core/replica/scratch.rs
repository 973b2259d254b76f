//! A copy of a zone's state, for trying edits one after another.
//!
//! An edit must not change the state before it is stored. But a group of edits is stored together, and each of them is
//! based on those before it. The copy shares all unchanged parts with the state.

use super::edit::EditRequest;
use super::edit_error::EditError;
use super::state::{ApplyError, ZoneState};
use super::{Batch, Dot, Hlc};
use crate::zone::Name;

/// The state after the edits so far.
pub(super) struct Scratch(ZoneState);

impl Scratch {
    pub(super) fn new(whole: &ZoneState) -> Scratch {
        Scratch(whole.clone())
    }

    /// Creates the batch of an edit and applies it to the copy; `None` if it changes nothing.
    pub(super) fn try_edit(
        &mut self,
        request: &EditRequest<'_>,
        dot: Dot,
        hlc: Hlc,
    ) -> Result<Option<Batch>, EditError> {
        let batch = self.0.prepare(request, dot, hlc)?;
        if let Some(batch) = &batch {
            self.0.apply(batch).expect("a batch applies to the state that it was made for");
        }
        Ok(batch)
    }
}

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
