//! The lookup for the target of an upstream's CNAME. It is that of a query for the target, into a message of its own.

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::local::LocalSettings;
use grapevine_dns::zone::{Class, Name};
use smallvec::SmallVec;

use super::client::PolicyClient;
use super::edns::ExtendedError;
use super::interface::{Context, Server, Transport};
use super::message::Message;
use super::outcome::Deferred;
use super::policies::BlockedReply;
use super::query::QueryHeader;
use super::resolve::{Remaining, Resolution, Stage};
use super::trace::Trace;
use crate::querylog::{Modification, PolicyMatch};

/// The result of the lookup.
#[derive(Debug)]
pub enum TargetAnswer {
    /// Upstreams answer for the target.
    Outside(Onward),
    /// This policy zone blocks the whole answer, with this rule and this reply.
    Blocked(Name, PolicyMatch, BlockedReply),
    /// The node has data for it.
    Own(OwnPart),
}

/// The data of the node's zones, local names or policy zones for a target.
#[derive(Debug)]
pub struct OwnPart {
    /// A message with the question about the target, and with the records that belong to the answer.
    pub message: Vec<u8>,
    /// The name outside that the CNAMEs in it lead to, in wire form and lower case.
    pub outside: Option<(Box<[u8]>, Onward)>,
    /// Set if it is a local name or a rewrite.
    pub modification: Option<Modification>,
}

/// The terms on which upstreams answer for a name.
#[derive(Clone, Copy, Debug)]
pub struct Onward {
    /// See [`Deferred::is_allowed`].
    pub is_allowed: bool,
    /// See [`Deferred::max_ttl`].
    pub max_ttl: u32,
}

/// Looks up a target in wire form and lower case. Policy zones do not apply if it `is_allowed`.
pub fn follow(
    (zones, server, trace): (&ClusterSnapshot, &Server, Option<&Trace>),
    question: &Deferred,
    target: &[u8],
    is_allowed: bool,
) -> TargetAnswer {
    // Anybody can publish a CNAME, and could use it for DNS rebinding to a device.
    let is_protected =
        server.no_rebinding && server.local.devices.as_ref().is_some_and(|it| it.zone.get(target).is_some());
    let without_devices = is_protected
        .then(|| Box::new(Server { local: LocalSettings { devices: None, ..server.local.clone() }, ..server.clone() }));
    let server = without_devices.as_deref().unwrap_or(server);
    let (key, usual) = (question.sender.key.as_ref(), Context::new(server, Transport::Tcp, question.sender.address));
    let context = Context { key, may_resolve: true, now_s: question.now_s, trace, ..usual };
    let mut wire = SmallVec::<u8, 128>::from(target);
    wire.extend_from_slice_copy([question.rtype.0, Class::IN.0].map(u16::to_be_bytes).as_flattened());
    let mut bytes = Vec::with_capacity(128);
    let remaining = {
        let mut message = Message::new(&mut bytes, QueryHeader::plain(question.id), &wire, None, u16::MAX.into());
        message.signatures = question.dnssec;
        // Optional records would be lost when the parts of the answer are joined.
        (message.minimal, message.rotate) = (true, server.rotate);
        let mut resolution = Resolution {
            zones,
            state: zones.state(),
            message: &mut message,
            rtype: question.rtype,
            context: &context,
            edns: None,
            may_leave: true,
            refusal: ExtendedError::NotAuthoritative,
            stage: if is_allowed { Stage::AllowedTarget } else { Stage::Target },
            client: &mut Some(PolicyClient::known(question.client, question.device.clone())),
            wildcards: SmallVec::new(),
            max_ttl: u32::MAX,
            any_class: false,
            is_synthetic: false,
        };
        let remaining = resolution.run(target);
        message.finish();
        remaining
    };
    let (outside, modification) = match remaining {
        Remaining::Resolve { name, is_allowed, max_ttl, modification } => {
            let onward = Onward { is_allowed, max_ttl };
            if name.eq_ignore_ascii_case(target) {
                return TargetAnswer::Outside(onward);
            }
            (Some((name.to_ascii_lowercase().into(), onward)), modification)
        }
        Remaining::Blocked(zone, matched, reply) => return TargetAnswer::Blocked(zone, matched, reply),
        Remaining::Modified(modification) => (None, Some(modification)),
        _ => (None, None),
    };
    TargetAnswer::Own(OwnPart { message: bytes, outside, modification })
}
