//! The algorithm of RFC 1034 §4.3.2, in three phases: answer, authority and additional.
//!
//! The answer phase follows the name through its aliases and fills the answer section. How it ends decides the
//! authority phase: name servers, a referral, or the proof that there is no such data. The additional phase adds the
//! addresses of names in the other sections.

use std::sync::Arc;

use domain::base::iana::OptRcode;
use grapevine_configuration::cluster_state::{ClusterState, ZoneOperation};
use grapevine_configuration::encryption::without_secrets;
use grapevine_configuration::local::LocalSource;
use grapevine_configuration::policy::group_of;
use grapevine_dns::zone::{
    AnswerSize, MAX_NAME, NO_NAME, Name, NameEntry, RecordType, Zone, ZoneSet, is_wire_at_or_below, rdata, serial_gt,
};
use smallvec::SmallVec;

use super::client::PolicyClient;
use super::edns::{Edns, ExtendedError};
use super::interface::{Context, Resolves, TransferAcl, Transport};
use super::local::{holder_of, local_match};
use super::lookup::{self, Found};
use super::message::{FoundRrset, Full, Message, Section};
use super::name_buf::NameBuf;
use super::policies::BlockedReply;
use super::policy::{self, NamedRule, PolicyAction};
use super::reverse_names::{self, visible_target};
use super::trace::{Match, StepSource, ZoneMatch};
use super::{additional, denial};
use crate::querylog::{Modification, PolicyMatch};

/// The most CNAMEs and DNAMEs followed for one query. It is above the limits of Knot (5) and BIND (11), and low enough
/// that a chain cannot make one query expensive.
pub const MAX_HOPS: usize = 16;

/// A chain of substitutions that makes the name longer each time is followed only if the name becomes too long by this
/// hop, as in Knot.
const GROWTH_HOPS: usize = 4;

/// With this many names, the answer about an address fits into no datagram, so further ones are not looked up.
const MAX_UDP_REVERSE_NAMES: usize = 300;

/// The state of one query.
pub(super) struct Resolution<'a, 'z, 'q> {
    /// The node's zones.
    pub(super) zones: &'z ZoneSet,
    /// The cluster's configuration, of the same version.
    pub(super) state: &'z ClusterState,
    /// The response.
    pub(super) message: &'a mut Message<'z, 'q>,
    /// The type of the question.
    pub(super) rtype: RecordType,
    /// The circumstances of the query.
    pub(super) context: &'a Context<'a>,
    /// Its EDNS options.
    pub(super) edns: Option<&'a Edns<'a>>,
    /// Whether names outside the node's zones can be resolved for the client.
    pub(super) may_leave: bool,
    /// The reason for refusing other names outside the node's zones.
    pub(super) refusal: ExtendedError,
    /// Where the name comes from.
    pub(super) stage: Stage,
    /// The client for whom policies count, as soon as it matters.
    pub(super) client: &'a mut Option<PolicyClient>,
    /// The wildcards that answers were made from, each with its zone, the name and the closest encloser. Their proofs
    /// belong in the authority section, after all answers.
    pub(super) wildcards: SmallVec<(&'z Zone, NameBuf<'q>, usize), 1>,
    /// The highest TTL of records, in seconds.
    pub(super) max_ttl: u32,
    /// Whether the class is ANY. Then no answer is authoritative (RFC 1035 §6.2) or proves anything.
    pub(super) any_class: bool,
    /// Whether DNS64 has synthesized records.
    pub(super) is_synthetic: bool,
}

/// The source of the name that a lookup begins with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// The client's query.
    Question,
    /// An upstream's CNAME.
    Target,
    /// The same behind an allowed name, so that policy zones do not apply.
    AllowedTarget,
}

/// Whether the cluster signs the zone, and has not renewed the signatures in time.
fn has_expired_signatures(zone: &Zone, now_s: u64) -> bool {
    zone.signer().is_some_and(|signer| serial_gt(now_s as u32, signer.expiration_s()))
}

