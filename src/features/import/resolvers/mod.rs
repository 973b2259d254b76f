//! `grapevine resolver import`: imports the configuration of another product, as one change.

use std::net::{IpAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::cli::{CommandFailure, ControlArgs, Exit, ask, print, wrap};
use crate::client::if_known;
use crate::features::history::commands::change_set;
use crate::features::history::{ChangeSet, DeclareOne, OneChange, SHOW};
use crate::features::local::LOCAL;
use crate::features::zones::{ZONES, include, origin_by_name, parse_zone, read};
use crate::master::{ZoneFile, render};
use crate::node::WaitFor;
use crate::text::{plural, text_of};
use crate::zone::Zone;

use self::error::ImportError;
use self::imported::{Imported, IncludeError};
use crate::features::history::CHANGE_TOGETHER;

mod adguard;
mod archive;
mod dnsmasq;
mod error;
mod imported;
mod local_names;
mod pihole;
mod technitium;
mod unbound;

/// How long to wait for the other nodes.
const SPREAD_TIME: Duration = Duration::from_secs(10);

/// Imports the configuration of Pi-hole, AdGuard Home, dnsmasq, Unbound or Technitium
///
/// The import is one change, which `grapevine undo` reverts. Existing settings are kept. The output ends with the
/// unsupported options and their workarounds.
#[derive(clap::Args, Debug)]
pub(crate) struct ImportArgs {
    /// A Pi-hole backup, AdGuardHome.yaml, dnsmasq.conf, unbound.conf, the response of Technitium's /api/settings/get,
    /// or a zone or domain list exported from Technitium
    file: PathBuf,
    /// Show what would be done, and do nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(args: &ImportArgs) -> Result<Exit, CommandFailure> {
    let shown = args.file.display();
    let wrong = |problem: ImportError| CommandFailure::say(Exit::Usage, format_args!("{shown}: {problem}"));
    let bytes = read(&args.file)
        .map_err(|error| CommandFailure::say(Exit::Usage, format_args!("cannot read {shown}: {error}")))?;
    let mut imported = imported(&args.file, &bytes).map_err(wrong)?;
    let existing = policy_zone(&args.control)?;
    let client = args.control.client()?;
    // A node of an earlier release does not have this route.
    let report = ask(async { if_known(client.send(LOCAL).await) })?.filter(|report| report.old_member.is_none());
    if report.is_none() && !imported.names.is_empty() {
        eprintln!(
            "warning: local names go into the policy zone `imported`; repeat the import once all members are upgraded"
        );
    }
    let local = report.and_then(|report| imported.take_local_names(&report.records));
    let left_out = imported.left_out.clone();
    let request = ChangeSet {
        changes: imported.changes(existing).into_iter().chain(local.map(OneChange::Local)).collect(),
        wait: WaitFor::All,
        timeout: Some(format!("{}s", SPREAD_TIME.as_secs())),
        dry_run: args.dry_run,
        note: Some(format!("imported from {shown}")),
        ..ChangeSet::default()
    };
    let exit = if request.changes.is_empty() {
        print("there is nothing to import\n")?;
        Exit::Ok
    } else {
        let call = CHANGE_TOGETHER.with(&request).longer_by(SPREAD_TIME);
        change_set::show(&args.control.ask(call)?)?
    };
    if !left_out.is_empty() {
        print(&format!("\n{} not imported:\n", plural(left_out.len(), "thing")))?;
        let line = |(what, why): (String, String)| wrap(&format!("{what}: {why}"), "  ");
        print(&left_out.into_iter().map(line).collect::<String>())?;
    }
    Ok(exit)
}

/// The policy zone of earlier imports.
fn policy_zone(control: &ControlArgs) -> Result<Option<Zone>, CommandFailure> {
    let mut origins = control.ask(ZONES)?.into_iter().map(|zone| zone.origin);
    let Some(origin) = origins.find(|origin| origin.to_string() == imported::ZONE) else { return Ok(None) };
    let parsed = parse_zone(&origin, imported::ZONE, &control.ask(SHOW.of(&origin))?.text);
    parsed.map(|(zone, _)| Some(zone)).map_err(|error| CommandFailure::say(Exit::No, error))
}

/// Detects which product a file is from, and reads it.
fn imported(path: &Path, bytes: &[u8]) -> Result<Imported, ImportError> {
    let mut more = |line: &str| other_files(path, line);
    match bytes {
        [b'P', b'K', 3 | 5, ..] => return pihole::Backup::of_zip(bytes)?.imported().map_err(ImportError::Pihole),
        [0x1f, 0x8b, ..] => return pihole::Backup::of_tar(bytes)?.imported().map_err(ImportError::Pihole),
        _ => {}
    }
    let text = text_of(bytes);
    let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let first = lines().next().unwrap_or_default();
    if first.starts_with(['{', '['])
        && !first.starts_with("[/")
        && serde_json::from_str::<serde_json::Value>(&text).is_ok()
    {
        return technitium::read(&text, &look_up);
    }
    if lines().any(|line| line.starts_with("schema_version:") || line == "dns:") {
        return adguard::read(&text, &look_up);
    }
    if lines().any(|line| line == "server:") {
        return unbound::read(&text, &look_up, &mut more);
    }
    if let Some(imported) = exported_zone(path, bytes) {
        return Ok(imported);
    }
    let is_name = |line: &str| !line.contains(['=', ' ', ':', '/']) && line.parse::<crate::zone::Name>().is_ok();
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    let (is_allowed, is_blocked) =
        (name.contains("allow") || name.contains("white"), name.contains("block") || name.contains("black"));
    if !first.is_empty() && lines().all(is_name) && lines().any(|line| line.contains('.')) {
        return match is_allowed || is_blocked {
            true => Ok(technitium::names(&text, is_allowed)),
            false => Err(ImportError::NamesWithoutPurpose),
        };
    }
    dnsmasq::read(&text, &mut more).ok_or(ImportError::UnknownFormat)
}

/// A zone that another server has exported.
fn exported_zone(path: &Path, bytes: &[u8]) -> Option<Imported> {
    let zone = origin_by_name(path).ok()?;
    let file = ZoneFile::parse(&path.to_string_lossy(), bytes, &zone, &mut include).ok()?;
    let content = text_of(&render(file.zone(), None));
    let declare = DeclareOne { zone, content, source: None, prune: false, may_shrink: true, expect: None };
    Some(Imported { zones: vec![declare], ..Imported::default() })
}

/// Reads the files that a line of a dnsmasq or Unbound configuration includes. They are searched at their original
/// paths, or beside the file.
fn other_files(from: &Path, line: &str) -> Result<Vec<String>, IncludeError> {
    let named =
        line.split_once('=').map_or(line, |(_, named)| named).split(',').next().unwrap_or_default().trim_matches('"');
    let beside = from.parent().unwrap_or(Path::new("")).join(Path::new(named).file_name().unwrap_or_default());
    let place = if Path::new(named).exists() || named.contains('*') { PathBuf::from(named) } else { beside };
    let missing = || IncludeError::Missing { named: named.to_owned(), from: from.to_owned() };
    let mut paths: Vec<PathBuf> = if place.is_dir() {
        let entries = std::fs::read_dir(&place).map_err(IncludeError::Directory)?;
        entries.flatten().map(|entry| entry.path()).filter(|path| path.is_file()).collect()
    } else {
        glob::glob(&place.to_string_lossy())?.flatten().collect()
    };
    // Packages and editors leave these files behind.
    paths.retain(|path| !path.to_string_lossy().ends_with(['~', '#']) && !path.to_string_lossy().contains(".dpkg-"));
    paths.sort();
    if paths.is_empty() && !place.is_dir() && !named.contains('*') {
        return Err(missing());
    }
    let text = |path: &PathBuf| {
        read(path).map(|bytes| text_of(&bytes)).map_err(|error| IncludeError::Unreadable { path: path.clone(), error })
    };
    paths.iter().map(text).collect()
}

/// Resolves an upstream's host name on this machine.
fn look_up(name: &str) -> Option<IpAddr> {
    (name, 0).to_socket_addrs().ok()?.next().map(|address| address.ip())
}
