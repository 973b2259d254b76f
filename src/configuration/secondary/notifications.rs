//! Decides which secondary is notified of a changed zone, when, and by which member (RFC 1996).
//!
//! A secondary may query any node after a NOTIFY, also one that does not have the change yet. So its serial is checked
//! later, and it is notified again if it is still behind.
//!
//! Every member has the same list of secondaries, and knows which of them it has to notify. If another member dies, the
//! survivors take its secondaries over, with the changes of the last minutes. So a secondary may be notified of a
//! change twice, which costs it one query. This file uses no clocks and no sockets.

use std::collections::{BTreeSet, HashMap};
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_dns::rendezvous::choose_member;
use grapevine_dns::zone::Name;

/// The time between a change and its first NOTIFY. By then, the other nodes usually have the change too.
const SETTLE: Duration = Duration::from_millis(20);
/// The minimum interval between NOTIFY messages per secondary and zone. Edits in between are coalesced.
const COLLAPSE: Duration = Duration::from_secs(1);
/// The pause before the first retry. It doubles with each message.
const FIRST_RETRY: Duration = Duration::from_secs(1);
/// The serial of a secondary that has answered is checked after this fraction of the pause.
const CHECK_PART: u32 = 4;
/// The maximum pause between retries.
const MAX_RETRY: Duration = Duration::from_mins(1);
/// How long after a change its secondaries are notified. After that, they find it when they refresh the zone.
const GIVE_UP: Duration = Duration::from_mins(5);
/// The time between two messages when there are many. Each can cause a transfer.
const PACE: Duration = Duration::from_millis(5);
/// The burst allowance: how far messages may run ahead of this pace.
const BURST: Duration = Duration::from_millis(500);
/// The maximum number of pending changes. Secondaries find further ones when they refresh the zone.
const MAX_PENDING: usize = 100_000;

/// A secondary and one of its zones.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub struct Recipient {
    /// Its address.
    pub secondary: SocketAddr,
    /// The zone.
    pub zone: Name,
    /// The TSIG key. A secondary with several views has one for each.
    pub key: Option<Name>,
}

/// A change that a secondary may not have.
#[derive(Clone, Copy, Debug)]
struct PendingChange {
    changed: Duration,
    due: Duration,
    /// The last message.
    sent: Option<Duration>,
    attempts: u32,
    /// Whether that was answered, so that the next step is to check the secondary's serial.
    is_answered: bool,
}

/// The messages to send now.
#[derive(PartialEq, Eq, Debug, Default)]
pub struct DueNotifications {
    /// Secondaries to notify.
    pub notify: Vec<Recipient>,
    /// Secondaries to query for their serial.
    pub check: Vec<Recipient>,
    /// Secondaries that still lack the change after repeated notifications. This node has given up on them.
    pub given_up: Vec<Recipient>,
}

/// The changes that secondaries may not have.
#[derive(Debug, Default)]
pub struct Notifications {
    pending: HashMap<Recipient, PendingChange>,
    queue: BTreeSet<(Duration, Recipient)>,
    name: String,
    /// The live members by name, this node included.
    live: Vec<String>,
    /// When the messages so far are sent at the ordinary pace.
    paced_until: Duration,
}

impl Notifications {
    /// Sets this node's name and the live members. Takes over the secondaries of members that are gone.
    pub fn set_members(&mut self, name: &str, live: Vec<String>, now: Duration) {
        if self.name == name && self.live == live {
            return;
        }
        let before = std::mem::replace(&mut self.live, live);
        let name_before = std::mem::replace(&mut self.name, name.to_owned());
        let is_taken = |recipient: &&Recipient| {
            !is_owner(&name_before, &before, recipient.secondary) && is_owner(name, &self.live, recipient.secondary)
        };
        let taken: Vec<Recipient> = self.pending.keys().filter(is_taken).cloned().collect();
        taken.into_iter().for_each(|recipient| self.plan(recipient, |change| change.due = now));
    }

    /// Records that a zone has changed. Returns `false` if there are too many changes.
    pub fn note(&mut self, recipient: Recipient, now: Duration) -> bool {
        if self.pending.len() >= MAX_PENDING && !self.pending.contains_key(&recipient) {
            return false;
        }
        let first = now + SETTLE;
        let new = PendingChange { changed: now, due: first, sent: None, attempts: 0, is_answered: false };
        self.pending.entry(recipient.clone()).or_insert(new);
        self.plan(recipient, |change| {
            let due = change.sent.map_or(first, |sent| first.max(sent + COLLAPSE));
            // A stream of edits must not postpone the message for the first one.
            let due = if change.attempts == 0 { due.min(change.due) } else { due };
            *change = PendingChange { due, sent: change.sent, ..new };
        });
        true
    }

