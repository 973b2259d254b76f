//! Times in RRSIG: seconds since 1970 or `YYYYMMDDHHmmSS` in UTC (RFC 4034 §3.2).

use jiff::Timestamp;
use jiff::civil::Date;

use super::TextError;
use super::reader::{ascii, number};

const EPOCH: Date = Date::constant(1970, 1, 1);

/// Reads either form. Years outside 1970 to 2106 are reduced modulo 2^32 seconds, as in BIND and NSD.
pub(super) fn read(text: &[u8]) -> Result<u32, TextError> {
    let wrong = || TextError::new("a time is YYYYMMDDHHmmSS or a number of seconds since 1970");
    if text.len() != 14 {
        return number(text, "a time", u32::MAX).map_err(|_| wrong());
    }
    let part = |range: std::ops::Range<usize>, least: i64, most: i64| {
        let digits = &text[range];
        let value = ascii(digits).parse::<i64>().ok().filter(|_| digits.iter().all(u8::is_ascii_digit));
        value.filter(|value| (least..=most).contains(value)).ok_or_else(wrong)
    };
    let (year, month, day) = (part(0..4, 0, 9999)?, part(4..6, 1, 12)?, part(6..8, 1, 31)?);
    let date = Date::new(year as i16, month as i8, day as i8).map_err(|_| wrong())?;
    let seconds = part(8..10, 0, 23)? * 3600 + part(10..12, 0, 59)? * 60 + part(12..14, 0, 60)?;
    Ok((date.duration_since(EPOCH).as_secs() + seconds) as u32)
}

/// `YYYYMMDDHHmmSS`.
pub(super) fn write(value: u32) -> String {
    Timestamp::from_second(value.into()).expect("32 bits end in 2106").strftime("%Y%m%d%H%M%S").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_survive_a_round_trip() {
        assert_eq!(read(b"20040509183619"), Ok(1_084_127_779));
        assert_eq!(read(b"1084127779"), Ok(1_084_127_779));
        for value in [0, 1, 951_782_400, 951_868_799, 951_868_800, 1_084_127_779, u32::MAX] {
            assert_eq!(read(write(value).as_bytes()), Ok(value), "{}", write(value));
        }
        assert_eq!(write(u32::MAX), "21060207062815");
        for text in ["20040230000000", "2004050918361", "20041301000000", "99993131000000", "x", ""] {
            assert!(read(text.as_bytes()).is_err(), "{text}");
        }
    }
}
