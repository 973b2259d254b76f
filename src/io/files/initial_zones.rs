//! The zones that a new node has in its files. It offers them to its cluster, or starts a cluster with them.

use std::collections::VecDeque;
use std::time::Duration;

use grapevine_dns::zone::{Name, Zone};
use grapevine_node::working_copy::unlikely;
use tokio::time::{Instant, sleep_until};

use super::batch::{MAX_BATCH, MIN_BATCH};
use super::directory::ZoneFiles;
use super::tracked_file::TrackedFile;
use super::work::{FileWork, Progress, Steps};
use super::workers::Lane;

/// How long to wait for files that take long. Their zones are created a little later, so that nobody waits for them to get
/// answers about the others.
const SLOW_TIME: Duration = Duration::from_secs(3);

impl ZoneFiles {
    /// Reads every file once. Files with errors are held later, at the first reload.
    pub async fn read_offer(&mut self) -> Vec<Zone> {
        let mut small: VecDeque<Name> =
            self.entries.origins().filter(|origin| unlikely(origin).is_none()).cloned().collect();
        small.make_contiguous().sort_unstable();
        let (mut large, mut offer, began) = (VecDeque::new(), Vec::new(), Instant::now());
        loop {
            self.lend_offers(&mut small, &mut large);
            let now = Instant::now();
            let is_done = large.is_empty() && self.workers.are_idle();
            let is_time_up = now >= began + SLOW_TIME && !self.workers.are_busy(now);
            if small.is_empty() && (is_done || is_time_up) {
                return offer;
            }
            // A worker that takes long makes room for another.
            let next =
                self.workers.next_free(now).into_iter().chain(Some(began + SLOW_TIME).filter(|at| *at > now)).min();
            let work = tokio::select! {
                work = self.workers.next() => work,
                () = sleep_until(next.unwrap_or(now)), if next.is_some() => continue,
            };
            let mut finished = Some(work);
            while let Some(FileWork { origin, copy, mut entry, steps, progress, .. }) = finished {
                if matches!(progress, Progress::Untouched) {
                    small.push_back(origin.clone());
                } else if !steps.is_empty() {
                    large.push_back(origin.clone());
                }
                let offered = entry.as_mut().and_then(TrackedFile::take_offer);
                self.put_back(&origin, copy, entry);
                if let Some((mut zone, marker)) = offered {
                    self.copy.offer(&zone, marker);
                    zone.set_version(marker.map_or([0; 8], |marker| marker.version));
                    offer.push(zone);
                }
                finished = self.workers.try_next();
            }
        }
    }

    /// Gives files to all free workers.
    fn lend_offers(&mut self, small: &mut VecDeque<Name>, large: &mut VecDeque<Name>) {
        let steps = || Steps { offer: true, ..Steps::default() };
        self.workers.relieve_batches(Instant::now());
        while self.workers.is_free_for_batch() && small.len() >= MIN_BATCH {
            self.lend_batch(small.drain(..small.len().min(MAX_BATCH)).map(|origin| (steps(), origin)).collect());
        }
        let is_left = self.workers.have_batch() && small.len() >= MIN_BATCH;
        for (lane, waiting) in [(Lane::Small, small), (Lane::Large, large)].into_iter().skip(usize::from(is_left)) {
            while self.workers.is_free(lane, Instant::now())
                && let Some(origin) = waiting.pop_front()
            {
                self.lend(origin, lane, steps());
            }
        }
    }
}
