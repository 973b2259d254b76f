//! The log of queries. A thread of its own writes it, so that no answer waits for the log.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::SystemTime;

use domain::base::iana::Rcode;
use grapevine_answering::answer::Transport;
use grapevine_answering::querylog::AnswerSource;
use grapevine_dns::zone::{Name, RecordType, wire_name_len};
use ipnet::IpNet;

use super::dnstap::{CollectorAddress, TapCollector};
use super::frames::HEADER;
use super::networks::Networks;
use crate::host::system_time;

/// The longest header with a question.
const MAX_HEAD: usize = HEADER + 255 + 4;
/// The most answers that wait for the log, and the most bytes in them. Further ones are left out.
const MAX_WAITING: usize = 8192;
const MAX_WAITING_BYTES: usize = 16 << 20;

/// Which queries are logged, and where.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueryLogSettings {
    /// One in this many.
    pub every: u64,
    /// Only names at or below these, if there are any.
    pub below: Vec<Name>,
    /// Only clients in these networks, if there are any.
    pub from: Vec<IpNet>,
    /// The dnstap collector that gets them. `None` for lines in the node's log.
    pub collector: Option<CollectorAddress>,
}

/// Passes answers to the thread that logs them. The thread ends with it.
#[derive(Debug)]
pub(super) struct QueryLog {
    pub(super) settings: QueryLogSettings,
    from: Networks,
    seen: AtomicU64,
    answers: SyncSender<LoggedAnswer>,
    backlog: Arc<Backlog>,
}

/// The answers that the thread has not logged yet.
#[derive(Debug, Default)]
struct Backlog {
    bytes: AtomicUsize,
    /// Answers that were left out because the thread was too slow.
    lost: AtomicU64,
}

/// One answer for the log.
#[derive(Debug)]
pub(super) struct LoggedAnswer {
    pub(super) client: SocketAddr,
    pub(super) transport: Transport,
    pub(super) at: SystemTime,
    /// The length of the response.
    pub(super) bytes: usize,
    /// The whole response for a collector, otherwise its header and question.
    pub(super) response: Vec<u8>,
    /// The policy zone that blocks the name.
    blocked_by: Option<String>,
}

impl QueryLog {
    /// Starts the thread. `identity` is the node's name for collectors.
    pub(super) fn start(settings: QueryLogSettings, identity: &str) -> std::io::Result<QueryLog> {
        let (answers, waiting) = sync_channel(MAX_WAITING);
        let backlog = Arc::<Backlog>::default();
        let collector = settings.collector.clone().map(|address| TapCollector::new(address, identity));
        let shared = Arc::clone(&backlog);
        std::thread::Builder::new().name("query log".to_owned()).spawn(move || write(&waiting, &shared, collector))?;
        Ok(QueryLog { from: Networks::new(&settings.from), settings, seen: AtomicU64::new(0), answers, backlog })
    }

    /// Logs a response, if it is one of those that are wanted.
    #[cold]
    pub(super) fn note(&self, transport: Transport, client: SocketAddr, response: &[u8], source: &AnswerSource) {
        let QueryLogSettings { every, below, from, collector } = &self.settings;
        let is_wanted = (from.is_empty() || self.from.contains(client.ip()))
            && (below.is_empty()
                || question(response).is_some_and(|(name, _)| below.iter().any(|zone| name.is_at_or_below(zone))));
        if !is_wanted || !self.seen.fetch_add(1, Ordering::Relaxed).is_multiple_of(*every) {
            return;
        }
        let bytes = response.len();
        let kept = if collector.is_some() { bytes } else { bytes.min(MAX_HEAD) };
        let answer = || {
            let blocked_by = if let AnswerSource::Blocked(zone) = source { Some(zone.to_string()) } else { None };
            let response = response[..kept].to_vec();
            LoggedAnswer { client, transport, at: system_time(), bytes, response, blocked_by }
        };
        let has_room = self.backlog.bytes.fetch_add(kept, Ordering::Relaxed) <= MAX_WAITING_BYTES;
        if !has_room || self.answers.try_send(answer()).is_err() {
            self.backlog.bytes.fetch_sub(kept, Ordering::Relaxed);
            self.backlog.lost.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// The qname in wire form and the type in the first question of a message.
pub(super) fn wire_question(message: &[u8]) -> Option<(&[u8], RecordType)> {
    let question = message.get(HEADER..)?;
    let (name, rest) = question.split_at(wire_name_len(question).ok()?);
    Some((name, RecordType(u16::from_be_bytes(*rest.first_chunk()?))))
}

/// The same with a copy of the name.
pub(super) fn question(message: &[u8]) -> Option<(Name, RecordType)> {
    wire_question(message).map(|(name, rtype)| (Name::from_valid_wire(name), rtype))
}

/// Logs answers until nobody sends them any more.
fn write(answers: &Receiver<LoggedAnswer>, backlog: &Backlog, mut collector: Option<TapCollector>) {
    while let Ok(first) = answers.recv() {
        for answer in std::iter::once(first).chain(answers.try_iter()) {
            match &mut collector {
                Some(collector) => collector.send(&answer),
                None => write_line(&answer),
            }
            backlog.bytes.fetch_sub(answer.response.len(), Ordering::Relaxed);
        }
        if let Some(collector) = &mut collector {
            collector.flush();
        }
        let lost = backlog.lost.swap(0, Ordering::Relaxed);
        if lost > 0 {
            tracing::warn!(queries = lost, "the log was too slow for these queries; `log.queries` can leave out some");
        }
    }
}

fn write_line(answer: &LoggedAnswer) {
    let LoggedAnswer { client, transport, bytes, response, blocked_by, .. } = answer;
    let (client, transport) = (client.ip(), transport.name());
    let rcode = Rcode::masked_from_int(response.get(3).copied().unwrap_or_default());
    match question(response) {
        Some((name, rtype)) => {
            // Without a value, the field is left out.
            tracing::info!(%client, transport, %name, r#type = %rtype, %rcode, bytes, blocked_by, "query");
        }
        None => tracing::info!(%client, transport, %rcode, bytes, "query without a question"),
    }
}
