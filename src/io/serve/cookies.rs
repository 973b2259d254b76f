//! The secrets of DNS cookies and of TLS tickets. There is a new one every day, derived from a root that all nodes of a cluster have.
//!
//! A secret is derived from the root and the number of the period. So nodes with the same root have the same secrets
//! without exchanging messages, however long a node was away. Cookies are valid for an hour. The secret of the previous
//! period is accepted for cookies from its end, and that of the next period for cookies from nodes whose clocks are
//! ahead.

use std::sync::Arc;

use arc_swap::{ArcSwap, Guard};
use grapevine_answering::answer::CookieSecrets;

/// How long a secret is used for new cookies. RFC 7873 §7.1 allows at most 36 days and recommends a day.
const PERIOD_S: u64 = 24 * 3600;
/// The purposes of the derivations, so that each secret is useless for any other purpose.
const COOKIES: &str = "grapevine 2026 DNS cookie secret of a period";
const TICKETS: &str = "grapevine 2026 TLS ticket key of a period";

/// The roots of cookie secrets and the secrets of the present period. All servers of a process share them.
pub struct CookieRoots(ArcSwap<Current>);

/// The secrets until the period or the roots change.
pub(super) struct Current {
    roots: Vec<[u8; 32]>,
    period: u64,
    pub(super) secrets: CookieSecrets,
    /// The keys of TLS tickets. The first one makes new ones.
    pub(super) ticket_keys: Vec<[u8; 32]>,
}

impl CookieRoots {
    /// The first of these roots makes cookies. The others are only accepted, while a cluster changes its keys. `None`
    /// if there are no roots.
    pub fn new(roots: Vec<[u8; 32]>) -> Option<CookieRoots> {
        Some(CookieRoots(ArcSwap::from_pointee(Current::derive(roots, 0)?)))
    }

    /// Uses other roots from now on. If there are none, the old ones stay.
    pub fn rotate(&self, roots: Vec<[u8; 32]>) {
        if let Some(current) = Current::derive(roots, 0) {
            self.0.store(Arc::new(current));
        }
    }

    /// The secrets at a time in seconds since 1970.
    pub(super) fn at(&self, unix_s: u64) -> Guard<Arc<Current>> {
        let current = self.0.load();
        let period = unix_s / PERIOD_S;
        if current.period == period {
            return current;
        }
        self.0.rcu(|current| Current::derive(current.roots.clone(), period).map_or_else(|| current.clone(), Arc::new));
        self.0.load()
    }
}

impl std::fmt::Debug for CookieRoots {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CookieRoots").finish_non_exhaustive()
    }
}

impl Current {
    fn derive(roots: Vec<[u8; 32]>, period: u64) -> Option<Current> {
        let sealing = secret(COOKIES, roots.first()?, period);
        let periods = [period, period.saturating_sub(1), period + 1];
        let accepted = roots.iter().flat_map(|root| periods.map(|period| secret(COOKIES, root, period))).skip(1);
        let secrets = CookieSecrets { sealing, accepted: accepted.collect() };
        let ticket_keys = roots.iter().flat_map(|root| periods.map(|period| secret(TICKETS, root, period))).collect();
        Some(Current { roots, period, secrets, ticket_keys })
    }
}

fn secret<const N: usize>(purpose: &str, root: &[u8; 32], period: u64) -> [u8; N] {
    let mut hasher = blake3::Hasher::new_derive_key(purpose);
    hasher.update(root);
    hasher.update(&period.to_be_bytes());
    let mut secret = [0; N];
    hasher.finalize_xof().fill(&mut secret);
    secret
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets(roots: &CookieRoots, unix_s: u64) -> CookieSecrets {
        roots.at(unix_s).secrets.clone()
    }

    #[test]
    fn nodes_with_the_same_root_have_the_same_secrets_whenever_they_started() {
        let (early, late) = (CookieRoots::new(vec![[7; 32]]), CookieRoots::new(vec![[7; 32]]));
        let (early, late) = (early.expect("a root"), late.expect("a root"));
        let now = 20_000 * PERIOD_S;
        let before = secrets(&early, now - 1);
        assert_ne!(before.sealing, secrets(&early, now).sealing);
        assert_eq!(secrets(&early, now), secrets(&late, now + PERIOD_S - 1));
        assert!(secrets(&late, now).accepted.contains(&before.sealing), "of the period before");
        assert!(before.accepted.contains(&secrets(&late, now).sealing), "of a node whose clock is ahead");
        assert!(!secrets(&late, now + PERIOD_S).accepted.contains(&before.sealing), "no longer");
        assert_ne!(secrets(&CookieRoots::new(vec![[8; 32]]).expect("a root"), now).sealing, before.sealing);
    }

    #[test]
    fn while_keys_change_cookies_of_either_key_are_accepted() {
        let roots = CookieRoots::new(vec![[1; 32]]).expect("a root");
        let old = secrets(&roots, PERIOD_S).sealing;
        roots.rotate(vec![[2; 32], [1; 32]]);
        let both = secrets(&roots, PERIOD_S);
        assert!(both.sealing != old && both.accepted.contains(&old));
        roots.rotate(vec![]);
        assert_eq!(secrets(&roots, PERIOD_S), both, "there is always a root");
        roots.rotate(vec![[2; 32]]);
        assert!(!secrets(&roots, PERIOD_S).accepted.contains(&old));
        assert!(CookieRoots::new(vec![]).is_none());
    }

    #[test]
    fn the_golden_secrets_of_a_day() {
        let mut golden = grapevine_dns::codec::golden::Golden::sent("cookies");
        let roots = CookieRoots::new(vec![[7; 32]]).expect("a root");
        let current = roots.at(20_000 * PERIOD_S);
        golden.bytes("the secret of cookies", &current.secrets.sealing);
        golden.bytes("the key of TLS tickets", &current.ticket_keys[0]);
        golden.check();
    }
}
