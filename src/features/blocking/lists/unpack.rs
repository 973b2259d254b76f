//! Unpacks lists in gzip, tar, or both.

use std::borrow::Cow;
use std::io::{self, Read};

use flate2::bufread::GzDecoder;
use grapevine_dns::text::{into_text, is_utf16};
use tar::Archive;

use crate::blocking::formats::MAX_LIST_BYTES;

/// The name of the domain file in SquidGuard archives, such as those of the University of Toulouse. The other files
/// hold URLs and notes.
const DOMAINS: &str = "domains";
/// The maximum number of archive files listed in an error message.
const MAX_NAMED: usize = 3;
/// The start of a gzip member (RFC 1952 §2.3.1).
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
/// The offset of `ustar` in a tar archive.
const TAR_MAGIC_AT: usize = 257;

/// Why a compressed or archived list cannot be unpacked.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnpackError {
    /// It is damaged.
    #[error("it cannot be unpacked; details: {0}")]
    Damaged(#[from] io::Error),
    /// It is not a text.
    #[error(
        "it is no text, and not packed with gzip or tar: give the URL of the list itself, or unpack it and add the file with \
         `grapevine blocklist add NAME FILE`"
    )]
    Binary,
    /// It exceeds the size limit.
    #[error("unpacked it is too long")]
    TooLong,
    /// It is an archive without files.
    #[error("it is an archive without files")]
    Empty,
    /// It is an archive with several files, of which these are the first.
    #[error(
        "it is an archive with several files: unpack it, and add those that you want with `grapevine blocklist add \
         NAME FILE`; details: it has {0}"
    )]
    SeveralFiles(String),
}

/// Decompresses all members of a gzip file. Like gzip, it ignores what follows the last one, such as the padding of bsdtar,
/// at which `MultiGzDecoder` fails.
pub struct Gunzip<'b>(GzDecoder<&'b [u8]>);

impl<'b> Gunzip<'b> {
    /// Reads these compressed bytes.
    pub fn new(bytes: &'b [u8]) -> Gunzip<'b> {
        Gunzip(GzDecoder::new(bytes))
    }
}

impl Read for Gunzip<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let (count, rest) = (self.0.read(buffer)?, *self.0.get_ref());
            if count > 0 || buffer.is_empty() || !rest.starts_with(&GZIP_MAGIC) {
                return Ok(count);
            }
            self.0.reset(rest);
        }
    }
}

/// The text of a download. The usual one is not copied.
pub(super) fn list_text(bytes: Vec<u8>) -> Result<String, UnpackError> {
    Ok(into_text(match unpacked(&bytes)? {
        Cow::Owned(unpacked) => unpacked,
        Cow::Borrowed(_) => bytes,
    }))
}

fn unpacked(bytes: &[u8]) -> Result<Cow<'_, [u8]>, UnpackError> {
    let list = if bytes.starts_with(&GZIP_MAGIC) { Cow::Owned(decompressed(bytes)?) } else { Cow::Borrowed(bytes) };
    let is_tar = list.get(TAR_MAGIC_AT..).is_some_and(|rest| rest.starts_with(b"ustar"));
    let list = if is_tar { Cow::Owned(only_list(&list)?) } else { list };
    if !is_utf16(&list) && list.contains(&0) { Err(UnpackError::Binary) } else { Ok(list) }
}

fn decompressed(bytes: &[u8]) -> Result<Vec<u8>, UnpackError> {
    let mut list = Vec::new();
    Gunzip::new(bytes).take(MAX_LIST_BYTES + 1).read_to_end(&mut list)?;
    if list.len() as u64 > MAX_LIST_BYTES { Err(UnpackError::TooLong) } else { Ok(list) }
}

