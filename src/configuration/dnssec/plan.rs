//! The keys that sign a zone, and when their signatures are valid. Each version of a zone contains its plan, so all nodes sign
//! it alike.

use std::fmt;
use std::str::FromStr;

use data_encoding::HEXLOWER;
use grapevine_dns::zone::{Name, serial_gt};
use sha2::{Digest, Sha256};

use super::chain::Denial;
use super::key::ZoneKey;
use super::period::{PARTS, Period};

/// The maximum number of fingerprints of removed keys in a plan.
const MAX_GONE: usize = 16;
/// How far successive changes may set their time ahead of the clock. A time beyond that comes from a wrong clock.
const MAX_LEAD_S: u32 = 5;
/// The placeholder for an empty list.
const NONE: &str = "-";

/// The state of a key in a rollover.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KeyUse {
    /// It is active and stays.
    Current,
    /// It is pre-published, so that caches have it before the parent has its DS record.
    Next,
    /// It is removed once no cache needs it.
    Past,
}

/// The names of the uses of a key, in stored plans and reports.
const USES: [(&str, KeyUse); 3] = [("current", KeyUse::Current), ("next", KeyUse::Next), ("past", KeyUse::Past)];

impl KeyUse {
    /// Its name.
    pub fn word(self) -> &'static str {
        USES.iter().find(|(_, of)| *of == self).map_or("", |(word, _)| word)
    }
}

/// A key of a zone, and its use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PlannedKey {
    /// Its use.
    pub is_for: KeyUse,
    /// The key.
    pub key: ZoneKey,
}

/// Identifies a plan.
pub type PlanId = [u8; 8];

/// When commands last set the parameters of a plan, in milliseconds since 1970, or 0. In a merge, the later command wins.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CommandTimes {
    /// For the keys. Automatic steps do not count.
    pub keys: u64,
    /// For the denial of existence.
    pub denial: u64,
    /// For the rollover interval.
    pub roll_days: u64,
    /// For a pending end of signing: its request, or its cancellation.
    pub ending: u64,
}

impl CommandTimes {
    /// The time of the next command. It is later than all these, even if the clock is behind.
    pub fn next(self, now_ms: u64) -> u64 {
        now_ms.max(self.keys.max(self.denial).max(self.roll_days).saturating_add(1))
    }
}

/// The signing of a zone from a serial on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SigningPlan {
    /// The zone.
    pub origin: Name,
    /// The first serial.
    pub from_serial: u32,
    /// The signature validity period of each part of the names.
    pub periods: [Period; PARTS],
    /// The denial of existence.
    pub denial: Denial,
    /// When the keys last changed, in seconds since 1970.
    pub changed_s: u32,
    /// Whether all members had them then. If not, the waiting times begin once all are reachable.
    pub is_known: bool,
    /// The interval of automatic rollovers, in days.
    pub roll_days: Option<u16>,
    /// The keys. Without any, the zone is not signed.
    pub keys: Vec<PlannedKey>,
    /// The fingerprints of removed keys. A plan from the other side of a partition does not bring them back.
    pub gone: Vec<String>,
    /// When commands last set the parameters.
    pub set_ms: CommandTimes,
    /// Whether the plan merges the keys of plans that members created during a network partition.
    pub is_joined: bool,
    /// Whether the plan is a merge that differs from the stored one with the highest serial. An undo or a restore needs it stored.
    pub is_unstored: bool,
}

impl SigningPlan {
    /// The first plan of a zone.
    pub fn new(origin: Name, now_s: u32, keys: Vec<PlannedKey>, denial: Denial) -> SigningPlan {
        let (periods, gone) = (Period::first(now_s), Vec::new());
        SigningPlan {
            origin,
            from_serial: 0,
            periods,
            denial,
            changed_s: now_s,
            is_known: true,
            roll_days: None,
            keys,
            gone,
            set_ms: CommandTimes::default(),
            is_joined: false,
            is_unstored: false,
        }
    }

