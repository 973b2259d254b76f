//! Watches the lease files of local DHCP servers.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use grapevine_configuration::devices::{Sighting, USUAL_LEASE_FILES, ValidLease};
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::text::{shell_word, text_of};
use grapevine_io::host::spawn_blocking;
use grapevine_io::named_file::read_soon;
use grapevine_io::{account, private_file};
use tokio::sync::watch;
use tokio::time::sleep;

use super::known_devices::{KnownDevices, now_s};
use super::lease_file::{ClientIds, KEA, leases};

/// How often the files are polled.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The shortest pause before a poll for a new client.
const LEAST_PAUSE: Duration = Duration::from_millis(50);
/// An unchanged file is read again after this many seconds, because its leases expire.
const REREAD_S: u64 = 60;
/// A lease ends when it is missing from this many polls. dnsmasq empties its file before it rewrites it.
const MISSED_POLLS: u8 = 3;
/// The maximum file size. A million leases need less.
const MAX_BYTES: u64 = 256 << 20;

/// The state of a file when it was read, and the period of [`REREAD_S`].
type FileState = (u64, i64, i64, u64, u64);

/// The result of reading a file.
#[derive(Default)]
struct ReadFile {
    state: Option<FileState>,
    /// Its leases, each with its end.
    known: HashMap<(IpAddr, Option<HardwareAddress>, Option<String>), u64>,
    ids: ClientIds,
}

/// The leases of all files.
#[derive(Default)]
struct ValidLeases {
    /// The states of the files at the last update.
    states: Option<Vec<Option<FileState>>>,
    /// Each lease with the number of polls that it was missing from.
    leases: BTreeMap<IpAddr, (ValidLease, u8)>,
}

impl ValidLeases {
    fn has_missed(&self) -> bool {
        self.leases.values().any(|(_, missed)| *missed > 0)
    }

    /// Takes the result of a poll. Returns the leases if they may have changed.
    fn update(&mut self, files: &BTreeMap<PathBuf, ReadFile>) -> Option<Arc<[ValidLease]>> {
        let before = self.states.replace(files.values().map(|file| file.state).collect());
        if before == self.states && !self.has_missed() {
            return None;
        }
        self.leases.values_mut().for_each(|(_, missed)| *missed += 1);
        for ((address, hardware, host), expires_s) in files.values().flat_map(|file| file.known.clone()) {
            self.leases
                .insert(address, (ValidLease { seen: Sighting { address, hardware, host, seen_s: 0 }, expires_s }, 0));
        }
        self.leases.retain(|_, (_, missed)| *missed < MISSED_POLLS);
        Some(self.leases.values().map(|(lease, _)| lease.clone()).collect())
    }
}

/// Reads the files whenever they change. It never returns.
pub(crate) async fn follow_leases(devices: Arc<KnownDevices>, mut files: watch::Receiver<Vec<PathBuf>>) {
    let mut read = BTreeMap::<PathBuf, ReadFile>::new();
    let mut valid = ValidLeases::default();
    loop {
        let paths = files.borrow_and_update().clone();
        read.retain(|path, _| {
            let is_wanted = paths.contains(path);
            if !is_wanted {
                devices.note_problem(&path.to_string_lossy(), None);
            }
            is_wanted
        });
        // A slow disk must not stop other tasks.
        let looking = spawn_blocking(move || {
            let found = Vec::from_iter(paths.into_iter().map(|path| {
                let before = read.remove(&path).unwrap_or_default();
                let (after, news, problem) = look(&path, before, &Vec::from_iter(read.values().map(|file| &file.ids)));
                read.insert(path.clone(), after);
                (path, news, problem)
            }));
            (read, found)
        });
        let looked = looking.await;
        let mut is_complete = looked.is_ok();
        let (after, found) = looked.unwrap_or_default();
        read = after;
        for (path, news, problem) in found {
            news.into_iter().for_each(|lease| devices.see(lease));
            is_complete &= problem.as_ref().is_none_or(is_absent);
            // Most machines have no DHCP server.
            let is_missing = |error: &io::Error| is_usual(&path) && is_absent(error);
            let problem = problem.filter(|error| !is_missing(error)).map(|error| describe(&path, &error));
            devices.note_problem(&path.to_string_lossy(), problem);
        }
        // An unreadable file does not mean that the leases from before a restart have ended.
        let has_published = devices.leases.borrow().is_some();
        if let Some(leases) = valid.update(&read).filter(|leases| is_complete || has_published || !leases.is_empty()) {
            devices.replace_leases(leases);
        }
        tokio::select! {
            () = sleep(LOOK_EVERY) => {}
            // Polls for new clients must not count a file that is being rewritten as the end of its leases.
            () = sleep(LEAST_PAUSE).then(|()| devices.new_clients.notified()), if !valid.has_missed() => {}
            // Without a sender the settings stay.
            Ok(()) = files.changed() => {}
        }
    }
}

