//! Zone files on the command line.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{anyhow, bail};

use crate::cli::{CommandFailure, Exit};
use crate::files::{MAX_FILE_BYTES, list, origin_of, read_text, stated_origin};
use crate::named_file;
use crate::zone::Name;

/// The zone files.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneFileArgs {
    /// The files; a directory stands for its *.zone files, and - for standard input. One file can follow its origin, as
    /// with named-checkzone and nsd-checkzone
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The zone's origin [default: from the file's name, <origin>.zone]
    #[arg(long, value_name = "NAME")]
    origin: Option<Name>,
}

impl ZoneFileArgs {
    /// The origin, if one is given, and the files.
    pub(crate) fn expand(&self) -> Result<(Option<Name>, Vec<PathBuf>), CommandFailure> {
        let (origin, paths) = origin_first(&self.files).unwrap_or((self.origin.clone(), &self.files));
        if origin.is_some() && self.origin.as_ref().is_some_and(|stated| origin.as_ref() != Some(stated)) {
            return Err(CommandFailure::say(
                Exit::Usage,
                "two origins are given: one before the file and one with --origin",
            ));
        }
        let files = expand(paths)?;
        if origin.is_some() && files.len() > 1 {
            return Err(CommandFailure::say(
                Exit::Usage,
                "--origin is for one file; the names of several give their origins",
            ));
        }
        Ok((origin, files))
    }
}

/// `ORIGIN FILE`, the form of other checkers. The first argument is a name and not a file, and the second is a file.
fn origin_first(paths: &[PathBuf]) -> Option<(Option<Name>, &[PathBuf])> {
    let [first, file] = paths else { return None };
    let is_file = is_stdin(file) || fs::metadata(file).is_ok_and(|metadata| !metadata.is_dir());
    let is_missing = first.extension().is_some_and(|end| end == "zone");
    // `.` is also the current directory, and many files are named after their zones. Nobody names a file twice.
    let is_there = first.exists() && first.as_os_str() != "." && first != file;
    if !is_file || is_there || is_stdin(first) || is_missing {
        return None;
    }
    let text = first.to_str()?;
    let origin = text.parse().ok()?;
    Some((Some(origin), std::slice::from_ref(&paths[1])))
}

fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// The text of a file to check. Unlike an included file it can be a pipe.
pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    if is_stdin(path) { named_file::read_stdin(MAX_FILE_BYTES) } else { named_file::read(path, MAX_FILE_BYTES) }
}

/// Replaces each directory by its zone files.
fn expand(paths: &[PathBuf]) -> Result<Vec<PathBuf>, CommandFailure> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let listing = list(path).map_err(|error| {
            CommandFailure::say(Exit::No, format_args!("cannot read the directory {}: {error}", path.display()))
        })?;
        for (path, why) in &listing.ignored {
            eprintln!("{}: ignored: {why}", path.display());
        }
        if listing.files.is_empty() {
            let message = format!("{} has no zone files, which are named as example.org.zone is", path.display());
            return Err(CommandFailure::say(Exit::No, message));
        }
        let mut found: Vec<PathBuf> = listing.files.into_values().collect();
        found.sort();
        files.append(&mut found);
    }
    Ok(files)
}

/// The text of an included file.
pub(crate) fn include(path: &str) -> Result<Vec<u8>, String> {
    read_text(Path::new(path)).map_err(|error| error.to_string())
}

/// The zone of a file, according to the file's name.
pub(crate) fn origin_by_name(path: &Path) -> anyhow::Result<Name> {
    let advice = "name it <origin>.zone, or give --origin NAME";
    if is_stdin(path) {
        bail!("standard input has no name: give --origin NAME");
    }
    match origin_of(path) {
        Some(Ok(origin)) => Ok(origin),
        Some(Err(reason)) => bail!("{reason}, or give --origin NAME"),
        None => {
            stated_origin(path).ok_or_else(|| anyhow!("neither its name nor its SOA record gives an origin: {advice}"))
        }
    }
}
