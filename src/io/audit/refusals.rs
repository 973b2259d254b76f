//! A bounded list of refused attempts that a flood cannot empty.
//!
//! There is one entry for each client, credential and reason, so that a client that tries for hours takes one place. Clients
//! in one IPv6 network (/64) count as one, because each can choose among its addresses.
//!
//! An attacker with many addresses could still fill the list. Then the reason with the most entries gives one up, so a flood
//! of wrong tokens only displaces other wrong tokens. It gives up a client with few attempts that was not seen for long, so
//! those that persist stay. Nothing disappears without a trace: the attempts are added to an entry without an address.

use std::collections::BTreeMap;

use grapevine_configuration::access::{RefusalReason, RefusedAttempts};

use crate::admission::ClientId;

/// The most entries with an address. There is at most one more for each reason.
const MAX_ENTRIES: usize = 200;
/// Entries are forgotten after this time, 30 days.
const KEEP_MS: u64 = 30 * 86_400_000;
/// A client that was not seen for this time makes room before all others.
const STALE_MS: u64 = 86_400_000;

/// The refused attempts.
#[derive(Debug, Default)]
pub(super) struct Refusals(Vec<RefusedAttempts>);

impl Refusals {
    /// Begins with entries from an earlier run.
    pub(super) fn new(entries: Vec<RefusedAttempts>) -> Refusals {
        Refusals(entries.into_iter().take(2 * MAX_ENTRIES).collect())
    }

    /// Adds an attempt. Its count is 1.
    pub(super) fn note(&mut self, attempt: RefusedAttempts) {
        let key = |entry: &RefusedAttempts| (entry.reason, entry.client.map(ClientId::from));
        let known = self.0.iter_mut().find(|entry| {
            key(entry) == key(&attempt) && entry.client.is_some() && entry.credential == attempt.credential
        });
        match known {
            Some(known) => {
                *known = RefusedAttempts { count: known.count + 1, first_ms: known.first_ms, ..attempt };
            }
            None => {
                let now_ms = attempt.last_ms;
                while self.0.iter().filter(|entry| entry.client.is_some()).count() >= MAX_ENTRIES {
                    self.make_room(now_ms);
                }
                self.0.push(attempt);
            }
        }
    }

    /// All entries that are not too old, the newest first.
    pub(super) fn list(&self, now_ms: u64) -> Vec<RefusedAttempts> {
        let is_recent = |entry: &&RefusedAttempts| now_ms.saturating_sub(entry.last_ms) < KEEP_MS;
        let mut entries: Vec<RefusedAttempts> = self.0.iter().filter(is_recent).cloned().collect();
        entries.sort_by_key(|entry| std::cmp::Reverse(entry.last_ms));
        entries
    }

    /// Moves one entry with an address into the one without an address.
    fn make_room(&mut self, now_ms: u64) {
        self.0.retain(|entry| now_ms.saturating_sub(entry.last_ms) < KEEP_MS);
        let with_address = || self.0.iter().enumerate().filter(|(_, entry)| entry.client.is_some());
        let mut sizes = BTreeMap::<RefusalReason, usize>::new();
        with_address().for_each(|(_, entry)| *sizes.entry(entry.reason).or_default() += 1);
        let Some((reason, _)) = sizes.into_iter().max_by_key(|(_, size)| *size) else { return };
        let of_reason = with_address().filter(|(_, entry)| entry.reason == reason);
        let worth = |entry: &RefusedAttempts| {
            let is_recent = now_ms.saturating_sub(entry.last_ms) < STALE_MS;
            (is_recent, entry.count, entry.last_ms)
        };
        let Some((least, _)) = of_reason.min_by_key(|(_, entry)| worth(entry)) else { return };
        let gone = self.0.swap_remove(least);
        match self.0.iter_mut().find(|entry| entry.reason == reason && entry.client.is_none()) {
            Some(others) => {
                others.count += gone.count;
                others.first_ms = others.first_ms.min(gone.first_ms);
                others.last_ms = others.last_ms.max(gone.last_ms);
            }
            None => self.0.push(RefusedAttempts {
                client: None,
                credential: None,
                wanted: String::new(),
                advice: None,
                ..gone
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    const NOW: u64 = 1_800_000_000_000;

    fn attempt(reason: RefusalReason, client: IpAddr, credential: &str, at_ms: u64) -> RefusedAttempts {
        RefusedAttempts {
            reason,
            client: Some(client),
            credential: Some(credential.to_owned()),
            count: 1,
            first_ms: at_ms,
            last_ms: at_ms,
            wanted: "POST /v1/drain".to_owned(),
            advice: None,
        }
    }

    fn address(number: u32) -> IpAddr {
        IpAddr::from(number.to_be_bytes())
    }

    #[test]
    fn attempts_of_one_client_are_one_entry() {
        let mut refusals = Refusals::default();
        let client = |text: &str| text.parse::<IpAddr>().expect("an address");
        for (at, text) in
            ["2001:db8::1", "2001:db8::2", "2001:db8:0:1::1", "::ffff:192.0.2.1", "192.0.2.1"].iter().enumerate()
        {
            refusals.note(attempt(RefusalReason::Update, client(text), "k.", NOW + at as u64));
        }
        let counts: Vec<(u64, u64)> =
            refusals.list(NOW).iter().map(|entry| (entry.count, entry.last_ms - entry.first_ms)).collect();
        assert_eq!(counts, [(2, 1), (1, 0), (2, 1)]);
        refusals.note(attempt(RefusalReason::Update, client("192.0.2.1"), "other.", NOW));
        assert_eq!(refusals.list(NOW).len(), 4);
        assert!(refusals.list(NOW + KEEP_MS + 4).is_empty());
    }

    #[test]
    fn a_flood_from_many_addresses_hides_neither_others_nor_itself() {
        let mut refusals = Refusals::default();
        let (insider, persistent) = (address(1), address(2));
        refusals.note(attempt(RefusalReason::TokenScope, insider, "ci", NOW));
        for at in 0..3 {
            refusals.note(attempt(RefusalReason::UnknownToken, persistent, "", NOW + at));
        }
        const FLOOD: u64 = 100_000;
        for number in 0..FLOOD {
            let client = address(0x0a00_0000 + number as u32);
            refusals.note(attempt(RefusalReason::UnknownToken, client, "", NOW + 10 + number));
        }
        let list = refusals.list(NOW + FLOOD);
        assert!(list.len() <= MAX_ENTRIES + 1, "{}", list.len());
        assert!(list.iter().any(|entry| entry.client == Some(insider)), "another reason");
        assert!(list.iter().any(|entry| entry.client == Some(persistent) && entry.count == 3));
        assert_eq!(list[0].last_ms, NOW + 10 + FLOOD - 1, "the newest attempt is there");
        let total: u64 = list.iter().map(|entry| entry.count).sum();
        assert_eq!(total, FLOOD + 4, "each attempt is counted");
    }
}