fn is_usual(path: &Path) -> bool {
    USUAL_LEASE_FILES.iter().any(|usual| Path::new(usual) == path)
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

/// Reads a file if it has changed. Returns the new leases. `others` has the client IDs in the other files.
fn look(path: &Path, before: ReadFile, others: &[&ClientIds]) -> (ReadFile, Vec<Sighting>, Option<io::Error>) {
    let state = match path.metadata() {
        Ok(found) => (found.ino(), found.mtime(), found.mtime_nsec(), found.size(), now_s() / REREAD_S),
        Err(error) if is_absent(&error) => return (ReadFile::default(), Vec::new(), Some(error)),
        Err(error) => return (ReadFile { state: None, ..before }, Vec::new(), Some(error)),
    };
    if is_usual(path)
        && let Err(untrusted) = private_file::check_path(path)
    {
        return (ReadFile::default(), Vec::new(), Some(io::Error::other(untrusted)));
    }
    if before.state == Some(state) {
        return (before, Vec::new(), None);
    }
    let text = match read_log(path) {
        Ok(text) => text,
        Err(error) => return (ReadFile { state: None, ..before }, Vec::new(), Some(error)),
    };
    let written_s = u64::try_from(state.1).unwrap_or_default();
    let (all, ids) = leases(&text, others, written_s, now_s());
    let key = |lease: &Sighting| (lease.address, lease.hardware, lease.host.clone());
    let known = all.iter().map(|lease| (key(&lease.seen), lease.expires_s)).collect();
    let news = all.into_iter().map(|lease| lease.seen).filter(|seen| !before.known.contains_key(&key(seen))).collect();
    (ReadFile { state: Some(state), known, ids }, news, None)
}

/// Reads a lease file. Kea's hourly cleanup moves the earlier leases into files beside it (kea-lfc(8)), which come first.
fn read_log(path: &Path) -> io::Result<String> {
    let (current, mut log) = (text_of(&read_soon(path, MAX_BYTES)?), String::new());
    for suffix in [".2", ".1", ".completed"].into_iter().filter(|_| current.starts_with(KEA)) {
        let mut earlier = path.as_os_str().to_owned();
        earlier.push(suffix);
        match read_soon(Path::new(&earlier), MAX_BYTES) {
            Ok(bytes) => log += &text_of(&bytes),
            Err(error) if is_absent(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(log + &current)
}

/// Describes why a file cannot be read, with a remedy.
fn describe(path: &Path, error: &io::Error) -> String {
    let shown = path.display();
    if error.kind() != io::ErrorKind::PermissionDenied {
        return format!("the leases in {shown} cannot be read: {error}");
    }
    let user = account::name_of(rustix::process::geteuid().as_raw());
    // DHCP servers replace the file, so the next one needs the permission too.
    let directory = shell_word(&path.parent().unwrap_or(path).to_string_lossy());
    format!(
        "the leases in {shown} cannot be read: {error}; `setfacl -R -m u:{user}:rX,d:u:{user}:rX {directory}` permits it"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dhcpv6_lease_of_kea_gets_the_mac_address_of_the_dhcpv4_lease_with_its_iaid_and_duid() {
        let directory = tempfile::tempdir().expect("a directory");
        let read = |name: &str, text: &str, others: &[&ClientIds]| {
            std::fs::write(directory.path().join(name), text).expect("the directory is ours");
            look(&directory.path().join(name), ReadFile::default(), others)
        };
        let text = "address,hwaddr,client_id,valid_lifetime,expire\n\
            192.0.2.1,00:00:5e:00:53:01,ff:00:00:00:1a:00:04:bb,9,99999999999\n";
        let (ipv4, ..) = read("leases4", text, &[]);
        let text = "address,duid,iaid,valid_lifetime,expire\n\
            fd00::1,00:04:bb,26,9,99999999999\nfd00::2,00:04:bb,27,9,99999999999\n";
        let (_, leases, _) = read("leases6", text, &[&ipv4.ids]);
        let hardware = Vec::from_iter(leases.iter().map(|lease| lease.hardware));
        assert_eq!(hardware, [Some(HardwareAddress([0, 0, 0x5e, 0, 0x53, 1])), None]);
    }

    #[test]
    fn the_leases_of_kea_outlast_its_cleanup_and_exclude_prefixes() {
        let directory = tempfile::tempdir().expect("a directory");
        for (name, rows) in [
            ("leases.2", "fd00::1,9,99999999999,0\nfd00::2,9,99999999999,0\n"),
            ("leases", "fd00::2,0,99999999999,0\nfd01::,9,99999999999,2\n"),
        ] {
            let text = format!("address,valid_lifetime,expire,lease_type\n{rows}");
            std::fs::write(directory.path().join(name), text).expect("the directory is ours");
        }
        let (_, leases, _) = look(&directory.path().join("leases"), ReadFile::default(), &[]);
        assert_eq!(Vec::from_iter(leases.iter().map(|lease| lease.address.to_string())), ["fd00::1"]);
    }
}
