//! Keeps the zones of all subscribed lists up to date. The members share the lists by rendezvous hashing. If two of them
//! refresh the same one, the second one finds nothing to change.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use grapevine_configuration::blocking::{Blocklist, ListState, file_of, filter_url, without_quote};
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::encryption::{LockedUrl, is_sealed_url};
use grapevine_configuration::policy::{ListFile, RestrictedList, Subscription};
use grapevine_configuration::tables::{Kind, RowChange, Trouble};
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_control::job_schedule::{Backoff, Limits};
use grapevine_io::host::{spawn_blocking, wall_ms};
use grapevine_io::secret_files::SecretFiles;
use grapevine_node::node::Part;
use grapevine_replication::{EditOrigin, EditSource};
use parking_lot::Mutex;
use ureq::http::HeaderValue;

use super::download::{Downloaded, download};
use super::downloads::LastDownload;
use super::packing::{RECHECK_AFTER, is_packed, may_pack};
use super::reading::{ReadingLimits, RefreshError, declare, read_file};
use super::services::selected;
use super::unpack::list_text;
use crate::blocking::formats::{ConvertedList, convert};
use crate::blocking::state::BlockingFeature;

/// How often a list is downloaded. Public lists change about once a day.
const REFRESH_EVERY: Duration = Duration::from_hours(24);
/// How long to wait after a failure.
const RETRY_AFTER: Duration = Duration::from_mins(10);
/// The time between attempts to approve inherited files.
const APPROVE_EVERY: Duration = Duration::from_mins(1);

/// The maximum number of lists in progress at once. [`ReadingLimits`] bounds their downloads and conversions.
const MAX_LISTS: usize = 1024;

/// Downloads or reads the subscribed lists, and deploys their zones.
pub(crate) struct ListJob {
    feature: Arc<BlockingFeature>,
    secrets: SecretFiles,
    /// The files that need no approval.
    inherited: BTreeSet<String>,
    /// The rules of lists for all clients that disable other rules.
    disabling: Mutex<Arc<[String]>>,
    limits: ReadingLimits,
}

/// The state that a list's owner keeps.
#[derive(Clone, Default)]
pub(crate) struct RefreshState {
    input: ListInput,
    /// The ETag of the known version.
    tag: Option<HeaderValue>,
    /// The result of the last attempt. The name is added when it is published.
    report: ListState,
}

/// The inputs of a list besides its source. It is read again when they change.
#[derive(Clone, Default, PartialEq)]
struct ListInput {
    /// The lines of all lists that disable rules.
    disabling: Arc<[String]>,
    /// When its file was last modified.
    modified: Option<SystemTime>,
    lacks_approval: bool,
    /// Whether the list's server must have public addresses.
    is_restricted: bool,
    /// The present URL of a content filter.
    filter_url: Option<String>,
    /// Whether the list may have a name set. A small one has none anyway.
    may_pack: bool,
    /// The zone is deleted with its list. If the list is added again at once, the job sees no other change.
    has_zone: bool,
    /// The version of the zone, while the list has a conflict. A merge can bring the rules of the source that has lost.
    contested: Option<[u8; 8]>,
}

impl ListJob {
    /// `secrets` are never read.
    pub(crate) fn new(feature: Arc<BlockingFeature>, secrets: SecretFiles, inherited: BTreeSet<String>) -> ListJob {
        ListJob { feature, secrets, inherited, disabling: Mutex::default(), limits: ReadingLimits::default() }
    }

    fn input_of(&self, list: &Blocklist, zones: &ClusterSnapshot) -> ListInput {
        let file = file_of(&list.source).map(|(_, path)| path);
        let is_approved =
            || zones.state().configuration().is_approved_file(&list.source) || self.inherited.contains(&list.source);
        let lacks_approval = file.is_some() && !is_approved();
        let modified = file.filter(|_| !lacks_approval).and_then(|file| std::fs::metadata(file).ok()?.modified().ok());
        let disabling = Arc::clone(&self.disabling.lock());
        let (may_pack, has_zone) = (may_pack(list, zones), zones.get(&list.zone).is_some());
        // The row has the source as it is stored, which can be encrypted.
        let restriction = zones.state().blocking().list(&list.name).map(|it| RestrictedList::new(&it.name, &it.source));
        let filter_url = filter_url(&list.name, &list.source, &self.feature.filter_source.borrow());
        let is_restricted = filter_url.is_none()
            && restriction.is_none_or(|it| zones.state().tables().get::<RestrictedList>(&it.key()).is_some());
        let has_conflict = zones.state().tables().has_trouble::<Subscription>(&list.name, Trouble::Conflict);
        let contested = zones.get(&list.zone).filter(|_| has_conflict).map(|zone| zone.version());
        ListInput { disabling, modified, lacks_approval, is_restricted, filter_url, may_pack, has_zone, contested }
    }

