//! A write-back in three steps, so that the files of a [`super::batch`] can share the syncs between them.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::rewrite::{Composed, rewrites};
use super::work::{FileWork, Progress, StagedWrite};
use super::write;
use crate::zone::Zone;

impl FileWork {
    /// Whether the write can be staged: it has one text, which is in the directory.
    pub(super) fn can_stage(&self, path: &Path, composed: &Composed) -> bool {
        let is_single = composed.reading.sources.len() == 1 && composed.texts.len() == 1;
        self.may_stage && is_single && path.parent() == Some(&self.around.directory) && !path.is_symlink()
    }

    pub(super) fn is_staged(&self) -> bool {
        matches!(self.progress, Progress::Staged(_))
    }

    /// Records the write, and puts the new text beside the file. The record is not synced.
    pub(super) fn stage(&mut self, path: &Path, zone: &Arc<Zone>, composed: Composed) -> io::Result<()> {
        let Composed { texts, before, reading, .. } = &composed;
        self.around.cache.put_rewrites(&self.origin, &rewrites(&reading.sources, before, texts))?;
        write::prepare(path, &reading.text).inspect_err(|_| self.find_caught([path].into_iter()))?;
        let (path, zone) = (path.to_owned(), Arc::clone(zone));
        self.progress = Progress::Staged(Box::new(StagedWrite { path, zone, composed, is_placed: Ok(false) }));
        Ok(())
    }

    /// Replaces the file, if the record is on disk and nobody has touched the file since it was read.
    pub(super) fn place_staged(&mut self, synced: &io::Result<()>) {
        let Progress::Staged(staged) = &mut self.progress else { return };
        let StagedWrite { path, composed, is_placed, .. } = &mut **staged;
        if synced.is_err() || self.effort.is_outdated() {
            write::discard(path);
            *is_placed = copied(synced).map(|()| false);
        } else {
            let old = composed.before.values().next().map(|text| &text[..]);
            *is_placed = write::place(path, old, &composed.reading.text);
        }
    }

    /// Ends the write after the directory was synced.
    pub(super) fn end_staged(mut self, synced: &io::Result<()>) -> FileWork {
        let Progress::Staged(staged) = std::mem::replace(&mut self.progress, Progress::Begun) else { return self };
        let StagedWrite { path, zone, composed, is_placed } = *staged;
        let written = is_placed.and_then(|is_placed| copied(synced).map(|()| is_placed));
        let result = self.stored(&path, &zone, &composed.reading, written);
        let event = self.event_of_write(result);
        self.rest_after(event.as_ref(), Duration::ZERO);
        self.errands.events.extend(event);
        self.may_stage = false;
        self.run()
    }
}

/// The same result for each file of a batch.
fn copied(result: &io::Result<()>) -> io::Result<()> {
    result.as_ref().copied().map_err(|error| io::Error::new(error.kind(), error.to_string()))
}
