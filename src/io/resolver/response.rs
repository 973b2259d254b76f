//! Answers of upstreams, kept as they are sent: a response to a client is a copy with other TTLs.

mod modified;

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use domain::base::iana::{Class, ExtendedErrorCode, OptionCode, Rcode, Rtype};
use domain::base::rdata::UnknownRecordData;
use domain::base::{Message, MessageBuilder, Name, Ttl};
use domain::rdata::AllRecordData;
use grapevine_answering::answer::{BlockedReply, Deferred, OwnPart, holder_of, padding};
use grapevine_answering::querylog::{AnswerSource, Modification};
use grapevine_answering::resolution::{CachedAnswer, SharedAnswer};
use grapevine_dns::zone::{Name as ZoneName, RecordType};
use tokio::time::Instant;

use super::addresses::Addresses;
use super::chain::AliasChain;
use super::local::deny;
use super::message_records::{addresses, answer_to, is_answer, records};
use super::private_address::private_address;
use super::reason::Reason;
use super::settings::{MAX_TTL, ResolverSettings};
use super::upstream_reply::UpstreamReply;
use super::use_limit::UseLimit;
use super::wire_answer::{
    ADDITIONAL, ANSWERS, FLAGS, MessagePart, OPTION_HEADER, WireAnswer, add_option, join, own_records,
};

/// The longest time for which the absence of a name or of data is remembered (RFC 2308 §5 recommends one to three hours).
pub(super) const MAX_ABSENCE: Duration = Duration::from_hours(1);
/// How long a failure is remembered, so that repeated queries do not overload the upstreams (RFC 9520 §3.2).
const FAILURE_TTL: Duration = Duration::from_secs(5);
/// How long an answer is used with a TTL of 0. Upstreams have caches that count whole seconds too: if they are queried
/// earlier, they repeat the old answer.
const LAST_SECOND: Duration = Duration::from_secs(1);
/// How long an answer is still used after that, while it is renewed.
const RENEWAL: Duration = Duration::from_secs(1);
/// Answers that are valid for a shorter time are not used beyond it.
const MIN_RENEWED: Duration = Duration::from_secs(10);
/// The TTL of stale records (RFC 8767 §5).
const STALE_TTL: u32 = 30;

/// How long clients remember that a name has no address because it has a private one. A user may be about to permit it.
const PRIVATE_TTL: Ttl = Ttl::from_secs(60);
/// The TTL of negative answers about local names.
const LOCAL_TTL: Ttl = Ttl::from_secs(grapevine_configuration::local::DEFAULT_TTL);

/// The length of an extended error without text (RFC 8914 §2).
const ERROR_OPTION: usize = OPTION_HEADER + 2;
/// The flags TC, AD and CD, each in its byte.
pub(super) const TRUNCATED: u8 = 0x02;
const AUTHENTIC: u8 = 0x20;
const CHECKING_DISABLED: u8 = 0x10;

/// The upstream of a member's answer in the query log. Members do not report which one they have used.
static OTHER_NODE: LazyLock<Arc<str>> = LazyLock::new(|| "via cluster".into());

/// The answer to a query, or the failure to get one.
#[derive(Clone, Debug)]
pub struct Answer {
    /// For clients that want DNSSEC records.
    full: WireAnswer,
    /// For other clients, if it differs.
    plain: Option<WireAnswer>,
    received: Instant,
    /// The upstream that has given it.
    upstream: Option<Arc<str>>,
    /// How long it is used after it was received.
    lifetime: Duration,
    /// Set if it is used beyond its lifetime.
    stale_until: Option<Instant>,
    is_authentic: bool,
    /// It is never used beyond the expiration of a signature.
    limit: UseLimit,
    error: Option<Reason>,
    /// Why it differs from the upstream's answer.
    pub(super) modification: Option<Modification>,
    /// The targets of the aliases in it, in wire form and lower case.
    targets: Vec<Box<[u8]>>,
    /// The index of the first target that is a query of its own, because other upstreams are responsible for it, or
    /// because there is no answer about it here.
    next: Option<usize>,
}