    /// This plan with other keys. All signatures are regenerated, even if their validity stays the same.
    pub fn with_keys(&self, keys: Vec<PlannedKey>, now_s: u32) -> SigningPlan {
        let left = self.keys.iter().filter(|old| keys.iter().all(|planned| planned.key != old.key));
        let mut gone: Vec<String> =
            self.gone.iter().cloned().chain(left.map(|old| fingerprint(old.key.dnskey()))).collect();
        gone.retain(|gone| keys.iter().all(|planned| fingerprint(planned.key.dnskey()) != *gone));
        gone.drain(..gone.len().saturating_sub(MAX_GONE));
        // Merges order the changes by this time, so two within a second need different ones.
        let changed_s =
            if self.changed_s.wrapping_sub(now_s) < MAX_LEAD_S { self.changed_s.wrapping_add(1) } else { now_s };
        SigningPlan { changed_s, is_known: false, keys, gone, is_joined: false, ..self.renewed(now_s) }
    }

    /// This plan with new signatures for the parts that are due.
    pub fn renewed(&self, now_s: u32) -> SigningPlan {
        let periods = self.periods.map(|period| if period.is_due(now_s) { period.next(now_s) } else { period });
        SigningPlan { periods, is_unstored: false, ..self.clone() }
    }

    /// The keys, the denial of existence and the rollover interval.
    pub fn parameters(&self) -> (&[PlannedKey], Denial, Option<u16>) {
        (&self.keys, self.denial, self.roll_days)
    }

    /// This plan as the result of a command, which has set the parameters that differ from `base`.
    pub fn set_by_command(self, base: &SigningPlan, now_ms: u64) -> SigningPlan {
        let time = |is_set: bool, last_ms: u64| if is_set { base.set_ms.next(now_ms) } else { last_ms };
        let set_ms = CommandTimes {
            keys: time(self.keys != base.keys, base.set_ms.keys),
            denial: time(self.denial != base.denial, base.set_ms.denial),
            roll_days: time(self.roll_days != base.roll_days, base.set_ms.roll_days),
            ending: time(self.is_ending() != base.is_ending(), base.set_ms.ending),
        };
        SigningPlan { set_ms, ..self }
    }

    /// Its id.
    pub fn id(&self) -> PlanId {
        *Sha256::digest(self.to_string()).first_chunk().expect("a digest is longer")
    }

    /// The plan as stored in a version of its zone. `sealed` is its encrypted form.
    pub fn in_zone(&self, sealed: &str) -> Vec<u8> {
        [&self.id()[..], sealed.as_bytes()].concat()
    }

    /// When the next signatures are renewed, in seconds since 1970.
    pub fn renewal_s(&self) -> u32 {
        self.first(Period::renewal_s)
    }

    /// When the first signatures expire, in seconds since 1970.
    pub fn expiration_s(&self) -> u32 {
        self.first(|period| period.expiration)
    }

    fn first(&self, time: impl Fn(&Period) -> u32) -> u32 {
        let times = self.periods.iter().map(time);
        times.reduce(|first, other| if serial_gt(first, other) { other } else { first }).unwrap_or_default()
    }

    /// The keys for one use.
    pub fn keys_for(&self, is_for: KeyUse) -> impl Iterator<Item = &ZoneKey> {
        self.keys.iter().filter(move |planned| planned.is_for == is_for).map(|planned| &planned.key)
    }

    /// Whether there is a key for this use.
    pub fn has(&self, is_for: KeyUse) -> bool {
        self.keys_for(is_for).next().is_some()
    }

    /// Whether the parent zone has not been offered a key yet, because caches can still have unsigned answers.
    pub fn is_first(&self) -> bool {
        self.has(KeyUse::Next) && !self.has(KeyUse::Current)
    }

    /// The keys that the parent should have DS records for, and those that sign with them.
    pub fn present_keys(&self) -> impl Iterator<Item = &ZoneKey> {
        self.keys_for(if self.is_first() { KeyUse::Next } else { KeyUse::Current })
    }

