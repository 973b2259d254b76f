//! Query statistics: totals per minute, hour and day. The totals of nodes are added, so many nodes answer as quickly as
//! one.

use std::collections::{BTreeMap, VecDeque};
use std::ops::{AddAssign, Range};
use std::sync::Arc;

use grapevine_dns::zone::{Name, RecordType};
use serde::{Deserialize, Serialize};

use super::block::{BlockContent, Column, Numbers, Times};
use super::durations::DurationSketch;
use super::query::{AnswerSource, AskingClient, KeptSpan, QuerySearch};
use super::search::{Selection, each_name, is_error};
use super::top_counts::TopCounts;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;
/// The interval lengths, each with the age at which its totals are rolled up into the next length.
const LENGTHS: [(u64, u64); 3] = [(MINUTE_MS, 2 * HOUR_MS), (HOUR_MS, 2 * DAY_MS), (DAY_MS, 32 * DAY_MS)];
/// The maximum number of upstreams per interval. Users have a few.
const MAX_UPSTREAMS: usize = 64;

/// The totals of one interval.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FigureSum {
    /// The number of queries.
    pub queries: u64,
    /// The number of blocked queries.
    pub blocked: u64,
    /// The number of errors, such as SERVFAIL. NXDOMAIN is not an error.
    pub errors: u64,
    /// How long the answers took.
    pub took: DurationSketch,
    /// The query types.
    pub types: TopCounts<RecordType>,
    /// The names.
    pub names: TopCounts<Name>,
    /// The blocked names.
    pub blocked_names: TopCounts<Name>,
    /// The clients.
    pub clients: TopCounts<AskingClient>,
    /// The upstreams by address.
    pub upstreams: BTreeMap<Arc<str>, UpstreamFigures>,
    /// The use of the cache. It is stored and sent separately, because files from before release 0.2.0 lack it.
    #[serde(skip)]
    pub cache: CacheCounts,
}

/// The recursive queries that got an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CacheCounts {
    /// The number of answers from the cluster's cache.
    pub hits: u64,
    /// The number of answers from upstreams.
    pub misses: u64,
}

impl AddAssign for CacheCounts {
    fn add_assign(&mut self, other: CacheCounts) {
        self.hits += other.hits;
        self.misses += other.misses;
    }
}

/// The statistics of one upstream.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct UpstreamFigures {
    /// The number of queries.
    pub asked: u64,
    /// The number of queries without a usable answer.
    pub failed: u64,
    /// How long the others took.
    pub took: DurationSketch,
}

/// The number of queries in one interval.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Traffic {
    /// Its start, in milliseconds since 1970.
    pub from_ms: u64,
    /// The number of queries.
    pub queries: u64,
    /// The number of blocked queries.
    pub blocked: u64,
    /// They are sent separately, as release 0.2.0 expects.
    #[serde(skip)]
    pub details: TrafficDetails,
}

/// The further statistics of one interval.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct TrafficDetails {
    /// The number of errors.
    pub errors: u64,
    /// The use of the cache.
    pub cache: CacheCounts,
    /// How long the answers took.
    pub took: DurationSketch,
}

impl Traffic {
    /// Adds the queries of another interval or node.
    pub fn merge(&mut self, other: &Traffic) {
        self.queries += other.queries;
        self.blocked += other.blocked;
        self.details.errors += other.details.errors;
        self.details.cache += other.details.cache;
        self.details.took.merge(&other.details.took);
    }
}

/// The statistics of one node for a period.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeFigures {
    /// The totals.
    pub sum: FigureSum,
    /// The traffic per interval.
    pub traffic: Vec<Traffic>,
    /// The coverage of the node's query log.
    pub kept: KeptSpan,
}

impl FigureSum {
    /// Adds the statistics of another period or node.
    pub fn merge(&mut self, other: &FigureSum) {
        self.queries += other.queries;
        self.blocked += other.blocked;
        self.errors += other.errors;
        self.cache += other.cache;
        self.took.merge(&other.took);
        self.types.merge(&other.types);
        self.names.merge(&other.names);
        self.blocked_names.merge(&other.blocked_names);
        self.clients.merge(&other.clients);
        for (address, figures) in &other.upstreams {
            if let Some(sum) = self.upstream(address) {
                sum.asked += figures.asked;
                sum.failed += figures.failed;
                sum.took.merge(&figures.took);
            }
        }
    }

