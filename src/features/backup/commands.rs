//! `grapevine backup` and `grapevine restore`: saves a node's zones to one file, and restores them.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::{MetadataExt, chown, lchown};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ask, print, print_json};
use grapevine_dns::text::plural;
use grapevine_io::host::wall_ms;
use grapevine_io::private_file;
use grapevine_io::store::{Backup, BackupError, BackupHead, BackupZone, StoreSnapshot};
use serde::Serialize;

use super::restore_job::RESTORE_FILE;

/// How many zones are listed; JSON has them all.
const SHOWN: usize = 20;
/// The last line of every report about a backup.
const NEEDS_KEY: &str = "it does not contain the cluster key; only the key of that time decrypts its DNSSEC keys, TSIG keys and URL passwords";

/// Writes a backup of a running node to one file
///
/// The backup is a consistent snapshot of all the node's data. The file appears once it is complete and verified.
/// It does not contain the cluster key, and needs the key of its time: keep a copy of the key file.
#[derive(clap::Args, Debug)]
pub(crate) struct BackupArgs {
    /// The file to write; an existing file or symbolic link is replaced
    file: PathBuf,
    /// Back up this data directory offline; no daemon may be using it
    #[arg(long, value_name = "DIR", conflicts_with_all = ["control", "config"])]
    data: Option<PathBuf>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// Creates a data directory from a backup
///
/// A node that starts with this directory serves the zones of the backup. It makes edits as a new author, and joins
/// only the members that it is configured to join. It needs the cluster key of the backup's time to decrypt the secrets.
#[derive(clap::Args, Debug)]
pub(crate) struct RestoreArgs {
    /// The backup file
    file: PathBuf,
    /// The data directory to create; it must be new or empty
    #[arg(long, value_name = "DIR", required_unless_present = "list")]
    data: Option<PathBuf>,
    /// Verify the backup and list its content, without restoring it
    #[arg(long, conflicts_with = "data")]
    list: bool,
    #[command(flatten)]
    json: JsonArgs,
}

/// The content of a backup, as it is printed.
#[derive(Serialize)]
struct Shown<'b> {
    file: &'b Path,
    bytes: u64,
    taken_ms: u64,
    node: &'b str,
    cluster: &'b str,
    zones: &'b [BackupZone],
}

pub(crate) fn back_up(args: &BackupArgs) -> Result<Exit, CommandFailure> {
    // The rename would replace a pipe or a device, such as /dev/null, or the link /dev/stdout.
    let is_descriptor = fs::read_link(&args.file).is_ok_and(|target| target.starts_with("/proc"));
    if is_descriptor || fs::metadata(&args.file).is_ok_and(|metadata| !metadata.is_file()) {
        return Err(cannot_write(&args.file, &io::Error::other("it is not a regular file")));
    }
    let mut part = args.file.clone();
    part.as_mut_os_string().push(".part");
    let written = write(args, &part).and_then(|()| Backup::read(&part).map_err(failure));
    let backup = written.inspect_err(|_| {
        // The new file is useless. An earlier backup stays as it is.
        let _ = fs::remove_file(&part);
    })?;
    let renamed = fs::rename(&part, &args.file).and_then(|()| {
        let directory = args.file.parent().filter(|parent| !parent.as_os_str().is_empty());
        File::open(directory.unwrap_or(Path::new(".")))?.sync_all()
    });
    renamed.map_err(|error| cannot_write(&args.file, &error))?;
    show(&args.file, &backup, args.json.json, "written and read back")
}

pub(crate) fn restore(args: &RestoreArgs) -> Result<Exit, CommandFailure> {
    let backup = Backup::read(&args.file).map_err(failure)?;
    let Some(data) = &args.data else { return show(&args.file, &backup, args.json.json, "whole") };
    backup.restore(data).map_err(failure)?;
    private_file::create(&data.join(RESTORE_FILE))
        .and_then(|mut file| write!(file, "{}", backup.head.taken_ms).and_then(|()| file.sync_all()))
        .and_then(|()| give_to_service(data))
        .map_err(|error| cannot_write(data, &error))?;
    show(&args.file, &backup, args.json.json, &format!("restored into {}", data.display()))
}

/// Gives a directory that root has made, and the files in it, to the owner of the directory above. For the package's service
/// that is a user of its own.
fn give_to_service(data: &Path) -> io::Result<()> {
    let data = std::path::absolute(data)?;
    let Some(above) = data.parent().filter(|_| rustix::process::geteuid().is_root()) else { return Ok(()) };
    let owner = fs::metadata(above)?;
    let files = fs::read_dir(&data)?.map(|file| Ok(file?.path())).collect::<io::Result<Vec<_>>>()?;
    let (user, group) = (Some(owner.uid()), Some(owner.gid()));
    files.iter().try_for_each(|path| lchown(path, user, group))?;
    chown(data, user, group)
}

fn write(args: &BackupArgs, part: &Path) -> Result<(), CommandFailure> {
    let failed = |error: io::Error| cannot_write(part, &error);
    let file = private_file::create(part).map_err(failed)?;
    let mut out = BufWriter::new(file);
    match &args.data {
        Some(data) => {
            let snapshot = StoreSnapshot::of_directory(data).map_err(failure)?;
            snapshot.write(&BackupHead::new(wall_ms(), "", ""), &mut out).map_err(failure)?
        }
        None => ask(args.control.client()?.backup(&mut |bytes| out.write_all(bytes)))?,
    }
    let file = out.into_inner().map_err(|error| failed(error.into_error()))?;
    file.sync_all().map_err(failed)
}

fn cannot_write(path: &Path, error: &io::Error) -> CommandFailure {
    CommandFailure::say(Exit::No, format_args!("cannot write {}: {error}", path.display()))
}

fn show(file: &Path, backup: &Backup, json: bool, done: &str) -> Result<Exit, CommandFailure> {
    let bytes = fs::metadata(file).map_or(0, |metadata| metadata.len());
    let Backup { head: BackupHead { taken_ms, node, cluster, .. }, zones, .. } = backup;
    if json {
        print_json(&Shown { file, bytes, taken_ms: *taken_ms, node, cluster, zones })?;
        return Ok(Exit::Ok);
    }
    let moment = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(*taken_ms));
    let whose = if node.is_empty() { "a stopped node".to_owned() } else { format!("{node} of cluster {cluster}") };
    let line = |zone: &BackupZone| format!("{} serial {}, {} records\n", zone.origin, zone.serial, zone.records);
    let mut text: String = zones.iter().take(SHOWN).map(line).collect();
    if zones.len() > SHOWN {
        text += &format!("… and {} more zones\n", zones.len() - SHOWN);
    }
    let (file, count) = (file.display(), plural(zones.len(), "zone"));
    print(&format!("{text}{file}: {count}, {bytes} bytes, {done}\ntaken {moment} from {whose}\n{NEEDS_KEY}\n"))?;
    Ok(Exit::Ok)
}

fn failure(error: BackupError) -> CommandFailure {
    CommandFailure::new(Exit::No, error)
}
