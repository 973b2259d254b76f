//! DNS over UDP: threads that receive, answer and send whole batches.
//!
//! There is one thread and one SO_REUSEPORT socket for each core and address. A thread blocks in recvmmsg until one
//! query has arrived, and takes all others that have arrived with it. So batches appear under load, and an idle server
//! answers at once. No query needs an allocation or a lock.
//!
//! When a worker stops, its thread answers the queries in the socket's queue and closes the socket. Queries that arrive
//! in the microseconds in between are lost. After `kill -9`, only the queries in the queues are lost: the kernel
//! removes the sockets from a shared address at once, and clients ask again.

use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use grapevine_answering::answer::{Context, Deferred, Limited, Outcome, Transport};
use grapevine_answering::querylog::AnswerSource;
use socket2::Socket;
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::{Instant, interval_at};

use super::ServeError;
use super::deferred::{DeferredQuery, DeferredWork, ReplyPath};
use super::origin::AnswerOrigin;
use super::resolving::{OutsideQuery, ResolvingHere};
use super::responder::{Responder, is_truncated};
use super::sys::{BATCH, PacketBatch, ReceiveMode, ReceivedPacket};
use crate::metrics::AnswerTable;
use crate::query_store::QueryTap;
use crate::resolver::Answer;
use crate::watched::watch_to_read;

/// The most batches that a worker answers after it was told to stop: twice the capacity of a socket's buffer.
const MAX_DRAIN_BATCHES: usize = 4096 / BATCH;

/// How long after the last name that was resolved a thread goes on waiting for upstreams and queries at once. Changing between
/// the two takes some system calls.
const MORE_MAY_COME: Duration = Duration::from_millis(100);
/// How often it looks whether that time is over, if no query comes.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The threads of all UDP sockets. Dropping it stops and joins them.
pub(super) struct UdpWorkers {
    stop: Arc<AtomicBool>,
    /// The sockets, to wake the threads. The references are weak, so that a socket closes when its thread ends.
    sockets: Vec<Weak<Socket>>,
    threads: Vec<JoinHandle<()>>,
    responder: Arc<Responder>,
    /// Receives queries whose answers take time.
    deferred: mpsc::Sender<DeferredQuery>,
    report: mpsc::UnboundedSender<Result<(), ServeError>>,
    ended: mpsc::UnboundedReceiver<Result<(), ServeError>>,
    /// The number of threads that have not ended.
    running: usize,
}

impl UdpWorkers {
    /// Creates the set without any thread.
    pub(super) fn new(responder: Arc<Responder>, deferred: mpsc::Sender<DeferredQuery>) -> UdpWorkers {
        let (report, ended) = mpsc::unbounded_channel();
        let stop = Arc::new(AtomicBool::new(false));
        UdpWorkers { stop, sockets: Vec::new(), threads: Vec::new(), responder, deferred, report, ended, running: 0 }
    }

    /// Starts a thread for each socket.
    pub(super) fn add(&mut self, address: SocketAddr, sockets: Vec<Socket>) -> Result<(), ServeError> {
        let failed = move |source| ServeError::Socket { server: "UDP server", address, source };
        for socket in sockets {
            let socket = Arc::new(socket);
            self.sockets.push(Arc::downgrade(&socket));
            let (responder, stop) = (Arc::clone(&self.responder), Arc::clone(&self.stop));
            let answers = responder.metrics.answers.new_table();
            let queries = responder.queries.as_ref().map(|store| store.new_tap());
            let (deferred, resolving) = (self.deferred.clone(), ResolvingHere::new(Arc::clone(&responder)));
            let worker = Worker { address, socket, responder, deferred, resolving, answers, queries, stop };
            let report = self.report.clone();
            let run = move || {
                let result = catch_unwind(AssertUnwindSafe(|| worker.run()));
                let result = result.unwrap_or_else(|_| Err(io::Error::other("the thread panicked")));
                // Without a receiver, nobody waits for the thread any more.
                let _ = report.send(result.map_err(failed));
            };
            let thread = std::thread::Builder::new().name("dns-udp".into()).spawn(run);
            self.threads.push(thread.map_err(failed)?);
            self.running += 1;
        }
        Ok(())
    }

    /// Waits until a worker ends. Before [`UdpWorkers::stop`], only an error can cause that.
    pub(super) async fn ended(&mut self) -> Result<(), ServeError> {
        let Some(result) = self.ended.recv().await else { return std::future::pending().await };
        self.running -= 1;
        result
    }

    /// Tells every worker to answer the queries in its queue and to end.
    pub(super) fn stop(&self) {
        self.stop.store(true, Ordering::Release);
        for socket in self.sockets.iter().filter_map(Weak::upgrade) {
            // Linux returns an error for an unconnected socket, but wakes its readers anyway.
            let _ = socket.shutdown(std::net::Shutdown::Read);
        }
    }

    /// Waits until every worker has ended.
    pub(super) async fn join(mut self) -> Result<(), ServeError> {
        let mut result = Ok(());
        while self.running > 0 {
            result = result.and(self.ended().await);
        }
        result
    }
}

