//! The declaration of a background job.

use std::fmt::Display;
use std::hash::Hash;
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::rendezvous::HashedTask;

use crate::job_schedule::{Backoff, Limits};

/// The member that runs a key.
pub enum Owner {
    /// One live member, chosen by rendezvous hashing.
    Hashed(HashedTask),
    /// The member with this name.
    Member(String),
    /// Each member that could be chosen by hashing.
    Ready,
    /// Each member.
    Every,
}

impl Owner {
    /// All releases must hash the same value for a key, or they choose different owners.
    pub fn hashed(task: &impl Hash) -> Owner {
        Owner::Hashed(HashedTask::of(task))
    }
}

/// Recurring work with one unit for each key. Two members can run a key at once, as in a partition, so that must be harmless.
pub trait Job: Send + Sync + 'static {
    /// A unit of the work, such as a zone.
    type Key: Clone + Eq + Hash + Send + Sync + 'static;
    /// The state that the owner keeps between the runs of a key.
    type State: Clone + Default + Send + Sync + 'static;
    /// Why a run failed.
    type Error: Display + Send;

    /// Its name in messages.
    const NAME: &'static str;
    /// How many keys run at the same time.
    const LIMITS: Limits = Limits { total: 1, per_lane: 1 };
    /// The default suits failures on this node, such as a full disk.
    const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), longest: Duration::from_secs(5) };
    /// The wait before the first run of a key.
    const DELAY: Duration = Duration::ZERO;
    /// Whether the job logs and reports its failures itself.
    const HAS_OWN_NOTICE: bool = false;
    /// Whether `status` shows its errors, which anonymous clients can read. Otherwise it refers to the log.
    const HAS_PUBLIC_ERRORS: bool = false;
    /// Whether a run is cancelled when its key disappears.
    const IS_CANCELLABLE: bool = false;

    /// All keys. They are read again after each change of the zones or the configuration.
    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Self::Key>;

    /// The nodes that run a key.
    fn owner(&self, _key: &Self::Key) -> Owner {
        Owner::Every
    }

    /// Does the work, and returns the pause until the next run.
    fn run(
        &self,
        key: &Self::Key,
        state: &mut Self::State,
    ) -> impl Future<Output = Result<Duration, Self::Error>> + Send;

    /// The key in messages.
    fn label(_key: &Self::Key) -> Option<String> {
        None
    }

    /// The remote server of a key, for [`Limits::per_lane`].
    fn lane(_key: &Self::Key) -> Option<SocketAddr> {
        None
    }

    /// Whether the input of a key has changed since its last run, so that it runs early. It is polled about once a second.
    fn has_changed(&self, _key: &Self::Key, _state: &Self::State, _zones: &ClusterSnapshot) -> bool {
        false
    }

    /// A problem that the last run has recorded in its result without failing, for `job list`.
    fn problem(_state: &Self::State) -> Option<String> {
        None
    }

    /// The pause after a failure, in place of the back-off.
    fn retry_after(_state: &Self::State) -> Option<Duration> {
        None
    }

    /// Waits for keys that this node must run now, even if another member owns them. The future must be cancel-safe.
    fn requested(&self) -> impl Future<Output = Vec<Self::Key>> + Send {
        std::future::pending()
    }

    /// Receives the states of the keys that have run on this node, whenever they change.
    fn publish(&self, _states: Vec<(&Self::Key, &Self::State)>) {}
}
