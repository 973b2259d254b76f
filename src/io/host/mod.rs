//! The one source of the time, of randomness, of threads for blocking work, and of connections to other servers.
//!
//! Each function uses the operating system, unless the thread belongs to a [`Simulation`]. The monotonic clock is tokio's
//! `Instant`, which the simulator pauses. `tests/tidy` forbids the other sources.

mod clock;
mod network;
mod random;
mod simulation;
mod source;
mod threads;

pub use clock::{system_time, unix_time, unix_time_s, wall_ms};
pub use network::{AnyStream, connect, connect_blocking, connect_udp};
pub use random::random;
pub use simulation::{BlockingWork, Simulation, set_simulation, simulation};
pub use source::{SourceAddress, bound_source, seen_by, send_from, source_for, source_refresh};
pub use threads::{block_on, sleep, spawn_blocking, spawn_blocking_in, spawn_thread};
