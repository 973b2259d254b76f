//! Threads for blocking work that run in lockstep with the simulation: while one runs, the task that started it waits.

use std::any::Any;
use std::cell::RefCell;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::thread::{self, JoinHandle};

use grapevine_io::host::BlockingWork;

use super::host::lock;

/// The order to run, with new work or with that which waits.
type Resume = (Option<BlockingWork>, Waker);
/// The result of the work, or `None` if it waits.
type Paused = Option<thread::Result<Box<dyn Any + Send>>>;

thread_local! {
    /// On a worker: its ends of the channels, and the waker of the task that waits for it.
    static WORKER: RefCell<Option<(Receiver<Resume>, Sender<Paused>)>> = const { RefCell::new(None) };
    static WAKER: RefCell<Waker> = RefCell::new(Waker::noop().clone());
}

/// The idle threads.
#[derive(Default)]
pub(super) struct Workers(Mutex<Vec<Worker>>);

/// A thread. Dropping it ends its work, as the crash of a process would.
struct Worker {
    running: Option<(Sender<Resume>, JoinHandle<()>)>,
    paused: Receiver<Paused>,
}

impl Workers {
    pub(super) async fn run(self: Arc<Self>, work: BlockingWork) -> Box<dyn Any + Send> {
        let (mut work, mut worker) = (Some(work), lock(&self.0).pop().unwrap_or_else(Worker::start));
        let resume = |context: &mut Context<'_>| worker.resume(work.take(), context).map_or(Poll::Pending, Poll::Ready);
        let result = poll_fn(resume).await;
        lock(&self.0).push(worker);
        result.unwrap_or_else(|panic| resume_unwind(panic))
    }
}

impl Worker {
    fn start() -> Worker {
        let ((resume, orders), (reports, paused)) = (channel(), channel());
        let thread = thread::spawn(move || {
            WORKER.set(Some((orders, reports)));
            while let Some(Some(work)) = next_order() {
                report(Some(catch_unwind(AssertUnwindSafe(work))));
            }
        });
        Worker { running: Some((resume, thread)), paused }
    }

    fn resume(&mut self, work: Option<BlockingWork>, context: &Context<'_>) -> Paused {
        let (resume, _) = self.running.as_ref().expect("it runs until it is dropped");
        resume.send((work, context.waker().clone())).expect("the thread waits for orders");
        self.paused.recv().expect("the thread reports")
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if let Some((resume, thread)) = self.running.take() {
            drop(resume);
            thread.join().expect("the thread catches panics");
        }
    }
}

/// Waits on a worker until it may run. `None` if it must end.
fn next_order() -> Option<Option<BlockingWork>> {
    let (work, waker) = WORKER.with_borrow(|ends| ends.as_ref().expect("only workers may block").0.recv()).ok()?;
    WAKER.set(waker);
    Some(work)
}

fn report(paused: Paused) {
    WORKER.with_borrow(|ends| drop(ends.as_ref().expect("only workers may block").1.send(paused)));
}

/// Lets the simulation run until a worker's future is ready.
pub(super) fn block_on(mut future: Pin<&mut dyn Future<Output = ()>>) {
    while future.as_mut().poll(&mut Context::from_waker(&WAKER.with_borrow(Waker::clone))).is_pending() {
        report(None);
        if next_order().is_none() {
            resume_unwind(Box::new("the process has crashed"));
        }
    }
}
