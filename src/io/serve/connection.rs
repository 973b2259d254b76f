//! One connection over TCP (RFC 7766) or TLS (RFC 7858), with pipelined queries, transfers and time limits.
//!
//! A connection is one task with one output buffer. As many queries are answered as fit into the buffer, and the answers
//! are written at once. A cache miss gets a task of its own, and its answer follows later (RFC 7766 §6.2.1.1). A
//! transfer adds one message in each round, so later queries are answered before it ends, and a client that does not read
//! delays only itself. After some answers, others may get their turn. Memory is limited by the longest query, the output
//! buffer, the cache misses and one snapshot for each transfer.

use std::collections::VecDeque;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use grapevine_answering::answer::{Context, Deferred, Outcome, Transfer, Transport};
use grapevine_configuration::access::ResponseSigner;
use grapevine_dns::zone::RecordType;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep_until};

use super::TcpLimits;
use super::frames::{self, Frames, HEADER};
use super::origin::AnswerOrigin;
use super::query_log::wire_question;
use super::responder::{Endpoints, Responder};
use super::stream::ClientStream;
use crate::admission::{Admitted, Answering, charge};
use crate::host::spawn_blocking;

/// With this much unwritten output, no further query is answered. One response may exceed it, so at most twice as much
/// is held.
const OUTPUT_BYTES: usize = 64 * 1024;
/// After this many answers, which take about 0.1 ms, others may get their turn.
const ANSWERS_AT_ONCE: u64 = 32;
/// The most cache misses of one connection at a time, as with the streams of DoH and DoQ.
const MAX_RESOLVING: usize = 100;
/// The costs of a round and of a message that takes time, in answers to plain queries.
const ROUND_COST: usize = 8;
const MESSAGE_COST: usize = 32;

/// A connection with its unread input, unwritten output and running transfers.
pub(super) struct Connection<S> {
    stream: S,
    endpoints: Endpoints,
    responder: Arc<Responder>,
    limits: Arc<TcpLimits>,
    input: Frames,
    /// Whether the client has closed its side. It may still read.
    input_ended: bool,
    output: Vec<u8>,
    response: Vec<u8>,
    transfers: VecDeque<ActiveTransfer>,
    /// The cache misses. Other clients can wait for the same names, so they must go on while this client does not read.
    resolving: JoinSet<Vec<u8>>,
    /// The cost of the work that was not accounted for yet, in answers to plain queries.
    cost: usize,
}

struct ActiveTransfer {
    transfer: Box<Transfer>,
    /// Signs the messages, if the query was signed.
    signer: Option<ResponseSigner>,
    _permit: OwnedSemaphorePermit,
    _answering: Answering,
}

/// The reason why queries that have arrived are not answered yet, although there is room for the answers.
enum Unanswered {
    /// Others may go first.
    Paused,
    /// It may begin a transfer.
    Transfer(Vec<u8>),
    Deferred(Box<Deferred>),
    /// It is no ordinary query.
    Message(Vec<u8>),
}

