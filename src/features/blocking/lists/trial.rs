//! A dry run: reads a list once and reports how it would be converted.

use anyhow::Context;

use super::convert::{ConvertedList, convert};
use super::download::{MAX_BYTES, download};
use super::services::selected;
use crate::blocking::ListPurpose;
use crate::named_file;
use crate::text::plural;
use crate::zone::Name;

/// Reads a list from a URL or a file. Returns its summary, and the skipped or narrowed lines with the reasons. Blocks.
pub(crate) fn try_list(source: &str) -> anyhow::Result<String> {
    let text = if source.starts_with("http://") || source.starts_with("https://") {
        // A server can answer an unconditional request with status 304.
        download(source, None, false)?.context("the server sent nothing")?.text
    } else {
        named_file::read(source.as_ref(), MAX_BYTES)?
    };
    let origin: Name = "trial.list.".parse().expect("a name");
    let ConvertedList { rules, read, left_out, narrowed, .. } =
        convert(&origin, selected(source, text)?, ListPurpose::Block, &[], true)?;
    let mut report = format!("{}: {read}\n", plural(rules, "rule"));
    let lines = left_out.lines.iter().chain(&narrowed.lines);
    report.extend(lines.map(|line| format!("  {}: {}\n", line.text, line.reason)));
    let unlisted = left_out.count - left_out.lines.len();
    if unlisted > 0 {
        report += &format!("and {unlisted} more\n");
    }
    Ok(report)
}
