//! Tracks when the parent DS records of signed zones changed.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use crate::dnssec::ParentNote;
use crate::zone::Name;

/// When this node saw the DS records of zones change. If the wall clock jumps, only this observation counts.
#[derive(Debug, Default)]
pub struct ParentWatch(Mutex<HashMap<Name, (u32, Option<Instant>)>>);

impl ParentWatch {
    /// How long ago the records changed, in seconds. `None` if that was before this node's first check.
    pub(super) fn seen_s(&self, note: &ParentNote, is_new: bool) -> Option<u32> {
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = || (note.since_s, Some(Instant::now()));
        let last = seen.entry(note.origin.clone()).or_insert_with(|| if is_new { now() } else { (note.since_s, None) });
        if last.0 != note.since_s {
            *last = now();
        }
        last.1.map(|seen| seen.elapsed().as_secs() as u32)
    }
}
