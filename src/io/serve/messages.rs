//! Messages that are not ordinary queries: signed ones (RFC 8945), dynamic updates (RFC 2136), and notifications (RFC
//! 1996). They take time, so they are answered by tasks.

use std::borrow::Cow;
use std::net::SocketAddr;

use domain::base::Message;
use domain::base::iana::{Opcode, Rcode};
use grapevine_answering::answer::{Context, Outcome, Transport, size_limit};
use grapevine_configuration::access::{
    ClientAction, Requester, ResponseSigner, SignatureCheck, check_signature, message_id,
};
use grapevine_configuration::update;
use grapevine_dns::zone::Name;
use tokio::time::Instant;

use super::connection::asks_for_transfer;
use super::hickory::answer_notify;
use super::query_log::question;
use super::responder::Responder;

/// A message whose signature was checked.
pub(super) struct CheckedMessage<'m> {
    /// The message without its signature.
    pub(super) message: Cow<'m, [u8]>,
    /// Signs the response, if the message was signed.
    pub(super) signer: Option<ResponseSigner>,
    pub(super) requester: Requester,
}

impl Responder {
    /// Checks the signature of a message. Returns the response if it is not valid; `None` if there is none.
    pub(super) fn check_signature<'m>(
        &self,
        message: &'m [u8],
        client: SocketAddr,
    ) -> Result<CheckedMessage<'m>, Option<Vec<u8>>> {
        let requester = Requester { key: None, address: client.ip() };
        let Some(updates) = self.updates() else {
            return Ok(CheckedMessage { message: message.into(), signer: None, requester });
        };
        match check_signature(message, &updates.access(), self.now().unix_s) {
            SignatureCheck::Unsigned => Ok(CheckedMessage { message: message.into(), signer: None, requester }),
            SignatureCheck::Signed { message, signer } => {
                let requester = Requester { key: signer.key(), ..requester };
                requester.key.iter().for_each(|key| updates.note_signature(key, requester.address));
                Ok(CheckedMessage { message: message.into(), signer: Some(signer), requester })
            }
            SignatureCheck::Refused { response, key, is_known } => {
                self.metrics.signatures_refused.inc();
                updates.note_wrong_signature(key.as_ref(), is_known, client.ip());
                Err(Some(response))
            }
            SignatureCheck::Malformed => Err(None),
        }
    }

    /// Whether a client may transfer the zone that a query is about. For a transfer, notes the rule that allows it, or the refusal.
    pub(super) fn admits_transfer(&self, checked: &CheckedMessage<'_>) -> bool {
        let name = question(&checked.message).map(|(name, _)| name);
        let zones = self.zones.load();
        let is_origin = |name: &Name| zones.of_views().iter().any(|view| view.get(name).is_some());
        let zone = name.map(|name| {
            zones.find(name.as_wire()).filter(|_| !is_origin(&name)).map_or(name, |zone| zone.origin().clone())
        });
        let (policy, client) = (self.policy.load(), checked.requester.address);
        let Some((updates, zone)) = self.updates().zip(zone) else { return policy.allow_transfer.contains(client) };
        let is_listed = policy.is_listed(client, &zone);
        match asks_for_transfer(&checked.message) {
            // A rule is also in use if the setting allows the client: it selects the view.
            true => updates.is_allowed(&checked.requester, ClientAction::Transfer, &zone, is_listed),
            false => is_listed || updates.access().allows(&checked.requester, ClientAction::Transfer, &zone),
        }
    }

    /// Answers a message that is not an ordinary query. `None` if it gets no response.
    pub(super) async fn answer_message(
        &self,
        received: &[u8],
        client: SocketAddr,
        transport: Transport,
    ) -> Option<Vec<u8>> {
        let checked = match self.check_signature(received, client) {
            Ok(checked) => checked,
            Err(response) => return response,
        };
        let message = Message::from_slice(&checked.message).ok()?;
        let mut response = match message.header().opcode() {
            Opcode::QUERY => self.answer_signed(&checked, client, transport).await?,
            Opcode::UPDATE => {
                let id = match checked.signer {
                    // The signature has the time in it. The ID in front may change on the way.
                    Some(_) => message_id(&received[size_of::<u16>()..], ""),
                    None => self.updates()?.unsigned_id(received, client, self.now().unix_s),
                };
                let (rcode, reason) = self.updates()?.execute(&checked.message, &checked.requester, id).await;
                update::response(&checked.message, rcode, &reason)?
            }
            Opcode::NOTIFY => {
                answer_notify(&checked.message, (client, transport), checked.requester.clone(), self.updates()?)
                    .await
                    .or_else(|| update::response(&checked.message, Rcode::FORMERR, ""))?
            }
            _ => update::response(&checked.message, Rcode::NOTIMP, "")?,
        };
        if let Some(mut signer) = checked.signer {
            let udp_payload = message.opt().map(|opt| opt.udp_payload_size());
            if response.len() + signer.added_bytes() > size_limit(udp_payload, transport, &self.policy.load().server) {
                // The signature needs space too (RFC 8945 §5.3). After a datagram, the client asks again over TCP.
                response = update::response(&checked.message, Rcode::NOERROR, "")?;
                response[2] |= 0x02;
            }
            signer.sign(&mut response, self.now().unix_s);
        }
        Some(response)
    }

    /// The response to an ordinary query that was signed.
    async fn answer_signed(
        &self,
        checked: &CheckedMessage<'_>,
        client: SocketAddr,
        transport: Transport,
    ) -> Option<Vec<u8>> {
        // Most signed queries are not for transfers, but a client with that right also sees hidden zones.
        let may_transfer = self.admits_transfer(checked);
        let mut response = Vec::new();
        let outcome = {
            let (now, key) = (self.now(), checked.requester.key.as_ref());
            let context = Context { key, may_transfer, ..now.context(transport, client.ip()) };
            self.respond(&now, &checked.message, &context, &mut response)
        };
        match outcome {
            // Over UDP a transfer begins with the SOA, which is in the response already.
            Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_) | Outcome::Transfer(_) => {}
            Outcome::Deferred(question) => drop(self.complete(&mut response, &question, Instant::now()).await),
            Outcome::Drop(_) | Outcome::Message | Outcome::Unidentified => return None,
        }
        Some(response)
    }
}
