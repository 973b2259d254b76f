//! A cache of the texts of zone files. It saves work: only the changes of a large file are parsed, a file that has not
//! changed since the last run is not read, and a rejected text can be replaced by the one before it, with its comments.
//!
//! The cache has one directory for each zone, in the data directory. If any part is lost, no edit is lost. A part that
//! cannot be read is reported and removed.

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};

use crate::codec;
use crate::master::{Marker, ZoneFile};
use crate::zone::Name;

use super::checksum::{Hash, checked, with_checksum};
use super::kept_text::KeptText;
use super::read::{Reading, SourceFile};
use super::rewrite::Rewrite;
use super::{origin, write};
use crate::codec::DecodeError;

/// The file of the last text.
const TEXT: &str = "text";

/// The file that lists the texts of a running write-back, if there are several.
const REWRITES: &str = "rewrites";

/// The file with the state in which the zone's file agreed with the zone.
const AGREED: &str = "agreed";

/// The file with the warnings about the zone's file, if there are any.
const WARNINGS: &str = "warnings";

/// The files that release `eff50b8` kept in the same form.
pub(super) const SINCE_FORMAT_3: [&str; 2] = [TEXT, AGREED];

/// Longer texts are not kept: nobody edits a file with hundreds of millions of records.
const MAX_TEXT: usize = 256 << 20;

/// The texts of all zones.
#[derive(Clone, Debug)]
pub(super) struct Cache {
    root: PathBuf,
}

/// Why the record of interrupted writes cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum RewritesError {
    /// Its file cannot be read.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// It fails its checksum.
    #[error("it fails its checksum")]
    Checksum,
    /// It cannot be decompressed.
    #[error(transparent)]
    Decompress(#[from] lz4_flex::block::DecompressError),
    /// It cannot be decoded.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

impl Cache {
    /// Opens the cache in a directory and creates the directory if it is missing.
    pub(super) fn open(root: PathBuf) -> io::Result<Cache> {
        fs::create_dir_all(&root)?;
        Ok(Cache { root })
    }

    /// Keeps the text of a zone's file that was accepted or written last. With it a rejected save can be undone with
    /// all comments in place, and only the changes of a large file must be parsed. A file with several texts is not
    /// kept: only its records can be restored.
    pub(super) fn put_text(&self, origin: &Name, reading: &Reading) {
        let path = self.directory(origin).join(TEXT);
        let result = match &reading.parsed {
            Ok(file) if reading.sources.len() == 1 && reading.text.len() <= MAX_TEXT => {
                let earlier = self.text(origin);
                let text = KeptText::new(&reading.text, reading.hash, file.plain_from(), earlier.as_ref());
                self.make(origin).and_then(|()| write::replace_soon(&path, &text.to_bytes()))
            }
            _ => match fs::remove_file(&path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            },
        };
        if let Err(error) = result {
            tracing::debug!(zone = %origin, %error, "cannot keep the text of a zone file");
        }
    }

    /// The text of a zone's file that was accepted or written last.
    pub(super) fn text(&self, origin: &Name) -> Option<KeptText> {
        let loss = "until it is saved again, its comments are lost if a save is rejected";
        self.read(origin, TEXT, loss, KeptText::open)
    }

    /// Records that a file equals the version of its zone that its marker names, so that it need not be read at the
    /// next start.
    pub(super) fn put_agreed(&self, origin: &Name, reading: &Reading, file: &ZoneFile) {
        let sources = reading.sources.iter().map(|source| (source.name.clone(), source.path.clone())).collect();
        let (marker, serial) = (file.marker(), file.zone().soa().serial);
        let of = marker.map(|marker| (marker.serial, marker.version));
        let agreed = Agreed { sources, hash: reading.hash, marker: of, serial };
        let path = self.directory(origin).join(AGREED);
        let written =
            self.make(origin).and_then(|()| write::replace_soon(&path, &with_checksum(codec::encode(&agreed))));
        if let Err(error) = written {
            tracing::debug!(zone = %origin, %error, "cannot keep the state of a zone file");
        }
    }

    /// The state of the file that agreed with the zone last.
    pub(super) fn agreed(&self, origin: &Name) -> Option<Agreed> {
        let loss = "the file is read and compared with the zone";
        self.read(origin, AGREED, loss, |path| {
            Ok(checked(&fs::read(path)?).and_then(|bytes| codec::decode_own(bytes).ok()))
        })
    }

    /// Keeps the warnings about a file, which need not be read at the next start.
    pub(super) fn put_warnings(&self, origin: &Name, warnings: &[String]) {
        let path = self.directory(origin).join(WARNINGS);
        let written = match warnings {
            [] => match fs::remove_file(&path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            },
            _ => self.make(origin).and_then(|()| write::replace_soon(&path, &with_checksum(codec::encode(&warnings)))),
        };
        if let Err(error) = written {
            tracing::debug!(zone = %origin, %error, "cannot keep the warnings about a zone file");
        }
    }

    /// The warnings about a file that were kept.
    pub(super) fn warnings(&self, origin: &Name) -> Vec<String> {
        let loss = "the status does not show its warnings until it is saved again";
        let found = self.read(origin, WARNINGS, loss, |path| {
            Ok(checked(&fs::read(path)?).and_then(|bytes| codec::decode_own(bytes).ok()))
        });
        found.unwrap_or_default()
    }

    /// Records the texts of a write-back before it begins, if there are several.
    pub(super) fn put_rewrites(&self, origin: &Name, rewrites: &[Rewrite]) -> io::Result<()> {
        let path = self.directory(origin).join(REWRITES);
        self.make(origin)?;
        write::replace(&path, &with_checksum(lz4_flex::compress_prepend_size(&codec::encode(&rewrites))))
    }

    /// The records of a write-back that was interrupted by a crash; empty if there was none.
    pub(super) fn rewrites(&self, origin: &Name) -> Result<Vec<Rewrite>, RewritesError> {
        let bytes = match fs::read(self.directory(origin).join(REWRITES)) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(error.into()),
        };
        let packed = checked(&bytes).ok_or(RewritesError::Checksum)?;
        let plain = lz4_flex::decompress_size_prepended(packed)?;
        Ok(codec::decode_own(&plain)?)
    }

    /// Records that the write-back has ended.
    pub(super) fn end_rewrites(&self, origin: &Name) {
        // If the records cannot be removed, the next start finds them, and finds nothing to undo.
        let _ = fs::remove_file(self.directory(origin).join(REWRITES));
    }

    /// The zones about which anything is kept.
    pub(super) fn origins(&self) -> io::Result<Vec<Name>> {
        let names = fs::read_dir(&self.root)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
        Ok(names.iter().filter_map(|name| origin::of_stem(name.to_str()?)).collect())
    }

    /// Removes everything about a zone.
    pub(super) fn forget(&self, origin: &Name) {
        if let Err(error) = fs::remove_dir_all(self.directory(origin))
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(zone = %origin, %error, "cannot remove the kept texts of a deleted zone");
        }
    }

    /// Reads a part of the cache. If it is damaged, it is removed, and the log says what that means.
    fn read<T>(
        &self,
        origin: &Name,
        name: &str,
        loss: &str,
        read: impl Fn(&Path) -> io::Result<Option<T>>,
    ) -> Option<T> {
        let path = self.directory(origin).join(name);
        let why = match read(&path) {
            Ok(Some(found)) => return Some(found),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            Ok(None) => "it is damaged".to_owned(),
            Err(error) => error.to_string(),
        };
        tracing::warn!(zone = %origin, file = %path.display(), why, "what was kept about a zone file cannot be read: {loss}");
        // If it cannot be removed, it is reported again.
        let _ = fs::remove_file(path);
        None
    }

    fn make(&self, origin: &Name) -> io::Result<()> {
        fs::create_dir_all(self.directory(origin))
    }

    fn directory(&self, origin: &Name) -> PathBuf {
        self.root.join(origin::stem(origin))
    }
}

