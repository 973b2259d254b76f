//! Turns on the threads: the connections of a client share as many tasks as there are threads.
//!
//! Tokio runs tasks one after another. With a task for each connection, a client with a hundred busy connections would
//! get a hundred turns while another gets one. Here it gets as many as there are threads, so that a client alone can
//! still use them all. A turn ends when tokio's budget for it is used up. [`charge`] accounts for work that tokio does
//! not see.

use std::collections::HashMap;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, WeakUnboundedSender, unbounded_channel};
use tokio::task::{JoinSet, coop};

use super::ClientId;

/// With this many clients, those without work are removed for the first time.
const FIRST_CLEANING: usize = 64;

/// A part of the work for a client: a connection, or a request on it.
type ClientWork = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A task that works for one client. It ends with its last work.
#[derive(Clone, Debug)]
pub struct ClientTask(UnboundedSender<ClientWork>);

/// The tasks of all clients.
#[derive(Debug, Default)]
pub(super) struct Turns(Mutex<TasksByClient>);

#[derive(Debug, Default)]
struct TasksByClient {
    running: JoinSet<()>,
    clients: HashMap<ClientId, Vec<WeakUnboundedSender<ClientWork>>>,
    /// The number of clients at which those without work are removed.
    clean_at: usize,
}

impl ClientTask {
    /// Adds work, which takes turns with the other work of this task. The channel is unbounded, because the limits on
    /// connections and requests apply before.
    pub fn run(&self, work: impl Future<Output = ()> + Send + 'static) {
        let held = self.clone();
        let work = async move {
            work.await;
            // As long as there is work, new connections of the client can join this task.
            drop(held);
        };
        // Without a receiver the server has stopped.
        let _ = self.0.send(Box::pin(work));
    }
}

impl Turns {
    /// The client's task with the least work, or a new one while it has fewer than there are threads. Must be called on
    /// the runtime that serves the client.
    pub(super) fn task(&self, client: ClientId) -> ClientTask {
        let all = &mut *self.0.lock();
        while all.running.try_join_next().is_some() {}
        if all.clients.len() >= all.clean_at {
            all.clients.retain(|_, tasks| tasks.iter().any(|task| task.strong_count() > 0));
            all.clean_at = FIRST_CLEANING.max(2 * all.clients.len());
        }
        let tasks = all.clients.entry(client).or_default();
        tasks.retain(|task| task.strong_count() > 0);
        let is_complete = tasks.len() >= Handle::current().metrics().num_workers();
        let least = tasks.iter().min_by_key(|task| task.strong_count()).filter(|_| is_complete);
        if let Some(task) = least.and_then(WeakUnboundedSender::upgrade) {
            return ClientTask(task);
        }
        let (task, added) = unbounded_channel();
        tasks.push(task.downgrade());
        all.running.spawn(work_for_client(added));
        ClientTask(task)
    }

    /// Ends all tasks with their work.
    pub(super) fn cut(&self) {
        self.0.lock().running.abort_all();
    }
}

async fn work_for_client(mut added: UnboundedReceiver<ClientWork>) {
    let mut running = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            Some(work) = added.recv() => running.push(InTurn(work)),
            Some(()) = running.next() => {}
            else => return,
        }
    }
}

/// Work that leaves the thread to others when the turn is over. If it panics, only this work ends.
struct InTurn(ClientWork);

impl Future for InTurn {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if !coop::has_budget_remaining() {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        // Unwind safety: the work is never polled again after a panic.
        catch_unwind(AssertUnwindSafe(|| self.0.as_mut().poll(context))).unwrap_or(Poll::Ready(()))
    }
}

/// How many of tokio's units an answer to a plain query costs. A turn has 128, so with some dozen busy clients, another
/// one gets its turn within a few milliseconds.
const UNITS_OF_ANSWER: usize = 4;

/// Uses up a part of the turn: the time of this many answers to plain queries. When the turn is over, others go first.
/// Tokio itself counts one unit for each read or write.
pub async fn charge(answers: usize) {
    let mut units = answers * UNITS_OF_ANSWER;
    poll_fn(|context| {
        while units > 0 {
            if !coop::has_budget_remaining() {
                // Not by tokio's own means: it would wait until the threads have nothing else to do.
                context.waker().wake_by_ref();
                return Poll::Pending;
            }
            if let Poll::Ready(unit) = coop::poll_proceed(context) {
                unit.made_progress();
            }
            units -= 1;
        }
        Poll::Ready(())
    })
    .await;
}