/// The end of the answer phase.
pub(super) enum Ending<'z> {
    /// There are records of the type.
    Answer(&'z Zone),
    /// The name is in a delegated zone. The name of the delegation begins at `cut`.
    Referral { zone: &'z Zone, node: NameEntry<'z>, cut: usize },
    /// There are no records of the type (NODATA or NXDOMAIN). If the name does not exist, the closest existing name above it
    /// begins at `encloser`.
    Denial { zone: &'z Zone, encloser: Option<usize> },
    /// The last alias leads to a name outside the node's zones.
    Outside,
    /// There is a loop of aliases, a name became too long, or the target of an ALIAS record is not resolved.
    Alias,
}

/// The result of one round of the answer phase.
pub(super) enum NextStep<'z> {
    End(Ending<'z>),
    /// The name was replaced by the target of the real or synthesised CNAME at `alias_at`. It is `endless` if the
    /// target is below the DNAME again, so that further substitutions would only make it longer.
    Follow {
        alias_at: usize,
        endless: bool,
    },
}

/// The work that is left for a response.
pub(super) enum Remaining {
    /// Nothing: it is complete.
    Nothing,
    /// Replace the SOA by the difference to the client's version, if that is possible.
    Difference,
    /// Resolve this name, which is outside the node's zones, and add the answer.
    Resolve {
        /// The name in wire form.
        name: Box<[u8]>,
        /// Whether a policy zone allows it.
        is_allowed: bool,
        /// See [`super::Deferred::max_ttl`].
        max_ttl: u32,
        /// See [`super::Deferred::modification`].
        modification: Option<Modification>,
    },
    /// Nothing: a local name or a rewrite is the answer.
    Modified(Modification),
    /// Nothing: this policy zone blocks the name, with this rule and this reply.
    Blocked(Name, PolicyMatch, BlockedReply),
    /// Find out which device the client is, and begin anew.
    Identify,
    /// Drop the response, as this rule demands.
    Drop(PolicyMatch),
}

impl<'a, 'z: 'q, 'q> Resolution<'a, 'z, 'q> {
    /// Fills the response.
    pub(super) fn run(&mut self, qname: &'q [u8]) -> Remaining {
        let mut name = NameBuf::of_question(qname);
        let closed = self.policy_zone_of(&name).filter(|zone| !self.may_query(zone, &name));
        let filled = match self.zone_of_question(&name) {
            // A public name can be in a domain that has the name of a policy zone.
            _ if closed.is_some() && self.stage != Stage::Question => Ok(false),
            // The zones of groups are in a public top-level domain.
            _ if self.may_leave && closed.is_some_and(|zone| group_of(zone.origin()).is_some()) => Ok(false),
            Some(zone) if closed.is_some() => self.fail(zone, &name, OptRcode::REFUSED, ExtendedError::Prohibited),
            Some(zone) if self.is_withheld(zone) => self.withhold(zone, &mut name),
            Some(zone) if self.is_about_parent(zone, &name) => return self.forward(&name, true, None),
            Some(zone) if self.state.is_unavailable(zone) => {
                self.fail(zone, &name, OptRcode::SERVFAIL, ExtendedError::of_unavailable(self.state, zone.origin()))
            }
            // A client that validates can ask another server then.
            Some(zone) if self.message.signatures && has_expired_signatures(zone, self.context.now_s) => {
                self.fail(zone, &name, OptRcode::SERVFAIL, ExtendedError::SignatureExpired)
            }
            Some(zone) if zone.has_name_set() => self.answer_from_list(zone, &mut name),
            Some(zone) => {
                self.message.set_zone(zone);
                self.fill(zone, &mut name)
            }
            // Clients would cache a denial for an hour.
            None if self.awaits_reverse_names(&name) => {
                self.message.set_error(OptRcode::SERVFAIL, ExtendedError::NotReady);
                Ok(true)
            }
            None => match self.reverse_names(&name) {
                Some(targets) => {
                    self.note(&name, || StepSource::ZoneAddress);
                    let records = targets.iter().map(|it| (RecordType::PTR, reverse_names::TTL, it.as_wire()));
                    self.message.authoritative = true;
                    self.message.push_records(Section::Answer, name.owner(), records).map(|()| true)
                }
                None if self.may_leave => Ok(false),
                None => self.answer_locally(&mut name).map(|is_local| {
                    if !is_local {
                        self.note(&name, || StepSource::Refused);
                        self.message.set_error(OptRcode::REFUSED, self.refusal);
                    }
                    true
                }),
            },
        };
        let remaining = match filled {
            Ok(false) => self.leave(&mut name, qname),
            Ok(_) if self.is_synthetic => Ok(Remaining::Modified(Modification::Dns64)),
            Ok(_) => Ok(Remaining::Nothing),
            Err(full) => Err(full),
        };
        remaining.unwrap_or_else(|Full| {
            self.message.truncated = true;
            Remaining::Nothing
        })
    }

    /// Records a step, if the query is traced.
    #[inline(always)]
    pub(super) fn note(&self, name: &NameBuf<'_>, source: impl FnOnce() -> StepSource) {
        if let Some(trace) = self.context.trace {
            trace.note(name, source());
        }
    }

    /// Leaves a name to the resolver without consulting the policy zones.
    pub(super) fn forward(
        &self,
        name: &NameBuf<'_>,
        is_allowed: bool,
        modification: Option<Modification>,
    ) -> Remaining {
        self.note(name, || StepSource::Resolver { is_paused: false });
        Remaining::Resolve { name: name.written().into(), is_allowed, max_ttl: u32::MAX, modification }
    }

    /// Answers with an error about a zone.
    #[cold]
    pub(super) fn fail(
        &mut self,
        zone: &Zone,
        name: &NameBuf<'q>,
        rcode: OptRcode,
        error: ExtendedError,
    ) -> Result<bool, Full> {
        self.note(name, || StepSource::ClosedZone(zone.origin().clone()));
        self.message.set_error(rcode, error);
        Ok(true)
    }

    /// The policy zone that a name is in. No CNAME leads into one.
    #[inline(always)]
    pub(super) fn policy_zone_of(&self, name: &NameBuf<'q>) -> Option<&'z Zone> {
        if !self.state.may_be_in_policy_zone(name.lower()) {
            return None;
        }
        let zone = self.zones.find_by(name.lower(), name.labels())?;
        (!self.state.allows(zone, ZoneOperation::Answer)).then_some(&**zone)
    }

    /// Whether the client may query a policy zone. URLs with secrets are only in transfers, because programs on a secondary's machine
    /// may forward the queries of others.
    #[cold]
    fn may_query(&self, zone: &Zone, name: &NameBuf<'q>) -> bool {
        let context = self.context;
        let may_transfer = |rights: &dyn TransferAcl| rights.may_transfer(context.client, zone.origin());
        let texts = zone.get(name.lower()).and_then(|node| node.get(RecordType::TXT));
        let mut texts = texts.into_iter().flat_map(|texts| texts.rdatas()).filter_map(rdata::joined_strings);
        (context.may_transfer || context.transfer_acl.is_some_and(may_transfer))
            && texts.all(|text| without_secrets(&text) == text)
    }

    /// Answers from a packed list as from the records that it stands for.
    #[cold]
    fn answer_from_list(&mut self, zone: &'z Zone, name: &mut NameBuf<'q>) -> Result<bool, Full> {
        let relative = &name.lower()[..name.lower().len() - zone.origin().as_wire().len()];
        let rule = policy::rule_for_name(zone, &[], &[relative, b"\0"].concat());
        let is_packed = matches!(rule, Some(NamedRule::Packed(_)));
        if !is_packed && (rule.is_some() || zone.get(name.lower()).is_some() || !zone.has_packed_rules_below(relative))
        {
            return self.fill(zone, name);
        }
        let (found, alias) = (Match::Exact, is_packed.then(Name::root));
        self.note(name, || StepSource::Zone(ZoneMatch { zone: zone.origin().clone(), found, has_type: false, alias }));
        self.message.authoritative = true;
        let cname = [(RecordType::CNAME, zone.packed_ttl(), NO_NAME)];
        if is_packed { self.message.push_records(Section::Answer, name.owner(), cname) } else { self.deny(zone) }
            .map(|()| true)
    }

    /// Whether the question is for a PTR record that may be among those that are still being built.
    fn awaits_reverse_names(&self, name: &NameBuf<'q>) -> bool {
        let server = self.context.server;
        let is_pending = self.rtype == RecordType::PTR && server.wants_reverse_names && server.reverse_names.is_none();
        is_pending && name.lower().ends_with(b"\x04arpa\0")
    }

    /// The names in the node's zones that have the address of the question, unless a local record overrides them.
    #[inline(never)]
    fn reverse_names(&self, name: &NameBuf<'q>) -> Option<Vec<Name>> {
        let names = self.context.server.reverse_names.as_deref().filter(|_| self.rtype == RecordType::PTR)?;
        let ptr = names.get(name.lower())?.get(RecordType::PTR)?;
        let local = local_match(self.zones, self.state, self.context.server, name.lower(), self.rtype).records;
        let is_overridden = self.sees_local_names() && matches!(local, Some((LocalSource::Written, _)));
        let rtype = if name.lower().ends_with(b"\x03ip6\x04arpa\0") { RecordType::AAAA } else { RecordType::A };
        let is_served = |zone: &Arc<Zone>| !self.is_withheld(zone) && !self.state.expired().contains(zone.origin());
        let is_open = |target: &Name| self.zones.find(target.as_wire()).is_some_and(is_served);
        let targets = ptr.rdatas().filter_map(|target| visible_target(self.zones, target, rtype)).filter(is_open);
        let most = if self.context.transport == Transport::Udp { MAX_UDP_REVERSE_NAMES } else { usize::MAX };
        let mut size = AnswerSize::new(name.lower());
        let targets = targets.take(most).take_while(|target| size.add(target.as_wire()).fits());
        Some(Vec::from_iter(targets)).filter(|targets| !targets.is_empty() && !is_overridden)
    }

    /// The name is outside the node's zones: applies local names, and then the policy zones.
    fn leave(&mut self, name: &mut NameBuf<'q>, qname: &[u8]) -> Result<Remaining, Full> {
        let start = self.message.len();
        let is_local = self.answer_locally(name)?;
        let has_local_cname = self.message.len() > start;
        self.prove_wildcards()?;
        if is_local || !self.may_leave {
            if !is_local {
                self.note(name, || StepSource::Refused);
            }
            let cause = if self.is_synthetic { Modification::Dns64 } else { Modification::LocalName };
            return Ok(if is_local { Remaining::Modified(cause) } else { Remaining::Nothing });
        }
        if has_local_cname || self.stage == Stage::AllowedTarget {
            return Ok(self.forward(name, true, has_local_cname.then_some(Modification::LocalName)));
        }
        let (context, now_s, blocked) = (self.context, self.context.now_s, self.context.server.blocked);
        let client = self.client.get_or_insert_with(|| PolicyClient::new(self.edns, context));
        let identified = client.identify(context.devices);
        if identified.is_err() && context.may_wait && self.state.clients().differ_by_client() {
            return Ok(Remaining::Identify);
        }
        self.message.set_tailored();
        let (client, device) = (client.address, client.device.as_deref());
        let (policies, is_question) = (&context.server.policies, self.stage == Stage::Question);
        let is_target = !is_question || name.written() != qname;
        let of_client = policies.of(self.state, client, device, now_s, is_target, self.rtype);
        let found = policy::find(self.zones, of_client, name.lower());
        if let Some(trace) = context.trace {
            let rule = found.map(|it| StepSource::Rule(it.describe(name.lower())));
            trace.note(name, rule.unwrap_or(StepSource::Resolver { is_paused: of_client.is_paused }));
        }
        let resolve = |is_allowed| {
            let max_ttl = policy::max_ttl(self.zones, policies, of_client, name.lower(), now_s);
            Ok(Remaining::Resolve { name: name.written().into(), is_allowed, max_ttl, modification: None })
        };
        let Some(found) = found else { return resolve(false) };
        let (zone, action, matched) = match found.action {
            PolicyAction::Pass => return resolve(true),
            PolicyAction::Truncate if context.transport != Transport::Udp => return resolve(false),
            PolicyAction::Truncate => return Err(Full),
            action => (found.zone, action, found.to_match(name.lower())),
        };
        match action {
            PolicyAction::Drop if is_question => Ok(Remaining::Drop(matched)),
            PolicyAction::Canary => self.block(zone, matched, BlockedReply::NoName, name),
            PolicyAction::NoData => self.block(zone, matched, BlockedReply::NoData, name),
            PolicyAction::Data(node) => self.replace(zone, matched, node, name),
            _ => self.block(zone, matched, blocked, name),
        }
    }

    /// Fills the sections in their order. Returns whether the answer is complete, and does not lead to a name outside the
    /// node's zones.
    pub(super) fn fill(&mut self, zone: &'z Zone, name: &mut NameBuf<'q>) -> Result<bool, Full> {
        let ending = self.answer(zone, name)?;
        // Clients that want recursion cannot follow a referral. They get the answer of the delegated zone.
        if matches!(ending, Ending::Outside) || self.may_leave && matches!(ending, Ending::Referral { .. }) {
            // Local names may continue the answer section, so the caller adds the proofs for wildcards.
            return Ok(false);
        }
        self.authority(ending, name)?;
        additional::add_glue(self.message)?;
        additional::add(self.message);
        Ok(true)
    }

    /// The zone that answers the query: the closest one above the name. For DS at an apex it is the parent zone, if
    /// the node has it (RFC 4035 §3.1.4.1).
    pub(super) fn zone_of_question(&self, name: &NameBuf<'q>) -> Option<&'z Zone> {
        let zone = self.zone_of(name)?;
        if self.rtype == RecordType::DS && zone.origin().as_wire() == name.lower() {
            let above = self.zones.find(holder_of(name.lower(), self.rtype));
            return Some(self.if_seen(above, name).unwrap_or(zone));
        }
        Some(zone)
    }

    /// Whether the query is about a zone above this one, which others serve: a DS record is in the parent zone (RFC
    /// 4035 §3.1.4.1). Clients that validate need the parent's proof that this zone is not signed.
    fn is_about_parent(&self, zone: &Zone, name: &NameBuf<'q>) -> bool {
        self.rtype == RecordType::DS
            && self.may_leave
            && self.context.server.resolves == Resolves::Everything
            && name.lower().len() > 1
            && zone.origin().as_wire() == name.lower()
            && matches!(self.local_only_from(name), None | Some(0))
    }

    /// Where the local-only domain begins in a name, if it has one.
    fn local_only_from(&self, name: &NameBuf<'q>) -> Option<usize> {
        local_match(self.zones, self.state, self.context.server, name.lower(), self.rtype).only_from
    }

    /// The closest zone above a name.
    pub(super) fn zone_of(&self, name: &NameBuf<'q>) -> Option<&'z Zone> {
        self.if_seen(self.zones.find_by(name.lower(), name.labels()), name)
    }

    #[inline(always)]
    fn if_seen(&self, zone: Option<&'z Arc<Zone>>, name: &NameBuf<'q>) -> Option<&'z Zone> {
        let is_seen = |zone: &&Zone| !zone.is_hidden() || self.context.may_transfer && !zone.is_internal(name.lower());
        zone.map(|zone| &**zone).filter(is_seen)
    }

    /// The answer phase: looks up the name and the targets of its aliases, until there is an answer, a loop, or no zone
    /// for the next name.
    fn answer(&mut self, mut zone: &'z Zone, name: &mut NameBuf<'q>) -> Result<Ending<'z>, Full> {
        let mut aliases = [0_u16; MAX_HOPS];
        for hop in 0..=MAX_HOPS {
            let (alias_at, endless) = match self.step(zone, name, hop)? {
                NextStep::End(ending) => return Ok(ending),
                NextStep::Follow { alias_at, endless } => (alias_at, endless),
            };
            let Some(place) = aliases.get_mut(hop) else { break };
            *place = alias_at as u16;
            // If the name owns an alias of this chain already, there is a loop.
            if aliases[..=hop].iter().any(|&owner_at| self.message.has_name_at(owner_at.into(), name.lower())) {
                break;
            }
            // A chain that reaches the apex of its zone stays in the zone, even for DS.
            let stays = self.zone_of(name).is_some_and(|nearest| std::ptr::eq(nearest, zone));
            // The permission to edit another zone must not suffice to lead clients into a policy zone.
            if !stays && self.policy_zone_of(name).is_some() {
                break;
            }
            match if stays { Some(zone) } else { self.zone_of_question(name) } {
                Some(next) if endless && std::ptr::eq(next, zone) => break,
                Some(next) if self.state.is_unavailable(next) || !stays && self.is_withheld(next) => break,
                Some(next) => zone = next,
                None => return Ok(Ending::Outside),
            }
        }
        Ok(Ending::Alias)
    }

    /// One round: steps 3a to 3c of the algorithm.
    fn step(&mut self, zone: &'z Zone, name: &mut NameBuf<'q>, hop: usize) -> Result<NextStep<'z>, Full> {
        self.note(name, || StepSource::Zone(ZoneMatch::new(zone, name, self.rtype)));
        let found = lookup::find(zone, name, self.rtype);
        if hop == 0 && !self.any_class && !matches!(found, Found::Delegation { .. }) {
            self.message.authoritative = true;
        }
        match found {
            Found::Exact(node) => self.at_node(zone, node, name, None),
            Found::Wildcard { node, encloser } => self.at_node(zone, node, name, Some(encloser)),
            Found::Delegation { node, cut } => Ok(NextStep::End(Ending::Referral { zone, node, cut })),
            Found::Dname { node, owner } => self.substitute(zone, node, name, owner, hop),
            Found::Missing { encloser } => {
                if (name.lower().ends_with(b"\x04arpa\0") || self.context.server.local.devices.is_some())
                    && let Some(has_type) = self.answer_generated(zone, name)?
                {
                    let ending = if has_type { Ending::Answer(zone) } else { Ending::Denial { zone, encloser: None } };
                    return Ok(NextStep::End(ending));
                }
                self.message.rcode = OptRcode::NXDOMAIN;
                Ok(NextStep::End(Ending::Denial { zone, encloser: Some(encloser) }))
            }
        }
    }

    /// Answers with all signatures at a name that the cluster makes itself. Returns whether there are some.
    #[inline(never)]
    fn made_signatures(&mut self, zone: &Zone, node: NameEntry<'_>, name: &NameBuf<'_>) -> Result<bool, Full> {
        let made = node.rrsets().map(|rrset| (rrset.ttl, zone.made_signatures(node, rrset)));
        let made: Vec<_> = made.collect();
        let signatures = made.iter().flat_map(|(ttl, made)| made.iter().map(|rdata| (self.rtype, *ttl, &rdata[..])));
        self.message.push_records(Section::Answer, name.owner(), signatures)?;
        Ok(made.iter().any(|(_, made)| !made.is_empty()))
    }

    /// Answers from the data of the name, or of the wildcard below `encloser`.
    pub(super) fn at_node(
        &mut self,
        zone: &'z Zone,
        node: NameEntry<'z>,
        name: &mut NameBuf<'q>,
        encloser: Option<usize>,
    ) -> Result<NextStep<'z>, Full> {
        if self.rtype == RecordType::ANY {
            if self.any(zone, node, name)? {
                self.note_wildcard(zone, name, encloser);
                return Ok(NextStep::End(Ending::Answer(zone)));
            }
        } else if let Some(rrset) = node.get(self.rtype) {
            let source = FoundRrset::new(zone, node, rrset).with_ttl_at_most(self.max_ttl);
            self.message.push(Section::Answer, name.owner(), source)?;
            self.note_wildcard(zone, name, encloser);
            return Ok(NextStep::End(Ending::Answer(zone)));
        } else if self.rtype == RecordType::RRSIG && zone.signer().is_some() {
            if self.made_signatures(zone, node, name)? {
                self.note_wildcard(zone, name, encloser);
                return Ok(NextStep::End(Ending::Answer(zone)));
            }
        } else if !beside_cname(self.rtype)
            && let Some(cname) = node.get(RecordType::CNAME)
            && let Some(target) = cname.rdatas().next()
        {
            let alias_at = self.message.len();
            let source = FoundRrset::new(zone, node, cname).with_ttl_at_most(self.max_ttl);
            self.message.push(Section::Answer, name.owner(), source)?;
            self.note_wildcard(zone, name, encloser);
            name.set(target, self.message.rdata_of(alias_at));
            return Ok(NextStep::Follow { alias_at, endless: false });
        }
        if self.translated(Some(zone), node, name)? {
            return Ok(NextStep::End(Ending::Answer(zone)));
        }
        if matches!(self.rtype, RecordType::A | RecordType::AAAA)
            && node.get(RecordType::ALIAS).is_some()
            && self.fail_if_unresolved(zone, node)
        {
            return Ok(NextStep::End(Ending::Alias));
        }
        Ok(NextStep::End(Ending::Denial { zone, encloser }))
    }

    /// Answers with translated IPv4 addresses, if a name has no others and the client may need them (RFC 6147). Returns whether
    /// there are some. Clients that validate a signed zone get its proof.
    pub(super) fn translated(
        &mut self,
        zone: Option<&Zone>,
        node: NameEntry<'_>,
        name: &NameBuf<'_>,
    ) -> Result<bool, Full> {
        let is_wanted = self.rtype == RecordType::AAAA && self.may_leave;
        let Some(dns64) = self.context.server.dns64.as_ref().filter(|it| is_wanted && it.applies_to(name.lower()))
        else {
            return Ok(false);
        };
        let Some(ipv4) = node.get(RecordType::A) else { return Ok(false) };
        let is_signed =
            zone.is_some_and(|zone| zone.signer().is_some()) || node.signatures(RecordType::A).next().is_some();
        if self.message.signatures && is_signed {
            return Ok(false);
        }
        let octets = ipv4.rdatas().filter_map(|rdata| <[u8; 4]>::try_from(rdata).ok());
        let addresses: Vec<[u8; 16]> = octets.filter_map(|ip| Some(dns64.synthesize(ip.into())?.octets())).collect();
        // It lasts no longer than the denial that it replaces (§5.1.7).
        let ttl = ipv4.ttl.min(self.max_ttl).min(zone.map_or(u32::MAX, |zone| zone.soa().minimum.min(zone.soa().ttl)));
        let records = addresses.iter().map(|address| (RecordType::AAAA, ttl, &address[..]));
        self.message.push_records(Section::Answer, name.owner(), records)?;
        self.is_synthetic = !addresses.is_empty();
        Ok(self.is_synthetic)
    }

    /// Answers ANY with one RRset, the first that does not belong to DNSSEC, to keep the response small (RFC 8482
    /// §4.1). Returns whether there is one.
    fn any(&mut self, zone: &'z Zone, node: NameEntry<'z>, name: &NameBuf<'q>) -> Result<bool, Full> {
        let of_dnssec = |rtype| matches!(rtype, RecordType::RRSIG | RecordType::NSEC | RecordType::NSEC3);
        let ordinary = node.rrsets().find(|rrset| !of_dnssec(rrset.rtype));
        let Some(rrset) = ordinary.or(node.rrsets().next()) else { return Ok(false) };
        self.message.push(Section::Answer, name.owner(), FoundRrset::new(zone, node, rrset))?;
        Ok(true)
    }

    /// Notes that an answer was made from the wildcard below `encloser`, if any.
    fn note_wildcard(&mut self, zone: &'z Zone, name: &NameBuf<'q>, encloser: Option<usize>) {
        if let Some(encloser) = encloser.filter(|_| self.message.signatures) {
            self.wildcards.push((zone, *name, encloser));
        }
    }

    /// The name is below a DNAME: writes the DNAME and the CNAME made from it, and continues with the new name (RFC
    /// 6672 §3.2).
    fn substitute(
        &mut self,
        zone: &'z Zone,
        node: NameEntry<'z>,
        name: &mut NameBuf<'q>,
        owner: usize,
        hop: usize,
    ) -> Result<NextStep<'z>, Full> {
        let dname = node.get(RecordType::DNAME).expect("the lookup found a DNAME here");
        let target = dname.rdatas().next().expect("an RRset has a record");
        let dname_at = self.message.len();
        self.message.push(Section::Answer, name.written()[owner..].into(), FoundRrset::new(zone, node, dname))?;
        self.message.remember_target(dname_at, target);
        let alias = *name;
        if name.replace_suffix(owner, target).is_err() {
            self.message.rcode = OptRcode::YXDOMAIN;
            return Ok(NextStep::End(Ending::Alias));
        }
        let alias_at = self.message.len();
        let cname = (RecordType::CNAME, dname.ttl, name.written());
        self.message.push_records(Section::Answer, alias.owner(), [cname])?;
        if self.rtype == RecordType::CNAME {
            return Ok(NextStep::End(Ending::Alias));
        }
        // If the target is below the owner, each substitution makes the name longer. The end of the chain is useful to
        // a client only if it is near: BIND and Knot follow to it, and NSD does not follow at all.
        let grows = is_wire_at_or_below(&name.lower()[owner..], &alias.lower()[owner..]);
        let growth = name.lower().len().saturating_sub(alias.lower().len());
        let endless = grows && name.lower().len() + GROWTH_HOPS.saturating_sub(hop) * growth <= MAX_NAME;
        Ok(NextStep::Follow { alias_at, endless })
    }

    /// The authority phase.
    fn authority(&mut self, ending: Ending<'z>, name: &NameBuf<'q>) -> Result<(), Full> {
        match ending {
            Ending::Answer(_) | Ending::Outside | Ending::Alias => {}
            Ending::Referral { zone, node, cut } => self.refer(zone, node, &name.lower()[cut..])?,
            Ending::Denial { zone, encloser } => {
                self.deny(zone)?;
                denial::of_name_or_type(self.message, zone, name.lower(), encloser)?;
            }
        }
        self.prove_wildcards()?;
        if let Ending::Answer(zone) = ending {
            self.add_name_servers(zone);
        }
        Ok(())
    }

    /// Adds the proofs that no closer names exist than the wildcards in the answer (RFC 4035 §3.1.3.3).
    #[inline(always)]
    pub(super) fn prove_wildcards(&mut self) -> Result<(), Full> {
        while !self.wildcards.is_empty() {
            let (zone, name, encloser) = self.wildcards.remove(0);
            denial::of_closer_name(self.message, zone, name.lower(), encloser)?;
        }
        Ok(())
    }

    /// Adds the zone's name servers if there is room. They are omitted where they do not help: DNSKEY responses are
    /// large, responses to ANY stay small, and DS is about another zone.
    fn add_name_servers(&mut self, zone: &'z Zone) {
        let useless = matches!(self.rtype, RecordType::DNSKEY | RecordType::ANY | RecordType::DS) || self.any_class;
        if useless || self.message.minimal || self.message.is_small() {
            return;
        }
        if let Some(ns) = zone.apex().get(RecordType::NS) {
            let source = FoundRrset::new(zone, zone.apex(), ns);
            let _left_out = self.message.push(Section::Authority, zone.origin().as_wire().into(), source);
        }
    }

    /// Writes a referral. It is authoritative only if an alias came before it.
    fn refer(&mut self, zone: &'z Zone, node: NameEntry<'z>, cut: &[u8]) -> Result<(), Full> {
        if let Some(ns) = node.get(RecordType::NS) {
            self.message.push(Section::Authority, cut.into(), FoundRrset::new(zone, node, ns))?;
            match node.get(RecordType::DS).filter(|_| self.message.signatures) {
                Some(ds) if zone.signer().is_some() || node.signatures(RecordType::DS).next().is_some() => {
                    self.message.push(Section::Authority, cut.into(), FoundRrset::new(zone, node, ds))?;
                }
                // An unsigned DS proves nothing (RFC 4035 §3.1.4 is about signed zones).
                Some(_) => {}
                None => denial::of_name_or_type(self.message, zone, cut, None)?,
            }
        }
        Ok(())
    }

    /// Writes the SOA of a negative answer with the negative TTL (RFC 2308 §3, §5).
    pub(super) fn deny(&mut self, zone: &'z Zone) -> Result<(), Full> {
        if self.any_class {
            return Ok(());
        }
        let apex = zone.apex();
        let soa = apex.get(RecordType::SOA).expect("a zone is made with its SOA at the apex");
        let source = FoundRrset::new(zone, apex, soa).with_ttl_at_most(zone.soa().minimum.min(self.max_ttl));
        self.message.push(Section::Authority, zone.origin().as_wire().into(), source)
    }
}

/// Whether queries for this type are answered from the owner of a CNAME itself, because every signed CNAME has such
/// records (RFC 4035 §2.5, §3.2.3).
pub(super) fn beside_cname(rtype: RecordType) -> bool {
    matches!(rtype, RecordType::RRSIG | RecordType::NSEC)
}