/// A part of an answer that comes from several sources.
#[derive(Clone, Debug)]
pub struct AnswerPart {
    /// The answer of one source.
    pub answer: Arc<Answer>,
    /// The index of the alias behind which the next part begins. Without it, the whole answer counts.
    pub until: Option<usize>,
}

impl Answer {
    /// The answer in an upstream's reply. `None` if that is malformed.
    pub(super) fn new(reply: &UpstreamReply, name: &[u8]) -> Option<Answer> {
        let upstream = Some(Arc::clone(&reply.upstream));
        if let Some(fault) = &reply.rejection {
            return Some(Answer::unreachable_because(Some(format!("the upstream resolver: {fault}"))));
        }
        if let Some((_, error)) = &reply.invalid {
            return Some(Answer { upstream, ..Answer::failure(Rcode::SERVFAIL, error.clone()) });
        }
        let is_authentic = reply.is_authentic;
        if let Some(addresses) = Addresses::read(&reply.message, name) {
            let answer = Answer::made_here(addresses.answer(name), addresses.ttl().min(MAX_TTL));
            return Some(Answer { is_authentic, limit: reply.limit, upstream, ..answer });
        }
        let answer = Answer::read(reply.message.for_slice(), name)?;
        let limit = reply.limit.with_signatures(answer.full.parsed(), Duration::ZERO);
        Some(Answer { is_authentic, limit, error: Reason::of_upstream(&reply.message), upstream, ..answer })
    }

    /// The answer of another member.
    pub(super) fn from_member(shared: &SharedAnswer, name: &[u8]) -> Option<Answer> {
        let message = Message::from_slice(&shared.message).ok()?;
        let (age, answer) = (Duration::from_millis(shared.age_ms), Answer::read(message, name)?);
        let (received, upstream) = (Instant::now().checked_sub(age)?, Some(Arc::clone(&OTHER_NODE)));
        // The member's clock can be behind, so any expired signature counts if it has validated the answer.
        let limit =
            answer.limit.with_signatures(answer.full.parsed(), if shared.is_authentic { Duration::MAX } else { age });
        let answer = Answer { received, upstream, limit, is_authentic: shared.is_authentic, ..answer };
        (!answer.limit.has_ended(Instant::now())).then_some(answer)
    }

    /// The answer for another member. Failures, stale and provisional answers are not shared, nor those that this node has replaced: the
    /// other member tells its clients the reason.
    pub(super) fn share(&self) -> Option<SharedAnswer> {
        if self.is_failure() || self.stale_until.is_some() || self.is_withheld() || self.limit.is_provisional {
            return None;
        }
        let age_ms = self.received.elapsed().as_millis().try_into().unwrap_or(u64::MAX);
        Some(SharedAnswer { message: self.full.message.clone(), age_ms, is_authentic: self.is_authentic })
    }

    /// The answer in a message, for tests of other modules.
    #[cfg(test)]
    pub(crate) fn received(message: &Message<[u8]>, name: &[u8], is_elsewhere: impl Fn(&[u8]) -> bool) -> Arc<Answer> {
        Arc::new(Answer::read(message, name).expect("it is well-formed").until(is_elsewhere))
    }

    /// The answer in a message about this name. `None` if that is malformed.
    pub(super) fn read(message: &Message<[u8]>, name: &[u8]) -> Option<Answer> {
        let asked = message.sole_question().ok()?.qtype();
        let is_extra = |rtype: Rtype| is_for_dnssec(rtype) && !matches!(asked, Rtype::ANY) && rtype != asked;
        let chain = AliasChain::read(message, name)?;
        let plain = if chain.rtypes().any(is_extra) { Some(chain.message(|rtype| !is_extra(rtype))?) } else { None };
        let full = chain.message(|_| true)?;
        let lifetime = lifetime(full.parsed()?)?;
        let targets: Vec<Box<[u8]>> = chain.targets().map(|target| target.to_ascii_lowercase().into()).collect();
        let next = targets.len().checked_sub(1).filter(|_| !chain.is_complete);
        Some(Answer { plain, targets, next, ..Answer::made_here(full, lifetime) })
    }

