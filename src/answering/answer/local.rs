//! Answers from local names. [`grapevine_configuration::local`] finds their rules.

use domain::base::iana::OptRcode;
use grapevine_configuration::cluster_state::{ClusterSnapshot, ClusterState};
use grapevine_configuration::local::{DEFAULT_TTL, LocalMatch, LocalSource, NameRefusal, has_addresses};
use grapevine_configuration::migration::closer_imported_name;
use grapevine_dns::zone::{Name, NameEntry, RecordType, Zone, ZoneSet, wire_parent};
use smallvec::SmallVec;

use super::interface::Server;
use super::message::{Full, Section};
use super::name_buf::NameBuf;
use super::policy;
use super::resolve::{MAX_HOPS, Resolution, beside_cname};
use super::trace::{Match, StepSource, ZoneMatch};

/// The SOA rdata of negative answers, without its first and its last field (RFC 6303 §3).
const SOA_MIDDLE: &[u8] = b"\x06nobody\x07invalid\0\0\0\0\x01\0\0\x0e\x10\0\0\x04\xb0\0\x09\x3a\x80";

/// The SOA rdata of a negative answer that comes from no zone. `mname` is in wire form.
pub fn denial_soa(mname: &[u8], ttl: u32) -> SmallVec<u8, 64> {
    mname.iter().chain(SOA_MIDDLE).copied().chain(ttl.to_be_bytes()).collect()
}

/// The name whose zone has the records of a type: a DS record is in the zone above its owner (RFC 4035 §3.1.4.1).
pub fn holder_of(name: &[u8], rtype: RecordType) -> &[u8] {
    wire_parent(name).filter(|_| rtype == RecordType::DS).unwrap_or(name)
}

/// The local rules for a name in wire form and lower case.
pub fn local_match<'a>(
    zones: &'a ZoneSet,
    state: &'a ClusterState,
    server: &'a Server,
    name: &[u8],
    rtype: RecordType,
) -> LocalMatch<'a> {
    let mut found = state.configuration().local().find(&server.local, zones.view(), name, rtype);
    if found.records.take_if(|records| is_displaced_device(zones, state, server, *records)).is_some() {
        found.exists = false;
    }
    let policy_entry = |origin: &[u8]| policy::trigger(zones.get(server.policies.configured(origin)?)?, name);
    match closer_imported_name(policy_entry, name, rtype, &found) {
        Some(entry) => LocalMatch { records: Some((LocalSource::Imported, entry)), exists: true, ..found },
        None => found,
    }
}

/// Why a device cannot have a name. `server` has no device names. Only a name that a user gave overrides a local wildcard or
/// a route: any DHCP client could otherwise take over a server's name.
pub fn device_name_obstacle(
    zones: &ClusterSnapshot,
    server: &Server,
    name: &Name,
    is_given: bool,
) -> Option<NameRefusal> {
    let zone = zones.find(name.as_wire()).filter(|zone| !zone.is_hidden());
    let found =
        zone.map(|zone| (zone, ZoneMatch::new(zone, &NameBuf::of_question(name.as_wire()), RecordType::A).found));
    match found {
        Some((zone, Match::Missing(_))) => zone.is_served_signed().then_some(NameRefusal::SignedZone),
        None if !is_given && server.local.is_routed(name.as_wire()) => Some(NameRefusal::Routed),
        Some((_, Match::Delegation(_))) if !is_given => Some(NameRefusal::Routed),
        None | Some((_, Match::Delegation(_))) => {
            let (_, entry) = local_match(zones, zones.state(), server, name.as_wire(), RecordType::A).records?;
            (has_addresses(entry) && !(is_given && entry.name().is_wildcard())).then_some(NameRefusal::Written)
        }
        Some(_) => Some(NameRefusal::Written),
    }
}

