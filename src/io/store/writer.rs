//! The store's own thread. It takes requests as they arrive, writes all that are waiting in one transaction, and
//! reports each result.
//!
//! A disk takes about as long for many edits as for one, so all edits that arrive during a commit are written by the
//! next one.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use grapevine_membership::report::WriteFailure;
use grapevine_replication::{Write, WriteSet};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::commit_pace::CommitPace;
use super::{BackupError, Store, StoreSnapshot};
use crate::metrics::Metrics;

/// The most requests in one transaction. More would not be faster, and the first ones would wait for the last.
const GROUP: usize = 256;

/// The most bytes of requests in one transaction. On a nearly full disk several small transactions fit where a large one
/// does not, because each can reuse the space that the one before has freed.
const GROUP_BYTES: usize = 8 << 20;

/// How long entries of the history, for which nobody waits, are delayed so that they can share a transaction with
/// edits.
const GROUP_DELAY: Duration = Duration::from_millis(50);

/// The most requests that may wait.
const QUESTIONS: usize = 4;

/// The result of a set of writes. After `Ok` all of them are on disk, after an error none is.
pub type WriteResult<Id> = (Id, Result<(), WriteFailure>);

/// Receives a snapshot.
pub type SnapshotReply = oneshot::Sender<Result<StoreSnapshot, BackupError>>;

/// Reads from the store, and sends the result.
type ReadRequest = Box<dyn FnOnce(&mut Store) + Send>;

/// The channel to the store's thread for everything but writes.
#[derive(Debug)]
pub struct Writer {
    questions: mpsc::Sender<ReadRequest>,
    thread: JoinHandle<Store>,
}

impl Writer {
    /// Moves the store to a thread of its own, which takes requests from a channel and reports their results in order.
    /// The thread ends when the channel is closed and its content is written. Must be called on a tokio runtime.
    pub fn start<Id: Send + 'static>(
        store: Store,
        requests: mpsc::Receiver<WriteSet<Id>>,
        reports: mpsc::Sender<WriteResult<Id>>,
        metrics: Arc<Metrics>,
    ) -> io::Result<Writer> {
        let (sender, questions) = mpsc::channel(QUESTIONS);
        let (runtime, inputs) = (Handle::current(), WriterInputs { requests, questions, group: Vec::new() });
        let thread = std::thread::Builder::new()
            .name("store".to_owned())
            .spawn(move || serve(store, &runtime, inputs, &reports, CommitPace::new(metrics, Instant::now())))?;
        Ok(Writer { questions: sender, thread })
    }

    /// Reads from the store on its thread, after all earlier writes. If the thread has ended, there is no reply.
    pub async fn read<T, F>(&self, read: F, reply: oneshot::Sender<T>)
    where
        T: Send + 'static,
        F: FnOnce(&mut Store) -> T + Send + 'static,
    {
        // The client may have stopped waiting.
        let _ = self.questions.send(Box::new(move |store: &mut Store| drop(reply.send(read(store))))).await;
    }

    /// Waits until the thread has ended or is about to.
    pub async fn ended(&self) {
        self.questions.closed().await;
    }

    /// Returns the store once the thread has ended. Blocks until then.
    ///
    /// # Panics
    /// If the thread panicked.
    pub fn close(self) -> Store {
        drop(self.questions);
        self.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

/// The channels of the thread, and the writes that it has received and not written yet.
struct WriterInputs<Id> {
    requests: mpsc::Receiver<WriteSet<Id>>,
    questions: mpsc::Receiver<ReadRequest>,
    group: Vec<WriteSet<Id>>,
}

impl<Id> WriterInputs<Id> {
    /// Waits for a read request, or for a write whose result is awaited. Breaks when the node has ended.
    async fn wait(&mut self) -> ControlFlow<(), Option<ReadRequest>> {
        let delay = tokio::time::sleep(GROUP_DELAY);
        tokio::pin!(delay);
        while self.group.len() < GROUP && self.group.iter().all(|set| is_history(&set.writes)) {
            let room = GROUP - self.group.len();
            tokio::select! {
                biased;
                count = self.requests.recv_many(&mut self.group, room) => if count == 0 {
                    return ControlFlow::Break(());
                },
                Some(question) = self.questions.recv() => return ControlFlow::Continue(Some(question)),
                () = &mut delay, if !self.group.is_empty() => break,
            }
        }
        ControlFlow::Continue(None)
    }

    /// Takes all further writes that have arrived.
    fn gather(&mut self) {
        while self.group.len() < GROUP
            && let Ok(request) = self.requests.try_recv()
        {
            self.group.push(request);
        }
    }
}

fn is_history(writes: &[Write]) -> bool {
    writes.iter().all(|write| matches!(write, Write::History { .. }))
}

/// The number of edits. A transaction over several zones counts once.
fn edits_in(writes: &[Write]) -> usize {
    let mut zones = writes.iter().filter_map(|write| match write {
        Write::Journal { batch, .. } => Some(batch.incarnation),
        _ => None,
    });
    zones.next().map_or(0, |first| 1 + zones.filter(|zone| *zone == first).count())
}

fn serve<Id>(
    mut store: Store,
    runtime: &Handle,
    mut inputs: WriterInputs<Id>,
    reports: &mpsc::Sender<WriteResult<Id>>,
    mut pace: CommitPace,
) -> Store {
    loop {
        let waited = runtime.block_on(inputs.wait());
        std::thread::sleep(pace.delay(inputs.group.iter().map(|set| edits_in(&set.writes)).sum(), Instant::now()));
        inputs.gather();
        let results = keep_in_parts(&mut store, &inputs.group);
        for (WriteSet { id, .. }, result) in inputs.group.drain(..).zip(results) {
            // While the daemon stops, nobody listens any more. The writes are kept anyway.
            let _ = reports.blocking_send((id, result));
        }
        match waited {
            ControlFlow::Break(()) => return store,
            ControlFlow::Continue(question) => question.into_iter().for_each(|question| question(&mut store)),
        }
    }
}

/// Writes requests in transactions of limited size, in their order.
fn keep_in_parts<Id>(store: &mut Store, requests: &[WriteSet<Id>]) -> Vec<Result<(), WriteFailure>> {
    let (mut results, mut rest) = (Vec::new(), requests);
    while !rest.is_empty() {
        let mut bytes = 0;
        let fitting = rest.iter().take_while(|set| {
            bytes += set.writes.iter().map(Write::bytes).sum::<usize>();
            bytes <= GROUP_BYTES
        });
        let (group, later) = rest.split_at(fitting.count().max(1));
        results.extend(keep(store, group));
        rest = later;
    }
    results
}

/// Writes a group of requests together. If that fails, each is written alone, so that the failure affects as few as
/// possible: on a full disk a small edit may still fit. An entry whose predecessor was lost does not prevent the
/// others. The node tells the operator, once and not for every attempt.
fn keep<Id>(store: &mut Store, group: &[WriteSet<Id>]) -> Vec<Result<(), WriteFailure>> {
    let together: Vec<&[Write]> = group.iter().map(|set| set.writes.as_slice()).collect();
    let Err(error) = store.commit(&together) else {
        return vec![Ok(()); group.len()];
    };
    tracing::debug!(%error, requests = group.len(), "a write was refused");
    if group.len() == 1 {
        return vec![Err(error.into())];
    }
    together.iter().map(|writes| store.commit(&[writes]).map_err(WriteFailure::from)).collect()
}
