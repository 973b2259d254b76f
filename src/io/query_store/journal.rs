//! The query log and statistics of one node, within the configured limits. Only searches wait for the disk.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use grapevine_answering::querylog::{
    AskingClient, BlockContent, CacheCounts, Figures, FoundQueries, GapCause, KeptQuery, KeptSpan, NewQuery, OpenBlock,
    QueryGap, QuerySearch, rows_before, seal, search, sort_addresses,
};
use grapevine_configuration::devices::ClientDevice;
use grapevine_dns::codec;
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::block_files::{BlockFiles, Unwritten};
use super::log_block::{LogBlock, remove};
use super::settings::{ClientDetail, QuerySettings};
use super::tap::NotedAnswer;
use crate::expiry_clock::ExpiryClock;
use crate::metrics::UpstreamTime;
use crate::ports::DeviceLookup;

/// The most bytes of sealed blocks that wait for the disk.
const MAX_UNWRITTEN: u64 = 16 << 20;
/// The most gaps that are told. The oldest ones are forgotten.
const MAX_GAPS: usize = 100;
/// Gaps with the same cause within this time are one.
const SAME_GAP_MS: u64 = 60_000;
/// The part of the time for which queries are kept after which a block ends. So queries are removed soon after that time.
const PARTS_OF_TIME: u64 = 16;
/// No block ends earlier.
const MIN_BLOCK_MS: u64 = 3_600_000;
/// Rows can still grow for this time.
pub(super) const SETTLED_MS: u64 = 1500;
/// Queries that are newer than this come from a wrong clock.
const DAY_MS: u64 = 86_400_000;

/// The statistics that are stored beside the blocks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct StoredStats {
    /// The start of the log's coverage, in milliseconds since 1970. Gaps are listed separately.
    since_ms: u64,
    figures: Figures,
    /// The number of the block that grows, and its rows that are in the statistics.
    counted: (u64, usize),
    gaps: VecDeque<QueryGap>,
}

impl StoredStats {
    fn encode(mut self) -> Vec<u8> {
        let cache = Vec::from_iter(self.figures.cache_counts().map(|counts| *counts));
        codec::encode(&(self, cache))
    }

    /// Files from before release 0.2.0 end before the cache counts. There is no checksum, so lengths are not trusted.
    fn decode(bytes: &[u8]) -> Option<StoredStats> {
        let Ok((mut stored, cache)) = codec::decode::<(StoredStats, Vec<CacheCounts>)>(bytes) else {
            return codec::decode(bytes).ok();
        };
        stored.figures.cache_counts().zip(cache).for_each(|(counts, value)| *counts = value);
        Some(stored)
    }
}

/// The queries and statistics.
#[derive(Debug, Default)]
pub(super) struct Journal {
    pub(super) settings: QuerySettings,
    pub(super) open: OpenBlock,
    /// The oldest first.
    pub(super) sealed: VecDeque<Arc<LogBlock>>,
    stats: StoredStats,
    /// Empty, with room for answers.
    pub(super) spare: Vec<NotedAnswer>,
    /// The logged form of recent clients.
    clients: HashMap<IpAddr, AskingClient>,
    clock: ExpiryClock,
}

impl Journal {
    /// Opens the log in the directory of the settings. A log with more detail than they permit is removed.
    pub(super) fn open(settings: QuerySettings, now_ms: u64) -> Journal {
        let journal = Journal::read(settings, now_ms);
        let Some(files) = journal.files().filter(|_| journal.has_too_much_detail()) else { return journal };
        tracing::info!("the stored query log has more detail than queries.addresses permits, and is removed");
        files.wipe();
        Journal::empty(journal.settings, now_ms)
    }

    fn empty(settings: QuerySettings, now_ms: u64) -> Journal {
        let clock = ExpiryClock::new(now_ms, now_ms, Instant::now());
        let stats = StoredStats { since_ms: now_ms, ..StoredStats::default() };
        Journal { settings, stats, clock, ..Journal::default() }
    }