/// Whether the records are the PTR of a device whose name has other records in the client's view.
fn is_displaced_device(
    zones: &ZoneSet,
    state: &ClusterState,
    server: &Server,
    (source, entry): (LocalSource, NameEntry<'_>),
) -> bool {
    let is_taken = |target: &[u8]| {
        let zone = zones.find(target).filter(|zone| !zone.is_hidden());
        match zone.map(|zone| ZoneMatch::new(zone, &NameBuf::of_question(target), RecordType::A).found) {
            Some(Match::Missing(_)) => false,
            None | Some(Match::Delegation(_)) => {
                let found = state.configuration().local().find(&server.local, zones.view(), target, RecordType::A);
                found.records.is_none_or(|(source, _)| source != LocalSource::Device)
            }
            Some(_) => true,
        }
    };
    source == LocalSource::Device
        && zones.view().is_some()
        && entry.get(RecordType::PTR).is_some_and(|ptr| ptr.rdatas().any(is_taken))
}

impl<'a, 'z: 'q, 'q> Resolution<'a, 'z, 'q> {
    /// Whether the client gets local names. Neither an upstream nor the RD bit is needed.
    pub(super) fn sees_local_names(&self) -> bool {
        let context = self.context;
        self.may_leave || !self.any_class && (context.may_resolve || context.server.local.allows(context.client))
    }

    /// Answers a name outside the node's zones from local names, and follows their CNAMEs. Returns whether the answer is complete.
    /// Otherwise `name` is left to resolve.
    #[inline(never)]
    pub(super) fn answer_locally(&mut self, name: &mut NameBuf<'q>) -> Result<bool, Full> {
        let mut aliases = SmallVec::<usize, MAX_HOPS>::new();
        while self.sees_local_names() {
            let found = local_match(self.zones, self.state, self.context.server, name.lower(), self.rtype);
            // Without a resolver, a local name has no other types.
            if !found.decides(self.rtype) && (self.may_leave || self.context.may_resolve || found.records.is_none()) {
                break;
            }
            if aliases.len() == MAX_HOPS || aliases.iter().any(|at| self.message.has_name_at(*at, name.lower())) {
                self.message.rcode = OptRcode::SERVFAIL;
                return Ok(true);
            }
            self.note(name, || StepSource::of_local(&found, name.lower()));
            self.message.authoritative = true;
            let entry = found.records.map(|(_, entry)| entry);
            if entry.map_or(Ok(false), |entry| self.local_records(entry, name))? {
                return Ok(true);
            }
            let cname = entry.and_then(|entry| entry.get(RecordType::CNAME)).filter(|_| !beside_cname(self.rtype));
            let Some((ttl, target)) = cname.and_then(|cname| Some((cname.ttl, cname.rdatas().next()?))) else {
                return self.deny_locally(&found, name).map(|()| true);
            };
            aliases.push(self.message.len());
            self.message.push_records(Section::Answer, name.owner(), [(RecordType::CNAME, ttl, target)])?;
            *name = NameBuf::copied(target);
            match self.zone_of_question(name) {
                Some(zone) if self.is_withheld(zone) => return Ok(true),
                Some(zone) if self.state.is_unavailable(zone) => {
                    self.message.rcode = OptRcode::SERVFAIL;
                    return Ok(true);
                }
                Some(zone) if self.policy_zone_of(name).is_some() || self.fill(zone, name)? => return Ok(true),
                _ => {}
            }
        }
        Ok(!aliases.is_empty() && !self.may_leave)
    }

    /// Answers a name that one of the node's zones lacks with a device's records or a generated PTR record. Returns whether there
    /// are some of the type, or `None` if the name has none at all.
    #[cold]
    pub(super) fn answer_generated(&mut self, zone: &Zone, name: &NameBuf<'q>) -> Result<Option<bool>, Full> {
        let is_seen = self.sees_local_names() && !zone.is_served_signed();
        let found =
            self.state.configuration().local().generated(&self.context.server.local, self.zones.view(), name.lower());
        let own =
            || zone.overlay()?.get(Name::from_valid_wire(name.lower()).in_view(self.zones.view()).ok()?.as_wire());
        let is_hidden = || own().is_some_and(|own| own.get(RecordType::HIDE).is_some());
        let is_displaced = |records| is_displaced_device(self.zones, self.state, self.context.server, records);
        let Some((source, entry)) = found.filter(|records| is_seen && !is_hidden() && !is_displaced(*records)) else {
            return Ok(None);
        };
        self.note(name, || StepSource::Local(source, entry.name()));
        self.local_records(entry, name).map(Some)
    }

    /// Writes the records of the queried type. Returns whether there are some.
    fn local_records(&mut self, entry: NameEntry<'_>, name: &NameBuf<'q>) -> Result<bool, Full> {
        let rrset = if self.rtype == RecordType::ANY { entry.rrsets().next() } else { entry.get(self.rtype) };
        let Some(rrset) = rrset else { return self.translated(None, entry, name) };
        let records = rrset.rdatas().map(|rdata| (rrset.rtype, rrset.ttl, rdata));
        self.message.push_records(Section::Answer, name.owner(), records).map(|()| true)
    }

    fn deny_locally(&mut self, found: &LocalMatch<'_>, name: &NameBuf<'q>) -> Result<(), Full> {
        if !found.exists {
            self.message.rcode = OptRcode::NXDOMAIN;
        }
        self.deny_without_zone(name, found.only_from, DEFAULT_TTL)
    }

    /// Writes the SOA of a negative answer that comes from no zone. `apex` is where its domain begins in the name, if it has
    /// one. Otherwise the owner is as close as possible: resolvers reject one that is not between the name and their forward zone.
    pub(super) fn deny_without_zone(&mut self, name: &NameBuf<'q>, apex: Option<usize>, ttl: u32) -> Result<(), Full> {
        let soa = denial_soa(b"\x09localhost\0", ttl);
        let owner = apex.map_or_else(|| holder_of(name.lower(), self.rtype), |apex| &name.lower()[apex..]);
        self.message.push_records(Section::Authority, owner.into(), [(RecordType::SOA, ttl, &soa[..])])
    }
}
