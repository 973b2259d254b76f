//! Unpacks the files of a backup that an import needs. A small archive can expand a thousandfold, so everything has a limit.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};

use grapevine_features::blocking::lists::unpack::Gunzip;

/// The maximum number of entries in an archive. A Pi-hole backup has a few dozen.
const MAX_ENTRIES: usize = 10_000;
/// The maximum total size of the text files: tables with some 300,000 rules.
const MAX_TEXTS: u64 = 64 << 20;
/// The maximum total size of the databases. Teleporter omits the downloaded lists, so its database has a few MiB.
const MAX_DATABASES: u64 = 256 << 20;
/// The maximum size of a tar archive after decompression. It has no index, so skipped files are decompressed too.
const MAX_TAR: u64 = 256 << 20;
/// The longest path in a tar archive: `PATH_MAX` of Linux.
const MAX_PATH: u64 = 4096;

/// The use of a file in an import.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FileUse {
    /// Nothing.
    Skipped,
    /// Only that it exists.
    Listed,
    /// Its content, as text.
    Text,
    /// Its content, as a database.
    Database,
}

/// The unpacked files by their names without directories.
pub(super) type Files = BTreeMap<String, Vec<u8>>;

/// Why a backup cannot be unpacked.
#[derive(Debug, thiserror::Error)]
pub(super) enum ArchiveError {
    /// It is damaged.
    #[error("the archive is damaged or cut off: {0}")]
    Damaged(Box<dyn std::error::Error + Send + Sync>),
    /// It exceeds the size limit of tar archives.
    #[error("the archive unpacks to more than {} MiB; {REMEDY}", MAX_TAR >> 20)]
    TooLarge,
    /// A file exceeds the limit for all files of its kind.
    #[error("with {}, {what} unpacks to more than {} MiB; {REMEDY}", name.escape_debug(), limit >> 20)]
    FilesTooLarge { name: String, what: &'static str, limit: u64 },
    /// A path is too long.
    #[error("the archive has a file name of more than {MAX_PATH} bytes; {REMEDY}")]
    LongName,
    /// It has too many entries.
    #[error("the archive has more than {MAX_ENTRIES} entries; {REMEDY}")]
    TooManyEntries,
}

/// Unpacks a tar archive that is compressed with gzip.
pub(super) fn unpack_tar(bytes: &[u8], use_of: fn(&str) -> FileUse) -> Result<Files, ArchiveError> {
    let mut archive = tar::Archive::new(Gunzip::new(bytes).take(MAX_TAR + 1));
    let mut unpacker = Unpacker::new(use_of);
    let mut long_path = None;
    // Otherwise the library reads extension headers of any size into memory.
    let result = archive.entries().map_err(damaged)?.raw(true).enumerate().try_for_each(|(index, entry)| {
        check_entries(index + 1)?;
        let entry = entry.map_err(damaged)?;
        if entry.raw_file_position().saturating_add(entry.size()) > MAX_TAR {
            return Err(ArchiveError::TooLarge);
        }
        let kind = entry.header().entry_type();
        if kind.is_gnu_longname() {
            if entry.size() > MAX_PATH {
                return Err(ArchiveError::LongName);
            }
            let mut path = Vec::new();
            entry.take(MAX_PATH).read_to_end(&mut path).map_err(damaged)?;
            long_path = Some(String::from_utf8_lossy(&path).trim_end_matches('\0').to_owned());
            return Ok(());
        }
        if kind.is_gnu_longlink() || kind.is_pax_local_extensions() || kind.is_pax_global_extensions() {
            return Ok(());
        }
        let path = long_path.take().unwrap_or_else(|| String::from_utf8_lossy(&entry.path_bytes()).into_owned());
        unpacker.add(&path, entry.size(), entry)
    });
    // The last checksum follows the end of the archive.
    let mut rest = archive.into_inner();
    let result = result.and_then(|()| io::copy(&mut rest, &mut io::sink()).map_err(damaged));
    // At the limit the archive looks complete or cut off, and is neither.
    if rest.limit() == 0 {
        return Err(ArchiveError::TooLarge);
    }
    result.map(|_| unpacker.files)
}

/// Unpacks a zip archive. Skipped files are not decompressed, so their size does not count.
pub(super) fn unpack_zip(bytes: &[u8], use_of: fn(&str) -> FileUse) -> Result<Files, ArchiveError> {
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    check_entries(archive.len())?;
    let mut unpacker = Unpacker::new(use_of);
    for index in 0..archive.len() {
        let file = archive.by_index(index).map_err(damaged)?;
        let path = file.name().map_err(damaged)?.to_string();
        unpacker.add(&path, file.size(), file)?;
    }
    Ok(unpacker.files)
}

/// The files so far, and the bytes that are left for others.
struct Unpacker {
    use_of: fn(&str) -> FileUse,
    files: Files,
    texts_left: u64,
    databases_left: u64,
}

impl Unpacker {
    fn new(use_of: fn(&str) -> FileUse) -> Unpacker {
        Unpacker { use_of, files: Files::new(), texts_left: MAX_TEXTS, databases_left: MAX_DATABASES }
    }

