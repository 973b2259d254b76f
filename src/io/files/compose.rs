//! Composes the texts that make the files of a zone contain another version, and checks them by parsing.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use grapevine_dns::master::{Level, Marker, ZoneFile, render};
use grapevine_dns::zone::Zone;

use super::access::Includable;
use super::atomic_write::{last_aside, read_own};
use super::open_writer::is_open;
use super::read::{Earlier, Reading, assemble};
use super::work::FileWork;
use super::work_budget::WorkBudget;
use super::write_journal::{Composed, Texts};

/// The directive that stands for many records.
const GENERATE: &[u8] = b"$GENERATE";

impl FileWork {
    /// The texts that make a file contain `target`. `earlier` is a version of the file with few differences.
    pub(super) fn compose(
        &self,
        file: &ZoneFile,
        target: &Zone,
        marker: Marker,
        earlier: Option<&Earlier>,
    ) -> io::Result<Composed> {
        let bases = self.context.cache.bases(&self.origin);
        let texts = bases.patch(file, target, marker, &self.includes.shared_in(file), |name| self.may_mark(name));
        patched(&self.path(), file, texts, target, marker, earlier)
    }

    /// The file of a deleted zone that has returned with the same content, as after an undo. It has its comments, includes and
    /// permissions.
    pub(super) fn undeleted(&self, path: &Path, target: &Zone, marker: Marker) -> Option<Composed> {
        let deleted = last_aside(path, "deleted")?;
        let text = read_own(&deleted).ok()?;
        let texts = Texts::from([(path.to_string_lossy().into_owned(), text.into())]);
        let parsed = assemble(path, &self.origin, &texts, &self.context.includable, None, &self.budget).ok()?.parsed;
        let file = parsed.ok().filter(|file| file.zone().has_same_content(target))?;
        let composed = patched(path, &file, file.patch(target, Some(marker)), target, marker, None).ok()?;
        composed.texts.keys().eq(texts.keys()).then_some(Composed {
            before: Texts::new(),
            model: Some(deleted),
            ..composed
        })
    }

    /// Keeps the included texts from before and after a write, as the bases of later saves.
    pub(super) fn record_bases(&self, accepted: Option<&ZoneFile>, written: &Reading) -> io::Result<()> {
        let Ok(written) = &written.parsed else { return Ok(()) };
        let before = self.context.cache.bases(&self.origin);
        let mut bases = before.clone();
        bases.record(accepted, written, |name| {
            self.copy.is_shared(&self.origin) || !self.includes.shared.contains(name)
        });
        if bases == before { Ok(()) } else { self.context.cache.put_bases(&self.origin, &bases) }
    }

    /// The texts of the zone that were accepted or written last, as far as they are kept.
    pub(super) fn kept_texts(&self) -> Option<Texts> {
        let (path, cache) = (self.path(), &self.context.cache);
        let (main, bases) = (cache.text(&self.origin)?.text()?, cache.bases(&self.origin));
        let all =
            bases.current().map(|(name, text)| (path.with_file_name(name), text)).chain([(path.to_path_buf(), main)]);
        Some(all.map(|(path, text)| (path.to_string_lossy().into_owned(), text.into())).collect())
    }

    /// Whether an included file may be written only for its marker: it is in the zone directory, is closed, and keeps its owner. A link
    /// may be switched between files, each of which would then look like a backup.
    fn may_mark(&self, name: &str) -> bool {
        let (Ok(real), user) = (Path::new(name).canonicalize(), rustix::process::geteuid()) else { return false };
        real.starts_with(&self.context.directory)
            && !Path::new(name).ancestors().any(Path::is_symlink)
            && !is_open(&real)
            && (user.is_root() || real.metadata().is_ok_and(|file| file.uid() == user.as_raw()))
            && real.ancestors().take(2).all(|path| rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_ok())
    }
}

/// The file with patched texts, or a new one if they do not produce the target.
fn patched(
    path: &Path,
    file: &ZoneFile,
    texts: impl IntoIterator<Item = (String, Vec<u8>)>,
    target: &Zone,
    marker: Marker,
    earlier: Option<&Earlier>,
) -> io::Result<Composed> {
    let texts: Texts = texts.into_iter().map(|(name, text)| (name, text.into())).collect();
    let before: Texts = file.texts().map(|(name, text)| (name.to_owned(), text)).collect();
    let mut whole = before.clone();
    whole.extend(texts.clone());
    match proved(path, target, marker, whole, earlier) {
        Ok(reading) => Ok(Composed { texts, before, reading, anew: false, model: None }),
        Err(_) => {
            let composed = Composed { before, ..fresh(path, target, marker)? };
            tracing::error!(file = %path.display(), "a zone file could not be patched and is written as a whole");
            Ok(composed)
        }
    }
}

/// The error that the parser finds in the text of a zone, after a merge has left records that no file may have.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct InvalidZone(String);

/// The text of a new file.
pub(super) fn fresh(path: &Path, target: &Zone, marker: Marker) -> io::Result<Composed> {
    let texts = Texts::from([(path.to_string_lossy().into_owned(), render(target, Some(marker)).into())]);
    let reading = proved(path, target, marker, texts.clone(), None)?;
    Ok(Composed { texts, before: Texts::new(), reading, anew: true, model: None })
}

/// The text of a new file, from a text that the zone was made from. `None` if it cannot be used, or if it says no more than
/// the records.
pub(super) fn adopted(path: &Path, target: &Zone, marker: Marker, text: &[u8]) -> Option<Composed> {
    let generates = || text.windows(GENERATE.len()).any(|part| part.eq_ignore_ascii_case(GENERATE));
    if !text.contains(&b';') && !generates() {
        return None;
    }
    let name = path.to_string_lossy();
    let file = ZoneFile::parse(&name, text, target.origin(), &mut |_| Err("it has one text".to_owned())).ok()?;
    let composed = patched(path, &file, file.patch(target, Some(marker)), target, marker, None).ok()?;
    composed.texts.contains_key(&*name).then_some(Composed { before: Texts::new(), ..composed })
}

/// Parses the new texts and checks that they contain the right zone. Any other file would be taken for a user's edit.
fn proved(path: &Path, target: &Zone, marker: Marker, texts: Texts, earlier: Option<&Earlier>) -> io::Result<Reading> {
    let unproved = || io::Error::other("the zone cannot be written as a master file; please report it");
    let reading = assemble(path, target.origin(), &texts, &Includable::default(), earlier, &WorkBudget::default())
        .map_err(|_| unproved())?;
    let file = reading.parsed.as_ref().map_err(|found| {
        let error = found.iter().find(|it| it.level == Level::Error);
        error.map_or_else(unproved, |it| io::Error::other(InvalidZone(it.message.clone())))
    })?;
    // The serial in an included file is not written.
    let is_same = file.zone() == target || reading.sources.len() > 1 && file.zone().has_same_content(target);
    if is_same && file.marker() == Some(marker) { Ok(reading) } else { Err(unproved()) }
}
