//! The thread that takes the answers, and the requests of users.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use std::{io, thread};

use grapevine_answering::querylog::{
    Exclusions, Figures, FoundQueries, GapCause, KeptSpan, NodeFigures, PolicyHits, QuerySearch, add_policy_hits,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::block_files::BlockFiles;
use super::journal::{Journal, SETTLED_MS, find};
use super::settings::QuerySettings;
use super::tap::{Consumer, NotedAnswer, QueryTap};
use crate::host::{spawn_blocking, wall_ms};
use crate::metrics::Metrics;
use crate::ports::{DeviceLookup, Published};

/// How long answers wait, so that many are taken at once.
const COLLECT_EVERY: Duration = Duration::from_millis(200);
/// How often the disk gets the queries of a block that still grows.
const WRITE_EVERY: Duration = Duration::from_mins(1);
/// The buffer capacity for answers that is kept between two rounds.
const KEPT_CAPACITY: usize = 1 << 14;
/// How soon a disk that took nothing is tried again.
const TRY_AGAIN: Duration = Duration::from_secs(5);
/// Every Nth time, it gets the statistics too.
const WITH_STATS: u32 = 10;

/// Keeps the queries of this node.
#[derive(Debug)]
pub struct QueryStore {
    taker: Arc<Consumer>,
    taps: Mutex<Vec<Arc<QueryTap>>>,
    journal: Mutex<Journal>,
    /// Why the disk takes nothing, if it does not.
    problem: Mutex<Option<String>>,
    /// Held while something is written, so that no two threads write the same file.
    writing: Mutex<()>,
    exclusions: Mutex<Exclusions>,
    /// Has the names of devices, for the exclusions.
    zones: OnceLock<Arc<Published>>,
    devices: Option<Arc<dyn DeviceLookup>>,
    metrics: Arc<Metrics>,
}

impl QueryStore {
    /// A store that takes answers only when it is read.
    pub fn new(devices: Option<Arc<dyn DeviceLookup>>, metrics: Arc<Metrics>) -> Arc<QueryStore> {
        let (taker, taps, journal, problem, writing, exclusions, zones) = Default::default();
        Arc::new(QueryStore { taker, taps, journal, problem, writing, exclusions, zones, devices, metrics })
    }

    /// Starts the thread that takes and writes them regularly. It ends with the store.
    pub fn start(self: Arc<Self>) -> io::Result<Arc<QueryStore>> {
        let (taker, kept) = (Arc::clone(&self.taker), Arc::downgrade(&self));
        let thread = thread::Builder::new().name("queries".to_owned()).spawn(move || keep(&taker, &kept))?;
        *self.taker.thread.lock() = Some(thread.thread().clone());
        self.taker.wake();
        Ok(self)
    }

    /// Logs queries with these settings from now on. Data that they no longer permit is removed.
    pub fn configure(&self, settings: QuerySettings) {
        if self.journal.lock().settings == settings {
            return;
        }
        let exclusions = Exclusions::new(&settings.ignored_clients, &settings.ignored_names);
        // A write that is under way would bring back what is removed here.
        let _writing = self.writing.lock();
        let mut journal = self.collect();
        *self.exclusions.lock() = exclusions;
        let (before, is_on) = (&journal.settings, settings.is_on());
        self.taker.is_on.store(is_on, Ordering::Relaxed);
        self.metrics.upstream_times.want(is_on);
        let has_less_detail = before.is_on() && settings.addresses > before.addresses;
        let leaves_disk = before.is_on_disk && !settings.is_on_disk;
        if !is_on || !settings.is_on_disk || has_less_detail {
            // Nobody should find what is not to be kept.
            BlockFiles(settings.directory.clone()).wipe();
            *self.problem.lock() = None;
        }
        if !before.is_on() || !is_on || has_less_detail || leaves_disk {
            *journal = Journal::open(settings, wall_ms());
        } else {
            journal.settings = settings;
        }
        drop(journal);
        self.taker.wake();
    }

    /// A tap for a thread that answers.
    pub fn new_tap(&self) -> Arc<QueryTap> {
        let tap = Arc::new(QueryTap::new(Arc::clone(&self.taker)));
        let mut taps = self.taps.lock();
        // The answers of a thread that has ended are still collected.
        taps.retain(|tap| Arc::strong_count(tap) > 1 || !tap.is_empty());
        taps.push(Arc::clone(&tap));
        tap
    }

    /// Locks the journal, and adds the answers that wait.
    fn collect(&self) -> MutexGuard<'_, Journal> {
        let mut journal = self.journal.lock();
        let taps = self.taps.lock().clone();
        // Each tap continues with the memory of the one before.
        let (now_ms, mut answers) = (wall_ms(), std::mem::take(&mut journal.spare));
        for tap in taps {
            let left_out = tap.take(&mut answers);
            if left_out > 0 {
                let from_ms = answers.first().map_or(now_ms, |first| first.at_ms);
                journal.note_gap((from_ms, now_ms), left_out, GapCause::TooFast);
            }
            self.exclude(&mut answers);
            journal.add(&mut answers, self.devices.as_deref());
        }
        answers.shrink_to(KEPT_CAPACITY);
        journal.spare = answers;
        journal.add_upstreams(self.metrics.upstream_times.take());
        journal
    }

    /// Resolves the device names among the ignored clients with these zones.
    pub fn use_zones(&self, zones: Arc<Published>) {
        self.zones.get_or_init(|| zones);
    }

    /// Removes the queries of ignored clients and for ignored names.
    fn exclude(&self, answers: &mut Vec<NotedAnswer>) {
        let exclusions = self.exclusions.lock();
        if exclusions.is_empty() {
            return;
        }
        let blocking = self.zones.get().map_or_default(|zones| Arc::clone(zones.load().state().blocking()));
        let mut clients = HashMap::new();
        answers.retain_mut(|NotedAnswer { client, hardware, name, .. }| {
            let is_ignored = *clients.entry((*client, *hardware)).or_insert_with(|| {
                let device = self
                    .devices
                    .as_ref()
                    .and_then(|all| hardware.map(|it| all.device_with(it).into()).or_else(|| all.known(*client)));
                exclusions.has_client(&blocking, *client, device.as_deref())
            });
            name.make_ascii_lowercase();
            !is_ignored && !exclusions.has_name(name)
        });
    }

    /// Whether queries are kept.
    pub fn is_on(&self) -> bool {
        self.taker.is_on.load(Ordering::Relaxed)
    }

    /// Finds queries. This reads files, and blocks the thread.
    pub fn search(&self, wanted: &QuerySearch) -> FoundQueries {
        let journal = self.collect();
        let span = self.span(&journal);
        let until_ms = if wanted.is_settled { span.now_ms.saturating_sub(SETTLED_MS) } else { span.now_ms + 1 };
        let wanted = QuerySearch {
            from_ms: wanted.from_ms.max(journal.oldest_ms(span.now_ms)),
            // A caller that polls again at once already has everything up to the start.
            until_ms: wanted.until_ms.min(until_ms).max(wanted.from_ms),
            ..wanted.clone()
        };
        let begun = journal.begin_search(&wanted);
        drop(journal);
        find(begun, &wanted, span)
    }

    fn span(&self, journal: &Journal) -> KeptSpan {
        let mut span = journal.span(wall_ms());
        span.problem.clone_from(&self.problem.lock());
        span
    }

    /// Statistics of the queries that a search would find. Unless that is all of its time, this reads files and blocks the thread.
    pub fn figures(&self, wanted: &QuerySearch) -> NodeFigures {
        let mut journal = self.collect();
        let kept = self.span(&journal);
        // Queries from when the clock was ahead do not count yet.
        let (from_ms, until_ms) = (wanted.from_ms, wanted.until_ms.min(wall_ms() + 1));
        let (sum, traffic) = if wanted.is_about_all() {
            journal.figures(wall_ms()).between(from_ms, until_ms)
        } else {
            let wanted = &QuerySearch { from_ms: from_ms.max(journal.oldest_ms(kept.now_ms)), ..wanted.clone() };
            let (mut figures, blocks) = (Figures::default(), journal.sealed.clone());
            figures.add_found(&journal.open, wanted).expect("a block in memory can be read");
            drop(journal);
            for content in blocks.iter().filter_map(|block| block.content()) {
                // Searches omit an unreadable block too.
                let _ = figures.add_found(&content, wanted);
            }
            figures.between(from_ms, until_ms)
        };
        NodeFigures { sum, traffic, kept }
    }

    /// The queries since a time that each policy zone has blocked or rewritten. This reads files and blocks the thread.
    pub fn policy_hits(&self, from_ms: u64) -> PolicyHits {
        let journal = self.collect();
        let (mut hits, blocks) = (PolicyHits::new(), journal.sealed.clone());
        add_policy_hits(&mut hits, &journal.open, from_ms).expect("a block in memory can be read");
        drop(journal);
        let recent = blocks.iter().filter(|block| block.head.span.last_ms >= from_ms);
        for content in recent.filter_map(|block| block.content()) {
            // Searches omit an unreadable block too.
            let _ = add_policy_hits(&mut hits, &content, from_ms);
        }
        hits
    }

    /// Removes what is too old, and gives the disk everything that is new. This blocks the thread.
    pub fn write(&self) {
        self.write_new(true);
    }

    fn write_new(&self, with_stats: bool) {
        let _writing = self.writing.lock();
        let unwritten = self.collect().tidy(wall_ms(), Instant::now(), with_stats);
        let Some(unwritten) = unwritten else { return };
        let (written, result) = unwritten.write();
        let mut journal = self.journal.lock();
        journal.written(written);
        let mut problem = self.problem.lock();
        match result {
            Ok(()) if problem.take().is_some() => tracing::info!("queries are written to the disk again"),
            Ok(()) => {}
            Err(error) => {
                let text = error.to_string();
                if problem.is_none() {
                    tracing::warn!(%error, "queries cannot be written to the disk; the newest ones stay in memory");
                }
                journal.give_up_unwritten(&text);
                *problem = Some(text);
            }
        }
    }
}

