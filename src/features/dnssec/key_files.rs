//! Reads the private keys of a zone that another server signs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use grapevine_control::cli::{CommandFailure, Exit};
use grapevine_dns::text::text_of;
use grapevine_dns::zone::Name;
use grapevine_io::named_file;

use super::handlers::SignZone;

/// The files that BIND keeps beside a private key: the public record, and the key state.
const BESIDE: [&str; 2] = ["key", "state"];
/// The maximum size of a key file. RSA keys take a few KiB.
const MAX_KEY_FILE: u64 = 64 << 10;

/// A request with the keys in these files, and with those of the zone in these directories.
pub fn read_keys<'p>(zone: &Name, paths: impl IntoIterator<Item = &'p PathBuf>) -> Result<SignZone, CommandFailure> {
    let mut private = Vec::new();
    for path in paths {
        let found = if path.is_dir() { in_directory(zone, path)? } else { vec![private_of(path)?] };
        private.extend(found);
    }
    let mut read = SignZone::default();
    for path in private {
        let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
        if read.key_names.contains(&name) {
            continue;
        }
        if let Some(other) = zone_of_key(&path).filter(|other| other != zone) {
            return Err(usage(format!(
                "{} is a key of {other}, and not of {zone}; `--key DIRECTORY` takes only those of the zone",
                path.display()
            )));
        }
        let text =
            named_file::read(&path, MAX_KEY_FILE).map_err(|error| usage(format!("{}: {error}", path.display())))?;
        let beside = BESIDE.iter().filter(|_| ends_in(&path, "private"));
        let beside = beside.filter_map(|end| named_file::read(&path.with_extension(end), MAX_KEY_FILE).ok());
        let beside = beside.map(|bytes| text_of(&bytes).to_string());
        let texts: Vec<String> = [text_of(&text).to_string()].into_iter().chain(beside).collect();
        read.keys.push(texts.join("\n"));
        read.key_names.push(name);
    }
    Ok(read)
}

/// The private keys of a zone in a directory. Knot's file names do not contain the zone.
fn in_directory(zone: &Name, directory: &Path) -> Result<Vec<PathBuf>, CommandFailure> {
    let files = files_in(directory).map_err(|error| usage(format!("{}: {error}", directory.display())))?;
    let pem = || Vec::from_iter(files.iter().filter(|path| ends_in(path, "pem")).cloned());
    let found = by_zone(&files).remove(zone).unwrap_or_else(pem);
    if found.is_empty() {
        return Err(usage(format!(
            "{} has no private key of {zone}: their files are called K{zone}+013+12345.private, or end in .pem",
            directory.display()
        )));
    }
    Ok(found)
}

/// BIND's private keys in a directory, by zone. There are none if it cannot be read.
pub fn keys_by_zone(directory: &Path) -> BTreeMap<Name, Vec<PathBuf>> {
    by_zone(&files_in(directory).unwrap_or_default())
}

fn by_zone(files: &[PathBuf]) -> BTreeMap<Name, Vec<PathBuf>> {
    let mut found = BTreeMap::<Name, Vec<PathBuf>>::new();
    for path in files.iter().filter(|path| ends_in(path, "private")) {
        if let Some(zone) = zone_of_key(path) {
            found.entry(zone).or_default().push(path.clone());
        }
    }
    found
}

fn files_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    files.sort();
    Ok(files)
}

fn ends_in(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|own| own == extension)
}

/// The private key that a file belongs to: a shell's `K*` also matches the files beside it.
fn private_of(path: &Path) -> Result<PathBuf, CommandFailure> {
    if !BESIDE.iter().any(|end| ends_in(path, end)) || zone_of_key(path).is_none() {
        return Ok(path.to_owned());
    }
    let private = path.with_extension("private");
    if private.is_file() {
        return Ok(private);
    }
    Err(usage(format!("{} has no secret, and {} does not exist; give that file", path.display(), private.display())))
}

/// The zone in the name of a key file, such as `Kcorp.example.+013+12345.private`.
fn zone_of_key(path: &Path) -> Option<Name> {
    let (zone, _) = path.file_name()?.to_str()?.strip_prefix('K')?.split_once("+0")?;
    // BIND writes a slash as `%2F`.
    percent_encoding::percent_decode_str(zone).decode_utf8().ok()?.parse().ok()
}

fn usage(message: String) -> CommandFailure {
    CommandFailure::say(Exit::Usage, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_key_file_has_its_zone() {
        let zone = |file: &str| zone_of_key(Path::new(file)).map(|zone| zone.to_string());
        assert_eq!(zone("keys/Kcorp.example.+013+12345.private").as_deref(), Some("corp.example."));
        assert_eq!(zone("K0%2F25.2.0.192.in-addr.arpa.+013+1.private").as_deref(), Some("0/25.2.0.192.in-addr.arpa."));
        assert_eq!((zone("exported"), zone("K.private")), (None, None));
    }

    #[test]
    fn a_directory_and_all_its_files_stand_for_the_private_keys_of_the_zone() {
        let directory = tempfile::tempdir().expect("a directory");
        let save = |name: &str| {
            let path = directory.path().join(name);
            fs::write(&path, name).expect("the directory is ours");
            path
        };
        let of_zone = ["key", "private", "state"].map(|end| save(&format!("Kcorp.example.+013+00001.{end}")));
        let public = save("Kcorp.example.+013+00002.key");
        let other = save("Kother.example.+013+00003.private");
        let zone: Name = "corp.example.".parse().expect("a name");
        let whole = [directory.path().to_owned()];
        for given in [&of_zone[..], &whole] {
            let read = read_keys(&zone, given).expect("they are keys");
            assert_eq!(read.key_names, ["Kcorp.example.+013+00001.private"]);
            let text = &read.keys[0];
            assert!(text.find(".private") < text.find(".key") && text.find(".key") < text.find(".state"), "{text}");
        }
        let refused = |path: &PathBuf| read_keys(&zone, [path]).expect_err("it cannot be used").to_string();
        assert!(refused(&public).contains("00002.private does not exist"));
        assert!(refused(&other).contains("is a key of other.example."));
        let unknown = read_keys(&"test.".parse().expect("a name"), &whole).expect_err("it has none");
        assert!(unknown.to_string().contains("Ktest.+013+"), "{unknown}");
    }
}
