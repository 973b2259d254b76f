//! Writes the texts of a zone file so that a crash neither undoes an edit nor loses a save.
//!
//! A save at the moment of a write is swapped out and back, see [`super::racing_saves`], and a crash can leave it beside its
//! file. If there are several texts, a crash can leave some new and others old, which would look like a user's
//! partial edit. So the texts are recorded before they are written. If a record still exists at the next start, the
//! node crashed, and the record shows which texts are its own.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use serde::{Deserialize, Serialize};

use super::atomic_write;
use super::checksum::Hash;
use super::link::followed;
use super::read::{Reading, SourceFile};

/// Texts by the names of their files.
pub(super) type Texts = BTreeMap<String, Arc<[u8]>>;

/// New texts of a zone file that were checked to produce the right zone.
#[derive(Debug)]
pub(super) struct Composed {
    /// The texts that change.
    pub texts: Texts,
    /// The present texts. A file that is missing here does not exist.
    pub before: Texts,
    /// The file with the new texts.
    pub reading: Reading,
    /// Whether nothing remains of the earlier text, not even comments.
    pub anew: bool,
    /// The file whose permissions a new one gets.
    pub model: Option<PathBuf>,
}

/// One text that will be written.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Rewrite {
    /// Its path.
    pub path: PathBuf,
    /// The hash of the text before the write.
    pub old: Hash,
    /// The text before the write. Kept only if several files are written, because then it may have to be restored.
    pub old_text: Option<Vec<u8>>,
    /// The hash of the new text.
    pub new: Hash,
}

/// The records of these texts, in the order in which they will be written, with the main file last.
pub(super) fn rewrites(sources: &[SourceFile], before: &Texts, texts: &Texts) -> Vec<Rewrite> {
    let of: BTreeMap<_, &Path> = sources.iter().map(|source| (source.name(), &*source.path)).collect();
    let mut rewrites: Vec<Rewrite> = texts
        .iter()
        .filter_map(|(name, text)| {
            let (path, old) = (of.get(name.as_str())?.to_path_buf(), before.get(name)?);
            let old_text = (texts.len() > 1).then(|| old.to_vec());
            Some(Rewrite { path, old: hash(old), old_text, new: hash(text) })
        })
        .collect();
    rewrites.sort_by_key(|rewrite| sources.first().is_some_and(|main| *main.path == *rewrite.path));
    rewrites
}

/// Cleans up after an interrupted write-back. Saves that were swapped out are put back, and unless all texts are new,
/// the new ones are replaced by the old ones.
pub(super) fn undo(rewrites: &[Rewrite]) -> io::Result<()> {
    for rewrite in rewrites {
        let Some(aside) = atomic_write::swapped_out(&rewrite.path) else { continue };
        let is_save = !rewrite.is_own(&aside);
        if is_save && !atomic_write::keep_racing_save(&followed(&rewrite.path)) {
            atomic_write::copy_aside(&rewrite.path, &aside, "orig")?;
        }
        // A later save stays in its place.
        atomic_write::end_exchange(&rewrite.path, is_save && rewrite.is_own(&fs::read(&rewrite.path)?))?;
    }
    let is_new = |rewrite: &Rewrite| fs::read(&rewrite.path).ok().filter(|text| hash(text) == rewrite.new);
    if rewrites.last().is_some_and(|main| is_new(main).is_some()) {
        return Ok(());
    }
    for rewrite in rewrites {
        if let (Some(text), Some(old)) = (is_new(rewrite), &rewrite.old_text) {
            atomic_write::exchange(&rewrite.path, Some(&text), old)?;
        }
    }
    Ok(())
}

/// Copies a text that an interrupted write has left beside its file to a file that a user will find. For writes
/// without a record, which would tell whose text it is.
pub(super) fn keep_aside(path: &Path) -> io::Result<Option<PathBuf>> {
    for save in atomic_write::racing_saves(path) {
        atomic_write::copy_aside(path, &atomic_write::read_own(&save)?, "orig")?;
        fs::remove_file(save)?;
    }
    let Some(aside) = atomic_write::swapped_out(path) else { return Ok(None) };
    let kept = atomic_write::copy_aside(path, &aside, "orig")?;
    atomic_write::end_exchange(path, false)?;
    Ok(Some(kept))
}

impl Rewrite {
    /// Whether this node has read or written this text there. Otherwise it is a user's save.
    fn is_own(&self, text: &[u8]) -> bool {
        [self.old, self.new].contains(&hash(text))
    }
}

fn hash(text: &[u8]) -> Hash {
    *blake3::hash(text).as_bytes()
}
