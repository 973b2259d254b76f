//! The DS records of a zone at its parent, and how long caches can hold the previous ones.
//!
//! Unsigned answers, and answers signed only by a new key, are safe only once no cache has a DS record for another key.
//! The cluster records when each zone's DS records changed, so that all members wait until the same time, also after a
//! restart.

use std::fmt;
use std::str::FromStr;

use data_encoding::HEXLOWER;
use grapevine_dns::zone::Name;

use super::key::ZoneKey;
use super::plan::{KeyUse, SigningPlan};

/// The assumed TTL of a DS record whose TTL is unknown. Most parents use one day.
pub(super) const UNKNOWN_TTL_S: u32 = 2 * 86_400;
/// The placeholder for an empty list.
const NONE: &str = "-";

/// The last known DS records of a zone: `ORIGIN SINCE SETTLED TTL DS UNSIGNED`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParentFact {
    /// The zone.
    pub origin: Name,
    /// Their rdata, sorted.
    pub ds: Vec<Vec<u8>>,
    /// When they last changed, in seconds since 1970.
    pub since_s: u32,
    /// When earlier DS records have expired from all caches.
    pub settled_s: u32,
    /// The last TTL that was seen.
    pub ttl: Option<u32>,
    /// The time at which the zone became unsigned here, in seconds since 1970.
    pub unsigned_s: Option<u32>,
}

impl ParentFact {
    /// The next fact, if there is something new. A validator that has used a DS record trusts the keys of the zone for
    /// their own TTL, `key_ttl`, also after the DS record has expired.
    pub fn next(
        known: Option<&ParentFact>,
        origin: &Name,
        found: &ParentAnswer,
        key_ttl: u32,
        now_s: u32,
    ) -> Option<ParentFact> {
        let mut ds = found.ds.clone();
        ds.sort();
        ds.dedup();
        let known_ttl = known.and_then(|known| known.ttl);
        let ttl = found.ttl.or(known_ttl);
        if let Some(known) = known.filter(|known| known.ds == ds) {
            return (ttl != known.ttl).then(|| ParentFact { ttl, ..known.clone() });
        }
        let forgotten_after_s = ttl.max(known_ttl).unwrap_or(UNKNOWN_TTL_S).saturating_add(key_ttl);
        let settled_s = now_s.saturating_add(forgotten_after_s);
        let unsigned_s = known.and_then(|known| known.unsigned_s);
        Some(ParentFact { origin: origin.clone(), ds, since_s: now_s, settled_s, ttl, unsigned_s })
    }

    /// Merges several facts. Partitioned members can each have recorded a change.
    pub fn joined(facts: impl IntoIterator<Item = ParentFact>) -> Option<ParentFact> {
        facts.into_iter().reduce(|one, other| {
            let settled_s = one.settled_s.max(other.settled_s);
            let last = if (one.since_s, &one.ds) < (other.since_s, &other.ds) { other } else { one };
            ParentFact { settled_s, ..last }
        })
    }

    /// The current records, which changed `age_s` seconds ago.
    pub fn records(&self, is_direct: bool, age_s: u32) -> ParentRecords {
        let forgotten_after_s = self.settled_s.saturating_sub(self.since_s);
        let settled_in_s = forgotten_after_s.saturating_sub(age_s);
        ParentRecords { ds: self.ds.clone(), settled_in_s, forgotten_after_s, is_direct }
    }
}

impl fmt::Display for ParentFact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ds: Vec<String> = self.ds.iter().map(|ds| HEXLOWER.encode(ds)).collect();
        let ds = if ds.is_empty() { NONE.to_owned() } else { ds.join(",") };
        let number = |number: Option<u32>| number.map_or(NONE.to_owned(), |number| number.to_string());
        let (ttl, unsigned_s) = (number(self.ttl), number(self.unsigned_s));
        write!(f, "{} {} {} {ttl} {ds} {unsigned_s}", self.origin, self.since_s, self.settled_s)
    }
}

impl FromStr for ParentFact {
    type Err = ();

    fn from_str(text: &str) -> Result<ParentFact, ()> {
        let words: Vec<&str> = text.split(' ').collect();
        let [origin, since_s, settled_s, ttl, ds, unsigned_s, ..] = words[..] else { return Err(()) };
        let ds = ds.split(',').filter(|ds| *ds != NONE).map(|ds| HEXLOWER.decode(ds.as_bytes()).map_err(drop));
        let number = |text: &str| if text == NONE { Ok(None) } else { text.parse().map(Some).map_err(drop) };
        Ok(ParentFact {
            origin: origin.parse().map_err(drop)?,
            ds: ds.collect::<Result<_, ()>>()?,
            since_s: since_s.parse().map_err(drop)?,
            settled_s: settled_s.parse().map_err(drop)?,
            ttl: number(ttl)?,
            unsigned_s: number(unsigned_s)?,
        })
    }
}