    /// Where the answer to a query that came at `asked` is from. Without a time, it was in the cache.
    pub fn source(&self, asked: Option<Instant>) -> AnswerSource {
        if let Some(modification) = &self.modification {
            return modification.source();
        }
        let reason = self.error.as_ref().filter(|_| self.is_failure()).map(|error| &error.text);
        match (reason, &self.upstream) {
            _ if self.stale_until.is_some() => Modification::Stale.source(),
            _ if self.upstream.is_some() && self.error.as_ref().is_some_and(Reason::is_filter) => {
                Modification::UpstreamFilter.source()
            }
            (Some(reason), _) if !reason.is_empty() => AnswerSource::Explained((&**reason).into()),
            (_, Some(upstream)) if asked.is_some_and(|asked| asked <= self.received) => {
                AnswerSource::Upstream(Arc::clone(upstream))
            }
            _ => AnswerSource::Cache,
        }
    }

    /// The answer as text. `None` if it was made without a question.
    pub(super) fn describe(&self) -> Option<CachedAnswer> {
        let mut message = self.full.message.clone();
        let now = Instant::now();
        self.full.set_ttls(&mut message, self.full.records, |ttl| self.ttl(ttl, now));
        let message = Message::from_octets(message).ok()?;
        let question = message.sole_question().ok()?;
        let message = message.for_slice();
        let sections = records(message.answer().ok()?).chain(records(message.authority().ok()?));
        let lifetime = self.lifetime.saturating_sub(self.received.elapsed());
        Some(CachedAnswer {
            name: format!("{}.", question.qname()),
            rtype: question.qtype().to_string(),
            rcode: message.header().rcode().to_string(),
            remaining_s: lifetime.as_secs(),
            records: sections.flatten().map(|record| record.to_string()).collect(),
        })
    }

    /// An answer that was made here.
    pub(super) fn local(message: Message<Vec<u8>>) -> Option<Answer> {
        let lifetime = lifetime(message.for_slice())?;
        Some(Answer::made_here(WireAnswer::new(message, Vec::new())?, lifetime))
    }

    fn made_here(full: WireAnswer, lifetime: Duration) -> Answer {
        Answer {
            full,
            plain: None,
            received: Instant::now(),
            upstream: None,
            lifetime,
            stale_until: None,
            is_authentic: false,
            limit: UseLimit::default(),
            error: None,
            modification: None,
            targets: Vec::new(),
            next: None,
        }
    }

    /// The part of an answer that is in the node's zones.
    pub fn own(part: OwnPart) -> Answer {
        let answer = Message::from_octets(part.message).ok().and_then(Answer::local);
        let answer = answer.unwrap_or_else(Answer::unreachable);
        // Of the node's zones, only one that has expired has no answer.
        let error = answer.is_failure().then(|| ExtendedErrorCode::INVALID_DATA.into());
        Answer { error, ..answer }
    }

    /// No data for a while, because clients must not get this address.
    pub(super) fn without_private(name: &ZoneName, rtype: u16, address: IpAddr) -> Answer {
        let answer = Answer::negative(name.as_wire(), rtype, Rcode::NOERROR, PRIVATE_TTL);
        let text = format!(
            "{name} has the private address {address}, and resolver.no-rebinding is set; `grapevine settings add \
             resolver.private-domains {name}` permits it"
        );
        let error = Some(Reason::new(ExtendedErrorCode::FILTERED, text));
        Answer { error, modification: Some(Modification::Rebinding), ..answer }
    }

    /// NODATA for a local name in wire form.
    pub fn local_without_type(name: &[u8], rtype: RecordType) -> Answer {
        Answer::negative(name, rtype.0, Rcode::NOERROR, LOCAL_TTL).modified_by(Modification::LocalName)
    }

    /// NXDOMAIN for the name of a question.
    pub fn no_name(question: &Deferred) -> Answer {
        Answer::negative(&question.name, question.rtype.0, Rcode::NXDOMAIN, LOCAL_TTL)
    }

    /// A negative answer with this response code. `name` is in wire form.
    pub(super) fn negative(name: &[u8], rtype: u16, rcode: Rcode, ttl: Ttl) -> Answer {
        let message = Name::from_octets(name).ok().and_then(|name| answer_to((name, Rtype::from_int(rtype))));
        let message = message.and_then(|message| deny(message, holder_of(name, RecordType(rtype)), rcode, ttl));
        message.and_then(Answer::local).unwrap_or_else(Answer::unreachable)
    }