    fn upstream(&mut self, address: &Arc<str>) -> Option<&mut UpstreamFigures> {
        let has_room = self.upstreams.len() < MAX_UPSTREAMS || self.upstreams.contains_key(address);
        has_room.then(|| self.upstreams.entry(Arc::clone(address)).or_default())
    }

    /// The totals of some rows of a block. `None` if it cannot be read.
    fn of_rows(block: &impl BlockContent, rows: impl Iterator<Item = usize>) -> Option<FigureSum> {
        let (kinds, clients, names) = (block.kinds()?, block.clients()?, block.column(Column::Names as usize)?);
        let name = Numbers::read(block, Column::Name)?;
        let client = Numbers::read(block, Column::Client)?;
        let kind = Numbers::read(block, Column::Kind)?;
        let count = Numbers::read(block, Column::Count)?;
        let took = block.column(Column::Took as usize)?;
        let names: Vec<&[u8]> = each_name(&names).collect();
        let (mut of_names, mut of_blocked) = (vec![0; names.len()], vec![0; names.len()]);
        let (mut of_clients, mut of_kinds) = (vec![0; clients.len()], vec![0; kinds.len()]);
        let (mut sum, mut of_steps) = (FigureSum::default(), [0; 256]);
        for row in rows {
            let (number, count) = (kind.get(row), count.get(row) as u64);
            *of_kinds.get_mut(number)? += count;
            *of_names.get_mut(name.get(row))? += count;
            if matches!(kinds[number].source, AnswerSource::Blocked(_)) {
                of_blocked[name.get(row)] += count;
            }
            *of_clients.get_mut(client.get(row))? += count;
            of_steps[usize::from(*took.get(row)?)] += count;
        }
        let mut types = BTreeMap::<RecordType, u64>::new();
        for (kind, count) in kinds.iter().zip(of_kinds) {
            sum.queries += count;
            match kind.source {
                AnswerSource::Blocked(_) => sum.blocked += count,
                AnswerSource::Cache => sum.cache.hits += count,
                AnswerSource::Upstream(_) => sum.cache.misses += count,
                _ => {}
            }
            sum.errors += if is_error(kind.rcode) { count } else { 0 };
            *types.entry(kind.rtype).or_default() += count;
        }
        for (step, count) in of_steps.into_iter().enumerate().filter(|(_, count)| *count > 0) {
            sum.took.add_step(step as u8, count);
        }
        let top = |mut counts: Vec<u64>| {
            // A name with several sets of addresses has several entries.
            let mut firsts = hashbrown::HashMap::new();
            for number in 0..counts.len() {
                if let count @ 1.. = std::mem::take(&mut counts[number]) {
                    counts[*firsts.entry(names[number]).or_insert(number)] += count;
                }
            }
            // The names are made only for those that are kept.
            let top = TopCounts::new(counts.into_iter().enumerate());
            top.map(|number| Name::from_valid_wire(names[number]))
        };
        (sum.names, sum.blocked_names) = (top(of_names), top(of_blocked));
        sum.types = TopCounts::new(types);
        sum.clients = TopCounts::new(clients.iter().copied().zip(of_clients));
        Some(sum)
    }
}

/// The sum that begins at this time.
fn sum_of(sums: &mut VecDeque<(u64, FigureSum)>, begin: u64) -> &mut FigureSum {
    let at = sums.partition_point(|(from, _)| *from < begin);
    if sums.get(at).is_none_or(|(from, _)| *from != begin) {
        sums.insert(at, (begin, FigureSum::default()));
    }
    &mut sums[at].1
}

/// The sums of one node.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Figures {
    /// The sums of each length with their beginnings, the oldest first.
    sums: [VecDeque<(u64, FigureSum)>; LENGTHS.len()],
}

impl Figures {
    /// Adds some rows of a block. `None` if it cannot be read.
    pub fn add(&mut self, block: &impl BlockContent, rows: Range<usize>) -> Option<()> {
        let rows = rows.start..rows.end.min(block.span().rows as usize);
        self.add_rows(block, 0, rows, |_| true)
    }

    /// Adds the queries of a block that match a search.
    pub fn add_found(&mut self, block: &impl BlockContent, search: &QuerySearch) -> Option<()> {
        let Some(selection) = Selection::of(block, search)? else { return Some(()) };
        // Minutes of a whole month would take long, and nobody looks at them.
        let since = search.until_ms.min(block.span().last_ms).saturating_sub(search.from_ms);
        let length = LENGTHS.iter().position(|(_, until_ms)| since <= *until_ms).unwrap_or(LENGTHS.len() - 1);
        self.add_rows(block, length, selection.rows.clone(), |row| selection.has(*row))
    }

