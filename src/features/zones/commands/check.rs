//! `grapevine zone check`: reads master files as a daemon would and reports all errors in them.

use std::path::{Path, PathBuf};

use grapevine_control::cli::{CommandFailure, Exit, JsonArgs};
use grapevine_dns::master::{Diagnostic, Level, ZoneFile};
use grapevine_dns::text::plural;
use grapevine_dns::zone::Name;
use serde::Serialize;

use super::files::{ZoneFileArgs, include, read};

/// Checks zone files offline, and reports all errors
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneCheckArgs {
    #[command(flatten)]
    files: ZoneFileArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// The result for one file.
#[derive(Default, Serialize)]
struct Checked {
    path: PathBuf,
    ok: bool,
    origin: Option<Name>,
    serial: Option<u32>,
    records: Option<usize>,
    /// The reason why the file could not be read at all.
    unreadable: Option<String>,
    diagnostics: Vec<Diagnostic>,
}

pub(crate) fn run(args: &ZoneCheckArgs) -> Result<Exit, CommandFailure> {
    let files = args.files.expand(&args.files.apparent_views())?;
    let checked: Vec<Checked> = files.into_iter().map(|(path, origin)| check(&path, origin)).collect();
    args.json.print(&checked, || checked.iter().map(render).collect::<String>())?;
    Ok(if checked.iter().all(|file| file.ok) { Exit::Ok } else { Exit::No })
}

fn check(path: &Path, origin: anyhow::Result<Name>) -> Checked {
    let mut checked = Checked { path: path.to_owned(), ..Checked::default() };
    let origin = match origin {
        Ok(origin) => origin,
        Err(reason) => return Checked { unreadable: Some(reason.to_string()), ..checked },
    };
    checked.origin = Some(origin.clone());
    let text = match read(path) {
        Ok(text) => text,
        Err(error) => return Checked { unreadable: Some(format!("cannot read it: {error}")), ..checked },
    };
    match ZoneFile::parse(&path.to_string_lossy(), &text, &origin, &mut include) {
        Ok(file) => {
            checked.ok = file.warnings().iter().all(|found| found.level != Level::Fault);
            if checked.ok {
                checked.serial = Some(file.zone().soa().serial);
                checked.records = Some(file.zone().written_count());
            }
            checked.diagnostics = file.warnings().to_vec();
        }
        Err(diagnostics) => checked.diagnostics = diagnostics,
    }
    checked
}

fn render(file: &Checked) -> String {
    let text: String = file.diagnostics.iter().map(|found| format!("{}\n", found.with_source())).collect();
    let count = |level| file.diagnostics.iter().filter(|found| found.level == level).count();
    let (errors, warnings) = (count(Level::Error) + count(Level::Fault), count(Level::Warning));
    let path = file.path.display();
    let line = match (&file.unreadable, &file.origin, file.serial, file.records) {
        (None, Some(origin), Some(serial), Some(records)) => {
            let warned = if warnings > 0 { format!(", {}", plural(warnings, "warning")) } else { String::new() };
            format!("{path}: ok: {origin} serial {serial}, {}{warned}", plural(records, "record"))
        }
        (Some(reason), ..) => format!("{path}: error: {reason}"),
        _ if warnings > 0 => format!("{path}: {}, {}", plural(errors, "error"), plural(warnings, "warning")),
        _ => format!("{path}: {}", plural(errors, "error")),
    };
    format!("{text}{line}\n")
}
