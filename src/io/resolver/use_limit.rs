//! The end of an answer's use at the expiration of a signature (RFC 4035 §5.3.3). Unlike a TTL, it follows the wall clock.

use std::cell::Cell;
use std::time::Duration;

use domain::base::Message;
use domain::rdata::AllRecordData;
use tokio::time::Instant;

use super::message_records::records;
use crate::host::unix_time_s;

/// How long a reading of the wall clock is used, so that cache hits need no second clock.
const READING_TIME: Duration = Duration::from_millis(10);

thread_local! {
    /// The last reading in seconds since 1970, with the time in which it is used.
    static READING: Cell<Option<(i64, Instant, Instant)>> = const { Cell::new(None) };
}

/// How validation limits the use of an answer, whatever its TTL.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct UseLimit {
    /// The end of its use, also as a stale answer. In seconds since 1970.
    pub(super) end_s: Option<u32>,
    /// Whether the answer was accepted only because the clock can be wrong. Other members do not get it.
    pub(super) is_provisional: bool,
}

impl UseLimit {
    /// Adds the signatures in a message. Those that expired more than `age` ago were not relied on.
    pub(super) fn with_signatures(self, message: Option<&Message<[u8]>>, age: Duration) -> UseLimit {
        let sections = message.into_iter().flat_map(|message| [message.answer(), message.authority()]);
        let ends = sections.flatten().flat_map(records).flatten().filter_map(|record| match record.data() {
            AllRecordData::Rrsig(signature) => Some(signature.expiration().into_int()),
            _ => None,
        });
        let received_s = u64::try_from(unix_time_s()).unwrap_or(0).saturating_sub(age.as_secs());
        UseLimit { end_s: ends.filter(|end_s| u64::from(*end_s) >= received_s).chain(self.end_s).min(), ..self }
    }

    /// The seconds until its end.
    pub(super) fn remaining_s(self) -> u32 {
        self.end_s.map_or(u32::MAX, |end_s| (i64::from(end_s) - unix_time_s()).try_into().unwrap_or(0))
    }

    /// Whether the wall clock has reached its end.
    pub(super) fn has_ended(self, now: Instant) -> bool {
        self.end_s.is_some_and(|end_s| wall_clock_s(now) >= end_s.into())
    }
}

fn wall_clock_s(now: Instant) -> i64 {
    let recent = READING.get().filter(|(_, from, until)| (*from..*until).contains(&now));
    let (now_s, ..) = recent.unwrap_or_else(|| {
        let reading = (unix_time_s(), now, now + READING_TIME);
        READING.set(Some(reading));
        reading
    });
    now_s
}
