//! The results of the blocking tasks that work on files.

use tokio::task::{JoinError, JoinSet};

/// Waits for the next result, or for ever if there is no task.
pub(super) async fn next_result<T: 'static>(tasks: &mut JoinSet<T>) -> T {
    match tasks.join_next().await {
        Some(done) => result_of(done),
        None => std::future::pending().await,
    }
}

/// These tasks are never cancelled. If one has panicked, so does the caller, which stops the daemon.
pub(super) fn result_of<T>(done: Result<T, JoinError>) -> T {
    done.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
