//! Weekly schedules during which a rule applies, such as 20:00 to 07:00 on weekdays.

use std::fmt;

/// The minutes of a day.
const DAY: u16 = 24 * 60;
const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const ALL_DAYS: u8 = 0b111_1111;
const WEEKDAYS: u8 = 0b001_1111;
const WEEKENDS: u8 = 0b110_0000;

/// A weekly schedule. A period that ends on the next day belongs to the day on which it begins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Hours {
    /// The first minute of the day.
    from: u16,
    /// The minute after the last one. If it is not after `from`, it is on the next day.
    to: u16,
    /// A bit for each day on which it begins, Monday first.
    days: u8,
}

/// A weekly schedule in the API, in the cluster's time zone.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "HoursRequest")]
pub struct Schedule {
    /// The start time, such as `20:00`.
    pub from: String,
    /// The end time, such as `07:00`, which can be on the next day.
    pub to: String,
    /// The days on which it starts: `weekdays`, `weekends`, or days such as `mon,wed` and `sun-thu`. Default: every
    /// day. Responses list single days.
    #[serde(default)]
    pub days: Option<String>,
}

impl Schedule {
    /// Parses it.
    pub fn read(&self) -> Result<Hours, HoursError> {
        Hours::read(&self.from, &self.to, self.days.as_deref())
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.read() {
            Ok(hours) => hours.fmt(f),
            Err(error) => error.fmt(f),
        }
    }
}

/// A minute of a week.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LocalMinute {
    /// 0 for Monday.
    pub day: u8,
    /// The minute of the day.
    pub minute: u16,
}

/// Why a schedule is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum HoursError {
    /// Its start or its end is missing.
    #[error("a schedule needs a start and an end, such as from 20:00 to 07:00")]
    Incomplete,
    /// It covers the whole week.
    #[error("from {from} to {to} is always; leave the times out")]
    Always {
        /// Its start.
        from: String,
        /// Its end.
        to: String,
    },
    /// This is not a time of day.
    #[error("{0:?} is no time of the day such as 20:00")]
    Time(String),
    /// These are not days of the week.
    #[error("{0:?}: write weekdays, weekends, or days such as mon,wed or sun-thu")]
    Days(String),
}

impl Hours {
    /// Parses a schedule: `20:00`, `7:00`, and `weekdays`, `weekends`, `mon,wed` or `sun-thu`. Without days, all are
    /// meant. An error explains the syntax.
    pub fn read(from: &str, to: &str, days: Option<&str>) -> Result<Hours, HoursError> {
        if from.is_empty() || to.is_empty() {
            return Err(HoursError::Incomplete);
        }
        let hours = Hours {
            from: read_time(from)? % DAY,
            to: read_time(to)? % DAY,
            days: days.map_or(Ok(ALL_DAYS), read_days)?,
        };
        match hours.from == hours.to && hours.days == ALL_DAYS {
            true => Err(HoursError::Always { from: from.to_owned(), to: to.to_owned() }),
            false => Ok(hours),
        }
    }

    /// Whether the period includes this minute.
    pub fn include(self, at: LocalMinute) -> bool {
        let begins_on = |day: u8| self.days & (1 << (day % 7)) != 0;
        let is_overnight = self.to <= self.from;
        let is_first_day = begins_on(at.day) && at.minute >= self.from && (is_overnight || at.minute < self.to);
        is_first_day || is_overnight && begins_on(at.day + 6) && at.minute < self.to
    }

    /// The minutes until the next period begins, if none includes this minute.
    pub fn minutes_until(self, at: LocalMinute) -> u32 {
        let begins = (0..=7_u8).filter(|ahead| self.days & (1 << ((at.day + ahead) % 7)) != 0);
        let minutes = begins.map(|ahead| u32::from(ahead) * u32::from(DAY) + u32::from(self.from));
        minutes.filter_map(|minutes| minutes.checked_sub(at.minute.into())).min().unwrap_or(0)
    }

    /// Whether any minute is in both schedules.
    pub fn overlaps(self, other: Hours) -> bool {
        let begins_within = |one: Hours, other: Hours| {
            (0..7).any(|day| one.days & (1 << day) != 0 && other.include(LocalMinute { day, minute: one.from }))
        };
        begins_within(self, other) || begins_within(other, self)
    }

    /// A daily schedule that begins when a period of this one ends.
    pub fn end(self) -> Hours {
        Hours { from: self.to % DAY, to: self.from, days: ALL_DAYS }
    }

