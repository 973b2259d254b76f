//! Drains the node while the file of `dns.drain-file` exists.

use std::io::ErrorKind;
use std::time::Duration;

use grapevine_failover::address_holder::HolderState;
use grapevine_io::host::spawn_blocking;
use grapevine_io::pace::next_poll;
use grapevine_io::ports::publish;
use tokio::task::JoinSet;
use tokio::time::sleep_until;

const LOOK_EVERY: Duration = Duration::from_millis(250);

/// Checks the file once, and then in the background.
pub(super) async fn start(handle: HolderState, tasks: &mut JoinSet<()>) {
    check(&handle).await;
    tasks.spawn(async move {
        loop {
            sleep_until(next_poll(LOOK_EVERY)).await;
            check(&handle).await;
        }
    });
}

async fn check(handle: &HolderState) {
    let path = handle.drain_file.borrow().clone();
    let shown = path.as_ref().map(|path| path.display().to_string());
    let found = match path {
        Some(path) => spawn_blocking(move || path.symlink_metadata()).await.ok(),
        None => None,
    };
    let (file, problem) = match (found, shown) {
        (Some(Ok(_)), file) => (file, None),
        (Some(Err(error)), Some(file)) if error.kind() != ErrorKind::NotFound => {
            let problem = format!("cannot check the drain file {file}: {error}; let the node search its directory");
            // An error neither begins nor ends a drain.
            (handle.condition.borrow().drain_file.clone(), Some(problem))
        }
        _ => (None, None),
    };
    publish(&handle.drain_file_problem, problem);
    handle.condition.send_if_modified(|condition| {
        match (&condition.drain_file, &file) {
            (None, Some(file)) => tracing::info!(file, "the drain file exists, so this node is drained"),
            (Some(file), None) => tracing::info!(file, "the drain file is gone"),
            _ => return std::mem::replace(&mut condition.drain_file, file) != condition.drain_file,
        }
        condition.drain_file = file;
        true
    });
}
