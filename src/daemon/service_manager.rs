//! Tells the service manager how the node is, if it was started by systemd or a program like it (sd_notify(3)).

use std::thread::{self, JoinHandle};
use std::time::Duration;

use grapevine_io::ports::StatusHandle;
use sd_notify::NotifyState;
use tokio::time::{sleep, timeout};

/// Sends a state from a thread of its own: a service manager that hangs blocks the sender once its queue is full. Returns
/// the thread, if it could start. Errors are ignored, as the node also works without a service manager.
pub(super) fn tell(state: NotifyState<'static>) -> Option<JoinHandle<()>> {
    let send = move || {
        let _ = sd_notify::notify(&[state]);
    };
    thread::Builder::new().name("service-manager".to_owned()).spawn(send).ok()
}

/// Reports regularly that the node still works, if the service manager wants to know. Otherwise it restarts the node.
pub(super) async fn keep_reporting(status_handle: StatusHandle) {
    let Some(limit) = sd_notify::watchdog_enabled() else { return std::future::pending().await };
    let part: Duration = limit / 3;
    let mut last: Option<JoinHandle<()>> = None;
    loop {
        sleep(part).await;
        if timeout(part, status_handle.members()).await.is_ok() && last.as_ref().is_none_or(JoinHandle::is_finished) {
            last = tell(NotifyState::Watchdog);
        }
    }
}
