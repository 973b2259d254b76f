//! The part of a chain of aliases that is in the node's zones or policies, if the chain comes from another zone.

use smallvec::SmallVec;

use super::asker::Asker;
use super::edns::ExtendedError;
use super::interface::{Context, Resolves, Server, Transport};
use super::local::local_match;
use super::message::Message;
use super::name_buf::NameBuf;
use super::outcome::Deferred;
use super::policies::BlockedReply;
use super::policy::{self, Blocked, PolicyAction};
use super::query::{QueryHeader, Question};
use super::resolve::{Remaining, Resolution};
use crate::cluster_state::ClusterSnapshot;
use crate::local::LocalSettings;
use crate::querylog::Modification;
use crate::zone::{Class, NameEntry, Zone};

/// The effect of a policy zone on an answer that leads through an alias.
#[derive(Debug)]
pub enum AliasPolicy<'z> {
    /// The whole answer is blocked.
    Blocked(Blocked<'z>),
    /// The policy zone has other data for the target.
    Replaced(OwnPart),
}

/// The data of the node's zones, or of a policy zone, for the target of an alias.
#[derive(Debug)]
pub struct OwnPart {
    /// A message with the question about the target, and with the records that belong to the answer.
    pub message: Vec<u8>,
    /// The name outside the node's zones that the aliases in it lead to. In wire form and lower case.
    pub outside: Option<Box<[u8]>>,
    /// Set if it is a local name or a rewrite.
    pub modification: Option<Modification>,
}

/// Answers a question from the node's zones or local names at the target of an alias. `None` if the target is not in them, or is
/// delegated to other servers. `target` is in wire form and lower case.
pub fn follow(zones: &ClusterSnapshot, server: &Server, question: &Deferred, target: &[u8]) -> Option<OwnPart> {
    let is_own = match zones.find(target) {
        Some(zone) => !zone.is_hidden() && !zones.state().is_restricted(zone),
        None => local_match(zones, zones.state(), server, target, question.rtype).decides(question.rtype),
    };
    if !is_own {
        return None;
    }
    let part = data_for(zones, server, question, target, None);
    (part.outside.as_deref() != Some(target)).then_some(part)
}

/// Applies the policy zones to the target of an alias. `target` is in wire form and lower case.
pub fn policy_of_alias<'z>(
    zones: &'z ClusterSnapshot,
    server: &Server,
    question: &Deferred,
    target: &[u8],
) -> Option<AliasPolicy<'z>> {
    let policies = server.policies.of(zones.state(), question.client, question.device.as_deref(), question.now_s);
    let (zone, action) = policy::find(zones, policies.for_target(true), target, question.client)?;
    let reply = match action {
        PolicyAction::Pass | PolicyAction::Truncate => return None,
        PolicyAction::NoName | PolicyAction::Drop => server.blocked,
        PolicyAction::Canary => BlockedReply::NoName,
        PolicyAction::NoData => BlockedReply::NoData,
        PolicyAction::Data(node) => {
            // A question about the alias itself is answered by it.
            let replace = || data_for(zones, server, question, target, Some((zone, node)));
            return question.follows_aliases().then(replace).map(AliasPolicy::Replaced);
        }
    };
    Some(AliasPolicy::Blocked(Blocked { zone, reply }))
}

/// The highest TTL for an answer with these CNAME targets: a schedule or the end of a pause may block one of them.
pub fn max_ttl_of_aliases<'t>(
    zones: &ClusterSnapshot,
    server: &Server,
    question: &Deferred,
    targets: impl Iterator<Item = &'t [u8]>,
) -> u32 {
    let Deferred { client, device, now_s, .. } = question;
    let max_ttl = |target| {
        let of_client = server.policies.of(zones.state(), *client, device.as_deref(), *now_s);
        policy::max_ttl(zones, &server.policies, of_client.for_target(true), target, *now_s)
    };
    targets.map(max_ttl).min().unwrap_or(u32::MAX)
}

/// The answer for a name from a policy zone, or else from the node's zones.
fn data_for<'z>(
    zones: &'z ClusterSnapshot,
    server: &Server,
    question: &Deferred,
    name: &[u8],
    policy: Option<(&'z Zone, NameEntry<'z>)>,
) -> OwnPart {
    let wire = [name, &question.rtype.0.to_be_bytes(), &Class::IN.0.to_be_bytes()].concat();
    let asked = Question { wire: &wire, name, rtype: question.rtype, class: Class::IN };
    // Optional records would be lost when the parts of the answer are joined.
    let style = Server {
        minimal_responses: true,
        rotate: server.rotate,
        dns64: server.dns64.clone(),
        policies: server.policies.clone(),
        // Anybody can publish a CNAME, and could use it for DNS rebinding to a device.
        local: LocalSettings { devices: None, ..server.local.clone() },
        resolves: Resolves::Everything,
        ..Server::default()
    };
    let context = Context { now_s: question.now_s, ..Context::new(&style, Transport::Tcp, question.client) };
    let mut bytes = Vec::new();
    let remaining = {
        let header = QueryHeader::plain(question.id);
        let mut message = Message::new(&mut bytes, header, Some(asked), None, u16::MAX.into());
        message.set_signatures(question.dnssec);
        message.set_style(&style);
        let mut resolution = Resolution {
            zones,
            state: zones.state(),
            message: &mut message,
            rtype: question.rtype,
            context: &context,
            edns: None,
            may_leave: true,
            refusal: ExtendedError::NotAuthoritative,
            // The caller applies them to each name outside.
            policies: None,
            asker: &mut Some(Asker::known(question.client, question.device.clone())),
            wildcards: SmallVec::new(),
            max_ttl: u32::MAX,
            any_class: false,
            is_synthetic: false,
        };
        let remaining = match policy {
            // There is room for every answer.
            Some((zone, node)) => {
                resolution.replace(zone, node, &mut NameBuf::of_question(name)).unwrap_or(Remaining::Nothing)
            }
            None => resolution.run(asked),
        };
        message.finish();
        remaining
    };
    let (outside, modification) = match remaining {
        Remaining::Resolve { name, modification, .. } => (Some(name.to_ascii_lowercase().into()), modification),
        Remaining::Modified(modification) => (None, Some(modification)),
        _ => (None, None),
    };
    OwnPart { message: bytes, outside, modification }
}