/// The DS records of a zone at its parent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParentRecords {
    /// Their rdata.
    pub ds: Vec<Vec<u8>>,
    /// The seconds until earlier DS records have expired from all caches.
    pub settled_in_s: u32,
    /// The seconds that this takes after a change.
    pub forgotten_after_s: u32,
    /// Whether the records came from the parent's authoritative servers, not from a cache.
    pub is_direct: bool,
}

/// Whether a zone can become unsigned without validators treating its answers as bogus.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Departure {
    /// No cache has a DS record.
    Safe,
    /// Caches can have one for this many seconds.
    Later(u32),
    /// The parent zone has one. Caches can have it for this many seconds after it was removed.
    Named(u32),
    /// The parent's DS records are unknown.
    Unknown,
}

impl ParentRecords {
    /// Whether the parent has a DS record for a key.
    pub fn names(&self, plan: &SigningPlan, key: &ZoneKey) -> bool {
        // The digest can be of another type than ours.
        let named = [&key.tag().to_be_bytes()[..], &[key.algorithm().number()]].concat();
        let own = key.ds(&plan.origin);
        self.ds.iter().any(|ds| *ds == own || ds.starts_with(&named) && ds.get(3) != own.get(3))
    }

    /// Whether the parent has a DS record for a key with this use.
    pub fn names_one(&self, plan: &SigningPlan, is_for: KeyUse) -> bool {
        plan.keys_for(is_for).any(|key| self.names(plan, key))
    }

    /// Whether the zone's signatures can be removed.
    pub fn departure(parent: Option<&ParentRecords>) -> Departure {
        match parent {
            None => Departure::Unknown,
            Some(parent) if !parent.ds.is_empty() => Departure::Named(parent.forgotten_after_s),
            Some(ParentRecords { settled_in_s: 0, .. }) => Departure::Safe,
            Some(parent) => Departure::Later(parent.settled_in_s),
        }
    }
}

/// The DS records of a zone, as found at its parent.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ParentAnswer {
    /// Their rdata.
    pub ds: Vec<Vec<u8>>,
    /// Their TTL. Unknown if there are none, or if they come from a cache.
    pub ttl: Option<u32>,
    /// Whether the records came from the parent's authoritative servers, not from a cache.
    pub is_direct: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u32 = 3600;

    fn found(ds: &[u8], ttl: Option<u32>) -> ParentAnswer {
        ParentAnswer { ds: ds.iter().map(|number| vec![*number; 36]).collect(), ttl, is_direct: true }
    }

    #[test]
    fn a_removed_record_counts_until_no_cache_has_it() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let next = |known: Option<&ParentFact>, found: ParentAnswer, now_s| {
            ParentFact::next(known, &origin, &found, HOUR, now_s).expect("something new")
        };
        let departure = |fact: &ParentFact, age_s| ParentRecords::departure(Some(&fact.records(true, age_s)));
        let unknown = next(None, found(&[], None), 1000);
        assert_eq!(departure(&unknown, 0), Departure::Later(UNKNOWN_TTL_S + HOUR));
        assert_eq!(ParentFact::next(Some(&unknown), &origin, &found(&[], None), HOUR, 2000), None);
        let named = next(Some(&unknown), found(&[2, 1, 2], Some(24 * HOUR)), 2000);
        assert_eq!((named.ds.len(), departure(&named, 900_000)), (2, Departure::Named(25 * HOUR)));
        let gone = next(Some(&named), found(&[], None), 5000);
        assert_eq!(departure(&gone, 24 * HOUR), Departure::Later(HOUR));
        assert_eq!(departure(&gone, 25 * HOUR), Departure::Safe);
        assert_eq!(ParentRecords::departure(None), Departure::Unknown);
        for fact in [unknown, named, gone] {
            assert_eq!(fact.to_string().parse(), Ok(fact));
        }
        assert_eq!("corp.example. 1 2".parse::<ParentFact>(), Err(()));
    }

    #[test]
    fn the_golden_text_of_a_fact() {
        let origin = "corp.example.".parse().expect("a name");
        let ds = vec![vec![1, 2, 13, 2, 171]];
        let fact = ParentFact { origin, ds, since_s: 10, settled_s: 20, ttl: Some(5), unsigned_s: None };
        assert_eq!(fact.to_string(), "corp.example. 10 20 5 01020d02ab -");
    }
}