    fn read(settings: QuerySettings, now_ms: u64) -> Journal {
        let mut journal = Journal::empty(settings, now_ms);
        let Some(files) = journal.files() else { return journal };
        let stored = files.figures().and_then(|bytes| StoredStats::decode(&bytes));
        let StoredStats { since_ms, figures, counted, gaps } = stored.unwrap_or_default();
        (journal.stats.figures, journal.stats.gaps) = (figures, gaps);
        if since_ms > 0 {
            journal.stats.since_ms = since_ms;
        }
        let blocks = files.read();
        let trusted_ms = files.clock().or(blocks.last().map(|block| block.head.span.last_ms)).unwrap_or(now_ms);
        journal.clock = ExpiryClock::new(trusted_ms, now_ms, Instant::now());
        if trusted_ms > now_ms + DAY_MS && !blocks.is_empty() {
            tracing::warn!(
                "the clock is more than a day behind the stored query log; searches omit the newer queries until it is \
                 corrected. Check the system time"
            );
        }
        for block in blocks {
            let rows = match block.number.cmp(&counted.0) {
                Ordering::Less => usize::MAX,
                Ordering::Equal => counted.1,
                Ordering::Greater => 0,
            };
            block.content().and_then(|content| journal.stats.figures.add(&content, rows..usize::MAX));
            journal.stats.figures.tidy(journal.expiry_ms(block.head.span.last_ms.min(now_ms)), journal.keep_ms());
            if since_ms == 0 {
                // The statistics were lost.
                journal.stats.since_ms = journal.stats.since_ms.min(block.head.span.first_ms);
            }
            journal.stats.counted = (block.number + 1, 0);
            journal.sealed.push_back(Arc::new(block));
        }
        journal
    }

    /// Whether a block, a figure or a gap has more detail about a client than the settings permit.
    fn has_too_much_detail(&self) -> bool {
        let permitted = self.settings.addresses;
        if permitted == ClientDetail::Whole {
            return false;
        }
        let is_too_detailed = |client: &AskingClient| !permitted.permits(client);
        let in_block = |block: &Arc<LogBlock>| {
            block.content().is_some_and(|content| content.clients().is_some_and(|all| all.iter().any(is_too_detailed)))
        };
        self.stats.figures.clients().any(is_too_detailed)
            || self
                .stats
                .gaps
                .iter()
                .any(|gap| matches!(&gap.cause, GapCause::Flood(client) if is_too_detailed(client)))
            || self.sealed.iter().any(in_block)
    }

    fn files(&self) -> Option<BlockFiles> {
        (self.settings.is_on() && self.settings.is_on_disk).then(|| BlockFiles(self.settings.directory.clone()))
    }

    /// Adds answers, and leaves the list empty. `devices` says which device has an address.
    pub(super) fn add(&mut self, answers: &mut Vec<NotedAnswer>, devices: Option<&dyn DeviceLookup>) {
        // An address can have passed to another device.
        self.clients.clear();
        // They are not moved, because that takes a good part of the time.
        for answer in &mut *answers {
            let client = self.client(answer, devices);
            answer.name.make_ascii_lowercase();
            sort_addresses(&mut answer.addresses, answer.rtype);
            let query = NewQuery {
                addresses: &answer.addresses,
                at_ms: answer.at_ms,
                client,
                name: &answer.name,
                rtype: answer.rtype,
                rcode: answer.rcode,
                source: &answer.source,
                took_us: answer.took_us.into(),
            };
            if !self.open.add(&query) {
                self.seal();
                self.open.add(&query);
            }
        }
        answers.clear();
    }

    fn client(&mut self, answer: &NotedAnswer, devices: Option<&dyn DeviceLookup>) -> AskingClient {
        let kept = self.settings.addresses;
        if let Some(hardware) = answer.hardware {
            return kept.of(answer.client, Some(&ClientDevice::new(hardware, vec![answer.client])));
        }
        let known = || kept.of(answer.client, devices.and_then(|devices| devices.known(answer.client)).as_deref());
        *self.clients.entry(answer.client).or_insert_with(known)
    }

    pub(super) fn add_upstreams(&mut self, times: Vec<UpstreamTime>) {
        for UpstreamTime { at_ms, address, took_us } in times {
            self.stats.figures.add_upstream(at_ms, &address, took_us);
        }
    }

    /// Notes queries that are missing.
    pub(super) fn note_gap(&mut self, (from_ms, until_ms): (u64, u64), queries: u64, cause: GapCause) {
        let is_same = |gap: &&mut QueryGap| gap.cause == cause && gap.until_ms + SAME_GAP_MS >= from_ms;
        if let Some(gap) = self.stats.gaps.iter_mut().find(is_same) {
            (gap.from_ms, gap.until_ms) = (gap.from_ms.min(from_ms), gap.until_ms.max(until_ms));
            gap.queries += queries;
            return;
        }
        self.stats.gaps.push_back(QueryGap { from_ms, until_ms, queries, cause });
        if self.stats.gaps.len() > MAX_GAPS {
            self.stats.gaps.pop_front();
        }
    }

