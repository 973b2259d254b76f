//! A dry run: reads a list once and reports how it would be converted.

use std::io;

use super::download::{DownloadError, download};
use super::services::{RegistryError, selected};
use super::unpack::{UnpackError, list_text};
use crate::blocking::ListPurpose;
use crate::blocklist::{ConvertError, ConvertedList, MAX_LIST_BYTES, convert};
use crate::named_file;
use crate::text::plural;
use crate::zone::Name;

/// Why a source cannot be read as a list.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TrialError {
    /// The download has failed.
    #[error(transparent)]
    Download(#[from] DownloadError),
    /// The server answered an unconditional request with status 304.
    #[error("the server sent nothing")]
    NotModified,
    /// The file cannot be read.
    #[error(transparent)]
    File(#[from] io::Error),
    /// It is a content filter, and the registry has no rules for it.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// It cannot be unpacked.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
    /// The content is not a list.
    #[error(transparent)]
    Convert(#[from] ConvertError),
}

/// Reads a list from a URL or a file. Returns its summary, and the skipped or narrowed lines with the reasons. Blocks.
pub(crate) fn try_list(source: &str) -> Result<String, TrialError> {
    let text = if source.starts_with("http://") || source.starts_with("https://") {
        download(source, None, false)?.ok_or(TrialError::NotModified)?.text
    } else {
        named_file::read(source.as_ref(), MAX_LIST_BYTES)?
    };
    let origin: Name = "trial.list.".parse().expect("a name");
    let ConvertedList { rules, read, left_out, narrowed, .. } =
        convert(&origin, list_text(selected(source, text)?)?, ListPurpose::Block, &[], true)?;
    let mut report = format!("{}: {read}\n", plural(rules, "rule"));
    let lines = left_out.lines.iter().chain(&narrowed.lines);
    report.extend(lines.map(|line| format!("  {}: {}\n", line.text, line.reason)));
    let unlisted = left_out.count - left_out.lines.len();
    if unlisted > 0 {
        report += &format!("and {unlisted} more\n");
    }
    Ok(report)
}
