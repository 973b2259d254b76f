//! Zone files on the command line.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};
use grapevine_control::cli::{CommandFailure, Exit, eprint};
use grapevine_dns::master::stated_view;
use grapevine_dns::zone::{Name, ViewName};
use grapevine_io::files::{MAX_FILE_BYTES, has_soa, list, origin_of, read_text, stated_origin, view_of_directory};
use grapevine_io::named_file;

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
    /// The view that the files belong to [default: the view that their directory is named after, or that `zone show` wrote into them]
    #[arg(long)]
    view: Option<ViewName>,
}

impl ZoneFileArgs {
    /// The files, each with its origin or the reason why it has none. `views` are those whose directories have overlays.
    pub(crate) fn expand(
        &self,
        views: &BTreeSet<ViewName>,
    ) -> Result<Vec<(PathBuf, anyhow::Result<Name>)>, CommandFailure> {
        let (origin, paths) = origin_first(&self.files).unwrap_or((self.origin.clone(), &self.files));
        if origin.is_some() && self.origin.as_ref().is_some_and(|stated| origin.as_ref() != Some(stated)) {
            return Err(CommandFailure::say(
                Exit::Usage,
                "two origins are given: one before the file and one with --origin",
            ));
        }
        let files = expand(paths, views)?;
        if origin.is_some() && files.len() > 1 {
            return Err(CommandFailure::say(
                Exit::Usage,
                "--origin is for one file; the names of several give their origins",
            ));
        }
        let origin_of = |path: &Path| -> anyhow::Result<Name> {
            let origin = origin.clone().map_or_else(|| origin_by_name(path), Ok)?;
            let of_directory = directory_of(path).and_then(|directory| view_of_directory(&directory, views));
            let view = origin.view().or(self.view.clone()).or(of_directory).or_else(|| view_by_comment(path));
            Ok(origin.without_view().in_view(view.as_ref())?)
        };
        Ok(files.iter().map(|path| (path.clone(), origin_of(path))).collect())
    }

    /// The views as far as the files alone show them: subdirectories with a file without an SOA record, named like one above.
    pub(crate) fn apparent_views(&self) -> BTreeSet<ViewName> {
        let children =
            |directory: &Path| fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
        let is_overlay = |file: &PathBuf| {
            let base = directory_of(file).zip(file.file_name()).map(|(directory, name)| directory.with_file_name(name));
            base.is_some_and(|base| base.is_file() && has_soa(&base)) && !has_soa(file)
        };
        let near = self.files.iter().flat_map(|path| children(path).chain([path.clone()]));
        let overlays = near.flat_map(|path| children(&path).chain([path])).filter(is_overlay);
        overlays.filter_map(|file| possible_view(&file)).collect()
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

/// The view of an exported overlay. A pipe can be read only once, so it needs `--view`.
fn view_by_comment(path: &Path) -> Option<ViewName> {
    const HEAD_BYTES: u64 = 4096;
    let mut head = Vec::new();
    path.is_file().then(|| fs::File::open(path)?.take(HEAD_BYTES).read_to_end(&mut head))?.ok()?;
    // After records, the comment does not describe the whole file. The parser refuses that.
    let mut comments = head.split(|byte| *byte == b'\n').take_while(|line| line.starts_with(b";"));
    comments.find_map(stated_view).map(|(view, _)| view)
}

/// The view that a file belongs to by its directory, if there is such a view.
pub(crate) fn possible_view(file: &Path) -> Option<ViewName> {
    directory_of(file)?.file_name()?.to_str()?.parse().ok()
}

fn directory_of(file: &Path) -> Option<PathBuf> {
    let directory = std::path::absolute(file).ok().filter(|_| !is_stdin(file))?.parent()?.to_owned();
    if directory.ends_with("..") { directory.canonicalize().ok() } else { Some(directory) }
}

fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// The text of a file to check. Unlike an included file it can be a pipe.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    if is_stdin(path) { named_file::read_stdin(MAX_FILE_BYTES) } else { named_file::read(path, MAX_FILE_BYTES) }
}

/// Replaces each directory by its zone files.
fn expand(paths: &[PathBuf], views: &BTreeSet<ViewName>) -> Result<Vec<PathBuf>, CommandFailure> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let listing = list(path, views).map_err(|error| {
            CommandFailure::say(Exit::No, format_args!("cannot read the directory {}: {error}", path.display()))
        })?;
        for (path, why) in &listing.ignored {
            eprint(&format!("{}: ignored: {why}\n", path.display()));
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
pub fn include(path: &str) -> Result<Vec<u8>, String> {
    read_text(Path::new(path)).map_err(|error| error.to_string())
}

/// The zone of a file, according to the file's name.
pub fn origin_by_name(path: &Path) -> anyhow::Result<Name> {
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