    /// Reads a list and declares its zone, unless its ETag is still the known one. `may_shrink` skips the check for a
    /// truncated list. On an error the list stays unchanged.
    async fn read(&self, list: &Blocklist, state: &mut RefreshState, may_shrink: bool) -> Result<(), RefreshError> {
        let ListInput { disabling, is_restricted, filter_url, may_pack, .. } = state.input.clone();
        let (file, secrets) = (file_of(&list.source).map(|(_, path)| PathBuf::from(path)), self.secrets.clone());
        let list = Blocklist { source: filter_url.unwrap_or_else(|| list.source.clone()), ..list.clone() };
        if is_sealed_url(&list.source) {
            return Err(RefreshError::Locked(LockedUrl { list: list.name.clone() }));
        }
        let download_permit = self.limits.downloads.acquire().await.map_err(|_| RefreshError::Stopping)?;
        let (source, tag) = (list.source.clone(), state.tag.clone());
        let get = move || match file {
            Some(file) => {
                let text = read_file(&file, &secrets).map_err(|error| RefreshError::File { path: file, error })?;
                Ok(Some(Downloaded { text, tag: None }))
            }
            None => download(&source, tag.as_ref(), is_restricted).map_err(RefreshError::Download),
        };
        let found = spawn_blocking(get).await??;
        drop(download_permit);
        let Some(Downloaded { text, tag }) = found else { return Ok(()) };
        let (text, _permit) = self.limits.conversion_of(text).await?;
        let (zone, purpose, source) = (list.zone.clone(), list.purpose, list.source.clone());
        let converted = move || {
            let text = list_text(selected(&source, text)?)?;
            Ok::<_, RefreshError>(convert(&zone, text, purpose, &disabling, may_pack)?)
        };
        let ConvertedList { zone: content, rules, read, .. } = spawn_blocking(converted).await??;
        let records = content.written_count();
        let note = format!("{}: {}", list.shown_source(), without_quote(&read));
        let applied = declare(&self.feature.cluster, &list, content, may_shrink, note).await?;
        if applied.changed {
            tracing::info!(list = list.name, records, read = without_quote(&read), "blocklist refreshed");
        }
        state.input.contested = state.input.contested.map(|_| applied.version);
        (state.tag, state.report.rules, state.report.read) = (tag, Some(rules), Some(read));
        Ok(())
    }
}

impl Job for ListJob {
    type Key = Blocklist;
    type State = RefreshState;
    type Error = RefreshError;
    const NAME: &'static str = "blocklist refresh";
    const LIMITS: Limits = Limits { total: MAX_LISTS, per_lane: MAX_LISTS };
    const BACKOFF: Backoff = Backoff { first: RETRY_AFTER, longest: RETRY_AFTER };
    const HAS_OWN_NOTICE: bool = true;
    const IS_CANCELLABLE: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Blocklist> {
        let (disabling, mut known) = (zones.state().disabling(), self.disabling.lock());
        if disabling[..] != known[..] {
            *known = disabling.into();
        }
        let decrypted = |list: &Blocklist| {
            // A URL that cannot be decrypted stays as it is, and the list's state says so.
            let source = self.feature.sealer.open_url(&list.source).unwrap_or_else(|| list.source.clone());
            // A list is read in the same way for any group.
            Blocklist { source, groups: Vec::new(), ..list.clone() }
        };
        zones.state().blocking().lists.iter().filter(|list| !list.is_off).map(decrypted).collect()
    }

    fn label(list: &Blocklist) -> Option<String> {
        Some(list.name.clone())
    }