    /// Ends the block that grows.
    fn seal(&mut self) {
        let open = std::mem::take(&mut self.open);
        if open.is_empty() {
            return;
        }
        let (number, rows) = self.stats.counted;
        self.stats.figures.add(&open, rows..usize::MAX);
        self.stats.counted = (number + 1, 0);
        self.sealed.push_back(Arc::new(LogBlock::new(&open, number)));
        self.trim(open.span().last_ms);
    }

    /// Whether a whole block waits for the disk.
    pub(super) fn has_unwritten_block(&self) -> bool {
        self.settings.is_on_disk && self.sealed.iter().any(|block| block.is_in_memory())
    }

    /// Queries before this time are not kept any more.
    pub(super) fn oldest_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.keep_ms())
    }

    fn keep_ms(&self) -> u64 {
        u64::try_from(self.settings.keep.as_millis()).unwrap_or(u64::MAX)
    }

    /// The time from which the age of stored queries is measured before they are deleted.
    fn expiry_ms(&self, now_ms: u64) -> u64 {
        now_ms.min(self.clock.trusted_ms())
    }

    /// Removes what is too old or too much.
    fn trim(&mut self, now_ms: u64) {
        let oldest = self.oldest_ms(self.expiry_ms(now_ms));
        // Either clock may be the wrong one, so queries from the future stay until they have certainly expired.
        let has_outlasted = self.clock.steady_for() >= self.settings.keep;
        let newest = if has_outlasted { now_ms.max(self.clock.trusted_ms()).saturating_add(DAY_MS) } else { u64::MAX };
        self.stats.figures.forget_after(newest);
        self.stats.figures.tidy(self.expiry_ms(now_ms), self.keep_ms());
        let is_over = |block: &Arc<LogBlock>| block.head.span.last_ms < oldest || block.head.span.first_ms > newest;
        while let Some(index) = self.sealed.iter().position(is_over) {
            self.remove(index);
        }
        self.stats.gaps.retain(|gap| gap.until_ms >= oldest);
        self.make_room(self.settings.bytes, |_| true, None);
    }

    /// Removes the oldest of these blocks until they fit. If one client has filled some, those go first, but for the queries of others in
    /// them: a client that floods the node then loses its own queries, and not the history of all.
    fn make_room(&mut self, bytes: u64, is_meant: impl Fn(&LogBlock) -> bool, cause: Option<&GapCause>) {
        while self.sealed.iter().filter(|block| is_meant(block)).map(|block| block.bytes).sum::<u64>() > bytes {
            let by_flood = self.sealed.iter().position(|block| is_meant(block) && block.head.flooded_by.is_some());
            let Some(index) = by_flood.or_else(|| self.sealed.iter().position(|block| is_meant(block))) else { return };
            let block = Arc::clone(&self.sealed[index]);
            let (span, client) = (block.head.span, block.head.flooded_by);
            let others = client.and_then(|client| block.without(client));
            let (times, rows) =
                ((span.first_ms, span.last_ms), others.as_ref().map_or(0, |others| others.head.span.rows));
            match (client, cause) {
                // Where only one client asks, its oldest queries go as anywhere else.
                (Some(client), _) if rows > 0 || index > 0 => {
                    self.note_gap(times, (span.rows - rows).into(), GapCause::Flood(client));
                }
                (_, Some(cause)) => self.note_gap(times, span.rows.into(), cause.clone()),
                _ => self.stats.since_ms = self.stats.since_ms.max(span.last_ms + 1),
            }
            match others {
                Some(others) => {
                    block.remove_file();
                    self.sealed[index] = Arc::new(others);
                }
                None => self.remove(index),
            }
        }
    }

    fn remove(&mut self, index: usize) {
        if let Some(block) = self.sealed.remove(index) {
            block.remove_file();
        }
    }

    /// Runs periodic work, and returns the data to write. The statistics can be rebuilt from the blocks, so they are
    /// written less often.
    pub(super) fn tidy(&mut self, now_ms: u64, now: Instant, with_stats: bool) -> Option<Unwritten> {
        self.clock.observe(now_ms, now, self.settings.keep);
        self.clients.clear();
        let longest = (self.keep_ms() / PARTS_OF_TIME).max(MIN_BLOCK_MS);
        if self.open.span().rows > 0 && self.open.span().first_ms + longest < now_ms {
            self.seal();
        }
        self.count(now_ms);
        self.trim(now_ms);
        Some(Unwritten {
            files: self.files()?,
            blocks: self.sealed.iter().filter(|block| block.is_in_memory()).cloned().collect(),
            open: if self.open.is_empty() { None } else { seal(&self.open) },
            figures: with_stats.then(|| self.stats.clone().encode()),
            trusted_ms: self.clock.trusted_ms(),
        })
    }

    /// Counts the rows that do not grow any more.
    fn count(&mut self, now_ms: u64) {
        let rows = rows_before(&self.open, now_ms.saturating_sub(SETTLED_MS));
        if rows > self.stats.counted.1 {
            self.stats.figures.add(&self.open, self.stats.counted.1..rows);
            self.stats.counted.1 = rows;
        }
    }

    /// The statistics up to now.
    pub(super) fn figures(&mut self, now_ms: u64) -> Cow<'_, Figures> {
        /// The expiry clock advances only when the log is tidied.
        const USUAL_LAG_MS: u64 = 300_000;
        self.count(now_ms);
        let mut figures = Cow::Borrowed(&self.stats.figures);
        // Expired names and clients are not shown, even if they are not deleted yet.
        if self.expiry_ms(now_ms) + USUAL_LAG_MS < now_ms {
            figures.to_mut().forget_details(self.oldest_ms(now_ms));
        }
        figures
    }

    /// Notes that these blocks are in their files now.
    pub(super) fn written(&mut self, written: Vec<(Arc<LogBlock>, PathBuf)>) {
        for (block, path) in written {
            match self.sealed.iter_mut().find(|kept| Arc::ptr_eq(kept, &block)) {
                Some(kept) => *kept = Arc::new(block.in_file(path)),
                // It was removed or replaced in the meantime.
                None => remove(&path),
            }
        }
    }

    /// Removes the oldest blocks that the disk does not take, beyond some.
    pub(super) fn give_up_unwritten(&mut self, problem: &str) {
        self.make_room(MAX_UNWRITTEN, LogBlock::is_in_memory, Some(&GapCause::Disk(problem.to_owned())));
    }

    /// The coverage of the query log.
    pub(super) fn span(&self, now_ms: u64) -> KeptSpan {
        let oldest = self.oldest_ms(now_ms);
        let since_ms = self.settings.is_on().then(|| self.stats.since_ms.max(oldest));
        KeptSpan { since_ms, now_ms, problem: None, gaps: self.stats.gaps.iter().cloned().collect() }
    }

    /// The newest results in the block that grows, and the other blocks, for [`find`].
    pub(super) fn begin_search(&self, wanted: &QuerySearch) -> (Vec<KeptQuery>, Vec<Arc<LogBlock>>) {
        let found = search(&self.open, wanted).expect("a block in memory can be read");
        (found, self.sealed.iter().cloned().collect())
    }
}

/// Completes a search with the blocks that do not grow any more.
pub(super) fn find(
    (mut found, mut blocks): (Vec<KeptQuery>, Vec<Arc<LogBlock>>),
    wanted: &QuerySearch,
    span: KeptSpan,
) -> FoundQueries {
    // The clock can have been set back, so they are not always in order.
    blocks.sort_by_key(|block| block.head.span.last_ms);
    let oldest_of = |found: &[KeptQuery]| found.get((wanted.limit as usize).wrapping_sub(1)).map(|query| query.at_ms);
    let mut oldest = oldest_of(&found);
    for block in blocks.iter().rev() {
        if oldest.is_some_and(|oldest| block.head.span.last_ms < oldest) {
            break;
        }
        found.extend(block.content().and_then(|content| search(&content, wanted)).unwrap_or_default());
        found.sort_by_key(|query| std::cmp::Reverse(query.at_ms));
        oldest = oldest_of(&found);
        found.retain(|query| oldest.is_none_or(|oldest| query.at_ms >= oldest));
    }
    FoundQueries { queries: found, until_ms: wanted.until_ms, kept: span }
}
