//! A dry run: reads a list once and reports how it would be converted.

use std::io;

use super::convert::{ConvertError, ConvertedList, convert};
use super::download::{DownloadError, MAX_BYTES, download};
use super::services::{RegistryError, selected};
use crate::blocking::ListPurpose;
use crate::named_file;
use crate::zone::Name;

/// The result of a dry run of a list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ListTrial {
    /// The number of its rules.
    pub(crate) rules: usize,
    /// Its format, and a summary of skipped lines.
    pub(crate) read: String,
    /// The skipped or narrowed lines or records, each with the reason.
    pub(crate) left_out: Vec<String>,
    /// The number of skipped lines beyond those listed.
    pub(crate) untold: usize,
}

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
    /// The content is not a list.
    #[error(transparent)]
    Convert(#[from] ConvertError),
}

/// Reads a list from a URL or a file. Blocks.
pub(crate) fn try_list(source: &str) -> Result<ListTrial, TrialError> {
    let text = if source.starts_with("http://") || source.starts_with("https://") {
        download(source, None, false)?.ok_or(TrialError::NotModified)?.text
    } else {
        named_file::read(source.as_ref(), MAX_BYTES)?
    };
    let origin: Name = "trial.list.".parse().expect("a name");
    let ConvertedList { rules, read, left_out, narrowed, .. } =
        convert(&origin, selected(source, text)?, ListPurpose::Block, &[], true)?;
    let untold = left_out.count - left_out.lines.len();
    let left_out =
        left_out.lines.iter().chain(&narrowed.lines).map(|line| format!("{}: {}", line.text, line.reason)).collect();
    Ok(ListTrial { rules, read, left_out, untold })
}