impl Drop for UdpWorkers {
    fn drop(&mut self) {
        self.stop();
        for thread in self.threads.drain(..) {
            // The thread's own panic was caught and reported.
            let _ = thread.join();
        }
    }
}

struct Worker {
    address: SocketAddr,
    socket: Arc<Socket>,
    responder: Arc<Responder>,
    deferred: mpsc::Sender<DeferredQuery>,
    resolving: ResolvingHere,
    answers: Arc<AnswerTable>,
    queries: Option<Arc<QueryTap>>,
    stop: Arc<AtomicBool>,
}

/// The changes of the counters in one batch.
#[derive(Default)]
struct UdpTally {
    withheld: u64,
    slipped: u64,
    truncated: u64,
    deferred: u64,
    /// The node's queries to itself.
    own: u64,
}

impl Worker {
    fn run(self) -> io::Result<()> {
        let mut batch = PacketBatch::new(self.address.ip().is_unspecified());
        while !self.is_stopped() {
            if let Some(runtime) = self.resolving.runtime() {
                runtime.block_on(self.reply_meanwhile(&mut batch))?;
            } else if batch.receive(&*self.socket, ReceiveMode::ForOne)? > 0 {
                self.reply(&mut batch);
            }
        }
        for _ in 0..MAX_DRAIN_BATCHES {
            if batch.receive(&*self.socket, ReceiveMode::No)? == 0 {
                break;
            }
            self.reply(&mut batch);
        }
        Ok(())
    }

    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Acquire)
    }

    /// Answers queries while names are being resolved, and for a moment after that, as more of them may come.
    async fn reply_meanwhile(&self, batch: &mut PacketBatch) -> io::Result<()> {
        let socket = watch_to_read(self.socket.as_fd())?;
        // As it is due before all other times, the runtime need not wake itself for them.
        let mut look = interval_at(Instant::now() + LOOK_EVERY, LOOK_EVERY);
        let mut resolved = Instant::now();
        while !self.is_stopped() {
            tokio::select! {
                biased;
                ready = socket.readable() => {
                    let received = batch.receive(&*self.socket, ReceiveMode::No)?;
                    if received > 0 {
                        self.reply(batch);
                    }
                    if received < BATCH {
                        // If another one has come since, this does nothing.
                        ready?.clear_ready();
                    } else {
                        // The names that are being resolved have their turn too.
                        yield_now().await;
                    }
                }
                _ = look.tick() => {}
            }
            if self.resolving.count() > 0 {
                resolved = Instant::now();
            } else if resolved.elapsed() > MORE_MAY_COME {
                break;
            }
        }
        Ok(())
    }

    fn reply(&self, batch: &mut PacketBatch) {
        let now = self.responder.now();
        let policy = &**now.policy;
        let limiter = policy.rate_limiter.as_ref().map(|limiter| (limiter, limiter.now_us()));
        let mut tally = UdpTally::default();
        let received = batch.len() as u64;
        let began = (policy.counts_answers && self.answers.is_due(received)).then(Instant::now);
        let mut noted = self.queries.as_ref().and_then(|tap| Some((tap.begin()?, Instant::now())));
        let sent = batch.reply(&*self.socket, |datagram, response| {
            if !is_answerable(&datagram, self.address) {
                return false;
            }
            let address = datagram.source.ip();
            let is_own = self.responder.metrics.own_queries.have(datagram.source);
            tally.own += u64::from(is_own);
            let may_transfer = policy.allow_transfer.contains(address);
            let mut limited = limiter.and_then(|(limiter, now_us)| limiter.charge(address, now_us));
            let context = Context { may_transfer, limited, may_wait: true, ..now.context(Transport::Udp, address) };
            let mut outcome = self.responder.respond(&now, datagram.bytes, &context, response);
            let mut source = AnswerSource::Own;
            if let Outcome::Deferred(question) = &mut outcome {
                question.destination = Some(datagram.destination.unwrap_or(self.address.ip()).to_canonical());
                if let Some(cached) = self.responder.complete_from_cache(&now, question, response) {
                    (outcome, source) = (Outcome::Respond, cached);
                }
            }
            if let (Outcome::Respond | Outcome::Modified(_), None, Some((_, now_us))) = (&outcome, limited, limiter)
                && self.responder.slip_large(&now, (datagram.bytes, address), now_us, response)
            {
                limited = Some(Limited::Slip);
            }
            match outcome {
                Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_) if is_own => true,
                Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_) => {
                    let truncated = is_truncated(response);
                    tally.slipped += u64::from(truncated && limited == Some(Limited::Slip));
                    tally.truncated += u64::from(truncated);
                    if policy.counts_answers && self.answers.count(response) {
                        self.responder.count_zone(response);
                    }
                    if matches!(source, AnswerSource::Own) && (noted.is_some() || policy.query_log.is_some()) {
                        source = now.source_of(&outcome, datagram.bytes, address);
                    }
                    if let Some(log) = &policy.query_log {
                        log.note(Transport::Udp, datagram.source, response, &source);
                    }
                    if let Some((batch, _)) = &mut noted {
                        AnswerOrigin::new(&now, datagram.bytes, address, source, None).note(response, batch);
                    }
                    true
                }
                Outcome::Deferred(question) => {
                    let is_waiting = self.resolve(question, response, &datagram);
                    tally.deferred += u64::from(is_waiting);
                    !is_waiting
                }
                Outcome::Transfer(transfer) => {
                    let is_waiting = self.defer(DeferredWork::Difference(transfer), response, &datagram);
                    tally.deferred += u64::from(is_waiting);
                    !is_waiting
                }
                Outcome::Message => {
                    let message = DeferredWork::Message(datagram.bytes.to_vec());
                    // If too many are waiting, the client repeats it later.
                    tally.deferred += u64::from(self.defer(message, response, &datagram));
                    false
                }
                Outcome::Unidentified => {
                    let query = DeferredWork::UnknownClient(datagram.bytes.to_vec());
                    tally.deferred += u64::from(self.defer(query, response, &datagram));
                    false
                }
                Outcome::Drop(_) => {
                    tally.withheld += u64::from(limited == Some(Limited::Drop));
                    false
                }
            }
        });
        let metrics = &self.responder.metrics;
        metrics.queries_udp.add(received - tally.own);
        metrics.queries_dropped.add(received - (sent.sent + sent.failed) as u64 - tally.withheld - tally.deferred);
        metrics.responses_withheld.add(tally.withheld);
        metrics.responses_slipped.add(tally.slipped);
        metrics.responses_truncated.add(tally.truncated);
        metrics.responses_unsent.add(sent.failed as u64);
        if let Some((batch, began)) = noted {
            batch.took((began.elapsed() / received.max(1) as u32).as_micros() as u32);
        }
        if let Some(began) = began {
            self.answers.note_time(began.elapsed() / received.max(1) as u32);
        }
    }

    /// Begins to resolve a name. If too many are being resolved, or if the server ends, the response becomes an error.
    #[cold]
    fn resolve(&self, question: Box<Deferred>, response: &mut Vec<u8>, datagram: &ReceivedPacket<'_>) -> bool {
        let (reply_path, asked) = (self.reply_path(datagram), Instant::now());
        let query = OutsideQuery { question: question.clone(), response: response.clone(), reply_path, asked };
        let is_waiting = !self.is_stopped() && self.resolving.begin(query);
        if !is_waiting {
            Answer::unreachable().complete(response, &question);
        }
        is_waiting
    }

    /// Lets a task answer. Returns false if too many queries are waiting.
    #[cold]
    fn defer(&self, work: DeferredWork, response: &[u8], datagram: &ReceivedPacket<'_>) -> bool {
        let query = DeferredQuery { work, response: response.to_vec(), reply_path: self.reply_path(datagram) };
        self.deferred.try_send(query).is_ok()
    }

    fn reply_path(&self, datagram: &ReceivedPacket<'_>) -> ReplyPath {
        let socket = Arc::clone(&self.socket);
        ReplyPath { socket, client: datagram.source, destination: datagram.destination }
    }
}