    /// Whether the answer is NXDOMAIN, or REFUSED for lack of an upstream.
    pub fn denies_name(&self) -> bool {
        [Rcode::NXDOMAIN, Rcode::REFUSED].contains(&self.full.rcode())
    }

    /// Whether the answer's additional section has an address.
    pub(super) fn has_address(&self, address: IpAddr) -> bool {
        self.full.parsed().and_then(|it| it.additional().ok()).into_iter().flat_map(addresses).any(|it| it == address)
    }

    /// The first private address in it, if the whole answer counts.
    pub(super) fn private_address(&self, settings: &ResolverSettings) -> Option<IpAddr> {
        private_address(self.full.parsed().filter(|_| self.next.is_none())?, settings)
    }

    /// No upstream has answered.
    pub fn unreachable() -> Answer {
        Answer::failure(Rcode::SERVFAIL, ExtendedErrorCode::NO_REACHABLE_AUTHORITY.into())
    }

    /// The same with the problem as text, if it is known.
    pub(super) fn unreachable_because(problem: Option<String>) -> Answer {
        let reason = Reason::new(ExtendedErrorCode::NO_REACHABLE_AUTHORITY, problem.unwrap_or_default());
        Answer::failure(Rcode::SERVFAIL, reason)
    }

    /// There is no upstream for the name.
    pub(super) fn refused() -> Answer {
        Answer::failure(Rcode::REFUSED, ExtendedErrorCode::NOT_AUTHORITATIVE.into())
    }

    /// The aliases do not end.
    pub fn endless() -> Answer {
        let text = "the aliases form a loop, or are too many".into();
        Answer::failure(Rcode::SERVFAIL, Reason { code: ExtendedErrorCode::OTHER, text })
    }

    /// A failure that is remembered for a while.
    fn failure(rcode: Rcode, error: Reason) -> Answer {
        let mut message = MessageBuilder::new_vec();
        message.header_mut().set_rcode(rcode);
        let message = WireAnswer::new(message.into_message(), Vec::new());
        let message = message.expect("there is no record that could be malformed");
        Answer { error: Some(error), ..Answer::made_here(message, FAILURE_TTL) }
    }

    /// The response for an answer that leads through an alias that a policy zone blocks.
    pub fn blocked(zone: &ZoneName, reply: BlockedReply, question: &Deferred) -> Answer {
        let ttl = Ttl::from_secs(BlockedReply::MAX_TTL);
        let answer = match reply.address(question.rtype) {
            Some(address) => replacement(question, ttl, &address).unwrap_or_else(Answer::unreachable),
            None => Answer::negative(&question.name, question.rtype.0, reply.rcode().rcode(), ttl),
        };
        Answer { error: Some(Reason::new(ExtendedErrorCode::BLOCKED, zone.to_string())), ..answer }
    }

    /// One answer from parts. Only the last one is complete.
    pub fn joined(parts: &[AnswerPart], question: &Deferred) -> Answer {
        let Some(last) = parts.last() else { return Answer::unreachable() };
        let now = Instant::now();
        let messages: Option<Vec<_>> = parts.iter().map(|part| part.message(question, now)).collect();
        let joined = messages.and_then(|messages| {
            let name = Name::from_octets(&*question.name).ok()?;
            let parts = messages.iter();
            let parts: Vec<_> = parts
                .map(|(message, answers)| MessagePart { message: message.for_slice(), answers: *answers })
                .collect();
            Answer::local(join((name, Rtype::from_int(question.rtype.0)), &parts)?)
        });
        Answer {
            is_authentic: parts.iter().all(|part| part.answer.is_authentic),
            error: last.answer.error.clone(),
            ..joined.unwrap_or_else(Answer::unreachable)
        }
    }

    /// The targets of the aliases in it, in wire form and lower case.
    pub fn targets(&self) -> impl Iterator<Item = &[u8]> {
        self.targets.iter().map(|target| &**target)
    }

