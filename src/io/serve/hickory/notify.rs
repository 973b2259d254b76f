//! Incoming NOTIFY messages (RFC 1996). Their TSIG is verified before, and the response is signed afterwards.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use domain::base::{Message, MessageBuilder};
use grapevine_answering::answer::Transport;
use grapevine_configuration::access::Requester;
use grapevine_configuration::update::UDP_PAYLOAD;
use grapevine_dns::zone::Name;
use hickory_server::net::NetError;
use hickory_server::net::runtime::{Time, TokioTime};
use hickory_server::net::xfer::Protocol;
use hickory_server::proto::op::{Edns, Metadata, ResponseCode};
use hickory_server::proto::rr::Record;
use hickory_server::proto::serialize::binary::{BinEncodable, BinEncoder};
use hickory_server::server::{Request, RequestHandler, ResponseHandler, ResponseInfo};
use hickory_server::zone_handler::{MessageResponse, MessageResponseBuilder};

use super::unanswered;
use crate::serve::updates::Updates;

/// The response to a NOTIFY message. `None` if the message is malformed.
pub(in crate::serve) async fn answer_notify(
    message: &[u8],
    (client, transport): (SocketAddr, Transport),
    requester: Requester,
    updates: Arc<Updates>,
) -> Option<Vec<u8>> {
    let protocol = if transport == Transport::Udp { Protocol::Udp } else { Protocol::Tcp };
    let (request, response) =
        (Request::from_bytes(without_records(message)?, client, protocol).ok()?, ResponseBuffer::default());
    NotifyHandler { updates, requester }.handle_request::<_, TokioTime>(&request, response.clone()).await;
    response.0.get().cloned()
}

/// The header, the first question and a bare OPT record. All other data is ignored (RFC 1996 §3.7, §3.9), but hickory would
/// refuse the message if it cannot decode that.
fn without_records(message: &[u8]) -> Option<Vec<u8>> {
    let (message, mut bare) = (Message::from_slice(message).ok()?, MessageBuilder::new_vec().question());
    *bare.header_mut() = message.header();
    bare.push(message.first_question()?).ok()?;
    let mut bare = bare.additional();
    if message.opt().is_some() {
        bare.opt(|_| Ok(())).ok()?;
    }
    Some(bare.finish())
}

struct NotifyHandler {
    updates: Arc<Updates>,
    requester: Requester,
}

#[async_trait]
impl RequestHandler for NotifyHandler {
    async fn handle_request<R: ResponseHandler, T: Time>(&self, request: &Request, mut responder: R) -> ResponseInfo {
        let zone =
            request.request_info().ok().and_then(|info| Name::from_wire(&info.query.name().to_bytes().ok()?).ok());
        let mut metadata = Metadata::response_from_request(&request.metadata);
        // RFC 1996 §4.6.
        metadata.authoritative = true;
        metadata.response_code =
            zone.map_or(ResponseCode::FormErr, |zone| self.updates.take_notification(&zone, &self.requester));
        let edns = request.edns.as_ref().map(|_| Edns::new().set_max_payload(UDP_PAYLOAD).clone());
        let response = MessageResponseBuilder::new(&request.queries, edns.as_ref()).build_no_records(metadata);
        responder.send_response(response).await.unwrap_or_else(|_| unanswered(request))
    }
}

/// Keeps the response for the listener that has received the request.
#[derive(Clone, Default)]
struct ResponseBuffer(Arc<OnceLock<Vec<u8>>>);

#[async_trait]
impl ResponseHandler for ResponseBuffer {
    async fn send_response<'a>(
        &mut self,
        response: MessageResponse<
            '_,
            'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
        >,
    ) -> Result<ResponseInfo, NetError> {
        let mut bytes = Vec::new();
        let info = response.destructive_emit(&mut BinEncoder::new(&mut bytes))?;
        self.0.get_or_init(|| bytes);
        Ok(info)
    }
}
