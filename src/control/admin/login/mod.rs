//! User authentication: passwords, and sessions that are valid on all nodes.

pub(crate) mod sessions;

use std::sync::Arc;

use grapevine_configuration::encryption::KeySealer;
use grapevine_configuration::users::WrongPasswords;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use self::sessions::Sessions;

/// The maximum number of concurrent password checks. Each takes one core and 19 MiB.
const MAX_CHECKS: usize = 2;

/// The login attempts on this node.
#[derive(Debug)]
pub struct Logins {
    /// The failed logins.
    pub wrong: Mutex<WrongPasswords>,
    /// Limits the password checks that run at the same time.
    pub checks: Semaphore,
    /// Creates and reads session cookies.
    pub sessions: Sessions,
}

impl Logins {
    /// `sealer` holds the cluster key, which encrypts sessions.
    pub fn new(sealer: Arc<KeySealer>) -> Logins {
        Logins { wrong: Mutex::default(), checks: Semaphore::new(MAX_CHECKS), sessions: Sessions::new(sealer) }
    }
}
