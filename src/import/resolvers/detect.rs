//! Detects which product a file is from.

use std::path::Path;

use grapevine_dns::master::{ZoneFile, render};
use grapevine_dns::text::text_of;
use grapevine_features::history::DeclareOne;
use grapevine_features::zones::{include, origin_by_name};

use super::error::ImportError;
use super::imported::Imported;
use super::includes::{ConfigFile, Includes};
use super::pihole::Backup;
use super::{adguard, dnsmasq, technitium, unbound};

/// Reads a file with the reader of its product.
pub(super) fn read(path: &Path, bytes: &[u8], includes: &mut Includes) -> Result<Imported, ImportError> {
    match bytes {
        [b'P', b'K', 3 | 5, ..] => return Ok(Backup::of_zip(bytes)?.imported()?),
        [0x1f, 0x8b, ..] => return Ok(Backup::of_tar(bytes)?.imported()?),
        _ => {}
    }
    let file =
        ConfigFile { name: path.file_name().unwrap_or_default().to_string_lossy().into_owned(), text: text_of(bytes) };
    let lines = || file.text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    if lines().next().is_some_and(|first| first.starts_with('{')) {
        return technitium::read(&file.text);
    }
    for (name, starts) in
        [("pihole.toml", ["[dns]", "[dns."]), ("setupVars.conf", ["PIHOLE_DNS_", "PIHOLE_INTERFACE="])]
    {
        if lines().any(|line| starts.iter().any(|start| line.starts_with(start))) {
            return Ok(Backup::of_file(name, bytes)?.imported()?);
        }
    }
    if lines().any(|line| line.starts_with("schema_version:") || line.starts_with("dns:")) {
        return adguard::read(&file.text, includes);
    }
    if lines().any(unbound::is_typical) {
        return Ok(unbound::read(&file, includes));
    }
    if let Some(imported) = exported_zone(path, bytes, includes) {
        return Ok(imported);
    }
    let names = lines().filter(|line| !line.contains(['=', ' ', '\t', ':', '/']) && line.contains('.')).count();
    let is_called = |words: [&str; 2]| words.iter().any(|word| file.name.to_ascii_lowercase().contains(word));
    match (is_called(["allow", "white"]), is_called(["block", "black"])) {
        _ if names == 0 || 2 * names < lines().count() => {
            dnsmasq::read(&file, includes).ok_or(ImportError::UnknownFormat)
        }
        (false, false) => Err(ImportError::NamesWithoutPurpose),
        (is_allowed, _) => Ok(technitium::names(&file, is_allowed)),
    }
}

/// A zone that another server has exported.
fn exported_zone(path: &Path, bytes: &[u8], includes: &Includes) -> Option<Imported> {
    let zone = origin_by_name(path).ok()?;
    let mut include = |path: &str| if includes.reads_files() { include(path) } else { Err(String::new()) };
    let file = ZoneFile::parse(&path.to_string_lossy(), bytes, &zone, &mut include).ok()?;
    let content = text_of(&render(file.zone(), None));
    Some(Imported { zones: vec![DeclareOne::generated(zone, content)], ..Imported::default() })
}
