//! Authoritative answers for programs that embed this library in hickory's `Server`. `examples/hickory.rs` shows how.

use std::sync::Arc;

use async_trait::async_trait;
use grapevine_answering::answer::{Context, Outcome, Server, Transport, answer};
use hickory_server::net::runtime::Time;
use hickory_server::net::xfer::Protocol;
use hickory_server::proto::op::{Message, ResponseCode};
use hickory_server::server::{Request, RequestHandler, ResponseHandler, ResponseInfo};
use hickory_server::zone_handler::MessageResponseBuilder;

use super::unanswered;
use crate::ports::Published;

/// Answers queries from the newest snapshot of all zones, with the same lookup as a node's own listeners.
///
/// It does not resolve, transfer, or accept updates and NOTIFY. An answer with RDATA that hickory cannot decode becomes SERVFAIL.
#[derive(Debug)]
pub struct SnapshotHandler {
    zones: Arc<Published>,
    server: Server,
}

impl SnapshotHandler {
    /// Follows each snapshot that is published in `zones`.
    pub fn new(zones: Arc<Published>, server: Server) -> SnapshotHandler {
        SnapshotHandler { zones, server }
    }

    /// The response in wire format. `None` if the request gets none.
    fn respond(&self, request: &Request) -> Option<Vec<u8>> {
        let transport = if request.protocol() == Protocol::Udp { Transport::Udp } else { Transport::Tcp };
        let (context, mut response) = (Context::new(&self.server, transport, request.src().ip()), Vec::new());
        let outcome = answer(&self.zones.load(), request.as_slice(), &context, &mut response);
        matches!(outcome, Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_)).then_some(response)
    }
}

#[async_trait]
impl RequestHandler for SnapshotHandler {
    async fn handle_request<R: ResponseHandler, T: Time>(&self, request: &Request, mut responder: R) -> ResponseInfo {
        let Some(response) = self.respond(request) else { return unanswered(request) };
        let sent = match Message::from_vec(&response) {
            Ok(Message { metadata, answers, authorities, additionals, mut edns, .. }) => {
                // Hickory encodes the answer again, and truncates it at the size in the response.
                if let Some(edns) = &mut edns {
                    edns.set_max_payload(edns.max_payload().min(request.max_payload()));
                }

                let builder = MessageResponseBuilder::new(&request.queries, edns.as_ref());
                responder.send_response(builder.build(metadata, &answers, &authorities, [], &additionals)).await
            }
            Err(error) => {
                tracing::debug!(%error, "hickory cannot decode an answer");
                let builder = MessageResponseBuilder::from_message_request(request);
                responder.send_response(builder.error_msg(&request.metadata, ResponseCode::ServFail)).await
            }
        };
        sent.unwrap_or_else(|_| unanswered(request))
    }
}