/// The list in a tar archive. If there are several, they are for different purposes, and a user has to choose.
fn only_list(archive: &[u8]) -> Result<Vec<u8>, UnpackError> {
    let (mut others, mut lists) = (Vec::new(), Vec::new());
    for file in Archive::new(archive).entries()? {
        let mut file = file?;
        if !file.header().entry_type().is_file() {
            continue;
        }
        let path = file.path()?.into_owned();
        let mut text = Vec::new();
        file.read_to_end(&mut text)?;
        let files = if path.ends_with(DOMAINS) { &mut lists } else { &mut others };
        files.push((path.display().to_string(), text));
    }
    let mut files = if lists.is_empty() { others } else { lists };
    if files.len() > 1 {
        let named: Vec<&str> = files.iter().take(MAX_NAMED).map(|(path, _)| path.as_str()).collect();
        let more = if files.len() > MAX_NAMED { ", …" } else { "" };
        return Err(UnpackError::SeveralFiles(named.join(", ") + more));
    }
    files.pop().map(|(_, text)| text).ok_or(UnpackError::Empty)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;
    use grapevine_configuration::blocking::ListPurpose;

    use super::*;
    use crate::blocking::formats::convert;

    fn archive(files: &[(&str, &str)]) -> Vec<u8> {
        let mut archive = tar::Builder::new(Vec::new());
        for (path, text) in files {
            let mut header = tar::Header::new_ustar();
            header.set_size(text.len() as u64);
            archive.append_data(&mut header, path, text.as_bytes()).expect("a vector takes all");
        }
        archive.into_inner().expect("a vector takes all")
    }

    fn compressed(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).expect("a vector takes all");
        encoder.finish().expect("a vector takes all")
    }

    #[test]
    fn padding_after_the_last_gzip_member_is_ignored_and_a_member_that_is_cut_off_is_not() {
        let (first, second) = (compressed(b"first.example\n"), compressed(b"second.example\n"));
        let padded = [&first[..], &second, &[0; 512]].concat();
        assert_eq!(unpacked(&padded).ok().as_deref(), Some(&b"first.example\nsecond.example\n"[..]));
        for length in 2..second.len() {
            assert!(unpacked(&[&first[..], &second[..length]].concat()).is_err(), "{length}");
        }
    }

    #[test]
    fn packed_lists_and_those_of_windows_are_read() {
        let text = "# ads\r\n0.0.0.0 ads.example\r\n";
        let wide: Vec<u8> = "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
        let (copied, packed) = (text.replace(' ', "\u{a0}").into_bytes(), compressed(text.as_bytes()));
        let parts = [compressed(b"# more\n"), packed.clone()].concat();
        for bytes in [text.as_bytes().to_vec(), copied, wide, packed, parts] {
            let (origin, text) = ("ads.list.".parse().expect("a name"), list_text(bytes).expect("a text"));
            assert_eq!(convert(&origin, text, ListPurpose::Block, &[], true).expect("a zone").zone.record_count(), 3);
        }
    }

    #[test]
    fn a_packed_list_is_read_whole_or_refused_with_its_kind() {
        let text = "first.example\nsecond.example\n";
        for list in [
            text.as_bytes().to_vec(),
            compressed(text.as_bytes()),
            archive(&[("list.txt", text)]),
            compressed(&archive(&[
                ("games/domains", text),
                ("games/urls", "x.example/games"),
                ("games/usage", "black"),
            ])),
        ] {
            assert_eq!(unpacked(&list).ok().as_deref(), Some(text.as_bytes()));
        }
        let several = archive(&[("BL/ads/domains", text), ("BL/games/domains", text), ("BL/COPYRIGHT", "")]);
        for (list, reason) in [
            (&several[..], "it has BL/ads/domains, BL/games/domains"),
            (b"PK\x03\x04\x14\0", "it is no text"),
            (&compressed(b"\xfd7zXZ\0\0"), "it is no text"),
        ] {
            assert!(unpacked(list).is_err_and(|why| why.to_string().contains(reason)), "{reason}");
        }
    }
}