    /// The schedule for the API.
    pub fn to_schedule(self) -> Schedule {
        let [from, to] = [self.from, self.to].map(|minute| format!("{:02}:{:02}", minute / 60, minute % 60));
        Schedule { from, to, days: (self.days != ALL_DAYS).then(|| Vec::from_iter(self.names()).join(",")) }
    }

    /// The schedule as a DNS label, such as `2000-0700-sat-sun`.
    pub fn to_label(self) -> String {
        let time = |minute: u16| format!("{:02}{:02}", minute / 60, minute % 60);
        let days: String =
            if self.days == ALL_DAYS { String::new() } else { self.names().map(|day| format!("-{day}")).collect() };
        format!("{}-{}{days}", time(self.from), time(self.to))
    }

    /// Parses such a label.
    pub fn of_label(label: &str) -> Option<Hours> {
        let time = |text: &str| {
            let (hour, minute) = text.split_at_checked(2)?;
            read_time(&format!("{hour}:{minute}")).ok().filter(|minute| *minute < DAY)
        };
        let mut parts = label.split('-');
        let (from, to) = (time(parts.next()?)?, time(parts.next()?)?);
        let days = parts.map(|name| day(&name.to_ascii_lowercase())).try_fold(0, |days, day| Some(days | 1 << day?))?;
        Some(Hours { from, to, days: if days == 0 { ALL_DAYS } else { days } })
    }

    fn names(self) -> impl Iterator<Item = &'static str> {
        DAYS.into_iter().enumerate().filter(move |(day, _)| self.days & (1 << day) != 0).map(|(_, name)| name)
    }
}

impl serde::Serialize for Hours {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_label())
    }
}

impl<'de> serde::Deserialize<'de> for Hours {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Hours::of_label(&String::deserialize(deserializer)?).ok_or_else(|| serde::de::Error::custom("not a schedule"))
    }
}

/// `from 20:00 to 07:00 on weekdays`
impl fmt::Display for Hours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Hours { from, to, days } = *self;
        if from != to {
            write!(f, "from {:02}:{:02} to {:02}:{:02}", from / 60, from % 60, to / 60, to % 60)?;
        } else {
            write!(f, "for a day from {:02}:{:02}", from / 60, from % 60)?;
        }
        match days {
            ALL_DAYS => Ok(()),
            WEEKDAYS => f.write_str(" on weekdays"),
            WEEKENDS => f.write_str(" on weekends"),
            _ => write!(f, " on {}", self.names().collect::<Vec<_>>().join(", ")),
        }
    }
}

fn read_time(text: &str) -> Result<u16, HoursError> {
    let (hour, minute) = text.split_once(':').unwrap_or((text, "00"));
    let number = |text: &str, digits: std::ops::RangeInclusive<usize>| -> Option<u16> {
        (digits.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())).then(|| text.parse().ok())?
    };
    let time = number(hour, 1..=2).zip(number(minute, 2..=2)).filter(|(_, minute)| *minute < 60);
    let minutes = time.map(|(hour, minute)| hour * 60 + minute).filter(|minutes| *minutes <= DAY);
    minutes.ok_or_else(|| HoursError::Time(text.to_owned()))
}

fn read_days(text: &str) -> Result<u8, HoursError> {
    let problem = || HoursError::Days(text.to_owned());
    let mut days = 0;
    for part in text.to_ascii_lowercase().split(',').map(str::trim) {
        days |= match part {
            "weekdays" | "weekday" => WEEKDAYS,
            "weekends" | "weekend" => WEEKENDS,
            _ => {
                let (first, last) = part.split_once('-').unwrap_or((part, part));
                let (first, last) = day(first).zip(day(last)).ok_or_else(problem)?;
                let count = (last + 7 - first) % 7 + 1;
                (first..first + count).fold(0, |days, day| days | 1 << (day % 7))
            }
        };
    }
    Ok(days)
}

