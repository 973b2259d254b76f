//! A dry run: reads a list once and reports how it would be converted.

use grapevine_configuration::blocking::ListPurpose;
use grapevine_dns::text::plural;
use grapevine_dns::zone::Name;
use grapevine_io::named_file;

use super::download::download;
use super::reading::RefreshError;
use super::services::selected;
use super::unpack::list_text;
use crate::blocking::formats::{ConvertedList, MAX_LIST_BYTES, convert};

/// Reads a list from a URL or a file. Returns its summary, and the skipped or narrowed lines with the reasons. Blocks.
pub(crate) fn try_list(source: &str) -> Result<String, RefreshError> {
    let text = if source.starts_with("http://") || source.starts_with("https://") {
        download(source, None, false)?.ok_or(RefreshError::NotModified)?.text
    } else {
        named_file::read(source.as_ref(), MAX_LIST_BYTES).map_err(RefreshError::TrialFile)?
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
