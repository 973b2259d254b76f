//! Coalesces identical concurrent queries: only the first is sent, and all share its answer.

use std::hash::Hash;
use std::sync::Arc;

use hashbrown::HashMap;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// The queries in flight.
#[derive(Debug)]
pub(super) struct InFlightQueries<K, V>(Mutex<HashMap<K, Arc<OnceCell<V>>>>);

impl<K, V> Default for InFlightQueries<K, V> {
    fn default() -> Self {
        InFlightQueries(Mutex::default())
    }
}

impl<K: Clone + Eq + Hash, V: Clone> InFlightQueries<K, V> {
    /// Whether a query is in flight.
    pub(super) fn is_asked(&self, key: &K) -> bool {
        self.0.lock().contains_key(key)
    }

    /// Waits for the answer to a query. Only the first caller runs `ask`. If it stops waiting, the next one
    /// does.
    pub(super) async fn ask<F: Future<Output = V>>(&self, key: &K, ask: impl FnOnce() -> F) -> V {
        let cell = Arc::clone(self.0.lock().entry(key.clone()).or_default());
        let waiting = WaitingForAnswer { questions: self, key, cell };
        waiting.cell.get_or_init(ask).await.clone()
    }
}

/// A waiter. The last one removes the query.
struct WaitingForAnswer<'a, K: Eq + Hash, V> {
    questions: &'a InFlightQueries<K, V>,
    key: &'a K,
    cell: Arc<OnceCell<V>>,
}

impl<K: Eq + Hash, V> Drop for WaitingForAnswer<'_, K, V> {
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
