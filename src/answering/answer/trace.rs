//! The trace of a lookup. The lookup writes it as it goes, if its [`super::Context`] has one.

use grapevine_configuration::local::{LocalMatch, LocalSource};
use grapevine_dns::zone::{Name, NameEntry, RecordType, Zone};
use parking_lot::Mutex;

use super::lookup::{self, Found};
use super::name_buf::NameBuf;
use super::policy_rule::PolicyRule;

/// The steps of one query, in their order.
#[derive(Debug, Default)]
pub struct Trace(Mutex<Vec<TraceStep>>);

/// One step of a lookup, for the name in the question or for the target of a CNAME.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceStep {
    /// The name.
    pub name: Name,
    /// The source that was consulted, with its result.
    pub source: StepSource,
}

/// A source of answers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepSource {
    /// One of the node's zones.
    Zone(ZoneMatch),
    /// One of them that gives this client no answer: it is a policy zone, has expired, or cannot be signed.
    ClosedZone(Name),
    /// One of them that is private, and that no rule allows this client to query.
    PrivateZone(Name),
    /// Local records, with their owner.
    Local(LocalSource, Name),
    /// This local-only domain.
    LocalOnly(Name),
    /// A name in the node's zones has the address of this reverse name.
    ZoneAddress,
    /// A rule of a policy zone. Upstreams answer if it allows the name.
    Rule(PolicyRule),
    /// The resolver.
    Resolver {
        /// Whether blocking is paused for the client.
        is_paused: bool,
    },
    /// None: the node does not resolve names for the client.
    Refused,
}

/// The result of looking up a name in a zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZoneMatch {
    /// The zone.
    pub zone: Name,
    /// The records that match.
    pub found: Match,
    /// Whether there are records of the type.
    pub has_type: bool,
    /// The target, if the records are a CNAME.
    pub alias: Option<Name>,
}

/// The records that match a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Match {
    /// The name exists.
    Exact,
    /// The name does not exist, and this wildcard answers for it.
    Wildcard(Name),
    /// The name is delegated to other servers, at this name.
    Delegation(Name),
    /// The name is below the owner of this DNAME.
    Dname(Name),
    /// The name does not exist. This is the closest name above it that does.
    Missing(Name),
}

impl Trace {
    #[cold]
    pub(super) fn note(&self, name: &NameBuf<'_>, source: StepSource) {
        let step = TraceStep { name: Name::from_valid_wire(name.lower()), source };
        self.0.lock().push(step);
    }

    /// The steps so far.
    pub fn into_steps(self) -> Vec<TraceStep> {
        self.0.into_inner()
    }
}

impl StepSource {
    /// The local rule that decides about a name in wire form.
    pub(super) fn of_local(found: &LocalMatch<'_>, name: &[u8]) -> StepSource {
        match found.records {
            Some((source, entry)) => StepSource::Local(source, entry.name()),
            None => StepSource::LocalOnly(Name::from_valid_wire(&name[found.only_from.unwrap_or(0)..])),
        }
    }
}

impl ZoneMatch {
    /// Looks up a name at or below the zone's origin.
    #[cold]
    pub(super) fn new(zone: &Zone, name: &NameBuf<'_>, rtype: RecordType) -> ZoneMatch {
        let part = |start: usize| Name::from_valid_wire(&name.lower()[start..]);
        let (found, node) = match lookup::find(zone, name, rtype) {
            Found::Exact(node) => (Match::Exact, Some(node)),
            Found::Wildcard { node, .. } => (Match::Wildcard(node.name()), Some(node)),
            Found::Delegation { cut, .. } => (Match::Delegation(part(cut)), None),
            Found::Dname { owner, .. } => (Match::Dname(part(owner)), None),
            Found::Missing { encloser } => (Match::Missing(part(encloser)), None),
        };
        let has_type = node.is_some_and(|node| node.get(rtype).is_some());
        let target = |node: NameEntry<'_>| Name::from_wire(node.get(RecordType::CNAME)?.rdatas().next()?).ok();
        ZoneMatch { zone: zone.origin().clone(), found, has_type, alias: node.filter(|_| !has_type).and_then(target) }
    }
}
