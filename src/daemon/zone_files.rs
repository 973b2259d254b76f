//! The directories of zone files: the one that users edit, and the declared ones. For the rest of the daemon they are
//! one.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_control::cluster::{Ended, Parts};
use grapevine_control::config::Config;
use grapevine_dns::zone::{Name, Zone, ZoneSet};
use grapevine_io::files::{DeclaredPaths, DirectoryOptions, FilesError, OldTexts, ZoneFiles};
use grapevine_io::host::spawn_blocking_in;
use grapevine_io::ports::{
    BarrierRequest, CommandRequest, DecisionRequest, FilesHandle, FirstText, Published, SharingPort, VersionRequest,
};
use grapevine_io::store::Store;
use grapevine_membership::report::{FileRemarks, HeldFile};
use grapevine_node::working_copy::{DirectoryKind, is_replicated};
use grapevine_replication::migration::written_zones;
use grapevine_replication::{FileBaseline, StoredState, Write};
use sd_notify::NotifyState;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::service_manager;

/// The task of the zone files, with its channels to the control interface.
pub(super) struct FilesTask {
    /// By their numbers.
    directories: Vec<DirectoryOptions>,
    held: watch::Sender<Arc<Vec<HeldFile>>>,
    remarks: watch::Sender<Arc<Vec<FileRemarks>>>,
    decisions: mpsc::Receiver<DecisionRequest>,
    barriers: mpsc::Receiver<BarrierRequest>,
    texts: mpsc::Receiver<FirstText>,
    sharing: SharingPort,
    /// Receives whether the files contained zones, once these are served.
    offered: oneshot::Sender<bool>,
}

/// Passes on the published zones without the address records of aliases in their legacy form.
fn follow_written(
    mut published: watch::Receiver<Arc<ZoneSet>>,
    stop: CancellationToken,
) -> watch::Receiver<Arc<ZoneSet>> {
    let (passed_on, zones) = watch::channel(written_zones(&published.borrow_and_update().clone()));
    tokio::spawn(stop.run_until_cancelled_owned(async move {
        while published.changed().await.is_ok() {
            let newest = published.borrow_and_update().clone();
            passed_on.send_replace(written_zones(&newest));
        }
    }));
    zones
}

/// The name of the cache for the directory that users edit.
const EDITED: &str = "zones";

/// How long the zones of the files may take to be served. A full disk can prevent it.
const OFFER_TIME: Duration = Duration::from_secs(2);

/// How much longer the import of those zones may take for each of them.
const IMPORT_TIME: Duration = Duration::from_micros(200);

/// How long to wait for the directories at the start. One that answers later is used from then on.
const OPEN_TIME: Duration = Duration::from_secs(5);

/// How often to look whether more files were found. As long as there are, the directory answers.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How long it may take after that for each file that was found.
const EACH_TIME: Duration = Duration::from_micros(50);

/// How much more time the service manager gives a node that is still reading its files.
const MORE_TIME_US: u32 = 60_000_000;

/// The number of the directory that users edit. The declared ones follow.
const FIRST: usize = 0;

/// The tasks of the directories that have answered, by the numbers of the directories.
type Handles = std::collections::BTreeMap<usize, FilesHandle>;

/// Directories that have not answered yet, with their numbers.
type Opening = JoinSet<Result<(usize, ZoneFiles), FilesError>>;

/// The channels to the node.
pub(super) struct ToNode {
    /// Receives the zones of the files, once.
    pub(super) offer: mpsc::Sender<Vec<Zone>>,
    pub(super) commands: mpsc::Sender<CommandRequest>,
    pub(super) versions: mpsc::Sender<VersionRequest>,
    pub(super) published: watch::Receiver<Arc<ZoneSet>>,
}

impl FilesTask {
    /// The task, the channels to it, and the one that tells whether the files contained zones, once these are served.
    pub(super) fn new(directories: Vec<DirectoryOptions>) -> (FilesTask, FilesHandle, oneshot::Receiver<bool>) {
        let (held, held_out) = watch::channel(Arc::default());
        let (remarks, remarks_out) = watch::channel(Arc::default());
        let (requests, decisions) = mpsc::channel(1);
        let (barriers_in, barriers) = mpsc::channel(1);
        let (texts_in, texts) = mpsc::channel(1);
        let (offered, offered_out) = oneshot::channel();
        let handle = FilesHandle {
            held: held_out,
            remarks: remarks_out,
            requests,
            barriers: barriers_in,
            texts: texts_in,
            sharing: Arc::default(),
        };
        let sharing = Arc::clone(&handle.sharing);
        (FilesTask { directories, held, remarks, decisions, barriers, texts, sharing, offered }, handle, offered_out)
    }

