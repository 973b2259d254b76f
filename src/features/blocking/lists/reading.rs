//! The parts of a refresh: its limits and errors, reading a file, and declaring the zone.

use std::io;
use std::path::{Path, PathBuf};

use grapevine_configuration::blocking::Blocklist;
use grapevine_configuration::encryption::LockedUrl;
use grapevine_control::api::Remedy;
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_dns::zone::Zone;
use grapevine_io::host::spawn_blocking;
use grapevine_io::named_file::{open_at_once, read_opened};
use grapevine_io::secret_files::{SecretFiles, file_id};
use grapevine_node::node::{Applied, CommandError, Declare, Part};
use grapevine_replication::{EditOrigin, EditSource};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::download::DownloadError;
use super::services::RegistryError;
use super::unpack::UnpackError;
use crate::blocking::formats::{ConvertError, MAX_LIST_BYTES};

/// The maximum number of concurrent downloads.
const MAX_DOWNLOADS: usize = 16;

/// Bounds the memory for long lists: one is converted at a time.
pub(super) struct ReadingLimits {
    pub(super) downloads: Semaphore,
    conversions: Semaphore,
}

/// Why a refresh of a list, or a dry run of one, has failed. Its zone stays as it is.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RefreshError {
    /// The file of this list is not approved.
    #[error("no administrator has named this file; `grapevine blocklist add {0} FILE` on its node approves it")]
    NotApproved(String),
    /// Its URL cannot be decrypted.
    #[error("{}", .0.with_remedy())]
    Locked(LockedUrl),
    /// Its file cannot be read.
    #[error("{}: {error}{}", path.display(), permission_advice(error))]
    File { path: PathBuf, error: io::Error },
    /// The file of a dry run cannot be read.
    #[error(transparent)]
    TrialFile(io::Error),
    /// Its download has failed.
    #[error(transparent)]
    Download(#[from] DownloadError),
    /// The server answered an unconditional request with status 304.
    #[error("the server sent nothing")]
    NotModified,
    /// It is a content filter, and the registry has no rules for it.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// It cannot be unpacked.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
    /// Its content is not a list.
    #[error(transparent)]
    Convert(#[from] ConvertError),
    /// The node has refused the new content.
    #[error("{}", match error {
        CommandError::Shrinks { .. } => format!("{error}; if the new list is right, `grapevine blocklist refresh {list}` accepts it"),
        _ => error.with_remedy(),
    })]
    Refused { error: CommandError, list: String },
    /// The task that reads or converts it has failed.
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
    /// The node is shutting down.
    #[error("the node is stopping")]
    Stopping,
}

impl Default for ReadingLimits {
    fn default() -> ReadingLimits {
        ReadingLimits { downloads: Semaphore::new(MAX_DOWNLOADS), conversions: Semaphore::new(1) }
    }
}

impl ReadingLimits {
    /// Waits until a text may be converted. It is compressed in the meantime.
    pub(super) async fn conversion_of(&self, text: Vec<u8>) -> Result<(Vec<u8>, SemaphorePermit<'_>), RefreshError> {
        if let Ok(permit) = self.conversions.try_acquire() {
            return Ok((text, permit));
        }
        let compressed = spawn_blocking(move || lz4_flex::block::compress_prepend_size(&text)).await?;
        let permit = self.conversions.acquire().await.map_err(|_| RefreshError::Stopping)?;
        let restore = move || lz4_flex::block::decompress_size_prepended(&compressed).expect("it was just compressed");
        Ok((spawn_blocking(restore).await?, permit))
    }
}

/// Deploys the content of a list's zone.
pub(super) async fn declare(
    cluster: &Cluster,
    list: &Blocklist,
    content: Zone,
    may_shrink: bool,
    note: String,
) -> Result<Applied, RefreshError> {
    let declare = Declare { prune: true, may_shrink, ..Declare::of(content) };
    let source = EditSource { who: "blocklist".to_owned(), note, ..EditSource::new(EditOrigin::System) };
    cluster.execute(Part::Declare(declare).into_command(source)).await.map_err(|failed| match failed {
        CommandFailed::Refused(error) => RefreshError::Refused { error, list: list.name.clone() },
        CommandFailed::Stopping => RefreshError::Stopping,
    })
}

pub(super) fn read_file(path: &Path, secrets: &SecretFiles) -> io::Result<Vec<u8>> {
    let file = open_at_once(path)?;
    secrets.check(path, file_id(&file.metadata()?))?;
    read_opened(&file, MAX_LIST_BYTES)
}

fn permission_advice(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::PermissionDenied => {
            "; the node's user must be able to read it: the service of the package reads no home directories, but /etc/grapevine"
        }
        _ => "",
    }
}
