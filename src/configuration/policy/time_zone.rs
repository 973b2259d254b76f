//! Time zones, from the embedded database: all nodes of a release agree, regardless of their systems.

use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::tz::{self, TimeZoneDatabase};

use super::hours::{Hours, LocalMinute};

/// The minutes of a week.
const WEEK: i64 = 7 * 24 * 60;

/// The time zone database. It is never read from the system.
static TABLE: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

/// The time zone of schedules.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimeZone(tz::TimeZone);

impl Default for TimeZone {
    fn default() -> TimeZone {
        TimeZone(tz::TimeZone::UTC)
    }
}

impl TimeZone {
    /// The minute of the week at this time, in seconds since 1970.
    pub fn minute_at(&self, now_s: u64) -> LocalMinute {
        let time = i64::try_from(now_s).ok().and_then(|now_s| Timestamp::from_second(now_s).ok()).unwrap_or_default();
        let local = self.0.to_datetime(time);
        let minute = u16::from(local.hour().unsigned_abs()) * 60 + u16::from(local.minute().unsigned_abs());
        LocalMinute { day: local.weekday().to_monday_zero_offset().unsigned_abs(), minute }
    }

    /// The seconds until this schedule begins, if it does not include this time.
    pub fn seconds_until(&self, hours: Hours, now_s: u64) -> u64 {
        let of_week = |at: LocalMinute| i64::from(at.day) * 24 * 60 + i64::from(at.minute);
        let now = self.minute_at(now_s);
        let minutes = i64::from(hours.minutes_until(now));
        // The clocks may change until then.
        let then = of_week(self.minute_at(now_s + minutes.unsigned_abs() * 60));
        let change = (then - of_week(now) - minutes + WEEK / 2).rem_euclid(WEEK) - WEEK / 2;
        ((minutes - change).max(0).unsigned_abs() * 60).saturating_sub(now_s % 60)
    }
}

impl FromStr for TimeZone {
    type Err = ();

    /// Parses a name such as `Europe/Berlin`.
    fn from_str(name: &str) -> Result<TimeZone, ()> {
        TABLE.get(name).map(TimeZone).map_err(drop)
    }
}

impl fmt::Display for TimeZone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.iana_name().unwrap_or("UTC"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_local_time_follows_summer_time() {
        let zone: TimeZone = "europe/berlin".parse().expect("it is in the table");
        assert_eq!(zone.to_string(), "Europe/Berlin");
        // The night of 29 March 2026, in which 01:59 is followed by 03:00, and that of 25 October, in which 02:00 comes twice.
        for (time, day, hour, minute) in [
            (1_774_745_940, 6, 1, 59),
            (1_774_746_000, 6, 3, 0),
            (1_792_889_940, 6, 2, 59),
            (1_792_890_000, 6, 2, 0),
            (1_792_893_600, 6, 3, 0),
        ] {
            assert_eq!(zone.minute_at(time), LocalMinute { day, minute: hour * 60 + minute }, "{time}");
        }
        let hours = Hours::read("7:00", "8:00", None).expect("hours");
        assert_eq!(
            zone.seconds_until(hours, 1_774_742_400 + 1),
            5 * 3600 - 1,
            "from 1:00 to 7:00, without the hour from 2 to 3"
        );
        assert_eq!(zone.seconds_until(hours, 1_774_828_800), 5 * 3600, "from 2:00 to 7:00 on an ordinary day");
        assert_eq!(TimeZone::default().minute_at(0), LocalMinute { day: 3, minute: 0 });
        assert!("Berlin".parse::<TimeZone>().is_err() && "".parse::<TimeZone>().is_err());
    }
}
