//! Replaces the files of a zone in three steps: stage, commit, finish. The zones of a [`super::batch`] share the syncs of one commit.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use grapevine_dns::zone::Zone;
use grapevine_node::working_copy::FileEvent;

use super::atomic_write;
use super::delays::QUIET;
use super::read::read_opened;
use super::work::{FileWork, Progress, StagedWrite};
use super::write_journal::{Composed, rewrites};

impl FileWork {
    pub(super) fn is_staged(&self) -> bool {
        matches!(self.progress, Progress::Staged(_))
    }

    /// Writes the texts of a zone. `None` after a concurrent save, or if the write waits for its batch.
    pub(super) fn write(&mut self, zone: &Arc<Zone>, composed: Composed) -> io::Result<Option<FileEvent>> {
        let mut staged = StagedWrite { zone: Arc::clone(zone), composed, targets: Vec::new(), status: Ok(true) };
        staged.status = self.stage(&mut staged);
        self.progress = Progress::Staged(Box::new(staged));
        if self.is_in_batch {
            return Ok(None);
        }
        commit(std::slice::from_mut(self));
        self.finish()
    }

    /// Records the write, and puts the new texts beside their files. False if a file has changed or got a hard link.
    fn stage(&self, staged: &mut StagedWrite) -> io::Result<bool> {
        let (main, Composed { texts, before, reading, model, .. }) = (self.path(), &staged.composed);
        if let Some(directory) = main.parent().filter(|_| self.origin.has_view())
            && let Err(error) = fs::create_dir(directory)
            && !directory.is_dir()
        {
            return Err(error);
        }
        self.context.cache.put_rewrites(&self.origin, &rewrites(&reading.sources, before, texts))?;
        for source in reading.sources.iter().rev() {
            let (path, Some((name, text))) = (&*source.path, texts.get_key_value(&*source.name())) else { continue };
            let target = match before.get(name).map(|old| (old, self.access(&main).open(path))) {
                None => self.access(&main).locate(path)?,
                Some((_, Err(error))) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
                Some((_, Ok(it))) if it.metadata.nlink() > 1 && self.includes.is_shared(name) => {
                    return Ok(false);
                }
                // A link may lead to another file by now.
                Some((old, Ok(it))) if it.location.real != *path && read_opened(&it.file, &it.metadata)?.0 != *old => {
                    return Ok(false);
                }
                Some((_, opened)) => opened?.location,
            };
            let shares_sync = self.file_system.is_some() && target.real.parent() == Some(&self.context.directory);
            let model = model.as_ref().unwrap_or(&target.pinned);
            let copied = atomic_write::prepare(&target.pinned, model, text, !shares_sync)?;
            staged.targets.push((name.clone(), target, copied));
        }
        Ok(true)
    }

    /// Records the result of a committed write.
    fn finish(&mut self) -> io::Result<Option<FileEvent>> {
        let Progress::Staged(staged) = std::mem::replace(&mut self.progress, Progress::Begun) else { return Ok(None) };
        let StagedWrite { zone, composed: Composed { reading, .. }, targets, status } = *staged;
        let is_written = matches!(status, Ok(true));
        targets.iter().filter(|_| !is_written).for_each(|(_, target, _)| atomic_write::discard(&target.pinned));
        // A write that succeeds has raced with no save.
        let is_clean = is_written && self.entry.as_ref().is_none_or(|entry| entry.racing_saves.is_empty());
        self.find_racing_saves(reading.sources.iter().filter(|_| !is_clean).map(|source| &*source.path));
        if !status? {
            return Ok(None);
        }
        self.context.cache.put_text(&self.origin, &reading);
        self.context.metrics.files_written.inc();
        tracing::debug!(zone = %self.origin, serial = zone.soa().serial, "a zone file was updated");
        // Reads the attributes of the new files, which also shows a concurrent save.
        self.reload_after(QUIET);
        Ok(self.agree(&zone, &reading))
    }

    /// Continues after the commit of its batch.
    pub(super) fn resume(mut self) -> FileWork {
        let result = self.finish();
        let event = self.event_of_write(result);
        self.rest_after(event.as_ref(), Duration::ZERO);
        self.steps.events.extend(event);
        (self.is_in_batch, self.file_system) = (false, None);
        self.run()
    }
}

/// Syncs the texts and the records of the staged writes, replaces the files, and syncs their directories.
pub(super) fn commit(works: &mut [FileWork]) {
    let Some(FileWork { context, .. }) = works.first() else { return };
    let written = works.iter().find_map(|work| work.file_system.as_ref()).map_or(Ok(()), |all| all.sync());
    let recorded = written.and_then(|()| context.cache.sync());
    let (mut placed, mut directories) = (Vec::new(), BTreeSet::new());
    for work in works {
        let Progress::Staged(staged) = &mut work.progress else { continue };
        if matches!(staged.status, Ok(true)) {
            staged.status = copied(&recorded).and_then(|()| Ok(!work.budget.is_outdated() && place(staged)?));
        }
        if matches!(staged.status, Ok(true)) {
            directories.extend(staged.targets.last().and_then(|(_, last, _)| last.real.parent()).map(Path::to_owned));
            placed.push(staged);
        }
    }
    let synced = directories.iter().try_for_each(|directory| atomic_write::sync_directory(directory));
    placed.into_iter().for_each(|staged| staged.status = copied(&synced).map(|()| true));
}

/// Replaces the files, each after those before it are on disk. False if one of them has changed.
fn place(StagedWrite { composed, targets, .. }: &StagedWrite) -> io::Result<bool> {
    for (index, (name, target, copied)) in targets.iter().enumerate() {
        let old = composed.before.get(name).map(|old| &old[..]);
        if !atomic_write::place(&target.pinned, old, &composed.texts[name], copied.as_ref())? {
            return Ok(false);
        }
        if index + 1 < targets.len() {
            atomic_write::sync_directory_of(&target.pinned)?;
        }
    }
    Ok(true)
}

/// The same result for each zone of a commit.
fn copied(result: &io::Result<()>) -> io::Result<()> {
    result.as_ref().copied().map_err(|error| io::Error::new(error.kind(), error.to_string()))
}