/// The reason why this side ended a connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum End {
    #[error("no query for too long")]
    Idle,
    #[error("the client does not read its responses")]
    SlowReader,
    #[error("a query that is too long, or shorter than a header")]
    NotDns,
    #[error("a transfer could not be continued")]
    BrokenTransfer,
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl<S: ClientStream> Connection<S> {
    pub(super) fn new(stream: S, endpoints: Endpoints, responder: Arc<Responder>) -> Connection<S> {
        Connection {
            stream,
            endpoints,
            limits: responder.clients.limits(),
            responder,
            input: Frames::new(),
            input_ended: false,
            output: Vec::new(),
            response: Vec::new(),
            transfers: VecDeque::new(),
            resolving: JoinSet::new(),
            cost: 0,
        }
    }

    /// Serves until the client closes the connection. If it must end earlier, the queries that have arrived are
    /// answered first.
    pub(super) async fn serve(mut self, admitted: &Admitted) -> Result<(), End> {
        let result = self.converse(admitted).await;
        match &result {
            Ok(()) => self.say_goodbye(admitted).await,
            Err(End::Idle) => {
                self.responder.metrics.tcp_limited.inc();
                self.say_goodbye(admitted).await;
            }
            Err(End::SlowReader | End::NotDns) => {
                self.responder.metrics.tcp_limited.inc();
                // After a reset, the kernel discards at once what this client did not read.
                let _ = self.stream.socket().map(|it| socket2::SockRef::from(it).set_linger(Some(Duration::ZERO)));
            }
            Err(End::BrokenTransfer | End::Io(_)) => {}
        }
        result
    }

    /// Ends the stream in order. Over TLS, this tells the client that nothing was cut off.
    async fn say_goodbye(&mut self, admitted: &Admitted) {
        // Another client waits for this place.
        let time_limit = if admitted.is_replaced() { Duration::ZERO } else { self.limits.write_timeout };
        // The client may be gone.
        let _ = tokio::time::timeout(time_limit, self.stream.shutdown()).await;
    }

    async fn converse(&mut self, admitted: &Admitted) -> Result<(), End> {
        let idle_timeout = self.limits.idle_timeout;
        let mut stopped = pin!(admitted.stop().cancelled());
        // One timer for the whole connection, which is moved only when it fires. On most connections it never fires.
        let mut deadline = Instant::now() + idle_timeout;
        let mut idle = pin!(tokio::time::sleep_until(deadline));
        loop {
            match self.answer_received()? {
                Some(Unanswered::Paused) => {
                    self.end_turn_if_due().await;
                    continue;
                }
                Some(Unanswered::Transfer(query)) => {
                    self.cost += MESSAGE_COST;
                    self.begin_transfer(query, admitted.answering()).await?;
                    continue;
                }
                Some(Unanswered::Deferred(question)) => {
                    self.cost += MESSAGE_COST;
                    self.begin_resolving(question, admitted.answering());
                    continue;
                }
                Some(Unanswered::Message(message)) => {
                    self.cost += MESSAGE_COST;
                    let _answering = admitted.answering();
                    match self.responder.answer_message(&message, self.endpoints.source, S::TRANSPORT).await {
                        Some(response) => frames::push(&mut self.output, &response),
                        None => self.responder.metrics.queries_dropped.inc(),
                    }
                    continue;
                }
                None => {}
            }
            while self.output.len() < OUTPUT_BYTES
                && let Some(resolved) = self.resolving.try_join_next()
            {
                self.push_resolved(resolved)?;
            }
            self.continue_transfer()?;
            if !self.output.is_empty() {
                deadline = self.write(admitted).await? + idle_timeout;
                self.cost += ROUND_COST;
                self.end_turn_if_due().await;
                if !self.transfers.is_empty() {
                    self.take_arrived()?;
                }
                continue;
            }
            if !self.transfers.is_empty() {
                continue;
            }
            let is_ending = self.input_ended || admitted.stop().is_cancelled();
            if (is_ending || self.resolving.len() == MAX_RESOLVING)
                && let Some(resolved) = self.resolving.join_next().await
            {
                self.push_resolved(resolved)?;
                continue;
            }
            if self.input_ended {
                return Ok(());
            }
            if admitted.stop().is_cancelled() {
                // A client that has sent only a part of a query gets no answer.
                return if self.take_arrived()? { continue } else { Ok(()) };
            }
            self.end_turn_if_due().await;
            // The deadline is for a whole query and not for its next byte, so a client cannot stay by sending single
            // bytes.
            admitted.set_idle(deadline - idle_timeout);
            tokio::select! {
                biased;
                read = self.stream.read(self.input.room()) => self.note_read(read?),
                Some(resolved) = self.resolving.join_next() => self.push_resolved(resolved)?,
                () = &mut stopped => {}
                () = &mut idle, if self.resolving.is_empty() => {
                    if Instant::now() >= deadline {
                        return Err(End::Idle);
                    }
                    idle.as_mut().reset(deadline);
                }
            }
        }
    }

    /// Lets others work if this connection has worked long enough.
    async fn end_turn_if_due(&mut self) {
        charge(std::mem::take(&mut self.cost)).await;
    }

    /// Answers some complete queries while the output has room, up to one whose answer takes time. The part of its
    /// response from the node's zones is in `self.response`.
    fn answer_received(&mut self) -> Result<Option<Unanswered>, End> {
        let (now, began) = (self.responder.now(), Instant::now());
        let context = now.context(S::TRANSPORT, self.endpoints.source.ip());
        let (mut queries, mut dropped, mut unanswered) = (0, 0, None);
        while self.output.len() < OUTPUT_BYTES
            && self.resolving.len() < MAX_RESOLVING
            && let Some(query) = self.input.next()
        {
            if query.len() < HEADER {
                return Err(End::NotDns);
            }
            queries += 1;
            if asks_for_transfer(query) {
                unanswered = Some(Unanswered::Transfer(query.to_vec()));
                break;
            }
            match self.responder.respond(&now, query, &context, &mut self.response) {
                outcome @ (Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_)) => {
                    let source = now.source_of(&outcome, query, context.client);
                    let origin = AnswerOrigin::new(&now, query, context.client, source, Some(began));
                    self.responder.note_answer(S::TRANSPORT, self.endpoints.source, &self.response, origin);
                    frames::push(&mut self.output, &self.response);
                }
                Outcome::Deferred(mut question) => {
                    question.destination = self.endpoints.destination;
                    let Some(source) = self.responder.complete_from_cache(&now, &question, &mut self.response) else {
                        unanswered = Some(Unanswered::Deferred(question));
                        break;
                    };
                    let origin = AnswerOrigin::of_outside(&question, source, began);
                    self.responder.note_answer(S::TRANSPORT, self.endpoints.source, &self.response, origin);
                    frames::push(&mut self.output, &self.response);
                }
                Outcome::Message => {
                    unanswered = Some(Unanswered::Message(query.to_vec()));
                    break;
                }
                Outcome::Unidentified | Outcome::Drop(_) | Outcome::Transfer(_) => dropped += 1,
            }
            if queries == ANSWERS_AT_ONCE {
                unanswered = Some(Unanswered::Paused);
                break;
            }
        }
        self.cost += queries as usize;
        let metrics = &self.responder.metrics;
        let received = if S::TRANSPORT == Transport::Tls { &metrics.queries_tls } else { &metrics.queries_tcp };
        received.add(queries);
        metrics.queries_dropped.add(dropped);
        Ok(unanswered)
    }

    /// Starts the task that completes `self.response`.
    fn begin_resolving(&mut self, question: Box<Deferred>, answering: Answering) {
        let (responder, client, asked) = (Arc::clone(&self.responder), self.endpoints.source, Instant::now());
        let (mut response, transport) = (std::mem::take(&mut self.response), S::TRANSPORT);
        self.resolving.spawn(async move {
            let source = responder.complete(&mut response, &question, asked).await;
            responder.note_answer(transport, client, &response, AnswerOrigin::of_outside(&question, source, asked));
            drop(answering);
            response
        });
    }

    fn push_resolved(&mut self, resolved: Result<Vec<u8>, JoinError>) -> io::Result<()> {
        frames::push(&mut self.output, &resolved.map_err(io::Error::other)?);
        Ok(())
    }

    /// Answers a query for a transfer. A client that may not transfer, or that comes when there are too many transfers,
    /// gets the same refusal. In the latter case it will ask again, or ask another node.
    async fn begin_transfer(&mut self, query: Vec<u8>, answering: Answering) -> Result<(), End> {
        let checked = match self.responder.check_signature(&query, self.endpoints.source) {
            Ok(checked) => checked,
            Err(response) => {
                response.iter().for_each(|response| frames::push(&mut self.output, response));
                return Ok(());
            }
        };
        let permit = self.responder.clients.admit_transfer().filter(|_| self.responder.admits_transfer(&checked));
        let (query, mut signer, key) = (checked.message.into_owned(), checked.signer, checked.requester.key);
        let responder = Arc::clone(&self.responder);
        let mut response = std::mem::take(&mut self.response);
        let (may_transfer, client) = (permit.is_some(), self.endpoints.source.ip());
        // Preparing a transfer takes time in proportion to the zone, and other connections must not wait for it. The
        // permits also limit the threads that do it.
        let prepare = move || {
            let now = responder.now();
            let context =
                Context { key: key.as_ref(), may_transfer, may_resolve: false, ..now.context(S::TRANSPORT, client) };
            let mut outcome = responder.respond(&now, &query, &context, &mut response);
            drop(now);
            if let Outcome::Transfer(transfer) = &mut outcome {
                responder.prepare(transfer);
            }
            (outcome, response)
        };
        let outcome = if may_transfer {
            spawn_blocking(prepare).await.map_err(io::Error::other)?
        } else {
            self.responder.metrics.transfers_refused.inc();
            prepare()
        };
        self.response = outcome.1;
        match (outcome.0, permit) {
            (Outcome::Transfer(transfer), Some(permit)) => {
                self.transfers.push_back(ActiveTransfer { transfer, signer, _permit: permit, _answering: answering });
            }
            (Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_), _) => {
                if let Some(signer) = &mut signer {
                    signer.sign(&mut self.response, self.responder.now().unix_s);
                }
                frames::push(&mut self.output, &self.response);
            }
            (
                Outcome::Drop(_)
                | Outcome::Transfer(_)
                | Outcome::Deferred(_)
                | Outcome::Message
                | Outcome::Unidentified,
                _,
            ) => self.responder.metrics.queries_dropped.inc(),
        }
        Ok(())
    }

    /// Adds the next message of the next transfer.
    fn continue_transfer(&mut self) -> Result<(), End> {
        if self.output.len() >= OUTPUT_BYTES {
            return Ok(());
        }
        let Some(mut active) = self.transfers.pop_front() else { return Ok(()) };
        self.cost += MESSAGE_COST;
        match self.responder.next_message(&mut active.transfer, &mut self.response) {
            Some(true) => {
                if let Some(signer) = &mut active.signer {
                    signer.sign(&mut self.response, self.responder.now().unix_s);
                }
                frames::push(&mut self.output, &self.response);
                self.transfers.push_back(active);
            }
            Some(false) => self.responder.metrics.transfers.inc(),
            None => return Err(End::BrokenTransfer),
        }
        Ok(())
    }

    /// Writes all output. If the client does not read, its connection can be closed to make room. Returns the time since
    /// which the client is idle.
    async fn write(&mut self, admitted: &Admitted) -> Result<Instant, End> {
        // The client's waiting time begins with its answers, even if this task continues later.
        let answered = Instant::now();
        admitted.set_idle(answered);
        let mut written = 0;
        while written < self.output.len() {
            // Most clients have room for all of it.
            let Some(count) = self.stream.write(&self.output[written..]).now_or_never() else { break };
            written += taken(count?)?;
        }
        // TLS may keep encrypted data in its buffer.
        if written == self.output.len()
            && let Some(flushed) = self.stream.flush().now_or_never()
        {
            flushed?;
            self.output.clear();
            return Ok(answered);
        }
        let end = Instant::now() + self.limits.write_timeout;
        loop {
            admitted.set_unread(Instant::now());
            let write = async {
                match &self.output[written..] {
                    [] => self.stream.flush().await.map(|()| None),
                    rest => self.stream.write(rest).await.map(Some),
                }
            };
            tokio::select! {
                biased;
                count = write => match count? {
                    Some(count) => written += taken(count)?,
                    None => break,
                },
                () = admitted.replaced() => return Err(End::SlowReader),
                () = sleep_until(end) => return Err(End::SlowReader),
            }
        }
        self.output.clear();
        Ok(Instant::now())
    }

    /// Reads the data that has arrived without waiting. Returns whether there was any.
    fn take_arrived(&mut self) -> Result<bool, End> {
        if self.input_ended {
            return Ok(false);
        }
        let room = self.input.room();
        if room.is_empty() {
            return Ok(false);
        }
        match self.stream.read_arrived(room) {
            Ok(count) => {
                self.note_read(count);
                Ok(true)
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    fn note_read(&mut self, count: usize) {
        self.input.filled(count);
        self.input_ended = count == 0;
    }
}

/// The number of bytes that a stream took.
fn taken(count: usize) -> io::Result<usize> {
    if count == 0 { Err(io::ErrorKind::WriteZero.into()) } else { Ok(count) }
}

/// Whether the first question is for AXFR or IXFR.
pub(super) fn asks_for_transfer(query: &[u8]) -> bool {
    matches!(wire_question(query), Some((_, RecordType::AXFR | RecordType::IXFR)))
}
