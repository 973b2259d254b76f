//! Work on tokio's blocking threads.

use std::any::Any;

use futures_util::FutureExt;
use tokio::task::JoinError;

/// Like `tokio::task::spawn_blocking`. The types are erased, because tokio's task code would be compiled for each closure.
pub(crate) fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(|| Box::new(work()));
    tokio::task::spawn_blocking(work).map(|result| Ok(*result?.downcast().expect("the result of `work`")))
}
