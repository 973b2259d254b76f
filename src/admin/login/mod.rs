//! How users log in: passwords, and sessions that are valid on all nodes.

pub(crate) mod sessions;

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Semaphore;

use crate::encryption::KeySealer;
use crate::users::{FailedLogins, User, WrongPasswords};
pub(super) use sessions::Sessions;

/// The reason why a user name is invalid, if it is.
pub fn misnamed(name: &str) -> Option<String> {
    User::misnamed(name)
}

/// Passwords that are checked at a time. Each takes one core and 19 MiB.
const MAX_CHECKS: usize = 2;

/// The attempts to log in on this node.
#[derive(Debug)]
pub struct Logins {
    wrong: Mutex<WrongPasswords>,
    pub(crate) checks: Semaphore,
    pub(crate) sessions: Sessions,
}

impl Logins {
    /// `sealer` has the cluster's key, with which sessions are sealed.
    pub fn new(sealer: Arc<KeySealer>) -> Logins {
        Logins { wrong: Mutex::default(), checks: Semaphore::new(MAX_CHECKS), sessions: Sessions::new(sealer) }
    }

    fn wrong(&self) -> MutexGuard<'_, WrongPasswords> {
        self.wrong.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes a wrong password.
    pub(crate) fn note(&self, now_ms: u64, client: IpAddr, name: &str) {
        self.wrong().note(now_ms, client, name);
    }

    /// The wrong passwords that count for this client and this name.
    pub(crate) fn failed(&self, now_ms: u64, client: IpAddr, name: &str) -> FailedLogins {
        self.wrong().count(now_ms, client, name)
    }
}
