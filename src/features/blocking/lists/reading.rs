//! Reads one list and declares its zone.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};
use ureq::http::HeaderValue;

use super::convert::{ConvertError, ConvertedList, convert};
use super::download::{DownloadError, Downloaded, MAX_BYTES, download};
use super::services::{RegistryError, selected};
use crate::admin::Remedy;
use crate::blocking::{Blocklist, without_quote};
use crate::cluster::{Cluster, CommandFailed};
use crate::encryption::LockedUrl;
use crate::host::spawn_blocking;
use crate::named_file::{open_at_once, read_opened};
use crate::node::{Applied, CommandError, Declare, Part};
use crate::replica::{EditOrigin, EditSource};
use crate::secret_files::{SecretFiles, file_id};
use crate::zone::Zone;

/// The maximum number of concurrent downloads.
const MAX_DOWNLOADS: usize = 16;

/// Bounds the memory for long lists: one is converted at a time.
#[derive(Clone)]
pub(super) struct ReadingLimits {
    downloads: Arc<Semaphore>,
    conversions: Arc<Semaphore>,
}

/// Why a list was not refreshed. Its zone stays as it is.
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
    /// Its download has failed.
    #[error(transparent)]
    Download(DownloadError),
    /// It is a content filter, and the registry has no rules for it.
    #[error(transparent)]
    Registry(#[from] RegistryError),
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
        let limit = |most| Arc::new(Semaphore::new(most));
        ReadingLimits { downloads: limit(MAX_DOWNLOADS), conversions: limit(1) }
    }
}

impl ReadingLimits {
    /// Waits until a text may be converted. It is compressed in the meantime.
    async fn conversion_of(&self, text: Vec<u8>) -> Result<(Vec<u8>, SemaphorePermit<'_>), RefreshError> {
        if let Ok(permit) = self.conversions.try_acquire() {
            return Ok((text, permit));
        }
        let compressed = spawn_blocking(move || lz4_flex::block::compress_prepend_size(&text)).await?;
        let permit = self.conversions.acquire().await.map_err(|_| RefreshError::Stopping)?;
        let restore = move || lz4_flex::block::decompress_size_prepended(&compressed).expect("it was just compressed");
        Ok((spawn_blocking(restore).await?, permit))
    }
}

/// The inputs for reading a list.
pub(super) struct ListReading {
    pub(super) list: Blocklist,
    /// Its file, if it is on this node.
    pub(super) file: Option<PathBuf>,
    pub(super) secrets: SecretFiles,
    /// Whether the list's server must have public addresses.
    pub(super) is_restricted: bool,
    /// The ETag of the known version.
    pub(super) tag: Option<HeaderValue>,
    /// The lines of all lists that disable rules.
    pub(super) disabling: Arc<[String]>,
    /// Whether the list may have a name set.
    pub(super) may_pack: bool,
    /// Whether the check for a truncated list is skipped.
    pub(super) may_shrink: bool,
    pub(super) cluster: Cluster,
    pub(super) limits: ReadingLimits,
}

/// A list that was read.
pub(super) enum ReadList {
    /// It is still the known version.
    Same,
    /// Its zone is declared.
    New { tag: Option<HeaderValue>, rules: usize, read: String },
}

impl ListReading {
    /// Reads the list. On an error it stays unchanged.
    pub(super) async fn run(self) -> Result<ReadList, RefreshError> {
        let ListReading { list, file, secrets, is_restricted, tag, disabling, may_pack, may_shrink, cluster, limits } =
            self;

        let origin = list.zone.clone();
        if list.is_sealed() {
            return Err(RefreshError::Locked(LockedUrl { list: list.name.clone() }));
        }
        let download_permit = limits.downloads.acquire().await.map_err(|_| RefreshError::Stopping)?;
        let source = list.source.clone();
        let get = move || match file {
            Some(file) => {
                let text = read_file(&file, &secrets).map_err(|error| RefreshError::File { path: file, error })?;
                Ok(Some(Downloaded { text, tag: None }))
            }
            None => download(&source, tag.as_ref(), is_restricted).map_err(RefreshError::Download),
        };
        let found = spawn_blocking(get).await??;
        drop(download_permit);
        let Some(Downloaded { text, tag }) = found else { return Ok(ReadList::Same) };
        let (text, _permit) = limits.conversion_of(text).await?;
        let (zone, purpose, source) = (origin.clone(), list.purpose, list.source.clone());
        let converted =
            move || Ok::<_, RefreshError>(convert(&zone, selected(&source, text)?, purpose, &disabling, may_pack)?);
        let converted = spawn_blocking(converted).await;
        let ConvertedList { zone: content, rules, read, .. } = converted??;
        let records = content.written_count();
        let note = format!("{}: {}", list.shown_source(), without_quote(&read));
        let applied = declare(&cluster, &list, content, may_shrink, note).await?;
        if applied.changed {
            tracing::info!(list = list.name, records, read = without_quote(&read), "blocklist refreshed");
        }
        Ok(ReadList::New { tag, rules, read })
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

fn read_file(path: &Path, secrets: &SecretFiles) -> io::Result<Vec<u8>> {
    let file = open_at_once(path)?;
    secrets.check(path, file_id(&file.metadata()?))?;
    read_opened(&file, MAX_BYTES)
}

fn permission_advice(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::PermissionDenied => {
            "; the node's user must be able to read it: the service of the package reads no home directories, but /etc/grapevine"
        }
        _ => "",
    }
}
