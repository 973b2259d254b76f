//! The state of a key according to BIND's files. BIND also keeps the files of keys that were removed from the zone.

use std::fmt;
use std::time::UNIX_EPOCH;

use super::key_file::field;

/// The lifecycle stage of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeyStage {
    /// It is not published yet.
    Coming,
    /// It is pre-published, so that caches have it before it signs.
    Ahead,
    /// It signs. So does a key whose file has no timing data.
    Active,
    /// It no longer signs, but stays published for cached signatures.
    Retired,
    /// It was removed from the zone.
    Gone(LeavingReason),
}

/// Why a key is not in its zone any more.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LeavingReason {
    /// It was revoked (RFC 5011).
    Revoked,
    /// It was deleted on this day, if that is known.
    Deleted(Option<String>),
}

impl fmt::Display for LeavingReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LeavingReason::Revoked => f.write_str("it was revoked"),
            LeavingReason::Deleted(None) => f.write_str("it has left the zone"),
            LeavingReason::Deleted(Some(day)) => write!(f, "it left the zone on {day}"),
        }
    }
}

impl KeyStage {
    /// Reads the stage from a private key with BIND's accompanying files. `now_s` is in seconds since 1970.
    pub fn of(text: &str, now_s: u32) -> KeyStage {
        // The day of an event that has happened, or `None` if it has not.
        let past = |name: &str| {
            let (day, time_s) = moment(field(text, name)?)?;
            (time_s <= u64::from(now_s)).then_some(day)
        };
        let is_later = |name: &str| field(text, name).and_then(moment).is_some() && past(name).is_none();
        if past("Revoke").is_some() || super::key_file::public_key(text).is_some_and(|dnskey| is_revoked(&dnskey)) {
            return KeyStage::Gone(LeavingReason::Revoked);
        }
        // Where BIND follows a policy, dates are plans, and states are facts.
        if let Some(goal) = field(text, "GoalState") {
            let is_hidden = |name: &str| field(text, name) == Some("hidden");
            return match (goal == "hidden", is_hidden("DNSKEYState") || field(text, "DNSKEYState").is_none()) {
                (true, true) => KeyStage::Gone(LeavingReason::Deleted(None)),
                (true, false) => KeyStage::Retired,
                (false, true) => KeyStage::Coming,
                (false, false) if ["KRRSIGState", "ZRRSIGState", "DSState"].into_iter().any(is_hidden) => {
                    KeyStage::Ahead
                }
                (false, false) => KeyStage::Active,
            };
        }
        if let Some(day) = past("Delete") {
            return KeyStage::Gone(LeavingReason::Deleted(Some(day)));
        }
        match (past("Inactive").is_some(), is_later("Activate"), is_later("Publish")) {
            (true, ..) => KeyStage::Retired,
            (_, true, true) => KeyStage::Coming,
            (_, true, false) => KeyStage::Ahead,
            _ => KeyStage::Active,
        }
    }
}

/// Whether DNSKEY rdata has the REVOKE bit (RFC 5011 §3).
pub fn is_revoked(dnskey: &[u8]) -> bool {
    dnskey.get(1).is_some_and(|flags| flags & 0x80 != 0)
}

/// The day and the second since 1970 of a time such as `20261221065641`.
fn moment(text: &str) -> Option<(String, u64)> {
    let digits = text.get(..14).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))?;
    let part = |range: std::ops::Range<usize>| &digits[range];
    let day = format!("{}-{}-{}", part(0..4), part(4..6), part(6..8));
    let time = format!("{day}T{}:{}:{}Z", part(8..10), part(10..12), part(12..14));
    let since = humantime::parse_rfc3339(&time).ok()?.duration_since(UNIX_EPOCH).ok()?;
    Some((day, since.as_secs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-12-21.
    const NOW_S: u32 = 1_797_811_200;

    #[test]
    fn dates_and_states_say_how_far_a_key_has_come() {
        let stage = |text: &str| KeyStage::of(&text.replace(", ", "\n"), NOW_S);
        let gone = |day: &str| KeyStage::Gone(LeavingReason::Deleted(Some(day.to_owned())));
        for (text, expected) in [
            ("Algorithm: 13 (ECDSAP256SHA256)", KeyStage::Active),
            ("Created: 20260922065641, Publish: 20260922065641, Activate: 20260922065641", KeyStage::Active),
            ("Publish: 20260922065641, Activate: 20270922065641", KeyStage::Ahead),
            ("Publish: 20270122065641, Activate: 20270922065641", KeyStage::Coming),
            ("Activate: 20260922065641, Inactive: 20261121065641, Delete: 20270101000000", KeyStage::Retired),
            ("Activate: 20260922065641, Inactive: 20261121065641, Delete: 20261211065641", gone("2026-12-11")),
            ("Activate: 20260922065641, Revoke: 20261121065641", KeyStage::Gone(LeavingReason::Revoked)),
            ("Activate: 20260922065641, Revoke: 20271121065641", KeyStage::Active),
            ("example. IN DNSKEY 385 3 13 U6Yy", KeyStage::Gone(LeavingReason::Revoked)),
            (
                "Delete: 20261211065641, GoalState: omnipresent, DNSKEYState: omnipresent, DSState: rumoured",
                KeyStage::Active,
            ),
            ("GoalState: omnipresent, DNSKEYState: rumoured, KRRSIGState: rumoured, DSState: hidden", KeyStage::Ahead),
            ("GoalState: omnipresent, DNSKEYState: hidden, ZRRSIGState: hidden", KeyStage::Coming),
            ("GoalState: hidden, DNSKEYState: omnipresent, ZRRSIGState: unretentive", KeyStage::Retired),
            (
                "GoalState: hidden, DNSKEYState: hidden, ZRRSIGState: hidden",
                KeyStage::Gone(LeavingReason::Deleted(None)),
            ),
            ("Delete: soon", KeyStage::Active),
        ] {
            assert_eq!(stage(text), expected, "{text}");
        }
    }
}
