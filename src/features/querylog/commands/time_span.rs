//! The part of the past that a user means, in the time zone of this machine.

use std::time::Duration;

use anyhow::{anyhow, bail};
use grapevine_control::cli::{CommandFailure, Exit};
use grapevine_dns::text::span;
use grapevine_io::host::wall_ms;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan, ZonedDateTime};

/// The options that select a time range.
#[derive(clap::Args, Debug, Default)]
pub(crate) struct SpanArgs {
    /// Only the most recent period, such as 1h or 7d
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, conflicts_with_all = ["since", "until"])]
    last: Option<Duration>,
    /// Start of the time range: 21:00, 2026-12-24, or "2026-12-24 21:00"
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// End of the time range, in the same format
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
}

/// A past time range in milliseconds since 1970. A missing bound means no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct PastSpan {
    pub(crate) from_ms: Option<u64>,
    pub(crate) until_ms: Option<u64>,
}

/// A time as users write it.
enum WrittenTime {
    /// On any day.
    OfDay(Time),
    Exact(DateTime),
}

impl SpanArgs {
    pub(crate) fn read(&self) -> Result<PastSpan, CommandFailure> {
        self.at(&zoned(wall_ms(), &TimeZone::system())).map_err(|problem| CommandFailure::say(Exit::Usage, problem))
    }

    /// Whether the time has an end. Then no new queries can follow.
    pub(crate) fn is_over(&self) -> bool {
        self.until.is_some()
    }

    /// The time as text, after "queries". Without any option, statistics are about the last hour.
    pub(crate) fn words(&self) -> String {
        match (self.last, &self.since, &self.until) {
            (Some(last), ..) => format!("in the last {}", span(last.as_secs())),
            (None, None, None) => "in the last hour".to_owned(),
            (None, Some(since), None) => format!("since {since}"),
            (None, None, Some(until)) => format!("in the hour before {until}"),
            (None, Some(since), Some(until)) => format!("from {since} until {until}"),
        }
    }

    fn at(&self, now: &ZonedDateTime) -> anyhow::Result<PastSpan> {
        if let Some(last) = self.last {
            let now_ms = now.timestamp().as_millisecond().max(0) as u64;
            return Ok(PastSpan { from_ms: Some(now_ms.saturating_sub(last.as_millis() as u64)), until_ms: None });
        }
        let zone = now.time_zone();
        // The last such time that is over: in the morning, 21:00 is yesterday.
        let since = match self.since.as_deref().map(read_time).transpose()? {
            None => None,
            Some(WrittenTime::Exact(time)) => Some(on_clock(time, zone)?),
            Some(WrittenTime::OfDay(time)) => {
                let today = on_clock(now.date().to_datetime(time), zone)?;
                let yesterday = || on_clock(now.date().saturating_sub(1.day()).to_datetime(time), zone);
                Some(if today > *now { yesterday()? } else { today })
            }
        };
        let until = match self.until.as_deref().map(read_time).transpose()? {
            None => None,
            Some(WrittenTime::Exact(time)) => Some(on_clock(time, zone)?),
            // The first such time after the beginning: from 22:00 until 06:00 is a night.
            Some(WrittenTime::OfDay(time)) => {
                let first = since.as_ref().unwrap_or(now).date();
                let same_day = on_clock(first.to_datetime(time), zone)?;
                let day_after = || on_clock(first.saturating_add(1.day()).to_datetime(time), zone);
                let day_before = || on_clock(first.saturating_sub(1.day()).to_datetime(time), zone);
                Some(match &since {
                    Some(since) if same_day <= *since => day_after()?,
                    None if same_day > *now => day_before()?,
                    _ => same_day,
                })
            }
        };
        if let (Some(since), Some(until)) = (&since, &until)
            && since >= until
        {
            bail!("--until is before --since");
        }
        let ms = |time: Option<ZonedDateTime>| time.map(|time| time.timestamp().as_millisecond().max(0) as u64);
        Ok(PastSpan { from_ms: ms(since), until_ms: ms(until) })
    }
}

