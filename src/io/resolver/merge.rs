//! Coalesces identical concurrent queries: only the first is sent, and all share its answer.

use std::sync::Arc;

use grapevine_answering::resolution::OutsideQuestion;
use hashbrown::HashMap;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::response::Answer;

/// The queries in flight.
#[derive(Debug, Default)]
pub(super) struct InFlightQueries(Mutex<HashMap<OutsideQuestion, Arc<OnceCell<Arc<Answer>>>>>);

impl InFlightQueries {
    /// Whether a query is in flight.
    pub(super) fn is_asked(&self, key: &OutsideQuestion) -> bool {
        self.0.lock().contains_key(key)
    }

    /// Keeps later queries from joining those in flight.
    pub(super) fn detach(&self) {
        self.0.lock().clear();
    }

    /// Waits for the answer to a query. Only the first caller runs `ask`. If it stops waiting, the next one
    /// does.
    pub(super) async fn ask<F: Future<Output = Arc<Answer>>>(
        &self,
        key: &OutsideQuestion,
        ask: impl FnOnce() -> F,
    ) -> Arc<Answer> {
        let cell = Arc::clone(self.0.lock().entry(key.clone()).or_default());
        let waiting = WaitingForAnswer { questions: self, key, cell };
        waiting.cell.get_or_init(ask).await.clone()
    }
}

/// A waiter. The last one removes the query.
struct WaitingForAnswer<'a> {
    questions: &'a InFlightQueries,
    key: &'a OutsideQuestion,
    cell: Arc<OnceCell<Arc<Answer>>>,
}

impl Drop for WaitingForAnswer<'_> {
    fn drop(&mut self) {
        let mut questions = self.questions.0.lock();
        // Another query can have replaced it since it was answered.
        let is_it = questions.get(self.key).is_some_and(|cell| Arc::ptr_eq(cell, &self.cell));
        // A later query does not join an answered one: the answer can be too old for it.
        if is_it && (self.cell.initialized() || Arc::strong_count(&self.cell) == 2) {
            questions.remove(self.key);
        }
    }
}