    /// Whether keys are being replaced, and all of them are ZSKs.
    pub fn is_zsk_rollover(&self) -> bool {
        let is_changing = |planned: &&PlannedKey| !self.present_keys().any(|key| *key == planned.key);
        let mut changing = self.keys.iter().filter(is_changing).peekable();
        changing.peek().is_some() && changing.all(|planned| !planned.key.is_named())
    }

    /// Whether the zone is being unsigned.
    pub fn is_ending(&self) -> bool {
        !self.keys.is_empty() && self.keys.iter().all(|planned| planned.is_for == KeyUse::Past)
    }
}

/// Identifies a key by its DNSKEY rdata. Key tags are not unique.
pub(super) fn fingerprint(dnskey: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(dnskey)[..8])
}

/// `ORIGIN FROM-SERIAL PERIODS DENIAL CHANGED KNOWN ROLL-DAYS KEYS GONE [KEYS-SET DENIAL-SET ROLL-DAYS-SET ENDING-SET]`. Each
/// key is `USE:FLAGS:ALGORITHM:SECRET`. The last four are omitted if they are 0, so that the plans of earlier releases keep their ids.
impl fmt::Display for SigningPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SigningPlan { origin, from_serial, periods, denial, changed_s, is_known, roll_days, keys, gone, .. } = self;
        let list = |words: Vec<String>| if words.is_empty() { NONE.to_owned() } else { words.join(",") };
        let periods = list(periods.iter().map(ToString::to_string).collect());
        let keys =
            list(keys.iter().map(|planned| format!("{}:{}", planned.is_for.word(), planned.key.text())).collect());
        let (days, gone) = (roll_days.unwrap_or_default(), list(gone.clone()));
        write!(f, "{origin} {from_serial} {periods} {denial} {changed_s} {is_known} {days} {keys} {gone}")?;
        let CommandTimes { keys, denial, roll_days, ending } = self.set_ms;
        if self.set_ms == CommandTimes::default() { Ok(()) } else { write!(f, " {keys} {denial} {roll_days} {ending}") }
    }
}

impl FromStr for SigningPlan {
    type Err = ();

    fn from_str(text: &str) -> Result<SigningPlan, ()> {
        let words: Vec<&str> = text.split(' ').collect();
        let [origin, from_serial, periods, denial, changed_s, is_known, roll_days, keys, gone, ref set_ms @ ..] =
            words[..]
        else {
            return Err(());
        };
        let entries =
            |text: &str| -> Vec<String> { text.split(',').filter(|entry| *entry != NONE).map(str::to_owned).collect() };
        let key = |text: &String| {
            let (word, key) = text.split_once(':')?;
            let is_for = USES.iter().find(|(of, _)| *of == word)?.1;
            Some(PlannedKey { is_for, key: ZoneKey::parse(key)? })
        };
        let time = |index: usize| set_ms.get(index).map_or(Ok(0), |time| time.parse().map_err(drop));
        let periods: Option<Vec<Period>> = entries(periods).iter().map(|period| period.parse().ok()).collect();
        let (origin, denial): (Name, Denial) = (origin.parse().map_err(drop)?, denial.parse()?);
        Ok(SigningPlan {
            // Earlier releases stored plans with names that are too long.
            denial: if denial.fits(&origin) { denial } else { Denial::Nsec },
            origin,
            from_serial: from_serial.parse().map_err(drop)?,
            periods: periods.ok_or(())?.try_into().map_err(drop)?,
            changed_s: changed_s.parse().map_err(drop)?,
            is_known: is_known.parse().map_err(drop)?,
            roll_days: roll_days.parse().ok().filter(|days| *days > 0),
            keys: entries(keys).iter().map(key).collect::<Option<_>>().ok_or(())?,
            gone: entries(gone),
            set_ms: CommandTimes { keys: time(0)?, denial: time(1)?, roll_days: time(2)?, ending: time(3)? },
            is_joined: false,
            is_unstored: false,
        })
    }
}