    fn owner(&self, list: &Blocklist) -> Owner {
        file_of(&list.source).map_or_else(|| Owner::hashed(&list.name), |(node, _)| Owner::Member(node.to_owned()))
    }

    fn has_changed(&self, list: &Blocklist, state: &RefreshState, zones: &ClusterSnapshot) -> bool {
        self.input_of(list, zones) != state.input
    }

    fn publish(&self, states: Vec<(&Blocklist, &RefreshState)>) {
        let state =
            |(list, it): (&Blocklist, &RefreshState)| ListState { name: list.name.clone(), ..it.report.clone() };
        let mut states: Vec<ListState> = states.into_iter().map(state).collect();
        states.sort_by(|a, b| a.name.cmp(&b.name));
        grapevine_io::ports::publish(&self.feature.lists, states);
    }

    async fn run(&self, list: &Blocklist, state: &mut RefreshState) -> Result<Duration, RefreshError> {
        let cluster = &self.feature.cluster;
        let input = self.input_of(list, &cluster.zones.load());
        if input.lacks_approval {
            let error = RefreshError::NotApproved(list.name.clone());
            let report = ListState { problem: Some(error.to_string()), ..ListState::default() };
            *state = RefreshState { input, tag: None, report };
            return Err(error);
        }
        // With other inputs, or without its zone, the list is needed even if it has not changed.
        if input != state.input || !input.has_zone {
            state.tag = None;
        }
        state.input = input;
        // A concurrent unpacking would bring back the rules that this refresh removes.
        if !state.input.may_pack && is_packed(list, &cluster.zones.load()) {
            return Ok(RECHECK_AFTER);
        }
        let last = LastDownload::of(list, &cluster.zones.load());
        state.report.read_ms =
            state.report.read_ms.max(Some(last.read_ms).filter(|ms| *ms > 0 && state.input.has_zone));
        let (may_shrink, last) = (last.may_shrink(list), LastDownload { served: list.wanted.clone(), ..last });
        if may_shrink {
            last.store(list, cluster).await;
        }
        let result = self.read(list, state, may_shrink).await;
        if last.is_accepted && matches!(result, Err(RefreshError::Refused { .. })) {
            LastDownload { is_accepted: false, ..last.clone() }.store(list, cluster).await;
        }
        state.report.problem = result.as_ref().err().map(ToString::to_string);
        result.inspect_err(|error| {
            let message = error.to_string();
            let (name, source, problem) = (&list.name, list.shown_source(), without_quote(&message));
            tracing::warn!(list = name, source, problem, "a blocklist was not refreshed and stays as it is");
        })?;
        (state.report.read_ms, state.input.has_zone) = (Some(wall_ms()), true);
        LastDownload { read_ms: wall_ms(), is_accepted: true, ..last }.store(list, cluster).await;
        Ok(REFRESH_EVERY)
    }
}

/// Records in the cluster's configuration the files that an earlier release read here, so that their lists outlast this node's
/// data directory.
pub(crate) struct ApproveFilesJob {
    pub(crate) cluster: Cluster,
    pub(crate) inherited: BTreeSet<String>,
}

impl ApproveFilesJob {
    fn missing(&self, zones: &ClusterSnapshot) -> Vec<RowChange> {
        let sources = zones.state().blocking().lists.iter().map(|list| &list.source);
        let missing = sources.filter(|source| {
            self.inherited.contains(*source) && !zones.state().configuration().is_approved_file(source)
        });
        missing.map(|source| RowChange::put(&ListFile { source: source.clone() })).collect()
    }
}

impl Job for ApproveFilesJob {
    type Key = ();
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "approval of blocklist files";

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<()> {
        self.missing(zones).into_iter().take(1).map(drop).collect()
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, CommandFailed> {
        self.cluster.status_handle.wait_for(|status| status.initialised && status.synced).await;
        let rows = self.missing(&self.cluster.zones.load());
        if !rows.is_empty() {
            let source = EditSource { who: "blocklist".to_owned(), ..EditSource::new(EditOrigin::System) };
            self.cluster.execute(Part::from(EntryChange::Rows(rows)).into_command(source)).await?;
            tracing::info!("the local files of blocklists from an earlier release are approved for the cluster");
        }
        Ok(APPROVE_EVERY)
    }
}
