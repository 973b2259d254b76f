//! Inquiries between the shell and the core: those of users on this node go to members, and those of members arrive
//! here for an answer. The driver only forwards them.

use std::collections::BTreeMap;

use grapevine_node::inquiry::{AskError, Inquiry, Reply};
use grapevine_node::node::{Event, InboundId, REQUEST_TIMEOUT, Ticket};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::ports::{IncomingInquiry, OutgoingInquiry, exchange};

/// The most inquiries that wait in each channel. More have to wait outside.
const MAX_WAITING: usize = 64;

/// All inquiries without an answer.
pub(super) struct InquiryChannels {
    outgoing: mpsc::Receiver<OutgoingInquiry>,
    asked: BTreeMap<Ticket, oneshot::Sender<Result<Reply, AskError>>>,
    last_ticket: u64,
    incoming: mpsc::Sender<IncomingInquiry>,
    /// Replies that the shell is preparing.
    replies: JoinSet<Option<(InboundId, Reply)>>,
}

impl InquiryChannels {
    /// The driver's end, and the two ends for the shell: for its own inquiries, and for those of members.
    pub(super) fn new() -> (InquiryChannels, mpsc::Sender<OutgoingInquiry>, mpsc::Receiver<IncomingInquiry>) {
        let (outgoing_in, outgoing) = mpsc::channel(MAX_WAITING);
        let (incoming, incoming_out) = mpsc::channel(MAX_WAITING);
        let inquiries =
            InquiryChannels { outgoing, asked: BTreeMap::new(), last_ticket: 0, incoming, replies: JoinSet::new() };
        (inquiries, outgoing_in, incoming_out)
    }

    /// Waits for the next event for the core. Can be dropped without losing anything.
    pub(super) async fn next(&mut self) -> Event {
        loop {
            tokio::select! {
                Some((to, inquiry, reply)) = self.outgoing.recv() => {
                    self.last_ticket += 1;
                    let ticket = Ticket(self.last_ticket);
                    self.asked.insert(ticket, reply);
                    return Event::Inquire { ticket, to, inquiry };
                }
                Some(done) = self.replies.join_next() => if let Ok(Some((inbound, reply))) = done {
                    return Event::Reply { inbound, reply };
                },
                else => std::future::pending().await,
            }
        }
    }

    /// Passes on a member's answer, or the reason why there is none.
    pub(super) fn answered(&mut self, ticket: Ticket, result: Result<Reply, AskError>) {
        // The client may have stopped waiting.
        self.asked.remove(&ticket).map(|reply| reply.send(result));
    }

    /// Asks the shell to answer a member's inquiry, within the time that the member waits.
    pub(super) fn answer(&mut self, inbound: InboundId, inquiry: Inquiry) {
        let incoming = self.incoming.clone();
        self.replies.spawn(async move {
            let reply = timeout(REQUEST_TIMEOUT, exchange(&incoming, inquiry)).await.ok()??;
            Some((inbound, reply))
        });
    }
}
