//! Threads for work that blocks. The simulator runs one at a time, so they may wait only by the functions here.

use std::io;
use std::pin::pin;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::runtime::Handle;
use tokio::task::{JoinError, JoinSet};

use super::simulation::{BlockingWork, simulation};

/// Like `tokio::task::spawn_blocking`. The types are erased, because tokio's task code would be compiled for each closure.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let work: BlockingWork = Box::new(|| Box::new(work()));
    let task = match simulation() {
        Some(simulation) => tokio::spawn(simulation.run_blocking(work)),
        None => tokio::task::spawn_blocking(work),
    };
    task.map(|result| Ok(*result?.downcast().expect("the result of `work`")))
}

/// Like `JoinSet::spawn_blocking`.
pub fn spawn_blocking_in<T: Send + 'static>(tasks: &mut JoinSet<T>, work: impl FnOnce() -> T + Send + 'static) {
    let Some(simulation) = simulation() else { return drop(tasks.spawn_blocking(work)) };
    let result = simulation.run_blocking(Box::new(|| Box::new(work())));
    tasks.spawn(result.map(|result| *result.downcast().expect("the result of `work`")));
}

/// Starts a thread outside the runtime's pool, for work that can block for a long time.
pub fn spawn_thread(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    if simulation().is_some() {
        drop(spawn_blocking(work));
        return Ok(());
    }
    let runtime = Handle::current();
    let in_runtime = move || {
        let _entered = runtime.enter();
        work();
    };
    std::thread::Builder::new().name(name.to_owned()).spawn(in_runtime).map(drop)
}

/// Waits for a future on one of these threads.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    let Some(simulation) = simulation() else { return Handle::current().block_on(future) };
    let mut output = None;
    simulation.block_on(pin!(async { output = Some(future.await) }));
    output.expect("the future has completed")
}

/// Blocks this thread for a time.
pub fn sleep(time: Duration) {
    if simulation().is_some() { block_on(async { tokio::time::sleep(time).await }) } else { std::thread::sleep(time) }
}
