//! Signature validity periods. A zone's names are split into parts, and one part is re-signed each day, which spreads
//! the load on nodes and secondaries.

use std::fmt;
use std::hash::Hasher;
use std::str::FromStr;

use grapevine_dns::zone::serial_gt;
use siphasher::sip::SipHasher13;

/// The number of parts.
pub const PARTS: usize = 7;
const DAY_S: u32 = 86_400;
/// The signature validity. Signatures are renewed after half of it, so a partitioned node can serve them for a week.
const VALID_S: u32 = 14 * DAY_S;
/// How far the inception is backdated. It exceeds the renewal interval, because clocks can be wrong.
const EARLIER_S: u32 = 10 * DAY_S;

/// The validity period of signatures, in seconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Period {
    /// The first second.
    pub inception: u32,
    /// The last second.
    pub expiration: u32,
}

impl Period {
    /// The periods of all parts of a zone that is signed for the first time. The parts expire on different days.
    pub(super) fn first(now_s: u32) -> [Period; PARTS] {
        let inception = now_s.wrapping_sub(EARLIER_S);
        let valid_s = |part| VALID_S - part as u32 * DAY_S;
        std::array::from_fn(|part| Period { inception, expiration: now_s.wrapping_add(valid_s(part)) })
    }

    /// The next period of the same names. It begins a week later than the last one at most, and never ends earlier. So
    /// a wrong clock never produces a signature that is invalid now.
    pub(super) fn next(self, now_s: u32) -> Period {
        let earlier = |a, b| if serial_gt(a, b) { b } else { a };
        let (later, usual) = (self.inception.wrapping_add(VALID_S / 2), now_s.wrapping_sub(EARLIER_S));
        let (ended, expiration) = (self.expiration, now_s.wrapping_add(VALID_S));
        Period {
            inception: earlier(later, usual),
            expiration: if serial_gt(ended, expiration) { ended } else { expiration },
        }
    }

    /// When the signatures are renewed, in seconds since 1970.
    pub(super) fn renewal_s(&self) -> u32 {
        self.expiration.wrapping_sub(VALID_S / 2)
    }

    pub(super) fn is_due(&self, now_s: u32) -> bool {
        !serial_gt(self.renewal_s(), now_s)
    }
}

/// The part of a zone that a name is in. The name is in wire form and lower case.
pub(super) fn part_of(owner: &[u8]) -> usize {
    let mut hasher = SipHasher13::new();
    hasher.write(owner);
    (hasher.finish() % PARTS as u64) as usize
}

/// `INCEPTION-EXPIRATION`.
impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.inception, self.expiration)
    }
}

impl FromStr for Period {
    type Err = ();

    fn from_str(text: &str) -> Result<Period, ()> {
        let (inception, expiration) = text.split_once('-').ok_or(())?;
        let number = |text: &str| text.parse().map_err(drop);
        Ok(Period { inception: number(inception)?, expiration: number(expiration)? })
    }
}
