//! Requests of users and clients to other members, and the answers. The node only passes them on: the shell asks and
//! answers.
//!
//! Most requests go over a stream. Clients wait for names of other zones, so these requests go in one datagram, and so
//! does the answer if it fits. A revocation goes both ways, and the first answer counts: a member in a long step reads only
//! datagrams.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use super::state::NodeState;
use super::wire::{self, MAX_RUMOUR, MemberQuestion, Request, Response};
use super::{Effect, InboundId, RequestId, Ticket};
use crate::inquiry::{AskError, Inquiry, Reply};

/// How long to wait for the answer to a datagram. The resolver has asked its upstreams long before.
const DATAGRAM_TIME: Duration = Duration::from_secs(2);
/// The most requests in datagrams that this node answers at the same time. It forgets the oldest.
const MAX_ANSWERED: usize = 1024;
/// Ids with this bit belong to requests in datagrams. The shell counts the others from 1.
const BY_DATAGRAM: u64 = 1 << 63;

/// The requests under way, each with the member that was asked.
#[derive(Debug, Default)]
pub(super) struct Inquiries {
    by_stream: BTreeMap<RequestId, (SocketAddr, Ticket)>,
    by_datagram: BTreeMap<u64, AskedByDatagram>,
    /// The members that this node owes answers in datagrams, with the ids of their requests.
    answering: VecDeque<(InboundId, SocketAddr, u64)>,
    last_inbound: u64,
}

#[derive(Debug)]
struct AskedByDatagram {
    to: SocketAddr,
    ticket: Ticket,
    inquiry: Inquiry,
    deadline: Duration,
}

impl Inquiries {
    /// Asks another member.
    pub(super) fn ask(&mut self, state: &mut NodeState, ticket: Ticket, to: SocketAddr, inquiry: Inquiry) {
        match inquiry {
            Inquiry::ResolveWith { .. } => {}
            Inquiry::Revoke(_) => self.ask_by_stream(state, ticket, to, inquiry.clone()),
            _ => return self.ask_by_stream(state, ticket, to, inquiry),
        }
        let now = state.out.now().mono;
        while let Some(lost) = self.by_datagram.first_entry().filter(|first| first.get().deadline <= now) {
            state.out.push(Effect::Inquired { ticket: lost.remove().ticket, result: Err(AskError::TimedOut) });
        }
        let RequestId(id) = state.next_request();
        let question = MemberQuestion::Ask { from: state.config.gossip, id, inquiry: inquiry.clone() };
        let datagram = wire::question_datagram(&question);
        if matches!(inquiry, Inquiry::Revoke(_)) && datagram.len() > MAX_RUMOUR {
            return;
        }
        state.out.send(to, datagram);
        self.by_datagram.insert(id, AskedByDatagram { to, ticket, inquiry, deadline: now + DATAGRAM_TIME });
    }

    fn ask_by_stream(&mut self, state: &mut NodeState, ticket: Ticket, to: SocketAddr, inquiry: Inquiry) {
        let id = state.next_request().for_inquiry();
        self.by_stream.insert(id, (to, ticket));
        state.out.push(Effect::SendRequest { id, to, payload: wire::encode(&Request::Inquiry(inquiry)) });
    }

    /// Handles a request or an answer in a datagram.
    pub(super) fn on_question(&mut self, state: &mut NodeState, question: MemberQuestion) {
        match question {
            MemberQuestion::Ask { from, id, inquiry } if state.is_member(from) => {
                self.last_inbound += 1;
                let inbound = InboundId(self.last_inbound | BY_DATAGRAM);
                if self.answering.len() >= MAX_ANSWERED {
                    self.answering.pop_front();
                }
                self.answering.push_back((inbound, from, id));
                state.out.push(Effect::Inquiry { inbound, inquiry });
            }
            MemberQuestion::Answer { from, id, reply } => {
                let Some(asked) = self.by_datagram.remove(&id) else { return };
                match reply {
                    _ if asked.to != from => drop(self.by_datagram.insert(id, asked)),
                    Some(reply) => state.out.push(Effect::Inquired { ticket: asked.ticket, result: Ok(reply) }),
                    // It does not fit.
                    None => self.ask_by_stream(state, asked.ticket, asked.to, asked.inquiry),
                }
            }
            MemberQuestion::Ask { .. } => {}
        }
    }

    /// Sends the shell's reply the way that the request came.
    pub(super) fn reply(&mut self, state: &mut NodeState, inbound: InboundId, reply: Reply) {
        if inbound.0 & BY_DATAGRAM == 0 {
            return state.out.push(Effect::Respond { inbound, payload: wire::encode(&Response::Reply(reply)) });
        }
        let Some(at) = self.answering.iter().position(|(id, ..)| *id == inbound) else { return };
        let Some((_, to, id)) = self.answering.remove(at) else { return };
        let from = state.config.gossip;
        let mut datagram = wire::question_datagram(&MemberQuestion::Answer { from, id, reply: Some(reply) });
        if datagram.len() > MAX_RUMOUR {
            datagram = wire::question_datagram(&MemberQuestion::Answer { from, id, reply: None });
        }
        state.out.send(to, datagram);
    }

    /// Handles the response to a request. Gives back any other.
    pub(super) fn take_response(
        &mut self,
        state: &mut NodeState,
        id: RequestId,
        result: Result<Vec<u8>, String>,
    ) -> Option<Result<Vec<u8>, String>> {
        let Some((from, ticket)) = self.by_stream.remove(&id) else { return Some(result) };
        let result = result.map_err(AskError::Connection).and_then(|bytes| match wire::decode(&bytes) {
            Ok(Response::Reply(reply)) => Ok(reply),
            Ok(_) => Err(AskError::Unsupported),
            Err(error) => {
                state.not_understood(from, &error);
                Err(AskError::Unsupported)
            }
        });
        state.out.push(Effect::Inquired { ticket, result });
        None
    }
}
