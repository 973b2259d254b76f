//! Inquiries between nodes.

use grapevine_answering::resolution::{OutsideQuestion, SharedAnswer};

use super::*;
use crate::inquiry::{AskError, Inquiry, Reply};

const TICKET: Ticket = Ticket(7);

/// Makes a node ask another one. Returns the request.
fn inquire(node: &mut Node) -> (RequestId, Vec<u8>) {
    let to = "127.0.0.1:7947".parse().expect("an address");
    let effects = handle(node, Event::Inquire { ticket: TICKET, to, inquiry: Inquiry::Held });
    let sent = effects.into_iter().find_map(|effect| match effect {
        Effect::SendRequest { id, to: at, payload } if at == to => Some((id, payload)),
        _ => None,
    });
    sent.expect("the inquiry goes out")
}

/// The event that follows this response.
fn told(node: &mut Node, id: RequestId, result: Result<Vec<u8>, String>) -> Result<Reply, AskError> {
    let effects = handle(node, Event::Response { id, result });
    let told = effects.into_iter().find_map(|effect| match effect {
        Effect::Inquired { ticket: TICKET, result } => Some(result),
        _ => None,
    });
    told.expect("the client gets an answer")
}

#[test]
fn an_inquiry_reaches_the_shell_of_the_other_member_and_its_reply_comes_back() {
    let (mut here, mut there) = (started(false), started(false));
    let (id, mut payload) = inquire(&mut here);
    // As for a member of this release.
    payload[0] = grapevine_configuration::system_tables::LEVEL;
    let effects = handle(&mut there, Event::Request { inbound: InboundId(3), payload });
    let [Effect::Inquiry { inbound: InboundId(3), inquiry: Inquiry::Held }] = &effects[..] else {
        panic!("{effects:?}")
    };
    let effects = handle(&mut there, Event::Reply { inbound: InboundId(3), reply: Reply::Held(Vec::new()) });
    let [Effect::Respond { inbound: InboundId(3), payload }] = &effects[..] else { panic!("{effects:?}") };
    assert_eq!(told(&mut here, id, Ok(payload.clone())), Ok(Reply::Held(Vec::new())));
}

#[test]
fn an_inquiry_without_a_proper_answer_fails() {
    let mut node = started(false);
    for response in [Err("cut".to_owned()), Ok(Vec::new()), Ok(wire::encode(&Response::Gone))] {
        let (id, _) = inquire(&mut node);
        let expected = response.clone().map_or_else(AskError::Connection, |_| AskError::Unsupported);
        assert!(id.is_inquiry());
        assert_eq!(told(&mut node, id, response), Err(expected));
    }
}

/// The datagrams that a node sends to another one, with the effects that are left.
fn datagrams(effects: Vec<Effect>) -> (Vec<Vec<u8>>, Vec<Effect>) {
    let (mut sent, mut rest) = (Vec::new(), Vec::new());
    for effect in effects {
        match effect {
            Effect::SendDatagram { payload, .. } => sent.push(payload),
            other => rest.push(other),
        }
    }
    (sent, rest)
}

#[test]
fn questions_about_other_zones_go_in_a_datagram_and_large_answers_over_a_stream() {
    let mut world = world::World::new(2);
    let question = OutsideQuestion { name: [0].into(), rtype: 1, checking_disabled: false, is_validated: false };
    let inquiry = Inquiry::ResolveWith { question, upstreams: 1, is_relay: false };
    let to = world.addresses[1];
    for (length, by_stream) in [(100, false), (5000, true)] {
        let now = world.now();
        let asked = world.nodes[0].handle(Event::Inquire { ticket: TICKET, to, inquiry: inquiry.clone() }, now);
        let (sent, _) = datagrams(asked);
        let from = world.addresses[0];
        let received = world.nodes[1].handle(Event::Datagram { from, payload: sent[0].clone() }, now);
        let inbound = received.iter().find_map(|effect| match effect {
            Effect::Inquiry { inbound, .. } => Some(*inbound),
            _ => None,
        });
        let answer = SharedAnswer { message: vec![7; length], age_ms: 0, is_authentic: false };
        let reply = Reply::Resolved(Some(answer));
        let event = Event::Reply { inbound: inbound.expect("the shell is asked"), reply: reply.clone() };
        let (sent, _) = datagrams(world.nodes[1].handle(event, now));
        let (_, effects) =
            datagrams(world.nodes[0].handle(Event::Datagram { from: to, payload: sent[0].clone() }, now));
        let is_expected = |effect: &Effect| match effect {
            Effect::Inquired { ticket: TICKET, result } => !by_stream && *result == Ok(reply.clone()),
            Effect::SendRequest { .. } => by_stream,
            _ => false,
        };
        assert!(effects.iter().any(is_expected), "{effects:?}");
    }
}