    fn add(&mut self, path: &str, stated_size: u64, file: impl Read) -> Result<(), ArchiveError> {
        let name = path.rsplit('/').next().unwrap_or(path);
        let (left, what, limit) = match (self.use_of)(name) {
            FileUse::Skipped => return Ok(()),
            FileUse::Listed => {
                self.files.insert(name.to_owned(), Vec::new());
                return Ok(());
            }
            FileUse::Text => (&mut self.texts_left, "its configuration", MAX_TEXTS),
            FileUse::Database => (&mut self.databases_left, "its database", MAX_DATABASES),
        };
        let refusal = || ArchiveError::FilesTooLarge { name: name.to_owned(), what, limit };
        if stated_size > *left {
            return Err(refusal());
        }
        // The stated size can be wrong.
        let mut content = Vec::new();
        file.take(*left + 1).read_to_end(&mut content).map_err(damaged)?;
        *left = left.checked_sub(content.len() as u64).ok_or_else(refusal)?;
        self.files.insert(name.to_owned(), content);
        Ok(())
    }
}

fn check_entries(count: usize) -> Result<(), ArchiveError> {
    if count > MAX_ENTRIES {
        return Err(ArchiveError::TooManyEntries);
    }
    Ok(())
}

const REMEDY: &str = "nothing was imported. Use a backup as Pi-hole creates it under Settings, Teleporter";

fn damaged(error: impl std::error::Error + Send + Sync + 'static) -> ArchiveError {
    ArchiveError::Damaged(Box::new(error))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn use_of(name: &str) -> FileUse {
        if name.ends_with(".conf") { FileUse::Text } else { FileUse::Skipped }
    }

    #[test]
    fn a_long_path_is_read_up_to_its_limit() {
        let unpack = |directories: usize| {
            let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
            let (mut header, path) = (tar::Header::new_gnu(), format!("{}a.conf", "directory/".repeat(directories)));
            header.set_size(4);
            archive.append_data(&mut header, path, &b"text"[..]).expect("memory");
            unpack_tar(&archive.into_inner().and_then(GzEncoder::finish).expect("memory"), use_of)
        };
        assert_eq!(unpack(100).ok(), Some(Files::from([("a.conf".to_owned(), b"text".to_vec())])));
        assert!(unpack(1000).is_err_and(|error| error.to_string().contains("a file name of more than")));
    }

    #[test]
    fn all_gzip_members_are_read_and_their_checksums_are_verified() {
        let (mut archive, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_gnu());
        header.set_size(4);
        for name in ["a.conf", "b.conf"] {
            archive.append_data(&mut header, name, &b"text"[..]).expect("memory");
        }
        let gzip = |part: &[u8]| {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(part).and_then(|()| encoder.finish()).expect("memory")
        };
        let mut members: Vec<u8> = archive.into_inner().expect("memory").chunks(1024).flat_map(gzip).collect();
        let count = |bytes: &[u8]| unpack_tar(bytes, use_of).ok().map(|files| files.len());
        assert_eq!(count(&members), Some(2));
        assert_eq!(count(&[&members[..], &[0; 512]].concat()), Some(2), "bsdtar pads its output");
        let checksum = members.len() - 8;
        members[checksum] ^= 1;
        assert_eq!(count(&members), None);
    }

    fn zip_of(files: &[(String, &[u8])]) -> Vec<u8> {
        let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let options = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        for (name, content) in files {
            archive.start_file(name.as_str(), options).expect("a file");
            archive.write_all(content).expect("memory");
        }
        archive.finish().expect("an archive").into_inner()
    }

    /// An archive with headers that state these sizes, and without any content.
    fn tar_of(files: impl IntoIterator<Item = (&'static str, u64)>) -> Vec<u8> {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for (name, size) in files {
            let mut header = tar::Header::new_gnu();
            header.set_size(size);
            archive.append_data(&mut header, name, io::empty()).expect("memory");
        }
        archive.into_inner().and_then(GzEncoder::finish).expect("memory")
    }

    #[test]
    fn the_limit_is_for_all_needed_files_together_and_not_for_the_others() {
        let part = vec![0; MAX_TEXTS as usize / 2 + 1];
        let archive = |names: [&str; 2]| zip_of(&names.map(|name| (name.to_owned(), &part[..])));
        let refusal =
            unpack_zip(&archive(["a.conf", "etc/a.conf"]), use_of).map(drop).expect_err("it is too large").to_string();
        assert!(refusal.starts_with("with a.conf, its configuration unpacks to more than 64 MiB"), "{refusal}");
        let files = unpack_zip(&archive(["unused.db", "etc/a.conf"]), use_of).expect("it fits");
        assert_eq!(files.keys().collect::<Vec<_>>(), ["a.conf"]);
    }

    #[test]
    fn a_file_that_is_larger_than_it_states_is_refused() {
        let mut unpacker = Unpacker { texts_left: 100, ..Unpacker::new(use_of) };
        assert!(unpacker.add("a.conf", 1, io::repeat(0)).is_err_and(|why| why.to_string().contains("unpacks to more")));
    }

    #[test]
    fn a_large_tar_archive_is_refused_before_it_is_decompressed() {
        let refusal = unpack_tar(&tar_of([("a.conf", 0), ("unused.db", MAX_TAR)]), use_of)
            .expect_err("it is too large")
            .to_string();
        assert!(refusal.starts_with("the archive unpacks to more than 256 MiB"), "{refusal}");
    }

    #[test]
    fn archives_with_too_many_entries_are_refused() {
        let files: Vec<(String, &[u8])> = (0..=MAX_ENTRIES).map(|number| (number.to_string(), &b""[..])).collect();
        let tar = tar_of(std::iter::repeat_n(("unused", 0), MAX_ENTRIES + 1));
        for result in [unpack_zip(&zip_of(&files), use_of), unpack_tar(&tar, use_of)] {
            assert!(result.is_err_and(|why| why.to_string().contains("more than 10000 entries")));
        }
    }
}