/// Whether a response is useful. It is not sent to port 0, to a broadcast address, or to the socket that received the
/// query, because then the server would talk to itself.
fn is_answerable(datagram: &ReceivedPacket<'_>, bound: SocketAddr) -> bool {
    // The address is not copied first: processors are slow when a value is read in other pieces than it was written in.
    let source = &datagram.source;
    let to_no_one = match source {
        SocketAddr::V4(source) => {
            source.ip().is_unspecified() || source.ip().is_multicast() || source.ip().is_broadcast()
        }
        SocketAddr::V6(source) => source.ip().is_unspecified() || source.ip().is_multicast(),
    };
    let is_own = || source.ip() == datagram.destination.unwrap_or(bound.ip());
    source.port() != 0 && !to_no_one && (source.port() != bound.port() || !is_own())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_answered_that_would_loop_or_reach_no_one() {
        let answerable = |source: &str, destination: Option<&str>, bound: &str| {
            let [source, bound] = [source, bound].map(|text| text.parse().unwrap());
            let destination = destination.map(|text| text.parse().unwrap());
            is_answerable(&ReceivedPacket { bytes: &[], source, destination }, bound)
        };
        assert!(answerable("192.0.2.1:53", None, "192.0.2.2:53"));
        assert!(answerable("192.0.2.1:1024", Some("192.0.2.1"), "0.0.0.0:53"));
        assert!(!answerable("192.0.2.2:53", None, "192.0.2.2:53"), "the socket itself");
        assert!(!answerable("[2001:db8::1]:53", Some("2001:db8::1"), "[::]:53"), "the socket itself, by wildcard");
        for source in ["192.0.2.1:0", "0.0.0.0:5", "255.255.255.255:5", "224.0.0.1:5", "[::]:5", "[ff02::1]:5"] {
            assert!(!answerable(source, None, "192.0.2.2:53"), "{source}");
        }
    }
}