/// Gives the disk what is new when the node stops.
pub async fn write_at_end(store: Arc<QueryStore>, stop: CancellationToken) {
    stop.cancelled().await;
    // A panic there would have been logged.
    let _ = spawn_blocking(move || store.write()).await;
}

/// Takes answers until the store is gone.
fn keep(taker: &Consumer, store: &Weak<QueryStore>) {
    let (mut written_ms, mut times) = (wall_ms(), 0_u32);
    loop {
        if taker.is_on.load(Ordering::Relaxed) {
            thread::park_timeout(WRITE_EVERY)
        } else {
            thread::park()
        }
        // It ends earlier if many have come.
        thread::park_timeout(COLLECT_EVERY);
        let Some(store) = store.upgrade() else { return };
        let has_block = store.collect().has_unwritten_block();
        let now_ms = wall_ms();
        let pause = match has_block {
            true if store.problem.lock().is_none() => Duration::ZERO,
            true => TRY_AGAIN,
            false => WRITE_EVERY,
        };
        if now_ms.abs_diff(written_ms) >= pause.as_millis() as u64 {
            (written_ms, times) = (now_ms, times.wrapping_add(1));
            store.write_new(times.is_multiple_of(WITH_STATS));
        }
    }
}

impl Drop for QueryStore {
    fn drop(&mut self) {
        self.taker.wake();
    }
}
