//! The metadata of an answer for the query log.

use std::net::IpAddr;
use std::time::Duration;

use grapevine_answering::answer::{Deferred, client_behind};
use grapevine_answering::querylog::{AnswerSource, DROPPED, addresses_in};
use grapevine_dns::net::HardwareAddress;
use tokio::time::Instant;

use super::frames::HEADER;
use super::query_log::wire_question;
use super::responder::AnswerData;
use crate::host::unix_time;
use crate::query_store::{NotedAnswer, NotedBatch};

/// The client and the time of a query, and the source of its answer.
pub(super) struct AnswerOrigin {
    client: IpAddr,
    hardware: Option<HardwareAddress>,
    pub(super) source: AnswerSource,
    at_ms: u64,
    /// `None` if the whole batch is measured.
    asked: Option<Instant>,
}

impl AnswerOrigin {
    /// The answer to a query in wire form.
    pub(super) fn new(
        now: &AnswerData,
        query: &[u8],
        sender: IpAddr,
        source: AnswerSource,
        asked: Option<Instant>,
    ) -> AnswerOrigin {
        let (client, hardware) = client_behind(query, &now.policy.server, sender);
        AnswerOrigin { client, hardware, source, at_ms: now.unix_ms, asked }
    }

    /// The answer to a query about a name outside the node's zones.
    pub(super) fn of_outside(question: &Deferred, source: AnswerSource, asked: Instant) -> AnswerOrigin {
        let now = unix_time();
        // Behind a router, each address is a client of its own.
        let device = question.device.as_ref().filter(|device| !device.addresses.is_empty());
        AnswerOrigin {
            client: question.client,
            hardware: device.map(|device| device.hardware),
            source,
            at_ms: now.as_millis() as u64,
            asked: Some(asked),
        }
    }

    /// Passes the answer to the store. The message is the response, or the query if there is none.
    pub(super) fn note(self, message: &[u8], batch: &mut NotedBatch<'_>) {
        let Some((name, rtype)) = wire_question(message) else { return };
        let is_response = message[2] & 0x80 != 0;
        let took = self.asked.map_or(Duration::ZERO, |asked| asked.elapsed());
        batch.note(NotedAnswer {
            at_ms: self.at_ms,
            client: self.client,
            hardware: self.hardware,
            name: name.into(),
            rtype,
            addresses: addresses_in(if is_response { message } else { &[] }, HEADER + name.len() + 4, rtype),
            rcode: if is_response { message[3] & 0x0f } else { DROPPED },
            source: self.source,
            took_us: took.as_micros().try_into().unwrap_or(u32::MAX),
        });
    }
}