/// The day with this name, of which three letters are enough.
fn day(name: &str) -> Option<u8> {
    const WHOLE: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
    let is_meant = |whole: &&str| name.len() >= 3 && whole.starts_with(name);
    WHOLE.iter().position(is_meant).map(|day| day as u8)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(from: &str, to: &str, days: &str) -> Hours {
        Hours::read(from, to, Some(days).filter(|days| !days.is_empty())).unwrap_or_else(|problem| panic!("{problem}"))
    }

    #[test]
    fn a_night_belongs_to_the_day_on_which_it_begins() {
        let nights = read("20:00", "7:00", "weekdays");
        let include = |day, hour, minute| nights.include(LocalMinute { day, minute: hour * 60_u16 + minute });
        // Monday to Sunday.
        assert!(!include(0, 6, 59), "it began on Sunday");
        assert!(!include(0, 19, 59) && include(0, 20, 0) && include(1, 6, 59) && !include(1, 7, 0));
        assert!(include(4, 23, 0) && include(5, 3, 0) && !include(5, 20, 0) && !include(6, 3, 0));
        let day = read("9", "17:30", "sat,sun");
        assert!(day.include(LocalMinute { day: 5, minute: 540 }) && !day.include(LocalMinute { day: 5, minute: 1050 }));
        let whole = read("0:00", "24:00", "sun");
        assert!(
            whole.include(LocalMinute { day: 6, minute: 0 }) && whole.include(LocalMinute { day: 6, minute: 1439 })
        );
        assert!(!whole.include(LocalMinute { day: 0, minute: 0 }));
    }

    #[test]
    fn schedules_overlap_if_a_minute_is_in_both() {
        let times = [("20", "7"), ("7", "20"), ("6", "8"), ("0", "24"), ("21", "22"), ("9", "9")];
        let all = ["mon", "sun", "weekdays"].map(|days| times.map(|(from, to)| read(from, to, days))).concat();
        let week =
            Vec::from_iter((0..7 * 24).map(|hour| LocalMinute { day: hour / 24, minute: u16::from(hour % 24) * 60 }));
        for (one, other) in all.iter().flat_map(|one| all.iter().map(move |other| (*one, *other))) {
            let expected = week.iter().any(|at| one.include(*at) && other.include(*at));
            assert_eq!(one.overlaps(other), expected, "{one} and {other}");
        }
    }

    #[test]
    fn every_minute_is_included_or_some_minutes_before_one_that_is() {
        for hours in [
            read("20:00", "7:00", "weekdays"),
            read("9", "17", "wed"),
            read("0:00", "0:00", "sun"),
            read("23:59", "0:01", ""),
        ] {
            for minute in 0..7 * DAY {
                let at = |minute: u32| LocalMinute { day: (minute / 1440 % 7) as u8, minute: (minute % 1440) as u16 };
                let now = at(minute.into());
                let next = at(u32::from(minute) + hours.minutes_until(now));
                assert!(hours.include(now) || hours.include(next), "{hours}: {now:?} {next:?}");
            }
        }
    }

    #[test]
    fn hours_are_parsed_from_user_input_and_records() {
        for (from, to, days, shown, label) in [
            ("20:00", "07:00", "", "from 20:00 to 07:00", "2000-0700"),
            ("8", "12:30", "weekdays", "from 08:00 to 12:30 on weekdays", "0800-1230-mon-tue-wed-thu-fri"),
            ("8:00", "24:00", "Sat, Sunday", "from 08:00 to 00:00 on weekends", "0800-0000-sat-sun"),
            (
                "21:00",
                "6:00",
                "sun-thu",
                "from 21:00 to 06:00 on mon, tue, wed, thu, sun",
                "2100-0600-mon-tue-wed-thu-sun",
            ),
            ("0:00", "0:00", "wed", "for a day from 00:00 on wed", "0000-0000-wed"),
        ] {
            let hours = read(from, to, days);
            assert_eq!((hours.to_string(), hours.to_label()), (shown.to_owned(), label.to_owned()));
            assert_eq!(Hours::of_label(label), Some(hours));
        }
        for (from, to, days) in [
            ("25:00", "7", ""),
            ("8pm", "7", ""),
            ("", "7", ""),
            ("24:01", "7", ""),
            ("1:5", "7", ""),
            ("+1", "7", ""),
            ("8", "9", "someday"),
            ("8", "9", ""),
            ("8", "9", "m"),
            ("8", "8", ""),
        ] {
            let read = Hours::read(from, to, Some(days).filter(|days| !days.is_empty()));
            assert_eq!(read.is_err(), (from, to, days) != ("8", "9", ""), "{from} {to} {days}");
        }
        for label in ["", "2000", "2000-2500", "2000-0700-", "2000-0700-x", "\u{e9}00-0700", "20000-0700"] {
            assert_eq!(Hours::of_label(label), None, "{label}");
        }
    }
}
