//! The threads that serve clients on streams, apart from those for UDP, gossip and edits.
//!
//! However busy they are, the other threads must get a processor at once. So these have a lower priority. On an idle
//! processor that makes no difference.

use std::io;

use rustix::process::{getpriority_process, setpriority_process};
use tokio::runtime::{Builder, Runtime};

/// How much lower the priority is, as for nice(1). With 5, a thread gets a third of the time of another one beside it.
const NICENESS: i32 = 5;
/// After this many turns, the threads look for new data. Each takes about 0.1 ms.
const TURNS_BETWEEN_LOOKS: u32 = 4;

/// Starts the threads, one for each processor.
pub fn stream_threads() -> io::Result<Runtime> {
    Builder::new_multi_thread()
        .enable_all()
        .thread_name("dns-streams")
        .event_interval(TURNS_BETWEEN_LOOKS)
        .on_thread_start(lower_priority)
        .build()
}

/// Lowers the priority of this thread. On Linux, the process with number 0 is the calling thread.
fn lower_priority() {
    let lowered = getpriority_process(None).and_then(|now| setpriority_process(None, now + NICENESS));
    if let Err(error) = lowered {
        tracing::debug!(%error, "the threads for streams keep their priority");
    }
}
