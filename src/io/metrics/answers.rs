//! Answers by type, response code and zone, and the time that they took. Counting costs each answer some nanoseconds, so
//! it can be switched off.
//!
//! Every thread that answers has a table of its own, so that no two processors write to the same memory. Times and zones
//! are taken from one in [`SAMPLE`] answers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

/// One in this many answers is looked at more closely.
const SAMPLE: u64 = 64;
/// The most zones that are counted. Answers about further ones count for the zone with an empty name.
const MAX_ZONES: usize = 1000;

/// The types that are counted by themselves.
const TYPES: [(u16, &str); 15] = [
    (1, "A"),
    (2, "NS"),
    (5, "CNAME"),
    (6, "SOA"),
    (12, "PTR"),
    (15, "MX"),
    (16, "TXT"),
    (28, "AAAA"),
    (33, "SRV"),
    (43, "DS"),
    (48, "DNSKEY"),
    (64, "SVCB"),
    (65, "HTTPS"),
    (255, "ANY"),
    (257, "CAA"),
];
/// All types: those above and the others.
const ROWS: usize = TYPES.len() + 1;

const RCODES: [&str; 7] = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED", "other"];

/// The upper ends of the buckets for times, in microseconds.
const BUCKETS_US: [u64; 12] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 10_000, 100_000];

/// The counts of one thread.
#[derive(Debug, Default)]
pub struct AnswerTable {
    answers: [[AtomicU64; RCODES.len()]; ROWS],
    seen: AtomicU64,
    times: [AtomicU64; BUCKETS_US.len() + 1],
    nanoseconds: AtomicU64,
}

/// The counts of all threads.
#[derive(Debug, Default)]
pub struct AnswerCounts {
    tables: Mutex<Vec<Arc<AnswerTable>>>,
    zones: Mutex<BTreeMap<String, u64>>,
}

/// A distribution of times.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TimeHistogram {
    /// The number of times up to each limit, which is in seconds. The last limit is infinite.
    pub buckets: Vec<(f64, u64)>,
    /// The sum in seconds.
    pub sum: f64,
}

impl AnswerTable {
    /// Counts a response. Returns whether it is one of the sample.
    #[inline]
    pub fn count(&self, response: &[u8]) -> bool {
        let rcode = usize::from(response.get(3).map_or(0, |flags| flags & 0x0f)).min(RCODES.len() - 1);
        self.answers[row(type_of(response))][rcode].fetch_add(1, Ordering::Relaxed);
        self.seen.fetch_add(1, Ordering::Relaxed).is_multiple_of(SAMPLE)
    }

    /// Whether one of the next answers is in the sample.
    #[inline]
    pub fn is_due(&self, coming: u64) -> bool {
        self.seen.load(Ordering::Relaxed) % SAMPLE + coming >= SAMPLE
    }

    /// Notes how long one answer took.
    pub fn note_time(&self, time: Duration) {
        let bucket = BUCKETS_US.partition_point(|end| Duration::from_micros(*end) < time);
        self.times[bucket].fetch_add(1, Ordering::Relaxed);
        self.nanoseconds.fetch_add(time.as_nanos() as u64, Ordering::Relaxed);
    }
}

impl AnswerCounts {
    /// A table for a thread that answers.
    pub fn new_table(&self) -> Arc<AnswerTable> {
        let table = Arc::<AnswerTable>::default();
        self.tables.lock().push(Arc::clone(&table));
        table
    }

    /// Counts an answer of the sample for its zone. If another thread is doing that, it is left out.
    pub fn count_zone(&self, zone: &str) {
        let Some(mut zones) = self.zones.try_lock() else { return };
        let zone = if zones.len() < MAX_ZONES || zones.contains_key(zone) { zone } else { "" };
        *zones.entry(zone.to_owned()).or_default() += SAMPLE;
    }

    /// The number of answers by type and response code, without those that are 0.
    pub fn by_type(&self) -> Vec<(&'static str, &'static str, u64)> {
        let mut found = Vec::new();
        let tables = self.tables.lock();
        for row in 0..ROWS {
            for (rcode, name) in RCODES.iter().enumerate() {
                let count = tables.iter().map(|table| table.answers[row][rcode].load(Ordering::Relaxed)).sum();
                if count > 0 {
                    found.push((TYPES.get(row).map_or("other", |(_, name)| name), *name, count));
                }
            }
        }
        found
    }

    /// The number of answers by zone, estimated from a sample.
    pub fn by_zone(&self) -> BTreeMap<String, u64> {
        self.zones.lock().clone()
    }

    /// The times of a sample of the answers.
    pub fn times(&self) -> TimeHistogram {
        let tables = self.tables.lock();
        let mut histogram = TimeHistogram::default();
        let ends = BUCKETS_US.iter().map(|end| *end as f64 / 1e6).chain([f64::INFINITY]);
        let mut total = 0;
        for (bucket, end) in ends.enumerate() {
            total += tables.iter().map(|table| table.times[bucket].load(Ordering::Relaxed)).sum::<u64>();
            histogram.buckets.push((end, total));
        }
        let nanoseconds: u64 = tables.iter().map(|table| table.nanoseconds.load(Ordering::Relaxed)).sum();
        histogram.sum = nanoseconds as f64 / 1e9;
        histogram
    }
}

#[inline]
fn row(rtype: u16) -> usize {
    TYPES.iter().position(|(number, _)| *number == rtype).unwrap_or(TYPES.len())
}

/// The type in the question of a response, which is never compressed; 0 if there is no question.
#[inline]
fn type_of(response: &[u8]) -> u16 {
    let mut at = 12;
    while let Some(&length) = response.get(at) {
        at += 1 + usize::from(length);
        if length == 0 {
            return response.get(at..at + 2).map_or(0, |bytes| u16::from_be_bytes([bytes[0], bytes[1]]));
        }
    }
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_counted_by_type_and_code() {
        let counts = AnswerCounts::default();
        let table = counts.new_table();
        let response = |rcode: u8, rtype: u8| {
            [&[0, 0, 0x80, rcode, 0, 1, 0, 0, 0, 0, 0, 0][..], b"\x03www\x07example\x00", &[0, rtype, 0, 1]].concat()
        };
        for (rcode, rtype) in [(0, 1), (0, 1), (3, 28), (9, 99)] {
            table.count(&response(rcode, rtype));
        }
        assert!(!table.count(&[]), "only the first of them is in the sample");
        let expected = [("A", "NOERROR", 2), ("AAAA", "NXDOMAIN", 1), ("other", "NOERROR", 1), ("other", "other", 1)];
        assert_eq!(counts.by_type(), expected);
        table.note_time(Duration::from_micros(3));
        let times = counts.times();
        assert_eq!((times.buckets[1].1, times.buckets[2].1, times.buckets.last().map(|last| last.1)), (0, 1, Some(1)));
        counts.count_zone("example.");
        assert_eq!(counts.by_zone(), BTreeMap::from([("example.".to_owned(), SAMPLE)]));
    }
}
