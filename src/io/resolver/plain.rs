//! Queries over UDP, and over TCP if the answer is truncated or suspicious.
//!
//! A spoofed response over UDP has to match the port and the id of the query. The case of the qname is a third
//! thing to guess: it is random, and servers repeat it (draft-vixie-dnsext-dns0x20). A response in another case
//! does not count, and the query is repeated over TCP, which cannot be forged from afar.
//!
//! If an upstream is silent or refuses a query, the other [`QueryMode`]s are tried at once, and the best one that works
//! is remembered.

use std::pin::{Pin, pin};
use std::time::Duration;

use bytes::Bytes;
use domain::base::Message;
use domain::base::iana::Rcode;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep, timeout};

use super::datagram::SentQuery;
use super::fault::Fault;
use super::quirks::{QueryMode, UpstreamQuirks};
use super::settings::UpstreamAddress;
use super::sockets::UpstreamSockets;
use super::streams::{StreamTransport, stream_transport};
use super::upstream_query::{UDP_PAYLOAD, UpstreamQuery};
use crate::host::random;

/// How much later the answer in a better mode may come. After a lost packet, the upstream answers in all.
const GRACE: Duration = Duration::from_millis(250);
/// How long the confirmation of a suspicious response over TCP may take.
const CONFIRMATION_TIME: Duration = Duration::from_millis(500);
/// The size that passes everywhere (RFC 1035 §4.2.1).
const SHORT_PAYLOAD: u16 = 512;
/// The size for an upstream without TCP. Fragments are better than no answer.
const LONG_PAYLOAD: u16 = 4096;

/// An upstream over UDP and TCP.
#[derive(Debug)]
pub(super) struct PlainTransport {
    sockets: UpstreamSockets,
    streams: StreamTransport,
    quirks: Mutex<UpstreamQuirks>,
}

impl PlainTransport {
    /// At most `sockets` queries are in flight over UDP.
    pub(super) fn new(upstream: &UpstreamAddress, sockets: usize) -> PlainTransport {
        PlainTransport {
            sockets: UpstreamSockets::new(upstream.socket, sockets),
            streams: stream_transport(upstream, None),
            quirks: Mutex::default(),
        }
    }

    /// Queries in the mode that is known to work, and in all others if that fails.
    pub(super) async fn ask(&self, query: &UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        let (mode, time_limit) = {
            let (quirks, now) = (self.quirks.lock(), Instant::now());
            // Signatures need EDNS. After some lost packets, validation must not fail until the quirk expires.
            let mode = Some(quirks.mode(now)).filter(|mode| *mode != QueryMode::NoEdns || !query.checking_disabled);
            (mode.unwrap_or(QueryMode::Udp), quirks.time_limit(now))
        };
        let mut first = pin!(self.ask_in(mode, query));
        match timeout(time_limit, &mut first).await {
            Ok(Ok(response)) if !refuses_format(&response) => {
                self.quirks.lock().answered(mode, Instant::now());
                Ok(response)
            }
            early => Box::pin(self.ask_in_all(mode, early, first, query)).await,
        }
    }

    /// Queries in the other modes too, while the first one may still be answered.
    async fn ask_in_all(
        &self,
        mode: QueryMode,
        early: Result<Result<Message<Bytes>, Fault>, Elapsed>,
        mut first: Pin<&mut impl Future<Output = Result<Message<Bytes>, Fault>>>,
        query: &UpstreamQuery,
    ) -> Result<Message<Bytes>, Fault> {
        let others = QueryMode::ALL.into_iter().filter(|other| *other != mode);
        let mut running: FuturesUnordered<_> =
            others.map(|mode| async move { (mode, self.ask_in(mode, query).await) }).collect();
        let mut is_first_running = early.is_err();
        let (mut best, mut last) = (None::<(QueryMode, Message<Bytes>)>, early.unwrap_or(Err(Fault::Silent)));
        let mut grace = pin!(sleep(Duration::MAX));
        while is_first_running || !running.is_empty() {
            let (mode, answered) = tokio::select! {
                biased;
                answered = &mut first, if is_first_running => {
                    is_first_running = false;
                    (mode, answered)
                }
                Some(answered) = running.next(), if !running.is_empty() => answered,
                () = &mut grace, if best.is_some() => break,
            };
            match answered {
                Ok(response) if !refuses_format(&response) => {
                    let is_best = best.as_ref().is_none_or(|(other, _)| mode < *other);
                    if best.is_none() {
                        grace.as_mut().reset(Instant::now() + GRACE);
                    }
                    if is_best {
                        best = Some((mode, response));
                    }
                    if mode == QueryMode::Udp {
                        break;
                    }
                }
                // Any response says more than an error.
                answered => last = last.or(answered),
            }
        }
        let Some((mode, response)) = best else { return last };
        self.quirks.lock().answered(mode, Instant::now());
        Ok(response)
    }

    async fn ask_in(&self, mode: QueryMode, query: &UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        let payload = match mode {
            QueryMode::Tcp => return self.streams.ask(query.clone()).await,
            QueryMode::Udp => Some(UDP_PAYLOAD),
            QueryMode::SmallUdp => Some(SHORT_PAYLOAD),
            QueryMode::NoEdns => None,
        };
        let has_fixed_case = self.quirks.lock().changes_case(Instant::now());
        let bits = if has_fixed_case { [0; 32] } else { random() };
        let sent = SentQuery::new(query, random(), payload).with_case(bits);
        let response = sent.exchange(&self.sockets).await?;
        let has_case = has_fixed_case || sent.has_same_case(&response);
        if has_case && !response.header().tc() {
            return sent.with_own_case(response);
        }
        Box::pin(self.confirm(query, payload, bits, sent, response)).await
    }

    /// Retries over TCP after a response that is truncated, or whose qname differs in case from the query's.
    async fn confirm(
        &self,
        query: &UpstreamQuery,
        payload: Option<u16>,
        bits: [u8; 32],
        sent: SentQuery,
        response: Message<Bytes>,
    ) -> Result<Message<Bytes>, Fault> {
        if response.header().tc() {
            let answered = self.streams.ask(query.clone()).await;
            return match (answered, payload) {
                (Err(_), Some(_)) => {
                    let sent = SentQuery::new(query, random(), Some(LONG_PAYLOAD)).with_case(bits);
                    let response = sent.exchange(&self.sockets).await?;
                    if response.header().tc() { Err(Fault::Silent) } else { sent.with_own_case(response) }
                }
                (answered, _) => answered,
            };
        }
        if let Ok(Ok(response)) = timeout(CONFIRMATION_TIME, self.streams.ask(query.clone())).await {
            return Ok(response);
        }
        self.quirks.lock().note_changed_case(Instant::now());
        sent.with_own_case(response)
    }
}

/// Whether the server does not understand the query. Old ones say so about EDNS, some with an OPT record of their own.
fn refuses_format(response: &Message<Bytes>) -> bool {
    matches!(response.header().rcode(), Rcode::FORMERR | Rcode::NOTIMP)
}
