//! Revocations that apply before the metazone that has them is stored.
//!
//! A node serves only what is on its disk. That must not keep a removed credential valid, so a node also keeps
//! [`Revocations`] in memory, until its stored metazone has them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::Zone;

use super::logout::Logout;
use super::revocation::{EndedSessions, Revocations};
use crate::tables::Tables;

/// The maximum number of ended sessions stored individually.
const MAX_ENDED: usize = 500;

impl Revocations {
    /// The revocations in a later version of the metazone.
    pub fn until(before: &Tables, metazone: &Arc<Zone>) -> Revocations {
        let mut after = before.clone();
        let changed = after.advance(Some(metazone));
        let logouts = changed.iter().filter(|id| id.is::<Logout>() && before.get::<Logout>(&id.key).is_none());
        let sessions = logouts.filter_map(|id| Some(after.get::<Logout>(&id.key)?.sessions.clone())).collect();
        Revocations { credentials: before.revoked_in(&after, &changed), sessions }
    }

    /// The part of them that these tables do not have yet.
    pub fn pending(&self, tables: &Tables) -> Revocations {
        let is_stored = |ended: &EndedSessions| {
            let covers =
                |known: &EndedSessions| known.covers(&ended.user, ended.first_ms) && ended.last_ms <= known.last_ms;
            tables.with_prefix::<Logout>(&format!("{} ", ended.user)).iter().any(|row| covers(&row.sessions))
        };
        Revocations {
            credentials: self.credentials.iter().copied().filter(|id| tables.has_credential(id)).collect(),
            sessions: self.sessions.iter().filter(|ended| !is_stored(ended)).cloned().collect(),
        }
    }

    /// Adds others.
    pub fn extend(&mut self, others: Revocations) {
        self.credentials.extend(others.credentials);
        self.sessions.extend(others.sessions);
        self.sessions = bounded(std::mem::take(&mut self.sessions), 0);
    }
}

/// Keeps the list short without making any cookie valid again. Expired entries go first. Then the entries of the user with
/// the most are merged into one range, which also ends that user's other sessions from the same period.
///
/// A list below the limit keeps its expired entries, so a wrong clock does no harm.
pub(crate) fn bounded(mut ended: BTreeSet<EndedSessions>, now_s: u64) -> BTreeSet<EndedSessions> {
    if ended.len() > MAX_ENDED {
        ended.retain(|sessions| sessions.expires_s > now_s);
    }
    while ended.len() > MAX_ENDED {
        let mut counts = BTreeMap::<&str, usize>::new();
        ended.iter().for_each(|sessions| *counts.entry(&sessions.user).or_default() += 1);
        let busiest = counts.into_iter().max_by_key(|(_, count)| *count).filter(|(_, count)| *count > 1);
        let Some(user) = busiest.map(|(user, _)| user.to_owned()) else { break };
        let merged = ended.extract_if(.., |sessions| sessions.user == user).reduce(|one, other| EndedSessions {
            first_ms: one.first_ms.min(other.first_ms),
            last_ms: one.last_ms.max(other.last_ms),
            expires_s: one.expires_s.max(other.expires_s),
            ..one
        });
        ended.extend(merged);
    }
    ended
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn logout(user: &str, login_ms: u64, expires_s: u64) -> EndedSessions {
        EndedSessions { user: user.to_owned(), first_ms: login_ms, last_ms: login_ms, expires_s }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 4, rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn no_number_of_logouts_makes_an_unexpired_cookie_valid_again(
            logouts in prop::collection::vec((0..20_u8, 0..1_000_000_u64, 0..200_u64), 1200..1500),
        ) {
            let logouts: Vec<_> =
                logouts.into_iter().map(|(user, login_ms, expires_s)| logout(&format!("u{user}"), login_ms, expires_s)).collect();
            let mut ended = BTreeSet::from([logout("quiet", 5, 200), logout("quiet", 9, 200)]);
            for sessions in &logouts {
                ended.insert(sessions.clone());
                ended = bounded(ended, 20);
                prop_assert!(ended.len() <= MAX_ENDED);
            }
            let has_ended = |user: &str, login_ms| ended.iter().any(|known| known.covers(user, login_ms));
            prop_assert!(logouts.iter().all(|out| out.expires_s <= 20 || has_ended(&out.user, out.first_ms)));
            prop_assert!(has_ended("quiet", 5) && !has_ended("quiet", 7), "other users' logouts end no further session");
        }
    }
}
