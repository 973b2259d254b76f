//! Barriers: requests that are answered when every save that was complete before is applied or held.
//!
//! Usually nothing was saved, and the file's hash proves that at once. Otherwise the request waits until no work on the file
//! is left, which includes timers and write-backs.
//!
//! The directory is scanned only if the zone may have another file. A scan for each of thousands of zones would take minutes.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::Name;
use grapevine_node::working_copy::HoldReason;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::delays::QUIET;
use super::directory::ZoneFiles;
use super::origin::file_name;
use super::read::still;
use super::tasks::next_result;
use super::tracked_file::KnownText;
use super::work::Steps;
use crate::host::spawn_blocking_in;
use crate::ports::BarrierRequest;

/// After this time, a directory counts as one that does not answer.
const SILENT_AFTER: Duration = Duration::from_secs(1);

/// The most comparisons at once. Each takes a thread, which a file system may block. One transaction needs up to 16.
const MAX_COMPARISONS: usize = 32;

/// A request that waits.
struct Barrier {
    request: BarrierRequest,
    since: Instant,
    file: Finding,
    /// Whether the request waits for a scan of the directory.
    needs_scan: bool,
}

/// The state of a request's file.
#[derive(Clone, PartialEq)]
enum Finding {
    /// It is being compared with the accepted text.
    Comparing,
    /// It had the accepted text after the request came, at this path.
    Unchanged(Arc<Path>),
    /// It may have been saved.
    Unknown,
}

/// The result of a comparison for the request that came at its start.
pub(super) struct Comparison {
    zone: Name,
    began: Instant,
    file: Finding,
    /// Whether the file is unchanged, and has precedence over any other file of the zone.
    is_conclusive: bool,
}

/// All requests that wait. A request is dropped when its client stops waiting.
#[derive(Default)]
pub(super) struct Barriers {
    waiting: Vec<Barrier>,
    comparisons: JoinSet<Comparison>,
}

impl Barriers {
    /// Waits for the result of a comparison, or for ever if there is none.
    pub(super) async fn next(&mut self) -> Comparison {
        next_result(&mut self.comparisons).await
    }
}

impl ZoneFiles {
    /// Looks whether anything was saved without a notification.
    pub(super) fn add_barrier(&mut self, request: BarrierRequest, barriers: &mut Barriers) {
        let (zone, began) = (request.zone.clone(), Instant::now());
        let file = match self.known_text(&zone).filter(|_| barriers.comparisons.len() < MAX_COMPARISONS) {
            Some(KnownText { sources, hash }) => {
                let context = Arc::clone(&self.context);
                spawn_blocking_in(&mut barriers.comparisons, move || {
                    let unchanged = still(&zone, &sources, hash).map(|now| Finding::Unchanged(now[0].path.clone()));
                    // The link to the directory may have been switched.
                    let usual = context.named.canonicalize().map(|directory| directory.join(file_name(&zone)));
                    let is_conclusive = unchanged.is_some() && usual.is_ok_and(|path| *sources[0].path == *path);
                    Comparison { zone, began, file: unchanged.unwrap_or(Finding::Unknown), is_conclusive }
                });
                Finding::Comparing
            }
            None => {
                self.check(&zone);
                self.rescans.want(&self.context.directory, QUIET);
                Finding::Unknown
            }
        };
        barriers.waiting.push(Barrier { request, since: began, file, needs_scan: true });
    }

    /// Takes the result of a comparison.
    pub(super) fn compared(&mut self, comparison: Comparison, barriers: &mut Barriers) {
        let Comparison { zone, began, file, is_conclusive } = comparison;
        if file == Finding::Unknown {
            self.check(&zone);
        }
        let needs_scan = !is_conclusive || self.held.directory().is_some();
        if needs_scan {
            self.rescans.want(&self.context.directory, QUIET);
        }
        let is_meant = |one: &&mut Barrier| one.request.zone == zone && one.since == began;
        for barrier in barriers.waiting.iter_mut().filter(is_meant) {
            (barrier.file, barrier.needs_scan) = (file.clone(), needs_scan);
        }
    }

    /// The text of a zone's file, if the zone has all of it and no other text is being handled.
    pub(super) fn known_text(&self, zone: &Name) -> Option<KnownText> {
        let Some(entry) = self.entries.get(zone) else { return self.workers.text_before_write(zone).cloned() };
        let is_plain = entry.racing_saves.is_empty() && self.copy.held(zone).is_none() && !self.copy.is_busy(zone);
        // Work that was given up may have left events.
        let is_plain = is_plain && !self.large.contains_key(zone);
        Some(KnownText { sources: Arc::clone(&entry.sources), hash: self.copy.dealt_with(zone).filter(|_| is_plain)? })
    }

    fn check(&mut self, zone: &Name) {
        if self.entries.contain(zone) {
            self.add_steps(zone, Steps { check: true, ..Steps::default() }, true);
        }
    }

    /// Gives priority to the files with a waiting request.
    pub(super) fn prioritise_barriers(&mut self, now: Instant, barriers: &Barriers) {
        for Barrier { request: BarrierRequest { zone, .. }, .. } in &barriers.waiting {
            if self.due.get(zone).is_some_and(|at| at <= now) || self.steps.contains_key(zone) {
                self.urgent.insert(zone.clone());
            }
        }
    }

    /// Answers the requests without a waiting save.
    pub(super) fn release_barriers(&self, barriers: &mut Barriers) {
        // A directory that does not answer holds up only the zones that have a file there.
        let is_silent = self.rescans.slow(SILENT_AFTER).any(|(directory, _)| *directory == self.context.directory);
        let is_open = |Barrier { request: BarrierRequest { zone, .. }, since, file, needs_scan }: &Barrier| {
            let is_scanned = self.scanned_at.is_some_and(|scanned| scanned >= *since);
            let may_be_saved = match file {
                Finding::Comparing => true,
                Finding::Unchanged(path) if self.entries.stays_at(zone, path) => false,
                _ => self.is_pending(zone),
            };
            may_be_saved || *needs_scan && !is_scanned && (!is_silent || self.entries.contain(zone))
        };
        let released = barriers.waiting.extract_if(.., |one| one.request.reply.is_closed() || !is_open(one));
        for Barrier { request, .. } in released {
            // If a zone cannot be written into its file, or differs from a declared one, no save is missing.
            let cause = self.copy.held(&request.zone).map(|hold| &hold.cause);
            let is_kept_out = !matches!(cause, None | Some(HoldReason::Unwritable | HoldReason::Drift));
            let held = self.held.get(&request.zone).filter(|_| is_kept_out).or(self.held.directory());
            // The client may have stopped waiting.
            let _ = request.reply.send(held.cloned());
        }
    }

    /// Whether a save of this zone's file may be waiting.
    fn is_pending(&self, zone: &Name) -> bool {
        self.due.get(zone).is_some()
            || self.workers.have(zone)
            || self.steps.contains_key(zone)
            || self.large.get(zone).is_some_and(|steps| steps.reload)
            || self.copy.is_busy(zone)
    }
}