    /// Adds rows to the sums of one length.
    fn add_rows(
        &mut self,
        block: &impl BlockContent,
        length: usize,
        rows: Range<usize>,
        is_wanted: impl Fn(&usize) -> bool,
    ) -> Option<()> {
        let (times, (length_ms, _)) = (Times::read(block)?, LENGTHS[length]);
        let (mut row, end) = (rows.start, rows.end);
        while row < end {
            let begin = times.get(row) / length_ms * length_ms;
            // A damaged block can be out of order.
            let next = times.first_at(end, begin + length_ms).max(row + 1);
            sum_of(&mut self.sums[length], begin).merge(&FigureSum::of_rows(block, (row..next).filter(&is_wanted))?);
            row = next;
        }
        Some(())
    }

    /// Records an upstream's response time in microseconds, or its failure.
    pub fn add_upstream(&mut self, at_ms: u64, address: &Arc<str>, took_us: Option<u64>) {
        let Some(figures) = sum_of(&mut self.sums[0], at_ms / MINUTE_MS * MINUTE_MS).upstream(address) else { return };
        figures.asked += 1;
        match took_us {
            Some(took_us) => figures.took.add(took_us),
            None => figures.failed += 1,
        }
    }

    /// Removes the sums that begin after this time. They were recorded with a wrong clock.
    pub fn forget_after(&mut self, newest_ms: u64) {
        self.sums.iter_mut().for_each(|sums| sums.retain(|(from, _)| *from <= newest_ms));
    }

    /// The cache counts of all sums, in a fixed order.
    pub fn cache_counts(&mut self) -> impl Iterator<Item = &mut CacheCounts> {
        self.sums.iter_mut().flatten().map(|(_, sum)| &mut sum.cache)
    }

    /// The clients in all sums, with duplicates.
    pub fn clients(&self) -> impl Iterator<Item = &AskingClient> {
        self.sums.iter().flatten().flat_map(|(_, sum)| sum.clients.iter().map(|(client, _)| client))
    }

    /// Rolls up old minutes into hours, and old hours into days. Names and clients are kept for `details_ms`.
    pub fn tidy(&mut self, now_ms: u64, details_ms: u64) {
        for (index, (_, keep_ms)) in LENGTHS.into_iter().enumerate() {
            let next = LENGTHS.get(index + 1).map(|(length, _)| *length);
            // Whole sums of the next length only, so that no two sums are about the same time.
            let end = now_ms.saturating_sub(keep_ms) / next.unwrap_or(DAY_MS) * next.unwrap_or(DAY_MS);
            let old = self.sums[index].partition_point(|(from, _)| *from < end);
            for (from, sum) in self.sums[index].drain(..old).collect::<Vec<_>>() {
                let Some(length) = next else { continue };
                sum_of(&mut self.sums[index + 1], from / length * length).merge(&sum);
            }
        }
        self.forget_details(now_ms.saturating_sub(details_ms));
    }

    /// Removes the names and clients from the sums that end before this time.
    pub fn forget_details(&mut self, oldest: u64) {
        for (sums, (length, _)) in self.sums.iter_mut().zip(LENGTHS) {
            for (_, sum) in sums.iter_mut().take_while(|(from, _)| from + length <= oldest) {
                (sum.names, sum.blocked_names, sum.clients) = Default::default();
            }
        }
    }

    /// The statistics of a period, and its traffic per interval. Intervals that overlap it count in full, so it can
    /// begin earlier than requested.
    pub fn between(&self, from_ms: u64, until_ms: u64) -> (FigureSum, Vec<Traffic>) {
        let (mut total, mut traffic) = (FigureSum::default(), Vec::new());
        for (sums, (length, _)) in self.sums.iter().zip(LENGTHS).rev() {
            for (from, sum) in sums.iter().filter(|(from, _)| from + length > from_ms && *from < until_ms) {
                total.merge(sum);
                let details = TrafficDetails { errors: sum.errors, cache: sum.cache, took: sum.took.clone() };
                traffic.push(Traffic { from_ms: *from, queries: sum.queries, blocked: sum.blocked, details });
            }
        }
        (total, traffic)
    }
}