fn read_time(text: &str) -> anyhow::Result<WrittenTime> {
    let text = text.trim();
    // Users write 8:30.
    let hour = text.split(':').next().unwrap_or_default();
    let of_day = if hour.len() == 1 { format!("0{text}") } else { text.to_owned() };
    if let Ok(time) = of_day.parse::<Time>()
        && text.contains(':')
    {
        return Ok(WrittenTime::OfDay(time));
    }
    let midnight = |date: Date| date.to_datetime(Time::midnight());
    let exact = text.parse::<DateTime>().or_else(|_| text.parse::<Date>().map(midnight));
    exact.map(WrittenTime::Exact).map_err(|_| anyhow!("{text:?} is not a time, such as 21:00 or \"2026-12-24 21:00\""))
}

fn on_clock(time: DateTime, zone: &TimeZone) -> anyhow::Result<ZonedDateTime> {
    Ok(time.to_zoned_datetime(zone.clone())?)
}

/// Shows times of the past, each as short as it stays clear.
pub(super) struct ClockTimes {
    now: ZonedDateTime,
    /// Whether all are of today.
    of_today: bool,
}

impl ClockTimes {
    /// For times from this one on, in milliseconds since 1970.
    pub(super) fn since(oldest_ms: u64) -> ClockTimes {
        let now = zoned(wall_ms(), &TimeZone::system());
        let of_today = zoned(oldest_ms, now.time_zone()).date() == now.date();
        ClockTimes { now, of_today }
    }

    /// For times that are given to another command.
    pub(super) fn with_date() -> ClockTimes {
        ClockTimes { now: zoned(wall_ms(), &TimeZone::system()), of_today: false }
    }

    pub(super) fn show(&self, at_ms: u64) -> String {
        let format = if self.of_today { "%H:%M:%S" } else { "%Y-%m-%d %H:%M:%S" };
        zoned(at_ms, self.now.time_zone()).strftime(format).to_string()
    }
}

fn zoned(at_ms: u64, zone: &TimeZone) -> ZonedDateTime {
    let time = i64::try_from(at_ms).ok().and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok());
    time.unwrap_or_default().to_zoned_datetime(zone.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_of_day_are_those_that_users_mean() {
        let span = |now: &str, since: Option<&str>, until: Option<&str>| {
            let now: ZonedDateTime = format!("{now}[Europe/Berlin]").parse().expect("a time");
            let args = SpanArgs { last: None, since: since.map(str::to_owned), until: until.map(str::to_owned) };
            args.at(&now).map(|span| {
                let shown = |ms: Option<u64>| {
                    ms.map_or("-".to_owned(), |ms| zoned(ms, now.time_zone()).strftime("%d %H:%M").to_string())
                };
                format!("{} {}", shown(span.from_ms), shown(span.until_ms))
            })
        };
        for (now, since, until, expected) in [
            ("2026-12-22T09:00", Some("21:00"), Some("22:00"), "21 21:00 21 22:00"),
            ("2026-12-22T09:00", Some("22:00"), Some("06:00"), "21 22:00 22 06:00"),
            ("2026-12-22T02:00", Some("22:00"), Some("06:00"), "21 22:00 22 06:00"),
            ("2026-12-22T09:00", Some("8:30"), None, "22 08:30 -"),
            ("2026-12-22T09:00", None, Some("10:00"), "- 21 10:00"),
            ("2026-12-22T09:00", Some("2026-12-20"), Some("2026-12-20 12:30"), "20 00:00 20 12:30"),
            // That night, 2:00 was followed by 3:00.
            ("2026-03-29T09:00", Some("02:30"), None, "29 03:30 -"),
        ] {
            assert_eq!(span(now, since, until).ok().as_deref(), Some(expected), "{now} {since:?} {until:?}");
        }
        assert!(span("2026-12-22T09:00", Some("2026-12-20"), Some("2026-12-19")).is_err());
        for wrong in ["", "soon", "25:00", "2026-13-01", "7"] {
            assert!(span("2026-12-22T09:00", Some(wrong), None).is_err(), "{wrong:?}");
        }
    }
}
