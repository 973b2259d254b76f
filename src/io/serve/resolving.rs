//! Names of other zones, resolved on the thread that received the queries.
//!
//! So no other thread has to be woken: this one waits for queries and for upstreams at once. While it resolves nothing, it only
//! waits for queries, which takes fewer system calls.

use std::cell::OnceCell;
use std::sync::Arc;

use grapevine_answering::answer::{Deferred, Transport};
use tokio::runtime::{Builder, Runtime};
use tokio::time::Instant;

use super::deferred::ReplyPath;
use super::origin::AnswerOrigin;
use super::responder::Responder;

/// The most names that a thread resolves at the same time. Further queries get an error at once.
const MAX_RUNNING: usize = 4096;
/// After this many steps for names, the thread looks for queries again, so that answers from memory do not wait.
const STEPS_BETWEEN_LOOKS: u32 = 3;

/// The names that a thread is resolving.
pub(super) struct ResolvingHere {
    /// Made with the first name.
    runtime: OnceCell<Runtime>,
    responder: Arc<Responder>,
}

/// A query whose answer is not in memory.
pub(super) struct OutsideQuery {
    pub(super) question: Box<Deferred>,
    /// At first, the part from the node's zones.
    pub(super) response: Vec<u8>,
    pub(super) reply_path: ReplyPath,
    pub(super) asked: Instant,
}

impl ResolvingHere {
    pub(super) fn new(responder: Arc<Responder>) -> ResolvingHere {
        ResolvingHere { runtime: OnceCell::new(), responder }
    }

    /// Resolves the name and sends the response. Returns false if that is not possible, or if there are too many already.
    pub(super) fn begin(&self, query: OutsideQuery) -> bool {
        if self.runtime.get().is_none() {
            let mut builder = Builder::new_current_thread();
            match builder.enable_all().event_interval(STEPS_BETWEEN_LOOKS).build() {
                Ok(new) => drop(self.runtime.set(new)),
                // The system has no descriptors left, so there are none for upstreams either.
                Err(error) => tracing::debug!(%error, "a name cannot be resolved now"),
            }
        }
        let Some(runtime) = self.runtime.get().filter(|_| self.count() < MAX_RUNNING) else { return false };
        // The runtime moves what it is given several times, and this is large.
        runtime.spawn(Box::pin(query.answer(Arc::clone(&self.responder))));
        true
    }

    /// The runtime of the pending resolutions, if there are any.
    pub(super) fn runtime(&self) -> Option<&Runtime> {
        self.runtime.get().filter(|_| self.count() > 0)
    }

    /// The number of names that are being resolved, with other work for upstreams.
    pub(super) fn count(&self) -> usize {
        self.runtime.get().map_or(0, |runtime| runtime.metrics().num_alive_tasks())
    }
}

impl OutsideQuery {
    async fn answer(self, responder: Arc<Responder>) {
        let OutsideQuery { question, mut response, reply_path, asked } = self;
        let source = responder.complete(&mut response, &question, asked).await;
        let origin = AnswerOrigin::of_outside(&question, source, asked);
        responder.note_answer(Transport::Udp, reply_path.client, &response, origin);
        reply_path.send(&response, &responder.metrics);
    }
}