    /// Records that a secondary has answered the NOTIFY that was sent at this time.
    pub fn note_answer(&mut self, recipient: Recipient, sent: Duration) {
        if self.is_newest(&recipient, sent) {
            self.plan(recipient, |change| {
                (change.is_answered, change.due) = (true, sent + retry(change.attempts) / CHECK_PART);
            });
        }
    }

    /// Records whether a secondary has the change, according to the SOA query sent at this time.
    pub fn note_check(&mut self, recipient: Recipient, asked: Duration, is_current: bool) {
        if !self.is_newest(&recipient, asked) {
            return;
        }
        if !is_current {
            self.plan(recipient, |change| (change.is_answered, change.due) = (false, asked));
        } else if let Some(change) = self.pending.remove(&recipient) {
            self.queue.remove(&(change.due, recipient));
        }
    }

    /// The time of the next action, if any.
    pub fn next_due(&self) -> Option<Duration> {
        let (due, _) = self.queue.first()?;
        Some((*due).max(self.paced_until.saturating_sub(BURST)))
    }

    /// Whether every secondary has every change, as far as this node knows.
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Takes the messages that are due.
    pub fn take_due(&mut self, now: Duration) -> DueNotifications {
        let mut actions = DueNotifications::default();
        while self.next_due().is_some_and(|due| due <= now)
            && let Some((_, recipient)) = self.queue.pop_first()
        {
            let Some(change) = self.pending.get_mut(&recipient) else { continue };
            if now >= change.changed + GIVE_UP {
                let was_sent = change.attempts > 0;
                self.pending.remove(&recipient);
                actions.given_up.extend(was_sent.then_some(recipient));
                continue;
            }
            if !is_owner(&self.name, &self.live, recipient.secondary) {
                change.due = change.changed + GIVE_UP;
            } else {
                self.paced_until = self.paced_until.max(now) + PACE;
                if change.is_answered {
                    actions.check.push(recipient.clone());
                } else {
                    (change.sent, change.attempts) = (Some(now), change.attempts + 1);
                    actions.notify.push(recipient.clone());
                }
                change.due = now + retry(change.attempts);
            }
            self.queue.insert((change.due, recipient));
        }
        actions
    }

    /// Whether a message was sent after the last change.
    fn is_newest(&self, recipient: &Recipient, sent: Duration) -> bool {
        self.pending.get(recipient).is_some_and(|change| change.changed <= sent)
    }

    /// Changes an entry and its place in the queue.
    fn plan(&mut self, recipient: Recipient, update: impl FnOnce(&mut PendingChange)) {
        let Some(change) = self.pending.get_mut(&recipient) else { return };
        self.queue.remove(&(change.due, recipient.clone()));
        update(change);
        self.queue.insert((change.due, recipient));
    }
}

/// The pause after this many messages.
fn retry(attempts: u32) -> Duration {
    FIRST_RETRY.saturating_mul(1 << attempts.saturating_sub(1).min(16)).min(MAX_RETRY)
}