    /// The index of the first target that is a query of its own for the resolver.
    pub fn next(&self) -> Option<usize> {
        self.next
    }

    /// The same answer, if it is not used from the first target on that another source is responsible for.
    pub(super) fn until(self, is_elsewhere: impl Fn(&[u8]) -> bool) -> Answer {
        let next = self.targets().position(is_elsewhere).or(self.next);
        Answer { next, ..self }
    }

    /// The same answer for use beyond its lifetime, or a failure if a signature has expired meanwhile.
    pub(super) fn stale(&self, time: Duration) -> Answer {
        if self.limit.has_ended(Instant::now()) {
            return Answer::unreachable();
        }
        let (stale_until, error) = (Some(Instant::now() + time), Some(ExtendedErrorCode::STALE_ANSWER.into()));
        Answer { stale_until, error, ..self.clone() }
    }

    /// Whether the answer can be used without querying an upstream.
    pub(super) fn is_fresh(&self, now: Instant) -> bool {
        now < self.end() && !self.limit.has_ended(now)
    }

    /// Whether the answer has just expired. It can be used if it is renewed at the same time, so that no client has to wait.
    pub(super) fn is_renewable(&self, now: Instant) -> bool {
        let may_be_used = self.stale_until.is_none() && self.lifetime >= MIN_RENEWED;
        may_be_used && (self.end()..self.end() + RENEWAL).contains(&now) && !self.limit.has_ended(now)
    }

    /// The moment at which its TTL ends.
    fn end(&self) -> Instant {
        // A TTL of 0 from the start forbids any further use (RFC 1035 §3.2.1).
        let last_second = if self.lifetime.is_zero() { Duration::ZERO } else { LAST_SECOND };
        self.stale_until.unwrap_or(self.received + self.lifetime + last_second)
    }

    /// Whether the answer's lifetime has ended less than this time ago, and its signatures are still valid.
    pub(super) fn is_within(&self, time: Duration) -> bool {
        self.received.elapsed() < self.lifetime + time && !self.limit.has_ended(Instant::now())
    }

    /// Whether there is no answer.
    pub(super) fn is_failure(&self) -> bool {
        !is_answer(self.full.rcode())
    }

    /// Its approximate size in memory.
    pub(super) fn size(&self) -> usize {
        let targets: usize = self.targets.iter().map(|target| size_of_val(target) + target.len()).sum();
        size_of::<Answer>() + self.full.size() + self.plain.as_ref().map_or(0, WireAnswer::size) + targets
    }

    /// Completes a response with an answer. Before, it has the part from the node's zones: the question, the aliases that
    /// lead from there to the answer, and the OPT record if the client sent one.
    pub fn complete(&self, response: &mut Vec<u8>, question: &Deferred) {
        let Some((start, end)) = own_records(response) else { return };
        let (wire, now, has_aliases) = (self.wire(question), Instant::now(), end > start);
        let joined = if has_aliases { self.after(response, question, now).unwrap_or_default() } else { Vec::new() };
        // Names in the records refer to the question, which is at the same place in both messages.
        let (message, records) = if has_aliases { (&joined, start) } else { (&wire.message, wire.records) };
        let added = message.get(records..).unwrap_or_default();
        let has_opt = end < response.len();
        let length = response.len() - (end - start) + added.len() + if has_opt { ERROR_OPTION } else { 0 };
        if length <= question.limit && !message.is_empty() {
            response[ANSWERS..ADDITIONAL].copy_from_slice(&message[ANSWERS..ADDITIONAL]);
            response.splice(start..end, added.iter().copied());
            response[ADDITIONAL + 1] += message[ADDITIONAL + 1];
            if !has_aliases {
                wire.set_ttls(response, start, |ttl| self.ttl(ttl, now).min(question.max_ttl));
            }
        } else {
            response[ANSWERS..ADDITIONAL].fill(0);
            response.drain(start..end);
            response[FLAGS] |= TRUNCATED;
        }
        let wants_authentic = question.dnssec || question.wants_authentic;
        response[FLAGS + 1] |= wire.rcode().to_int()
            | if self.is_authentic && wants_authentic && !has_aliases { AUTHENTIC } else { 0 }
            | if question.checking_disabled { CHECKING_DISABLED } else { 0 };
        if has_opt {
            if let Some(Reason { code, text }) = &self.error {
                let has_room = response.len() + ERROR_OPTION + text.len() <= question.limit;
                let text = text.as_bytes().get(..text.len() * usize::from(has_room)).unwrap_or_default();
                add_option(response, OptionCode::EXTENDED_ERROR, &[&code.to_int().to_be_bytes(), text].concat());
            }
            if question.is_padded
                && let Some(length) = padding(response.len(), question.limit)
            {
                add_option(response, OptionCode::PADDING, &vec![0; length]);
            }
        }
    }

