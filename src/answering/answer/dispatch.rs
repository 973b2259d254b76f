//! Routes a query: errors, class CH, transfers, and ordinary queries.

use domain::base::iana::OptRcode;
use grapevine_configuration::access::Requester;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::{Class, RecordType};
use smallvec::SmallVec;

use super::client::PolicyClient;
use super::edns::{Edns, ExtendedError, OptRecord, size_limit};
use super::interface::{Context, Limited, Resolves, Transport};
use super::message::Message;
use super::outcome::{Deferred, Outcome};
use super::query::{Query, Rejected};
use super::resolve::{Remaining, Resolution, Stage};
use super::{chaos, transfer, view};

/// The largest response to a query that was rejected: header, question and OPT.
const ERROR_LIMIT: usize = 512;

/// Answers one query into the cleared `response`.
pub fn answer(zones: &ClusterSnapshot, query: &[u8], context: &Context<'_>, response: &mut Vec<u8>) -> Outcome {
    response.clear();
    let query = match Query::parse(query) {
        Ok(query) => query,
        Err(rejected) => return reject(&rejected, context, response),
    };
    let edns = query.edns.as_ref();
    let limited = context.limited.filter(|_| !proves_client(edns, context));
    if limited == Some(Limited::Drop) {
        return Outcome::Drop(None);
    }
    if context.takes_messages && query.signature.is_some() {
        return Outcome::Message;
    }
    let has_views = !zones.of_views().is_empty();
    let zones = if has_views || is_transfer(&query) { view::select(zones, &query, context) } else { zones };
    if is_transfer(&query)
        && context.transport != Transport::Udp
        && let Some(transfer) = transfer::begin(zones, &query, context)
    {
        return Outcome::Transfer(Box::new(transfer));
    }
    let mut opt = edns.map(|edns| OptRecord::new(edns, context));
    if has_views && let Some(opt) = &mut opt {
        opt.limit_to_view(zones.views());
    }
    let limit = size_limit(edns.map(|edns| edns.udp_payload), context.transport, context.server);
    let header = if context.may_resolve { query.header.with_recursion_available() } else { query.header };
    let mut message = Message::new(response, header, query.question.wire, opt, limit);
    let (mut remaining, mut client) = (Remaining::Nothing, None);
    if limited == Some(Limited::Slip) {
        message.truncated = true;
    } else {
        remaining = respond(zones, &query, context, &mut client, &mut message);
    }
    let is_padded = matches!(remaining, Remaining::Resolve { .. }) && message.postpone_padding();
    message.finish();
    match remaining {
        Remaining::Nothing => Outcome::Respond,
        Remaining::Blocked(_, matched, _) => Outcome::Blocked(matched),
        Remaining::Drop(matched) => Outcome::Drop(Some(matched)),
        Remaining::Modified(modification) => Outcome::Modified(modification),
        Remaining::Identify => Outcome::Unidentified,
        Remaining::Difference => transfer::begin(zones, &query, context)
            .map_or(Outcome::Respond, |transfer| Outcome::Transfer(Box::new(transfer))),
        Remaining::Resolve { name, is_allowed, max_ttl, modification } => {
            let client = client.unwrap_or_else(|| PolicyClient::new(edns, context));
            Outcome::Deferred(Box::new(Deferred {
                id: header.id,
                destination: None,
                client: client.address,
                sender: Requester { key: context.key.cloned(), address: context.client },
                device: client.device,
                view: zones.view().cloned(),
                now_s: context.now_s,
                name,
                rtype: query.question.rtype,
                dnssec: edns.is_some_and(|edns| edns.dnssec),
                checking_disabled: header.checking_disabled(),
                wants_authentic: header.wants_authentic(),
                limit,
                is_padded,
                is_allowed,
                max_ttl,
                modification,
            }))
        }
    }
}

