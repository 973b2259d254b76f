//! The way of answers from the threads that give them to the store. Each thread has a tap of its own, so none waits for another.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::Thread;

use grapevine_answering::querylog::{AnswerSource, PackedAddresses};
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::RecordType;
use parking_lot::{Mutex, MutexGuard};
use smallvec::SmallVec;

/// The most answers that wait in a tap. Further ones are left out.
const MAX_WAITING: usize = 1 << 17;
/// With this many, the store takes them at once, while they are still in the processor's cache.
const MANY: usize = 1 << 13;

/// An answer as the thread that gives it knows it.
#[derive(Clone, Debug)]
pub struct NotedAnswer {
    /// The time, in milliseconds since 1970.
    pub at_ms: u64,
    /// The client's address.
    pub client: IpAddr,
    /// The MAC address of its device, if a forwarder has told it.
    pub hardware: Option<HardwareAddress>,
    /// The name in wire form.
    pub name: SmallVec<u8, 48>,
    /// The type.
    pub rtype: RecordType,
    /// The response code.
    pub rcode: u8,
    /// Where the answer came from.
    pub source: AnswerSource,
    /// How long it took, in microseconds.
    pub took_us: u32,
    /// The addresses in the answer.
    pub addresses: PackedAddresses,
}

/// Whether answers are wanted, and who takes them.
#[derive(Debug, Default)]
pub(super) struct Consumer {
    pub(super) is_on: AtomicBool,
    pub(super) thread: Mutex<Option<Thread>>,
}

impl Consumer {
    pub(super) fn wake(&self) {
        if let Some(thread) = &*self.thread.lock() {
            thread.unpark();
        }
    }
}

/// Takes the answers of one thread.
#[derive(Debug)]
pub struct QueryTap {
    taker: Arc<Consumer>,
    waiting: Mutex<Vec<NotedAnswer>>,
    left_out: AtomicU64,
}

impl QueryTap {
    pub(super) fn new(taker: Arc<Consumer>) -> QueryTap {
        QueryTap { taker, waiting: Mutex::default(), left_out: AtomicU64::new(0) }
    }

    /// Begins to take the answers of a batch. `None` if nobody wants them.
    #[inline]
    pub fn begin(&self) -> Option<NotedBatch<'_>> {
        if !self.taker.is_on.load(Ordering::Relaxed) {
            return None;
        }
        let waiting = self.waiting.lock();
        Some(NotedBatch { tap: self, begin: waiting.len(), waiting })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.lock().is_empty()
    }

    /// Fills an empty list with the answers that wait. Returns how many were left out.
    pub(super) fn take(&self, answers: &mut Vec<NotedAnswer>) -> u64 {
        std::mem::swap(&mut *self.waiting.lock(), answers);
        self.left_out.swap(0, Ordering::Relaxed)
    }
}

/// The answers of one batch. The store gets them when it is dropped.
#[derive(Debug)]
pub struct NotedBatch<'t> {
    tap: &'t QueryTap,
    waiting: MutexGuard<'t, Vec<NotedAnswer>>,
    begin: usize,
}

impl NotedBatch<'_> {
    /// Notes an answer.
    #[inline]
    pub fn note(&mut self, answer: NotedAnswer) {
        if self.waiting.len() < MAX_WAITING {
            self.waiting.push(answer);
        } else {
            self.tap.left_out.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Sets how long each answer of the batch took, in microseconds.
    pub fn took(mut self, us: u32) {
        let begin = self.begin;
        self.waiting[begin..].iter_mut().for_each(|answer| answer.took_us = us);
    }
}

impl Drop for NotedBatch<'_> {
    fn drop(&mut self) {
        let (before, now) = (self.begin, self.waiting.len());
        if before == 0 && now > 0 || before < MANY && now >= MANY {
            self.tap.taker.wake();
        }
    }
}