    pub(super) async fn run(mut self, node: ToNode, stop: CancellationToken) -> Ended {
        let written = follow_written(node.published.clone(), stop.clone());
        let (is_new, listed) = (self.directories[FIRST].is_new, Arc::clone(&self.directories[FIRST].listed));
        let mut opening = Opening::new();
        // Each on a thread of its own, because one may not answer.
        for (number, options) in self.directories.into_iter().enumerate() {
            spawn_blocking_in(&mut opening, move || ZoneFiles::open(options).map(|files| (number, files)));
        }
        let (mut opened, offer) = told(open_all(&mut opening, is_new, &listed)).await?;
        if !opening.is_empty() {
            tracing::warn!("a directory of zone files does not answer; its files are used as soon as it does");
        }
        let origins: Vec<Name> = offer.iter().map(|zone| zone.origin().clone()).collect();
        // If the driver has ended, the daemon is about to end.
        let _ = node.offer.send(offer).await;
        let mut published = node.published.clone();
        let is_served = |zones: &Arc<ZoneSet>| origins.iter().all(|origin| zones.get(origin).is_some());
        let _ = timeout(OFFER_TIME, published.wait_for(is_served)).await;
        let _ = self.offered.send(!origins.is_empty());
        // Each file that is read during the import of its zone would stay in memory, and be handled twice.
        let is_imported = |zones: &Arc<ZoneSet>| {
            zones.is_incomplete || origins.iter().filter_map(|origin| zones.get(origin)).all(|zone| is_replicated(zone))
        };
        let import = async { published.wait_for(is_imported).await.is_ok() };
        let _ = timeout(OFFER_TIME + IMPORT_TIME * origins.len() as u32, stop.run_until_cancelled(import)).await;
        drop(origins);

        let (changes_in, mut changes) = mpsc::channel(1);
        let (mut tasks, mut handles, mut barriers) = (JoinSet::new(), Handles::new(), JoinSet::new());
        loop {
            for (number, files) in opened.drain(..) {
                let (commands, versions, published) = (node.commands.clone(), node.versions.clone(), written.clone());
                let sharing = if number == FIRST { Arc::clone(&self.sharing) } else { Arc::default() };
                let (handle, task) = files.start(commands, versions, published, sharing, stop.clone());
                let (mut held, mut remarks, changes) =
                    (handle.held.clone(), handle.remarks.clone(), changes_in.clone());
                tasks.spawn(task);
                tasks.spawn(async move {
                    let mut change = async || {
                        tokio::select! {
                            held = held.changed() => held.is_ok(),
                            remarks = remarks.changed() => remarks.is_ok(),
                        }
                    };
                    while change().await && changes.send(()).await.is_ok() {}
                });
                handles.insert(number, handle);
            }
            let held = handles.values().flat_map(|handle| handle.held.borrow().to_vec());
            self.held.send_replace(Arc::new(held.collect()));
            let remarks = handles.values().flat_map(|handle| handle.remarks.borrow().to_vec());
            self.remarks.send_replace(Arc::new(remarks.collect()));
            tokio::select! {
                Some(ended) = tasks.join_next() => return Ok(ended.map(|()| "the zone files")?),
                Some(result) = opening.join_next() => opened.push(result??),
                Some(()) = changes.recv() => {}
                Some(_) = barriers.join_next() => {}
                Some(request) = self.decisions.recv() => {
                    // Without a directory, the user gets an error.
                    if let Some(handle) = holder(&handles, &request.origin) {
                        let _ = handle.requests.send(request).await;
                    }
                }
                Some(text) = self.texts.recv() => {
                    // Without the directory, the zone gets its file later, and without comments.
                    if let Some(handle) = handles.get(&FIRST) {
                        let _ = handle.texts.send(text).await;
                    }
                }
                Some(request) = self.barriers.recv() => {
                    let handles = handles.values().cloned().collect();
                    // This can take as long as a process writes to the file.
                    barriers.spawn(release_barriers(handles, request));
                }
            }
        }
    }
}

