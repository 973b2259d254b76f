//! Finds the files that a configuration refers to. They are at their original paths, or were copied with it.

use std::path::{Component, Path, PathBuf};

use grapevine_dns::text::text_of;
use grapevine_io::named_file::read_soon;

use super::report::Report;

/// The limits for all included files together. They also end a cycle of includes.
const MAX_FILES: usize = 10_000;
const MAX_BYTES: u64 = 256 << 20;
/// The deepest nesting of includes.
pub(super) const MAX_DEPTH: usize = 16;

/// A file of the configuration.
#[derive(Debug)]
pub(super) struct ConfigFile {
    /// Its path for the report.
    pub(super) name: String,
    pub(super) text: String,
}

/// Reads included files. The default is for a backup or an upload, whose lines must not read files of this machine.
#[derive(Debug, Default)]
pub(super) struct Includes {
    main: Option<PathBuf>,
    files: usize,
    bytes: u64,
}

impl Includes {
    pub(super) fn beside(main: &Path) -> Includes {
        Includes { main: std::path::absolute(main).ok(), ..Includes::default() }
    }

    pub(super) fn reads_files(&self) -> bool {
        self.main.is_some()
    }

    /// The path of a file or directory with this name beside the main file, if there is one.
    pub(super) fn sibling(&self, name: &str) -> Option<String> {
        let path = self.main.as_ref()?.with_file_name(name);
        path.exists().then(|| path.to_string_lossy().into_owned())
    }

    /// Reads a file, the matches of a pattern, or the wanted files of a directory. Failures are reported.
    pub(super) fn read(
        &mut self,
        named: &str,
        is_wanted: &dyn Fn(&str) -> bool,
        report: &mut Report,
    ) -> Vec<ConfigFile> {
        let Some(main) = self.main.clone() else {
            report.lose("that file did not come with it; import it separately");
            return Vec::new();
        };
        let (base, mut files) = (main.parent().unwrap_or(&main), Vec::new());
        let Some(paths) = locate(&main, Path::new(named), is_wanted, report) else {
            report.lose(
                "the files are not here; copy them beside the main file, in a directory of the same \
                 name, and repeat the import",
            );
            return files;
        };
        for path in paths.into_iter().filter(|path| *path != main) {
            self.files += 1;
            if self.files > MAX_FILES || self.bytes >= MAX_BYTES {
                report.lose(format!("an import reads at most {MAX_FILES} files and {} MiB", MAX_BYTES >> 20));
                break;
            }
            let name = path.trim_prefix(base).display().to_string();
            match read_soon(&path, MAX_BYTES - self.bytes) {
                Ok(bytes) => {
                    self.bytes += bytes.len() as u64;
                    files.push(ConfigFile { name, text: text_of(&bytes) });
                }
                Err(error) => report.lose(format!("{name} cannot be read: {error}")),
            }
        }
        files
    }
}

/// The files at the original path, or their copies. If the main file was copied out of `/etc`, the files there are
/// probably not those of the old server.
fn locate(main: &Path, named: &Path, is_wanted: &dyn Fn(&str) -> bool, report: &mut Report) -> Option<Vec<PathBuf>> {
    let is_system = |path: &Path| path.starts_with("/etc") || path.starts_with("/usr/local/etc");
    let is_foreign = is_system(named) && !is_system(main);
    let original = named.is_absolute().then(|| files_at(named, is_wanted)).flatten();
    match (original, copies(main, named, is_wanted)) {
        (None, copies) => copies,
        (_, Some(copies)) if is_foreign => Some(copies),
        (original, copies) => {
            if is_foreign || copies.is_some() && copies != original {
                report.note("the files at this path on this machine were read; change the path if you meant others");
            }
            original
        }
    }
}

fn copies(main: &Path, named: &Path, is_wanted: &dyn Fn(&str) -> bool) -> Option<Vec<PathBuf>> {
    let base = main.parent()?;
    let parts = Vec::from_iter(named.components().filter(|part| matches!(part, Component::Normal(_))));
    let is_pattern = parts.last()?.as_os_str().to_string_lossy().contains(['*', '?', '[']);
    let written = Some(base.join(named)).filter(|path| path.starts_with(base));
    // The main file can be in a copy of the old machine's whole tree.
    let in_tree =
        base.ancestors().filter(|root| root.parent().is_some()).map(|root| root.join(PathBuf::from_iter(&parts)));
    // Without its directory, a pattern would match unrelated files.
    let beside = (1..parts.len() - usize::from(is_pattern)).map(|start| base.join(PathBuf::from_iter(&parts[start..])));
    let directory = named.parent().and_then(Path::file_name);
    let is_same_directory = is_pattern && [base.file_name(), main.file_stem()].contains(&directory);
    let last = is_same_directory.then(|| base.join(parts[parts.len() - 1]));
    let candidates = written.into_iter().chain(in_tree).chain(beside).chain(last);
    candidates.filter(|path| path != main).find_map(|path| files_at(&path, is_wanted))
}

fn files_at(path: &Path, is_wanted: &dyn Fn(&str) -> bool) -> Option<Vec<PathBuf>> {
    let mut paths: Vec<PathBuf> = if path.is_dir() {
        // Editors leave such files behind, and dnsmasq skips them.
        let is_leftover =
            |name: &str| name.starts_with('.') || name.ends_with('~') || name.starts_with('#') && name.ends_with('#');
        let entries = path.read_dir().ok()?.flatten();
        let wanted =
            entries.filter(|it| it.file_name().to_str().is_some_and(|name| !is_leftover(name) && is_wanted(name)));
        wanted.map(|it| it.path()).collect()
    } else if path.exists() {
        vec![path.to_owned()]
    } else {
        let options = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
        Some(Vec::from_iter(glob::glob_with(path.to_str()?, options).ok()?.flatten()))
            .filter(|found| !found.is_empty())?
    };
    paths.retain(|path| path.is_file());
    paths.sort();
    Some(paths)
}