    /// The message for the client.
    fn wire(&self, question: &Deferred) -> &WireAnswer {
        self.plain.as_ref().filter(|_| !question.dnssec).unwrap_or(&self.full)
    }

    /// The message for the client, with the TTLs of this moment.
    fn present(&self, question: &Deferred, now: Instant) -> Option<Message<Vec<u8>>> {
        let wire = self.wire(question);
        let mut message = wire.message.clone();
        wire.set_ttls(&mut message, wire.records, |ttl| self.ttl(ttl, now).min(question.max_ttl));
        Message::from_octets(message).ok()
    }

    /// The response with the answer's records after its own.
    fn after(&self, response: &[u8], question: &Deferred, now: Instant) -> Option<Vec<u8>> {
        let (own, found) = (Message::from_slice(response).ok()?, self.present(question, now)?);
        let parts = [own, found.for_slice()].map(|message| MessagePart { message, answers: usize::MAX });
        Some(join(own.sole_question().ok()?, &parts)?.into_octets())
    }

    /// The TTL of a record at this moment.
    fn ttl(&self, original: u32, now: Instant) -> u32 {
        if self.stale_until.is_some() {
            return STALE_TTL.min(self.limit.remaining_s());
        }
        let age = now.duration_since(self.received).as_secs().try_into().unwrap_or(u32::MAX);
        let most = if self.full.has_answers() { MAX_TTL } else { MAX_ABSENCE };
        original.min(most.as_secs() as u32).saturating_sub(age)
    }
}

impl AnswerPart {
    /// Its message for the client, and the number of answers that count.
    fn message(&self, question: &Deferred, now: Instant) -> Option<(Message<Vec<u8>>, usize)> {
        let before_target = |index: usize| self.answer.wire(question).before_targets.get(index).copied();
        let answers = self.until.and_then(before_target).map_or(usize::MAX, usize::from);
        Some((self.answer.present(question, now)?, answers))
    }
}

/// An answer with this address for the name of the question.
fn replacement(question: &Deferred, ttl: Ttl, address: &[u8]) -> Option<Answer> {
    let mut message = MessageBuilder::new_vec().answer();
    let rdata = UnknownRecordData::from_octets(Rtype::from_int(question.rtype.0), address).ok()?;
    message.push((Name::from_octets(&*question.name).ok()?, Class::IN, ttl, rdata)).ok()?;
    Answer::local(message.into_message())
}

/// Whether only clients that want DNSSEC records get records of this type, unless they ask for it (RFC 4035 §3.2.1).
fn is_for_dnssec(rtype: Rtype) -> bool {
    matches!(rtype, Rtype::RRSIG | Rtype::NSEC | Rtype::NSEC3)
}

/// How long an answer may be used: the shortest TTL, for a negative answer at most the minimum of the SOA (RFC 2308 §5).
fn lifetime(message: &Message<[u8]>) -> Option<Duration> {
    if !is_answer(message.header().rcode()) {
        return Some(FAILURE_TTL);
    }
    let sections = records(message.answer().ok()?).chain(records(message.authority().ok()?));
    let seconds = sections.flatten().map(|record| match record.data() {
        AllRecordData::Soa(soa) => record.ttl().min(soa.minimum()).as_secs(),
        _ => record.ttl().as_secs(),
    });
    // Without any record nothing says how long it is valid (RFC 2308 §5).
    let most = if message.header_counts().ancount() > 0 { MAX_TTL } else { MAX_ABSENCE };
    Some(Duration::from_secs(seconds.min().unwrap_or(0).into()).min(most))
}