/// Answers a message that is not a valid query.
#[cold]
fn reject(rejected: &Rejected<'_>, context: &Context<'_>, response: &mut Vec<u8>) -> Outcome {
    let Rejected::With { header, question, edns, rcode } = rejected else { return Outcome::Drop(None) };
    if context.limited == Some(Limited::Drop) && !proves_client(edns.as_ref(), context) {
        return Outcome::Drop(None);
    }
    // An update is not truncated instead: its response is small, and a client could mistake the empty one for success.
    if context.takes_messages && rejected.is_message() {
        return Outcome::Message;
    }
    let opt = edns.as_ref().map(|edns| OptRecord::new(edns, context));
    let mut message = Message::new(response, *header, question, opt, ERROR_LIMIT);
    message.rcode = *rcode;
    message.finish();
    Outcome::Respond
}

/// Whether a valid cookie proves the client's address.
fn proves_client(edns: Option<&Edns<'_>>, context: &Context<'_>) -> bool {
    edns.is_some_and(|edns| edns.proves_client(context))
}

/// Whether the client must repeat the query with the cookie in this response (RFC 7873 §5.2.3, §5.2.4). A stream proves
/// the address already.
fn lacks_cookie(edns: Option<&Edns<'_>>, context: &Context<'_>) -> bool {
    context.server.strict_cookies
        && context.transport == Transport::Udp
        && context.cookies.is_some()
        && edns.is_some_and(|edns| edns.has_cookie() && !edns.proves_client(context))
}

fn is_transfer(query: &Query<'_>) -> bool {
    query.question.class == Class::IN && matches!(query.question.rtype, RecordType::AXFR | RecordType::IXFR)
}

/// Fills the response to a valid query.
fn respond<'z: 'q, 'q>(
    zones: &'z ClusterSnapshot,
    query: &Query<'q>,
    context: &Context<'_>,
    client: &mut Option<PolicyClient>,
    message: &mut Message<'z, 'q>,
) -> Remaining {
    if refuse(query, context, message) {
        return Remaining::Nothing;
    }
    let question = query.question;
    match question.class {
        Class::IN | Class::ANY => {}
        Class::CH => {
            chaos::respond(context.server, question, message);
            return Remaining::Nothing;
        }
        _ => {
            message.set_error(OptRcode::REFUSED, ExtendedError::NotSupported);
            return Remaining::Nothing;
        }
    }
    if is_transfer(query) {
        return transfer::respond(zones, query, context, message);
    }
    let dnssec = query.edns.as_ref().is_some_and(|edns| edns.dnssec);
    message.signatures = dnssec;
    (message.minimal, message.rotate) = (context.server.minimal_responses, context.server.rotate);
    let any_class = question.class == Class::ANY;
    let wants_recursion = query.header.wants_recursion();
    let is_prohibited = wants_recursion && !context.may_resolve && context.server.resolves != Resolves::Nothing;
    let mut resolution = Resolution {
        zones,
        state: zones.state(),
        rtype: question.rtype,
        context,
        edns: query.edns.as_ref(),
        stage: Stage::Question,
        client,
        may_leave: context.may_resolve && wants_recursion && !any_class,
        refusal: if is_prohibited { ExtendedError::Prohibited } else { ExtendedError::NotAuthoritative },
        wildcards: SmallVec::new(),
        max_ttl: u32::MAX,
        any_class,
        is_synthetic: false,
        message,
    };
    match resolution.run(question.name) {
        Remaining::Resolve { name, .. }
            if zones.state().is_joining() && !context.server.is_seed(&name, context.client) =>
        {
            message.set_error(OptRcode::SERVFAIL, ExtendedError::NotReady);
            Remaining::Nothing
        }
        remaining => remaining,
    }
}

/// Sets an error if the query gets no answer, whatever its question is. Returns whether it did.
fn refuse<'q>(query: &Query<'q>, context: &Context<'_>, message: &mut Message<'_, 'q>) -> bool {
    if query.edns.as_ref().is_some_and(|edns| !edns.version_is_known()) {
        message.rcode = OptRcode::BADVERS;
    } else if lacks_cookie(query.edns.as_ref(), context) {
        message.rcode = OptRcode::BADCOOKIE;
    } else if let Some(signature) = query.signature {
        message.set_unknown_key(signature, context.now_s);
    } else {
        return false;
    }
    true
}
