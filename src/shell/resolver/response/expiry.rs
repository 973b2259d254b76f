//! The end of an answer's use at the expiration of a signature (RFC 4035 §5.3.3). Unlike a TTL, it follows the wall clock.

use std::cell::Cell;
use std::time::Duration;

use domain::rdata::AllRecordData;
use tokio::time::Instant;

use super::Answer;
use crate::host::unix_time_s;
use crate::resolver::message_records::records;
use crate::resolver::validator::UseLimit;

/// How long a reading of the wall clock is used, so that cache hits need no second clock.
const READING_TIME: Duration = Duration::from_millis(10);

thread_local! {
    /// The last reading in seconds since 1970, with the time in which it is used.
    static READING: Cell<Option<(i64, Instant, Instant)>> = const { Cell::new(None) };
}

impl Answer {
    /// Adds the answer's own signatures to a limit. Those that expired more than `age` ago were not relied on.
    pub(super) fn limit_by_signatures(&self, limit: UseLimit, age: Duration) -> UseLimit {
        let sections = self.full.parsed().into_iter().flat_map(|message| [message.answer(), message.authority()]);
        let ends = sections.flatten().flat_map(records).flatten().filter_map(|record| match record.data() {
            AllRecordData::Rrsig(signature) => Some(signature.expiration().into_int()),
            _ => None,
        });
        let received_s = u64::try_from(unix_time_s()).unwrap_or(0).saturating_sub(age.as_secs());
        UseLimit { end_s: ends.filter(|end_s| u64::from(*end_s) >= received_s).chain(limit.end_s).min(), ..limit }
    }
}

/// The seconds until the end of a limit.
pub(super) fn remaining_s(limit: UseLimit) -> u32 {
    limit.end_s.map_or(u32::MAX, |end_s| (i64::from(end_s) - unix_time_s()).try_into().unwrap_or(0))
}

/// Whether the wall clock has reached this second since 1970.
pub(super) fn has_passed(end_s: u32, now: Instant) -> bool {
    let recent = READING.get().filter(|(_, from, until)| (*from..*until).contains(&now));
    let (now_s, ..) = recent.unwrap_or_else(|| {
        let reading = (unix_time_s(), now, now + READING_TIME);
        READING.set(Some(reading));
        reading
    });
    now_s >= end_s.into()
}