/// The options of all directories. `baselines` are the store's baselines of the files. A new node has no zones, and needs those
/// of its files.
pub(super) fn directories(
    config: &Config,
    parts: &Parts,
    baselines: &Arc<[FileBaseline]>,
    is_new: bool,
) -> Vec<DirectoryOptions> {
    let stored = written_zones(parts.get::<Arc<Published>>().load().zones());
    let (declared, listed) = (DeclaredPaths::default(), Arc::<AtomicUsize>::default());
    let options = |zones: &Path, kind, name: &str| DirectoryOptions {
        node: config.name.clone(),
        zones: zones.to_owned(),
        kind,
        include: config.include.clone(),
        secrets: parts.get(),
        declared: declared.clone(),
        cache: cache(&config.data, name),
        baselines: Arc::clone(baselines),
        stored: Arc::clone(&stored),
        is_new,
        cluster: parts.get(),
        metrics: parts.get(),
        listed: Arc::clone(&listed),
    };
    let others = config.declared.iter().enumerate();
    let others = others.map(|(at, path)| options(path, DirectoryKind::Declared, &format!("declared{at}")));
    std::iter::once(options(&config.zones, DirectoryKind::Edited, EDITED)).chain(others).collect()
}

fn cache(data: &Path, name: &str) -> PathBuf {
    data.join("texts").join(name)
}

/// Takes over what an earlier release remembered about zone files.
pub(super) fn take_over(data: &Path, store: &mut Store, saved: &mut StoredState) -> anyhow::Result<()> {
    let Some(old) = OldTexts::find(data, &cache(data, EDITED)).filter(|_| saved.facts.initialised) else {
        return Ok(());
    };
    let baselines = old.baselines()?;
    let writes: Vec<Write> = baselines.iter().cloned().map(Write::FileBaseline).collect();
    store.commit(&[&writes])?;
    saved.file_baselines = baselines;
    Ok(old.take_over()?)
}

/// Tells users and the service manager that a node with very many zones is still starting.
async fn told<T>(work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    if let Ok(done) = timeout(OPEN_TIME, &mut work).await {
        return done;
    }
    tracing::info!(
        "there are very many zone files, or they are read slowly: a new node answers queries once they are read"
    );
    loop {
        service_manager::tell(NotifyState::ExtendTimeoutUsec(MORE_TIME_US));
        if let Ok(done) = timeout(OPEN_TIME, &mut work).await {
            return done;
        }
    }
}

/// Opens all directories, and reads their zones if the node needs them. A declared file has precedence over another
/// file of the same zone.
async fn open_all(
    opening: &mut Opening,
    is_offer_wanted: bool,
    listed: &AtomicUsize,
) -> anyhow::Result<(Vec<(usize, ZoneFiles)>, Vec<Zone>)> {
    let (mut opened, mut offer, mut end) = (Vec::new(), Vec::<Zone>::new(), Instant::now() + OPEN_TIME);
    let mut seen = 0;
    loop {
        match timeout(LOOK_EVERY, opening.join_next()).await {
            Ok(Some(result)) => opened.push(result??),
            Ok(None) => break,
            // Without the zones, the node has nothing to do yet.
            Err(_) if is_offer_wanted && listed.load(Ordering::Relaxed) > seen => {
                seen = listed.load(Ordering::Relaxed);
                end = Instant::now() + OPEN_TIME + EACH_TIME * seen as u32;
            }
            Err(_) if Instant::now() >= end => break,
            Err(_) => {}
        }
    }
    opened.sort_by_key(|(number, _)| *number);
    let offering = opened.iter_mut().filter(|_| is_offer_wanted).map(|(_, files)| files.read_offer());
    for offered in join_all(offering).await {
        let origins: std::collections::BTreeSet<&Name> = offered.iter().map(Zone::origin).collect();
        offer.retain(|zone| !origins.contains(zone.origin()));
        offer.extend(offered);
    }
    Ok((opened, offer))
}

/// The directory with a held file of a zone, or else the one that users edit.
fn holder<'h>(handles: &'h Handles, origin: &Name) -> Option<&'h FilesHandle> {
    let holds = |handle: &&FilesHandle| handle.held.borrow().iter().any(|held| held.origin == *origin);
    handles.values().find(holds).or(handles.get(&FIRST))
}

/// Waits for the saves of a zone in all directories. Returns the first file that is held.
async fn release_barriers(handles: Vec<FilesHandle>, request: BarrierRequest) {
    let mut answers = Vec::new();
    for handle in &handles {
        let (reply, answer) = oneshot::channel();
        if handle.barriers.send(BarrierRequest { zone: request.zone.clone(), reply }).await.is_ok() {
            answers.push(answer);
        }
    }
    let mut held = None;
    for answer in answers {
        held = held.or(answer.await.ok().flatten());
    }
    // The client may have stopped waiting.
    let _ = request.reply.send(held);
}