/// Whether the member with this name notifies a secondary. A node that knows no members is alone.
fn is_owner(name: &str, live: &[String], secondary: SocketAddr) -> bool {
    choose_member(&secondary, live.iter().map(String::as_str)).is_none_or(|owner| owner == name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const NAMES: [&str; 3] = ["ns1", "ns2", "ns3"];

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn recipient(zone: u32, secondary: u8) -> Recipient {
        let zone = format!("zone{zone}.example.").parse().expect("a name");
        Recipient { zone, key: None, secondary: SocketAddr::from(([192, 0, 2, secondary], 53)) }
    }

    fn member(name: &str, live: &[&str]) -> Notifications {
        let mut notifications = Notifications::default();
        notifications.set_members(name, live.iter().map(ToString::to_string).collect(), s(0));
        notifications
    }

    /// The times in seconds at which messages are sent until nothing is left to do, and the number of secondaries given
    /// up. A secondary answers all messages from the first of these numbers on, and has the change from the second.
    fn run(member: &mut Notifications, answered_from: usize, current_from: usize) -> (Vec<u64>, usize) {
        let (mut sent, mut given_up) = (Vec::new(), 0);
        while let Some(now) = member.next_due() {
            let due = member.take_due(now);
            for recipient in due.notify {
                sent.push(now.as_secs());
                if sent.len() >= answered_from {
                    member.note_answer(recipient, now);
                }
            }
            due.check.into_iter().for_each(|recipient| member.note_check(recipient, now, sent.len() >= current_from));
            given_up += due.given_up.len();
        }
        assert!(member.is_idle());
        (sent, given_up)
    }

    #[test]
    fn a_secondary_is_notified_until_it_has_the_change_but_not_for_ever() {
        let mut alone = member("ns1", &["ns1"]);
        assert!(alone.note(recipient(1, 1), s(10)));
        assert_eq!(run(&mut alone, 1, 1), (vec![10], 0));
        assert!(alone.note(recipient(1, 1), s(100)));
        assert_eq!(run(&mut alone, 3, 3), (vec![100, 101, 103], 0), "two messages are lost");
        assert!(alone.note(recipient(1, 1), s(200)));
        assert_eq!(run(&mut alone, 1, 3), (vec![200, 200, 200], 0), "it asks nodes without the change");
        assert!(alone.note(recipient(1, 1), s(1000)));
        let (sent, given_up) = run(&mut alone, 99, 99);
        assert_eq!((&sent[..6], given_up), (&[1000, 1001, 1003, 1007, 1015, 1031][..], 1));
        assert!(sent.len() < 15 && sent.last() < Some(&1300), "{sent:?}");
    }

    #[test]
    fn quick_edits_are_told_together_and_the_last_one_always() {
        let mut alone = member("ns1", &["ns1"]);
        alone.note(recipient(1, 1), s(10) - SETTLE);
        assert_eq!(alone.take_due(s(10)).notify, [recipient(1, 1)]);
        for step in 1..100 {
            alone.note(recipient(1, 1), s(10) + Duration::from_millis(step));
            assert_eq!(alone.take_due(s(10) + Duration::from_millis(step)).notify, []);
        }
        // The answer to the first message says nothing about the later edits.
        alone.note_answer(recipient(1, 1), s(10));
        alone.note_check(recipient(1, 1), s(10), true);
        assert_eq!(run(&mut alone, 1, 1), (vec![11], 0));
    }

    #[test]
    fn a_stream_of_edits_causes_one_message_each_second() {
        let (mut alone, mut sent_ms) = (member("ns1", &["ns1"]), Vec::new());
        for now_ms in (0..3000).step_by(5) {
            let now = Duration::from_millis(now_ms);
            alone.note(recipient(1, 1), now);
            sent_ms.extend(alone.take_due(now).notify.iter().map(|_| now_ms));
        }
        assert_eq!(sent_ms, [20, 1020, 2020]);
        assert_eq!(run(&mut alone, 1, 1), (vec![3], 0));
    }

    #[test]
    fn one_member_notifies_each_secondary_and_another_one_if_it_dies() {
        let mut members = NAMES.map(|name| member(name, &NAMES));
        let mut senders = BTreeMap::new();
        for secondary in 0..30 {
            members.iter_mut().for_each(|member| assert!(member.note(recipient(1, secondary), s(4))));
        }
        for (name, member) in NAMES.iter().zip(&mut members) {
            for recipient in member.take_due(s(5)).notify {
                assert_eq!(senders.insert(recipient.secondary, *name), None, "one member is enough");
                // The messages of the first one are lost.
                if *name != "ns1" {
                    member.note_answer(recipient.clone(), s(5));
                    member.note_check(recipient, s(5), true);
                }
            }
        }
        assert_eq!(senders.len(), 30);
        let lost: Vec<SocketAddr> = senders.iter().filter(|(_, name)| **name == "ns1").map(|(to, _)| *to).collect();
        let mut taken = Vec::new();
        for (name, member) in NAMES.iter().zip(&mut members).skip(1) {
            member.set_members(name, vec!["ns2".to_owned(), "ns3".to_owned()], s(8));
            taken.extend(member.take_due(s(8)).notify.into_iter().map(|recipient| recipient.secondary));
        }
        taken.sort_unstable();
        assert!(!lost.is_empty());
        assert_eq!(taken, lost);
    }

    #[test]
    fn many_changes_at_once_are_spread_over_time_and_limited() {
        let mut alone = member("ns1", &["ns1"]);
        let at = |zone: u32| Duration::from_micros(zone.into());
        let taken = (0..MAX_PENDING as u32 + 5).filter(|zone| alone.note(recipient(*zone, 1), at(*zone))).count();
        assert_eq!(taken, MAX_PENDING);
        let at_once = alone.take_due(s(1)).notify.len();
        assert!((50..=101).contains(&at_once), "{at_once}");
        assert!(alone.take_due(s(2)).notify.len() <= 201);
    }
}