/// A state of a zone's file in which it equalled the version that its marker names.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Agreed {
    /// The names and paths of its texts, the main file first.
    sources: Vec<(String, PathBuf)>,
    /// The hash of the texts.
    pub hash: Hash,
    /// The serial and the version in the marker.
    marker: Option<(u32, [u8; 8])>,
    /// The serial in its SOA record.
    pub serial: u32,
}

impl Agreed {
    /// Whether this state belongs to the file at this path.
    pub(super) fn is_of(&self, path: &Path) -> bool {
        self.sources.first().is_some_and(|(_, main)| main == path)
    }

    /// Whether it is the state of a file in this directory.
    pub(super) fn is_in(&self, directory: &Path) -> bool {
        self.sources.first().is_some_and(|(_, main)| main.parent() == Some(directory))
    }

    /// The marker of the file.
    pub(super) fn marker(&self) -> Option<Marker> {
        self.marker.map(|(serial, version)| Marker { serial, version })
    }

    /// The texts, not read yet.
    pub(super) fn sources(&self) -> Vec<SourceFile> {
        self.sources.iter().map(|(name, path)| SourceFile::unread(name.clone(), path.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::golden::Golden;

    #[test]
    fn the_golden_records_about_a_file() {
        let mut golden = Golden::stored("cache");
        let (origin, directory) = ("corp.example.".parse().expect("a name"), tempfile::tempdir().expect("a directory"));
        let cache = Cache::open(directory.path().to_owned()).expect("a cache");
        let main = PathBuf::from("/etc/zones/corp.example.zone");
        let (hash, marker) = ([9; 32], Some((2_026_010_100, [7; 8])));
        let agreed = Agreed { sources: vec![("main".to_owned(), main.clone())], hash, marker, serial: 2_026_010_100 };
        golden.value("Agreed", &agreed);
        let written = |name: &str| fs::read(cache.directory(&origin).join(name)).expect("a file");
        let rewrite = Rewrite { path: main, old: [1; 32], old_text: Some(b"the old text".to_vec()), new: [2; 32] };
        cache.put_rewrites(&origin, std::slice::from_ref(&rewrite)).expect("room");
        golden.value("Rewrite", &rewrite);
        golden.readable("Rewrite: their file", &written(REWRITES), |bytes| {
            fs::write(cache.directory(&origin).join(REWRITES), bytes).expect("a file");
            format!("{:?}", cache.rewrites(&origin).expect("they are read back")).into_bytes()
        });
        golden.bytes("bytes with a checksum", &with_checksum(b"bytes".to_vec()));
        golden.value("Warnings", &vec!["corp.example.zone:7:1: warning: the text".to_owned()]);
        for name in [TEXT, REWRITES, AGREED, WARNINGS] {
            let path = Cache { root: "files".into() }.directory(&origin).join(name);
            golden.text(&format!("the path of {name}"), &path.display().to_string());
        }
        golden.check();
    }
}
